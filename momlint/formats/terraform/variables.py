"""Selects and reads the variable files of a root module."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Any

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.formats.terraform.blocks import parse
from momlint.formats.terraform.declarations import Declarations
from momlint.formats.terraform.evaluation import Run, constant_scope
from momlint.formats.terraform.values import Unknown, from_document
from momlint.source.decoding import Text
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, Scalar, Source, Table, folder_of

_AUTOMATIC = re.compile(r"(?:terraform|.*\.auto)\.tfvars(?:\.json)?")
#: Files that are passed together with the file of each environment.
_SHARED = re.compile(r"(?:common|global|shared|base|default|secret|credential)s?\.tfvars(?:\.json)?")
_EXAMPLE = re.compile(r"(?:^|[._-])(?:example|sample|template|backend)[._-]")


def environments(run: Run, module: Declarations, files: Sequence[str]) -> dict[str, list[str]]:
    """Return the variable files of each environment, in the order in which they apply.

    The key is the environment's own file. It is empty for the defaults, which count only if they need no such file.
    """
    declared = {block.labels[0]: block for block in module.all("variable")}
    automatic = [one for one in files if folder_of(one) == run.folder and _AUTOMATIC.fullmatch(os.path.basename(one))]
    automatic.sort(key=lambda one: (".auto." in os.path.basename(one), one))
    shared = [one for one in files if _SHARED.fullmatch(os.path.basename(one))]
    required = {name for name, block in declared.items() if "default" not in block.arguments}
    required -= read_values(run, module, [*automatic, *shared], []).keys()
    found = {"": [*automatic, *shared]}
    for file in files:
        if file in (*automatic, *shared) or _EXAMPLE.search(os.path.basename(file)):
            continue
        problems: list[Problem] = []
        names = _read_files(run, [file], problems).keys()
        if problems or names & declared.keys():
            above = [one for one in shared if not os.path.relpath(file, folder_of(one)).startswith("..")]
            found[file] = [*automatic, *above, file]
        if names & required:
            found.pop("", None)
    return found


def read_values(run: Run, module: Declarations, files: Sequence[str], problems: list[Problem]) -> dict[str, Any]:
    """Return the values of the root module's variables, from `files` and then from ``--var``."""
    before = len(problems)
    values = _read_files(run, files, problems)
    for block in module.all("variable"):
        name = block.labels[0]
        given = run.overrides.get(name, run.overrides.get(f"TF_VAR_{name}"))
        if given is not None:
            is_collection = block.literal("type") != "string" and given.lstrip().startswith(("[", "{"))
            values[name] = _collection(run, name, given) if is_collection else given
        elif len(problems) > before:
            values[name] = Unknown(name)  # The malformed file may set it.
    return values


def _read_files(run: Run, files: Sequence[str], problems: list[Problem]) -> dict[str, Any]:
    values: dict[str, Any] = {}
    for file in files:
        try:
            if file.endswith(".json"):
                values.update(from_document(run.files.parsed(file, _parse_json)))
            else:
                arguments = run.files.parsed(file, parse).arguments
                values.update({name: constant_scope(run).value(one.expression) for name, one in arguments.items()})
        except Invalid as error:
            problems.append(error.problem)
    return values


def _parse_json(source: Source) -> Table:
    value = parse_json(source.whole())
    if not isinstance(value, Table):
        raise Invalid(Scalar("", source), phrase("top-level-not-object"))
    return value


def _collection(run: Run, name: str, written: str) -> Any:
    try:
        expression = parse(Source("", Text(f"value = {written}"), "")).arguments["value"].expression
        return _unlocated(constant_scope(run).value(expression))
    except Invalid:
        return Unknown(name)


def _unlocated(value: Any) -> Any:
    if isinstance(value, dict):
        return {str(key): _unlocated(item) for key, item in value.items()}
    if isinstance(value, list):
        return [_unlocated(item) for item in value]
    return str(value) if isinstance(value, str) else value

"""Reads the values of a root module's variables."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.terraform.blocks import parse
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.evaluation import RootEvaluation, constant_scope
from momlint.readers.formats.terraform.values import Unknown, from_document
from momlint.source.decoding import Text
from momlint.source.json_values import parse_json
from momlint.source.values import Invalid, PackagingFile, Scalar, Table


class ModuleEnvironment(NamedTuple):
    """One way to deploy a root module. `file` is its own variable file or Terragrunt unit, or empty for the defaults.

    `inputs`, then `files` and then `options` override the defaults. The files in `named` give the variant its name.
    `callers` are the other files that pass values. If it `is_guess`, no file shows that it is deployed.
    """

    file: str = ""
    files: tuple[str, ...] = ()
    inputs: Mapping[str, Any] = {}
    options: Mapping[str, Any] = {}
    named: tuple[str, ...] = ()
    callers: tuple[str, ...] = ()
    is_guess: bool = False


def names_in(run: RootEvaluation, file: str) -> set[str] | None:
    """Return the variables that a file assigns, or None if it is malformed."""
    problems: list[Problem] = []
    names = set(_read_files(run, [file], problems))
    return None if problems else names


def read_values(
    run: RootEvaluation, module: Declarations, environment: ModuleEnvironment, problems: list[Problem]
) -> dict[str, Any]:
    """Return the values of the root module's variables. ``--var`` overrides the environment."""
    before = len(problems)
    values = {**environment.inputs, **_read_files(run, environment.files, problems), **environment.options}
    for block in module.all("variable"):
        name = block.labels[0]
        override = run.overrides.get(name, run.overrides.get(f"TF_VAR_{name}"))
        if override is not None:
            is_collection = block.literal("type") != "string" and override.lstrip().startswith(("[", "{"))
            values[name] = _collection(run, name, override) if is_collection else override
        elif len(problems) > before:
            values[name] = Unknown(name)  # The malformed file may set it.
    return values


def _read_files(run: RootEvaluation, files: Sequence[str], problems: list[Problem]) -> dict[str, Any]:
    values: dict[str, Any] = {}
    for file in files:
        try:
            if file.endswith(".json"):
                values.update(from_document(run.files.parsed(file, _parse_json)))
            else:
                arguments = run.files.parsed(file, parse).arguments
                values.update(
                    {name: constant_scope(run).value(argument.expression) for name, argument in arguments.items()}
                )
        except Invalid as error:
            problems.append(error.problem)
    return values


def _parse_json(source: PackagingFile) -> Table:
    value = parse_json(source.whole())
    if not isinstance(value, Table):
        raise Invalid(Scalar("", source), phrase("top-level-not-object"))
    return value


def _collection(run: RootEvaluation, name: str, written: str) -> Any:
    try:
        expression = parse(PackagingFile("", Text(f"value = {written}"), "")).arguments["value"].expression
        return _unlocated(constant_scope(run).value(expression))
    except Invalid:
        return Unknown(name)


def _unlocated(value: Any) -> Any:
    if isinstance(value, dict):
        return type(value)({str(key): _unlocated(item) for key, item in value.items()})
    if isinstance(value, list):
        return type(value)(map(_unlocated, value))
    return str(value) if isinstance(value, str) else value

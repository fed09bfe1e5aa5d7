"""Finds the Terragrunt units that deploy a module, and evaluates their inputs."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from typing import Any, NamedTuple

from momlint.base.access import Access
from momlint.base.drives import is_within
from momlint.readers.formats.callers import CachedSearch, assignments, files_matching_below
from momlint.readers.formats.filesystem import root_of
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.evaluation import RootEvaluation
from momlint.readers.formats.terraform.invocations import CALLER
from momlint.readers.formats.terraform.terragrunt_files import UNIT, UnitInputs, open_unit
from momlint.readers.formats.terraform.values import Unknown
from momlint.source.values import Invalid, folder_of, join

_SOURCE = re.compile(r'(?m)\bsource[ \t]*=[ \t]*"(.*)"')
#: A local path in an expression, such as a branch of a condition.
_LOCAL_PATH = re.compile(r'"(\.\.?/[^"$]*)"')
#: These can add inputs or variable files that the unit does not state.
_INDIRECT = re.compile(r"\b(?:include|extra_arguments|generate)\b")


class TerragruntUnit(NamedTuple):
    """A ``terragrunt.hcl`` file, and the values that it may pass."""

    file: str
    inputs: dict[str, Any]
    #: The files that its inputs come from.
    sources: tuple[str, ...]


class _Index(NamedTuple):
    """A repository's ``.hcl`` files, indexed by the module that their ``source`` names."""

    #: The text of each file.
    texts: Mapping[str, str]
    #: The files whose source is a literal local path, by the folder that it leads to.
    by_folder: Mapping[str, set[str]]
    #: The files whose source is a URL or a computed path, by the `_literal_end` of that source.
    by_end: Mapping[str, set[str]]
    #: The units that state no source.
    without_source: set[str]


class _UnitTexts(NamedTuple):
    """A unit's file and its text."""

    file: str
    text: str
    #: The texts of the files that it may include, by file.
    includable: Mapping[str, str]


def units_of(module: Declarations, run: RootEvaluation) -> Iterator[TerragruntUnit]:
    """Yield the units whose source is `module`."""
    access = run.files.access
    for unit in _deploying_units(root_of(module.files[0], access), access, module.folder):
        yield _evaluate(unit, module, run)


@CachedSearch
def _deploying_units(top: str, access: Access, folder: str) -> list[_UnitTexts]:
    """Return the units below `top` that deploy the module in `folder`."""
    texts, by_folder, by_end, without_source = _index(top, access)
    names = os.path.abspath(folder).split(os.sep)
    naming_module = set(by_folder.get(folder, ()))
    for start in range(1, len(names)):
        naming_module.update(by_end.get("/".join(names[start:]), ()))
    # A unit deploys the module if its own source names the module.
    units = {file for file in naming_module if os.path.basename(file) == UNIT}
    # A unit without a source deploys the folder that it is in.
    units |= without_source & {join(folder, UNIT)}
    # It may also inherit a source from a shared file. A mention of that file's name counts as an include.
    for shared_name in {os.path.basename(file) for file in naming_module} - {UNIT}:
        units.update(file for file in without_source if shared_name in texts[file])
    if not units:
        return []
    shared = {file: text for file, text in texts.items() if os.path.basename(file) != UNIT}
    return [_UnitTexts(file, text, shared | _texts_above(file, texts)) for file, text in texts.items() if file in units]


@CachedSearch
def _index(top: str, access: Access) -> _Index:
    texts = {file: text for file, text in files_matching_below(top, access, CALLER).items() if file.endswith(".hcl")}
    index = _Index(texts, defaultdict(set), defaultdict(set), set())
    for file, text in texts.items():
        sources = _SOURCE.findall(text)
        if not sources and os.path.basename(file) == UNIT:
            index.without_source.add(file)
        branches = [path for source in sources for path in _LOCAL_PATH.findall(source)]
        for source in (*sources, *branches):
            path = source.partition("?")[0]
            if path.startswith(".") and "${" not in path:
                index.by_folder[join(folder_of(file), path)].add(file)
            else:
                index.by_end[_literal_end(path)].add(file)
    return index


def _literal_end(source: str) -> str:
    """Return the end of a URL or a computed path, which is compared with the end of a module's folder.

    Both ``git::https://example.com/infra.git//modules/queue`` and ``${get_repo_root()}/../modules/queue/`` give
    ``modules/queue``.
    """
    # Keep what follows the last interpolation or `//`. The `//` of a URL's scheme does not count.
    end: str = re.split(r"\}|(?<!:)//", source)[-1]
    # Remove each leading `/`, `./` and `../`.
    return re.sub(r"^(?:\.*/)+", "", end).rstrip("/")


def _texts_above(file: str, texts: Mapping[str, str]) -> dict[str, str]:
    """Return the texts of the other files in the folder of `file` and above it."""
    return {other: text for other, text in texts.items() if other != file and _is_above(other, file)}


def _is_above(other: str, file: str) -> bool:
    return is_within(file, folder_of(other))


def _evaluate(unit: _UnitTexts, module: Declarations, run: RootEvaluation) -> TerragruntUnit:
    """Return a unit with the inputs that it may pass to `module`."""
    try:
        configuration = open_unit(unit.file, run)
        inputs, sources = configuration.inputs, tuple(sorted(configuration.run.opened))
    except Invalid:
        inputs, sources = UnitInputs({}, is_complete=False), ()
    if inputs.is_complete and not _INDIRECT.search(unit.text):
        return TerragruntUnit(unit.file, inputs.values, sources)
    return TerragruntUnit(unit.file, _with_unknowns(unit, inputs.values, module, run), sources)


def _with_unknowns(
    unit: _UnitTexts, inputs: Mapping[str, Any], module: Declarations, run: RootEvaluation
) -> dict[str, Any]:
    """Return the values of a module's variables, for a unit that may pass more than its evaluated `inputs`.

    An input keeps its value unless a variable file or a deep merge may change it. Any other variable is unknown if the
    unit, a file that it may include or a data file assigns that name.
    """
    hcl_texts = [unit.text, *unit.includable.values()]
    texts = [*hcl_texts, *_data_texts(unit.file, run)]
    names = (block.labels[0] for block in module.all("variable"))
    unknowns = {name: Unknown(name, is_reference=True) for name in names if _is_assigned(name, texts)}
    if any(re.search(r"\bextra_arguments\b|\.tfvars\b", text) for text in hcl_texts):
        # Variable files and `-var` options override inputs.
        overriding = [*_data_texts(unit.file, run), *(text for text in texts if "-var" in text)]
        inputs = {name: value for name, value in inputs.items() if not _is_assigned(name, overriding)}
    if re.search(r'merge_strategy *= *"deep', unit.text):
        # A deep merge combines lists and maps with those of an included file, but `inputs` comes from a shallow merge.
        inputs = {name: value for name, value in inputs.items() if not isinstance(value, list | dict)}
    return unknowns | dict(inputs)


def _is_assigned(name: str, texts: Sequence[str]) -> bool:
    return any(assignments(name, text) for text in texts)


def _data_texts(unit: str, run: RootEvaluation) -> Iterator[str]:
    """Yield the YAML, JSON and variable files in the unit's folder and above it."""
    folder = folder_of(unit)
    while run.files.access.has(folder):
        for file in run.files.find(folder, "*"):
            if file.endswith((".yaml", ".yml", ".json", ".tfvars")) and run.files.access.has(file):
                yield run.files.open(file).text.text
        parent = join(folder, "..")
        if os.path.abspath(parent) == os.path.abspath(folder):
            return
        folder = parent

"""Finds the Terragrunt units that deploy a module, and evaluates their inputs.

`TerragruntFile` evaluates a unit and the files that it includes. A function that needs the environment is unknown.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cached_property
from typing import Any, NamedTuple

from momlint.base.access import Access
from momlint.base.drives import is_within
from momlint.base.phrasing import phrase
from momlint.readers.formats.callers import CachedSearch, assignments, files_matching_below
from momlint.readers.formats.filesystem import exists, root_of
from momlint.readers.formats.terraform.bodies import Body, OnceCache, ReferencePrefix
from momlint.readers.formats.terraform.declarations import Declarations
from momlint.readers.formats.terraform.evaluation import ExpressionScope, RootEvaluation
from momlint.readers.formats.terraform.parsing import Expression, HclBlock, parse
from momlint.readers.formats.terraform.values import EvaluationFailure, Lazy, NotKnown, Object, Unknown, string
from momlint.readers.formats.terraform.variables import CALLER
from momlint.source.values import Invalid, Scalar, folder_of, join

_SOURCE = re.compile(r'(?m)\bsource[ \t]*=[ \t]*"(.*)"')
#: A local path in an expression, such as a branch of a condition.
_LOCAL_PATH = re.compile(r'"(\.\.?/[^"$]*)"')
#: These can add inputs or variable files that the unit does not state.
_INDIRECT = re.compile(r"\b(?:include|extra_arguments|generate)\b")

UNIT = "terragrunt.hcl"


class TerragruntUnit(NamedTuple):
    """A ``terragrunt.hcl`` file, and the values that it may pass."""

    file: str
    inputs: dict[str, Any]
    #: The files that its inputs come from.
    sources: tuple[str, ...]


def units_of(module: Declarations, run: RootEvaluation) -> Iterator[TerragruntUnit]:
    """Yield the units whose source is `module`."""
    access = run.files.access
    for unit in _deploying_units(root_of(module.files[0], access), access, module.folder):
        yield _evaluate(unit, module, run)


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


class UnitInputs(NamedTuple):
    """The inputs whose names are known. Unless it `is_complete`, there may be others."""

    values: dict[str, Any]
    is_complete: bool


class TerragruntFile(Lazy):
    """One file, as the unit in the folder of `run` sees it. Its attributes are those of an exposed ``include``.

    Evaluation raises `Invalid` for a malformed file.
    """

    def __init__(self, file: str, run: RootEvaluation, outer: Sequence[str] = (), *, is_included: bool = False) -> None:
        self.file, self.run, self._is_included = file, run, is_included
        #: The files that are being read, which must not be read again.
        self._reading = (*outer, file)
        self._block = run.files.parsed(file, parse)
        self._cache = OnceCache()
        self.scope = _TerragruntScope(run, self._resolve, self._functions())
        run.opened.add(file)

    def __getitem__(self, name: str) -> Any:
        if name == "inputs":
            inputs = self._cache.once(name, lambda: self.inputs)
            return Object(inputs.values) if isinstance(inputs, UnitInputs) and inputs.is_complete else Unknown(name)
        return self._resolve("local") if name == "locals" else Unknown(name)

    def names(self) -> list[str]:
        """Return the names of the attributes that are evaluated."""
        return ["locals", "inputs"]

    @cached_property
    def includes(self) -> dict[str, TerragruntFile | None]:
        """Return the included files by label. One that cannot be found is None."""
        paths = {"".join(block.labels): self._body(block).string("path") for block in self._blocks("include")}
        return {label: self._open(path, is_included=True) for label, path in paths.items()}

    @property
    def inputs(self) -> UnitInputs:
        """Return the file's inputs, merged into those of the files that it includes."""
        parts = []
        for block in self._blocks("include"):
            included, strategy = self.includes["".join(block.labels)], block.literal("merge_strategy")
            if strategy != "no_merge":
                parts.append(included.inputs if included else UnitInputs({}, is_complete=False))
        if "inputs" in self._block.arguments:
            parts += self._own_inputs(self._block.arguments["inputs"].expression)
        values: dict[str, Any] = {}
        for part in parts:
            # An unknown part may replace any earlier value.
            values = values | part.values if part.is_complete else {**part.values}
        return UnitInputs(values, all(part.is_complete for part in parts))

    def bodies(self, type_: str) -> Iterator[Body]:
        """Yield the blocks of one type. Those of the included files come first."""
        for included in filter(None, self.includes.values()):
            yield from included.bodies(type_)
        yield from map(self._body, self._blocks(type_))

    def path(self, written: str) -> str:
        """Return the repository path for a path that is absolute, or relative to the unit."""
        if os.path.isabs(written):
            written = os.path.relpath(written, os.path.abspath(self.run.folder))
        return join(self.run.folder, written)

    def _own_inputs(self, expression: Expression) -> Iterator[UnitInputs]:
        """Yield each argument of ``merge``, because a later one is known even if an earlier one is not."""
        is_merge = expression.kind == "call" and expression.operands[0] == "merge" and not expression.operands[2]
        operands = expression.operands[1] if is_merge else [expression]
        for operand in operands:
            value = self.scope.value(operand)
            yield UnitInputs(value, is_complete=True) if isinstance(value, dict) else UnitInputs({}, is_complete=False)

    def _blocks(self, type_: str) -> list[HclBlock]:
        return [block for block in self._block.blocks if block.type == type_]

    def _body(self, block: HclBlock) -> Body:
        return Body(block, self.scope, block.type)

    def _resolve(self, name: str) -> Any:
        return self._cache.once(("name", name), lambda: self._named(name))

    def _named(self, name: str) -> Any:
        if name == "local" and (blocks := self._blocks("locals")):
            return Body(blocks[-1], self.scope, "local")
        if name == "include":
            return self.includes.get("") or ReferencePrefix(lambda label: self.includes.get(label) or Unknown(name))
        return Unknown(name, is_reference=True)

    def _open(self, written: str, *, is_included: bool) -> TerragruntFile | None:
        """Return the Terragrunt file at a path, or None if it is missing, malformed or already being read."""
        file = self.path(written)
        if not written or "\0" in file or file in self._reading or not exists(self.run.files.access, file):
            return None
        run = self.run if is_included else self._run_in(folder_of(file))
        try:
            return TerragruntFile(file, run, self._reading, is_included=is_included)
        except Invalid:
            return None  # The values of a malformed file are unknown, which is reported if a link depends on them.

    def _run_in(self, folder: str) -> RootEvaluation:
        run = self.run
        return RootEvaluation(folder, run.files, run.overrides, run.products, run.budget, run.opened)

    def _functions(self) -> dict[str, Callable[..., Any]]:
        unit = os.path.abspath(self.run.folder)
        functions: dict[str, Callable[..., Any]] = {
            "find_in_parent_folders": self._find_above,
            "get_repo_root": self._repository,
            "get_terragrunt_dir": lambda: _slashed(unit),
            "read_terragrunt_config": self._read,
        }
        if self._is_included:
            include_folder = os.path.abspath(folder_of(self.file))
            functions["get_parent_terragrunt_dir"] = lambda: _slashed(include_folder)
            functions["path_relative_to_include"] = lambda: _slashed(os.path.relpath(unit, include_folder))
            functions["path_relative_from_include"] = lambda: _slashed(os.path.relpath(include_folder, unit))
        return functions

    def _folders_above(self) -> Iterator[str]:
        folder = os.path.abspath(self.run.folder)
        while folder != (folder := os.path.dirname(folder)) and self.run.files.access.has(folder):
            yield folder

    def _find_above(self, name: str = UNIT, *_fallback: str) -> str:
        for folder in self._folders_above():
            if exists(self.run.files.access, path := os.path.join(folder, name)):
                return _slashed(os.path.normpath(path))
        raise NotKnown("find_in_parent_folders()")  # The file may be above the checked folder.

    def _repository(self) -> str:
        for folder in (os.path.abspath(self.run.folder), *self._folders_above()):
            if os.path.exists(os.path.join(folder, ".git")):
                return _slashed(folder)
        # An export of a revision has no `.git`.
        return _slashed(self.run.files.access.root_for(self.file))

    def _read(self, path: str, *_fallback: str) -> TerragruntFile:
        if (configuration := self._open(path, is_included=False)) is None:
            raise NotKnown("read_terragrunt_config()")
        return configuration


class _TerragruntScope(ExpressionScope):
    """Adds Terragrunt's `functions`, which take strings and return absolute paths."""

    def __init__(
        self,
        run: RootEvaluation,
        resolve: Callable[[str], Any],
        functions: Mapping[str, Callable[..., Any]],
        bound: Mapping[str, Any] | None = None,
    ) -> None:
        super().__init__(run, resolve, bound)
        self._functions = functions

    def with_names(self, names: Mapping[str, Any]) -> ExpressionScope:
        return _TerragruntScope(self.run, self._resolve, self._functions, {**self._bound, **names})

    def _call(self, at: Scalar, name: str, operands: Sequence[Expression], expands: bool) -> Any:
        if name not in self._functions:
            return super()._call(at, name, operands, expands)
        arguments = [string(self.evaluate(operand)) for operand in operands[:1]]
        try:
            return self._functions[name](*arguments)
        except (TypeError, ValueError) as error:
            raise EvaluationFailure(phrase("invalid-arguments", name=name)) from error

    def _path(self, at: Scalar, path: Any) -> str:
        if os.path.isabs(string(path)):
            path = _slashed(os.path.relpath(path, os.path.abspath(self.run.folder)))
        return super()._path(at, path)


def _slashed(path: str) -> str:
    return path.replace(os.sep, "/")


def open_unit(file: str, run: RootEvaluation) -> TerragruntFile:
    """Return a unit. It has its own `RootEvaluation`, in which file functions start at its folder."""
    return TerragruntFile(file, RootEvaluation(folder_of(file), run.files, run.overrides, run.products, run.budget))

"""Reads the base revision for ``check --base``, and selects the files that its comparison needs.

With ``--base main``, `BaseCopy` reads a temporary copy of ``main`` with the settings of the run. Its files have the
same relative names as in the work tree, so ``conf/hub.conf`` means the old file inside `BaseCopy.entered`.

The other functions limit what is read. For example, `connected_files` extends an edited file to the deployments that
read it, and to those that share a file with them. `momlint.comparison` and `momlint.deployments.changes` then compare
the two revisions.
"""

from __future__ import annotations

import contextlib
import os
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.errors import UsageError
from momlint.base.read_cache import ReadCache, real_path
from momlint.base.recording import paused
from momlint.base.search import reachable
from momlint.base.tracing import STORE
from momlint.checking.units import files_of, units_of
from momlint.findings.baseline import Baseline
from momlint.model.units import Deployment, Unit
from momlint.readers.formats.terraform import MODULE_SUFFIXES, VARIABLE_SUFFIXES
from momlint.readers.inputs.discovery import discover
from momlint.source.decoding import Text, decode
from momlint.source.revisions.git import Revision, relative_name
from momlint.source.workspace import Workspace, attempt

#: An input may take values from such a file, even if the file is no input itself.
_DATA_SUFFIXES = (".yaml", ".yml", ".json", ".env", ".properties", ".conf", ".tpl", ".hcl", ".csv", ".tsv", ".txt")
_TERRAFORM_SUFFIXES = (*MODULE_SUFFIXES, *VARIABLE_SUFFIXES)
#: The comparison reads the modules and templates of these formats by themselves.
_UNGROUPED_FORMATS = frozenset(("terraform", "cloudformation", "serverless"))


class ReadingSettings(NamedTuple):
    """The settings that decide what a run reads. They are as in `momlint.source.workspace.Workspace`."""

    variables: dict[str, str]
    images: tuple[tuple[str, str], ...]
    exclude: tuple[tuple[str, str], ...]


class GateSettings(NamedTuple):
    """The settings that decide which findings fail a run. Most are as in `momlint.checking.options.Options`.

    `file` is the settings file, and `custom_rules` has the codes of the custom rules whose findings are errors.
    """

    file: str | None
    fail_on: str
    select: tuple[str, ...]
    ignore: tuple[str, ...]
    per_file_ignores: Mapping[str, tuple[str, ...]]
    severities: tuple[tuple[str, str], ...]
    baseline: Baseline
    baseline_file: str | None
    custom_rules: frozenset[str]


class ComparisonArguments(NamedTuple):
    """The paths of a run, with defaults applied, and the options of ``check`` that have these names."""

    paths: Sequence[str]
    base: str | None
    changed: bool
    inputs_only: bool
    force_exclude: bool
    values: Sequence[str]
    var: Sequence[str]
    var_file: Sequence[str]
    #: Returns the merged values of some variable files. It raises `UsageError` if one is invalid.
    read_variables: Callable[[Sequence[str]], dict[str, str]]
    config: str | None
    #: Returns the settings for some paths. Its second argument locates the files that the options name. It raises
    #: `UsageError` if the settings are invalid.
    read_settings: Callable[[Sequence[str], Callable[[str], str]], ReadingSettings]
    #: Likewise.
    read_gate: Callable[[Sequence[str], Callable[[str], str]], GateSettings]


class BaseCopy:
    """A revision on disk. `workspace` and the relative file names apply inside `entered`."""

    def __init__(self, revision: Revision, arguments: ComparisonArguments, workspace: Workspace) -> None:
        self._revision, self._arguments = revision, arguments
        self.submodules = revision.submodules
        self._cache = ReadCache()
        self._folder = revision.mirror_of(os.curdir)
        self._folder.mkdir(parents=True, exist_ok=True)
        assigned = {assignment.partition("=")[0] for assignment in arguments.var}
        try:
            from_files = arguments.read_variables([*map(self._former, arguments.var_file)])
        except UsageError as error:
            raise UsageError(f"--base: in `{arguments.base}`: {error}") from error
        self.workspace = workspace._replace(
            root=workspace.root and self.mirrored(workspace.root),
            exclude=tuple((pattern, self.mirrored(folder)) for pattern, folder in workspace.exclude),
            values=tuple(map(self._former, workspace.values)),
            variables={**workspace.variables, **{name: from_files[name] for name in from_files.keys() - assigned}},
        )
        self.kinds: dict[str, str] = {}

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Read the base inside the block. The cache of the work tree neither sees nor supplies anything."""
        token = STORE.set(None)
        try:
            with paused(), contextlib.chdir(self._folder), self._cache.active():
                yield
        finally:
            STORE.reset(token)

    def share(self, files: Iterable[str]) -> set[str]:
        """Copy those of some files that the base lacks, such as an ignored ``.env`` file, and return them."""
        shared = set()
        most = self.workspace.max_bytes
        source, target = Access(str(self._revision.work_tree), most), Access(str(self._revision.folder), most)
        for file in files:
            copy = self._revision.path_of(file)
            # The base may have a link in place of a folder, and no write may follow it out of the copy.
            if copy is None or os.path.lexists(copy) or not target.has(str(copy)):
                continue
            with contextlib.suppress(OSError):  # The base then lacks the file, and its reader reports a gap.
                data = source.read(file)
                copy.parent.mkdir(parents=True, exist_ok=True)
                copy.write_bytes(data)
                shared.add(file)
        return shared

    def search(self, paths: Sequence[str], ignored: Collection[str], arguments: ComparisonArguments) -> set[str]:
        """Find the inputs of the base, other than the `ignored` files. Return the paths that may now be empty."""
        missing = {path for path in paths if not os.path.lexists(path)}
        with self.entered():
            workspace = self.workspace
            if not arguments.changed:
                workspace = workspace._replace(folders=tuple(filter(os.path.isdir, paths)))
            fruitful = set()
            for path in paths:
                found = discover.discover(
                    [path],
                    workspace.excludes,
                    force=arguments.force_exclude,
                    inputs_only=arguments.changed or arguments.inputs_only,
                    most=workspace.max_bytes,
                    gitignore=False,
                    root=workspace.root,
                )
                kinds = {file: found.kinds[file] for file in found.files if file not in ignored}
                self.kinds |= kinds
                # A path that has lost its inputs, or that no longer exists, is no typing mistake.
                if kinds or (os.path.lexists(path) and path in missing):
                    fruitful.add(path)
        self.workspace, self.kinds = workspace, dict(sorted(self.kinds.items()))
        return fruitful

    def mark_credentials(self, files: Sequence[str]) -> None:
        """Read the brokers in some files. Only their readers know which variables hold credentials."""
        from momlint.checking.reading import open_unit  # It is slow to import, and the hook seldom needs it.

        with self.entered():
            for unit in units_of(files, self.workspace, self.kinds):
                attempt(partial(self.workspace.in_time, partial(open_unit, unit, self.workspace)))

    def text_of(self, file: str) -> Text | None:
        """Return the old text of a file with its credentials, or None if the base lacks it."""
        with self.entered():
            return text_of(file, self.workspace)

    def with_own_settings(self) -> Workspace:
        """Return the `workspace` with the base's ``vars``, ``images`` and ``exclude``. This may raise `UsageError`."""
        arguments = self._arguments
        named = {file: self._former(file) for file in (*arguments.var_file, arguments.config) if file is not None}
        with self.entered():
            variables, images, exclude = arguments.read_settings(arguments.paths, named.__getitem__)
        return self.workspace._replace(variables=variables, images=images, exclude=exclude)

    def gate(self) -> GateSettings:
        """Return the base's settings about findings. This may raise `UsageError`."""
        arguments = self._arguments
        former = arguments.config and self._former(arguments.config)
        with self.entered():
            return arguments.read_gate(arguments.paths, lambda file: former or file)

    def mirrored(self, path: str) -> str:
        """Return the path that stands for one of the work tree inside `entered`."""
        return str(self._revision.mirror_of(path)) if os.path.isabs(path) else path

    def _former(self, file: str) -> str:
        """Return the old version of a file that an option names, or else the file itself."""
        copy = self._revision.path_of(file)
        return str(copy) if copy is not None and copy.is_file() else os.path.abspath(file)


def text_of(file: str, workspace: Workspace) -> Text | None:
    """Return the text of a file in the current folder, or None if it cannot be read."""
    try:
        text = decode(workspace.access(file).read(file))[0]
    except OSError:
        return None
    _ = text.lines  # The lines take their credentials from the cache that is active when they are first used.
    return text


def is_terraform(file: str) -> bool:
    """Return whether a file belongs to a module. A plan does not."""
    return file.endswith(_TERRAFORM_SUFFIXES)


def may_supply_values(file: str) -> bool:
    """Return whether a file's name suggests that an input reads it."""
    return file.endswith(_DATA_SUFFIXES) or is_terraform(file)


def packaging_files(units: Iterable[Unit]) -> dict[str, str]:
    """Return the kinds of the files that topology files name. They may be outside the paths of the run."""
    described = (unit for unit in units if isinstance(unit, Deployment) and unit.described_by)
    packages = (member for unit in described for package in unit.packages for member in package.members)
    return {file: package.format for package in packages for file in package.files}


def is_grouped(unit: Unit) -> bool:
    """Return whether the comparison needs a unit to find its objects."""
    if isinstance(unit, str) or unit.loose or not unit.packages:
        return True
    return any(package.format not in _UNGROUPED_FORMATS for package in unit.packages)


def grouped_inputs(kinds: Mapping[str, str], new_units: Sequence[Unit]) -> dict[str, str]:
    """Return the inputs of the base from which the comparison builds units."""
    deployments = [unit for unit in new_units if isinstance(unit, Deployment)]
    needed = {file for unit in deployments if is_grouped(unit) for file in unit.files}
    descriptions = {unit.described_by.file for unit in deployments if unit.described_by}
    return {
        file: kind
        for file, kind in kinds.items()
        if file in needed or not (kind in _UNGROUPED_FORMATS or file in descriptions)
    }


def names_in(unit: Unit, workspace: Workspace) -> set[str]:
    """Return the files of a unit and the targets of its links, with the same names in both revisions."""
    names = {*map(relative_name, files_of(unit, workspace))}
    return names if isinstance(unit, str) else names.union(unit.files)


def connected_files(edited: Collection[str], units: Sequence[set[str]]) -> set[str]:
    """Return the edited files, and the files of the old and new units that shared files connect to them."""
    users: dict[str, list[int]] = defaultdict(list)
    for number, files in enumerate(units):
        for file in files:
            users[file].append(number)

    def readers(files: Iterable[str]) -> list[int]:
        return [number for file in files for number in users.pop(file, ())]

    reached = reachable(readers(edited), lambda number: readers(units[number]))
    return {*edited}.union(*(units[number] for number in reached))


def is_within(file: str, paths: Collection[str]) -> bool:
    """Return whether a file is one of some real paths, or is below one."""
    return any(path in paths for path in enclosing_paths(file))


def enclosing_paths(file: str) -> Iterator[str]:
    """Yield the real path of a file, and then that of each folder above it."""
    path = real_path(file)
    yield path
    while (parent := os.path.dirname(path)) != path:
        yield parent
        path = parent

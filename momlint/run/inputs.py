"""Finds the input files of a run, and groups them into units.

With ``--changed``, only the units that read a changed file are checked. The cache then keeps an *index* of the current
folder: its inputs, and all files that its units read. If no changed file is in the index, the run reads nothing.

An input that belongs to no unit may still hold requirements. `closed_link_results` and `uncompared_results` report it.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from momlint.base.drives import relative_path
from momlint.base.phrasing import phrase
from momlint.base.read_cache import ReadCache, real_path
from momlint.checking.options import Options
from momlint.checking.results import FileResult, add_problem
from momlint.checking.units import changed_paths, files_of, units_of
from momlint.findings import Position, Problem, Severity, Span, Summary
from momlint.findings.verdict import Property
from momlint.model.units import Deployment, Unit, has_brokers
from momlint.model.written_files import COMPOSE, COMPOSE_FILE, WrittenFolder
from momlint.readers.inputs.discovery import discover
from momlint.readers.inputs.kinds import IGNORED, TOPOLOGY, is_closed_link, packaging_kind
from momlint.readers.interface import written_folders
from momlint.run.options import Arguments, baseline_path, exclusion, paths_of
from momlint.source.workspace import ReadTimeout

if TYPE_CHECKING:
    from collections.abc import Callable
    from contextlib import AbstractContextManager

    from momlint.comparison.comparing import BaseComparison
    from momlint.run.cache.results import RunCache
    from momlint.run.settings import Config


_START = Span(Position(1, 1), Position(1, 1))


class Inputs:
    """The input `files` of a run, the `kinds` of those files, and the `failures` to find or read a path.

    `options` also hold what the inputs add: the files that Git ignores, piped packaging, and given tables. With
    ``--changed``, a unit is selected only if the run `owns` its main file.
    """

    def __init__(
        self,
        arguments: Arguments,
        settings: Config,
        options: Options,
        *,
        note: Callable[[str], None],
        cache: RunCache | None,
        base: BaseComparison | None,
        owns: Callable[[str], bool],
    ) -> None:
        self.options = options
        self._arguments = arguments
        self._settings = settings
        self._note = note
        self._cache = cache
        self._base = base
        self._owns = owns
        self._read_cache = ReadCache()
        #: The cache key and the inputs for the index, if a search of the current folder found all the run's inputs.
        self._index: tuple[object, dict[str, str]] | None = None
        #: Whether the index shows that no changed file affects a unit.
        self.is_unaffected = False
        #: All units, also those that ``--changed`` does not select. `units` fills the list.
        self.all_units: list[Unit] = []
        #: The unit that reports the timeout, if the search for inputs took too long.
        self.timed_out: Deployment | None = None
        try:
            with self._read_cache.active():
                found = options.workspace().in_time(self._discover)
        except ReadTimeout as error:
            found, paths = discover.DiscoveredFiles(), tuple(paths_of(arguments))
            self.timed_out = Deployment(paths[0], paths, timed_out=str(error))
        self.files, self.kinds, self.closed_links = found.files, found.kinds, found.closed_links
        self.options = replace(options, ignored=tuple(file for file, kind in found.kinds.items() if kind == IGNORED))
        self.failures: list[str] = []
        self._fail(*found.failures)
        for text in found.notes:
            note(text)

    def take_piped_packaging(self, read_stdin: Callable[[], bytes]) -> Callable[[], bytes]:
        """Make standard input a file of the run, if it is packaging such as the output of ``helm template``.

        Return a function that reads standard input, in place of `read_stdin`.
        """
        if discover.STDIN not in self.files:
            return read_stdin
        data, stdin_name = read_stdin(), self.options.stdin_name
        # The formats recognise a file by its suffix as well as its content.
        names = (
            [stdin_name] if self._arguments.stdin_filename else [stdin_name + suffix for suffix in _suffixes_for(data)]
        )
        for name in names:
            if kind := packaging_kind(name, data):
                self.files = sorted(name if file == discover.STDIN else file for file in self.files)
                self.kinds[name] = kind
                self.options = replace(self.options, piped={name: data})
                break
        return lambda: data

    def reading(self) -> AbstractContextManager[None]:
        """Return a context in which each file is read and parsed once. The first one reuses what discovery read."""
        cache, self._read_cache = self._read_cache, ReadCache()
        return cache.active()

    def units(self, *, supplements: bool = False, compares_written_folders: bool = False) -> list[Unit]:
        """Group the files. `supplements` adds the units that only contribute findings.

        With ``--changed``, return only the deployments and topologies that the changed files affect.
        """
        if self.timed_out is not None:
            return [self.timed_out]
        if self.is_unaffected:
            return []
        workspace = self.options.workspace()._replace(compares_written_folders=compares_written_folders)
        paths = paths_of(self._arguments)
        units = units_of(self.files, workspace, self.kinds, supplements=supplements)
        self.all_units = units
        if not self._arguments.changed:
            if self.files and not any(map(has_brokers, units)) and not self.failures:
                self._fail(discover.nothing_found(paths[0]))
            self._note_ignored(units)
            # Listing the files of a topology would read it a second time.
            if self._index and not any(isinstance(unit, str) for unit in units):
                self._keep_index([files_of(unit, workspace) for unit in units])
            return units
        changed = self._changed_paths()
        if changed is not None:
            used = [files_of(unit, workspace) for unit in units]
            self._keep_index(used)
            units = [unit for unit, files in zip(units, used, strict=True) if not changed.isdisjoint(files)]
        return [unit for unit in units if self._owns(_main_file(unit))]

    def option_files(self) -> list[str]:
        """Return the files that the run reads because an option or a setting names them."""
        return [*self._settings_files(), *self._arguments.values]

    def all_files(self) -> Iterator[str]:
        """Yield the files that the run depends on. The parts of its units are known only after `units`."""
        yield from self.files
        yield from self.option_files()
        for unit in self.all_units:
            if unit != discover.STDIN:
                yield from files_of(unit, self.options.workspace())

    def _settings_files(self) -> list[str]:
        """Return the files that affect every unit."""
        files = [self._settings.file, baseline_path(self._arguments, self._settings), *self._arguments.var_file]
        files += [policy.file for policy in self.options.policies]
        return [file for file in files if file]

    def _changed_paths(self) -> set[str] | None:
        """Return the real paths that ``--changed`` names, or None if a change of settings affects everything."""
        paths = paths_of(self._arguments)
        if not set(map(os.path.realpath, self._settings_files())).isdisjoint(map(os.path.realpath, paths)):
            return None
        return changed_paths([*paths, *self._named_inputs])

    def _keep_index(self, used: list[set[str]]) -> None:
        """Cache the inputs of the current folder, and the files that its deployments and topologies depend on."""
        if self._cache and self._index:
            key, kinds = self._index
            self._cache.put(key, {"kinds": kinds, "used": [*set().union(*used)]})

    def _fail(self, *failures: str) -> None:
        allows_empty = self._arguments.allow_empty or self._settings.allow_empty
        self.failures += [failure for failure in failures if not (allows_empty and discover.is_nothing_found(failure))]

    def _note_ignored(self, units: list[Unit]) -> None:
        """Note the files that were skipped because Git ignores them, unless a unit reads them anyway."""
        if ignored := [file for file in self.options.ignored if not is_closed_link(file)]:
            read = {file for unit in units for file in files_of(unit, self.options.workspace())}
            if skipped := [file for file in ignored if os.path.realpath(file) not in read]:
                self._note(discover.skipped_note(skipped))

    def _discover(self) -> discover.DiscoveredFiles:
        """Search the paths for inputs. With ``--changed``, add the other inputs of the current folder."""
        arguments, max_bytes = self._arguments, self.options.max_bytes
        excluded = exclusion(arguments.exclude, self._settings)
        inputs_only = arguments.inputs_only or arguments.changed
        search = partial(
            discover.discover,
            excluded=excluded,
            most=max_bytes,
            gitignore=self.options.gitignore,
            root=self.options.root,
        )
        inputs = search(paths_of(arguments), force=arguments.force_exclude, inputs_only=inputs_only)
        self._named_inputs = inputs.files
        folders = [os.curdir, *_hidden_folders(paths_of(arguments))] if arguments.changed else paths_of(arguments)
        key = "index", folders, self.options.workspace()
        if arguments.changed:
            others = self._indexed_inputs(key, inputs.kinds)
            # A repository without inputs is fine here, so the failures of this search do not count.
            others = search(folders).kinds if others is None else others
            if inputs.kinds.items() <= others.items():
                self._index = key, others
            named = set(map(real_path, inputs.files))
            inputs.kinds |= {file: kind for file, kind in others.items() if not (named and real_path(file) in named)}
        elif self._cache and folders == [os.curdir] and not (arguments.force_exclude and excluded(os.curdir)):
            # This run has searched the whole current folder, so the cache can keep the result as the index.
            self._index = key, inputs.kinds
        name = arguments.stdin_filename
        if name is not None:
            # Standard input replaces the file of that name.
            inputs.kinds = {
                file: kind for file, kind in inputs.kinds.items() if os.path.realpath(file) != os.path.realpath(name)
            }
            if arguments.force_exclude and excluded(name):
                del inputs.kinds[discover.STDIN]
        return inputs

    def _indexed_inputs(self, key: object, named: dict[str, str]) -> dict[str, str] | None:
        """Return the inputs of the current folder, if the cache shows that no changed file affects any of them."""
        changed = self._changed_paths()
        if (
            self._cache is None
            or changed is None
            or (self._base is not None and self._base.may_matter(named, self.options))
        ):
            return None
        index = self._cache.get(
            key, lambda index: changed.isdisjoint(index["used"]) and named.items() <= index["kinds"].items()
        )
        self.is_unaffected = index is not None
        return index and index["kinds"]  # type: ignore[no-any-return]


def _main_file(unit: Unit) -> str:
    if isinstance(unit, str):
        return unit
    return unit.described_by.file if unit.described_by else next(iter(unit.main_files), os.curdir)


def _suffixes_for(data: bytes) -> tuple[str, ...]:
    return (".json", ".yaml") if data.lstrip().startswith(b"{") else (".yaml",)


def _hidden_folders(files: list[str]) -> list[str]:
    """Return the hidden folders that contain `files`. A search of the current folder may skip them."""
    folders = set()
    for file in files:
        parent = relative_path(file)
        while name := os.path.basename(parent := os.path.dirname(parent)):
            if name.startswith(".") and name != os.pardir:
                folders.add(parent)
    return sorted(folders)


def closed_link_results(links: Sequence[str], kinds: Mapping[str, str], options: Options) -> Iterator[FileResult]:
    """Yield an incomplete result for each YAML file that is a link out of the root. It may be a topology file.

    It leaves a requirement open only in a run with topology files, because most YAML files are none.
    """
    for link in links:
        help_ = "replace the link with the file, allow its folder with `--root`, or use `exclude` if it is no topology"
        problem = Problem("MOM816", _START, phrase("link-leaves-root"), help_, file=link)
        result = FileResult(summary=Summary(complete=False), sources={link: ()})
        result.proof.gaps, result.proof.may_loop = (problem,), 1
        result.proof.with_requirements = int(TOPOLOGY in kinds.values())
        add_problem(result, problem, link, options)
        yield result


def uncompared_results(
    kinds: Mapping[str, str], all_units: Sequence[Unit], units: Sequence[Unit], options: Options
) -> Iterator[FileResult]:
    """Yield a result for each written folder that no unit compares with its design, if the checked `units` touch it."""
    compared = {unit.written_folder for unit in all_units if isinstance(unit, Deployment)}
    uncompared = [written for written in written_folders(kinds, options.workspace()) if written.folder not in compared]
    if not uncompared:
        return
    checked = {real_path(unit) for unit in units if isinstance(unit, str)}
    checked.update(real_path(file) for unit in units if isinstance(unit, Deployment) for file in unit.files)
    checked_folders = {*map(os.path.dirname, checked)}
    for written in uncompared:
        is_beside = bool(written.fault) and os.path.dirname(real_path(written.folder)) in checked_folders
        if not (is_beside or real_path(written.folder) in checked_folders or real_path(written.design) in checked):
            continue
        problem = _problem_of(written)
        result = FileResult(sources={written.list_file: ()})
        if problem.severity is Severity.ERROR:
            result.proof.checked |= {Property.DESIGN}
        add_problem(result, replace(problem, file=written.list_file), written.list_file, options)
        yield result


def _problem_of(written: WrittenFolder) -> Problem:
    if written.fault:
        help_ = "restore the list from Git; if it has the markers of a merge, keep either side and run `momlint render`"
        return Problem("MOM856", _START, phrase("unusable-list", why=written.fault), help_, severity=Severity.ERROR)
    design, target = written.listed.design, written.listed.target
    render = f"`momlint render --to {target}`"
    if written.design:
        files = f"`{COMPOSE_FILE}`" if target == COMPOSE else "the overlays"
        help_ = f"correct any mistake in the design or in {files}; {render} restores a deleted file"
        message = phrase("written-files-not-compared", design=design)
        return Problem("MOM856", _START, message, help_, severity=Severity.ERROR)
    help_ = f"if the design has moved, run {render} with its new path; if it is obsolete, delete this list"
    return Problem("MOM856", _START, phrase("design-is-missing", design=design), help_)

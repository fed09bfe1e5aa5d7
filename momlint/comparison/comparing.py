"""Implements ``check --base``: compares the work tree with the revision that runs, and adds the effects to the report.

`BaseComparison` runs in the main process, between grouping and checking. It copies the base only if an input may read
an edited file. It also reports the changed paths that it cannot compare: submodules, parts of a folder, and some large
tables.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING

from momlint.base.access import CONFIGURATIONS
from momlint.base.errors import UsageError
from momlint.base.old_files import is_old, plain_name
from momlint.base.phrasing import Phrase, phrase
from momlint.base.read_cache import real_path
from momlint.base.recording import paused
from momlint.base.shell_words import shell_word
from momlint.base.table_limit import MAX_ROWS, Dependent
from momlint.checking import FileResult, Options, merge
from momlint.checking.base_revision import (
    BaseCopy,
    ComparisonArguments,
    is_grouped,
    is_within,
    may_supply_values,
    names_in,
    text_of,
)
from momlint.checking.pipeline import lint_unit
from momlint.checking.results import add_problem, guarded
from momlint.checking.units import files_of
from momlint.comparison.causes.units import subjects_of
from momlint.comparison.proofs.check import CheckedUnit, FormerProofs, LostProofs, topology_file_of
from momlint.comparison.proofs.verdicts import PROOF_LOST
from momlint.comparison.versions import FileVersions, OpenedFiles
from momlint.deployments.changes.comparison import DeploymentChanges
from momlint.findings import Finding, Problem, Report
from momlint.findings.catalogue import selector_of
from momlint.findings.locations import FILE_START
from momlint.findings.verdict import Property
from momlint.model.units import Unit
from momlint.model.written_files import LIST_FILE
from momlint.readers.inputs.discovery.discover import STDIN
from momlint.readers.inputs.kinds import IGNORED, TOPOLOGY
from momlint.source.decoding import Text, decode
from momlint.source.revisions.git import (
    SUBMODULE,
    SYMLINK,
    EditedFiles,
    GitRepository,
    TreeEntry,
    blob_reader,
    copy_of_entries,
    edited_files,
    relative_name,
)
from momlint.source.revisions.hunks import ChangedTexts, files_at, former_paths, moved_files
from momlint.source.workspace import Workspace

if TYPE_CHECKING:
    from momlint.comparison.promises.check import WeakerPromises


#: The time limit allows for this many readings of each input.
_READINGS = 10
#: The reasons why a path may have no input, each with the field that names the path.
_EMPTY_PATHS = {"nothing-found": "path", "no-such-input": "path", "no-input-matches": "pattern"}


class BaseComparison:
    """The comparison of one run. The constructor raises `UsageError` if the paths are not in one work tree.

    `arguments` has the paths from the current folder, so that both revisions have the same file names. `owns` says
    whether the run reports on a file, or another run with other settings does.
    """

    def __init__(
        self, arguments: ComparisonArguments, ref: str, note: Callable[[str], None], owns: Callable[[str], bool]
    ) -> None:
        paths = arguments.paths
        if STDIN in paths:
            raise UsageError("--base: standard input has no Git history; name a file or folder")
        with paused():
            self._repository = GitRepository.containing(paths[0])
        self.arguments = arguments._replace(paths=[*map(self._relative, paths)])
        self._ref, self._note = ref, note
        self._owns = owns
        self._copy: BaseCopy | None = None
        self._changes: DeploymentChanges
        self._result = FileResult()
        self._units: Sequence[Unit] = ()
        self._kinds: Mapping[str, str] = {}
        self._edited: set[str] = set()
        #: The files that the units of the work tree read.
        self._used: set[str] = set()
        #: The paths of the run that have inputs in the base.
        self._former_paths: set[str] = set()
        #: The content of each large table in the work tree, with only the rows that the copy of the base has too.
        self._reduced_tables: dict[str, bytes] = {}
        self._files: EditedFiles | None = None
        self._promises: WeakerPromises | None = None
        #: Reads a file of the base that the copy may lack.
        self._read_blob: Callable[[TreeEntry], bytes]
        #: Returns the copy of the base, and makes it if no relevant file is edited.
        self._copied: Callable[[], BaseCopy]

    def may_matter(self, named_inputs: Mapping[str, str], options: Options) -> bool:
        """Return whether the files of ``--changed`` may have an effect, even if no deployment reads them now."""
        if named_inputs or any(map(may_supply_values, self.arguments.paths)):
            return True
        with paused(), blob_reader(self._repository, self._ref, options.max_bytes) as self._read_blob:
            return self._deployment_changes({}, (), set(), options).edits_name_or_address()

    def explains(self, failure: str) -> bool:
        """Return whether a failure only says that a path has lost its inputs."""
        if not isinstance(failure, Phrase) or failure.reason not in _EMPTY_PATHS:
            return False
        return failure.fields[_EMPTY_PATHS[failure.reason]] in self._former_paths

    @contextmanager
    def comparing(self, kinds: Mapping[str, str], units: Sequence[Unit], options: Options) -> Iterator[None]:
        """Find the effects on the run's inputs and units. Call `merge` inside the block, while the base is on disk."""
        workspace = options.workspace()
        self._copy, self._result = None, FileResult()
        used = {relative_name(file) for unit in units for file in files_of(unit, workspace)}
        used.update(map(relative_name, (*self.arguments.var_file, *self.arguments.values)))
        self._used = used
        with ExitStack() as stack:
            with paused():
                edited = self._edited_files(options.max_bytes)
                self._units, self._kinds, self._edited = units, kinds, {*edited.paths}
                self._read_blob = stack.enter_context(blob_reader(self._repository, self._ref, options.max_bytes))
                self._changes = self._deployment_changes(kinds, units, used, options)
                uncompared = [*changed_submodules(self._repository, edited, self.arguments.paths, used, workspace)]
                relevant = self._relevant(edited, used.union(kinds))
                former: list[str] = []
                self._copied = cache(partial(self._copy_base, stack, used, former, workspace))
                if relevant:
                    former[:], parts = self._moved_paths(edited, workspace)
                    uncompared += parts
                    self._copy = self._copied()
            if self._copy is not None:
                compare = partial(self._changes.find_effects, self._copy, relevant)
                self._result = guarded(
                    partial(workspace.in_time, compare, len(kinds) * _READINGS), min(relevant), options
                )
            for problem in uncompared:
                add_problem(self._result, problem, os.curdir, options)
            try:
                yield
            finally:
                with paused():
                    stack.close()

    def edited_topologies(self, options: Options) -> frozenset[str]:
        """Return the topology files that are edited, or that read an edited file. Call this inside `comparing`."""
        workspace = options.workspace()
        topologies = (unit for unit in self._units if isinstance(unit, str))
        return frozenset(unit for unit in topologies if not self._edited.isdisjoint(names_in(unit, workspace)))

    def merge(self, results: Iterable[FileResult], options: Options) -> Report:
        """Build the report from the results of the units and the effects of the change."""
        own, results = self._result, [*results]
        results += self._check_shrunken(results, options)
        with paused():
            options, reduced = self._with_changed_rows(results, options)
        versions = FileVersions(partial(self._text_of, options.workspace()))
        texts = ChangedTexts(self._edited_files(options.max_bytes), versions.text_of, reduced)
        with paused():
            weaker = guarded(partial(self._find_weaker_promises, options), self.arguments.paths[0], options)
            found = [guarded(partial(self._report_effects, texts, options), self.arguments.paths[0], options)]
            found += *self._changes.find_breaks(self._copy, results), weaker
            found.append(guarded(partial(self._find_dropped_checks, texts, options), self.arguments.paths[0], options))
        for part in found:
            own.findings += part.findings
            results.append(replace(part, findings=[]))
        if self._changes.old_units:
            find = partial(self._changes.find_regressions, results, own.findings)
            lost = guarded(find, min(self._edited), options)
            own.findings += lost.findings
            own.suppressions |= lost.suppressions
            results.append(replace(lost, findings=[], suppressions={}))
        own.findings = [found for found in _unaccepted(own.findings, versions, options) if self._owns(found.file)]
        own.findings = self._changes.without_repeats(own.findings, results)
        counted = {file for result in results if result.summary.files for file in result.sources}
        own.inputs = tuple({finding.file for finding in own.findings} - counted)
        own.proof = self._changes.proof(own.findings)
        own.sources |= _missing_sources(own, versions)
        self._changes.apply_new_ignores(own)
        results = self._changes.with_resulting_state(results, own.findings)
        for result in results:
            result.findings = [_selected(finding, versions, options) for finding in result.findings]
            own.sources |= _missing_sources(result, versions)
            # Only a finding of its own deployment can stop the proof of a requirement.
            required = {entry.id for entry in result.proof.requirements}
            result.findings += (finding for finding in own.findings if required.intersection(finding.concerns or ()))
        checked = _with_units(results, self._units)
        proofs = self._lost_proofs(texts, options)
        with paused():
            move = partial(self._move_weaker_promises, own, versions, texts, options)
            results.append(guarded(move, self.arguments.paths[0], options))
            unproved = guarded(partial(proofs.check, checked), self.arguments.paths[0], options)
            own.findings += _unaccepted(unproved.findings, versions, options)
            widened = guarded(
                partial(self._find_wider_faults, checked, proofs, versions, options), self.arguments.paths[0], options
            )
            own.findings += widened.findings
            results.append(replace(widened, findings=[], sources={}))
            search = partial(self._find_changed_lines, checked, own, proofs, texts, options)
            results += replace(unproved, findings=[]), guarded(search, self.arguments.paths[0], options)
            for _, result in checked:
                if id(result) in proofs.lost_routes:
                    self._accept_lost_routes(result, versions, options)
            compare = partial(self._find_looser_settings, [entry.result for entry in checked], texts, options)
            looser = guarded(compare, self.arguments.paths[0], options)
            own.findings += _unaccepted(looser.findings, versions, options)
            own.sources |= _missing_sources(own, versions)
            results.append(replace(looser, findings=[]))
        if self._promises is not None:
            own.findings = self._promises.with_owners(own.findings)
        return merge([*results, own], options)

    def _report_effects(self, texts: ChangedTexts, options: Options) -> FileResult:
        if self._copy is None:
            return FileResult()
        from momlint.comparison.designs import edited_designs

        designs = edited_designs(self._units, self._copy, texts, self._opened_files(), options)
        report = partial(self._changes.report_effects, designs)
        return options.workspace().in_time(report, len(self._kinds) * _READINGS)

    def _with_changed_rows(self, results: Sequence[FileResult], options: Options) -> tuple[Options, set[str]]:
        """Let both revisions read only the changed rows of large tables. Return the new options, and the tables."""
        by_class = [result for result in results if result.rows_by_class and result.file in options.edited_topologies]
        reduced: set[str] = set()
        if self._copy is None or not by_class:
            return options, reduced
        from momlint.comparison.large_tables import changed_rows

        for result in by_class:
            file = result.file or ""
            if file not in self._copy.kinds:
                continue
            try:
                if any(other is not result and not _tables_of(result).isdisjoint(other.sources) for other in results):
                    raise Dependent("another file shares one of its tables")
                rows = changed_rows(file, result, self._copy, options)
            except Dependent as error:
                if result.rows_by_class > MAX_ROWS:  # The comparison reads a smaller table as a whole.
                    add_problem(self._result, table_not_compared(file, str(error)), os.curdir, options)
                continue
            options = replace(options, piped={**options.piped, **rows.new, **rows.old})
            self._copy.workspace = self._copy.workspace._replace(contents={**self._copy.workspace.contents, **rows.old})
            self._reduced_tables |= rows.new
            result.sources |= rows.sources
            reduced.update(rows.sources)
        return options, reduced

    def _find_wider_faults(
        self, checked: Sequence[CheckedUnit], proofs: LostProofs, versions: FileVersions, options: Options
    ) -> FileResult:
        """Return the findings about suppressed faults that have grown, unless the change accepts them."""
        widened = proofs.check_suppressions(checked, self._changes.old_units, versions)
        widened.findings = _unaccepted(widened.findings, versions, options)
        self._changes.apply_new_ignores(widened)
        return widened

    def _accept_lost_routes(self, result: FileResult, versions: FileVersions, options: Options) -> None:
        """Remove the lost routes that a new comment or ``ignore`` entry accepts, also at their changed lines."""
        lost = [finding for finding in result.findings if finding.code == PROOF_LOST]
        unaccepted = FileResult(_unaccepted(lost, versions, options), sources=result.sources)
        self._changes.apply_new_ignores(unaccepted)
        result.findings = [finding for finding in result.findings if finding.code != PROOF_LOST]
        for finding in unaccepted.findings:
            line = finding.root_cause.line if finding.root_cause else None
            if line is None or not versions.has_new_comment(replace(finding, file=line.file, span=line.span)):
                result.findings.append(finding)

    def _check_shrunken(self, results: Sequence[FileResult], options: Options) -> list[FileResult]:
        """Check the described deployments that ``--changed`` has skipped, because only the base reads a named file."""
        if not (self.arguments.changed and self._changes.old_units):
            return []
        named = self._relevant(self._edited_files(options.max_bytes), self._edited)
        olds = (unit for unit in self._changes.old_units if not isinstance(unit, str))
        described = (topology_file_of(unit) for unit in olds if not named.isdisjoint(unit.files))
        files = {file for file in described if file is not None and self._owns(file)}
        checked = [entry.unit for entry in _with_units(results, self._units)]
        skipped = (unit for unit in self._units if topology_file_of(unit) in files and unit not in checked)
        return [lint_unit(unit, options) for unit in skipped]

    def _lost_proofs(self, texts: ChangedTexts, options: Options) -> LostProofs:
        has_other_settings = bool(self._edited_settings(texts.edited, options))
        olds, news = self._opened_files()
        formers = cache(lambda: FormerProofs(self._copied(), options, olds, has_other_settings=has_other_settings))
        return LostProofs(formers, texts, options, news, has_other_settings=has_other_settings)

    def _opened_files(self) -> tuple[OpenedFiles, OpenedFiles]:
        """Return the files that the search for weaker promises has read in the base, and in the work tree."""
        return (OpenedFiles(), OpenedFiles()) if self._promises is None else self._promises.opened

    def _find_changed_lines(
        self, checked: Sequence[CheckedUnit], own: FileResult, proofs: LostProofs, texts: ChangedTexts, options: Options
    ) -> FileResult:
        """Give root causes to the findings of the units. Those of the comparison, in `own`, may share them."""
        if not options.finds_root_causes:
            return FileResult()
        old_units = self._changes.old_units
        checked = [entry for entry in checked if not entry.result.rows_by_class]  # Their slices have found the causes.
        if subjects := [*subjects_of(checked, proofs, old_units, texts, options.workspace())]:
            from momlint.comparison.causes.check import ChangedLines

            _, news = self._opened_files()
            ChangedLines(texts, self._kinds, options, news).explain(subjects, (entry.result for entry in checked), own)
        return FileResult()

    def _edited_settings(self, edited: EditedFiles, options: Options) -> list[str]:
        """Return the edited files among the settings file of the run and the files of its variables."""
        named = [*self.arguments.var_file, *filter(None, [self.arguments.config])]
        named += (os.path.join(options.base, name) for name in CONFIGURATIONS)
        named += (file for file in edited.deleted if os.path.basename(file) in CONFIGURATIONS)
        return sorted(edited.paths.intersection(map(relative_name, named)))

    def _deployment_changes(
        self, kinds: Mapping[str, str], units: Sequence[Unit], used: set[str], options: Options
    ) -> DeploymentChanges:
        edited, read = self._edited_files(options.max_bytes), partial(self._text_of, options.workspace())
        return DeploymentChanges(edited, self.arguments, read, options, kinds=kinds, units=units, used=used)

    def _find_weaker_promises(self, options: Options) -> FileResult:
        if self._copy is None:
            return FileResult()
        ungrouped: dict[str, list[Unit]] = {}
        for unit in self._units:
            if isinstance(unit, str) or is_grouped(unit) or unit.described_by is None:
                continue
            if not self._edited.isdisjoint(unit.files):
                ungrouped.setdefault(unit.described_by.file, []).append(unit)
        if not ungrouped and not any(isinstance(unit, str) or unit.described_by for unit in self._changes.old_units):
            return FileResult()
        from momlint.comparison.promises.check import WeakerPromises

        old_units, new_units = self._changes.old_units, self._changes.new_units
        self._promises = WeakerPromises(self._copy, old_units, new_units, ungrouped, options)
        return self._promises.notes()

    def _find_dropped_checks(self, texts: ChangedTexts, options: Options) -> FileResult:
        settings_files = self._edited_settings(texts.edited, options) if options.exclude else []
        edits_topology = self._copy is not None and TOPOLOGY in map(self._copy.kinds.get, self._edited)
        deletes_list = any(os.path.basename(file) == LIST_FILE for file in texts.edited.deleted)
        if not (edits_topology or settings_files or deletes_list):
            return FileResult()
        from momlint.comparison.promises.check import DroppedChecks, notes_of

        promises = self._promises
        checks = DroppedChecks(self._copied(), texts, self._used.union(self._kinds), options.workspace())
        edited = self._relevant(texts.edited, self._edited)
        dropped = [*checks.of_edits(edited, lambda file: promises is not None and promises.accounts_for(file))]
        dropped += checks.of_deleted_lists(edited)
        if settings_files:
            paths = [os.curdir] if self.arguments.changed else self.arguments.paths
            dropped += checks.of_settings(settings_files, paths)
        return notes_of(dropped, options)

    def _find_looser_settings(self, results: Sequence[FileResult], texts: ChangedTexts, options: Options) -> FileResult:
        """Return a note for each new setting that hides a lost proof. The base's settings select these notes."""
        rule_files = {relative_name(policy.file) for policy in options.policies}
        has_other_settings = self._edited_settings(texts.edited, options) or not rule_files.isdisjoint(self._edited)
        has_baseline = options.baseline.known and any(result.findings for result in results)
        if not (has_other_settings or has_baseline or (rule_files and texts.edited.deleted)):
            return FileResult()
        from momlint.comparison.promises.check import LooserSettings, notes_of

        new = self.arguments.read_gate(self.arguments.paths, str)
        if not (has_other_settings or texts.edited.deleted or relative_name(new.baseline_file or "") in self._edited):
            return FileResult()
        try:
            old = self._copied().gate()
        except UsageError:
            return FileResult()  # The base checked nothing.
        former_options = replace(options, select=old.select, ignore=old.ignore, per_file_ignores=old.per_file_ignores)
        return notes_of(LooserSettings(old, new, results, texts, options).found(), former_options)

    def _move_weaker_promises(
        self, own: FileResult, versions: FileVersions, texts: ChangedTexts, options: Options
    ) -> FileResult:
        """Move the notes that nothing accepts at their entries to the edited lines, where they can be accepted too."""
        if self._promises is not None:
            moved = self._promises.at_edits(own.findings, texts)
            located = FileResult(_unaccepted(moved.values(), versions, options), sources=own.sources)
            own.sources |= _missing_sources(located, versions)
            self._promises.mask_edits(located.findings, own)
            self._changes.apply_new_ignores(located)
            own.findings = [finding for finding in own.findings if finding not in moved] + located.findings
        return FileResult()

    def _edited_files(self, max_bytes: int) -> EditedFiles:
        self._files = self._files or self._list_edits(max_bytes)
        return self._files

    def _list_edits(self, max_bytes: int) -> EditedFiles:
        if self._repository.precedes_history(self._ref):
            self._note(f"--base: there is no commit at `{self._ref}` yet, so every file is new")
            return EditedFiles()
        edited = edited_files(self._repository, self._ref, max_bytes)
        if self._repository.is_ahead(self._ref):
            advice = f"merge them first, or use `--base {shell_word(f'{self._ref}...HEAD')}`"
            self._note(f"--base: `{self._ref}` has commits that HEAD lacks, and they count as undone; {advice}")
        return edited

    def _relevant(self, edited: EditedFiles, used: set[str]) -> set[str]:
        """Return the edited files that either revision may read."""
        files = edited.deleted | {file for file in edited.paths if file in used or may_supply_values(file)}
        if not self.arguments.changed:
            return files
        named = {*map(real_path, self.arguments.paths)}
        return {file for file in files if is_within(file, named)}

    def _moved_paths(self, edited: EditedFiles, workspace: Workspace) -> tuple[list[str], list[Problem]]:
        """Return the old names of the run's paths, and a problem for each path that has only a part of a folder."""
        paths = self.arguments.paths
        new_paths = [] if self.arguments.changed else [path for path in paths if not files_at([path], edited.old_files)]
        if not new_paths:
            return [], []
        moves = moved_files(edited.added, edited.deleted, partial(self._text_of, workspace))
        unchecked = edited.present - files_at(paths, edited.present)
        elsewhere = [moves.get(file, file) for file in unchecked if may_supply_values(file)]
        followed, problems = [], []
        for path in new_paths:
            for former in sorted(former_paths(path, moves)):
                if files_at([former], elsewhere):
                    problems.append(moved_part(path, former, min(files_at([path], moves))))
                else:
                    followed.append(former)
        return followed, problems

    def _copy_base(self, stack: ExitStack, used: set[str], former: Sequence[str], workspace: Workspace) -> BaseCopy:
        """Copy the base, add the files without a history, and find its inputs, also at the `former` paths."""
        edited, kinds = self._edited_files(workspace.max_bytes), self._kinds
        copying = copy_of_entries(self._repository, self._ref, edited.entries, workspace.max_bytes)
        copy = BaseCopy(stack.enter_context(copying), self.arguments, workspace)
        shared = copy.share(used.union(self._ignored_files(copy.workspace)) - edited.added)
        for submodule in copy.submodules:
            if any(is_within(file, [str(submodule)]) for file in shared):
                self._note(f"--base: the changes in the submodule {relative_name(submodule)} are not checked")
        paths = self.arguments.paths
        searched = [os.curdir, *paths] if self.arguments.changed else [*paths, *former]
        unsearched = {file for file in shared if kinds.get(file, IGNORED) == IGNORED}
        self._former_paths = copy.search([*dict.fromkeys(searched)], unsearched, self.arguments)
        return copy

    def _ignored_files(self, workspace: Workspace) -> Iterator[str]:
        """Yield the ignored files that may supply values, and the downloaded charts that Helm needs."""
        for name in self._repository.ignored_paths():
            path = self._repository.work_tree / name
            if may_supply_values(name) or (workspace.render and path.match("charts/*.tgz")):
                yield relative_name(path)
            elif workspace.render and path.name == "charts":
                yield from map(relative_name, path.glob("*.tgz"))

    def _text_of(self, workspace: Workspace, file: str) -> Text | None:
        if not is_old(file):
            return text_of(file, workspace._replace(contents={**workspace.contents, **self._reduced_tables}))
        if self._copy and (text := self._copy.text_of(plain_name(file))):
            return text
        entry = self._edited_files(workspace.max_bytes).old_files.get(plain_name(file))
        if entry is None or entry.mode in (SUBMODULE, SYMLINK):
            return None
        try:
            return decode(self._read_blob(entry))[0]
        except UsageError as error:  # No deployment needs the file, so the run goes on.
            self._note(f"{error}; {plain_name(file)} is not compared")
            return None

    def _relative(self, path: str) -> str:
        top = self._repository.work_tree
        for candidate in (os.path.abspath(path), os.path.realpath(path)):
            if Path(candidate).is_relative_to(top):
                return relative_name(candidate)
        raise UsageError(f"--base: {path} is outside the repository {top}")


def _tables_of(result: FileResult) -> set[str]:
    return {file for file in result.sources if not file.lower().endswith((".yaml", ".yml", ".json"))}


def _with_units(results: Sequence[FileResult], units: Sequence[Unit]) -> list[CheckedUnit]:
    """Pair each unit with its result, unless it was not checked, or its check has failed."""
    by_input: dict[object, list[FileResult]] = defaultdict(list)
    for result in results:
        by_input[result.file or (result.name, result.inputs, result.is_supplement)].append(result)
    checked = []
    for unit in units:
        if matching := by_input.get(unit if isinstance(unit, str) else (unit.name, unit.files, unit.is_supplement)):
            checked.append(CheckedUnit(unit, matching.pop(0)))
        elif (design := topology_file_of(unit)) is not None:
            # A faulty design is checked without its written folder. A sound one only has to be rendered again.
            alone = by_input.get(design)
            if alone and Property.DESIGN not in alone[0].proof.checked:
                checked.append(CheckedUnit(design, alone.pop(0)))
    return checked


def _unaccepted(findings: Iterable[Finding], versions: FileVersions, options: Options) -> list[Finding]:
    """Move the findings of a change to the work tree, and drop those that the change suppresses with a comment."""
    moved = (_selected(finding, versions, options) for finding in findings)
    return [finding for finding in moved if not versions.has_new_comment(finding)]


def _selected(finding: Finding, versions: FileVersions, options: Options) -> Finding:
    """Move a finding from the base to the work tree, where the settings for its file apply."""
    if not is_old(finding.file):
        return finding
    moved = versions.in_work_tree(finding)
    return replace(moved, is_hidden=moved.is_hidden or not options.selects_in(moved.file, selector_of(moved)))


def _missing_sources(result: FileResult, versions: FileVersions) -> dict[str, Sequence[str]]:
    """Return the lines of the old files in a result's findings, and of the other files that it lacks."""
    files = {file for finding in result.findings for file in _files_in(finding)}
    missing = (file for file in files if is_old(file) or file not in result.sources)
    return {file: text.lines for file in missing if (text := versions.shown(file))}


def _files_in(finding: Finding) -> Iterator[str]:
    yield from (finding.file, finding.stable_location[0])
    yield from (place.file for place in (*finding.related, *finding.steps))


def changed_submodules(
    repository: GitRepository, edited: EditedFiles, paths: Collection[str], used: Collection[str], workspace: Workspace
) -> Iterator[Problem]:
    """Yield each submodule of the base that has left its commit, if it lies at the `paths` or has a `used` file."""
    old = {name: entry.object_id for name, entry in edited.entries.items() if entry.mode == SUBMODULE}
    new = repository.submodules() if old else {}
    file = relative_name(repository.work_tree / ".gitmodules")
    for name, commit in old.items():
        path = relative_name(repository.work_tree / name)
        if new.get(name) == commit or workspace.excludes(path):
            continue
        if is_within(path, {*map(real_path, paths)}) or any(read.startswith(f"{path}/") for read in used):
            span, text = FILE_START, text_of(file, workspace)
            if text and (entry := re.search(rf"(?m)path *= *({re.escape(name)})\s*$", text.text)):
                span = text.span(*entry.span(1))
            help_ = f"run `momlint check --base {commit[:12]}` in the submodule"
            if name not in new:
                help_ = "review what the removed submodule deployed"
            yield Problem("MOM848", span, phrase("submodule-not-compared", path=path), help_, file=file)


def table_not_compared(file: str, why: str) -> Problem:
    """Describe a topology file whose tables are too large to compare as a whole, and cannot be reduced."""
    help_ = "review the removed and edited rows yourself, or divide the change"
    return Problem("MOM848", FILE_START, phrase("table-not-compared", why=why), help_, file=file)


def moved_part(path: str, former: str, file: str) -> Problem:
    """Describe a path that has a part of the `former` folder. The other parts would seem to be removed."""
    message = phrase("moved-part-not-compared", path=path, former=former)
    return Problem("MOM848", FILE_START, message, "check a folder that contains all the parts", file=file)

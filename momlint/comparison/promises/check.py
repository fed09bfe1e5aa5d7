"""Reports the weaker promises of the topology files that a change touches, for ``check --base`` (MOM857)."""

from __future__ import annotations

import os
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property, partial, reduce
from itertools import chain
from typing import Final

from momlint.base.old_files import old_name
from momlint.comparison.causes.read_values import ReadValues
from momlint.comparison.causes.search import contents_with
from momlint.comparison.causes.undoing import Undoing
from momlint.comparison.opened_files import OpenedFiles
from momlint.comparison.promises.locating import EditSearch, at_edit
from momlint.comparison.promises.records import RESTORE, Weakening
from momlint.comparison.promises.weakening import weaker_promises
from momlint.comparison.renames import successors_of
from momlint.findings import Finding, Problem, Severity, Span
from momlint.findings.masking import mask_lines
from momlint.lint.options import Options
from momlint.lint.results import FileResult, add_problem
from momlint.lint.trials.budget import Budget
from momlint.lint.trials.running import Trials, trial_options
from momlint.model.opened import Opened, without_included
from momlint.model.topology import LoadedTopology, Topic
from momlint.model.units import Unit, file_count
from momlint.revisions.affected import names_in
from momlint.revisions.base_copy import BaseCopy
from momlint.revisions.changed_texts import ChangedTexts
from momlint.revisions.hunks import Hunk, applied
from momlint.source.workspace import Workspace
from momlint.units.listing import units_of
from momlint.units.opening import open_unit
from momlint.units.reopening import open_regrouped

_CODE: Final = "MOM857"
_WITHOUT_COMMENTS: Final = (".csv", ".tsv")
#: The search for the edited lines of one run reads its inputs this often, and takes this many steps.
_MAX_TRIALS, _MIN_TRIALS, _MAX_STEPS = 24, 2, 400_000


class WeakerPromises:
    """Compares the topologies of the base with those of the work tree.

    `ungrouped` holds the edited deployments that neither list has, such as those of Terraform, by their topology file.
    """

    def __init__(
        self,
        base: BaseCopy,
        old_units: Sequence[Unit],
        new_units: Sequence[Unit],
        ungrouped: Mapping[str, Sequence[Unit]],
        options: Options,
    ) -> None:
        self._options = options
        kinds = {file: base.kinds[file] for file in ungrouped if file in base.kinds}
        with base.entered():
            former_units = [*old_units, *units_of([*kinds], base.workspace, kinds)]
            self._olds = _opened(former_units, base.workspace)
        self._news = _opened([*new_units, *chain(*ungrouped.values())], options.workspace())
        self._old_topologies = _topologies(self._olds)
        self._new_topologies = _topologies(self._news)
        #: The topology file of the base that made each promise.
        self._files: dict[Weakening, str] = {}
        for file in self._old_topologies:
            for weakening in self._weakenings(file, self._new_topologies, finds_leaks=True):
                self._files.setdefault(weakening, file)
            if file not in self._new_topologies:
                self._files |= dict.fromkeys(self._leaks_without_file(file, new_units), file)

    @property
    def opened(self) -> tuple[OpenedFiles, OpenedFiles]:
        """Return the files that were read in the base, and those of the work tree."""
        return OpenedFiles(self._olds), OpenedFiles(self._news)

    def notes(self) -> FileResult:
        """Return a note for each weaker promise. It is at the entry that identifies it in baselines and comments."""
        return notes_of(self._files, self._options)

    def accounts_for(self, file: str) -> bool:
        """Return whether a topology file of the base has a note, or its brokers are in a topology of the work tree."""
        news = [*chain(*self._new_topologies.values())]
        olds = self._old_topologies.get(file, ())
        return file in self._files.values() or any(old.topology and successors_of(old, news) for old in olds)

    def at_edits(self, findings: Iterable[Finding], texts: ChangedTexts) -> dict[Finding, Finding]:
        """Return the notes among some findings that one edit causes, each with its copy at that edit."""
        shown = {(found.message, *found.stable_location): found for found in findings if not found.is_hidden}
        by_file: dict[str, dict[Weakening, Finding]] = {}
        for weakening, file in self._files.items():
            if note := shown.get(_identity(weakening)):
                by_file.setdefault(file, {})[weakening] = note
        budget = Budget(trials=_MAX_TRIALS, steps=_MAX_STEPS, assured=_MIN_TRIALS)
        moved = {}
        for file, notes in by_file.items():
            search = EditSearch(texts, self._hunks(file, texts), partial(self._without, file, texts, budget))
            for weakening, note in notes.items():
                if hunk := search.cause_of(weakening, note):
                    help_ = self._help_at(hunk, weakening, texts, is_whole=search.is_enough(hunk, weakening))
                    moved[note] = self._selected(replace(at_edit(note, hunk, texts), help=help_, is_at_change=True))
        return moved

    def _help_at(self, hunk: Hunk, weakening: Weakening, texts: ChangedTexts, *, is_whole: bool) -> str:
        """Return a help that quotes the base, if a hunk of a topology file `is_whole` cause of a weaker promise."""
        values = self._values
        if not (is_whole and hunk.text and hunk.file in values.understanding.topology_files):
            return _help(weakening.remedy, weakening, hunk.file)
        lines, start = texts.lines(hunk.file), hunk.lines.start
        shown = mask_lines(values.masked(hunk.file, lines, ()))
        restored = mask_lines(values.masked(hunk.file, applied(lines, [hunk]), ()))
        undoing = Undoing(hunk, lines, shown, [restored[start + offset] for offset in range(len(hunk.text))])
        instruction = undoing.instruction(names_line=True)
        remedy = instruction if weakening.remedy == RESTORE else f"{weakening.remedy}, or {instruction}"
        return undoing.with_old_lines(_help(remedy, weakening, hunk.file))

    @cached_property
    def _values(self) -> ReadValues:
        return ReadValues(opened for _, opened in (*self._olds, *self._news))

    def mask_edits(self, notes: Iterable[Finding], result: FileResult) -> None:
        """Mask the unread values on the lines of some notes, in the sources of their `result`."""
        for note in notes:
            lines = result.sources.get(note.file, ())
            result.sources[note.file] = self._values.masked(note.file, lines, [note.span.start.line - 1])

    def _selected(self, note: Finding) -> Finding:
        return replace(note, is_hidden=not self._options.selects_in(note.file, _CODE))

    def _weakenings(
        self, file: str, news: Mapping[str, Sequence[LoadedTopology]], *, finds_leaks: bool = False
    ) -> Iterator[Weakening]:
        """Yield what a topology file of the base promises, and the new topologies do not."""
        topologies = self._old_topologies[file]
        in_new_files = [loaded for other in news if other not in self._old_topologies for loaded in news[other]]
        candidates = news.get(file, in_new_files)
        if file in news and not (candidates and all(loaded.topology for loaded in candidates)):
            return  # The check reports the unreadable file.
        for old in topologies:
            if old.topology is None:
                continue
            if file in news and len(topologies) == len(candidates) == 1:
                successors = [*candidates]
            else:
                successors = successors_of(old, candidates) or successors_of(old, in_new_files)
            weakenings = [*weaker_promises(old, successors)]
            if finds_leaks and any(weakening.allowed for weakening in weakenings):
                from momlint.comparison.promises.leaks import with_leaks

                weakenings = reduce(with_leaks, successors, weakenings)
            yield from weakenings

    def _leaks_without_file(self, file: str, units: Sequence[Unit]) -> Iterator[Weakening]:
        """Yield the leaks of the deployments that have lost their topology file, and so every ``never``."""
        olds = [old for old in self._old_topologies[file] if old.topology and any(map(_forbids, old.topology.topics))]
        if not olds:
            return
        from momlint.comparison.promises.leaks import with_leaks

        workspace = self._options.workspace()
        bare = [unit for unit in units if not isinstance(unit, str) and unit.described_by is None]
        opened = [workspace.in_time(partial(open_unit, unit, workspace), file_count(unit)) for unit in bare]
        candidates = [loaded for each in opened for loaded in each.topologies]
        for old in olds:
            if successors_of(old, [*chain(*self._new_topologies.values())]):
                continue
            successors = successors_of(old, candidates)
            allowed = [weakening for weakening in weaker_promises(old, successors) if weakening.allowed]
            leaks = (weakening for weakening in reduce(with_leaks, successors, allowed) if weakening.leaks)
            yield from (leak._replace(is_acceptable=False) for leak in leaks)

    def _hunks(self, file: str, texts: ChangedTexts) -> list[Hunk]:
        """Return the edits of the files that either version of a topology file reads."""
        files: set[str] = set()
        for unit, opened in self._olds:
            if _file_of(opened) == file:
                files.update(source.file for loaded in opened.topologies for source in loaded.sources)
                files.update(() if isinstance(unit, str) else unit.files)
        for unit, opened in self._news:
            if _file_of(opened) == file:
                files |= names_in(unit, self._options.workspace())
        return [hunk for name in sorted(texts.edited.present & files) for hunk in texts.hunks(name)]

    def _without(
        self, file: str, texts: ChangedTexts, budget: Budget, hunks: frozenset[Hunk]
    ) -> list[Weakening] | None:
        """Return the weaker promises of a file after undoing some hunks, or None if that trial says nothing."""
        contents = contents_with(hunks, texts)
        if contents is None:
            return None
        reopened = []
        for unit, opened in self._news:
            if _file_of(opened) == file:
                trials = Trials(unit, trial_options(self._options), budget, reopen=partial(open_regrouped, kinds={}))
                if (tried := trials.read(contents)) is None:
                    return None
                reopened.append((unit, tried))
        topologies, present = _topologies(reopened).get(file, []), self._new_topologies.get(file, [])
        # An unreadable part is not compared, so it would seem to weaken nothing.
        if not topologies or len(topologies) < len(present) or _gaps(topologies) - _gaps(present):
            return None
        return [*self._weakenings(file, {**self._new_topologies, file: topologies})]


def notes_of(weakenings: Iterable[Weakening], options: Options) -> FileResult:
    """Return MOM857 for some weaker promises."""
    result = FileResult()
    for weakening in weakenings:
        message, file, span = _identity(weakening)
        help_, data = _help(weakening.remedy, weakening), {"promise": weakening.kind}
        severity = Severity.ERROR if weakening.leaks else None
        add_problem(result, Problem(_CODE, span, message, help_, data=data, severity=severity), file, options)
    return result


def _forbids(topic: Topic) -> bool:
    return bool(topic.never or topic.clients_in("never"))


def _help(remedy: str, weakening: Weakening, file: str = "") -> str:
    """Return the help of a weaker promise. `file` has the edit at which it is reported, if one does."""
    if not weakening.leaks:
        return f"{remedy}, unless the change means to promise less"
    comment = f"`# momlint: ignore[{_CODE}]`"
    if not weakening.is_acceptable:
        acceptance = f"first remove only this `never`, with {comment}, in a change of its own"
    elif file.lower().endswith(_WITHOUT_COMMENTS):
        acceptance = f"add {comment} to the line of the topology file that names this file"
    else:
        acceptance = f"add {comment} to this line"
    return f"{remedy}, and narrow the links; to let the topic arrive, {acceptance}"


def _identity(weakening: Weakening) -> tuple[str, str, Span]:
    file, span, is_old = weakening.location
    return weakening.message, old_name(file) if is_old else file, span


def _gaps(topologies: Sequence[LoadedTopology]) -> set[str]:
    """Name the parts of some topologies that have errors."""
    gaps: set[str] = set()
    for loaded in topologies:
        if loaded.topology is None:
            return {"document"}
        gaps.update(loaded.topology.incomplete)
        gaps.update(f"topic {topic.name}" for topic in loaded.topology.topics if topic.incomplete)
        gaps.update(f"colour {colour.name}" for colour in loaded.topology.colours if colour.incomplete)
    return gaps


def _opened(units: Sequence[Unit], workspace: Workspace) -> list[tuple[Unit, Opened]]:
    """Open the units that have a topology file of their own."""
    written = [unit for unit in units if isinstance(unit, str) or (unit.described_by and not unit.is_supplement)]
    all_opened = [workspace.in_time(partial(open_unit, unit, workspace), file_count(unit)) for unit in written]
    kept = {*map(id, without_included(all_opened))}
    return [(unit, opened) for unit, opened in zip(written, all_opened, strict=True) if id(opened) in kept]


def _file_of(opened: Opened) -> str:
    description = opened.deployment.described_by if opened.deployment else None
    return os.path.normpath(description.file if description else opened.source.file)


def _topologies(all_opened: Iterable[tuple[Unit, Opened]]) -> dict[str, list[LoadedTopology]]:
    """Return the topologies of some units by their topology file."""
    by_file: dict[str, list[LoadedTopology]] = {}
    for unit, opened in all_opened:
        # The document that describes a deployment has no topology of its own.
        parts = [loaded for loaded in opened.topologies if loaded.topology or isinstance(unit, str)]
        by_file.setdefault(_file_of(opened), []).extend(parts)
    return by_file

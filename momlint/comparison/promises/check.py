"""Reports a change that promises or checks less than its base, for ``check --base`` (MOM857).

- `WeakerPromises` compares the topology files that the change touches. `EditSearch` finds the line or cell that weakens
  a promise, by undoing hunks and comparing the topologies again.
- `DroppedChecks` finds a topology file that is no longer read, or that has lost its ``deployment`` or ``design``. It
  may promise the same routes, but nothing checks them against what runs.
- `LooserSettings` finds the new settings that let a run pass although a proof is lost. A change could break a route and
  set ``fail-on = "never"`` beside that. A new setting that hides nothing gets no note. A custom rule is a requirement,
  so its removal always gets one.
"""

from __future__ import annotations

import os
import posixpath
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial, reduce
from itertools import chain, combinations, product
from typing import Final, TypeAlias

from momlint.base.errors import UsageError
from momlint.base.globs import matches
from momlint.base.old_files import old_name
from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.checking.advice.trials import Budget, Trials, open_regrouped, trial_options
from momlint.checking.base_revision import BaseCopy, GateSettings, is_within, names_in
from momlint.checking.merging import verdict_alone
from momlint.checking.options import Options, covers
from momlint.checking.owners import with_owners_of_revisions
from momlint.checking.reading import open_unit
from momlint.checking.results import FileResult, add_problem, moved
from momlint.checking.suppressions import configured_severity, selectors_of
from momlint.checking.units import units_of
from momlint.comparison.causes.search import Clues, HunkTraits, Suspect, contents_with, is_comment
from momlint.comparison.causes.undoing import ReadValues, Undoing
from momlint.comparison.promises.failures import RESTORE, EntrySpan, Weakening
from momlint.comparison.promises.weakening import weaker_promises
from momlint.comparison.proofs.verdicts import PROOF_LOST, may_have_lost
from momlint.comparison.renames import successors_of
from momlint.comparison.versions import OpenedFiles
from momlint.findings import Finding, Position, Problem, Severity, Span
from momlint.findings.catalogue import is_selected
from momlint.findings.locations import FILE_START
from momlint.findings.masking import mask_lines
from momlint.model.opened import Opened, without_included
from momlint.model.topology import LoadedTopology, Topic
from momlint.model.units import Unit, file_count
from momlint.model.written_files import LIST_FILE, folder_started_by
from momlint.readers.inputs.discovery.discover import kind_on_disk
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.source import Source
from momlint.source.reader import read_any
from momlint.source.revisions.git import relative_name
from momlint.source.revisions.hunks import ChangedTexts, Hunk, applied, parts_of, word_edits
from momlint.source.workspace import Workspace, attempt
from momlint.source.yaml_nodes import ScalarNode

_CODE: Final = "MOM857"
_WITHOUT_COMMENTS: Final = (".csv", ".tsv")
#: The search for the edited lines of one run reads its inputs this often, and takes this many steps.
_MAX_TRIALS, _MIN_TRIALS, _MAX_STEPS = 24, 2, 400_000

_OFF: Final = ("", "~", "null", "false")
#: A file without these keys promises nothing. It may only accept a change, and is then meant to be deleted.
_PROMISING_KEYS: Final = ("brokers", "topics", "subscriptions", "specs", "include", "design")

#: Returns the weaker promises that remain without some hunks, or None if it cannot tell.
Undo: TypeAlias = Callable[[frozenset[Hunk]], Sequence[Weakening] | None]

#: The search combines this many of the most likely suspects in pairs.
_MAX_PAIRED: Final = 4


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

    def with_owners(self, findings: Sequence[Finding]) -> list[Finding]:
        """Return some findings of the comparison with the owners of their topics."""
        olds, news = ([opened for _, opened in inputs] for inputs in (self._olds, self._news))
        return with_owners_of_revisions(findings, olds, news)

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
            search = EditSearch(texts, self._hunks(file, texts), partial(self._without, file, texts, budget), budget)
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


class DroppedChecks:
    """Compares the topology files of the base with the `used` files of the work tree."""

    def __init__(self, base: BaseCopy, texts: ChangedTexts, used: Collection[str], workspace: Workspace) -> None:
        self._base, self._texts = base, texts
        self._workspace = workspace
        self._used = used
        self._former_files = [file for file, kind in base.kinds.items() if kind == TOPOLOGY]

    def of_edits(self, edited: Collection[str], is_compared: Callable[[str], bool]) -> Iterator[Weakening]:
        """Yield what some `edited` files drop. A lost file `is_compared` if other notes say what became of it."""
        successors = {self._texts.former_name(file): file for file in self._used}
        for file in self._former_files:
            if file in edited and file in successors:
                yield from self._dropped_keys(file, successors[file])
            elif file in edited and not is_compared(file) and self._has_own_promises(file, self._former_files):
                yield _weakening(phrase("topology-dropped", file=file), EntrySpan(file, FILE_START, is_old=True))

    def of_deleted_lists(self, edited: Collection[str]) -> Iterator[Weakening]:
        """Yield each written folder that stays, but loses the list which makes `check` compare it with its design."""
        for file in sorted(self._texts.edited.deleted.intersection(edited)):
            folder, name = posixpath.split(file)
            if name == LIST_FILE and (folder or ".") in map(folder_started_by, self._used):
                yield _weakening(phrase("list-dropped", folder=folder or "."), EntrySpan(file, FILE_START, is_old=True))

    def of_settings(self, settings_files: Sequence[str], paths: Sequence[str]) -> Iterator[Weakening]:
        """Yield the topology files at some `paths` that the edited `settings_files` newly exclude."""
        try:
            former = self._base.with_own_settings()
        except UsageError:
            return  # The base checked nothing.
        searched = {*map(real_path, paths)}
        unread = [file for file in self._texts.edited.old_files if file not in self._used and is_within(file, searched)]
        excluded = [*filter(self._workspace.excludes, unread)]
        with self._base.entered():
            files = [file for file in excluded if not former.excludes(file) and _is_topology(file, former)]
        for file in sorted(files):
            if self._has_own_promises(file, [*files, *self._former_files]):
                yield _weakening(phrase("topology-excluded", file=file), self._excluding_line(file, settings_files))

    def _dropped_keys(self, former_file: str, file: str) -> Iterator[Weakening]:
        old = self._source(old_name(former_file))
        if not (_entries(old, "deployment") or _entries(old, "design")):
            return
        new = self._source(file)
        if new.unreadable:
            return  # The check reports that.
        for key, message in (("deployment", phrase("deployment-dropped")), ("design", phrase("design-dropped"))):
            before, after = _entries(old, key), _entries(new, key)
            if len(after) < len(before):
                document = min(before.keys() - after.keys())
                yield _weakening(message, EntrySpan(former_file, before[document], is_old=True))
                return

    def _has_own_promises(self, file: str, topology_files: Sequence[str]) -> bool:
        """Return whether a file of the base promises something, and no other one includes it."""
        source = self._source(old_name(file))
        if not any(_entries(source, key) for key in _PROMISING_KEYS):
            return False
        with self._base.entered():
            return not any(file in names_in(other, self._base.workspace) for other in topology_files if other != file)

    def _excluding_line(self, file: str, settings_files: Sequence[str]) -> EntrySpan:
        """Return the edited pattern that excludes a file, or else the start of that file."""
        workspace = self._workspace
        patterns = [entry[0] for entry in workspace.exclude if workspace._replace(exclude=(entry,)).excludes(file)]
        for settings in settings_files:
            numbers = [number for hunk in self._texts.hunks(settings) for number in hunk.lines]
            for number, pattern in product(numbers, patterns):
                column = self._texts.lines(settings)[number].find(pattern) + 1
                if column:
                    span = Span(Position(number + 1, column), Position(number + 1, column + len(pattern)))
                    return EntrySpan(settings, span)
        return EntrySpan(file, FILE_START)

    def _source(self, file: str) -> Source:
        return read_any("\n".join(self._texts.lines(file)).encode(errors="replace"), file)


def _is_topology(file: str, workspace: Workspace) -> bool:
    return attempt(lambda: kind_on_disk(file, workspace.max_bytes)) == TOPOLOGY


def _entries(source: Source, key: str) -> dict[int, Span]:
    """Return the location of a key in each document that sets it, by the number of the document."""
    spans = {}
    for document in source.documents:
        node = document.find([key])
        is_off = node is None or (isinstance(node, ScalarNode) and node.text.lower() in _OFF)
        if not is_off:
            spans[document.index] = document.locate([key]).span
    return spans


def _weakening(message: str, location: EntrySpan) -> Weakening:
    return Weakening("dropped-requirement", message, location)


class EditSearch:
    """Searches the `hunks` of one topology. All its notes share the trials, which `undo` takes from the `budget`."""

    def __init__(self, texts: ChangedTexts, hunks: Sequence[Hunk], undo: Undo, budget: Budget) -> None:
        self._texts = texts
        self._traits = HunkTraits(texts)
        self._suspects = self._traits.suspects([hunk for hunk in hunks if not self._is_only_comments(hunk)])
        self._undo, self._budget = undo, budget
        self._smaller = cache(self._smaller_hunks)
        #: The sizes of the weaker promises that each trial leaves, by kind and subject. None if it says nothing.
        self._remaining: dict[frozenset[Hunk], dict[tuple[str, str], list[int]] | None] = {}

    def cause_of(self, weakening: Weakening, note: Finding) -> Hunk | None:
        """Return the smallest hunk without which less of a promise is lost, or None if no trial shows one."""
        # A regenerated file has a note and a hunk for most of its lines, so do not rank the hunks in vain.
        if self._budget.is_spent and not any(self._restores(tried, weakening) for tried in self._remaining):
            return None
        clues = Clues([note], self._traits)
        for suspect in self._candidates(clues):
            if self._restores(suspect, weakening):
                return self._narrowed(suspect[0], suspect[1:], weakening, clues)
        return None

    def is_enough(self, hunk: Hunk, weakening: Weakening) -> bool:
        """Return whether less of a promise is lost without one hunk alone."""
        return self._restores((hunk,), weakening)

    def _candidates(self, clues: Clues) -> Iterator[Suspect]:
        """Yield the suspects, their parts, and then a few pairs, such as a row and the line that deploys it."""
        suspects = clues.ranked(self._suspects)
        yield from suspects
        for suspect in suspects[:_MAX_PAIRED]:
            yield from ((part,) for part in self._parts(suspect[0], clues))
        yield from ((*first, *second) for first, second in combinations(suspects[:_MAX_PAIRED], 2))

    def _narrowed(self, hunk: Hunk, others: Suspect, weakening: Weakening, clues: Clues) -> Hunk:
        for part in self._parts(hunk, clues):
            if self._restores((part, *others), weakening):
                return self._narrowed(part, others, weakening, clues)
        return hunk

    def _parts(self, hunk: Hunk, clues: Clues) -> list[Hunk]:
        return sorted(self._smaller(hunk), key=lambda part: -clues.rating(part))

    def _smaller_hunks(self, hunk: Hunk) -> list[Hunk]:
        parts = parts_of(hunk, self._texts.lines(hunk.file))
        return [part for part in parts if part != hunk and not self._is_only_comments(part)]

    def _restores(self, suspect: Iterable[Hunk], weakening: Weakening) -> bool:
        hunks = frozenset(suspect)
        if hunks not in self._remaining and not self._budget.is_spent:
            weakenings = self._undo(hunks)
            self._remaining[hunks] = None if weakenings is None else _sizes_by_promise(weakenings)
        remaining = self._remaining.get(hunks)
        if remaining is None:
            return False
        sizes = remaining.get((weakening.kind, weakening.subject), [])
        return weakening.size not in sizes and sum(sizes) < weakening.size

    def _is_only_comments(self, hunk: Hunk) -> bool:
        """Return whether a hunk can change no promise. A comment that ignores a finding can."""
        lines = (*self._texts.lines(hunk.file)[hunk.lines.start : hunk.lines.stop], *hunk.text)
        return all(is_comment(line) and "momlint" not in line for line in lines)


def _sizes_by_promise(weakenings: Iterable[Weakening]) -> dict[tuple[str, str], list[int]]:
    sizes: dict[tuple[str, str], list[int]] = {}
    for weakening in weakenings:
        sizes.setdefault((weakening.kind, weakening.subject), []).append(weakening.size)
    return sizes


def at_edit(note: Finding, hunk: Hunk, texts: ChangedTexts) -> Finding:
    """Return a note at the edited text of a hunk. A note that is already on an edited line stays as it is."""
    lines = texts.lines(hunk.file)
    if note.file == hunk.file and note.span.start.line - 1 in hunk.lines:
        return note
    span, label = _edited_text(hunk, lines) if hunk.lines else _gap(hunk, lines)
    if note.anchor is None:
        return replace(moved(note, (hunk.file, span), "this now promises less"), label=label)
    # The entry is gone, so the note is at a gap and already quotes the base.
    if (note.file, note.span.start.line) == (hunk.file, span.start.line):
        return note
    return replace(note, file=hunk.file, span=span, label=label)


def _edited_text(hunk: Hunk, lines: Sequence[str]) -> tuple[Span, str]:
    number = next((number for number in hunk.lines if not is_comment(lines[number])), hunk.lines.start)
    span = _whole_line(number, lines[number])
    if hunk.is_one_line and (edits := word_edits(hunk.text[0], lines[number])):
        span = Span(Position(number + 1, edits[0].start + 1), Position(number + 1, edits[-1].end + 1))
    return span, "the change is here"


def _gap(hunk: Hunk, lines: Sequence[str]) -> tuple[Span, str]:
    """Return the start of the line after some removed lines, or of the last line."""
    number, label = hunk.lines.start, "removed before this line"
    if number >= len(lines):
        number, label = max(len(lines) - 1, 0), "removed after this line"
    start = _whole_line(number, "".join(lines[number : number + 1])).start
    return Span(start, start), label


def _whole_line(number: int, line: str) -> Span:
    """Return the span of a line, counted from 0, without its indentation."""
    indent = len(line) - len(line.lstrip())
    return Span(Position(number + 1, indent + 1), Position(number + 1, max(len(line.rstrip()), indent) + 1))


def obstacles_of(results: Iterable[FileResult], options: Options) -> list[Finding]:
    """Return the findings that keep the inputs with requirements from their proofs, even the hidden ones."""
    custom_rules = {policy.code for policy in options.policies}
    obstacles: list[Finding] = []
    for result in results:
        if result.proof.states_requirements:
            obstacles += (
                finding
                for finding in result.findings
                if finding.meaning.affects_verdict or finding.lost_proof or finding.code in custom_rules
            )
    return obstacles


class LooserSettings:
    """Compares the `old` settings of the base with the `new` ones, for the `results` of the work tree."""

    def __init__(
        self, old: GateSettings, new: GateSettings, results: Sequence[FileResult], texts: ChangedTexts, options: Options
    ) -> None:
        self._old, self._new, self._texts, self._options = old, new, texts, options
        self._obstacles = obstacles_of(results, options)
        #: The file and the selectors of each obstacle. Without MOM858, a lost proof may have no finding at all.
        self._subjects = {(finding.file, (*selectors_of(finding),)) for finding in self._obstacles}
        for result in results:
            if result.proof.states_requirements and may_have_lost(verdict_alone(result, options)):
                self._subjects.update([(result.file or "", (PROOF_LOST,))])

    def found(self) -> Iterator[Weakening]:
        """Yield a weaker promise for each setting that hides an obstacle, and for each custom rule that is gone."""
        old, new = self._old, self._new
        if self._subjects and new.fail_on == "never" != old.fail_on:
            yield self._hiding('fail-on = "never"', "fail-on")
        hiding: dict[str, tuple[str, ...]] = {}
        for file, selectors in sorted(self._subjects):
            if not self._accepting(old, file, selectors):
                hiding |= self._accepting(new, file, selectors)
        yield from (self._hiding(key, *words) for key, words in hiding.items())
        if any(map(self._is_newly_known, self._obstacles)):
            location = self._edited_line(relative_name(new.baseline_file or ""), ()) or self._line("baseline")
            yield Weakening("new-exception", phrase("baseline-hides-lost-proof"), location, remedy="remove the entry")
        for code in sorted(old.custom_rules - new.custom_rules):
            yield Weakening("dropped-requirement", phrase("custom-rule-dropped", code=code), self._line("rules"), code)

    def _accepting(self, settings: GateSettings, file: str, selectors: Sequence[str]) -> dict[str, tuple[str, ...]]:
        """Return the keys that accept a finding, each with the words by which to find its line."""
        keys: dict[str, tuple[str, ...]] = {}
        for prefix, selector in product(settings.ignore, selectors):
            if covers(prefix, selector):
                keys["ignore"] = prefix, "ignore"
        if not is_selected(selectors[0], settings.select, ()):
            keys["select"] = ("select",)
        for pattern, prefixes in settings.per_file_ignores.items():
            if any(covers(*pair) for pair in product(prefixes, selectors)) and matches(
                pattern, file, self._options.base
            ):
                keys["per-file-ignores"] = pattern, "per-file-ignores"
        if configured_severity(selectors, settings.severities) not in (None, Severity.ERROR):
            keys["severity"] = selectors[0].partition("/")[0], "severity"
        return keys

    def _is_newly_known(self, finding: Finding) -> bool:
        baseline = self._new.baseline
        former = replace(self._old.baseline, folder=baseline.folder)
        return baseline.knows(finding.file, finding) and not former.knows(finding.file, finding)

    def _hiding(self, setting: str, *words: str) -> Weakening:
        message = phrase("setting-hides-lost-proof", setting=setting)
        return Weakening("new-exception", message, self._line(*words), setting, remedy="undo the setting")

    def _line(self, *words: str) -> EntrySpan:
        """Return the edit of the settings that has one of some words, or else their first edit."""
        file = relative_name(self._new.file or self._old.file or "")
        return self._edited_line(file, words) or EntrySpan(file, FILE_START, is_old=self._new.file is None)

    def _edited_line(self, file: str, words: Sequence[str]) -> EntrySpan | None:
        lines = self._texts.lines(file)
        edited = [number for hunk in self._texts.hunks(file) for number in hunk.lines if lines[number].strip()]
        number = next((number for word, number in product((*words, ""), edited) if word in lines[number]), None)
        if number is None:
            return None
        text = lines[number].rstrip()
        start = Position(number + 1, len(text) - len(text.lstrip()) + 1)
        return EntrySpan(file, Span(start, Position(number + 1, len(text) + 1)))

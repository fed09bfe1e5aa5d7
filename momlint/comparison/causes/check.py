"""Gives each new finding of a run the changed line that causes it, as its root cause. Start with `ChangedLines`.

`cause_of` words what a trial has shown. The cause keeps the help and the places that a check without a base prints,
which `PlainCheck` finds. `Quoter` masks what may be secret in both versions of the quoted hunks.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from momlint.base.credentials import SourceLines, credentials_of
from momlint.base.phrasing import counted
from momlint.base.rule_files import traits_of
from momlint.checking.adjusting import offer_allowing_duplicates
from momlint.checking.advice.corrections import required_lines
from momlint.checking.advice.trials import (
    Budget,
    Comparison,
    Trials,
    is_fault,
    narrowing_of,
    open_regrouped,
    trial_options,
)
from momlint.checking.merging import reported_alone
from momlint.checking.one_cause import with_repeats_merged
from momlint.checking.options import Options
from momlint.checking.pipeline import ALONE, find_root_causes
from momlint.checking.precedence import identity_of
from momlint.checking.results import FileResult
from momlint.checking.suppressions import CHANGE_RULES
from momlint.comparison.causes.search import Change, Explanation, Remedy, Rename, Search, has_refused_login, renames_in
from momlint.comparison.causes.undoing import ReadValues, Undoing
from momlint.comparison.causes.units import Subject
from momlint.comparison.proofs.verdicts import PROOF_LOST
from momlint.comparison.versions import OpenedFiles
from momlint.findings import Finding, Related, Severity, plainest_first
from momlint.findings.baseline import NEVER
from momlint.findings.masking import mask_lines
from momlint.findings.masking.comparisons import unread_words
from momlint.findings.masking.understood import excerpt_lines
from momlint.findings.meaning import FindingRole
from momlint.findings.root_causes import RootCause
from momlint.findings.wording import without_lines
from momlint.model.opened import Opened
from momlint.report.causes import by_cause
from momlint.source.decoding import decode
from momlint.source.revisions.hunks import ChangedTexts, Hunk, applied, word_edits

#: A run searches this many deployments and topology files.
_MAX_SEARCHES: Final = 5
#: Each search gets between this many trials. They take at most `_MAX_STEPS`.
_MIN_TRIALS, _MAX_TRIALS = 3, 24
_MAX_STEPS: Final = 700_000
#: The trials of a whole run read this much text. A further search gets only `_MIN_TRIALS`.
_MAX_CHARACTERS: Final = 1_000_000
#: Each trial of a rendered deployment starts Helm or Kustomize again.
_MAX_RENDERINGS: Final = 8
#: The search skips a file with more lines, such as one of recovery tables.
_MAX_LINES: Final = 50_000

#: A changed line keeps the helps of this many further rules.
_MAX_OTHER_RULES: Final = 2

#: A cause locates this many further lines.
MAX_OTHERS: Final = 3


class ChangedLines:
    """Searches the units of one run. `kinds` has the run's inputs."""

    def __init__(self, texts: ChangedTexts, kinds: Mapping[str, str], options: Options, files: OpenedFiles) -> None:
        self._texts, self._kinds, self._options = texts, kinds, options
        self._files = files
        self._searches = 0
        self._has_design = False
        self._characters_left = _MAX_CHARACTERS
        #: The causes so far. Deployments that share a file share its findings.
        self._causes: dict[Hashable, RootCause] = {}
        #: The causes that are at the line of their only finding, and add nothing to it unless others join it.
        self._spare_causes: dict[Hashable, RootCause] = {}
        #: The causes that are removals, by the following line. The comparison puts the effects of a removal there.
        self._gaps: dict[tuple[str, int], RootCause] = {}

    def explain(self, subjects: Iterable[Subject], results: Iterable[FileResult], effects: FileResult) -> None:
        """Give causes to the findings of the `results`. The `effects` of the change may join their blocks."""
        for subject in subjects:
            self._explain(subject)
        self._join(effects)
        for result in results:
            self._share(result)

    def _explain(self, subject: Subject) -> None:
        unit, result = subject.unit, subject.result
        for part in (result, *subject.pieces):
            self._share(part)
        if not self._unexplained(result):
            return
        opened = self._files.open(unit, self._options)
        self._has_design |= any(loaded.design is not None and loaded.design.is_whole for loaded in opened.topologies)
        plain, required = PlainCheck(result, opened, self._options), required_lines(opened)
        pointers: list[tuple[list[int], RootCause]] = []
        for explanation in self._search(subject, opened):
            quoter = Quoter(explanation, self._texts, result, opened)
            block = plain.block_of(explanation.findings)
            cause = cause_of(explanation, quoter, block, required, is_deployment=subject.is_deployment)
            if cause.line is None:
                positions = [at for at, finding in enumerate(result.findings) if finding in explanation.findings]
                pointers.append((positions, cause))
                continue
            is_spare = subject.is_deployment and _adds_nothing(cause, explanation, quoter)
            causes = self._spare_causes if is_spare else self._causes
            causes |= {identity_of(finding): cause for finding in explanation.findings}
            if not (hunk := explanation.hunks[0]).lines:
                self._gaps[hunk.file, hunk.lines.start + 1] = cause
        self._share(result)
        result.findings[:] = [found if found.root_cause else plain.version_of(found) for found in result.findings]
        for positions, cause in pointers:
            _add_pointer(result, positions, cause)

    def _unexplained(self, result: FileResult) -> list[Finding]:
        reported = {identity_of(finding) for finding in reported_alone(result, self._options) if _is_searched(finding)}
        reported -= self._spare_causes.keys()
        return [finding for finding in result.findings if identity_of(finding) in reported and not finding.root_cause]

    def _search(self, subject: Subject, opened: Opened) -> list[Explanation]:
        texts, results = self._texts, (subject.result, *subject.pieces)
        files = [file for file in subject.files if len(texts.lines(file)) <= _MAX_LINES]
        hunks = [hunk for file in files for hunk in texts.hunks(file)]
        if not hunks or self._searches == _MAX_SEARCHES:
            return []
        change = Change(texts, files, hunks, renames_in(hunks, files, texts))
        old_faults = [*filter(is_fault, subject.former.findings)] if subject.former else []
        findings = [finding for result in results for finding in self._unexplained(result)]
        if not (findings := _without_old(findings, old_faults, change.renames)):
            return []
        self._searches += 1
        size = sum(len(line) + 1 for file in files for line in texts.lines(file))
        most = min(_MAX_RENDERINGS if opened.is_rendered else _MAX_TRIALS, self._characters_left // (size + 1))
        allowed = max(most, _MIN_TRIALS)
        budget = Budget(trials=allowed, steps=_MAX_STEPS, assured=_MIN_TRIALS)
        reopen = partial(open_regrouped, kinds={file: self._kinds[file] for file in files if file in self._kinds})
        whole = replace(subject.result, findings=[finding for result in results for finding in result.findings])
        narrowing = narrowing_of(whole, opened, self._options)
        trials = Trials(subject.unit, trial_options(self._options), budget, reopen=reopen, narrowing=narrowing)
        search = Search(trials, change, whole, old_faults, subject.lost_routes, has_all_rules=not self._options.select)
        explanations = search.explain(findings)
        self._characters_left -= size * int(allowed - budget.trials)
        return explanations

    def _share(self, result: FileResult) -> None:
        """Give the findings of a result the causes that were found for them."""
        for position, finding in enumerate(result.findings):
            if cause := self._causes.get(identity_of(finding)):
                result.findings[position] = replace(finding, root_cause=cause, is_at_change=True)

    def _only_cause(self) -> RootCause | None:
        """Return the cause that breaks a design, if the change has no other hunk. It then causes every effect too."""
        causes = {*self._spare_causes.values(), *self._causes.values()} if self._has_design else set()
        edited = self._texts.edited.paths
        if len(causes) == len(edited) == 1 and len(self._texts.hunks(next(iter(edited)))) == 1:
            return causes.pop()
        return None

    def _join(self, effects: FileResult) -> None:
        """Put each error or warning of the comparison into the block of its line."""
        by_line = {**self._gaps}
        for known in (*self._spare_causes.values(), *self._causes.values()):
            assert known.line is not None
            by_line[known.line.file, known.line.span.start.line] = known
        joined = set()
        only_cause = self._only_cause()
        for position, finding in enumerate(effects.findings):
            places = [(finding.file, finding.span.start.line)]
            if traits_of(finding.code).reports_one_sided_change:
                places += ((place.file, place.span.start.line) for place in finding.related)
            cause = next((by_line[place] for place in places if place in by_line), only_cause)
            if cause is not None and finding.severity is not Severity.NOTE:
                effects.findings[position] = replace(finding, root_cause=cause, is_at_change=True)
                joined.add(cause)
        self._causes |= {identity: cause for identity, cause in self._spare_causes.items() if cause in joined}


def _add_pointer(result: FileResult, positions: Sequence[int], pointer: RootCause) -> None:
    """Add the suspects of a `pointer` to the blocks of some findings. Those without a cause form one block."""
    causes = {result.findings[position].root_cause for position in positions}
    for position, finding in enumerate(result.findings):
        cause = finding.root_cause
        if cause is not None and cause in causes:
            cause = cause._replace(suspects=(*pointer.suspects, *cause.suspects))
            result.findings[position] = replace(finding, root_cause=cause)
        elif position in positions:
            result.findings[position] = replace(finding, root_cause=pointer)


def _is_searched(finding: Finding) -> bool:
    is_repeatable = finding.code == PROOF_LOST or finding.code not in NEVER | CHANGE_RULES
    return finding.severity is not Severity.NOTE and is_repeatable


def _without_old(findings: Sequence[Finding], old: Sequence[Finding], renames: Sequence[Rename]) -> list[Finding]:
    """Remove the findings that the base has too, also under the names that the change replaces."""
    renamed = set()
    for finding in old:
        message = finding.message
        for rename in renames:
            message = rename.applied(message)
        renamed.add((finding.code, without_lines(message)))
    added = Comparison(old, findings).added
    return [
        finding
        for finding in findings
        if finding.lost_proof or (finding in added and (finding.code, without_lines(finding.message)) not in renamed)
    ]


def _adds_nothing(cause: RootCause, explanation: Explanation, quoter: Quoter) -> bool:
    """Return whether a cause is at the line of its only finding, and has no text of the base to show."""
    if quoter.undoing(explanation.hunks[0]).shows_base():
        return False
    if len(explanation.findings) > 1 or cause.line is None or explanation.rename is not None:
        return False
    (finding,) = explanation.findings
    return (finding.file, finding.span.start.line) == (cause.line.file, cause.line.span.start.line)


def cause_of(
    explanation: Explanation,
    quoter: Quoter,
    plain: Finding,
    required: Collection[tuple[str, int]],
    *,
    is_deployment: bool,
) -> RootCause:
    """Return the root cause of an explanation's findings. `required` has the lines that state what must hold.

    `plain` is their block in a check without a base. The cause keeps its help, its places and what it cuts off.
    """
    remedy, (hunk, *_) = explanation.remedy, explanation.hunks
    is_required = any((hunk.file, number + 1) in required for number in hunk.lines)
    if remedy is Remedy.UNDO_SEVERAL:
        return RootCause(None, suspects=tuple(quoter.place(part, "a part of the cause") for part in explanation.hunks))
    if remedy is Remedy.PROMISE_LESS and not is_required:
        return RootCause(None, suspects=(quoter.place(hunk, "the change adds this"),))

    if remedy is Remedy.COMPLETE:
        cause = _incomplete_rename(explanation, quoter, plain)
    elif remedy is Remedy.PROMISE_LESS:
        cause = RootCause(quoter.place(hunk, "the change requires this"), plain.help)
    elif is_required and not explanation.rename and not _is_made_invalid(plain, hunk):
        # A stricter requirement is seldom the mistake, so the finding's own advice comes first.
        advice = _either(plain.help, _instruction(explanation, quoter))
        cause = RootCause(quoter.place(hunk, "the change requires this"), quoter.undoing(hunk).with_old_lines(advice))
    elif is_deployment and not hunk.text and _is_within(plain, hunk):
        # Removing a new link or setting would defeat the change.
        cause = RootCause(Related(plain.file, plain.span, plain.label or "the change adds this"))
    else:
        cause = _undone(explanation, quoter, plain)
    return _with_block(cause, plain)


def _undone(explanation: Explanation, quoter: Quoter, plain: Finding) -> RootCause:
    hunk, *others = explanation.hunks
    undoing = quoter.undoing(hunk)
    advice = [f"{_instruction(explanation, quoter)}; {_outcome(explanation)}"]
    if explanation.missed:
        advice.append(f"make the same change in {counted(len(explanation.missed), 'other line')}")
    if not others and _says_the_same(plain, undoing):
        advice[0] = plain.help
    else:
        advice.append(plain.help)
    help_ = _either(*advice) if others else undoing.with_old_lines(_either(*advice))
    label = "the change causes this" if hunk.lines else undoing.removal_label()
    missed = tuple(quoter.place(line, "this line has the old value") for line in explanation.missed[:MAX_OTHERS])
    return RootCause(quoter.place(hunk, label), help_, suspects=missed)


def _instruction(explanation: Explanation, quoter: Quoter) -> str:
    hunk, *others = explanation.hunks
    return "move these lines back" if others else quoter.undoing(hunk).instruction()


def _outcome(explanation: Explanation) -> str:
    return "every requirement then holds" if explanation.outcome.holds else "that adds no other finding"


def _either(*advice: str) -> str:
    """Join some alternatives. One that ends in lines of code comes last."""
    return "; or ".join(sorted(filter(None, advice), key=has_code_lines))


def _says_the_same(plain: Finding, undoing: Undoing) -> bool:
    """Return whether the edit of a plain check restores the line, and its help quotes the old value."""
    hunk, old_value = undoing.hunk, undoing.old_value()
    if plain.root_cause is None or len(plain.root_cause.edits) != 1 or not hunk.is_one_line:
        return False
    ((file, span, text),) = plain.root_cause.edits
    if file != hunk.file or not span.start.line == span.end.line == hunk.lines.start + 1:
        return False
    line = undoing.lines[hunk.lines.start]
    edited = line[: span.start.column - 1] + text + line[span.end.column - 1 :]
    return edited == hunk.text[0] and bool(old_value) and old_value.strip("\"'") in plain.help


def _with_block(cause: RootCause, plain: Finding) -> RootCause:
    """Add what the block of a plain check shows to a cause at a changed line."""
    line = cause.line
    assert line is not None
    own = Related(plain.file, plain.labelled_span, plain.label or "the finding is here")
    known = plain.root_cause
    if known is not None and known.line is not None:
        own = replace(own, message="the other repair is here") if known.instruction else own
    elif plain.label and own.message != line.message and _line_of(own) == _line_of(line):
        line = replace(line, message=f"{own.message} ({line.message})")
    # A critical link gets its own annotation on GitHub, but a reviewer needs only the one at the changed line.
    places = [replace(place, is_critical=False) for place in plain.related]
    cause = cause._replace(line=line, suspects=(*cause.suspects, own, *places))
    if known is None:
        return cause
    return cause._replace(stranded=known.stranded, message=known.message, extent=known.extent)


def _line_of(place: Related) -> tuple[str, int]:
    return place.file, place.span.start.line


def _incomplete_rename(explanation: Explanation, quoter: Quoter, plain: Finding) -> RootCause:
    assert explanation.rename is not None
    hunk, *others = explanation.hunks
    old, new, (renamed, *_) = explanation.rename
    is_quotable = quoter.undoing(hunk).is_quotable() and quoter.undoing(renamed).is_quotable()
    instruction = f"change `{old}` to `{new}`" if is_quotable else "make the same change here"
    if others:
        instruction += f", and likewise in {counted(len(others), 'other line')}"
    places = [quoter.place(other, "the change misses this line too") for other in others[:MAX_OTHERS]]
    places.append(quoter.place(renamed, "renamed here"))
    line = quoter.place(hunk, "the change misses this line")
    return RootCause(line, _either(f"{instruction}; {_outcome(explanation)}", plain.help), suspects=tuple(places))


def _is_made_invalid(finding: Finding, hunk: Hunk) -> bool:
    """Return whether an edit of an existing line makes the input invalid. Such a line requires nothing more."""
    return bool(hunk.text) and finding.meaning.role is FindingRole.UNREAD


def _is_within(finding: Finding, hunk: Hunk) -> bool:
    return finding.file == hunk.file and finding.span.start.line - 1 in hunk.lines


class PlainCheck:
    """The findings of one unit without a base. With a base, the check of an edited topology file omits their causes."""

    def __init__(self, result: FileResult, opened: Opened, options: Options) -> None:
        self._versions: dict[Finding, Finding] = {}
        if opened.source.file in options.edited_topologies:
            # No edit's trial compares the routes with the base, so every edit would seem to repair a lost proof.
            findings = [finding for finding in result.findings if finding.code != PROOF_LOST]
            plain = replace(result, findings=[*findings])
            options = replace(options, edited_topologies=frozenset())
            plain = offer_allowing_duplicates(find_root_causes(plain, opened, options, ALONE), opened, options, ALONE)
            self._versions = dict(zip(findings, plain.findings, strict=True))

    def version_of(self, finding: Finding) -> Finding:
        """Return a finding with the cause that a plain check gives it."""
        return self._versions.get(finding, finding)

    def block_of(self, findings: Collection[Finding]) -> Finding:
        """Return the block of the plainest of some findings, with the helps and places of the other rules' blocks."""
        versions = sorted(map(self.version_of, findings), key=lambda finding: finding.sort_key)
        by_rule: dict[str, Finding] = {}
        for block in plainest_first(by_cause(with_repeats_merged(versions, ()))):
            by_rule.setdefault(block.code, block)
        lead, *rest = by_rule.values()
        # A check that the mistake only prevents has no advice about it.
        rest = [other for other in rest if other.meaning.role is not FindingRole.GAP]
        others = [other for other in rest if other.help and other.help not in lead.help][:_MAX_OTHER_RULES]
        helps = sorted((lead.help, *(f"for {other.code}, {other.help}" for other in others)), key=has_code_lines)
        places = (Related(other.file, other.labelled_span, other.label or f"{other.code} is here") for other in others)
        return replace(lead, help="; ".join(filter(None, helps)), related=(*lead.related, *places))


def has_code_lines(help_: str) -> bool:
    """Return whether a help ends in lines of code, so that no other advice can follow it."""
    return "\n" in help_


class Quoter:
    """Quotes the hunks of an explanation. It adds their files to the `result`, so that the report can show them.

    The excerpt and the help both quote the result of `_masked`. A mistake can keep a reader from recognising a
    credential, so whatever the trial has read as one stays masked too.
    """

    def __init__(self, explanation: Explanation, texts: ChangedTexts, result: FileResult, opened: Opened) -> None:
        self._values = ReadValues([opened, explanation.outcome.opened], explanation.findings)
        self._is_about_login = has_refused_login(explanation.findings)
        renamed = explanation.rename.hunks[:1] if explanation.rename else ()
        hunks = (*explanation.hunks[: MAX_OTHERS + 1], *explanation.missed[:MAX_OTHERS], *renamed)
        self._lines = {hunk.file: texts.lines(hunk.file) for hunk in hunks}
        self._secrets: set[str] = set()
        #: The masked text of each hunk.
        self._replacements: dict[Hunk, Sequence[str]] = {}
        for hunk in hunks:
            self._add_replacement(hunk, explanation.outcome.result)
        self._shown: dict[str, Sequence[str]] = {}
        for file, lines in self._lines.items():
            known = credentials_of(lines) | credentials_of(result.sources.get(file, ()))
            own_hunks = [hunk for hunk in hunks if hunk.file == file]
            result.sources[file] = self._masked(SourceLines(lines, known), own_hunks)
            self._shown[file] = self._excerpt(file, result.sources[file])

    def _add_replacement(self, hunk: Hunk, trial: FileResult) -> None:
        """Mask the text that a hunk puts into its file, with the marks that the trial has made in it."""
        lines = self._lines[hunk.file]
        content = "".join(f"{line}\n" for line in applied(lines, [hunk]))
        tried = decode(content.encode(errors="replace"))[0].lines
        self._secrets.update(_masked_words(tried, mask_lines(tried)))
        if not hunk.text:
            self._replacements[hunk] = ()
            return
        read = trial.sources.get(hunk.file, ())
        if [*read] == tried:
            tried = SourceLines(tried, credentials_of(tried) | credentials_of(read))
        restored = range(hunk.lines.start, hunk.lines.start + len(hunk.text))
        inverse = Hunk(hunk.file, restored, tuple(lines[number] for number in hunk.lines))
        shown = self._excerpt(hunk.file, self._masked(tried, [inverse]))
        self._replacements[hunk] = [shown[number] for number in restored]

    def _excerpt(self, file: str, lines: Sequence[str]) -> Sequence[str]:
        return excerpt_lines(self._values.understanding.masked(file, lines))

    def _masked(self, lines: Sequence[str], hunks: Sequence[Hunk]) -> SourceLines:
        """Mark what may be secret in and beside some hunks of one file."""
        numbers = {number for hunk in hunks for number in range(hunk.lines.start - 1, hunk.lines.stop + 1)}
        masked = self._values.masked(hunks[0].file, lines, numbers)
        masked.credentials.values |= self._secrets
        if self._is_about_login:
            starts = mask_lines(lines).starts
            for hunk in hunks:
                for number in hunk.lines:
                    for start, end in _edited_values(lines[number], hunk):
                        masked.credentials.ranges.add((starts[number] + start, starts[number] + end))
        return masked

    def undoing(self, hunk: Hunk) -> Undoing:
        """Return a hunk with what a report may show of its two versions."""
        return Undoing(hunk, self._lines[hunk.file], self._shown[hunk.file], self._replacements[hunk])

    def place(self, hunk: Hunk, label: str) -> Related:
        """Return the location of a hunk with a label."""
        return Related(hunk.file, self.undoing(hunk).span(), label)


def _edited_values(line: str, hunk: Hunk) -> Iterator[tuple[int, int]]:
    """Yield the offsets of the edited words in a line of a hunk, and of the whole values that contain them."""
    values = [*unread_words(line, ())]
    if not hunk.is_one_line:
        yield from values
        return
    for edit in word_edits(hunk.text[0], line):
        yield edit.start, edit.end
        yield from ((start, end) for start, end in values if start <= edit.end and edit.start <= end)


def _masked_words(lines: Iterable[str], masked_lines: Iterable[str]) -> Iterator[str]:
    """Yield the texts that asterisks replace."""
    for line, masked in zip(lines, masked_lines, strict=True):
        if line != masked:
            hidden = "".join(own if shown == "*" else "\n" for own, shown in zip(line, masked, strict=True))
            yield from (word for word in hidden.split("\n") if word.strip("*"))

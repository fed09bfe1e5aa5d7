"""Gives the new findings of a run their changed lines."""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from momlint.base.rule_files import traits_of
from momlint.comparison.causes.forgotten import Rename, renames_in
from momlint.comparison.causes.plain import PlainCheck
from momlint.comparison.causes.quoting import Quoter
from momlint.comparison.causes.search import Change, Explanation, Search
from momlint.comparison.causes.subjects import Subject
from momlint.comparison.causes.wording import cause_of
from momlint.comparison.opened_files import OpenedFiles
from momlint.comparison.proofs.losses import PROOF_LOST
from momlint.findings import Finding, Severity
from momlint.findings.baseline import NEVER
from momlint.findings.root_causes import RootCause
from momlint.findings.wording import without_lines
from momlint.lint.merging import reported_alone
from momlint.lint.options import Options
from momlint.lint.precedence import identity_of
from momlint.lint.required_lines import required_lines
from momlint.lint.results import FileResult
from momlint.lint.selection import CHANGE_RULES
from momlint.lint.trials.budget import Budget
from momlint.lint.trials.comparison import Comparison, is_fault
from momlint.lint.trials.narrowing import narrowing_of
from momlint.lint.trials.running import Trials, trial_options
from momlint.model.opened import Opened
from momlint.revisions.changed_texts import ChangedTexts
from momlint.units.reopening import open_regrouped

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

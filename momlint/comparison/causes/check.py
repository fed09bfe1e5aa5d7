"""Gives the new findings of a run their changed lines."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from typing import Final

from momlint.base.credentials import FileCredentials, SourceLines, credentials_of
from momlint.comparison.causes.forgotten import Rename, renames_in
from momlint.comparison.causes.search import Change, Explanation, Search, contents_with
from momlint.comparison.causes.wording import Quoter, cause_of
from momlint.comparison.revisions.affected import names_in
from momlint.comparison.revisions.changed_texts import ChangedTexts
from momlint.comparison.revisions.hunks import Hunk
from momlint.compat.wording import without_lines
from momlint.findings import Finding, Severity
from momlint.findings.baseline import NEVER
from momlint.findings.masking import mask_lines
from momlint.findings.root_causes import RootCause
from momlint.lint.merging import reported_alone
from momlint.lint.opening import open_input
from momlint.lint.options import Options
from momlint.lint.pipeline import ALONE
from momlint.lint.required_lines import required_lines
from momlint.lint.results import FileResult
from momlint.lint.searches import find_root_causes
from momlint.lint.selection import CHANGE_RULES
from momlint.lint.trials.budget import Budget
from momlint.lint.trials.comparison import Comparison, is_fault
from momlint.lint.trials.running import Trials, trial_options, unit_of
from momlint.readers.inputs.model import Unit
from momlint.readers.inputs.opened import Opened
from momlint.readers.inputs.reopening import open_regrouped
from momlint.source.decoding import decode

#: The rules of a comparison whose findings say that one side of a connection or a name has changed alone.
_ABOUT_BOTH_SIDES: Final = ("MOM808", "MOM850", "MOM854")
#: A run searches this many deployments and topology files.
_MAX_SEARCHES: Final = 5
#: Each search gets between this many trials. They read at most `_MAX_CHARACTERS`, and take at most `_MAX_STEPS`.
_MIN_TRIALS, _MAX_TRIALS = 3, 24
_MAX_CHARACTERS, _MAX_STEPS = 1_500_000, 700_000
#: Each trial of a rendered deployment starts Helm or Kustomize again.
_MAX_RENDERINGS: Final = 8
#: The search skips a file with more lines, such as one of recovery tables.
_MAX_LINES: Final = 50_000


class ChangedLines:
    """Searches the units of one run. `kinds` has the run's inputs."""

    def __init__(self, texts: ChangedTexts, kinds: Mapping[str, str], options: Options) -> None:
        self._texts, self._kinds, self._options = texts, kinds, options
        self._searches = 0
        #: The causes so far. Deployments that share a file share its findings.
        self._causes: dict[Hashable, RootCause] = {}

    def explain(self, unit: Unit, result: FileResult, former: FileResult | None, former_files: Collection[str]) -> None:
        """Give causes to the findings of a unit. `former` is its result in the base, where it read `former_files`."""
        self.share(result)
        if not (findings := self._unexplained(result)):
            return
        opened = open_input(unit, self._options, ALONE)
        pointers: list[tuple[list[int], RootCause]] = []
        for explanation in self._search(opened, result, findings, former, former_files):
            quoter = self._quoter(explanation, result)
            cause = cause_of(explanation, quoter, required_lines(opened), is_deployment=not isinstance(unit, str))
            if cause.line is None:
                positions = [at for at, finding in enumerate(result.findings) if finding in explanation.findings]
                pointers.append((positions, cause))
            elif isinstance(unit, str) or not _adds_nothing(cause, explanation):
                self._causes |= {_identity(finding): cause for finding in explanation.findings}
        self.share(result)
        if isinstance(unit, str) and unit in self._options.edited_topologies and self._unexplained(result):
            find_root_causes(result, opened, replace(self._options, edited_topologies=frozenset()), ALONE)
        for positions, cause in pointers:
            _add_pointer(result, positions, cause)

    def _unexplained(self, result: FileResult) -> list[Finding]:
        reported = {_identity(finding) for finding in reported_alone(result, self._options) if _is_searched(finding)}
        return [finding for finding in result.findings if _identity(finding) in reported and not finding.root_cause]

    def _search(
        self,
        opened: Opened,
        result: FileResult,
        findings: Sequence[Finding],
        former: FileResult | None,
        former_files: Collection[str],
    ) -> list[Explanation]:
        unit = unit_of(opened)
        change = self._change_of(unit, former_files)
        old_faults = [*filter(is_fault, former.findings)] if former else []
        findings = _without_old(findings, old_faults, change.renames)
        if not findings or not change.hunks or self._searches == _MAX_SEARCHES:
            return []
        self._searches += 1
        kinds = {file: self._kinds[file] for file in change.files if file in self._kinds}
        budget = self._budget(change, is_rendered=opened.is_rendered)
        trials = Trials(unit, trial_options(self._options), budget, reopen=partial(open_regrouped, kinds=kinds))
        return Search(trials, change, result, old_faults, has_all_rules=not self._options.select).explain(findings)

    def share(self, result: FileResult) -> None:
        """Give the findings of a result the causes that were found for them."""
        for position, finding in enumerate(result.findings):
            if cause := self._causes.get(_identity(finding)):
                result.findings[position] = replace(finding, root_cause=cause)

    def join(self, effects: FileResult) -> None:
        """Put each broken connection or one-sided rename of the comparison into the block of a line that it cites."""
        by_line: dict[tuple[str, int], RootCause] = {}
        for known in self._causes.values():
            if known.line is not None:
                by_line[known.line.file, known.line.span.start.line] = known
        for position, finding in enumerate(effects.findings):
            if finding.code not in _ABOUT_BOTH_SIDES or finding.severity is Severity.NOTE:
                continue
            places = [(finding.file, finding.span), *((place.file, place.span) for place in finding.related)]
            for file, span in places:
                if cause := by_line.get((file, span.start.line)):
                    effects.findings[position] = replace(finding, root_cause=cause)
                    break

    def _change_of(self, unit: Unit, former_files: Collection[str]) -> Change:
        present = self._texts.edited.present
        files = sorted(present & {*names_in(unit, self._options.workspace()), *former_files})
        files = [file for file in files if len(self._texts.lines(file)) <= _MAX_LINES]
        hunks = [hunk for file in files for hunk in self._texts.hunks(file)]
        return Change(self._texts, files, hunks, renames_in(hunks, files, self._texts) if hunks else ())

    def _budget(self, change: Change, *, is_rendered: bool) -> Budget:
        size = sum(len(line) + 1 for file in change.files for line in self._texts.lines(file))
        trials = min(_MAX_RENDERINGS if is_rendered else _MAX_TRIALS, _MAX_CHARACTERS // (size + 1))
        return Budget(trials=max(trials, _MIN_TRIALS), steps=_MAX_STEPS, assured=_MIN_TRIALS)

    def _quoter(self, explanation: Explanation, result: FileResult) -> Quoter:
        """Add the files of an explanation to a result. What its trial has read as a credential stays masked."""
        renamed = explanation.rename.hunks[:1] if explanation.rename else ()
        hunks = (*explanation.hunks, *explanation.missed, *renamed)
        secret_hunks: set[Hunk] = set()
        secrets: set[str] = set()
        for tried in (explanation.hunks, explanation.missed, renamed):
            for file, content in (contents_with(frozenset(tried), self._texts) or {}).items():
                masked = mask_lines(decode(content)[0].lines)
                secrets.update(_masked_words(masked.original, masked))
                secret_hunks.update(hunk for hunk in tried if hunk.file == file and _has_word(hunk, secrets))
        lines = {hunk.file: self._texts.lines(hunk.file) for hunk in hunks}
        for file, own in lines.items():
            known = credentials_of(own) | credentials_of(result.sources.get(file, ())) | FileCredentials(values=secrets)
            result.sources[file] = SourceLines(own, known)
        return Quoter(lines, {file: mask_lines(result.sources[file]) for file in lines}, secret_hunks)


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


def _masked_words(lines: Iterable[str], masked_lines: Iterable[str]) -> Iterable[str]:
    """Yield the texts that asterisks replace."""
    for line, masked in zip(lines, masked_lines, strict=True):
        if line != masked:
            hidden = "".join(own if shown == "*" else "\n" for own, shown in zip(line, masked, strict=True))
            yield from (word for word in hidden.split("\n") if word.strip("*"))


def _has_word(hunk: Hunk, words: Iterable[str]) -> bool:
    return any(word in line for word in words for line in hunk.text)


def _is_searched(finding: Finding) -> bool:
    return finding.severity is not Severity.NOTE and finding.code not in NEVER | CHANGE_RULES


def _identity(finding: Finding) -> Hashable:
    return finding.code, finding.file, finding.span, finding.message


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


def _adds_nothing(cause: RootCause, explanation: Explanation) -> bool:
    """Return whether a cause is at the line of its only finding, whose own help then says more."""
    if len(explanation.findings) > 1 or cause.line is None or explanation.rename is not None:
        return False
    (finding,) = explanation.findings
    return (finding.file, finding.span.start.line) == (cause.line.file, cause.line.span.start.line)

"""Finds the new settings that let a run pass although a proof is lost.

A change brings its own settings, so it could break a route and set ``fail-on = "never"`` beside that. A new setting
that hides nothing gets no note. A custom rule is a requirement, so its removal always gets one.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from itertools import product

from momlint.analysers.catalogue import is_selected
from momlint.base.globs import matches
from momlint.base.phrasing import phrase
from momlint.comparison.promises.records import EntrySpan, Weakening
from momlint.comparison.proofs.losses import PROOF_LOST, may_have_lost
from momlint.findings import Finding, Position, Severity, Span
from momlint.findings.locations import FILE_START
from momlint.lint.merging import verdict_alone
from momlint.lint.options import Options, covers
from momlint.lint.results import FileResult
from momlint.lint.selection import configured_severity, selectors_of
from momlint.revisions.arguments import GateSettings
from momlint.revisions.changed_texts import ChangedTexts
from momlint.revisions.edited_files import relative_name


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

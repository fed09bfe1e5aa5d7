"""Decides during a check whether a finding will fail the run. Such a run needs less search.

The answers err towards "no", so that hiding a finding never hides another.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from momlint.analysers.catalogue import selector_of
from momlint.findings import Draft, Finding, Severity
from momlint.findings.verdict import Property
from momlint.lint.options import Options, covers
from momlint.lint.results import Suppressions, make_finding
from momlint.lint.selection import FindingFilter, ignore_entries, is_kept, selectors_of, with_severity

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology


class ReportedErrors:
    """Recognises the errors of one topology that no comment, setting or baseline can hide."""

    def __init__(self, loaded: LoadedTopology, options: Options, suppressions: Suppressions) -> None:
        self._loaded = loaded
        self._options = options
        self._selection = FindingFilter(options, suppressions)
        # A baseline and an ``ignore`` entry can match a finding in many ways, so they count for its whole rule.
        self._hidden = {code for _, code, _ in options.baseline.known}
        self._hidden.update(selector for selector, _, _ in ignore_entries(loaded))
        self._suppressed = {code for comments in suppressions.values() for _, codes, _ in comments for code in codes}

    def includes(self, finding: Finding) -> bool:
        """Return whether a finding is an error that the report will show."""
        return with_severity(finding, self._options.severities).severity is Severity.ERROR and self._is_shown(finding)

    def _is_shown(self, finding: Finding) -> bool:
        if not self._options.stops_early:
            return False
        if any(covers(prefix, selector) for prefix in self._hidden for selector in selectors_of(finding)):
            return False
        return not self._selection.hides(finding) and is_kept(finding, self._selection)

    def includes_draft(self, draft: Draft) -> bool:
        """Like `includes`, for a finding of an analyser. Later passes may move it, so any comment for it counts.

        A warning about a cut counts too, because it is a counterexample that ends the proof of ``tolerate``. So does
        one about a duplicate at a stated subscriber.
        """
        rule = self._options.rule(draft.code)
        is_cut = rule.severity is Severity.WARNING and rule.meaning().doubts == {Property.FAULT_TOLERANCE}
        ends_proof = is_cut or (rule.severity is Severity.WARNING and bool(draft.repeated))
        if rule.severity is not Severity.ERROR and not ends_proof:
            return False
        if any(covers(prefix, selector_of(draft)) for prefix in self._suppressed):
            return False
        file, span, _ = self._loaded.locate(draft.place)
        finding = make_finding(
            draft.code,
            file,
            span,
            draft.message,
            draft.help,
            about=draft,
            rule=rule,
            is_hidden=not self._options.selects_in(file, selector_of(draft)),
        )
        return self._is_shown(finding) if ends_proof else self.includes(finding)

    def first_of_input(self, findings: Iterable[Finding]) -> Finding | None:
        """Return the first reported error that leaves the meaning of a topology file unknown."""
        errors = (finding for finding in findings if self._is_about_input(finding) and self.includes(finding))
        return min(errors, key=lambda finding: finding.sort_key, default=None)

    def _is_about_input(self, finding: Finding) -> bool:
        if self._options.rule(finding.code).family != "input" or not finding.meaning.affects_verdict:
            return False
        loaded = self._loaded
        # Outdated tables explain an unknown name in what ``plan`` has written, and only the search finds that out.
        # They do not explain a file that cannot be read. Every message would then be lost in every scenario.
        if loaded.topology is not None and loaded.topology.planned is not None and loaded.topology.recovery_rows:
            from momlint.lint.outdated_tables import PlannedText

            if PlannedText(loaded).is_cause_of(finding):
                return False
        # A fault in one broker's file leaves the rest of a deployment known.
        if loaded.configuration is None:
            return True
        return finding.file not in loaded.kinds and any(source.file == finding.file for source in loaded.sources)

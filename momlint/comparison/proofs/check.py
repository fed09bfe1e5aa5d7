"""Makes errors of the findings that withhold a proof of the base. MOM858 reports a loss that has no finding."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import UsageError
from momlint.base.phrasing import phrase
from momlint.comparison.opened_files import OpenedFiles
from momlint.comparison.proofs.former import FormerProof, FormerProofs, predecessor, topology_file_of
from momlint.comparison.proofs.gaps import GapsInProof
from momlint.comparison.proofs.losses import PROOF_LOST, Losses, losses_between, may_have_lost
from momlint.findings import Finding, Problem, Severity
from momlint.findings.locations import FILE_START
from momlint.findings.root_causes import LostProof
from momlint.findings.settings import Setting
from momlint.findings.verdict import Evidence, State, Verdict
from momlint.lint.enforcement import enforced_severities
from momlint.lint.merging import reported_alone, verdict_alone
from momlint.lint.options import Options
from momlint.lint.results import FileResult, add_problem
from momlint.lint.selection import configured_severity, selectors_of
from momlint.model.units import Unit
from momlint.revisions.affected import names_in
from momlint.revisions.changed_texts import ChangedTexts
from momlint.revisions.edited_files import relative_name

if TYPE_CHECKING:
    from momlint.comparison.proofs.route_findings import RouteFindings
    from momlint.comparison.versions import FileVersions


class CheckedUnit(NamedTuple):
    """A topology file or a deployment of the work tree, with its result."""

    unit: Unit
    result: FileResult


class LostProofs:
    """Compares the proofs of a run with those of its base. `formers` copies the base when it is first needed."""

    def __init__(
        self,
        formers: Callable[[], FormerProofs],
        texts: ChangedTexts,
        options: Options,
        files: OpenedFiles,
        *,
        has_other_settings: bool,
    ) -> None:
        self._files = files
        self._formers, self._texts, self._options = formers, texts, options
        self._has_other_settings = has_other_settings
        self._own = FileResult()
        #: The result in the base of each unit that was compared, by the identity of its result in the work tree.
        self.former_results: dict[int, FileResult] = {}
        #: Likewise, the lost routes whose MOM858 was added to a result.
        self.lost_routes: dict[int, RouteFindings] = {}

    def check(self, checked: Iterable[CheckedUnit]) -> FileResult:
        """Raise the severity of findings in the results, and return the findings that no result has."""
        for unit, result in checked:
            file = topology_file_of(unit)
            if file is None:
                continue
            verdict = verdict_alone(result, self._options)
            former_file = self._texts.former_name(relative_name(file))
            if verdict.settings:
                self._mark_new_settings(unit, result, former_file)
            elif former_file is not None and may_have_lost(verdict) and self._options.selects_in(file, PROOF_LOST):
                self._compare(unit, result, verdict, former_file)
        return self._own

    def check_suppressions(
        self, checked: Iterable[CheckedUnit], old_units: Sequence[Unit], versions: FileVersions
    ) -> FileResult:
        """Report the faults that a suppression of the base hides, and that the base lacks. Call `check` first."""
        widened = FileResult()
        for unit, result in checked:
            if result.rows_by_class or not (result.suppressions or any(found.ignored_by for found in result.findings)):
                continue
            from momlint.comparison.proofs.routes import Version
            from momlint.comparison.proofs.suppressions import Suppressed, wider_faults

            suppressed = Suppressed.of(result, self._options)
            if (routes := self.lost_routes.get(id(result))) is not None:
                suppressed = [entry for entry in suppressed if not routes.has_loss_of(entry.finding)]
            former_unit = self._former_unit(unit, old_units) if suppressed else None
            if former_unit is None or (former := self._formers().checked(former_unit)).obstacle:
                continue
            assert former.opened is not None
            old, new = Version(former.opened, former.result), Version(self._files.open(unit, self._options), result)
            for problem in wider_faults(suppressed, old, new, versions, self._options):
                add_problem(widened, problem, os.curdir, self._options)
                widened.findings[-1] = replace(widened.findings[-1], lost_proof=LostProof())
            widened.sources |= result.sources
        return widened

    def _former_unit(self, unit: Unit, old_units: Sequence[Unit]) -> Unit | None:
        """Return the unit in the base if the change edits it. A deployment needs no topology file."""
        if (file := topology_file_of(unit)) is not None:
            former_file = self._texts.former_name(relative_name(file))
            return None if former_file is None else self._edited_predecessor(unit, former_file)
        assert not isinstance(unit, str)
        files = {self._texts.former_name(relative_name(file)) for file in unit.files}
        deployments = [old for old in old_units if not isinstance(old, str) and not files.isdisjoint(old.files)]
        return max(
            deployments, key=lambda old: (len(files.intersection(old.files)), old.name == unit.name), default=None
        )

    def _mark_new_settings(self, unit: Unit, result: FileResult, former_file: str | None) -> None:
        """Compare the settings of a proof with those of the base. A new file needed none there."""
        from momlint.comparison.proofs.new_settings import with_new_marked

        former_settings: frozenset[Setting] = frozenset()
        if former_file is not None:
            former_unit = self._edited_predecessor(unit, former_file)
            if former_unit is None:
                return
            former_settings = self._formers().checked(former_unit).result.proof.settings
        result.proof.settings = with_new_marked(result.proof.settings, former_settings)

    def _edited_predecessor(self, unit: Unit, former_file: str) -> Unit | None:
        """Return the unit in the base, or None if it has none, or if the change edits neither."""
        edited = self._texts.edited
        is_touched = self._has_other_settings or not edited.paths.isdisjoint(names_in(unit, self._options.workspace()))
        # An edit can also take a file out of a deployment.
        if not (is_touched or edited.deleted or (edited.modified and not isinstance(unit, str))):
            return None
        try:
            former_unit = predecessor(unit, self._formers().units(former_file))
        except UsageError:
            self._note_uncompared(topology_file_of(unit) or former_file, "its settings cannot be read")
            return None
        if former_unit is None or not (is_touched or edited.paths.intersection(self._formers().files_of(former_unit))):
            return None
        return former_unit

    def _compare(self, unit: Unit, result: FileResult, verdict: Verdict, former_file: str) -> None:
        former_unit = self._edited_predecessor(unit, former_file)
        if former_unit is None:
            return
        file = topology_file_of(unit) or former_file
        used_files = self._formers().files_of(former_unit)
        former = self._checked_in_part(unit, result, former_unit) or self._formers().checked(former_unit)
        self.former_results[id(result)] = former.result
        if former.obstacle:
            self._note_uncompared(file, former.obstacle)
            return
        losses = losses_between(former.verdict, verdict)
        gaps = GapsInProof(unit, result, former, used_files, self._texts, self._options).found()
        if losses.claims:
            self._report(CheckedUnit(unit, result), losses, gaps)
        if not self._has_new_error(result, former):
            self._report_routes(CheckedUnit(unit, result), former, gaps)

    def _checked_in_part(self, unit: Unit, result: FileResult, former_unit: Unit) -> FormerProof | None:
        """Return the base's result from a check of the affected topics, if the change needs no comparison of routes."""
        opened = self._files.known(unit)
        if opened is None or result.rows_by_class:
            return None
        from momlint.lint.trials.narrowing import narrowing_of

        narrowing = narrowing_of(result, opened, self._options)
        former = None if narrowing is None else self._formers().checked_in_part(former_unit, narrowing)
        return former if former is not None and self._has_new_error(result, former) else None

    def _has_new_error(self, result: FileResult, former: FormerProof) -> bool:
        from momlint.lint.trials.comparison import Comparison

        # One duplicate or doubt can stand for old and new routes, so only the comparison of routes tells them apart.
        certain = (finding for finding in reported_alone(result, self._options) if not finding.is_enforced)
        errors = [finding for finding in certain if finding.severity is Severity.ERROR]
        return result.is_stopped or bool(Comparison(former.result.findings, errors).added)

    def _report_routes(self, checked: CheckedUnit, former: FormerProof, gaps: Sequence[Problem]) -> None:
        # These are slow to import, and the hook seldom needs them.
        from momlint.comparison.proofs.route_findings import RouteFindings
        from momlint.comparison.proofs.routes import Version, may_lose_routes, may_repeat_messages

        unit, result = checked
        if not (may_lose_routes(result) or may_repeat_messages(result)):
            return
        assert former.opened is not None
        old, new = Version(former.opened, former.result), Version(self._files.open(unit, self._options), result)
        routes = RouteFindings(old, new, {(gap.file, gap.span) for gap in gaps}, self._options)
        if not routes.find():
            help_ = "repair the old fault, or compare single failures with `momlint diff --scenario`"
            self._add(Problem("MOM848", FILE_START, phrase("routes-not-compared"), help_, file=topology_file_of(unit)))
        enforced = enforced_severities(result, self._options)
        for position, finding in enumerate(result.findings):
            if finding in routes.showing:
                label = routes.showing[finding]
                subject = f"a route of `{label}`" if label else "a route"
                result.findings[position] = self._raised(finding, subject, enforced)
        if routes.own:
            result.findings += routes.own.values()
            self.lost_routes[id(result)] = routes

    def _report(self, checked: CheckedUnit, losses: Losses, gaps: Sequence[Problem]) -> None:
        result = checked.result
        gap_evidence = {Evidence(gap.code, gap.file or "", gap.span.start.line) for gap in gaps}

        def evidence_of(state: State, findings: Sequence[Evidence]) -> set[Evidence]:
            if state is State.DEPENDS_ON_GAP:
                return gap_evidence.intersection(findings)
            return {evidence._replace(is_acceptable=False) for evidence in findings}

        requirements = [(entry, evidence_of(entry.state, entry.findings)) for entry in losses.requirements]
        properties = [(entry, evidence_of(entry.state, entry.findings)) for entry in losses.properties]
        withholding = set().union(*(evidence for _, evidence in (*requirements, *properties)))
        has_finding = False
        enforced = enforced_severities(result, self._options)
        for position, finding in enumerate(result.findings):
            places = _as_evidence(finding)
            if places.isdisjoint(withholding):
                continue
            has_finding = True
            own_losses = Losses(
                [entry for entry, evidence in requirements if not places.isdisjoint(evidence)],
                [entry for entry, evidence in properties if not places.isdisjoint(evidence)],
            )
            result.findings[position] = self._raised(finding, own_losses.subject, enforced)
        has_error = any(finding.severity is Severity.ERROR for finding in reported_alone(result, self._options))
        unexplained = Losses(
            [entry for entry, evidence in requirements if evidence or not entry.findings],
            [entry for entry, evidence in properties if evidence or not entry.findings],
        )
        if unexplained.claims and not (has_finding or has_error):
            self._add(_problem_of(unexplained, checked, gaps))

    def _raised(self, finding: Finding, subject: str, enforced: Mapping[Finding, Severity]) -> Finding:
        """Return a finding with the severity of a lost proof, unless the settings give it one of its own."""
        severities = self._options.severities
        severity = configured_severity([PROOF_LOST], severities) or Severity.ERROR
        if severity.rank >= finding.severity.rank or configured_severity(selectors_of(finding), severities):
            return finding
        without_base = enforced.get(finding, finding.severity)
        return replace(finding, severity=severity, lost_proof=LostProof(subject, without_base.value))

    def _note_uncompared(self, file: str, obstacle: str) -> None:
        help_ = "the change fails no proof of this file; compare with a revision that has one"
        self._add(Problem("MOM848", FILE_START, phrase("proof-not-compared", why=obstacle), help_, file=file))

    def _add(self, problem: Problem) -> None:
        add_problem(self._own, problem, os.curdir, self._options)
        if problem.code == PROOF_LOST:
            self._own.findings[-1] = replace(self._own.findings[-1], lost_proof=LostProof())


def _as_evidence(finding: Finding) -> set[Evidence]:
    """Return the forms in which a verdict can cite a finding. It cites a gap where that was found."""
    places = (finding.file, finding.span), finding.stable_location
    return {Evidence(finding.code, file, span.start.line) for file, span in places}


def _problem_of(losses: Losses, checked: CheckedUnit, gaps: Sequence[Problem]) -> Problem:
    """Return MOM858 at the first lost requirement, or else at the start of the topology file."""
    file, span, why = topology_file_of(checked.unit), FILE_START, "no check covers it"
    if losses.requirements:
        lost = losses.requirements[0]
        file, why = lost.file, lost.reason
        for entry in checked.result.proof.requirements:
            if (entry.file, entry.span.start.line) == (lost.file, lost.line):
                span = entry.span
    help_ = "restore what the check needs, or remove the requirement"
    if gaps:
        why, help_ = gaps[0].message, gaps[0].help
    message = phrase("proof-lost", subject=losses.subject, why=why)
    return Problem(PROOF_LOST, span, message, help_, file=file, label="no longer proved")

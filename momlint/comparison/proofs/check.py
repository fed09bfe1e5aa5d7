"""Makes errors of the findings that withhold a proof of the base. MOM858 reports a loss that has no finding.

Start with `LostProofs`. `FormerProofs` checks a topology file of the base, with its own deployment and settings.

Any gap withholds a proof, because unread input may add a link. But a change may add an unrelated chart or an unread
service without failing. So `GapsInProof` counts only the gaps in a broker, link or file that the old proof used.

`with_new_marked` marks the settings that the base did not need. The operator must apply them with the change.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cache, cached_property, partial
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import UsageError
from momlint.base.phrasing import phrase
from momlint.checking.base_revision import BaseCopy, names_in
from momlint.checking.merging import reported_alone, verdict_alone
from momlint.checking.options import Options
from momlint.checking.pipeline import ALONE, analyse_and_adjust, open_input
from momlint.checking.results import FileResult, add_problem, guarded
from momlint.checking.suppressions import configured_severity, selectors_of
from momlint.checking.units import units_of
from momlint.checking.verdict import enforced_severities
from momlint.comparison.proofs.verdicts import PROOF_LOST, Losses, losses_between, may_have_lost
from momlint.comparison.versions import OpenedFiles
from momlint.findings import Finding, Problem, Severity, Span
from momlint.findings.census import WorkloadOutcome
from momlint.findings.locations import FILE_START
from momlint.findings.meaning import FindingRole
from momlint.findings.root_causes import LostProof
from momlint.findings.settings import Setting, SettingScope
from momlint.findings.verdict import Evidence, State, Status, Verdict
from momlint.model.opened import Opened, real_location
from momlint.model.units import Deployment, Unit, first_file
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.source.revisions.git import relative_name
from momlint.source.revisions.hunks import ChangedTexts

if TYPE_CHECKING:
    from momlint.checking.advice.trials import Narrowing
    from momlint.comparison.proofs.routes import RouteFindings
    from momlint.comparison.versions import FileVersions


_FULLY_READ = (WorkloadOutcome.CHECKED, WorkloadOutcome.EXTERNAL)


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
        from momlint.checking.advice.trials import narrowing_of

        narrowing = narrowing_of(result, opened, self._options)
        former = None if narrowing is None else self._formers().checked_in_part(former_unit, narrowing)
        return former if former is not None and self._has_new_error(result, former) else None

    def _has_new_error(self, result: FileResult, former: FormerProof) -> bool:
        from momlint.checking.advice.trials import Comparison

        # One duplicate or doubt can stand for old and new routes, so only the comparison of routes tells them apart.
        certain = (finding for finding in reported_alone(result, self._options) if not finding.is_enforced)
        errors = [finding for finding in certain if finding.severity is Severity.ERROR]
        return result.is_stopped or bool(Comparison(former.result.findings, errors).added)

    def _report_routes(self, checked: CheckedUnit, former: FormerProof, gaps: Sequence[Problem]) -> None:
        # These are slow to import, and the hook seldom needs them.
        from momlint.comparison.proofs.routes import RouteFindings, Version, may_lose_routes, may_repeat_messages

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


class GapsInProof:
    """The gaps of a `unit` with its `result`. The `former` proof has read the `used_files`."""

    def __init__(
        self,
        unit: Unit,
        result: FileResult,
        former: FormerProof,
        used_files: Collection[str],
        texts: ChangedTexts,
        options: Options,
    ) -> None:
        self._unit, self._result, self._former = unit, result, former
        self._used_files, self._texts, self._options = used_files, texts, options

    def found(self) -> list[Problem]:
        """Return the gaps that the base lacks, and that concern a part of its proof."""
        old_gaps = {(gap.code, gap.message) for gap in self._former.result.proof.gaps}
        new_gaps = [gap for gap in self._result.proof.gaps if (gap.code, gap.message) not in old_gaps]
        return [gap for gap in new_gaps if isinstance(self._unit, str) or self._is_in_proof(gap)]

    def _is_in_proof(self, gap: Problem) -> bool:
        owners = self._owners.get((gap.file, gap.span), set())
        if not owners.isdisjoint(self._former.brokers) or (not owners and self._has_less_read_workload):
            return True
        file = relative_name(gap.file or "")
        if self._texts.former_name(file) not in self._used_files:
            return False
        additions = [hunk.lines for hunk in self._texts.hunks(file) if not hunk.text]
        return not any(gap.span.start.line - 1 in lines for lines in additions)

    @cached_property
    def _owners(self) -> dict[tuple[str | None, Span], set[str]]:
        """Return the ids of the brokers that have a problem at each location."""
        opened = open_input(self._unit, self._options, ALONE)
        owners: dict[tuple[str | None, Span], set[str]] = defaultdict(set)
        for part in opened.joined.values():
            for broker in part.network.brokers.values():
                for problem in broker.problems:
                    owners[real_location(opened, problem.file or opened.source.file, problem.span)].add(broker.id)
        return owners

    @cached_property
    def _has_less_read_workload(self) -> bool:
        """Return whether a broker or a client was read in full in the base, and no longer is."""
        read = {(entry.role, entry.name) for entry in self._former.result.census if entry.outcome in _FULLY_READ}
        less_read = {(entry.role, entry.name) for entry in self._result.census if entry.outcome not in _FULLY_READ}
        return not read.isdisjoint(less_read)


class FormerProof(NamedTuple):
    """The result of a topology file in the base, and what was read, unless that has failed."""

    result: FileResult
    verdict: Verdict
    opened: Opened | None = None

    @property
    def brokers(self) -> set[str]:
        """Return the ids of the configured brokers."""
        parts = self.opened.joined.values() if self.opened else ()
        return {broker.id for part in parts for broker in part.network.brokers.values()}

    @property
    def obstacle(self) -> str:
        """Return why the base shows nothing about the change, or an empty string."""
        if self.verdict.status is Status.UNDECIDED:
            return "its check is undecided"
        unread = (finding for finding in self.result.findings if finding.meaning.role is FindingRole.UNREAD)
        has_input_error = any(finding.severity is Severity.ERROR and not finding.is_hidden for finding in unread)
        return "it cannot be read" if self.result.failure or has_input_error else ""


class FormerProofs:
    """The topology files of a base. With `has_other_settings`, the change edits the settings file."""

    def __init__(self, base: BaseCopy, options: Options, files: OpenedFiles, *, has_other_settings: bool) -> None:
        self._files = OpenedFiles() if has_other_settings else files
        self._base, self._run_options, self._has_other_settings = base, options, has_other_settings
        self.units = cache(self._units)
        self._checked: dict[int, tuple[Unit, FormerProof]] = {}

    @cached_property
    def _options(self) -> Options:
        """Return the options for the base. Raise `UsageError` if its settings are invalid."""
        workspace = self._base.with_own_settings() if self._has_other_settings else self._base.workspace
        return replace(
            self._run_options,
            base=self._base.mirrored(self._run_options.base),
            root=workspace.root,
            folders=workspace.folders,
            values=workspace.values,
            variables=workspace.variables,
            exclude=workspace.exclude,
            images=workspace.images,
            sections=(),
            finds_corrections=False,
            finds_root_causes=False,
        )

    def _units(self, topology_file: str) -> list[Unit]:
        """Return the topology file itself, or the deployments that it names. Raise `UsageError` as `_options` does."""
        workspace = self._options.workspace()
        with self._base.entered():
            return units_of([topology_file], workspace, {topology_file: TOPOLOGY})

    def files_of(self, unit: Unit) -> set[str]:
        """Return the files that one of the `units` reads."""
        with self._base.entered():
            return names_in(unit, self._options.workspace())

    def checked(self, unit: Unit) -> FormerProof:
        """Check one of the `units`, or return its earlier result."""
        if id(unit) not in self._checked:
            self._checked[id(unit)] = unit, self._proof_of(unit)
        return self._checked[id(unit)][1]

    def _proof_of(self, unit: Unit) -> FormerProof:
        read: list[Opened] = []
        with self._base.entered():
            try:
                result = guarded(partial(self._check, unit, read), first_file(unit), self._options)
            except UsageError as error:
                result = FileResult(failure=str(error))
            return FormerProof(result, verdict_alone(result, self._options), read[0] if read else None)

    def checked_in_part(self, unit: Unit, narrowing: Narrowing) -> FormerProof | None:
        """Like `checked`, but repeat only the topics that the change can affect. Return None if that is impossible.

        The result has no notes, and the other requirements have their locations in the work tree.
        """
        from momlint.checking.advice.trials import Outcome

        opened = self._files.known(unit)
        part = None if opened is None else narrowing.part_of(opened)
        # The claims of the base are those of the run only if `topics` is the same.
        if opened is None or part is None or part.has_edited_topics:
            return None

        def check(version: Opened) -> Outcome:
            return Outcome.of(analyse_and_adjust(version, replace(self._options, engine="graph")), version)

        with self._base.entered():
            outcome = narrowing.outcome(opened, check, needs_locations=True)
            if outcome is None or not outcome.is_decided:
                return None
            return FormerProof(outcome.result, verdict_alone(outcome.result, self._options), opened)

    def _check(self, unit: Unit, read: list[Opened]) -> FileResult:
        opened = self._files.open(unit, self._options)
        read.append(opened)
        # The solver would mostly just confirm the result.
        result = analyse_and_adjust(opened, replace(self._options, engine="graph"))
        return analyse_and_adjust(opened, self._options) if result.summary.undecided else result


def topology_file_of(unit: Unit) -> str | None:
    """Return the topology file that states the requirements of a unit, if it has one."""
    if isinstance(unit, str):
        return unit
    return None if unit.described_by is None or unit.is_supplement else unit.described_by.file


def predecessor(unit: Unit, formers: Sequence[Unit]) -> Unit | None:
    """Return the unit of the base with the same deployment. Each document of a topology file can name another."""
    if len(formers) == 1:
        return formers[0]
    if isinstance(unit, str) or unit.described_by is None:
        return None
    deployments = [former for former in formers if isinstance(former, Deployment)]
    namesakes = [former for former in deployments if former.name == unit.name] or deployments
    if len(namesakes) == 1:
        return namesakes[0]
    for former in namesakes:
        if former.described_by is not None and former.described_by.number == unit.described_by.number:
            return former
    return None


def with_new_marked(settings: Iterable[Setting], former: Iterable[Setting]) -> frozenset[Setting]:
    """Return the settings of the work tree. One that is new for only some of its names becomes two records."""
    known: dict[Hashable, dict[str, set[str]]] = defaultdict(lambda: defaultdict(set))
    for setting in former:
        for at in setting.where.at or ("",):
            known[_identity(setting, at)][setting.value].update(setting.where.names)
    marked: set[Setting] = set()
    for setting in settings:
        for at in setting.where.at or ("",):
            applied: set[str] = set()
            for value, names in known[_identity(setting, at)].items():
                if value == setting.value or (setting.is_minimum and _is_higher(value, setting.value)):
                    applied |= names
            marked.update(_divided(setting, at, applied))
    return frozenset(marked)


def _identity(setting: Setting, at: str) -> Hashable:
    return setting.product, setting.where.kind, setting.name, at


def _is_higher(value: str, other: str) -> bool:
    return value.isdigit() and other.isdigit() and int(value) > int(other)


def _divided(setting: Setting, at: str, applied: set[str]) -> Iterator[Setting]:
    """Yield a setting at one broker for the names that have it already, and for the others."""
    where = setting.where
    for is_new in (False, True):
        names = tuple(name for name in where.names if (name not in applied) == is_new)
        if names:
            yield setting._replace(where=SettingScope(where.kind, names, (at,) if at else ()), is_new=is_new)

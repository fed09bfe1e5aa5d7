"""Run the checks on a routed topology, and collect the findings and proof results.

This module implements `momlint.analysers.interface`. The linter calls `analyse`, then `RoutedAnalysis.drafts` for the
findings, and finally `RoutedAnalysis.outcome` for the summary. Each step runs inside `limited`, which returns None if
the time limit expires. ``context.ask`` is the `QueryRunner`, which also collects the undecided queries.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final, Literal

from momlint.analysers.catalogue import SECTIONS_OF_FAMILY, Check, rule_names
from momlint.analysers.checks import checks_of
from momlint.analysers.interface import Analysis, FleetServices, Outcome, Request
from momlint.analysers.ledger import Ledger
from momlint.analysers.routed.query_runner import MORE_TIME, QUESTION_SECONDS, Disagreement, QueryRunner, UndecidedScope
from momlint.analysers.scopes import specifications_without_failures, tolerated_loss
from momlint.analysers.service_levels import level_scopes, merged_findings
from momlint.analysers.stopping import stopped_analysis
from momlint.base.clock import limited
from momlint.base.errors import InputTooLarge, ReplayError
from momlint.base.phrasing import phrase
from momlint.base.progress import announce_step
from momlint.findings import CheckedRequirement, Draft, Place, Proof, Summary
from momlint.findings.verdict import Credit, Property
from momlint.model.topology.files import is_address
from momlint.model.topology.load import LoadedTopology

if TYPE_CHECKING:
    from momlint.analysers.routed.budgets.model import Measure
    from momlint.analysers.routed.diagnosis.context import CheckContext
    from momlint.findings import ReportSection

#: The rule categories that `momlint.analysers.routed.checks` implements.
FAMILIES: Final = frozenset({"budget", "forwarding", "recovery", "resilience", "spec"})
#: The recovery protocol rule, which runs only with ``--protocol``.
SETTLES: Final = "MOM410"
#: From this many brokers, it pays to compute only the next hops that something needs.
MANY_BROKERS = 200
#: The budgets that each rule reads. If it runs out of time, the topics without such a budget stay decided.
_BUDGET_MEASURES: Final[dict[str, tuple[Measure, ...]]] = {
    "MOM601": ("latency",),
    "MOM602": ("hops",),
    "MOM603": ("latency",),
    "MOM604": ("latency", "hops"),
}


def read_tables(loaded: LoadedTopology, services: FleetServices) -> str | None:
    """Load external recovery tables, or return their address if they must be fetched first."""
    address = loaded.topology.recovery_file if loaded.topology is not None else None
    if address is None:
        return None
    from momlint.analysers.routed.recovery.attach import attach_recovery

    if services.tables is not None and address not in services.tables and is_address(address):
        return address
    attach_recovery(loaded, services.tables, (services.excerpts or {}).get((loaded.source.file, loaded.index)))
    return None


def analyse(loaded: LoadedTopology, request: Request) -> Analysis:
    """Build the routing model and return its analysis, without running any query yet."""
    if (stopped := stopped_analysis(loaded, request)) is not None:
        return stopped
    announce_step("building the routing tables")
    try:
        analysis = limited(request.timeout or QUESTION_SECONDS, lambda: RoutedAnalysis(loaded, request))
    except InputTooLarge as refusal:
        return _UndecidedAnalysis(loaded, request, refusal.reason, refusal.advice)
    return analysis or _UndecidedAnalysis(loaded, request, _time_limit_reason(request))


class _UndecidedAnalysis:
    """The analysis of a topology whose overlay is too large, or could not be built within the time limit."""

    def __init__(self, loaded: LoadedTopology, request: Request, reason: str, advice: str | None = None) -> None:
        self._reason = reason
        self._advice = advice
        self._loaded = loaded
        self._request = request

    def drafts(self) -> Iterator[Draft]:
        """Return no findings, because no check ran."""
        return iter(())

    def disagreed(self, code: str, error: ReplayError) -> None:
        """Do nothing, because no engine ran."""

    def outcome(self, found: Collection[str]) -> Outcome:
        """Return an undecided outcome with one MOM901 finding."""
        topology = self._loaded.topology
        assert topology is not None
        ledger = Ledger()
        ledger.leave_undecided(self._reason)
        draft = _undecided_finding(topology.place, phrase("whether-topology-correct"), self._reason, self._request)
        outcome = Outcome(
            Summary(brokers=len(topology.brokers), links=len(topology.links), topics=len(topology.topics), undecided=1),
            Proof(requirements=ledger.records(self._loaded)),
            [replace(draft, help=self._advice or draft.help)],
        )
        if self._request.certificate_folder is not None:
            outcome.uncertified.append(f"{self._loaded.source.file}: the check was undecided")
        return outcome


class RoutedAnalysis:
    """The analysis of one routed topology. `context` is passed to each check, or else that of each service level."""

    def __init__(self, loaded: LoadedTopology, request: Request) -> None:
        from momlint.analysers.routed.levels import contexts_of

        topology = loaded.topology
        assert topology is not None
        if request.spread is not None and topology.recovery_file is not None:
            from momlint.analysers.routed.stages import with_checked_blocks

            topology = with_checked_blocks(topology, request)
        self.loaded = loaded
        self.request = request
        self._ledger = Ledger()
        self._has_failed = request.has_input_error
        self._exempt_routes = 0
        self._slowest_ms = 0.0
        self._assumed: dict[str, int] = {}
        #: The undecided queries of specifications and custom rules, which no entry of ``topics`` needs.
        self._unrelated: list[tuple[str, str]] = []
        #: The rules that ran and found nothing, not even a finding that another supersedes.
        self._silent: set[str] = set()
        ask = QueryRunner(request.engine, request.timeout, request.nusmv, request.solver, spread=request.spread)
        is_large = len(topology.brokers) >= MANY_BROKERS and request.engine in ("auto", "graph")
        self.context, self._levels = contexts_of(topology, ask, request, is_large=is_large)
        if (report := self.context.block_report) is not None:
            ask.undecided += [(phrase("whether-routes-deliver"), reason) for reason in report.lost]
        if request.protocol and request.selects(SETTLES):
            from momlint.analysers.routed.flooding.queries import ConvergenceCheck, setting_of

            self.context.settling = ConvergenceCheck(topology, setting_of(loaded), request)

    def drafts(self) -> Iterator[Draft]:
        """Yield the findings of the selected built-in rules, custom rules and specification syntax checks."""
        from momlint.analysers.routed.accounting import confirm_budgets, record_findings
        from momlint.analysers.routed.diagnosis.default_routes import merge_by_route
        from momlint.analysers.routed.levels import LEVEL_RULES, LOOP_RULES, further_loops

        topology, selects = self.context.topology, self.request.selects
        about_budgets: list[list[Draft]] = [[] for _ in self._levels]
        for code, check in checks_of(topology):
            if selects(code):
                drafts = self._run(code, partial(_of_topology, check))
                self._has_failed = self._has_failed or any(map(self.request.fails_run, drafts))
                yield from drafts
        for name in rule_names():
            if name.family not in FAMILIES or not selects(name.code):
                continue
            needed = SECTIONS_OF_FAMILY.get(name.family)
            if needed is not None and topology.section_places.keys().isdisjoint(needed):
                continue
            find = name.check("momlint.analysers.routed.checks")
            if name.code in LEVEL_RULES:
                by_level = [(level, self._run(name.code, find, context)) for level, context in self._levels]
                drafts = merged_findings(topology, by_level)
                if name.family == "budget":
                    for known, (_, found) in zip(about_budgets, by_level, strict=True):
                        known.extend(found)
            else:
                drafts = self._run_unrelated(name.code, find) if name.family == "spec" else self._run(name.code, find)
            record_findings(self._ledger, drafts)
            if name.code in LOOP_RULES and self.context.checks_only_loops and self.context.has_rows:
                drafts += further_loops(self._run(name.code, find), drafts)
            self._has_failed = self._has_failed or any(map(self.request.fails_run, drafts))
            if not drafts:
                self._silent.add(name.code)
            yield from merge_by_route(self.context, drafts)
        self._run_accounting()
        if topology.unprotected and selects("MOM205"):
            from momlint.analysers.routed.diagnosis.idle_unprotected import idle_entries

            levels = [context for _, context in self._levels]
            yield from self._run_unrelated("MOM205", partial(idle_entries, levels))
        if self._checks_budgets():
            for (_, context), found in zip(self._levels, about_budgets, strict=True):
                confirm_budgets(context, found)
        for policy in self.request.policies:
            if selects(policy.code):
                from momlint.analysers.routed import policies

                yield from self._run_unrelated(policy.code, partial(policies.find, policy))
        if self.context.topology.specs and selects("MOM102"):
            from momlint.analysers.temporal.reading import unreadable

            yield from unreadable(self.context.topology)

    def _checks_budgets(self) -> bool:
        """Return whether the topology has budgets, and all the rules that they need are selected."""
        topics = self.context.topology.topics
        needed = {
            "MOM601": any(topic.has_latency_budget for topic in topics),
            "MOM602": any(topic.max_hops is not None for topic in topics),
        }
        codes = [code for code, is_needed in needed.items() if is_needed]
        return bool(codes) and all(map(self.request.selects, (*codes, "MOM604")))

    def _run(
        self, code: str, check: Callable[[CheckContext], Iterable[Draft]], context: CheckContext | None = None
    ) -> list[Draft]:
        """Return the findings of one rule. Its time limit excludes engine queries, which have their own."""
        announce_step(f"checking {code}")
        context = context or self.context
        drafts: list[Draft] = []
        try:
            if not limited(self.request.timeout or QUESTION_SECONDS, partial(_collect_drafts, drafts, check, context)):
                scope = UndecidedScope()
                if code in _BUDGET_MEASURES:
                    topics = context.budget_topics(*_BUDGET_MEASURES[code])
                    scope = UndecidedScope(topics, MORE_TIME)
                subject = phrase("whether-rule-applies", code=code)
                self.context.ask.leave_undecided(subject, _time_limit_reason(self.request), scope)
        except InputTooLarge as refusal:
            subject = phrase("whether-rule-applies", code=code)
            self.context.ask.leave_undecided(subject, refusal.reason, UndecidedScope(advice=refusal.advice))
        except ReplayError as error:
            self.disagreed(code, error)
        return drafts

    def _run_unrelated(self, code: str, check: Callable[[CheckContext], Iterable[Draft]]) -> list[Draft]:
        """Like `_run`, for a rule that the entries of ``topics`` do not depend on."""
        before = len(self.context.ask.undecided)
        drafts = self._run(code, check)
        self._unrelated += self.context.ask.undecided[before:]
        return drafts

    def _run_accounting(self) -> None:
        """Record the lost messages and the exempt routes in the ledger, and measure the budgeted routes."""
        from momlint.analysers.routed.accounting import (
            assumed_routing,
            record_exemptions,
            record_lost_messages,
            record_skipped,
        )

        def account(context: CheckContext) -> Iterable[Draft]:
            record_skipped(self._ledger, context, self.request.selects)
            if context.asked_arrival:
                if len(context.overlay.pair_source):
                    self._assumed |= dict.fromkeys(assumed_routing(context), 0)
                record_lost_messages(self._ledger, context)
                self._exempt_routes += record_exemptions(self._ledger, context)
            return ()

        def measure(context: CheckContext) -> Iterable[Draft]:
            if context.latencies is not None:
                self._slowest_ms = max(self._slowest_ms, context.latencies.slowest_ms(), context.slowest_uplink_ms)
                if self.request.selects("MOM604") and (paths := context.longest_paths) is not None:
                    self._slowest_ms = max(self._slowest_ms, float(paths.found.slowest * paths.model.unit))
                if context.latencies.lacks_a_latency():
                    self._assumed["missing-latencies"] = 0
            return ()

        for _, context in self._levels:
            if self.context.asked_arrival:
                self._run("MOM303", _ask_arrival, context)
            self._run("MOM303", account, context)
            has_timed_out = phrase("whether-rule-applies", code="MOM601") in context.ask.scopes
            if self.request.selects("MOM601") and not has_timed_out:
                self._run("MOM601", measure, context)

    def _checked_requirements(self) -> tuple[CheckedRequirement, ...]:
        ask = self.context.ask
        if ask.disagreements:
            self._ledger.leave_undecided("the engines disagree")
        for subject, reason in ask.undecided:
            if (subject, reason) not in self._unrelated:
                self._ledger.leave_undecided(reason, ask.scopes.get(subject, UndecidedScope()).topics)
        return self._ledger.records(self.loaded)

    def disagreed(self, code: str, error: ReplayError) -> None:
        """Record a failed replay, so that `outcome` reports it as MOM902."""
        self.context.ask.disagreements.append(Disagreement(phrase("rule-result", code=code), str(error)))

    def outcome(self, found: Collection[str]) -> Outcome:
        """Return the counts, proof results, report sections and any MOM901 or MOM902 findings."""
        from momlint.analysers.routed.second_opinion import confirm_delivery

        context, ask, request = self.context, self.context.ask, self.request
        topology, overlay = context.topology, context.overlay
        seconds = request.timeout or QUESTION_SECONDS
        sections = self._report_sections(seconds)
        # Do this before reading the counters, because it may run more queries.
        contexts = [level for _, level in self._levels]
        checked = all(level.asked_arrival for level in contexts)
        silent = {name.code for name in rule_names() if request.selects(name.code)}.difference(found)
        # An undecided query or rule might hide a violation of `tolerate`.
        tolerant = [level for level in contexts if level.topology.tolerate and level.topology.tolerate.has_failures]
        meets_tolerance = checked and not ask.undecided and bool(tolerant)
        meets_tolerance = meets_tolerance and all(level.meets_tolerance(silent) for level in tolerant)
        scopes = level_scopes(topology)
        has_tolerance = bool(tolerant) if scopes else topology.tolerate is not None
        announce_step("confirming the results")
        ask.settle(has_failed=self._has_failed)
        confirm_delivery(contexts, self._silent)
        requirements = self._checked_requirements()
        bounds = self._record_protocol_check()
        outcome = Outcome(
            Summary(
                brokers=len(topology.brokers),
                links=len(topology.links),
                colours=context.declared_overlay.colours,
                topics=len(topology.topics),
                pairs=len(overlay.pair_source),
                undecided=len(ask.undecided),
            ),
            Proof(
                estates=int(checked),
                with_colours=int(checked and topology.colours_declared),
                with_planned_levels=int(any(not level.has_binding_colours for level in contexts)),
                with_promise=int(checked and has_tolerance),
                promise_kept=int(meets_tolerance),
                tolerated=frozenset(["" if scopes else tolerated_loss(topology)] if meets_tolerance else []),
                service_levels=scopes,
                engines=tuple(sorted(ask.engines_used)),
                questions=ask.questions,
                decided_twice=ask.decided_twice,
                unconfirmed=tuple(ask.unconfirmed),
                refuted=sum(level.refuted_pairs for level in contexts) if context.is_whole("links") else 0,
                specifications=ask.specifications,
                false_specifications=ask.false_specifications,
                specifications_without_failures=specifications_without_failures(topology),
                healing=int(checked and context.assumed == "heal"),
                keeping=int(checked and context.assumed == "keep"),
                bounds=bounds,
                exempt_routes=self._exempt_routes,
                exemptions=tuple(self._ledger.exemptions),
                requirements=requirements,
                slowest_ms=self._slowest_ms,
                assumed=self._assumed,
            ),
            list(self._engine_findings()),
            sections,
        )
        self._add_properties(outcome)
        if request.certificate_folder is not None:
            self._add_certificate(outcome, request.certificate_folder, seconds)
        return outcome

    def _report_sections(self, seconds: float) -> list[ReportSection]:
        """Build the requested report sections. A section that takes more than `seconds` is recorded as undecided."""
        from momlint.analysers.routed.checks.sections import MODULES, section

        request, ask = self.request, self.context.ask
        sections = []
        for name in request.sections:
            if name not in MODULES:
                continue
            built_section = limited(seconds, partial(section, name, self.context, self.loaded.source.file))
            if built_section is None:
                ask.undecided.append((phrase("section", name=name), _time_limit_reason(request)))
            else:
                sections.append(built_section)
        if "coverage" in request.sections:
            from momlint.analysers.routed.why.coverage import section as coverage

            coverage_section = limited(seconds, lambda: coverage(self.loaded))
            if coverage_section is None:
                ask.undecided.append((phrase("proof-lines"), _time_limit_reason(request)))
            else:
                sections.append(coverage_section)
        return sections

    def _add_certificate(self, outcome: Outcome, folder: str, seconds: float) -> None:
        """Add the topology's certificate record to `outcome`, or the reason why it has none."""
        from momlint.analysers.routed.certificate.make import certify

        announce_step("writing the certificate")
        certified = limited(seconds, lambda: certify(self.loaded, self.context.declared_overlay, folder))
        if certified is None:
            file, reason = self.loaded.source.file, _time_limit_reason(self.request)
            outcome.uncertified.append(f"{file}: cannot create the certificate: {reason}; increase `--timeout`")
        elif certified.record is not None:
            outcome.certificates.append(certified.record)
        else:
            outcome.uncertified.append(certified.reason)

    def _add_properties(self, outcome: Outcome) -> None:
        """Record which properties the queries covered, and which of them are false."""
        proof = outcome.proof
        has_routes = bool(outcome.summary.pairs)
        delivers = has_routes and bool(proof.estates and proof.engines)
        has_failures = any(colour.failed_links or colour.failed_brokers for colour in self.context.topology.colours)
        checked = {
            Property.DELIVERY: delivers,
            Property.FAULT_TOLERANCE: delivers and (proof.promise_kept if proof.with_promise else has_failures),
            Property.BUDGETS: delivers and self._checks_budgets(),
            Property.SPECIFICATIONS: proof.specifications,
        }
        violated = {Property.DELIVERY: proof.refuted, Property.SPECIFICATIONS: proof.false_specifications}
        proof.checked = frozenset(name for name, is_checked in checked.items() if is_checked)
        proof.credits = {name: self.context.ask.credits.get(name, Credit(("graph",))) for name in proof.checked}
        proof.violated = frozenset(name for name, count in violated.items() if count)
        if has_routes and not proof.checked:
            proof.skipped = frozenset([Property.DELIVERY])

    def _record_protocol_check(self) -> tuple[str, ...]:
        """Record the query statistics of the recovery protocol check and return its summary lines."""
        convergence, ask = self.context.settling, self.context.ask
        if convergence is None:
            return ()
        skip_reason = convergence.skip_reason()
        if skip_reason is not None:
            return (f"Not checked: whether the recovery protocol converges (MOM410): {skip_reason}.",)
        ask.undecided += convergence.undecided
        ask.disagreements += [Disagreement(*disagreement) for disagreement in convergence.disagreements]
        ask.questions += convergence.questions
        ask.decided_twice += convergence.decided_twice
        if ask.engine == "auto" and convergence.decided_twice < convergence.questions:
            ask.unconfirmed.append(convergence.subject())
        ask.engines_used |= convergence.engines
        if convergence.violations() or convergence.undecided or convergence.disagreements:
            return ()
        return (f"The recovery protocol converges {convergence.within()}; nothing is proved beyond that.",)

    def _engine_findings(self) -> Iterator[Draft]:
        where = self.context.topology_place
        # Deselecting MOM901 or MOM902 hides the finding but does not make the run pass.
        for subject, why in self.context.ask.undecided:
            draft = _undecided_finding(where, subject, why, self.request)
            advice = self.context.ask.scopes.get(subject, UndecidedScope()).advice
            yield draft if advice is None else replace(draft, help=advice)
        for difference in self.context.ask.disagreements:
            yield Draft(
                "MOM902",
                where,
                phrase("engines-disagree", subject=difference.subject, details=difference.details),
                help="this is a bug in momlint: please report it with this topology and this text",
            )


def _ask_arrival(context: CheckContext) -> Iterable[Draft]:
    """Run the delivery query of a level, which may have had no selected rule of its own."""
    _ = context.broken
    return ()


def _of_topology(check: Check, context: CheckContext) -> Iterable[Draft]:
    return check(context.topology)


def _collect_drafts(
    drafts: list[Draft], check: Callable[[CheckContext], Iterable[Draft]], context: CheckContext
) -> Literal[True]:
    """Append a check's findings to `drafts`, so that the caller keeps partial results after a timeout."""
    drafts.extend(check(context))
    return True


def _undecided_finding(where: Place, subject: str, why: str, request: Request) -> Draft:
    by_graph = request.engine == "graph"
    return Draft(
        "MOM901",
        where,
        phrase("undecided", subject=subject, why=why),
        help=MORE_TIME if by_graph else f"{MORE_TIME}, or use `--engine graph`",
    )


def _time_limit_reason(request: Request) -> str:
    return phrase("time-limit", seconds=request.timeout or QUESTION_SECONDS)

"""Check a routed topology, in stages.

The linter calls `analyse`, then `RoutedAnalysis.drafts`, and finally `RoutedAnalysis.outcome`. Take a triangle of
``a``, ``b`` and ``c``. A topic must get from ``a`` to ``b`` in one hop, and the link between them fails in one colour.

    call      stage                   in the example
    analyse   build the next hops     a sends to b, and in the colour to c
    drafts    `_check_structure`      no broker is isolated
              `_check_routing`        the message always arrives, but needs two hops in the colour: one finding
              `_account_for_routes`   no route is lost or exempt
              `_check_unprotected`    nothing to do
              `_queue_budgets`        the exceeded budget joins the answers that wait for z3
              `_check_custom_rules`   nothing to do
              `_check_spec_syntax`    nothing to do
    outcome   `_confirm`              z3 repeats the queries, and agrees

A rule is a function from a `CheckContext` to *drafts*: findings that the linter may still move, merge or suppress. The
context holds the topology and its next hops. It runs each query when a rule first needs the answer, through the
`QueryRunner` in ``context.ask``. All contexts share that runner.

A rule that reaches a limit is undecided (MOM901), and the later ones still run. If building the next hops reaches one,
no rule runs. `limited` sets the time limit, and returns None if it expires. Many imports are inside functions, so that
a check loads only the code that it needs.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Final

from momlint.analysers.catalogue import SECTIONS_OF_FAMILY, Check, RuleName, rule_names
from momlint.analysers.checks import checks_of
from momlint.analysers.interface import Analysis, FleetServices, Outcome, Request
from momlint.analysers.ledger import Ledger
from momlint.analysers.routed.attachments import add_certificate, report_sections
from momlint.analysers.routed.proof_records import Tally, is_tolerance_met, proof_of, summary_of
from momlint.analysers.routed.query_runner import QUESTION_SECONDS, QueryRunner
from momlint.analysers.routed.rule_limits import (
    RoutingCheck,
    engine_findings,
    is_undecided,
    record_disagreement,
    run_rule,
    time_limit_reason,
    undecided_finding,
)
from momlint.analysers.service_levels import merged_findings
from momlint.analysers.stopping import stopped_analysis
from momlint.base.clock import limited
from momlint.base.errors import InputTooLarge, ReplayError
from momlint.base.phrasing import phrase
from momlint.base.progress import announce_step
from momlint.base.rule_files import traits_of
from momlint.findings import Draft, Proof, Summary
from momlint.model.topology.files import is_address
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.service_levels import has_service_levels

if TYPE_CHECKING:
    from momlint.analysers.routed.diagnosis.context import CheckContext

#: The rule categories that `momlint.analysers.routed.checks` implements.
FAMILIES: Final = frozenset({"budget", "forwarding", "recovery", "resilience", "spec"})
#: The rule that checks whether brokers agree on the colour after a failure. It runs only with ``--protocol``.
SETTLES: Final = "MOM410"
#: From this many brokers, it pays to compute only the next hops that something needs.
MANY_BROKERS = 200

_UNDELIVERED: Final = "MOM303"
_UNLOCATED_RELAY: Final = "MOM511"
_LATENCY_EXCEEDED: Final = "MOM601"
_HOPS_EXCEEDED: Final = "MOM602"
_LATENCY_MISSING: Final = "MOM603"
#: A budget that only some of several equally short paths meet.
_BUDGET_NEEDS_TIE: Final = "MOM604"


def read_tables(loaded: LoadedTopology, services: FleetServices) -> str | None:
    """Before `analyse`, load the recovery tables of another file. Return its address if it must be fetched first."""
    address = loaded.topology.recovery_file if loaded.topology is not None else None
    if address is None:
        return None
    from momlint.analysers.routed.recovery.attach import attach_recovery

    if services.tables is not None and address not in services.tables and is_address(address):
        return address
    attach_recovery(loaded, services.tables, (services.excerpts or {}).get((loaded.source.file, loaded.index)))
    return None


def analyse(loaded: LoadedTopology, request: Request) -> Analysis:
    """Build the routing model and return its analysis. No rule runs yet."""
    # An error in the input can make a long search pointless.
    stopped = stopped_analysis(loaded, request)
    if stopped is not None:
        return stopped
    announce_step("building the routing tables")
    try:
        analysis = limited(request.timeout or QUESTION_SECONDS, lambda: RoutedAnalysis(loaded, request))
    except InputTooLarge as refusal:
        return _UndecidedAnalysis(loaded, request, refusal.reason, refusal.advice)
    return analysis or _UndecidedAnalysis(loaded, request, time_limit_reason(request))


class RoutedAnalysis:
    """The analysis of one routed topology.

    `context` covers the whole topology. Each service level also has a context, with only its own topics and failures.
    If no topic has its own ``tolerate``, there is one level, and its context is `context`.
    """

    def __init__(self, loaded: LoadedTopology, request: Request) -> None:
        from momlint.analysers.routed.levels import contexts_of

        topology = loaded.topology
        assert topology is not None
        if request.spread is not None and topology.recovery_file is not None:
            from momlint.analysers.routed.stages import with_checked_blocks

            # Workers check large recovery tables beforehand, in blocks of destinations.
            topology = with_checked_blocks(topology, request)
        self.loaded = loaded
        self.request = request
        #: The totals and assumptions. Its ledger holds the state of each requirement.
        self._tally = Tally()
        #: Whether a finding about input, structure or routing fails the run. z3 then confirms only what is quick.
        self._has_failed = request.has_input_error
        #: The rules that ran and found nothing, not even a finding that the linter hides behind its cause.
        self._silent: set[str] = set()
        ask = QueryRunner(request.engine, request.timeout, request.nusmv, request.solver, spread=request.spread)
        is_large = len(topology.brokers) >= MANY_BROKERS and request.engine in ("auto", "graph")
        self.context, self._levels = contexts_of(topology, ask, request, is_large=is_large)
        self._level_contexts = [context for _, context in self._levels]
        #: The findings about budgets, for each level.
        self._budget_drafts: list[list[Draft]] = [[] for _ in self._levels]
        if self.context.block_report is not None:
            # A block whose worker did not finish is undecided.
            for reason in self.context.block_report.lost:
                ask.undecided.append((phrase("whether-routes-deliver"), reason))
        if request.protocol and request.selects(SETTLES):
            from momlint.analysers.routed.flooding.queries import ConvergenceCheck, setting_of

            self.context.settling = ConvergenceCheck(topology, setting_of(loaded), request)

    def drafts(self) -> Iterator[Draft]:
        """Run the rules that the user has selected, and yield their findings."""
        yield from self._check_structure()
        yield from self._check_routing()
        self._account_for_routes()
        yield from self._check_unprotected()
        self._queue_budgets()
        yield from self._check_custom_rules()
        yield from self._check_spec_syntax()

    def outcome(self, found: Collection[str]) -> Outcome:
        """Confirm the answers, and return what they prove. `found` has the codes of the rules with a finding."""
        context = self.context
        request = self.request
        # These two steps may run more queries, so they precede the confirmation.
        sections = report_sections(self.loaded, context, request)
        selected = {rule.code for rule in rule_names() if request.selects(rule.code)}
        meets_tolerance = is_tolerance_met(self._level_contexts, context.ask, selected.difference(found))
        if any(group.noun in ("zone", "site") for group in context.topology.groups):
            meets_tolerance &= _UNLOCATED_RELAY in selected

        self._confirm()
        proof = proof_of(
            self.loaded,
            context,
            self._level_contexts,
            self._tally,
            meets_tolerance=meets_tolerance,
            checks_budgets=self._checks_budgets(),
        )
        outcome = Outcome(summary_of(context), proof, list(engine_findings(context, request)), sections)
        if request.certificate_folder is not None:
            add_certificate(outcome, self.loaded, context, request, request.certificate_folder)
        return outcome

    def disagreed(self, code: str, error: ReplayError) -> None:
        """Record a counterexample that failed when it was replayed hop by hop. `outcome` reports that bug (MOM902)."""
        record_disagreement(self.context.ask, code, error)

    def _check_structure(self) -> Iterator[Draft]:
        """Run the rules that read only the topology, and need no next hops."""
        for code, check in checks_of(self.context.topology):
            if self.request.selects(code):
                drafts = run_rule(code, partial(_of_topology, check), self.context, self.request)
                self._note_failure(drafts)
                yield from drafts

    def _check_routing(self) -> Iterator[Draft]:
        """Run the rules about delivery, loops, failures, budgets and specifications."""
        from momlint.analysers.routed.accounting import record_findings
        from momlint.analysers.routed.diagnosis.default_routes import merge_by_route

        # Without service levels, the whole topology is the only level, and no rule file needs to be read.
        has_levels = has_service_levels(self.context.topology)
        for rule in rule_names():
            if not self._applies(rule):
                continue
            check = rule.check("momlint.analysers.routed.checks")
            if rule.family == "spec":
                drafts = self._run_unrelated(rule.code, check)
            elif not has_levels or traits_of(rule.code).runs_per_service_level:
                drafts = self._run_for_each_level(rule, check)
            else:
                drafts = run_rule(rule.code, check, self.context, self.request)
            record_findings(self._tally.ledger, drafts)
            drafts += self._loops_in_other_levels(rule, check, drafts)
            self._note_failure(drafts)
            if not drafts:
                self._silent.add(rule.code)
            # One wrong default route affects many destinations, and gets one finding.
            yield from merge_by_route(self.context, drafts)

    def _applies(self, rule: RuleName) -> bool:
        """Return whether a rule is selected and concerns routing, and the file has a section that it reads."""
        if rule.family not in FAMILIES or not self.request.selects(rule.code):
            return False
        sections = SECTIONS_OF_FAMILY.get(rule.family)
        return sections is None or any(section in self.context.topology.section_places for section in sections)

    def _run_for_each_level(self, rule: RuleName, check: RoutingCheck) -> list[Draft]:
        """Run a rule in each service level, and merge the findings that levels share."""
        drafts_by_level = []
        for number, (level, context) in enumerate(self._levels):
            drafts = run_rule(rule.code, check, context, self.request)
            drafts_by_level.append((level, drafts))
            if rule.family == "budget":
                self._budget_drafts[number] += drafts
        return merged_findings(self.context.topology, drafts_by_level)

    def _loops_in_other_levels(self, rule: RuleName, check: RoutingCheck, known: Sequence[Draft]) -> list[Draft]:
        """Return the loops that no level has found by itself.

        A message need not arrive in a failure that only another level tolerates, but it must not loop there. If there
        are several levels, these rules report only such loops for the whole context. They need a row that the user
        wrote, and violate no requirement.
        """
        from momlint.analysers.routed.levels import further_loops

        if self.context.checks_only_loops and traits_of(rule.code).finds_loops_across_levels and self.context.has_rows:
            return further_loops(run_rule(rule.code, check, self.context, self.request), known)
        return []

    def _account_for_routes(self) -> None:
        """Record the state of every route. The findings do not show that, because they give only examples.

        These steps yield no findings. They run like rules, to get the same limits.
        """
        for context in self._level_contexts:
            if self.context.asked_arrival:
                # Some rule has needed the delivery query, so each level must answer it too.
                run_rule(_UNDELIVERED, _decide_delivery, context, self.request)
            run_rule(_UNDELIVERED, self._record_deliveries, context, self.request)
            if self.request.selects(_LATENCY_EXCEEDED) and not is_undecided(context.ask, _LATENCY_EXCEEDED):
                run_rule(_LATENCY_EXCEEDED, self._record_worst_latency, context, self.request)

    def _record_deliveries(self, context: CheckContext) -> Iterable[Draft]:
        """Record the skipped, lost and exempt routes of a level, and what its proof assumes about routing."""
        from momlint.analysers.routed import accounting

        tally = self._tally
        accounting.record_skipped(tally.ledger, context, self.request.selects)
        if context.asked_arrival:
            has_routes = len(context.overlay.pair_source) > 0
            if has_routes:
                tally.assumed.extend(accounting.assumed_routing(context))
            accounting.record_lost_messages(tally.ledger, context)
            tally.exempt_routes += accounting.record_exemptions(tally.ledger, context)
        return ()

    def _record_worst_latency(self, context: CheckContext) -> Iterable[Draft]:
        """Record the worst latency of a level's budgeted routes, over every uplink and equally short path."""
        if context.latencies is None:
            return ()
        tally = self._tally
        tally.slowest_ms = max(tally.slowest_ms, context.latencies.slowest_ms(), context.slowest_uplink_ms)
        tied_paths = context.longest_paths if self.request.selects(_BUDGET_NEEDS_TIE) else None
        if tied_paths is not None:
            tally.slowest_ms = max(tally.slowest_ms, float(tied_paths.found.slowest * tied_paths.model.unit))
        return ()

    def _check_unprotected(self) -> Iterator[Draft]:
        """Report the entries of ``unprotected`` that excuse nothing."""
        if self.context.topology.unprotected and self.request.selects("MOM205"):
            from momlint.analysers.routed.diagnosis.idle_unprotected import idle_entries

            yield from self._run_unrelated("MOM205", partial(idle_entries, self._level_contexts))

    def _queue_budgets(self) -> None:
        """Queue the results about budgets for z3. Their rules measure the paths themselves, without a query."""
        from momlint.analysers.routed.accounting import confirm_budgets

        if self._checks_budgets():
            for context, drafts in zip(self._level_contexts, self._budget_drafts, strict=True):
                confirm_budgets(context, drafts)

    def _checks_budgets(self) -> bool:
        """Return whether the topology has budgets, and all the rules that they need are selected."""
        needed: set[str] = set()
        for topic in self.context.topology.topics:
            if topic.has_latency_budget:
                needed.update((_LATENCY_EXCEEDED, _LATENCY_MISSING, _BUDGET_NEEDS_TIE))
            if topic.max_hops is not None:
                needed.update((_HOPS_EXCEEDED, _BUDGET_NEEDS_TIE))
        return bool(needed) and all(self.request.selects(code) for code in needed)

    def _check_custom_rules(self) -> Iterator[Draft]:
        """Run the rules that the user has defined."""
        for custom_rule in self.request.policies:
            if self.request.selects(custom_rule.code):
                from momlint.analysers.routed import policies

                yield from self._run_unrelated(custom_rule.code, partial(policies.find, custom_rule))

    def _check_spec_syntax(self) -> Iterator[Draft]:
        """Report the specifications that cannot be parsed."""
        if self.context.topology.specs and self.request.selects("MOM102"):
            from momlint.analysers.temporal.reading import unreadable

            yield from unreadable(self.context.topology)

    def _confirm(self) -> None:
        """Let z3 repeat the queued queries.

        Those take the next hops as given, and would miss a bug in computing them. If momlint has computed some, and the
        rules found no lost message, z3 therefore also proves delivery from the topology itself. If that is too costly,
        the verdict says that z3 confirmed the result "for precomputed paths".
        """
        from momlint.analysers.routed.second_opinion import confirm_delivery

        announce_step("confirming the results")
        self.context.ask.settle(has_failed=self._has_failed)
        confirm_delivery(self._level_contexts, self._silent)

    def _run_unrelated(self, code: str, check: RoutingCheck) -> list[Draft]:
        """Run a rule on which no requirement depends. If it is undecided, the requirements stay decided."""
        before = len(self.context.ask.undecided)
        drafts = run_rule(code, check, self.context, self.request)
        self._tally.unrelated += self.context.ask.undecided[before:]
        return drafts

    def _note_failure(self, drafts: Sequence[Draft]) -> None:
        if not self._has_failed:
            self._has_failed = any(self.request.fails_run(draft) for draft in drafts)


def _decide_delivery(context: CheckContext) -> Iterable[Draft]:
    context.decide_delivery()
    return ()


def _of_topology(check: Check, context: CheckContext) -> Iterable[Draft]:
    return check(context.topology)


class _UndecidedAnalysis:
    """The analysis of a topology whose next hops are too many, or could not be built within the time limit."""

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
        draft = undecided_finding(topology.place, phrase("whether-topology-correct"), self._reason, self._request)
        outcome = Outcome(
            Summary(brokers=len(topology.brokers), links=len(topology.links), topics=len(topology.topics), undecided=1),
            Proof(requirements=ledger.records(self._loaded)),
            [replace(draft, help=self._advice or draft.help)],
        )
        if self._request.certificate_folder is not None:
            outcome.uncertified.append(f"{self._loaded.source.file}: the check was undecided")
        return outcome

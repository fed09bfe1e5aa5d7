"""Runs the checks of a bridged topology in order, and collects their findings and counts.

`BridgedAnalyser` implements `momlint.analysers.interface`. `_BridgedAnalysis.drafts` lists the checks. Each one runs
under its own time limit, and records in the ledger which requirements it finds violated or leaves undecided.

`lowering` lists the requirements, whether entries of ``topics`` or the two lists state them. A colour is a named
failure scenario.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Literal, TypeAlias

from momlint.analysers.bridged.asking import DISAGREEMENT, CheckRunner
from momlint.analysers.bridged.claims import forbidden_claims, survival_claims
from momlint.analysers.bridged.credits import credits_of
from momlint.analysers.bridged.requirement_keys import skipped_keys
from momlint.analysers.bridged.unanswered import unanswered
from momlint.analysers.interface import Analysis, FleetServices, Outcome, Request
from momlint.analysers.ledger import Ledger
from momlint.analysers.scopes import specifications_without_failures
from momlint.analysers.stopping import stopped_analysis
from momlint.base.clock import with_timer_paused
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.findings import CheckedRequirement, Draft, Problem, Proof, Summary
from momlint.findings.verdict import Property

if TYPE_CHECKING:
    from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
    from momlint.analysers.bridged.loops.advice import Adviser
    from momlint.analysers.bridged.model.form import Relay
    from momlint.analysers.bridged.propagation.outcomes import Outcomes
    from momlint.findings import Place
    from momlint.model.topology.load import LoadedTopology

#: The default time limit per query, in seconds.
SECONDS = 60.0
_UNFINISHED = "the search did not follow all published messages"
#: The subject of a check, the check, and the keys of the entries of ``topics`` that need it.
_Part: TypeAlias = tuple[str, Callable[[], Iterable[Draft]], Iterable[str] | None]


class BridgedAnalyser:
    """The analyser for bridged topologies. Implements `momlint.analysers.interface.Analyser`."""

    name = "relayed"
    section = "brokers"

    def claims(self, loaded: LoadedTopology) -> bool:
        """Return whether the topology has brokers and ``routing: {protocol: relay}``."""
        topology = loaded.topology
        return topology is not None and bool(topology.brokers) and topology.protocol == "relay" and not loaded.content

    def complete(self, loaded: LoadedTopology, services: FleetServices) -> str | None:
        """Return None, because a bridged topology has no external tables to load."""
        del loaded, services
        return None

    def analyse(self, loaded: LoadedTopology, request: Request) -> Analysis:
        """Return an analysis of the topology. Its queries run when the findings are requested."""
        return stopped_analysis(loaded, request, partial(_refused_cycles, loaded)) or _BridgedAnalysis(loaded, request)


def _refused_cycles(loaded: LoadedTopology) -> list[Draft]:
    from momlint.analysers.bridged.loops.leaf_nodes import refused_cycles

    return refused_cycles(loaded)


def check_only_requirements(loaded: LoadedTopology, request: Request) -> tuple[CheckedRequirement, ...]:
    """Check the entries of ``topics`` in normal operation and after failures, without the search for other faults."""
    return _BridgedAnalysis(loaded, request).only_requirements()


class _BridgedAnalysis:
    """One run of the checks. A *draft* is a finding whose source location is not resolved yet.

    The methods import their checks when they run, so that a topology loads only the modules that it needs.
    """

    def __init__(self, loaded: LoadedTopology, request: Request) -> None:
        assert loaded.topology is not None
        self.loaded = loaded
        self.topology = loaded.topology
        self.request = request
        self.ledger = Ledger()
        self._questions = CheckRunner(request.timeout or SECONDS, self.ledger)
        self.ask = self._questions.ask
        self.undecided, self.disagreements = self._questions.undecided, self._questions.disagreements
        self.outcomes: Outcomes | None = None
        #: The result for the requirements in normal operation, unless a limit has ended their check.
        self.verdict: DeliveryVerdict | None = None
        self._is_stopped = False
        self.required_routes = 0
        self._slowest_ms = 0.0
        #: The number of failure scenarios.
        self.scenarios = 0
        self._scenario_description = ""
        self.durable_routes = 0
        self.writable_stores = 0
        self._domain_outages: list[str] = []
        #: The conditions that the clusters of the required stores assume, and those that the clients' links replace.
        self.assumed: set[str] = set()
        self._settled: frozenset[str] = frozenset()
        #: The MOM816 problems, each of which makes the result incomplete.
        self.gaps: list[Problem] = []
        self._delivery_drafts: list[Draft] = []
        #: The entries of ``topics`` that name clients, by key.
        self._with_clients = {topic.name: topic for topic in self.topology.topics if topic.clients}
        #: The number of specifications that were decided, and of those that the solver or NuSMV confirmed.
        self._specifications = self._confirmed_specifications = 0

    def drafts(self) -> Iterator[Draft]:
        """Yield the findings of the selected rules."""
        if not self._has_messages_to_follow:
            return
        from momlint.analysers.bridged.loops import diagnosis
        from momlint.analysers.bridged.loops.advice import Adviser
        from momlint.analysers.bridged.loops.leaf_nodes import check_leaf_nodes

        request, outcomes = self.request, self._new_outcomes()
        if request.only_delivery is not None:
            colours = request.only_delivery
            yield from self.ask(phrase("delivery-check"), lambda: self._undelivered(outcomes, colours), None) or ()
            return

        # Follow all messages first. If the search and the solver disagree, no later result can be trusted.
        earlier_disagreements = len(self.disagreements)
        self.ask(phrase("propagation-check"), lambda: self._find_faults(outcomes))
        if len(self.disagreements) > earlier_disagreements:
            self.ledger.leave_undecided(DISAGREEMENT)
            return
        self.outcomes = outcomes

        # `looping` and `duplicating` name the connections that have a finding, so that later checks skip them.
        adviser = Adviser(self.loaded, outcomes, finds_repairs=not request.is_trial)
        leaf_nodes = check_leaf_nodes(outcomes.relay, is_deployed=self.loaded.configuration is not None)
        self.assumed |= leaf_nodes.assumed
        loop_drafts, looping = diagnosis.loops(outcomes, adviser, leaf_nodes.reported)
        looping |= leaf_nodes.reported
        yield from (*leaf_nodes.drafts, *self.selected(loop_drafts))
        if request.is_trial and loop_drafts:
            self._is_stopped = True
            return
        duplicate_drafts, duplicating = diagnosis.duplicates(outcomes, adviser, looping)
        yield from self.selected(duplicate_drafts)

        parts = [*self._filter_checks(outcomes, adviser, looping | duplicating), *self._delivery_checks(outcomes)]
        for subject, part, needed_by in parts:
            yield from self.selected(self._questions.findings(subject, part, needed_by))
        if outcomes.finished and not (request.is_replay and self._delivery_drafts):
            yield from self.selected(self._failures(outcomes, looping, duplicating))
        if self.topology.takeover_places:
            from momlint.analysers.bridged.fault_tolerance.failed_targets import failed_targets

            check = partial(failed_targets, self.topology)
            yield from self.selected(self._questions.findings(phrase("standby-check"), check, ()))
        if self.topology.unprotected and self.verdict is not None:
            from momlint.analysers.bridged.fault_tolerance.unprotected import idle_entries

            yield from self.selected([*idle_entries(outcomes.relay, outcomes.listed.required)])
        yield from self.selected(self._stores(outcomes))
        yield from self.selected(self._mistyped(outcomes))
        if self.topology.specs:
            yield from self.selected(self._check_specifications(outcomes))
        for policy in self.request.policies:
            if self.request.selects(policy.code) and policy.speaks_of(self.topology.topics):
                from momlint.analysers.bridged.policies import check_policy

                yield from check_policy(policy, outcomes, self._questions)

    def _filter_checks(self, outcomes: Outcomes, adviser: Adviser, reported: set[str]) -> list[_Part]:
        """Return the checks of loop prevention and link filters. `reported` names the connections with a finding."""
        from momlint.analysers.bridged import filters

        def where(place: Place) -> object:
            return self.loaded.locate(place)[:2]

        parts: list[_Part] = []
        if outcomes.whole and not self.request.is_replay:
            parts += [
                (phrase("loop-prevention-check"), lambda: self._guarded_loops(outcomes, adviser, reported), ()),
                (phrase("unused-filter-check"), lambda: filters.dead_filters(outcomes, where), ()),
            ]
        parts.append((phrase("rewrite-check"), lambda: filters.misdirected(outcomes, where), ()))
        parts.append((phrase("wildcard-check"), lambda: self._other_syntax(outcomes.relay), None))
        return parts

    def _guarded_loops(self, outcomes: Outcomes, adviser: Adviser, reported: set[str]) -> Iterator[Draft]:
        """Yield the cycles that a guard ends. The proof assumes the guards of the deliberate ones."""
        from momlint.analysers.bridged.loops.diagnosis import GUARD_CONDITIONS, guarded_loops

        for draft in guarded_loops(outcomes, adviser, reported, are_deliberate=self.loaded.configuration is None):
            if draft.noted:
                self.assumed.add(GUARD_CONDITIONS[str(draft.data["guard"])])
            yield draft

    def _delivery_checks(self, outcomes: Outcomes) -> list[_Part]:
        """Return the checks of subscriptions and requirements that apply to the topology."""
        parts: list[_Part] = [(phrase("requirement-check"), lambda: self._requirements(outcomes), None)]
        if outcomes.finished:
            subscribing = [topic.name for topic in self.topology.topics if not topic.publishers]
            parts.append((phrase("delivery-check"), lambda: self._unused_ends(outcomes), subscribing))
            if self.request.selects("MOM501"):
                parts.append((phrase("single-failure-check"), lambda: self._single_points(outcomes), ()))
        elif self._has_scenarios:
            self.ledger.leave_undecided(_UNFINISHED)
        if self.topology.topics:
            parts.append((phrase("key-check"), lambda: self._impossible_keys(outcomes.relay), None))
        if timed := [topic.name for topic in self.topology.topics if topic.has_latency_budget]:
            parts.append((phrase("requirement-check"), lambda: self._latencies(outcomes), timed))
        if self.topology.topics and outcomes.relay.has_demand_links:
            parts.append((phrase("lone-subscriber-check"), lambda: self._lone_subscribers(outcomes), None))
        if self._with_clients:
            parts.append((phrase("client-check"), lambda: self._clients(outcomes.relay), self._with_clients))
        if durable := self._durable_keys:
            parts.append((phrase("durability-check"), lambda: self._durability(outcomes), durable))
        if self._has_restarts:
            parts.append((phrase("restart-check"), lambda: self._restarts(outcomes), durable))
        return parts

    def only_requirements(self) -> tuple[CheckedRequirement, ...]:
        """Return the result of `check_only_requirements`."""
        from momlint.analysers.bridged.fault_tolerance.failures import record_tolerated
        from momlint.analysers.bridged.fault_tolerance.survival import Survival
        from momlint.analysers.bridged.model.scenarios import colours_of

        outcomes = self._new_outcomes()
        self._other_syntax(outcomes.relay)
        verdict = self.ask(phrase("requirement-check"), lambda: self._normally(outcomes), None)
        survival = Survival(outcomes, outcomes.pruner, verdict, (), self.ledger)

        def run(subject: str, check: Callable[[], object], needed_by: Iterable[str] | None = None) -> None:
            # `ask` takes None for a timeout, so wrap the result in a list.
            self.ask(subject, lambda: [check()], needed_by)

        if self._durable_keys:
            run(phrase("durability-check"), lambda: self._durability(outcomes), self._durable_keys)
        if self._has_restarts:
            run(phrase("restart-check"), lambda: self._restarts(outcomes), self._durable_keys)
        colours = colours_of(outcomes.relay) if survival.requirements else ()
        for scenario in colours:
            if scenario.colour is not None and scenario.failed:
                # The copy caches the topology of the colour, which is then freed.
                check = partial(survival.record_colour, replace(scenario))
                run(phrase("colour-check", colour=scenario.colour.name), check)
        if self.topology.tolerate is not None:
            run(phrase("tolerance-check"), lambda: survival.count_tolerated(with_subscriptions=False))
            run(phrase("tolerance-check"), lambda: record_tolerated(outcomes, survival))
        self.ledger.leave_undecided(phrase("search-too-large"), survival.undecided)
        self._stores(outcomes)
        self._questions.record_overdue()
        return self.ledger.records(self.loaded)

    def _new_outcomes(self) -> Outcomes:
        from momlint.analysers.bridged.model.form import relay_of
        from momlint.analysers.bridged.propagation.outcomes import Outcomes

        request = self.request
        outcomes = Outcomes(relay_of(self.topology), request.engine, request.solver, request.timeout, request.spread)
        outcomes.queries.undecided, outcomes.limits = self.undecided, self._questions.limits
        if request.is_trial:
            outcomes.limit_confirmations()
        outcomes.skipped_keys = skipped_keys(self.loaded, request)
        self.ledger.leave_unchecked("the run left out this requirement", outcomes.skipped_keys)
        return outcomes

    @property
    def _has_messages_to_follow(self) -> bool:
        """Return whether the topology has a link, or states anything about its messages or failures."""
        topology = self.topology
        has_interest = topology.subscriptions is not None or topology.publications is not None
        has_claims = topology.topics or topology.specs or self.request.policies
        return bool(topology.links or has_interest or has_claims or self._has_scenarios)

    @property
    def _has_scenarios(self) -> bool:
        return self.topology.colours_declared or self.topology.tolerate is not None

    @property
    def _has_restarts(self) -> bool:
        return bool(self.topology.tolerate and self.topology.tolerate.restarts and self._durable_keys)

    @property
    def _durable_keys(self) -> list[str]:
        return [topic.name for topic in self.topology.topics if topic.durable]

    def _other_syntax(self, relay: Relay) -> list[Draft]:
        """Return MOM806. A requirement with such a filter covers only a literal topic, so the result is incomplete."""
        from momlint.analysers.bridged.filters import other_syntax

        drafts = list(other_syntax(relay))
        required = (draft for draft in drafts if draft.place.section in ("topics", "specs"))
        self.gaps += (self.loaded.problem(replace(draft, code="MOM816")) for draft in required)
        places = {draft.place for draft in drafts}
        topics = self.topology.topics if places else ()
        keys = [topic.name for topic in topics if topic.place.key in places or topic.arrives_as_place in places]
        self.ledger.leave_unchecked("its filter uses the wildcards of another protocol", keys)
        return drafts

    def _unused_ends(self, outcomes: Outcomes) -> list[Draft]:
        """Return the findings about the subscriptions that receive nothing, or a part, and the unheard publications."""
        from momlint.analysers.bridged.deliveries.list_findings import list_findings

        drafts = list_findings(outcomes, self.verdict, self._delivery_drafts, self.ledger)
        self._delivery_drafts = [*self._delivery_drafts, *drafts]
        return drafts

    def _single_points(self, outcomes: Outcomes) -> Iterable[Draft]:
        from momlint.analysers.bridged.fault_tolerance.resilience import single_points

        return () if self.verdict is None else single_points(outcomes, self.verdict)

    def _normally(self, outcomes: Outcomes, into: DeliveryVerdict | None = None) -> DeliveryVerdict:
        """Return the verdict on the requirements in normal operation. See `Survival.normally` for `into`."""
        from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
        from momlint.analysers.bridged.fault_tolerance.survival import Survival

        listed, why = outcomes.listed, phrase("search-too-large")
        self.ledger.share(listed.parts, listed.routes, listed.heard)
        if listed.is_partial:
            self.undecided.append((phrase("delivery-check"), why))
            self.ledger.leave_undecided(why)
        survival = Survival(outcomes, outcomes.pruner, DeliveryVerdict(outcomes.relay), (), self.ledger)
        verdict = survival.normally(into)
        self.undecided += ((phrase("requirement-key-check", key=key), why) for key in survival.undecided)
        self.ledger.leave_undecided(why, survival.undecided)
        return verdict

    def _requirements(self, outcomes: Outcomes) -> list[Draft]:
        """Return the findings about the requirements in normal operation."""
        from momlint.analysers.bridged.deliveries.delivery import DeliveryVerdict
        from momlint.analysers.bridged.deliveries.requirement_findings import requirement_drafts

        partial_verdict, earlier_disagreements = DeliveryVerdict(outcomes.relay), len(self.disagreements)
        self.verdict = self.ask(phrase("requirement-check"), lambda: self._normally(outcomes, partial_verdict), None)
        if len(self.disagreements) > earlier_disagreements:
            return []
        self._delivery_drafts = with_timer_paused(lambda: [*requirement_drafts(self.verdict or partial_verdict)])
        if self.verdict is not None:
            self.required_routes = sum(map(self.ledger.routes_of, self.topology.topics))
        else:
            for draft in self._delivery_drafts:
                self.ledger.violate(draft.code, draft.affected.topics if draft.affected else ())
        return self._delivery_drafts

    def _latencies(self, outcomes: Outcomes) -> list[Draft]:
        from momlint.analysers.bridged.deliveries.latency_summary import summarise_latencies

        summary = summarise_latencies(outcomes.relay, outcomes.listed.required)
        self._slowest_ms = summary.slowest_ms
        self.assumed |= summary.assumed
        return summary.drafts

    def _lone_subscribers(self, outcomes: Outcomes) -> Iterator[Draft]:
        from momlint.analysers.bridged.deliveries.lone_subscribers import lone_drafts

        return lone_drafts(outcomes, self.loaded, self._delivery_drafts, self.ledger)

    def _impossible_keys(self, relay: Relay) -> Iterator[Draft]:
        from momlint.analysers.bridged.deliveries.doubts import impossible_keys

        return impossible_keys(relay)

    def _clients(self, relay: Relay) -> Iterator[Draft]:
        """Record what the proof assumes of the required clients, and yield the doubts that their settings raise."""
        from momlint.analysers.bridged.deliveries.client_assumptions import required_clients, settled_by_clients
        from momlint.analysers.bridged.deliveries.doubts import ClientDoubts
        from momlint.analysers.bridged.model.client_links import ClientLinks

        links = ClientLinks(relay)
        doubts = ClientDoubts(relay, links)
        self._settled = settled_by_clients(self.topology)
        for key, topic in self._with_clients.items():
            self.ledger.clients[key] = required_clients(topic, self.topology, links.names)
            yield from doubts.of(topic)

    def _undelivered(self, outcomes: Outcomes, colours: Collection[str]) -> list[Draft]:
        """Return the findings about delivery in normal operation and in some colours, without the other checks."""
        from momlint.analysers.bridged.fault_tolerance.survival import Survival
        from momlint.analysers.bridged.model.scenarios import colours_of

        self._requirements(outcomes)
        has_subscriptions = not all(need.required for need in outcomes.relay.wanted)
        if has_subscriptions or outcomes.listed.expected or outcomes.listed.starved:
            outcomes.find_faults()
            if not outcomes.finished:
                self.ledger.leave_undecided(_UNFINISHED)
                return []
            self._unused_ends(outcomes)
        self._other_syntax(outcomes.relay)
        drafts = [*self._delivery_drafts, *(self._clients(outcomes.relay) if self._with_clients else ())]
        if colours:
            for scenario in colours_of(outcomes.relay):
                if scenario.colour is not None and scenario.colour.name in colours:
                    survival = Survival(outcomes, outcomes.pruner, self.verdict, drafts, self.ledger)
                    drafts += survival.in_colour(scenario)
                    self.ledger.leave_undecided(phrase("search-too-large"), survival.undecided)
        failing = (colour for colour in self.topology.colours if colour.has_failures)
        if self.topology.tolerate is not None or any(colour.name not in colours for colour in failing):
            self.ledger.leave_unchecked("the run left out some failure scenarios")
        self.ledger.leave_unchecked("the run left out `durable`", self._durable_keys)
        return drafts

    def _failures(self, outcomes: Outcomes, looping: set[str], duplicating: set[str]) -> list[Draft]:
        """Return the findings that exist only after a failure or a failover, or under other picks of addresses."""
        if not (self._has_scenarios or any(link.alternatives for link in self.topology.links)):
            return []
        from momlint.analysers.bridged.fault_tolerance.failures import Failures

        reported, index = self._delivery_drafts, self.loaded.index
        failures = Failures(outcomes, self.verdict, reported, looping, duplicating, topology=index, ledger=self.ledger)
        for subject, check in failures.first_checks():
            self.ask(subject, check)
        for subject, check in failures.checks(self.request.spread, self.request.fails_run):
            self.ask(subject, check, lambda: failures.open_keys)
        for subject, check in failures.last_checks(with_single_moves=not self.request.is_replay):
            self.ask(subject, check)
        if self.topology.assumes_returns:
            self.assumed.add("links-return")
        self.undecided[:] = dict.fromkeys(self.undecided)
        self.scenarios, self._scenario_description = failures.scenarios, failures.description
        return failures.drafts

    def _stores(self, outcomes: Outcomes) -> list[Draft]:
        """Return the findings about the stores that the requirements need."""
        has_domains = self.topology.tolerate is not None and self.topology.tolerate.domain_counts
        if not ((self.topology.clusters or has_domains) and self.topology.topics):
            return []
        from momlint.analysers.bridged.storage.store_check import StoreCheck

        check = StoreCheck(outcomes, self.ledger)
        self.ask(phrase("store-check"), check.at_ends, None)
        self.ask(phrase("store-detour-check"), partial(check.on_the_way, self.request.spread), None)
        if has_domains:
            self.ask(phrase("domain-check"), check.in_domains, None)
            self._domain_outages = check.domain_outages
        self.writable_stores, drafts = check.writable, check.drafts()
        self.assumed |= check.assumed
        self.gaps += (self.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
        return drafts

    def _mistyped(self, outcomes: Outcomes) -> list[Draft]:
        """Return MOM834 for the entries whose ``never`` is not violated."""
        topics = [topic for topic in self.topology.topics if topic.forbids and topic.publishers]
        topics = [topic for topic in topics if not self.ledger.violates(topic.name, "MOM819")]
        if all(topic.name in outcomes.skipped_keys for topic in topics):
            return []
        from momlint.analysers.bridged.deliveries.mistyped import mistyped_keys

        return self._questions.hints(lambda: mistyped_keys(outcomes.relay, topics))

    def _check_specifications(self, outcomes: Outcomes) -> list[Draft]:
        from momlint.analysers.bridged.specifications.spec_checks import SpecificationChecks

        checks = SpecificationChecks(self.request, self.request.timeout or SECONDS, self.ask, self.undecided)
        drafts = [*checks.drafts(outcomes)]
        self._specifications, self._confirmed_specifications = checks.decided, checks.confirmed
        return drafts

    def _durability(self, outcomes: Outcomes) -> list[Draft]:
        """Return the findings about `durable`. The links that may lose messages make the result incomplete."""
        from momlint.analysers.bridged.storage.durability import check_durability
        from momlint.analysers.bridged.storage.moved_backlogs import check_moved_backlogs

        configured = self.loaded.link_durability()
        relay, durable = outcomes.relay, outcomes.listed.durable
        self.durable_routes, drafts = check_durability(relay, durable, configured, outcomes.cross_check, self.ledger)
        self.gaps += (self.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
        stranded, assumed = check_moved_backlogs(relay, durable, configured, outcomes.cross_check, self.ledger)
        self.assumed |= assumed
        return [*drafts, *stranded]

    def _restarts(self, outcomes: Outcomes) -> list[Draft]:
        """Return the findings about restarts. The stores that may lose messages make the result incomplete."""
        from momlint.analysers.bridged.storage.restarts import check_restarts

        configured = self.loaded.link_durability()
        relay, durable = outcomes.relay, outcomes.listed.durable
        drafts, assumed = check_restarts(relay, durable, configured, outcomes.cross_check, self.ledger)
        self.assumed |= assumed
        self.gaps += (self.loaded.problem(draft) for draft in drafts if draft.code == "MOM816")
        return drafts

    def _find_faults(self, outcomes: Outcomes) -> Literal[True]:
        """Search for loops and duplicates. Return True, because `ask` takes None for a timeout."""
        outcomes.find_faults()
        return True

    def selected(self, drafts: list[Draft]) -> Iterator[Draft]:
        """Yield findings with their examples marked. Keep those of disabled rules, because they affect the verdict."""
        if self.outcomes is not None and any(map(self.request.fails_run, drafts)):
            self.outcomes.limit_confirmations()
        is_reduced = self.outcomes and (self.outcomes.reduction or self.outcomes.classes.merges)
        if self._with_clients:
            drafts = self._about_clients(drafts)
        for draft in drafts:
            yield _with_examples(draft) if is_reduced else draft

    def _about_clients(self, drafts: list[Draft]) -> list[Draft]:
        """Name the clients in some findings. Unknown rights of a forbidden client make the result incomplete."""
        from momlint.analysers.bridged.deliveries.client_findings import with_client_names

        self.gaps += (
            self.loaded.problem(draft) for draft in drafts if draft.code == "MOM816" and "client" in draft.data
        )
        return [with_client_names(draft, self._with_clients, self.topology) for draft in drafts]

    def disagreed(self, code: str, error: ReplayError) -> None:
        """Record an engine disagreement for `outcome` to report."""
        self.disagreements.append((phrase("rule-result", code=code), str(error)))

    def outcome(self, found: Collection[str]) -> Outcome:
        """Return the summary counts, MOM901 for undecided queries and MOM902 for engine disagreements."""
        del found
        self._questions.record_overdue()
        topology = self.topology
        classes = self.outcomes.queries.asked if self.outcomes is not None else 0
        confirmed = self.outcomes.queries.confirmed if self.outcomes is not None else 0
        # Bindings are not requirements, but one that a topology file lists must not miss a declared publication.
        has_loss = self.loaded.configuration is None and any(draft.code == "MOM803" for draft in self._delivery_drafts)
        has_subscriptions = bool(topology.links) and any(
            has_loss or not interest.local for interest in topology.subscriptions or ()
        )
        by_nusmv = self._confirmed_specifications if self.request.engine == "nusmv" else 0
        confirmed += self._confirmed_specifications
        engines = {"graph": True, "smt": confirmed - by_nusmv, "ctl": self._specifications, "nusmv": by_nusmv}
        claims = forbidden_claims(topology)
        survivors = survival_claims(
            topology, self.durable_routes, self.writable_stores, has_restarts=self._has_restarts
        )
        has_failures = self.scenarios or self._domain_outages
        has_budget = any(topic.has_latency_budget or topic.max_hops is not None for topic in topology.topics)
        checked = {
            Property.LOOP_FREEDOM: topology.links,
            Property.DUPLICATE_FREEDOM: topology.links,
            Property.DELIVERY: has_subscriptions or self.required_routes,
            Property.DURABILITY: self.durable_routes,
            Property.FORBIDDEN_DELIVERY: claims,
            Property.FAULT_TOLERANCE: has_failures and (has_subscriptions or self.required_routes),
            Property.BUDGETS: self.required_routes and has_budget,
            Property.SPECIFICATIONS: self._specifications,
        }
        return Outcome(
            Summary(
                brokers=len(topology.brokers),
                links=len(topology.links),
                colours=len(topology.colours) if topology.colours_declared else 0,
                topics=len(topology.topics),
                undecided=len(self.undecided),
            ),
            Proof(
                engines=tuple(engine for engine, is_used in engines.items() if is_used),
                questions=classes + self._specifications,
                decided_twice=confirmed,
                unconfirmed=tuple(self.outcomes.queries.left_out if self.outcomes is not None else ()),
                specifications=self._specifications,
                specifications_without_failures=specifications_without_failures(topology),
                bridged=int(bool(topology.links)),
                with_subscriptions=int(has_subscriptions),
                with_delivery=int(has_subscriptions or bool(topology.links and self.required_routes)),
                required_routes=self.required_routes,
                slowest_ms=self._slowest_ms,
                scenarios=self.scenarios,
                scenario_descriptions=frozenset([self._scenario_description] if checked[Property.DELIVERY] else []),
                domain_outages=dict.fromkeys(self._domain_outages, self.required_routes),
                exempt_routes=self.ledger.exempt.total(),
                exemptions=tuple(self.ledger.exemptions),
                requirements=self.ledger.records(self.loaded),
                claims=claims | survivors,
                assumed=dict.fromkeys(sorted(self.assumed - self._settled), 0),
                checked=frozenset(name for name, is_checked in checked.items() if is_checked),
                credits=credits_of(
                    (name for name, is_checked in checked.items() if is_checked),
                    self.outcomes,
                    self.request.engine,
                    specifications=self._specifications,
                    confirmed=self._confirmed_specifications,
                ),
                gaps=tuple(self.gaps),
            ),
            unanswered(topology.place, self.undecided, self.disagreements),
            is_stopped=self._is_stopped,
        )


def _with_examples(draft: Draft) -> Draft:
    """Mark the data that comes from the witness as an example. A search without reductions may choose other values."""
    chosen = [key for key in ("topic", "source") if key in draft.data and getattr(draft.witness, key, None) is not None]
    return replace(draft, examples=tuple(chosen))


BRIDGED = BridgedAnalyser()

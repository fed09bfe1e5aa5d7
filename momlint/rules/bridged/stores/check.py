"""Checks that the stores which the requirements need stay writable, in normal operation and after failures.

For example, a Kafka topic with three replicas and a minimum of two stops when two of its brokers fail. `at_ends` checks
the stores of the publishers and subscribers, `on_the_way` those between them, and `in_domains` Kubernetes' failures.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Iterator
from dataclasses import dataclass, field
from enum import Enum, auto
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.findings import Draft
from momlint.model.bridged.requirements import Requirement, requirements_of
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.topology.resolved import Topic
from momlint.prove.bridged.confirm import Engines
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.stores.detours import Detours, Stoppers, TrialSpread, trials_of
from momlint.prove.bridged.stores.routes import Situation, StoreAvailability, situations_of
from momlint.prove.conclusions import Ledger
from momlint.rules.bridged.stores.clusters import DesignFindings, StoppedStore, StoreFindings

if TYPE_CHECKING:
    from momlint.rules.bridged.stores.domains import DomainCheck
    from momlint.rules.bridged.stores.streams import StreamFindings


class _Writability(Enum):
    """Whether a store stays writable, if no failure is known to stop it."""

    PROVED = auto()
    UNKNOWN = auto()


@dataclass(slots=True)
class _Use:
    """A store, and the requirements that need it."""

    held: ClusterStore
    topics: dict[str, Topic] = field(default_factory=dict)


class StoreCheck:
    """The check of one topology's stores. It fills the `ledger`."""

    def __init__(self, outcomes: Outcomes, ledger: Ledger) -> None:
        #: Whether each required store in a cluster of several members survives all declared failures, by its identity.
        self.writable: dict[Hashable, bool] = {}
        #: The conditions that the clusters of the required stores assume.
        self.assumed: set[str] = set()
        #: Describes the failures of machines and zones, and the drains, that were checked.
        self.domain_outages: list[str] = []
        #: The required stores of the declared clusters, one for each value of `ClusterStore.numbers`.
        self.designed: dict[Hashable, ClusterStore] = {}
        self._domains: DomainCheck | None = None
        self._stream_findings: StreamFindings | None = None
        self._outcomes, self._ledger = outcomes, ledger
        self._net = net = outcomes.net
        self._required = RequiredStores(net)
        engines = Engines(outcomes.engine, outcomes.solver, outcomes.timeout)
        self._judge = StoreAvailability(net.topology, engines, outcomes.queries)
        self._findings = DesignFindings(net, ledger) if self._required.are_designed else StoreFindings(net, ledger)

    def drafts(self) -> list[Draft]:
        """Return the findings so far."""
        drafts = self._findings.drafts()
        if self._stream_findings is not None:
            drafts += self._stream_findings.drafts()
        if self._domains is None:
            return drafts
        # A store with too few copies fails under several keys, and needs one change.
        known = {*map(_advice_for_store, drafts)}
        return drafts + [draft for draft in self._domains.drafts if _advice_for_store(draft) not in known]

    def at_ends(self) -> bool:
        """Check the stores at the ends of the required routes. Raises `TooLarge` or `ReplayError`."""
        clusters = self._net.topology.clusters
        #: The first situation that stops or may stop a store, by all that decides it.
        decided: dict[Hashable, StoppedStore | _Writability] = {}
        writable: dict[Hashable, bool] = {}
        for number, (uses, situations) in enumerate(self._uses()):
            has_failures = any(situation.outage.brokers or situation.outage.groups for situation in situations)
            outages = [situation.outage for situation in situations]
            for identity, use in uses.items():
                held, key = use.held, (number, use.held.kind)
                self._findings.require(held, outages)
                if self._required.are_designed and held.store.is_topic:
                    self.designed.setdefault(held.numbers, held)
                if key not in decided:
                    decided[key] = self._decide(held, situations)
                    self.assumed.update(clusters[held.cluster].assumes)
                result = decided[key]
                if isinstance(result, StoppedStore):
                    self._findings.add(result._replace(held=held), use.topics.values())
                elif result is _Writability.UNKNOWN:
                    self._findings.doubt(held, self._judge.unknown(held), use.topics.values())
                if has_failures and len(clusters[held.cluster].members) > 1 and not held.store.holds_nothing:
                    writable[identity] = result is _Writability.PROVED and writable.get(identity, True)
        self.writable = writable
        if self._may_share_machines():
            self.assumed.add("separate-machines")
        return True

    def on_the_way(self, spread: TrialSpread | None = None) -> bool:
        """Check the routes without the links that stopped stores take with them. Raises `TooLarge` or `ReplayError`."""
        if self._required.are_streams:
            return True  # A NATS route has only one path, so `at_ends` has checked the streams on its way.
        stoppers = Stoppers(self._net, self._judge, self._situations)
        stoppers.collect(self._requirements, self._required)
        self.assumed.update(stoppers.assumed)
        self.designed |= stoppers.passed
        for held in stoppers.surviving.values():
            self._findings.require(held, stoppers.outages)
        if stoppers.may_stop:
            search = Detours(self._outcomes, self._ledger, self._findings, stoppers)
            search.run(trials_of(self._outcomes, stoppers), spread)
        return True

    def in_domains(self) -> bool:
        """Check ``machines``, ``zones`` and ``drains``. Raises `TooLarge` or `ReplayError`."""
        from momlint.rules.bridged.stores.domains import DomainCheck

        self._domains = check = DomainCheck(self._outcomes, self._ledger, self._requirements, self._required)
        check.run((use.held, use.topics.values()) for use in self._usual.values())
        self.assumed |= check.assumed
        self.domain_outages = check.checked
        return True

    def _may_share_machines(self) -> bool:
        """Return whether only ``brokers`` is required of a cluster whose members may share a machine."""
        tolerate, clusters = self._net.topology.tolerate, self._net.topology.clusters
        if tolerate is None or not tolerate.brokers or tolerate.machines or tolerate.zones:
            return False
        used = (clusters[number] for number in {use.held.cluster for use in self._usual.values()})
        placed = [cluster for cluster in used if cluster.placement is not None]
        if not placed:
            return False
        from momlint.prove.stores.domains import DomainOutage, on_separate_machines

        return any(on_separate_machines(cluster, DomainOutage("machines")).failure for cluster in placed)

    @cached_property
    def _requirements(self) -> list[Requirement]:
        """Return the entries of this level. Beside declared clusters, the derived requirements count too."""
        if self._required.are_designed:
            return self._outcomes.listed.required
        return [entry for entry in requirements_of(self._net) if self._outcomes.has_entry(entry.topic.name)]

    @cached_property
    def _usual(self) -> dict[Hashable, _Use]:
        """Return the stores that the requirements need before any takeover, by their identity."""
        usual: dict[Hashable, _Use] = {}
        for requirement in self._requirements:
            for held in self._required.of(requirement):
                _add(usual, held, requirement.topic)
        return usual

    @cached_property
    def _situations(self) -> list[Situation]:
        return situations_of(self._net)

    def _uses(self) -> Iterator[tuple[dict[Hashable, _Use], list[Situation]]]:
        """Yield some stores by their identity, and the situations in which requirements need them."""
        usual = self._usual
        if not (usual or self._net.topology.takeover or self._required.are_streams):
            return
        situations = self._situations
        always = [situation for situation in situations if not situation.moves]
        yield usual, always
        if self._required.are_streams:
            yield from self._uses_of_streams()
            return
        for situation in (situation for situation in situations if situation.moves):
            after: dict[Hashable, _Use] = {}
            for requirement in self._requirements:
                moved = requirement.moved(situation.moves)
                if moved == requirement:
                    continue
                self._add_unusual(after, self._required.of(moved), requirement.topic)
            yield after, [situation]

    def _add_unusual(self, uses: dict[Hashable, _Use], stores: Iterable[ClusterStore], topic: Topic) -> None:
        """Add each of `stores` that the entry does not need in normal operation."""
        for held in stores:
            known = self._usual.get(_identity(held))
            if known is None or topic.name not in known.topics:
                _add(uses, held, topic)

    def _uses_of_streams(self) -> Iterator[tuple[dict[Hashable, _Use], list[Situation]]]:
        """Report the streams that are lost or out of reach. Yield those that routes need only after a failure."""
        from momlint.prove.bridged.stores.streams import StreamCheck, situations_during
        from momlint.rules.bridged.stores.streams import StreamFindings

        required = self._required
        check = StreamCheck(self._net, self._requirements, required)
        self._stream_findings = findings = StreamFindings(self._net, self._ledger)
        for route in check.sample:
            findings.in_normal_operation(route, check.normal)
        core = [requirement for requirement in self._requirements if not required.entries_of(requirement)]
        findings.check_core_routes(core, check.normal.routes)
        for scenario, streams, routes in check.failures():
            after: dict[Hashable, _Use] = {}
            for route in routes:
                topic, fault = route.requirement.topic, streams.fault(route)
                if streams.routes.working.path(route.publisher, route.subscriber) is None:
                    continue  # The search for lost messages reports the route, or exempts it.
                if fault is None:
                    findings.check_budget(route, streams)
                    needed = required.with_own_stores(required.of_streams(streams.needs(route).streams))
                    self._add_unusual(after, needed, topic)
                elif not fault.is_accepted:
                    findings.add(fault)
            if after:
                yield after, situations_during(scenario)

    def _decide(self, held: ClusterStore, situations: list[Situation]) -> StoppedStore | _Writability:
        """Return the first failure that stops a store, or else whether it is known to stay writable."""
        judge = self._judge
        if judge.unknown(held):
            may_stop = any(judge.may_stop(held, situation.outage) for situation in situations)
            return _Writability.UNKNOWN if may_stop else _Writability.PROVED
        for outage, colour, moves in situations:
            if (failure := judge.failure(held, outage)) is not None:
                exposure = judge.exposure(held, [situation.outage for situation in situations])
                others = sorted(outage.given.difference(failure.members)) if moves and colour is None else ()
                return StoppedStore(held, failure, exposure, colour, others=tuple(others))
        return _Writability.PROVED


def _advice_for_store(draft: Draft) -> Hashable:
    return draft.data.get("cluster"), draft.data.get("store", draft.place), draft.help


def _identity(held: ClusterStore) -> Hashable:
    return held.cluster, held.store.noun, held.store.node, held.store.name, held.entry and held.numbers


def _add(uses: dict[Hashable, _Use], held: ClusterStore, topic: Topic) -> None:
    identity = _identity(held)
    if identity not in uses:
        uses[identity] = _Use(held)
    uses[identity].topics[topic.name] = topic

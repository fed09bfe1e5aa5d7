"""Checks that the required messages find another path while stores on their route accept no writes.

For example, a shovel reads a quorum queue. Once that queue loses its majority, the shovel stalls, although both of its
brokers still run. The queue is a `Stopper`. Stores of one *kind* stop under the same failures.

1. `Stoppers` collects the stores that can stop a link on a required route.
2. `trials_of` lists each failure scenario with the stores that it stops.
3. `Detours` removes the links that need those stores, and searches again. If a requirement then fails, a binary search
   finds the store to blame.

A *trial* is one such scenario with its stopped stores. The *setting* of a stopper is the edit that it needs, and the
search blames each setting once. A stopper is *designed* if the topology file declares its cluster, as opposed to the
brokers' own files.
"""

from __future__ import annotations

import time
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from itertools import chain, islice
from typing import NamedTuple, Protocol

from momlint.base.clock import limited, with_timer_paused
from momlint.base.errors import ReplayError, TooLarge
from momlint.base.search import reachable
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Flow, Requirement, Subscriber
from momlint.model.bridged.scenarios import (
    MAX_FAILURES,
    FailureUnit,
    Scenario,
    colours_of,
    covers,
    is_tolerated,
    scenario_of,
    tolerated,
)
from momlint.model.bridged.stores import ClusterStore, RequiredStores, has_topic_stores
from momlint.model.bridged.streams import HeldStream
from momlint.model.facts.designed_stores import clustering_of
from momlint.model.facts.stores import Cluster
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.confirm import Queries
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict
from momlint.prove.bridged.failures.colours import counting_apart
from momlint.prove.bridged.failures.exemptions import RequiredPublishers
from momlint.prove.bridged.failures.survival import Survival
from momlint.prove.bridged.graph.arrivals import Follower, with_demand
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.stores.availability import (
    HolderCounts,
    MustSurvive,
    Situation,
    StoppedStore,
    StoreAvailability,
    StoreResult,
    StoreViolation,
    UnknownStore,
)
from momlint.prove.bridged.stores.routes import FlowUse, RelayingClusters, SharedFlows, passed_topics, possible_steps
from momlint.prove.conclusions import Ledger
from momlint.prove.stores.outages import MemberFailure, Outage, alike, choices, exactly, placement_of

#: The search blames at most this many settings. The ledger still gets every requirement that fails.
MAX_BLAMED = 100
#: After this many declared clusters, the advice covers the others on the way without a proof that a route needs them.
_MAX_BLAMED_CLUSTERS = 8


class Detours:
    """Runs the trials of one topology, and blames a store for each requirement that fails in one."""

    def __init__(self, outcomes: Outcomes, ledger: Ledger, stoppers: Stoppers) -> None:
        self._net, self._ledger, self._stoppers = outcomes.net, ledger, stoppers
        self._routes = StalledRouteSearch(outcomes)
        self._topics = {entry.topic.name: entry.topic for entry in self._routes.requirements if entry.subscribers}
        self._blamed: set[Hashable] = set()

    def run(self, trials: Iterable[StoreTrial], spread: TrialSpread | None) -> Iterator[StoreResult]:
        """Check the trials. Raises `TooLarge` or `ReplayError`.

        They are checked here until their speed shows that `spread` is worthwhile.
        """
        remaining, checked = iter(trials), 0
        while batch := [*islice(remaining, MAX_FAILURES)]:
            started = time.process_time()
            previews: dict[int, StoreTrialResult] = {}
            for number, trial in enumerate(batch):
                if self._is_settled(trial):
                    for stopper in trial.stopped:
                        yield MustSurvive(stopper.held, self._stoppers.outages)
                    continue
                checked += 1
                if checked > MAX_FAILURES:
                    raise TooLarge
                if spread is not None and number and not previews:
                    seconds = (time.process_time() - started) / number * (len(batch) - number)
                    results = with_timer_paused(partial(spread.trials, Previews(self._routes, batch[number:]), seconds))
                    previews = dict(enumerate(results or (), number))
                # A worker only shows that a trial loses nothing. Any other trial is repeated here, for its blame.
                if (preview := previews.get(number)) is not None and preview.is_clean:
                    self._routes.outcomes.queries.add(Queries(preview.asked, preview.confirmed, alike=preview.alike))
                else:
                    yield from self._check(trial)

    def _is_settled(self, trial: StoreTrial) -> bool:
        """Return whether a trial can add neither a finding nor a failed requirement."""
        if trial.stopped[0].is_designed:
            is_known = len(self._blamed) >= _MAX_BLAMED_CLUSTERS or self._blamed.issuperset(
                map(_setting, trial.stopped)
            )
            return is_known and all(self._ledger.violates(stopper.key or "", "MOM504") for stopper in trial.stopped)
        is_known = len(self._blamed) >= MAX_BLAMED or self._blamed.issuperset(map(_setting, trial.stopped))
        return is_known and all(self._ledger.violates(key, "MOM504") for key in self._topics)

    def _check(self, trial: StoreTrial) -> Iterator[StoreResult]:
        """Run a trial, and blame one store for each setting that makes requirements fail in it."""
        lost = partial(self._routes.lost, trial.scenario)
        if not (at_risk := lost(trial.stopped)):
            return
        # A requirement that fails only with a store of unknown replication is unchecked, not violated.
        certain = [stopper for stopper in trial.stopped if not stopper.unknown]
        failing = at_risk if len(certain) == len(trial.stopped) else lost(certain, at_risk)
        self._ledger.violate("MOM504", failing)
        if doubted := at_risk - failing:
            unsure = [stopper for stopper in trial.stopped if stopper.unknown]
            stopper, _ = self._deciding(trial, [*certain, *unsure], doubted)
            yield UnknownStore(stopper.held, stopper.unknown, [self._topics[key] for key in self._in_order(doubted)])
        # Blame one setting, assume that it is corrected, and repeat while requirements still fail.
        while failing and len(self._blamed) < MAX_BLAMED:
            # Each entry has its own stores at declared clusters, so one entry is enough to find such a cluster.
            examined = set(self._in_order(failing)[:1]) if certain[0].is_designed else failing
            stopper, position = self._deciding(trial, certain, examined)
            setting = _setting(stopper)
            # The earlier stoppers stay, because the loss may need them too, as when each stops one of two paths.
            with_setting = [*certain[:position], *(other for other in certain if _setting(other) == setting)]
            yield from self._blame(trial, stopper, lost(with_setting, failing))
            self._blamed.add(setting)
            certain = [other for other in certain if _setting(other) != setting]
            failing = lost(certain, failing)

    def _blame(self, trial: StoreTrial, stopper: Stopper, keys: set[str]) -> Iterator[StoreResult]:
        """Blame a stopper for some requirements. At a declared cluster, each gets its own store of that kind."""
        stop = self._stop(trial, stopper)
        if not stopper.is_designed:
            yield StoreViolation(stop, [self._topics[key] for key in self._in_order(keys)])
            return
        for other in trial.stopped:
            if other.key is not None and other.key in keys and _setting(other) == _setting(stopper):
                yield MustSurvive(other.held, self._stoppers.outages)
                yield StoreViolation(stop._replace(held=other.held), [self._topics[other.key]])

    def _deciding(self, trial: StoreTrial, stopped: Sequence[Stopper], keys: set[str]) -> tuple[Stopper, int]:
        """Return the first of `stopped` at which one of `keys` fails, and its position, by binary search."""
        # The requirements survive the first `holding` stoppers, and one fails with the first `failing`.
        holding, failing = 0, len(stopped)
        while failing - holding > 1:
            middle = (holding + failing) // 2
            if self._routes.lost(trial.scenario, stopped[:middle], keys):
                failing = middle
            else:
                holding = middle
        return stopped[holding], holding

    def _in_order(self, keys: set[str]) -> list[str]:
        return [key for key in self._topics if key in keys]

    def _stop(self, trial: StoreTrial, stopper: Stopper) -> StoppedStore:
        """Describe a stopped store for its finding, with the failures inside and outside its cluster."""
        scenario, topology = trial.scenario, self._net.topology
        cluster_members = placement_of(topology.clusters[stopper.held.cluster], stopper.held.store).concerned
        members = tuple(name for name in cluster_members if name in trial.members)
        more = sorted(trial.members.difference(scenario.members, members))
        groups = [
            topology.groups[element.group]
            for element in scenario.failed
            if element.group is not None and (stopper.is_designed or {*element.members} & {*cluster_members})
        ]
        shown = {*members, *map(self._net.membership.spelling, members), *(group.name for group in groups)}
        others = (name for name in (*scenario.names, *map(self._net.membership.spelling, more)) if name not in shown)
        return StoppedStore(
            stopper.held,
            failure=MemberFailure(
                members, tuple(group.name for group in groups), tuple(group.noun for group in groups)
            ),
            exposure=self._stoppers.exposure(stopper.held),
            colour=scenario.colour,
            link=topology.links[stopper.links[0]].id if stopper.links else "",
            others=tuple(others),
            flow=stopper.use.flow if stopper.use else None,
        )


class Stopper(NamedTuple):
    """A store without which some `links` forward nothing, or else the `brokers` at their ends serve no client.

    With a `key`, this applies only to the messages of that entry of ``topics``. `unknown` is as in
    `StoreAvailability.unknown`.
    """

    held: ClusterStore
    links: tuple[int, ...] = ()
    brokers: tuple[int, ...] = ()
    key: str | None = None
    unknown: str = ""
    #: The declared cluster that forwards nothing. It replaces `links`, because a failover can move links to it.
    sender: int | None = None
    #: The brokers that neither take nor forward the messages. They replace `links` for the same reason.
    isolated: tuple[int, ...] = ()
    #: The flow that copies nothing, because the store is one of its mirrors. It replaces `links` too.
    use: FlowUse | None = None

    @property
    def is_designed(self) -> bool:
        """Return whether it lies in a declared cluster, where each entry has its own stoppers."""
        return self.sender is not None or self.use is not None


class StoreTrial(NamedTuple):
    """A scenario in which, with the failed `members`, some stores stop or may stop."""

    scenario: Scenario
    members: frozenset[str]
    stopped: tuple[Stopper, ...]


class StalledRouteSearch(Survival):
    """Finds the requirements that lose a route only because stores are stopped."""

    def __init__(self, outcomes: Outcomes) -> None:
        super().__init__(outcomes, outcomes.pruner, DeliveryVerdict(outcomes.net))
        self.outcomes, self.timeout = outcomes, outcomes.timeout

    def lost(self, scenario: Scenario, stopped: Sequence[Stopper], keys: Collection[str] | None = None) -> set[str]:
        """Return the keys of the requirements that lose a route to the `stopped` stores.

        If `keys` is given, check only those requirements. Raises `TooLarge` or `ReplayError`.
        """
        lost = set()
        for stalled, requirements in self.stalled_batches(scenario, stopped, keys):
            lost |= self._only_lost_in(stalled, replace(scenario), requirements)
        return lost

    def stalled_batches(
        self, scenario: Scenario, stopped: Sequence[Stopper], keys: Collection[str] | None = None
    ) -> Iterator[tuple[Scenario, list[Requirement]]]:
        """Yield the scenario without the links of the stopped stores, with the requirements to which it applies."""
        # The link to a stopped broker may move to a standby address.
        brokers = tuple(broker for stopper in stopped for broker in stopper.brokers)
        stalling = (stopper for stopper in stopped if stopper.key is None and not stopper.brokers)
        shared = frozenset(link for stopper in stalling for link in stopper.links)
        links_by_key: dict[str, set[int]] = defaultdict(set)
        senders_by_key: dict[str, set[int]] = defaultdict(set)
        flows_by_key: dict[str, set[Flow]] = defaultdict(set)
        for stopper in stopped:
            if stopper.key is not None:
                links_by_key[stopper.key].update(stopper.links)
                if stopper.sender is not None:
                    senders_by_key[stopper.key].add(stopper.sender)
                if stopper.use is not None and stopper.use.applies_in(scenario):
                    flows_by_key[stopper.key].add(stopper.use.flow)
        batches: dict[tuple[frozenset[int], frozenset[int], frozenset[Flow]], list[Requirement]] = defaultdict(list)
        for requirement in self.requirements:
            key = requirement.topic.name
            # A stopper with a key affects only that requirement. Any other stopper affects all requirements.
            if (keys is None or key in keys) and (shared or brokers or key in links_by_key):
                stalled = shared | links_by_key[key] if key in links_by_key else shared
                batches[stalled, frozenset(senders_by_key[key]), frozenset(flows_by_key[key])].append(requirement)
        # The brokers that a stopped store takes with it fail as one further unit.
        failed = *scenario.failed, FailureUnit("store", "", scenario.normal.topology.place, (), brokers)
        for (links, senders, flows), requirements in batches.items():
            without = Stalled(scenario.normal, failed, scenario.colour, links=links, senders=senders, flows=flows)
            yield without, requirements

    def connected_in(self, scenario: Scenario) -> RequiredPublishers | None:
        """Return `DeliveryQuery.connected` for a scenario. None requires every route."""
        is_checked = scenario.colour is not None or is_tolerated(scenario)
        return RequiredPublishers.of(scenario, self.requirements) if is_checked else None

    def _only_lost_in(self, stalled: Scenario, scenario: Scenario, requirements: Sequence[Requirement]) -> set[str]:
        """Return the names of the requirements that have a route which fails in `stalled` but not in `scenario`.

        A route fails if its message is lost or exceeds a budget. Raises `TooLarge` if a requirement is undecided.
        """
        # A colour exempts the routes that it disconnects by itself, but not those that a store does.
        connected = self.connected_in(scenario)
        after = self._violations(stalled, requirements, connected)
        keys = {key for key, _ in (*after.undelivered, *after.too_far, *after.too_slow)}
        keys |= {key for key, _, _ in after.stopped}
        suspects = [requirement for requirement in requirements if requirement.topic.name in keys]
        # A sample omits the routes that the scenario does not affect, even if they fail in normal operation.
        before = self._violations(scenario, suspects, connected, unsampled=keys) if suspects else after
        if self.undecided:
            self.undecided.clear()
            raise TooLarge
        lost = {key for key, _, _ in after.stopped.keys() - before.stopped.keys()}
        for (key, subscriber), publishers in after.undelivered.items():
            if publishers & ~before.undelivered.get((key, subscriber), 0):
                lost.add(key)
        for late, already_late in ((after.too_far, before.too_far), (after.too_slow, before.too_slow)):
            for (key, end), publishers in late.items():
                if publishers & ~before.undelivered.get((key, end), 0) & ~already_late.get((key, end), 0):
                    lost.add(key)
        return lost


@dataclass(frozen=True, slots=True)
class StoreTrialResult:
    """The result of a trial on a worker, with its query counts. The caller repeats a trial unless it `is_clean`."""

    is_clean: bool = False
    asked: int = 0
    confirmed: int = 0
    alike: dict[int, bool] = field(default_factory=dict)


@dataclass(frozen=True, slots=True)
class Previews:
    """Some trials that workers can check."""

    routes: StalledRouteSearch
    trials: Sequence[StoreTrial]

    def run(self, number: int, seconds: float) -> StoreTrialResult:
        """Check one trial within `seconds`."""
        trial = self.trials[number]
        try:
            with counting_apart(self.routes.outcomes) as queries:
                lost = limited(seconds, partial(self.routes.lost, trial.scenario, trial.stopped))
        except (TooLarge, ReplayError):
            return StoreTrialResult()  # The caller gets the same error, and reports it.
        is_clean = lost == set() and not (queries.undecided or queries.left_out)
        return StoreTrialResult(is_clean, queries.asked, queries.confirmed, queries.alike)


class TrialSpread(Protocol):
    """Distributes trials over workers."""

    def trials(self, previews: Previews, seconds: float) -> Sequence[StoreTrialResult] | None:
        """Check trials that need about `seconds` in total. Return None to check them locally."""
        ...


def _setting(stopper: Stopper) -> Hashable:
    """Identify the edit that a stopper needs. Each declared cluster may need its own members or racks."""
    if stopper.is_designed:
        return stopper.held.kind, stopper.use
    store = stopper.held.store
    return store.location if store.copies_setting is None else store.copies_setting.location


@dataclass(frozen=True, eq=False)
class Stalled(Scenario):
    """A scenario in which the `links` and the brokers in `senders` also forward nothing.

    The brokers in `receivers` take nothing, and the `flows` copy nothing.
    """

    links: frozenset[int] = frozenset()
    senders: frozenset[int] = frozenset()
    receivers: frozenset[int] = frozenset()
    flows: frozenset[Flow] = frozenset()

    @cached_property
    def changed(self) -> dict[int, Arc | None]:
        """Return each arc that moves, and None for each arc that stops working."""
        changed = dict(super().changed)
        for number, arc in enumerate(self.normal.arcs):
            moved = changed.get(number) or arc
            is_stalled = arc.link in self.links or (moved.tail, moved.head) in self.flows
            if is_stalled or moved.tail in self.senders or moved.head in self.receivers:
                changed[number] = None
        return changed


def stalled_by(scenario: Scenario, stopped: Sequence[Stopper]) -> Stalled:
    """Return the scenario without the links and brokers that depend on the `stopped` stores."""
    # The link to a stopped broker may move to a standby address.
    stalling = (stopper for stopper in stopped if not (stopper.brokers or stopper.isolated))
    links = frozenset(link for stopper in stalling for link in stopper.links)
    isolated = frozenset(broker for stopper in stopped for broker in stopper.isolated)
    brokers = tuple(broker for stopper in stopped for broker in stopper.brokers)
    senders = frozenset(stopper.sender for stopper in stopped if stopper.sender is not None)
    failed = *scenario.failed, FailureUnit("store", "", scenario.normal.topology.place, (), brokers)
    return Stalled(
        scenario.normal, failed, scenario.colour, scenario.way, links, senders=senders | isolated, receivers=isolated
    )


def failure_of(trial: StoreTrial) -> Scenario:
    """Return the scenario of a trial together with all its failed members."""
    scenario = trial.scenario
    others = scenario_of(scenario.normal, members=sorted(trial.members.difference(scenario.members)))
    return replace(scenario, failed=(*scenario.failed, *others.failed))


class Stoppers:
    """The stores of one topology that some declared failure can stop.

    A check reports the stores at the ends of a requirement anyway. The result of a single route also depends on those
    at the ends of other routes, which `with_ends` adds.

    Call `collect` once, before anything else, because the other methods cache their indexes of its result.
    """

    def __init__(
        self, net: BridgedNetwork, judge: StoreAvailability, situations: Sequence[Situation], *, with_ends: bool = False
    ) -> None:
        self._with_ends = with_ends
        #: The conditions that the clusters assume whose topics are on the way.
        self.assumed: set[str] = set()
        #: One store of each kind that may lie on the way at a declared cluster.
        self.passed: dict[Hashable, ClusterStore] = {}
        #: Those that no failure stops, by entry and cluster. Advice about their entry must keep them writable.
        self.surviving: dict[Hashable, ClusterStore] = {}
        self._net, self._judge = net, judge
        self._outages = [situation.outage for situation in situations if not situation.moves]
        #: The stoppers by their cluster, and by all that decides whether they stop.
        self._kinds: dict[int, dict[Hashable, list[Stopper]]] = {}
        #: Whether any outage can stop a store, by its kind.
        self._can_stop: dict[Hashable, bool] = {}
        #: The kinds of stores that stop, by the number of their cluster and its failed members.
        self._stopped: dict[tuple[int, frozenset[str]], tuple[Hashable, ...]] = {}

    @property
    def may_stop(self) -> bool:
        """Return whether any store on the way can stop."""
        return bool(self._kinds)

    def collect(self, requirements: Sequence[Requirement], required: RequiredStores) -> None:
        """Find the stoppers on the way of some requirements. Raises `TooLarge` or `ReplayError`."""
        net, clusters = self._net, self._net.topology.clusters
        if not net.arcs or not any(requirement.subscribers for requirement in requirements):
            return
        if required.are_designed:
            self._collect_designed(requirements, required)
            if net.topology.clustering.shares_flows:
                self._collect_mirrors(requirements)
            return
        useful: set[int] | None = None
        candidates = (
            stopper for number, cluster in enumerate(clusters) for stopper in self._of_cluster(number, cluster)
        )
        for stopper in candidates:
            if useful is None:
                useful = _useful_links(net, requirements)
            links = tuple(link for link in stopper.links if link in useful)
            if links:
                self._add(stopper._replace(links=links))
        if not self._has_topics_on_the_way():
            return
        follower = Follower(with_demand(net, requirements), requirements)
        for requirement in requirements:
            for broker, held in passed_topics(requirement, follower, required):
                cluster = clusters[held.cluster]
                self.assumed.update(cluster.assumes)
                links = tuple(net.arcs[number].link for number in net.outs[broker])
                for needed in (held, *(ClusterStore(held.cluster, store) for store in cluster.own_stores)):
                    if self._may_stop(needed):
                        self._add(Stopper(needed, links, key=requirement.topic.name))

    def _collect_designed(self, requirements: Sequence[Requirement], required: RequiredStores) -> None:
        relaying = RelayingClusters(self._net)
        for requirement in requirements:
            for broker in relaying.of(requirement, with_ends=self._with_ends):
                stores = required.needed_at(requirement, broker)
                if not stores:
                    continue
                number = stores[0].cluster
                cluster = self._net.topology.clusters[number]
                self.assumed.update(cluster.assumes)
                for held in stores:
                    self.passed.setdefault(held.numbers, held)
                for held in (*stores, *(ClusterStore(number, store) for store in cluster.own_stores)):
                    if self._may_stop(held):
                        self._add(Stopper(held, key=requirement.topic.name, sender=broker))
                    else:
                        self.surviving[held.entry, number] = held

    def _collect_mirrors(self, requirements: Sequence[Requirement]) -> None:
        flows = SharedFlows(self._net, self._may_stop)
        for requirement in requirements:
            for use, held in flows.weaker_mirrors(requirement):
                self._add(Stopper(held, key=requirement.topic.name, use=use))

    def _of_cluster(self, number: int, cluster: Cluster) -> Iterator[Stopper]:
        """Yield the stores of a cluster that can stop links, whatever topics those carry."""
        # A topic stops only its own messages.
        with_links = [store for store in cluster.stores if store.links and not store.is_topic]
        for store in with_links:
            if self._may_stop(held := ClusterStore(number, store)):
                yield Stopper(held, self._links(store.links))
        for store in cluster.own_stores:
            if self._may_stop(held := ClusterStore(number, store)):
                needing = (other.links for other in with_links if not other.holds_nothing)
                yield Stopper(held, self._links(chain(store.links, *needing)))
        if cluster.quorum is not None and self._may_stop(held := ClusterStore(number, cluster.quorum)):
            numbers = self._net.numbers
            brokers = self._net.topology.with_hosted(numbers[node] for node in cluster.nodes if node in numbers)
            links = dict.fromkeys(link for broker in brokers for link in self._links_at.get(broker, ()))
            yield Stopper(held, tuple(links), tuple(brokers))

    def _has_topics_on_the_way(self) -> bool:
        """Return whether a broker whose topics are stores can pass on what it receives."""
        net = self._net
        nodes = (node for cluster in net.topology.clusters if has_topic_stores(cluster) for node in cluster.nodes)
        sending = {net.numbers[node] for node in nodes if node in net.numbers and net.outs[net.numbers[node]]}
        return bool(sending) and any(arc.head in sending for arc in net.arcs)

    def _may_stop(self, held: ClusterStore) -> bool:
        store, cluster = held.store, self._net.topology.clusters[held.cluster]
        if len(cluster.members) == 1 and cluster.is_size_known and store.copies == store.needs == 1:
            return False  # This is the common case, which needs no placement.
        kind = held.kind
        if kind not in self._can_stop:
            self._can_stop[kind] = any(self._stops(held, outage) for outage in self._outages)
        return self._can_stop[kind]

    def _stops(self, held: ClusterStore, outage: Outage) -> bool:
        judge = self._judge
        return judge.may_stop(held, outage) if judge.unknown(held) else judge.failure(held, outage) is not None

    def _add(self, stopper: Stopper) -> None:
        held = stopper.held
        kinds = self._kinds.setdefault(held.cluster, {})
        kinds.setdefault(held.kind, []).append(stopper._replace(unknown=self._judge.unknown(held)))

    def _links(self, ids: Iterable[str]) -> tuple[int, ...]:
        return tuple(dict.fromkeys(self._link_numbers[id_] for id_ in ids if id_ in self._link_numbers))

    @cached_property
    def _link_numbers(self) -> dict[str, int]:
        return {link.id: number for number, link in enumerate(self._net.topology.links)}

    @cached_property
    def _links_at(self) -> dict[int, list[int]]:
        links_at: dict[int, list[int]] = defaultdict(list)
        for number, link in enumerate(self._net.topology.links):
            for broker in (link.tail, link.head, *(other for _, standbys in link.alternatives for other in standbys)):
                links_at[broker].append(number)
        return links_at

    @cached_property
    def clusters_of(self) -> dict[str, set[int]]:
        """Return the clusters whose stoppers depend on each member. A voter of a supercluster has several."""
        clusters: dict[str, set[int]] = {}
        for number, kinds in self._kinds.items():
            for stoppers in kinds.values():
                for name in self._judge.placement(stoppers[0].held).concerned:
                    clusters.setdefault(name, set()).add(number)
        return clusters

    @property
    def outages(self) -> Sequence[Outage]:
        """Return the failures that the stores on the way must survive."""
        return self._outages

    def exposure(self, held: ClusterStore) -> HolderCounts:
        """Count the holders of a store that can fail."""
        return self._judge.exposure(held, self._outages)

    def classes(self, failed: Collection[str]) -> list[list[str]]:
        """Group the working members that can fail without their broker, and that hold the same stores."""
        clusters, set_of = self._net.topology.clusters, self._net.membership.set_of
        classes = []
        voting = (
            number
            for number, cluster in enumerate(clusters)
            if cluster.is_designed and cluster.members[0].name in self.clusters_of
        )
        for number in dict.fromkeys((*self._kinds, *voting)):
            cluster = clusters[number]
            kinds = self._kinds.get(number, {})
            names = [member.name for member in cluster.members if member.name not in failed]
            shared = [name for name in names if len(set_of[name].members) > 1 or not set_of[name].is_size_known]
            sets: set[frozenset[str]] = set()
            for placement in {self._judge.placement(stoppers[0].held) for stoppers in kinds.values()}:
                sets.update(frozenset(zone) for zone in placement.zones if len(zone) > 1)
                sets.update(map(frozenset, placement.partitions))
                sets.add(frozenset(zone[0] for zone in placement.zones if len(zone) <= 1))
            classes += alike(shared, [*sets])
        return classes

    def stopped(self, members: Collection[str], down: Collection[str]) -> tuple[Hashable, ...]:
        """Return the kinds of stores that stop or may stop. `down` are the failed `members` that routing knows of."""
        failed: dict[int, set[str]] = {number: set() for number in self._never_working}
        for member in members:
            for number in self.clusters_of.get(member, ()):
                failed.setdefault(number, set()).add(member)
        clusters = self._net.topology.clusters
        working = (number for number in failed if not all(member.name in down for member in clusters[number].members))
        return tuple(kind for number in sorted(working) for kind in self._stopped_in(number, frozenset(failed[number])))

    def loses_cluster(self, members: frozenset[str], latest: Iterable[str]) -> bool:
        """Return whether the `latest` of some failed members leave a cluster empty. Another scenario has that loss."""
        sets = (self._net.membership.set_of[name] for name in latest)
        return any(
            runners.brokers and runners.is_size_known and members.issuperset(runners.members) for runners in sets
        )

    @cached_property
    def _never_working(self) -> list[int]:
        return [number for number in self._kinds if self._stopped_in(number, frozenset())]

    def _stopped_in(self, number: int, failed: frozenset[str]) -> tuple[Hashable, ...]:
        if (number, failed) not in self._stopped:
            # In a cluster of unknown size, any failed member may stop any store.
            is_open = bool(failed) and not self._net.topology.clusters[number].is_size_known
            kinds = self._kinds[number].items()
            stopped = (kind for kind, stoppers in kinds if is_open or self._stops(stoppers[0].held, exactly(failed)))
            self._stopped[number, failed] = tuple(stopped)
        return self._stopped[number, failed]

    def of_kinds(self, kinds: Iterable[Hashable]) -> tuple[Stopper, ...]:
        """Return the stoppers of some kinds."""
        return tuple(stopper for kind in kinds for stopper in self._by_kind[kind])

    @cached_property
    def _by_kind(self) -> dict[Hashable, list[Stopper]]:
        return {kind: stoppers for kinds in self._kinds.values() for kind, stoppers in kinds.items()}


class StoppersAnywhere(Stoppers):
    """The stores that can stop a message on its way to any broker, whether or not it has a subscriber."""

    def collect(self, requirements: Sequence[Requirement], required: RequiredStores) -> None:
        """Find the stoppers of some requirements' messages. A stopped cluster neither takes nor forwards them."""
        net, clusters = self._net, self._net.topology.clusters
        for number, cluster in enumerate(clusters):
            if not cluster.is_designed:
                for stopper in self._of_cluster(number, cluster):
                    self._add(stopper)
            if has_topic_stores(cluster) and not clustering_of(cluster.product).forwards_without_quorum:
                self._add_at_cluster((ClusterStore(number, store) for store in cluster.own_stores), key=None)
        with_topics = tuple(Subscriber(broker, net.topology.place) for broker in required.with_topics)
        passing = requirements if with_topics else ()
        for requirement in passing:
            key, anywhere = requirement.topic.name, requirement
            if net.topology.syntax_facts.has_mirrors:
                anywhere = requirement._replace(
                    topic=replace(requirement.topic, arrives_as="*"), subscribers=with_topics
                )
            if required.are_designed:
                stores = [held for broker in required.with_topics for held in required.of_entry(anywhere, broker)]
                for number in dict.fromkeys(held.cluster for held in stores):
                    if clustering_of(clusters[number].product).forwards_without_quorum:
                        stores += (ClusterStore(number, store) for store in clusters[number].own_stores)
            else:
                stores = [*required.written(anywhere._replace(subscribers=()))]
                passed = passed_topics(anywhere, Follower(net, [anywhere]), required, required.with_topics)
                stores += (held for _, held in passed)
            self._add_at_cluster(stores, key)
            if required.are_streams:
                self._add_at_ends(requirement, required)

    def _add_at_ends(self, requirement: Requirement, required: RequiredStores) -> None:
        """Add the JetStream streams that the clients of a requirement need, which may lie off the path between them.

        A stopped origin refuses the messages of its publishers. Any other stream keeps them from its subscribers.
        """
        entries, routes = required.entries_of(requirement), required.stream_routes
        if not entries:
            return
        ends: dict[HeldStream, dict[int, None]] = defaultdict(dict)
        for publisher in requirement.publishers:
            for held in routes.of(entries, publisher, publisher).written:
                ends[held][publisher] = None
        # All publishers of a requirement write to the same origins, so one stands for the others.
        for subscriber in requirement.subscribers:
            route = routes.of(entries, requirement.publishers[0], subscriber.broker)
            for held in route.streams:
                if held not in route.written:
                    ends[held][subscriber.broker] = None
        for held, brokers in ends.items():
            for stream in filter(self._may_stop, required.with_own_stores(required.of_streams([held]))):
                self._isolate(stream, tuple(brokers), requirement.topic.name)

    def _add_at_cluster(self, stores: Iterable[ClusterStore], key: str | None) -> None:
        """Add each of `stores` that may stop, as a stopper of all links of its cluster."""
        numbers = self._net.numbers
        for held in filter(self._may_stop, stores):
            nodes = self._net.topology.clusters[held.cluster].nodes
            self._isolate(held, tuple(numbers[node] for node in nodes if node in numbers), key)

    def _isolate(self, held: ClusterStore, brokers: tuple[int, ...], key: str | None) -> None:
        links = dict.fromkeys(link for broker in brokers for link in self._links_at.get(broker, ()))
        if links:
            self._add(Stopper(held, tuple(links), key=key, isolated=brokers))


def trials_of(outcomes: Outcomes, stoppers: Stoppers) -> Iterator[StoreTrial]:
    """Yield normal operation, the colours and the tolerated failures, if a store stops in them.

    Each tolerated failure of brokers, links and groups is combined with the members that the rest of the budget covers.
    Of the members that stop the same stores, only the fewest are tried.
    """
    net = outcomes.net
    normal = Scenario(net, ())
    tolerance = net.topology.tolerate or Tolerate()
    budget = max(case.members for case in tolerance.cases)
    # Normal operation has a trial if some store is never writable.
    yield from _with_members(normal, 0, stoppers)
    for scenario in colours_of(net):
        if scenario.failed:
            yield from _with_members(scenario, 0, stoppers)
    yield from _with_members(normal, budget, stoppers, fewest=1)
    leaves = outcomes.pruner.leaves if budget else set()

    def is_spared(unit: FailureUnit) -> bool:
        return unit.group in net.partial_losses.idle and stoppers.clusters_of.keys().isdisjoint(unit.members)

    for scenario in tolerated(net, is_spared):
        brokers = [element for element in scenario.failed if element.kind in ("broker", "member")]
        is_leaf = any(_is_idle(scenario, element.brokers, leaves) for element in brokers)
        if not is_leaf or any(member in stoppers.clusters_of for member in scenario.members):
            most = max(case.members for case in tolerance.cases if covers(case, scenario.failed))
            yield from _with_members(scenario, max(most - sum(element.size for element in brokers), 0), stoppers)


def _is_idle(scenario: Scenario, brokers: Sequence[int], leaves: set[int]) -> bool:
    """Return whether `brokers` are leaves without a takeover, so that their failure affects no other client."""
    return bool(brokers) and all(broker in leaves and not scenario.moved.is_taken_over(broker) for broker in brokers)


def _with_members(scenario: Scenario, most: int, stoppers: Stoppers, fewest: int = 0) -> Iterator[StoreTrial]:
    """Yield a scenario with `fewest` to `most` more failed members, once for each set of stores that they stop."""
    down = frozenset(scenario.members)
    classes = stoppers.classes(down) if most > 0 else []
    # A trial must stop some store. With `fewest`, it must also stop others than the scenario does alone.
    seen: set[tuple[Hashable, ...]] = {(), stoppers.stopped(down, down)} if fewest else {()}
    for size in range(fewest, min(most, sum(map(len, classes))) + 1):
        for more in choices(classes, size):
            members = down.union(more)
            if (kinds := stoppers.stopped(members, down)) not in seen and not stoppers.loses_cluster(members, more):
                seen.add(kinds)
                yield StoreTrial(scenario, members, stoppers.of_kinds(kinds))


def _useful_links(net: BridgedNetwork, requirements: Sequence[Requirement]) -> set[int]:
    """Return the links on a chain from a publisher to a subscriber, whatever their filters are and whatever fails."""
    topology = net.topology
    # If clients or links may move to other brokers, or the system chooses at run time, every link counts.
    if topology.takeover or net.membership.moving or topology.has_address_choices or net.has_choices:
        return set(range(len(topology.links)))
    heads: dict[int, list[int]] = defaultdict(list)
    tails: dict[int, list[int]] = defaultdict(list)
    steps = [*possible_steps(net)]
    for tail, head, _ in steps:
        heads[tail].append(head)
        tails[head].append(tail)
    publishers = {broker for requirement in requirements for broker in requirement.publishers}
    subscribers = {subscriber.broker for requirement in requirements for subscriber in requirement.subscribers}
    reached, leading = set(reachable(publishers, heads.__getitem__)), set(reachable(subscribers, tails.__getitem__))
    return {link for tail, head, link in steps if tail in reached and head in leading}

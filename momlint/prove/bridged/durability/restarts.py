"""Checks ``tolerate: {restarts: 1}``: no restart of one broker may lose an acknowledged message that must be durable.

A message waits in the store of its subscriber, and in the backlog of each link on its path. A restart that empties a
backlog acts like an outage of that link, so `find_risks` searches the paths.

A weakness is a store that may lose messages in a restart. An exposure is a requirement whose messages pass through such
a store. A `judge` function decides whether a store keeps its messages.

A restart is checked in normal operation, and not together with another failure. The restarted node is assumed to hold
every store of its cluster that has only one replica.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable, Iterator, Mapping, Sequence
from itertools import count
from typing import NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings import Place
from momlint.model.bridged.limits import most_findings
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.stores import RequiredStores
from momlint.model.facts.backlogs import KEPT, Durability, LinkDurability, worst
from momlint.model.facts.stores import Cluster, Store
from momlint.prove.bridged.confirm import CrossCheck
from momlint.prove.bridged.durability.backlogs import backlog_of
from momlint.prove.bridged.durability.outages import (
    MAX_FINDINGS,
    Hazard,
    Risk,
    Risks,
    find_risks,
    other_picks,
    outages_of,
)
from momlint.prove.conclusions import Ledger
from momlint.prove.stores.outages import after_crash, after_restart, restart_assumptions, under_new_host_name

_UNDESCRIBED = Durability("unknown", phrase("store-not-described"))

_Judge: TypeAlias = Callable[[Cluster, Store], Durability]


def check_restarts(
    net: BridgedNetwork,
    durable: Sequence[Requirement],
    keys: Collection[str],
    configured: Mapping[str, LinkDurability],
    cross_check: CrossCheck,
    ledger: Ledger,
) -> RestartResult:
    """Check the durable requirements of the entries with some `keys`, and fill the `ledger`.

    The ledger must hold the results of `check_link_outages`.
    Raises `TooLarge`, or `ReplayError` if the engines disagree.
    """
    # The backlog of a link that keeps nothing in an outage needs no second finding.
    keeping = [requirement for requirement in durable if not ledger.violates(requirement.topic.name, "MOM820")]
    search = _Search(net, configured, cross_check, ledger)
    exposures = [
        *search.at_subscribers(durable, after_restart),
        *search.at_undeclared_queues(keys),
        *search.on_links(keeping),
    ]
    for exposure in exposures:
        search.record(exposure.requirement.topic.name, exposure.weakness.durability.state)
    most = most_findings(net, MAX_FINDINGS)
    orphaned = _first_of_each_setting([*search.under_new_client_ids(keeping)])

    assumes = search.assumed()
    if unsaved := search.despite_survival(keeping, after_crash):
        assumes.add("orderly-restart")
    return RestartResult(
        _first_of_each_setting(exposures)[:most], orphaned[:most], _first_of_each_setting(unsaved), assumes
    )


class Weakness(NamedTuple):
    """What a restart of `broker` does to a store. `store` is None if the input describes none."""

    broker: str
    store: Store | None
    durability: Durability


class RestartExposure(NamedTuple):
    """A requirement whose messages meet a weakness at `place`. With `outage`, only while that link is down."""

    requirement: Requirement
    weakness: Weakness
    place: Place
    outage: str = ""


class RestartResult(NamedTuple):
    """What a restart does to some requirements. Each list has one example for each setting."""

    #: The stores that lose messages in a restart, or may lose them.
    exposed: list[RestartExposure]
    #: The backlogs that a recreated bridge never reads.
    orphaned: list[RestartExposure]
    #: The stores that survive an orderly restart, but not a crash.
    unsaved: list[RestartExposure]
    #: The conditions that the result assumes.
    assumes: set[str]


class _Search:
    """Finds the exposures of one topology. Call `assumed` after `at_subscribers`, which adds to its result."""

    def __init__(
        self, net: BridgedNetwork, configured: Mapping[str, LinkDurability], cross_check: CrossCheck, ledger: Ledger
    ) -> None:
        self._net, self._configured, self._cross_check, self._ledger = net, configured, cross_check, ledger
        self._cluster_of = {node: cluster for cluster in net.topology.clusters for node in cluster.nodes}
        self._required = RequiredStores(net)
        self._assumed: set[str] = set()
        #: The stores that hold the backlog of each link, by its id.
        self._backlogs: dict[str, list[tuple[Cluster, Store]]] = defaultdict(list)
        for cluster in net.topology.clusters:
            for store in cluster.stores:
                if store.holds_nothing:
                    continue
                for link in store.links:
                    self._backlogs[link].append((cluster, store))

    def record(self, key: str, state: str) -> None:
        """Record that a restart loses the messages of a requirement, or may lose them."""
        if state == "lost":
            self._ledger.violate("MOM836", [key])
        else:
            self._ledger.leave_unchecked("it is unknown whether its messages survive a restart", [key])

    def assumed(self) -> set[str]:
        """Return the conditions under which the backlogs and the stores of the subscribers survive."""
        backlogs = (backlog for of_link in self._backlogs.values() for backlog in of_link)
        return self._assumed.union(*(restart_assumptions(cluster, store) for cluster, store in backlogs))

    def at_subscribers(self, requirements: Sequence[Requirement], judge: _Judge) -> Iterator[RestartExposure]:
        """Yield the weaknesses of the stores in which messages wait for their subscribers."""
        for requirement in requirements:
            for subscriber in requirement.subscribers:
                stores = self._stores_of(requirement, subscriber)
                if not stores:
                    weakness = Weakness(self._net.names[subscriber.broker], None, _UNDESCRIBED)
                    yield RestartExposure(requirement, weakness, subscriber.place)
                for cluster, store in stores:
                    self._assumed.update(restart_assumptions(cluster, store))
                    if (durability := judge(cluster, store)).state != "kept":
                        yield RestartExposure(requirement, Weakness(cluster.name, store, durability), subscriber.place)

    def at_undeclared_queues(self, keys: Collection[str]) -> Iterator[RestartExposure]:
        """Yield the required queues that a restart loses, however an application declares them."""
        for topic in self._net.topology.topics:
            for queue in topic.undeclared_queues:
                cluster = self._cluster_of.get(self._net.names[queue.broker])
                if topic.name not in keys or cluster is None or cluster.undeclared_store is None:
                    continue
                store = cluster.undeclared_store._replace(name=queue.name)
                if (durability := after_restart(cluster, store)).state == "lost":
                    requirement = Requirement(topic, topic.publishers, subscribers=(), never=())
                    yield RestartExposure(requirement, Weakness(cluster.name, store, durability), queue.place)

    def _stores_of(self, requirement: Requirement, subscriber: Subscriber) -> list[tuple[Cluster, Store]]:
        """Return the queue or the topics that a subscriber reads, or else its broker's store for subscribers."""
        clusters = self._net.topology.clusters
        # In a NATS design, the publishers decide which streams a subscriber reads.
        publishers = requirement.publishers if self._required.are_streams else ()
        written = self._required.written(requirement._replace(publishers=publishers, subscribers=(subscriber,)))
        if stores := [(clusters[held.cluster], held.store) for held in written]:
            return stores
        cluster = self._cluster_of.get(self._net.names[subscriber.broker])
        if cluster is None or cluster.subscriber_store is None or subscriber.queue is not None:
            return []
        return [(cluster, cluster.subscriber_store)]

    def on_links(self, requirements: Sequence[Requirement]) -> Iterator[RestartExposure]:
        """Yield the weaknesses of backlogs that no other path avoids, also while one link of that path is down."""
        for weaknesses in self._rounds(after_restart):
            risks = self._risks(self._net, requirements, self._hazard(weaknesses))
            for key, state in risks.links:
                self.record(key, state)
            yield from (self._exposure(risk, weaknesses[risk.step.arc]) for risk in risks.examples)
            # Another path makes up for the restart of these brokers. That path must also survive its own outages.
            for broker in sorted(map(str, risks.avoided)):
                lost = {arc: weakness for arc, weakness in weaknesses.items() if weakness.broker == broker}
                yield from self._during_outages(requirements, lost)

    def despite_survival(self, requirements: Sequence[Requirement], judge: _Judge) -> list[RestartExposure]:
        """Return the stores of some requirements that survive a restart, and lose messages according to `judge`."""
        exposures = [*self.at_subscribers(requirements, judge)]
        for risks, weaknesses in self._described_risks(requirements, judge):
            exposures += (self._exposure(risk, weaknesses[risk.step.arc]) for risk in risks.examples)
        return [exposure for exposure in exposures if exposure.weakness.durability.state == "lost"]

    def under_new_client_ids(self, requirements: Sequence[Requirement]) -> Iterator[RestartExposure]:
        """Yield the backlogs that a recreated bridge never reads, and record the requirements that need them."""
        for risks, weaknesses in self._described_risks(requirements, under_new_host_name):
            for key, state in risks.links:
                self.record(key, state)
            yield from (self._exposure(risk, weaknesses[risk.step.arc]) for risk in risks.examples)

    def _described_risks(
        self, requirements: Sequence[Requirement], judge: _Judge
    ) -> Iterator[tuple[Risks, dict[int, Weakness]]]:
        """Yield the risks of each round, with its weaknesses. Only the backlogs that the input describes count."""
        for weaknesses in self._rounds(judge):
            if known := {arc: weakness for arc, weakness in weaknesses.items() if weakness.store is not None}:
                yield self._risks(self._net, requirements, self._hazard(known)), known

    def _during_outages(
        self, requirements: Sequence[Requirement], lost: Mapping[int, Weakness]
    ) -> Iterator[RestartExposure]:
        """Yield the routes that need a link without a backlog, once a restart has emptied the `lost` arcs."""
        remaining = self._net.with_arcs([arc for number, arc in enumerate(self._net.arcs) if number not in lost])
        outages = outages_of(remaining, self._configured)
        if all(stated.state == "kept" for filters in outages.durability for stated in filters):
            return
        number, weakness = min(lost.items(), key=lambda item: item[1].durability.state != "lost")
        for risk in self._risks(remaining, requirements, outages).examples:
            if risk.durability.state == "unknown":
                durability = weakness.durability._replace(state="unknown", reason=phrase("other-path-unknown"))
            else:
                durability = weakness.durability
            link = remaining.topology.links[remaining.arcs[risk.step.arc].link].shown_id
            place = self._net.arcs[number].place
            yield RestartExposure(risk.requirement, weakness._replace(durability=durability), place, link)

    def _risks(self, net: BridgedNetwork, requirements: Sequence[Requirement], hazard: Hazard) -> Risks:
        return find_risks(net, requirements, hazard, self._cross_check, other_picks(net, requirements))

    def _exposure(self, risk: Risk, weakness: Weakness) -> RestartExposure:
        place = self._net.arcs[risk.step.arc].place
        return RestartExposure(risk.requirement, weakness._replace(durability=risk.durability), place)

    def _rounds(self, judge: _Judge) -> list[dict[int, Weakness]]:
        """Group the weaknesses into rounds, each of which maps arcs to weaknesses and needs one search.

        An arc has at most one weakness in each round, and all weaknesses of a broker are in the same round.
        """
        by_broker: dict[str, dict[int, Weakness]] = defaultdict(dict)
        for number, arc in enumerate(self._net.arcs):
            for weakness in self._weaknesses(arc, judge):
                known = by_broker[weakness.broker].setdefault(number, weakness)
                if worst(known.durability, weakness.durability) != known.durability:
                    by_broker[weakness.broker][number] = weakness
        rounds: dict[int, dict[int, Weakness]] = defaultdict(dict)
        for by_arc in by_broker.values():
            free = next(number for number in count() if rounds[number].keys().isdisjoint(by_arc))
            rounds[free].update(by_arc)
        return [*rounds.values()]

    def _weaknesses(self, arc: Arc, judge: _Judge) -> Iterator[Weakness]:
        backlogs = self._backlogs.get(self._net.topology.links[arc.link].id, ())
        for cluster, store in backlogs:
            if (durability := judge(cluster, store)).state != "kept":
                yield Weakness(cluster.name, store, durability)
        if backlogs and judge is after_restart:
            yield from self._deleted_by_receiver(arc, store=backlogs[0][1])
        if not backlogs and not self._is_inside_a_broker(arc):
            yield Weakness(self._net.names[self._net.owners[arc.tail]], None, _UNDESCRIBED)

    def _deleted_by_receiver(self, arc: Arc, store: Store) -> Iterator[Weakness]:
        """Yield the weakness of a backlog that an orderly stop of the arc's receiver deletes at the sender."""
        after_stop = worst(*backlog_of(self._net, arc, self._configured).filters).after_stop
        if after_stop is not None:
            receiver = self._net.names[self._net.owners[arc.head]]
            cluster = self._cluster_of.get(receiver)
            yield Weakness(receiver if cluster is None else cluster.name, store, after_stop)

    def _is_inside_a_broker(self, arc: Arc) -> bool:
        """Return whether an arc is a step that a broker or a cluster completes before it acknowledges a message."""
        net = self._net
        if net.owners[arc.tail] == net.owners[arc.head]:
            return True
        cluster = self._cluster_of.get(net.names[arc.tail])
        return cluster is not None and cluster is self._cluster_of.get(net.names[arc.head])

    def _hazard(self, weaknesses: Mapping[int, Weakness]) -> Hazard:
        """Describe some weaknesses for `find_risks`. The event of an arc is the restart of its backlog's broker."""
        restarts: list[Hashable] = []
        durability = []
        for number, arc in enumerate(self._net.arcs):
            weakness = weaknesses.get(number)
            restarts.append("" if weakness is None else weakness.broker)
            durability.append((KEPT if weakness is None else weakness.durability,) * len(arc.entries))
        return Hazard(restarts, durability)


def _first_of_each_setting(exposures: Sequence[RestartExposure]) -> list[RestartExposure]:
    first: dict[Hashable, RestartExposure] = {}
    for exposure in exposures:
        broker, _, durability = exposure.weakness
        first.setdefault((durability.state, durability.location or broker), exposure)
    return sorted(first.values(), key=lambda exposure: exposure.weakness.durability.state)

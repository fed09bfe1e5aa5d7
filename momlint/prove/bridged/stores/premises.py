"""Finds the settings of a cluster that contradict what a proof assumes about the covered failures.

For example, ``brokers: 1`` assumes that servers fail separately, but an affinity rule puts two on one machine.
`cluster_contradictions` finds such cases. `missed_subscribers` checks the leaf clusters of NATS whose hub is a cluster
too.

A contradicted assumption makes the result ``Incomplete`` (MOM816). The other cases that a run reports in this way are:

- A Kafka cluster before 3.7 has fewer replicas of a topic than its ``min_insync_replicas``.
- A Strimzi cluster has too few ZooKeeper servers to keep a majority after the tolerated machines or zones. Their
  placement is not checked, and the ZooKeeper servers of other packagings are not counted.
- A covered failure takes an Artemis primary with so many other primaries that its backup cannot win the vote.
- EMQX has so low a ``durable_storage.messages.replication_factor`` that a covered failure can take a majority of the
  replicas of a durable session.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence, Set
from typing import NamedTuple, TypeAlias

from momlint.base.components import connected
from momlint.base.search import reachable
from momlint.findings import Place
from momlint.model.bridged.requirements import Requirement
from momlint.model.facts.stores import Cluster, Location, Placement, Store
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.resolved import Topology
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.stores.routes import RouteEnds, RouteFinder, possible_steps
from momlint.prove.stores.domains import pinned_domains
from momlint.prove.stores.outages import CopyPlacement, Outage, most_failed, placement_of, stopping_failure


def cluster_contradictions(
    outcomes: Outcomes, assumed: Set[str]
) -> Iterator[tuple[Requirement, Cluster, Contradiction]]:
    """Yield each contradiction in the clusters of each requirement. Raises `TooLarge`.

    `assumed` has the conditions of the proof.
    """
    finder = RouteFinder(outcomes.net)
    judged: dict[Hashable, list[Contradiction]] = {}
    for ends in finder.ends(outcomes.listed.required):
        topic = ends.requirement.topic
        outages = finder.outages(ends.tolerate)
        for cluster in _clusters_of(finder, ends):
            keeps_sessions = topic.durable and any(finder.cluster_at.get(end) is cluster for end in ends.subscribers)
            key = cluster.name, ends.tolerate, keeps_sessions
            if key not in judged:
                judged[key] = [*_contradictions(cluster, ends, outages, assumed)]
                if keeps_sessions:
                    judged[key] += _lost_sessions(cluster, ends.tolerate or Tolerate(), outages)
            for contradiction in judged[key]:
                yield ends.requirement, cluster, contradiction


class SharedMachine(NamedTuple):
    """A rule that puts two members on one machine in every placement."""

    location: Location


class LostCoordinator(NamedTuple):
    """A coordinator that loses its majority with `failed` machines or zones. `noun` says which."""

    location: Location
    store: Store
    failed: int
    noun: str


class LostVote(NamedTuple):
    """A failure of some `members` after which the backup of `primary` lacks the votes that it `needs`."""

    location: Location
    primary: str
    needs: int
    members: Sequence[str]


class LostSessions(NamedTuple):
    """The replicas of the sessions, which lose an acknowledged message if `failed` servers stop."""

    location: Location
    store: Store
    failed: int


Contradiction: TypeAlias = SharedMachine | LostCoordinator | LostVote | LostSessions


def _clusters_of(finder: RouteFinder, ends: RouteEnds) -> list[Cluster]:
    """Return the clusters at the ends of a route, and those that store its messages on the way."""
    at_ends = (finder.cluster_at.get(broker) for broker in (*ends.publishers, *ends.subscribers))
    storing = (finder.net.topology.clusters[held.cluster] for held in finder.all_stores(ends))
    return [*{cluster.name: cluster for cluster in (*at_ends, *storing) if cluster is not None}.values()]


def _contradictions(
    cluster: Cluster, ends: RouteEnds, outages: Sequence[Outage], assumed: Set[str]
) -> Iterator[Contradiction]:
    tolerate = ends.tolerate
    only_brokers = tolerate is not None and tolerate.brokers and not (tolerate.machines or tolerate.zones)
    if only_brokers and "separate-machines" in assumed:
        yield from _shared_machines(cluster)
    if tolerate is not None:
        yield from _lost_coordinator(cluster, tolerate)
    yield from _lost_vote(cluster, outages)


def _shared_machines(cluster: Cluster) -> Iterator[Contradiction]:
    """Yield the rules that put two members on one machine in every placement."""
    placement, allowed = cluster.placement or Placement(), pinned_domains(cluster, "machine")
    locations = [rule.location for rule in placement.affinities if rule.domain == "machine" and len(rule.owners) > 1]
    for pin in placement.pins:
        confined = sum(machines.issubset(pin.values) for machines in allowed.values())
        if pin.domain == "machine" and confined > len(pin.values):
            locations.append(pin.location)
    for location in locations:
        yield SharedMachine(location)


def _lost_coordinator(cluster: Cluster, tolerate: Tolerate) -> Iterator[Contradiction]:
    """Yield a coordinator that loses its majority even if each failed machine or zone has only one of its servers."""
    store, failed = cluster.coordinator_store, max(tolerate.machines, tolerate.zones)
    if store is None or not (store.copies and store.needs and store.copies_setting):
        return
    if store.copies - failed < store.needs:
        yield LostCoordinator(store.location, store, failed, "machine" if failed == tolerate.machines else "zone")


def _lost_vote(cluster: Cluster, outages: Sequence[Outage]) -> Iterator[Contradiction]:
    """Yield the first failure that takes a primary and too many of its voters, and leaves a backup."""
    vote = cluster.failover_vote
    if vote is None or not (vote.holders and vote.needs):
        return
    primary, *backups = (member.name for member in cluster.members)
    # Treat the vote as a store with one copy at each voter. It stops if too few voters are left.
    placement = CopyPlacement((primary, *vote.holders, *backups), tuple((voter,) for voter in vote.holders))
    for outage in outages:
        with_primary = outage._replace(given=outage.given | {primary})
        failure = stopping_failure(placement, len(vote.holders), vote.needs, with_primary)
        if failure is not None and not {*failure.members}.issuperset(backups):
            yield LostVote(vote.location, primary, vote.needs, failure.members)
            return


def _lost_sessions(cluster: Cluster, tolerate: Tolerate, outages: Sequence[Outage]) -> Iterator[Contradiction]:
    """Yield the replicas of the sessions, if a failure can take all those that have acknowledged a message."""
    store = cluster.session_replicas
    if store is None or not (store.copies and store.needs and store.copies_setting):
        return
    placement = placement_of(cluster, store)
    failed = max(tolerate.machines, tolerate.zones, *(most_failed(placement, outage) for outage in outages))
    if failed >= store.needs:
        yield LostSessions(store.location, store, failed)


class Servers(NamedTuple):
    """The `brokers` of a cluster of several servers, and the release of each server. An empty one is unknown."""

    brokers: frozenset[int]
    releases: tuple[tuple[int, ...], ...]


def leaf_and_hub_clusters(topology: Topology) -> list[tuple[Servers, Servers]]:
    """Return each leaf cluster with its hub cluster. Either end of a designed link without ``kind`` may be the hub."""
    ends = []
    for link in topology.links:
        if link.wiring.leads_to_hub:
            ends.append((link.tail, link.head))
        elif topology.forwarding.has_leaf_nodes and link.kind is None and not link.wiring.noun:
            ends += [(link.tail, link.head), (link.head, link.tail)]
    clusters = dict(_clusters(topology)) if ends else {}
    pairs = ((clusters[leaf], clusters[hub]) for leaf, hub in ends if leaf in clusters and hub in clusters)
    return [(leaf, hub) for leaf, hub in dict.fromkeys(pairs) if leaf != hub]


def _clusters(topology: Topology) -> Iterator[tuple[int, Servers]]:
    """Yield each broker that is a cluster of several servers, or a part of one."""
    routes = [(link.tail, link.head) for link in topology.links if link.kind == "route"]
    for joined in connected({end for route in routes for end in route}, routes):
        servers = Servers(frozenset(joined), tuple(topology.releases.get(broker) or () for broker in joined))
        yield from ((broker, servers) for broker in joined)
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    for cluster in topology.clusters:
        if len(cluster.members) > 1 or not cluster.is_size_known:
            brokers = frozenset(numbers[node] for node in cluster.nodes if node in numbers)
            servers = Servers(brokers, tuple(member.release for member in cluster.members))
            yield from ((broker, servers) for broker in brokers)


def missed_subscribers(outcomes: Outcomes, leaf: Servers, hub: Servers) -> Iterator[tuple[Requirement, Place]]:
    """Yield each subscriber in a leaf cluster whose subject a required route takes from there to the hub."""
    net = outcomes.net
    subscribed = dict(_subscriptions(net.topology, leaf.brokers))
    if not subscribed:
        return
    # The brokers behind the hub are those that it reaches without entering the leaf cluster.
    neighbours: dict[int, set[int]] = defaultdict(set)
    for tail, head, _ in possible_steps(net):
        if head not in leaf.brokers:
            neighbours[tail].add(head)
    behind_hub = {*hub.brokers, *reachable(hub.brokers, neighbours.__getitem__)}
    index = TopicIndex(subscribed, "nats")
    for requirement in outcomes.listed.required:
        is_sent = not behind_hub.issuperset(requirement.publishers)
        if not (is_sent and any(subscriber.broker in behind_hub for subscriber in requirement.subscribers)):
            continue
        for subject in index.overlapping(requirement.topic.filter)[:1]:
            yield requirement, subscribed[subject]


def _subscriptions(topology: Topology, brokers: Collection[int]) -> Iterator[tuple[str, Place]]:
    """Yield the subjects that clients subscribe to at some brokers. A stream listens in the same way."""
    for interest in topology.subscriptions or ():
        if interest.broker in brokers:
            yield interest.filter, interest.place
    for topic in topology.topics:
        places = [place for broker, place in topic.subscriber_places() if broker in brokers]
        places += (queue.place for queue in topic.queues if queue.broker in brokers)
        if places:
            yield topic.arrives_as or topic.filter, places[0]

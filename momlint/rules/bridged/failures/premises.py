"""MOM816: withholds a proof if a cluster's files contradict what it assumes about the covered failures.

For example, ``brokers: 1`` assumes that servers fail separately, but an affinity rule puts two on one machine.
`contradicted_clusters` finds such cases. `old_hubs` checks the leaf clusters of NATS whose hub is a cluster too.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence, Set
from typing import Final, NamedTuple

from momlint.base.components import connected
from momlint.base.phrasing import counted, listed, phrase
from momlint.base.search import reachable
from momlint.base.versions import Version
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.bridged.requirements import Requirement
from momlint.model.facts.stores import Cluster, Location, Placement
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.resolved import Topology
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.stores.routes import RouteEnds, RouteFinder, possible_steps
from momlint.prove.conclusions import Assumed, Unchecked
from momlint.prove.stores.domains import pinned_domains
from momlint.prove.stores.outages import CopyPlacement, Outage, most_failed, placement_of, stopping_failure
from momlint.rules.bridged.context import BridgedContext
from momlint.rules.conclusions import Conclusion, Gap

#: The first release of NATS whose hub cluster misses no message of a leaf cluster (see `old_hubs`).
_REPAIRED_IN: Final = 2, 10, 23


class _Contradiction(NamedTuple):
    """A setting that contradicts an assumption, with the text of its finding."""

    location: Location
    message: str
    advice: str


def contradicted_clusters(context: BridgedContext, assumed: Set[str]) -> Iterator[Conclusion]:
    """Yield the entries that stay unchecked, and one finding for each contradicting setting. Raises `TooLarge`.

    `assumed` has the conditions of the proof.
    """
    finder = RouteFinder(context.outcomes.net)
    judged: dict[Hashable, list[_Contradiction]] = {}
    drafts: dict[Location, Draft] = {}
    for ends in finder.ends(context.outcomes.listed.required):
        topic = ends.requirement.topic
        outages = finder.outages(ends.tolerate)
        for cluster in _clusters_of(finder, ends):
            keeps_sessions = topic.durable and any(finder.cluster_at.get(end) is cluster for end in ends.subscribers)
            key = cluster.name, ends.tolerate, keeps_sessions
            if key not in judged:
                judged[key] = [*_contradictions(cluster, ends, outages, assumed)]
                if keeps_sessions:
                    judged[key] += _lost_sessions(cluster, ends.tolerate or Tolerate(), outages)
            for location, message, advice in judged[key]:
                yield Unchecked(f"the files of `{cluster.name}` contradict an assumption", [topic.name])
                drafts.setdefault(location, Draft("MOM816", topic.place.key.at_setting(location), message, advice))
    yield from drafts.values()


def _clusters_of(finder: RouteFinder, ends: RouteEnds) -> list[Cluster]:
    """Return the clusters at the ends of a route, and those that store its messages on the way."""
    at_ends = (finder.cluster_at.get(broker) for broker in (*ends.publishers, *ends.subscribers))
    storing = (finder.net.topology.clusters[held.cluster] for held in finder.all_stores(ends))
    return [*{cluster.name: cluster for cluster in (*at_ends, *storing) if cluster is not None}.values()]


def _contradictions(
    cluster: Cluster, ends: RouteEnds, outages: Sequence[Outage], assumed: Set[str]
) -> Iterator[_Contradiction]:
    tolerate = ends.tolerate
    only_brokers = tolerate is not None and tolerate.brokers and not (tolerate.machines or tolerate.zones)
    if only_brokers and "separate-machines" in assumed:
        yield from _shared_machines(cluster)
    if tolerate is not None:
        yield from _lost_coordinator(cluster, tolerate)
    yield from _lost_vote(cluster, outages)


def _shared_machines(cluster: Cluster) -> Iterator[_Contradiction]:
    """Yield the rules that put two members on one machine in every placement."""
    placement, allowed = cluster.placement or Placement(), pinned_domains(cluster, "machine")
    locations = [rule.location for rule in placement.affinities if rule.domain == "machine" and len(rule.owners) > 1]
    for pin in placement.pins:
        confined = sum(machines.issubset(pin.values) for machines in allowed.values())
        if pin.domain == "machine" and confined > len(pin.values):
            locations.append(pin.location)
    advice = (
        "allow a machine for each server, and first move any data that is on a local volume; "
        "or add `machines: 1` to `tolerate`, which checks what a shared machine takes with it"
    )
    for location in locations:
        yield _Contradiction(location, phrase("servers-share-machine", cluster=cluster.name), advice)


def _lost_coordinator(cluster: Cluster, tolerate: Tolerate) -> Iterator[_Contradiction]:
    """Yield a coordinator that loses its majority even if each failed machine or zone has only one of its servers."""
    store, failed = cluster.coordinator_store, max(tolerate.machines, tolerate.zones)
    if store is None or not (store.copies and store.needs and store.copies_setting):
        return
    if store.copies - failed < store.needs:
        message = phrase(
            "coordinator-loses-majority",
            cluster=cluster.name,
            servers=counted(store.copies, f"{store.name} server"),
            failed=counted(failed, "machine" if failed == tolerate.machines else "zone"),
        )
        yield _Contradiction(store.location, message, store.copies_setting.help(2 * failed + 1))


def _lost_vote(cluster: Cluster, outages: Sequence[Outage]) -> Iterator[_Contradiction]:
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
            votes = counted(vote.needs, "vote")
            message = phrase("backup-lacks-votes", primary=primary, votes=votes, failed=listed(failure.members))
            advice = "add primaries to the cluster, or let a lock manager decide the failover"
            yield _Contradiction(vote.location, message, advice)
            return


def _lost_sessions(cluster: Cluster, tolerate: Tolerate, outages: Sequence[Outage]) -> Iterator[_Contradiction]:
    """Yield the replicas of the sessions, if a failure can take all those that have acknowledged a message."""
    store = cluster.session_replicas
    if store is None or not (store.copies and store.needs and store.copies_setting):
        return
    placement = placement_of(cluster, store)
    failed = max(tolerate.machines, tolerate.zones, *(most_failed(placement, outage) for outage in outages))
    if failed >= store.needs:
        message = phrase(
            "sessions-lack-replicas",
            cluster=cluster.name,
            replicas=counted(store.copies, "replica"),
            failed=counted(failed, cluster.server_noun),
        )
        yield _Contradiction(store.location, message, store.copies_setting.help(2 * failed + 1))


class _Servers(NamedTuple):
    """The `brokers` of a cluster of several servers, and the release of each server. An empty one is unknown."""

    brokers: frozenset[int]
    releases: tuple[tuple[int, ...], ...]


def old_hubs(context: BridgedContext, *, checks_routes: bool) -> Iterator[Conclusion]:
    """Yield the condition of each such pair of clusters. With `checks_routes`, also yield what contradicts it.

    Before 2.10.23, such a hub can miss the messages of a leaf cluster in which a client also subscribes to their
    subject. A proof assumes a later release if none is stated. With an older one, it assumes that there is no such
    client. If the file declares one, MOM816 withholds the proof.
    """
    for leaf, hub in _pairs(context.topology):
        old = [release for release in hub.releases if not Version(release).at_least(*_REPAIRED_IN)]
        if old:
            yield Assumed({"leaf-cluster-subscriptions"})
            if checks_routes:
                yield from _contradicted_subscribers(context, leaf, hub, min(old))
        elif not all(hub.releases):
            yield Assumed({"hub-release"})


def _pairs(topology: Topology) -> list[tuple[_Servers, _Servers]]:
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


def _clusters(topology: Topology) -> Iterator[tuple[int, _Servers]]:
    """Yield each broker that is a cluster of several servers, or a part of one."""
    routes = [(link.tail, link.head) for link in topology.links if link.kind == "route"]
    for joined in connected({end for route in routes for end in route}, routes):
        servers = _Servers(frozenset(joined), tuple(topology.releases.get(broker) or () for broker in joined))
        yield from ((broker, servers) for broker in joined)
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    for cluster in topology.clusters:
        if len(cluster.members) > 1 or not cluster.is_size_known:
            brokers = frozenset(numbers[node] for node in cluster.nodes if node in numbers)
            servers = _Servers(brokers, tuple(member.release for member in cluster.members))
            yield from ((broker, servers) for broker in brokers)


def _contradicted_subscribers(
    context: BridgedContext, leaf: _Servers, hub: _Servers, release: tuple[int, ...]
) -> Iterator[Conclusion]:
    """Yield each subscriber in a leaf cluster whose subject a required route takes from there to the hub."""
    net = context.outcomes.net
    subscribed = dict(_subscriptions(context.topology, leaf.brokers))
    if not subscribed:
        return
    # The brokers behind the hub are those that it reaches without entering the leaf cluster.
    neighbours: dict[int, set[int]] = defaultdict(set)
    for tail, head, _ in possible_steps(net):
        if head not in leaf.brokers:
            neighbours[tail].add(head)
    behind_hub = {*hub.brokers, *reachable(hub.brokers, neighbours.__getitem__)}
    index = TopicIndex(subscribed, "nats")
    reported: set[Hashable] = set()
    for requirement in context.outcomes.listed.required:
        is_sent = not behind_hub.issuperset(requirement.publishers)
        if not (is_sent and any(subscriber.broker in behind_hub for subscriber in requirement.subscribers)):
            continue
        for subject in index.overlapping(requirement.topic.filter)[:1]:
            yield Unchecked("an old hub cluster can miss its messages", [requirement.topic.name])
            if context.where(subscribed[subject]) not in reported:
                reported.add(context.where(subscribed[subject]))
                draft = _draft(requirement, subscribed[subject], release)
                yield draft
                yield Gap(draft)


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


def _draft(requirement: Requirement, subscriber: Place, release: tuple[int, ...]) -> Draft:
    message = phrase("old-hub-misses-messages", topic=requirement.label, release=".".join(map(str, release)))
    help_ = f"upgrade the hub to {'.'.join(map(str, _REPAIRED_IN))} or later, or move this subscriber to the hub"
    return Draft(
        "MOM816", subscriber, message, help_, related=(RelatedDraft(requirement.topic.place.key, "required here"),)
    )

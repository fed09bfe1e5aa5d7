"""Checks a claim that the stores at the ends of required routes survive ``machines``, ``zones`` or ``drains``.

For each of these keys, the record lists the stores, the members of their clusters, and the assumptions. The checker
reads the placement rules from the files, and searches the permitted placements again.

Checks a proof of required delivery for `momlint verify`.

The proof lists paths that together carry every topic from each publisher to each subscriber. A path is a list of arc
numbers. The checker counts only the messages that a path certainly carries, so
it may refuse a true claim but accepts no false one. A client has only one link to a broker, so a path omits
that link, and the checker adds it from the files.

Two kinds of run-time choice need further paths. At a *fork*, a broker gives a message to one of several links, so the
proof needs a path for each alternative. An address such as a load balancer may lead to any of several brokers, so the
proof needs paths for each such *pick*.

Checks a proof that the stores at the ends of required routes stay writable when cluster members fail.

For each store, the record lists its number of copies, the
number that a write needs, and the most that a declared failure removes. The checker computes all three from the files
again, without the code that searches for failures.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import combinations, product
from typing import Any, NamedTuple

from momlint.base.errors import TooLarge
from momlint.model.bridged.clients import EndNodes
from momlint.model.bridged.filters import Pattern, Tokens, exactly
from momlint.model.bridged.forks import Fork
from momlint.model.bridged.form import Arc, BridgedNetwork
from momlint.model.bridged.picks import picks_of, with_every_end
from momlint.model.bridged.requirements import Requirement, Subscriber, queue_filters, requirements_of, unchanged
from momlint.model.bridged.stores import ClusterStore, RequiredStores
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology.resolved import Tolerate, Topology
from momlint.model.topology.service_levels import service_levels
from momlint.model.topology.tolerated import FailureLimit
from momlint.prove.certificates.bridged.loops import ALL_TOPICS, PrefixedTopics, TopicAlgebra, Unproved
from momlint.prove.stores.domains import DomainOutage, DomainResult, domain_outages, judge_store

#: The checker follows at most this many forks on one path.
_MAX_FORKS = 100
#: It tries at most this many combinations of picked addresses for one route.
_MAX_PICKS = 10_000


def proved_domains(net: BridgedNetwork, keys: Collection[str]) -> dict[str, dict[str, object]]:
    """Return the claim for each key of ``tolerate`` that a store of some requirements survives. Raises `Unproved`."""
    outages = domain_outages(net.topology.tolerate)
    stores = required_stores(net, keys) if outages else []
    claims = {outage.key: _claim(net.topology, stores, outage) for outage in outages}
    return {key: claim for key, claim in claims.items() if claim["stores"]}


def check_domains(net: BridgedNetwork, record: Mapping[str, Any]) -> None:
    """Raise `Unproved` unless the files give each claim in the ``domains`` of a record."""
    stated = record.get("domains", {})
    if not isinstance(stated, dict) or not all(isinstance(claim, dict) for claim in stated.values()):
        raise Unproved("the record has no valid `domains`")
    proved = proved_domains(net, record.get("deliveries", {})) if stated else {}
    for key, claim in stated.items():
        if key not in proved:
            raise Unproved(f"the files do not show that a store of a covered requirement survives `{key}`")
        for field in {**proved[key], **claim}:
            if claim.get(field) != proved[key].get(field):
                raise Unproved(f"the files do not give the `{field}` that the record states for `{key}`")


def _claim(topology: Topology, stores: Sequence[ClusterStore], outage: DomainOutage) -> dict[str, object]:
    """List the stores that survive an outage. Any other one is lost with a cluster whose clients move."""
    results: dict[Hashable, DomainResult] = {}
    entries: dict[tuple[object, ...], None] = {}
    clusters, assumed = set[str](), set[str]()
    for held in stores:
        cluster, store = topology.clusters[held.cluster], held.store
        if held.kind not in results:
            results[held.kind] = judge_store(cluster, store, outage)
        if (result := results[held.kind]).holds:
            entries[cluster.name, store.noun, store.node, store.name, store.copies, store.needs] = None
            clusters.add(cluster.name)
            assumed.update(result.assumed, cluster.assumes)
    return {
        "failures": outage.failures,
        "members": members_by_cluster(topology, clusters),
        "stores": [*map(list, entries)],
        "assumes": sorted(assumed),
    }


class _Messages(NamedTuple):
    """A set of published topics, and their name at the current point of a path."""

    published: PrefixedTopics
    #: Replaces the prefix of `published` or, if `is_fixed`, the whole topic.
    prefix: Tokens
    is_fixed: bool = False
    #: After links that forward on demand, a subscription must follow within this many links.
    slack: float = math.inf
    #: The brokers that forwarded on demand. The path to that subscription must avoid them.
    askers: frozenset[int] = frozenset()


def check_deliveries(net: BridgedNetwork, deliveries: object) -> int:
    """Check the paths of each topic in a record, and return the number of routes that they prove. Raises `Unproved`."""
    requirements = {requirement.topic.name: requirement for requirement in requirements_of(net)}
    if not isinstance(deliveries, dict) or not deliveries.keys() <= requirements.keys():
        raise Unproved("the record's `deliveries` do not name requirements of the topology")
    checker = PathChecker(net)
    for name, paths in deliveries.items():
        checker.check(requirements[name], paths)
    return sum(requirements[name].stated_routes for name in deliveries)


class PathChecker:
    """Checks the requirements of one topology in normal operation."""

    def __init__(self, net: BridgedNetwork) -> None:
        try:
            self._ends = EndNodes(with_every_end(net), requirements_of(net))
        except TooLarge as error:
            raise Unproved("the names of the clients are too complex") from error
        self._net = net = self._ends.net
        self._algebra = TopicAlgebra(net.language)
        self._parallel: dict[tuple[int, int], list[int]] = defaultdict(list)
        for number, arc in enumerate(net.arcs):
            self._parallel[arc.tail, arc.head].append(number)

    def check(self, requirement: Requirement, paths: object) -> None:
        """Raise `Unproved` unless `paths` deliver all of a requirement's topics within its ``max_hops``."""
        net, name = self._net, requirement.topic.name
        if not isinstance(paths, list) or not all(map(self.is_path, paths)):
            raise Unproved(f"a path of `{name}` does not follow the links and their loop prevention")
        by_ends: dict[tuple[int, int], list[list[int]]] = defaultdict(list)
        for path in paths:
            limit = requirement.topic.max_hops
            if limit is None or sum(net.hops_of(net.arcs[number]) for number in path) <= limit:
                by_ends[net.arcs[path[0]].tail, net.arcs[path[-1]].head].append(path)
        subscribers: dict[int, list[Subscriber]] = defaultdict(list)
        for subscriber in requirement.with_picks().subscribers:
            subscribers[subscriber.broker].append(subscriber)
        requirement = self._ends.lowered(requirement)
        # Clients that share an end node need one check.
        targets = {(subscriber.broker, subscriber.queue): subscriber for subscriber in requirement.subscribers}
        for publisher in requirement.publishers:
            route = _Route(net, self._algebra, self._parallel, requirement, publisher, subscribers)
            for subscriber in targets.values():
                try:
                    usable = self._under_each_pick(self._between(publisher, subscriber.broker, by_ends))
                    is_proved = all(route.delivers(subscriber, paths) for paths in usable)
                except TooLarge as error:
                    raise Unproved(f"the filters on the paths of `{name}` are too complex") from error
                if not is_proved:
                    ends = f"from `{net.names[publisher]}` to `{net.names[subscriber.broker]}`"
                    raise Unproved(f"the paths do not carry every topic of `{name}` {ends}")

    def _between(self, source: int, target: int, by_ends: dict[tuple[int, int], list[list[int]]]) -> list[list[int]]:
        """Return the paths between two brokers or end nodes. `by_ends` has those between brokers."""
        first, last = [], []
        if (publisher := self._ends.at(source)) is not None:
            first, source = [publisher.arc], self._net.arcs[publisher.arc].head
        if (subscriber := self._ends.at(target)) is not None:
            last, target = [subscriber.arc], self._net.arcs[subscriber.arc].tail
        local: list[list[int]] = [[]] if source == target else []
        return [[*first, *path, *last] for path in (*local, *by_ends.get((source, target), ()))]

    def _under_each_pick(self, paths: list[list[int]]) -> Iterator[list[list[int]]]:
        """Yield the paths that exist under each combination of the picks that they need. Raises `TooLarge`."""
        net = self._net
        # Each entry lists the paths that agree with the picks made so far, with the picks that each still needs.
        with_picks = [(path, [pick for arc in path for pick in picks_of(net, net.arcs[arc])]) for path in paths]
        waiting = [with_picks]
        for _ in range(_MAX_PICKS):
            if not waiting:
                return
            candidates = waiting.pop()
            choice = next((needed[0].choice for _, needed in candidates if needed), None)
            if choice is None:
                yield [path for path, _ in candidates]
                continue
            for broker in choice.brokers:
                remaining = []
                for path, needed in candidates:
                    if all(pick.picked == broker for pick in needed if pick.choice.name == choice.name):
                        remaining.append((path, [pick for pick in needed if pick.choice.name != choice.name]))
                waiting.append(remaining)
        raise TooLarge

    def is_path(self, path: object) -> bool:
        """Return whether transit, split horizon, hop limits and loop detection let a message follow a path."""
        net = self._net
        if not isinstance(path, list) or not path:
            return False
        if any(type(number) is not int or not 0 <= number < len(net.arcs) for number in path):
            return False
        hops, visited = 0, set[str | None]()
        before: Arc | None = None
        for arc in (net.arcs[number] for number in path):
            if arc.is_client or (before is not None and not _may_follow(net, before, arc)):
                return False
            before = arc
            if arc.forgets:
                hops, visited = 0, set()
            elif not arc.unguarded:
                visited.add(net.identity[arc.tail])
                is_spent = arc.max_hops is not None and net.counted(arc, hops) >= arc.max_hops
                if is_spent or net.identity[arc.head] in visited - {None}:
                    return False
                hops = net.raised(arc, hops)
        return True


def _may_follow(net: BridgedNetwork, before: Arc, arc: Arc) -> bool:
    """Return whether transit and split horizon let a message cross `arc` directly after `before`."""
    guard = net.guards[arc.tail]
    connection, link = before.came
    returns = {"connection": arc.connection == connection, "link": arc.link == link}.get(guard.split, False)
    return before.head == arc.tail and guard.passes_on and not returns


class _Route(NamedTuple):
    """Follows a requirement's topics from one publisher. `subscribers` holds the requirement's, by broker."""

    net: BridgedNetwork
    algebra: TopicAlgebra
    parallel: dict[tuple[int, int], list[int]]
    requirement: Requirement
    publisher: int
    subscribers: dict[int, list[Subscriber]]

    def delivers(self, subscriber: Subscriber, paths: Sequence[Sequence[int]]) -> bool:
        """Return whether each topic reaches a subscriber over one of the paths, under every choice at run time."""
        topics = self.algebra.restrict(ALL_TOPICS, self.requirement.published(self.net, self.publisher))
        return not self._undelivered([] if topics is None else [topics], subscriber, paths, 0)

    def _undelivered(
        self, topics: list[PrefixedTopics], subscriber: Subscriber, paths: Sequence[Sequence[int]], chosen: int
    ) -> list[PrefixedTopics]:
        """Return the topics that `paths` may not deliver.

        All the paths begin with the same `chosen` arcs, and the forks among those are already decided. At a later fork,
        a topic is lost if any alternative loses it.
        """
        forks = self.net.forks.of_arc
        #: The paths by the arcs before their next fork, by that fork, and by their arc in it.
        forked: dict[tuple[tuple[int, ...], Fork], dict[int, list[Sequence[int]]]] = {}
        for path in paths:
            position = next((position for position in range(chosen, len(path)) if path[position] in forks), None)
            if position is None:
                topics = self._dropped(topics, subscriber, path)
                continue
            fork = forks[path[position]]
            if not fork.optional and sum(number in forks for number in path) <= _MAX_FORKS:
                forked.setdefault((tuple(path[:position]), fork), {}).setdefault(path[position], []).append(path)
        for (stem, fork), by_arc in forked.items():
            lost: list[PrefixedTopics] = []
            for arcs in fork.alternatives:
                remaining = topics
                for number in arcs:
                    remaining = self._undelivered(remaining, subscriber, by_arc.get(number, ()), len(stem) + 1)
                lost += remaining
            topics = [*dict.fromkeys(lost)]
        return topics

    def _dropped(
        self, topics: list[PrefixedTopics], subscriber: Subscriber, path: Sequence[int]
    ) -> list[PrefixedTopics]:
        """Return the topics that a path does not deliver if each of its arcs is picked."""
        carried = [_Messages(part, part.prefix) for part in topics]
        remaining: list[PrefixedTopics] = []
        for number in path:
            carried = [after for messages in carried for after in self._cross(messages, number, remaining)]
        for messages in carried:
            remaining += self._refused(messages, subscriber)
        return remaining

    def _cross(self, messages: _Messages, number: int, dropped: list[PrefixedTopics]) -> Iterator[_Messages]:
        """Yield the messages after an arc. Add the topics that may not cross it to `dropped`."""
        arc = self.net.arcs[number]
        if arc.demand_hops is None:
            messages = messages._replace(slack=math.inf, askers=frozenset())
        else:
            # A subscriber at the sending broker that accepts all the messages creates the demand for earlier links.
            if any(not any(self._refused(messages, nearby)) for nearby in self.subscribers.get(arc.tail, ())):
                messages = messages._replace(slack=math.inf, askers=frozenset())
            slack = min(messages.slack, arc.demand_hops) - 1
            messages = messages._replace(slack=slack, askers=messages.askers | {arc.tail})
            if slack < 0 or arc.head in messages.askers:
                dropped.append(messages.published)
                return
        unmatched: _Messages | None = messages
        if self.net.guards[arc.tail].once and not arc.forgets:
            # An earlier link to the same broker may take the place of this one.
            parallel = (self.net.arcs[other] for other in self.parallel[arc.tail, arc.head])
            together = (other for other in parallel if not (arc.choice and arc.choice.excludes(other.choice)))
            earlier = (other for other in together if other.link < arc.link)
            for entry in (entry for other in earlier for entry in other.entries if not entry.deny):
                taken, unmatched = self._split(unmatched, entry.pattern)
                if taken:
                    dropped.append(taken.published)
        for entry in arc.entries:
            matched, unmatched = self._split(unmatched, entry.pattern)
            if matched is None:
                continue
            if entry.deny:
                dropped.append(matched.published)
            elif entry.whole or matched.is_fixed:
                name = entry.renamed(matched.prefix, glued=self.net.language.glued)
                yield matched._replace(prefix=name, is_fixed=True)
            else:
                for part, removed in self.algebra.stripped(self._named(matched), entry):
                    yield _narrowed(matched, part)._replace(prefix=(*entry.add, *part.prefix[removed:]))
        if unmatched:
            dropped.append(unmatched.published)

    def _refused(self, messages: _Messages, subscriber: Subscriber) -> Iterator[PrefixedTopics]:
        """Yield the published topics whose name does not satisfy a subscriber."""
        net, broker = self.net, subscriber.broker
        arriving = self.requirement.arriving(net, broker)
        unmatched, misnamed = self._split(messages, arriving)
        if misnamed is not None:
            yield misnamed.published
        if subscriber.queue is not None:
            yield from self._excluded(unmatched, queue_filters(net, subscriber.queue))
        elif arriving is None and messages.is_fixed:
            # All the messages have one name now. Only the topic that was published under that name is delivered.
            original = unchanged(net, messages.prefix, broker, self.publisher)
            if unchanged(net, original, self.publisher, broker) != messages.prefix:
                yield messages.published
            elif (others := self.algebra.restrict(messages.published, exactly(original), matches=False)) is not None:
                yield others
        elif arriving is None and messages.prefix != unchanged(net, messages.published.prefix, self.publisher, broker):
            yield messages.published

    def _excluded(
        self, messages: _Messages | None, filters: Iterable[tuple[Pattern, bool]]
    ) -> Iterator[PrefixedTopics]:
        """Yield the published topics whose name some filters do not allow. The first match applies."""
        for pattern, denies in filters:
            matched, messages = self._split(messages, pattern)
            if matched is not None and denies:
                yield matched.published
        if messages is not None:
            yield messages.published

    def _named(self, messages: _Messages) -> PrefixedTopics:
        """Return the present names of some messages."""
        if not messages.is_fixed:
            return PrefixedTopics(messages.prefix, messages.published.conditions)
        name = self.algebra.restrict(ALL_TOPICS, exactly(messages.prefix))
        assert name is not None
        return name

    def _split(self, messages: _Messages | None, pattern: Pattern | None) -> tuple[_Messages | None, _Messages | None]:
        """Return the messages whose present name matches a filter, and the others."""
        if messages is None:
            return None, None
        names = self._named(messages)
        inside, outside = (self.algebra.restrict(names, pattern, matches=matches) for matches in (True, False))
        if inside is None or outside is None:
            return (None, messages) if inside is None else (messages, None)
        return _narrowed(messages, inside), _narrowed(messages, outside)


def _narrowed(messages: _Messages, names: PrefixedTopics) -> _Messages:
    """Return the messages that have some of the present names. Their prefixes grow by the same tokens."""
    published = PrefixedTopics(messages.published.prefix + names.prefix[len(messages.prefix) :], names.conditions)
    return messages._replace(published=published, prefix=names.prefix)


class _Name(NamedTuple):
    """Identifies a store. `noun` is its kind, such as ``queue``, and `node` is the broker that it belongs to."""

    cluster: str
    noun: str
    node: str
    name: str


class _Count(NamedTuple):
    """The `copies` that a store has, the number that a write `needs`, and the most that are `lost` in one failure."""

    copies: int
    needs: int
    lost: int

    @property
    def is_enough(self) -> bool:
        """Return whether the store exists, and keeps the copies that a write needs."""
        return self.copies > 0 and self.copies - self.lost >= self.needs


def proved_stores(net: BridgedNetwork, keys: Collection[str]) -> dict[str, object]:
    """Return the ``members`` and ``stores`` of a record that covers some requirements. Raises `Unproved`."""
    counts = {name: count for name, count in _counts(net, keys).items() if count.is_enough}
    if not counts:
        return {}
    members = members_by_cluster(net.topology, {name.cluster for name in counts})
    return {"members": members, "stores": [[*name, *count] for name, count in counts.items()]}


def check_stores(net: BridgedNetwork, record: Mapping[str, Any]) -> None:
    """Raise `Unproved` unless the files give each store of a record the stated members and enough copies."""
    stores = record.get("stores", [])
    if not isinstance(stores, list):
        raise Unproved("the record has no valid `stores`")
    counts = _counts(net, record.get("deliveries", {})) if stores else {}
    clusters = set()
    for name, stated in map(_entry, stores):
        subject = f"the {name.noun} `{name.name}` of `{name.cluster}`"
        count = counts.pop(name, None)
        if count is None:
            raise Unproved(f"the files do not show that a covered requirement needs {subject}, or how it is copied")
        if not count.is_enough:
            left = max(count.copies - count.lost, 0)
            raise Unproved(f"{subject} may keep {left} of {count.copies} copies, and a write needs {count.needs}")
        # A record may overstate the loss, as one does that was written without regard to racks.
        if count != stated._replace(lost=min(stated.lost, count.lost)) or not stated.is_enough:
            raise Unproved(f"the record's numbers for {subject} differ from those in the files")
        clusters.add(name.cluster)
    if record.get("members", {}) != members_by_cluster(net.topology, clusters):
        raise Unproved("the record's `members` differ from those in the files")


def _entry(entry: object) -> tuple[_Name, _Count]:
    match entry:
        case [str(cluster), str(noun), str(node), str(name), int(copies), int(needs), int(lost)]:
            return _Name(cluster, noun, node, name), _Count(copies, needs, lost)
    raise Unproved("the record has no valid `stores`")


def members_by_cluster(topology: Topology, names: Collection[str]) -> dict[str, list[str]]:
    """Return the names of the members of some clusters."""
    clusters = (cluster for cluster in topology.clusters if cluster.name in names)
    return {cluster.name: [member.name for member in cluster.members] for cluster in clusters}


def required_stores(net: BridgedNetwork, keys: Collection[str]) -> list[ClusterStore]:
    """Return the stores at the ends of some requirements, some of them more than once. Raises `Unproved`."""
    topology, required = net.topology, RequiredStores(net)
    requirements = (entry for entry in requirements_of(net) if topology.clusters and entry.topic.name in keys)
    try:
        return [
            held for requirement in requirements for held in required.of(requirement) if not held.store.holds_nothing
        ]
    except TooLarge as error:
        raise Unproved("the filters that select its stores are too complex") from error


def _counts(net: BridgedNetwork, keys: Collection[str]) -> dict[_Name, _Count]:
    """Count the copies of each store that some requirements need, in the worst failure of their service levels."""
    counts: dict[_Name, _Count] = {}
    for level in service_levels(net.topology):
        own = {topic.name for topic in level.topics if topic.name in keys}
        stores = required_stores(net, own)
        for name, count in _counts_in_level(replace(net.topology, tolerate=level.tolerate), stores).items():
            known = counts.get(name)
            if known is None or not count.is_enough or (known.is_enough and count.lost > known.lost):
                counts[name] = count
    return counts


def _counts_in_level(topology: Topology, stores: Sequence[ClusterStore]) -> dict[_Name, _Count]:
    """Count the copies of each of some stores, if its cluster has several members that can fail."""
    counts: dict[_Name, _Count] = {}
    by_kind: dict[Hashable, _Count | None] = {}
    for held in stores:
        cluster, store = topology.clusters[held.cluster], held.store
        # A count needs the store's copies, the copies that a write needs, and a known cluster size of at least two.
        if store.copies is None or not store.needs or not cluster.is_size_known or len(cluster.members) < 2:
            continue
        if held.kind not in by_kind:
            by_kind[held.kind] = _count(topology, cluster, store)
        name, count = _Name(cluster.name, store.noun, store.node, store.name), by_kind[held.kind]
        if count is not None and (name not in counts or not count.is_enough):
            counts[name] = count
    return counts


def _count(topology: Topology, cluster: Cluster, store: Store) -> _Count | None:
    """Count the copies of a store, or return None if no declared failure concerns its cluster."""
    assert store.copies is not None
    assert store.needs is not None
    holders = [member.name for member in cluster.holders_of(store)]
    if cluster.is_designed and store.holders is not None:
        holders = [*store.holders]  # The voters of a supercluster belong to several clusters.
    zones = store.zones or [(name,) for name in holders]
    copies = store.copies if store.copies <= len(holders if store.racks else zones) else 0
    losses = []
    for failed, further in _failures(topology, {member.name for member in cluster.members}, holders):
        assigned = [len(failed.intersection(partition)) for partition in store.partitions]
        losses.append(further + (max(assigned) if assigned else _dealt_to_failed(copies, zones, failed)))
    return _Count(copies, store.needs, min(max(losses), copies)) if losses else None


def _dealt_to_failed(copies: int, zones: Sequence[Sequence[str]], failed: Collection[str]) -> int:
    """Deal copies to zones in turn, always to a failed member if possible, and count those on failed members."""
    turns = (turn for zone in zones for turn in enumerate(sorted(name not in failed for name in zone)))
    return sum(not is_working for _, is_working in sorted(turns)[:copies])


def _failures(topology: Topology, own: set[str], holders: Sequence[str]) -> Iterator[tuple[set[str], int]]:
    """Yield the members that each declared failure names, and how many others may fail with them.

    The failures are the named scenarios (colours), and each tolerated choice of groups together with the tolerated
    single brokers. A failure of all the cluster's `own` members does not count.
    """
    members = own.union(holders)
    for colour in topology.colours:
        if not members.isdisjoint(colour.failed_members) and not own.issubset(colour.failed_members):
            yield set(colour.failed_members), 0
    for case in (topology.tolerate or Tolerate()).cases:
        for groups, sites in product(_choices(topology, case.groups, members), _choices(topology, case.sites, members)):
            working = members.difference(*groups, *sites)
            if working & own and (groups or sites or case.members):
                yield members - working, min(case.members, len(working) - 1)


def _choices(topology: Topology, limit: FailureLimit, members: set[str]) -> Iterator[tuple[frozenset[str], ...]]:
    """Yield each choice of the groups, sites or zones that a limit lets fail, as their shares of some members."""
    shares = set()
    for number in limit.pool(len(topology.groups)):
        shares.add(frozenset(members.intersection(topology.groups[number].members)))
    shares.discard(frozenset())
    for size in range(min(limit.most, len(shares)) + 1):
        yield from combinations(shares, size)

"""Finds the failures that the routes and stores of a new version no longer have to survive.

- `FailureComparison` compares the failures of the routes. A broker or link that is gone cannot fail.
- `dropped_stores` finds the clusters and entries of a design whose replicas are no longer checked or protected.
- `exposed_writes` finds the ``durable`` entries whose acknowledged messages a tolerated failure can now lose. ``check``
  reports them as an error, so only ``diff`` lists them as a weaker promise.

Each result is a `Weakening`, as in the other modules of this folder.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import combinations, product
from typing import Final, NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.phrasing import listed, phrase
from momlint.findings import Place, Span
from momlint.findings.change_records import PromiseKind
from momlint.model.facts.designed_stores import clustering_of, stored_subject
from momlint.model.facts.stores import Cluster, Store
from momlint.model.topology import Colour, Link, LoadedTopology, Tolerate, Topic
from momlint.model.topology.covered_failures import is_tolerated
from momlint.model.topology.membership import ClusterMembership, declared_members
from momlint.model.topology.resolved import Group, Topology
from momlint.model.topology.service_levels import default_tolerate, has_service_levels, required_levels
from momlint.model.topology.takeover import ROLES, targets_of
from momlint.model.topology.tolerated import ToleratedCase, describe_cases
from momlint.prove.exemptions import BrokerLosses

#: Describes the cases and the keys of a ``tolerate`` that another one does not cover.
LostParts: TypeAlias = dict[ToleratedCase | str, str]

#: The remedy of a promise that has no instruction of its own.
RESTORE: Final = "restore it"


class _Write(NamedTuple):
    """The failure that can take every replica of a write, for one store of the entry with some `key`."""

    key: str
    cluster: Cluster
    store: Store
    lost_in: str
    stays_writable: bool


def exposed_writes(old: LoadedTopology, new: LoadedTopology) -> Iterator[Weakening]:
    """Yield one weaker promise for the entries that one line exposes.

    A store that a failure stops has its own error. One that is only exposed to a newly tolerated failure is no weaker.
    """
    assert old.topology is not None
    assert new.topology is not None
    if not (_chooses_minimums(old.topology) and _chooses_minimums(new.topology)):
        return
    try:
        before, after = _writes_of(old.topology), _writes_of(new.topology)
    except TooLarge:
        return  # The check of that version reports the limit.
    safe = {(write.key, write.cluster.name): write for write in before}
    for write in before:
        if write.lost_in:
            safe.pop((write.key, write.cluster.name), None)
    exposed: dict[EntrySpan, list[_Write]] = defaultdict(list)
    for write in after:
        former = safe.get((write.key, write.cluster.name))
        if former and write.lost_in and write.stays_writable and _replication(write) != _replication(former):
            exposed[EntrySpan(*(write.store.needs_setting or write.store).location)].append(write)
    for location, writes in exposed.items():
        keys = [*dict.fromkeys(write.key for write in writes)]
        first = writes[0]
        message = phrase("writes-exposed", keys=listed(keys), cluster=first.cluster.name, failure=first.lost_in)
        yield Weakening("lower-tolerance", message, location, f"acknowledged {keys[0]}", len(keys))


def _writes_of(topology: Topology) -> list[_Write]:
    """Return the result for each replicated store of a durable entry. Raises `TooLarge`."""
    from momlint.model.bridged.network import net_of
    from momlint.model.bridged.requirements import requirements_of
    from momlint.prove.bridged.durability.acknowledged import acknowledged_writes, stays_writable
    from momlint.prove.bridged.stores.routes import RouteFinder

    finder = RouteFinder(net_of(topology))
    writes = []
    for ends, held, losing in acknowledged_writes(finder, finder.ends(requirements_of(finder.net))):
        cluster = topology.clusters[held.cluster]
        is_writable = losing is None or stays_writable(finder, cluster, held.store, ends.tolerate)
        lost_in = "" if losing is None else losing.description
        writes.append(_Write(ends.requirement.label, cluster, held.store, lost_in, is_writable))
    return writes


def _chooses_minimums(topology: Topology) -> bool:
    """Return whether a durable entry may use a cluster whose writes need no majority. Only those can be lost."""
    clusters = (cluster for cluster in topology.clusters if len(cluster.members) > 1)
    has_topics = any(
        "min_insync_replicas" in clustering_of(cluster.product).keys or cluster.default_topic for cluster in clusters
    )
    return has_topics and any(topic.durable for topic in topology.topics)


def _replication(write: _Write) -> Hashable:
    """Return all that decides which failures take the replicas of a write."""
    members = tuple((member.name, member.site, member.zone) for member in write.cluster.members)
    return write.store.copies, write.store.needs, write.store.zones, write.store.holders, members


def link_keys(topology: Topology) -> list[Hashable]:
    """Return what identifies each link in another version: its ends, and its id if other links have the same ends."""

    def ends_of(link: Link) -> Hashable:
        ends = topology.brokers[link.tail].id, topology.brokers[link.head].id
        return ends if link.one_way else frozenset(ends)

    all_ends = [*map(ends_of, topology.links)]
    counts = Counter(all_ends)
    return [ends if counts[ends] == 1 else (ends, link.id) for ends, link in zip(all_ends, topology.links, strict=True)]


class FailureComparison:
    """Compares the ``failures`` of two versions. Sets of brokers and links hold indices of the new one."""

    def __init__(self, old: LoadedTopology, new: LoadedTopology) -> None:
        assert old.topology is not None
        assert new.topology is not None
        self._old_loaded, self._new_loaded = old, new
        self._old, self._new = old.topology, new.topology
        self._before, self._after = self._old.tolerate or Tolerate(), self._new.tolerate or Tolerate()
        self._broker_index = {broker.id: index for index, broker in enumerate(self._new.brokers)}
        self._members = declared_members(self._new)
        #: Whether an entry of either version has its own ``tolerate``.
        self.has_levels = has_service_levels(self._old) or has_service_levels(self._new)
        self._lost: dict[tuple[Tolerate | None, Tolerate | None, bool], LostParts] = {}

    def weakenings(self, lower_entries: Sequence[LowerEntry] = ()) -> Iterator[Weakening]:
        """Yield a lower ``tolerate``, the dropped scenarios, and the brokers whose routes are newly exempt.

        `lower_entries` holds the entries of ``topics`` whose service level is lower.
        """
        lowered = [*self._lower_default(lower_entries)] if self.has_levels else []
        if not (lowered or lower_entries):
            # Loops, duplicates and `never` are checked in the failures of all levels.
            lowered = [*self._lower_tolerance()]
        yield from lowered
        if not (lowered or lower_entries):
            yield from self._smaller_groups()
        yield from self._dropped_colours()
        yield from self._newly_unprotected()
        yield from self._lost_takeovers()

    def lost_by(self, old: Topic, new: Topic) -> LostParts:
        """Describe each part of an old entry's service level that a new entry need not survive."""
        before, after = old.tolerate or self._defaults[0], new.tolerate or self._defaults[1]
        if (before, after, old.durable) not in self._lost:
            lost = self._lost_parts(before or Tolerate(), after or Tolerate(), has_restarts=old.durable)
            self._lost[before, after, old.durable] = lost
        return self._lost[before, after, old.durable]

    @cached_property
    def _defaults(self) -> tuple[Tolerate | None, Tolerate | None]:
        return default_tolerate(self._old), default_tolerate(self._new)

    def _lost_parts(self, before: Tolerate, after: Tolerate, *, has_restarts: bool) -> LostParts:
        lost: LostParts = {}
        for case in before.cases:
            if words := self._uncovered(case, after):
                lost[case] = words
        for key in ("restarts", "machines", "zones", "drains"):
            if getattr(after, key) < getattr(before, key) and (has_restarts or key != "restarts"):
                lost[key] = f"`{key}: {getattr(before, key)}`"
        return lost

    def _lower_default(self, entries: Sequence[LowerEntry]) -> Iterator[Weakening]:
        """Yield what the file's ``tolerate`` no longer covers for its `entries`, or for the routes without an entry."""
        before, after = (tolerate or Tolerate() for tolerate in self._defaults)
        lost = {f"`{entry.key}`": entry.failures for entry in entries if entry.follows_file}
        if self._old.subscriptions and (parts := self._lost_parts(before, after, has_restarts=False)):
            lost["`subscriptions`"] = [*parts.values()]
        if not self._old.topics and self._old.protocol != "relay":  # Any two brokers needed a route.
            for level in required_levels(self._new):
                if parts := self._lost_parts(before, level.tolerate or Tolerate(), has_restarts=False):
                    lost.update({f"`{topic.name}`": [*parts.values()] for topic in level.topics})
        if lost:
            failures = dict.fromkeys(part for parts in lost.values() for part in parts)
            keys = listed([*lost], plain=True)
            message = phrase("tolerance-lowered-for", failures=", or ".join(failures), keys=keys)
            yield Weakening(
                "lower-tolerance", message, self._tolerate_location(), "tolerate", len(lost) * len(failures)
            )

    def _lower_tolerance(self) -> Iterator[Weakening]:
        if lost := self._lost_parts(self._before, self._after, has_restarts=True):
            message = phrase("tolerance-lowered", failures=", or ".join(lost.values()))
            yield Weakening("lower-tolerance", message, self._tolerate_location(), "tolerate", len(lost))

    def _uncovered(self, old: ToleratedCase, after: Tolerate) -> str:
        """Describe the failures of an old case that no new case covers, or return nothing."""
        pool = self._brokers(old.brokers.pool(len(self._old.brokers)))
        if old.sites.noun == "zone" and old.size == old.sites.most <= after.zones:
            return ""  # The deployment of a design has the zones of Kubernetes.
        if old.sites.most and old.sites.noun == "cluster":
            return self._uncovered_clusters(old, after)
        if old.size == old.sites.most == 1 and self._has_only_lost_clusters(old, after):
            return ""
        servers = sum(len(self._members[broker]) if broker in self._members else 1 for broker in pool)
        most = old.brokers.most if old.brokers.among is None else min(old.brokers.most, servers)
        needed = old._replace(brokers=old.brokers._replace(most=most))
        pools = []
        for case in after.cases:
            if old.sites.most and case.sites.noun != old.sites.noun:
                continue  # Sites and zones share a limit.
            if all(limit.most >= old_limit.most for limit, old_limit in zip(case, needed, strict=True)):
                pools.append(set(case.brokers.pool(len(self._new.brokers))))
        missing = pool.difference(*pools)
        # Several cases can share the brokers only if these fail one at a time.
        if any(pool <= other for other in pools) or (pools and most == 1 and not missing):
            return ""
        if pools and most == 1:
            old = old._replace(brokers=old.brokers._replace(names=tuple(self._names(missing))))
        return f"the loss of {describe_cases([old])}"

    def _uncovered_clusters(self, old: ToleratedCase, after: Tolerate) -> str:
        """Like `_uncovered`, for a case of ``clusters``. A site that holds a whole cluster covers its loss too."""
        groups = [self._old.groups[index] for index in old.sites.pool(len(self._old.groups))]
        remaining = [group for group in groups if self._brokers(group.brokers)]
        for case in after.cases:
            if case.sites.noun == "cluster" and case.sites.most >= old.sites.most:
                lost_now = {self._new.groups[index].name for index in case.sites.pool(len(self._new.groups))}
                if lost_now.issuperset(group.name for group in remaining):
                    return ""
        for lost in combinations(remaining, min(old.sites.most, len(remaining))):
            if not self._may_lose(lost, after):
                if old.sites.most == 1:
                    spared = [group.name for group in remaining if not self._may_lose([group], after)]
                    if len(spared) < len(remaining):
                        old = old._replace(sites=old.sites._replace(names=tuple(spared)))
                return f"the loss of {describe_cases([old])}"
        return ""

    def _has_only_lost_clusters(self, old: ToleratedCase, after: Tolerate) -> bool:
        """Return whether each site or zone of an old case is a cluster that ``clusters`` now loses."""
        lost = set()
        for index, group in enumerate(self._new.groups):
            if group.noun == "cluster" and any(case.sites.allows(index) for case in after.cases):
                lost.add(frozenset(group.brokers))
        for index in old.sites.pool(len(self._old.groups)):
            group = self._old.groups[index]
            if frozenset(self._brokers(group.brokers)) not in lost or not self._may_lose([group], after, whole=False):
                return False
        return bool(lost)

    def _may_lose(self, groups: Sequence[Group], after: Tolerate, *, whole: bool = True) -> bool:
        """Return whether a new level covers the loss of some old groups. `whole` clusters take their new members."""
        brokers = self._brokers(broker for group in groups for broker in group.brokers)
        members = [member for group in groups for member in group.members]
        if whole:
            members = [*self._membership.failing(brokers, ())[1]]
        return is_tolerated(replace(self._new, tolerate=after), (), brokers, members)

    @cached_property
    def _membership(self) -> ClusterMembership:
        return ClusterMembership(self._new.brokers, self._new.clusters)

    def _smaller_groups(self) -> Iterator[Weakening]:
        names = []
        for index, group in enumerate(self._old.groups):
            may_fail = any(case.covers_groups([index]) for case in self._before.cases)
            if may_fail and self._has_shrunk(group):
                names.append(group.name)
        if names:
            message = phrase("tolerance-lowered", failures=f"the loss of all the former members of {listed(names)}")
            yield Weakening("lower-tolerance", message, self._section("failures.tolerate"), "groups", len(names))

    def _has_shrunk(self, group: Group) -> bool:
        """Return whether the new version spares a part of an old group. A design may spread its members further."""
        if group.noun == "group":
            return not self._is_required(group.links, group.brokers, group.members, [self._after])
        if group.noun == "cluster":
            return False  # `_uncovered_clusters` compares these.
        clusters = self._old_loaded.origins.members.keys() | self._new_loaded.origins.members.keys()
        plain = [broker for broker in group.brokers if self._old.brokers[broker].id not in clusters]
        if group.noun == "zone":
            # A deployed server is in its designed zone, but has no `zone` of its own.
            zoned = {broker for zone in self._new.groups if zone.noun == "zone" for broker in zone.brokers}
            return any(self._new.brokers[broker].zone is None for broker in self._brokers(plain) - zoned)
        return not self._is_required((), plain, (), [self._after])

    def _dropped_colours(self) -> Iterator[Weakening]:
        planned = self._old.planned.scenarios if self._old.planned else frozenset()
        unreadable = {colour.name for colour in self._new.colours if colour.incomplete}
        levels = [level.tolerate for level in required_levels(self._new)]
        names = []
        for colour in self._old.colours:
            if colour.name in planned or colour.name in unreadable or not colour.has_failures:
                continue
            if not self._is_required(colour.failed_links, colour.failed_brokers, colour.failed_members, levels):
                names.append(colour.name)
        if names:
            noun = "scenario" if len(names) == 1 else "scenarios"
            message = phrase("scenarios-dropped", scenarios=f"{noun} {listed(names)}")
            yield Weakening("lower-tolerance", message, self._section("failures.colours"), "colours", len(names))

    def _is_required(
        self,
        old_links: Iterable[int],
        old_brokers: Iterable[int],
        old_members: Sequence[str],
        levels: Sequence[Tolerate | None],
    ) -> bool:
        """Return whether a scenario of the new version, or each of its `levels`, includes a failure of the old one."""
        links = {self._link_index[link] for link in old_links if link in self._link_index}
        brokers, members = self._brokers(old_brokers), set(old_members)
        if self._members:
            members &= {member.name for cluster in self._members.values() for member in cluster}
        for colour in self._binding_colours:
            has_elements = links.issubset(colour.failed_links) and brokers.issubset(colour.failed_brokers)
            if has_elements and members.issubset(colour.failed_members):
                return True
        return all(is_tolerated(replace(self._new, tolerate=level), links, brokers, members) for level in levels)

    def _newly_unprotected(self) -> Iterator[Weakening]:
        if not self._before.has_failures:
            yield from self._newly_accepted_clusters()
            return
        known = self._brokers(self._before.unprotected)
        added = {place: set(brokers) - known for place, brokers in self._after.unprotected_entries.items()}
        if places := [place for place, brokers in added.items() if brokers]:
            names = self._names(set().union(*added.values()))
            message = phrase("newly-unprotected", brokers=listed(names))
            location = location_of(self._new_loaded, places[0])
            yield Weakening("new-exception", message, location, "unprotected", len(names))

    def _newly_accepted_clusters(self) -> Iterator[Weakening]:
        """Yield the clusters whose loss in a scenario ``unprotected`` newly accepts. That needs no ``tolerate``."""
        protected = {cluster.name for cluster in self._old.clusters}
        protected.update(broker.id for broker in self._old.brokers if broker.external and broker.member_sites)
        protected.difference_update(self._old.unprotected_clusters)
        names = [name for name in self._new.unprotected_clusters if name in protected]
        if names and self._old.may_lose_brokers:
            message = phrase("newly-unprotected", brokers=listed(names))
            yield Weakening("new-exception", message, self._section("failures.unprotected"), "unprotected", len(names))

    def _lost_takeovers(self) -> Iterator[Weakening]:
        """Yield the brokers whose clients no longer move, which exempts their routes while they are down."""
        lost: set[int] = set()
        for level, role in product(required_levels(self._new), ROLES):
            may_fail = self._may_fail(level.tolerate or Tolerate())
            moved = self._brokers(broker for broker, targets in self._old.takeover.items() if targets.of(role))
            staying = {broker for broker in moved & may_fail if not targets_of(self._new.takeover, broker, role)}
            if staying and self._new.topics:
                staying &= {broker for topic in level.topics for broker in getattr(topic, role)}
            lost |= staying
        if lost:
            message = phrase("takeover-dropped", brokers=listed(self._names(lost)))
            yield Weakening("new-exception", message, self._section("failures.takeover"), "takeover", len(lost))

    def _may_fail(self, tolerate: Tolerate) -> set[int]:
        """Return the brokers whose failure a new service level must survive."""
        may_fail = {broker for colour in self._binding_colours for broker in colour.failed_brokers}
        for case in tolerate.cases:
            may_fail.update(case.brokers.pool(len(self._new.brokers)))
        if tolerate.groups:
            for index, group in enumerate(self._new.groups):
                if group.noun != "cluster" or any(case.sites.allows(index) for case in tolerate.cases):
                    may_fail.update(group.brokers)
        return may_fail

    @cached_property
    def _binding_colours(self) -> list[Colour]:
        """Return the new colours that bind every entry."""
        planned = self._new.planned.scenarios if self._new.planned and has_service_levels(self._new) else frozenset()
        return [colour for colour in self._new.colours if colour.name not in planned]

    @cached_property
    def _link_index(self) -> dict[int, int]:
        """Map each old link that still exists to its new index."""
        index_of = {key: index for index, key in enumerate(link_keys(self._new))}
        return {old: index_of[key] for old, key in enumerate(link_keys(self._old)) if key in index_of}

    def _brokers(self, old_brokers: Iterable[int]) -> set[int]:
        names = (self._old.brokers[broker].id for broker in old_brokers)
        return {self._broker_index[name] for name in names if name in self._broker_index}

    def _names(self, brokers: Iterable[int]) -> list[str]:
        return [self._new.brokers[broker].id for broker in sorted(brokers)]

    def _tolerate_location(self) -> EntrySpan:
        """Return the file's ``tolerate`` in the new version, or else in the old one, or else that of an entry."""
        before, after = self._defaults
        if self.has_levels and after is not None and after.place is not None:
            return location_of(self._new_loaded, after.place)
        if self.has_levels and before is not None and before.place is not None:
            return location_of(self._old_loaded, before.place, is_old=True)
        return self._section("failures.tolerate")

    def _section(self, name: str) -> EntrySpan:
        if name in self._new.section_places:
            return location_of(self._new_loaded, self._new.section_places[name])
        return location_of(self._old_loaded, self._old.section_places.get(name, self._old.place), is_old=True)


def dropped_stores(old: LoadedTopology, new: LoadedTopology) -> Iterator[Weakening]:
    """Yield the clusters that have become plain brokers, or else the entries that have lost their stream."""
    assert old.topology is not None
    assert new.topology is not None
    if not old.origins.members or new.configuration is not None:
        return
    former_clusters = old.origins.members.keys() - new.origins.members.keys()
    plain = [broker for broker in new.topology.brokers if broker.id in former_clusters]
    if plain:
        message = phrase("members-dropped", clusters=listed([broker.id for broker in plain]))
        yield Weakening("dropped-requirement", message, location_of(new, plain[0].place), "cluster", len(plain))
        return
    unstored = []
    for topic in new.topology.topics:
        if old.topology.entry_stores.get(topic.name) and new.topology.entry_stores.get(topic.name) == ():
            unstored.append(topic)
    if unstored:
        message = phrase("replicas-dropped", keys=listed([topic.name for topic in unstored]))
        yield Weakening("dropped-requirement", message, location_of(new, unstored[0].place), "replicas", len(unstored))


def exposed_streams(old: LoadedTopology, new: LoadedTopology) -> Iterator[Weakening]:
    """Yield the JetStream streams that move into a cluster whose loss ``unprotected`` has accepted already.

    The streams of one written entry share a note.
    """
    assert old.topology is not None
    assert new.topology is not None
    accepted = _unprotected(old.topology) & _unprotected(new.topology)
    if not accepted:
        return
    names = [broker.id for broker in new.topology.brokers]
    losses = BrokerLosses(new.topology)
    losable = {name for number, name in enumerate(names) if name in accepted and losses.may_lose(number)}
    by_entry: dict[EntrySpan, dict[str, set[str]]] = defaultdict(dict)
    for topic in new.topology.topics:
        before = _origins(old.topology, topic.name)
        added = (_origins(new.topology, topic.name) - before) & losable
        # If all publishers or all subscribers stay in such a cluster, its loss has exempted their routes before.
        for side in (topic.publishers, topic.subscribers):
            if len(side) == 1 and side[0] not in new.topology.takeover:
                added.discard(names[side[0]])
        if before and added:
            by_entry[location_of(new, topic.place)][topic.name] = added
    for location, streams in by_entry.items():
        keys, clusters = [*streams], listed(sorted(set().union(*streams.values())))
        message = phrase("stream-newly-unprotected", key=keys[0], clusters=clusters)
        if len(keys) > 1:
            message = phrase("streams-newly-unprotected", keys=listed(keys), clusters=clusters)
        yield Weakening("new-exception", message, location, f"stream {keys[0]}", len(keys))


def _unprotected(topology: Topology) -> set[str]:
    return set(topology.unprotected_clusters)


def _origins(topology: Topology, key: str) -> set[str]:
    """Return the brokers at which the origins of an entry may lie."""
    stored = stored_subject(topology.entry_stores.get(key, ()))
    return set() if stored is None else {name for origin in stored.origins for name in origin.brokers}


class EntrySpan(NamedTuple):
    """A written entry. It is in the old version if the new one has none for it."""

    file: str
    span: Span
    is_old: bool = False


class AllowedRoutes(NamedTuple):
    """The routes of a topic or filter that ``never`` no longer forbids, by the names of brokers and clients."""

    filter: str
    is_filter: bool
    sources: tuple[str, ...]
    dests: tuple[str, ...]


class Weakening(NamedTuple):
    """One promise that is weaker or gone.

    `subject` tells it from the others of its kind, even if the message differs. `size` counts what is lost.
    """

    kind: PromiseKind
    message: str
    location: EntrySpan
    subject: str = ""
    size: int = 1
    #: The instruction that keeps the promise.
    remedy: str = RESTORE
    #: The routes that it no longer forbids, until `leaks` says that one of them delivers.
    allowed: tuple[AllowedRoutes, ...] = ()
    leaks: bool = False
    #: False if its file is gone, so that no comment can accept it.
    is_acceptable: bool = True


class LowerEntry(NamedTuple):
    """An entry of ``topics`` that no longer has to survive some `failures`.

    It `follows_file` if it has no ``tolerate`` of its own in either version.
    """

    key: str
    failures: list[str]
    follows_file: bool


def location_of(loaded: LoadedTopology, place: Place, *, is_old: bool = False) -> EntrySpan:
    """Return the key of the written entry at a place."""
    file, span, _ = loaded.locate_entry(place.key)
    return EntrySpan(file, span, is_old)

"""Finds a failure of cluster members after which a replicated store no longer accepts writes, or loses messages.

`declared_outages` converts the failures of a topology to outages of members, and `stopping_failure` searches one of
them. The copies are dealt to the zones of the holders in turn (see `rounds_of`). A failure of every member does not
count, because the cluster is then a failed broker.

A *store* is a topic, queue or stream with some `copies`, of which a write `needs` some. A *holder* is a member that may
hold a copy. Take three copies on five members, of which a write needs two. One copy is *spare*, and the files do not
say which members hold the copies. The search assumes the worst placement, so any two failed members stop the store.

`after_restart` decides whether a store keeps its acknowledged messages when the process or container of one member is
recreated. `strength_of` summarises what a store survives, for the commands that describe a deployment without
requirements.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import chain, combinations
from typing import NamedTuple

from momlint.base.phrasing import listed, phrase
from momlint.model.facts.backlogs import KEPT, Durability, worst
from momlint.model.facts.stores import Cluster, ClusterMember, DataFolder, Store, StoreSetting
from momlint.model.topology.resolved import Topology
from momlint.model.topology.tolerated import Tolerate, ToleratedCase


def declared_outages(topology: Topology) -> list[Outage]:
    """Return the failures of members that ``tolerate`` and the scenarios cover."""
    tolerated = [outage_of(topology, case) for case in (topology.tolerate or Tolerate()).cases]
    return [*tolerated, *(exactly(frozenset(colour.failed_members)) for colour in topology.colours)]


def outage_of(topology: Topology, case: ToleratedCase) -> Outage:
    """Return the failures of members that a case of ``tolerate`` covers."""
    groups = tuple(
        RiskGroup(group.name, frozenset(group.members) | processes_of(topology, group.brokers), group.noun)
        for number, group in enumerate(topology.groups)
        if case.covers_groups([number])
    )
    among = None
    if case.brokers.among is not None:
        among = processes_of(topology, tuple(case.brokers.among))
        nodes = {topology.brokers[broker].id for broker in case.brokers.among}
        for cluster in topology.clusters:
            members = (
                member for member in cluster.members if member.broker in among or nodes.issuperset(cluster.nodes)
            )
            among |= {member.name for member in members}
    most_groups = case.groups.most + case.sites.most
    # A declared cluster of one member may vote in a supercluster.
    most = case.brokers.most if any(cluster.is_designed for cluster in topology.clusters) else case.members
    return Outage(most, most_groups, groups, among=among, most_sites=case.sites.most)


def stopping_failure(placement: CopyPlacement, copies: int, needs: int, outage: Outage) -> MemberFailure | None:
    """Return a failure that leaves a working member but too few copies, with the fewest groups, or None."""
    spare = spare_copies(copies, needs, placement.room)
    parts = [*map(placement.of_holders, placement.partitions)] or [placement]
    for groups, failed, budget in _starts(placement, outage):
        for part in parts:
            # The groups have taken some copies. This many more holders must fail one by one, within the `budget`.
            missing = max(spare + 1 - part.lost(copies, failed), 0)
            if spare >= copies or missing > budget:
                continue
            stopping = _with_further(part, copies, failed, missing, outage)
            if len(stopping) == len(failed) + missing:
                return MemberFailure(
                    members=tuple(member for member in placement.concerned if member in stopping),
                    groups=tuple(group.name for group in groups),
                    nouns=tuple(group.noun for group in groups),
                )
    return None


def processes_of(topology: Topology, brokers: tuple[int, ...]) -> frozenset[str]:
    """Return the names of the processes that run some brokers."""
    return frozenset(topology.brokers[broker].host or topology.brokers[broker].id for broker in brokers)


class Strength(NamedTuple):
    """`failures` counts the members that may fail while a store stays writable.

    It is -1 if the store is never writable, and None if that is unknown. `restart` says what one restart does.
    """

    failures: int | None
    restart: Durability


def strength_of(cluster: Cluster, store: Store) -> Strength:
    """Return what a store survives by itself."""
    return Strength(_spare(cluster, store), after_restart(cluster, store))


def survived_failures(cluster: Cluster, store: Store) -> int | None:
    """Return `Strength.failures` for a store together with those of the product, which it needs."""
    spares = [_spare(cluster, needed) for needed in (store, *product_stores(cluster))]
    return None if None in spares else min(spare for spare in spares if spare is not None)


def product_stores(cluster: Cluster) -> Iterator[Store]:
    """Yield the stores and the vote that the product itself needs."""
    yield from cluster.own_stores
    if cluster.quorum is not None:
        yield cluster.quorum


def _spare(cluster: Cluster, store: Store) -> int | None:
    if store.copies is None or store.needs is None or not cluster.is_size_known:
        return None
    placement = placement_of(cluster, store)
    spare = spare_copies(store.copies, store.needs, sum(map(len, placement.zones)))
    return max(min(spare, len(placement.concerned) - 1), -1)


class RiskGroup(NamedTuple):
    """A group whose members and brokers, given by their `names`, fail together."""

    name: str
    names: frozenset[str]
    noun: str = "group"


class Outage(NamedTuple):
    """The failures of at most `brokers` members or brokers and at most `most_groups` of `groups`.

    Only those count in which all of `given` have failed. The default is normal operation.
    """

    brokers: int = 0
    most_groups: int = 0
    groups: tuple[RiskGroup, ...] = ()
    given: frozenset[str] = frozenset()
    #: The members and brokers that may fail one by one, or None for all.
    among: frozenset[str] | None = None
    #: The part of `most_groups` that only sites or zones can use. Declared groups have the rest.
    most_sites: int = 0

    def may_fail_alone(self, name: str) -> bool:
        """Return whether `among` has a member or broker."""
        return self.among is None or name in self.among

    def covers(self, groups: Sequence[RiskGroup]) -> bool:
        """Return whether some of its groups may fail at once."""
        declared = sum(group.noun == "group" for group in groups)
        return declared <= self.most_groups - self.most_sites and len(groups) - declared <= self.most_sites


def exactly(failed: frozenset[str]) -> Outage:
    """Return the outage in which some members fail, and nothing else."""
    return Outage(len(failed), given=failed)


class CopyPlacement(NamedTuple):
    """The names of a cluster's members, and the `zones` of those that may hold a copy of one store.

    A zone holds at most one copy, unless the zones `are_racks`. Unless the store has zones, each holder is one.
    """

    members: tuple[str, ...]
    zones: tuple[tuple[str, ...], ...]
    are_racks: bool = False
    #: As in `Store`.
    partitions: tuple[tuple[str, ...], ...] = ()

    @property
    def concerned(self) -> tuple[str, ...]:
        """Return the members, and then the holders in other clusters, such as the voters of a supercluster."""
        return tuple(dict.fromkeys(chain(self.members, *self.zones)))

    @property
    def room(self) -> int:
        """Return the most copies that fit."""
        return sum(map(len, self.zones)) if self.are_racks else len(self.zones)

    def of_holders(self, holders: Iterable[str]) -> CopyPlacement:
        """Return the placement in the same cluster whose copies may lie on any of some holders."""
        return CopyPlacement(self.members, tuple((name,) for name in holders))

    def lost(self, copies: int, failed: frozenset[str]) -> int:
        """Return the most copies that the zones allow on some failed members."""
        return most_lost(copies, [(len(zone), len(failed.intersection(zone))) for zone in self.zones])

    def worst(self, copies: int, failed: frozenset[str]) -> tuple[str, ...]:
        """Return the holders of a placement that loses as many as `lost` counts. It is empty if none fits."""
        if copies > self.room:
            return ()
        rounds, left = rounds_of(copies, [len(zone) for zone in self.zones])
        chosen: list[str] = []
        in_last_round: list[str] = []
        for zone in self.zones:
            failed_first = sorted(zone, key=lambda name: name not in failed)
            chosen += failed_first[:rounds]
            in_last_round += failed_first[rounds : rounds + 1]
        chosen += sorted(in_last_round, key=lambda name: name not in failed)[:left]
        return tuple(filter(set(chosen).__contains__, self.concerned))


def placement_of(cluster: Cluster, store: Store) -> CopyPlacement:
    """Return where the copies of a store may lie."""
    holders = tuple(member.name for member in cluster.holders_of(store))
    if cluster.is_designed and store.holders:
        holders = store.holders  # The voters of a supercluster belong to several clusters.
    zones = store.zones or tuple((name,) for name in holders)
    members = tuple(member.name for member in cluster.members)
    return CopyPlacement(members, zones, are_racks=bool(store.racks and store.zones), partitions=store.partitions)


class MemberFailure(NamedTuple):
    """The failed members of one cluster, and the names of the groups that they fail with."""

    members: tuple[str, ...] = ()
    groups: tuple[str, ...] = ()
    #: The noun of each group.
    nouns: tuple[str, ...] = ()


def spare_copies(copies: int, needs: int, holders: int) -> int:
    """Return how many holders may fail without stopping a store. It is negative if the store never works."""
    if not 0 < copies <= holders:
        return -1
    return copies - needs if needs else holders


def _with_further(
    placement: CopyPlacement, copies: int, failed: frozenset[str], count: int, outage: Outage
) -> frozenset[str]:
    """Fail up to `count` more holders, each of which takes another copy with it and leaves a working member."""
    size = len(failed) + count
    for name in chain.from_iterable(placement.zones):
        if len(failed) == size:
            break
        if name in failed:
            continue
        more = failed | {name}
        may_fail = outage.may_fail_alone(name) and not more.issuperset(placement.members)
        if may_fail and placement.lost(copies, more) > placement.lost(copies, failed):
            failed = more
    return failed


def most_copies_lost(placement: CopyPlacement, copies: int, outage: Outage) -> int:
    """Return the most copies that an outage can take while a member works."""
    losses = (
        placement.lost(copies, failed) + min(budget, len(placement.concerned) - len(failed) - 1)
        for _, failed, budget in _starts(placement, outage)
    )
    return min(max(losses, default=0), copies)


def most_failed(placement: CopyPlacement, outage: Outage, *, can_grow: bool = False) -> int:
    """Return the most zones that can lose a holder while a member works. With `can_grow`, assume many more zones."""
    most = 0
    for _, failed, budget in _starts(placement, outage):
        lost = sum(not failed.isdisjoint(zone) for zone in placement.zones)
        others = len(placement.concerned) - len(failed) - 1
        further = budget if can_grow else min(budget, len(placement.zones) - lost, others)
        most = max(most, lost + further)
    return most


def _starts(placement: CopyPlacement, outage: Outage) -> Iterator[tuple[tuple[RiskGroup, ...], frozenset[str], int]]:
    """Yield each choice of groups that leaves a working member, its failed members, and how many more may fail."""
    members = frozenset(placement.concerned)
    concerned = members | outage.given
    may_lose_more = any(map(outage.may_fail_alone, members))
    # Groups of one kind that take the same members have the same effect, so the first stands for all.
    distinct: dict[tuple[frozenset[str], str], RiskGroup] = {}
    if outage.most_groups:
        for group in outage.groups:
            if names := group.names & concerned:
                distinct.setdefault((names, group.noun), group._replace(names=names))
    for size in range(min(outage.most_groups, len(distinct)) + 1):
        for chosen in filter(outage.covers, combinations(distinct.values(), size)):
            in_groups = frozenset[str]().union(*(group.names for group in chosen))
            alone = outage.given - in_groups
            budget = outage.brokers - len(alone)
            failed = (in_groups | outage.given) & members
            if budget >= 0 and all(map(outage.may_fail_alone, alone)) and not failed.issuperset(placement.members):
                yield chosen, failed, budget if may_lose_more else 0


# Copies that are dealt to racks in turn
#
# Each round gives one copy to every rack that still has a member without one. The last round may reach any of those
# racks, and a rack's copies may lie on any of its members.


def rounds_of(copies: int, sizes: Sequence[int]) -> tuple[int, int]:
    """Return the number of complete rounds for racks of some sizes, and the copies that are left for the last."""
    rounds = 0
    while 0 < (open_racks := sum(size > rounds for size in sizes)) <= copies:
        copies -= open_racks
        rounds += 1
    return rounds, copies


def most_lost(copies: int, racks: Sequence[tuple[int, int]]) -> int:
    """Return the most copies on failed members. `racks` has each rack's number of holders, and of failed holders."""
    rounds, left = rounds_of(copies, [size for size, _ in racks])
    in_rounds = sum(min(failed, rounds) for _, failed in racks)
    return in_rounds + min(left, sum(failed > rounds for _, failed in racks))


def after_restart(cluster: Cluster, store: Store) -> Durability:
    """Return whether a store survives an orderly restart of a member, or of a server of its coordinator."""
    own = worst(_after_member_restart(cluster, store), store.until_reconnected)
    coordinator = cluster.volatile_coordinator
    if own.state == "lost" or store.holds_nothing or coordinator is None or coordinator.may_be_replicated:
        return own
    why = phrase("coordinator-not-lasting", product=coordinator.product, folders=listed(coordinator.lost_folders))
    return Durability("lost", why, coordinator.setting.help(), coordinator.setting.location)


def _after_member_restart(cluster: Cluster, store: Store) -> Durability:
    """Return whether a store survives the restart of a member. Another copy or a lasting disk is enough."""
    if store.holds_nothing or _has_other_copy(cluster, store):
        return KEPT
    alone = _alone(cluster, store)
    if alone.state == "lost" and store.copies is None:
        location = (store.copies_setting or StoreSetting(store.location)).location
        return Durability("unknown", phrase("copies-unknown"), "state the number of replicas", location)
    return alone


def after_crash(cluster: Cluster, store: Store) -> Durability:
    """Return ``lost`` for a store that survives an orderly restart only, because it is saved at intervals."""
    interval = store.save_interval
    if interval is None or _has_other_copy(cluster, store) or _alone(cluster, store).state != "kept":
        return KEPT
    return Durability("lost", phrase("saved-at-intervals"), interval.help(), interval.location)


def under_new_host_name(cluster: Cluster, store: Store) -> Durability:
    """Return ``lost`` for a backlog that survives, but belongs to a client id that a new container does not have."""
    client_id = store.changing_client_id
    if client_id is None or after_restart(cluster, store).state != "kept":
        return KEPT
    return Durability("lost", phrase("client-id-has-host-name"), client_id.help(), client_id.location)


def restart_assumptions(cluster: Cluster, store: Store) -> tuple[str, ...]:
    """Return the conditions under which a store survives a restart, apart from an orderly stop.

    Two majorities of an odd number of copies can share a single member. If that member restarts empty, it can elect a
    leader that lacks an acknowledged message.
    """
    has_odd_copies = store.copies is not None and store.copies % 2 == 1
    may_elect_lagging_copy = store.is_majority and has_odd_copies and _has_other_copy(cluster, store)
    if may_elect_lagging_copy and not store.holds_nothing and _alone(cluster, store).state != "kept":
        return (*cluster.assumes, "copies-caught-up")
    return cluster.assumes


def _has_other_copy(cluster: Cluster, store: Store) -> bool:
    if store.copies is None or store.copies < 2 or store.medium == "erased":
        return False
    return not cluster.is_size_known or len(cluster.holders_of(store)) > 1


def _alone(cluster: Cluster, store: Store) -> Durability:
    """Return whether one copy survives, whichever member holds it."""
    setting = store.medium_setting or StoreSetting(store.location)
    if store.medium == "memory":
        return Durability("lost", phrase("only-in-memory"), setting.help(), setting.location, value=setting.value)
    if store.medium == "erased":
        return Durability("lost", phrase("erased-at-start"), setting.help(), setting.location)
    if kill := store.killed_unsaved:
        return Durability("lost", phrase("killed-before-saving"), kill.help(), kill.location)
    on_members = [_on_disk_of(member, store.folder or member.data) for member in cluster.holders_of(store)]
    if store.medium is None or not on_members:
        on_members.append(Durability("unknown", phrase("medium-unknown"), setting.help(), setting.location))
    return worst(*on_members)


def _on_disk_of(member: ClusterMember, folder: DataFolder | None) -> Durability:
    name = member.changing_name
    if folder is not None and folder.is_lasting is False:
        advice = f"{folder.help}; the change recreates the container, so let it drain first"
        location = folder.unused_volume or folder.setting.location
        return Durability("lost", phrase("data-folder-not-lasting", path=folder.path), advice, location)
    if name is not None:
        return Durability("lost", phrase("other-name-after-restart"), name.help(), name.location)
    if folder is None or folder.is_lasting is None:
        location = member.location if folder is None else folder.setting.location
        advice = "check the broker together with the file that deploys it and mounts its volumes"
        return Durability("unknown", phrase("data-folder-unknown"), advice, location)
    return KEPT


def alike(members: Iterable[str], sets: Sequence[Collection[str]]) -> list[list[str]]:
    """Group the members that are in the same `sets`."""
    classes: dict[tuple[bool, ...], list[str]] = defaultdict(list)
    for member in members:
        classes[tuple(member in names for names in sets)].append(member)
    return [*classes.values()]


def choices(classes: Sequence[Sequence[str]], size: int, first: int = 0) -> Iterator[tuple[str, ...]]:
    """Yield one choice of `size` members for each way to divide that number among the classes from number `first`.

    For example, if ``a``, ``b`` and ``c`` hold the same stores, the failure of ``a`` and ``b`` stands for that of any
    two.
    """
    if not size:
        yield ()
        return
    for number in range(first, len(classes)):
        for taken in range(min(size, len(classes[number])), 0, -1):
            for rest in choices(classes, size - taken, number + 1):
                yield (*classes[number][:taken], *rest)

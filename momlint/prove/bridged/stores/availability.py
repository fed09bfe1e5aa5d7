"""Decides whether a store stays writable in each outage that a bridged topology declares.

An `Outage` is a set of possible failures of cluster members, such as "any one broker" or "the zone ``a``".
`situations_of` lists them. `StoreAvailability` searches each for a failure that stops a store, and has the solver
confirm the answer.

A *store* is a replicated topic, queue or stream, and `held` is one together with its cluster. A *holder* is a member
that may hold a copy. A store *stops* if fewer copies are left than a write `needs`. Stores of one *kind* stop under the
same failures.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Iterator, Sequence
from itertools import chain
from typing import NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Property, Trusted
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Flow
from momlint.model.bridged.scenarios import NO_MOVES, Moves, scenario_of
from momlint.model.bridged.stores import ClusterStore
from momlint.model.topology.resolution.racks import racks_like
from momlint.model.topology.resolved import Colour, Topic, Topology
from momlint.model.topology.tolerated import FailureLimit, Tolerate
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.stores.outages import (
    CopyPlacement,
    MemberFailure,
    Outage,
    declared_outages,
    most_copies_lost,
    most_failed,
    outage_of,
    placement_of,
    processes_of,
    stopping_failure,
)
from momlint.prove.stores.outages import exactly as exact_outage
from momlint.solvers.stores import FailingMember, StoreQuery


class StoreAvailability(CrossCheck):
    """Decides each distinct store once, and has the solver confirm it. Methods raise `ReplayError` if it disagrees.

    Ask `unknown` first. If it names a missing fact, only `may_stop` applies, and otherwise `failure`.
    """

    def __init__(self, topology: Topology, engines: Engines, queries: Queries) -> None:
        super().__init__(engines, queries)
        self._clusters = topology.clusters
        self._declared = declared_outages(topology)
        #: The results of `_depends_on_racks`, by the kind of store.
        self._depending: dict[Hashable, bool] = {}
        self._placements: dict[Hashable, CopyPlacement] = {}
        #: The results of `failure`, by placement, copies, copies that a write needs, and outage.
        self._failures: dict[tuple[CopyPlacement, int, int, Outage], MemberFailure | None] = {}
        self._confirmed: set[tuple[StoreQuery, bool]] = set()

    def placement(self, held: ClusterStore) -> CopyPlacement:
        """Return where the copies of a store may lie."""
        key = held.placement_key
        if key not in self._placements:
            self._placements[key] = placement_of(self._clusters[held.cluster], held.store)
        return self._placements[key]

    def unknown(self, held: ClusterStore) -> str:
        """Return which fact about a store the input does not show, or an empty string."""
        if held.store.copies is None:
            return phrase("store-copies-unknown")
        if held.store.needs is None:
            return phrase("store-needs-unknown")
        if not self._clusters[held.cluster].is_size_known:
            return phrase("cluster-size-unknown")
        racks = held.store.racks
        has_unknown_racks = racks is not None and not held.store.zones and (bool(racks.label) or not racks.is_known)
        return phrase("store-racks-unknown") if has_unknown_racks and self._depends_on_racks(held) else ""

    def _depends_on_racks(self, held: ClusterStore) -> bool:
        """Return whether a declared failure stops a store, but would not if its racks matched the failure groups."""
        if held.kind not in self._depending:
            placement = self.placement(held)
            self._depending[held.kind] = self._stops(held, placement) and not self._stops(held, self._best(placement))
        return self._depending[held.kind]

    def _best(self, placement: CopyPlacement) -> CopyPlacement:
        """Return the placement whose racks are the members that fail together."""
        together = [group.names for outage in self._declared for group in outage.groups]
        together += (outage.given for outage in self._declared)
        holders = [name for zone in placement.zones for name in zone]
        return CopyPlacement(placement.members, racks_like(together, holders), are_racks=True)

    def _stops(self, held: ClusterStore, placement: CopyPlacement) -> bool:
        copies, needs = held.store.copies or 0, held.store.needs or 0
        return any(stopping_failure(placement, copies, needs, outage) is not None for outage in self._declared)

    def may_stop(self, held: ClusterStore, outage: Outage) -> bool:
        """Return whether an outage could stop a store about which something is `unknown`."""
        placement = self.placement(held)
        if held.store.needs == 0:
            return False
        if self._clusters[held.cluster].is_size_known:
            return most_failed(placement, outage) > 0
        return most_failed(placement, outage, can_grow=True) > 0 or bool(not placement.members and outage.brokers)

    def failure(self, held: ClusterStore, outage: Outage) -> MemberFailure | None:
        """Return a failure that stops a store about which nothing is `unknown`, or None if it stays writable."""
        placement, copies, needs = self.placement(held), held.store.copies, held.store.needs
        assert copies is not None
        assert needs is not None
        key = placement, copies, needs, outage
        if key not in self._failures:
            failure = stopping_failure(placement, copies, needs, outage)
            # A store that loses no copy and has enough needs no cross-check.
            if failure is not None or most_failed(placement, outage):
                self._confirm(held, store_query(placement, copies, needs, outage), stops=failure is not None)
            self._failures[key] = failure
        return self._failures[key]

    def exposure(self, held: ClusterStore, outages: list[Outage]) -> HolderCounts:
        """Count the holders of a store that the worst of some outages fails."""
        store, placement = held.store, self.placement(held)
        plain = placement.of_holders(chain.from_iterable(placement.zones)) if placement.are_racks else placement
        failed = max(most_failed(plain, outage, can_grow=False) for outage in outages)
        grown = max(most_failed(plain, outage, can_grow=True) for outage in outages)
        if placement.are_racks:
            # More copies put more into each rack, so count the loss of the fewest copies that are enough.
            for copies in range(store.copies or placement.room, placement.room + 1):
                failed = max(most_copies_lost(placement, copies, outage) for outage in outages)
                if copies - failed >= (store.requested_needs or store.needs or 0):
                    break
        holders = frozenset(chain.from_iterable(placement.zones))
        parts = {group.names & holders for outage in outages for group in outage.groups} - {holders}
        return HolderCounts(
            holders=placement.room,
            failed=failed,
            failed_if_grown=grown,
            lacks_racks=store.racks is not None and self._depends_on_racks(held),
            has_two_groups=any(holders - part in parts for part in parts),
            noun=self._clusters[held.cluster].server_noun,
        )

    def _confirm(self, held: ClusterStore, shape: StoreQuery, *, stops: bool) -> None:
        if (shape, stops) not in self._confirmed:
            subject = phrase("in-stores-of", cluster=self._clusters[held.cluster].name)
            reduced = shape.reduced()
            if reduced != shape:
                self.relies_on(Trusted.REDUCED_NETWORK, [Property.FAULT_TOLERANCE])
            self._ask(subject, lambda: (self._open(reduced.script()).find() is not None) == stops)
            self._confirmed.add((shape, stops))


def situations_of(net: BridgedNetwork) -> list[Situation]:
    """Return normal operation, the colours in which a member or broker fails, and then the tolerated failures."""
    topology = net.topology
    situations = [NORMAL]
    for colour in topology.colours:
        if not colour.incomplete and (colour.failed_members or colour.failed_brokers):
            outage = exact_outage(frozenset(colour.failed_members))
            if colour.failed_members:
                situations.append(Situation(outage, colour))
            if moves := _moves(net, colour.failed_brokers):
                situations.append(Situation(outage, colour, moves))
    for case in (topology.tolerate or Tolerate()).cases:
        outage = outage_of(topology, case)
        if case.brokers.most or outage.groups:
            situations.append(Situation(outage))
            situations += _tolerated_takeovers(net, outage, case.brokers)
    return situations


class HolderCounts(NamedTuple):
    """The number of a store's `holders`, and the most of them that can fail. The holders in one zone count as one.

    `failed_if_grown` is the most that could fail if the cluster had many more holders.
    """

    holders: int
    failed: int
    failed_if_grown: int
    #: Whether the store would survive if the members that fail together shared a rack.
    lacks_racks: bool = False
    #: Whether two groups that may each fail have all holders. No number of copies then keeps a majority.
    has_two_groups: bool = False
    #: What the product calls a holder.
    noun: str = "broker"


class StoppedStore(NamedTuple):
    """A store that accepts no write after `failure`.

    If the store is on the way, `link` is a link that then forwards nothing. `others` names the failures outside its
    cluster. If it is the mirror of another entry, `flow` is the one that it stops.
    """

    held: ClusterStore
    failure: MemberFailure
    exposure: HolderCounts
    colour: Colour | None = None
    link: str = ""
    others: tuple[str, ...] = ()
    flow: Flow | None = None

    @property
    def needs_failure(self) -> bool:
        """Return whether the store stops only after a failure, as opposed to never being writable."""
        return bool(self.failure.members or self.others or self.colour)


class MustSurvive(NamedTuple):
    """A required store, and the outages that it must survive. Advice about other stores must keep it writable."""

    held: ClusterStore
    outages: Sequence[Outage]


class StoreViolation(NamedTuple):
    """Some entries that fail because of a stopped store."""

    stop: StoppedStore
    topics: Collection[Topic]


class UnknownStore(NamedTuple):
    """Some entries that need a store which may stop. `why` is as in `StoreAvailability.unknown`."""

    held: ClusterStore
    why: str
    topics: Collection[Topic]


#: What the searches find about a store.
StoreResult: TypeAlias = MustSurvive | StoreViolation | UnknownStore


class Situation(NamedTuple):
    """An outage, and the colour that declares it.

    With `moves`, it applies only to the stores that clients use once ``takeover`` has moved them.
    """

    outage: Outage
    colour: Colour | None = None
    moves: Moves = NO_MOVES


NORMAL = Situation(Outage())


def _moves(net: BridgedNetwork, failed: tuple[int, ...]) -> Moves:
    """Return the broker that takes over the clients of each failed one. Clients without any stay where they are."""
    if not net.topology.takeover:
        return NO_MOVES
    return scenario_of(net, brokers=failed).moved.without_exempt()


def _tolerated_takeovers(net: BridgedNetwork, outage: Outage, brokers: FailureLimit) -> Iterator[Situation]:
    """Yield a situation for each tolerated failure that moves clients. The rest of `outage` may follow it."""
    topology, membership = net.topology, net.membership
    for home, entry in topology.takeover.items():
        # Clients move to a target once the targets before it have failed too.
        preferred = (targets[:position] for _, targets in entry.by_noun() for position in range(len(targets)))
        for skipped in dict.fromkeys(preferred):
            failed = tuple(topology.with_hosted((home, *skipped)))
            _, members = membership.failing(failed, ())
            # A broker that members run counts as the failures of those members, and any other as one process.
            run = {broker for member in members for broker in membership.set_of[member].brokers}
            standalone = tuple(broker for broker in failed if broker not in run)
            already_failed = processes_of(topology, standalone).union(members)
            are_tolerated = len(already_failed) <= brokers.most and all(map(brokers.allows, failed))
            if (outage.groups or are_tolerated) and (moves := _moves(net, failed)):
                yield Situation(outage._replace(brokers=brokers.most, given=already_failed), None, moves)


def store_query(placement: CopyPlacement, copies: int, needs: int, outage: Outage) -> StoreQuery:
    """Return the query about a store with some `copies`, of which a write `needs` some."""
    members = set(placement.concerned)
    own_members = set(placement.members)
    # As in `FailingMember.zone`: 0 for a holder that is alone in its zone, and -1 below for one that holds no copy.
    zones = {name: number if zone[1:] else 0 for number, zone in enumerate(placement.zones, 1) for name in zone}
    # A failure outside the cluster matters only if it competes with the members for the budget.
    is_fixed = not outage.most_groups and outage.among is None and outage.brokers == len(outage.given)
    given = outage.given & members if is_fixed else outage.given
    names = members | given
    concerned = [group for group in outage.groups if outage.most_groups and not names.isdisjoint(group.names)]
    sites = [group.names for group in concerned if group.noun != "group"]
    groups = [group.names for group in concerned if group.noun == "group"] + sites
    units = [
        FailingMember(
            name in own_members,
            zones.get(name, -1),
            name in given,
            tuple(number for number, group in enumerate(groups) if name in group),
            tuple(number for number, partition in enumerate(placement.partitions) if name in partition),
            outage.may_fail_alone(name),
        )
        for name in names
    ]
    brokers = len(given) if is_fixed else min(outage.brokers, len(names))
    return StoreQuery(
        units=tuple(sorted(units)),
        copies=copies,
        needs=needs,
        brokers=brokers,
        groups=len(groups),
        most_groups=min(outage.most_groups - outage.most_sites, len(groups)),
        sites=len(sites),
        most_sites=min(outage.most_sites, len(sites)),
        are_racks=placement.are_racks,
        partitions=len(placement.partitions),
    )

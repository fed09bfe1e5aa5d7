"""Finds the links that may stay at a standby address after a failure is repaired.

For example, a NATS leaf node lists ``north`` and then ``south``. It moves to ``south`` while ``north`` is down, and is
still there when ``north`` is back. Its end therefore becomes an address choice between the two, and every requirement
must hold for each.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from momlint.base.phrasing import joined, phrase
from momlint.model.facts.choices import AddressChoice, ChoiceCause
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolved import Colour, Group, Link, Tolerate, Topology


def add_staying_links(topology: Topology, membership: ClusterMembership, written: int) -> None:
    """Add an address choice to each link that does not return, and record whether that is unknown for any link.

    The documents from number `written` on come from configuration files, so ``routing.product`` does not apply to them.
    """
    failures = _Failures(topology, membership)
    choices = _Choices(topology)
    product_returns = None if topology.product is None else FORWARDING[topology.product].returns
    links = []
    for link in topology.links:
        returns = link.returns
        if returns is None and link.place.document < written:
            returns = product_returns
        moves = [] if returns else [*failures.addresses_after(link)]
        if moves and returns is None:
            topology.assumes_returns = True
            moves = []
        added = [choices.of(link, addresses) for addresses in moves]
        links.append(replace(link, address_choices=(*link.address_choices, *added)) if added else link)
    topology.links = links


class _Failures:
    """The brokers and connections that a colour or ``tolerate`` lets fail."""

    def __init__(self, topology: Topology, membership: ClusterMembership) -> None:
        self._topology = topology
        self._membership = membership
        self._tolerate = topology.tolerate or Tolerate()

    def addresses_after(self, link: Link) -> Iterator[list[int]]:
        """Yield each end of a link that failures can move, followed by the standbys at which they can leave it."""
        for end, standbys in link.alternatives:
            picked = self._picked_with(link, end)
            addresses, current = [end], end
            for standby in dict.fromkeys(standbys):
                # A connection that is down tries all its addresses in turn, so any may be the first to answer.
                if current not in self._brokers and not self._stops_connection(link):
                    break
                current = standby
                if standby not in picked and not self._membership.are_paired(end, standby):
                    addresses.append(standby)
            if len(addresses) > 1:
                yield addresses

    def _picked_with(self, link: Link, end: int) -> set[int]:
        """Return an end and the standbys that it may pick without any failure."""
        brokers, picked = self._topology.brokers, {end}
        for choice in link.address_choices:
            if choice.at_head == (end == link.head) and brokers[end].id in choice.brokers:
                standbys = dict(link.alternatives)[end]
                picked.update(standby for standby in standbys if brokers[standby].id in choice.brokers)
        return picked

    def _stops_connection(self, link: Link) -> bool:
        return bool(self._tolerate.links) or _connection_of(link) in self._connections

    @cached_property
    def _groups(self) -> list[Group]:
        """Return the groups and sites that may fail."""
        cases, groups = self._tolerate.cases, []
        for number, group in enumerate(self._topology.groups):
            if any(case.groups.allows(number) or case.sites.allows(number) for case in cases):
                groups.append(group)
        return groups

    @cached_property
    def _colours(self) -> list[Colour]:
        return [colour for colour in self._topology.colours if not colour.incomplete]

    @cached_property
    def _connections(self) -> set[tuple[str, bool]]:
        numbers = [number for colour in self._colours for number in colour.failed_links]
        numbers += [number for group in self._groups for number in group.links]
        return {_connection_of(self._topology.links[number]) for number in numbers}

    @cached_property
    def _brokers(self) -> set[int]:
        topology, membership, tolerate = self._topology, self._membership, self._tolerate
        failing: set[int] = set()
        for colour in self._colours:
            failing.update(membership.failing(colour.failed_brokers, colour.failed_members)[0])
        for group in self._groups:
            failing.update(membership.failing(group.brokers, group.members)[0])
        cases, may_restart = tolerate.cases, tolerate.restarts or tolerate.domain_counts
        for number, broker in enumerate(topology.brokers):
            members = max(1, len(membership.runners.get(number, ())))
            is_tolerated = any(case.brokers.allows(number) and members <= case.brokers.most for case in cases)
            if is_tolerated or (may_restart and not broker.external):
                failing.add(number)
        return set(topology.with_hosted(failing))


class _Choices:
    """The new address choices. The links of one connection and one dialling process move together, and share one."""

    def __init__(self, topology: Topology) -> None:
        self._brokers = topology.brokers
        self._known: dict[object, AddressChoice] = {}

    def of(self, link: Link, addresses: Sequence[int]) -> AddressChoice:
        """Return the choice among an end of a link and some of its standbys."""
        dialler = self._brokers[link.tail if addresses[0] == link.head else link.head]
        if dialler.part_of is not None:
            dialler = self._brokers[dialler.part_of]
        key = _connection_of(link), dialler.host or dialler.id, addresses[0], frozenset(addresses)
        if key not in self._known:
            first, *standbys = names = tuple(self._brokers[number].id for number in addresses)
            any_standby = joined([f"`{name}`" for name in standbys], "or")
            cause = ChoiceCause(
                reason=phrase("link-stays", first=first, standbys=any_standby),
                advice=f"let the topic also arrive while the link is at {any_standby}, "
                f"or configure its broker to return to `{first}`",
                place=link.place.below("alternatives" if link.returns is None else "returns"),
            )
            name = f"{link.id} stays {len(self._known)}"
            self._known[key] = AddressChoice(name, at_head=False, brokers=names, cause=cause, follows_failure=True)
        return self._known[key]._replace(at_head=addresses[0] == link.head)


def _connection_of(link: Link) -> tuple[str, bool]:
    """Identify the connection of a link. A connection may have the name of another link."""
    return link.connection or link.id, link.connection is None

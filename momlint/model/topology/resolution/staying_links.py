"""Finds the links that may stay at a standby address after a failure is repaired.

For example, a NATS leaf node lists ``north`` and then ``south``. It moves to ``south`` while ``north`` is down, and is
still there when ``north`` is back. Its end therefore becomes an address choice between the two, and every requirement
must hold for each. A RabbitMQ link has that choice from the start, because it picks among its addresses at random.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from momlint.base.phrasing import joined, listed, phrase
from momlint.model.facts.choices import AddressChoice, ChoiceCause
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.wiring import Dialling
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolution.possible_failures import PossibleFailures
from momlint.model.topology.resolved import Link, Topology


def with_staying_links(
    topology: Topology, links: Sequence[Link], membership: ClusterMembership, written: int
) -> tuple[list[Link], set[str]]:
    """Return some links with an address choice for each that does not return, and what the proof then assumes.

    The documents from number `written` on come from configuration files, so ``routing.product`` does not apply to them.
    """
    moves = _Moves(topology, membership)
    choices = _Choices(topology)
    product = None if topology.product is None else FORWARDING[topology.product]
    result, assumed = [], set()
    for stated in links:
        link = stated
        returns, can_return = link.returns, link.wiring.can_return
        if product is not None and link.place.document < written:
            returns = product.returns if returns is None else returns
            can_return = product.returns is not False
            if product.picks_addresses and link.alternatives:
                if returns:
                    assumed.add("links-are-returned")
                else:
                    link = replace(link, address_choices=tuple(choices.at_random(link)))
        added = []
        for addresses in moves.addresses_after(link):
            if returns is None:
                assumed.add("links-return")
            elif not returns:
                added.append(choices.staying(link, addresses, can_return=can_return))
            else:
                added += choices.among_learnt(link, addresses)
                if not can_return:
                    assumed.add("links-are-returned")
        result.append(replace(link, address_choices=(*link.address_choices, *added)) if added else link)
    return result, assumed


class _Moves:
    """The standbys to which the checked failures can take a link."""

    def __init__(self, topology: Topology, membership: ClusterMembership) -> None:
        self._brokers = topology.brokers
        self._membership = membership
        self._failures = PossibleFailures(topology, membership)

    def addresses_after(self, link: Link) -> Iterator[list[int]]:
        """Yield each end of a link that failures can move, followed by the standbys at which they can leave it."""
        for end, standbys in link.alternatives:
            picked = self._picked_with(link, end)
            order = [*dict.fromkeys((end, *standbys))]
            # A connection that is down tries all its addresses in turn, so any may be the first to answer.
            reached = order if self._failures.stop_link(link) else self._reached(link, order, picked)
            represented = {name for pool in link.wiring.pools for name in pool[1:]}
            addresses = [end]
            for standby in reached:
                is_known = standby in picked or self._brokers[standby].id in represented
                if not (is_known or self._membership.are_paired(end, standby)):
                    addresses.append(standby)
            if len(addresses) > 1:
                yield addresses

    def _reached(self, link: Link, order: Sequence[int], picked: set[int]) -> list[int]:
        """Return the brokers that one end reaches through the failures of brokers. It tries them in some `order`."""
        failing, dialling = self._failures.brokers, link.wiring.dialling(at_head=order[0] == link.head)
        reached = [order[0]]
        for standby in order[1:]:
            if reached[-1] not in failing or (dialling and not self._may_go_on(dialling, reached, standby)):
                break
            reached.append(standby)
        if dialling is None:
            return reached
        numbers = {self._brokers[broker].id: broker for broker in order}
        for cluster in dialling.clusters:
            servers = [numbers[name] for name in cluster.servers if name in numbers]
            if any(server in failing and (server in reached or server in picked) for server in servers):
                learnt = (server for server in servers if self._brokers[server].id in dialling.learnt)
                reached += [server for server in learnt if server not in reached]
        return reached

    def _may_go_on(self, dialling: Dialling, reached: Sequence[int], standby: int) -> bool:
        """Return whether a link goes on to a standby once the last of the `reached` brokers fails."""
        current = self._brokers[reached[-1]].id
        servers = next((cluster.servers for cluster in dialling.clusters if current in cluster.servers), ())
        if not dialling.keeps_cluster or self._brokers[standby].id in servers:
            return True
        return self._failures.stop_together([broker for broker in reached if self._brokers[broker].id in servers])

    def _picked_with(self, link: Link, end: int) -> set[int]:
        """Return an end and the standbys that it may pick without any failure."""
        brokers, picked = self._brokers, {end}
        for choice in link.address_choices:
            if choice.at_head == (end == link.head) and brokers[end].id in choice.brokers:
                standbys = dict(link.alternatives)[end]
                picked.update(standby for standby in standbys if brokers[standby].id in choice.brokers)
        return picked


class _Choices:
    """The new address choices. The links of one connection and one dialling process move together, and share one."""

    def __init__(self, topology: Topology) -> None:
        self._brokers = topology.brokers
        self._known: dict[object, AddressChoice] = {}

    def staying(self, link: Link, addresses: Sequence[int], *, can_return: bool) -> AddressChoice:
        """Return the choice among an end of a link and some of its standbys."""
        key = self._key(link, addresses[0], addresses)
        if key not in self._known:
            first, *standbys = names = tuple(self._brokers[number].id for number in addresses)
            any_standby = joined([f"`{name}`" for name in standbys], "or")
            advice = f"let the topic also arrive while the link is at {any_standby}"
            cause = ChoiceCause(
                reason=phrase("link-stays", first=first, standbys=any_standby),
                advice=f"{advice}, or configure its broker to return to `{first}`" if can_return else advice,
                place=link.place.below("alternatives" if link.returns is None else "returns"),
            )
            name = f"{link.id} stays {len(self._known)}"
            self._known[key] = AddressChoice(name, at_head=False, brokers=names, cause=cause, follows_failure=True)
        return self._known[key]._replace(at_head=addresses[0] == link.head)

    def at_random(self, link: Link) -> Iterator[AddressChoice]:
        """Yield the choice among all addresses, for each end of a link that has several."""
        for end, standbys in link.alternatives:
            others = (standby for standby in standbys if standby not in (link.tail, link.head))
            addresses = [*dict.fromkeys((end, *others))]
            if len(addresses) < 2:
                continue
            key = self._key(link, end, addresses)
            if key not in self._known:
                names = tuple(self._brokers[number].id for number in addresses)
                cause = ChoiceCause(
                    reason=phrase("shuffled-uris", brokers=listed(names)),
                    advice="let the topic arrive through each of these brokers, or remove `alternatives`",
                    place=link.place.below("alternatives"),
                )
                name = f"{link.id} picks {len(self._known)}"
                self._known[key] = AddressChoice(name, at_head=False, brokers=names, cause=cause)
            yield self._known[key]._replace(at_head=end == link.head)

    def among_learnt(self, link: Link, addresses: Sequence[int]) -> Iterator[AddressChoice]:
        """Yield the choices of a link that returns. It still tries the learnt servers of a cluster in any order."""
        end = addresses[0]
        if (dialling := link.wiring.dialling(at_head=end == link.head)) is None:
            return
        learnt = [number for number in addresses if self._brokers[number].id in dialling.learnt]
        for cluster in dialling.clusters:
            servers = [number for number in learnt if self._brokers[number].id in cluster.servers]
            if len(servers) < 2:
                continue
            key = self._key(link, end, servers)
            if key not in self._known:
                names = tuple(self._brokers[number].id for number in servers)
                any_server = joined([f"`{name}`" for name in names], "or")
                advice = f"let the topic also arrive while the link is at {any_server}"
                cause = ChoiceCause(phrase("any-learnt-server", servers=any_server), advice, place=link.place)
                name = f"{link.id} learns {len(self._known)}"
                self._known[key] = AddressChoice(name, at_head=False, brokers=names, cause=cause)
            yield self._known[key]._replace(at_head=end == link.head)

    def _key(self, link: Link, end: int, addresses: Sequence[int]) -> object:
        dialler = self._brokers[link.tail if end == link.head else link.head]
        if dialler.part_of is not None:
            dialler = self._brokers[dialler.part_of]
        # A connection may have the name of another link.
        connection = link.connection or link.id, link.connection is None
        return connection, dialler.host or dialler.id, end, frozenset(addresses)

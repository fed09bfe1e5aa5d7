"""Finds the links that carry each required topic of a deployment, with the mirrors that run them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from functools import cached_property
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import TooLarge
from momlint.base.search import reachable
from momlint.model.bridged.network import net_of
from momlint.model.bridged.requirements import requirements_of
from momlint.prove.bridged.durability.acknowledged import onward_steps
from momlint.prove.bridged.stores.routes import RouteEnds, RouteFinder

if TYPE_CHECKING:
    from momlint.model.network.network import Network
    from momlint.model.topology.resolved import Topology


class MirrorHop(NamedTuple):
    """A link between two brokers. `mirror` is the id of its owner, and is empty for a link of the topology file."""

    tail: int
    head: int
    mirror: str


class MirrorRoutes:
    """The required routes of one topology."""

    def __init__(self, topology: Topology, network: Network) -> None:
        self._topology = topology
        self.finder = RouteFinder(net_of(topology))
        name_of = network.peers.name_of
        self._owners = {f"{name_of(link.owner)}.{link.route.id}": link.owner.id for link in network.all_links()}

    @cached_property
    def required(self) -> list[RouteEnds]:
        """Return the ends of each route."""
        return [*self.finder.ends(requirements_of(self.finder.net))]

    def hops(self, route: RouteEnds) -> list[MirrorHop]:
        """Return the links that take a route's messages towards a subscriber, or all if the search is too large."""
        every_arc = self.finder.net.arcs
        try:
            arcs = [every_arc[step.arc] for _, step in onward_steps(self.finder, route)]
        except TooLarge:
            arcs = [*every_arc]
        links = self._topology.links
        return [*dict.fromkeys(MirrorHop(arc.tail, arc.head, self._owners.get(links[arc.link].id, "")) for arc in arcs)]


def connected_ends(route: RouteEnds, hops: Iterable[MirrorHop]) -> set[tuple[int, int]]:
    """Return each pair of a publisher's and a subscriber's broker that some `hops` connect."""
    heads: dict[int, list[int]] = defaultdict(list)
    for hop in hops:
        heads[hop.tail].append(hop.head)
    subscribers = {subscriber.broker for subscriber in route.requirement.subscribers}
    pairs: set[tuple[int, int]] = set()
    for publisher in route.requirement.publishers:
        pairs.update((publisher, end) for end in subscribers.intersection(reachable([publisher], heads.__getitem__)))
    return pairs

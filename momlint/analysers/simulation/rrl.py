"""Simulate resilient routing layers (RRL). Each broker and link has a *safe* layer whose routes avoid it."""

from __future__ import annotations

from dataclasses import dataclass

from momlint.analysers.simulation.cabling import Control, Fabric, Packet
from momlint.analysers.simulation.overlays import NO_HOP, Hops, SimulatedTopology, shortest_hops
from momlint.analysers.simulation.routers import Port, RouterObserver, SimulatedRouter
from momlint.base.search import reachable


@dataclass(frozen=True)
class Layers:
    """The next hops of each layer, where layer 0 is the full network.

    `broker` and `link` hold each element's safe layer, or 0 if it has none.
    """

    hops: tuple[Hops, ...]
    broker: tuple[int, ...]
    link: tuple[int, ...]


def layers_of(topology: SimulatedTopology, count: int) -> Layers:
    """Build `count` layers with the round-robin construction of Hansen et al.

    A broker can be safe in a layer if the non-safe brokers stay connected without it and every safe broker keeps a link
    to one of them. Its other links become safe there too, unless they already are elsewhere. Each remaining link goes
    to a layer that stays connected without it. A single point of failure has no safe layer.
    """
    n = topology.n
    # For each layer: the brokers that forward nothing in it, and the links that it omits.
    safe: list[set[int]] = [set() for _ in range(count)]
    without: list[set[int]] = [set() for _ in range(count)]
    broker, link = [0] * n, [0] * len(topology.cables)
    turn = 0
    for candidate in range(n):
        for step in range(count):
            layer = (turn + step) % count
            safe[layer].add(candidate)
            if _is_valid_layer(topology, safe[layer], without[layer]):
                broker[candidate] = layer + 1
                turn = layer + 1
                break
            safe[layer].remove(candidate)
    # Assign the links of a layer's safe brokers first, because they carry the least traffic there.
    for only_own in (True, False):
        for number, cable in enumerate(topology.cables):
            for step in range(count):
                layer = (turn + step) % count
                if link[number] or (only_own and not safe[layer] & set(cable.ends)):
                    continue
                without[layer].add(number)
                if _is_valid_layer(topology, safe[layer], without[layer]):
                    link[number] = layer + 1
                    turn = layer + 1
                else:
                    without[layer].remove(number)
    hops = [shortest_hops(topology, frozenset())]
    for layer in range(count):
        passes = [candidate not in safe[layer] and topology.passes[candidate] for candidate in range(n)]
        hops.append(shortest_hops(topology, frozenset(without[layer]), passes))
    return Layers(tuple(hops), tuple(broker), tuple(link))


def _is_valid_layer(topology: SimulatedTopology, safe: set[int], without: set[int]) -> bool:
    """Return whether the layer's transit brokers are connected and every other broker has a link to one of them."""
    neighbours: list[set[int]] = [set() for _ in range(topology.n)]
    for number, cable in enumerate(topology.cables):
        if number not in without:
            first, second = cable.ends
            neighbours[first].add(second)
            neighbours[second].add(first)
    core = {member for member in range(topology.n) if member not in safe and topology.passes[member]}
    if not core:
        return False
    seen = set(reachable([min(core)], lambda broker: neighbours[broker] & core))
    return seen == core and all(neighbours[member] & core for member in range(topology.n) if member not in core)


class RrlRouter(SimulatedRouter):
    """A broker that moves packets to a safe layer when their next link is dead. It sends no notices."""

    def __init__(self, me: int, fabric: Fabric, world: RouterObserver, layers: Layers) -> None:
        setting = fabric.topology.pcrt
        super().__init__(me, fabric, world, setting.heartbeat, setting.dead_after)
        self.layers = layers

    def view(self) -> frozenset[int]:
        """Return this broker's own dead links."""
        return frozenset(link for link, port in self.ports.items() if not port.up)

    def next_hop(self, packet: Packet) -> int:
        """Choose the next hop in the packet's layer. If that hop is dead, switch its layer, at most once per packet."""
        hop = self.layers.hops[packet.layer][packet.dest][self.me]
        if hop == NO_HOP or self._up(hop):
            return hop
        if packet.layer:
            return NO_HOP
        link = self.link_to(hop)
        assert link is not None
        # The neighbour itself may have failed, so avoid it unless it is the destination.
        packet.layer = self.layers.link[link] if hop == packet.dest else self.layers.broker[hop]
        if not packet.layer:
            return NO_HOP
        hop = self.layers.hops[packet.layer][packet.dest][self.me]
        return hop if hop != NO_HOP and self._up(hop) else NO_HOP

    def _up(self, hop: int) -> bool:
        return any(port.up for port in self.ports.values() if port.neighbour == hop)

    def hear(self, port: Port, message: Control) -> None:
        """Mark the link as up when a heartbeat arrives."""
        if not port.up:
            self.come_up(port)

    def port_changed(self, port: Port) -> None:
        """Report the routing change to the simulation."""
        self.world.changed()

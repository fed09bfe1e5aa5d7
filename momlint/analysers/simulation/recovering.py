"""Run a failure script under a recovery protocol, and measure packet loss and convergence.

Start with `recover`. The protocols are pre-calculated routing tables (`pcrt`), `ospf` and resilient routing layers
(`rrl`). An *incident* is one failure or recovery in the script.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, partial
from itertools import pairwise
from random import Random
from typing import Final

from momlint.analysers.routed.recovery.colour_map import ColourMap
from momlint.analysers.simulation.cabling import Control, Fabric, Packet
from momlint.analysers.simulation.faults import Incident
from momlint.analysers.simulation.moments import wait_until
from momlint.analysers.simulation.ospf import OspfRouter
from momlint.analysers.simulation.overlays import SimulatedTopology, shortest_hops
from momlint.analysers.simulation.pcrt import PcrtRouter
from momlint.analysers.simulation.routers import SimulatedRouter
from momlint.analysers.simulation.rrl import RrlRouter, layers_of
from momlint.base.components import connected
from momlint.base.decimals import decimal_of

PROTOCOLS: Final = ("pcrt", "ospf", "rrl")
#: The causes of packet loss.
CAUSES: Final = ("dead_link", "queue", "no_route", "loop", "noise")


@dataclass(frozen=True, slots=True)
class Convergence:
    """The recovery times of one incident, measured from the start of the run.

    - `detected`: the first broker detected the change.
    - `all_agree`: all brokers knew the state of the affected links.
    - `first_delivery`: an interrupted flow delivered again, or a packet crossed the restored element.

    A time is None if it never came, or if a later incident reversed this one first.
    """

    event: str
    at: float
    detected: float | None
    all_agree: float | None
    first_delivery: float | None


@dataclass(frozen=True, slots=True)
class PacketArrival:
    """A delivered packet's flow, send time, latency and path."""

    flow: int
    sent_at: float
    latency: float
    path: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class RecoveryOutcome:
    """The result of one run of a recovery protocol.

    `false_alarms` counts how often a working link was declared dead. `load` is the fraction of capacity used per link
    direction. `lost_at` holds each lost packet's send time and cause of loss.
    """

    protocol: str
    until: float
    sent: int
    arrivals: Sequence[PacketArrival]
    lost: Mapping[str, int]
    lost_at: Sequence[tuple[float, str]]
    converged: Sequence[Convergence]
    control_bits: float
    false_alarms: int
    load: Mapping[str, float]

    @property
    def under_way(self) -> int:
        """Return the number of packets still in transit at the end."""
        return self.sent - len(self.arrivals) - sum(self.lost.values())

    @property
    def path_hops(self) -> dict[int, int]:
        """Return the number of delivered packets for each hop count."""
        return dict(sorted(Counter(len(arrival.path) - 1 for arrival in self.arrivals).items()))


class _Window:
    """The measurements for one incident until a later incident reverses it (`is_over`).

    `concerned` holds the flows that last used the element, and `links` the links that changed state. `detected`,
    `agreed` and `first` become the times in `Convergence`. `is_known` freezes the agreement time if all brokers had
    agreed before the next incident.
    """

    def __init__(self, fault: Incident, concerned: set[int], links: frozenset[int]) -> None:
        self.fault = fault
        self.concerned = concerned
        self.links = links
        self.detected: float | None = None
        self.agreed: float | None = None
        self.first: float | None = None
        self.is_over = False
        self.is_known = False


class RecoverySimulation:
    """A simulation of one recovery protocol that can be paused and inspected."""

    def __init__(self, topology: SimulatedTopology, protocol: str, faults: Sequence[Incident], seed: int = 0) -> None:
        import simpy

        self.env = simpy.Environment()
        self.topology = topology
        self.protocol = protocol
        random = Random(seed)
        self.fabric = Fabric(self.env, topology, random, self._arrive, self._lost)
        self.routers = self._routers()
        self._arrivals: list[PacketArrival] = []
        self._losses: list[tuple[float, str]] = []
        self._sent = 0
        self._false_alarms = 0
        self._windows: list[_Window] = []
        self._last_path: dict[int, tuple[int, ...]] = {}
        for router in self.routers:
            router.arrived = self._arrived
            # Stagger the brokers' heartbeats.
            router.start(random.random() * router.interval)
        for number, flow in enumerate(topology.flows):
            self.fabric.after(flow.since, self._sending(number))
        for fault in faults:
            self.fabric.after(fault.at, partial(self._inject, fault))

    def _routers(self) -> list[SimulatedRouter]:
        brokers, fabric = range(self.topology.n), self.fabric
        if self.protocol == "pcrt":
            colours = self.topology.colours
            colour_map = ColourMap([colour.down for colour in colours])
            return [PcrtRouter(broker, fabric, self, colours, colour_map) for broker in brokers]
        if self.protocol == "ospf":
            # All brokers compute the same paths, so they share a cache.
            paths = cache(partial(shortest_hops, self.topology))
            return [OspfRouter(broker, fabric, self, paths) for broker in brokers]
        layers = layers_of(self.topology, self.topology.rrl.layers)
        return [RrlRouter(broker, fabric, self, layers) for broker in brokers]

    def run(self, until: float) -> RecoveryOutcome:
        """Run the simulation up to time `until` and return the results."""
        self.env.run(until=until)
        names = self.topology.names
        capacity = self.topology.cabling.rate_bits * until
        load = {}
        for (link, side), bits in sorted(self.fabric.carried.items()):
            cable = self.topology.cables[link]
            load[f"{names[cable.ends[side]]}->{names[cable.ends[1 - side]]}"] = round(bits / capacity, 6)
        counts = Counter(why for _, why in self._losses)
        return RecoveryOutcome(
            self.protocol,
            until,
            self._sent,
            self._arrivals,
            lost={why: counts[why] for why in CAUSES},
            lost_at=self._losses,
            converged=[self._convergence(window) for window in self._windows],
            control_bits=self.fabric.control_bits,
            false_alarms=self._false_alarms,
            load=load,
        )

    def _convergence(self, window: _Window) -> Convergence:
        fault = window.fault
        event = f"{'fail' if fault.fails else 'heal'} {fault.name}"
        times = (window.detected, window.agreed, window.first)
        return Convergence(event, fault.at, *(None if time is None else round(time, 6) for time in times))

    def _sending(self, number: int) -> Callable[[], None]:
        """Return the action that sends one packet of flow `number` and schedules the next."""
        flow = self.topology.flows[number]
        since, interval = decimal_of(flow.since), decimal_of(flow.interval)
        count = 0

        def send() -> None:
            nonlocal count
            self._sent += 1
            count += 1
            packet = Packet(number, flow.source, flow.dest, flow.bits, self.env.now)
            if self.routers[flow.source].alive:
                self.routers[flow.source].forward(packet)
            else:
                self._lost(packet, "dead_link")
            self.fabric.after(wait_until(self.env.now, float(since + count * interval)), send)

        return send

    def _inject(self, fault: Incident) -> None:
        """Fail or restore an element, and start the measurements for that incident."""
        before = self.fabric.down()
        self.fabric.inject(fault.element.is_link, fault.element.number, fault.fails)
        if not fault.element.is_link and not fault.fails:
            self.routers[fault.element.number].revive()
        links = before ^ self.fabric.down()
        concerned = {flow for flow, path in self._last_path.items() if self._uses(path, fault)}
        for window in self._windows:
            window.is_over = window.is_over or bool(window.links & links)
            window.is_known = window.agreed is not None
        self._windows.append(_Window(fault, concerned, links))
        self.changed()

    def _uses(self, path: Sequence[int], fault: Incident) -> bool:
        """Return whether a path crosses the incident's link or broker."""
        if not fault.element.is_link:
            return fault.element.number in path
        ends = set(self.topology.cables[fault.element.number].ends)
        return any({tail, head} == ends for tail, head in pairwise(path))

    # Callbacks from routers and links.

    def detected(self, link: int, up: bool) -> None:
        """Record that a broker has marked a link as up or down."""
        for window in self._open():
            if link in window.links and up != window.fault.fails and window.detected is None:
                window.detected = self.env.now
        if not up and self.fabric.works(link):
            self._false_alarms += 1

    def changed(self) -> None:
        """Check after a routing change whether all brokers now agree on the dead links."""
        windows = [window for window in self._open() if not window.is_known]
        if not windows:
            return
        wrong = self._unknown()
        for window in windows:
            if wrong & window.links:
                window.agreed = None
            elif window.agreed is None:
                window.agreed = self.env.now

    def _open(self) -> Iterator[_Window]:
        """Yield the measurements of each failure or recovery that the script has not yet reversed."""
        return (window for window in self._windows if not window.is_over)

    def _unknown(self) -> frozenset[int]:
        """Return the links whose state some live broker has wrong.

        Only links in the broker's partition count or, with RRL, only its own links.
        """
        down = self.fabric.down()
        wrong: set[int] = set()
        for router, knowable in zip(self.routers, self._knowable(down), strict=True):
            if router.alive:
                wrong |= (router.view() ^ down) & knowable
        return frozenset(wrong)

    def _knowable(self, down: frozenset[int]) -> list[frozenset[int]]:
        """Return for each broker the links whose state it can learn while the links in `down` have failed."""
        cables = self.topology.cables
        own_links = [frozenset(self.topology.links_of(broker)) for broker in range(self.topology.n)]
        if self.protocol == "rrl":
            return own_links
        known_links: dict[int, frozenset[int]] = {}
        live_ends = (cable.ends for link, cable in enumerate(cables) if link not in down)
        for part in connected(range(len(own_links)), live_ends):
            known_links |= dict.fromkeys(part, frozenset().union(*(own_links[broker] for broker in part)))
        return [known_links[broker] for broker in range(len(own_links))]

    def _arrive(self, broker: int, link: int, message: Packet | Control) -> None:
        self.routers[broker].take(link, message)

    def _lost(self, packet: Packet, why: str) -> None:
        self._losses.append((packet.sent_at, why))

    def _arrived(self, packet: Packet) -> None:
        path = tuple(packet.path)
        self._arrivals.append(PacketArrival(packet.flow, packet.sent_at, self.env.now - packet.sent_at, path))
        self._last_path[packet.flow] = path
        for window in self._open():
            if window.first is not None or packet.sent_at < window.fault.at:
                continue
            # An interrupted flow delivers again, or a packet crosses the restored element.
            is_recovered = packet.flow in window.concerned if window.fault.fails else self._uses(path, window.fault)
            if is_recovered:
                window.first = self.env.now


def recover(
    topology: SimulatedTopology, protocol: str, faults: Sequence[Incident], until: float, seed: int = 0
) -> RecoveryOutcome:
    """Simulate a failure script under one protocol. The result is deterministic for a seed. Requires simpy."""
    return RecoverySimulation(topology, protocol, faults, seed).run(until)

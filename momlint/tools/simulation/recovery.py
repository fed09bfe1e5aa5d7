"""Runs a failure script under a recovery protocol, and measures packet loss and convergence. Start with `recover`.

An *incident* is one failure or recovery in the script. The protocols are:

- Pre-calculated routing tables (`PcrtRouter`). Brokers flood the current colour and switch to its table, so recovery
  needs no computation.
- OSPF (`OspfRouter`). Brokers flood link states, and recompute shortest paths after a delay.
- Resilient routing layers (`RrlRouter`). Each broker and link has a *safe* layer whose routes avoid it.
"""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import cache, partial
from itertools import pairwise
from random import Random
from typing import Final

from momlint.base.components import connected
from momlint.base.decimals import decimal_of
from momlint.base.search import reachable
from momlint.prove.routed.recovery.colours import ColourMap
from momlint.tools.simulation.routers import (
    HELLO_BITS,
    NO_HOP,
    NOTICE_BITS,
    Control,
    Fabric,
    Flooding,
    Hops,
    Packet,
    Port,
    RouterObserver,
    SimulatedColour,
    SimulatedRouter,
    SimulatedTopology,
    shortest_hops,
)
from momlint.tools.simulation.scripts import Incident, wait_until

PROTOCOLS: Final = ("pcrt", "ospf", "rrl")
#: The causes of packet loss.
CAUSES: Final = ("dead_link", "queue", "no_route", "loop", "noise")

#: The largest sequence number. The next one wraps around to 1.
LARGEST = 255
# Constants of the adaptive timers.
#: The weight of a new sample in the delay deviation, as in RFC 6298.
DEVIATION_SHARE = 0.25
#: The weight of a new sample in the heartbeat loss rate.
LOSS_SHARE = 1 / 32
#: The number of deviations that are added to the timeout.
DEVIATIONS = 4.0
#: The target false-alarm rate per heartbeat.
ALARM = 1e-5
#: The initial and the minimum loss rate.
FIRST_LOSS, LEAST_LOSS = 0.05, 0.002
#: The longest timeout, in heartbeats.
MAX_BEATS = 16


def recover(
    topology: SimulatedTopology, protocol: str, faults: Sequence[Incident], until: float, seed: int = 0
) -> RecoveryOutcome:
    """Simulate a failure script under one protocol. The result is deterministic for a seed. Requires simpy."""
    return RecoverySimulation(topology, protocol, faults, seed).run(until)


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


def computing_time(brokers: int) -> float:
    """Estimate the seconds that a shortest-path computation takes, from a published fit to router measurements."""
    return 0.00000247 * brokers**2 + 0.000978 * brokers


class OspfRouter(Flooding):
    """A broker that floods its link states and computes its next hops from those of all brokers."""

    def __init__(self, me: int, fabric: Fabric, world: RouterObserver, paths: Callable[[frozenset[int]], Hops]) -> None:
        """`paths` returns the next hops, by destination and broker, that avoid the given links."""
        setting = fabric.topology.ospf
        super().__init__(me, fabric, world, setting.hello, setting.dead_after)
        self.setting = setting
        self.paths = paths
        self.installed: frozenset[int] = frozenset()
        self.hops = paths(self.installed)
        self._scheduled = False
        self._computed = float("-inf")

    def view(self) -> frozenset[int]:
        """Return the links that the installed routing tables treat as dead."""
        return self.installed

    def next_hop(self, packet: Packet) -> int:
        """Return the packet's next hop from the installed routing tables."""
        return self.hops[packet.dest][self.me]

    def port_changed(self, port: Port) -> None:
        """Flood this broker's link states and schedule a recomputation."""
        self.reports[self.me] = frozenset(link for link, own_port in self.ports.items() if not own_port.up)
        self.known[self.me] += 1
        notice = Control(
            kind="flood",
            bits=NOTICE_BITS,
            answer=False,
            origin=self.me,
            sequence=self.known[self.me],
            content=self.reports[self.me],
        )
        self.fabric.after(self.setting.lsa_delay, lambda: self.flood(notice))
        if port.up:
            self.catch_up(port)
        self._schedule()

    def hear(self, port: Port, message: Control) -> None:
        """Handle a hello, a link-state advertisement or an acknowledgement."""
        if message.kind == "flood" and message.answer:
            self.acknowledged(port, message)
        elif message.kind == "flood":
            self.acknowledge(port, message)
            if message.origin != self.me and message.sequence > self.known[message.origin]:
                self.known[message.origin] = message.sequence
                assert isinstance(message.content, frozenset)
                self.reports[message.origin] = message.content
                self.fabric.after(self.setting.lsa_delay, lambda: self.flood(message, but=port))
                self._schedule()
        if not port.up:
            self.come_up(port)

    def _schedule(self) -> None:
        """Schedule a shortest-path computation, respecting the SPF delay and hold time."""
        if not self._scheduled:
            self._scheduled = True
            at = max(self.now + self.setting.spf_delay, self._computed + self.setting.spf_hold)
            self.fabric.after(at - self.now, self._compute)

    def _compute(self) -> None:
        """Run the shortest-path computation, and install its routes once the computing time has passed."""
        self._scheduled = False
        self._computed = self.now
        down = frozenset().union(*self.reports)
        duration = computing_time(self.fabric.topology.n) * self.fabric.topology.second

        def install() -> None:
            self.installed = down
            self.hops = self.paths(down)
            self.world.changed()

        self.fabric.after(duration, install)


def is_newer(sequence: int, known: int, *, naive: bool) -> bool:
    """Return whether `sequence` is newer than `known`, where 0 is older than every number.

    The default is serial number arithmetic (RFC 1982). `naive` compares magnitudes, which fails after wraparound.
    """
    if naive or known == 0:
        return sequence > known
    return 0 < (sequence - known) % LARGEST <= LARGEST // 2


class PcrtRouter(Flooding):
    """A broker that uses pre-calculated routing tables.

    It announces the colour of its own failed links and merges all announcements through the colour map. It trusts a
    neighbour's report about a shared link only until a message arrives on that link. Otherwise both ends would keep
    treating a recovered link as dead.
    """

    def __init__(
        self, me: int, fabric: Fabric, world: RouterObserver, colours: Sequence[SimulatedColour], colour_map: ColourMap
    ) -> None:
        setting = fabric.topology.pcrt
        super().__init__(me, fabric, world, setting.heartbeat, setting.dead_after)
        self.colours = colours
        self.map = colour_map
        self.colour = colour_map.of(frozenset())
        self._links = [frozenset(fabric.topology.links_of(broker)) for broker in range(fabric.topology.n)]
        #: This broker's links that the neighbour reported dead and that have been silent since.
        self._reported_dead: set[int] = set()
        #: For each link: the time of the last heartbeat, the delay deviation and the heartbeat loss rate.
        self._gaps: dict[int, tuple[float, float, float]] = {}

    def view(self) -> frozenset[int]:
        """Return the dead links, combining other brokers' reports with local knowledge of this broker's links."""
        others = frozenset().union(*self.reports) - self._links[self.me]
        return others | self.reports[self.me] | self._reported_dead

    def next_hop(self, packet: Packet) -> int:
        """Return the packet's next hop in the current colour."""
        return self.colours[self.colour].hops[packet.dest][self.me]

    def port_changed(self, port: Port) -> None:
        """Update the colour and flood it to all brokers."""
        self.reports[self.me] = frozenset(link for link, own_port in self.ports.items() if not own_port.up)
        self.known[self.me] = self.known[self.me] % LARGEST + 1
        self._recolour()
        colour = self.map.reporting(self.reports[self.me], self._links[self.me])
        self.flood(
            Control(
                kind="flood",
                bits=NOTICE_BITS,
                answer=False,
                origin=self.me,
                sequence=self.known[self.me],
                content=colour,
            )
        )
        if port.up:
            self.catch_up(port)

    def _recolour(self) -> None:
        self.colour = self.map.of(self.view())
        self.world.changed()

    def hear(self, port: Port, message: Control) -> None:
        """Handle a heartbeat, link test, notice or acknowledgement."""
        if port.link in self._reported_dead:
            self._reported_dead.remove(port.link)
            self._recolour()
        if message.kind == "flood" and not message.answer:
            self._notified(port, message)
        elif message.kind == "flood":
            self.acknowledged(port, message)
        elif message.kind == "test" and not message.answer:
            self.fabric.send(self.me, port.link, Control("test", HELLO_BITS, answer=True))
        elif message.kind == "test" and not port.up:
            port.tests += 1
        if not port.up:
            self._test(port, message)

    def _test(self, port: Port, message: Control) -> None:
        """Test a dead link that carries messages again, and mark it up after `test_packets` replies."""
        if port.tests >= self.fabric.topology.pcrt.test_packets:
            self.come_up(port)
        elif (message.kind == "test" and message.answer) or self.now - port.tested >= self.ack_timeout:
            port.tested = self.now
            self.fabric.send(self.me, port.link, Control("test", HELLO_BITS))

    def _notified(self, port: Port, notice: Control) -> None:
        """Acknowledge a notice. If it is new, adopt its origin's dead links and flood it further."""
        self.acknowledge(port, notice)
        origin = notice.origin
        naive = self.fabric.topology.pcrt.wrap == "naive"
        if origin == self.me or not is_newer(notice.sequence, self.known[origin], naive=naive):
            return
        self.known[origin] = notice.sequence
        assert isinstance(notice.content, int)
        before = self.reports[origin]
        self.reports[origin] = self.colours[notice.content].down & self._links[origin]
        self._reported_dead |= (self.reports[origin] - before) & self._links[self.me]
        self._reported_dead -= before - self.reports[origin]
        self._recolour()
        self.flood(notice, but=port)

    def measure(self, port: Port) -> None:
        """Adapt the port's timeout to the observed heartbeat loss and delay, if adaptive timers are enabled."""
        setting = self.fabric.topology.pcrt
        if not setting.adaptive:
            return
        last, deviation, loss = self._gaps.get(port.link, (-1.0, 0.0, FIRST_LOSS))
        if last >= 0 and port.up:
            beats = max(1, round((self.now - last) / setting.heartbeat))
            deviation += DEVIATION_SHARE * (abs(self.now - last - beats * setting.heartbeat) - deviation)
            loss += LOSS_SHARE * ((beats - 1) / beats - loss)
            # Wait for so many missed heartbeats that losing all of them by chance is less likely than `ALARM`.
            missed = math.ceil(math.log(ALARM) / math.log(min(max(loss, LEAST_LOSS), 0.9)))
            port.patience = min(missed, MAX_BEATS) * setting.heartbeat + DEVIATIONS * deviation
        self._gaps[port.link] = self.now, deviation, loss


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

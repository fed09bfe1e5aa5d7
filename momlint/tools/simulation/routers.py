"""Simulates what the three recovery protocols share: links, forwarding, failure detection and flooding.

`topology_of` builds its input. A `Cable` has a bit rate, a latency and a queue in each direction. Each broker sends a
heartbeat (``hello``) on every link, and marks a link as down after a long silence. A *notice* announces such a change,
and its *origin* is the broker that created it.
"""

from __future__ import annotations

import heapq
from abc import ABC, abstractmethod
from collections import defaultdict, deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from math import lcm
from random import Random
from typing import TYPE_CHECKING, NamedTuple, Protocol

from momlint.base.decimals import decimal_of
from momlint.base.errors import UsageError
from momlint.model.routed.overlay import limit_entries
from momlint.model.topology.sections.protocols import CablesEntry, OspfEntry, PcrtEntry, RrlEntry, SimulationEntry
from momlint.tools.simulation.scripts import FailingElement

if TYPE_CHECKING:
    import simpy

    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Link
    from momlint.model.topology.resolved import Topology as ResolvedTopology


#: Message sizes in bits: heartbeats and link tests, then notices and their acknowledgements.
HELLO_BITS = 200.0
NOTICE_BITS = 400.0

#: For each destination, the next hop of each broker; -1 where there is none, and at the destination.
Hops = Sequence[Sequence[int]]
NO_HOP = -1


class RouterObserver(Protocol):
    """The callbacks through which routers report to the simulation."""

    def detected(self, link: int, up: bool) -> None:
        """Record that a broker has marked a link as up or down."""

    def changed(self) -> None:
        """Record that a broker has changed its routes."""


class Port:
    """A broker's end of a link. `up` is the state that the broker believes the link to have."""

    def __init__(self, link: int, neighbour: int) -> None:
        self.link = link
        self.neighbour = neighbour
        self.up = True
        #: The time of the last control message on this link.
        self.heard = 0.0
        #: The length of silence after which the link counts as dead.
        self.patience = 0.0
        #: The newest unacknowledged notice from each origin, with its transmission count.
        self.waiting: dict[int, tuple[Control, int]] = {}
        #: The number of link tests answered since the link went down, and the time of the last test.
        self.tests = 0
        self.tested = float("-inf")


@dataclass(slots=True)
class Packet:
    """A data packet. `path` lists the brokers visited. `layer` is its resilient routing layer."""

    flow: int
    source: int
    dest: int
    bits: float
    sent_at: float
    path: list[int] = field(default_factory=list)
    layer: int = 0


class SimulatedRouter(ABC):
    """A broker that forwards packets. Subclasses choose next hops and react to port changes."""

    def __init__(self, me: int, fabric: Fabric, world: RouterObserver, interval: float, dead_after: float) -> None:
        #: This broker's index.
        self.me = me
        self.fabric = fabric
        self.world = world
        self.interval = interval
        self.dead_after = dead_after
        topology = fabric.topology
        self.ports = {link: Port(link, topology.cables[link].other(me)) for link in topology.links_of(me)}

    @property
    def now(self) -> float:
        """Return the current simulation time."""
        return self.fabric.env.now

    @property
    def alive(self) -> bool:
        """Return whether the broker is up."""
        return not self.fabric.broker_down[self.me]

    def start(self, phase: float) -> None:
        """Start monitoring the links, and send the first heartbeat after `phase`."""
        for port in self.ports.values():
            port.patience = self.interval * self.dead_after
            self._watch(port)
        self.fabric.after(phase, self._beat)

    def revive(self) -> None:
        """Resume after a failure with the previous state, and restart the link timers."""
        for port in self.ports.values():
            port.heard = self.now
            self._watch(port)
            self.catch_up(port)

    def catch_up(self, port: Port) -> None:  # noqa: B027  only flooding routers queue notices
        """Resume any pending transmissions on a port after the broker recovers."""

    def _beat(self) -> None:
        if self.alive:
            for link in self.ports:
                self.fabric.send(self.me, link, Control("hello", HELLO_BITS, content=self.now))
        self.fabric.after(self.interval, self._beat)

    def _watch(self, port: Port) -> None:
        """Schedule a check for the end of the port's timeout. The check marks a silent link as down, or waits again."""
        remaining = port.heard + port.patience - self.now

        def check_silence() -> None:
            if not self.alive or not port.up:
                return
            if self.now - port.heard >= port.patience - 1e-9:
                port.up = False
                port.tests = 0
                self.world.detected(port.link, up=False)
                self.port_changed(port)
            else:
                self._watch(port)

        self.fabric.after(max(remaining, 1e-9), check_silence)

    def take(self, link: int, message: Packet | Control) -> None:
        """Handle a packet or control message that arrives on a link."""
        if isinstance(message, Packet):
            self.forward(message)
            return
        port = self.ports[link]
        if message.kind == "hello":
            self.measure(port)
        port.heard = self.now
        self.hear(port, message)

    def measure(self, port: Port) -> None:  # noqa: B027  fixed timers have nothing to do
        """Update adaptive timers when a heartbeat arrives."""

    def come_up(self, port: Port) -> None:
        """Mark the port's link as up again."""
        port.up = True
        port.tests = 0
        self.world.detected(port.link, up=True)
        self._watch(port)
        self.port_changed(port)

    @abstractmethod
    def hear(self, port: Port, message: Control) -> None:
        """Handle a control message."""

    @abstractmethod
    def port_changed(self, port: Port) -> None:
        """React to a port going down or coming up."""

    @abstractmethod
    def next_hop(self, packet: Packet) -> int:
        """Return the packet's next hop, or `NO_HOP`."""

    @abstractmethod
    def view(self) -> frozenset[int]:
        """Return the links that the broker's current routes treat as dead."""

    def forward(self, packet: Packet) -> None:
        """Deliver a packet locally, forward it or drop it."""
        packet.path.append(self.me)
        if packet.dest == self.me:
            self.arrived(packet)
            return
        if len(packet.path) > 2 * self.fabric.topology.n:
            self.fabric.lost(packet, "loop")
            return
        hop = self.next_hop(packet)
        link = self.link_to(hop) if hop != NO_HOP else None
        if link is None:
            self.fabric.lost(packet, "no_route")
        else:
            self.fabric.send(self.me, link, packet)

    def link_to(self, hop: int) -> int | None:
        """Return the cheapest link to a neighbour, preferring links that are believed to be up."""
        cables = self.fabric.topology.cables
        links = [port.link for port in self.ports.values() if port.neighbour == hop]
        alive = [link for link in links if self.ports[link].up] or links
        return min(alive, key=lambda link: cables[link].costs[cables[link].side(self.me)], default=None)

    #: Called with each packet that reaches its destination. The simulation sets it.
    arrived: Callable[[Packet], None]


class Flooding(SimulatedRouter):
    """A broker that floods notices and retransmits them until each neighbour acknowledges them."""

    def __init__(self, me: int, fabric: Fabric, world: RouterObserver, interval: float, dead_after: float) -> None:
        super().__init__(me, fabric, world, interval, dead_after)
        # The topology has no OSPF acknowledgement timeout, so OSPF uses that of PCRT.
        self.ack_timeout = fabric.topology.pcrt.ack_timeout
        #: The newest sequence number of each broker, and the dead links that it has reported.
        self.known = [1] * fabric.topology.n
        self.reports: list[frozenset[int]] = [frozenset()] * fabric.topology.n

    def flood(self, notice: Control, but: Port | None = None) -> None:
        """Send a notice on every port except `but`. A dead port keeps it until the link recovers."""
        for port in self.ports.values():
            if port is not but:
                port.waiting[notice.origin] = notice, 0
                self._send(port, notice.origin)

    def _send(self, port: Port, origin: int) -> None:
        """Send the port's unacknowledged notice from `origin`, and schedule its retransmission."""
        if origin not in port.waiting or not port.up or not self.alive:
            return
        notice, count = port.waiting[origin]
        port.waiting[origin] = notice, count + 1
        self.fabric.send(self.me, port.link, notice)

        def retransmit() -> None:
            if port.waiting.get(origin) == (notice, count + 1):
                self._send(port, origin)

        self.fabric.after(self.ack_timeout, retransmit)

    def catch_up(self, port: Port) -> None:
        """Send the queued notices, whose retransmission stopped while the link or the broker was down."""
        for origin in list(port.waiting):
            self._send(port, origin)

    def acknowledge(self, port: Port, notice: Control) -> None:
        """Acknowledge a notice."""
        answer = Control(
            kind="flood",
            bits=NOTICE_BITS,
            answer=True,
            origin=notice.origin,
            sequence=notice.sequence,
            content=notice.content,
        )
        self.fabric.send(self.me, port.link, answer)

    def acknowledged(self, port: Port, answer: Control) -> None:
        """Stop retransmitting a notice that a neighbour has acknowledged."""
        waiting = port.waiting.get(answer.origin)
        if waiting is not None and waiting[0].sequence == answer.sequence:
            del port.waiting[answer.origin]


@dataclass(frozen=True, slots=True)
class Control:
    """A control message between neighbours.

    `kind` is hello, test or flood. `answer` marks an acknowledgement. `origin`, `sequence` and `content` belong to the
    flooded notice or the test.
    """

    kind: str
    bits: float
    answer: bool = False
    origin: int = -1
    sequence: int = 0
    content: object = None


class Fabric:
    """All links and their failure states.

    Times are in the topology's time unit.

    `arrive(broker, link, message)` is called for each arrival. `lost(packet, why)` is called for each lost data packet.
    The cause is `queue` (full buffer), `dead_link` (failed link or broker) or `noise` (random loss).
    """

    def __init__(
        self,
        env: simpy.Environment,
        topology: SimulatedTopology,
        random: Random,
        arrive: Callable[[int, int, Packet | Control], None],
        lost: Callable[[Packet, str], None],
    ) -> None:
        self.env = env
        self.topology = topology
        self.arrive = arrive
        self.lost = lost
        self.control_bits = 0.0
        #: The bits sent over each link in each direction.
        self.carried: defaultdict[tuple[int, int], float] = defaultdict(float)
        self.link_down = [False] * len(topology.cables)
        self.broker_down = [False] * topology.n
        #: Each link's failure count. A packet in transit during a failure is lost even if the link recovers.
        self._breaks = [0] * len(topology.cables)
        self._queues: dict[tuple[int, int], deque[Packet | Control]] = {
            (link, side): deque() for link in range(len(topology.cables)) for side in (0, 1)
        }
        self._busy: set[tuple[int, int]] = set()
        self._random = random

    def after(self, delay: float, action: Callable[[], None]) -> None:
        """Schedule an action after a delay."""
        self.env.timeout(delay).callbacks.append(lambda _: action())

    def works(self, link: int) -> bool:
        """Return whether the link and both its brokers are up."""
        first, second = self.topology.cables[link].ends
        return not (self.link_down[link] or self.broker_down[first] or self.broker_down[second])

    def down(self) -> frozenset[int]:
        """Return the links that are down."""
        return frozenset(link for link in range(len(self.link_down)) if not self.works(link))

    def inject(self, is_link: bool, index: int, fails: bool) -> None:
        """Fail or restore a link or broker."""
        if is_link:
            self.link_down[index] = fails
            links = [index]
        else:
            self.broker_down[index] = fails
            links = self.topology.links_of(index)
        for link in links:
            self._breaks[link] += fails

    def send(self, broker: int, link: int, message: Packet | Control) -> None:
        """Queue a message on a link, or drop it if the buffer is full."""
        if self.broker_down[broker]:
            return
        direction = link, self.topology.cables[link].side(broker)
        if isinstance(message, Control):
            self.control_bits += message.bits
        queue = self._queues[direction]
        if direction in self._busy and len(queue) >= self.topology.cabling.buffer:
            self._lose(message, "queue")
            return
        queue.append(message)
        if direction not in self._busy:
            self._serve(direction)

    def _lose(self, message: Packet | Control, why: str) -> None:
        if isinstance(message, Packet):
            self.lost(message, why)

    def _serve(self, direction: tuple[int, int]) -> None:
        """Transmit the next queued message in one direction of a link, and then the one after it."""
        queue = self._queues[direction]
        if not queue:
            self._busy.discard(direction)
            return
        self._busy.add(direction)
        message = queue.popleft()
        link, side = direction
        send_time = message.bits / self.topology.cabling.rate_bits
        breaks = self._breaks[link]
        works = self.works(link)
        self.carried[direction] += message.bits if works else 0.0

        def sent() -> None:
            if works:
                latency = self.topology.cables[link].latencies[side]
                self.after(latency, lambda: self._reach_far_end(direction, message, breaks))
            else:
                self._lose(message, "dead_link")
            self._serve(direction)

        self.after(send_time, sent)

    def _reach_far_end(self, direction: tuple[int, int], message: Packet | Control, breaks: int) -> None:
        """Deliver a message at the far end, or lose it. `breaks` is the link's failure count when it was sent."""
        link, side = direction
        if self._breaks[link] != breaks or not self.works(link):
            self._lose(message, "dead_link")
        elif self.topology.cabling.loss and self._random.random() < self.topology.cabling.loss:
            self._lose(message, "noise")
        else:
            self.arrive(self.topology.cables[link].ends[1 - side], link, message)


class Cable(NamedTuple):
    """A link between the brokers in `ends`. `costs` and `latencies` are (forward, reverse)."""

    name: str
    ends: tuple[int, int]
    costs: tuple[float, float]
    latencies: tuple[float, float]

    def other(self, broker: int) -> int:
        """Return the broker at the other end of the link."""
        return self.ends[1] if self.ends[0] == broker else self.ends[0]

    def side(self, broker: int) -> int:
        """Return 0 if the broker is the link's first end, otherwise 1."""
        return 0 if self.ends[0] == broker else 1


class PacketFlow(NamedTuple):
    """A periodic stream of packets from one broker to another."""

    topic: str
    source: int
    dest: int
    bits: float
    interval: float
    since: float


class SimulatedColour(NamedTuple):
    """A failure scenario with its next hops. `down` holds its dead links, including those of failed brokers."""

    name: str
    down: frozenset[int]
    hops: Hops


@dataclass(frozen=True)
class SimulatedTopology:
    """A network that is ready to simulate. Times use `simulation.unit`. `passes` marks the transit brokers."""

    names: tuple[str, ...]
    cables: tuple[Cable, ...]
    passes: tuple[bool, ...]
    flows: tuple[PacketFlow, ...]
    colours: tuple[SimulatedColour, ...]
    cabling: CablesEntry
    pcrt: PcrtEntry
    ospf: OspfEntry
    rrl: RrlEntry
    #: The number of time units per second.
    second: float

    @property
    def n(self) -> int:
        """Return the number of brokers."""
        return len(self.names)

    @cached_property
    def whole_costs(self) -> list[tuple[int, int]]:
        """Return the link costs scaled to integers, so that their sums compare exactly."""
        exact = [tuple(map(decimal_of, cable.costs)) for cable in self.cables]
        denominator = lcm(*(cost.denominator for costs in exact for cost in costs))
        return [(int(forward * denominator), int(back * denominator)) for forward, back in exact]

    def links_of(self, broker: int) -> list[int]:
        """Return the links of a broker."""
        return [link for link, cable in enumerate(self.cables) if broker in cable.ends]

    def elements(self) -> dict[str, FailingElement]:
        """Return the links and brokers, keyed by every name that a script may use."""
        by_name = {name: FailingElement(is_link=False, number=index) for index, name in enumerate(self.names)}
        for index, cable in enumerate(self.cables):
            first, second = (self.names[end] for end in cable.ends)
            for name in (f"{second}--{first}", f"{first}--{second}"):
                by_name.setdefault(name, FailingElement(is_link=True, number=index))
        # A declared link name takes precedence over a generated one.
        by_name.update(
            {cable.name: FailingElement(is_link=True, number=index) for index, cable in enumerate(self.cables)}
        )
        return by_name


def topology_of(loaded: LoadedTopology, *, colours: bool) -> SimulatedTopology:
    """Build the simulation input from a topology.

    With `colours`, include the declared colours or plan them from `tolerate`. Raises `UsageError` if the topology
    cannot be simulated.
    """
    topology, file = loaded.topology, loaded.source.file
    assert topology is not None
    if loaded.problems or loaded.source.problems:
        raise UsageError(f"{file}: this topology has errors; `momlint check` shows them")
    if topology.protocol == "relay":
        raise UsageError(f"{file}: this topology is bridged, so it has no next hops to simulate")
    one_way = next((link.id for link in topology.links if link.one_way), None)
    if one_way is not None:
        raise UsageError(f"{file}: link {one_way} is one-way, so its sender cannot detect that it has failed")
    limit_entries(len(topology.brokers), len(topology.brokers))
    entries = [
        checked.model.simulation for checked in loaded.checked if checked.model is not None and checked.model.simulation
    ]
    entry = entries[0] if entries else SimulationEntry()
    second = 1000.0 if entry.unit == "ms" else 1.0
    cables = tuple(_cable(link, second) for link in topology.links)
    return SimulatedTopology(
        names=tuple(broker.id for broker in topology.brokers),
        cables=cables,
        passes=tuple(broker.transit for broker in topology.brokers),
        flows=tuple(_flows(topology, entry, file)),
        colours=_colours(topology, cables) if colours else (),
        cabling=entry.links or CablesEntry(),
        pcrt=entry.pcrt or PcrtEntry(),
        ospf=entry.ospf or OspfEntry(),
        rrl=entry.rrl or RrlEntry(),
        second=second,
    )


def _cable(link: Link, second: float) -> Cable:
    """Convert a link, with its latencies in a time unit of which `second` make one second."""
    cost_back = link.cost if link.cost_back is None else link.cost_back
    latency_ms_back = link.latency_ms if link.latency_ms_back is None else link.latency_ms_back
    latencies = link.latency_ms * second / 1000.0, latency_ms_back * second / 1000.0
    return Cable(link.id, (link.tail, link.head), (link.cost, cost_back), latencies)


def _flows(topology: ResolvedTopology, entry: SimulationEntry, file: str) -> Iterable[PacketFlow]:
    topics = {topic.name: topic for topic in topology.topics}
    if entry.traffic is None:
        raise UsageError(f"{file}: there is no traffic; add `simulation: {{traffic: [{{topic: …}}]}}`")
    for traffic in entry.traffic:
        topic = topics.get(traffic.topic)
        if topic is None:
            # MOM102 catches this in a routed topology, but a tree of sites declares no topics.
            raise UsageError(f"{file}: `simulation.traffic` names the topic `{traffic.topic}`, which is not declared")
        for source in topic.publishers:
            for dest in topic.subscribers + topic.wildcard_subscribers:
                if source != dest:
                    yield PacketFlow(
                        topic=topic.name,
                        source=source,
                        dest=dest,
                        bits=traffic.packet_bits,
                        interval=traffic.interval,
                        since=traffic.since,
                    )


def _colours(topology: ResolvedTopology, cables: Sequence[Cable]) -> tuple[SimulatedColour, ...]:
    """Return the colours from the topology's recovery tables, or from `momlint plan` if it has none."""
    from momlint.model.routed.tables import usable_hops
    from momlint.plan.recovery.tables import plan
    from momlint.prove.routed.next_hops.build import build_overlay

    if topology.recovery_rows is not None:
        overlay = build_overlay(topology)
        names = [colour.name for colour in topology.colours]
    else:
        planned = plan(topology)
        overlay = planned.overlay
        names = [colour.name for colour in planned.colours]
    colours = []
    for colour, name in enumerate(names):
        down = {link for link in range(len(cables)) if overlay.failed_link[colour, link]}
        failed = overlay.failed_broker[colour]
        down |= {link for link, cable in enumerate(cables) if failed[cable.ends[0]] or failed[cable.ends[1]]}
        colours.append(SimulatedColour(name, frozenset(down), usable_hops(overlay, colour).tolist()))
    return tuple(colours)


def shortest_hops(topology: SimulatedTopology, down: frozenset[int], passes: Sequence[bool] | None = None) -> Hops:
    """Return the next hops of the cheapest paths that avoid the links in `down`.

    Ties go to the broker declared first. `passes` overrides which brokers allow transit.
    """
    n = topology.n
    allowed = topology.passes if passes is None else passes
    arcs: list[list[tuple[int, int]]] = [[] for _ in range(n)]
    for link, cable in enumerate(topology.cables):
        if link not in down:
            for side in (0, 1):
                # Store arcs reversed, because the search starts at the destination.
                arcs[cable.ends[1 - side]].append((cable.ends[side], topology.whole_costs[link][side]))
    all_hops = []
    for dest in range(n):
        distances: list[int | float] = [float("inf")] * n
        distances[dest] = 0
        waiting: list[tuple[int | float, int]] = [(0, dest)]
        while waiting:
            distance, broker = heapq.heappop(waiting)
            if distance > distances[broker] or (broker != dest and not allowed[broker]):
                continue
            for before, cost in arcs[broker]:
                if distance + cost < distances[before]:
                    distances[before] = distance + cost
                    heapq.heappush(waiting, (distances[before], before))
        hop = [NO_HOP] * n
        for broker in range(n):
            if distances[broker] == float("inf") or (broker != dest and not allowed[broker]):
                continue
            for before, cost in arcs[broker]:
                # Brokers are visited in declaration order, so the first one wins a tie.
                if before != dest and hop[before] == NO_HOP and distances[broker] + cost == distances[before]:
                    hop[before] = broker
        all_hops.append(hop)
    return all_hops

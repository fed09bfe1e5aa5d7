"""Implement the failure detection, forwarding and flooding that the three recovery protocols share.

Each broker sends a heartbeat (``hello``) on every link, and marks a link as down after a long silence. A *notice*
announces such a change, and its *origin* is the broker that created it.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable
from typing import Protocol

from momlint.analysers.simulation.cabling import Control, Fabric, Packet
from momlint.analysers.simulation.overlays import NO_HOP

#: Message sizes in bits: heartbeats and link tests, then notices and their acknowledgements.
HELLO_BITS = 200.0
NOTICE_BITS = 400.0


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

"""Simulate pre-calculated routing tables (PCRT): brokers flood the current colour and switch to its table.

Every broker holds a routing table for each colour, so recovery needs no computation.
"""

from __future__ import annotations

import math
from collections.abc import Sequence

from momlint.analysers.routed.recovery.colour_map import ColourMap
from momlint.analysers.simulation.cabling import Control, Fabric, Packet
from momlint.analysers.simulation.overlays import SimulatedColour
from momlint.analysers.simulation.routers import HELLO_BITS, NOTICE_BITS, Flooding, Port, RouterObserver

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

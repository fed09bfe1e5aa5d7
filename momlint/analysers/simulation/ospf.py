"""Simulate OSPF failure recovery: brokers flood link states and recompute shortest paths after a delay."""

from __future__ import annotations

from collections.abc import Callable

from momlint.analysers.simulation.cabling import Control, Fabric, Packet
from momlint.analysers.simulation.overlays import Hops
from momlint.analysers.simulation.routers import NOTICE_BITS, Flooding, Port, RouterObserver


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

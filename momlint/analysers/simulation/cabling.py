"""Simulate packet links with a bit rate, a latency and a queue in each direction."""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Callable
from dataclasses import dataclass, field
from random import Random
from typing import TYPE_CHECKING

from momlint.analysers.simulation.overlays import SimulatedTopology

if TYPE_CHECKING:
    import simpy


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

"""Provide the clock, channels and log that simulated clients and brokers share."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from random import Random
from typing import TYPE_CHECKING, Protocol

from momlint.analysers.simulation.designs import DeliveryPolicy, SimulatedDesign
from momlint.analysers.simulation.wire import KeepAlive, Message

if TYPE_CHECKING:
    import simpy


class Receiver(Protocol):
    """A client or broker that receives messages."""

    name: str

    def take(self, message: Message) -> None:
        """Handle an incoming message."""


class SimulatedNetwork:
    """A network that delays messages and may reorder them between sites, but never loses or changes them.

    Times are in milliseconds. `watch` is called for each new log line.
    """

    def __init__(self, env: simpy.Environment, setting: SimulatedDesign, policy: DeliveryPolicy, seed: int) -> None:
        self.env = env
        self.setting = setting
        self.policy = policy
        self.costs = setting.costs
        self.messages: Counter[str] = Counter()
        self.log: list[tuple[float, str]] = []
        self.watch: Callable[[str], None] | None = None
        self.receivers: dict[str, Receiver] = {}
        self.sites_of = {client.name: client.site for client in setting.clients}
        self._random = Random(seed)
        #: The latest arrival time on each ordered channel, by (sending site, receiving site).
        self._last: dict[tuple[int, int], float] = {}
        #: The number of pending actions and the time of the last one, excluding keep-alives and their timers.
        self.busy = 0
        self.moved = 0.0

    def write_log(self, line: str) -> None:
        """Append a line to the log."""
        self.log.append((self.env.now, line))
        if self.watch is not None:
            self.watch(line)

    def after(self, delay: float, action: Callable[[], None], *, idle: bool = False) -> None:
        """Schedule an action after a delay. An `idle` action, such as a keep-alive, does not keep the run going."""
        if not idle:
            self.busy += 1

        def act(_: object) -> None:
            if not idle:
                self.busy -= 1
                self.moved = self.env.now
            action()

        self.env.timeout(delay).callbacks.append(act)

    def near(self, name: str, message: Message, kind: str) -> None:
        """Send a message within a site, and count it under `kind`. The delay is constant, so order is preserved."""
        self.messages[kind] += 1
        self._deliver_after(name, message, self.costs.client)

    def _deliver_after(self, name: str, message: Message, delay: float) -> None:
        self.after(delay, lambda: self.receivers[name].take(message), idle=isinstance(message, KeepAlive))

    def far(self, here: int, there: int, name: str, message: Message, kind: str) -> None:
        """Send a message from site `here` to broker `name` at the neighbouring site `there`."""
        self.messages[kind] += 1
        latency = self.setting.latency(here, there)
        mean = latency * self.costs.jitter
        delay = latency + (self._random.expovariate(1.0 / mean) if mean > 0 else 0.0)
        if self.policy.ordered_channels:
            # A message must not overtake an earlier one.
            arrival = max(self.env.now + delay, self._last.get((here, there), 0.0))
            self._last[here, there] = arrival
            delay = arrival - self.env.now
        self._deliver_after(name, message, delay)

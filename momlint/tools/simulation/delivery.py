"""Run a script on the simulated brokers and clients of a tree of sites."""

from __future__ import annotations

from collections.abc import Callable, Generator, Sequence
from fractions import Fraction
from typing import TYPE_CHECKING, Any

from momlint.base.decimals import decimal_of
from momlint.tools.simulation.brokers import BrokerNode
from momlint.tools.simulation.network import ClientNode, SimulatedNetwork, SiteNode
from momlint.tools.simulation.scripts import BrokerFault, Publish, StatusStep, Step, Subscribe, Wait, wait_until
from momlint.tools.simulation.sites import (
    Delivered,
    DeliveryOutcome,
    DeliveryPolicy,
    Event,
    SimulatedDesign,
    SubscriberEvent,
    Subscription,
    disorder_of,
    duplicates_of,
)

if TYPE_CHECKING:
    import simpy

#: A run ends at most this long after its last script line and publication, even if messages are in transit.
PATIENCE_MS = 120_000.0


def run(setting: SimulatedDesign, policy: DeliveryPolicy, steps: Sequence[Step], seed: int = 0) -> DeliveryOutcome:
    """Simulate a script under one policy. The result is deterministic for a seed. Requires simpy."""
    return DeliverySimulation(setting, policy, steps, seed).outcome()


class DeliverySimulation:
    """One delivery simulation. `watch` is called for each new log line and may inject failures."""

    def __init__(
        self,
        setting: SimulatedDesign,
        policy: DeliveryPolicy,
        steps: Sequence[Step],
        seed: int = 0,
        watch: Callable[[DeliverySimulation, str], None] | None = None,
    ) -> None:
        import simpy

        self.env = simpy.Environment()
        self.policy = policy
        self.network = SimulatedNetwork(self.env, setting, policy, seed)
        self.sites = [SiteNode(index, self.network, self._heard) for index in range(len(setting.sites))]
        self.brokers = {
            name: BrokerNode(name, home, self.network)
            for home, site in zip(self.sites, setting.sites, strict=True)
            for name in site.brokers
        }
        self.clients = {
            declared.name: ClientNode(declared.name, declared.site, self.network, self._take)
            for declared in setting.clients
        }
        self.network.receivers.update(self.brokers)
        self.network.receivers.update(self.clients)
        if watch is not None:
            self.network.watch = lambda line: watch(self, line)
        self._deliveries: dict[str, list[Delivered]] = {
            declared.name: []
            for declared in setting.clients
            if any(isinstance(step, Subscribe) and step.client == declared.name for step in steps)
        }
        self._published: list[tuple[Event, float]] = []
        self._statuses: list[tuple[float, dict[str, str]]] = []
        #: The history of subscription changes for each client and topic.
        self._subscription_changes: dict[tuple[str, str], list[_SubscriptionChange]] = {}
        self._steps = steps
        latencies = [
            setting.latency(site, neighbour)
            for site, neighbours in enumerate(setting.neighbours)
            for neighbour in neighbours
        ]
        #: If only keep-alives are sent for `_rest` milliseconds, no failover is pending and the run is over.
        self._rest = 2 * policy.suspect_after + 100 * (1 + max(latencies, default=0))
        self._ended: simpy.Event = self.env.event()

    def outcome(self) -> DeliveryOutcome:
        """Run the simulation to completion and return the results."""
        self.env.process(self._lines())
        self.env.run(until=self._ended)
        last = self.env.now + PATIENCE_MS
        is_settled = False
        while not is_settled and self.env.peek() <= last:
            self.env.step()
            is_settled = not self.network.busy and self.env.now - self.network.moved > self._rest
        lost, missed = self._undelivered()
        return DeliveryOutcome(
            policy=self.policy.name,
            numbering=self.policy.numbering,
            deliveries=self._deliveries,
            published=self._published,
            messages=dict(self.network.messages),
            lost=lost,
            missed=missed,
            duplicates=duplicates_of(self._deliveries),
            disorder=disorder_of(self.policy.order, self._deliveries),
            statuses=self._statuses,
            settled=is_settled or self.env.peek() == float("inf"),
            log=self.network.log,
        )

    def _lines(self) -> Generator[simpy.Event, Any, None]:
        """Start each script step in order, without waiting for the previous step's effects."""
        publishing = []
        clock = decimal_of(self.env.now)
        for step in self._steps:
            match step:
                case Subscribe(client, topic, wanted):
                    change = self.clients[client].subscribe(topic, wanted)
                    self._subscription_changes.setdefault((client, topic), []).append(
                        _SubscriptionChange(change, self.env.now)
                    )
                case Publish():
                    publishing.append(self.env.process(self._publish(step, clock)))
                case BrokerFault(what, broker):
                    self.brokers[broker].inject(what)
                case Wait(milliseconds):
                    clock += decimal_of(milliseconds)
                    yield self.env.timeout(wait_until(self.env.now, float(clock)))
                case StatusStep():
                    states = {name: self._state(name) for name in self.brokers}
                    self._statuses.append((self.env.now, states))
                    self.network.write_log("status: " + ", ".join(f"{name} {state}" for name, state in states.items()))
        yield self.env.all_of(publishing)
        self._ended.succeed()

    def _publish(self, step: Publish, clock: Fraction) -> Generator[simpy.Event, Any, None]:
        interval = decimal_of(step.interval_ms)
        for number in range(step.count):
            if number:
                clock += interval
                yield self.env.timeout(wait_until(self.env.now, float(clock)))
            self._published.append((self.clients[step.client].publish(step.topic), self.env.now))
        yield self.env.timeout(0)

    def _state(self, name: str) -> str:
        broker = self.brokers[name]
        state = broker.home.states[name]
        if broker.crashed:
            return f"{state}, crashed"
        if broker.frozen:
            return f"{state}, frozen"
        return state

    def _take(self, client: str, event: Event) -> None:
        self._deliveries.setdefault(client, []).append(Delivered(event, round(self.env.now, 3)))

    def _heard(self, site: int, subscription: Subscription) -> None:
        """Record that a subscription change has reached a site, and the time at which it has reached all of them."""
        for change in self._subscription_changes[subscription.client, subscription.topic]:
            if change.subscription == subscription:
                change.sites.add(site)
                if len(change.sites) == len(self.sites) and change.everywhere is None:
                    change.everywhere = self.env.now

    def _undelivered(self) -> tuple[list[SubscriberEvent], list[SubscriberEvent]]:
        """Return the undelivered events as (lost, missed). See `DeliveryOutcome`."""
        lost: list[SubscriberEvent] = []
        missed: list[SubscriberEvent] = []
        for (client, topic), history in self._subscription_changes.items():
            received = {delivery.event for delivery in self._deliveries[client]}
            for event, at in self._published:
                if event.topic != topic or event in received:
                    continue
                # The client must have been subscribed at publication, and still be subscribed at the end.
                before = [change for change in history if change.at <= at]
                if not before or not all(change.subscription.wanted for change in (before[-1], history[-1])):
                    continue
                if len(before) < len(history):
                    # The client resubscribed later, so it is unclear whether it should have received the event.
                    continue
                known = before[-1].everywhere
                if known is not None and known <= at:
                    lost.append(SubscriberEvent(client, event))
                else:
                    missed.append(SubscriberEvent(client, event))
        return lost, missed


class _SubscriptionChange:
    """A subscription change from the script, and the sites that have received it."""

    def __init__(self, subscription: Subscription, at: float) -> None:
        self.subscription = subscription
        self.at = at
        self.sites: set[int] = set()
        self.everywhere: float | None = None

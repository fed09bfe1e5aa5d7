"""Drives the simulated brokers through a counterexample, one step at a time.

Messages are held until the trace delivers them. Brokers act, crash or are suspected only when the trace specifies it.
An impossible step raises `AssertionError`.

As in the bounded check, these are atomic: an acknowledgement and its arrival, a sequencer request and its reply, and a
failover and its announcement to all but the replaced broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterable
from functools import partial

from momlint.findings import Place
from momlint.rules.protocols.sites.model import (
    CLIENT,
    FailoverCounterexample,
    FailoverModel,
    FailoverStep,
    Site,
    SiteClient,
    tree_of,
)
from momlint.tools.simulation.brokers import BrokerNode
from momlint.tools.simulation.delivery import DeliverySimulation
from momlint.tools.simulation.network import BrokerJob, ClientNode, Sender, SequencePosition
from momlint.tools.simulation.scripts import Subscribe
from momlint.tools.simulation.sites import (
    Acknowledgement,
    Costs,
    DeliveryPolicy,
    Envelope,
    Event,
    EventPayload,
    Message,
    NumberRequest,
    SimulatedDesign,
    event_key,
    make_setting,
)

#: Delays of at least this many milliseconds are timeouts, which never fire here.
SOON = 50.0
NOWHERE = Place("estate.yaml", ())


def setting_of(world: FailoverModel) -> SimulatedDesign:
    """Convert a bounded-check model to a simulation setting. Site 1 gets the brokers ``b1.0``, ``b1.1`` and so on."""
    sites = tuple(
        Site(f"s{n}", "" if above < 0 else f"s{above}", None if above < 0 else above, names, None, NOWHERE)
        for n, (above, spare) in enumerate(zip(world.parents, world.spare, strict=True))
        for names in [tuple(f"b{n}.{term}" for term in range(spare + 1))]
    )
    clients = tuple(
        SiteClient(f"c{n}", member.site, member.publishes, tuple(sorted(member.subscribes)), NOWHERE)
        for n, member in enumerate(world.members)
    )
    safe = world.safeguards
    kept = {"subscriptions": safe.subscriptions, "counters": safe.counters, "seen": safe.seen}
    policy = DeliveryPolicy(
        world.filtering,
        world.order,
        world.numbering,
        world.sequencer,
        safe.ordered,
        frozenset(name for name, is_kept in kept.items() if is_kept),
        safe.early,
        safe.retransmit,
        safe.suspect_after_ms,
        safe.dead_after_ms,
    )
    tree = tree_of(sites)
    assert tree is not None
    return make_setting(sites, clients, tree, policy, Costs())


def subscribed(setting: SimulatedDesign) -> list[Subscribe]:
    """Return the steps that subscribe every client to its topics."""
    return [Subscribe(client.name, topic, True, 1) for client in setting.clients for topic in client.subscribes]


class Chart:
    """A simulation whose messages wait in `held`, as (recipient, message), until a trace step releases them."""

    def __init__(self, world: FailoverModel, trace: FailoverCounterexample) -> None:
        self.world, self.trace = world, trace
        self.setting = setting_of(world)
        self.held: list[tuple[str, Message]] = []
        steps = subscribed(self.setting)
        self.run = DeliverySimulation(self.setting, self.setting.policy, steps)
        network = self.run.network
        network.near = lambda name, message, kind: self.held.append((name, message))  # type: ignore[method-assign]
        network.far = lambda here, there, name, message, kind: self.held.append((name, message))  # type: ignore[method-assign]
        network.after = self._after  # type: ignore[method-assign]
        for broker in self.run.brokers.values():
            # Send immediately, even from a replaced broker, because the trace controls the timing.
            broker.send = partial(Sender.send, broker)  # type: ignore[method-assign]
        for step in steps:
            self.run._subscription_changes[step.client, step.topic] = []
            self.run.clients[step.client].subscribe(step.topic, True)
        self._settle(lambda message: True)
        assert self.held == []
        self.events: dict[int, Event] = {}
        #: The messages held for brokers that do not yet know they were replaced.
        self.behind: list[tuple[str, Message]] = []

    @staticmethod
    def _after(delay: float, action: Callable[[], None], *, idle: bool = False) -> None:
        if not idle and delay < SOON:
            action()

    # Held messages.

    def _settle(self, moves: Callable[[Message], bool]) -> None:
        """Deliver the held messages that match `moves`, in sending order."""
        while (at := next((n for n, (_, what) in enumerate(self.held) if moves(what)), None)) is not None:
            self._arrive(*self.held.pop(at))

    def _arrive(self, name: str, message: Message) -> None:
        receiver = self.run.network.receivers[name]
        if isinstance(receiver, ClientNode):
            receiver.take(message)
        elif isinstance(receiver, BrokerNode) and not receiver.crashed:
            if not isinstance(message, Envelope):
                receiver._hear(message)
            elif receiver.home.active == name:
                for job in receiver._act(message):
                    receiver.conclude(job)

    def _deliver_control(self) -> None:
        """Deliver all held messages except events for brokers, without triggering further processing."""
        while (at := next((n for n, (_, what) in enumerate(self.held) if not is_event(what)), None)) is not None:
            name, message = self.held.pop(at)
            receiver = self.run.network.receivers[name]
            if isinstance(receiver, BrokerNode) and receiver.home.active != name:
                self.behind.append((name, message))
            elif isinstance(receiver, BrokerNode) and isinstance(message, Acknowledgement):
                receiver.hear(message)
            elif isinstance(receiver, BrokerNode) and isinstance(message, Envelope):
                # Sequencer requests and replies travel hop by hop.
                if isinstance(message.load, NumberRequest):
                    receiver.handle_request(receiver.receive(message))
                else:
                    receiver.handle_reply(message)
            else:
                self._arrive(name, message)

    # Steps.

    def follow(self, steps: Iterable[FailoverStep]) -> None:
        """Execute the steps of a trace."""
        for step in steps:
            broker = self.run.brokers[self.setting.sites[step.site].brokers[step.term]]
            if step.kind != "send":
                assert broker.home.active == broker.name, step
            getattr(self, step.kind)(step, broker)
            self._deliver_control()

    def job(self, step: FailoverStep, broker: BrokerNode) -> BrokerJob:
        """Return the broker's job for the step's event."""
        return broker.jobs[event_key(self.events[step.event])]

    def source(self, step: FailoverStep) -> str:
        """Return the name of the step's sender."""
        if step.other == CLIENT:
            return self.events[step.event].publisher
        return self.setting.sites[step.other].brokers[step.other_term]

    def publish(self, step: FailoverStep, broker: BrokerNode) -> None:
        publisher, topic = self.trace.script[step.event]
        self.events[step.event] = self.run.clients[f"c{publisher}"].publish(topic)
        assert self.held[-1][0] == broker.name, step

    def take(self, step: FailoverStep, broker: BrokerNode) -> None:
        source = self.source(step)
        channel = [
            (n, what)
            for n, (name, what) in enumerate(self.held)
            if name == broker.name and isinstance(what, Envelope) and what.sender == source
        ]
        at, envelope = next((n, what) for n, what in channel if key(what) == self.events[step.event])
        assert not self.world.safeguards.ordered or channel[0][0] == at, step
        del self.held[at]
        broker.receive(envelope)

    def number(self, step: FailoverStep, broker: BrokerNode) -> None:
        job = self.job(step, broker)
        assert broker.may_ask(job), step
        broker.ask([job])
        self._deliver_control()
        assert job.numbered, step

    def turn(self, step: FailoverStep, broker: BrokerNode) -> None:
        job = self.job(step, broker)
        positions = broker.positions(job)
        if self.world.numbering == "link":
            came = step.other if step.other != CLIENT else -1
            load = job.sources[self.source(step), came]
            assert isinstance(load, EventPayload)
            event = load.event
            positions = [
                SequencePosition(("of", event.publisher), event.number)
                if came < 0
                else SequencePosition(("from", came), load.number)
            ]
        elif self.world.numbering == "subscriber":
            positions = [due for due in positions if due.name == f"c{step.other}"]
        (due,) = positions
        assert broker.is_next(job, due), step
        broker.turn(job, due)

    def send(self, step: FailoverStep, broker: BrokerNode) -> None:
        job = self.job(step, broker)
        assert not broker.crashed, step
        assert broker.may_forward(job), step
        assert step.other in broker.targets(job), step
        assert step.other not in job.sent, step
        broker.forward(job, step.other)

    def ack(self, step: FailoverStep, broker: BrokerNode) -> None:
        job = self.job(step, broker)
        assert broker.may_acknowledge(job), step
        broker.acknowledge(job)

    def crash(self, step: FailoverStep, broker: BrokerNode) -> None:
        broker.inject("crash")
        self.suspect(step, broker)

    def suspect(self, step: FailoverStep, broker: BrokerNode) -> None:
        # Messages in transit to the broker are lost. Senders retransmit when they learn of the failover.
        self.held = [(name, what) for name, what in self.held if name != broker.name]
        self.run.brokers[self.setting.sites[step.site].brokers[step.term + 1]].take_over(broker.name)

    # Final state.

    def finish(self) -> None:
        """Release all held messages and run to completion without further failures."""
        self.held += self.behind
        for step, (publisher, topic) in enumerate(self.trace.script):
            if step not in self.events:
                self.events[step] = self.run.clients[f"c{publisher}"].publish(topic)
        for site in self.run.sites:
            broker = self.run.brokers[site.active]
            for job in broker.work_on(*broker.jobs.values()):
                broker.conclude(job)
        self._settle(lambda message: True)

    def got(self, member: int) -> list[Event]:
        """Return the events that a client has received, in order."""
        return [delivery.event for delivery in self.run._deliveries.get(f"c{member}", ())]

    def shows(self) -> bool:
        """Return whether the simulation exhibits the counterexample's fault."""
        trace = self.trace
        if trace.fault == "lost":
            self.finish()
            return self.events[trace.events[0]] not in self.got(trace.subscribers[0])
        events = [self.events[event] for event in trace.events]
        if trace.fault == "twice":
            return self.got(trace.subscribers[0]).count(events[0]) > 1
        if trace.fault == "number":
            return self._have_one_number(*events)
        first, second = events
        got = [self.got(member) for member in trace.subscribers]
        if self.world.order == "fifo":
            return second in got[0] and first not in got[0][: got[0].index(second)]
        return (got[0].index(first) < got[0].index(second)) != (got[1].index(first) < got[1].index(second))

    def _have_one_number(self, first: Event, other: Event) -> bool:
        given: dict[object, set[tuple[Event, int]]] = defaultdict(set)
        for broker in self.run.brokers.values():
            for counter, numbers in broker.memory.given.items():
                for event in (first, other):
                    if event_key(event) in numbers:
                        given[broker.site, counter].add((event, numbers[event_key(event)]))
        return any((other, number) in pairs for pairs in given.values() for event, number in pairs if event == first)


def is_event(message: Message) -> bool:
    """Return whether the message is an event addressed to a broker."""
    is_delivery = isinstance(message, Envelope) and message.came < 0 and message.sender.startswith("b")
    return isinstance(message, Envelope) and isinstance(message.load, EventPayload) and not is_delivery


def key(envelope: Envelope) -> Event | None:
    """Return the event in a message, or None."""
    return envelope.load.event if isinstance(envelope.load, EventPayload) else None


def follow(world: FailoverModel, trace: FailoverCounterexample, steps: Iterable[FailoverStep]) -> bool:
    """Execute the steps on simulated brokers and return whether the counterexample's fault occurs."""
    chart = Chart(world, trace)
    chart.follow(steps)
    return chart.shows()

"""Simulates the brokers of a tree of sites: their protocol steps, processing time, failure detection and failover.

A *site* has one active broker and any number of standbys. `Handler` holds the protocol steps, without timing, and
`BrokerNode` runs them as a simpy process. An `Envelope` carries a payload and takes time to process. A `Note` is a
control message, and takes none.

A step receives a copy, requests a sequence number, delivers an event, forwards it or acknowledges it. `work_on` takes
all enabled steps. Callers can also take them one at a time. A `BrokerJob` tracks one payload through these steps.

The policy's ``numbering`` selects the counter that orders events: one for each ``publisher``, ``link`` or
``subscriber``, or a single one at the ``sequencer`` site. An event waits until its number is the next one of that
counter. It then takes its *turn* and is delivered. A sender's site is -1 if the sender is a client.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Generator, Hashable, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Literal

from momlint.tools.simulation.network import (
    BrokerJob,
    Memory,
    Sender,
    Sent,
    SequencePosition,
    SimulatedNetwork,
    SiteNode,
)
from momlint.tools.simulation.sites import (
    Acknowledgement,
    Alive,
    Envelope,
    Event,
    EventPayload,
    FailoverNotice,
    KeepAlive,
    LivenessProbe,
    Message,
    Note,
    NumberedEvent,
    NumberReply,
    NumberRequest,
    Payload,
    Subscription,
    Suspicion,
    event_key,
    key_of,
    request_key,
)

if TYPE_CHECKING:
    import simpy


#: The number of keep-alives that a busy broker sends within a sender's suspicion timeout.
_KEEP_ALIVES: Final = 4


@dataclass(slots=True, eq=False)
class _Arrival:
    """A received message. `over` is true once it has been handled."""

    envelope: Envelope
    over: bool = False


class Handler(Sender):
    """The protocol logic of a broker at site `home`. Its `Memory` can be replicated, but its jobs are not."""

    is_broker = True

    def __init__(self, name: str, home: SiteNode, network: SimulatedNetwork) -> None:
        super().__init__(name, home.index, network, home.presumed_active)
        self.home = home
        self.memory = Memory()
        self.jobs: dict[Hashable, BrokerJob] = {}
        #: The jobs held back for ordering, keyed by (counter, sequence number).
        self._waiting: dict[tuple[Hashable, int], list[BrokerJob]] = {}
        #: The copies that the current message has produced for other sites (sent first) and for subscribers.
        self._copies = 0
        self._delivered = 0

    def discard(self) -> bool:
        """Discard all pending work and return whether there was any."""
        had_work = bool(self.outbox) or any(not job.acknowledged for job in self.jobs.values())
        self.jobs.clear()
        self._waiting.clear()
        self.outbox.clear()
        return had_work

    # Steps.

    def receive(self, envelope: Envelope) -> BrokerJob:
        """Record a received message and return its processing job. Acknowledge again if it was already acknowledged."""
        key = key_of(envelope.load)
        job = self.jobs.get(key)
        if job is None:
            has_number = self.network.policy.order != "total" or envelope.came >= 0
            job = self.jobs[key] = BrokerJob(envelope.load, envelope.came, numbered=has_number)
        job.sources[envelope.sender, envelope.came] = envelope.load
        if isinstance(envelope.load, Subscription):
            self._learn(job, envelope.load)
        if job.acknowledged:
            self._confirm(job, envelope.sender, envelope.came)
        return job

    def _learn(self, job: BrokerJob, change: Subscription) -> None:
        """Store a subscription change unless a newer one is known, and report its first arrival to the site."""
        known = self.memory.subscriptions
        version, _ = known.get((change.client, change.topic), (0, False))
        if version < change.version:
            known[change.client, change.topic] = change.version, change.wanted
        if not job.turned:
            job.turned.add("")
            self.home.heard(self.site, change)

    def may_ask(self, job: BrokerJob) -> bool:
        """Return whether the event is next to be numbered. A publisher's events are numbered in order."""
        if not isinstance(job.load, EventPayload) or job.numbered or job.asked:
            return False
        event = job.load.event
        return self.home.asked.get(event.publisher, 0) >= event.number - 1

    def ask(self, jobs: Sequence[BrokerJob]) -> None:
        """Request sequence numbers for one publisher's events. Per-subscriber numbering needs one per subscriber."""
        for job in jobs:
            job.asked = True
        request = NumberRequest(tuple((job.carry.event, self._interested(job.carry.event)) for job in jobs), self.site)
        if self.network.policy.sequencer == self.site:
            self.number(self._numbers(request))
        else:
            self.send(self.network.setting.towards[self.site][self.network.policy.sequencer], request)

    def _interested(self, event: Event) -> tuple[str, ...]:
        """Return the event's subscribers if each needs its own sequence number, and otherwise nothing."""
        if self.network.policy.numbering != "subscriber":
            return ()
        # Use declaration order, so that the result does not depend on when the subscriptions arrived.
        clients = (client.name for client in self.network.setting.clients)
        return tuple(name for name in clients if self.memory.subscribes_to(name, event.topic))

    def handle_request(self, job: BrokerJob) -> None:
        """Answer a request for sequence numbers, or forward it towards the sequencer."""
        assert isinstance(job.load, NumberRequest)
        policy = self.network.policy
        if policy.sequencer != self.site:
            self.send(self.network.setting.towards[self.site][policy.sequencer], job.load)
        else:
            self._answer(self._numbers(job.load))

    def _numbers(self, ask: NumberRequest) -> NumberReply:
        """Assign sequence numbers to the requested events, reusing any they already have."""
        numbered = []
        for event, interested in ask.wanted:
            key = event_key(event)
            if self.network.policy.numbering == "sequencer":
                numbered.append(NumberedEvent(event, self.memory.give(("all",), key), ()))
            else:
                numbers = tuple((name, self.memory.give(("for", name), key)) for name in interested)
                numbered.append(NumberedEvent(event, 0, numbers))
        return NumberReply(tuple(numbered), ask.origin)

    def _answer(self, answer: NumberReply) -> None:
        """Send the sequencer's reply to every sender of the request."""
        job = self.jobs.pop(request_key(answer), None)
        if job is None:
            return
        for sender, site in job.sources:
            self.reply(sender, site, answer)

    def reply(self, sender: str, site: int, answer: NumberReply) -> None:
        """Send a sequencer reply one hop back. Replies are not acknowledged."""
        self.post(sender, site, Envelope(answer, self.name, self.site), "answers")

    def handle_reply(self, envelope: Envelope) -> list[BrokerJob]:
        """Apply a sequencer reply and return the newly numbered jobs, or forward it if it is for another site."""
        answer = envelope.load
        assert isinstance(answer, NumberReply)
        self.outbox.pop((envelope.came, request_key(answer)), None)
        if answer.origin != self.site:
            self._answer(answer)
            return []
        return self.number(answer)

    def number(self, answer: NumberReply) -> list[BrokerJob]:
        """Store the sequence numbers of locally published events and return the newly numbered jobs."""
        newly_numbered = []
        for event, number, numbers in answer.given:
            job = self.jobs.get(event_key(event))
            if job is not None and not job.numbered:
                job.numbered = True
                job.load = EventPayload(event, number, numbers)
                self.home.asked[event.publisher] = max(event.number, self.home.asked.get(event.publisher, 0))
                newly_numbered.append(job)
        return newly_numbered

    def positions(self, job: BrokerJob) -> list[SequencePosition]:
        """Return the known sequence numbers that decide when this site may process an event."""
        if not isinstance(job.load, EventPayload) or not job.numbered:
            return []
        numbering, event = self.network.policy.numbering, job.load.event
        match numbering:
            case None:
                return [SequencePosition(("once",), 0)]
            case "publisher":
                return [SequencePosition(("of", event.publisher), event.number)]
            case "link":
                positions: dict[SequencePosition, None] = {}
                for (_, sender_site), load in job.sources.items():
                    assert isinstance(load, EventPayload)
                    if sender_site < 0:
                        position = SequencePosition(("of", event.publisher), event.number)
                    else:
                        position = SequencePosition(("from", sender_site), load.number)
                    positions[position] = None
                return list(positions)
            case "sequencer":
                return [SequencePosition(("all",), job.load.number)]
        # Each local subscriber has its own number. Skip those whose subscriptions were lost in a failover.
        return [
            SequencePosition(("for", name), number, name)
            for name, number in job.load.numbers
            if name in self.home.clients and (name, event.topic) in self.memory.subscriptions
        ]

    def is_next(self, job: BrokerJob, due: SequencePosition) -> bool:
        """Return whether this sequence number is the next one to process."""
        if self.network.policy.numbering is None:
            return not job.turned
        return self.memory.reached.get(due.counter, 0) + 1 == due.number

    def is_over(self, job: BrokerJob, due: SequencePosition) -> bool:
        """Return whether this sequence number has already been processed."""
        if self.network.policy.numbering is None:
            return bool(job.turned)
        return self.memory.reached.get(due.counter, 0) >= due.number

    def turn(self, job: BrokerJob, due: SequencePosition) -> None:
        """Advance the sequence and deliver the event, unless it is a duplicate."""
        memory, event = self.memory, job.carry.event
        if self.network.policy.numbering is not None:
            memory.reached[due.counter] = due.number
        key = (event.publisher, event.number, due.name)
        is_known = key in memory.seen
        memory.seen.add(key)
        job.turned.add(due.name)
        if self.network.policy.numbering == "link":
            memory.passed.add(event_key(event))
            for site in self.targets(job):
                memory.give(("to", site), event_key(event))
        if not is_known:
            receivers = [due.name] if due.name else self.home.clients
            for name in receivers:
                self._deliver(name, event)

    def _deliver(self, name: str, event: Event) -> None:
        if self.memory.subscribes_to(name, event.topic):
            self._delivered += 1
            self.network.write_log(f"{self.name} → {name}: {event.topic}{event.number} of {event.publisher}")
            self.network.near(name, Envelope(EventPayload(event), self.name, -1), "deliveries")

    def may_forward(self, job: BrokerJob) -> bool:
        """Return whether a received message is ready to be forwarded to other sites."""
        if isinstance(job.load, EventPayload) and self.network.policy.numbering == "link":
            return event_key(job.load.event) in self.memory.passed
        return isinstance(job.load, Subscription) or (isinstance(job.load, EventPayload) and job.numbered)

    def targets(self, job: BrokerJob) -> tuple[int, ...]:
        """Return the neighbouring sites to which a received message must be forwarded."""
        if job.targets is None:
            setting = self.network.setting
            others = [site for site in setting.neighbours[self.site] if site != job.came]
            if isinstance(job.load, EventPayload) and self.network.policy.filtering:
                goals = self._goals(job.load)
                others = [site for site in others if any(setting.towards[self.site][goal] == site for goal in goals)]
            job.targets = tuple(others)
        return job.targets

    def _goals(self, carry: EventPayload) -> set[int]:
        """Return the other sites that have subscribers for the event."""
        known, topic = self.memory.subscriptions, carry.event.topic
        if self.network.policy.numbering == "subscriber":
            # Include clients that have since unsubscribed, because their sequences must have no gaps.
            names = [name for name, _ in carry.numbers if (name, topic) in known]
        else:
            names = [
                name for (name, subscribed_topic), (_, wanted) in known.items() if subscribed_topic == topic and wanted
            ]
        return {self.network.sites_of[name] for name in names} - {self.site}

    def forward(self, job: BrokerJob, site: int) -> None:
        """Forward a received message to one neighbouring site."""
        job.sent.add(site)
        load = job.load
        if isinstance(load, EventPayload) and self.network.policy.numbering == "link":
            load = replace(load, number=self.memory.give(("to", site), event_key(load.event)))
        self.send(site, load)

    def may_acknowledge(self, job: BrokerJob) -> bool:
        """Return whether a message may be acknowledged. Normally it must be processed and acknowledged downstream."""
        if job.acknowledged or isinstance(job.load, NumberRequest):
            return False
        if self.network.policy.acknowledge_first:
            return True
        is_forwardable = self.may_forward(job)
        if isinstance(job.load, EventPayload):
            processed = [self.is_over(job, due) for due in self.positions(job)]
            if self.network.policy.numbering == "link":
                if not is_forwardable:
                    return any(processed)
            elif not (is_forwardable and all(processed)):
                return False
        return job.heard.issuperset(self.targets(job))

    def acknowledge(self, job: BrokerJob) -> None:
        """Acknowledge a message to all its senders."""
        job.acknowledged = True
        for sender, sender_site in job.sources:
            self._confirm(job, sender, sender_site)

    def _confirm(self, job: BrokerJob, sender: str, sender_site: int) -> None:
        note = Acknowledgement(key_of(job.load), self.site, self.name)
        self.post(sender, sender_site if sender_site >= 0 else self.site, note, "acknowledgements")

    def hear(self, note: Acknowledgement) -> BrokerJob | None:
        """Record an acknowledgement and return its job, if any. Ignore it unless it comes from the active broker."""
        if self.presumed_active[note.site] != note.broker:
            return None
        self.outbox.pop((note.site, note.key), None)
        job = self.jobs.get(note.key)
        if job is not None:
            job.heard.add(note.site)
        return job

    # Running all enabled steps.

    def work_on(self, *jobs: BrokerJob) -> list[BrokerJob]:
        """Number, deliver and forward these messages and any that wait for them. Return all affected jobs."""
        touched: dict[BrokerJob, None] = {}
        todo = deque(jobs)
        while todo:
            job = todo.popleft()
            touched[job] = None
            if self.may_ask(job):
                # Batch the waiting events, because one request at a time preserves their order.
                asked = [job, *self.following(job)]
                self.ask(asked)
                todo.extend(later for later in asked[1:] if later.numbered)
            for due in self.positions(job):
                if self.is_next(job, due):
                    self.turn(job, due)
                    # Wake the jobs with the next number, and any with the same number, which are now stale.
                    for number in (due.number, due.number + 1):
                        todo.extend(self._waiting.pop((due.counter, number), ()))
                elif not self.is_over(job, due):
                    waiting = self._waiting.setdefault((due.counter, due.number), [])
                    if job not in waiting:
                        waiting.append(job)
            if self.may_forward(job):
                for site in self.targets(job):
                    if site not in job.sent:
                        self.forward(job, site)
        return list(touched)

    def following(self, job: BrokerJob) -> list[BrokerJob]:
        """Return the same publisher's consecutive later events that have arrived but have no number yet."""
        later_jobs: list[BrokerJob] = []
        event = job.carry.event
        while True:
            event = event._replace(number=event.number + 1)
            following = self.jobs.get(event_key(event))
            if following is None or following.numbered or following.asked:
                return later_jobs
            later_jobs.append(following)

    def abandon(self, site: int, entry: Sent) -> None:
        """Stop waiting for a site to acknowledge a payload that will not be retransmitted."""
        job = self.jobs.get(key_of(entry.load))
        if job is not None and not isinstance(job.load, NumberRequest):
            job.heard.add(site)
            self.conclude(job)

    def conclude(self, job: BrokerJob) -> None:
        """Acknowledge a message if its processing is complete."""
        if self.may_acknowledge(job):
            self.acknowledge(job)


class BrokerNode(Handler):
    """A simulated broker. It processes events only while it is its site's active broker."""

    def __init__(self, name: str, home: SiteNode, network: SimulatedNetwork) -> None:
        super().__init__(name, home, network)
        self.crashed = False
        self.frozen = False
        self._notes: deque[Note] = deque()
        self._work: deque[_Arrival] = deque()
        self._wake: simpy.Event = network.env.event()
        network.env.process(self._run())

    @property
    def is_up(self) -> bool:
        """Return whether the broker is neither crashed nor frozen."""
        return not self.crashed and not self.frozen

    @property
    def acts(self) -> bool:
        """Return whether the broker is up and active."""
        return self.home.active == self.name and self.is_up

    def send(self, site: int, load: Payload) -> None:
        """Add a payload to the outbox and transmit it after the earlier copies, each of which takes time."""
        entry = self.keep(site, load)
        attempt = entry.attempt
        self._copies += 1

        def launch() -> None:
            # The broker may have failed, or the payload may have been acknowledged, in the meantime.
            if self.acts and self.outbox.get((site, key_of(load))) is entry and entry.attempt == attempt:
                self._launch(site, key_of(load), entry)

        self.network.after(self.network.costs.send * self._copies, launch)

    def reply(self, sender: str, site: int, answer: NumberReply) -> None:
        """Send a sequencer reply after the earlier copies."""
        self._copies += 1
        send_reply = super().reply

        def launch() -> None:
            if self.acts:
                send_reply(sender, site, answer)

        self.network.after(self.network.costs.send * self._copies, launch)

    def inject(self, what: Literal["crash", "freeze", "unfreeze"]) -> None:
        """Crash, freeze or unfreeze the broker. A crashed broker never recovers."""
        if self.crashed:
            return
        words = {"crash": "crashes", "freeze": "freezes", "unfreeze": "resumes"}
        self.network.write_log(f"{self.name} {words[what]}")
        self.crashed = what == "crash"
        self.frozen = what == "freeze"
        if what == "unfreeze" and self.acts:
            # Its retransmission timers did not fire while it was frozen.
            self.resend()
        self._wake_up()

    def take(self, message: Message) -> None:
        """Queue an incoming message, or drop it if the broker has crashed."""
        if self.crashed:
            return
        if isinstance(message, Envelope):
            arrival = _Arrival(message)
            self._work.append(arrival)
            if not isinstance(message.load, NumberReply):
                self._schedule_keep_alive(arrival)
        else:
            self._notes.append(message)
        self._wake_up()

    def _schedule_keep_alive(self, arrival: _Arrival) -> None:
        patience = self.network.policy.suspect_after / _KEEP_ALIVES
        # A keep-alive takes at least one local hop, however short the timeout is.
        self.network.after(max(patience, self.network.costs.client), lambda: self._send_keep_alive(arrival), idle=True)

    def _send_keep_alive(self, arrival: _Arrival) -> None:
        """Send keep-alives for a message until it is acknowledged."""
        envelope, job = arrival.envelope, self.jobs.get(key_of(arrival.envelope.load))
        is_done = arrival.over and (job is None or job.acknowledged)
        if is_done or self.crashed or self.home.active != self.name:
            return
        if self.is_up:
            site = envelope.came if envelope.came >= 0 else self.site
            note = KeepAlive(key_of(envelope.load), self.site, self.name)
            self.post(envelope.sender, site, note, "acknowledgements")
        self._schedule_keep_alive(arrival)

    def _wake_up(self) -> None:
        if not self._wake.triggered:
            self._wake.succeed()

    def _run(self) -> Generator[simpy.Event, Any, None]:
        while not self.crashed:
            if self.frozen or not (self._notes or self._work):
                self._wake = self.network.env.event()
                yield self._wake
            elif self._notes:
                # Handle control messages first, so that a replaced broker does not process its pending events.
                self._hear(self._notes.popleft())
            else:
                arrival = self._work.popleft()
                yield from self._handle(arrival.envelope)
                arrival.over = True

    def _spend(self, milliseconds: float) -> Generator[simpy.Event, Any, bool]:
        """Wait for the given time, then return whether the broker is still active and has not crashed."""
        yield self.network.env.timeout(milliseconds)
        while self.frozen and not self.crashed:
            self._wake = self.network.env.event()
            yield self._wake
        return not self.crashed and self.home.active == self.name

    def _handle(self, envelope: Envelope) -> Generator[simpy.Event, Any, None]:
        """Replicate, process and acknowledge a message in the configured order. A standby redirects the sender."""
        costs, policy, home = self.network.costs, self.network.policy, self.home
        if home.active != self.name:
            if not isinstance(envelope.load, NumberReply):
                self._redirect(envelope.sender, envelope.came if envelope.came >= 0 else self.site)
            return
        if policy.acknowledge_first and not isinstance(envelope.load, (NumberRequest, NumberReply)):
            self.conclude(self.receive(envelope))
        standbys = home.standbys
        replication_time = costs.replicate if standbys and policy.replicate else 0.0
        is_active = yield from self._spend(costs.handle + replication_time)
        if not is_active:
            return
        self.network.messages["replicas"] += standbys if policy.replicate else 0
        self._copies = self._delivered = 0
        touched = self._act(envelope)
        is_active = yield from self._spend(costs.pause + costs.send * (self._copies + self._delivered))
        if is_active:
            for job in touched:
                self.conclude(job)

    def _act(self, envelope: Envelope) -> list[BrokerJob]:
        """Process a message and return the jobs that it affects."""
        match envelope.load:
            case NumberReply():
                jobs = self.handle_reply(envelope)
                if not jobs:
                    return []
                # The publisher's next event, if it has arrived, may now request its own number.
                return self.work_on(*jobs, *self.following(jobs[-1])[:1])
            case NumberRequest():
                self.handle_request(self.receive(envelope))
                return []
        return self.work_on(self.receive(envelope))

    def _redirect(self, sender: str, site: int) -> None:
        """Inform an out-of-date sender which broker is active."""
        self.post(sender, site, FailoverNotice(self.site, self.home.active, self.name), "take-overs")

    # Failover.

    def _hear(self, note: Note) -> None:
        """Handle a control message."""
        match note:
            case Acknowledgement():
                job = self.hear(note) if self.home.active == self.name else None
                if job is not None:
                    self.conclude(job)
            case KeepAlive():
                self.sign(note)
            case Suspicion(suspect):
                self._on_suspicion(note, suspect)
            case FailoverNotice():
                self._on_failover_notice(note)
            case LivenessProbe(asker, dead):
                if dead:
                    self.network.write_log(f"{self.name} → {asker}: not dead")
                self.network.near(asker, Alive(self.name), "probes")
            case Alive(broker):
                self._restore_standby(broker)

    def _on_suspicion(self, note: Suspicion, suspect: str) -> None:
        """Take over if the suspect is the active broker. Otherwise inform the reporter which broker is active."""
        home = self.home
        if suspect == home.active and suspect != self.name:
            self.take_over(suspect)
        else:
            self._redirect(note.reporter, note.reporter_site)

    def take_over(self, suspect: str) -> None:
        """Replace the suspected broker and announce the failover, so that senders retransmit."""
        home, network = self.home, self.network
        network.write_log(f"{self.name} takes over from {suspect}")
        home.states[suspect] = "suspected"
        home.states[self.name] = "active"
        self.memory = self.predecessor(home.active).memory.inherited(network.policy.replicate)
        home.active = self.name
        home.presumed_active[self.site] = self.name
        self._announce(FailoverNotice(self.site, self.name, suspect))
        # Probe earlier suspects too, because the broker that probed them may have failed before they replied.
        for suspected in [name for name, state in home.states.items() if state == "suspected"]:
            network.near(suspected, LivenessProbe(self.name), "probes")
            network.after(network.policy.dead_after, partial(self._mark_dead, suspected))

    def predecessor(self, name: str) -> BrokerNode:
        """Return the broker with the given name."""
        broker = self.network.receivers[name]
        assert isinstance(broker, BrokerNode)
        return broker

    def _announce(self, note: FailoverNotice) -> None:
        """Announce a failover to the site's clients and brokers, and to all brokers of neighbouring sites.

        This broker may not know which of the neighbours' brokers are active.
        """
        for name in (*self.home.clients, *(name for name in self.home.states if name != self.name)):
            self.network.near(name, note, "take-overs")
        for site in self.network.setting.neighbours[self.site]:
            for name in self.network.setting.sites[site].brokers:
                self.network.far(self.site, site, name, note, "take-overs")

    def _mark_dead(self, suspect: str) -> None:
        home = self.home
        if home.states[suspect] == "suspected" and self.acts:
            home.states[suspect] = "dead"
            self.network.write_log(f"{self.name} marks {suspect} as dead")
            self.network.near(suspect, LivenessProbe(self.name, dead=True), "probes")

    def _restore_standby(self, broker: str) -> None:
        if self.home.states[broker] in ("suspected", "dead"):
            self.home.states[broker] = "standby"
            self.network.write_log(f"{broker} becomes a standby")

    def _on_failover_notice(self, note: FailoverNotice) -> None:
        """Follow a neighbouring site's failover, or discard the pending work if this broker has been replaced."""
        if note.site != self.site:
            if self.home.active == self.name:
                is_news = self.presumed_active[note.site] != note.broker
                self.handle_failover(note)
                if is_news:
                    # The neighbour's new broker may have missed a failover at this site.
                    self._redirect(note.broker, note.site)
        elif self.home.active != self.name:
            had_work = self.discard() or bool(self._work)
            self._work.clear()
            if had_work:
                self.network.write_log(f"{self.name} discards its pending work")

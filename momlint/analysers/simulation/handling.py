"""Implement a broker's protocol steps for events, subscriptions and sequencer requests, without timing.

A step receives a copy, requests a sequence number, delivers an event, forwards it or acknowledges it. `work_on` takes
all enabled steps. Callers can also take them one at a time. A `BrokerJob` tracks one payload through these steps.

The policy's ``numbering`` selects the counter that orders events: one for each ``publisher``, ``link`` or
``subscriber``, or a single one at the ``sequencer`` site. An event waits until its number is the next one of that
counter. It then takes its *turn* and is delivered. A sender's site is -1 if the sender is a client.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Hashable, Sequence
from dataclasses import replace

from momlint.analysers.simulation.memory import BrokerJob, Memory, Sent, SequencePosition
from momlint.analysers.simulation.network import SimulatedNetwork
from momlint.analysers.simulation.sending import Sender
from momlint.analysers.simulation.sites import SiteNode
from momlint.analysers.simulation.wire import (
    Acknowledgement,
    Envelope,
    Event,
    EventPayload,
    NumberedEvent,
    NumberReply,
    NumberRequest,
    Subscription,
    event_key,
    key_of,
    request_key,
)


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

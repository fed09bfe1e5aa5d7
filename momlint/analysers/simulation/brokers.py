"""Simulate the brokers of a tree of sites: processing time, failure detection and failover.

A *site* has one active broker and any number of standbys. `Handler` holds the protocol steps, and `BrokerNode` runs
them as a simpy process. An `Envelope` carries a payload and takes time to process. A `Note` is a control message, and
takes none.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Generator
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING, Any, Final, Literal

from momlint.analysers.simulation.handling import Handler
from momlint.analysers.simulation.memory import BrokerJob
from momlint.analysers.simulation.network import SimulatedNetwork
from momlint.analysers.simulation.sites import SiteNode
from momlint.analysers.simulation.wire import (
    Acknowledgement,
    Alive,
    Envelope,
    FailoverNotice,
    KeepAlive,
    LivenessProbe,
    Message,
    Note,
    NumberReply,
    NumberRequest,
    Payload,
    Suspicion,
    key_of,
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

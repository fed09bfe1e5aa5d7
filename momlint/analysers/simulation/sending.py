"""Implement the retransmission and failure suspicion that clients and brokers share."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Hashable

from momlint.analysers.simulation.memory import Sent
from momlint.analysers.simulation.network import SimulatedNetwork
from momlint.analysers.simulation.wire import (
    Envelope,
    FailoverNotice,
    KeepAlive,
    Note,
    NumberRequest,
    Payload,
    Suspicion,
    describe,
    key_of,
    kind_of,
)

#: The number of times a sender tries all brokers of a site before it gives up.
ROUNDS = 10
#: Durations below this many milliseconds count as zero.
_INSTANT = 1e-6


class Sender(ABC):
    """A client or broker at `site` that sends payloads and waits for their acknowledgements."""

    #: Whether the sender is a broker rather than a client.
    is_broker = False

    def __init__(self, name: str, site: int, network: SimulatedNetwork, presumed_active: dict[int, str]) -> None:
        self.name = name
        self.site = site
        self.network = network
        #: The presumed active broker of each site. A client knows only its own site. The brokers of a site share one.
        self.presumed_active = presumed_active
        #: The unacknowledged payloads, keyed by site and payload key.
        self.outbox: dict[tuple[int, Hashable], Sent] = {}
        #: For each unresponsive site: the standbys alerted in this round, and the number of completed rounds.
        self._alerted: dict[int, tuple[list[str], int]] = {}

    @property
    def acts(self) -> bool:
        """Return whether the sender is currently able to send."""
        return True

    def post(self, name: str, site: int, note: Note | Envelope, kind: str) -> None:
        """Send a message to a named client or broker at this site or a neighbouring one."""
        if site == self.site:
            self.network.near(name, note, kind)
        else:
            self.network.far(self.site, site, name, note, kind)

    def send(self, site: int, load: Payload) -> None:
        """Send a payload to a site's active broker and keep it until it is acknowledged."""
        self._launch(site, key_of(load), self.keep(site, load))

    def keep(self, site: int, load: Payload) -> Sent:
        """Add a payload to the outbox and return its entry."""
        entry = self.outbox.setdefault((site, key_of(load)), Sent(load, self.network.env.now))
        # A renumbered event has the same key but a different payload.
        entry.load = load
        return entry

    def _launch(self, site: int, key: Hashable, entry: Sent) -> None:
        """Transmit an outbox entry to the site's presumed active broker, and start its suspicion timer."""
        entry.attempt += 1
        attempt = entry.attempt
        entry.sign = self.network.env.now
        broker = self.presumed_active[site]
        self.network.write_log(f"{self.name} → {broker}: {describe(entry.load)}")
        envelope = Envelope(entry.load, self.name, self.site if self.is_broker else -1)
        self.post(broker, site, envelope, kind_of(entry.load))
        self._wait(site, key, attempt, self.network.policy.suspect_after)

    def _wait(self, site: int, key: Hashable, attempt: int, patience: float) -> None:
        self.network.after(patience, lambda: self._late(site, key, attempt), idle=True)

    def _late(self, site: int, key: Hashable, attempt: int) -> None:
        """Suspect the receiver if it has been silent for the suspicion timeout."""
        entry = self.outbox.get((site, key))
        if entry is None or entry.attempt != attempt or not self.acts:
            return
        patience = self.network.policy.suspect_after
        remaining = entry.sign + patience - self.network.env.now
        self._wait(site, key, attempt, remaining if remaining > _INSTANT else patience)
        if remaining <= _INSTANT and site not in self._alerted:
            self._alerted[site] = ([], 0)
            self._suspect(site)

    def sign(self, note: KeepAlive) -> None:
        """Reset a payload's suspicion timer when a keep-alive arrives."""
        entry = self.outbox.get((note.site, note.key))
        if entry is not None and self.presumed_active[note.site] == note.broker:
            entry.sign = self.network.env.now
            self._alerted.pop(note.site, None)

    def _suspect(self, site: int) -> None:
        """Alert the site's standbys one by one until a broker responds or the sender gives up."""
        if site not in self._alerted or not self.acts:
            self._alerted.pop(site, None)
            return
        if not any(to == site for to, _ in self.outbox):
            del self._alerted[site]
            return
        alerted, rounds = self._alerted[site]
        suspect = self.presumed_active[site]
        brokers = self.network.setting.sites[site].brokers
        # Go round the site's brokers, starting after the suspect.
        after = brokers.index(suspect) + 1
        not_alerted = [broker for broker in (*brokers[after:], *brokers[:after]) if broker not in alerted]
        if not_alerted[0] == suspect:
            # All standbys have been alerted. Retry the suspected broker, which may have recovered.
            rounds += 1
            if rounds >= ROUNDS:
                self.network.write_log(
                    f"{self.name} gives up on {self.network.setting.sites[site].name}: no broker answers"
                )
                self._forget(site)
                del self._alerted[site]
                return
            self._alerted[site] = ([], rounds)
            if self.network.policy.retransmit:
                self.resend(site)
        else:
            self._alerted[site] = ([*alerted, not_alerted[0]], rounds)
            self.network.write_log(f"{self.name} → {not_alerted[0]}: {suspect} does not answer")
            self.post(not_alerted[0], site, Suspicion(suspect, self.name, self.site), "suspicions")
        self.network.after(self.network.policy.suspect_after, lambda: self._suspect(site))

    def resend(self, site: int | None = None) -> None:
        """Retransmit the unacknowledged payloads in their original order, to one site or to all."""
        for (to, key), entry in list(self.outbox.items()):
            if site is None or to == site:
                self._launch(to, key, entry)

    def handle_failover(self, note: FailoverNotice) -> None:
        """Switch to a site's new active broker, and retransmit or drop the unacknowledged payloads."""
        self._alerted.pop(note.site, None)
        if self.presumed_active.get(note.site) == note.broker and note.site != self.site:
            return
        self.presumed_active[note.site] = note.broker
        if not self.network.policy.retransmit:
            # Sequencer requests are always retransmitted.
            self._forget(note.site, but=NumberRequest)
        self.resend(note.site)

    def _forget(self, site: int, but: type[Payload] | None = None) -> None:
        """Abandon the unacknowledged payloads for a site, except those of type `but`."""
        for key, entry in list(self.outbox.items()):
            if key[0] == site and (but is None or not isinstance(entry.load, but)):
                del self.outbox[key]
                self.abandon(site, entry)

    @abstractmethod
    def abandon(self, site: int, entry: Sent) -> None:
        """Handle a payload that is abandoned without an acknowledgement."""

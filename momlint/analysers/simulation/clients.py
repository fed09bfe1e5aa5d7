"""Simulate publishers and subscribers. They never fail, and they connect to their site's active broker."""

from __future__ import annotations

from collections.abc import Callable

from momlint.analysers.simulation.memory import Sent
from momlint.analysers.simulation.network import SimulatedNetwork
from momlint.analysers.simulation.sending import Sender
from momlint.analysers.simulation.wire import (
    Acknowledgement,
    Envelope,
    Event,
    EventPayload,
    FailoverNotice,
    KeepAlive,
    Message,
    Subscription,
)


class ClientNode(Sender):
    """A simulated client. `delivered` is called for each event it receives."""

    def __init__(
        self, name: str, site: int, network: SimulatedNetwork, delivered: Callable[[str, Event], None]
    ) -> None:
        super().__init__(name, site, network, {site: network.setting.sites[site].brokers[0]})
        self._delivered = delivered
        self._published = 0
        self._versions = 0

    def publish(self, topic: str) -> Event:
        """Publish a new event to the client's site and return it."""
        self._published += 1
        event = Event(self.name, self._published, topic)
        self.send(self.site, EventPayload(event))
        return event

    def subscribe(self, topic: str, wanted: bool) -> Subscription:
        """Subscribe to a topic, or unsubscribe if `wanted` is false."""
        self._versions += 1
        subscription = Subscription(self.name, topic, wanted, self._versions)
        self.send(self.site, subscription)
        return subscription

    def abandon(self, site: int, entry: Sent) -> None:
        """Do nothing, because a client does not track abandoned messages."""

    def take(self, message: Message) -> None:
        """Handle an event, acknowledgement, keep-alive or failover announcement."""
        match message:
            case Envelope(EventPayload(event)):
                self._delivered(self.name, event)
            case Acknowledgement(key, site):
                self.outbox.pop((site, key), None)
            case KeepAlive():
                self.sign(message)
            case FailoverNotice():
                # A client receives announcements only about its own site.
                if self.presumed_active[self.site] != message.broker:
                    self.handle_failover(message)
                else:
                    self._alerted.pop(self.site, None)

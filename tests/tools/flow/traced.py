"""Returns the deliveries that ``trace`` reports, for comparison with real brokers and simulations."""

from __future__ import annotations

from collections import Counter

from momlint.answers.bridged.message import TracedMessage
from momlint.model.bridged.network import BridgedNetwork


def traced(net: BridgedNetwork, origin: str, topic: str) -> Counter[tuple[str, str]] | None:
    """Return the copies by (broker, topic), or None for a loop. Assert that the listed hops agree with them."""
    message = TracedMessage(net, net.names.index(origin), topic)
    hops, _ = message.route()
    assert message.loops == any(hop.repeats in ("loop", "growth") for hop in hops)
    if message.loops:
        return None
    copies = Counter({(delivery.broker, delivery.topic): delivery.copies or 0 for delivery in message.deliveries()})
    assert {(hop.target, hop.topic) for hop in hops} == {*copies}
    return copies

"""MOM819: reports a forbidden subject that a deployed JetStream stream shows to a broker under another subject.

A stream sends its messages to a consumer on that consumer's inbox or delivery subject. If a leaf node connection admits
that subject, a subscriber to it gets the messages, although the connection stops their own subject.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.requirements import Requirement, Subscriber
from momlint.analysers.bridged.search.arrivals import origins_at
from momlint.analysers.bridged.search.following import Follower, with_demand
from momlint.analysers.ledger import (
    Violated,
)
from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, RelatedDraft
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Location, Store
from momlint.model.facts.streams import Exposure
from momlint.model.topology.resolved import QueueSubscriber


class _Opening(NamedTuple):
    """The setting at `location` that lets the deliveries of a stream reach a `broker`."""

    broker: int
    store: Store
    exposure: Exposure
    location: Location


def stream_leaks(net: BridgedNetwork, requirements: Sequence[Requirement]) -> Iterator[Draft | Violated]:
    """Yield one finding for each setting, with the entries that it violates. Raises `TooLarge`."""
    openings: dict[int, list[_Opening]] = defaultdict(list)
    for store in net.streams.values():
        assert store.stream is not None
        for exposure in store.stream.exposures:
            for name, location in exposure.nodes:
                openings[net.numbers[name]].append(_Opening(net.numbers[name], store, exposure, location))
    leaks: dict[Location, list[tuple[Requirement, _Opening]]] = defaultdict(list)
    for requirement in requirements:
        forbidden = [opening for broker in openings if broker in requirement.never for opening in openings[broker]]
        for opening in _reached(net, requirement, forbidden):
            leaks[opening.location].append((requirement, opening))
    for found in leaks.values():
        keys = tuple(dict.fromkeys(requirement.topic.name for requirement, _ in found))
        yield Violated("MOM819", keys)
        yield _draft(net, *found[0], keys)


def _reached(net: BridgedNetwork, requirement: Requirement, openings: Sequence[_Opening]) -> list[_Opening]:
    """Return the openings whose consumers get a message of a requirement."""
    if not openings:
        return []
    subscribers = []
    for _, store, exposure, _ in openings:
        node, place = net.numbers[store.node], requirement.topic.place
        inlet = Inlet(store.node, tuple((subject, False) for subject in exposure.subjects), "nats")
        subscribers.append(Subscriber(node, place, QueueSubscriber(place, node, store.name, node, inlet)))
    probe = requirement._replace(subscribers=tuple(subscribers), never=(), readers=())
    positions = set()
    for followed in Follower(with_demand(net, [probe]), [probe]).follow(probe):
        for position, spots in followed.accepted.items():
            if origins_at(followed.arrivals.spots, spots):
                positions.add(position)
    return [openings[position] for position in sorted(positions)]


def _draft(net: BridgedNetwork, requirement: Requirement, opening: _Opening, keys: tuple[str, ...]) -> Draft:
    topic, broker, delivery = requirement.topic, net.names[opening.broker], opening.exposure.delivery
    message = phrase(
        "stream-deliveries-leak", topic=topic.name, broker=broker, stream=opening.store.name, subject=delivery
    )
    help_ = (
        f"allow only the delivery subjects of the sources at `{broker}`, each with its own `external.deliver` prefix"
    )
    if delivery.startswith("_INBOX"):
        help_ = f"give the clients at `{broker}` their own inbox prefix, and allow only that, as in `_INBOX_{broker}.>`"
    return Draft(
        "MOM819",
        topic.place.at_setting(opening.location),
        message,
        help_,
        affected=Affected(keys),
        related=[RelatedDraft(topic.place.key, "forbidden here")],
        label="admits the deliveries",
        data={"topic": topic.name, "broker": broker},
    )

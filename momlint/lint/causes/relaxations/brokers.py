"""Relaxes the ``transit`` of the brokers in the samples, and the loop prevention of all."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from momlint.lint.causes.relaxations.form import Rated, Relaxation, Tier
from momlint.lint.causes.symptoms import Fault
from momlint.model.topology.written_nodes import WrittenNode, written_values

if TYPE_CHECKING:
    from momlint.lint.causes.symptoms import Symptoms

_MAX_ENTRIES: Final = 3
_HAS_GUARD: Final = "the brokers prevent loops in that way"


def relaxations(symptoms: Symptoms) -> Iterator[Relaxation]:
    """Yield the edits of ``transit`` and ``guard``."""
    estate = symptoms.estate
    if Fault.LOSS in symptoms.faults or Fault.DELAY in symptoms.faults:
        for rated in _entries(symptoms, _possible_relays(symptoms)):
            # A broker that has no clients and relays nothing is without effect.
            tier = Tier.CONCESSION.unless_odd(estate.with_clients.isdisjoint(rated.entry.members))
            yield from rated.setting(tier, rated.entry.node, "transit", "true", "it may relay messages")
    if Fault.EXCESS in symptoms.faults or Fault.DELAY in symptoms.faults:
        passed = {head for _, head in symptoms.hops} & {tail for tail, _ in symptoms.hops}
        for rated in _entries(symptoms, {broker: 1 + symptoms.weight(broker) for broker in passed}):
            tier = _tier_without_transit(rated.entry, symptoms)
            yield from rated.setting(tier, rated.entry.node, "transit", "false", "it relays no messages")
    if Fault.EXCESS in symptoms.faults:
        for routing in written_values(estate.loaded, "routing"):
            yield from _guards(symptoms, routing)


def _tier_without_transit(entry: WrittenNode, symptoms: Symptoms) -> Tier:
    """Rate the addition of ``transit: false``. An entry has probably lost it if all others with clients have it."""
    estate = symptoms.estate
    if all(broker.transit for broker in estate.topology.brokers):
        return Tier.GUESS
    siblings = estate.with_clients.difference(entry.members)
    is_only_relay = bool(siblings) and not any(estate.topology.brokers[number].transit for number in siblings)
    return Tier.CONCESSION.unless_odd(is_only_relay and estate.with_clients.issuperset(entry.members))


def _possible_relays(symptoms: Symptoms) -> dict[int, float]:
    """Rate the brokers without ``transit`` that have a link to a broker of the samples, and to another."""
    graph, ratings = symptoms.estate.graph, {}
    ends: set[int] = set()
    for sample, failure in zip(symptoms.samples, symptoms.failures, strict=True):
        ends.update(graph.ends_of(sample, failure) or ())
    for number, broker in enumerate(symptoms.estate.topology.brokers):
        neighbours = {other for other, _ in (*graph.outward[number], *graph.inward[number])}
        if not broker.transit and len(neighbours) > 1 and number not in ends:
            ratings[number] = max(map(symptoms.weight, neighbours)) + 2 * (number in symptoms.stranded)
    return ratings


def _entries(symptoms: Symptoms, ratings: dict[int, float]) -> list[Rated]:
    entries = []
    for entry in symptoms.estate.brokers:
        rating = max((ratings.get(broker, 0.0) for broker in entry.members), default=0.0)
        if rating and entry.key is not None:
            entries.append(Rated(symptoms.estate.files, entry, rating))
    return sorted(entries, key=lambda rated: -rated.rating)[:_MAX_ENTRIES]


def _guards(symptoms: Symptoms, routing: WrittenNode) -> Iterator[Relaxation]:
    topology = symptoms.estate.topology
    if topology.product is not None and routing.value("guard") is None:
        return  # The product decides.
    guard = routing.value("guard")
    # Without split horizon, `connection` has no effect.
    has_connections = any(link.connection for link in topology.links)
    is_intended = guard is not None or has_connections
    rated = Rated(symptoms.estate.files, routing, 4.0 if is_intended else 2.0)
    for key, value in (("split_horizon", "connection"), ("visited", "broker")):
        if topology.product is not None and topology.forwarding.guard.get(key) != value:
            continue
        tier = Tier.CONCESSION.unless_odd(has_connections) if key == "split_horizon" and is_intended else Tier.GUESS
        if guard is None:
            yield from rated.setting(tier, routing.node, "guard", f"{{{key}: {value}}}", _HAS_GUARD)
        else:
            yield from rated.setting(tier, guard, key, value, _HAS_GUARD)

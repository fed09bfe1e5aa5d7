"""Adds to any bridged finding its scenario, its clients, its picked addresses or the number of omitted findings."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Mapping
from dataclasses import replace
from itertools import islice
from typing import TypeVar

from momlint.base.phrasing import counted, listed, phrase
from momlint.findings import Draft, Place, RelatedDraft, Witness
from momlint.model.bridged.address_choices import picks_of
from momlint.model.bridged.limits import MOST, is_at_limit
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.scenarios import Scenario
from momlint.model.topology.resolved import Topic, Topology

#: The number of clients that a finding locates.
_MAX_RELATED = 5


_Fault = TypeVar("_Fault")


def with_client_names(draft: Draft, topics: Mapping[str, Topic], topology: Topology) -> Draft:
    """Add to a finding about a route between two brokers the clients that it separates."""
    witness = draft.witness
    # The finding must have a route and a requirement, and must not name a client already.
    if witness is None or draft.affected is None or "client" in draft.data or not draft.affected.topics:
        return draft
    topic = topics.get(draft.affected.topics[0])
    if not topic:
        return draft
    brokers = {"publishers": witness.source, "subscribers": witness.destination}
    placed = (pick for end in topic.clients for pick in (end, *end.picks()))
    ends = [end for end in placed if brokers.get(end.role) == topology.brokers[end.broker].id]
    if not ends:
        return draft
    names = [*dict.fromkeys(end.name for end in ends)]
    noun = "client" if len(names) == 1 else "clients"
    verbs = {"publishers": "publishes", "subscribers": "subscribes"}
    labels: dict[Place, str] = {end.place: f"the client `{end.name}` {verbs[end.role]} here" for end in ends}
    labels.pop(draft.place, None)
    related = [
        *(other for other in draft.related if other.place not in labels),
        *(RelatedDraft(place, label) for place, label in [*labels.items()][:_MAX_RELATED]),
    ]
    message = phrase("affects-clients", message=draft.message, noun=noun, clients=listed(names))
    return replace(draft, message=message, related=tuple(related), data={**draft.data, "clients": tuple(names)})


def picked_addresses(net: BridgedNetwork, numbers: Iterable[int]) -> tuple[RelatedDraft, ...]:
    """Locate the addresses whose picks the arcs with these numbers need."""
    arcs = [net.arcs[number] for number in numbers]
    related = (
        RelatedDraft(choice.cause.place_in(arc.place), f"this address may lead to `{picked}`")
        for arc in arcs
        for choice, _, picked in picks_of(net, arc)
    )
    return tuple(dict.fromkeys(related))


def within_limit(
    net: BridgedNetwork, faults: Collection[_Fault], describe: Callable[[_Fault], Draft]
) -> Iterator[Draft]:
    """Yield a finding for each fault up to the limit. The last finding counts the omitted ones."""
    shown = MOST if is_at_limit(net, len(faults)) else len(faults)
    for number, draft in enumerate(map(describe, islice(faults, shown)), 1):
        if number == shown < len(faults):
            omitted = counted(len(faults) - shown, "more finding of this kind is", "more findings of this kind are")
            yield replace(draft, help=f"{draft.help}; {omitted} omitted")
        else:
            yield draft


def named(draft: Draft, scenario: Scenario) -> Draft:
    """Return a finding that names the scenario in which it exists."""
    witness, colour = draft.witness or Witness(), scenario.colour
    if colour is None:
        names = scenario.names
        return replace(
            draft,
            message=phrase("after-failure", failed=scenario.words, verb=scenario.verb, message=draft.message),
            witness=replace(witness, cut=names),
            data={**draft.data, "failed": names},
        )
    return replace(
        draft,
        message=phrase("only-in-colour", colour=colour.name, message=draft.message),
        witness=replace(witness, colour=colour.name),
        related=(*draft.related, RelatedDraft(colour.place, f"scenario `{colour.name}` is declared here")),
        data={**draft.data, "colour": colour.name},
    )

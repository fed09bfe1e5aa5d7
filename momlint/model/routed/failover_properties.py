"""Builds the three standard failover properties of every broker, as LTL formulas.

G must cover the whole implication. Without brackets, ``G !broker1.state -> X (…)`` means ``(G !broker1.state) -> X
(…)``. That is vacuously true in any model that starts with its brokers up, even if the right side is contradictory. The
same applies to ``G (Y !broker1.state & broker1.state) -> X (…)``.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING, Literal, NamedTuple

from momlint.model.formulas.syntax import (
    FALSE,
    TRUE,
    BooleanOperation,
    BrokerUp,
    ClientAttached,
    Formula,
    Not,
    SameTopic,
    TemporalOperation,
)
from momlint.model.formulas.vocabulary import ends_of

if TYPE_CHECKING:
    from momlint.model.formulas.vocabulary import SpecVocabulary


def takeover_properties(names: SpecVocabulary) -> list[FailoverProperty]:
    """Return the standard failover properties.

    A failed broker's clients move to its failover target, and they return when it recovers. Every publisher has a
    subscriber, and every subscriber has a publisher.
    """
    ends = ends_of(names)
    clients_of: list[list[int]] = [[] for _ in names.brokers]
    for number, end in enumerate(ends.nodes):
        if end.adopter != end.home:
            clients_of[end.home].append(number)
    properties: list[FailoverProperty] = []
    adopted = [broker for broker, clients in enumerate(clients_of) if clients]
    # G (broker is down -> X its clients are at the failover target)
    for broker in adopted:
        left_home: list[Formula] = [Not(ClientAttached(end, broker)) for end in clients_of[broker]]
        at_target: list[Formula] = [ClientAttached(end, ends.nodes[end].adopter) for end in clients_of[broker]]
        down = Not(BrokerUp(broker))
        clients_move = TemporalOperation("X", _all(left_home + at_target))
        properties.append(
            FailoverProperty("adopted", broker, TemporalOperation("G", BooleanOperation("->", down, clients_move)))
        )
    # Each client shares its topic with a client in the other role.
    for number, end in enumerate(ends.nodes):
        others = [i for i, other in enumerate(ends.nodes) if other.role != end.role]
        properties.append(FailoverProperty("matched", end.home, _any(SameTopic(number, other) for other in others)))
    # G (broker was down and is up -> X its clients are back)
    for broker in adopted:
        at_home: list[Formula] = [ClientAttached(end, broker) for end in clients_of[broker]]
        left_target: list[Formula] = [Not(ClientAttached(end, ends.nodes[end].adopter)) for end in clients_of[broker]]
        recovers = BooleanOperation("&", TemporalOperation("Y", Not(BrokerUp(broker))), BrokerUp(broker))
        clients_return = TemporalOperation("X", _all(at_home + left_target))
        properties.append(
            FailoverProperty(
                "returned", broker, TemporalOperation("G", BooleanOperation("->", recovers, clients_return))
            )
        )
    return properties


class FailoverProperty(NamedTuple):
    """A failover property: its kind, broker id and LTL formula."""

    kind: Literal["adopted", "matched", "returned"]
    broker: int
    formula: Formula


def _all(formulas: Iterable[Formula]) -> Formula:
    return _chain("&", formulas, TRUE)


def _any(formulas: Iterable[Formula]) -> Formula:
    return _chain("|", formulas, FALSE)


def _chain(operator: Literal["&", "|"], formulas: Iterable[Formula], empty: Formula) -> Formula:
    # Build a balanced tree, so that hundreds of brokers do not nest hundreds of levels deep.
    parts = list(formulas)
    if not parts:
        return empty
    if len(parts) == 1:
        return parts[0]
    half = len(parts) // 2
    return BooleanOperation(operator, _chain(operator, parts[:half], empty), _chain(operator, parts[half:], empty))

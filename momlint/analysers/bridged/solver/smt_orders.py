"""Lets a solver choose the order in which copies arrive over ``deduplicated`` links.

It shares no code with the graph engine's search of orders. See the template for the encoding.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.solver.smt_flow import HopGraph, Nodes, Place, UnrolledHop
from momlint.analysers.solving.session import Every, Formula, No, SolverSession, Some
from momlint.base.rendering import template


class OrderClaim(NamedTuple):
    """States whether some order satisfies a formula over the Booleans of the template."""

    formula: Formula
    is_possible: bool


class OrderQuery(NamedTuple):
    """The input of the template, which describes the fields."""

    sources: tuple[Nodes, ...]
    origins: int
    places: tuple[Nodes, ...]
    droppable: frozenset[int]

    def script(self) -> str:
        """Return the SMT-LIB script."""
        return template("relay_order.smt2.j2").render(self._asdict())


def order_query(
    relay: Relay, flow: HopGraph, starts: Sequence[Place], hops: Sequence[UnrolledHop]
) -> tuple[OrderQuery, list[Place]]:
    """Return the query for a flow, and its places. The `starts` come first."""
    nodes = {place: [node] for node, place in enumerate(starts)}
    droppable = set()
    for node, (step, _) in enumerate(hops, len(starts)):
        arc = relay.arcs[step.arc]
        nodes.setdefault((arc.head, step.topic), []).append(node)
        if arc.deduplicated:
            droppable.add(node)
    return OrderQuery(flow.sources, len(starts), tuple(map(tuple, nodes.values())), frozenset(droppable)), [*nodes]


def is_encodable(relay: Relay, hops: Sequence[UnrolledHop]) -> bool:
    """Return whether the template covers some hops. It has neither forks nor new messages."""
    arcs = (relay.arcs[hop.step.arc] for hop in hops)
    return not any(arc.choice or (arc.forgets and not arc.is_client) for arc in arcs)


def count_claims(copies: Sequence[int], *, is_certain: bool) -> Iterator[OrderClaim]:
    """Yield the claims about the most `copies` at each place. With `is_certain`, every order reaches all places."""
    impossible: list[Formula] = []
    for place, count in enumerate(copies):
        if count > 1:
            yield OrderClaim(f"twice{place}", is_possible=True)
        else:
            impossible.append(f"twice{place}" if count else f"once{place}")
        if is_certain:
            impossible.append(No(f"once{place}"))
        elif count == 1:
            yield OrderClaim(f"once{place}", is_possible=True)
    if impossible:
        yield OrderClaim(Some(tuple(impossible)), is_possible=False)


def arrival_claim(origins: Nodes, targets: Sequence[Nodes], *, arrives: bool, in_every_order: bool) -> OrderClaim:
    """Return the claim that the messages of some origins reach some targets, or that they do not."""
    reached = tuple(_any_accepted(nodes) for nodes in targets)
    if in_every_order:
        return OrderClaim(Every((_any_accepted(origins), No(Every(reached)))), is_possible=not arrives)
    return OrderClaim(Every((_any_accepted(origins), Some(reached))), is_possible=arrives)


def _any_accepted(nodes: Nodes) -> Formula:
    return Some(("nothing", *(f"a{node}" for node in nodes)))


def all_hold(session: SolverSession, claims: Sequence[OrderClaim]) -> bool:
    """Return whether the solver agrees with some claims. Raises `GaveUp`."""
    return all((session.find(claim.formula) is not None) == claim.is_possible for claim in claims)

"""Builds the recorded hops of clients."""

from __future__ import annotations

from momlint.findings import Position, Span
from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.clients import ClientCondition, ClientHop
from momlint.model.topology.resolution.resolve import Resolver

RUN = Resolver.run
EVERYTHING = (("#", False),)


def line(number: int) -> tuple[str, Span]:
    return "t.yaml", Span(Position(number, 1), Position(number, 2))


def hop(client: str, node: str, *, connects: bool = True, **fields: object) -> ClientHop:
    """Return a hop with its address on line 1, its grants on line 2 and its connection on line 3."""
    conditions = (
        ClientCondition(
            Condition.CONNECT, Standing.MET if connects else Standing.BROKEN, "the port is closed", line(3)
        ),
        ClientCondition(Condition.LOGIN, Standing.MET, "the user is listed"),
    )
    known = {"conditions": conditions, "readable": EVERYTHING, "writable": EVERYTHING, "protocol": "mqtt", **fields}
    return ClientHop(client, line(1), node, grants_at=line(2), **known)

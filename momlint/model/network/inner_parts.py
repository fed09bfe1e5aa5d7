"""The exchanges and queues inside a broker, which a family's `inner_parts` hook describes for diagrams."""

from __future__ import annotations

from typing import Literal, NamedTuple

from momlint.model.facts.stores import Location


class InnerPart(NamedTuple):
    """An exchange or a queue of the topology's broker `node`."""

    node: str
    name: str
    shape: Literal["exchange", "queue"]
    #: What the product calls it, such as ``topic exchange``.
    noun: str
    #: Its declaration, if the input has one.
    location: Location | None = None
    #: Whether the input only refers to it.
    is_unknown: bool = False


class InnerLink(NamedTuple):
    """A binding or a dead-letter route between two parts. `label` is its routing key or its condition, or empty."""

    tail: InnerPart
    head: InnerPart
    label: str = ""
    is_dead_letter: bool = False
    #: The location of its routing key.
    location: Location | None = None

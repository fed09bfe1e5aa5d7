"""Builds source locations for entries of the `pubsub` section."""

from __future__ import annotations

from momlint.findings import Place


def message(document: int, name: str) -> Place:
    """Return the location of a message type."""
    return Place(document, ("pubsub", "messages", name))


def role(document: int, name: str) -> Place:
    """Return the location of a client role."""
    return Place(document, ("pubsub", "clients", name))


def broker(document: int) -> Place:
    """Return the location of the broker settings."""
    return Place(document, ("pubsub", "broker"))


def step(of: Place, index: int) -> Place:
    """Return the source location of one step of a client role."""
    return Place(of.document, (*of.path, "steps", index))


def action(of: Place) -> Place:
    """Return the source location of a client step's `do` value."""
    return Place(of.document, (*of.path, "do"), "value")


def condition(of: Place) -> Place:
    """Return the source location of a client step's `if` value."""
    return Place(of.document, (*of.path, "if"), "value")


def property_item(document: int, index: int) -> Place:
    """Return the location of a property, given its index in the source file."""
    return Place(document, ("pubsub", "properties", index))


def never(of: Place, item: int | None = None) -> Place:
    """Return the location of a property's `never` value, or of one formula in it."""
    path = (*of.path, "never") if item is None else (*of.path, "never", item)
    return Place(of.document, path, "value")


def part(of: Place, start: int, end: int) -> Place:
    """Return the source location of part of a YAML value. The `end` offset is exclusive."""
    return of._replace(within=(start, end))

"""Builds the source locations of entries that are read without resolving the topology.

Most are in the sections that a protocol checker reads itself: ``sites``, ``delivery``, ``clients``, ``pubsub`` and
``simulation``.
"""

from __future__ import annotations

from momlint.findings import Place


def discard_place(document: int, index: int) -> Place:
    """Return the location of an entry of ``changes.discard``."""
    return Place(document, ("changes", "discard", index))


def requirement_place(document: int, section: str, key: str) -> Place:
    """Return the location of a key in ``topics`` or ``queues``."""
    return Place(document, (section, key), "key")


def ignored_code_place(document: int, index: int) -> Place:
    """Return the location of the code in an entry of ``ignore``."""
    return Place(document, ("ignore", index, "code"), "value")


def site(document: int, name: str) -> Place:
    """Return the location of a site."""
    return Place(document, ("sites", name))


def delivery(document: int) -> Place:
    """Return the location of the `delivery` section."""
    return Place(document, ("delivery",))


def client(document: int, name: str) -> Place:
    """Return the location of a client."""
    return Place(document, ("clients", name))


def entry(of: Place, name: str) -> Place:
    """Return the source location of a named entry in a YAML mapping."""
    return Place(of.document, (*of.path, name))


def value(of: Place, name: str) -> Place:
    """Return the source location of a named entry's value in a YAML mapping."""
    return Place(of.document, (*of.path, name), "value")


def item(of: Place, name: str, index: int) -> Place:
    """Return the source location of an item in a named YAML list."""
    return Place(of.document, (*of.path, name, index))


def pubsub_message(document: int, name: str) -> Place:
    """Return the location of a message type."""
    return Place(document, ("pubsub", "messages", name))


def pubsub_role(document: int, name: str) -> Place:
    """Return the location of a client role."""
    return Place(document, ("pubsub", "clients", name))


def pubsub_broker(document: int) -> Place:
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


def pcrt_wrap(document: int) -> Place:
    """Return the location of the ``simulation.pcrt.wrap`` value."""
    return Place(document, ("simulation", "pcrt", "wrap"), "value")

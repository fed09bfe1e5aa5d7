"""Builds source locations for entries of the `sites`, `delivery` and `clients` sections."""

from __future__ import annotations

from momlint.findings import Place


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

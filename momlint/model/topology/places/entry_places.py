"""Builds source locations for the entries of a topology file that are read without resolving it."""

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

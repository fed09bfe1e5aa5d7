"""Builds source locations for entries of the `simulation` section."""

from __future__ import annotations

from momlint.findings import Place


def wrap(document: int) -> Place:
    """Return the location of the ``simulation.pcrt.wrap`` value."""
    return Place(document, ("simulation", "pcrt", "wrap"), "value")

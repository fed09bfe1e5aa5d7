"""Builds the finding for an entry or a key that selects nothing to check (MOM205)."""

from __future__ import annotations

from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place


def empty_requirement(place: Place, name: str, why: str, help_: str) -> Draft:
    """Return the finding for the key or entry `name` at `place`. `why` is a phrase that says what it lacks."""
    return Draft("MOM205", place, phrase("empty-requirement", name=name, why=why), help_)


def needless_fallback(place: Place, name: str, why: str, help_: str) -> Draft:
    """Return the note for an exemption or a failover that the design is too redundant to need. The proof stands."""
    return replace(empty_requirement(place, name, why, help_), noted=True)

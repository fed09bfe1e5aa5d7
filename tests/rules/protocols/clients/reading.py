"""Parses topologies given as text, for the client tests."""

from __future__ import annotations

from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.rules.protocols.clients.model import PubsubModel
from momlint.rules.protocols.clients.read import read


def form_of(text: str) -> PubsubModel:
    """Return the clients of a valid topology."""
    (loaded,) = open_bytes(text.encode(), "clients.yaml", Access(None), lambda _: None).topologies
    assert loaded.problems == []
    reading = read(loaded)
    assert reading.drafts == []
    assert reading.clients is not None
    return reading.clients

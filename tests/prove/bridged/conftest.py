"""Bounds the search of random topologies, in steps instead of time."""

import pytest

from momlint.base.errors import TooLarge
from momlint.prove.bridged.graph.topic_classes import Classes

MAX_HOPS = 10_000


@pytest.fixture
def bounded_search(monkeypatch):
    """Raise `TooLarge` if one search for topic classes tries too many hops.

    Loops that rename topics can double the names in each round. A check then ends at its time limit, but a test that
    calls the search directly has none.
    """
    split, forward, hops = Classes.split, Classes._forward, 0

    def restarted(*arguments, **options):
        nonlocal hops
        hops = 0
        return split(*arguments, **options)

    def counted(*arguments):
        nonlocal hops
        hops += 1
        if hops > MAX_HOPS:
            raise TooLarge
        return forward(*arguments)

    monkeypatch.setattr(Classes, "split", restarted)
    monkeypatch.setattr(Classes, "_forward", counted)

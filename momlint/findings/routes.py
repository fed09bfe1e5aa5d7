"""Defines the compact forms in which a check lists the routes of a finding. Only `shown_faults` expands them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple


class RouteSet(NamedTuple):
    """The routes of a topic to one subscriber. `publishers` has a bit for each of `brokers`, and may be empty."""

    topic: str
    subscriber: str = ""
    publishers: int = 0
    brokers: Sequence[str] = ()


class PackedRoutes(NamedTuple):
    """Routes of any topic. `pairs` holds ``source * len(brokers) + destination`` for each, as 64-bit integers."""

    pairs: bytes
    brokers: Sequence[str]

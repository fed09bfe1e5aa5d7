"""Describes a broker setting that selects the topics of a link and that is declared apart from it."""

from __future__ import annotations

from typing import NamedTuple

from momlint.findings import Span


class LinkSelector(NamedTuple):
    """The setting at `location`, such as a federation policy. The clause `reason` explains that it omits a topic."""

    reason: str
    advice: str
    location: tuple[str, Span] | None
    #: If set, it explains these filters, with which the product itself denies topics, and not a missing filter.
    denied: frozenset[str] = frozenset()

"""MOM309: report the topics with several subscribers, if a router gives each message to only one of them."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.findings import Draft


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding for the rules with each such distribution, and one for the topics that have no rule."""
    if context.topology.distributions and context.is_whole("brokers", "links"):
        from momlint.analysers.routed.diagnosis.competing import competition_drafts

        yield from competition_drafts(context.topology)

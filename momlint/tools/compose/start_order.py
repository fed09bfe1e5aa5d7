"""Lets a broker start after the first address of its link, so that the link does not begin at a standby."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping

from momlint.base.search import reachable
from momlint.tools.compose.project import Condition


def start_order(first_addresses: Iterable[tuple[str, str]]) -> Mapping[str, dict[str, Condition]]:
    """Return what each service waits for, given each with its first address. Omit a pair that closes a cycle."""
    waits_for: dict[str, dict[str, Condition]] = defaultdict(dict)
    for host, first in first_addresses:
        if host not in reachable([first], lambda other: [*waits_for[other]]):
            waits_for[host][first] = "service_started"
    return waits_for

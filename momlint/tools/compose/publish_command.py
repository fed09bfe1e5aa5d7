"""Chooses the topic of the printed command that publishes a message."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.model.topology.resolved import Topology


def published_filters(topology: Topology) -> Iterator[tuple[int, str]]:
    """Yield each publishing broker of each entry, with its filter. The entries with subscribers come first."""
    for entry in sorted(topology.topics, key=lambda entry: not entry.subscribers):
        yield from ((broker, entry.filter) for broker in entry.publishers)

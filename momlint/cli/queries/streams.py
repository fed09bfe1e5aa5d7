"""Names the JetStream streams that store a message, for ``momlint why``."""

from __future__ import annotations

from momlint.base.phrasing import listed
from momlint.cli.queries.answers import table
from momlint.cli.queries.query import FlowQuery
from momlint.model.topology.covering import covers


def stream_lines(query: FlowQuery, topic: str) -> list[str]:
    """Return a heading and a row for each entry that declares an origin of a subject, or nothing without one."""
    rows = []
    entry_stores = query.opened.topology.entry_stores.values()
    for entry in dict.fromkeys(entry for entries in entry_stores for entry in entries):
        if entry.stream is None or not covers(entry.stream.subject, topic, "nats"):
            continue
        places = [" or ".join(origin.brokers) for origin in entry.stream.origins if origin.entry == entry.name]
        if places:
            line = query.opened.line_at(*(entry.placement_location or entry.location))
            rows.append((line.location, f"a stream listens to {entry.stream.subject} in {listed(places, plain=True)}"))
    return ["It is stored on its way:", *table(rows)] if rows else []

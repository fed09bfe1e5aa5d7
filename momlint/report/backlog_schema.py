"""Defines the JSON Schema of the sums for ``max_outage``."""

from __future__ import annotations

from typing import Any

from momlint.report.schema_parts import BOOLEAN, COUNT, TEXT, TEXTS, nullable, object_of


def backlog_sum() -> dict[str, Any]:
    """Return the schema of one queue in the answer of ``why``."""
    texts = dict.fromkeys(("link", "broker", "outage", "max_age", "file"), TEXT)
    return object_of(
        {
            **texts,
            "line": COUNT,
            "room": {"enum": ["yes", "no", "unknown"]},
            "load": nullable(TEXT),
            "messages": nullable(COUNT),
            "is_lower_bound": BOOLEAN,
            "max_messages": {"type": ["integer", "string"]},
            "senders": TEXTS,
        }
    )

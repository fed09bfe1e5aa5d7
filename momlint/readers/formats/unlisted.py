"""Reports the keys of a Compose file or a Kubernetes object that its allow-lists neither model nor call harmless."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.source.values import Scalar, Table, Value


def unlisted_keys(format_name: str, section: str, value: Value) -> Iterator[Problem]:
    """Yield a gap for each such key that has a value, in a mapping or a list of mappings.

    The section ``SECTION.KEY`` classifies the keys below a key, and ``SECTION.*`` those below every key.
    """
    sections = allow_lists(format_name)
    tables = value if isinstance(value, list) else [value]
    for table in tables:
        if not isinstance(table, Table):
            continue
        for key, entry in table.items():
            if f"{section}.*" in sections:
                yield from unlisted_keys(format_name, f"{section}.*", entry)
            elif f"{section}.{key}" in sections:
                yield from unlisted_keys(format_name, f"{section}.{key}", entry)
            elif entry not in (None, [], {}) and sections[section].status(key) == "gap":
                yield unlisted_key(table.at[key])


def unlisted_key(key: Scalar) -> Problem:
    """Return the gap for a key whose effect is unknown."""
    help_ = "if it changes neither the broker's configuration nor its addresses, add an `ignore` entry"
    return key.problem(phrase("key-not-evaluated", key=key.value[:80]), help_)

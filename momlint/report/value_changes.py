"""Describes the filter values that destinations gain or lose, for ``momlint diff``."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator

from momlint.base.phrasing import listed
from momlint.findings.change_records import ValueChange
from momlint.findings.masking.text import MASK, mask

_VERBS = {"lost": "loses", "gained": "gains"}


def value_sentences(changes: Iterable[ValueChange]) -> Iterator[str]:
    """Yield one sentence for the values of one field that a line gives to a destination, or takes from it."""
    groups: dict[ValueChange, list[str]] = defaultdict(list)
    for change in changes:
        value = _shown(change)
        groups[change._replace(value="")].append(value if isinstance(value, str) and value else json.dumps(value))
    for change, values in groups.items():
        listed_values = f"values such as {listed(values)}" if change.is_example else listed(values)
        line = f"{change.line.file}:{change.line.number}{', old version' if change.line.is_old else ''}"
        subject, source = _named(change.shown_destination), _named(change.shown_source)
        yield f"{subject} {_VERBS[change.kind]} {listed_values} in `{change.field}` from {source} ({line})"


def _named(shown: str) -> str:
    kind, _, name = shown.partition("/")
    return f"the {kind} `{name}`"


def value_as_json(change: ValueChange) -> dict[str, object]:
    """Return a change as an object of ``diff --format json``."""
    return {
        "kind": change.kind,
        "breaking": change.breaking,
        "source": change.source,
        "destination": change.destination,
        "destination_name": change.shown_destination,
        "field": change.field,
        "value": _shown(change),
        "example": change.is_example,
        "file": change.line.file,
        "line": change.line.number,
        "version": "old" if change.line.is_old else "new",
    }


def _shown(change: ValueChange) -> object:
    return without_secrets(json.loads(change.value), change.field.rpartition(".")[2])


def without_secrets(value: object, key: str = "") -> object:
    """Mask the parts of a JSON value whose keys show that they are secrets."""
    if isinstance(value, dict):
        return {name: without_secrets(item, name) for name, item in value.items()}
    if isinstance(value, list):
        return [without_secrets(item, key) for item in value]
    setting = json.dumps({key: value}, ensure_ascii=False)
    return value if mask(setting) == setting else MASK

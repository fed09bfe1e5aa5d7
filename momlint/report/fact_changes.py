"""Renders the changes to declared stores, rights and bindings, for ``momlint diff``."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator

from momlint.base.phrasing import joined, listed
from momlint.findings.change_records import ChangedLine, FactChange, TopicDescription
from momlint.findings.masking import MASK

_NAMED = 3
_KIND_ORDER = ("lost", "changed", "gained")


def line_as_json(line: ChangedLine) -> dict[str, object]:
    """Return the keys that locate a change."""
    return {"file": line.file, "line": line.number, "version": "old" if line.is_old else "new"}


def line_phrase(line: ChangedLine) -> str:
    """Return ``file:line``, with a remark if the line is in the old version."""
    return f"{line.file}:{line.number}{', old version' if line.is_old else ''}"


def fact_as_json(change: FactChange) -> dict[str, object]:
    """Return a change as JSON data."""
    return change._asdict() | {"names": change.names._asdict()} | line_as_json(change.line)


def fact_sentences(changes: Iterable[FactChange]) -> Iterator[str]:
    """Describe changes, the losses first. Those that differ only in their action or broker share a sentence."""
    actions: dict[FactChange, list[str]] = defaultdict(list)
    for change in sorted(changes, key=lambda change: _KIND_ORDER.index(change.kind)):
        actions[change._replace(action="")].append("write to" if change.action == "write" else change.action)
    brokers: dict[FactChange, list[str]] = defaultdict(list)
    for change, verbs in actions.items():
        action = joined([*dict.fromkeys(verbs)], "or" if change.kind == "lost" else "and")
        brokers[change._replace(action=action, broker="")].append(change.broker)
    # One line, such as a default, may change many stores.
    alike: dict[tuple[FactChange, str], list[FactChange]] = defaultdict(list)
    for change, names in brokers.items():
        shared = change._replace(names=TopicDescription((), (), "")) if change.kind == "changed" else change
        alike[shared, f" at {listed(names, _NAMED)}" if any(names) else ""].append(change)
    for (_, brokers_phrase), (change, *others) in alike.items():
        place = brokers_phrase + (f" (and {len(others):,} more)" if others else "")
        clause = _store_clause(change, place) if change.fact == "store" else _rule_clause(change, place)
        doubt = "" if change.certain else ", unless unread input declares it"
        yield f"{clause}{doubt} ({line_phrase(change.line)})"


def _store_clause(change: FactChange, place: str) -> str:
    store = f"the {change.noun} `{change.names.example}`{place}"
    if change.kind != "changed":
        return f"{store} is {'no longer' if change.kind == 'lost' else 'now'} declared"
    if MASK in (change.old_value, change.new_value):
        return f"{store} changes `{change.setting}`"
    old, new = (_value_phrase(value) for value in (change.old_value, change.new_value))
    return f"{store} changes `{change.setting}` from {old} to {new}"


def _value_phrase(value: str | None) -> str:
    if value is None:
        return "the default"
    return f"`{value}`" if value else "an empty value"


def _rule_clause(change: FactChange, place: str) -> str:
    holder, names = _holder_phrase(change) + place, _names_phrase(change)
    when = "no longer" if change.kind == "lost" else "now"
    scope = f"the {change.scope_noun} `{change.scope}`"
    if change.fact == "binding":
        return f"{holder} {when} receives {names}" + (f" from {scope}" if change.scope else "")
    if change.fact == "policy":
        return f"{holder} {when} applies to {names}"
    if change.scope:
        is_unlimited = change.names.filters == ("*",) and not change.names.excluded
        names = scope if is_unlimited else f"{scope} for {names}"
    return " ".join((f"{holder} may {when} {change.action} {names}", *change.conditions))


def _holder_phrase(change: FactChange) -> str:
    if change.holder is None:
        return f"a {change.holder_noun}"
    if change.fact == "right" and change.holder == "*":
        return f"{change.holder_noun}s in general"
    return f"the {change.holder_noun} `{change.holder}`" if change.holder else "anonymous clients"


def _names_phrase(change: FactChange) -> str:
    filters, excluded, example = change.names
    if filters == (example,):
        return f"the {change.noun} `{example}`"
    plural = change.noun + ("es" if change.noun.endswith("s") else "s")
    if not filters:
        return f"{plural} such as `{example}`"
    exceptions = f" except {listed(excluded, _NAMED)}" if excluded else ""
    return f"the {plural} {listed(filters)}{exceptions} (such as `{example}`)"

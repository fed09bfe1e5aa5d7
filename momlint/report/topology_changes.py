"""Words the changes to what a topology or a deployment declares, for ``momlint diff``.

Routed and bridged comparisons share the changes to requirements, promises and entries. A deployment also declares
*facts*: its stores, rights and bindings.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from momlint.base.escaping import printable
from momlint.base.phrasing import counted, joined, listed
from momlint.findings.change_records import (
    ChangedLine,
    EntryChange,
    FactChange,
    FailureScenario,
    RequirementChange,
    TopicDescription,
    WeakerPromise,
)
from momlint.findings.masking import MASK, mask
from momlint.findings.verdict import State
from momlint.report.markdown import plain

_NAMED = 3
_KIND_ORDER = ("lost", "changed", "gained")


def requirement_sentences(changes: Iterable[RequirementChange]) -> Iterator[str]:
    """Describe the changes of requirements. Those with the same cause, and many of one entry, share a sentence."""
    by_cause: dict[tuple[State, str, ChangedLine], list[RequirementChange]] = defaultdict(list)
    for change in changes:
        by_cause[change.new_state, change.reason, change.cause].append(change)
    by_entry: dict[object, list[list[RequirementChange]]] = defaultdict(list)
    for alike in by_cause.values():
        first = alike[0]
        by_entry[first.new_state, first.code, first.file, first.line].append(alike)
    for groups in by_entry.values():
        if len(groups) > _NAMED:
            yield _requirement_sentence([change for alike in groups for change in alike], "for example, ")
        else:
            yield from map(_requirement_sentence, groups)


def _requirement_sentence(alike: Sequence[RequirementChange], qualifier: str = "") -> str:
    first = alike[0]
    keys = listed([change.topic for change in alike if change.topic], _NAMED)
    outcome = f"no longer proves {keys}"
    if first.new_state is State.FAILS:
        outcome = f"now fails for {keys}" if keys else "now fails"
    return f"`momlint check` {outcome}: {qualifier}{first.reason} ({first.cause.file}:{first.cause.number})"


def promise_sentence(promise: WeakerPromise) -> str:
    """Describe a weaker promise, with its line."""
    return f"{promise.message} ({line_phrase(promise.line)})"


def entry_sentence(change: EntryChange) -> str:
    """Describe the brokers or links that one entry gains or loses."""
    if len(change.names) == 1:
        return f"{change.change} the {change.noun} `{change.names[0]}`"
    count = counted(len(change.names), change.noun)
    return f"{change.change} {count} of `{change.entry}`: {listed(change.names, _NAMED)}"


def failure_as_json(failure: FailureScenario) -> dict[str, object]:
    """Convert a failure scenario to a JSON object."""
    return {"failed": failure.failed, **({} if failure.colour is None else {"colour": failure.colour})}


def changes_as_json(
    requirements: Sequence[RequirementChange], promises: Sequence[WeakerPromise], entries: Sequence[EntryChange]
) -> dict[str, object]:
    """Return the JSON keys of the lists that are not empty."""
    keys = {
        "requirements": [
            change._asdict()
            | {"cause": {"file": change.cause.file, "line": change.cause.number}}
            | {"failure": change.failure and failure_as_json(change.failure)}
            for change in requirements
        ],
        "weaker_promises": [promise._asdict() | line_as_json(promise.line) for promise in promises],
        "entries": [change._asdict() for change in entries],
    }
    return {key: value for key, value in keys.items() if value}


def inline(sentence: str) -> str:
    """Escape a sentence for Markdown, but keep its code spans, whose content Markdown does not interpret."""
    parts = re.split(r"((?<!`)`[^`]+`(?!`))", printable(mask(sentence)))
    return "".join(part if number % 2 else plain(part) for number, part in enumerate(parts))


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

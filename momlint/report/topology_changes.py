"""Words the changes to requirements, promises and entries, which routed and bridged comparisons share."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from momlint.base.escaping import printable
from momlint.base.phrasing import counted, listed
from momlint.findings.change_records import ChangedLine, EntryChange, FailureScenario, RequirementChange, WeakerPromise
from momlint.findings.masking import mask
from momlint.findings.verdict import State
from momlint.report.fact_changes import line_as_json, line_phrase
from momlint.report.markdown import plain

_NAMED = 3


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

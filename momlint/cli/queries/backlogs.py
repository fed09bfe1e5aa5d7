"""Shows the sums of ``max_outage`` in the answer of ``why``."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.answers.bridged.stores import UNKNOWN, BacklogSum, backlog_sums
from momlint.base.errors import TooLarge
from momlint.cli.queries.answers import BridgedAnswer, table
from momlint.cli.queries.query import FlowQuery
from momlint.model.facts.amounts import UNLIMITED, seconds_of

_RESULTS = {"yes": "has room", "no": "has no room", UNKNOWN: "may have no room"}


def with_backlogs(query: FlowQuery, answer: BridgedAnswer) -> BridgedAnswer:
    """Add the queues of a delivered message, for the longest ``max_outage`` among the requirements on its route."""
    arguments = query.arguments
    entries = [route.requirement for route in answer.routes if route.requirement and route.requirement.max_outage]
    # The outage happens in normal operation.
    if not (entries and answer.success) or arguments.fail or arguments.colour:
        return answer
    assert arguments.topic is not None
    assert query.goal is not None
    entry = max(entries, key=lambda topic: seconds_of(topic.max_outage))
    try:
        sums = [*backlog_sums(query.opened.loaded, entry, arguments.topic, query.start, query.goal)]
    except TooLarge:
        return answer._replace(lines=[*answer.lines, "The copies in its queues are too many to count."])
    if not sums:
        return answer
    rows, data = [], []
    for each in sums:
        line = query.opened.line(each.place)
        rows.append((line.location, f"{each.queue} {_RESULTS[each.room]}: {', '.join(_clauses(each))}"))
        rows += (("", f"  {sender}") for sender in each.senders)
        facts = {name: value for name, value in each._asdict().items() if name not in ("queue", "place")}
        data.append(facts | {"senders": [*each.senders], "file": line.file, "line": line.span.start.line})
    lines = [*answer.lines, f"In an outage of {entry.max_outage}:", *table(rows)]
    return answer._replace(lines=lines, data=answer.data | {"backlogs": data})


def _clauses(each: BacklogSum) -> Iterator[str]:
    if each.messages is not None:
        yield f"{each.load} for {each.outage} is {'at least ' if each.is_lower_bound else ''}{each.messages:,} messages"
    if UNKNOWN in (each.max_messages, each.max_age):
        yield "its limits are unknown"
    elif each.max_messages == each.max_age == UNLIMITED:
        yield "it has no limit"
    if isinstance(each.max_messages, int):
        yield f"it holds {each.max_messages:,}"
    if each.max_age not in (UNKNOWN, UNLIMITED):
        yield f"it keeps messages for {each.max_age}"

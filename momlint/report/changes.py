"""Render the result of ``momlint diff`` for a routed topology as text, JSON or Markdown."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any

from momlint.base.decimals import written
from momlint.base.escaping import json_printable, printable
from momlint.base.phrasing import arrow, counted, listed
from momlint.findings.masking import mask, mask_data
from momlint.report.markdown import MOST, plain
from momlint.report.topology_changes import (
    changes_as_json,
    entry_sentence,
    inline,
    promise_sentence,
    requirement_sentences,
)
from momlint.report.wording import no_command

if TYPE_CHECKING:
    from momlint.findings.change_records import (
        ComparedPath,
        Comparison,
        FailureScenario,
        Kind,
        Overrun,
        RequirementChange,
        RoutedChange,
    )

#: Increase this when a JSON key is removed or changes its meaning.
VERSION = 1
#: Limits for text output: pairs per kind of change, and failures and topics per pair.
SHOWN, FAILURES_SHOWN, TOPICS_SHOWN = 30, 4, 4
#: Up to this many pairs between the same two entries are shown separately.
_MAX_SEPARATE = 3

_TITLES: dict[Kind, str] = {
    "broken": "newly broken",
    "mended": "fixed",
    "moved": "rerouted",
    "added": "newly required",
    "dropped": "no longer required",
}


def text(comparison: Comparison) -> str:
    """Render one block of pairs for each kind of change, followed by a summary."""
    blocks = []
    for title, items in _lists(comparison):
        lines = [f"{title}:", *(f"  {item}" for item in items)]
        blocks.append("".join(f"{no_command(printable(mask(line)), './')}\n" for line in lines))
    for kind, title in _TITLES.items():
        changes = comparison.of(kind)
        if changes:
            lines = [f"{counted(len(changes), 'pair')} {title}:"]
            groups = _folded(comparison, kind)
            for change, *others in groups[:SHOWN]:
                lines += [
                    f"  {_describe_pair(change)}, {_describe_scenarios(change)}",
                    *(f"    {line}" for line in _describe_paths(change)),
                ]
                if others:
                    lines.append(f"    {_describe_others(comparison, others)}")
            if len(groups) > SHOWN:
                lines.append(f"  and {sum(map(len, groups[SHOWN:])):,} more (--format json lists them all)")
            blocks.append("".join(f"{no_command(printable(line), './')}\n" for line in lines))
    blocks.append("".join(f"{printable(line)}\n" for line in _closing(comparison)))
    return "\n".join(blocks)


def markdown(comparison: Comparison) -> str:
    """Render one table for each kind of change. Omit and count the rows that exceed GitHub's size limit."""
    counts = _counts(comparison)
    parts = [f"### momlint diff: {plain(counts)}\n\n"]
    for title, items in _lists(comparison):
        block = f"**{title}**\n\n" + "".join(f"- {inline(item)}\n" for item in items) + "\n"
        fits = sum(map(len, parts)) + len(block) <= MOST
        parts.append(block if fits else f"**{title}** omitted. `--format json` lists them all.\n\n")
    length = sum(map(len, parts))
    for kind, title in _TITLES.items():
        changes = comparison.of(kind)
        if not changes:
            continue
        head = f"**{counted(len(changes), 'pair')} {title}**\n\n| from | to | topics | failures | before | after |\n"
        parts.append(head + "|---|---|---|---|---|---|\n")
        length += len(parts[-1])
        groups = _folded(comparison, kind)
        for number, (change, *others) in enumerate(groups):
            paths = _describe_path(change.old), _describe_path(change.new)
            cells = (change.source, change.destination, _topics(change), _describe_scenarios(change), *paths)
            row = f"| {' | '.join(plain(cell) for cell in cells)} |\n"
            if others:
                row += f"| {plain(_describe_others(comparison, others))} | | | | | |\n"
            if length + len(row) > MOST:
                parts.append(f"\n{sum(map(len, groups[number:])):,} more omitted.\n")
                break
            parts.append(row)
            length += len(row)
        parts.append("\n")
    parts += [f"{plain(line)}\n" for line in _closing(comparison)[1:]]
    return "".join(parts)


def json_text(comparison: Comparison) -> str:
    """Render every change and its failure scenarios as JSON, with one change per line."""
    summary: dict[str, int] = {"pairs": comparison.pairs, "failures": comparison.failures}
    summary["not_compared"] = len(comparison.left_out) + comparison.too_many
    summary.update({kind: len(comparison.of(kind)) for kind in _TITLES})
    changes = [json.dumps(_object(change), ensure_ascii=False) for change in comparison.changes]
    listed_ = "[\n  " + ",\n  ".join(changes) + "\n ]" if changes else "[]"
    left_out = json.dumps([_failure(failure) for failure in comparison.left_out], ensure_ascii=False)
    optional = changes_as_json(comparison.requirements, comparison.promises, comparison.entries)
    optional["incomplete"], optional["undecided"] = comparison.incomplete, comparison.undecided
    optional["omitted_subscribers"] = comparison.omitted_subscribers
    more = "".join(f'"{key}": {json.dumps(mask_data(value))},\n ' for key, value in optional.items() if value)
    return json_printable(
        f'{{"version": {VERSION},\n "summary": {json.dumps(summary)},\n "not_compared": {left_out},\n '
        f'{more}"changes": {listed_}}}\n'
    )


def _lists(comparison: Comparison) -> Iterator[tuple[str, list[str]]]:
    """Yield the title and the sentences of each list that precedes the pairs."""
    lists = {
        "Requirements": [*requirement_sentences(_further_requirements(comparison))],
        "Undecided": [*comparison.undecided],
        "Weaker promises": [*map(promise_sentence, comparison.promises)],
        "Brokers and links": [*map(entry_sentence, comparison.entries)],
    }
    for title, items in lists.items():
        if len(items) > SHOWN:
            items[SHOWN:] = [f"and {len(items) - SHOWN:,} more (`--format json` lists them all)"]
        if items:
            yield title, items


def _further_requirements(comparison: Comparison) -> Sequence[RequirementChange]:
    """Return the changed requirements, without those whose broken pairs are all listed."""
    if omits_paths(comparison):
        return comparison.requirements
    shown = {topic for change in comparison.of("broken") for topic in change.topics}
    return [change for change in comparison.requirements if change.topic not in shown]


def omits_paths(comparison: Comparison) -> bool:
    """Return whether only ``check`` covers some failures or subscribers."""
    return bool(comparison.too_many or comparison.omitted_subscribers)


def _folded(comparison: Comparison, kind: Kind) -> list[list[RoutedChange]]:
    """Group the pairs whose ends come from the same entries, and that change in the same way."""
    alike: dict[object, list[RoutedChange]] = {}
    for change in comparison.of(kind):
        key = _entries_of(comparison, change), change.new.end, bool(change.failures[0].failed)
        alike.setdefault(key, []).append(change)
    groups = []
    for changes in alike.values():
        groups += [changes] if len(changes) > _MAX_SEPARATE else [[change] for change in changes]
    return groups


def _entries_of(comparison: Comparison, change: RoutedChange) -> tuple[str, ...]:
    return tuple(comparison.labels.get(end, end) for end in (change.source, change.destination))


def _describe_others(comparison: Comparison, others: Sequence[RoutedChange]) -> str:
    source, destination = _entries_of(comparison, others[0])
    if len({change.source for change in others}) == 1:
        source = others[0].source
    if len({change.destination for change in others}) == 1:
        destination = others[0].destination
    topics = tuple(dict.fromkeys(topic for change in others for topic in change.topics))
    pairs = _describe_pair(others[0]._replace(source=source, destination=destination, topics=topics))
    return f"and {len(others):,} more of {pairs}"


def _object(change: RoutedChange) -> dict[str, Any]:
    return {
        "change": change.kind,
        "source": change.source,
        "destination": change.destination,
        "topics": list(change.topics),
        "failures": [_failure(failure) for failure in change.failures],
        "old": _path_object(change.old),
        "new": _path_object(change.new),
    }


def _path_object(path: ComparedPath) -> dict[str, Any]:
    result: dict[str, Any] = {"walk": list(path.brokers), "end": path.end}
    if path.latency_ms is not None:
        result["latency_ms"] = float(path.latency_ms)
    if path.hops is not None:
        result["hops"] = path.hops
    if path.overruns:
        result["exceeds"] = [*map(overrun_object, path.overruns)]
    return result


def overrun_object(overrun: Overrun) -> dict[str, Any]:
    """Convert an exceeded budget to a JSON object."""
    return {"topic": overrun.topic, "key": overrun.key, "allowed": float(overrun.allowed)}


def describe_overruns(overruns: Sequence[Overrun]) -> str:
    """Describe some exceeded budgets, such as ``over the budget of prices (10 ms)``."""
    budgets = []
    for topic, key, allowed in overruns:
        budget = counted(int(allowed), "hop") if key == "max_hops" else f"{written(allowed)} ms"
        budgets.append(f"{topic} ({budget})")
    return f"over the budget of {listed(budgets, TOPICS_SHOWN, plain=True)}"


def _failure(failure: FailureScenario) -> dict[str, Any]:
    named = {} if failure.colour is None else {"colour": failure.colour}
    return {**named, "failed": list(failure.failed)}


def _describe_pair(change: RoutedChange) -> str:
    topics = _topics(change)
    return f"{change.source} → {change.destination}" + (f" ({topics})" if topics else "")


def _topics(change: RoutedChange) -> str:
    if not change.topics:
        return ""
    return f"{'topic' if len(change.topics) == 1 else 'topics'} {listed(change.topics, TOPICS_SHOWN, plain=True)}"


def _describe_paths(change: RoutedChange) -> list[str]:
    was, now = f"was {_describe_path(change.old)}", f"now {_describe_path(change.new)}"
    match change.kind:
        case "added":
            return [now]
        case "dropped":
            return [was]
    return [was, now]


def _describe_path(path: ComparedPath) -> str:
    match path.end:
        case "absent":
            return "absent"
        case "failed":
            return "down"
        case "arrived":
            parts = [arrow(path.brokers)]
            if path.latency_ms is not None:
                parts.append(f"{written(path.latency_ms)} ms")
            if path.hops is not None:
                parts.append(counted(path.hops, "hop"))
            if path.overruns:
                parts.append(describe_overruns(path.overruns))
            if path.condition:
                parts.append(path.condition)
            return ", ".join(parts)
        case "stopped" if path.condition:
            return f"lost {path.condition}"
        case "looped":
            return f"{arrow(path.brokers)}, in a loop"
    return f"{arrow(path.brokers)}, and ends there" if len(path.brokers) > 1 else f"stuck at {path.brokers[0]}"


def _describe_scenarios(change: RoutedChange) -> str:
    """Describe the failure scenarios in which a change occurs, starting with normal operation."""
    named = [failure for failure in change.failures if failure.failed]
    words = ["in normal operation"] if len(named) < len(change.failures) else []
    if named:
        words.append(f"{'when' if len(named) == 1 else f'in {len(named):,} failures:'} {_failures(named)}")
    return " and ".join(words)


def _failures(failures: list[FailureScenario]) -> str:
    names = [
        " and ".join(failure.failed) + (f" (scenario {failure.colour})" if failure.colour is not None else "")
        for failure in failures
    ]
    verb = "fails" if len(failures) == 1 and len(failures[0].failed) == 1 else "fail"
    return f"{listed(names, FAILURES_SHOWN, plain=True)} {verb}"


def _counts(comparison: Comparison) -> str:
    counts = [f"{len(comparison.of(kind)):,} {title}" for kind, title in _TITLES.items() if comparison.of(kind)]
    requirements = _further_requirements(comparison)
    if any(change.breaking for change in requirements):
        counts.insert(0, "the check now fails")
    elif requirements:
        counts.insert(0, f"{counted(len(requirements), 'requirement')} no longer proved")
    if comparison.promises:
        counts.append(counted(len(comparison.promises), "weaker promise"))
    if comparison.incomplete or comparison.undecided:
        return f"incomplete: {', '.join(counts) or 'delivery may have changed'}"
    return ", ".join(counts) or ("no required route breaks" if omits_paths(comparison) else "no delivery changes")


def _closing(comparison: Comparison) -> list[str]:
    states = "in normal operation" if comparison.failures == 1 else f"in {comparison.failures:,} scenarios"
    states = states if comparison.colour is None else f"in scenario {comparison.colour}"
    counts = _counts(comparison)
    summary = f"{counts[:1].upper()}{counts[1:]}; {counted(comparison.pairs, 'pair')} compared, {states}."
    return [summary, *omissions(comparison)]


def sentences(comparison: Comparison, *, breaking: bool) -> Iterator[str]:
    """Describe each group of breaking changes, or each other group, in one line."""
    for kind, title in _TITLES.items():
        if (kind == "broken") != breaking:
            continue
        for change, *others in _folded(comparison, kind):
            clauses = _describe_paths(change)
            if others:
                clauses.append(_describe_others(comparison, others))
            yield f"{_describe_pair(change)} is {title}, {_describe_scenarios(change)}: {'; '.join(clauses)}"


def describe_loss(change: RoutedChange) -> str:
    """Describe a broken route as a noun phrase, with its paths."""
    return f"{_describe_pair(change)} {_describe_scenarios(change)}: {'; '.join(_describe_paths(change))}"


def omissions(comparison: Comparison) -> list[str]:
    """Describe the input and the scenarios that were not compared."""
    lines = [f"Not fully read: {gap}" for gap in comparison.incomplete[:SHOWN]]
    if comparison.left_out:
        names = listed(
            [" and ".join(failure.failed) or "nothing" for failure in comparison.left_out], FAILURES_SHOWN, plain=True
        )
        lines.append(f"Not compared, because only one topology defines routes for these scenarios: {names} failed.")
    unlisted = []
    if comparison.too_many:
        unlisted.append(f"the paths in {counted(comparison.too_many, 'tolerated failure')}")
    if comparison.omitted_subscribers:
        unlisted.append(f"the paths to {counted(comparison.omitted_subscribers, 'subscriber')}")
    if unlisted:
        lines.append(f"Too many to list, and left to `check`: {', and '.join(unlisted)}.")
    return lines

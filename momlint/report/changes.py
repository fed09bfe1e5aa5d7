"""Render the result of ``momlint diff`` for a routed topology as text, JSON or Markdown."""

from __future__ import annotations

import json
from collections.abc import Sequence
from typing import TYPE_CHECKING, Any

from momlint.base.decimals import written
from momlint.base.escaping import json_printable, printable
from momlint.base.phrasing import arrow, counted, listed
from momlint.report.markdown import MOST, plain
from momlint.report.wording import no_command

if TYPE_CHECKING:
    from momlint.findings.change_records import ComparedPath, Comparison, FailureScenario, Kind, Overrun, RoutedChange

#: Increase this when a JSON key is removed or changes its meaning.
VERSION = 1
#: Limits for text output: pairs per kind of change, and failures and topics per pair.
SHOWN, FAILURES_SHOWN, TOPICS_SHOWN = 30, 4, 4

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
    for kind, title in _TITLES.items():
        changes = comparison.of(kind)
        if changes:
            lines = [f"{counted(len(changes), 'pair')} {title}:"]
            for change in changes[:SHOWN]:
                lines += [
                    f"  {_describe_pair(change)}, {_describe_scenarios(change)}",
                    *(f"    {line}" for line in _describe_paths(change)),
                ]
            if len(changes) > SHOWN:
                lines.append(f"  and {len(changes) - SHOWN:,} more (--format json lists them all)")
            blocks.append("".join(f"{no_command(printable(line), './')}\n" for line in lines))
    blocks.append("".join(f"{printable(line)}\n" for line in _closing(comparison)))
    return "\n".join(blocks)


def markdown(comparison: Comparison) -> str:
    """Render one table for each kind of change. Omit and count the rows that exceed GitHub's size limit."""
    counts = _counts(comparison)
    parts = [f"### momlint diff: {plain(counts)}\n\n"]
    length = len(parts[0])
    for kind, title in _TITLES.items():
        changes = comparison.of(kind)
        if not changes:
            continue
        head = f"**{counted(len(changes), 'pair')} {title}**\n\n| from | to | topics | failures | before | after |\n"
        parts.append(head + "|---|---|---|---|---|---|\n")
        length += len(parts[-1])
        for number, change in enumerate(changes):
            paths = _describe_path(change.old), _describe_path(change.new)
            cells = (change.source, change.destination, _topics(change), _describe_scenarios(change), *paths)
            row = f"| {' | '.join(plain(cell) for cell in cells)} |\n"
            if length + len(row) > MOST:
                parts.append(f"\n{len(changes) - number:,} more omitted.\n")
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
    gaps = f'"incomplete": {json.dumps(comparison.incomplete)},\n ' if comparison.incomplete else ""
    return json_printable(
        f'{{"version": {VERSION},\n "summary": {json.dumps(summary)},\n "not_compared": {left_out},\n '
        f'{gaps}"changes": {listed_}}}\n'
    )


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
    if comparison.incomplete:
        return f"incomplete: {', '.join(counts) or 'delivery may have changed'}"
    return ", ".join(counts) if counts else "no delivery changes"


def _closing(comparison: Comparison) -> list[str]:
    states = "in normal operation" if comparison.failures == 1 else f"in {comparison.failures:,} scenarios"
    states = states if comparison.colour is None else f"in scenario {comparison.colour}"
    counts = _counts(comparison)
    summary = f"{counts[:1].upper()}{counts[1:]}; {counted(comparison.pairs, 'pair')} compared, {states}."
    return [summary, *omissions(comparison)]


def sentence(change: RoutedChange) -> str:
    """Describe a change in one line."""
    paths = "; ".join(_describe_paths(change))
    return f"{_describe_pair(change)} is {_TITLES[change.kind]}, {_describe_scenarios(change)}: {paths}"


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
    if comparison.too_many:
        lines.append(f"Not compared: {comparison.too_many:,} failure scenarios from `tolerate` (too many).")
    return lines

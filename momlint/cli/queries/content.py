"""Implements ``momlint trace`` and ``momlint why`` for topologies whose links select messages by their content."""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.base.access import Access, reason
from momlint.base.errors import UsageError
from momlint.base.phrasing import arrow, joined
from momlint.cli import exit_codes
from momlint.cli.queries.answers import line_data, shorten, table
from momlint.cli.queries.query import FlowQuery
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.content import ANY_MESSAGE, ContentNetwork, Path, has_fallback, passage_of
from momlint.model.network.locations import At
from momlint.model.network.model import Cause, Ruling
from momlint.model.network.network import Link
from momlint.report.review import without_secrets
from momlint.source.node_names import NodeNames
from momlint.tools.flow.topology import SourceLine


class _Step(NamedTuple):
    """What the last link of a path does. `stop` is None if it forwards the message, or the `example`."""

    path: Path
    stop: Cause | None
    is_certain: bool
    example: str = ""


def trace(query: FlowQuery, network: ContentNetwork) -> int:
    """Print the links that a message crosses, or an example for each path. Return the exit code."""
    arguments, names = query.arguments, network.names
    steps = [*_steps(query, network)]
    hops, stops = [step for step in steps if not step.stop], [step for step in steps if step.stop]
    rows = []
    for path, _, is_certain, example in hops:
        fallback = "(if delivery fails)" if passage_of(path[-1]).is_fallback else ""
        remarks = (fallback, "" if is_certain else "(unknown)", example)
        hop = "  " * (len(path) - 1) + _hop(path[-1], names)
        rows.append((hop, _line(query, path[-1], path[-1].route.at).location, " ".join(filter(None, remarks))))
    lines = table(rows)
    if stops:
        causes = ((path[-1], cause) for path, cause, _, _ in stops if cause)
        lines += [
            "Not forwarded:",
            *table((_hop(link, names), _line(query, link, cause.at).location, cause.reason) for link, cause in causes),
        ]
    data: dict[str, object] = {
        "hops": [_as_json(query, step) for step in hops],
        "stops": [_as_json(query, step) for step in stops],
    }
    if arguments.dest is None:
        reached = names.counts({step.path[-1].head for step in hops})
        lines.append(f"reaches {joined(reached) or 'nothing'}")
        code = exit_codes.OK
    else:
        arrival = _arrival(query, steps)
        data["arrives"], verdict, code = _outcome(arrival)
        lines.append(f"{verdict} at {names.shown(arguments.dest)}")
    query.print([_title(query), *lines], data)
    return code


def why(query: FlowQuery, network: ContentNetwork) -> int:
    """Print the settings that deliver or stop a message. Return the exit code."""
    arguments, names = query.arguments, network.names
    steps = [*_steps(query, network)]
    arrival = _arrival(query, steps)
    arrives, verdict, code = _outcome(arrival)
    walk = [arguments.source, *(link.head for link in arrival.path)] if arrival else []
    if arrival:
        rulings = [
            (link, ruling) for link in arrival.path for ruling in _passing_rulings(link, is_certain=arrival.is_certain)
        ]
        example = [f"For example: {arrival.example}"] if arrival.example else []
        lines = [f"{verdict}: {arrow(map(names.shown, walk))}", *example, "Delivery depends on:"]
    else:
        rulings = [
            (path[-1], _stopping_ruling(path[-1], stop))
            for path, stop, _, _ in steps
            if stop and network.leads_to(path, arguments.dest or "")
        ]
        goal = names.shown(arguments.dest or "")
        lines = [verdict, "It is blocked by:"] if rulings else [f"{verdict}: found no links that lead to {goal}"]
    located = [(_line(query, link, ruling.cause.at), link, ruling) for link, ruling in rulings]
    lines += table(
        (line.location, _hop(link, names), f"{condition} {standing}", shorten(line.text), cause.reason)
        for line, link, (condition, standing, cause) in located
    )
    data = {
        "arrives": arrives,
        "end": "arrived" if arrival else "stopped",
        "walk": walk,
        "lines": [
            line_data(line, arrow((link.tail, link.head)), cause.reason) | {"condition": condition, "state": standing}
            for line, link, (condition, standing, cause) in located
        ],
    }
    query.print([_title(query), *lines], {**data, "either": [], "way": []})
    return code


def _passing_rulings(link: Link, *, is_certain: bool) -> list[Ruling]:
    """Return the rulings of a link that forwards a message, with its filter, in the order of the conditions."""
    passage = passage_of(link)
    rulings = [*passage.rulings]
    if passage.filter is not None and not is_certain:
        rulings.append(Ruling(Condition.FILTER, Standing.ASSUMED, Cause(passage.filter, "the filter may match")))
    elif passage.filter is not None:
        rulings.append(Ruling(Condition.FILTER, Standing.MET, Cause(passage.filter, "the filter matches")))
    return sorted(rulings, key=lambda ruling: [*Condition].index(ruling.condition))


def _stopping_ruling(link: Link, stop: Cause) -> Ruling:
    """Return the condition that `stop` breaks. Anything that depends on the message or its path is a filter."""
    refusal = passage_of(link).refusal
    return refusal if refusal and refusal.cause == stop else Ruling(Condition.FILTER, Standing.BROKEN, stop)


def _steps(query: FlowQuery, network: ContentNetwork) -> Iterator[_Step]:
    """Yield the links that messages meet, depth first."""
    arguments = query.arguments
    if arguments.fail or arguments.colour is not None:
        raise UsageError("--fail and --scenario do not apply to links that select messages by their content")
    if arguments.message is not None and arguments.topic is not None:
        raise UsageError("--message and --topic both select messages; choose one")
    if arguments.topic is not None:
        _require_topics(network, arguments.source, arguments.topic)
    message = None if arguments.message is None else read_message(arguments.message, arguments.reading.max_bytes)
    # The certainty at each link of the current path that has forwarded the message.
    passed: list[bool] = []
    for path in network.paths(arguments.source, with_barriers=True):
        if len(path) > len(passed) + 1:
            continue  # An earlier link of this path stopped the message.
        del passed[len(path) - 1 :]
        if arguments.message is None:
            example, is_certain = network.example(path, arguments.topic or ANY_MESSAGE)
            stop = network.mismatch(path) if is_certain and not example else None
        else:
            example, possible_stop = "", network.selection.stop(path, message)
            stop = possible_stop.cause if possible_stop and possible_stop.is_certain else None
            is_certain = all(passed) and not possible_stop and passage_of(path[-1]).is_certain
        stop = stop or network.barrier(path)
        if not stop:
            passed.append(is_certain)
        yield _Step(path, stop, is_certain, "" if stop else example)


def _require_topics(network: ContentNetwork, source: str, topic: str) -> None:
    """Raise `UsageError` if the messages of `source` have no topic, so that ``--topic`` would select nothing."""
    links = network.outgoing.get(source, ())
    if topic == ANY_MESSAGE or not links or any(map(network.selection.has_topics, links)):
        return
    example = next(filter(None, (network.selection.message_with(link, topic) for link in links)), "")
    advice = f"a file such as {example}" if example else "a JSON file"
    raise UsageError(
        f"--topic does not apply to `{network.names.shown(source)}`, whose messages have no topic name; "
        f"give --message {advice}"
    )


def read_message(file: str, most: int) -> object:
    """Read the JSON file that ``--message`` names. Raise `UsageError` if that fails."""
    try:
        return json.loads(Access(None, most).read(file))
    except OSError as error:
        raise UsageError(f"--message: {file}: {reason(error)}") from error
    except (ValueError, RecursionError) as error:
        raise UsageError(f"--message: {file} is not JSON: {error}") from error


def _arrival(query: FlowQuery, steps: Sequence[_Step]) -> _Step | None:
    """Return the best path to the destination. A message takes a dead-letter link only if its delivery fails."""
    arrivals = [step for step in steps if not step.stop and step.path[-1].head == query.arguments.dest]
    return min(arrivals, key=lambda step: (not step.is_certain, has_fallback(step.path), len(step.path)), default=None)


def _outcome(arrival: _Step | None) -> tuple[bool | None, str, int]:
    """Return the JSON value of ``arrives``, the verdict in words and the exit code."""
    if arrival is None:
        return False, "does not arrive", exit_codes.FINDINGS
    return (True, "arrives", exit_codes.OK) if arrival.is_certain else (None, "may arrive", exit_codes.UNDECIDED)


def _title(query: FlowQuery) -> str:
    arguments = query.arguments
    if arguments.message:
        subject = f"the message in {arguments.message}"
    elif arguments.topic:
        subject = f"messages on {arguments.topic}"
    else:
        subject = "messages"
    names = query.topology.names
    goal = f" to {names.shown(arguments.dest)}" if arguments.dest else ""
    return f"topology {query.topology.name}: {subject} from {names.shown(arguments.source)}{goal}"


def _hop(link: Link, names: NodeNames) -> str:
    return arrow((names.shown(link.tail), names.shown(link.head)))


def _line(query: FlowQuery, link: Link, at: At) -> SourceLine:
    return query.opened.line_at(link.owner.file_of(at), at.span)


def _as_json(query: FlowQuery, step: _Step) -> dict[str, object]:
    link = step.path[-1]
    line = _line(query, link, step.stop.at if step.stop else link.route.at)
    data: dict[str, object] = {"from": link.tail, "to": link.head, "file": line.file, "line": line.span.start.line}
    if step.stop:
        return data | {"reason": step.stop.reason}
    data |= {"depth": len(step.path), "certain": step.is_certain, "dead_letter": passage_of(link).is_fallback}
    return data | ({"example": without_secrets(json.loads(step.example))} if step.example else {})

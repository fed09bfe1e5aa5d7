"""Implements ``momlint trace --topic`` for a routed topology: prints the path to each subscriber."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.answers.records import Route, RouteAnswer
from momlint.base.phrasing import arrow, counted
from momlint.cli import exits, topologies
from momlint.cli.queries.routed_failures import selected_scenario
from momlint.cli.queries.routed_parts import Distribution, choice_data
from momlint.model.topology.covering import covers
from momlint.tools.flow.wording import describe_choices, describe_end, describe_ties, have_failed, names_of

if TYPE_CHECKING:
    from momlint.answers.routed.routes import RoutedAnswers
    from momlint.cli.queries.query import FlowQuery
    from momlint.model.topology import Topology

#: The text lists up to this many subscribers one by one, and otherwise as many groups.
_SHOWN = 20


class _Result(NamedTuple):
    """The `lines` about one subscriber. Equal results share a `summary`, which completes "12 more subscribers"."""

    lines: list[str]
    summary: str
    is_fault: bool = True


def subscribers_of(topology: Topology, topic: str) -> list[int]:
    """Return the brokers that subscribe to a topic, by its name or with a filter."""
    entries = (entry for entry in topology.topics if covers(entry.filter, topic, topology.key_syntax))
    return sorted({broker for entry in entries for broker in entry.subscribers})


def trace_topic(query: FlowQuery, answers: RoutedAnswers, *, is_verbose: bool) -> int:
    """Print the paths to the subscribers of a topic. Return the exit code."""
    topology, arguments = query.topology, query.arguments
    assert arguments.topic is not None
    scenario, fail, when, notes, data = selected_scenario(answers, arguments)
    subscribers = subscribers_of(topology, arguments.topic)
    routes = [Route(query.start, subscriber) for subscriber in subscribers]
    answers.prepare(routes, [scenario])
    paths = _Paths(topology, arguments.topic)
    results = [paths.add(route.subscriber, answers.of(route, scenario)) for route in routes]

    title = f"{topologies.title(topology.name)}: a message on {arguments.topic} from {arguments.source}{when}"
    lines = [title, *notes]
    if is_verbose or len(results) <= _SHOWN:
        lines += (line for result in results for line in result.lines)
    else:
        lines += _folded(results)
    distribution = Distribution.of(answers, arguments.topic, query.start, None)
    lines += distribution.lines
    if distribution.is_lost:
        lines.append(f"each message reaches only some of the {len(subscribers):,} subscribers")
    elif subscribers:
        lines.append(f"arrived at {len(paths.deliveries):,} of {counted(len(subscribers), 'subscriber')}")
    else:
        lines.append(f"no broker subscribes to {arguments.topic}")
    arrives = bool(subscribers) and not paths.losses and not distribution.is_lost
    data |= {"failed": [*fail], "loops": paths.loops, "arrives": arrives}
    query.print(lines, data | {"deliveries": paths.deliveries, "losses": paths.losses} | distribution.data)
    return exits.OK if arrives else exits.FINDINGS


class _Paths:
    """Formats the answers for the subscribers of a topic, and collects the JSON data."""

    def __init__(self, topology: Topology, topic: str) -> None:
        self._topology, self._topic = topology, topic
        self.deliveries: list[dict[str, object]] = []
        self.losses: list[dict[str, object]] = []
        self.loops = False

    def add(self, subscriber: int, answer: RouteAnswer) -> _Result:
        """Describe the answer for one subscriber."""
        topology = self._topology
        name = topology.brokers[subscriber].id
        if answer.down:
            self.losses.append({"broker": name, "end": "failed", "walk": []})
            return _Result([f"  to {name}: no path: {have_failed(topology, answer.down)}"], "with a failed end")
        walk = answer.walks[0]
        path = names_of(topology, walk.brokers)
        lines = [f"  to {name}: {arrow(path)}; {describe_end(topology, walk)}"]
        if not walk.arrives:
            self.loops |= walk.end == "looped"
            self.losses.append({"broker": name, "end": walk.end, "walk": path})
            return _Result(lines, f"whose message {walk.end} at {path[-1]}")
        choices = choice_data(topology, answer)
        if not answer.arrives:
            self.losses.append({"broker": name, "end": "stopped", "walk": path} | choices)
            lines += (f"    {line}" for line in describe_choices(topology, answer))
            return _Result(lines, "with an uplink that loses the message")
        self.deliveries.append({"broker": path[-1], "topic": self._topic, "copies": 1, "walk": path} | choices)
        if answer.ties:
            lines += (f"    {line}" for line in describe_ties(topology, answer))
            return _Result(lines, "with a tie that puts the route in doubt")
        return _Result(lines, f"reached after {counted(len(walk.hops), 'hop')}", is_fault=False)


def _folded(results: Sequence[_Result]) -> Iterator[str]:
    """Yield the lines of the first subscriber with each result, and count the others. Faults come first."""
    by_summary: dict[str, list[_Result]] = {}
    for result in sorted(results, key=lambda result: not result.is_fault):
        by_summary.setdefault(result.summary, []).append(result)
    groups = list(by_summary.values())
    for first, *others in groups[:_SHOWN]:
        yield from first.lines
        if others:
            yield f"    and {counted(len(others), 'more subscriber')} {first.summary}"
    if omitted := sum(map(len, groups[_SHOWN:])):
        yield f"  and {counted(omitted, 'more subscriber')} with other results"
    yield "`--verbose` lists every subscriber."

"""Implements ``momlint trace``: prints a message's path and the routing entry for each hop.

For a routed topology, ``--topic`` prints the path to each subscriber.

If the file declares the topic at ``--from``, it gets that broker's ``prefix``, which the user may also write. From a
client, the trace follows only the topics that its user may write. If ``--to`` is a broker, the message arrives under
any name, even if it misses a required queue. A cluster that may fail whole under ``machines``, ``zones`` or ``drains``
is not exempt.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.answers.records import Route, RouteAnswer, Walk
from momlint.base.phrasing import arrow, counted
from momlint.cli import exit_codes, topologies
from momlint.cli.console import columns
from momlint.cli.queries.query import FlowQuery, QueryArguments
from momlint.cli.queries.routed import Distribution, choice_data, selected_scenario
from momlint.model.topology.covering import covers
from momlint.rules.config_lines import Lines
from momlint.tools.flow.wording import (
    describe_choices,
    describe_end,
    describe_exemption,
    describe_latency,
    describe_moves,
    describe_ties,
    have_failed,
    names_of,
)

if TYPE_CHECKING:
    from momlint.answers.routed.routes import RoutedAnswers
    from momlint.model.topology import LoadedTopology, Topology


_ROW_SHOWN = 60
#: A routing entry cut to fewer characters is unrecognisable, so it is omitted.
_LEAST_SHOWN = 12

#: The text lists up to this many subscribers one by one, and otherwise as many groups.
_SHOWN = 20


def trace(arguments: QueryArguments, *, is_verbose: bool = False) -> int:
    """Print the path of a message. Return the exit code."""
    query = FlowQuery(arguments)
    arguments = query.arguments
    if network := query.opened.loaded.content:
        from momlint.cli.queries import content

        return content.trace(query, network)
    if query.opened.bridged:
        from momlint.cli.queries import bridged

        return bridged.trace(query, is_verbose=is_verbose)
    from momlint.answers.routed.routes import RoutedAnswers

    answers = RoutedAnswers(query.topology)
    if query.goal is None:
        return trace_topic(query, answers, is_verbose=is_verbose)
    return _trace_route(query, answers, query.goal)


def _trace_route(query: FlowQuery, answers: RoutedAnswers, goal: int) -> int:
    topology, arguments = query.topology, query.arguments
    scenario, fail, when, notes, scenario_data = selected_scenario(answers, arguments)
    answer = answers.of(Route(query.start, goal), scenario)
    lines = [f"{topologies.title(topology.name)}: a message from {arguments.source} to {arguments.dest}{when}", *notes]
    if arguments.topic is not None and goal not in subscribers_of(topology, arguments.topic):
        lines.append(f"{arguments.dest} has no subscriber of {arguments.topic}; a message would take this path")
    lines += describe_moves(topology, answer.moves)
    if answer.down:
        path, loops = [], False
        lines.append(f"no path: {have_failed(topology, answer.down)}{'' if fail else ' in this failure scenario'}")
    else:
        walk = answer.walks[0]
        path, loops = names_of(topology, walk.brokers), walk.end == "looped"
        lines += [*_hops(query.opened.loaded, topology, walk), describe_end(topology, walk) + describe_latency(walk)]
    distribution = Distribution.of(answers, arguments.topic, query.start, goal)
    lines += [*describe_choices(topology, answer), *describe_ties(topology, answer), *distribution.lines]
    if answer.is_unbound and answer.status == "exempt":
        lines.append(describe_exemption(answer))
    arrives = answer.arrives and not distribution.is_lost
    receiver = arguments.dest if answer.dest == goal else topology.brokers[answer.dest].id
    deliveries = [{"broker": receiver, "topic": arguments.topic, "copies": 1}] if arrives else []
    data = {"failed": [*fail], "loops": loops, "arrives": arrives, "walk": path, "deliveries": deliveries}
    query.print(lines, scenario_data | data | choice_data(topology, answer) | distribution.data)
    return exit_codes.OK if arrives else exit_codes.FINDINGS


def _hops(loaded: LoadedTopology, topology: Topology, walk: Walk) -> list[str]:
    """Format one line per hop: the brokers, the link, and the location and text of the routing entry."""
    lines = Lines(loaded, topology)
    table = []
    for tail, head, link, entry in walk.attempted:
        hop = arrow(names_of(topology, (tail, head))), "no link" if link < 0 else f"link {topology.links[link].id}"
        if entry is None:
            table.append((*hop, "shortest path", ""))
        else:
            line = lines.entry(entry)
            table.append((*hop, line.location, line.text))
    widths = [max((len(line[column]) for line in table), default=0) for column in (0, 1, 2)]
    # Shorten the entry's text so that the terminal does not wrap the line.
    width = columns()
    room = _ROW_SHOWN if width is None else max(0, min(_ROW_SHOWN, width - sum(widths) - 8))
    return [
        f"  {hop:{widths[0]}}  {link:{widths[1]}}  {place:{widths[2]}}  {_cut(text, room)}".rstrip()
        for hop, link, place, text in table
    ]


def _cut(text: str, room: int) -> str:
    """Shorten `text` to `room` characters. Return an empty string if too little would remain."""
    if len(text) <= room:
        return text
    return text[: room - 3] + "..." if room >= _LEAST_SHOWN else ""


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
    return exit_codes.OK if arrives else exit_codes.FINDINGS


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

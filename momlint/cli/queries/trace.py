"""Implements ``momlint trace``: prints a message's path and the routing entry for each hop.

If the file declares the topic at ``--from``, it gets that broker's ``prefix``, which the user may also write. From a
client, the trace follows only the topics that its user may write. If ``--to`` is a broker, the message arrives under
any name, even if it misses a required queue. A cluster that may fail whole under ``machines``, ``zones`` or ``drains``
is not exempt.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from momlint.answers.records import Route, Walk
from momlint.base.phrasing import arrow
from momlint.cli import exits, topologies
from momlint.cli.console import columns
from momlint.cli.queries.query import FlowQuery, QueryArguments
from momlint.cli.queries.routed_failures import selected_scenario
from momlint.cli.queries.routed_parts import Distribution, choice_data
from momlint.cli.queries.topic_paths import subscribers_of, trace_topic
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
    return exits.OK if arrives else exits.FINDINGS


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

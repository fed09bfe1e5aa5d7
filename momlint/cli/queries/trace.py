"""Implements ``momlint trace``: prints a message's path and the routing entry for each hop."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from momlint.base.phrasing import arrow, counted
from momlint.cli import exits, topologies
from momlint.cli.console import columns
from momlint.cli.queries.query import FlowQuery, QueryArguments

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.following import MessagePath
    from momlint.analysers.routed.overlay.form import Overlay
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

        return bridged.trace(query)
    from momlint.analysers.routed.walk_ends import describe_moves, end_of, followed_path, have_failed, served_ends
    from momlint.cli.queries.distribution import distribution_answer
    from momlint.cli.queries.routed_failures import selected_scenario
    from momlint.cli.queries.topic_paths import subscribers_of, trace_topic
    from momlint.cli.queries.uplinks import UplinkAnswer, UplinkQueries

    topology, start, goal = query.topology, query.start, query.goal
    if goal is None:
        return trace_topic(query, is_verbose=is_verbose)
    overlay, scenario, fail, when, notes, scenario_data = selected_scenario(topology, arguments, [goal])
    lines = [f"{topologies.title(topology.name)}: a message from {arguments.source} to {arguments.dest}{when}", *notes]
    if arguments.topic is not None and goal not in subscribers_of(topology, arguments.topic):
        lines.append(f"{arguments.dest} has no subscriber of {arguments.topic}; a message would take this path")
    start, goal, moves = served_ends(topology, overlay, scenario, start, goal)
    lines += describe_moves(topology, moves)
    down = [
        topology.brokers[index].id for index in dict.fromkeys((start, goal)) if overlay.failed_broker[scenario, index]
    ]
    end, path = "failed", []
    if down:
        # A failed broker neither sends nor receives, so no route applies.
        lines.append(f"no path: {have_failed(down)}{'' if fail else ' in this failure scenario'}")
    else:
        taken = followed_path(topology, overlay, scenario, start, goal)
        lines += _hops(query.opened.loaded, topology, overlay, scenario, taken, goal)
        lines.append(end_of(topology, overlay, scenario, taken, goal) + _latency(topology, overlay, scenario, taken))
        end, path = taken.end, [topology.brokers[index].id for index in taken.brokers]
    uplinks = UplinkAnswer()
    if not down:
        uplinks = UplinkQueries(topology, overlay, scenario).answer(start, goal, arrives=end == "arrived")
    distribution = distribution_answer(topology, arguments.topic, query.start, query.goal)
    arrives = end == "arrived" and not uplinks.is_lost and not distribution.is_lost
    receiver = arguments.dest if goal == query.goal else topology.brokers[goal].id
    deliveries = [{"broker": receiver, "topic": arguments.topic, "copies": 1}] if arrives else []
    data = {"failed": [*fail], "loops": end == "looped", "arrives": arrives, "walk": path, "deliveries": deliveries}
    query.print([*lines, *uplinks.lines, *distribution.lines], scenario_data | data | uplinks.data | distribution.data)
    return exits.OK if arrives else exits.FINDINGS


def _latency(topology: Topology, overlay: Overlay, scenario: int, taken: MessagePath) -> str:
    """Describe the time that an arriving message takes. Return an empty string if its path states no latency."""
    from momlint.analysers.routed.diagnosis.timing import latency_of
    from momlint.analysers.routed.walk_ends import link_of
    from momlint.base.decimals import written

    if taken.end != "arrived":
        return ""
    total = latency_of(topology, overlay, scenario, taken).total
    stated = [topology.links[link_of(overlay, scenario, *hop)[0]].has_latency for hop in pairwise(taken.brokers)]
    if not total and not any(stated):
        return ""
    missing = "" if all(stated) else f" plus {counted(stated.count(False), 'link')} without a latency"
    return f", in {written(total)} ms{missing}"


def _hops(
    loaded: LoadedTopology, topology: Topology, overlay: Overlay, scenario: int, taken: MessagePath, goal: int
) -> list[str]:
    """Format one line per hop: the brokers, the link, and the location and text of the routing entry."""
    from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW
    from momlint.analysers.routed.why.lines import Lines

    lines = Lines(loaded, topology)
    stops = [*taken.brokers, taken.refused] if taken.refused != NO_HOP else list(taken.brokers)
    table = []
    for tail, head, row in zip(stops, stops[1:], taken.rows, strict=False):
        hop = (
            arrow((topology.brokers[tail].id, topology.brokers[head].id)),
            _link(topology, overlay, scenario, tail, head),
        )
        if row == NO_ROW:
            table.append((*hop, "shortest path", ""))
        else:
            line = lines.row(row, goal)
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


def _link(topology: Topology, overlay: Overlay, scenario: int, tail: int, head: int) -> str:
    """Return the label of the link that a hop uses."""
    from momlint.analysers.routed.walk_ends import link_of

    link, _ = link_of(overlay, scenario, tail, head)
    return "no link" if link < 0 else f"link {topology.links[link].id}"

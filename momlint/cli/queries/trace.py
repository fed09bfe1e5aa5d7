"""Implements ``momlint trace``: prints a message's path and the routing entry for each hop."""

from __future__ import annotations

from itertools import pairwise
from typing import TYPE_CHECKING

from momlint.base.phrasing import arrow, counted, joined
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


def trace(arguments: QueryArguments) -> int:
    """Print the path of a message. Return the exit code."""
    query = FlowQuery(arguments)
    arguments = query.arguments
    if network := query.opened.loaded.content:
        from momlint.cli.queries import content

        return content.trace(query, network)
    if query.opened.bridged:
        from momlint.cli.queries import bridged

        return bridged.trace(query)
    from momlint.analysers.routed.overlay.following import walk
    from momlint.analysers.routed.walk_ends import describe_moves, describe_scenario, end_of, have_failed, served_ends
    from momlint.cli.queries.routed_failures import failed_names, selected_scenario
    from momlint.cli.queries.uplinks import UplinkAnswer, UplinkQueries

    topology, start, goal = query.topology, query.start, query.goal
    if goal is None:
        return _trace_topic(query)
    fail = failed_names(topology, arguments)
    overlay, scenario = selected_scenario(topology, arguments.colour, fail)
    when = describe_scenario(topology, scenario) or (f" ({joined(fail)} failed)" if fail else "")
    lines = [f"{topologies.title(topology.name)}: a message from {arguments.source} to {arguments.dest}{when}"]
    if arguments.topic is not None and goal not in _subscribers(topology, arguments.topic):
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
        taken = walk(overlay, scenario, start, goal)
        lines += _hops(query.opened.loaded, topology, overlay, scenario, taken, goal)
        lines.append(end_of(topology, overlay, scenario, taken, goal) + _latency(topology, overlay, scenario, taken))
        end, path = taken.end, [topology.brokers[index].id for index in taken.brokers]
    uplinks = UplinkQueries(topology, overlay, scenario).answer(start, goal) if end == "arrived" else UplinkAnswer()
    arrives = end == "arrived" and not uplinks.is_lost
    receiver = arguments.dest if goal == query.goal else topology.brokers[goal].id
    deliveries = [{"broker": receiver, "topic": arguments.topic, "copies": 1}] if arrives else []
    data = {"failed": [*fail], "loops": end == "looped", "arrives": arrives, "walk": path, "deliveries": deliveries}
    query.print([*lines, *uplinks.lines], data | uplinks.data)
    return uplinks.code if arrives else exits.FINDINGS


def _subscribers(topology: Topology, topic: str) -> list[int]:
    """Return the brokers of a routed topology that subscribe to a topic, by its name or with a filter."""
    from momlint.model.topology.covering import covers

    entries = (entry for entry in topology.topics if covers(entry.filter, topic, topology.syntax))
    return sorted({broker for entry in entries for broker in entry.subscribers})


def _trace_topic(query: FlowQuery) -> int:
    """Print the path to each subscriber of a topic in a routed topology. Return the exit code."""
    from momlint.analysers.routed.overlay.following import walk
    from momlint.analysers.routed.walk_ends import describe_scenario, end_of, have_failed, served_ends
    from momlint.cli.queries.routed_failures import failed_names, selected_scenario
    from momlint.cli.queries.uplinks import UplinkQueries

    topology, arguments = query.topology, query.arguments
    assert arguments.topic is not None
    fail = failed_names(topology, arguments)
    overlay, scenario = selected_scenario(topology, arguments.colour, fail)
    when = describe_scenario(topology, scenario) or (f" ({joined(fail)} failed)" if fail else "")
    lines = [f"{topologies.title(topology.name)}: a message on {arguments.topic} from {arguments.source}{when}"]
    subscribers = _subscribers(topology, arguments.topic)
    deliveries, loops = [], False
    uplinks, code = UplinkQueries(topology, overlay, scenario), exits.OK
    for subscriber in subscribers:
        start, goal, _ = served_ends(topology, overlay, scenario, query.start, subscriber)
        name = topology.brokers[subscriber].id
        ends = dict.fromkeys((start, goal))
        if down := [topology.brokers[end].id for end in ends if overlay.failed_broker[scenario, end]]:
            lines.append(f"  to {name}: no path: {have_failed(down)}")
            continue
        taken = walk(overlay, scenario, start, goal)
        path = [topology.brokers[index].id for index in taken.brokers]
        lines.append(f"  to {name}: {arrow(path)}; {end_of(topology, overlay, scenario, taken, goal)}")
        loops = loops or taken.end == "looped"
        if taken.end != "arrived":
            continue
        choices = uplinks.answer(start, goal)
        if choices.code != exits.OK:
            code = choices.code
            lines += (f"    {line}" for line in choices.lines)
        if not choices.is_lost:
            deliveries.append({"broker": path[-1], "topic": arguments.topic, "copies": 1, "walk": path} | choices.data)
    arrives = bool(subscribers) and len(deliveries) == len(subscribers)
    if subscribers:
        lines.append(f"arrived at {len(deliveries):,} of {counted(len(subscribers), 'subscriber')}")
    else:
        lines.append(f"no broker subscribes to {arguments.topic}")
    query.print(lines, {"failed": [*fail], "loops": loops, "arrives": arrives, "deliveries": deliveries})
    return code if arrives else exits.FINDINGS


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

"""Implements ``momlint trace --topic`` for a routed topology: prints the path to each subscriber."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.overlay.following import walk
from momlint.analysers.routed.overlay.routing import with_routes
from momlint.analysers.routed.walk_ends import end_of, have_failed, served_ends
from momlint.base.phrasing import arrow, counted
from momlint.cli import exits, topologies
from momlint.cli.queries.distribution import distribution_answer
from momlint.cli.queries.routed_failures import selected_scenario
from momlint.cli.queries.uplinks import UplinkQueries
from momlint.model.topology.covering import covers

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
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


def trace_topic(query: FlowQuery, *, is_verbose: bool) -> int:
    """Print the paths to the subscribers of a topic. Return the exit code."""
    topology, arguments = query.topology, query.arguments
    assert arguments.topic is not None
    overlay, scenario, fail, when, notes, data = selected_scenario(topology, arguments, ())
    subscribers = subscribers_of(topology, arguments.topic)
    routes = [served_ends(topology, overlay, scenario, query.start, subscriber) for subscriber in subscribers]
    dests, sources = [route.dest for route in routes], [route.source for route in routes]
    overlay = with_routes(overlay, dests, sources, np.array([scenario]))
    paths = _Paths(topology, overlay, scenario, arguments.topic)
    results = [*map(paths.follow, subscribers, sources, dests)]

    title = f"{topologies.title(topology.name)}: a message on {arguments.topic} from {arguments.source}{when}"
    lines = [title, *notes]
    if is_verbose or len(results) <= _SHOWN:
        lines += (line for result in results for line in result.lines)
    else:
        lines += _folded(results)
    distribution = distribution_answer(topology, arguments.topic, query.start, None)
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
    """Follows the messages of a topic in one scenario, and collects the JSON data."""

    def __init__(self, topology: Topology, overlay: Overlay, scenario: int, topic: str) -> None:
        self._topology, self._overlay, self._scenario, self._topic = topology, overlay, scenario, topic
        self._uplinks = UplinkQueries(topology, overlay, scenario)
        self.deliveries: list[dict[str, object]] = []
        self.losses: list[dict[str, object]] = []
        self.loops = False

    def follow(self, subscriber: int, source: int, dest: int) -> _Result:
        """Follow the message for a subscriber between the brokers that serve its ends."""
        topology, overlay, scenario = self._topology, self._overlay, self._scenario
        name, ends = topology.brokers[subscriber].id, dict.fromkeys((source, dest))
        if down := [topology.brokers[end].id for end in ends if overlay.failed_broker[scenario, end]]:
            self.losses.append({"broker": name, "end": "failed", "walk": []})
            return _Result([f"  to {name}: no path: {have_failed(down)}"], "with a failed end")
        taken = walk(overlay, scenario, source, dest)
        path = [topology.brokers[index].id for index in taken.brokers]
        lines = [f"  to {name}: {arrow(path)}; {end_of(topology, overlay, scenario, taken, dest)}"]
        if taken.end != "arrived":
            self.loops |= taken.end == "looped"
            self.losses.append({"broker": name, "end": taken.end, "walk": path})
            return _Result(lines, f"whose message {taken.end} at {path[-1]}")
        choices = self._uplinks.answer(source, dest)
        if choices.is_lost:
            self.losses.append({"broker": name, "end": "stopped", "walk": path} | choices.data)
        else:
            self.deliveries.append({"broker": path[-1], "topic": self._topic, "copies": 1, "walk": path} | choices.data)
        if not choices.is_lost:
            return _Result(lines, f"reached after {counted(len(path) - 1, 'hop')}", is_fault=False)
        lines += (f"    {line}" for line in choices.lines)
        return _Result(lines, "with an uplink that loses the message")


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

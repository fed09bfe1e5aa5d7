"""Describes the records of `momlint.model.failures` in words, for ``trace``, ``why``, ``view`` and the editor."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.base.decimals import written
from momlint.base.phrasing import arrow, counted, joined, listed
from momlint.model.failures import describe_uplinks
from momlint.report.changes import describe_overruns

if TYPE_CHECKING:
    from momlint.answers.records import RouteAnswer, Sharing, Stop, Walk
    from momlint.model.failures import Move
    from momlint.model.topology import Topology


def names_of(topology: Topology, brokers: Iterable[int]) -> list[str]:
    """Return the ids of some brokers."""
    return [topology.brokers[broker].id for broker in brokers]


def describe_moves(topology: Topology, moves: Sequence[Move]) -> list[str]:
    """Describe each move, such as ``1 has failed, and its publishers move to 2``."""
    return [
        f"{topology.brokers[failed].id} has failed, and its {noun} move to {topology.brokers[target].id}"
        for failed, target, noun in moves
    ]


def have_failed(topology: Topology, brokers: Iterable[int]) -> str:
    """Describe failed brokers, such as ``brokers 1 and 3 have failed``."""
    names = names_of(topology, brokers)
    return f"broker {names[0]} has failed" if len(names) == 1 else f"brokers {joined(names)} have failed"


def describe_end(topology: Topology, walk: Walk) -> str:
    """Describe how a routed path ends, such as ``arrived at 3 after 2 hops``."""
    last = topology.brokers[walk.brokers[-1]].id
    if walk.stop is None:
        return f"arrived at {last} after {counted(len(walk.hops), 'hop')}"
    if walk.stop.reason == "loop":
        return f"looped: the message returns to {last}"
    return f"stopped at {last}: {_refusal(topology, walk.stop)}"


def _refusal(topology: Topology, stop: Stop) -> str:
    if stop.hop is None:
        return f"it has no next hop for {topology.brokers[stop.goal].id}"
    if stop.reason == "broker-failed":
        return have_failed(topology, [stop.hop.head])
    name = topology.brokers[stop.hop.head].id
    return f"the next hop {name} is not its neighbour" if stop.reason == "no-link" else f"the link to {name} has failed"


def describe_latency(walk: Walk) -> str:
    """Describe the time of a path, such as ``, in 12 ms``. Return an empty string if nothing on it states a time."""
    if not walk.is_timed:
        return ""
    missing = f" plus {counted(walk.untimed_links, 'link')} without a latency" if walk.untimed_links else ""
    return f", in {written(walk.latency_ms)} ms{missing}"


def describe_choice(topology: Topology, walk: Walk) -> str:
    """Describe a choice of uplinks and its result."""
    return f"if {describe_uplinks(topology, walk.uplinks)}: {_fate(topology, walk)}"


def _fate(topology: Topology, walk: Walk) -> str:
    names, stop = names_of(topology, walk.brokers), walk.stop
    if stop is None:
        return arrow(names) + (f", in {written(walk.latency_ms)} ms" if walk.latency_ms else "")
    if stop.reason == "cut":
        start, end = names_of(topology, (stop.broker, stop.goal))
        return f"lost, because no path leads from {start} to {end}"
    return f"lost, because {'it loops' if stop.reason == 'loop' else f'it stops at {names[-1]}'}, {arrow(names)}"


def describe_choices(topology: Topology, answer: RouteAnswer) -> Iterator[str]:
    """Yield a heading and a line for each choice of uplinks, if the route has any."""
    if answer.choices:
        yield "An edge keeps any uplink that works:"
        yield from (f"  {describe_choice(topology, walk)}" for walk in answer.choices)


def describe_tie(topology: Topology, walk: Walk) -> str:
    """Describe an equally short path that loses a message or exceeds a budget."""
    text = describe_choice(topology, walk) if walk.uplinks else _fate(topology, walk)
    return f"{text}, {describe_overruns(walk.overruns)}" if walk.overruns else text


def describe_ties(topology: Topology, answer: RouteAnswer, when: str = "") -> Iterator[str]:
    """Yield a heading and a line for each tie that puts a route in doubt. `when` names another scenario."""
    if answer.ties:
        yield f"Not proved{when}, because a broker may choose an equally short path:"
        yield from (f"  {describe_tie(topology, walk)}" for walk in answer.ties)


def describe_sharing(topology: Topology, sharing: Sharing) -> str:
    """Describe an assumption about the distribution of a topic, or the competition among its subscribers."""
    if sharing.kind == "wildcard":
        return "Assumed: wildcard subscribers attach to each address."
    if sharing.kind == "multicast":
        return "Assumed: addresses are multicast."
    names = listed(sorted(set(names_of(topology, sharing.routers))), plain=True)
    if sharing.kind == "may-compete":
        return f"The subscribers of {sharing.filter} may compete for each message at {names} (MOM309)."
    cause = f"the distribution is {sharing.rule} at {names}"
    return f"The subscribers of {sharing.filter} compete for each message, because {cause} (MOM309)."


def describe_exemption(answer: RouteAnswer) -> str:
    """Say why a route that loses its message is exempt."""
    if answer.is_unbound:
        return "The route is exempt in this failure, because the `tolerate` of its topics does not cover it."
    return "The route is exempt in this failure, because `failures.unprotected` lists one of its ends."

"""Describe how a message's path ends and which links it uses, for `trace` and diagrams.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.overlay.following import live_arc, walk
from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW
from momlint.base.phrasing import counted, joined
from momlint.model.topology.takeover import ROLES, server_of

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.following import MessagePath
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topology


class ClientMove(NamedTuple):
    """The move of some clients from a failed broker to a target. `noun` is ``clients``, or their role."""

    failed: int
    target: int
    noun: str


class ServedEnds(NamedTuple):
    """The brokers at the ends of a route after failover. An end without a working target stays at its failed broker."""

    source: int
    dest: int
    moves: tuple[ClientMove, ...]


def served_ends(topology: Topology, overlay: Overlay, colour: int, source: int, dest: int) -> ServedEnds:
    """Return where the publishers of `source` and the subscribers of `dest` are in a colour."""
    if source not in topology.takeover and dest not in topology.takeover:
        return ServedEnds(source, dest, ())
    ends, moves = [], []
    for home, role in zip((source, dest), ROLES, strict=True):
        server = server_of(topology.takeover, home, role, overlay.failed_broker[colour].item)
        ends.append(home if server is None else server)
        if server is not None and server != home:
            moves.append(ClientMove(home, server, topology.takeover[home].noun(role)))
    return ServedEnds(ends[0], ends[1], tuple(dict.fromkeys(moves)))


def followed_path(topology: Topology, overlay: Overlay, colour: int, source: int, dest: int) -> MessagePath:
    """Follow a message. If a failure replaces the tables, a computed next hop that equals a row does not name it."""
    path = walk(overlay, colour, source, dest)
    has_failure = overlay.failed_link[colour].any() or overlay.failed_broker[colour].any()
    if has_failure and topology.protocol == "tables" and topology.heals and topology.recovery_rows is None:
        return replace(path, rows=(NO_ROW,) * len(path.rows))
    return path


def describe_moves(topology: Topology, moves: Sequence[ClientMove]) -> list[str]:
    """Describe each move, such as ``1 has failed, and its publishers move to 2``."""
    return [
        f"{topology.brokers[failed].id} has failed, and its {noun} move to {topology.brokers[target].id}"
        for failed, target, noun in moves
    ]


def have_failed(brokers: Sequence[str]) -> str:
    """Describe failed brokers, such as ``brokers 1 and 3 have failed``."""
    return f"broker {brokers[0]} has failed" if len(brokers) == 1 else f"brokers {joined(brokers)} have failed"


def end_of(topology: Topology, overlay: Overlay, colour: int, taken: MessagePath, goal: int) -> str:
    """Describe how a path ends, such as ``arrived at 3 after 2 hops``."""
    last = topology.brokers[taken.brokers[-1]].id
    hops = len(taken.brokers) - 1
    if taken.end == "arrived":
        return f"arrived at {last} after {counted(hops, 'hop')}"
    if taken.end == "looped":
        return f"looped: the message returns to {last}"
    if taken.refused == NO_HOP:
        return f"stopped at {last}: it has no next hop for {topology.brokers[goal].id}"
    return f"stopped at {last}: {_refusal(topology, overlay, colour, taken.brokers[-1], taken.refused)}"


def _refusal(topology: Topology, overlay: Overlay, colour: int, sender: int, next_hop: int) -> str:
    """Explain why a message cannot go from broker `sender` to broker `next_hop` in this colour."""
    neighbours = overlay.arc_head[overlay.arc_tail == sender]
    name = topology.brokers[next_hop].id
    if next_hop not in neighbours:
        return f"the next hop {name} is not its neighbour"
    failed = [topology.brokers[broker].id for broker in (sender, next_hop) if overlay.failed_broker[colour, broker]]
    if failed:
        return have_failed(failed)
    return f"the link to {name} has failed"


def link_of(overlay: Overlay, colour: int, tail: int, head: int) -> tuple[int, bool]:
    """Return the link of a hop and whether it is live.

    The link is the cheapest live one, or else a failed one, or -1 if the hop has no link.
    """
    arc = live_arc(overlay, colour, tail, head)
    if arc is not None:
        return int(overlay.arc_link[arc]), True
    dead = overlay.arc_link[(overlay.arc_tail == tail) & (overlay.arc_head == head)]
    return (int(dead[0]) if dead.size else -1), False


def describe_scenario(topology: Topology, colour_id: int) -> str:
    """Describe a declared colour and its failed links and brokers. Any other colour gives an empty string."""
    if not topology.colours_declared or colour_id >= len(topology.colours):
        return ""
    colour = topology.colours[colour_id]
    failed = [topology.links[link].id for link in colour.failed_links]
    failed += [topology.brokers[broker].id for broker in colour.failed_brokers]
    return f" in scenario {colour.name}" + (f" ({joined(failed)} failed)" if failed else "")

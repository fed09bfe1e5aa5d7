"""Find the brokers at the ends of a route after a takeover, and the path between them."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.answers import Move
from momlint.analysers.routed.overlay.following import walk
from momlint.analysers.routed.overlay.form import NO_ROW
from momlint.model.topology.takeover import ROLES, server_of

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.following import MessagePath
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topology


class ServedEnds(NamedTuple):
    """The brokers at the ends of a route after failover. An end without a working target stays at its failed broker."""

    source: int
    dest: int
    moves: tuple[Move, ...]


def served_ends(topology: Topology, overlay: Overlay, colour: int, source: int, dest: int) -> ServedEnds:
    """Return where the publishers of `source` and the subscribers of `dest` are in a colour."""
    if source not in topology.takeover and dest not in topology.takeover:
        return ServedEnds(source, dest, ())
    ends, moves = [], []
    for home, role in zip((source, dest), ROLES, strict=True):
        server = server_of(topology.takeover, home, role, overlay.failed_broker[colour].item)
        ends.append(home if server is None else server)
        if server is not None and server != home:
            moves.append(Move(home, server, topology.takeover[home].noun(role)))
    return ServedEnds(ends[0], ends[1], tuple(dict.fromkeys(moves)))


def followed_path(topology: Topology, overlay: Overlay, colour: int, source: int, dest: int) -> MessagePath:
    """Follow a message. If a failure replaces the tables, a computed next hop that equals a row does not name it."""
    path = walk(overlay, colour, source, dest)
    has_failure = overlay.failed_link[colour].any() or overlay.failed_broker[colour].any()
    if has_failure and topology.protocol == "tables" and topology.heals and topology.recovery_rows is None:
        return replace(path, rows=(NO_ROW,) * len(path.rows))
    return path

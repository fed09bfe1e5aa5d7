"""Gives each pair of brokers its own connection, if the written links of a product share a ``connection`` name.

A bridge has one peer at a time. ``{from: gw, to: [main, backup], connection: uplink}`` is therefore two bridges.
Each has its own queue and fails alone, and split horizon does not apply between them.
Without a product, the name keeps joining all its links, because that is how a file describes the mesh of a cluster.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace

from momlint.base.components import connected
from momlint.model.topology.resolved import Link, Topology


def separate_bridges(topology: Topology, written: int) -> None:
    """Rename each bridge that shares its ``connection`` with another bridge, as in ``uplink (gw->main)``.

    The documents from number `written` on come from configuration files. Call this after the scenarios are resolved,
    so that the written name still stands for all its links there.
    """
    if topology.product is None or topology.protocol != "relay":
        return
    links = list(topology.links)
    by_name: dict[str, list[int]] = defaultdict(list)
    for number, link in enumerate(links):
        is_from_product = link.place.document >= written or link.kind is not None or link.written_id is not None
        if link.connection is not None and not is_from_product:
            by_name[link.connection].append(number)
    for shared_name, numbers in by_name.items():
        bridges = _bridges(links, numbers)
        if len(bridges) == 1:
            continue
        for bridge in bridges:
            # The id alone could be the name of another connection.
            name = f"{shared_name} ({links[min(bridge)].id})"
            for number in bridge:
                links[number] = replace(links[number], connection=name)
    topology.links = links


def _bridges(links: Sequence[Link], numbers: Sequence[int]) -> list[list[int]]:
    """Group some links by their ends. The links of one ``choice`` are the addresses of one bridge."""
    first_by_ends: dict[frozenset[int], int] = {}
    first_by_choice: dict[tuple[int, str], int] = {}
    joined = []
    for number in numbers:
        link = links[number]
        joined.append((number, first_by_ends.setdefault(frozenset((link.tail, link.head)), number)))
        if link.choice is not None:
            joined.append((number, first_by_choice.setdefault((link.tail, link.choice.group), number)))
    return list(connected(numbers, joined))

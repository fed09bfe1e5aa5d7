"""Orders the rows of ``routing.tables`` that can apply to one broker and destination.

A broker follows the first row that is not withdrawn. Without ``static_rows: withdraw``, there is only one.
"""

from __future__ import annotations

from collections.abc import Collection

from momlint.model.topology.resolved import Topology


def hidden_rows(topology: Topology) -> dict[tuple[int, int], list[int]]:
    """Return the indices of the wider rows behind each destination and broker, narrowest first."""
    ranked: dict[tuple[int, int], list[tuple[int, int]]] = {}
    for index, row in enumerate(topology.table_rows):
        for hidden in row.hidden:
            ranked.setdefault((hidden.broker, row.location), []).append((hidden.depth, index))
    return {entry: [index for _, index in sorted(rows)] for entry, rows in ranked.items()}


def rows_naming(topology: Topology, edges: Collection[int]) -> dict[int, dict[int, list[int]]]:
    """Return the indices of the rows that name some edges, by edge and then by transit broker, narrowest first.

    Any destination except the default, ``*``, names the brokers that it matches.
    """
    ranked: dict[tuple[int, int], dict[int, int]] = {}
    for index, row in enumerate(topology.table_rows):
        if not topology.brokers[row.location].transit:
            continue
        claims = [(dest, 0, position) for dest, position in zip(row.destinations, row.destination_index, strict=True)]
        for dest, depth, position in (*claims, *row.hidden):
            if dest in edges and position not in row.default_index:
                ranked.setdefault((dest, row.location), {}).setdefault(depth, index)
    rows: dict[int, dict[int, list[int]]] = {}
    for (edge, location), by_depth in ranked.items():
        rows.setdefault(edge, {})[location] = [by_depth[depth] for depth in sorted(by_depth)]
    return rows

"""Compare planned tables with the published three-broker example of pre-calculated routing tables.

The expected values come from the source publications that the documentation credits.
"""

from __future__ import annotations

from itertools import count
from pathlib import Path

import numpy as np

from momlint.model.routed.recovery_tables import RecoveryTable, table_of_rows
from momlint.model.topology import load_source
from momlint.plan.recovery.tables import look_up, neighbour_counts, plan, row_bound, sizes
from momlint.prove.routed.recovery.colours import FailedElements
from momlint.prove.routed.recovery.tables import uncondense
from momlint.source import read_source
from tests.prove.routed.recovery.topologies import expand, triangle

#: Colour → the ends of the failed link.
COLOURS = {"1": (), "2": (1, 2), "3": (1, 3), "4": (2, 3)}

#: Broker → colour → destination → next hop.
PLAIN = {
    1: {1: {2: 2, 3: 3}, 2: {2: 3, 3: 3}, 3: {2: 2, 3: 2}, 4: {2: 2, 3: 3}},
    2: {1: {1: 1, 3: 3}, 2: {1: 3, 3: 3}, 3: {1: 1, 3: 3}, 4: {1: 1, 3: 1}},
    3: {1: {1: 1, 2: 2}, 2: {1: 1, 2: 2}, 3: {1: 2, 2: 2}, 4: {1: 1, 2: 1}},
}

#: Broker → row address → (destination, next hop, colours).
SUPER = {
    1: [(2, 2, {1, 3, 4}), (3, 3, {1, 2, 4}), (2, 3, {2}), (3, 2, {3})],
    2: [(1, 1, {1, 3, 4}), (1, 3, {2}), (3, 3, {1, 2, 3}), (3, 1, {4})],
    3: [(1, 1, {1, 2, 4}), (2, 2, {1, 2, 3}), (1, 2, {3}), (2, 1, {4})],
}

#: Look-up arrays. Rows are destinations 1 … 3, and columns are colours 1 … 4.
LOOK_UP = {
    1: [[1, 1, 1, 1], [2, 3, 2, 2], [3, 3, 2, 3]],
    3: [[1, 1, 2, 1], [2, 2, 2, 1], [3, 3, 3, 3]],
}


def rows_of(table: RecoveryTable, broker: int) -> list[tuple[int, int, set[int]]]:
    return [
        (int(table.to[row]) + 1, int(table.via[row]) + 1, {colour + 1 for colour in table.colours_of(row).tolist()})
        for row in np.flatnonzero(table.broker == broker - 1).tolist()
    ]


def test_colours_are_numbered_as_published() -> None:
    topology = triangle()
    made = {colour.name: colour.failure for colour in plan(topology).colours}
    for name, ends in COLOURS.items():
        links = tuple(i for i, link in enumerate(topology.links) if ends == (link.tail + 1, link.head + 1))
        assert made[name] == FailedElements(links)
    assert len(made) == 4


def test_plain_tables_equal_the_published_ones() -> None:
    found = expand(plan(triangle()).table())
    printed = {
        (broker - 1, to - 1, colour - 1): via - 1
        for broker, by_colour in PLAIN.items()
        for colour, table in by_colour.items()
        for to, via in table.items()
    }
    assert {key: hop for key, ((_, hop),) in found.items()} == printed


def test_super_tables_equal_the_published_ones_row_by_row() -> None:
    table = plan(triangle()).table()
    assert rows_of(table, 1) == SUPER[1]
    assert rows_of(table, 3) == SUPER[3]


def test_the_super_table_of_broker_2_has_the_published_rows() -> None:
    # The published table of broker 2 is sorted by destination instead of by first colour.
    rows = rows_of(plan(triangle()).table(), 2)
    assert sorted(rows, key=lambda row: row[0]) == SUPER[2]
    appended = []
    for colour in sorted(PLAIN[2]):
        appended += [(to, via) for to, via in PLAIN[2][colour].items() if (to, via) not in appended]
    assert [row[:2] for row in rows] == appended


def test_look_up_arrays_equal_the_published_ones() -> None:
    table = plan(triangle()).table()
    for broker, printed in LOOK_UP.items():
        found = look_up(table, broker - 1, 3)
        assert (found.next_hop + 1).tolist() == printed
        for to, line in enumerate(found.address.tolist()):
            for colour, address in enumerate(line):
                if to == broker - 1:
                    assert address == 0
                else:
                    row = SUPER[broker][address - 1]
                    assert row[0] == to + 1
                    assert row[1] == printed[to][colour]
                    assert colour + 1 in row[2]


def test_sizes_match_the_formulas() -> None:
    made = plan(triangle())
    o = made.overlay
    near = neighbour_counts(3, o.arc_tail, o.arc_head)
    assert row_bound(3, near).tolist() == [4, 4, 4]  # (3 - 1) x 2
    found = sizes(made.table(), 3, near)
    assert found.rows.tolist() == [4, 4, 4]
    assert found.plain_tables == 3 + 1  # links + 1
    assert found.plain_entries == (3 * 2 // 2 + 1) * (3 - 1)  # (N × degree / 2 + 1)(N - 1)
    assert found.listed.tolist() == [8, 8, 8]


def test_swapped_next_hops_are_detected() -> None:
    """Swap broker 3's next hops for destination 1 in colours 2 and 3.

    Exactly these two entries then differ from the super table. The entry in colour 3 uses the failed link 1-3.
    """
    slipped = {colour: dict(table) for colour, table in PLAIN[3].items()}
    slipped[2][1], slipped[3][1] = PLAIN[3][3][1], PLAIN[3][2][1]
    made = plan(triangle())
    found = expand(made.table())
    differing = [
        (colour, to)
        for colour, table in slipped.items()
        for to, via in table.items()
        if found[2, to - 1, colour - 1][0][1] != via - 1
    ]
    assert differing == [(2, 1), (3, 1)]
    assert COLOURS["3"] == (slipped[3][1], 3)


def test_the_example_rows_are_read_back(tmp_path: Path) -> None:
    text = "momlint: 1\nbrokers: {1: , 2: , 3: }\nlinks: [{between: [1, 2]}, {between: [1, 3]}, {between: [2, 3]}]\n"
    text += "failures:\n  colours: {1: [], 2: [1--2], 3: [1--3], 4: [2--3]}\n  recovery:\n"
    for broker, rows in SUPER.items():
        text += f"    {broker}:\n"
        for to, via, colours in rows:
            text += f"      - {{to: {to}, via: {via}, colours: {sorted(colours)}}}\n"
    (loaded,) = load_source(read_source(text.encode(), "triangle.yaml"))
    assert loaded.topology is not None
    assert not loaded.problems
    rows_given = loaded.topology.recovery_rows
    assert rows_given is not None
    table = table_of_rows(rows_given, 4)
    entries = uncondense(table, 3, 0)
    assert not entries.clashes.used.size
    assert not entries.missing.rows
    by_row = count()
    for broker, rows in SUPER.items():
        for to, via, colours in rows:
            row = next(by_row)
            assert table.position[row] == row
            for colour in colours:
                key = ((colour - 1) * 3 + to - 1) * 3 + broker - 1
                at = np.searchsorted(entries.delta_key, key)
                if at < entries.delta_key.size and entries.delta_key[at] == key:
                    assert (entries.delta_next[at], entries.delta_row[at]) == (via - 1, row)
                else:
                    assert entries.base[to - 1, broker - 1] == via - 1
                    assert entries.base_row[to - 1, broker - 1] == row

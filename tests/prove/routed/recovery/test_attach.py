"""Test topologies that load their recovery tables with ``recovery: {file: …}``."""

from __future__ import annotations

from pathlib import Path

import numpy as np
import pytest

from momlint.findings import Position, Span
from momlint.model.recovery.read import attach_recovery
from momlint.model.routed.recovery_tables import FileRows
from momlint.model.topology import LoadedTopology, load_source, read_file
from momlint.plan.recovery.tables import plan
from momlint.plan.recovery.write import failures_yaml, write_recovery
from momlint.prove.routed.next_hops.build import build_overlay
from tests.prove.routed.recovery.topologies import triangle

HEAD = """\
momlint: 1
brokers: {1: , 2: , 3: }
links: [{between: [1, 2]}, {between: [1, 3]}, {between: [2, 3]}]
"""
COLOURS = "  colours: {1: [], 2: [1--2], 3: [1--3], 4: [2--3]}\n"


def load(path: Path) -> LoadedTopology:
    (loaded,) = load_source(read_file(str(path)))
    attach_recovery(loaded)
    return loaded


@pytest.mark.parametrize("ending", ["csv", "parquet"])
@pytest.mark.parametrize("form", ["listed", "except"])
# a table file equals inline tables
def test_a_plan_in_a_file_is_the_plan_in_the_yaml(tmp_path: Path, ending: str, form) -> None:
    topology = triangle()
    made = plan(topology)
    table = made.table()
    (tmp_path / "inline.yaml").write_text(HEAD + "".join(failures_yaml(topology, made.colours, table, form=form)))
    (tmp_path / "filed.yaml").write_text(HEAD + "".join(failures_yaml(topology, made.colours, None, f"rows.{ending}")))
    names = [colour.name for colour in made.colours]
    write_recovery(str(tmp_path / f"rows.{ending}"), table, ["1", "2", "3"], names, form)
    inline, filed = load(tmp_path / "inline.yaml"), load(tmp_path / "filed.yaml")
    assert inline.problems == filed.problems == []
    assert inline.topology is not None
    assert filed.topology is not None
    from_inline, from_file = build_overlay(inline.topology), build_overlay(filed.topology)
    for field in ("base", "base_row", "delta_key", "delta_next", "delta_row", "failed_link"):
        assert np.array_equal(getattr(from_inline, field), getattr(from_file, field)), field
    rows = filed.topology.recovery_rows
    assert isinstance(rows, FileRows)
    assert inline.topology.recovery_rows is not None
    for row, given in zip(rows, inline.topology.recovery_rows, strict=True):
        assert (row.location, row.destination, row.via) == (given.location, given.destination, given.via)
        assert set(row.colours) ^ (set(range(4)) if row.inverted else set()) == set(given.colours) ^ (
            set(range(4)) if given.inverted else set()
        )
    assert rows.table_places() == {row.location: row.table_place for row in rows}
    assert [row.place.path for row in rows[2:4]] == ([(4,), (5,)] if ending == "csv" else [(3,), (4,)])
    file, span, _ = filed.locate(rows[2].place)
    assert file.endswith(f"rows.{ending}")
    line = "1,2,3,2" if form == "listed" else "1,2,3,2,"
    start = Position(4, 1) if ending == "csv" else Position(3, 1)
    assert span == Span(start, Position(start.line, 1 + len(line) if ending == "csv" else 1))


def test_problems_have_locations(tmp_path: Path) -> None:
    (tmp_path / "rows.csv").write_text("broker,to,via,colours\n1,2,2,1 9\n1,3,3,9\n7,1,1,1\n")
    path = tmp_path / "a.yaml"
    path.write_text(HEAD + "failures:\n" + COLOURS + "  recovery: {file: rows.csv}\n")
    loaded = load(path)
    rows = str(tmp_path / "rows.csv")
    assert [(p.code, p.message, p.file, p.span) for p in loaded.problems] == [
        ("MOM102", "scenario `9` is not declared (in 2 lines)", rows, Span(Position(2, 1), Position(2, 10))),
        ("MOM104", "broker `7` is not declared", rows, Span(Position(4, 1), Position(4, 8))),
    ]
    assert loaded.topology is not None
    assert "failures.recovery" in loaded.topology.incomplete


def test_a_missing_file_is_reported_at_its_reference(tmp_path: Path) -> None:
    path = tmp_path / "a.yaml"
    path.write_text(HEAD + "failures:\n" + COLOURS + "  recovery: {file: rows.parquet}\n")
    loaded = load(path)
    (problem,) = loaded.problems
    assert problem.message == f"`{tmp_path}/rows.parquet` cannot be read: no such file or directory"
    assert (problem.file, problem.span.start) == (str(path), Position(6, 20))
    assert loaded.topology is not None
    assert loaded.topology.incomplete >= {"failures.recovery"}
    assert loaded.topology.recovery_rows is not None
    assert len(loaded.topology.recovery_rows) == 0


def test_a_table_file_needs_declared_colours(tmp_path: Path) -> None:
    path = tmp_path / "a.yaml"
    path.write_text(HEAD + "failures:\n  recovery: {file: rows.csv}\n")
    loaded = load(path)
    (problem,) = loaded.problems
    assert problem.message == "`recovery` names failure scenarios, but the topology declares none"
    assert problem.span.start == Position(5, 3)


def test_rows_with_except_in_the_yaml(tmp_path: Path) -> None:
    path = tmp_path / "a.yaml"
    recovery = "  recovery:\n    1:\n      - {to: 2, via: 2, except: [2, x]}\n      - {to: 3, via: 3, except: []}\n"
    path.write_text(HEAD + "failures:\n" + COLOURS + recovery)
    loaded = load(path)
    assert [(p.message, p.span.start) for p in loaded.problems] == [
        ("scenario `x` is not declared", Position(8, 37)),
    ]
    assert loaded.topology is not None
    assert loaded.topology.recovery_rows is not None
    assert [(row.colours, row.inverted) for row in loaded.topology.recovery_rows] == [((1,), True), ((), True)]


@pytest.mark.parametrize(
    ("row", "message", "column"),
    [
        ("{to: 2, via: 2, colours: [1], except: [2]}", "row 1 of broker `1` has both `colours` and `except`", 39),
        ("{to: 2, via: 2}", "row 1 of broker `1` lacks `colours`", 9),
    ],
)
def test_a_row_has_one_set_of_colours(tmp_path: Path, row: str, message: str, column: int) -> None:
    path = tmp_path / "a.yaml"
    path.write_text(HEAD + "failures:\n" + COLOURS + f"  recovery:\n    1:\n      - {row}\n")
    loaded = load(path)
    assert [(p.code, p.message, p.span.start) for p in loaded.problems] == [("MOM102", message, Position(8, column))]

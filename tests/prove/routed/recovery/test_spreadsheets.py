"""Test CSV recovery tables that are saved by, or opened in, a spreadsheet."""

from __future__ import annotations

import csv
from pathlib import Path

import pytest

from momlint.base.errors import UsageError
from momlint.model.recovery.read import read_recovery
from momlint.plan.recovery.tables import plan
from momlint.plan.recovery.write import write_recovery
from tests.prove.routed.recovery.topologies import expand, triangle


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16", "utf-16-le", "utf-16-be", "utf-32"])
@pytest.mark.parametrize(
    ("text", "line"),
    [
        ("broker,to,via,colours\n,,,\n  \na,b,c,2\n,,,,,\n", 4),
        ("BROKER,To,Via,Except\r\na,b,c,1\r\n", 2),
        ("broker,to,via,colours,To\na,b,c,2,a comment\n", 2),
        ("sep=;\nbroker;to;via;colours\na;b;c;2\n", 3),
        ("Routes, March\t\t\t\n\nbroker\tto\tvia\tcolours\na\tb\tc\t2\n", 4),
    ],
)
def test_spreadsheet_layouts(text: str, line: int, encoding: str, tmp_path: Path) -> None:
    path = tmp_path / "tables.csv"
    path.write_bytes(text.encode(encoding))
    found = read_recovery(str(path), ["a", "b", "c"], ["1", "2"])
    assert found.problems == []
    assert expand(found.table) == {(0, 1, 1): [(0, 2)]}
    assert found.table.position.tolist() == [line]


def test_a_row_above_the_header_is_not_skipped(tmp_path: Path) -> None:
    path = tmp_path / "tables.csv"
    path.write_text("a,b,b,1\nbroker,to,via,colours\n")
    (problem,) = read_recovery(str(path), ["a", "b"], ["1"]).problems
    assert (problem.code, problem.position) == ("MOM102", 1)


def test_names_are_not_written_as_formulas(tmp_path: Path) -> None:
    path, table = tmp_path / "tables.csv", plan(triangle()).table()
    brokers, colours = ["=1+1", "@a", "\t-b"], ["+1", "=A1", "-1+2", "@x"]
    write_recovery(str(path), table, brokers, colours)
    cells = [cell for row in csv.reader(path.read_text().splitlines()) for cell in row]
    assert not [cell for cell in cells if cell.lstrip().startswith(tuple("=+-@"))]
    assert expand(read_recovery(str(path), brokers, colours).table) == expand(table)


def test_names_that_would_share_a_cell_are_rejected(tmp_path: Path) -> None:
    with pytest.raises(UsageError, match="differ only in quotes"):
        write_recovery(str(tmp_path / "tables.csv"), plan(triangle()).table(), ["=a", '"=a"', "b"], list("1234"))
    assert not list(tmp_path.iterdir())

"""Check fixes for CSV routes, missing colours and failover targets against networkx."""

from __future__ import annotations

import csv
import io
import random
import re
from pathlib import Path

import networkx as nx
import pytest
import yaml

from momlint.checking import Options
from momlint.tools.fixing.fixer import Fixer
from tests.rules.routed.recovery_topologies import Recovery, Row
from tests.support.budget import seeds
from tests.support.checking import lint_files
from tests.tools.fixing.damaged_tables import RouteOracle, changed_rows, damaged, fix, random_plan, rows_of

HEADERS = {",": "broker,to,via,colours", ";": "to;broker;colours;via;note"}


def csv_of(rows: list[Row], delimiter: str, line_end: str) -> str:
    lines = [HEADERS[delimiter]]
    for row in rows:
        cells = {"broker": row.broker, "to": row.to, "via": row.via, "note": '"a ""note"""'}
        cells["colours"] = (" " if delimiter == "," else ", ").join(map(str, row.colours))
        lines.append(delimiter.join(str(cells[name]) for name in HEADERS[delimiter].split(delimiter)))
    return line_end.join(lines) + line_end


def rows_in(text: str, delimiter: str) -> list[Row]:
    read = csv.DictReader(io.StringIO(text), delimiter=delimiter)
    return [
        Row(
            int(record["broker"]),
            int(record["to"]),
            int(record["via"]),
            [int(c) for c in re.findall(r"\d+", record["colours"])],
        )
        for record in read
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("delimiter", "line_end"), [(",", "\n"), (";", "\r\n")])
@pytest.mark.sample(1)
def test_routes_in_csv_are_fixed(
    delimiter: str, line_end: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    rng = random.Random(5)
    correct = 0
    for (recovery, oracle, kinds), _ in zip(damaged(rng, 2, most=5), range(8), strict=False):
        head = recovery.text().partition("  recovery:")[0]
        Path("estate.yaml").write_text(f"{head}  recovery: {{file: tables.csv}}\n")
        before = csv_of(recovery.rows, delimiter, line_end)
        Path("tables.csv").write_bytes(before.encode())
        (fixed,) = Fixer(Options()).fix(["estate.yaml"])
        assert set(fixed.contents) <= {"tables.csv"}
        after = fixed.contents.get("tables.csv", before.encode()).decode()
        rows = rows_in(after, delimiter)
        correct += oracle.is_right(rows)
        assert changed_rows(recovery.rows, rows) == fixed.rows <= 2, kinds
        assert after.count(line_end) == after.count("\n"), "lines end as they did"
        assert after.splitlines()[0] == HEADERS[delimiter]
        Path("tables.csv").write_bytes(after.encode())
        codes = [finding.code for finding in lint_files(["estate.yaml"], Options(ignore=("MOM5", "MOM407"))).findings]
        assert codes == [] or not oracle.is_right(rows)
    assert correct >= 6


@pytest.mark.slow
def test_csv_with_a_title_and_capitalised_header_is_fixed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("topology.yaml").write_text(
        "momlint: 1\nbrokers: {a: , b: , c: }\nlinks: [{between: [a, b]}, {between: [b, c]}]\n"
        "topics: {t: {publishers: [a], subscribers: [c]}}\n"
        "failures: {colours: {up: []}, recovery: {file: tables.csv}}\n"
    )
    correct = b"Recovery routes\nBroker;To;Via;Colours\na;c;b;up\nb;c;c;up\n"
    Path("tables.csv").write_bytes(correct.replace(b"b;c;c", b"b;c;a"))
    (result,) = Fixer(Options()).fix(["topology.yaml"])
    assert result.contents == {"tables.csv": correct}


def without_a_colour(recovery: Recovery, rng: random.Random) -> tuple[str, int]:
    """Return correct tables with one colour removed, and that colour."""
    colour = rng.choice(sorted(recovery.failures)[1:])
    lines = []
    for line in recovery.text().splitlines():
        found = re.search(r"colours: \[([0-9, ]+)\]", line)
        if found is None:
            lines.append(line)
        else:
            kept = [number for number in found[1].split(", ") if int(number) != colour]
            if not kept:
                continue
            lines.append(line.replace(found[0], f"colours: [{', '.join(kept)}]"))
    text = "\n".join(lines) + "\n"
    failures = yaml.safe_load(text)["failures"]["colours"]
    assert colour in failures
    declared = re.search(rf"(?m)^ +{colour}: .*\n|, {colour}: \[[^\]]*\]", text)
    assert declared is not None
    return text.replace(declared[0], "", 1), colour


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_a_colour_is_added(block: int) -> None:
    rng = random.Random(70 + block)
    for _ in range(5):
        recovery = random_plan(rng, most=5)
        oracle = RouteOracle(recovery)
        text, colour = without_a_colour(recovery, rng)
        assert colour not in yaml.safe_load(text)["failures"]["colours"]
        fixed, after = fix(text)
        failures = yaml.safe_load(after)["failures"]["colours"]
        assert {str(name): value for name, value in failures.items()} == {
            str(name): value for name, value in yaml.safe_load(recovery.text())["failures"]["colours"].items()
        }
        assert oracle.is_right(rows_of(after))
        assert "MOM402" in [finding.code for finding in fixed.gone]
        again, same = fix(after)
        assert (again.contents, same) == ({}, after)


TAKEOVER = """\
momlint: 1
brokers: {1: , 2: , 3: , 4: }
links:
  - {between: [1, 2]}
  - {between: [2, 3]}
  - {between: [3, 4]}
  - {between: [4, 1]}
topics:
  t: {publishers: [1], subscribers: [3]}
routing: {protocol: shortest-path}
failures:
  tolerate: {brokers: 1}
  takeover:
"""
ENTRIES = {
    "nobody": ("    1: 2  # its neighbour\n", "    1: 2  # its neighbour\n    3: 2\n"),
    "itself": ("    1: 2\n    3: [3, 4]  # not itself\n", "    1: 2\n    3: [4]  # not itself\n"),
    "itself alone": ("    1: 2\n    3: 3\n", "    1: 2\n    3: 2\n"),
}


@pytest.mark.parametrize("name", ENTRIES)
def test_failover_targets_are_fixed(name: str) -> None:
    wrong, right = ENTRIES[name]
    fixed, after = fix(TAKEOVER + wrong)
    assert after == TAKEOVER + right
    assert [finding.code for finding in fixed.gone] == ["MOM409"]
    # If either broker fails, its failover target can reach the other broker.
    ring = nx.cycle_graph([1, 2, 3, 4])
    adopters = yaml.safe_load(after)["failures"]["takeover"]
    for failed, other in ((1, 3), (3, 1)):
        left = ring.copy()
        left.remove_node(failed)
        named = adopters[failed] if isinstance(adopters[failed], list) else [adopters[failed]]
        assert nx.has_path(left, named[0], other)

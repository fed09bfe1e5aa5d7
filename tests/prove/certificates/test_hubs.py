"""Test the certificates of format 6, which cover only the paths between the hubs of edges with ``uplinks: one``."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.prove.certificates.altering import changed
from tests.prove.certificates.models import decode, encode
from tests.support.commands import Run

pytestmark = pytest.mark.usefixtures("empty_folder")

STORED = Path(__file__).with_name("stored")
FLEET = """momlint: 1
routing: {{uplinks: one, {routing}}}
brokers: {{north: , south: , "shop-{{n}}": {{for_each: {{n: 1..{edges}}}, transit: false}}}}
links: [[north, south], ["shop-*", north], ["shop-*", south]]
topics: {{prices: {{publishers: [north], subscribers: ["shop-*"]}}}}
"""
ROW = "tables: {north: {south: [south]}}"


def certify(run: Run, edges: int, routing: str = ROW) -> Path:
    Path("t.yaml").write_text(FLEET.format(edges=edges, routing=routing))
    result = run("check", "--engine", "graph", "--certificate", "t.cert", "t.yaml")
    assert result.code == 0, result.err
    return Path("t.cert")


@pytest.mark.parametrize("routing", [ROW, "after_failure: keep", f"protocol: tables, {ROW}"])
@pytest.mark.parametrize("edges", [1, 2, 40, 120])
def test_a_certificate_is_written_at_every_size(run: Run, edges: int, routing: str) -> None:
    assert certify(run, edges, routing).read_text().startswith('{"momlint-certificate": 6}\n')
    assert run("verify", "t.cert").code == 0


def test_a_wrong_cost_between_two_hubs_is_refused(run: Run) -> None:
    def lengthen(record: dict) -> None:
        costs = decode(record["walks"]["base"])
        costs[1 * 3 + 0] += 1  # From `north` to `south`, among three brokers.
        record["walks"]["base"] = encode(costs)

    changed(certify(run, 1), lengthen)
    result = run("verify", "t.cert")
    assert result.code == 1
    assert "from `north` to `south` do not arrive at the claimed cost" in result.out + result.err


@pytest.mark.parametrize("leaves", ["required", None])
def test_the_record_does_not_pass_for_one_that_covers_the_edges(run: Run, leaves: str | None) -> None:
    changed(certify(run, 2), lambda record: record.update(leaves=leaves) if leaves else record.pop("leaves"))
    assert run("verify", "t.cert").code == 1


@pytest.mark.parametrize(("name", "version"), [("leaves.cert", 5), ("hubs.cert", 6)])
def test_a_stored_certificate_verifies(run: Run, name: str, version: int) -> None:
    assert (STORED / name).read_text().startswith(f'{{"momlint-certificate": {version}}}\n')
    assert run("verify", str(STORED / name)).code == 0

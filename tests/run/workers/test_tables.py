"""Test that checking recovery tables in blocks gives the same report as checking them as a whole."""

from __future__ import annotations

import gc
import random
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

import pyarrow as pa
import pyarrow.parquet as pq
import pytest

from momlint.checking import FleetServices, Options, merge
from momlint.model.recovery import read as attach
from momlint.model.routed.excerpt import RowGroup
from momlint.model.routed.overlay import Overlay
from momlint.run.workers import recovery_jobs
from momlint.run.workers.divided import Parts
from momlint.run.workers.files import check_on_worker
from momlint.run.workers.recovery_jobs import CheckBlocks, TableLayout, blocks_of
from momlint.run.workers.spark_columns import batch, rows
from momlint.run.workers.work import UnitFault, Work
from momlint.source.garbage_collector import collector_paused
from tests.run.workers.gated import Copying
from tests.run.workers.reports import rendered
from tests.run.workers.topologies import write_planned
from tests.support.budget import seeds
from tests.support.checking import check_files, lint_files

FILE = "planned.mom.yaml"


class ThroughColumns:
    """Runs units in this process, and passes their results through Arrow columns. It loses the blocks in `lost`."""

    def __init__(self, workers: int = 2, lost: Sequence[int] = ()) -> None:
        self.workers, self.lost = workers, lost

    def workers_for(self, seconds: float) -> int:
        return self.workers

    def run(self, work: Work[Any], seconds: Sequence[float]) -> Iterator[Any]:
        results = [work.run(unit) for unit in range(work.units)]
        if isinstance(work, CheckBlocks):
            for unit in self.lost:
                results[unit] = work.undecided(unit, UnitFault("crash", "its process died", ""))
        table = pa.Table.from_batches([batch(work.result_type, [*enumerate(results)])])
        return (result for _, result in rows(work.result_type, table))


@pytest.fixture(autouse=True)
def small_blocks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(recovery_jobs, "SHARD_SECONDS", 20 * recovery_jobs.ROUTE_SECONDS)


def random_topology(rng: random.Random) -> str:
    """Return a connected topology with bridges, and at random with topics, budgets and a non-transit broker."""
    n = rng.randint(5, 9)
    links = {(rng.randrange(at), at) for at in range(1, n)}
    links |= {tuple(sorted(rng.sample(range(n), 2))) for _ in range(n - 1)}
    stub = rng.choice([None, None, None, n - 1])
    lines = ["momlint: 1", "brokers:", *(f"  b{at}: {{transit: {str(at != stub).lower()}}}" for at in range(n))]
    lines.append("links:")
    lines += [f"  - {{between: [b{a}, b{b}], cost: {rng.randint(1, 2)}, latency_ms: 1}}" for a, b in sorted(links)]
    if rng.random() < 0.6:
        lines.append("topics:")
        for topic in range(rng.randint(1, 8)):
            source, dest = rng.sample(range(n), 2)
            budget = rng.choice(["", "", "", ", max_hops: 2", ", max_latency_ms: 2"])
            lines.append(f"  t{topic}: {{publishers: [b{source}], subscribers: [b{dest}]{budget}}}")
    tolerate = rng.choice(["single-link", "single-link", "{links: 0, brokers: 1}"])
    return "\n".join([*lines, f"failures: {{tolerate: {tolerate}}}", ""])


def damage(rng: random.Random, routes: list[dict[str, Any]]) -> None:
    """Make one random mistake in the routes."""
    route, other = rng.choice(routes), rng.choice(routes)
    own = [candidate for candidate in routes if candidate["broker"] == route["broker"]]
    match rng.randrange(8):
        case 0:
            route["via"] = other["via"]
        case 1 | 2:
            route["via"] = rng.choice(own)["via"]
        case 3:
            routes.remove(route)
        case 4:
            routes.append({**route, "via": rng.choice(own)["via"]})
        case 5:
            route["colours"], route["except"] = other["colours"], other["except"]
        case 6:
            routes[:] = [candidate for candidate in routes if candidate not in own or rng.random() < 0.2]
        case 7:  # Colour 2 loses all its routes.
            for candidate in routes:
                if candidate["except"] is None:
                    candidate["colours"] = [name for name in candidate["colours"] if name != "2"]
                elif "2" not in candidate["except"]:
                    candidate["except"] = [*candidate["except"], "2"]


def write_damaged(rng: random.Random) -> None:
    """Plan a random topology, and rewrite its tables with mistakes, by destination or in one file in random order."""
    parts = write_planned(Path(FILE), random_topology(rng))
    schema = pq.read_schema(parts[0])
    routes = [route for part in parts for route in pq.read_table(part).to_pylist()]
    for _ in range(rng.choice([0, 1, 1, 2, 4])):
        damage(rng, routes)
    if rng.random() < 0.3:
        rng.shuffle(routes)
    for part in parts:
        part.unlink()
    pq.write_table(pa.Table.from_pylist(routes, schema), parts[0], row_group_size=rng.choice([10, 1000]))


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
def test_blocks_give_the_same_report(seed: int) -> None:
    rng = random.Random(seed)
    write_damaged(rng)
    options = rng.choice(
        [Options(engine="graph")] * 5
        + [Options(), Options(engine="graph", sections=("transients",)), Options(select=("MOM4",))]
    )
    staged = check_files([FILE], options, ThroughColumns(rng.choice([1, 8])), min_seconds=0.0)
    expected = rendered(lint_files([FILE], options))
    assert rendered(staged) == expected
    # The lead of a divided check sends the routes that it has read.
    runner = Copying(rng.choice([1, 8]))
    sent = check_on_worker(FILE, options, FleetServices(Parts(runner, min_seconds=0.0)))
    assert rendered(merge([sent], options)) == expected
    assert runner.units["CheckRoutes"] > 1


RING = """\
momlint: 1
brokers: {a: , b: , c: , d: }
links: [{between: [a, b]}, {between: [b, c]}, {between: [c, d]}, {between: [d, a]}]
failures: {tolerate: single-link}
"""


def change_first_route(part: Path, **cells: str) -> None:
    routes = pq.read_table(part).to_pylist()
    routes[0].update(cells)
    pq.write_table(pa.Table.from_pylist(routes, pq.read_schema(part)), part)


@pytest.mark.slow
def test_the_last_stage_reads_only_the_faulty_destination(monkeypatch: pytest.MonkeyPatch) -> None:
    change_first_route(write_planned(Path(FILE), RING)[2], via="a")
    read, held = attach.read_destinations, []
    monkeypatch.setattr(attach, "read_destinations", lambda *given: held.append(given[2].tolist()) or read(*given))
    assert check_files([FILE], Options(engine="graph"), ThroughColumns(), min_seconds=0.0).summary.errors
    assert held == [[False, False, True, False]]


@pytest.mark.slow
@pytest.mark.parametrize("column", ["to", "via", None])
@pytest.mark.sample(1)
def test_invalid_tables_give_the_same_report(column: str | None) -> None:
    part = write_planned(Path(FILE), RING)[1]
    if column is None:
        part.write_bytes(part.read_bytes()[:-20])
    else:
        change_first_route(part, **{column: "x"})
    whole = lint_files([FILE], Options(engine="graph"))
    assert {finding.code for finding in whole.findings} & {"MOM102", "MOM104"}
    assert rendered(check_files([FILE], Options(engine="graph"), ThroughColumns(), min_seconds=0.0)) == rendered(whole)


@pytest.mark.slow
def test_a_lost_block_is_undecided() -> None:
    write_planned(Path(FILE), RING)
    report = check_files(
        [FILE], Options(select=("MOM403", "MOM405", "MOM901")), ThroughColumns(lost=[1]), min_seconds=0.0
    )
    assert [finding.code for finding in report.findings] == ["MOM901"]
    assert report.summary.undecided == 1


def test_blocks_follow_the_row_groups_and_then_split_the_colours() -> None:
    layout = TableLayout(0, 6, 4, (RowGroup("a", 0, 0, 30, 0, 2), RowGroup("b", 0, 30, 30, 3, 5)))
    halves = [range(3), range(3, 6)]
    assert blocks_of(layout, 30, 1) == [(dests, range(4)) for dests in halves]
    assert blocks_of(layout, 30, 2) == [(dests, colours) for dests in halves for colours in (range(2), range(2, 4))]


@pytest.mark.slow
def test_a_worker_frees_each_block_without_a_garbage_collection() -> None:
    def overlays() -> set[int]:
        return {id(value) for value in gc.get_objects() if type(value) is Overlay}

    write_planned(Path(FILE), RING)
    with collector_paused():
        before = overlays()
        assert recovery_jobs.check_tables([FILE], Options(), ThroughColumns(), 0.0)[FILE]
        assert overlays() <= before

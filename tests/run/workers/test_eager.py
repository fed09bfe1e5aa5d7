"""Test that ``--runner spark`` divides a small topology too, and that its report equals the serial one."""

from __future__ import annotations

import pytest

from momlint.base.read_cache import caching
from momlint.checking import Options
from momlint.checking.units import units_of
from momlint.run.workers import Serial
from momlint.run.workers.check import check_units, division_note
from momlint.run.workers.work import make_shards
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.support.checking import lint_files
from tests.support.paths import CHECKOUT


@pytest.mark.slow
@pytest.mark.parametrize(
    ("example", "kind"), [("first/topology.yaml", "destination and colour"), ("topologies/relayed/plant.yaml", "topic")]
)
def test_a_small_topology_is_divided(example: str, kind: str) -> None:
    paths, options, runner = [str(CHECKOUT / "examples" / example)], Options(), Watching(Serial())
    with caching():
        report = check_units(units_of(paths, options.workspace(), supplements=True), options, runner, is_eager=True)
    assert rendered(report) == rendered(lint_files(paths, options))
    assert any(job.sharded_by == kind and job.units > 1 for job in runner.jobs)
    assert all(job.sharded_by != "file" for job in runner.jobs)


def test_the_note_names_the_limit() -> None:
    assert "by file" not in division_note(4)
    assert "the 4 largest" in division_note(5)


def test_units_without_an_estimate_are_still_divided() -> None:
    assert make_shards([0.0, 0.0], workers=2) == [[0], [1]]

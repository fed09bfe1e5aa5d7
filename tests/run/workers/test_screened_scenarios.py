"""Tests that workers divide the screening of colours and of service levels, and give the serial report."""

import pytest

from momlint.checking import Options
from momlint.run.workers import ShardLimits
from momlint.run.workers.pool import Processes
from tests.prove.many_scenarios import BRIDGED, sites, standbys
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.support.checking import check_files, lint_files

pytestmark = pytest.mark.slow

TEXTS = {"colours": standbys(first_plant_has=2), "levels": sites(BRIDGED, single_site=7)}


@pytest.mark.parametrize("name", ["colours", pytest.param("levels", marks=pytest.mark.release)])
def test_a_pool_gives_the_serial_report(name, tmp_path):
    file = tmp_path / "topology.yaml"
    file.write_text(TEXTS[name])
    options = Options(ignore=("MOM501",), finds_root_causes=False, finds_corrections=False)
    with Processes(2, ShardLimits()) as pool:
        runner = Watching(pool)
        report = check_files([str(file)], options, runner, min_seconds=0)
    assert "ScreenFailures" in runner.names
    assert report.findings
    assert rendered(report) == rendered(lint_files([str(file)], options))

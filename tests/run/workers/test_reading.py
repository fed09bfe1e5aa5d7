"""Test the stage that reads standalone broker files, and the divided check of a large deployment."""

from __future__ import annotations

import contextvars
import pickle
from pathlib import Path

import pyarrow as pa
import pytest

from bench.deployments.edge_fleets import SHAPES, write_fleet
from momlint.base.read_cache import ReadCache
from momlint.checking import Options, merge
from momlint.checking.units import units_of
from momlint.readers.inputs.discovery.discover import discover
from momlint.readers.inputs.reading import outlines
from momlint.readers.products.registry import PRODUCTS
from momlint.run.workers import Processes, ShardLimits, spark_columns
from momlint.run.workers.check import read_on_workers
from momlint.run.workers.files import CheckFiles, ReadFiles
from momlint.run.workers.work import UnitFault
from tests.findings.masking.evaluated_inputs import FIRST, INPUTS, SECOND
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.support.checking import check_files, lint_files
from tests.support.paths import CHECKOUT
from tests.support.repositories import write


class ThroughArrow:
    """Runs jobs in this process as Spark does: without the driver's cache, and with results in Arrow columns."""

    def workers_for(self, seconds):
        return 2

    def run(self, work, seconds):
        sent = pickle.loads(pickle.dumps(work))
        results = [contextvars.Context().run(sent.run, unit) for unit in range(work.units)]
        table = pa.Table.from_batches([spark_columns.batch(work.result_type, [*enumerate(results)])])
        return (result for _, result in spark_columns.rows(work.result_type, table))


def searched(folder) -> tuple[list[str], Options]:
    return discover([str(folder)]).files, Options(folders=(str(folder),))


@pytest.mark.slow
def test_outlines_from_workers_give_the_same_deployments() -> None:
    files, options = searched(CHECKOUT / "examples")
    expected, runner = units_of(files, options.workspace()), Watching(ThroughArrow())
    with ReadCache().active():
        read_on_workers(lambda _: runner, 0)
        assert units_of(files, options.workspace()) == expected
    assert len({kind for job in runner.jobs for block in job.blocks for kind in block.values()}) > len(PRODUCTS) / 2


@pytest.mark.parametrize("shape", [shape for shape in SHAPES if shape != "subscriptions"])
@pytest.mark.slow
@pytest.mark.sample(2)
def test_the_main_process_reads_no_broker_of_a_large_deployment(shape: str, tmp_path: Path, monkeypatch) -> None:
    files, options = searched(write_fleet(tmp_path, 6, shape))
    expected, runner = rendered(lint_files(files, options)), Watching(ThroughArrow())
    # The stage has its own reference to the function.
    monkeypatch.setattr(outlines, "read_outline", lambda *arguments: pytest.fail(f"the driver read {arguments}"))
    assert rendered(check_files(files, options, runner, large=0, min_seconds=1e-9)) == expected
    assert runner.names[0] == "ReadFiles"


@pytest.mark.slow
def test_the_driver_reads_the_files_of_a_lost_block(tmp_path: Path) -> None:
    class LosingFirstBlock(ThroughArrow):
        def run(self, work, seconds):
            first, *others = super().run(work, seconds)
            lost = isinstance(work, ReadFiles)
            return [work.undecided(0, UnitFault("crash", "the worker crashed", "")) if lost else first, *others]

    files, options = searched(write_fleet(tmp_path, 6, "loop"))
    report = check_files(files, options, LosingFirstBlock(), large=0, min_seconds=1e-9)
    assert [finding.code for finding in report.findings] == ["MOM801"]
    assert rendered(report) == rendered(lint_files(files, options))


@pytest.mark.slow
def test_a_file_that_no_worker_can_read_is_reported(tmp_path: Path) -> None:
    files, _ = searched(write_fleet(tmp_path, 2))
    (tmp_path / "edge1.conf").write_text((tmp_path / "edge1.conf").read_text() + "#" * 2000)
    options = Options(folders=(str(tmp_path),), max_bytes=1000)
    report = check_files(files, options, ThroughArrow(), large=0, min_seconds=0)
    assert "edge1.conf" in report.failures[0]
    assert rendered(report) == rendered(lint_files(files, options))


@pytest.mark.parametrize("name", INPUTS)
def test_workers_keep_evaluated_passwords_masked(name: str, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.chdir(tmp_path)
    write(INPUTS[name])
    files, options = searched(".")
    work = CheckFiles(tuple(units_of(files, options.workspace(), supplements=True)), options)
    report = merge(ThroughArrow().run(work, []), options)
    lines = "\n".join(line for lines in report.sources.values() for line in lines)
    assert "*" in lines
    assert FIRST not in lines
    assert SECOND not in lines


@pytest.mark.slow
def test_a_pool_reads_the_files(tmp_path: Path) -> None:
    files, options = searched(write_fleet(tmp_path, 6, "loop"))
    with Processes(2, ShardLimits()) as pool:
        runner = Watching(pool)
        assert rendered(check_files(files, options, runner, min_seconds=0)) == rendered(lint_files(files, options))
    assert type(runner.jobs[0]) is ReadFiles

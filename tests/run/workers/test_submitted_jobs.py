"""Compare large estates with their serial reports: in local mode, through spark-submit and through Spark Connect."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any

import pytest

from tests.run.workers.estates import bridged_estate, routed_estate
from tests.run.workers.processes import descendants
from tests.support.commands import without_progress
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

if TYPE_CHECKING:
    from momlint.run.workers.spark import OnSpark
    from tests.run.workers.cluster import Cluster

pytestmark = [
    pytest.mark.slow,
    pytest.mark.release,
    pytest.mark.skipif(sys.platform != "linux", reason="reads /proc"),
]

JOB = "import sys\nfrom momlint.cli import main\nsys.exit(main(sys.argv[1:]))\n"


class Estates:
    """Four estates and their serial report. `arguments` check them on Spark."""

    def __init__(self, folder: Path) -> None:
        from momlint.cli import main

        inputs = folder / "inputs"
        inputs.mkdir()
        for name, has_mistake in (("sound", False), ("wrong", True)):
            (inputs / f"routed-{name}.mom.yaml").write_text(routed_estate(400, has_mistake=has_mistake))
            (inputs / f"bridged-{name}.mom.yaml").write_text(bridged_estate(500, 4, has_mistake=has_mistake))
        self._report = folder / "report.json"
        check = ["check", str(inputs), "--no-cache", "--format", "json", "--output", str(self._report)]
        self.arguments = [*check, "--runner", "spark"]
        assert main([*check, "--jobs", "1"]) == 1
        self._expected = self._take_report()
        errors = [finding for finding in json.loads(self._expected)["findings"] if finding["severity"] == "error"]
        assert {Path(error["file"]).name for error in errors} == {"routed-wrong.mom.yaml", "bridged-wrong.mom.yaml"}

    def assert_serial_report(self, code: int, notes: str) -> None:
        assert code == 1, notes
        assert self._take_report() == self._expected
        assert " alone, because" not in notes
        (summary,) = re.findall(r"Spark ran \d+ shards: (.*)", notes)
        assert {"topic", "colour", "destination and colour"} <= set(re.findall(r"by ([^,]+)", summary))

    def _take_report(self) -> str:
        text = self._report.read_text()
        self._report.unlink()
        return text


@pytest.fixture(scope="module")
def estates(needs_spark: None, tmp_path_factory: pytest.TempPathFactory) -> Estates:
    return Estates(tmp_path_factory.mktemp("estates"))


def run_job(
    launcher: list[str], estates: Estates, folder: Path, meanwhile: Callable[[], None], **variables: str
) -> str:
    """Run the check as a job, compare its report and return its log. Call `meanwhile` until the job ends."""
    (folder / "job.py").write_text(JOB)
    log = folder / "job.log"
    environment = {**os.environ, "PYTHONPATH": str(CHECKOUT), **variables}
    command = [*launcher, "job.py", *estates.arguments]
    with log.open("w") as out, subprocess.Popen(command, cwd=folder, env=environment, stdout=out, stderr=out) as job:
        until = time.monotonic() + HANG_SECONDS
        try:
            while job.poll() is None and time.monotonic() < until:
                meanwhile()
                time.sleep(0.5)
        finally:
            job.kill()
    estates.assert_serial_report(job.returncode, log.read_text())
    return log.read_text()


def executor_killer(cluster: Cluster) -> Callable[[], None]:
    """Return a function that kills one executor, once that has started Python for its first shard."""
    killed = []

    def kill() -> None:
        for executor in cluster.executors():
            # These are pyspark's daemon, its worker and momlint's child.
            if not killed and len(descendants(executor)) >= 3:
                os.kill(executor, signal.SIGKILL)
                killed.append(executor)

    return kill


def test_local_mode(spark: OnSpark, estates: Estates, run: Any) -> None:
    ran = run(*estates.arguments)
    estates.assert_serial_report(ran.code, ran.err)


def test_spark_submit_with_a_killed_executor(estates: Estates, tmp_path: Path) -> None:
    from tests.run.workers.cluster import ENVIRONMENT, SUBMIT, SUBMIT_OPTIONS, Cluster

    with Cluster(tmp_path) as cluster:
        launcher = [SUBMIT, "--master", cluster.master, "--name", "nightly", *SUBMIT_OPTIONS]
        log = run_job(launcher, estates, tmp_path, executor_killer(cluster), **ENVIRONMENT)
    assert "Lost executor" in log
    assert "Registered app nightly" in (tmp_path / "master.log").read_text()


def test_spark_connect_without_java_on_the_client(connect_url: str, estates: Estates, tmp_path: Path) -> None:
    log = run_job([sys.executable], estates, tmp_path, lambda: None, SPARK_REMOTE=connect_url, JAVA_HOME=str(tmp_path))
    assert all(line.startswith("momlint: note: ") for line in without_progress(log).splitlines())

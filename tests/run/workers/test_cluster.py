"""Test the command line on Spark clusters, including killed workers and hanging shards."""

from __future__ import annotations

import json
import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ProcessPoolExecutor
from multiprocessing import get_context
from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from bench.topologies import catalogues
from momlint.checking import Options
from momlint.run.workers import ShardLimits
from momlint.run.workers.recovery_jobs import CheckBlocks
from tests.run.workers.gated import Watching
from tests.run.workers.hanging import HANGING, hanging_site
from tests.run.workers.processes import INTERRUPTIBLE, descendants
from tests.run.workers.registries import OPTIONS, registry
from tests.run.workers.reports import rendered
from tests.run.workers.topologies import planned, write_many
from tests.support.checking import check_files, lint_files
from tests.support.commands import without_progress
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS, scaled

if TYPE_CHECKING:
    from tests.run.workers.cluster import Cluster

pytestmark = [
    pytest.mark.slow,
    pytest.mark.release,
    pytest.mark.skipif(sys.platform != "linux", reason="reads /proc"),
]

COUNT = 200


@pytest.fixture(scope="module")
def cluster(needs_spark: None, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    from tests.run.workers.cluster import Cluster

    with Cluster(tmp_path_factory.mktemp("cluster")) as found:
        yield found


@pytest.fixture(scope="module")
def many(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("many")
    write_many(folder, COUNT)
    return folder


@pytest.fixture(scope="module")
def expected(many: Path) -> str:
    ran = check(many)
    assert ran.returncode == 1
    assert len(json.loads(ran.stdout)["findings"]) > COUNT / 20
    return ran.stdout


def command(*options: str) -> list[str]:
    return [sys.executable, "-m", "momlint", "check", ".", "--format", "json", *options]


def check(folder: Path, *options: str, **environment: str) -> subprocess.CompletedProcess[str]:
    root = str(CHECKOUT)
    environment = {**os.environ, "PYTHONPATH": root, **environment}
    ran = subprocess.run(
        command(*options),
        cwd=folder,
        capture_output=True,
        text=True,
        timeout=HANG_SECONDS,
        env=environment,
        check=False,
    )
    assert "Traceback" not in ran.stderr
    return ran


def hanging_workers(folder: Path) -> list[str]:
    """Return the options that make cluster workers block on a `HANGING` file."""
    return ["--spark-conf", f"spark.executorEnv.PYTHONPATH={hanging_site(folder)}"]


def test_a_standalone_cluster_gives_the_same_report(cluster: Cluster, many: Path, expected: str) -> None:
    ran = check(many, "--runner", "spark", "--spark", cluster.master)
    assert ran.returncode == 1, ran.stderr
    assert ran.stdout == expected
    # Standard error holds only notes, and nothing from Java.
    choice, division, *_, shards, workers = notes = without_progress(ran.stderr).splitlines()
    assert all(note.startswith("momlint: note: ") for note in notes)
    assert choice.endswith(f"{COUNT} files: Spark, as requested")
    assert "dividing the 4 largest topologies" in division
    count = shards.removeprefix("momlint: note: Spark ran ").split()[0]
    assert " by destination and colour" in shards
    assert shards.endswith(" by file")
    assert f" ran {count} shards in " in workers


@pytest.mark.parametrize(("edit", "code"), [("none", 0), ("mistake", 1)])
def test_two_workers_give_the_serial_report_of_a_catalogue(
    cluster: Cluster, tmp_path: Path, edit: str, code: int
) -> None:
    catalogues.write("kafka-lists", catalogues.Size(topics=1000, edit=edit), tmp_path)
    serial = check(tmp_path, "--no-cache", "--jobs", "1")
    ran = check(tmp_path, "--no-cache", "--runner", "spark", "--spark", cluster.master)
    assert ran.stdout == serial.stdout
    assert ran.returncode == serial.returncode == code
    # These are the search for loops and duplicates, the outlines, and the requirements in normal operation.
    assert len(re.findall(r"stage \d+: \d+ shards by topic$", ran.stderr, re.MULTILINE)) >= 3


def test_remote_tables_start_spark_on_demand(cluster: Cluster, tmp_path: Path) -> None:
    (tmp_path / "plan").mkdir()
    text = planned(tmp_path / "plan", 100.0)
    here, there = tmp_path / "here", tmp_path / "there"
    for folder, file in ((here, tmp_path / "plan"), (there, "viewfs://estates/tables")):
        folder.mkdir()
        (folder / "a.mom.yaml").write_text(text.replace("FILE", f"{file}/plan.parquet"))
    mount = f"spark.hadoop.fs.viewfs.mounttable.estates.link./tables=file://{tmp_path}/plan"
    # The plan is outside the topology's folder.
    alone = check(here, "--root", str(tmp_path))
    ran = check(there, "--spark", cluster.master, "--spark-conf", mount)
    assert "and Spark from 300 s of measured work" in ran.stderr
    # The order differs, because findings are sorted by file name.
    found, expected = (json.loads(text)["findings"] for text in (ran.stdout, alone.stdout))
    assert [finding["file"] for finding in expected if finding["severity"] == "error"] == [
        f"{tmp_path}/plan/plan.parquet"
    ]
    assert sorted(
        json.dumps(finding).replace("viewfs://estates/tables", f"{tmp_path}/plan") for finding in found
    ) == sorted(map(json.dumps, expected))
    assert ran.returncode == alone.returncode == 1
    without = check(there)
    assert [
        finding["message"] for finding in json.loads(without.stdout)["findings"] if finding["code"] == "MOM102"
    ] == ["`viewfs://estates/tables/plan.parquet` is a remote address, which only Spark reads"]


def check_on_spark(file: Path, master: str, gate: Path) -> dict[str, str]:
    from momlint.run.workers.spark import OnSpark

    with OnSpark(master, ShardLimits(), conf={"spark.executorEnv.PYTHONPATH": str(CHECKOUT)}) as spark:
        runner = Watching(spark, CheckBlocks, gate)
        report = check_files([str(file)], Options(), runner, min_seconds=0)
    (job,) = (job for job in runner.jobs if isinstance(job, CheckBlocks))
    assert len({colours for _, colours in job.blocks}) == len(job.blocks) > 2
    return rendered(report)


def test_two_workers_run_colour_shards_and_one_may_die(needs_spark: None, tmp_path: Path) -> None:
    from tests.run.workers.cluster import Cluster

    file, gate = tmp_path / "a.mom.yaml", tmp_path / "gate"
    file.write_text(planned(tmp_path, 100.0).replace("FILE", "plan.parquet"))
    gate.mkdir()
    # The driver gets its own process, because this one may already have a Spark session.
    with Cluster(tmp_path) as cluster, ProcessPoolExecutor(1, get_context("spawn")) as driver:
        checking, until = driver.submit(check_on_spark, file, cluster.master, gate), time.monotonic() + HANG_SECONDS
        try:
            while len([*gate.iterdir()]) < 2 and not checking.done() and time.monotonic() < until:
                time.sleep(0.1)
            workers = {mark.name for mark in gate.iterdir()}
            cluster.kill_a_worker()
        finally:
            (gate / "open").touch()
        expected = lint_files([str(file)], Options())
        assert expected.summary.errors
        assert checking.result() == rendered(expected)
    assert workers == {"worker-0", "worker-1"}


def check_registries(folder: Path) -> None:
    """Check a faulty registry, which passes every stage, on a new cluster while executors die."""
    from momlint.run.workers.spark import OnSpark
    from tests.run.workers.cluster import Cluster

    notes: list[str] = []
    killed: list[int] = []
    # The number of executors to kill once the slices of each further job are under way.
    to_kill = [1, 2]
    files, expected = registry(folder / "registry", "failed")

    def say(_: str) -> None:
        if to_kill and notes and notes[-1].endswith("by class of topics"):
            notes.append("killing")
            killed.append(cluster.kill_executors(to_kill.pop()))

    with Cluster(folder) as cluster, OnSpark(cluster.master, ShardLimits(), say, note=notes.append) as spark:
        assert rendered(check_files(files, OPTIONS, spark, is_eager=True, note=notes.append)) == expected
    assert killed[0] == 2  # No cached row was left.
    assert killed[1:] == [1]
    assert not [text for text in notes if "the driver reads" in text]


def test_two_workers_give_the_serial_report_of_a_registry_and_executors_may_die(
    needs_spark: None, tmp_path: Path
) -> None:
    # The driver gets its own process, because this one may already have a Spark session.
    with ProcessPoolExecutor(1, get_context("spawn")) as driver:
        driver.submit(check_registries, tmp_path).result()


def shards_are_running(cluster: Cluster) -> bool:
    """Return whether any executor is running a shard."""
    return any(
        b"momlint.run.workers.pool" in Path(f"/proc/{pid}/cmdline").read_bytes()
        for executor in cluster.executors()
        for pid in descendants(executor)
        if Path(f"/proc/{pid}").exists()
    )


def test_a_shard_that_always_hangs_is_exit_3(cluster: Cluster, tmp_path: Path) -> None:
    paths = write_many(tmp_path, 7)  # the eighth file would have a fault
    alone = check(Path(paths[0]).parent)
    assert alone.returncode == 0
    (tmp_path / HANGING).touch()
    options = hanging_workers(tmp_path)
    ran = check(tmp_path, "--runner", "spark", "--spark", cluster.master, "--shard-seconds", str(scaled(4)), *options)
    assert ran.returncode == 3
    report = json.loads(ran.stdout)
    assert report["summary"]["undecided"] == 1
    assert [finding["file"] for finding in report["findings"] if finding["code"] == "MOM901"] == [HANGING]
    rest = [finding for finding in report["findings"] if finding["code"] != "MOM901"]
    assert len(rest) == len(json.loads(alone.stdout)["findings"])


def test_an_interrupt_leaves_nothing_running(cluster: Cluster, tmp_path: Path) -> None:
    (tmp_path / HANGING).touch()
    options = ["--runner", "spark", "--spark", cluster.master, *hanging_workers(tmp_path)]
    process = subprocess.Popen(
        [sys.executable, "-c", INTERRUPTIBLE, "check", ".", *options],
        cwd=tmp_path,
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
        start_new_session=True,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
    )
    until = time.monotonic() + HANG_SECONDS
    while not shards_are_running(cluster) and time.monotonic() < until:
        time.sleep(0.1)
    below = descendants(process.pid)
    assert below  # Java, at least
    os.killpg(process.pid, signal.SIGINT)
    try:
        _, err = process.communicate(timeout=HANG_SECONDS)
    finally:
        process.kill()
    assert process.returncode == 130
    assert err.endswith("momlint: interrupted\n")
    assert all(line.startswith("momlint: note: ") for line in without_progress(err).splitlines()[:-1])
    until = time.monotonic() + HANG_SECONDS
    while time.monotonic() < until and (cluster.executors() or any(Path(f"/proc/{pid}").exists() for pid in below)):
        time.sleep(0.2)
    assert not [pid for pid in below if Path(f"/proc/{pid}").exists()]
    assert cluster.executors() == []


def test_workers_use_the_interpreter_from_an_archive(cluster: Cluster, many: Path, tmp_path: Path) -> None:
    archive = packed_environment(tmp_path)
    program = (
        "import sys\n"
        "from momlint.run.workers import ShardLimits\n"
        "from momlint.run.workers.spark import OnSpark\n"
        "conf = {'spark.archives': sys.argv[2] + '#environment'}\n"
        "with OnSpark(sys.argv[1], ShardLimits(), conf=conf) as runner:\n"
        "    for place in runner.worker_environments(4):\n"
        "        print(place.interpreter, place.prefix, place.package, sep='|')\n"
    )
    environment = {
        **os.environ,
        "PYTHONPATH": str(CHECKOUT),
        "PYSPARK_PYTHON": "./environment/bin/python",
        "PYSPARK_DRIVER_PYTHON": sys.executable,
    }
    ran = subprocess.run(
        [sys.executable, "-c", program, cluster.master, str(archive)],
        capture_output=True,
        text=True,
        timeout=HANG_SECONDS,
        env=environment,
        check=False,
    )
    assert ran.returncode == 0, ran.stderr
    places = [line.split("|") for line in ran.stdout.splitlines()]
    assert len(places) == 4
    for interpreter, prefix, package in places:
        work = str(cluster.folder / "worker-")
        assert interpreter.startswith(work)
        assert prefix.startswith(work)
        assert prefix.endswith("/environment")
        assert package.startswith(work)
    few = tmp_path / "few"
    write_many(few, 20)
    ran_check = check(
        few,
        "--runner",
        "spark",
        "--spark",
        cluster.master,
        "--spark-conf",
        f"spark.archives={archive}#environment",
        PYSPARK_PYTHON="./environment/bin/python",
        PYSPARK_DRIVER_PYTHON=sys.executable,
    )
    assert ran_check.stdout == check(few).stdout, ran_check.stderr


def packed_environment(folder: Path) -> Path:
    """Archive a virtual environment that has its own interpreter and finds this one's packages through a path file."""
    import venv

    root = folder / "environment"
    venv.create(root, symlinks=False, with_pip=False)
    (site,) = (root / "lib").glob("python*/site-packages")
    packages = Path(os.__file__).parent  # the standard library comes with the interpreter
    here = [path for path in sys.path if path.endswith("site-packages") and Path(path) != packages]
    (site / "packages.pth").write_text("\n".join(here) + "\n")
    return Path(shutil.make_archive(str(folder / "environment"), "gztar", root))


def test_a_local_cluster_gives_the_same_report(needs_spark: None, many: Path, expected: str) -> None:
    import pyspark

    home = Path(pyspark.__file__).parent
    before = set(home.glob("work/*"))
    try:
        ran = check(many, "--runner", "spark", "--spark", "local-cluster[2,1,1024]")
    finally:
        for left in set(home.glob("work/*")) - before:
            shutil.rmtree(left)
    assert ran.stdout == expected, ran.stderr
    assert ran.returncode == 1


def test_a_cluster_without_workers_is_reported(needs_spark: None, tmp_path: Path) -> None:
    from tests.run.workers.cluster import Cluster

    program = (
        "import sys\n"
        "from momlint.base.errors import UsageError\n"
        "from momlint.run.workers import ShardLimits\n"
        "from momlint.run.workers.spark import OnSpark\n"
        "try:\n"
        "    with OnSpark(sys.argv[1], ShardLimits(), patience=5.0) as runner:\n"
        "        runner.worker_environments(1)\n"
        "except UsageError as error:\n"
        "    print(error)\n"
    )
    with Cluster(tmp_path, workers=0) as empty:
        ran = subprocess.run(
            [sys.executable, "-c", program, empty.master],
            capture_output=True,
            text=True,
            timeout=HANG_SECONDS,
            env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
            check=False,
        )
    assert "gave no executor within 5 s" in ran.stdout, ran.stderr

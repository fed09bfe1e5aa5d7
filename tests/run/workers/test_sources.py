"""Test that topology files reach workers that cannot see the driver's folder."""

from __future__ import annotations

import os
import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

import momlint
from momlint.checking import Options, merge
from momlint.run.workers import ShardLimits
from momlint.run.workers import files as sources
from momlint.run.workers.files import CheckFiles, sources_of
from momlint.run.workers.pool import ChildSupervisor
from momlint.run.workers.work import JobInputs
from tests.run.workers.reports import rendered
from tests.support.checking import lint_files
from tests.support.paths import CHECKOUT
from tests.support.repositories import write

ESTATE = {
    "topology.yaml": """\
momlint: 1
include: ["parts/*.yaml", linked/sites.yaml]
brokers: [hub]
topics:
  prices: {publishers: [hub], subscribers: ["site-*"]}
colours: {green: [], red: [site-oslo--hub]}
""",
    "parts/sites.yaml": """\
brokers:
  "site-{name}": {for_each: ../sites.csv}
links:
  - {between: ["site-{name}", hub], for_each: ../sites.csv}
""",
    "sites.csv": "name\noslo\nbern\n",
}


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / "estate").mkdir()
    monkeypatch.chdir(tmp_path / "estate")
    write(ESTATE)
    os.symlink("parts", "linked")
    return tmp_path / "estate"


@contextmanager
def hidden(folder: Path) -> Iterator[None]:
    moved = folder.rename(folder.with_name("hidden"))
    try:
        yield
    finally:
        moved.rename(folder)


def assert_serial_reports_without(folder: Path, files: list[str], options: Options) -> None:
    work = CheckFiles(tuple(files), options)
    sent = sources_of(work.inputs)
    assert sent.is_complete
    with hidden(folder), ChildSupervisor(ShardLimits(), str(folder)) as supervisor:
        results = list(supervisor.run(work, range(work.units), sent.snapshot))
    for unit, result in results:
        assert rendered(merge([result], options)) == rendered(lint_files([files[unit]], options)), files[unit]


@pytest.mark.slow
def test_a_worker_gets_the_contents_links_and_errors_of_the_driver(folder: Path) -> None:
    (folder.parent / "secret.yaml").write_text("brokers: [sesame]\n")
    os.symlink("../secret.yaml", "escape.yaml")
    broken = 'momlint: 1\ninclude: [gone.yaml, parts, escape.yaml, "none/*.yaml", "../*.yaml", broken.yaml]\n'
    write({"broken.yaml": broken, "ignored.yaml": ESTATE["topology.yaml"]})
    Path("wide.yaml").write_text(ESTATE["topology.yaml"], encoding="utf-16")
    files = ["topology.yaml", str(folder / "topology.yaml"), "broken.yaml", "ignored.yaml", "wide.yaml", "absent.yaml"]
    options = Options(engine="graph", base=str(folder.parent), per_file_ignores={"estate/ignored.yaml": ("MOM",)})
    assert lint_files(["topology.yaml"], options).summary.brokers == 3
    assert_serial_reports_without(folder, files, options)
    assert "sesame" not in repr(sources_of(JobInputs(files, options)).snapshot.answers)


@pytest.mark.release
def test_the_examples_need_no_folder_unless_their_sources_say_so(folder: Path) -> None:
    shutil.copytree(CHECKOUT / "examples", "examples", ignore=shutil.ignore_patterns("estates"))
    options = Options(engine="graph")
    files = [str(file) for file in sorted(Path("examples").rglob("*.yaml")) if "momlint: 1" in file.read_text()]
    complete = [file for file in files if sources_of(JobInputs([file], options)).is_complete]
    assert 0 < len(complete) < len(files)
    assert_serial_reports_without(folder, complete, options)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("text", "is_complete"),
    [
        ("brokers: {a: {config: a.conf}}", False),
        ("deployment: .", False),
        ("failures: {recovery: {file: tables.csv}}", False),
        ("failures: {recovery: {file: 's3a://plans/tables.parquet'}}", True),
        ("brokers: [config, deployment, file]", True),
    ],
)
def test_configuration_and_local_tables_need_a_shared_folder(folder: Path, text: str, is_complete: bool) -> None:
    write({"topology.yaml": f"momlint: 1\n{text}\n"})
    assert sources_of(JobInputs(["topology.yaml"], Options())).is_complete == is_complete


def test_text_beyond_the_limit_stays_in_the_folder(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sources, "MAX_BYTES", 1)
    write({"other.yaml": "momlint: 1\n"})
    sent = sources_of(JobInputs(["other.yaml", "topology.yaml"], Options()))
    assert (sent.is_complete, sent.snapshot.size) == (False, len("momlint: 1\n"))


@pytest.mark.release
def test_spark_needs_no_shared_folder(spark, folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    collect, session = type(spark).collect, spark.session.spark

    def without_the_folder(runner, frame, shards):
        built = frame()
        with hidden(folder):
            return collect(runner, lambda: built, shards)

    monkeypatch.setattr(type(spark), "collect", without_the_folder)
    assert rendered(momlint.check("topology.yaml", spark=session)) == rendered(momlint.check("topology.yaml"))
    assert momlint.inventory("topology.yaml", spark=session)["brokers"].count() == 3

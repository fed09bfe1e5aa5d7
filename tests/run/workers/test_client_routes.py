"""Test that workers check a route from client to client as a serial run does."""

from __future__ import annotations

from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.run.workers.work import Runner
from tests.prove.bridged.requirements.applications import Project
from tests.readers.inputs.packagings.workloads import PRODUCTS, compose
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.support.checking import check_files, lint_files
from tests.support.repositories import write


@pytest.mark.slow
def test_spark_finds_a_client_without_a_standby(spark: Runner, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    project = Project("mqtt", 3)
    project.dial(project.books, "b1", "b2")
    project.topology["failures"] = {"scenarios": {"first": ["b1"], "second": ["b2"], "both": ["b1", "b2"]}}
    project.write()
    files, runner = [str(tmp_path / "topology.yaml")], Watching(spark)
    distributed = check_files(files, Options(), runner, min_seconds=0)
    assert rendered(distributed) == rendered(lint_files(files, Options()))
    assert [(finding.data["client"], finding.data["colour"]) for finding in distributed.findings] == [("books", "both")]
    assert "CheckColours" in runner.names


@pytest.mark.slow
def test_spark_counts_the_same_workloads(spark: Runner, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    nats, unread = PRODUCTS["nats"], PRODUCTS["hivemq"]
    write(compose(nats.broker, nats.client()), "shop")
    write(compose(unread.broker, unread.client()), "plant")
    write(compose(nats.client("bus.example.org")), "office")
    files, runner = sorted(map(str, tmp_path.glob("*/*.y*ml"))), Watching(spark)
    distributed = check_files(files, Options(), runner, min_seconds=0)
    assert rendered(distributed) == rendered(lint_files(files, Options()))
    assert sorted((entry.role, entry.outcome) for entry in distributed.verdict.census) == [
        ("broker", "checked"),
        ("broker", "unread"),
        ("client", "checked"),
        ("client", "external"),
        ("client", "unread"),
    ]
    assert runner.jobs

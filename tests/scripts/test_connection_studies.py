"""The programs in `bench.accuracy.connections` select commits, and count only what a change adds."""

import subprocess
import sys
from pathlib import Path

import pytest

from bench.accuracy.connections.commits import touching_commits
from bench.accuracy.connections.replay import rows_of
from bench.accuracy.forked import added_findings
from bench.accuracy.replay_changes import git
from tests.support.paths import CHECKOUT

COMPOSE = """\
services:
  rabbitmq:
    image: rabbitmq:4
    environment:
      RABBITMQ_DEFAULT_USER: shop
      RABBITMQ_DEFAULT_PASS: shop
  api:
    image: shop/api
    environment:
      - AMQP_URL=amqp://shop:shop@rabbitmq:5672
"""
TOPIC = 'resource "kafka_topic" "old" {\nname = "orders"\npartitions = 1\nreplication_factor = 1\n}\n'


@pytest.fixture
def clone(tmp_path, monkeypatch):
    folder = tmp_path / "acme+shop"
    folder.mkdir()
    monkeypatch.chdir(folder)
    git("init", "--quiet")
    commit("compose.yaml", COMPOSE)
    return folder


def commit(file, text):
    Path(file).write_text(text)
    git("add", ".")
    git("-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--quiet", "--no-gpg-sign", "-m", file)
    return git("rev-parse", "HEAD").strip()


def run(program, *arguments):
    command = [sys.executable, "-m", f"bench.accuracy.connections.{program}", *arguments]
    return subprocess.check_output(command, cwd=CHECKOUT, text=True).splitlines()


def finding(severity, line, message="text"):
    span = {"start": {"line": line}}
    return {"severity": severity, "code": "MOM808", "file": "a", "span": span, "message": message}


def test_only_new_and_raised_findings_are_added():
    error, warning = finding("error", 1), finding("warning", 1)
    second = finding("error", 1, "another")
    assert added_findings([error], [second, finding("note", 2)]) == []
    assert added_findings([error], [warning]) == []
    assert added_findings([warning], [error]) == [error]
    assert added_findings([error], [second, error]) == [second]
    assert added_findings([], [warning, second]) == [second, warning]


def test_only_changes_of_a_broker_outside_the_documentation_are_selected(clone):
    port = commit("compose.yaml", COMPOSE.replace("5672", "5673"))
    commit("README.md", "amqp://rabbitmq:5672\n")
    commit("app.ini", "# kafka_host = old\nworkers = 4\n")
    host = commit("app.ini", "kafka_host = events\n")
    assert touching_commits() == [port, host]


@pytest.mark.release
def test_a_replay_omits_plain_findings_and_resumes(clone, tmp_path):
    wrong_port = commit("compose.yaml", COMPOSE.replace("5672", "5673"))
    commit("topics.tf", TOPIC)
    recreated = commit("topics.tf", TOPIC.replace("old", "new"))
    commits, results = tmp_path / "commits.tsv", tmp_path / "results.tsv"
    commits.write_text(f"repository\tcommit\nacme+shop\t{wrong_port}\n")
    run("replay", commits, tmp_path, results)
    commits.write_text(f"{commits.read_text()}acme+shop\t{recreated}\n")
    run("replay", commits, tmp_path, results, "--jobs", "2")
    rows = rows_of(results)
    assert [row["commit"] for row in rows if row["kind"] == "done"] == [wrong_port, recreated]
    added = [(row["kind"], row["code"], row["file"]) for row in rows if row["commit"] == recreated]
    assert added == [("error", "MOM841", "topics.tf"), ("done", "", "")]


@pytest.mark.release
def test_a_replay_counts_timeouts(clone, tmp_path):
    head = commit("compose.yaml", COMPOSE.replace("5672", "5673"))
    (tmp_path / "commits.tsv").write_text(f"repository\tcommit\nacme+shop\t{head}\n")
    totals = run("replay", tmp_path / "commits.tsv", tmp_path, tmp_path / "results.tsv", "--timeout", "0")
    assert "timeout\t1\t1\t1" in totals

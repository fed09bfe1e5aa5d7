"""The programs in `bench.accuracy.connections` select commits, repeat edits, and count only what a change adds."""

import subprocess
import sys
from pathlib import Path

import pytest

from bench.accuracy.connections.commits import touching_commits
from bench.accuracy.connections.edits import moved
from bench.accuracy.connections.recorded import RecordedEdit, Replacement, apply, rows_of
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


def edit_of(*replacements):
    return RecordedEdit("", "", "", "", "", "", [Replacement("a", *fields) for fields in replacements])


def test_only_new_and_raised_findings_are_added():
    error, warning = finding("error", 1), finding("warning", 1)
    second = finding("error", 1, "another")
    assert added_findings([error], [second, finding("note", 2)]) == []
    assert added_findings([error], [warning]) == []
    assert added_findings([warning], [error]) == [error]
    assert added_findings([error], [second, error]) == [second]
    assert added_findings([], [warning, second]) == [second, warning]


def test_every_place_refers_to_the_unedited_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("a").write_bytes(b"one\r\ntwo\r\nthree\r\nkey=secret;\r\nport 1\r\n")
    numbers = apply(edit_of(("1+", "", r"x\ny\nz"), ("2-3", "", ""), ("4:5-10", "", "new"), ("5", "1", "2")))
    assert Path("a").read_bytes() == b"one\r\nx\r\ny\r\nz\r\nkey=new;\r\nport 2\r\n"
    assert moved([finding("error", 2), finding("error", 4)], numbers) == [finding("error", 5)]
    apply(edit_of(("all", "", "")))
    assert not Path("a").exists()


@pytest.mark.parametrize(("place", "old"), [("1", "x"), ("1", "z"), ("9", "y")])
def test_an_ambiguous_or_missing_token_is_refused(tmp_path, monkeypatch, place, old):
    monkeypatch.chdir(tmp_path)
    Path("a").write_text("x y x\n")
    with pytest.raises(ValueError, match=r"^a"):
        apply(edit_of((place, old, "new")))


def test_only_changes_of_a_broker_outside_the_documentation_are_selected(clone):
    port = commit("compose.yaml", COMPOSE.replace("5672", "5673"))
    commit("README.md", "amqp://rabbitmq:5672\n")
    commit("app.ini", "# kafka_host = old\nworkers = 4\n")
    host = commit("app.ini", "kafka_host = events\n")
    assert touching_commits() == [port, host]


@pytest.mark.release
def test_edits_are_counted_by_label(clone, tmp_path):
    head = git("rev-parse", "HEAD").strip()
    (tmp_path / "edits.tsv").write_text(
        "repository\tcommit\tedit\tlabel\tside\tkind\n"
        f"acme+shop\t{head}\tb1\tbreaking\tclient\tport\n"
        f"acme+shop\t{head}\th1\tharmless\tboth\trename\n"
    )
    (tmp_path / "replacements.tsv").write_text(
        "repository\tedit\tfile\tplace\told\tnew\n"
        "acme+shop\tb1\tcompose.yaml\t10\t5672\t5673\n"
        "acme+shop\th1\tcompose.yaml\t2\trabbitmq\tbus\n"
        "acme+shop\th1\tcompose.yaml\t10\trabbitmq\tbus\n"
    )
    assert {"breaking\t1\t0\t0\t0", "harmless\t0\t0\t1\t0"} <= set(run("edits", tmp_path, tmp_path))
    assert not git("status", "--porcelain")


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

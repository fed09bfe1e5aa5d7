"""Tests that an included fragment is checked once, as part of its topology."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.commands import Run

TOPOLOGY = """\
momlint: 1
brokers: {1: , 2: }
links: [{between: [1, 2]}]
include: [topics/*.yaml]
"""
TOPICS = "momlint: 1\ntopics: {t: {publishers: [1], subscribers: [SUBSCRIBER]}}\n"


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (tmp_path / "topics").mkdir()
    (tmp_path / "topology.yaml").write_text(TOPOLOGY)
    (tmp_path / "topics" / "t.yaml").write_text(TOPICS.replace("SUBSCRIBER", "2"))
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "jobs"), [(["."], "1"), (["topics/t.yaml", "topology.yaml"], "2"), (["./topics/t.yaml", "."], "1")]
)
def test_a_fragment_is_checked_with_its_topology(run: Run, folder: Path, arguments: list[str], jobs: str) -> None:
    ran = run("check", *arguments, "--ignore", "MOM501", "--jobs", jobs, "-f", "json")
    assert (ran.code, json.loads(ran.out)["findings"]) == (0, [])
    assert json.loads(ran.out)["summary"]["files"] == 2


def test_an_error_in_a_fragment_is_reported_once(run: Run, folder: Path) -> None:
    (folder / "topics" / "t.yaml").write_text(TOPICS.replace("SUBSCRIBER", "3"))
    ran = run("check", ".", "-f", "concise")
    assert [line.split()[0:2] for line in ran.out.splitlines() if "MOM1" in line] == [["topics/t.yaml:2:45:", "MOM104"]]


def test_a_fragment_that_is_never_included_is_an_error(run: Run, folder: Path) -> None:
    (folder / "topology.yaml").write_text(TOPOLOGY.replace("include: [topics/*.yaml]\n", ""))
    ran = run("check", ".", "-f", "concise")
    assert ran.code == 1
    assert "topics/t.yaml:1:1: MOM102 error the topology declares no brokers" in ran.out


@pytest.fixture
def brokers_apart(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Create a topology whose brokers are in a fragment that would have findings on its own."""
    (tmp_path / "brokers.yaml").write_text("momlint: 1\nbrokers: {a: , b: }\n")
    (tmp_path / "topology.yaml").write_text(
        "momlint: 1\ninclude: [brokers.yaml]\nlinks:\n  - {between: [a, b]}\n"
        "topics:\n  t: {publishers: [a], subscribers: [b]}\n"
    )
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.mark.parametrize("jobs", ["1", "2"])
@pytest.mark.parametrize("arguments", [["."], ["brokers.yaml", "topology.yaml"]])
@pytest.mark.slow
@pytest.mark.sample(2)
def test_a_fragment_with_brokers_is_checked_with_its_topology(
    run: Run, brokers_apart: Path, arguments: list[str], jobs: str
) -> None:
    ran = run("check", *arguments, "--jobs", jobs, "-f", "json")
    alone = run("check", "topology.yaml", "-f", "json")
    printed, expected = json.loads(ran.out), json.loads(alone.out)
    assert printed["findings"] == expected["findings"]
    assert [finding["code"] for finding in printed["findings"]] == ["MOM501"]
    assert printed["summary"] == {**expected["summary"], "files": 2}


def test_a_fragment_named_alone_is_checked_alone(run: Run, brokers_apart: Path) -> None:
    ran = run("check", "brokers.yaml", "-f", "concise")
    assert [line.split()[1] for line in ran.out.splitlines() if "MOM" in line].count("MOM203") == 2


def test_nested_fragments(run: Run, brokers_apart: Path) -> None:
    (brokers_apart / "region.yaml").write_text("momlint: 1\ninclude: [topology.yaml]\n")
    ran = run("check", ".", "-f", "json")
    assert {finding["file"] for finding in json.loads(ran.out)["findings"]} == {"topology.yaml"}
    assert json.loads(ran.out)["summary"]["brokers"] == 2


def test_an_include_cycle_is_reported(run: Run, brokers_apart: Path) -> None:
    (brokers_apart / "brokers.yaml").write_text("momlint: 1\ninclude: [topology.yaml]\nbrokers: {a: , b: }\n")
    ran = run("check", ".", "-f", "concise")
    assert ran.code == 1
    assert "includes" in ran.out

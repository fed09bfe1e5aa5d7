"""Tests MOM504 and certificates of stores on a JetStream cluster in Compose."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

import momlint
from momlint.findings.catalogue import rule_name
from momlint.prove.certificates.digests import digest
from tests.prove.bridged.certifying import certify, edit_record
from tests.support.repositories import run, write


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_cluster(replicas: int) -> None:
    """Write the example of the rule: three servers, of which one may fail."""
    parts = (part.split(" <==\n") for part in rule_name("MOM504").load().bad.split("==> ")[1:])
    write({name: text.replace("--replicas 2", f"--replicas {replicas}") for name, text in parts})


def certified():
    return json.loads(Path("proof.cert").read_text().splitlines()[1])


@pytest.mark.parametrize(("replicas", "verdict"), [(1, "failed"), (2, "failed"), (3, "proved")])
def test_a_stream_needs_three_replicas_to_survive_one_server(replicas: int, verdict: str) -> None:
    write_cluster(replicas)
    report = momlint.check(".")
    errors = [(finding.code, finding.file) for finding in report.findings if finding.severity == "error"]
    assert errors == [("MOM504", "streams.sh")] * (replicas < 3)
    assert report.verdict.status == verdict


@pytest.mark.slow
def test_a_certificate_lists_the_members_and_the_copies_that_are_left() -> None:
    write_cluster(3)
    assert certify(".") == 0
    record = certified()
    assert record["members"] == {"shop": ["n1", "n2", "n3"]}
    assert record["stores"][0][3:] == ["ORDERS", 3, 2, 1]
    assert run("verify", "proof.cert")[0] == 0


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replicas", "changes", "reason"),
    [
        (2, {}, "may keep 1 of 2 copies, and a write needs 2"),
        (3, {"members": {"shop": ["n1", "n2", "n3", "n4"]}}, "`members` differ"),
        (3, {"stores": [["shop", "stream", "", "OTHER", 3, 2, 1]]}, "do not show that a covered requirement needs"),
        (3, {"stores": [[]]}, "no valid `stores`"),
    ],
)
def test_verify_counts_the_copies_again(replicas: int, changes, reason: str) -> None:
    write_cluster(3)
    assert certify(".") == 0
    write_cluster(replicas)
    edit_record(sources=[[name, digest(name)] for name, _ in certified()["sources"]], **changes)
    code, output = run("verify", "proof.cert")
    assert code == 1
    assert reason in output


@pytest.mark.slow
def test_verify_refuses_a_record_that_understates_the_lost_copies() -> None:
    write_cluster(3)
    assert certify(".") == 0
    edit_record(stores=[[*entry[:-1], 0] for entry in certified()["stores"]])
    assert "differ from those in the files" in run("verify", "proof.cert")[1]

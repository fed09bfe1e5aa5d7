"""Tests that many notes with one cause become one note."""

import pytest

from momlint.checking.one_cause import MAX_SEPARATE
from tests.support.repositories import check, mosquitto, run, write

MANY = MAX_SEPARATE + 1


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def edges(variables):
    return {f"edge{number}.conf": mosquitto(f"${{{variable}}}") for number, variable in enumerate(variables)}


def gap_notes(report):
    return [finding for finding in report.findings if finding.code == "MOM816"]


def test_only_the_notes_of_a_frequent_variable_are_merged():
    write(edges(["HUB"] * MANY + ["CLOUD"] * MAX_SEPARATE))
    report = check()
    (merged,) = (note for note in gap_notes(report) if "`HUB`" in note.message)
    assert f"{MANY - 1} more notes have the same cause" in merged.help
    assert (len(gap_notes(report)), report.verdict.status) == (1 + MAX_SEPARATE, "incomplete")


@pytest.mark.slow
def test_a_baseline_hides_every_merged_note_and_no_new_one():
    write(edges(["HUB"] * MANY))
    run("baseline", "write")
    assert "MOM816" not in run("check", "--baseline", "momlint-baseline.json")[1]
    write(edges(["HUB"] * (MANY + 1)))
    assert "MOM816" in run("check", "--baseline", "momlint-baseline.json")[1]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("source", "notes"), [("github.com/example/queue?ref={}", 1), ("github.com/example/queue{}", MANY)]
)
def test_the_versions_of_a_remote_module_are_one_cause(source, notes):
    call = 'module "m{}" {{\n  source = "{}"\n  topic = aws_sns_topic.orders.arn\n}}\n'
    calls = (call.format(number, source.format(number)) for number in range(MANY))
    write({"main.tf": 'resource "aws_sns_topic" "orders" {\n  name = "orders"\n}\n' + "".join(calls)})
    assert len(gap_notes(check())) == notes

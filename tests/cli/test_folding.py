"""Tests that reports wrap between words and stay short in a 100-column terminal."""

from __future__ import annotations

import re

import pytest

from momlint.checking import Options, lint_unit, merge
from momlint.report import render
from momlint.report.worded_verdict import folded
from tests.support.commands import Run
from tests.support.paths import CHECKOUT, EXAMPLE_FOLDERS
from tests.support.verdicts import verdict_in

EXAMPLES = CHECKOUT / "examples"
COLUMNS = 100


def test_lines_wrap_at_spaces() -> None:
    assert folded("one two three", 7, 2) == "one two\n  three"
    assert folded("one two three", 13, 2) == "one two three"
    assert folded("one two three", None, 2) == "one two three"
    assert folded("  = help: ab cd ef", 12, 4) == "  = help: ab\n    cd ef"


def test_a_long_word_stays_whole_and_colours_take_no_column() -> None:
    assert folded("a verylongword b", 6, 1) == "a\n verylongword\n b"
    assert folded("\x1b[1mone two\x1b[0m", 7, 2) == "\x1b[1mone two\x1b[0m"


@pytest.mark.parametrize("name", ["fifty-brokers", "six-brokers", "three-brokers", "ring", "real-networks"])
@pytest.mark.slow
def test_nothing_is_wider_than_the_terminal(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Wrapping keeps the words of every message in the examples."""
    monkeypatch.chdir(EXAMPLES.parent)
    options = Options(engine="graph")
    files = sorted(str(path.relative_to(CHECKOUT)) for path in EXAMPLE_FOLDERS[name].glob("*.yaml"))
    report = merge([lint_unit(file, options) for file in files], options)
    narrow = render("text", report, width=COLUMNS).text
    assert max(map(len, narrow.splitlines())) <= COLUMNS
    said = re.sub(r"\s+", " ", narrow)
    for finding in report.findings:
        if finding.severity != "note":
            assert re.sub(r"\s+", " ", finding.message) in said


@pytest.mark.parametrize("path", ["topology.yaml", "link-13-17-failed.yaml", "broker-17-without-tables.yaml"])
@pytest.mark.slow
def test_the_fifty_brokers_are_at_most_fifty_lines(path: str, run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(EXAMPLES.parent)
    ran = run("check", f"examples/topologies/fifty-brokers/{path}")
    assert len(ran.out.splitlines()) <= 50
    assert ran.code == 0 or ran.out.startswith("error[")


@pytest.mark.slow
def test_errors_come_first_and_five_notes_follow(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    """Each of the four faulty topologies gets a snippet, and five notes follow."""
    monkeypatch.chdir(EXAMPLES.parent)
    ran = run("check", "examples/topologies/fifty-brokers", "--select", "MOM")
    lines = ran.out.splitlines()
    heads = [line.partition(" ")[0] for line in lines if line.startswith(("error", "warning", "note"))]
    assert heads == ["error[MOM304]", "error[MOM303]", "error[MOM304]", "error[MOM303]", *["note[MOM501]"] * 5]
    assert len(lines) - verdict_in(ran.out).count("\n") <= 100
    assert sum(line.startswith("Not shown: ") for line in lines) == 1
    assert "    = this route is also affected: lines 227, 228, 229 and 233" in lines


@pytest.mark.slow
def test_a_trace_fits_too(run: Run, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(EXAMPLES.parent)
    arguments = ("trace", "examples/topologies/fifty-brokers/topology.yaml", "--from", "1", "--to", "13")
    wide = run(*arguments).out.splitlines()
    monkeypatch.setattr("momlint.cli.queries.trace.columns", lambda: COLUMNS)
    narrow = run(*arguments).out.splitlines()
    assert max(map(len, wide)) > COLUMNS
    assert max(map(len, narrow)) <= COLUMNS
    assert narrow[1] == wide[1][: len(narrow[1]) - 3] + "..."
    monkeypatch.setattr("momlint.cli.queries.trace.columns", lambda: 60)
    assert [line.split("  ")[-1].strip() for line in run(*arguments).out.splitlines()[1:4]] == [
        f"examples/topologies/fifty-brokers/topology.yaml:{place}" for place in ("173:38", "226:12", "229:16")
    ]

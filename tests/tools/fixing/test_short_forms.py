"""Test that `fix`, `plan` and renaming keep the short forms of a topology file."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.repositories import check, run, verdict, write
from tests.tools.lsp.renaming import renamed

pytestmark = pytest.mark.slow

LISTS = """\
momlint: 1
brokers: [oslo, bern, riga]
links:
  - [oslo, bern]
  - [bern, riga]
  - [riga, oslo]
topics:
  prices: {publishers: [oslo], subscribers: [bern, riga]}
"""
BROKERS = """\
momlint: 1
brokers:
  oslo: {neighbours: [bern, riga], publishes: [prices]}
  bern: {neighbours: [oslo, riga], subscribes: [prices]}
  riga: {neighbours: [oslo, bern], subscribes: [prices]}
"""
COLOURS = "colours:\n  green: []  # all is well\n  red: [oslo -- bern]\n"
TOLERATE = "failures: {tolerate: single-link}\n"
every_form = pytest.mark.parametrize("text", [LISTS, BROKERS], ids=["lists", "brokers"])


@pytest.fixture(autouse=True)
def _scratch_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def after(text: str, *command: str) -> str:
    """Run a command on a topology, assert that the result is proved, and return it."""
    write({"topology.yaml": text})
    code, output = run(*command, "topology.yaml")
    assert (code, verdict(check()).partition(":")[0]) == (0, "Proved"), output
    return Path("topology.yaml").read_text()


@every_form
@pytest.mark.parametrize(("name", "kind"), [("oslo", "broker"), ("prices", "topic")])
def test_rename(text: str, name: str, kind: str) -> None:
    assert renamed(text + COLOURS, name, kind, "new") == (text + COLOURS).replace(name, "new")


@every_form
@pytest.mark.parametrize("failures", ["", TOLERATE])
def test_plan_leaves_the_colours_at_the_top_level(text: str, failures: str) -> None:
    planned = after(text + COLOURS + failures, "plan", "--in-place")
    assert planned.startswith(text + COLOURS)
    assert "  recovery:\n" in planned
    assert after(planned, "plan", "--in-place") == planned


def test_plan_prints_the_sections_that_change() -> None:
    write({"topology.yaml": LISTS + COLOURS})
    after(LISTS + COLOURS + run("plan", "topology.yaml")[1], "check")
    write({"topology.yaml": LISTS + COLOURS + TOLERATE})
    after(LISTS + run("plan", "topology.yaml")[1], "check")


def test_fix_adds_top_level_colours() -> None:
    planned = after(LISTS + COLOURS, "plan", "--in-place")
    assert after(planned + "  tolerate: single-link\n", "fix").startswith(LISTS + COLOURS + "  bern--riga:")


def test_fix_removes_a_duplicate_link() -> None:
    assert after(LISTS.replace("topics:", "  - {between: [bern, oslo]}\ntopics:"), "fix") == LISTS
    assert after(BROKERS.replace("[bern, riga]", "[bern, riga, bern]"), "fix") == BROKERS


@every_form
def test_fix_breaks_a_loop_of_bridges(text: str) -> None:
    text += "routing: {protocol: relay, guard: {split_horizon: link}}\n"
    fixed = after(text, "fix")
    assert fixed != text
    assert "between" not in fixed

"""Tests that the keys `scenarios` and `colours` mean the same, and that rewriting keeps the spelling."""

from __future__ import annotations

from pathlib import Path

import pytest

from tests.support.commands import Run

RING = """\
momlint: 1
brokers: {a: , b: , c: }
links: [{between: [a, b]}, {between: [b, c]}, {between: [a, c]}]
topics: {t: {publishers: [a], subscribers: [b, c]}}
failures:
  tolerate: single-link
"""
SPELLINGS = pytest.mark.parametrize(("key", "other"), [("scenarios", "colours"), ("colours", "scenarios")])


@SPELLINGS
@pytest.mark.slow
def test_plan_and_fix_keep_the_key(run: Run, folder: Path, key: str, other: str) -> None:
    file = folder / "ring.yaml"
    file.write_text(f"{RING}  {key}:\n    cut: [a--b]\n")
    assert run("plan", "ring.yaml", "--in-place").code == 0
    planned = file.read_text()
    assert (f", {key}: [" in planned, other in planned) == (True, False)
    assert run("check", "ring.yaml", "--strict").code == 0

    route = next(line for line in planned.splitlines(keepends=True) if "{to: b" in line)
    file.write_text(planned.replace(route, "", 1))
    assert run("check", "ring.yaml").code == 1
    run("fix", "ring.yaml")
    assert run("check", "ring.yaml").code == 0
    assert other not in file.read_text()


@pytest.mark.parametrize("key", ["scenarios", "colours"])
def test_an_unknown_broker_is_located(run: Run, folder: Path, key: str) -> None:
    (folder / "ring.yaml").write_text(f"{RING}  {key}:\n    down: [d]\n")
    assert "ring.yaml:8:12" in run("check", "ring.yaml").out


@pytest.mark.parametrize(
    ("rest", "place"),
    [
        ("  scenarios: {x: [a--b]}\n  colours: {y: [b--c]}\n", "8:3"),
        ("  scenarios: {x: []}\n  recovery:\n    a:\n    - {to: b, via: b, scenarios: [x], colours: [x]}\n", "10:39"),
    ],
)
def test_both_keys_are_an_error(run: Run, folder: Path, rest: str, place: str) -> None:
    (folder / "ring.yaml").write_text(RING + rest)
    ran = run("check", "ring.yaml", "--select", "MOM102")
    assert ran.code == 1
    assert "has both `scenarios` and `colours`, which mean the same\n" in ran.out
    assert f"ring.yaml:{place}" in ran.out

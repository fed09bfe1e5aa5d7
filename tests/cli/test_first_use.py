"""Tests what a new user meets first: short names, default paths, corrected lines and advice."""

from __future__ import annotations

import tomllib
from pathlib import Path

import pytest
import yaml

from momlint.base.extras import EXTRAS
from tests.cli.client_deployments import GRANTED, ORDERS
from tests.support.commands import Run
from tests.support.paths import CHECKOUT

FLEET = """\
momlint: 1
brokers: {site07.example.net: , hub.east.example.net: , hub.west.example.net: , spare: , spare.example.net: }
links:
  - {between: [site07.example.net, hub.east.example.net]}
  - {between: [hub.east.example.net, hub.west.example.net]}
  - {between: [hub.west.example.net, spare]}
  - {between: [spare, spare.example.net]}
topics: {t: {publishers: [site07.example.net], subscribers: [hub.west.example.net]}}
"""
RING = """\
momlint: 1
brokers: {a: , b: , c: }
links: [{between: [a, b]}, {between: [b, c]}, {between: [a, c]}]
topics: {t: {publishers: [a], subscribers: [b, c]}}
failures:
  tolerate: single-link
  scenarios: {uplink-down: [a--b], c-down: [c]}
"""


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return the path of the topology file in an empty working folder."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "momlint.toml").write_text("")
    return tmp_path / "topology.yaml"


@pytest.mark.parametrize("command", ["trace", "why"])
def test_short_names(run: Run, file: Path, command: str) -> None:
    file.write_text(FLEET)
    ran = run(command, "--from", "site07", "--to", "hub.west")
    assert (ran.code, "from site07.example.net to hub.west.example.net" in ran.out) == (0, True)
    assert "to spare\n" in run(command, "--from", "site07", "--to", "spare").out
    ambiguous = run(command, "--from", "site07", "--to", "hub")
    assert ambiguous.code == 2
    assert "`hub` is ambiguous; choose from `hub.east.example.net` and `hub.west.example.net`" in ambiguous.err
    assert run(command, "--from", "site0", "--to", "spare").code == 2


def test_a_short_name_fails_a_broker(run: Run, file: Path) -> None:
    file.write_text(FLEET)
    assert run("trace", "--from", "site07", "--to", "hub.west", "--fail", "hub.east").code == 1


@pytest.mark.slow
def test_a_topic_that_has_no_effect_is_refused(run: Run, file: Path) -> None:
    file.with_name("main.tf").write_text(ORDERS)
    ran = run("trace", "--from", "topic/orders", "--topic", "order.created")
    assert (ran.code, '"MessageAttributes": {"event_type": "order.created"}' in ran.err) == (2, True)
    assert run("trace", "--from", "topic/orders").code == 0


@pytest.mark.slow
def test_diff_follows_one_message(run: Run, file: Path) -> None:
    for version, value in (("old", "order.created"), ("new", "order.paid")):
        file.with_name(version).mkdir()
        (file.with_name(version) / "main.tf").write_text(GRANTED.replace("order.created", value))
    for value, code, change in (("created", 1, "no longer reaches"), ("paid", 0, "now reaches"), ("sent", 0, "No ")):
        file.with_name("m.json").write_text(f'{{"MessageAttributes": {{"event_type": "order.{value}"}}}}')
        ran = run("diff", "old", "new", "--message", "m.json")
        assert (ran.code, change in ran.out, " loses " in ran.out) == (code, True, False), ran.out


@pytest.mark.parametrize(
    ("written", "corrections"),
    [
        (
            "brokers: [a, b, c]\nlinks: [[a, b], b--c, a -> c]",
            ["{between: [b, c]}"],
        ),
        (
            "brokers: [{id: a, tags: [x]}, {name: b}]\nlinks: [a->b]",
            ["brokers: {a: {tags: [x]}, b: {}}", "{from: a, to: b}"],
        ),
        ("brokers: {a-1: , b-1: }\nlinks: [a-1 <-> b-1]", ["{between: [a-1, b-1]}"]),
        ("brokers: {a: }\ntopics: {t: {publishers: a}, u: {publishers: a}}", ["publishers: [a]"]),
    ],
)
def test_corrected_lines(run: Run, file: Path, written: str, corrections: list[str]) -> None:
    file.write_text(f"momlint: 1\n{written}\n")
    printed = run("check", "--select", "MOM102").out
    assert printed.count("error[") == len(corrections)
    assert [line for line in corrections if f"help: write `{line}`" not in printed] == []


def test_plan_names_its_scenarios_beside_named_ones(run: Run, file: Path) -> None:
    file.write_text(RING)
    assert run("plan", "--in-place").code == 0
    scenarios = yaml.safe_load(file.read_text())["failures"]["scenarios"]
    assert [*scenarios] == ["uplink-down", "c-down", "none", "b--c", "a--c"]
    ran = run("check", "--strict")
    assert (ran.code, "remove" in ran.out) == (0, False)


def test_the_advice_names_the_packages_of_each_extra() -> None:
    project = tomllib.loads((CHECKOUT / "pyproject.toml").read_text())["project"]
    declared = {name: tuple(packages) for name, packages in project["optional-dependencies"].items() if name != "docs"}
    assert declared == EXTRAS

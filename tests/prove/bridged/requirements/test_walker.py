"""Compares reports on seeded random deployments with the walker, and tests the walker and the generator."""

from __future__ import annotations

import ast
import sys
from collections import Counter
from dataclasses import replace
from itertools import product
from pathlib import Path

import pytest

from tests.prove.bridged.requirements import comparison
from tests.prove.bridged.requirements.comparison import disagreements, verdict_of
from tests.prove.bridged.requirements.expected import Expected, Stage, expected_of
from tests.prove.bridged.requirements.files import write
from tests.prove.bridged.requirements.model import Connection, Deployment, Entry, Line
from tests.prove.bridged.requirements.seeds import SEEDS, generated
from tests.support.budget import seeds

#: `edge` sends everything to `hub` or to its standby `core`, and `core` sends alarms to `edge`.
FAILOVER = Deployment(
    "compose",
    ("core", "edge", "hub"),
    (
        Connection("up", "edge", ("hub", "core"), (Line("#", "out"),)),
        Connection("down", "core", ("edge",), (Line("a/#", "out"),)),
    ),
    entries=(Entry("b/#", ("edge",), ("hub",), never=("core",)),),
    colours={"hub-down": ("hub",), "cut": ("up",)},
)


@pytest.mark.parametrize("module", ["model", "walker", "expected", "generator", "files"])
def test_the_oracle_imports_nothing_from_momlint(module: str) -> None:
    nodes = list(ast.walk(ast.parse(Path(__file__).with_name(f"{module}.py").read_bytes())))
    imported = {alias.name for node in nodes if isinstance(node, ast.Import) for alias in node.names}
    imported |= {node.module or "." for node in nodes if isinstance(node, ast.ImportFrom)}
    assert imported - sys.stdlib_module_names - {"collections.abc"} <= {
        "tests.prove.bridged.requirements.model",
        "tests.prove.bridged.requirements.walker",
    }


def test_the_walker_finds_the_faults_of_a_failover() -> None:
    stages: dict[str, Stage] = {"MOM801": "colour", "MOM819": "colour"}
    assert expected_of(FAILOVER) == Expected(
        stages, {"b/#": 1}, Counter({"b/#": 2}), {"b/#": {"MOM819"}}, {"hub-down", "cut"}, has_cut=True
    )


@pytest.mark.slow
def test_the_comparison_notices_missing_and_false_findings(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    assert not disagreements(FAILOVER, expected_of(FAILOVER), tmp_path, "graph")
    plain = replace(FAILOVER, colours={"hub-down": (), "cut": ("up",)})
    monkeypatch.setattr(comparison, "write", lambda _, folder: write(plain, folder))
    assert "missing MOM819 (colour)" in disagreements(FAILOVER, expected_of(FAILOVER), tmp_path, "graph")
    monkeypatch.setattr(comparison, "write", lambda _, folder: write(FAILOVER, folder))
    assert any(text.startswith("false MOM819") for text in disagreements(plain, expected_of(plain), tmp_path, "graph"))


@pytest.mark.slow
@pytest.mark.parametrize(("seed", "engine"), [*product(seeds(8), ["graph"]), *product(seeds(1), [None])])
@pytest.mark.sample(3)
def test_the_report_agrees_with_the_walker(seed: int, engine: str | None, tmp_path: Path) -> None:
    deployment, expected = generated(seed)
    assert not disagreements(deployment, expected, tmp_path, engine)


@pytest.mark.slow
@pytest.mark.parametrize("seed", [640, 992, 1237, 1344])
@pytest.mark.sample(2)
def test_a_loop_that_remaps_its_topic_leaves_nothing_undecided(seed: int, tmp_path: Path) -> None:
    assert not disagreements(*generated(seed), tmp_path, None)


@pytest.mark.slow
def test_a_standby_move_can_lead_a_publication_into_an_existing_cycle(tmp_path: Path) -> None:
    deployment, expected = generated(779)
    assert expected.stages["MOM801"] == "standby"
    assert not disagreements(deployment, expected, tmp_path, "graph")


@pytest.mark.release
def test_the_deployments_cover_each_kind_verdict_and_rule() -> None:
    counts: Counter[object] = Counter()
    for deployment, expected in map(generated, SEEDS):
        counts.update([deployment.kind, verdict_of(expected), *expected.stages.items()])
        counts["no fault"] += not expected.stages
    codes = ("MOM602", "MOM801", "MOM803", "MOM804", "MOM819")
    outcomes = [*product(codes, ("normal", "colour")), ("MOM502", "tolerate"), ("MOM801", "standby"), "Not proved"]
    assert [outcome for outcome in outcomes if counts[outcome] < 0.025 * len(SEEDS)] == []
    assert min(counts[kind] for kind in ("compose", "loose", "yaml", "rabbitmq")) > 0.08 * len(SEEDS)
    # An empty scenario stops the proof of some deployments that have no fault.
    assert counts["no fault"] > 0.15 * len(SEEDS)
    assert counts["Proved"] > 0.04 * len(SEEDS)

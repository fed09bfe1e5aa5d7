"""Test that ``check --coverage`` equals the union of the ``why`` results over all pairs and colours."""

from __future__ import annotations

import json
import random
import re
from pathlib import Path

import jsonschema
import pytest

from tests.answers.routed.answers import MODES, answers
from tests.answers.routed.topologies import Mode, random_topology
from tests.support.budget import SCALE
from tests.support.commands import Run
from tests.support.paths import CHECKOUT


@pytest.mark.slow
@pytest.mark.parametrize("mode", MODES)
@pytest.mark.sample(2)
def test_coverage_matches_why_for_all_pairs(run: Run, tmp_path: Path, mode: Mode) -> None:
    rng = random.Random(f"coverage {mode}")
    schema = json.loads(run("schema", "--of", "report").out)
    for number in range(2 * SCALE):
        topology = random_topology(rng, mode, 4)
        path = tmp_path / f"{number}.yaml"
        path.write_text(topology.text())
        ran = run("check", "--coverage", "--format", "json", "--engine", "graph", str(path))
        report = json.loads(ran.out)
        jsonschema.validate(report, schema)
        (found,) = report["coverage"]
        named = {
            (line.kind, line.span.start.line)
            for _, _, _, result in answers(topology)
            if result.arrives
            for line in result.lines
        }
        lines = topology.text().splitlines()
        rows = [index for index, line in enumerate(lines, 1) if line.startswith(("      - {to:", "        - "))]
        every = {("link", index) for index, line in enumerate(lines, 1) if line.startswith("  - {id: k")}
        every |= {("colour", index) for index, line in enumerate(lines, 1) if line.startswith("    c")}
        every |= {("row", index) for index in rows}
        idle = {(line["kind"], line["span"]["start"]["line"]) for line in found["uncovered"]}
        assert idle == every - named, topology.text()
        (file,) = found["files"]
        for kind in ("row", "link", "colour"):
            whole = {entry for entry in every if entry[0] == kind}
            assert file[f"{kind}s"] == {"covered": len(whole & named), "all": len(whole)}


def test_only_required_pairs_count(run: Run) -> None:
    """The only topic goes from 1 to 2 and 3, so the routes to broker 1 are unused."""
    ran = run("check", "--coverage", str(CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml"))
    assert ran.code == 0
    assert "6 of 12  3 of 3  4 of 4" in ran.out
    idle = re.findall(r"(?m)^    \S+:(\d+):\d+", ran.out)
    assert idle == ["36", "37", "39", "41", "43", "44"]


def test_tolerated_failures_count(run: Run) -> None:
    """Redundant paths such as 1-4-2 and 1-2 are covered because a tolerated failure makes each one essential."""
    ran = run("check", "--coverage", str(CHECKOUT / "examples" / "topologies" / "simulation" / "six-brokers.yaml"))
    assert "none 7 of 7 none" in " ".join(ran.out.split())
    assert "every line is used by a proof" in ran.out


def test_coverage_is_rejected_for_sarif(run: Run) -> None:
    ran = run(
        "check",
        "--coverage",
        "--format",
        "sarif",
        str(CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml"),
    )
    assert ran.code == 2
    assert "--coverage adds a section to the text report" in ran.err

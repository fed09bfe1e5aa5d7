"""Compare split failover in routed topologies with networkx, on every engine and in every command."""

from __future__ import annotations

import json
from itertools import product
from pathlib import Path
from random import Random
from typing import Any

import networkx as nx
import pytest
import yaml

import momlint
from momlint.checking import Options
from momlint.cli import main
from momlint.solvers.nusmv import run
from momlint.tools.view.gathering import gather
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.budget import seeds
from tests.support.timing import HANG_SECONDS

Document = dict[str, Any]
SEEDS = seeds(6)
ROLES = ("publishers", "subscribers")

#: Without `a`, broker `d` is cut off.
STAR = """\
momlint: 1
brokers: {a: , b: , c: , d: }
links: [{between: [a, b]}, {between: [a, d]}, {between: [b, c], latency_ms: 7}]
topics: {t: {publishers: [a], subscribers: [a]}}
failures:
  colours: {normal: [], down: [a]}
  takeover:
    a: {publishers: b, subscribers: c}
"""


def random_document(seed: int) -> Document:
    """Return a one-way ring with some chords, so that the direction of a route matters."""
    rng = Random(seed)
    names = [f"b{number}" for number in range(rng.randint(4, 6))]
    arcs = {*zip(names, [*names[1:], names[0]], strict=True)}
    arcs |= {(pair[0], pair[1]) for pair in (rng.sample(names, 2) for _ in range(rng.randint(2, 9)))}
    return {
        "momlint": 1,
        "brokers": {name: {} for name in names},
        "links": [{"from": tail, "to": head} for tail, head in sorted(arcs)],
        "topics": {
            f"t{number}": {"max_hops": 2, **{role: rng.sample(names, rng.randint(1, 2)) for role in ROLES}}
            for number in range(4)
        },
        "failures": {
            "colours": {"normal": [], "single": rng.sample(names, 1), "double": rng.sample(names, 2)},
            "takeover": {name: {role: rng.sample(sorted({*names} - {name}), 2) for role in ROLES} for name in names},
        },
    }


def expected_faults(document: Document) -> set[tuple[str, str]]:
    """Return the topics that a failover disconnects (MOM409), and those that take too many hops (MOM602)."""
    faults, takeover = set(), document["failures"]["takeover"]
    for down in document["failures"]["colours"].values():
        graph = nx.DiGraph((link["from"], link["to"]) for link in document["links"])
        graph.remove_nodes_from(down)
        for name, topic in document["topics"].items():
            for homes in product(topic["publishers"], topic["subscribers"]):
                ends = tuple(
                    next(broker for broker in (home, *takeover[home][role]) if broker not in down)
                    for home, role in zip(homes, ROLES, strict=True)
                )
                if not nx.has_path(graph, *ends):
                    if ends != homes:
                        faults.add(("MOM409", name))
                elif nx.shortest_path_length(graph, *ends) > topic["max_hops"]:
                    faults.add(("MOM602", name))
    return faults


def written(folder: Path, text: str) -> str:
    (folder / "topology.yaml").write_text(text)
    return str(folder / "topology.yaml")


@pytest.mark.slow
@pytest.mark.parametrize("engine", ["graph", "smt", "nusmv"])
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.sample(2)
def test_each_engine_agrees_with_networkx(seed: int, engine: str, tmp_path: Path) -> None:
    if engine == "nusmv":
        nusmv()
    document = random_document(seed)
    report = momlint.check(written(tmp_path, yaml.safe_dump(document)), engine=engine, select=["MOM409", "MOM602"])
    assert {finding.code for finding in report.findings} <= {"MOM409", "MOM602"}
    reported = {(finding.code, topic) for finding in report.findings for topic in finding.affected.topics}
    assert reported == expected_faults(document)


def test_the_random_topologies_depend_on_the_split() -> None:
    differing = 0
    for document in map(random_document, SEEDS):
        apart = expected_faults(document)
        for targets in document["failures"]["takeover"].values():
            targets["subscribers"] = targets["publishers"]
        differing += apart != expected_faults(document)
    assert differing >= len(SEEDS) / 3


@pytest.mark.slow
@pytest.mark.parametrize("literal", [[], ["--literal"]])
def test_specifications_see_each_role_at_its_target(
    literal: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    attached = ("publishera.pub_brob", "publishera.pub_broc", "subscribera.sub_brob", "subscribera.sub_broc")
    specs = "".join(f"  - ltl: G (!brokera.state -> X {atom})\n" for atom in attached)
    file = written(tmp_path, f"{STAR}specs:\n{specs}")
    assert [finding.code for finding in momlint.check(file, select=["MOM701"]).findings] == ["MOM701"] * 2
    assert main(["render", file, "--to", "smv", "--model", "takeover", *literal]) == 0
    holds = [answer.holds for answer in run(nusmv(), capsys.readouterr().out, traces=False, timeout=HANG_SECONDS)]
    assert all(holds[:-4])
    assert holds[-4:] == [True, False, False, True]


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("subscribers: c", "subscribers: d", "while `b` takes over the publishers of `a`, no path"),
        ("subscribers: c", "subscribers: a", "takes over from itself"),
        ("subscribers: c", "subscribers: [c, e]", "`e`"),
        (", subscribers: c", "", "`subscribers`"),
        ("down: [a]", "down: [a, c]", "`c`"),
        ("subscribers: [a]", "subscribers: [a], max_latency_ms: 6", "7 ms"),
    ],
)
def test_a_fault_of_one_role_is_reported(old: str, new: str, message: str, tmp_path: Path) -> None:
    findings = momlint.check(written(tmp_path, STAR.replace(old, new)), engine="graph").findings
    (error,) = (finding for finding in findings if finding.severity == "error")
    assert message in error.message


@pytest.mark.slow
@pytest.mark.parametrize("command", ["trace", "why"])
@pytest.mark.parametrize(("dest", "walk"), [("a", ["b", "c"]), ("b", ["b"])])
def test_queries_follow_each_role(
    command: str, dest: str, walk: list[str], tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    file = written(tmp_path, STAR)
    assert main([command, file, "--scenario", "down", "--from", "a", "--to", dest, "--format", "json"]) == 0
    assert json.loads(capsys.readouterr().out)["walk"] == walk


@pytest.mark.slow
def test_the_diagram_names_both_targets(tmp_path: Path) -> None:
    (picture,) = gather([written(tmp_path, STAR)], Options(engine="graph")).pictures
    assert picture.states[1].takeover == ((0, 1, "publishers"), (0, 2, "subscribers"))


@pytest.mark.slow
def test_fix_changes_only_the_faulty_role(tmp_path: Path) -> None:
    file = written(tmp_path, STAR.replace("subscribers: c", "subscribers: [a, c]"))
    assert main(["fix", file]) == 0
    assert Path(file).read_text() == STAR.replace("subscribers: c", "subscribers: [c]")


@pytest.mark.slow
def test_plan_keeps_the_targets_and_verify_names_them(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    file, certificate = written(tmp_path, STAR), str(tmp_path / "proof.json")
    assert main(["plan", file]) == 0
    assert "takeover: {a: {publishers: b, subscribers: c}}" in capsys.readouterr().out
    assert main(["check", file, "--certificate", certificate]) == 0
    assert main(["verify", certificate]) == 0
    assert "not covered: `takeover`" in capsys.readouterr().out


@pytest.mark.slow
def test_simulate_says_that_it_omits_failover(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    traffic = "simulation: {traffic: [{topic: t, packet_bits: 8, interval: 1}]}\n"
    file = written(tmp_path, STAR.replace("subscribers: [a]", "subscribers: [c]") + traffic)
    (tmp_path / "outage.txt").write_text("at 2 fail a\n")
    assert main(["simulate", file, "--failures", str(tmp_path / "outage.txt")]) == 0
    assert "`takeover`" in capsys.readouterr().err

"""`check`, z3 alone on the rendered file and the reference agree on random topologies with budgets."""

from pathlib import Path
from random import Random

import pytest
import yaml
import z3

import momlint
from momlint.solvers.routed import witnesses
from tests.reference.routed_answers import set_budgets
from tests.reference.routed_generator import sound_topology
from tests.support.budget import seeds

pytestmark = [pytest.mark.usefixtures("empty_folder"), pytest.mark.slow]


def random_topology(rng, **switches):
    """Return a topology whose budgets are set later, and that `MOM601`, `MOM602` and `MOM604` judge alone."""
    absent = ["hop_budgets", "latency_budgets", "one_uplink", "recovery", "shared_topics", "unprotected"]
    return sound_topology(rng, topics=True, **dict.fromkeys(absent, False), **switches)


def exceeded_in_check():
    report = momlint.check("t.yaml")
    assert not [finding for finding in report.findings if finding.code in ("MOM102", "MOM901", "MOM902")]
    measures = {"MOM601": "latency", "MOM602": "hops", "MOM604": None}
    exceeded = {
        (finding.data["topic"], measures[finding.code] or finding.data["measure"])
        for finding in report.findings
        if finding.code in measures
    }
    solver = [entry.solver for entry in report.verdict.properties if entry.name == "budgets"]
    return exceeded, solver, report


def answers(script):
    context = z3.Context()
    return set(z3.Z3_eval_smtlib2_string(context.ref(), script).split())


@pytest.mark.parametrize("seed", seeds(3))
def test_check_and_z3_alone_agree_with_the_reference(run, monkeypatch, seed):
    rng = Random(seed)
    topology = random_topology(rng)
    expected = set_budgets(topology, rng)
    Path("t.yaml").write_text(yaml.safe_dump(topology, sort_keys=False))

    exceeded, solver, report = exceeded_in_check()
    assert (exceeded, solver) == (expected, ["search"])

    script = run("render", "t.yaml", "--to", "smt2").out
    of_budgets = "(reset)\n".join(part for part in script.split("(reset)\n") if "QF_IDL" in part)
    assert answers(of_budgets) - {"unsat"} == ({"sat"} if expected else set())
    if report.verdict.status == "proved":
        assert answers(script) == {"unsat"}

    # The order of the file changes momlint's own paths, but not the budgets that are in question.
    topology["brokers"] = dict(reversed(topology["brokers"].items()))
    topology["links"].reverse()
    Path("t.yaml").write_text(yaml.safe_dump(topology, sort_keys=False))
    monkeypatch.setattr(witnesses, "expected_run_seconds", lambda overlay: 0)
    exceeded, solver, _ = exceeded_in_check()
    assert exceeded == expected
    assert solver == ["witness"] or "tables" in topology["routing"]


@pytest.mark.parametrize("seed", seeds(1))
def test_planned_recovery_tables_keep_the_budgets_of_their_metric(run, seed):
    rng = Random(seed)
    topology = random_topology(rng, latency_metric=True)
    topology["routing"] = {"metric": "latency"}
    topology["failures"]["tolerate"] = {"links": 1}
    for number, link in enumerate(topology["links"]):
        link["latency_ms"] = 2**number  # Each path has its own latency, so a plan has no choice.
    expected = set_budgets(topology, rng)
    Path("t.yaml").write_text(yaml.safe_dump(topology, sort_keys=False))
    run("plan", "t.yaml", "--in-place")
    assert "recovery" in Path("t.yaml").read_text()
    assert exceeded_in_check()[:2] == (expected, ["search"])

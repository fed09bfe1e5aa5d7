"""Selected failures, twin leaves and the search of the core change no report.

Each random topology is checked with all reductions and with none. The reference gives the exceeded budgets.
"""

import json
from pathlib import Path
from random import Random

import pytest
import yaml

from momlint.model.routed import arcs
from momlint.prove.routed.budgets import lengths
from momlint.prove.routed.graph import engine
from momlint.prove.routed.recovery import colours
from momlint.rules.routed import stages
from momlint.solvers.routed import witnesses
from tests.prove.routed.budgets.estates import irregular_estate, random_estate
from tests.reference.routed_answers import set_budgets
from tests.support.budget import seeds

pytestmark = pytest.mark.usefixtures("empty_folder")

#: The number of queries differs too, because a reduction can let one query follow from another.
CREDITS = ("engines", "solver", "trusted", "queries", "confirmed")


def report_of(run, *options):
    """Return the JSON report without the engines' credits."""
    report = json.loads(run("check", "t.yaml", "--no-cache", "--format", "json", *options).out)
    return without_credits(report)


def without_credits(value):
    if isinstance(value, list):
        return [without_credits(item) for item in value]
    if not isinstance(value, dict):
        return value
    return {key: without_credits(item) for key, item in value.items() if key not in CREDITS}


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.parametrize("generate", [random_estate, irregular_estate])
@pytest.mark.sample(2)
def test_the_reductions_change_no_report(run, monkeypatch, seed, generate):
    rng = Random(seed)
    topology = generate(rng)
    expected = set_budgets(topology, rng)
    Path("t.yaml").write_text(yaml.safe_dump(topology, sort_keys=False))

    with monkeypatch.context() as patch:
        patch.setattr(colours, "always_computes_paths", lambda topology: False)
        patch.setattr(arcs, "_has_many_leaves", lambda overlay, pairs: False)
        patch.setattr(engine, "_harmless", lambda overlay, elements: set())
        unreduced = report_of(run, "--engine", "graph")

    # Give a small topology the methods of a large one. A disagreement with z3's witnesses would add MOM902.
    monkeypatch.setattr(stages, "MANY_BROKERS", 0)
    monkeypatch.setattr(arcs, "_DENSE_CELLS", 0)
    monkeypatch.setattr(witnesses, "SEARCH_UP_TO", 0)
    monkeypatch.setattr(witnesses, "expected_run_seconds", lambda overlay: 0)
    reduced = report_of(run)
    assert reduced == unreduced
    monkeypatch.setattr(lengths, "has_dense_routes", lambda model: True)
    assert report_of(run) == unreduced

    measures = {"MOM601": "latency", "MOM602": "hops", "MOM604": None}
    exceeded = set()
    for finding in reduced["findings"]:
        if finding["code"] in measures:
            exceeded.add((finding["data"]["topic"], measures[finding["code"]] or finding["data"]["measure"]))
    assert exceeded == expected


def ladder(rungs, tolerate, topics):
    """Write two lines of brokers, a0 to aN and b0 to bN, whose brokers of one number are linked."""
    ends = [(f"a{number}", f"b{number}") for number in range(rungs)]
    ends += [(f"{side}{number}", f"{side}{number + 1}") for side in "ab" for number in range(rungs - 1)]
    brokers = [f"{side}{number}" for side in "ab" for number in range(rungs)]
    links = [{"between": [*pair], "latency_ms": 1} for pair in ends]
    topology = {"momlint": 1, "brokers": brokers, "links": links, "topics": topics, "failures": {"tolerate": tolerate}}
    Path("t.yaml").write_text(yaml.safe_dump(topology))


def test_a_budget_is_decided_among_too_many_failures_to_list(run):
    # Two of 208 links fail in 21,528 ways. The longest detour of the middle rung passes a neighbouring rung.
    ladder(70, {"links": 2}, {"t": {"publishers": ["a30"], "subscribers": ["b30"], "max_hops": 2}})
    (finding,) = report_of(run, "--engine", "graph", "--select", "MOM6,MOM9")["findings"]
    assert (finding["code"], finding["data"]["takes_hops"]) == ("MOM602", 3)


def test_too_many_failures_leave_only_their_topic_undecided(run, monkeypatch):
    topics = {
        "far": {"publishers": ["a1"], "subscribers": ["b6"], "max_hops": 20},
        "near": {"publishers": ["a3"], "subscribers": ["b3"], "max_hops": 3},
        "plain": {"publishers": ["a1"], "subscribers": ["b6"]},
    }
    ladder(8, {"links": 1}, topics)
    assert report_of(run, "--engine", "graph")["verdict"]["status"] == "proved"

    monkeypatch.setattr(colours, "MAX_IMPLIED", 10)
    report = report_of(run, "--engine", "graph")
    states = {entry["topic"]: entry["state"] for entry in report["verdict"]["requirements"]}
    assert states == {"far": "undecided", "near": "holds", "plain": "holds"}
    (finding,) = report["findings"]
    assert "the budgets of `far`" in finding["message"]
    assert finding["help"].startswith("tolerate fewer failures")

"""Tests ``render`` on fleets that are too large to export in full."""

import random
import re
from collections import Counter

import pytest
import yaml

from momlint.solvers.nusmv import run as run_nusmv
from momlint.tools.export import bridged
from tests.prove.bridged.rendered_models import Formulas, compare, z3_answers
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.budget import seeds
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

#: The bridge of one further shop takes no prices.
BROKEN_SHOP = """\
  - {between: [shop-odd, hub-emea-a], topics: ["sales/#"], alternatives: {hub-emea-a: [hub-emea-b]}}
topics:"""


def estate_of_readme():
    return re.search(r'title="estate.yaml"\n(.*?)```', (CHECKOUT / "README.md").read_text(), re.DOTALL)[1]


@pytest.mark.slow
def test_z3_accepts_the_estate_of_the_readme(run, folder):
    (folder / "estate.yaml").write_text(estate_of_readme())
    code, script, err = run("render", "estate.yaml", "--to", "smt2")
    assert code == 0
    assert script.splitlines()[1].startswith("; This is a reduced network, with 13 of the 2,107 brokers.")
    assert "This is a reduced network" in err
    # Loops, duplicates, the sales, and the prices for two shops in each of three regions.
    assert z3_answers(script) == [True] * 9


@pytest.mark.slow
def test_z3_refutes_that_estate_with_one_broken_filter(run, folder):
    text = estate_of_readme().replace("\nlinks:", "\n  shop-odd:\nlinks:").replace("\ntopics:", f"\n{BROKEN_SHOP}")
    (folder / "estate.yaml").write_text(text)
    script = run("render", "estate.yaml", "--to", "smt2").out
    titles = re.findall(r'\(echo "(?:Delivery \d+: )?(.*)"\)', script)
    refuted = [title for title, holds in zip(titles, z3_answers(script), strict=True) if not holds]
    assert refuted == ["prices/# reaches shop-odd"]


@pytest.mark.release
def test_nusmv_accepts_the_estate_of_the_readme(run, folder):
    (folder / "estate.yaml").write_text(estate_of_readme())
    model = run("render", "estate.yaml", "--to", "smv").out
    assert model.splitlines()[1].startswith("-- This is a reduced network")
    assert [answer.holds for answer in run_nusmv(nusmv(), model, traces=False, timeout=HANG_SECONDS)] == [True] * 9


@pytest.mark.slow
def test_a_fleet_without_twins_is_refused_before_its_messages_are_followed(run, folder, monkeypatch):
    (folder / "shops.yaml").write_text(
        """momlint: 1
routing: {protocol: relay}
brokers:
  hub:
  "shop-{n}": {for_each: {n: 1..700}}
links:
  - {between: ["shop-{n}", hub], topics: ["all/#", "own/{n}"], for_each: {n: 1..700}}
topics:
  "all/#": {publishers: ["shop-*"], subscribers: [hub]}
"""
    )
    monkeypatch.setattr(bridged, "Export", lambda *_, **__: pytest.fail("the export has started"))
    code, out, err = run("render", "shops.yaml", "--to", "smt2")
    assert (code, out) == (2, "")
    assert "too many topic classes or paths to render" in err
    assert "`momlint check shops.yaml`" in err


def fleet_with_an_odd_edge(rng):
    """Return a topology with five edges at two hubs. One of them may differ in a filter, a requirement or a colour."""
    edges = [f"edge{number}" for number in range(5)]
    uplinks = {}
    for edge in edges:
        uplinks[edge] = {"id": f"up-{edge}", "between": [edge, "hub1"], "alternatives": {"hub1": ["hub2"]}}
    core = [{"id": f"to-{hub}", "between": [hub, "office"]} for hub in ("hub1", "hub2")]
    topics = {
        "a/#": {"publishers": list(edges), "subscribers": rng.choice([["office"], ["office", *edges]])},
        "b/#": {"publishers": ["office"], "subscribers": list(edges)},
    }
    colours = {"normal": [], "down": ["hub1"]}
    odd = rng.choice(edges)
    match rng.choice(["filter", "never", "colour", "second uplink", "cycle", "nothing"]):
        case "filter":
            uplinks[odd]["topics"] = [rng.choice(["a/#", "b/#"])]
        case "never":
            topics["c"] = {"publishers": ["office"], "subscribers": ["hub2"], "never": [odd]}
        case "colour":
            colours["cut"] = [rng.choice([odd, f"up-{odd}"])]
        case "second uplink":
            core.append({"id": "second", "from": odd, "to": "office"})
        case "cycle":
            core.append({"id": "across", "between": ["hub1", "hub2"]})
    brokers = ["office", "hub1", "hub2", *edges]
    return {
        "momlint": 1,
        "routing": {"protocol": "relay", "guard": {"split_horizon": "connection"}},
        "brokers": brokers,
        "links": [*uplinks.values(), *core],
        "topics": topics,
        "failures": {"colours": colours},
        "specs": Formulas(rng, ["office", "hub1", odd], [*colours], ["a/#", "b/#"]).specs(),
    }


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.sample(1)
def test_the_reduced_models_agree_with_the_check_of_the_whole_fleet(seed, tmp_path, monkeypatch):
    monkeypatch.setattr(bridged, "REDUCE_FROM", -1)
    path = tmp_path / "topology.yaml"
    path.write_text(yaml.safe_dump(fleet_with_an_odd_edge(random.Random(seed)), sort_keys=False))
    seen = Counter()
    compare(path, seen)
    assert seen["reduced"]

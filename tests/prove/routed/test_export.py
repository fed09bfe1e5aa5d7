"""A solver alone decides the hop budgets of a rendered model, and the model names what it omits."""

import re
import subprocess
from itertools import product
from pathlib import Path
from random import Random

import networkx as nx
import pytest
import yaml
import z3

import momlint
from tests.prove.routed.engines.nusmv import nusmv
from tests.support.budget import seeds
from tests.support.paths import CHECKOUT

pytestmark = pytest.mark.usefixtures("empty_folder")
FIRST = CHECKOUT / "examples/first/topology.yaml"


def random_topology(rng):
    """Return a ring with chords. Its costs are distinct powers of two, so each shortest path is unique."""
    brokers = [f"b{number}" for number in range(rng.randint(4, 7))]
    graph = nx.cycle_graph(brokers)
    graph.add_edges_from(rng.sample(brokers, 2) for _ in range(3))
    edges = rng.sample([*graph.edges], len(graph.edges))
    links = [{"id": f"l{number}", "between": [*ends], "cost": 2**number} for number, ends in enumerate(edges)]
    topics = {}
    for name in "xy":
        source, *dests = rng.sample(brokers, 3)
        topics[name] = {"publishers": [source], "subscribers": dests, "max_hops": rng.randint(2, 5)}
    colours = {"red": [rng.choice(links)["id"]], "blue": [rng.choice(brokers)]}
    failures = rng.choice([{}, {"colours": colours}, {"tolerate": "single-link"}])
    topology = {"momlint": 1, "brokers": brokers, "links": links, "topics": topics, "failures": failures}
    if rng.random() < 0.3:
        at, via = rng.choice(edges)
        topology["routing"] = {"tables": {at: {via: [rng.choice(dests)]}}}
    return topology


def arrives_in_time(topology):
    """Walk every message under every failure."""
    scenarios = [[], *topology["failures"].get("colours", {}).values()]
    if "tolerate" in topology["failures"]:
        scenarios += ([link["id"]] for link in topology["links"])
    tables = topology.get("routing", {}).get("tables", {})
    for failed, topic in product(scenarios, topology["topics"].values()):
        graph = nx.Graph((*link["between"], link) for link in topology["links"] if link["id"] not in failed)
        graph.remove_nodes_from(failed)
        for source, dest in product({*topic["publishers"]} - {*failed}, {*topic["subscribers"]} - {*failed}):
            at, hops = source, 0
            while at != dest:
                static = (via for via, dests in tables.get(at, {}).items() if dest in dests)
                hop = next(static, nx.shortest_path(graph, at, dest, "cost")[1])
                if hops == topic["max_hops"] or not graph.has_edge(at, hop):
                    return False
                at, hops = hop, hops + 1
    return True


def nusmv_answers(run, *options):
    assert run("render", "t.yaml", "--to", "smv", "--output", "t.smv", *options).code == 0
    printed = subprocess.run([nusmv(), "-dcx", "t.smv"], capture_output=True, text=True, check=True).stdout
    return re.findall(r"is (true|false)$", printed, re.MULTILINE)


@pytest.mark.parametrize("seed", seeds(4))
@pytest.mark.parametrize("options", [[], ["--literal"]], ids=["default", "literal"])
@pytest.mark.sample(3)
def test_both_solvers_agree_with_a_walker(run, seed, options):
    topology = random_topology(Random(seed))
    Path("t.yaml").write_text(yaml.safe_dump(topology))
    holds = arrives_in_time(topology)
    assert (momlint.check("t.yaml", engine="graph").summary.errors == 0) == holds
    context = z3.Context()
    answers = z3.Z3_eval_smtlib2_string(context.ref(), run("render", "t.yaml", "--to", "smt2").out).split()
    assert min(answers) == ("unsat" if holds else "sat")
    assert min(nusmv_answers(run, *options)) == ("true" if holds else "false")


def test_a_specification_does_not_extend_to_the_tolerated_failures(run):
    text = FIRST.read_text().replace("max_latency_ms: 20", "max_hops: 2")
    Path("t.yaml").write_text(text + 'specs: [{ctl: "src = bern & dest = riga -> AG loc != oslo"}]\n')
    assert set(nusmv_answers(run)) == {"true"}


@pytest.mark.parametrize("language", ["smt2", "smv"])
def test_a_model_names_what_it_omits(run, language):
    omitted = re.findall("Omitted in whole or in part: (.*?)\\.", run("render", str(FIRST), "--to", language).out)
    assert omitted == (["max_latency_ms, tolerate"] if language == "smv" else [])
    Path("t.yaml").write_text(FIRST.read_text().replace("max_latency_ms: 20", "max_hops: 1"))
    assert "Omitted" not in run("render", "t.yaml", "--to", language).out


@pytest.mark.parametrize("language", ["smt2", "smv"])
def test_a_model_says_that_it_accepts_no_cut(run, language):
    assert "MOM506" not in run("render", str(FIRST), "--to", language).out
    Path("t.yaml").write_text(FIRST.read_text().replace("red: [oslo--bern]", "red: [oslo--bern, bern--riga]"))
    assert "even if you ignore MOM506" in run("render", "t.yaml", "--to", language).out

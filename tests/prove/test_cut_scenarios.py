"""A scenario that cuts off a working broker is an error, until the user accepts the cut (MOM506)."""

import json
from pathlib import Path
from random import Random

import networkx as nx
import pytest
import yaml

import momlint
from tests.support.budget import seeds

ROUTINGS = {"routed": {"protocol": "shortest-path"}, "bridged": {"protocol": "relay", "guard": {"visited": "broker"}}}
pytestmark = [
    pytest.mark.usefixtures("empty_folder"),
    pytest.mark.parametrize("routing", ROUTINGS.values(), ids=ROUTINGS),
]

STAR = """momlint: 1
brokers: [oslo, bern, riga]
links: [[oslo, bern], [oslo, riga]]
routing: %s
topics:
  prices: {publishers: [oslo], subscribers: [bern, riga]}
  news: {publishers: [riga], subscribers: [oslo]}
colours:
  red: %s
"""


def faults(report):
    return [finding for finding in report.findings if finding.severity != "note"]


def test_the_cut_fails_the_run_and_concerns_only_its_topic(routing, run):
    Path("t.yaml").write_text(STAR % (routing, "[oslo--bern]"))
    verdict = momlint.check("t.yaml").verdict
    assert (verdict.status, [entry.state for entry in verdict.requirements]) == ("failed", ["fails", "holds"])
    assert run("check", "t.yaml").code == 1


def test_a_lower_severity_accepts_the_cut(routing, run):
    Path("t.yaml").write_text(STAR % (routing, "[oslo--bern]"))
    Path("momlint.toml").write_text('[severity]\nMOM506 = "warning"\n')
    result = run("check", "t.yaml", "--strict", "--certificate", "proof.cert")
    assert (result.code, "warning[MOM506]" in result.out, "\nProved: " in result.out) == (0, True, True)
    assert run("verify", "proof.cert").code == 0


def test_the_report_names_each_exempt_route(routing, run):
    colours = "[oslo--bern]  # momlint: ignore[MOM506]\n  blue: [riga]"
    Path("t.yaml").write_text(STAR % (routing, colours))
    exemptions = json.loads(run("check", "t.yaml", "--format", "json").out)["verdict"]["exemptions"]
    assert [tuple(route.values()) for route in exemptions] == [
        ("news", "riga", "oslo", "blue", "publisher-down"),
        ("prices", "oslo", "riga", "blue", "subscriber-down"),
        ("prices", "oslo", "bern", "red", "no-path"),
    ]
    output = run("check", "t.yaml", "--verbose").out
    assert "\n  In scenario `blue`: `news` from `riga` to `oslo`, because the publisher is down." in output


@pytest.mark.parametrize(("comment", "options"), [("  # momlint: ignore[MOM506]", ()), ("", ("--ignore", "MOM506"))])
def test_ignoring_the_rule_accepts_the_cut(routing, run, comment, options):
    Path("t.yaml").write_text(STAR % (routing, f"[oslo--bern]{comment}"))
    output = run("check", "t.yaml", *options).out
    assert "\nProved: " in output
    assert "Exempt:\n  In scenario `red`, `bern` may miss `prices` from `oslo`, because no path is left." in output


def test_accepting_one_cut_accepts_no_other(routing):
    report = momlint.check_text(STAR % (routing, "[oslo--bern]  # momlint: ignore[MOM506]\n  blue: [oslo--riga]"))
    assert ([fault.data["colour"] for fault in faults(report)], report.verdict.status) == (["blue"], "failed")


def test_an_empty_scenario_gets_one_finding_that_names_the_cut(routing):
    (fault,) = faults(momlint.check_text(STAR % (routing, "[oslo--bern, riga]")))
    assert (fault.code, fault.label) == ("MOM503", "`bern` is up but cannot get `prices` from `oslo`")
    assert fault.severity == "error"


@pytest.mark.parametrize("seed", seeds(4))
@pytest.mark.sample(3)
def test_the_cuts_agree_with_networkx(routing, seed):
    rng = Random(seed)
    brokers = [f"b{number}" for number in range(7)]
    links = {f"l{number}": [rng.choice(brokers[:number]), brokers[number]] for number in range(1, 7)}
    topics = {name: {"publishers": rng.sample(brokers, 2), "subscribers": rng.sample(brokers, 3)} for name in "xy"}
    failed = rng.sample([*brokers, *links], rng.randint(1, 2))
    graph = nx.Graph(ends for name, ends in links.items() if name not in failed)
    graph.add_nodes_from(brokers)
    graph.remove_nodes_from(failed)
    working = {
        (name, source, dest)
        for name, topic in topics.items()
        for source in topic["publishers"]
        for dest in topic["subscribers"]
        if source != dest and source in graph and dest in graph
    }
    cut = {route for route in working if not nx.has_path(graph, *route[1:])}
    topology = {"momlint": 1, "brokers": brokers, "topics": topics, "colours": {"red": failed}}
    topology["links"] = [{"id": name, "between": ends} for name, ends in links.items()]
    found = faults(momlint.check_text(yaml.safe_dump(topology | {"routing": routing})))
    if cut == working:
        assert [fault.code for fault in found] == ["MOM503"]
    elif cut:
        (fault,) = found
        named = fault.affected.topics, fault.data["publishers"], fault.data["subscribers"]
        assert [*map(set, named)] == [*map(set, zip(*cut, strict=True))]
        assert fault.affected.pairs == len({route[1:] for route in cut})
    else:
        assert found == []

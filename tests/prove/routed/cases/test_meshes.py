"""Meshes with too many failures to list are proved, or get a smallest failure."""

from pathlib import Path

import pytest
import yaml

import momlint
from bench.topologies.meshes import Mesh, mesh_topology, with_latencies, with_zones

COMPLETE = """\
momlint: 1
brokers: {"r{n}": {for_each: {n: 01..30}}}
links: [["r*", "r*"]]
topics: {t: {publishers: [r01], subscribers: [r02]}}
failures: {tolerate: {brokers: 5}, takeover: {r01: [r03, r04], r02: ["r*"]}}
"""
SCREENED = """\
momlint: 1
brokers: [desk, left, right, bank, kiosk]
links: [[desk, left], [desk, right], [left, bank], [right, bank], [kiosk, left]]
topics: {payments: {publishers: [desk, kiosk], subscribers: [bank]}}
failures: {tolerate: {brokers: 1}, unprotected: [kiosk]}
specs: [{ctl: "src in {desk, kiosk} & dest = bank -> AF loc in {left, right}"}]
"""


def checked(topology):
    return momlint.check_text(yaml.dump(topology, Dumper=yaml.CSafeDumper))


@pytest.mark.parametrize(
    "topology",
    [
        mesh_topology(Mesh(80, 6, 3, {"brokers": 2, "links": 1}, has_takeover=True, max_hops=12), seed=1),
        with_zones(mesh_topology(Mesh(80, 6, 3, {"brokers": 3}), seed=1)),
        with_latencies(mesh_topology(Mesh(80, 6, 2, {"links": 3}), seed=1), "unlike", seed=1),
    ],
    ids=["takeover", "zones", "latency"],
)
def test_z3_confirms_a_mesh_without_trust(topology):
    verdict = checked(topology).verdict
    assert verdict.status == "proved"
    assert {(entry.solver, entry.trusted) for entry in verdict.properties} == {("witness", ())}


def test_the_links_of_a_weak_subscriber_are_the_smallest_failure():
    topology = mesh_topology(Mesh(80, 8, 3, {"links": 5}), seed=1, has_mistake=True)
    weak = topology["topics"]["t0"]["subscribers"][0]
    (finding,) = checked(topology).findings
    assert finding.witness.cut == tuple("--".join(link) for link in topology["links"] if weak in link)


def test_a_cut_of_several_links_gets_a_tried_repair():
    topology = mesh_topology(Mesh(80, 6, 3, {"links": 3}), seed=1, has_mistake=True)
    weak = topology["topics"]["t0"]["subscribers"][0]
    (finding,) = checked(topology).findings
    assert finding.root_cause.help.startswith(f"add `[{weak}, ")
    assert "every requirement then holds" in finding.root_cause.help


def test_a_broker_that_fails_with_its_targets_counts_all_such_failures():
    (finding,) = momlint.check_text(COMPLETE.replace('["r*"]}', "[r03, r04, r05, r06, r07]}")).findings
    # Besides the three brokers, none, one or two of the other 27 fail.
    assert (finding.code, finding.data["colours"]) == ("MOM409", 1 + 27 + 27 * 26 // 2)


@pytest.mark.usefixtures("empty_folder")
def test_a_planned_colour_exempts_the_same_messages_from_a_specification(run):
    file = Path("t.yaml")
    file.write_text(SCREENED)
    assert momlint.check(file).verdict.status == "proved"
    assert run("plan", "--in-place", "t.yaml").code == 0
    assert momlint.check(file).verdict.status == "proved"
    file.write_text(file.read_text().replace("{left, right}", "{left}"))
    assert "MOM701" in {finding.code for finding in momlint.check(file).findings}

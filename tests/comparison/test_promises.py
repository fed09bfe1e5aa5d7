"""Tests that ``check --base`` and ``diff`` name the same weaker promises, and that these fail neither."""

import json
import shutil
from pathlib import Path

import jsonschema
import pytest

from momlint.report.schema import diff_schema
from tests.deployments.changes.effects.histories import commit
from tests.support.repositories import run, write
from tests.tools.compose.designs import with_external_cluster

pytestmark = [
    pytest.mark.slow,
    pytest.mark.usefixtures("empty_folder"),
    pytest.mark.skipif(shutil.which("git") is None, reason="needs git"),
]

ROUTED = """\
links: [{between: [hq, "hub-*"], latency_ms: 1}, {between: ["shop-*", "hub-*"], latency_ms: 5}]
"""
BRIDGED = """\
routing: {protocol: relay}
links:
  - {from: "hub-*", to: hq, latency_ms: 1, topics: ["#"]}
  - {from: "shop-*", to: hub-a, alternatives: {hub-a: [hub-b]}, latency_ms: 5, topics: ["#"]}
"""
TOLERATE = '{brokers: 1, among: ["hub-*"]}'
FILES = {
    "shops.csv": "id,kind,ms\n1,big,20\n2,big,20\n3,small,30\n",
    "teams/stock.yaml": "momlint: 1\ntopics:\n  stock: {publishers: [{tag: big}], subscribers: [hq], max_hops: 2}\n",
    "teams/staff.yaml": "momlint: 1\ntopics:\n  staff: {publishers: [shop-1], subscribers: [hq]}\n",
    "topology.yaml": """\
momlint: 1
include: ["teams/*.yaml"]
brokers:
  hq:
  "hub-{i}": {for_each: {i: [a, b]}}
  "shop-{id}": {for_each: shops.csv, tags: ["{kind}"]}
topics:
  "sales/{id}": {for_each: shops.csv, publishers: ["shop-{id}"], subscribers: [hq], max_latency_ms: "{ms}"}
failures:
  tolerate: {brokers: 1, among: ["hub-*"]}
""",
}


def weaker_promises():
    code, out = run("check", "topology.yaml", "--base", "HEAD", "--strict", "--engine", "graph", "--format", "json")
    assert code == 0, out
    messages = sorted(finding["message"] for finding in json.loads(out)["findings"] if finding["code"] == "MOM857")
    code, out = run("diff", "topology.yaml", "--base", "HEAD", "--strict", "--format", "json")
    assert code == 0, out
    document = json.loads(out)
    jsonschema.Draft202012Validator(diff_schema()).validate(document)
    (section,) = document.get("deployments", [document])
    assert sorted(promise["message"] for promise in section.get("weaker_promises", ())) == messages
    return messages


def start(links):
    write(FILES | {"topology.yaml": FILES["topology.yaml"] + links})
    commit()


def edit(file, old, new):
    assert old in Path(file).read_text()
    write({file: Path(file).read_text().replace(old, new)})


@pytest.mark.parametrize("links", [ROUTED, BRIDGED], ids=["routed", "bridged"])
@pytest.mark.parametrize(
    ("file", "old", "new", "expected"),
    [
        ("shops.csv", "2,big", "2,small", "`stock` no longer requires 1 route from `shop-2` to `hq`"),
        ("shops.csv", "3,small,30\n", "", "`sales/{id}` no longer requires 1 route from `shop-3` to `hq`"),
        ("shops.csv", "30", "45", "`max_latency_ms` rises from 30 to 45, for 1 route from `shop-3` to `hq`"),
        ("teams/stock.yaml", ", max_hops: 2", "", "`max_hops` rises from 2 to no limit, for 2 routes"),
        ("topology.yaml", TOLERATE, "none", "no longer covers the loss of any broker among `hub-a` and `hub-b`"),
        ("topology.yaml", 'among: ["hub-*"]', "among: [hub-a]", "the loss of any broker among `hub-b`"),
        ("topology.yaml", "failures:", "ignore: [{code: MOM502}]\nfailures:", "ignores `MOM502`"),
        ("topology.yaml", TOLERATE, "[{brokers: 1, among: [hub-b]}, {brokers: 1, among: [hub-a]}]", None),
        ("teams/stock.yaml", "{tag: big}", "shop-2, shop-1", None),
        ("shops.csv", "2,big,20\n3,small,30", "4,big,9\n3,small,25\n2,big,20", None),
    ],
)
@pytest.mark.sample(2)
def test_an_edit_names_its_weaker_promise(links, file, old, new, expected):
    start(links)
    edit(file, old, new)
    assert [expected in message for message in weaker_promises()] == ([True] if expected else [])


def test_a_renamed_include_drops_routes_only_if_it_is_no_longer_read():
    start(ROUTED)
    Path("teams/staff.yaml").rename("teams/people.yaml")
    assert weaker_promises() == []
    Path("teams/people.yaml").rename("teams/staff.yml")
    assert weaker_promises() == ["`staff` no longer requires 1 route from `shop-1` to `hq`"]
    for command in ("check", "diff"):
        assert "no longer requires 1 route" in run(command, "topology.yaml", "--base", "HEAD", "-f", "markdown")[1]


def test_a_scenario_is_compared_by_its_failures():
    start(ROUTED + "colours: {green: [], red: [hq--hub-a], blue: [hub-a]}\n")
    edit("topology.yaml", '[hq, "hub-*"]', '["hub-*", hq]')
    edit("topology.yaml", "red: [hq--hub-a], blue: [hub-a]", "pink: [hub-a--hq]")
    assert weaker_promises() == []
    edit("topology.yaml", "hub-a--hq", "hub-b--hq")
    assert weaker_promises() == ["the routes no longer have to survive the former scenario `red`"]


def test_a_narrower_never_is_an_exception():
    start(BRIDGED)
    edit("teams/staff.yaml", "[hq]", '[hq], never: ["shop-*"]')
    commit()
    edit("teams/staff.yaml", '"shop-*"', "shop-2")
    assert weaker_promises() == ["`staff` no longer forbids 1 route from `shop-1` to `shop-3`"]


def test_an_unprotected_broker_is_an_exception():
    start(ROUTED)
    edit("topology.yaml", '{between: ["shop-*",', "{between: [shop-3, hub-a], latency_ms: 5}, {between: [{tag: big},")
    edit("topology.yaml", "failures:", "failures:\n  unprotected: [shop-3]")
    assert weaker_promises() == ["`unprotected` now lets a tolerated failure cut off `shop-3`"]


def test_an_unprotected_external_cluster_is_an_exception():
    write({"topology.yaml": with_external_cluster("rabbitmq", "failures: {scenarios: {repair: [lake-a]}}")})
    assert run("render", "--to", "compose", "-o", "deploy")[0] == 0
    edit("topology.yaml", "failures:", "deployment: deploy\ndesign: true\nfailures:")
    commit()
    edit("topology.yaml", "[lake-a]}", "[lake-a], outage: [core]}, unprotected: [core]")
    assert run("render", "--to", "compose", "-o", "deploy")[0] == 0
    assert weaker_promises() == ["`unprotected` now lets a tolerated failure cut off `core`"]


def test_the_topology_file_of_a_deployment_is_compared():
    shutil.copytree(Path(__file__).parents[2] / "examples" / "topologies" / "retail", ".", dirs_exist_ok=True)
    commit()
    edit("topology.yaml", "{links: 1}, ", "")
    assert weaker_promises() == ["`tolerate` no longer covers the loss of any link"]


def test_allowing_duplicates_is_a_weaker_promise():
    start(BRIDGED)
    edit("teams/staff.yaml", "[hq]", "[hq], duplicates: allow")
    assert weaker_promises() == ["`staff` now allows duplicates at `hq`"]
    commit()
    write({"teams/audit.yaml": 'momlint: 1\ntopics:\n  "sales/#": {subscribers: [hq], duplicates: allow}\n'})
    assert weaker_promises() == ["`sales/#` now allows duplicates at `hq`"]
    commit()
    edit("teams/staff.yaml", ", duplicates: allow", "")
    assert weaker_promises() == []

"""The commands and the editors follow the members and zones of a design."""

import json
from pathlib import Path

import pytest

from momlint.source.patching import Unpatchable
from momlint.tools.fixing.renaming import RenameRefused
from momlint.tools.lsp.completing import names_in, offers
from momlint.tools.lsp.hovering import on_broker
from tests.comparison.estates import compared, start_from
from tests.support.repositories import check, verdict, write
from tests.support.verdicts import proved_routes
from tests.tools.lsp.renaming import opened_of, renamed
from tests.tools.studio.editing import edited

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

REGIONS = """\
momlint: 1
routing: {product: kafka}
brokers:
  "{r}-{n}": {for_each: {r: [east, west], n: 1..3}, cluster: "{r}", site: "dc-{r}", zone: "{r}-az{n}"}
links: [{from: east, to: west, topics: [orders]}]
topics:
  orders: {publishers: [east], subscribers: [east], arrives_as: "*orders", replicas: 3, min_insync_replicas: 2}
failures:
  tolerate: [{zones: 1}, {sites: 1}]
  takeover: {east: [west]}
"""
LISTED = """\
momlint: 1
routing: {product: nats}
brokers:
  n1: {cluster: core, zone: a}
  n2: {cluster: core, zone: b}
  n3: {cluster: core, zone: c}
  van: {zone: d}
links: [[van, core]]
topics:
  scans: {publishers: [van], subscribers: [core], replicas: 3}
failures:
  colours: {normal: [], first: [n1]}
"""
ROUTERS = """\
momlint: 1
brokers: {office: {}, depot: {}, hub-1: {zone: a}, hub-2: {zone: b}}
links: [[office, "hub-*"], [depot, "hub-*"]]
topics:
  prices: {publishers: [office], subscribers: [depot]}
failures: {tolerate: {zones: 1}}
"""
SUPERCLUSTER = """\
momlint: 1
routing: {product: nats}
brokers:
  "{r}-{n}": {for_each: {r: [eu, us, ap], n: 1..3}, cluster: "{r}", zone: "az{n}"}
links: [{between: [eu, us], kind: gateway}, {between: [eu, ap], kind: gateway}]
topics:
  scans: {publishers: [eu], subscribers: [eu], replicas: 3}
failures: {tolerate: {zones: 1}}
"""
DESIGNS = {
    "regions": REGIONS,
    "listed": LISTED,
    "routers": ROUTERS,
    "supercluster": SUPERCLUSTER,
    "uncounted-zones": ROUTERS.replace("zones: 1", "links: 1"),
    "only-zones": REGIONS.replace(", {sites: 1}", ""),
    "clusters": REGIONS.replace("{sites: 1}", "{clusters: 1}"),
    "among": REGIONS.replace("[{zones: 1}, {sites: 1}]", "{brokers: 3, among: [east, west]}"),
}


@pytest.mark.parametrize("command", ["trace", "why"])
@pytest.mark.parametrize(
    ("design", "route", "failed", "code"),
    [
        ("regions", "east east orders", "east-az1", 0),
        ("regions", "east east orders", "east-az1 east-1", 0),
        ("regions", "east east orders", "east-az1 east-2", 1),
        ("regions", "east east orders", "site:dc-east", 0),
        ("regions", "east east orders", "dc-east west-1 west-2", 1),
        ("clusters", "east east orders", "east", 0),
        ("clusters", "east east orders", "east west", 1),
        ("regions", "east west orders", "west-1", 0),
        ("regions", "east west orders", "west-1 west-2", 1),
        ("regions", "east east undeclared", "east-1", 1),
        ("regions", "east east orders", "east-az4", 2),
        ("regions", "east-1 east orders", "", 2),
        ("listed", "van core scans", "a", 0),
        ("listed", "van core scans", "a zone:b", 1),
        ("listed", "van core scans", "d", 1),
        ("uncounted-zones", "office depot prices", "a", 0),
        ("uncounted-zones", "office depot prices", "a zone:b", 1),
    ],
)
def test_fail_takes_a_member_a_zone_or_a_site(run, command, design, route, failed, code):
    write({"topology.yaml": DESIGNS[design]})
    source, dest, topic = route.split()
    failures = [f"--fail={name}" for name in failed.split()]
    assert run(command, "topology.yaml", "--from", source, "--to", dest, "--topic", topic, *failures).code == code


@pytest.mark.parametrize(
    ("design", "old", "new", "weaker"),
    [
        ("regions", "{zones: 1}, ", "", "the loss of any zone"),
        ("regions", ", {sites: 1}", "", "the loss of any site"),
        ("only-zones", "zones: 1", "sites: 1", "the loss of any zone"),
        ("clusters", ", {clusters: 1}", "", "the loss of any cluster"),
        ("clusters", "clusters: 1", "clusters: 1, among: [east]", "the loss of any cluster among `west`"),
        ("clusters", "clusters: 1", "sites: 1", None),
        ("clusters", "1..3", "1..5", None),
        ("regions", "sites: 1", "clusters: 1", None),
        ("among", "brokers: 3", "brokers: 2", "the loss of any 3 brokers"),
        ("routers", "{zone: b}", "{}", "former members of `b`"),
        ("listed", ", replicas: 3", "", "no stream is checked for `scans`"),
        ("listed", "[n1]}", "[core]}\n  unprotected: [core]", "`core`"),
        ("regions", '"{r}-{n}"', '"kafka-{r}{n}"', None),
        ("regions", "1..3", "1..5", None),
        ("supercluster", '"az{n}"', '"{r}-az{n}"', None),
    ],
)
def test_diff_names_a_weaker_promise(run, design, old, new, weaker):
    assert old in DESIGNS[design]
    write({"old.yaml": DESIGNS[design], "new.yaml": DESIGNS[design].replace(old, new)})
    output = run("diff", "old.yaml", "new.yaml").out
    assert ("Weaker promises" in output) == (weaker is not None)
    assert weaker is None or weaker in output.partition("Weaker promises")[2]


def test_diff_names_the_members_of_a_cluster_that_becomes_a_plain_broker(run):
    plain = "momlint: 1\nrouting: {product: nats}\nbrokers: [core, van]\nlinks: [[van, core]]\n"
    write({"old.yaml": LISTED, "new.yaml": plain})
    output = run("diff", "old.yaml", "new.yaml").out
    assert "the brokers of `core` are no longer declared" in output
    assert "removed 3 members of `core`" in output


@pytest.mark.parametrize(
    ("old", "new", "code"),
    [
        ("replicas: 3", "replicas: 2", "MOM504"),
        ("1..3", "1..2", "MOM504"),
        ("from: east, to: west", "from: west, to: east", "MOM820"),
    ],
)
def test_base_fails_a_change_that_loses_the_proof(old, new, code):
    durable = REGIONS.replace("replicas: 3", "durable: true, replicas: 3")
    start_from({"topology.yaml": durable})
    write({"topology.yaml": durable.replace(old, new)})
    assert {finding.code for finding in compared().findings if finding.severity == "error"} == {code}


@pytest.mark.parametrize("design", ["regions", "clusters", "listed", "routers", "supercluster"])
def test_the_long_form_keeps_the_members(run, design):
    write({"topology.yaml": DESIGNS[design]})
    before = verdict(check("topology.yaml"))
    write({"topology.yaml": run("render", "topology.yaml", "--to", "yaml").out})
    assert before.startswith("Proved")
    assert verdict(check("topology.yaml")) == before


@pytest.mark.parametrize(
    ("design", "counts"),
    [
        ("regions", [[3, 2, 1], [3, 2, 1]]),
        ("clusters", [[3, 2, 1], [3, 2, 1]]),
        ("supercluster", [[3, 2, 1], [9, 5, 3]]),
    ],
)
def test_a_certificate_counts_the_copies_and_voters_that_a_zone_takes(run, design, counts):
    write({"topology.yaml": DESIGNS[design]})
    assert run("check", "topology.yaml", "--certificate", "proof").code == 0
    record = json.loads(Path("proof").read_text().splitlines()[1])
    assert [store[-3:] for store in record["stores"]] == counts
    assert "2 required stores stay writable" in run("verify", "proof").out


@pytest.mark.parametrize(("unprotected", "result"), [("", "lost"), ("  unprotected: [east]\n", "exempt")])
def test_only_unprotected_exempts_the_routes_of_a_lost_cluster(run, unprotected, result):
    write({"topology.yaml": REGIONS.replace("  takeover: {east: [west]}\n", unprotected)})
    query = ("--from", "east", "--to", "east", "--topic", "orders", "--fail", "dc-east", "--format", "json")
    (requirement,) = json.loads(run("why", "topology.yaml", *query).out)["requirements"]
    assert requirement["result"] == result


def test_the_picture_has_the_members_in_their_zones(run):
    write({"topology.yaml": LISTED})
    assert run("view", "topology.yaml", "--svg", "-o", "picture.svg").code == 0
    picture = Path("picture.svg").read_text()
    for caption in (">zone a<", ">n1<", ">zone d<"):
        assert caption in picture


@pytest.mark.parametrize("name", ["core", "n1", "van"])
def test_the_editor_renames_a_cluster_a_member_or_a_neighbour(name):
    assert renamed(LISTED, name, "broker", "other") == LISTED.replace(name, "other")


def test_the_editor_refuses_to_rename_a_cluster_that_a_variable_names():
    with pytest.raises(RenameRefused):
        renamed(REGIONS, "east", "broker", "north")


def test_the_editor_offers_clusters_for_topics_and_members_for_scenarios():
    (loaded,) = opened_of(REGIONS, "topology.yaml").topologies
    for_topic = {offer.label for offer in offers("topics:\n  t:\n    publishers: [", names_in(loaded))}
    for_scenario = {offer.label for offer in offers("failures:\n  colours:\n    down: [", names_in(loaded))}
    assert for_topic & {"east", "east-1"} == {"east"}
    assert {"east", "east-1"} <= for_scenario
    assert "`east-1` in zone `east-az1`" in on_broker(loaded.topology, "east")
    assert "of the cluster `east`" in on_broker(loaded.topology, "east-1")


def test_the_studio_keeps_the_keys():
    after = edited(LISTED, lambda editing: editing.change_topic("scans", ["van"], ["core"], {"max_hops": "2"}))
    assert after == LISTED.replace("replicas: 3", "replicas: 3, max_hops: 2")
    after = edited(LISTED, lambda editing: editing.change_broker("van", {"site": "road"}))
    assert after == LISTED.replace("zone: d", "zone: d, site: road")
    write({"topology.yaml": edited(LISTED, lambda editing: editing.add_topic("jobs", ["core"], ["van"]))})
    assert proved_routes(verdict(check("topology.yaml"))) == 2


def test_the_studio_does_not_take_a_cluster_for_its_first_member():
    with pytest.raises(Unpatchable, match="is a cluster"):
        edited(LISTED, lambda editing: editing.remove_broker("core"))
    with pytest.raises(Unpatchable, match="is a cluster"):
        edited(LISTED, lambda editing: editing.change_broker("core", {"site": "ams"}))

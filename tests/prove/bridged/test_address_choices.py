"""Links whose address may lead to any one of several brokers: replicas of a service, and shuffled NATS URLs."""

import json
from pathlib import Path

import pytest

import momlint
from momlint.prove.bridged.choices import addresses
from momlint.prove.bridged.choices.addresses import Ways
from tests.prove.bridged.certifying import certify, edit_record
from tests.support.repositories import check, codes, mosquitto, run, verdict, write

MOSQUITTO = "eclipse-mosquitto:2", "/mosquitto/config/mosquitto.conf", []
NATS = "nats:2.10.23", "/etc/nats/nats.conf", ["-c", "/etc/nats/nats.conf"]
HUB = "leafnodes { port: 7422 }\n"

pytestmark = pytest.mark.slow


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def workload(name, config, replicas=1, product=MOSQUITTO, *, is_headless=False):
    """Write a StatefulSet with its configuration and its Service."""
    image, path, arguments = product
    mount = {"name": "conf", "mountPath": path, "subPath": "conf"}
    container = {"name": "broker", "image": image, "args": arguments, "volumeMounts": [mount]}
    pod = {"containers": [container], "volumes": [{"name": "conf", "configMap": {"name": name}}]}
    template = {"metadata": {"labels": {"app": name}}, "spec": pod}
    service = {
        "selector": {"app": name},
        "ports": [{"name": f"p{port}", "port": port} for port in (1883, 4222, 6222, 7422)],
    }
    objects = [
        ("v1", "ConfigMap", {"data": {"conf": config}}),
        ("apps/v1", "StatefulSet", {"spec": {"replicas": replicas, "serviceName": name, "template": template}}),
        ("v1", "Service", {"spec": service | ({"clusterIP": "None"} if is_headless else {})}),
    ]
    documents = (f"apiVersion: {api}\nkind: {kind}\nmetadata: {{name: {name}}}\n" for api, kind, _ in objects)
    bodies = ("".join(f"{key}: {json.dumps(value)}\n" for key, value in body.items()) for _, _, body in objects)
    write({f"{name}.yaml": "---\n".join(head + body for head, body in zip(documents, bodies, strict=True))})


def require(key, more="", **entry):
    write({"topology.yaml": f"momlint: 1\ndeployment: .\ntopics: {json.dumps({key: entry})}\n{more}"})


def cluster(*hosts, more=""):
    routes = json.dumps([f"nats://{host}:6222" for host in hosts])
    return f"cluster {{ name: main, port: 6222, routes: {routes} }}\n{more}"


def leaf(*hosts, more=""):
    return (
        f"leafnodes {{ remotes: [{{ {more} urls: {json.dumps([f'nats-leaf://{host}:7422' for host in hosts])} }}] }}\n"
    )


def clustered_hub(more=HUB):
    workload("hub", cluster("hub-0.hub", "hub-1.hub", "hub-2.hub", more=more), 3, NATS, is_headless=True)


def only_finding():
    findings = [finding for finding in check().findings if finding.code != "MOM501"]
    assert len(findings) == 1, [finding.message for finding in findings]
    return findings[0]


@pytest.mark.parametrize("replica", ["relay-0", "relay-1"])
@pytest.mark.parametrize("direction", ["in", "out"])
def test_a_bridge_reaches_only_one_replica(direction, replica):
    workload("relay", mosquitto(), 2, is_headless=direction == "in")
    workload("edge", mosquitto("relay:1883", topic=f"t/# {direction}"))
    publisher, subscriber = ("edge", replica) if direction == "out" else (replica, "edge")
    require("t/#", publishers=[publisher], subscribers=[subscriber])
    finding = only_finding()
    assert (finding.code, Path(finding.file).name) == ("MOM803", "edge.yaml")
    assert finding.message.endswith("`relay:1883` leads to any one of `relay-0` and `relay-1`")


def test_the_name_of_a_pod_is_no_choice():
    workload("relay", mosquitto(), 2, is_headless=True)
    workload("pump", mosquitto("relay-1.relay"))
    workload("store", mosquitto("relay-1.relay", topic="t/# in"))
    require("t/#", publishers=["pump"], subscribers=["store"])
    assert verdict(check()).startswith("Proved")


@pytest.mark.parametrize(
    ("address", "replicas", "limits"),
    [("host.docker.internal:1883", 2, ["other-replicas"]), ("host.docker.internal:1883", 1, []), ("relay", 2, [])],
)
def test_the_verdict_names_the_replicas_behind_a_published_port(address, replicas, limits):
    image, path, _ = MOSQUITTO
    services = {name: {"image": image, "volumes": [f"./{name}.conf:{path}"]} for name in ("relay", "edge")}
    services["relay"] |= {"deploy": {"replicas": replicas}, "ports": ["1883:1883"]}
    write(
        {"compose.yaml": json.dumps({"services": services}), "relay.conf": mosquitto(), "edge.conf": mosquitto(address)}
    )
    assert [limit.name for limit in check().verdict.limits] == limits


def test_one_replica_breaks_never():
    workload("relay", mosquitto(), 2)
    workload("edge", mosquitto("relay"))
    require("t/#", publishers=["edge"], never=["relay-1"])
    finding = only_finding()
    assert finding.code == "MOM819"
    assert "this address may lead to `relay-1`" in [related.message for related in finding.related]


def test_one_replica_closes_a_loop():
    workload("relay", mosquitto(), 2, is_headless=True)
    workload("edge", mosquitto("relay"))
    workload("back", mosquitto("relay-1.relay", topic="t/# in") + "connection on\naddress edge\ntopic t/# out\n")
    finding = only_finding()
    assert (finding.code, finding.severity) == ("MOM801", "error")
    assert finding.message.startswith("if `edge` connects to `relay-1`, ")


def test_subscriptions_and_specifications_hold_for_every_pick():
    workload("relay", mosquitto(), 2)
    workload("edge", mosquitto("relay"))
    head = "momlint: 1\ndeployment: .\npublications: [{at: edge, filter: t/x}]\n"
    write({"topology.yaml": head + "subscriptions: [{at: relay-0, filter: t/x}]\n"})
    assert "leads to any one of" in only_finding().message
    write({"topology.yaml": head + "specs: [{name: apart, ctl: 'AG loc != \"relay-1\"'}]\n"})
    assert "apart" in only_finding().message


def test_clustered_replicas_deliver_and_are_certified():
    clustered_hub()
    for name in ("till", "store"):
        workload(name, leaf("hub"), product=NATS)
    require("t.>", publishers=["till", "store"], subscribers=["till", "store", "hub-2"])
    report = momlint.check(".")
    assert (codes(report), report.proof.decided_twice) == ([], report.proof.questions)
    assert certify(".") == 0
    assert "4 required routes deliver" in run("verify", "proof.cert")[1]
    # The paths of the first replica, whose arcs come first, prove nothing about the others.
    (record,) = map(json.loads, Path("proof.cert").read_text().splitlines()[1:2])
    paths = [path for path in record["deliveries"]["t.>"] if max(path) < report.summary.links]
    edit_record(deliveries={"t.>": paths})
    assert run("verify", "proof.cert")[0] != 0


def test_one_replica_breaks_a_custom_rule():
    workload("relay", mosquitto(), 2)
    workload("edge", mosquitto("relay"))
    rule = "code: ACME1\nid: stays-inside\ntitle: Data leaves\nwhy: It is private.\ncheck: stays-within\n"
    write({"momlint.toml": 'rules = ["rules/"]\n'})
    require("t/#", publishers=["edge"], subscribers=["edge"])
    for allowed, expected in (("edge, relay-0, relay-1", []), ("edge, relay-0", ["relay-1"])):
        write({"rules/inside.yaml": f"{rule}with: {{brokers: {{names: [{allowed}]}}}}\n"})
        findings = json.loads(run("check", "--format", "json")[1])["findings"]
        assert [finding["data"]["broker"] for finding in findings if finding["code"] == "ACME1"] == expected


def test_a_hop_limit_holds_for_the_farthest_replica():
    clustered_hub()
    workload("till", leaf("hub"), product=NATS)
    require("t.>", publishers=["till"], subscribers=["hub-0"], max_hops=1)
    assert only_finding().code == "MOM602"


def test_a_fleet_needs_few_ways(monkeypatch):
    sizes, covering = [], Ways.covering

    def counted(self, traffic):
        found = covering(self, traffic)
        sizes.append(len(found))
        return found

    monkeypatch.setattr(Ways, "covering", counted)
    clustered_hub()
    workload("till", leaf("hub"), 30, NATS)
    require("t.>", publishers=["till*"], subscribers=["hub-1"])
    assert verdict(check()).startswith("Proved")
    assert sizes == []  # Only a budget makes the server matter.
    require("t.>", publishers=["till*"], subscribers=["hub-1"], max_hops=2)
    assert verdict(check()).startswith("Proved")
    assert sizes[0] == 2
    assert max(sizes) < 15


def test_too_many_ways_leave_the_requirement_undecided(monkeypatch):
    monkeypatch.setattr(addresses, "MAX_WAYS", 2)
    clustered_hub()
    workload("till", leaf("hub"), product=NATS)
    require("t.>", publishers=["till"], subscribers=["hub-1"], max_hops=2)
    report = check()
    assert {finding.code for finding in report.findings} == {"MOM901"}
    assert [entry.state for entry in report.verdict.requirements] == ["undecided"]


@pytest.mark.parametrize(("more", "expected"), [("", ["MOM803 error"]), ("no_randomize: true,", [])])
def test_leaf_urls_are_shuffled(more, expected):
    for name in ("main", "spare"):
        workload(name, HUB, product=NATS)
    workload("till", leaf("main", "spare", more=more), product=NATS)
    require("t.>", publishers=["till"], subscribers=["main"])
    assert codes(check()) == expected


def test_shuffled_hubs_with_other_permissions_lose_messages():
    users = 'authorization { users: [{user: till, password: secret, permissions: {publish: {deny: "%s"}}}] }\n'
    for name, denied in (("main", "other.>"), ("spare", "t.>")):
        workload(name, cluster("main", "spare", more=HUB + users % denied), product=NATS)
    workload("till", leaf("till:secret@main", "till:secret@spare"), product=NATS)
    require("t.>", publishers=["till"], subscribers=["main"])
    assert codes(check()) == ["MOM803 error"]


def test_a_leaf_cluster_with_the_urls_of_one_hub_cluster_has_no_duplicates():
    clustered_hub()
    site = cluster("site-0.site", "site-1.site", more=leaf("hub-0.hub", "hub-1.hub")).replace("main", "site")
    workload("site", site, 2, NATS, is_headless=True)
    require("t.>", publishers=["site*", "hub*"], subscribers=["site*", "hub*"])
    assert codes(check()) == []


@pytest.mark.parametrize(
    ("hub", "remote", "survives"),
    [
        ("", "", True),
        (", no_advertise: true", "", False),
        (', advertise: "balancer.example:7422"', "", False),
        ("", "ignore_discovered_servers: true,", False),
    ],
)
def test_a_leaf_node_learns_the_cluster(hub, remote, survives):
    clustered_hub(f"leafnodes {{ port: 7422{hub} }}\n")
    workload("till", leaf("hub-0.hub", more=remote), product=NATS)
    require("t.>", "failures: {tolerate: {brokers: 1}}\n", publishers=["till"], subscribers=["hub-2"])
    report = check()
    assert ("MOM502 error" not in codes(report)) == survives
    assert ("learnt-addresses" in dict(report.verdict.assumptions)) == survives


@pytest.mark.parametrize(
    ("replicas", "is_headless", "hosts", "joins"),
    [
        (3, True, ["nats"], True),
        (4, True, ["nats"], False),
        (2, False, ["nats"], False),
        (5, True, ["nats", "nats-0.nats"], True),
    ],
)
def test_routes_through_a_service_may_split_the_cluster(replicas, is_headless, hosts, joins):
    workload("nats", cluster(*hosts), replicas, NATS, is_headless=is_headless)
    assert codes(check()) == []
    require("t.>", publishers=["nats*"], subscribers=["nats*"])
    assert codes(check()) == ([] if joins else ["MOM803 error"])


def test_init_writes_only_the_flows_of_every_pick():
    workload("relay", mosquitto("store"), 2)
    workload("edge", mosquitto("relay"))
    workload("store", mosquitto())
    write({"topology.yaml": run("init", "--requirements", ".")[1]})
    assert "{publishers: [edge, relay-*], subscribers: [store]," in Path("topology.yaml").read_text().replace('"', "")
    assert verdict(check()).startswith("Proved")


def test_init_finds_no_flow_to_shuffled_hubs(capsys):
    for name in ("main", "spare"):
        workload(name, HUB, product=NATS)
    workload("till", leaf("main", "spare"), product=NATS)
    run("init", "--requirements", ".")
    assert "found no flow" in capsys.readouterr().err


@pytest.mark.parametrize("topic", [("--topic", "t/x"), ()])
def test_trace_says_that_only_some_picks_deliver(topic):
    workload("relay", mosquitto("store"), 2)
    workload("edge", mosquitto("relay"))
    workload("store", mosquitto())

    def last_line(dest):
        return run("trace", ".", "--from", "edge", "--to", dest, *topic)[1].splitlines()[-1]

    assert last_line("store") == "arrives at store"
    for replica in ("relay-0", "relay-1"):
        assert last_line(replica) == f"may arrive at {replica}, depending on a choice at run time"

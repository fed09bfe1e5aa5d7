"""Tests links that the remote broker refuses, and different addresses of one broker."""

import json

import pytest

import momlint
from tests.support.repositories import check, codes, write

LISTENER = "listener 1883\nallow_anonymous true\n"
REFUSED = ["MOM808 warning"]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def found(files):
    write(files)
    report = check()
    assert not report.failures
    return codes(report)


def bridge(name, address, topic="a/# out"):
    return f"connection {name}\naddress {address}\ntopic {topic}\n"


def mosquittos(edge, hub, **hub_service):
    services = {
        name: {"image": "eclipse-mosquitto:2.0", "volumes": [f"./{name}.conf:/mosquitto/config/mosquitto.conf"]}
        for name in ("edge", "hub")
    }
    services["hub"] |= hub_service
    return {"compose.yaml": json.dumps({"services": services}), "edge.conf": edge, "hub.conf": hub}


def shovels(*ends):
    common = {"src-exchange-key": "#"}
    values = [common | {"src-uri": a, "dest-uri": b, "src-exchange": x, "dest-exchange": x} for a, b, x in ends]
    parameters = [{"component": "shovel", "name": f"s{n}", "value": value} for n, value in enumerate(values)]
    return {"definitions.json": json.dumps({"parameters": parameters})}


@pytest.mark.parametrize(("inner", "expected"), [(1883, []), (9001, REFUSED)])
def test_published_port_needs_a_listener(inner, expected):
    files = mosquittos(bridge("up", "host.docker.internal:2883"), LISTENER, ports=[f"2883:{inner}"])
    assert found(files) == expected


@pytest.mark.parametrize(("host", "expected"), [("0.0.0.0", []), ("127.0.0.1", ["MOM808 error"])])
def test_nats_route_to_a_loopback_listener(host, expected):
    services = {
        "a": {"image": "nats", "command": f"--cluster nats://{host}:6222"},
        "b": {"image": "nats", "command": "--cluster nats://0.0.0.0:6222 --routes nats://a:6222"},
    }
    assert found({"compose.yaml": json.dumps({"services": services})}) == expected


@pytest.mark.parametrize(
    ("port", "topic", "expected"),
    [
        (8883, "a/# in", ["MOM801 error"]),
        (1884, "a/# in", []),
        (1883, "a/b out", ["MOM804 warning"]),
        (1883, "b/# out", []),
    ],
)
def test_two_bridges_to_an_external_host(port, topic, expected):
    text = bridge("one", "cloud.example") + bridge("two", f"cloud.example:{port}", topic)
    assert found({"mosquitto.conf": text}) == expected


@pytest.mark.parametrize(("topic", "expected"), [("a/# out", ["MOM804 warning"]), ("b/# out", [])])
def test_direct_and_indirect_path_to_an_external_broker(topic, expected):
    edge = bridge("up", "hub") + bridge("direct", "cloud.example")
    assert found(mosquittos(edge, LISTENER + bridge("cloud", "cloud.example", topic))) == expected


@pytest.mark.parametrize(("port", "expected"), [(9092, ["MOM801 error"]), (9094, [])])
def test_kafka_loopback_spellings_are_one_cluster(port, expected):
    text = (
        "clusters=a,b,c\na.bootstrap.servers=localhost:9092\nb.bootstrap.servers=localhost:9093\n"
        f"c.bootstrap.servers=127.0.0.1:{port}\na->b.enabled=true\nb->c.enabled=true\ntopics=orders\n"
        "emit.heartbeats.enabled=false\n"
        "replication.policy.class=org.apache.kafka.connect.mirror.IdentityReplicationPolicy\n"
    )
    assert found({"mm2.properties": text}) == expected


@pytest.mark.parametrize(("path", "expected"), [("/", REFUSED), ("/?heartbeat=5", REFUSED), ("/%2f", [])])
def test_amqp_uri_with_a_final_slash(path, expected):
    assert found(shovels(("amqp://", f"amqp://far.example{path}", "amq.topic"))) == expected


@pytest.mark.parametrize(("former", "known"), [("amqps://far.example", 1), ("amqps://other.example", 0)])
def test_baseline_names_another_spelling_of_an_external_broker(former, known):
    local, plain, tls = "amqp://", "amqp://far.example", "amqps://far.example"
    write(shovels((local, plain, "amq.fanout"), (local, tls, "amq.topic"), (tls, local, "amq.topic")))
    # Reading this file consults definitions.json, which then belongs to two deployments.
    write({"second.json": json.dumps({"vhosts": [{"name": "/"}], "exchanges": []})})
    about = {"topic": "amq.topic", "broker": former, "to": "definitions"}
    entry = {"file": "definitions.json", "code": "MOM801", "about": about}
    write({"known.json": json.dumps({"version": 1, "findings": [entry]})})
    report = momlint.check(".", engine="graph", baseline="known.json")
    assert (len(report.known), len(report.findings)) == (known, 1 - known)


@pytest.mark.parametrize(("account", "expected"), [("abc", ["MOM801 error"]), ("xyz", [])])
def test_aws_iot_endpoints_of_one_account(account, expected):
    domain = "iot.eu-west-1.amazonaws.com:8883"
    text = bridge("old", f"abc.{domain}") + bridge("new", f"{account}-ats.{domain}", "a/# in")
    assert found({"mosquitto.conf": text}) == expected

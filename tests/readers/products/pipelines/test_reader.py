"""Tests Redpanda Connect pipelines as routes. The field names follow Bento's component reference."""

import json
from pathlib import Path

import pytest
import yaml

import momlint
from momlint.readers.products.pipelines.reader import MAX_FLOWS
from tests.readers.products.pipelines.configs import pipeline
from tests.support.repositories import check, inspect, mosquitto, run, verdict, write

KEPT = '${! meta("mqtt_topic") }'
LOOP, DUPLICATE, GAP = "MOM801", "MOM804", "MOM816"


@pytest.fixture(autouse=True)
def broker(repository):
    write({"edge.conf": mosquitto("hub.example")})


def mqtt(topic, host="edge", port=1883):
    key = "topics" if isinstance(topic, list) else "topic"
    return {"mqtt": {"urls": [f"tcp://me:hunter2@{host}:{port}"], key: topic}}


def nats(subject, login="", kind="nats", **settings):
    return {kind: {"urls": [f"nats://{login}core:4222"], "subject": subject, **settings}}


def kafka(server="log:9092", **settings):
    return {"kafka_franz": {"seed_brokers": [server], **settings}}


def amqp(host="rabbit", **settings):
    return {"amqp_0_9": {"urls": [f"amqp://guest:hunter2@{host}"], **settings}}


def outcome(paths="."):
    """Return the codes of the findings. Without findings, the verdict must be a proof."""
    report = check(paths)
    found = " ".join(sorted({finding.code for finding in report.findings}))
    assert verdict(report).startswith("Proved") == (not found)
    return found


@pytest.mark.parametrize(
    ("output", "expected"),
    [
        (mqtt("out/a"), ""),
        (mqtt("in/a"), LOOP),
        (mqtt("in/a", "other.example"), ""),
        (mqtt(f"out/{KEPT}"), ""),
        (mqtt(KEPT), LOOP),
        (mqtt("${! @mqtt_topic }"), LOOP),
        (mqtt(f"in/{KEPT}"), "MOM807"),
        (mqtt(f"{KEPT}/copy"), GAP),
        (mqtt('out/${! json("id") }'), ""),
        (mqtt('in/${! json("id") }'), GAP),
        (mqtt('t/${! json("id") }'), GAP),
        (mqtt("${TOPIC:out}"), GAP),
        (mqtt("out", "${HOST}"), GAP),
        (mqtt("out/#"), GAP),
        (kafka("?", topic="a"), GAP),
        ({"amqp_1": {"urls": ["amqp://far.example"], "target_address": "/"}}, GAP),
        (kafka(topic="${! @mqtt_topic }"), ""),
        (nats("in.a"), ""),
        (amqp(exchange="x"), ""),
        (amqp(exchange="${! @x }"), GAP),
        (amqp("edge", exchange="x"), f"MOM808 {GAP}"),
        ({"fallback": [mqtt("out"), {"retry": {"output": mqtt("out")}}, {"drop": {}}]}, ""),
        ({"fallback": [mqtt("out"), mqtt("in/a")]}, GAP),
        ({"fallback": [mqtt("in/a"), mqtt("out")]}, LOOP),
        ({"broker": {"outputs": [mqtt("out"), nats("out")]}}, ""),
        ({"broker": {"outputs": [mqtt("out"), mqtt("out", "other.example")]}}, ""),
        ({"broker": {"outputs": [mqtt("out")], "copies": 2}}, DUPLICATE),
        ({"broker": {"outputs": [kafka(topic="a")], "copies": 2}}, DUPLICATE),
        ({"broker": {"outputs": [mqtt("out")], "copies": 2, "pattern": "round_robin"}}, ""),
        ({"broker": {"outputs": [mqtt("out"), {"http_client": {}}]}}, GAP),
        ({"switch": {"cases": [{"output": mqtt("out")} for _ in "ab"]}}, ""),
        ({"switch": {"cases": [{"check": "this.a", "output": mqtt("in/a")}]}}, GAP),
        ({"switch": {"cases": [{"output": mqtt("out"), "continue": True} for _ in "ab"]}}, GAP),
        ({"type": "mqtt", **mqtt("in/a"), "stdout": {}}, LOOP),
        ({"resource": "store"}, ""),
        ({"resource": "itself"}, GAP),
        ({"resource": "elsewhere"}, GAP),
        ({**mqtt("out"), "processors": [{"catch": [{"nats_request_reply": {"subject": "a"}}]}]}, GAP),
    ],
)
def test_output(output, expected):
    resources = [{"label": "store", **mqtt("out")}, {"label": "itself", "resource": "itself"}]
    write({"p.yaml": pipeline(mqtt(["in/#"]), output, output_resources=resources)})
    assert outcome() == expected


@pytest.mark.parametrize(
    ("processor", "topic", "expected"),
    [
        ({"mapping": "root = this\nroot.secret = deleted()"}, "in/a", LOOP),
        ({"log": {"message": "a"}}, KEPT, LOOP),
        ({"mapping": "root = if this.seen { deleted() }"}, "in/a", GAP),
        ({"mapping": "root = if this.seen { deleted() }"}, "out", ""),
        ({"dedupe": {"cache": "seen"}}, "in/a", GAP),
        ({"mapping": 'meta mqtt_topic = "out"'}, KEPT, GAP),
        ({"javascript": {"file": "a.js"}}, KEPT, GAP),
    ],
)
def test_processor(processor, topic, expected):
    write({"p.yaml": pipeline(mqtt(["in/#"]), mqtt(topic), processor)})
    assert outcome() == expected


def test_a_condition_names_the_loop_that_it_may_prevent():
    write({"p.yaml": pipeline(mqtt(["in/#"]), mqtt("in/a"), {"dedupe": {}})})
    [finding] = check().findings
    assert (finding.code, str(finding.severity)) == (GAP, "warning")
    assert LOOP in finding.message


@pytest.mark.parametrize(
    ("source", "expected"),
    [
        (mqtt(["$share/g/in/#"]), ""),
        (mqtt(["$share/g/out/#"]), GAP),
        (mqtt(["in/#", "in/a"]), GAP),
        (mqtt(["+/a", "+/b"]), LOOP),
        (mqtt(["in/${SITE}"]), ""),
        (mqtt(["${SITE}"]), GAP),
        (nats("a", kind="nats_jetstream", stream="A"), ""),
        (nats(None, kind="nats_jetstream", stream="A"), GAP),
        (nats("a", kind="nats_jetstream", bind=True), GAP),
        ({"broker": {"inputs": [mqtt(["in"]), {"generate": {}}]}}, ""),
        ({"broker": {"inputs": [mqtt(["in"]), mqtt(["in"])]}}, DUPLICATE),
    ],
)
def test_input(source, expected):
    write({"p.yaml": pipeline(source, mqtt("out/b"))})
    assert outcome() == expected


@pytest.mark.parametrize(
    ("source", "topic", "folder", "expected"),
    [
        (kafka(topics=["events"]), "out", "a", ""),
        (kafka(topics=["other"]), "in/a", "a", ""),
        (kafka(topics=["other,events:0"]), "in/a", "a", LOOP),
        (kafka(topics=["vent"], regexp_topics=True), "in/a", "a", LOOP),
        (kafka(topics=["^vent"], regexp_topics=True), "in/a", "a", ""),
        (kafka("log:29092", topics=["events"]), "in/a", "a", LOOP),
        (kafka(topics=["(?P<name>vent)"], regexp_topics=True), "out", "a", ""),
        (kafka(topics=["(?P<name>vent)"], regexp_topics=True), "in/a", "a", GAP),
        (kafka("other:9092", topics=["events"]), "in/a", "a", ""),
        (kafka(topics=["events"]), "in/a", "b", GAP),
    ],
)
def test_two_pipelines(source, topic, folder, expected):
    write({"a/p.yaml": pipeline(mqtt(["in/#"]), kafka(topic="events"))})
    write({f"{folder}/q.yaml": pipeline(source, mqtt(topic))})
    assert outcome() == expected


@pytest.mark.parametrize(
    ("group", "other", "expected"), [("", "a/q.yaml", DUPLICATE), ("g", "a/q.yaml", ""), ("", "b/p.yaml", "")]
)
def test_copies_of_a_pipeline(group, other, expected):
    write(dict.fromkeys(("a/p.yaml", other), pipeline(kafka(topics=["a"], consumer_group=group), mqtt("out"))))
    assert outcome() == expected


@pytest.mark.parametrize(("topic", "expected"), [("a out 0 out/ in/", LOOP), ("a out 0 out/ far/", "")])
def test_a_bridge_closes_the_loop(topic, expected):
    write({"edge.conf": mosquitto("hub", topic=topic)})
    write({"hub.conf": mosquitto("cloud.example"), "p.yaml": pipeline(mqtt(["in/#"], "hub"), mqtt("out/a"))})
    assert outcome() == expected
    assert "hunter2" not in run("check", "--engine", "graph", ".")[1]


def test_an_external_broker_keeps_the_split_horizon_of_a_bridge():
    write({"edge.conf": mosquitto("hub.example", topic="t/# both")})
    write({"a.yaml": pipeline(mqtt(["t/#"], "hub.example"), kafka(topic="a"))})
    assert outcome() == ""


ACCOUNTS = "port: 4222\naccounts { A { users: [{user: a, password: p}] }, B { users: [{user: b, password: p}] } }\n"
DENIED = 'authorization { users: [{user: a, password: p, permissions: {publish: {deny: "in.>"}}}] }\n'
MQTT = "server_name: core\njetstream {}\nmqtt { port: 1884 }\n"


@pytest.mark.parametrize(
    ("config", "source", "target", "expected"),
    [
        ("", nats("in.>"), nats("out.a"), ""),
        ("", nats("in.>", queue="workers"), nats("in.a"), LOOP),
        ("", nats("in.>"), nats("${! @nats_subject }"), LOOP),
        ('mappings { "out.a": "in.a" }', nats("in.>"), nats("out.a"), LOOP),
        ('mappings { "in.a": "out.a" }', nats("in.>"), nats("in.a"), GAP),
        ('mappings { "out.a": [{dest: "in.a", weight: 50}] }', nats("in.>"), nats("out.a"), GAP),
        (ACCOUNTS, nats("in.>", "a:p@"), nats("in.a", "a:p@"), LOOP),
        (ACCOUNTS, nats("in.>", "a:p@"), nats("in.a", "b:p@"), ""),
        (ACCOUNTS + "no_auth_user: a", nats("in.>", "a:p@"), nats("in.a"), LOOP),
        (ACCOUNTS, nats("in.>", "a:p@"), nats("in.a", auth={"nkey_file": "a.nk"}), GAP),
        (DENIED, nats("in.>", "a:p@"), nats("in.a", "a:p@"), GAP),
        (MQTT, nats("in.>"), mqtt("in/a", "core", 1884), LOOP),
        (MQTT, mqtt(["in/#"], "core", 1884), nats("in"), LOOP),
        (MQTT, nats("in.>"), mqtt("out/a", "core", 1884), ""),
        (MQTT, nats("in.>"), mqtt("in.a", "core", 1884), GAP),
        (MQTT, nats("in.>"), mqtt("out/a", "core", 4222), GAP),
    ],
)
def test_nats(config, source, target, expected):
    write({"core/nats.conf": config + "\n", "p.yaml": pipeline(source, target)})
    assert outcome() == expected


@pytest.mark.parametrize(
    ("source", "target", "expected"),
    [
        (kafka("west:9092", topics=["east.orders"]), kafka("east:9092", topic="orders"), LOOP),
        (kafka("west:9092", topics=["east.orders"]), kafka("east:9092", topic="audit"), ""),
        (kafka("west:9092", topics=["east.orders"]), kafka("north:9092", topic="orders"), ""),
        (kafka("west:9092", topics=["east.orders"]), kafka("east:29092", topic="orders"), GAP),
        (kafka("west:9092", topics=["east.orders"]), mqtt("out"), ""),
    ],
)
def test_mirrormaker_cluster(source, target, expected):
    servers = "east.bootstrap.servers = east:9092\nwest.bootstrap.servers = west:9092\n"
    flow = "east->west.enabled = true\neast->west.topics = orders\n"
    write({"mm2.properties": f"clusters = east, west\n{servers}{flow}", "p.yaml": pipeline(source, target)})
    assert outcome() == expected


@pytest.mark.parametrize(
    ("host", "source", "target", "expected"),
    [
        ("rabbit", {"queue": "q"}, {"exchange": "x", "key": "in.a"}, LOOP),
        ("rabbit", {"queue": "q"}, {"exchange": "x", "key": "out.a"}, ""),
        ("rabbit", {"queue": "q"}, {"exchange": "", "key": "q"}, LOOP),
        ("rabbit", {"queue": "q"}, {"exchange": "x", "key": "${! @amqp_routing_key }"}, GAP),
        (
            "rabbit",
            {"queue": "r", "bindings_declare": [{"exchange": "x", "key": "b"}]},
            {"exchange": "x", "key": "b"},
            LOOP,
        ),
        ("far.example", {"queue": "q"}, {"exchange": "", "key": "q"}, LOOP),
        ("far.example", {"queue": "q"}, {"exchange": "x", "key": "out.a"}, GAP),
    ],
)
def test_rabbitmq(host, source, target, expected):
    definitions = {
        "rabbit_version": "4.1.0",
        "vhosts": [{"name": "/"}],
        "exchanges": [{"vhost": "/", "name": "x", "type": "topic"}],
        "queues": [{"vhost": "/", "name": name} for name in "qr"],
        "bindings": [
            {"vhost": "/", "source": "x", "destination": "q", "destination_type": "queue", "routing_key": "in.#"}
        ],
    }
    write({"rabbit.json": json.dumps(definitions), "p.yaml": pipeline(amqp(host, **source), amqp(host, **target))})
    assert outcome() == expected


@pytest.mark.parametrize(("address", "expected"), [("orders", LOOP), ("audit", "")])
def test_artemis(address, expected):
    addresses = "".join(
        f'<address name="{name}"><anycast><queue name="{name}"/></anycast></address>' for name in ("orders", "audit")
    )
    acceptor = '<acceptors><acceptor name="amqp">tcp://0.0.0.0:5672?protocols=AMQP</acceptor></acceptors>'
    core = f'<core xmlns="urn:activemq:core"><name>jms</name>{acceptor}<addresses>{addresses}</addresses></core>'
    source, target = (
        {"amqp_1": {"urls": ["amqp://jms"], key: name}}
        for key, name in (("source_address", "orders"), ("target_address", address))
    )
    write(
        {"jms.xml": f'<configuration xmlns="urn:activemq">{core}</configuration>', "p.yaml": pipeline(source, target)}
    )
    assert outcome() == expected


def compose(**fields):
    services = {
        "edge": {"image": "eclipse-mosquitto:2", "volumes": ["./edge.conf:/mosquitto/config/mosquitto.conf"]},
        "log": {"image": "apache/kafka:4.0.0"},
        "connect": {"image": "redpandadata/connect", "volumes": ["./p.yaml:/connect.yaml"], **fields},
    }
    return yaml.safe_dump({"services": services})


@pytest.mark.parametrize(
    ("fields", "expected"),
    [
        ({}, ""),
        ({"environment": {"TOPIC": "in/a"}}, LOOP),
        ({"environment": {"TOPIC": "in/a"}, "command": "-c /a/p.yaml", "volumes": ["./p.yaml:/a/p.yaml"]}, LOOP),
        ({"environment": {"TOPIC": "in/a"}, "command": "run a/p.yaml", "volumes": [".:/a"]}, LOOP),
        ({"environment": {"TOPIC": "in/a"}, "command": "streams /a", "volumes": ["./p.yaml:/a/p.yaml"]}, LOOP),
        ({"scale": 2}, f"MOM804 {GAP}"),
        ({"env_file": "missing.env"}, GAP),
        ({"command": "run -s output.mqtt.topic=in/a /connect.yaml"}, GAP),
    ],
)
def test_container(fields, expected):
    output = {"broker": {"outputs": [mqtt("${TOPIC:out}"), kafka(topic="a")]}}
    write({"compose.yaml": compose(**fields), "p.yaml": pipeline(mqtt(["in/#"]), output)})
    assert outcome() == expected


def test_resources_in_another_file():
    write({"compose.yaml": compose(command="run -r /a/shared.yaml /a/p.yaml", volumes=["./a:/a"])})
    write({"a/p.yaml": pipeline(mqtt(["in/#"]), {"resource": "back"})})
    write({"a/shared.yaml": yaml.safe_dump({"output_resources": [{"label": "back", **mqtt("in/a")}]})})
    assert outcome() == LOOP


def test_inline_config():
    services = yaml.safe_load(compose(volumes=[], configs=[{"source": "p", "target": "/connect.yaml"}]))
    content = pipeline(mqtt(["in/#"]), mqtt("in/a"))
    write({"compose.yaml": yaml.safe_dump({**services, "configs": {"p": {"content": content}}})})
    assert outcome() == LOOP


def test_config_map_without_a_pod():
    data = {"p.yaml": pipeline(kafka(topics=["a"]), kafka(topic="a"))}
    config_map = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "connect"}, "data": data}
    write({"k8s.yaml": yaml.safe_dump(config_map, default_style="|").replace('"', "")})
    assert outcome() in (LOOP, GAP)


@pytest.mark.parametrize(("mount", "expected"), [("site/", ""), ("in/", LOOP)])
def test_a_kept_topic_changes_its_mount_point(mount, expected):
    write({"edge.conf": f"listener 1884\nmount_point {mount}\n" + mosquitto("hub.example")})
    write({"p.yaml": pipeline(mqtt(["in/a", "in/in/a"]), mqtt("a", port=1884))})
    assert outcome() == expected
    write({"p.yaml": pipeline(mqtt(["#"], port=1884), mqtt(mount + KEPT))})
    assert outcome() == LOOP


def test_fix_leaves_a_pipeline_alone():
    text = pipeline(mqtt(["in/#"]), mqtt("in/a"))
    write({"p.yaml": text})
    assert "remove the link" not in check().findings[0].help
    run("fix", ".")
    assert Path("p.yaml").read_text(encoding="utf-8") == text


def test_pod():
    container = {
        "name": "connect",
        "image": "ghcr.io/warpstreamlabs/bento",
        "args": ["-c", "/config/p.yaml"],
        "volumeMounts": [{"name": "config", "mountPath": "/config"}],
    }
    spec = {"containers": [container], "volumes": [{"name": "config", "configMap": {"name": "connect"}}]}
    data = {"p.yaml": pipeline(kafka(topics=["a"]), kafka(topic="a"))}
    objects = [{"kind": "ConfigMap", "data": data}, {"kind": "Pod", "spec": spec}]
    common = ({"apiVersion": "v1", "metadata": {"name": "connect"}, **fields} for fields in objects)
    write({"k8s.yaml": yaml.safe_dump_all(common)})
    assert outcome() == LOOP


@pytest.mark.parametrize(
    "text",
    [
        pipeline(mqtt([f"in/{number}" for number in range(MAX_FLOWS + 1)]), mqtt("out")),
        pipeline(mqtt(["in"]), mqtt("out")) + "broken: [",
        pipeline(mqtt(["in"]), mqtt("out")) + "{% if a %}\n",
        yaml.safe_dump({"config": {"input": mqtt(["in"]), "output": mqtt("in")}}),
        "input: {mqtt: {topics: [in]}}\noutput: {mqtt: {topic: in}}\n",
    ],
    ids=["too-large", "malformed", "template", "embedded", "no-address"],
)
@pytest.mark.slow
def test_other_pipelines_are_reported(text):
    write({"a/p.yaml": text})
    assert outcome() == outcome("a") == GAP


def test_comments_do_not_cause_backtracking():
    write({"p.yaml": "input:\n" + "  # comment\n" * 100 + "output:\n"})
    assert outcome() == ""


@pytest.mark.parametrize(("topic", "expected"), [("out", ""), ("in/a", GAP)])
def test_a_host_may_be_the_broker_nearby(topic, expected):
    write({"p.yaml": pipeline(mqtt(["in/#"]), mqtt(topic, "mq"))})
    assert outcome() == expected


def test_pipelines_of_separate_deployments_do_not_form_a_loop():
    for source, target in ("ab", "ba"):
        write({"edge.conf": mosquitto("far.example"), "p.yaml": pipeline(mqtt([source]), mqtt(target))}, source)
    assert outcome() == ""


@pytest.mark.parametrize(("processors", "expected"), [((), ""), (({"dedupe": {}},), GAP)])
def test_delivery_in_a_manifest(processors, expected):
    manifest = {
        "momlint": 1,
        "brokers": {
            name: {"config": file} for name, file in (("edge", "edge.conf"), ("hub", "hub.conf"), ("p", "p.yaml"))
        },
        "publications": [{"at": "edge", "filter": "in/a"}],
        "subscriptions": [{"at": "hub", "filter": "edge/in/a"}],
    }
    write({"edge.conf": mosquitto(), "hub.conf": mosquitto()})
    write({"p.yaml": pipeline(mqtt(["in/#"]), mqtt(f"edge/{KEPT}", "hub"), *processors)})
    write({"topology.yaml": yaml.safe_dump(manifest)})
    report = check(".")
    # The pipeline is a single point of failure.
    assert {finding.code for finding in report.findings} == {"MOM501", *expected.split()}
    assert verdict(report).startswith("Proved") == (not expected)


@pytest.mark.parametrize(("topic", "expected"), [("in/a", [LOOP]), ("out", [])])
@pytest.mark.slow
def test_every_command_follows_a_pipeline(topic, expected):
    write({"p.yaml": pipeline(mqtt(["in/#"]), kafka(topic="a")), "q.yaml": pipeline(kafka(topics=["a"]), mqtt(topic))})
    assert [finding.code for finding in momlint.check(".").findings] == expected
    [deployment] = inspect()
    assert {"edge", "log:9092"} <= {broker["name"] for broker in deployment["brokers"]}
    outputs = [run("trace", ".", "--from", "edge", "--topic", "in/b")[1], run("view", ".")[1], run("import", ".")[1]]
    assert all("log:9092" in output and "hunter2" not in output for output in outputs)
    write({"imported/topology.yaml": outputs[-1]})
    assert outcome("imported") == " ".join(expected)

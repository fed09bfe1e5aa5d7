"""Tests which Redpanda Connect pipelines keep their MOM816. The field names follow Bento's component reference."""

import pytest
import yaml

from momlint.inputs.pipelines.selection import MAX_ENDS
from tests.inputs.support import check, mosquitto, run, verdict, write


@pytest.fixture(autouse=True)
def broker(repository):
    write({"mosquitto.conf": mosquitto("hub.example", more="# No topic mappings.\n")})


def mqtt(topic, host="edge"):
    return {
        "mqtt": {"urls": [f"tcp://me:hunter2@{host}:1883"], "topics" if isinstance(topic, list) else "topic": topic}
    }


def nats(subject):
    return {"nats": {"urls": ["nats://core:4222"], "subject": subject}}


def kafka(**settings):
    return {"kafka": {"addresses": ["log:9092"], **settings}}


def pipeline(source, target, **more):
    return yaml.safe_dump({"input": source, "output": target, **more})


def reported():
    return sorted({one.file for one in check().findings if one.code == "MOM816"})


@pytest.mark.parametrize(
    ("output", "is_harmless"),
    [
        (mqtt("out/a"), True),
        (mqtt("in/a", "other"), False),
        (mqtt("out/${! @mqtt_topic }"), True),
        (mqtt("${! @mqtt_topic }"), False),
        (mqtt("${TOPIC:out}"), False),
        (kafka(topic="${! @mqtt_topic }"), True),
        (nats("in.a"), True),
        ({"amqp_0_9": {"urls": ["amqp://rabbit"]}}, True),
        ({"amqp_0_9": {"urls": ["amqp://edge"]}}, False),
        ({"fallback": [mqtt("out"), {"retry": {"output": mqtt("out")}}, {"drop": {}}]}, True),
        ({"fallback": [mqtt("out"), mqtt("in/a")]}, False),
        ({"broker": {"outputs": [mqtt("out"), nats("out")]}}, True),
        ({"broker": {"outputs": [mqtt("out"), mqtt("out", "other")]}}, False),
        ({"broker": {"outputs": [mqtt("out")], "copies": 2}}, False),
        ({"broker": {"outputs": [mqtt("out"), {"http_client": {}}]}}, False),
        ({"switch": {"cases": [{"output": mqtt("out")} for _ in "ab"]}}, True),
        ({"switch": {"cases": [{"output": mqtt("out"), "continue": True} for _ in "ab"]}}, False),
        ({"resource": "store"}, True),
        ({"resource": "itself"}, False),
        ({"resource": "elsewhere"}, False),
        ({**mqtt("out"), "processors": [{"nats_request_reply": {"subject": "a"}}]}, False),
    ],
)
def test_output(output, is_harmless):
    resources = [{"label": "store", **mqtt("out")}, {"label": "itself", "resource": "itself"}]
    write({"p.yaml": pipeline(mqtt(["$share/g/in/#"]), output, output_resources=resources)})
    assert verdict(check()).startswith("Proved" if is_harmless else "Incomplete")


@pytest.mark.parametrize(
    ("source", "target", "expected"),
    [
        (kafka(topics=["events"]), mqtt("out"), 0),
        (kafka(topics=["other"]), mqtt("in/a"), 0),
        (kafka(topics=["other,events:0"]), mqtt("in/a"), 2),
        (kafka(topics=["e.*"], regexp_topics=True), mqtt("in/a"), 2),
        (mqtt(["+/a"]), kafka(topic="events"), 2),
        (mqtt(["in/#"]), kafka(topic="events"), 0),
    ],
)
def test_pipeline_in_another_folder(source, target, expected):
    write({"a/p.yaml": pipeline(mqtt(["in/#"]), kafka(topic="events")), "b/p.yaml": pipeline(source, target)})
    assert len(reported()) == expected


@pytest.mark.parametrize(
    ("source", "target", "files"),
    [
        (mqtt(["in/#"]), mqtt("out/a"), {"mosquitto.conf": mosquitto("hub.example", topic="# in 0 in/ out/")}),
        (nats("in.>"), nats("out.a"), {"nats.conf": 'port: 4222\nmappings { "out.a": "in.a" }\n'}),
        (nats("in.>"), mqtt("in/a"), {"nats.conf": "server_name: a\njetstream {}\nmqtt { port: 1883 }\n"}),
    ],
)
def test_broker_may_close_the_loop(source, target, files):
    write({"p.yaml": pipeline(source, target)})
    assert reported() == []
    write(files)
    assert reported() == ["p.yaml"]
    assert "hunter2" not in run("check", "--engine", "graph", ".")[1]


@pytest.mark.parametrize(
    ("fields", "is_harmless"),
    [
        ({"environment": {"TOPIC": "out"}}, True),
        ({"environment": {"TOPIC": "in/a"}}, False),
        ({"environment": {"TOPIC": "out"}, "scale": 2}, False),
        ({"env_file": "missing.env"}, False),
        ({"environment": {"TOPIC": "out"}, "command": "run -s output.mqtt.topic=in/a /p.yaml"}, False),
    ],
)
def test_container(fields, is_harmless):
    service = {"image": "redpandadata/connect", "volumes": ["./p.yaml:/p.yaml"], **fields}
    write({"compose.yaml": yaml.safe_dump({"services": {"connect": service}})})
    write({"p.yaml": pipeline(mqtt(["in/#"]), mqtt("${TOPIC:out}"))})
    assert ("p.yaml" not in reported()) == is_harmless


@pytest.mark.parametrize(
    "text",
    [
        pipeline(mqtt([f"in/{number}" for number in range(MAX_ENDS)]), mqtt("out")),
        pipeline(mqtt(["in"]), mqtt("out")) + "broken: [",
        yaml.safe_dump({"config": {"input": mqtt(["in"]), "output": mqtt("in")}}),
        "input: {mqtt: {topics: [in]}}\noutput: {mqtt: {topic: in}}\n",
    ],
    ids=["too-large", "malformed", "embedded", "flow-style"],
)
def test_other_pipelines_are_reported(text):
    write({"p.yaml": text})
    assert reported() == ["p.yaml"]


def test_pipeline_without_brokers_is_reported():
    write({"alone/p.yaml": pipeline(mqtt(["in"]), mqtt("out"))})
    assert verdict(check("alone")).startswith("Incomplete")


def test_comments_do_not_cause_backtracking():
    write({"p.yaml": "input:\n" + "  # comment\n" * 100 + "output:\n"})
    assert reported() == []


@pytest.mark.parametrize(("host", "expected"), [("edge", []), ("depot", ["a/p.yaml"]), ("${HOST}", ["a/p.yaml"])])
def test_only_a_reachable_deployment_affects_a_pipeline(host, expected):
    write({"a/edge.conf": mosquitto("one.example"), "a/p.yaml": pipeline(mqtt(["in/#"]), mqtt("out/a", host))})
    assert reported() == []
    write({"b/depot.conf": mosquitto("two.example", topic="# in 0 in/ out/")})
    assert reported() == expected


def test_pipelines_of_separate_deployments_do_not_form_a_loop():
    for source, target in ("ab", "ba"):
        write({"edge.conf": mosquitto("far.example"), "p.yaml": pipeline(mqtt([source]), mqtt(target))}, source)
    assert reported() == []


def test_an_unrelated_broker_does_not_accept_a_pipeline():
    write({"all/a/p.yaml": pipeline(mqtt(["in"]), mqtt("out")), "all/b/depot.conf": mosquitto("far.example")})
    assert verdict(check("all")).startswith("Incomplete")

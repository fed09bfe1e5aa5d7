"""Tests plain client names in requirements, and the routes between clients that ``init`` drafts."""

from __future__ import annotations

import shutil
from pathlib import Path

import pytest
import yaml

from momlint.cli.topologies import open_all
from momlint.findings.verdict import Status
from momlint.run.options import ReadingOptions
from momlint.tools.flow.topology import topologies_of
from momlint.tools.lsp.completing import names_in, offers
from momlint.tools.lsp.hovering import on_broker
from tests.support.paths import TESTS
from tests.support.repositories import check, run, write

pytestmark = pytest.mark.slow
JOURNEYS = TESTS / "journeys"
#: For each journey: a file, a text in it, and a replacement that breaks a drafted route.
EDITS = {
    "shop": [
        ("compose.yaml", "INPUT_TOPIC: orders.created", "INPUT_TOPIC: order.created"),
        ("compose.yaml", "OUTPUT_TOPIC: payments.settled", "OUTPUT_TOPIC: payment.settled"),
        ("compose.yaml", "ORDERS_TOPIC: orders.created", "ORDERS_TOPIC: order.created"),
        ("compose.yaml", "GROUP_ID: notifier", "GROUP_ID: payments"),
        ("compose.yaml", "INTERNAL://kafka-1:29092", "INTERNAL://localhost:29092"),
        ("compose.yaml", ",HOST:PLAINTEXT", ""),
        ("compose.yaml", "ACKS: all", 'ACKS: "0"'),
        ("compose.yaml", "NODE_ID: 2", "NODE_ID: 1"),
        ("compose.yaml", "BROKERS: kafka-1:29092,kafka-2:29092,kafka-3:29092", "BROKERS: kafka-1:9092"),
        ("compose.yaml", "BROKERS: kafka-1:29092,kafka-2:29092,kafka-3:29092", "BROKERS: localhost:19094"),
    ],
    "platform": [
        ("base/apps/mailer.yaml", "value: outbox", "value: outbx"),
        ("base/kafka/cluster.yaml", "type: scram-sha-512", "type: tls"),
        ("base/kafka/cluster.yaml", "  entityOperator:\n    topicOperator: {}\n    userOperator: {}\n", ""),
    ],
    "fleet": [
        ("sites/elm/mosquitto.conf", "in 1", "in 0"),
        ("compose.yaml", ",mqtt://hub-standby:1883", ""),
    ],
}


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_services(**clients):
    """Write the Mosquitto brokers `hub` and `spare`, and clients with these variables. They use `hub` by default."""
    broker = {"image": "eclipse-mosquitto:2.0.20", "volumes": ["./mosquitto.conf:/mosquitto/config/mosquitto.conf"]}
    services = {"hub": broker, "spare": broker}
    for name, variables in clients.items():
        services[name] = {"image": "example/app", "environment": {"MQTT_URL": "mqtt://hub:1883", **variables}}
    compose = yaml.safe_dump({"services": services})
    write({"compose.yaml": compose, "mosquitto.conf": "listener 1883\nallow_anonymous true\n"})


def require(ends):
    write({"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  power: {{{ends}}}\n"})


def errors():
    return [finding for finding in check().findings if finding.severity == "error"]


@pytest.mark.parametrize("journey", EDITS)
@pytest.mark.sample(1)
def test_a_draft_is_proved_and_catches_edits(journey):
    shutil.copytree(JOURNEYS / journey, ".", dirs_exist_ok=True, ignore=shutil.ignore_patterns("topology.yaml"))
    assert run("init", "--no-schema")[0] == 0
    draft = Path("topology.yaml").read_text()
    assert "$schema" not in draft
    assert not Path("momlint.schema.json").exists()
    topics = next(yaml.safe_load_all(draft))["topics"]
    # The sites of `fleet` can send their backlog to a standby that has no link to the hub.
    unprotected = ["telemetry/#"] if journey == "fleet" else []
    assert [key for key, entry in topics.items() if not entry.get("durable")] == unprotected
    assert ("# Not protected: The messages of `telemetry/#`" in draft) == bool(unprotected)
    if journey == "shop":
        assert {key: (entry["publishers"], entry["subscribers"]) for key, entry in topics.items()} == {
            "orders.created": (["orders"], ["payments", "notifier"]),
            "payments.settled": (["payments"], ["notifier"]),
        }
        assert "# Inferred: `orders` writes `orders.created`" in draft
    assert check().verdict.status is Status.PROVED
    for file, old, new in EDITS[journey]:
        original = Path(file).read_text()
        write({file: original.replace(old, new)})
        assert errors(), (old, new)
        write({file: original})


def test_a_draft_without_routes_explains_each_client():
    write_services(silent={}, vague={"MQTT_TOPIC": "power"}, lost={"MQTT_URL": "mqtt://hub:1884"})
    run("init")
    comments = Path("topology.yaml").read_text().replace("\n# ", " ")
    assert "`silent`. Its settings name no topic" in comments
    assert "`vague` (`power`). Its settings do not show whether it reads or writes" in comments
    assert "`lost`. A fault stops it" in comments


def test_a_name_suggests_a_direction_except_for_dead_letters():
    write_services(producer={"MQTT_TOPIC": "power"}, consumer={"MQTT_TOPIC": "power", "MQTT_DLQ_TOPIC": "power/dlq"})
    topics = yaml.safe_load(run("init", "--requirements")[1])["topics"]
    assert [*topics] == ["power"]
    assert (topics["power"]["publishers"], topics["power"]["subscribers"]) == (["producer"], ["consumer"])


def test_the_editor_knows_clients():
    write_services(meter={})
    require("publishers: [meter], subscribers: [hub]")
    (part,) = topologies_of(open_all(["topology.yaml"], ReadingOptions()))
    completions = offers("topics:\n  power:\n    publishers: [", names_in(part.loaded))
    assert {("meter", "client"), ("hub", "broker")} <= {(offer.label, offer.kind) for offer in completions}
    assert on_broker(part.topology, "meter") == "**client `meter`**\n\nconnects to `hub`"


def test_a_name_of_both_kinds_means_the_broker():
    write_services(meter={"MQTT_PUBLISH_TOPIC": "power"})
    require("publishers: [meter], subscribers: [hub]")
    assert not errors()
    write({"topology.yaml": Path("topology.yaml").read_text() + "brokers:\n  meter: {external: true}\n"})
    (part,) = topologies_of(open_all(["topology.yaml"], ReadingOptions()))
    (topic,) = part.topology.topics
    assert not topic.clients
    assert [part.topology.brokers[number].id for number in topic.publishers] == ["meter"]


def test_clients_of_one_name_are_listed():
    write_services(**{"api.shop": {}, "api.blog": {}})
    require("publishers: [api], subscribers: [hub]")
    assert [error.message for error in errors()] == ["several clients are called `api`: `api.blog` and `api.shop`"]


def test_commands_treat_both_spellings_alike():
    write_services(meter={"MQTT_PUBLISH_TOPIC": "power"}, billing={"MQTT_SUBSCRIBE_TOPIC": "power"})
    route = ("--from", "meter", "--to", "billing", "--topic", "power")
    commands = [("check", "--engine", "graph", "--no-cache"), ("trace", *route), ("why", *route)]
    require("publishers: [{client: meter}], subscribers: [{client: billing}]")
    expected = [run(*command) for command in commands]
    assert [code for code, _ in expected] == [0, 0, 0]
    require("publishers: [meter], subscribers: [billing]")
    assert [run(*command) for command in commands] == expected
    require("publishers: [meter], never: [billing]")
    assert [finding.code for finding in errors()] == ["MOM819"]


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("metre", "no broker or client `metre`; did you mean `meter`?"),
        ('"met*"', 'write `{client: "met*"}`'),
        ("relay", "as in `{client: relay, broker: "),
    ],
)
def test_a_wrong_plain_name_gets_advice(name, expected):
    write_services(meter={}, relay={"TARGET_MQTT_URL": "mqtt://spare:1883"})
    require(f"publishers: [{name}], subscribers: [hub]")
    (error,) = errors()
    assert expected in f"{error.message} {error.help}"

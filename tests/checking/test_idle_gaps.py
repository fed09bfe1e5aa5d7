"""Tests that an unknown name, port or network makes a run incomplete only if a connection can depend on it."""

import json

import pytest

from tests.readers.formats.unlisted import verdict_of
from tests.support.repositories import check, codes, inspect, mosquitto, write

HOST_NAME = "hostname: ${NAME}"
ANY_NAME = "container_name: ${NAME}"
PREFIXED_NAME = "container_name: ${STACK}-mqtt"
PORT = "ports: ['${PORT}:1883']"
NETWORK = "network_mode: ${MODE}"
REPLICAS = "deploy: {replicas: '${COUNT}'}"


@pytest.fixture(autouse=True)
def _empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def project(folder=".", **brokers):
    """Return a Compose project. Each broker is given as the host that it bridges to, and further keys."""
    files, lines = {}, ["services:"]
    for name, (host, *keys) in brokers.items():
        files[f"{folder}/{name}.conf"] = mosquitto(host, topic="t/# out") if host else mosquitto()
        mount = f"volumes: ['./{name}.conf:/mosquitto/config/mosquitto.conf']"
        lines += [f"  {name}:", *(f"    {key}" for key in ("image: eclipse-mosquitto:2", mount, *keys))]
    return {f"{folder}/compose.yaml": "\n".join(lines) + "\n", **files}


@pytest.mark.parametrize("key", [HOST_NAME, ANY_NAME, PORT, NETWORK, REPLICAS])
@pytest.mark.slow
def test_a_gap_matters_only_if_a_broker_of_the_run_may_dial_its_broker(key):
    hub = project("hub", hub=("", key))
    assert verdict_of(hub) == "Nothing to prove"
    assert verdict_of(hub | project("edge", edge=("central.example",))) == "Incomplete"


@pytest.mark.parametrize(
    ("idle", "deciding"),
    [
        ({"edge": ("hub", PORT), "hub": ("", PORT)}, {"edge": ("host.docker.internal", PORT), "hub": ("", PORT)}),
        ({"edge": ("cloud.example", PORT)}, {"edge": ("host.docker.internal", PORT)}),
        ({"edge": ("cloud.example", PORT)}, {"edge": ("192.0.2.1", PORT)}),
        ({"edge": ("hub", PREFIXED_NAME), "hub": ("",)}, {"edge": ("hub", ANY_NAME), "hub": ("",)}),
        ({"edge": ("hub",), "hub": ("", ANY_NAME)}, {"edge": ("hub",), "hub": ("", HOST_NAME)}),
        ({"edge": ("hub",), "hub": ("", ANY_NAME)}, {"edge": ("hub",), "hub": ("", NETWORK)}),
        ({"edge": ("cloud.example", PREFIXED_NAME)}, {"edge": ("prod-mqtt", PREFIXED_NAME)}),
        ({"edge": ("cloud.example", PREFIXED_NAME)}, {"edge": ("prod-mqtt.backend", PREFIXED_NAME)}),
        ({"edge": ("cloud", PREFIXED_NAME)}, {"edge": ("cloud", PREFIXED_NAME, "external_links: ['prod-mqtt:cloud']")}),
    ],
)
def test_a_gap_matters_only_if_a_value_can_redirect_a_link(idle, deciding):
    assert verdict_of(project(**idle)) == "Proved"
    assert verdict_of(project(**deciding)) == "Incomplete"


def test_an_idle_gap_hides_no_fault():
    files = project(edge=("hub",), hub=("", PORT))
    write(files | {"hub.conf": "listener 1883\nallow_anonymous false\n"})
    with_gap = codes(check())
    write(project(edge=("hub",), hub=("",)) | {"hub.conf": "listener 1883\nallow_anonymous false\n"})
    assert with_gap == codes(check()) != []


def test_a_gap_stays_if_unread_input_may_add_a_link():
    write(project(hub=("", PORT, "pre_start: [{command: prepare}]")))
    assert codes(check()) == ["MOM816 note", "MOM816 note"]


def test_a_gap_stays_if_a_script_may_configure_its_broker():
    compose = "services:\n  queue:\n    image: rabbitmq:4-management\n    ports: ['${PORT}:15672']\n"
    body = '{"value": {"src-uri": "amqp://", "src-queue": "a", "dest-uri": "amqp://", "dest-queue": "b"}}'
    script = f"#!/bin/sh\ncurl -X PUT http://localhost:15673/api/parameters/shovel/%2f/move -d '{body}'\n"
    assert verdict_of({"compose.yaml": compose}) == "Nothing to prove"
    assert verdict_of({"compose.yaml": compose, "setup.sh": script}) == "Incomplete"


@pytest.mark.slow
def test_a_gap_stays_if_a_topology_file_has_requirements():
    topology = 'momlint: 1\ndeployment: .\ntopics:\n  "t/#": {publishers: [edge], subscribers: [hub]}\n'
    assert verdict_of(project(edge=("hub",), hub=("", PORT)) | {"topology.yaml": topology}) == "Incomplete"


@pytest.mark.slow
@pytest.mark.parametrize(("key", "is_complete"), [(HOST_NAME, True), (PORT, True), (NETWORK, False)])
def test_an_application_beside_its_broker_depends_only_on_the_network(key, is_complete):
    files = project(hub=("", key))
    files["./compose.yaml"] += "  app:\n    image: example/app\n    environment: {MQTT_URL: 'mqtt://hub:1883'}\n"
    write(files)
    assert check().summary.complete is is_complete


def test_inspect_lists_an_idle_gap_and_its_suppression_is_used():
    write(project(hub=("", f"{HOST_NAME}  # momlint: ignore[MOM816]")))
    report = check()
    assert (codes(report), report.summary.complete) == ([], True)
    assert [entry["status"] for entry in inspect()[0]["inputs"]] == ["partial", "read"]


def rabbitmq_cluster(**more_definitions):
    queue = {"name": "jobs", "vhost": "/", "durable": True}
    queue["arguments"] = {"x-queue-type": "quorum", "x-quorum-initial-group-size": 3}
    mounts = "['./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf', './definitions.json:/etc/rabbitmq/definitions.json']"
    return {
        "queue/compose.yaml": f"services:\n  queue:\n    image: rabbitmq:4\n    volumes: {mounts}\n",
        "queue/rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n"
        "cluster_formation.classic_config.nodes.1 = rabbit@${PEER}\n",
        "queue/definitions.json": json.dumps({"vhosts": [{"name": "/"}], "queues": [queue], **more_definitions}),
    }


@pytest.mark.slow
def test_an_unknown_cluster_member_matters_only_if_the_run_has_a_link():
    write(rabbitmq_cluster())
    report = check()
    assert (codes(report), report.summary.complete) == ([], True)  # The cluster may have three members.
    value = {"src-uri": "amqp://", "src-queue": "jobs", "dest-uri": "amqp://cloud.example", "dest-queue": "jobs"}
    write(rabbitmq_cluster(parameters=[{"component": "shovel", "vhost": "/", "name": "move", "value": value}]))
    assert not check().summary.complete
    assert verdict_of(rabbitmq_cluster() | project("mqtt", edge=("hub",), hub=("",))) == "Incomplete"


@pytest.mark.slow
@pytest.mark.parametrize(("uri", "is_complete"), [(None, True), ("amqp://", False), ("amqp://cloud.example", False)])
def test_an_assumed_cluster_matters_only_if_it_has_a_link(uri, is_complete):
    value = {"src-uri": "amqp://", "src-queue": "jobs", "dest-uri": uri, "dest-queue": "done"}
    shovels = [{"component": "shovel", "vhost": "/", "name": "move", "value": value}] if uri else []
    files = rabbitmq_cluster(parameters=shovels, queues=[])
    node = files["queue/compose.yaml"].partition("  queue:\n")[2] + "    environment: {RABBITMQ_ERLANG_COOKIE: c}\n"
    files["queue/compose.yaml"] = f"services:\n  first:\n{node}  second:\n{node}"
    write(files | {"queue/rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n"})
    report = check()
    assert report.summary.complete is is_complete
    assert any(finding.reason == "cluster-assumed" for finding in report.findings) is not is_complete

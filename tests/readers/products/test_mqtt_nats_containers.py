"""Tests which Compose services are MQTT brokers or NATS servers, and which configuration they load."""

import json

import pytest

from tests.support.repositories import check, inspect, mosquitto, write

DEFAULT = "/mosquitto/config/mosquitto.conf"
MOSQUITTO = "eclipse-mosquitto:2"
LEAF = 'leafnodes { remotes: [{url: "nats://far.example"}] }'
NANOMQ = 'bridges.mqtt.b { server = "mqtt-tcp://far.example:1883", forwards = ["a"] }'
EMQX = 'bridges.mqtt.b { server = "far.example:1883", egress { local.topic = a, remote.topic = a } }'
BRIDGE = mosquitto("far.example")


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def compose(**services):
    write({"compose.yaml": json.dumps({"services": services, "volumes": {"data": {}}}, indent=1)})


def peers():
    """Return the brokers that the service `subject` sends to."""
    return {link["to"] for topology in inspect(".") for link in topology["links"] if link["from"] == "subject"}


@pytest.mark.parametrize(
    ("image", "path", "text", "command"),
    [
        (MOSQUITTO, DEFAULT, BRIDGE, None),
        (MOSQUITTO, "/a.conf", BRIDGE, "/usr/sbin/mosquitto -v -c /a.conf"),
        (MOSQUITTO, "/a.conf", BRIDGE, 'sh -c "chown mosquitto /x; echo a:b > /passwd && exec mosquitto -c /a.conf"'),
        (MOSQUITTO, "/a.in", BRIDGE, 'sh -c "envsubst < /a.in > /a.conf && mosquitto -c /a.conf"'),
        (MOSQUITTO, "/a.in", BRIDGE, 'sh -c "cat /a.in | envsubst > /a.conf && mosquitto -c /a.conf"'),
        ("example/broker", "/opt/a.conf", BRIDGE, None),
        ("${IMAGE}", DEFAULT, BRIDGE, None),
        ("nats:2-alpine", "/etc/nats/nats-server.conf", LEAF, None),
        ("nats", "/a.conf", LEAF, "-DV --config=a.conf"),
        ("bitnami/nats", "/bitnami/nats/conf/nats-server.conf", LEAF, None),
        ("emqx/nanomq", "/etc/nanomq.conf", NANOMQ, None),
        ("emqx/emqx:5", "/opt/emqx/etc/base.hocon", EMQX, None),
    ],
)
def test_the_mounted_configuration_is_read(image, path, text, command):
    write({"settings": text})
    compose(subject={"image": image, "command": command, "volumes": [f"./settings:{path}"]})
    assert [name for name in peers() if "far.example" in name]
    assert check().findings == []


@pytest.mark.parametrize(
    "service",
    [
        {"image": MOSQUITTO},
        {"image": MOSQUITTO, "command": "mosquitto -c /mosquitto-no-auth.conf"},
        {"image": "nats", "command": "-js -m 8222"},
        {"image": "mirror.example:5000/nats:2"},
        {"image": "emqx:5", "environment": {"EMQX_CLUSTER__DNS__NAME": "emqx.default.svc"}},
        {"image": "vernemq/vernemq", "environment": {"DOCKER_VERNEMQ_DISCOVERY_KUBERNETES": "1"}},
        {"image": "emqx:5", "environment": {"EMQX_DASHBOARD__DEFAULT_PASSWORD": "x"}},
        {"image": "vernemq/vernemq"},
        {"image": "emqx/nanomq"},
    ],
)
def test_a_stock_image_is_a_broker(service):
    compose(subject=service)
    report = check()
    assert (report.summary.brokers, report.findings) == (1, [])


@pytest.mark.parametrize(
    "service",
    [
        {"image": MOSQUITTO, "command": "mosquitto_sub -h mosquitto -t a"},
        {"image": MOSQUITTO, "entrypoint": "sh -c 'while true; do mosquitto_pub -t a -n; sleep 1; done'"},
        {"image": "natsio/nats-box"},
        {"image": "natsio/prometheus-nats-exporter", "command": "-varz http://nats:8222"},
        {"image": "python:3", "volumes": ["./settings:/app/mosquitto.conf"]},
    ],
)
def test_clients_and_tools_are_not_brokers(service):
    write({"settings": BRIDGE})
    compose(subject=service, hub={"image": MOSQUITTO})
    assert [broker["name"] for topology in inspect(".") for broker in topology["brokers"]] == ["hub"]


@pytest.mark.parametrize(
    "service",
    [
        {"image": MOSQUITTO, "volumes": ["data:/mosquitto/config"]},
        {"image": MOSQUITTO, "volumes": [f"./missing.conf:{DEFAULT}"]},
        {"image": MOSQUITTO, "entrypoint": "/start.sh"},
        {"image": MOSQUITTO, "command": f"sh -c 'generate >> {DEFAULT}; mosquitto -c {DEFAULT}'"},
        {"image": "example/mosquitto"},
        {"image": "example/nats", "command": "nats-server -c /missing.conf"},
        {"image": "nats", "command": "-js ${FLAGS}"},
        {"image": "emqx", "environment": {"EMQX_BRIDGE__MQTT__B__ADDRESS": "hub:1883"}},
        {"image": "vernemq/vernemq", "environment": {"DOCKER_VERNEMQ_DISCOVERY_NODE": "a"}},
    ],
)
def test_unread_configuration_is_reported(service):
    compose(subject=service)
    assert {finding.code for finding in check().findings} == {"MOM816"}


@pytest.mark.parametrize(
    ("subject", "hub"),
    [
        (
            {
                "image": "nats",
                "command": "--cluster nats://0.0.0.0:6222 --routes=nats://u:p@hub:6222,nats://subject:6222",
            },
            {"image": "nats"},
        ),
        (
            {"image": "bitnami/nats", "environment": ["NATS_ENABLE_CLUSTER=yes", "NATS_CLUSTER_SEED_NODE=hub"]},
            {"image": "bitnami/nats", "environment": ["NATS_ENABLE_CLUSTER=yes"]},
        ),
        (
            {
                "image": "vernemq/vernemq",
                "environment": [
                    "DOCKER_VERNEMQ_PLUGINS__VMQ_BRIDGE=on",
                    "DOCKER_VERNEMQ_VMQ_BRIDGE__TCP__B=hub:1883",
                    "DOCKER_VERNEMQ_VMQ_BRIDGE__TCP__B__TOPIC__1=a out",
                ],
            },
            {"image": MOSQUITTO},
        ),
    ],
)
def test_flags_and_variables_add_links(subject, hub):
    compose(subject=subject, hub=hub)
    assert peers() == {"hub"}
    assert check().findings == []


def test_a_finding_about_a_flag_is_located_in_the_compose_file():
    flags = "--cluster nats://0.0.0.0:6222 --routes nats://hub:6222 --cluster_name "
    compose(subject={"image": "nats", "command": flags + "a"}, hub={"image": "nats", "command": flags + "b"})
    assert [(finding.code, finding.file, finding.span.start.line) for finding in check().findings] == [
        ("MOM810", "compose.yaml", 5)
    ]

"""Test that the password or token of a client appears in no output."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from momlint.cli import main
from momlint.report import FORMATS
from tests.findings.masking.deployments import HALVES, PASSWORD

#: Each client is refused, and has the secret on or next to the lines that its finding quotes.
#: Their ports differ, so that each keeps its own finding.
COMPOSE = {
    "compose.yaml": """\
services:
  hub: {image: "eclipse-mosquitto:2.0", volumes: ["./hub:/mosquitto/config"]}
  url: {image: app, environment: {MQTT_URL: "mqtt://pump:SECRET@hub:1885"}}
  token: {image: app, environment: {MQTT_URL: "mqtt://SECRET@hub:1885"}}
  keys: {image: app, environment: {MQTT_HOST: hub, MQTT_PORT: 1884, MQTT_USER: pump, MQTT_PW: "SECRET"}}
  listed: {image: app, environment: ["MQTT_HOST=hub:1884", "MQTT_USER=pump", "mqttpass=SECRET"]}
  shared: {image: app, env_file: app.env}
  mounted: {image: app, volumes: ["./app.yaml:/app.yaml"]}
  indirect:
    image: app
    environment: {MQTT_HOST: "hub:1884", LOGIN: "SECRET"}
    volumes: ["./app.properties:/app.properties"]
""",
    "hub/mosquitto.conf": "listener 1883\nallow_anonymous true\n",
    "app.env": "MQTT_PASSWORD=SECRET\nMQTT_URL=mqtt://pump:SECRET@hub:1884\n",
    "app.yaml": 'mqtt: {user: pump, password: "SECRET", server: "mqtt://hub:1884"}\n',
    "app.properties": "mqtt.user=pump\nmqtt.password=${LOGIN}\n",
}
KUBERNETES = {
    "all.yaml": """\
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: bus}
spec: {kafka: {replicas: 3, listeners: [{name: plain, port: 9092, type: internal, tls: false}]}}
---
apiVersion: v1
kind: Secret
metadata: {name: sorter}
stringData:
  client.properties: |
    sasl.jaas.config=ScramLoginModule required username="sorter" password="SECRET";
    bootstrap.servers=bus-kafka-bootstrap:9098
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: sorter}
spec:
  template:
    spec:
      containers: [{name: sorter, image: app, volumeMounts: [{name: config, mountPath: /config}]}]
      volumes: [{name: config, secret: {secretName: sorter}}]
---
apiVersion: apps/v1
kind: Deployment
metadata: {name: tracker}
spec:
  template:
    spec:
      containers:
        - name: tracker
          image: app
          env: [{name: KAFKA_PASSWORD, value: "SECRET"}, {name: KAFKA_HOST, value: "bus-kafka-bootstrap:9099"}]
---
apiVersion: keda.sh/v1alpha1
kind: ScaledObject
metadata: {name: tracker}
spec:
  scaleTargetRef: {name: tracker}
  triggers:
    - {type: kafka, metadata: {bootstrapServers: "bus-kafka-bootstrap:9099", password: "SECRET"}}
    - {type: rabbitmq, metadata: {host: "http://keda:SECRET@hutch:15672/shop", queueName: orders}}
"""
}
DEPLOYMENTS = pytest.mark.parametrize(("files", "refused"), [(COMPOSE, 7), (KUBERNETES, 3)], ids=["compose", "k8s"])


@pytest.fixture
def run(tmp_path, monkeypatch, capsys):
    monkeypatch.chdir(tmp_path)

    def call(*arguments: str) -> str:
        main(arguments)
        out, err = capsys.readouterr()
        assert [line for line in (out + err).splitlines() if any(half in line for half in HALVES)] == [], arguments
        return out

    return call


def write(files: dict[str, str], secret: str = PASSWORD) -> None:
    for name, text in files.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text.replace("SECRET", secret), encoding="utf-8")


@DEPLOYMENTS
def test_check_shows_no_password(run, files, refused):
    write(files)
    findings = json.loads(run("check", ".", "--format", "json"))["findings"]
    assert sum(finding["code"] == "MOM808" for finding in findings) == refused
    run("check", ".")


@pytest.mark.slow
@DEPLOYMENTS
def test_no_format_or_command_shows_the_password(run, files, refused):
    write(files)
    for name in FORMATS:
        run("check", ".", "--format", name)
    run("inspect", ".")
    run("inspect", ".", "--format", "json")
    run("view", ".")
    run("init", "--requirements", ".")


@pytest.mark.slow
@pytest.mark.parametrize("character", [" ", "@", "/", "#", ":", ",", "?", ";", "://"])
def test_a_password_that_breaks_the_url_is_masked(run, character):
    write(COMPOSE, character.join(HALVES))
    run("check", ".")
    run("inspect", ".", "--format", "json")

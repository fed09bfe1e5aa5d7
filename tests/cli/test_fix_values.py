"""Tests that ``momlint fix`` restores a wrong host, port or setting name byte for byte, or says why it declines."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.support.commands import Run
from tests.support.paths import TESTS

pytestmark = pytest.mark.slow

JOURNEYS = TESTS / "journeys"
SERVERS = "KAFKA_BROKERS: kafka-1:29092,kafka-2:29092,kafka-3:29092"
URL = """\
services:
  rabbit:
    image: rabbitmq:4.1-management
    environment: {RABBITMQ_DEFAULT_USER: rabit, RABBITMQ_DEFAULT_PASS: hunter5673}
  app:
    image: example/app
    environment:
      - "AMQP_URL=amqp://rabit:hunter5673@rabbit:5672"  # not rabit:5673
"""
APART = (
    URL.partition("      - ")[0]
    + """\
      RABBITMQ_HOST: rabbit
      HTTP_PORT: 5673
      RABBITMQ_PORT: '5672'
      RABBITMQ_USERNAME: rabit
      RABBITMQ_PASSWORD: hunter5673
"""
)
KAFKA = """\
services:
  kafka:
    image: apache/kafka:3.9.0
    environment:
      - KAFKA_NODE_ID=1
      - KAFKA_PROCESS_ROLES=broker,controller
      - KAFKA_CONTROLLER_QUORUM_VOTERS=1@kafka:9093
      - KAFKA_CONTROLLER_LISTENER_NAMES=CONTROLLER
      - KAFKA_LISTENERS=PLAINTEXT://:29092,CONTROLLER://:9093,HOST://:9092
      - KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://kafka:29092,HOST://localhost:9092
      - KAFKA_LISTENER_SECURITY_PROTOCOL_MAP=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,HOST:PLAINTEXT
      - KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR=1
      - KAFKA_NUM_PARTITIONS=3
  app:
    image: example/app
    environment: &client
      KAFKA_BROKERS: kafka:29092
  worker:
    image: example/worker
    environment: *client
"""
LINK = """\
services:
  hub:
    image: eclipse-mosquitto:2.0.20
    configs: [{source: hub, target: /mosquitto/config/mosquitto.conf}]
  edge:
    image: eclipse-mosquitto:2.0.20
    configs: [{source: edge, target: /mosquitto/config/mosquitto.conf}]
configs:
  hub:
    content: |
      listener 1883
      allow_anonymous true
  edge:
    content: |
      listener 1884
      connection up
      address hub:1883
      topic a/# out
"""
CLUSTER = """\
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {name: events, namespace: shop}
spec:
  kafka:
    replicas: 3
    listeners: [{name: plain, port: 9092, type: internal, tls: false}]
    storage: {type: persistent-claim, size: 1Gi}
    config: {num.partitions: 3}
    rack: {topologyKey: zone}
  zookeeper: {replicas: 3, storage: {type: persistent-claim, size: 1Gi}}
---
apiVersion: v1
kind: ConfigMap
metadata: {name: settings, namespace: shop}
data:
  KAFKA_BROKERS: events-kafka-bootstrap.shop.svc:9092
---
apiVersion: v1
kind: Pod
metadata: {name: app, namespace: shop}
spec:
  containers: [{name: app, image: example/app, envFrom: [{configMapRef: {name: settings}}]}]
"""
TOPIC = """\
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata: {name: orders, namespace: shop, labels: {strimzi.io/cluster: events}}
spec: {topicName: shop.orders}
"""
RESTORED = {
    "port in a URL": (URL, ":5672", ":5673"),
    "management port": (URL, ":5672", ":15672"),
    "host that is also the user": (URL, "@rabbit", "@rabit"),
    "BOM and CRLF": ("\ufeff" + URL.replace("\n", "\r\n"), ":5672", ":5673"),
    "port of its own": (APART, "'5672'", "'5673'"),
    "host of its own": (APART, "HOST: rabbit", "HOST: rabbbit"),
    "listener for the host": (KAFKA, ": kafka:29092", ": kafka:9092"),
    "loopback": (KAFKA.partition("  worker")[0], ": kafka:29092", ": localhost:9092"),
    "advertised port": (KAFKA, "//kafka:29092", "//kafka:29093"),
    "advertised host": (KAFKA, "//kafka:29092", "//kafak:29092"),
    "variable": (KAFKA, "PARTITIONS", "PARTITONS"),
    "variable whose default is a fault": (KAFKA, "OFFSETS", "OFFSET"),
    "link": (LINK, "hub:1883", "hub:1884"),
    "port in a ConfigMap": (CLUSTER, "svc:9092", "svc:9094"),
    "host in a ConfigMap": (CLUSTER, "events-kafka", "event-kafka"),
    "required key": (CLUSTER, "listeners", "listners"),
    "optional key": (CLUSTER, "config:", "conifg:"),
    "key of the broker": (CLUSTER, "partitions", "partitons"),
}
DECLINED = {
    "several addresses fit": (KAFKA.replace("localhost", "kafka"), ": kafka:29092", ": kafka:29093"),
    "several settings agree": (KAFKA, "//:29092", "//:29093"),
    "may need the loopback address": (KAFKA, "//kafka:29092", "//localhost:29092"),
    "in doubt": (URL, "@rabbit", "@${BROKER:-rabit}"),
    "a variable": (URL, ":5672", ":${PORT:-5673}"),
    "no other host or port fits": (APART, "'5672'", "'5671'"),
    "never edits a credential": (URL, "hunter5673@", "hunter5672@"),
    "would lead to MOM808": (URL, "hunter5673@rabbit:5672", "other@rabbit:5673"),
    "a credential or a grant": (KAFKA, "NUM_PARTITIONS", "SSL_KEY_PASWORD"),
    "is set too": (KAFKA, "PARTITIONS=3", "PARTITIONS=3\n      - KAFKA_NUM_PARTITONS=4"),
    "refers to": (KAFKA, "PARTITIONS=3", "PARTITION=3\n      - NOTE=$$KAFKA_NUM_PARTITION"),
    "`queue` is no misspelling": (APART, "HOST: rabbit", "HOST: queue"),
    "`rabbit2` is no misspelling": (APART, "HOST: rabbit", "HOST: rabbit2"),
    "`mq-uk` is no misspelling": (URL.replace("rabbit:", "mq-us:"), "@mq-us", "@mq-uk"),
    "`KAFKA_LOG_RETENTION_HOURS` would take effect": (KAFKA, "NUM_PARTITIONS", "LOG_RETENTON_HOURS"),
    "`config` would take effect": (CLUSTER, "config: {num.partitions: 3}", "conifg:\n      log.retention.hours: 3"),
    "`topicName` would take effect": (CLUSTER + TOPIC, "topicName", "topicname"),
    "no placement rule": (CLUSTER, "topologyKey", "topolgyKey"),
}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "project").mkdir()
    monkeypatch.chdir(tmp_path / "project")


def damaged(text: str, right: str, wrong: str, file: str = "") -> Path:
    assert right in text
    path = Path(file or ("compose.yaml" if "services:" in text else "cluster.yaml"))
    path.write_bytes(text.replace(right, wrong).encode())
    return path


@pytest.mark.parametrize("case", RESTORED)
def test_the_only_value_is_restored(run: Run, case: str) -> None:
    path = damaged(*RESTORED[case])
    ran = run("fix", ".")
    assert path.read_bytes() == RESTORED[case][0].encode(), ran.err
    assert "Fixed 1 finding in 1 file." in ran.out
    assert ran.code == 0


@pytest.mark.parametrize("reason", DECLINED)
def test_a_declined_fix_has_a_reason(run: Run, reason: str) -> None:
    damaged(*DECLINED[reason])
    ran = run("fix", "--diff", ".")
    assert ran.out == ""
    assert reason in ran.err


@pytest.mark.parametrize(
    ("journey", "file", "right", "wrong", "fixed"),
    [
        ("shop", "compose.yaml", SERVERS, SERVERS.replace("29092", "29093"), "1 finding"),
        # The ignored setting leaves a minimum of one replica, which can lose acknowledged records.
        ("shop", "compose.yaml", "INSYNC", "INSINC", "2 findings"),
        ("fleet", "compose.yaml", "standby:1883", "standby:1884", "1 finding"),
        ("platform", "base/apps/invoicer.yaml", "9093", "9092", "1 finding"),
    ],
)
@pytest.mark.sample(2)
def test_journeys(run: Run, journey: str, file: str, right: str, wrong: str, fixed: str) -> None:
    shutil.copytree(JOURNEYS / journey, ".", dirs_exist_ok=True)
    original = Path(file).read_text()
    damaged(original, right, wrong, file)
    ran = run("check", "--fix", ".")
    assert Path(file).read_text() == original, ran.err
    assert f"Fixed {fixed} in 1 file." in ran.err
    assert ran.code == 0


def test_callers_stay_if_the_listener_has_moved(run: Run) -> None:
    shutil.copytree(JOURNEYS / "fleet", ".", dirs_exist_ok=True)
    Path("topology.yaml").unlink()
    damaged(Path("hub/mosquitto.conf").read_text(), "1883", "1884", "hub/mosquitto.conf")
    ran = run("fix", "--diff", ".")
    assert ran.out == ""
    assert "several settings agree" in ran.err


def test_a_base_stays_if_another_overlay_needs_its_port(run: Run) -> None:
    for folder in ("base", "prod", "staging"):
        Path(folder).mkdir()
    Path("base/cluster.yaml").write_text(CLUSTER)
    Path("base/kustomization.yaml").write_text("resources: [cluster.yaml]\n")
    Path("prod/kustomization.yaml").write_text("resources: [../base]\n")
    patch = "[{op: replace, path: /spec/kafka/listeners/0/port, value: 9094}]"
    overlay = f"resources: [../base]\npatches: [{{target: {{kind: Kafka}}, patch: '{patch}'}}]\n"
    Path("staging/kustomization.yaml").write_text(overlay)
    ran = run("fix", "--diff", ".")
    assert ran.out == ""
    assert "would lead to MOM808" in ran.err


def test_safe_chooses_no_port_but_the_help_names_it(run: Run) -> None:
    damaged(KAFKA, ": kafka:29092", ": kafka:29093")
    assert run("fix", "--safe", "--diff", ".").out == ""
    assert "correct the port to 29092" in run("check", "-f", "json", ".").out


def test_a_diff_masks_the_secret_of_a_changed_line(run: Run) -> None:
    damaged(*RESTORED["port in a URL"])
    ran = run("fix", "--diff", ".")
    assert "@rabbit:5672" in ran.out
    assert "hunter" not in ran.out + ran.err
    assert "the diff masks a secret" in ran.err


@pytest.mark.parametrize(
    "environment",
    [
        "\n      PIN: plover7713\n      KAFKA_BROKERS: kafka:29092",
        "\n      - KAFKA_BROKERS=kafka:29092\n      - PIN=plover7713",
        ' {PIN: plover7713, KAFKA_BROKERS: "kafka:29092"}',
    ],
    ids=["mapping", "list", "same line"],
)
def test_a_diff_shows_no_other_variable(run: Run, environment: str) -> None:
    Path("compose.yaml").write_text(KAFKA.partition(" &client")[0] + environment.replace("29092", "29093") + "\n")
    diff = run("fix", "--diff", ".").out
    assert "kafka:29092" in diff
    assert "plover" not in diff


@pytest.mark.skipif(shutil.which("patch") is None, reason="needs patch")
def test_a_diff_near_a_secret_still_applies(run: Run) -> None:
    path = damaged(*RESTORED["port of its own"])
    diff = run("fix", "--diff", ".").out
    assert "hunter" not in diff
    subprocess.run(["patch", "-p0"], input=diff.encode(), check=True, capture_output=True)
    assert path.read_text() == APART

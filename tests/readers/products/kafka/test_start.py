"""Tests whether Kafka's servers start, form a cluster and accept their clients.

The expected values come from ``KafkaConfig`` in 3.6.2, 3.8.1, 3.9.0, 3.9.2 and 4.1.0, and from the images' start
scripts. `tests/brokers` compares random edits with real servers.
"""

from __future__ import annotations

import shlex
from pathlib import Path

import pytest
import yaml

from momlint.base.phrasing import phrases_in, reason_of
from tests.readers.products.kafka.kraft_server import ADVERTISED, APACHE, BITNAMI, CONFLUENT, KRAFT, MAP, VOTERS
from tests.readers.products.kafka.strimzi_clusters import secured
from tests.support.repositories import check, codes, run, verdict, write

JAAS = "LISTENER_NAME_IN_PLAIN_SASL_JAAS_CONFIG"
MODULE = "org.apache.kafka.common.security.plain.PlainLoginModule required"
AUTHORISER = {"AUTHORIZER_CLASS_NAME": "org.apache.kafka.metadata.authorizer.StandardAuthorizer"}
ZOOKEEPER = {
    **dict.fromkeys(("NODE_ID", "PROCESS_ROLES", "LISTENERS", "CONTROLLER_LISTENER_NAMES", VOTERS)),
    "ZOOKEEPER_CONNECT": "keeper:2181",
}
SASL = {
    MAP: "IN:SASL_PLAINTEXT,OUT:PLAINTEXT,VOTE:PLAINTEXT",
    "SASL_ENABLED_MECHANISMS": "PLAIN",
    "SASL_MECHANISM_INTER_BROKER_PROTOCOL": "PLAIN",
    JAAS: f'{MODULE} username="bus" password="qzx7a" user_bus="qzx7a" user_till="qzx7b";',
}
LOGIN = {
    "SECURITY_PROTOCOL": "SASL_PLAINTEXT",
    "SASL_MECHANISM": "PLAIN",
    "SASL_USERNAME": "till",
    "SASL_PASSWORD": "qzx7b",
}


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def container(image, settings, prefix="KAFKA_"):
    """Return a service. A key gets the prefix unless it is a whole variable, and None removes it."""
    stated = {key: str(value) for key, value in settings.items() if value is not None}
    names = {key: key if key.startswith(("KAFKA_", "CLUSTER_", "ALLOW_")) else prefix + key for key in stated}
    return {"image": image, "environment": {names[key]: value for key, value in stated.items()}}


def server(changes=(), image=APACHE):
    return container(image, KRAFT | dict(changes), "KAFKA_CFG_" if "bitnami" in image else "KAFKA_")


def client(changes=()):
    return container(
        "ferry/till:1", {"BOOTSTRAP_SERVERS": "bus:29092", "SECURITY_PROTOCOL": "PLAINTEXT"} | dict(changes)
    )


def compose(services):
    write({"compose.yaml": yaml.safe_dump({"services": {"keeper": {"image": "zookeeper:3.9"}, **services}}, width=500)})


def docker_run(services):
    lines = ["#!/bin/sh", "docker network create ferry"]
    for name, service in services.items():
        options = "".join(f"  -e {key}={shlex.quote(value)} \\\n" for key, value in service["environment"].items())
        lines.append(f"docker run -d --name {name} --network ferry \\\n{options}  {service['image']}")
    write({"start.sh": "\n".join(lines) + "\n"})


def kubernetes(services, replicas=1, **pod):
    """Write a StatefulSet and a Service for each service, with each variable on one line."""
    objects = []
    for name, service in services.items():
        variables = [{"name": key, "value": value} for key, value in service["environment"].items()]
        spec = {"containers": [{"name": name, "image": service["image"], "env": variables}], **pod}
        workload = {"replicas": replicas, "template": {"metadata": {"labels": {"app": name}}, "spec": spec}}
        workload["selector"] = {"matchLabels": {"app": name}}
        ports = {"selector": {"app": name}, "ports": [{"name": f"p{port}", "port": port} for port in (29092, 9092)]}
        objects.append({"apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": name}, "spec": workload})
        objects.append({"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": ports})
    write({"all.yaml": yaml.safe_dump_all(objects, default_flow_style=None, width=500)})


def assert_fault(reason, text, severity="error"):
    """Check that there is one finding, with a reason, at a line that contains `text`."""
    report = check()
    findings = [finding for finding in report.findings if finding.severity.value != "note"]
    assert len(findings) == 1, [finding.message for finding in findings]
    (finding,) = findings
    assert reason in map(reason_of, phrases_in(finding.phrase)), finding.message
    assert text in Path(finding.file).read_text().splitlines()[finding.span.start.line - 1]
    assert finding.severity.value == severity, finding.help
    assert "Proved" not in verdict(report)


def assert_works():
    report = check()
    assert [finding.message for finding in report.findings if finding.severity.value != "note"] == []
    assert "Proved" in verdict(report)


@pytest.mark.parametrize(
    ("changes", "reason", "line"),
    [
        ({MAP: "IN:PLAINTEXT,VOTE:PLAINTEXT"}, "listener-missing", MAP),
        ({MAP: "IN:PLAIN,OUT:PLAINTEXT,VOTE:PLAINTEXT"}, "entry-malformed", MAP),
        ({"LISTENERS": "INN://:29092,OUT://:9092,VOTE://:9093"}, "listener-missing", "INN"),
        ({"LISTENERS": "IN://:9092,OUT://:9092,VOTE://:9093"}, "listener-port-repeated", "KAFKA_LISTENERS"),
        ({"LISTENERS": "IN://buss:29092,OUT://:9092,VOTE://:9093"}, "listener-cannot-bind", "buss"),
        ({"LISTENERS": "IN://:29092,OUT://:9092,VOTE://bus:9093"}, "listener-not-on-loopback", "KAFKA_LISTENERS"),
        ({ADVERTISED: "bus:29092"}, "entry-malformed", ADVERTISED),
        ({ADVERTISED: "IN://bus:29092,IN://localhost:9092"}, "listener-name-repeated", ADVERTISED),
        ({ADVERTISED: "IN://bus:29092,OUTER://${HOST}:9092"}, "listener-unknown", ADVERTISED),
        ({ADVERTISED: "IN://0.0.0.0:29092"}, "wildcard-advertised", ADVERTISED),
        ({ADVERTISED: "IN://buss:29092"}, "host-unresolved", ADVERTISED),
        ({ADVERTISED: "IN://bus:9093"}, "port-of-other-listener", ADVERTISED),
        ({"INTER_BROKER_LISTENER_NAME": None}, "inter-broker-default-missing", ADVERTISED),
        ({"INTER_BROKER_LISTENER_NAME": "VOTE"}, "inter-broker-is-controller", "INTER_BROKER"),
        ({"SECURITY_INTER_BROKER_PROTOCOL": "PLAINTEXT"}, "server-settings-exclusive", "SECURITY_INTER"),
        ({"CONTROLLER_LISTENER_NAMES": "vote"}, "listener-unknown", "vote"),
        ({"PROCESS_ROLES": "broker"}, "broker-is-a-voter", "ROLES"),
        ({MAP: None, MAP[:-1]: KRAFT[MAP]}, "listener-missing", MAP[:-1]),
        ({"METRIC_REPORTERS": "com.example.Reporter"}, "class-not-in-image", "REPORTERS"),
        ({ADVERTISED: "IN://till:29092"}, "host-is-no-server", ADVERTISED),
        ({"NODE_ID": 2}, "controller-not-a-voter", "NODE_ID"),
        ({"BROKER_ID": 2}, "server-ids-differ", "BROKER_ID"),
        ({VOTERS: "1@bus:9094"}, "no-listener", VOTERS),
        ({VOTERS: "1@bus:9093,2@bus-2:9093"}, "voter-unreachable", VOTERS),
        ({VOTERS: None, "CONTROLLER_QUORUM_BOOTSTRAP_SERVERS": "bus:9093"}, "server-setting-missing", "ROLES"),
        ({MAP: "IN:SSL,OUT:PLAINTEXT,VOTE:PLAINTEXT"}, "key-store-missing", MAP),
        (AUTHORISER, "member-not-authorised", "AUTHORIZER"),
        (SASL | {"SASL_ENABLED_MECHANISMS": "PLAIN,SCRAM-SHA-512"}, "login-configuration-missing", "ENABLED"),
        (SASL | {"SASL_MECHANISM_INTER_BROKER_PROTOCOL": None}, "mechanism-not-enabled", "ENABLED"),
        (SASL | {JAAS: MODULE}, "login-configuration-invalid", JAAS),
    ],
)
def test_one_wrong_setting_gives_one_error(changes, reason, line):
    compose({"bus": server(changes), "till": client(), "ledger": client()})
    assert_fault(reason, line)


@pytest.mark.parametrize(
    ("image", "changes", "reason", "line"),
    [
        (CONFLUENT, {"CLUSTER_ID": None}, "image-needs-variable", "ROLES"),
        (CONFLUENT, {"CLUSTER_ID": "ferry"}, "cluster-id-invalid", "CLUSTER_ID"),
        (CONFLUENT, {"PORT": 9092}, "image-refuses-variable", "KAFKA_PORT"),
        (CONFLUENT, {ADVERTISED: "IN://bus:29092,VOTE://bus:9093"}, "controller-listener-misplaced", ADVERTISED),
        (CONFLUENT, ZOOKEEPER | {"ZOOKEEPER_CONNECT": "keepr:2181"}, "host-unresolved", "keepr"),
        (CONFLUENT, ZOOKEEPER | {"ZOOKEEPER_CONNECT": "keeper:2182"}, "no-listener", "2182"),
        (CONFLUENT, ZOOKEEPER | {"ZOOKEEPER_CONNECT": "localhost:2181"}, "host-is-caller", "2181"),
        (CONFLUENT, ZOOKEEPER | {"BROKER_ID": 1001}, "server-id-out-of-range", "1001"),
        ("confluentinc/cp-kafka:7.3.0", {}, "image-needs-variable", "bus:"),
        ("apache/kafka:3.8.0", ZOOKEEPER, "image-needs-variable", "ZOOKEEPER"),
        (
            "apache/kafka:3.9.0",
            {"LISTENERS": "IN://:29092,OUT://:9092,VOTE://0.0.0.0:9093"},
            "wildcard-advertised",
            "0.0",
        ),
        (BITNAMI, {"ZOOKEEPER_CONNECT": "keeper:2181"}, "image-refuses-variable", "ZOOKEEPER"),
        (BITNAMI, {"KAFKA_CLIENT_USERS": "till,ledger"}, "passwords-unlike-users", "USERS"),
        (BITNAMI, {f"KAFKA_{ADVERTISED}": "IN://localhost:29092"}, "advertises-loopback", f"KAFKA_{ADVERTISED}"),
        ("bitnami/kafka:2.8.1", ZOOKEEPER, "image-needs-variable", MAP),
    ],
)
def test_what_an_image_or_its_release_refuses(image, changes, reason, line):
    compose({"bus": server(changes, image), "till": client()})
    assert_fault(reason, line)


@pytest.mark.parametrize(
    ("image", "changes"),
    [
        (APACHE, {"CLUSTER_ID": "ferry"}),
        (APACHE, {ADVERTISED: None}),
        (APACHE, {ADVERTISED: "in://bus:29092, OUT://${HOST}:9092,VOTE://bus:9093"}),
        (APACHE, {ADVERTISED: "IN://kafka.example.com:443"}),
        (APACHE, {"LISTENERS": "IN://bus:29092,OUT://:9092,VOTE://0.0.0.0:9093"}),
        (APACHE, AUTHORISER | {"SUPER_USERS": "User:ANONYMOUS"}),
        (CONFLUENT, ZOOKEEPER | {"ZOOKEEPER_CONNECT": "spare:2181,keeper:2181/bus"}),
        (BITNAMI, {ADVERTISED: "IN://localhost:29092", f"KAFKA_{ADVERTISED}": "IN://bus:29092"}),
        (BITNAMI, {"KAFKA_CONTROLLER_LISTENER_NAMES": "IGNORED"}),
    ],
)
def test_unusual_settings_that_work(image, changes):
    compose({"bus": server(changes, image), "till": client()})
    assert_works()


@pytest.mark.slow
def test_images_without_variables():
    compose({"bus": {"image": "apache/kafka"}, "till": client({"BOOTSTRAP_SERVERS": "bus:9092"})})
    assert_fault("advertises-loopback", "bus:")
    compose({"bus": {"image": CONFLUENT}})
    assert_fault("image-needs-variable", "bus:")


@pytest.mark.slow
def test_an_unknown_release_or_a_default_leaves_a_doubt():
    compose({"bus": server(ZOOKEEPER, "confluentinc/cp-kafka:latest"), "till": client()})
    assert_fault("image-needs-variable", "bus:", "warning")
    compose({"bus": server({ADVERTISED: "IN://${HOST:-localhost}:29092"}), "till": client()})
    assert_fault("advertises-loopback", ADVERTISED, "warning")


@pytest.mark.slow
@pytest.mark.parametrize("package", [compose, docker_run, kubernetes])
def test_every_packaging(package):
    package({"bus": server(), "till": client()})
    assert_works()
    assert "Assumed" not in verdict(check())
    package({"bus": server(), "till": client({"BOOTSTRAP_SERVERS": "bus:9092"})})
    assert_fault("advertises-loopback", "BOOTSTRAP")
    package({"bus": server({ADVERTISED: "IN://bus:29093"}), "till": client()})
    assert_fault("advertises-unreachable", ADVERTISED)
    package({"bus": server({VOTERS: "1@bus:9094"})})
    assert_fault("voter-unreachable", VOTERS)


@pytest.mark.slow
def test_a_service_named_kafka_stops_the_confluent_image():
    kubernetes({"kafka": server(image=CONFLUENT)})
    assert_fault("service-sets-variable", "name: kafka")
    kubernetes({"kafka": server(image=CONFLUENT)}, enableServiceLinks=False)
    assert codes(check()) == []


@pytest.mark.slow
def test_an_advertised_port_must_lead_somewhere_even_without_a_client():
    bus = server({ADVERTISED: "IN://bus:29093"})
    compose({"bus": bus})
    assert_fault("advertises-unreachable", ADVERTISED)
    compose({"bus": bus | {"ports": ["29093:29092"]}})
    assert codes(check()) == []


@pytest.mark.slow
def test_a_route_inside_a_broker_needs_its_start():
    write({"topology.yaml": "momlint: 1\ndeployment: .\ntopics: {fares: {publishers: [bus], subscribers: [bus]}}\n"})
    compose({"bus": server()})
    assert "The brokers start" not in verdict(check())
    compose({"bus": server({"METRIC_REPORTERS": "com.example.Reporter"}, CONFLUENT)})
    assert "The brokers start" in verdict(check())
    compose({"bus": server({"NODE_ID": 2})})
    assert [requirement.state for requirement in check().verdict.requirements] == ["fails"]


@pytest.mark.slow
def test_replicas_with_one_id():
    kubernetes({"bus": server({VOTERS: "1@bus:9093"})}, replicas=3)
    assert_fault("node-id-repeated", "NODE_ID")


@pytest.mark.slow
@pytest.mark.parametrize(
    ("replicas", "port", "reason"),
    [(3, 9093, ""), (1, 9093, "no-such-pod"), (5, 9093, "more-controllers-than-voters"), (3, 9094, "no-listener")],
)
def test_the_voters_of_a_stateful_set(replicas, port, reason):
    voters = ",".join(f"{id_}@bus-{id_}.bus:{port}" for id_ in range(3))
    kubernetes({"bus": server({VOTERS: voters, "NODE_ID": None, ADVERTISED: "IN://:29092"})}, replicas)
    workload, service = yaml.safe_load_all(Path("all.yaml").read_text())
    workload["spec"]["serviceName"], service["spec"]["clusterIP"] = "bus", "None"
    index = {"fieldRef": {"fieldPath": "metadata.labels['apps.kubernetes.io/pod-index']"}}
    workload["spec"]["template"]["spec"]["containers"][0]["env"].append({"name": "KAFKA_NODE_ID", "valueFrom": index})
    write({"all.yaml": yaml.safe_dump_all([workload, service])})
    if reason:
        assert_fault(reason, voters)
    else:
        assert codes(check()) == ["MOM505 note"]


def test_a_standalone_file_is_certainly_wrong_only_if_it_contradicts_itself():
    text = "".join(f"{key.lower().replace('_', '.')}={value}\n" for key, value in KRAFT.items())
    write({"server.properties": text.replace("OUT:PLAINTEXT,", "")})
    assert_fault("listener-missing", "protocol.map")
    write({"server.properties": text.replace("controller.listener.names=VOTE\n", "")})
    assert_fault("server-setting-missing", "process.roles", "warning")


@pytest.mark.parametrize(
    ("changes", "reason", "line"),
    [
        ({"SASL_MECHANISM": "SCRAM-SHA-256"}, "mechanism-not-offered", "SCRAM"),
        ({"SASL_MECHANISM": "PLAN"}, "mechanism-not-offered", "PLAN"),
        ({"SECURITY_PROTOCOL": "PLAINTEXT"}, "sasl-expected", "KAFKA_SECURITY_PROTOCOL"),
        ({"SASL_USERNAME": "tilt"}, "client-user-unlisted", "KAFKA_SASL_"),
        ({"SASL_PASSWORD": "qzx7c"}, "client-password-refused", "KAFKA_SASL_"),
        ({"SASL_JAAS_CONFIG": f'{MODULE} username="till" password="qzx7b"'}, "login-entry-malformed", "KAFKA_SASL_"),
        ({"TRANSACTIONAL_ID": "till"}, "more-copies-than-members", "bus:"),
    ],
)
def test_a_client_that_does_not_fit(changes, reason, line):
    compose({"bus": server(SASL), "till": client(LOGIN | changes)})
    assert_fault(reason, line)


@pytest.mark.slow
def test_a_reader_may_not_use_its_transactional_id():
    reader = client({"CONSUMER_TOPIC": "fares", "GROUP_ID": "ledger", "TRANSACTIONAL_ID": "till"})
    compose({"bus": server(), "ledger": reader})
    assert codes(check()) == ["MOM838 warning"]
    compose({"bus": server(), "ledger": reader, "till": client({"TRANSACTIONAL_ID": "till"})})
    assert codes(check()) == ["MOM838 error"]


@pytest.mark.slow
def test_users_from_a_file_and_from_bitnamis_variables():
    write({"jaas.conf": f"KafkaServer {{\n{SASL[JAAS]}\n}};\n"})
    with_file = server(SASL | {JAAS: None, "OPTS": "-Djava.security.auth.login.config=/etc/jaas.conf"})
    generated = server(SASL | {JAAS: None, "KAFKA_CLIENT_USERS": "till", "KAFKA_CLIENT_PASSWORDS": "qzx7b"}, BITNAMI)
    for service in (with_file | {"volumes": ["./jaas.conf:/etc/jaas.conf"]}, generated):
        compose({"bus": service, "till": client(LOGIN)})
        assert_works()
        compose({"bus": service, "till": client(LOGIN | {"SASL_PASSWORD": "qzx7c"})})
        assert_fault("client-password-refused", "KAFKA_SASL_")
    compose({"bus": with_file})
    assert_fault("server-file-missing", "KAFKA_OPTS")


@pytest.mark.slow
@pytest.mark.parametrize("output", ["text", "json", "sarif"])
def test_a_refused_login_entry_is_not_shown(output):
    compose({"bus": server(SASL | {JAAS: SASL[JAAS].rstrip(";")})})
    text = run("check", "--format", output, ".")[1]
    assert "MOM835" in text
    assert "qzx7" not in text


@pytest.mark.slow
def test_a_group_needs_the_offsets_topic():
    bus = server({"OFFSETS_TOPIC_REPLICATION_FACTOR": None})
    compose({"bus": bus, "till": client()})
    assert_works()
    compose({"bus": bus, "till": client({"GROUP_ID": "till"})})
    assert_fault("more-copies-than-members", "bus:")


@pytest.mark.slow
def test_an_anonymous_client_has_no_rights():
    kubernetes({"till": client({"BOOTSTRAP_SERVERS": "bus-kafka-bootstrap:9095", "PRODUCER_TOPIC": "fares"})})
    write({"kafka.yaml": secured()})
    assert_fault("client-lacks-right", "fares")
    write({"kafka.yaml": secured(super_users=["ANONYMOUS"])})
    assert_works()


@pytest.mark.parametrize(
    ("changes", "reason", "line", "severity"),
    [
        ({"CLUSTER_ID": "other"}, "cluster-ids-differ", "other", "error"),
        ({ADVERTISED: "IN://bus-2:29092,OUT://wrong:1"}, "host-is-other-member", "wrong", "error"),
        ({"LISTENERS": "IN://:29099,OUT://:9092,VOTE://:9093"}, "no-listener", "29099", "error"),
        ({MAP: KRAFT[MAP]}, "listener-protocols-differ", "IN:PLAINTEXT", "error"),
        ({JAAS: SASL[JAAS].replace("qzx7a", "qzx7c", 1)}, "member-login-refused", "qzx7c", "error"),
        ({VOTERS: "1@bus-1:9093,2@bus-2:9093,3@bus3:9093"}, "voter-unreachable", "bus3", "warning"),
    ],
)
@pytest.mark.slow
def test_one_of_three_servers_differs(changes, reason, line, severity):
    common = SASL | {VOTERS: "1@bus-1:9093,2@bus-2:9093,3@bus-3:9093"}
    settings = {f"bus-{id_}": common | {"NODE_ID": id_, ADVERTISED: f"IN://bus-{id_}:29092"} for id_ in (1, 2, 3)}
    settings["bus-1"] |= changes
    compose({name: server(own) for name, own in settings.items()})
    assert_fault(reason, line, severity)


@pytest.mark.slow
@pytest.mark.parametrize("host", ["192.168.1.5", "host.docker.internal", "bus.example.com"])
def test_servers_that_advertise_the_ports_of_their_machine(host):
    services = {"till": client({"BOOTSTRAP_SERVERS": "bus-1:29092"})}
    for id_, port in {1: 29092, 2: 9092}.items():
        changes = {"NODE_ID": id_, VOTERS: "1@bus-1:9093,2@bus-2:9093", ADVERTISED: f"IN://{host}:{port}"}
        services[f"bus-{id_}"] = server(changes) | {"ports": [f"{port}:29092"]}
    compose(services)
    assert_works()

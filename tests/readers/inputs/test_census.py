"""Tests that every broker and client has an outcome, and that nothing else is taken for a broker."""

import json

import jsonschema
import pytest

from momlint.readers.products.distributions import DISTRIBUTIONS
from momlint.readers.products.registry import PRODUCTS as READERS
from momlint.report.schema import inspect_schema, json_schema
from tests.readers.inputs.packagings.common import dump
from tests.readers.inputs.packagings.workloads import (
    PRODUCTS,
    Planted,
    compose,
    docker_run,
    invalid_compose,
    quadlet,
    terraform,
)
from tests.support.repositories import check, codes, inspect, mosquitto, run, verdict, write

pytestmark = pytest.mark.usefixtures("repository")

NATS, KAFKA, REDPANDA = PRODUCTS["nats"], PRODUCTS["kafka"], PRODUCTS["redpanda"]
HIVEMQ = PRODUCTS["hivemq"]
BRIDGE = {"edge.conf": mosquitto("hub:1883"), "hub.conf": mosquitto()}
REQUIREMENT = "momlint: 1\ndeployment: .\ntopics:\n  t/a: {publishers: [edge], subscribers: [hub]}\n"


def unread(report):
    return [(entry.name, entry.product, entry.line) for entry in report.verdict.census if entry.outcome == "unread"]


@pytest.mark.parametrize(
    ("image", "title", "is_stock"),
    [
        ("rabbitmq:3-management", "RabbitMQ", True),
        ("public.ecr.aws/docker/library/nats@sha256:0a", "NATS", True),
        ("localhost:5000/confluentinc/cp-server:${TAG}", "Kafka", True),
        ("docker.redpanda.com/redpandadata/redpanda", "Redpanda", True),
        ("acme/rabbitmq", "RabbitMQ", False),
        ("ghcr.io/acme/my-kafka-broker:1", "Kafka", False),
    ],
)
def test_an_image_identifies_its_product(image, title, is_stock):
    assert (DISTRIBUTIONS.of_image(image).title, DISTRIBUTIONS.is_stock(image)) == (title, is_stock)


def test_companions_are_not_brokers():
    images = """danielqsj/kafka-exporter provectuslabs/kafka-ui confluentinc/cp-kafka-connect confluentinc/cp-kafka-rest
        confluentinc/cp-schema-registry confluentinc/cp-server-connect redpandadata/console redpandadata/connect
        rabbitmqoperator/cluster-operator natsio/nats-box natsio/nats-server-config-reloader acme/orders-kafka"""
    assert [image for image in images.split() if DISTRIBUTIONS.of_image(image)] == []
    charts = ("kafka-ui", "strimzi/strimzi-kafka-operator", "bitnami/rabbitmq-cluster-operator", "nats/nack")
    assert [chart for chart in charts if DISTRIBUTIONS.of_chart(chart)] == []


def test_each_reader_of_containers_has_a_distribution():
    readers = {distribution.reader for distribution in DISTRIBUTIONS} - {""}
    assert readers == {kind for kind, product in READERS.items() if product.launch}


@pytest.mark.parametrize("packaging", [compose, docker_run, quadlet, terraform])
@pytest.mark.parametrize(
    "tool",
    [
        Planted("tool", REDPANDA.broker.image, {}, ("topic", "create", "redpanda")),
        Planted("tool", KAFKA.broker.image, {}, ("kafka-console-consumer.sh", "--topic", "a")),
        Planted("tool", "eclipse-mosquitto", {}, ("mosquitto_sub", "-t", "a")),
    ],
)
def test_a_tool_in_a_brokers_image_is_not_a_broker(packaging, tool):
    write(BRIDGE | packaging(tool))
    assert [entry.name for entry in check().verdict.census if entry.role == "broker"] == ["edge", "hub"]


def test_prose_comments_and_removed_containers_are_no_workloads():
    start = "docker run -d redpandadata/redpanda"
    removal = {"docker_container": {"name": "bus", "image": "nats", "state": "absent"}}
    write(BRIDGE)
    write(
        {
            "README.md": f"```sh\n{start}\nhelm install bus bitnami/kafka\n```\n",
            "Makefile": f'# {start}\nhelp:\n\t@echo "{start}"\n',
            "main.tf": '# image = "nats"\nvariable "x" {\n  description = "such as image: nats"\n}\n',
            "bus.container": "[Container]\n;Image=nats\nImage=nginx\n",
            "site.yml": dump([{"hosts": "all", "tasks": [removal]}]),
        }
    )
    report = check()
    assert (unread(report), report.verdict.status) == ([], "proved")


@pytest.mark.parametrize(
    ("file", "text", "expected"),
    [
        ("roles/a/defaults/main.yml", 'a: 1\nbus_image: "apache/kafka:{{ tag }}"\n', ("kafka", "Kafka", 2)),
        ("roles/a/tasks/run.yml", "- docker_container: name=a image=rabbitmq:3\n", ("rabbitmq", "RabbitMQ", 1)),
        ("roles/a/templates/compose.yml.j2", "services:\r\n  bus:\r\n    image: nats\r\n", ("bus", "NATS", 3)),
        ("main.tf", 'resource "docker_image" "a" {\n  name = "nats:${var.tag}"\n}\n', ("nats", "NATS", 2)),
        ("main.tf", 'variable "bus_image" {\n  type = string\n  default = "emqx:5"\n}\n', ("emqx", "EMQX", 3)),
        ("bus.service", "[Service]\nExecStart=/bin/podman run --name=bus -dp 1:1 nats -js\n", ("bus", "NATS", 2)),
        ("Makefile", "IMAGE ?= nats:2\nup:\n\tdocker run $(FLAGS) $(IMAGE)\n", ("nats", "NATS", 3)),
        ("main.tf", 'locals {\n  a = "nats"\n}\nmodule "a" {\n  image = "${local.a}:2"\n}\n', ("nats", "NATS", 5)),
        ("a.yml", '- vars:\n    a: nats:2\n  docker_container:\n    name: b\n    image: "{{ a }}"\n', ("b", "NATS", 5)),
        ("job.json", '{"TaskGroups": [{"Tasks": [{"Config": {"image": "nats:2"}}]}]}', ("nats", "NATS", 1)),
        ("up.sh", "helm install bus oci://registry-1.docker.io/bitnamicharts/kafka\n", ("bus", "Kafka", 1)),
        ("up.sh", "if probe; then\n  docker run -d --name bus apache/kafka\nfi\n", ("bus", "Kafka", 2)),
    ],
)
def test_an_unread_broker_is_named_at_its_line(file, text, expected):
    write({file: text})
    report = check()
    assert (unread(report), codes(report), report.verdict.status) == ([expected], ["MOM816 note"], "incomplete")


def test_an_invalid_compose_file_names_its_syntax_error():
    files = invalid_compose(KAFKA.broker)
    write(BRIDGE | files)
    last = files["compose.yaml"].count("\n")
    clause = f"the Kafka broker `bus` (compose.yaml:3), because its project is invalid at compose.yaml:{last}"
    assert f"Not checked: {clause}." in verdict(check())


@pytest.mark.slow
def test_a_release_whose_values_are_read_is_listed_once():
    write({"up.sh": "helm install bus nats/nats -f nats/values.yaml\n"})
    write({"nats/values.yaml": "config:\n  leafnodes:\n    enabled: true\n"})
    assert [entry.outcome for entry in check().verdict.census] == ["checked"]


@pytest.mark.parametrize("source", ["build: bus", "image: ${BUS}"])
def test_an_invalid_compose_file_with_an_unknown_image_is_a_gap(source):
    text = invalid_compose(KAFKA.broker)["compose.yaml"]
    write({"compose.yaml": text.replace(f"image: {KAFKA.broker.image}", source)})
    report = check()
    assert (codes(report), report.verdict.status) == (["MOM816 note"], "incomplete")


def test_an_unread_client_is_only_counted():
    write(BRIDGE | quadlet(NATS.client()))
    report = check()
    assert (unread(report), codes(report), report.verdict.status) == ([("till", "", 3)], [], "proved")


@pytest.mark.slow
@pytest.mark.parametrize(("packaging", "status"), [(quadlet, "incomplete"), (docker_run, "proved")])
@pytest.mark.parametrize("product", [NATS, KAFKA])
def test_a_further_broker_keeps_the_name_and_the_requirements_of_a_deployment(packaging, status, product):
    write(BRIDGE | packaging(product.broker) | {"topology.yaml": REQUIREMENT})
    result = check().verdict
    assert (result.status, [entry.state for entry in result.requirements]) == (status, ["holds"])
    assert inspect()[0]["name"] == "repository"


@pytest.mark.slow
def test_a_requirement_on_an_unread_broker_is_incomplete():
    topics = "topics:\n  a: {publishers: [{client: till}], subscribers: [bus]}\n"
    write(compose(HIVEMQ.broker, HIVEMQ.client()) | {"topology.yaml": f"momlint: 1\ndeployment: .\n{topics}"})
    report = check()
    assert (set(codes(report)), report.verdict.status) == ({"MOM816 note"}, "incomplete")


def test_a_broker_that_is_not_started_is_listed():
    write({"compose.yaml": dump({"services": {"bus": {"image": "nats", "deploy": {"replicas": 0}}}})})
    report = check()
    assert [(entry.name, entry.outcome) for entry in report.verdict.census] == [("bus", "not-started")]
    assert "Nothing to prove: no broker was checked." in verdict(report)


@pytest.mark.parametrize(
    ("mount", "brokers"),
    [
        ("./:/home/coder/site", ["hub"]),
        ("./mosquitto:/backup/mosquitto:ro", ["hub"]),
        ("./mosquitto/config:/mosquitto/config", ["hub", "other"]),
    ],
)
def test_a_mounted_configuration_identifies_a_private_image_only_in_the_brokers_folder(mount, brokers):
    hub = {"image": "eclipse-mosquitto:2", "volumes": ["./mosquitto/config:/mosquitto/config"]}
    services = {"hub": hub, "other": {"image": "acme/other", "volumes": [mount]}}
    write({"compose.yaml": dump({"services": services}), "mosquitto/config/mosquitto.conf": mosquitto()})
    assert [entry.name for entry in check().verdict.census] == brokers


@pytest.mark.slow
def test_check_and_inspect_report_the_same_census():
    write(compose(NATS.broker, NATS.client()), "a")
    write(compose(HIVEMQ.broker, HIVEMQ.client()), "b")
    checked, inspected = (json.loads(run(command, "--format", "json")[1]) for command in ("check", "inspect"))
    jsonschema.validate(checked, json_schema())
    jsonschema.validate(inspected, inspect_schema())
    counts = {"checked": 1, "unread": 1}
    unchecked = [entry for entry in inspected["workloads"] if entry["outcome"] != "checked"]
    assert checked["verdict"]["census"] == {"brokers": counts, "clients": counts, "unchecked": unchecked}
    assert run("check", "--strict")[0] == 3

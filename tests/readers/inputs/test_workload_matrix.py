"""Plants one broker and one client in every product and packaging, and tests that neither disappears."""

import pytest

from momlint.readers.formats import ecs as ecs_format
from momlint.readers.formats.distributions import Distributions
from momlint.readers.formats.kubernetes.parsing import manifests
from momlint.readers.formats.terraform import roots
from momlint.readers.products import identification
from tests.readers.inputs.packagings.workloads import (
    PRODUCTS,
    READ,
    UNREAD,
    Planted,
    compose,
    docker_run,
    ecs,
    kubernetes,
    kustomize,
    releases,
)
from tests.support.repositories import check, codes, mosquitto, run, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("repository")]

WITHOUT_READER = ("hivemq",)


def checked(files):
    write(files)
    return check()


def outcomes(report, role):
    return [entry.outcome for entry in report.verdict.census if entry.role == role]


def planted(report):
    return [(entry.role, entry.name) for entry in report.verdict.census]


@pytest.mark.parametrize("packaging", READ)
@pytest.mark.parametrize("name", PRODUCTS)
@pytest.mark.sample(19)
def test_a_wrong_port_is_found_or_the_broker_is_named(name, packaging):
    product = PRODUCTS[name]
    clean = checked(packaging(product.broker, product.client()))
    faulty = checked(packaging(product.broker, product.client(port=7001)))
    family = "bus-" if packaging is ecs else ""
    assert planted(clean) == planted(faulty) == [("broker", f"{family}bus"), ("client", f"{family}till")]
    if name in WITHOUT_READER:
        expected = ["unread"], ["MOM816 note"], ["MOM816 note"]
    else:
        expected = ["checked"], [], ["MOM808 error"]
    assert (outcomes(faulty, "broker"), codes(clean), codes(faulty)) == expected


@pytest.mark.parametrize("packaging", UNREAD)
@pytest.mark.parametrize("name", PRODUCTS)
@pytest.mark.sample(26)
def test_unread_packaging_prevents_a_proof_beside_a_healthy_bridge(name, packaging):
    product = PRODUCTS[name]
    write(packaging(product.broker, product.client()), "shop")
    report = checked({"bridge/edge.conf": mosquitto("hub:1883"), "bridge/hub.conf": mosquitto()})
    assert (outcomes(report, "broker"), outcomes(report, "client")) == (["checked", "checked", "unread"], ["unread"])
    assert (codes(report), report.verdict.status) == (["MOM816 note"], "incomplete")


@pytest.mark.parametrize("installer", releases(""))
@pytest.mark.parametrize("name", PRODUCTS)
def test_a_release_is_read_or_named(name, installer):
    report = checked(releases(PRODUCTS[name].chart)[installer])
    is_read = name == "nats" and installer in ("flux", "helmfile")
    expected = (["checked"], []) if is_read else (["unread"], ["MOM816 note"])
    assert (outcomes(report, "broker"), codes(report)) == expected


@pytest.mark.parametrize(
    ("packaging", "file", "old", "new"),
    [
        (compose, "compose.yaml", "  bus:\n", "  hub:\n"),
        (
            compose,
            "compose.yaml",
            "services:\n  bus:\n",
            "networks: {back: {}}\nservices:\n  bus:\n    networks: [back]\n",
        ),
        (docker_run, "start.sh", "till --network shop", "till --network other"),
        (kubernetes, "till.yaml", "bus:", "buss:"),
        (kubernetes, "bus.yaml", "  selector:\n    app: bus", "  selector:\n    app: buss"),
        (kustomize, "bus.yaml", "kind: Service\nmetadata:\n  name: bus", "kind: Service\nmetadata:\n  name: hub"),
    ],
)
@pytest.mark.parametrize("name", ["kafka", "rabbitmq", "nats", "mosquitto"])
def test_a_broken_address_network_or_selector_keeps_the_client(name, packaging, file, old, new):
    files = packaging(PRODUCTS[name].broker, PRODUCTS[name].client())
    assert old in files[file]
    report = checked(files | {file: files[file].replace(old, new)})
    assert [role for role, _ in planted(report)] == ["broker", "client"]
    assert [finding.code for finding in report.findings] == ["MOM808"]


def test_each_variant_has_one_entry_for_each_workload():
    nats = PRODUCTS["nats"]
    override = "services:\n  till:\n    environment: {NATS_URL: 'nats://bus:7001'}\n"
    report = checked(compose(nats.broker, nats.client()) | {"compose.prod.yaml": override})
    variants = ("repository", "repository:compose.prod.yaml")
    expected = [(name, variant) for name in ("bus", "till") for variant in variants]
    assert sorted((entry.name, entry.deployment) for entry in report.verdict.census) == expected


def write_all(name):
    product = PRODUCTS[name]
    for packaging in (*READ, *UNREAD):
        write(packaging(product.broker, product.client(port=7001)), packaging.__name__)


@pytest.mark.parametrize("name", PRODUCTS)
@pytest.mark.sample(3)
def test_the_keyword_filters_change_no_report(name, monkeypatch):
    write_all(name)
    write({"private/compose.yaml": "services:\n  a: {image: acme/a, volumes: [./a.conf:/a.conf]}\n"})
    write({"private/a.conf": mosquitto()})
    arguments = ("check", "--no-cache", "--engine", "graph", "--jobs", "1", "--format", "json")
    filtered = run(*arguments)
    monkeypatch.setattr(identification, "_may_be_configured", lambda *_: True)
    monkeypatch.setattr(Distributions, "may_concern", lambda *_: True)
    monkeypatch.setattr(manifests, "_has_broker_image", lambda *_: True)
    monkeypatch.setattr(ecs_format, "mentions_broker", lambda *_: True)
    monkeypatch.setattr(roots, "keywords_of", lambda _: [b""])
    assert run(*arguments) == filtered


def test_the_cache_and_workers_give_the_same_census(tmp_path):
    write_all("kafka")
    write({"terraform/queue.tf": 'resource "aws_sqs_queue" "jobs" {\n  name = "jobs"\n}\n'})
    arguments = ("check", "--engine", "graph", "--format", "json")
    cached = (*arguments, "--cache-dir", str(tmp_path / "cache"))
    first = run(*cached)
    write({"quadlet/bus.container": "[Container]\nImage=nats\n"})
    assert first != run(*cached) == run(*arguments, "--no-cache") == run(*arguments, "--no-cache", "--jobs", "2")


@pytest.mark.parametrize(
    ("name", "changes"),
    [
        ("artemis", {"environment": {"EXTRA_ARGS": "--port-offset 1329"}}),
        ("nanomq", {"environment": {"NANOMQ_BROKER_URL": "nmq-tcp://0.0.0.0:7001"}}),
        ("activemq", {"arguments": ("activemq", "console", "broker:(amqp://0.0.0.0:7001)")}),
    ],
)
def test_a_setting_may_move_the_ports_of_a_stock_image(name, changes):
    product = PRODUCTS[name]
    report = checked(compose(product.broker._replace(**changes), product.client(port=7001)))
    assert (outcomes(report, "broker"), codes(report)) == (["partial"], [])


@pytest.mark.parametrize("flag", [("--nats_server", "nats://bus:4222"), ("-ns=nats://bus:4222",)])
def test_nats_streaming_on_another_server_is_no_broker(flag):
    server = PRODUCTS["nats"].broker
    report = checked(compose(server, server._replace(name="stan", image="nats-streaming:0.25", arguments=flag)))
    assert (outcomes(report, "broker"), codes(report)) == (["checked"], [])


@pytest.mark.parametrize(
    ("service", "unread", "status"),
    [("bus", [("broker", "bus", 2)], "incomplete"), ("till", [("client", "till", 2)], "proved"), ("db", [], "proved")],
)
def test_an_invalid_override_names_the_workloads_that_it_changes(service, unread, status):
    product = PRODUCTS["rabbitmq"]
    write(compose(product.broker, product.client(), Planted("db", "postgres:16")))
    report = checked({"compose.prod.yaml": f"services:\n  {service}:\n    environment:\n      MODE: [fast\n"})
    entries = [entry for entry in report.verdict.census if entry.outcome == "unread"]
    assert ([(entry.role, entry.name, entry.line) for entry in entries], report.verdict.status) == (unread, status)
    assert all("invalid at compose.prod.yaml" in entry.reason for entry in entries)


@pytest.mark.parametrize("name", ["activemq", "artemis"])
def test_a_jms_broker_serves_required_mqtt_clients_beside_its_own(name):
    sensor = Planted("sensor", "acme/sensor", {"MQTT_URL": "mqtt://bus:1883", "MQTT_PUB_TOPIC": "plant/heat"})
    native = Planted("books", "acme/books", {"BROKER_URL": "tcp://bus:61616"})
    write(compose(PRODUCTS[name].broker, PRODUCTS[name].client(), sensor, native))
    entry = "plant.heat: {publishers: [{client: sensor}], subscribers: [{client: till}]}"
    report = checked({"topology.yaml": f"momlint: 1\ndeployment: .\ntopics:\n  {entry}\n"})
    assert (codes(report), outcomes(report, "client"), report.verdict.status) == ([], ["checked"] * 3, "proved")

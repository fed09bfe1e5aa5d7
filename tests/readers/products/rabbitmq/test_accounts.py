"""Tests what RabbitMQ lets applications do. `tests/brokers/rabbitmq_clients.py` compares that with a real broker."""

import json
import random
import re

import pytest
import yaml

from momlint.readers.products.rabbitmq.syntax.patterns import PermissionNameIndex, PolicyPatternIndex, safe_pattern
from tests.readers.products.rabbitmq.applications import client_hops, compose_files
from tests.readers.products.rabbitmq.definitions import binding, exchange, queue
from tests.readers.products.rabbitmq.objects import COMPLETE, member, operator_objects
from tests.support.budget import SCALE
from tests.support.repositories import check, verdict, write

URL = "amqp://packer:example-only@mq"


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def permission(user="packer", **patterns):
    return {"user": user, "vhost": "/", "configure": "", "read": "^packing$", "write": "^orders$", **patterns}


def project(variables, settings="", **sections):
    definitions = {
        "vhosts": [{"name": "/"}, {"name": "spare"}],
        "users": [{"name": name, "password": "example-only", "tags": []} for name in ("packer", "admin")],
        "permissions": [permission()],
        "exchanges": [exchange("orders"), exchange("invoices")],
        "queues": [queue("packing"), queue("billing")],
        "bindings": [binding("orders", "packing", "eu.#"), binding("invoices", "billing")],
        **sections,
    }
    write(compose_files(json.dumps(definitions, indent=1), settings, app=variables))


def _allowing(patterns):
    return None if patterns is None else tuple((pattern, False) for pattern in patterns)


def reasons():
    return [finding.reason for finding in check().findings]


@pytest.mark.parametrize(
    ("variables", "expected"),
    [
        ({"RABBITMQ_QUEUE": "billing"}, ["client-lacks-right"]),
        ({"RABBITMQ_QUEUE": "packing", "RABBITMQ_EXCHANGE": "orders"}, []),
        ({"RABBITMQ_CONSUMER_EXCHANGE": "orders"}, ["client-lacks-right"]),
        ({"RABBITMQ_PUBLISHER_QUEUE": "packing"}, []),
        ({"RABBITMQ_QUEUE": "pakcing"}, ["client-names-undeclared"]),
        ({"RABBITMQ_EXCHANGE": "events"}, ["client-names-undeclared"]),
        ({"RABBITMQ_URL": f"{URL}/spare", "RABBITMQ_QUEUE": "billing"}, ["client-refused"]),
        ({"RABBITMQ_URL": f"{URL}/other"}, ["client-refused"]),
        ({"RABBITMQ_URL": "amqp://mq", "RABBITMQ_QUEUE": "billing"}, []),
    ],
)
def test_names_and_virtual_hosts(variables, expected):
    project({"RABBITMQ_URL": URL, **variables})
    assert reasons() == expected


@pytest.mark.slow
def test_any_user_may_create_a_queue():
    permissions = [permission(read="^pa"), permission("admin", configure="^parcels$")]
    project({"RABBITMQ_URL": URL, "RABBITMQ_QUEUE": "parcels"}, permissions=permissions)
    assert reasons() == []


@pytest.mark.slow
@pytest.mark.parametrize("queue_name", ["billing", "parcels"])
def test_another_back_end_may_grant_more(queue_name):
    project({"RABBITMQ_URL": URL, "RABBITMQ_QUEUE": queue_name}, "auth_backends.1 = ldap\n")
    assert not any(reason.startswith("client-") for reason in reasons())
    assert client_hops()[0].readable is None


@pytest.mark.parametrize(
    ("patterns", "keys", "readable", "writable"),
    [
        ({}, None, ["amq.default.packing.#", "orders.eu.#"], ["orders.#"]),
        ({"configure": ".*", "read": ".*", "write": ".*"}, None, ["#"], ["#"]),
        ({"configure": "^own$", "read": "^(own|invoices)$", "write": "^own$"}, None, ["invoices.#"], []),
        ({"read": ""}, r"^(eu\..*|us)$", [], ["orders.eu.*.#", "orders.us"]),
        ({"read": ""}, "eu", [], None),
        ({"configure": "^amq.topic$", "read": "^amq.topic$", "write": "^amq.topic$"}, None, None, ["amq.topic.#"]),
    ],
)
def test_topics(patterns, keys, readable, writable):
    restricted = [{"user": "packer", "vhost": "/", "exchange": "orders", "read": keys, "write": keys}] if keys else []
    project({"RABBITMQ_URL": URL}, permissions=[permission(**patterns)], topic_permissions=restricted)
    (hop,) = client_hops()
    assert (hop.readable and tuple(sorted(hop.readable))) == _allowing(readable)
    assert hop.writable == _allowing(writable)


@pytest.mark.slow
def test_a_queue_has_the_topics_and_lines_of_its_bindings():
    project({"RABBITMQ_URL": URL, "RABBITMQ_QUEUE": "packing"})
    inlet = client_hops()[0].names[0].inlet
    lines = dict(zip(inlet.filters, inlet.locations, strict=True))
    file, span = lines["orders.eu.#", False]
    with open(file) as text:
        assert "eu.#" in text.readlines()[span.start.line - 1]


@pytest.mark.slow
@pytest.mark.parametrize(("topic", "expected"), [("eu/new", []), ("us/new", ["client-lacks-right"])])
def test_an_mqtt_client_needs_a_topic_permission(topic, expected):
    keys = {"user": "packer", "vhost": "/", "exchange": "amq.topic", "read": "", "write": r"^eu\."}
    variables = {"MQTT_URL": "mqtt://packer:example-only@mq", "MQTT_PUBLISH_TOPIC": topic}
    project(variables, permissions=[permission(write=r"^amq\.topic$")], topic_permissions=[keys])
    assert reasons() == expected


@pytest.mark.slow
def test_the_default_user_has_all_rights():
    node = {
        "image": "rabbitmq:4.2",
        "environment": {"RABBITMQ_DEFAULT_USER": "packer", "RABBITMQ_DEFAULT_PASS": "example-only"},
    }
    app = {"image": "example/app", "environment": {"RABBITMQ_URL": URL, "RABBITMQ_QUEUE": "jobs"}}
    write({"compose.yaml": json.dumps({"services": {"mq": node, "app": app}}, indent=1)})
    report = check()
    assert not report.findings
    assert verdict(report).startswith("Proved: 1 service reaches its broker")


def scaler(queue_name):
    trigger = {"type": "rabbitmq", "metadata": {"queueName": queue_name}, "authenticationRef": {"name": "rabbit"}}
    spec = {"scaleTargetRef": {"name": "packer"}, "triggers": [trigger]}
    return {"apiVersion": "keda.sh/v1alpha1", "kind": "ScaledObject", "metadata": {"name": "packer"}, "spec": spec}


@pytest.mark.parametrize(
    ("bindings", "queue_name", "expected"),
    [(COMPLETE, "parcels", ["client-names-undeclared"]), (COMPLETE, "packing", []), (COMPLETE[:1], "parcels", [])],
)
def test_a_scaler_creates_no_queue(bindings, queue_name, expected):
    write({"k8s.yaml": yaml.safe_dump_all([*operator_objects(bindings), scaler(queue_name)])})
    assert reasons() == expected


def deployment(name, **variables):
    container = {
        "name": name,
        "image": f"example/{name}",
        "env": [{"name": k, "value": v} for k, v in variables.items()],
    }
    spec = {"template": {"spec": {"containers": [container]}}}
    return {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": name}, "spec": spec}


@pytest.mark.slow
@pytest.mark.parametrize(("others", "expected"), [([], ["client-names-undeclared"]), (["mailer"], [])])
def test_an_unknown_user_may_be_the_administrator_of_an_operator(others, expected):
    objects = [
        *operator_objects(COMPLETE),
        member("Permission", "packer", user="packer", vhost="/", permissions={"read": ".*"}),
        deployment("packer", RABBITMQ_URL="amqp://packer:example-only@hutch", RABBITMQ_QUEUE="parcels"),
        *(deployment(name, RABBITMQ_HOST="hutch") for name in others),
    ]
    write({"k8s.yaml": yaml.safe_dump_all(objects)})
    assert reasons() == expected


@pytest.mark.slow
def test_the_index_finds_what_a_search_finds():
    choose = random.Random(0)
    names = {"".join(choose.choices(["ab", "abc", "b.", "-c", "c", "|"], k=choose.randint(1, 4))) for _ in range(300)}
    index = PermissionNameIndex(names)
    atoms = [
        "ab",
        "abc",
        "c",
        "-c",
        r"\.",
        ".",
        ".*",
        "b?",
        "c+",
        "c{0,2}",
        "[abc]",
        "[^c]",
        r"\w",
        r"\|",
        r"\x61",
        "|",
    ]
    atoms += ["(ab|-c)", "(abc)?", "(?:b|abc)", "(?!abc)", "(a(bc|b))", "[ab|]", "^", "$", "(|ab)", "{", "(?i:ABC)"]
    patterns = []
    for _ in range(500 * SCALE):
        pattern = "".join(choose.choices(atoms, k=choose.randint(1, 5)))
        if safe_pattern(pattern):
            assert index.matching(pattern) == sorted(filter(re.compile(pattern).search, names)), pattern
            patterns.append(re.compile(pattern))
    policies = PolicyPatternIndex(patterns)
    for name in (*names, "abc\n"):
        matching = {position for position, pattern in enumerate(patterns) if pattern.search(name)}
        assert matching <= set(policies.candidates(name)), name


def test_a_name_is_compared_with_few_of_many_policies():
    patterns = [re.compile(f"^to-shop-{number:04}$") for number in range(500)]
    candidates = PolicyPatternIndex([*patterns, None]).candidates("to-shop-0123")
    assert {123, 500} <= set(candidates)
    assert len(candidates) < 10

"""Tests the limits of each RabbitMQ release. The expected values come from the broker's source at each tag."""

import json

import pytest

from momlint.readers.products.rabbitmq.syntax.patterns import safe_pattern
from tests.support.repositories import check, write

COMPOSE = """\
services:
  mq:
    image: rabbitmq:{tag}
    hostname: mq
    volumes:
      - ./rabbitmq.conf:/etc/rabbitmq/rabbitmq.conf
      - ./definitions.json:/etc/rabbitmq/definitions.json
"""


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def refusals(tag, **sections):
    """Return the severity and the message of each MOM813 of a node with some definitions."""
    definitions = {
        "vhosts": [{"name": "/"}],
        "users": [{"name": "picker", "password": "made-up", "tags": []}],
        "exchanges": [
            {"vhost": "/", "name": kind, "type": kind, "durable": True, "auto_delete": False}
            for kind in ("topic", "fanout")
        ],
        "queues": [{"vhost": "/", "name": "picks", "durable": True, "auto_delete": False}],
        **{section: [{"vhost": "/", **entry}] for section, entry in sections.items()},
    }
    write(
        {
            "compose.yaml": COMPOSE.format(tag=tag),
            "rabbitmq.conf": "load_definitions = /etc/rabbitmq/definitions.json\n",
            "definitions.json": json.dumps(definitions, indent=1),
        }
    )
    found = [finding for finding in check().findings if finding.code == "MOM813"]
    assert all(finding.file.endswith("definitions.json") for finding in found)
    return [(finding.severity, finding.message) for finding in found]


def permission(read):
    return {"user": "picker", "configure": "^$", "write": "^$", "read": read}


@pytest.mark.parametrize(
    ("tag", "most"),
    [
        *((tag, 1024) for tag in ("4.2.8", "4.2-management", "4.3.2", "4.3.7", "4.4.0")),
        *((tag, 4096) for tag in ("4.3.8", "4.3", "4.4.1", "4")),
    ],
)
def test_a_permission_has_the_limit_of_its_release(tag, most):
    assert refusals(tag, permissions=permission("x" * most)) == []
    ((severity, message),) = refusals(tag, permissions=permission("é" + "x" * (most - 1)))
    assert severity == "error"
    assert f"`read` has {most + 1:,} bytes, and the limit is {most:,}" in message


@pytest.mark.parametrize("tag", ["3.13", "4.1", "4.2.7", "4.3.0", "4.3.1"])
def test_other_releases_accept_a_long_permission(tag):
    assert refusals(tag, permissions=permission("x" * 5000)) == []


def test_an_unknown_release_gives_only_a_warning():
    assert refusals("management", permissions=permission("x" * 2000)) == []
    assert [severity for severity, _ in refusals("management", permissions=permission("x" * 5000))] == ["warning"]


@pytest.mark.parametrize(
    "sections",
    [
        {"topic_permissions": {"user": "picker", "exchange": "topic", "write": "x" * 1025, "read": ".*"}},
        {"policies": {"name": "short", "pattern": "picks|" + "x" * 1019, "definition": {"max-length": 5}}},
    ],
    ids=["topic-permission", "policy"],
)
def test_other_patterns_have_the_same_limit(sections):
    assert ["1,025 bytes" in message for _, message in refusals("4.3.6", **sections)] == [True]
    assert refusals("4.3.8", **sections) == []


@pytest.mark.parametrize(
    ("tag", "source", "key", "count"),
    [
        ("4.3.5", "topic", "#.a.#.b.#", 1),
        ("4.4.0", "amq.topic", "#.#.#", 1),
        ("4.3.4", "topic", "#.a.#.b.#", 0),
        ("4.3.5", "topic", "#.a#.#.*.*", 0),
        ("4.3.5", "fanout", "#.a.#.b.#", 0),
    ],
)
def test_a_key_of_a_topic_exchange_has_at_most_two_hashes(tag, source, key, count):
    binding = {"source": source, "destination": "picks", "destination_type": "queue", "routing_key": key}
    assert len(refusals(tag, bindings=binding)) == count


@pytest.mark.parametrize(
    ("component", "value", "refusing", "accepting"),
    [
        ("federation-upstream", {"uri": "amqp://far", "queue-type": "quorum"}, "3.13.0", "3.13.1"),
        ("federation-upstream", {"uri": "amqp://far", "max-hops": 32768}, "4.3.7", "4.3.6"),
        (
            "shovel",
            {"src-uri": "amqp://", "src-queue": "picks", "src-predeclared": True, "dest-uri": "amqp://far"},
            "3.13",
            "4.0.0",
        ),
    ],
)
def test_a_link_has_only_the_values_of_its_release(component, value, refusing, accepting):
    parameter = {"component": component, "name": "far", "value": value}
    assert [severity for severity, _ in refusals(refusing, parameters=parameter)] == ["error"]
    assert refusals(accepting, parameters=parameter) == []


@pytest.mark.parametrize("part", ["(a|a)", "(a)?", ".*", "(a+)+", "(?P<x>a|a)(?P=x)*"])
def test_a_long_pattern_with_many_ways_to_match_is_not_run(part):
    assert safe_pattern("x" * 1000 + part * 40) is None

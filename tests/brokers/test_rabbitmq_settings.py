"""A real RabbitMQ 4 confirms the outcomes that `tests/readers/products/rabbitmq/test_checks.py` expects."""

import json
import time
from collections import Counter
from urllib.error import HTTPError

import pytest

from momlint.readers.products.rabbitmq.objects.store import REQUIRED
from tests.brokers.rabbitmq import server
from tests.brokers.rabbitmq_clients import compare, compare_mqtt
from tests.readers.products.rabbitmq.scenarios import (
    MIXED_POLICIES,
    OPTIONAL,
    REFUSED,
    RETRIES,
    SCENARIOS,
    STATIC,
    document,
    lacking,
    mixed_policy,
    queue_chain,
)
from tests.support.budget import seeds
from tests.support.timing import stretched

pytestmark = pytest.mark.slow
#: Two messages that produce this many copies are in a loop.
MANY = 20


@pytest.fixture(scope="module")
def rabbit(tmp_path_factory):
    with server(tmp_path_factory.mktemp("rabbitmq"), advanced=STATIC) as started:
        if started.ask("GET", "overview")["rabbitmq_version"].startswith("3."):
            pytest.skip("RabbitMQ 4 is not the first on PATH")
        yield started


def wait_for(condition):
    deadline = time.monotonic() + stretched(60)
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.1)


def running(rabbit, path):
    return sum((link.get("state") or link["status"]) == "running" for link in rabbit.ask("GET", path))


def received(rabbit, vhost, queue, expected):
    """Wait for the expected number of messages and briefly for more. Return up to `MANY` payloads."""
    request = {"count": MANY, "ackmode": "ack_requeue_true", "encoding": "auto"}
    path = f"queues/{vhost}/{queue}/get"
    wait_for(lambda: len(rabbit.ask("POST", path, request)) >= expected)
    time.sleep(0.3)
    return [message["payload"] for message in rabbit.ask("POST", path, request)]


def test_static_shovels(rabbit):
    wait_for(lambda: running(rabbit, "shovels") == 2)
    for key in ("b.1", "a.1"):
        rabbit.publish("%2F", "amq.topic", key, key)
    assert received(rabbit, "%2F", "static", 1) == ["a.1"]


def test_refused_definitions(rabbit):
    rabbit.load(json.loads(document("refusing")))
    for _, sections in REFUSED.values():
        with pytest.raises(HTTPError, match="400") as refusal:
            rabbit.load(json.loads(document("refusing", **sections)))
        refusal.value.close()


def test_required_keys(rabbit):
    for section, key in OPTIONAL:
        rabbit.ask("POST", "definitions", lacking("keys", section, key))
    for section, key in ((section, key) for section, keys in REQUIRED.items() for key in keys):
        # An import skips some objects that exist, so each needs a new virtual host and user.
        with pytest.raises(HTTPError, match=r"[45]00") as refusal:
            rabbit.ask("POST", "definitions", lacking(f"{section}-{key}", section, key))
        refusal.value.close()


@pytest.mark.parametrize("name", RETRIES)
def test_copies_after_a_rejection(rabbit, name):
    (own, others), sections = RETRIES[name]
    rabbit.load(json.loads(document(name, **sections)))
    try:
        rabbit.publish(name, "x", "a.1", "a.1")
        rejection = {"count": 1, "ackmode": "reject_requeue_false", "encoding": "auto"}
        wait_for(lambda: rabbit.ask("POST", f"queues/{name}/q/get", rejection))
        assert len(received(rabbit, name, "q", own - 1)) == own - 1
        assert len(received(rabbit, name, "out", others)) == others
    finally:
        rabbit.ask("DELETE", f"vhosts/{name}")


@pytest.mark.parametrize(("kind", "more", "is_ignored"), MIXED_POLICIES)
def test_a_queue_ignores_a_policy_with_a_key_of_another_type(rabbit, kind, more, is_ignored):
    name = "-".join((kind, *more))
    rabbit.load(json.loads(mixed_policy(name, kind, more)))
    try:
        rabbit.publish(name, "amq.default", "q", "a")
        rejection = {"count": 1, "ackmode": "reject_requeue_false", "encoding": "auto"}
        wait_for(lambda: rabbit.ask("POST", f"queues/{name}/q/get", rejection))
        assert len(received(rabbit, name, "out", int(not is_ignored))) == (not is_ignored)
    finally:
        rabbit.ask("DELETE", f"vhosts/{name}")


@pytest.mark.parametrize("name", SCENARIOS)
def test_copies(rabbit, name):
    _, copies, sections = SCENARIOS[name]
    expected = MANY if copies is None else copies
    rabbit.load(json.loads(document(name, **sections)))
    try:
        wait_for(lambda: running(rabbit, f"shovels/{name}") == len(sections.get("parameters", ())))
        for key in ("a.1", "a.2"):
            rabbit.publish(name, "x", key, key)
        assert len(received(rabbit, name, "out", expected)) == expected
    finally:
        rabbit.ask("DELETE", f"vhosts/{name}")


def test_a_federated_queue_does_not_pull_for_another_federation_link(rabbit):
    def consume(vhost):
        uri = f"amqp:///{vhost}"
        value = {"src-uri": uri, "dest-uri": uri, "src-queue": "q", "dest-queue": "out"}
        rabbit.ask("PUT", f"parameters/shovel/{vhost}/consumer", {"value": value})
        wait_for(lambda: running(rabbit, f"shovels/{vhost}") == 1)

    rabbit.load(queue_chain())
    wait_for(lambda: running(rabbit, "federation-links") == 2)
    consume("c")
    for vhost in "ab":
        rabbit.publish(vhost, "amq.default", "q", vhost)
    assert received(rabbit, "c", "out", 1) == ["b"]
    consume("b")
    assert received(rabbit, "b", "out", 1) == ["a"]


def test_random_clients_and_permissions(rabbit, tmp_path, monkeypatch):
    """Run with ``-s`` to see the number of each outcome."""
    monkeypatch.chdir(tmp_path)
    outcomes = sum((compare(rabbit, seed) for seed in seeds(10)), Counter())
    print(dict(sorted(outcomes.items())))
    assert outcomes.keys() >= {"connection refused", "name missing", "name permitted", "name refused", "readable equal"}


def test_topic_permissions_of_mqtt_clients(rabbit, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    cases = [("writes", "eu/new"), ("writes", "us/new"), ("reads", "us/+"), ("reads", "us/new"), ("reads", "eu/#")]
    assert compare_mqtt(rabbit, cases) == [True, False, True, False, False]

"""Tests that a RabbitMQ node meets `start` only if its settings, plugins and definitions are known to be safe."""

import pytest

from tests.readers.products.rabbitmq.hops import (
    LOAD,
    URI,
    definitions,
    deploy,
    parameters,
    queues,
    reasons,
    shovel,
    standing,
)
from tests.support.repositories import run, write

PATH = "definitions.local.path = /etc/rabbitmq/definitions.json\n"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        ("heartbeat = 30\nlog.console = true\nloopback_users.guest = false\nlisteners.tcp.default = 5672\n", "met"),
        (f"{PATH}definitions.import_backend = local_filesystem\n", "met"),
        ("auth_backends.1 = ldap\n", "assumed"),
        ("listeners.tcp.a = 5672\nlisteners.tcp.b = 5672\n", "assumed"),
        ("definitions.skip_if_unchanged = true\n", "broken"),
    ],
)
@pytest.mark.slow
def test_settings(settings, expected):
    deploy(settings=LOAD + settings)
    assert standing("start") == expected
    assert reasons() == (["no-import-backend"] if expected == "broken" else [])


@pytest.mark.parametrize(
    ("line", "reason"),
    [
        ("heartbeat = 3o", "setting-value-refused"),
        ("heartbeat 30", "line-is-no-setting"),
        ("heartbeet = 30", "unknown-setting-refused"),
    ],
)
@pytest.mark.slow
def test_a_refused_line(line, reason):
    deploy(settings=f"{LOAD}{line}\n")
    assert standing("start") != "met"
    assert reasons() == [reason]


def test_a_missing_back_end_is_assumed_on_an_older_release():
    deploy(settings=LOAD + PATH, hub={"image": "rabbitmq:3.12"})
    assert standing("start") == "assumed"


def test_a_similar_name_does_not_enable_a_plugin():
    deploy(edge={"environment": {"RABBITMQ_ENABLED_PLUGINS": "rabbbitmq_shovel"}})
    assert reasons() == ["plugin-disabled"]


@pytest.mark.parametrize(
    ("sections", "expected"),
    [
        (queues(queue_type="quorum", message_ttl=1000), "met"),
        (queues(message_ttl="1000"), "assumed"),
        (parameters("vhost-limits", {"max-queues": 1}), "assumed"),
        (parameters("vhost-limits", {"max-queues": -1}), "met"),
        ({"policies": [{"vhost": "/", "name": "p", "pattern": "q", "definition": {"overflow": "drop"}}]}, "assumed"),
        (parameters("federation-upstream-set", []), "assumed"),
    ],
)
def test_definitions(sections, expected):
    deploy(**sections)
    assert standing("start") == expected


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        ({"ack-mode": "on-connfirm"}, ["import-fails"]),
        ({"ack-mode": "ACK_MODE"}, []),
        ({"reconnect-delay": "5"}, ["import-fails"]),
        ({"reconnect-delay": 0.5}, []),
        ({"src-uri": "amqp:///"}, ["empty-virtual-host"]),
        ({"src-uri": "amqp:///%2f"}, []),
    ],
)
def test_the_values_of_a_shovel(change, expected):
    deploy()
    write({"edge/definitions.json": definitions(**parameters("shovel", shovel(URI) | change))})
    assert reasons() == expected


def test_an_upstream_that_expires_at_once():
    plugins = {"environment": {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_federation"}}
    exchanges = [{"vhost": "/", "name": "sales", "type": "topic", "durable": True}]
    policy = {"vhost": "/", "name": "pull", "pattern": "^sales$", "definition": {"federation-upstream": "p"}}
    upstream = parameters("federation-upstream", {"uri": URI, "expires": 0})
    deploy(hub=plugins, edge=plugins, exchanges=exchanges)
    write({"edge/definitions.json": definitions(exchanges=exchanges, policies=[policy], **upstream)})
    assert reasons() == ["upstream-expires-at-once"]


@pytest.mark.parametrize("form", ["text", "json"])
def test_an_assumed_setting_shows_no_secret(form):
    deploy(settings=f"{LOAD}default_users.k7name.password = k7secret\n")
    output = run("why", ".", "--from", "edge", "--to", "hub", "--topic", "amq.topic.a", "--format", form)[1]
    assert "default_users" in output
    assert "k7" not in output

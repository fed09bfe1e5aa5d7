"""Tests the hop facts of RabbitMQ: listeners, users, plugins, the loading of definitions and refused declarations."""

import base64
import hashlib
import json

import pytest
import yaml

from tests.readers.checks.hops.chains import standings
from tests.readers.products.rabbitmq.hops import (
    LOAD,
    URI,
    USER,
    definitions,
    deploy,
    node,
    parameters,
    queues,
    reasons,
    shovel,
    standing,
)
from tests.support.repositories import check, run, write

TLS = "listeners.ssl.default = 5671\n"
MUTUAL_TLS = f"{TLS}ssl_options.verify = verify_peer\nssl_options.fail_if_no_peer_cert = true\n"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def hashed(algorithm, password, stated=None):
    salt = b"\x01\x02\x03\x04"
    text = base64.b64encode(salt + hashlib.new(algorithm, salt + password.encode()).digest()).decode()
    name = f"rabbit_password_hashing_{stated or algorithm}"
    return {"name": "k7user", "password_hash": text, "hashing_algorithm": name, "tags": []}


@pytest.mark.slow
def test_a_complete_deployment_meets_every_condition():
    deploy()
    assert reasons() == []
    assert set(standings("edge", "hub").values()) == {"met"}


@pytest.mark.parametrize(
    ("uri", "settings", "expected"),
    [
        (URI, "listeners.tcp.local = 127.0.0.1:5672\n", "broken"),
        (URI, "listeners.tcp.all = 0.0.0.0:5672\n", "met"),
        (URI, f"listeners.tcp = none\n{TLS}", "broken"),
        (URI, "listeners.tcp.default = 5673\n", "broken"),
        (f"{URI}:5673", "listeners.tcp.default = 5673\n", "met"),
        (f"{URI}:5671", TLS, "broken"),
        (f"{URI}:1883", "", "broken"),
        (URI.replace("amqp", "amqps"), "", "broken"),
        (URI.replace("amqp", "amqps"), TLS, "assumed"),
        (URI.replace("amqp", "amqps"), MUTUAL_TLS, "broken"),
        (URI.replace("amqp", "amqps") + "?certfile=/etc/ssl/a.pem", MUTUAL_TLS, "assumed"),
    ],
)
def test_listeners(uri, settings, expected):
    deploy(uri, LOAD + settings, hub={"environment": {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_mqtt"}})
    assert standing("connect") == expected


@pytest.mark.parametrize(
    ("uri", "user", "expected"),
    [
        (URI, hashed("sha256", "k7right"), "met"),
        (URI, hashed("sha512", "k7right"), "met"),
        (URI, hashed("md5", "k7right"), "met"),
        (URI, hashed("sha256", "k7other"), "broken"),
        (URI, hashed("sha256", "k7right", stated="sha512"), "broken"),
        (URI, USER | {"password": "k7other"}, "broken"),
        (URI, USER | {"limits": {"max-channels": 0}}, "broken"),
        ("amqp://k7user:k7%2Fright@hub", USER | {"password": "k7/right"}, "met"),
        ("amqp://k7other:k7right@hub", USER, "broken"),
        ("amqp://hub", USER, "broken"),
        ("amqp://hub", USER | {"name": "guest", "password": "guest"}, "met"),
        ("amqp://k7user:CHANGEME@hub", USER, "assumed"),
        ("amqp://hub?auth_mechanism=external", USER, "assumed"),
    ],
)
def test_users_of_definitions(uri, user, expected):
    deploy(uri, users=[user])
    assert standing("login") == expected


@pytest.mark.parametrize(
    ("uri", "settings", "hub", "expected"),
    [
        ("amqp://hub", "", {}, "met"),
        ("amqp://hub", "default_pass = k7other\n", {}, "broken"),
        (URI, "", {}, "broken"),
        (URI, "default_user = k7user\ndefault_pass = k7right\n", {}, "met"),
        (URI, "", {"environment": {"RABBITMQ_DEFAULT_USER": "k7user", "RABBITMQ_DEFAULT_PASS": "k7other"}}, "broken"),
        (URI, "default_user = k7user\n", {"environment": {"RABBITMQ_DEFAULT_PASS": "${P:-k7other}"}}, "assumed"),
        ("amqp://k7other:k7@hub", f"{LOAD}auth_backends.1 = ldap\n", {}, "assumed"),
        ("amqp://k7other:k7@hub", LOAD, {"image": "example/rabbitmq"}, "assumed"),
        (URI, f"{LOAD}loopback_users.k7user = true\n", {}, "broken"),
    ],
)
def test_default_users_and_other_back_ends(uri, settings, hub, expected):
    deploy(uri, settings, hub=hub)
    assert standing("login") == expected


@pytest.mark.parametrize(
    ("command", "expected"),
    [
        ("docker compose exec hub rabbitmqctl add_user k7late k7right", "met"),
        ("docker compose exec hub rabbitmqctl add_user k7late k7other", "broken"),
        ("docker compose exec hub rabbitmqctl add_user k7other k7right", "broken"),
        ('docker compose exec hub rabbitmqctl add_user "$1" k7other', "assumed"),
        ('docker exec "$1" rabbitmqctl add_user k7late k7other', "assumed"),
        ("docker compose exec hub rabbitmqadmin declare user name=k7late password=k7right tags=", "met"),
        ("""curl -X PUT http://hub:15672/api/users/k7late -d '{"password": "k7right", "tags": ""}'""", "met"),
    ],
)
@pytest.mark.slow
def test_users_of_scripts(command, expected):
    deploy("amqp://k7late:k7right@hub")
    write({"users.sh": f"#!/bin/sh\n{command}\n"})
    assert standing("login") == expected
    assert check().summary.deployments == 1


@pytest.mark.parametrize("form", ["text", "json"])
@pytest.mark.parametrize("user", [hashed("sha256", "k7other"), USER | {"password": "k7other"}])
def test_a_refused_login_shows_no_secret(user, form):
    deploy(users=[user])
    output = run("check", ".", "--engine", "graph", "--format", form)[1]
    assert "MOM808" in output
    assert not any(secret in output for secret in ("k7", user.get("password_hash", "k7")))


@pytest.mark.parametrize(
    ("edge", "expected"),
    [
        ({"environment": {}}, "broken"),
        ({"environment": {"RABBITMQ_PLUGINS": "rabbitmq_shovel"}}, "broken"),  # Only the Bitnami image reads it.
        ({"environment": {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_shovel_management"}}, "met"),
        ({"environment": {}, "image": "example/rabbitmq"}, "assumed"),
        ({"environment": {}, "env_file": "missing.env"}, "assumed"),
        ({"environment": {}, "command": ["sh", "-c", "rabbitmq-plugins enable $$P; rabbitmq-server"]}, "assumed"),
    ],
)
def test_the_plugin_of_a_link(edge, expected):
    deploy(edge=edge)
    assert standing("start") == expected


@pytest.mark.parametrize(("plugin", "expected"), [("shovel", []), ("top", ["plugin-disabled"])])
def test_a_script_enables_a_plugin(plugin, expected):
    write({"compose.yaml": "services: {edge: {image: rabbitmq}, hub: {image: rabbitmq}}"})
    write({"plugins.sh": f"docker compose exec edge rabbitmq-plugins enable rabbitmq_{plugin}\n"})
    value = json.dumps(shovel("amqp://hub"))
    write({"link.sh": f"docker compose exec edge rabbitmqctl set_parameter shovel up '{value}'\n"})
    assert reasons() == expected


@pytest.mark.parametrize(
    ("plugins", "tls", "expected"),
    [
        (["rabbitmq_shovel"], {}, []),
        ([], {}, ["plugin-disabled"]),
        (["rabbitmq_shovel"], {"secretName": "s", "disableNonTLSListeners": True}, ["no-listener"]),
    ],
)
def test_the_operator(plugins, tls, expected):
    def resource(kind, name, /, **spec):
        return {"apiVersion": "rabbitmq.com/v1beta1", "kind": kind, "metadata": {"name": name}, "spec": spec}

    uris = {"srcUri": "amqp://", "destUri": URI}
    ends = {"srcQueue": "a", "destQueue": "b", "uriSecret": {"name": "uris"}}
    documents = [
        resource("RabbitmqCluster", "edge", rabbitmq={"additionalPlugins": plugins}),
        resource("RabbitmqCluster", "hub", tls=tls),
        {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "uris"}, "stringData": uris},
        resource("Shovel", "up", name="up", rabbitmqClusterReference={"name": "edge"}, **ends),
    ]
    write({"k8s.yaml": yaml.safe_dump_all(documents)})
    assert reasons() == expected


@pytest.mark.parametrize(
    ("image", "settings", "expected"),
    [
        ("rabbitmq:4.2", "", ["definitions-not-loaded"]),
        ("rabbitmq:3.8-management", "", []),
        ("example/rabbitmq", "", []),
        ("rabbitmq:4.2", LOAD, []),
        ("rabbitmq:4.2", f"management.{LOAD}", ["definitions-need-management"]),
        ("rabbitmq:4.2-management", f"management.{LOAD}", []),
        ("rabbitmq:4.2", f"{LOAD}ssl_options.certfile = /certs/a.pem\n", ["needed-file-missing"]),
        ("rabbitmq:4.2", "load_definitions = /data/definitions.json\n", ["needed-file-missing"]),
    ],
)
def test_the_node_loads_its_files(image, settings, expected):
    service = node("hub", {"rabbitmq.conf": settings, "definitions.json": definitions()}, image=image)
    write({"compose.yaml": yaml.safe_dump({"services": {"hub": service}})})
    assert reasons() == expected


def test_a_shovel_to_an_internal_exchange():
    deploy(exchanges=[{"vhost": "/", "name": "amq.topic", "type": "topic", "internal": True}])
    assert standing("accept") == "broken"


BINDING = {"vhost": "/", "source": "amq.topic", "destination": "q", "destination_type": "queue", "routing_key": "#"}
REFUSED = ["declaration-refused"]


@pytest.mark.parametrize(
    ("sections", "expected"),
    [
        (queues(max_age="1D"), REFUSED),
        (queues(max_age="1D", queue_type="stream"), []),
        (queues(queue_type="quorum", queue_mode="lazy"), REFUSED),
        (queues(dead_letter_routing_key="k"), REFUSED),
        (queues(expires=0), REFUSED),
        (parameters("operator_policy", {"pattern": "q", "definition": {"dead-letter-exchange": "x"}}), REFUSED),
        (parameters("vhost-limits", {"max-connections": 0}), ["no-connections-allowed"]),
        (queues(queue_type="Classic"), REFUSED),
        ({"exchanges": [{"vhost": "/", "name": "x", "type": "tocic"}]}, REFUSED),
        ({"policies": [{"vhost": "/", "name": "p", "pattern": "q", "definition": {}}]}, REFUSED),
        ({"users": []}, ["import-fails"]),
        ({"users": [{"name": "k7user", "password_hash": "k7!", "tags": []}]}, ["import-fails"]),
        ({"vhosts": [], **queues()}, ["import-fails"]),
        ({"bindings": [BINDING]}, ["undeclared-binding-end"]),
    ],
)
def test_definitions_that_stop_the_node(sections, expected):
    text = json.dumps(json.loads(definitions()) | sections, indent=1)
    service = node("hub", {"rabbitmq.conf": LOAD, "definitions.json": text})
    write({"compose.yaml": yaml.safe_dump({"services": {"hub": service}})})
    assert reasons() == expected


@pytest.mark.parametrize(
    ("plugin", "login", "expected"),
    [
        ("mqtt", "remote_username k7user\nremote_password k7right\n", (False, "met")),
        ("mqtt", "remote_username /:k7user\nremote_password k7other\n", (False, "broken")),
        ("mqtt", "", (False, "broken")),
        ("top", "remote_username k7user\nremote_password k7right\n", (True, "met")),
    ],
)
def test_an_mqtt_bridge(plugin, login, expected):
    files = {"rabbitmq.conf": LOAD, "definitions.json": definitions()}
    hub = node("hub", files, environment={"RABBITMQ_ENABLED_PLUGINS": f"rabbitmq_{plugin}"})
    edge = {"image": "eclipse-mosquitto:2", "volumes": ["./edge.conf:/mosquitto/config/mosquitto.conf"]}
    write({"edge.conf": f"listener 1883\nconnection up\naddress hub:1883\ntry_private false\n{login}topic a/# out\n"})
    write({"compose.yaml": yaml.safe_dump({"services": {"hub": hub, "edge": edge}})})
    found = standings("edge", "hub")
    assert (found["connect"] == "broken", found["login"]) == expected


@pytest.mark.slow
def test_an_unfederated_exchange_leads_to_the_policy():
    exchanges = [{"vhost": "/", "name": name, "type": "topic", "durable": True} for name in ("sales", "refunds")]
    policy = {"vhost": "/", "name": "pull", "pattern": "^sales$", "definition": {"federation-upstream": "p"}}
    links = parameters("federation-upstream", {"uri": "amqp://hub"}) | {"policies": [policy]}
    write({"hub.json": definitions(exchanges=exchanges), "edge.json": definitions(exchanges=exchanges, **links)})
    brokers = {name: {"config": f"{name}.json"} for name in ("hub", "edge")}
    topics = {"refunds.#": {"publishers": ["hub"], "subscribers": ["edge"]}}
    write({"net.mom.yaml": yaml.safe_dump({"momlint": 1, "brokers": brokers, "topics": topics}, sort_keys=False)})
    assert '"pattern": "^sales$"' in run("check", "net.mom.yaml", "--engine", "graph")[1]
    assert "policy `pull`" in run("why", "net.mom.yaml", "--from", "hub", "--to", "edge", "--topic", "refunds.a")[1]

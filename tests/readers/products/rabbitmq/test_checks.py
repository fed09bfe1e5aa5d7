"""Tests the checks inside one RabbitMQ broker, static shovels, versions and queue delivery."""

import json
import random
import re

import pytest

from momlint.readers.products.rabbitmq.syntax import erlang_syntax
from momlint.readers.products.rabbitmq.syntax.patterns import example_names
from tests.readers.products.memory_files import read_bytes
from tests.readers.products.rabbitmq.definitions import binding, queue
from tests.readers.products.rabbitmq.scenarios import (
    REFUSED,
    SCENARIOS,
    STATIC,
    document,
    expiring,
    for_queues,
    local,
    queue_chain,
)
from tests.readers.products.rabbitmq.static_shovels import LOOPING
from tests.support.repositories import check, codes, run, verdict, write


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def found(files):
    write(files)
    report = check()
    assert not report.failures
    return {finding.code for finding in report.findings}


def compose(image, name):
    environment = {"RABBITMQ_ENABLED_PLUGINS": "rabbitmq_shovel"}
    if name == "definitions.json":
        environment["RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS"] = f'-rabbit load_definitions "/etc/rabbitmq/{name}"'
    service = {"image": image, "volumes": [f"./{name}:/etc/rabbitmq/{name}"], "environment": environment}
    return json.dumps({"services": {"bus": service}})


@pytest.mark.parametrize("name", REFUSED)
def test_refused_definitions(name):
    code, sections = REFUSED[name]
    assert found({"definitions.json": document("v", **sections)}) - {"MOM816"} == {code}


@pytest.mark.parametrize("name", SCENARIOS)
def test_scenario(name):
    assert found({"definitions.json": document("v", **SCENARIOS[name].sections)}) == SCENARIOS[name].codes


@pytest.mark.parametrize(
    ("export", "image", "expected"),
    [
        ("3.13.7", "rabbitmq:management", []),
        ("3.13.7", "rabbitmq:4.1-alpine", ["MOM813 error"]),
        ("", "docker.io/bitnami/rabbitmq:3.12", []),
        ("", "example/rabbitmq:1.0", ["MOM813 warning"]),
    ],
)
def test_mirroring_depends_on_the_version(export, image, expected):
    text = document("v", **REFUSED["mirroring"][1]).replace("4.2.5", export)
    write({"definitions.json": text, "compose.yaml": compose(image, "definitions.json")})
    report = check()
    assert codes(report) == expected
    assert all("assumes RabbitMQ 4" in finding.message for finding in report.findings)


@pytest.mark.parametrize(
    ("sections", "expected"),
    [
        ({"policies": [for_queues({"max-length": 1}, ".*"), for_queues({"expires": 1}, "^q$", 2)]}, set()),
        ({"policies": [for_queues({"shards-per-node": 2}, "x", 1, "exchanges")]}, {"MOM816"}),
        ({"queues": [queue("q", **{"dead-letter-exchange": "x"})]}, {"MOM814"}),
        ({"queues": [queue("q", **{"x-owner": "billing"})]}, set()),
        ({"parameters": [{"component": "Shovel", "name": "s", "value": {}}]}, {"MOM814"}),
    ],
)
def test_settings(sections, expected):
    assert found({"definitions.json": document("v", **sections)}) == expected


def test_a_repeated_key():
    assert found({"definitions.json": document("v").replace('"type"', '"type": "direct", "type"')}) == {"MOM103"}


def test_a_second_file_extends_the_definitions():
    whole = json.loads(document("v", **SCENARIOS["replay"].sections))
    shovels = json.dumps({"parameters": whole.pop("parameters")})
    assert found({"definitions.json": json.dumps(whole), "shovels.json": shovels}) == {"MOM801"}


@pytest.mark.parametrize(
    ("pattern", "names"),
    [
        (r"^(eu|us)\.", ["eu.x", "us.x"]),
        (r"^(?!amq\.).*", ["x"]),
        (r".*FED.*", ["FED"]),
        (r"^shop-\d{2}[_-]\w+$", ["shop-11_x"]),
        ("", ["x"]),
        ("^$", []),
    ],
)
def test_example_names(pattern, names):
    assert example_names(re.compile(pattern)) == names


@pytest.mark.parametrize(("key", "copies"), [("a.1", 1), ("b.1", 0)])
def test_static_shovels_forward_the_bound_keys(key, copies):
    write({"bus/advanced.config": STATIC})
    assert verdict(check()).startswith("Proved")
    _, output = run("trace", ".", "--from", "bus", "--topic", f"amq.topic.{key}", "--format", "json")
    deliveries = json.loads(output)["deliveries"]
    assert (
        sum(
            delivery["copies"]
            for delivery in deliveries
            if delivery["broker"] == "bus" and "static" in delivery["topic"]
        )
        == copies
    )


@pytest.mark.slow
def test_mounted_static_shovels_and_ignore_comments():
    assert found({"rabbitmq.config": LOOPING, "compose.yaml": compose("rabbitmq", "rabbitmq.config")}) == {"MOM801"}
    lines = LOOPING.splitlines()
    lines[check().findings[0].span.start.line - 1] += " %% momlint: ignore[MOM801]"
    assert found({"rabbitmq.config": "\n".join(lines)}) == set()


def test_static_shovels_do_not_show_passwords():
    text = LOOPING.replace('"amqp://"]},', '"amqp://u:hunter2@localhost"]},').replace("\n", " ").partition(".")[2]
    write({"advanced.config": text})
    code, output = run("check", ".", "--engine", "graph")
    assert (code, "hunter2" in output) == (1, False)


def test_erlang_limits(monkeypatch):
    deep = STATIC.replace("2.5", "[" * 10_000)
    assert "nested" in read_bytes("rabbitmq", deep.encode(), "advanced.config").problems[0].message
    monkeypatch.setattr(erlang_syntax, "MAX_TOKENS", 10)
    assert "10 tokens" in read_bytes("rabbitmq", STATIC.encode(), "advanced.config").problems[0].message


def test_truncated_erlang_is_reported():
    for end in random.Random(1).sample(range(60, len(STATIC) - 2), 50):
        broker = read_bytes("rabbitmq", STATIC[:end].encode(), "advanced.config")
        assert [problem.code for problem in broker.problems] == ["MOM816"]


@pytest.mark.parametrize(
    ("producer", "consumers", "expected"),
    [("a", "b", set()), ("a", "c", {"MOM803"}), ("a", "bc", set()), ("b", "a", {"MOM803"})],
)
@pytest.mark.parametrize("section", ["queues", "subscriptions"])
def test_federated_queue_delivery(section, producer, consumers, expected):
    manifest = {"momlint": 1, "brokers": {"r": {"config": "r.json"}}}
    if section == "queues":
        manifest["queues"] = {
            "q": {"producers": [f"r/{producer}"], "consumers": [f"r/{consumer}" for consumer in consumers]}
        }
    else:
        manifest["publications"] = [{"at": f"r/{producer}", "filter": "amq.default.q"}]
        manifest["subscriptions"] = [{"at": f"r/{consumer}", "filter": "amq.default.q"} for consumer in consumers]
    files = {"r.json": json.dumps(queue_chain()), "r.mom.yaml": json.dumps(manifest)}
    assert found(files) - {"MOM501", "MOM805"} == expected


def test_a_misnamed_upstream_queue():
    chain = queue_chain()
    chain["parameters"][0]["value"]["queue"] = "jobs"
    assert found({"definitions.json": json.dumps(chain)}) == {"MOM808"}


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16"])
def test_static_shovels_saved_on_windows(encoding):
    assert found({"advanced.config": LOOPING.replace("\n", "\r\n").encode(encoding)}) == {"MOM801"}


def test_a_second_copy_with_another_key_is_not_proved():
    text = document(
        "v",
        queues=[queue("q"), expiring("late", "", "q")],
        bindings=[binding("x", "q"), binding("x", "late")],
        parameters=[local(src_queue="q", dest_exchange="amq.topic")],
    )
    assert found({"definitions.json": text}) == {"MOM816"}


def static_shovel(name, source, target, key):
    return f"""{{{name}, [
      {{sources, [{{broker, "amqp://{source}"}}, {{declarations, [
        {{'exchange.declare', [{{exchange, <<"events">>}}, {{type, <<"topic">>}}]}},
        {{'queue.declare', [{{queue, <<"{name}">>}}]}},
        {{'queue.bind', [{{exchange, <<"events">>}}, {{queue, <<"{name}">>}}, {{routing_key, <<"{key}">>}}]}}]}}]}},
      {{destinations, [{{broker, "amqp://{target}"}}]}},
      {{queue, <<"{name}">>}}, {{publish_fields, [{{exchange, <<"events">>}}]}}]}}"""


@pytest.mark.parametrize("near", ["", "shop.example"])
@pytest.mark.parametrize(("key", "expected"), [("down.#", set()), ("#", {"MOM801"})])
def test_static_declarations_apply_on_an_external_broker(near, key, expected):
    shovels = f"{static_shovel('up', near, 'hub.example', 'up.#')}, {static_shovel('down', 'hub.example', near, key)}"
    assert found({"rabbitmq.config": f"[{{rabbitmq_shovel, [{{shovels, [{shovels}]}}]}}]."}) == expected


@pytest.mark.parametrize(("key", "expected"), [("a.b", set()), ("a.*", {"MOM806"})])
def test_definitions_without_exchanges_are_found(key, expected):
    bound = {"vhost": "/", "source": "amq.direct", "destination": "q", "destination_type": "queue", "routing_key": key}
    assert found({"mq.json": json.dumps({"queues": [{"vhost": "/", "name": "q"}], "bindings": [bound]})}) == expected


@pytest.mark.parametrize("uri", ["amqp://far.example", "amqp://other@FAR.example:5672/%2f", "amqps://far.example"])
@pytest.mark.parametrize(("key", "expected"), [("other", set()), ("fixed", {"MOM801"})])
def test_a_replaced_key_returns_from_an_external_broker(uri, key, expected):
    out = {"src-uri": "amqp://", "src-exchange": "amq.topic", "src-exchange-key": "#"}
    out |= {"dest-uri": "amqp://far.example", "dest-exchange": "x", "dest-exchange-key": "fixed"}
    back = {"src-uri": uri, "src-exchange": "x", "src-exchange-key": key}
    back |= {"dest-uri": "amqp://", "dest-exchange": "amq.topic"}
    shovels = [{"component": "shovel", "name": name, "value": value} for name, value in (("out", out), ("back", back))]
    assert found({"definitions.json": json.dumps({"parameters": shovels})}) == expected


@pytest.mark.parametrize(
    ("name", "text", "expected"),
    [
        ("rabbitmq.config", '[{rabbitmq_federation, [{upstream_sets, [{"s", [[{connection, "c"}]]}]}]}].', {"MOM816"}),
        ("rabbitmq.config", "[{rabbitmq_federation, [{upstream_sets, []}]}].", set()),
        ("app.properties", "rabbit.shovel.target-uri=amqp://user:hunter2@hub", {"MOM816"}),
        ("app.properties", "rabbit.uri=amqp://hub\nshovel.enabled=false", set()),
    ],
)
def test_links_without_a_reader(name, text, expected):
    assert found({name: text, "compose.yaml": compose("rabbitmq", name)}) == expected
    assert "hunter2" not in run("check", ".", "--engine", "graph")[1]


@pytest.mark.parametrize(("expiry", "expected"), [({"message-ttl": 10}, {"MOM801"}), ({}, set())])
def test_a_policy_dead_letters_a_queue_that_a_shovel_declares(expiry, expected):
    value = {"src-uri": "amqp://", "src-queue": "failed", "dest-uri": "amqp://", "dest-queue": "work"}
    back = {"dead-letter-exchange": "", "dead-letter-routing-key": "failed"}
    definitions = {
        "parameters": [{"component": "shovel", "name": "retry", "value": value}],
        "policies": [{"name": "p", "pattern": "^work$", "definition": back | expiry}],
    }
    assert found({"definitions.json": json.dumps(definitions)}) == expected


@pytest.mark.parametrize(("expiry", "expected"), [({"x-message-ttl": 10}, {"MOM801"}), ({}, set())])
def test_a_shovel_declares_its_queue_with_arguments(expiry, expected):
    value = {"src-uri": "amqp://", "src-queue": "failed", "dest-uri": "amqp://", "dest-queue": "work"}
    value["dest-queue-args"] = {"x-dead-letter-exchange": "", "x-dead-letter-routing-key": "failed", **expiry}
    shovel = {"component": "shovel", "name": "retry", "value": value}
    assert found({"definitions.json": json.dumps({"parameters": [shovel]})}) == expected

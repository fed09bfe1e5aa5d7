"""Tests the shovels that have an AMQP 1.0 end at Artemis."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.findings import Finding
from tests.readers.products.rabbitmq import clusters as rabbit_clusters
from tests.readers.products.rabbitmq.definitions import binding, definitions, exchange, queue, shovel
from tests.readers.products.shovelling import RABBIT
from tests.readers.products.told import told
from tests.support.checking import lint_files

ARTEMIS = """<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core"><name>jms</name>
<security-enabled>false</security-enabled>
<acceptors><acceptor name="amqp">tcp://0.0.0.0:5672?protocols=AMQP</acceptor></acceptors>
<addresses>
<address name="jobs"><anycast><queue name="jobs"/></anycast></address>
<address name="done"><anycast><queue name="done"/></anycast></address>
</addresses></core></configuration>
"""
TAKE = {"src_uri": "amqp://", "src_queue": "outbox"}
STATIC = """[{rabbitmq_shovel, [{shovels, [{back, [
  {source, [{protocol, amqp10}, {uris, ["amqp://jms"]}, {source_address, <<"jobs">>}]},
  {destination, [{protocol, amqp091}, {uris, ["amqp://"]},
                 {publish_fields, [{exchange, <<"orders">>}, {routing_key, <<"%s">>}]}]}
]}]}]}].
"""


def at_artemis(side: str, address: str, uri: object = "amqp://jms") -> dict[str, object]:
    return {f"{side}_protocol": "amqp10", f"{side}_uri": uri, f"{side}_address": address}


OUT = shovel("out", **TAKE, **at_artemis("dest", "jobs"))


def back(address: str = "jobs", name: str = "back", **target: str) -> dict[str, object]:
    return shovel(name, **at_artemis("src", address), **{"dest_uri": "amqp://", **target})


def findings(
    folder: Path, *shovels: dict[str, object], static: str = "[].", nodes: int = 1, **sections: object
) -> list[Finding]:
    """Check RabbitMQ beside Artemis. The queue `outbox` gets the keys ``eu.#`` of the exchange `orders`."""
    objects = {
        "exchanges": [exchange("orders")],
        "queues": [queue("outbox"), queue("inbox")],
        "bindings": [binding("orders", "outbox", "eu.#")],
    }
    names = [f"rabbit{number}" for number in range(nodes)]
    members = [
        f"cluster_formation.classic_config.nodes.{name[-1]} = rabbit@{name}\n" for name in names[: nodes * (nodes > 1)]
    ]
    files = {
        "definitions.json": definitions(parameters=shovels, **objects | sections),
        "rabbitmq.conf": "".join(["load_definitions = /etc/rabbitmq/definitions.json\n", *members]),
        "advanced.config": static,
    }
    node = {**RABBIT, "volumes": [f"./{name}:/etc/rabbitmq/{name}" for name in files]}
    mount = "./broker.xml:/var/lib/artemis-instance/etc-override/broker.xml"
    services = {
        **rabbit_clusters.members(node, names),
        "jms": {"image": "apache/activemq-artemis:2.40.0", "volumes": [mount]},
    }
    for name, text in {**files, "broker.xml": ARTEMIS, "compose.yaml": json.dumps({"services": services})}.items():
        (folder / name).write_text(text)
    # The queues are classic, so a cluster also gets the note that they stop with one node.
    return [finding for finding in told(folder, ["compose.yaml"]) if finding.code != "MOM505"]


def codes(found: list[Finding]) -> list[str]:
    return sorted(finding.code for finding in found)


@pytest.mark.parametrize("nodes", [1, 2])
@pytest.mark.parametrize(
    ("returning", "expected"),
    [
        (back(dest_queue="outbox"), ["MOM801"]),
        (back(dest_queue="inbox"), []),
        (back("done", dest_queue="outbox"), []),
        (back(dest_exchange="orders", dest_exchange_key="eu.again"), ["MOM801"]),
        (back(dest_exchange="orders", dest_exchange_key="us.again"), []),
        (back(dest_protocol="amqp10", dest_uri="amqp://rabbit0", dest_address="/exchanges/orders/eu"), ["MOM801"]),
    ],
)
@pytest.mark.slow
@pytest.mark.sample(4)
def test_a_round_trip(tmp_path: Path, returning: dict[str, object], expected: list[str], nodes: int) -> None:
    assert codes(findings(tmp_path, OUT, returning, nodes=nodes)) == expected


@pytest.mark.parametrize(("key", "expected"), [("eu.again", ["MOM801"]), ("us.again", [])])
@pytest.mark.slow
def test_a_static_shovel(tmp_path: Path, key: str, expected: list[str]) -> None:
    assert codes(findings(tmp_path, OUT, static=STATIC % key)) == expected


@pytest.mark.parametrize(("key", "expected"), [("eu.late", ["MOM801"]), ("us.late", [])])
@pytest.mark.slow
def test_a_loop_through_dead_lettering(tmp_path: Path, key: str, expected: list[str]) -> None:
    expiring = {"x-message-ttl": 10, "x-dead-letter-exchange": "orders", "x-dead-letter-routing-key": key}
    queues = [queue("outbox"), queue("inbox", **expiring), queue("other")]
    bindings = [binding("orders", "outbox", "eu.#"), binding("orders", "other", "us.#")]
    assert codes(findings(tmp_path, OUT, back(dest_queue="inbox"), queues=queues, bindings=bindings)) == expected


@pytest.mark.parametrize(("key", "expected"), [("eu.again", ["MOM801"]), ("us.again", [])])
@pytest.mark.slow
def test_a_loop_through_a_shovel_inside_rabbitmq(tmp_path: Path, key: str, expected: list[str]) -> None:
    inner = shovel("inner", src_uri="amqp://", src_queue="inbox", dest_uri="amqp://", dest_exchange="orders")
    inner["value"]["dest-exchange-key"] = key
    queues = [queue("outbox"), queue("inbox"), queue("other")]
    bindings = [binding("orders", "outbox", "eu.#"), binding("orders", "other", "us.#")]
    assert codes(findings(tmp_path, OUT, back(dest_queue="inbox"), inner, queues=queues, bindings=bindings)) == expected


@pytest.mark.parametrize(("target", "expected"), [("jobs", ["MOM801"]), ("done", [])])
@pytest.mark.slow
def test_a_shovel_with_both_ends_at_artemis(tmp_path: Path, target: str, expected: list[str]) -> None:
    assert codes(findings(tmp_path, shovel("s", **at_artemis("src", "jobs"), **at_artemis("dest", target)))) == expected


@pytest.mark.parametrize(
    "unmodelled",
    [
        back(dest_exchange="orders"),
        back(),
        back(dest_uri="amqp://far.example", dest_queue="jobs"),
        shovel("s", **TAKE, **at_artemis("dest", "jobs", "amqp://jms:5673")),
        shovel("s", **TAKE, **at_artemis("dest", "jobs", ["amqp://jms", "amqp://far.example"])),
        shovel("s", **TAKE, **at_artemis("dest", "jobs", ["amqp://jms", "amqp://rabbit0"])),
        shovel("s", **TAKE, **at_artemis("dest", "jobs", ["amqp://far.example", "amqp://jms"])),
    ],
)
@pytest.mark.slow
def test_a_shovel_that_is_not_modelled_is_a_gap(tmp_path: Path, unmodelled: dict[str, object]) -> None:
    assert codes(findings(tmp_path, unmodelled)) == ["MOM816"]


@pytest.mark.slow
def test_artemis_does_not_serve_the_default_protocol_of_shovels(tmp_path: Path) -> None:
    out = shovel("s", **TAKE, dest_uri="amqp://jms", dest_queue="jobs")
    assert codes(findings(tmp_path, out)) == ["MOM808", "MOM816"]


@pytest.mark.slow
def test_a_fallback_uri_to_the_same_broker(tmp_path: Path) -> None:
    out = shovel("out", **TAKE, **at_artemis("dest", "jobs", ["amqp://jms", "amqp://user@jms:5672"]))
    assert codes(findings(tmp_path, out, back(dest_queue="outbox"))) == ["MOM801"]


@pytest.mark.slow
def test_shovels_that_share_a_queue(tmp_path: Path) -> None:
    other = shovel("other", **TAKE, dest_uri="amqp://far.example", dest_queue="jobs")
    assert codes(findings(tmp_path, OUT, other)) == ["MOM818"]
    assert codes(findings(tmp_path, OUT, {**OUT, "name": "twin"})) == []


def test_a_declared_queue_may_travel_through_artemis(tmp_path: Path) -> None:
    """RabbitMQ alone does not connect the producer with the consumer, but that is no proof of a loss."""
    vhosts = [{"name": "/"}, {"name": "west"}]
    shovels = [OUT, back(dest_uri="amqp:///west", dest_queue="outbox")]
    (tmp_path / "east.json").write_text(definitions(vhosts=vhosts, queues=[queue("outbox")], parameters=shovels))
    (tmp_path / "broker.xml").write_text(ARTEMIS)
    (tmp_path / "momlint.yaml").write_text(
        "momlint: 1\nbrokers: {east: {config: east.json}, jms: {config: broker.xml, hosts: [jms]}}\n"
        "queues: {outbox: {producers: [east], consumers: [east/west]}}\n"
    )
    assert codes(lint_files([str(tmp_path / "momlint.yaml")], Options()).findings) == ["MOM816"]


@pytest.mark.slow
def test_a_loop_through_an_mqtt_bridge(tmp_path: Path) -> None:
    bridge = (
        'connection c\naddress rabbit:1883\ntopic # in 0 "" down/\nconnection d\naddress rabbit:1883\ntopic up/# out\n'
    )
    bindings = [binding("amq.topic", "outbox", "up.#")]
    manifest = (
        "momlint: 1\nbrokers:\n  rabbit: {config: rabbit.json, hosts: [rabbit]}\n"
        "  jms: {config: broker.xml, hosts: [jms]}\n  edge: {config: edge.conf}\n"
    )
    for key, expected in (("down.up.a", ["MOM801"]), ("down.other", [])):
        shovels = [OUT, back(dest_exchange="amq.topic", dest_exchange_key=key)]
        config = definitions(queues=[queue("outbox")], bindings=bindings, parameters=shovels)
        files = {"rabbit.json": config, "broker.xml": ARTEMIS, "edge.conf": bridge, "momlint.yaml": manifest}
        for name, text in files.items():
            (tmp_path / name).write_text(text)
        assert codes(lint_files([str(tmp_path / "momlint.yaml")], Options()).findings) == expected

"""Tests how RabbitMQ attaches the links of other products. The address rules are those of RabbitMQ 4.2.5's source."""

from __future__ import annotations

from dataclasses import replace

import pytest

from momlint.base.versions import parse_version
from momlint.model.network.addresses import read_address
from momlint.model.network.broker import Broker
from momlint.model.network.locations import TOP
from momlint.model.network.peers import Attachment, AttachmentRequest, Linked, ManifestSettings, Peers, Unattached
from momlint.model.network.protocols import Protocol
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.rabbitmq.links import link
from momlint.readers.products.reading import read_config
from momlint.source.files import File
from tests.readers.products.memory_files import MemoryFiles, read_bytes
from tests.readers.products.rabbitmq.definitions import binding, definitions, exchange, queue, shovel

EXPIRING = {"x-message-ttl": 10, "x-dead-letter-exchange": "dead", "x-dead-letter-routing-key": "late"}
SHOP = definitions(
    vhosts=[{"name": "/"}, {"name": "eu"}],
    exchanges=[
        exchange("orders", **{"alternate-exchange": "rest"}),
        exchange("rest", "fanout"),
        exchange("dead", "direct"),
        exchange("hidden") | {"internal": True},
    ],
    queues=[queue("new", **EXPIRING), queue("late"), queue("spare"), queue("log", **{"x-queue-type": "stream"})],
    bindings=[binding("orders", "new", "*.new"), binding("dead", "late", "late"), binding("rest", "spare", "")],
)


def client(
    protocol: Protocol, name: str, *, consumes: bool, uri: str = "amqp://rabbit", key: str = ""
) -> AttachmentRequest:
    return AttachmentRequest("", protocol, name, consumes, key, read_address(uri, TOP), 5672, "other", TOP)


def linked(config: str | Broker, *requests: AttachmentRequest) -> Linked:
    broker = read_bytes("rabbitmq", config.encode(), "rabbit.json") if isinstance(config, str) else config
    peers = Peers({broker.id: broker}, {}, {broker.id: "rabbit"}, ManifestSettings(), "amqp")
    return link([broker], replace(peers, requests=tuple(request._replace(broker=broker.id) for request in requests)))


def answers(config: str | Broker, *requests: AttachmentRequest) -> list[Attachment | Unattached]:
    by_client = {request[1:]: answer for request, answer in linked(config, *requests).attachments.items()}
    return [by_client[request[1:]] for request in requests]


def patterns(answer: Attachment | Unattached) -> list[str]:
    assert isinstance(answer, Attachment), answer
    return [f"not {entry.pattern}" if entry.denied else entry.pattern for entry in answer.filters]


def codes(config: str, *requests: AttachmentRequest) -> list[str]:
    return [problem.code for problem in linked(config, *requests).brokers[0].problems]


@pytest.mark.parametrize(
    ("protocol", "name", "topic"),
    [
        ("amqp10", "/queues/new", "amq.default.new.new"),
        ("amqp10", "/queues/a%20b", "amq.default.a b.a b"),
        ("amqp10", "/exchanges/orders/eu%2Fx.new", "orders.eu/x.new"),
        ("amqp10", "/exchanges/orders", "orders=%.%"),
        ("amqp10", "new", "amq.default.new.new"),
        ("amqp10", "a%20b", "amq.default.a%20b.a%20b"),
        ("amqp10", "/queue/new", "amq.default.new.new"),
        ("amqp10", "/amq/queue/new", "amq.default.new.new"),
        ("amqp10", "/exchange/orders/eu.new", "orders.eu.new"),
        ("amqp10", "/topic/a.*", "amq.topic.a.%2A"),
        ("amqp091", "/exchanges/orders/eu.new", "orders.eu.new"),
        ("amqp091", "/exchanges//new", "amq.default.new.new"),
        ("mqtt", "plant/a", "amq.topic.plant.a"),
    ],
)
def test_the_topic_of_a_producer(protocol: Protocol, name: str, topic: str) -> None:
    (answer,) = answers(SHOP, client(protocol, name, consumes=False))
    assert isinstance(answer, Attachment)
    assert answer.topic == topic


@pytest.mark.parametrize(
    ("protocol", "name", "kind", "expected"),
    [
        ("amqp10", "/queues/new", "queue", ["amq.default.new.#", "orders.*.new"]),
        ("amqp10", "late", "queue", ["amq.default.late.#", "dead.late", "orders.*.new", "amq.default.new.#"]),
        ("amqp10", "/queues/log", "stream", ["amq.default.log.#"]),
        ("amqp10", "/exchange/orders/eu.#", "topic", ["orders.eu.#"]),
        ("amqp10", "/exchange/orders", "topic", ["orders"]),
        ("amqp091", "/exchanges/orders/*.old", "topic", ["orders.*.old"]),
        ("amqp091", "/exchanges/rest/ignored", "topic", ["rest.#", "not orders.*.new", "orders.#"]),
        ("mqtt", "plant/+/#", "topic", ["amq.topic.plant.*.#"]),
    ],
)
def test_the_topics_of_a_consumer(protocol: Protocol, name: str, kind: str, expected: list[str]) -> None:
    (answer,) = answers(SHOP, client(protocol, name, consumes=True))
    assert patterns(answer) == expected
    assert answer.destination.kind == kind


def test_a_consumer_takes_only_its_own_keys_from_the_alternate_exchange() -> None:
    bound = client("amqp091", "/exchanges/orders/eu.#", consumes=True)
    _, spare = answers(SHOP, bound, client("amqp091", "/queues/spare", consumes=True))
    assert patterns(spare) == ["amq.default.spare.#", "not orders.*.new", "not orders.eu.#", "orders.#", "rest.#"]


def test_a_consumer_gets_the_empty_key_of_a_producer() -> None:
    producer, consumer = answers(
        SHOP, client("amqp10", "/exchanges/rest", consumes=False), client("amqp10", "spare", consumes=True)
    )
    assert producer.topic == "rest=%.%"
    assert "rest=%.#" in patterns(consumer)


@pytest.mark.parametrize(
    ("protocol", "name", "consumes", "reason"),
    [
        ("amqp10", "/exchanges/orders/a", True, "refuses"),
        ("amqp10", "/exchanges/orders/a/b", False, "refuses"),
        ("amqp10", "/exchanges/amq.default/new", False, "refuses"),
        ("amqp10", "/exchange/orders", False, "no routing key"),
        ("amqp10", "topic://orders", True, "does not know"),
        ("amqp10", "/exchanges/absent/a", False, "does not declare"),
        ("amqp10", "/exchanges/hidden/a", False, "internal"),
        ("amqp091", "/exchanges//new", True, "default exchange"),
        ("mqtt", "a.b", False, "does not model"),
        ("mqtt", "$share/group/a", True, "does not model"),
        ("nats", "a", True, "does not accept"),
    ],
)
def test_a_name_that_does_not_attach(protocol: Protocol, name: str, consumes: bool, reason: str) -> None:
    (answer,) = answers(SHOP, client(protocol, name, consumes=consumes))
    assert isinstance(answer, Unattached)
    assert reason in answer.reason


def test_the_second_address_format_needs_version_4() -> None:
    file = File("rabbit.json", SHOP.encode())
    context = ReaderContext("rabbit", MemoryFiles({}), {}, version=parse_version("3.13", "the image"))
    requests = [client("amqp10", name, consumes=True) for name in ("/queues/new", "/amq/queue/new")]
    kinds = [type(answer) for answer in answers(read_config("rabbitmq", file, context), *requests)]
    assert kinds == [Unattached, Attachment]


@pytest.mark.parametrize(
    ("protocol", "uri", "key", "expected"),
    [
        ("amqp091", "amqp://rabbit/eu", "", "eu"),
        ("amqp091", "amqp://rabbit/%2F", "", ""),
        ("amqp091", "amqp://rabbit/us", "", None),
        ("amqp10", "amqp://rabbit/eu", "", ""),
        ("amqp10", "amqp://rabbit", "vhost:eu", "eu"),
    ],
)
def test_the_virtual_host_of_a_client(protocol: Protocol, uri: str, key: str, expected: str | None) -> None:
    (answer,) = answers(SHOP, client(protocol, "/queues/new", consumes=True, uri=uri, key=key))
    assert (answer.destination.node.key if isinstance(answer, Attachment) else None) == expected


@pytest.mark.parametrize(("dead", "name"), [("dead", "/exchanges/dead/late"), ("", "/queues/late")])
def test_a_consumer_receives_dead_lettered_messages(dead: str, name: str) -> None:
    config = definitions(
        exchanges=[exchange("dead", "direct")],
        queues=[queue("new", **EXPIRING | {"x-dead-letter-exchange": dead})],
        bindings=[],
    )
    assert codes(config) == ["MOM811"]
    assert codes(config, client("amqp091", name, consumes=True)) == []


def test_a_producer_can_use_a_key_that_looks_like_a_pattern() -> None:
    config = definitions(exchanges=[exchange("x", "direct")], queues=[queue("q")], bindings=[binding("x", "q", "a.*")])
    assert codes(config) == ["MOM806"]
    assert codes(config, client("amqp091", "/exchanges/x/a.*", consumes=False)) == []


def test_a_consumer_competes_with_a_shovel() -> None:
    moved = shovel("s", src_uri="amqp://", src_queue="q", dest_uri="amqp://far.example", dest_queue="q")
    config = definitions(queues=[queue("q")], parameters=[moved])
    assert codes(config, client("amqp10", "/queues/q", consumes=False)) == []
    assert codes(config, client("amqp10", "/queues/q", consumes=True)) == ["MOM816"]

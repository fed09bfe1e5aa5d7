"""Queues as subscribers in `topics`, and the brokers that only model a product's internal steps."""

import json

import pytest

import momlint
from tests.prove.bridged.federations import federated, rabbit
from tests.support.repositories import check, mosquitto, run, verdict, write


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def checked(files, topics):
    brokers = ", ".join(f"{name.partition('.')[0]}: {{config: {name}}}" for name in files)
    write(files | {"topology.yaml": f"momlint: 1\nbrokers: {{{brokers}}}\ntopics: {{{topics}}}\n"})
    return check("topology.yaml", ignore=["MOM501", "MOM805"])


def reasons(report):
    return [finding.reason for finding in report.findings]


@pytest.mark.parametrize(
    ("key", "queue", "expected"),
    [
        ("orders.order.#", "billing", []),
        ("orders.#", "billing", ["queue-not-bound"]),
        ("orders.order.#", "biling", ["queue-not-declared"]),
    ],
)
def test_a_single_rabbitmq_routes_through_its_bindings(key, queue, expected):
    report = checked(
        {"us.json": rabbit()}, f'"{key}": {{publishers: [us], subscribers: [{{broker: us, queue: {queue}}}]}}'
    )
    assert reasons(report) == expected
    assert report.summary.complete


@pytest.mark.parametrize(("pattern", "expected"), [("^orders$", []), ("^amq.topic$", ["MOM803"])])
@pytest.mark.slow
def test_a_queue_behind_federation(pattern, expected):
    topics = '"orders.order.#": {publishers: [eu], subscribers: [{broker: "u*", queue: billing}]}'
    report = checked({"eu.json": rabbit(), "us.json": federated(pattern)}, topics)
    assert [finding.code for finding in report.findings] == expected


ARTEMIS = """\
<configuration xmlns="urn:activemq"><core xmlns="urn:activemq:core">
<name>hub</name>
<addresses>
  <address name="orders"><multicast><queue name="billing"/></multicast></address>
  <address name="copies"><multicast><queue name="audit"/></multicast></address>
</addresses>
<diverts><divert name="d"><address>orders</address><forwarding-address>copies</forwarding-address></divert></diverts>
</core></configuration>
"""


@pytest.mark.parametrize(
    ("key", "queue", "hops", "expected"),
    [
        ("orders", "billing", 0, []),
        ("orders", "audit", 1, []),
        ("orders", "audit", 0, ["too-many-links"]),
        ("copies", "billing", 1, ["queue-not-bound"]),
        ("orders", "other", 1, ["queue-not-declared"]),
    ],
)
def test_an_artemis_divert_counts_as_one_hop(key, queue, hops, expected):
    topics = f'{key}: {{publishers: ["*"], subscribers: [{{broker: hub, queue: {queue}}}], max_hops: {hops}}}'
    assert reasons(checked({"hub.xml": ARTEMIS}, topics)) == expected


ACTIVEMQ = """\
<beans xmlns="http://www.springframework.org/schema/beans">
<broker xmlns="http://activemq.apache.org/schema/core" brokerName="hub">
<transportConnectors><transportConnector uri="tcp://0.0.0.0:61616"/></transportConnectors>
</broker>
</beans>
"""


@pytest.mark.parametrize(("key", "expected"), [("VirtualTopic.Orders", []), ("Orders", ["MOM803"])])
def test_an_activemq_virtual_topic_feeds_its_consumer_queue(key, expected):
    topics = f"{key}: {{publishers: [activemq], subscribers: [{{broker: '*', queue: Consumer.A.VirtualTopic.Orders}}]}}"
    assert [finding.code for finding in checked({"activemq.xml": ACTIVEMQ}, topics).findings] == expected


def test_a_product_without_queues_gives_incomplete():
    topics = '"t/#": {publishers: [a], subscribers: [{broker: b, queue: q}]}'
    report = checked({"a.conf": mosquitto("b"), "b.conf": mosquitto()}, topics)
    assert reasons(report) == ["required-queue-not-checked"]
    assert verdict(report).startswith("Incomplete")


def test_a_subscriber_sees_an_exclusive_divert():
    exclusive = ARTEMIS.replace("</divert>", "<exclusive>true</exclusive></divert>")
    report = checked({"hub.xml": exclusive}, '"orders.#": {publishers: [hub], subscribers: ["h*"]}')
    assert [finding.code for finding in report.findings] == ["MOM803"]


@pytest.mark.parametrize(("key", "is_proved"), [("public.>", True), ("secret.>", False)])
def test_a_subscriber_sees_the_permissions_of_a_nats_route(key, is_proved):
    server = "server_name: {0}\ncluster {{ name: c, port: 6222, routes: [nats://{1}:6222]\n{2} }}\n"
    denying = 'permissions { import { deny: ["secret.>"] } }'
    files = {"a.conf": server.format("a", "b", ""), "b.conf": server.format("b", "a", denying)}
    report = checked(files, f'"{key}": {{publishers: [a], subscribers: [b]}}')
    assert verdict(report).startswith("Proved" if is_proved else "Failed")


def shovel_to(uri):
    """Declare the virtual hosts `v` and `w`, and shovel `orders` to `uri`."""
    value = {"src-uri": "amqp://", "src-exchange": "orders", "src-exchange-key": "#"}
    value |= {"dest-uri": uri, "dest-exchange": "orders"}
    shovels = [{"vhost": "/", "component": "shovel", "name": "out", "value": value}] if uri else []
    vhosts = [{"name": name} for name in ("/", "v", "w")]
    exchanges = [{"vhost": vhost["name"], "name": "orders", "type": "topic", "durable": True} for vhost in vhosts]
    return json.dumps({"rabbit_version": "4.1.0", "vhosts": vhosts, "exchanges": exchanges, "parameters": shovels})


@pytest.mark.parametrize(
    ("from_a", "from_b", "publishers", "never", "expected"),
    [
        ("amqp://b/v", "", "a", "b", ["MOM819"]),
        ("amqp://b/v", "", "a, b", "b", ["MOM819"]),
        ("amqp://b/v", "", "a", "b/v", ["MOM819"]),
        ("amqp://b/v", "", "a", "b/w", []),
        ("amqp://b", "", "a", "b/v", []),
        ("amqp://b", "amqp:///v", "b", "b", []),
        ("amqp://b", "amqp:///v", "b", "b, b/v", ["MOM819"]),
        ("amqp://cloud.example/v", "amqp://cloud.example", "a", "'amqp://cloud.example'", ["MOM819"]),
    ],
)
def test_never_covers_the_virtual_hosts_of_a_broker(from_a, from_b, publishers, never, expected):
    topics = f'"orders.#": {{publishers: [{publishers}], never: [{never}]}}'
    write({"deploy/a.json": shovel_to(from_a), "deploy/b.json": shovel_to(from_b)})
    write({"topology.yaml": f"momlint: 1\ndeployment: deploy\ntopics: {{{topics}}}\n"})
    report = momlint.check("topology.yaml", ignore=["MOM501", "MOM805"])
    assert [finding.code for finding in report.findings] == expected


def with_internal_exchange(**more):
    definitions = json.loads(rabbit(**more))
    definitions["exchanges"][1]["internal"] = True
    return json.dumps(definitions, indent=1)


@pytest.mark.parametrize(
    ("key", "publisher", "expected"),
    [
        ("inner.order.#", "us", ["publisher-refused"]),
        ("inner.order.new", "u*", ["publisher-refused"]),
        ("orders.order.#", "us", []),
    ],
)
def test_a_client_cannot_publish_to_an_internal_exchange(key, publisher, expected):
    topics = f'"{key}": {{publishers: ["{publisher}"], subscribers: [{{broker: us, queue: billing}}]}}'
    report = checked({"us.json": with_internal_exchange()}, topics)
    assert reasons(report) == expected
    assert [(finding.code, finding.file) for finding in report.findings] == [("MOM803", "us.json")] * len(expected)
    assert verdict(report).startswith("Proved") == (not expected)


@pytest.mark.slow
def test_init_requires_no_topic_of_an_internal_exchange():
    shovel = {"src-uri": "amqp://", "src-queue": "billing", "dest-uri": "amqp://us", "dest-exchange": "orders"}
    parameters = [{"vhost": "/", "component": "shovel", "name": "s", "value": shovel}]
    write({"eu.json": with_internal_exchange(parameters=parameters), "us.json": rabbit()})
    code, printed = run("init", "--requirements")
    assert code == 0
    assert "orders.order.#" in printed
    assert "inner" not in printed
    write({"topology.yaml": printed})
    assert verdict(check("topology.yaml")).startswith("Proved")

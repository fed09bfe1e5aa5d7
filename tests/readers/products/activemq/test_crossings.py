"""Tests AMQP 1.0 shovels between RabbitMQ and ActiveMQ Classic. The expected results follow ActiveMQ's source."""

import pytest

import momlint
from tests.brokers.activemq import composite, connector
from tests.readers.products.shovelling import activemq, deploy, outcome, round_trip, shovel
from tests.support.repositories import check, run

VIRTUAL, CONSUMER = "topic://VirtualTopic.x", "Consumer.A.VirtualTopic.x"
DECLARED = "publications: [{at: a, filter: '#'}, {at: rabbit, filter: '#'}]\nsubscriptions: [{at: a, filter: other}]"
KEEPS = 'forwardOnly="false"'


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def result(shovels, manifest="", **configs):
    deploy("apache/activemq-classic:6.1.7", "/opt/apache-activemq/conf/activemq.xml", configs, shovels, manifest)
    return outcome()


@pytest.mark.parametrize(
    ("virtual", "target", "source", "expected"),
    [
        ("", "x", "x", "loop"),
        ("", "queue://x", "x", "loop"),
        ("", "x", "y", "proved"),
        ("", "topic://x", "topic://x", "loop"),
        ("", "topic://x", "x", "proved"),
        ("", "x", "topic://>", "proved"),
        ("", "topic://x.y", "topic://x.>", "loop"),
        ("", "x,y", "y", "unknown"),
        ("", "x", ">", "unknown"),
        ("", "temp-queue://x", "y", "unknown"),
        ("", VIRTUAL, CONSUMER, "loop"),
        ("", VIRTUAL, "Consumer.A.VirtualTopic.y", "proved"),
        ('<virtualTopic name="x" prefix="C.*."/>', "topic://x", "C.A.x", "loop"),
        ('<virtualTopic name="x" prefix="C.*."/>', VIRTUAL, CONSUMER, "proved"),
        ('<virtualTopic name="x" prefix="C*"/>', "topic://x", "CAx", "unknown"),
        (composite("queue://x", "queue://y"), "x", "y", "loop"),
        (composite("queue://x", "queue://y"), "x", "x", "proved"),
        (composite("queue://x", "queue://y", attributes=KEEPS), "x", "x", "loop"),
        (composite("queue://x", "t") + composite("t", "queue://y"), "x", "y", "loop"),
        (composite("n.>", "t"), "topic://n.eu", "topic://t", "loop"),
        (composite("n.eu", "t"), "topic://n.eu", "topic://n.*", "proved"),
        (composite("queue://x", "queue://y", attributes='sendWhenNotMatched="true"'), "x", "y", "unknown"),
    ],
)
def test_round_trip_through_one_broker(virtual, target, source, expected):
    assert result(round_trip(f"a {target}", f"a {source}"), a=activemq("a", virtual=virtual)) == expected


def test_a_stock_broker_has_virtual_topics():
    assert result(round_trip(f"a {VIRTUAL}", f"a {CONSUMER}"), a=None) == "loop"


@pytest.mark.parametrize(
    ("uri", "expected"),
    [
        ("amqp+nio://0.0.0.0:5672", "loop"),
        ("auto://0.0.0.0:5672", "loop"),
        ("auto+nio://0.0.0.0:5672?auto.protocols=default,amqp", "loop"),
        ("auto://0.0.0.0:5672?auto.protocols=default,stomp", "unknown"),
        ("tcp://0.0.0.0:5672", "unknown"),
    ],
)
def test_transports(uri, expected):
    assert result(round_trip("a x", "a x"), a=activemq("a", uri=uri)) == expected


@pytest.mark.parametrize(("port", "expected"), [(5672, "loop"), (5673, "proved")])
def test_the_port_selects_a_broker_of_the_file(port, expected):
    second = activemq("second", uri="amqp://0.0.0.0:5673").replace("second:61616", "0.0.0.0:61617")
    both = activemq("a").replace("</beans>", second.partition("\n")[2])
    assert result(round_trip("a x", f"a:{port} x"), a=both) == expected


def test_a_custom_plugin_is_a_gap():
    plugin = '<plugins><bean class="org.example.Copier"/></plugins>'
    assert result(round_trip("a x", "a y"), a=activemq("a", more=plugin)) == "unknown"


@pytest.mark.parametrize("name", ["queue://x", "topic://x"])
@pytest.mark.parametrize("manifest", ["", DECLARED])
@pytest.mark.parametrize(
    ("ttl", "is_excluded", "last", "loops"),
    [(1, False, "b", True), (1, True, "b", False), (1, False, "c", False), (2, False, "c", True)],
)
@pytest.mark.slow
@pytest.mark.sample(4)
def test_a_consumer_is_demand_in_a_network(name, manifest, ttl, is_excluded, last, loops):
    excluded = [name.removeprefix("topic://")] * is_excluded
    first, second = (connector(peer, f'networkTTL="{ttl}"', excluded=excluded) for peer in "bc")
    configs = {"a": activemq("a", first), "b": activemq("b", second), "c": activemq("c")}
    result(round_trip(f"a {name}", f"{last} {name}"), manifest, **configs)
    assert {finding.code for finding in check().findings} & {"MOM801", "MOM816"} == ({"MOM801"} if loops else set())


@pytest.mark.slow
def test_a_queue_does_not_pass_a_consumer_beyond_the_ttl():
    first, second = (connector(peer, 'networkTTL="1"') for peer in "bc")
    configs = {"a": activemq("a", first), "b": activemq("b", second), "c": activemq("c")}
    result([*round_trip("a x", "c x"), shovel("b x", "done")], **configs)
    assert "MOM801" not in {finding.code for finding in check().findings}


@pytest.mark.parametrize(("name", "expected"), [("x", "unknown"), ("topic://x", ["MOM804"])])
def test_consumers_at_two_brokers(name, expected):
    shovels = shovel(f"a {name}", "done"), shovel(f"b {name}", "done")
    assert result(shovels, a=activemq("a", connector("b")), b=activemq("b")) == expected


@pytest.mark.slow
def test_a_static_bridge_competes_with_a_consumer():
    first = activemq("a", connector("b", static=["queue://x"]))
    assert result(round_trip("a x", "a x"), a=first, b=activemq("b")) == "unknown"


@pytest.mark.parametrize(("excluded", "expected"), [(["VirtualTopic.>"], "loop"), ([], "unknown")])
def test_a_virtual_topic_in_a_network(excluded, expected):
    first = activemq("a", connector("b", excluded=excluded))
    found = result(round_trip(f"a {VIRTUAL}", f"b {CONSUMER}"), a=first, b=activemq("b"))
    assert found == expected


@pytest.mark.slow
def test_other_commands_follow_a_queue():
    result(
        round_trip("a x", "b y"),
        a=activemq("a", connector("b", excluded=["queue://x"]), virtual=composite("queue://x", "queue://y")),
        b=activemq("b"),
    )
    assert [finding.code for finding in momlint.check(".", engine="smt").findings] == ["MOM801"]
    assert run("fix", ".", "--diff") == (1, "")
    assert run("import", ".", "--output", "imported.mom.yaml")[0] == 0
    assert [finding.code for finding in check("imported.mom.yaml").findings] == ["MOM801"]


@pytest.mark.parametrize(("is_refused", "state"), [(False, "holds"), (True, "fails")])
def test_a_required_queue_needs_the_connector_between_two_shovels(is_refused, state):
    users = '<users><authenticationUser username="bridge" password="made-up" groups="all"/></users>'
    login = f"<plugins><simpleAuthenticationPlugin>{users}</simpleAuthenticationPlugin></plugins>"
    configs = {"a": activemq("a", connector("b")), "b": activemq("b", more=login if is_refused else "")}
    required = "topics: {'amq.default.orders': {publishers: [rabbit], subscribers: [{broker: rabbit, queue: done}]}}"
    result([shovel("orders", "a x"), shovel("b x", "done")], required, **configs)
    assert [entry.state for entry in check().verdict.requirements] == [state]

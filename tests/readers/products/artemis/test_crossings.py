"""Tests AMQP 1.0 links between Artemis and RabbitMQ. The expected results follow Artemis' manual and source."""

import pytest

import momlint
from tests.brokers.activemq import composite
from tests.readers.products.artemis.model import HEAD
from tests.readers.products.shovelling import activemq, deploy, outcome, round_trip, shovel
from tests.support.repositories import check, run, write

FILTER = "<filter string=\"region='EU'\"/>"
#: The links of these tests are anonymous, which the default domain of the image refuses.
CORE_PORT = "61616?securityDomain=guests"
NO_CREATION = "<auto-create-addresses>false</auto-create-addresses>"


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def artemis(*parts, options=""):
    connectors = "".join(f'<connector name="{name}">tcp://{name}:61616</connector>' for name in ("a", "b", "rabbit"))
    acceptors = "".join(
        f'<acceptor name="p{port[:4]}">tcp://0.0.0.0:{port}</acceptor>'
        for port in (CORE_PORT, f"5672?securityDomain=guests;{options}")
    )
    transports = f"<connectors>{connectors}</connectors><acceptors>{acceptors}</acceptors>"
    return "\n".join([HEAD, transports, *parts, "</core></configuration>"])


def addresses(kind="anycast", inside="", **queues):
    elements = (
        f'<address name="{name}"><{kind}>'
        + "".join(f'<queue name="{queue}">{inside}</queue>' for queue in names.split())
        + f"</{kind}></address>"
        for name, names in queues.items()
    )
    return f"<addresses>{''.join(elements)}</addresses>"


def divert(source, target, more=""):
    names = f"<address>{source}</address><forwarding-address>{target}</forwarding-address>"
    return f'<diverts><divert name="from-{source}">{names}{more}</divert></diverts>'


def setting(inside):
    return f'<address-settings><address-setting match="#">{inside}</address-setting></address-settings>'


def peer(name):
    return f"<static-connectors><connector-ref>{name}</connector-ref></static-connectors>"


def cluster(other, mode="ON_DEMAND"):
    own = "a" if other == "b" else "b"
    inside = f"<connector-ref>{own}</connector-ref><message-load-balancing>{mode}</message-load-balancing>{peer(other)}"
    return f'<cluster-connections><cluster-connection name="c">{inside}</cluster-connection></cluster-connections>'


def bridge(queue, other):
    return f'<bridges><bridge name="out"><queue-name>{queue}</queue-name>{peer(other)}</bridge></bridges>'


def include(kind, match):
    queues = ' queue-match="#"' if kind.endswith("queue") else ""
    return f'<include address-match="{match}"{queues}/>'


def upstream(other, kind):
    policy = f'<{kind}-policy name="p">{include(kind, "x")}</{kind}-policy>'
    stream = f'<upstream name="u">{peer(other)}<policy ref="p"/></upstream>'
    return f'<federations><federation name="f">{stream}{policy}</federation></federations>'


def to_rabbit(*elements):
    inside = "\n".join(elements)
    connection = f'<amqp-connection uri="tcp://rabbit:5672" name="r">{inside}</amqp-connection>'
    return f"<broker-connections>{connection}</broker-connections>"


def bridged(kind, match, attributes=""):
    return f'<bridge><bridge-{kind} name="{kind}" {attributes}>{include(kind, match)}</bridge-{kind}></bridge>'


def result(shovels, manifest="", **configs):
    path = "/var/lib/artemis-instance/etc-override/broker.xml"
    deploy("apache/activemq-artemis:2.44.0", path, configs, shovels, manifest)
    return outcome()


X, EXCLUSIVE = addresses(x="x"), "<exclusive>true</exclusive>"
PREFIXES = "anycastPrefix=jms.queue.;multicastPrefix=jms.topic."
DEFAULT = "<default-address-routing-type>{}</default-address-routing-type>"
SECURED = (
    '<security-settings><security-setting match="#"><permission type="consume" roles="all"/></security-setting>'
    '<security-setting match="x"><permission type="consume" roles="admin"/></security-setting></security-settings>'
)
BACKUP = "<ha-policy><replication><backup/></replication></ha-policy>"


@pytest.mark.parametrize(
    ("config", "target", "source", "expected"),
    [
        (None, "x", "x", "loop"),
        (None, "x", "y", "proved"),
        (artemis(X), "x", "x", "loop"),
        (artemis(addresses(x="x", y="y")), "x", "y", "proved"),
        (artemis(addresses("multicast", x="")), "x", "x", "loop"),
        (artemis(addresses(x="q")), "x", "x", "loop"),
        (artemis(addresses(x="q")), "x", "x::q", "loop"),
        (artemis(addresses(x="q")), "x::q", "x", "loop"),
        (artemis(addresses(x="q")), "x", "q", "unknown"),
        (artemis(addresses(x="q")), "x", "y::q", "unknown"),
        (artemis(addresses(x="p q")), "x", "x::q", "unknown"),
        (artemis(addresses("multicast", x="p q")), "x", "x::q", "loop"),
        (artemis(addresses("multicast", x="p q")), "x::p", "x::q", "unknown"),
        (artemis(addresses(inside=FILTER, x="x")), "x", "x", "unknown"),
        (artemis(X, options=PREFIXES), "jms.queue.x", "x", "loop"),
        (artemis(X), "jms.queue.x", "x", "proved"),
        (artemis(X, options=PREFIXES), "jms.topic.x", "x", "unknown"),
        (artemis(X, options="anycastPrefix=${prefix}"), "y", "x", "unknown"),
        (artemis(X, options="protocols=CORE,AMQP"), "x", "x", "loop"),
        (artemis(X, options="protocols=CORE,MQTT"), "x", "x", "unknown"),
        (artemis(X, options="protocols=CORE"), "x", "x", "unknown"),
        (artemis(X, options="router=r"), "y", "x", "unknown"),
        (artemis(X, BACKUP), "x", "x", "unknown"),
        (artemis(X, setting(NO_CREATION)), "x", "x", "loop"),
        (artemis(setting(NO_CREATION)), "x", "x", "unknown"),
        (artemis(X, SECURED), "x", "x", "unknown"),
        (artemis(SECURED), "y", "y", "loop"),
        (artemis(setting(DEFAULT.format("ANYCAST"))), "x", "x", "loop"),
        (artemis(setting(DEFAULT.format("ANYCAST"))), "x", "*", "unknown"),
        (artemis(setting(DEFAULT.format("${type}"))), "x", "y", "unknown"),
        (artemis(), "x", "y?consumer-priority=1", "unknown"),
        (artemis(), "news.eu", "news.#", "loop"),
        (artemis(), "other.eu", "news.#", "proved"),
        (artemis(), "news.#", "news.eu", "unknown"),
        (artemis(X), "y", "*", "unknown"),
        (artemis("<wildcard-addresses><delimiter>/</delimiter></wildcard-addresses>"), "n/eu", "n/*", "loop"),
        (artemis(divert("x", "y")), "x", "y", "loop"),
        (artemis(divert("y", "x")), "x", "y", "proved"),
        (artemis(divert("x", "y")), "x", "x", "loop"),
        (artemis(divert("x", "y", EXCLUSIVE)), "x", "x", "proved"),
        (artemis(divert("n.x", "y", EXCLUSIVE)), "n.x", "n.*", "proved"),
        (artemis(divert("x", "y", FILTER)), "x", "y", "unknown"),
    ],
    ids=lambda value: value if value and len(value) < 20 else "",
)
@pytest.mark.slow
@pytest.mark.sample(14)
def test_round_trip_through_one_broker(config, target, source, expected):
    assert result(round_trip(f"a {target}", f"a {source}"), a=config) == expected


@pytest.mark.parametrize(
    ("first", "second", "expected"),
    [
        ([X], [X], "proved"),
        ([X, cluster("b")], [X, cluster("a")], "loop"),
        ([X, cluster("b", "OFF")], [X, cluster("a", "OFF")], "proved"),
        ([cluster("b", "OFF")], [cluster("a", "OFF")], "loop"),
        ([X, cluster("b", "STRICT")], [X, cluster("a", "STRICT")], "unknown"),
        ([X, bridge("x", "b")], [X], "loop"),
        ([X], [X, upstream("a", "queue")], "loop"),
        ([], [upstream("a", "address")], "loop"),
        ([upstream("b", "address")], [], "proved"),
    ],
)
@pytest.mark.slow
def test_round_trip_through_two_brokers(first, second, expected):
    assert result(round_trip("a x", "b x"), a=artemis(*first), b=artemis(*second)) == expected


def test_an_anycast_prefix_keeps_an_address_out_of_address_federation():
    first, second = artemis(options=PREFIXES), artemis(upstream("a", "address"), options=PREFIXES)
    assert result(round_trip("a jms.queue.x", "b jms.queue.x"), a=first, b=second) == ["MOM805"]


@pytest.mark.parametrize(("kind", "queue", "expected"), [("anycast", "x", "unknown"), ("multicast", "", ["MOM804"])])
def test_consumers_at_two_cluster_members(kind, queue, expected):
    declared = addresses(kind, x=queue)
    shovels = shovel("a x", "done"), shovel("b x", "done")
    assert result(shovels, a=artemis(declared, cluster("b")), b=artemis(declared, cluster("a"))) == expected


@pytest.mark.slow
@pytest.mark.parametrize(("source", "loops"), [("x", True), ("z", False)])
def test_a_consumer_is_demand_for_a_diverted_address(source, loops):
    """Without a consumer of `x` at `b`, the policy does not pull it, because a divert is no demand."""
    second = artemis(upstream("a", "address"), divert("x", "y"))
    shovels = *round_trip("a x", "b y"), shovel(f"b {source}", "done")
    result(shovels, "subscriptions: [{at: b, filter: other}]", a=artemis(), b=second)
    assert ("MOM801" in {finding.code for finding in check().findings}) == loops


@pytest.mark.parametrize(("protocols", "expected"), [("AMQP", "loop"), ("CORE", "unknown")])
def test_broker_properties_declare_acceptors_and_queues(protocols, expected):
    lines = (
        f"acceptorConfigurations.p5672.params.protocols={protocols}",
        "acceptorConfigurations.p5672.params.anycastPrefix=q.",
        "addressConfigurations.x.routingTypes=ANYCAST",
        "addressConfigurations.x.queueConfigs.jobs.routingType=ANYCAST",
    )
    write({"broker.properties": "\n".join(lines)})
    assert result(round_trip("a q.x", "a x::jobs"), "closed: true", a=artemis()) == expected


@pytest.mark.slow
def test_a_core_bridge_competes_with_a_consumer():
    assert result(round_trip("a x", "a x"), a=artemis(X, bridge("x", "b")), b=artemis(X)) == "unknown"


def test_a_divert_that_feeds_a_core_bridge_is_a_gap():
    first = artemis(addresses("multicast", y="q"), divert("x", "y"), bridge("q", "b"))
    assert result(round_trip("a x", "a y"), a=first, b=artemis()) == "unknown"


def test_a_declared_queue_may_travel_through_another_product():
    manifest = "queues: {x: {producers: [a], consumers: [b]}}"
    assert result([shovel("a x", "b x")], manifest, a=artemis(X), b=artemis(X)) == "unknown"


ORDERS, BACK = addresses(orders="orders"), [shovel("orders", "a orders")]
QUEUES = 'remote-address-prefix="/queues/"'


@pytest.mark.parametrize(
    ("parts", "shovels", "expected"),
    [
        ([ORDERS, to_rabbit('<sender address-match="orders"/>')], BACK, "loop"),
        ([ORDERS, to_rabbit('<sender address-match="orders"/>')], [], "proved"),
        ([addresses(orders="q"), to_rabbit('<sender queue-name="q"/>')], BACK, "loop"),
        ([to_rabbit('<sender address-match="orders"/>')], BACK, "loop"),
        ([ORDERS, to_rabbit('<receiver address-match="orders"/>')], [shovel("a orders", "orders")], "loop"),
        ([ORDERS, to_rabbit('<receiver address-match="orders"/>')], [shovel("a orders", "done")], "proved"),
        ([ORDERS, to_rabbit('<sender address-match="orders"/>', '<receiver address-match="orders"/>')], [], "loop"),
        ([addresses(orders="orders", done="done"), to_rabbit('<sender address-match="*"/>')], BACK, "loop"),
        ([addresses(done="done"), to_rabbit('<sender address-match="*"/>')], [], "proved"),
        ([addresses(done="done"), to_rabbit('<sender address-match="*"/>')], BACK, "unknown"),
        ([addresses(done="done"), cluster("a"), to_rabbit('<sender address-match="*"/>')], [], "proved"),
        ([to_rabbit('<sender address-match="*"/>')], [], "unknown"),
        ([ORDERS, to_rabbit(bridged("to-queue", "orders", QUEUES))], BACK, "loop"),
        ([ORDERS, to_rabbit(bridged("to-queue", "orders", 'remote-address="/queues/done"'))], BACK, "proved"),
        ([addresses(orders="done"), to_rabbit(bridged("to-queue", "orders", QUEUES))], BACK, "proved"),
        ([ORDERS, to_rabbit(bridged("to-queue", "orders", 'filter="a=1"'))], BACK, "unknown"),
        ([ORDERS, to_rabbit(bridged("to-queue", "orders", 'remote-address="${name}"'))], BACK, "unknown"),
        ([to_rabbit(bridged("to-address", "orders", QUEUES))], BACK, "loop"),
        ([to_rabbit(bridged("to-address", "ord", 'remote-address-suffix="ers"'))], [shovel("orders", "a ord")], "loop"),
        ([to_rabbit(bridged("to-address", "orders"), bridged("from-address", "orders"))], [], "loop"),
        ([to_rabbit(bridged("to-address", "orders"), bridged("from-address", "done"))], [], "proved"),
        ([ORDERS, to_rabbit(bridged("from-queue", "orders", QUEUES))], [shovel("a orders", "orders")], "loop"),
        ([ORDERS, to_rabbit('<peer address-match="orders"/>')], [], "unknown"),
        ([ORDERS, to_rabbit('<sender address-match="orders"/>', "<mirror/>")], [], "unknown"),
        ([ORDERS, bridge("orders", "rabbit")], [], "unknown"),
    ],
)
def test_broker_connections(parts, shovels, expected):
    assert result(shovels, a=artemis(*parts)) == expected


@pytest.mark.parametrize(("settings", "expected"), [("", "unknown"), (setting(NO_CREATION), "proved")])
def test_wildcards_in_both_directions_need_closed_addresses(settings, expected):
    links = to_rabbit(bridged("to-address", "*"), bridged("from-queue", "*"))
    declared = (addresses("multicast", done="") + ORDERS).replace("</addresses><addresses>", "")
    assert result([], a=artemis(declared, settings, links)) == expected


@pytest.mark.parametrize(
    ("first", "second", "expected"), [("rabbit", "spare.example", "proved"), ("b", "rabbit", "unknown")]
)
def test_failover_addresses(first, second, expected):
    links = to_rabbit('<sender address-match="orders"/>').replace("rabbit:5672", f"{first}:5672#tcp://{second}:5672")
    assert result([], a=artemis(ORDERS, links), b=artemis()) == expected


def test_a_connection_to_activemq():
    links = to_rabbit(bridged("to-address", "x", 'remote-address-prefix="topic://"'), '<receiver address-match="x"/>')
    write({"a.xml": artemis(links).replace("rabbit:5672", "mq:5672")})
    manifest = "momlint: 1\nbrokers:\n  a: {config: a.xml}\n  mq: {config: mq.xml, hosts: [mq]}\n"
    write({"site.mom.yaml": manifest, "mq.xml": activemq("mq")})
    assert outcome() == "proved"
    write({"mq.xml": activemq("mq", virtual=composite("x", "queue://x"))})
    assert outcome() == "loop"


@pytest.mark.slow
def test_other_commands_follow_a_sender():
    result(
        [shovel("orders", "a x")], a=artemis(ORDERS, divert("x", "orders"), to_rabbit('<sender queue-name="orders"/>'))
    )
    assert [finding.code for finding in momlint.check(".", engine="smt").findings] == ["MOM801"]
    assert run("fix", ".", "--diff") == (1, "")
    assert run("import", ".", "--output", "imported.mom.yaml")[0] == 0
    assert [finding.code for finding in check("imported.mom.yaml").findings] == ["MOM801"]

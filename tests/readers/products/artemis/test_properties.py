"""Tests Artemis broker properties in files, containers and operator resources."""

import json

import pytest

from tests.readers.products.artemis import configs as xml
from tests.readers.products.memory_files import read_bytes
from tests.support.repositories import check, codes, inspect, run, write

pytestmark = pytest.mark.usefixtures("repository")
POLICY = "AMQPConnections.up.federations.f.localAddressPolicies.in"
CONNECTOR = "connectorConfigurations.hub.params.host=hub.example\n"


def pull(host):
    return [
        f"AMQPConnections.up.uri=tcp://{host}:5672",
        "AMQPConnections.up.password=hunter2",
        f"{POLICY}.includes.all.addressMatch=news.#",
    ]


def resource(name, properties, plan="{}"):
    head = f"apiVersion: broker.amq.io/v1beta1\nkind: ActiveMQArtemis\nmetadata: {{name: {name}}}\n"
    return f"{head}spec:\n  deploymentPlan: {plan}\n  brokerProperties:\n" + "".join(
        f"  - {setting}\n" for setting in properties
    )


def write_ring(*more):
    write({f"{a}.yaml": resource(a, [*pull(f"{b}-hdls-svc"), *more]) for a, b in ("ab", "bc", "ca")})


def links(text, name):
    config = read_bytes("artemis", text.encode(), name)
    assert config.problems == ()
    return [
        (
            route.outward,
            route.remote.addresses[0][1:3],
            route.max_hops,
            [route_filter[:3] for route_filter in route.filters],
        )
        for route in config.routes
    ]


@pytest.mark.parametrize(
    ("body", "properties"),
    [
        (xml.over_amqp("hub", hops=2), "\n".join([*pull("hub.example"), f"{POLICY}.maxHops=2"])),
        (
            xml.federation("hub", policies=xml.policy(3)),
            CONNECTOR
            + "federationConfigurations.f.upstreamConfigurations.u.connectionConfiguration.staticConnectors=hub\n"
            "federationConfigurations.f.upstreamConfigurations.u.policyRefs=p\n"
            "federationConfigurations.f.addressPolicies.p.maxHops=3\n"
            "federationConfigurations.f.addressPolicies.p.includes.i.addressMatch=news.#",
        ),
        (
            xml.bridge("hub", "x.y", "z"),
            CONNECTOR + 'addressConfigurations."x.y".queueConfigs.q.routingType=MULTICAST\n'
            "bridgeConfigurations.b.queueName=q\nbridgeConfigurations.b.forwardingAddress=z\n"
            "bridgeConfigurations.b.staticConnectors=hub\nbridgeConfigurations.b.connectionTTL=1",
        ),
        (
            '<broker-connections><amqp-connection uri="tcp://hub:1"><sender address-match="x"/></amqp-connection>'
            "</broker-connections>",
            json.dumps({"AMQPConnections": {"c": {"uri": "tcp://hub:1", "senders": {"s": {"matchAddress": "x"}}}}}),
        ),
    ],
)
def test_properties_equal_xml(body, properties):
    assert links(properties, "broker.properties") == links(xml.broker("a", body, "hub"), "a.xml") != []


@pytest.mark.parametrize(
    ("line", "expected"),
    [
        ("globalMaxSize=1G", ["MOM801 error"]),
        ("bridgeConfigurations.to-b=-", []),
        ('connectorConfigurations.to-b.params.host="b.example"', ["MOM813 error"]),
        ("bridgeConfigurations.to-b.forwardingAddress=y", []),
        ("connectorConfigurations.to-b.params.host=elsewhere.example", []),
        ("bridgeConfigurations.to-b.forwardAddress=y", ["MOM801 error", "MOM814 note"]),
        ("bridgeConfigurations" + ".x" * 40 + "=1", ["MOM801 error", "MOM816 note"]),
    ],
)
def test_properties_override_xml(line, expected):
    write({f"{a}/broker.xml": xml.broker(a, xml.bridge(b, "x"), b) for a, b in ("ab", "ba")})
    write({"a/broker.properties": line})
    assert codes(check()) == expected


def test_standalone_properties():
    write({f"{a}/broker.properties": "\n".join(pull(b)) for a, b in ("ab", "bc", "ca")})
    assert codes(check()) == ["MOM801 error"]


def test_container_finds_properties_in_three_ways():
    services = {
        "a": {"volumes": ["./one.properties:/var/lib/artemis-instance/etc-override/broker.properties"]},
        "b": {"volumes": ["./two:/settings"], "command": "run --properties /settings/"},
        "c": {"environment": {"JAVA_ARGS_APPEND": " ".join(f"-Dbrokerconfig.{setting}" for setting in pull("a"))}},
    }
    lines = (f"  {name}: {json.dumps({'image': 'apache/artemis', **service})}\n" for name, service in services.items())
    write({"one.properties": "\n".join(pull("b")), "two/x.properties": "\n".join(pull("c"))})
    write({"compose.yaml": "services:\n" + "".join(lines)})
    assert codes(check()) == ["MOM801 error"]


@pytest.mark.slow
def test_operator_finding_is_located_and_masked():
    write_ring()
    (finding,) = check().findings
    assert (finding.code, tuple(finding.span.start)) == ("MOM801", (9, pull("")[2].index("news") + 5))
    assert "hunter2" not in run("check", "--engine", "graph", ".")[1]


@pytest.mark.parametrize(("prefix", "expected"), [("", []), ("broker-0.", []), ("broker-1.", ["MOM801 error"])])
def test_property_for_one_pod(prefix, expected):
    write_ring(f"{prefix}{POLICY}.maxHops=2")
    assert codes(check()) == expected


@pytest.mark.parametrize(("plan", "count"), [("{size: 3}", 6), ("{size: 3, clustered: false}", 0)])
def test_pods_form_a_cluster_by_default(plan, count):
    write({"a.yaml": resource("a", [], plan)})
    (deployment,) = inspect(".")
    assert (len(deployment["brokers"]), len(deployment["links"]), deployment["complete"]) == (3, count, True)


def test_size_limit():
    write({"a.yaml": resource("a", [], "{size: 1000000}")})
    assert codes(check()) == ["MOM816 note"]


@pytest.mark.slow
def test_properties_in_a_secret():
    write_ring()
    write({"a.yaml": resource("a", [], "{extraMounts: {secrets: [links-bp]}}")})
    assert codes(check()) == ["MOM816 note"]
    data = json.dumps({"x.properties": "\n".join(pull("b-ss-0.b-hdls-svc.default.svc.cluster.local"))})
    write({"secret.yaml": f"apiVersion: v1\nkind: Secret\nmetadata: {{name: links-bp}}\nstringData: {data}\n"})
    assert codes(check()) == ["MOM801 error"]
    assert "hunter2" not in run("check", "--engine", "graph", ".")[1]


def test_a_loop_through_exposed_routes():
    for name, peer in (("east", "hub"), ("hub", "west"), ("west", "east")):
        text = resource(name, pull(f"{peer}-amqp-0-svc-rte-default.apps.example.org")).replace("org:5672", "org:443")
        write({f"{name}.yaml": text + "  acceptors: [{name: amqp, port: 5672, expose: true}]\n"})
    assert codes(check()) == ["MOM801 error"]

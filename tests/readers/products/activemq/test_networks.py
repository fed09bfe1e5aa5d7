"""Tests ActiveMQ queues, discovery, versions and classified settings from end to end."""

import pytest

from tests.brokers.activemq import broker, composite, connector
from tests.support.repositories import check, codes, inspect, run, verdict, write


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def chain(names="abc", sections="", attributes="", **lists):
    """Write brokers that each connect to the next one, and a manifest if it has `sections`."""
    for index, name in enumerate(names):
        write({f"{name}.xml": broker(name, *(connector(peer, attributes, **lists) for peer in names[index + 1 :][:1]))})
    if sections:
        brokers = ", ".join(f"{name}: {{config: {name}.xml}}" for name in names)
        write({"net.mom.yaml": f"momlint: 1\nbrokers: {{{brokers}}}\n{sections}\n"})


QUEUE = "queues: {orders: {producers: [a], consumers: [c]}}"


def test_a_declared_queue_needs_a_sufficient_ttl():
    chain(sections=QUEUE, excluded=[">"])
    assert [(finding.code, finding.severity, finding.file) for finding in check().findings] == [
        ("MOM803", "error", "b.xml")
    ]
    chain(sections=QUEUE, attributes='networkTTL="2"', excluded=[">"])
    text = verdict(check())
    assert "1 queue reaches its consumers" in text
    assert "Delivery was not checked" not in text


def test_a_queue_that_cannot_be_checked_is_not_proved():
    chain("ab", QUEUE)
    assert verdict(check()).startswith("Failed")
    write({"net.mom.yaml": f"momlint: 1\nbrokers: {{a: {{config: a.xml}}, b: {{config: b.xml}}, c: }}\n{QUEUE}"})
    assert "the queue `orders` is not checked" in verdict(check())


@pytest.mark.slow
def test_connectors_for_queues_carry_no_topics():
    chain("ab", "topics: {t: {publishers: [a], subscribers: [b]}}", excluded=[">"])
    assert codes(check()) == ["MOM803 error"]


@pytest.mark.parametrize(("attributes", "expected"), [("", ["MOM803 warning"]), ('networkTTL="1"', [])])
def test_only_a_default_ttl_warns(attributes, expected):
    chain(attributes=attributes, dynamic=["queue://orders"])
    assert codes(check()) == expected


def test_a_standby_need_not_reach_its_active_broker():
    failover = '<networkConnector duplex="true" uri="masterslave:(tcp://b:61616,tcp://c:61616)"/>'
    write({"a.xml": broker("a", failover), "b.xml": broker("b"), "c.xml": broker("c")})
    assert not check().findings


@pytest.mark.parametrize("attributes", ["", 'networkTTL="1"', 'consumerTTL="1"'])
@pytest.mark.slow
def test_fix_writes_ttls_that_take_effect(attributes):
    chain("abcde", "topics: {t: {publishers: [a], subscribers: [e]}}", attributes)
    run("fix", ".")
    assert set(codes(check())) == {"MOM501 note"}


def test_multicast_groups():
    def member(name, uri):
        text = broker(name, f'<networkConnector networkTTL="2" uri="multicast://{uri}"/>')
        return {
            f"{name}.xml": text.replace(
                "<transportConnector ", f'<transportConnector discoveryUri="multicast://{uri}" '
            )
        }

    write(member("a", "default") | member("b", "239.255.2.3:6155") | member("c", "default?group=other"))
    assert [(finding.code, finding.file) for finding in check().findings] == [("MOM816", "c.xml")]
    write(member("c", "default?group=default"))
    assert codes(check()) == ["MOM804 warning"]
    assert len(inspect(".")[0]["links"]) == 6


@pytest.mark.parametrize(
    ("tag", "is_refused"), [("5.18.7", True), ("5.19.0", False), ("6.1.8", True), ("latest", False)]
)
def test_an_attribute_needs_its_release(tag, is_refused):
    mount = "./a.xml:/opt/apache-activemq/conf/activemq.xml"
    write({"compose.yaml": f"services:\n  a:\n    image: apache/activemq-classic:{tag}\n    volumes: [{mount}]\n"})
    write({"a.xml": broker("a", connector("hub", 'autoStart="true"'))})
    assert [(finding.code, tag in finding.message) for finding in check().findings] == [("MOM813", True)] * is_refused


@pytest.mark.parametrize(
    "settings",
    [
        {"virtual": composite("t", "${U}")},
        {"virtual": '<virtualTopic name="V.>" prefix="C.*.to-"/>'},
        {"attributes": 'useMirroredQueues="true"'},
        {"more": '<plugins><bean class="example.Router"/></plugins>'},
        {"more": "<policyEntry><dispatchPolicy><clientIdFilterDispatchPolicy/></dispatchPolicy></policyEntry>"},
    ],
)
def test_unmodelled_settings_matter_only_in_a_network(settings):
    write({"b.xml": broker("b", **settings)})
    assert not check().findings
    write({"a.xml": broker("a", connector("b"))})
    assert codes(check()) == ["MOM816 note"]


def test_numbered_files_are_peers_although_another_file_has_the_port():
    files = {"pair1": broker("one"), "other": broker("other"), "pair2": broker("two", connector("localhost"))}
    write({f"{name}.xml": text.replace("two:61616", "two:61618") for name, text in files.items()})
    assert [(link["from"], link["to"]) for topology in inspect(".") for link in topology["links"]] == [("two", "one")]


@pytest.mark.parametrize(
    ("name", "expected"), [("broker.util.LoggingBrokerPlugin", []), ("security.AuthorizationPlugin", ["MOM816 note"])]
)
def test_shipped_plugins_as_plain_beans(name, expected):
    plugins = f'<plugins><bean class="org.apache.activemq.{name}"/></plugins>'
    write({"a.xml": broker("a", connector("b"), more=plugins), "b.xml": broker("b")})
    assert codes(check()) == expected


@pytest.mark.parametrize("peer", ["brokerB", "other"])
def test_peers_that_share_a_local_port_are_alternatives(peer):
    files = {"brokerA": broker("a", connector("b")), peer: broker("b"), "secure": broker("b")}
    write({f"{name}.xml": text.replace("b:61616", "localhost:61617") for name, text in files.items()})
    report = check()
    assert (codes(report), report.summary.deployments, report.summary.complete) == ([], 2, True)

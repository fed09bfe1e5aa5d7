"""Tests virtual destinations in a network. ``tests/brokers/test_activemq.py`` compares the model with real brokers."""

import pytest

from tests.brokers.activemq import broker, composite, connector
from tests.support.repositories import check, codes, write

pytestmark = pytest.mark.slow
VIRTUAL = '<virtualTopic name="V.>"/>'
FILTERED = (
    '<compositeTopic name="t" forwardOnly="false">'
    '<forwardTo><filteredDestination selector="n=1" topic="u"/></forwardTo></compositeTopic>'
)
DUPLICATE, UNDECIDED = ["MOM804 warning"], ["MOM816 note"]


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def pair(virtual, sections="", **settings):
    write({"a.xml": broker("a", connector("b", **settings), virtual=virtual), "b.xml": broker("b", virtual=virtual)})
    if sections:
        write({"net.mom.yaml": "momlint: 1\nbrokers: {a: {config: a.xml}, b: {config: b.xml}}\n" + sections})
    return check()


@pytest.mark.parametrize(
    ("virtual", "settings", "expected"),
    [
        (VIRTUAL, {}, DUPLICATE),
        (VIRTUAL, {"excluded": ["V.x", "V", "queue://Consumer.x.>"]}, DUPLICATE),
        (VIRTUAL, {"dynamic": ["V.eu.*", "queue://Consumer.A.V.us.*"]}, []),
        (VIRTUAL, {"excluded": ["queue://Consumer.*.V.>"]}, []),
        ("", {}, []),
        (FILTERED, {}, UNDECIDED),
        (FILTERED, {"excluded": ["u"]}, []),
        (composite("t", "t"), {}, UNDECIDED),
    ],
)
def test_two_brokers(virtual, settings, expected):
    assert codes(pair(virtual, **settings)) == expected


def test_the_example_matches_both_lists():
    (found,) = pair(VIRTUAL, dynamic=["V.eu.*", "queue://Consumer.A.V.*.paid"]).findings
    assert "`Consumer.A.V.eu.paid` at `a` and `b`" in found.message
    assert (found.file, found.related[0].file) == ("b.xml", "a.xml")


@pytest.mark.parametrize(("topic", "expected"), [("V.orders", DUPLICATE), ("prices", [])])
def test_only_a_subscribed_topic_crosses(topic, expected):
    assert codes(pair(VIRTUAL, f"subscriptions: [{{at: b, filter: {topic}}}]")) == expected


def test_virtual_demand_is_not_modelled_for_declared_clients():
    assert codes(pair("", "subscriptions: [{at: b, filter: t}]", attributes='useVirtualDestSubs="true"')) == UNDECIDED


def test_the_number_of_copies_is_limited(monkeypatch):
    monkeypatch.setattr("momlint.readers.products.activemq.virtual_destinations.MAX_COPIES", 2)
    assert codes(pair(VIRTUAL)) == UNDECIDED


def test_a_large_mesh_of_queues_is_decided():
    names = "abcdefghij"
    for name in names:
        connectors = (connector(peer, 'networkTTL="-1"', excluded=[">"]) for peer in names if peer != name)
        write({f"{name}.xml": broker(name, *connectors, virtual=VIRTUAL)})
    assert not check().findings

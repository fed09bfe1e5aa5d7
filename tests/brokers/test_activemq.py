"""Compares momlint's findings with what networks of real ActiveMQ brokers deliver."""

import random
from collections import Counter
from itertools import permutations

import pytest

from tests.brokers.activemq import Refused, broker, composite, connector, driver
from tests.support.budget import seeds
from tests.support.repositories import check, inspect, write

pytestmark = pytest.mark.slow
UNSUPPRESSED = 'suppressDuplicateTopicSubscriptions="false"'
NO_CONDUIT = 'conduitSubscriptions="false"'
KEEP = 'forwardOnly="false"'
LOCAL_FIRST = 'decreaseNetworkConsumerPriority="true"'


@pytest.fixture(scope="module")
def activemq(tmp_path_factory):
    with driver(tmp_path_factory.mktemp("activemq")) as running:
        yield running


@pytest.fixture
def findings(tmp_path, monkeypatch):
    """Return a function that checks brokers, with a manifest if it receives further sections."""
    monkeypatch.chdir(tmp_path)

    def run(files, sections=""):
        write({f"{name}.xml": text for name, text in files.items()})
        if sections:
            brokers = ", ".join(f"{name}: {{config: {name}.xml}}" for name in files)
            write({"net.mom.yaml": f"momlint: 1\nbrokers: {{{brokers}}}\n{sections}"})
        report = check()
        assert not any(finding.code == "MOM816" for finding in report.findings)
        return report.findings

    return run


def random_network(seed):
    """Return a chain of brokers whose connectors have random TTLs and queue lists."""
    draw = random.Random(seed)
    patterns = ["queue://>", "queue://x.>", "queue://y.*", "queue://*.ac", "x.>"]
    files = {"d": broker("d")}
    for name, peer in ("cd", "bc", "ab"):
        keys = draw.sample(["networkTTL", "messageTTL", "consumerTTL"], draw.choice([0, 1, 2, 2, 3]))
        attributes = [f'{key}="{draw.choice([1, 2, 3, -1])}"' for key in keys]
        lists = {key: draw.sample(patterns, 1) for key in ("dynamic", "excluded") if draw.random() < 0.25}
        if draw.random() < 0.3:
            # A static queue also drains the brokers behind it, so it must lead towards its consumer.
            lists["static"] = ["queue://x.ad"]
        elif draw.random() < 0.7:
            attributes.append('duplex="true"')
        files[name] = broker(name, connector(peer, " ".join(attributes), **lists))
    return files


@pytest.mark.parametrize("seed", seeds(10))
@pytest.mark.sample(4)
def test_queue_reachability(seed, activemq, findings):
    files = random_network(seed)
    queues = {
        f"{prefix}.{producer}{other}": (producer, other)
        for prefix in "xy"
        for producer, other in permutations(files, 2)
    }
    sent, subscribed = ([(ends[end], f"queue://{name}") for name, ends in queues.items()] for end in (0, 1))
    delivered = {name.removeprefix("queue://") for _, name, _, _ in activemq.observe(files, sent, subscribed)}
    lines = (
        f"  {name}: {{producers: [{producer}], consumers: [{other}]}}\n" for name, (producer, other) in queues.items()
    )
    unreachable = {
        finding.data["queue"] for finding in findings(files, "queues:\n" + "".join(lines)) if finding.code == "MOM803"
    }
    assert unreachable == queues.keys() - delivered


@pytest.mark.parametrize(
    "connectors",
    [
        [{}, {}],
        [{"static": ["t"]}, {"static": ["t"]}],
        [{"static": ["t"]}, {}],
        [{"static": ["t"]}, {"excluded": ["t"]}],
        [{"attributes": UNSUPPRESSED}, {"attributes": UNSUPPRESSED}],
        [{"attributes": NO_CONDUIT}],
        [{"attributes": NO_CONDUIT, "excluded": [">"]}, {"excluded": ["queue://>"]}],
    ],
)
def test_duplicates_between_two_brokers(connectors, activemq, findings):
    elements = (connector("b", name=f"c{number}", **attributes) for number, attributes in enumerate(connectors))
    files = {"b": broker("b"), "a": broker("a", *elements)}
    subscribers = [("b", "t")] * (2 if connectors[0].get("attributes") == NO_CONDUIT else 1)
    copies = activemq.observe(files, [("a", "t")], subscribers).total() / len(subscribers)
    assert [finding.code for finding in findings(files)] == {1: [], 2: ["MOM804"]}[copies]


@pytest.mark.parametrize("attributes", ["", 'messageTTL="2"', 'consumerTTL="2"', 'networkTTL="2"'])
def test_default_ttl(attributes, activemq, findings):
    files = {
        "c": broker("c"),
        "b": broker("b", connector("c", attributes)),
        "a": broker("a", connector("b", attributes)),
    }
    delivered = activemq.observe(files, [("a", "t")], [("c", "t")])
    assert [f"{finding.code} {finding.severity}" for finding in findings(files)] == (
        [] if delivered else ["MOM803 warning"]
    )


@pytest.mark.parametrize(("name", "jmx"), [('name="x"', "false"), ("", "false"), ("", "true")])
def test_repeated_connector_names(name, jmx, activemq, findings):
    text = broker("a", connector("b", name="x"), connector("c", name="x"), attributes=f'useJmx="{jmx}"')
    files = {"b": broker("b"), "c": broker("c"), "a": text.replace('name="x"', name)}
    codes = [finding.code for finding in findings(files)]
    if codes:
        assert codes == ["MOM813"]
        with pytest.raises(Refused, match=r"already used|registered in JMX"):
            activemq.observe(files, [], [])
    else:
        assert activemq.observe(files, [("a", "t")], [("b", "t"), ("c", "t")]).total() == 2


@pytest.mark.parametrize(
    ("virtual", "excluded"),
    [
        ('<virtualTopic name="t" prefix="Consumer.*."/>', ["t"]),
        ('<virtualTopic name="t" prefix="Consumer.*."/>', ["queue://Consumer.>"]),
        (composite("t", "queue://Consumer.A.t"), []),
    ],
)
def test_accepted_virtual_destinations_deliver_one_copy(virtual, excluded, activemq, findings):
    files = {"b": broker("b", virtual=virtual), "a": broker("a", connector("b", excluded=excluded), virtual=virtual)}
    delivered = activemq.observe(files, [("a", "t")], [("b", "t"), ("b", "queue://Consumer.A.t")])
    assert set(delivered.values()) == {1}
    assert not findings(files)


def mesh(attributes):
    return {name: broker(name, *(connector(peer, attributes) for peer in "abc" if peer != name)) for name in "abc"}


def most_copies_in_mesh(activemq, files):
    return max(activemq.observe(files, [("a", "t")], [(name, "t") for name in files]).values())


@pytest.mark.parametrize("attributes", ["", f'networkTTL="3" {UNSUPPRESSED}', 'consumerTTL="1" messageTTL="-1"'])
def test_a_mesh_with_subscribers_everywhere(attributes, activemq, findings):
    files = mesh(attributes)
    copies = most_copies_in_mesh(activemq, files)
    assert [finding.code for finding in findings(files)] == {1: [], 2: ["MOM804"]}[copies]


def test_suppressing_duplicate_subscriptions_does_not_protect_a_mesh(activemq, findings):
    # A broker hears of each subscription on two paths, and suppresses the later one. In a few starts, that order
    # happens to leave one path to each subscriber. The finding is right if any start gives a duplicate.
    files = mesh('networkTTL="3"')
    assert any(most_copies_in_mesh(activemq, files) == 2 for _ in range(30))
    assert [finding.code for finding in findings(files)] == ["MOM804"]


def virtual_topic(attributes=""):
    return f'<virtualTopic name="t" {attributes}/>'


def most_copies(activemq, files, source, targets):
    """Return the largest number of copies at one topic subscriber, or at all consumers of one queue."""
    subscribed = [(name, target) for name in files for target in targets]
    subscribed += [(name, source) for name in files if name != "a" or not source.startswith("queue:")]
    copies = Counter()
    for (_, _, name, destination), count in activemq.observe(files, [("a", source)], subscribed).items():
        copies[destination, "" if destination.startswith("queue:") else name] += count
    return max(copies.values())


@pytest.mark.parametrize(
    ("virtual", "source", "target", "lists", "copies"),
    [
        (virtual_topic(), "t", "queue://Consumer.A.t", {}, 2),
        (virtual_topic('local="true"'), "t", "queue://Consumer.A.t", {}, 1),
        (virtual_topic('prefix="c.*." postfix=".q"'), "t", "queue://c.A.t.q", {"excluded": ["queue://c.B.>"]}, 2),
        ("", "VirtualTopic.t", "queue://Consumer.A.VirtualTopic.t", {"static": ["VirtualTopic.t"]}, 2),
        (composite("t", "u"), "t", "u", {}, 1),
        (composite("t", "u", attributes=KEEP), "t", "u", {}, 2),
        (composite("t", "u", attributes=KEEP), "t", "u", {"excluded": ["u"]}, 1),
        (composite("queue://q", "queue://r", attributes=KEEP), "queue://q", "queue://r", {}, 2),
        (composite("t.>", "u", attributes=KEEP) + virtual_topic(), "t", "u", {"excluded": [">"]}, 2),
        (composite("t", "u", "queue://q") + composite("u", "queue://q"), "t", "queue://q", {}, 1),
    ],
)
def test_copies_from_virtual_destinations(virtual, source, target, lists, copies, activemq, findings):
    files = {"b": broker("b", virtual=virtual), "a": broker("a", connector("b", LOCAL_FIRST, **lists), virtual=virtual)}
    assert most_copies(activemq, files, source, [target]) == copies
    assert [finding.code for finding in findings(files)] == ["MOM804"] * (copies - 1)


@pytest.mark.parametrize("consumers", ["a", "b", "c", "abc"])
@pytest.mark.parametrize("forwards_queues", [True, False])
def test_local_virtual_topics_lose_nothing_if_the_queues_are_forwarded(consumers, forwards_queues, activemq):
    attributes, excluded = 'duplex="true" networkTTL="2"', [] if forwards_queues else ["queue://>"]
    links = {"c": [], **{name: [connector(peer, attributes, excluded=excluded)] for name, peer in ("bc", "ab")}}
    files = {name: broker(name, *some, virtual=virtual_topic('local="true"')) for name, some in links.items()}
    topics = [(name, "t") for name in files]
    delivered = activemq.observe(files, topics, [*topics, *((name, "queue://Consumer.A.t") for name in consumers)])
    assert [delivered[publisher, "t", other, "t"] for publisher in files for other in files] == [1] * 9
    queued = Counter(sender for sender, _, _, destination in delivered.elements() if destination != "t")
    assert queued == Counter("abc" if forwards_queues else consumers)


@pytest.mark.parametrize(("local", "declared", "copies"), [("false", "b", 1), ("true", "b", 0), ("true", "ab", 1)])
def test_a_late_consumer_of_a_local_virtual_topic_needs_its_queue_everywhere(local, declared, copies, activemq):
    queue, virtual = (
        '<destinations><queue physicalName="Consumer.A.t"/></destinations>',
        virtual_topic(f'local="{local}"'),
    )
    links = {"b": [], "a": [connector("b")]}
    files = {
        name: broker(name, *some, virtual=virtual, more=queue * (name in declared)) for name, some in links.items()
    }
    delivered = activemq.observe(files, [("a", "t")], [("b", "t")], late=[("b", "queue://Consumer.A.t")])
    assert delivered["a", "t", "b", "t"] == 1
    assert delivered.total() == 1 + copies


@pytest.mark.parametrize("seed", seeds(6))
@pytest.mark.sample(3)
def test_random_composite_topics(seed, activemq, findings):
    draw, files = random.Random(seed), {}
    for name, peer in (("c", ""), "bc", "ab"):
        pairs = [pair for pair in (("t", draw.choice("uv")), "uv") if draw.random() < 0.5]
        virtual = "".join(composite(*pair, attributes=draw.choice(["", KEEP])) for pair in pairs)
        attributes = f'networkTTL="{draw.choice([1, 2])}" duplex="{draw.choice(["true", "false"])}"'
        links = [connector(remote, attributes, excluded=draw.sample("tuv", draw.choice([0, 1]))) for remote in peer]
        files[name] = broker(name, *links, virtual=virtual)
    everywhere = [(name, topic) for name in files for topic in "tuv"]
    copies = max(activemq.observe(files, everywhere, everywhere).values())
    assert {finding.code for finding in findings(files)} == ({"MOM804"} if copies > 1 else set())


@pytest.mark.parametrize("excluded", [["t"], ["queue://>"]])
def test_virtual_destination_subscriptions_add_no_copy(excluded, activemq, findings):
    on = 'useVirtualDestSubs="true"'
    settings = {"virtual": virtual_topic(), "attributes": f'useJmx="false" {on}'}
    files = {"b": broker("b", **settings), "a": broker("a", connector("b", on, excluded=excluded), **settings)}
    delivered = activemq.observe(files, [("a", "t")], [("b", "t"), *(("b", f"queue://Consumer.{n}.t") for n in "AB")])
    assert set(delivered.values()) == {1}
    assert not findings(files)


def entry(pattern, groups):
    return f'<authorizationEntry topic="{pattern}" read="{groups}" write="{groups}" admin="{groups}"/>'


@pytest.mark.parametrize("restricted", "ab")
@pytest.mark.parametrize(
    ("entries", "copies"),
    [
        (entry(">", "links") + entry("t", "others"), 1),
        (entry("t.>", "*"), 1),
        (entry("u", "links"), 0),
    ],
)
def test_permissions(entries, copies, restricted, activemq, tmp_path):
    plugins = f"""<plugins><simpleAuthenticationPlugin anonymousAccessAllowed="true"><users>
<authenticationUser username="link" password="s3cret" groups="staff, links"/></users></simpleAuthenticationPlugin>
<authorizationPlugin><map><authorizationMap><authorizationEntries>
{entry(">", "anonymous")}{entry("ActiveMQ.Advisory.>", "staff")}{entries}
</authorizationEntries></authorizationMap></map></authorizationPlugin></plugins>"""
    connectors = {"b": "", "a": connector("b", 'userName="link" password="s3cret"', dynamic=["t"])}
    files = {name: broker(name, element, more=plugins * (name == restricted)) for name, element in connectors.items()}
    write({f"{name}.xml": text for name, text in files.items()}, tmp_path)
    # A refusal cannot cause a loop or a duplicate, so only `inspect` shows its gap.
    assert not check(tmp_path).findings
    assert any(file["status"] == "partial" for file in inspect(str(tmp_path))[0]["inputs"]) == (not copies)
    assert activemq.observe(files, [("a", "t")], [("b", "t")]).total() == copies


def policies(entries):
    return f"<destinationPolicy><policyMap>{entries}</policyMap></destinationPolicy>"


def entries(*attributes):
    return policies(f"<policyEntries>{''.join(f'<policyEntry {entry}/>' for entry in attributes)}</policyEntries>")


@pytest.mark.parametrize(
    ("policy", "at", "subscriber", "copies"),
    [
        ("", "d", "d", 2),
        (entries('topic=">"'), "d", "d", 1),
        (entries('topic="x.>" enableAudit="true"'), "d", "d", 1),
        (entries('topic="y.>"', 'queue=">"'), "d", "d", 2),
        (entries('topic=">"', 'topic="x.>" enableAudit="false"'), "d", "d", 2),
        (entries('topic=">" enableAudit="false"', 'topic="x.>"'), "d", "d", 1),
        (policies("<defaultEntry><policyEntry/></defaultEntry>"), "d", "d", 1),
        (entries('topic=">"'), "d", "e", 1),
        (entries('topic=">"'), "b", "d", 2),
    ],
    ids=["none", "all", "prefix", "others", "disabled", "enabled", "default", "upstream", "before-the-paths-meet"],
)
def test_topic_audit(activemq, findings, policy, at, subscriber, copies):
    peers = {"e": "", "d": "e", "c": "d", "b": "d", "a": "bc"}
    files = {
        name: broker(name, *(connector(to, f'networkTTL="3" {UNSUPPRESSED}') for to in own), more=policy * (name == at))
        for name, own in peers.items()
    }
    assert sum(activemq.observe(files, [("a", "x.1")], [(subscriber, "x.1")]).values()) == copies
    declared = f"publications: [{{at: a, filter: x.1}}]\nsubscriptions: [{{at: {subscriber}, filter: x.1}}]\n"
    assert [finding.code for finding in findings(files, declared)].count("MOM804") == copies - 1

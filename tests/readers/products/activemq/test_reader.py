"""Tests the ActiveMQ Classic reader: links, findings and their locations, and copy counts against a simulation."""

from __future__ import annotations

import random
from collections import Counter
from dataclasses import replace
from pathlib import Path

import pytest

from momlint.checking import Options, lint_bytes
from momlint.findings import Severity
from momlint.model.bridged.subscriptions import Need
from momlint.model.network.broker import Broker
from momlint.readers.products.registry import kind_of
from tests.readers.products.activemq.configs import broker, listed, mixed, to
from tests.readers.products.judging import copies, net_of_files
from tests.readers.products.memory_files import read_bytes
from tests.readers.products.told import codes, verdict
from tests.support.budget import seeds
from tests.support.checking import lint_files


def read(connectors: str) -> Broker:
    """Read a broker with these connectors."""
    return read_bytes("activemq", broker("edge", connectors).encode(), "edge.xml")


def passes(config: Broker) -> list[tuple[str, int | None, list[tuple[str, bool]]]]:
    return [
        (link.id, link.max_hops, [(entry.pattern, entry.denied) for entry in link.filters]) for link in config.routes
    ]


# -- links ------------------------------------------------------------------------------------------------------------


def test_a_connector_is_outbound_unless_it_is_duplex() -> None:
    config = read(to("hub") + to("other", 'duplex="true" networkTTL="3"'))
    assert passes(config) == [
        ("to-hub.out", 1, [(">", False)]),
        ("to-other.out", 3, [(">", False)]),
        ("to-other.in", 3, [(">", False)]),
    ]
    assert [link.outward for link in config.routes] == [True, True, False]
    assert [(address.host, address.port) for address in config.routes[0].remote.addresses] == [("hub.example", 61616)]
    assert config.called == "edge"
    assert config.problems == ()


def test_network_ttl_overrides_message_ttl_and_minus_one_is_unlimited() -> None:
    config = read(to("a", 'networkTTL="2" messageTTL="4"') + to("b", 'consumerTTL="5"') + to("c", 'messageTTL="-1"'))
    assert [link.max_hops for link in config.routes] == [2, 1, None]


def test_excluded_goes_first_then_static_then_dynamic() -> None:
    inside = listed("dynamicallyIncludedDestinations", "a.&gt;") + listed("staticallyIncludedDestinations", "s.x")
    config = read(to("hub", inside=inside + listed("excludedDestinations", "a.secret.>")))
    # Static topics cross even without a subscriber, so they get a separate link.
    assert [route[2] for route in passes(config)] == [
        [("a.secret.>", True), ("s.x", False)],
        [("a.secret.>", True), ("a.>", False)],
    ]
    assert [link.demand_hops for link in config.routes] == [None, 1]


def test_only_a_dynamic_list_restricts_topics() -> None:
    queues = listed("dynamicallyIncludedDestinations", "work.>", kind="queue")
    assert passes(read(to("hub", inside=listed("excludedDestinations", "a"))))[0][2] == [("a", True), (">", False)]
    assert [link.filters for link in read(to("hub", inside=queues)).routes] == [()]
    assert passes(read(to("hub", inside=queues + listed("staticallyIncludedDestinations", "s"))))[0][2] == [
        ("s", False)
    ]


def test_excluding_a_queue_excludes_no_topic() -> None:
    config = read(to("hub", inside=listed("excludedDestinations", "a.>", kind="queue")))
    assert passes(config)[0][2] == [(">", False)]


def test_a_static_bridge_ignores_subscriptions() -> None:
    inside = listed("staticallyIncludedDestinations", "s.>") + listed("dynamicallyIncludedDestinations", "d")
    assert passes(read(to("hub", 'staticBridge="true"', inside)))[0][2] == [("s.>", False)]
    # A consumer TTL of 0 has the same effect.
    assert passes(read(to("hub", 'consumerTTL="0"', inside)))[0][2] == [("s.>", False)]


def test_a_physical_name_may_have_several_names_and_options() -> None:
    inside = listed("dynamicallyIncludedDestinations", "a.x, b.y?consumer.prefetchSize=1")
    assert passes(read(to("hub", inside=inside)))[0][2] == [("a.x", False), ("b.y", False)]


@pytest.mark.parametrize(
    ("uri", "hosts"),
    [
        ("static:(tcp://a:1,tcp://b:2)", [["a"], ["b"]]),
        ("static://(tcp://a:1)?maxReconnectDelay=5000&amp;useExponentialBackOff=false", [["a"]]),
        ("static:tcp://a:1,ssl://b:2", [["a"], ["b"]]),
        ("masterslave:(tcp://a:1,tcp://b:2)", [["a", "b"]]),
        ("static:(failover:(tcp://a:1,tcp://b:2)?randomize=false,nio://c:3)", [["a", "b"], ["c"]]),
        ("static:(masterslave:(tcp://a:1,tcp://b:2))", [["a", "b"]]),
        ("static:( tcp://a:1 ,\n tcp://b:2 )", [["a"], ["b"]]),
        ("tcp://a:1", [["a"]]),
        ("multicast://default", []),
        ("static:(vm://localhost)", []),
    ],
)
def test_hosts_in_a_uri(uri: str, hosts: list[list[str]]) -> None:
    config = read(to(uri, name="x"))
    assert [[address.host for address in link.remote.addresses] for link in config.routes] == hosts


def test_columns_count_characters() -> None:
    text = broker("bäh", to("hub", inside="\n  " + listed("dynamicallyIncludedDestinations", "ü.>"))).replace(
        "\n", "\r\n"
    )
    config = read_bytes("activemq", text.encode(), "a.xml")
    link = config.routes[0]
    assert (link.at.line, link.at.column, link.at.end_column) == (4, 0, len("<networkConnector"))
    assert link.filters[0].at[:4] == (5, 35, 5, 35 + len('<topic physicalName="ü.>'))
    line = text.split("\r\n")[4]
    assert (link.remote.addresses[0].at.line, link.remote.addresses[0].at.column) == (4, line.index("tcp://"))
    assert config.called == "bäh"


def test_a_declared_single_byte_encoding_is_read() -> None:
    text = broker("bäh", to("hub")).replace("UTF-8", "ISO-8859-1")
    config = read_bytes("activemq", text.encode("latin-1"), "a.xml")
    assert config.called == "bäh"
    assert config.problems == ()


# -- invalid input ----------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("connector", "code", "marked"),
    [
        ('<networkConnector name="x"/>\n', "MOM813", "<networkConnector "),
        (to("hub", 'duplex="maybe"'), "MOM813", "maybe"),
        (to("hub", 'networkTTL="2x"'), "MOM813", "2x"),
        (to("hub", 'networkTTL="${TTL}"'), "MOM816", "${TTL}"),
        (to("hub", 'networkTTL="0"'), "MOM805", '0"'),
        (to("static:()", name="x"), "MOM813", "static:()"),
        (to("hub", inside=mixed("excludedDestinations", []).replace("><", "><topic/><")), "MOM813", "<topic/>"),
        (to("hub", 'netwrokTTL="3"'), "MOM814", "3"),
        (to("hub", 'netwrokTTL="3"') + to("hub2", 'netwrokTTL="3"'), "MOM814", "3"),
        (to("zeroconf://default", name="x"), "MOM816", "zeroconf:"),
        ('<ldapNetworkConnector uri="ldap://x"/>\n', "MOM816", "<ldap"),
    ],
)
def test_finding_codes_and_locations(connector: str, code: str, marked: str) -> None:
    assert codes(read(connector)) == [(code, 5, connector.replace("61616", "-----").index(marked) + 1)]


def test_an_invalid_connector_does_not_hide_the_others() -> None:
    config = read('<networkConnector name="x"/>\n' + to("hub"))
    assert [link.id for link in config.routes] == ["to-hub.out"]


def test_a_doctype_is_rejected_before_entities_expand() -> None:
    bomb = '<!DOCTYPE lolz [<!ENTITY a "aaaaaaaaaa"><!ENTITY b "&a;&a;&a;">]>\n<broker brokerName="&b;"/>'
    config = read_bytes("activemq", bomb.encode(), "a.xml")
    assert codes(config) == [("MOM101", 1, 1)]
    outside = '<!DOCTYPE x SYSTEM "file:///etc/passwd">\n<broker/>'
    assert codes(read_bytes("activemq", outside.encode(), "a.xml")) == [("MOM101", 1, 1)]


def test_invalid_xml_is_located() -> None:
    text = broker("edge", to("hub") + "<networkConnector\n").replace("</broker>", "</brokers>")
    config = read_bytes("activemq", text.encode(), "a.xml")
    assert [problem[0] for problem in codes(config)] == ["MOM101"]
    assert codes(config)[0][1] in (6, 7)
    # Connectors that end before the error are kept.
    assert [link.id for link in config.routes] == ["to-hub.out"]


# -- whole topologies -------------------------------------------------------------------------------------------------


def test_a_pair_that_is_duplex_on_both_sides_is_fine(tmp_path: Path) -> None:
    """Seen on ActiveMQ 5.17.2: no duplicates."""
    files = {"a.xml": broker("a", to("b", 'duplex="true"')), "b.xml": broker("b", to("a", 'duplex="true"'))}
    assert verdict(files, tmp_path) == []


def ring(ttl: int, more: str = "") -> dict[str, str]:
    inside = listed("dynamicallyIncludedDestinations", "&gt;")
    return {
        f"{name}.xml": broker(name, to(other, f'duplex="true" networkTTL="{ttl}" {more}', inside))
        for name, other in ("ab", "bc", "ca")
    }


@pytest.mark.slow
def test_a_triangle_of_more_than_one_hop_gives_two_copies(tmp_path: Path) -> None:
    """ActiveMQ 5.17.2 delivered two copies with a TTL of 3, and one copy with a TTL of 1."""
    assert [outcome[0] for outcome in verdict(ring(3), tmp_path)] == ["MOM804"]
    assert verdict(ring(1), tmp_path) == []


@pytest.mark.slow
def test_formatting_does_not_change_the_verdict(tmp_path: Path) -> None:
    expected = verdict(ring(3), tmp_path)
    assert [outcome[0] for outcome in expected] == ["MOM804"]
    for change in (
        lambda text: text.replace("\n", "\r\n"),
        lambda text: text + "<!-- the end -->\n",
        lambda text: text.replace("</broker>", '<systemUsage/><plugins><x y="1"/></plugins></broker>'),
        lambda text: text.replace("<networkConnectors>", "<networkConnectors><!-- a -->"),
        lambda text: (
            text.replace("xmlns=", "xmlns:amq=").replace("<broker", "<amq:broker").replace("</broker", "</amq:broker")
        ),
    ):
        files = {name: change(text) for name, text in reversed(list(ring(3).items()))}
        assert verdict(files, tmp_path) == expected
    renamed = {
        f"x{name}": text.replace("a.example", "xa.example")
        .replace("b.example", "xb.example")
        .replace("c.example", "xc.example")
        .replace('brokerName="', 'brokerName="x')
        for name, text in ring(3).items()
    }
    assert verdict(renamed, tmp_path) == [(code, f"x{file}", line) for code, file, line in expected]


def test_a_fully_excluded_filter_is_unused(tmp_path: Path) -> None:
    inside = "\n" + listed("excludedDestinations", "a.>") + "\n" + listed("dynamicallyIncludedDestinations", "a.b", "c")
    files = {"a.xml": broker("a", to("b", inside=inside)), "b.xml": broker("b", "")}
    assert verdict(files, tmp_path) == [("MOM805", "a.xml", 7)]


@pytest.mark.slow
def test_each_link_of_a_chain_needs_a_higher_message_ttl(tmp_path: Path) -> None:
    """Link i from the publisher needs a limit of i: 1 and 2 deliver, 2 and 1 do not."""
    for first, second, expected in (("1", "2", []), ("2", "1", ["MOM803"])):
        files = {
            "a.xml": broker("a", to("b", f'messageTTL="{first}" consumerTTL="9"')),
            "b.xml": broker("b", to("c", f'messageTTL="{second}" consumerTTL="9"')),
            "c.xml": broker("c", ""),
        }
        for name, text in files.items():
            (tmp_path / name).write_text(text)
        manifest = tmp_path / "estate.mom.yaml"
        manifest.write_text(
            "momlint: 1\nclosed: true\nbrokers:\n"
            + "".join(f'  {name}: {{config: {name}.xml, hosts: ["{name}.example"]}}\n' for name in "abc")
            + "topics: {news.x: {publishers: [a], subscribers: [c]}}\n"
        )
        report = lint_files([str(manifest)], Options())
        assert [finding.code for finding in report.findings if finding.severity is Severity.ERROR] == expected


def chain(folder: Path, first: str, second: str) -> str:
    """a → b → c, and what a publishes is wanted at c."""
    files = {"a": broker("a", to("b", first)), "b": broker("b", to("c", second)), "c": broker("c", "")}
    for name, text in files.items():
        (folder / f"{name}.xml").write_text(text)
    manifest = folder / "estate.mom.yaml"
    manifest.write_text(
        "momlint: 1\nclosed: true\nbrokers:\n"
        + "".join(f'  {name}: {{config: {name}.xml, hosts: ["{name}.example"]}}\n' for name in files)
        + "topics: {news.x: {publishers: [a], subscribers: [c]}}\n"
    )
    return str(manifest)


@pytest.mark.slow
def test_a_chain_needs_enough_consumer_ttl(tmp_path: Path) -> None:
    """A link at distance d from the consumer needs a consumerTTL of d. The default is networkTTL, or else 1."""
    for first, second, expected in (
        ("", 'networkTTL="2"', [("MOM803", "a.xml", 5)]),
        ('consumerTTL="2"', 'networkTTL="2"', []),
        ('networkTTL="2"', 'messageTTL="2"', []),
        ('networkTTL="2"', 'messageTTL="2" consumerTTL="-1"', []),
        ('messageTTL="-1"', 'networkTTL="2"', [("MOM803", "a.xml", 5)]),
    ):
        report = lint_files([chain(tmp_path, first, second)], Options())
        errors = [finding for finding in report.findings if finding.severity is Severity.ERROR]
        assert [(finding.code, Path(finding.file).name, finding.span.start.line) for finding in errors] == expected
        if errors:
            assert errors[0].help.startswith("let subscriptions propagate over 2 links")


def test_a_detour_beyond_the_consumer_ttl_does_not_deliver() -> None:
    """a → b → c and a → d → e → b → c, where a does not hear of c by way of d."""
    text = """
momlint: 1
brokers: {a: , b: , c: , d: , e: }
routing: {protocol: relay, syntax: jms, guard: {visited: broker}}
links:
  - {id: ab, from: a, to: b, demand_hops: 2}
  - {id: bc, from: b, to: c, demand_hops: 1}
  - {id: ad, from: a, to: d, demand_hops: 3}
  - {id: de, from: d, to: e, demand_hops: 3}
  - {id: eb, from: e, to: b, demand_hops: 3}
topics: {news: {publishers: [a], subscribers: [c]}}
failures: {tolerate: {links: 1}}
"""
    report = lint_bytes(text.encode(), "estate.yaml", Options())
    # Away from the subscription, bc is the first link, ab and eb are the second, de is the third, and ad the fourth.
    cut = sorted(
        finding.witness.cut for finding in report.findings if finding.code == "MOM502" and finding.witness is not None
    )
    assert cut == [("ab",), ("bc",)]
    wider = text.replace("to: d, demand_hops: 3", "to: d, demand_hops: 4")
    report = lint_bytes(wider.encode(), "estate.yaml", Options())
    assert [finding.witness.cut for finding in report.findings if finding.code == "MOM502" and finding.witness] == [
        ("bc",)
    ]


@pytest.mark.slow
def test_connectors_of_one_name_to_one_broker_clash(tmp_path: Path) -> None:
    """Both use the client id ``NC_a_outbound``, so the second is refused. Ids at different brokers do not clash."""
    plain = '<networkConnector uri="static:(tcp://b.example:61616)"/>\n'
    queue = listed("dynamicallyIncludedDestinations", "q", kind="queue")
    two = plain + f'<networkConnector uri="static:(tcp://b.example:61616)">{queue}</networkConnector>\n'
    assert verdict({"a.xml": broker("a", two), "b.xml": broker("b", "")}, tmp_path) == [("MOM809", "a.xml", 6)]
    apart = plain + '<networkConnector uri="static:(tcp://c.example:61616)"/>\n'
    files = {"a.xml": broker("a", apart), "b.xml": broker("b", ""), "c.xml": broker("c", plain)}
    files["a.xml"] = files["a.xml"].replace("brokerName", 'useJmx="false" brokerName')
    assert verdict(files, tmp_path) == []


@pytest.mark.slow
def test_an_xml_comment_suppresses_a_finding(tmp_path: Path) -> None:
    for comment in (
        "<!-- momlint: ignore[MOM804] on purpose -->\n<!-- and\n why -->\n",
        "<!-- momlint: ignore[MOM804] --> ",
        "<!-- momlint: ignore[MOM8] -->\n\n",
    ):
        files = {
            name: text.replace("<networkConnector ", comment + "<networkConnector ") for name, text in ring(3).items()
        }
        found = verdict(files, tmp_path)
        assert [outcome[0] for outcome in found] == ["MOM109", "MOM109"], found  # The other two comments are unused.


def test_unrelated_xml_is_skipped() -> None:
    assert kind_of("pom.xml", b"<project><artifactId>momlint</artifactId></project>") is None
    assert kind_of("broker.xml", broker("a", to("b")).encode()) == "activemq"


# -- random topologies against an independent simulation --------------------------------------------------------------


def _jms(pattern: str, topic: str) -> bool:
    words, names = pattern.split("."), topic.split(".")
    for place, word in enumerate(words):
        if word == ">" and place == len(words) - 1:
            return len(names) >= place
        if place >= len(names) or word not in ("*", names[place]):
            return False
    return len(words) == len(names)


class _Simulated:
    """Simulates brokers that record each message's path, as ``brokerPath`` does. Each broker has one consumer."""

    def __init__(self) -> None:
        self.connectors: list[tuple[str, str, int, dict[str, list[tuple[str, str]]]]] = []

    def may_pass(self, lists: dict[str, list[tuple[str, str]]], topic: str) -> bool:
        def has(key: str) -> bool:
            return any(kind == "topic" and _jms(name, topic) for kind, name in lists[key])

        if has("excludedDestinations"):
            return False
        if has("staticallyIncludedDestinations") or not lists["dynamicallyIncludedDestinations"]:
            return True
        return has("dynamicallyIncludedDestinations")

    def publish(self, at: str, topic: str) -> Counter[tuple[str, str]]:
        arrived: Counter[tuple[str, str]] = Counter()
        waiting: list[tuple[str, tuple[str, ...]]] = [(at, ())]
        while waiting:
            here, path = waiting.pop()
            to_whom = {
                target
                for source, target, ttl, lists in self.connectors
                if source == here
                and target not in path
                and (ttl < 0 or len(path) < ttl)
                and self.may_pass(lists, topic)
            }
            for target in to_whom:
                arrived[target, topic] += 1
                waiting.append((target, (*path, here)))
        return arrived


def _random_name(rng: random.Random, *, wild: bool) -> str:
    words = [rng.choice(["a", "b", "c", *(["*"] if wild else [])]) for _ in range(rng.randint(1, 3))]
    if wild and rng.random() < 0.4:
        words[-1] = ">"
    return ".".join(words)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(10))
def test_copies_match_the_simulation(seed: int) -> None:
    rng = random.Random(f"activemq {seed}")
    names = [f"n{number}" for number in range(rng.randint(2, 5))]
    simulated = _Simulated()
    files = {}
    for name in names:
        text = ""
        for number in range(rng.randint(0, 3)):
            remotes = rng.sample([peer for peer in names if peer != name], min(len(names) - 1, rng.randint(1, 2)))
            ttl = rng.choice([1, 1, 2, 3, -1])
            duplex = rng.random() < 0.4
            lists: dict[str, list[tuple[str, str]]] = {
                key: [
                    (rng.choice(["topic", "topic", "queue"]), _random_name(rng, wild=True))
                    for _ in range(rng.choice([0, 0, 1, 2]))
                ]
                for key in ("excludedDestinations", "staticallyIncludedDestinations", "dynamicallyIncludedDestinations")
            }
            order = list(lists)
            rng.shuffle(order)
            inside = "".join(mixed(key, lists[key]) + "\n" for key in order if lists[key])
            uri = f"static:({','.join(f'tcp://{peer}.example:61616' for peer in remotes)})"
            more = f'{"networkTTL" if rng.random() < 0.5 else "messageTTL"}="{ttl}"' if ttl != 1 else ""
            if duplex:
                more += ' duplex="true"'
            text += to(uri, more, inside, name=f"c{number}")
            for remote in remotes:
                simulated.connectors.append((name, remote, ttl, lists))
                if duplex:
                    simulated.connectors.append((remote, name, ttl, lists))
        files[f"{name}.xml"] = broker(name, text)
    net = net_of_files(files, "activemq")
    for _ in range(4):
        topic = _random_name(rng, wild=False)
        for name in names:
            expected = simulated.publish(name, topic)
            if sum(expected.values()) > 200:
                continue
            found = copies(net, name, topic, twice=sum(expected.values()) < 20)
            assert found == ("ends", dict(expected)), (files, name, topic)


class _Listening(_Simulated):
    """Simulates brokers that announce subscriptions with advisory messages, which record their path.

    A static connector acts as a subscription at its local broker.
    """

    def __init__(self) -> None:
        super().__init__()
        #: The consumer TTL of each connector, in order.
        self.consumer_ttl: list[int] = []

    def is_static(self, number: int, topic: str) -> bool:
        lists = self.connectors[number][3]
        return any(kind == "topic" and _jms(name, topic) for kind, name in lists["staticallyIncludedDestinations"])

    def hears(self, number: int, topic: str, path: tuple[str, ...]) -> bool:
        """Return whether an advisory with this path crosses a connector, opposite to the messages."""
        source, target, _, lists = self.connectors[number]
        near = self.consumer_ttl[number] < 0 or len(path) <= self.consumer_ttl[number]
        return target == path[-1] and source not in path and near and self.may_pass(lists, topic)

    def is_asked(self, number: int, topic: str, subscribed: dict[str, set[str]]) -> bool:
        """Return whether any path carries a subscription's advisory across a connector."""
        source = self.connectors[number][0]
        starts = {name for name, topics in subscribed.items() if topic in topics}
        starts |= {candidate[0] for other, candidate in enumerate(self.connectors) if self.is_static(other, topic)}

        def comes(path: tuple[str, ...]) -> bool:
            return self.hears(number, topic, path) or any(
                comes((*path, candidate[0]))
                for other, candidate in enumerate(self.connectors)
                if candidate[0] != source and not self.is_static(other, topic) and self.hears(other, topic, path)
            )

        return self.is_static(number, topic) or any(comes((start,)) for start in starts if start != source)

    def delivered(self, at: str, topic: str, subscribed: dict[str, set[str]]) -> Counter[tuple[str, str]]:
        """Return the copies that reach each broker, even if it has no subscriber."""
        asked = [self.is_asked(number, topic, subscribed) for number in range(len(self.connectors))]
        kept, self.connectors = (
            self.connectors,
            [candidate for candidate, by in zip(self.connectors, asked, strict=True) if by],
        )
        try:
            return self.publish(at, topic)
        finally:
            self.connectors = kept


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(10))
def test_subscriptions_propagate_up_to_the_consumer_ttl(seed: int) -> None:
    rng = random.Random(f"consumers {seed}")
    names = [f"n{number}" for number in range(rng.randint(2, 5))]
    topics = ["a", "a.b", "c"]
    listening, files = _Listening(), {}
    for name in names:
        text = ""
        for number in range(rng.randint(0, 2)):
            remote = rng.choice([peer for peer in names if peer != name])
            ttl, away = rng.choice([1, 2, 3, -1]), rng.choice([1, 1, 2, 3, -1])
            duplex = rng.random() < 0.6
            lists: dict[str, list[tuple[str, str]]] = {
                "excludedDestinations": [],
                "staticallyIncludedDestinations": [("topic", "c")] if rng.random() < 0.15 else [],
                "dynamicallyIncludedDestinations": [("topic", rng.choice(["a.>", "a", "*.b", "c"]))]
                if rng.random() < 0.25
                else [],
            }
            inside = "".join(mixed(key, some) + "\n" for key, some in lists.items() if some)
            more = f'messageTTL="{ttl}" consumerTTL="{away}"'
            if away == ttl:
                more = f'networkTTL="{ttl}"'
            more += ' duplex="true"' * duplex
            text += to(f"static:(tcp://{remote}.example:61616)", more, inside, name=f"c{number}")
            for source, target in ((name, remote), (remote, name))[: 1 + duplex]:
                listening.connectors.append((source, target, ttl, lists))
                listening.consumer_ttl.append(away)
        files[f"{name}.xml"] = broker(name, text)
    net = net_of_files(files, "activemq")
    for _ in range(4):
        subscribed: dict[str, set[str]] = {}
        for _ in range(rng.randint(1, 3)):
            subscribed.setdefault(rng.choice(names), set()).add(rng.choice(topics))
        wanted = tuple(
            Need(net.names.index(name), net.language.topic(topic), topic, net.topology.place)
            for name in sorted(subscribed)
            for topic in sorted(subscribed[name])
        )
        listened = replace(net, wanted=wanted, declared=True)
        for name in names:
            topic = rng.choice(topics)
            expected = listening.delivered(name, topic, subscribed)
            found = copies(listened, name, topic, twice=sum(expected.values()) < 20)
            assert found == ("ends", dict(expected)), (files, subscribed, name, topic)

"""Tests the Artemis reader against the Artemis manual and source code, and its copy counts against a simulation."""

from __future__ import annotations

import random
from collections import Counter
from pathlib import Path

import pytest

from momlint.checking import Options
from momlint.cli import main
from momlint.findings import Finding, Severity
from momlint.model.network.broker import Broker
from momlint.readers.products.registry import kind_of
from tests.readers.products.artemis.configs import bridge, broker, cluster, federation, over_amqp, policy
from tests.readers.products.artemis.model import delivered, files_of, random_address, random_topology
from tests.readers.products.judging import copies, net_of_files
from tests.readers.products.memory_files import read_bytes
from tests.readers.products.told import codes, verdict
from tests.readers.products.told import told as told_in
from tests.support.budget import SCALE
from tests.support.checking import lint_files

#: The line where a test's XML starts.
FIRST = 5


def topology(folder: Path, files: dict[str, str], more: str) -> list[tuple[str, str, int]]:
    """Check the files with a closed manifest. Omit notes, unused filters and the warning about ``max-hops`` in XML."""
    for name, text in files.items():
        (folder / f"{name}.xml").write_text(text)
    manifest = folder / "estate.mom.yaml"
    lines = [f'  {name}: {{config: {name}.xml, kind: artemis, hosts: ["{name}.example"]}}\n' for name in files]
    manifest.write_text(f"momlint: 1\nclosed: true\nbrokers:\n{''.join(lines)}{more}\n")
    report = lint_files([str(manifest)], Options())
    assert report.failures == []
    return [
        (finding.code, Path(finding.file).name, finding.span.start.line)
        for finding in report.findings
        if finding.severity is not Severity.NOTE and finding.code != "MOM805"
        if finding.reason != "xml-hop-limit-ignored"
    ]


def all_findings(files: dict[str, str], folder: Path) -> list[Finding]:
    """Return all findings for the files, without a manifest."""
    for name, text in files.items():
        (folder / name).write_text(text)
    return told_in(folder, list(files))


def read(body: str, *peers: str) -> Broker:
    return read_bytes("artemis", broker("edge", body, *peers).encode(), "edge.xml")


# -- federation of addresses -------------------------------------------------------------------------------------------


def mesh(hops: int | None) -> dict[str, str]:
    """Return three brokers that federate from each other. The policy is on line 8 and its include on line 9."""
    return {
        f"{name}.xml": broker(name, federation(*peers, policies=policy(hops)), *peers)
        for name, peers in {"a": "bc", "b": "ac", "c": "ab"}.items()
    }


def ring(names: str, hops: int) -> dict[str, str]:
    """Return a ring in which each broker federates from the previous one."""
    return {
        name: broker(name, federation(names[number - 1], policies=policy(hops)), names[number - 1])
        for number, name in enumerate(names)
    }


@pytest.mark.slow
def test_a_mesh_duplicates_with_two_hops_but_not_with_one(tmp_path: Path) -> None:
    """The manual requires max-hops=1 in a mesh. In the source code, 0 or no limit also means one hop."""
    assert verdict(mesh(1), tmp_path) == []
    assert verdict(mesh(None), tmp_path) == []
    assert verdict(mesh(0), tmp_path) == []
    (finding,) = [finding for finding in all_findings(mesh(2), tmp_path) if finding.code == "MOM804"]
    assert finding.help.startswith("lower the hop limit to 1 on `a.f.b.news`, `a.f.c.news`,")
    assert {outcome[0] for outcome in verdict(mesh(-1), tmp_path)} == {"MOM801"}


@pytest.mark.parametrize("size", [3, 4, 5])
@pytest.mark.slow
def test_a_ring_needs_one_hop_less_than_it_has_brokers(size: int, tmp_path: Path) -> None:
    """The manual: "max-hops to n - 1 … so that every address in the ring receives the message exactly once"."""
    names = "abcde"[:size]
    wanted = ", ".join(f"{{at: {name}, filter: news.#}}" for name in names)
    more = f"subscriptions: [{wanted}]\npublications: [{{at: a, filter: news.x}}]"
    assert topology(tmp_path, ring(names, size - 1), more) == []
    # One hop fewer misses the last broker. One hop more returns the message to its publisher.
    assert topology(tmp_path, ring(names, size - 2), more) == [("MOM803", f"{names[-1]}.xml", FIRST + 3)]
    assert [outcome[0] for outcome in topology(tmp_path, ring(names, size), more)] == ["MOM804"]


@pytest.mark.slow
def test_a_pair_of_two_hops_sends_messages_back(tmp_path: Path) -> None:
    files = {f"{name}.xml": broker(name, federation(other, policies=policy(2)), other) for name, other in ("ab", "ba")}
    assert [outcome[0] for outcome in verdict(files, tmp_path)] == ["MOM804"]
    report = lint_files([str(tmp_path / name) for name in files], Options())
    (finding,) = [finding for finding in report.findings if finding.code == "MOM804"]
    assert finding.message == "`a` receives 2 copies of each message on topics such as `news` from its own publishers"
    assert finding.witness is not None
    assert finding.witness.paths == ("a", "a → b → a")


def test_a_downstream_reverses_the_direction(tmp_path: Path) -> None:
    """A downstream broker federates from the broker that declares it."""
    up = read(federation("hub", policies=policy()), "hub")
    down = read(federation("hub", policies=policy(), kind="downstream"), "hub")
    assert [(link.outward, link.max_hops, link.counter) for link in up.routes] == [(False, 1, "address federation")]
    assert [link.outward for link in down.routes] == [True]
    # Declaring the link at both ends creates two queues and two copies.
    files = {
        "a.xml": broker("a", federation("b", policies=policy(), kind="downstream"), "b"),
        "b.xml": broker("b", federation("a", policies=policy()), "a"),
    }
    assert [outcome[0] for outcome in verdict(files, tmp_path)] == ["MOM804"]


def test_policies_of_one_upstream_share_its_queue(tmp_path: Path) -> None:
    """The queue's name has the federation, upstream and address, but not the policy, so only one copy crosses."""
    both = policy() + policy(name="more").replace("news.#", "news.eu.#").replace("#", "#", 1)
    text = federation("a", policies=both).replace('<policy ref="news"/>', '<policy ref="news"/><policy ref="more"/>')
    files = {"a.xml": broker("a", ""), "b.xml": broker("b", text, "a")}
    # The first policy already matches every address of the second.
    assert verdict(files, tmp_path) == [("MOM805", "b.xml", FIRST + 7)]
    sets = text.replace('<policy ref="news"/><policy ref="more"/>', '<policy ref="all"/>').replace(
        "</federation>", '<policy-set name="all"><policy ref="news"/><policy ref="more"/></policy-set></federation>'
    )
    assert [link.id for link in read(sets, "a").routes] == ["f.a.news", "f.a.more"]


def test_exclusions_and_policies_without_an_include(tmp_path: Path) -> None:
    config = read(federation("hub", policies=policy(more='<exclude address-match="news.sport.#"/>')), "hub")
    assert [(entry.pattern, entry.denied) for entry in config.routes[0].filters] == [
        ("news.sport.#", True),
        ("news.#", False),
    ]
    everything = federation("hub", policies='<address-policy name="news"/>\n')
    assert [entry.pattern for entry in read(everything, "hub").routes[0].filters] == ["#"]
    # An AMQP policy includes nothing by default.
    nothing = over_amqp("hub").replace('<include address-match="news.#"/>', "")
    assert [problem[:2] for problem in codes(read(nothing))] == [("MOM805", FIRST + 2)]
    assert verdict({"a.xml": broker("a", nothing)}, tmp_path) == [("MOM805", "a.xml", FIRST + 2)]


# -- over AMQP ---------------------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_over_amqp_pairs_and_hubs_are_safe(tmp_path: Path) -> None:
    """The manual says that AMQP federation prevents loops between a pair of brokers. The same holds for a hub."""
    pair = {f"{name}.xml": broker(name, over_amqp(other)) for name, other in ("ab", "ba")}
    assert verdict(pair, tmp_path) == []
    one_side = {"a.xml": broker("a", over_amqp("b", both=True)), "b.xml": broker("b", "")}
    assert verdict(one_side, tmp_path) == []
    hub = {f"{name}.xml": broker(name, over_amqp("hub", both=True)) for name in ("a", "b", "c")}
    assert verdict({**hub, "hub.xml": broker("hub", "")}, tmp_path) == []


@pytest.mark.slow
def test_an_amqp_triangle_loops_without_a_limit(tmp_path: Path) -> None:
    """The manual: without max-hops "messages would loop forever amongst the three brokers"; with 1 they do not."""
    peers = {"a": "bc", "b": "ac", "c": "ab"}
    files = {f"{name}.xml": broker(name, over_amqp(*others)) for name, others in peers.items()}
    assert [outcome[0] for outcome in verdict(files, tmp_path)] == ["MOM801"]
    assert (
        verdict({f"{name}.xml": broker(name, over_amqp(*others, hops=1)) for name, others in peers.items()}, tmp_path)
        == []
    )


@pytest.mark.slow
def test_each_sort_of_federation_counts_its_own_hops(tmp_path: Path) -> None:
    """a, b over AMQP, c by address federation with one hop, d over AMQP with two: both limits are kept."""
    files = {
        "a": broker("a", ""),
        "b": broker("b", over_amqp("a", hops=1)),
        "c": broker("c", federation("b", policies=policy(1)), "b"),
        "d": broker("d", over_amqp("c", hops=2)),
    }
    more = "subscriptions: [{at: d, filter: news.#}]\npublications: [{at: a, filter: news.x}]"
    assert topology(tmp_path, files, more) == []
    # The finding about the second AMQP hop is located at its limit.
    files["d"] = broker("d", over_amqp("c", hops=1))
    assert topology(tmp_path, files, more) == [("MOM803", "d.xml", FIRST + 2)]


@pytest.mark.slow
def test_a_sender_and_a_receiver_of_one_destination_are_a_loop(tmp_path: Path) -> None:
    """The manual: "Do not create a sender and a receiver to the same destination. This creates an infinite loop"."""
    both = (
        '<broker-connections><amqp-connection uri="tcp://b.example:5672" name="b">\n'
        '<sender address-match="orders.#"/>\n<receiver address-match="{}"/>\n</amqp-connection></broker-connections>'
    )
    files = {"a.xml": broker("a", both.format("orders.#")), "b.xml": broker("b", "")}
    assert [outcome[0] for outcome in verdict(files, tmp_path)] == ["MOM801"]
    files["a.xml"] = broker("a", both.format("answers.#"))
    assert verdict(files, tmp_path) == []


def test_a_bridge_over_amqp_puts_a_prefix_before_names() -> None:
    text = (
        '<broker-connections><amqp-connection uri="tcp://b.example:5672" name="b"><bridge name="x">\n'
        '<bridge-to-address name="out" remoteAddressPrefix="site."><include address-match="o.#"/></bridge-to-address>\n'
        '<bridge-from-address name="in"><include address-match="i.#"/>\n'
        '<property key="remoteAddressPrefix" value="site."/></bridge-from-address>\n'
        "</bridge></amqp-connection></broker-connections>"
    )
    config = read(text)
    assert [(link.outward, [entry[:3] for entry in link.filters]) for link in config.routes] == [
        (True, [("o.#", "", "site.")]),
        (False, [("site.i.#", "site.", "")]),
    ]
    assert config.problems == ()


# -- bridges -----------------------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_two_opposite_core_bridges_are_a_loop(tmp_path: Path) -> None:
    files = {f"{name}.xml": broker(name, bridge(other, "x.y"), other) for name, other in ("ab", "ba")}
    assert verdict(files, tmp_path) == [("MOM801", "b.xml", FIRST + 1)]
    files["a.xml"] = broker("a", bridge("b", "x.y", "x.z"), "b")
    assert verdict(files, tmp_path) == []
    files["b.xml"] = broker("b", bridge("a", "x.z", "x.y"), "a")
    assert [outcome[0] for outcome in verdict(files, tmp_path)] == ["MOM801"]


@pytest.mark.slow
def test_a_divert_feeds_a_bridge(tmp_path: Path) -> None:
    """The manual combines a divert and a bridge to forward messages. They then have the bridge's address."""

    def both(peer: str, forwarding: str) -> str:
        divert = "<divert name='d'><address>x.y</address>\n<forwarding-address>{}</forwarding-address></divert>"
        return f"{bridge(peer, 'out.q', forwarding)}<diverts>{divert.format('out.q')}</diverts>"

    config = read(both("hub", ""), "hub")
    assert [entry[:3] for entry in config.routes[0].filters] == [("out.q", "", ""), ("x.y", "x.y", "out.q")]
    assert config.problems == ()
    # A bridge back to the diverted address creates a loop.
    files = {f"{name}.xml": broker(name, both(other, "x.y"), other) for name, other in ("ab", "ba")}
    assert [outcome[0] for outcome in verdict(files, tmp_path)] == ["MOM801"]
    files["a.xml"] = broker("a", both("b", "x.z"), "b")
    assert verdict(files, tmp_path) == []
    # The bridge is not reported as unused, although no client publishes to its own address.
    both_ways = {"a": broker("a", both("b", "x.z"), "b"), "b": broker("b", "")}
    for name, text in both_ways.items():
        (tmp_path / f"{name}.xml").write_text(text)
    (tmp_path / "estate.mom.yaml").write_text(
        "momlint: 1\nbrokers:\n  a: {config: a.xml}\n  b: {config: b.xml, hosts: [b.example]}\n"
        "subscriptions: [{at: b, filter: x.z}]\npublications: [{at: a, filter: x.y}]\n"
    )
    found = lint_files([str(tmp_path / "estate.mom.yaml")], Options()).findings
    assert [finding.code for finding in found if finding.severity is not Severity.NOTE] == []


def test_the_address_of_a_bridges_source_queue() -> None:
    config = read(bridge("hub", "x.y", "x.z"), "hub")
    assert [entry[:3] for entry in config.routes[0].filters] == [("x.y", "x.y", "x.z")]
    named = bridge("hub", "x.y").replace("<queue-name>q<", "<queue-name>far.off::q<")
    assert [entry.pattern for entry in read(named, "hub").routes[0].filters] == ["far.off"]
    unknown = bridge("hub", "x.y").replace('<queue name="q"/>', "")
    config = read(unknown, "hub")
    assert [entry.pattern for entry in config.routes[0].filters] == ["q"]
    assert [queue.at.line for queue in config.settings.undeclared.values()] == [FIRST]


# -- clusters ----------------------------------------------------------------------------------------------------------

WANTED = "subscriptions: [{at: b, filter: x.#}, {at: c, filter: x.#}]\npublications: [{at: a, filter: x.y}]"


@pytest.mark.slow
def test_a_chain_of_one_hop_does_not_reach_its_end(tmp_path: Path) -> None:
    """The manual says that A → B → C needs a max-hops of 2, so that A learns of C's queues."""
    for first, second, expected in ((1, 1, ["MOM803"]), (2, 1, []), (1, 2, ["MOM803"]), (2, 2, [])):
        files = {
            "a": broker("a", cluster("b", hops=first), "b"),
            "b": broker("b", cluster("c", hops=second), "c"),
            "c": broker("c", ""),
        }
        assert [outcome[0] for outcome in topology(tmp_path, files, WANTED)] == expected, (first, second)


@pytest.mark.slow
def test_connectors_of_a_cluster_are_seeds(tmp_path: Path) -> None:
    """Members that each name one seed form a full mesh, without losses or duplicates."""
    files = {name: broker(name, cluster(other, hops=None, direct=False), other) for name, other in ("ab", "bc", "ca")}
    assert topology(tmp_path, files, WANTED) == []
    # In a ring with a high limit, a member uses only the first path to each queue.
    files = {name: broker(name, cluster(other, hops=3), other) for name, other in ("ab", "bc", "ca")}
    assert topology(tmp_path, files, WANTED) == []
    # Multicast messages cross even with load balancing off (`BindingsImpl.matchBinding`).
    off = "<message-load-balancing>OFF</message-load-balancing>"
    files["a"] = broker("a", cluster("b", hops=3, more=off), "b")
    assert topology(tmp_path, files, WANTED) == []


@pytest.mark.slow
def test_a_cluster_address_is_a_prefix(tmp_path: Path) -> None:
    files = {
        "a": broker("a", cluster("b", more="<address>y.,!y.secret.</address>"), "b"),
        "b": broker("b", cluster("a"), "a"),
    }
    wanted = "subscriptions: [{{at: b, filter: {0}}}]\npublications: [{{at: a, filter: {0}}}]"
    assert topology(tmp_path, files, wanted.format("y.x")) == []
    assert [outcome[0] for outcome in topology(tmp_path, files, wanted.format("x.x"))] == ["MOM803"]
    assert [outcome[0] for outcome in topology(tmp_path, files, wanted.format("y.secret.x"))] == ["MOM803"]


def test_a_cluster_hop_does_not_count_for_federation(tmp_path: Path) -> None:
    """b's cluster has what comes by federation; and what c publishes there goes on by it, over its one hop."""
    files = {
        "a": broker("a", federation("b", policies=policy(1)), "b"),
        "b": broker("b", federation("a", policies=policy(1)) + "\n" + cluster("c"), "a", "c"),
        "c": broker("c", cluster("b"), "b"),
    }
    more = (
        "subscriptions: [{at: a, filter: news.#}, {at: c, filter: news.#}]\n"
        "publications: [{at: a, filter: news.x}, {at: c, filter: news.y}]"
    )
    assert topology(tmp_path, files, more) == []


# -- reading -----------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("body", "code", "marked"),
    [
        (federation("hub", policies=policy()).replace("to-hub", "to-nobody"), "MOM808", "to-nobody"),
        (federation("hub", policies=policy(), ref="olds"), "MOM808", "olds"),
        (federation("hub", policies=policy()).replace('"1"', '"one"'), "MOM813", "one"),
        (federation("hub", policies=policy()).replace('"1"', '"${HOPS}"'), "MOM816", "${HOPS}"),
        (federation("hub", policies=policy()).replace("max-hops", "max-hop"), "MOM814", '1">'),
        (federation("hub", policies=policy()).replace("news.#", "new*.#"), "MOM816", "new*.#"),
        (bridge("hub", "x.#", "y"), "MOM816", "y</for"),
        (bridge("hub", "x").replace("<queue-name>q</queue-name>", ""), "MOM813", "to-hub"),
        (over_amqp("hub").replace('uri="tcp://hub.example:5672?a=b" ', ""), "MOM813", "<amqp-connection"),
        (over_amqp("hub").replace("<federation>", "<peer/><federation>"), "MOM816", "<peer"),
        ("<diverts><divert name='d'/></diverts>", "MOM816", "<divert "),
        (cluster("hub", more="<message-load-balancing>MAYBE</message-load-balancing>"), "MOM813", "MAYBE"),
        (cluster("hub", more="<address>eu.#</address>"), "MOM805", "eu.#<"),
        (cluster("hub", more="<address>eu, us</address>"), "MOM805", "eu, "),
        ("<broker-plugins><broker-plugin class-name='x.Y'/></broker-plugins>", "MOM816", "<broker-plugins"),
        ("<wild-card-routing-enabled>false</wild-card-routing-enabled>", "MOM816", "<wild"),
        ("<federation><upstream/></federation>", "MOM814", "<federation"),
        ('<xi:include xmlns:xi="http://www.w3.org/2001/XInclude" href="a.xml"/>', "MOM816", "<xi:include"),
    ],
)
def test_finding_codes_and_locations(body: str, code: str, marked: str) -> None:
    text = broker("edge", body, "hub")
    lines = text.split("\n")
    line = next(number for number in range(FIRST - 1, len(lines)) if marked in lines[number])
    assert codes(read_bytes("artemis", text.encode(), "edge.xml")) == [(code, line + 1, lines[line].index(marked) + 1)]


def test_unknown_elements_are_reported_once() -> None:
    text = federation("hub", "other", policies=policy()).replace("</static-connectors>", "</static-connectors><new/>")
    assert [problem[:2] for problem in codes(read(text, "hub", "other"))] == [("MOM814", FIRST + 1)]


def test_invalid_xml_is_located(tmp_path: Path) -> None:
    text = broker("edge", federation("hub", policies=policy()).replace("</federation>", "</fed>", 1), "hub")
    config = read_bytes("artemis", text.encode(), "edge.xml")
    assert [problem[0] for problem in codes(config)] == ["MOM101"]
    assert codes(config)[0][1] == text[: text.index("</fed>")].count("\n") + 1
    bomb = '<!DOCTYPE a [<!ENTITY b "cc">]>\n<configuration xmlns="urn:activemq"><core/></configuration>'
    assert codes(read_bytes("artemis", bomb.encode(), "a.xml")) == [("MOM101", 1, 1)]
    assert verdict({"a.xml": bomb}, tmp_path) == [("MOM101", "a.xml", 1)]


def test_files_are_detected_by_content() -> None:
    text = broker("edge", "").encode()
    assert kind_of("north/etc/broker.xml", text) == "artemis"
    assert kind_of("anything.xml", text.replace(b' xmlns="urn:activemq"', b"", 1)) == "artemis"
    assert kind_of("broker.xml", b'<broker xmlns="http://x"><networkConnectors/></broker>') == "activemq"
    assert kind_of("broker.xml", b"<configuration/>") is None


def test_broker_names_without_a_manifest(tmp_path: Path) -> None:
    """A broker with the default name is identified by its folder, or by the connector that it advertises."""
    text = broker("0.0.0.0", federation("b", policies=policy(-1)), "b")
    assert read_bytes("artemis", text.encode(), "x.xml").called is None
    own = "<connector name='me'>tcp://10.0.0.7:61616</connector></connectors>"
    second = broker("0.0.0.0", federation("a", policies=policy(-1)), "a").replace("</connectors>", own)
    second += ""
    second = second.replace("<federations>", cluster(more="<connector-ref>me</connector-ref>") + "<federations>")
    folders = {"a/etc": text.replace("b.example", "10.0.0.7"), "b/etc": second}
    for folder, content in folders.items():
        (tmp_path / folder).mkdir(parents=True)
        (tmp_path / folder / "broker.xml").write_text(content)
    report = lint_files([str(tmp_path / folder / "broker.xml") for folder in folders], Options())
    assert [finding.code for finding in report.findings if finding.severity is Severity.ERROR] == ["MOM801"]
    assert "between `a` and `b`" in report.findings[0].message


@pytest.mark.parametrize(
    ("connector", "hosts"),
    [
        ("tcp://a.example:1?x=y;z=1", [("a.example", 1)]),
        ("(tcp://a:1,tcp://b:2)?ha=true", [("a", 1), ("b", 2)]),
        ("tcp://${host:a}:${port:7}", [("a", 7)]),
        ("\n  tcp://a:1 &amp;x\n", [("a", None)]),
        ("vm://0", []),
    ],
)
def test_hosts_in_a_connector(connector: str, hosts: list[tuple[str, int | None]]) -> None:
    text = broker("edge", federation("hub", policies=policy()))
    text = text.replace("<connectors>", f'<connectors><connector name="to-hub">{connector}</connector>')
    config = read_bytes("artemis", text.encode(), "a.xml")
    assert [[(address.host, address.port) for address in link.remote.addresses] for link in config.routes] == (
        [hosts] if hosts else []
    )


def test_old_connectors_and_acceptors_have_parameters() -> None:
    params = '<factory-class>x</factory-class><param key="host" value="hub.example"/><param key="port" value="5445"/>'
    text = broker("edge", federation("hub", policies=policy()))
    text = text.replace("<connectors>", f'<connectors><connector name="to-hub">{params}</connector>')
    text = text.replace("</acceptors>", '<acceptor name="b"><param key="port" value="5446"/></acceptor></acceptors>')
    config = read_bytes("artemis", text.encode(), "a.xml")
    assert [(address.host, address.port) for address in config.routes[0].remote.addresses] == [("hub.example", 5445)]
    assert config.ports == {61616, 5672, 5446}


def test_alternatives_of_an_amqp_connection(tmp_path: Path) -> None:
    text = over_amqp("a").replace("a.example:5672?a=b", "a.example:5672?a=b#b.example:5672,c:1")
    assert [address.host for address in read(text).routes[0].remote.addresses] == ["a.example", "b.example", "c"]


def test_custom_wildcard_characters(tmp_path: Path) -> None:
    own = (
        "<wildcard-addresses><delimiter>/</delimiter><any-words>></any-words><single-word>+</single-word>"
        "</wildcard-addresses>"
    )
    text = own + federation("hub", policies=policy()).replace("news.#", "news/+/>")
    assert [entry.pattern for entry in read(text, "hub").routes[0].filters] == ["news.*.#"]


@pytest.mark.slow
def test_formatting_does_not_change_the_verdict(tmp_path: Path) -> None:
    expected = verdict(mesh(-1), tmp_path)
    assert [outcome[0] for outcome in expected] == ["MOM801"]
    for change in (
        lambda text: text.replace("\n", "\r\n"),
        lambda text: text + "<!-- the end -->\n",
        lambda text: text.replace("</core>", "<security-settings><x y='1'>z</x></security-settings></core>"),
        lambda text: text.replace("<federations>", "<federations><!-- a -->"),
        lambda text: text.replace("<core xmlns=", "<c:core xmlns:c=").replace("</core", "</c:core"),
    ):
        assert verdict({name: change(text) for name, text in reversed(mesh(-1).items())}, tmp_path) == expected
    renamed = {
        f"x{name}": text.replace(".example", "x.example").replace("<name>", "<name>x").replace("tcp://", "tcp://x")
        for name, text in mesh(-1).items()
    }
    renamed = {name: text.replace("x.example", ".example") for name, text in renamed.items()}
    assert verdict(renamed, tmp_path) == [(code, f"x{file}", line) for code, file, line in expected]


@pytest.mark.slow
def test_a_comment_suppresses_a_finding(tmp_path: Path) -> None:
    files = mesh(-1)
    ((_, name, line),) = verdict(files, tmp_path)
    lines = files[name].split("\n")
    lines[line - 1] += " <!-- momlint: ignore[MOM801] agreed -->"
    files[name] = "\n".join(lines)
    # The mesh has further loops, which that line does not close.
    assert [outcome[:2] for outcome in verdict(files, tmp_path)] == [("MOM801", "c.xml")]
    assert name != "c.xml"


def test_a_closed_manifest_reports_unknown_peers(tmp_path: Path) -> None:
    files = {"a": broker("a", federation("z", policies=policy()), "z")}
    assert [outcome[:2] for outcome in topology(tmp_path, files, "")] == [("MOM808", "a.xml")]


@pytest.mark.slow
def test_a_manifest_from_the_files(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """The manifest from `init` lists every file and gives the same findings as the files."""
    files = mesh(-1)
    expected = verdict(files, tmp_path)
    monkeypatch.chdir(tmp_path)
    capsys.readouterr()
    assert main(["init", "--from", "artemis", *files]) == 0
    manifest = capsys.readouterr().out
    (tmp_path / "all.mom.yaml").write_text(manifest)
    assert 'a: {config: a.xml, kind: artemis, hosts: ["tcp://a.example:61616"]}' in manifest
    assert manifest.endswith("closed: true\n")
    report = lint_files(["all.mom.yaml"], Options())
    assert [(finding.code, finding.file, finding.span.start.line) for finding in report.findings] == expected


def test_fix_leaves_its_files_alone(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    files = mesh(2)
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    assert main(["fix", str(tmp_path)]) == 0  # A warning remains, but no error.
    assert "MOM804 was not fixed" in capsys.readouterr().err
    assert {name: (tmp_path / name).read_text() for name in files} == files


@pytest.mark.slow
def test_mqtt_bridges_can_connect_to_artemis(tmp_path: Path) -> None:
    """`plant/a` is `plant.a`; what comes by MQTT has made no hop of a federation."""
    edge = "connection up\naddress hub.example:1883\ntopic plant/# out 0\n"
    (tmp_path / "edge.conf").write_text(edge)
    (tmp_path / "hub.xml").write_text(broker("hub", ""))
    (tmp_path / "far.xml").write_text(
        broker("far", federation("hub", policies=policy()).replace("news", "plant"), "hub")
    )
    manifest = tmp_path / "estate.mom.yaml"
    manifest.write_text(
        "momlint: 1\nclosed: true\nbrokers:\n  edge: {config: edge.conf, kind: mosquitto}\n"
        "  hub: {config: hub.xml, kind: artemis, hosts: [hub.example]}\n"
        "  far: {config: far.xml, kind: artemis, hosts: [far.example]}\n"
        "subscriptions: [{at: far, filter: plant/#}]\npublications: [{at: edge, filter: plant/a}]\n"
    )
    assert [
        finding.code for finding in lint_files([str(manifest)], Options()).findings if finding.code != "MOM501"
    ] == []
    (tmp_path / "edge.conf").write_text(edge.replace("plant", "office"))
    found = [
        finding.code
        for finding in lint_files([str(manifest)], Options()).findings
        if finding.severity is Severity.ERROR
    ]
    assert found == ["MOM803"]


# -- against a simulation ----------------------------------------------------------------------------------------------


@pytest.mark.slow
def test_copies_match_the_simulation() -> None:
    """Compare each message's copies in random networks of federations, bridges and clusters."""
    rng = random.Random("artemis")
    seen: Counter[str] = Counter()
    for _ in range(20 * SCALE):
        made = random_topology(rng)
        files = files_of(made)
        net = net_of_files(files, "artemis")
        for name in made.names:
            address = random_address(rng)
            expected = delivered(made, name, address)
            if expected is not None:
                found = copies(net, name, address, twice=sum(expected[1].values()) < 8)
                assert found == expected, (files, name, address)
                seen[expected[0]] += 1
    assert seen["loops"] >= 2 * SCALE
    assert seen["ends"] >= 20 * SCALE


def diverting(name: str, target: str) -> str:
    addresses = f"<address>in</address><forwarding-address>{target}</forwarding-address>"
    return f'<diverts><divert name="{name}">{addresses}</divert></diverts>'


@pytest.mark.parametrize(
    ("body", "problems", "routes"),
    [
        (bridge("b", "x") + bridge("b", "x", "y"), ["MOM805"], ["to-b"]),
        (diverting("copy", "x") + diverting("copy", "y"), ["MOM805"], ["copy", "diverts"]),
        (diverting("q", "y") + bridge("b", "x"), ["MOM805"], ["to-b"]),
        (diverting("x", "y") + bridge("b", "x"), [], ["to-b", "x", "diverts"]),
    ],
)
def test_an_element_whose_name_is_taken_is_not_deployed(body: str, problems: list[str], routes: list[str]) -> None:
    """The results follow ``ClusterManager.deployBridge`` and ``ActiveMQServerImpl.deployDivert``."""
    found = read(body, "b")
    assert ([problem.code for problem in found.problems], [route.id for route in found.routes]) == (problems, routes)


@pytest.mark.parametrize(
    ("kind", "window", "problems", "routes"),
    [("upstream", 0, ["MOM805"], 0), ("upstream", 1024, [], 1), ("downstream", 0, [], 1)],
)
def test_an_upstream_that_pulls_federates_no_address(kind: str, window: int, problems: list[str], routes: int) -> None:
    """The results follow ``FederationConnection`` and ``FederatedAddress.match``."""
    text = broker("edge", federation("b", policies=policy(), kind=kind), "b")
    found = read_bytes("artemis", text.replace("x=y", f"consumerWindowSize={window}").encode(), "edge.xml")
    assert ([problem.code for problem in found.problems], len(found.routes)) == (problems, routes)

"""Tests Artemis discovery, mirrors, queue policies, diverts and backups against its manual and source."""

import itertools
import random

import pytest

from momlint.readers.products.artemis.prefixes import AddressSet
from tests.readers.products.artemis.configs import bridge, broker, cluster, federation, over_amqp, policy
from tests.readers.products.artemis.reports import faults, report, sent
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.slow
ANYCAST = '<addresses><address name="news.q"><anycast><queue name="news.q"/></anycast></address></addresses>'
BACKUP = "<ha-policy><replication><backup/></replication></ha-policy>"
DISCOVERED = cluster(more='<discovery-group-ref discovery-group-name="g"/>', direct=False)


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def groups(name, port=9876):
    udp = f"<group-address>231.7.7.7</group-address><group-port>{port}</group-port>"
    return (
        f'<broadcast-groups><broadcast-group name="b">{udp}<connector-ref>to-{name}</connector-ref></broadcast-group>'
        f'</broadcast-groups><discovery-groups><discovery-group name="g">{udp}</discovery-group></discovery-groups>'
    )


def connections(inside, *peers):
    elements = (
        f'<amqp-connection uri="tcp://{peer}.example:5672" name="{peer}">{inside}</amqp-connection>' for peer in peers
    )
    return f"<broker-connections>{''.join(elements)}</broker-connections>"


def pulls(*peers, chains="false", match="news.#"):
    include = f'<include address-match="#" queue-match="{match}"/>'
    return federation(
        *peers, policies=f'<queue-policy name="news" include-federated="{chains}">{include}</queue-policy>'
    )


def divert(source, target, exclusive="false"):
    return (
        f'<diverts><divert name="{source}-to-{target}"><address>{source}</address><forwarding-address>{target}'
        f"</forwarding-address><exclusive>{exclusive}</exclusive></divert></diverts>"
    )


def test_address_sets_agree_with_python_sets():
    rng = random.Random(1)
    names = ["".join(letters) for size in range(5) for letters in itertools.product("ab", repeat=size)]
    actual, expected = AddressSet.named([]), set()
    for _ in range(200):
        prefixes, exact = tuple(rng.sample(names[:15], 2)), rng.sample(names, 3)
        operation = rng.choice(["__and__", "__or__", "__sub__"])
        actual = getattr(actual, operation)(AddressSet.starting(prefixes) | AddressSet.named(exact))
        expected = getattr(expected, operation)({*exact, *(name for name in names if name.startswith(prefixes))})
        assert {name for name in names if name in actual} == expected


@pytest.mark.parametrize(("address", "expected"), [("pri", []), ("prices.#", ["MOM803"]), ("p,!price", ["MOM803"])])
def test_cluster_address_is_a_literal_prefix(address, expected):
    assert faults(sent("prices.eu", "b"), a=cluster("b", more=f"<address>{address}</address>"), b="") == expected


@pytest.mark.parametrize(
    ("uri", "expected"),
    [
        ("multicast://g", []),
        ("static://(tcp://b.example:61616)?maxHops=1;address=x", []),
        ("multicast://g?maxHops=0", ["MOM803"]),
    ],
)
def test_cluster_uri(uri, expected):
    body = f'<cluster-connections><cluster-connection-uri name="c" address="{uri}"/></cluster-connections>'
    assert faults(sent("x", "b"), a=groups("a") + body, b=groups("b")) == expected


def test_discovery_needs_the_same_group():
    assert faults(sent("x", "b"), a=groups("a") + DISCOVERED, b=groups("b")) == []
    assert faults(sent("x", "b"), a=groups("a") + DISCOVERED, b=groups("b", 1)) == ["MOM816"]


def test_bridge_finds_its_target_by_discovery():
    body = bridge("b", "x", more='<discovery-group-ref discovery-group-name="g"/>').replace(
        "<connector-ref>to-b</connector-ref>", ""
    )
    assert faults(sent("x", "b"), a=groups("a") + body, b=groups("b")) == []


def test_members_share_a_bridged_queue_of_one_name():
    a, b, c = (cluster(other, direct=False) for other in "baa")
    assert faults(sent("x", "d"), a=a, b=b + bridge("d", "x"), c=c + bridge("d", "x"), d="") == []
    other = bridge("d", "x").replace(">q<", ">r<").replace('"q"', '"r"')
    assert faults(sent("x", "d"), a=a, b=b + bridge("d", "x"), c=c + other, d="") == ["MOM804"]


def test_a_mesh_of_mirrors_delivers_once():
    found = report(**{name: connections("<mirror/>", *"abc".replace(name, "")) for name in "abc"})
    assert (codes(found), found.summary.links) == ([], 6)


@pytest.mark.parametrize(
    ("second", "expected"),
    [
        (connections("<mirror/>", "c"), []),
        (connections('<mirror address-filter="!ne"/>', "c"), ["MOM803"]),
        (cluster("c"), ["MOM803"]),
    ],
)
def test_hop_after_a_mirror(second, expected):
    assert faults(sent("news", "c"), a=connections("<mirror/>", "b"), b=second, c="") == expected


def test_a_mesh_of_queue_federation_delivers_once():
    found = report(**{name: pulls(*"abc".replace(name, ""), chains="true") for name in "abc"})
    assert (codes(found), found.summary.links) == ([], 6)


@pytest.mark.parametrize("declared", [sent("news.q", "c"), "queues: {news.q: {producers: [a], consumers: [c]}}"])
@pytest.mark.parametrize(
    ("a", "b", "expected"),
    [
        ("", pulls("a"), ["MOM803"]),
        ("", pulls("a", chains="true"), []),
        ("", pulls("a", chains="true", match="*.other"), ["MOM803"]),
        ("", federation("a", policies=policy()), ["MOM803"]),
        (cluster("b"), "", []),
        (cluster("b", more="<message-load-balancing>OFF</message-load-balancing>"), "", ["MOM803"]),
    ],
)
def test_queue_reaches_a_third_broker(declared, a, b, expected):
    assert faults(declared, a=ANYCAST + a, b=ANYCAST + b, c=pulls("b")) == expected


def test_a_queue_search_that_reaches_its_limit_is_a_gap():
    """A copy of the queue's messages doubles its addresses at each hop. The consumer is at the end of a long chain."""
    push = '<bridge><bridge-to-queue name="p"><include queue-match="news.q"/></bridge-to-queue></bridge>'
    prefixing = "".join(
        f'<bridge-to-address name="{prefix}" remote-address-prefix="{prefix}.">'
        '<include address-match="#"/></bridge-to-address>'
        for prefix in "xy"
    )
    chain = {f"c{number}": connections(push, f"c{number + 1}") for number in range(22)} | {"c22": ""}
    declared = "queues: {news.q: {producers: [a], consumers: [c22]}}"

    def faults_with(more):
        bodies = {
            "a": connections(push, "b", "c0"),
            "b": divert("news.q", "copy") + connections(more, "d"),
            "d": connections(more, "b"),
        }
        return faults(declared, **{name: ANYCAST + body for name, body in (bodies | chain).items()})

    assert faults_with("") == []
    assert sorted(faults_with(f"<bridge>{prefixing}</bridge>")) == ["MOM807", "MOM816"]


def test_queues_that_are_pushed_both_ways_loop():
    push = '<bridge><bridge-to-queue name="p"><include queue-match="q"/></bridge-to-queue></bridge>'
    assert codes(report(a=connections(push, "b"), b=connections(push, "a"))) == ["MOM801 error"]


@pytest.mark.parametrize(
    ("a", "b", "arrives_as", "expected"),
    [
        (divert("x", "y"), "", "x", []),
        (divert("x", "y", "true"), "", "x", ["MOM803"]),
        (divert("x", "y", "true"), "", "y", []),
        ("", divert("x", "y", "true"), "x", ["MOM803"]),
        ("", divert("x", "y"), "y", ["MOM201", "MOM803"]),
        (divert("x", "y"), divert("x", "y"), "y", []),
    ],
)
def test_diverts_in_a_cluster(a, b, arrives_as, expected):
    assert faults(sent("x", "b", arrives_as), a=cluster("b") + a, b=cluster("a") + b) == expected


def test_diverts_can_loop():
    assert codes(report(a=divert("x", "y") + divert("y", "x"))) == ["MOM801 error"]


@pytest.mark.parametrize(("enabled", "expected"), [("true", []), ("false", ["MOM201", "MOM803"])])
def test_a_divert_is_demand_only_if_enabled(enabled, expected):
    policies = policy().replace(" max-hops", f' enable-divert-bindings="{enabled}" max-hops')
    assert faults(sent("news", "b", "y"), a="", b=federation("a", policies=policies) + divert("news", "y")) == expected


def test_a_backup_sends_no_second_copy():
    a, c = cluster("b") + bridge("c", "x"), federation("a", "b", policies=policy())
    found = report(a=a, b=BACKUP + cluster("a") + bridge("c", "x"), c=c)
    assert verdict(found).startswith("Proved")
    assert codes(report(a=a, b=BACKUP + cluster("a") + bridge("c", "y"), c=c)) == ["MOM816 note"]


@pytest.mark.parametrize(("tag", "expected"), [("2.33.0", set()), ("2.32.0", {"MOM801"}), ("2.30.0", {"MOM813"})])
def test_amqp_federation_depends_on_the_version(tag, expected):
    service = "  {0}.example:\n    image: apache/artemis:{1}\n    environment: [ANONYMOUS_LOGIN=true]\n"
    service += "    volumes: [./{0}.xml:/var/lib/artemis-instance/etc-override/broker.xml]\n"
    write({"compose.yaml": "services:\n" + "".join(service.format(name, tag) for name in "ab")})
    findings = report(a=over_amqp("b"), b=over_amqp("a")).findings
    assert {finding.code for finding in findings} == expected
    assert all(
        f"this assumes Artemis {tag}, from the image tag" in f"{finding.message} {finding.help}" for finding in findings
    )


@pytest.mark.parametrize(
    ("name", "version", "expected"),
    [("scale-down", "2.44", "MOM813 error"), ("scale-down", "3.0", "MOM814 note"), ("novel", "2.44", "MOM814 note")],
)
def test_the_schema_refuses_a_misplaced_element(name, version, expected):
    brokers = "".join(f"  {name}: {{config: {name}.xml, version: '{version}'}}\n" for name in "ab")
    write({"site.mom.yaml": f"momlint: 1\nbrokers:\n{brokers}"})
    assert codes(report(a=cluster("b", more=f"<{name}>true</{name}>"), b=cluster("a"))) == [expected]


@pytest.mark.parametrize(("match", "expected"), [("x.#", ["MOM816"]), ("y.#", [])])
def test_a_narrower_permission_may_block_a_bridge(match, expected):
    setting = '<security-setting match="{}"><permission type="send" roles="{}"/></security-setting>'
    security = f"<security-settings>{setting.format('#', 'amq')}{setting.format(match, 'admin')}</security-settings>"
    assert faults(sent("x", "b"), a=bridge("b", "x"), b=security) == expected


def typed(*kinds, name="news.q"):
    queues = "".join(f'<{kind}><queue name="{name}.{kind}"/></{kind}>' for kind in kinds)
    return f'<address name="{name}">{queues}</address>'


@pytest.mark.parametrize(
    ("source", "mode", "targets", "is_lost"),
    [
        ("multicast", "", ["anycast"], True),
        ("anycast", "PASS", ["multicast"], True),
        ("anycast", "MULTICAST", ["anycast"], True),
        ("multicast", "ANYCAST", ["anycast"], False),
        ("multicast", "STRIP", ["anycast"], False),
        ("multicast", "", ["multicast"], False),
        ("multicast", "", ["anycast", "multicast"], False),
        ("anycast", "", [], False),
    ],
)
def test_routing_type_of_a_bridge(source, mode, targets, is_lost):
    """Source: `BridgeImpl.beforeForwardingNoCopy`."""
    more = f"<routing-type>{mode}</routing-type>" * bool(mode)
    sender = bridge("b", "news.q", more=more).replace("multicast>", f"{source}>")
    found = report(a=sender, b=f"<addresses>{typed(*targets)}</addresses>")
    assert codes(found) == ["MOM811 warning"] * is_lost
    assert verdict(found).startswith("Not proved: 1 message loss" if is_lost else "Proved")


@pytest.mark.parametrize(("mode", "is_lost"), [("", False), ("PASS", True), ("MULTICAST", True), ("ANYCAST", False)])
def test_routing_type_of_a_divert(mode, is_lost):
    """Source: `DivertImpl.route`. The default is STRIP."""
    more = f"<routing-type>{mode}</routing-type>" * bool(mode)
    ends = "<address>news.q</address><forwarding-address>copy</forwarding-address>"
    addresses = f"<addresses>{typed('multicast')}{typed('anycast', name='copy')}</addresses>"
    found = report(a=f'{addresses}<diverts><divert name="d">{ends}{more}</divert></diverts>')
    assert codes(found) == ["MOM811 warning"] * is_lost


@pytest.mark.parametrize(
    ("options", "links"),
    [("--clustered", 0), ("--clustered --max-hops 1", 2), ("--static-cluster tcp://a:61616 --max-hops=1", 2)],
)
def test_cluster_that_the_image_creates(options, links):
    service = f"{{image: apache/artemis:2.43.0, environment: {{EXTRA_ARGS: '{options} %s'}}}}"
    text = f"services:\n  a: {service}\n  b: {service}\n"
    write({"compose.yaml": text % ("--host a", "--host b")})
    found = check()
    assert (codes(found), found.summary.links) == ([], links)
    # Without `--host`, each member announces `localhost`.
    write({"compose.yaml": text % ("", "")})
    assert codes(check()) == ["MOM808 warning"] * 2


@pytest.mark.parametrize("image", ["artemiscloud/activemq-artemis-broker", "amq7/amq-broker-rhel8"])
@pytest.mark.parametrize(
    ("value", "expected"), [("true", ([], 2)), ("false", ([], 0)), ("$X", (["MOM816 note"] * 2, 0))]
)
def test_amq_clustered(image, value, expected):
    service = f"{{image: {image}, environment: {{AMQ_CLUSTERED: '{value}'}}}}"
    write({"compose.yaml": f"services:\n  a: {service}\n  b: {service}\n"})
    found = check()
    assert (codes(found), found.summary.links) == expected


def test_copies_of_a_discovered_cluster_stay_apart():
    for folder in ("one", "two"):
        write({f"{name}/broker.xml": broker(name, groups(name) + DISCOVERED, name) for name in "ab"}, folder)
    found = check()
    assert (codes(found), found.summary.deployments, found.summary.links) == ([], 2, 4)


def test_a_clustered_custom_amq_image_is_reported():
    write({"compose.yaml": "services:\n  a: {image: shop/amq7-custom, environment: {AMQ_CLUSTERED: 'true'}}\n"})
    found = check()
    assert (codes(found), found.summary.brokers) == (["MOM816 note"], 1)

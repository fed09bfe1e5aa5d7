"""Tests the files of a Kafka design. `tests/brokers/trials` runs such files on real brokers."""

import json
import re
import tempfile
from fnmatch import fnmatchcase
from pathlib import Path

import pytest
import yaml
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st

import momlint
from momlint.findings.verdict import Status
from momlint.readers.products.properties_syntax import read_properties
from momlint.source.decoding import Text
from tests.support.budget import SCALE
from tests.tools.compose.designs import contents, render
from tests.tools.compose.kafka_files import FLOW, ORDERS, SAFE, TWO_CLUSTERS, created, design, written

ONE_CLUSTER = '{"k{n}": {for_each: {n: 1..3}, cluster: east}}'


def local(name, keys=SAFE):
    return f'"{name}": {{publishers: [east], subscribers: [east], {keys}}}'


def properties(path, folder="deploy"):
    return {key.text: value.text for key, value in read_properties(Text(contents(folder)[path].decode("latin-1")))}


def services():
    return yaml.safe_load(contents()["compose.yaml"])["services"]


@pytest.mark.slow
def test_a_mirror_is_created_before_its_flow_starts(run):
    written(run, design(ORDERS.replace("}", f", {SAFE}}}"), links=[FLOW], brokers=TWO_CLUSTERS))
    assert created("west") == {"east.orders": "partitions=1 replicas=3 min.insync.replicas=2"}
    assert properties("west/west-1.properties")["auto.create.topics.enable"] == "false"
    assert [*services()["west-topics"]["depends_on"]] == ["west-1", "west-2", "west-3"]
    assert [*services()["mirror-east-to-west"]["depends_on"]] == ["east-topics", "west-topics"]


@pytest.mark.slow
@pytest.mark.parametrize(("tolerate", "replicas"), [(", tolerate: {brokers: 1}", 2), ("", 1)])
def test_a_mirror_without_numbers_cannot_stop_a_flow_that_must_survive(run, tolerate, replicas):
    orders = ORDERS.replace("}", f", {SAFE}{tolerate}}}")
    text = design(orders, ORDERS.replace("orders", "logs"), links=[FLOW], brokers=TWO_CLUSTERS)
    written(run, text)
    assert created("west")["east.logs"] == f"partitions=1 replicas={replicas} min.insync.replicas=1"
    assert created("east")["logs"] == "partitions=1 replicas=1 min.insync.replicas=1"
    settings = momlint.check_text(text).verdict.settings
    assert any("east.logs" in setting.where.names for setting in settings) == (replicas > 1)


@pytest.mark.slow
def test_a_standby_has_the_topic_of_an_entry_without_subscribers(run):
    cards = "cards: {publishers: [east], never: [north]}"
    failures = "failures: {tolerate: {brokers: 1, among: [east]}, takeover: {east: [west]}}\n"
    links = [f"{FLOW}, topics: [orders]", "from: east, to: north, topics: [orders]"]
    orders = 'orders: {publishers: [east], subscribers: [east], arrives_as: "*orders"}'
    written(run, design(orders, cards, links=links, brokers="[east, west, north]", more=failures))
    assert "cards" in created("west")


def test_roles_decide_the_listeners_and_the_voters(run):
    brokers = "{b: {cluster: east, roles: [broker], rack: r1}, c: {cluster: east, roles: [controller]}}"
    written(run, design(local("orders", "replicas: 1"), brokers=brokers))
    broker, controller = properties("east/b.properties"), properties("east/c.properties")
    assert broker["controller.quorum.voters"] == controller["controller.quorum.voters"] == "2@c:9093"
    assert (controller["listeners"], "advertised.listeners" in controller) == ("CONTROLLER://:9093", False)
    assert ("CONTROLLER" in broker["listeners"], broker["broker.rack"]) == (False, "r1")
    assert "ports" not in services()["c"]
    assert broker["offsets.topic.replication.factor"] == broker["transaction.state.log.min.isr"] == "1"


@pytest.mark.slow
def test_a_cluster_without_members_gets_a_server_for_each_replica(run):
    brokers = '{east: , "west-{n}": {for_each: {n: 1..3}, cluster: west}}'
    written(run, design(ORDERS.replace("}", f", {SAFE}}}"), links=[FLOW], brokers=brokers))
    assert {"east-1", "east-2", "east-3"} <= services().keys()
    assert created("east") == {"orders": "partitions=1 replicas=3 min.insync.replicas=2"}


def test_the_brokers_give_a_wildcard_its_numbers(run):
    outage = "durable: true, max_outage: 10d"
    written(run, design(local("log.*", f"{SAFE}, {outage}"), local("tmp", "replicas: 1"), brokers=ONE_CLUSTER))
    expected = {
        "auto.create.topics.enable": "true",
        "default.replication.factor": "3",
        "min.insync.replicas": "2",
        "log.retention.ms": "864000000",
        "offsets.retention.minutes": "14400",
    }
    assert expected.items() <= properties("east/k1.properties").items()
    assert created("east") == {"tmp": "partitions=1 replicas=1 min.insync.replicas=1"}


@pytest.mark.slow
def test_a_flow_does_not_overwrite_a_planned_retention(run):
    links = ["from: east, to: hub, backlog: {max_age: 9d}", "from: hub, to: west, backlog: {max_age: 20d}"]
    entry = "{publishers: [east], subscribers: [west], arrives_as: hub.east.NAME, durable: true, max_outage: 8d}"
    topics = [f'"{name}": {entry.replace("hub.east.NAME", json.dumps("hub.east." + name))}' for name in ("a", "b-?")]
    written(run, design(*topics, links=links, brokers="[east, hub, west]"))
    assert created("hub")["east.a"].endswith(" retention.ms=1728000000")
    flow = properties("mirrors/east-to-hub.properties")
    assert flow["east->hub.sync.topic.configs.enabled"] == "false"
    excluded = flow["east->hub.config.properties.exclude"].replace(", ", "|")
    for config in ("retention.ms", "min.insync.replicas", "leader.replication.throttled.replicas"):
        assert re.fullmatch(excluded, config)
    assert not re.fullmatch(excluded, "cleanup.policy")
    assert "hub->west.sync.topic.configs.enabled" not in properties("mirrors/hub-to-west.properties")


@pytest.mark.slow
def test_parallel_links_with_different_topics_are_one_flow(run):
    links = [
        "id: short, from: east, to: west, topics: [orders], backlog: {max_age: 1d}",
        'id: long, from: east, to: west, topics: ["trips.*"], backlog: {max_age: 30d}',
    ]
    trips = "trips.eu: {publishers: [east], subscribers: [west], arrives_as: east.trips.eu"
    written(run, design(ORDERS, f"{trips}, durable: true, max_outage: 10d}}", links=links))
    assert properties("mirrors/east-to-west.properties")["east->west.topics"] == "orders, trips[.].*"
    assert [options.rpartition("=")[2] for options in created("east").values()] == ["86400000", "2592000000"]


@pytest.mark.slow
def test_a_case_insensitive_expression_affects_no_other(run):
    links = [r'from: east, to: west, topics: ["/(?i)log\\.[0-9]+/", orders]']
    written(run, design(ORDERS, links=links))
    assert properties("mirrors/east-to-west.properties")["east->west.topics"] == r"orders, (?i)log\.[0-9]+"


def test_a_flow_dials_an_external_cluster(run):
    brokers = '{east: {external: true, hosts: ["a.example.net:9094", b.example.net]}, west: }'
    output = render(run, design(ORDERS, links=[FLOW], brokers=brokers)).out
    assert "Create `orders` at the external cluster `east`" in output
    flow = properties("mirrors/east-to-west.properties")
    assert flow["east.bootstrap.servers"] == "a.example.net:9094,b.example.net:9092"
    assert [*services()] == ["west", "west-topics", "mirror-east-to-west", "ready"]


def test_an_assumed_link_is_left_out(run):
    output = render(run, design(ORDERS, links=["from: east, to: west, assumed: true"])).out
    assert "leave out" in output
    assert [*services()] == ["east", "east-topics", "west", "west-topics", "ready"]


@pytest.mark.slow
def test_a_flow_may_continue_an_assumed_link(run):
    links = ["from: east, to: hub, assumed: true", "from: hub, to: west"]
    written(run, design(ORDERS.replace("east.orders", "hub.east.orders"), links=links, brokers="[east, hub, west]"))


@pytest.mark.slow
def test_a_version_selects_the_image_and_its_settings(run):
    written(run, design(ORDERS, links=[FLOW], brokers='{east: {version: "3.9"}, west: }'))
    assert services()["east"]["image"] == "apache/kafka:3.9.0"
    assert services()["mirror-east-to-west"]["image"] == services()["west"]["image"]
    assert "share.coordinator.state.topic.min.isr" not in properties("east/east.properties")
    assert properties("west/west.properties")["share.coordinator.state.topic.min.isr"] == "1"


def test_a_service_does_not_take_the_name_of_a_server(run):
    written(run, design(local("orders", "replicas: 1"), brokers="{east-topics: {cluster: east}}"))
    assert [*services()] == ["east-topics", "east-topics-2", "ready"]


#: Each proved design with the text at which it is refused.
REFUSED = {
    "parallel flows": (
        design(ORDERS, links=["id: a, from: east, to: west", "id: b, from: east, to: west, kind: identity"]),
        "{id: b",
    ),
    "comma": (design(ORDERS, links=['from: east, to: west, topics: [orders, "/a{1,2}/"]']), '"/a{1,2}/"'),
    "two wildcards": (design(local("a.*"), local("b.*", "replicas: 2"), brokers=ONE_CLUSTER), '"b.*"'),
    "colliding names": (design(local("a.b"), local("a_b"), brokers=ONE_CLUSTER), '"a_b"'),
    "long name": (design(local("a" * 250), brokers=ONE_CLUSTER), '"aaa'),
    "old release": (design(ORDERS, links=[FLOW], brokers='{east: {version: "3.6"}, west: }'), "version"),
    "transit": (design(ORDERS, links=[FLOW], brokers="{east: {transit: false}, west: }"), "transit"),
    "taken host": (
        design(ORDERS.replace("}", f", {SAFE}}}"), links=[FLOW], brokers="{east: , east-2: {cluster: west}}"),
        "east: ",
    ),
    "ambiguous numbers": (
        design(local("x", "topic: a, replicas: 2"), local("y", "topic: a, replicas: 3"), brokers=ONE_CLUSTER),
        '"x"',
    ),
    "cluster that fails as a whole": (
        design(
            local("a", "replicas: 3, min_insync_replicas: 3").replace("[east]", "[west]"),
            brokers="{west: , spare: , k1: {cluster: east}}",
            more="failures: {tolerate: {brokers: 1, among: [west]}, takeover: {west: [spare]}}\n",
        ),
        "west: ",
    ),
}


@pytest.mark.parametrize(("text", "key"), REFUSED.values(), ids=REFUSED)
def test_a_refusal_points_at_its_key(run, text, key):
    code, output, _ = render(run, text)
    before = text[: text.index(key)].split("\n")
    assert (code, contents()) == (1, {})
    assert "cannot be written" in output
    assert f"topology.yaml:{len(before)}:{len(before[-1]) + 1}\n" in output


NAMES = st.text("ab1._-", min_size=1, max_size=5) | st.text("ab._- '\"$\\*?+[]()|^#=:;`\né€😀", min_size=1, max_size=4)


@settings(max_examples=40 * SCALE, suppress_health_check=[HealthCheck.function_scoped_fixture])
@given(cluster=NAMES, server=NAMES, rack=NAMES, topic=NAMES)
@example(cluster="a.b", server="a '$b", rack=" $a\\\n😀", topic="-a.b")
def test_a_name_is_refused_or_reads_back_unchanged(run, cluster, server, rack, topic):
    document = {
        "momlint": 1,
        "routing": {"product": "kafka"},
        "brokers": {server: {"cluster": cluster, "hosts": ["first"], "rack": rack}, "west": None},
        "links": [{"from": cluster, "to": "west", "topics": [topic]}],
        "topics": {topic: {"publishers": [cluster], "subscribers": ["west"], "arrives_as": f"{cluster}.{topic}"}},
    }
    with tempfile.TemporaryDirectory(dir=".") as folder:
        ran = render(run, json.dumps(document, ensure_ascii=False), folder=folder)
        if ran.code:
            assert (ran.code, contents(folder)) == (1, {}), ran.out + ran.err
            is_proved = momlint.check(Path("topology.yaml")).verdict.status is Status.PROVED
            assert ("cannot be written" in ran.out) == is_proved
            return
        (path,) = (path for path in contents(folder) if path.startswith(f"{cluster}/") and path.endswith("properties"))
        # Java's strings consist of UTF-16 units.
        assert properties(path, folder)["broker.rack"].encode("utf-16", "surrogatepass") == rack.encode("utf-16")
        expression = properties(f"mirrors/{cluster}-to-west.properties", folder)[f"{cluster}->west.topics"]
        names = [topic.replace("*", "").replace("?", "a"), topic.replace(".", "x"), topic + "x"]
        for name in names:
            assert bool(re.fullmatch(expression, name)) == fnmatchcase(name, topic)
        if not set(topic) & set("*?"):
            assert ([*created(cluster, folder)], [*created("west", folder)]) == ([topic], [f"{cluster}.{topic}"])

"""Tests the settings that a verdict lists. ``tests/brokers/`` deploys such lists on real brokers."""

from __future__ import annotations

import json
import re
from itertools import combinations
from pathlib import Path

import jsonschema
import pytest

import momlint
from momlint.findings.settings import Setting, SettingScope, merged_settings
from momlint.report import render
from momlint.report.schema import json_schema
from tests.support.paths import CHECKOUT

SAFE = "replicas: 3, min_insync_replicas: 2"


def check(text: str) -> momlint.Report:
    return momlint.check_text(f"momlint: 1\n{text}", "topology.yaml", engine="graph")


def lines_of(report: momlint.Report, *kinds: str) -> set[str]:
    """Return a line for each setting of some kinds, such as ``topic orders at west: min.insync.replicas=2``."""
    assert report.verdict.status == "proved", render("text", report).text
    lines = set()
    for setting in report.verdict.settings:
        where = setting.where
        if where.kind in kinds or not kinds:
            at = f" at {' '.join(where.at)}" if where.at else ""
            lines.add(f"{where.kind} {' '.join(where.names)}{at}: {setting.name}={setting.value}")
    return lines


def cluster(name: str, zones: str, keys: str = "") -> str:
    """Return a member for each letter of `zones`, which is its rack too."""
    return "".join(
        f"  {name}-{number}: {{cluster: {name}, site: {name}, zone: {name}-{zone}{keys.format(zone)}}}\n"
        for number, zone in enumerate(zones)
    )


def kafka(*clusters: tuple[str, str], rest: str) -> momlint.Report:
    members = "".join(cluster(name, zones, ", rack: {}") for name, zones in clusters)
    return check(f"routing: {{product: kafka}}\nbrokers:\n{members}{rest}")


def test_the_kafka_starter() -> None:
    report = momlint.check([CHECKOUT / "examples/designs/kafka-zones.yaml"], engine="graph")
    assert lines_of(report) == {
        "producer orders: acks=all",
        "consumer *orders: auto.offset.reset=earliest",
        "consumer *orders: share.auto.offset.reset=earliest",
        "mirror east->west: replication.factor=3",
        "mirror east->west: dedicated.mode.enable.internal.rest=true",
        "topic east.orders orders at west: min.insync.replicas=2",
        "mirror east->west: refresh.topics.interval.seconds=30",
        "topic east.orders orders at west: replication.factor=3",
    }
    published = json.loads(render("json", report).text)
    jsonschema.validate(published, json_schema())
    record = next(setting for setting in published["verdict"]["settings"] if setting["name"] == "min.insync.replicas")
    assert record["where"] == {"kind": "topic", "names": ["east.orders", "orders"], "at": ["west"]}
    assert (record["value"], record["default"], record["condition"]) == ("2", "1", "topics-as-designed")


def test_a_failed_verdict_lists_no_settings() -> None:
    entry = "topics:\n  orders: {publishers: [main], subscribers: [main], replicas: 2, min_insync_replicas: 2}\n"
    report = kafka(("main", "abc"), rest=entry + "failures: {tolerate: {zones: 1}}")
    assert report.verdict.status == "failed"
    assert not report.verdict.settings
    assert "settings" not in json.loads(render("json", report).text)["verdict"]


@pytest.mark.parametrize(
    ("zones", "keys", "tolerate", "offsets", "log"),
    [
        ("abc", SAFE, "zones: 1", 3, (3, 2)),
        ("abc", "replicas: 2", "zones: 1", 3, (3, 2)),
        ("a", "replicas: 1", "links: 0", 1, (1, 1)),
        ("ab", "replicas: 2", "links: 0", 2, (2, 2)),
        ("abcde", "replicas: 3", "brokers: 2", 3, (3, 1)),
        ("abcde", "replicas: 5, min_insync_replicas: 2", "brokers: 2", 4, (4, 2)),
        ("abcde", "replicas: 5, min_insync_replicas: 3", "zones: 2", 5, (4, 2)),
    ],
)
def test_kafkas_own_topics(zones: str, keys: str, tolerate: str, offsets: int, log: tuple[int, int]) -> None:
    entry = f"topics:\n  orders: {{publishers: [main], subscribers: [main], {keys}}}\n"
    report = kafka(("main", zones), rest=f"{entry}failures: {{tolerate: {{{tolerate}}}}}")
    values = {"offsets.topic.replication.factor": (offsets, 3)}
    for prefix in ("transaction.state.log", "share.coordinator.state.topic"):
        values |= {f"{prefix}.replication.factor": (log[0], 3), f"{prefix}.min.isr": (log[1], 2)}
    expected = {f"broker main: {name}={value}" for name, (value, default) in values.items() if value != default}
    assert lines_of(report, "broker") == expected
    for setting in report.verdict.settings:
        feature = {"transaction": "transactions", "share": "share groups"}.get(setting.name.partition(".")[0], "")
        assert setting.only_with == feature


def test_only_the_mirrors_on_a_route_get_settings() -> None:
    rest = f"""links: [{{from: east, to: hub}}, {{from: hub, to: west, topics: [east.orders]}}, {{from: hub, to: idle}}]
topics:
  orders: {{publishers: [east], subscribers: [west], arrives_as: hub.east.orders, {SAFE}}}
"""
    report = kafka(*((name, "abc") for name in ("east", "hub", "west", "idle")), rest=rest)
    assert lines_of(report, "topic", "mirror") == {
        "topic east.orders at hub: min.insync.replicas=2",
        "topic hub.east.orders at west: min.insync.replicas=2",
        "topic east.orders at hub: replication.factor=3",
        "topic hub.east.orders at west: replication.factor=3",
        "mirror east->hub hub->west: replication.factor=3",
        "mirror hub->west: hub->west.topics=east[.]orders",
    }


def test_each_end_of_a_flow_gets_the_replicas_that_it_has_room_for() -> None:
    rest = f"""links: [{{from: main, to: lake, kind: identity}}]
topics:
  orders: {{publishers: [main], subscribers: [lake], {SAFE}}}
"""
    assert lines_of(kafka(("main", "abc"), ("lake", "a"), rest=rest), "mirror", "topic") == {
        "mirror main->lake: replication.factor=1",
        *(f"mirror main->lake: lake.{name}.storage.replication.factor=1" for name in ("config", "offset", "status")),
    }


def test_the_settings_of_different_flows_fit_one_file() -> None:
    """In `MirrorMakerConfig.workerConfig`, a storage key without an alias overrides those with one."""
    rest = """links: [{from: shop, to: depot, topics: ["orders.*"]}, {from: depot, to: lab, topics: [stock]}]
topics:
  orders.new: {publishers: [shop], subscribers: [depot], arrives_as: shop.orders.new, replicas: 2}
  stock: {publishers: [depot], subscribers: [lab], arrives_as: depot.stock, replicas: 1}
"""
    lines = lines_of(kafka(("shop", "ab"), ("depot", "ab"), ("lab", "a"), rest=rest), "mirror")
    assert {line.partition(": ")[2] for line in lines if not re.search(r"(offset|status)[.-]", line)} == {
        "shop.config.storage.replication.factor=2",
        "depot.config.storage.replication.factor=2",
        "lab.config.storage.replication.factor=1",
        "depot->lab.replication.factor=1",
        "shop->depot.topics=orders[.].*",
    }


def test_a_narrower_entry_keeps_its_own_numbers_at_the_mirror() -> None:
    rest = f"""links: [{{from: east, to: west, topics: ["shop-?"]}}]
topics:
  "shop-?": {{publishers: [east], subscribers: [west], arrives_as: "east.shop-?", {SAFE}}}
  shop-x: {{replicas: 2, min_insync_replicas: 1, publishers: [east], subscribers: [east]}}
"""
    assert lines_of(kafka(("east", "abc"), ("west", "abc"), rest=rest), "topic", "broker") == {
        "broker east west: default.replication.factor=3",
        "broker east west: min.insync.replicas=2",
        "topic shop-x at east: min.insync.replicas=1",
        "topic east.shop-x at west: min.insync.replicas=1",
        "topic east.shop-x at west: replication.factor=2",
    }


def test_an_entry_about_the_mirrored_name_decides_only_for_that() -> None:
    rest = f"""links: [{{from: east, to: west, topics: [orders]}}]
topics:
  orders: {{publishers: [east], subscribers: [east], arrives_as: "*orders", {SAFE}}}
  east.orders: {{subscribers: [west], replicas: 4, min_insync_replicas: 3, tolerate: {{zones: 1}}}}
failures: {{tolerate: {{sites: 1}}, takeover: {{east: [west]}}}}
"""
    assert lines_of(kafka(("east", "abc"), ("west", "abcd"), rest=rest), "topic") == {
        "topic east.orders at west: min.insync.replicas=3",
        "topic east.orders at west: replication.factor=4",
        "topic orders at west: min.insync.replicas=2",
        "topic orders at west: replication.factor=3",
    }


def test_a_standby_needs_only_the_topics_that_fail_over() -> None:
    rest = """topics:
  orders: {publishers: [east], subscribers: [east], replicas: 2}
  local: {publishers: [east], subscribers: [east], replicas: 2, tolerate: {zones: 1}}
failures: {tolerate: {sites: 1}, takeover: {east: [west]}}
"""
    assert lines_of(kafka(("east", "abc"), ("west", "abc"), rest=rest), "topic") == {
        "topic orders at west: replication.factor=2"
    }


@pytest.mark.parametrize(
    ("kind", "expected"),
    [
        (
            "federation",
            {
                "link main->office: queue-type=quorum",
                "link main->office: uri=[<the URI of each node>]",
                "broker main: quorum_queue.initial_cluster_size=5",
                "broker main: quorum_queue.continuous_membership_reconciliation.enabled=true",
                "link main->office: target-group-size=5",
                "broker main office: rabbitmq-plugins enable rabbitmq_federation=",
            },
        ),
        (
            "shovel",
            {
                "link main->office: src-queue=<a durable queue>",
                "link main->office: src-predeclared=true",
                "queue orders.# at main: x-queue-type=quorum",
                "queue orders.# at main: x-quorum-initial-group-size=5",
            },
        ),
    ],
)
def test_the_queue_of_a_rabbitmq_link(kind: str, expected: set[str]) -> None:
    text = f"""routing: {{product: rabbitmq}}
brokers:
{cluster("main", "aabbc")}  office:
links: [{{from: main, to: office, kind: {kind}}}]
topics:
  "orders.#": {{publishers: [main], subscribers: [office], replicas: 5}}
failures: {{tolerate: {{zones: 1}}}}
"""
    assert lines_of(check(text)) == expected


def test_mosquitto_needs_settings_only_for_durable() -> None:
    text = """routing: {product: mosquitto}
brokers: [ship, shore]
links: [{from: ship, to: shore, topics: ["log/#"], durable: true}, {from: shore, to: ship, topics: ["news/#"]}]
topics:
  "log/#": {publishers: [ship], subscribers: [shore], durable: %s}
  "news/#": {publishers: [shore], subscribers: [ship]}
"""
    assert not lines_of(check(text % "false"))
    assert lines_of(check(text % "true")) == {
        "producer log/#: qos=1",
        "consumer log/#: qos=1",
        "consumer log/#: clean_session=false",
        "consumer log/#: session_expiry_interval=4294967295",
        "link ship->shore: qos-level=1",
        "broker ship shore: autosave_interval=10",
        "broker ship shore: persistence=true",
    }


@pytest.mark.parametrize(
    ("product", "expected"),
    [
        ("qpid", {"topic prices: distribution=multicast"}),
        ("zenoh", {"broker hub: mode=router", "broker a b: mode=client"}),
    ],
)
def test_routers(product: str, expected: set[str]) -> None:
    text = f"""routing: {{product: {product}}}
brokers: {{hub: {{}}, a: {{transit: false}}, b: {{transit: false}}}}
links: [[hub, a], [hub, b]]
topics:
  prices: {{publishers: [hub], subscribers: [a, b]}}
  orders: {{publishers: [a], subscribers: [hub]}}
"""
    assert lines_of(check(text)) == expected


@pytest.mark.parametrize(
    ("minimum", "expected"), [("", {"broker kafka: transaction.state.log.min.isr=1"}), ("1", set()), ("3", set())]
)
def test_the_files_of_brokers_settle_a_setting(minimum: str, expected: set[str], tmp_path: Path) -> None:
    services = {}
    for number in (1, 2, 3):
        variables = {
            "NODE_ID": number,
            "PROCESS_ROLES": "broker,controller" if number < 3 else "controller",
            "LISTENERS": "PLAINTEXT://:9092,CONTROLLER://:9093" if number < 3 else "CONTROLLER://:9093",
            "ADVERTISED_LISTENERS": f"PLAINTEXT://kafka-{number}:9092" if number < 3 else "",
            "CONTROLLER_LISTENER_NAMES": "CONTROLLER",
            "CONTROLLER_QUORUM_VOTERS": "1@kafka-1:9093,2@kafka-2:9093,3@kafka-3:9093",
            "DEFAULT_REPLICATION_FACTOR": 2,
            "OFFSETS_TOPIC_REPLICATION_FACTOR": 2,
            "TRANSACTION_STATE_LOG_REPLICATION_FACTOR": 2,
            "TRANSACTION_STATE_LOG_MIN_ISR": minimum,
        }
        environment = {f"KAFKA_{name}": str(value) for name, value in variables.items() if value}
        services[f"kafka-{number}"] = {"image": "apache/kafka:4.0.0", "environment": environment}
    (tmp_path / "compose.yaml").write_text(json.dumps({"services": services}, indent=1))
    (tmp_path / "topology.yaml").write_text(
        "momlint: 1\ndeployment: .\ntopics:\n  orders: {publishers: [kafka], subscribers: [kafka]}\n"
        "failures: {tolerate: {brokers: 1}}\n"
    )
    assert lines_of(momlint.check([tmp_path], engine="graph")) == {"producer orders: acks=all", *expected}


def test_equal_settings_share_a_record_and_gain_no_name() -> None:
    def at(cluster_name: str, *names: str) -> Setting:
        return Setting(SettingScope("topic", names, (cluster_name,)), "min.insync.replicas", "2", "1", "")

    merged = merged_settings([at("east", "b"), at("east", "a"), at("west", "a", "b"), at("north", "a")])
    assert [setting.where[1:] for setting in merged] == [(("a", "b"), ("east", "west")), (("a",), ("north",))]


def can_lose_a_write(zones: str, replicas: int, minimum: int) -> bool:
    """Try every placement that Kafka's racks allow, and every zone."""
    for holders in combinations(range(len(zones)), replicas):
        counts = {zone: sum(zones[holder] == zone for holder in holders) for zone in zones}
        with_room = [count for zone, count in counts.items() if count < zones.count(zone)]
        is_even = not with_room or max(counts.values()) <= min(with_room) + 1
        if is_even and max(counts.values()) >= minimum:
            return True
    return False


@pytest.mark.parametrize("zones", ["abc", "aabbc", "aabbcc"])
def test_acknowledged_records_survive_unless_one_zone_can_have_them_all(zones: str) -> None:
    numbers = [(replicas, minimum) for replicas in range(2, len(zones) + 1) for minimum in range(1, replicas)]
    entries = "".join(
        f"  t{replicas}{minimum}: {{publishers: [main], subscribers: [main], durable: true, replicas: {replicas},"
        f" min_insync_replicas: {minimum}}}\n"
        for replicas, minimum in numbers
    )
    plain = f"  plain: {{publishers: [main], subscribers: [main], {SAFE}}}\n"
    report = kafka(("main", zones), rest=f"topics:\n{entries}{plain}failures: {{tolerate: {{zones: 1}}}}")
    lost_in = {topic: claim.lost_in for claim in report.verdict.acknowledgements for topic in claim.topics}
    expected = {f"t{replicas}{minimum}": can_lose_a_write(zones, replicas, minimum) for replicas, minimum in numbers}
    assert {topic: bool(failure) for topic, failure in lost_in.items()} == expected
    assert lost_in["t31"] == "the loss of zone `main-a`"


def test_no_failure_gives_no_claim_about_acknowledged_records() -> None:
    entry = f"topics:\n  orders: {{publishers: [main], subscribers: [main], durable: true, max_outage: 1h, {SAFE}}}\n"
    verdict = kafka(("main", "abc"), rest=entry).verdict
    assert (verdict.status, verdict.acknowledgements) == ("proved", ())


def test_many_clusters_with_their_own_topics_share_a_line() -> None:
    text = f"""routing: {{product: kafka}}
brokers:
  "{{c}}-{{n}}": {{for_each: {{c: [hub, dc1, dc2, dc3, dc4], n: 1..3}}, cluster: "{{c}}"}}
links: [{{from: hub, to: "dc{{n}}", kind: identity, topics: ["news{{n}}"]}}]
topics:
  "news{{n}}": {{for_each: {{n: 1..4}}, publishers: [hub], subscribers: ["dc{{n}}"], {SAFE}}}
"""
    report = check(text)
    values = "min.insync.replicas=2", "replication.factor=3"
    assert lines_of(report, "topic") == {f"topic news{n} at dc{n}: {value}" for n in range(1, 5) for value in values}
    shown = " ".join(render("text", report).text.split())
    assert shown.count("min.insync.replicas=2") == 1
    assert "wherever each exists" in shown


def test_a_kafka_cluster_without_members_is_assumed_to_fit_the_defaults() -> None:
    rest = f"""  lake:
links: [{{from: main, to: lake, kind: identity}}]
topics:
  orders: {{publishers: [main], subscribers: [lake], durable: true, {SAFE}}}
"""
    report = kafka(("main", "abc"), rest=rest)
    assert "three-brokers" in dict(report.verdict.assumptions)
    assert "has at least three: `lake`" in " ".join(render("text", report).text.split())


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("topic", "keys", "is_listed"), [("orders", "", False), ("orders", "partitions: 2", True), ("orders.*", "", True)]
)
def test_a_kafka_consumer_starts_at_the_first_record_if_new_partitions_may_appear(topic, keys, is_listed):
    entry = f'"{topic}": {{publishers: [hub], subscribers: [hub], durable: true, rate: 1/s, max_outage: 1h, {keys}}}'
    report = momlint.check_text(f"momlint: 1\nrouting: {{product: kafka}}\nbrokers: [hub]\ntopics:\n  {entry}\n")
    assert report.verdict.status == "proved"
    assert ("auto.offset.reset" in {setting.name for setting in report.verdict.settings}) == is_listed


SHORT_OUTAGE = "durable: true, rate: 1/s, max_outage: 10min"


@pytest.mark.parametrize("product", ["kafka", "mosquitto"])
def test_no_limit_is_listed_below_its_default(product: str) -> None:
    """Ten minutes need 600 messages. Kafka keeps seven days, and Mosquitto 1,000 messages."""
    entry = f"t: {{publishers: [a], subscribers: [a], {SHORT_OUTAGE}}}"
    report = check(f"routing: {{product: {product}}}\nbrokers: [a]\ntopics:\n  {entry}\n")
    assert report.verdict.status == "proved"
    assert not [setting for setting in report.verdict.settings if setting.condition == "backlog-limits"]
    assert "default-limits" in dict(report.verdict.assumptions)


def test_a_mirror_is_listed_if_it_would_start_with_the_shorter_retention_of_its_source() -> None:
    report = check("""\
routing: {product: kafka}
brokers: [a, b, c]
links: [{from: a, to: b, backlog: {max_age: 1d}}, {from: b, to: c, backlog: {max_age: 3d}}]
topics:
  t: {publishers: [a], subscribers: [c], arrives_as: b.a.t, durable: true, max_outage: 1h}
""")
    assert lines_of(report, "topic") == {"topic a.t at b: retention.ms=259200000"}


@pytest.mark.parametrize("brokers", ["[a, b, c]", '{"{n}": {for_each: {n: [a, b, c]}}}'])
@pytest.mark.parametrize("count", [1, 12])
def test_each_filter_of_a_flow_is_listed_as_its_regular_expression(brokers: str, count: int) -> None:
    """No required route uses the flow to `c`, but MirrorMaker would read its filter as one for `logs-private` too."""
    filters = [f"t{number}.*" for number in range(count)]
    report = check(f"""\
routing: {{product: kafka}}
brokers: {brokers}
links:
  - {{from: a, to: b, kind: identity, topics: {json.dumps(filters)}}}
  - {{from: a, to: c, topics: ["logs.*"]}}
topics:
  t0.x: {{publishers: [a], subscribers: [b]}}
  logs-private: {{publishers: [a], never: [c]}}
""")
    listed = {setting.name: setting.value.split(",") for setting in report.verdict.settings}
    assert listed == {"a->b.topics": [f"t{number}[.].*" for number in range(count)], "a->c.topics": ["logs[.].*"]}

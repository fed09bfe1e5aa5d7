"""Designs with clusters and zones: their results, the advice of their findings, and what their verdict assumes."""

import pytest

from tests.prove.stores.designs import SAFE, check, cluster, design, faults, outcome
from tests.support.verdicts import verdict_text

MAIN = cluster("main")
RACKS = 'rack: "{z}"'
ZONE = "tolerate: {zones: 1}"
LAKE = cluster("lake", "aaa")
TO_LAKE = {"links": "{from: main, to: lake, kind: identity}", "ends": "main lake"}
ALSO_LOCAL = TO_LAKE | {"ends": "main main,lake"}
HUBS = {
    "links": '{from: src, to: "hub*", kind: identity}, {from: "hub*", to: dst, kind: identity}',
    "ends": "src dst",
    "keys": "replicas: 3, duplicates: allow",
}
TWO_REGIONS = cluster("main", "abc", "site: east"), cluster("west", "def", "site: west")
FAILOVER = "tolerate: {sites: 1}, takeover: {main: [west]}"


def zoned(product: str | None, failures: str, spare_zone: str = "b") -> str:
    """Return a design of plain brokers, whose publisher has a zone."""
    brokers = "main: {zone: a}", f"spare: {{zone: {spare_zone}}}", "dst:", "idle: {zone: z}"
    return design(*brokers, product=product, links='[dst, "*"]', ends="main dst", keys="", failures=failures)


RESULTS = {
    "one copy by default": (design(MAIN, keys=""), "MOM504"),
    "no stream by default": (design(cluster("main", "aab"), product="nats", keys=""), "proved"),
    "durable needs a stream": (design(MAIN, product="nats", keys="durable: true"), "MOM820"),
    "RabbitMQ lowers the copies": (design(MAIN, product="rabbitmq", keys="replicas: 5"), "proved"),
    "a zone and a member": (design(MAIN, failures="tolerate: {zones: 1, brokers: 1}"), "MOM504"),
    "own tolerate": (design(MAIN, topics="logs: {publishers: [main], subscribers: [main], tolerate: none}"), "proved"),
    "among a cluster": (design(MAIN, failures="tolerate: [{brokers: 1, among: [main]}, {zones: 1}]"), "proved"),
    "a group is no second zone": (
        design(MAIN, "edge:", more="groups: {hut: [edge]}", failures="tolerate: {zones: 1, groups: 1}"),
        "proved",
    ),
    "reader of a safe topic": (design(MAIN, topics='"o*": {subscribers: [main]}'), "proved"),
    "reader of an unsafe topic": (design(MAIN, keys="tolerate: none", topics='"o*": {subscribers: [main]}'), "MOM504"),
    "subscription without an entry": (
        design(MAIN, more="publications: [{at: main, filter: logs}]\nsubscriptions: [{at: main, filter: logs}]"),
        "MOM504",
    ),
    "the only hub stops": (design("src:", "dst:", cluster("hub1", "aab"), **HUBS), "MOM504"),
    "hubs stop apart": (design("src:", "dst:", cluster("hub1", "aab"), cluster("hub2", "abb"), **HUBS), "proved"),
    "hubs stop together": (design("src:", "dst:", cluster("hub1", "aab"), cluster("hub2", "aac"), **HUBS), "MOM504"),
    "a hub of the standby stops": (
        design(
            "home: {zone: a}",
            "src: {zone: c}",
            "dst:",
            cluster("hub1", "aab"),
            links=HUBS["links"] + ", {from: home, to: dst, kind: identity}",
            ends="home dst",
            failures=ZONE + ", takeover: {home: [src]}",
        ),
        "MOM504",
    ),
    "whole cluster lost": (design(MAIN, LAKE, **TO_LAKE), "MOM409"),
    "only cluster lost": (design(cluster("main", "aaa")), "MOM409"),
    "accepted loss": (design(MAIN, LAKE, **TO_LAKE, failures=ZONE + ", unprotected: [lake]"), "proved"),
    "accepted in a scenario": (
        design(MAIN, LAKE, **ALSO_LOCAL, failures="colours: {dry: [lake]}, unprotected: [lake]"),
        "proved",
    ),
    "the accepted loss leaves no route": (
        design(MAIN, LAKE, **TO_LAKE, failures="colours: {dry: [lake]}, unprotected: [lake]"),
        "MOM503",
    ),
    "no store is excused": (
        design(
            MAIN, cluster("lake", "aab"), **ALSO_LOCAL, failures=ZONE + ", colours: {dry: [lake]}, unprotected: [lake]"
        ),
        "MOM504",
    ),
    "a local route is left": (
        design(MAIN, "lake:", links=TO_LAKE["links"], ends="main main,lake", failures="colours: {dry: [lake]}"),
        "proved",
    ),
    "failover": (design(*TWO_REGIONS, failures=FAILOVER), "proved"),
    "target lost too": (design(*TWO_REGIONS, failures=FAILOVER.replace("1", "2")), "MOM409"),
    "idle takeover": (design(*TWO_REGIONS, failures=FAILOVER.replace("sites", "brokers")), "proved"),
    "idle standby may stop": (
        design(cluster("main", "aaa"), cluster("west", "bbc"), failures=ZONE + ", takeover: {main: [west]}"),
        "proved",
    ),
    "standby stops with its home": (
        design(cluster("main", "aaa"), cluster("west", "aac"), failures=ZONE + ", takeover: {main: [west]}"),
        "MOM504",
    ),
}


@pytest.mark.parametrize("name", RESULTS)
def test_the_result_of_a_design(name: str) -> None:
    text, expected = RESULTS[name]
    assert outcome(text) == expected


@pytest.mark.parametrize("product", [None, "mosquitto"])
@pytest.mark.parametrize(
    ("keys", "spare_zone", "expected"),
    [
        ("", "b", "MOM409"),
        ("unprotected: [main]", "b", "proved"),
        ("takeover: {main: [spare]}", "b", "proved"),
        ("takeover: {main: [spare]}", "a", "MOM409"),
        ("takeover: {main: [spare]}, unprotected: [main]", "a", "proved"),
    ],
)
def test_the_clients_in_a_lost_zone_need_a_target(
    product: str | None, keys: str, spare_zone: str, expected: str
) -> None:
    assert outcome(zoned(product, f"{ZONE}, {keys}", spare_zone)) == expected


GATEWAYS = {
    "product": "nats",
    "links": '{between: ["*", "*"], kind: gateway}',
    "failures": "tolerate: {sites: 1}, unprotected: [main]",
}
#: A faulty design, the start of its help, and the design that follows that help.
ADVICE = {
    "racks": (
        design(cluster("main", "aabbcc"), keys=SAFE),
        "set `rack` to the zone of each broker of `main`",
        design(cluster("main", "aabbcc", RACKS), keys=SAFE),
    ),
    "racks and copies": (
        design(cluster("main", "aaabbbccc"), product="nats", keys="replicas: 1"),
        "set `rack` to the zone of each server of `main`, and set `replicas: 3`",
        design(cluster("main", "aaabbbccc", RACKS), product="nats"),
    ),
    "copies": (
        design(cluster("main", "aabbc"), product="rabbitmq"),
        "set `replicas: 5`",
        design(cluster("main", "aabbc"), product="rabbitmq", keys="replicas: 5"),
    ),
    "all copies in sync": (
        design(MAIN, keys="replicas: 3, min_insync_replicas: 3"),
        "set `min_insync_replicas: 2`",
        design(MAIN, keys=SAFE),
    ),
    "more copies than members": (design(MAIN, keys="replicas: 4"), "set `replicas: 3`", design(MAIN)),
    "more copies than NATS allows": (
        design(cluster("main", "abcdefg"), product="nats", keys="replicas: 7"),
        "set `replicas: 5`",
        design(cluster("main", "abcdefg"), product="nats", keys="replicas: 5"),
    ),
    "fewer copies would stop the hub": (
        design(cluster("src", "q"), cluster("hub1"), "dst:", **HUBS, failures="colours: {down: [hub1-1]}"),
        "add 1 broker to `src`, and set `replicas: 2`",
        design(
            cluster("src", "qq"),
            cluster("hub1"),
            "dst:",
            **HUBS | {"keys": "replicas: 2"},
            failures="colours: {down: [hub1-1]}",
        ),
    ),
    "two zones": (
        design(cluster("main", "aab")),
        "add 2 brokers in a third zone to `main`",
        design(cluster("main", "aabcc")),
    ),
    "two regions": (
        design(*TWO_REGIONS, **GATEWAYS),
        "add 1 server in a third site, as a new cluster",
        design(*TWO_REGIONS, cluster("vote", "g", "site: north"), **GATEWAYS),
    ),
    "one zone": (design(cluster("main", "aaa")), "spread the brokers of `main` evenly over 3 zones", design(MAIN)),
    "a zone in several sites": (
        design('"m-{s}": {for_each: {s: [ams, fra, lux]}, cluster: main, site: "{s}", zone: a}'),
        "give the zones of each site their own names, such as `ams-a`",
        design('"m-{s}": {for_each: {s: [ams, fra, lux]}, cluster: main, site: "{s}", zone: "{s}-a"}'),
    ),
}


@pytest.mark.parametrize("name", ADVICE)
def test_the_first_help_repairs_the_design(name: str) -> None:
    faulty, advice, repaired = ADVICE[name]
    (finding,) = faults(check(faulty))
    assert finding.help.startswith(advice)
    assert outcome(repaired) == "proved"


def test_a_finding_names_the_zone_and_the_copies() -> None:
    (finding,) = faults(check(design(cluster("main", "aabbcc"), keys=SAFE)))
    assert finding.message == (
        "if zone `a` fails, the topic `orders` of `main` may keep 1 of its 3 replicas (`main-3`), and a write needs 2"
    )
    assert [*finding.data["placement"]] == ["main-1", "main-2", "main-3"]


@pytest.mark.parametrize(("product", "keys"), [(None, ""), ("mosquitto", ""), ("mosquitto", "max_hops: 2")])
def test_a_hub_without_a_zone_stops_the_proof(product: str | None, keys: str) -> None:
    brokers = "src:", "hub:", "dst:", "idle: {zone: a}"
    report = check(design(*brokers, product=product, links='[hub, "*"]', ends="src dst", keys=keys))
    assert report.verdict.status != "proved"
    assert [finding.span.start.line for finding in report.findings if "no `zone`" in finding.label] == [4]


def test_the_verdict_names_the_changed_defaults_and_the_small_clusters() -> None:
    report = check(design(cluster("main", "abcd"), cluster("lake"), **TO_LAKE, keys="replicas: 4"))
    text = verdict_text(report)
    assert "offsets.topic.replication.factor" not in text  # Its default, 3, survives the loss of a zone.
    assert "MirrorMaker  `replication.factor=3` for `main->lake`" in text
    assert "you lower the number of replicas: `lake` to 3" in text
    assert "MirrorMaker has workers in several places" in text
    assert "network-partitions" in {limit.name for limit in report.verdict.limits}

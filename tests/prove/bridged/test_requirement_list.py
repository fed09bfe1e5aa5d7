"""Tests that every publisher and subscriber counts, whether an entry or a list declares it."""

from __future__ import annotations

import json
from contextlib import nullcontext
from itertools import product

import pytest
import z3

import momlint
from tests.support.reductions import forced_reductions

PROVED = ("proved", [])
UNDELIVERED = ("failed", ["MOM803 error"])
PART_LOST = ("failed", ["MOM803 error"])
LEAKED = ("failed", ["MOM819 error"])


@pytest.fixture(params=["unreduced", "reduced"], autouse=True)
def search(request):
    with forced_reductions() if request.param == "reduced" else nullcontext():
        yield


def link(tail, head, *topics, **keys):
    return {"from": tail, "to": head} | ({"topics": [*topics]} if topics else {}) | keys


def at(**filters):
    return [{"at": broker, "filter": pattern} for broker, pattern in filters.items()]


def text_of(*links, **sections):
    brokers = sorted({end for each in links for end in each.get("between") or (each["from"], each["to"])})
    design = {"momlint": 1, "brokers": brokers, "routing": {"product": "mosquitto"}, "links": links}
    return json.dumps(design | sections, indent=1)


def result(*links, **sections):
    """Return the verdict, and the errors and warnings other than unused filters."""
    report = momlint.check_text(text_of(*links, **sections), ignore=["MOM805"])
    found = [f"{finding.code} {finding.severity}" for finding in report.findings if finding.severity != "note"]
    return report.verdict.status, found


@pytest.mark.parametrize("extra", [{}, {"max_hops": 3}, {"never": ["plant"]}, {"max_latency_ms": 50}])
@pytest.mark.parametrize(("forwarded", "expected"), [("line/#", PROVED), ("line/speed", UNDELIVERED)])
def test_the_subscriber_of_any_entry_requires_a_publication(extra, forwarded, expected):
    links = link("plant", "cloud", forwarded, latency_ms=1), link("lab", "cloud", latency_ms=1)
    topics = {
        "line/alarm": {"publishers": ["lab"], "subscribers": ["cloud"]} | extra,
        "line/speed": {"publishers": ["plant"], "subscribers": ["cloud"]},
    }
    assert result(*links, topics=topics, publications=at(plant="line/alarm")) == expected


@pytest.mark.parametrize(("budget", "expected"), [(2, PROVED), (1, ("failed", ["MOM602 error"]))])
def test_the_budget_of_an_entry_binds_a_publication(budget, expected):
    topics = {"alarm": {"publishers": ["lab"], "subscribers": ["cloud"], "max_hops": budget}}
    links = link("plant", "lab"), link("lab", "cloud")
    assert result(*links, topics=topics, publications=at(plant="alarm")) == expected


@pytest.mark.parametrize(("published", "expected"), [("line/alarm", UNDELIVERED), ("line/#", PART_LOST)])
def test_a_wider_publication_does_not_hide_a_loss(published, expected):
    lists = {
        "publications": at(leeds="line/#", york=published) + at(york="line/status"),
        "subscriptions": at(hq="line/alarm") + at(hq="line/status"),
    }
    assert result(link("leeds", "hq"), link("york", "hq", "line/status"), **lists) == expected
    assert result(link("leeds", "hq"), link("york", "hq", "line/status", "line/alarm"), **lists) == PROVED


@pytest.mark.parametrize(
    ("published", "forwarded", "expected"),
    [("line/#", "line/#", PROVED), ("line/#", "line/speed", PART_LOST), ("line/speed", "line/speed", PROVED)],
)
def test_a_link_must_not_drop_a_part_that_its_prefix_would_deliver(published, forwarded, expected):
    renaming = link("leeds", "hq", {"filter": forwarded, "add": "leeds/"})
    assert result(renaming, publications=at(leeds=published), subscriptions=at(hq="leeds/#")) == expected


def test_the_warning_offers_to_narrow_the_publication():
    renaming = link("leeds", "hq", {"filter": "line/speed", "add": "leeds/"})
    report = momlint.check_text(text_of(renaming, publications=at(leeds="line/#"), subscriptions=at(hq="leeds/#")))
    (warning,) = (finding for finding in report.findings if finding.code == "MOM803")
    assert "narrow its publication" in warning.help


def test_a_renamed_publication_must_arrive_under_every_choice():
    renamed, choice = {"filter": "line/#", "add": "site/"}, {"group": "hubs"}
    links = [link("leeds", hub, renamed, choice=choice) for hub in ("east", "west")] + [link("east", "cloud")]
    lists = {"publications": at(leeds="line/speed"), "subscriptions": at(cloud="site/#")}
    assert result(*links, **lists) == UNDELIVERED
    assert result(*links, link("west", "cloud"), **lists) == PROVED


@pytest.mark.parametrize(("forwarded", "expected"), [("md/#", PROVED), ("md/us/#", UNDELIVERED)])
def test_an_unrelated_rewrite_keeps_what_a_wildcard_subscriber_requires(forwarded, expected):
    links = link("fra", "lon"), link("lon", "nyc", forwarded), link("plant", "lon", {"filter": "#", "add": "site/"})
    topics = {
        "md/eu": {"publishers": ["fra"], "subscribers": ["lon"]},
        "md/#": {"subscribers": ["nyc"]},
        "line": {"publishers": ["plant"], "subscribers": ["lon"], "arrives_as": "site/line"},
    }
    assert result(*links, topics=topics) == expected


SECRET = {"recipes/#": {"publishers": ["leeds"], "subscribers": ["lab"], "never": ["cloud"]}}
CAKE = {"publishers": ["york"], "subscribers": ["lab"]}
TO_THE_LAB = link("leeds", "lab"), link("york", "lab")


@pytest.mark.parametrize(
    "sections",
    [{"topics": SECRET | {"recipes/cake": CAKE}}, {"topics": SECRET, "publications": at(york="recipes/cake")}],
    ids=["entry", "publication"],
)
def test_never_binds_a_second_publisher(sections):
    assert result(*TO_THE_LAB, link("york", "cloud"), **sections) == LEAKED
    assert result(*TO_THE_LAB, link("york", "cloud", "status"), **sections) == PROVED


def test_never_allows_a_delivery_that_another_entry_requires():
    topics = SECRET | {"recipes/cake": CAKE | {"subscribers": ["lab", "cloud"]}}
    assert result(*TO_THE_LAB, link("york", "cloud"), topics=topics) == PROVED


@pytest.mark.parametrize(("subscribed", "expected"), [("recipes/cake", PROVED), ("#", LEAKED)])
def test_only_a_subscription_within_its_filter_is_an_exception_to_never(subscribed, expected):
    lists = {"publications": at(york="recipes/cake") + at(york="status"), "subscriptions": at(cloud=subscribed)}
    lists["subscriptions"] += at(cloud="status")
    assert result(*TO_THE_LAB, link("york", "cloud"), topics=SECRET, **lists) == expected


@pytest.mark.parametrize("direct_ms", [1, 100])
def test_the_kept_copy_must_meet_the_hop_budget_whatever_the_latencies_are(direct_ms):
    links = (
        link("plant", "cloud", deduplicated=True, latency_ms=direct_ms),
        link("plant", "relay", latency_ms=1),
        link("relay", "cloud", deduplicated=True, latency_ms=1),
    )
    topics = {"alarm": {"publishers": ["plant"], "subscribers": ["cloud"], "max_hops": 1, "max_latency_ms": 5}}
    assert result(*links, topics=topics) == ("failed", ["MOM602 error"])


@pytest.mark.parametrize(
    "sections",
    [
        {"topics": {"sales": {"publishers": ["kiosk"], "subscribers": ["office"]}}},
        {"publications": at(kiosk="sales"), "subscriptions": at(office="sales")},
    ],
    ids=["entry", "lists"],
)
def test_an_unprotected_end_does_not_excuse_a_cut_of_the_core(sections):
    failures = {"tolerate": "single-link", "unprotected": ["kiosk"]}
    chain = {"between": ["office", "east"]}, {"between": ["kiosk", "east"]}
    assert result(*chain, failures=failures, **sections) == ("failed", ["MOM510 error"])
    # The only failure exempts the only route.
    direct = {"between": ["kiosk", "office"]}
    assert result(direct, failures=failures, **sections) == ("failed", ["MOM503 error"])


def test_a_declared_publisher_at_an_external_broker_is_checked_for_duplicates():
    sections = {
        "brokers": {"partner": {"external": True}, "hub": {}},
        "topics": {"orders": {"publishers": ["partner"], "subscribers": ["hub"]}},
    }
    twice = link("partner", "hub", id="first"), link("partner", "hub", id="second")
    assert result(*twice, **sections)[1] == ["MOM804 error"]
    assert result(twice[0], **sections) == PROVED


def test_a_cut_fails_only_the_entries_that_require_the_route():
    sections = {
        "topics": {
            "a/y": {"publishers": ["a"], "subscribers": ["b"]},
            "b/#": {"publishers": ["a"], "subscribers": ["b"]},
            "far": {"topic": "b/#", "subscribers": ["c"]},
        },
        "publications": at(a="a/y"),
        "subscriptions": at(c="a/y"),
        "colours": {"red": ["b->c"]},
    }
    verdict = momlint.check_text(text_of(link("a", "b"), link("b", "c"), **sections)).verdict
    assert {entry.topic: entry.state for entry in verdict.requirements} == {
        "a/y": "holds",
        "b/#": "holds",
        "far": "fails",
    }


@pytest.mark.parametrize("entry", [{"filter": "line/#"}, {"filter": "line/#", "add": "site/"}])
def test_a_two_way_link_needs_a_filter_that_one_direction_uses(entry):
    links = link("plant", "hub"), {"between": ["cloud", "hub"], "topics": [entry, {"filter": "yard/#"}]}
    report = momlint.check_text(text_of(*links, publications=at(plant="line/speed"), subscriptions=at(cloud="#")))
    assert [finding.data["filter"] for finding in report.findings if finding.code == "MOM805"] == ["yard/#"]


def test_a_loss_is_reported_if_its_repair_needs_two_changes_of_one_link():
    links = {"between": ["shop", "hub"]}, {"between": ["lab", "hub"]}
    topics = {"b/#": {"publishers": ["hub"], "subscribers": ["shop"], "arrives_as": "p/#"}}
    assert result(*links, brokers={"lab": {"prefix": "p/"}, "shop": {}, "hub": {}}, topics=topics) == UNDELIVERED


def test_a_cut_of_a_listed_subscription_fails_no_entry():
    topics = {"a/#": {"publishers": ["a"], "subscribers": ["b"]}}
    text = text_of(link("a", "b"), link("a", "c"), topics=topics, subscriptions=at(c="a/+"), colours={"red": ["a->c"]})
    verdict = momlint.check_text(text).verdict
    assert (verdict.status, [entry.state for entry in verdict.requirements]) == ("failed", ["holds"])


def test_an_entry_does_not_hold_if_an_error_stands_for_its_warning():
    topics = {"t/#": {"publishers": ["b"], "subscribers": ["c"]}, "t/x": {"publishers": ["b"], "subscribers": ["d"]}}
    text = text_of(link("b", "c"), link("c", "d"), link("c", "a"), topics=topics, publications=at(a="t/#"))
    assert "holds" not in [entry.state for entry in momlint.check_text(text).verdict.requirements]


def test_a_link_has_no_demand_once_the_only_subscriber_has_failed():
    links = link("hub", "partner", demand_hops=3), link("hub", "shop")
    topics = {"prices": {"publishers": ["hub"], "subscribers": ["shop"], "never": ["partner"]}}
    assert result(*links, topics=topics, failures={"tolerate": {"brokers": 1}}) == PROVED


def test_a_filter_is_unused_if_an_earlier_one_takes_every_published_topic():
    links = {"between": ["plant", "hub"], "topics": ["line/#", "#"]}, link("hub", "cloud", "line/speed")
    report = momlint.check_text(text_of(*links, publications=at(plant="line/#"), subscriptions=at(cloud="line/speed")))
    assert [finding.data["filter"] for finding in report.findings if finding.code == "MOM805"] == ["#"]


def test_trace_adds_the_prefix_of_the_publishers_broker(run, folder):
    stripping = link("rabbit", "hub", {"filter": "amq/topic/line/#", "strip": "amq/topic/"})
    topics = {"line/speed": {"publishers": ["rabbit"], "subscribers": ["hub"]}}
    brokers = {"rabbit": {"prefix": "amq/topic/"}, "hub": {}}
    (folder / "design.yaml").write_text(text_of(stripping, brokers=brokers, topics=topics))
    assert run("check", "design.yaml").code == 0
    for topic, code in [("line/speed", 0), ("amq/topic/line/speed", 0), ("yard/speed", 1)]:
        assert run("trace", "design.yaml", "--from", "rabbit", "--to", "hub", "--topic", topic).code == code


@pytest.mark.parametrize(("forwarded", "code"), [("line/#", 0), ("lines/#", 1)])
def test_diff_fails_if_a_new_publication_misses_a_subscription(run, folder, forwarded, code):
    old = text_of(link("leeds", "hq"), publications=at(leeds="line/#"), subscriptions=at(hq="#"))
    lists = {"publications": at(leeds="line/#", hull="line/#"), "subscriptions": at(hq="#")}
    for name, text in [("old", old), ("new", text_of(link("leeds", "hq"), link("hull", "hq", forwarded), **lists))]:
        (folder / name).mkdir()
        (folder / name / "topology.yaml").write_text(text)
    assert run("diff", "old/topology.yaml", "new/topology.yaml").code == code


def states(*links, **sections):
    report = momlint.check_text(text_of(*links, **sections))
    return {entry.topic: entry.state for entry in report.verdict.requirements}


@pytest.mark.parametrize(("never", "expected"), [("cloud", UNDELIVERED), ("office", PROVED)])
def test_a_subscriber_needs_a_publisher_that_never_does_not_bind(never, expected):
    topics = {
        "line/#": {"publishers": ["plant"], "never": [never]},
        "line/speed": {"publishers": ["plant"], "subscribers": ["lab"]},
        "+/speed": {"subscribers": ["cloud"]},
    }
    to_cloud = link("plant", "cloud") if expected == PROVED else link("cloud", "plant")
    assert result(link("plant", "lab"), link("office", "lab"), to_cloud, topics=topics) == expected


def test_an_entry_without_publishers_can_be_an_exception_to_never():
    topics = SECRET | {"recipes/cake": CAKE, "recipes/+": {"subscribers": ["cloud"]}}
    assert result(*TO_THE_LAB, link("york", "cloud"), topics=topics) == PROVED
    assert result(*TO_THE_LAB, link("cloud", "york"), topics=topics) == UNDELIVERED


def test_an_exception_to_never_serves_a_wider_subscription():
    topics = SECRET | {"recipes/cake": CAKE | {"subscribers": ["cloud"]}}
    assert result(*TO_THE_LAB, link("york", "cloud"), topics=topics, subscriptions=at(cloud="#")) == PROVED


def test_never_leaves_a_broker_its_own_messages():
    sections = {
        "brokers": {"leeds": {}, "lab": {}, "cloud": {"external": True}},
        "publications": at(cloud="recipes/cake"),
        "subscriptions": at(cloud="#"),
    }
    assert result(link("leeds", "lab"), link("cloud", "lab"), topics=SECRET, **sections) == PROVED


WITH_PARTNER = {"brokers": {"partner": {"external": True}, "plant": {}, "lab": {}}, "subscriptions": at(plant="cmd/x")}


@pytest.mark.parametrize(("forwarded", "expected"), [("cmd/#", PROVED), ("status/#", UNDELIVERED)])
def test_an_external_broker_serves_a_subscription_without_publications(forwarded, expected):
    assert result(link("partner", "plant", forwarded), link("plant", "lab"), **WITH_PARTNER) == expected


@pytest.mark.parametrize(("forwarded", "expected"), [("cmd/#", PROVED), ("status/#", UNDELIVERED)])
def test_a_colour_must_keep_the_messages_of_an_external_broker(forwarded, expected):
    links = link("partner", "plant", id="dsl"), link("partner", "plant", forwarded, id="lte"), link("plant", "lab")
    routing = {"protocol": "relay", "guard": {"once": True}}
    assert result(*links, routing=routing, colours={"red": ["dsl"]}, **WITH_PARTNER) == expected


@pytest.mark.parametrize(("other", "expected"), [("status", PROVED), ("$SYS.load", UNDELIVERED)])
def test_an_mqtt_link_drops_reserved_topics_once_the_file_names_one(other, expected):
    links = link("plant", "cloud", "#", syntax="mqtt"), link("lab", "cloud")
    topics = {
        ">": {"publishers": ["plant"], "subscribers": ["cloud"]},
        other: {"publishers": ["lab"], "subscribers": ["cloud"]},
    }
    assert result(*links, routing={"product": "nats"}, topics=topics) == expected


def test_an_empty_level_serves_no_subscription_under_nats():
    denying = link("hub", "shop", {"filter": "orders.>", "deny": True}, ">")
    subscriptions = [{"at": "shop", "filter": "orders.*", "syntax": "kafka"}]
    assert result(denying, routing={"product": "nats"}, subscriptions=subscriptions) == UNDELIVERED


def test_a_nats_wildcard_matches_an_empty_mqtt_level_beside_kafka_filters():
    lists = {"publications": [{"at": "plant", "filter": "line/*", "syntax": "kafka"}], "subscriptions": at(hq="line/#")}
    assert result(link("plant", "hq", "line.>", syntax="nats"), **lists) == PROVED


def test_a_failed_subscriber_does_not_make_the_subscriptions_unknown():
    links = link("hub", "partner", demand_hops=3), link("hub", "shop")
    sections = {
        "topics": {"prices": {"publishers": ["hub"], "subscribers": ["shop"], "never": ["partner"]}},
        "subscriptions": [{"at": "shop", "filter": "prices", "local": True}],
    }
    assert result(*links, failures={"tolerate": {"brokers": 1}}, **sections) == PROVED


def test_a_lost_subscription_does_not_affect_the_entry_with_its_filter():
    topics = {"a/#": {"publishers": ["a"], "subscribers": ["b"]}}
    report = momlint.check_text(text_of(link("a", "b"), link("c", "a"), topics=topics, subscriptions=at(c="a/#")))
    assert [finding.affected.topics for finding in report.findings if finding.code == "MOM803"] == [()]


def test_a_lost_subscription_does_not_hide_the_cut_of_the_entry_with_its_filter():
    sections = {
        "topics": {"a/#": {"publishers": ["west"], "subscribers": ["kiosk"]}},
        "publications": at(east="a/x"),
        "subscriptions": at(west="a/#"),
        "failures": {"tolerate": "single-link", "unprotected": ["kiosk"]},
    }
    assert states({"between": ["east", "west"]}, {"between": ["east", "kiosk"]}, **sections) == {"a/#": "doubted"}


def test_a_cut_fails_an_entry_that_also_misses_a_part():
    sections = {
        "topics": {"a/x": {"subscribers": ["hq"]}},
        "publications": at(leeds="a/x", hull="a/x", york="a/#"),
        "colours": {"red": ["leeds->hq"]},
    }
    assert states(link("leeds", "hq"), link("hull", "hq"), link("hq", "york"), **sections) == {"a/x": "fails"}


@pytest.mark.parametrize(
    ("first", "keys"),
    [("#", {"max_hops": 2}), ({"filter": "#", "add": "site/"}, {})],
    ids=["hop limit", "renamed"],
)
def test_a_filter_is_unused_if_only_its_prefix_fits_a_publication(first, keys):
    unused = "line/alarm/#" if keys else "site/line/alarm/#"
    links = link("plant", "hub", first), link("hub", "cloud", unused, **keys)
    report = momlint.check_text(text_of(*links, publications=at(plant="+/speed")))
    assert [finding.data["filter"] for finding in report.findings if finding.code == "MOM805"] == [unused]


@pytest.mark.parametrize("failures", [{"colours": {"red": ["east"]}}, {"tolerate": {"brokers": 1, "among": ["east"]}}])
@pytest.mark.parametrize(("standby_hops", "expected"), [(2, "holds"), (1, "fails")])
def test_a_moved_link_has_the_hop_limit_of_its_standby(failures, standby_hops, expected):
    standby = {"alternatives": {"east": ["west"]}}
    sections = {
        "brokers": {"plant": {}, "east": {}, "west": {"guard": {"hops": standby_hops}}, "shop": {}},
        "topics": {"prices": {"publishers": ["plant"], "subscribers": ["shop"]}},
    }
    links = link("plant", "east", **standby), link("east", "shop", **standby)
    assert states(*links, failures=failures, **sections) == {"prices": expected}


def test_the_export_keeps_an_entry_apart_from_a_subscription_with_its_filter(run, folder):
    topics = {"a/#": {"publishers": ["hub"], "subscribers": ["shop"]}}
    renaming = link("hub", "shop", {"filter": "a/#", "to": "a/x"})
    (folder / "design.yaml").write_text(text_of(renaming, topics=topics, subscriptions=at(shop="a/#")))
    context = z3.Context()
    answers = z3.Z3_eval_smtlib2_string(context.ref(), run("render", "design.yaml", "--to", "smt2").out)
    # No loop and no duplicate. The entry needs the published name, and the subscription does not.
    assert answers.splitlines()[1::2] == ["unsat", "unsat", "sat", "unsat"]


@pytest.mark.parametrize(
    "others",
    [{"+/x": {"subscribers": ["shop", "hub"]}}, {"+/x": {"subscribers": ["shop"]}, "a/x": {"publishers": ["hub"]}}],
    ids=["other subscriber", "other publisher"],
)
def test_a_wildcard_subscriber_must_not_get_a_message_of_its_own_broker_twice(others):
    links = link("shop", "hub", "b/x", max_hops=1), link("hub", "shop")
    topics = {"b/x": {"publishers": ["shop"], "subscribers": ["hub"]}} | others
    assert result(*links, topics=topics) == ("failed", ["MOM804 error"])


@pytest.mark.parametrize(("forwarded", "expected"), [("a/#", PROVED), ("a/y", UNDELIVERED)])
def test_a_split_takeover_separates_the_ends_of_a_shared_route(forwarded, expected):
    topics = {"a/#": {"publishers": ["hq"], "subscribers": ["shop"]}, "a/x": {"publishers": ["shop"], "never": ["hq"]}}
    takeover = {"shop": {"publishers": ["east"], "subscribers": ["west"]}}
    failures = {"colours": {"red": ["shop"]}, "takeover": takeover}
    links = link("hq", "shop"), link("hq", "west"), link("east", "west", forwarded)
    assert result(*links, topics=topics, failures=failures) == expected


def test_a_wildcard_subscriber_creates_demand_for_a_forbidden_topic():
    topics = {
        "line/speed": {"publishers": ["plant"]},
        "line/recipe": {"publishers": ["lab"], "never": ["cloud"]},
        "line/+": {"subscribers": ["cloud"]},
    }
    assert result(link("plant", "cloud"), link("lab", "cloud", demand_hops=1), topics=topics) == LEAKED


def test_a_wildcard_subscriber_gets_the_duplicates_of_an_entry_that_shares_no_publishers():
    topics = {
        "line/speed": {"publishers": ["plant"]},
        "line/alarm": {"publishers": ["lab"], "subscribers": ["plant"], "arrives_as": "line/alarm"},
        "line/+": {"subscribers": ["cloud"]},
    }
    links = link("plant", "cloud"), link("lab", "plant"), link("lab", "cloud")
    assert result(*links, topics=topics) == ("failed", ["MOM804 error"])


def test_the_overlaps_of_an_entry_are_one_subscription():
    topics = {
        "line/speed": {"publishers": ["plant"]},
        "line/+": {"publishers": ["lab"]},
        "line/#": {"publishers": ["hub"], "subscribers": ["cloud"]},
    }
    links = link("plant", "hub"), link("lab", "hub"), link("hub", "cloud", demand_hops=1, per_subscription=True)
    assert result(*links, topics=topics) == PROVED


@pytest.mark.parametrize(("forwarded", "unused"), [("#", []), ("line/#", ["cmd/#"])])
def test_a_filter_is_matched_by_a_topic_that_split_horizon_stops(forwarded, unused):
    bridge = link("hub", "cloud", forwarded, connection="wan"), link("cloud", "hub", "cmd/#", connection="wan")
    report = momlint.check_text(text_of({"between": ["plant", "hub"]}, *bridge, publications=at(plant="#")))
    assert [finding.data["filter"] for finding in report.findings if finding.code == "MOM805"] == unused


@pytest.mark.parametrize(
    ("syntax", "separator", "everything"),
    [("mqtt", "/", "#"), ("amqp", ".", "#"), ("nats", ".", ">"), ("jms", ".", ">")],
)
def test_a_client_behind_a_prefix_does_not_publish_the_prefix_alone(syntax, separator, everything):
    old, new = f"plant{separator}", f"cloud{separator}"
    document = {
        "momlint": 1,
        "routing": {"protocol": "relay", "syntax": syntax},
        "brokers": {"plant": {"prefix": old}, "cloud": {"prefix": new}},
        "links": [link("plant", "cloud", {"filter": old + everything, "strip": old, "add": new})],
        "topics": {everything: {"publishers": ["plant"], "subscribers": ["cloud"]}},
    }
    assert momlint.check_text(json.dumps(document)).verdict.status == "proved"


@pytest.mark.parametrize("is_local", [False, True])
def test_a_cut_subscription_does_not_fail_an_entry(is_local):
    text = text_of(
        link("plant", "hub"),
        link("hub", "cloud", id="wan"),
        topics={"alarm": {"publishers": ["plant"], "subscribers": ["hub"]}},
        subscriptions=[{"at": "cloud", "filter": "alarm", "local": is_local}],
        colours={"outage": ["wan"]},
    )
    verdict = momlint.check_text(text).verdict
    assert (verdict.status, [entry.state for entry in verdict.requirements]) == ("failed", ["holds"])


def site(name, **renaming):
    return link(name, "hub", {"filter": "line/#", "add": f"sites/{name}/"} | renaming)


@pytest.mark.every_case
@pytest.mark.parametrize(
    ("onward", "expected"),
    [
        (link("hub", "cloud", "sites/#"), PROVED),
        (link("hub", "cloud", "sites/leeds/#"), UNDELIVERED),
        (link("hub", "cloud", {"filter": "sites/york/line/alarm", "deny": True}, "#"), UNDELIVERED),
        (link("hub", "cloud", max_hops=1), UNDELIVERED),
        (link("cloud", "hub"), PART_LOST),
    ],
)
def test_a_renamed_message_stays_required_behind_a_broken_link(onward, expected):
    lists = {
        "publications": at(york="line/#", cloud="sites/own"),
        "subscriptions": at(hub="sites/york/#", cloud="sites/#"),
    }
    assert result(site("york"), onward, **lists) == expected


def test_a_link_may_drop_a_renamed_message_if_another_copy_arrives():
    links = site("york"), link("hub", "cloud", "status"), link("york", "cloud", {"filter": "#", "add": "sites/direct/"})
    assert result(*links, publications=at(york="line/#"), subscriptions=at(cloud="sites/#")) == PROVED


@pytest.mark.parametrize("hubs", [["hub"], ["hub", "spare"]])
def test_a_command_for_one_site_is_not_required_at_the_others(hubs):
    links = []
    for hub, name in product(hubs, ["leeds", "york"]):
        links += [link(hub, name, {"filter": f"{name}/cmd/#", "strip": f"{name}/"}), link(name, hub, "status")]
    publications = [{"at": "hub", "filter": f"{name}/cmd/#"} for name in ("leeds", "york")]
    assert result(*links, publications=publications, subscriptions=at(leeds="cmd/#", york="cmd/#")) == PROVED


@pytest.mark.parametrize("ban", [{}, {"subscribers": ["hub"], "arrives_as": "sites/leeds/#"}])
@pytest.mark.parametrize(("forwarded", "expected"), [("#", LEAKED), ("status", PROVED)])
def test_arrives_as_exempts_no_publisher_from_never(ban, forwarded, expected):
    topics = {
        "line/#": {"publishers": ["york"], "subscribers": ["hub"], "arrives_as": "sites/york/#"},
        "line/recipes/#": {"publishers": ["leeds"], "never": ["cloud"]} | ban,
    }
    onward = link("hub", "cloud", {"filter": "sites/leeds/#", "deny": True}, forwarded)
    assert result(site("leeds"), site("york"), onward, topics=topics) == expected


BANKS = link("bank", "exchange", "quotes/a/#"), link("forger", "exchange", "quotes/b/#"), link("exchange", "archive")
QUOTES = {
    "quotes/a/#": {"publishers": ["bank"], "subscribers": ["exchange", "archive"]},
    "forged": {"topic": "quotes/a/#", "publishers": ["forger"], "never": ["exchange"]},
}


@pytest.mark.parametrize(
    "lists", [{}, {"subscriptions": at(archive="quotes/a/#")}, {"subscriptions": at(archive="quotes/a/x")}]
)
def test_an_entry_that_only_forbids_adds_no_route(lists):
    assert result(*BANKS, topics=QUOTES, **lists) == PROVED


@pytest.mark.parametrize("as_entry", [False, True])
def test_a_route_that_could_only_pass_a_forbidden_broker_is_reported_at_the_never(as_entry):
    wider = {"topics": QUOTES, "subscriptions": at(archive="quotes/#")}
    if as_entry:
        wider = {"topics": QUOTES | {"quotes/#": {"subscribers": ["archive"]}}}
    text = text_of(*BANKS, **wider)
    (finding,) = [finding for finding in momlint.check_text(text).findings if finding.severity == "error"]
    assert finding.code == "MOM803"
    assert '"never"' in text.splitlines()[finding.span.start.line - 2]
    assert "add it to `never`" in finding.help
    followed = wider["topics"] | {"forged": QUOTES["forged"] | {"never": ["exchange", "archive"]}}
    assert result(*BANKS, **wider | {"topics": followed}) == PROVED


@pytest.mark.parametrize(("max_hops", "expected"), [(2, ("failed", ["MOM602 error"])), (3, PROVED)])
@pytest.mark.parametrize("is_reversed", [False, True])
def test_max_hops_counts_the_longer_of_two_copies_that_share_their_last_link(max_hops, expected, is_reversed):
    links = [link("mill", "hub"), link("mill", "silo"), link("silo", "hub"), link("hub", "office", deduplicated=True)]
    topics = {"levels": {"publishers": ["mill"], "subscribers": ["office"], "max_hops": max_hops}}
    assert result(*(links[::-1] if is_reversed else links), topics=topics, routing={"protocol": "relay"}) == expected

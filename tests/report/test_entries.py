"""Tests that a verdict says what holds for each written entry, with its true scope, and what can still go wrong."""

from __future__ import annotations

import pytest

import momlint
from momlint.base.name_groups import NameGroups
from momlint.findings.settings import Setting, SettingScope
from momlint.report.assumptions import CONDITIONS
from momlint.report.not_covered import LIMITS
from momlint.report.text import render
from tests.report.designs import FLEET, KAFKA
from tests.support.verdicts import items_under, unwrapped, verdict_in

pytestmark = pytest.mark.every_case

RELAY = """\
momlint: 1
routing: {product: mosquitto}
brokers: [till, left, right, office]
links:
  - {from: till, to: left, alternatives: {left: [right]}, latency_ms: 2}
  - {from: left, to: office, latency_ms: 2}
  - {from: right, to: office, latency_ms: 300}
failures: {tolerate: {brokers: 1, among: [left, right]}}
topics:
"""
WRITE_THEM = "To write the brokers' files with them, run `momlint render FILE --to compose -o deploy`."
BESIDE_THE_FILE = "Apply these settings as well as the values in the topology file."


def verdict_of(text: str, *, verbose: bool = False) -> str:
    report = momlint.check_text(text, engine="graph")
    return verdict_in(render(report, verbose=verbose))


def test_clusters_are_counted_after_an_input_error() -> None:
    output = render(momlint.check_text(KAFKA.replace("replicas: 3", "placement: east", 1), engine="graph"))
    assert "MOM102" in output
    assert "\nChecked 2 Kafka clusters (12 brokers) and 1 link.\n" in output


def test_a_link_that_sends_a_copy_for_each_filter_counts_once() -> None:
    text = """\
momlint: 1
routing: {product: mosquitto}
brokers: {mill: {version: "2.1"}, office: }
links:
  - {from: mill, to: office, topics: ["a/+", "+/b"]}
"""
    assert "\nChecked 2 Mosquitto brokers and 1 link.\n" in render(momlint.check_text(text, engine="graph"))


def test_the_full_verdict_of_a_design_has_its_count_its_entry_and_its_lists() -> None:
    output = render(momlint.check_text(KAFKA, engine="graph"), verbose=True)
    assert "\nChecked 2 Kafka clusters (12 brokers) and 1 link.\n" in output
    assert max(map(len, output.splitlines())) <= 100
    outcome, entry, *_ = verdict_in(output).splitlines()
    assert outcome == "Proved: 1 topic is delivered in normal operation, and if any one zone or any one site is lost."
    assert entry.startswith("  orders  is published and read at `east`. Subscribers read it as `*orders`.")
    assert "Its clients fail over from `east` to `west`. It stays writable. Acknowledged records survive" in entry
    settings = items_under("You must set", output)
    first_sentences = [item.partition(". ")[0] for item in settings]
    assert "Producers    `acks=all` for `orders` (the default since Kafka 3.0)" in first_sentences
    assert (
        "west         `min.insync.replicas=2` for the topics `east.orders` and `orders` (the default is 1)"
        in first_sentences
    )
    assert items_under("Not covered", output)[0] == (
        "If `east` is lost, so are the records of `orders` that only it holds, such as those not yet mirrored."
    )
    assert "Its regular expression is `.*orders`." in entry
    assert entry.endswith("Each cluster keeps only the records that it has received.")
    assert settings[-2:] == [BESIDE_THE_FILE, WRITE_THEM]


def test_an_assumption_is_omitted_if_a_setting_states_it_or_the_file_settles_it() -> None:
    first_start, workers, racks = items_under("Assumed", verdict_of(KAFKA, verbose=True))
    assert first_start.startswith("Clients start publishing after the topics, queues and streams exist")
    assert workers.startswith("MirrorMaker has workers in several places")
    assert racks.startswith("Every broker had its `broker.rack`")
    mirror = "momlint: 1\nrouting: {product: kafka}\nbrokers: [us, eu]\nlinks: [{from: us, to: eu}]\ntopics:\n"
    entry = '  "NAME": {publishers: [us], subscribers: [eu], arrives_as: "*NAME"}\n'
    assert "No topic's name has the alias" in verdict_of(mirror + entry.replace("NAME", "a.*.v1"), verbose=True)
    assert items_under("Assumed", verdict_of(mirror + entry.replace("NAME", "a.b.v1"), verbose=True)) == [first_start]


def test_a_match_that_is_published_at_a_forbidden_broker_is_named_as_an_exception() -> None:
    text = """\
momlint: 1
routing: {product: kafka}
brokers: [fra, iad, sin]
links: [{from: fra, to: sin, kind: identity, topics: [a]}, {from: iad, to: sin, kind: identity, topics: [b]}]
topics:
  personal: {for_each: [{name: a, home: fra}, {name: b, home: iad}], topic: "{name}",
             publishers: ["{home}"], subscribers: [sin], never: [iad]}
"""
    assert "never reaches `iad`, except where it is published." in verdict_of(text)
    assert "never reaches `iad`." in verdict_of(text.replace(", {name: b, home: iad}", ""))


def test_a_fleet_has_a_line_for_each_written_entry_and_names_what_is_exempt() -> None:
    verdict = verdict_of(FLEET)
    assert verdict.splitlines()[1:4] == [
        "  sales/{n}    (6 topics) from `shop-{n}` reaches `hq`, and never reaches any of "
        "6 brokers (`shop-*`), except where it is published.",
        "  sales/kiosk  from `kiosk` reaches `hq`.",
        "  prices/#     from `hq` reaches 7 brokers (`shop-*` and `kiosk`).",
    ]
    assert verdict.splitlines()[4].startswith("  Each topic arrives by one path.")
    assert items_under("Exempt", verdict) == [
        "`kiosk` is unprotected. If a failure such as the loss of `hub-a` stops it or cuts it off, it may miss "
        "`prices/#`, and other brokers may miss its `sales/kiosk`."
    ]
    assert items_under("Not covered", verdict)[0].startswith("No topic is `durable`: messages may be lost")


def test_a_failed_verdict_names_the_entries_and_lists_nothing() -> None:
    verdict = verdict_of(KAFKA.replace("min_insync_replicas: 2", "min_insync_replicas: 3"))
    assert verdict.startswith("Failed: ")
    assert "Requirement `orders` " in verdict
    assert all(line.startswith("  ") for line in verdict.splitlines()[1:])


def test_each_entry_has_the_failures_that_not_all_survive() -> None:
    entries = "  a: {publishers: [till], subscribers: [office]}\n"
    entries += "  b: {publishers: [till], subscribers: [office], tolerate: none, duplicates: allow}\n"
    assert verdict_of(RELAY + entries).splitlines()[:3] == [
        "Proved: 2 topics are delivered in normal operation.",
        "  a  from `till` reaches `office` by one path. It is also delivered if any one broker among `left` and "
        "`right` is lost.",
        "  b  from `till` reaches `office` by one path or by several. No further failure is covered.",
    ]


@pytest.mark.slow
def test_many_entries_are_grouped_by_service_level_and_verbose_lists_them() -> None:
    entries = [f"  t{number}: {{publishers: [till], subscribers: [office]}}\n" for number in range(1200)]
    entries += [f"  u{number}: {{publishers: [till], subscribers: [office], tolerate: none}}\n" for number in range(2)]
    report = momlint.check_text(RELAY + "".join(entries), engine="graph")
    _, tolerant, others, hint, *_ = verdict_in(render(report)).splitlines()
    assert tolerant.startswith("  1,200 entries  `t0`, `t1`, `t2` and 1,197 more. They reach their subscribers by one")
    assert tolerant.endswith("They are also delivered if any one broker among `left` and `right` is lost.")
    assert others.endswith("`u0` and `u1`. They reach their subscribers by one path. No further failure is covered.")
    assert hint == "  `--verbose` lists each entry."
    assert len(render(report).partition("\nChecked")[2].splitlines()) <= 16
    assert verdict_in(render(report, verbose=True)).count(" from `till` reaches `office` ") == 1202


@pytest.mark.parametrize(
    ("budget", "said"),
    [
        ("{normal: 10}", "It takes at most 10 ms in normal operation, and perhaps longer after a failure."),
        ("{normal: 10, failure: 400}", "at most 10 ms in normal operation, and at most 400 ms after a failure."),
        ("400", "It takes at most 400 ms."),
    ],
)
def test_a_latency_limit_says_when_it_applies(budget: str, said: str) -> None:
    assert said in verdict_of(f"{RELAY}  a: {{publishers: [till], subscribers: [office], max_latency_ms: {budget}}}\n")


def test_a_specification_says_that_it_skips_undeclared_topics_and_lost_brokers() -> None:
    entry = "  a: {publishers: [till], subscribers: [office]}\n"
    verdict = verdict_of(RELAY + entry + 'specs: [{ctl: "src = till -> AF loc = left"}]\n')
    assert "1 specification holds for the declared topics." in verdict
    assert any(item.startswith("A specification that requires") for item in items_under("Not covered", verdict))
    undeclared = RELAY.partition("failures")[0] + 'specs: [{ctl: "src = till -> AF loc = left"}]\n'
    assert verdict_of(undeclared).startswith("Proved: 1 specification holds.\n")
    assert not items_under("Not covered", verdict_of(undeclared))


@pytest.mark.parametrize(
    ("product", "among", "lost"),
    [
        ("kafka", "", "any one broker of a cluster"),
        ("rabbitmq", ", among: [main]", "any one node in `main`"),
        ("nats", "", "any one server of a cluster"),
    ],
)
def test_the_loss_of_a_server_does_not_read_as_that_of_its_cluster(product: str, among: str, lost: str) -> None:
    text = f"""\
momlint: 1
routing: {{product: {product}}}
brokers: {{"m{{n}}": {{for_each: {{n: 1..3}}, cluster: main}}}}
topics: {{jobs: {{publishers: [main], subscribers: [main], replicas: 3}}}}
failures: {{tolerate: {{brokers: 1{among}}}}}
"""
    verdict = verdict_of(text)
    assert verdict.startswith(f"Proved: 1 topic is delivered in normal operation, and if {lost} is lost.\n")
    assert "A network partition inside a cluster" in verdict_of(text, verbose=True)


@pytest.mark.parametrize("routing", ["", "routing: {product: mosquitto}\n"], ids=["routed", "bridged"])
def test_a_broker_without_a_site_is_assumed_to_stay_up(routing: str) -> None:
    text = f"""\
momlint: 1
{routing}brokers: {{mill: {{site: hull}}, barn: , yard: {{site: york}}, dock: {{site: goole}}}}
links: [[mill, barn], [mill, yard], [mill, dock]]
topics: {{flour: {{publishers: [mill], subscribers: [barn, yard, dock]}}}}
failures: {{tolerate: {{sites: 1}}}}
"""
    verdict = verdict_of(text)
    assert "Each broker without a `site` stays up when a site is lost: `barn`." in items_under("Assumed", verdict)
    assert items_under("Exempt", verdict) == [
        "While `mill`, `yard` or `dock` is down, its own clients cannot send or receive `flour`."
    ]
    assert "without a `site`" not in verdict_of(text.replace("barn: ,", "barn: {site: hull},"))


def test_a_setting_says_where_it_goes_when_it_matters_and_whether_it_is_new() -> None:
    report = momlint.check_text(FLEET, engine="graph")
    shops = SettingScope("broker", tuple(f"shop-{number}" for number in range(1, 7)))
    queues = SettingScope("queue", tuple(f"sales/{number}" for number in range(1, 7)), ("hq",))
    settings = (
        Setting(shops, "persistence", "true", "false", "durable-sessions", "mosquitto", only_with="restarts"),
        Setting(queues, "size", "5", "3", "queues-as-designed", reason="three are few", is_minimum=True, is_new=True),
    )
    report.verdict = report.verdict._replace(settings=settings)
    assert items_under("You must set", render(report)) == [
        "shop-*  `persistence true`, to keep queues across a restart",
        "hq      `size=5` or more for each queue of `sales/{n}` (new in this change)",
    ]
    persistence, size, *_ = items_under("You must set", render(report, verbose=True))
    assert "`shop-5` and `shop-6`" in persistence
    assert size.endswith("(new in this change; the default is 3). Three are few.")


def test_a_setting_calls_many_clusters_clusters() -> None:
    report = momlint.check_text(KAFKA.replace("[east, west]", "[east, west, a, b, c, d]"), engine="graph")
    streams = SettingScope("stream", ("X",), ("a", "b", "c", "d", "east", "west"))
    report.verdict = report.verdict._replace(settings=(Setting(streams, "subjects", "x", None, "jetstream-origin"),))
    line, *_ = items_under("You must set", render(report))
    assert line.startswith("Streams  `subjects=x` for the stream `X` at 6 clusters (")


@pytest.mark.parametrize("width", [None, 50, 72])
def test_lines_wrap_but_never_inside_a_name(width: int | None) -> None:
    name = "a topic ::error::with spaces in its name"
    report = momlint.check_text(f'{RELAY}  "{name}": {{publishers: [till], subscribers: [office]}}\n')
    output = render(report, width=width, verbose=True).partition("\nChecked")[2]
    assert all(line.count("`") % 2 == 0 for line in output.splitlines())
    assert not any(line.lstrip().startswith("::") for line in output.splitlines())
    assert all(len(line) <= (width or 100) for line in output.splitlines() if "a topic" not in line)
    assert unwrapped(output).count(f"`{name}`") == 1


def test_a_pattern_stands_only_for_a_whole_group() -> None:
    eu, us = ([f"shop-{region}-{number}" for number in range(5)] for region in ("eu", "us"))
    groups = NameGroups([*eu, *us, "hq"])
    assert groups.described([*eu, *us]) == "10 brokers (`shop-*`)"
    assert groups.shortened([*eu, us[0], "hq"]) == ["shop-eu-*", "shop-us-0", "hq"]
    assert groups.shortened([*eu[1:], *us[1:]]) == [*eu[1:], *us[1:]]


def test_no_condition_or_limit_uses_a_word_that_only_the_manual_explains() -> None:
    sentences = [wording.sentence for wording in (*LIMITS.values(), *CONDITIONS.values())]
    sentences += (wording.lost_if for wording in LIMITS.values())
    words = {word.strip(".,") for sentence in sentences for word in sentence.split()}
    assert words.isdisjoint({"store", "stores", "member", "members", "colour", "gap", "pick"})


def test_matches_with_different_promises_do_not_share_a_line() -> None:
    text = """\
momlint: 1
routing: {product: mosquitto}
brokers: [till, office]
links: [{from: till, to: office, durable: true}]
topics:
  "t/{name}":
    for_each: [{name: a, keep: true}, {name: b, keep: false}]
    publishers: [till]
    subscribers: [office]
    durable: "{keep}"
  takings: {topic: "sales/#", publishers: [till], subscribers: [office]}
"""
    assert verdict_of(text).splitlines()[1:4] == [
        "  t/a      from `till` reaches `office`. Its messages survive the outage of any one link.",
        "  t/b      from `till` reaches `office`.",
        "  takings  (`sales/#`) from `till` reaches `office`.",
    ]


def test_an_external_cluster_is_counted_once() -> None:
    text = """\
momlint: 1
routing: {product: kafka}
brokers:
  "core-{n}": {for_each: {n: 1..3}, cluster: core, external: true}
  "lake-{n}": {for_each: {n: 1..3}, cluster: lake}
links: [{from: core, to: lake}]
"""
    output = render(momlint.check_text(text, engine="graph"))
    assert "Checked 1 Kafka cluster (3 brokers), 1 external broker (core) and 1 link.\n" in output

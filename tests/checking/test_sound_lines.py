"""Tests that advice does not just silence a finding, and that a cause does not depend on the layout of its file."""

from pathlib import Path

import pytest

import momlint
from momlint.report import render
from tests.checking.causes import blocks, break_file, follow, only_cause
from tests.support.repositories import write

pytestmark = pytest.mark.every_case

HUBS_WITHOUT_LINK = """\
momlint: 1
routing: {product: qpid}
brokers:
  depot:
  "hub-{i}": {for_each: {i: [a, b]}}
  "van-{n}": {for_each: {n: 1..2}, transit: false}
links:
  - [depot, "hub-*"]
  - ["van-*", "hub-*"]
topics:
  tours: {publishers: [depot], subscribers: ["van-*"]}
failures:
  tolerate: {links: 1}
"""
ZONES = """\
momlint: 1
routing: {product: mosquitto}
brokers:
  office:
  "gate-{z}-{i}": {for_each: {z: [north, south], i: [a, b]}}
  "door-{z}": {for_each: {z: [north, south]}}
links:
  - {from: "gate-{z}-a", to: "door-{z}", alternatives: {"gate-{z}-a": ["gate-{z}-b"]}, topics: ["badge/{z}/#"]}
  - {from: office, to: "gate-north-*", topics: ["badge/north/#"]}
  - {from: office, to: "gate-south-*", topics: ["badge/south/#"]}
topics:
  "badge/{z}/#": {publishers: [office], subscribers: ["door-{z}"]}
failures:
  tolerate: {brokers: 1, among: ["gate-*"]}
"""
EXPORT = """\
momlint: 1
routing: {product: mosquitto}
brokers: [clinic, central, insurer]
links:
  - {from: clinic, to: central, topics: ["visits/#"]}
  - from: central
    to: insurer
    topics:
      - {filter: "visits/notes/#", deny: true}
      - {filter: "visits/#"}
topics:
  "visits/bills/#": {publishers: [clinic], subscribers: [central, insurer]}
  "visits/notes/#": {publishers: [clinic], subscribers: [central], never: [insurer]}
"""
CHAIN = """\
momlint: 1
routing: {protocol: relay}
brokers: [mine, yard, port]
links:
  - {from: mine, to: yard, topics: ["loads/#"]}
  - {from: yard, to: port, topics: ["loads/#"]}
topics:
  "loads/#": {publishers: [mine], subscribers: [port]}
"""


def fixed(run):
    run("fix", "topology.yaml")
    return Path("topology.yaml").read_text()


@pytest.mark.slow
def test_an_edit_that_undoes_the_design_is_conditional_and_the_missing_link_follows(run):
    write({"topology.yaml": HUBS_WITHOUT_LINK})
    cause = only_cause(momlint.check("topology.yaml"))
    assert cause.line is None
    assert cause.help.startswith("if it may relay messages, change `transit`")
    assert cause.help.endswith("add a link between `hub-a` and `hub-b`")
    assert fixed(run) == HUBS_WITHOUT_LINK


@pytest.mark.slow
def test_a_pasted_standby_is_corrected_and_no_filter_is_widened(run):
    line = break_file(ZONES, '["gate-{z}-b"]', "[gate-north-b]")
    assert blocks(momlint.check("topology.yaml")) == [f"topology.yaml:{line}"]
    assert fixed(run) == ZONES


def test_a_misspelt_deny_filter_is_the_cause():
    line = break_file(EXPORT, '{filter: "visits/notes/#"', '{filter: "visits/ntoes/#"')
    report = momlint.check("topology.yaml")
    assert blocks(report) == [f"topology.yaml:{line}"]
    follow(only_cause(report))
    assert Path("topology.yaml").read_text() == EXPORT


@pytest.mark.slow
def test_a_misspelt_declaration_is_the_cause_and_not_its_uses(run):
    line = break_file(EXPORT, "[clinic, central, insurer]", "[clinic, cetnral, insurer]")
    assert blocks(momlint.check("topology.yaml")) == [f"topology.yaml:{line}"]
    assert fixed(run) == EXPORT


@pytest.mark.slow
def test_fix_does_not_spread_the_typo_of_a_declaration_to_a_name_that_is_used_once(run):
    sound = ZONES + "colours:\n  repair: [gate-north-a]\n"
    break_file(sound, '"gate-{z}-{i}"', '"gtae-{z}-{i}"')
    assert fixed(run) == sound


def test_a_misspelt_requirement_does_not_accuse_the_prefix_that_the_others_confirm():
    renaming = CHAIN.replace('port, topics: ["loads/#"]', 'port, topics: [{filter: "loads/#", add: "inland/"}]')
    renaming = renaming.replace("[port]}", '[port], arrives_as: "inland/loads/#"}')
    renaming += "  loads/ore: {publishers: [yard], subscribers: [port], arrives_as: inland/loads/ore}\n"
    line = break_file(renaming, '"inland/loads/#"', '"inlnad/loads/#"')
    assert blocks(momlint.check("topology.yaml")) == [f"topology.yaml:{line}"]


def test_a_true_latency_is_not_the_cause_of_a_mistyped_budget():
    topology = """\
momlint: 1
brokers: [ship, dish, office]
links:
  - {between: [ship, dish], latency_ms: 600}
  - {between: [dish, office], latency_ms: 2}
topics:
  position: {publishers: [ship], subscribers: [office], max_latency_ms: 100}
"""
    write({"topology.yaml": topology})
    cause = only_cause(momlint.check("topology.yaml"))
    assert cause.line is None
    assert cause.help.startswith("if the number is a mistake, ")
    assert "if the mistake is elsewhere, allow more time" in cause.help


@pytest.mark.parametrize(
    "mistake",
    [
        CHAIN + '  "orders/#": {publishers: [yard], subscribers: [mine]}\n',
        CHAIN.replace("to: port,", "to: port, max_hops: 1,"),
        CHAIN.replace('port, topics: ["loads/#"]', 'port, topics: [{filter: loads/ore, deny: true}, "loads/#"]'),
        CHAIN + '  "staff/#": {publishers: [mine], subscribers: [yard]}\n',
    ],
    ids=["direction", "hop limit", "deny", "filter"],
)
def test_fix_does_not_undo_a_statement(mistake, run):
    write({"topology.yaml": mistake})
    assert momlint.check("topology.yaml").summary.errors
    assert fixed(run) == mistake


ONE_WAY = """\
momlint: 1
x-line: &line {latency_ms: 2}
x-shops: &shops "shop-*"
brokers: [hq, hub, shop-1, shop-2]
topics:
  prices: {publishers: [hq], subscribers: ["shop-*"]}
links:
  - {<<: *line, between: [hq, hub]}
"""
LAYOUTS = {
    "plain": '  - {from: "shop-*", to: hub}\n',
    "merge key": '  - {<<: *line, from: "shop-*", to: hub}\n',
    "alias": "  - {from: *shops, to: hub}\n",
    "comment": '  - from: "shop-*"  # all of them\n    to: hub\n',
    "comment in a list": "  - from:\n      - shop-1  # the first\n      - shop-2\n    to: hub\n",
}


@pytest.mark.slow
@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_cause_is_the_same_in_each_layout_and_fix_keeps_the_comments(layout, run):
    text = ONE_WAY + LAYOUTS[layout]
    write({"topology.yaml": text})
    report = momlint.check("topology.yaml")
    assert blocks(report) == ["topology.yaml:9"]
    assert only_cause(report).help.startswith("make the link two-way")
    after = fixed(run)
    assert (after.count("#"), after.count("<<")) == (text.count("#"), text.count("<<"))
    assert (momlint.check("topology.yaml").verdict.status == "proved") == (layout != "comment in a list")


SLOW = """\
momlint: 1
x-slow: &slow {latency_ms: 40}
brokers: [hq, hub, edge, shop]
links:
  - {between: [hq, hub], latency_ms: 4}
  - {between: [hub, edge], latency_ms: 3}
  - {between: [edge, shop], VALUE}
topics:
  prices: {publishers: [hq], subscribers: [shop], max_latency_ms: 20}
"""


@pytest.mark.parametrize(
    ("value", "line"), [("latency_ms: 40", 7), ('latency_ms: "{ms}", for_each: [{ms: "40"}]', 7), ("<<: *slow", 2)]
)
def test_a_wrong_number_is_found_where_it_is_written(value, line):
    write({"topology.yaml": SLOW.replace("VALUE", value)})
    report = momlint.check("topology.yaml")
    assert blocks(report) == [f"topology.yaml:{line}"]
    assert follow(only_cause(report)).verdict.status == "proved"


@pytest.mark.slow
def test_one_wrong_use_of_an_anchor_is_the_cause_and_fix_leaves_the_anchor(run):
    topology = """\
momlint: 1
x-first: &first [hub-a]
brokers: [hq, hub-a, hub-b, shop, till]
routing: {protocol: relay}
links:
  - {from: hq, to: "hub-*"}
  - {from: hub-b, to: shop, alternatives: {hub-b: *first}}
  - {from: hub-a, to: till, alternatives: {hub-a: *first}}
topics:
  prices: {publishers: [hq], subscribers: [shop, till]}
failures: {tolerate: {brokers: 1, among: ["hub-*"]}}
"""
    write({"topology.yaml": topology})
    assert blocks(momlint.check("topology.yaml")) == ["topology.yaml:8"]
    assert "&first [hub-a]" in fixed(run)


def test_a_word_in_a_comment_confirms_no_misspelling():
    line = break_file(CHAIN, 'port, topics: ["loads/#"]}', 'port, topics: ["laods/#"]}  # laods and more laods')
    report = momlint.check("topology.yaml")
    assert blocks(report) == [f"topology.yaml:{line}"]
    assert "change `laods` to `loads`; every" in render("text", report).text


def test_a_comment_at_the_line_of_a_correction_still_hides_the_finding():
    break_file(CHAIN, 'yard, topics: ["loads/#"]}', 'yard, topics: ["laods/#"]}  # momlint: ignore[MOM803, MOM805]')
    assert not momlint.check("topology.yaml").summary.errors

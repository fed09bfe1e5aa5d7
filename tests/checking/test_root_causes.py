"""Tests that one mistake in a topology file gives one block at its line, with advice that has been tried.

Each case starts from a sound file, so the line and the right text are known without momlint.
"""

import json
import subprocess
from pathlib import Path

import pytest

import momlint
from bench.mistakes.repositories import FOLDER
from momlint.checking.advice.causes import search
from momlint.report import render
from tests.checking.causes import annotations, blocks, break_file, follow, only_cause
from tests.support.repositories import write

pytestmark = pytest.mark.every_case

SHOPS = """\
momlint: 1
brokers:
  hq:
  "hub-{s}": {for_each: {s: [a, b]}}
  "shop-{n}": {for_each: {n: 1..3}, transit: false}
links:
  - {between: [hq, "hub-*"], latency_ms: 4}
  - {between: [hub-a, hub-b], latency_ms: 1}
  - {between: ["shop-*", "hub-*"], latency_ms: 9}
topics:
  prices: {publishers: [hq], subscribers: ["shop-*"], max_latency_ms: 30}
failures:
  tolerate: [{links: 1}, {brokers: 1, among: ["hub-*"]}]
"""
PLANTS = """\
momlint: 1
routing: {protocol: relay, guard: {split_horizon: connection}}
brokers:
  office:
  "hub-{s}": {for_each: {s: [a, b]}}
  "line-{n}": {for_each: {n: 1..2}}
links:
  - from: "line-{n}"
    to: hub-a
    alternatives: {hub-a: [hub-b]}
    topics: [{filter: "data/#", add: "works/{n}/"}]
  - {from: "hub-*", to: office, topics: ["works/#"]}
topics:
  output: {for_each: "line-{n}", topic: data/count, publishers: ["line-{n}"], subscribers: [office],
           arrives_as: "works/{n}/data/count"}
failures:
  tolerate: {brokers: 1, among: ["hub-*"]}
"""
TWO_WAYS = """\
momlint: 1
routing: {protocol: relay}
brokers: [mill, office]
links:
  - {from: mill, to: office, topics: ["weight/#"]}
  - {from: office, to: mill, topics: ["orders/#"]}
topics:
  "weight/#": {publishers: [mill], subscribers: [office]}
  "orders/#": {publishers: [office], subscribers: [mill]}
"""
PAIR = """\
momlint: 1
routing: {protocol: relay, guard: {split_horizon: connection}}
brokers: [mill, office]
links: [{between: [mill, office], connection: uplink}]
topics:
  "weight/#": {publishers: [mill, office], subscribers: [office, mill]}
"""
DEPOTS = {
    "topology.yaml": """\
momlint: 1
brokers:
  "hub-{h}": {for_each: {h: [east, west, north]}}
  "depot-{id}": {for_each: depots.csv, transit: false}
links:
  - {between: ["hub-*", "hub-*"], latency_ms: 2}
  - {for_each: depots.csv, between: ["depot-{id}", "hub-{first}"], latency_ms: "{ms}"}
  - {for_each: depots.csv, between: ["depot-{id}", "hub-{second}"], latency_ms: 8}
topics:
  stock: {publishers: ["depot-*"], subscribers: [hub-east], max_latency_ms: 20}
failures:
  tolerate: {links: 1}
""",
    "depots.csv": "id,first,second,ms,remark\n1,east,west,3,marker-one\n2,west,north,4,marker-two\n3,north,east,5,\n",
}


MISTAKES = {
    "a narrow selector": (SHOPS, '"shop-*", "hub-*"', '"shop-*", hub-a'),
    "one broker for a selector": (SHOPS, '["shop-*", "hub-*"]', '[shop-2, "hub-*"]'),
    "a one-way link": (SHOPS, 'between: ["shop-*", "hub-*"]', 'from: "shop-*", to: "hub-*"'),
    "a slow link": (SHOPS, "latency_ms: 4", "latency_ms: 40"),
    "no transit": (SHOPS, "[a, b]}}", "[a, b]}, transit: false}"),
    "a reversed link": (PLANTS, 'from: "hub-*", to: office', 'from: office, to: "hub-*"'),
    "a misspelt filter": (PLANTS, '["works/#"]', '["wroks/#"]'),
    "a narrow filter": (PLANTS, '"data/#"', '"data/speed"'),
    "a prefix without its separator": (PLANTS, '"works/{n}/"', '"works/{n}"'),
    "no prefix": (PLANTS, ', add: "works/{n}/"', ""),
    "a standby that is the broker itself": (PLANTS, "[hub-b]", "[hub-a]"),
    "no guard": (PAIR, "split_horizon: connection", "split_horizon: none"),
}


@pytest.mark.parametrize("mistake", MISTAKES)
@pytest.mark.sample(4)
def test_one_mistake_is_one_block_at_its_line_and_its_advice_gives_a_proof(mistake):
    line = break_file(*MISTAKES[mistake])
    report = momlint.check("topology.yaml")
    assert blocks(report) == [f"topology.yaml:{line}"]
    assert "every requirement then holds" in only_cause(report).help
    assert follow(only_cause(report)).verdict.status == "proved"


def test_a_filter_that_is_too_wide_is_narrowed_and_keeps_its_link():
    write({"topology.yaml": TWO_WAYS.replace('["weight/#"]', '["#"]')})
    report = momlint.check("topology.yaml")
    assert [finding.code for finding in report.findings if finding.severity == "error"] == ["MOM801"]
    assert follow(only_cause(report)).verdict.status == "proved"
    assert Path("topology.yaml").read_text() == TWO_WAYS


def test_a_forgotten_standby_is_added_in_the_layout_of_its_entry():
    break_file(PLANTS.replace("\n", "\r\n"), "    alternatives: {hub-a: [hub-b]}\r\n", "")
    assert follow(only_cause(momlint.check("topology.yaml"))).verdict.status == "proved"
    assert b'/"}]\r\n    alternatives: {hub-a: ["hub-*"]}\r\n' in Path("topology.yaml").read_bytes()


@pytest.mark.parametrize(
    ("right", "wrong"), [("north,4", "north,400"), ("2,west,north", "2,,north"), ("west,north", "west,west")]
)
def test_a_wrong_cell_is_found_in_its_sheet_without_showing_an_unused_column(right, wrong):
    break_file(DEPOTS, right, wrong, "depots.csv")
    report = momlint.check("topology.yaml")
    assert blocks(report) == ["depots.csv:3"]
    assert annotations(report) == ["depots.csv:3"]
    text = render("text", report).text
    assert "marker" not in text + render("json", report).text
    assert wrong in text


def test_two_mistakes_are_two_blocks():
    write({"topology.yaml": TWO_WAYS.replace('["weight/#"]', '["wieght/#"]').replace('["orders/#"]', '["odrers/#"]')})
    assert blocks(momlint.check("topology.yaml")) == ["topology.yaml:5", "topology.yaml:6"]


def test_no_line_is_accused_if_edits_to_several_lines_work():
    write(
        {"topology.yaml": SHOPS.replace("latency_ms: 4", "latency_ms: 20").replace("latency_ms: 9", "latency_ms: 20")}
    )
    cause = only_cause(momlint.check("topology.yaml"))
    assert cause.line is None
    assert sorted(suspect.span.start.line for suspect in cause.suspects) == [7, 9]


def test_a_deleted_link_is_one_block_that_names_the_brokers_and_accuses_no_line():
    break_file(SHOPS, '  - {between: ["shop-*", "hub-*"], latency_ms: 9}\n', "")
    report = momlint.check("topology.yaml")
    cause = only_cause(report)
    assert (cause.line, cause.edits, cause.stranded) == (None, (), ("shop-1", "shop-2", "shop-3"))
    assert len(blocks(report)) == 1


FLEET = """\
momlint: 1
routing: {product: mosquitto}
brokers:
  hq:
  "hub-{r}": {for_each: {r: [eu, us]}}
  "shop-{r}-{n}": {for_each: {r: [eu, us], n: 01..20}}
links:
  - [hq, "hub-*"]
  - ["shop-{r}-*", "hub-{r}"]
topics:
  "sales/#": {publishers: ["shop-*"], subscribers: [hq]}
  "prices/#": {publishers: [hq], subscribers: ["shop-*"]}
failures:
  tolerate: {brokers: 1, among: ["hub-*"]}
"""


@pytest.mark.parametrize(
    ("most_failures", "expected"),
    [
        (2, "20 brokers (40 routes); in 2 reported scenarios, 40 brokers, such as `shop-eu-01`"),
        (1, "20 brokers (40 routes); in 2 reported scenarios, at least 20 brokers, such as `shop-eu-01`"),
        (0, "at least `shop-eu-01` and `shop-us-01`"),
    ],
)
def test_a_block_counts_all_that_is_cut_off_or_marks_its_examples(monkeypatch, most_failures, expected):
    monkeypatch.setattr("momlint.checking.advice.symptoms._MAX_FAILURES", most_failures)
    monkeypatch.setattr("momlint.checking.advice.causes.search._MAX_CAUSES", 0)
    write({"topology.yaml": FLEET})
    report = momlint.check("topology.yaml")
    assert f"= cut off: {expected}\n" in render("text", report).text
    assert ('"cut_off_is_counted": true' in render("json", report).text) == (most_failures == 2)


def test_a_link_in_the_wrong_direction_is_not_annotated_as_a_failing_one():
    topology = """\
momlint: 1
routing: {protocol: relay}
brokers: [office, bus]
links:
  - {from: bus, to: office, topics: ["meters/#"]}
topics:
  "meters/#": {publishers: [bus], subscribers: [office]}
  "screen/#": {publishers: [office], subscribers: [bus]}
"""
    Path("topology.yaml").write_text(topology, encoding="utf-8")
    report = momlint.check("topology.yaml")
    assert only_cause(report).stranded
    assert len(annotations(report)) == 1


def test_a_standby_without_a_link_gets_no_advice_that_would_hide_it():
    topology = """\
momlint: 1
routing: {protocol: relay}
brokers: [main, spare, shop]
links: [{from: main, to: shop}]
topics:
  prices: {publishers: [main], subscribers: [shop]}
failures: {tolerate: {brokers: 1, among: [main]}, takeover: {main: spare}}
"""
    write({"topology.yaml": topology})
    report = momlint.check("topology.yaml")
    assert only_cause(report).stranded == ("spare",)
    assert (
        "unprotected" not in render("text", report).text + render("json", report).text.partition('"findings": [\n')[2]
    )


def test_the_help_says_that_removing_a_link_would_break_tolerate():
    topology = """\
momlint: 1
routing: {product: mosquitto}
brokers: [pump, left, right, control]
links:
  - {from: pump, to: left}
  - {from: pump, to: right}
  - {from: left, to: control}
  - {from: right, to: control}
topics:
  "data/#": {publishers: [pump], subscribers: [control]}
"""
    write({"topology.yaml": topology})
    assert "help: remove the link `right->control`" in render("text", momlint.check("topology.yaml")).text
    write({"topology.yaml": topology + "failures: {tolerate: {brokers: 1, among: [left, right]}}\n"})
    (duplicate,) = [finding for finding in momlint.check("topology.yaml").findings if finding.code == "MOM804"]
    assert duplicate.help.startswith("no safe fix was found; to remove the link `right->control` would cause MOM502")


def test_json_keeps_every_finding_at_its_location_and_links_it_to_its_cause():
    line = break_file(*MISTAKES["a narrow selector"])
    report = momlint.check("topology.yaml")
    document = json.loads(render("json", report).text)
    errors = [finding for finding in document["findings"] if finding["severity"] == "error"]
    # Each of the three shops loses its only link, and all lose `hub-a`.
    assert [(finding["span"]["start"]["line"], finding["cause"]) for finding in errors] == [(13, 0)] * 4
    (cause,) = document["causes"]
    assert (cause["line"]["span"]["start"]["line"], cause["edits"][0]["text"]) == (line, '"hub-*"')
    assert "Found 1 error in 1 file (4 findings in all)." in render("text", report).text
    assert render("concise", report).text.count("MOM502") == 4


@pytest.mark.slow
def test_a_hidden_finding_stays_hidden(run):
    break_file(*MISTAKES["a narrow selector"])
    assert run("baseline", "write", "topology.yaml", "--output", "known.json").code == 0
    assert blocks(momlint.check("topology.yaml", baseline="known.json")) == []
    write({"topology.yaml": Path("topology.yaml").read_text().rstrip() + "  # momlint: ignore[MOM502]\n"})
    assert blocks(momlint.check("topology.yaml")) == []


def test_a_selection_of_rules_does_not_make_an_edit_look_safe():
    # A two-way link would deliver the message, and then `tolerate` fails.
    write({"topology.yaml": SHOPS.replace('between: ["shop-*", "hub-*"]', 'from: "shop-*", to: hub-a')})
    report = momlint.check("topology.yaml", select=["MOM301"])
    assert "every requirement" not in render("text", report).text


@pytest.mark.slow
def test_a_large_estate_is_read_in_full_only_once_more(monkeypatch):
    sizes = []
    read = search.EditChecks._read

    def recording(self, trials, edits):
        opened = read(self, trials, edits)
        sizes.append(len(opened.topologies[0].topology.brokers) if opened else 0)
        return opened

    monkeypatch.setattr(search.EditChecks, "_read", recording)
    line = break_file(SHOPS.replace("1..3", "001..400"), '"shop-*", "hub-*"', '"shop-*", hub-a')
    assert blocks(momlint.check("topology.yaml")) == [f"topology.yaml:{line}"]
    assert [size for size in sizes if size > 20] == [403]


def commit(files):
    write(files)
    identity = ("-c", "user.name=test", "-c", "user.email=test@example.com")
    for words in (("init", "-q"), ("add", "."), (*identity, "commit", "-qm", "Add the estate")):
        subprocess.run(["git", *words], check=True)


@pytest.mark.slow
def test_with_a_base_the_one_harmful_edit_of_several_is_annotated():
    commit({"topology.yaml": SHOPS})
    edited = SHOPS.replace("latency_ms: 1}", "latency_ms: 2}").replace("latency_ms: 9", "latency_ms: 27")
    write({"topology.yaml": edited.replace("  hq:\n", "  hq: {site: oslo}\n")})
    report = momlint.check("topology.yaml", base="HEAD")
    assert annotations(report) == ["topology.yaml:9"]
    plain = only_cause(momlint.check("topology.yaml")).help
    assert only_cause(report).help == f"change `27` back to `9`; every requirement then holds; or {plain}"


@pytest.mark.slow
def test_with_a_base_an_edited_row_shows_no_unused_cell_of_either_version():
    commit(DEPOTS)
    break_file(DEPOTS, "north,4,marker-two", "north,19,marker-new", "depots.csv")
    report = momlint.check("topology.yaml", base="HEAD")
    assert blocks(report) == ["depots.csv:3"]
    assert "marker" not in render("text", report).text + render("json", report).text


@pytest.mark.slow
def test_with_a_base_a_new_requirement_keeps_its_own_advice():
    commit({"topology.yaml": TWO_WAYS})
    write({"topology.yaml": TWO_WAYS + '  "alarms/#": {publishers: [mill], subscribers: [office]}\n'})
    report = momlint.check("topology.yaml", base="HEAD")
    assert blocks(report) == ["topology.yaml:10"]
    assert only_cause(report).help == only_cause(momlint.check("topology.yaml")).help
    assert "remove what" not in render("text", report).text


@pytest.mark.slow
@pytest.mark.parametrize("mistake", ["a narrow selector", "a one-way link", "a reversed link", "no prefix"])
def test_fix_makes_the_advised_edit(mistake, run):
    break_file(*MISTAKES[mistake])
    assert run("fix", "topology.yaml").code == 0
    assert Path("topology.yaml").read_text() == MISTAKES[mistake][0]


def test_fix_leaves_a_latency_to_the_author(run):
    break_file(*MISTAKES["a slow link"])
    before = Path("topology.yaml").read_text()
    ran = run("fix", "topology.yaml")
    assert "only you know whether the number is a mistake: change `40` to `4` on line 7" in ran.out + ran.err
    assert Path("topology.yaml").read_text() == before


@pytest.mark.slow
def test_the_advised_number_repairs_every_budget_that_the_mistake_breaks():
    sound = (FOLDER / "bank" / "topology.yaml").read_text(encoding="utf-8")
    break_file(sound, '"{city}-*"], latency_ms: 1}', '"{city}-*"], latency_ms: 100}')
    assert follow(only_cause(momlint.check("topology.yaml"))).summary.errors == 0

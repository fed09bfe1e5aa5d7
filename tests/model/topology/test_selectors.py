"""Tests ranges of brokers and selectors against an independent expansion, and the findings for their mistakes."""

import json
from pathlib import Path
from random import Random

import pytest

from momlint.checking import Options, lint_bytes, merge
from tests.model.topology.marks import expect, load_one
from tests.model.topology.short_files import long_file, short_file
from tests.support.budget import seeds
from tests.support.repositories import check, codes, mosquitto, verdict, write

pytestmark = pytest.mark.usefixtures("empty_folder")

FLEET = """momlint: 1
brokers:
  hq:
  "hub-{r}": {for_each: {r: [eu, us]}, site: "{r}", tags: [relay]}
  "shop-{r}-{n}": {for_each: {r: [eu, us], n: 09..10}}
"""
RELAY = "routing: {protocol: relay}\n"


def outcome(text):
    """Return the findings without their locations, the counts, and the state of the verdict.

    A correction rewords its finding, and depends on the lines that can be edited. This check searches for none.
    """
    options = Options(engine="graph", finds_corrections=False)
    report = merge([lint_bytes(text.encode(), "topology.yaml", options)], options)
    assert not {"MOM102", "MOM104", "MOM902"} & {finding.code for finding in report.findings}, text
    findings = {
        repr((finding.code, finding.severity, str(finding.message), finding.witness, finding.affected))
        for finding in report.findings
        if finding.code != "MOM205"  # It judges a written entry, and the expansion writes each match as one.
    }
    return sorted(findings), report.summary.brokers, report.summary.links, report.verdict.status


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(6))
@pytest.mark.parametrize("is_bridged", [False, True])
@pytest.mark.sample(4)
def test_a_short_file_gives_the_findings_of_its_expansion(seed, is_bridged, run):
    short = short_file(Random(seed), is_bridged=is_bridged)
    expected = outcome(json.dumps(long_file(short), indent=1))
    write({"topology.yaml": json.dumps(short, indent=1)})
    assert outcome(Path("topology.yaml").read_text(encoding="utf-8")) == expected
    if not any("MOM105" in finding for finding in expected[0]):
        assert outcome(run("render", "topology.yaml", "--to", "yaml").out) == expected


def test_matches_keep_their_order_and_their_entry():
    loaded = load_one(FLEET + 'links: [[hq, {tag: relay}], [hub-eu, hub-us], ["shop-{r}-*", {site: "{r}"}]]')
    brokers, links = loaded.topology.brokers, loaded.topology.links
    assert [broker.id for broker in brokers[3:]] == ["shop-eu-09", "shop-eu-10", "shop-us-09", "shop-us-10"]
    assert [link.id for link in links[:4]] == ["hq--hub-eu", "hq--hub-us", "hub-eu--hub-us", "shop-eu-09--hub-eu"]
    match = loaded.origins.match_of(links[-1].place)
    assert (match.entry.path, match.name, match.total) == (("links", 2), "shop-us-10", 4)
    assert loaded.origins.match_of(links[2].place) is None
    assert loaded.locate(brokers[-1].place)[1].start.line == 5


def test_declared_names_and_unbound_braces_are_literal():
    text = 'momlint: 1\nbrokers: ["a*", "ab", "c{n}"]\nlinks: [["a*", "c{n}"]]\ntopics: {"t/{x}": {publishers: ["a*"]}}'
    topology = load_one(text).topology
    assert [link.id for link in topology.links] == ["a*--c{n}"]
    assert [(topic.name, topic.publishers) for topic in topology.topics] == [("t/{x}", (0,))]


def test_a_shared_variable_repeats_a_topic():
    topology = load_one(FLEET + 'topics: {t: {publishers: ["hub-{r}"], subscribers: ["shop-{r}-{n}"]}}').topology
    routes = [(topic.name, topic.filter, topic.publishers, topic.subscribers) for topic in topology.topics]
    assert routes == [("t for eu", "t", (1,), (3, 4)), ("t for us", "t", (2,), (5, 6))]


def test_neighbours_take_variables_and_selectors():
    text = """
        momlint: 1
        brokers:
          "hub-{r}": {for_each: {r: [eu, us]}}
          "edge-{r}": {for_each: {r: [eu, us]}, neighbours: ["hub-{r}", "edge-*"], publishes: ["up/{r}"]}
        """
    loaded = load_one(text)
    assert loaded.problems == []
    assert [link.id for link in loaded.topology.links] == ["edge-eu--hub-eu", "edge-eu--edge-us", "edge-us--hub-us"]
    assert [topic.name for topic in loaded.topology.topics] == ["up/eu", "up/us"]


def test_entries_share_their_forbidden_brokers():
    entry = '{for_each: "shop-{r}-{n}", publishers: [hq], subscribers: ["shop-{r}-{n}"], never_others: ["shop-*"]}'
    first, *_, last = load_one(f'{FLEET}{RELAY}topics: {{"t/{{r}}/{{n}}": {entry}}}').topology.topics
    assert (list(first.never), list(last.never), last.forbidden_routes) == ([4, 5, 6], [3, 4, 5], 3)
    assert first.never.others is last.never.others


@pytest.mark.parametrize(
    ("text", "code", "words"),
    [
        ('  "x-{a}": {for_each: {a: [1], ⟦b⟧: [1]}}', "MOM102", "does not use the variable `b`"),
        ('  ⟦"x-{a}-{b}"⟧: {for_each: {a: [1]}}', "MOM102", "`b` has no values"),
        ('  "x-{a}": {for_each: {⟦a: 5..1⟧}}', "MOM102", "is empty"),
        ('  "x-{a}": {for_each: {⟦a: [1, 5..2]⟧}}', "MOM102", "is empty"),
        ('  "x-{a}": {for_each: {a: ⟦1-5⟧}}\nlinks: [[x-1, hq]]', "MOM102", "a range such as"),
        ('  "x-{a}": {for_each: {a: [1]}, site: ⟦{a}⟧}', "MOM102", 'write `"{a}"`'),
        ('  ⟦"x-{a}{b}"⟧: {for_each: {a: [1, 11], b: [11, 1]}}', "MOM103", "`x-111`"),
        ('  "x{a}{b}": {⟦for_each: {a: 1..999999999999, b: 1..999999999999}⟧}', "MOM102", "100,000 brokers"),
        ('  "x{a}": {for_each: {a: 1..1000}}\nlinks: [⟦{from: "x*", to: "*"}⟧]', "MOM102", "500,000 links"),
        ('  ⟦"x[01:20]"⟧:', "MOM102", '"x{n}": {for_each: {n: 01..20}}'),
        ("  x: {⟦region⟧: eu}", "MOM102", "did you mean `site`"),
        ('links: [[⟦"shops-*"⟧, hq]]\ncolours: {red: [shop-eu-09--hq]}', "MOM104", "`shops-*`"),
        ('topics: {t: {publishers: [hq], subscribers: [⟦"shops-*"⟧]}}', "MOM104", "did you mean `shop-*`"),
        ('links: [["hub-{r}", ⟦"shops-{r}-*"⟧]]', "MOM104", "did you mean `shop-{r}-*`"),
        ('links: [[hq, ⟦"shops-ap-*"⟧]]', "MOM104", "correct the pattern"),
        ('links: [["shop-{r}-{n}", ⟦"hub-{n}"⟧]]', "MOM104", "when `n` is `09`"),
        ('links: [["shop-*", ⟦hqq⟧]]', "MOM104", "did you mean `hq`"),
        ('links: [["shop-*", [hub-eu, ⟦hqq⟧]]]', "MOM104", "did you mean `hq`"),
        ("links: [[hq, ⟦hubeu⟧]]\ncolours: {red: [hq--hub-eu]}", "MOM104", "did you mean `hub-eu`"),
        ("links: [[hq, ⟦{site: relay}⟧]]", "MOM104", "did you mean `{tag: relay}`"),
        ('links: [{between: [hq, "hub-*"], id: ⟦up⟧}]', "MOM105", "use the variables"),
        (RELAY + 'links: [⟦{from: hq, to: "hub-{r}", connection: "{x}"}⟧]', "MOM102", "does not bind `x`"),
        (RELAY + 'links: [{from: hq, to: "hub-*", alternatives: {⟦"shop-*"⟧: [hq]}}]', "MOM102", "`shop-*`"),
        ("topics: {t: {publishers: [hq], subscribers: [⟦eu⟧]}}", "MOM104", "write `{site: eu}`"),
        ('topics: {"t{r}": {for_each: "hub-{r}", publishers: [⟦"hb-{r}"⟧]}}', "MOM104", "when `r` is `eu`"),
        ('topics: {"t{r}": {for_each: "hub-{r}", except: [⟦hub-ap⟧]}}', "MOM104", "`hub-ap`"),
        ('topics: {t: {publishers: ["hub-*"], min_matches: ⟦3⟧}}', "MOM104", "match 2 brokers"),
        ('topics: {t: {publishers: [hq], ⟦never⟧: ["hub-*"]}}', "MOM102", "`stays-within`"),
        ('colours: {red: [hq, ⟦"hubs-*"⟧]}', "MOM104", "no broker matches"),
        ('failures: {takeover: {"hub-*": hq, ⟦"*-eu"⟧: hq}}', "MOM102", "matches both"),
        ('subscriptions: [{at: ⟦"hub-*"⟧, filter: t}]\n' + RELAY, "MOM104", "takes no selector"),
    ],
)
@pytest.mark.every_case
def test_a_mistake_gives_one_finding_at_its_entry(text, code, words):
    (problem,) = expect(FLEET + text, code)
    assert words in f"{problem.message} {problem.help}"


@pytest.mark.parametrize("link", ["[shop-{n}, hq]", "[{r}-hub, hq]", "{from: shop-{n}, to: hq}", "[*, hq]"])
def test_an_unquoted_selector_is_told_to_use_quotes(link):
    write({"topology.yaml": f"{FLEET}links: [{link}]\n"})
    assert "in quotes" in check().findings[0].help


def test_an_expansion_above_the_limit_leaves_nothing_to_analyse():
    loaded = load_one(FLEET + '  "x{a}": {for_each: {a: 1..1100}}\nlinks: [["x*", "x*"]]')
    assert (loaded.topology, len(loaded.problems)) == (None, 1)


def test_a_topology_without_its_first_line_is_checked():
    write({"north.yaml": "brokers: [a, b]\nlinks: []\ntopics: {t: {publishers: [a], subscribers: [b]}}\n"})
    assert {"MOM102 warning", "MOM301 error"} <= set(codes(check()))


@pytest.mark.slow
def test_selectors_match_the_brokers_of_a_deployment():
    topology = """momlint: 1
deployment: .
brokers: {hub: {tags: [centre]}}
topics: {"t/#": {publishers: ["edge-*"], subscribers: [{tag: centre}], never_others: ["*"]}}
colours: {"{n}-down": ["edge-{n}"]}
"""
    edge = mosquitto("hub:1883")
    write({"topology.yaml": topology, "hub.conf": mosquitto(), "edge-1.conf": edge, "edge-2.conf": edge})
    assert verdict(check()).startswith("Proved")
    write({"edge-2.conf": mosquitto("hub:1883", topic="t/# both")})
    assert "MOM819 error" in codes(check())


# The two designs follow a description of Wikimedia's Kafka clusters (phabricator.wikimedia.org/T276972) with the
# aggregate clusters of Kafka's manual, and the concentrator of Red Hat's manual for AMQ 6. Names and sizes are made up.
MIRRORED = """momlint: 1
brokers:
  "local-{dc}": {for_each: {dc: [east, west, north]}, site: "{dc}"}
  "aggregate-{dc}": {for_each: {dc: [east, west]}, site: "{dc}"}
routing: {protocol: relay, syntax: kafka}
links:
  - {from: "local-{dc}", to: ["local-*", "aggregate-*"], durable: true, topics: [{filter: "{dc}.*"}]}
topics:
  "{dc}.*": {for_each: "local-{dc}", publishers: ["local-{dc}"], subscribers: ["*"], durable: true}
failures: {tolerate: {sites: 1}}
"""
CONCENTRATOR = """momlint: 1
brokers:
  "front-{n}": {for_each: {n: 01..12}}
  "back-{n}": {for_each: {n: 1..3}}
routing: {protocol: relay, syntax: jms}
links:
  - {from: "front-*", to: "back-*", max_hops: 1, demand_hops: 1}
topics:
  "orders.>": {publishers: ["front-*"], subscribers: ["back-*"], never_others: ["*"], max_hops: 1}
failures: {tolerate: {brokers: 1}}
"""


@pytest.mark.slow
@pytest.mark.parametrize(
    ("text", "old", "new", "code"),
    [
        (MIRRORED, 'filter: "{dc}.*"', 'filter: "*"', "MOM801 error"),
        (CONCENTRATOR, '"back-*", m', "back-1, m", "MOM803 error"),
    ],
    ids=["mirrored", "concentrator"],
)
def test_a_published_design_is_proved_and_its_typical_mistake_fails(text, old, new, code):
    write({"topology.yaml": text})
    assert verdict(check()).startswith("Proved")
    write({"topology.yaml": text.replace(old, new)})
    assert code in codes(check())

"""Tests that selectors build the network that their author means, or withhold the proof."""

import json
from collections import Counter
from itertools import product
from random import Random

import pytest

from tests.model.topology.intended_networks import Network, intended_network
from tests.model.topology.marks import expect, load_one
from tests.support.budget import seeds
from tests.support.repositories import check, codes, verdict, write

pytestmark = pytest.mark.usefixtures("empty_folder")

REGIONS = """momlint: 1
brokers:
  hq:
  "hub-{r}-{i}": {for_each: {r: [eu, eu-west], i: [a, b]}}
  "shop-{r}-{n}": {for_each: {r: [eu, eu-west], n: 1..2}}
"""
TOWNS = "momlint: 1\nbrokers: [gate-new-york-1, gate-new-haven-1, till-new-york-1, till-new-haven-1]\n"
TAGGED = "momlint: 1\nbrokers: {a: {tags: [ring-1, ring-2]}, b: {tags: [ring-1]}, c: {tags: [ring-2]}}\n"
STAR = "momlint: 1\nbrokers: [hq, s1, s2]\n"
RELAY = "routing: {protocol: relay}\n"


def network_of(topology):
    names = [broker.id for broker in topology.brokers]
    network = Network([], set(), set(), set())
    network.links.extend(
        sorted((sorted([names[link.tail], names[link.head]]), link.latency_ms) for link in topology.links)
    )
    for topic in topology.topics:
        network.routes.update((names[start], names[end]) for start, end in product(topic.publishers, topic.subscribers))
    network.groups.update(frozenset(names[broker] for broker in group.brokers) for group in topology.groups)
    for broker, targets in topology.takeover.items():
        network.takeovers.update((names[broker], names[target]) for target in targets.brokers)
    return network


def clean(text):
    loaded = load_one(text)
    assert loaded.problems == []
    return loaded.topology


@pytest.mark.slow
def test_a_short_form_gives_the_intended_network_or_no_proof():
    outcomes = Counter()
    for seed in seeds(100):
        network, document, is_declared = intended_network(Random(seed))
        loaded = load_one(json.dumps(document))
        is_withheld = bool({"MOM104", "MOM110", "MOM205"} & {problem.code for problem in loaded.problems})
        assert is_withheld or network_of(loaded.topology) == network, json.dumps(document)
        assert not (is_declared and is_withheld), json.dumps(document)
        outcomes["declared" if is_declared else "listed", "withheld" if is_withheld else "built"] += 1
    print(outcomes)
    assert len(outcomes) == 3


@pytest.mark.parametrize(
    ("text", "code", "words"),
    [
        (TOWNS + 'links: [[⟦"till-{t}-*"⟧, "gate-{t}-*"]]', "MOM110", "`new` or `new-york`"),
        (TOWNS + 'groups: {"{t}": [⟦"gate-{t}-*"⟧]}', "MOM110", "`new` or `new-york`"),
        (REGIONS + 'links: [[⟦"shop-{z}-*"⟧, "hub-{z}-*"]]', "MOM110", "write `{r}`"),
        (REGIONS + 'links: [["shop-{r}-*", ⟦"hub-{region}-*"⟧]]', "MOM111", "write `{r}`"),
        (REGIONS + 'links: [["shop-{r}-{n}", ⟦"hub-{i}-*"⟧]]', "MOM111", "uses `i`"),
        (REGIONS + RELAY + 'links: [{from: "shop-{r}-*", to: ⟦"hub-{x}-*"⟧, connection: "{r}"}]', "MOM111", "`{r}`"),
        (REGIONS + 'topics: {t: {publishers: ["hub-{r}-a"], subscribers: [⟦"shop-{x}-1"⟧]}}', "MOM111", "`{r}`"),
        (REGIONS + 'failures: {takeover: {"hub-{r}-*": [⟦"hub-{x}-*"⟧]}, tolerate: {brokers: 1}}', "MOM111", "`{r}`"),
        (REGIONS + 'groups: {⟦"{x}-down"⟧: ["hub-{r}-*"]}', "MOM102", "does not bind `x`"),
        (REGIONS + 'links: [⟦["hub-{r}-{i}", "hub-{r}-{i}"]⟧]', "MOM205", "with itself"),
        (REGIONS + '  "x{n}": {for_each: {⟦n: [01-40]⟧}}', "MOM102", "`n: 01..40`"),
        (REGIONS + '  "x{n}": {for_each: {⟦n: [1...4]⟧}}', "MOM102", "`n: 1..4`"),
        (REGIONS + '  "x{n}": {for_each: {⟦n: [a..d]⟧}}', "MOM102", "list each value"),
        (REGIONS + '  "x{n}": {for_each: {n: [⟦eu us⟧, "a b", New York]}}', "MOM102", "no comma"),
        (STAR + RELAY + 'links: [[hq, "s*"], ⟦{from: hq, to: s1, max_hops: 1}⟧]', "MOM102", "write `between`"),
    ],
)
@pytest.mark.every_case
def test_a_slip_gives_one_finding(text, code, words):
    (problem,) = expect(text, code)
    assert words in f"{problem.message} {problem.help}"


@pytest.mark.parametrize(
    ("text", "links"),
    [
        ('momlint: 1\nbrokers: [pop-1-01-a, pop-2-01-a, core-1-a, core-2-a]\nlinks: [["pop-{z}-*", "core-{z}-*"]]', 2),
        (TOWNS.replace("new-haven", "san-jose") + 'links: [["till-{t}-*", "gate-{t}-*"]]', 2),
        (REGIONS + 'links: [["shop-{r}-{n}", "hub-{r}-{i}"]]', 8),
        (REGIONS + '  "x-{r}": {for_each: {r: [eu]}, neighbours: ["hub-{r}-*"]}', 2),
        (REGIONS.replace("[eu, ", "[eu-north, ") + '  shop-eu-west-9:\nlinks: [["shop-{r}-*", "hub-{r}-*"]]', 10),
        (STAR + RELAY + 'links: [{from: "s{n}", to: "s{other}", topics: [{filter: "{n}/#"}]}]', 2),
        (STAR + 'links: [{id: "up-{n}", between: [hq, "s{n}"]}, {id: spare, between: [hq, s1]}]', 3),
    ],
)
@pytest.mark.every_case
def test_a_clear_entry_has_no_finding(text, links):
    assert len(clean(text).links) == links


@pytest.mark.parametrize(("second", "code"), [("gate-{t}-*", "MOM110"), ("gate-{town}-*", "MOM111")])
def test_a_doubtful_variable_withholds_the_proof(second, code):
    write({"topology.yaml": f'{TOWNS}links: [["till-{{t}}-*", "{second}"]]\n'})
    report = check()
    assert codes(report) == [f"{code} error"]
    assert verdict(report).startswith("Failed")


def test_a_broker_binds_each_of_its_tags():
    text = """links: [[RING, RING]]
groups: {"ring{x}": [RING]}
topics: {"t/{x}": {for_each: RING, publishers: [a], subscribers: [RING]}}
failures: {takeover: {"{tag: ring-{x}}": [RING]}, tolerate: {brokers: 1}}
"""
    network = network_of(clean(TAGGED + text.replace("RING", '{tag: "ring-{x}"}')))
    assert network.links == [(["a", "b"], 0), (["a", "c"], 0)]
    assert network.groups == {frozenset("ab"), frozenset("ac")}
    assert network.routes == {("a", "a"), ("a", "b"), ("a", "c")}
    assert network.takeovers == {("a", "b"), ("a", "c"), ("b", "a"), ("c", "a")}


@pytest.mark.parametrize(
    ("override", "latencies"),
    [
        ("{between: [s2, hq], latency_ms: 600}", (600, None)),
        ("{from: s2, to: hq, latency_ms: 600}", (10, 600)),
        ("{between: [s2, hq], latency_ms: {hq->s2: 600}}", (600, 10)),
    ],
)
@pytest.mark.every_case
def test_an_override_changes_only_what_it_states(override, latencies):
    first, second = clean(f'{STAR}links: [{override}, {{between: [hq, "s*"], cost: 2, latency_ms: 10}}]').links
    assert (first.latency_ms, second.cost) == (10, 2)
    assert (second.latency_ms, second.latency_ms_back) == latencies


def test_an_override_applies_across_files(run):
    topics = 'topics: {t: {publishers: [hq], subscribers: ["s*"], max_latency_ms: 50}}\n'
    write({"topology.yaml": STAR + topics + 'include: [slow.yaml]\nlinks: [{from: hq, to: "s*", latency_ms: 10}]\n'})
    write({"slow.yaml": "links: [{between: [hq, s2], latency_ms: 600}]\n"})
    report = check()
    assert (report.summary.links, report.summary.errors) == (2, 1)
    assert "{between: [hq, s2], latency_ms: 600}" in run("render", "topology.yaml", "--to", "yaml").out

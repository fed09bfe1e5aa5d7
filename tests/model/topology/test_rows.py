"""Tests `for_each` over rows and CSV files."""

import json
from pathlib import Path
from random import Random

import jsonschema
import pytest

from momlint.model.topology import json_schema
from momlint.model.topology.export import long_form
from momlint.model.topology.short_forms import row_tables, topic_selectors
from momlint.source.quoting import yaml_name
from tests.model.topology.marks import expect, load_one, unmark
from tests.model.topology.row_estates import SHOPS, TOPOLOGY, estate
from tests.support.budget import seeds
from tests.support.repositories import check, codes, run, verdict, write

pytestmark = pytest.mark.usefixtures("empty_folder")


def network(text):
    """Return what a sound topology declares, without its locations or the order of its links."""
    loaded = load_one(text)
    assert loaded.problems == [], text
    topology = loaded.topology
    names = [broker.id for broker in topology.brokers]
    links = []
    for link in topology.links:
        ends = [names[link.tail], names[link.head]]
        links.append(("->".join(ends) if link.one_way else "--".join(sorted(ends)), link.latency_ms, link.cost))
    return {
        "brokers": [(broker.id, broker.site, broker.tags, broker.transit) for broker in topology.brokers],
        "links": sorted(links),
        "routes": {topic.name: (topic.publishers, topic.subscribers) for topic in topology.topics},
        "budgets": [(topic.max_hops, topic.max_latency_ms, topic.normal_latency_ms) for topic in topology.topics],
        "groups": [sorted(links[link] for link in group.links) for group in topology.groups],
    }


def checked(topology=TOPOLOGY, shops=SHOPS):
    write({"topology.yaml": topology, "shops.csv": shops})
    return check("topology.yaml", ignore=["MOM501"])


@pytest.mark.slow
def test_rows_equal_an_independent_expansion():
    schema = jsonschema.Draft202012Validator(json_schema())
    for seed in seeds(50):
        short, sheet, long = estate(Random(seed))
        write({"shops.csv": sheet})
        expected = network(json.dumps(long))
        assert network(json.dumps(short)) == expected, seed
        if seed % 10 == 0:
            schema.validate(short)
            assert network(long_form(load_one(json.dumps(short)), yaml_name)) == expected, seed


def test_a_sound_estate_is_proved():
    report = checked()
    assert (codes(report), report.summary.brokers, report.summary.links) == ([], 5, 6)
    assert "Proved" in verdict(report)


@pytest.mark.parametrize(
    ("row", "code", "words"),
    [
        ("4,York,⟦nroth⟧,4,,", "MOM104", "did you mean `hub-north`"),
        ("4,York,⟦*⟧,4,,", "MOM104", "never a pattern"),
        ("4,York,⟦{id}⟧,4,,", "MOM104", "never a pattern"),
        ("⟦*⟧,York,north,4,,", "MOM102", "never a pattern"),
        ("4,York,north,⟦⟧,,", "MOM102", "has no `ms`"),
        ("⟦⟧,York,north,4,,", "MOM102", "has no `id`"),
        ('4,"York,\nNorth",north,⟦4 ms⟧,,', "MOM102", "without a unit"),
        ("4,York,north,⟦-4⟧,,", "MOM102", "0 or more"),
        ('4,York,north,⟦"1,234"⟧,,', "MOM102", "decimals or thousands"),
        ("⟦4,York,north,1,5,,⟧", "MOM102", "double quotes"),
        ('⟦4,"York,north,4,,⟧\n5,Ely,north,4,,', "MOM102", "double quotes"),
        ("⟦1⟧,York,north,5,,", "MOM103", "`shop-1`"),
        ("⟦4,York,north,4,north,5⟧", "MOM112", "`shop-4`"),
        ("⟦3,,north,39,,⟧", "MOM112", "`shop-3`"),
    ],
)
def test_a_mistake_in_a_row_is_one_finding_at_its_cell(row, code, words):
    shops, spans, _ = unmark(f"{SHOPS}{row}\n")
    report = checked(shops=shops)
    assert [(finding.code, finding.file, finding.span) for finding in report.findings] == [(code, "shops.csv", *spans)]
    assert words in f"{report.findings[0].message} {report.findings[0].help}"
    assert "Proved" not in verdict(report)


@pytest.mark.parametrize(
    ("right", "wrong", "code", "words"),
    [
        ('"hub-{backup}"', '"hub-{bakup}"', "MOM102", "did you mean `{backup}`"),
        ('"hub-{backup}"', '"hbu-{backup}"', "MOM104", "hbu-{backup}"),
        ('"{ms}"', "{ms}", "MOM102", 'write `"{ms}"`'),
        ('"{ms}"', '"{ms}0"', "MOM102", "the whole value"),
        ("- {for_each", "- {foreach", "MOM102", "did you mean `for_each`"),
        ("- {for_each: shops.csv,", "- {", "MOM102", "needs a `for_each`"),
        ("for_each: shops.csv, site", "site", "MOM102", "it is one broker"),
        ("shops.csv", "shop.csv", "MOM102", "no such file"),
        ("shops.csv", "shops.xlsx", "MOM102", "a CSV or Parquet file"),
        ("shops.csv", "../shops.csv", "MOM102", "--root"),
        ("{between: [hub", "{for_each: shops.csv, between: [hub", "MOM102", "uses no column"),
        ("{for_each: shops.csv, pub", "{pub", "MOM111", "this entry has no rows"),
        ("{for_each: shops.csv, pub", "{min_matches: 4, for_each: shops.csv, pub", "MOM104", "3 rows"),
    ],
)
def test_a_mistake_in_an_entry_is_one_finding_there(right, wrong, code, words):
    report = checked(TOPOLOGY.replace(right, wrong, 1))
    assert [(finding.code, finding.file) for finding in report.findings] == [(code, "topology.yaml")]
    assert words in f"{report.findings[0].message} {report.findings[0].help}"
    assert "Proved" not in verdict(report)


@pytest.mark.parametrize(
    ("shops", "words"),
    [
        (SHOPS.replace("hub", "region"), "no column `hub`"),
        (SHOPS.replace("\n", ",hub\n"), "two columns `hub`"),
        (SHOPS.partition("\n")[2], "no column `id`"),
        (SHOPS.partition("\n")[0], "has no rows"),
        ("", "has no rows"),
        (SHOPS.replace("Bath", "\x1b[31m"), "not allowed in a CSV file"),
        ("1\nid\n2\n", "a title or a row"),
        (SHOPS.replace("Bath", "Köln").encode("cp1252"), "UTF-8"),
        (SHOPS.replace(",", ";").replace("3.5", "1.200"), "decimals or thousands"),
    ],
)
def test_an_unusable_sheet_gets_one_finding_with_the_cause(shops, words):
    (finding,) = checked(shops=shops).findings
    assert words in finding.message


def test_a_variable_of_a_selector_must_be_a_column_if_the_link_has_rows():
    text = 'momlint: 1\nbrokers: [hub-eu, shop-eu-1]\nlinks: [{for_each: %s, between: ["hub-{r}", "shop-{r}-%s"]}]\n'
    (finding,) = checked(text % ("{r: [eu]}", "{n}")).findings
    assert finding.help == "the columns are `r`; add the column `n`, or write `*` to select any text"
    assert checked(text % ("{r: [eu], n: [1]}", "{n}")).verdict.status == "proved"
    assert checked(text % ("{r: [eu]}", "*")).verdict.status == "proved"


def test_a_link_cannot_lead_a_table_out_of_the_root():
    write({"inner/topology.yaml": TOPOLOGY, "private.csv": SHOPS})
    Path("inner/shops.csv").symlink_to("../private.csv")
    (finding,) = check("inner/topology.yaml", root="inner").findings
    assert "--root" in finding.help


def test_a_table_is_relative_to_its_included_file():
    write({"topology.yaml": "momlint: 1\ninclude: [a/b.yaml]\n", "a/b.yaml": TOPOLOGY, "a/shops.csv": SHOPS})
    assert "Proved" in verdict(check("topology.yaml"))


@pytest.mark.parametrize(
    ("link", "code"),
    [
        ('{for_each: [{x: a, y: b}, ⟦{x: b, y: b}⟧], between: ["{x}", "{y}"]}', "MOM106"),
        ('{for_each: [{peer: b}, ⟦{pere: c}⟧], between: [a, "{peer}"]}', "MOM102"),
        ('{for_each: [{x: b, y: c}, {x: b, y: ⟦d⟧}], between: [a, ["{x}", "{y}"]]}', "MOM104"),
        ('{for_each: [{x: b, k: p}, {x: c, k: ⟦p⟧}], between: [a, "{x}"], id: "{k}"}', "MOM105"),
        ('{for_each: [{x: eu}], between: [a, ⟦"h-{x}-*"⟧]}', "MOM110"),
    ],
)
def test_a_mistake_in_a_list_of_rows(link, code):
    brokers = '{a: , b: , c: , "h-{r}-1": {for_each: {r: [eu, eu-west]}}}'
    expect(f"momlint: 1\nbrokers: {brokers}\nlinks:\n  - {link}\n", code)


def test_a_row_overrides_a_pattern():
    text = """momlint: 1
brokers: [hq, s1, s2]
links:
  - {for_each: [{n: 2, ms: 600}], between: [hq, "s{n}"], latency_ms: "{ms}"}
  - {between: [hq, "s*"], latency_ms: 5, cost: 2}
"""
    assert network(text)["links"] == [("hq--s1", 5, 2), ("hq--s2", 600, 2)]


def test_an_empty_cell_omits_a_neighbour_and_a_tag():
    entry = '{for_each: [{n: 1, x: b}, {n: 2}], neighbours: ["{x}", a], tags: ["to-{x}", shop]}'
    result = network(f'momlint: 1\nbrokers: {{a: , b: , "s{{n}}": {entry}}}')
    assert [link[0] for link in result["links"]] == ["a--s1", "a--s2", "b--s1"]
    assert [broker[2] for broker in result["brokers"][2:]] == [("to-b", "shop"), ("shop",)]


def test_the_findings_of_many_rows_fold_and_obey_a_comment_on_their_entry():
    text = 'momlint: 1\nlinks: [[a, b]]\nbrokers:\n  a:\n  b:\n  "s{id}": {for_each: shops.csv}%s\n'
    text += "topics: {t: {publishers: [a], subscribers: [b]}}\n"
    shops = "id\n" + "".join(f"{number}\n" for number in range(9))
    assert {(finding.code, finding.file) for finding in checked(text % "", shops).findings} == {("MOM203", "shops.csv")}
    assert run("check", "--engine", "graph", "topology.yaml")[1].count("[MOM203]") == 1
    assert checked(text % "  # momlint: ignore[MOM203]", shops).findings == []


@pytest.mark.parametrize(("module", "limit"), [(row_tables, "MAX_ROWS"), (topic_selectors, "MAX_ENDS")])
def test_an_estate_above_a_limit_is_refused(module, limit, monkeypatch):
    monkeypatch.setattr(module, limit, 2)
    report = checked()
    assert (codes(report), report.summary.brokers) == (["MOM102 error"], 0)
    assert "more than 2 " in report.findings[0].message


@pytest.mark.parametrize(("row", "code"), [("⟦4,York,north,4,,⟧", "MOM502"), ("4,York,north,4,south,⟦70⟧", "MOM601")])
def test_a_broken_requirement_shows_the_row(row, code):
    topics = 'topics: {t: {publishers: [hub-north], subscribers: ["shop-*"], max_latency_ms: 60}}\n'
    shops, (span,), _ = unmark(SHOPS.replace("38,,", "38,south,38") + row)
    (finding,) = checked(
        f"{TOPOLOGY.partition('topics:')[0]}{topics}failures: {{tolerate: {{links: 1}}}}", shops
    ).findings
    assert (finding.code, finding.related[-1].file, finding.related[-1].span) == (code, "shops.csv", span)


@pytest.mark.parametrize(("hub", "code"), [("7", "MOM104"), ("{a: b}", "MOM102")])
def test_a_wrong_row_of_a_bridged_topology_causes_no_missing_route(hub, code):
    text = """momlint: 1
x-rows: &rows [{n: 1, hub: 1}, {n: 2, hub: %s}]
brokers: {"h{i}": {for_each: {i: [1]}}, "s{n}": {for_each: *rows}}
routing: {protocol: relay}
links: [{for_each: *rows, from: "s{n}", to: "h{hub}"}]
topics: {t: {publishers: ["s*"], subscribers: [h1]}}
"""
    report = checked(text % hub)
    assert codes(report) == [f"{code} error"]
    assert "Proved" not in verdict(report)


@pytest.mark.parametrize("last_row", ["4,York,nroth,4,,", "4,York,north,1,5,,"])
def test_an_excerpt_masks_a_column_of_passwords(last_row):
    header, *rows = [*SHOPS.splitlines(), last_row]
    shops = "\r\n".join([f"{header},Admin password", *(f"{row},hunter2" for row in rows)])
    write({"topology.yaml": TOPOLOGY, "shops.csv": shops})
    text = run("check", "--engine", "graph", "topology.yaml")[1]
    assert "shops.csv:5" in text
    assert "hunter2" not in text

"""Tests the rows that may not mean what they say, and the mistakes that fill a whole column."""

import re
from pathlib import Path

import pytest

from tests.model.topology.marks import unmark
from tests.support.repositories import check, run, verdict, write

pytestmark = pytest.mark.usefixtures("empty_folder")

SITES = """momlint: 1
brokers:
  hq:
  "shop-{id}": {for_each: shops.csv, site: "{region}", tags: ["tier-{tier}"]}
links:
  - {for_each: shops.csv, between: [hq, "shop-{id}"], latency_ms: "{ms}"}
topics:
  prices: {publishers: [hq], subscribers: [SELECTOR], max_latency_ms: 50}
"""
HEADER = "id,region,tier,ms,note\n1,eu,gold,4,\n2,us,pilot,5,\n"
HUBS = """momlint: 1
brokers:
  "hub-{r}-{i}": {for_each: {r: [north, south-east, west, east], i: [a, b]}, site: "{r}"}
  "shop-{n}": {for_each: {n: ["001", "012", "100"]}}
links:
  - ["hub-*", "hub-*"]
  - {for_each: shops.csv, between: ["shop-{id}", "hub-{hub}-a"]}
topics:
  prices: {publishers: [hub-north-a], subscribers: ["shop-*"]}
"""
CIRCUITS = """momlint: 1
brokers: [hq, north, south]
links:
  - {for_each: shops.csv, between: ["{a}", "{b}"]}
topics:
  prices: {publishers: [hq], subscribers: [north, south]}
"""
BOUND = """momlint: 1
brokers:
  "hub-{r}": {for_each: {r: [eu, us]}}
  "shop-{id}": {for_each: shops.csv, site: "{region}"}
links:
  - [hub-eu, hub-us]
  - ENDS
topics:
  prices: {publishers: [hub-eu], subscribers: ["shop-*"]}
"""


def sites(selector="{site: eu}"):
    return SITES.replace("SELECTOR", selector)


def checked(topology, shops):
    write({"topology.yaml": topology, "shops.csv": shops})
    return check("topology.yaml", ignore=["MOM501"])


def only_finding(topology, marked, code):
    """Return the finding of a sheet, which must be at its marked cell and withhold the proof."""
    shops, spans, _ = unmark(marked)
    report = checked(topology, shops)
    assert [(finding.code, finding.file, finding.span) for finding in report.findings] == [(code, "shops.csv", *spans)]
    assert "Proved" not in verdict(report)
    return report.findings[0]


def assert_proved(topology, shops):
    report = checked(topology, shops)
    assert report.findings == []
    assert verdict(report).startswith("Proved")
    return report


@pytest.mark.parametrize(
    ("selector", "row", "words"),
    [
        ("{site: eu}", "3,⟦EU⟧,gold,400,", "letter case"),
        ("{site: eu}", "3,⟦e u⟧,gold,400,", "spaces"),
        ("{site: eu}", "3,⟦eu \u200b⟧,gold,400,", "invisible"),
        ("{site: eu}", "3,⟦\ufeffeu⟧,gold,400,", "invisible"),
        ("{site: eu}", '3,⟦"apac, eu"⟧,gold,400,', "not a list"),
        ("{site: eu}", "3,⟦us/eu⟧,gold,400,", "not a list"),
        ("{site: eu}", "3,⟦us EU⟧,gold,400,", "not a list"),
        ("{site: eu-west}", "3,eu-west,gold,4,\n4,⟦eu west⟧,gold,400,", "spaces"),
        ("{site: são paulo}", "3,são paulo,gold,4,\n4,⟦sa\u0303o\xa0paulo⟧,gold,400,", "invisible"),
        ("{site: '07'}", "3,07,gold,4,\n4,⟦7⟧,gold,400,", "leading zeros"),
        ("{site: 'eu*'}", "3,⟦EU-west⟧,gold,400,", "letter case"),
        ("{tag: tier-gold}", "3,eu,⟦pilot;gold⟧,400,", "not a list"),
        ("{tag: tier-gold}", "3,eu,⟦pilot gold⟧,400,", "not a list"),
        ("{site: eu, tag: tier-gold}", "3,eu,⟦Gold⟧,400,", "letter case"),
        ("{name: 'shop-*', except: [{site: us}]}", "3,⟦US⟧,gold,4,", "letter case"),
        ("'shop-eu*'", "eu3,eu,gold,4,\n⟦EU4⟧,eu,gold,400,", "letter case"),
        ("{site: eu}", "⟦# 3⟧,eu,gold,4,", "commented out"),
        ("{site: eu}", "⟦#3⟧,eu,gold,4,", "commented out"),
        ("{site: eu}", "⟦// closed in May⟧", "commented out"),
        ("{site: eu}", "⟦Total⟧,,,9,", "totals"),
        ("{site: eu}", "⟦Grand total:⟧,all,all,9,", "totals"),
        ("{site: eu}", "⟦Total⟧,9", "totals"),
        ("{site: eu}", ",⟦eu Total⟧,,4,\n3,eu,gold,4,", "totals"),
        ("{site: eu}", ",,,⟦9⟧,all shops", "totals"),
        ("{site: eu}", "3,⟦#REF!⟧,gold,4,\n4,#N/A,gold,4,", "`#REF!`"),
        ("{site: eu}", "⟦#NAME?⟧,eu,gold,4,", "`#NAME?`"),
        ("{site: eu}", '3,⟦",gold,400,\n4,"⟧,gold,5,', "rows below"),
        ("{site: eu}", '3,eu,gold,4,⟦"\n4,eu,gold,400,\n5,eu,gold,400,"⟧', "rows below"),
        ("{site: eu}", '3,eu,gold,4,⟦"big till\n4,eu,gold,400,screen 12"⟧', "rows below"),
    ],
)
def test_a_doubtful_row_gets_one_warning_at_its_cell(selector, row, words):
    assert words in only_finding(sites(selector), f"{HEADER}{row}\n", "MOM113").message


@pytest.mark.parametrize(
    ("selector", "row"),
    [
        ("{site: eu}", "3,au,gold,400,\n4,eu2,gold,400,\n5,,gold,400,"),
        ("{site: eu}", "3,eu west,gold,400,\n4,eu/east,gold,400,\n5,US,gold,400,"),
        ("{site: eu, tag: tier-gold}", "3,EU,pilot,400,"),
        ("{site: eu}", "3,Total,gold,400,\n4,eu,gold,4,Total"),
        ("{site: eu}", "3,eu,gold,9,"),
        ("{site: eu}", "3,eu,gold,4,#REF!"),
        ("{site: eu}", '3,eu,gold,4,"Unit 4, Mill Lane\nLeeds, West Yorkshire, England, UK, Europe"'),
        ("{site: eu}", ",,,,a note below the table"),
        ("{site: eu}, {site: EU}", "3,EU,gold,4,"),
    ],
)
def test_a_similar_row_is_no_doubt(selector, row):
    assert_proved(sites(selector), f"{HEADER}{row}\n")


@pytest.mark.parametrize("site", ["EU", '"eu, us"', "eu\u200b"])
def test_the_help_says_how_to_prove_two_similar_sites(site):
    shops = f"{HEADER}3,{site},gold,400,\n"
    (finding,) = checked(sites(), shops).findings
    exception = re.search(r"add `(except: .*)` to the selector", finding.help)[1]
    assert_proved(sites(f"{{site: eu, {exception}}}"), shops)


def test_sites_that_have_their_own_hubs_may_differ_in_case():
    topology = BOUND.replace("us", "EU").replace("ENDS", '["hub-{r}", {site: "{r}"}]')
    assert_proved(topology, "id,region\n1,eu\n2,eu\n3,EU\n")


def test_a_variable_that_the_cells_bind_doubts_the_rarer_spelling():
    topology = sites('{site: "{region}"}').replace("prices:", '"prices/{region}":')
    only_finding(topology, f"{HEADER}3,⟦EU⟧,gold,4,\n4,eu,gold,4,\n", "MOM113")


def test_an_exception_of_brokers_misses_a_cell():
    topology = sites("'shop-*'").replace("tags:", "except: [{site: us}], tags:")
    only_finding(topology, f"{HEADER}3,⟦US⟧,gold,4,\n", "MOM113")


@pytest.mark.parametrize(
    ("cells", "links"),
    [
        (["C1", "C2", "# C3"], 2),
        (["", "", "#"], 2),
        (["#4101", "#4102", "# #4188"], 2),
        (["#4101", "#4102", "#4188"], 3),
        (["#4101", "TBD", "#4188"], 3),
        (["#red", "#blue", "#green"], 3),
        (["C1", "C2", "#N/A"], 3),
    ],
)
def test_a_mark_in_an_unused_first_column(cells, links):
    report = checked(CIRCUITS, "circuit,a,b\n{},hq,north\n{},hq,south\n{},north,south\n".format(*cells))
    assert (report.summary.links, [finding.code for finding in report.findings]) == (links, ["MOM113"] * (3 - links))


def test_a_wildcard_filter_is_no_comment():
    topology = CIRCUITS.replace('"{b}"]}', '"{b}"], topics: ["{filter}"]}') + "routing: {protocol: relay}\n"
    assert checked(topology, "filter,a,b\nprices,hq,north\n#,hq,south\n").summary.links == 2


def test_an_error_value_that_an_entry_needs_is_an_error():
    finding = only_finding(sites(), "id,region,tier,ms\n1,eu,gold,⟦#DIV/0!⟧\n2,eu,gold,#DIV/0!\n", "MOM102")
    assert "spreadsheet error" in finding.message


RIGHT_HUBS = "id,hub\n001,north\n012,south-east\n100,north\n"
RIGHT_SITES = "id,region\n1,eu\n2,us\n3,us\n"
CAPITALS = "id,region\n1,⟦EU⟧\n2,US\n3,US\n"


@pytest.mark.slow
@pytest.mark.parametrize(
    ("topology", "wrong", "right"),
    [
        (HUBS, "id,hub\n001,⟦North⟧\n012,SOUTH-EAST\n100,North\n", RIGHT_HUBS),
        (HUBS.replace('-a"', '-*"'), "id,hub\n001,⟦North⟧\n012,South-East\n100,North\n", RIGHT_HUBS),
        (
            HUBS.replace('"hub-{hub}-a"', '{site: "{hub}"}'),
            "id,hub\n001,⟦North⟧\n012,South-East\n100,North\n",
            RIGHT_HUBS,
        ),
        (HUBS, "id,hub\n⟦1⟧,north\n12,south-east\n100,north\n", RIGHT_HUBS),
        (HUBS, 'id;hub\r\n001;⟦"nroth"⟧\r\n012;west\r\n100;nroth', 'id;hub\r\n001;"north"\r\n012;west\r\n100;north'),
        (BOUND.replace("ENDS", '["hub-{r}", {site: "{r}"}]'), CAPITALS, RIGHT_SITES),
        (BOUND.replace("ENDS", '[{site: "{r}"}, "hub-{r}"]'), CAPITALS, RIGHT_SITES),
        (BOUND.replace("ENDS", "[hub-eu, {site: eu}]\n  - [hub-us, {site: us}]"), CAPITALS, RIGHT_SITES),
        (
            BOUND.replace("  - ENDS\n", "").replace("site:", "neighbours:").replace('"{region}"', '["hub-{region}"]'),
            CAPITALS,
            RIGHT_SITES,
        ),
        (
            BOUND.replace("ENDS", "[hub-eu, [shop-01, shop-02, shop-03]]"),
            "id,region\n⟦1⟧,a\n2,a\n3,a\n",
            "id,region\n01,a\n02,a\n03,a\n",
        ),
    ],
)
@pytest.mark.sample(5)
def test_one_cause_in_a_column_is_one_finding_that_fix_repairs(topology, wrong, right):
    only_finding(topology, wrong, "MOM104")
    run("fix", "topology.yaml")
    assert (Path("topology.yaml").read_text(), Path("shops.csv").read_bytes().decode()) == (topology, right)
    assert_proved(topology, right)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("topology", "shops"),
    [
        (sites(), f"{HEADER}3,EU,gold,4,\n"),
        (sites("{site: leeds}"), "id,region,tier,ms\n1,Leeds,a,4\n2,York,a,4\n3,Bath,a,4\n"),
        (HUBS, "id,hub\n001,est\n012,est\n100,north\n"),
        (
            HUBS + '  "sales/{hub}": {for_each: shops.csv, publishers: ["shop-{id}"], subscribers: [hub-west-a]}\n',
            "id,hub\n001,North\n012,West\n100,North\n",
        ),
    ],
    ids=["another site", "the selector may be wrong", "two brokers fit", "part of a topic"],
)
def test_fix_leaves_a_repair_that_is_a_guess(topology, shops):
    assert len(checked(topology, shops).findings) == 1
    run("fix", "topology.yaml")
    assert Path("shops.csv").read_text() == shops


def test_a_selector_with_capitals_keeps_its_own_finding():
    (finding,) = checked(sites("{site: EU}"), HEADER).findings
    assert (finding.code, finding.file, finding.help) == ("MOM104", "topology.yaml", "did you mean `{site: eu}`?")

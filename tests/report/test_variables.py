"""A verdict grows with the file and not with the estate, its counts are true, and it names a row by its topic."""

import json

import pytest

import momlint
from momlint.findings.guarantees import Variables
from momlint.findings.settings import Setting, SettingScope
from momlint.report import render
from momlint.report.settings import SettingJoiner
from tests.support import repositories
from tests.support.promises import VANS
from tests.support.verdicts import items_under


@pytest.mark.slow
def test_ten_times_the_brokers_get_the_same_settings_and_json_keeps_each():
    small, large = (momlint.check_text(VANS.replace("COUNT", count), engine="graph") for count in ("03", "30"))
    few, many = (items_under("You must set", render("text", report).text) for report in (small, large))
    assert [line for line in few if "{v}" in line] == [line for line in many if "{v}" in line]
    assert len(few) == len(many)
    assert any("`jetstream.domain=van-{r}-{v}`" in line for line in many)
    assert any("`{R}` is `{r}` in capitals." in line for line in many)
    records = json.loads(render("json", large).text)["verdict"]["settings"]
    assert sum(record["name"] == "jetstream.domain" for record in records) == 60


def joined(values, *pairs):
    """Join a setting for each pair of a value and a broker, beside one variable with some `values`."""
    settings = [Setting(SettingScope("broker", (broker,)), "key", value, None, "") for value, broker in pairs]
    found = SettingJoiner([Variables(("n",), tuple((value,) for value in values))]).joined(settings)
    return found and [(each.setting.value, *each.setting.where.names, each.share) for each in found]


def test_a_value_may_have_several_words():
    regions = "eu-west", "eu", "us-east"
    assert joined(regions, *((f"to-{name}", f"hub-{name}") for name in regions)) == [("to-{n}", "hub-{n}", "")]


def test_a_line_for_some_of_the_values_says_so():
    assert joined("123456", *((f"id-{n}", f"shop{n}") for n in "1234")) == [
        ("id-{n}", "shop{n}", "only 4 of the 6 values of `{n}`")
    ]


@pytest.mark.parametrize(
    "pairs",
    [[("1", "shop-1"), ("2", "shop-2")], [("to-2", "shop-1"), ("to-1", "shop-2")]],
    ids=["an amount is no variable", "each has the value of the other"],
)
def test_settings_that_differ_otherwise_stay_apart(pairs):
    assert joined("12", *pairs) is None


def lossy(brokers, links, subscribers):
    entry = f"t: {{publishers: [hub], subscribers: {subscribers}, durable: true}}"
    text = f"momlint: 1\nrouting: {{protocol: relay}}\nbrokers: {brokers}\nlinks: {links}\ntopics: {{{entry}}}\n"
    return render("text", momlint.check_text(text, engine="graph")).text


@pytest.mark.slow
def test_a_count_is_true_or_says_that_it_was_cut_short():
    expanded = lossy('{hub: {}, "s{n}": {for_each: {n: 1..210}}}', '[{from: hub, to: "s*", durable: false}]', '["s*"]')
    assert "for 210 of 210 matches" in expanded
    assert "cut short" not in expanded
    shops = [f"s{number}" for number in range(210)]
    links = [{"from": "hub", "to": shop, "durable": False} for shop in shops]
    written = lossy(json.dumps(["hub", *shops]), json.dumps(links), json.dumps(shops))
    assert "The count of MOM820 may be cut short" in written


def test_clusters_without_a_product_leave_no_hole_in_the_summary():
    text = 'momlint: 1\nbrokers: {"a-{n}": {for_each: {n: 1..2}, cluster: a}}\n'
    assert "Checked 1 cluster (2 brokers)" in render("text", momlint.check_text(text)).text


ROWS = {
    "topics.csv": "topic,source,owner\nsales/#,shop-1,tills\nsales/#,shop-2,tills\n",
    "topology.yaml": """\
momlint: 1
routing: {product: mosquitto}
brokers: [shop-1, shop-2, hq]
links: [{from: shop-1, to: hq}, {from: shop-2, to: hq, topics: ["stock/#"]}]
topics:
  "{topic}": {for_each: topics.csv, publishers: ["{source}"], subscribers: [hq], tags: ["{owner}"]}
""",
}


@pytest.mark.usefixtures("repository")
@pytest.mark.parametrize("name", ["text", "concise", "markdown", "github"])
def test_a_row_is_named_by_its_topic(name):
    repositories.write(ROWS)
    report = repositories.check()
    assert [entry.topic for entry in report.verdict.requirements] == ["sales/#", "sales/# for sales/# shop-2 tills"]
    text = render(name, report).text
    assert "shop-2 tills" not in text
    assert "sales" in text


@pytest.mark.usefixtures("repository")
def test_the_name_of_a_row_changes_no_fingerprint():
    repositories.write(ROWS)
    report = repositories.check()
    named = json.loads(render("gitlab", report).text)
    report.proof.requirements = tuple(entry._replace(row=None) for entry in report.proof.requirements)
    with_cells = json.loads(render("gitlab", report).text)
    assert named != with_cells
    assert [issue["fingerprint"] for issue in named] == [issue["fingerprint"] for issue in with_cells]

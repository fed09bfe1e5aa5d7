"""Checks that one mistake in an entry that stands for many things prints one finding, with a complete count."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.support.repositories import run

#: More than the limits on the findings and explained messages of a topology without selectors.
SHOPS = 210
MISSPELT_FILTER = f"""\
momlint: 1
brokers:
  hub:
  "shop-{{n}}": {{for_each: {{n: 001..{SHOPS}}}}}
routing: {{protocol: relay}}
links:
  - {{from: hub, to: "shop-{{n}}", topics: [{{filter: "order/{{n}}/#"}}]}}
topics:
  "orders/{{n}}/#": {{for_each: "shop-{{n}}", publishers: [hub], subscribers: ["shop-{{n}}"]}}
"""
ONE_UPLINK = """\
momlint: 1
brokers: {hub: , "shop-{n}": {for_each: {n: 1..9}}}
links: [["shop-*", hub]]
topics: {prices: {publishers: [hub], subscribers: ["shop-*"]}}
failures: {tolerate: single-link}
"""
SLOW_UPLINKS = """\
momlint: 1
brokers: {hq: , hub: , "shop-{n}": {for_each: {n: 1..9}}}
links: [[hq, hub], ["shop-*", hub]]
topics: {"prices/{n}": {for_each: "shop-{n}", publishers: [hq], subscribers: ["shop-{n}"], max_hops: 1}}
"""
DETOUR_ROW = """\
momlint: 1
brokers: {hq: , hub: , "shop-{n}": {for_each: {n: 1..8}}}
links: [[hq, hub], ["shop-*", hub], {between: ["shop-*", hq], cost: 5}]
routing:
  tables:
    hq: {"shop-*": ["shop-*"]}
"""
SHORT_RING = """\
momlint: 1
brokers: [a, b, c, d]
routing: {protocol: relay}
links:
  - {from: a, to: b, max_hops: 2}
  - {from: b, to: c, max_hops: 2}
  - {from: c, to: d, max_hops: 2}
  - {from: d, to: a, max_hops: 2}
topics: {news: {publishers: ["*"], subscribers: ["*"]}}
"""


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def output(text: str, format_: str, code: str) -> str:
    Path("t.yaml").write_text(text)
    return run("check", "t.yaml", "--select", code, "--format", format_)[1]


@pytest.mark.parametrize(
    ("text", "code", "number", "extent"),
    [
        (SLOW_UPLINKS, "MOM602", 9, "for 9 of 9 matches, such as "),
        (DETOUR_ROW, "MOM305", 8, "for 8 destinations, such as "),
    ],
    ids=["repeated-topic", "wildcard-row"],
)
def test_one_entry_prints_one_finding_and_json_keeps_each(text: str, code: str, number: int, extent: str) -> None:
    assert len(json.loads(output(text, "json", code))["findings"]) == number
    for format_, heading in (("text", f"[{code}]"), ("github", f"title={code}"), ("markdown", f"| {code} ")):
        shown = output(text, format_, code)
        assert shown.count(heading) - shown.count("its failure breaks the requirement") == 1
        assert extent in shown
        assert f"{number - 1} more findings not shown" in shown
        assert len(shown.splitlines()) < 30


@pytest.mark.parametrize(
    ("text", "code", "number"),
    [(ONE_UPLINK, "MOM502", 9), pytest.param(MISSPELT_FILTER, "MOM803", SHOPS, marks=pytest.mark.slow)],
    ids=["tolerate", "selector"],
)
@pytest.mark.sample(1)
def test_one_cause_prints_one_finding_and_counts_all(text: str, code: str, number: int) -> None:
    assert len(json.loads(output(text, "json", code))["findings"]) == number
    for format_ in ("text", "github", "markdown"):
        assert output(text, format_, code).count(f"{number - 1} more findings ({code} ") == 1


def test_a_single_finding_names_its_match() -> None:
    text = MISSPELT_FILTER.replace(str(SHOPS), "003").replace(
        '"order/{n}/#"}', '"orders/{n}/#"}, {filter: "orders/001/#"}'
    )
    assert "found: for `shop-001`, one of 3 matches\n" in output(text, "text", "MOM805")


def test_the_text_folds_a_mistake_that_several_entries_repeat() -> None:
    shown = output(SHORT_RING, "text", "MOM803")
    assert shown.count("[MOM803]") == 1
    assert "at lines 5, 6, 7 and 8; 3 more findings not shown" in shown
    assert output(SHORT_RING, "github", "MOM803").count("::error") == 4


@pytest.mark.slow
def test_a_topology_without_selectors_counts_the_findings_that_it_omits() -> None:
    shops = [f"shop-{number}" for number in range(103)]
    document = {
        "momlint": 1,
        "brokers": ["hub", *shops],
        "routing": {"protocol": "relay"},
        "links": [{"from": "hub", "to": shop, "topics": [{"filter": "stock"}]} for shop in shops],
        "topics": {"prices": {"publishers": ["hub"], "subscribers": shops}},
    }
    findings = json.loads(output(json.dumps(document, indent=1), "json", "MOM803"))["findings"]
    assert len(findings) == 100
    assert findings[-1]["help"].endswith("3 more findings of this kind are omitted")

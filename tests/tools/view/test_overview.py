"""Test the overview of a large estate, as SVG and in headless Chromium."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from xml.etree import ElementTree

import pytest

from momlint.checking import Options
from momlint.tools.view import routed
from momlint.tools.view.gathering import PageContent, gather
from momlint.tools.view.image import svg
from momlint.tools.view.page import page
from tests.support.paths import CHECKOUT
from tests.tools.view.browsers import Browser, find, needed, open_browser, text
from tests.tools.view.legibility import FLAWS
from tests.tools.view.topologies import mesh

pytestmark = pytest.mark.slow

STORES = """momlint: 1
brokers:
  hq:
  "hub-{i}": {for_each: {i: 1..8}}
  "store-{id}": {for_each: stores.csv, transit: false}
links:
  - {between: [hq, "hub-*"], latency_ms: 5}
  - {for_each: stores.csv, between: ["store-{id}", "hub-{main}"], latency_ms: 1}
  - {for_each: stores.csv, between: ["store-{id}", "hub-{backup}"], latency_ms: "{ms}"}
routing: {metric: latency}
topics:
  prices: {publishers: [hq], subscribers: ["store-*"], max_latency_ms: 60}
failures: {tolerate: {brokers: 1, among: ["hub-*"]}}
"""
PLANTS = """momlint: 1
brokers:
  "plant-{p}": {for_each: {p: [east, far-west]}}
  "line-{p}-{n}": {for_each: {p: [east, far-west], n: 1..11}}
routing: {protocol: relay}
links: [{from: "line-{p}-{n}", to: "plant-{p}", topics: ["data/{n}/#"]}]
topics:
  "data/1/#": {publishers: [line-east-1], subscribers: [plant-east]}
"""
ROUTERS = (CHECKOUT / "examples" / "topologies" / "estates" / "routers.yaml").read_text()


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    needed()
    browser = open_browser(1400, 900)
    yield browser
    log = browser.get_log("browser")
    browser.quit()
    assert log == []


def gathered(folder: Path, topology: str) -> PageContent:
    rows = [f"{number},{number % 8 + 1},{(number + 1) % 8 + 1},{number + 2}" for number in range(48)]
    (folder / "stores.csv").write_text("\n".join(["id,main,backup,ms", *rows]))
    (folder / "topology.yaml").write_text(topology)
    return gather([str(folder / "topology.yaml")], Options(engine="graph"))


def labels(folder: Path, topology: str) -> set[str | None]:
    image = ElementTree.fromstring(svg(gathered(folder, topology).pictures[0]))
    legend = {node.text for node in image.findall(".//{*}g[@class='legend']/{*}text")}
    return {node.text for node in image.findall(".//{*}text")} - legend


def show(browser: Browser, folder: Path, topology: str) -> None:
    (folder / "page.html").write_text(page(gathered(folder, topology), "test"), encoding="utf-8")
    browser.get((folder / "page.html").as_uri())
    assert browser.execute_script(FLAWS) == []


def assert_readable(browser: Browser) -> None:
    """Check a picture that the page's script has arranged. It may be taller, and a link may pass behind a box."""
    assert [flaw for flaw in browser.execute_script(FLAWS) if not flaw.startswith(("a link", "the frame"))] == []


def test_a_spreadsheet_is_one_box(tmp_path: Path) -> None:
    boxes = {"hq", "hub-*", "8 brokers", "store-*", "48 brokers"}
    lines = {"1 link per hub", "5 ms", "2 links per store", "12 links per hub", "1–49 ms"}
    assert labels(tmp_path, STORES) == boxes | lines | {"publishes prices", "subscribe to prices"}


def test_a_first_variable_with_few_values_has_a_box_for_each(tmp_path: Path) -> None:
    boxes = {"plant-east", "plant-far-west", "line-east-*", "line-far-west-*", "11 brokers"}
    boxes |= {"subscribes to data/1/#", "1 of 11 publishes data/1/#"}
    assert labels(tmp_path, PLANTS) == boxes | {"1 link per line-east", "1 link per line-far-west", "data/…/#"}


def test_an_error_takes_its_brokers_out_of_their_boxes(tmp_path: Path) -> None:
    assert {"store-47", "hub-8", "hub-1", "47 of 48 brokers"} <= labels(tmp_path, STORES.replace("ms: 60", "ms: 53"))


def test_a_backbone_from_one_entry_shows_every_broker(tmp_path: Path) -> None:
    links = [[f"n{number}", f"n{number % 24 + 1}"] for number in range(1, 25)]
    topology = {"momlint": 1, "brokers": {"n{i}": {"for_each": {"i": "1..24"}}}, "links": links}
    assert labels(tmp_path, json.dumps(topology)) == {tail for tail, _ in links}


def test_listed_brokers_share_a_box_by_their_first_word(tmp_path: Path) -> None:
    links = [[f"leaf-{number}", f"hub-{number % 12}"] for number in range(60)]
    brokers = [*sorted({name for link in links for name in link}), "leaf-99"]
    topics = {"t": {"publishers": ["leaf-0"], "subscribers": ["hub-0"]}}
    drawn = labels(tmp_path, json.dumps({"momlint": 1, "brokers": brokers, "links": links, "topics": topics}))
    boxes = {"hub-…", "12 brokers", "1 of 12 subscribes to t", "leaf-…", "61 brokers", "1 of 61 publishes t"}
    assert drawn == boxes | {"5 links per hub", "1 link per leaf (60 of 61)"}


@pytest.mark.parametrize(
    "topology",
    [
        pytest.param(STORES.replace("ms: 60", "ms: 53"), id="late"),
        pytest.param(PLANTS.replace("data/{n}", "date/{n}"), id="lost"),
        pytest.param(ROUTERS, id="routers", marks=pytest.mark.release),
    ],
)
def test_the_opening_picture_is_readable(browser: Browser, tmp_path: Path, topology: str) -> None:
    show(browser, tmp_path, topology)
    assert len(find(browser, ".broker")) < 13


def test_a_backbone_of_fifty_is_readable(browser: Browser, tmp_path: Path) -> None:
    show(browser, tmp_path, mesh(tmp_path, 0, bridged=False).read_text())
    assert len(find(browser, ".broker")) == 50


def test_clicks_open_a_box_down_to_its_brokers(browser: Browser, tmp_path: Path) -> None:
    show(browser, tmp_path, STORES)
    find(browser, ".broker")[-1].click()
    assert text(browser, ".broker text").endswith("store-0 to store-39 40 brokers store-40 to store-47 8 brokers")
    assert "2 links per store" in text(browser, ".cable text")
    find(browser, ".broker")[-1].click()
    assert_readable(browser)
    find(browser, ".broker")[-1].click()
    assert text(browser, "#detail h3") == "Broker store-47"
    for _ in range(2):
        find(browser, "#close")[0].click()
    assert len(find(browser, ".broker")) == 3


@pytest.mark.parametrize("most_failures", [0, 100])
def test_a_cell_draws_its_worst_failure(
    browser: Browser, tmp_path: Path, monkeypatch: pytest.MonkeyPatch, most_failures: int
) -> None:
    monkeypatch.setattr(routed, "MAX_PROMISED", most_failures)
    show(browser, tmp_path, STORES)
    normal, worst = find(browser, "#case-table button")
    assert (normal.text, worst.text) == ("holds\n6 of 60 ms", "holds\n54 of 60 ms\nhub-8 failed")
    worst.click()
    assert text(browser, ".broker.on text:not(.role)") == "hq hub-1 store-47"
    assert text(browser, ".broker.failed text") == "hub-8"
    assert_readable(browser)


def test_a_large_table_has_pages_and_starts_with_what_fails(browser: Browser, tmp_path: Path) -> None:
    topic = '  "t{id}": {publishers: [hq], subscribers: ["store-{id}"], max_latency_ms: 53}\n'
    colours = {f"c{number}": [f"hub-{number}"] for number in range(1, 9)}
    show(browser, tmp_path, f"{STORES.partition('  prices')[0]}{topic}colours: {json.dumps(colours)}\n")
    assert text(browser, "#cases output") == "1–25 of 48 1–8 of 9"
    assert text(browser, "#case-table thead").startswith("Topic c8")
    assert find(browser, "#case-table button")[0].text == "fails\n54 of 53 ms"
    find(browser, "#case-topics button")[1].click()
    assert len(find(browser, "#case-table tbody tr")) == 23
    find(browser, "#case-colours input")[0].send_keys("c7")
    find(browser, "#case-topics input")[0].send_keys("t14")
    assert text(browser, "#case-table").split() == ["Topic", "c7", "t14", "holds", "21", "of", "53", "ms"]

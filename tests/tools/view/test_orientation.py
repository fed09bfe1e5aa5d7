"""Test that a picture keeps its reader oriented: stable positions, plain links, own labels and a true legend."""

from __future__ import annotations

import math
import re
from collections.abc import Iterator
from itertools import pairwise
from pathlib import Path
from xml.etree import ElementTree

import pytest

from momlint.checking import Options
from momlint.tools.view.connectors import Board, Request, points_of
from momlint.tools.view.diagram import Picture
from momlint.tools.view.gathering import gather
from momlint.tools.view.image import svg
from momlint.tools.view.page import page
from momlint.tools.view.sheets import Sheet
from tests.support.commands import Run
from tests.tools.view.browsers import Browser, choose, find, needed, open_browser
from tests.tools.view.estates import ESTATES, write_estate

KAFKA = """momlint: 1
routing: {product: kafka}
brokers: [shop, lake, archive]
links:
  - {from: shop, to: lake, topics: [{filter: "clicks.raw", deny: true}, "clicks*"]}
  - {from: shop, to: archive, kind: identity}
topics:
  clicks: {publishers: [shop], subscribers: [archive]}
"""
SHOPS = """momlint: 1
routing: {protocol: relay}
brokers:
  hq:
  "hub-{r}-{i}": {for_each: {r: [north, south, east, west], i: [a, b]}}
  "shop-{r}-{n}": {for_each: {r: [north, south, east, west], n: 1..5}}
links:
  - [hq, "hub-*"]
  - {between: ["shop-{r}-*", "hub-{r}-a"], alternatives: {"hub-{r}-a": ["hub-{r}-b"]}}
topics:
  "sales/#": {publishers: ["shop-*"], subscribers: [hq]}
failures: {tolerate: {brokers: 1, among: ["hub-*"]}}
"""
#: Return the centre of each box, by its brokers.
POSITIONS = """
const { brokers } = momlint.now().estate;
return Object.fromEntries([...document.querySelectorAll("#drawing .broker")].map((node) => {
  const { x, y, members } = brokers[node.dataset.broker];
  return [members.join(), [x, y]];
}));
"""
#: Return the colours and dashes of the legend's strokes, and those of the picture's links and boxes.
STROKES = """
const looks = (selector) => [...document.querySelectorAll(selector)]
  .map((node) => getComputedStyle(node)).map((style) => `${style.stroke} ${style.strokeDasharray}`);
return [...arguments].map(looks);
"""
AMBER = "rgb(183, 128, 10) none"


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    needed()
    browser = open_browser(1400, 900)
    yield browser
    log = browser.get_log("browser")
    browser.quit()
    assert log == []


def picture_of(folder: Path, topology: str) -> Picture:
    (folder / "topology.yaml").write_text(topology)
    return gather([str(folder / "topology.yaml")], Options(engine="graph")).pictures[0]


def centres(sheet: Sheet) -> dict[tuple[int, ...], tuple[float, float]]:
    return {tuple(box.members): (box.x, box.y) for box in sheet.boxes}


def sharpest_turn(path: str) -> float:
    """Return the largest angle between two steps of a path, in degrees."""
    angles = [math.atan2(y - last_y, x - last_x) for (last_x, last_y), (x, y) in pairwise(points_of(path))]
    return max((abs(math.degrees(math.remainder(b - a, math.tau))) for a, b in pairwise(angles)), default=0)


@pytest.mark.slow
def test_a_kafka_link_shows_only_its_written_filters(tmp_path: Path) -> None:
    to_lake, to_archive = picture_of(tmp_path, KAFKA).links
    assert (to_lake.filters, to_archive.filters) == (("not clicks.raw", "clicks* → shop.clicks*"), ())
    assert to_lake.about.startswith("forwards not clicks.raw; clicks*")


@pytest.mark.slow
def test_a_bridge_and_its_standby_end_at_different_boxes(tmp_path: Path) -> None:
    picture = picture_of(tmp_path, SHOPS)
    assert picture.broker_sets
    for box in picture.boxes:
        names = [picture.brokers[member].id for member in box.members]
        assert len({name.endswith("-b") for name in names}) == 1
    assert not any("{" in brokers.name for brokers in picture.broker_sets)
    assert {"hub-*-a", "hub-*-b", "shop-*"} <= {brokers.name for brokers in picture.broker_sets}


@pytest.mark.slow
@pytest.mark.parametrize("name", ESTATES)
@pytest.mark.sample(1)
def test_a_case_keeps_the_boxes_that_stay_and_no_link_has_a_corner(tmp_path: Path, name: str) -> None:
    (picture,) = gather([write_estate(tmp_path, name, has_mistake=True)], Options(engine="graph")).pictures
    opening = centres(picture)
    assert picture.case_sheets
    for sheet in picture.case_sheets.values():
        assert all(opening.get(members, centre) == centre for members, centre in centres(sheet).items())
    for sheet in (picture, *picture.case_sheets.values()):
        assert all(sharpest_turn(connector.path) < 30 for connector in sheet.connectors if connector.label)


def test_a_link_avoids_a_box_and_the_border_of_a_frame() -> None:
    boxes = [(0, 90, 40, 20), (400, 90, 40, 20)]
    bounds = (-50, -150, 600, 500)
    assert Board(boxes, [], bounds).best(Request(0, 1, (60, 20))).wire == ("M40 100L400 100", (190, 90, 60, 20))
    for board in (Board([*boxes, (200, 90, 40, 20)], [], bounds), Board(boxes, [(100, 100, 240, 80)], bounds)):
        choice = board.best(Request(0, 1, None))
        assert choice.is_clear
        assert all(abs(y - 100) > 12 for x, y in points_of(choice.wire.path) if 200 <= x <= 240)


@pytest.mark.slow
def test_a_scenario_in_the_page_keeps_the_boxes_that_stay(browser: Browser, tmp_path: Path) -> None:
    content = gather([write_estate(tmp_path, "retail", has_mistake=False)], Options(engine="graph"))
    (tmp_path / "page.html").write_text(page(content, "retail"), encoding="utf-8")
    browser.get((tmp_path / "page.html").as_uri())
    before = browser.execute_script(POSITIONS)
    choose(browser, "state", find(browser, "#state option")[1].text)
    choose(browser, "from", "hq")
    choose(browser, "to", "store-boston")
    after = browser.execute_script(POSITIONS)
    staying = before.keys() & after.keys()
    assert 3 < len(staying) < len(before)
    assert all(before[box] == after[box] for box in staying)
    assert len(find(browser, ".cable.forth, .cable.back")) == 3


@pytest.mark.slow
@pytest.mark.parametrize("name", ESTATES)
@pytest.mark.sample(1)
def test_the_legend_agrees_with_the_picture(browser: Browser, tmp_path: Path, name: str) -> None:
    content = gather([write_estate(tmp_path, name, has_mistake=True)], Options(engine="graph"))
    outputs = [
        ("case.svg", svg(content.pictures[0]), ".legend .link:not(.standby)", "g:not(.legend) > :is(.link, .outline)"),
        ("case.html", page(content, name), "#keys .stroke", "#drawing :is(.link, .outline)"),
    ]
    for file, text, in_legend, in_picture in outputs:
        (tmp_path / file).write_text(text, encoding="utf-8")
        browser.get((tmp_path / file).as_uri())
        explained, drawn = browser.execute_script(STROKES, in_legend, in_picture)
        assert set(explained) <= set(drawn)
        assert (AMBER in explained) == (AMBER in drawn)


@pytest.mark.slow
@pytest.mark.parametrize(("source", "dest"), [("oslo", "bern"), ("bern", "oslo")])
def test_a_path_shows_its_publisher_and_its_direction(run: Run, tmp_path: Path, source: str, dest: str) -> None:
    (tmp_path / "topology.yaml").write_text("momlint: 1\nbrokers: [oslo, bern]\nlinks: [[oslo, bern]]\n")
    image = ElementTree.fromstring(run("view", str(tmp_path), "--svg", "--from", source, "--to", dest).out)
    across = {node.text: float(node.attrib["x"]) for node in image.iterfind(".//{*}text")}
    (link,) = (node for node in image.iterfind(".//{*}path") if node.find("{*}title") is not None)
    (badge,) = (node for node in image.iterfind(".//{*}use") if node.get("class") == "badge start")
    ends = [float(number) for number in re.findall(r"[\d.]+", link.attrib["d"])[::2]]
    assert ("marker-end" in link.attrib) != ("marker-start" in link.attrib)
    arrow = ends[-1] if "marker-end" in link.attrib else ends[0]
    assert abs(arrow - across[dest]) < abs(arrow - across[source])
    assert abs(float(badge.attrib["x"]) - across[source]) < abs(float(badge.attrib["x"]) - across[dest])
    assert {"publisher", "path"} <= across.keys()

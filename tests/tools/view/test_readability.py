"""Measure diagrams and follow typed topics in headless Chromium."""

from __future__ import annotations

import itertools
from collections.abc import Iterator
from pathlib import Path

import pytest
from paho.mqtt.client import topic_matches_sub

from momlint.checking import Options
from momlint.tools.view.gathering import gather
from momlint.tools.view.page import page
from tests.support.budget import seeds
from tests.tools.view.browsers import Browser, choose, find, links, needed, open_browser, text
from tests.tools.view.topologies import mesh, ring

pytestmark = pytest.mark.slow

#: Return the overlapping labels, and the links that enter a broker other than their own two.
COLLISIONS = """
const all = (selector) => [...document.querySelectorAll(selector)];
const overlap = (a, b) => a.x < b.x + b.width && b.x < a.x + a.width && a.y < b.y + b.height && b.y < a.y + a.height;
const labels = all("#drawing text").map((node) => [node.textContent, node.getBoundingClientRect()]);
const boxes = all(".broker").map((node) => [Number(node.dataset.broker), node.getBBox()]);
const found = new Set();
labels.forEach(([a, one], i) => labels.slice(0, i).forEach(([b, other]) => overlap(one, other) && found.add(a + b)));
for (const path of all(".link")) {
  const { id, tail, head } = momlint.now().estate.links[path.parentNode.dataset.link];
  for (let at = path.getTotalLength(); at > 0; at -= 6) {
    const { x, y } = path.getPointAtLength(at);
    for (const [broker, box] of boxes) {
      if (broker !== tail && broker !== head && overlap({ x, y, width: 0, height: 0 }, box)) {
        found.add(`${id} crosses ${broker}`);
      }
    }
  }
}
return [labels.filter(([name, box]) => name.length === 20 && box.width > 0).length, all(".link").length, [...found]];
"""


@pytest.fixture(scope="module")
def browser() -> Iterator[Browser]:
    needed()
    browser = open_browser()
    yield browser
    log = browser.get_log("browser")
    browser.quit()
    assert log == []


def show(browser: Browser, files: list[str]) -> None:
    file = Path(files[0]).with_suffix(".html")
    file.write_text(page(gather(files, Options(engine="graph")), "test"), encoding="utf-8")
    browser.get(file.as_uri())


@pytest.mark.parametrize("bridged", [False, True])
@pytest.mark.parametrize("seed", seeds(2))
def test_fifty_long_names_have_no_collisions(browser: Browser, tmp_path: Path, seed: int, bridged: bool) -> None:
    show(browser, [str(mesh(tmp_path, seed, bridged=bridged))])
    assert browser.execute_script(COLLISIONS) == [50, 68, []]


def test_a_loop_is_red_before_and_after_a_click(browser: Browser, tmp_path: Path) -> None:
    def red() -> list[bool]:
        return [link.value_of_css_property("stroke") == "rgb(220, 38, 38)" for link in find(browser, ".link")]

    show(browser, ring(tmp_path))
    assert red() == [False, True, True, True, False]
    find(browser, "#findings button")[0].click()
    assert red() == [False, True, True, True, False]
    assert all("#head" in link.value_of_css_property("marker-end") for link in find(browser, ".link"))
    assert text(browser, "#findings .at")[1:].startswith("/mosquitto.conf:")
    assert "(external)" in text(browser, ".external text")


def test_a_typed_topic_is_followed_through_a_remapping(browser: Browser, tmp_path: Path) -> None:
    show(browser, ring(tmp_path))
    (field,) = find(browser, "#typed")
    field.send_keys("cpu/lo")
    assert links(browser, "carries") == {0}
    field.send_keys("ad")
    assert links(browser, "carries") == {0, 2}
    assert text(browser, "#flow") == "From a, it reaches b and c as a/cpu/load."
    choose(browser, "from", "b")
    assert text(browser, "#flow") == "No link forwards this topic."
    field.clear()
    field.send_keys("alarm/fire")
    assert links(browser, "loops") == {1, 2, 3}


def test_a_typed_topic_follows_its_route(browser: Browser, tmp_path: Path) -> None:
    file = tmp_path / "line.yaml"
    file.write_text(
        "momlint: 1\nbrokers: {a: , b: , c: }\nlinks: [{between: [a, b]}, {between: [b, c]}]\n"
        "topics: {t: {publishers: [b], subscribers: [c]}}\nrouting: {protocol: shortest-path}\n"
    )
    show(browser, [str(file)])
    find(browser, "#typed")[0].send_keys("t")
    assert links(browser, "carries") == {1}


@pytest.mark.parametrize("remap", ["", ", add: x-"], ids=["levels", "characters"])
def test_typed_topics_match_filters_as_in_paho(browser: Browser, tmp_path: Path, remap: str) -> None:
    filters = ["#", "a/#", "+/b", "a/+/ab", "+", "b/a", "$s/#"]
    lines = ["momlint: 1", "brokers: {a: , b: }", "routing: {protocol: relay, syntax: mqtt}", "links:"]
    for n, pattern in enumerate(filters):
        lines.append(f"  - {{id: l{n}, from: a, to: b, topics: [{{filter: '{pattern}'{remap}}}]}}")
    file = tmp_path / "filters.yaml"
    file.write_text("\n".join(lines))
    show(browser, [str(file)])
    topics = ["/".join(levels) for n in (1, 2, 3) for levels in itertools.product(["a", "b", "ab", "$s"], repeat=n)]
    found = browser.execute_script(
        """return arguments[0].map((value) => {
          Object.assign(momlint.$("typed"), { value }).dispatchEvent(new Event("input"));
          return [...document.querySelectorAll(".carries")].map((one) => Number(one.dataset.link));
        });""",
        topics,
    )
    assert found == [[n for n, pattern in enumerate(filters) if topic_matches_sub(pattern, topic)] for topic in topics]

"""Test that a diagram shows what a design is for, and all that a failure affects."""

from pathlib import Path
from xml.etree import ElementTree

import pytest

from tests.tools.view.browsers import find, needed, open_browser, text
from tests.tools.view.legibility import FLAWS

pytestmark = pytest.mark.slow

FLEET = """\
momlint: 1
routing: {protocol: relay}
brokers:
  hq:
  "hub-{r}": {for_each: {r: [eu, us]}}
  "shop-{r}-{n}": {for_each: {r: [eu, us], n: 1..12}}
links:
  - [hq, "hub-*"]
  - ["shop-{r}-*", "hub-{r}"]
topics:
  "sales/#": {publishers: ["shop-*"], subscribers: [hq]}
  "till/{n}": {publishers: [hq], subscribers: ["shop-eu-{n}"]}
"""
TOLERATE = 'failures: {tolerate: {brokers: 1, among: ["hub-*"]}}\n'
MIRRORS = """\
momlint: 1
routing: {product: kafka}
brokers: [east, west]
links: [{between: [east, west], topics: [orders]}]
topics:
  orders: {publishers: [east, west], subscribers: [east, west], arrives_as: "*orders"}
failures: {takeover: {east: [west]}, tolerate: {brokers: 1, among: [east]}}
"""


@pytest.fixture
def draw(run, tmp_path, monkeypatch):
    """Return a function that draws a topology, and gives the texts of the SVG's elements with a class."""
    monkeypatch.chdir(tmp_path)

    def drawn(topology, *arguments):
        Path("topology.yaml").write_text(topology, encoding="utf-8")
        code, out, err = run("view", "-q", "--svg", "topology.yaml", *arguments)
        assert (code, err) == (0, "")
        image = ElementTree.fromstring(out)

        def texts(name):
            nodes = (node for node in image.iter() if name in node.get("class", "").split())
            return [" / ".join(line.text for line in node.iter("{http://www.w3.org/2000/svg}text")) for node in nodes]

        return texts

    return drawn


@pytest.mark.parametrize("routing", ["routing: {protocol: relay}\n", ""], ids=["bridged", "routed"])
@pytest.mark.sample(1)
def test_fail_marks_every_broker_that_it_cuts_off(draw, routing):
    texts = draw(FLEET.replace("routing: {protocol: relay}\n", routing).replace("/#", ""), "--fail", "hub-eu")
    assert texts("tag") == ["12 cut off"]
    assert " ".join(texts("caption")).startswith("Failed: hub-eu. Cut off: 12 brokers and 24 routes.")


def test_fail_refuses_what_trace_refuses(run, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    Path("topology.yaml").write_text(MIRRORS, encoding="utf-8")
    traced = run("trace", "topology.yaml", "--from", "east", "--topic", "orders", "--fail", "eats")
    viewed = run("view", "-q", "topology.yaml", "--fail", "eats")
    assert (viewed.code, viewed.err) == (2, traced.err)


def test_each_forbidden_delivery_is_marked(draw):
    texts = draw(
        "momlint: 1\nrouting: {product: mosquitto}\nbrokers: [hq, bank, press, partner]\n"
        "links: [[hq, bank], [hq, press], [hq, partner]]\n"
        "topics: {salaries: {publishers: [hq], subscribers: [bank], never: [press, partner]}}\n"
    )
    assert texts("tag") == ["wrongly reached"] * 2
    assert {"press", "partner"} <= {lines.partition(" / ")[0] for lines in texts("fault")}


def test_a_sound_design_shows_its_roles_and_the_name_of_each_copy(draw):
    texts = draw(MIRRORS)
    assert texts("broker") == [
        "east / Kafka broker / publishes orders / subscribes to *orders / clients fail over to west",
        "west / Kafka broker / publishes orders / subscribes to *orders / standby for east",
    ]
    assert texts("filters") == ["1 / 2"]
    assert texts("legend") == [
        "topic × replicas",
        "mirror",
        "client failover",
        "1 / orders → east.orders",
        "2 / orders → west.orders",
    ]
    assert texts("tag") == []


def test_a_shovel_and_a_federation_link_differ(draw):
    texts = draw(
        "momlint: 1\nrouting: {product: rabbitmq}\nbrokers: [a, b, c]\n"
        "links: [{from: a, to: b, kind: shovel}, {from: a, to: c, kind: federation}]\n"
    )
    assert texts("filters") == ["shovel / federation"]


@pytest.fixture
def show(run, tmp_path, monkeypatch):
    needed()
    monkeypatch.chdir(tmp_path)
    browser = open_browser(1400, 900)

    def shown(topology, *arguments):
        Path("topology.yaml").write_text(topology, encoding="utf-8")
        assert run("view", "-q", "topology.yaml", "-o", "page.html", *arguments).code == 0
        browser.get((tmp_path / "page.html").as_uri())
        return browser

    yield shown
    log = browser.get_log("browser")
    browser.quit()
    assert log == []


def test_the_page_counts_each_stack_and_states_each_thing_once(show):
    browser = show(FLEET + TOLERATE)
    assert sorted(tag.text for tag in find(browser, "#drawing .tag")) == ["11 cut off", "cut off"]
    assert "11 of 12 brokers" in text(browser, "#drawing .broker.fault")
    assert "shop-us" not in text(browser, "#drawing .broker.fault")
    assert "Cut off: 12 brokers and 24 routes. For example," in text(browser, "#failed")
    assert browser.execute_script(FLAWS) == []
    assert text(browser, "body").count("fails, hq no longer gets") == 1

    assert [card.text for card in find(browser, "#requirements button > code")] == ["sales/#", "till/…"]
    assert "12 topics fail" in text(browser, "#requirements")
    assert [row.text for row in find(browser, "#case-table tbody th")][1:4] == ["till/1", "till/2", "till/3"]
    find(browser, "#find-requirement")[0].send_keys("till/7")
    assert [card.text for card in find(browser, "#requirements button > code")] == ["till/7"]

    browser = show(FLEET, "--fail", "hub-us")
    assert text(browser, "#drawing .tag") == "12 cut off"

    browser = show(MIRRORS)
    assert "Proved: 1 topic is delivered in normal operation, and if east is lost." in text(browser, "#verdict")
    assert text(browser, "#failed") == "Requirements: 2 routes deliver."

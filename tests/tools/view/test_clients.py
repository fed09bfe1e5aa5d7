"""Test the clients in the SVG and in the page."""

from __future__ import annotations

from collections.abc import Mapping
from itertools import combinations
from pathlib import Path
from xml.etree import ElementTree

import pytest

from momlint.model.facts.clients import ClientHop
from momlint.model.network.lowering import Lowered
from momlint.run.checking import Run
from momlint.run.options import Arguments
from momlint.tools.view.gathering import PageContent, gather
from momlint.tools.view.image import svg
from momlint.tools.view.page import page
from tests.cli.client_deployments import PARCELS, PLANT, acl, kafka, kafka_client, user
from tests.run.changed_files import write_files
from tests.tools.view.browsers import needed, open_browser
from tests.tools.view.pages import Page

MARKUP = "site/</text></script><img src=x>"


def gathered(folder: Path, files: Mapping[str, str]) -> PageContent:
    write_files(folder, dict(files))
    run = Run(Arguments([str(folder)], engine="graph"))
    with run.inputs.reading():
        return gather(run.inputs.files, run.options)


def test_a_client_is_drawn_with_its_names_as_text(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def with_markup(lowered: Lowered) -> list[ClientHop]:
        first, *others = lowered.network.client_hops
        return [first._replace(client=MARKUP, names=(first.names[0]._replace(name=f"{MARKUP}/a"),)), *others]

    monkeypatch.setattr(Lowered, "client_hops", property(with_markup))
    content = gathered(tmp_path, PLANT)
    texts = {node.text for node in ElementTree.fromstring(svg(content.pictures[0])).iter()}
    assert {MARKUP, f"{MARKUP}/a"} <= texts
    parsed = Page(page(content, "plant"))
    assert "img" not in dict(parsed.elements)
    connectors = parsed.data["estates"][0]["clientConnectors"]
    assert sorted((shape["sends"], shape["gets"]) for shape in connectors) == [(False, True), (True, False)]


@pytest.mark.slow
def test_many_clients_share_a_box_but_a_broken_one_does_not(tmp_path: Path) -> None:
    names = [f"service-{number}" for number in range(40)]
    clients = (kafka_client(name, KAFKA_INPUT_TOPIC="other" if name == "service-7" else "parcels") for name in names)
    users = (user(name, acl("parcels", "Read")) for name in names)
    (picture,) = gathered(tmp_path, {"all.yaml": "---\n".join([kafka(), *clients, *users])}).pictures
    assert [box.label[0].text for box in picture.client_boxes] == ["service-7", "39 checked clients"]
    for first, second in combinations([*picture.boxes, *picture.client_boxes], 2):
        is_beside = abs(first.x - second.x) >= (first.width + second.width) / 2
        assert is_beside or abs(first.y - second.y) >= (first.height + second.height) / 2


@pytest.mark.slow
def test_a_page_without_clients_has_no_code_for_them(tmp_path: Path) -> None:
    assert "clientBoxes" not in page(gathered(tmp_path, {"kafka.yaml": kafka()}), "bus")


@pytest.mark.slow
def test_a_click_on_a_client_shows_its_names(tmp_path: Path) -> None:
    needed()
    file = tmp_path / "report.html"
    file.write_text(page(gathered(tmp_path / "deploy", PARCELS), "parcels"), encoding="utf-8")
    browser = open_browser()
    try:
        browser.get(file.as_uri())
        browser.find_element("css selector", "[data-client='0']").click()
        assert "group loader, met: may join" in browser.find_element("css selector", "#detail").text
        assert browser.get_log("browser") == []
    finally:
        browser.quit()

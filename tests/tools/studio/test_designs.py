"""Test the edits of a design beside its deployment, and of one link of a shared entry."""

import shutil

import pytest

from momlint.checking import Options
from momlint.tools.studio.session import StudioSession
from tests.support.paths import CHECKOUT

pytestmark = pytest.mark.slow

FLEET = """\
momlint: 1
brokers:
  hq:
  "shop-{n}": {for_each: {n: 1..2}}
routing: {protocol: relay}
links:
  - {from: "shop-*", to: hq, latency_ms: 5, topics: ["a/#"]}
  - {from: hq, to: "shop-{n}", id: "first-{n}", topics: ["b/#"]}
  - {from: hq, to: "shop-{n}", id: "second-{n}", topics: ["c/#"]}
"""


def link_forms(session):
    return {form["id"]: form for form in session.data()["studio"]["forms"][0]["links"] if form}


def change_link(session, link, **values):
    form = link_forms(session)[link] | values
    session.change({**form, "do": "change-link", "old": link, "revision": session.revision})


def test_one_link_of_a_selector_gets_one_override(tmp_path):
    file = tmp_path / "topology.yaml"
    file.write_text(FLEET)
    session = StudioSession(str(file), Options())
    offered = {link for link, form in link_forms(session).items() if form["overridable"]}
    assert offered == {"shop-1->hq", "shop-2->hq"}, "an override would change both parallel links"
    change_link(session, "shop-2->hq", latency_ms="9")
    change_link(session, "shop-2->hq", latency_ms="")
    assert session.read(str(file)).decode() == FLEET + "  - {from: shop-2, to: hq, latency_ms: 0}\n"
    assert [link_forms(session)[link]["latency_ms"] for link in sorted(offered)] == ["5", ""]


def test_a_design_is_edited_beside_its_deployment(tmp_path):
    shutil.copytree(CHECKOUT / "examples" / "topologies" / "retail", tmp_path, dirs_exist_ok=True)
    file = tmp_path / "topology.yaml"
    before = file.read_text()
    session = StudioSession(str(file), Options())
    assert session.files() == [str(file)]
    change_link(session, "hq--hub-us-east-a", latency_ms="400")
    assert "  - {between: [hq, hub-us-east-a], latency_ms: 400}\n" in session.read(str(file)).decode()
    assert session.data()["status"] == "failed"
    session.undo({"revision": session.revision})
    session.change({"do": "remove-link", "name": "hub-us-east-b--hub-eu-west-b", "revision": session.revision})
    assert "MOM855" in {finding["code"] for finding in session.data()["findings"]}
    session.save({"revision": session.revision})
    assert file.read_text() == before.replace(
        "  - {between: [hub-us-east-b, hub-eu-west-b], latency_ms: 70, cost: 10}\n", ""
    )

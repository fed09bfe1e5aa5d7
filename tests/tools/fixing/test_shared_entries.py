"""`fix` edits an entry with selectors if all its matches need the same edit, and keeps the links of a full mesh."""

from itertools import combinations
from pathlib import Path

import pytest

from tests.support.commands import Run

pytestmark = pytest.mark.slow

HEAD = "momlint: 1\nrouting: {protocol: relay, guard: {split_horizon: connection}}\n"
SHOPS = HEAD + 'brokers: {hq: , hub: , "shop-{n}": {for_each: {n: 1..5}}}\n'
SALES = 'topics: {sales/x: {publishers: ["shop-*"], subscribers: [hub]}}\n'
PRICES = 'topics: {prices: {publishers: [hq], subscribers: ["shop-*"]}}\n'
MESH = HEAD + 'brokers: [h1, h2, h3, h4]\ntopics: {t: {publishers: ["*"], subscribers: ["*"]}}\n'


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


def fixed(run: Run, text: str) -> str:
    Path("topology.yaml").write_text(text)
    ran = run("fix", "topology.yaml")
    assert ran.code == 0, ran.out + ran.err
    return Path("topology.yaml").read_text()


@pytest.mark.parametrize(
    ("text", "old", "new"),
    [
        (SALES + 'links: [{from: "shop-*", to: hub, topics: [saels/x]}]', "saels", "sales"),
        (SALES + 'links: [{from: hub, to: "shop-*"}]', 'from: hub, to: "shop-*"', 'from: "shop-*", to: hub'),
    ],
    ids=["filter", "direction"],
)
def test_an_edit_that_all_matches_need_is_made_once(run: Run, text: str, old: str, new: str) -> None:
    assert fixed(run, SHOPS + text) == SHOPS + text.replace(old, new)


def test_an_edit_that_only_some_matches_need_is_refused(run: Run) -> None:
    text = SHOPS + SALES.replace("shop-*", "shop-1*") + 'links: [{from: "shop-*", to: hub, topics: [alarm]}]\n'
    Path("topology.yaml").write_text(text)
    ran = run("fix", "topology.yaml")
    assert "MOM803 was not fixed" in ran.out + ran.err
    assert Path("topology.yaml").read_text() == text


def test_a_loop_at_every_match_is_removed_once(run: Run) -> None:
    links = 'links:\n  - {from: "shop-*", to: hub}\n'
    text = SHOPS + SALES + links
    assert fixed(run, text + '  - {from: hub, to: "shop-*"}\n') == text


def test_a_full_mesh_gets_a_hop_limit(run: Run) -> None:
    assert fixed(run, MESH + 'links: [["*", "*"]]\n') == MESH + 'links: [{between: ["*", "*"], max_hops: 1}]\n'
    links = "".join(f"  - [h{tail}, h{head}]\n" for tail, head in combinations("1234", 2))
    assert fixed(run, f"{MESH}links:\n{links}").count("max_hops: 1") == 6


def test_a_mesh_with_edges_gets_its_own_counter(run: Run) -> None:
    text = MESH.replace("h4]", "e1, e2]") + 'links: [["h*", "h*"], [e1, h1], [e2, h2]]\n'
    assert fixed(run, text) == text.replace('["h*", "h*"]', '{between: ["h*", "h*"], max_hops: 1, counter: mesh-h1}')


def test_a_product_without_hop_limits_is_not_told_to_set_one(run: Run) -> None:
    Path("topology.yaml").write_text(MESH.replace("protocol: relay", "product: mosquitto") + 'links: [["*", "*"]]\n')
    output = run("check").out
    assert "remove the link" in output
    assert "max_hops" not in output

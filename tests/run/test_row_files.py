"""Tests that the commands see the CSV file of a topology."""

from pathlib import Path

import pytest

from tests.installation.hook_projects import commit, repository
from tests.model.topology.row_estates import SHOPS, TOPOLOGY
from tests.support.repositories import run, write

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("empty_folder")]

MISSPELT = SHOPS.replace("north,38", "nroth,38")
BRIDGED = """momlint: 1
brokers: {hub-north: , hub-south: , "shop-{id}": {for_each: shops.csv}}
routing: {protocol: relay}
links:
  - {for_each: shops.csv, from: "shop-{id}", to: "hub-{hub}", topics: ["sales/#"]}
topics:
  "sales/{id}": {for_each: shops.csv, publishers: ["shop-{id}"], subscribers: ["hub-{hub}"]}
"""


@pytest.mark.parametrize("options", [["--changed", "shops.csv"], ["--base", "HEAD", "."]])
def test_a_change_of_only_the_table_is_checked(options, tmp_path, monkeypatch):
    monkeypatch.chdir(repository(tmp_path / "project"))
    write({"topology.yaml": TOPOLOGY, "shops.csv": SHOPS})
    commit(Path.cwd())
    assert run("check", "--engine", "graph", *options)[0] == 0
    write({"shops.csv": SHOPS.replace("38", "58")})
    code, text = run("check", "--engine", "graph", *options)
    assert code == 1
    assert "shops.csv:4" in text


@pytest.mark.parametrize("topology", [TOPOLOGY, BRIDGED], ids=["routed", "bridged"])
def test_a_certificate_covers_the_table(topology):
    write({"topology.yaml": topology, "shops.csv": SHOPS})
    assert run("check", "--engine", "graph", "--certificate", "proof.json", "topology.yaml")[0] == 0
    assert run("verify", "proof.json")[0] == 0
    write({"shops.csv": SHOPS.replace("Bath", "Ely")})
    assert run("verify", "proof.json")[0] == 1


def test_fix_corrects_a_cell():
    write({"topology.yaml": TOPOLOGY, "shops.csv": MISSPELT})
    run("fix", "topology.yaml")
    assert (Path("topology.yaml").read_text(), Path("shops.csv").read_text()) == (TOPOLOGY, SHOPS)


def test_render_writes_the_rows_out_and_never_overwrites_them():
    write({"topology.yaml": TOPOLOGY, "shops.csv": SHOPS})
    assert "{between: [shop-3, hub-north], latency_ms: 38}" in run("render", "--to", "yaml", "topology.yaml")[1]
    assert run("render", "--to", "yaml", "--output", "shops.csv", "topology.yaml")[0] == 2

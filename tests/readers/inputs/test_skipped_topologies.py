"""Tests that a search skips no topology file without a word."""

import json
from pathlib import Path

import pytest

from tests.tools.compose.designs import shops

pytestmark = pytest.mark.usefixtures("empty_folder")

FAILING = shops().replace('topics: ["sales/#"]', 'topics: ["stock/#"]')


def write(file, text):
    Path(file).parent.mkdir(parents=True, exist_ok=True)
    Path(file).write_text(text)


@pytest.mark.parametrize("file", [".ops/topology.yaml", ".config/brokers/shops.yml", "team/.private/.deep/a.mom.yaml"])
def test_a_topology_file_in_a_hidden_folder_is_checked(run, file):
    write("topology.yaml", shops())
    assert run("check").code == 0
    write(file, FAILING)
    code, output, _ = run("check")
    assert code == 1
    assert file in output


@pytest.mark.parametrize(
    ("folder", "marker"),
    [
        (".terraform", None),
        (".terragrunt-cache", None),
        (".ops/node_modules", None),
        (".environment", ".environment/pyvenv.cfg"),
        (".worktrees/fix", ".worktrees/fix/.git"),
        (".ops", ".gitignore"),
    ],
)
def test_the_folders_of_tools_and_ignored_ones_are_skipped(run, folder, marker):
    write("topology.yaml", shops())
    write(f"{folder}/topology.yaml", FAILING)
    if marker:
        write(marker, ".ops\n")
    assert run("check").code == 0


def test_a_hidden_folder_adds_no_broker(run):
    write("topology.yaml", shops())
    write(".backup/mosquitto.conf", "connection up\naddress hub:1883\ntopic a/#/b out\n")
    assert run("check").code == 0


@pytest.mark.parametrize("target_exists", [True, False])
@pytest.mark.parametrize("link", ["plant.yaml", ".ops/plant.yml"])
def test_a_yaml_link_out_of_the_root_is_not_followed(run, monkeypatch, link, target_exists):
    target = Path("outside.yaml").absolute()
    if target_exists:
        target.write_text(FAILING)
    write("repository/topology.yaml", shops())
    monkeypatch.chdir("repository")
    Path(link).parent.mkdir(exist_ok=True)
    Path(link).symlink_to(target)
    code, output, _ = run("check", "--format", "json")
    assert code == 3
    report = json.loads(output)
    assert report["verdict"]["status"] == "incomplete"
    assert [(finding["code"], finding["file"]) for finding in report["findings"]] == [("MOM816", link)]
    assert "stock" not in output


def test_a_linked_folder_gets_a_note_unless_its_target_is_searched(run, monkeypatch):
    write("outside/topology.yaml", FAILING)
    write("repository/designs/topology.yaml", shops())
    monkeypatch.chdir("repository")
    Path("current").symlink_to("designs")
    assert run("check").err == ""
    Path("plants").symlink_to("../outside")
    assert "skipped `plants`; to check a linked folder, pass it as an argument" in run("check").err
    assert run("check", "plants").code == 1

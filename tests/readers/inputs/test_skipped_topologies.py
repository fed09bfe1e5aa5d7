"""Tests that a search skips no topology file without a word."""

import json
from pathlib import Path

import pytest

from tests.tools.compose.designs import shops

pytestmark = pytest.mark.usefixtures("empty_folder")

FAILING = shops().replace('topics: ["sales/#"]', 'topics: ["stock/#"]')
INVALID_BRIDGE = "connection up\naddress hub:1883\ntopic a/#/b out\n"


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


@pytest.mark.parametrize("file", [".mosquitto/edge.conf", ".config/mqtt/edge.conf", "team/.ops/.deep/edge.conf"])
def test_a_broker_file_in_a_hidden_folder_is_checked(run, file):
    write("topology.yaml", shops())
    write(file, INVALID_BRIDGE)
    code, output, _ = run("check")
    assert code == 1
    assert file in output


def test_the_project_beside_such_a_file_is_read_too(run):
    write(".stack/edge.conf", "listener 1883\nallow_anonymous true\n")
    volume = "./edge.conf:/mosquitto/config/mosquitto.conf"
    write(".stack/compose.yaml", f"services:\n  gate: {{image: 'eclipse-mosquitto:2', volumes: ['{volume}']}}\n")
    assert "gate" in run("inspect").out


@pytest.mark.parametrize("folder", [".backup", ".old-sites", ".ignored"])
def test_a_hidden_backup_or_ignored_folder_only_gets_a_note(run, folder):
    write("topology.yaml", shops())
    write(".gitignore", ".ignored\n")
    write(f"{folder}/mosquitto.conf", INVALID_BRIDGE)
    code, _, notes = run("check")
    assert code == 0
    assert f"skipped `{folder}" in notes
    assert run("check", f"{folder}/mosquitto.conf").code == 1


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


JOB = "momlint:\n  image: python:3.11\n  script: [momlint check .]\n"


@pytest.mark.parametrize(
    ("file", "text"),
    [
        (".gitlab-ci.yml", JOB),
        (".gitlab-ci.yml", "include: [base.yml]\nmomlint: {extends: .lint}\n"),
        ("ci/lint.yml", ".lint: &lint\n  script: [!reference [.setup, script]]\nmomlint: *lint\n"),
        ("ci/component.yml", f"spec:\n  inputs: {{stage: }}\n---\n{JOB}"),
        ("Taskfile.yml", "momlint:\n  cmds: [momlint check]\n"),
        ("values.yaml", "deployment: {replicas: 1}\nmomlint:\n  enabled: true\n"),
        ("values.yaml", "image: example/shop\nmomlint: {}\n"),
        ("tools.yml", "momlint:\n  image: momlint\n  links: [cache]\n"),
        (".github/labeler.yml", "momlint:\n  - changed-files: [topology.yaml]\n"),
    ],
)
def test_an_entry_of_another_tool_may_be_called_momlint(run, file, text):
    write("topology.yaml", shops())
    write(file, text)
    code, output, _ = run("check")
    assert (code, file in output) == (0, False)


@pytest.mark.parametrize(
    ("file", "text", "argument"),
    [
        (".gitlab-ci.yml", JOB, ".gitlab-ci.yml"),
        ("team/topology.yaml", JOB, "."),
        ("team.mom.yaml", JOB, "."),
        ("team.yaml", "momlint: {release: 1}\nbrokers: [a, b]\n", "."),
        ("team.yaml", "momlint:\n  brokers: [a, b]\n  lniks: [[a, b]]\n", "."),
        ("team.yaml", "momlint: {version: 1}\ndeployment: .\n", "."),
        ("team.yaml", "momlint:\n  changes: {discard: [orders]}\n", "."),
        ("team.yaml", "momlint: {release: 1}\ntopics: {orders: {publishers: [a]}}\n", "."),
        ("team.yaml", "momlint: [1]\ndeployment: .\n", "."),
        ("team.yaml", f"{JOB}---\nmomlint: one\n", "."),
    ],
)
def test_a_design_with_a_wrong_version_still_gets_its_error(run, file, text, argument):
    write("topology.yaml", shops())
    write(file, text)
    code, output, _ = run("check", "--format", "concise", argument)
    assert code == 1
    assert any(line.startswith(f"{file}:") and "MOM102" in line for line in output.splitlines())

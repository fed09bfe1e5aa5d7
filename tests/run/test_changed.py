"""Tests that ``check --changed`` checks exactly the deployments that the changed files belong to."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.cli.topologies import LOOP
from tests.run.changed_files import BRIDGE, CHANGES, COMPOSE, FILES, write_files
from tests.support.commands import Run

HOOK = ("check", "--force-exclude", "--changed")


@pytest.fixture(autouse=True)
def repository(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    write_files(tmp_path, FILES)


@pytest.mark.parametrize(("file", "code"), CHANGES.items())
@pytest.mark.slow
def test_one_file_gives_the_report_of_its_deployment(run: Run, file: str, code: str) -> None:
    ran = run(*HOOK, file, "-f", "json")
    assert {finding["code"] for finding in json.loads(ran.out)["findings"] if finding["severity"] == "error"} == {code}
    assert ran == run("check", file.partition("/")[0], "-f", "json")


def test_unrelated_files_pass_without_output(run: Run) -> None:
    files = {"mqtt/README.md": "text\n", "pom.xml": "<project/>\n", ".github/ci.yaml": "on: push\n", "a.conf": "x\n"}
    write_files(Path(), files)
    assert run(*HOOK, *files) == (0, "", "")


def test_a_fragment_uses_the_configuration_of_its_folder(run: Run) -> None:
    write_files(Path(), {"routed/momlint.toml": 'ignore = ["MOM3"]\n', "README.md": "text\n"})
    assert run(*HOOK, "README.md", "routed/routes.yaml").code == 0


@pytest.mark.parametrize("file", ["momlint.toml", "values"])
@pytest.mark.slow
def test_changed_settings_check_everything(run: Run, file: str) -> None:
    write_files(Path(), {"momlint.toml": "", "values": "HUB=hub\n"})
    assert run(*HOOK, "--var-file", "values", file) == run("check", ".")


def test_a_changed_env_file_checks_its_deployment(run: Run) -> None:
    write_files(Path(), {"mqtt/south.conf": BRIDGE.format("${PEER}"), "mqtt/.env": "PEER=north\n"})
    assert "error[MOM801]" in run(*HOOK, "mqtt/.env").out


@pytest.mark.slow
def test_a_changed_recovery_table_checks_its_topology(run: Run) -> None:
    topology = LOOP.partition("routing:")[0] + "failures: {colours: {c: []}, recovery: {file: t.csv}}\n"
    write_files(Path(), {"routed/topology.yaml": topology, "routed/t.csv": "broker,to,via,colours\n1,3,2,c\n2,3,1,c\n"})
    assert "error[MOM302]" in run(*HOOK, "routed/t.csv").out


def test_a_syntax_error_in_a_changed_compose_file_is_reported(run: Run) -> None:
    Path("stack/compose.yaml").write_text(COMPOSE + "  broken: [\n")
    assert "stack/compose.yaml:" in run(*HOOK, "stack/compose.yaml").out

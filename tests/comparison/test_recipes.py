"""Tests the hook, the GitLab recipe and a drafted file on changes that CI sees."""

import json
import os
import re
import signal
import subprocess
import sys
import tempfile
from functools import partial
from pathlib import Path

import pytest
import yaml

from momlint.cli import main
from momlint.comparison.comparing import BaseComparison
from momlint.readers.inputs import deployment, lookup
from momlint.readers.inputs.discovery.discover import discover
from tests.comparison.estates import MIRRORS, PUMPS, SECOND_PATH, add_second_path, append, change, start_from
from tests.deployments.changes.effects.histories import commit, edit
from tests.support.paths import CHECKOUT
from tests.support.repositories import check

pytestmark = pytest.mark.slow

HOOK = ["check", "--force-exclude", "--changed", "--deletions", "--base", "HEAD"]
BROKERS = {file: text for file, text in PUMPS.items() if file != "topology.yaml"}


@pytest.fixture(autouse=True)
def working_folder(tmp_path, monkeypatch):
    (tmp_path / "plant").mkdir()
    monkeypatch.chdir(tmp_path / "plant")


def commit_a_duplicate_and_a_comment():
    start_from(MIRRORS)
    add_second_path()
    commit()
    append("topology.yaml", "# Reviewed.\n")
    commit()


def test_the_hook_compares_a_range_of_commits(monkeypatch, capsys):
    commit_a_duplicate_and_a_comment()
    assert main([*HOOK, "topology.yaml"]) == 1
    out, err = capsys.readouterr()
    assert ("nothing to compare" in err, "no longer proved" in out) == (True, False)
    monkeypatch.setenv("PRE_COMMIT_FROM_REF", "HEAD~2")
    monkeypatch.setenv("PRE_COMMIT_TO_REF", "HEAD")
    assert main([*HOOK, "topology.yaml"]) == 1
    out, err = capsys.readouterr()
    assert ("nothing to compare" in err, "no longer proved" in out) == (False, True)


@pytest.mark.parametrize("has_own_settings", [True, False])
@pytest.mark.parametrize("other", ["air/topology.yaml", "air/momlint.toml", "."])
@pytest.mark.parametrize(("team", "code"), [("air", 0), ("water", 1)])
@pytest.mark.sample(4)
def test_the_hook_gives_each_folder_its_own_settings(team, code, other, has_own_settings):
    files = {f"{folder}/topology.yaml": MIRRORS["topology.yaml"] for folder in ("air", "water")}
    files["air/momlint.toml"] = 'ignore = ["MOM804"]\n'
    if has_own_settings:
        files["water/momlint.toml"] = ""
    start_from(files)
    change(f"{team}/topology.yaml", "topics:\n", f"{SECOND_PATH}topics:\n")
    assert main([*HOOK, other, "water/topology.yaml"]) == code


@pytest.mark.parametrize("variable", ["CI_MERGE_REQUEST_DIFF_BASE_SHA", "CI_COMMIT_BEFORE_SHA"])
@pytest.mark.sample(1)
def test_the_gitlab_recipe_reports_the_changed_line(variable):
    section = (CHECKOUT / "docs/guides/run-in-ci.md").read_text().partition("## GitLab")[2]
    pipeline = re.search(r"(?s)```yaml\n(.*?)```", section)[1]
    job = yaml.safe_load(pipeline)["momlint"]
    assert {"if": '$CI_PIPELINE_SOURCE == "merge_request_event"'} in job["rules"]
    commit_a_duplicate_and_a_comment()
    Path(".gitlab-ci.yml").write_text(pipeline)
    path = os.pathsep.join((os.path.dirname(sys.executable), os.environ["PATH"]))
    environment = os.environ | {"PATH": path, "CI_COMMIT_BEFORE_SHA": "0" * 40, variable: "HEAD~2"}
    script = "\n".join(job["script"][1:])
    ran = subprocess.run(["sh", "-ec", script], env=environment, capture_output=True, text=True, check=False)
    assert (ran.returncode, "--> topology.yaml:8" in ran.stdout) == (1, True)
    assert ".gitlab-ci.yml" not in ran.stdout
    entries = json.loads(Path(job["artifacts"]["reports"]["codequality"]).read_text())
    assert [entry["location"]["positions"]["begin"]["line"] for entry in entries if entry["severity"] == "major"] == [8]


def test_termination_removes_the_copy_of_the_base(tmp_path, monkeypatch):
    def terminate(*_):
        assert [*tmp_path.glob("momlint-*/**/topology.yaml")]
        assert signal.getsignal(signal.SIGTERM) is not signal.SIG_DFL
        signal.raise_signal(signal.SIGTERM)

    start_from(MIRRORS)
    add_second_path()
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    monkeypatch.setattr(BaseComparison, "merge", terminate)
    assert main(["check", "--base", "HEAD"]) == 128 + signal.SIGTERM
    assert [*tmp_path.glob("momlint-*")] == []


def test_an_imported_design_keeps_its_deployment():
    edit({f"prod/{file}": text for file, text in BROKERS.items()})
    assert main(["import", "--design", "--output", "design.yaml"]) == 0
    edit({f"staging/{file}": text for file, text in BROKERS.items()})
    assert "MOM102" not in [finding.code for finding in check().findings]


def test_init_reads_each_project_as_often_as_a_check(monkeypatch):
    edit(BROKERS)
    reads = []
    monkeypatch.setattr(deployment, "read_projects", lambda *arguments: reads.append(arguments) or [])
    monkeypatch.setattr(lookup, "discover", partial(counted_search, searches := []))
    assert main(["init", "--no-schema"]) == 0
    assert "publishers" in Path("topology.yaml").read_text()
    assert (len(searches), reads) == (1, [])


def counted_search(searches, paths, *arguments, **options):
    searches.append(paths)
    return discover(paths, *arguments, **options)


@pytest.mark.parametrize("folder", ["", "deploy/"])
def test_a_drafted_file_keeps_its_deployment(folder, tmp_path, monkeypatch):
    edit({folder + file: text for file, text in BROKERS.items()})
    assert main(["init", "--no-schema"]) == 0
    # The copy has the same names, but no bridge.
    copy = BROKERS | dict.fromkeys(("east.conf", "west.conf"), BROKERS["works.conf"])
    edit({f"dev/{folder}{file}": text for file, text in copy.items()})
    monkeypatch.chdir((tmp_path / "plant").rename(tmp_path / "dev"))
    assert {entry.state for entry in check().verdict.requirements} == {"holds"}
    Path(folder, "compose.yaml").rename(Path(folder, "docker-compose.yml"))
    assert {entry.state for entry in check().verdict.requirements} == {"holds"}

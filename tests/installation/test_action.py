"""Tests the GitHub Action by running the steps of ``action.yml`` as a runner would."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import pytest
import yaml

from tests.cli.bridged_sites import bridge, commit, site
from tests.cli.terraform_topics import PROVIDER, topic
from tests.cli.topologies import BLACK_HOLE, GOOD
from tests.comparison.estates import VINEYARDS
from tests.deployments.changes.effects import histories
from tests.support.paths import CHECKOUT
from tests.support.repositories import write
from tests.support.sarif_upload import BRIDGE, KEY, SECRETS, hashes_of, upload
from tests.support.verdicts import MIXED_STATES, verdict_in

ACTION: dict[str, Any] = yaml.safe_load((CHECKOUT / "action.yml").read_text())
STEPS: list[dict[str, Any]] = ACTION["runs"]["steps"]
(UPLOAD,) = [step for step in STEPS if "upload-sarif" in step.get("uses", "")]

pytestmark = pytest.mark.skipif(shutil.which("bash") is None, reason="the steps are scripts for bash")


@dataclass
class Job:
    """A simulated GitHub job with its workspace, inputs, outputs and log."""

    folder: Path
    inputs: dict[str, str] = field(default_factory=dict)
    outputs: dict[str, dict[str, str]] = field(default_factory=dict)
    ran: list[str] = field(default_factory=list)
    log: str = ""

    def __post_init__(self) -> None:
        for name in ("workspace", "temp"):
            (self.folder / name).mkdir(exist_ok=True)
        self.inputs = {
            name: declaration.get("default", "") for name, declaration in ACTION["inputs"].items()
        } | self.inputs

    @property
    def workspace(self) -> Path:
        return self.folder / "workspace"

    @property
    def summary(self) -> str:
        return (self.folder / "summary").read_text() if (self.folder / "summary").exists() else ""

    def value(self, text: str) -> str:
        """Expand the workflow expressions in `text`."""

        def of(match: re.Match[str]) -> str:
            words = match[1].split(".")
            if words[0] == "inputs":
                return self.inputs[words[1]]
            if words[0] == "steps":
                assert words[2] == "outputs"
                return self.outputs.get(words[1], {}).get(words[3], "")
            assert match[1] == "github.action_path"
            return str(CHECKOUT)

        return re.sub(r"\$\{\{ *([^ }]+) *\}\}", of, text)

    def run(self, step: dict[str, Any]) -> int:
        """Run a script step and return its exit code."""
        assert step["shell"] == "bash"
        output = self.folder / "output"
        output.write_text("")
        script = self.folder / "script.sh"
        script.write_text(step["run"])
        environment = {
            name: value
            for name, value in os.environ.items()
            if not name.startswith(("GITHUB_", "RUNNER_", "CI_")) and name not in ("NO_COLOR", "FORCE_COLOR")
        } | {
            "GITHUB_WORKSPACE": str(self.workspace),
            "GITHUB_OUTPUT": str(output),
            "GITHUB_STEP_SUMMARY": str(self.folder / "summary"),
            "RUNNER_TEMP": str(self.folder / "temp"),
            "RUNNER_OS": "Linux",
            "RUNNER_ARCH": "X64",
        }
        environment |= {name: self.value(value) for name, value in step.get("env", {}).items()}
        ran = subprocess.run(
            ["bash", "--noprofile", "--norc", "-eo", "pipefail", str(script)],
            cwd=self.workspace, env=environment, capture_output=True, text=True, check=False,
        )  # fmt: skip
        self.log += ran.stdout + ran.stderr
        lines = output.read_text().splitlines()
        self.outputs[step.get("id", "")] = dict(line.split("=", 1) for line in lines)
        self.ran.append(step["name"])
        return ran.returncode

    def check(self) -> int:
        """Run the check step with this environment's momlint and return its exit code."""
        self.outputs["install"] = {"bin": os.path.dirname(sys.executable)}
        return self.run(next(step for step in STEPS if step.get("id") == "check"))

    def results(self) -> dict[str, str]:
        """Return the outputs of the Action that are set, except for the temporary path of the JSON report."""
        outputs = {name: self.value(output["value"]) for name, output in ACTION["outputs"].items()}
        return {name: value for name, value in outputs.items() if value and name != "json-file"}

    def annotations(self) -> list[tuple[str, str]]:
        """Return the level and file of each annotation."""
        return re.findall(r"^::(error|warning|notice) (?:file=([^,:]*),)?.*$", self.log, re.MULTILINE)


def requirement_counts(total: int, *, held: int, failed: int) -> dict[str, str]:
    return {"requirements": str(total), "requirements-held": str(held), "requirements-failed": str(failed)}


def test_action_inputs_are_documented_and_steps_are_pinned() -> None:
    assert ACTION["runs"]["using"] == "composite"
    for name, declaration in (*ACTION["inputs"].items(), *ACTION["outputs"].items()):
        assert declaration["description"].strip(), name
    text = (CHECKOUT / "action.yml").read_text()
    documented = (CHECKOUT / "docs" / "guides" / "run-in-ci.md").read_text()
    for name in ACTION["inputs"]:
        assert f"inputs.{name} " in text, name
        assert f"| `{name}` |" in documented, name
    for name in ACTION["outputs"]:
        assert f"`{name}`" in documented, name
    for step in STEPS:
        # Third-party actions are pinned by hash, with the version in a comment.
        if "uses" in step:
            assert re.fullmatch(r"[\w./-]+@[0-9a-f]{40}", step["uses"]), step
            assert re.search(rf"{re.escape(step['uses'])} # v\d+\.\d+\.\d+$", text, re.MULTILINE)
        else:
            assert "${{" not in step["run"], "an input in a script is code"


def test_the_action_uploads_nothing_from_a_push_by_dependabot() -> None:
    assert UPLOAD["if"].endswith("&& !(github.event_name == 'push' && github.actor == 'dependabot[bot]')")


def test_documented_third_party_actions_are_pinned() -> None:
    documented = (CHECKOUT / "docs" / "guides" / "run-in-ci.md").read_text()
    used = re.findall(r"uses: (\S+)(.*)", documented)
    assert used
    for name, comment in used:
        if not name.startswith("OWNER/"):
            assert re.fullmatch(r"[\w./-]+@[0-9a-f]{40}", name), name
            assert re.fullmatch(r" # v\d+\.\d+\.\d+", comment), name


@pytest.mark.slow
def test_a_good_workspace(tmp_path: Path) -> None:
    job = Job(tmp_path)
    (job.workspace / "good.mom.yaml").write_text(GOOD)
    assert job.check() == 0, job.log
    assert job.results() == {"exit-code": "0", "verdict": "proved", **requirement_counts(1, held=1, failed=0)}
    assert job.summary.startswith("### momlint: ")
    assert "Proved: " in job.summary
    assert verdict_in(job.log).startswith("Proved: ")
    assert job.annotations() == []
    assert sorted(path.name for path in job.workspace.iterdir()) == ["good.mom.yaml"]


@pytest.mark.slow
def test_the_outputs_and_the_summary_have_the_states_of_the_requirements(tmp_path: Path) -> None:
    job = Job(tmp_path)
    write(MIXED_STATES, job.workspace)
    assert job.check() == 1
    assert job.results() == {"exit-code": "1", "verdict": "failed", **requirement_counts(4, held=1, failed=1)}
    rows = re.findall(r"^\| ([\w-]+) \| <code>t/&#35;</code> \| <code>([\w-]+)/topology", job.summary, re.MULTILINE)
    assert rows == [(state, state) for state in ("fails", "doubted", "depends-on-gap", "holds")]

    first_report = Path(job.outputs["check"]["json-file"])
    job.inputs["paths"] = "holds"
    assert job.check() == 0
    reports = first_report, Path(job.outputs["check"]["json-file"])
    assert [json.loads(report.read_text())["verdict"]["status"] for report in reports] == ["failed", "proved"]


@pytest.mark.slow
def test_a_run_in_a_folder_annotates_the_right_files(tmp_path: Path) -> None:
    job = Job(
        tmp_path,
        {"working-directory": "sites/north east", "sarif-file": "reports/momlint.sarif", "args": "--select MOM303"},
    )
    folder = job.workspace / "sites" / "north east"
    folder.mkdir(parents=True)
    (folder / "six.yaml").write_text(BLACK_HOLE)
    job.inputs["paths"] = "six.yaml"
    assert job.check() == 1
    assert job.annotations() == [("error", "sites/north east/six.yaml")]
    assert job.results() == {
        "exit-code": "1",
        "verdict": "failed",
        **requirement_counts(1, held=0, failed=1),
        "sarif-file": "reports/momlint.sarif",
    }
    log = json.loads((job.workspace / "reports" / "momlint.sarif").read_text())
    (result,) = log["runs"][0]["results"]
    uri = result["locations"][0]["physicalLocation"]["artifactLocation"]["uri"]
    assert uri == "sites/north%20east/six.yaml"
    assert result["relatedLocations"][0]["physicalLocation"]["artifactLocation"]["uri"] == uri
    assert "sites/north east/six&#46;yaml:" in job.summary
    assert "MOM303" in job.summary


@pytest.mark.slow
def test_paths_with_spaces_and_shell_syntax(tmp_path: Path) -> None:
    job = Job(tmp_path, {"args": "--select MOM303"})
    names = [
        "the good one.mom.yaml",
        "-q.mom.yaml",
        "$(touch evil).yaml",
        "'quoted' \"twice\".yaml",
        "back\\slash.yaml",
    ]
    for name in names:
        (job.workspace / name).write_text(BLACK_HOLE)
    (job.workspace / "not named.mom.yaml").write_text(BLACK_HOLE)
    job.inputs["paths"] = "\n".join([*names[:2], "", *(f"{name}\r" for name in names[2:])]) + "\n"
    job.check()
    assert sorted(file for _, file in job.annotations()) == sorted(names)
    assert not (job.workspace / "evil").exists()


@pytest.mark.slow
def test_args_are_split_but_not_executed(tmp_path: Path) -> None:
    job = Job(tmp_path, {"args": "--config 'my settings.toml' --select MOM3"})
    (job.workspace / "six.yaml").write_text(BLACK_HOLE)
    (job.workspace / "my settings.toml").write_text("fail-on = 'never'\n")
    job.inputs["paths"] = "six.yaml"
    assert job.check() == 0, job.log
    assert job.annotations() == [("error", "six.yaml")]
    job.inputs["args"] = "--select $(touch evil)"
    assert job.check() == 2
    assert job.results() == {"exit-code": "2"}
    assert not (job.workspace / "evil").exists()
    job.inputs["args"] = "--select 'MOM3"
    assert job.check() != 0


@pytest.mark.slow
@pytest.mark.parametrize(("allowed", "code"), [("false", 2), ("true", 0)])
def test_an_empty_folder_passes_only_if_allowed(allowed: str, code: int, tmp_path: Path) -> None:
    job = Job(tmp_path, {"paths": "empty", "allow-empty": allowed})
    (job.workspace / "empty").mkdir()
    assert job.check() == code


@pytest.mark.slow
def test_a_missing_path_is_reported(tmp_path: Path) -> None:
    job = Job(tmp_path, {"paths": "gone.yaml", "upload-sarif": "true", "summary": "false"})
    assert job.check() == 2
    assert "::error title=momlint::gone.yaml: no such file or folder" in job.log
    assert job.results() == {
        "exit-code": "2",
        "verdict": "incomplete",
        **requirement_counts(0, held=0, failed=0),
        "sarif-file": "momlint.sarif",
    }
    assert job.summary == ""


@pytest.mark.slow
def test_sixty_errors(tmp_path: Path) -> None:
    """GitHub shows ten annotations per level and step, so a notice counts the rest."""
    job = Job(tmp_path, {"sarif-file": "all.sarif"})
    for number in range(60):
        (job.workspace / f"{number:02}.mom.yaml").write_text(BLACK_HOLE)
    assert job.check() == 1
    kinds = [kind for kind, _ in job.annotations()]
    assert kinds.count("error") == 60
    assert kinds[:61] == ["error"] * 60 + ["notice"]
    assert "Not shown: 50 errors" in job.log
    assert job.summary.count("| error | MOM303 ") == 60
    results = json.loads((job.workspace / "all.sarif").read_text())["runs"][0]["results"]
    assert [result["level"] for result in results[:61]] == ["error"] * 60 + ["note"]


@pytest.mark.slow
def test_all_steps(tmp_path: Path) -> None:
    """Run all steps twice. The second run reuses the environment."""
    job = Job(tmp_path)
    (job.workspace / "six.yaml").write_text(BLACK_HOLE)
    before = subprocess.run([sys.executable, "-m", "pip", "freeze"], capture_output=True, text=True, check=False).stdout
    made = []
    for _ in range(2):
        job.log, job.inputs["paths"], job.inputs["args"] = "", "six.yaml", "--select MOM303"
        for step in STEPS:
            if "if" in step:
                continue
            expected = 1 if step.get("id") == "check" else 0
            assert job.run(step) == expected, job.log
        assert job.annotations() == [("error", "six.yaml")]
        environments = [path for path in (tmp_path / "temp").iterdir() if path.is_dir()]
        assert len(environments) == 1
        made.append((environments[0] / "pyvenv.cfg").stat().st_mtime_ns)
    assert made[0] == made[1]
    assert job.outputs["python"]["venv"] == str(environments[0])
    after = subprocess.run([sys.executable, "-m", "pip", "freeze"], capture_output=True, text=True, check=False).stdout
    assert before == after


def test_the_cache_is_saved_before_findings_can_fail_the_job() -> None:
    order = [step.get("id") or step["uses"].partition("@")[0] for step in STEPS]
    assert order.index("install") < order.index("actions/cache/save") < order.index("check")


@pytest.mark.slow
def test_message_flow_changes_go_to_the_summary(tmp_path: Path) -> None:
    job = Job(tmp_path, {"diff-base": "HEAD", "paths": "north east\n", "diff-args": "--var 'HUB=hub'"})
    site(str(job.workspace / "north east"), edge=bridge(to="${HUB}"))
    commit(job.workspace)
    site(str(job.workspace / "north east"), edge="")
    job.outputs["install"] = {"bin": os.path.dirname(sys.executable)}
    step = next(step for step in STEPS if step.get("id") == "diff")
    assert job.run(step) == 0, job.log
    assert job.outputs["diff"] == {"exit-code": "1"}
    assert "`alarm/#` from `edge` no longer reaches `hub`" in job.summary
    job.inputs["diff-base"] = "not-fetched"
    assert job.run(step) == 2


@pytest.mark.slow
@pytest.mark.parametrize(("allow_empty", "code"), [("true", 0), ("false", 2)])
def test_the_comparison_of_an_empty_repository(allow_empty: str, code: int, tmp_path: Path) -> None:
    job = Job(tmp_path, {"diff-base": "HEAD", "allow-empty": allow_empty})
    (job.workspace / "README.md").write_text("No brokers yet.\n")
    commit(job.workspace)
    job.outputs["install"] = {"bin": os.path.dirname(sys.executable)}
    assert job.run(next(step for step in STEPS if step.get("id") == "diff")) == code, job.log


@pytest.mark.slow
def test_no_render_reaches_the_comparison(tmp_path: Path) -> None:
    job = Job(tmp_path, {"diff-base": "HEAD", "args": "--strict --no-render"})
    programs = tmp_path / "programs"
    programs.mkdir()
    (programs / "python").symlink_to(sys.executable)
    (programs / "momlint").write_text('#!/bin/sh\necho "$@"\n')
    (programs / "momlint").chmod(0o755)
    job.outputs["install"] = {"bin": str(programs)}
    assert job.run(next(step for step in STEPS if step.get("id") == "diff")) == 0, job.log
    assert job.summary == "diff --base=HEAD --format markdown --no-render -- .\n"


def test_the_recipes_install_their_stages_and_compare_only_deployed_pushes() -> None:
    blocks = re.findall(r"(?s)```yaml\n(.*?)```", (CHECKOUT / "docs" / "guides" / "run-in-ci.md").read_text())
    hooks, workflow = map(yaml.safe_load, blocks[:2])
    stages = {stage for hook in hooks["repos"][0]["hooks"] for stage in hook.get("stages", ["pre-commit"])}
    assert stages == set(hooks["default_install_hook_types"])
    # YAML 1.1 reads the key `on` as true.
    assert workflow[True]["push"] == {"branches": ["main"]}


@pytest.mark.slow
def test_a_base_fails_the_job_if_a_topic_is_recreated(tmp_path: Path) -> None:
    job = Job(tmp_path, {"base": "HEAD"})
    (job.workspace / "main.tf").write_text(PROVIDER + topic(12))
    commit(job.workspace)
    (job.workspace / "main.tf").write_text(PROVIDER + topic(4))
    assert job.check() == 1, job.log
    assert "::error file=main.tf,line=6," in job.log
    assert "MOM841" in job.summary


@pytest.mark.slow
def test_a_lost_proof_is_annotated_at_the_changed_line_until_it_is_accepted(tmp_path: Path) -> None:
    job = Job(tmp_path, {"base": "HEAD", "working-directory": "estate"})
    write(VINEYARDS, job.workspace / "estate")
    commit(job.workspace)
    write(
        {"group_vars/vineyards.yml": "uplink_hots: cellar\nuplink_topic: soil/#\nkeepalive: 60\n"},
        job.workspace / "estate",
    )
    assert job.check() == 1, job.log
    assert re.findall("^::error file=(.*?),line=(.*?),", job.log, re.MULTILINE) == [
        ("estate/group_vars/vineyards.yml", "1")
    ]
    write({"momlint.toml": 'severity = {unknown-value = "note"}\n'}, job.workspace / "estate")
    assert job.check() == 0, job.log


def test_a_runner_without_a_python(tmp_path: Path) -> None:
    job = Job(tmp_path, {"python": "/nowhere/python"})
    assert job.run(STEPS[0]) == 2
    assert "::error title=momlint::there is no Python 3.11 or later" in job.log


@pytest.mark.slow
@pytest.mark.parametrize(("category", "details"), [("north/prod", {"id": "north/prod/"}), ("", None)])
@pytest.mark.sample(1)
def test_the_report_carries_the_category(category: str, details: dict[str, str] | None, tmp_path: Path) -> None:
    job = Job(tmp_path, {"upload-sarif": "true", "sarif-category": category})
    (job.workspace / "six.mom.yaml").write_text(BLACK_HOLE)
    assert job.check() == 1
    (run,) = json.loads((job.workspace / "momlint.sarif").read_text())["runs"]
    assert run.get("automationDetails") == details
    assert [result["ruleId"] for result in run["results"] if result["level"] == "error"] == ["MOM303"]


@pytest.mark.slow
def test_the_action_neither_logs_nor_uploads_the_hash_of_a_secret(tmp_path, monkeypatch):
    job = Job(tmp_path, {"upload-sarif": "true"})
    monkeypatch.chdir(job.workspace)
    uploads = []
    for secret in SECRETS:
        write({"mosquitto.conf": BRIDGE.format(secret)})
        histories.commit()
        assert job.check() == 1
        log = json.loads(Path(job.value(UPLOAD["with"]["sarif_file"])).read_text())
        checkout = job.value(UPLOAD["with"]["checkout_path"])
        uploads.append(upload(log, checkout))
        assert head_in(checkout) == head_in(job.workspace)
    fingerprints, logged = uploads[0]
    assert (uploads[1], logged) == (uploads[0], [])
    assert {KEY in hashes for hashes in fingerprints} == {True}
    # With the real files, the upload would log a hash that covers the password.
    assert hashes_of(BRIDGE.format(SECRETS[1]))[2] in upload(log, job.workspace)[1]


def head_in(folder):
    """Return the commit for which the upload reports its results."""
    return subprocess.run(["git", "rev-parse", "HEAD"], cwd=folder, capture_output=True, check=True).stdout

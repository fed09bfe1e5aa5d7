"""Tests `base: auto`: its script on shallow clones, and the whole Action under `act`."""

import json
import os
import shutil
import sys

import pytest
import yaml

from tests.installation.events import WRONG_LINE, checkout_script, events_in, git
from tests.installation.installing import done, run
from tests.support.paths import CHECKOUT

MAIN_EVENTS = ["pull request", "push", "new branch", "merge group"]
OTHER_EVENTS = ["head of a pull request", "lost commit", "rewritten branch", "first push"]


@pytest.fixture(scope="module")
def remote(tmp_path_factory):
    return tmp_path_factory.mktemp("remote")


@pytest.fixture(scope="module")
def events(remote):
    return events_in(remote)


def find_base(event, clone):
    """Return the finished script, and the output of its step."""
    (clone / "event").write_text(json.dumps(event.payload))
    (clone / "output").touch()
    script = CHECKOUT / "scripts/find_ci_base.py"
    ran = run("env", "GITHUB_EVENT_PATH=event", "GITHUB_OUTPUT=output", sys.executable, "-I", script, cwd=clone)
    return ran, (clone / "output").read_text()


@pytest.mark.slow
@pytest.mark.parametrize("name", [*MAIN_EVENTS, *OTHER_EVENTS])
def test_the_base_of_an_event_is_fetched(name, events, remote, tmp_path):
    event = events[name]
    done("sh", "-c", checkout_script(remote, event.commit), cwd=tmp_path)
    ran, output = find_base(event, tmp_path)
    assert (ran.returncode, output) == (0, f"revision={event.base}\n")
    if event.base:
        assert "topology.yaml" in git(tmp_path, "ls-tree", event.base)
    else:
        assert "checked without a base" in ran.stdout


@pytest.mark.slow
def test_a_revision_may_be_called_auto(events, remote, tmp_path):
    done("sh", "-c", checkout_script(remote, events["push"].commit) + " && git tag auto", cwd=tmp_path)
    assert find_base(events["push"], tmp_path)[1] == "revision=auto\n"


@pytest.mark.slow
def test_an_unreachable_remote_fails_the_step(events, remote, tmp_path):
    done("sh", "-c", checkout_script(remote, events["push"].commit), cwd=tmp_path)
    git(tmp_path, "remote", "set-url", "origin", (tmp_path / "gone").as_uri())
    ran, output = find_base(events["push"], tmp_path)
    assert (ran.returncode, output) == (2, "")


@pytest.mark.slow
def test_a_checkout_without_git_is_named(events, tmp_path):
    ran, output = find_base(events["push"], tmp_path)
    assert (ran.returncode, output) == (2, "")
    assert "run actions/checkout first" in ran.stdout
    assert "safe.directory" not in ran.stdout


@pytest.fixture(scope="module")
def act(tmp_path_factory):
    """Return the command that runs `act` with only loopback, with downloaded wheels and local actions."""
    if shutil.which("act") is None:
        pytest.skip("needs act")
    folder = tmp_path_factory.mktemp("act")
    action, stand_in = folder / "momlint", folder / "stand-in"
    for name in ("momlint", "rules", "templates", "examples/designs", "scripts"):
        shutil.copytree(CHECKOUT / name, action / name, ignore=shutil.ignore_patterns("__pycache__"))
    for name in ("action.yml", "pyproject.toml", "README.md", "LICENSE"):
        shutil.copy(CHECKOUT / name, action)
    done(sys.executable, "-m", "pip", "download", "--dest", "wheels", "hatchling", action, cwd=folder)

    command = ["unshare", "--map-root-user", "--net", "sh", "-c", 'ip link set lo up && exec "$@"', "sh"]
    command += ["env", "-i", f"PATH={os.environ['PATH']}", f"HOME={folder}", "PIP_COMPILE=0"]
    # The jobs need no Docker, so `act` must not look for the one of this machine.
    command += ["PIP_NO_INDEX=1", f"PIP_FIND_LINKS={folder / 'wheels'}", f"DOCKER_HOST=unix://{folder}/no-docker"]
    command += ["ACT_DISABLE_VERSION_CHECK=1", "act", "-P", "ubuntu-latest=-self-hosted"]
    command += ["--action-offline-mode", "--no-cache-server", "--local-repository", f"owner/momlint@v1={action}"]
    for step in yaml.safe_load((action / "action.yml").read_text())["runs"]["steps"]:
        if "uses" in step:
            path, revision = step["uses"].split("@")
            owner, repository, subfolder = path.split("/", 2)
            runs = {"using": "composite", "steps": [{"run": "true", "shell": "bash"}]}
            (stand_in / subfolder).mkdir(parents=True)
            (stand_in / subfolder / "action.yml").write_text(yaml.safe_dump({"name": subfolder, "runs": runs}))
            command += ["--local-repository", f"{owner}/{repository}@{revision}={stand_in}"]
    return command


@pytest.mark.release
@pytest.mark.parametrize("name", MAIN_EVENTS)
def test_a_lost_proof_fails_the_job_at_its_line(name, act, events, remote, tmp_path):
    event = events[name]
    inputs = {"base": "auto", "diff-base": "auto", "upload-sarif": True, "python": sys.executable}
    outputs = "echo codes ${{ steps.momlint.outputs.exit-code }} ${{ steps.momlint.outputs.diff-exit-code }}"
    steps = [
        {"run": checkout_script(remote, event.commit)},
        {"id": "momlint", "uses": "owner/momlint@v1", "with": inputs},
        {"if": "always()", "run": outputs},
    ]
    workflow = {"on": event.name, "jobs": {"momlint": {"runs-on": "ubuntu-latest", "steps": steps}}}
    (tmp_path / "workflow.yml").write_text(yaml.safe_dump(workflow))
    (tmp_path / "event.json").write_text(json.dumps(event.payload))
    ran = run(*act, event.name, "--workflows", "workflow.yml", "--eventpath", "event.json", cwd=tmp_path)
    log = ran.stdout + ran.stderr
    assert f"The base is {event.base}." in log, log
    assert f"::error file=topology.yaml,line={WRONG_LINE}," in log, log
    assert (ran.returncode, "codes 1 1" in log) == (1, True), log

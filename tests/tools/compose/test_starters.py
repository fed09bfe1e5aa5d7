"""Tests what the folder of each product's starter shows to Git, and what it keeps of its owner."""

import json
import re
import subprocess
from pathlib import Path

import pytest

from momlint.model.facts.forwarding import PLANNED_PRODUCTS
from tests.brokers.processes import program
from tests.tools.compose.designs import contents, render

pytestmark = [pytest.mark.every_case, pytest.mark.parametrize("product", PLANNED_PRODUCTS)]


def git(*words):
    identity = ["-c", "user.name=test", "-c", "user.email=test@example.invalid", "-c", "core.autocrlf=true"]
    subprocess.run(["git", *identity, *words], capture_output=True, check=True)


def secret_texts():
    """Return a line of each key, and each random value."""
    secrets = contents("deploy/secrets")
    keys = {line for content in secrets.values() for line in re.findall(rb"BEGIN PRIVATE KEY-+\n.*\n(.*)", content)}
    return keys | {content for path, content in secrets.items() if path.startswith("random/")}


def verdict(run):
    ran = run("check", "topology.yaml", "--format", "json")
    report = json.loads(ran.out)
    return report["verdict"], report["findings"]


@pytest.mark.slow
def test_a_clone_has_no_secret_and_the_same_verdict_and_files(run, product, tmp_path, monkeypatch):
    Path("first").mkdir()
    monkeypatch.chdir("first")
    monkeypatch.setenv("MOMLINT_NO_CACHE", "0")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    run("init", "--product", product, "topology.yaml")
    design = Path("topology.yaml").read_text() + "deployment: deploy\ndesign: true\n"
    rendering = render(run, design)
    for command in ("init", "add --all", "commit --message=first", "clone . ../clone"):
        git(*command.split())
    own, secrets = verdict(run), secret_texts()
    assert own[0]["status"] == "proved"
    assert secrets
    outputs = [rendering.out, rendering.err, str(own), run("inspect", "--format", "json").out]
    cached, cloned = contents(tmp_path / "cache"), contents("../clone")
    assert cached
    for content in (*map(str.encode, outputs), *cached.values(), *cloned.values()):
        assert not [secret for secret in secrets if secret in content]
    assert not [path for path, content in cloned.items() if b"change-me" in content or "secrets/" in path]

    monkeypatch.chdir("../clone")
    assert verdict(run) == own
    compose = subprocess.run([program("docker-compose"), "config"], cwd="deploy", capture_output=True, check=False)
    assert b"made-by-momlint-render.env not found" in compose.stderr
    assert "Made a new certificate authority" in render(run).out
    assert subprocess.check_output(["git", "-c", "core.autocrlf=true", "status", "--porcelain"]) == b""
    assert secret_texts().isdisjoint(secrets)

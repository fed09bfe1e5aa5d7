"""Renders every proved design of `examples/` and the README, and lets the real Compose read its project."""

import json
import re
import subprocess
from pathlib import Path

import pytest

import momlint
from momlint.findings.verdict import Status
from tests.readers.formats.conftest import compose  # noqa: F401 - a fixture
from tests.support.timing import HANG_SECONDS
from tests.tools.compose.designs import render

ROOT = Path(__file__).parents[3]
PRODUCT = re.compile(r"product: (kafka|mosquitto|nats|rabbitmq)\b")


def is_design(text):
    return bool(PRODUCT.search(text)) and "\nbrokers:" in text and "deployment:" not in text


EXAMPLES = [
    path.relative_to(ROOT).as_posix()
    for path in sorted((ROOT / "examples").rglob("*.yaml"))
    if is_design(path.read_text())
]


def assert_compose_accepts(program):
    command = [program, "config", "--format", "json"]
    result = subprocess.run(command, cwd="deploy", capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
    assert (result.returncode, result.stderr) == (0, "")
    services = json.loads(result.stdout)["services"].values()
    assert {port["host_ip"] for service in services for port in service.get("ports", ())} == {"127.0.0.1"}
    mounts = [volume for service in services for volume in service.get("volumes", ()) if volume["type"] == "bind"]
    assert all(Path(mount["source"]).exists() for mount in mounts)


@pytest.mark.slow
@pytest.mark.parametrize("example", EXAMPLES)
@pytest.mark.sample(2)
def test_an_example_renders_if_it_is_proved(run, compose, example):  # noqa: F811
    is_proved = momlint.check(ROOT / example).verdict.status is Status.PROVED
    ran = render(run, None, str(ROOT / example))
    assert ran.code == (0 if is_proved else 1), ran
    if is_proved:
        assert "and checked them against the design" in ran.out
        assert_compose_accepts(compose)


@pytest.mark.release
def test_the_fleet_of_the_readme_renders(run, compose):  # noqa: F811
    estate = re.search(r'title="estate.yaml"\n(.*?)```', (ROOT / "README.md").read_text(), re.DOTALL)[1]
    ran = render(run, estate)
    assert "for 2,107 Mosquitto brokers and 2,106 links to `deploy`, and checked them" in ran.out
    assert_compose_accepts(compose)

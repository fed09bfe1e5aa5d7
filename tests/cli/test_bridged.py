"""Tests how the commands handle broker configuration: placeholder values, ``inspect`` and unsupported commands."""

from __future__ import annotations

import json
from pathlib import Path

import jsonschema
import pytest

from tests.cli.topologies import GOOD, LOOP
from tests.run.changed_files import BRIDGE, write_files
from tests.support.commands import Run


@pytest.fixture(autouse=True)
def brokers(folder: Path) -> None:
    files = {
        "mqtt/north.conf": BRIDGE.format("south"),
        "mqtt/south.conf": BRIDGE.format("north").replace("north:", "${PEER}:"),
        "values": "PEER=north\n",
        "bridged.yaml": "momlint: 1\nbrokers: {north: , south: }\n"
        "links: [{between: [north, south]}]\nrouting: {protocol: relay}\n",
    }
    write_files(folder, files)


@pytest.mark.parametrize(
    "command",
    [
        "check mqtt -f json",
        "inspect mqtt",
        "fix --diff mqtt",
        "view --svg mqtt",
        "baseline write mqtt",
        "render --to graphml mqtt",
        "import mqtt/north.conf mqtt/south.conf",
        "init --from mosquitto mqtt/north.conf mqtt/south.conf",
    ],
)
@pytest.mark.slow
def test_placeholder_values_reach_the_reader(run: Run, command: str) -> None:
    def result(*options: str) -> str:
        ran = run(*command.split(), *options)
        assert ran.code in (0, 1), ran.err
        if command.startswith("fix"):
            return ran.err  # `fix` does not edit a loop that depends on a placeholder, but it reports the loop.
        return Path("momlint-baseline.json").read_text() if command.startswith("baseline") else ran.out

    assert result() != result("--var", "PEER=north") == result("--var-file", "values")


@pytest.mark.parametrize("path", ["mqtt", "mqtt/north.conf", "bridged.yaml"])
@pytest.mark.parametrize(
    "command",
    [
        "plan {}",
        "plan {} --in-place",
    ],
)
def test_routing_table_commands_refuse_bridged_topologies(run: Run, command: str, path: str) -> None:
    ran = run(*command.format(path).split())
    assert (ran.code, ran.out) == (2, "")
    assert "does not support bridged topologies" in ran.err


def test_deployment_is_an_alias_of_topology(run: Run) -> None:
    ran = run("trace", "-", "--from", "1", "--to", "3", "--deployment", "loop", stdin=f"{GOOD}---\n{LOOP}".encode())
    assert ran.out.startswith("topology loop: ")


def test_inspect_uses_exclude_and_config(run: Run) -> None:
    Path("other.toml").write_text('vars = {PEER = "north"}\n')
    (deployment,) = json.loads(run("inspect", "--exclude", "*.yaml", "--config", "other.toml", "-f", "json").out)[
        "deployments"
    ]
    assert deployment["complete"]
    assert [broker["name"] for broker in deployment["brokers"]] == ["north", "south"]


def test_inspect_matches_its_schema(run: Run) -> None:
    validator = jsonschema.Draft202012Validator(json.loads(run("schema", "--of", "inspect").out))
    document = json.loads(run("inspect", "-f", "json").out)
    validator.validate(document)
    (partial,) = [entry for item in document["deployments"] for entry in item["inputs"] if entry["status"] == "partial"]
    del partial["reason"]
    assert not validator.is_valid(document)


def test_render_writes_bridged_topologies(run: Run) -> None:
    text = b"momlint: 1\nbrokers: {a: , b: }\nrouting: {protocol: relay}\nlinks: [{from: a, to: b}]\n"
    assert "MODULE main" in run("render", "-", "--to", "smv", stdin=text).out
    assert "(check-sat)" in run("render", "-", "--to", "smt2", stdin=text).out
    ran = run("render", "-", "--to", "smv", "--literal", stdin=text)
    assert (ran.code, ran.out) == (2, "")
    assert "--literal does not apply to a bridged topology" in ran.err

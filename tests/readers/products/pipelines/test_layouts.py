"""Tests that a container's pipeline is read in every YAML layout."""

from __future__ import annotations

import json
from pathlib import Path
from textwrap import indent

import pytest

from tests.readers.products.told import told

SOURCE = json.dumps({"nats": {"urls": ["nats://bus.example.com:4222"], "subject": "ticks.>"}})
TARGET = json.dumps({"nats": {"urls": ["nats://bus.example.com:4222"], "subject": "ticks.again"}})
COMPOSE = "services: {relay: {image: redpandadata/connect, volumes: ['./connect.yaml:/connect.yaml']}}\n"


@pytest.mark.parametrize(
    "text",
    [
        f'{{"input": {SOURCE}, "output": {TARGET}}}\n',
        f"input: {SOURCE}\noutput: {TARGET}\n",
        f"'input': {SOURCE}\n'output': {TARGET}\n",
        indent(f"input: {SOURCE}\noutput: {TARGET}\n", "  "),
    ],
    ids=["json", "json-values", "quoted-keys", "indented"],
)
def test_a_loop_is_found(tmp_path: Path, text: str) -> None:
    (tmp_path / "connect.yaml").write_text(text)
    (tmp_path / "compose.yaml").write_text(COMPOSE)
    assert [finding.code for finding in told(tmp_path, ["compose.yaml"])] == ["MOM801"]

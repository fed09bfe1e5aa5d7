"""Tests the recipe for a new distribution: one entry in the table, and no pattern for any format."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from tests.readers.inputs.packagings.workloads import PRODUCTS, READ, UNREAD, Planted
from tests.recipes.copied_source import CopiedSource
from tests.support.repositories import write

TABLE = "momlint/readers/products/distributions.py"
ENTRY = 'Distribution("Toy", images=("toys/pigeon",), programs=("pigeond",), ports={1883: "mqtt"}),'


@pytest.mark.slow
def test_one_entry_identifies_a_broker_in_every_packaging(tmp_path: Path) -> None:
    source = CopiedSource(tmp_path / "source")
    source.replace(TABLE, "_WITHOUT_READERS: Final = (", f"_WITHOUT_READERS: Final = ({ENTRY}")
    broker, folder = Planted("bus", "toys/pigeon:1", {}, ("pigeond",)), tmp_path / "repository"
    for packaging in (*READ, *UNREAD):
        write(packaging(broker, PRODUCTS["mosquitto"].client()), folder / packaging.__name__)
    workloads = json.loads(source.run("inspect", "--format", "json", folder))["workloads"]
    found = [Path(entry["file"]).relative_to(folder).parts[0] for entry in workloads if entry.get("product") == "Toy"]
    assert sorted(found) == sorted(packaging.__name__ for packaging in (*READ, *UNREAD))

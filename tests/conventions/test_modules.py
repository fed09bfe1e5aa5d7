"""momlint has no import cycles, including imports inside functions."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from tests.conventions import module_graph
from tests.support.paths import CHECKOUT


@pytest.fixture(scope="module")
def graph():
    return module_graph.import_graph(CHECKOUT / "momlint")


@pytest.mark.slow
def test_no_cycle_between_modules(graph) -> None:
    assert list(module_graph.cycles(graph)) == []


@pytest.mark.slow
def test_no_cycle_between_folders(graph) -> None:
    folders = module_graph.folders(graph)
    assert {"momlint", "momlint.prove.routed", "momlint.prove.routed.graph"} <= set(folders)
    for folder in folders:
        assert list(module_graph.cycles(module_graph.by_folder(graph, folder))) == [], folder


IMPORTS = {
    "at the top": ("import house.b", {"house.b"}),
    "with another name": ("import house.b as c", {"house.b"}),
    "of a name": ("from house.b import thing", {"house.b"}),
    "of a module": ("from house import b", {"house.b"}),
    "of a module deep down": ("import house.room.chair", {"house.room.chair"}),
    "of a name deep down": ("from house.room.chair import Leg", {"house.room.chair"}),
    "of a folder": ("from house.room import window", {"house.room"}),
    "relative": ("from . import b", {"house.b"}),
    "relative of a name": ("from .b import thing", {"house.b"}),
    "relative deep down": ("from .room import chair", {"house.room.chair"}),
    "in a function": ("def f():\n    from house.b import thing", {"house.b"}),
    "in a method": ("class C:\n    def f(self):\n        import house.b", {"house.b"}),
    "for types": ("from typing import TYPE_CHECKING\nif TYPE_CHECKING:\n    from house.b import thing", {"house.b"}),
    "that may fail": ("try:\n    import house.b\nexcept ImportError:\n    pass", {"house.b"}),
    "of others": ("import os, housekeeping\nfrom os import path", set()),
}


@pytest.mark.parametrize(("line", "expected"), IMPORTS.values(), ids=IMPORTS)
def test_every_kind_of_import_counts(line: str, expected: set[str], tmp_path: Path) -> None:
    house = tmp_path / "house"
    (house / "room").mkdir(parents=True)
    for empty in ("__init__", "b", "room/__init__", "room/chair"):
        (house / f"{empty}.py").write_text("")
    (house / "a.py").write_text(line + "\n")
    graph = module_graph.import_graph(house)
    assert set(graph) == {"house", "house.a", "house.b", "house.room", "house.room.chair"}
    assert set(graph["house.a"]) == expected


def test_relative_imports_in_a_folder_and_from_the_folder_above(tmp_path: Path) -> None:
    house = tmp_path / "house"
    (house / "room").mkdir(parents=True)
    (house / "__init__.py").write_text("")
    (house / "b.py").write_text("")
    (house / "room" / "__init__.py").write_text("from .chair import Leg\n")
    (house / "room" / "chair.py").write_text("from .. import b\nfrom ..room import table\n")
    (house / "room" / "table.py").write_text("from .chair import Leg\n")
    graph = module_graph.import_graph(house)
    assert set(graph.edges) == {
        ("house.room", "house.room.chair"),
        ("house.room.chair", "house.b"),
        ("house.room.chair", "house.room.table"),
        ("house.room.table", "house.room.chair"),
    }
    assert module_graph.cycles(graph) == [["house.room.chair", "house.room.table"]]
    # Folders are one: what is in the room needs what stands beside it, and not the other way round.
    assert set(module_graph.by_folder(graph, "house").edges) == {("room", "b")}


def test_no_module_imports_a_test_module() -> None:
    files = [file for folder in ("tests", "bench", "scripts") for file in (CHECKOUT / folder).rglob("*.py")]
    assert files
    assert [file for file in files if re.search(r"from tests\b[\w.]*(?:\.| import )test_", file.read_text())] == []

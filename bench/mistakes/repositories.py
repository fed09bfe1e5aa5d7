"""Reads the estates, and writes them as Git repositories."""

from __future__ import annotations

import contextlib
import subprocess
from collections.abc import Mapping
from pathlib import Path

from bench.mistakes.making import TOPOLOGY
from momlint.checking import Options
from momlint.checking.reading import open_unit

FOLDER = Path(__file__).parent / "estates"


def read_files(folder: Path) -> dict[str, str]:
    """Return the text of each file by its relative path."""
    paths = sorted(path for path in folder.rglob("*") if path.is_file())
    return {path.relative_to(folder).as_posix(): path.read_text(encoding="utf-8") for path in paths}


def write_files(folder: Path, files: Mapping[str, str]) -> None:
    """Write each text to its relative path."""
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")


def commit(folder: Path) -> None:
    """Make a folder a repository, with its files as the only commit."""
    identity = ("-c", "user.name=bench", "-c", "user.email=bench@example.com")
    for words in (("init", "-q"), ("add", "."), (*identity, "commit", "-qm", "Add the estate")):
        subprocess.run(["git", *words], cwd=folder, check=True)


def write_repository(folder: Path, before: Mapping[str, str], after: Mapping[str, str]) -> None:
    """Commit the files `before` in a new folder, and stage the change to the files `after`."""
    folder.mkdir(parents=True)
    write_files(folder, before)
    commit(folder)
    subprocess.run(["git", "rm", "-rq", "."], cwd=folder, check=True)
    write_files(folder, after)
    subprocess.run(["git", "add", "."], cwd=folder, check=True)


def network(folder: Path) -> tuple[list[str], set[tuple[str, str]]]:
    """Return the brokers of an estate's topology file, and the ends of its links."""
    with contextlib.chdir(folder):
        topology = open_unit(TOPOLOGY, Options().workspace()).topologies[0].topology
    assert topology is not None
    names = [broker.id for broker in topology.brokers]
    return names, {(names[link.tail], names[link.head]) for link in topology.links}

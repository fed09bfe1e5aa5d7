"""Supplies the designs of trials, and shrinks one that fails."""

from __future__ import annotations

import importlib
import random
import re
import tempfile
from pathlib import Path
from typing import Any

import yaml

import momlint
from momlint.cli import main
from tests.brokers.trials.promises import NotProvedError
from tests.brokers.trials.trial import run_trial
from tests.reference.shrinking import shrunk

_ATTEMPTS = 20


def expanded(name: str) -> list[str]:
    """Return a name for each seed of a range, such as ``nats:0-9``. Keep any other name."""
    seeds = re.fullmatch(r"(\w+):(\d+)-(\d+)", name)
    return [f"{seeds[1]}:{seed}" for seed in range(int(seeds[2]), int(seeds[3]) + 1)] if seeds else [name]


def random_design(product: str, draw: random.Random) -> dict[str, Any]:
    """Return a topology document from the generator of a product."""
    return importlib.import_module(f"tests.support.designs.{product}").random_design(draw)


def is_proved(document: dict[str, Any]) -> bool:
    """Return whether ``check`` proves a topology document."""
    return momlint.check_text(yaml.safe_dump(document, sort_keys=False)).verdict.status == "proved"


def drawn(product: str, seed: int) -> dict[str, Any]:
    """Return the first random design of a seed that ``check`` proves."""
    draw = random.Random(seed)
    for _ in range(_ATTEMPTS):
        document = random_design(product, draw)
        if is_proved(document):
            return document
    raise NotProvedError(f"none of {_ATTEMPTS} designs is proved")


def write_design(document: dict[str, Any], folder: Path) -> Path:
    """Write a topology file, and return its path."""
    file = folder / "topology.yaml"
    file.write_text(yaml.safe_dump(document, sort_keys=False, default_flow_style=None, width=120))
    return file


def write_starter(product: str, folder: Path) -> Path:
    """Write the starter of a product, and return its path."""
    file = folder / "topology.yaml"
    assert main(["init", "--product", product, "--no-schema", str(file)]) == 0
    return file


def shrunk_design(design: Path, kind: str, folder: Path) -> Path:
    """Remove keys from a design while it stays proved and has a fault of one kind. Return the smallest file."""

    def still_fails(document: dict[str, Any]) -> bool:
        with tempfile.TemporaryDirectory() as own:
            try:
                fault = run_trial(write_design(document, Path(own)), Path(own))
            except NotProvedError:
                return False
        return fault is not None and fault.kind == kind

    smallest = shrunk(yaml.safe_load(design.read_text()), still_fails, kept=("momlint", "routing"))
    (folder / "shrunk").mkdir()
    return write_design(smallest, folder / "shrunk")

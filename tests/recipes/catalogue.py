"""Adds a temporary rule to the catalogue for the recipe tests."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from momlint.base import resources, rule_files
from momlint.findings import catalogue
from tests.support.paths import CHECKOUT

RULES = CHECKOUT / "rules"


def _forget() -> None:
    for cached in (catalogue.rule_names, catalogue.rule_name, catalogue._load):
        cached.cache_clear()
    for read in (rule_files.rule_paths, rule_files.read_rule, rule_files.traits_of, rule_files.codes_with):
        read.cache_clear()


@contextmanager
def with_rule(folder: Path, family: str, code: str, id_: str) -> Iterator[None]:
    """Add one warning rule to the catalogue while the block runs. `folder` must be empty."""
    rules = folder / "rules"
    shutil.copytree(RULES, rules)
    (rules / family).mkdir(exist_ok=True)
    (rules / family / f"{code}-{id_}.yaml").write_text(
        f"code: {code}\nid: {id_}\ntitle: a toy\nseverity: warning\nsince: 0.1.0\nwhy: to try it\nremedy: none\nmend: "
        f"'No automatic fix: it is a toy.'\nverdict: {{fault: topology error, unaffected: It is a toy.}}\n"
    )
    folder_of = resources.folder
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(resources, "folder", lambda name: str(rules) if name == "rules" else folder_of(name))
        _forget()
        try:
            yield
        finally:
            # Otherwise a failed test would leave its rule to all later ones.
            patch.undo()
            _forget()

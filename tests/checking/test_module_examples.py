"""Runs the examples that open the modules on the main path of a check."""

from __future__ import annotations

import json
from pathlib import Path
from types import ModuleType

import pytest

from momlint.checking import analysing, pipeline, reading, verdict
from momlint.checking.options import Options
from momlint.checking.pipeline import ALONE, lint_unit, open_input
from tests.support.examples import run_example, topology_in


@pytest.mark.parametrize("module", [pipeline, reading, analysing, verdict], ids=lambda module: module.__name__)
def test_the_example_of_a_stage_is_true(module: ModuleType, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    Path("topology.yaml").write_text(json.dumps(topology_in(module)))
    run_example(module, ALONE=ALONE, Options=Options, lint_unit=lint_unit, open_input=open_input)

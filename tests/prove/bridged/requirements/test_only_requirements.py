"""Compares the cheap check of the requirements alone with the walker."""

from __future__ import annotations

from pathlib import Path

import pytest

import momlint
from momlint.findings import CheckedRequirement
from momlint.model.topology.load import LoadedTopology
from momlint.rules.bridged.analyser import BridgedAnalyser, check_only_requirements
from momlint.rules.interface import Analysis, Request
from tests.prove.bridged.requirements.comparison import record_differences
from tests.prove.bridged.requirements.files import write
from tests.prove.bridged.requirements.seeds import generated
from tests.support.budget import seeds


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(8))
@pytest.mark.sample(3)
def test_the_records_agree_with_the_walker(seed: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    records: list[CheckedRequirement] = []
    analyse = BridgedAnalyser.analyse

    def analyse_twice(analyser: BridgedAnalyser, loaded: LoadedTopology, request: Request) -> Analysis:
        # Later analyses try edits of the input.
        records[:] = records or check_only_requirements(loaded, request)
        return analyse(analyser, loaded, request)

    monkeypatch.setattr(BridgedAnalyser, "analyse", analyse_twice)
    deployment, expected = generated(seed)
    momlint.check(write(deployment, tmp_path), engine="graph")
    assert not record_differences(records, expected)

"""Compares the check by class with the ordinary one on generated files. `series` runs longer series."""

import contextlib

import pytest

from bench.topologies.registries import SHAPES, write_registry
from tests.checking.large_tables.comparing import differences
from tests.checking.large_tables.series import compare_random, compare_registry
from tests.support.budget import seeds


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(8))
@pytest.mark.sample(3)
def test_slices_change_no_result_of_a_random_file(seed, tmp_path):
    different, _ = compare_random(seed, tmp_path)
    assert different == {}


@pytest.mark.slow
@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.sample(2)
def test_a_sound_registry_is_proved_with_the_same_settings(shape, tmp_path):
    write_registry(tmp_path, shape, 60, sites=5, teams=3)
    with contextlib.chdir(tmp_path):
        different, report = differences(units_per_slice=2, engine="graph")
    assert (different, report.verdict.status.value) == ({}, "proved")
    assert len(report.verdict.requirements) < report.summary.topics == 60


@pytest.mark.release
@pytest.mark.parametrize("shape", SHAPES)
@pytest.mark.parametrize("seed", seeds(10))
def test_slices_change_no_result_of_a_registry(shape, seed, tmp_path):
    different, report = compare_registry(seed, tmp_path, shape)
    assert different == {}
    # Only a mirror that stops the flow of other topics makes the rows depend on each other.
    stops_flow = any("flow" in finding.data for finding in report.findings)
    assert bool(report.proof.without_classes) == stops_flow

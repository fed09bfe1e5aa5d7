"""Test that serial, pooled and Spark runs decide the same verdict record."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING

import pytest

from momlint import State
from momlint.checking import Options
from momlint.checking.units import units_of
from momlint.model.units import Unit
from momlint.readers.inputs.discovery.discover import discover
from momlint.run.workers import Processes, Serial, ShardLimits
from momlint.run.workers.check import check_units
from momlint.tools.inventory.export import tables_of
from tests.support.repositories import write
from tests.support.verdicts import MIXED_STATES

if TYPE_CHECKING:
    from momlint.run.workers.spark import OnSpark

LIMITS = ShardLimits(seconds=600.0, memory=4 << 30)
#: The default options, and options that hide the finding behind a state.
OPTIONS = [Options(), Options(ignore=("MOM809",))]


@pytest.fixture
def units(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> list[Unit]:
    monkeypatch.chdir(tmp_path)
    write(MIXED_STATES)
    return units_of(discover(["."]).files, Options().workspace())


@pytest.mark.slow
@pytest.mark.parametrize("options", OPTIONS)
def test_the_pool_gives_the_record_of_a_serial_run(options: Options, units: list[Unit]) -> None:
    serial = check_units(units, options, Serial()).verdict
    states = {requirement.state for requirement in serial.requirements}
    assert states >= {State.HOLDS, State.FAILS, State.DOUBTED, State.DEPENDS_ON_GAP}
    with Processes(2, LIMITS) as pool:
        assert check_units(units, options, pool, limits=LIMITS).verdict == serial


@pytest.mark.slow
@pytest.mark.parametrize("options", OPTIONS)
def test_spark_gives_the_record_of_a_serial_run(options: Options, units: list[Unit], spark: OnSpark) -> None:
    serial = check_units(units, options, Serial()).verdict
    assert serial.requirements
    assert check_units(units, options, spark, limits=LIMITS).verdict == serial


@pytest.mark.slow
def test_the_inventory_has_the_requirements_of_the_record(units: list[Unit]) -> None:
    options = Options(engine="graph")
    rows = [row for unit in units for row in tables_of(unit, options).requirements]
    requirements = check_units(units, options, Serial()).verdict.requirements
    assert rows
    assert sorted((row.topic, row.defined_in, row.line, row.state, row.routes) for row in rows) == sorted(
        (*requirement[:4], requirement.routes) for requirement in requirements
    )

"""Tests that Spark gives the serial report for random designs with clusters."""

import pytest

from momlint.checking import Options
from momlint.checking.units import units_of
from momlint.run.workers.check import check_units
from tests.reference.bridged_comparison import text_of
from tests.reference.cluster_generator import PRODUCTS, generate
from tests.run.workers.gated import Watching
from tests.run.workers.reports import rendered
from tests.support.budget import seeds
from tests.support.checking import lint_files

pytestmark = pytest.mark.slow


def written(folder, product, seed):
    path = folder / f"{product}-{seed}.yaml"
    path.write_text(text_of(generate(product, seed)))
    return str(path)


def assert_serial_report(files, runner, *, is_eager=False):
    units = units_of(files, Options().workspace())
    assert rendered(check_units(units, Options(), runner, is_eager=is_eager)) == rendered(lint_files(files, Options()))


@pytest.mark.parametrize("product", PRODUCTS)
@pytest.mark.sample(1)
def test_workers_check_whole_designs(product, spark, tmp_path):
    runner = Watching(spark)
    assert_serial_report([written(tmp_path, product, seed) for seed in seeds(4)], runner)
    assert runner.jobs


@pytest.mark.parametrize("seed", seeds(2))
@pytest.mark.sample(1)
def test_workers_check_parts_of_a_design(seed, spark, tmp_path):
    runner = Watching(spark)
    for product in PRODUCTS:
        assert_serial_report([written(tmp_path, product, seed)], runner, is_eager=True)
    assert runner.jobs

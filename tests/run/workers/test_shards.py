"""Test the grouping of units into shards."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from momlint.run.workers.spark_progress import MAX_EXPECTED_CORES, expected_cores
from momlint.run.workers.work import SHARD_SECONDS, SHARDS_PER_WORKER, WORKER_SECONDS, make_shards, planned_workers

SECONDS = st.lists(st.floats(0, 20, allow_nan=False), max_size=60)


@given(SECONDS, st.integers(1, 8))
def test_every_unit_is_in_one_shard_and_in_order(seconds: list[float], workers: int) -> None:
    shards = make_shards(seconds, workers)
    assert [unit for shard in shards for unit in shard] == list(range(len(seconds)))
    assert all(shards)


@given(SECONDS, st.integers(1, 8))
def test_a_shard_of_several_units_is_not_much_over_its_size(seconds: list[float], workers: int) -> None:
    for shard in make_shards(seconds, workers):
        rest = sum(seconds[unit] for unit in shard[:-1])
        assert rest + seconds[shard[-1]] / 2 <= SHARD_SECONDS or len(shard) == 1


def test_a_large_job_has_shards_of_the_target_size() -> None:
    shards = make_shards([0.1] * 1000, workers=2)
    assert {len(shard) for shard in shards[:-1]} == {round(SHARD_SECONDS / 0.1)}


def test_a_small_job_is_split_among_all_workers() -> None:
    assert len(make_shards([0.01] * 12, workers=2)) == 2 * SHARDS_PER_WORKER


def test_a_large_unit_gets_its_own_shard() -> None:
    assert make_shards([0.1, 9.0, 0.1], workers=1) == [[0], [1], [2]]


def test_only_a_long_job_counts_on_later_executors() -> None:
    assert planned_workers(present=2, expected=32, seconds=3.0) == 2
    assert planned_workers(present=2, expected=32, seconds=16 * WORKER_SECONDS) == 16
    assert planned_workers(present=2, expected=32, seconds=float("inf")) == 32
    assert planned_workers(present=64, expected=0, seconds=3.0) == 64


def test_only_dynamic_allocation_on_a_cluster_promises_cores() -> None:
    cluster = {"spark.master": "yarn"}
    dynamic = {**cluster, "spark.dynamicAllocation.enabled": "true"}
    limited = {**dynamic, "spark.dynamicAllocation.maxExecutors": "3", "spark.executor.cores": "4"}
    assert expected_cores(cluster.get) == 0
    assert expected_cores({**dynamic, "spark.master": "local[2]"}.get) == 0
    assert expected_cores(dynamic.get) == MAX_EXPECTED_CORES
    assert expected_cores(limited.get) == 12

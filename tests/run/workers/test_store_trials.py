"""Test that the failures which stop a store give the same result on a worker."""

from __future__ import annotations

import pytest

from momlint.model.topology.tolerated import Tolerate
from momlint.run.workers import ShardLimits
from momlint.run.workers.bridged_jobs import CheckTrials
from momlint.run.workers.divided import Parts
from momlint.run.workers.pool import Processes
from momlint.run.workers.work import Runner
from tests.prove.stores.networks import Network, cluster, store
from tests.run.workers.gated import Watching

pytestmark = pytest.mark.slow


def assert_equal_results(runner: Runner) -> None:
    """Check a network in which only the failure of the direct link leaves no way round a weak store."""
    clusters = [cluster("a", 3, store("q", 1, links=("a>s",)))]
    network = Network(["p>a", "a>s", "p>s"], clusters, "p", "s", tolerate=Tolerate(links=1, brokers=1))
    watching, serial = Watching(runner), network.check()
    assert network.check(spread=Parts(watching, min_seconds=0)) == serial
    assert [draft.witness.cut for draft in serial[0]] == [("a-0", "p>s")]
    assert CheckTrials in map(type, watching.jobs)


def test_trials_in_a_pool() -> None:
    with Processes(1, ShardLimits()) as pool:
        assert_equal_results(pool)

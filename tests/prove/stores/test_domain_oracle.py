"""Compares the proof for machines, zones and drains with an oracle that enumerates the placements."""

from __future__ import annotations

from types import SimpleNamespace

import pytest

from momlint.base.errors import ReplayError
from momlint.model.bridged.stores import ClusterStore
from momlint.prove.bridged.confirm import Engines, Queries
from momlint.prove.bridged.stores import domains
from momlint.prove.bridged.stores.domains import DomainAvailability
from momlint.prove.stores.domains import judge_store
from tests.prove.stores.placements import can_start, random_case, stopping_sets
from tests.support.budget import SCALE

pytestmark = pytest.mark.slow


def confirmed(cluster, store, outage):
    queries = Queries()
    judge = DomainAvailability(SimpleNamespace(clusters=[cluster]), outage, Engines("smt"), queries)
    result = judge.result(ClusterStore(0, store))
    assert queries.confirmed == (0 if result.unknown else 1)
    return result


@pytest.mark.parametrize("first", range(0, 20 * SCALE, 20))
def test_counting_and_z3_agree_with_every_placement(first):
    for seed in range(first, first + 20):
        cluster, store, outage = random_case(seed)
        result, stopping = confirmed(cluster, store, outage), stopping_sets(cluster, store, outage)
        if result.failure is not None:
            assert any(down.issuperset(result.failure.members) for down in stopping), seed
            continue
        assert next(stopping, None) is None, seed
        if outage.key != "drains":
            counts = {"machine": outage.fewest_machines, "zone": outage.fewest_zones}
            assert result.holds == all(can_start(cluster, kind, count) for kind, count in counts.items()), seed


def test_z3_refutes_a_wrong_proof(monkeypatch):
    case = next(case for case in map(random_case, range(100)) if judge_store(*case).failure)
    monkeypatch.setattr(domains, "layout_for", lambda query: None)
    with pytest.raises(ReplayError):
        confirmed(*case)

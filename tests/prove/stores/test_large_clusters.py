"""The reduced query about a store has the answer of the whole one."""

import random

import pytest
import z3

from momlint.prove.bridged.stores.availability import store_query
from momlint.prove.stores.outages import CopyPlacement, Outage, RiskGroup, stopping_failure
from tests.prove.stores.designs import SAFE, cluster, design, outcome
from tests.support.budget import seeds


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["racks", "anywhere", "quorum"])
@pytest.mark.parametrize("seed", seeds(8))
def test_z3_gives_both_queries_the_answer_of_the_search(seed: int, kind: str) -> None:
    draw = random.Random(seed)
    zones = [tuple(f"{zone}{number}" for number in range(draw.randint(1, 8))) for zone in "abc"]
    members = tuple(name for zone in zones for name in zone)
    placement = CopyPlacement(members, tuple(zones), are_racks=True)
    if kind != "racks":
        placement = placement.of_holders(members)
    copies = len(members) if kind == "quorum" else draw.randint(2, 4)
    needs = copies // 2 + 1 if kind == "quorum" else draw.randint(1, 2)
    groups = tuple(RiskGroup(zone[0], frozenset(zone), "zone") for zone in zones)
    lost_zones = draw.randint(0, 1)
    outage = Outage(draw.randint(1 - lost_zones, 1), lost_zones, groups, most_sites=lost_zones)
    whole = store_query(placement, copies, needs, outage)
    for query in (whole, whole.reduced(most_units=0)):
        solver = z3.Solver()
        solver.from_string(query.script())
        assert (solver.check() == z3.sat) == (stopping_failure(placement, copies, needs, outage) is not None)


@pytest.mark.parametrize(("keys", "expected"), [('rack: "{z}"', "proved"), ("", "MOM504")])
def test_a_large_cluster_is_decided(keys: str, expected: str) -> None:
    assert outcome(design(cluster("main", "abc" * 20, keys), keys=SAFE)) == expected

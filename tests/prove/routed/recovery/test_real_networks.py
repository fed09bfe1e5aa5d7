"""Compare plans for the Topology Zoo and SNDlib networks in topohub with networkx."""

from __future__ import annotations

import json
import random
from pathlib import Path

import numpy as np
import pytest
import topohub

from momlint.model.routed.overlay import NO_HOP
from momlint.model.routed.tables import next_hops
from momlint.model.topology.resolved import Topology
from momlint.model.topology.tolerated import Tolerate
from momlint.plan.recovery.tables import plan
from momlint.prove.routed.recovery.tables import uncondense
from tests.prove.routed.recovery.topologies import make_topology, oracle_next_hops

DATA = Path(topohub.__file__).parent / "data"
#: Colours compared with networkx in a large network.
SAMPLE = 2


def load(key: str, tolerate: Tolerate) -> Topology:
    network = json.loads((DATA / f"{key}.json").read_text(encoding="utf-8"))
    dense = {node["id"]: index for index, node in enumerate(network["nodes"])}
    links = [
        (dense[edge["source"]], dense[edge["target"]], max(round(edge["dist"], 3), 0.001))
        for edge in network.get("edges", network.get("links"))
        if edge["source"] != edge["target"]
    ]
    return make_topology(len(dense), links, tolerate)


@pytest.mark.parametrize("tolerate", [Tolerate(links=1), Tolerate(brokers=1)], ids=["links", "brokers"])
@pytest.mark.parametrize(
    "key", ["sndlib/abilene", "sndlib/newyork", "topozoo/Arnes", "topozoo/Carnet", "topozoo/Geant2010"]
)
@pytest.mark.slow
def test_the_plan_of_a_real_network(key: str, tolerate: Tolerate) -> None:
    topology = load(key, tolerate)
    made = plan(topology)
    o = made.overlay
    assert o.colours == 1 + (len(topology.links) if tolerate.links else len(topology.brokers))
    chance = random.Random(key)
    for colour in sorted({0, *chance.sample(range(o.colours), min(SAMPLE, o.colours))}):
        hop, _ = next_hops(o, colour)
        found = {(int(loc), int(dest)): int(hop[dest, loc]) for dest, loc in np.argwhere(hop != NO_HOP)}
        assert found == oracle_next_hops(topology, made.colours[colour].failure)
    # The condensed rows must match the overlay.
    table = made.table()
    size = made.sizes(table)
    assert (size.rows <= size.bound).all()
    entries = uncondense(table, o.n, made.home)
    assert not entries.clashes.used.size
    assert np.array_equal(entries.base, o.base)
    assert np.array_equal(entries.delta_key, o.delta_key)
    assert np.array_equal(entries.delta_next, o.delta_next)
    # An entry may be missing only if the failure disconnects its destination.
    gone = (o.delta_next == NO_HOP).sum() + o.colours * ((o.base == NO_HOP).sum() - o.n)
    assert entries.missing.set_sizes.sum() == gone

"""Compares the failure check of reduced topologies with a new unreduced search after each failure."""

from __future__ import annotations

import random

import pytest

from momlint.model.bridged.network import net_of
from momlint.prove.bridged.loops.search import Outcomes
from tests.prove.bridged.engines import single_points, topology_of
from tests.support.budget import SCALE

pytestmark = pytest.mark.slow

FILTERS = ("#", "#", "a/#", "a/x", "b/#")


def random_topology(rng: random.Random) -> str:
    """Return a topology with cycles, standbys, shared connections and hop limits."""
    names = [f"n{number}" for number in range(rng.randint(3, 6))]
    split = rng.choice(["connection", "connection", "link", "none"])
    lines = ["momlint: 1", "brokers:", *(f"  {name}:" for name in names)]
    lines += [f"routing: {{protocol: relay, syntax: mqtt, guard: {{split_horizon: {split}}}}}", "links:"]
    pairs = [[name, rng.choice(names[:number])] for number, name in enumerate(names) if number]
    for number, (tail, head) in enumerate(pairs + [rng.sample(names, 2) for _ in range(rng.randrange(4))]):
        ends = f"between: [{tail}, {head}]" if rng.random() < 0.7 else f"from: {tail}, to: {head}"
        standby = rng.choice([name for name in names if name not in (tail, head)])
        optional = (f"alternatives: {{{head}: [{standby}]}}", "connection: shared", "max_hops: 2")
        extra = "".join(f", {option}" for option in optional if rng.random() < 0.3)
        lines.append(f'  - {{id: l{number}, {ends}, topics: [{{filter: "{rng.choice(FILTERS)}"}}]{extra}}}')
    for key, filters in (("subscriptions", ("#", "a/#", "b/#")), ("publications", ("a/#", "a/x", "b/#"))):
        chosen = sorted({(rng.choice(names), rng.choice(filters)) for _ in range(5)})
        lines += [f"{key}:", *(f'  - {{at: {broker}, filter: "{pattern}"}}' for broker, pattern in chosen)]
    return "\n".join(lines) + "\n"


@pytest.mark.parametrize("few", [0, 4])
def test_shared_graphs_give_the_findings_of_separate_searches(few: int, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("momlint.prove.bridged.loops.search.REDUCE_FROM", 0)
    monkeypatch.setattr("momlint.prove.bridged.graph.forwarding.FEW", few)
    rng, count, shared = random.Random(few), 16 * SCALE, 0
    for text in (random_topology(rng) for _ in range(count)):
        net = net_of(topology_of(text))
        full, reduced = Outcomes(net, "graph"), Outcomes(net, "graph")
        full.compute()
        reduced.find_faults()
        assert single_points(reduced) == single_points(full), text
        shared += "shared failures" in reduced.applied
    assert shared > count / 2

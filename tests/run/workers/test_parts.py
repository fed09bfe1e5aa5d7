"""Test that a distributed analysis gives the same results as a serial one."""

from __future__ import annotations

from itertools import chain
from pathlib import Path

import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st

from momlint.checking import Options
from momlint.model.routed.arcs import Elements
from momlint.model.routed.blocks import DestinationBlock, LinkData
from momlint.model.routed.overlay import Overlay
from momlint.model.routed.queries import Kind, QueryProved, Refuted, RoutingQuery
from momlint.model.topology.takeover import FailoverTargets
from momlint.prove.routed.graph.engine import GraphEngine
from momlint.prove.routed.graph.latency import timings
from momlint.prove.routed.graph.transient_loops import mixed_loops
from momlint.prove.routed.table_scans import SweepKind, loops_of, sweep
from momlint.run.workers import Processes, Serial, ShardLimits
from momlint.run.workers.divided import Parts
from momlint.run.workers.routed_jobs import blocks_of_pairs
from momlint.solvers.routed import SmtEngine
from tests.run.workers.reports import rendered
from tests.run.workers.topologies import large_topology
from tests.support.budget import SCALE
from tests.support.checking import check_files, lint_files
from tests.support.strategies import any_overlays

LIMITS = ShardLimits()


def parts() -> Parts:
    """Return a distributor that splits every query into very small parts."""
    return Parts(Serial(), min_seconds=0.0, target=1e-6)


def ask(overlay: Overlay, kind: Kind) -> RoutingQuery:
    colours = np.arange(overlay.colours, dtype=np.int32)
    return RoutingQuery(kind, overlay.pair_source, overlay.pair_dest, colours, 2 if kind == "arrive-within" else None)


def keys(verdict: object) -> list[int]:
    if isinstance(verdict, Refuted):
        return verdict.failing.tolist()
    assert isinstance(verdict, QueryProved)
    return []


@settings(suppress_health_check=[HealthCheck.too_slow], deadline=None, max_examples=60 * SCALE)
@given(any_overlays(), st.sampled_from(["arrive", "arrive-within", "connected"]))
@pytest.mark.slow
def test_graph_queries_match(overlay: Overlay, kind: Kind) -> None:
    found = parts().decide("graph", None, overlay, ask(overlay, kind))
    if found is None:
        assert not overlay.pair_source.size
        return
    assert found.undecided == ()
    assert keys(found.answer) == keys(GraphEngine().decide(overlay, ask(overlay, kind)))


@pytest.mark.slow
@settings(suppress_health_check=[HealthCheck.too_slow], deadline=None, max_examples=15 * SCALE)
@given(any_overlays(), st.sampled_from(["arrive", "arrive-within", "connected"]))
def test_smt_queries_match(overlay: Overlay, kind: Kind) -> None:
    found = parts().decide("smt", None, overlay, ask(overlay, kind))
    if found is not None:
        assert keys(found.answer) == keys(SmtEngine().decide(overlay, ask(overlay, kind)))


@settings(suppress_health_check=[HealthCheck.too_slow], deadline=None, max_examples=40 * SCALE)
@given(any_overlays())
def test_surveys(overlay: Overlay) -> None:
    elements = Elements(overlay.links, overlay.n)
    asked = range(len(elements))
    found = parts().survey("graph", None, overlay, elements, asked)
    if found is not None:
        assert found.answer == GraphEngine().survey(overlay, elements, asked)


@pytest.mark.slow
@settings(suppress_health_check=[HealthCheck.too_slow], deadline=None, max_examples=40 * SCALE)
@given(any_overlays(), st.data())
def test_latencies(overlay: Overlay, data: st.DataObject) -> None:
    # Very large latencies overflow int64 and must be sent as Python integers.
    largest = data.draw(st.sampled_from([3.0, 1e16]))
    processing = data.draw(st.lists(st.floats(0, largest), min_size=overlay.n, max_size=overlay.n))
    takeover = {0: FailoverTargets.shared(overlay.n - 1)} if overlay.n > 1 else {}
    unknown = np.zeros(0, np.int64)
    given_ = (overlay, processing, overlay.pair_source, overlay.pair_dest, takeover, unknown)
    found = parts().timings(*given_)
    if found is None:
        assert overlay.pair_source.size < 2
        return
    whole = timings(*given_)
    assert found.answer.delays.unit == whole.delays.unit
    for name in ("hops", "latency", "pair", "colour", "colour_source", "colour_dest", "colour_hops", "colour_latency"):
        assert getattr(found.answer, name).tolist() == getattr(whole, name).tolist(), name


@settings(suppress_health_check=[HealthCheck.too_slow], deadline=None, max_examples=40 * SCALE)
@given(any_overlays(), st.sampled_from(["longer", "dead", "loops"]))
def test_sweeps(overlay: Overlay, kind: SweepKind) -> None:
    found = parts().sweep(kind, None, overlay)
    whole = sweep(kind, overlay, DestinationBlock(0, overlay.n), LinkData(overlay))
    if kind == "loops":
        merged, other = loops_of(overlay, found), mixed_loops(overlay)
        assert merged.columns.tolist() == other.columns.tolist()
        assert [merged.core(i) for i in range(merged.size)] == [other.core(i) for i in range(other.size)]
        return
    assert all(part.undecided is None for part in found)
    rows = [zip(part.key.tolist(), (part.row if kind == "dead" else part.key).tolist(), strict=True) for part in found]
    expected = zip(whole.key.tolist(), (whole.row if kind == "dead" else whole.key).tolist(), strict=True)
    assert sorted(chain.from_iterable(rows)) == sorted(expected)


@given(st.lists(st.integers(0, 9)).map(lambda ids: np.array(ids, np.int32)), st.floats(0.1, 12))
def test_blocks_never_split_a_destination(dests: np.ndarray, size: float) -> None:
    blocks = blocks_of_pairs(dests, size)
    assert sorted(np.concatenate(blocks).tolist()) == list(range(len(dests)))
    seen: set[int] = set()
    for block in blocks:
        block_dests = set(dests[block].tolist())
        assert seen.isdisjoint(block_dests)
        seen |= block_dests


def test_a_cheap_query_is_not_distributed() -> None:
    n = 3
    hop = np.array([[-1, 0, 0], [1, -1, 1], [2, 2, -1]], np.int32)
    ends = np.array([0, 0, 1, 1, 2, 2], np.int32), np.array([1, 2, 0, 2, 0, 1], np.int32)
    unit_costs, link = np.ones(6), np.array([0, 1, 0, 2, 1, 2], np.int32)
    pairs = ends
    none = np.zeros(0, np.int64)
    normal = np.zeros((1, 3), bool)
    overlay = Overlay(
        n, *ends, unit_costs, unit_costs, link, 3, hop, np.full((n, n), -1, np.int32), none, none.astype(np.int32),
        none.astype(np.int32), normal, normal, *pairs,
    )  # fmt: skip
    cautious = Parts(Serial())
    assert cautious.decide("graph", None, overlay, ask(overlay, "arrive")) is None
    assert cautious.survey("graph", None, overlay, Elements(3, 3), range(6)) is None
    assert cautious.sweep("longer", None, overlay) is None
    assert cautious.timings(overlay, [0.0] * 3, *pairs, {}, none) is None
    assert parts().decide("nusmv", None, overlay, ask(overlay, "arrive")) is None


@pytest.mark.slow
def test_a_split_topology_gives_the_same_report(tmp_path: Path) -> None:
    path = tmp_path / "torus.mom.yaml"
    path.write_text(large_topology(4, 5, 60, damaged=3))
    options = Options(engine="auto")  # type: ignore[arg-type]
    alone = lint_files([str(path)], options)
    assert {"MOM302", "MOM601"} <= {finding.code for finding in alone.findings}
    with Processes(2, LIMITS) as pool:
        together = check_files([str(path)], options, pool, limits=LIMITS, large=0.0, min_seconds=0.0)
    assert rendered(together) == rendered(alone)


@pytest.mark.slow
def test_a_pool_can_be_reused_for_several_topologies(tmp_path: Path) -> None:
    # A worker must not reuse the previous topology's cached overlay.
    with Processes(1, LIMITS) as pool:
        for seed in (5, 6, 7):
            path = tmp_path / f"{seed}.mom.yaml"
            path.write_text(large_topology(3, 4, 30, seed=seed, damaged=6))
            together = check_files([str(path)], Options(), pool, limits=LIMITS, large=0.0, min_seconds=0.0)
            assert rendered(together) == rendered(lint_files([str(path)], Options()))


@pytest.mark.slow
def test_workers_check_leaves_without_their_next_hops(tmp_path: Path) -> None:
    path = tmp_path / "edges.mom.yaml"
    path.write_text(
        "momlint: 1\n"
        "brokers: {a: , b: , lone: {transit: false}, 'edge-{n}': {for_each: {n: 1..250}, transit: false}}\n"
        "links: [[a, b], [lone, b], ['edge-*', a], ['edge-*', b]]\n"
        "topics: {t: {publishers: [a], subscribers: [lone, 'edge-*'], max_hops: 1}}\n"
        "failures: {tolerate: {links: 1}}\n"
    )
    alone = lint_files([str(path)], Options())
    assert {"MOM502", "MOM602"} <= {finding.code for finding in alone.findings}
    with Processes(2, LIMITS) as pool:
        together = check_files([str(path)], Options(), pool, limits=LIMITS, large=0.0, min_seconds=0.0)
    assert rendered(together) == rendered(alone)

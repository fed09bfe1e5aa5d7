"""Time each engine's search for failures that disconnect brokers.

    python -m bench.bench_resilience [--quick] [--promise]

The first table gives CPU seconds for all pairs of random regular topologies, excluding set-up. `set` searches for the
smallest disconnecting failure of two or more elements.

The second table (``--promise``) gives the elapsed seconds of ``check --select MOM502`` with ``tolerate: {links: 2}``.
``mesh`` has degree 4 and no finding. ``2-cut`` joins two meshes by two links. ``ring`` has one topic per link.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable, Sequence
from functools import partial

import networkx as nx
import numpy as np

from momlint.analysers.interface import EngineChoice
from momlint.analysers.routed.graph import GraphEngine
from momlint.analysers.routed.overlay.build import build_overlay
from momlint.analysers.routed.overlay.elements import Elements
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.questions.failures import Smallest, Tolerated
from momlint.analysers.routed.smt import SmtEngine
from momlint.findings import Place, Report
from momlint.lint import Options, lint_bytes, merge
from momlint.model.topology.resolved import Broker, Link, Tolerate, Topology


def overlay(graph: nx.Graph) -> tuple[Overlay, Elements]:
    """Build an overlay without routing tables, which these queries do not use."""
    n = len(graph)
    place = Place(0, ())
    topology = Topology(
        "bench",
        [Broker(str(b), place) for b in range(n)],
        [Link(f"{a}--{b}", place, a, b) for a, b in graph.edges],
        [],
        "tables",
    )
    return build_overlay(topology), Elements.of(topology)


def timed(work: Callable[[], object]) -> tuple[float, object]:
    """Return the CPU seconds and the result of `work`."""
    started = time.process_time()
    answer = work()
    return time.process_time() - started, answer


def main(arguments: Sequence[str]) -> None:
    """Print the tables. ``--quick`` skips the largest sizes."""
    if "--promise" in arguments:
        promises(quick="--quick" in arguments)
        return
    graph_engine, smt_engine = GraphEngine(), SmtEngine()
    small, _ = overlay(nx.cycle_graph(4))
    smt_engine.smallest(small, Elements(4, 4), Tolerate(2), 2)  # import z3 before timing
    print(f"{'brokers':>8} {'links':>6}  {'question':<28} {'graph':>8} {'smt':>8}  answer")
    sizes = [(50, 4), (100, 4), (200, 6)] if "--quick" in arguments else [(50, 4), (100, 4), (200, 6), (1000, 6)]
    for n, degree in sizes:
        made, elements = overlay(nx.random_regular_graph(degree, n, seed=1))
        everything = range(len(elements))
        seconds, found = timed(partial(graph_engine.survey, made, elements, everything))
        assert isinstance(found, tuple)
        other = "" if n > 50 else f"{timed(partial(smt_engine.survey, made, elements, everything))[0]:8.2f}"
        print(f"{n:>8} {elements.links:>6}  {'every single failure':<28} {seconds:8.2f} {other:>8}  {len(found)} cut")
        for promise in (Tolerate(2), Tolerate(1, 1), Tolerate(0, 2), Tolerate(3), Tolerate(2, 1)):
            row = []
            answers = []
            for engine in (graph_engine, smt_engine):
                if n > 200 and engine is smt_engine:
                    row.append("")
                    continue
                seconds, answer = timed(partial(engine.smallest, made, elements, promise, 2))
                row.append(f"{seconds:8.2f}")
                answers.append(answer)
            assert all(answer == answers[0] or not isinstance(answer, Tolerated | Smallest) for answer in answers)
            name = f"set of {promise.links} links, {promise.brokers} brokers"
            print(
                f"{n:>8} {elements.links:>6}  {name:<28} {row[0]:>8} {row[1]:>8}  {type(answers[0]).__name__.lower()}"
            )
    for name, graph in (("tree", nx.random_labeled_tree(1000, seed=1)), ("star", nx.star_graph(999))):
        made, elements = overlay(graph)
        seconds, found = timed(partial(graph_engine.survey, made, elements, range(len(elements))))
        assert isinstance(found, tuple)
        pairs = int(np.sum([cut.pairs for cut in found]))
        print(
            f"{1000:>8} {elements.links:>6}  {name + ', every single failure':<28} {seconds:8.2f} {'':>8}  "
            f"{len(found)} cut, {pairs:,} pairs in all"
        )
    promises(quick="--quick" in arguments)


def promises(*, quick: bool) -> None:
    """Print the time to check tolerance of two link failures, under the default time limit."""
    check(text(nx.cycle_graph(4), every_link=False), "smt")  # import z3 before timing
    print(f"{'brokers':>8} {'links':>6}  {'any 2 links':<28} {'graph':>8} {'smt':>8}  answer")
    sizes = (100,) if quick else (100, 200, 400)
    for n in sizes:
        halves = [nx.random_regular_graph(4, n // 2, seed=seed) for seed in (1, 2)]
        joined = nx.disjoint_union(*halves)
        joined.add_edges_from([(0, n // 2), (1, n // 2 + 1)])
        graphs = {"mesh": nx.random_regular_graph(4, n, seed=1), "2-cut": joined, "ring": nx.cycle_graph(n)}
        for kind, graph in graphs.items():
            row, answer = [], ""
            for engine in ("graph", "smt"):
                started = time.perf_counter()
                found = check(text(graph, every_link=kind == "ring"), engine)
                row.append(f"{time.perf_counter() - started:8.2f}")
                codes = [finding.code for finding in found.findings]
                topics = sum(len(finding.affected.topics) for finding in found.findings if finding.affected)
                what = " and ".join(codes) or "kept"
                said = f"{what}, {topics} topics" if topics else what
                answer = said if not answer or answer == said else f"{answer}; smt: {said}"
            print(f"{n:>8} {graph.number_of_edges():>6}  {kind:<28} {row[0]:>8} {row[1]:>8}  {answer}")


def text(graph: nx.Graph, *, every_link: bool) -> bytes:
    """Return a topology file. With `every_link` it has one topic per link; otherwise all pairs are required."""
    lines = ["momlint: 1", "brokers:", *(f"  b{b}:" for b in graph), "links:"]
    lines += [f"  - {{between: [b{a}, b{b}]}}" for a, b in graph.edges]
    if every_link:
        lines.append("topics:")
        lines += [f"  t{a}-{b}: {{publishers: [b{a}], subscribers: [b{b}]}}" for a, b in graph.edges]
    return "\n".join([*lines, "failures:", "  tolerate: {links: 2}", ""]).encode()


def check(data: bytes, engine: EngineChoice) -> Report:
    """Check a topology for MOM502 only."""
    options = Options(engine=engine, select=("MOM502", "MOM901"))
    return merge([lint_bytes(data, "estate.yaml", options)], options)


if __name__ == "__main__":
    main(sys.argv[1:])

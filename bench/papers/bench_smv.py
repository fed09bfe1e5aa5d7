"""Time the rendering of NuSMV models, and compare NuSMV with momlint's engines.

    python -m bench.papers.bench_smv render [--plot FILE]  models for 6 to 384 brokers
    python -m bench.papers.bench_smv topics                10 to 10,000 topics on fifty brokers
    python -m bench.papers.bench_smv engines [--quick]     NuSMV, smt and graph on the same topologies

`engines` needs NuSMV (MOMLINT_NUSMV or PATH). It checks delivery in normal operation and under each single link
failure, with shortest-path tables from networkx. Times cover the whole process, including imports and rendering.
docs/sources.md gives the source of the published figures.

`render` starts from finished tables of random graphs with twice as many links as brokers, and compares with Table 5-8
of the thesis. A model has one specification per super-path or broker pair, and one loop specification per broker.

`topics` takes the mean of ten draws of topics with one publisher and five subscribers, and compares with Table 5-5. The
published times without reduction include repeated pairs.

In `engines`, the times of smt and graph should differ by at most 0.20 of NuSMV's.
"""

from __future__ import annotations

import argparse
import dataclasses
import os
import pickle
import random
import statistics
import sys
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

import numpy as np

from momlint.model.formulas.vocabulary import SpecVocabulary, names_of
from momlint.model.routed.overlay import Overlay
from momlint.model.routed.super_paths import super_paths
from momlint.prove.routed.next_hops.build import build_overlay

ROOT = Path(__file__).resolve().parents[2]
#: The published rendering times as (brokers, milliseconds).
PUBLISHED_RENDERING = ((6, 85), (12, 379), (24, 729), (48, 1_069), (96, 9_336), (192, 144_605), (384, 2_591_069))
#: The published results as (topics, remaining pairs, milliseconds with and without sub-path detection).
PUBLISHED_SUB_PATHS = (
    (10, 30, 2, 7), (50, 120, 3, 27), (100, 200, 7, 67), (500, 468, 15, 183), (1_000, 550, 18, 318),
    (5_000, 570, 21, 7_942), (10_000, 588, 37, 58_627),
)  # fmt: skip
SUBSCRIBERS = 5


def numbered(overlay: Overlay) -> SpecVocabulary:
    """Return the names 1 … n for brokers and 1 … C for colours."""
    colours = tuple(str(i + 1) for i in range(overlay.colours)) if overlay.colours > 1 else ()
    return SpecVocabulary(tuple(str(i + 1) for i in range(overlay.n)), colours)


def topic_pairs(n: int, topics: int, seed: int) -> list[tuple[int, int]]:
    """Return the (source, destination) pairs of random topics with five subscribers each, including repeats."""
    chance = random.Random(seed)
    found = []
    for _ in range(topics):
        source, *dests = chance.sample(range(n), min(n, SUBSCRIBERS + 1))
        found += [(source, dest) for dest in dests]
    return found


def with_pairs(overlay: Overlay, pairs: Sequence[tuple[int, int]]) -> Overlay:
    """Return the overlay with `pairs` as its required pairs."""
    wanted = sorted(set(pairs))
    return dataclasses.replace(
        overlay,
        pair_source=np.array([s for s, _ in wanted], np.int32),
        pair_dest=np.array([d for _, d in wanted], np.int32),
    )


def rendering(n: int, seed: int, *, all_pairs: bool) -> tuple[float, int]:
    """Return the CPU milliseconds to render the model of a random graph of `n` brokers, and its length."""
    from bench.engines.bench_smt import next_hops, random_graph
    from momlint.solvers.routed.smv import render_overlay

    graph = random_graph(n, 2 * n if n > 6 else 8, seed)
    hops = next_hops(graph, n)
    edges = sorted(tuple(sorted(edge)) for edge in graph.edges)
    arcs = sorted((a, b, i) for i, edge in enumerate(edges) for a, b in (edge, edge[::-1]))
    tail, head, link = (np.array(column, np.int32) for column in zip(*arcs, strict=True))
    begin = time.process_time()
    # Exclude the computation of the tables, as the published figures do.
    overlay = with_pairs(
        Overlay(
            n, tail, head, np.ones(len(arcs)), np.ones(len(arcs)), link, len(edges), hops, np.full_like(hops, -1),
            np.zeros(0, np.int64), np.zeros(0, np.int32), np.zeros(0, np.int32),
            np.zeros((1, len(edges)), bool), np.zeros((1, n), bool), np.zeros(0, np.int32), np.zeros(0, np.int32),
        ),
        [(s, d) for s in range(n) for d in range(n) if s != d],
    )  # fmt: skip
    text = render_overlay(overlay, numbered(overlay), all_pairs=all_pairs)
    return (time.process_time() - begin) * 1000, len(text)


def render(plot: str | None) -> None:
    """Print the time to render a model with specifications for every super-path and for loops."""
    from bench.papers.chart import Line, line_chart

    rendering(6, 0, all_pairs=False)  # load the imports and the template before timing
    print("| brokers | published, ms | super-paths, ms | kB | all pairs, ms | kB | ratio |")
    print("|---:|---:|---:|---:|---:|---:|---:|")
    ours, baseline = [], []
    for n, then in PUBLISHED_RENDERING:
        short = [rendering(n, seed, all_pairs=False) for seed in range(3)]
        full = [rendering(n, seed, all_pairs=True) for seed in range(3)]
        a, b = (statistics.median(ms for ms, _ in runs) for runs in (short, full))
        print(f"| {n} | {then:,} | {a:.0f} | {short[0][1] / 1000:,.0f} | {b:.0f} | {full[0][1] / 1000:,.0f} "
              f"| {then / b:,.0f} |", flush=True)  # fmt: skip
        ours.append((float(n), b))
        baseline.append((float(n), float(then)))
    if plot is not None:
        lines = [Line("published", baseline), Line("momlint, all pairs", ours)]
        chart = line_chart("Rendering a NuSMV model", "brokers", "milliseconds", lines, log=True)
        Path(plot).write_text(chart, encoding="utf-8")


def marked(overlay: Overlay, pairs: Sequence[tuple[int, int]]) -> int:
    """Count the pairs that remain after the published sub-path algorithm.

    It visits destinations in order and marks all broker pairs on each proved path, in both directions.
    """
    done: set[tuple[int, int]] = set()
    left = 0
    for source, dest in sorted(pairs, key=lambda pair: pair[1]):
        if (source, dest) in done:
            continue
        left += 1
        path = [source]
        while path[-1] != dest:
            path.append(int(overlay.base[dest, path[-1]]))
        for i, a in enumerate(path):
            for b in path[i + 1 :]:
                done |= {(a, b), (b, a)}
    return left


def topics() -> None:
    """Print the remaining pairs and rendering times for fifty brokers, with and without sub-path detection."""
    from momlint.model.topology import load_source
    from momlint.solvers.routed.smv import render_overlay
    from momlint.source import read_source

    path = ROOT / "examples" / "topologies" / "fifty-brokers" / "topology.yaml"
    (loaded,) = load_source(read_source(path.read_bytes(), str(path)))
    assert loaded.topology is not None
    whole, names = build_overlay(loaded.topology), names_of(loaded.topology)
    print("| topics | pairs with repeats | distinct | published | its algorithm | super-paths | with, ms "
          "| all distinct, ms | published with, ms | without, ms |")  # fmt: skip
    print("|---:" * 10 + "|")
    render_overlay(whole, names)
    for count, left, with_ms, without_ms in PUBLISHED_SUB_PATHS:
        rows = []
        for seed in range(10):
            pairs = topic_pairs(whole.n, count, seed)
            overlay = with_pairs(whole, pairs)
            times = []
            for everything in (False, True):
                begin = time.perf_counter()
                render_overlay(overlay, names, all_pairs=everything, loops=False)
                times.append((time.perf_counter() - begin) * 1000)
            rows.append((overlay.pair_source.size, marked(overlay, pairs), int(super_paths(overlay).sum()), *times))
        distinct, by_marks, kept, a, b = (statistics.mean(column) for column in zip(*rows, strict=True))
        cells = [f"{count:,}", f"{count * SUBSCRIBERS:,}", f"{distinct:.0f}", left, f"{by_marks:.0f}", f"{kept:.0f}"]
        cells += [f"{a:.0f}", f"{b:.0f}", f"{with_ms:,}", f"{without_ms:,}"]
        print(f"| {' | '.join(map(str, cells))} |", flush=True)


def child(engine: str, file: str) -> None:
    """Check delivery in the pickled overlay with one engine and print the verdict."""
    from momlint.model.routed.queries import Engine, RoutingQuery

    with open(file, "rb") as stream:
        overlay: Overlay = pickle.load(stream)
    if engine == "nusmv, one specification per pair":
        from momlint.solvers.nusmv import find_nusmv, run
        from momlint.solvers.routed.smv import render_overlay

        answers = run(
            find_nusmv(), render_overlay(overlay, numbered(overlay), all_pairs=True, loops=False), traces=False
        )
        print("Proved" if all(answer.holds for answer in answers) else "Refuted")
        return
    if engine == "nusmv, literal model":
        from momlint.solvers.nusmv import find_nusmv, run
        from momlint.solvers.routed.smv import render_overlay

        text = render_overlay(overlay, numbered(overlay), all_pairs=True, loops=False, literal=True)
        print("Proved" if all(answer.holds for answer in run(find_nusmv(), text, traces=False)) else "Refuted")
        return
    chosen: Engine
    if engine == "nusmv":
        from momlint.prove.routed.next_hops.routing import walk
        from momlint.solvers.routed.smv import SmvEngine

        chosen = SmvEngine(walk)
    elif engine == "smt":
        from momlint.solvers.routed import SmtEngine

        chosen = SmtEngine()
    else:
        from momlint.prove.routed.graph.engine import GraphEngine

        chosen = GraphEngine()
    colours = np.arange(overlay.colours, dtype=np.int32)
    print(
        type(chosen.decide(overlay, RoutingQuery("arrive", overlay.pair_source, overlay.pair_dest, colours))).__name__
    )


def measured(engine: str, file: str, limit: float) -> tuple[float, float] | None:
    """Return the CPU seconds and peak MB of an engine's process tree, or None after `limit` seconds.

    The tables are correct, so any verdict other than proved is an error.
    """
    import signal
    import subprocess

    process = subprocess.Popen(
        [sys.executable, "-m", "bench.papers.bench_smv", "child", engine, file],
        cwd=ROOT, stdout=subprocess.PIPE, text=True, start_new_session=True,
    )  # fmt: skip
    signal.signal(signal.SIGALRM, lambda *_: os.killpg(process.pid, signal.SIGKILL))
    signal.setitimer(signal.ITIMER_REAL, limit)
    assert process.stdout is not None
    said = process.stdout.read().strip()
    _, status, usage = os.wait4(process.pid, 0)
    signal.setitimer(signal.ITIMER_REAL, 0)
    process.returncode = os.waitstatus_to_exitcode(status)
    if process.returncode == -signal.SIGKILL:
        return None
    if said != "Proved":
        raise SystemExit(f"{engine}: {said or 'no verdict'}")
    return usage.ru_utime + usage.ru_stime, usage.ru_maxrss / 1024


def engines(*, quick: bool) -> None:
    """Print the whole-process time and memory of each engine on the same topologies."""
    from bench.engines.bench_smt import random_graph, single_link

    def cell(found: tuple[float, float] | None, limit: float) -> str:
        return f"over {limit:.0f} | " if found is None else f"{found[0]:.2f} | {found[1]:.0f}"

    names = ("graph", "smt", "nusmv", "nusmv, one specification per pair", "nusmv, literal model")
    print("| brokers | links | colours | topics | pairs | " + " | ".join(f"{name}, s | MB" for name in names)
          + " | nusmv / smt | nusmv / graph | (smt - graph) / nusmv |")  # fmt: skip
    print("|---:" * (5 + 2 * len(names) + 3) + "|")
    for n, links in ((24, 40), (50, 75), (96, 144)):
        healthy = single_link(random_graph(n, links, n), n)
        every = [(a, b) for a in range(n) for b in range(n) if a != b]
        for count in (10, 100, 1_000, 0):
            overlay = with_pairs(healthy, topic_pairs(n, count, 1) if count else every)
            with tempfile.NamedTemporaryFile(suffix=".pickle") as stream:
                pickle.dump(overlay, stream)
                stream.flush()
                cells, seconds = [], {}
                for name in names:
                    # The literal model is too slow beyond 24 brokers.
                    limit = 60.0 if name.startswith("nusmv, ") else 300.0
                    if name == "nusmv, literal model" and (n > 24 or quick):
                        cells.append("| ")
                        continue
                    found = measured(name, stream.name, limit)
                    seconds[name] = found[0] if found else float("inf")
                    cells.append(cell(found, limit))
            print(
                f"| {n} | {links} | {overlay.colours} | {f'{count:,}' if count else 'all pairs'} "
                f"| {overlay.pair_source.size:,} | {' | '.join(cells)} "
                f"| {seconds['nusmv'] / seconds['smt']:.1f} | {seconds['nusmv'] / seconds['graph']:.1f} "
                f"| {(seconds['smt'] - seconds['graph']) / seconds['nusmv']:.2f} |",
                flush=True,
            )


def main() -> None:
    """Run the selected benchmark."""
    if sys.argv[1:2] == ["child"]:
        child(*sys.argv[2:])
        return
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table", choices=("render", "topics", "engines"))
    parser.add_argument("--plot", help="with `render`, write a chart to this file")
    parser.add_argument("--quick", action="store_true", help="with `engines`, skip the literal model")
    chosen = parser.parse_args()
    if chosen.table == "render":
        render(chosen.plot)
    elif chosen.table == "topics":
        topics()
    else:
        engines(quick=chosen.quick)


if __name__ == "__main__":
    main()

"""Reproduces chapters 5 and 6 of the thesis. `model_checking` and `recovery` have the results that it repeats."""

from __future__ import annotations

from collections.abc import Iterator
from itertools import permutations

from bench.papers.bench_condense import DEGREE, regular_topology
from bench.papers.bench_smv import PUBLISHED_RENDERING, marked, rendering, topic_pairs, with_pairs
from bench.papers.chart import Line, line_chart
from bench.papers.examples import errors, path, spaced, topology, verdict
from bench.papers.outages import outage
from bench.papers.results import Result, Settings, compared
from momlint.model.routed.super_paths import super_paths
from momlint.plan.recovery.tables import plan
from momlint.prove.routed.next_hops.build import build_overlay

SIX, FAILED = "topologies/six-brokers/topology.yaml", "topologies/six-brokers/broker-1-failed.yaml"
#: Table 5-4: the publisher and the subscribers of each topic while broker 1 is down.
MOVED_TOPICS = {"A": "2 to 2 5", "B": "3 to 4", "C": "5 to 3 6", "D": "6 to 3"}


def reproduce(settings: Settings) -> Iterator[Result]:
    """Yield the results in the order of the thesis."""
    yield from _three_brokers()
    yield from _six_brokers()
    yield from _rendering(settings)
    yield from _sub_paths()
    yield compared("6.4", "triangle: delivery in every colour", "holds", verdict("topologies/triangle/topology.yaml"))
    yield from _table_sizes(settings)
    yield from outage(settings, "6.3.2", "long-outage", 150.0, "thesis, Figures 6-15 to 6-17")


def _three_brokers() -> Iterator[Result]:
    yield compared(
        "5.1.2", "clients move, match and return", "holds", verdict("topologies/three-brokers/topology.yaml")
    )
    # The printed formula holds, because no run meets its premise. That is another error.
    refutations = (finding for finding in errors("topologies/three-brokers/slip.yaml") if finding.rule == "spec-false")
    false = {finding.data["specification"] for finding in refutations}
    printed, bracketed = ("fails" if name in false else "holds" for name in ("as-printed", "with-brackets"))
    yield compared("5.1.2", "failover formula as printed", "holds", printed)
    yield Result("5.1.2", "the same formula with brackets", "none", bracketed, None, "brackets")


def _six_brokers() -> Iterator[Result]:
    yield compared("5.2.4", "six brokers: delivery", "holds", verdict(SIX))
    network = topology(FAILED)
    names = [broker.id for broker in network.brokers]
    for topic in network.topics:
        paths = [path(FAILED, names[topic.publishers[0]], names[dest], colour=1) for dest in topic.subscribers]
        ends = f"{paths[0][0]} to {spaced(brokers[-1] for brokers in paths)}"
        yield compared("Table 5-4", f"topic {topic.name} without broker 1", MOVED_TOPICS[topic.name], ends)
    yield compared("5.2.2", "delivery after the split failover", "holds", verdict(FAILED))
    walks = (
        spaced(finding.witness.walk) for finding in errors("topologies/six-brokers/misrouted.yaml") if finding.witness
    )
    yield compared("5.2.5", "counterexample for a wrong route", "1 2 4 6", ", ".join(walks))


def _rendering(settings: Settings) -> Iterator[Result]:
    published = PUBLISHED_RENDERING[:3] if settings.is_quick else PUBLISHED_RENDERING
    rendering(6, 0, all_pairs=True)  # load the template before timing
    measured = [(brokers, rendering(brokers, 0, all_pairs=True)[0]) for brokers, _ in published]
    for (brokers, theirs), (_, ours) in zip(published, measured, strict=True):
        yield Result(
            "Table 5-8", f"ms to write SMV, {brokers} brokers", f"{theirs:,}", f"{ours:,.1f}", None, "hardware"
        )
    lines = [Line("published, on other hardware", published), Line("momlint", measured)]
    settings.draw(
        "rendering.svg",
        line_chart("Writing a NuSMV model (thesis, Table 5-8)", "brokers", "milliseconds", lines, log=True),
    )


def _sub_paths() -> Iterator[Result]:
    overlay, proved = build_overlay(topology(SIX)), (0, 4)
    others = (pair for pair in permutations(range(overlay.n), 2) if pair != proved)
    covered = (pair for pair in others if super_paths(with_pairs(overlay, [proved, pair])).sum() == 1)
    computed = spaced(f"{source + 1}-{dest + 1}" for source, dest in covered)
    yield compared("5.4", "sub-paths of 1-5", "1-2 1-4 2-4 2-5 4-5", computed)
    pairs = topic_pairs(overlay.n, 1_000, seed=0)
    kept = int(super_paths(with_pairs(overlay, pairs)).sum())
    computed = f"{kept} ({marked(overlay, pairs)} by the published rule)"
    yield Result("Table 5-9", "paths to check, 1,000 topics", "9", computed, kept == 9, "sub-paths")


def _table_sizes(settings: Settings) -> Iterator[Result]:
    plain, condensed = [], []
    broker_counts = (16, 32) if settings.is_quick else (16, 32, 64, 128)
    for brokers in broker_counts:
        planned = plan(regular_topology(brokers, DEGREE, seed=0))
        sizes = planned.sizes(planned.table())
        plain.append((brokers, sizes.plain_entries))
        condensed.append((brokers, int(sizes.rows.max())))
    for subject, formula, measured, fits in (
        ("plain entries", "(L + 1)(N - 1)", plain, all(size == (n * DEGREE // 2 + 1) * (n - 1) for n, size in plain)),
        (
            "condensed entries",
            f"at most {DEGREE}(N - 1)",
            condensed,
            all(size <= DEGREE * (n - 1) for n, size in condensed),
        ),
    ):
        computed = spaced(size for _, size in measured)
        yield Result("6.3.1", f"{subject}, N = {spaced(broker_counts)}", formula, computed, fits, is_from_formula=True)
    lines = [Line("one table for each colour", plain), Line("largest condensed table", condensed)]
    settings.draw(
        "condensing.svg",
        line_chart("Routing entries (thesis, Figures 6-11 and 6-12)", "brokers", "entries", lines, log=True),
    )

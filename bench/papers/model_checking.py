"""Reproduces the fifty-broker results of the paper on model checking."""

from __future__ import annotations

from collections.abc import Iterator
from statistics import mean

from bench.papers.bench_smv import PUBLISHED_SUB_PATHS, SUBSCRIBERS, marked, topic_pairs, with_pairs
from bench.papers.chart import Line, line_chart
from bench.papers.examples import errors, path, spaced, topology, verdict
from bench.papers.results import Result, Settings, compared
from momlint.model.routed.super_paths import super_paths
from momlint.prove.routed.next_hops.build import build_overlay

FIFTY = "topologies/fifty-brokers/topology.yaml"


def reproduce(settings: Settings) -> Iterator[Result]:
    """Yield the results in the order of the paper."""
    yield compared("IV", "fifty brokers: delivery without loops", "holds", verdict(FIFTY))
    yield from _sub_paths(settings)
    yield compared("V", "path from 1 to 13", "1 16 17 13", spaced(path(FIFTY, "1", "13")))
    yield compared("VI", "path from 12 to 18", "12 14 13 17 18", spaced(path(FIFTY, "12", "18")))
    links = (
        f"{error.data['broker']}-{error.data['via']}"
        for error in errors("topologies/fifty-brokers/link-13-17-failed.yaml")
    )
    yield compared("Figure 4", "located link", "13-17", spaced(links))
    brokers = (error.data["broker"] for error in errors("topologies/fifty-brokers/broker-17-without-tables.yaml"))
    yield compared("Figure 5", "located broker", "17", spaced(brokers))


def _sub_paths(settings: Settings) -> Iterator[Result]:
    overlay = build_overlay(topology(FIFTY))
    unreduced, published, computed = [], [], []
    rows = PUBLISHED_SUB_PATHS[:3] if settings.is_quick else PUBLISHED_SUB_PATHS
    for topics, paths, _, _ in rows:
        draws = [topic_pairs(overlay.n, topics, seed) for seed in range(settings.seeds(10))]
        kept = round(mean(int(super_paths(with_pairs(overlay, pairs)).sum()) for pairs in draws))
        both = f"{kept} ({mean(marked(overlay, pairs) for pairs in draws):.0f} by the published rule)"
        yield Result(
            "Table III", f"paths to check, {topics:,} topics", str(paths), both, kept == paths, "fifty brokers"
        )
        unreduced.append((topics, topics * SUBSCRIBERS))
        published.append((topics, paths))
        computed.append((topics, kept))
    lines = [Line("published", published), Line("momlint", computed), Line("without sub-path detection", unreduced)]
    title = "Paths to check (model checking paper, Table III)"
    settings.draw("sub-paths.svg", line_chart(title, "topics", "paths", lines, log=True))

"""Reproduces the SESDAD report. Its text ranks the policies, so the results compare rankings in simulated time."""

from __future__ import annotations

from collections.abc import Iterator

from bench.papers.bench_delivery import SCRIPTS, averaged, over_seeds, setting, steps, took
from bench.papers.examples import errors
from bench.papers.results import Result, Settings, compared, ranked
from momlint.tools.simulation.delivery import run
from momlint.tools.simulation.plots import plot_deliveries
from momlint.tools.simulation.sites import POLICIES

ROUTINGS, ORDERS = ("flooding", "filtering"), ("none", "fifo", "total")


def reproduce(settings: Settings) -> Iterator[Result]:
    """Yield the results in the order of the report."""
    blocks = any(error.code == "MOM822" for error in errors("protocols/sites/seven-sites-starving.yaml"))
    yield compared("3.3.2", "filtering with one shared counter", "blocks", "blocks" if blocks else "delivers")
    yield from _without_crash(settings)
    yield from _with_crash(settings)


def _without_crash(settings: Settings) -> Iterator[Result]:
    def duration(sites: str, publishers: int, policy: str, seeds: int = 10) -> float:
        design = setting(f"{sites}-sites-{publishers}")
        return over_seeds(design, policy, steps(design, SCRIPTS[publishers - 1]), settings.seeds(seeds), took)

    few, more, most = (duration("three", publishers, "flooding/none") for publishers in (1, 2, 3))
    yield Result("5.2", "ms with 1, 2, 3 publishers", "rises", f"{few:.0f}, {more:.0f}, {most:.0f}", few < more < most)
    # These two differ by less than single runs do, so they need more seeds.
    by_routing = {routing: duration("three", 1, f"{routing}/none", seeds=50) for routing in ROUTINGS}
    yield ranked("5.2", "ms in the smallest network", "flooding", by_routing, "flooding")
    for sites in ("three", "six"):
        flooding, filtering = (
            {order: duration(sites, 3, f"{routing}/{order}") for order in ORDERS} for routing in ROUTINGS
        )
        yield ranked("5.2", f"ms by order, flooding, {sites} sites", "total", flooding, "total order")
        if sites == "six":
            del filtering["fifo"]  # for six sites, the report says only that total order falls behind
        yield ranked("5.2", f"ms by order, filtering, {sites} sites", "none", filtering)
    largest = setting("six-sites-3")
    runs = {policy: [run(largest, largest.under(policy), steps(largest, SCRIPTS[-1]), 0)] for policy in POLICIES}
    settings.draw(
        "deliveries.svg", plot_deliveries(runs, "Deliveries on six sites (the largest run of SESDAD, Figure 16)")
    )


def _with_crash(settings: Settings) -> Iterator[Result]:
    design = setting("crash")
    normal, crash = (
        {policy: over_seeds(design, policy, steps(design, script), settings.seeds(10), averaged) for policy in POLICIES}
        for script in ("no-crash", "crash")
    )
    by_script = {"no crash": normal["flooding/none"], "crash": crash["flooding/none"]}
    yield ranked("5.3", "latency with flooding", "no crash", by_script)
    for subject, latencies, published, cause in (
        ("latency without a crash", normal, "flooding", "flooding"),
        ("latency with a crash", crash, "filtering", ""),
    ):
        yield ranked("5.3", subject, published, {routing: latencies[f"{routing}/none"] for routing in ROUTINGS}, cause)
    flooding = {order: crash[f"flooding/{order}"] for order in ORDERS}
    yield ranked("5.3", "latency by order, flooding, crash", "total", flooding, "total order")
    filtering = {order: crash[f"filtering/{order}"] for order in ("none", "total")}
    yield ranked("5.3", "latency by order, filtering, crash", "none", filtering)

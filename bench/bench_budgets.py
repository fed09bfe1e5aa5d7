"""Time the transient loop, failover, budget and availability checks by topic count.

    python -m bench.bench_budgets [--brokers 384] [--topics 1000,10000,100000]

The topology is that of bench_engines.py, with one colour per link and, for failover, per broker. Each topic has one
publisher, five subscribers and a budget. Times are CPU seconds, best of three.
"""

from __future__ import annotations

import argparse
import dataclasses
import random
import time
from collections.abc import Callable, Iterator
from typing import Any

from bench.bench_engines import random_topology, row
from momlint.analysers.routed.checks import (
    explain_transients,
    find_bad_takeover,
    find_latency_budget_exceeded,
    find_mixed_scenario_loop,
    report_availability,
)
from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.overlay.build import build_overlay
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.query_runner import QueryRunner
from momlint.findings import Place
from momlint.model.topology.resolved import Broker, Colour, Link, Topic, Topology
from momlint.model.topology.takeover import FailoverTargets

NOWHERE = Place(0, ())


def topology_with(brokers: int, topics: int, *, brokers_fail: bool) -> Topology:
    """Return a random topology with latencies, availabilities, topics and a failover ring."""
    plain = random_topology(brokers, colours=True)
    rng = random.Random(2)
    links = [
        Link(link.id, NOWHERE, link.tail, link.head, latency_ms=rng.randint(1, 90) / 10, availability=0.999)
        for link in plain.links
    ]
    colours = list(plain.colours)
    if brokers_fail:
        colours += [Colour(f"b{broker}", NOWHERE, (), (broker,)) for broker in range(brokers)]
    wanted = []
    for number in range(topics):
        publisher, *subscribers = rng.sample(range(brokers), 6)
        wanted.append(Topic(f"t{number}", NOWHERE, (publisher,), tuple(subscribers), max_latency_ms=400.5))
    return dataclasses.replace(
        plain,
        brokers=[Broker(str(i), NOWHERE, processing_ms=0.1, availability=0.9999) for i in range(brokers)],
        links=links,
        topics=wanted,
        colours=colours,
        takeover={broker: FailoverTargets.shared((broker + 1) % brokers) for broker in range(brokers)}
        if brokers_fail
        else {},
        takeover_places=dict.fromkeys(range(brokers), NOWHERE),
        section_places={"failures.colours": NOWHERE, "failures.takeover": NOWHERE},
    )


def seconds(check: Callable[[CheckContext], Iterator[Any]], topology: Topology, overlay: Overlay) -> str:
    """Return the best CPU time of three runs of a check, each with an empty cache."""
    times = []
    for _ in range(3):
        begin = time.process_time()
        list(check(CheckContext(topology, overlay, QueryRunner("graph"))))
        times.append(time.process_time() - begin)
    return f"{min(times):.2f}"


def main() -> None:
    """Print the tables."""
    options = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawTextHelpFormatter)
    options.add_argument("--brokers", type=int, default=384)
    options.add_argument("--topics", default="1000,10000,100000")
    chosen = options.parse_args()

    topology = topology_with(chosen.brokers, 0, brokers_fail=False)
    overlay = build_overlay(topology)
    print(
        f"{chosen.brokers} brokers, {len(topology.links)} links, {overlay.colours} colours, "
        f"{overlay.delta_key.size} deltas"
    )
    row("", "seconds")
    row("MOM407", seconds(find_mixed_scenario_loop.find, topology, overlay))
    row("explain", seconds(explain_transients.explain, topology, overlay))

    print()
    row("topics", "pairs", "MOM601", "table", "MOM409")
    for topics in map(int, chosen.topics.split(",")):
        timed, adopted = (topology_with(chosen.brokers, topics, brokers_fail=fail) for fail in (False, True))
        timed_overlay, adopted_overlay = build_overlay(timed), build_overlay(adopted)
        row(
            topics,
            timed_overlay.pair_source.size,
            seconds(find_latency_budget_exceeded.find, timed, timed_overlay),
            seconds(report_availability.explain, timed, timed_overlay),
            seconds(find_bad_takeover.find, adopted, adopted_overlay),
        )


if __name__ == "__main__":
    main()

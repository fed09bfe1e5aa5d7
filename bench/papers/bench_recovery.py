"""Simulate failure recovery under PCRT, OSPF and RRL.

    python -m bench.papers.bench_recovery [six] [paths] [lookup] [timers] [--seeds 50] [--graphs 5] [--plots FOLDER]

- `six`: the two outages of the six-broker example.
- `paths`: hop counts and peak link load for 32 brokers and 64 links under every single link failure.
- `lookup`: next-hop look-up time by table size.
- `timers`: detection time and false alarms with fixed and adaptive heartbeat timers.

Fixed timers wait four heartbeats, and false alarms are counted per 100 units of time. Random look-ups slow down when
the array outgrows the processor's cache, which is why `plan` uses the smallest integer type.
"""

from __future__ import annotations

import argparse
import time
import timeit
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import pairwise
from pathlib import Path
from statistics import mean, median
from typing import NamedTuple

import networkx as nx
import numpy as np

from bench.papers.bench_condense import DEGREE, regular_topology
from momlint.base.access import Access
from momlint.checking.reading import open_bytes
from momlint.model.topology.sections.protocols import CablesEntry, OspfEntry, PcrtEntry, RrlEntry
from momlint.tools.simulation.recovery import PROTOCOLS, RecoveryOutcome, layers_of, recover
from momlint.tools.simulation.routers import (
    NO_HOP,
    Cable,
    PacketFlow,
    SimulatedColour,
    SimulatedTopology,
    shortest_hops,
    topology_of,
)
from momlint.tools.simulation.scripts import FailingElement, Incident, read_faults

EXAMPLES = Path(__file__).parents[2] / "examples" / "topologies" / "simulation"
BROKERS = 32
FEW, MANY = 3, 10


def six() -> SimulatedTopology:
    """Load the six-broker example."""
    file = EXAMPLES / "six-brokers.yaml"
    (loaded,) = open_bytes(file.read_bytes(), str(file), Access(None)).topologies
    return topology_of(loaded, colours=True)


def known(values: Sequence[float | None]) -> list[float]:
    """Return the values that are not None."""
    return [value for value in values if value is not None]


def show_six(seeds: int) -> None:
    """Print the recovery times and losses of the six-broker example."""
    of = six()
    print("| outage | protocol | detection | convergence | recovery | lost | convergence after repair |")
    print("|---|---|---|---|---|---|---|")
    for name, until in (("short-outage", 80.0), ("long-outage", 150.0)):
        faults, _ = read_faults((EXAMPLES / f"{name}.txt").read_text(encoding="utf-8"), of.elements())
        for protocol in PROTOCOLS:
            runs = [recover(of, protocol, faults, until, seed) for seed in range(seeds)]
            fail, heal = ([run.converged[number] for run in runs] for number in (0, 1))
            cells = [
                median(known([convergence.detected for convergence in fail])) - faults[0].at,
                median(known([convergence.all_agree for convergence in fail])) - faults[0].at,
                mean(known([convergence.first_delivery for convergence in fail])) - faults[0].at,
                mean(sum(run.lost.values()) for run in runs),
                median(known([convergence.all_agree for convergence in heal])) - faults[1].at,
            ]
            print(f"| {name} | {protocol} | {' | '.join(f'{cell:.2f}' for cell in cells)} |")


def regular(seed: int) -> SimulatedTopology:
    """Return 32 brokers with four links each, and shortest-path tables for every single link failure."""
    topology = regular_topology(BROKERS, DEGREE, seed)
    cables = tuple(Cable(link.id, (link.tail, link.head), (1.0, 1.0), (0.0, 0.0)) for link in topology.links)
    flows = tuple(PacketFlow("t", a, b, 1000.0, 1.0, 0.0) for a in range(BROKERS) for b in range(BROKERS) if a != b)
    every = (CablesEntry(), PcrtEntry(), OspfEntry(), RrlEntry())
    bare = SimulatedTopology(
        tuple(broker.id for broker in topology.brokers), cables, (True,) * BROKERS, flows, (), *every, 1.0
    )
    downs = [frozenset[int](), *(frozenset({link}) for link in range(len(cables)))]
    return replace(
        bare, colours=tuple(SimulatedColour(str(n), down, shortest_hops(bare, down)) for n, down in enumerate(downs))
    )


Walk = Callable[[int, int], list[int] | None]


def tally(walk: Walk) -> tuple[Counter[int], Counter[tuple[int, int]]]:
    """Return a histogram of hop counts, and the number of paths over each link direction."""
    hops: Counter[int] = Counter()
    loads: Counter[tuple[int, int]] = Counter()
    for source in range(BROKERS):
        for dest in range(BROKERS):
            if source != dest:
                path = walk(source, dest)
                assert path is not None, "a pair is cut"
                hops[len(path) - 1] += 1
                loads.update(pairwise(path))
    return hops, loads


def by_tables(of: SimulatedTopology, colour: int) -> Walk:
    """Return a path function for PCRT with all brokers in one colour."""
    hops = of.colours[colour].hops

    def walk(source: int, dest: int) -> list[int]:
        path = [source]
        while path[-1] != dest:
            path.append(hops[dest][path[-1]])
        return path

    return walk


def by_layers(of: SimulatedTopology, count: int) -> Callable[[int], Walk]:
    """Return RRL path functions by failed link. A packet switches to the backup layer at that link."""
    layers = layers_of(of, count)

    def after(link: int) -> Walk:
        ends = set(of.cables[link].ends)

        def walk(source: int, dest: int) -> list[int] | None:
            path, layer = [source], 0
            while path[-1] != dest:
                here = path[-1]
                hop = layers.hops[layer][dest][here]
                if {here, hop} == ends and layer == 0:
                    layer = layers.link[link] if hop == dest else layers.broker[hop]
                    if not layer:
                        return None
                    hop = layers.hops[layer][dest][here]
                if hop == NO_HOP or {here, hop} == ends:
                    return None
                path.append(hop)
            return path

        return walk

    return after


class PathLengths(NamedTuple):
    """By protocol: a histogram of hop counts, the paths over the busiest link in each state, and the lost pairs."""

    hops: dict[str, Counter[int]]
    busiest: dict[str, list[int]]
    unserved: Counter[str]


def mean_hops(histogram: Counter[int]) -> float:
    """Return the mean of a histogram of hop counts."""
    return sum(length * count for length, count in histogram.items()) / histogram.total()


def path_lengths(graphs: int) -> PathLengths:
    """Follow every pair of some random graphs after every single link failure."""
    names = ("failure-free", "PCRT", f"RRL, {FEW} layers", f"RRL, {MANY} layers")
    hops: dict[str, Counter[int]] = {name: Counter() for name in names}
    busiest: dict[str, list[int]] = {name: [] for name in names}
    unserved: Counter[str] = Counter()
    for seed in range(graphs):
        of = regular(seed)
        normal, loads = tally(by_tables(of, 0))
        hops["failure-free"] += normal
        busiest["failure-free"].append(max(loads.values()))
        rrl = {f"RRL, {count} layers": by_layers(of, count) for count in (FEW, MANY)}
        for link in range(len(of.cables)):
            graph = nx.Graph(cable.ends for number, cable in enumerate(of.cables) if number != link)
            shortest = dict(nx.all_pairs_shortest_path_length(graph))
            for name, walk in (("PCRT", by_tables(of, link + 1)), *((name, make(link)) for name, make in rrl.items())):
                load: Counter[tuple[int, int]] = Counter()
                for source in range(BROKERS):
                    for dest in set(range(BROKERS)) - {source}:
                        path = walk(source, dest)
                        if path is None:
                            unserved[name] += 1
                            continue
                        hops[name][len(path) - 1] += 1
                        load.update(pairwise(path))
                        assert name != "PCRT" or len(path) - 1 == shortest[source][dest]
                        assert len(path) - 1 >= shortest[source][dest]
                busiest[name].append(max(load.values()))
    return PathLengths(hops, busiest, unserved)


def show_paths(graphs: int, plots: Path | None) -> None:
    """Print hop count histograms and the load of the busiest link."""
    hops, busiest, unserved = path_lengths(graphs)
    names = [*hops]
    longest = max(max(distances) for distances in hops.values())
    print("| hops | " + " | ".join(names) + " |")
    print("|---" * (1 + len(names)) + "|")
    for length in range(1, longest + 1):
        cells = (f"{100 * hops[name][length] / hops[name].total():.2f} %" for name in names)
        print(f"| {length} | {' | '.join(cells)} |")
    means = map(mean_hops, hops.values())
    print(f"| average | {' | '.join(f'{average:.3f}' for average in means)} |")
    print(f"| paths over the busiest link, at most | {' | '.join(str(max(busiest[name])) for name in names)} |")
    print(f"| not served | {' | '.join(f'{unserved[name]:,}' for name in names)} |")
    if plots is not None:
        from momlint.tools.simulation.plots import plot_hops

        (plots / "path-lengths.svg").write_text(plot_hops(hops), encoding="utf-8")


#: The table sizes as (destinations, colours).
TABLES = ((3, 4), (6, 8), (32, 65), (50, 101), (128, 257), (512, 1025), (2048, 4097))
#: The number of look-ups per measurement.
LOOKS = 1_000_000


def look(cells: memoryview, places: Sequence[int]) -> None:
    """Look up the next hop at each index of an array."""
    for place in places:
        cells[place]


def look_among(cells: Mapping[int, int], places: Sequence[int]) -> None:
    """Look up the next hop at each key of a dictionary."""
    for place in places:
        cells[place]


def fastest(action: Callable[[], object], times: int = 15) -> float:
    """Return the best CPU time per look-up, in nanoseconds."""
    return 1e9 * min(timeit.repeat(action, number=1, repeat=times, timer=time.process_time)) / LOOKS


def show_lookup() -> None:
    """Print the nanoseconds per next-hop look-up by table size, dtype and access order."""
    print("| destinations | colours | array | numpy, in order | at random | at random in int32 ", end="")
    print("| Python, in order | at random | dictionary |")
    print("|---" * 9 + "|")
    generator = np.random.default_rng(0)
    for dests, colours in TABLES:
        dtype = np.min_scalar_type(-dests)
        cells = generator.integers(0, dests, dests * colours).astype(dtype)
        wide = cells.astype(np.int32)
        random = generator.integers(0, cells.size, LOOKS)
        ordered = np.arange(LOOKS) % cells.size
        out, wide_out = np.empty(LOOKS, dtype), np.empty(LOOKS, np.int32)
        figures = [
            fastest(partial(np.take, cells, ordered, out=out, mode="clip")),
            fastest(partial(np.take, cells, random, out=out, mode="clip")),
            fastest(partial(np.take, wide, random, out=wide_out, mode="clip")),
            fastest(partial(look, memoryview(cells), ordered.tolist()), 5),
            fastest(partial(look, memoryview(cells), random.tolist()), 5),
        ]
        size = f"{cells.nbytes / 1024:,.1f} KiB" if cells.nbytes < 1 << 20 else f"{cells.nbytes / (1 << 20):,.1f} MiB"
        among = {place: int(cells[place]) for place in range(cells.size)} if cells.size < 1_000_000 else None
        last = f"{fastest(partial(look_among, among, random.tolist()), 3):.0f}" if among is not None else "not tried"
        shown = [f"{figure:.2f}" for figure in figures[:3]] + [f"{figure:.0f}" for figure in figures[3:]]
        print(f"| {dests:,} | {colours:,} | {size}, {np.dtype(dtype).name} | {' | '.join(shown)} | {last} |")


#: The link conditions as (name, utilisation, loss rate).
SCENES = (("idle", 0.0, 0.0), ("95 % full", 0.95, 0.0), ("a fifth lost", 0.0, 0.2))


def show_timers(seeds: int, plots: Path | None) -> None:
    """Print the failure detection time and false alarm count for each heartbeat interval and timer type."""
    print("| links | heartbeat | share | fixed: noticed after | false alarms | adaptive: noticed after | alarms |")
    print("|---" * 7 + "|")
    curves: dict[str, list[tuple[float, float]]] = {}
    for scene, load, loss in SCENES:
        for heartbeat in (0.25, 0.5, 1.0, 2.0):
            cells = []
            for adaptive in (False, True):
                runs = [simulate_heartbeats(heartbeat, load, loss, seed, adaptive=adaptive) for seed in range(seeds)]
                # Count only runs in which the link was not already considered down.
                noticed = [trial.converged[0].detected for trial in runs]
                delay = median(known(noticed)) - 100.0
                alarms = mean(trial.false_alarms for trial in runs)
                cells += [f"{delay:.2f}", f"{alarms:.2f}"]
                curves.setdefault(f"{scene}, {'adaptive' if adaptive else 'fixed'}", []).append((delay, alarms))
            print(f"| {scene} | {heartbeat:g} | {2 / heartbeat:.0f} % | {' | '.join(cells)} |")
    if plots is not None:
        from momlint.tools.simulation.plots import plot_timers

        (plots / "timers.svg").write_text(plot_timers(curves), encoding="utf-8")


def simulate_heartbeats(heartbeat: float, load: float, loss: float, seed: int, *, adaptive: bool) -> RecoveryOutcome:
    """Simulate 120 time units, with link 2--3 failing at time 100."""
    of = six()
    ways = ((0, 2), (2, 0), (5, 4), (4, 5), (1, 5), (5, 1))
    # A link carries ten packets of 1,000 bits in a unit.
    flows = tuple(PacketFlow("load", a, b, 1000.0, 1 / (10 * load), 0.0) for a, b in ways) if load else ()
    pcrt = PcrtEntry().model_copy(update={"heartbeat": heartbeat, "adaptive": adaptive})
    of = replace(of, flows=flows, pcrt=pcrt, cabling=CablesEntry().model_copy(update={"loss": loss}))
    fail = Incident(100.0, True, FailingElement(True, 1), "2--3", 1)
    return recover(of, "pcrt", [fail], 120.0, seed)


def main() -> None:
    """Print the tables."""
    parser = argparse.ArgumentParser(description=(__doc__ or "").splitlines()[0])
    parser.add_argument("parts", nargs="*", help="six, paths, lookup, timers; by default all")
    parser.add_argument("--seeds", type=int, default=50)
    parser.add_argument("--graphs", type=int, default=5)
    parser.add_argument("--plots", type=Path, help="a folder for plots as SVG")
    arguments = parser.parse_args()
    parts = arguments.parts or ["six", "paths", "lookup", "timers"]
    for part in parts:
        print()
        if part == "six":
            show_six(arguments.seeds)
        elif part == "paths":
            show_paths(arguments.graphs, arguments.plots)
        elif part == "lookup":
            show_lookup()
        elif part == "timers":
            show_timers(arguments.seeds, arguments.plots)
        else:
            parser.error(f"there is no part {part}")


if __name__ == "__main__":
    main()

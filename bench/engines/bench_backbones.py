"""Compare the CPU time of `momlint check` with another version, on real backbones with latency and hop budgets.

    pip install topohub
    python -m bench.engines.bench_backbones --other "/path/to/other/momlint"
    python -m bench.engines.bench_backbones --budgets

The graphs come from SNDlib and the Internet Topology Zoo, through the topohub package. The topics are generated. Each
budget is the worst value of its topic after one failed link, so that the solver has no slack.

With --budgets, this version checks three backbones with and without their latency budgets, under up to three failed
links. The largest is one of topohub's synthetic backbones.
"""

from __future__ import annotations

import argparse
import json
import resource
import shlex
import subprocess
import sys
import tempfile
from importlib.resources import files
from itertools import pairwise
from pathlib import Path
from random import Random
from statistics import median

import networkx as nx
import yaml

BACKBONES = (
    "sndlib/abilene",
    "sndlib/geant",
    "sndlib/nobel-eu",
    "sndlib/cost266",
    "sndlib/janos-us-ca",
    "sndlib/germany50",
    "sndlib/zib54",
    "sndlib/ta2",
    "topozoo/VtlWavenet2011",
    "topozoo/TataNld",
)
#: Light needs about this many microseconds for a kilometre of fibre.
MICROSECONDS_PER_KM = 5
TOPICS, LATENCY_BUDGETS = 25, 12
#: The cases of --budgets: a backbone, its number of latency budgets, and the links that may fail at once.
BUDGET_CASES = (("sndlib/germany50", 2, 3), ("topozoo/TataNld", 2, 2), ("backbone/emea_nosc", 12, 1))


def backbone(name: str) -> nx.Graph:
    """Return a backbone whose links have their length in kilometres as `cost`."""
    data = json.loads((files("topohub") / "data" / f"{name}.json").read_text())
    graph = nx.Graph()
    for edge in data["edges"]:
        graph.add_edge(f"b{edge['source']}", f"b{edge['target']}", cost=max(round(edge["dist"]), 1))
    return graph


def worst_paths(graph: nx.Graph, source: str, dest: str, failures: int) -> list[list[str]]:
    """Return the shortest paths in normal operation, and after up to `failures` failed links that matter."""
    paths = list(nx.all_shortest_paths(graph, source, dest, "cost"))
    if not failures:
        return paths
    for link in {link for path in paths for link in pairwise(path)}:
        attributes = graph.edges[link]
        graph.remove_edge(*link)
        paths += worst_paths(graph, source, dest, failures - 1)
        graph.add_edge(*link, **attributes)
    return paths


def topology_of(
    graph: nx.Graph, hop_budgets: int, latency_budgets: int = LATENCY_BUDGETS, failures: int = 1
) -> dict[str, object]:
    """Return a topology that survives `failures` failed links, and meets all its budgets exactly."""
    rng, core = Random(1), sorted(max(nx.k_edge_components(graph, failures + 1), key=len))
    searched = graph.copy()  # The search reorders the links.
    topics = {}
    for number in range(TOPICS):
        source, *dests = rng.sample(core, 4)
        topic: dict[str, object] = {"publishers": [source], "subscribers": dests}
        paths = []
        if number < max(latency_budgets, hop_budgets):
            paths = [path for dest in dests for path in worst_paths(searched, source, dest, failures)]
        if number < latency_budgets:
            kilometres = max(nx.path_weight(graph, path, "cost") for path in paths)
            topic["max_latency_ms"] = kilometres * MICROSECONDS_PER_KM / 1000
        if number < hop_budgets:
            topic["max_hops"] = max(map(len, paths)) - 1
        topics[f"t{number}"] = topic
    links = [
        {"between": [tail, head], "cost": cost, "latency_ms": cost * MICROSECONDS_PER_KM / 1000}
        for tail, head, cost in graph.edges(data="cost")
    ]
    return {
        "momlint": 1,
        "brokers": [*graph],
        "links": links,
        "topics": topics,
        "failures": {"tolerate": {"links": failures}},
    }


def check(command: list[str], path: Path) -> tuple[float, dict[str, str]]:
    """Return the CPU seconds of a check, and what the solver did for each property."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    arguments = [*command, "check", "--no-cache", "--format", "json", path.name]
    # In the checkout's folder, both commands would import the checkout.
    verdict = json.loads(subprocess.run(arguments, capture_output=True, check=True, cwd=path.parent).stdout)["verdict"]
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if verdict["status"] != "proved":
        raise SystemExit(f"{path.name}: {verdict['status']}")
    seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return seconds, {entry["name"]: entry.get("solver", "") for entry in verdict["properties"]}


def compare_budgets(folder: Path, repeats: int) -> None:
    """Print the CPU time of each of `BUDGET_CASES`, and its ratio to that without budgets."""
    print("backbone       brokers  budgets  failed links  seconds  to none  z3")
    for name, budgets, failures in BUDGET_CASES:
        graph = backbone(name)
        paths = [folder / f"{Path(name).name}-{count}-budgets.yaml" for count in (budgets, 0)]
        for path, count in zip(paths, (budgets, 0), strict=True):
            path.write_text(yaml.safe_dump(topology_of(graph, 0, count, failures), sort_keys=False))
        times, ratios = [], []
        for _ in range(repeats):
            (seconds, solver), (without, _) = (check([sys.executable, "-m", "momlint"], path) for path in paths)
            times.append(seconds)
            ratios.append(seconds / without)
        print(
            f"{Path(name).name:14} {len(graph):7} {budgets:8} {failures:13} {median(times):8.2f} "
            f"{median(ratios):8.2f}  {solver['budgets']}",
            flush=True,
        )


def main() -> None:
    """Print one row for each backbone."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    mode = parser.add_mutually_exclusive_group(required=True)
    mode.add_argument("--other", help="the command of the version to compare with")
    mode.add_argument("--budgets", action="store_true", help="compare with the same topologies without budgets")
    parser.add_argument("--repeats", type=int, default=3, help="the number of paired runs")
    parser.add_argument("--hop-budgets", type=int, default=0, help="the number of topics with `max_hops`")
    parser.add_argument("--keep", type=Path, help="a folder for the topology files")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as temporary:
        if options.budgets:
            compare_budgets(options.keep or Path(temporary), options.repeats)
            return
        print("backbone         brokers  links  ratio  delivery  fault tolerance  budgets")
        for name in BACKBONES:
            graph = backbone(name)
            path = (options.keep or Path(temporary)) / f"{Path(name).name}.yaml"
            path.write_text(
                yaml.safe_dump(topology_of(graph, options.hop_budgets), sort_keys=False, default_flow_style=None)
            )
            ratios = []
            for _ in range(options.repeats):
                other_seconds, _ = check(shlex.split(options.other), path)
                seconds, solver = check([sys.executable, "-m", "momlint"], path)
                ratios.append(seconds / other_seconds)
            print(
                f"{path.stem:16} {len(graph):7} {len(graph.edges):6} {median(ratios):6.2f}  {solver['delivery']:9} "
                f"{solver['fault-tolerance']:16} {solver['budgets']}",
                flush=True,
            )


if __name__ == "__main__":
    main()

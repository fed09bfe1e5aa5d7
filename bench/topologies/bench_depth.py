"""Time the checks of routed meshes in which several links or brokers may fail at once.

    python -m bench.topologies.bench_depth [CASE...] [--meshes takeover-3,hops-4] [--seed 1]

The meshes are those of `bench.topologies.meshes`. Each row is one whole command, with the ratio of its CPU time:

    depth      each mesh to the same file with one tolerated failure, and the mesh with a mistake to the sound one
    zones      the same, if a zone fails in place of one link or broker
    latency    `hops-3` with latency limits, to the same file with one tolerated failure
    size       `takeover-3` with ten times the brokers and topics, to itself
    federation 30 federated RabbitMQ brokers that tolerate two failed links, to the same file without `tolerate`
    commands   `trace`, `why`, `diff`, `view`, `--base` and `--certificate`, to `check`

The benchmark fails if a run reaches --limit, a sound mesh is not proved, or a mistake is not reported.
"""

from __future__ import annotations

import argparse
import subprocess
import sys
import tempfile
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import yaml

from bench.topologies.bench_estates import CHECKOUT, Run, check, command
from bench.topologies.meshes import MESHES, federation, mesh_topology, tolerating, with_latencies, with_zones

CASES = ("depth", "zones", "latency", "size", "federation", "commands")


@dataclass
class Benchmark:
    """Runs the cases in a folder, and counts the wrong results."""

    folder: Path
    limit: int
    seed: int
    meshes: list[str]
    wrong_results: int = 0

    def save(self, topology: dict[str, Any], name: str = "topology.yaml") -> Path:
        """Write a topology file."""
        path = self.folder / name
        path.write_text(yaml.dump(topology, Dumper=yaml.CSafeDumper, default_flow_style=None), encoding="utf-8")
        return path

    def record(self, title: str, run: Run, compared: Run | None, *expected: str) -> Run:
        """Print a row."""
        self.wrong_results += run.status not in expected
        ratio = f"{run.seconds / compared.seconds:6.2f}" if compared else ""
        print(f"{title:36} {run.seconds:7.2f} {run.megabytes:6.0f}  {run.status:10} {ratio}", flush=True)
        return run

    def checked(
        self, title: str, topology: dict[str, Any], compared: Run | None = None, expected: str = "proved"
    ) -> Run:
        """Check a topology, and print its row."""
        return self.record(title, check(CHECKOUT, self.save(topology), self.limit), compared, expected)

    def against_one_failure(self, title: str, topology: dict[str, Any], key: str) -> Run:
        """Check a topology with one failure of a kind, and then with all of its own."""
        return self.checked(title, topology, self.checked(f"{title}, one failure", tolerating(topology, {key: 1})))

    def depth(self) -> None:
        """Time each mesh, sound and with its mistake."""
        for name in self.meshes:
            mesh = MESHES[name]
            sound = self.against_one_failure(name, mesh_topology(mesh, self.seed), next(iter(mesh.tolerate)))
            self.checked(f"{name}, mistake", mesh_topology(mesh, self.seed, has_mistake=True), sound, "failed")

    def zones(self) -> None:
        """Time each mesh with zones."""
        for name in self.meshes:
            self.against_one_failure(f"{name}, zones", with_zones(mesh_topology(MESHES[name], self.seed)), "zones")

    def latency(self) -> None:
        """Time latency limits with each kind of cost."""
        for costs in ("equal", "unlike", "latency"):
            topology = with_latencies(mesh_topology(MESHES["hops-3"], self.seed), costs, self.seed)
            self.against_one_failure(f"hops-3, costs: {costs}", topology, "links")

    def size(self) -> None:
        """Time a mesh at two sizes."""
        mesh = MESHES["takeover-3"]
        large = mesh._replace(brokers=10 * mesh.brokers, topics=10 * mesh.topics)
        usual = self.checked("takeover-3", mesh_topology(mesh, self.seed))
        self.checked("takeover-3, ten times", mesh_topology(large, self.seed), usual)

    def federation(self) -> None:
        """Time a bridged mesh."""
        topology = federation(self.seed)
        without = {key: value for key, value in topology.items() if key != "failures"}
        self.checked("federation", topology, self.checked("federation, no failure", without))

    def commands(self) -> None:
        """Time the other commands. `diff` and `--base` compare each mesh with a copy that lacks one link."""
        identity = "-c", "user.name=bench", "-c", "user.email=bench@example.com"
        for name in self.meshes:
            topology = mesh_topology(MESHES[name], self.seed)
            checked, entry = self.checked(name, topology), topology["topics"]["t0"]
            for arguments in (("init", "-q"), ("add", "topology.yaml"), (*identity, "commit", "-qm", name)):
                subprocess.run(["git", *arguments], cwd=self.folder, check=True)
            self.save(topology, "old.yaml")
            path = self.save(topology | {"links": topology["links"][1:]})
            route = "--from", entry["publishers"][0], "--to", entry["subscribers"][0]
            for title, *arguments in (
                ("trace", "trace", *route),
                ("why", "why", *route),
                ("diff", "diff", "old.yaml"),
                ("view", "view", "--output", "view.html"),
                ("--base", "check", "--no-cache", "--jobs", "1", "--base", "HEAD"),
                ("--certificate", "check", "--no-cache", "--jobs", "1", "--certificate", "proof.cert"),
            ):
                run = command(CHECKOUT, path, self.limit, *arguments)
                self.record(f"{name}, {title}", run, checked, "exit 0", "exit 1")


def main() -> int:
    """Print one row for each run, and return 1 if a result is wrong."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("cases", nargs="*", metavar="CASE", help=f"some of {', '.join(CASES)}")
    parser.add_argument("--meshes", default=",".join(MESHES), help="the meshes of depth, zones and commands")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--limit", type=int, default=120, help="the most CPU seconds of a run")
    options = parser.parse_args()
    if unknown := {*options.cases, *options.meshes.split(",")}.difference(CASES, MESHES):
        parser.error(f"unknown case or mesh: {', '.join(sorted(unknown))}")
    with tempfile.TemporaryDirectory() as temporary:
        benchmark = Benchmark(Path(temporary), options.limit, options.seed, options.meshes.split(","))
        print(f"{'case':36}   CPU s     MB  result      ratio")
        for case in options.cases or CASES:
            getattr(benchmark, case)()
    return int(benchmark.wrong_results > 0)


if __name__ == "__main__":
    sys.exit(main())

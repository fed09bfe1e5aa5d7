"""Time a Kafka design whose regions each have a cluster of six members in three zones, and mirror to one hub.

The design without members has one broker for each cluster, and no failures. Its topics and links are the same. The last
lines compare one large cluster with one of a tenth of its size, through the loss of any zone or any broker.
"""

from __future__ import annotations

import argparse
import tempfile
from pathlib import Path

from bench.deployments.bench_edges import MOMLINT, Command, measure, show

_PLAIN = """brokers:
  "r{r}": {for_each: {r: 1..CLUSTERS}}
"""
_MEMBERS = """brokers:
  "r{r}-{z}{n}": {for_each: {r: 1..CLUSTERS, z: [a, b, c], n: 1..2}, cluster: "r{r}", zone: "r{r}-{z}", rack: "{z}"}
failures: {tolerate: {zones: 1}}
"""
_COPIES = ", replicas: 3, min_insync_replicas: 2"
_ONE_CLUSTER = """momlint: 1
routing: {product: kafka}
brokers:
  "k-{z}{n}": {for_each: {z: [a, b, c], n: 1..SIZE}, cluster: main, zone: "{z}", rack: "{z}"ROLES}
CONTROLLERS
topics:
  orders: {publishers: [main], subscribers: [main], replicas: 3, min_insync_replicas: 2, durable: true}
failures: {tolerate: [{zones: 1}, {brokers: 1}]}
"""
_CONTROLLERS = '  "vote-{z}": {for_each: {z: [a, b, c]}, cluster: main, zone: "{z}", roles: [controller]}'


def compare_sizes(brokers: int, runs: int) -> None:
    """Time one cluster of some `brokers` beside one of a tenth: with controllers, with combined roles, and faulty."""
    separate = _ONE_CLUSTER.replace("ROLES", ", roles: [broker]").replace("CONTROLLERS", _CONTROLLERS)
    variants = {
        "three controllers": separate,
        "combined roles": _ONE_CLUSTER.replace("ROLES", "").replace("CONTROLLERS", ""),
        "no racks": separate.replace(', rack: "{z}"', ""),
    }
    with tempfile.TemporaryDirectory() as scratch:
        for name, text in variants.items():
            faults = ["MOM504"] if name == "no racks" else []
            commands = []
            for size in (brokers // 10, brokers):
                Path(scratch, f"{size}.yaml").write_text(text.replace("SIZE", str(size // 3)), encoding="utf-8")
                words = [*MOMLINT, "check", f"{size}.yaml", "--format", "json"]
                commands.append(Command(words, Path(scratch), len(faults), faults))
            small, large = measure(commands, runs)
            show(f"one cluster of {brokers:,} brokers, {name}", large, (f"that of {brokers // 10:,}", small))


def design(clusters: int, topics: int, *, has_members: bool) -> str:
    """Return a design in which every region publishes every topic to the hub ``r1``."""
    brokers = _MEMBERS if has_members else _PLAIN
    copies = _COPIES if has_members else ""
    lines = [
        "momlint: 1",
        "routing: {product: kafka}",
        brokers.replace("CLUSTERS", str(clusters)),
        "links: [{from: {except: [r1]}, to: r1, kind: identity}]",
        "topics:",
    ]
    lines += (f'  events-{number}: {{publishers: ["r*"], subscribers: [r1]{copies}}}' for number in range(topics))
    return "\n".join(lines) + "\n"


def main() -> None:
    """Print the cost without members, with them, with the racks missing, and with ten times as many topics."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--clusters", type=int, default=40)
    parser.add_argument("--topics", type=int, default=100)
    parser.add_argument("--brokers", type=int, default=600, help="the size of the one large cluster, or 0 to omit it")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    sound = design(options.clusters, options.topics, has_members=True)
    designs = {
        "plain": design(options.clusters, options.topics, has_members=False),
        "members": sound,
        "faulty": sound.replace(', rack: "{z}"', ""),
        "larger": design(options.clusters, options.topics * 10, has_members=True),
    }
    with tempfile.TemporaryDirectory() as scratch:
        commands = []
        for name, text in designs.items():
            Path(scratch, f"{name}.yaml").write_text(text, encoding="utf-8")
            faults = ["MOM504"] if name == "faulty" else []
            commands.append(
                Command([*MOMLINT, "check", f"{name}.yaml", "--format", "json"], Path(scratch), len(faults), faults)
            )
        plain, members, faulty, larger = measure(commands, options.runs)
    show(f"{options.clusters:,} brokers, {options.topics:,} topics", plain)
    show(f"{options.clusters:,} clusters, any one zone down", members, ("the design without members", plain))
    show("the same without racks", faulty, ("the sound design", members))
    show(f"{options.topics * 10:,} topics", larger, (f"that of {options.topics:,}", members))
    if options.brokers:
        compare_sizes(options.brokers, options.runs)


if __name__ == "__main__":
    main()

"""Measure what ``tolerate: {zones: 1}`` adds to the check of a large Kafka cluster.

    python -m bench.deployments.bench_domains [--topics 10000] [--members 30] [--runs 3]

Strimzi declares three controllers, the brokers and the topics. ``plain`` checks these files alone. ``zones`` adds a
topology file that requires every topic in three zones. Times are the lowest CPU seconds of `momlint check`.
"""

from __future__ import annotations

import argparse
import tempfile
from pathlib import Path

from bench.deployments.bench_stores import TOPIC, timed_check

CLUSTER = """\
apiVersion: kafka.strimzi.io/v1
kind: Kafka
metadata: {{name: main}}
spec:
  entityOperator: {{topicOperator: {{}}}}
  kafka:
    version: 4.1.0
    listeners: [{{name: plain, port: 9092, type: internal, tls: false}}]
    config: {{default.replication.factor: 3, min.insync.replicas: 2}}
    {rack}
"""
POOL = """\
---
apiVersion: kafka.strimzi.io/v1
kind: KafkaNodePool
metadata: {{name: {role}, labels: {{strimzi.io/cluster: main}}}}
spec:
  replicas: {replicas}
  roles: [{role}]
  storage: {{type: persistent-claim, size: 10Gi}}
  template:
    pod:
      topologySpreadConstraints:
        - topologyKey: topology.kubernetes.io/zone
          maxSkew: 1
          whenUnsatisfiable: DoNotSchedule
          labelSelector: {{matchLabels: {{strimzi.io/pool-name: {role}}}}}
"""
REQUIREMENTS = """\
momlint: 1
deployment: deploy
topics:
  "events-*": {publishers: [main], subscribers: [main]}
failures:
  tolerate: {zones: 1}
  domains: {zones: 3}
"""
RACK = "rack: {topologyKey: topology.kubernetes.io/zone}"
#: The cluster's ``rack``, and the number of replicas that each topic sets.
CASES = {"sound": (RACK, 3), "no rack": ("", 3), "faulty topics": (RACK, 2)}


def write_cluster(folder: Path, topics: int, members: int, rack: str, replicas: int) -> None:
    """Write the resources to ``deploy``, and the requirements to ``topology.yaml``."""
    pools = POOL.format(role="controller", replicas=3) + POOL.format(role="broker", replicas=members - 3)
    declared = (TOPIC.format(number=number, replicas=f", replicas: {replicas}") for number in range(topics))
    (folder / "deploy").mkdir(parents=True)
    (folder / "deploy" / "kafka.yaml").write_text(CLUSTER.format(rack=rack) + pools)
    (folder / "deploy" / "topics.yaml").write_text("".join(declared))
    (folder / "topology.yaml").write_text(REQUIREMENTS)


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--topics", type=int, default=10_000)
    parser.add_argument("--members", type=int, default=30)
    parser.add_argument("--runs", type=int, default=3)
    arguments = parser.parse_args()
    print("| Case | plain | zones | Ratio | Findings |\n|---|--:|--:|--:|--:|")
    for name, (rack, replicas) in CASES.items():
        with tempfile.TemporaryDirectory() as temporary:
            folder = Path(temporary)
            write_cluster(folder, arguments.topics, arguments.members, rack, replicas)
            paths = folder / "deploy", folder / "topology.yaml"
            runs = [[*map(timed_check, paths)] for _ in range(arguments.runs)]
        (plain, _), (zones, findings) = map(min, zip(*runs, strict=True))
        print(f"| {name} | {plain:.2f} | {zones:.2f} | {zones / plain:.2f} | {findings:,} |", flush=True)


if __name__ == "__main__":
    main()

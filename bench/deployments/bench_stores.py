"""Measure what tolerated failures add to the check of a large Kafka cluster.

    python -m bench.deployments.bench_stores [--topics 10000] [--members 30] [--runs 3]

Strimzi declares the cluster and its topics. ``plain`` checks these files alone. ``tolerate`` adds a topology file that
requires every topic with ``tolerate: {brokers: 2}``. Sound topics have 4 replicas. Faulty ones have 3, which each sets
for itself or takes from the cluster's default. Times are the lowest CPU seconds of `momlint check`, with its start-up.
"""

from __future__ import annotations

import argparse
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

CLUSTER = """\
apiVersion: kafka.strimzi.io/v1beta2
kind: Kafka
metadata: {{name: main}}
spec:
  kafka:
    version: 3.8.0
    replicas: {members}
    listeners: [{{name: plain, port: 9092, type: internal, tls: false}}]
    config:
      default.replication.factor: {default}
      min.insync.replicas: 2
      offsets.topic.replication.factor: 4
    storage: {{type: persistent-claim, size: 10Gi}}
  entityOperator: {{topicOperator: {{}}}}
  zookeeper:
    replicas: 5
    storage: {{type: persistent-claim, size: 1Gi}}
"""
TOPIC = """\
---
apiVersion: kafka.strimzi.io/v1beta2
kind: KafkaTopic
metadata:
  name: events-{number}
  labels: {{strimzi.io/cluster: main}}
spec: {{partitions: 3{replicas}}}
"""
REQUIREMENTS = """\
momlint: 1
deployment: deploy
topics:
  "events-*": {publishers: [main], subscribers: [main]}
failures:
  tolerate: {brokers: 2}
"""
#: The cluster's default number of replicas, and the number that each topic sets.
CASES = {"sound": (4, 4), "faulty default": (3, None), "faulty topics": (4, 3)}


def write_cluster(folder: Path, topics: int, members: int, default: int, replicas: int | None) -> None:
    """Write the resources to ``deploy``, and the requirements to ``topology.yaml``."""
    own = "" if replicas is None else f", replicas: {replicas}"
    (folder / "deploy").mkdir(parents=True)
    (folder / "deploy" / "kafka.yaml").write_text(CLUSTER.format(members=members, default=default))
    (folder / "deploy" / "topics.yaml").write_text("".join(TOPIC.format(number=n, replicas=own) for n in range(topics)))
    (folder / "topology.yaml").write_text(REQUIREMENTS)


def timed_check(path: Path) -> tuple[float, int]:
    """Return the CPU seconds of one check, and its number of MOM504 findings."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    command = [sys.executable, "-m", "momlint", "check", "--no-cache", "--jobs", "1", str(path)]
    result = subprocess.run(command, capture_output=True, text=True, check=False)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    if result.returncode > 1:
        raise SystemExit(result.stdout + result.stderr)
    seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return seconds, result.stdout.count("error[MOM504]")


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--topics", type=int, default=10_000)
    parser.add_argument("--members", type=int, default=30)
    parser.add_argument("--runs", type=int, default=3)
    arguments = parser.parse_args()
    print("| Topics | plain | tolerate | Ratio | Findings |\n|---|--:|--:|--:|--:|")
    for name, (default, replicas) in CASES.items():
        with tempfile.TemporaryDirectory() as temporary:
            folder = Path(temporary)
            write_cluster(folder, arguments.topics, arguments.members, default, replicas)
            paths = folder / "deploy", folder / "topology.yaml"
            runs = [[*map(timed_check, paths)] for _ in range(arguments.runs)]
        (plain, _), (tolerate, findings) = map(min, zip(*runs, strict=True))
        print(f"| {name} | {plain:.2f} | {tolerate:.2f} | {tolerate / plain:.2f} | {findings:,} |", flush=True)


if __name__ == "__main__":
    main()

"""Measure the size of certificates and the time to create and verify them.

    python -m bench.bench_certificate [--large] [--promised]

Topologies are random graphs of degree 4 with tables planned for every single link failure. ``--large`` adds 1,000
brokers of degree 6. ``--promised`` uses computed routes and no colours. "made" times `certify`, including its
self-check. "verified" times the whole ``momlint verify`` command. Expanded tables have states × brokers² entries.
"""

from __future__ import annotations

import argparse
import os
import subprocess
import sys
import tempfile
import time
from pathlib import Path

from bench.bench_condense import regular_topology
from bench.bench_plan import topology_text
from momlint.analysers.routed.certificate.form import write
from momlint.analysers.routed.certificate.given import States
from momlint.analysers.routed.certificate.make import certify
from momlint.analysers.routed.overlay.build import build_overlay
from momlint.analysers.routed.recovery.attach import attach_recovery
from momlint.model.topology import LoadedTopology, load_source, read_file
from momlint.model.topology.resolved import Topology

#: Prints CPU seconds and peak MB. It reads /proc, because rusage includes the parent's memory.
_REPORT = (
    "import os, re; used = re.search(r'VmHWM:\\s*([0-9]+)', open('/proc/self/status').read())[1]; "
    "print(sum(os.times()[:2]), int(used) / 1024)"
)


def planned(topology: Topology, folder: Path) -> LoadedTopology:
    """Write and load the topology with planned Parquet tables."""
    source = folder / "estate.yaml"
    text = topology_text(topology)
    source.write_text(text)
    command = [sys.executable, "-m", "momlint", "plan", str(source), "--output", str(folder / "tables.parquet")]
    section = subprocess.run(command, check=True, capture_output=True, text=True, env=environment()).stdout
    source.write_text(text.partition("failures:")[0] + section)
    (loaded,) = load_source(read_file(str(source)))
    attach_recovery(loaded)
    return loaded


def promised(topology: Topology, folder: Path) -> LoadedTopology:
    """Write and load the topology without tables."""
    source = folder / "estate.yaml"
    source.write_text(topology_text(topology))
    (loaded,) = load_source(read_file(str(source)))
    return loaded


def environment() -> dict[str, str]:
    """Return the environment for a child process with the same import path."""
    return {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}


def measure(topology: Topology, folder: Path, *, with_tables: bool) -> str:
    """Measure one topology and return its table row."""
    loaded = (planned if with_tables else promised)(topology, folder)
    assert loaded.topology is not None
    overlay = build_overlay(loaded.topology)
    started = time.process_time()
    made = certify(loaded, overlay, str(folder))
    making = time.process_time() - started
    assert made.record is not None, made.reason
    certificate = folder / "proof.cert"
    certificate.write_text(write([made.record]))

    code = f"from momlint.cli import main; assert main(['verify', {str(certificate)!r}]) == 0; {_REPORT}"
    child = subprocess.run([sys.executable, "-c", code], check=True, capture_output=True, text=True, env=environment())
    verifying, memory = map(float, child.stdout.splitlines()[-1].split())
    states = len(States.of(loaded.topology).failed)
    expanded = states * overlay.n**2
    parquet = f"{(folder / 'tables.parquet').stat().st_size / 1e6:.2f}" if with_tables else "–"
    return (
        f"| {overlay.n:,} | {len(loaded.topology.links):,} | {states:,} | {expanded / 1e6:,.1f} | "
        f"{certificate.stat().st_size / 1e6:.2f} | {parquet} | {making:.2f} | {verifying:.2f} | {memory:,.0f} |"
    )


def main() -> None:
    """Print the table."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--large", action="store_true")
    parser.add_argument("--promised", action="store_true")
    arguments = parser.parse_args()
    sizes = [(32, 4), (96, 4), (192, 4), (384, 4)] + ([(1000, 6)] if arguments.large else [])
    print(
        "| brokers | links | states | entries, expanded (millions) | certificate (MB) | Parquet (MB) | "
        "made (s of CPU) | verified (s of CPU) | memory at most (MB) |"
    )
    print("|---:|---:|---:|---:|---:|---:|---:|---:|---:|")
    for n, degree in sizes:
        with tempfile.TemporaryDirectory() as folder:
            row = measure(regular_topology(n, degree, 1), Path(folder), with_tables=not arguments.promised)
            print(row, flush=True)


if __name__ == "__main__":
    main()

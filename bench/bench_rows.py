"""Time the expansion of a CSV file at two sizes, sound and with a wrong cell, and the refusal of too large a file.

    python -m bench.bench_rows [--rows 2000] [--runs 3]

Each row is a broker with two links and a topic. A time is the mean CPU time that loading the topology takes, without
its analysis. The larger file has ten times as many rows.
"""

from __future__ import annotations

import argparse
import tempfile
import time
from pathlib import Path

from momlint.model.topology import load_source, read_file

TOPOLOGY = """momlint: 1
brokers:
  "hub-{n}": {for_each: {n: 0..19}}
  "shop-{id}": {for_each: shops.csv, site: "{city}"}
links:
  - {for_each: shops.csv, between: ["shop-{id}", "hub-{hub}"], latency_ms: "{ms}"}
  - {for_each: shops.csv, between: ["shop-{id}", "hub-{backup}"], latency_ms: 90}
topics:
  "sales/{id}": {for_each: shops.csv, publishers: ["shop-{id}"], subscribers: ["hub-{hub}"]}
"""


def seconds(rows: int, codes: list[str], *, last_row: str = "", topology: str = TOPOLOGY) -> float:
    """Return the CPU time of one load. Fail unless its problems have these `codes`."""
    lines = [f"{shop},town {shop},{shop % 20},{(shop + 1) % 20},{shop / 100}\n" for shop in range(rows)]
    with tempfile.TemporaryDirectory() as folder:
        Path(folder, "shops.csv").write_text("".join(["id,city,hub,backup,ms\n", *lines, last_row]), encoding="utf-8")
        Path(folder, "topology.yaml").write_text(topology, encoding="utf-8")
        start = time.process_time()
        (loaded,) = load_source(read_file(f"{folder}/topology.yaml"))
        elapsed = time.process_time() - start
    if [problem.code for problem in loaded.problems] != codes:
        raise SystemExit(f"expected {codes}, but got {loaded.problems[:3]}")
    return elapsed


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--rows", type=int, default=2000)
    parser.add_argument("--runs", type=int, default=3)
    arguments = parser.parse_args()
    rows = arguments.rows
    seconds(10, [])  # This builds the validators.
    for name, last_row, codes in (("sound", "", []), ("wrong cell", "x,y,77,1,2\n", ["MOM104"])):
        small = large = 0.0
        for _ in range(arguments.runs):
            # Ten small loads around a large one take as long as it does, so both see the same machine.
            times = [seconds(size, codes, last_row=last_row) for size in [rows] * 5 + [10 * rows] + [rows] * 5]
            large += times.pop(5) / arguments.runs
            small += sum(times) / len(times) / arguments.runs
        print(f"{name}: {rows:,} rows {small:.2f} s, {10 * rows:,} rows {large:.2f} s, ratio {large / small:.1f}")
    print(f"refusing 1,000,000 rows: {seconds(1_000_000, ['MOM102']):.2f} s")
    print(f"refusing 100,020 brokers: {seconds(100_000, ['MOM102']):.2f} s")
    mesh = TOPOLOGY.replace('"hub-{backup}"', '"shop-*"')
    print(f"refusing a mesh of 20,000 rows: {seconds(20_000, ['MOM102'], topology=mesh):.2f} s")


if __name__ == "__main__":
    main()

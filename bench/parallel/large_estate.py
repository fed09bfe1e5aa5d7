"""Write a bridged topology that is large enough to be sharded by topic and by colour.

    python -m bench.parallel.large_estate FOLDER [--families 120] [--edges 400]

A ring of eight Mosquitto hubs carries many topic families. Each edge broker sends its messages through one hub to a
core broker, and has another hub as its standby address. Each hub and each edge has a colour in which it fails.
"""

from __future__ import annotations

import argparse
from pathlib import Path

BROKERS = 8


def write_ring(folder: Path, families: int, levels: int = 5, *, loop: bool = False) -> Path:
    """Write a ring of Mosquitto brokers in which only the filters show that no message loops.

    Each bridge selects topics by any of `levels` levels, so prefixes do not separate them. With `loop`, one more
    family does loop.
    """
    folder.mkdir(parents=True)
    for broker in range(BROKERS):
        lines = ["listener 1883", "allow_duplicate_messages false"]
        lines += [f"connection ring{broker}", f"address b{(broker + 1) % BROKERS}:1883"]
        for family in range(families):
            for level in range(levels):
                words = "/".join(f"v{broker % 2}" if position == level else "+" for position in range(levels))
                lines.append(f"topic f{family}/{words}/zone{broker // 2} out 1")
        lines += ["topic alarm/# out 1"] * loop
        (folder / f"b{broker}.conf").write_text("\n".join(lines) + "\n")
    return folder


def write_estate(folder: Path, families: int, edges: int) -> Path:
    """Write the broker files and a topology file, and return the topology file."""
    brokers = write_ring(folder / "brokers", families)
    (brokers / "core.conf").write_text(
        "listener 1883\n"
        + "".join(f"connection from-b{hub}\naddress b{hub}:1883\ntopic site/# in 1\n" for hub in range(BROKERS))
    )
    lines = ["momlint: 1", "deployment: brokers", "topics:"]
    for edge in range(edges):
        addresses = f"b{edge % BROKERS}:1883 b{(edge - 1) % BROKERS}:1883"
        (brokers / f"edge{edge}.conf").write_text(
            f"listener 1883\nconnection uplink{edge}\naddresses {addresses}\ntopic site/{edge}/# out 1\n"
        )
        lines.append(f"  site/{edge}/#: {{publishers: [edge{edge}], subscribers: [core]}}")
    lines += ["failures:", "  colours:"]
    lines += [f"    b{hub}-down: [b{hub}]" for hub in range(BROKERS)]
    lines += [f"    edge{edge}-down: [edge{edge}]" for edge in range(edges)]
    file = folder / "estate.mom.yaml"
    file.write_text("\n".join(lines) + "\n")
    return file


def main() -> None:
    """Write the estate and print the path of its topology file."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("folder", type=Path, help="a new folder")
    parser.add_argument("--families", type=int, default=120)
    parser.add_argument("--edges", type=int, default=400)
    options = parser.parse_args()
    if options.folder.exists():
        parser.error(f"{options.folder} already exists")
    if min(options.families, options.edges) < 1:
        parser.error("--families and --edges must be at least 1")
    print(write_estate(options.folder, options.families, options.edges))


if __name__ == "__main__":
    main()

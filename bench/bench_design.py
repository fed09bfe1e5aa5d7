"""Compare the check of a Mosquitto deployment with and without its design. By default it has 2,000 shops."""

from __future__ import annotations

import argparse
import tempfile
from pathlib import Path

from bench.bench_edges import MOMLINT, Command, measure, show

_BROKER = "listener 1883\nallow_anonymous true\n"
_REQUIREMENTS = """momlint: 1
deployment: deploy
topics:
  "sales/#": {publishers: ["shop-*"], subscribers: [hq]}
"""
_DESIGN = """design: true
brokers:
  hq:
  "shop-{n}": {for_each: {n: 1..SHOPS}}
links:
  - {from: "shop-*", to: hq, topics: [{filter: "sales/#"}]}
  - {from: hq, to: "shop-{n}", topics: [{filter: "prices/#"}, {filter: "cmd/{n}/#"}]}
"""


def write_deployment(folder: Path, shops: int, *, is_faulty: bool) -> None:
    """Write the brokers' files, a topology file with their design, and one without it."""
    deploy = folder / "deploy"
    deploy.mkdir(parents=True)
    (deploy / "hq.conf").write_text(_BROKER, encoding="utf-8")
    for shop in range(1, shops + 1):
        sales = "" if is_faulty and shop == 1 else "topic sales/# out 1\n"
        bridge = f"connection up\naddress hq:1883\n{sales}topic prices/# in 1\ntopic cmd/{shop}/# in 1\n"
        (deploy / f"shop-{shop}.conf").write_text(_BROKER + bridge, encoding="utf-8")
    (folder / "plain.yaml").write_text(_REQUIREMENTS, encoding="utf-8")
    (folder / "design.yaml").write_text(_REQUIREMENTS + _DESIGN.replace("SHOPS", str(shops)), encoding="utf-8")


def main() -> None:
    """Print the cost of both checks, for a matching deployment and for one with a difference."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--shops", type=int, default=2_000)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    for name, is_faulty in (("matching", False), ("one difference", True)):
        with tempfile.TemporaryDirectory() as scratch:
            write_deployment(Path(scratch), options.shops, is_faulty=is_faulty)
            commands = []
            for file, code in (("plain.yaml", "MOM803"), ("design.yaml", "MOM855")):
                words = [*MOMLINT, "check", file, "--format", "json"]
                commands.append(Command(words, Path(scratch), int(is_faulty), [code] if is_faulty else []))
            plain, designed = measure(commands, options.runs)
        show(f"{name}, without the design", plain)
        show(f"{name}, with the design", designed, ("the check without it", plain))


if __name__ == "__main__":
    main()

"""Compare the answer and the time of `diff` with those of `check`, after random edits of sound estates.

    python -m bench.topologies.bench_diff [--edits 50] [--seed 0]

Each estate tolerates any two links, which gives over 2,000 failures. One in five has 200 to 400 shops, and another
is bridged. The shops are rows of a CSV file, and the topics are in an included file. All commands run in one
process with their default engines and without the cache. The ratio divides the CPU time of `diff` by that of `check` on
the edited estate. The benchmark fails if their exit codes differ.
"""

from __future__ import annotations

import argparse
import contextlib
import copy
import gc
import io
import statistics
import tempfile
import time
from dataclasses import dataclass
from pathlib import Path
from random import Random

from momlint.cli import main as momlint

ROUTED = """\
links:
  - {between: [hq, "hub-*"], latency_ms: 5}
  - {between: ["hub-*", "hub-*"], latency_ms: 2}
  - {for_each: uplinks.csv, between: ["shop-{id}", "hub-{hub}"], latency_ms: "{ms}"}
"""
BRIDGED = """\
routing: {protocol: relay}
links:
  - {from: "hub-*", to: hq, latency_ms: 5, topics: [sales], deduplicated: true}
  - {for_each: uplinks.csv, from: "shop-{id}", to: "hub-{hub}", latency_ms: "{ms}", topics: [sales]}
"""
EDITS = ("retire hub", "cut uplink", "slow uplink", "add shop", "remove shop", "budget", "tolerate", "reorder")


@dataclass
class Estate:
    """Shops with three or four uplinks. `shops` holds the latency from each shop to each of its hubs."""

    hubs: list[str]
    shops: dict[int, dict[str, int]]
    is_bridged: bool
    budget: int = 40
    tolerated_links: int = 2

    def write(self, folder: Path) -> str:
        """Write the files, and return the path of the main one."""
        folder.mkdir(exist_ok=True)
        rows = [f"{shop},{hub},{ms}\n" for shop, uplinks in self.shops.items() for hub, ms in uplinks.items()]
        topics = f'  sales: {{publishers: ["shop-*"], subscribers: [hq], max_latency_ms: {self.budget}}}\n'
        if not self.is_bridged:
            topics += '  prices: {publishers: [hq], subscribers: ["shop-*"]}\n'
        transit = "" if self.is_bridged else ", transit: false"
        files = {
            "shops.csv": "id\n" + "".join(f"{shop}\n" for shop in self.shops),
            "uplinks.csv": "id,hub,ms\n" + "".join(rows),
            "topics.yaml": "momlint: 1\ntopics:\n" + topics,
            "topology.yaml": (
                "momlint: 1\ninclude: [topics.yaml]\nbrokers:\n  hq:\n"
                f'  "hub-{{i}}": {{for_each: {{i: [{", ".join(self.hubs)}]}}}}\n'
                f'  "shop-{{id}}": {{for_each: shops.csv{transit}}}\n'
                f"failures: {{tolerate: {{links: {self.tolerated_links}}}}}\n{BRIDGED if self.is_bridged else ROUTED}"
            ),
        }
        for name, text in files.items():
            (folder / name).write_text(text, encoding="utf-8")
        return str(folder / "topology.yaml")


def random_estate(rng: Random, shops: int, *, is_bridged: bool = False) -> Estate:
    """Return a sound estate."""
    hubs = list("abcd")
    uplinks = {shop: dict.fromkeys(rng.sample(hubs, rng.choice((3, 3, 4))), 10) for shop in range(shops)}
    return Estate(hubs, uplinks, is_bridged)


def edited(rng: Random, original: Estate, edit: str) -> Estate:
    """Return a copy with one of the `EDITS`."""
    estate = copy.deepcopy(original)
    shop = rng.choice(list(estate.shops))
    hub = rng.choice(list(estate.shops[shop]))
    match edit:
        case "retire hub":
            estate.hubs.remove(hub)
            for uplinks in estate.shops.values():
                uplinks.pop(hub, None)
        case "cut uplink":
            del estate.shops[shop][hub]
        case "slow uplink":
            estate.shops[shop][hub] = rng.choice((20, 60))
        case "add shop":
            estate.shops[len(estate.shops)] = dict.fromkeys(rng.sample(estate.hubs, rng.choice((2, 3))), 10)
        case "remove shop":
            del estate.shops[shop]
        case "budget":
            estate.budget = rng.choice((12, 80))
        case "tolerate":
            estate.tolerated_links = rng.choice((1, 3))
        case "reorder":
            estate.shops = dict(reversed(estate.shops.items()))
    return estate


def timed(*arguments: str) -> tuple[int, float]:
    """Return the exit code and the CPU seconds of a command."""
    gc.collect()
    began = time.process_time()
    with contextlib.redirect_stdout(io.TextIOWrapper(io.BytesIO(), encoding="utf-8")):
        code = momlint(arguments)
    return code, time.process_time() - began


def main() -> int:
    """Print a row for each edit, and the ratios."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--edits", type=int, default=50)
    parser.add_argument("--seed", type=int, default=0)
    arguments = parser.parse_args()
    rng = Random(arguments.seed)
    ratios, agreeing, failing = [], 0, 0
    with tempfile.TemporaryDirectory() as folder:
        for number in range(arguments.edits):
            is_large = number % 5 == 4
            shops = rng.randint(200, 400) if is_large else rng.randint(21, 30)
            estate, edit = random_estate(rng, shops, is_bridged=number % 5 == 1), rng.choice(EDITS)
            old, new = estate.write(Path(folder, "old")), edited(rng, estate, edit).write(Path(folder, "new"))
            if number < 2:  # The first run of each kind imports its modules.
                timed("diff", old, new)
            check_code, check_seconds = timed("check", new, "--no-cache")
            diff_code, diff_seconds = timed("diff", old, new)
            ratios.append(diff_seconds / check_seconds)
            agreeing += check_code == diff_code
            failing += check_code == 1
            kind = "bridged" if estate.is_bridged else "routed"
            results = f"check {check_code}, diff {diff_code}  {check_seconds:6.2f} s  ratio {ratios[-1]:.2f}"
            print(f"{kind:8}{shops:4} shops  {edit:12} {results}", flush=True)
    print(f"{agreeing} of {len(ratios)} agree, and check fails for {failing}.")
    print(f"diff / check: median {statistics.median(ratios):.2f}, highest {max(ratios):.2f}")
    return int(agreeing < len(ratios))


if __name__ == "__main__":
    raise SystemExit(main())

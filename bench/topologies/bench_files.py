"""Time `render --to compose` beside `check`, for the README's estate and for smaller fleets of its shape.

`write` is the command without its check of the files. `check files` checks the design with the written files, as
``deployment`` and ``design: true`` do. A design without its standby addresses is timed too, which `render` refuses.

Further lines time `render` for a RabbitMQ hub with shops. The hub has a queue, a policy and two links for each shop.
The last lines time it for the irregular trees of `bench.topologies.trees`. An empty list of sizes skips a part.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Mapping
from pathlib import Path

import yaml

from bench.deployments.bench_edges import MOMLINT, Command, Cost, measure, run, show
from bench.topologies.bench_pictures import readme_estate
from bench.topologies.trees import LINK_KINDS, tree_design

_WITHOUT_CHECK = """\
import sys
from momlint.cli import main
from momlint.cli.converting import folders
from momlint.findings import Report
from momlint.tools.folders.confirming import Confirmation
folders.check_files = lambda *arguments, **options: Confirmation(Report(), {})
sys.exit(main(sys.argv[1:]))
"""
_STANDBY = 'alternatives: {"hub-{r}-a": ["hub-{r}-b"]}'
_REGIONS, _OTHER_BROKERS = 3, 7
_TO_NEW_FOLDER = ["sh", "-c", 'exec "$@" --to compose -o "$(mktemp -d -p .)"', "sh"]
_RABBITMQ_SHOPS = """\
momlint: 1
routing: {product: rabbitmq}
brokers:
  "hub-{z}": {for_each: {z: [a, b, c]}, cluster: hub, zone: "{z}"}
  "shop-{n}": {for_each: {n: 1..SHOPS}}
links:
  - {from: "shop-{n}", to: hub, kind: shovel, topics: ["sales.#"], durable: true}
  - {from: hub, to: "shop-{n}", kind: federation, topics: ["prices.#"]}
topics:
  "sales.#": {publishers: ["shop-*"], subscribers: [hub], replicas: 3, durable: true}
  "prices.#": {publishers: [hub], subscribers: ["shop-*"], replicas: 3}
failures:
  tolerate: {zones: 1}
"""


def fleet(brokers: int) -> str:
    """Return the README's estate with about so many brokers."""
    return readme_estate().replace("001..700", f"001..{(brokers - _OTHER_BROKERS) // _REGIONS:03}")


def costs(text: str, runs: int) -> dict[str, Cost]:
    """Return the cost of each command for a design. Only ``render again`` finds its files and keys in place."""
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch)
        (folder / "topology.yaml").write_text(text, encoding="utf-8")
        (folder / "faulty.yaml").write_text(text.replace(_STANDBY, ""), encoding="utf-8")
        (folder / "compared.yaml").write_text(f"{text}deployment: deploy\ndesign: true\n", encoding="utf-8")
        to_same_folder = Command([*MOMLINT, "render", "compared.yaml", "--to", "compose", "-o", "deploy"], folder)
        run(to_same_folder)
        keys = _keys(folder)
        commands = {
            "check": Command([*MOMLINT, "check", "topology.yaml", "--no-cache"], folder),
            "write": Command(
                [*_TO_NEW_FOLDER, sys.executable, "-c", _WITHOUT_CHECK, "render", "topology.yaml"], folder
            ),
            "check files": Command([*MOMLINT, "check", "compared.yaml", "--no-cache"], folder),
            "render": Command([*_TO_NEW_FOLDER, *MOMLINT, "render", "topology.yaml"], folder),
            "render again": to_same_folder,
            "check faulty": Command([*MOMLINT, "check", "faulty.yaml", "--no-cache"], folder, 1),
            "render faulty": Command([*_TO_NEW_FOLDER, *MOMLINT, "render", "faulty.yaml"], folder, 1),
        }
        measured = measure([*commands.values()], runs)
        if not keys or _keys(folder) != keys:
            raise SystemExit("the first run made no key, or a later run made one")
        return dict(zip(commands, measured, strict=True))


def _keys(folder: Path) -> dict[Path, bytes]:
    return {path: path.read_bytes() for path in folder.glob("deploy/secrets/**/*.pem")}


def show_growth(designs: Mapping[str, str], runs: int) -> None:
    """Print the cost of `render` for each of some designs, by their titles. Compare it with that of the first."""
    first: list[tuple[str, Cost]] = []
    for title, text in designs.items():
        with tempfile.TemporaryDirectory() as scratch:
            folder = Path(scratch)
            (folder / "topology.yaml").write_text(text, encoding="utf-8")
            (cost,) = measure([Command([*_TO_NEW_FOLDER, *MOMLINT, "render", "topology.yaml"], folder)], runs)
        show(f"render, {title}", cost, *first)
        first = first or [(title, cost)]


def _sizes(text: str) -> list[int]:
    return [int(size) for size in text.split(",") if size]


def main() -> None:
    """Print four lines for each size of the estate, and one for each number of shops and each tree."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--brokers", type=_sizes, default="200,2107", help="the sizes of the fleets")
    parser.add_argument("--shops", type=_sizes, default="100,1000", help="the numbers of RabbitMQ shops")
    parser.add_argument("--trees", type=_sizes, default="25,250", help="the numbers of brokers in a tree")
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    smallest: list[tuple[str, dict[str, Cost]]] = []
    for brokers in options.brokers:
        cost = costs(fleet(brokers), options.runs)
        steps = Cost(cost["write"].seconds + cost["check files"].seconds, 0)
        for work, baseline in (("write", ("check", cost["check"])), ("render", ("write and check files", steps))):
            growth = [(name, small[work]) for name, small in smallest]
            show(f"{work}, {brokers:,} brokers", cost[work], baseline, *growth)
        show(f"render again, {brokers:,} brokers", cost["render again"], ("render", cost["render"]))
        show(f"render with a mistake, {brokers:,} brokers", cost["render faulty"], ("check", cost["check faulty"]))
        smallest = smallest or [(f"{brokers:,} brokers", cost)]
    hubs = {f"{shops:,} RabbitMQ shops": _RABBITMQ_SHOPS.replace("SHOPS", str(shops)) for shops in options.shops}
    show_growth(hubs, options.runs)
    for product in LINK_KINDS:
        trees = {f"{product} tree of {size:,}": yaml.safe_dump(tree_design(product, size)) for size in options.trees}
        show_growth(trees, options.runs)


if __name__ == "__main__":
    main()

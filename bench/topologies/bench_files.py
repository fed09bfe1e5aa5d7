"""Time `render` beside `check`. The first lines write Compose files for the README's estate and for smaller fleets.

`write` is the command without its check of the files. `check files` checks the design with the written files, as
``deployment`` and ``design: true`` do. A design without its standby addresses is timed too, which `render` refuses.

Further lines time `render` for a RabbitMQ hub with shops. The hub has a queue, a policy and two links for each shop.
The next lines time it for the irregular trees of `bench.topologies.trees`.

The last lines time `render --to strimzi` for many topics: in one cluster, and with a standby that mirrors them all. The
catalogue `kafka-members` of `bench.topologies.catalogues` gets a tenth of them, because it mirrors each several times.

An empty list of sizes skips a part.
"""

from __future__ import annotations

import argparse
import sys
import tempfile
from collections.abc import Mapping, Sequence
from pathlib import Path
from statistics import median_low
from typing import Any

import yaml

from bench.deployments.bench_edges import MOMLINT, Command, Cost, measure, run, show
from bench.topologies.bench_pictures import readme_estate
from bench.topologies.catalogues import DOMAINS, Size, as_text, kafka_members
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


def _render(
    folder: Path, target: str = "compose", file: str = "topology.yaml", program: Sequence[str] = MOMLINT
) -> Command:
    """Return a command that writes to a new folder in each run."""
    script = f'exec "$@" --to {target} -o "$(mktemp -d -p .)"'
    return Command(["sh", "-c", script, "sh", *program, "render", file], folder)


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
            "write": _render(folder, program=[sys.executable, "-c", _WITHOUT_CHECK]),
            "check files": Command([*MOMLINT, "check", "compared.yaml", "--no-cache"], folder),
            "render": _render(folder),
            "render again": to_same_folder,
            "check faulty": Command([*MOMLINT, "check", "faulty.yaml", "--no-cache"], folder, 1),
            "render faulty": _render(folder, file="faulty.yaml")._replace(exit_code=1),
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
            (cost,) = measure([_render(folder)], runs)
        show(f"render, {title}", cost, *first)
        first = first or [(title, cost)]


def kafka_designs(topics: int) -> dict[str, str]:
    """Return designs with so many topics, by their titles."""
    designs = {}
    for title, clusters in (("one cluster", ["east"]), ("a standby", ["east", "west"])):
        estate: dict[str, Any] = {"routing": {"product": "kafka"}, "brokers": {}, "topics": {}}
        servers = {"for_each": {"c": clusters, "z": ["a", "b", "c"]}, "cluster": "{c}", "site": "{c}"}
        estate["brokers"]["{c}-{z}"] = servers | {"zone": "{c}-{z}", "rack": "{z}"}
        if len(clusters) > 1:
            estate["links"] = [{"from": "east", "to": "west", "kind": "identity"}]
        for number in range(topics):
            estate["topics"][f"{DOMAINS[number % len(DOMAINS)]}.t{number}"] = {
                "publishers": ["east"],
                "subscribers": clusters,
                "replicas": 3,
                "min_insync_replicas": 2,
                "partitions": 1 + number % 12,
                "config": {"retention.ms": f"{7 + number % 30}d"},
            }
        designs[f"{topics:,} topics, {title}"] = as_text(estate | {"failures": {"tolerate": {"zones": 1}}})
    return designs | {f"{topics // 10:,} topics, 30 clusters": as_text(kafka_members(Size(topics=topics // 10)))}


def show_strimzi(topics: int, runs: int) -> None:
    """Print the cost of `check` and of `render --to strimzi` for each of the `kafka_designs`."""
    for title, text in kafka_designs(topics).items():
        with tempfile.TemporaryDirectory() as scratch:
            # `render` refuses a cluster that the repository already deploys, so each run has its own repository.
            commands = []
            for number in range(runs):
                folder = Path(scratch, str(number))
                folder.mkdir()
                (folder / "topology.yaml").write_text(text, encoding="utf-8")
                commands += (
                    Command([*MOMLINT, "check", "topology.yaml", "--no-cache"], folder),
                    _render(folder, "strimzi"),
                )
            costs = [run(command) for command in commands]
        check, render = median_low(costs[::2]), median_low(costs[1::2])
        show(f"check, {title}", check)
        show(f"render --to strimzi, {title}", render, ("check", check))


def _sizes(text: str) -> list[int]:
    return [int(size) for size in text.split(",") if size]


def main() -> None:
    """Print the lines of each part."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--brokers", type=_sizes, default="200,2107", help="the sizes of the fleets")
    parser.add_argument("--shops", type=_sizes, default="100,1000", help="the numbers of RabbitMQ shops")
    parser.add_argument("--trees", type=_sizes, default="25,250", help="the numbers of brokers in a tree")
    parser.add_argument("--topics", type=_sizes, default="10000", help="the numbers of topics for Strimzi")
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
    for topics in options.topics:
        show_strimzi(topics, options.runs)


if __name__ == "__main__":
    main()

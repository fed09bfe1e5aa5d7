"""Time ``max_outage``, ``rate`` and ``backlog`` beside the same ``durable`` design without them.

Each shape is checked without the keys, with limits that suffice, and with limits that are too low. The last line of a
fleet compares it with one of a tenth of its size. All bridges are unfiltered, and all but those of ``one-way`` go both
ways, so each shop's sales also fill the queues of all other shops.
"""

from __future__ import annotations

import argparse
import tempfile
from collections.abc import Callable
from pathlib import Path

from bench.deployments.bench_edges import MOMLINT, Command, Cost, measure, show

_HEAD = "momlint: 1\nrouting: {product: mosquitto}\nbrokers:\n  hq:\n"
_SALES = 'topics:\n  "sales/#": {publishers: ["shop-*"], subscribers: [hq], durable: true<TIMED>}\n'
_TIMED = ", rate: 30/min, max_outage: 8h"


def one_way(size: int) -> str:
    """Return shops that send through one hub."""
    brokers = f'  hub:\n  "shop-{{n}}": {{for_each: {{n: 1..{size}}}}}\n'
    links = '  - {from: "shop-*", to: hub, durable: true<LIMIT>}\n  - {from: hub, to: hq, durable: true<LIMIT>}\n'
    return f"{_HEAD}{brokers}links:\n{links}{_SALES}"


def two_way(size: int) -> str:
    """Return `one_way` with bridges in both directions, and with prices for all shops."""
    text = one_way(size).replace('from: "shop-*", to: hub', 'between: ["shop-*", hub]')
    prices = '  "prices/#": {publishers: [hq], subscribers: ["shop-*"], durable: true<TIMED>}\n'
    return text.replace("from: hub, to: hq", "between: [hub, hq]") + prices


def standbys(size: int) -> str:
    """Return the estate of the README with durable sales."""
    return (
        f'{_HEAD}  "hub-{{r}}-{{i}}": {{for_each: {{r: [amer, emea, apac], i: [a, b]}}}}\n'
        f'  "shop-{{r}}-{{n}}": {{for_each: {{r: [amer, emea, apac], n: 1..{size // 3}}}}}\n'
        'links:\n  - {between: [hq, "hub-*"], durable: true<LIMIT>}\n'
        '  - {between: ["shop-{r}-*", "hub-{r}-a"], alternatives: {"hub-{r}-a": ["hub-{r}-b"]}, durable: true<LIMIT>}\n'
        f'{_SALES}  "prices/#": {{publishers: [hq], subscribers: ["shop-*"]<RATE>}}\n'
        'failures: {tolerate: {brokers: 1, among: ["hub-*"]}}\n'
    )


def own_topics(size: int) -> str:
    """Return `one_way` with an entry for each shop."""
    entry = '"sales/{n}/#": {for_each: "shop-{n}", publishers: ["shop-{n}"],'
    return one_way(size).replace('"sales/#": {publishers: ["shop-*"],', entry)


def topics(size: int) -> str:
    """Return ten shops behind a hub, with `size` topics that one shop each publishes."""
    entries = (
        f"  sales/{number}: {{publishers: [shop-{number % 10 + 1}], subscribers: [hq], durable: true<TIMED>}}\n"
        for number in range(size)
    )
    return two_way(10).partition("topics:")[0] + "topics:\n" + "".join(entries)


FLEETS: dict[str, Callable[[int], str]] = {
    "one-way": one_way,
    "two-way": two_way,
    "standbys": standbys,
    "own-topics": own_topics,
}


def _command(folder: Path, name: str, shape: str, limit: int | None) -> Command:
    """Write a design with the same limit on every link, or without the keys."""
    values = {"<TIMED>": _TIMED, "<RATE>": ", rate: 1/min", "<LIMIT>": f", backlog: {{max_messages: {limit}}}"}
    for marker, keys in values.items():
        shape = shape.replace(marker, "" if limit is None else keys)
    (folder / f"{name}.yaml").write_text(shape, encoding="utf-8")
    words = [*MOMLINT, "check", f"{name}.yaml", "--format", "json", "--strict"]
    return Command(words, folder, exit_code=int(limit == 1))


def _show(work: str, cost: Cost, name: str, other: Cost) -> None:
    show(work, cost, (f"{name}, and {cost.megabytes / other.megabytes:.2f} times its memory", other))


def main() -> None:
    """Print the cost of each shape."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("shapes", nargs="*", default=[*FLEETS, "topics"], help=f"{', '.join(FLEETS)} or topics")
    parser.add_argument("--brokers", type=int, default=2000)
    parser.add_argument("--topics", type=int, default=10_000)
    parser.add_argument("--runs", type=int, default=3)
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as scratch:
        for name in options.shapes:
            make, size = (FLEETS[name], options.brokers) if name in FLEETS else (topics, options.topics)
            variants = {
                "plain": (size, None),
                "sound": (size, 10**12),
                "faulty": (size, 1),
                "small": (size // 10, 10**12),
            }
            commands = [_command(Path(scratch), key, make(count), limit) for key, (count, limit) in variants.items()]
            plain, sound, faulty, small = measure(commands, options.runs)
            show(f"{name}, {size:,}, without the keys", plain)
            _show("  with limits that suffice", sound, "that", plain)
            _show("  with limits that are too low", faulty, "the one without the keys", plain)
            show(f"  {size // 10:,}, with limits that suffice", small)
            show(f"  {size:,} again", sound, (f"that of {size // 10:,}", small))


if __name__ == "__main__":
    main()

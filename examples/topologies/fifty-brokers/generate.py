#!/usr/bin/env python3
"""Generate the fifty-broker example: a commercial broker network and four faulty variants.

    python examples/topologies/fifty-brokers/generate.py            # write the five committed files
    python examples/topologies/fifty-brokers/generate.py --check    # check that they are up to date
    python examples/topologies/fifty-brokers/generate.py --topics 10000 --output big.yaml

The script shares no code with momlint, so its tables are an independent oracle. It computes hop counts by breadth-first
search and derives the next hops from them.

The network comes from a published case study (see docs/sources.md) whose text lists only some links. `KNOWN_LINKS`
holds those: the neighbours of 1, 2, 3, 11, 16 and 17, and the path 12-14-13-17-18. `ADDED_LINKS` adds links between the
other brokers and preserves these published facts:

- 1 → 13 takes 1, 16, 17, 13, and 12 → 18 takes 12, 14, 13, 17, 18.
- The other brokers stay connected without broker 17 or any one of its links.
- Every published next hop of brokers 1, 2 and 3 is on a shortest path, except as listed below.

Among equally short routes, the script prefers the published next hop and then the lowest broker, as momlint does. It
resolves the contradictions in the published data as follows:

- Broker 16 lists 2 as a neighbour, but 2 lists only 11 and 18. The table uses all three links, so all are kept.
- 1 → 20 and 3 → 20 have two next hops, 11 and 16. Both are shortest, and 11 is kept.
- 1 → 31 and 3 → 31 have two next hops, 11 and 16. Only 16 is shortest.
- The table lists 42 twice and omits 43. The second 42 is read as 43.
- Broker 3 has a route to itself and none to 1. Here it reaches 1 through 11.
- The text routes 1 → 2 through 11, and the table through 16. Both are shortest, and 16 is kept.
"""

from __future__ import annotations

import argparse
import random
import sys
from collections.abc import Iterable, Iterator
from pathlib import Path

BROKERS = range(1, 51)

#: The published links.
KNOWN_LINKS = (
    *((1, 11), (1, 16), (2, 11), (2, 16), (2, 18), (3, 11), (3, 16)),
    *((11, 19), (11, 26), (12, 14), (13, 14), (13, 17), (16, 17), (16, 31), (17, 18)),
)

#: The links added to connect all fifty brokers.
ADDED_LINKS = (
    *((4, 15), (5, 6), (5, 15), (6, 20), (15, 18), (18, 20)),
    *((8, 9), (8, 12), (8, 19), (8, 31), (9, 10), (10, 31)),
    *((7, 19), (7, 21), (19, 21), (19, 22), (19, 23), (21, 24), (21, 25), (24, 25)),
    *((22, 32), (32, 33), (23, 34), (23, 35), (34, 35)),
    *((26, 27), (26, 28), (26, 29), (26, 30), (26, 45), (26, 48), (27, 36), (27, 37), (36, 37)),
    *((28, 38), (28, 39), (29, 40), (29, 41), (39, 40), (30, 42), (42, 43), (42, 44), (43, 44)),
    *((31, 45), (31, 48), (45, 46), (46, 47), (48, 49), (48, 50)),
)

LINKS = tuple(sorted(KNOWN_LINKS + ADDED_LINKS))


def _span(first: int, last: int) -> tuple[int, ...]:
    return tuple(range(first, last + 1))


_BY_11 = (3, 7, 11, 19, *_span(20, 44))
_BY_16 = (2, 4, 5, 6, 8, 9, 10, *_span(12, 18), 20, 31, *_span(45, 50))

#: The published routing table in its original order: (broker, next hop, destinations).
PUBLISHED_ROUTES = (
    (1, 11, _BY_11),
    (1, 16, _BY_16),
    (2, 11, (7, 8, 9, 11, 12, 19, *_span(21, 30), *_span(32, 50))),
    (2, 16, (1, 3, 10, 14, 16, 31)),
    (2, 18, (4, 5, 6, 13, 15, 17, 18, 20)),
    (3, 11, _BY_11),
    (3, 16, _BY_16),
)

#: The published topics. This example adds the subscribers of `films`, the publisher of `stock` and the name `freight`.
NAMED_TOPICS = (
    ("weather", (1,), (2, 13)),
    ("films", (1,), (26, 31)),
    ("music", (3,), (1,)),
    ("sports", (2,), (3,)),
    ("stock", (18,), (2,)),
    ("freight", (12,), (18,)),
)

SUBSCRIBERS_PER_TOPIC = 5
SEED = 5
GENERATED_TOPICS = 40

Link = tuple[int, int]
Tables = dict[int, dict[int, list[int]]]
Topic = tuple[str, tuple[int, ...], tuple[int, ...]]


def hops_to(destination: int, links: Iterable[Link]) -> dict[int, int]:
    """Return the hop count from every broker that can reach `destination`."""
    neighbours = neighbours_of(links)
    hops = {destination: 0}
    queue = [destination]
    for broker in queue:
        for neighbour in neighbours[broker]:
            if neighbour not in hops:
                hops[neighbour] = hops[broker] + 1
                queue.append(neighbour)
    return hops


def neighbours_of(links: Iterable[Link]) -> dict[int, list[int]]:
    """Return the sorted neighbours of every broker."""
    neighbours: dict[int, list[int]] = {broker: [] for broker in BROKERS}
    for one, other in links:
        neighbours[one].append(other)
        neighbours[other].append(one)
    return {broker: sorted(found) for broker, found in neighbours.items()}


def next_hops() -> dict[Link, int]:
    """Map (broker, destination) to a shortest next hop. Prefer the published hop, then the lowest broker."""
    printed: dict[Link, list[int]] = {}
    for location, hop, destinations in PUBLISHED_ROUTES:
        for destination in destinations:
            printed.setdefault((location, destination), []).append(hop)
    neighbours = neighbours_of(LINKS)
    chosen: dict[Link, int] = {}
    for destination in BROKERS:
        hops = hops_to(destination, LINKS)
        for location in BROKERS:
            if location == destination:
                continue
            shortest = [n for n in neighbours[location] if hops[n] == hops[location] - 1]
            wanted = [hop for hop in printed.get((location, destination), ()) if hop in shortest]
            chosen[location, destination] = (wanted or shortest)[0]
    return chosen


def tables() -> Tables:
    """Return the sorted routing tables: broker → next hop → destinations."""
    rows: Tables = {location: {} for location in BROKERS}
    for (location, destination), hop in sorted(next_hops().items()):
        rows[location].setdefault(hop, []).append(destination)
    return {location: dict(sorted(row.items())) for location, row in rows.items()}


def generated_topics(count: int) -> Iterator[Topic]:
    """Yield `count` random topics, each with one publisher and five other brokers as subscribers.

    The seed is fixed, so a larger count extends the topics of a smaller one.
    """
    draw = random.Random(SEED)
    width = len(str(count))
    for number in range(1, count + 1):
        publisher, *subscribers = draw.sample(BROKERS, 1 + SUBSCRIBERS_PER_TOPIC)
        yield f"t{number:0{width}}", (publisher,), tuple(sorted(subscribers))


def _flow(numbers: Iterable[int]) -> str:
    return "[" + ", ".join(str(number) for number in numbers) + "]"


def topology(name: str, comment: str, links: Iterable[Link], rows: Tables, topics: Iterable[Topic]) -> Iterator[str]:
    """Yield the topology as lines of YAML."""
    yield from (f"# {line}".rstrip() for line in comment.strip().splitlines())
    yield "# Generated by examples/topologies/fifty-brokers/generate.py, which describes the origin of the data."
    yield "momlint: 1"
    yield f"name: {name}"
    yield "brokers:"
    yield from (f"  {broker}:" for broker in BROKERS)
    yield "links:"
    known = set(KNOWN_LINKS)
    for link in links:
        yield f"  - {{between: {_flow(link)}}}" + ("" if link in known else "  # added link")
    yield "topics:"
    for topic, publishers, subscribers in topics:
        yield f"  {topic}: {{publishers: {_flow(publishers)}, subscribers: {_flow(subscribers)}}}"
    yield "routing:"
    yield "  protocol: tables"
    yield "  tables:"
    for location, row in rows.items():
        if row:
            yield f"    {location}:"
            yield from (f"      {hop}: {_flow(destinations)}" for hop, destinations in row.items())


def _without_hops(rows: Tables, hops: Iterable[Link]) -> Tables:
    gone = set(hops)
    return {
        location: {hop: found for hop, found in row.items() if (location, hop) not in gone}
        for location, row in rows.items()
    }


def committed_files() -> dict[str, str]:
    """Return the text of each example file by file name."""
    rows = tables()
    topics = (*NAMED_TOPICS, *generated_topics(GENERATED_TOPICS))
    variants: dict[str, tuple[str, str, Iterable[Link], Tables]] = {
        "topology.yaml": (
            "fifty-brokers",
            "Fifty brokers with correct shortest-path tables.",
            LINKS,
            rows,
        ),
        "link-13-17-failed.yaml": (
            "fifty-brokers-link-13-17-failed",
            "Link 13-17 is missing from `links`, but the tables still use it.\nExpected: one finding for the "
            "hop 13-17.",
            [link for link in LINKS if link != (13, 17)],
            rows,
        ),
        "broker-17-failed.yaml": (
            "fifty-brokers-broker-17-failed",
            "Broker 17 has failed. Links 13-17, 16-17 and 17-18 are missing, but the tables still use "
            "them.\nExpected: one finding for broker 17.",
            [link for link in LINKS if 17 not in link],
            rows,
        ),
        "rows-13-17-missing.yaml": (
            "fifty-brokers-rows-13-17-missing",
            "Link 13-17 exists, but the routes that use it are missing from the tables.\nExpected: messages "
            "stop at 13 and at 17.",
            LINKS,
            _without_hops(rows, [(13, 17), (17, 13)]),
        ),
        "broker-17-without-tables.yaml": (
            "fifty-brokers-broker-17-without-tables",
            "Broker 17 has links but no routing table, so it forwards no messages.\nExpected: one finding for "
            "broker 17.",
            LINKS,
            {**rows, 17: {}},
        ),
    }
    return {
        file: "\n".join(topology(name, comment, links, table, topics)) + "\n"
        for file, (name, comment, links, table) in variants.items()
    }


def main(arguments: list[str] | None = None) -> int:
    parser = argparse.ArgumentParser(description="Write the fifty-broker example.")
    parser.add_argument("--check", action="store_true", help="check that the committed files are up to date")
    parser.add_argument("--topics", type=int, metavar="N", help="write one topology with N generated topics")
    parser.add_argument("--output", type=Path, metavar="FILE", help="output file (default: standard output)")
    options = parser.parse_args(arguments)
    if options.topics is not None:
        lines = topology(
            f"fifty-brokers-{options.topics}-topics",
            f"Fifty brokers, {options.topics} topics with {SUBSCRIBERS_PER_TOPIC} subscribers each.",
            LINKS,
            tables(),
            generated_topics(options.topics),
        )
        text = "\n".join(lines) + "\n"
        if options.output is None:
            sys.stdout.write(text)
        else:
            options.output.write_text(text, encoding="utf-8", newline="\n")
        return 0
    folder = Path(__file__).parent
    stale = []
    for file, text in committed_files().items():
        path = folder / file
        if options.check:
            if not path.is_file() or path.read_text(encoding="utf-8") != text:
                stale.append(file)
        else:
            path.write_text(text, encoding="utf-8", newline="\n")
    for file in stale:
        print(f"{file} is out of date; run generate.py without --check", file=sys.stderr)
    return 1 if stale else 0


if __name__ == "__main__":
    raise SystemExit(main())

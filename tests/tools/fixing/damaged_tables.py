"""Damages planned routing tables, fixes them and follows their routes independently."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Iterator
from itertools import combinations

import networkx as nx
import yaml

from momlint.checking import Options, lint_bytes, merge
from momlint.findings import Finding
from momlint.tools.fixing.fixer import Fixer, FixResult
from tests.rules.routed.recovery_topologies import Recovery, Row, plan

FILE = "estate.yaml"
#: The minimum share of topologies that must be fixed, with one fault and with several.
SINGLE, DOUBLE = 0.95, 0.80


def found(text: str, options: Options) -> list[Finding]:
    return merge([lint_bytes(text.encode(), FILE, options)], options).findings


def fix(text: str, ignore: tuple[str, ...] = ()) -> tuple[FixResult, str]:
    fixer = Fixer(Options(ignore=ignore), {FILE: text.encode()})
    (fixed,) = fixer.fix([FILE])
    return fixed, fixer.contents[FILE].decode()


def random_plan(rng: random.Random, least: int = 4, most: int = 7) -> Recovery:
    """Return correct tables for single link or broker failures in a random connected graph."""
    n = rng.randint(least, most)
    graph = nx.Graph()
    graph.add_nodes_from(range(1, n + 1))
    graph.add_edges_from((rng.randint(1, broker - 1), broker) for broker in range(2, n + 1))
    graph.add_edges_from(rng.sample(range(1, n + 1), 2) for _ in range(rng.randint(1, n)))
    return plan(graph, rng.choice(["single-link", "single-broker"]))


def damage(recovery: Recovery, rng: random.Random) -> str:
    """Inject one random fault into the tables and return its kind."""
    index = rng.randrange(len(recovery.rows))
    row = recovery.rows[index]
    kind = rng.choice(["via", "via", "remove", "fewer", "more", "double", "moved"])
    others = sorted(set(recovery.graph) - {row.via, row.broker})
    more = sorted(set(recovery.failures) - set(row.colours))
    if kind == "remove":
        recovery.rows.pop(index)
    elif kind == "fewer" and len(row.colours) > 1:
        row.colours.remove(rng.choice(row.colours))
    elif kind == "more" and more:
        row.colours = sorted([*row.colours, rng.choice(more)])
    elif kind == "double":
        again = Row(row.broker, row.to, rng.choice([*others, row.via]), [rng.choice(row.colours)])
        recovery.rows.insert(rng.randrange(len(recovery.rows)), again)
    elif kind == "moved" and len(row.colours) > 1:
        recovery.rows.append(Row(row.broker, row.to, rng.choice(others), [row.colours.pop(0)]))
    else:
        kind = "via"
        row.via = rng.choice(others)
    return kind


class RouteOracle:
    """Computes the valid next hops from the distances in each failure scenario."""

    def __init__(self, recovery: Recovery) -> None:
        self.right: dict[tuple[int, int], dict[int, set[int]]] = {
            (at, to): {} for at in recovery.graph for to in recovery.graph if at != to
        }
        for colour in recovery.failures:
            left = recovery.left(colour)
            for to, distance in nx.all_pairs_shortest_path_length(left):
                for at in distance:
                    if at != to:
                        hops = {via for via in left[at] if distance.get(via) == distance[at] - 1}
                        self.right[at, to][colour] = hops

    def is_right(self, rows: list[Row]) -> bool:
        """Return whether exactly the reachable entries exist, each once and on a shortest path."""
        given: dict[tuple[int, int], list[Row]] = {pair: [] for pair in self.right}
        for row in rows:
            given[row.broker, row.to].append(row)
        return all(self.is_right_for(pair, rows) for pair, rows in given.items())

    def is_right_for(self, pair: tuple[int, int], rows: list[Row]) -> bool:
        entries = [(colour, row.via) for row in rows for colour in row.colours]
        right = self.right[pair]
        return (
            sorted(colour for colour, _ in entries) == sorted(right)
            and all(via in right[colour] for colour, via in entries)
            and all(row.colours for row in rows)
        )

    def fewest(self, pair: tuple[int, int], rows: list[Row], colours: list[int], most: int) -> int:
        """Return the fewest route changes for one (broker, destination) by exhaustive search, capped at `most` + 1."""
        vias = sorted(set().union(*self.right[pair].values()) | {row.via for row in rows})
        sets = [list(some) for size in range(1, len(colours) + 1) for some in combinations(colours, size)]
        every = [Row(*pair, via, some) for via in vias for some in sets]

        def changed(rows: list[Row], left: int, fresh: list[Row]) -> bool:
            if self.is_right_for(pair, [*rows, *fresh]):
                return True
            if not left:
                return False
            for index in range(len(rows)):
                rest = rows[:index] + rows[index + 1 :]
                if changed(rest, left - 1, fresh) or any(
                    changed(rest, left - 1, [*fresh, new_row]) for new_row in every
                ):
                    return True
            return any(changed(rows, left - 1, [*fresh, new_row]) for new_row in every)

        return next((size for size in range(most + 1) if changed(rows, size, [])), most + 1)


def rows_of(text: str) -> list[Row]:
    tables = yaml.load(text, yaml.CSafeLoader)["failures"]["recovery"]
    return [Row(at, entry["to"], entry["via"], entry["colours"]) for at, rows in tables.items() for entry in rows or ()]


def key(row: Row) -> tuple[int, int, int, tuple[int, ...]]:
    return row.broker, row.to, row.via, tuple(row.colours)


def changed_rows(before: list[Row], after: list[Row]) -> int:
    """Count the changed routes. A removal and an addition for the same destination count as one."""
    gone = Counter(map(key, before)) - Counter(map(key, after))
    new = Counter(map(key, after)) - Counter(map(key, before))
    count = 0
    for pair in {row[:2] for row in (*gone, *new)}:
        count += max(*(sum(n for row, n in some.items() if row[:2] == pair) for some in (gone, new)))
    return count


def damaged(rng: random.Random, times: int, most: int = 7) -> Iterator[tuple[Recovery, RouteOracle, list[str]]]:
    """Yield incorrect topologies with `times` injected faults."""
    while True:
        recovery = random_plan(rng, most=most)
        oracle = RouteOracle(recovery)
        assert oracle.is_right(recovery.rows)
        kinds = [damage(recovery, rng) for _ in range(times)]
        if not oracle.is_right(recovery.rows):
            yield recovery, oracle, kinds

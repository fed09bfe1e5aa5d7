"""Generate small random topologies, and decide delivery with a model that shares no code with momlint."""

from __future__ import annotations

import random
from copy import deepcopy
from dataclasses import dataclass, field
from typing import Literal, NamedTuple

Mode = Literal["recovery", "tables", "links", "both"]


@dataclass
class Link:
    ends: tuple[int, int]
    one_way: bool = False
    cost: int = 1


@dataclass
class Row:
    """A route. `colours` is None in static tables."""

    at: int
    to: int
    via: int
    colours: list[int] | None = None


class Failed(NamedTuple):
    links: frozenset[int]
    brokers: frozenset[int]


@dataclass
class Topology:
    """A test topology. Removed links and routes become None, so that indices stay stable."""

    n: int
    mode: Mode
    links: list[Link | None] = field(default_factory=list)
    rows: list[Row | None] = field(default_factory=list)
    colours: list[Failed] = field(default_factory=list)
    stubs: frozenset[int] = frozenset()

    def text(self) -> str:
        lines = ["momlint: 1", "brokers:"]
        lines += [f"  {b}:{' {transit: false}' if b in self.stubs else ''}" for b in range(self.n)]
        lines.append("links:")
        for number, link in enumerate(self.links):
            if link is not None:
                a, b = link.ends
                ends = f"from: {a}, to: {b}" if link.one_way else f"between: [{a}, {b}]"
                lines.append(f"  - {{id: k{number}, {ends}, cost: {link.cost}}}")
        lines += ["routing:", f"  protocol: {'tables' if self.mode == 'tables' else 'shortest-path'}"]
        if self.mode in ("tables", "both"):
            lines.append("  tables:")
            for at in range(self.n):
                table: dict[int, list[int]] = {}
                for row in self.rows:
                    if row is not None and row.at == at:
                        table.setdefault(row.via, []).append(row.to)
                if table:
                    lines.append(f"    {at}:")
                for via, dests in table.items():
                    lines.append(f"      {via}:")
                    lines += [f"        - {dest}" for dest in dests]
        lines += ["failures:", "  colours:"]
        for number, failed in enumerate(self.colours):
            names = [
                *(f"k{link}" for link in sorted(failed.links)),
                *(str(broker) for broker in sorted(failed.brokers)),
            ]
            lines.append(f"    c{number}: [{', '.join(names)}]")
        if self.mode == "recovery":
            lines.append("  recovery:")
            for at in range(self.n):
                own_rows = [row for row in self.rows if row is not None and row.at == at]
                lines.append(f"    {at}:{'' if own_rows else ' []'}")
                for row in own_rows:
                    assert row.colours is not None
                    colours = ", ".join(f"c{colour}" for colour in row.colours)
                    lines.append(f"      - {{to: {row.to}, via: {row.via}, colours: [{colours}]}}")
        return "\n".join(lines) + "\n"

    # -- reference model ---------------------------------------------------------------------------------------------

    def hops(self, colour: int | None) -> dict[int, dict[int, int]]:
        """Map each broker to its live neighbours and the lowest link cost to each."""
        failed = self.colours[colour] if colour is not None else Failed(frozenset(), frozenset())
        found: dict[int, dict[int, int]] = {broker: {} for broker in range(self.n)}
        for number, link in enumerate(self.links):
            if link is None or number in failed.links or failed.brokers & set(link.ends):
                continue
            a, b = link.ends
            directions = [(a, b)] if link.one_way else [(a, b), (b, a)]
            for tail, head in directions:
                found[tail][head] = min(link.cost, found[tail].get(head, 99))
        return found

    def arrives(self, source: int, dest: int, colour: int, instead: dict[int, int] | None = None) -> bool:
        """Return whether the message is delivered. `instead` overrides next hops by broker."""
        if {source, dest} & self.colours[colour].brokers:
            return False
        near = self.hops(colour)
        computed = self.computed(near, dest) if self.mode in ("links", "both") else {}
        loc, seen = source, {source}
        while loc != dest:
            if loc != source and loc in self.stubs:
                return False
            hop = (instead or {}).get(loc, self.row(loc, dest, colour))
            if hop is None:
                hop = computed.get(loc)
            if hop is None or hop not in near[loc] or hop in seen:
                return False
            seen.add(hop)
            loc = hop
        return True

    def row(self, loc: int, dest: int, colour: int) -> int | None:
        for row in self.rows:
            if row is None or (row.at, row.to) != (loc, dest):
                continue
            if row.colours is None or colour in row.colours:
                return row.via
        return None

    def computed(self, near: dict[int, dict[int, int]], dest: int) -> dict[int, int]:
        """Return shortest-path next hops that avoid non-transit brokers. Ties go to the lowest id."""
        distance = {dest: 0}
        for _ in range(self.n):
            for loc in range(self.n):
                for head, cost in near[loc].items():
                    if head in distance and (head == dest or head not in self.stubs):
                        distance[loc] = min(distance.get(loc, 999), cost + distance[head])
        found = {}
        for loc in range(self.n):
            if loc != dest and loc in distance:
                found[loc] = next(
                    head
                    for head in sorted(near[loc])
                    if head in distance
                    and (head == dest or head not in self.stubs)
                    and near[loc][head] + distance[head] == distance[loc]
                )
        return found

    def connected(self, source: int, dest: int, colour: int | None) -> bool:
        near, found, waiting = self.hops(colour), {source}, [source]
        if colour is not None and {source, dest} & self.colours[colour].brokers:
            return False
        while waiting:
            loc = waiting.pop()
            if loc == source or loc not in self.stubs:
                waiting += [neighbour for neighbour in near[loc] if neighbour not in found]
                found.update(near[loc])
        return dest in found

    # -- changes ------------------------------------------------------------------------------------------------------

    def row_changes(self, number: int) -> list[Topology]:
        """Return every variant of the topology in which this route is redirected or removed."""
        made = []
        for via in [*range(self.n), None]:
            row = self.rows[number]
            assert row is not None
            if via != row.via:
                changed = deepcopy(self)
                changed.rows[number] = None if via is None else Row(row.at, row.to, via, row.colours)
                made.append(changed)
        return made

    def link_changes(self, number: int) -> list[Topology]:
        """Return every variant in which this link is moved or removed. Mode ``both`` only removes it."""
        link = self.links[number]
        assert link is not None
        pairs: list[tuple[int, int] | None] = [(a, b) for a in range(self.n) for b in range(self.n) if a != b]
        made = []
        possible_ends = [None] if self.mode == "both" else [*pairs, None]
        for ends in possible_ends:
            if ends != link.ends:
                changed = deepcopy(self)
                changed.links[number] = None if ends is None else Link(ends, link.one_way, link.cost)
                made.append(changed)
        return made


def random_topology(rng: random.Random, mode: Mode, most: int = 5) -> Topology:
    """Generate a topology of three to `most` brokers in which a few routes are wrong or missing."""
    n = rng.randint(3, most)
    topology = Topology(n, mode, stubs=frozenset(b for b in range(n) if rng.random() < 0.08))
    pairs = [(a, b) for a in range(n) for b in range(a + 1, n)]
    for a, b in pairs:
        for _ in range(rng.choices([0, 1, 2], [4, 7, 1])[0]):
            ends = (a, b) if rng.random() < 0.5 else (b, a)
            topology.links.append(Link(ends, rng.random() < 0.1, rng.randint(1, 3)))
    topology.colours.append(Failed(frozenset(), frozenset()))
    for _ in range(rng.randint(0, 3)):
        links = frozenset(rng.sample(range(len(topology.links)), min(len(topology.links), rng.randint(0, 2))))
        brokers = frozenset([rng.randrange(n)]) if rng.random() < 0.3 else frozenset[int]()
        if (links or brokers) and (links, brokers) not in topology.colours:
            topology.colours.append(Failed(links, brokers))
    if mode == "links":
        return topology
    for at in range(n):
        for to in range(n):
            if at == to or (mode == "both" and rng.random() < 0.75):
                continue
            by_hop: dict[int, list[int]] = {}
            for colour in range(len(topology.colours) if mode == "recovery" else 1):
                right = topology.computed(topology.hops(colour), to).get(at)
                wrong = rng.randrange(n)
                hop = right if right is not None and rng.random() < 0.85 else wrong
                if rng.random() < 0.95 and hop != at:
                    by_hop.setdefault(hop, []).append(colour)
            for via, colours in by_hop.items():
                topology.rows.append(Row(at, to, via, colours if mode == "recovery" else None))
    if mode == "recovery" and not topology.rows:
        topology.rows.append(Row(0, 1, 1, [0]))
    return topology

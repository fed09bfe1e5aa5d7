"""Compute the expected findings by brute force over every pair, colour and failure.

This oracle follows the specification of the topology format. It parses with PyYAML and shares no code with momlint.
Results that the specification leaves undefined go in `Expected.open`.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field
from fractions import Fraction
from itertools import combinations
from math import lcm
from typing import Any

import yaml

Pair = tuple[str, str]
#: Links (their numbers) and brokers that fail together.
Failure = tuple[frozenset[int], frozenset[str]]
#: The minimum and maximum latency in milliseconds.
Took = tuple[Fraction, Fraction]
#: (broker, destination) → next hop.
Tables = dict[Pair, str]
#: broker → neighbour → (cost, latency) of each link.
Arcs = dict[str, dict[str, list[tuple[Fraction, Fraction]]]]

CALM: Failure = (frozenset(), frozenset())


@dataclass
class Link:
    """A link. `names` lists the names that colours may use for it, id first."""

    names: list[str]
    directions: list[Pair]
    cost: dict[Pair, Fraction]
    latency: dict[Pair, Fraction]


@dataclass
class Topology:
    """A parsed topology. The default colour is named None. `rows` maps each broker to (to, via, colours)."""

    brokers: dict[str, Fraction]
    links: list[Link]
    topics: dict[str, dict[str, Any]]
    protocol: str
    given: list[tuple[str, str, str]]
    promise: tuple[int, int, int]
    declared: bool
    colours: dict[str | None, Failure]
    rows: dict[str, list[tuple[str, str, list[str]]]]
    heals: bool = True
    withdraws: bool = False
    stubs: frozenset[str] = frozenset()
    groups: list[Failure] = field(default_factory=list)
    takeover: dict[str, list[str]] = field(default_factory=dict)
    pairs: dict[Pair, list[str]] = field(default_factory=dict)


@dataclass
class Expected:
    """The oracle's expected results for a topology.

    `fires` holds the required rule codes and `open` the optional ones. `broken` maps each failing pair to its faults.
    `walks` holds the outcome and path of each required pair in each colour. `has_cut` says that a declared colour
    leaves no path between two working brokers of such a pair.
    """

    has_cut: bool = False
    fires: set[str] = field(default_factory=set)
    open: set[str] = field(default_factory=set)
    broken: dict[Pair, set[str]] = field(default_factory=lambda: defaultdict(set))
    walks: dict[tuple[str | None, str, str], tuple[str, list[str]]] = field(default_factory=dict)


def parse(text: str) -> Topology:
    """Parse a valid topology file, reading every scalar as a string."""
    data = yaml.load(text, Loader=yaml.CBaseLoader)
    brokers = {name: Fraction((found or {}).get("processing_ms", "0")) for name, found in data["brokers"].items()}
    links = []
    for item in data.get("links") or []:
        if "between" in item:
            a, b = item["between"]
            names, directions = [f"{a}--{b}", f"{b}--{a}"], [(a, b), (b, a)]
        else:
            a, b = item["from"], item["to"]
            names, directions = [f"{a}->{b}"], [(a, b)]
        names = [item["id"], *names] if "id" in item else names
        cost, latency = (_by_direction(item.get(name, default), directions, default) for name, default in _NUMBERS)
        links.append(Link(names, directions, cost, latency))
    failures = data.get("failures") or {}
    promise = failures.get("tolerate", "none")
    words = {"none": (0, 0, 0), "single-link": (1, 0, 0), "single-broker": (0, 1, 0)}
    routing = data.get("routing") or {}
    topology = Topology(
        brokers,
        links,
        data.get("topics") or {},
        routing.get("protocol", "shortest-path"),
        [
            (at, to, via)
            for at, hops in (routing.get("tables") or {}).items()
            for via, dests in hops.items()
            for to in dests
        ],
        words[promise]
        if isinstance(promise, str)
        else (int(promise.get("links", 0)), int(promise.get("brokers", 0)), int(promise.get("groups", 0))),
        "colours" in failures,
        {},
        {
            at: [(row["to"], row["via"], _colours_of(row, list(failures.get("colours") or {}))) for row in rows]
            for at, rows in (failures.get("recovery") or {}).items()
        },
    )
    topology.heals = routing.get("after_failure", "keep" if topology.protocol == "tables" else "heal") == "heal"
    topology.withdraws = routing.get("static_rows") == "withdraw"
    topology.stubs = frozenset(
        name for name, found in data["brokers"].items() if (found or {}).get("transit") == "false"
    )
    for name, items in (failures.get("colours") or {}).items():
        topology.colours[name] = _failure_of(topology, items)
    topology.groups = [_failure_of(topology, items) for items in (data.get("groups") or {}).values()]
    topology.takeover = {
        name: [adopters] if isinstance(adopters, str) else adopters
        for name, adopters in (failures.get("takeover") or {}).items()
    }
    topology.colours = topology.colours or {None: CALM}
    if topology.topics:
        for name, topic in topology.topics.items():
            for source in topic["publishers"]:
                for dest in topic["subscribers"]:
                    if source != dest:
                        topology.pairs.setdefault((source, dest), []).append(name)
    else:
        topology.pairs = {(a, b): [] for a in brokers for b in brokers if a != b}
    return topology


_NUMBERS = (("cost", "1"), ("latency_ms", "0"))


def _by_direction(given: str | dict[str, str], directions: list[Pair], default: str) -> dict[Pair, Fraction]:
    if isinstance(given, str):
        return dict.fromkeys(directions, Fraction(given))
    return {(a, b): Fraction(given.get(f"{a}->{b}", default)) for a, b in directions}


def _colours_of(row: dict[str, Any], colours: list[str]) -> list[str]:
    if "colours" in row:
        return list(row["colours"])
    return [colour for colour in colours if colour not in row["except"]]


def _failure_of(topology: Topology, items: list[str]) -> Failure:
    return (
        frozenset(_link_called(topology, item) for item in items if item not in topology.brokers),
        frozenset(item for item in items if item in topology.brokers),
    )


def _link_called(topology: Topology, name: str) -> int:
    by_id = [index for index, link in enumerate(topology.links) if link.names[0] == name]
    return (by_id or [index for index, link in enumerate(topology.links) if name in link.names])[0]


def arcs(topology: Topology, failure: Failure) -> Arcs:
    """Return the directed links that survive the failure."""
    left: Arcs = {broker: {} for broker in topology.brokers if broker not in failure[1]}
    for index, link in enumerate(topology.links):
        for way in link.directions:
            tail, head = way
            if index not in failure[0] and tail in left and head in left:
                left[tail].setdefault(head, []).append((link.cost[way], link.latency[way]))
    return left


def reach(left: Arcs, source: str, stubs: frozenset[str] = frozenset()) -> set[str]:
    """Return the brokers reachable from `source` without passing through `stubs`."""
    seen, stack = {source} & set(left), [source] if source in left else []
    while stack:
        at = stack.pop()
        if at != source and at in stubs:
            continue
        for other in left[at]:
            if other not in seen:
                seen.add(other)
                stack.append(other)
    return seen


def shortest_tables(topology: Topology, failure: Failure) -> Tables:
    """Compute shortest-path tables with Bellman-Ford. Ties go to the first declared broker."""
    left = arcs(topology, failure)
    # Integers are as exact as fractions, and much quicker.
    scale = lcm(*(cost.denominator for link in topology.links for cost in link.cost.values()))
    costs = {(at, to): int(min(links)[0] * scale) for at, near in left.items() for to, links in near.items()}
    tables: Tables = {}
    for dest in left:
        previous, distance = {}, {dest: 0}
        while distance != previous:
            previous = dict(distance)
            for (at, to), link_cost in costs.items():
                if to in distance and (to == dest or to not in topology.stubs):
                    cost = link_cost + distance[to]
                    distance[at] = min(distance.get(at, cost), cost)
        for at in left:
            if at != dest and at in distance:
                tables[at, dest] = next(
                    to
                    for to in topology.brokers
                    if to in left[at]
                    and to in distance
                    and (to == dest or to not in topology.stubs)
                    and costs[at, to] + distance[to] == distance[at]
                )
    return tables


def states(topology: Topology) -> list[tuple[str | None, Failure]]:
    """Return the (colour, failure) scenarios to check.

    Without recovery tables, these include normal operation and all tolerated failures, with colour None if undeclared.
    """
    checked: list[tuple[str | None, Failure]] = list(topology.colours.items())
    if not topology.rows:
        known = set(topology.colours.values())
        checked += [(None, failure) for failure in [CALM, *promised(topology)] if failure not in known]
    return list(dict.fromkeys(checked))


def tables_in(topology: Topology, colour: str | None, failure: Failure) -> Tables:
    """Return the next hops in a failure scenario. The first of two conflicting routes wins.

    By default, configured routes stay active and shortest paths are recomputed.
    """
    tables: Tables = {}
    if topology.rows:
        for at, rows in topology.rows.items():
            for to, via, colours in rows:
                if colour in colours:
                    tables.setdefault((at, to), via)
        return tables
    for at, to, via in topology.given:
        tables.setdefault((at, to), via)
    computed = shortest_tables(topology, failure if topology.heals else CALM)
    if topology.protocol == "tables":
        return computed if topology.heals and failure != CALM else tables
    if topology.withdraws:
        full, left = arcs(topology, CALM), arcs(topology, failure)
        for (at, to), via in list(tables.items()):
            if via in failure[1] or (via in full[at] and at in left and via not in left[at]):
                del tables[at, to]
    return {**computed, **tables}


def judge(topology: Topology) -> Expected:
    """Compute the expected findings for a topology."""
    found = Expected()
    full = arcs(topology, CALM)
    joined = {broker: reach(full, broker, topology.stubs) for broker in topology.brokers}
    for source, dest in topology.pairs:
        if dest not in joined[source]:
            found.fires.add("MOM301")
            found.broken[source, dest].add("no path")
    for colour, failure in states(topology):
        _check_paths(topology, colour, failure, found, joined)
        _check_failover(topology, colour, failure, found, joined)
    _check_takeover(topology, found)
    _check_routes(topology, found, full)
    _check_colours(topology, found)
    _check_failures(topology, found, joined)
    return found


def promised_name(topology: Topology, failure: Failure) -> str | None:
    """Name a failure that has no colour, such as ``if 1--2, 3 fail``. Normal operation is None."""
    names = [topology.links[index].names[0] for index in sorted(failure[0])]
    names += [broker for broker in topology.brokers if broker in failure[1]]
    return f"if {', '.join(names)} fail" if names else None


def _check_paths(
    topology: Topology, colour: str | None, failure: Failure, found: Expected, joined: dict[str, set[str]]
) -> None:
    left, full, tables = arcs(topology, failure), arcs(topology, CALM), tables_in(topology, colour, failure)
    for (source, dest), topics in topology.pairs.items():
        if {source, dest} & failure[1] or dest not in joined[source]:
            continue
        if dest not in reach(left, source, topology.stubs):
            found.has_cut |= colour is not None
            continue
        end, walk, took = walked(topology, tables, (full, left), source, dest)
        if end == "failed" and not topology.rows and not topology.heals:
            # Static routes that ignore a failure give one finding, unless the message is also lost normally.
            normal = walked(topology, tables_in(topology, None, CALM), (full, full), source, dest)[0] == "arrives"
            (found.fires if normal else found.open).add("MOM502")
            continue
        if end == "missing":
            # Beyond the source, the fault may be either the missing route or the route that leads there.
            (found.fires if len(walk) == 1 else found.open).add("MOM405")
        if failure == CALM or colour is not None or end != "arrives":
            found.walks[colour or promised_name(topology, failure), source, dest] = end, walk
        if end != "arrives":
            found.broken[source, dest].add(end)
            if end == "missing":
                found.fires.add("MOM405")
            continue
        _check_budgets(topology, topics, walk, took, found)


def walked(
    topology: Topology, tables: Tables, arcs_of: tuple[Arcs, Arcs], source: str, dest: str
) -> tuple[str, list[str], Took]:
    """Follow a message and return its outcome, its path and its (minimum, maximum) latency.

    Latency is a range because equal-cost parallel links may differ. `arcs_of` holds the arcs before and after the
    failure.
    """
    full, left = arcs_of
    walk, end = [source], ""
    fast = slow = topology.brokers[source]
    while not end:
        at = walk[-1]
        hop = tables.get((at, dest))
        if at == dest:
            end = "arrives"
        elif hop is None:
            end = "missing" if topology.rows else "black hole"
        elif hop not in full[at] or (hop in topology.stubs and hop != dest):
            end = "no neighbour"
        elif hop not in left[at]:
            end = "failed"
        else:
            cheapest = [latency for cost, latency in left[at][hop] if cost == min(left[at][hop])[0]]
            fast, slow = (way + topology.brokers[hop] for way in (fast + min(cheapest), slow + max(cheapest)))
            end = "loop" if hop in walk else ""
            walk.append(hop)
    return end, walk, (fast, slow)


def _check_budgets(topology: Topology, topics: list[str], walk: list[str], took: Took, found: Expected) -> None:
    for topic in (topology.topics[name] for name in topics):
        if len(walk) - 1 > int(topic.get("max_hops", "999")):
            found.fires.add("MOM602")
        if took[0] > Fraction(topic.get("max_latency_ms", "9999999")):
            found.fires.add("MOM601")
        elif took[1] > Fraction(topic.get("max_latency_ms", "9999999")):
            found.open.add("MOM601")


def _check_failover(
    topology: Topology, colour: str | None, failure: Failure, found: Expected, joined: dict[str, set[str]]
) -> None:
    """Check delivery and budgets for the clients that have failed over."""
    if not topology.takeover or not failure[1]:
        return
    left, full, tables = arcs(topology, failure), arcs(topology, CALM), tables_in(topology, colour, failure)
    place = {
        broker: broker
        if broker not in failure[1]
        else next((target for target in topology.takeover.get(broker, ()) if target not in failure[1]), None)
        for broker in topology.brokers
    }
    for (source, dest), topics in topology.pairs.items():
        at, to = place[source], place[dest]
        if not {source, dest} & failure[1] or at is None or to is None or at == to:
            continue
        end, walk, took = walked(topology, tables, (full, left), at, to)
        if end == "arrives":
            _check_budgets(topology, topics, walk, took, found)
        elif (at, to) not in topology.pairs or to not in reach(left, at, topology.stubs):
            # Otherwise, the rule that identifies the faulty route reports the loss.
            found.fires.add("MOM409")


def _check_takeover(topology: Topology, found: Expected) -> None:
    """Check for invalid and missing ``takeover`` entries."""
    if not topology.takeover:
        return
    failures = [failure for _, failure in states(topology)]
    for broker, adopters in topology.takeover.items():
        others = set(adopters) - {broker}
        together = others and any({broker, *others} <= failure[1] for failure in failures)
        if broker in adopters or together:
            found.fires.add("MOM409")
    clients = {end for pair in topology.pairs for end in pair}
    clients.update(end for topic in topology.topics.values() for end in topic["publishers"] + topic["subscribers"])
    may_fail = {broker for failure in [*failures, *promised(topology)] for broker in failure[1]}
    if (clients & may_fail) - set(topology.takeover):
        found.fires.add("MOM409")


def _check_routes(topology: Topology, found: Expected, full: Arcs) -> None:
    seen = set()
    for at, rows in topology.rows.items():
        for to, via, colours in rows:
            is_wrong = via not in full[at] or (via in topology.stubs and to not in (at, via))
            if is_wrong:
                found.fires.add("MOM304")
            for colour in colours:
                if (at, to, colour) in seen:
                    found.fires.add("MOM404")
                seen.add((at, to, colour))
                failure = topology.colours[colour]
                left = arcs(topology, failure)
                if at in left and via in full[at] and via not in left[at]:
                    # MOM403 is optional if the destination is unreachable or MOM304 already reports the route.
                    (found.fires if to in reach(left, at) and not is_wrong else found.open).add("MOM403")
    given = {(at, to) for at, to, _ in topology.given}
    if not topology.rows and any(
        via not in full[at] or (via in topology.stubs and to not in (at, via)) for at, to, via in topology.given
    ):
        found.fires.add("MOM304")
    if not topology.rows and len(given) < len(topology.given):
        found.fires.add("MOM404")


def _check_colours(topology: Topology, found: Expected) -> None:
    if not topology.declared:
        return
    failures = list(topology.colours.values())
    if len(set(failures)) < len(failures):
        found.fires.add("MOM401")
    if topology.heals and not topology.rows:
        return
    # A colour that merges tolerated failures may be reported as MOM401 instead of MOM402.
    if any(len(f[0]) + len(f[1]) > 1 and f not in promised(topology) for f in failures):
        found.open.update({"MOM401", "MOM402"})
    for failure in promised(topology):
        if failure not in failures:
            # Normal operation needs a colour only with recovery tables.
            (found.open if failure == CALM and not topology.rows else found.fires).add("MOM402")


def promised(topology: Topology) -> list[Failure]:
    """Return every failure that `tolerate` covers, starting with the empty failure."""
    links, brokers, groups = topology.promise
    found = [
        (
            frozenset(some_links).union(*(group[0] for group in some)),
            frozenset(some_brokers).union(*(group[1] for group in some)),
        )
        for m in range(min(links, len(topology.links)) + 1)
        for k in range(min(brokers, len(topology.brokers)) + 1)
        for j in range(min(groups, len(topology.groups)) + 1)
        for some_links in combinations(range(len(topology.links)), m)
        for some_brokers in combinations(topology.brokers, k)
        for some in combinations(topology.groups, j)
    ]
    return list(dict.fromkeys(found))


def _check_failures(topology: Topology, found: Expected, joined: dict[str, set[str]]) -> None:
    singles: list[Failure] = [(frozenset([index]), frozenset()) for index in range(len(topology.links))]
    singles += [(frozenset(), frozenset([broker])) for broker in topology.brokers]
    singles += topology.groups
    within = set(promised(topology))
    for failure in within.union(singles):
        left = arcs(topology, failure)
        for source, dest in topology.pairs:
            if {source, dest} & failure[1] or dest not in joined[source]:
                continue
            cut = dest not in reach(left, source, topology.stubs)
            if cut and failure in singles:
                found.fires.add("MOM501")
            if cut and failure in within:
                found.fires.add("MOM502")

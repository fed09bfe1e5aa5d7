"""Find the config lines that a delivery depends on, or a minimal fix, by following the message.

A delivery depends on a line if some change to that line alone stops the message. A change redirects or removes a route,
moves or removes a link, or alters a colour's failures. If static routes and computed next hops are mixed, the only link
change considered is removal.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterator, Mapping
from itertools import pairwise
from typing import NamedTuple

from momlint.analysers.routed.overlay.form import NO_HOP, NO_ROW
from momlint.analysers.routed.overlay.routing import shortest_hops
from momlint.analysers.routed.why.question import WhyQuery, reaches


class Dependencies(NamedTuple):
    """The route and link indices that a delivery depends on. It also needs one link from each group in `either`."""

    rows: tuple[int, ...]
    links: tuple[int, ...]
    either: tuple[tuple[int, ...], ...]


class DeliveryFix(NamedTuple):
    """The smallest change that makes a message arrive.

    `rows` lists (broker, new next hop). `restores` means that the path's elements must be removed from the colour's
    failures. `link` gives the ends of a link to add.
    """

    walk: tuple[int, ...]
    rows: tuple[tuple[int, int], ...]
    restores: bool = False
    link: tuple[int, int] | None = None

    @property
    def size(self) -> int:
        """Return the number of lines to change or add."""
        return len(self.rows) + self.restores + (self.link is not None)


def dependencies(question: WhyQuery) -> Dependencies:
    """Return the routes and links that a successful delivery depends on."""
    hops = list(pairwise(question.walk.brokers))
    links_of_hops = [question.live[hop] for hop in hops]
    rows = tuple(row for row in question.walk.rows if row != NO_ROW)
    if question.basis == "rows":
        single = {links[0] for links in links_of_hops if len(links) == 1}
        either = {links for links in links_of_hops if len(links) > 1}
        # A hop's only link is essential. No individual parallel link is.
        return Dependencies(rows, tuple(sorted(single)), tuple(sorted(either)))
    if question.basis == "links":
        links = {links[0] for links in links_of_hops if len(links) == 1}
        return Dependencies(rows, tuple(sorted(link for link in links if not reaches(question, link))), ())
    needed = (link for link in _deciding_links(question) if not question.without_link(link).arrives)
    return Dependencies(rows, tuple(needed), ())


def _deciding_links(question: WhyQuery) -> list[int]:
    """Return the sorted links whose removal may change a path on which brokers compute some next hops.

    A broker keeps its next hop while its shortest path and the links of its static route stay.
    """
    visited = question.walk.brokers
    is_to_client = question.follows_hubs and not question.topology.brokers[question.dest].transit
    computed = shortest_hops(question.overlay, question.colour, visited[-2] if is_to_client else question.dest).tolist()
    hops = set(pairwise(visited))
    for start in visited:
        broker = start
        while computed[broker] != NO_HOP:
            hops.add((broker, computed[broker]))
            broker = computed[broker]
    for row in question.topology.table_rows:
        is_for_dest = question.dest in row.destinations or any(hidden.broker == question.dest for hidden in row.hidden)
        if row.location in visited and (is_for_dest or question.follows_hubs):
            hops.add((row.location, row.via))
    return sorted({link for hop in hops for link in question.all_arcs.get(hop, ())})


def smallest_fix(question: WhyQuery) -> DeliveryFix:
    """Return the smallest fix for an undelivered message.

    The fix changes only routes if possible. Otherwise it restores failed elements or, as a last resort, adds a link.
    """
    if not question.failed_ends:
        walk = _cheapest(question, question.live)
        if walk is not None:
            return DeliveryFix(walk, _changed(question, walk))
    walk = _cheapest(question, question.all_arcs)
    if walk is not None:
        # Once the elements are restored, computed next hops adapt automatically.
        return DeliveryFix(walk, _changed(question, walk), restores=True)
    return _with_link(question)


def _cost(question: WhyQuery, tail: int, head: int) -> int:
    """Return 1 if forwarding from `tail` to `head` needs a route change, and otherwise 0."""
    if question.basis == "links":
        return 0
    return int(question.entry(tail)[0] != head)


def _changed(question: WhyQuery, walk: tuple[int, ...]) -> tuple[tuple[int, int], ...]:
    return tuple((tail, head) for tail, head in pairwise(walk) if _cost(question, tail, head))


class _Reached(NamedTuple):
    """The route changes and hops needed to reach a broker, and its predecessor (itself at the start)."""

    rows: int
    hops: int
    before: int


def _distances(
    question: WhyQuery, arcs: Mapping[tuple[int, int], tuple[int, ...]], *, backwards: bool = False
) -> dict[int, _Reached]:
    """Return the cost of reaching each broker from the source or, with `backwards`, of reaching the destination."""
    neighbours: dict[int, list[int]] = {}
    for tail, head in sorted(arcs):
        if question.passes(tail) and tail != question.dest:
            ends = (head, tail) if backwards else (tail, head)
            neighbours.setdefault(ends[0], []).append(ends[1])
    start = question.dest if backwards else question.source
    reached: dict[int, _Reached] = {}
    waiting = [(0, 0, start, start)]
    while waiting:
        rows, hops, loc, before = heapq.heappop(waiting)
        if loc in reached:
            continue
        reached[loc] = _Reached(rows, hops, before)
        for other in neighbours.get(loc, ()):
            if other not in reached:
                cost = _cost(question, other, loc) if backwards else _cost(question, loc, other)
                heapq.heappush(waiting, (rows + cost, hops + 1, other, loc))
    return reached


def _cheapest(question: WhyQuery, arcs: Mapping[tuple[int, int], tuple[int, ...]]) -> tuple[int, ...] | None:
    """Return the path with the fewest route changes and then the fewest hops, or None if there is no path."""
    reached = _distances(question, arcs)
    return tuple(_path_back(reached, question.dest))[::-1] if question.dest in reached else None


def _path_back(reached: Mapping[int, _Reached], loc: int) -> Iterator[int]:
    """Yield the brokers from `loc` back to the start of the search."""
    yield loc
    while reached[loc].before != loc:
        loc = reached[loc].before
        yield loc


def _with_link(question: WhyQuery) -> DeliveryFix:
    """Return the fix that adds one link and changes the fewest routes."""
    restores = bool(question.failed_ends)
    arcs = question.all_arcs if restores else question.live
    from_source, to_dest = _distances(question, arcs), _distances(question, arcs, backwards=True)
    alive = set(range(question.overlay.n))
    if not restores:
        alive -= set(question.overlay.failed_broker[question.colour].nonzero()[0].tolist())
    # Try a link from each broker that the source reaches to each broker that reaches the destination.
    best: tuple[int, int, int, int] | None = None  # (route changes, hops, tail, head)
    heads = [head for head in sorted(to_dest.keys() & alive) if head == question.dest or question.passes(head)]
    for tail in sorted(from_source.keys() & alive):
        if not question.passes(tail):
            continue
        for head in heads:
            rows = from_source[tail].rows + _cost(question, tail, head) + to_dest[head].rows
            candidate = (rows, from_source[tail].hops + to_dest[head].hops, tail, head)
            if best is None or candidate < best:
                best = candidate
    assert best is not None  # a direct link is always a candidate
    _, _, tail, head = best
    walk = (*tuple(_path_back(from_source, tail))[::-1], *_path_back(to_dest, head))
    return DeliveryFix(walk, _changed(question, walk), restores, (tail, head))

"""Lists the routes that the topics require, and the failures in which a route need not deliver.

A topic with the publisher a and the subscribers b and c requires the routes a → b and a → c. A *route* is a pair of
home brokers, packed into one integer, so each class here treats many routes at once:

    Needs             the routes of each topic
    placed_ends       the brokers that serve the ends of a route after failover
    LevelRoutes       the routes that each service level binds
    ExemptColours     the colours in which a route need not deliver
    UnprotectedEnds   the rule of ``failures.unprotected``, which `momlint.prove.exemptions` states
"""

from __future__ import annotations

from dataclasses import dataclass
from functools import cached_property
from itertools import chain
from operator import attrgetter
from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.model.routed.arcs import Elements, live_arcs, unconnected, with_failures
from momlint.model.routed.arrays import distinct, ramp
from momlint.model.routed.overlay import Keys, Overlay, limit_topic_routes
from momlint.model.topology.takeover import ROLES, Role, Takeovers, targets_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from momlint.model.failures import Scenario
    from momlint.model.topology.resolved import Topic, Topology


#: Sorting is faster than marking if at most one in this many pairs of brokers is needed.
_SPARSE = 64


@dataclass(frozen=True)
class Needs:
    """The broker pairs that topics require, as int64[K] arrays with one item per (topic, publisher, subscriber).

    `pair` is packed by `Keys.pair` and excludes same-broker pairs. Items are in topic order and are sorted by pair only
    on demand, because there may be hundreds of thousands of topics. `publishers` and `subscribers` hold the counts per
    topic.
    """

    n: int
    pair: NDArray[np.int64]
    topic: NDArray[np.int64]
    publishers: NDArray[np.int64]
    subscribers: NDArray[np.int64]

    @classmethod
    def of(cls, n: int, topics: Sequence[Topic], split: Sequence[int] = ()) -> Needs:
        """Compute the pairs that `topics` require in an overlay of `n` brokers.

        The brokers in `split` keep their same-broker pairs, because a split failover separates the two ends.
        """
        count = len(topics)
        subscriber_counts, subscribers = _flat(list(map(attrgetter("subscribers"), topics)))
        publisher_counts, publishers = _flat(list(map(attrgetter("publishers"), topics)))
        limit_topic_routes(int(publisher_counts @ subscriber_counts))
        # Repeat each publisher once for every subscriber of its topic.
        topic_of_publisher = np.repeat(np.arange(count), publisher_counts)
        repeats = subscriber_counts[topic_of_publisher]
        topic = np.repeat(topic_of_publisher, repeats)
        source = np.repeat(publishers, repeats)
        # Give the copies of a publisher the subscribers of its topic, in turn.
        first_subscriber = (np.cumsum(subscriber_counts) - subscriber_counts)[topic_of_publisher]
        dest = subscribers[np.repeat(first_subscriber, repeats) + ramp(repeats)]
        apart = source != dest
        if split:
            apart |= np.isin(source, split)
        return cls(n, Keys(n).pair(source[apart], dest[apart]), topic[apart], publisher_counts, subscriber_counts)

    @cached_property
    def pairs(self) -> NDArray[np.int64]:
        """Return the distinct pairs, sorted (int64[P])."""
        if self.pair.size * _SPARSE < Keys(self.n).cells:
            return distinct(self.pair)
        seen = np.zeros(Keys(self.n).cells, np.bool_)
        seen[self.pair] = True
        return np.flatnonzero(seen).astype(np.int64)

    @cached_property
    def _by_pair(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        # numpy radix-sorts 16-bit integers, about ten times faster than wider ones.
        small = self.pair.astype(np.uint16) if self.n < 1 << 8 else self.pair
        order = np.argsort(small, kind="stable")
        return self.pair[order], self.topic[order]

    def topics_of(self, pairs: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the topics (ascending, distinct) that need any of `pairs` (``source * n + dest``)."""
        ordered, topics = self._by_pair
        first = np.searchsorted(ordered, pairs)
        times = np.searchsorted(ordered, pairs, "right") - first
        # Marking is quicker than sorting.
        is_needed = np.zeros(self.publishers.size, np.bool_)
        is_needed[topics[np.repeat(first, times) + ramp(times)]] = True
        return np.flatnonzero(is_needed).astype(np.int64)

    def of_other_topics(self, asked: NDArray[np.int64], known: NDArray[np.int64]) -> NDArray[np.bool_]:
        """Mark the `asked` pairs of the topics that need no `known` pair."""
        return np.isin(asked, self.pair[~np.isin(self.topic, self.topics_of(known))])

    def topics_of_pair(self, pair: int) -> NDArray[np.int64]:
        """Return the sorted topics that require this pair. Repeated calls are fast."""
        pairs, topics = self._by_pair
        first, last = np.searchsorted(pairs, (pair, pair + 1))
        return topics[first:last]


class ExemptColours(NamedTuple):
    """The colours in which a route need not deliver.

    `unserved` holds those in which the publishers, and then the subscribers, of each broker have no working broker.
    `cut_off` holds those in which ``failures.unprotected`` or its service level exempts a pair of homes.
    """

    unserved: tuple[Sequence[Sequence[int]], Sequence[Sequence[int]]]
    cut_off: Mapping[tuple[int, int], Sequence[int]]

    @classmethod
    def of_failed_ends(cls, overlay: Overlay) -> ExemptColours:
        """Return the exemptions of a topology without ``takeover`` and ``unprotected``."""
        down = [np.flatnonzero(failed).tolist() for failed in overlay.failed_broker.T]
        return cls((down, down), {})

    @classmethod
    def of_topology(cls, topology: Topology, overlay: Overlay, scenarios: Sequence[Scenario] = ()) -> ExemptColours:
        """Return the exemptions of the overlay's required pairs. Service levels need the `scenarios` of its colours."""
        unserved: dict[str, list[list[int]]] = {role: [] for role in ROLES}
        for role in ROLES:
            for home in range(overlay.n):
                servers = [home, *targets_of(topology.takeover, home, role)]
                unserved[role].append(np.flatnonzero(overlay.failed_broker[:, servers].all(axis=1)).tolist())
        routes = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
        cut_off: dict[tuple[int, int], list[int]] = {}
        levels = LevelRoutes(topology, routes)
        for colour in range(overlay.colours):
            is_exempt = unprotected_cuts(topology, overlay, colour, routes).exempt
            if scenarios:
                is_exempt = levels.exempt(scenarios[colour], is_exempt)
            for route in routes[is_exempt].tolist():
                cut_off.setdefault(overlay.keys.split_pair(route), []).append(colour)
        return cls((unserved["publishers"], unserved["subscribers"]), cut_off)

    def of(self, source: int, dest: int) -> tuple[int, ...]:
        """Return the exempt colours of one route, ascending."""
        return tuple(
            sorted({*self.unserved[0][source], *self.unserved[1][dest], *self.cut_off.get((source, dest), ())})
        )

    def by_end(self) -> Iterator[tuple[str, int, Sequence[int]]]:
        """Yield ``src`` or ``dest`` with each broker whose clients are unserved in some colours."""
        for variable, colours_of in zip(("src", "dest"), self.unserved, strict=True):
            yield from ((variable, broker, colours) for broker, colours in enumerate(colours_of) if colours)


class LevelRoutes:
    """Some `routes` that the topics of a topology require."""

    def __init__(self, topology: Topology, routes: NDArray[np.int64]) -> None:
        self._topology, self._routes = topology, routes
        self._masks: dict[tuple[frozenset[str | None], bool], NDArray[np.bool_]] = {}

    def exempt(self, scenario: Scenario, is_cut_off: NDArray[np.bool_]) -> NDArray[np.bool_]:
        """Mark the routes that need not deliver. `is_cut_off` marks those that ``unprotected`` exempts."""
        if not scenario.intolerant:
            return is_cut_off
        if scenario.is_written:
            return is_cut_off & ~self._needed(scenario.intolerant, by_others=False)
        return is_cut_off | ~self._needed(scenario.intolerant, by_others=True)

    def _needed(self, keys: frozenset[str | None], *, by_others: bool) -> NDArray[np.bool_]:
        """Mark the routes of the topics with some keys, or those of all other topics."""
        if (keys, by_others) not in self._masks:
            count = len(self._topology.brokers)
            topics = [topic for topic in self._topology.topics if (topic.name in keys) != by_others]
            self._masks[keys, by_others] = np.isin(self._routes, Needs.of(count, topics, range(count)).pairs)
        return self._masks[keys, by_others]


def _flat(lists: list[tuple[int, ...]]) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
    """Return the length of each tuple, and all their items concatenated."""
    lengths = np.array(list(map(len, lists)), np.int64)
    return lengths, np.array(list(chain.from_iterable(lists)), np.int64)


def marked_brokers(overlay: Overlay, brokers: Iterable[int]) -> NDArray[np.bool_]:
    """Return a mask (bool[N]) of some brokers."""
    is_listed = np.zeros(overlay.n, np.bool_)
    is_listed[list(brokers)] = True
    return is_listed


def pairs_at(overlay: Overlay, brokers: Iterable[int]) -> NDArray[np.bool_]:
    """Mark the required pairs that have an end at one of some brokers."""
    is_listed = marked_brokers(overlay, brokers)
    return is_listed[overlay.pair_source] | is_listed[overlay.pair_dest]


class UnprotectedEnds(NamedTuple):
    """Masks (bool[N]) of the `core`, and of the brokers that are unprotected as `sources` and as `dests` of pairs."""

    core: NDArray[np.bool_]
    sources: NDArray[np.bool_]
    dests: NDArray[np.bool_]

    @classmethod
    def of(cls, overlay: Overlay, unprotected: Collection[int]) -> UnprotectedEnds:
        """Return the ends of the routes whose clients have not moved."""
        is_listed = marked_brokers(overlay, unprotected)
        return cls(~is_listed if overlay.transit is None else ~is_listed & overlay.transit, is_listed, is_listed)

    def cut_off(self, overlay: Overlay, colour: int) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
        """Mark the unprotected sources from which no path leads to the core, and the destinations without one back."""
        live = live_arcs(overlay, colour)
        tails, heads = overlay.arc_tail[live], overlay.arc_head[live]
        return self.sources & ~self._joined(overlay, tails, heads), self.dests & ~self._joined(overlay, heads, tails)

    def _joined(self, overlay: Overlay, near: NDArray[np.int32], far: NDArray[np.int32]) -> NDArray[np.bool_]:
        """Mark the brokers from which arcs lead to the core. Each arc leads from `near` to `far`."""
        if overlay.transit is not None:
            may_enter = overlay.transit[far]
            near, far = near[may_enter], far[may_enter]
        is_joined = self.core.copy()
        while (joining := near[is_joined[far] & ~is_joined[near]]).size:
            is_joined[joining] = True
        return is_joined

    def exempt_pairs(self, overlay: Overlay, elements: Elements, failed: Iterable[int]) -> NDArray[np.bool_]:
        """Mark the required pairs of which a failure cuts an unprotected end off (bool[P])."""
        sources, dests = self.cut_off(with_failures(overlay, elements, [failed]), 0)
        return sources[overlay.pair_source] | dests[overlay.pair_dest]


class UnprotectedCuts(NamedTuple):
    """Masks of the routes that have an unprotected end and no path: the `exempt` ones, and those of MOM510."""

    exempt: NDArray[np.bool_]
    beyond_uplinks: NDArray[np.bool_]


def unprotected_cuts(topology: Topology, overlay: Overlay, colour: int, routes: NDArray[np.int64]) -> UnprotectedCuts:
    """Judge some routes in a colour. A route is a packed pair of home brokers."""
    is_cut = np.zeros(len(routes), np.bool_)
    if not topology.unprotected or not len(routes) or not _is_tolerated_failure(topology, overlay, colour):
        return UnprotectedCuts(is_cut, is_cut)
    home_source, home_dest = (homes.astype(np.int32) for homes in overlay.keys.split_pair(routes))
    source, dest = placed_ends(overlay, np.full(len(routes), colour), home_source, home_dest, topology.takeover)
    ends = UnprotectedEnds.of(overlay, topology.unprotected)
    may_be_cut = (ends.sources[home_source] & ends.sources[source]) | (ends.dests[home_dest] & ends.dests[dest])
    may_be_cut &= (source >= 0) & (dest >= 0) & (source != dest)
    if not may_be_cut.any():
        return UnprotectedCuts(is_cut, is_cut)
    _, is_cut[may_be_cut] = next(unconnected(overlay, np.array([colour]), source[may_be_cut], dest[may_be_cut]))
    sources_off, dests_off = ends.cut_off(overlay, colour)
    is_off = (ends.sources[home_source] & sources_off[source]) | (ends.dests[home_dest] & dests_off[dest])
    return UnprotectedCuts(is_cut & is_off, is_cut & ~is_off)


def _is_tolerated_failure(topology: Topology, overlay: Overlay, colour: int) -> bool:
    assert topology.tolerate is not None
    links = np.flatnonzero(overlay.failed_link[colour]).tolist()
    brokers = np.flatnonzero(overlay.failed_broker[colour]).tolist()
    return bool(links or brokers) and Elements.of(topology).promises(topology.tolerate, links, brokers)


def placed(
    overlay: Overlay,
    colour: NDArray[np.int64],
    broker: NDArray[np.int32],
    takeover: Takeovers | None,
    role: Role,
) -> NDArray[np.int32]:
    """Return the broker that serves one role of each `broker` in the corresponding `colour`, or -1 (int32).

    Clients use their own broker if it is up, and otherwise its first live failover target. Failover is not transitive.
    The result depends only on the colour, so clients return as soon as their broker recovers.
    """
    at = broker.astype(np.int32)
    displaced = np.flatnonzero(overlay.failed_broker[colour, broker])
    of_role = {failed: entry.of(role) for failed, entry in (takeover or {}).items()}
    max_targets = max(map(len, of_role.values()), default=0)
    targets = np.full((overlay.n, max_targets), -1, np.int32)
    for failed, candidates in of_role.items():
        targets[failed, : len(candidates)] = candidates
    at[displaced] = -1
    for turn in range(max_targets):
        waiting = displaced[at[displaced] < 0]
        offered = targets[broker[waiting], turn]
        alive = (offered >= 0) & ~overlay.failed_broker[colour[waiting], np.maximum(offered, 0)]
        at[waiting[alive]] = offered[alive]
    return at


def placed_ends(
    overlay: Overlay, colour: NDArray[np.int64], source: NDArray[np.int32], dest: NDArray[np.int32], takeover: Takeovers
) -> tuple[NDArray[np.int32], NDArray[np.int32]]:
    """Return the brokers that serve the publishers of each `source` and the subscribers of each `dest`, or -1."""
    publishing = placed(overlay, colour, source, takeover, "publishers")
    return publishing, placed(overlay, colour, dest, takeover, "subscribers")

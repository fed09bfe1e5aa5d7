"""Compare the search for combined failures among non-transit brokers with brute force."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from itertools import permutations
from random import Random

import pytest

from momlint.model.topology.tolerated import Tolerate
from tests.support.budget import seeds
from tests.support.failing import Pair, Topology, first_cut
from tests.support.strategies import L

LIMITS = [(2, 0, 0), (2, 0, 0), (3, 0, 0), (1, 1, 0), (0, 2, 0), (0, 3, 0), (2, 1, 0), (1, 0, 1), (0, 1, 2), (1, 1, 1)]


def hubs_and_leaves(rng: Random) -> Topology:
    """Return a sparse core that may be in pieces, and leaves that may have parallel, one-way and direct links."""
    count = rng.randint(4, 9)
    brokers = rng.sample(range(count), count)
    leaves, hubs = brokers[:3], brokers[3:]
    ends = [rng.sample(hubs, 2) for _ in range(rng.randint(0, 2 * len(hubs) - 2))]
    ends += [rng.sample([leaf, rng.choice(hubs)], 2) for leaf in leaves for _ in range(rng.randint(2, 4))]
    ends += [rng.sample(leaves, 2) for _ in range(rng.choice([0, 0, 1, 2]))]
    rng.shuffle(ends)
    one_way = rng.choice([0, 0, 0.25])
    links = [L(tail, head, one_way=rng.random() < one_way) for tail, head in ends]
    groups = []
    for _ in range(3):
        members = rng.sample(range(len(links)), rng.randint(0, 2)), rng.sample(brokers, rng.randint(0, 2))
        groups.append((tuple(sorted(members[0])), tuple(sorted(members[1]))))
    return Topology(count, links, [*permutations(range(count), 2)], groups, leaves)


def lacking_path(topology: Topology, failed: tuple[int, ...]) -> set[Pair]:
    """Return the required pairs of working brokers without a path, by a search from each source."""
    links, brokers = topology.elements.kills(failed)
    neighbours: list[set[int]] = [set() for _ in range(topology.n)]
    for index, link in enumerate(topology.links):
        if index not in links:
            neighbours[link.tail].add(link.head)
            if not link.one_way:
                neighbours[link.head].add(link.tail)
    reached = {source: [source] for source, _ in topology.pairs}
    for source, seen in reached.items():
        for broker in seen:
            if broker == source or broker not in topology.stubs:
                seen.extend(neighbours[broker].difference(brokers, seen))
    return {pair for pair in topology.pairs if brokers.isdisjoint(pair) and pair[1] not in reached[pair[0]]}


@pytest.mark.slow
def test_the_search_finds_the_first_smallest_cut() -> None:
    sizes: Counter[int] = Counter()
    for seed in seeds(80):
        rng = Random(seed)
        topology, limits = hubs_and_leaves(rng), rng.choice(LIMITS)
        never = lacking_path(topology, ())
        fragile = never.union(*(lacking_path(topology, failed) for failed in topology.failures(*limits, 1)))
        robust = [pair for pair in topology.pairs if pair not in fragile] or topology.pairs
        pairs = {*rng.choices(robust, k=rng.choice([1, 2, 8])), *sorted(never)[:1]}
        topology = replace(topology, pairs=sorted(pairs))
        every = (failed for size in (1, 2, 3) for failed in topology.failures(*limits, size))
        first = next((failed for failed in every if lacking_path(topology, failed) - never), ())
        sizes[len(first)] += 1

        assert first_cut(topology, Tolerate(*limits)) == (first or None), seed
    assert sizes.keys() >= {0, 2, 3}


def test_an_overlay_may_have_no_transit_broker() -> None:
    topology = Topology(3, [L(0, 2), L(0, 1), L(1, 2), L(0, 1)], [(0, 1)], stubs=[0, 1, 2])
    assert first_cut(topology, Tolerate(2, 1)) == (1, 3)


def test_the_last_of_many_leaves_lacks_an_uplink() -> None:
    leaves = range(3, 200)
    links = [L(0, 1), L(1, 2), L(0, 2), *(L(leaf, hub) for leaf in leaves for hub in range(3))]
    sound = Topology(200, links, [(leaf, 0) for leaf in leaves], stubs=leaves)
    faulty = replace(sound, links=links[:-1])
    last_two = len(faulty.links) - 2, len(faulty.links) - 1
    assert first_cut(sound, Tolerate(2)) is None
    assert first_cut(faulty, Tolerate(2)) == last_two

"""Check fixes for random bridged topologies by brute force.

A fix must keep every delivery, add no loop or duplicate, and remove as little as possible.
"""

from __future__ import annotations

import random
import re
from itertools import combinations

import pytest
import yaml

from momlint.checking import Options, lint_bytes
from tests.prove.bridged.brute import Found, published, random_filter, random_overlay, random_topic
from tests.reference.bridged_topics import matches
from tests.support.budget import seeds
from tests.tools.fixing.damaged_tables import fix

A_BLOCK = 30


def with_subscriptions(rng: random.Random, text: str) -> str:
    """Add random subscriptions to half of the topologies."""
    topology = yaml.safe_load(text)
    if rng.random() < 0.5:
        return text
    syntax = topology["routing"].get("syntax", "mqtt")
    names = list(topology["brokers"])
    subscriptions = "".join(
        f'  - {{at: {rng.choice(names)}, filter: "{random_filter(rng, syntax)}"}}\n' for _ in range(rng.randint(1, 3))
    )
    return f"{text}subscriptions:\n{subscriptions}"


def is_wanted(topology: dict[str, object], broker: str, topic: str) -> bool:
    subscriptions = topology.get("subscriptions")
    routing = topology["routing"]
    assert isinstance(routing, dict)
    syntax = routing.get("syntax", "mqtt")
    return not isinstance(subscriptions, list) or any(
        subscription["at"] == broker and matches(syntax, subscription["filter"], topic)
        for subscription in subscriptions
    )


def assert_no_worse(before: str, after: str, rng: random.Random) -> None:
    topology = yaml.safe_load(before)
    syntax = topology["routing"].get("syntax", "mqtt")
    for _ in range(25):
        origin, topic = rng.choice(list(topology["brokers"])), random_topic(rng, syntax)
        was, now = published(before, origin, topic), published(after, origin, topic)
        if was.many or was.grows or now.many:
            continue
        assert not now.grows
        assert was.loops or not now.loops
        for place, copies in was.arrivals.items():
            if place != (origin, topic) and is_wanted(topology, *place):
                assert now.arrivals[place] >= 1, (origin, topic, place)
                assert was.loops or now.loops or now.arrivals[place] <= max(copies, 1), (origin, topic, place)


def codes(text: str) -> list[str]:
    return [finding.code for finding in lint_bytes(text.encode(), "estate.yaml", Options()).findings]


@pytest.mark.slow
@pytest.mark.parametrize("block", seeds(1))
def test_never_worse(block: int) -> None:
    rng = random.Random(4200 + block)
    gone = 0
    for _ in range(A_BLOCK):
        text = with_subscriptions(rng, random_overlay(rng))
        if re.search(r'(?:strip|add): "[^"]*[^"/.]"', text):
            continue  # prefixes without a separator make brute force too slow
        if text.count("{id: l") > 5:
            continue  # too many duplicates make the search slow
        fixed, after = fix(text)
        if not fixed.gone:
            assert after == text
            continue
        gone += 1
        assert len(codes(after)) <= len(codes(text))
        assert_no_worse(text, after, rng)
        again, same = fix(after)
        assert (again.contents, same) == ({}, after), "a second time changes nothing"
    assert gone >= A_BLOCK // 12


# Minimal fixes


def tree_with_more(rng: random.Random, more: int) -> list[str]:
    """Return the shuffled links of a random tree, plus `more` links that close cycles."""
    count = rng.randint(4, 5)
    links = [(rng.randrange(child), child) for child in range(1, count)]
    free = [pair for pair in combinations(range(count), 2) if pair not in links]
    links += rng.sample(free, min(more, len(free)))
    rng.shuffle(links)
    return [f'  - {{between: [n{a}, n{b}], topics: [{{filter: "#"}}]}}' for a, b in links]


def written(links: list[str]) -> str:
    names = sorted({name for link in links for name in yaml.safe_load(link)[0]["between"]})
    head = f"momlint: 1\nbrokers: {{{', '.join(f'{name}: ' for name in names)}}}\n"
    guard = "routing: {protocol: relay, guard: {split_horizon: connection}}\n"
    return f"{head}{guard}links:\n" + "\n".join(links) + "\n"


def is_right(text: str, names: list[str]) -> bool:
    """Return whether every broker receives exactly one copy from every other broker."""
    if not all(name in yaml.safe_load(text)["brokers"] for name in names):
        return False
    for origin in names:
        found: Found = published(text, origin, "t")
        if found.loops or any(found.arrivals[name, "t"] != 1 for name in names if name != origin):
            return False
    return True


@pytest.mark.parametrize("more", [1, 2, 3])
@pytest.mark.slow
def test_fix_removes_the_fewest_links(more: int) -> None:
    """No smaller set of removed links fixes the topology."""
    rng = random.Random(more)
    for _ in range(4 if more < 3 else 2):
        links = tree_with_more(rng, more)
        text = written(links)
        names = list(yaml.safe_load(text)["brokers"])
        fixed, after = fix(text)
        assert not is_right(text, names)
        assert is_right(after, names)
        if len(links) == len([*combinations(names, 2)]):  # A full mesh keeps its links.
            assert after == text.replace("}]}", "}], max_hops: 1}")
            continue
        assert fixed.left == []
        kept = [link for link in links if link in after.splitlines()]
        assert [line for line in text.splitlines() if line not in links] == [
            line for line in after.splitlines() if line not in links
        ]
        fewest = next(
            count
            for count in range(len(links) + 1)
            if any(is_right(written(list(rest)), names) for rest in combinations(links, len(links) - count))
        )
        assert len(links) - len(kept) == fewest


# -- limits on hops -------------------------------------------------------------------------------------------------

CHAIN = """\
momlint: 1
brokers: {a: , b: , c: , d: }
routing: {protocol: relay, syntax: amqp, guard: {visited: broker}}
links:
  - {from: a, to: b, max_hops: 1}   # the first
  - from: b
    to: c
    max_hops: 1  # too few
  - {from: c, to: d}
publications: [{at: a, filter: "x.#"}]
subscriptions: [{at: d, filter: "x.y"}]
"""


def test_a_limit_is_not_raised() -> None:
    fixed, _ = fix(CHAIN)
    assert not fixed.contents
    assert any("change `max_hops` from `1` to `2` on line 8" in note for note in fixed.notes)


MESH = """\
momlint: 1
brokers: {a: , b: , c: }
routing: {protocol: relay, syntax: amqp, guard: {visited: broker}}
links:
  - {between: [a, b], max_hops: 2}
  - {between: [b, c], max_hops: 2}
  - {between: [a, c], max_hops: 2}
"""


def test_limits_are_lowered() -> None:
    """In a full mesh, every second hop causes a duplicate, so all limits must drop."""
    _, after = fix(MESH)
    assert after == MESH.replace("max_hops: 2", "max_hops: 1")


FILTERS = {
    "wrong direction": (
        "links:\n  - {from: b, to: a, id: up}  # upwards\n",
        "links:\n  - {from: a, to: b, id: up}  # upwards\n",
    ),
    "shadowed filter": (
        'links: [{from: a, to: b, topics: [{filter: "#", add: all/}, {filter: "alarm/+"}]}]\n',
        'links: [{from: a, to: b, topics: [{filter: "alarm/+"}, {filter: "#", add: all/}]}]\n',
    ),
    "wildcards of another syntax": (
        'links: [{from: a, to: b, topics: [{filter: "alarm/*"}]}]  # of a > b\n',
        'links: [{from: a, to: b, topics: [{filter: "alarm/+"}]}]  # of a > b\n',
    ),
}


@pytest.mark.parametrize("name", FILTERS)
def test_filters_and_directions(name: str) -> None:
    wrong, right = FILTERS[name]
    head = "momlint: 1\nbrokers: {a: , b: }\nrouting: {protocol: relay, guard: {split_horizon: link}}\n"
    subscriptions = 'publications: [{at: a, filter: "alarm/+"}, {at: a, filter: "plant/#"}]\n'
    subscriptions += 'subscriptions: [{at: b, filter: "alarm/+"}]\n'
    fixed, after = fix(f"{head}{wrong}{subscriptions}")
    assert after == f"{head}{right}{subscriptions}"
    assert fixed.gone
    assert_arrives(after)


def assert_arrives(text: str) -> None:
    assert published(text, "a", "alarm/x").arrivals == {("b", "alarm/x"): 1}

"""Generates small networks with plain and deduplicated links, and walks a message through every order of arrival.

The walker reads the topology document and shares no code with momlint.
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Iterator
from itertools import permutations
from typing import NamedTuple


class Copy(NamedTuple):
    """A copy on its way to `broker`. It `is_new` if its link forgets."""

    broker: str
    connection: str = ""
    hops: int = 0
    visited: frozenset[str] = frozenset()
    is_deduplicated: bool = False
    is_new: bool = False


class Walked(NamedTuple):
    """The brokers that get the message in every order, in some order and twice in some order."""

    always: set[str]
    sometimes: set[str]
    twice: set[str]
    loops: bool


def random_network(rng: random.Random) -> dict:
    """Return a topology without topics, in which links lead from `a` to every broker."""
    brokers = "abcdef"[: rng.randint(3, 6)]
    pairs = [(rng.choice(brokers[:number]), brokers[number]) for number in range(1, len(brokers))]
    pairs += rng.sample([*permutations(brokers, 2)], rng.randint(1, 5))
    share = rng.choice([0.4, 0.7, 0.9])
    links = []
    for number, (tail, head) in enumerate(pairs):
        link = {"id": f"l{number}", "deduplicated": rng.random() < share}
        link |= {"between": [tail, head]} if rng.random() < 0.25 else {"from": tail, "to": head}
        link["connection"] = "cluster" if rng.random() < 0.35 else f"c{number}"
        links.append(link)
    if rng.random() < 0.1:
        rng.choice(links).update(unguarded=True, forgets=True)
    options = [("split_horizon", "connection", 0.7), ("hops", rng.randint(2, 4), 0.35), ("visited", "site", 0.2)]
    return {
        "momlint": 1,
        "brokers": {broker: {"site": "park" if rng.random() < 0.25 else broker} for broker in brokers},
        "routing": {"protocol": "relay", "guard": {key: value for key, value, odds in options if rng.random() < odds}},
        "links": links,
    }


def directions(link: dict) -> list[tuple[str, str]]:
    return [*permutations(link["between"])] if "between" in link else [(link["from"], link["to"])]


def forwarded(document: dict, copy: Copy) -> list[Copy]:
    """Return the copies that a broker sends when it accepts one."""
    guard, brokers = document["routing"]["guard"], document["brokers"]
    hops = copy.hops + 1 if "hops" in guard else 0
    visited = copy.visited | {brokers[copy.broker]["site"]} if "visited" in guard else frozenset()
    copies = []
    for link in document["links"]:
        if "split_horizon" in guard and link["connection"] == copy.connection:
            continue
        for tail, head in directions(link):
            if tail != copy.broker:
                continue
            if link.get("forgets"):
                copies.append(Copy(head, link["connection"], is_new=True))
            elif hops <= guard.get("hops", 0) and brokers[head]["site"] not in visited:
                copies.append(Copy(head, link["connection"], hops, visited, link["deduplicated"]))
    return copies


def walk(document: dict, origin: str = "a") -> Walked:
    """Deliver a message in every order. `twice` is meaningful only without a loop."""
    return _walk(document, Copy(origin), ())


def _walk(document: dict, first: Copy, earlier_messages: tuple[Copy, ...]) -> Walked:
    if first in earlier_messages:
        return Walked(set(), set(), set(), loops=True)
    always, sometimes, twice, loops = set(document["brokers"]), set(), set(), False
    new_messages: dict[Copy, Walked] = {}
    for accepted in _all_orders(document, first._replace(is_new=False)):
        certain, copies = {copy.broker for copy in accepted}, Counter()
        for copy in accepted:
            if not copy.is_new:
                copies[copy.broker] += 1
                continue
            if copy not in new_messages:
                new_messages[copy] = _walk(document, copy, (*earlier_messages, first))
            certain |= new_messages[copy].always
            copies.update([*new_messages[copy].sometimes, *new_messages[copy].twice])
            loops |= new_messages[copy].loops
        always &= certain
        sometimes |= set(copies)
        twice |= {broker for broker, count in copies.items() if count > 1}
        loops = loops or any(_circles(document, copy) for copy in set(accepted) if not copy.is_new)
    return Walked(always, sometimes, twice, loops)


def _all_orders(document: dict, first: Copy) -> Iterator[list[Copy]]:
    """Yield the copies that each order accepts, with at most two equal ones. New messages are not followed."""
    waiting, tried = [([], [first])], set()
    while waiting:
        accepted, in_flight = waiting.pop()
        key = frozenset(Counter(accepted).items())
        if key in tried:
            continue
        tried.add(key)
        seen = {copy.broker for copy in accepted if not copy.is_new}
        in_flight = [copy for copy in in_flight if not (copy.is_deduplicated and copy.broker in seen)]
        in_flight = [copy for copy in in_flight if accepted.count(copy) < 2]
        if not in_flight:
            yield accepted
        # A further copy for a broker displaces no other, so it makes no difference when it arrives.
        further = [copy for copy in in_flight if copy.broker in seen]
        for copy in further[:1] or in_flight:
            remaining = [*in_flight]
            remaining.remove(copy)
            waiting.append(([*accepted, copy], remaining if copy.is_new else remaining + forwarded(document, copy)))


def _circles(document: dict, start: Copy) -> bool:
    """Return whether plain links bring a copy back unchanged."""
    copies = [start]
    for copy in copies:
        plain = [after for after in forwarded(document, copy) if not (after.is_deduplicated or after.is_new)]
        if start in plain:
            return True
        copies += set(plain) - set(copies)
    return False

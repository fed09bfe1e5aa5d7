"""Generates small estates: hubs with equal leaves, of which one may differ."""

from __future__ import annotations

import json
import random
from typing import Any

HUBS = ["h0", "h1", "h2"]
#: The filters of a leaf, in which `N` stands for its number.
UP = [{"filter": "up/N/#"}, {"filter": "up/N/+"}, {"filter": "m/#", "add": "in/N/"}, {"filter": "up/#"}]
DOWN = [{"filter": "dn/N/#"}, {"filter": "dn/N/a/#", "strip": "dn/N/"}, {"filter": "up/N/a"}, {"filter": "+/N/b"}]
#: The filters that make one leaf differ from the rest.
ODD = [{"filter": "up/N/a", "deny": True}, {"filter": "dn/N/b", "deny": True}, {"filter": "up/0/#"}, {"filter": "#"}]
#: A topic, the topic on arrival, and whether the leaf publishes it.
ENTRIES = [
    ("up/N/#", None, True),
    ("up/N/a", None, True),
    ("m/#", "in/N/m/#", True),
    ("dn/N/#", None, False),
    ("dn/N/a/#", "a/#", False),
]


def numbered(value: Any, number: int) -> Any:
    return json.loads(json.dumps(value).replace("N", str(number)))


def random_leaf(rng: random.Random) -> dict[str, Any]:
    """Return the choices that make up a leaf, its links and its requirements."""
    hubs = rng.sample(HUBS, 3)
    return {
        "hubs": hubs[: rng.choice([1, 1, 2])],
        "standby": hubs[2:] if rng.random() < 0.6 else [],
        "up": rng.sample(UP, rng.randint(1, 3)),
        "down": rng.sample(DOWN, rng.randint(1, 3)),
        "link": rng.choice([{}, {}, {"max_hops": 2}, {"echo": True}]),
        "broker": rng.choice([{}, {}, {"transit": False}, {"guard": {"split_horizon": "none"}}]),
        "partner": rng.choice(HUBS),
        "claim": rng.choice([{}, {"max_hops": 1}, {"max_hops": 2}, {"never_others": ["e*"]}, {"never_others": ["h*"]}]),
        "takeover": rng.random() < 0.1,
    }


def random_estate(rng: random.Random) -> dict[str, Any]:
    """Return hubs with equal leaves. In most estates, one leaf differs from the rest in one choice."""
    leaves = [random_leaf(rng)] * rng.randint(3, 4)
    if rng.random() < 0.8:
        other = random_leaf(rng)
        other["up"], other["down"] = ([rng.choice(ODD), *leaves[0][way]] for way in ("up", "down"))
        choice = rng.choice([key for key in other if other[key] != leaves[0][key]])
        leaves[rng.randrange(len(leaves))] = {**leaves[0], choice: other[choice]}
    links: list[dict[str, Any]] = [{"between": ["h0", "h1"]}, {"between": ["h1", "h2"]}]
    if rng.random() < 0.5:
        links = [{**link, "connection": "mesh"} for link in (*links, {"between": ["h0", "h2"]})]
    brokers, topics = {hub: {} for hub in HUBS}, {}
    takeover = {"h0": ["h1"], "h2": ["h0"]} if rng.random() < 0.5 else {}
    entries = rng.sample(ENTRIES, 2)
    for number, leaf in enumerate(leaves):
        name = f"e{number}"
        brokers[name] = leaf["broker"]
        takeover |= {name: ["e0" if number else "h0"]} if leaf["takeover"] else {}
        for hub in leaf["hubs"]:
            shared = {"connection": f"{name}{hub}", **leaf["link"]}
            shared |= {"alternatives": {hub: leaf["standby"]}} if leaf["standby"] and hub not in leaf["standby"] else {}
            links.append({"from": name, "to": hub, "topics": numbered(leaf["up"], number), **shared})
            links.append({"from": hub, "to": name, "topics": numbered(leaf["down"], number), **shared})
        for topic, arriving, is_up in entries:
            publisher, subscriber = (name, leaf["partner"]) if is_up else (leaf["partner"], name)
            entry = {"topic": topic, "publishers": [publisher], "subscribers": [subscriber], **leaf["claim"]}
            topics[f"entry {len(topics)}"] = numbered(entry | ({"arrives_as": arriving} if arriving else {}), number)
    colours = {f"k{number}": rng.sample([*brokers], rng.choice([1, 2])) for number in range(2)}
    cases = [{"links": 1}, {"brokers": 1}, {"brokers": 1, "among": ["h0", "e1"]}, {"sites": 1}]
    brokers["e0"], brokers["h2"] = {**brokers["e0"], "site": "s"}, {"site": "s"}
    failures = {"colours": colours, "tolerate": rng.sample(cases, rng.choice([1, 2]))}
    return {
        "momlint": 1,
        "brokers": brokers,
        "routing": {"protocol": "relay", "syntax": "mqtt", "guard": {"split_horizon": "connection", "hops": 4}},
        "links": links,
        "topics": topics,
        "failures": failures | ({"takeover": takeover} if takeover else {}),
    }

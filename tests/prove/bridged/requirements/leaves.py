"""Builds hubs with leaves that differ only in name, for the walker. In most, one leaf differs from the rest."""

from __future__ import annotations

from random import Random
from typing import Any

from tests.prove.bridged.requirements.model import Connection, Deployment, Entry, Line

HUBS = ("h0", "h1", "h2")
#: The level that names each leaf in its topics.
LEVELS = ("a", "b", "p")


def _random_leaf(rng: Random) -> dict[str, Any]:
    """Return the choices of a leaf. In a filter, `N` stands for its level."""
    return {
        "addresses": tuple(rng.sample(HUBS, rng.choice((1, 2, 2, 3, 3)))),
        "up": rng.choice(("a/N/#", "a/N/#", "a/N/#", "a/#", "a/N")),
        "down": rng.choice(("b/N/#", "b/N/#", "b/N/#", "b/#", "+/N/#")),
        "limit": rng.choice((None, None, None, 2)),
        "partner": rng.choice(HUBS),
        "max_hops": rng.choice((None, None, 2, 3)),
        "never": rng.choice(((), (), ("e0",), ("h2",))),
    }


def hubs_with_leaves(rng: Random) -> Deployment:
    """Return a deployment with two requirements for each leaf, a colour and a promise."""
    leaves = [_random_leaf(rng)] * len(LEVELS)
    other = _random_leaf(rng)
    differences = [choice for choice in other if other[choice] != leaves[0][choice]]
    if differences and rng.random() < 0.8:
        choice = rng.choice(differences)
        leaves[rng.randrange(len(leaves))] = {**leaves[0], choice: other[choice]}
    everything = (Line("#", "both"),)
    connections = [
        Connection("core1", "h1", ("h0",), everything),
        Connection("core2", "h2", rng.choice((("h1", "h0"), ("h0", "h1"), ("h1",))), everything),
    ]
    entries = []
    for number, (level, leaf) in enumerate(zip(LEVELS, leaves, strict=True)):
        name, partner = f"e{number}", leaf["partner"]
        lines = Line(leaf["up"].replace("N", level), "out"), Line(leaf["down"].replace("N", level), "in")
        connections.append(Connection(f"up{number}", name, leaf["addresses"], lines, leaf["limit"]))
        never = tuple(broker for broker in leaf["never"] if broker not in (name, partner))
        entries.append(Entry(f"a/{level}/#", (name,), (partner,), never, max_hops=leaf["max_hops"]))
        entries.append(Entry(f"b/{level}/#", (partner,), (name,), max_hops=leaf["max_hops"]))
    brokers = (*HUBS, *(f"e{number}" for number in range(len(LEVELS))))
    promise = rng.choice(({"brokers": 1}, {"brokers": 1}, {"brokers": 1}, {"brokers": 2}, {"links": 1}))
    return Deployment(
        "yaml",
        brokers,
        tuple(connections),
        entries=tuple(entries),
        colours={"down": (rng.choice(brokers),)} if rng.random() < 0.5 else {},
        takeover={"h0": ("h1",)} if "brokers" in promise and rng.random() < 0.3 else {},
        tolerate=promise,
    )

"""Build estates with many colours or topics, sound or with one mistake."""

from __future__ import annotations

from itertools import combinations, islice
from random import Random
from typing import Any

_HUBS = ("hub-a", "hub-b")


def routed_estate(colours: int, *, has_mistake: bool) -> str:
    """Return leaves with two hubs. Each colour cuts two leaves off one hub, and the mistake cuts one off both."""
    leaves = [f"leaf-{number}" for number in range(2 + int((2 * colours) ** 0.5))]
    lines = ["momlint: 1", f"brokers: [{', '.join([*_HUBS, *leaves])}]", "links:", "  - [hub-a, hub-b]"]
    for leaf in leaves:
        lines += [f"  - [{leaf}, {hub}]" for hub in _HUBS]
    lines += ["topics:", '  prices: {publishers: [hub-a], subscribers: ["leaf-*"]}', "colours:", "  green: []"]
    for one, other in islice(combinations(leaves, 2), colours - 2):
        lines.append(f"  {one}-and-{other}: [{one}--hub-a, {other}--hub-a]")
    lines.append(f"  flood: [leaf-0--hub-a, leaf-{0 if has_mistake else 1}--hub-b]")
    return "\n".join(lines) + "\n"


def bridged_estate(leaves: int, topics_per_leaf: int, *, has_mistake: bool) -> str:
    """Return leaves that report to an office through either hub. The mistake is a leaf without a standby."""
    names = [f"leaf-{number}" for number in range(leaves)]
    lines = ["momlint: 1", f"brokers: [office, {', '.join([*_HUBS, *names])}]"]
    lines += ["routing: {protocol: relay, syntax: mqtt, guard: {split_horizon: connection}}", "links:"]
    lines += [f'  - {{from: {hub}, to: office, topics: [{{filter: "up/#"}}]}}' for hub in _HUBS]
    topics = []
    for leaf in names:
        reports = [f"up/{leaf}/meter-{number}/#" for number in range(topics_per_leaf)]
        filters = ", ".join(f'{{filter: "{report}"}}' for report in reports)
        standby = "" if has_mistake and leaf == names[0] else "alternatives: {hub-a: [hub-b]}, "
        lines.append(f"  - {{from: {leaf}, to: hub-a, {standby}topics: [{filters}]}}")
        topics += [f'  "{report}": {{publishers: [{leaf}], subscribers: [office]}}' for report in reports]
    lines += ["topics:", *topics, "colours: {green: [], red: [hub-a], blue: [hub-b], grey: [leaf-1]}"]
    return "\n".join(lines) + "\n"


def tree_with_standbys(rng: Random) -> dict[str, Any]:
    """Return a tree whose links move to random standbys, so that many failures close a cycle."""
    brokers, links = [f"b{number}" for number in range(6)], []
    for number in range(1, len(brokers)):
        near, far = brokers[number], rng.choice(brokers[:number])
        standby = rng.choice([broker for broker in brokers if broker not in (near, far)])
        links.append({"between": [near, far], "alternatives": {far: [standby]}})
    colours = {f"k{number}": rng.sample(brokers, rng.choice([1, 2])) for number in range(4)}
    return {
        "momlint": 1,
        "brokers": brokers,
        "routing": {"protocol": "relay", "guard": {"split_horizon": "connection"}},
        "links": links,
        "topics": {"a/#": {"publishers": brokers, "subscribers": brokers[-2:], "max_hops": 4}},
        "failures": {"colours": colours, "tolerate": {"brokers": 1}},
    }

"""Generates small fleets whose shapes the reductions are made for. The other generators seldom produce them.

Each shape is sound as it stands. For an odd seed, one property of one link or broker then changes, so that a reduction
which overlooks that property gives a wrong answer.
"""

import random
from itertools import combinations

from tests.reference.bridged_generator import after_edit
from tests.reference.bridged_networks import PROPERTY_EDITS, add_link, remove_link

HUBS = ["hub1", "hub2"]
EDGES = ["edge1", "edge2", "edge3", "edge4"]


def _network(names):
    routing = {"protocol": "relay", "guard": {"split_horizon": "connection"}}
    return {"momlint": 1, "brokers": {name: {} for name in names}, "routing": routing, "links": []}


def _dual_homed(**keys):
    """Return twins that each send to both hubs, from which the cloud gets their messages."""
    document = _network([*HUBS, *EDGES, "cloud"])
    for hub in HUBS:
        add_link(document, **{"from": hub, "to": "cloud"}, deduplicated=True)
        for edge in EDGES:
            add_link(document, **{"from": edge, "to": hub}, **keys)
    document["topics"] = {"a/x": {"publishers": [*EDGES], "subscribers": ["cloud"]}}
    return document


def deduplicating_twins():
    return _dual_homed() | {"failures": {"tolerate": {"links": 1}}}


def choosing_twins():
    return _dual_homed(choice={"group": "hubs"}) | {"failures": {"tolerate": {"brokers": 1, "among": [*HUBS]}}}


def alike_topics():
    """Return entries that differ only in their names, with failures that spare them."""
    document = _dual_homed()
    document["topics"] = {f"a/{name}": {"publishers": ["edge1"], "subscribers": ["cloud"]} for name in "xyz"}
    document["failures"] = {"tolerate": {"links": 1}, "colours": {"red": ["hub1"], "blue": ["hub2"], "grey": ["edge2"]}}
    return document


def equal_rings():
    """Return two families of topics, each with a ring that a hop limit ends."""
    document = _network(["hub1", "hub2", "hub3"])
    topics = [{"filter": "a/#"}, {"filter": "b/#"}]
    for sender, receiver in ("hub1", "hub2"), ("hub2", "hub3"), ("hub3", "hub1"):
        add_link(document, **{"from": sender, "to": receiver}, topics=[*topics], max_hops=2)
    document["topics"] = {name: {"publishers": ["hub1"], "subscribers": ["hub3"]} for name in ("a/x", "b/x")}
    return document


def pendant_mesh():
    """Return a full mesh that a message crosses once, with one link to the rest."""
    hubs = ["hub1", "hub2", "hub3"]
    document = _network([*hubs, "cloud"])
    for pair in combinations(hubs, 2):
        add_link(document, between=[*pair], connection="mesh")
    add_link(document, between=["hub1", "cloud"])
    document["topics"] = {"a/x": {"publishers": ["hub2"], "subscribers": ["cloud"]}}
    return document


def ring_with_mesh():
    """Return a ring that a hop limit ends, so that its core needs a search. A mesh hangs on it."""
    document = equal_rings()
    mesh = ["hub3", "mesh1", "mesh2"]
    document["brokers"] |= {name: {} for name in mesh[1:]}
    for pair in combinations(mesh, 2):
        add_link(document, between=[*pair], connection="mesh")
    return document


def _star():
    document = _network(["hub1", *EDGES])
    for edge in EDGES:
        add_link(document, between=[edge, "hub1"])
    return document


def open_subscriptions():
    """Return a star without declared publishers."""
    return _star() | {"subscriptions": [{"at": edge, "filter": "a/#"} for edge in EDGES[:2]]}


def branches():
    """Return a star whose routes each depend on one branch."""
    document = _star()
    document["topics"] = {"a/x": {"publishers": [*EDGES], "subscribers": ["hub1"]}}
    document["failures"] = {"tolerate": {"links": 1}, "unprotected": [*EDGES]}
    return document


def moving_edges():
    """Return twins with a standby hub, so that one failure affects many publishers and subscribers."""
    document = _network([*HUBS, *EDGES, "cloud"])
    for hub in HUBS:
        add_link(document, between=[hub, "cloud"])
    for edge in EDGES:
        document["brokers"][edge]["transit"] = False
        add_link(document, between=[edge, "hub1"], alternatives={"hub1": ["hub2"]})
    document["topics"] = {
        "a/x": {"publishers": [*EDGES], "subscribers": ["cloud"]},
        "b/x": {"publishers": ["cloud"], "subscribers": [*EDGES]},
    }
    document["failures"] = {"tolerate": {"brokers": 1, "among": [*HUBS]}, "colours": {"red": ["hub1"]}}
    return document


SHAPES = [
    deduplicating_twins,
    choosing_twins,
    alike_topics,
    equal_rings,
    pendant_mesh,
    ring_with_mesh,
    open_subscriptions,
    branches,
    moving_edges,
]


def generate(shape, seed):
    """Return a file of a shape. For an odd seed, it has a fault if one of a few edits can cause one."""
    document, rng = shape(), random.Random(f"fleet {shape.__name__} {seed}")
    for edit in rng.choices([*PROPERTY_EDITS, remove_link], k=6) if seed % 2 else ():
        if faulty := after_edit(document, rng, edit, sound=False):
            return faulty
    return document

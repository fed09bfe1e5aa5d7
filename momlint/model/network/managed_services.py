"""Lists what a managed service, such as Amazon SNS, declares: its node names, its links, and which were checked."""

from __future__ import annotations

from collections.abc import Iterator

from momlint.findings.verdict import Coverage
from momlint.model.network.model import Passage
from momlint.model.network.network import Link, Network
from momlint.source.node_names import NodeNames


def node_names(network: Network) -> NodeNames:
    """Return the nouns and deployed names that the nodes state."""
    return NodeNames(
        (network.peers.name(broker.id, node.key), node.naming)
        for broker in network.brokers.values()
        for node in broker.nodes
        if node.naming is not None
    )


def self_links(network: Network) -> Iterator[Link]:
    """Yield the links from a node to itself. They are checked and counted, but are part of no path."""
    for broker in network.brokers.values():
        for route in broker.self_routes:
            name = network.peers.name(broker.id, route.local.key)
            yield Link(broker, route, name, name, ())


def coverage_of(passage: Passage) -> Coverage:
    """Return the counts that one link adds to the verdict: whether it was checked, and whether it is internal."""
    internal = int(passage.is_internal)
    if passage.omission is None:
        return Coverage(covered=1, omitted=(), internal=internal, internal_covered=internal)
    return Coverage(covered=0, omitted=((passage.omission, 1),), internal=internal, internal_covered=0)

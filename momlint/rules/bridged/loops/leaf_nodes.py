"""Checks a topology file whose product joins leaf nodes to hubs. Those connections must form a tree (MOM206)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field

from momlint.base.components import DisjointSets
from momlint.base.phrasing import listed, phrase
from momlint.base.search import shortest_paths
from momlint.findings import Draft, RelatedDraft
from momlint.model.bridged.network import Arc, BridgedNetwork, net_of
from momlint.model.topology.load import LoadedTopology
from momlint.model.topology.resolved import Topology


@dataclass(slots=True)
class LeafNodes:
    """The findings, the connections of the networks that have one, and the conditions that a proof assumes."""

    drafts: list[Draft] = field(default_factory=list)
    reported: set[str] = field(default_factory=set)
    assumed: set[str] = field(default_factory=set)


def refused_cycles(loaded: LoadedTopology) -> list[Draft]:
    """Return MOM206 for the first cycle of leaf node connections in each network of a topology file."""
    topology = loaded.topology
    if topology is None or not _needs_tree(topology, is_deployed=loaded.configuration is not None):
        return []
    return check_leaf_nodes(net_of(topology), is_deployed=False).drafts


def _needs_tree(topology: Topology, *, is_deployed: bool) -> bool:
    return not is_deployed and topology.forwarding.has_leaf_nodes


def check_leaf_nodes(net: BridgedNetwork, *, is_deployed: bool) -> LeafNodes:
    """Report the first cycle of each connected network. The readers check the leaf nodes of a deployment."""
    result = LeafNodes()
    if not _needs_tree(net.topology, is_deployed=is_deployed):
        return result
    # Build a spanning forest. A connection is `closing` if the forest already joins its ends.
    networks: DisjointSets[int] = DisjointSets()
    forest: dict[int, list[tuple[Arc, int]]] = defaultdict(list)
    closing = []
    links = net.topology.links
    # The product's linker has checked the links with a `kind`, so only another link can close a cycle.
    for arc in sorted(_connections(net), key=lambda arc: links[arc.link].kind is None):
        if networks.root(arc.tail) == networks.root(arc.head):
            if links[arc.link].kind is None:
                closing.append(arc)
        else:
            networks.join(arc.tail, arc.head)
            forest[arc.tail].append((arc, arc.head))
            forest[arc.head].append((arc, arc.tail))
    cyclic = set()  # The roots of the networks that have a finding.
    for arc in closing:
        if networks.root(arc.tail) not in cyclic:
            cyclic.add(networks.root(arc.tail))
            path = dict(shortest_paths(arc.head, forest.__getitem__))[arc.tail]
            result.drafts.append(_cycle_draft(net, arc, path))
    result.reported = {arc.connection for arc in net.arcs if networks.root(arc.tail) in cyclic}
    # A link does not say which end is the leaf node, and a leaf node passes no subscriptions between two hubs.
    for neighbours in forest.values():
        kinds = {links[arc.link].kind for arc, _ in neighbours}
        if len(neighbours) > 1 and None in kinds:
            result.assumed.add("one-hub" if kinds <= {None, "leaf"} else "clusters-are-hubs")
    return result


def _connections(net: BridgedNetwork) -> Iterator[Arc]:
    """Yield one arc for each connection between two brokers."""
    seen = set()
    for arc in net.arcs:
        key = arc.connection, frozenset((arc.tail, arc.head))
        if key not in seen:
            seen.add(key)
            yield arc


def _cycle_draft(net: BridgedNetwork, closing: Arc, path: tuple[Arc, ...]) -> Draft:
    brokers = sorted({end for arc in path for end in (arc.tail, arc.head)})
    names = listed([net.names[broker] for broker in brokers], 6)
    help_ = (
        "leaf nodes must form a tree: write `kind: route` within a cluster, `kind: gateway` between the clusters of a "
        "supercluster, and a standby hub under `alternatives`"
    )
    if len(path) == 1 and net.topology.links[path[0].link].kind is None:
        help_ = "give both links the same `connection`, because one leaf connection carries both directions"
    return Draft(
        "MOM206",
        closing.place,
        phrase("designed-leaf-cycle", brokers=names, product=net.topology.product),
        help_,
        label="closes the cycle",
        related=[RelatedDraft(arc.place, "this link is part of the cycle") for arc in path],
    )

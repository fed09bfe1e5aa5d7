"""Selects the receiving leaves that the search for duplicates must try at every hub that they may pick.

Two leaves at different hubs may get a duplicate that they do not get at one hub.
"""

from __future__ import annotations

from collections.abc import Hashable

from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.prefixes import PrefixIndex, prefix_of
from momlint.analysers.bridged.propagation.pruning import Pruner
from momlint.analysers.traits import failure_sets


def distinct_receivers(net: BridgedNetwork, pruner: Pruner) -> set[int]:
    """Return one leaf of each group of twins that have the same clients, and the same part in every failure."""
    topology = net.topology
    link_sets, broker_sets = failure_sets(topology)
    first_twins: dict[Hashable, int] = {}
    for leaf in sorted(pruner.leaves):
        traits: Hashable = leaf
        if leaf not in topology.takeover:
            of_links = tuple(link_sets[arc.link] for arc in pruner.rim.arcs_of(leaf))
            traits = pruner.rim.role_in_entries(leaf), broker_sets[leaf], of_links
        first_twins.setdefault(traits, leaf)
    return set(first_twins.values())


def hearing_leaves(net: BridgedNetwork, leaves: set[int]) -> set[int]:
    """Return those of the leaves that may subscribe to a message of a leaf."""
    if any(entry.strip or entry.add or entry.whole for arc in net.arcs for entry in arc.entries):
        return leaves
    published = PrefixIndex({prefix_of(need.pattern) for need in net.published if need.broker in leaves})
    hearing = set(filter(net.subscriptions_unknown, leaves))
    for need in (*net.wanted, *net.entry_subscribers):
        if need.broker in leaves and published.along(prefix_of(need.pattern)):
            hearing.add(need.broker)
    return hearing

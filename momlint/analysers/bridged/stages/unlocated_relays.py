"""Reports the relays without a zone or site, on the routes that must survive the loss of one (MOM511).

Take the route ``a → b → c`` and ``tolerate: {zones: 1}``. If `b` has no ``zone``, no checked failure includes it, and
the proof would say nothing about its loss. `momlint.analysers.unlocated_relays` decides which brokers lack a location,
and words the finding. This module says which of them relay a required message.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING

from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.unlocated_relays import unlocated_relays
from momlint.findings import Draft

if TYPE_CHECKING:
    from momlint.analysers.bridged.model.form import Arc, BridgedNetwork
    from momlint.analysers.bridged.model.requirements import Requirement
    from momlint.model.topology.service_levels import ServiceLevel


def relays_without_location(context: BridgedContext) -> Iterator[Draft]:
    """Yield one finding for each written broker and missing key. Raises `TooLarge`."""
    drafts = [*unlocated_relays(context.topology, partial(_relays, context))]
    yield from drafts


def _relays(
    context: BridgedContext, levels: Sequence[ServiceLevel], brokers: Collection[int]
) -> Iterator[tuple[int, str]]:
    """Yield those of some `brokers` that pass on a requirement's messages, each with its label. Raises `TooLarge`."""
    from momlint.analysers.bridged.deliveries.taken_arcs import arcs_before, classes_on_all_paths

    net = context.outcomes.net
    processes = processes_of(net)

    def is_link(arc: Arc) -> bool:
        return not arc.is_client and processes[arc.tail] != processes[arc.head]

    suspects = _with_two_links(net, processes, is_link).intersection(brokers)
    if not suspects:
        return
    keys = {key for level in levels for key in level.keys}

    def is_wanted(_: BridgedNetwork, requirement: Requirement) -> bool:
        return requirement.entry in keys

    unseen, required = set(suspects), context.outcomes.listed.required
    for working, requirement, followed in classes_on_all_paths(net, required, is_wanted, lambda: not unseen):
        homes = {processes[publisher] for publisher in requirement.publishers}
        for arc in filter(is_link, arcs_before(working, followed, is_link)):
            # A copy may return to its publisher over another address of one link, and leave it again.
            if processes[arc.head] in suspects and homes != {processes[arc.head]}:
                unseen.discard(processes[arc.head])
                yield processes[arc.head], requirement.label


def processes_of(net: BridgedNetwork) -> list[int]:
    """Return the broker that runs each node, such as a virtual host."""
    hosts = (net.topology.brokers[owner].host for owner in net.owners)
    return [net.numbers.get(host or "", owner) for host, owner in zip(hosts, net.owners, strict=True)]


def _with_two_links(net: BridgedNetwork, processes: Sequence[int], is_link: Callable[[Arc], bool]) -> set[int]:
    """Return the brokers that may get a message over one connection, and send it over another."""
    from momlint.analysers.bridged.storage.placements import addresses_of

    entering, leaving = defaultdict(set), defaultdict(set)
    for arc in filter(is_link, net.arcs):
        for head in addresses_of(net, arc, arc.head):
            entering[processes[head]].add(arc.connection)
        for tail in addresses_of(net, arc, arc.tail):
            leaving[processes[tail]].add(arc.connection)
    return {broker for broker, own in entering.items() if leaving[broker] and len(own | leaving[broker]) > 1}

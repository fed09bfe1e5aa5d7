"""Relates the faults in broker configuration to the links that they break, and builds the topology without those links.

For example, a bridge that dials the wrong port cannot connect. Its link stays in the topology, because repairing it
could close a loop. `WorkingLinks.without` returns the topology in which that link forwards nothing, so that a caller
can check what is delivered today.

A *part* is what one fault affects, such as a link, one address of a link, or a whole broker. A *node* is a broker of
the topology, by its id. It may stand for a cluster of configured brokers.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import TYPE_CHECKING

from momlint.base.phrasing import reason_of
from momlint.findings import Finding
from momlint.findings.catalogue import rule_name
from momlint.findings.meaning import LinkEffect
from momlint.findings.verdict import Condition
from momlint.model.network.broker import stops_broker
from momlint.model.network.faulty_links import BrokerPart, FaultyLinks, LinkPart, Part
from momlint.model.network.lowering import Lowered

if TYPE_CHECKING:
    from momlint.findings import Problem, Span
    from momlint.model.network.network import Network
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Link, Topology


def working_links_of(loaded: LoadedTopology) -> WorkingLinks | None:
    """Return the relation for a topology that has broker configuration, or links with a ``kind``."""
    if loaded.topology is None:
        return None
    if loaded.designed is not None:
        return WorkingLinks(loaded.topology, *loaded.designed)
    network = configured_network(loaded)
    return None if network is None else WorkingLinks(loaded.topology, network)


def without_broken_links(loaded: LoadedTopology) -> tuple[Topology, list[Problem]]:
    """Return a topology in which the broken links forward nothing, and the faults that break them."""
    assert loaded.topology is not None
    if (network := configured_network(loaded)) is None:
        return loaded.topology, []
    faults = [problem for problem in loaded.problems if _breaks_link(problem)]
    refusals = {
        BrokerPart(broker.id): problem
        for broker in network.brokers.values()
        for problem in reversed(broker.problems)
        if stops_broker(problem) and not problem.doubts
    }
    if not faults and not refusals:
        return loaded.topology, []
    links = WorkingLinks(loaded.topology, network)
    located = [fault for fault in faults if links.parts_of(fault)]
    parts = [part for fault in located for part in links.parts_of(fault)]
    for refusal in refusals.values():
        if refusal not in located:
            located.append(refusal)
    return links.without([*parts, *refusals]), located


class WorkingLinks:
    """Relates the faults in broker configuration to the links of its topology.

    If the network comes from a design, `faults` are its `momlint.model.topology.configuration.DesignedNetwork.faults`.
    """

    def __init__(
        self, topology: Topology, network: Network, faults: Mapping[tuple[str, Span], Sequence[Problem]] | None = None
    ) -> None:
        self._faults = faults
        self._topology = topology
        self._faulty = FaultyLinks(network)
        self._numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}

    def parts_of(self, fault: Finding | Problem) -> frozenset[Part]:
        """Return the brokers, links and addresses that a fault is about."""
        if self._faults is None:
            return self._faulty.parts_of(fault)
        problems = self._faults.get((fault.file or "", fault.span), ())
        return frozenset(part for problem in problems for part in self._faulty.parts_of(problem))

    def condition_of(self, finding: Finding) -> Condition:
        """Return the condition that a finding about links is about."""
        return self._faulty.conditions.get((finding.file, finding.span), finding.meaning.condition)

    def topics_at(self, parts: Iterable[Part], *, partly: bool = False) -> set[str]:
        """Return the entries of ``topics`` that require a delivery from or to a faulty broker among `parts`.

        With `partly`, a cluster counts as faulty if one of its members is.
        """
        nodes = self._faulty.nodes_of(parts, partly=partly)
        stopped = {self._numbers[node] for node in nodes if node in self._numbers}
        if not stopped:
            return set()
        keys = set()
        for topic in self._topology.topics:
            ends = (*topic.publishers, *topic.subscribers, *(queue.broker for queue in topic.queues))
            if topic.routes and not stopped.isdisjoint(ends):
                keys.add(topic.name)
        return keys

    def distance(self, parts: Collection[Part]) -> int:
        """Return the fewest hops that a required message completes before it needs one of the faulty `parts`."""
        unreached = len(self._numbers)

        def hops_to(node: str) -> int:
            return self._distances.get(self._numbers.get(node, -1), unreached)

        # The hop into a broker already needs it.
        distances = [max(hops_to(node) - 1, 0) for node in self._faulty.nodes_of(parts)]
        distances += (hops_to(self._faulty.links[part.link].tail) for part in parts if isinstance(part, LinkPart))
        return min(distances, default=unreached)

    @cached_property
    def _distances(self) -> dict[int, int]:
        """Map the index of each reachable broker to its fewest hops from any publisher."""
        heads: dict[int, list[int]] = defaultdict(list)
        for link in self._topology.links:
            heads[link.tail].append(link.head)
        distances = {broker: 0 for topic in self._topology.topics for broker in topic.publishers}
        queue = [*distances]
        for broker in queue:
            for head in heads[broker]:
                if head not in distances:
                    distances[head] = distances[broker] + 1
                    queue.append(head)
        return distances

    @property
    def chained(self) -> frozenset[Part]:
        """Return the links that stand for a chain of connections. Any faulty connection may be in that chain."""
        return frozenset(map(LinkPart, self._faulty.chained))

    def without(self, parts: Iterable[Part]) -> Topology:
        """Return the topology in which some links and addresses do not work."""
        remaining = self._faulty.remaining({*parts})
        links = [
            self._reduced(link, *remaining[link.id]) if link.id in remaining else link for link in self._topology.links
        ]
        return replace(self._topology, links=tuple(links))

    def _reduced(self, link: Link, remote: str, reachable: Sequence[str]) -> Link:
        """Return a link that reaches only some of the nodes at its `remote` end. Without any, it forwards nothing."""
        if not reachable:
            return replace(link, filters=(), choice=None)  # It no longer competes for messages.
        # The link reaches a server of each pool, and all the links of its leaf cluster must agree on which one.
        pool_of = {name: pool for pool in link.wiring.pools for name in pool}
        names = dict.fromkeys(server for name in reachable for server in pool_of.get(name, (name,)))
        first, *standbys = (self._numbers[name] for name in names)
        alternatives = ((first, tuple(standbys)),) if standbys else ()
        if link.head == self._numbers[pool_of.get(remote, (remote,))[0]]:
            return replace(link, head=first, alternatives=alternatives)
        return replace(link, tail=first, alternatives=alternatives)


def configured_network(loaded: LoadedTopology) -> Network | None:
    """Return the broker configuration of a topology, if it has any and its links have topic filters."""
    configuration = loaded.configuration
    if not isinstance(configuration, Lowered) or configuration.routed or loaded.content is not None:
        return None
    return configuration.network


def _breaks_link(problem: Problem) -> bool:
    return rule_name(problem.code).load().meaning(reason_of(problem.message)).link is LinkEffect.BROKEN

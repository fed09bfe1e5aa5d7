"""Decides whether the message filters (selectors) of core bridges and diverts can change the verdict.

momlint does not evaluate a filter, but a filter only removes messages. If its link is on no cycle and on no second path
to an address, the filter can neither cause nor prevent a loop or a duplicate. Without declared clients, the link is
then checked as if everything passed. Any other filter is reported as not checked (MOM816).
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple, TypeAlias

from momlint.base.search import reachable
from momlint.model.network.locations import At
from momlint.model.network.model import Route
from momlint.model.network.topics import has_wildcard
from momlint.readers.products.artemis.brokers import ArtemisBrokers, filter_for
from momlint.readers.products.artemis.config import SELECTOR_NOTE
from momlint.readers.products.artemis.model import BY_CLUSTER, MessageSelector
from momlint.readers.products.builder import BrokerBuilder
from momlint.source.gaps import Effect

#: The largest number of named addresses in a deployment whose filters are decided.
MAX_ADDRESSES: Final = 1_000
#: A broker or cluster, and an address.
_Node: TypeAlias = tuple[str, str]


class _Edge(NamedTuple):
    """`key` distinguishes parallel edges. Cluster members share an edge if only one of them forwards a message."""

    tail: _Node
    head: _Node
    key: tuple[str, int]


def settle_selectors(brokers: ArtemisBrokers) -> None:
    """Report MOM816 for each filter that could matter, and close its link unless unknown filters are widened."""
    selectors = [(broker, selector) for broker, server in brokers for selector in server.selectors]
    if not selectors:
        return
    graph = _Graph(brokers)
    for broker, selector in selectors:
        # The graph lacks the paths through brokers of other products.
        if brokers.has_declarations or brokers.linker.requests or graph.matters(broker, selector):
            broker.incomplete(selector.at, *SELECTOR_NOTE, effect=Effect.FILTER)
            for index, route in enumerate(broker.routes):
                if route.at == selector.route and not selector.is_widened:
                    kept = (entry for entry in route.filters if selector.address not in (None, entry.pattern))
                    broker.routes[index] = route._replace(filters=tuple(kept))


class _Graph:
    """The steps that a message can take between addresses, without hop limits."""

    def __init__(self, brokers: ArtemisBrokers) -> None:
        routes = [(broker, route) for broker, route in brokers.routes() if not _ends_divert(broker, route)]
        self._brokers = brokers
        self._clusters = brokers.clusters()
        self._edges: dict[tuple[str, At], list[_Edge]] = defaultdict(list)
        self._leaving: dict[_Node, dict[_Edge, _Node]] = defaultdict(dict)
        self._entering: dict[_Node, dict[_Edge, _Node]] = defaultdict(dict)
        self._counts: Counter[tuple[str, _Node, _Node]] = Counter()
        routes = [(broker, route) for broker, route in routes if route.counter != BY_CLUSTER]
        filters = [entry for _, route in routes for entry in route.filters]
        addresses = {
            name for entry in filters for name in (entry.pattern, entry.add) if name and not has_wildcard(name)
        }
        has_prefixes = any((entry.add or entry.strip) and entry.strip != entry.pattern for entry in filters)
        self._is_complete = len(addresses) <= MAX_ADDRESSES and not has_prefixes
        self._wild = {(broker.id, route.at) for broker, route in routes if any(map(has_wildcard, _filters(route)))}
        if not self._is_complete:
            return
        for broker, route in routes:
            carried = addresses if (broker.id, route.at) in self._wild else _filters(route)
            for address in carried:
                self._add(broker, route, address)

    def _add(self, broker: BrokerBuilder, route: Route, address: str) -> None:
        entry = filter_for(route, address)
        if entry is None:
            return
        sender, receiver = self._brokers.ends(broker, route)
        group = self._clusters.get(sender, sender)
        tail, head = (group, address), (self._clusters.get(receiver, receiver), entry.add or address)
        self._counts[sender, tail, head] += 1
        edge = _Edge(tail, head, (group if route.connection == group else sender, self._counts[sender, tail, head]))
        self._edges[broker.id, route.at].append(edge)
        self._leaving[tail][edge], self._entering[head][edge] = head, tail

    def matters(self, broker: BrokerBuilder, selector: MessageSelector) -> bool:
        """Return whether a filter may be on a cycle, or on one of two paths between the same addresses."""
        if not self._is_complete or (broker.id, selector.route) in self._wild:
            return True
        edges = (edge for edge in self._edges[broker.id, selector.route] if selector.address in (None, edge.tail[1]))
        for edge in edges:
            downstream = _reached([edge.head], self._leaving, edge)
            upstream = _reached([edge.tail], self._entering, edge)
            if downstream & _reached(upstream, self._leaving, edge):
                return True
        return False


def _reached(starts: Iterable[_Node], steps: Mapping[_Node, Mapping[_Edge, _Node]], without: _Edge) -> set[_Node]:
    return set(reachable(starts, lambda tail: (head for edge, head in steps.get(tail, {}).items() if edge != without)))


def _ends_divert(broker: BrokerBuilder, route: Route) -> bool:
    """Return whether a link returns diverted messages to their own broker."""
    return not route.outward and route.remote.broker == broker.id


def _filters(route: Route) -> set[str]:
    return {entry.pattern for entry in route.filters}

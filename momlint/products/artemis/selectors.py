"""Decides whether the message filters of core bridges and diverts can change the verdict.

A filter only removes messages. If its link is on no cycle and on no second path to an address, the filter can neither
cause nor prevent a loop or a duplicate. Without declared clients, the link is then checked as if everything passed.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterable, Mapping
from typing import Final, NamedTuple, TypeAlias

from momlint.network.locations import At
from momlint.network.model import Route
from momlint.products.artemis.config import SELECTOR_NOTE
from momlint.products.artemis.ends import Brokers, filter_for
from momlint.products.artemis.model import BY_CLUSTER, Selector
from momlint.products.builder import BrokerBuilder

#: The largest number of named addresses in a deployment whose filters are decided.
MAX_ADDRESSES: Final = 1_000
#: A broker or cluster, and an address.
_Node: TypeAlias = tuple[str, str]


class _Edge(NamedTuple):
    """`key` distinguishes parallel edges. Cluster members share an edge if only one of them forwards a message."""

    tail: _Node
    head: _Node
    key: tuple[str, int]


def settle_selectors(brokers: Brokers) -> None:
    """Report MOM816 for each filter that could matter, and close its link unless unknown filters are widened."""
    selectors = [(native, one) for native, server in brokers for one in server.selectors]
    if not selectors:
        return
    graph = _Graph(brokers)
    for native, selector in selectors:
        if brokers.has_declarations or graph.matters(native, selector):
            native.incomplete(selector.at, *SELECTOR_NOTE, is_filter=True)
            for link in native.links:
                if link.at == selector.link and not selector.is_widened:
                    link.passes = [one for one in link.passes if selector.address not in (None, one.filter)]


class _Graph:
    """The steps that a message can take between addresses, without hop limits."""

    def __init__(self, brokers: Brokers) -> None:
        links = [(native, link) for native, _ in brokers for link in native.links if not _ends_divert(native, link)]
        self._brokers = brokers
        self._clusters = {
            end: link.connection or end
            for native, link in links
            if link.counter == BY_CLUSTER
            for end in brokers.ends(native, link)
        }
        self._edges: dict[tuple[str, At], list[_Edge]] = defaultdict(list)
        self._leaving: dict[_Node, dict[_Edge, _Node]] = defaultdict(dict)
        self._entering: dict[_Node, dict[_Edge, _Node]] = defaultdict(dict)
        self._counts: Counter[tuple[str, _Node, _Node]] = Counter()
        links = [(native, link) for native, link in links if link.counter != BY_CLUSTER]
        passes = [one for _, link in links for one in link.passes]
        addresses = {name for one in passes for name in (one.filter, one.add) if name and _is_literal(name)}
        has_prefixes = any((one.add or one.strip) and one.strip != one.filter for one in passes)
        self._is_complete = len(addresses) <= MAX_ADDRESSES and not has_prefixes
        self._wild = {(native.id, link.at) for native, link in links if not all(map(_is_literal, _filters(link)))}
        for native, link in links if self._is_complete else ():
            for address in addresses if (native.id, link.at) in self._wild else _filters(link):
                self._add(native, link, address)

    def _add(self, native: BrokerBuilder, link: Route, address: str) -> None:
        by = filter_for(link, address)
        if by is None:
            return
        sender, receiver = self._brokers.ends(native, link)
        group = self._clusters.get(sender, sender)
        tail, head = (group, address), (self._clusters.get(receiver, receiver), by.add or address)
        self._counts[sender, tail, head] += 1
        edge = _Edge(tail, head, (group if link.connection == group else sender, self._counts[sender, tail, head]))
        self._edges[native.id, link.at].append(edge)
        self._leaving[tail][edge], self._entering[head][edge] = head, tail

    def matters(self, native: BrokerBuilder, selector: Selector) -> bool:
        """Return whether a filter may be on a cycle, or on one of two paths between the same addresses."""
        if not self._is_complete or (native.id, selector.link) in self._wild:
            return True
        edges = (one for one in self._edges[native.id, selector.link] if selector.address in (None, one.tail[1]))
        return any(
            _reached([one.head], self._leaving, one)
            & _reached(_reached([one.tail], self._entering, one), self._leaving, one)
            for one in edges
        )


def _reached(starts: Iterable[_Node], steps: Mapping[_Node, Mapping[_Edge, _Node]], without: _Edge) -> set[_Node]:
    seen = set(starts)
    pending = list(seen)
    while pending:
        new = {node for edge, node in steps.get(pending.pop(), {}).items() if edge != without} - seen
        seen |= new
        pending += new
    return seen


def _ends_divert(native: BrokerBuilder, link: Route) -> bool:
    """Return whether a link returns diverted messages to their own broker."""
    return not link.outward and link.other is not None and link.other[0] == native.id


def _filters(link: Route) -> set[str]:
    return {one.filter for one in link.passes}


def _is_literal(address: str) -> bool:
    return "*" not in address and "#" not in address

"""Finds the links that a fault affects, and the ends that these links can still reach.

A fault, such as a wrong port, breaks one or more *parts*: a link, one address of a link, a setting or a whole broker. A
link with a broken address may still reach a standby broker through another address.

Some links stand for a chain of connections, as in a NATS cluster. A *cut* is a set of settings without which that chain
has no path. The link fails only if every setting of one cut is faulty.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from typing import NamedTuple, TypeAlias

from momlint.findings import Finding, Problem, Span
from momlint.findings.verdict import Condition
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At
from momlint.model.network.model import Cut
from momlint.model.network.network import Link, Network
from momlint.model.network.outcomes import LinkTo, Subject
from momlint.model.network.rights import RouteVia


class LinkPart(NamedTuple):
    """The link with this id in the topology. With `address`, only that address of its remote end is meant."""

    link: str
    address: Address | None = None


class CutPart(NamedTuple):
    """A setting in a `Cut`, by the id of its broker."""

    broker: str
    at: At


class BrokerPart(NamedTuple):
    """A whole broker, by its id."""

    broker: str


Part: TypeAlias = LinkPart | CutPart | BrokerPart


class FaultyLinks:
    """Indexes the links of a network by the lines of their settings, and by the subjects of its outcomes."""

    def __init__(self, network: Network) -> None:
        self._peers = network.peers
        #: The links by their ids in the topology.
        self.links: dict[str, Link] = {}
        #: The ids of the links that stand for a chain of connections.
        self.chained: list[str] = []
        self._on_line: dict[tuple[str, int], list[tuple[Span, Part]]] = defaultdict(list)
        self._of_subject: dict[Subject, list[Part]] = defaultdict(list)
        self._links_of_cut: dict[Cut, list[str]] = defaultdict(list)
        for link in network.all_links():
            link_id = f"{self._peers.name_of(link.owner)}.{link.route.id}"
            self.links[link_id] = link
            if link.route.cuts:
                self.chained.append(link_id)
                for cut in link.route.cuts:
                    self._links_of_cut[cut].append(link_id)
            else:
                for at, address in _settings(link):
                    self._index(link.owner, at, LinkPart(link_id, address))
            if link.route.remote.broker:
                subject = link.owner.id, LinkTo(link.route.at, link.route.remote.broker)
                self._of_subject[subject].append(LinkPart(link_id))
        for broker, at in {setting for cut in self._links_of_cut for setting in cut}:
            self._index(network.brokers[broker], at, CutPart(broker, at))
        #: The condition that each problem of `Network.outcomes` breaks, by its location.
        self.conditions: dict[tuple[str, Span], Condition] = {}
        self._judged = self._parts_of_outcomes(network)

    def _index(self, broker: Broker, at: At, part: Part) -> None:
        self._of_subject[broker.id, at].append(part)
        for line in range(at.line + 1, at.end_line + 2):
            self._on_line[broker.file_of(at), line].append((at.span, part))

    def _parts_of_outcomes(self, network: Network) -> dict[tuple[str, Span], set[Part]]:
        """Return the parts that each problem of the outcomes breaks. They may differ for brokers that share a file."""
        broken: dict[tuple[str, Span], set[Part]] = defaultdict(set)
        for (broker, setting), outcomes in network.outcomes.items():
            for outcome in outcomes:
                if outcome.problem is None:
                    continue
                location = outcome.problem.file or "", outcome.problem.span
                self.conditions.setdefault(location, outcome.condition)
                parts = broken[location]
                if setting is None:
                    parts.add(BrokerPart(broker))
                elif isinstance(setting, RouteVia):
                    link_id = f"{self._peers.name_of(network.brokers[broker])}.{setting.route}"
                    if link_id in self.links:
                        parts.add(LinkPart(link_id, setting.address))
                elif isinstance(setting, LinkTo):
                    parts.update(self._of_subject.get((broker, setting), ()))
                else:
                    at = setting.at if isinstance(setting, Address) else setting
                    exact = self._of_subject.get((broker, at), ())
                    parts.update(exact or self._containing(network.brokers[broker].file_of(at), at.span))
        return {location: _most_exact(parts) for location, parts in broken.items()}

    def is_judged(self, fault: Finding | Problem) -> bool:
        """Return whether a fault is a broken condition from `Network.outcomes`."""
        return (fault.file or "", fault.span) in self._judged

    def parts_of(self, fault: Finding | Problem) -> frozenset[Part]:
        """Return the brokers, links and addresses that a fault is about."""
        if self.is_judged(fault):
            return frozenset(self._judged[fault.file or "", fault.span])
        locations = [(fault.file or "", fault.span), *((other.file, other.span) for other in fault.related)]
        return frozenset(part for file, span in locations for part in self._containing(file, span))

    def _containing(self, file: str, span: Span) -> set[Part]:
        """Return the parts whose setting contains a location. An address is more exact than a whole link."""
        nearby = self._on_line.get((file, span.start.line), ())
        parts = {part for setting, part in nearby if setting.start <= span.start and span.end <= setting.end}
        addresses: set[Part] = {part for part in parts if isinstance(part, LinkPart) and part.address is not None}
        return addresses or parts

    def nodes_of(self, parts: Iterable[Part], *, partly: bool = False) -> set[str]:
        """Return the nodes that only the faulty brokers among `parts` run. With `partly`, one such broker is enough."""
        faulty = {part.broker for part in parts if isinstance(part, BrokerPart)}
        if not faulty:
            return set()
        stopped: set[str] = set()
        running: set[str] = set()
        for broker in self._peers.brokers.values():
            if broker.shares_nodes and broker.id not in faulty:  # A mirror does not keep its clusters running.
                continue
            nodes = stopped if broker.id in faulty else running
            nodes.update(self._peers.name(broker.id, node.key) for node in broker.nodes)
        return stopped if partly else stopped - running

    def remaining(self, parts: Collection[Part]) -> dict[str, tuple[str, list[str]]]:
        """Return the remote end of each link with faulty `parts`, and the nodes that it can still reach, in order."""
        # The faulty addresses of each link. None means the whole link.
        faulty: dict[str, set[Address | None]] = defaultdict(set)
        for part in parts:
            if isinstance(part, LinkPart):
                faulty[part.link].add(part.address)
        for cut, link_ids in self._links_of_cut.items():
            if cut and all(CutPart(*setting) in parts or BrokerPart(setting[0]) in parts for setting in cut):
                faulty.update((link_id, {None}) for link_id in link_ids)
        stopped = self.nodes_of(parts)
        if any(isinstance(part, BrokerPart) for part in parts):
            self._add_links_of_brokers(faulty, parts, stopped)
        ends = {}
        for link_id, addresses in faulty.items():
            link = self.links[link_id]
            remote = link.head if link.route.outward else link.tail
            if None in addresses:
                reachable = []
            elif addresses:
                reachable = self._reachable(link, remote, addresses)
            else:
                reachable = [remote, *link.alternatives]
            ends[link_id] = remote, [node for node in reachable if node not in stopped]
        return ends

    def affected_by(self, problems: Iterable[Problem]) -> set[str]:
        """Return the ids of the links that these problems stop, or force to another address than their first."""
        parts = {part for problem in problems for part in self.parts_of(problem)}
        affected = set()
        for link_id, (remote, reachable) in self.remaining(parts).items():
            addresses = self.links[link_id].route.remote.addresses
            if remote not in reachable or (addresses and LinkPart(link_id, addresses[0]) in parts):
                affected.add(link_id)
        return affected

    def _add_links_of_brokers(
        self, faulty: dict[str, set[Address | None]], parts: Collection[Part], stopped: Collection[str]
    ) -> None:
        """Add the links that a faulty broker runs, and give an empty entry to those that lead to a `stopped` node."""
        for link_id, link in self.links.items():
            local, remote = (link.tail, link.head) if link.route.outward else (link.head, link.tail)
            if local in stopped or BrokerPart(link.owner.id) in parts:
                faulty[link_id] = {None}
            elif any(node in stopped for node in (remote, *link.alternatives)):
                faulty.setdefault(link_id, set())

    def _reachable(self, link: Link, remote: str, faulty: Collection[Address | None]) -> list[str]:
        """Return which of `remote` and its standbys a link still reaches without the `faulty` addresses."""
        listed = link.route.remote.addresses
        if not link.alternatives:
            return [remote] if any(address not in faulty for address in listed) else []
        # Whether a working address leads to each node. None means that no address does.
        works: dict[str, bool | None] = {}
        for node in (remote, *link.alternatives):
            addresses = self._leading_to(link, node, listed) or self._leading_to(link, node, link.owner.addresses())
            works[node] = any(address not in faulty for address in addresses) if addresses else None
        # A node without an address of its own is learnt from one that has.
        can_learn = any(works.values()) or any(address not in faulty for address in listed)
        return [node for node, is_up in works.items() if is_up or (is_up is None and can_learn)]

    def _leading_to(self, link: Link, node: str, addresses: Iterable[Address]) -> list[Address]:
        """Return the addresses that reach a node, or the broker that hosts it."""
        leading = []
        for address in addresses:
            broker = self._peers.name_at(link.owner, address)
            if broker is not None and (node == broker or node.startswith(f"{broker}/")):
                leading.append(address)
        return leading


def _most_exact(parts: set[Part]) -> set[Part]:
    """Omit each whole link that also has a faulty address, because its other addresses may work."""
    with_address = {LinkPart(part.link) for part in parts if isinstance(part, LinkPart) and part.address is not None}
    return parts - with_address


def _settings(link: Link) -> Iterator[tuple[At, Address | None]]:
    """Yield the location of each setting of a link, with the remote address that it states."""
    route = link.route
    yield route.at, None
    for address in route.remote.addresses:
        yield address.at, address
    if len(route.local.addresses) == 1:
        yield route.local.addresses[0].at, None
    addresses = {*route.addresses()}
    for client in link.owner.client_ids:
        if client.address in addresses:
            yield client.at, None

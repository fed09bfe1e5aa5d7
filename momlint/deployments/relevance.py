"""Finds the *idle* gaps: the unknown values in the input that cannot change the verdict.

The *worst case* opens every unknown filter, links every similar name, and gives external brokers subscribers. Its check
covers every value of a filter. It cannot cover every topic name or address, so a route with such a gap must also lie on
no possible cycle or second path. Declared delivery depends on every route that leads to a subscriber.

A gap that hides no link is idle unless a requirement depends on it.

Most gaps always decide the verdict. These do only under a condition:

- A filter or an access rule, if its route lies on a possible cycle or second path, and a fault appears when every
  unknown filter passes everything.
- The names of topics, or whether a similar address is a checked broker, if its route lies on such a cycle or path.
- A Compose service's host name, alias or published port, if an address in the run may lead through it.
- Its networks, or a number of replicas, if its deployment connects to anything, or an address elsewhere is unresolved.
- The nodes of a RabbitMQ cluster, if a broker has a link or a known peer, or an application uses the cluster.

A gap also decides the verdict if its route can lead to a declared subscriber. Every gap in a route counts in a network
of routers, and with ``never``, specifications, declared failures, custom rules or a certificate. An unknown name, port,
network or number of replicas always counts if a topology file describes the deployment.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator, Sequence
from functools import cache, cached_property
from typing import TYPE_CHECKING, Final, TypeAlias

from momlint.findings import OWN_FAULT, Finding, Problem, Span
from momlint.findings.meaning import FindingRole, Hypothesis
from momlint.model.bridged.address_choices import PossiblePaths
from momlint.model.bridged.network import net_of
from momlint.model.opened import raw_gaps
from momlint.source.gaps import Effect, Gap, has_effect, is_bounded

if TYPE_CHECKING:
    from momlint.checking.results import FileResult
    from momlint.model.network.broker import Broker
    from momlint.model.network.network import Link, Network
    from momlint.model.topology.resolved import Topology
    from momlint.readers.inputs.opened import OpenedDeployment

#: The largest product of gaps and arcs that is searched. Above it, every gap counts.
MAX_SEARCH: Final = 4_000_000

_Place: TypeAlias = tuple[str | None, Span]


def idle_gaps(
    opened: OpenedDeployment, as_read: Sequence[Finding], assumed: OpenedDeployment, worst: FileResult
) -> set[Problem]:
    """Return the gaps that cannot change the verdict.

    `as_read` holds the findings of `opened`. `assumed` is its worst case, with the result `worst`.
    """
    problems = [*raw_gaps(opened, opened.topologies)]
    gaps = [problem for problem in problems if isinstance(problem, Gap) and is_bounded(problem)]
    owners = _owners(opened)
    # A gap that may add any route can put every other route on a cycle.
    if len(gaps) < len(problems) or any(_place(gap) not in owners for gap in gaps):
        return set()
    parts = [
        _Part(assumed.joined[loaded.index].network, loaded.topology)
        for loaded in assumed.topologies
        if loaded.topology is not None and loaded.topology.protocol == "relay" and loaded.index in assumed.joined
    ]
    is_larger = not {*map(_identity, raw_gaps(assumed, assumed.topologies))} <= {*map(_identity, gaps)}
    if is_larger or len(gaps) * sum(len(part.net.arcs) for part in parts) > MAX_SEARCH:
        return set()
    part_of = {id_: part for part in parts for id_ in part.network.brokers}
    if any(broker.id not in part_of for gap in gaps for broker in owners[_place(gap)]):
        return set()
    changed = _fault_codes(worst.findings) ^ _fault_codes(as_read)
    repeats = {finding.code for finding in worst.findings if finding.meaning.is_about_repeats}
    repeats_as_read = {finding.code for finding in as_read if finding.meaning.is_about_repeats}
    if worst.summary.undecided or any(finding.code == OWN_FAULT for finding in worst.findings):
        return set()

    def gaps_where(test: Callable[[_Part, Gap, Broker], bool]) -> set[Gap]:
        return {gap for gap in gaps if any(test(part_of[owner.id], gap, owner) for owner in owners[_place(gap)])}

    exposed, overlapping = gaps_where(_Part.may_repeat), gaps_where(_Part.may_overlap)
    # The worst case may change only the findings about loops and duplicates, and only through an exposed gap.
    if changed - repeats - repeats_as_read or (changed and not exposed):
        return set()
    may_repeat = repeats or changed or not all(map(_is_covered, exposed))
    deciding = overlapping | gaps_where(_Part.may_change_delivery)
    if may_repeat:
        deciding |= exposed
    return {gap for gap in gaps if gap not in deciding}


def required_gaps(opened: OpenedDeployment, result: FileResult) -> list[Problem]:
    """Return the gaps in stores if delivery is required, because they may change the topics and servers that it needs.

    A gap in clients never counts here. A requirement that names an unread client has a gap of its own.
    """
    if not (result.proof.required_routes or result.proof.with_delivery):
        return []
    reported = {*map(_place, raw_gaps(opened, opened.topologies, result.proof.gaps))}
    return [gap for gap in opened.linkless_gaps if has_effect(gap, Effect.STORES) and _place(gap) not in reported]


def _fault_codes(findings: Sequence[Finding]) -> set[str]:
    """Return the codes of the findings, apart from those about gaps and about the form of a filter."""
    return {
        finding.code
        for finding in findings
        if finding.meaning.role is not FindingRole.GAP and Hypothesis.REAL_FILTERS not in finding.meaning.withdrawn_by
    }


def _is_covered(gap: Gap) -> bool:
    """Return whether the worst case passes every message that any value of a gap would pass."""
    return bool(gap.effect & (Effect.FILTER | Effect.BLOCK)) and not gap.effect & (Effect.ROUTE | Effect.RENAME)


def _place(problem: Problem) -> _Place:
    return problem.file, problem.span


def _identity(problem: Problem) -> tuple[_Place, bool]:
    return _place(problem), is_bounded(problem)


def _owners(opened: OpenedDeployment) -> dict[_Place, list[Broker]]:
    """Return the brokers that have a gap at each place. An address counts only if it resembles exactly one broker."""
    owners: dict[_Place, list[Broker]] = defaultdict(list)
    unbounded: set[_Place] = set()
    for network in (part.network for part in opened.joined.values()):
        for broker in network.brokers.values():
            places = [_place(problem) for problem in broker.problems if isinstance(problem, Gap)]
            unbounded.update(places if network.routed else ())
            for address in broker.addresses():
                kind, targets, *_ = network.peers.resolution(broker, address)
                place: _Place = broker.file_of(address.at), address.at.span
                # The worst case links a similar name, so it covers an address that resembles one broker of the network.
                if kind == "similar" and len(targets) == 1 and targets[0] in network.brokers and not network.routed:
                    places.append(place)
                elif kind not in ("found", "external", "private", "declared"):
                    unbounded.add(place)
            for gap_place in dict.fromkeys(places):
                owners[gap_place].append(broker)
    return {place: brokers for place, brokers in owners.items() if place not in unbounded}


class _Part:
    """One bridged topology of the worst case. Each method takes a gap and a broker that has it."""

    def __init__(self, network: Network, topology: Topology) -> None:
        self.network = network
        self.net = net_of(topology)
        self._paths = PossiblePaths(self.net)
        self._numbers = {name: number for number, name in enumerate(self.net.names)}
        self._may_repeat = cache(lambda number: self._paths.may_repeat(self.net.arcs[number]))

    def may_repeat(self, gap: Gap, owner: Broker) -> bool:
        """Return whether a route that the gap can change lies on a possible cycle or second path."""
        links = self._links(gap, owner)
        return any(link.tail == link.head for link in links) or any(map(self._may_repeat, self._arcs(gap, owner)))

    def may_overlap(self, gap: Gap, owner: Broker) -> bool:
        """Return whether the gap is in one of several MQTT subscriptions. Each that matches may send a copy."""
        if not owner.family.may_copy_per_filter:
            return False
        lists = ([entry.at for entry in route.filters if not entry.denied] for route in owner.routes)
        return any(len(places) > 1 and gap.span in (at.span for at in places) for places in lists)

    def may_change_delivery(self, gap: Gap, owner: Broker) -> bool:
        """Return whether a route that the gap can change may lead to a declared subscriber."""
        manifest, topology = self.network.peers.manifest, self.net.topology
        if manifest.restricts_any_subscriber or manifest.queues or manifest.declares_failures:
            return True
        if not (manifest.declares_interest or self.net.declared):
            return False
        if Effect.ADDRESS in gap.effect or topology.publications is not None:
            return True  # A publication needs a subscriber anywhere.
        subscribers = {need.broker for need in self.net.wanted}
        subscribers.update(number for topic in topology.topics for number, _ in topic.subscriber_places())
        subscribers.update(queue.node for topic in topology.topics for queue in topic.queues)
        starts = [*self._nodes(owner), *(self.net.arcs[number].head for number in self._arcs(gap, owner))]
        return not subscribers.isdisjoint(self._paths.reached(starts))

    def _links(self, gap: Gap, owner: Broker) -> Sequence[Link]:
        """Return the routes that a gap can change. Most gaps can change every route of their broker, in or out."""
        declared = self.network.links[owner.id]
        if Effect.RENAME in gap.effect:
            return [link for link in declared if link.route.certain is not None]
        return [*declared, *(link for node in self._nodes(owner) for link in self._links_at[self.net.names[node]])]

    def _arcs(self, gap: Gap, owner: Broker) -> Iterator[int]:
        """Yield the numbers of the arcs between the ends of those routes."""
        return (number for link in self._links(gap, owner) for number in self._arcs_between[link.tail, link.head])

    def _nodes(self, broker: Broker) -> list[int]:
        names = (self.network.peers.name(broker.id, node.key) for node in broker.nodes)
        return [self._numbers[name] for name in names if name in self._numbers]

    @cached_property
    def _links_at(self) -> dict[str, list[Link]]:
        links: dict[str, list[Link]] = defaultdict(list)
        for link in self.network.all_links():
            for name in {link.tail, link.head}:
                links[name].append(link)
        return links

    @cached_property
    def _arcs_between(self) -> dict[tuple[str, str], list[int]]:
        numbers: dict[tuple[str, str], list[int]] = defaultdict(list)
        for number, arc in enumerate(self.net.arcs):
            numbers[self.net.names[arc.tail], self.net.names[arc.head]].append(number)
        return numbers

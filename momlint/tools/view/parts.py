"""Adds what is inside the brokers to a diagram: cluster members with their zones, topics, exchanges and queues.

A *zone* is a caption for some members: a group, a pinned zone or machine, a rack, the placement that a finding
reports, or a rule for the scheduler. Each member gets the first that applies, and none if its placement is unknown.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.base.loading import load
from momlint.base.phrasing import counted
from momlint.findings.masking import mask
from momlint.model.network.inner_parts import InnerLink, InnerPart
from momlint.model.opened import real_location
from momlint.model.topology.membership import MEMBER_PREFIX
from momlint.readers.products.registry import PRODUCTS
from momlint.tools.flow.clusters import StoreInfo, cluster_infos
from momlint.tools.view.diagram import DrawnPart, LinkKind, PartLink, Picture, Shape, Zone

if TYPE_CHECKING:
    from momlint.findings import Finding
    from momlint.model.facts.stores import Cluster, DomainKind, Location, Placement
    from momlint.model.opened import Opened
    from momlint.model.topology.load import LoadedTopology
    from momlint.model.topology.resolved import Topology


_DOMAINS: tuple[DomainKind, ...] = ("zone", "machine")


def add_parts(
    picture: Picture, opened: Opened, loaded: LoadedTopology, brokers: Mapping[str, int], findings: Sequence[Finding]
) -> None:
    """Describe the parts of each broker, with secrets masked, and mark the stores that findings name.

    `brokers` has the index in the diagram of each broker of `loaded`.
    """
    assert loaded.topology is not None
    parts = _Parts(picture, opened, brokers)
    # `momlint.tools.view.designs` draws the clusters that a topology file declares.
    clusters = [cluster for cluster in loaded.topology.clusters if not cluster.is_designed]
    infos = {info.name: info.stores for info in cluster_infos(opened, loaded)} if clusters else {}
    for cluster in clusters:
        parts.add_members(cluster, zones_of(cluster, loaded.topology, findings))
        parts.add_stores(cluster, infos.get(cluster.name, ()), findings)
        if cluster.default_topic is not None:
            parts.add_used_names(cluster.nodes, "topic", findings)
    if (joined := opened.joined.get(loaded.index)) is not None:
        for broker in joined.network.brokers.values():
            if broker.family.inner_parts is not None:
                parts.add_inner_parts(load(broker.family.inner_parts)(broker, joined.network))
        for cluster in clusters:
            runners = (joined.network.brokers.get(member.runner) for member in cluster.members)
            runner = next(filter(None, runners), None)
            if runner is not None and runner.kind in PRODUCTS:
                parts.name_product(cluster.nodes, PRODUCTS[runner.kind].title)
                if runner.family.inner_parts is not None:
                    parts.add_used_names(cluster.nodes, "exchange", findings)
                    parts.add_used_names(cluster.nodes, "queue", findings)
    errors = {(finding.file, finding.span) for finding in findings if finding.severity == "error"}
    for (tail, head, kind), keys in parts.links.items():
        is_sound = errors.isdisjoint(parts.key_locations[tail, head, kind])
        picture.part_links.append(PartLink(tail, head, tuple(keys), kind, "" if is_sound else "fault"))


class _Parts:
    """Adds each part to a diagram once. `links` collects the labels of the links between parts, by ends and kind."""

    def __init__(self, picture: Picture, opened: Opened, brokers: Mapping[str, int]) -> None:
        self._picture, self._opened, self._brokers = picture, opened, brokers
        self._numbers: dict[tuple[int, str, str], int] = {}
        #: The description of each queue as a store, by its broker and name.
        self._queues: dict[tuple[int, str], DrawnPart] = {}
        self.links: dict[tuple[int, int, LinkKind], dict[str, None]] = defaultdict(dict)
        self.key_locations: dict[tuple[int, int, LinkKind], list[Location]] = defaultdict(list)

    def add_members(self, cluster: Cluster, zones: Mapping[str, Zone]) -> None:
        """Add the members of a cluster. One that the diagram already shows as a broker only gets its zone."""
        nodes = [self._brokers[node] for node in cluster.nodes if node in self._brokers]
        if not nodes:
            return
        for member in cluster.members:
            zone = zones.get(member.name)
            if zone is not None and member.broker in self._brokers:
                number = self._brokers[member.broker]
                self._picture.brokers[number] = self._picture.brokers[number]._replace(zone=zone.caption)
            elif len(cluster.members) > 1 and not member.broker:
                facts = (zone.caption if zone else "", "holds no messages" if member.holds_nothing else "")
                self._add(
                    DrawnPart(
                        id=member.name,
                        broker=nodes[0],
                        shape="member",
                        noun="member",
                        about="; ".join(filter(None, facts)),
                        location=self._line(member.location),
                        zone=zone,
                    )
                )

    def add_stores(self, cluster: Cluster, infos: Sequence[StoreInfo], findings: Sequence[Finding]) -> None:
        """Add the topics of a cluster, and keep its queues for `add_inner_parts`."""
        nodes = [self._brokers[node] for node in cluster.nodes if node in self._brokers]
        if not nodes:
            return
        severities: dict[object, set[str]] = defaultdict(set)
        for finding in findings:
            if finding.data.get("cluster") == cluster.name:
                severities[finding.data.get("store")].add(finding.severity)
        # The product's own stores follow the declared ones in `infos`.
        for store, info in zip((store for store in cluster.stores if not store.holds_nothing), infos, strict=False):
            broker = self._brokers.get(store.node, nodes[0])
            part = DrawnPart(
                id=store.name,
                broker=broker,
                shape="queue",
                noun=store.noun,
                about=info.words,
                location=f"{info.file}:{info.line}",
                note=counted(store.copies, "copy", "copies") if store.copies and len(cluster.members) > 1 else "",
            )
            if severities[store.name] - {"note"}:
                part = part._replace(fault="fault" if "error" in severities[store.name] else "risk")
            if store.is_topic and store.name:
                self._add(part._replace(shape="topic"))
            else:
                self._queues[broker, store.name] = part

    def name_product(self, nodes: Iterable[str], title: str) -> None:
        """Set the product of some brokers."""
        for node in nodes:
            if (number := self._brokers.get(node)) is not None:
                self._picture.brokers[number] = self._picture.brokers[number]._replace(product=title)

    def add_used_names(self, nodes: Iterable[str], shape: Shape, findings: Sequence[Finding]) -> None:
        """Add the names of one kind that clients use at some brokers, and that the input does not declare."""
        brokers = {self._brokers.get(node) for node in nodes}
        errors = {f"{finding.file}:{finding.span.start.line}" for finding in findings if finding.severity == "error"}
        for link in self._picture.client_links:
            for use in link.uses:
                if link.broker in brokers and use.kind == shape and use.name and use.location:
                    part = DrawnPart(
                        id=use.name,
                        broker=link.broker,
                        shape=shape,
                        noun=shape,
                        about="not declared in the input",
                        location=use.location,
                        fault="fault" if use.location in errors else "",
                        note="no declaration",
                    )
                    self._add(part)

    def add_inner_parts(self, facts: Iterable[InnerPart | InnerLink]) -> None:
        """Add the exchanges and queues of the diagram's brokers, and the links between them."""
        for fact in facts:
            if isinstance(fact, InnerPart):
                if fact.node in self._brokers:
                    self._add_inner(fact)
            elif fact.tail.node in self._brokers:
                kind: LinkKind = "dead-letter" if fact.is_dead_letter else ""
                link = self._add_inner(fact.tail), self._add_inner(fact.head), kind
                if fact.location:
                    self.key_locations[link].append(real_location(self._opened, *fact.location))
                labels = self.links[link]
                if fact.label:
                    labels[mask(fact.label)] = None

    def _add_inner(self, part: InnerPart) -> int:
        broker = self._brokers[part.node]
        if part.is_unknown:
            return self._add(
                DrawnPart(
                    id=part.name,
                    broker=broker,
                    shape=part.shape,
                    noun=part.noun,
                    about="not declared in the input",
                    location="",
                )
            )
        if part.shape == "queue" and (broker, part.name) in self._queues:
            return self._add(self._queues[broker, part.name])
        line = self._line(part.location) if part.location else ""
        return self._add(
            DrawnPart(id=part.name, broker=broker, shape=part.shape, noun=part.noun, about="", location=line)
        )

    def _add(self, part: DrawnPart) -> int:
        key = part.broker, part.shape, part.id
        if key not in self._numbers:
            self._numbers[key] = len(self._picture.parts)
            self._picture.parts.append(part._replace(id=mask(part.id), noun=mask(part.noun)))
        return self._numbers[key]

    def _line(self, location: Location) -> str:
        file, span = real_location(self._opened, *location)
        return f"{file}:{span.start.line}"


def zones_of(cluster: Cluster, topology: Topology, findings: Sequence[Finding]) -> dict[str, Zone]:
    """Return the zone of each member that has one, by the member's name."""
    candidates = [Zone(mask(group.name), group.members) for group in topology.groups]
    if cluster.placement is not None:
        candidates += _pinned(cluster.placement)
    candidates += _racks(cluster)
    candidates += _reported(cluster, topology, findings)
    if cluster.placement is not None:
        candidates += _scheduled(cluster.placement)
    zones: dict[str, Zone] = {}
    for zone in candidates:
        # A frame around only some of the members would misstate the zone.
        if zones.keys().isdisjoint(zone.members):
            zones.update(dict.fromkeys(zone.members, zone))
    return zones


def _pinned(placement: Placement) -> Iterator[Zone]:
    """Yield the zones and machines that are the only choice of some members."""
    for domain in _DOMAINS:
        choices: dict[str, set[str]] = {}
        for pin in placement.pins:
            if pin.domain == domain:
                for member in pin.members:
                    choices.setdefault(member, set(pin.values)).intersection_update(pin.values)
        members_in: dict[str, list[str]] = defaultdict(list)
        for member, values in choices.items():
            if len(values) == 1:
                members_in[min(values)].append(member)
        yield from (Zone(f"{domain} {mask(name)}", tuple(members)) for name, members in members_in.items())


def _racks(cluster: Cluster) -> list[Zone]:
    for store in (*cluster.stores, cluster.default_topic):
        if store is not None and store.zones and store.racks is not None and store.racks.is_known:
            return [Zone("rack", members) for members in store.zones]
    return []


def _reported(cluster: Cluster, topology: Topology, findings: Sequence[Finding]) -> Iterator[Zone]:
    """Yield the members that fail together in each finding about ``machines``, ``zones`` or ``drains``."""
    counts = topology.tolerate.domain_counts if topology.tolerate else {}
    for finding in findings:
        key = str(finding.data.get("domain"))
        if key not in counts or finding.witness is None or finding.data.get("cluster") != cluster.name:
            continue
        members = tuple(name.removeprefix(MEMBER_PREFIX) for name in finding.witness.cut)
        if len(members) <= counts[key]:
            continue  # The store has too few copies for any placement.
        if key == "drains":
            yield Zone("may be evicted together", members, is_fixed=False)
        else:
            domains = f"a {key.removesuffix('s')}" if counts[key] == 1 else f"{counts[key]} {key}"
            yield Zone(f"may share {domains}", members, is_fixed=False)


def _scheduled(placement: Placement) -> Iterator[Zone]:
    """Yield the members that a required rule keeps apart."""
    for domain in _DOMAINS:
        for rule in placement.anti_affinities:
            if rule.domain == domain and len(rule.owners) > 1 and set(rule.owners) <= set(rule.matched):
                yield Zone(f"one per {domain}", rule.owners, is_fixed=False)
        for spread in placement.spreads:
            if spread.domain == domain and len(spread.owners) > 1 and set(spread.owners) <= set(spread.matched):
                yield Zone(f"spread by {domain}, maxSkew {spread.max_skew}", spread.owners, is_fixed=False)

"""Separates what a topology file states from what the broker configuration has, and decides which links count.

The deployed links always count. A written link gives them its id, latency and availability. It counts itself only for
what it adds to them, and in a design only if no file can show it.

For example, a written link for ``a/#`` and ``b/#`` adds only ``b/#`` to a bridge that forwards ``a/#``. Filters are
compared one by one, so a filter stays if only several others together cover it.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import takewhile
from typing import TYPE_CHECKING

from momlint.findings import Place
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.links import WireNeed
from momlint.model.facts.syntaxes import Syntax
from momlint.model.network.protocols import translated
from momlint.model.topology.covering import covers
from momlint.model.topology.design import Design, Ends, WrittenBroker, directions, filters_of, servers_by_cluster
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.nats_paths import forwards_all
from momlint.model.topology.requirements.dividing import written_names
from momlint.model.topology.resolution.bridged import with_valid_filters
from momlint.model.topology.resolution.brokers import BrokerResolver, guard_of
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolution.links import Links
from momlint.model.topology.resolution.routing import with_renaming_order
from momlint.model.topology.resolved import Link, LinkFilter

if TYPE_CHECKING:
    from momlint.model.facts.stores import Cluster
    from momlint.model.topology.model import BrokerEntry, LinkEntry
    from momlint.model.topology.resolution.link_kinds import KindLowering, LoweredLink


class DesignResolver:
    """Builds the `Design` of a topology whose first `written` documents are those of its topology file."""

    def __init__(
        self,
        context: ResolutionContext,
        brokers: BrokerResolver,
        links: Links,
        written: int,
        kinds: KindLowering | None,
    ) -> None:
        self._kinds = kinds
        #: What the product makes of each written link with a ``kind``.
        self._lowered: Mapping[Place, LoweredLink] = {}
        self._namesakes: Mapping[int, tuple[int, ...]] = {}
        #: The product's hop limit, which applies to a designed link that no file shows.
        self._default_hops: int | None = None
        self._context = context
        self._brokers = brokers
        self._links = links
        self._written = [(number, model) for number, model in context.models if number < written]
        self._configured = [(number, model) for number, model in context.models if number >= written]
        self._design = Design(context.is_design)
        self._syntax: Syntax = "mqtt"
        for number, model in reversed(context.models):
            if model.routing is not None and "routing.syntax" in context.documents[number].order:
                self._syntax = model.routing.syntax
        self._entries: dict[Place, LinkEntry] = {}
        for number, model in self._written:
            for index, entry in context.indexed(number, ("links",), model.links or ()):
                self._entries[Place(number, ("links", index))] = entry

    def resolve(self, membership: ClusterMembership) -> Design:
        """Resolve the links of the topology, and return the design."""
        design = self._design
        self._namesakes = membership.namesakes
        self._read_brokers()
        self._read_guard()
        written = self._read_links()
        self._links.resolve(self._configured)
        design.units = self._units(membership, written)
        for link in (link for link in self._links.declared if not link.wiring.crosses_assumed):
            for direction in directions(link):
                design.deployed.setdefault(design.ends_of(direction), []).append(direction)
        if written or (design.is_whole and self._context.origins.members):
            self._combine(written)
        return design

    def _read_brokers(self) -> None:
        design, brokers = self._design, self._brokers
        configured: dict[int, BrokerEntry] = {}
        for _, model in self._configured:
            for name, entry in (model.brokers or {}).items():
                if entry is not None and not entry.external:
                    configured[brokers.index[name]] = entry
        read = set(configured)
        for number, model in self._written:
            for name, entry in (model.brokers or {}).items():
                for broker in brokers.named(name):
                    if name in brokers.index or broker not in design.brokers:
                        design.brokers[broker] = WrittenBroker(name, Place(number, ("brokers", name)), entry)
                    if entry is not None and entry.config:
                        read.add(broker)
                    elif entry is not None and entry.external and design.is_whole:
                        read.discard(broker)  # Only a mirror names it.
        design.read = frozenset(read)
        if design.is_whole:
            self._let_files_decide(configured)

    def _let_files_decide(self, configured: Mapping[int, BrokerEntry]) -> None:
        """Give each read broker the ``transit`` and ``guard`` of its files, unless its own are assumed."""
        declared = self._brokers.declared
        for broker, (_, _, entry) in self._design.brokers.items():
            if broker not in self._design.read or entry is None or entry.assumed:
                continue
            if entry.guard is not None or not entry.transit:
                own = configured.get(broker)
                guard = None if own is None else guard_of(own.guard)
                declared[broker] = replace(declared[broker], transit=own is None or own.transit, guard=guard)

    def _read_guard(self) -> None:
        for number, model in reversed(self._written):
            if model.routing is not None and (guard := guard_of(model.routing.guard)) is not None:
                self._design.guard = guard, Place(number, ("routing", "guard"))

    def _read_links(self) -> list[Link]:
        """Return the valid written links, and leave the resolver of links empty."""
        context, design = self._context, self._design
        self._links.resolve(self._written)
        mistakes = len(context.drafts)
        written = [with_valid_filters(context, self._syntax, link) for link in self._links.take()]
        products = (model.routing.product for _, model in self._written if model.routing is not None)
        product = next(filter(None, products), None)
        written = [with_renaming_order(link, product) for link in written]
        if product is not None and product in FORWARDING and design.guard is None:
            self._default_hops = FORWARDING[product].default_hops
        documents = (context.documents[number] for number, _ in self._written)
        has_lost_entries = any({"links", "brokers"} & (checked.incomplete | checked.lost) for checked in documents)
        has_mistakes = len(written) < len(self._entries) or mistakes < len(context.drafts)
        has_mistakes |= bool(self._brokers.unknown)
        if self._kinds is not None:
            self._lowered = self._kinds.lower(written, is_compared=True)
            design.leaf_nodes = {link.place: link.tail for link in written if link.kind == "leaf"}
            has_mistakes |= self._kinds.has_mistakes
        design.is_valid = not (has_lost_entries or has_mistakes or "brokers" in context.lost)
        design.with_cost = {place for place, entry in self._entries.items() if "cost" in entry.model_fields_set}
        return written

    def _units(self, membership: ClusterMembership, written: Sequence[Link]) -> list[int]:
        """Return the unit of each broker. An internal step is a unit of its own if a written link names it."""
        named = {end for link in written for end in (link.tail, link.head)}
        units = []
        for number, broker in enumerate(self._brokers.declared):
            owner = number if broker.part_of is None or number in named else broker.part_of
            owner = membership.active.get(owner, owner)
            units.append(min((owner, *membership.namesakes.get(owner, ()))))
        return units

    def _directions(self, written: Link) -> Sequence[Link]:
        """Return the one-way links that a written link stands for."""
        lowered = self._lowered.get(written.place)
        return [*directions(written)] if lowered is None else [*map(self._to_any_server, lowered.links)]

    def _to_any_server(self, link: Link) -> Link:
        """Let a leaf link that no file shows move to the other servers of its clusters."""
        if link.kind != "leaf" or self._design.ends_of(link) in self._design.deployed:
            return link
        alternatives = dict(link.alternatives)
        for end in self._namesakes.keys() & {link.tail, link.head}:
            alternatives[end] = tuple(dict.fromkeys((*self._namesakes[end], *alternatives.get(end, ()))))
        return replace(link, alternatives=tuple(sorted(alternatives.items())))

    def _combine(self, written: Sequence[Link]) -> None:
        """Put the added links before the deployed ones, and let scenarios use the names of all written links."""
        by_ends: dict[Ends, list[Link]] = defaultdict(list)
        for link in written:
            for direction in self._directions(link):
                by_ends[self._design.ends_of(direction)].append(direction)
        deployed = {link.id: link for link in self._links.take()}
        added: dict[Place, list[Link]] = defaultdict(list)
        counterparts: dict[Place, list[str]] = defaultdict(list)
        for ends, parallel in by_ends.items():
            for link in parallel:
                addition = self._addition(link, parallel)
                if addition is not None:
                    added[link.place].append(addition)
                if addition is not None and replace(addition, max_hops=link.max_hops) == link:
                    continue
                for other in _counterparts(link, parallel, self._design.deployed.get(ends, ())):
                    counterparts[link.place].append(other.id)
                    deployed[other.id] = _with_measures(deployed[other.id], other, link)
                    # No file shows the limits of an external sender.
                    if link.backlogs and self._design.is_whole and self._design.is_external(link.tail):
                        deployed[other.id] = replace(deployed[other.id], backlogs=link.backlogs)
                    if link.returns and self._design.is_whole and not other.wiring.can_return:
                        # No setting does that, so the verdict assumes that someone moves the link back.
                        deployed[other.id] = replace(deployed[other.id], returns=True)
        deployed = {id_: self._as_one_broker(link) for id_, link in deployed.items()}
        indices = {link.place: self._add(link, added[link.place], deployed) for link in written}
        index_of = {id_: self._links.add(self._over_assumed(link), has_id=True) for id_, link in deployed.items()}
        for link in written:
            lowered = self._lowered.get(link.place)
            place = link.place if lowered is None else lowered.connection
            standing_for = sorted({*indices[place], *(index_of[id_] for id_ in counterparts[place])})
            if lowered is not None or counterparts[place] or len(standing_for) != 1:
                self._links.name(link, self._entries[link.place], standing_for)
            if link.connection is not None:
                self._name_connection(link.connection, standing_for)

    def _as_one_broker(self, link: Link) -> Link:
        """Let a route inside a designed NATS cluster count for no budget. The cluster is one designed broker."""
        design, written = self._design, self._design.brokers.get(link.head)
        if not design.is_whole or written is None or written.name not in self._context.origins.members:
            return link
        if link.wiring.noun == "route":
            return replace(link, wiring=link.wiring._replace(spans=()), has_latency=True)
        return replace(link, wiring=link.wiring._replace(spans=(link.id,))) if link.wiring.entries else link

    def _over_assumed(self, link: Link) -> Link:
        """Let a JetStream source or consumer that crosses an ``assumed`` link fail with that link, and count as it."""
        if not link.wiring.crosses_assumed:
            return link
        design = self._design
        tail, head = design.ends_of(link)
        for written in design.assumed:
            tails, heads = (
                {design.units[end], *design.standbys_of(written, end)} for end in (written.tail, written.head)
            )
            if tail in tails and head in heads and written.wire is not None:
                if link.wiring.is_consumer:
                    filters = filters_of(link, self._syntax)
                    passing = (entry for entry in filters if entry.deny or forwards_all(written, entry.filter))
                    link = replace(link, filters=tuple(passing))
                return replace(link, wiring=link.wiring._replace(needs=(WireNeed(written.wire),), spans=(written.id,)))
        return replace(link, filters=())

    def _name_connection(self, connection: str, indices: Sequence[int]) -> None:
        """Let a written ``connection`` refer to some further links. Without any, the comparison reports its link."""
        names = self._links.names
        names.by_designed_connection.setdefault(connection, []).extend(indices)
        if not indices:
            names.dropped_ids.add(connection)

    def _addition(self, link: Link, parallel: Sequence[Link]) -> Link | None:
        """Record one direction of a written link in the design, and return what it adds to the topology."""
        design = self._design
        ends = design.ends_of(link)
        is_assumed = self._entries[link.place].assumed
        if design.is_whole:
            if ends in design.deployed:
                # The deployed links need a designed one to be compared with.
                adds_path = is_assumed and not all(self._entries[other.place].assumed for other in parallel)
            else:
                adds_path = is_assumed or design.is_external(link.tail) or design.is_external(link.head)
            if not adds_path:
                design.designed.setdefault(ends, []).append(link)
            if not (adds_path or is_assumed):
                return None
        addition = added_by(link, design, self._syntax)
        if addition is None:
            return None
        if is_assumed or not design.read.issuperset((link.tail, link.head)):
            design.assumed.append(link)
        else:
            design.unconfirmed.append(link)
        if design.is_whole and addition.max_hops is None and addition.counter is None and not addition.unguarded:
            return replace(addition, max_hops=self._default_hops)
        return addition

    def _add(self, written: Link, additions: Sequence[Link], deployed: Mapping[str, Link]) -> list[int]:
        """Add what remains of a written link to the topology, and return the indices."""
        if not additions:
            return []
        if additions == [*directions(written)]:
            additions = [written]
        elif len(additions) > 1 and written.place not in self._lowered:
            additions = [replace(link, connection=link.connection or link.id) for link in additions]
        if any(link.id in deployed for link in additions):  # The facts of the configuration are stored by id.
            additions = [replace(link, id=f"{link.id} (written)") for link in additions]
        return [self._links.add(link, has_id=bool(self._entries[written.place].id)) for link in additions]


def designed_clusters(
    context: ResolutionContext, clusters: Sequence[Cluster], written: int
) -> dict[str, Sequence[str]]:
    """Return the servers of each cluster that the first `written` documents declare as one broker."""
    designed = {name for number, model in context.models if number < written for name in model.brokers or ()}
    deployed = {name for number, model in context.models if number >= written for name in model.brokers or ()}
    names = designed - deployed
    return {name: servers for name, servers in servers_by_cluster(clusters).items() if name in names}


def required_clusters(
    context: ResolutionContext, clusters: Sequence[Cluster], written: int
) -> dict[str, Sequence[str]]:
    """Return the servers of each cluster that the first `written` documents name, if they are no design."""
    names = written_names(context.documents[:written])
    names.update(name for number, model in context.models if number < written for name in model.brokers or ())
    return {name: servers for name, servers in servers_by_cluster(clusters).items() if name in names}


def as_designed(context: ResolutionContext, clusters: Sequence[Cluster]) -> Iterator[Cluster]:
    """Yield the deployed clusters with what a design says of those that it declares.

    Their clients move between the servers, if these tell a client of each other. The design may accept their loss.
    """
    failures = [model.failures for _, model in context.models if model.failures]
    unprotected = {name for section in failures for name in section.unprotected or ()}
    without_zone = _without_zone(context)
    for cluster in clusters:
        if cluster.name in context.origins.members:
            is_shared = cluster.has_shared_address or bool(cluster.advertises_to)
            yield cluster._replace(has_shared_address=is_shared, is_unprotected=cluster.name in unprotected)
        elif cluster.name in without_zone and (len(cluster.members) == 1 or cluster.placement is not None):
            yield cluster._replace(is_outside_zones=True)
        else:
            yield cluster


def _without_zone(context: ResolutionContext) -> set[str]:
    """Return the single brokers that have no ``zone``, if the design gives one to any other broker."""
    members = context.origins.members
    entries = [item for _, model in context.models if model.design for item in (model.brokers or {}).items()]
    zoned = {name for name, entry in entries if entry and entry.zone}
    if not zoned and not any(member.entry.zone for own in members.values() for member in own):
        return set()
    return {name for name, _ in entries}.difference(zoned, members)


def _counterparts(written: Link, parallel: Sequence[Link], deployed: Sequence[Link]) -> Sequence[Link]:
    """Return the `deployed` links that one of the `parallel` written links stands for. If in doubt, return all."""
    if len(parallel) == 1:
        return deployed
    if namesakes := [link for link in deployed if link.id == written.id]:
        return namesakes
    if len(parallel) == len(deployed):
        counterpart = sorted(deployed, key=_signature)[sorted(parallel, key=_signature).index(written)]
        if _signature(counterpart) == _signature(written):
            return [counterpart]
    return deployed


def _signature(link: Link) -> tuple[float, list[str]]:
    return link.cost, sorted(entry.filter for entry in link.filters or ())


def _with_measures(deployed: Link, direction: Link, written: Link) -> Link:
    """Give one `direction` of a deployed link the written latency and availability. Of several, the worst counts."""
    if written.availability is not None:
        known = 1.0 if deployed.availability is None else deployed.availability
        deployed = replace(deployed, availability=min(written.availability, known))
    if not (written.has_latency or written.latency_ms):
        return deployed
    forth, back = deployed.latency_ms, deployed.latency_ms_back or 0.0
    if direction.tail == deployed.tail:
        forth = max(forth, written.latency_ms)
    else:
        back = max(back, written.latency_ms)
    return replace(
        deployed, latency_ms=forth, latency_ms_back=None if deployed.one_way else back, has_latency=written.has_latency
    )


def added_by(written: Link, design: Design, syntax: Syntax) -> Link | None:
    """Return a one-way link without the topics that the files already forward, or None if that leaves nothing."""
    parallel = design.deployed.get(design.ends_of(written), ())
    lists = [filters_of(deployed, syntax) for deployed in parallel if _reaches_as_far(deployed, written, design)]
    if not lists:
        return written
    remaining = [*filters_of(written, syntax)]
    for entries in lists:
        remaining = [rest for entry in remaining for rest in _not_passed(entry, entries, remaining, syntax)]
    if all(entry.deny for entry in remaining):
        return None
    passed = [entry for entries in lists for entry in takewhile(lambda entry: not entry.deny, entries)]
    return replace(written, filters=(*_denials(passed, remaining, syntax), *remaining))


def _not_passed(
    entry: LinkFilter, deployed: Sequence[LinkFilter], written: Sequence[LinkFilter], syntax: Syntax
) -> list[LinkFilter]:
    """Return the parts of one of the `written` filters that the filters of a `deployed` link do not pass."""
    if entry.deny:
        return [entry]
    blocked: list[LinkFilter] = []
    for other in deployed:
        if not other.deny and _includes(other, entry, syntax):
            return blocked
        if not other.deny or any(own.deny and _covers(own, other, syntax) for own in written):
            continue
        if _covers(other, entry, syntax):
            break
        if _covers(entry, other, syntax):
            blocked.append(entry._replace(filter=other.filter, syntax=other.syntax))
    return [entry]


def _denials(passed: Sequence[LinkFilter], remaining: Sequence[LinkFilter], syntax: Syntax) -> list[LinkFilter]:
    """Return filters that block the `passed` topics within the wider `remaining` filters."""
    denials = {}
    for entry in remaining:
        for other in passed:
            if not entry.deny and _includes(entry, other, syntax):
                denials[other.filter] = LinkFilter(entry.place, other.filter, deny=True, syntax=other.syntax)
    return [*denials.values()]


def _reaches_as_far(deployed: Link, written: Link, design: Design) -> bool:
    """Return whether a deployed link has the cost, hop limit and standbys that a written one states."""
    if written.place in design.with_cost and written.cost != deployed.cost:
        return False
    if written.max_hops is not None and deployed.max_hops is not None and written.max_hops > deployed.max_hops:
        return False
    ends = (written.tail, deployed.tail), (written.head, deployed.head)
    return all({*design.standbys_of(written, own)} <= {*design.standbys_of(deployed, other)} for own, other in ends)


def _includes(wide: LinkFilter, narrow: LinkFilter, syntax: Syntax) -> bool:
    """Return whether a filter matches all topics of another, and gives them the same names."""
    has_same_names = (wide.strip, wide.add, wide.to) == (narrow.strip, narrow.add, narrow.to)
    return has_same_names and _covers(wide, narrow, syntax)


def _covers(wide: LinkFilter, narrow: LinkFilter, syntax: Syntax) -> bool:
    own_syntax = wide.syntax or syntax
    return covers(wide.filter, translated(narrow.filter, narrow.syntax or syntax, own_syntax), own_syntax)

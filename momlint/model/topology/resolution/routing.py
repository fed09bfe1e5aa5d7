"""Resolves the routing protocol, the product, the uplinks, the reaction to failures and the failover targets.

A ``routing.product`` that does not fit the topology gets MOM206.
"""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import replace
from itertools import groupby
from typing import TYPE_CHECKING, Literal

from momlint.base.phrasing import phrase
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.forwarding import FORWARDING, forwarding_of, is_deployed, is_router
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import MAX_RELATED, ResolutionContext
from momlint.model.topology.resolved import Link, Topology
from momlint.model.topology.takeover import FailoverTargets
from momlint.model.topology.validation.validate import Path

if TYPE_CHECKING:
    from momlint.model.topology.model import BrokerEntry, RoutingEntry


def resolve_protocol(context: ResolutionContext) -> Literal["shortest-path", "tables", "relay"]:
    """Return the routing protocol."""
    protocol: Literal["shortest-path", "tables", "relay"] | None = None
    protocol_place: Place | None = None
    for number, model in context.models:
        routing = model.routing
        if routing is None:
            continue
        if "routing.protocol" in context.documents[number].order:
            place = Place(number, ("routing", "protocol"), "key")
            if protocol_place is None:
                protocol, protocol_place = routing.protocol, place
            else:
                context.report_duplicate("`routing.protocol`", place, protocol_place)
    return protocol or "shortest-path"


def resolve_product(context: ResolutionContext, topology: Topology, deployed: Collection[str], written: int) -> None:
    """Set the product and the uplinks of a topology.

    `deployed` holds the products of the configuration files. The documents from number `written` on come from those.
    """
    for place, routing in _stating(context, "product", written):
        product = topology.product = str(routing.product)
        topology.uplinks = FORWARDING[product].uplinks
        if place.document < written < len(context.documents):
            topology.syntax = FORWARDING[product].syntax  # The files of routers state none. Any stated one comes later.
        if deployed and topology.links and not is_deployed(product, deployed) and place.document < written:
            message = phrase("product-not-deployed", product=product)
            context.drafts.append(Draft("MOM206", place, message, "correct or remove `product`"))
        elif not deployed and not context.is_routing_unread() and not _has_protocol(product, topology):
            help_ = "remove `protocol`, because `product` supplies it"
            context.drafts.append(Draft("MOM206", place, _other_protocol(product, topology), help_))
    for _, routing in _stating(context, "uplinks", written):
        topology.uplinks = routing.uplinks or topology.uplinks
    if not deployed and not context.is_routing_unread():
        _report_kinds(context, topology)


def resolve_reaction(context: ResolutionContext) -> tuple[Literal["heal", "keep"] | None, Literal["keep", "withdraw"]]:
    """Return the values of ``routing.after_failure`` and ``routing.static_rows``."""
    after: Literal["heal", "keep"] | None = None
    rows: Literal["keep", "withdraw"] = "keep"
    first: dict[str, Place] = {}
    for number, model in context.models:
        for name in ("after_failure", "static_rows"):
            if model.routing is None or f"routing.{name}" not in context.documents[number].order:
                continue
            place = Place(number, ("routing", name), "key")
            if first.setdefault(name, place) is not place:
                context.report_duplicate(f"`routing.{name}`", place, first[name])
            elif name == "after_failure":
                after = model.routing.after_failure
            else:
                rows = model.routing.static_rows
    return after, rows


def resolve_takeover(
    context: ResolutionContext, brokers: BrokerResolver
) -> tuple[dict[int, FailoverTargets], dict[int, Place]]:
    """Resolve each broker's failover targets, and report unknown or repeated brokers.

    Return the targets, and the locations of their declarations.
    """
    takeover: dict[int, FailoverTargets] = {}
    places: dict[int, Place] = {}
    for number, model in context.models:
        for failed, entry in ((model.failures.takeover if model.failures else None) or {}).items():
            path = ("failures", "takeover", failed)
            failed_broker = brokers.look_up(failed, number, path, "key")
            if isinstance(entry, str | list):
                targets = FailoverTargets.shared(*_resolve_targets(context, brokers, number, path, entry))
            else:
                targets = FailoverTargets(
                    _resolve_targets(context, brokers, number, (*path, "publishers"), entry.publishers),
                    _resolve_targets(context, brokers, number, (*path, "subscribers"), entry.subscribers),
                )
            if failed_broker is None or not targets.publishers or not targets.subscribers:
                context.incomplete.add("failures.takeover")
            elif failed_broker in places:
                context.report_duplicate(
                    f"the takeover of broker `{failed}`",
                    Place(number, path, "key"),
                    places[failed_broker]._replace(part="key"),
                )
            else:
                for server in brokers.with_servers(failed, failed_broker):
                    takeover[server] = targets
                    places[server] = Place(number, path)
    return takeover, places


def _resolve_targets(
    context: ResolutionContext, brokers: BrokerResolver, document: int, path: Path, names: str | list[str]
) -> tuple[int, ...]:
    """Resolve the failover targets at `path` to distinct brokers. An unknown one makes the section incomplete."""
    if isinstance(names, str):
        targets = [brokers.look_up(names, document, path, "value")]
    else:
        targets = [
            brokers.look_up(name, document, (*path, context.source_index(document, path, position)), "value")
            for position, name in enumerate(names)
        ]
    if None in targets:
        context.incomplete.add("failures.takeover")
    servers: list[int] = []
    for name, target in zip([names] if isinstance(names, str) else names, targets, strict=True):
        servers += () if target is None else brokers.with_servers(name, target)
    return tuple(dict.fromkeys(servers))


def apply_product(context: ResolutionContext, topology: Topology, *, has_files: bool) -> None:
    """Apply the product's facts to the resolved brokers and links. The readers split the links of any files."""
    if topology.product is None or not _has_protocol(topology.product, topology):
        return
    forwarding = topology.forwarding
    if forwarding.max_transit_brokers is not None:
        _report_too_many_routers(context, topology, forwarding.max_transit_brokers)
    if not forwarding.has_edge_links:
        _report_edge_links(context, topology)
    if not has_files:
        topology.links = [with_renaming_order(link, topology.product) for link in topology.links]
    if forwarding.has_default_exchange and topology.syntax == forwarding.syntax and not has_files:
        from momlint.model.topology.resolution.competing_readers import report_competing_readers

        report_competing_readers(context, topology)
    if forwarding.copies_per_filter_since is not None and not (has_files or topology.partial_topics):
        from momlint.model.topology.resolution.filter_copies import add_copies

        add_copies(context, topology, forwarding.copies_per_filter_since)


def with_renaming_order(link: Link, product: str | None) -> Link:
    """Return a written link with its filters in the order in which a product applies them. No ``deny`` moves."""
    if not forwarding_of(product).prefers_renaming or len(link.filters or ()) < 2:
        return link
    ordered = []
    for _, entries in groupby(link.filters or (), key=lambda entry: entry.deny):
        ordered += sorted(entries, key=lambda entry: not (entry.strip or entry.add or entry.to))
    return replace(link, filters=tuple(ordered))


def _report_edge_links(context: ResolutionContext, topology: Topology) -> None:
    """Report each written entry that links two brokers without transit."""
    drafts: dict[Place, Draft] = {}
    for link in topology.links:
        tail, head = topology.brokers[link.tail], topology.brokers[link.head]
        if not (tail.transit or head.transit):
            message = phrase("clients-cannot-link", product=topology.product, first=tail.id, second=head.id)
            help_ = "link each client to a router instead, or run one of them as a router, without `transit: false`"
            drafts.setdefault(context.origins.written(link.place), Draft("MOM206", link.place, message, help_))
    context.drafts += drafts.values()


def _report_too_many_routers(context: ResolutionContext, topology: Topology, limit: int) -> None:
    """Report each network that has more than `limit` brokers with transit."""
    hubs = {number for number, broker in enumerate(topology.brokers) if broker.transit}
    # Input that was not read may have made some of them edges.
    if len(hubs) <= limit or not context.incomplete.isdisjoint(("brokers", "links")):
        return
    from momlint.base.components import connected

    pairs = [(link.tail, link.head) for link in topology.links if link.tail in hubs and link.head in hubs]
    for network in connected(hubs, pairs):
        if len(network) > limit:
            message = phrase("too-many-routers", product=topology.product, limit=limit, count=f"{len(network):,}")
            help_ = "make the routers that only serve their own clients edge routers (`transit: false`)"
            place = topology.brokers[network[limit]].place.key
            context.drafts.append(Draft("MOM206", place, message, help_, label="exceeds the limit"))


def _stating(context: ResolutionContext, key: str, written: int) -> list[tuple[Place, RoutingEntry]]:
    """Return the ``routing`` sections that have a key, each with the key's place. Report and omit a repeated one."""
    sections: list[tuple[Place, RoutingEntry]] = []
    for number, model in context.models:
        if model.routing is None or getattr(model.routing, key) is None:
            continue
        place = Place(number, ("routing", key))
        if sections and number < written:
            context.report_duplicate(f"`routing.{key}`", place.key, sections[0][0].key)
        else:
            sections.append((place, model.routing))
    return sections


def _has_protocol(product: str, topology: Topology) -> bool:
    return is_router(product) == (topology.protocol != "relay")


def _other_protocol(product: str, topology: Topology) -> str:
    if is_router(product):
        return phrase("product-does-not-relay", product=product)
    return phrase("product-does-not-route", product=product, protocol=topology.protocol)


def _contradicts(entry: BrokerEntry, topology: Topology) -> bool:
    """Return whether the ``kind`` of a broker without configuration forwards otherwise than the topology says."""
    if entry.kind is None or entry.config or entry.external:
        return False
    if not _has_protocol(entry.kind, topology):
        return True
    if topology.product is None or entry.kind not in FORWARDING or entry.guard is not None:
        return False
    return FORWARDING[entry.kind].guard != topology.forwarding.guard


def _report_kinds(context: ResolutionContext, topology: Topology) -> None:
    """Warn once of each ``kind`` that contradicts the topology. Released files have such brokers, and pass."""
    uses: dict[str, list[Place]] = {}
    for number, model in context.models:
        for name, entry in (model.brokers or {}).items():
            if entry is None or entry.kind is None:
                continue
            place = Place(number, ("brokers", name, "kind"))
            if entry.kind == topology.product:
                context.judged_kinds.add(place)
            elif _contradicts(entry, topology):
                uses.setdefault(entry.kind, []).append(place)
    for kind, places in uses.items():
        first, *others = context.distinct(places)
        message, help_ = _other_protocol(kind, topology), f"set `routing: {{product: {kind}}}`"
        if _has_protocol(kind, topology):
            message = phrase("kind-of-other-product", kind=kind, product=topology.product)
            help_ = "correct `kind` or `product`, or give this broker its own `guard`"
        elif kind not in FORWARDING:
            help_ = f"set `routing: {{protocol: relay}}` and a `guard`, because `product` does not cover `{kind}`"
        elif topology.product is None and "routing.protocol" in context.section_places:
            help_ += " in place of `protocol`"
        related = [RelatedDraft(place, "also used here") for place in others[:MAX_RELATED]]
        context.drafts.append(Draft("MOM206", first, message, help_, related=related, warned=True))
        context.judged_kinds.update(places)

"""Checks the ``kind`` of each written link, and replaces the link with those that the product's own files would give.

For example, ``{between: [van, hub-1], kind: leaf}`` becomes a link in each direction, with the other servers of the
hub's cluster as standbys. The product's linker decides that (see `momlint.model.network.designed_links`). Each
resulting link keeps the place, the latency and the availability of the written one.

The kind must fit the topology's product, and the link's other keys must fit the kind. NATS servers turn a chain of
routes and gateways into a full mesh, so `oversized_mesh` limits the links that they discover.
"""

from __future__ import annotations

import itertools
from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property
from math import isqrt
from typing import TYPE_CHECKING, Final, NamedTuple, TypeAlias

from momlint.base.components import connected
from momlint.base.phrasing import listed, phrase, reason_of
from momlint.base.rule_files import traits_of
from momlint.findings import Draft, Place, Problem, RelatedDraft, Span
from momlint.model.facts.choices import Choice, ChoiceCause
from momlint.model.facts.forwarding import FORWARDING, LINK_KINDS, LinkKind, is_deployed, kind_of, takes_key
from momlint.model.facts.links import LinkSelector, Variant
from momlint.model.facts.syntaxes import Syntax
from momlint.model.network.designed_links import DesignedLink, is_implied, link_number
from momlint.model.network.protocols import translated
from momlint.model.topology.configuration import DesignedNetwork
from momlint.model.topology.covering import TopicIndex, covers
from momlint.model.topology.design import filters_of
from momlint.model.topology.filter_mistakes import fitting_forms, matches_no_mirrored_topic
from momlint.model.topology.resolution.bridged import with_valid_filters
from momlint.model.topology.resolution.brokers import BrokerResolver, guard_of
from momlint.model.topology.resolution.context import MAX_RELATED, ResolutionContext
from momlint.model.topology.resolution.links import LinkFacts, Links
from momlint.model.topology.resolved import NOWHERE, Broker, Guard, Link, LinkFilter
from momlint.model.topology.sections.protocol_keys import BRIDGED_KEYS
from momlint.model.topology.short_forms.expansion import MAX_ENTRIES
from momlint.model.topology.validation.guessed_keys import SEVERAL_PRODUCTS
from momlint.model.topology.validation.validate import changed, check_document

if TYPE_CHECKING:
    from momlint.model.network.lowering import Lowered
    from momlint.model.network.model import Route
    from momlint.model.topology.configuration import LinkDesign
    from momlint.model.topology.model import LinkEntry


#: Returns the file and the span of a place, and the aliases that lead to it.
Locate: TypeAlias = Callable[[Place], tuple[str, Span, tuple[Span, ...]]]

#: The keys with which a written link overrides what its product does.
_OVERRIDES: Final = frozenset({"durable", "returns"})
#: The advice in the terms of a design, for the reasons whose own advice names the settings of a product.
_ADVICE: Final = {
    "leaf-cycle": (
        "leaf connections must form a tree: join the hubs of one cluster with `kind: route`, list a standby hub under "
        "`alternatives`, or remove a leaf link"
    ),
    "supercluster-loop": "let the hub dial one of the clusters, or remove the gateways between them",
    "leaf-keeps-subscriptions": "swap the ends of this link, because the first end dials and is the leaf node",
    "shuffled-urls": "link the leaf node to its first hub only, and list the others under `alternatives`",
    "two-hubs": "check that the first end of each leaf link is the leaf node",
    "invalid-topic-prefix": "name the cluster with letters, digits, `.`, `_` and `-`",
}

#: What a link of any kind can use in place of a key that its kind does not take.
_INSTEAD: Final = {
    "connection": "remove `connection`, and name the link with `id`",
    "syntax": f"remove `syntax`; {SEVERAL_PRODUCTS}",
}
#: The same for single kinds.
_INSTEAD_FOR_KIND: Final = {
    ("shovel", "max_hops"): "remove `max_hops`, or write `kind: federation`: a shovel has no loop prevention",
    ("shovel", "unguarded"): "remove `unguarded`, because `kind: shovel` implies it",
    ("federation", "unguarded"): "remove `unguarded`, or write `kind: shovel`",
}

#: The most servers that routes and gateways may join, if the file does not link each pair of them. A larger mesh
#: has more one-way links than a file may expand to.
MAX_SERVERS: Final = isqrt(MAX_ENTRIES)
_MESH_KINDS: Final = ("route", "gateway")


@dataclass(slots=True)
class LoweredLink:
    """What a written link becomes. `links` have one direction each.

    Several written links can be one connection. The one at the place `connection` then has all its `links`.
    """

    connection: Place
    links: list[Link] = field(default_factory=list)


class KindLowering:
    """Lowers the links of one topology.

    Afterwards, `guard` is the product's loop prevention, and `designed` has its network.
    """

    def __init__(
        self,
        context: ResolutionContext,
        brokers: BrokerResolver,
        links: Links,
        check: KindCheck,
        link_design: LinkDesign,
        locate: Locate,
    ) -> None:
        self._context = context
        self._brokers = brokers
        self._links = links
        self._check = check
        self._link_design = link_design
        self._locate = locate
        self.guard: Guard | None = None
        #: The links that the product is lowering, by their `DesignedLink.number`.
        self._written: Sequence[Link] = ()
        self.designed: DesignedNetwork | None = None
        self.has_mistakes = False
        self._causes: dict[ChoiceCause, ChoiceCause] = {}

    def replace_links(self) -> None:
        """Lower the links of a topology that has no configuration files."""
        links, entries = self._links, self._check.entries
        written = links.take()
        lowered = self.lower(written, is_compared=False)
        parts = [part.links for part in lowered.values()]
        if not share_queues(self._context, parts, self._syntax, self._brokers.declared):
            self._lose_links()
        indices: dict[Place, list[int]] = {}
        for link in written:
            if link.place in lowered:
                carrying = map(self._without_skipped_topics, lowered[link.place].links)
                added = [(links.add(part, has_id=False), part) for part in carrying]
                # A discovered link only has the place of a written one.
                indices[link.place] = [index for index, part in added if not part.wiring.is_discovered]
            else:
                links.add(link, has_id=bool(entries[link.place].id))
        for link in written:
            if link.place in lowered:
                links.name(link, entries[link.place], indices[lowered[link.place].connection])

    def _without_skipped_topics(self, link: Link) -> Link:
        """Deny the topics that the kind of a link never carries, if an entry of ``topics`` names one."""
        kind = self._check.kind_of(link)
        if kind is None or kind.skipped_prefix not in self._named_prefixes:
            return link
        skipped = kind.skipped_filter
        advice = "add a link with `kind: shovel` for this topic, or publish it to a named exchange"
        selector = LinkSelector(f"{kind.noun} never carries `{skipped}`", advice, None, frozenset({skipped}))
        filters = (LinkFilter(link.place, "#"),) if link.filters is None else link.filters
        return replace(link, filters=(LinkFilter(link.place, skipped, deny=True), *filters), selector=selector)

    @cached_property
    def _named_prefixes(self) -> set[str]:
        """The values of `LinkKind.skipped_prefix` with which the topic of an entry begins."""
        prefixes = {kind.skipped_prefix for kind in LINK_KINDS.values() if kind.skipped_prefix}
        named: set[str] = set()
        for _, model in self._context.models:
            for key, entry in (model.topics or {}).items():
                topic = (entry and entry.topic) or key
                named.update(prefix for prefix in prefixes if topic.startswith(prefix))
        return named

    def lower(self, written: Sequence[Link], *, is_compared: bool) -> dict[Place, LoweredLink]:
        """Return what each of the `written` links with a kind becomes. A link with a mistake becomes nothing.

        If the result `is_compared` with deployed links, it omits the short cuts for paths of several links.
        """
        with_kind = [link for link in written if self._check.kind_of(link) is not None]
        lowered = {link.place: LoweredLink(link.place) for link in with_kind}
        by_product: dict[str, list[Link]] = {}
        for link in self._check.valid_links(with_kind):
            kind = self._check.kind_of(link)
            assert kind is not None
            by_product.setdefault(kind.product, []).append(link)
        if (oversized := oversized_mesh(by_product.get("nats", ()))) is not None:
            self._context.drafts.append(oversized)
            del by_product["nats"]
        if sum(map(len, by_product.values())) < len(with_kind):
            self._lose_links()
        for product, links in by_product.items():
            self._written = [with_valid_filters(self._context, self._syntax(product), link) for link in links]
            designed = [self._designed(number, product) for number in range(len(links))]
            joined = self._link_design(product, designed, self._check.documents)
            self.designed = DesignedNetwork(joined.network, self._report(joined.problems))
            for route, link in self._links_of(joined):
                if not is_compared:
                    self._add(route, link, lowered)
                elif not route.is_shortcut:
                    self._add(route, self._as_stated(route, link), lowered)
        return lowered

    def _as_stated(self, route: Route, link: Link) -> Link:
        """Remove what the design does not state, such as a hop limit, learnt standbys and a discovered link's kind."""
        listed = {self._brokers.index[address.host] for address in route.addresses()}
        alternatives = []
        for end, standbys in link.alternatives:
            if stated := tuple(standby for standby in standbys if standby in listed):
                alternatives.append((end, stated))
        written = self._written[link_number(route.at.span)]
        written_kind = self._check.kind_of(written)
        entry = self._check.entries[link.place]
        # No file may show such a link, and it then counts as it is designed.
        may_be_unshown = entry.assumed or any(self._brokers.declared[end].external for end in (link.tail, link.head))
        if written_kind is not None and written_kind.keeps_filters:
            alternatives = [*written.alternatives]
        elif may_be_unshown:
            alternatives = [*link.alternatives]
        kind = None if is_implied(route.at) else link.kind
        durable = link.durable if may_be_unshown else entry.durable
        return replace(link, kind=kind, max_hops=entry.max_hops, durable=durable, alternatives=tuple(alternatives))

    def _lose_links(self) -> None:
        self.has_mistakes = True
        self._context.incomplete.add("links")

    def _syntax(self, product: str) -> Syntax:
        """Return the syntax of the written filters."""
        for number, model in self._context.models:
            if model.routing is not None and "routing.syntax" in self._context.documents[number].order:
                return model.routing.syntax
        return FORWARDING[product].syntax

    def _designed(self, number: int, product: str) -> DesignedLink:
        link, brokers = self._written[number], self._brokers.declared
        allowed, denied = [], []
        for entry in link.filters or ():
            text = translated(entry.filter, self._syntax(product), FORWARDING[product].syntax)
            if entry.deny:
                denied.append(text)
            else:
                allowed.append(text)
        return DesignedLink(
            number=number,
            kind=self._check.entries[link.place].kind,
            tail=brokers[link.tail].id,
            head=brokers[link.head].id,
            one_way=link.one_way,
            standbys=tuple(brokers[standby].id for standby in dict(link.alternatives).get(link.head, ())),
            allowed=None if link.filters is None else tuple(allowed),
            denied=tuple(denied),
            max_hops=self._hop_limit(link),
        )

    def _hop_limit(self, link: Link) -> int | None:
        """Return the hop limit that a written link states, itself or through the ``guard`` of the topology."""
        guards = (model.routing.guard for _, model in self._context.models if model.routing is not None)
        limits = [link.max_hops, *(guard.hops for guard in guards if guard is not None)]
        return next((limit for limit in limits if limit is not None), None)

    def _links_of(self, lowered: Lowered) -> Iterator[tuple[Route, Link]]:
        """Yield each route of a network with its link."""
        name_of, index = lowered.network.peers.name_of, self._brokers.index
        routes = {f"{name_of(link.owner)}.{link.route.id}": link.route for link in lowered.network.all_links()}
        resolver = Links(self._context, self._brokers, LinkFacts.of(lowered))
        of_wires = self._written_wires(routes.values())
        for entry in self._entries_of(lowered):
            route = routes[entry.id]
            written = self._written[link_number(route.at.span)]
            own_entry = self._check.entries[written.place]
            if route.durability.state == "kept":  # For any other state, the network gives the reason too.
                entry.durable = True
            overrides = {key: getattr(own_entry, key) for key in own_entry.model_fields_set & _OVERRIDES}
            backlogs = written.backlogs
            if is_implied(route.at) and route.wiring.wire is not None:  # It only has the place of the written link.
                of_wire = of_wires.get(route.wiring.wire)
                overrides["durable"] = None if of_wire is None else of_wire.durable
                backlogs = () if of_wire is None else of_wire.backlogs
            stated = changed(entry, kind=route.kind, **overrides)
            # At the written place, the lists of the entry would get the positions of the written lists.
            link = resolver.link_of(stated, NOWHERE, index[entry.source], index[entry.target])
            yield route, replace(link, place=written.place, backlogs=backlogs)

    def _written_wires(self, routes: Iterable[Route]) -> dict[str, Link]:
        """Return the written link that stands for each wire. A gateway joins all servers of its ends."""
        stated = {}
        for route in routes:
            if route.wiring.wire is not None and not is_implied(route.at):
                stated[route.wiring.wire] = self._written[link_number(route.at.span)]
        return stated

    def _entries_of(self, lowered: Lowered) -> Iterator[LinkEntry]:
        """Yield the links of a network's documents, and keep its loop prevention."""
        for source in lowered.sources:
            root = source.documents[0].root
            assert root is not None
            model = check_document(root, 0, included=True).model
            assert model is not None
            if model.routing is not None:
                self.guard = guard_of(model.routing.guard)
            yield from model.links or ()

    def _add(self, route: Route, link: Link, lowered: Mapping[Place, LoweredLink]) -> None:
        """Add the link of a route to its written link, in the terms of the design."""
        written = self._written[link_number(route.at.span)]
        parts = [written]
        if not route.is_shortcut:
            parts += (self._written[link_number(address.at.span)] for address in route.addresses())
        for part in parts:
            lowered[part.place].connection = written.place
        if any(map(_has_measures, parts)) and not is_implied(route.at):
            link = _with_measures(link, parts, self._brokers.declared)
        choice = link.choice and link.choice._replace(causes=tuple(map(self._cause, link.choice.causes)))
        if link.connection is None:  # No connection joins the directions, so each is a link like a written one.
            link = replace(link, id=written.id if written.one_way else route.id)
        else:
            link = replace(link, written_id=route.wiring.wire if is_implied(route.at) else written.id)
        kind = self._check.kind_of(written)
        if kind is not None and kind.keeps_filters:
            lowered[written.place].links.append(self._with_written_keys(link, written))
            return
        link = replace(
            link,
            filters=link.filters and _located(link.filters, written),
            choice=choice,
            address_choices=tuple(pick._replace(cause=self._cause(pick.cause)) for pick in link.address_choices),
        )
        lowered[written.place].links.append(link)

    def _with_written_keys(self, link: Link, written: Link) -> Link:
        """Give a link the keys that its product leaves to the design. The sender's ``guard`` may limit its hops."""
        guard = self._brokers.declared[link.tail].guard
        if written.max_hops is None and link.max_hops is not None and guard is not None and guard.hops is not None:
            link = replace(link, max_hops=guard.hops)
        return replace(
            link,
            filters=written.filters,
            choice=written.choice,
            deduplicated=written.deduplicated,
            alternatives=written.alternatives,
        )

    def _cause(self, cause: ChoiceCause) -> ChoiceCause:
        """Return the cause of a choice at its written link. The links of one connection share the result."""
        if cause not in self._causes:
            location = cause.location and self._locate(self._place(cause.location[1]))[:2]
            advice = _ADVICE.get(reason_of(cause.reason), cause.advice)
            self._causes[cause] = cause._replace(location=location, advice=advice)
        return self._causes[cause]

    def _place(self, span: Span) -> Place:
        return self._written[link_number(span)].place

    def _report(self, problems: Sequence[Problem]) -> dict[tuple[str, Span], list[Problem]]:
        """Report the faults that the product has found, once for each written entry. See `DesignedNetwork.faults`."""
        by_entry: dict[tuple[str, Place], list[Problem]] = {}
        for problem in problems:
            entry = self._context.origins.written(self._place(problem.span))
            by_entry.setdefault((reason_of(problem.message), entry), []).append(problem)
        faults: dict[tuple[str, Span], list[Problem]] = {}
        for (reason, _), alike in by_entry.items():
            first, place = alike[0], self._place(alike[0].span)
            related = [RelatedDraft(self._place(other.span), other.message) for other in first.related]
            help_ = _ADVICE.get(reason, first.help)
            self._context.drafts.append(
                Draft(first.code, place, first.message, help_, related=related, label=first.label)
            )
            faults.setdefault(self._locate(place)[:2], []).extend(alike)
            self.has_mistakes = True
            if traits_of(first.code).prevents_link:
                self._lose_links()
        return faults


class KindCheck:
    """Finds the written links whose behaviour a product decides. The first `written` documents are written."""

    def __init__(self, context: ResolutionContext, written: int, deployed: Collection[str]) -> None:
        self._context = context
        self._deployed = deployed
        self._mistakes: dict[_Mistake, list[Place]] = defaultdict(list)
        self.documents = context.documents[:written]
        self.entries: dict[Place, LinkEntry] = {}
        self._product: str | None = None
        for number, model in context.models:
            if number >= written:
                break
            if self._product is None and model.routing is not None:
                self._product = model.routing.product
            for index, entry in context.indexed(number, ("links",), model.links or ()):
                self.entries[Place(number, ("links", index))] = entry

    def kind_of(self, link: Link) -> LinkKind | None:
        """Return the kind of a link, or None if the link behaves as its own keys say."""
        return kind_of(link.kind, self._product)

    def valid_links(self, links: Sequence[Link]) -> list[Link]:
        """Return those of some links with a kind that have no mistake, and report the others."""
        valid = []
        for link in links:
            mistakes = [*self._mistakes_of(link)]
            for place, mistake in mistakes:
                self._mistakes[mistake].append(place)
            if not mistakes:
                valid.append(link)
        # An invalid `routing` has its own finding, and may name the right product.
        if self._product is None and not self._deployed and self._context.is_routing_unread():
            return []
        for (code, message, help_), places in self._mistakes.items():
            first, *others = self._context.distinct(places)
            related = [RelatedDraft(place, "also used here") for place in others[:MAX_RELATED]]
            self._context.drafts.append(Draft(code, first, message, help_, related=related))
            self._context.lacks_product |= code == "MOM206"
        return valid

    def _mistakes_of(self, link: Link) -> Iterator[tuple[Place, _Mistake]]:
        kind, entry = self.kind_of(link), self.entries[link.place]
        assert kind is not None
        if (mismatch := self._other_product(kind)) is not None:
            yield link.place.below("kind")._replace(part="value"), mismatch
            return
        if kind.is_two_way and link.one_way:
            help_ = "write `between`" + (", with the server that dials first" if link.kind == "leaf" else "")
            yield link.place.below("from").key, _Mistake("MOM102", phrase("kind-is-two-way", noun=kind.noun), help_)
        for key in BRIDGED_KEYS["links"]:
            is_stated = key in entry.model_fields_set and getattr(entry, key) is not None
            if is_stated and key != "kind" and not takes_key(link.kind, self._product, key):
                message = phrase("kind-lacks-key", noun=kind.noun, key=key)
                help_ = _INSTEAD_FOR_KIND.get((link.kind or "", key)) or _INSTEAD.get(key, f"remove `{key}`")
                yield link.place.below(key).key, _Mistake("MOM102", message, help_)
        if "topics" in kind.keys and not kind.keeps_filters:
            yield from _filter_mistakes(link, kind)
        if kind.dialler == "tail" and link.tail in dict(link.alternatives):
            help_ = "give standbys to the second end, or swap the ends, because the first end dials"
            yield link.place.below("alternatives").key, _Mistake("MOM102", phrase("kind-dialler-has-standby"), help_)
        receivers = {link.head} if link.one_way else {link.tail, link.head}
        if kind.dialler == "head" and not receivers.isdisjoint(dict(link.alternatives)):
            help_ = "write a link with `from` and `to` for each downstream, or send with `kind: shovel`"
            yield link.place.below("alternatives").key, _Mistake("MOM102", phrase("downstream-has-standby"), help_)

    def _other_product(self, kind: LinkKind) -> _Mistake | None:
        """Return the mistake if the topology does not have the product of a kind. A deployment need not name it."""
        product = self._product
        if product == kind.product or (product is None and is_deployed(kind.product, self._deployed)):
            return None
        if product is None and self._deployed:
            return _Mistake("MOM206", phrase("product-not-deployed", product=kind.product), "correct or remove `kind`")
        if product is None:
            help_ = f"write `routing: {{product: {kind.product}}}`; in a file with several products, remove `kind`"
            return _Mistake("MOM206", phrase("kind-needs-product", product=kind.product), help_)
        own_kinds = [name for name, other in LINK_KINDS.items() if other.product == product]
        help_ = f"remove `kind`, or write `routing: {{product: {kind.product}}}`"
        if own_kinds:
            help_ = f"`{product}` has {listed(own_kinds)}; otherwise {help_}"
        return _Mistake("MOM206", phrase("link-of-other-product", owner=kind.product, product=product), help_)


def _located(filters: Sequence[LinkFilter], written: Link) -> tuple[LinkFilter, ...]:
    """Move the lowered filters to the written ones. The directions of a two-way link share the whole list."""
    if written.filters is None:
        return tuple([entry._replace(place=written.place) for entry in filters])
    whole_list = written.place.below("topics")
    if not written.one_way:
        return tuple([entry._replace(place=whole_list) for entry in filters])
    places = {(own.filter, own.deny): own.place for own in reversed(written.filters)}
    located = []
    for entry in filters:
        place = places.get((entry.filter, entry.deny), written.place if entry.deny else whole_list)
        located.append(entry._replace(place=place))
    return tuple(located)


def _has_measures(link: Link) -> bool:
    return bool(link.has_latency or link.latency_ms or link.latency_ms_back) or link.availability is not None


def _with_measures(link: Link, written: Sequence[Link], brokers: Sequence[Broker]) -> Link:
    """Give a one-way link the worst latency and availability of the `written` links that it stands for.

    At the hub of one of them, it has the latency of that one.
    """
    latencies = []
    for part in written:
        back = part.latency_ms if part.latency_ms_back is None else part.latency_ms_back
        if link.tail == part.tail or link.head == part.head:
            latencies.append(part.latency_ms)
        elif link.tail == part.head or link.head == part.tail:
            latencies.append(back)
        else:
            latencies += part.latency_ms, back
    wiring, hubs = link.wiring, [part.head for part in written]
    if len(set(latencies)) > 1 and len(hubs) == len(latencies):
        # The links of a leaf node to the servers of one cluster.
        for hub, latency in sorted(zip(hubs, latencies, strict=True)):
            name = brokers[hub].id
            wiring = wiring.with_variant((wiring.variant_at(name) or Variant(name))._replace(latency_ms=latency))
    return replace(
        link,
        wiring=wiring,
        latency_ms=max(latencies),
        has_latency=all(part.has_latency for part in written),
        availability=min((part.availability for part in written if part.availability is not None), default=None),
    )


class _Mistake(NamedTuple):
    """The wording of a finding. All links with the same one share a finding."""

    code: str
    message: str
    help: str


def _filter_mistakes(link: Link, kind: LinkKind) -> Iterator[tuple[Place, _Mistake]]:
    """Yield the filters that the product cannot have. It has a list of allowed topics, and one of denied topics."""
    has_allowed = False
    for entry in link.filters or ():
        for key in ("strip", "add", "to"):
            if getattr(entry, key):
                message = phrase("kind-decides-names", noun=kind.noun)
                yield entry.place.below(key).key, _Mistake("MOM102", message, _renaming_help(link, key))
                break
        if kind.mirrors_topics and matches_no_mirrored_topic(entry.filter):
            yield entry.place, _foreign_filter(entry.filter)
        if entry.deny and has_allowed:
            message = phrase("kind-denies-first", noun=kind.noun)
            yield entry.place, _Mistake("MOM102", message, "move this filter above those without `deny`")
        has_allowed = has_allowed or not entry.deny


def _foreign_filter(text: str) -> _Mistake:
    form = next(fitting_forms(text, "kafka"), None)
    help_ = "`*` stands for any text, and a regular expression goes between slashes"
    return _Mistake("MOM102", phrase("kind-foreign-filter", filter=text), f"write `{form}`: {help_}" if form else help_)


def _renaming_help(link: Link, key: str) -> str:
    if link.kind is None:
        return f"remove `{key}`: the link adds the name of its source, unless it has `kind: identity`"
    return f"remove `{key}`, or remove `kind`"


def oversized_mesh(links: Sequence[Link]) -> Draft | None:
    """Return the finding for a mesh with too many servers, at the link of its last server, or None."""
    meshed = [link for link in links if link.kind in _MESH_KINDS]
    pairs = {(min(link.tail, link.head), max(link.tail, link.head)) for link in meshed}
    servers = dict.fromkeys(end for link in meshed for end in (link.tail, link.head))
    for mesh in map(set, connected(servers, sorted(pairs))):
        all_pairs = len(mesh) * (len(mesh) - 1) // 2
        if len(mesh) > MAX_SERVERS and sum(first in mesh for first, _ in pairs) < all_pairs:
            last = max(mesh)
            place = next(link.place for link in meshed if last in (link.tail, link.head))
            message = phrase("mesh-too-large", servers=f"{len(mesh):,}", links=f"{all_pairs:,}", limit=MAX_SERVERS)
            return Draft("MOM102", place, message, "write `kind: leaf` for the link between a leaf node and its hub")
    return None


def share_queues(
    context: ResolutionContext,
    lowered: Sequence[list[Link]],
    syntax_of: Callable[[str], Syntax],
    brokers: Sequence[Broker],
) -> bool:
    """Put the parallel links with equal filters into a choice, in place. All links have one direction.

    Report and remove each link that has only some topics in common with an earlier one, and
    return whether there are none.

    Two federation links from one broker to another read the same queue at the upstream. A message therefore crosses
    only one of them, and the other takes over after a failure.
    """
    parallel: dict[tuple[str, int, int], list[Link]] = defaultdict(list)
    for links in lowered:
        for link in links:
            if link.kind is not None and LINK_KINDS[link.kind].shares_queue:
                parallel[link.kind, link.tail, link.head].append(link)
    groups: dict[str, str] = {}
    mistakes: dict[Place, Draft] = {}
    removed: set[str] = set()
    for (kind, tail, head), links in parallel.items():
        for first, second in itertools.combinations(links, 2):
            syntax = syntax_of(LINK_KINDS[kind].product)
            filters = [_unplaced(filters_of(link, syntax)) for link in (first, second)]
            if filters[0] == filters[1] or _are_reordered(*filters):
                groups[second.id] = groups.setdefault(first.id, f"queue of {first.id}")
            elif _have_common_topic(filters[0], filters[1], syntax):
                draft = _partly_shared(first, second, brokers[tail].id, brokers[head].id)
                mistakes.setdefault(context.origins.written(second.place), draft)
                removed.add(second.id)
    for links in lowered:
        links[:] = [link for link in links if link.id not in removed]
        for position, link in enumerate(links):
            if link.id in groups:
                links[position] = replace(link, choice=Choice(groups[link.id], link.id))
    context.drafts += mistakes.values()
    return not mistakes


def _unplaced(filters: Iterable[LinkFilter]) -> list[LinkFilter]:
    return [entry._replace(place=NOWHERE) for entry in filters]


def _new_name(entry: LinkFilter) -> tuple[str, str, str | None]:
    return entry.strip, entry.add, entry.to


def _are_reordered(first: Sequence[LinkFilter], second: Sequence[LinkFilter]) -> bool:
    """Return whether two lists have the same filters, whose order does not matter."""
    return set(first) == set(second) and len({(entry.deny, _new_name(entry)) for entry in first}) == 1


def _have_common_topic(first: Sequence[LinkFilter], second: Sequence[LinkFilter], syntax: Syntax) -> bool:
    """Return whether two lists may forward one topic under one name. Links to other names have their own queues."""
    for (position, entry), (other_position, other) in itertools.product(enumerate(first), enumerate(second)):
        if entry.deny or other.deny or _new_name(entry) != _new_name(other):
            continue
        is_excluded = any(covers(earlier.filter, other.filter, syntax) for earlier in first[:position])
        is_excluded |= any(covers(earlier.filter, entry.filter, syntax) for earlier in second[:other_position])
        if not is_excluded and any(TopicIndex([entry.filter], syntax).overlapping(other.filter)):
            return True
    return False


def _partly_shared(first: Link, second: Link, tail: str, head: str) -> Draft:
    return Draft(
        "MOM206",
        second.place,
        phrase("kind-shares-queue", kind=second.kind, tail=tail, head=head),
        "list all these topics in one link, or give both links the same `topics`",
        related=[RelatedDraft(first.place, "the other link")],
    )

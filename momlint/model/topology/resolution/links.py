"""Resolves links with their backlogs and connections, and finds links by name.

It reports duplicates, self-links, and the uses of ``backlog``, ``max_outage`` and ``rate`` that cannot have a meaning.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.components import connected
from momlint.base.phrasing import phrase
from momlint.base.versions import parse_version
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.backlogs import QUEUE_RULES, Backlog
from momlint.model.facts.choices import AddressChoice, Choice
from momlint.model.facts.links import UNWIRED, LinkSelector, Wiring
from momlint.model.facts.syntaxes import Syntax
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Link, LinkFilter, Topology
from momlint.model.topology.short_forms.empty_entries import empty_requirement
from momlint.model.topology.validation.validate import Path

if TYPE_CHECKING:
    from momlint.model.topology.configuration import LoweredConfiguration
    from momlint.model.topology.model import FilterEntry, LinkEntry, TopicEntry, TopologyFile
    from momlint.model.topology.sections.links import ChoiceEntry


_ONE_LINK = "remove one link, or give each parallel link a unique `id`"


class Links:
    """The valid links, an index of their names, and the references to undeclared links."""

    def __init__(
        self,
        context: ResolutionContext,
        brokers: BrokerResolver,
        facts: LinkFacts,
    ) -> None:
        self._context = context
        self._facts = facts
        self._brokers = brokers
        self.declared: list[Link] = []
        self.names = LinkNames()
        self.unknown: dict[str, list[Place]] = {}

    def resolve(self, models: Sequence[tuple[int, TopologyFile]]) -> None:
        """Read the links of some numbered documents, dropping those with invalid endpoints."""
        for number, model in models:
            for index, entry in self._context.indexed(number, ("links",), model.links or ()):
                self._resolve_link(number, index, entry)

    def take(self) -> list[Link]:
        """Remove all links and return them. The names of dropped links stay known."""
        links, self.declared = self.declared, []
        self.names = LinkNames(dropped_ids=self.names.dropped_ids, dropped_ends=self.names.dropped_ends)
        return links

    def name(self, written: Link, entry: LinkEntry, indices: list[int]) -> None:
        """Make the names of a written link refer to the links that stand for it, which have these indices."""
        names = self.names
        if not indices:  # A finding explains why the link is missing.
            names.dropped_ids.add(written.id)
            names.dropped_ends.add(frozenset(entry.between or (entry.source, entry.target)))
            return
        names.by_given_id[written.id] = indices
        if entry.between and not entry.id:
            names.by_given_id["--".join(reversed(entry.between))] = indices

    def find_by_endpoints(self, item: str) -> list[int]:
        """Return the links that match `a--b` or `a->b`, trying every split of the name into two broker ids."""
        names = self.names
        matches: set[int] = set()
        for left, right in endpoint_splits(item, "--"):
            if left in self._brokers.index and right in self._brokers.index:
                tail, head = self._brokers.index[left], self._brokers.index[right]
                matches.update(names.both_ways.get((min(tail, head), max(tail, head)), ()))
                matches.update(names.one_way.get((tail, head), ()))
                matches.update(names.one_way.get((head, tail), ()))
        for left, right in endpoint_splits(item, "->"):
            if left in self._brokers.index and right in self._brokers.index:
                matches.update(names.one_way.get((self._brokers.index[left], self._brokers.index[right]), ()))
        return sorted(matches)

    def is_ambiguous(self, found: Sequence[int]) -> bool:
        """Return whether the links are separate connections. Two opposite one-way links count as one."""
        links = [self.declared[index] for index in found]
        directions = {(link.tail, link.head) for link in links}
        pairs = {frozenset(direction) for direction in directions}
        one_connection = len(pairs) == 1 and len(directions) == len(links) and all(link.one_way for link in links)
        return len(links) > 1 and not one_connection

    def name_place(self, dense: int) -> Place:
        """Return the location of the id of the link with index `dense`, or of its endpoints if it has no id."""
        link = self.declared[dense]
        if dense in self.names.given:
            return Place(link.place.document, (*link.place.path, "id"), "value")
        return self._endpoints_place(link)

    def _resolve_link(self, number: int, index: int, entry: LinkEntry) -> None:
        """Add the link at `index` of document `number` to `declared`, and index it by its id and its ends.

        Report and drop a link that has an unknown broker, joins a broker to itself or fails `_check_unique`.
        """
        names = self.names
        path: Path = ("links", index)
        one_way = not entry.between
        if one_way:
            ends = (entry.source, entry.target)
            end_paths: tuple[Path, Path] = (("links", index, "from"), ("links", index, "to"))
        else:
            ends = (entry.between[0], entry.between[1])
            end_paths = (("links", index, "between", 0), ("links", index, "between", 1))
        tail = self._brokers.look_up(ends[0], number, end_paths[0], "value")
        head = self._brokers.look_up(ends[1], number, end_paths[1], "value")
        if tail is None or head is None or tail == head:
            names.dropped_ends.add(frozenset(ends))
            if entry.id:
                names.dropped_ids.add(entry.id)
            if tail is None or head is None:
                self._context.incomplete.add("links")
                return
            called = f"link `{entry.id}`" if entry.id else "this link"
            self._context.drafts.append(
                Draft(
                    "MOM106",
                    Place(number, (*path, "to" if one_way else "between"), "value"),
                    phrase("self-link", link=called, end=ends[0]),
                    "name two different brokers, or remove the link",
                )
            )
            return
        link = self.link_of(entry, Place(number, path), tail, head)
        if self._check_unique(len(self.declared), link, has_id=bool(entry.id), ends=ends):
            self.add(link, has_id=bool(entry.id))

    def link_of(self, entry: LinkEntry, place: Place, tail: int, head: int) -> Link:
        """Return the link of an entry whose ends are the brokers `tail` and `head`."""
        number, path, one_way = place.document, place.path, not entry.between
        ends = (entry.source, entry.target) if one_way else (entry.between[0], entry.between[1])
        # A mapping gives a cost or latency for each direction.
        cost, latency = entry.cost, entry.latency_ms
        cost_back = latency_back = None
        if isinstance(cost, dict):
            cost, cost_back = self._by_direction(cost, ends, one_way, Place(number, (*path, "cost")), 1.0)
        has_latency = "latency_ms" in entry.model_fields_set
        if isinstance(latency, dict):
            has_latency = len(latency) == (1 if one_way else 2)
            latency, latency_back = self._by_direction(latency, ends, one_way, place.below("latency_ms"), 0.0)
        id_ = entry.id or ("->" if one_way else "--").join(ends)
        return Link(
            id_,
            place,
            tail,
            head,
            one_way=one_way,
            cost=cost,
            latency_ms=latency,
            availability=entry.availability,
            cost_back=cost_back,
            latency_ms_back=latency_back,
            has_latency=has_latency,
            connection=entry.connection,
            filters=None if entry.topics is None else self._filters(number, path, entry.topics, entry.syntax),
            max_hops=entry.max_hops,
            counter=entry.counter,
            demand_hops=entry.demand_hops,
            per_subscription=entry.per_subscription,
            deduplicated=entry.deduplicated,
            echo=entry.echo,
            durable=entry.durable,
            backlogs=() if entry.backlog is None else resolve_backlogs(self._context, entry, place, ends),
            unguarded=entry.unguarded or entry.forgets,
            forgets=entry.forgets,
            alternatives=self._alternatives(number, path, ends, entry.alternatives) if entry.alternatives else (),
            choice=None if entry.choice is None else self._choice(id_, entry.choice),
            address_choices=self._facts.address_choices.get(id_, ()),
            selector=self._facts.selectors.get(id_),
            returns=entry.returns,
            kind=entry.kind,
            wiring=self._facts.wirings.get(id_, UNWIRED),
        )

    def add(self, link: Link, *, has_id: bool) -> int:
        """Add a valid link, and return its index. `has_id` means that its id is explicit."""
        names, link_index = self.names, len(self.declared)
        tail, head, one_way = link.tail, link.head, link.one_way
        self.declared.append(link)
        names.by_id.setdefault(link.id, link_index)
        key = (tail, head) if one_way or tail < head else (head, tail)
        by_ends = names.one_way if one_way else names.both_ways
        by_ends.setdefault(key, []).append(link_index)
        names.first.setdefault((*key, one_way), link_index)
        if has_id:
            names.by_given_id.setdefault(link.id, []).append(link_index)
            names.given.add(link_index)
        else:
            names.first_unnamed.setdefault((*key, one_way), link_index)
        return link_index

    def _choice(self, link: str, entry: ChoiceEntry) -> Choice:
        configured = self._facts.choices.get(link)
        causes = () if configured is None else configured.causes
        return Choice(entry.group, entry.alternative or link, entry.optional, entry.fallback, causes)

    def _alternatives(
        self, number: int, link: Path, ends: tuple[str, str], given: Mapping[str, Sequence[str]]
    ) -> tuple[tuple[int, tuple[int, ...]], ...]:
        """Resolve the failover brokers for each endpoint of a link."""
        resolved = []
        for end, names in given.items():
            path = (*link, "alternatives", end)
            if end not in ends:
                help_ = f"write {' or '.join(f'`{endpoint}`' for endpoint in ends)}"
                place = Place(number, path, "key")
                self._context.drafts.append(Draft("MOM102", place, phrase("not-an-endpoint", end=end), help_))
                continue
            brokers = [
                self._brokers.look_up(name, number, (*path, self._context.source_index(number, path, position)))
                for position, name in enumerate(names)
            ]
            if (endpoint := self._brokers.look_up(end, number, path, "key")) is not None:
                resolved.append((endpoint, tuple(broker for broker in brokers if broker is not None)))
        return tuple(resolved)

    def _filters(
        self, number: int, link: Path, entries: Sequence[FilterEntry], syntax: Syntax | None
    ) -> tuple[LinkFilter, ...]:
        path = (*link, "topics")
        return tuple(
            LinkFilter(
                place=Place(number, (*path, index)),
                filter=entry.filter,
                strip=entry.strip,
                add=entry.add,
                deny=entry.deny,
                syntax=syntax,
                to=entry.to,
                to_syntax=entry.to_syntax,
            )
            for index, entry in self._context.indexed(number, path, entries)
        )

    def _by_direction(
        self, given: dict[str, float], ends: tuple[str, str], one_way: bool, place: Place, default: float
    ) -> tuple[float, float | None]:
        """Return the forward and reverse values of a link attribute. A one-way link has no reverse value."""
        forth, back = "->".join(ends), "->".join(reversed(ends))
        known = (forth,) if one_way else (forth, back)
        for name in given:
            if name not in known:
                self._context.incomplete.add("links")
                self._context.drafts.append(
                    Draft(
                        "MOM102",
                        Place(place.document, (*place.path, name), "key"),
                        phrase("not-a-direction", name=name),
                        f"write {' or '.join(f'`{direction}`' for direction in known)}",
                    )
                )
        return given.get(forth, default), None if one_way else given.get(back, default)

    def _check_unique(self, link_index: int, link: Link, *, has_id: bool, ends: tuple[str, str]) -> bool:
        """Report a link that repeats an earlier id, or repeats earlier endpoints without an id.

        Return False if the link must be dropped because another file already declares it.
        """
        names = self.names
        same_id = names.by_id.get(link.id)
        parallel = self._first_parallel(link, has_id=has_id)
        if has_id and same_id is not None:
            id_place = Place(link.place.document, (*link.place.path, "id"), "value")
            first = self.name_place(same_id)
            if self.declared[same_id].place.document != link.place.document:
                self._context.report_duplicate(f"link `{link.id}`", id_place, first)
                names.dropped_ends.add(frozenset(ends))
                self._context.incomplete.add("links")
                return False
            if same_id in names.given:
                message = phrase("duplicate-link-id", link=link.id)
                if {self.declared[same_id].tail, self.declared[same_id].head} == {link.tail, link.head}:
                    self._report_duplicate(id_place, message, first)
                else:
                    self._report_duplicate(id_place, message, first, "give each link a unique `id`")
            else:
                self._report_name_collision(id_place, link.id, phrase("id-then-brokers"), first)
        elif parallel is not None and self._is_repeated_by_row(link, self.declared[parallel]):
            names.reported.update((link_index, parallel))
            message = phrase("row-repeats-link", end=ends[0], other_end=ends[1])
            help_ = "correct or remove the row; if both links exist, give each an `id`"
            related = [RelatedDraft(self._endpoints_place(self.declared[parallel]), "the other link is declared here")]
            self._context.drafts.append(Draft("MOM112", self._endpoints_place(link), message, help_, related=related))
        elif parallel is not None:
            names.reported.update((link_index, parallel))
            self._report_duplicate(
                self._endpoints_place(link),
                phrase("parallel-links", end=ends[0], other_end=ends[1]),
                self._endpoints_place(self.declared[parallel]),
                self._advice_for_parallel(link, self.declared[parallel]),
            )
        elif same_id is not None:
            self._report_name_collision(
                self._endpoints_place(link), link.id, phrase("brokers-then-id"), self.name_place(same_id)
            )
        return True

    def _advice_for_parallel(self, link: Link, earlier: Link) -> str:
        """Return the help for parallel links. Two rows of one entry most likely mean one link with two filters."""
        match, other = (self._context.origins.match_of(parallel.place) for parallel in (link, earlier))
        if not (match and other and match.row and match.entry == other.entry) or match.row.members:
            return _ONE_LINK
        uses = [use for use in match.row.entry.uses if use.variable in match.row.values]
        columns = dict.fromkeys(use.variable for use in uses if use.path[0] != "topics")
        if not columns or all(use.variable in columns for use in uses):
            return _ONE_LINK
        return f"add `group_by: [{', '.join(columns)}]` to make one link of these rows, or give each link a unique `id`"

    def _is_repeated_by_row(self, link: Link, earlier: Link) -> bool:
        """Return whether rows make two parallel links that forward the same topics."""
        origins = self._context.origins
        if not (origins.cell_of(link.place) and origins.cell_of(earlier.place)):
            return False
        return [entry.filter for entry in link.filters or ()] == [entry.filter for entry in earlier.filters or ()]

    def _first_parallel(self, link: Link, *, has_id: bool) -> int | None:
        """Return the first earlier link with the same endpoints and an overlapping direction.

        If this link has an explicit id, only links without one are considered.
        """
        names = self.names
        firsts = names.first_unnamed if has_id else names.first
        if not firsts:
            return None
        tail, head = link.tail, link.head
        keys = [(min(tail, head), max(tail, head), False), (tail, head, True)]
        if not link.one_way:
            keys.append((head, tail, True))
        parallel = [firsts[key] for key in keys if key in firsts]
        return min(parallel, default=None)

    def _report_name_collision(self, place: Place, name: str, how: str, first: Place) -> None:
        """Report an explicit link id that collides with the generated name of another link."""
        advice = "rename the id: avoid ids that look like `a--b`"
        self._report_duplicate(place, phrase("ambiguous-link-name", name=name, how=how), first, advice)

    def _report_duplicate(
        self,
        place: Place,
        message: str,
        first: Place,
        help_: str = _ONE_LINK,
    ) -> None:
        self._context.drafts.append(
            Draft(
                "MOM105",
                place,
                message,
                help_,
                related=(RelatedDraft(first, "the other link is declared here"),),
            )
        )

    @staticmethod
    def _endpoints_place(link: Link) -> Place:
        return Place(link.place.document, (*link.place.path, "to" if link.one_way else "between"), "value")


class LinkFacts(NamedTuple):
    """What the products state about their links, and a document cannot. Each mapping is by link id."""

    choices: Mapping[str, Choice] = {}
    address_choices: Mapping[str, tuple[AddressChoice, ...]] = {}
    selectors: Mapping[str, LinkSelector] = {}
    wirings: Mapping[str, Wiring] = {}

    @classmethod
    def of(cls, lowered: LoweredConfiguration) -> LinkFacts:
        """Return the facts of a network."""
        return cls(lowered.choices, lowered.address_choices, lowered.selectors, lowered.wirings)


@dataclass(slots=True)
class LinkNames:
    """Indexes links by name and by endpoints. Keys of `both_ways` have the smaller broker index first."""

    #: The first link with each explicit or generated name.
    by_id: dict[str, int] = field(default_factory=dict)
    by_given_id: dict[str, list[int]] = field(default_factory=dict)
    both_ways: dict[tuple[int, int], list[int]] = field(default_factory=dict)
    one_way: dict[tuple[int, int], list[int]] = field(default_factory=dict)
    #: The first link, and the first link without an id, for each (tail, head, one_way).
    first: dict[tuple[int, int, bool], int] = field(default_factory=dict)
    first_unnamed: dict[tuple[int, int, bool], int] = field(default_factory=dict)
    #: Links with an explicit id.
    given: set[int] = field(default_factory=set)
    #: Links already reported as duplicates.
    reported: set[int] = field(default_factory=set)
    #: The deployed links that stand for each ``connection`` of a design.
    by_designed_connection: dict[str, list[int]] = field(default_factory=dict)
    #: The ids and endpoints of links that were declared but dropped because of an error.
    dropped_ids: set[str] = field(default_factory=set)
    dropped_ends: set[frozenset[str]] = field(default_factory=set)


def endpoint_splits(text: str, separator: str) -> list[tuple[str, str]]:
    """Return every split of `text` at `separator` into two non-empty names, also without the spaces beside it."""
    splits: list[tuple[str, str]] = []
    start = text.find(separator, 1)
    while start != -1:
        left, right = text[:start], text[start + len(separator) :]
        if right:
            splits += dict.fromkeys([(left, right), (left.rstrip(), right.lstrip())])
        start = text.find(separator, start + 1)
    return splits


def resolve_backlogs(
    context: ResolutionContext, entry: LinkEntry, link: Place, ends: tuple[str, str]
) -> tuple[Backlog, ...]:
    """Resolve a link's ``backlog`` to one record for both directions, or one for each. Report a wrong direction."""
    assert entry.backlog is not None
    place = link.below("backlog")
    if not isinstance(entry.backlog, dict):
        return (Backlog(place, entry.backlog.max_messages, entry.backlog.max_age),)
    senders = {"->".join(ends): ends[0]}
    if entry.between:
        senders["->".join(reversed(ends))] = ends[1]
    backlogs = []
    for direction, limits in entry.backlog.items():
        if direction in senders:
            backlogs.append(Backlog(place.below(direction), limits.max_messages, limits.max_age, senders[direction]))
        else:
            help_ = f"write {' or '.join(f'`{known}`' for known in senders)}"
            message = phrase("not-a-direction", name=direction)
            context.drafts.append(Draft("MOM102", place.below(direction).key, message, help_))
            context.incomplete.add("links")
    return tuple(backlogs)


def complete_backlogs(context: ResolutionContext, topology: Topology, *, has_files: bool) -> None:
    """Report the mistakes of a bridged topology in the three keys, and record the releases that decide the defaults."""
    topics = [*_topic_entries(context)]
    has_outage = any(entry.max_outage for _, entry in topics)
    # A `backlog` may be empty only because its invalid keys were dropped.
    drafts = [] if "links" in context.incomplete else [*_limit_mistakes(topology)]
    if drafts:
        context.incomplete.add("links")
    drafts += _topic_mistakes(topics)
    if has_files and not context.is_design:
        drafts += _superseded(context, topology)
    # An entry that was dropped may have had `max_outage`.
    if not (has_outage or context.incomplete or drafts):
        drafts += _without_outage(topics, topology)
    first: dict[tuple[Place, str], Draft] = {}
    for draft in drafts:
        first.setdefault((context.origins.written(draft.place), draft.message), draft)
    context.drafts += first.values()
    if not has_files:
        topology.releases = dict(_releases(context, topology))


def _topic_entries(context: ResolutionContext) -> Iterator[tuple[Place, TopicEntry]]:
    for number, model in context.models:
        for name, entry in (model.topics or {}).items():
            is_whole = name not in context.documents[number].partial_topics
            if is_whole and entry is not None and (entry.max_outage or entry.rate):
                yield Place(number, ("topics", name)), entry


def _topic_mistakes(topics: list[tuple[Place, TopicEntry]]) -> Iterator[Draft]:
    for place, entry in topics:
        if entry.max_outage and not entry.durable:
            message = phrase("requirement-needs-key", key="max_outage", needed="durable: true")
            yield Draft("MOM102", place.below("max_outage").key, message, "add `durable: true`, or remove `max_outage`")
        if entry.rate and not entry.publishers:
            message = phrase("requirement-needs-key", key="rate", needed="publishers")
            help_ = "move `rate` to the entry that lists the publishers, or add `publishers`"
            yield Draft("MOM102", place.below("rate").key, message, help_)


def _limit_mistakes(topology: Topology) -> Iterator[Draft]:
    rules = QUEUE_RULES.get(topology.product or "")
    for link in topology.links:
        for backlog in link.backlogs:
            if backlog.max_messages is None and backlog.max_age is None:
                help_ = "state `max_messages` or `max_age`, or remove `backlog`"
                yield Draft("MOM102", backlog.place, phrase("backlog-without-limits"), help_)
            elif backlog.max_messages is not None and rules is not None and rules.max_messages is None:
                message = phrase("product-counts-no-messages", product=topology.product)
                help_ = f"state `{rules.max_age.name}` as `max_age`, and remove `max_messages`"
                yield Draft("MOM102", backlog.place.below("max_messages").key, message, help_)


def _superseded(context: ResolutionContext, topology: Topology) -> Iterator[Draft]:
    """Warn of each ``backlog`` on a written link that only repeats a deployed one."""
    used = {link.place for link in topology.links if link.backlogs}
    for number, model in context.models:
        for index, entry in context.indexed(number, ("links",), model.links or ()):
            place = Place(number, ("links", index))
            if entry.backlog is not None and place not in used:
                message = phrase("idle-key", key="backlog", why=phrase("files-give-limits"))
                help_ = "set `design: true` to compare it with the files, or remove `backlog`"
                yield Draft("MOM102", place.below("backlog").key, message, help_, warned=True)


def _without_outage(topics: list[tuple[Place, TopicEntry]], topology: Topology) -> Iterator[Draft]:
    """Report the first ``rate`` and the first ``backlog`` of a topology in which no entry has ``max_outage``."""
    rates = (place.below("rate") for place, _ in topics)
    backlogs = (link.place.below("backlog") for link in topology.links if link.backlogs)
    for key, places in (("rate", rates), ("backlog", backlogs)):
        if (place := next(places, None)) is not None:
            help_ = f"add `max_outage` to each `durable` entry of `topics`, or remove `{key}`"
            yield empty_requirement(place.key, key, phrase("no-max-outage"), help_)


def _releases(context: ResolutionContext, topology: Topology) -> Iterator[tuple[int, tuple[int, ...] | None]]:
    """Yield the ``version`` of each broker that states one, and None for a broker of another product."""
    stated: dict[str, tuple[int, ...] | None] = {}
    for _, model in context.models:
        for name, entry in (model.brokers or {}).items():
            if entry is not None and entry.kind not in (None, topology.product):
                stated[name] = None
            elif entry is not None and entry.version is not None:
                stated[name] = parse_version(entry.version, "the topology file").numbers
    for number, broker in enumerate(topology.brokers):
        if broker.id in stated:
            yield number, stated[broker.id]


def separate_bridges(topology: Topology, written: int) -> None:
    """Rename each bridge that shares its ``connection`` with another bridge, as in ``uplink (gw->main)``.

    The documents from number `written` on come from configuration files. Call this after the scenarios are resolved,
    so that the written name still stands for all its links there.

    A bridge has one peer at a time. ``{from: gw, to: [main, backup], connection: uplink}`` is therefore two bridges.
    Each has its own queue and fails alone, and split horizon does not apply between them.
    Without a product, the name keeps joining all its links, because that is how a file describes the mesh of a cluster.
    """
    if topology.product is None or topology.protocol != "relay":
        return
    links = list(topology.links)
    by_name: dict[str, list[int]] = defaultdict(list)
    for number, link in enumerate(links):
        is_from_product = link.place.document >= written or link.kind is not None or link.written_id is not None
        if link.connection is not None and not is_from_product:
            by_name[link.connection].append(number)
    for shared_name, numbers in by_name.items():
        bridges = _bridges(links, numbers)
        if len(bridges) == 1:
            continue
        for bridge in bridges:
            # The id alone could be the name of another connection.
            name = f"{shared_name} ({links[min(bridge)].id})"
            for number in bridge:
                links[number] = replace(links[number], connection=name)
    topology.links = links


def _bridges(links: Sequence[Link], numbers: Sequence[int]) -> list[list[int]]:
    """Group some links by their ends. The links of one ``choice`` are the addresses of one bridge."""
    first_by_ends: dict[frozenset[int], int] = {}
    first_by_choice: dict[tuple[int, str], int] = {}
    joined = []
    for number in numbers:
        link = links[number]
        joined.append((number, first_by_ends.setdefault(frozenset((link.tail, link.head)), number)))
        if link.choice is not None:
            joined.append((number, first_by_choice.setdefault((link.tail, link.choice.group), number)))
    return list(connected(numbers, joined))

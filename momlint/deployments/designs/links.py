"""Finds the missing, extra and different links of a deployment.

Each direction and each filter gives a difference of its own, so that a baseline hides no later one. Their keys join
those of one mistake: the directions of a connection, a topic that flows the wrong way, and the members of a fleet.

Links are compared by the topics that they pass and the names that they give, for all topics (see `FilterComparison`).
`ExchangeTopics` and `JetStreamSubjects` find the topics in which a RabbitMQ or a NATS link may differ from its design.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from typing import Final, NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase, reason_of
from momlint.deployments.designs.context import DIFFERS, UNCONFIRMED, Difference, Sides
from momlint.deployments.designs.link_settings import Check, LinkSettings, Mismatch
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.bridged.filters import Tokens, begins, exactly
from momlint.model.bridged.link_filters import ArcFilter, PrefixIndex, prefix_of
from momlint.model.bridged.network import net_of
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.model.facts.designed_stores import stored_subject
from momlint.model.facts.forwarding import forwarding_of
from momlint.model.facts.stores import Location
from momlint.model.facts.syntaxes import SYNTAXES, Syntax
from momlint.model.network.topics import EVERYTHING, TooMany
from momlint.model.topology.covering import TopicIndex
from momlint.model.topology.design import Ends, filters_of
from momlint.model.topology.exchanges import DEFAULT_EXCHANGE, Exchanges, address_of, required_topics
from momlint.model.topology.resolved import NOWHERE, Broker, Link, LinkFilter, Topology

_REMOVE_LINK = "remove the link, or add it to `links`"
_CORRECT_EITHER = "correct the broker's configuration, or the design if the deployment is right"

#: The starts of the subjects of JetStream's requests and acknowledgements. By convention, the subjects of replies and
#: deliveries start with an underscore.
_OWN_STARTS: Final = ("$JS.", "$JSC.", "_")

#: The most sets into which the other side may split the topics of one filter.
_MAX_PARTS: Final = 2_000
_ENDS: Final = (Broker("tail", NOWHERE), Broker("head", NOWHERE))


class LinkComparison:
    """Compares the links of one topology. `odd_brokers` has the key of each broker that only one side has."""

    def __init__(self, sides: Sides, odd_brokers: Mapping[int, Hashable]) -> None:
        self._sides = sides
        self._design = sides.design
        self._syntax = sides.topology.syntax
        self._odd_brokers = odd_brokers
        self._settings = LinkSettings(sides)
        self._exchanges = ExchangeTopics(sides)
        self._jetstream = JetStreamSubjects(sides)
        self._has_filters = sides.loaded.content is None and not sides.joined.routed
        self._assumed = {(link.place, link.tail) for link in sides.design.assumed}
        #: The pairs of spellings that a search has found equivalent.
        self._equivalent: set[Hashable] = set()

    def differences(self) -> Iterator[Difference]:
        """Yield all differences. Those that unread input could remove are omitted."""
        design, sides = self._design, self._sides
        missing, extra = [], []
        for ends in {**design.designed, **design.deployed}:
            if (other_kind := self._other_kind(ends)) is not None:
                yield other_kind
                continue
            if ends[0] == ends[1] or (ends not in design.designed and sides.is_internal(ends)):
                continue
            try:
                if ends in design.designed and ends in design.deployed:
                    yield from self._changed(ends)
                elif ends in design.deployed and self._is_extra(ends):
                    extra.append(ends)
                elif ends in design.designed and self._is_missing(ends):
                    missing.append(ends)
            except TooLarge:
                yield self._not_compared(ends, phrase("design-filters-too-large"), "simplify the filters")
        yield from self._unpaired(missing, extra)
        yield from self._omitted_extras()

    def _other_kind(self, ends: Ends) -> Difference | None:
        """Return the difference if the deployed links have another ``kind``. It explains all their other settings."""
        deployed = self._design.deployed.get(ends, ())
        if not deployed or self._sides.has_unknown_settings(ends):
            return None
        for designed in self._design.designed.get(ends, ()):
            if (mismatch := self._settings.other_kind(designed, deployed)) is not None:
                return self._other_setting(ends, designed, mismatch)
        return None

    def _omitted_extras(self) -> Iterator[Difference]:
        """Yield the extra links that never stay up. The reader's own finding may be only a warning."""
        sides = self._sides
        for address, candidates in sides.omitted:
            ends = candidates[0]
            if self._design.designed.keys().isdisjoint(candidates) and not sides.is_internal(ends):
                draft = self._draft(ends, phrase("design-extra-link"), address, _REMOVE_LINK, (), "not in the design")
                keys: list[Hashable] = [("extra", frozenset(ends)), ("extra", sides.source(address))]
                difference = self._difference(draft, keys, ends)
                yield difference._replace(ends=(), fault_lines=sides.refused.get(ends[0], ()))

    def _is_missing(self, ends: Ends) -> bool:
        if self._sides.may_have_more or self._sides.has_unknown_topics(ends):
            return False
        return self._passes_something(self._design.designed[ends])

    def _is_extra(self, ends: Ends) -> bool:
        if not self._design.read.issuperset(ends) and self._sides.has_unknown_settings(ends):
            return False  # The address may lead to a designed broker.
        return self._passes_something(self._design.deployed[ends])

    def _passes_something(self, links: Sequence[Link]) -> bool:
        if not self._has_filters:
            return True
        return any(FilterComparison(links, (), self._syntax, self._built_in(links)).only_first())

    def _built_in(self, deployed: Sequence[Link]) -> list[LinkFilter]:
        """Return the filters that the product adds by itself. A design need not repeat them."""
        entries = self._jetstream.own(deployed)
        for link in deployed:
            if (configured := self._sides.routes.get(link.id)) is not None:
                patterns = {entry.pattern for entry in configured.route.filters if entry.is_built_in}
                entries += (entry for entry in link.filters or () if entry.filter in patterns)
        return [*entries, *self._exchanges.own_topics(deployed)]

    def _unpaired(self, missing: Sequence[Ends], extra: Sequence[Ends]) -> Iterator[Difference]:
        """Report a missing and an extra link together if they differ only in one end."""
        design = self._design
        refused = self._sides.refused
        # A reader has reported why these links do not work. An extra link can be the reason, if it closes a cycle.
        omitted = {ends for link in self._sides.omitted for ends in link.ends}
        displaced = [ends for ends in missing if ends in omitted]
        missing = [ends for ends in missing if ends not in omitted]
        candidates: dict[Hashable, list[Ends]] = defaultdict(list)
        for ends in missing:
            for side in (0, 1):
                candidates[side, ends[side]].append(ends)
        unexplained = dict.fromkeys(missing)
        unpaired = []
        for ends in extra:
            side = self._own_side(design.deployed[ends][0])
            meant = [other for other in candidates[side, ends[side]] if other in unexplained]
            if len(meant) != 1:
                spelling = spelling_of(design.deployed[ends], self._syntax)
                meant = [other for other in meant if spelling_of(design.designed[other], self._syntax) == spelling]
            if meant:
                del unexplained[meant[0]]
                yield self._redirected(meant[0], ends, 1 - side)
            else:
                unpaired.append(ends)
        for ends in unpaired:
            is_in_fault = any(self._sides.lines_of(ends) & refused[end] for end in ends if end in refused)
            yield self._extra(ends)._replace(ends=(ends, *displaced) if is_in_fault else (ends,))
        yield from map(self._missing, unexplained)

    def _own_side(self, deployed: Link) -> int:
        """Return 0 if a link's address names its head, and 1 if it names its tail."""
        configured = self._sides.routes.get(deployed.id)
        if configured is None:
            return 0
        local = configured.tail if configured.route.outward else configured.head
        return 0 if self._sides.topology.brokers[deployed.tail].id == local else 1

    def _missing(self, ends: Ends) -> Difference:
        sides, designed = self._sides, self._design.designed[ends]
        if (refused := sides.refused_right(ends) or sides.refused_mirror(ends)) is not None:
            place, advice, permission = refused
            related = [RelatedDraft(designed[0].place, "designed here")]
            draft = self._draft(ends, phrase("design-link-without-right"), place, advice, related, "not permitted")
            difference = self._difference(draft, [("missing", frozenset(ends)), ("missing", sides.source(place))], ends)
            file, span, _ = sides.loaded.locate(place)
            return difference._replace(blame=permission, fault_lines=[(file, span.start.line)])
        places = {end: sides.config_place(end) for end in ends if end in sides.nodes}
        related = [RelatedDraft(place, f"`{sides.name(end)}` is configured here") for end, place in places.items()]
        help_ = "add the link to a broker's configuration; if it is made at run time, mark it `assumed: true`"
        draft = self._draft(ends, phrase("design-missing-link"), designed[0].place, help_, related, "designed here")
        keys = [("missing", frozenset(ends)), ("missing", sides.source(designed[0].place))]
        if len(places) == len(ends):  # The brokers of a fleet share their template.
            keys.append(("missing", frozenset(sides.source(place) for place in places.values())))
        difference = self._difference(draft, [*keys, *self._keys_of_links(ends, designed)], ends)
        if (switch := self._switch_of(ends)) is None:
            return difference
        advice = "this value switches the link off; change it, or remove the link from the design"
        return difference._replace(draft=replace(draft, help=advice), blame=switch)

    def _switch_of(self, ends: Ends) -> Location | None:
        """Return the only value that switches off links of a mirror between two units, or of a broker at one."""
        sides, peers = self._sides, self._sides.joined.network.peers
        names = {sides.topology.brokers[end].id for end in ends}
        owners = [
            owner.id
            for owner in peers.brokers.values()
            if len(names & {peers.name(owner.id, node.key) for node in owner.nodes}) >= (2 if owner.shares_nodes else 1)
        ]
        switches = {service.link_switch for service in sides.services_of(owners)} - {None}
        return switches.pop() if len(switches) == 1 else None

    def _extra(self, ends: Ends) -> Difference:
        deployed = self._design.deployed[ends]
        place = deployed[0].place
        if ends[::-1] in self._design.designed and deployed[0].filters:
            place = deployed[0].filters[-1].place  # The connection is designed, but not this direction.
        help_ = _REMOVE_LINK
        if any(end not in self._design.read and end not in self._design.brokers for end in ends):
            help_ += "; give an external broker its address under `hosts`"
        draft = self._draft(ends, phrase("design-extra-link"), place, help_, (), "not in the design")
        keys = [("extra", frozenset(ends)), ("extra", self._sides.source(place))]
        if all(end in self._design.brokers for end in ends):
            keys.append(("extra", tuple(self._sides.source(self._design.brokers[end].place) for end in ends)))
        return self._difference(draft, [*keys, *self._keys_of_links(ends, deployed)], ends)

    def _redirected(self, meant: Ends, found: Ends, side: int) -> Difference:
        sides, designed = self._sides, self._design.designed[meant][0]
        place = sides.address_place(self._design.deployed[found][0])
        clause = phrase("design-other-end", found=sides.name(found[side]), wanted=sides.name(meant[side]))
        draft = self._draft(meant, clause, place, _CORRECT_EITHER, [RelatedDraft(designed.place, "designed here")])
        keys: list[Hashable] = [("missing", frozenset(meant)), ("extra", frozenset(found))]
        wrong_end = sides.signature(sides.name(found[side]), meant)
        keys += (("end", sides.source(source), wrong_end) for source in (place, designed.place))
        return self._difference(draft, keys, meant, found)

    def _changed(self, ends: Ends) -> Iterator[Difference]:
        designed, deployed = self._design.designed[ends], self._design.deployed[ends]
        if not self._has_filters:
            if not self._sides.joined.routed and any(link.filters is not None for link in designed):
                yield self._not_compared(ends, phrase("design-filters-by-content"), "remove `topics` from the link")
            designed, deployed = unfiltered(designed), unfiltered(deployed)
        elif not self._sides.has_unknown_topics(ends):
            yield from self._other_topics(ends, designed, deployed)
        if not self._sides.has_unknown_settings(ends):
            for check in self._settings.checks:
                if found := self._mismatch(check, designed, deployed):
                    yield self._other_setting(ends, *found)

    def _other_topics(self, ends: Ends, designed: Sequence[Link], deployed: Sequence[Link]) -> Iterator[Difference]:
        spellings = spelling_of(designed, self._syntax), spelling_of(deployed, self._syntax)
        if spellings[0] == spellings[1] or spellings in self._equivalent:
            return
        exempt = self._built_in(deployed)
        comparison = FilterComparison(designed, deployed, self._syntax, exempt)
        surplus = [*comparison.only_second()]
        if (needed := self._exchanges.needed(designed, deployed)) is not designed:
            comparison = FilterComparison(needed, deployed, self._syntax, exempt)
        lacking = [*comparison.only_first()]
        if not lacking and not surplus:
            self._equivalent.add(spellings)
        if lacking and (optional := self._jetstream.optional(designed)):
            lacking = [*FilterComparison(designed, deployed, self._syntax, [*exempt, *optional]).only_first()]
        lacking = [lack for lack in lacking if (lack.rule.link.place, lack.rule.link.tail) not in self._assumed]
        if self._sides.may_have_more:
            lacking = []
        for position, unmatched in enumerate(surplus):
            yield self._surplus(ends, unmatched, lacking[position] if len(lacking) == len(surplus) else None)
        if len(lacking) != len(surplus):
            yield from (self._lacking(ends, unmatched) for unmatched in lacking)

    def _surplus(self, ends: Ends, found: Unmatched, lacking: Unmatched | None) -> Difference:
        """Report a deployed filter that passes too much, perhaps in place of a `lacking` topic."""
        entries = [found.rule.written, *([lacking.rule.written] if lacking else [])]
        rule, name = max(found.others, key=lambda other: other[1] is not None, default=(None, None))
        if rule is not None and name is not None:
            clause = phrase("design-other-name", topic=found.topic, found=found.name, wanted=name)
            designed = rule.written.place
        elif lacking is not None:
            clause = phrase("design-other-topic", found=found.topic, wanted=lacking.topic)
            designed = lacking.rule.written.place
        else:
            clause = phrase("design-extra-topic", topic=found.topic)
            designed = self._design.designed[ends][0].place if rule is None else rule.written.place
        place = self._exchanges.binding_of(found.rule.link, found.rule.position) or found.rule.written.place
        return self._about_topics(ends, clause, place, designed, entries)

    def _lacking(self, ends: Ends, wanted: Unmatched) -> Difference:
        entry, deployed = wanted.rule.written, self._design.deployed[ends]
        place = self._exchanges.binding_near(deployed, wanted.topic) or deployed[0].place
        clause = phrase("design-lacks-topic", topic=wanted.topic)
        if wanted.others:
            rule, name = wanted.others[0]
            place = rule.written.place
            if name is not None:
                clause = phrase("design-other-name", topic=wanted.topic, found=name, wanted=wanted.name)
        return self._about_topics(ends, clause, place, entry.place, [entry])

    def _about_topics(
        self, ends: Ends, clause: str, place: Place, designed: Place, entries: Sequence[LinkFilter]
    ) -> Difference:
        sides = self._sides
        draft = self._draft(ends, clause, place, _CORRECT_EITHER, [RelatedDraft(designed, "designed here")])
        signature = reason_of(clause), sides.signature(entries[0].filter, ends)
        keys: list[Hashable] = [(signature, sides.source(source)) for source in (place, designed)]
        keys.append((frozenset(ends), sides.source(place)))
        if place != self._design.deployed[ends][0].place:  # A template's line may differ by more than host names.
            keys.append((reason_of(clause), sides.source(place), sides.source(designed)))
        return self._difference(draft, [*keys, *_keys_of_filters(ends, entries)], ends)

    def _mismatch(
        self, check: Check, designed: Sequence[Link], deployed: Sequence[Link]
    ) -> tuple[Link, Mismatch] | None:
        """Return a designed link and a setting that differs from it, for a topic that both sides pass."""
        filters = [(link, position) for link in deployed for position in range(len(filters_of(link, self._syntax)))]
        if not any(check(own, link, position) for own in designed for link, position in filters):
            return None

        def mismatch(own: Rule, other: Rule) -> Mismatch | None:
            return check(own.link, other.link, other.position)

        comparison = FilterComparison(designed, deployed, self._syntax, self._built_in(deployed))
        pairs: list[tuple[Rule, Rule]] = []
        for found in comparison.only_second(lambda other, own: not mismatch(own, other)):
            pairs += ((own, found.rule) for own, name in found.others if name == found.name)
        for wanted in comparison.only_first(lambda own, other: not mismatch(own, other)):
            pairs += ((wanted.rule, other) for other, name in wanted.others if name == wanted.name)
        for own, other in pairs:
            if (first := mismatch(own, other)) is not None:
                return own.link, first
        return None

    def _other_setting(self, ends: Ends, designed: Link, mismatch: Mismatch) -> Difference:
        key, clause, place, advice, code = mismatch
        related = [RelatedDraft(designed.place.below(key), "designed here")]
        draft = self._draft(ends, clause, place, advice or _CORRECT_EITHER, related, code=code)
        sources = frozenset(ends), self._sides.source(place), self._sides.source(designed.place)
        keys: list[Hashable] = [(key, reason_of(clause), source) for source in sources]
        if key == "alternatives":
            links = designed, *self._design.deployed[ends]
            standbys = {standby for link in links for _, brokers in link.alternatives for standby in brokers}
            keys += (self._odd_brokers[standby] for standby in sorted(standbys) if standby in self._odd_brokers)
        return self._difference(draft, keys, ends)

    def _not_compared(self, ends: Ends, clause: str, help_: str) -> Difference:
        place = (self._design.designed.get(ends) or self._design.deployed[ends])[0].place
        draft = self._draft(ends, clause, place, help_, (), "not compared", UNCONFIRMED)
        return Difference(draft, ((reason_of(clause), self._sides.source(place)),))

    def _draft(
        self,
        ends: Ends,
        clause: str,
        place: Place,
        help_: str,
        related: Sequence[RelatedDraft],
        label: str = "deployed here",
        code: str = DIFFERS,
    ) -> Draft:
        links = self._design.designed.get(ends) or self._design.deployed.get(ends)
        tail, head = map(self._sides.name, (links[0].tail, links[0].head) if links else ends)
        if code == DIFFERS:
            message = phrase("design-link-differs", tail=tail, head=head, how=clause)
        else:
            message = phrase("design-link-not-compared", tail=tail, head=head, why=clause)
        return Draft(code, place, message, help_, related=related, label=label, data={"source": tail, "broker": head})

    def _difference(self, draft: Draft, keys: Sequence[Hashable], *all_ends: Ends) -> Difference:
        """Return a difference. If an end is a missing or extra broker, that alone is its mistake."""
        of_brokers = [self._odd_brokers[end] for ends in all_ends for end in ends if end in self._odd_brokers]
        return Difference(draft, tuple(of_brokers or keys), all_ends)

    def _keys_of_links(self, ends: Ends, links: Sequence[Link]) -> Iterator[Hashable]:
        return _keys_of_filters(ends, [entry for link in links for entry in filters_of(link, self._syntax)])


def _keys_of_filters(ends: Ends, entries: Sequence[LinkFilter]) -> Iterator[Hashable]:
    """Yield keys that a filter shares with the same filter in the opposite direction."""
    for entry in entries:
        yield frozenset(ends), entry.filter
        yield frozenset(ends), entry.add + entry.filter.removeprefix(entry.strip)


class ExchangeTopics:
    """The exchanges of one topology's design. Links of other products have none.

    - No link can carry every exchange, so one without ``topics`` needs to carry only those that the design names.
    - A shovel's queue and a filtering exchange have topics of their own, which the design does not mention.
    """

    def __init__(self, sides: Sides) -> None:
        self._sides = sides

    @cached_property
    def _exchanges(self) -> Exchanges:
        topology = self._sides.topology
        implied = {interest.filter for interest in topology.subscriptions or () if interest.is_implied}
        topics = required_topics(replace(topology, subscriptions=None) if implied else topology)
        links = (link for parallel in self._sides.design.designed.values() for link in parallel)
        return Exchanges(topics, (entry for link in links for entry in link.filters or ()))

    def _have_bindings(self, deployed: Sequence[Link]) -> bool:
        routes = [self._sides.routes.get(link.id) for link in deployed]
        has_exchanges = self._sides.topology.syntax_facts.has_exchanges
        return has_exchanges and all(
            link is not None and forwarding_of(link.owner.kind).has_bindings for link in routes
        )

    def own_topics(self, deployed: Sequence[Link]) -> Iterator[LinkFilter]:
        """Yield the topics of the links' own queues and exchanges, and the longer names of the design's queues."""
        if not self._have_bindings(deployed):
            return
        exchanges = self._exchanges
        for link in deployed:
            inner = {entry.pattern for entry in self._sides.routes[link.id].route.filters if entry.is_inner}
            for entry in link.filters or ():
                if entry.filter in inner and not self._is_named(entry.filter):
                    yield entry
            # The routing key of a message to a queue is the queue's name, so a design omits it.
            for queue in exchanges.queues:
                yield LinkFilter(link.place, f"{DEFAULT_EXCHANGE}.{queue}.*.#")

    def _is_named(self, topic: str) -> bool:
        """Return whether the design names the exchange or queue of a deployed filter."""
        address = address_of(topic)
        if address is None or address.exchange != DEFAULT_EXCHANGE:
            return address is None or address.exchange in self._exchanges.named
        return ".".join(word for word in address.key if word not in ("*", "#")) in self._exchanges.queues

    def binding_of(self, deployed: Link, position: int) -> Place | None:
        """Return the binding behind one filter of a deployed link, if it has one."""
        configured = self._sides.routes.get(deployed.id)
        filters = () if configured is None else configured.route.filters
        binding = filters[position].binding if position < len(filters) else None
        return None if binding is None else deployed.place.at_setting(binding)

    def binding_near(self, deployed: Sequence[Link], topic: str) -> Place | None:
        """Return a binding by which some links take other topics from the exchange of a topic."""
        wanted = address_of(topic)
        for link in deployed:
            for position, entry in enumerate(link.filters or ()):
                address = address_of(entry.filter)
                is_near = wanted and address and address.exchange == wanted.exchange
                if is_near and (place := self.binding_of(link, position)) is not None:
                    return place
        return None

    def needed(self, designed: Sequence[Link], deployed: Sequence[Link]) -> Sequence[Link]:
        """Return the designed links with only the topics that the deployed ones must pass. Raises `TooLarge`."""
        if not self._have_bindings(deployed):
            return designed
        try:
            return [replace(link, filters=tuple(self._filters(link))) for link in designed]
        except TooMany as error:
            raise TooLarge from error

    def _filters(self, link: Link) -> Iterator[LinkFilter]:
        for entry in filters_of(link, "amqp"):
            if entry.deny or (entry.syntax and not SYNTAXES[entry.syntax].has_exchanges):
                yield entry
                continue
            for part in self._exchanges.matching(entry.filter):
                # Each queue needs a shovel of its own, which the check of delivery demands where a route needs it.
                if part.queue is not None and part.topic != entry.filter:
                    continue
                # A prefix with its dot is no part of the topic of an empty routing key.
                needs_key = part.key == EVERYTHING and (entry.strip or entry.add)
                yield entry._replace(filter=f"{part.exchange}.*.#" if needs_key else part.topic)


class JetStreamSubjects:
    """The subjects of one topology's streams. Without streams, no subject may differ."""

    def __init__(self, sides: Sides) -> None:
        self._sides = sides
        self._streams = sides.topology.streams.values()

    def own(self, deployed: Sequence[Link]) -> list[LinkFilter]:
        """Return the filters of some deployed links that are for requests, replies and deliveries."""
        if not (self._streams or self._stored):
            return []
        entries = (entry for link in deployed for entry in link.filters or ())
        return [entry._replace(deny=False) for entry in entries if entry.filter.startswith(self._starts)]

    def optional(self, designed: Sequence[Link]) -> list[LinkFilter]:
        """Return the designed subjects that a connection need not pass. The requirements show those that it must.

        A source carries the stored subjects of a ``durable`` link. A deny list cannot protect a stored subject, so
        its link may allow only what the routes need.
        """
        if not self._stored:
            return []
        denied = (entry.filter for link in designed for entry in link.filters or () if entry.deny)
        # Each allow list ends with a filter that denies the rest.
        if any(text != ">" and any(self._stored_index.overlapping(text)) for text in denied):
            return [LinkFilter(NOWHERE, ">")]
        return [LinkFilter(NOWHERE, text) for text in self._stored] if any(link.durable for link in designed) else []

    @cached_property
    def _starts(self) -> tuple[str, ...]:
        deliveries = {source.delivery.partition(".")[0] for stream in self._streams for source in stream.sources}
        return *_OWN_STARTS, *(f"{token}." for token in deliveries)

    @cached_property
    def _stored(self) -> list[str]:
        """Return the subjects of the designed origins, or else those of the deployed ones."""
        if not self._sides.topology.syntax_facts.has_streams:
            return []
        alone = self._sides.alone
        entry_stores = alone.topology.entry_stores.values() if alone and alone.topology else ()
        designed = {stored.subject for stored in map(stored_subject, entry_stores) if stored is not None}
        return sorted(designed or {subject for stream in self._streams for subject in stream.subjects})

    @cached_property
    def _stored_index(self) -> TopicIndex:
        return TopicIndex(self._stored, "nats")


class Rule(NamedTuple):
    """The filter at `position` of a link, as it is written and compiled."""

    link: Link
    position: int
    written: LinkFilter
    compiled: ArcFilter
    topics: Constraint


#: Decides whether the second rule can stand in for the first, apart from its topics.
Agrees: TypeAlias = Callable[[Rule, Rule], bool]


class Unmatched(NamedTuple):
    """A `topic` that `rule` passes as `name`, and the rule that each link of the other side applies to it."""

    topic: str
    name: str
    rule: Rule
    #: Each comes with the name that it gives, which is None for a denial.
    others: tuple[tuple[Rule, str | None], ...]


class _Rules:
    """The rules of one link. The first that matches a topic applies."""

    def __init__(self, link: Link, entries: Sequence[ArcFilter]) -> None:
        self.all: list[Rule] = []
        for position, entry in enumerate(entries):
            assert entry.given is not None
            assert entry.pattern is not None
            self.all.append(Rule(link, position, entry.given, entry, whole(entry.pattern)))
        self._index = PrefixIndex(prefix_of(entry.pattern) for entry in entries)

    def near(self, rule: Rule) -> list[Rule]:
        """Return the rules that may share a topic with `rule`, in order."""
        return [self.all[position] for position in self._index.along(prefix_of(rule.compiled.pattern))]

    def passing(self) -> Iterator[tuple[Rule, Constrained]]:
        """Yield each rule that is no denial, with the topics to which it applies."""
        for rule in self.all:
            if not rule.written.deny:
                earlier = tuple(other.topics for other in self.near(rule) if other.position < rule.position)
                yield rule, Constrained((rule.topics,), earlier)


def spelling_of(links: Iterable[Link], syntax: Syntax) -> Hashable:
    """Return a key that is equal for links whose filters plainly mean the same. It saves most searches."""
    parts: set[Hashable] = set()
    for link in links:
        entries = filters_of(link, syntax)
        keys = tuple((entry.syntax or syntax, *entry._replace(place=NOWHERE, syntax=None)) for entry in entries)
        if len({(entry.deny, entry.strip, entry.add, entry.to) for entry in entries}) > 1:
            parts.add(keys)  # The order matters.
        else:
            parts.update(keys)
    return frozenset(parts)


class FilterComparison:
    """Compares the filters of two lists of one-way links, apart from the topics that an `exempt` filter matches.

    For example, a link for ``a/#`` equals two links for ``a`` and ``a/+/#``. It differs from one for ``a/+/#`` alone in
    the topic ``a``. The search takes the topics of each filter, removes those that the other side treats alike, and
    asks for an example of the rest. The methods raise `TooLarge`.
    """

    def __init__(
        self, first: Sequence[Link], second: Sequence[Link], syntax: Syntax, exempt: Sequence[LinkFilter] = ()
    ) -> None:
        links = [*first, *second, Link("exempt", NOWHERE, 0, 1, filters=tuple(exempt))]
        bare = [Link(link.id, link.place, 0, 1, one_way=True, filters=filters_of(link, syntax)) for link in links]
        net = net_of(Topology("", _ENDS, bare, topics=(), protocol="relay", syntax=syntax))
        *rules, of_exempt = (_Rules(link, arc.entries) for link, arc in zip(links, net.arcs, strict=True))
        self._first, self._second = rules[: len(first)], rules[len(first) :]
        self._exempt = tuple(rule.topics for rule in of_exempt.all)
        self._language = net.language
        self._sets = TopicSets(net.language)

    def only_first(self, agrees: Agrees | None = None) -> Iterator[Unmatched]:
        """Yield an example for each filter of the first links that passes more than the second links."""
        return self._unmatched(self._first, self._second, agrees)

    def only_second(self, agrees: Agrees | None = None) -> Iterator[Unmatched]:
        """Like `only_first`, with the sides exchanged."""
        return self._unmatched(self._second, self._first, agrees)

    def through_both(self) -> tuple[str, Rule] | None:
        """Return a topic that crosses a first link and then a second one, with the rule of the second."""
        onward = [passing for rules in self._second for passing in rules.passing()]
        for rule, topics in (passing for rules in self._first for passing in rules.passing()):
            for part in self._by_rewrite(topics, [rule]):
                for next_rule, accepted in onward:
                    if (topic := self._arriving_in(part, rule, accepted)) is not None:
                        return self._language.text(topic), next_rule
        return None

    def _arriving_in(self, topics: Constrained, rule: Rule, accepted: Constrained) -> Tokens | None:
        """Return one of `topics` whose new name is `accepted`. The rule must rewrite them all alike."""
        example = self._sets.example(topics) or ()
        name, added = self._name(rule, example), rule.compiled.add
        if rule.compiled.whole:
            return example if self._sets.contains(accepted, name) else None
        stripped = example[: len(example) + len(added) - len(name)]

        def before_rewrite(constraint: Constraint) -> Constraint:
            places = constraint.places
            for token in added:
                places = constraint.pattern.step(places, token, self._language.separator)
            return Constraint(constraint.pattern, stripped, places)

        inside, outside = map(before_rewrite, accepted.inside), map(before_rewrite, accepted.outside)
        return self._sets.example(Constrained((*topics.inside, *inside), (*topics.outside, *outside)))

    def _unmatched(self, own: Sequence[_Rules], others: Sequence[_Rules], agrees: Agrees | None) -> Iterator[Unmatched]:
        for rule, topics in (passing for rules in own for passing in rules.passing()):
            parts = self._filled([_outside(topics, *self._exempt)])
            for rules in others:
                near = rules.near(rule)
                parts = self._filled(rest for part in parts for rest in self._not_passed(part, rule, near, agrees))
                if len(parts) > _MAX_PARTS:
                    raise TooLarge
            if parts:
                yield self._described(self._typical(parts, rule), rule, others)

    def _not_passed(
        self, topics: Constrained, rule: Rule, others: Sequence[Rule], agrees: Agrees | None
    ) -> Iterator[Constrained]:
        """Yield the parts of `topics` that the rules of one link do not pass as `rule` does."""
        for other in others:
            shared = _inside(topics, other.topics)
            if other.written.deny or (agrees is not None and not agrees(rule, other)):
                yield shared
            elif _rewrite(rule) != _rewrite(other):
                yield from self._named_differently(shared, rule, other)
            if other.topics == rule.topics:
                return
            topics = _outside(topics, other.topics)
        yield topics

    def _named_differently(self, topics: Constrained, rule: Rule, other: Rule) -> Iterator[Constrained]:
        for part in self._by_rewrite(topics, [rule, other]):
            example = self._sets.example(part) or ()
            if rule.compiled.whole != other.compiled.whole:
                # A fixed name equals a rewritten one for at most one topic.
                fixed, free = (rule, other) if rule.compiled.whole else (other, rule)
                rest = fixed.compiled.add[len(free.compiled.add) :]
                candidates = (rest, free.compiled.strip + rest)
                alike = (topic for topic in candidates if self._name(free, topic) == fixed.compiled.add)
                yield _outside(part, *(whole(exactly(topic)) for topic in alike))
            elif self._name(rule, example) != self._name(other, example):
                yield part

    def _by_rewrite(self, topics: Constrained, rules: Sequence[Rule]) -> list[Constrained]:
        """Split a set so that each rule strips its prefix from all or none of the topics of a part."""
        parts = self._filled([topics])
        for prefix in dict.fromkeys(rule.compiled.strip for rule in rules if rule.compiled.strip):
            without_rest = prefix if self._language.glued else (*prefix, "")
            for constraint in (whole(begins(prefix)), whole(exactly(without_rest))):
                parts = self._filled(half(part, constraint) for part in parts for half in (_inside, _outside))
        return parts

    def _filled(self, parts: Iterable[Constrained]) -> list[Constrained]:
        return [part for part in parts if self._sets.example(part) is not None]

    def _name(self, rule: Rule, topic: Tokens) -> Tokens:
        return rule.compiled.renamed(topic, glued=self._language.glued)

    def _typical(self, parts: Sequence[Constrained], rule: Rule) -> Tokens:
        """Return an example of some non-empty sets. For ``a/#``, prefer ``a/x`` to ``a``."""
        longer = whole(begins(prefix_of(rule.compiled.pattern)))
        return self._sets.example(_inside(parts[0], longer)) or self._sets.example(parts[0]) or ()

    def _described(self, topic: Tokens, rule: Rule, others: Sequence[_Rules]) -> Unmatched:
        text = self._language.text
        applied = []
        for rules in others:
            other = next((other for other in rules.near(rule) if self._sets.matches(other.topics, topic)), None)
            if other is not None:
                applied.append((other, None if other.written.deny else text(self._name(other, topic))))
        return Unmatched(text(topic), text(self._name(rule, topic)), rule, tuple(applied))


def unfiltered(links: Iterable[Link]) -> list[Link]:
    """Return links that pass every topic."""
    return [replace(link, filters=None) for link in links]


def _rewrite(rule: Rule) -> Hashable:
    return rule.compiled.strip, rule.compiled.add, rule.compiled.whole


def _inside(topics: Constrained, *constraints: Constraint) -> Constrained:
    return Constrained((*topics.inside, *constraints), topics.outside)


def _outside(topics: Constrained, *constraints: Constraint) -> Constrained:
    return Constrained(topics.inside, (*topics.outside, *constraints))

"""Finds the missing, extra and different links of a deployment.

Each direction and each filter gives a difference of its own, so that a baseline hides no later one. Their keys join
those of one mistake: the directions of a connection, a topic that flows the wrong way, and the members of a fleet.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase, reason_of
from momlint.deployments.designs.context import DIFFERS, UNCONFIRMED, Difference, Sides
from momlint.deployments.designs.exchange_topics import ExchangeTopics
from momlint.deployments.designs.filters import FilterComparison, Rule, Unmatched, spelling_of, unfiltered
from momlint.deployments.designs.jetstream_subjects import JetStreamSubjects
from momlint.deployments.designs.settings import Check, LinkSettings, Mismatch
from momlint.findings import Draft, Place, RelatedDraft
from momlint.model.facts.stores import Location
from momlint.model.topology.design import Ends, filters_of
from momlint.model.topology.resolved import Link, LinkFilter

_REMOVE_LINK = "remove the link, or add it to `links`"
_CORRECT_EITHER = "correct the broker's configuration, or the design if the deployment is right"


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
        if (refused := sides.refused_right(ends)) is not None:
            place, advice, permission = refused
            related = [RelatedDraft(designed[0].place, "designed here")]
            draft = self._draft(ends, phrase("design-link-without-right"), place, advice, related, "not permitted")
            difference = self._difference(draft, [("missing", frozenset(ends)), ("missing", sides.source(place))], ends)
            return difference._replace(blame=permission)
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

"""Compares links by the topics that they pass and the names that they give, for all topics.

For example, a link for ``a/#`` equals two links for ``a`` and ``a/+/#``. It differs from one for ``a/+/#`` alone in the
topic ``a``. The search takes the topics of each filter, removes those that the other side treats alike, and asks for an
example of the rest. The methods raise `TooLarge`.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.model.bridged.filters import Tokens, begins, exactly
from momlint.model.bridged.link_filters import ArcFilter, PrefixIndex, prefix_of
from momlint.model.bridged.network import net_of
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.model.facts.syntaxes import Syntax
from momlint.model.topology.design import filters_of
from momlint.model.topology.resolved import NOWHERE, Broker, Link, LinkFilter, Topology

#: The most sets into which the other side may split the topics of one filter.
_MAX_PARTS: Final = 2_000
_ENDS: Final = (Broker("tail", NOWHERE), Broker("head", NOWHERE))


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
    """Compares the filters of two lists of one-way links, apart from the topics that an `exempt` filter matches."""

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

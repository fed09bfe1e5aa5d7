"""Describes one version of a bridged topology by names and filters, so that it can be compared with another.

`NamedNetwork` follows topic prefixes through the filters. The prefixes ignore loop prevention and wildcards, so they
cover every topic that really travels, and often more.

`FilterDescriber` writes a set of topics as filters in the topology's own syntax. A filter starts as one topic of the
set. Wildcards then replace its levels for as long as it stays inside the set.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence, Set
from functools import cache
from typing import NamedTuple, TypeAlias

from momlint.findings.change_records import TopicDescription
from momlint.model.bridged.filters import Language, Tokens
from momlint.model.bridged.leaves import filter_traits
from momlint.model.bridged.link_filters import ArcFilter, PrefixIndex, overlap, prefix_after, prefix_of
from momlint.model.bridged.network import Arc, BridgedNetwork, net_of
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import Rewritten
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, beginning, whole
from momlint.model.topology import Topology
from momlint.model.topology.resolved import NOWHERE

#: A set that needs more filters than this is described by an example.
_MAX_FILTERS = 4

#: The topics with a prefix at a named broker.
Port: TypeAlias = tuple[str, Tokens]
#: Prefixes are cut to this many tokens, because a loop can lengthen them without end.
_MAX_TOKENS = 64


def shared_prefix(topics: Constrained) -> Tokens:
    """Return a prefix that all topics of a set share."""
    return max(map(beginning, topics.inside), key=len, default=())


def intersection(one: Constrained, other: Constrained) -> Constrained:
    """Return the topics in both sets, without the exclusions that cannot apply."""
    prefix = max(shared_prefix(one), shared_prefix(other), key=len)
    outside = (constraint for constraint in (*one.outside, *other.outside) if overlap(prefix, beginning(constraint)))
    return Constrained(tuple(dict.fromkeys((*one.inside, *other.inside))), tuple(dict.fromkeys(outside)))


class Partition:
    """Disjoint sets of topics, indexed by prefix."""

    def __init__(self, parts: Sequence[Constrained]) -> None:
        self.parts = parts
        self._index = PrefixIndex(map(shared_prefix, parts))
        self._exclusions = cache(lambda number: PrefixIndex(map(beginning, parts[number].outside)))

    def near(self, topics: Constrained) -> list[int]:
        """Return the indices of the parts that may overlap a set of topics."""
        return self._index.along(shared_prefix(topics))

    def for_prefix(self, number: int, prefix: Tokens) -> Constrained:
        """Return a part without the exclusions that cannot apply to topics with this prefix."""
        inside, outside = self.parts[number]
        return Constrained(inside, tuple(outside[index] for index in self._exclusions(number).along(prefix)))


class FilterDescriber:
    """Converts topic sets to filters, and caches the results. The methods raise `TooLarge`."""

    def __init__(self, language: Language) -> None:
        self.language = language
        self.sets = TopicSets(language)
        self._covers: dict[tuple[Constraint, ...], tuple[str, ...] | None] = {}
        self._topics = cache(self._describe_set)

    def describe(self, partition: Partition, selected: Set[int]) -> Iterator[TopicDescription]:
        """Describe the `selected` parts as topic filters. The partition must cover what any part excludes."""
        merged: list[Constrained] = []
        for topics in sorted(
            (partition.parts[number] for number in sorted(selected)), key=lambda part: len(part.inside)
        ):
            if any(self._within(topics, part.inside) for part in merged):
                continue
            wider = Constrained(topics.inside, ())
            others = (partition.parts[number] for number in partition.near(wider) if number not in selected)
            if topics.outside and len(selected) > 1 and not any(self._overlap(wider, part) for part in others):
                merged.append(wider)
                yield self._topics(wider)
            else:
                yield self._topics(topics)

    def of_set(self, topics: Constrained) -> TopicDescription:
        """Describe one set of topics."""
        return self._topics(topics)

    def renamed(self, topics: TopicDescription, rewrite: Rewritten) -> tuple[str, ...]:
        """Return the filters for a set of topics after remapping, or an example topic if it has no filters."""
        if rewrite.is_fixed:
            return (self.language.text(rewrite.add),)
        names = map(self.language.tokens, topics.filters or (topics.example,))
        return tuple(self.language.text((*rewrite.add, *name[rewrite.cut :])) for name in names)

    def _describe_set(self, topics: Constrained) -> TopicDescription:
        example = self.language.text(self.sets.example(topics) or ())
        filters = self._cover(topics.inside)
        excluded = [self._cover((*topics.inside, constraint)) for constraint in topics.outside]
        if filters is None or None in excluded:
            return TopicDescription((), (), example)
        return TopicDescription(
            filters, tuple(dict.fromkeys(text for cover in excluded for text in cover or ())), example
        )

    def _cover(self, inside: tuple[Constraint, ...]) -> tuple[str, ...] | None:
        """Return filters that match exactly the topics in all of `inside`, or None if that takes too many."""
        if inside not in self._covers:
            filters: list[Tokens] = []
            while len(filters) <= _MAX_FILTERS and (
                example := self.sets.example(Constrained(inside, tuple(map(self._constraint, filters))))
            ):
                filters.append(self._widen(example, inside))
            self._covers[inside] = tuple(map(self._text, filters)) if len(filters) <= _MAX_FILTERS else None
        return self._covers[inside]

    def _widen(self, example: Tokens, inside: tuple[Constraint, ...]) -> Tokens:
        """Generalise an example topic to a wildcard filter, and return the filter's levels.

        The filter matches only topics that satisfy `inside`. Each level is replaced with a wildcard, from last to
        first, and then multi-level wildcards are inserted. A step is kept if it matches more topics and stays inside
        the set.
        """
        language = self.language
        single, many = language.facts.single, language.facts.rest
        anywhere = language.facts.inner_rest == "wildcard"
        levels = tuple(language.facts.split(language.text(example))) if language.facts.has_levels else example

        def better(current: Tokens, candidate: Tokens) -> Tokens:
            if not anywhere and many in candidate[:-1]:
                return current
            topics = Constrained((self._constraint(candidate),), ())
            fits = self._within(topics, inside) and not self._within(topics, (self._constraint(current),))
            return candidate if fits else current

        for index in reversed(range(len(levels))):
            for wildcard in (single, many):
                levels = better(levels, (*levels[:index], wildcard, *levels[index + 1 :]))
        for index in reversed(range(len(levels) + 1)):
            levels = better(levels, (*levels[:index], many, *levels[index:]))
        return levels

    def _text(self, levels: Tokens) -> str:
        return self.language.facts.join(levels)

    def _constraint(self, levels: Tokens) -> Constraint:
        return whole(self.language.filter(self._text(levels)))

    def _within(self, topics: Constrained, inside: Sequence[Constraint]) -> bool:
        return not any(self._overlap(topics, Constrained((), (constraint,))) for constraint in inside)

    def _overlap(self, first: Constrained, second: Constrained) -> bool:
        return (
            overlap(shared_prefix(first), shared_prefix(second))
            and self.sets.example(intersection(first, second)) is not None
        )


def sets_of(language: Language, topics: TopicDescription) -> list[Constrained]:
    """Convert a description of topics back to sets. One without filters stands for its example."""
    excluded = tuple(whole(language.filter(text)) for text in topics.excluded)
    return [Constrained((whole(language.filter(text)),), excluded) for text in topics.filters or (topics.example,)]


class NamedArc(NamedTuple):
    """An arc that can be compared between versions. `link` and `connection` are its split-horizon groups."""

    tail: str
    head: str
    link: Hashable
    connection: Hashable
    settings: Arc
    entries: tuple[ArcFilter, ...]


def comparable_nets(old: Topology, new: Topology) -> tuple[BridgedNetwork, BridgedNetwork]:
    """Build the networks of two versions so that both split topics into tokens in the same way."""
    nets = net_of(old), net_of(new)
    glued, dollars = any(net.language.glued for net in nets), any(net.language.dollars for net in nets)
    if all((net.language.glued, net.language.dollars) == (glued, dollars) for net in nets):
        return nets
    return net_of(old, glued=glued, dollars=dollars), net_of(new, glued=glued, dollars=dollars)


def behaviour(entry: ArcFilter) -> Hashable:
    """Return what a filter does, without its location."""
    return entry.pattern, entry.strip, entry.add, filter_traits(entry)


class NamedNetwork:
    """The arcs of a topology whose brokers are called `names`, with their filters indexed by prefix."""

    def __init__(self, net: BridgedNetwork, names: Sequence[str]) -> None:
        self.net = net
        self.names = names
        self.index = {name: number for number, name in enumerate(names)}
        self.arcs = [*self._named_arcs()]
        #: Each filter with the index of its arc.
        self.filters = [(number, entry) for number, arc in enumerate(self.arcs) for entry in arc.entries]
        self._leaving: dict[str, PrefixIndex] = defaultdict(PrefixIndex)
        self._arriving: dict[str, PrefixIndex] = defaultdict(PrefixIndex)
        for number, (arc, entry) in enumerate(self.filters):
            self._leaving[self.arcs[arc].tail].add(prefix_of(entry.pattern), number)
            self._arriving[self.arcs[arc].head].add(prefix_after(entry), number)

    def _named_arcs(self) -> Iterator[NamedArc]:
        links = self.net.topology.links
        uses = Counter(link.id for link in links)
        for arc in self.net.arcs:
            link = links[arc.link]
            key = link.id, arc.link if uses[link.id] > 1 else None
            connection = key if link.connection is None else link.connection
            settings = arc._replace(link=0, tail=0, head=0, entries=(), connection="", place=NOWHERE)
            settings = settings._replace(own_wire=None, needs=(), hops=1)
            yield NamedArc(
                tail=self.names[arc.tail],
                head=self.names[arc.head],
                link=key,
                connection=connection,
                settings=settings,
                entries=arc.entries,
            )

    def settings(self, broker: str) -> Hashable:
        """Return the settings of a broker that apply to all topics, or None if there is no such broker."""
        number, net = self.index.get(broker), self.net
        if number is None:
            return None
        external = net.topology.brokers[number].external
        return net.guards[number], external, net.subscriptions_unknown(number), net.asks

    def identity(self, broker: str) -> str | None:
        """Return the name under which loop detection records a broker, if it does."""
        return self.net.identity[self.index[broker]] if broker in self.index else None

    def clients(self, broker: str) -> tuple[Sequence[Need], Sequence[Need]]:
        """Return the publications and the subscriptions of a broker."""
        number = self.index.get(broker, -1)
        subscriptions = (*self.net.wanted_at.get(number, ()), *self.net.entry_subscribers_at.get(number, ()))
        return self.net.published_at.get(number, ()), subscriptions

    def leaving(self, broker: str, prefix: Tokens) -> list[int]:
        """Return the indices of the `filters` that may match these topics."""
        return self._leaving[broker].along(prefix)

    def successors(self, broker: str, prefix: Tokens) -> Iterator[Port]:
        """Yield where these topics can be after one hop."""
        for number in self.leaving(broker, prefix):
            arc, entry = self.filters[number]
            topics = max(prefix, prefix_of(entry.pattern), key=len)
            rest = topics[len(entry.strip) :]
            is_known = not entry.whole and topics[: len(entry.strip)] == entry.strip and rest != ("",)
            yield self.arcs[arc].head, entry.add + rest if is_known else entry.add

    def predecessors(self, broker: str, prefix: Tokens) -> Iterator[Port]:
        """Yield where these topics can have been one hop earlier."""
        for number in self._arriving[broker].along(prefix):
            arc, entry = self.filters[number]
            matched, rest = prefix_of(entry.pattern), () if entry.whole else prefix[len(entry.add) :]
            # A topic that does not start with `strip` keeps its beginning.
            earlier_prefixes = (entry.strip + rest, rest) if entry.strip else (rest,)
            for topics in earlier_prefixes:
                if overlap(topics, matched):
                    yield self.arcs[arc].tail, max(topics, matched, key=len)


def closure(
    ports: Iterable[Port], steps: Sequence[Callable[[str, Tokens], Iterable[Port]]], budget: int
) -> dict[str, list[Tokens]]:
    """Return the sorted, disjoint prefixes that the `steps` reach at each broker.

    After `budget` steps, each further broker gets the empty prefix, which covers all topics and ends the search.
    """
    reached: dict[str, set[Tokens]] = defaultdict(set)
    pending = [*ports]
    for count, (broker, exact) in enumerate(pending):
        prefix = exact[:_MAX_TOKENS] if count < budget else ()
        if prefix not in reached[broker] and not _extends(prefix, reached[broker]):
            reached[broker].add(prefix)
            pending += dict.fromkeys(port for step in steps for port in step(broker, prefix))
    return {
        broker: sorted(prefix for prefix in prefixes if not _extends(prefix, prefixes))
        for broker, prefixes in reached.items()
    }


def _extends(prefix: Tokens, others: set[Tokens]) -> bool:
    return any(prefix[:length] in others for length in range(len(prefix)))

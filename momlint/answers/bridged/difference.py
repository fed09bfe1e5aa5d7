"""Compares the deliveries of two versions of a bridged topology, for ``momlint diff``. Start with `VersionComparison`.

`Difference` compares them in normal operation, for all topics. Each version divides a broker's topics into *classes*
that all links treat alike. A `TopicSpread` lists where one class arrives, and under which rewrites. All topics in the
intersection of an old and a new class change in the same way, so one example decides the whole intersection.

A message behaves the same in both versions unless it can reach a changed filter, broker or subscription, so only the
`affected_topics` are compared. Two publishers are *twins* if they have the same neighbours and the same settings for
those topics. Exchanging their names then changes nothing, so one comparison serves both.

Some edits, such as removing a standby address, change nothing until a broker fails. So `VersionComparison` also applies
each declared scenario and each tolerated failure to both versions.

`ClientDifference` intersects the changed deliveries with each client's *interests*: the topics that its settings name,
or that its user may read.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import islice
from typing import Literal, NamedTuple

from momlint.answers.bridged.clients import Clients
from momlint.answers.bridged.message import TracedMessage, explain
from momlint.answers.bridged.results import ClientInterest, InterestIndex
from momlint.answers.bridged.routes import Scenarios
from momlint.answers.bridged.versions import (
    FilterDescriber,
    NamedArc,
    NamedNetwork,
    Partition,
    Port,
    behaviour,
    closure,
    comparable_nets,
    intersection,
    shared_prefix,
)
from momlint.answers.bridged.walks import TopicSpread, finite, spreads
from momlint.answers.records import Explanation, InterestChange
from momlint.base.errors import TooLarge
from momlint.findings.change_records import FailureScenario, FlowChange, FlowKind, TopicDescription
from momlint.model.bridged import link_filters
from momlint.model.bridged.filters import Pattern, Tokens, exactly
from momlint.model.bridged.leaves import need_traits
from momlint.model.bridged.link_filters import ArcFilter, overlap, prefix_of
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.scenarios import (
    MAX_FAILURES,
    Scenario,
    colours_of,
    is_tolerated,
    scenario_in,
    scenario_of,
    tolerance_of,
    tolerated,
)
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import Rewritten, coinciding
from momlint.model.bridged.topic_sets import Constrained, Constraint, whole
from momlint.model.facts.clients import ClientHop
from momlint.model.topology import Topology
from momlint.model.topology.resolved import Topic
from momlint.prove.bridged.failures.exemptions import ScenarioExemptions
from momlint.prove.bridged.graph.arrivals import bit_set
from momlint.prove.bridged.graph.duplicates import counted_together, deciding_filters
from momlint.prove.bridged.graph.topic_classes import Classes

#: The steps of a prefix search, per filter and broker, before it stops distinguishing topics.
_STEPS = 10


class VersionComparison:
    """Two versions of a topology. `renamed` maps old broker names to new ones. The methods raise `TooLarge`."""

    #: `breaking` compares at most this many tolerated failures.
    most_failures = MAX_FAILURES

    def __init__(self, old: Topology, new: Topology, renamed: Mapping[str, str]) -> None:
        self._old, self._new = comparable_nets(old, new)
        self._renamed, self._scenarios = renamed, Scenarios(self._new)
        self._normal = Difference(self._old, self._new, renamed)

    @property
    def searches(self) -> int:
        """Count the comparisons that normal operation needs."""
        return self._normal.searches

    def changes(self, origin: str, *, in_old: bool, in_new: bool, ignored: Collection[str]) -> Iterator[FlowChange]:
        """Yield the changes in normal operation for the messages of `origin`, except at the `ignored` brokers."""
        return self._normal.changes(origin, in_old=in_old, in_new=in_new, ignored=ignored)

    @cached_property
    def clients(self) -> Clients:
        """Return the answers about the clients of the new version."""
        return Clients(self._new)

    def at_clients(self, pairs: Sequence[tuple[ClientHop, ClientHop]]) -> Iterator[InterestChange]:
        """Yield the topics that links no longer bring or newly bring to each client, given its old and new hop."""
        return ClientDifference(Clients(self._old), self.clients, pairs).changes(self._normal)

    def explained(self, origin: str, dest: str, topic: str, *, is_old: bool) -> Explanation | None:
        """Explain a delivery in one version, unless that lacks one of the brokers. They have their new names."""
        net, renamed = (self._old, self._renamed) if is_old else (self._new, {})
        numbers = {renamed.get(name, name): number for number, name in enumerate(net.names)}
        if origin not in numbers or dest not in numbers:
            return None
        return explain(TracedMessage(net, numbers[origin], topic), numbers[dest])

    def in_colour(self, name: str) -> Iterator[FlowChange]:
        """Yield all changes in the named failure scenario, if the new version declares it. Raise `TooLarge`."""
        for scenario in colours_of(self._new):
            if scenario.colour is not None and scenario.colour.name == name:
                yield from self.changes_in(scenario)

    def count_failures(self) -> int:
        """Count the declared and the tolerated failures."""
        declared = sum(colour.has_failures for colour in self._new.topology.colours)
        return declared + tolerance_of(self._new).failures

    def breaking(self, normal: Sequence[FlowChange]) -> Iterator[FlowChange]:
        """Yield each breaking change that `normal` lacks, with the first scenario that has it. Raise `TooLarge`."""
        if not self._normal.affected and _failover(self._old) == _failover(self._new):
            return
        known = {_key(change, broker) for change in normal for broker in change.destinations}
        tolerated_scenarios = [*islice(tolerated(self._new), MAX_FAILURES + 1)]
        scenarios = [*colours_of(self._new), *(tolerated_scenarios if len(tolerated_scenarios) <= MAX_FAILURES else ())]
        while scenarios:
            scenario = scenarios.pop(0)
            if not scenario.failed:
                continue
            for change in self.changes_in(scenario):
                brokers = tuple(broker for broker in change.destinations if _key(change, broker) not in known)
                if change.breaking and brokers:
                    known.update(_key(change, broker) for broker in brokers)
                    yield change._replace(destinations=brokers)
        if len(tolerated_scenarios) > MAX_FAILURES:
            raise TooLarge

    def changes_in(self, scenario: Scenario) -> Iterator[FlowChange]:
        """Yield all changes in a scenario of the new version."""
        scenario = replace(scenario, normal=self._new)
        unbound = self._scenarios.unbound(scenario)
        difference = Difference(self.in_old(scenario).working, scenario.working, self._renamed, unbound)
        colour = None if scenario.colour is None else scenario.colour.name
        failure = FailureScenario(scenario.names, colour)
        may_cut_off = self._new.topology.unprotected and scenario.failed and is_tolerated(scenario)
        exemptions = ScenarioExemptions(scenario) if may_cut_off else None
        for origin in self._renamed.values():
            for change in difference.changes(origin):
                parts = [change] if exemptions is None else self._divided(change, origin, scenario, exemptions)
                yield from (part._replace(failure=failure) for part in parts)

    def _divided(
        self, change: FlowChange, origin: str, scenario: Scenario, exemptions: ScenarioExemptions
    ) -> Iterator[FlowChange]:
        """Separate the destinations that ``failures.unprotected`` exempts. A loss there is not breaking."""
        numbers, moved = self._new.numbers, scenario.moved
        publishers = bit_set(homes_of(numbers[origin], moved.publishers))
        exempt: list[str] = []
        required: list[str] = []
        for broker in change.destinations:
            homes = homes_of(numbers[broker], moved.subscribers) if broker in numbers else []
            is_exempt = homes and all(exemptions.cut_off(publishers, home) == publishers for home in homes)
            (exempt if is_exempt else required).append(broker)
        if required:
            yield change._replace(destinations=tuple(required))
        if exempt:
            yield change._replace(destinations=tuple(exempt), breaking=False)

    def in_old(self, scenario: Scenario) -> Scenario:
        """Return the same failures in the old version.

        If the old version lacks one of the failed parts, prefer its declared scenario of the same name.
        """
        old, new = self._old, self._new
        brokers = {new.names[broker] for broker in scenario.down}
        connections = {name for element in scenario.failed for name in element.connections}
        links = _link_names(new, (arc.link for arc in new.arcs if arc.wire in connections))
        old_links = []
        if links:
            old_links = [number for number in range(len(old.topology.links)) if links & _link_names(old, [number])]
        same_failures = scenario_of(
            old,
            old_links,
            [number for number, name in enumerate(old.names) if self._renamed.get(name) in brokers],
            # A member matters only if its brokers stop in one of the two versions.
            [member for member in scenario.members if member in old.membership.set_of],
        )
        name = scenario.colour and scenario.colour.name
        same_name = [colour for colour in old.topology.colours if colour.name == name]
        if same_name and len(same_failures.failed) < len(scenario.failed):
            return scenario_in(old, same_name[0])
        return same_failures


def homes_of(server: int, moves: Mapping[int, int | None]) -> list[int]:
    """Return the brokers whose clients a broker serves."""
    return [server, *(home for home, target in moves.items() if target == server)]


def _link_names(net: BridgedNetwork, links: Iterable[int]) -> set[str]:
    return {net.topology.links[number].wire or net.topology.links[number].id for number in links}


def _key(change: FlowChange, broker: str) -> tuple[object, ...]:
    return change.kind, change.topics.filters or change.topics.example, change.topics.excluded, change.sources, broker


def _failover(net: BridgedNetwork) -> object:
    """Return a value that is equal for topologies with the same standby addresses, takeover targets and members."""
    links, membership = [(link.id, link.alternatives) for link in net.topology.links], net.membership
    return net.names, links, net.topology.takeover, membership.runners, membership.peers


class ClientDifference:
    """Compares the messages from other brokers that reach the clients of both versions. `changes` raises `TooLarge`."""

    def __init__(self, old_topics: Clients, topics: Clients, pairs: Sequence[tuple[ClientHop, ClientHop]]) -> None:
        self._topics, self._filters = topics, topics.filters
        current: list[ClientInterest] = []
        kept: list[ClientInterest] = []
        required = {end.name for topic in topics.net.topology.topics for end in topic.clients}
        for before, after in pairs:
            interests, former = topics.interests(after), old_topics.interests(before)
            if after.client in required:
                interests, former = [*interests, *topics.readable(after)], [*former, *old_topics.readable(before)]
            former_topics = {interest.topics for interest in former}
            current += interests
            kept += (interest for interest in interests if interest.topics in former_topics)
        self._current, self._kept = InterestIndex(current), InterestIndex(kept)
        self._has_interests = bool(current)

    def changes(self, difference: Difference) -> Iterator[InterestChange]:
        """Yield the topics that each client no longer gets or newly gets, with the brokers that publish them."""
        if not self._has_interests:
            return
        for change in difference.spread_changes():
            for node in dict.fromkeys([*change.old.copies, *change.new.copies]):
                if change.old.copies.get(node, {}).keys() != change.new.copies.get(node, {}).keys():
                    yield from self._at_node(change, node)

    def _at_node(self, change: SpreadChange, destination: str) -> Iterator[InterestChange]:
        """Yield the topics that the clients at `destination` lose or gain through one `SpreadChange`."""
        first, *twins = change.origins
        if destination == first:
            return  # The original message is not a delivery that can be lost or gained.
        nodes = [destination]
        if twins and destination == twins[0]:
            # Twins are interchangeable, so the first origin gets the same messages from its twin.
            nodes.append(first)
        for node in nodes:
            sources = tuple(origin for origin in change.origins if origin != node)
            kinds: dict[Literal["lost", "gained"], tuple[InterestIndex, TopicSpread, TopicSpread]] = {
                "lost": (self._kept, change.old, change.new),
                "gained": (self._current, change.new, change.old),
            }
            for kind, (index, having, lacking) in kinds.items():
                for rewrite in having.rewrites(destination):
                    for interest in index.near(node, change.topics, rewrite):
                        for topics in self._only_by(change.topics, rewrite, lacking.rewrites(destination), interest):
                            yield self._change(kind, interest, self._filters.of_set(topics), rewrite, sources)

    def _only_by(
        self, published: Constrained, rewrite: Rewritten, others: Sequence[Rewritten], interest: ClientInterest
    ) -> list[Constrained]:
        """Return the published topics that meet an interest after `rewrite`, but after none of the `others`."""
        topics = None if rewrite in others else self._topics.published_as(published, rewrite, interest.topics)
        parts = [] if topics is None else [topics]
        for other in others:
            remaining: list[Constrained] = []
            for part in parts:
                remaining += self._without(part, self._topics.published_as(part, other, interest.topics))
            parts = remaining
        return parts

    def _without(self, topics: Constrained, subset: Constrained | None) -> list[Constrained]:
        if subset is None:
            return [topics]
        inside, outside = topics
        parts = [
            Constrained(inside, (*outside, constraint)) for constraint in subset.inside if constraint not in inside
        ]
        parts += (
            Constrained((*inside, constraint), outside) for constraint in subset.outside if constraint not in outside
        )
        return [part for part in parts if self._topics.sets.example(part) is not None]

    def _change(
        self,
        kind: Literal["lost", "gained"],
        interest: ClientInterest,
        published: TopicDescription,
        rewrite: Rewritten,
        sources: tuple[str, ...],
    ) -> InterestChange:
        language, hop = self._topics.net.language, interest.hop
        example = language.text((*rewrite.add, *language.tokens(published.example)[rewrite.cut :]))
        excluded = self._filters.renamed(TopicDescription(published.excluded, (), ""), rewrite)
        names = TopicDescription(
            self._filters.renamed(published, rewrite) if published.filters else (),
            excluded if published.excluded and not rewrite.is_fixed else (),
            example,
        )
        return InterestChange(kind, hop, interest.node, interest.name is not None, published, names, sources)


class _Effect(NamedTuple):
    """What changes for a topic at one broker. The fields are those of `FlowChange`."""

    kind: FlowKind
    breaking: bool
    old: tuple[Rewritten, ...] = ()
    new: tuple[Rewritten, ...] = ()
    copies: int | None = None


class SpreadChange(NamedTuple):
    """The deliveries of `topics` from the first of `origins`, in both versions. The other origins are its twins."""

    origins: tuple[str, ...]
    topics: Constrained
    old: TopicSpread
    new: TopicSpread


class _Version:
    """One side of a comparison, with brokers under their new names."""

    def __init__(self, net: BridgedNetwork, renamed: Mapping[str, str]) -> None:
        self.net = net
        self.classes = Classes(net)
        self.names = [renamed.get(name, name) for name in net.names]
        self.index = {name: number for number, name in enumerate(self.names)}
        self.subscriptions: dict[str, link_filters.PrefixIndex] = defaultdict(link_filters.PrefixIndex)
        #: The entries with ``never``, by their publishers.
        self._forbidding: dict[int, list[Topic]] = defaultdict(list)
        for topic in net.topology.topics:
            if topic.never:
                for publisher in topic.publishers:
                    self._forbidding[publisher].append(topic)
        for number, need in enumerate(net.wanted):
            self.subscriptions[self.names[need.broker]].add(link_filters.prefix_of(need.pattern), number)

    def spreads(self, origin: str | None, prefix: Tokens) -> list[TopicSpread]:
        """Group the topics with a prefix that a broker publishes by where they are delivered.

        A broker that does not exist (None) publishes nothing.
        """
        if origin is None:
            return [TopicSpread(Constrained((), ()))]
        return [*spreads(self.classes, self.index[origin], self.names, prefix)]

    def near(self, broker: str, prefix: Tokens) -> list[Need]:
        """Return the subscriptions at a broker that may match topics with this prefix."""
        index = self.subscriptions.get(broker)
        return [self.net.wanted[number] for number in index.along(prefix)] if index else []

    def matching(self, broker: str, example: Tokens, rewrite: Rewritten) -> list[Need]:
        """Return the subscriptions at a broker that match an example topic after remapping."""
        topic, sets = (*rewrite.add, *example[rewrite.cut :]), self.classes.sets
        needs = self.near(broker, topic)
        return [need for need in needs if need.pattern is None or sets.matches(whole(need.pattern), topic)]

    def duplicates(self, broker: str, example: Tokens, spread: TopicSpread) -> dict[tuple[Rewritten, ...], float]:
        """Count the copies that each subscriber of a broker reads and must get once, by the names that it reads."""
        if not spread.has_several_copies(broker):
            return {}
        names = spread.rewrites(broker)
        needs = self._readers(broker, example, names)
        groups = counted_together(self.net, self.classes.sets, self.index[broker], needs, topic=example, names=names)
        return {group: spread.copies_under(broker, group) for group in groups}

    def duplicate_filters(
        self, broker: str, prefix: Tokens, spread: TopicSpread
    ) -> Iterator[tuple[Pattern | None, Rewritten]]:
        """Yield the filters on which `duplicates` depends for the topics with a prefix, each with a name."""
        if spread.has_several_copies(broker):
            names = spread.rewrites(broker)
            yield from deciding_filters(self.net, self.index[broker], self._readers(broker, prefix, names), names)

    def _readers(self, broker: str, prefix: Tokens, names: Sequence[Rewritten]) -> list[Need]:
        needs = list(self.net.entry_subscribers_at.get(self.index[broker], ()))
        for name in names:
            needs += self.near(broker, name.add + prefix[name.cut :])
        return needs

    def shows_bindings(self, broker: str, example: Tokens) -> bool:
        """Return whether the subscriptions at a broker include its bindings for a topic.

        The bindings of an exchange count as subscriptions only while a link publishes to that exchange.
        """
        if not self.net.language.facts.has_exchanges or self.matching(broker, example, Rewritten()):
            return True
        arcs = (arc for arc in self.net.arcs if arc.head == self.index.get(broker))
        arriving = (entry.add or link_filters.prefix_of(entry.pattern) for arc in arcs for entry in arc.entries)
        return any(prefix[:1] in ((), example[:1]) for prefix in arriving)

    def forbids(self, origin: str, example: Tokens, broker: str) -> bool:
        """Return whether ``never`` forbids a broker to receive a topic from `origin`."""
        net, source = self.net, self.index[origin]
        filters = (
            net.language.filter(net.topology.brokers[source].prefix + topic.filter)
            for topic in self._forbidding.get(source, ())
            if self.index[broker] in topic.never and source not in topic.exempt_publishers(self.index[broker])
        )
        return any(self.classes.sets.matches(whole(pattern), example) for pattern in filters)

    def may_subscribe(self, broker: str) -> bool:
        """Return whether a broker's subscriptions are unknown."""
        number = self.index[broker]
        return self.net.subscriptions_unknown(number) or self.net.topology.brokers[number].external


class Difference:
    """Compares two topologies from `comparable_nets`. `renamed` maps old broker names to new ones.

    A loss is not breaking for the entries with the `unbound` keys. None among them stands for all other subscribers.
    """

    def __init__(
        self,
        before: BridgedNetwork,
        after: BridgedNetwork,
        renamed: Mapping[str, str],
        unbound: Collection[str | None] = (),
    ) -> None:
        self._unbound = unbound
        self._old, self._new = _Version(before, renamed), _Version(after, {})
        self._filters = FilterDescriber(self._new.net.language)
        self._affected = affected_topics(
            *(NamedNetwork(version.net, version.names) for version in (self._old, self._new))
        )
        self._of_first_twins: dict[tuple[str, Tokens], list[FlowChange]] = {}

    @property
    def affected(self) -> Collection[str]:
        """Return the brokers whose messages may travel differently."""
        return self._affected.keys()

    @property
    def searches(self) -> int:
        """Count the comparisons that the affected brokers need. Twins share one."""
        return len({search for twins in self._affected.values() for search in twins.items()})

    def changes(
        self, origin: str, *, in_old: bool = True, in_new: bool = True, ignored: Collection[str] = ()
    ) -> Iterator[FlowChange]:
        """Yield the changes for messages published at `origin`, except at `ignored` brokers. Raise `TooLarge`."""
        if not (in_old and in_new):
            olds = self._old.spreads(origin if in_old else None, ())
            news = self._new.spreads(origin if in_new else None, ())
            yield from self._compare(origin, olds, news, ignored, in_new=in_new)
            return
        for prefix, twin in self._affected.get(origin, {}).items():
            if ignored:
                yield from self._compare_prefix(origin, prefix, ignored)
                continue
            if (twin, prefix) not in self._of_first_twins:
                self._of_first_twins[twin, prefix] = [*self._compare_prefix(twin, prefix, ())]
            yield from (_exchanged(change, twin, origin) for change in self._of_first_twins[twin, prefix])

    def spread_changes(self) -> Iterator[SpreadChange]:
        """Yield the sets of topics whose deliveries differ, with or without a subscriber. Raise `TooLarge`."""
        twins: dict[tuple[str, Tokens], list[str]] = defaultdict(list)
        for origin, firsts in self._affected.items():
            for prefix, first in firsts.items():
                group = twins[first, prefix]
                if origin != first:
                    group.append(origin)
        for (first, prefix), others in twins.items():
            olds, news = (
                version.spreads(first if first in version.index else None, prefix) for version in (self._old, self._new)
            )
            for topics, old, new in self._intersections(olds, news):
                if old.copies != new.copies:
                    yield SpreadChange((first, *others), topics, old, new)

    def _compare_prefix(self, origin: str, prefix: Tokens, ignored: Collection[str]) -> Iterator[FlowChange]:
        olds, news = self._old.spreads(origin, prefix), self._new.spreads(origin, prefix)
        return self._compare(origin, olds, news, ignored, in_new=True)

    def _compare(
        self,
        origin: str,
        olds: Sequence[TopicSpread],
        news: Sequence[TopicSpread],
        ignored: Collection[str],
        *,
        in_new: bool,
    ) -> Iterator[FlowChange]:
        parts: list[Constrained] = []
        affected: dict[tuple[_Effect, str], list[int]] = defaultdict(list)
        for shared, old, new in self._intersections(olds, news):
            for topics in self._split_by_subscription(shared, old, new):
                example = self._filters.sets.example(topics) or ()
                for effect, broker in self._effects(origin, example, old, new):
                    # A publication that is no longer declared needs no delivery.
                    withdrawn = in_new and not new.copies
                    if broker not in ignored:
                        affected[effect._replace(breaking=False) if withdrawn else effect, broker].append(len(parts))
                parts.append(topics)
        yield from self._describe(origin, parts, affected)

    def _describe(
        self, origin: str, parts: Sequence[Constrained], affected: Mapping[tuple[_Effect, str], list[int]]
    ) -> Iterator[FlowChange]:
        """Yield the delivery changes, merging the brokers where the same topics change in the same way.

        `affected` holds indices into `parts`.
        """
        groups: dict[tuple[_Effect, frozenset[int]], list[str]] = defaultdict(list)
        for (effect, broker), indices in affected.items():
            groups[effect, frozenset(indices)].append(broker)
        changes: dict[FlowChange, set[str]] = defaultdict(set)
        partition = Partition(parts)
        for (effect, numbers), brokers in groups.items():
            for topics in self._filters.describe(partition, numbers):
                old, new = (
                    tuple(name for rewrite in rewrites for name in self._filters.renamed(topics, rewrite))
                    for rewrites in (effect.old, effect.new)
                )
                change = FlowChange(
                    effect.kind,
                    effect.breaking,
                    topics,
                    sources=(origin,),
                    destinations=(),
                    old_names=old,
                    new_names=new,
                    copies=effect.copies,
                )
                changes[change].update(brokers)
        yield from (change._replace(destinations=tuple(sorted(brokers))) for change, brokers in changes.items())

    def _intersections(
        self, olds: Sequence[TopicSpread], news: Sequence[TopicSpread]
    ) -> Iterator[tuple[Constrained, TopicSpread, TopicSpread]]:
        """Yield each non-empty intersection of an old and a new class, with the deliveries in both versions."""
        unchanged = {spread.topics: number for number, spread in enumerate(news)}
        before, after = Partition([spread.topics for spread in olds]), Partition([spread.topics for spread in news])
        for old_index, old in enumerate(olds):
            overlapping = [unchanged[old.topics]] if old.topics in unchanged else after.near(old.topics)
            for new_index in overlapping:
                prefix = max(shared_prefix(old.topics), shared_prefix(news[new_index].topics), key=len)
                shared = intersection(before.for_prefix(old_index, prefix), after.for_prefix(new_index, prefix))
                if (example := self._filters.sets.example(shared)) is not None:
                    yield from self._isolate_coinciding(shared, example, old, news[new_index])

    def _isolate_coinciding(
        self, topics: Constrained, example: Tokens, old: TopicSpread, new: TopicSpread
    ) -> Iterator[tuple[Constrained, TopicSpread, TopicSpread]]:
        """Split off each topic that gets the same name from a fixed rewrite and from a rewrite of the other version."""
        sets = self._filters.sets
        places = (
            (broker, rewrite)
            for spread in (old, new)
            for broker, rewrites in spread.copies.items()
            for rewrite in rewrites
        )
        isolated = {
            whole(exactly(topic)): topic for topic in coinciding(example, places) if sets.contains(topics, topic)
        }
        rest = Constrained(topics.inside, (*topics.outside, *isolated))
        if sets.example(rest) is not None:
            yield rest, old, new
        for constraint, topic in isolated.items():
            yield Constrained((*topics.inside, constraint), ()), old.of_topic(topic), new.of_topic(topic)

    def _split_by_subscription(self, topics: Constrained, old: TopicSpread, new: TopicSpread) -> list[Constrained]:
        """Split a set of topics, so that each subscription loses or repeats all the topics of a part, or none."""
        sets, parts = self._filters.sets, [topics]
        example, prefix = sets.example(topics) or (), shared_prefix(topics)
        constraints: dict[Constraint, None] = {}
        for pattern, rewrite in self._deciding_filters(prefix, old, new):
            # A fixed name is the same for all topics, so it splits nothing.
            if not pattern or rewrite.is_fixed:
                continue
            places = pattern.start()
            for token in rewrite.add:
                places = pattern.step(places, token, sets.language.separator)
            constraints[Constraint(pattern, example[: rewrite.cut], places)] = None
        for constraint in constraints:
            parts = [half for part in parts for half in self._halves(part, constraint)]
        return parts

    def _deciding_filters(
        self, prefix: Tokens, old: TopicSpread, new: TopicSpread
    ) -> Iterator[tuple[Pattern | None, Rewritten]]:
        """Yield the filters that decide whether a loss or a further copy is breaking, each with a name of the topic."""
        for broker in sorted(name for name in old.copies if name in self._new.subscriptions):
            for rewrite in old.rewrites(broker):
                if rewrite not in new.copies.get(broker, ()):
                    for need in self._new.near(broker, rewrite.add + prefix[rewrite.cut :]):
                        yield need.pattern, rewrite
        for broker in new.copies:
            if new.has_several_copies(broker):
                yield from self._old.duplicate_filters(broker, prefix, old)
                yield from self._new.duplicate_filters(broker, prefix, new)

    def _halves(self, topics: Constrained, constraint: Constraint) -> list[Constrained]:
        """Split a set into the topics that meet a constraint and the rest. Keep it whole if either half is empty."""
        sides = Constrained((constraint,), ()), Constrained((), (constraint,))
        halves = [intersection(topics, side) for side in sides]
        return halves if all(map(self._filters.sets.example, halves)) else [topics]

    def _effects(
        self, origin: str, example: Tokens, old: TopicSpread, new: TopicSpread
    ) -> Iterator[tuple[_Effect, str]]:
        """Yield what changes for the topic `example` at each broker, such as a lost delivery or a new loop."""
        if new.loop - old.loop:
            yield from ((_Effect("looping", breaking=True), broker) for broker, _ in sorted(new.loop))
        elif old.loop and not new.loop:
            yield from ((_Effect("loop-fixed", breaking=False), broker) for broker, _ in sorted(old.loop))
        for broker in sorted({*old.copies, *new.copies}):
            # The original message is not a delivery that can be lost or gained.
            local = {Rewritten(): 1.0} if broker == origin else {}
            before, after = old.copies.get(broker, local), new.copies.get(broker, local)
            if before != after:
                lost = tuple(rewrite for rewrite in old.rewrites(broker) if rewrite not in after)
                gained = tuple(rewrite for rewrite in new.rewrites(broker) if rewrite not in before)
                breaking = any(self._is_required(broker, example, rewrite) for rewrite in lost)
                if lost and gained:
                    breaking = breaking and not self._still_served(broker, example, lost, gained)
                    yield _Effect("renamed", breaking, lost, gained), broker
                elif lost:
                    yield _Effect("lost", breaking, lost if after else ()), broker
                elif gained:
                    yield _Effect("gained", self._new.forbids(origin, example, broker), (), gained), broker
            if old.has_several_copies(broker) or new.has_several_copies(broker):
                yield from ((effect, broker) for effect in self._copy_effects(broker, example, old, new))
            # A message that still arrives can gain or lose its subscriber.
            if broker in self._old.subscriptions or broker in self._new.subscriptions:
                kept = [rewrite for rewrite in old.rewrites(broker) if rewrite in new.copies.get(broker, ())]
                if broker == origin and not all(
                    side.shows_bindings(broker, example) for side in (self._old, self._new)
                ):
                    kept = [rewrite for rewrite in kept if rewrite != Rewritten()]
                yield from ((effect, broker) for effect in self._subscription_effects(broker, example, kept))

    def _copy_effects(self, broker: str, example: Tokens, old: TopicSpread, new: TopicSpread) -> Iterator[_Effect]:
        """Yield the changes in the number of copies. A further copy is breaking if ``check`` calls it a duplicate."""
        earlier = self._old.duplicates(broker, example, old)
        reported: set[Rewritten] = set()
        for names, now in self._new.duplicates(broker, example, new).items():
            counts = [copies for old_names, copies in earlier.items() if not set(names).isdisjoint(old_names)]
            if earlier.get(names, max(counts, default=1)) < now < math.inf:
                reported.update(names)
                yield _Effect("duplicated", breaking=True, new=names, copies=finite(now))
        for rewrite in new.rewrites(broker):
            was = old.copies.get(broker, {}).get(rewrite, 1)
            now = new.copies[broker][rewrite]
            if math.inf not in (was, now) and was != now and rewrite not in reported:
                kind: FlowKind = "duplicated" if now > was else "deduplicated"
                yield _Effect(kind, breaking=False, new=(rewrite,), copies=finite(now))

    def _subscription_effects(self, broker: str, example: Tokens, kept: Sequence[Rewritten]) -> Iterator[_Effect]:
        for rewrite in kept:
            before, after = (version.matching(broker, example, rewrite) for version in (self._old, self._new))
            if before and not after:
                yield _Effect("unsubscribed", any(need.local for need in before), (rewrite,))
            elif after and not before:
                yield _Effect("subscribed", breaking=False, old=(), new=(rewrite,))

    def _is_required(self, broker: str, example: Tokens, rewrite: Rewritten) -> bool:
        """Return whether losing a delivery is a breaking change.

        Removing a declared subscription withdraws a requirement. Removing a queue binding (`Need.local`) does not,
        because that changes the broker's behaviour.
        """
        latest = self._new if broker in self._new.index else self._old
        if latest.may_subscribe(broker) and None not in self._unbound:
            return True
        if any(need.entry not in self._unbound for need in latest.matching(broker, example, rewrite)):
            return True
        return any(
            need.local and need.entry not in self._unbound for need in self._old.matching(broker, example, rewrite)
        )

    def _still_served(
        self, broker: str, example: Tokens, lost: Sequence[Rewritten], gained: Sequence[Rewritten]
    ) -> bool:
        """Return whether every subscription to a topic's old names also matches one of its new names."""
        before, after = (
            {need for rewrite in names for need in self._new.matching(broker, example, rewrite)}
            for names in (lost, gained)
        )
        return bool(after) and before <= after


def _exchanged(change: FlowChange, twin: str, origin: str) -> FlowChange:
    """Convert a change for messages from `twin` to the same change for messages from `origin`."""
    destinations = change.destinations
    if (twin in destinations) != (origin in destinations):
        names = {twin: origin, origin: twin}
        destinations = tuple(sorted(map(names.get, destinations, destinations)))
    return change._replace(sources=(origin,), destinations=destinations)


def affected_topics(old: NamedNetwork, new: NamedNetwork) -> dict[str, dict[Tokens, str]]:
    """Map each publisher to the disjoint topic prefixes that may behave differently, each with its first twin.

    The search goes backwards from each change to the publishers whose messages can reach it.
    """
    budget = _STEPS * (len(old.filters) + len(new.filters) + len(new.names))
    changed = dict.fromkeys([*_changed_brokers(old, new), *_changed_links(old, new)])
    prefixes = closure(changed, (old.predecessors, new.predecessors), budget)
    affected = {broker: dict.fromkeys(broker_prefixes, broker) for broker, broker_prefixes in prefixes.items()}
    publishers: dict[Tokens, list[str]] = defaultdict(list)
    for broker, broker_prefixes in prefixes.items():
        for prefix in broker_prefixes:
            publishers[prefix].append(broker)
    for prefix, brokers in publishers.items():
        if len(brokers) > 2:
            reached = closure(((publisher, prefix) for publisher in brokers), (old.successors, new.successors), budget)
            before, after = _Roles(old, reached), _Roles(new, reached)
            first_twins: dict[Hashable, str] = {}
            for broker in brokers:
                affected[broker][prefix] = first_twins.setdefault((before.of(broker), after.of(broker)), broker)
    return affected


def _changed_brokers(old: NamedNetwork, new: NamedNetwork) -> Iterator[Port]:
    for broker in dict.fromkeys([*old.names, *new.names]):
        if (old.settings(broker), old.identity(broker)) != (new.settings(broker), new.identity(broker)):
            yield broker, ()
        for versions in zip(old.clients(broker), new.clients(broker), strict=True):
            before, after = ([(need.pattern, need_traits(need)) for need in needs] for needs in versions)
            if before != after:
                counts = Counter(before)
                counts.subtract(after)
                yield from ((broker, prefix_of(pattern)) for (pattern, _), count in counts.items() if count)


def _changed_links(old: NamedNetwork, new: NamedNetwork) -> Iterator[Port]:
    # The order of parallel arcs matters, because a broker may use only the first.
    parallel: dict[tuple[str, str], tuple[list[NamedArc], list[NamedArc]]] = defaultdict(lambda: ([], []))
    for side, network in enumerate((old, new)):
        for arc in network.arcs:
            parallel[arc.tail, arc.head][side].append(arc)
    for (tail, _), (before, after) in parallel.items():
        yield from ((tail, prefix_of(entry.pattern)) for entry in _changed_filters(before, after))


def _changed_filters(old: Sequence[NamedArc], new: Sequence[NamedArc]) -> list[ArcFilter]:
    """Return the filters that are in only one version, or all filters if the shared ones changed their order."""
    before, after = (
        {(arc.link, arc.connection, arc.settings, behaviour(entry)): entry for arc in arcs for entry in arc.entries}
        for arcs in (old, new)
    )
    in_order = [key for key in before if key in after] == [key for key in after if key in before]
    return [entry for key, entry in (before | after).items() if not (in_order and key in before and key in after)]


class _Roles:
    """Describes how each broker treats the `reached` topics, without the names that only it uses."""

    def __init__(self, network: NamedNetwork, reached: Mapping[str, Sequence[Tokens]]) -> None:
        self._network = network
        self._reached = reached
        self._identities = Counter(map(network.identity, reached))
        used = {
            number
            for broker, broker_prefixes in reached.items()
            for prefix in broker_prefixes
            for number in network.leaving(broker, prefix)
        }
        filters: dict[int, list[Hashable]] = defaultdict(list)
        for number, entry in map(network.filters.__getitem__, sorted(used)):
            filters[number].append(behaviour(entry))
        self._arcs: dict[str, list[tuple[NamedArc, Hashable]]] = defaultdict(list)
        #: The brokers that are an end of every arc of a connection.
        self._owners: dict[Hashable, set[str]] = {}
        for number, own_filters in filters.items():
            arc = network.arcs[number]
            ends = {arc.tail, arc.head}
            self._owners[arc.connection] = self._owners.get(arc.connection, ends) & ends
            for end in ends:
                self._arcs[end].append((arc, tuple(own_filters)))

    def of(self, broker: str) -> Hashable:
        """Return a value that is equal for twins."""
        identity = self._network.identity(broker)
        is_unique = identity is not None and self._identities[identity] == 1
        clients = (
            tuple(need_traits(need) for need in needs if self._may_see(broker, prefix_of(need.pattern)))
            for needs in self._network.clients(broker)
        )
        return self._network.settings(broker), is_unique or identity, *clients, *self._links(broker)

    def _may_see(self, broker: str, prefix: Tokens) -> bool:
        return any(overlap(prefix, reached_prefix) for reached_prefix in self._reached[broker])

    def _links(self, broker: str) -> Iterator[Hashable]:
        """Describe each arc of a broker, with numbers in place of the names of its own links and connections."""
        links: dict[Hashable, int] = {}
        connections: dict[Hashable, int] = {}
        for arc, filters in self._arcs[broker]:
            connection = arc.connection
            if broker in self._owners[connection]:
                connection = connections.setdefault(connection, len(connections))
            ends = (None, arc.head) if arc.tail == broker else (arc.tail, None)
            yield ends, links.setdefault(arc.link, len(links)), connection, arc.settings, filters

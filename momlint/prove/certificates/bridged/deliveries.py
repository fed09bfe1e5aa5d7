"""Checks a proof of required delivery for `momlint verify`.

The proof lists paths that together carry every topic from each publisher to each subscriber. A path is a list of arc
numbers. The checker counts only the messages that a path certainly carries, so it may refuse a true claim but accepts
no false one. A client has only one link to a broker, so a path omits that link, and the checker adds it from the files.

Two kinds of run-time choice need further paths. At a *fork*, a broker gives a message to one of several links, so the
proof needs a path for each alternative. An address such as a load balancer may lead to any of several brokers, so the
proof needs paths for each such *pick*.

An *arc* is one direction of a link, and its `entries` are its filters. An *end node* stands for a client, and has one
arc to or from its broker. A *requirement* is an entry of ``topics``, or one that momlint derives.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from momlint.base.errors import TooLarge
from momlint.model.bridged.address_choices import picks_of, with_every_end
from momlint.model.bridged.clients import EndNodes
from momlint.model.bridged.filters import Pattern, Tokens, exactly
from momlint.model.bridged.forks import Fork
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement, Subscriber, queue_filters, requirements_of, unchanged
from momlint.prove.certificates.bridged.loops import ALL_TOPICS, PrefixedTopics, TopicAlgebra, Unproved

#: The checker follows at most this many forks on one path.
_MAX_FORKS = 100
#: It tries at most this many combinations of picked addresses for one route.
_MAX_PICKS = 10_000


def check_deliveries(net: BridgedNetwork, deliveries: object) -> int:
    """Check the paths of each topic in a record, and return the number of routes that they prove. Raises `Unproved`."""
    requirements = {requirement.topic.name: requirement for requirement in requirements_of(net)}
    if not isinstance(deliveries, dict) or not deliveries.keys() <= requirements.keys():
        raise Unproved("the record's `deliveries` do not name requirements of the topology")
    checker = PathChecker(net)
    for name, paths in deliveries.items():
        checker.check(requirements[name], paths)
    return sum(requirements[name].stated_routes for name in deliveries)


class _Messages(NamedTuple):
    """A set of published topics, and their name at the current point of a path."""

    published: PrefixedTopics
    #: Replaces the prefix of `published` or, if `is_fixed`, the whole topic.
    prefix: Tokens
    is_fixed: bool = False
    #: After links that forward on demand, a subscription must follow within this many links.
    slack: float = math.inf
    #: The brokers that forwarded on demand. The path to that subscription must avoid them.
    askers: frozenset[int] = frozenset()


class PathChecker:
    """Checks the requirements of one topology in normal operation."""

    def __init__(self, net: BridgedNetwork) -> None:
        try:
            self._ends = EndNodes(with_every_end(net), requirements_of(net))
        except TooLarge as error:
            raise Unproved("the names of the clients are too complex") from error
        self._net = net = self._ends.net
        self._algebra = TopicAlgebra(net.language)
        self._parallel: dict[tuple[int, int], list[int]] = defaultdict(list)
        for number, arc in enumerate(net.arcs):
            self._parallel[arc.tail, arc.head].append(number)

    def check(self, requirement: Requirement, paths: object) -> None:
        """Raise `Unproved` unless `paths` deliver all of a requirement's topics within its ``max_hops``."""
        net, name = self._net, requirement.topic.name
        if not isinstance(paths, list) or not all(map(self.is_path, paths)):
            raise Unproved(f"a path of `{name}` does not follow the links and their loop prevention")
        by_ends: dict[tuple[int, int], list[list[int]]] = defaultdict(list)
        for path in paths:
            limit = requirement.topic.max_hops
            if limit is None or sum(net.hops_of(net.arcs[number]) for number in path) <= limit:
                by_ends[net.arcs[path[0]].tail, net.arcs[path[-1]].head].append(path)
        subscribers: dict[int, list[Subscriber]] = defaultdict(list)
        for subscriber in requirement.with_picks().subscribers:
            subscribers[subscriber.broker].append(subscriber)
        requirement = self._ends.lowered(requirement)
        # Clients that share an end node need one check.
        targets = {(subscriber.broker, subscriber.queue): subscriber for subscriber in requirement.subscribers}
        for publisher in requirement.publishers:
            route = _Route(net, self._algebra, self._parallel, requirement, publisher, subscribers)
            for subscriber in targets.values():
                try:
                    usable = self._under_each_pick(self._between(publisher, subscriber.broker, by_ends))
                    is_proved = all(route.delivers(subscriber, paths) for paths in usable)
                except TooLarge as error:
                    raise Unproved(f"the filters on the paths of `{name}` are too complex") from error
                if not is_proved:
                    ends = f"from `{net.names[publisher]}` to `{net.names[subscriber.broker]}`"
                    raise Unproved(f"the paths do not carry every topic of `{name}` {ends}")

    def _between(self, source: int, target: int, by_ends: dict[tuple[int, int], list[list[int]]]) -> list[list[int]]:
        """Return the paths between two brokers or end nodes. `by_ends` has those between brokers."""
        first, last = [], []
        if (publisher := self._ends.at(source)) is not None:
            first, source = [publisher.arc], self._net.arcs[publisher.arc].head
        if (subscriber := self._ends.at(target)) is not None:
            last, target = [subscriber.arc], self._net.arcs[subscriber.arc].tail
        local: list[list[int]] = [[]] if source == target else []
        return [[*first, *path, *last] for path in (*local, *by_ends.get((source, target), ()))]

    def _under_each_pick(self, paths: list[list[int]]) -> Iterator[list[list[int]]]:
        """Yield the paths that exist under each combination of the picks that they need. Raises `TooLarge`."""
        net = self._net
        # Each entry lists the paths that agree with the picks made so far, with the picks that each still needs.
        with_picks = [(path, [pick for arc in path for pick in picks_of(net, net.arcs[arc])]) for path in paths]
        waiting = [with_picks]
        for _ in range(_MAX_PICKS):
            if not waiting:
                return
            candidates = waiting.pop()
            choice = next((needed[0].choice for _, needed in candidates if needed), None)
            if choice is None:
                yield [path for path, _ in candidates]
                continue
            for broker in choice.brokers:
                remaining = []
                for path, needed in candidates:
                    if all(pick.picked == broker for pick in needed if pick.choice.name == choice.name):
                        remaining.append((path, [pick for pick in needed if pick.choice.name != choice.name]))
                waiting.append(remaining)
        raise TooLarge

    def is_path(self, path: object) -> bool:
        """Return whether transit, split horizon, hop limits and loop detection let a message follow a path."""
        net = self._net
        if not isinstance(path, list) or not path:
            return False
        if any(type(number) is not int or not 0 <= number < len(net.arcs) for number in path):
            return False
        # An arc that `forgets` resets the hop count and the visited brokers. An `unguarded` one neither checks nor
        # records them.
        hops, visited = 0, set[str | None]()
        before: Arc | None = None
        for arc in (net.arcs[number] for number in path):
            if arc.is_client or (before is not None and not _may_follow(net, before, arc)):
                return False
            before = arc
            if arc.forgets:
                hops, visited = 0, set()
            elif not arc.unguarded:
                visited.add(net.identity[arc.tail])
                is_spent = arc.max_hops is not None and net.counted(arc, hops) >= arc.max_hops
                if is_spent or net.identity[arc.head] in visited - {None}:
                    return False
                hops = net.raised(arc, hops)
        return True


def _may_follow(net: BridgedNetwork, before: Arc, arc: Arc) -> bool:
    """Return whether transit and split horizon let a message cross `arc` directly after `before`."""
    guard = net.guards[arc.tail]
    connection, link = before.came
    returns = {"connection": arc.connection == connection, "link": arc.link == link}.get(guard.split, False)
    return before.head == arc.tail and guard.passes_on and not returns


class _Route(NamedTuple):
    """Follows a requirement's topics from one publisher. `subscribers` holds the requirement's, by broker."""

    net: BridgedNetwork
    algebra: TopicAlgebra
    parallel: dict[tuple[int, int], list[int]]
    requirement: Requirement
    publisher: int
    subscribers: dict[int, list[Subscriber]]

    def delivers(self, subscriber: Subscriber, paths: Sequence[Sequence[int]]) -> bool:
        """Return whether each topic reaches a subscriber over one of the paths, under every choice at run time."""
        topics = self.algebra.restrict(ALL_TOPICS, self.requirement.published(self.net, self.publisher))
        return not self._undelivered([] if topics is None else [topics], subscriber, paths, 0)

    def _undelivered(
        self, topics: list[PrefixedTopics], subscriber: Subscriber, paths: Sequence[Sequence[int]], chosen: int
    ) -> list[PrefixedTopics]:
        """Return the topics that `paths` may not deliver.

        All the paths begin with the same `chosen` arcs, and the forks among those are already decided. At a later fork,
        a topic is lost if any alternative loses it.
        """
        forks = self.net.forks.of_arc
        #: The paths by the arcs before their next fork, by that fork, and by their arc in it.
        forked: dict[tuple[tuple[int, ...], Fork], dict[int, list[Sequence[int]]]] = {}
        for path in paths:
            position = next((position for position in range(chosen, len(path)) if path[position] in forks), None)
            if position is None:
                topics = self._dropped(topics, subscriber, path)
                continue
            fork = forks[path[position]]
            if not fork.optional and sum(number in forks for number in path) <= _MAX_FORKS:
                forked.setdefault((tuple(path[:position]), fork), {}).setdefault(path[position], []).append(path)
        # Within one alternative, a topic needs only one arc that delivers it. It must survive every alternative.
        for (stem, fork), by_arc in forked.items():
            lost: list[PrefixedTopics] = []
            for arcs in fork.alternatives:
                remaining = topics
                for number in arcs:
                    remaining = self._undelivered(remaining, subscriber, by_arc.get(number, ()), len(stem) + 1)
                lost += remaining
            topics = [*dict.fromkeys(lost)]
        return topics

    def _dropped(
        self, topics: list[PrefixedTopics], subscriber: Subscriber, path: Sequence[int]
    ) -> list[PrefixedTopics]:
        """Return the topics that a path does not deliver if each of its arcs is picked."""
        carried = [_Messages(part, part.prefix) for part in topics]
        remaining: list[PrefixedTopics] = []
        for number in path:
            carried = [after for messages in carried for after in self._cross(messages, number, remaining)]
        for messages in carried:
            remaining += self._refused(messages, subscriber)
        return remaining

    def _cross(self, messages: _Messages, number: int, dropped: list[PrefixedTopics]) -> Iterator[_Messages]:
        """Yield the messages after an arc. Add the topics that may not cross it to `dropped`."""
        arc = self.net.arcs[number]
        if arc.demand_hops is None:
            messages = messages._replace(slack=math.inf, askers=frozenset())
        else:
            # A subscriber at the sending broker that accepts all the messages creates the demand for earlier links.
            if any(not any(self._refused(messages, nearby)) for nearby in self.subscribers.get(arc.tail, ())):
                messages = messages._replace(slack=math.inf, askers=frozenset())
            slack = min(messages.slack, arc.demand_hops) - 1
            messages = messages._replace(slack=slack, askers=messages.askers | {arc.tail})
            if slack < 0 or arc.head in messages.askers:
                dropped.append(messages.published)
                return
        unmatched: _Messages | None = messages
        if self.net.guards[arc.tail].once and not arc.forgets:
            # An earlier link to the same broker may take the place of this one.
            parallel = (self.net.arcs[other] for other in self.parallel[arc.tail, arc.head])
            together = (other for other in parallel if not (arc.choice and arc.choice.excludes(other.choice)))
            earlier = (other for other in together if other.link < arc.link)
            for entry in (entry for other in earlier for entry in other.entries if not entry.deny):
                taken, unmatched = self._split(unmatched, entry.pattern)
                if taken:
                    dropped.append(taken.published)
        for entry in arc.entries:
            matched, unmatched = self._split(unmatched, entry.pattern)
            if matched is None:
                continue
            if entry.deny:
                dropped.append(matched.published)
            elif entry.whole or matched.is_fixed:
                name = entry.renamed(matched.prefix, glued=self.net.language.glued)
                yield matched._replace(prefix=name, is_fixed=True)
            else:
                for part, removed in self.algebra.stripped(self._named(matched), entry):
                    yield _narrowed(matched, part)._replace(prefix=(*entry.add, *part.prefix[removed:]))
        if unmatched:
            dropped.append(unmatched.published)

    def _refused(self, messages: _Messages, subscriber: Subscriber) -> Iterator[PrefixedTopics]:
        """Yield the published topics whose name does not satisfy a subscriber."""
        net, broker = self.net, subscriber.broker
        arriving = self.requirement.arriving(net, broker)
        unmatched, misnamed = self._split(messages, arriving)
        if misnamed is not None:
            yield misnamed.published
        if subscriber.queue is not None:
            yield from self._excluded(unmatched, queue_filters(net, subscriber.queue))
        elif arriving is None and messages.is_fixed:
            # All the messages have one name now. Only the topic that was published under that name is delivered.
            original = unchanged(net, messages.prefix, broker, self.publisher)
            if unchanged(net, original, self.publisher, broker) != messages.prefix:
                yield messages.published
            elif (others := self.algebra.restrict(messages.published, exactly(original), matches=False)) is not None:
                yield others
        elif arriving is None and messages.prefix != unchanged(net, messages.published.prefix, self.publisher, broker):
            yield messages.published

    def _excluded(
        self, messages: _Messages | None, filters: Iterable[tuple[Pattern, bool]]
    ) -> Iterator[PrefixedTopics]:
        """Yield the published topics whose name some filters do not allow. The first match applies."""
        for pattern, denies in filters:
            matched, messages = self._split(messages, pattern)
            if matched is not None and denies:
                yield matched.published
        if messages is not None:
            yield messages.published

    def _named(self, messages: _Messages) -> PrefixedTopics:
        """Return the present names of some messages."""
        if not messages.is_fixed:
            return PrefixedTopics(messages.prefix, messages.published.conditions)
        name = self.algebra.restrict(ALL_TOPICS, exactly(messages.prefix))
        assert name is not None
        return name

    def _split(self, messages: _Messages | None, pattern: Pattern | None) -> tuple[_Messages | None, _Messages | None]:
        """Return the messages whose present name matches a filter, and the others."""
        if messages is None:
            return None, None
        names = self._named(messages)
        inside, outside = (self.algebra.restrict(names, pattern, matches=matches) for matches in (True, False))
        if inside is None or outside is None:
            return (None, messages) if inside is None else (messages, None)
        return _narrowed(messages, inside), _narrowed(messages, outside)


def _narrowed(messages: _Messages, names: PrefixedTopics) -> _Messages:
    """Return the messages that have some of the present names. Their prefixes grow by the same tokens."""
    published = PrefixedTopics(messages.published.prefix + names.prefix[len(messages.prefix) :], names.conditions)
    return messages._replace(published=published, prefix=names.prefix)

"""Follows messages through a bridged topology for the commands: where they arrive, on which path, and how late.

The searches are those of ``check``. A set of publishers is a bit set of broker indices, and a *target* is the position
of a subscriber in its requirement after failover.

- `longest_routes` measures the longest route of each requirement that has a budget, in one scenario.
- `spreads` divides the topics of one broker into sets that all filters treat alike, for ``trace`` and ``diff``. A
  `TopicSpread` lists the deliveries of one set. `Rewritten` says how links have renamed a topic: it removes `cut`
  leading tokens and prepends `add`.
- `ClassWalks` turns the search of one topic class into walks: to a subscriber, or to where the message stops.
- A `Footprint` has the links and brokers that the messages of one topic pattern reach, for a diagram. A fleet has
  thousands of *leaves* (`Leaves.spokes`). If two pass the same topics to their hub, those topics go to the same
  brokers, except at the two leaves themselves. One search therefore serves all leaves of a hub.
"""

from __future__ import annotations

import itertools
import math
from collections import Counter, defaultdict
from collections.abc import Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from fractions import Fraction
from functools import cache, cached_property, lru_cache, reduce
from operator import or_
from typing import TYPE_CHECKING, NamedTuple

from momlint.answers.bridged.route_results import RouteResults, ScenarioResults, receiver_of
from momlint.answers.bridged.versions import FilterDescriber, Partition
from momlint.answers.records import Hop, Length, Stop, StopReason, Travelling, Walk
from momlint.base.errors import TooLarge
from momlint.model.bridged.clients import TopicRights
from momlint.model.bridged.filters import Item, Pattern, Tokens
from momlint.model.bridged.leaves import Leaves, Spoke
from momlint.model.bridged.link_filters import ends_allow_list
from momlint.model.bridged.network import (
    UNTRACKED_LINK,
    BridgedNetwork,
    lacks_latency,
    path_time,
    states_latency,
    time_limit,
)
from momlint.model.bridged.requirements import requirements_of
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import NarrowingSet, Rewritten, Step, TopicClass
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.model.facts import clients
from momlint.prove.bridged.choices.certainty import Guarantees, RouteTimes, may_divert, uncertain_spots
from momlint.prove.bridged.graph.arrivals import Followed, Follower, bit_set, members_of, with_demand
from momlint.prove.bridged.graph.copies import MAX_STATES, Copy, Guards, Refusal, compute_outcome, offered, sends
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.prove.bridged.loops.shards import AnalysedClass

if TYPE_CHECKING:
    from momlint.findings import Place
    from momlint.model.bridged.requirements import Requirement, Subscriber
    from momlint.model.bridged.scenarios import Scenario
    from momlint.model.bridged.topic_class import BrokerTopic, Path
    from momlint.prove.bridged.graph.arrivals import FewestLinkPaths
    from momlint.prove.bridged.loops.search import Outcomes


class LongestRoute(NamedTuple):
    """The route from the broker `source` in the `RouteSet` with the index `number`."""

    length: Length
    number: int
    source: int


def longest_routes(
    routes: RouteResults, budgeted: Sequence[Requirement], scenario: Scenario, results: ScenarioResults
) -> dict[str, list[LongestRoute]]:
    """Return the longest arriving route for each budget, by the key of its requirement. Raises `TooLarge`."""
    moved = scenario.moved
    # The route sets of each requirement and subscriber, each with the publishers whose messages arrive.
    arriving: dict[tuple[str, Hashable], list[tuple[int, int]]] = defaultdict(list)
    for number, (route_set, by_result) in enumerate(zip(routes.sets, results.publishers, strict=False)):
        publishers = by_result.get("ok", 0) | by_result.get("late", 0)
        if publishers and (subscriber := route_set.subscriber.moved(moved.subscribers)) is not None:
            arriving[route_set.requirement.topic.name, receiver_of(subscriber)].append((number, publishers))

    net = demanding(scenario, routes.requirements)
    requirements = [entry.moved(moved) for entry in budgeted]
    follower = Follower(net, requirements)
    longest = {}
    for requirement in requirements:
        by_unit: dict[str, LongestRoute] = {}
        for length, target, origins in _lengths(net, follower, requirement):
            if length.unit in by_unit and length <= by_unit[length.unit].length:
                continue
            homes = _homes(origins, moved.publishers)
            for number, publishers in arriving[requirement.topic.name, receiver_of(requirement.subscribers[target])]:
                if publishers & homes:
                    by_unit[length.unit] = LongestRoute(length, number, next(members_of(publishers & homes)))
        longest[requirement.topic.name] = [*by_unit.values()]
    return longest


def _lengths(net: BridgedNetwork, follower: Follower, requirement: Requirement) -> Iterator[tuple[Length, int, int]]:
    """Yield each length of a requirement, with a target and the publishers that have it."""
    most_time, most_hops = time_limit(net, requirement.topic), requirement.topic.max_hops
    # Only the first pick of each address is followed.
    is_least = net.topology.has_address_choices or requirement.with_picks() != requirement
    for followed in follower.follow(requirement):
        if most_time is not None:
            times = RouteTimes(net, followed.topic_class, followed.arrivals, followed.accepted)
            for time, target, origins in times.latencies():
                yield Length(float(time), float(most_time), "ms", is_least), target, origins
        if most_hops is not None:
            for hops, target, origins in _hops(net, followed):
                yield Length(hops, most_hops, "hops", is_least), target, origins


def _hops(net: BridgedNetwork, followed: Followed) -> Iterator[tuple[int, int, int]]:
    """Yield the lowest hop budget that each route meets, with its target and a set of publishers."""
    arrivals = followed.arrivals
    guarantees = Guarantees(net, arrivals, followed.accepted) if may_divert(net, followed.topic_class) else None

    def within(limit: int | None) -> Mapping[int, int]:
        if guarantees is not None:
            return guarantees.origins(limit)
        near = arrivals.spots if limit is None else arrivals.within(limit)[0]
        accepted = followed.accepted.items()
        return {target: reduce(or_, (near.get(spot, 0) for spot in spots), 0) for target, spots in accepted}

    waiting = dict(within(None))
    for limit in itertools.count():
        for target, origins in within(limit).items():
            if new := origins & waiting.get(target, 0):
                waiting[target] ^= new
                yield limit, target, new
        if not any(waiting.values()):
            return


def _homes(origins: int, moved: Mapping[int, int | None]) -> int:
    """Return the brokers whose clients publish at one of the `origins` after failover."""
    failed_over = (broker for broker, target in moved.items() if target is not None and origins >> target & 1)
    return (origins & ~bit_set(moved)) | bit_set(failed_over)


def published_name(net: BridgedNetwork, topic: str, home: int, server: int) -> str:
    """Return the name of a topic at `server`, which serves the publishers of `home`.

    The topic may already have the prefix of `home`. A topic that no publisher declares is taken as a complete name.
    """
    own_prefix, server_prefix = (net.topology.brokers[broker].prefix for broker in (home, server))
    if topic.startswith(own_prefix) and _is_declared(net, topic, home):
        return server_prefix + topic.removeprefix(own_prefix)
    if _is_declared(net, own_prefix + topic, home) and not _is_declared(net, topic, home):
        return server_prefix + topic
    return topic


def _is_declared(net: BridgedNetwork, name: str, broker: int) -> bool:
    patterns = [need.pattern for need in net.published_at.get(broker, ()) if need.pattern is not None]
    patterns += (entry.published(net, broker) for entry in requirements_of(net) if broker in entry.publishers)
    sets, tokens = TopicSets(net.language), net.language.tokens(name)
    return any(sets.matches(whole(pattern), tokens) for pattern in patterns)


class TopicSpread(NamedTuple):
    """The deliveries of a set of topics that all filters treat alike.

    `copies` maps broker names and rewrites to a count, which is infinite behind a loop. It includes the original
    message, and is empty if the topics are not published. `loop` holds the hops that are on a loop. With `grows`, a
    loop renames the topic without end, so `copies` has only the first names. The brokers and rewrites in `uncertain`
    depend on a choice at run time.
    """

    topics: Constrained
    copies: Mapping[str, Mapping[Rewritten, float]] = {}
    loop: frozenset[tuple[str, str]] = frozenset()
    grows: bool = False
    uncertain: frozenset[tuple[str, Rewritten]] = frozenset()

    def rewrites(self, broker: str) -> list[Rewritten]:
        """Return the topic remappings with which messages arrive at a broker.

        For a topic that grows in a loop, return only the smallest.
        """
        rewrites = sorted(self.copies.get(broker, ()), key=lambda rewrite: (rewrite.cut + len(rewrite.add), rewrite))
        return rewrites[:1] if self.grows else rewrites

    def has_several_copies(self, broker: str) -> bool:
        """Return whether more than one copy may arrive at a broker, under any names."""
        return sum(self.copies.get(broker, {}).values()) > 1

    def copies_under(self, broker: str, names: Sequence[Rewritten]) -> float:
        """Count the copies under some names. Names that depend on a choice may exclude each other, so one counts."""
        certain = [self.copies[broker][name] for name in names if (broker, name) not in self.uncertain]
        possible = [self.copies[broker][name] for name in names if (broker, name) in self.uncertain]
        return sum(certain) + max(possible, default=0)

    def of_topic(self, topic: Tokens) -> TopicSpread:
        """Return the deliveries of one of the topics, with rewrites that are equal whenever the new names are."""
        copies = {
            broker: {
                Rewritten.between(topic, rewrite.add) if rewrite.is_fixed else rewrite: count
                for rewrite, count in counts.items()
            }
            for broker, counts in self.copies.items()
        }
        return self._replace(copies=copies)


@lru_cache(maxsize=1024)
def starting_with(prefix: Tokens) -> tuple[Constraint, ...]:
    """Return the constraints for the topics that have a prefix or are equal to it."""
    items = (*(Item("is", token) for token in prefix), Item("rest"))
    return (whole(Pattern(items, frozenset({len(items)}))),) if prefix else ()


def classes_with(classes: Classes, origin: int, prefix: Tokens) -> Iterator[TopicClass]:
    """Yield the classes of the topics with a prefix that `origin` publishes. Raise `TooLarge`."""
    remaining = NarrowingSet(starting_with(prefix))
    published = []
    for need in classes.net.published_at.get(origin, ()):
        published.append(remaining.rest() if need.pattern is None else remaining.part(whole(need.pattern)))
        if need.pattern is not None:
            remaining.exclude(whole(need.pattern))
    return classes.split(origin, published)


def spreads(classes: Classes, origin: int, names: Sequence[str], prefix: Tokens = ()) -> Iterator[TopicSpread]:
    """Partition the topics with a prefix by their deliveries from `origin`. Raise `TooLarge`."""
    net = classes.net
    for topic_class in classes_with(classes, origin, prefix):
        outcome = compute_outcome(net, topic_class)
        copies: dict[str, dict[Rewritten, float]] = {names[origin]: {Rewritten(): 1}}
        for (broker, topic), count in (*outcome.arrivals.items(), *((spot, math.inf) for spot in outcome.endless)):
            at_broker = copies.setdefault(names[broker], {})
            at_broker[topic] = at_broker.get(topic, 0) + count
        arcs = (net.arcs[arc] for arc in (*outcome.looping, *(step.arc for step in outcome.growth)))
        loop = frozenset((names[arc.tail], names[arc.head]) for arc in arcs)
        uncertain = frozenset((names[broker], topic) for broker, topic in uncertain_spots(net, topic_class))
        yield TopicSpread(topic_class.topics.rest(), copies, loop, bool(outcome.growth), uncertain)
    published = [need.pattern for need in net.published_at.get(origin, ())]
    if None not in published:
        yield TopicSpread(
            Constrained(starting_with(prefix), tuple(whole(pattern) for pattern in published if pattern is not None))
        )


def finite(copies: float) -> int | None:
    """Return a number of copies, or None if it is infinite."""
    return None if copies == math.inf else int(copies)


def published_by(net: BridgedNetwork, origin: int, writable: clients.Filters | None) -> list[TopicSpread]:
    """Partition all topics by their deliveries from `origin`. Those that are not `writable` go nowhere."""
    net = replace(net, published=(Need(origin, None, "", net.topology.place),))
    classes = Classes(net)
    parts = [*spreads(classes, origin, net.names)]
    if writable is None:
        return parts
    rights = TopicRights(classes.sets)
    permitted = [part._replace(topics=topics) for part in parts for topics in rights.permitted(writable, part.topics)]
    return [*permitted, *(TopicSpread(topics) for part in parts for topics in rights.refused(writable, part.topics))]


def travelling(
    net: BridgedNetwork, origin: int, goal: str | None, writable: clients.Filters | None = None
) -> tuple[list[Travelling], bool]:
    """Return the topics that can travel from `origin` to `goal` or to any other broker, and whether any topic loops."""
    parts = published_by(net, origin, writable)
    groups: dict[tuple[str, Rewritten, float, bool], set[int]] = defaultdict(set)
    for number, part in enumerate(parts):
        destinations = part.copies.keys() - {net.names[origin]} if goal is None else {goal}
        for broker in destinations:
            for rewrite in part.rewrites(broker):
                is_certain = (broker, rewrite) not in part.uncertain
                groups[broker, rewrite, part.copies[broker][rewrite], is_certain].add(number)
    filters = FilterDescriber(net.language)
    partition = Partition([part.topics for part in parts])
    arrivals = [
        Travelling(broker, topics, filters.renamed(topics, rewrite), finite(copies), is_certain)
        for (broker, rewrite, copies, is_certain), numbers in sorted(groups.items())
        for topics in filters.describe(partition, numbers)
    ]
    return arrivals, any(part.loop for part in parts)


def walk_along(net: BridgedNetwork, source: int, path: Path) -> Walk:
    """Return the walk over some steps, with the filter that forwards each."""
    hops = []
    for step in path:
        arc = net.arcs[step.arc]
        hops.append(Hop(arc.tail, arc.head, arc.link, arc.entries[step.entry].place))
    return Walk(source, tuple(hops))


def demanding(scenario: Scenario, requirements: Sequence[Requirement]) -> BridgedNetwork:
    """Return the working links of a scenario, on which the subscribers of all `requirements` create demand."""
    moved = [entry.moved(scenario.moved) for entry in requirements] if scenario.normal.has_demand_links else []
    return with_demand(scenario.working, moved)


class Obstacles:
    """Says why the links of a broker do not forward one copy."""

    def __init__(self, net: BridgedNetwork, sets: TopicSets, topic_class: TopicClass, copy: Copy) -> None:
        self._net, self._sets, self._copy = net, sets, copy
        self._topic = topic_class.called(copy.topic)
        self._refused: dict[int, Refusal] = {}
        steps = topic_class.steps.get(copy.spot, ())
        self._used = {step.arc for step, _ in offered(net, steps, copy, Guards(), self._refused)}

    def at(self, number: int) -> tuple[Place, StopReason] | None:
        """Return the setting that stops the copy at an arc, and the reason. Return None if the arc forwards it."""
        if number in self._used:
            return None
        net, arc = self._net, self._net.arcs[number]
        entry = None
        for candidate in arc.entries:
            if candidate.pattern is None or self._sets.matches(whole(candidate.pattern), self._topic):
                entry = candidate
                break
        if entry is None and (selector := net.topology.links[arc.link].selector):
            return arc.place.at_setting(selector.location), "filter"
        if entry is None:
            return arc.entries[0].place if len(arc.entries) == 1 else arc.place, "filter"
        if entry.deny:
            return entry.place, "filter" if ends_allow_list(arc.entries, entry) else "denied"
        if number not in net.outs[arc.tail]:
            return entry.place, "failed"
        if number not in self._refused:
            # The class lacks the step. If the broker would take it, the only reason left is a lack of demand.
            step = Step(number, arc.entries.index(entry), self._copy.topic)
            if list(offered(net, [step], self._copy, Guards(), self._refused)):
                return arc.place, "demand"
        reason = self._refused[number]
        places = {"transit": net.topology.brokers[arc.tail].place, "hops": arc.place}
        return places.get(reason, entry.place), reason


class OnwardLinks:
    """Finds the chains of links that lead to a broker, whatever their filters are."""

    def __init__(self, net: BridgedNetwork) -> None:
        self._net = net
        self._known: dict[int, dict[int, tuple[int, int]]] = {}

    def towards(self, goal: int) -> dict[int, tuple[int, int]]:
        """Return the distance to `goal` and the first arc towards it, for each broker from which links lead there."""
        if goal not in self._known:
            onward = self._known[goal] = {goal: (0, -1)}
            queue = [goal]
            for broker in queue:
                for number, tail in self._incoming.get(broker, ()):
                    if tail not in onward:
                        onward[tail] = onward[broker][0] + 1, number
                        queue.append(tail)
        return self._known[goal]

    @cached_property
    def _incoming(self) -> dict[int, list[tuple[int, int]]]:
        incoming = defaultdict(list)
        for number, arc in enumerate(self._net.arcs):
            incoming[arc.head].append((number, arc.tail))
        return incoming


class ClassWalks:
    """The walks of the example message of one class. The methods raise `TooLarge`."""

    def __init__(self, net: BridgedNetwork, followed: Followed) -> None:
        self._net, self.followed = net, followed
        self._paths: dict[int, FewestLinkPaths] = {}
        self._asked: set[frozenset[BrokerTopic]] = set()
        self._moves_towards = cache(followed.arrivals.moves_towards)

    def shortest(self, source: int, spots: Sequence[BrokerTopic]) -> Walk:
        """Return a walk with the fewest links to one of some spots that the message reaches."""
        # One search serves all subscribers of a publisher. The publishers of one subscriber search a smaller graph.
        ends = frozenset(spots)
        if source in self._paths or ends not in self._asked:
            self._asked.add(ends)
            return self._along(source, self._paths_from(source).to_nearest(spots))
        paths = self.followed.arrivals.paths_from(source, self._moves_towards(ends))
        return self._along(source, paths.to_nearest(spots))

    def slowest(self, source: int, subscriber: int) -> Walk | None:
        """Return the walk of the earliest copy under the slowest choices, with its time, unless that is unknown."""
        if (path := self._times.path(source, subscriber)) is None:
            return None
        net = self._net
        arcs = [net.arcs[step.arc] for step in path]
        time = Fraction(path_time(net, source, arcs))
        return self._along(source, path)._replace(
            latency_ms=time,
            is_timed=bool(time) or any(states_latency(net, arc) for arc in arcs),
            untimed_links=sum(lacks_latency(net, arc) for arc in arcs),
        )

    def nearest(self, source: int, goal: int, links: OnwardLinks) -> Walk:
        """Follow a message that misses its subscriber to the broker that is the fewest links away from `goal`."""
        onward, arrivals = links.towards(goal), self.followed.arrivals
        if source not in onward:
            return self._along(source, ())._replace(stop=Stop("cut", source, goal))
        walk, copy = self._along(source, ()), Copy.published_at(source)
        if source in arrivals.senders:
            paths = self._paths_from(source)
            spot = min((spot for spot in paths.spots if spot[0] in onward), key=lambda spot: onward[spot[0]][0])
            walk, copy = self.shortest(source, [spot]), arrivals.search.copies[paths.state_at(spot)]
        if copy.broker == goal:
            return walk._replace(stop=Stop("unwanted", goal, goal))
        number = onward[copy.broker][1]
        arc = self._net.arcs[number]
        obstacle = Obstacles(self._net, self._sets, self.followed.topic_class, copy).at(number)
        # The search does not follow a topic that a loop lengthens without end.
        place, reason = obstacle or (arc.place, "loop")
        return walk._replace(stop=Stop(reason, copy.broker, goal, Hop(arc.tail, arc.head, arc.link, arc.place), place))

    @cached_property
    def _sets(self) -> TopicSets:
        return TopicSets(self._net.language)

    @cached_property
    def _times(self) -> RouteTimes:
        return RouteTimes(self._net, self.followed.topic_class, self.followed.arrivals, self.followed.accepted)

    def _paths_from(self, source: int) -> FewestLinkPaths:
        if source not in self._paths:
            self._paths[source] = self.followed.arrivals.paths_from(source)
        return self._paths[source]

    def _along(self, source: int, path: Path) -> Walk:
        topic_class = self.followed.topic_class
        name = topic_class.called(path[-1].topic) if path else topic_class.example
        return walk_along(self._net, source, path)._replace(topic=self._net.language.text(name))


class RequirementWalks:
    """Follows the topics of the `asked` requirements through a scenario. `everything` holds all requirements."""

    def __init__(self, scenario: Scenario, everything: Sequence[Requirement], asked: Sequence[Requirement]) -> None:
        self._net = demanding(scenario, everything)
        self._requirements = {entry.topic.name: entry.moved(scenario.moved) for entry in asked}
        moved = [*self._requirements.values()]
        self._follower = Follower(_without_other_leaves(self._net, moved), moved)
        self._links = OnwardLinks(self._net)
        self._classes: dict[str, list[ClassWalks]] = {}

    def walk(self, key: str, source: int, subscriber: Subscriber, *, is_lost: bool) -> Walk:
        """Return the walk of a message that arrives or, if the route `is_lost`, of one that does not. Raise `TooLarge`.

        With a latency budget, it is the walk that decides that. If every message of a lost route can arrive, a choice
        at run time stops it.
        """
        requirement, goal = self._requirements[key], subscriber.broker
        if key not in self._classes:
            self._classes[key] = [ClassWalks(self._net, followed) for followed in self._follower.follow(requirement)]
        number = [*map(receiver_of, requirement.subscribers)].index(receiver_of(subscriber))
        arriving = None
        timed: list[Walk] = []
        for walks in self._classes[key]:
            if not walks.followed.publishers >> source & 1:
                continue
            reached = walks.followed.arrivals.spots
            spots = [spot for spot in walks.followed.accepted.get(number, ()) if reached.get(spot, 0) >> source & 1]
            if not spots and is_lost:
                return walks.nearest(source, goal, self._links)
            if spots and arriving is None:
                arriving = walks.shortest(source, spots)
            if spots and requirement.topic.has_latency_budget and (slowest := walks.slowest(source, number)):
                timed.append(slowest._replace(is_timed=True))
        arriving = max(timed, key=lambda walk: walk.latency_ms, default=arriving)
        if arriving is None:
            return Walk(source, stop=Stop("unwanted" if source == goal else "cut", source, goal))
        return arriving._replace(stop=Stop("choice", goal, goal)) if is_lost else arriving


def _without_other_leaves(net: BridgedNetwork, requirements: Sequence[Requirement]) -> BridgedNetwork:
    """Disable the arcs to the leaves that have none of some subscribers. A leaf passes nothing on."""
    if net.has_choices:
        return net  # A leaf may take a message away from another broker.
    wanted = {subscriber.broker for requirement in requirements for subscriber in requirement.subscribers}
    others = leaves_of(net).keys() - wanted
    outs = tuple(tuple(number for number in arcs if net.arcs[number].head not in others) for arcs in net.outs)
    return replace(net, outs=outs)


class Footprint(NamedTuple):
    """Where a topic class goes from `origin`. The sets are integers with one bit for each link or broker index.

    - `searched`: the search result, which may start at another leaf of the same hub.
    - `links`: the links that carry the messages. `looping` holds those on a loop.
    - `duplicated`: the brokers that receive several copies, or get their own message back.
    - `receivers`: the brokers that receive the messages, for each rewrite of the topic.
    - `first_step`: the step from `origin` to its hub, if `searched` starts at another leaf.
    """

    origin: int
    searched: AnalysedClass
    links: int
    looping: int
    duplicated: int
    receivers: dict[Rewritten, int]
    first_step: Step | None = None


def footprint_of(net: BridgedNetwork, searched: AnalysedClass) -> Footprint:
    """Return the footprint of a class from its own origin."""
    topic_class, outcome = searched
    receivers: dict[Rewritten, list[int]] = {}
    for broker, topic in (*outcome.arrivals, *outcome.endless):
        receivers.setdefault(topic, []).append(broker)
    returned = topic_class.origin, Rewritten()
    return Footprint(
        topic_class.origin,
        searched,
        links=_bits(_crossed(net, topic_class)),
        looping=_bits(net.arcs[step.arc].link for cycle in (*outcome.cycles, outcome.growth) for step in cycle),
        duplicated=_bits(spot[0] for spot, copies in outcome.arrivals.items() if copies > 1 or spot == returned),
        receivers={topic: _bits(brokers) for topic, brokers in receivers.items()},
    )


def analyse(net: BridgedNetwork, topic_class: TopicClass) -> AnalysedClass:
    """Return a class with its outcome. Raise `TooLarge`."""
    return AnalysedClass(topic_class, compute_outcome(net, topic_class, Guards(), MAX_STATES + len(net.arcs)))


def leaves_of(net: BridgedNetwork) -> dict[int, Spoke]:
    """Return the arcs of each leaf that shares its hub with another leaf, by broker index."""
    # Demand, and a filter that gives every topic one name, make the classes depend on their origin.
    if net.asks or any(entry.whole for arc in net.arcs for entry in arc.entries):
        return {}
    leaves = Leaves(net).spokes
    hubs = Counter(leaf.up.head for leaf in leaves.values())
    return {broker: leaf for broker, leaf in leaves.items() if hubs[leaf.up.head] > 1 and leaf.up.head not in leaves}


def search(outcomes: Outcomes, leaves: dict[int, Spoke], footprints: list[Footprint]) -> bool:
    """Add the footprints from `leaves` to `footprints`, and compute the outcomes of the other origins.

    The caller keeps the partial list after a timeout. The result is always True, since a timeout gives None.
    """
    net, origins = outcomes.net, outcomes.origins
    try:
        if leaves:
            footprints += _from_leaves(net, leaves, [origin for origin in origins if origin in leaves])
    except TooLarge:
        footprints.clear()  # The full search can stop at the loops that rename topics.
    else:
        outcomes.origins = [origin for origin in origins if origin not in leaves]
    outcomes.compute()
    return True


def _from_leaves(net: BridgedNetwork, leaves: dict[int, Spoke], origins: Iterable[int]) -> Iterator[Footprint]:
    """Yield the footprints from the leaves in `origins`. Reuse a search if the hub gets the same messages."""
    # In this copy of the topology only the leaves forward, so a search ends at the hub.
    leaf_outs = tuple(outs if broker in leaves else () for broker, outs in enumerate(net.outs))
    first_hops = Classes(replace(net, outs=leaf_outs))
    classes = Classes(net)
    shared: dict[object, list[_Shared]] = {}
    for origin in origins:
        for first in first_hops.of(origin):
            sent = next(sends(net, first, Copy.published_at(origin), Guards()), None)
            if sent is None:  # These topics do not leave the leaf.
                yield footprint_of(net, analyse(net, first))
                continue
            (step, copy), topics = sent, first.topics.rest()
            key = topics, copy.broker, copy.topic, copy.hops, copy.visited
            if key in shared:
                yield from (sibling.moved_to(origin, step, leaves) for sibling in shared[key])
                continue
            footprints = [
                footprint_of(net, analyse(net, topic_class)) for topic_class in classes.split(origin, [topics])
            ]
            yield from footprints
            # Share a result only if no loop renames topics, and no arrival is both counted and endless.
            outcomes = (footprint.searched.class_outcome for footprint in footprints)
            if all(not outcome.growth and outcome.endless.isdisjoint(outcome.arrivals) for outcome in outcomes):
                shared[key] = [_Shared(net, footprint, copy) for footprint in footprints]


class _Shared:
    """The footprint of a class from one leaf. `copy` is the message as it first reaches the hub."""

    def __init__(self, net: BridgedNetwork, footprint: Footprint, copy: Copy) -> None:
        self._footprint = footprint
        # No connection or link has these values, so split horizon does not stop the copy.
        unbarred = sends(
            net, footprint.searched.topic_class, copy._replace(connection="", link=UNTRACKED_LINK), Guards()
        )
        #: The topic under which the hub forwards that first copy to each neighbour, unless it came from there.
        self._forwarded = {after.broker: after.topic for _, after in unbarred}

    def moved_to(self, origin: int, step: Step, leaves: dict[int, Spoke]) -> Footprint:
        """Return the footprint from another leaf, which loses the hub's first copy. The former origin gains it."""
        former, searched, links, looping, duplicated, receivers, _ = self._footprint
        outcome, receivers = searched.class_outcome, {**receivers}
        for broker, change in ((former, 1), (origin, -1)):
            bit = 1 << broker
            # Count the copies that arrive at this leaf under each topic.
            copies = Counter(
                {topic: outcome.arrivals.get((broker, topic), 0) for topic in outcome.topics_at.get(broker, ())}
            )
            if broker in self._forwarded and (broker, self._forwarded[broker]) not in outcome.endless:
                copies[self._forwarded[broker]] += change
            arriving = [topic for topic in copies if copies[topic] or (broker, topic) in outcome.endless]

            # Clear the bits of the leaf and of its links, and set those that apply now.
            for topic in copies:
                receivers[topic] = receivers.get(topic, 0) & ~bit
                if topic in arriving:
                    receivers[topic] |= bit
            duplicated &= ~bit
            if max(copies.values(), default=0) > 1 or (broker == origin and copies[Rewritten()]):
                duplicated |= bit
            up, down = leaves[broker]
            upward = 1 << up.link
            downward = 1 << down.link if down else 0
            links &= ~(upward | downward)
            if arriving:
                links |= downward
            if broker == origin:
                links |= upward
        reached = {topic: brokers for topic, brokers in receivers.items() if brokers}
        return Footprint(origin, searched, links, looping, duplicated, receivers=reached, first_step=step)


def _crossed(net: BridgedNetwork, topic_class: TopicClass) -> set[int]:
    """Return the links that carry a set of topics after loop prevention."""
    waiting = [Copy.published_at(topic_class.origin)]
    seen, links, guards = set(waiting), set(), Guards()
    for copy in waiting:
        for step, after in sends(net, topic_class, copy, guards):
            links.add(net.arcs[step.arc].link)
            if after not in seen and (after.broker, after.topic) not in topic_class.deep:
                seen.add(after)
                waiting.append(after)
    return links


def _bits(indices: Iterable[int]) -> int:
    return sum(1 << index for index in set(indices))

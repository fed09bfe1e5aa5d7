"""Decides which copies of a message are duplicates for the subscribers of a broker.

A declared subscriber counts the copies that match its subscription, under any name. For example, ``*orders`` reads
``north.orders`` and ``west.north.orders``, which are one message. It accepts them if its entry has ``duplicates:
allow``. Where the subscribers are unknown or only implied, the copies of each name count separately. No subscriber
accepts the endless copies of a loop.

A subscriber is a `Need`. It is *stated* if the file names its consumer, and *implied* otherwise, as with a configured
binding. It *refuses* a second copy if that is a fault for it. An *entry* is an entry of ``topics``, which the code
identifies by its key. A *name* is a `Rewritten`: the change that links have made to the published topic.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence, Set
from dataclasses import replace
from itertools import combinations
from typing import NamedTuple

from momlint.model.bridged.families import TopicFamily
from momlint.model.bridged.filters import Pattern, Tokens
from momlint.model.bridged.link_filters import ArcFilter, overlap, prefix_after, prefix_of
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import Path, Rewritten, Step, TopicClass
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.prove.bridged.graph.copies import ClassOutcome, RenamedCopies
from momlint.prove.bridged.graph.topic_classes import Classes

#: The name under which `with_subscriber` gives a subscriber its copies. No topic has it.
SUBSCRIBED = Rewritten.fixed(("\0subscribed",))


class _Condition(NamedTuple):
    """A filter that a topic must match after a rewrite, or must not. A `pattern` of None matches every topic."""

    pattern: Pattern | None
    name: Rewritten
    must_match: bool = True


def repeated_example(classes: Classes, topic_class: TopicClass, broker: int, topic: Rewritten) -> Tokens | None:
    """Return a topic of a class whose second copy under one name is a duplicate at a broker, or None."""
    for _, _, conditions in _refusals(classes.net, broker, _subscribers(classes, topic_class, broker, topic), [topic]):
        example = _example(classes, topic_class, conditions)
        if example is not None:
            return example
    return None


def refusing_entries(
    classes: Classes, topic_class: TopicClass, broker: int, topic: Rewritten, known: Set[str]
) -> Iterator[str]:
    """Yield the `Need.requirement` of each stated subscriber that refuses a second copy. Skip the `known` ones."""
    return (key for key, _ in refused_examples(classes, topic_class, broker, topic, known))


def refused_examples(
    classes: Classes, topic_class: TopicClass, broker: int, topic: Rewritten, known: Set[str]
) -> Iterator[tuple[str, Tokens]]:
    """Yield each of the `refusing_entries` with a topic of the class that it refuses."""
    needs = _subscribers(classes, topic_class, broker, topic)
    for need, _, conditions in _refusals(classes.net, broker, needs, [topic]):
        key = need.requirement
        if key is not None and key not in known and (example := _example(classes, topic_class, conditions)) is not None:
            yield key, example


def reading_entries(
    classes: Classes, topic_class: TopicClass, broker: int, topic: Rewritten, known: Set[str]
) -> Iterator[str]:
    """Like `refusing_entries`, for each stated subscriber that reads a class under a name."""
    for need in _subscribers(classes, topic_class, broker, topic):
        key = need.requirement
        if key is None or key in known:
            continue
        if _example(classes, topic_class, _conditions(need, topic)) is not None:
            yield key


def endless_entries(classes: Classes, topic_class: TopicClass, outcome: ClassOutcome) -> frozenset[str]:
    """Return the `Need.requirement` of each stated subscriber to which a loop brings one message again and again.

    If each round renames the message, the subscriber must read it under several names, one of them from a later round.
    A copy takes every link of a choice here, so a subscriber also counts if the pick that serves it ends the loop.
    """
    if not classes.net.has_stated_subscribers:
        return frozenset()
    entries: set[str] = set()
    for spot in outcome.endless:
        entries.update(reading_entries(classes, topic_class, *spot, entries))
    if outcome.growth:
        names_read: Counter[tuple[int, str]] = Counter()
        later_rounds = set()
        for spot in dict.fromkeys([(topic_class.origin, Rewritten()), *outcome.arrivals, *topic_class.deep]):
            readers = {(spot[0], key) for key in reading_entries(classes, topic_class, *spot, entries)}
            names_read.update(readers)
            if spot in topic_class.deep or outcome.is_from_later_round(spot):
                later_rounds |= readers
        entries.update(key for broker, key in later_rounds if names_read[broker, key] > 1)
    return frozenset(entries)


def subscribers_in(net: BridgedNetwork, family: TopicFamily) -> Iterator[Need]:
    """Yield each stated subscriber that may read a topic of a family, as far as the prefixes tell."""
    if not net.has_stated_subscribers:
        return
    arriving: dict[tuple[int, Tokens], None] = {}
    for channel in family.channels:
        arc = net.arcs[channel.arc]
        arriving.update(((arc.head, prefix_after(arc.entries[entry])), None) for entry in channel.entries)
    for broker, prefix in arriving:
        for need in (*net.wanted_index.along(broker, prefix), *net.entry_subscribers_at.get(broker, ())):
            if need.requirement is not None and overlap(prefix_of(need.pattern), prefix):
                yield need


def is_duplicate(net: BridgedNetwork, sets: TopicSets, broker: int, name: Tokens) -> bool:
    """Return whether a second copy under one name is a duplicate at a broker, whatever its published topic is."""

    def matches(pattern: Pattern | None) -> bool:
        return pattern is None or sets.matches(whole(pattern), name)

    needs = [*net.wanted_at.get(broker, ()), *net.entry_subscribers_at.get(broker, ())]
    for need, excused in _refusing(net, broker, needs):
        if not need.is_part and matches(need.pattern) and not any(map(matches, excused)):
            return True
    return False


def counted_together(
    net: BridgedNetwork, sets: TopicSets, broker: int, needs: Sequence[Need], topic: Tokens, names: Sequence[Rewritten]
) -> list[tuple[Rewritten, ...]]:
    """Return each group of the `names` of a published topic under which a broker may get only one copy in all.

    `needs` has the broker's subscriptions that may match one of these names.
    """

    def holds(condition: _Condition) -> bool:
        name = (*condition.name.add, *topic[condition.name.cut :])
        return (condition.pattern is None or sets.matches(whole(condition.pattern), name)) == condition.must_match

    groups: dict[Need | Rewritten, set[Rewritten]] = {}
    for need, name, conditions in _refusals(net, broker, needs, names):
        if all(map(holds, conditions)):
            groups.setdefault(_subscriber_of(need) if need.needs_one_copy else name, set()).add(name)
    return sorted({tuple(sorted(group)) for group in groups.values()})


def deciding_filters(
    net: BridgedNetwork, broker: int, needs: Sequence[Need], names: Sequence[Rewritten]
) -> Iterator[tuple[Pattern | None, Rewritten]]:
    """Yield each filter that `counted_together` tests, with the name that it is tested on."""
    for _, _, conditions in _refusals(net, broker, needs, names):
        for condition in conditions:
            yield condition.pattern, condition.name


def _refusals(
    net: BridgedNetwork, broker: int, needs: Sequence[Need], names: Sequence[Rewritten]
) -> Iterator[tuple[Need, Rewritten, list[_Condition]]]:
    """Yield what a topic must match so that a subscriber refuses its second copy under one of some names."""
    for need, excused in _refusing(net, broker, needs):
        for name in names:
            exceptions = [_Condition(allowed, name, must_match=False) for allowed in excused]
            yield need, name, [*_conditions(need, name), *exceptions]


def _subscriber_of(need: Need) -> Need:
    """Return a value that is equal for all parts of one subscriber."""
    return need._replace(pattern=None, denied=()) if need.is_part else need


def _refusing(
    net: BridgedNetwork, broker: int, needs: Sequence[Need]
) -> Iterator[tuple[Need, Sequence[Pattern | None]]]:
    """Yield each subscriber that refuses a second copy, with the filters that are exceptions to that.

    An implied subscriber does not refuse the topics for which another subscription at its broker allows duplicates. If
    the subscriptions of a broker are unknown, it has an implied subscriber to all topics.
    """
    allowed = [need.pattern for need in needs if need.allows_duplicates]
    checks_implied = net.may_have_duplicates(broker)
    if checks_implied and net.subscriptions_unknown(broker):
        needs = [Need(broker, None, "", net.topology.place, is_implied=True), *needs]
    for need in needs:
        if need.needs_one_copy:
            yield need, ()
        elif need.is_implied and checks_implied:
            yield need, allowed


def _conditions(need: Need, name: Rewritten) -> list[_Condition]:
    """Return what a topic must match so that a subscriber reads it under a name."""
    wanted = [_Condition(need.pattern, name), _Condition(need.arriving, name), _Condition(need.published, Rewritten())]
    return wanted + [_Condition(pattern, name, must_match=False) for pattern in need.denied]


def shared_names(
    classes: Classes, topic_class: TopicClass, broker: int, names: Sequence[Rewritten]
) -> Iterator[tuple[Need, Tokens, list[Rewritten]]]:
    """Yield each subscriber that matches a topic of a class under several `names`, with the topic and the names."""
    matching: dict[Need, list[tuple[Need, Rewritten]]] = {}
    for name in names:
        for need in dict.fromkeys(_subscribers(classes, topic_class, broker, name)):
            if need.needs_one_copy and classes.share(topic_class, name, need.pattern) is not False:
                matching.setdefault(_subscriber_of(need), []).append((need, name))
    for subscriber, candidates in matching.items():
        covered: list[list[Rewritten]] = []
        for (need, name), (other_need, other_name) in combinations(candidates, 2):
            if name == other_name or any(name in earlier and other_name in earlier for earlier in covered):
                continue
            example = _example(classes, topic_class, [*_conditions(need, name), *_conditions(other_need, other_name)])
            if example is not None:
                covered.append(_names_read(classes, replace(topic_class, example=example), candidates))
                yield subscriber, example, covered[-1]


def _names_read(
    classes: Classes, topic_class: TopicClass, candidates: Sequence[tuple[Need, Rewritten]]
) -> list[Rewritten]:
    """Return the names under which some subscriptions match the example of a class."""
    names = []
    for need, name in candidates:
        if name not in names and _holds(classes, topic_class, _conditions(need, name)):
            names.append(name)
    return names


def with_subscriber(
    net: BridgedNetwork, topic_class: TopicClass, broker: int, names: Sequence[Rewritten]
) -> tuple[BridgedNetwork, TopicClass]:
    """Add a step from each of some names at a broker to `SUBSCRIBED`, so that a search counts their copies together."""
    place, number = net.topology.place, len(net.arcs)
    arc = Arc(
        link=len(net.topology.links),
        tail=broker,
        head=broker,
        entries=(ArcFilter(pattern=None, strip=(), add=(), deny=False, place=place, given=None),),
        connection="subscriber",
        max_hops=None,
        echoes=False,
        place=place,
        unguarded=True,
        is_client=True,
    )
    outs = (*net.outs[:broker], (*net.outs[broker], number), *net.outs[broker + 1 :])
    steps = {**topic_class.steps, (broker, SUBSCRIBED): ()}
    for name in names:
        steps[broker, name] = (*steps[broker, name], Step(number, 0, SUBSCRIBED))
    return replace(net, arcs=(*net.arcs, arc), outs=outs), replace(topic_class, steps=steps)


def all_copies(topic_class: TopicClass, outcome: ClassOutcome, need: Need, names: Sequence[Rewritten]) -> RenamedCopies:
    """Return the copies under some names, for a class whose copies all exist together."""
    copies = 0
    paths: list[Path] = []
    for spot in ((need.broker, name) for name in names):
        is_published = spot == (topic_class.origin, Rewritten())
        copies += outcome.arrivals.get(spot, 0) + is_published
        paths.append(() if is_published else outcome.ways[spot][0])
    return RenamedCopies(need, topic_class.example, copies, sorted(paths, key=len)[:2])


def _subscribers(classes: Classes, topic_class: TopicClass, broker: int, topic: Rewritten) -> list[Need]:
    return [*classes.subscriptions(topic_class, broker, topic), *classes.net.entry_subscribers_at.get(broker, ())]


def _holds(classes: Classes, topic_class: TopicClass, conditions: Sequence[_Condition]) -> bool:
    """Return whether the example of a class meets some conditions."""
    return all(
        (pattern is None or classes.sets.matches(whole(pattern), topic_class.called(name))) == must_match
        for pattern, name, must_match in conditions
    )


def _example(classes: Classes, topic_class: TopicClass, conditions: Sequence[_Condition]) -> Tokens | None:
    """Return a topic of a class that meets some conditions, or None."""
    if _holds(classes, topic_class, conditions):
        return topic_class.example
    required: list[Constraint] = []
    excluded: list[Constraint] = []
    for pattern, name, must_match in conditions:
        # None means that the filter matches only a part of the class, so it must narrow the example.
        share = classes.share(topic_class, name, pattern)
        if share is None and pattern is not None:
            constraints = required if must_match else excluded
            constraints.append(classes.carried(pattern, name, topic_class))
        elif share != must_match:
            return None
    topics = topic_class.topics.part(required.pop()) if required else topic_class.topics.rest()
    return classes.sets.example(Constrained((*topics.inside, *required), (*topics.outside, *excluded)))

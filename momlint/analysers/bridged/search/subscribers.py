"""Decides which copies of a message are duplicates for the subscribers of a broker.

A declared subscriber counts the copies that match its subscription, under any name. For example, ``*orders`` reads
``north.orders`` and ``west.north.orders``, which are one message. It accepts them if its entry has ``duplicates:
allow``. Where the subscribers are unknown or only implied, the copies of each name count separately.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import combinations
from typing import TypeAlias

from momlint.analysers.bridged.matching.patterns import Constrained, Pattern, Tokens, TopicSets, whole
from momlint.analysers.bridged.model.form import Arc, ArcFilter, Need, Relay
from momlint.analysers.bridged.search.classes import Classes
from momlint.analysers.bridged.search.graph import ClassOutcome, RenamedCopies
from momlint.analysers.bridged.search.states import Path
from momlint.analysers.bridged.search.topic_class import Passed, Rewritten, TopicClass

#: The name under which `with_subscriber` gives a subscriber its copies. No topic has it.
SUBSCRIBED = Rewritten.fixed(("\0subscribed",))

#: A filter, and the rewrite after which it is matched. None matches every topic.
_Match: TypeAlias = tuple[Pattern | None, Rewritten]


def repeated_example(classes: Classes, found: TopicClass, broker: int, topic: Rewritten) -> Tokens | None:
    """Return a topic of a class whose second copy under one name is a duplicate at a broker, or None."""
    for pattern, excused in _refusing(classes.relay, broker, _subscribers(classes, found, broker, topic)):
        example = _example(classes, found, [(pattern, topic)], [(allowed, topic) for allowed in excused])
        if example is not None:
            return example
    return None


def is_duplicate(relay: Relay, sets: TopicSets, broker: int, name: Tokens) -> bool:
    """Return whether a second copy under one name is a duplicate at a broker."""

    def matches(pattern: Pattern | None) -> bool:
        return pattern is None or sets.matches(whole(pattern), name)

    needs = [*relay.wanted_at.get(broker, ()), *relay.entry_subscribers_at.get(broker, ())]
    refusing = _refusing(relay, broker, needs)
    return any(matches(pattern) and not any(map(matches, excused)) for pattern, excused in refusing)


def _refusing(
    relay: Relay, broker: int, needs: Sequence[Need]
) -> Iterator[tuple[Pattern | None, Sequence[Pattern | None]]]:
    """Yield the filter of each subscriber that refuses a second copy, with the filters that are exceptions to it."""
    allowed = [need.pattern for need in needs if need.allows_duplicates]
    checks_implied = relay.may_have_duplicates(broker)
    if checks_implied and relay.subscriptions_unknown(broker):
        yield None, allowed
    for need in needs:
        if need.needs_one_copy and need.published is None:
            yield need.pattern, ()
        elif need.is_implied and checks_implied:
            yield need.pattern, allowed


def shared_names(
    classes: Classes, found: TopicClass, broker: int, names: Sequence[Rewritten]
) -> Iterator[tuple[Need, Tokens, list[Rewritten]]]:
    """Yield each subscriber that matches a topic of a class under several `names`, with the topic and the names."""
    matching: dict[Need, list[_Match]] = {}
    for name in names:
        for need in dict.fromkeys(_subscribers(classes, found, broker, name)):
            if need.needs_one_copy and classes.share(found, name, need.pattern) is not False:
                subscriber = need if need.published is None else need._replace(pattern=None)
                matching.setdefault(subscriber, []).append((need.pattern, name))
    for need, candidates in matching.items():
        covered: list[list[Rewritten]] = []
        for first, second in combinations(candidates, 2):
            if first[1] == second[1] or any(first[1] in earlier and second[1] in earlier for earlier in covered):
                continue
            example = _example(classes, found, [first, second, (need.published, Rewritten())], ())
            if example is not None:
                shown = replace(found, example=example)
                covered.append([*dict.fromkeys(match[1] for match in candidates if _matches(classes, shown, match))])
                yield need, example, covered[-1]


def with_subscriber(
    relay: Relay, found: TopicClass, broker: int, names: Sequence[Rewritten]
) -> tuple[Relay, TopicClass]:
    """Add a step from each of some names at a broker to `SUBSCRIBED`, so that a search counts their copies together."""
    place, number = relay.topology.place, len(relay.arcs)
    arc = Arc(
        link=len(relay.topology.links),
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
    outs = (*relay.outs[:broker], (*relay.outs[broker], number), *relay.outs[broker + 1 :])
    steps = {**found.steps, (broker, SUBSCRIBED): ()}
    for name in names:
        steps[broker, name] = (*steps[broker, name], Passed(number, 0, SUBSCRIBED))
    return replace(relay, arcs=(*relay.arcs, arc), outs=outs), replace(found, steps=steps)


def all_copies(found: TopicClass, outcome: ClassOutcome, need: Need, names: Sequence[Rewritten]) -> RenamedCopies:
    """Return the copies under some names, for a class whose copies all exist together."""
    copies = 0
    paths: list[Path] = []
    for spot in ((need.broker, name) for name in names):
        is_published = spot == (found.origin, Rewritten())
        copies += outcome.arrivals.get(spot, 0) + is_published
        paths.append(() if is_published else outcome.ways[spot][0])
    return RenamedCopies(need, found.example, copies, sorted(paths, key=len)[:2])


def _subscribers(classes: Classes, found: TopicClass, broker: int, topic: Rewritten) -> list[Need]:
    return [*classes.subscriptions(found, broker, topic), *classes.relay.entry_subscribers_at.get(broker, ())]


def _matches(classes: Classes, found: TopicClass, match: _Match) -> bool:
    """Return whether the example of a class matches a filter after a rewrite."""
    pattern, topic = match
    return pattern is None or classes.sets.matches(whole(pattern), found.called(topic))


def _example(classes: Classes, found: TopicClass, inside: Sequence[_Match], outside: Sequence[_Match]) -> Tokens | None:
    """Return a topic of a class that has each match of `inside` and none of `outside`, or None."""
    is_inside = all(_matches(classes, found, match) for match in inside)
    if is_inside and not any(_matches(classes, found, match) for match in outside):
        return found.example
    required, excluded = [], []
    for matches, constraints, is_wanted in ((inside, required, True), (outside, excluded, False)):
        for pattern, topic in matches:
            share = classes.share(found, topic, pattern)
            if share is None and pattern is not None:
                constraints.append(classes.carried(pattern, topic, found))
            elif share != is_wanted:
                return None
    topics = found.topics.part(required.pop()) if required else found.topics.rest()
    return classes.sets.example(Constrained((*topics.inside, *required), (*topics.outside, *excluded)))

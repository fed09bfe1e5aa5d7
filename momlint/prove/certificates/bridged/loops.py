"""Checks a proof of loop freedom for `momlint verify`.

The proof gives each forwarding step a rank, which is a natural number. Every step must have a higher rank than each
step that can follow it. A rank cannot fall forever, so every message stops. In the line a → b → c, the step to b may
have the rank 1, and the step to c the rank 0.

`steps_of` lists the steps. A *state* describes messages at a broker, and a *step* forwards them over one link to
another state. Every endless message path ends in an endless sequence of these steps. The list may contain steps that
never happen, because it ignores demand-based forwarding and the ``once`` guard. Its order is part of the certificate
format.

An *arc* is one direction of a link, and its `entries` are its filters. *Split horizon* keeps a message from leaving a
broker over the link or the connection by which it came. That link or connection is its *group*.
"""

from __future__ import annotations

import heapq
import string
from collections import defaultdict
from collections.abc import Iterator, Mapping
from itertools import groupby
from typing import Any, Literal, NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.model.bridged.filters import Language, Pattern, Tokens, begins, exactly
from momlint.model.bridged.link_filters import ArcFilter
from momlint.model.bridged.network import Arc, BridgedNetwork

#: What a state records: the broker, also the topics, or also the hop counts and visited brokers.
Detail: TypeAlias = Literal["brokers", "topics", "history"]
DETAILS: tuple[Detail, ...] = ("brokers", "topics", "history")
#: A split-horizon group at a broker, or None if split horizon does not apply.
Group: TypeAlias = str | int | None

#: The limit on the number of steps: a fixed part, and a part for each link filter.
BASE_STEPS, STEPS_PER_FILTER = 20_000, 20
#: The limit on the tokens in a topic's known prefix.
MAX_PREFIX = 400

#: The number of automaton states searched to decide whether one set is empty.
MAX_STATES = 50_000
#: Stand for all tokens that no filter names. A leading MQTT wildcard does not match the second one.
_OTHER_TOKENS = ("\0", "$\0")


class Unproved(Exception):
    """A certificate record does not prove its claim, or no such record can be written."""


def check_proof(net: BridgedNetwork, proof: Mapping[str, Any]) -> None:
    """Raise `Unproved` unless the ``detail`` and ``ranks`` of a record prove that no message loops."""
    detail, ranks = proof.get("detail"), proof.get("ranks")
    if detail is None or detail not in DETAILS:
        raise Unproved("the record has no valid `detail`")
    if not isinstance(ranks, list) or any(type(rank) is not int or rank < 0 for rank in ranks):
        raise Unproved("the record has no valid `ranks`")
    try:
        steps = steps_of(net, detail)
    except TooLarge as error:
        raise Unproved("the topology has too many forwarding steps") from error
    if len(ranks) != len(steps):
        raise Unproved(f"the record ranks {len(ranks)} forwarding steps, but the topology has {len(steps)}")
    # For each state, the highest rank of a step that leaves it through each split-horizon group.
    highest: dict[int, dict[Group, int]] = defaultdict(dict)
    for step, rank in zip(steps, ranks, strict=True):
        highest[step.source][step.leaves] = max(rank, highest[step.source].get(step.leaves, 0))
    # Split horizon blocks at most one group, so the two highest groups decide.
    leading = {state: heapq.nlargest(2, groups.items(), key=lambda item: item[1]) for state, groups in highest.items()}
    for number, (step, rank) in enumerate(zip(steps, ranks, strict=True)):
        for group, following in leading.get(step.target, ()):
            if following >= rank and (group is None or group != step.enters):
                raise Unproved(f"the rank does not fall after forwarding step {number}, so messages may loop")


class RankedStep(NamedTuple):
    """Moves a message between two numbered states. It `leaves` and `enters` through these split-horizon groups."""

    source: int
    leaves: Group
    target: int
    enters: Group


class _Condition(NamedTuple):
    """Requires that the rest of a topic `matches`, or does not match, `pattern` from the positions `places`."""

    pattern: Pattern
    places: frozenset[int]
    matches: bool


class PrefixedTopics(NamedTuple):
    """The topics that start with `prefix` and whose remaining tokens meet all `conditions`.

    A topic is a tuple of tokens: its levels, or its characters if the `Language` is ``glued``. A set has a known prefix
    and conditions on the remaining tokens. For example, the topics that match ``a/b/#`` but not ``a/b/c`` have the
    prefix ``a/b`` and one condition for each filter.
    """

    prefix: Tokens = ()
    conditions: frozenset[_Condition] = frozenset()


class _State(NamedTuple):
    broker: int
    topics: PrefixedTopics
    hops: int = 0
    visited: frozenset[str] = frozenset()


def steps_of(net: BridgedNetwork, detail: Detail) -> list[RankedStep]:
    """Return the steps that messages can take, breadth first. Raise `TooLarge` if there are too many."""
    network = _Network(net, detail)
    limit = BASE_STEPS + STEPS_PER_FILTER * sum(len(arc.entries) for arc in net.arcs)
    steps: list[RankedStep] = []
    numbers: dict[_State, int] = {}
    #: The sends of each state that split horizon has blocked for every arrival so far.
    blocked: dict[_State, list[tuple[Arc, _State]]] = {}
    arrivals: list[tuple[_State, Group]] = [(state, None) for state in network.starts()]
    # The list grows during the loop. A send becomes a step at the first arrival that split horizon lets through.
    for state, entered in arrivals:
        sends = blocked[state] if state in blocked else network.sends(state)
        blocked[state] = []
        for arc, following in sends:
            leaves = _group(net, arc.tail, arc.connection, arc.link)
            if leaves is not None and leaves == entered:
                blocked[state].append((arc, following))
                continue
            enters = _group(net, arc.head, *arc.came)
            source, target = (numbers.setdefault(end, len(numbers)) for end in (state, following))
            steps.append(RankedStep(source, leaves, target, enters))
            arrivals.append((following, enters))
        if len(steps) > limit or len(state.topics.prefix) > MAX_PREFIX:
            raise TooLarge
    return steps


def _group(net: BridgedNetwork, broker: int, connection: str, link: int) -> Group:
    """Return the split-horizon group of a link at a broker. No message enters and leaves by the same group."""
    split = net.guards[broker].split
    if split == "connection":
        return connection
    if split == "link":
        return link
    return None


class _Network:
    """Computes the next states of messages. It omits the arcs that cannot be part of an endless path."""

    def __init__(self, net: BridgedNetwork, detail: Detail) -> None:
        self._net = net
        self._detail = detail
        self._algebra = TopicAlgebra(net.language)
        finite = set() if detail == "history" else _crossed_finitely(net)
        self._outs = [
            [number for number in outs if number not in finite and net.guards[net.arcs[number].head].passes_on]
            for outs in net.outs
        ]
        #: The (arc, entry) pairs of a broker whose filter has exactly this literal prefix, or a longer one.
        self._exact: dict[tuple[int, Tokens], list[tuple[int, int]]] = defaultdict(list)
        self._longer: dict[tuple[int, Tokens], list[tuple[int, int]]] = defaultdict(list)
        if detail != "brokers":
            for outs in self._outs:
                for number in outs:
                    self._index(number, net.arcs[number])

    def starts(self) -> list[_State]:
        """Return the initial states. Without history, a path may start anywhere, after its last omitted arc."""
        if self._detail != "history":
            return [_State(broker, ALL_TOPICS) for broker in range(len(self._outs))]
        published = (
            (publication.broker, self._algebra.restrict(ALL_TOPICS, publication.pattern))
            for publication in self._net.published
        )
        return [_State(broker, topics) for broker, topics in published if topics is not None]

    def sends(self, state: _State) -> Iterator[tuple[Arc, _State]]:
        """Yield each arc that forwards messages in `state`, with their next state. Split horizon is not applied."""
        net = self._net
        for arc, topics in self._forwarded(state):
            if self._detail != "history" or arc.forgets:
                yield arc, _State(arc.head, topics)
            elif arc.unguarded:
                yield arc, _State(arc.head, topics, state.hops, state.visited)
            elif arc.max_hops is None or net.counted(arc, state.hops) < arc.max_hops:
                identity = net.identity[arc.tail]
                visited = state.visited if identity is None else state.visited | {identity}
                if net.identity[arc.head] not in visited:
                    yield arc, _State(arc.head, topics, net.raised(arc, state.hops), visited)

    def _index(self, number: int, arc: Arc) -> None:
        """Record the filters of an arc under their literal prefixes."""
        for position, entry in enumerate(arc.entries):
            prefix = (self._algebra.restrict(ALL_TOPICS, entry.pattern) or ALL_TOPICS).prefix
            self._exact[arc.tail, prefix].append((number, position))
            for length in range(len(prefix)):
                self._longer[arc.tail, prefix[:length]].append((number, position))

    def _forwarded(self, state: _State) -> Iterator[tuple[Arc, PrefixedTopics]]:
        """Yield each arc whose filters match some topics of a state, with the new names of those topics."""
        if self._detail == "brokers":
            yield from ((self._net.arcs[number], ALL_TOPICS) for number in self._outs[state.broker])
            return
        prefix = state.topics.prefix
        # A filter can match only if its literal prefix extends the state's prefix, or is a beginning of it.
        candidates = [*self._longer.get((state.broker, prefix), ())]
        for length in range(len(prefix) + 1):
            candidates += self._exact.get((state.broker, prefix[:length]), ())
        for number, pairs in groupby(sorted(candidates), key=lambda pair: pair[0]):
            arc = self._net.arcs[number]
            entries = [arc.entries[position] for _, position in pairs]
            # The first matching entry applies. That matters only if entries block or rename topics.
            is_ordered = any(entry.deny or entry.strip or entry.add for entry in entries)
            unmatched: PrefixedTopics | None = state.topics
            for entry in entries:
                if not entry.deny and (matched := self._algebra.restrict(unmatched, entry.pattern)) is not None:
                    yield from ((arc, topics) for topics in self._algebra.renamed(matched, entry))
                if is_ordered and entry is not entries[-1]:
                    unmatched = self._algebra.restrict(unmatched, entry.pattern, matches=False)


def _crossed_finitely(net: BridgedNetwork) -> set[int]:
    """Return the arcs that a hop limit or the visited set lets one message cross only a finite number of times."""
    if any(arc.forgets for arc in net.arcs):
        return set()
    # A message that leaves a broker over an unguarded arc does not record the visit.
    unrecorded = {arc.tail for arc in net.arcs if arc.unguarded}
    return {
        number
        for number, arc in enumerate(net.arcs)
        if not arc.unguarded
        and (arc.max_hops is not None or (net.identity[arc.head] is not None and arc.head not in unrecorded))
    }


ALL_TOPICS = PrefixedTopics()


class TopicAlgebra:
    """Operations on sets of topics. None stands for the empty set. Methods may raise `TooLarge`."""

    def __init__(self, language: Language) -> None:
        self._language = language
        self._restricted: dict[tuple[PrefixedTopics, Pattern, bool], PrefixedTopics | None] = {}

    def restrict(
        self, topics: PrefixedTopics | None, pattern: Pattern | None, *, matches: bool = True
    ) -> PrefixedTopics | None:
        """Return the topics that match a filter, or those that do not. A `pattern` of None matches every topic."""
        if topics is None or pattern is None:
            return topics if matches else None
        key = topics, pattern, matches
        if key not in self._restricted:
            self._restricted[key] = self._restrict(topics, _Condition(pattern, pattern.start(), matches))
        return self._restricted[key]

    def renamed(self, topics: PrefixedTopics, entry: ArcFilter) -> Iterator[PrefixedTopics]:
        """Yield sets that together hold the names of `topics` after an entry's rewrite."""
        if entry.whole:
            yield from filter(None, [self.restrict(ALL_TOPICS, exactly(entry.add))])
            return
        for part, removed in self.stripped(topics, entry):
            yield PrefixedTopics((*entry.add, *part.prefix[removed:]), part.conditions)

    def stripped(self, topics: PrefixedTopics, entry: ArcFilter) -> list[tuple[PrefixedTopics, int]]:
        """Split `topics` by the number of tokens that an entry strips from them."""
        strip = entry.strip
        if not strip:
            return [(topics, 0)]
        bare = exactly(strip if self._language.glued else (*strip, ""))
        others = self.restrict(topics, bare, matches=False)
        parts = [
            # A rewrite never leaves an empty name.
            (self.restrict(topics, bare), len(strip) if entry.add else 0),
            (self.restrict(others, begins(strip)), len(strip)),
            (self.restrict(others, begins(strip), matches=False), 0),
        ]
        return [(part, removed) for part, removed in parts if part is not None]

    def _restrict(self, topics: PrefixedTopics, condition: _Condition) -> PrefixedTopics | None:
        """Return the topics of a set that also meet a condition on the whole topic."""
        added: frozenset[_Condition] | None = frozenset({condition})
        for token in topics.prefix:
            added = self._after(added, token)
        if added is None:
            return None

        # Move the tokens that the conditions force into the prefix.
        prefix, conditions = topics.prefix, topics.conditions | added
        while (required := _required_token(conditions)) is not None:
            remaining = self._after(conditions, required)
            if remaining is None:
                return None
            prefix, conditions = (*prefix, required), remaining
        return PrefixedTopics(prefix, conditions) if self._has_topic(conditions) else None

    def _after(self, conditions: frozenset[_Condition] | None, token: str) -> frozenset[_Condition] | None:
        """Return the conditions on what follows `token`, or None if one of them rejects it."""
        if conditions is None:
            return None
        remaining = []
        for pattern, places, matches in conditions:
            if following := pattern.step(places, token, self._language.separator):
                remaining.append(_Condition(pattern, following, matches))
            elif matches:
                return None
        return frozenset(remaining)

    def _has_topic(self, conditions: frozenset[_Condition]) -> bool:
        """Return whether any sequence of tokens meets all the conditions, by a breadth-first search."""
        tokens = {*_OTHER_TOKENS, *(item.token for condition in conditions for item in condition.pattern.items)}
        if self._language.glued:
            tokens.add(self._language.separator)
            # Only a regular expression distinguishes letters that no item names.
            if any(item.moves for condition in conditions for item in condition.pattern.items):
                tokens.update(string.printable)
        seen, pending = {conditions}, [conditions]
        for current in pending:
            if all(condition.pattern.accepts(condition.places) == condition.matches for condition in current):
                return True
            for token in sorted(tokens):
                following = self._after(current, token)
                if following is not None and following not in seen:
                    seen.add(following)
                    pending.append(following)
            if len(seen) > MAX_STATES:
                raise TooLarge
        return False


def _required_token(conditions: frozenset[_Condition]) -> str | None:
    """Return a token that one of the conditions requires next."""
    for pattern, places, matches in conditions:
        if matches and len(places) == 1 and not pattern.accepts(places):
            item = pattern.items[min(places)]
            if item.kind == "is":
                return item.token
    return None

"""Decides a requirement for all its topics when a loop gives them infinitely many names.

Links rewrite only the start of a topic, so the network is a pushdown system whose stack is the topic. Its control
states are a copy at a broker (`_At`), a rewrite in progress (`_Rewrite`) and a `SaturationGoal`.

- The *match profile* of a topic determines which filters match it, whatever is prepended (see `MatchProfiles`).
- The *summary* of a topic is a Boolean matrix over the control states. It relates two states if one leads to the other,
with that topic as the stack at both.

A summary depends only on the first token, and on the profile and summary of the rest. There are finitely many of
those pairs, so a search that prepends tokens covers every topic.

For example, a filter that replaces ``a/`` with ``b/c/`` pops ``a``, pushes ``c`` and then ``b``, and continues at the
next broker. A subscriber that needs the published topic reaches its goal only if the stack is that topic again.

`Saturation.outcomes` uses `_profiles` to number the profiles, `_controls` to list the moves, and `_summaries` to
compute the matrices.
"""

from __future__ import annotations

from collections import defaultdict, deque
from collections.abc import Iterator
from functools import cached_property
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

import numpy as np

from momlint.base.errors import TooLarge
from momlint.model.bridged.filters import Pattern, Tokens, begins, exactly
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Requirement, may_read, queue_filters, read_filters
from momlint.model.bridged.topic_class import NarrowingSet, Path, Rewritten, Step, TopicClass
from momlint.model.bridged.topic_sets import TopicSets, whole
from momlint.prove.bridged.graph.copies import MAX_STATES, Copy, Guards, sends
from momlint.prove.bridged.graph.forwarding import FilterIndex
from momlint.prove.bridged.graph.topic_classes import MatchProfiles

if TYPE_CHECKING:
    from numpy.typing import NDArray

    #: One or more Boolean matrices over the control states. Products of floats are the fastest.
    Relation: TypeAlias = NDArray[np.float32]

#: Limits on the cells of all matrices together, on the multiplications, and on the profiles times their patterns.
_MAX_CELLS, _MAX_WORK, _MAX_TESTS = 20_000_000, 200_000_000_000, 500_000
#: A smaller matrix costs about as much as one of this size.
_SMALL = 80
#: A `_Rewrite.strip` that removes every token.
_ALL = -1


class SaturationGoal(NamedTuple):
    """Something that a copy can achieve. `target` is a subscriber's position, or a forbidden broker for ``leaks``.

    A copy ``nears`` a queue if it reaches its broker, and is ``timely`` if it ``arrives`` within ``max_hops``.
    For ``read``, `target` is the position of a forbidden client.
    """

    kind: Literal["arrives", "timely", "nears", "leaks", "read"]
    target: int


class _At(NamedTuple):
    """A copy without its topic. `links` counts up to one more than the requirement's ``max_hops``."""

    copy: Copy
    links: int = 0


class _Rewrite(NamedTuple):
    """The control state that removes `strip` tokens, prepends `add`, and continues as `then`."""

    strip: int
    add: Tokens
    then: _At | SaturationGoal


_Control: TypeAlias = _At | _Rewrite | SaturationGoal
#: What a move does. A string pushes that token, and None pops one. A number keeps the stack, provided that it has the
#: profile with that number. ``slice(None)`` keeps any stack.
_Label: TypeAlias = str | int | slice | None


class Saturation:
    """The goals that the topics of a requirement reach. Methods raise `TooLarge`."""

    def __init__(self, net: BridgedNetwork, requirement: Requirement) -> None:
        self._net, self._requirement = net, requirement
        self._sets, self._scope = TopicSets(net.language), FilterIndex(net)
        self._arcs = _between(net, requirement)
        if requirement.part is not None:
            raise TooLarge  # A profile records only whole filters.
        if self._arcs and net.asks:
            raise TooLarge  # Demand depends on where a topic goes next, which a profile does not record.
        self._subscribers: dict[int, list[int]] = defaultdict(list)
        for number, subscriber in enumerate(requirement.subscribers):
            self._subscribers[subscriber.broker].append(number)
        senders = {*self._subscribers, *(net.arcs[number].tail for number in self._arcs)}
        senders.update(
            broker for broker in requirement.publishers if net.named_in(requirement.never, broker) in requirement.never
        )
        senders.update(reader.broker for reader in requirement.readers)
        # Any other publisher is on no path to a goal, so it needs no control state.
        self._publishers = [broker for broker in requirement.publishers if broker in senders]
        # A class with only the steps that leave a broker, for each broker and name.
        self._steps: dict[tuple[int, Tokens], TopicClass] = {}
        self._work = 0

    def outcomes(self) -> Iterator[tuple[int, Tokens, set[SaturationGoal]]]:
        """Yield publishers with a topic and the goals that it reaches. Each other topic is like one of these."""
        net, requirement = self._net, self._requirement
        for broker in sorted({*requirement.publishers}.difference(self._publishers)):
            if topic := self._sets.example(NarrowingSet((whole(requirement.published(net, broker)),)).rest()):
                yield broker, topic, set()
        if not self._publishers:
            return
        numbers, moves = self._controls()
        goals = [(number, control) for control, number in numbers.items() if type(control) is SaturationGoal]
        for rest, summary in self._summaries(numbers, moves):
            for broker in self._publishers:
                topic = (*net.prefixes[broker], *rest)
                if topic not in ((), ("",)) and self._matches(requirement.published(net, broker), topic):
                    reached = summary[numbers[self._start(broker)]]
                    yield broker, topic, {goal for number, goal in goals if reached[number]}

    def path(self, publisher: int, topic: Tokens, goal: SaturationGoal) -> Path:
        """Return the path with the fewest links on which a topic reaches a goal. It must reach that goal."""
        start = self._start(publisher).then
        assert isinstance(start, _At)
        waiting: deque[tuple[_At, Tokens, Path]] = deque([(start, topic, ())])
        seen: set[tuple[_At, Tokens]] = set()
        while len(seen) < MAX_STATES:
            at, name, path = waiting.popleft()
            if (at, name) in seen:
                continue
            seen.add((at, name))
            for strip, _, reached in self._goals(at, name):
                if reached == goal and (strip == _ALL or name[strip:] == topic[len(self._net.prefixes[publisher]) :]):
                    return path
            for step, after in self._sends(at, name):
                renamed = (*step.topic.add, *name[step.topic.cut :])
                add = waiting.append if self._net.is_hop(self._net.arcs[step.arc]) else waiting.appendleft
                add((after, renamed, (*path, step._replace(topic=Rewritten.between(topic, renamed)))))
        raise TooLarge

    def _start(self, publisher: int) -> _Rewrite:
        return _Rewrite(
            0,
            self._net.prefixes[publisher],
            _At(Copy.published_at(publisher)),
        )

    def _matches(self, pattern: Pattern, topic: Tokens) -> bool:
        return self._sets.matches(whole(pattern), topic)

    def _sends(self, at: _At, name: Tokens) -> Iterator[tuple[Step, _At]]:
        """Yield the steps of a copy with this name. Their rewrites apply to that name."""
        net, broker, limit = self._net, at.copy.broker, self._requirement.topic.max_hops
        if (broker, name) not in self._steps:
            steps = []
            for number in filter(self._arcs.__contains__, self._scope.arcs(broker, name)):
                index = self._scope.first_match(number, name, self._sets)
                if index is not None and not (entry := net.arcs[number].entries[index]).deny:
                    renamed = entry.renamed(name, glued=net.language.glued)
                    steps.append(Step(number, index, Rewritten.between(name, renamed)))
            self._steps[broker, name] = TopicClass(
                broker, NarrowingSet(()), name, {(broker, Rewritten()): tuple(steps)}
            )
        for step, after in sends(net, self._steps[broker, name], at.copy, Guards()):
            links = 0 if limit is None else min(limit + 1, at.links + net.hops_of(net.arcs[step.arc]))
            yield step, _At(after._replace(topic=Rewritten()), links)

    def _goals(self, at: _At, name: Tokens) -> Iterator[_Rewrite]:
        """Yield the goals that a copy reaches.

        A goal that accepts any name strips all tokens. The other goals need the published topic.
        """
        net, requirement, broker = self._net, self._requirement, at.copy.broker
        if net.named_in(requirement.never, broker) in requirement.never:
            yield _Rewrite(_ALL, (), SaturationGoal("leaks", net.named_in(requirement.never, broker)))
        for number, reader in enumerate(requirement.readers):
            if reader.broker == broker and may_read(net, reader, lambda pattern: self._matches(pattern, name)):
                yield _Rewrite(_ALL, (), SaturationGoal("read", number))
        for number in self._subscribers.get(broker, ()):
            subscriber, prefix = requirement.subscribers[number], net.prefixes[broker]
            if subscriber.queue is not None:
                yield _Rewrite(_ALL, (), SaturationGoal("nears", number))
            accepts = requirement.accepts(net, subscriber, lambda pattern: self._matches(pattern, name))
            if accepts or (accepts is None and name[: len(prefix)] == prefix):
                strip = _ALL if accepts else len(prefix)
                limit = requirement.topic.max_hops
                yield _Rewrite(strip, (), SaturationGoal("arrives", number))
                if limit is None or at.links <= limit:
                    yield _Rewrite(strip, (), SaturationGoal("timely", number))

    def _moves(self, at: _At, name: Tokens) -> Iterator[_Rewrite]:
        """Yield the next control states of the copies whose name has the same profile as `name`."""
        yield from self._goals(at, name)
        for step, after in self._sends(at, name):
            entry = self._net.arcs[step.arc].entries[step.entry]
            stripped = step.topic.cut + len(entry.add) - len(step.topic.add)
            yield _Rewrite(_ALL if entry.whole else stripped, entry.add, after)

    @cached_property
    def _profiles(self) -> tuple[list[Tokens], dict[str, list[int]]]:
        """Return a topic for each profile, the empty one first, and the profile after prepending each token."""
        net, requirement = self._net, self._requirement
        patterns: list[Pattern | None] = [exactly(()), exactly(("",))]
        patterns += (requirement.published(net, broker) for broker in self._publishers)
        for broker, _, queue, _ in requirement.subscribers:
            patterns += requirement.arriving(net, broker), begins(net.prefixes[broker])
            patterns += [exactly(net.prefixes[broker]), *(dict(queue_filters(net, queue)) if queue else ())]
        readers = (*requirement.readers, *(subscriber.reader for subscriber in requirement.subscribers))
        for reader in filter(None, readers):
            patterns += dict(read_filters(net, reader))
        profiles = MatchProfiles(net, sorted(self._arcs), patterns)
        added = [entry.add for number in sorted(self._arcs) for entry in net.arcs[number].entries]
        added += (net.prefixes[broker] for broker in self._publishers)
        tokens = self._sets.alphabet(tuple(map(whole, (*profiles.patterns, *map(exactly, added)))))
        prepended: dict[str, list[int]] = {token: [] for token in (*tokens, *(token for add in added for token in add))}
        examples: list[tuple[Tokens, tuple[frozenset[int], ...]]] = [((), profiles.of(()))]
        numbers = {examples[0][1]: 0}
        for topic, profile in examples:
            for token, targets in prepended.items():
                longer = profiles.of((token,), profile)
                targets.append(numbers.setdefault(longer, len(examples)))
                if len(numbers) > len(examples):
                    examples.append(((token, *topic), longer))
            if len(examples) * len(profile) > _MAX_TESTS:
                raise TooLarge
        return [topic for topic, _ in examples], prepended

    def _controls(self) -> tuple[dict[_Control, int], list[tuple[_Label, int, int]]]:
        """Number the control states, and list their moves as (label, state before, state after)."""
        topics, prepended = self._profiles
        controls: list[_Control] = [*map(self._start, self._publishers)]
        numbers = {control: number for number, control in enumerate(controls)}
        moves: list[tuple[_Label, int, int]] = []
        for number, control in enumerate(controls):
            successors: list[tuple[_Label, _Control]] = []
            match control:
                case _At():
                    successors += (
                        (index, move) for index, name in enumerate(topics) for move in self._moves(control, name)
                    )
                case _Rewrite(strip, _, SaturationGoal() as goal) if strip == _ALL:
                    # The name does not matter, so this state can rebuild the published topic.
                    successors += [(None, control), (slice(None), goal), *((token, control) for token in prepended)]
                case _Rewrite(strip, _, _) if strip == _ALL:
                    # Pop until the stack is empty. Profile 0 is that of the empty topic.
                    successors += (None, control), (0, control._replace(strip=0))
                case _Rewrite(0, (), then):
                    successors.append((slice(None), then))
                case _Rewrite(0, add, _):
                    successors.append((add[-1], control._replace(add=add[:-1])))
                case _Rewrite(strip, _, _):
                    successors.append((None, control._replace(strip=strip - 1)))
            for label, after in successors:
                moves.append((label, number, numbers.setdefault(after, len(controls))))
                if len(numbers) > len(controls):
                    controls.append(after)
            if (len(topics) + len(prepended)) * len(controls) ** 2 > _MAX_CELLS:
                raise TooLarge
        return numbers, moves

    def _summaries(
        self, numbers: dict[_Control, int], moves: list[tuple[_Label, int, int]]
    ) -> Iterator[tuple[Tokens, Relation]]:
        """Yield topics with their summaries, shortest first, until each pair of profile and summary has occurred."""
        (topics, prepended), identity = self._profiles, np.identity(len(numbers), np.float32)
        # For each profile, the summary of the paths that never pop the first token of the topic.
        above = np.repeat(identity[None], len(topics), axis=0)
        pop = np.zeros_like(identity)
        push = {token: np.zeros_like(identity) for token in prepended}
        for label, tail, head in moves:
            if label is None:
                pop[tail, head] = 1
            elif isinstance(label, str):
                push[label][tail, head] = 1
            else:
                above[label, tail, head] = 1
        # Saturate: a push, a path above the new token and a pop together leave the stack as it was.
        while True:
            above = self._closure(above)
            popped = self._product(above, pop)
            larger = above + sum(self._product(push[token], popped[longer]) for token, longer in prepended.items())
            if np.count_nonzero(larger) == np.count_nonzero(above):
                break
            above = np.minimum(larger, 1)
        pushes = np.stack([*push.values()])
        can_push = pushes.any(axis=(0, 2))
        waiting: deque[tuple[Tokens, int, Relation]] = deque([((), 0, above[0])])
        seen: set[tuple[int, bytes]] = set()
        while waiting:
            topic, profile, summary = waiting.popleft()
            yield topic, summary
            # A longer topic pops its first token, follows this summary, and pushes the token back. Its summary thus
            # depends only on `key`, and each key needs one extension.
            below = self._product(pop, summary) * can_push
            key = profile, np.packbits(below > 0).tobytes()
            if key not in seen:
                seen.add(key)
                longer = [targets[profile] for targets in prepended.values()]
                summaries = self._closure(above[longer] + self._product(below, pushes))
                waiting += zip([(token, *topic) for token in prepended], longer, summaries, strict=True)
                if len(waiting) * identity.size > _MAX_CELLS:
                    raise TooLarge

    def _closure(self, relation: Relation) -> Relation:
        """Return the transitive closure of a reflexive relation."""
        while np.count_nonzero(larger := self._product(relation, relation)) > np.count_nonzero(relation):
            relation = larger
        return larger

    def _product(self, left: Relation, right: Relation) -> Relation:
        size = left.shape[-1]
        self._work += max(left.size, right.size) // size**2 * max(size, _SMALL) ** 3
        if self._work > _MAX_WORK:
            raise TooLarge
        product: Relation = np.minimum(left @ right, 1)
        return product


def _between(net: BridgedNetwork, requirement: Requirement) -> set[int]:
    """Return the arcs on the chains from the publishers to the subscribers and forbidden brokers, ignoring filters."""
    entering: dict[int, list[int]] = defaultdict(list)
    reached = {*requirement.publishers}
    pending = [*reached]
    while pending:
        for number in net.outs[pending.pop()]:
            head = net.arcs[number].head
            entering[head].append(number)
            pending += {head} - reached
            reached.add(head)
    pending = [subscriber.broker for subscriber in requirement.subscribers]
    pending += (broker for broker in reached if net.named_in(requirement.never, broker) in requirement.never)
    pending += (reader.broker for reader in requirement.readers)
    arcs: set[int] = set()
    while pending:
        numbers = entering.pop(pending.pop(), [])
        arcs.update(numbers)
        pending += (net.arcs[number].tail for number in numbers)
    return arcs

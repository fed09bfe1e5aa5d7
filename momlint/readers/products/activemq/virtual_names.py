"""Chooses a few example names that represent all the names that a virtual destination matches.

For example, if a connector forwards only ``orders.eu``, the pattern ``orders.*`` needs two examples: ``orders.eu`` and
``orders.x``. `virtual_copies` then traces a message with each name.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Sequence

from momlint.model.network.topics import EVERYTHING, TooMany, Words, example, has_wildcard, matches, shared
from momlint.readers.products.activemq.model import KINDS, Bridge, Forward

#: The largest number of groups that the names of one pattern are split into.
_MAX_GROUPS = 200


class ExampleNames:
    """Two names behave alike if the same connector lists, virtual destinations and subscriptions match them."""

    def __init__(self, forwards: Sequence[Forward], bridges: Sequence[Bridge], subscribed: Iterable[Words]) -> None:
        self._virtual_topics = list({forward.affixes: forward for forward in forwards if forward.affixes}.values())
        self._patterns = {
            kind: {pattern for bridge in bridges for pattern in (*bridge.included(kind), *bridge.excluded(kind))}
            | {forward.name for forward in forwards if forward.kind == kind}
            for kind in KINDS
        }
        self._patterns["topic"].update(subscribed)
        self._queues: dict[Words, list[Words]] = {}

    def sources(self, forward: Forward) -> list[Words]:
        """Return the names to publish to. May raise `TooMany`."""
        pattern = ("*", "#") if forward.name == EVERYTHING else forward.name
        if forward.affixes is None:
            return _examples(pattern, self._patterns[forward.kind])
        prefix, postfix = forward.affixes
        others = {*self._patterns["queue"], *map(forward.queues, self._patterns["topic"])}
        queues = _examples(forward.queues(pattern), others)
        return list(dict.fromkeys(queue[len(prefix) : len(queue) - len(postfix)] for queue in queues))

    def queues(self, forward: Forward, topic: Words) -> list[Words]:
        """Return the consumer queues of a virtual topic. All brokers get the same names. May raise `TooMany`."""
        if topic not in self._queues:
            patterns = [forward.queues(topic) for forward in self._virtual_topics]
            others = {*self._patterns["queue"], *patterns}
            self._queues[topic] = list(
                dict.fromkeys(name for pattern in patterns for name in _examples(pattern, others))
            )
        return [queue for queue in self._queues[topic] if matches(forward.queues(topic), queue)]


def _examples(pattern: Words, others: Collection[Words]) -> list[Words]:
    """Return a name that matches `pattern` for each combination of `others` that can match it too."""
    if not has_wildcard(pattern):
        return [pattern]
    # A group is the names that match one pattern and none in a list of others.
    groups: list[tuple[Words, list[Words]]] = [(pattern, [])]
    for other in sorted(others):
        split = []
        for inside, without in groups:
            overlaps = shared(inside, other)
            common = [(part, [excluded for excluded in without if shared(part, excluded)]) for part in overlaps]
            if common:
                parts = [(inside, [*without, other]), *common]
                split += [part for part in parts if _example(*part)]
            else:
                split.append((inside, without))
        groups = split
        if len(groups) > _MAX_GROUPS:
            raise TooMany
    return [name for group in groups if (name := _example(*group))]


def _example(pattern: Words, without: Sequence[Words]) -> Words | None:
    """Return a name that matches only `pattern`. Filling each wildcard with one word usually avoids a search."""
    name = tuple("x" if word in ("*", "#") else word for word in pattern)
    return example(pattern, without) if any(matches(excluded, name) for excluded in without) else name

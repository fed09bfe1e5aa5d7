"""Reports the duplicates that virtual topics and composite destinations cause in a network.

Both kinds of virtual destination are a `Forward`. `check_forwards` works in two steps.

First, `ExampleNames` chooses a few names that represent all those that a virtual destination matches. For example, if a
connector forwards only ``orders.eu``, the pattern ``orders.*`` needs two examples: ``orders.eu`` and ``orders.x``.

Then `CopyTracer` follows a message with each name through virtual destinations and connectors, and finds the copies
that meet again. A topic sends a copy over every bridge, and a queue moves its message over at most one. A copy that a
virtual destination makes keeps the list of brokers that the message has visited, so it cannot loop between brokers.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.model.network.model import NodeId
from momlint.model.network.queues import QueueRoute, QueueRoutes
from momlint.model.network.topics import EVERYTHING, TooMany, Words, example, has_wildcard, matches, meet, shared
from momlint.readers.products.activemq.model import (
    KINDS,
    Bridge,
    Forward,
    ForwardTarget,
    common_name,
    pattern_of,
    settings_of,
)
from momlint.readers.products.linker import Linker
from momlint.readers.products.xml_syntax import DECLARE_LINKS

#: The largest numbers of copies that are followed in one deployment, and of hops and forwards for one copy.
MAX_COPIES, _MAX_DEPTH = 100_000, 60

#: The largest number of groups that the names of one pattern are split into.
_MAX_GROUPS = 200


def check_forwards(bridges: Sequence[Bridge], restricted: Collection[NodeId], linker: Linker) -> None:
    """Report MOM804 for a duplicate, and MOM816 for a virtual destination whose effect is undecided.

    Permissions may block a bridge at the `restricted` brokers.
    """
    brokers = linker.by_id
    linked = dict.fromkeys(end for bridge in bridges for end in (bridge.source, bridge.target) if end.broker)
    forwards = {
        end: [forward for forward in settings_of(brokers[end.broker]).forwards if forward.node == end.key]
        for end in linked
    }
    if not _uses_built_in([forward for group in forwards.values() for forward in group], bridges, linker):
        forwards = {end: [forward for forward in group if not forward.is_built_in] for end, group in forwards.items()}
    if not any(forwards.values()):
        return
    checker = _Checker(forwards, bridges, restricted, linker)
    located = [(end, forward) for end, group in forwards.items() for forward in group]
    for node, forward in located:
        if not forward.is_exact:
            checker.undecided(node, forward, "use literal names, and a prefix and postfix of whole words")
            continue
        try:
            checker.check(forward)
            touching = [bridge for bridge in bridges if node in (bridge.source, bridge.target)]
            if _changes_declared_delivery(forward, touching, linker):
                checker.undecided(node, forward, DECLARE_LINKS)
        except TooMany:
            checker.undecided(node, forward, "make sure that no destination forwards to itself, or lower the TTLs")


def _uses_built_in(forwards: Sequence[Forward], bridges: Sequence[Bridge], linker: Linker) -> bool:
    """Return whether the deployment names ``VirtualTopic.>``. Most brokers have it and never use it."""
    names = [name for bridge in bridges for kind in ("topic", "queue") for name in bridge.included(kind)]
    names += (target.name for forward in forwards if not forward.is_built_in for target in forward.targets)
    names += (forward.name for forward in forwards if not forward.is_built_in)
    names += (pattern_of(queue.name) for queue in linker.manifest.queues)
    return any("VirtualTopic" in words for words in names)


class _Checker:
    """Traces a message through each virtual destination, and reports the copies that meet again."""

    def __init__(
        self,
        forwards: Mapping[NodeId, Sequence[Forward]],
        bridges: Sequence[Bridge],
        restricted: Collection[NodeId],
        linker: Linker,
    ) -> None:
        self.brokers, self.linker, self.restricted = linker.by_id, linker, restricted
        self.origins = dict.fromkeys([*forwards, *(bridge.source for bridge in bridges)])
        subscribed = {
            end: [*map(pattern_of, linker.peers.subscribed(self.brokers[end.broker], end.key))] for end in forwards
        }
        exact = {end: [forward for forward in group if forward.is_exact] for end, group in forwards.items()}
        self.copies = CopyTracer(exact, bridges, {end: group for end, group in subscribed.items() if group})
        self.checked: set[tuple[object, ...]] = set()
        self.reported: set[tuple[str, Words]] = set()

    def undecided(self, node: NodeId, forward: Forward, help_: str) -> None:
        feature = "virtual topics" if forward.affixes else "composite destinations"
        self.brokers[node.broker].incomplete(forward.at, phrase("feature-not-checked", what=feature), help_)

    def check(self, forward: Forward) -> None:
        """Publish the names of a virtual destination at every broker, and report the first duplicate."""
        if (key := (forward.kind, forward.name, forward.affixes)) in self.checked:
            return
        self.checked.add(key)
        possible = None
        for name in self.copies.names.sources(forward):
            for origin in self.origins:
                for pair in self.copies.duplicates(origin, forward.kind, name):
                    if all(map(self._is_certain, pair)):
                        self._report(name, *pair)
                        return
                    possible = possible or pair
        if possible:
            help_ = f"check that selectors, permissions or consumers prevent a duplicate on `{_text(possible[0].name)}`"
            self.undecided(*(possible[0].forwards + possible[1].forwards)[-1], help_)

    def _is_certain(self, copy: MessageCopy) -> bool:
        queues = self.linker.manifest.queues
        if copy.kind == "queue" and queues and all(len(queue.consumers) < 2 for queue in queues):
            return False
        return not copy.has_selector and not any(node in self.restricted for node in copy.path)

    def _report(self, source: Words, first: MessageCopy, second: MessageCopy) -> None:
        *others, (node, forward) = dict.fromkeys(first.forwards + second.forwards)
        if (forward.kind, forward.name) in self.reported:
            return
        self.reported.add((forward.kind, forward.name))
        if len(first.path) == 1:
            help_ = "change the virtual destinations so that only one of them leads to this destination"
        elif forward.affixes:
            help_ = (
                "the connectors forward both the virtual topic and its queues, so a remote subscriber to the topic "
                'causes a second copy; declare all of its queues on every broker, forward them, and set `local="true"` '
                "on each `virtualTopic`"
            )
        else:
            help_ = "let the connectors forward either the composite destination or its targets, but not both"
        self.brokers[node.broker].report(
            "MOM804",
            forward.at,
            self._message(source, first, second),
            help_,
            label="the built-in virtual topic makes a copy" if forward.is_built_in else "makes a copy",
            related=tuple(self.brokers[id_].related(other.at, "also makes a copy") for (id_, _), other in others),
        )

    def _message(self, source: Words, first: MessageCopy, second: MessageCopy) -> str:
        brokers = (first.path[0], first.path[-1], first.origin, second.origin)
        start, end, first_origin, second_origin = (
            self.linker.peers.name(id_, key) if id_ else key for id_, key in brokers
        )
        name, sent = _text(first.name), phrase("sent-message", source=_text(source), start=start)
        if first.kind == "queue":
            return phrase("shared-queue-duplicate", name=name, first=first_origin, second=second_origin, sent=sent)
        return phrase("virtual-duplicate", name=name, end=end, sent=sent)


def _text(name: Words) -> str:
    return ".".join(name)[:80]


def _changes_declared_delivery(forward: Forward, bridges: Sequence[Bridge], linker: Linker) -> bool:
    """Return whether a forward feeds or takes a destination that a manifest may declare. `bridges` touch its broker."""
    if forward.is_built_in or not (linker.manifest.declares_interest or linker.manifest.queues):
        return False
    kind = forward.kind
    targets = [ForwardTarget("queue", forward.queues(forward.name))] if forward.affixes else [*forward.targets]
    taken = [] if forward.keeps and not forward.is_fallback else [ForwardTarget(kind, forward.name)]
    if linker.manifest.declares_interest and any(target.kind == "topic" for target in (*targets, *taken)):
        return True
    # A target queue gains another route only if the source crosses the network.
    if not forward.is_local and any(
        common_name([forward.name], bridge.included(kind), bridge.excluded(kind)) for bridge in bridges
    ):
        taken += targets
    return meet(
        (target.name for target in taken if target.kind == "queue"),
        [pattern_of(queue.name) for queue in linker.manifest.queues],
    )


class MessageCopy(NamedTuple):
    """A message at a destination of the last broker in `path`. `forwards` are the virtual destinations that made it.

    `demand` is the number of further hops that the consumer TTLs allow a queued message.
    """

    kind: str
    name: Words
    path: tuple[NodeId, ...]
    forwards: tuple[tuple[NodeId, Forward], ...] = ()
    has_selector: bool = False
    demand: float = math.inf

    @property
    def origin(self) -> NodeId:
        """Return the broker where the message entered this destination."""
        return self.forwards[-1][0] if self.forwards else self.path[0]

    def duplicates(self, other: MessageCopy) -> bool:
        """Return whether consumers can receive both of two copies at one destination."""
        if self.kind == "queue":
            # A queue drops a message id that it has already seen.
            return self.origin != other.origin
        # The topic engine reports copies that differ only in their path.
        return self.forwards != other.forwards or len(self.path) == 1


#: The copy that arrives at each broker, kind and destination name.
_Deliveries: TypeAlias = dict[tuple[NodeId, str, Words], MessageCopy]


class CopyTracer:
    """The virtual destinations and bridges of one deployment. If nothing is `subscribed`, every broker subscribes."""

    def __init__(
        self,
        forwards: Mapping[NodeId, Sequence[Forward]],
        bridges: Sequence[Bridge],
        subscribed: Mapping[NodeId, Sequence[Words]],
    ) -> None:
        self._forwards, self._bridges, self._subscribed = forwards, bridges, subscribed
        all_forwards = [forward for group in forwards.values() for forward in group]
        self.names = ExampleNames(
            all_forwards, bridges, (pattern for group in subscribed.values() for pattern in group)
        )
        self._remaining = MAX_COPIES
        self._pairs: list[tuple[MessageCopy, MessageCopy]] = []
        self._hops, self._matching = cache(self._find_hops), cache(self._find_matching)

    def duplicates(self, node: NodeId, kind: str, name: Words) -> list[tuple[MessageCopy, MessageCopy]]:
        """Return the pairs of copies of one message that reach one destination of a broker. May raise `TooMany`."""
        self._pairs = []
        self._arrive(MessageCopy(kind, name, (node,)))
        return self._pairs

    def _arrive(self, copy: MessageCopy) -> _Deliveries:
        """Return every delivery that follows from a copy's arrival at the last broker of its path."""
        self._remaining -= 1
        if self._remaining < 0 or len(copy.path) + len(copy.forwards) > _MAX_DEPTH:
            raise TooMany
        forwards = self._matching(copy.path[-1], copy.kind, copy.name)
        if copy.kind == "queue" and not any(self._matching(node, "queue", copy.name) for node in self._forwards):
            return self._consumers(copy)
        parts = [self._arrive(forwarded) for forward in forwards for forwarded in self._forwarded(copy, forward)]
        keeping = [forward for forward in forwards if forward.keeps]
        if keeping or not forwards:
            parts.append(self._deliver(copy))
        # Each matching virtual destination passes the original on.
        parts += (
            self._deliver(copy._replace(forwards=(*copy.forwards, (copy.path[-1], forward)))) for forward in keeping[1:]
        )
        return self._combine(parts)

    def _forwarded(self, copy: MessageCopy, forward: Forward) -> Iterator[MessageCopy]:
        if forward.is_local and len(copy.path) > 1:
            return
        queues = self.names.queues(forward, copy.name) if forward.affixes else ()
        forwards = (*copy.forwards, (copy.path[-1], forward))
        for kind, name, has_selector in (*forward.targets, *(ForwardTarget("queue", queue) for queue in queues)):
            yield MessageCopy(kind, name, copy.path, forwards, has_selector or copy.has_selector)

    def _consumers(self, copy: MessageCopy) -> _Deliveries:
        """Return the brokers where an ordinary queue can deliver a copy. One path to each is enough."""
        made = len(copy.path) - 1
        routes = QueueRoutes(
            route._replace(max_hops=route.max_hops and route.max_hops - made)
            for hops in self._hops("queue", copy.name).values()
            for _, route in hops
            if route.target not in copy.path
        )
        return {
            (end, "queue", copy.name): copy._replace(path=(*copy.path, *(hop.target for hop in path)))
            for end, path in routes.paths(copy.path[-1]).items()
        }

    def _deliver(self, copy: MessageCopy) -> _Deliveries:
        """Return the local delivery and those over bridges. Each entry of `choices` holds exclusive alternatives."""
        node, is_queue = copy.path[-1], copy.kind == "queue"
        choices: dict[object, _Deliveries] = defaultdict(dict)
        if is_queue or self._subscribes(node, copy.name):
            choices[None][node, copy.kind, copy.name] = copy
        if not copy.demand:
            return self._combine(choices.values())
        for bridge, route in self._hops(copy.kind, copy.name).get(node, ()):
            if route.target in copy.path or len(copy.path) > (route.max_hops or math.inf):
                continue
            demand = math.inf
            if is_queue and not route.static:
                demand = min(copy.demand, route.demand_hops or math.inf) - 1
            moved = self._arrive(copy._replace(path=(*copy.path, route.target), demand=demand))
            # A queue delivers locally or over one bridge. A topic uses one failover address of each remote broker.
            key = None if is_queue else (id(bridge.connector), bridge.remote)
            choices[key] = moved | choices[key]
        return self._combine(choices.values())

    def _combine(self, parts: Iterable[_Deliveries]) -> _Deliveries:
        """Merge deliveries, and record each pair of copies that reach the same destination."""
        combined: _Deliveries = {}
        for part in parts:
            for key, copy in part.items():
                first = combined.setdefault(key, copy)
                if first is not copy and first.duplicates(copy):
                    self._pairs.append((first, copy))
        return combined

    def _find_matching(self, node: NodeId, kind: str, name: Words) -> list[Forward]:
        return [
            forward for forward in self._forwards.get(node, ()) if forward.kind == kind and matches(forward.name, name)
        ]

    def _find_hops(self, kind: str, name: Words) -> dict[NodeId, list[tuple[Bridge, QueueRoute]]]:
        hops = [(bridge, route) for bridge in self._bridges if (route := bridge.route(kind, name))]
        leaving = defaultdict(list)
        for bridge, route in hops:
            if (
                kind == "queue"
                or not self._subscribed
                or self._has_demand(route, (candidate for _, candidate in hops), name)
            ):
                leaving[route.source].append((bridge, route))
        return leaving

    def _has_demand(self, first: QueueRoute, routes: Iterable[QueueRoute], topic: Words) -> bool:
        """Return whether a static bridge or a subscriber to the topic lies behind the hop `first`."""
        paths = QueueRoutes([first, *(route for route in routes if route.source != first.source)]).paths(first.source)
        return any(path[-1].static or self._subscribes(end, topic) for end, path in paths.items() if path)

    def _subscribes(self, node: NodeId, topic: Words) -> bool:
        return not self._subscribed or any(matches(pattern, topic) for pattern in self._subscribed.get(node, ()))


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

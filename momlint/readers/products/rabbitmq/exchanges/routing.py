"""Computes how bindings route messages inside one RabbitMQ virtual host.

The search follows bindings backwards from a sink, such as an upstream exchange or a shovel's source queue. It finds the
routing keys that reach the sink from each exchange and queue. Binding cycles are harmless: a message visits each
exchange once, and a queue receives one copy (confirmed on RabbitMQ 3.10.8).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from typing import Final, NamedTuple, TypeAlias

from momlint.base.word_index import WordIndex
from momlint.model.network.locations import At
from momlint.model.network.topics import (
    EVERYTHING,
    TooMany,
    Words,
    covered,
    literal,
    literals,
    matches,
    shared,
    words_of,
)
from momlint.readers.products.rabbitmq.objects.declarations import DeclaredBinding, DeclaredExchange, RabbitQueue, Vhost
from momlint.source.placeholders import unknown_names

#: ``("exchange", name)`` or ``("queue", name)``.
Node: TypeAlias = tuple[str, str]
#: A sink that every queue leads to.
QUEUES: Final[Node] = ("queues", "")

#: A publishing target, as (kind, name, key). `key` is set if a shovel replaces every routing key with it.
#: A queue is a target through the default exchange.
Entry: TypeAlias = tuple[str, str, str | None]

#: The largest number of key patterns that are tracked from one exchange to one sink, in addition to one per binding.
#: Chained exchanges intersect their patterns, which can multiply them.
_MAX_FLOWS: Final = 200


class DeadLetterCondition(NamedTuple):
    """The condition that messages pass only if `queue` dead-letters them.

    Unless it is `optional`, the queue dead-letters every message that its links do not take.
    """

    queue: str
    optional: bool


class KeyFlow(NamedTuple):
    """The routing keys that match `pattern` and no pattern in `without`. `at` locates the queue binding, if any.

    If dead-lettering republishes the messages on their path, they arrive with `exchange`, and with `key` if that is
    set. `condition` is the last dead-lettering on the path that need not happen.
    """

    pattern: Words
    without: frozenset[Words] = frozenset()
    at: At | None = None
    exchange: str | None = None
    key: str | None = None
    condition: DeadLetterCondition | None = None


class _Edge(NamedTuple):
    """One routing step from `source`. `key` and `exchange` replace those of the message unless they are None."""

    source: Node
    pattern: Words
    without: frozenset[Words]
    key: str | None
    at: At | None
    exchange: str | None = None
    condition: DeadLetterCondition | None = None


class _Flows:
    """The flows from one exchange or queue, numbered in the order of arrival. None of them covers a later one."""

    def __init__(self) -> None:
        self.kept: dict[int, KeyFlow] = {}
        #: The numbers of the flows that the search has not yet followed further back.
        self.new: list[int] = []
        self._count = 0
        self._index = WordIndex()
        #: The numbers of the flows whose pattern has each literal word.
        self._naming: dict[str, list[int]] = {}

    def covers(self, flow: KeyFlow) -> bool:
        """Return whether a flow has no new routing key."""
        wider = (other.pattern for _, other in self._of(self._index.within(flow.pattern)) if _includes(other, flow))
        return covered(flow.pattern, [*wider]) or covered(flow.pattern, flow.without)

    def add(self, flow: KeyFlow) -> None:
        """Add a flow, and drop the flows that it covers. A covered flow has every literal word of the new one."""
        words = literals(flow.pattern)
        naming = [self._naming.setdefault(word, []) for word in words]
        candidates = min(naming, key=len) if naming else [*self.kept]
        for number, other in self._of(candidates):
            if _includes(flow, other) and covered(other.pattern, [flow.pattern]):
                del self.kept[number]
        self.kept[self._count] = flow
        self._index.add(words, self._count)
        for numbers in (self.new, *naming):
            numbers.append(self._count)
        self._count += 1

    def take_new(self) -> list[KeyFlow]:
        """Return the flows that were added since the last call."""
        numbers, self.new = self.new, []
        return [flow for _, flow in self._of(numbers)]

    def _of(self, numbers: Iterable[int]) -> list[tuple[int, KeyFlow]]:
        return [(number, self.kept[number]) for number in numbers if number in self.kept]


def binding_words(kind: str, key: str) -> Words:
    """Return the keys that a binding matches on an exchange of type `kind`. Header and hash bindings match all."""
    if unknown_names(key):
        return EVERYTHING  # Such a binding is kept only with `ReaderContext.widen`.
    match kind:
        case "topic":
            return words_of(key)
        case "direct":
            return literal(key)
    return EVERYTHING


class VhostRouting:
    """The routing graph of a virtual host.

    `tapped` lists the exchanges that a link consumes from; these never use their alternate exchange.
    `client_bindings` holds the keys that clients bind at run time. `dead_letters` selects whether expired and
    overflowing messages continue to their dead-letter exchange. So do the messages of the queues in `conditions`.
    """

    def __init__(
        self,
        vhost: Vhost,
        tapped: Iterable[str] = (),
        client_bindings: Mapping[str, Sequence[Words]] = {},
        *,
        dead_letters: bool = True,
        conditions: Mapping[str, DeadLetterCondition] = {},
    ) -> None:
        self.vhost = vhost
        self.tapped = set(tapped)
        #: Whether a size limit truncated a result.
        self.cut = False
        self._into: dict[Node, list[_Edge]] = defaultdict(list)
        self._bound: dict[str, list[Words]] = {}
        for binding in vhost.bindings:
            self._bind(binding)
        for exchange in vhost.exchanges.values():
            self._alternate(exchange, client_bindings.get(exchange.name, ()))
        if dead_letters:
            for queue in vhost.queues.values():
                self._dead_letter(queue, conditions.get(queue.name))
        names = {*vhost.queues, *(binding.destination.text for binding in vhost.bindings if not binding.to_exchange)}
        for name in sorted(names):
            self._into[QUEUES].append(_Edge(("queue", name), EVERYTHING, frozenset(), None, None))

    def bound(self, exchange: str) -> list[Words]:
        """Return the key patterns of an exchange's bindings."""
        return self._bound.get(exchange, [])

    def _bind(self, binding: DeclaredBinding) -> None:
        source = self.vhost.exchanges.get(binding.source.text)
        if source is None or (binding.to_exchange and binding.destination.text not in self.vhost.exchanges):
            return
        pattern = binding_words(source.kind, binding.key.text)
        self._bound.setdefault(source.name, []).append(pattern)
        target = ("exchange" if binding.to_exchange else "queue", binding.destination.text)
        binding_at = None if binding.to_exchange else binding.at
        self._into[target].append(_Edge(("exchange", source.name), pattern, frozenset(), None, binding_at))

    def _alternate(self, exchange: DeclaredExchange, client_keys: Sequence[Words]) -> None:
        """Add the edge that sends unroutable messages to the alternate exchange."""
        if exchange.alternate is None or exchange.name in self.tapped:
            return
        is_known = exchange.routes_by_key
        routed_keys = frozenset((*self.bound(exchange.name), *client_keys) if is_known else ())
        if EVERYTHING not in routed_keys:
            edge = _Edge(("exchange", exchange.name), EVERYTHING, routed_keys, None, None)
            self._into[("exchange", exchange.alternate.text)].append(edge)

    def _dead_letter(self, queue: RabbitQueue, condition: DeadLetterCondition | None) -> None:
        """Add the edge for dead letters. The default exchange routes by queue name."""
        key = None if queue.dead_key is None else queue.dead_key.text
        # The edge needs a cause for dead letters, and a target: an exchange, or a key that names a queue.
        if queue.dead is not None and (queue.expires or condition) and (queue.dead.text or key is not None):
            target = ("exchange", queue.dead.text) if queue.dead.text else ("queue", key or "")
            edge = _Edge(
                source=("queue", queue.name),
                pattern=EVERYTHING,
                without=frozenset(),
                key=key,
                at=None,
                exchange=queue.dead.text,
                condition=condition,
            )
            self._into[target].append(edge)

    def flows(self, sink: Node) -> dict[Node, list[KeyFlow]]:
        """Return the routing keys that reach `sink` from each exchange and queue."""
        flows_by_node = {sink: _Flows()}
        flows_by_node[sink].add(KeyFlow(EVERYTHING))
        waiting = [sink]
        while waiting:
            node = waiting.pop()
            new = flows_by_node[node].take_new()
            if not new:
                continue
            for edge in self._into.get(node, ()):
                if sink == QUEUES and edge.condition is not None:
                    continue  # The messages have already reached a queue.
                if self._add(flows_by_node.setdefault(edge.source, _Flows()), self._back(edge, new)):
                    waiting.append(edge.source)
        return {node: [*flows.kept.values()] for node, flows in flows_by_node.items() if flows.kept}

    def keys_in(self, queue: str) -> list[Words]:
        """Return the routing keys that messages in a queue can have. The default exchange uses the queue's name."""
        keys = [
            flow.pattern if flow.key is None else literal(flow.key)
            for (kind, _), flows in self.flows(("queue", queue)).items()
            for flow in flows
            if kind == "exchange"
        ]
        return list(dict.fromkeys([*keys, literal(queue)]))

    def _back(self, edge: _Edge, flows: list[KeyFlow]) -> list[KeyFlow]:
        """Follow an edge backwards: return the flows at its source that become `flows` at its target."""
        if edge.exchange is not None:
            flows = [flow._replace(exchange=edge.exchange) if flow.exchange is None else flow for flow in flows]
        if edge.condition is not None:
            flows = [
                flow._replace(condition=flow.condition._replace(optional=True) if flow.condition else edge.condition)
                for flow in flows
            ]
        if edge.key is not None:
            return [flow._replace(at=None) for flow in _with_key(flows, edge.key)]
        earlier = []
        for flow in flows:
            try:
                patterns = shared(edge.pattern, flow.pattern)
            except TooMany:
                self.cut = True
                continue
            earlier += [
                KeyFlow(overlap, edge.without | flow.without, edge.at or flow.at, *flow[3:]) for overlap in patterns
            ]
        return earlier

    def narrowed(self, flow: KeyFlow, pattern: Words) -> list[KeyFlow]:
        """Restrict a set of routing keys to those that also match a binding pattern."""
        if flow.key is not None:
            return [flow] if matches(pattern, literal(flow.key)) else []
        try:
            return [flow._replace(pattern=overlap) for overlap in shared(flow.pattern, pattern)]
        except TooMany:
            self.cut = True
            return []

    def _add(self, flows: _Flows, candidates: list[KeyFlow]) -> bool:
        """Add the routing key patterns that `flows` does not cover yet, and return whether there were any."""
        added = False
        for flow in candidates:
            is_full = len(flows.kept) >= _MAX_FLOWS + len(self.vhost.bindings)
            if (self.cut and is_full) or flows.covers(flow):
                continue
            if is_full:
                self.cut = True
                break
            flows.add(flow)
            added = True
        return added

    def entries(self, sink: Node, constants: Iterable[tuple[str, str]] = ()) -> dict[Entry, list[KeyFlow]]:
        """Return the routing keys that reach `sink` from each publishing target, starting with the sink itself.

        `constants` lists the (exchange, key) pairs that shovels publish to with a fixed routing key.
        """
        flows = self.flows(sink)
        order = sorted(flows, key=lambda node: (node != sink, node))
        entries: dict[Entry, list[KeyFlow]] = {}
        for node in order:
            kind, name = node
            if kind == "exchange":
                entries["exchange", name, None] = sorted(
                    flows[node], key=lambda flow: (len(flow.without), len(flow.pattern), flow.pattern)
                )
            elif kind == "queue" and (taking := [flow for flow in flows[node] if takes(flow, name)]):
                entries["queue", name, None] = [
                    flow._replace(pattern=EVERYTHING, without=frozenset()) for flow in taking
                ]
        for exchange, key in sorted(constants):
            if taking := _with_key(flows.get(("exchange", exchange), []), key):
                entries["exchange", exchange, key] = taking
        return entries


def takes(flow: KeyFlow, key: str) -> bool:
    """Return whether a set of routing keys contains `key`."""
    words = literal(key)
    return matches(flow.pattern, words) and not any(matches(excluded, words) for excluded in flow.without)


def _with_key(flows: list[KeyFlow], key: str) -> list[KeyFlow]:
    """Return the flows for messages whose routing key is replaced with `key` before they enter `flows`."""
    taking = (flow for flow in flows if takes(flow, key))
    return [
        flow._replace(pattern=EVERYTHING, without=frozenset(), key=key if flow.key is None else flow.key)
        for flow in taking
    ]


def _includes(wider: KeyFlow, other: KeyFlow) -> bool:
    """Return whether `wider` can replace `other`, provided that its pattern covers that of `other`."""
    is_as_certain = wider.condition in (None, other.condition) or bool(other.condition and other.condition.optional)
    return (
        is_as_certain and wider.without <= other.without and wider.key == other.key and wider.exchange == other.exchange
    )

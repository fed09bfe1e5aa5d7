"""Finds the queues of links in which the messages of a ``durable`` route can wait, and those that a change strands."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from functools import cache
from typing import NamedTuple

from momlint.analysers.bridged.plan.rabbitmq.feeds import Feed
from momlint.analysers.bridged.plan.rabbitmq.links import PlannedLink
from momlint.base.search import reachable
from momlint.model.network.topics import covered, may_meet
from momlint.model.topology.exchanges import DEFAULT_EXCHANGE, Address


class Passage(NamedTuple):
    """A feed of a link, and its queue at each source. A shovel with a temporary queue has none."""

    planned: PlannedLink
    feed: Feed
    queue: str | None

    def takes(self, address: Address) -> bool:
        """Return whether it may take some messages of an address."""
        if self.feed.queue is not None:
            return address.queue == self.feed.queue
        for selection in self.feed.selections:
            if selection.exchange == address.exchange:
                is_excepted = covered(address.key, selection.exceptions)
                return may_meet([address.key], [*selection.keys, *(() if is_excepted else selection.gated_keys)])
        return False

    def renamed(self, address: Address) -> Address:
        """Return the address that its messages have at the target."""
        exchange, key = self.feed.destination
        return Address(exchange or address.exchange, address.key if key is None else key)


class Hop(NamedTuple):
    """A step of a route between two brokers. `max_hops` is that of a federation link, and 0 for a shovel."""

    source: str
    queue: str
    target: str
    max_hops: int


class Passages:
    """Follows messages through the passages of a plan. `names` has the name of each broker."""

    def __init__(self, passages: Iterable[Passage], names: Sequence[str]) -> None:
        self._names = names
        self._leaving: dict[tuple[int, str], list[Passage]] = defaultdict(list)
        for passage in passages:
            exchanges = [selection.exchange for selection in passage.feed.selections] or [DEFAULT_EXCHANGE]
            for source in passage.planned.sources:
                for exchange in exchanges:
                    self._leaving[source, exchange].append(passage)
        self._steps = cache(self._find_steps)

    def hops(self, addresses: Sequence[Address], publishers: Iterable[int], subscribers: Iterable[int]) -> list[Hop]:
        """Return the hops that may take the messages of some addresses to a subscriber. It ignores hop limits."""
        starts = [(publisher, address) for publisher in publishers for address in addresses]
        arriving: dict[str, set[Hop]] = defaultdict(set)
        for state in reachable(starts, lambda state: self._steps(state).values()):
            for hop in self._steps(state):
                arriving[hop.target].add(hop)
        ends = (self._names[subscriber] for subscriber in subscribers)
        useful = reachable(ends, lambda broker: (hop.source for hop in arriving[broker]))
        return sorted(hop for broker in useful for hop in arriving[broker])

    def _find_steps(self, state: tuple[int, Address]) -> dict[Hop, tuple[int, Address]]:
        broker, address = state
        steps = {}
        for passage in (passage for passage in self._leaving[broker, address.exchange] if passage.takes(address)):
            max_hops = 0 if passage.planned.is_shovel else passage.planned.max_hops
            for target in passage.planned.targets:
                hop = Hop(self._names[broker], passage.queue or "", self._names[target], max_hops)
                steps[hop] = target, passage.renamed(address)
        return steps


def stranding_hops(
    old: Sequence[Hop], new: Iterable[Hop], publishers: Collection[str], subscribers: Collection[str]
) -> Iterator[Hop]:
    """Yield each old hop between some publishers and subscribers whose queue no new hop reads."""
    read = {(hop.source, hop.queue) for hop in new}
    leaving: dict[str, list[Hop]] = defaultdict(list)
    for hop in old:
        leaving[hop.source].append(hop)
    for hop in old:
        if not hop.queue or (hop.source, hop.queue) in read:
            continue
        # A message does not return to a broker, so a dead end lies on no route.
        before = _reached(leaving, dict.fromkeys(publishers, 0), avoided=hop.target)
        count = _count_after(hop, before[hop.source]) if hop.source in before else None
        if count is not None and not _reached(leaving, {hop.target: count}, hop.source).keys().isdisjoint(subscribers):
            yield hop


def _count_after(hop: Hop, count: int) -> int | None:
    """Return the federation links that a message has crossed after a hop, or None if that is past the hop's limit."""
    if not hop.max_hops:
        return count
    return count + 1 if count < hop.max_hops else None


def _reached(leaving: Mapping[str, Sequence[Hop]], starts: Mapping[str, int], avoided: str) -> dict[str, int]:
    """Return each broker that messages reach without passing one, with the fewest federation links on their way."""
    counts = {broker: count for broker, count in starts.items() if broker != avoided}
    pending = [*counts]
    for broker in pending:
        for hop in leaving.get(broker, ()):
            count = _count_after(hop, counts[broker])
            if count is not None and hop.target != avoided and count < counts.get(hop.target, count + 1):
                counts[hop.target] = count
                pending.append(hop.target)
    return counts

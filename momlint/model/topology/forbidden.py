"""Defines the brokers that an entry of ``topics`` forbids, which thousands of entries may have in common."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass, field
from functools import cached_property


@dataclass(frozen=True)
class ForbiddenBrokers(Collection[int]):
    """The brokers of ``never``, followed by those of ``never_others`` that are not among the entry's `subscribers`.

    `always` and `others` map the brokers of the two lists to their source indices. Entries with equal lists share
    these mappings, so neither may be modified. `divided` has the forbidden members of each cluster that has others too.
    Its own publishers are not exempt, so `Topic.never_hosted` lists it without any node.
    """

    always: Mapping[int, int] = field(default_factory=dict, hash=False)
    others: Mapping[int, int] = field(default_factory=dict, hash=False)
    subscribers: frozenset[int] = frozenset()
    divided: Mapping[int, tuple[str, ...]] = field(default_factory=dict, hash=False)

    def __contains__(self, broker: object) -> bool:
        return broker in self.always or (broker in self.others and broker not in self.subscribers)

    def __iter__(self) -> Iterator[int]:
        yield from self.always
        for broker in self.others:
            if broker not in self.subscribers and broker not in self.always:
                yield broker

    def __len__(self) -> int:
        return self._count

    @cached_property
    def _count(self) -> int:
        if not self.others:
            return len(self.always)
        skipped = self.others.keys() & self.subscribers.union(self.always)
        return len(self.always) + len(self.others) - len(skipped)

    def without(self, brokers: Collection[int]) -> ForbiddenBrokers:
        """Return the same lists without some brokers."""
        if not brokers:
            return self
        always = {broker: index for broker, index in self.always.items() if broker not in brokers}
        return ForbiddenBrokers(always, self.others, self.subscribers.union(brokers), self.divided)

    def only(self, brokers: Collection[int]) -> ForbiddenBrokers:
        """Return the same lists with only some of their brokers."""
        always = {broker: self.always[broker] for broker in sorted(brokers) if broker in self.always}
        others = {broker: self.others[broker] for broker in sorted(brokers) if broker in self.others}
        return ForbiddenBrokers(always, others, self.subscribers, self.divided)

    def path_of(self, broker: int) -> tuple[str, int]:
        """Return the key of the list that forbids a broker, and its index there. Raises `KeyError` for any other."""
        if broker in self.always:
            return "never", self.always[broker]
        return "never_others", self.others[broker]


NO_BROKERS = ForbiddenBrokers()

"""Indexes analysed topic classes by prefix, so that a subscription is compared only with those that it may match."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from functools import cached_property

from momlint.analysers.bridged.model.form import Need
from momlint.analysers.bridged.model.prefixes import PrefixIndex, prefix_of
from momlint.analysers.bridged.propagation.shards import AnalysedClass
from momlint.analysers.bridged.search.topic_class import Rewritten


class ClassIndex:
    """Finds classes by the prefix under which they are published, and by the new prefixes that links give them."""

    def __init__(self, analysed: Sequence[AnalysedClass]) -> None:
        self._analysed = analysed

    def candidates(self, need: Need) -> list[AnalysedClass]:
        """Return, in order, the classes that may match a subscription at their origin or on arrival at its broker."""
        prefix = prefix_of(need.pattern)
        numbers = {*self._published.along(prefix), *self._renamed[need.broker].along(prefix)}
        for _, pattern in need.elsewhere:
            numbers.update(self._published.along(prefix_of(pattern)))
        return [self._analysed[number] for number in sorted(numbers)]

    @cached_property
    def _published(self) -> PrefixIndex:
        return PrefixIndex(topic_class.topics.beginning for topic_class, _ in self._analysed)

    @cached_property
    def _renamed(self) -> dict[int, PrefixIndex]:
        """Return, for each broker, an index of the classes that links lead there under another name."""
        renamed: dict[int, PrefixIndex] = defaultdict(PrefixIndex)
        unchanged = Rewritten()
        for number, (topic_class, outcome) in enumerate(self._analysed):
            for broker, topic in (*outcome.arrivals, *outcome.endless, *outcome.cut_off):
                if topic != unchanged:
                    renamed[broker].add(topic_class.prefix(topic), number)
        return renamed

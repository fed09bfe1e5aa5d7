"""Finds the topics of a class that a subscription must receive, and those of them that it misses.

A subscription is owed a class that its filter covers. It is also owed the part of a class that belongs to a covered
publication. Overlapping publications of a broker share their classes, so that part can be smaller than the class.
"""

from __future__ import annotations

from momlint.analysers.bridged.matching.patterns import Constrained, Constraint, Pattern, Tokens, whole
from momlint.analysers.bridged.model.form import Need
from momlint.analysers.bridged.model.prefixes import PrefixIndex, prefix_of
from momlint.analysers.bridged.propagation.outcomes import AnalysedClass, Outcomes
from momlint.analysers.bridged.search.classes import Rewritten, TopicClass


class OwedTopics:
    """Compares the classes of an unreduced search with subscriptions. Its methods raise `TooLarge`."""

    def __init__(self, outcomes: Outcomes) -> None:
        self._outcomes, self._relay, self._classes = outcomes, outcomes.relay, outcomes.classes
        self._publications: dict[int, PrefixIndex] = {}

    def covers(self, need: Need, origin: int, publication: tuple[Constraint, ...]) -> bool:
        """Return whether a subscription matches all topics of a publication at `origin`, before any renaming."""
        pattern = self._relay.as_called(need, origin).pattern
        return pattern is None or self._classes.sets.example(Constrained(publication, (whole(pattern),))) is None

    def missed(self, analysed: AnalysedClass, need: Need, *, only_covered: bool = False) -> Tokens | None:
        """Return an owed topic that does not arrive, or None. With `only_covered`, it is of a covered publication."""
        classes, topic_class = self._classes, analysed.topic_class
        pattern = self._relay.as_called(need, topic_class.origin).pattern
        share = classes.share(topic_class, Rewritten(), pattern)
        if share is False:
            return None
        # A merged class can match a subscription in part.
        received = []
        for name in self._outcomes.names_at(analysed, need.broker):
            matches = classes.share(topic_class, name, need.pattern)
            if matches or need.pattern is None or (name == Rewritten() and need.pattern is pattern):
                return None
            if matches is None:
                received.append(classes.carried(need.pattern, name, topic_class))
        if only_covered or not share:
            owed = self._covered_parts(topic_class, need, pattern)
        elif received:
            owed = [topic_class.topics.rest()]
        else:
            return topic_class.example
        for topics in owed:
            example = classes.sets.example(Constrained(topics.inside, (*topics.outside, *received)))
            if example is not None:
                return example
        return None

    def _covered_parts(self, topic_class: TopicClass, need: Need, pattern: Pattern | None) -> list[Constrained]:
        """Return the part of a class in each publication that a subscription covers. A part may be empty."""
        origin = topic_class.origin
        publications = self._relay.published_at[origin]
        if origin not in self._publications:
            self._publications[origin] = PrefixIndex(prefix_of(publication.pattern) for publication in publications)
        parts = []
        for number in self._publications[origin].along(max(topic_class.topics.beginning, prefix_of(pattern), key=len)):
            published = publications[number].pattern
            if published is not None and self.covers(need, origin, (whole(published),)):
                parts.append(topic_class.topics.part(whole(published)))
        return parts

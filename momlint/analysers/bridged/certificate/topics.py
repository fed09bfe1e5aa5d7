"""Represents sets of topic names for the certificate checker, and applies a link's filters and rewrites to them.

A topic is a tuple of tokens: its levels, or its characters if the `Language` is ``glued``. A set has a known prefix and
conditions on the remaining tokens. For example, the topics that match ``a/b/#`` but not ``a/b/c`` have the prefix
``a/b`` and one condition for each filter.
"""

from __future__ import annotations

import string
from collections.abc import Iterator
from typing import NamedTuple

from momlint.analysers.bridged.matching.patterns import Language, Pattern, Tokens, TooLarge, begins, exactly
from momlint.analysers.bridged.model.form import ArcFilter

#: The number of automaton states searched to decide whether one set is empty.
MAX_STATES = 50_000
#: Stand for all tokens that no filter names. A leading MQTT wildcard does not match the second one.
_OTHER_TOKENS = ("\0", "$\0")


class _Condition(NamedTuple):
    """Requires that the rest of a topic `matches`, or does not match, `pattern` from the positions `places`."""

    pattern: Pattern
    places: frozenset[int]
    matches: bool


class PrefixedTopics(NamedTuple):
    """The topics that start with `prefix` and whose remaining tokens meet all `conditions`."""

    prefix: Tokens = ()
    conditions: frozenset[_Condition] = frozenset()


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

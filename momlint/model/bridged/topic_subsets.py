"""Tells a baseline which topics of a wildcard entry have a fault, and compares them with those that it has recorded.

Suppose that a link leaks ``plant/debug/#`` of the entry ``plant/#``, but denies ``plant/debug/keys``. That topic class
is recorded as two lists of filters:

    {"matching": ["plant/debug/#"], "except": ["plant/debug/keys"]}

The filters apply to the names that the publisher uses, without the prefix of its broker or of a link. So the brokers of
a fleet share one record. Some conditions have no filter in the topology's syntax, as most regular expressions do. Their
text is ``automaton:`` and the JSON of `_constraint_data`.
"""

from __future__ import annotations

import json
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import lru_cache
from typing import Any, Final, NamedTuple

from momlint.base.errors import TooLarge
from momlint.base.regex.syntax import Malformed, Unsupported
from momlint.findings.masking import mask
from momlint.findings.routes import RecordedSubset
from momlint.model.bridged.filters import Item, Language, Pattern, Tokens
from momlint.model.bridged.link_filters import PrefixIndex
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import with_other_prefix
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, beginning, whole
from momlint.model.facts.syntaxes import Syntax

_AUTOMATON: Final = "automaton:"
#: What a condition raises if the user has edited it, or if the topology now has another syntax.
_INVALID: Final = (Malformed, Unsupported, ValueError, TypeError)


class TopicSubset(NamedTuple):
    """Some `topics`, as a broker with a `prefix` calls them. The first three fields are those of a `Language`.

    Implements `momlint.findings.routes.Subset`. Creating one is cheap, because only a baseline needs the searches.
    """

    syntax: Syntax
    glued: bool
    dollars: bool
    prefix: Tokens
    topics: Constrained

    @classmethod
    def of(cls, net: BridgedNetwork, publisher: int, topics: Constrained) -> TopicSubset:
        """Return some topics of a publishing broker."""
        language = net.language
        return cls(language.syntax, language.glued, language.dollars, net.prefixes[publisher], topics)

    @classmethod
    def of_filter(cls, syntax: Syntax, text: str) -> TopicSubset:
        """Return all topics of a filter."""
        language = Language(syntax)
        return cls(syntax, language.glued, text.startswith("$"), (), Constrained((whole(language.filter(text)),), ()))

    @classmethod
    def from_data(cls, data: Any) -> TopicSubset:
        """Reverse `data`."""
        syntax, glued, dollars, prefix, *conditions = data
        inside, outside = (tuple(map(_constraint_from_data, constraints)) for constraints in conditions)
        return cls(syntax, glued, dollars, tuple(prefix), Constrained(inside, outside))

    def data(self) -> list[object]:
        """Return the JSON data in which a worker sends it."""
        conditions = ([*map(_constraint_data, constraints)] for constraints in self.topics)
        return [self.syntax, self.glued, self.dollars, self.prefix, *conditions]

    def has(self, topic: str) -> bool:
        """Return whether it has a topic, under the name that the publisher's broker uses."""
        sets = self._sets()
        return sets.contains(self.topics, sets.language.tokens(topic))

    def recorded(self) -> RecordedSubset:
        """Return the form for a baseline, without the conditions that change nothing."""
        sets = self._sets()
        inside, outside = self._as_published(sets.language)
        with suppress(TooLarge):  # The redundant conditions then stay.
            outside = tuple(other for other in outside if sets.example(Constrained((*inside, other), ())))
            for constraint in inside:
                others = tuple(other for other in inside if other != constraint)
                if others and sets.example(Constrained(others, (constraint,))) is None:
                    inside = others
        matching = {_text_of(constraint, (), sets) for constraint in inside}
        excluded = {_text_of(constraint, inside, sets) for constraint in outside}
        return RecordedSubset(tuple(sorted(matching)), tuple(sorted(excluded)))

    def first_beyond(self, accepted: Sequence[RecordedSubset]) -> str | None:
        """Return one of the topics that no `accepted` subset has, or None."""
        return self._first_outside(*_compiled(self.syntax, self.glued, tuple(accepted)))

    def is_within(self, others: Sequence[TopicSubset]) -> bool:
        """Return whether each of its topics belongs to one of some `others`."""
        return self in others or _is_within(self, tuple(others))

    def _first_outside(self, compiled: Sequence[Constrained], index: PrefixIndex) -> str | None:
        """Return one of the topics that none of some sets has, or None. `index` has the prefixes of those sets."""
        sets = self._sets()
        own = self._as_published(sets.language)
        prefix = _prefix_of(own)
        try:
            remaining = [own]
            for number in index.along(prefix):
                remaining = [rest for topics in remaining for rest in _difference(topics, compiled[number], sets)]
            examples = filter(None, map(sets.example, remaining))
            return next(map(sets.language.text, examples), None)
        except TooLarge:
            return f"{sets.language.text(prefix)}…"  # Nothing shows that the sets cover these topics.

    def _sets(self) -> TopicSets:
        return TopicSets(Language(self.syntax, glued=self.glued, dollars=self.dollars))

    def _as_published(self, language: Language) -> Constrained:
        """Return the topics without the broker's prefix. A publication with its own syntax has none."""
        prefix = self.prefix
        if not prefix or _prefix_of(self.topics)[: len(prefix)] != prefix:
            return self.topics
        inside, outside = (
            tuple(with_other_prefix(constraint, prefix, (), language.separator) for constraint in constraints)
            for constraints in self.topics
        )
        return Constrained(inside, tuple(constraint for constraint in outside if constraint.places))


@lru_cache(maxsize=1024)
def _is_within(subset: TopicSubset, others: tuple[TopicSubset, ...]) -> bool:
    language = subset._sets().language
    published = [other._as_published(language) for other in others]
    return subset._first_outside(published, PrefixIndex(map(_prefix_of, published))) is None


def _prefix_of(topics: Constrained) -> Tokens:
    return max(map(beginning, topics.inside), key=len, default=())


def _difference(topics: Constrained, removed: Constrained, sets: TopicSets) -> Iterator[Constrained]:
    """Yield disjoint sets with the `topics` that are not `removed`. Raises `TooLarge`."""
    inside, outside = topics
    if sets.example(Constrained((*inside, *removed.inside), outside)) is None:
        yield topics
        return
    for constraint in removed.inside:
        if constraint not in inside:
            if sets.example(part := Constrained(inside, (*outside, constraint))) is not None:
                yield part
            inside = (*inside, constraint)
    excluded = set(outside)
    for constraint in removed.outside:
        if constraint not in excluded and sets.example(part := Constrained((*inside, constraint), outside)) is not None:
            yield part
            outside = (*outside, constraint)


@lru_cache(maxsize=64)
def _compiled(
    syntax: Syntax, glued: bool, accepted: tuple[RecordedSubset, ...]
) -> tuple[list[Constrained], PrefixIndex]:
    """Return the sets of some records, and an index of their prefixes. An invalid record accepts nothing."""
    language = Language(syntax, glued=glued)
    compiled = []
    for matching, excluded in accepted:
        with suppress(*_INVALID):
            inside = tuple(_constraint_of(text, language) for text in matching)
            compiled.append(Constrained(inside, tuple(_constraint_of(text, language) for text in excluded)))
    return compiled, PrefixIndex(map(_prefix_of, compiled))


def _constraint_of(text: str, language: Language) -> Constraint:
    if text.startswith(_AUTOMATON):
        return _constraint_from_data(json.loads(text.removeprefix(_AUTOMATON)))
    return whole(language.filter(text))


def _text_of(constraint: Constraint, within: tuple[Constraint, ...], sets: TopicSets) -> str:
    """Return a condition that selects the same topics as a constraint, among those that meet the ones `within`."""
    language = sets.language
    for text in _likely_filters(constraint, language):
        with suppress(TooLarge, *_INVALID):
            written = _constraint_of(text, language)
            differences = (
                Constrained((*within, constraint), (written,)),
                Constrained((*within, written), (constraint,)),
            )
            if written == constraint or not any(map(sets.example, differences)):
                return text
    # The automaton has a token for each character, in which nothing could recognise a secret.
    literal = language.text((*constraint.strip, *(item.token for item in constraint.pattern.items)))
    if mask(literal) != literal:
        return mask(literal)
    return _AUTOMATON + json.dumps(_constraint_data(constraint), ensure_ascii=False, separators=(",", ":"))


def _likely_filters(constraint: Constraint, language: Language) -> Iterator[str]:
    """Yield the filters that may mean the same as a constraint."""
    facts = language.facts
    single, rest = (facts.single, facts.rest) if facts.has_levels else ("?", "*")
    signs = {"any": single, "word": single, "rest": rest, "table": rest}
    items = constraint.pattern.items[min(constraint.places, default=0) :]
    tokens = [*constraint.strip]
    tokens += (signs.get(item.kind, item.token) for item in items if item.kind not in ("maybe", "letter"))
    if tokens[-2:] == [single, rest]:
        yield language.text((*tokens[:-2], rest))  # NATS's `>` is one level, and then any number of them.
    yield language.text(tuple(tokens))
    yield language.text((*beginning(constraint), rest))


def _constraint_data(constraint: Constraint) -> list[object]:
    """Return a constraint as JSON data: its prefix, and the items, the start and the ends of its automaton."""
    pattern, strip, places = constraint
    items = [item.token if item == Item("is", item.token) else item for item in pattern.items]
    return [strip, items, sorted(places), sorted(pattern.ends)]


def _constraint_from_data(data: Any) -> Constraint:
    """Reverse `_constraint_data`. Raises `ValueError` or `TypeError`."""
    strip, written, places, ends = data
    items = []
    for item in written:
        kind, token, first, skip, moves = Item("is", item) if isinstance(item, str) else item
        items.append(Item(kind, str(token), first, int(skip), tuple((str(text), int(to)) for text, to in moves)))
    targets = [target for item in items for _, target in item.moves]
    targets += (number + 1 + item.skip for number, item in enumerate(items))
    if not all(place in range(len(items) + 1) for place in (*places, *ends, *targets)):
        raise ValueError(data)
    pattern = Pattern(tuple(items), frozenset(map(int, ends)))
    return Constraint(pattern, tuple(map(str, strip)), frozenset(map(int, places)))

"""Decides whether a combination of filters matches any topic.

A topic set matches some filters and none of some others (the exclusions). A search of the product automaton finds its
shortest topic, so topics are never enumerated. One extra token, the fresh token, represents all tokens that no filter
mentions.
"""

from __future__ import annotations

import itertools
from collections import deque
from collections.abc import Iterator
from functools import lru_cache
from typing import NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.regex import ALPHABET
from momlint.base.steps import add_steps
from momlint.model.bridged.filters import Item, Language, Pattern, Tokens, begins, exactly
from momlint.model.facts.syntaxes import Syntax

#: The maximum number of automaton states searched for one topic set.
MAX_STATES = 50_000


class Constraint(NamedTuple):
    """A filter behind a link that renames topics, as a condition on the original topic.

    The topic must begin with `strip`, and its rest must match `pattern` from the positions `places`. If a link replaces
    ``a/`` with ``b/``, the filter ``b/c`` has the `strip` ``a``, and `places` is the position after ``b``.
    """

    pattern: Pattern
    strip: Tokens
    places: frozenset[int]


def beginning(constraint: Constraint) -> Tokens:
    """Return the prefix shared by all topics that match `constraint`."""
    pattern, strip, places = constraint
    if places is pattern.start() and not strip:
        return pattern.prefix
    return _beginning_after_rewrite(constraint)


@lru_cache(maxsize=200_000)
def _beginning_after_rewrite(constraint: Constraint) -> Tokens:
    place = next(iter(constraint.places)) if len(constraint.places) == 1 else len(constraint.pattern.items)
    tokens = list(constraint.strip)
    for number in range(place, len(constraint.pattern.items)):
        item = constraint.pattern.items[number]
        # A topic may end at an accepting position, so later tokens are optional.
        if item.kind != "is" or number in constraint.pattern.ends:
            break
        tokens.append(item.token)
    return tuple(tokens)


@lru_cache(maxsize=200_000)
def subtree(constraint: Constraint) -> Tokens | None:
    """Return a prefix if the constraint matches exactly the topics that begin with it, as ``a/b/#`` does."""
    items = constraint.pattern.items
    # The pattern must end in a multi-level wildcard, and must accept a topic at no earlier position.
    if not constraint.places or not items or items[-1] != Item("rest") or constraint.pattern.ends != {len(items)}:
        return None
    first = min(constraint.places)
    if first == len(items) - 1:
        return constraint.strip
    is_literal = (
        len(constraint.places) == 1 and first < len(items) and all(item.kind == "is" for item in items[first:-1])
    )
    return beginning(constraint) if is_literal else None


def is_single(constraint: Constraint) -> bool:
    """Return whether a constraint matches only the topic that `beginning` returns."""
    return constraint.pattern.is_topic and len(constraint.places) == 1


class Constrained(NamedTuple):
    """The set of topics that match all `inside` constraints and no `outside` constraint."""

    inside: tuple[Constraint, ...]
    outside: tuple[Constraint, ...]


def whole(pattern: Pattern) -> Constraint:
    """Return the constraint that applies `pattern` to a whole, unmodified topic."""
    return Constraint(pattern, (), pattern.start())


#: The (constraint number, automaton state) pairs of the constraints that can still match.
_State: TypeAlias = tuple[tuple[int, int], ...]


class _Automaton:
    """A deterministic automaton for a constraint, with numbered states that are built on demand.

    A state stands for a place: the number of prefix tokens read, and the positions in the pattern. State -1 matches
    nothing.
    """

    def __init__(self, constraint: Constraint, separator: str) -> None:
        self._constraint = constraint
        self._separator = separator
        self._places: list[tuple[int, frozenset[int]]] = [(0, constraint.places)]
        self._numbers = {self._places[0]: 0}
        #: Per state: the transitions that `step` has computed so far.
        self.moves: list[dict[str, int]] = [{}]
        self.accepting = [self._accepts(self._places[0])]
        #: Per state: whether every continuation matches.
        self.settled = [self._settles(self._places[0])]
        #: Per state: the tokens with a transition of their own, apart from those that start with ``$``.
        self.heeded = [self._tokens_with_transitions(self._places[0])]
        #: Whether every token continues the matches that the fresh token continues, unless it starts with ``$``.
        self.is_monotone = not any(item.kind in ("letter", "word", "table") for item in constraint.pattern.items)
        #: The letters of each transition, if the pattern is a regular expression.
        self.letter_sets = {letters for item in constraint.pattern.items for letters, _ in item.moves}

    def step(self, state: int, token: str) -> int:
        """Return the state reached by reading `token`."""
        if state < 0:
            return state
        target = self.moves[state].get(token)
        if target is None:
            target = self.moves[state][token] = self._number(self._after(self._places[state], token))
        return target

    def accepts(self, topic: Tokens) -> bool:
        """Return whether a topic matches."""
        moves = self.moves
        state = 0
        for token in topic:
            target = moves[state].get(token)
            state = self.step(state, token) if target is None else target
            if state < 0:
                return False
        return self.accepting[state]

    def _after(self, place: tuple[int, frozenset[int]], token: str) -> tuple[int, frozenset[int]]:
        number, places = place
        strip = self._constraint.strip
        if number < len(strip):
            return (number + 1, places) if strip[number] == token else (number, frozenset())
        return number, self._constraint.pattern.step(places, token, self._separator)

    def _number(self, place: tuple[int, frozenset[int]]) -> int:
        if not place[1]:
            return -1
        number = self._numbers.get(place)
        if number is None:
            number = self._numbers[place] = len(self._places)
            self._places.append(place)
            self.moves.append({})
            self.accepting.append(self._accepts(place))
            self.settled.append(self._settles(place))
            self.heeded.append(self._tokens_with_transitions(place))
        return number

    def _accepts(self, place: tuple[int, frozenset[int]]) -> bool:
        return place[0] == len(self._constraint.strip) and self._constraint.pattern.accepts(place[1])

    def _settles(self, place: tuple[int, frozenset[int]]) -> bool:
        """Return whether the state has reached a final wildcard that accepts every continuation."""
        items = self._constraint.pattern.items
        last = len(items) - 1
        return (
            self._accepts(place)
            and last in place[1]
            and items[last].kind == "rest"
            and not (items[last].first and last == 0)
            and len(items) in self._constraint.pattern.ends
        )

    def _tokens_with_transitions(self, place: tuple[int, frozenset[int]]) -> frozenset[str]:
        """Return the tokens that may lead from a state to another state than the fresh token does."""
        number, places = place
        strip, items = self._constraint.strip, self._constraint.pattern.items
        if number < len(strip):
            return frozenset((strip[number],))
        here = [items[position] for position in places if position < len(items)]
        named = {item.token for item in here if item.kind == "is"}
        if any(item.moves for item in here):
            named.update(ALPHABET, *(letters for item in here for letters, _ in item.moves))
        if any(item.kind in ("letter", "word") for item in here):
            named.add(self._separator)
        return frozenset(named)


class TopicSets:
    """Answers and caches queries about sets of topics."""

    def __init__(self, language: Language) -> None:
        self.language = language
        self._examples: dict[Constrained, Tokens | None] = {}
        self._automata: dict[Constraint, _Automaton] = {}
        self._latest_topic: Tokens = ()
        self._latest_matches: dict[Pattern, bool] = {}

    def example(self, topics: Constrained) -> Tokens | None:
        """Return the first shortest topic in a set, or None if the set is empty. Raises `TooLarge`."""
        if topics not in self._examples:
            self._examples[topics] = self._search(topics)
        return self._examples[topics]

    def matches(self, constraint: Constraint, topic: Tokens) -> bool:
        """Return whether `topic` matches `constraint`."""
        prefix = beginning(constraint)
        if is_single(constraint):
            return topic == prefix
        if topic[: len(prefix)] != prefix:
            return False
        if subtree(constraint) is not None:
            return True
        return self._automaton(constraint).accepts(topic)

    def selects(self, pattern: Pattern | None, topic: Tokens) -> bool:
        """Return whether a filter matches a topic. None matches all topics."""
        if pattern is None:
            return True
        if pattern.is_topic:
            return topic == pattern.prefix
        if len(topic) == len(pattern.items) and _has_fixed_length(pattern):
            # An `arrives_as` such as ``hub-?.orders`` meets one topic, so its automaton would never pay off.
            return all(
                item.kind == "any" or item.token == token for item, token in zip(pattern.items, topic, strict=True)
            )
        # Each link of a path asks about the same topic, and many links have the same filters.
        if topic != self._latest_topic:
            self._latest_topic = topic
            self._latest_matches = {}
        if pattern not in self._latest_matches:
            self._latest_matches[pattern] = self.matches(whole(pattern), topic)
        return self._latest_matches[pattern]

    def contains(self, topics: Constrained, topic: Tokens) -> bool:
        """Return whether a set contains `topic`."""
        if not all(self.matches(constraint, topic) for constraint in topics.inside):
            return False
        return not any(self.matches(constraint, topic) for constraint in topics.outside)

    def is_valid(self, topic: Tokens) -> bool:
        """Return whether a client can publish a topic. It must not be empty, and may need text in each level."""
        if topic and "" not in topic and (self.language.has_empty_levels or not self.language.glued):
            return True
        return self.example(Constrained((whole(exactly(topic)),), ())) is not None

    def covers(self, wide: Pattern, narrow: Pattern) -> bool:
        """Return whether a filter matches every topic of another. Raises `TooLarge`.

        Unlike `momlint.model.topology.covering`, this compares patterns, which may come from different syntaxes or from
        a rewrite. The answers agree, except that AMQP's ``*.#`` covers ``#`` here: the search has no empty topic.
        """
        return wide is narrow or self.example(Constrained((whole(narrow),), (whole(wide),))) is None

    def overlap(self, first: Pattern, second: Pattern) -> bool:
        """Return whether some topic matches two filters. Raises `TooLarge`."""
        return self.example(Constrained((whole(first), whole(second)), ())) is not None

    def apart(self, first: Constraint, second: Constraint) -> bool:
        """Return whether two constraints have conflicting prefixes, so that no topic matches both."""
        return any(
            token != other_token for token, other_token in zip(beginning(first), beginning(second), strict=False)
        )

    def _automaton(self, constraint: Constraint) -> _Automaton:
        automaton = self._automata.get(constraint)
        if automaton is None:
            automaton = self._automata[constraint] = _Automaton(constraint, self.language.separator)
        return automaton

    def _search(self, topics: Constrained) -> Tokens | None:
        """Search the product automaton breadth first. The first `inside` automata must accept, and no others."""
        if self.language.glued and not self.language.has_empty_levels:
            topics = Constrained(topics.inside, (*topics.outside, *_with_empty_level(self.language.separator)))
        prefix = max(map(beginning, topics.inside), key=len, default=())
        if prefix and "" not in prefix:
            if self.contains(topics, prefix):
                return prefix
            if any(map(is_single, topics.inside)):
                return None
        constraints = (*topics.inside, *topics.outside)
        automata = [self._automaton(constraint) for constraint in constraints]
        inside = len(topics.inside)
        alphabet = self.alphabet(constraints)
        if letter_sets := {letters for automaton in automata for letters in automaton.letter_sets}:
            if self._has_disjoint_pair(topics):
                return None
            alphabet = self._distinct_letters(alphabet, constraints, letter_sets)
        # A token without a transition of its own behaves like the fresh token, which is first in the alphabet.
        always = {alphabet[0], *(token for token in alphabet if token.startswith("$"))}
        rank = {token: number for number, token in enumerate(alphabet)}
        first: _State = tuple((number, 0) for number in range(len(automata)))
        # Do not mark the initial state as seen: the empty topic is invalid, but a longer one may end there.
        seen: set[_State] = set()
        waiting: deque[tuple[_State, Tokens]] = deque([(first, ())])
        while waiting:
            state, topic = waiting.popleft()
            add_steps(4 + len(state))
            # Most filters survive only the tokens that they name, so thousands of sibling filters cost linear time.
            wild = [pair for pair in state if automata[pair[0]].step(pair[1], alphabet[0]) >= 0]
            heeding: dict[str, list[tuple[int, int]]] = {token: [] for token in always}
            # A token that only exclusions name is no better than the fresh token, unless an exclusion is not monotone.
            tries_all = any(number >= inside and not automata[number].is_monotone for number, _ in state)
            for pair in state:
                number, at = pair
                heeded = automata[number].heeded[at]
                if number >= inside and not tries_all:  # The exclusions come last.
                    heeded = frozenset(heeding.keys() & heeded)
                for token in heeded:
                    heeding.setdefault(token, []).append(pair)
            for token in sorted(heeding.keys() & rank.keys(), key=rank.__getitem__):
                after = _step_together(automata, inside, sorted({*wild, *heeding[token]}), token)
                if after is None or after in seen:
                    continue
                if (topic or token) and self._holds(automata, inside, after):
                    return (*topic, token)
                seen.add(after)
                if len(seen) > MAX_STATES:
                    raise TooLarge
                waiting.append((after, (*topic, token)))
        return None

    def _has_disjoint_pair(self, topics: Constrained) -> bool:
        """Return whether the first and the last `inside` constraint alone show that a set is empty.

        A regular expression has many states, so this saves a search of its product with all the other constraints.
        """
        pair = Constrained((*topics.inside[:1], *topics.inside[-1:]), ())
        if len(topics.inside) < 2 or pair == topics:
            return False
        try:
            return self.example(pair) is None
        except TooLarge:
            return False  # The other constraints may make the search smaller.

    def _distinct_letters(
        self, alphabet: list[str], constraints: tuple[Constraint, ...], letter_sets: set[str]
    ) -> list[str]:
        """Keep only the first of the letters that no filter names, and that the regular expressions treat alike."""
        named = {"$", self.language.separator}
        for constraint in constraints:
            named.update(_named(constraint.pattern), constraint.strip)
        first_of: dict[str | tuple[bool, ...], str] = {}
        for token in alphabet:
            is_unique = token in named or len(token) != 1
            first_of.setdefault(token if is_unique else tuple(token in letters for letters in letter_sets), token)
        return [*first_of.values()]

    def _holds(self, automata: list[_Automaton], inside: int, state: _State) -> bool:
        """Return whether a topic that ends in `state` is in the set."""
        return all(automata[number].accepting[at] == (number < inside) for number, at in state)

    def alphabet(self, constraints: tuple[Constraint, ...]) -> list[str]:
        """Return the tokens that some constraints distinguish. The first stands for all that they do not mention."""
        named: dict[str, None] = {}
        for constraint in constraints:
            named.update(_named(constraint.pattern))
            named.update(dict.fromkeys(constraint.strip))
        if not self.language.has_empty_levels:
            named.pop("", None)
        fresh = self._fresh(named)
        separator = {self.language.separator: None} if self.language.glued else {}
        if self.language.dollars:
            # Add a token for the $ topics, which filters such as # do not match.
            unnamed = (f"${word}" for word in _words() if f"${word}" not in named)
            sign = "$" if self.language.glued else next(unnamed)
            named[sign] = None
        letters = self.language.letters if self.language.glued else ""
        return [*dict.fromkeys((fresh, *sorted(named), *separator, *letters))]

    def _fresh(self, named: dict[str, None]) -> str:
        """Return a token that no filter names, such as ``x``."""
        candidates = iter(f"xyzuvw{ALPHABET}~\0") if self.language.glued else _words()
        return next(word for word in candidates if word not in named)


@lru_cache(maxsize=100_000)
def _has_fixed_length(pattern: Pattern) -> bool:
    """Return whether each item of a filter takes one token, which is either a given one or any."""
    return pattern.ends == {len(pattern.items)} and all(
        item.kind in ("is", "any") and not item.first for item in pattern.items
    )


@lru_cache
def _with_empty_level(separator: str) -> tuple[Constraint, ...]:
    """Return the constraints for an empty first, inner or last level, if tokens are characters."""
    boundary, rest = Item("is", separator), Item("rest")
    shapes = (boundary, rest), (rest, boundary, boundary, rest), (rest, boundary)
    return tuple(whole(Pattern(items, frozenset({len(items)}))) for items in shapes)


def _step_together(automata: list[_Automaton], inside: int, state: list[tuple[int, int]], token: str) -> _State | None:
    """Advance several filter automata by one topic token. Return None if no topic can satisfy them any more.

    That happens when one of the first `inside` automata can no longer match, or any other one always matches.
    """
    after = []
    for number, at in state:
        target = automata[number].step(at, token)
        if target >= 0:
            if number >= inside and automata[number].settled[target]:
                return None
            after.append((number, target))
    lost = inside and (len(after) < inside or after[inside - 1][0] >= inside)
    return None if lost else tuple(after)


@lru_cache(maxsize=100_000)
def _named(pattern: Pattern) -> dict[str, None]:
    """Return the literal tokens of a filter, as an ordered set."""
    return dict.fromkeys(item.token for item in pattern.items if item.kind == "is")


def _words() -> Iterator[str]:
    yield from "xyz"
    yield from (f"x{number}" for number in itertools.count())


__all__ = [
    "MAX_STATES",
    "Constrained",
    "Constraint",
    "Item",
    "Language",
    "Pattern",
    "Syntax",
    "Tokens",
    "TooLarge",
    "TopicSets",
    "beginning",
    "begins",
    "exactly",
    "is_single",
    "subtree",
    "whole",
]

"""Compiles a regular expression to a deterministic automaton that matches whole topic names."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from functools import lru_cache
from itertools import product
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.base.regex import ALPHABET, PRINTABLE
from momlint.base.regex.syntax import Alternation, Letters, Lookahead, Node, Repeat, Unsupported, parse, parse_search

#: The limits on an automaton's states, and on the steps that building it takes.
MAX_STATES, MAX_STEPS = 2_000, 500_000


class AutomatonState(NamedTuple):
    """A state of an automaton. `moves` pairs characters with the number of the state that they lead to."""

    accepts: bool
    moves: tuple[tuple[str, int], ...]


class _Thread(NamedTuple):
    """A position in the expression, with the lookaheads that are still open: their threads and required results."""

    position: int
    lookaheads: frozenset[tuple[frozenset[_Thread], bool]] = frozenset()


#: The positions after a match of the whole expression, and after a match of a lookahead.
_MATCH, _PREFIX_MATCH = 0, 1


@lru_cache(maxsize=1_000)
def automaton_of(expression: str) -> tuple[AutomatonState, ...]:
    """Return the states for an expression, starting with the initial one. Raise `Malformed` or `Unsupported`."""
    return _automaton(parse(expression), ALPHABET)


def search_automaton_of(expression: str) -> tuple[AutomatonState, ...]:
    """Return the states for an expression that may match any part of a name. Raise `Malformed` or `Unsupported`."""
    return _automaton(parse_search(expression), PRINTABLE)


def share_a_name(expression: str, other: str) -> bool:
    """Return whether two expressions accept a common name. Raises `Malformed` and `Unsupported`."""
    left, right = automaton_of(expression), automaton_of(other)
    pending = [(0, 0)]
    seen = set(pending)
    for first, second in pending:
        if left[first].accepts and right[second].accepts:
            return True
        for (letters, target), (other_letters, other_target) in product(left[first].moves, right[second].moves):
            if (target, other_target) not in seen and not set(letters).isdisjoint(other_letters):
                seen.add((target, other_target))
                pending.append((target, other_target))
    return False


def _automaton(expression: Node, alphabet: str) -> tuple[AutomatonState, ...]:
    program = _Program()
    first = program.closure([_Thread(program.add(expression, _MATCH))])
    sets = dict.fromkeys(node.letters for node in program.letters.values())
    # Characters that belong to the same sets always lead to the same state, so one step covers all of them.
    alike: dict[tuple[bool, ...], str] = defaultdict(str)
    for letter in alphabet:
        alike[tuple(letter in letter_set for letter_set in sets)] += letter
    # The subset construction: each distinct set of threads becomes one state.
    numbers, pending, states = {first: 0}, [first], []
    for threads in pending:
        moves: dict[int, str] = defaultdict(str)
        for letters in alike.values():
            if following := program.step(threads, letters[0]):
                if following not in numbers:
                    numbers[following] = len(numbers)
                    pending.append(following)
                moves[numbers[following]] += letters
        if len(numbers) > MAX_STATES:
            raise Unsupported(phrase("regex-state-limit", limit=MAX_STATES))
        states.append(AutomatonState(_accepts(threads), tuple((letters, target) for target, letters in moves.items())))
    return tuple(states)


def _accepts(threads: frozenset[_Thread]) -> bool:
    return any(
        thread.position in (_MATCH, _PREFIX_MATCH)
        and all(_accepts(inner) == result for inner, result in thread.lookaheads)
        for thread in threads
    )


class _Program:
    """A nondeterministic automaton. A position reads a character, opens a lookahead or only branches."""

    def __init__(self) -> None:
        self.letters = {_MATCH: Letters(""), _PREFIX_MATCH: Letters(PRINTABLE)}
        self._lookaheads: dict[int, tuple[frozenset[_Thread], bool]] = {}
        self._next: list[list[int]] = [[_MATCH], [_PREFIX_MATCH]]
        self._steps = 0

    def add(self, node: Node, following: int) -> int:
        """Add positions that match `node` and continue at `following`. Return the first one."""
        self._count(10)
        position = len(self._next)
        self._next.append([following])
        match node:
            case Letters():
                self.letters[position] = node
            case Lookahead(inner, positive):
                self._lookaheads[position] = self.closure([_Thread(self.add(inner, _PREFIX_MATCH))]), positive
            case Alternation(options):
                self._next[position] = [self._chain(option, following) for option in options]
            case Repeat(inner, least, most):
                if most is None:
                    self._next[position].append(self.add(inner, position))
                for _ in range(least, most or 0):
                    self._next.append([self.add(inner, position), following])
                    position = len(self._next) - 1
                return self._chain((inner,) * least, position)
        return position

    def closure(self, threads: Iterable[_Thread]) -> frozenset[_Thread]:
        """Advance threads to the positions that read a character."""
        seen: set[_Thread] = set()
        pending = [*threads]
        while pending:
            self._count(1)
            position, lookaheads = thread = pending.pop()
            if thread not in seen and position not in self.letters:
                if position in self._lookaheads:
                    lookaheads |= {self._lookaheads[position]}
                pending += [_Thread(following, lookaheads) for following in self._next[position]]
            seen.add(thread)
        return frozenset(reached for reached in seen if reached.position in self.letters)

    def step(self, threads: frozenset[_Thread], letter: str) -> frozenset[_Thread]:
        """Return the threads that remain after reading a character."""
        moved = []
        for position, lookaheads in threads:
            if letter in self.letters[position].letters:
                stepped = {(self.step(inner, letter), result) for inner, result in lookaheads}
                # A lookahead is decided once it has matched, or has no threads left.
                decided = {(inner, result) for inner, result in stepped if not inner or _Thread(_PREFIX_MATCH) in inner}
                if all(bool(inner) == result for inner, result in decided):
                    moved.append(_Thread(self._next[position][0], frozenset(stepped - decided)))
        return self.closure(moved)

    def _chain(self, nodes: tuple[Node, ...], following: int) -> int:
        for node in reversed(nodes):
            following = self.add(node, following)
        return following

    def _count(self, steps: int) -> None:
        self._steps += steps
        if self._steps > MAX_STEPS:
            raise Unsupported(phrase("regex-too-complex"))

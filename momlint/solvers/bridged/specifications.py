"""Encodes a CTL or LTL specification about one message for a solver.

The states are the hops that `momlint.solvers.bridged.flow` unrolls, and a term is a subformula. For LTL, each state is
combined with a valuation of the terms, as in a tableau construction. No code is shared with the checkers in
`momlint.prove.temporal`.

For example, ``AF loc = c`` becomes the terms "true", "at ``c``" and ``AU`` of those two. State 0 is the publication,
and each other state is a hop. A state that no hop follows is its own successor.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import islice
from typing import NamedTuple, TypeAlias

from momlint.base.components import strong_components
from momlint.base.phrasing import phrase
from momlint.base.rendering import template
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.topic_class import Rewritten, TopicClass
from momlint.model.formulas.syntax import (
    TRUE,
    BooleanOperation,
    Formula,
    Not,
    TemporalOperation,
    TruthValue,
    VariableIn,
)
from momlint.solvers.bridged.flow import Nodes, unroll_hops
from momlint.solvers.sessions import GaveUp

#: The maximum number of transitions of one query, and of the valuations of its subformulas.
_MAX_TRANSITIONS, _MAX_VALUATIONS = 200_000, 5_000
_CONNECTIVES = {"&": "and", "|": "or", "xor": "xor", "xnor": "=", "->": "=>"}
#: The LTL operators that hold if their operand holds at some time, and those that need it at all times.
_SOMETIME, _ALWAYS = frozenset("FU"), frozenset("GV")

#: An operator with the positions of its operands in a list of terms. For ``in``, they are the states in which it holds.
Term: TypeAlias = tuple[str, Nodes | frozenset[int]]
#: The value of each term, with a guess of its value in the next state. For X, the guess is about its operand.
_Valuation: TypeAlias = tuple[tuple[bool, bool], ...]


class SpecQuery(NamedTuple):
    """Asks whether a specification fails on the states that `successors` links.

    For CTL, `terms` has the subformulas. For LTL, a counterexample begins in one of the first `starts` states, and
    keeps visiting each set in `fair`.
    """

    successors: tuple[Nodes, ...]
    terms: tuple[Term, ...] = ()
    starts: int = 0
    fair: tuple[frozenset[int], ...] = ()

    def script(self) -> str:
        groups = strong_components(dict(enumerate(self.successors)), range(len(self.successors)))
        components = {state: number for number, group in enumerate(groups) if len(group) > 1 for state in group}
        width = max(map(len, groups), default=1).bit_length()
        return template("smt/relay_spec.smt2.j2").render(self._asdict(), components=components, width=width)


def spec_query(net: BridgedNetwork, topic_class: TopicClass, formula: Formula) -> SpecQuery:
    """Return the query for a formula about `loc`. Its last term is the formula. Raises `GaveUp` if it is too large."""
    flow, _, _, hops = unroll_hops(net, topic_class, [(topic_class.origin, Rewritten())])
    brokers = [net.owners[broker] for broker in (topic_class.origin, *(net.arcs[hop.step.arc].head for hop in hops))]
    successors: list[list[int]] = [[] for _ in brokers]
    transitions_left = _MAX_TRANSITIONS
    for state in range(len(brokers)):
        nodes = [*flow.sources[state]]
        for node in nodes:
            if node < len(brokers):
                successors[node].append(state)
            else:
                nodes += flow.sources[node]  # This node bundles hops.
        transitions_left -= len(nodes)
        if transitions_left < 0:
            raise GaveUp(phrase("search-too-large"))
    terms: dict[Term, int] = {}

    def number(part: Formula) -> int:
        term: Term
        match part:
            case TemporalOperation("AG" | "EG" as operator, operand):
                return number(Not(TemporalOperation("EF" if operator == "AG" else "AF", Not(operand))))
            case TemporalOperation("EF" | "AF" as operator, operand):
                return number(TemporalOperation(f"{operator[0]}U", operand, TRUE))
            case TemporalOperation(operator, operand, first):
                operands = (operand,) if first is None else (first, operand)
                term = operator, tuple(map(number, operands))
            case Not(operand):
                term = "not", (number(operand),)
            case BooleanOperation(connective, before, after):
                term = _CONNECTIVES[connective], (number(before), number(after))
            case TruthValue(value):
                term = "in", frozenset(range(len(brokers)) if value else ())
            case _:
                assert isinstance(part, VariableIn)
                term = "in", frozenset(state for state, broker in enumerate(brokers) if broker in part.values)
        return terms.setdefault(term, len(terms))

    number(formula)
    return SpecQuery(tuple(tuple(following) or (state,) for state, following in enumerate(successors)), tuple(terms))


def with_valuations(plain: SpecQuery) -> SpecQuery:
    """Combine the states of a `spec_query` whose terms are LTL with the values of those terms. Raises `GaveUp`."""
    terms = plain.terms
    known: dict[tuple[_Valuation | None, tuple[bool, ...]], list[_Valuation]] = {}

    def valuations(before: _Valuation | None, state: int) -> list[_Valuation]:
        key = before, tuple(operator == "in" and state in operands for operator, operands in terms)
        if key not in known:
            known[key] = [*islice(_valuations(terms, *key), _MAX_VALUATIONS)]
            if len(known[key]) == _MAX_VALUATIONS or len(known) > _MAX_VALUATIONS:
                raise GaveUp(phrase("search-too-large"))
        return known[key]

    # A counterexample starts in state 0, with a valuation in which the last term, the formula, is false.
    states = [(0, values) for values in valuations(None, 0) if not values[-1][0]]
    numbers, starts = {state: number for number, state in enumerate(states)}, len(states)
    successors: list[Nodes] = []
    transitions_left = _MAX_TRANSITIONS
    for state, values in states:
        following = [(after, other) for after in plain.successors[state] for other in valuations(values, after)]
        for pair in following:
            if pair not in numbers:
                numbers[pair] = len(states)
                states.append(pair)
        successors.append(tuple(numbers[pair] for pair in following))
        transitions_left -= len(following)
        if transitions_left < 0:
            raise GaveUp(phrase("search-too-large"))
    # A path cannot put off for ever what makes F or U true, or G or V false.
    fair: list[frozenset[int]] = []
    for term, (operator, operands) in enumerate(terms):
        if operator in _SOMETIME | _ALWAYS:
            *_, last = operands
            is_eventual = operator in _SOMETIME
            fulfilled = (
                state
                for state, (_, values) in enumerate(states)
                if values[term][0] != is_eventual or values[term][0] == values[last][0]
            )
            fair.append(frozenset(fulfilled))
    return SpecQuery(tuple(successors), (), starts, tuple(fair))


def _valuations(
    terms: Sequence[Term], before: _Valuation | None, atoms: Sequence[bool], done: _Valuation = ()
) -> Iterator[_Valuation]:
    """Yield the valuations that begin with `done` and may follow `before`, which is None in the first state."""
    term = len(done)
    if term == len(terms):
        yield done
        return
    operator, operands = terms[term]
    values = [atoms[term]] if operator == "in" else [done[operand][0] for operand in operands]
    first, last = values[0], values[-1]
    guesses = (False, True) if operator in ("X", *_SOMETIME, *_ALWAYS) else (False,)
    # `later` is this state's guess about the next. `expected` is what the previous state must have guessed.
    for later in guesses:
        if operator in _SOMETIME:
            value = expected = last or (later and (operator == "F" or first))
        elif operator in _ALWAYS:
            value = expected = last and (later or (operator == "V" and first))
        elif operator == "X":
            value, expected = later, last
        else:
            results = {
                "in": last,
                "not": not last,
                "and": first and last,
                "or": first or last,
                "=>": last or not first,
                "xor": first != last,
                "=": first == last,
            }
            value, expected = results[operator], False
        if before is None or before[term][1] == expected:
            yield from _valuations(terms, before, atoms, (*done, (value, later)))

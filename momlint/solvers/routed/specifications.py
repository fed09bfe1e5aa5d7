"""Encode a specification of a message's path, so that a solver can confirm the CTL checker's result.

A path visits at most as many brokers as the network has, so "until" is unrolled to that depth. The script therefore
grows quickly, and only small networks get one.

A *term* is a part of the formula, and has a value at each broker. With three brokers, ``F p`` becomes ``q or next q``,
where ``q`` is ``p or next p``.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

from momlint.base.rendering import template
from momlint.model.formulas.syntax import (
    TRUE,
    BooleanOperation,
    BrokerUp,
    Formula,
    Not,
    Same,
    TemporalOperation,
    TruthValue,
    VariableIn,
)

if TYPE_CHECKING:
    from momlint.model.formulas.vocabulary import SpecVocabulary
    from momlint.model.routed.forwarding_rules import ForwardingRules
    from momlint.model.routed.overlay import Overlay
    from momlint.model.routed.tables import Moves

#: The limits of a script: its brokers, and its next hops in all colours.
_MAX_BROKERS, _MAX_HOPS = 20, 20_000
_CONNECTIVES = {"&": "and", "|": "or", "xor": "xor", "xnor": "=", "->": "=>"}


class _Term(NamedTuple):
    """A part of a formula. The operands of ``in`` are values, and all others are earlier terms."""

    operator: str
    operands: tuple[int, ...] = ()
    variables: tuple[str, ...] = ()


def is_small(overlay: Overlay) -> bool:
    """Return whether a network is small enough for `violation_script`."""
    return overlay.n <= _MAX_BROKERS and overlay.colours * overlay.n**2 <= _MAX_HOPS


def violation_script(
    overlay: Overlay, names: SpecVocabulary, moves: Moves, rules: ForwardingRules, formula: Formula
) -> str:
    """Return a script that is satisfiable exactly if a formula of the path model is false."""
    unrolling = _Unrolling(overlay)
    unrolling.add(formula)
    topics = names.topics if any("topic" in term.variables for term in unrolling.terms) else ()
    counts = {"src": overlay.n, "dest": overlay.n, "colour": overlay.colours, "topic": len(topics) or 1}
    return template("smt/path_spec.smt2.j2").render(
        counts=counts,
        width=max(counts.values()).bit_length(),
        topics=topics,
        exempt=[each.conditions() for each in names.exempt],
        successors=_successors(moves),
        rules=rules,
        next_hops=_next_hops(overlay),
        terms=unrolling.terms,
    )


def _next_hops(overlay: Overlay) -> list[list[int]]:
    """Return each broker with its neighbours."""
    hops = [{broker} for broker in range(overlay.n)]
    for tail, head in zip(overlay.arc_tail.tolist(), overlay.arc_head.tolist(), strict=True):
        hops[tail].add(head)
    return [sorted(brokers) for brokers in hops]


def _successors(moves: Moves) -> list[dict[int, dict[tuple[int, ...], list[int]]]]:
    """Return, for each broker and next hop, the destinations that use the hop in each set of colours."""
    colours_of: dict[tuple[int, int, int], list[int]] = {}
    for dest in range(moves.n):
        for colour in range(moves.colours):
            for broker, hop in enumerate(moves.column(colour, dest).tolist()):
                colours_of.setdefault((broker, hop, dest), []).append(colour)
    successors: list[dict[int, dict[tuple[int, ...], list[int]]]] = [{} for _ in range(moves.n)]
    for (broker, hop, dest), colours in colours_of.items():
        successors[broker].setdefault(hop, {}).setdefault(tuple(colours), []).append(dest)
    return successors


class _Unrolling:
    """Converts a formula to a list of terms whose only temporal operator is ``next``."""

    def __init__(self, overlay: Overlay) -> None:
        self._overlay = overlay
        self.terms: list[_Term] = []

    def add(self, formula: Formula) -> int:
        """Append the terms of a formula, and return the number of the last."""
        match formula:
            # True is `src = src`, and false is `src` in the empty set.
            case TruthValue(value):
                return self._term("same", variables=("src", "src")) if value else self._term("in", variables=("src",))
            case VariableIn(variable, values):
                return self._term("in", *sorted(values), variables=(variable,))
            case Same(left, right):
                suffixes = {"src": "_broker", "dest": "_broker"} if "loc" in (left, right) else {}
                return self._term("same", variables=tuple(name + suffixes.get(name, "") for name in (left, right)))
            case BrokerUp(broker):
                (colours,) = (~self._overlay.failed_broker[:, broker]).nonzero()
                return self._term("in", *colours.tolist(), variables=("colour",))
            case Not(operand):
                return self._term("not", self.add(operand))
            case BooleanOperation(operator, first, second):
                return self._term(_CONNECTIVES[operator], self.add(first), self.add(second))
            case TemporalOperation(operator, operand, meanwhile):
                # The solver chooses one path, so the quantifiers `A` and `E` make no difference.
                return self._temporal(operator[-1], operand, meanwhile)
        raise AssertionError(formula)

    def _temporal(self, operator: str, operand: Formula, left: Formula | None) -> int:
        if operator == "X":
            return self._term("next", self.add(operand))
        if operator in ("F", "U"):
            return self._until(left or TRUE, operand)
        assert operator in ("G", "V")
        return self._term("not", self._until(Not(left) if left else TRUE, Not(operand)))

    def _until(self, meanwhile: Formula, goal: Formula) -> int:
        waits = self.add(meanwhile)
        reached = self.add(goal)
        for _ in range(self._overlay.n - 1):
            reached = self._term("or", reached, self._term("and", waits, self._term("next", reached)))
        return reached

    def _term(self, operator: str, *operands: int, variables: tuple[str, ...] = ()) -> int:
        self.terms.append(_Term(operator, operands, variables))
        return len(self.terms) - 1

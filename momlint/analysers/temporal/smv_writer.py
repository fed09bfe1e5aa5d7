"""Writes formulas in NuSMV syntax."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING

from momlint.analysers.temporal.formula import (
    BooleanOperation,
    BrokerUp,
    ClientAttached,
    Formula,
    Not,
    Same,
    SameTopic,
    TemporalOperation,
    TopicMatches,
    TopicOf,
    TruthValue,
    VariableIn,
)
from momlint.analysers.temporal.smv_constants import Constants, constants, one_of

if TYPE_CHECKING:
    from momlint.analysers.temporal.ends import FailoverClients
    from momlint.analysers.temporal.vocabulary import SpecVocabulary


def broker_instances(names: SpecVocabulary, symbols: Constants) -> tuple[str, ...]:
    """Return each broker's module instance name, such as ``broker1``."""
    return constants(
        [f"broker{broker}" for broker in symbols.brokers],
        "instance",
        {*symbols.brokers, *symbols.colours, *symbols.topics},
    )


def end_instances(ends: FailoverClients, symbols: Constants, topics: Sequence[str]) -> tuple[str, ...]:
    """Return each client's module instance name, such as ``publisher1``, avoiding the constants in `topics`."""
    called = [end.role + symbols.brokers[end.home] + end.further for end in ends.nodes]
    return constants(called, "instance", {*symbols.brokers, *topics})


class FormulaWriter:
    """A formula printer that uses the identifiers of one model. `filters` names the condition of each topic filter.

    `beside_loc` names the variables that stand for `src` and `dest` in a comparison with `loc`.
    """

    def __init__(
        self,
        symbols: Constants,
        brokers: Sequence[str],
        ends: FailoverClients | None = None,
        end_names: Sequence[str] = (),
        topics: Sequence[str] = (),
        filters: Mapping[str, str] | None = None,
        beside_loc: Mapping[str, str] | None = None,
    ) -> None:
        self.beside_loc = beside_loc or {}
        self.filters = filters or {}
        self.symbols = symbols
        self.brokers = brokers
        self.ends = ends
        self.end_names = end_names
        self.topics = topics

    def write(self, formula: Formula) -> str:
        """Return the formula as text, with brackets wherever precedence is not obvious."""
        match formula:
            case TruthValue(value):
                return "TRUE" if value else "FALSE"
            case VariableIn(variable, values):
                names = {"colour": self.symbols.colours, "topic": self.symbols.topics}.get(
                    variable, self.symbols.brokers
                )
                return one_of(variable, [names[number] for number in sorted(values)]) if values else "FALSE"
            case Same(left, right):
                renamed = self.beside_loc if "loc" in (left, right) else {}
                return f"{renamed.get(left, left)} = {renamed.get(right, right)}"
            case TopicMatches(text):
                return self.filters[text]
            case BrokerUp(broker):
                return f"{self.brokers[broker]}.state"
            case ClientAttached(end, broker):
                return f"{self._end(end)}_bro{self.symbols.brokers[broker]}"
            case TopicOf(end, topics):
                return one_of(f"{self._end(end)}_topic", [self.topics[number] for number in sorted(topics)])
            case SameTopic(first, second):
                return f"{self._end(first)}_topic = {self._end(second)}_topic"
            case Not(VariableIn(variable, values)) if len(values) == 1:
                return self.write(formula.operand).replace("=", "!=", 1)
            case Not(operand):
                return f"!{self._inside(operand)}"
            case BooleanOperation(operator, first_part, second_part):
                # `&` and `|` are associative, so a chain of one operator needs no brackets.
                chain = operator if operator in ("&", "|") else None
                return f"{self._inside(first_part, chain)} {operator} {self._inside(second_part, chain)}"
            case TemporalOperation(operator, operand, None):
                return f"{operator} {self._inside(operand)}"
            case TemporalOperation("EU" | "AU" as operator, operand, start) if start is not None:
                return f"{operator[0]} [{self.write(start)} U {self.write(operand)}]"
            case TemporalOperation(operator, operand, start) if start is not None:
                return f"{self._inside(start)} {operator} {self._inside(operand)}"
        raise AssertionError(formula)

    def _inside(self, formula: Formula, chain: str | None = None) -> str:
        text = self.write(formula)
        is_name = isinstance(formula, TruthValue | BrokerUp | ClientAttached | TopicMatches)
        if is_name or (isinstance(formula, Not) and text.startswith("!")):
            return text
        return text if isinstance(formula, BooleanOperation) and formula.operator == chain else f"({text})"

    def _end(self, number: int) -> str:
        assert self.ends is not None
        return f"{self.end_names[number]}.{self.ends.nodes[number].role[:3]}"

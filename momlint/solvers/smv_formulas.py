"""Writes formulas in NuSMV syntax, with legal constants. Brokers, colours and topics keep their names if they can."""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

from momlint.model.formulas.syntax import (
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

if TYPE_CHECKING:
    from momlint.model.formulas.vocabulary import FailoverClients, SpecVocabulary


_IDENTIFIER = re.compile(r"[A-Za-z_][A-Za-z0-9_$#-]*")
_NUMBER = re.compile(r"0|[1-9][0-9]{0,8}")

#: The reserved words of NuSMV 2.5 and 2.6, nuXmv 2 and PSL, and the identifiers that the models use.
_RESERVED = frozenset(
    re.findall(
        r"\S+",
        """
        MODULE DEFINE MDEFINE CONSTANTS VAR IVAR FROZENVAR INIT TRANS INVAR SPEC CTLSPEC LTLSPEC PSLSPEC COMPUTE NAME
        INVARSPEC FAIRNESS JUSTICE COMPASSION ISA ASSIGN CONSTRAINT SIMPWFF CTLWFF LTLWFF PSLWFF COMPWFF IN MIN MAX
        MIRROR PRED PREDICATES FUN ITYPE VALID GAME PLAYER_1 PLAYER_2 REACHTARGET AVOIDTARGET REACHDEADLOCK
        AVOIDDEADLOCK BUCHIGAME LTLGAME GENREACTIVITY PARSYNTH CONST READ WRITE CONSTARRAY URGENT process array of
        boolean integer real word word1 bool signed unsigned extend resize sizeof uwconst swconst clock time EX AX EF
        AF EG AG E F O G H X Y Z A U S V T BU EBF ABF EBG ABG W case esac mod next init union in xor xnor self TRUE
        FALSE count abs max min toint floor typeof noncontinuous pi exp sin cos tan ln pow asin acos atan to_int
        assert always never until until_ before before_ abort forall eventually next_a next_e next_event next_event_a
        next_event_e sequence property endpoint within whilenot assume restrict cover vunit vmode vprop default
        inherit main src dest loc colour topic failed needed broker publisher subscriber state
        src_broker dest_broker src_hub dest_hub has_topic
        """,
    )
)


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


def constants(names: Sequence[str], prefix: str, taken: Iterable[str] = (), *, numbers: bool = True) -> tuple[str, ...]:
    """Return a distinct legal constant for each name, avoiding those in `taken`.

    An illegal name becomes ``prefix_`` plus its legal characters, with a number appended on a clash.
    """
    used = {name for name in names if _legal(name, numbers=numbers)} | set(taken)
    result: list[str] = []
    for name in names:
        if _legal(name, numbers=numbers) and name not in taken:
            result.append(name)
            continue
        stem = f"{prefix}_{re.sub(r'[^A-Za-z0-9]+', '_', name).strip('_') or 'x'}"
        constant, number = stem, 2
        while constant in used:
            constant, number = f"{stem}_{number}", number + 1
        used.add(constant)
        result.append(constant)
    return tuple(result)


def _legal(name: str, *, numbers: bool) -> bool:
    if _NUMBER.fullmatch(name):
        return numbers
    # A trailing or doubled dash is legal but looks like the start of a comment.
    return bool(_IDENTIFIER.fullmatch(name)) and name not in _RESERVED and "--" not in name and not name.endswith("-")


def comment(text: str) -> str:
    """Make text safe for a comment by removing line breaks and unprintable characters."""
    return "".join(
        character if character.isprintable() else "\N{REPLACEMENT CHARACTER}" for character in " ".join(text.split())
    )


@dataclass(frozen=True, slots=True)
class Constants:
    """The NuSMV constants of a model's brokers, colours and topics, indexed by id."""

    brokers: tuple[str, ...]
    colours: tuple[str, ...]
    topics: tuple[str, ...]

    @classmethod
    def of(cls, names: SpecVocabulary, colours: int = 1) -> Constants:
        """Build the constants for `names`. `colours` is the number to generate if the topology declares none."""
        return cls(
            constants(names.brokers, "broker"),
            constants(names.colours or tuple(str(number + 1) for number in range(colours)), "colour"),
            constants([topic.name for topic in names.topics], "topic"),
        )

    def legend(self, names: SpecVocabulary) -> list[tuple[str, str]]:
        """Return (constant, original name) for each name that had to change."""
        pairs = [
            *((constant, name, "broker") for constant, name in zip(self.brokers, names.brokers, strict=True)),
            *((constant, name, "colour") for constant, name in zip(self.colours, names.colours, strict=False)),
            *((constant, topic.name, "topic") for constant, topic in zip(self.topics, names.topics, strict=True)),
        ]
        return [(constant, f"{kind} {comment(name)}") for constant, name, kind in pairs if constant != name]


def one_of(variable: str, values: Sequence[str]) -> str:
    """Return the condition ``variable = v`` or ``variable in {v, …}``."""
    return f"{variable} = {values[0]}" if len(values) == 1 else f"{variable} in {{{', '.join(values)}}}"

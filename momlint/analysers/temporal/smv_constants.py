"""Maps broker, colour and topic names to legal NuSMV constants, keeping each name where possible."""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from momlint.analysers.temporal.vocabulary import SpecVocabulary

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

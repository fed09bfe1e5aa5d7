"""Renders proof obligations as SMT-LIB text. jinja2 is imported on first use."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from momlint.base.rendering import template

Bits = NDArray[np.bool_]


class NamedObligation(NamedTuple):
    """A condition that the solver must rule out: a named Boolean that implies one of several conjunctions."""

    name: str
    #: The error message if the condition can hold.
    what: str
    #: The conjunctions, each as a tuple of solver symbols.
    ways: tuple[tuple[str, ...], ...]


class StateSets:
    """The sets of broker or client states in a solver script, with equivalent states merged into classes.

    `classes` is the number of classes. `members` lists the classes in each set.
    """

    def __init__(self) -> None:
        self.number: dict[bytes, int] = {}
        self.members: list[list[int]] = []
        self.classes = 1

    def classify(self, sets: Iterable[Bits]) -> None:
        """Number the sets of states, and merge the states that belong to exactly the same sets."""
        distinct_sets: list[Bits] = []
        for states in sets:
            if self.number.setdefault(states.tobytes(), len(distinct_sets)) == len(distinct_sets):
                distinct_sets.append(states)
        kinds: dict[bytes, int] = {}
        columns = np.array(distinct_sets, bool).T if distinct_sets else np.zeros((1, 0), bool)
        label = [kinds.setdefault(np.packbits(column).tobytes(), len(kinds)) for column in columns]
        self.classes = max(1, len(kinds))
        self.members = [sorted({label[int(state)] for state in np.flatnonzero(states)}) for states in distinct_sets]

    @property
    def width(self) -> int:
        """Return the number of bits needed to number the groups of equivalent states."""
        return (self.classes - 1).bit_length()

    def is_everything(self, number: int) -> bool:
        """Return whether a set contains every state."""
        return len(self.members[number]) == self.classes


class InvariantScript:
    """The data for a solver script that checks an invariant for a fixed number of clients.

    `excluded` holds the conjunctions that the invariant forbids.
    """

    def __init__(self, clients: int) -> None:
        self.clients = clients
        self.worlds = StateSets()
        self.states = StateSets()
        self.excluded: list[tuple[str, ...]] = []
        self.obligations: list[NamedObligation] = []
        #: The name of each set in use, keyed by (client or -1 for the global state, set number).
        self.used: dict[tuple[int, int], str] = {}

    def literals(self, world: Bits, clients: Sequence[Bits]) -> tuple[str, ...]:
        """Return the solver symbols that constrain the broker and client states, omitting those that allow all."""
        literals = []
        number = self.worlds.number[world.tobytes()]
        if not self.worlds.is_everything(number):
            literals.append(self.used.setdefault((-1, number), f"w{number}"))
        for client, states in enumerate(clients):
            number = self.states.number[states.tobytes()]
            if not self.states.is_everything(number):
                literals.append(self.used.setdefault((client, number), f"c{client}s{number}"))
        return tuple(literals)

    def oblige(self, name: str, what: str, ways: Sequence[tuple[str, ...]]) -> None:
        """Add a condition that the solver must rule out, given as alternative conjunctions."""
        self.obligations.append(NamedObligation(name, what, tuple(dict.fromkeys(ways))))

    # -- for the template

    @property
    def variables(self) -> list[tuple[str, str, StateSets]]:
        """Describe the solver variables that encode the state of the broker and of each client.

        Each item holds the name prefix for bits, the name prefix for classes, and the state sets.
        """
        return [
            ("g", "gs", self.worlds),
            *((f"l{client}b", f"l{client}s", self.states) for client in range(self.clients)),
        ]

    @property
    def named_sets(self) -> list[tuple[str, list[str]]]:
        """Return the name of each set of states in the script, with the groups of equivalent states in it."""
        named = []
        for (client, number), name in self.used.items():
            sets, prefix = (self.worlds, "gs") if client < 0 else (self.states, f"l{client}s")
            named.append((name, [f"{prefix}{member}" for member in sets.members[number]]))
        return named


def number_of(prefix: str, number: int, width: int) -> str:
    """Encode a number as a term over bits, such as ``(and g0 (not g1))``."""
    bits = [f"{prefix}{bit}" if number >> bit & 1 else f"(not {prefix}{bit})" for bit in range(width)]
    return term("and", bits)


def term(word: str, terms: Sequence[str]) -> str:
    """Combine any number of terms with ``and`` or ``or``."""
    if not terms:
        return "true" if word == "and" else "false"
    return terms[0] if len(terms) == 1 else f"({word} {' '.join(terms)})"


def render(script: InvariantScript) -> str:
    """Render a script as SMT-LIB text."""
    return template("smt/clients.smt2.j2").render(s=script, number_of=number_of, term=term)

"""Defines the results of checking a specification."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TypeAlias


@dataclass(frozen=True, slots=True)
class SpecTrace:
    """A counterexample: a sequence of states, each mapping the relevant variables to names.

    `loop` is the index of the state that follows the last one, or None for a finite trace. A false existential
    specification (``EF …``) has a single-state trace.

    In the path model, `colour` (None without colours), `source` and `dest` are ids, and `walk` lists the brokers
    visited. A loop of several brokers repeats its first broker, as in ``(1, 3, 1)``. In the failover model these fields
    are None or empty.

    A path `is_alternative` if it comes from a failover, an uplink or a tie. `uplinks` describes those that the edges
    have chosen. With `needs_tie`, the formula holds if ties are broken in the order of the brokers.
    """

    states: tuple[Mapping[str, str], ...]
    loop: int | None = None
    colour: int | None = None
    source: int | None = None
    dest: int | None = None
    topic: int | None = None
    walk: tuple[int, ...] = ()
    is_alternative: bool = False
    needs_tie: bool = False
    uplinks: str = ""

    def lines(self) -> list[str]:
        """Format the trace: the first state in full, then the changes in each state, then the loop if there is one."""
        lines: list[str] = []
        before: Mapping[str, str] = {}
        for number, state in enumerate(self.states, 1):
            changes = [f"{name} = {value}" for name, value in state.items() if before.get(name) != value]
            lines.append(f"{number}: {', '.join(changes) or 'unchanged'}")
            before = state
        if self.loop is not None:
            last = len(self.states) - 1
            lines.append(f"repeats from state {self.loop + 1}" if self.loop < last else "stays in this state")
        return lines


@dataclass(frozen=True, slots=True)
class SpecTrue:
    """The specification holds in every initial state."""


@dataclass(frozen=True, slots=True)
class SpecFalse:
    """The specification is false.

    `trace` starts at the first failing initial state, ordered by colour, source, destination and topic.
    """

    trace: SpecTrace


@dataclass(frozen=True, slots=True)
class SpecError:
    """The specification is invalid. `start` and `end` (exclusive) are character offsets."""

    message: str
    start: int
    end: int


@dataclass(frozen=True, slots=True)
class SpecUndecided:
    """The specification is undecided, which never counts as a pass. `reason` is a clause shown to the user."""

    reason: str


SpecResult: TypeAlias = SpecTrue | SpecFalse | SpecError | SpecUndecided

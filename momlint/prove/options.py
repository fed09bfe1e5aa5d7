from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Literal, NamedTuple, TypeAlias

if TYPE_CHECKING:
    from momlint.findings.shown_faults import ShownFaults


EngineChoice: TypeAlias = Literal["auto", "graph", "smt", "nusmv"]


class Acceptance(NamedTuple):
    """The files and `lines` at which a comment suppresses some rules, and the faults of theirs in the baseline."""

    lines: frozenset[tuple[str, int]] = frozenset()
    recorded: Sequence[ShownFaults] = ()

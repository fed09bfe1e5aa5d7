"""Define the query about the computed paths to some destinations, which workers answer in blocks."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.analysers.routed.overlay.excerpt import LoopSummary

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.temporal.formula import Formula
    from momlint.analysers.temporal.vocabulary import SpecVocabulary


class InitialState(NamedTuple):
    """A failing initial state. The field order determines which one is reported."""

    colour: int
    source: int
    dest: int
    topic: int


class DestinationQuery(NamedTuple):
    """What each block checks on a partial `overlay`, for the ascending `dests`. A block may take `seconds`.

    It scans the first `loop_colours` colours for transient loops.
    """

    overlay: Overlay
    dests: Sequence[int]
    loop_colours: int
    names: SpecVocabulary
    formulas: Sequence[Formula]
    seconds: float


class DestinationReport(NamedTuple):
    """The transient loops, and the first initial state in which each formula is false, if there is one."""

    loops: LoopSummary
    failing: Sequence[InitialState | None]

    @classmethod
    def joined(cls, parts: Sequence[DestinationReport]) -> DestinationReport:
        """Merge the reports of one or more blocks."""
        failing = []
        for states in zip(*(part.failing for part in parts), strict=True):
            failing.append(min(filter(None, states), default=None))
        return cls(LoopSummary.joined([part.loops for part in parts]), failing)

"""Define the engine interface and result types for fault-tolerance queries."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple, Protocol, TypeAlias

from momlint.analysers.routed.questions.question import QueryUndecided

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Tolerate


@dataclass(frozen=True, slots=True)
class Cut:
    """A single point of failure, with the number of required pairs that it disconnects and the first such pair."""

    element: int
    pairs: int
    source: int
    dest: int


#: All single points of failure, sorted by element.
Survey: TypeAlias = tuple[Cut, ...]


@dataclass(frozen=True, slots=True)
class Smallest:
    """A smallest tolerated set of elements whose failure disconnects a required broker pair, ascending.

    Among sets of equal size, it is the first that `Elements.failures` yields.
    """

    failed: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class Tolerated:
    """The result that no tolerated failure disconnects a required broker pair."""


CutAnswer: TypeAlias = Smallest | Tolerated | QueryUndecided


@dataclass(frozen=True, slots=True)
class CutSearch:
    """The arguments of `FailureEngine.smallest`."""

    overlay: Overlay
    elements: Elements
    promise: Tolerate
    at_least: int

    def overlay_of(self, pairs: NDArray[np.integer]) -> Overlay:
        """Return the overlay with only the required pairs at some ascending positions."""
        overlay = self.overlay
        return replace(overlay, pair_source=overlay.pair_source[pairs], pair_dest=overlay.pair_dest[pairs])

    def first(self, answers: Sequence[CutAnswer]) -> CutAnswer:
        """Merge the answers for some sets of pairs into the answer for all those pairs."""
        for answer in answers:
            if isinstance(answer, QueryUndecided):
                return answer
        cuts = {answer for answer in answers if isinstance(answer, Smallest)}
        return min(cuts, key=lambda cut: self.elements.rank(self.promise, cut.failed)) if cuts else Tolerated()


class Branch(NamedTuple):
    """One branch of a search: the first disconnecting failure in it, or an empty tuple, and the work that it took."""

    position: int
    failed: tuple[int, ...]
    work: int = 0


class BranchSearch(Protocol):
    """A search for combined failures whose branches workers can search in advance."""

    @property
    def branches(self) -> int:
        """Return the number of branches."""
        ...

    def search(self, overlay: Overlay, positions: range) -> list[Branch]:
        """Search some branches. Omit those that the whole search is unlikely to reach."""
        ...


class FailureEngine(Protocol):
    """An engine that finds the failures that disconnect required broker pairs.

    A pair counts only if it is connected in normal operation and both its endpoints stay up. In `smallest`, it does
    not count if the failure cuts off an end that the promise lists as unprotected.
    """

    name: str

    def for_part(self, seconds: float | None = None) -> FailureEngine:
        """Return an engine that distributes nothing, for one part of a query that may take `seconds`."""
        ...

    def survey(self, overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey | QueryUndecided:
        """Return the single points of failure among the given links, brokers and groups, which must be sorted."""
        ...

    def smallest(
        self, overlay: Overlay, elements: Elements, promise: Tolerate, at_least: int
    ) -> Smallest | Tolerated | QueryUndecided:
        """Return the smallest tolerated disconnecting failure, given that it has `at_least` elements or more."""
        ...

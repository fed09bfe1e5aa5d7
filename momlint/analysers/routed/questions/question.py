"""Define the engine interface and result types for delivery and connectivity queries."""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, Literal, Protocol, TypeAlias

if TYPE_CHECKING:
    import numpy as np
    from numpy.typing import NDArray

    from momlint.analysers.routed.overlay.form import Overlay

#: ``arrive``: the routes deliver the message. ``arrive-within``: they deliver it in at most `RoutingQuery.bound` hops.
#: ``connected``: a path over live links exists, regardless of the routes.
Kind: TypeAlias = Literal["arrive", "arrive-within", "connected"]


@dataclass(frozen=True, slots=True, eq=False)
class RoutingQuery:
    """A query whether a property holds for all the given broker pairs in all the given colours.

    `sources` and `dests` (int32[P]) are distinct pairs, and `colours` (int32[K]) are distinct colours. The property
    holds trivially if the source is the destination or if either has failed. `bound` is the hop limit for
    ``arrive-within``.
    """

    kind: Kind
    sources: NDArray[np.int32]
    dests: NDArray[np.int32]
    colours: NDArray[np.int32]
    bound: int | None = None


@dataclass(frozen=True, slots=True)
class QueryProved:
    """The result that the property holds for every queried pair and colour."""


@dataclass(frozen=True, slots=True, eq=False)
class Refuted:
    """The result that the property fails, with all failed deliveries in `failing`.

    Each delivery is encoded as ``(colour * n + dest) * n + source``, in a sorted int64 array.
    """

    failing: NDArray[np.int64]


@dataclass(frozen=True, slots=True)
class QueryUndecided:
    """The result that the engine gave up, which never counts as a pass. `reason` is a clause shown to the user."""

    reason: str
    #: What the user can do, if more time would not help.
    advice: str | None = None


Verdict: TypeAlias = QueryProved | Refuted | QueryUndecided


class Engine(Protocol):
    """An engine that decides queries on an overlay. Faults in the topology never make it raise."""

    name: str

    def decide(self, overlay: Overlay, question: RoutingQuery) -> Verdict:
        """Decide the query. A `Refuted` result lists every failing pair."""
        ...

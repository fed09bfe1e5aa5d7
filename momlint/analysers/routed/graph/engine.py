"""Answer delivery and connectivity queries by following next hops and searching the graph."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

import numpy as np
from numpy.typing import NDArray

from momlint.analysers.routed.graph import cutsets
from momlint.analysers.routed.graph.arrivals import failing_walks
from momlint.analysers.routed.overlay.arcs import separated
from momlint.analysers.routed.overlay.form import Overlay
from momlint.analysers.routed.questions.question import QueryProved, QueryUndecided, Refuted, RoutingQuery, Verdict

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.analysers.routed.questions.failures import Survey


class GraphEngine:
    """An exact engine based on graph search.

    ``arrive`` and ``arrive-within`` cost time in the number of base entries and deltas, not in colours ×
    brokers².
    """

    name = "graph"

    def decide(self, overlay: Overlay, question: RoutingQuery) -> Verdict:
        """Decide the query. Raise ValueError for ``arrive-within`` without a bound."""
        if question.kind == "connected":
            failing = _unconnected_pairs(overlay, question)
        elif question.kind == "arrive":
            # A delivered message visits each broker at most once.
            failing = failing_walks(overlay, question, max(overlay.n - 1, 0))
        elif question.bound is None:
            raise ValueError("arrive-within needs a bound")
        else:
            failing = failing_walks(overlay, question, question.bound)
        return Refuted(failing) if failing.size else QueryProved()

    def survey(self, overlay: Overlay, elements: Elements, asked: Sequence[int]) -> Survey | QueryUndecided:
        """Return the single points of failure among the given links, brokers and groups."""
        return cutsets.survey(overlay, elements, asked)


def _unconnected_pairs(overlay: Overlay, question: RoutingQuery) -> NDArray[np.int64]:
    asked = question.sources != question.dests
    sources, dests = question.sources[asked], question.dests[asked]
    failing = []
    for colour, apart in separated(overlay, question.colours, sources, dests):
        failed = overlay.failed_broker[colour]
        positions = np.flatnonzero(apart & ~failed[sources] & ~failed[dests])
        failing.append(overlay.keys.pack(colour, dests[positions], sources[positions]))
    return np.sort(np.concatenate(failing)) if failing else np.zeros(0, np.int64)

"""Apply the service levels of the topics to many routes at once. A route is a packed pair of home brokers."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.needs import Needs

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.answers import Scenario
    from momlint.model.topology.resolved import Topology


class LevelRoutes:
    """Some `routes` that the topics of a topology require."""

    def __init__(self, topology: Topology, routes: NDArray[np.int64]) -> None:
        self._topology, self._routes = topology, routes
        self._masks: dict[tuple[frozenset[str | None], bool], NDArray[np.bool_]] = {}

    def exempt(self, scenario: Scenario, is_cut_off: NDArray[np.bool_]) -> NDArray[np.bool_]:
        """Mark the routes that need not deliver. `is_cut_off` marks those that ``unprotected`` exempts."""
        if not scenario.intolerant:
            return is_cut_off
        if scenario.is_written:
            return is_cut_off & ~self._needed(scenario.intolerant, by_others=False)
        return is_cut_off | ~self._needed(scenario.intolerant, by_others=True)

    def _needed(self, keys: frozenset[str | None], *, by_others: bool) -> NDArray[np.bool_]:
        """Mark the routes of the topics with some keys, or those of all other topics."""
        if (keys, by_others) not in self._masks:
            count = len(self._topology.brokers)
            topics = [topic for topic in self._topology.topics if (topic.name in keys) != by_others]
            self._masks[keys, by_others] = np.isin(self._routes, Needs.of(count, topics, range(count)).pairs)
        return self._masks[keys, by_others]

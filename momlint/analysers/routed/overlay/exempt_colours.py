"""List the colours in which a route need not deliver."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.overlay.level_routes import LevelRoutes
from momlint.analysers.routed.overlay.unprotected import unprotected_cuts
from momlint.model.topology.takeover import ROLES, targets_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from momlint.analysers.answers import Scenario
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topology


class ExemptColours(NamedTuple):
    """The colours in which a route need not deliver.

    `unserved` holds those in which the publishers, and then the subscribers, of each broker have no working broker.
    `cut_off` holds those in which ``failures.unprotected`` or its service level exempts a pair of homes.
    """

    unserved: tuple[Sequence[Sequence[int]], Sequence[Sequence[int]]]
    cut_off: Mapping[tuple[int, int], Sequence[int]]

    @classmethod
    def of_failed_ends(cls, overlay: Overlay) -> ExemptColours:
        """Return the exemptions of a topology without ``takeover`` and ``unprotected``."""
        down = [np.flatnonzero(failed).tolist() for failed in overlay.failed_broker.T]
        return cls((down, down), {})

    @classmethod
    def of_topology(cls, topology: Topology, overlay: Overlay, scenarios: Sequence[Scenario] = ()) -> ExemptColours:
        """Return the exemptions of the overlay's required pairs. Service levels need the `scenarios` of its colours."""
        unserved: dict[str, list[list[int]]] = {role: [] for role in ROLES}
        for role in ROLES:
            for home in range(overlay.n):
                servers = [home, *targets_of(topology.takeover, home, role)]
                unserved[role].append(np.flatnonzero(overlay.failed_broker[:, servers].all(axis=1)).tolist())
        routes = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
        cut_off: dict[tuple[int, int], list[int]] = {}
        levels = LevelRoutes(topology, routes)
        for colour in range(overlay.colours):
            is_exempt = unprotected_cuts(topology, overlay, colour, routes).exempt
            if scenarios:
                is_exempt = levels.exempt(scenarios[colour], is_exempt)
            for route in routes[is_exempt].tolist():
                cut_off.setdefault(overlay.keys.split_pair(route), []).append(colour)
        return cls((unserved["publishers"], unserved["subscribers"]), cut_off)

    def of(self, source: int, dest: int) -> tuple[int, ...]:
        """Return the exempt colours of one route, ascending."""
        return tuple(
            sorted({*self.unserved[0][source], *self.unserved[1][dest], *self.cut_off.get((source, dest), ())})
        )

    def by_end(self) -> Iterator[tuple[str, int, Sequence[int]]]:
        """Yield ``src`` or ``dest`` with each broker whose clients are unserved in some colours."""
        for variable, colours_of in zip(("src", "dest"), self.unserved, strict=True):
            yield from ((variable, broker, colours) for broker, colours in enumerate(colours_of) if colours)

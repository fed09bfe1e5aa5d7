"""Keeps a loop that the user has accepted from hiding others.

Loops that share a connection get one finding, and later searches skip that connection. Suppose that ``debug/#`` and
``orders/#`` both loop over ``b → c``, and that a comment suppresses the finding about ``debug/#``. Nobody has accepted
the second loop, so the first must leave their group, and must not end the search of ``b → c``.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import TYPE_CHECKING, NamedTuple

from momlint.findings import Place, Span
from momlint.findings.routes import TopicRoutes

if TYPE_CHECKING:
    from momlint.analysers.bridged.model.form import BridgedNetwork
    from momlint.analysers.interface import Acceptance
    from momlint.findings.shown_faults import ShownFaults
    from momlint.model.topology.load import LoadedTopology


class AcceptedLoops(NamedTuple):
    """The filters at which a comment suppresses loops, and the loops in the baseline."""

    places: frozenset[Place] = frozenset()
    recorded: Sequence[ShownFaults] = ()
    #: Where each filter is written, if there is a comment. Both directions of a filter have the same location.
    locations: Mapping[Place, tuple[str, Span]] = {}

    def written(self, places: Iterable[Place]) -> set[Place | tuple[str, Span]]:
        """Return the file and span of each filter. One that exists only in a failure scenario keeps its `Place`."""
        return {self.locations.get(place, place) for place in places}

    def is_recorded(self, faults: Sequence[TopicRoutes]) -> bool:
        """Return whether the baseline has all the topics and hops of a loop."""
        from momlint.findings.shown_faults import of_routes

        shown = of_routes(faults)
        return any(shown.first_beyond(accepted) is None for accepted in self.recorded)


def accepted_loops(loaded: LoadedTopology, net: BridgedNetwork, acceptance: Acceptance) -> AcceptedLoops:
    """Return what the user has accepted of the loops of one topology."""
    if not acceptance.lines:
        return AcceptedLoops(frozenset(), acceptance.recorded)
    places = set()
    locations = {}
    for arc in net.arcs:
        for entry in arc.entries:
            located = loaded.locate(entry.place)
            locations[entry.place] = located[:2]
            for file, span, _ in (located, loaded.locate_entry(entry.place)):
                if (file, span.start.line) in acceptance.lines:
                    places.add(entry.place)
    return AcceptedLoops(frozenset(places), acceptance.recorded, locations)

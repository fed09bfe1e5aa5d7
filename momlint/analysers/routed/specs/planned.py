"""Exempt the same messages from a specification in a planned colour as in its tolerated failure.

Those are the messages with an end that no working broker serves, and those whose route ``unprotected`` lets it cut.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.unprotected import unprotected_cuts
from momlint.analysers.temporal.vocabulary import ExemptMessages, SpecVocabulary
from momlint.model.topology.takeover import ROLES, targets_of

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.model.topology.resolved import Topology


def with_planned_exemptions(names: SpecVocabulary, topology: Topology, overlay: Overlay) -> SpecVocabulary:
    """Add the exempt messages to the names of a topology. The overlay starts with its colours."""
    if topology.planned is None or topology.recovery_rows is None or not topology.specs:
        return names
    planned = [number for number, colour in enumerate(topology.colours) if colour.name in topology.planned.scenarios]
    return replace(names, exempt=(*_unserved(topology, overlay, planned), *_cut_off(topology, overlay, planned)))


def _unserved(topology: Topology, overlay: Overlay, planned: list[int]) -> Iterator[ExemptMessages]:
    down = overlay.failed_broker[planned]
    for home in np.flatnonzero(down.any(axis=0)).tolist():
        for role in ROLES:
            is_unserved = down[:, [home, *targets_of(topology.takeover, home, role)]].all(axis=1)
            if colours := frozenset(np.array(planned)[is_unserved].tolist()):
                ends = frozenset([home])
                yield ExemptMessages(colours, *((ends, None) if role == "publishers" else (None, ends)))


def _cut_off(topology: Topology, overlay: Overlay, planned: list[int]) -> Iterator[ExemptMessages]:
    if not topology.unprotected:
        return
    routes = np.arange(overlay.keys.cells)
    for colour in planned:
        is_exempt = unprotected_cuts(topology, overlay, colour, routes).exempt.reshape(overlay.n, overlay.n)
        sources_of: dict[bytes, list[int]] = defaultdict(list)
        for source in np.flatnonzero(is_exempt.any(axis=1)).tolist():
            sources_of[is_exempt[source].tobytes()].append(source)
        for sources in sources_of.values():
            dests = np.flatnonzero(is_exempt[sources[0]]).tolist()
            yield ExemptMessages(frozenset([colour]), frozenset(sources), frozenset(dests))

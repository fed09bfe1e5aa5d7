"""Prepares the next hops that the specifications read, extends a proof to the tolerated failures, and replays traces.

``AG loc != b`` may hold in every declared colour, and still fail if a tolerated failure diverts a message through b.
`first_violation` finds that failure.
"""

from __future__ import annotations

from itertools import islice
from typing import TYPE_CHECKING

from momlint.base.clock import limited
from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, phrase
from momlint.model.formulas.reading import title
from momlint.model.formulas.syntax import TRUE
from momlint.model.formulas.systems import SpecTrue
from momlint.model.routed.tables import Moves, moves, only_entries
from momlint.model.topology.uplinks import has_client_edges
from momlint.prove.options import WIDER_SEARCH_SHARE
from momlint.prove.routed.confirm import QUESTION_SECONDS
from momlint.prove.routed.next_hops.routing import walk, with_routes
from momlint.prove.temporal import formula_when_tolerated
from momlint.solvers.sessions import GaveUp

if TYPE_CHECKING:
    from momlint.model.formulas.systems import SpecTrace
    from momlint.model.formulas.vocabulary import SpecVocabulary
    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology.resolved import Spec
    from momlint.prove.routed.context import SearchContext
    from momlint.prove.routed.specifications.tolerated import ToleratedViolation
    from momlint.prove.routed.uplinks.walks import WalkSearch


def with_routes_read(context: SearchContext, names: SpecVocabulary) -> tuple[Overlay, set[int] | None]:
    """Add the next hops that the specifications need. Also return the destinations to check, or None for all."""
    overlay = context.spec_overlay
    if overlay.routed is None:
        return overlay, None
    from momlint.prove.routed.destinations import destinations_of, path_formulas
    from momlint.prove.routed.specifications.tolerated import without_twins
    from momlint.solvers.routed.specifications import is_small

    # The solver confirms the specifications of a small network, and needs all next hops for that.
    if not is_small(overlay) and (report := context.by_destination) is not None:
        failing = {state.dest for state in report.failing if state is not None}
        return with_routes(overlay, sorted(failing)), failing
    formulas = path_formulas(names, context.topology.specs)
    read = destinations_of(names, formulas)
    checked = without_twins(context.topology, overlay, names, formulas, read)
    dests = read if is_small(overlay) else checked
    if len(dests) < overlay.n:
        routed = with_routes(overlay, dests)
    else:
        routed = context.complete_overlay if overlay is context.declared_overlay else with_routes(overlay)
    return routed, set(checked) if len(checked) < len(read) else None


def moves_of(context: SearchContext, overlay: Overlay) -> Moves:
    """Return the moves of an overlay for the specifications. `WalkSearch` follows the messages of client edges."""
    return moves(_between_hubs(overlay) if has_client_edges(context.topology) and overlay.routed is None else overlay)


def _between_hubs(overlay: Overlay) -> Overlay:
    """Drop the entries of and for the edges. `WalkSearch` follows their messages over each uplink."""
    assert overlay.transit is not None
    return only_entries(overlay, overlay.transit[:, None] & overlay.transit)


def first_violation(context: SearchContext, walks: WalkSearch, spec: Spec) -> list[ToleratedViolation] | None:
    """Return at most one violation in a tolerated failure, or None if the search exceeds its limit."""
    formula = formula_when_tolerated(context.topology, context.spec_names, spec)
    if formula == TRUE:
        return []
    from momlint.prove.routed.specifications.tolerated import ToleratedSearch

    violations = ToleratedSearch(walks, context.spec_names, formula).violations()
    try:
        return limited((context.ask.timeout or QUESTION_SECONDS) * WIDER_SEARCH_SHARE, lambda: [*islice(violations, 1)])
    except GaveUp:
        return None


def always_holds(context: SearchContext, walks: WalkSearch, spec: Spec) -> bool:
    """Return whether a formula that the file does not have is known to hold in every state."""
    from momlint.prove.routed.destinations import destinations_of, path_formulas
    from momlint.prove.routed.specifications.checking import decide_spec

    names = context.spec_names
    overlay = with_routes(context.spec_overlay, destinations_of(names, path_formulas(names, [spec])))
    result = decide_spec(overlay, names, spec.text, spec.logic, moves=moves_of(context, overlay), walks=walks)
    return isinstance(result, SpecTrue) and first_violation(context, walks, spec) == []


def replay_trace(context: SearchContext, spec: Spec, trace: SpecTrace) -> None:
    """Replay the trace on the routing model, and raise `ReplayError` if the message takes a different path."""
    assert trace.source is not None
    assert trace.dest is not None
    brokers = walk(context.spec_overlay, trace.colour or 0, trace.source, trace.dest).brokers
    # The replay lists a broker twice if it routes to itself, but the trace lists it once.
    if len(brokers) > 1 and brokers[-1] == brokers[-2]:
        brokers = brokers[:-1]
    is_complete = trace.loop is not None
    if trace.walk != (brokers if is_complete else brokers[: len(trace.walk)]):
        raise ReplayError(
            phrase(
                "spec-trace-not-replayed",
                title=title(spec),
                trace=arrow(context.names(trace.walk)),
                walk=arrow(context.names(brokers)),
            )
        )

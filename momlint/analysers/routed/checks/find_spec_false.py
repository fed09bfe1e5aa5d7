"""MOM701: report temporal specifications that do not hold."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.overlay.entries_used import only_entries
from momlint.analysers.routed.overlay.following import walk
from momlint.analysers.routed.overlay.routing import with_routes
from momlint.analysers.routed.walk_ends import served_ends
from momlint.analysers.temporal.reading import can_check, title
from momlint.base.errors import ReplayError
from momlint.base.phrasing import arrow, phrase
from momlint.findings import Draft, RelatedDraft, Witness
from momlint.model.topology.uplinks import has_client_edges

if TYPE_CHECKING:
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.temporal.result import SpecTrace
    from momlint.analysers.temporal.vocabulary import SpecVocabulary
    from momlint.model.topology.resolved import Spec

#: The help spells out the conditions for this many colours.
_MAX_CONDITIONS = 4


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per false specification, located at its formula and with a counterexample trace."""
    topology = context.topology
    if not topology.specs or not can_check(topology):
        return
    from momlint.analysers.routed.overlay.moves import moves
    from momlint.analysers.routed.uplinks.walks import WalkSearch
    from momlint.analysers.temporal.result import SpecFalse

    names = context.spec_names
    overlay, dests = _with_routes_read(context, names)
    steps = moves(_between_hubs(overlay) if has_client_edges(topology) and overlay.routed is None else overlay)
    walks = WalkSearch(topology, overlay, context.all_colours[: overlay.colours])
    for spec in topology.specs:
        subject = phrase("whether-holds", title=title(spec))
        result = context.ask.specification(overlay, names, spec, subject, steps, walks, dests)
        if isinstance(result, SpecFalse):
            trace = result.trace
            yield _message_finding(context, spec, trace) if trace.walk else _failover_finding(spec, trace)


def _between_hubs(overlay: Overlay) -> Overlay:
    """Drop the entries of and for the edges. `WalkSearch` follows their messages over each uplink."""
    assert overlay.transit is not None
    return only_entries(overlay, overlay.transit[:, None] & overlay.transit)


def _with_routes_read(context: CheckContext, names: SpecVocabulary) -> tuple[Overlay, set[int] | None]:
    """Add the next hops that the specifications need. Also return the destinations to check, or None for all."""
    overlay = context.spec_overlay
    if overlay.routed is None:
        return overlay, None
    from momlint.analysers.routed.diagnosis.destinations import destinations_of, path_formulas
    from momlint.analysers.routed.smt.specifications import is_small
    from momlint.analysers.routed.specs.twin_destinations import without_twins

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


def _message_finding(context: CheckContext, spec: Spec, trace: SpecTrace) -> Draft:
    if not trace.is_alternative:
        _replay(context, spec, trace)
    assert trace.source is not None
    assert trace.dest is not None
    witness = Witness(
        context.colour_name(trace.colour or 0),
        context.name(trace.source),
        context.name(trace.dest),
        context.names(trace.walk),
        trace=tuple(trace.lines()),
    )
    topic = phrase("of-topic", topic=context.topology.topics[trace.topic].name) if trace.topic is not None else ""
    label = "false"
    advice = "correct the route that misdirects the message (`momlint trace` shows each route), or the specification"
    start, goal, moves = served_ends(context.topology, context.overlay, trace.colour or 0, trace.source, trace.dest)
    related = []
    for failed, _, noun in moves:
        label = "false after a failover"
        move = f"the {noun} of `{context.name(failed)}` move to this failover target"
        related.append(RelatedDraft(context.topology.takeover_places[failed], move))
    if trace.uplinks:
        label = f"false if {trace.uplinks}"
    fields = {"title": title(spec), "topic": topic, "source": witness.source, "destination": witness.destination}
    message = phrase("path-spec-false", **fields)
    is_down = context.spec_overlay.failed_broker[trace.colour or 0]
    if trace.needs_tie:
        message, label = phrase("tie-violates-spec", **fields), "depends on a tie"
        advice = f"a broker may choose {arrow(witness.walk)}: raise the `cost` of one of its links"
    elif down := [context.name(end) for end in (goal, start) if is_down[end]]:
        label = f"false: `{down[0]}` is down in `{witness.colour}`"
        advice = f"a specification also covers failed brokers; to skip them, write `{_for_working_ends(context, spec)}`"
    return Draft(
        "MOM701",
        spec.formula_place(),
        message,
        label=label,
        help=advice,
        data={"specification": spec.name or ""},
        witness=witness,
        related=[*related, *context.colour_defined(witness)],
        warned=trace.needs_tie,
    )


def _for_working_ends(context: CheckContext, spec: Spec) -> str:
    """Return a specification that skips the messages whose source or destination is down."""

    def among(names: Sequence[str]) -> str:
        written = [name if name.isascii() and name.isalnum() and not name.isupper() else f"'{name}'" for name in names]
        return f"= {written[0]}" if len(written) == 1 else f"in {{{', '.join(written)}}}"

    conditions = []
    for colour in context.topology.colours:
        if colour.failed_brokers:
            down = among(context.names(colour.failed_brokers))
            conditions.append(f"(colour {among([colour.name])} & (src {down} | dest {down}))")
    if len(conditions) > _MAX_CONDITIONS:
        conditions[_MAX_CONDITIONS:] = ["…"]
    return " | ".join([*conditions, f"({spec.text})"])


def _failover_finding(spec: Spec, trace: SpecTrace) -> Draft:
    when = phrase("at-the-start") if len(trace.states) == 1 else phrase("once-brokers-fail")
    return Draft(
        "MOM701",
        spec.formula_place(),
        phrase("spec-false", title=title(spec), where=when),
        label="false",
        help="correct `takeover`, or the specification",
        data={"specification": spec.name or ""},
        witness=Witness(trace=tuple(trace.lines())),
    )


def _replay(context: CheckContext, spec: Spec, trace: SpecTrace) -> None:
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

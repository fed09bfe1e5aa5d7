"""MOM701: report temporal specifications that do not hold.

The engines decide each specification in the declared colours and in normal operation. If it holds there, `_warnings`
also tries the failures of ``tolerate``. A trace with a ``walk`` follows one message. One without it shows a run of
failovers.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING

from momlint.base.phrasing import arrow, phrase
from momlint.findings import Draft, RelatedDraft, Witness
from momlint.findings.verdict import Limit
from momlint.model.formulas.reading import can_check, read_spec, title
from momlint.model.formulas.syntax import TRUE
from momlint.model.formulas.systems import SpecError, SpecFalse, SpecTrue
from momlint.prove.routed.graph.latency import served_ends
from momlint.prove.routed.specification_search import (
    always_holds,
    first_violation,
    moves_of,
    replay_trace,
    with_routes_read,
)
from momlint.prove.temporal import formula_when_tolerated, how_to_limit
from momlint.rules.conclusions import Conclusion
from momlint.rules.premises import unmet_premise
from momlint.rules.routed.context import CheckContext

if TYPE_CHECKING:
    from momlint.model.formulas.systems import SpecTrace
    from momlint.model.topology.resolved import Spec
    from momlint.prove.routed.specifications.tolerated import ToleratedViolation
    from momlint.prove.routed.uplinks.walks import WalkSearch

#: The help spells out the conditions for this many colours.
_MAX_CONDITIONS = 4


def find_spec_false(context: CheckContext) -> Iterator[Conclusion]:
    """Yield one finding per false specification, located at its formula and with a counterexample trace."""
    topology = context.topology
    if not topology.specs or not can_check(topology):
        return
    from momlint.prove.routed.uplinks.walks import WalkSearch

    names = context.spec_names
    overlay, dests = with_routes_read(context, names)
    steps = moves_of(context, overlay)
    walks = WalkSearch(topology, overlay, context.all_colours[: overlay.colours])
    for spec in topology.specs:
        subject = phrase("whether-holds", title=title(spec))
        result = context.ask.specification(overlay, names, spec, subject, steps, walks, dests)
        if isinstance(result, SpecFalse):
            trace = result.trace
            yield _message_finding(context, spec, trace) if trace.walk else _failover_finding(spec, trace)
        elif isinstance(result, SpecTrue):
            yield from _warnings(context, walks, spec)


def _warnings(context: CheckContext, walks: WalkSearch, spec: Spec) -> Iterator[Conclusion]:
    """Check a specification that holds in each colour for a violation in a failure, or else for an unmet premise."""
    if formula_when_tolerated(context.topology, context.spec_names, spec) != TRUE:
        violations = first_violation(context, walks, spec)
        if violations is None:
            yield Limit("specifications-in-failures")
        else:
            context.ask.record_unconfirmed_specification(phrase("whether-holds-when-tolerated", title=title(spec)))
        if violations:
            yield from (_tolerated_finding(context, spec, violation) for violation in violations)
            return
    yield from _unmet_premise(context, walks, spec)


def _unmet_premise(context: CheckContext, walks: WalkSearch, spec: Spec) -> Iterator[Draft]:
    read = read_spec(context.spec_names, spec.text, spec.logic)
    assert not isinstance(read, SpecError)
    return unmet_premise(spec, partial(always_holds, context, walks), is_about_failover=read.model == "takeover")


def _message_finding(context: CheckContext, spec: Spec, trace: SpecTrace) -> Draft:
    """Build the finding for a specification that the path of a message violates in a colour."""
    if not trace.is_alternative:
        replay_trace(context, spec, trace)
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


def _tolerated_finding(context: CheckContext, spec: Spec, violation: ToleratedViolation) -> Draft:
    """Build the warning for a specification that holds in each colour, but not in a tolerated failure."""
    failure, trace = violation
    assert trace.source is not None
    assert trace.dest is not None
    topology = context.topology
    links, brokers = sorted(failure.links), sorted(failure.brokers)
    failed = (*(topology.links[link].id for link in links), *context.names(brokers))
    source, dest = context.names((trace.source, trace.dest))
    topic = phrase("of-topic", topic=topology.topics[trace.topic].name) if trace.topic is not None else ""
    fields = {"title": title(spec), "topic": topic, "source": source, "destination": dest}
    fault = phrase("tie-violates-spec", **fields) if trace.needs_tie else phrase("path-spec-false", **fields)
    return Draft(
        "MOM701",
        spec.formula_place(),
        phrase("spec-false-when-tolerated", fault=fault, when=context.when_failed(links, brokers)),
        label="false in a tolerated failure" + (f" if {trace.uplinks}" if trace.uplinks else ""),
        help=f"give the message a suitable path for this failure; {how_to_limit(context.spec_names, spec)}",
        data={"specification": spec.name or "", "failed": failed},
        witness=Witness(None, source, dest, context.names(trace.walk), cut=failed, trace=tuple(trace.lines())),
        warned=True,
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

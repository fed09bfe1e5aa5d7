"""The stage that decides the specifications (MOM701), and has the solver or NuSMV confirm each result.

    brokers: [a, b]
    links: [{from: a, to: b}]
    topics:
      orders: {publishers: [a], subscribers: [b]}
    specs:
      - {name: stays at a, ctl: "AG loc != b"}

    >>> [draft.code for draft in check_specifications(context).drafts]
    ['MOM701']

A specification is first decided in normal operation and in each colour. If it holds there, three further searches look
for a warning: with a stopped store, in a tolerated failure, and for a premise that is never met. The first two get a
share of the time limit. Beyond it, the verdict lists them as not covered.

The argument ``first`` is always the model in which each link uses its first address.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from functools import partial
from itertools import chain, islice

from momlint.base.clock import limited
from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase
from momlint.findings import Draft, RelatedDraft, Witness
from momlint.findings.verdict import EngineUse, Limit, Property, add_engine_use
from momlint.model.bridged.leaves import Leaves
from momlint.model.formulas.reading import can_check, read_spec, title, unreadable
from momlint.model.formulas.syntax import TRUE
from momlint.model.formulas.systems import SpecError, SpecTrace, SpecTrue, SpecUndecided, shortened
from momlint.model.topology.resolved import Spec, Topic
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.specifications import checking
from momlint.prove.bridged.specifications.checking import (
    SpecViolation,
    StoppedStoreSearch,
    ToleratedSearch,
    ToleratedViolation,
    is_monotone,
)
from momlint.prove.bridged.specifications.paths import CopyStates, PathModel, SpecMessage
from momlint.prove.conclusions import Checked, Ledger, Unanswered
from momlint.prove.options import WIDER_SEARCH_SHARE
from momlint.prove.temporal import formula_when_tolerated, how_to_limit
from momlint.rules.bridged.context import BridgedContext, NoAnswer
from momlint.rules.bridged.wording import named
from momlint.rules.conclusions import Conclusion, Conclusions, set_aside
from momlint.rules.premises import unmet_premise


def check_specifications(context: BridgedContext) -> Conclusions:
    """Report the invalid and the violated specifications, and count those that were decided."""
    topology, outcomes = context.topology, context.outcomes
    conclusions: list[Conclusion] = [*unreadable(topology)]
    if can_check(topology):
        first = PathModel(outcomes.net)
        if first.formulas and _may_take_stream_detour(outcomes):
            conclusions.append(Limit("streams-in-specifications"))
        for number in range(len(first.formulas)):
            conclusions += _decide(context, first, number)
    return context.finish(conclusions)


def _decide(context: BridgedContext, first: PathModel, number: int) -> Iterator[Conclusion]:
    """Decide one of `PathModel.formulas`. `first` is the model in which each link uses its first address."""
    request, outcomes = context.request, context.outcomes
    spec, formula = first.formulas[number]
    subject = phrase("whether-holds", title=title(spec))
    # A specification counts as one query, which is confirmed if all its messages are.
    messages = Queries()
    cross_check = CrossCheck(outcomes.cross_check.engines, messages)
    answer = context.ask(
        subject, partial(checking.decide_in_every_way, first, outcomes.ways, spec, formula, cross_check)
    )
    outcomes.queries.trusted |= messages.trusted
    if isinstance(answer, NoAnswer):
        yield answer
        return
    model, result = answer
    if isinstance(result, SpecUndecided):
        yield Unanswered(subject, result.reason)
        return

    # The solver has already cross-checked each message. NuSMV repeats the whole specification.
    if request.engine in ("auto", "smt"):
        yield Checked(confirmed_specifications=int(messages.confirmed == messages.asked))
        if messages.left_out:
            outcomes.queries.left_out.append(subject)
        yield from (Unanswered(subject, reason) for _, reason in messages.undecided[:1])
    if request.engine == "nusmv":
        holds = isinstance(result, SpecTrue)
        second = context.ask(
            subject, partial(checking.confirm, model, number, request.nusmv, context.seconds, holds=holds)
        )
        if not isinstance(second, SpecTrue):
            yield second if isinstance(second, NoAnswer) else Unanswered(subject, second.reason)
            return
        yield Checked(confirmed_specifications=1)

    yield Checked(specifications=1)
    if isinstance(result, checking.SpecViolation):
        yield violation_finding(model, spec, result)
    else:
        yield from context.collect(subject, _warnings(context, first, spec))


def _warnings(context: BridgedContext, first: PathModel, spec: Spec) -> Iterator[Conclusion]:
    """Check a specification that holds in each colour for a violation in a failure, and for an unmet premise.

    Only one kind of finding is yielded. In order of priority, that is an error with a stopped store, a violation in a
    tolerated failure, a warning with a stopped store, or an unmet premise.
    """
    stopped = yield from set_aside(Draft, _with_stopped_stores(context, first, spec))
    if any(not draft.warned for draft in stopped):
        yield from stopped
        return
    if formula_when_tolerated(first.net.topology, first.names, spec) != TRUE:
        violations = _first_violation(context, _tolerated_violations(context.outcomes, first, spec, drops_goals=True))
        if violations is None:
            yield Limit("specifications-in-failures")
            yield from stopped
            return
        _count_unconfirmed(context.outcomes, phrase("whether-holds-when-tolerated", title=title(spec)))
        if violations:
            yield from (violation_finding(model, spec, violation) for model, violation in violations)
            return
    yield from stopped or unmet_premise(spec, partial(_holds, context, first))


def _with_stopped_stores(context: BridgedContext, first: PathModel, spec: Spec) -> Iterator[Conclusion]:
    """Yield the finding for a specification that is false while a cluster or topic accepts no write."""
    if all(len(cluster.members) == 1 and cluster.is_size_known for cluster in first.net.topology.clusters):
        return
    search = StoppedStoreSearch(context.outcomes, first, spec)
    try:
        drafts = limited(context.seconds * WIDER_SEARCH_SHARE, partial(_stopped_store_findings, search, first, spec))
    except TooLarge:
        drafts = None
    if drafts is None:
        yield Limit("specifications-in-stopped-clusters")
        return
    if search.has_searched:
        _count_unconfirmed(context.outcomes, phrase("whether-holds-when-stopped", title=title(spec)))
    yield from drafts


def _stopped_store_findings(search: StoppedStoreSearch, first: PathModel, spec: Spec) -> list[Draft]:
    """Return the finding for the first violation, if any. Its help is what a route through that store would get."""
    found = search.first_violation()
    if found is None:
        return []
    from momlint.rules.bridged.stores.clusters import DesignFindings, StoreFindings, described_store

    draft, held = violation_finding(found.model, spec, found.violation), found.stop.held
    cluster = first.net.topology.clusters[held.cluster]
    # Build the finding that a route through this store would get, only to take its help and its place.
    of_route = (DesignFindings if cluster.is_designed else StoreFindings)(first.net, Ledger())
    of_route.require(held, found.outages)
    of_route.add(found.stop, [Topic("", spec.place, (), ())])
    remedy, store = of_route.drafts()[0], described_store(held.store, cluster)
    return [
        replace(
            draft,
            label=f"false while {store} accepts no write",
            help=f"{remedy.help}; or correct the specification",
            related=(*draft.related, RelatedDraft(remedy.place, f"this decides whether {store} stays writable")),
        )
    ]


def _count_unconfirmed(outcomes: Outcomes, subject: str) -> None:
    """Count a query that no solver repeats."""
    outcomes.queries.asked += 1
    add_engine_use(outcomes.queries.engine_uses, [Property.SPECIFICATIONS], EngineUse(("ctl",)))
    if outcomes.engine != "graph":
        outcomes.queries.left_out.append(subject)


def _first_violation(
    context: BridgedContext, violations: Iterator[ToleratedViolation]
) -> list[ToleratedViolation] | None:
    """Return at most one violation in a tolerated failure, or None if the search exceeds its limit."""
    try:
        return limited(context.seconds * WIDER_SEARCH_SHARE, lambda: [*islice(violations, 1)])
    except TooLarge:
        return None


def _holds(context: BridgedContext, first: PathModel, spec: Spec) -> bool:
    """Return whether a variant of a specification is known to hold in every state."""
    outcomes = context.outcomes
    read = read_spec(first.names, spec.text, spec.logic)
    assert not isinstance(read, SpecError)
    formula = first.scoped(spec, read.formula)
    _, result = checking.decide_in_every_way(first, outcomes.ways, spec, formula, CrossCheck(Engines(), Queries()))
    # The premise `AG loc != hub` is met while the hub is down, so its negation must fail then.
    violations = _tolerated_violations(outcomes, first, spec, drops_goals=False)
    return isinstance(result, SpecTrue) and _first_violation(context, violations) == []


def _may_take_stream_detour(outcomes: Outcomes) -> bool:
    """Return whether a required route may pass a JetStream stream that lies off its direct path."""
    if not outcomes.net.topology.clusters:
        return False
    from momlint.prove.bridged.stores.streams import stream_detours

    try:
        return next(stream_detours(outcomes.net, outcomes.listed.required), None) is not None
    except TooLarge:
        return True


def _tolerated_violations(
    outcomes: Outcomes, first: PathModel, spec: Spec, *, drops_goals: bool
) -> Iterator[ToleratedViolation]:
    """Yield the violations in the tolerated failures, under every combination of picked addresses."""
    formula = formula_when_tolerated(first.net.topology, first.names, spec)
    if formula == TRUE:
        return
    formula = first.scoped(spec, formula)
    declared = first.may_apply_to_publications(formula) or first.applies_to_publications(first.formula_of(spec))
    for model in chain([first], checking.picked_models(first, outcomes.ways)):
        leaves = outcomes.pruner.rim if model.net is outcomes.net else Leaves(model.net)
        search = ToleratedSearch(model, leaves, spec, formula, declared=declared, drops_goals=drops_goals)
        yield from search.violations()


def violation_finding(model: PathModel, spec: Spec, violation: SpecViolation) -> Draft:
    """Return the finding for a violated specification, with the path of one copy."""
    message, formula, copies, run, home = violation
    names, topic = model.net.names, message.topic
    source, scenario = names[home], model.scenarios[message.colour]
    walk, loop = [int(copies.locations[state]) for state in run.states], run.loop
    if loop is not None:
        walk, loop = shortened(walk, loop)
    constant_variables = {"src": source, "topic": topic}
    if scenario.colour:
        constant_variables["colour"] = scenario.colour.name
    trace = SpecTrace(tuple({**constant_variables, "loc": names[broker]} for broker in walk), loop)
    # `loop` is the position at which the path begins to repeat. Show the return to it, unless the copy only stays at
    # its last broker.
    closing = [walk[loop]] if loop is not None and loop < len(walk) - 1 else []
    where = phrase("in-spec-colour", colour=scenario.colour.name) if scenario.colour and scenario.failed else ""
    # `momlint.deployments.incomplete` reads the reason, to decide which unread input could undo the violation.
    if is_monotone(formula, rising=False):
        text = phrase("copy-violates-spec", title=title(spec), topic=topic, source=source, where=where)
    elif spec.logic == "ctl" and is_monotone(formula, rising=True):
        text = phrase("no-copy-satisfies-spec", title=title(spec), topic=topic, source=source, where=where)
    else:
        text = phrase("copies-violate-spec", title=title(spec), topic=topic, source=source, where=where)
    draft = Draft(
        "MOM701",
        spec.formula_place(),
        text,
        label="false" if home == message.source else f"false after the failover to `{names[message.source]}`",
        help="correct the links or filters (`momlint trace` shows every copy of the message), or the specification"
        + _about_fallback(message, copies),
        data={"specification": spec.name or ""},
        witness=Witness(
            source=source,
            walk=tuple(names[broker] for broker in (*walk, *closing)),
            trace=tuple(trace.lines()),
            topic=topic,
        ),
    )
    if scenario.colour is None and scenario.failed:
        when = phrase("when-failed", failed=scenario.words, verb=scenario.verb)
        text = phrase("spec-false-when-tolerated", fault=text, when=when)
        help_ = f"{draft.help}; {how_to_limit(model.names, spec)}"
        return replace(named(draft, scenario), message=text, help=help_, warned=True)
    return replace(named(draft, scenario), message=text) if scenario.colour else draft


def _about_fallback(message: SpecMessage, copies: CopyStates) -> str:
    """Return a clause for the help if a fallback has taken a copy from a working link. Delivery assumes otherwise."""
    net = message.net
    for copy in copies.states:
        for step, _ in message.sends(copy):
            group = net.forks.groups.get(step.arc)
            if group is not None and any(step.arc in arcs for arcs in group.depriving):
                link = net.topology.links[net.arcs[step.arc].link]
                return f"; here the fallback `{link.id}` takes the message, which a specification must allow for"
    return ""

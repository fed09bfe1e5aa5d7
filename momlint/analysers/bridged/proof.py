"""Adds up the conclusions of a bridged analysis into its `Outcome`, from which the linter decides the verdict.

The main question is which *properties* were checked. Take a file with one link, and one route with ``durable``:

    conclusion or input             the proof says
    the link                        loop freedom and duplicate freedom were checked
    Checked(required_routes=1)      delivery was checked
    Checked(durable_routes=1)       durability was checked
    Violated("MOM803", ["orders"])  `orders` fails, and durability was skipped, because that check left its route out
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final

from momlint.analysers.bridged.claims import (
    forbidden_claims,
    keys_allowing_duplicates,
    needs_first_connection,
    survival_claims,
)
from momlint.analysers.bridged.context import BridgedContext
from momlint.analysers.bridged.limits import declared_limits
from momlint.analysers.conclusions import (
    Checked,
    Conclusion,
    Conclusions,
    CutShort,
    Disagreement,
    Gap,
    Repeated,
    Unanswered,
)
from momlint.analysers.interface import Outcome
from momlint.analysers.ledger import Ledger, Undecided
from momlint.analysers.scopes import tolerated_loss
from momlint.analysers.service_levels import level_scopes
from momlint.base.phrasing import phrase, reason_of
from momlint.findings import Draft, Place, Proof, Summary
from momlint.findings.settings import Acknowledgement, Setting
from momlint.findings.verdict import AssumedDetail, EngineUse, Limit, Property, add_engine_use, counted_engine_use
from momlint.model.topology.resolved import Topology

if TYPE_CHECKING:
    from momlint.analysers.bridged.propagation.outcomes import Outcomes

_CUT_SHORT: Final = "The count of {code} may be cut short, because momlint limits the findings of one kind."


@dataclass(frozen=True)
class Results:
    """What the stages of one analysis have returned."""

    conclusions: Conclusions
    #: The searches, unless the topology has no messages to follow.
    searches: Outcomes | None = None
    #: Whether they have followed all messages without a disagreement. Only then do their queries count.
    is_followed: bool = False
    #: Whether a trial has ended at a loop.
    is_stopped: bool = False

    @property
    def followed(self) -> Outcomes | None:
        """Return the searches, if their queries count."""
        return self.searches if self.is_followed else None


def outcome_of(context: BridgedContext, results: Results) -> Outcome:
    """Return the counts and the proof, with the findings about the queries that have no answer."""
    topology, conclusions = context.topology, results.conclusions
    if results.searches is not None:
        conclusions += left_open(results.searches)
    repeated = Counter(repeat.query for repeat in conclusions.of(Repeated))
    unanswered = [*(Counter(conclusions.of(Unanswered)) - repeated).elements()]
    summary = Summary(
        brokers=len(topology.brokers),
        links=len(topology.links),
        colours=len(topology.colours) if topology.colours_declared else 0,
        topics=len(topology.topics),
        undecided=len(unanswered),
    )
    drafts = [_undecided_finding(topology.place, query) for query in unanswered]
    drafts += (_disagreement_finding(topology.place, query) for query in conclusions.of(Disagreement))
    return Outcome(summary, _proof(context, conclusions, results.followed), drafts, is_stopped=results.is_stopped)


def left_open(searches: Outcomes) -> Iterator[Conclusion]:
    """Yield what the searches have given up on: single queries, and the requirements that exceeded their own limit."""
    for subject, why in searches.queries.undecided:
        yield Unanswered(subject, why)
    for key, seconds in searches.limits.overdue.items():
        why = phrase("search-timeout", seconds=seconds)
        yield Undecided(why, [key])
        if key not in searches.limits.represented:
            yield Unanswered(phrase("requirement-key-check", key=key), why)


def _proof(context: BridgedContext, conclusions: Conclusions, followed: Outcomes | None) -> Proof:
    topology, ledger, total = context.topology, conclusions.ledger(), _total(conclusions.of(Checked))
    # Bindings are not requirements, but one that a topology file lists must not miss a declared publication.
    counts_bindings = context.loaded.configuration is None and total.has_missed_message
    has_subscriptions = bool(topology.links) and any(
        counts_bindings or not interest.local for interest in topology.subscriptions or ()
    )
    scopes = level_scopes(topology) if followed is not None else ()
    has_tolerant_level = any(scope.survives for scope in scopes) and bool(tolerated_loss(topology))
    properties = _checked_properties(
        topology, total, has_subscriptions=has_subscriptions, has_tolerant_level=has_tolerant_level
    )

    assumed = conclusions.assumed
    if Property.DELIVERY in properties and needs_first_connection(topology):
        assumed.add("first-connection")
    restarting = context.restarting_keys
    survivors = survival_claims(
        topology,
        total.durable_routes,
        total.writable_stores,
        has_restarts=0 < len(restarting) == len(context.durable_keys),
    )
    limits = declared_limits(
        topology,
        properties,
        has_writable_stores=bool(total.writable_stores),
        has_restarts=bool(total.durable_routes and restarting),
    )

    asked = total.specifications + (followed.queries.asked if followed is not None else 0)
    confirmed = total.confirmed_specifications + (followed.queries.confirmed if followed is not None else 0)
    by_nusmv = total.confirmed_specifications if context.request.engine == "nusmv" else 0
    engines = {"graph": True, "smt": confirmed - by_nusmv, "ctl": total.specifications, "nusmv": by_nusmv}
    return Proof(
        # What was checked.
        checked=frozenset(properties),
        skipped=frozenset(_skipped(topology, conclusions, total, ledger)).intersection(properties),
        claims=forbidden_claims(topology) | survivors,
        requirements=ledger.records(context.loaded),
        acknowledgements=frozenset(conclusions.of(Acknowledgement)),
        bridged=int(bool(topology.links)),
        with_subscriptions=int(has_subscriptions),
        with_delivery=int(has_subscriptions or bool(topology.links and total.required_routes)),
        required_routes=total.required_routes,
        slowest_ms=total.slowest_ms,
        scenarios=total.scenarios,
        domain_outages=dict(total.domain_outages),
        service_levels=scopes,
        specifications=total.specifications,
        # Which engines checked it.
        engines=tuple(engine for engine, is_used in engines.items() if is_used),
        engine_uses=_engine_uses(properties, followed, context.request.engine, total),
        questions=asked,
        decided_twice=confirmed,
        unconfirmed=tuple(followed.queries.left_out) if followed is not None else (),
        # What it assumes.
        assumed=dict.fromkeys(sorted(assumed), 0),
        assumed_details=frozenset(conclusions.of(AssumedDetail)),
        settings=frozenset(conclusions.of(Setting)),
        # What it leaves out.
        of_declared_topics=frozenset(_of_declared_topics(topology, conclusions, total, followed)),
        allowing_duplicates=keys_allowing_duplicates(context.loaded),
        exempt_routes=ledger.exempt.total(),
        exemptions=tuple(ledger.exemptions),
        limits=frozenset((*conclusions.of(Limit), *limits)),
        gaps=tuple(context.loaded.problem(gap.draft) for gap in conclusions.of(Gap)),
        bounds=tuple(sorted({_CUT_SHORT.format(code=rule.code) for rule in conclusions.of(CutShort)})),
    )


def _total(parts: Sequence[Checked]) -> Checked:
    domain_outages: Counter[str] = Counter()
    for part in parts:
        domain_outages.update(part.domain_outages)
    return Checked(
        required_routes=sum(part.required_routes for part in parts),
        durable_routes=sum(part.durable_routes for part in parts),
        writable_stores=sum(part.writable_stores for part in parts),
        scenarios=sum(part.scenarios for part in parts),
        specifications=sum(part.specifications for part in parts),
        confirmed_specifications=sum(part.confirmed_specifications for part in parts),
        slowest_ms=max([0.0, *(part.slowest_ms for part in parts)]),
        domain_outages=domain_outages,
        has_missed_message=any(part.has_missed_message for part in parts),
        has_uncounted_backlog=any(part.has_uncounted_backlog for part in parts),
    )


def _checked_properties(
    topology: Topology, total: Checked, *, has_subscriptions: bool, has_tolerant_level: bool
) -> list[Property]:
    has_routes = has_subscriptions or total.required_routes
    has_failures = total.scenarios or total.domain_outages or has_tolerant_level
    has_budget = any(topic.has_latency_budget or topic.max_hops is not None for topic in topology.topics)
    checked = {
        Property.LOOP_FREEDOM: topology.links,
        Property.DUPLICATE_FREEDOM: topology.links,
        Property.DELIVERY: has_routes,
        Property.DURABILITY: total.durable_routes,
        Property.FORBIDDEN_DELIVERY: forbidden_claims(topology),
        Property.FAULT_TOLERANCE: has_failures and has_routes,
        Property.BUDGETS: total.required_routes and has_budget,
        Property.SPECIFICATIONS: total.specifications,
    }
    return [name for name, is_checked in checked.items() if is_checked]


def _skipped(topology: Topology, conclusions: Conclusions, total: Checked, ledger: Ledger) -> Iterator[Property]:
    """Yield the properties whose search has left out some messages, because those have another fault."""
    if conclusions.has_error("MOM801", "MOM807"):
        yield Property.DUPLICATE_FREEDOM  # The search leaves out the duplicates over the links of a loop.
    if total.has_uncounted_backlog:
        yield Property.DURABILITY
    # The later checks skip a route that does not deliver.
    if conclusions.has_error("MOM803"):
        yield Property.FAULT_TOLERANCE
    for topic in topology.topics:
        is_undelivered = ledger.violates(topic.name, "MOM803")
        if is_undelivered and topic.durable:
            yield Property.DURABILITY
        has_budget = topic.has_latency_budget or topic.max_hops is not None
        if has_budget and (is_undelivered or ledger.violates(topic.name, "MOM502")):
            yield Property.BUDGETS


def _of_declared_topics(
    topology: Topology, conclusions: Conclusions, total: Checked, followed: Outcomes | None
) -> Iterator[Property]:
    """Yield the properties that were checked only for the declared messages."""
    if followed is None or not followed.net.omits_topics:
        return
    if topology.links:
        yield Property.DUPLICATE_FREEDOM
        if topology.publications is not None or Limit("undeclared-loops") in conclusions.of(Limit):
            yield Property.LOOP_FREEDOM
    if total.specifications:
        yield Property.SPECIFICATIONS


def _engine_uses(
    checked: Iterable[Property], followed: Outcomes | None, engine: str, total: Checked
) -> dict[Property, EngineUse]:
    """Return the engines that answered the queries of each checked property."""
    specifications, confirmed = total.specifications, total.confirmed_specifications
    recorded = dict(followed.queries.engine_uses) if followed is not None else {}
    by_graph = EngineUse(("graph",))
    # Each failure scenario repeats the queries of delivery.
    add_engine_use(recorded, [Property.FAULT_TOLERANCE], recorded.get(Property.DELIVERY, by_graph))
    if engine == "nusmv":
        in_colours = EngineUse(("ctl", "nusmv") if confirmed else ("ctl",))
    else:
        engines = ("ctl", "smt") if confirmed else ("ctl",)
        in_colours = counted_engine_use(engines, solved=confirmed, asked=specifications)
    add_engine_use(recorded, [Property.SPECIFICATIONS], in_colours)
    if followed is not None:
        for name, work in sorted(followed.queries.trusted):
            recorded[name] = recorded.get(name, by_graph).trusting(work)
    return {name: recorded.get(name, by_graph) for name in checked}


def _undecided_finding(place: Place, query: Unanswered) -> Draft:
    message = phrase("undecided", subject=query.subject, why=query.why)
    return Draft("MOM901", place, message, help=_help(query.subject, query.why))


def _disagreement_finding(place: Place, query: Disagreement) -> Draft:
    message = phrase("engines-disagree", subject=query.subject, details=query.details)
    help_ = "this is a bug in momlint; please report it with the topology and this message"
    return Draft("MOM902", place, message, help=help_)


def _help(subject: str, why: str) -> str:
    """Return the help line for an undecided query."""
    from momlint.analysers.bridged.propagation.shards import TOO_MANY

    if why == TOO_MANY:
        return "topic rewrites in a cycle create too many topics; narrow the filters of those links"
    if reason_of(why) == "spec-topic-grows":
        return "remove the loop that rewrites the topic (MOM807), or restrict the specification to other topics"
    if reason_of(why) == "search-too-large":
        # A longer time limit does not change the size limits.
        if reason_of(subject) == "tolerance-check":
            return "lower `failures.tolerate` or narrow it with `among`; with `--engine graph`, try the default engine"
        return "fix any loop first, or narrow the filters and topics that the check covers"
    return "raise the time limit with `--timeout`"

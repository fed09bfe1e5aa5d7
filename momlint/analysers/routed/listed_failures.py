"""Choose the tolerated failures that the rules check one by one, as colours without a name.

Usually those are all failures in which a route can go wrong although it has a path (see `implied_failures`). Two
searches select the ones that matter instead:

- If messages take shortest paths, or the failures are too many, `FailoverSearch` selects those that break failover.
- If they are too many, the solver selects those in which static routes lose a message (see
  `momlint.analysers.routed.smt.lost_routes`).

The rules then report the selected failures like any others. A topic that neither search covers stays undecided.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.routed.query_runner import MORE_TIME, UndecidedScope
from momlint.analysers.routed.recovery.colours import FailedElements
from momlint.analysers.routed.recovery.implied import (
    MAX_IMPLIED,
    always_computes_paths,
    implied_failures,
    selects_failures,
)
from momlint.base.phrasing import listed, phrase
from momlint.model.topology.uplinks import hub_routed

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from momlint.analysers.routed.query_runner import QueryRunner
    from momlint.model.topology.resolved import Topic, Topology

#: The solver selects among the tolerated failures if they are more than this.
SOLVE_FROM = MAX_IMPLIED


def listed_failures(topology: Topology, ask: QueryRunner, *, only_loops: bool) -> list[FailedElements]:
    """Select the failures to check besides the declared colours, and record the topics that stay undecided.

    With `only_loops`, the caller looks only for messages that circle.
    """
    if selects_failures(topology):
        return _for_failover(topology, ask)
    is_solvable = _is_solvable(topology, ask)
    unsolved = _unsolved_topics(topology, only_loops=only_loops) if is_solvable else []
    implied = implied_failures(topology, SOLVE_FROM if is_solvable and not unsolved else MAX_IMPLIED)
    if not implied.beyond:
        return list(implied.failures)

    subject = phrase("whether-survives-failures", count=implied.beyond)
    if not is_solvable:
        ask.leave_too_many(subject, [topic.name for topic in _needing_each_failure(topology)])
        return list(implied.failures)
    failures = list(implied.failures) if only_loops else _for_failover(topology, ask)
    if unsolved:
        ask.leave_too_many(subject, [topic.name for topic in unsolved])
    selected, reasons = _selected_by_solver(topology, ask, unsolved, subject, only_loops=only_loops)
    if reasons:
        _leave_destinations_undecided(topology, ask, unsolved, reasons)
    ordered = sorted(selected, key=lambda failure: (sum(map(len, failure)), len(failure.brokers), failure))
    return _with_new(topology, failures, ordered)


def _for_failover(topology: Topology, ask: QueryRunner) -> list[FailedElements]:
    """Return normal operation if it needs no colour, and the failures that break failover."""
    failures = list(implied_failures(replace(topology, tolerate=None)).failures)
    assert topology.tolerate is not None
    if not topology.takeover or not (topology.tolerate.brokers or topology.tolerate.groups):
        return failures
    from momlint.analysers.routed.failover import FailoverSearch

    return _with_new(topology, failures, FailoverSearch(topology, ask).failures())


def _with_new(
    topology: Topology, failures: Sequence[FailedElements], selected: Sequence[FailedElements]
) -> list[FailedElements]:
    """Add the `selected` failures that are neither among the `failures` nor declared."""
    known = {*failures, FailedElements()}
    known.update(FailedElements(tuple(each.failed_links), tuple(each.failed_brokers)) for each in topology.colours)
    return [*failures, *(failure for failure in dict.fromkeys(selected) if failure not in known)]


def _is_solvable(topology: Topology, ask: QueryRunner) -> bool:
    """Return whether the solver may select failures. It needs the whole topology, and integers for the distances."""
    from momlint.analysers.solving.choose import has_integers

    if topology.incomplete or ask.engine not in ("auto", "smt") or not has_integers(ask.solver):
        return False
    # Without topics, all pairs of brokers form one requirement.
    return bool(topology.topics) or not hub_routed(topology)


def _unsolved_topics(topology: Topology, *, only_loops: bool) -> list[Topic]:
    """Return the topics that need each failure for more than the solver's query: for uplinks, or for a budget."""
    over_hubs = hub_routed(topology)
    budgets_need_list = not (only_loops or always_computes_paths(topology))
    unsolved = []
    for topic in topology.topics:
        if not over_hubs.isdisjoint(_destinations(topology, topic)) or (budgets_need_list and _has_budget(topic)):
            unsolved.append(topic)
    return unsolved


def _selected_by_solver(
    topology: Topology, ask: QueryRunner, unsolved: Sequence[Topic], subject: str, *, only_loops: bool
) -> tuple[set[FailedElements], Mapping[int, str]]:
    """Return failures that show each lost route, and the reason for each destination at which the solver gives up."""
    from momlint.analysers.routed.budgets.model import BudgetModel
    from momlint.analysers.routed.overlay.build import build_overlay
    from momlint.analysers.routed.smt.delivery import demands_of, senders_by_destination

    topics = _other_topics(topology, unsolved)
    if unsolved and not topics:
        return set(), {}
    # The rules check the declared colours anyway.
    asked = replace(topology, topics=topics, colours=(), colours_declared=False)
    model = BudgetModel(asked, build_overlay(asked, routed=()), skips_dead_ends=not only_loops)
    senders = senders_by_destination(model, demands_of(asked))
    failures, reasons = ask.losing_failures(model, senders, subject, only_loops=only_loops)
    selected = {FailedElements(tuple(sorted(failure.links)), tuple(sorted(failure.brokers))) for failure in failures}
    return selected, reasons


def _leave_destinations_undecided(
    topology: Topology, ask: QueryRunner, unsolved: Sequence[Topic], reasons: Mapping[int, str]
) -> None:
    """Record the topics of the destinations at which the solver has given up."""
    asked = _other_topics(topology, unsolved)
    open_topics = [topic.name for topic in asked if not reasons.keys().isdisjoint(_destinations(topology, topic))]
    about = phrase("whether-routes-survive", names=listed([topology.brokers[dest].id for dest in reasons]))
    ask.leave_undecided(about, reasons[min(reasons)], UndecidedScope(open_topics, MORE_TIME))


def _other_topics(topology: Topology, excluded: Sequence[Topic]) -> list[Topic]:
    names = {topic.name for topic in excluded}
    return [topic for topic in topology.topics if topic.name not in names]


def _needing_each_failure(topology: Topology) -> list[Topic]:
    """Return the topics that stay undecided if the tolerated failures are too many to list, and no solver helps.

    The search for disconnecting failures decides a topic whose clients stay and whose messages take shortest paths.
    Its budgets select their own failures, unless the topology is incomplete.
    """
    has_other_routes = not topology.heals or topology.protocol != "shortest-path"
    static_dests = hub_routed(topology).union(dest for row in topology.table_rows for dest in row.destinations)
    topics = []
    for topic in topology.topics:
        has_open_budget = bool(topology.incomplete) and _has_budget(topic)
        meets_rows = not static_dests.isdisjoint(topic.subscribers)
        if has_other_routes or _may_move(topology, topic) or has_open_budget or meets_rows:
            topics.append(topic)
    return topics


def _destinations(topology: Topology, topic: Topic) -> set[int]:
    """Return the brokers that may serve the subscribers of a topic."""
    dests = set(topic.subscribers)
    for home in topology.takeover.keys() & topic.subscribers:
        dests.update(topology.takeover[home].brokers)
    return dests


def _may_move(topology: Topology, topic: Topic) -> bool:
    return not topology.takeover.keys().isdisjoint((*topic.publishers, *topic.subscribers))


def _has_budget(topic: Topic) -> bool:
    return topic.max_latency_ms is not None or topic.max_hops is not None

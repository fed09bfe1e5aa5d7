"""Choose the tolerated failures that the rules check one by one, as colours without a name.

Usually those are all failures in which a route can go wrong although it has a path (see `implied_failures`). Two
searches select the ones that matter instead:

- If messages take shortest paths, or the failures are too many, `FailoverSearch` selects those that break failover.
- If they are too many, the solver selects those in which static routes lose a message (see
  `momlint.solvers.routed.delivery`).

The rules then report the selected failures like any others. A topic that neither search covers stays undecided.

A *colour* is a failure scenario, and a *cut* is a failure that leaves a route without a path. A route is cut *beyond
its uplinks* (MOM510) if it has an end in ``failures.unprotected``, but that does not excuse the cut.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from momlint.base.errors import ReplayError
from momlint.base.phrasing import listed, phrase
from momlint.model.routed.arcs import Elements, unconnected, with_failures
from momlint.model.routed.queries import Case, CutClaim, FailedIndices
from momlint.model.routed.required_routes import Needs, placed_ends, unprotected_cuts
from momlint.model.topology.takeover import ROLES, split_brokers
from momlint.model.topology.uplinks import hub_routed
from momlint.prove.conclusions import ALL_ENTRIES
from momlint.prove.routed.cases import CutFinder, CutQuery, FailureSearch, first_working, larger_failures
from momlint.prove.routed.confirm import MORE_TIME, UndecidedScope
from momlint.prove.routed.next_hops.build import build_overlay
from momlint.prove.routed.recovery.colours import (
    MAX_IMPLIED,
    FailedElements,
    always_computes_paths,
    implied_failures,
    selects_failures,
)

if TYPE_CHECKING:
    from collections.abc import Mapping

    from numpy.typing import NDArray

    from momlint.model.topology.resolved import Topic, Topology
    from momlint.prove.routed.confirm import QueryRunner


#: The solver selects among the tolerated failures if they are more than this.
SOLVE_FROM = MAX_IMPLIED

#: After this many cuts, a topic that one of them breaks needs no further one.
_MANY_CUTS: Final = 64


def listed_failures(topology: Topology, ask: QueryRunner, *, only_loops: bool) -> list[FailedElements]:
    """Select the failures to check besides the declared colours, and record the topics that stay undecided.

    With `only_loops`, the caller looks only for messages that circle.
    """
    if selects_failures(topology):
        return _for_failover(topology, ask)
    is_solvable = _is_solvable(topology, ask)
    unsolved = _unsolved_topics(topology, only_loops=only_loops) if is_solvable else []
    implied = implied_failures(topology, SOLVE_FROM if is_solvable and not unsolved else MAX_IMPLIED)
    if not implied.beyond:  # `beyond` is the number of failures if they are too many to list, and otherwise 0.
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
    # Clients move only if a broker can fail.
    if not topology.takeover or not (topology.tolerate.brokers or topology.tolerate.groups):
        return failures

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
    from momlint.solvers.choose import has_integers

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
    from momlint.model.routed.budgets import BudgetModel
    from momlint.prove.routed.next_hops.build import build_overlay
    from momlint.solvers.routed.delivery import demands_of, senders_by_destination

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


class FailoverSearch:
    """Selects the failures that break failover, in a topology with ``takeover`` and ``tolerate``.

    Such a failure stops a broker and all its failover targets, or cuts a route after one of its ends has moved. The
    ``_select`` methods add those failures to `_selected`, and `failures` returns them.
    """

    def __init__(self, topology: Topology, ask: QueryRunner) -> None:
        assert topology.tolerate is not None
        self._topology, self._tolerate, self._ask = topology, topology.tolerate, ask
        self._elements = Elements.of(topology)
        self._failures = FailureSearch(self._elements, topology.tolerate)
        self._selected: set[FailedIndices] = set()
        overlay = build_overlay(replace(topology, colours=(), colours_declared=False), routed=()).without_routes()
        split = split_brokers(topology.takeover)
        self._needs = Needs.of(overlay.n, topology.topics, split)
        routes = self._needs.pairs if topology.topics else np.arange(overlay.keys.cells)
        sources, dests = (homes.astype(np.int32) for homes in overlay.keys.split_pair(routes))
        # Clients at one broker need a path only if its publishers and subscribers can move to different targets.
        is_needed = (sources != dests) | np.isin(sources, split)
        self._routes = routes[is_needed]
        self._overlay = replace(overlay, pair_source=sources[is_needed], pair_dest=dests[is_needed])

    def failures(self) -> list[FailedElements]:
        """Return the failures, smallest first. Record the topics that stay undecided, and queue the proofs."""
        standbys = list(self._safe_standbys())
        self._select_without_target()
        overlay, takeover = self._overlay, self._topology.takeover
        # The first query covers the failures of a publisher's home, and the second those of only a subscriber's.
        for role, homes in zip(ROLES, (overlay.pair_source, overlay.pair_dest), strict=True):
            query = CutQuery(overlay, self._elements, self._tolerate, takeover, role)
            may_move = np.isin(homes, [broker for broker in takeover if self._failures.stopping_broker[broker]])
            finder = self._ask.cut_finder(query)
            holding, beyond_uplinks = self._select_cuts(query, finder, may_move)
            ends = overlay.pair_source[holding], overlay.pair_dest[holding]
            claim = CutClaim(self._topology, role, *ends, finder.proof, standbys if role == "publishers" else ())
            self._ask.confirm_cases(claim, phrase("whether-failover-delivers"))
            if beyond_uplinks.any():
                # A larger failure may move an unprotected end to a protected target. MOM409 then replaces MOM510.
                query = replace(query, only_protected=True)
                self._select_cuts(query, CutFinder(query), beyond_uplinks)
        ordered = map(self._failures.failed, sorted(filter(None, self._selected), key=self._failures.known_rank))
        return [FailedElements(tuple(sorted(links)), tuple(sorted(brokers))) for links, brokers in ordered]

    def _safe_standbys(self) -> Iterator[Sequence[int]]:
        """Yield each broker with its targets, unless a failure stops them all. Select that failure."""
        for broker, entry in self._topology.takeover.items():
            for _, targets in entry.by_noun():
                if not self._select_stopping((broker, *targets)):
                    yield broker, *targets

    def _select_without_target(self) -> None:
        """Select a failure of the first broker that has clients and no target, for the advice of MOM409."""
        topology = self._topology
        clients = {broker for topic in topology.topics for broker in (*topic.publishers, *topic.subscribers)}
        for broker in sorted(clients or range(len(topology.brokers))):
            if broker not in topology.takeover and (stopping := self._failures.stopping_broker[broker]):
                self._selected.update((element,) for element in stopping)
                return

    def _select_stopping(self, brokers: Sequence[int]) -> bool:
        """Select the first failure that stops all of some brokers. Return whether there is one."""
        failures = self._failures
        level: set[FailedIndices] = {()}
        while level:
            larger: set[FailedIndices] = set()
            for failure in sorted(level, key=failures.known_rank):
                working = first_working(brokers, failures.failed(failure))
                if working is None:
                    self._selected.add(failure)
                    return True
                # Each failure that stops all the brokers must stop this one.
                branches = sorted(failures.room(failure).stopping((), [working]))
                larger.update(larger_failures(failure, Case(branches=branches)))
            level = larger
        return False

    def _select_cuts(
        self, query: CutQuery, finder: CutFinder, asked: NDArray[np.bool_]
    ) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
        """Select cuts of the `asked` routes. Mark the routes that hold, and those that are cut beyond their uplinks."""
        remaining, beyond_uplinks = asked.copy(), np.zeros_like(asked)
        subject = phrase("whether-failover-delivers")
        for count, failure in enumerate(self._ask.first_cuts(finder, remaining), 1):
            self._selected.add(failure)
            is_lost, is_beyond = self._lost(query, failure)
            is_cut = is_lost if query.only_protected else is_lost | is_beyond
            if not (is_cut & remaining).any():
                raise ReplayError(phrase("failures-not-replayed", failed=str(failure)))
            beyond_uplinks |= is_beyond & remaining
            remaining &= ~is_cut
            if count >= _MANY_CUTS:
                remaining &= self._needs.of_other_topics(self._routes, self._routes[asked & ~remaining])
        if (undecided := remaining & ~finder.is_proved).any():
            topics = [self._topology.topics[topic].name for topic in self._needs.topics_of(self._routes[undecided])]
            self._ask.leave_unfinished(subject, topics or ALL_ENTRIES)
        return remaining & finder.is_proved, beyond_uplinks

    def _lost(self, query: CutQuery, failure: FailedIndices) -> tuple[NDArray[np.bool_], NDArray[np.bool_]]:
        """Mark the moved routes of a query that a failure cuts: those of MOM409, and those of MOM510."""
        overlay = with_failures(self._overlay, self._elements, [failure])
        down = overlay.failed_broker[0]
        has_moved = down[overlay.pair_source]
        if query.moved == "subscribers":
            has_moved = down[overlay.pair_dest] & ~has_moved
        moved = np.flatnonzero(has_moved)
        homes = overlay.pair_source[moved], overlay.pair_dest[moved]
        sources, dests = placed_ends(overlay, np.zeros(moved.size, np.int64), *homes, query.takeover)
        needs_path = (sources >= 0) & (dests >= 0) & (sources != dests)
        moved = moved[needs_path]
        _, is_cut = next(unconnected(overlay, np.zeros(1, np.int32), sources[needs_path], dests[needs_path]))
        cuts = unprotected_cuts(self._topology, overlay, 0, self._routes[moved])
        is_lost, is_beyond = np.zeros((2, self._routes.size), np.bool_)
        is_lost[moved], is_beyond[moved] = is_cut & ~cuts.exempt & ~cuts.beyond_uplinks, cuts.beyond_uplinks
        return is_lost, is_beyond

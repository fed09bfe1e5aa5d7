"""Select the tolerated failures that break ``takeover``. The rules then report them like colours without a name."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from momlint.analysers.ledger import ALL_ENTRIES
from momlint.analysers.routed.cases.cuts import CutFinder, CutQuery
from momlint.analysers.routed.cases.failures import FailureSearch
from momlint.analysers.routed.cases.proofs import Case, CutClaim, FailedIndices
from momlint.analysers.routed.cases.search import first_working, larger_failures
from momlint.analysers.routed.overlay.arcs import unconnected
from momlint.analysers.routed.overlay.build import build_overlay
from momlint.analysers.routed.overlay.elements import Elements, with_failures
from momlint.analysers.routed.overlay.latency import placed_ends
from momlint.analysers.routed.overlay.needs import Needs
from momlint.analysers.routed.overlay.unprotected import unprotected_cuts
from momlint.analysers.routed.recovery.colours import FailedElements
from momlint.base.errors import ReplayError
from momlint.base.phrasing import phrase
from momlint.model.topology.takeover import ROLES, split_brokers

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.query_runner import QueryRunner
    from momlint.model.topology.resolved import Topology

#: After this many cuts, a topic that one of them breaks needs no further one.
_MANY_CUTS: Final = 64


class FailoverSearch:
    """The search of a topology with ``takeover`` and ``tolerate``."""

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
        is_needed = (sources != dests) | np.isin(sources, split)
        self._routes = routes[is_needed]
        self._overlay = replace(overlay, pair_source=sources[is_needed], pair_dest=dests[is_needed])

    def failures(self) -> list[FailedElements]:
        """Return the failures, smallest first. Record the topics that stay undecided, and queue the proofs."""
        standbys = list(self._safe_standbys())
        self._select_without_target()
        overlay, takeover = self._overlay, self._topology.takeover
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

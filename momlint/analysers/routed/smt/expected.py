"""Estimate the SMT engine's running time, so that `--engine smt` can divide a query among workers."""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.overlay.ragged import distinct
from momlint.analysers.routed.smt.cutsets import singles
from momlint.analysers.routed.smt.encode import template_of
from momlint.model.topology.takeover import targets_of
from momlint.model.topology.uplinks import hub_routed

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from numpy.typing import NDArray

    from momlint.analysers.routed.budgets.model import Budget, BudgetModel
    from momlint.analysers.routed.overlay.elements import Elements
    from momlint.analysers.routed.overlay.form import Overlay
    from momlint.analysers.routed.questions.failures import Survey
    from momlint.analysers.routed.questions.question import RoutingQuery
    from momlint.model.topology.resolved import Topology

#: CPU seconds, measured with bench/engines/bench_smt.py on correct tables of 6 to 96 brokers and rounded up.
PER_DESTINATION = 0.5e-3
PER_HOP = 12e-6
PER_DIFFERENCE = 16e-6
PER_TRAP = 0.5e-3

#: CPU seconds of a check without any search: its start, each changed routing entry, and each pair of brokers.
_PER_RUN, _PER_DELTA, _PER_CELL = 0.6, 1e-6, 2e-7
#: CPU seconds per arc of a budget script with one failure (bench/engines/bench_backbones.py), up to `_EASY_ARCS` arcs.
_PER_ARC, _EASY_ARCS = 90e-6, 250
#: CPU seconds for each arc and route of the script of distances.
_PER_DISTANCE = 10e-6
#: CPU seconds of the scripts that derive delivery: each link, broker or client in the search for a separated route, and
#: each link or broker in the search for a lost message. Beyond the easy size, the time grows with the square.
_PER_SEPARATION, _EASY_SEPARATION = 200e-6, 1_000
_PER_LOSS, _EASY_LOSS = 600e-6, 150
_PER_CLIENT = 20e-6
_EASY_HUBS = 15
#: Each further simultaneous failure multiplies the time by about this factor.
_PER_FAILURE = 9

#: An estimate above this many seconds is already too slow, so counting stops.
_ENOUGH = 10.0


def expected_seconds(overlay: Overlay, question: RoutingQuery) -> float:
    """Estimate the CPU seconds of `SmtEngine.decide`, excluding the imports of z3 and jinja2.

    Each destination costs ``PER_DESTINATION``. Each hop (each arc, for ``connected``) costs ``PER_HOP``. Each delta and
    each dead hop in a colour costs ``PER_DIFFERENCE``. A bounded query pays the last two per layer.

    The estimate assumes correct tables. Each failing colour and destination adds about 0.5 ms. Above ten seconds the
    result is a lower bound. Raises `ValueError` for an invalid hop bound.
    """
    layers = max(1, question.bound or 0) if template_of(question, overlay.n) == "smt/bounded.smt2.j2" else 1
    dests = distinct(question.dests[question.sources != question.dests])
    hops = len(dests) * (len(overlay.arc_tail) if question.kind == "connected" else overlay.n)
    seconds = len(dests) * PER_DESTINATION + hops * layers * PER_HOP
    if seconds > _ENOUGH:
        return seconds
    return seconds + _differences(overlay, question, dests) * layers * PER_DIFFERENCE


def _differences(overlay: Overlay, question: RoutingQuery, dests: NDArray[np.int32]) -> int:
    """Count the routing entries that failures change or break. Each adds a literal or clause to the script."""
    n = overlay.n
    links = overlay.failed_link[question.colours].sum(axis=0)
    brokers = overlay.failed_broker[question.colours].sum(axis=0)
    failures = links[overlay.arc_link] + brokers[overlay.arc_tail] + brokers[overlay.arc_head]
    if question.kind == "connected":
        return int(failures.sum()) * len(dests)
    if overlay.routed is not None:
        dests = dests[overlay.routed[dests]]
    base = overlay.base[dests].astype(np.int64)
    keys = overlay.keys
    used, arcs = np.sort(keys.pair(np.arange(n), base)[base >= 0]), keys.pair(overlay.arc_tail, overlay.arc_head)
    uses = np.searchsorted(used, arcs, "right") - np.searchsorted(used, arcs)
    colour, dest, _ = keys.split(overlay.delta_key)
    asked_colour = np.zeros(overlay.colours, dtype=bool)
    asked_colour[question.colours] = True
    asked_dest = np.zeros(n, dtype=bool)
    asked_dest[dests] = True
    deltas = np.count_nonzero(asked_colour[colour] & asked_dest[dest])
    return int((failures * uses).sum()) + int(deltas)


def expected_survey_seconds(overlay: Overlay, elements: Elements, asked: Sequence[int], found: Survey) -> float:
    """Estimate the CPU seconds of `SmtEngine.survey`, given its expected result `found`."""
    seconds = PER_TRAP * sum(min(cut.pairs, overlay.n) for cut in found)
    seconds += PER_HOP * len(distinct(overlay.pair_dest)) * (len(overlay.arc_tail) + len(asked))
    if seconds > _ENOUGH:
        return seconds
    return seconds + expected_seconds(*singles(overlay, elements, asked))


def expected_run_seconds(overlay: Overlay) -> float:
    """Estimate the CPU seconds of a check in which the solver only checks witnesses."""
    return _PER_RUN + _PER_DELTA * len(overlay.delta_key) + _PER_CELL * overlay.base_entries


def expected_distance_seconds(model: BudgetModel) -> float:
    """Estimate the CPU seconds of the search for distances that may exceed a budget."""
    routes = sum(
        len(model.servers(budget, "publishers")) * len(model.servers(budget, "subscribers")) for budget in model.budgets
    )
    return (
        _PER_DISTANCE
        * (len(model.arcs) + len(model.topology.colours) + routes)
        * routes
        * _failure_factor(model.topology)
    )


def expected_budget_seconds(model: BudgetModel, asked: Collection[Budget]) -> float:
    """Estimate the CPU seconds of the search for paths that exceed the `asked` budgets."""
    transit_arcs = [arc for arc in model.arcs if not model.is_stub[arc.tail] and not model.is_stub[arc.head]]
    # Without configured routes, a script joins the arcs of a chain into one.
    branching_arcs = sum(len(model.hops[arc.tail]) > 2 for arc in transit_arcs)
    publishers = {budget: len(model.servers(budget, "publishers")) for budget in asked}
    size = 0.0
    for dest, served in model.by_destination.items():
        sources = sum(publishers.get(budget, 0) for budget, _ in served)
        arcs = 2 * len(transit_arcs) if model.leaves_shortest_paths(dest) else branching_arcs
        arcs += 2 * sources + len(model.topology.colours)
        size += arcs * max(1, arcs / _EASY_ARCS) * sources**0.5
    return _PER_ARC * size * _failure_factor(model.topology)


def configured_destinations(topology: Topology) -> int:
    """Count the required destinations whose messages may follow anything but the shortest working paths."""
    homes = {home for topic in topology.topics for home in topic.subscribers} or set(range(len(topology.brokers)))
    dests = homes.union(*(targets_of(topology.takeover, home, "subscribers") for home in homes))
    if topology.protocol == "shortest-path" and topology.heals and topology.recovery_rows is None:
        dests &= hub_routed(topology).union(dest for row in topology.table_rows for dest in row.destinations)
    return len(dests)


def expected_delivery_seconds(topology: Topology, dests: int) -> float:
    """Estimate the CPU seconds of `SmtEngine.delivery_fault`, with a number of `configured_destinations`."""
    size = len(topology.brokers) + len(topology.links) + len(topology.colours)
    clients = sum(len(topic.publishers) + len(topic.subscribers) for topic in topology.topics)
    searched = size * _failure_factor(topology)
    separation = _PER_SEPARATION * size * max(1, searched / _EASY_SEPARATION)
    loss = _PER_LOSS * size * max(1, searched / _EASY_LOSS)
    return _PER_CLIENT * clients + separation + dests * loss


def expected_uplink_seconds(topology: Topology) -> float:
    """Estimate the CPU seconds of one script of `SmtEngine.unsafe_uplinks`. Only the hubs make its search hard."""
    size = len(topology.brokers) + len(topology.links) + len(topology.colours)
    hubs = sum(broker.transit for broker in topology.brokers)
    seconds = _PER_SEPARATION * size * max(1, hubs * _failure_factor(topology) / _EASY_HUBS)
    if hub_routed(topology):
        subscribers = max((len(topic.subscribers) for topic in topology.topics), default=len(topology.brokers))
        seconds += expected_delivery_seconds(topology, min(subscribers, configured_destinations(topology)))
    return seconds


def _failure_factor(topology: Topology) -> int:
    """Return how much longer a search takes than it does with a single failure."""
    tolerate = topology.tolerate if topology.recovery_rows is None else None
    failures = max((case.size for case in tolerate.cases), default=1) if tolerate is not None else 1
    return int(_PER_FAILURE ** min(max(failures - 1, 0), 20))

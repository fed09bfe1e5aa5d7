"""Restrict a routing model to the routes and failures that its budgets need.

The result has the declared colours under their own numbers, followed by the selected failures. It recomputes the next
hops only towards the brokers that may serve a measured subscriber, so it answers no query about any other destination.

A *colour* is a failure scenario.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.analysers.routed.budgets.failures import select_failures
from momlint.analysers.routed.budgets.twins import Twins
from momlint.analysers.routed.overlay.build import failure_masks
from momlint.analysers.routed.overlay.form import NO_ROW, Overlay
from momlint.analysers.routed.overlay.healing import healed_towards
from momlint.analysers.routed.questions.spread import Distributor, HealedRoutes
from momlint.analysers.routed.recovery import implied
from momlint.analysers.routed.recovery.colours import FailedElements
from momlint.model.topology.resolved import Tolerate
from momlint.model.topology.takeover import targets_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from momlint.analysers.routed.budgets.model import BudgetModel
    from momlint.model.topology.resolved import Topic, Topology


class BudgetScope(NamedTuple):
    """A `topology` without the omitted twins in its topics, and its `overlay`.

    `incomplete` names the topics that need more failures than the overlay has. `unfinished` holds the reason for
    each topic whose next hops a worker did not compute, by its index.
    """

    topology: Topology
    overlay: Overlay
    incomplete: list[str]
    unfinished: dict[int, str]


def budget_scope(model: BudgetModel, twins: Twins, spread: Distributor | None = None) -> BudgetScope:
    """Return the scope of a topology whose brokers always compute shortest paths."""
    topology = model.topology
    # A budget for normal operation alone needs no failures.
    tolerate = topology.tolerate if implied.selects_failures(topology) else None
    topics = list(topology.topics)
    budgeted = []
    for index in sorted({budget.topic for budget in model.budgets}):
        topics[index] = twins.measured(topics[index])
        budgeted.append(topics[index])
    on_workers = None if spread is None else spread.route_failures
    selected, incomplete = select_failures(model, tolerate or Tolerate(), budgeted, implied.MAX_IMPLIED, on_workers)

    failures = [FailedElements(tuple(colour.failed_links), tuple(colour.failed_brokers)) for colour in topology.colours]
    failures = failures or [FailedElements()]
    known = {failure for failure, colour in zip(failures, topology.colours, strict=False) if not colour.incomplete}
    if not topology.colours_declared:
        known.add(FailedElements())
    failures += (failure for failure in selected if failure not in known)
    failed_link, failed_broker = failure_masks(failures, model.overlay.links, model.overlay.n)
    failing = replace(model.overlay, failed_link=failed_link, failed_broker=failed_broker)
    overlay, unhealed = _healed(failing, _destinations(topology, budgeted), spread)
    unfinished: dict[int, str] = {}
    for dest, reason in unhealed.items():
        unfinished |= {budget.topic: reason for budget, _ in model.by_destination.get(dest, ())}
    return BudgetScope(replace(topology, topics=topics), overlay, incomplete, unfinished)


def _destinations(topology: Topology, topics: Sequence[Topic]) -> list[int]:
    """Return the brokers that may serve the subscribers of some topics, ascending."""
    homes = {broker for topic in topics for broker in topic.subscribers}
    return sorted(homes.union(*(targets_of(topology.takeover, home, "subscribers") for home in homes)))


def _healed(overlay: Overlay, dests: Sequence[int], spread: Distributor | None) -> tuple[Overlay, dict[int, str]]:
    """Return the routing model with next hops towards `dests` that avoid the failures of each colour.

    Also return the reason for each destination that a worker did not finish.
    """
    rows = np.array(dests, np.int64)
    healed = None if spread is None else spread.healed(overlay, rows)
    key, hop, unfinished = healed or HealedRoutes(*healed_towards(overlay, rows), {})
    return replace(overlay, delta_key=key, delta_next=hop, delta_row=np.full(key.size, NO_ROW, np.int32)), unfinished

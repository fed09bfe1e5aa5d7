"""MOM408: report routes that no message uses."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from momlint.analysers.routed.diagnosis.context import CheckContext
from momlint.analysers.routed.diagnosis.subjects import hop
from momlint.analysers.routed.diagnosis.wording import colour_names, in_colours
from momlint.analysers.routed.overlay.ragged import distinct, without
from momlint.base.phrasing import listed, phrase
from momlint.findings import Draft

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.analysers.routed.diagnosis.recovery_facts import RouteFault
    from momlint.findings import Subject


def find(context: CheckContext) -> Iterator[Draft]:
    """Yield one finding per route that is unusable in some or all colours. A pattern may match unusable entries."""
    facts = context.recovery
    if facts is None or not context.is_whole("brokers", "links", "failures.recovery"):
        return
    table = facts.table
    for row in facts.entries.idle.tolist():
        broker, to = context.name(int(table.broker[row])), context.name(int(table.to[row]))
        reason = "the destination is the broker itself" if broker == to else "the route lists no failure scenario"
        yield Draft(
            "MOM408",
            context.row_place(row),
            phrase("unused-route", broker=broker, to=to),
            label=reason,
            help="remove the route",
            data={"broker": broker, "destinations": (to,)},
        )
    idle = set(facts.entries.idle.tolist())
    explained = _Explained(context)
    for fault in facts.idle:
        if fault.row not in idle:
            yield replace(
                _unusable_route(context, fault.row, fault.keys), without=partial(_unreported, context, explained, fault)
            )


def _unusable_route(context: CheckContext, row: int, keys: NDArray[np.int64]) -> Draft:
    """Build the finding for a route that lists failure scenarios in which its destination is unreachable."""
    facts = context.recovery
    assert facts is not None
    names = colour_names(context, distinct(context.overlay.keys.colour_of(keys)).tolist())
    broker, to = context.name(int(facts.table.broker[row])), context.name(int(facts.table.to[row]))
    return Draft(
        "MOM408",
        context.row_place(row),
        phrase("unusable-route", broker=broker, to=to, colours=in_colours(names)),
        label=f"`{to}` is unreachable after this failure",
        help=f"remove {listed(names)} from the route's `colours`",
        data={"broker": broker, "destinations": (to,), "colours": names},
    )


def _unreported(
    context: CheckContext, explained: _Explained, fault: RouteFault, is_reported: Callable[[Subject], bool]
) -> Draft | None:
    """Rebuild an unusable-route finding without the entries that an already reported missing link explains."""
    keys = without(fault.keys, explained.by(is_reported))
    return _unusable_route(context, fault.row, keys) if len(keys) else None


class _Explained:
    """Finds routing entries that are unusable only because a link is undeclared."""

    def __init__(self, context: CheckContext) -> None:
        self.context = context
        self._known: dict[tuple[tuple[int, int], ...], NDArray[np.int64]] = {}

    def by(self, is_reported: Callable[[Subject], bool]) -> NDArray[np.int64]:
        """Return the routing entries that adding the reported missing links would make usable.

        Each entry is encoded as ``(colour * n + dest) * n + broker``.
        """
        context = self.context
        hops = tuple(ends for ends in context.causes.hops_without_link if is_reported(hop(*ends)))
        if hops not in self._known:
            facts = context.recovery
            assert facts is not None
            keys = distinct(np.concatenate([fault.keys for fault in facts.idle]))
            self._known[hops] = context.causes.joined_by_links(keys, list(hops)) if hops else np.empty(0, np.int64)
        return self._known[hops]

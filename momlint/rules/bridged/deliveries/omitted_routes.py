"""Gives the violated routes without a finding to a finding of their rule, so that a baseline cannot hide them.

A cause gets one finding. Suppose that a filter drops ``sales`` for ``lake`` in the scenario ``red``, and for ``pond``
in ``blue``. The finding names only ``red``. If a baseline accepted it before ``pond`` subscribed, the check must fail
now. The limits on examples and findings omit routes too.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TypeVar

from momlint.findings import Affected, Draft
from momlint.findings.routes import DetailedRoutes, RoutePart
from momlint.prove.conclusions import FaultyRoutes

_Part = TypeVar("_Part", bound=RoutePart)


def in_scenario(draft: Draft, name: str) -> Draft:
    """Return a finding whose routes are faulty only in a named scenario."""

    def limited(parts: Sequence[_Part]) -> list[_Part | DetailedRoutes]:
        return [part._replace(scenario=name) if isinstance(part, DetailedRoutes) else part for part in parts]

    affected = draft.affected and replace(draft.affected, routes=limited(draft.affected.routes))
    return replace(draft, affected=affected, faults=limited(draft.faults))


def with_omitted_routes(drafts: Sequence[Draft], faulty: Iterable[FaultyRoutes]) -> list[Draft]:
    """Add each omitted route to the last finding with its rule, and if possible with its topic and subscriber."""
    # `shown` has the bit set of the publishers that the findings name for each route. `positions` has the index of the
    # last finding with each likeness.
    shown: dict[Hashable, int] = defaultdict(int)
    positions: dict[tuple[str, ...], int] = {}
    for position, draft in enumerate(drafts):
        for detail in _details_of(draft):
            shown[_identity(draft.code, detail)] |= detail.routes.publishers
            positions |= dict.fromkeys(_likenesses(draft.code, detail), position)
    omitted: dict[int, list[DetailedRoutes]] = defaultdict(list)
    for state in faulty:
        for detail in state.details:
            rest = detail.among(~shown[_identity(state.code, detail)])
            carriers = [positions[key] for key in _likenesses(state.code, detail) if key in positions]
            if rest.routes.publishers and carriers:
                omitted[carriers[0]].append(rest)
    return [
        replace(draft, faults=(*draft.faults, *omitted[position])) if position in omitted else draft
        for position, draft in enumerate(drafts)
    ]


def _details_of(draft: Draft) -> Iterator[DetailedRoutes]:
    parts = *(draft.affected or Affected()).routes, *draft.faults
    return (part for part in parts if isinstance(part, DetailedRoutes))


def _identity(code: str, detail: DetailedRoutes) -> Hashable:
    # The search makes one subset for each class. Hashing its filters for each route would be slow.
    return code, detail.topic, detail.subscriber, id(detail.subset), detail.scenario


def _likenesses(code: str, detail: DetailedRoutes) -> tuple[tuple[str, ...], ...]:
    """Return what a route may share with a finding, the most specific first."""
    return (code, detail.topic, detail.subscriber), (code, detail.topic), (code,)

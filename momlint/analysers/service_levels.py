"""Combines the findings of the service levels of one topology, and words their scopes.

Both analysers check each level as if its ``tolerate`` were that of the file, and only its entries had to be delivered.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from typing import TYPE_CHECKING

from momlint.analysers.scopes import described_level, described_loss
from momlint.base.phrasing import reason_of
from momlint.findings import Affected, Draft, Place
from momlint.findings.verdict import LevelScope
from momlint.model.topology.service_levels import ServiceLevel, default_tolerate, has_service_levels, service_levels

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topology


def merged_findings(topology: Topology, by_level: Sequence[tuple[ServiceLevel, Sequence[Draft]]]) -> list[Draft]:
    """Return the findings of one rule in all levels. A fault that several levels share gets one finding."""
    if not has_service_levels(topology):
        return [draft for _, drafts in by_level for draft in drafts]
    with_routes = sum(_has_routes(topology, level) for level, _ in by_level)
    empty_levels: Counter[Place] = Counter()
    for _, drafts in by_level:
        empty_levels.update(draft.place for draft in drafts if _is_empty_colour(draft))
    merged: list[Draft] = []
    position_of: dict[tuple[object, ...], int] = {}
    for level, drafts in by_level:
        earlier = dict(position_of)
        for found in drafts:
            if _is_empty_colour(found) and empty_levels[found.place] < with_routes:
                continue  # The colour leaves the routes of another level.
            draft = _at_own_entry(topology, level, found)
            identity = draft.code, draft.place, draft.warned, draft.noted, reason_of(draft.message)
            # `momlint.lint.shared_scenarios` joins the cuts of one colour.
            if identity in earlier and draft.code != "MOM506":
                merged[earlier[identity]] = _joined(merged[earlier[identity]], draft)
            else:
                position_of.setdefault(identity, len(merged))
                merged.append(draft)
    return merged


def _has_routes(topology: Topology, level: ServiceLevel) -> bool:
    return any(topic.routes for topic in level.topics) or bool(level.is_default and topology.subscriptions)


def _is_empty_colour(draft: Draft) -> bool:
    return reason_of(draft.message) == "empty-scenario"


def _at_own_entry(topology: Topology, level: ServiceLevel, draft: Draft) -> Draft:
    """Move a finding at the ``tolerate`` of a level to the equal one of the first entry that it affects."""
    shared = None if level.tolerate is None else level.tolerate.place
    if shared is None or not draft.place.is_inside(shared) or not level.topics:
        return draft
    names = set(draft.affected.topics) if draft.affected else {level.topics[0].name}
    first = next((topic for topic in level.topics if topic.name in names), None)
    tolerate = first and (first.tolerate or default_tolerate(topology))
    if tolerate is None or (own := tolerate.place) is None:
        return draft
    label_place = None if draft.label_place is None else draft.label_place.moved(shared, own)
    return replace(draft, place=draft.place.moved(shared, own), label_place=label_place)


def _joined(first: Draft, second: Draft) -> Draft:
    """Return a finding that also has the topics and the subjects of another one."""
    affected = first.affected or second.affected
    if first.affected and second.affected:
        topics = tuple(dict.fromkeys((*first.affected.topics, *second.affected.topics)))
        # The levels may need the same pairs of brokers, so only the larger number is certain.
        pairs = max(first.affected.pairs, second.affected.pairs)
        affected = Affected(topics, pairs, (*first.affected.routes, *second.affected.routes))
    return replace(
        first,
        affected=affected,
        about=[*dict.fromkeys((*first.about, *second.about))],
        undelivered=(*first.undelivered, *second.undelivered),
        faults=(*first.faults, *second.faults),
    )


def level_scopes(topology: Topology) -> tuple[LevelScope, ...]:
    """Return the failures that each group of topics must survive, or nothing if all have those of the file."""
    if not has_service_levels(topology):
        return ()
    names_by_loss: dict[str, list[str]] = {}
    has_subscriptions = any(not interest.local for interest in topology.subscriptions or ())
    loss_of_subscriptions = None
    for level in service_levels(topology):
        loss = described_loss(topology, level.tolerate)
        if level.is_default and has_subscriptions:
            loss_of_subscriptions = loss
            names_by_loss.setdefault(loss, [])
        usual, durable = (described_level(topology, level.tolerate, is_durable=flag) for flag in (False, True))
        for topic in level.topics:
            if topic.subscribers or topic.queues:
                names_by_loss.setdefault(durable if topic.durable else usual, []).append(topic.name)
    return tuple(
        LevelScope(tuple(names), loss, has_subscriptions=loss == loss_of_subscriptions)
        for loss, names in names_by_loss.items()
    )

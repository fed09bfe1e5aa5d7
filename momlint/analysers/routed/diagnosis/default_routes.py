"""Report a wrong default route of a table file once, and not for each destination."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from momlint.analysers.routed.diagnosis.places import SourceMap
from momlint.base.phrasing import counted
from momlint.findings import Affected, Draft, Place


def merge_by_route(context: SourceMap, drafts: list[Draft]) -> list[Draft]:
    """Merge the findings of one rule that are at the same default route of a table file."""
    rows = context.file_rows
    if rows is None or len(drafts) < 2:
        return drafts
    defaults = rows.default_places()
    groups: dict[Place | int, list[Draft]] = {}
    for index, draft in enumerate(drafts):
        is_at_default = draft.place in defaults and "destinations" in draft.data
        groups.setdefault(draft.place if is_at_default else index, []).append(draft)
    return [merged for group in groups.values() for merged in _merged(context, group)]


def _merged(context: SourceMap, drafts: Sequence[Draft]) -> Sequence[Draft]:
    """Return the finding with the greatest impact, with the destinations of all. One destination needs no merge."""
    if len(drafts) == 1:
        return drafts
    destinations: dict[str, None] = {}
    for draft in drafts:
        names = draft.data["destinations"]
        assert isinstance(names, tuple)
        destinations |= dict.fromkeys(names)
    if len(destinations) == 1:
        return drafts
    impacts = [draft.affected for draft in drafts if draft.affected is not None]
    affected = {topic for impact in impacts for topic in impact.topics}
    topics = tuple(topic.name for topic in context.topology.topics if topic.name in affected)
    example = max(drafts, key=lambda draft: draft.affected.pairs if draft.affected else 0)
    others = f"the same fault affects {counted(len(destinations) - 1, 'other destination')}"
    merged = replace(
        example,
        label=f"{example.label}; {others}" if example.label else others,
        data={**example.data, "destinations": tuple(destinations)},
        affected=Affected(topics, sum(impact.pairs for impact in impacts)),
        about=[subjects for draft in drafts for subjects in draft.about],
        rank=min(draft.rank for draft in drafts),
        without=None,
    )
    return [merged]

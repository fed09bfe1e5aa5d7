"""Resolves ``failures.unprotected``, the brokers that a tolerated failure may cut off."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from momlint.base.phrasing import phrase
from momlint.findings import Place
from momlint.model.topology.resolution.brokers import BrokerResolver
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Colour, Tolerate
from momlint.model.topology.short_forms.empty_entries import empty_requirement, needless_fallback

_PATH = ("failures", "unprotected")


def with_unprotected(
    context: ResolutionContext, brokers: BrokerResolver, tolerate: Tolerate | None, colours: Sequence[Colour]
) -> Tolerate | None:
    """Add the unprotected brokers of all documents to a requirement.

    An unreadable item drops the requirement, which would otherwise report each cut that the item accepts.
    """
    entries = _resolve_entries(context, brokers)
    if "failures.unprotected" in context.incomplete and "failures.tolerate" not in context.incomplete:
        context.incomplete.add("failures.tolerate")
        return None
    if tolerate is not None and (tolerate.has_failures or tolerate.domain_counts):
        names = {brokers.declared[broker].id for selected in entries.values() for broker in selected}
        unprotected = frozenset(node for name in names for node in brokers.failing_with(name))
        return replace(tolerate, unprotected=unprotected, unprotected_entries=entries)
    # For a cluster, the key also accepts the loss in a scenario.
    failed = {broker for colour in colours for broker in colour.failed_brokers}
    designed = (name for name in context.origins.members if name in brokers.index or name in brokers.clusters)
    lost_clusters = failed.intersection(broker for name in designed for broker in brokers.named(name))
    if (
        entries
        and all(map(lost_clusters.isdisjoint, entries.values()))
        and context.incomplete.isdisjoint(("failures", "failures.tolerate"))
    ):
        place = Place(next(iter(entries)).document, _PATH, "key")
        help_ = "add `tolerate`, or remove `unprotected`; to accept the cut of a scenario, ignore its MOM506"
        # The scenarios are proved without the key. Without them, no failure is checked although one is expected.
        report = needless_fallback if "failures.colours" in context.section_places else empty_requirement
        context.drafts.append(report(place, "unprotected", phrase("no-tolerated-failure"), help_))
    return tolerate


def _resolve_entries(context: ResolutionContext, brokers: BrokerResolver) -> dict[Place, list[int]]:
    """Resolve each written item to its brokers. An unknown one makes the section incomplete."""
    entries: dict[Place, list[int]] = {}
    for document, model in context.models:
        if model.failures is None:
            continue
        for position, name in enumerate(model.failures.unprotected or ()):
            path = (*_PATH, context.source_index(document, _PATH, position))
            broker = brokers.look_up(name, document, path)
            if broker is None:
                context.incomplete.add("failures.unprotected")
            else:
                entries.setdefault(Place(document, path), []).extend(brokers.with_servers(name, broker))
    return entries

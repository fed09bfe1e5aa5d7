"""Describes the limits that a broker's settings, commands and policies give to its existing topics and queues."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from momlint.deployments.changes.effects.records import FieldValue, ManagedObject, RevisionSpan
from momlint.model.facts.amounts import UNLIMITED, duration_text
from momlint.model.facts.queue_limits import ConfiguredLimit, QueueLimits
from momlint.model.facts.stores import Cluster
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.model import Project, real_place
from momlint.source.values import walk

RETENTION: Final = "retention"
#: The fields of a broker or a store, in the order of `_limits_in`.
LIMIT_FIELDS: Final = (RETENTION, "size limit", "length limit")


def default_limits(cluster: Cluster, project: Project) -> dict[str, FieldValue]:
    """Return the known limits of the topics that have none of their own."""
    limits = cluster.default_topic.limits if cluster.default_topic else None
    return {} if limits is None else _fields(limits, project)


def limited_stores(
    broker: ManagedObject, cluster: Cluster, project: Project, requests: Sequence[ApiRequest]
) -> Iterator[ManagedObject]:
    """Yield the stores whose limits are known. The limits that only a new store would get are `ignored_fields`."""
    updates = (request for request in requests if request.method in ("PATCH", "PUT"))
    values = (value for request in updates for _, value in walk(request.body))
    updated = {(value.source.file, value.span.start.line) for value in values}
    for store in cluster.stores:
        if store.limits is None or not store.name or store.is_implicit:
            continue
        ignored = set(LIMIT_FIELDS)
        for field, limit in _limits_in(store.limits).items():
            is_update = limit is not None and (limit.location[0], limit.location[1].start.line) in updated
            if limit is not None and (limit.is_policy or (store.is_topic and is_update)):
                ignored.remove(field)
        yield replace(
            broker,
            kind="store.topic" if store.is_topic else "store.queue",
            address=f"{store.node}/{store.name}",
            name=store.name,
            at=RevisionSpan(*real_place(project, *store.location)),
            fields=_fields(store.limits, project),
            ignored_fields=frozenset(ignored),
            contents=(),
        )


def _limits_in(limits: QueueLimits) -> dict[str, ConfiguredLimit | None]:
    """Return the limits by field. A store that refuses further messages keeps those beyond its size."""
    if limits.refuses_overflow:
        limits = limits._replace(max_bytes=None, max_messages=None)
    return dict(zip(LIMIT_FIELDS, (limits.max_age, limits.max_bytes, limits.max_messages), strict=True))


def _fields(limits: QueueLimits, project: Project) -> dict[str, FieldValue]:
    fields = {}
    for field, limit in _limits_in(limits).items():
        if limit is None:
            fields[field] = FieldValue(str(math.inf), written=UNLIMITED)
        elif limit.amount is not None:
            if limit.amount == math.inf:
                written = UNLIMITED
            else:
                written = duration_text(limit.amount, is_exact=True) if field == RETENTION else str(limit.amount)
            at = RevisionSpan(*real_place(project, *limit.location))
            fields[field] = FieldValue(str(float(limit.amount)), at, written=written)
    return fields

"""MOM409: reports each broker that can fail together with all its ``takeover`` targets."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.analysers.bridged.context import BridgedContext
from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.model.topology.service_levels import has_service_levels


def find(context: BridgedContext) -> Iterator[Draft]:
    """Yield the findings, if the topology has ``takeover``."""
    if context.topology.takeover_places:
        yield from context.run(phrase("standby-check"), _failed_targets)


def _failed_targets(context: BridgedContext) -> Iterable[Draft]:
    from momlint.analysers.bridged.fault_tolerance.failed_targets import failed_targets
    from momlint.analysers.bridged.fault_tolerance.levels import LevelSearch, ends_of

    if not has_service_levels(context.topology):
        return failed_targets(context.topology)

    def in_level(search: LevelSearch) -> Iterator[Draft]:
        topology = search.outcomes.relay.topology
        ends = ends_of(search.outcomes.listed.required)
        for topic in search.level.topics:
            ends.update(topic.publishers, topic.subscribers, (queue.broker for queue in topic.queues))
        if search.level.is_default:
            ends.update(entry.broker for entry in (*(topology.subscriptions or ()), *(topology.publications or ())))
        return failed_targets(topology, ends)

    return context.in_levels(in_level)

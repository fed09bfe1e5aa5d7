"""Splits a bridge into parallel routes if it sends a duplicate for each matching filter.

A route forwards each message once. Some brokers send ``a/b`` twice over a bridge with the filters ``a/#`` and ``+/b``.
The filters are therefore divided into layers that have no overlaps inside them, and each layer becomes a route.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from itertools import combinations

from momlint.base.phrasing import phrase
from momlint.model.network.filter_layers import MAX_FILTERS, is_doubtful_overlap, layers_of, may_overlap
from momlint.model.network.model import Filter, Route
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.mqtt.filters import intersection, narrowed
from momlint.readers.products.mqtt.samples import has_sample
from momlint.readers.products.mqtt.server import server_of
from momlint.source.gaps import Effect


def split_copies(broker: BrokerBuilder, route: Route, remote: BrokerBuilder | None) -> list[Route]:
    """Split a route into one for each copy that a message can have. Report in `broker` if the copies are unknown."""
    duplicates = len(route.filters) > 1 and _duplicates(broker, route, remote)
    if duplicates is False or not may_overlap(entry.pattern for entry in route.filters):
        return [route]
    if len(route.filters) > MAX_FILTERS:
        if duplicates or remote is not None:
            message = phrase("overlap-not-tested", limit=MAX_FILTERS)
            broker.incomplete(route.at, message, "replace some filters with wildcards")
        return [route]
    is_mosquitto = broker.kind == "mosquitto"
    # Mosquitto subscribes once to equal filters.
    first = {entry.pattern: entry for entry in reversed(route.filters)}
    layers = _layers([entry for entry in route.filters if not is_mosquitto or first[entry.pattern] is entry])
    if len(layers) == 1:
        return [route]
    if duplicates is None:
        if remote is None:  # Duplicates at an external broker are not reported in any version.
            return [route]
        _report_version(broker, route.filters)
        return [route._replace(assumes=(*route.assumes, "one-copy-per-link"))]
    if is_mosquitto:
        if any(map(has_sample, route.filters)):
            broker.settings = replace(server_of(broker), has_split_samples=True)
        layers = [[part for entry in layer for part in _remapped(entry, route.filters)] for layer in layers]
    route = route._replace(unmodelled="sends a copy for each of its overlapping filters")
    names = (f"{route.bridge} #{number + 1}" if number else route.bridge for number in range(len(layers)))
    direction = "out" if route.outward else "in"
    return [
        route._replace(id=f"{name}.{direction}", bridge=name, at=layer[0].at, filters=tuple(layer))
        for name, layer in zip(names, layers, strict=True)
    ]


def _duplicates(broker: BrokerBuilder, route: Route, remote: BrokerBuilder | None) -> bool | None:
    """Return whether the sender of a route sends a copy for each matching filter, or None if that is unknown."""
    if broker.kind not in ("mosquitto", "rsmb"):
        is_one_source = broker.kind == "emqx" and len({entry.pattern for entry in route.filters}) == 1
        return route.outward or is_one_source or broker.kind == "vernemq"
    sender = broker if route.outward else remote
    if sender is None:
        return False  # The MQTT specification allows one copy or several.
    return (sender.kind == "mosquitto" and route.connection in server_of(broker).mqtt5) or server_of(sender).duplicates


def _layers(filters: Sequence[Filter]) -> list[list[Filter]]:
    """Group the filters so that those in a group do not overlap. The filters of one EMQX rule count as one."""
    rules: dict[object, list[Filter]] = {}
    for entry in filters:
        rules.setdefault(entry.at, []).append(entry)
    return layers_of(rules.values(), lambda entry: entry.pattern)


def _remapped(subscription: Filter, filters: Sequence[Filter]) -> list[Filter]:
    """Return the parts of a subscription. Mosquitto renames every copy by the first matching line with a prefix."""
    parts = []
    for entry in filters:
        common = intersection(subscription.pattern, entry.pattern)
        # A line without a prefix renames nothing, so it counts only if it is the subscription itself.
        if common is not None and (entry.strip or entry.add or entry is subscription):
            parts.append(narrowed(entry, common)._replace(at=subscription.at))
            if common == subscription.pattern:
                break
    return parts


def _report_version(broker: BrokerBuilder, filters: Sequence[Filter]) -> None:
    second = next((later for earlier, later in combinations(filters, 2) if _needs_note(earlier, later)), None)
    if second is None:
        return
    message = phrase("overlapping-topic-lines")
    file = broker.file_of(second.at)
    if not any(
        (problem.file, problem.span, problem.message) == (file, second.at.span, message) for problem in broker.problems
    ):
        help_ = "remove the overlap, set `allow_duplicate_messages false`, or set `version` in a topology file"
        broker.incomplete(second.at, message, help_, effect=Effect.FILTER | Effect.COUNT)


def _needs_note(earlier: Filter, later: Filter) -> bool:
    renames_alike = (earlier.strip, earlier.add) == (later.strip, later.add)
    return is_doubtful_overlap(earlier.pattern, later.pattern, renames_alike=renames_alike)

"""Splits a bridge into parallel links if it sends a copy for each matching filter."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations
from typing import Final

from momlint.network.model import Filter, Route
from momlint.products.builder import BrokerBuilder
from momlint.products.mqtt.filters import covers, intersection, narrowed, overlap
from momlint.products.mqtt.samples import has_sample
from momlint.products.mqtt.server import server_of

#: The largest number of filters of one link that are tested for overlap.
MAX_FILTERS: Final = 1_000


def split_copies(native: BrokerBuilder, link: Route, remote: BrokerBuilder | None) -> list[Route]:
    """Return one link for each copy that a message can have on `link`."""
    duplicates = len(link.passes) > 1 and _duplicates(native, link, remote)
    if duplicates is False:
        return [link]
    if len(link.passes) > MAX_FILTERS:
        if duplicates:
            message = f"this bridge has more than {MAX_FILTERS} filters, so they are not tested for overlap"
            native.incomplete(link.at, message, "replace some filters with wildcards")
        return [link]
    is_mosquitto = native.kind == "mosquitto"
    # Mosquitto subscribes once to equal filters.
    first = {one.filter: one for one in reversed(link.passes)}
    layers = _layers([one for one in link.passes if not is_mosquitto or first[one.filter] is one])
    if len(layers) == 1:
        return [link]
    if duplicates is None:
        if remote is not None:  # Duplicates at an external broker are not reported in any version.
            _report_version(native, link.passes)
        return [link]
    if is_mosquitto:
        server_of(native).has_split_samples |= any(map(has_sample, link.passes))
        layers = [[part for one in layer for part in _remapped(one, link.passes)] for layer in layers]
    link = replace(link, unmodelled="sends a copy for each of its overlapping filters")
    name, _, direction = link.id.rpartition(".")
    return [
        replace(link, id=f"{name} #{number + 1}.{direction}" if number else link.id, at=layer[0].at, passes=layer)
        for number, layer in enumerate(layers)
    ]


def _duplicates(native: BrokerBuilder, link: Route, remote: BrokerBuilder | None) -> bool | None:
    if native.kind not in ("mosquitto", "rsmb"):
        is_one_source = native.kind == "emqx" and len({one.filter for one in link.passes}) == 1
        return link.outward or is_one_source or native.kind == "vernemq"
    sender = native if link.outward else remote
    if sender is None:
        return False  # The MQTT specification allows one copy or several.
    return (sender.kind == "mosquitto" and link.connection in server_of(native).mqtt5) or server_of(sender).duplicates


def _layers(passes: list[Filter]) -> list[list[Filter]]:
    """Group the filters so that those in a group do not overlap. The filters of one EMQX rule count as one."""
    rules: dict[object, list[Filter]] = {}
    for one in passes:
        rules.setdefault(one.at, []).append(one)
    layers: list[list[Filter]] = []
    for rule in rules.values():
        for layer in layers:
            if not any(overlap(one.filter, other.filter) for one in rule for other in layer):
                layer.extend(rule)
                break
        else:
            layers.append(rule)
    return layers


def _remapped(subscription: Filter, passes: list[Filter]) -> list[Filter]:
    """Return the parts of a subscription. Mosquitto renames every copy by the first matching line with a prefix."""
    parts = []
    for one in passes:
        common = intersection(subscription.filter, one.filter)
        if common is not None and (one.strip or one.add or one is subscription):
            parts.append(narrowed(one, common)._replace(at=subscription.at))
            if common == subscription.filter:
                break
    return parts


def _report_version(native: BrokerBuilder, passes: list[Filter]) -> None:
    second = next((later for one, later in combinations(passes, 2) if _needs_note(one, later)), None)
    if second is None:
        return
    message = "Mosquitto 2.1 sends a copy for each overlapping topic line; this check assumes 2.0, which sends one"
    file = native.texts[second.at.text][0]
    if not any((one.file, one.span, one.message) == (file, second.at.span, message) for one in native.problems):
        help_ = "use patterns that do not overlap, set `allow_duplicate_messages false`, or set `version` in a manifest"
        native.incomplete(second.at, message, help_, is_filter=True)
        native.unknown_counts.append(native.problems[-1])


def _needs_note(one: Filter, later: Filter) -> bool:
    """Return whether two lines overlap, other than as a redundant line (MOM805) or as the fix for one."""
    is_exception = covers(later.filter, one.filter) and (one.strip, one.add) != (later.strip, later.add)
    return overlap(one.filter, later.filter) and not covers(one.filter, later.filter) and not is_exception

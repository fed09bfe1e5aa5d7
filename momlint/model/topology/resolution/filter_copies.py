"""Splits the links of a design whose sender forwards a copy for each matching filter, as its files would be split.

The sender's ``version`` decides. Without one, overlapping filters are a gap. If one of them only lies inside the
other, the proof assumes an earlier version instead. The parts of a link share its connection, so they fail together.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import combinations

from momlint.base.phrasing import phrase
from momlint.base.versions import parse_version
from momlint.findings import Draft, Place
from momlint.model.facts.syntaxes import SYNTAXES
from momlint.model.network.topics import MAX_FILTERS, MQTT_FILTERS, is_doubtful_overlap, layers_of, may_overlap
from momlint.model.topology.resolution.context import ResolutionContext
from momlint.model.topology.resolved import Link, LinkFilter, Topology


def add_copies(context: ResolutionContext, topology: Topology, since: tuple[int, ...]) -> None:
    """Split the links whose sender has the release `since` or a later one. The other links keep their indices."""
    stated = dict(_stated_behaviour(context, topology, since))
    links = [*topology.links]
    gaps: dict[Place, Draft] = {}
    for number, link in enumerate(topology.links):
        subscriptions = _subscriptions(link, topology)
        if not may_overlap(entry.filter for entry in subscriptions):
            continue
        ends = [topology.brokers[end] for end in (link.tail, link.head)]
        senders = ends[:1] if link.one_way else ends
        copies = [stated.get(sender.id) for sender in senders]
        # Duplicates at or from an external broker are not reported without a version.
        is_unknown = None in copies and not any(end.external for end in ends)
        gap = None
        if len(subscriptions) > MAX_FILTERS:
            if any(copies) or is_unknown:
                message = phrase("overlap-not-tested", limit=MAX_FILTERS)
                gap = Draft("MOM816", link.place, message, "replace some filters with wildcards")
        elif any(copies):
            links[number], *others = _split(link, subscriptions, [*map(bool, copies)])
            links += others
        elif is_unknown:
            gap = _version_gap(subscriptions)
            if gap is None and len(layers_of(([entry] for entry in subscriptions), lambda entry: entry.filter)) > 1:
                topology.assumed_versions |= {"one-copy-per-link"}
        if gap is not None:
            gaps.setdefault(context.origins.written(gap.place), gap)
    topology.links = links
    context.drafts += gaps.values()


def _stated_behaviour(
    context: ResolutionContext, topology: Topology, since: tuple[int, ...]
) -> Iterator[tuple[str, bool]]:
    """Yield each broker of which the design says whether it sends a copy for each filter."""
    invalid: dict[Place, Draft] = {}
    for number, model in context.models:
        for name, entry in (model.brokers or {}).items():
            if entry is not None and entry.kind not in (None, topology.product):
                yield name, False
            elif entry is not None and entry.version is not None:
                place = Place(number, ("brokers", name, "version"))
                context.judged_kinds.add(place)
                version = parse_version(entry.version, "the topology file")
                if version.numbers:
                    yield name, version.at_least(*since)
                else:
                    message = phrase("invalid-version", version=entry.version)
                    help_ = "write a release such as `2.0`, or remove `version`"
                    draft = Draft("MOM102", place._replace(part="value"), message, help_, warned=True)
                    invalid.setdefault(context.origins.written(place), draft)
    context.drafts += invalid.values()


def _subscriptions(link: Link, topology: Topology) -> list[LinkFilter]:
    """Return the filters that can each cause a copy. A bridge subscribes once to equal filters."""
    filters = link.filters or ()
    if link.deduplicated or not all(SYNTAXES[entry.syntax or topology.syntax].may_copy_per_filter for entry in filters):
        return []
    first: dict[str, LinkFilter] = {}
    for entry in filters:
        first.setdefault(entry.filter, entry)
    return [entry for entry in first.values() if not entry.deny]


def _version_gap(subscriptions: Sequence[LinkFilter]) -> Draft | None:
    for earlier, later in combinations(subscriptions, 2):
        if is_doubtful_overlap(earlier.filter, later.filter, renames_alike=_effect(earlier) == _effect(later)):
            help_ = "remove the overlap, or set the `version` of the sending broker"
            return Draft("MOM816", later.place, phrase("overlapping-topic-lines"), help_)
    return None


def _effect(entry: LinkFilter) -> tuple[object, ...]:
    return entry.strip, entry.add, entry.to, entry.deny


def _split(link: Link, subscriptions: Sequence[LinkFilter], copies: Sequence[bool]) -> list[Link]:
    """Return a link for each copy. `copies` says whether each direction of `link` sends several."""
    layers = layers_of(([entry] for entry in subscriptions), lambda entry: entry.filter)
    if len(layers) == 1:
        return [link]
    directions = [link]
    if not all(copies):
        latency_back = link.latency_ms if link.latency_ms_back is None else link.latency_ms_back
        forth = replace(link, one_way=True, latency_ms_back=None)
        directions = [forth, replace(forth, tail=link.head, head=link.tail, latency_ms=latency_back)]
    parts: list[Link] = []
    for direction, is_split in zip(directions, copies, strict=False):
        if is_split:
            parts += (replace(direction, filters=_filters_of(layer, link.filters or ())) for layer in layers)
        else:
            parts.append(direction)
    connection = link.connection or link.id
    named = [replace(parts[0], id=link.id, connection=connection)]
    for number, part in enumerate(parts[1:], start=2):
        named.append(replace(part, id=f"{link.id} #{number}", written_id=link.shown_id, connection=connection))
    return named


def _filters_of(layer: Sequence[LinkFilter], filters: Sequence[LinkFilter]) -> tuple[LinkFilter, ...]:
    """Return the filters of a layer's link. The first matching entry of `filters` still renames or denies each copy."""
    parts = []
    for subscription in layer:
        overlaps = []
        for entry in filters[: filters.index(subscription)]:
            if common := MQTT_FILTERS.intersection(subscription.filter, entry.filter):
                strip = entry.strip if common.startswith(entry.strip) else ""
                overlaps.append(entry._replace(place=subscription.place, filter=common, strip=strip))
        if any(_effect(entry) != _effect(subscription) for entry in overlaps):
            parts += overlaps
        parts.append(subscription)
    return tuple(parts)

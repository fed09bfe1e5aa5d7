"""Builds MOM511 for the brokers without a zone or site on which a route depends.

``tolerate: {sites: 1}`` fails the brokers of each site together. A broker without a site would never fail, although it
runs somewhere. That does not matter for a route's own ends, whose loss exempts the route. It matters for a relay, and
for the standby that replaces an end.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Final, TypeAlias

from momlint.analysers.zones import outside_sites, outside_zones
from momlint.base.phrasing import listed, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft
from momlint.model.topology.resolved import Tolerate, Topic, Topology
from momlint.model.topology.service_levels import ServiceLevel, service_levels
from momlint.model.topology.takeover import Role, targets_of

#: Gets some levels and brokers. Yields each of those brokers that passes on an entry's messages, with its key.
FindRelays: TypeAlias = Callable[[Sequence[ServiceLevel], Collection[int]], Iterable[tuple[int, str]]]
#: The rule reports this many written brokers for each key.
MAX_FINDINGS: Final = 20


def unlocated_relays(topology: Topology, find_relays: FindRelays) -> Iterator[Draft]:
    """Yield one finding for each written broker and missing key."""
    for key in ("zone", "site"):
        levels = [level for level in service_levels(topology) if _loses(level.tolerate, key)]
        if brokers := _without(topology, key) if levels else set():
            topics = [topic for level in levels for topic in level.topics]
            needed = [*find_relays(levels, brokers), *_standbys(topology, topics, brokers)]
            assert topology.tolerate is not None
            yield from _drafts(topology, key, needed, topology.tolerate.place_of(f"{key}s"))


def _loses(tolerate: Tolerate | None, key: str) -> bool:
    return tolerate is not None and any(case.sites.most and case.sites.noun == key for case in tolerate.cases)


def _without(topology: Topology, key: str) -> set[int]:
    """Return the brokers that lack a ``zone`` or a ``site``. On Kubernetes, the rules of placement decide the zones."""
    if key == "site":
        names = set(outside_sites(topology))
        return {number for number, broker in enumerate(topology.brokers) if broker.id in names}
    scheduled = {node for cluster in topology.clusters if cluster.placement is not None for node in cluster.nodes}
    return {number for number in outside_zones(topology) if topology.brokers[number].id not in scheduled}


def _standbys(topology: Topology, topics: Sequence[Topic], brokers: Collection[int]) -> Iterator[tuple[int, str]]:
    """Yield those of some `brokers` that take over from an end with a label, each with the key of its entry."""
    if not topology.takeover:
        return
    for topic in topics:
        ends: dict[Role, Sequence[int]] = {"publishers": topic.publishers, "subscribers": topic.subscribers}
        for role, homes in ends.items():
            for home in homes:
                targets = () if home in brokers else targets_of(topology.takeover, home, role)
                yield from ((target, topic.name) for target in targets[:1] if target in brokers)


def _drafts(topology: Topology, key: str, needed: Iterable[tuple[int, str]], required: Place | None) -> Iterator[Draft]:
    names_at: dict[Place, dict[str, None]] = defaultdict(dict)
    topics_at: dict[Place, dict[str, None]] = defaultdict(dict)
    for number, topic in sorted(needed, key=lambda pair: pair[0]):
        broker = topology.brokers[number]
        names_at[broker.place][broker.id] = topics_at[broker.place][topic] = None
    related = [] if required is None else [RelatedDraft(required, f"the loss of a {key} is tolerated here")]
    for place, names in [*names_at.items()][:MAX_FINDINGS]:
        first = next(iter(names))
        yield Draft(
            "MOM511",
            place.key,
            phrase("relay-without-location", broker=first, label=key),
            label=f"has no `{key}`",
            help=f"add `{key}: NAME` to {listed([*names])} under `brokers`",
            related=related,
            affected=Affected(tuple(topics_at[place])),
            data={"broker": first, "key": key},
        )

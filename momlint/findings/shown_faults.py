"""Lists the topics and routes of a finding, so that a baseline accepts only those.

One finding stands for all the faults with one cause. Suppose that a link drops ``audit``, and a baseline records that.
If the link later drops ``payments`` too, the finding still names ``audit``. Its entry therefore has ``faults``:

    [{"topic": "audit", "from": ["east"], "to": ["lake"]}]

An item with only ``topic`` names a topic whose routes the check does not list, and one without ``topic`` holds routes
of any topic. If the check lists no routes, an item such as ``{"routes": 12}`` counts them.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from typing import Any, NamedTuple

from momlint.base.phrasing import counted
from momlint.findings import Affected, Draft, Finding
from momlint.findings.masking import mask
from momlint.findings.routes import PackedRoutes, RouteSet


class ShownFaults(NamedTuple):
    """The faults of a finding, or those that a baseline accepts for one."""

    topics: frozenset[str]
    #: The publishers of the faulty routes, by topic and subscriber. The topic is empty if the check does not tell.
    routes: Mapping[tuple[str, str], frozenset[str]]
    #: The number of faulty routes, if the check does not list them.
    unlisted: int = 0

    def joined(self, other: ShownFaults) -> ShownFaults:
        """Return the faults of both."""
        routes = dict(self.routes)
        for key, publishers in other.routes.items():
            routes[key] = publishers | routes.get(key, frozenset())
        return ShownFaults(self.topics | other.topics, routes, max(self.unlisted, other.unlisted))

    def renamed(self, names: Mapping[str, str]) -> ShownFaults:
        """Return the faults after some brokers have got other names."""
        if not names:
            return self
        routes: dict[tuple[str, str], frozenset[str]] = {}
        for (topic, subscriber), publishers in self.routes.items():
            sources = frozenset(names.get(name, name) for name in publishers)
            _add_routes(routes, topic, sources, [names.get(subscriber, subscriber)])
        return self._replace(routes=routes)

    def first_beyond(self, accepted: ShownFaults) -> str | None:
        """Describe the first of these faults that is not `accepted`, or return None."""
        if accepted.routes or not accepted.unlisted:
            for (topic, subscriber), publishers in self.routes.items():
                if new := publishers - accepted.routes.get((topic, subscriber), frozenset()):
                    subject = f"`{topic}`" if topic else "the route"
                    return f"{subject} from `{min(new)}` to `{subscriber}`"
        if new_topics := self.topics - accepted.topics:
            return f"`{min(new_topics)}`"
        if (self.unlisted or accepted.unlisted) and self._count() > accepted._count():
            return counted(self._count() - accepted._count(), "further route")
        return None

    def _count(self) -> int:
        return max(self.unlisted, sum(map(len, self.routes.values())))

    def as_json(self) -> list[dict[str, Any]]:
        """Return the value of ``faults``. The subscribers with the same topic and publishers share an item."""
        subscribers: dict[tuple[str, frozenset[str]], list[str]] = defaultdict(list)
        for (topic, subscriber), publishers in sorted(self.routes.items()):
            subscribers[topic, publishers].append(subscriber)
        items: list[dict[str, Any]] = []
        for (topic, publishers), names in subscribers.items():
            item = {"topic": topic} if topic else {}
            items.append({**item, "from": sorted(publishers), "to": names})
        items += [{"topic": topic} for topic in sorted(self.topics - {topic for topic, _ in subscribers})]
        if self.unlisted:
            items.append({"routes": self.unlisted})
        return items


def from_json(items: object) -> ShownFaults:
    """Read the value of ``faults``. Raises `ValueError`."""
    if not isinstance(items, list):
        raise ValueError(items)
    topics: set[str] = set()
    routes: dict[tuple[str, str], frozenset[str]] = {}
    unlisted = 0
    for item in items:
        match item:
            case {"routes": int(count)} if len(item) == 1:
                unlisted = count
            case {"topic": str(topic)} if len(item) == 1:
                topics.add(topic)
            case {"from": list(sources), "to": list(targets), **rest} if rest.keys() <= {"topic"}:
                topic = item.get("topic", "")
                if not all(isinstance(name, str) for name in (topic, *sources, *targets)):
                    raise ValueError(item)
                topics.add(topic)
                _add_routes(routes, topic, frozenset(sources), targets)
            case _:
                raise ValueError(item)
    return ShownFaults(frozenset(topics - {""}), routes, unlisted)


def _add_routes(
    routes: dict[tuple[str, str], frozenset[str]], topic: str, publishers: frozenset[str], subscribers: Sequence[str]
) -> None:
    for subscriber in subscribers:
        earlier = routes.get((topic, subscriber))
        routes[topic, subscriber] = publishers if earlier is None else earlier | publishers


def faults_of(finding: Draft | Finding) -> ShownFaults | None:
    """Return the faults of a finding, without secrets. Return None if it concerns no topic or route."""
    affected = finding.affected or Affected()
    if not (affected.topics or affected.pairs or finding.faults):
        return None
    listed = of_routes([*affected.routes, *finding.faults])
    topics = listed.topics.union(map(mask, affected.topics))
    return ShownFaults(topics, listed.routes, 0 if listed.routes else affected.pairs)


def of_routes(parts: Sequence[RouteSet | PackedRoutes]) -> ShownFaults:
    """Return the faults of some routes, without secrets."""
    masked = cache(mask)
    topics = set()
    routes: dict[tuple[str, str], frozenset[str]] = {}
    # Many subscribers miss the same publishers, and then share one set of names.
    names: dict[int, frozenset[str]] = {}
    for topic, subscriber, publishers, brokers in _route_sets(parts):
        topics.add(masked(topic))
        if publishers:
            if publishers not in names:
                names[publishers] = frozenset(masked(brokers[number]) for number in _members(publishers))
            _add_routes(routes, masked(topic), names[publishers], [masked(subscriber)])
    return ShownFaults(frozenset(topics - {""}), routes)


def _route_sets(parts: Sequence[RouteSet | PackedRoutes]) -> Iterator[RouteSet]:
    for part in parts:
        if isinstance(part, RouteSet):
            yield part
            continue
        publishers: dict[int, int] = defaultdict(int)
        for pair in array("q", part.pairs):
            source, destination = divmod(pair, len(part.brokers))
            publishers[destination] |= 1 << source
        for destination, sources in publishers.items():
            yield RouteSet("", part.brokers[destination], sources, part.brokers)


def _members(bits: int) -> Iterator[int]:
    return (number for number, digit in enumerate(reversed(f"{bits:b}")) if digit == "1")

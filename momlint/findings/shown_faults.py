"""Lists the topics and routes of a finding, so that a baseline accepts only those.

One finding stands for all the faults with one cause. Suppose that a link drops ``audit``, and a baseline records that.
If the link later drops ``payments`` too, the finding still names ``audit``. Its entry therefore has ``faults``:

    [{"topic": "audit", "from": ["east"], "to": ["lake"]}]

An item with only ``topic`` names a topic whose routes the check does not list, and one without ``topic`` holds routes
of any topic. If the check lists no routes, an item such as ``{"routes": 12}`` counts them.

If a link blocks some topics of a wildcard entry, a further item has the ends and the filters of that link. ``as`` is
the entry's filter at the link, where a prefix may have changed it:

    {"topic": "plant/#", "as": "east/plant/#", "link": ["hub", "lake"], "filters": [{"filter": "east/plant/orders"}]}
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
from momlint.findings.routes import BlockingLink, FilterRule, LostTopics, PackedRoutes, RoutePart, RouteSet


class ShownFaults(NamedTuple):
    """The faults of a finding, or those that a baseline accepts for one."""

    topics: frozenset[str]
    #: The publishers of the faulty routes, by topic and subscriber. The topic is empty if the check does not tell.
    routes: Mapping[tuple[str, str], frozenset[str]]
    #: The number of faulty routes, if the check does not list them.
    unlisted: int = 0
    #: The links that block some topics of a wildcard entry.
    links: frozenset[BlockingLink] = frozenset()
    #: The topics that those `links` block. Only the faults of a finding have them.
    lost_topics: Sequence[LostTopics] = ()
    #: The same faults of a finding with a count in place of the `routes`, to compare with an entry that has only that.
    as_count: ShownFaults | None = None

    def joined(self, other: ShownFaults) -> ShownFaults:
        """Return the faults of both."""
        routes = dict(self.routes)
        for key, publishers in other.routes.items():
            routes[key] = publishers | routes.get(key, frozenset())
        unlisted = max(self.unlisted, other.unlisted)
        return ShownFaults(self.topics | other.topics, routes, unlisted, self.links | other.links)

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
        if self.as_count is not None and accepted.unlisted and not accepted.routes:
            return self.as_count.first_beyond(accepted)
        for (topic, subscriber), publishers in self.routes.items():
            if new := publishers - accepted.routes.get((topic, subscriber), frozenset()):
                subject = f"`{topic}`" if topic else "the route"
                return f"{subject} from `{min(new)}` to `{subscriber}`"
        if new_topics := self.topics - accepted.topics:
            return f"`{min(new_topics)}`"
        if (self.unlisted or accepted.unlisted) and self._count() > accepted._count():
            return counted(self._count() - accepted._count(), "further route")
        return self._first_topic_beyond(accepted)

    def _first_topic_beyond(self, accepted: ShownFaults) -> str | None:
        """Describe a lost topic of a wildcard entry that the `accepted` filters would forward."""
        links_of: dict[str, list[BlockingLink]] = defaultdict(list)
        for link in sorted(accepted.links):
            links_of[link.topic].append(link)
        for lost in self.lost_topics:
            current = _masked_link(lost.link)
            if current in accepted.links:
                continue
            recorded = links_of.get(current.topic, [])
            # After a new name or a new path, any link that blocked a topic before accounts for it.
            same = [link for link in recorded if link._replace(filters=current.filters) == current]
            examples = [lost.first_beyond(link.filters) for link in same or recorded]
            if examples and None not in examples:
                return f"`{mask(str(examples[0]))}`"
        # Another cause, such as a missing link, may lose all topics of the entry.
        if other_cause := (self.topics & links_of.keys()) - {link.topic for link in self.links}:
            return f"the other topics of `{min(other_cause)}`"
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
        for topic, arriving, sender, receiver, rules in sorted(self.links):
            filters = [{"filter": rule.filter} | ({"deny": True} if rule.deny else {}) for rule in rules]
            items.append({"topic": topic, "as": arriving, "link": [sender, receiver], "filters": filters})
        if self.unlisted:
            items.append({"routes": self.unlisted})
        return items


def from_json(items: object) -> ShownFaults:
    """Read the value of ``faults``. Raises `ValueError`."""
    if not isinstance(items, list):
        raise ValueError(items)
    topics: set[str] = set()
    routes: dict[tuple[str, str], frozenset[str]] = {}
    links = set()
    unlisted = 0
    for item in items:
        match item:
            case {"routes": int(count)} if len(item) == 1:
                unlisted = count
            case {"topic": str(topic)} if len(item) == 1:
                topics.add(topic)
            case {"filters": _}:
                links.add(_blocking_link(item))
            case {"from": list(sources), "to": list(targets), **rest} if rest.keys() <= {"topic"}:
                topic = item.get("topic", "")
                if not all(isinstance(name, str) for name in (topic, *sources, *targets)):
                    raise ValueError(item)
                topics.add(topic)
                _add_routes(routes, topic, frozenset(sources), targets)
            case _:
                raise ValueError(item)
    return ShownFaults(frozenset(topics - {""}), routes, unlisted, frozenset(links))


def _blocking_link(item: Mapping[str, object]) -> BlockingLink:
    match item:
        case {"topic": str(topic), "as": str(arriving), "link": [str(sender), str(receiver)], "filters": list(rules)}:
            return BlockingLink(topic, arriving, sender, receiver, tuple(map(_filter_rule, rules)))
    raise ValueError(item)


def _filter_rule(item: object) -> FilterRule:
    match item:
        case {"filter": str(text), **rest} if text and rest in ({}, {"deny": True}):
            return FilterRule(text, deny=bool(rest))
    raise ValueError(item)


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
    parts = [*affected.routes, *finding.faults]
    listed = of_routes(parts)
    topics = listed.topics.union(map(mask, affected.topics))
    if not listed.routes:
        return ShownFaults(topics, {}, affected.pairs)
    lost_topics = [part for part in parts if not isinstance(part, RouteSet | PackedRoutes)]
    links = frozenset(_masked_link(lost.link) for lost in lost_topics)
    without_routes = listed.topics - {topic for topic, _ in listed.routes}
    as_count = ShownFaults(without_routes.union(map(mask, affected.topics)), {}, affected.pairs)
    return ShownFaults(topics, listed.routes, links=links, lost_topics=lost_topics, as_count=as_count)


def _masked_link(link: BlockingLink) -> BlockingLink:
    rules = tuple(FilterRule(mask(rule.filter), rule.deny) for rule in link.filters)
    return BlockingLink(mask(link.topic), mask(link.arriving), mask(link.sender), mask(link.receiver), rules)


def of_routes(parts: Sequence[RoutePart]) -> ShownFaults:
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


def _route_sets(parts: Sequence[RoutePart]) -> Iterator[RouteSet]:
    for part in parts:
        if isinstance(part, RouteSet):
            yield part
        if not isinstance(part, PackedRoutes):
            continue
        publishers: dict[int, int] = defaultdict(int)
        for pair in array("q", part.pairs):
            source, destination = divmod(pair, len(part.brokers))
            publishers[destination] |= 1 << source
        for destination, sources in publishers.items():
            yield RouteSet("", part.brokers[destination], sources, part.brokers)


def _members(bits: int) -> Iterator[int]:
    return (number for number, digit in enumerate(reversed(f"{bits:b}")) if digit == "1")

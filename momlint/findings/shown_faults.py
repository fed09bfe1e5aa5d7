"""Lists the topics and routes of a finding, so that a baseline accepts only those.

One finding stands for all the faults with one cause. Suppose that a link drops ``audit``, and a baseline records that.
If the link later drops ``payments`` too, the finding still names ``audit``. Its entry therefore has ``faults``:

    [{"topic": "audit", "from": ["east"], "to": ["lake"]}]

An item with only ``topic`` names a topic whose routes the check does not list, and one without ``topic`` holds routes
of any topic. If the check lists no routes, an item such as ``{"routes": 12}`` counts them.

In format 2, ``only`` limits an item to some subsets of its topics, and ``scenario`` to one failure scenario:

    {"topic": "plant/#", "from": ["plant"], "to": ["cloud"], "only": [{"matching": ["plant/debug"]}]}

Format 1 has neither, and a finding that is too large for ``only`` omits it. If a link then blocks some topics of a
wildcard entry, a further item has the ends and the filters of that link. ``as`` is the entry's filter at the link,
where a prefix may have changed it:

    {"topic": "plant/#", "as": "east/plant/#", "link": ["hub", "lake"], "filters": [{"filter": "east/plant/orders"}]}

An entry can hide more than its example:

- A finding about a store, a queue or a broken link records all routes of its entries. So does a routed finding about
  several failures at once, because it shows only one combination.
- If a route loses or delays some topics in normal operation, the entry also hides that fault for its other topics in
  a failure. A further leak is still reported.
- A finding about a specification has no ``faults``, so its subject alone decides.
"""

from __future__ import annotations

from array import array
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cache
from itertools import chain
from typing import Any, NamedTuple, TypeAlias

from momlint.base.phrasing import counted
from momlint.findings import Affected, Draft, Finding
from momlint.findings.masking import mask
from momlint.findings.routes import (
    BlockingLink,
    DetailedRoutes,
    FilterRule,
    LostTopics,
    PackedRoutes,
    RecordedSubset,
    RoutePart,
    RouteSet,
    Subset,
)

#: An entry omits ``only`` if that would take this many names, and this many times as many as its routes need.
_MAX_NAMES, _MAX_GROWTH = 5000, 8
_ROUTE_KEYS = frozenset({"topic", "from", "to", "only", "scenario"})
#: The publishers of routes for which the check names none. They match any others.
_ANYONE = frozenset({""})


class Detail(NamedTuple):
    """The publishers of some faulty routes. Without a `subset` or a `scenario`, it stands for all of them."""

    publishers: frozenset[str]
    #: A baseline has recorded subsets, and a finding has the others.
    subset: Subset | RecordedSubset | None = None
    scenario: str = ""


#: The details of each topic and subscriber.
_Details: TypeAlias = Mapping[tuple[str, str], Sequence[Detail]]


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
    #: The same `routes` in the terms of format 2. It is None in format 1.
    details: _Details | None = None
    #: The same faults of a finding with those `details`, to compare with an entry of format 2.
    detailed: ShownFaults | None = None

    @property
    def is_detailed(self) -> bool:
        """Return whether these are the faults of format 2."""
        return self.details is not None

    @property
    def has_subsets(self) -> bool:
        """Return whether some routes say which of their topics are faulty."""
        return any(detail.subset is not None for detail in self._all_details())

    @property
    def has_scenarios(self) -> bool:
        """Return whether some routes say in which scenario they are faulty."""
        return any(detail.scenario for detail in self._all_details())

    def has_topic(self, topic: str) -> bool:
        """Return whether a finding is known to have a faulty topic."""
        subsets = (detail.subset for detail in (self.detailed or self)._all_details())
        return any(subset.has(topic) for subset in subsets if not isinstance(subset, RecordedSubset | None))

    def _all_details(self) -> Iterator[Detail]:
        return chain.from_iterable((self.details or {}).values())

    def like(self, accepted: ShownFaults) -> ShownFaults:
        """Return the faults of a finding in the format of an entry."""
        return self.detailed if accepted.is_detailed and self.detailed is not None else self

    def recorded(self) -> ShownFaults:
        """Return what a new baseline records of a finding's faults."""
        shown = self.detailed or self
        record = cache(_recorded)
        details = {}
        for (topic, subscriber), given in (shown.details or {}).items():
            details[topic, subscriber] = [detail._replace(subset=record(detail.subset, topic)) for detail in given]
        recorded = ShownFaults(shown.topics, shown.routes, shown.unlisted, shown.links, details=details)
        coarse = recorded._replace(
            details={key: [detail._replace(subset=None) for detail in given] for key, given in details.items()}
        )
        if recorded._size() > max(_MAX_NAMES, _MAX_GROWTH * coarse._size()):
            return coarse
        # The subsets replace the filters of the links, unless the check has not told them all.
        if shown.has_subsets and all(detail.subset is not None for detail in shown._all_details()):
            return recorded._replace(links=frozenset())
        return recorded

    def _size(self) -> int:
        """Count the names and filters of the routes in ``faults``."""
        size = 0
        for (_, _, publishers, subsets), subscribers in _grouped(self.details or {}).items():
            size += len(publishers) + len(subscribers) + sum(len(inside) + len(outside) for inside, outside in subsets)
        return size

    def joined(self, other: ShownFaults) -> ShownFaults:
        """Return the faults of both."""
        routes = dict(self.routes)
        for key, publishers in other.routes.items():
            routes[key] = publishers | routes.get(key, frozenset())
        unlisted = max(self.unlisted, other.unlisted)
        details = None
        if self.details is not None and other.details is not None:
            details = dict(self.details)
            for key, further in other.details.items():
                details[key] = [*details.get(key, ()), *further]
        return ShownFaults(self.topics | other.topics, routes, unlisted, self.links | other.links, details=details)

    def renamed(self, names: Mapping[str, str]) -> ShownFaults:
        """Return the faults after some brokers have got other names."""
        if not names:
            return self
        rename = cache(lambda publishers: frozenset(names.get(name, name) for name in publishers))
        routes: dict[tuple[str, str], frozenset[str]] = {}
        for (topic, subscriber), publishers in self.routes.items():
            _add_routes(routes, topic, rename(publishers), [names.get(subscriber, subscriber)])
        details: dict[tuple[str, str], list[Detail]] = defaultdict(list)
        for (topic, subscriber), given in (self.details or {}).items():
            renamed = (detail._replace(publishers=rename(detail.publishers)) for detail in given)
            details[topic, names.get(subscriber, subscriber)] += renamed
        detailed = self.detailed and self.detailed.renamed(names)
        return self._replace(routes=routes, details=dict(details) if self.is_detailed else None, detailed=detailed)

    def first_beyond(self, accepted: ShownFaults) -> str | None:
        """Describe the first of these faults that is not `accepted`, or return None."""
        if (shown := self.like(accepted)) is not self:
            return shown.first_beyond(accepted)
        if self.as_count is not None and accepted.unlisted and not accepted.routes:
            return self.as_count.first_beyond(accepted)
        for (topic, subscriber), publishers in self.routes.items():
            recorded = accepted.routes.get((topic, subscriber), frozenset())
            if not (recorded or subscriber) and publishers == _ANYONE and topic in accepted.topics:
                continue  # The entry has the whole topic, without any route.
            if (new := publishers - recorded) and not (recorded and (new == _ANYONE or recorded >= _ANYONE)):
                return _described(topic, min(new), subscriber)
        if new_topics := self.topics - accepted.topics:
            return f"`{min(new_topics)}`"
        if (self.unlisted or accepted.unlisted) and self._count() > accepted._count():
            return counted(self._count() - accepted._count(), "further route")
        return self._first_detail_beyond(accepted) or self._first_topic_beyond(accepted)

    def _first_detail_beyond(self, accepted: ShownFaults) -> str | None:
        """Describe a faulty topic or scenario of an `accepted` route that the entry lacks."""
        first_beyond = cache(_first_of_subset_beyond)
        for (topic, subscriber), details in (self.details or {}).items():
            recorded = (accepted.details or {}).get((topic, subscriber))
            if not recorded:
                continue
            for publishers, subset, scenario in details:
                usable = [other for other in recorded if other.scenario in ("", scenario)]
                for group, subsets in _split(publishers, usable):
                    example = first_beyond(subset, subsets) if subsets else topic
                    if example is not None:
                        when = f" in the scenario `{scenario}`" if scenario else ""
                        return _described(example, min(group), subscriber) + when
        return None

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
        """Return the value of ``faults`` for some `recorded` faults."""
        items: list[dict[str, Any]] = []
        for (topic, scenario, publishers, subsets), subscribers in _grouped(self.details or {}).items():
            item: dict[str, Any] = {"topic": topic} if topic else {}
            if publishers != _ANYONE:
                item["from"] = sorted(publishers)
            if subscribers != [""]:
                item["to"] = subscribers
            if subsets:
                item["only"] = [*map(_subset_json, subsets)]
            items.append(item | {"scenario": scenario} if scenario else item)
        items += [{"topic": topic} for topic in sorted(self.topics - {topic for topic, _ in self.routes})]
        for topic, arriving, sender, receiver, rules in sorted(self.links):
            filters = [{"filter": rule.filter} | ({"deny": True} if rule.deny else {}) for rule in rules]
            items.append({"topic": topic, "as": arriving, "link": [sender, receiver], "filters": filters})
        if self.unlisted:
            items.append({"routes": self.unlisted})
        return items


def _described(topic: str, publisher: str, subscriber: str) -> str:
    words = [f"`{topic}`" if topic else "the route"]
    words += (f"{word} `{name}`" for word, name in (("from", publisher), ("to", subscriber)) if name)
    return " ".join(words)


def _recorded(subset: Subset | RecordedSubset | None, topic: str) -> RecordedSubset | None:
    """Return a subset without secrets, or None if it is the whole of a `topic`."""
    if subset is None or isinstance(subset, RecordedSubset):
        return subset
    matching, excluded = subset.recorded()
    masked = RecordedSubset(tuple(map(mask, matching)), tuple(map(mask, excluded)))
    return None if masked == RecordedSubset((topic,)) else masked


def _split(publishers: frozenset[str], details: Sequence[Detail]) -> list[tuple[frozenset[str], tuple[Any, ...]]]:
    """Group some publishers by the subsets of the `details` that have them."""
    subsets_of: dict[frozenset[str], list[Any]] = defaultdict(list)
    for detail in details:
        subsets_of[detail.publishers].append(detail.subset)
    groups: list[tuple[frozenset[str], tuple[Any, ...]]] = [(publishers, ())]
    for members, subsets in subsets_of.items():
        if members >= _ANYONE or publishers == _ANYONE:
            groups = [(group, (*earlier, *subsets)) for group, earlier in groups]
            continue
        inside = [(group & members, (*earlier, *subsets)) for group, earlier in groups]
        outside = [(group - members, earlier) for group, earlier in groups]
        groups = [(group, earlier) for group, earlier in (*inside, *outside) if group]
    return groups


def _first_of_subset_beyond(subset: Subset | RecordedSubset | None, accepted: tuple[Any, ...]) -> str | None:
    """Return a topic of a finding's `subset` that the `accepted` subsets lack. None among them accepts all topics."""
    if subset is None or isinstance(subset, RecordedSubset) or None in accepted:
        return None
    example = subset.first_beyond(accepted)
    # A masked filter matches no topic, and a search may reach its limit. An unchanged subset is accepted even so.
    return None if example is None or _recorded(subset, "") in accepted else mask(example)


def _grouped(details: _Details) -> dict[tuple[str, str, frozenset[str], tuple[RecordedSubset, ...]], list[str]]:
    """Return the subscribers that share a topic, a scenario, their publishers and their recorded subsets."""
    subscribers = defaultdict(list)
    for (topic, subscriber), given in sorted(details.items()):
        publishers_of: dict[tuple[str, object], list[frozenset[str]]] = defaultdict(list)
        for publishers, subset, scenario in given:
            publishers_of[scenario, subset].append(publishers)
        joined = {key: sets[0] if len(sets) == 1 else sets[0].union(*sets) for key, sets in publishers_of.items()}
        subsets_of: dict[tuple[str, frozenset[str]], list[RecordedSubset]] = defaultdict(list)
        for (scenario, part), publishers in joined.items():
            if not isinstance(part, RecordedSubset):
                subsets_of[scenario, publishers] = []
            elif rest := publishers - joined.get((scenario, None), frozenset()):
                subsets_of[scenario, rest].append(part)
        for (scenario, publishers), subsets in sorted(
            subsets_of.items(), key=lambda item: (item[0][0], sorted(item[1]))
        ):
            subscribers[topic, scenario, publishers, tuple(sorted(subsets))].append(subscriber)
    return subscribers


def _subset_json(subset: RecordedSubset) -> dict[str, Sequence[str]]:
    return {"matching": subset.matching} | ({"except": subset.excluded} if subset.excluded else {})


def _subset_from_json(item: object) -> RecordedSubset:
    match item:
        case {"matching": list(matching), **rest} if rest.keys() <= {"except"}:
            excluded = rest.get("except", [])
            if isinstance(excluded, list) and all(isinstance(text, str) for text in (*matching, *excluded)):
                return RecordedSubset(tuple(matching), tuple(excluded))
    raise ValueError(item)


def from_json(items: object, *, is_detailed: bool) -> ShownFaults:
    """Read the value of ``faults``. It `is_detailed` in format 2. Raises `ValueError`."""
    if not isinstance(items, list):
        raise ValueError(items)
    topics: set[str] = set()
    routes: dict[tuple[str, str], frozenset[str]] = {}
    details: dict[tuple[str, str], list[Detail]] = defaultdict(list)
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
            case dict() if item and item.keys() <= _ROUTE_KEYS and (is_detailed or {"from", "to"} <= item.keys()):
                sources, targets = item.get("from", [""]), item.get("to", [""])
                topic, scenario, only = item.get("topic", ""), item.get("scenario", ""), item.get("only", [])
                if not all(isinstance(value, list) for value in (sources, targets, only)):
                    raise ValueError(item)
                if not all(isinstance(name, str) for name in (topic, scenario, *sources, *targets)):
                    raise ValueError(item)
                topics.add(topic)
                publishers = frozenset(sources)
                _add_routes(routes, topic, publishers, targets)
                limited = [Detail(publishers, _subset_from_json(subset), scenario) for subset in only]
                for target in targets:
                    details[topic, target] += limited or [Detail(publishers, scenario=scenario)]
            case _:
                raise ValueError(item)
    shown = ShownFaults(frozenset(topics - {""}), routes, unlisted, frozenset(links))
    return shown._replace(details=dict(details)) if is_detailed else shown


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
    assert listed.detailed is not None
    topics = frozenset(map(mask, affected.topics))
    lost_topics = [part for part in parts if not isinstance(part, RouteSet | PackedRoutes | DetailedRoutes)]
    links = frozenset(_masked_link(lost.link) for lost in lost_topics)

    def completed(shown: ShownFaults) -> ShownFaults:
        if not shown.routes:
            return shown._replace(topics=shown.topics | topics, unlisted=affected.pairs)
        without_routes = shown.topics - {topic for topic, _ in shown.routes}
        as_count = ShownFaults(without_routes | topics, {}, affected.pairs)
        return shown._replace(topics=shown.topics | topics, links=links, lost_topics=lost_topics, as_count=as_count)

    return completed(listed)._replace(detailed=completed(listed.detailed))


def _masked_link(link: BlockingLink) -> BlockingLink:
    rules = tuple(FilterRule(mask(rule.filter), rule.deny) for rule in link.filters)
    return BlockingLink(mask(link.topic), mask(link.arriving), mask(link.sender), mask(link.receiver), rules)


def of_routes(parts: Sequence[RoutePart]) -> ShownFaults:
    """Return the faults of some routes in both formats, without secrets."""
    masked = cache(mask)
    # Many subscribers miss the same publishers, and then share one set of names.
    names: dict[tuple[int, int], frozenset[str]] = {}

    def names_of(routes: RouteSet) -> frozenset[str]:
        key = routes.publishers, id(routes.brokers)
        if key not in names:
            names[key] = frozenset(masked(routes.brokers[number]) for number in _members(routes.publishers))
        return names[key]

    details: dict[tuple[str, str], list[Detail]] = defaultdict(list)
    detailed_routes: dict[tuple[str, str], frozenset[str]] = {}
    further_topics, has_packed = set[str](), any(isinstance(part, PackedRoutes) for part in parts)
    for part in parts:
        if isinstance(part, DetailedRoutes) and not (part.subscriber or part.routes.publishers or part.subset):
            further_topics.add(masked(part.topic))
        elif isinstance(part, DetailedRoutes):
            key = masked(part.topic), masked(part.subscriber)
            details[key].append(Detail(names_of(part.routes) or _ANYONE, part.subset, masked(part.scenario)))
    senders: dict[str, frozenset[str]] = {}
    for key, given in details.items():
        first, *others = dict.fromkeys(detail.publishers for detail in given)
        detailed_routes[key] = first.union(*others) if others else first
        if has_packed:
            senders[key[1]] = detailed_routes[key].union(senders.get(key[1], ()))

    topics, old_topics = set[str](), set[str]()
    routes: dict[tuple[str, str], frozenset[str]] = {}
    for plain in _route_sets(parts):
        topic, subscriber, publishers = masked(plain.topic), masked(plain.subscriber), names_of(plain)
        (old_topics if plain.has_old_topic else topics).add(topic)
        if not publishers:
            continue
        _add_routes(routes, topic, publishers, [subscriber])
        key = "" if plain.has_old_topic else topic, subscriber
        if not (topic or plain.has_old_topic) and publishers <= senders.get(subscriber, frozenset()):
            continue  # The details have these routes, and also name their topics.
        if rest := publishers - detailed_routes[key] if key in detailed_routes else publishers:
            details[key].append(Detail(rest))
            _add_routes(detailed_routes, key[0], rest, [subscriber])
    detailed_topics = topics.union(further_topics, (topic for topic, _ in details))
    detailed = ShownFaults(frozenset(detailed_topics - {""}), detailed_routes, details=dict(details))
    return ShownFaults(frozenset((topics | old_topics) - {""}), routes, detailed=detailed)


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

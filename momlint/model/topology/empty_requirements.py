"""MOM205: reports a requirement that checks nothing.

Such a requirement is an entry or a key that selects nothing, a key without a value, or a list of filters that only
denies.

A written entry is empty only if all its matches are. Expansion calls `empty_requirement` for an entry that leaves no
match at all. A check calls `find_empty_requirements` for the others, which do not stop commands such as ``plan``.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from momlint.base.phrasing import phrase
from momlint.findings import Affected, Draft, Place
from momlint.model.facts.designed_stores import CLUSTERING
from momlint.model.facts.syntaxes import SYNTAXES
from momlint.model.topology.membership import declared_members
from momlint.model.topology.resolved import Topic, Topology
from momlint.model.topology.service_levels import service_levels
from momlint.model.topology.short_forms.empty_entries import empty_requirement, needless_fallback
from momlint.model.topology.short_forms.origins import Origins
from momlint.model.topology.tolerated import ToleratedCase
from momlint.source.yaml_nodes import MappingNode, Node, ScalarNode, SequenceNode

if TYPE_CHECKING:
    from momlint.model.topology.load import LoadedTopology
    from momlint.source import Document


_BUDGET_HELP: Final = "write a number, or remove the key"
_NEVER_HELP: Final = "list the brokers that must not get the topic, or remove the key"
_TOLERATE_HELP: Final = "write the failures, such as `single-link`; if none need be tolerated, write `tolerate: none`"


def find_empty_requirements(
    topology: Topology,
    origins: Origins,
    may_lose: Callable[[int], bool],
    has_policy: Callable[[], bool],
    *,
    has_configuration: bool,
) -> Iterator[Draft]:
    """Yield at most one finding for each written entry.

    `may_lose` says whether a declared failure stops a broker, and `has_policy` whether a custom rule judges a topic.
    With `has_configuration`, a route within one broker has something to check, such as its stores.
    """
    if topology.incomplete or "sites" in topology.section_places:
        return
    entries: dict[Place, list[Topic]] = {}
    for topic in topology.topics:
        match = origins.match_of(topic.place)
        is_repeated = match is not None and match.entry.section == "topics"
        entries.setdefault(origins.written(topic.place) if is_repeated else topic.place, []).append(topic)
    has_other_claims = bool(topology.specs or topology.subscriptions)
    has_other_claims = has_other_claims or not all(_stays_at_home(topology, topic) for topic in topology.topics)
    clusters = declared_members(topology)
    has_other_claims = has_other_claims or any(clusters.keys() & topic.publishers for topic in topology.topics)
    has_other_claims = has_other_claims or (not has_configuration and has_policy())
    for place, matches in entries.items():
        if any(topic.incomplete or topic.clients for topic in matches):
            continue
        draft = _empty_prohibition(place, matches) if topology.protocol == "relay" else None
        if draft is None and not has_configuration:
            draft = _empty_delivery(topology, place, matches, has_other_claims=has_other_claims)
        if draft is not None:
            yield replace(draft, affected=Affected(tuple(topic.name for topic in matches)))
    of_tolerate: list[Draft] = []
    for level in service_levels(topology):
        subscriptions = topology.subscriptions if level.is_default else None
        alone = replace(topology, topics=level.topics, tolerate=level.tolerate, subscriptions=subscriptions)
        of_tolerate += _empty_tolerance(alone, has_configuration=has_configuration)
    yield from of_tolerate or _empty_takeover(topology, may_lose)


def find_empty_values(loaded: LoadedTopology) -> Iterator[Draft]:
    """Yield the findings in the topology files of a resolved topology.

    It reads the files as they are written, because an empty cell of a table leaves a key empty on purpose.
    """
    assert loaded.topology is not None
    refused = {(problem.file, problem.span) for problem in loaded.problems}
    for number, (source, document) in enumerate(loaded.documents):
        if source.file in loaded.kinds:
            continue
        for path, key, help_ in _keys_without_value(document):
            if (source.file, key.span) not in refused:
                place = Place(number, path, "key", setting=(source.file, key.span))
                yield empty_requirement(place, key.text, phrase("without-value"), help_)
        for index, link in enumerate(_items(document.find(("links",)))):
            if (filters := _denying_key(link)) is None:
                continue
            syntax = _value(link, "syntax")
            written = syntax.text if isinstance(syntax, ScalarNode) else loaded.topology.syntax
            all_topics = next((facts.rest for name, facts in SYNTAXES.items() if name == written), "#")
            place = Place(number, ("links", index, "topics"), "key", setting=(source.file, filters.span))
            help_ = f'to pass all other topics, add `"{all_topics}"` as the last filter; or add the filters to pass'
            yield Draft("MOM205", place, phrase("only-denies"), help_)


def _at_key(entry: Place, key: str, why: str, help_: str) -> Draft:
    return empty_requirement(Place(entry.document, (*entry.path, key), "key"), key, why, help_)


def _is_local(topic: Topic) -> bool:
    """Return whether an entry has the same one broker at both ends."""
    return len(topic.publishers) == 1 and topic.publishers == topic.subscribers and not topic.queues


def _stays_at_home(topology: Topology, topic: Topic) -> bool:
    """Return whether an entry is local, and requires nothing of other brokers, of a failover or of a backlog."""
    if not _is_local(topic) or topic.forbids or topic.arrives_as or topic.wildcard_subscribers or topic.max_outage:
        return False
    return topic.publishers[0] not in topology.takeover


def _empty_prohibition(place: Place, matches: Sequence[Topic]) -> Draft | None:
    """Report a ``never`` or ``never_others`` whose brokers are all exempt."""
    if not all(topic.publishers for topic in matches):
        return None
    has_always = has_others = False
    for topic in matches:
        never = topic.never
        has_always = has_always or any(_binds(topic, broker) for broker in never.always)
        others = (broker for broker in never.others if broker not in never.subscribers)
        has_others = has_others or any(_binds(topic, broker) for broker in others)
    help_ = "select the brokers that must not get the topic, for example with `*` in place of a variable"
    if matches[0].never.always and not has_always:
        return _at_key(place, "never", phrase("forbids-only-publisher"), help_)
    if matches[0].never.others and not has_others:
        return _at_key(place, "never_others", phrase("forbids-only-ends"), help_)
    return None


def _binds(topic: Topic, forbidden: int) -> bool:
    """Return whether some publisher of an entry must keep its messages from a broker."""
    return (forbidden,) != topic.publishers or forbidden in topic.never.divided


def _empty_delivery(
    topology: Topology, place: Place, matches: Sequence[Topic], *, has_other_claims: bool
) -> Draft | None:
    """Report an entry or a budget without a route between two brokers."""
    name, first = str(place.path[-1]), matches[0]
    budgets = {"max_latency_ms": first.has_latency_budget, "max_hops": first.max_hops is not None}
    budget = next((key for key, is_set in budgets.items() if is_set), None)
    if not any(topic.subscribers or topic.queues or topic.forbids for topic in matches):
        is_heard = any(topic.wildcard_subscribers for topic in matches)
        # MOM201 reports a routed entry without subscribers, and MOM102 the keys of a bridged one.
        key = budget or ("tolerate" if first.tolerate else None)
        if topology.protocol != "relay" and is_heard and key:
            help_ = f"move `{key}` to the entry of the filter, or list the subscribers here"
            return _at_key(place, key, phrase("only-wildcard-subscribers"), help_)
        if topology.protocol == "relay" and not (is_heard or key or first.arrives_as or first.durable or first.rate):
            help_ = "add `subscribers`, or declare the messages under `publications`"
            return empty_requirement(place.key, name, phrase("without-subscribers"), help_)
        return None
    # With `placement`, even the messages within one broker pass a stream in that cluster.
    if first.placement or not all(map(_is_local, matches)):
        return None
    takeovers = [topology.takeover.get(topic.publishers[0]) for topic in matches]
    # The failover target of a durable entry needs a copy of its topic.
    if any(targets.is_split or first.durable for targets in takeovers if targets):
        return None
    has_members = not declared_members(topology).keys().isdisjoint(topic.publishers[0] for topic in matches)
    if len(matches) > 1 and not (first.forbids or first.arrives_as or first.max_outage or has_members):
        help_ = "write `*` in place of the variable at one end, or name the other broker"
        return empty_requirement(place.key, name, phrase("paired-with-itself"), help_)
    if first.has_latency_budget and topology.brokers[first.publishers[0]].processing_ms:
        return None
    broker = topology.brokers[first.publishers[0]].id
    why = phrase("stays-at-one-broker", broker=broker)
    help_ = "add a publisher or a subscriber at another broker"
    if not has_other_claims:
        if topology.product in CLUSTERING:
            help_ += f"; or, if `{broker}` is a cluster, list its nodes with `cluster: {broker}` and state `replicas`"
        return empty_requirement(place.key, name, why, help_)
    return _at_key(place, budget, why, f"{help_}, or remove `{budget}`") if budget else None


def _empty_tolerance(topology: Topology, *, has_configuration: bool) -> Iterator[Draft]:
    """Report each key of ``tolerate`` that has nothing to fail, or whose failures leave no route."""
    if topology.tolerate is None:
        return
    places, cases = topology.tolerate.key_places, topology.tolerate.cases
    groups = [group for group in topology.groups if group.noun == "group"]
    # A group of a deployment may list brokers that another part of the check has.
    is_declared = has_configuration and "groups" in topology.section_places
    if (
        "groups" in places
        and not is_declared
        and not any(group.links or group.brokers or group.members for group in groups)
    ):
        help_ = "list the links and brokers that fail together under `groups`, or remove this key"
        yield empty_requirement(places["groups"], "groups", phrase("no-group-to-fail"), help_)
    # MOM503 reports a `tolerate` whose cases all leave no route.
    exempting = [case for case in cases if _exempts_every_route(topology, case)]
    if 0 < len(exempting) < len(cases):
        why = phrase("stops-an-end", failure=exempting[0].brokers.describe())
        help_ = "name the broker that serves a failed broker's clients under `failures.takeover`, or remove the item"
        yield empty_requirement(topology.tolerate.place or topology.place, "brokers", why, help_)


def _exempts_every_route(topology: Topology, case: ToleratedCase) -> bool:
    """Return whether a case fails only brokers that are the one publisher or subscriber of every topic."""
    topics = [topic for topic in topology.topics if topic.subscribers or topic.queues or topic.forbids]
    if case.brokers.among is None or case.size != case.brokers.most or topology.subscriptions or not topics:
        return False
    clusters = declared_members(topology)
    for broker in case.brokers.among:
        if broker in topology.takeover or broker in clusters:
            return False
        if any(topic.forbids or (broker,) not in (topic.publishers, topic.subscribers) for topic in topics):
            return False
    return True


def _empty_takeover(topology: Topology, may_lose: Callable[[int], bool]) -> Iterator[Draft]:
    """Report a ``takeover`` whose brokers never fail. Beside an entry that applies, a spare one is harmless."""
    tolerate = topology.tolerate
    clusters = declared_members(topology)
    if not topology.takeover_places or len(clusters) < len(topology.clusters) or topology.partial_topics:
        return
    if topology.protocol == "relay" and not (topology.colours_declared or topology.may_lose_brokers):
        return  # Resolution rejects it.
    failing = {broker for colour in topology.colours for broker in colour.failed_brokers}
    cases = tolerate.cases if tolerate else ()
    for case in cases:
        failing.update(case.brokers.pool(len(topology.brokers)))
        for number, group in enumerate(topology.groups):
            if case.covers_groups([number]):
                failing.update(group.brokers)
    failing.difference_update(clusters)
    failing.update(filter(may_lose, clusters))
    if any(colour.has_failures for colour in topology.colours) and not (failing or clusters):
        return  # The scenarios may come from `plan`, for links alone.
    if failing.isdisjoint(topology.takeover_places) and not any(colour.incomplete for colour in topology.colours):
        help_ = "let one of its brokers fail in `tolerate` or in a scenario, or remove `takeover`"
        report = empty_requirement
        if not clusters.keys().isdisjoint(topology.takeover_places):
            if topology.may_lose_brokers or topology.colours_declared:
                report = needless_fallback  # The clusters outlast the failures, as further members let them.
            help_ = (
                "clients move only when a whole cluster is down, and `brokers` counts single brokers: fail the whole "
                "cluster in a scenario or with `sites: 1`, or remove `takeover`"
            )
        place = topology.section_places["failures.takeover"]
        yield report(place, "takeover", phrase("takeover-never-applies"), help_)


def _keys_without_value(document: Document) -> Iterator[tuple[tuple[str, ...], ScalarNode, str]]:
    """Yield the path and the key of each requirement that has no value, with its help."""
    for key, value in _pairs(document.find(("failures",))):
        if key.text == "tolerate" and _has_empty_case(value):
            yield ("failures", "tolerate"), key, _TOLERATE_HELP
    for name, entry in _pairs(document.find(("topics",))):
        for key, value in _pairs(entry):
            path = "topics", name.text, key.text
            if key.text in ("never", "never_others") and _is_empty(value):
                yield path, key, _NEVER_HELP
            elif key.text == "tolerate" and _has_empty_case(value):
                yield path, key, _TOLERATE_HELP
            elif key.text in ("max_hops", "max_latency_ms") and _is_null(value):
                yield path, key, _BUDGET_HELP
            elif key.text == "max_latency_ms":
                empty_keys = [scenario for scenario, budget in _pairs(value) if _is_null(budget)]
                # If neither has a value, that is an input error.
                if len(empty_keys) == 1 < len(_pairs(value)):
                    yield (*path, empty_keys[0].text), empty_keys[0], _BUDGET_HELP


def _has_empty_case(tolerate: Node) -> bool:
    return _is_empty(tolerate) or any(map(_is_empty, _items(tolerate)))


def _denying_key(link: Node) -> ScalarNode | None:
    """Return the key ``topics`` of a link if each of its filters has ``deny``."""
    for key, value in _pairs(link):
        if key.text == "topics" and _items(value):
            flags = (_value(entry, "deny") for entry in _items(value))
            if all(isinstance(flag, ScalarNode) and flag.value is True for flag in flags):
                return key
    return None


def _is_null(node: Node) -> bool:
    return isinstance(node, ScalarNode) and node.value is None


def _is_empty(node: Node) -> bool:
    return _is_null(node) if isinstance(node, ScalarNode) else not (_pairs(node) or _items(node))


def _pairs(node: Node | None) -> list[tuple[ScalarNode, Node]]:
    return list(node.pairs()) if isinstance(node, MappingNode) else []


def _items(node: Node | None) -> list[Node]:
    return list(node.items) if isinstance(node, SequenceNode) else []


def _value(node: Node, key: str) -> Node | None:
    entry = node.get(key) if isinstance(node, MappingNode) else None
    return None if entry is None else entry.value

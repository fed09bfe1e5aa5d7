"""Reports subscriptions that published messages do not reach (MOM803), with one finding per cause.

Each `UndeliveredMessage` comes with the configuration changes that would deliver it. `report` groups the messages by
their first change, and writes the findings. A topic may also reach its subscriber's broker under a name that the
subscriber does not read, such as ``east.orders``. `renaming_help` and `unread_name` explain that.

`unreceived_publications` reports the opposite: the entries of ``publications`` that reach no subscription (MOM201).

A message's ``need`` is the subscription that it misses. Its ``source`` is one broker, or -1 if nobody publishes a
matching topic, and ``others`` is a bit set of further sources. The *kind* of a cause is that of its first
`DeliveryChange`, such as ``filter``, or one of these:

- ``choice``: a choice at run time diverts the message.
- ``no links``: no path leads to the subscriber.
- ``unexplained``: a path exists, but the search for the changes has reached its limit.
- ``nobody``: no declared publisher serves the subscription.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import islice
from typing import TYPE_CHECKING, NamedTuple

from momlint.base.errors import TooLarge
from momlint.base.phrasing import counted, joined, phrase
from momlint.base.regex import expression_in
from momlint.base.regex.syntax import Malformed, Unsupported
from momlint.base.spelling import WORD, is_slip
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.findings.routes import BlockingLink, FilterRule, RoutePart, RouteSet
from momlint.model.bridged.filters import Language, Tokens, exactly
from momlint.model.bridged.link_filters import prefix_of
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Subscriber, unchanged
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_sets import Constrained, Constraint, TopicSets, whole
from momlint.model.facts.forwarding import takes_key
from momlint.model.facts.syntaxes import Syntax
from momlint.model.topology.covering import covers, is_filter, overlap
from momlint.prove.bridged.deliveries.never import names_on_arrival
from momlint.prove.bridged.deliveries.obstacles import DeliveryChange
from momlint.prove.bridged.deliveries.subscriptions import UndeliveredMessage
from momlint.prove.bridged.deliveries.violations import Lost
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.loops.shards import AnalysedClass
from momlint.rules.bridged.deliveries.never import with_forbidden_subscriber
from momlint.rules.bridged.wording import within_limit

if TYPE_CHECKING:
    from momlint.model.bridged.scenarios import Scenario
    from momlint.model.topology.resolved import Topic


#: The maximum number of related locations of one finding.
_MAX_RELATED = 5
#: A help names the ends of this many further links. Of more, it names the first and counts them all.
_MAX_NAMED = 2

#: Causes that are reported at the subscription instead of at a link.
_AT_SUBSCRIPTION = frozenset(("renamed",))
#: The same for topics without a declared publisher, where the subscription is as likely to be wrong as a link's filter.
_AT_SUBSCRIPTION_IF_UNDECLARED = frozenset(("renamed", "filter", "denied"))
#: The key of a link that each of these causes is about.
_LINK_KEYS = {"hops": "max_hops", "demand": "demand_hops", "filter": "topics"}

_MAX_FINDINGS = 100


def report(outcomes: Outcomes, messages: Iterable[UndeliveredMessage]) -> Iterator[Draft]:
    """Yield MOM803 for each cause of some undelivered messages."""
    causes: dict[tuple[str, object], _Cause] = {}
    for message in messages:
        kind, place = _cause(message)
        is_address = message.diversion is not None and message.diversion.is_address
        causes.setdefault((kind, place.setting if is_address else place), _Cause(kind, place)).missing.append(message)
    for cause in causes.values():
        cause.missing.sort(key=lambda message: len(message.changes or ()))
    yield from within_limit(outcomes.net, causes.values(), lambda cause: _draft(outcomes, cause.kind, cause))


@dataclass
class _Cause:
    """A location to change, with the messages that it blocks. Messages that need the fewest changes come first."""

    kind: str
    place: Place
    missing: list[UndeliveredMessage] = field(default_factory=list)


def _cause(message: UndeliveredMessage) -> tuple[str, Place]:
    """Return the kind and location of the first change needed. The kind ``nobody`` means that no publisher matches."""
    if message.diversion is not None:
        return "choice", message.diversion.place
    if message.is_unexplained and message.is_known:
        return "unexplained", message.need.place
    if not message.changes:
        kind = "no links" if message.is_known else "nobody"
        return kind, message.need.place
    first = message.changes[0]
    if message.is_known and first.kind in _AT_SUBSCRIPTION:
        return first.kind, message.need.place
    if not message.is_known and first.kind in _AT_SUBSCRIPTION_IF_UNDECLARED:
        return "nobody", message.need.place
    return first.kind, first.place


def _draft(outcomes: Outcomes, kind: str, cause: _Cause) -> Draft:
    """Return the MOM803 finding for one cause. The cause's first message is the example.

    The finding reports a message that a choice at run time diverts, a subscription that no publisher serves (the kind
    ``nobody``), or a message that the configuration blocks.
    """
    net, first = outcomes.net, cause.missing[0]
    broker_name, name = net.names[first.need.broker], net.language.text(first.topic)
    changes = _all_changes(cause)
    related = _related(outcomes, cause, changes)
    topics = tuple(dict.fromkeys(message.need.entry for message in cause.missing if message.need.entry is not None))
    faults: list[RoutePart] = [*_routes_of(net, cause.missing), *blocked_topics(net, cause.missing)]
    faults += (detail for message in cause.missing for detail in message.details)
    affected = Affected(topics, _count_routes(cause.missing), faults)
    routes = tuple(
        (net.names[lost.source] if lost.is_known else "", net.names[lost.need.broker], lost.need.place)
        for lost in cause.missing
    )
    if first.diversion is not None:
        source = net.names[first.source]
        target = phrase("queue-at-broker", queue=first.queue, broker=broker_name) if first.queue else f"`{broker_name}`"
        return Draft(
            "MOM803",
            cause.place,
            phrase("diverted", topic=name, source=source, target=target, why=first.diversion.reason),
            help=first.diversion.advice,
            witness=Witness(source=source, destination=broker_name, topic=name),
            affected=affected,
            related=(RelatedDraft(first.need.place, "required here"),),
            label="decides at run time",
            data={"topic": name, "broker": broker_name, "source": source, "conditional": True},
            undelivered=routes,
        )
    if kind == "nobody":
        anything = not first.need.local and all(need.pattern is None for need in net.published)
        senders = phrase("any-other-broker") if anything else phrase("any-publisher")
        return Draft(
            "MOM803",
            cause.place,
            phrase("idle-subscription", filter=first.need.name, broker=broker_name, senders=senders),
            help="correct the subscription's filter, widen a filter on the path, or add a link",
            witness=Witness(destination=broker_name),
            affected=affected,
            related=related,
            label="subscribed here",
            data={"topic": first.need.name, "broker": broker_name},
            undelivered=routes,
        )
    source = net.names[first.source]
    reason, help_, label = _describe(net, kind, cause, changes)
    setting = None
    if kind == "filter":
        setting = changes[0].setting if changes[0].selector else _misspelt_place(net, changes[0])
    elif kind == "backwards" and (external := _external_counterpart(net, changes[0])) is not None:
        setting, label = net.topology.brokers[external].place, "leads to no known broker"
        help_ = f"if this address should lead to `{net.names[changes[0].tail]}`, correct it; otherwise {help_}"
    draft = Draft(
        "MOM803",
        setting or cause.place,
        phrase("undelivered", broker=broker_name, topic=name, source=source, why=reason),
        help=help_,
        witness=Witness(source=source, destination=broker_name, topic=name),
        affected=affected,
        related=related,
        label=label,
        label_place=cause.place.below(_LINK_KEYS[kind]) if kind in _LINK_KEYS else None,
        data={"topic": name, "broker": broker_name, "source": source},
        anchor=cause.place if setting else None,
        undelivered=routes,
    )
    for topic in net.topology.topics:
        if topic.name == first.need.entry:
            return with_forbidden_subscriber(draft, net, topic, first.source, first.need.broker)
    return draft


def _routes_of(net: BridgedNetwork, messages: Iterable[UndeliveredMessage]) -> list[RouteSet]:
    """Return the routes of some messages. One without a declared publisher has only its subscription's filter."""
    routes = []
    for message in messages:
        publishers = 1 << message.source | message.others if message.is_known and message.source >= 0 else 0
        routes.append(RouteSet(message.need.name, net.names[message.need.broker], publishers, net.names))
    return routes


def _count_routes(messages: Iterable[UndeliveredMessage]) -> int:
    """Return the number of distinct pairs of a publishing and a subscribing broker."""
    sources_by_broker: dict[int, int] = {}
    for message in messages:
        # Shift the bits by one, because an unknown source is -1.
        sources = 1 << (message.source + 1) | message.others << 1
        sources_by_broker[message.need.broker] = sources_by_broker.get(message.need.broker, 0) | sources
    return sum(map(int.bit_count, sources_by_broker.values()))


def _external_counterpart(net: BridgedNetwork, change: DeliveryChange) -> int | None:
    """Return the unknown broker at which the link in the opposite direction starts, or None.

    Two brokers with a shared base configuration pull from each other over links of the same name. If the address of one
    link is mistyped, that link starts at an external broker, and the other link appears to be one-way.
    """
    links, brokers = net.topology.links, net.topology.brokers
    name = links[change.arc.link].id.removeprefix(f"{net.names[change.tail]}.")
    counterpart = f"{net.names[change.head]}.{name}"
    inbound = (arc for arc in net.arcs if arc.head == change.head and links[arc.link].id == counterpart)
    return next((arc.tail for arc in inbound if brokers[arc.tail].external), None)


def _misspelt_place(net: BridgedNetwork, change: DeliveryChange) -> Place | None:
    slip = misspelt_filter(net, change)
    return None if slip is None else slip.place


class LikelyTypo(NamedTuple):
    """A likely typing error: the filter at `place` has the word `written` where a topic has `meant`."""

    place: Place
    written: str
    meant: str


def misspelt_filter(net: BridgedNetwork, change: DeliveryChange) -> LikelyTypo | None:
    """Return the only filter of a link with a word that resembles a word of the blocked topic, or None.

    This needs no trial edit, so it also works where `momlint.checking.advice.corrections` makes none.
    """
    words = set(WORD.findall(net.language.text(change.topic)))
    slips = {
        entry.place: LikelyTypo(entry.place, written, meant)
        for entry in change.arc.entries
        if entry.given is not None and not entry.deny
        for written in sorted(set(WORD.findall(entry.given.filter)) - words)
        for meant in sorted(words)
        if is_slip(written, meant)
    }
    return slips.popitem()[1] if len(slips) == 1 else None


def _all_changes(cause: _Cause) -> tuple[DeliveryChange, ...]:
    """Return the configuration changes for a group of undelivered messages, one per location.

    The changes for the first message come first.
    """
    by_place: dict[Place, DeliveryChange] = {}
    for change in cause.missing[0].changes or ():
        by_place.setdefault(change.place, change)
    for other in cause.missing[1:]:
        for change in (other.changes or ())[1:]:
            by_place.setdefault(change.place, change)
    return tuple(by_place.values())


def _describe(net: BridgedNetwork, kind: str, cause: _Cause, changes: Sequence[DeliveryChange]) -> tuple[str, str, str]:
    """Return the reason, help text and label for a cause of missed delivery."""
    if kind == "unexplained":
        return phrase("cause-not-found"), "run `momlint trace` to see where the message stops", "subscribed here"
    if not changes:
        return phrase("no-path-between"), _no_path_help(net, cause.missing[0]), "subscribed here"
    first = changes[0]
    tail, head = net.names[first.tail], net.names[first.head]
    topic = net.language.text(first.topic)
    others = [change for change in changes[1:] if change.place != cause.place]
    further = _further_changes(net, others)
    match kind:
        case "hops" if net.topology.links[first.arc.link].wiring.noun:
            reason = phrase("returns-to-origin", tail=tail, head=head)
            return reason, f"let the routes of its own cluster take the topic to `{head}`{further}", "not sent back"
        case "hops":
            hop = max(message.changes[0].hop for message in cause.missing if message.changes)
            limit = counted(first.arc.max_hops or 0, "hop", "hops")
            reason = phrase("hop-limit-reached", tail=tail, head=head, hop=first.hop, limit=limit)
            help_ = f"raise the hop limit of this link to {hop}{further}"
            if others and all(_is_limited_by_guard(net, change) for change in changes):
                most = max(hop, *(change.hop for change in others))
                help_ = f"set `guard: {{hops: {most}}}` under `routing`, which applies to all links; or {help_}"
            if not takes_key(net.topology.links[first.arc.link].kind, net.topology.product, "max_hops"):
                source = net.names[cause.missing[0].source]
                help_ = f"the product sets this limit, so add a link from `{source}` to `{head}`{further}"
            return reason, help_, f"at most {limit}"
        case "demand":
            near = counted(first.arc.demand_hops or 0, "link", "links")
            away = max(message.changes[0].away for message in cause.missing if message.changes)
            reason = phrase("no-nearby-subscriber", tail=tail, head=head, near=near)
            return (
                reason,
                (
                    f"let subscriptions propagate over {away} links (`consumerTTL` in ActiveMQ, `demand_hops` in a "
                    f"topology file){further}"
                ),
                f"sees only subscribers within {near}",
            )
        case "filter":
            reason = phrase("no-filter-matches", tail=tail, head=head, topic=topic)
            if first.selector is not None:
                return reason, f"{first.selector.advice}{further}", first.selector.reason
            return reason, f"widen the filter, or add one that matches `{topic}`{further}", "does not forward the topic"
        case "denied":
            reason, advice, label = _describe_denial(first, tail, head, topic)
            return reason, f"{advice}{further}", label
        case "renamed":
            reason = phrase("topic-remapped", topic=net.language.text(name_on_arrival(changes)))
            return reason, renaming_help(net, cause.missing), "subscribed here"
        case "transit":
            return (
                phrase("no-transit", tail=tail),
                f"enable transit on `{tail}`, or add a link that bypasses it{further}",
                "messages stop here",
            )
        case "split":
            reason = phrase("same-connection", tail=tail, head=head)
            return reason, f"add a link to `{head}` that bypasses `{tail}`{further}", "blocked by split horizon"
        case "visited":
            reason = phrase("already-visited", head=head)
            return reason, f"give `{head}` a unique name for loop detection{further}", "blocked by loop detection"
    # The remaining kind is `backwards`.
    return (
        phrase("opposite-direction", head=head, tail=tail),
        f"also forward messages from `{tail}` to `{head}`{further}",
        "one-way link",
    )


def _describe_denial(change: DeliveryChange, tail: str, head: str, topic: str) -> tuple[str, str, str]:
    """Return the reason, advice and label for a filter that blocks a topic."""
    if change.is_unlisted:
        reason = phrase("topic-not-allowed", tail=tail, head=head)
        return reason, f"widen the allowed topics, or add one that matches `{topic}`", "not allowed here"
    reason = phrase("topic-denied", tail=tail, head=head)
    if change.selector is not None:
        return reason, change.selector.advice, change.selector.reason
    return reason, "remove or narrow the entry that denies the topic", "denied here"


def _is_limited_by_guard(net: BridgedNetwork, change: DeliveryChange) -> bool:
    """Return whether an obstacle is the hop limit of ``routing.guard``, and not one of the link or its sender."""
    topology = net.topology
    own_guard = topology.brokers[change.tail].guard
    has_own_limit = topology.links[change.arc.link].max_hops is not None or (own_guard and own_guard.hops is not None)
    return change.kind == "hops" and not has_own_limit


def advice_on(net: BridgedNetwork, change: DeliveryChange) -> str:
    """Return the instruction that removes one obstacle."""
    need = Need(change.head, None, "", change.place)
    cause = _Cause(change.kind, change.place, [UndeliveredMessage(change.tail, change.topic, need, (change,))])
    return _describe(net, change.kind, cause, [change])[1]


def _no_path_help(net: BridgedNetwork, message: UndeliveredMessage) -> str:
    """Return the help for a message without a path. A standby address gives no path in normal operation."""
    broker = message.need.broker
    for link in net.topology.links:
        for primary, standbys in link.alternatives:
            if broker in standbys and message.source in (link.tail, link.head) and message.source != primary:
                standby, first = net.names[broker], net.names[primary]
                return (
                    f"`{standby}` is only a standby for `{first}`; if the subscribers fail over too, require delivery "
                    f"to `{first}` and declare a `takeover`; otherwise add a link"
                )
    return "add a link, or remove the subscription"


def _further_changes(net: BridgedNetwork, changes: Sequence[DeliveryChange]) -> str:
    """Describe the further changes that a message needs, as a suffix for the help text."""
    if not changes:
        return ""
    ends = [f"from `{net.names[change.tail]}` to `{net.names[change.head]}`" for change in changes[:_MAX_NAMED]]
    are_limits = all(change.kind == "hops" for change in changes)
    if len(changes) > _MAX_NAMED:
        links = f"{len(changes):,} more links, such as that {ends[0]}"
        most = max(change.hop for change in changes)
        return f", and the limits of {links}, to {most}" if are_limits else f"; also fix forwarding on {links}"
    if are_limits:
        return ", and " + joined(
            [f"the limit {end} to {change.hop}" for end, change in zip(ends, changes, strict=True)]
        )
    return f"; also fix forwarding {joined(ends)}"


def _related(outcomes: Outcomes, cause: _Cause, changes: Sequence[DeliveryChange]) -> tuple[RelatedDraft, ...]:
    """Locate the other changes that the messages need, and then their subscriptions."""
    net, seen = outcomes.net, {cause.place}
    related: list[RelatedDraft] = []

    def relate(place: Place, label: str) -> None:
        if place not in seen and len(related) < _MAX_RELATED:
            seen.add(place)
            related.append(RelatedDraft(place, label))

    for change in changes:
        tail, head = net.names[change.tail], net.names[change.head]
        labels = {
            "hops": f"the link from `{tail}` to `{head}` would be hop {change.hop}",
            "renamed": "the topic is remapped here",
            "backwards": f"this link forwards only from `{head}` to `{tail}`",
        }
        relate(
            change.place if change.place == cause.place else change.setting,
            labels.get(change.kind, f"the topic is also blocked from `{tail}` to `{head}`"),
        )
    for other in cause.missing:
        relate(other.need.place, f"`{net.names[other.need.broker]}` subscribes here")
    return tuple(related)


class BlockedTopics(NamedTuple):
    """The topics of an entry that one cause blocks at a link, in a form that a baseline can compare.

    Suppose that the entry ``plant/#`` loses ``plant/debug`` at a link, and a baseline accepts that. If the link later
    blocks ``plant/alarms`` too, the entry and its routes are the same. The baseline therefore keeps the link's filters,
    and momlint looks for a topic that they forwarded and that the current filters block.
    """

    link: BlockingLink
    syntax: Syntax
    #: The position of the filter that denies the topics. It is the number of filters if none matches them.
    cause: int

    def first_beyond(self, accepted: Sequence[FilterRule]) -> str | None:
        """Return one of the topics that the `accepted` filters forward, or None."""
        try:
            return self._first_forwarded(accepted)
        except (TooLarge, Malformed, Unsupported):
            return self.link.arriving  # Nothing shows that the baseline covers these topics.

    def _first_forwarded(self, accepted: Sequence[FilterRule]) -> str | None:
        arriving, rules = self.link.arriving, self.link.filters
        texts = [arriving, *(rule.filter for rule in (*rules, *accepted))]
        language = Language(self.syntax, dollars=any(text.startswith("$") for text in texts))
        sets = TopicSets(language)

        def matching(text: str) -> Constraint:
            return whole(language.filter(text))

        # The blocked topics match `arriving` and the denying filter, if any, but no earlier filter.
        inside = [matching(arriving)]
        if self.cause < len(rules):
            inside.append(matching(rules[self.cause].filter))
        earlier = rules[: self.cause]
        outside = [matching(rule.filter) for rule in earlier]
        # The first matching filter decides, so each accepted denial excludes its topics from the later filters.
        for rule in accepted:
            if rule.deny:
                outside.append(matching(rule.filter))
            elif rule not in earlier:
                example = sets.example(Constrained((*inside, matching(rule.filter)), tuple(outside)))
                if example is not None:
                    return language.text(example)
        return None


def blocked_topics(net: BridgedNetwork, messages: Iterable[UndeliveredMessage]) -> Iterator[BlockedTopics]:
    """Describe the messages of wildcard entries that the filters of a link block."""
    topology, syntax = net.topology, net.topology.syntax
    wildcards = {topic.name: topic.filter for topic in topology.topics if topic.is_filter and topic.publishers}
    links: dict[tuple[str, str, int, int], BlockingLink] = {}
    described = set()
    for message in messages:
        entry = message.need.name
        if entry not in wildcards or not message.changes or message.changes[0].kind not in ("filter", "denied"):
            continue
        change = message.changes[0]
        written = topology.links[change.arc.link].filters
        if written is None or any(item.syntax not in (None, syntax) for item in written):
            continue
        name = net.language.text(change.topic)
        stored = topology.brokers[message.source].prefix + wildcards[entry]
        arriving = _renamed(stored, net.language.text(message.topic), name)
        if not (is_filter(arriving, syntax) and covers(arriving, name, syntax)):
            continue  # An earlier link has done more than replace a prefix.
        key = entry, arriving, change.arc.link, change.arc.tail
        if key not in links:
            rules = [FilterRule(item.filter, item.deny) for item in written if overlap(item.filter, arriving, syntax)]
            sender, receiver = net.names[change.arc.tail], net.names[change.arc.head]
            links[key] = BlockingLink(entry, arriving, sender, receiver, tuple(rules))
        link = links[key]
        matches = (position for position, rule in enumerate(link.filters) if covers(rule.filter, name, syntax))
        cause = next(matches, len(link.filters))
        if (key, cause) not in described:
            described.add((key, cause))
            yield BlockedTopics(link, syntax, cause)


def _renamed(text: str, before: str, after: str) -> str:
    """Give a filter the change of prefix that turns the topic `before` into `after`.

    If ``plant/a`` has become ``eu/plant/a``, then ``plant/#`` becomes ``eu/plant/#``.
    """
    while before and after and before[-1] == after[-1]:
        before = before[:-1]
        after = after[:-1]
    return after + text.removeprefix(before)


def name_on_arrival(changes: Sequence[DeliveryChange]) -> Tokens:
    """Return a topic's name after the last link that renames it."""
    return [change.topic for change in changes if change.kind == "renamed"][-1]


def renaming_help(net: BridgedNetwork, messages: Sequence[UndeliveredMessage]) -> str:
    """Return the help for the renamed messages of one subscription. For an entry of ``topics``, it has `arrives_as`."""
    entry = messages[0].need.entry
    topic = next((topic for topic in net.topology.topics if topic.name == entry), None)
    if topic is None or not messages[0].need.required:
        return "subscribe to the remapped topic, or remove the remapping"
    own = [message for message in messages if message.need.entry == entry]
    arriving = _common_filter(net, own, topic.filter or topic.name)
    key = "`arrives_as`" if arriving is None else f'`arrives_as: "{arriving}"`'
    if arriving is not None and _has_siblings(net, topic.name):
        key += ", with variables in place of the words that differ between its matches"
    return f"if the subscribers read the new name, state it in this entry with {key}; otherwise remove the remapping"


def _has_siblings(net: BridgedNetwork, key: str) -> bool:
    """Return whether the written entry behind a key has other matches, which share its ``arrives_as``."""
    sharing = net.topology.sharing
    if key not in sharing:
        return False
    others = (shared for other, shared in sharing.items() if other != key and shared.source is None)
    return any(shared.written == sharing[key].written for shared in others)


def _common_filter(net: BridgedNetwork, messages: Sequence[UndeliveredMessage], published: str) -> str | None:
    """Return a filter for the new names of the topics that match `published`, or None if there is no simple one.

    In MQTT, if ``orders`` arrives as ``shop-1/orders`` and as ``shop-2/orders``, the filter is ``+/orders``.
    """
    text = net.language.text
    names = {(text(message.topic), text(name_on_arrival(message.changes or ()))) for message in messages}
    # A link has done more than add a prefix. Only one topic with one new name then has a simple filter.
    if not all(new.endswith(old) for old, new in names):
        new_names = {new for _, new in names}
        is_exact = {old for old, _ in names} == {published}
        return new_names.pop() if is_exact and len(new_names) == 1 and not _has_further_changes(messages) else None
    syntax = net.topology.syntax_facts
    if syntax.has_mirrors:
        # The consumers at the source, and those at a standby, read other prefixes.
        return None if published.startswith("/") else f"*{published}"
    if _has_further_changes(messages):
        return None
    separator, wildcard = syntax.separator, syntax.single
    prefixes = [new.removesuffix(old).split(separator) for old, new in names]
    # A wildcard replaces one level, so the prefixes need the same number of levels, and the same text after their last
    # separator.
    if len({(len(levels), levels[-1]) for levels in prefixes}) > 1:
        return None
    if prefixes[0][-1] and published.split(separator, maxsplit=1)[0] in syntax.wildcards:
        return None  # A wildcard must be a whole level.
    common = [level[0] if len(set(level)) == 1 else wildcard for level in zip(*prefixes, strict=True)]
    return separator.join(common) + published


def _has_further_changes(messages: Sequence[UndeliveredMessage]) -> bool:
    """Return whether a message needs several changes. The search then has not followed its real name to the end."""
    return any(len(message.changes or ()) > 1 for message in messages)


def unreceived_publications(outcomes: Outcomes, lost: Sequence[Lost]) -> Iterator[Draft]:
    """Yield MOM201 for each publication that reaches no subscription, unless MOM803 reports one of its messages."""
    net = outcomes.net
    topology = net.topology
    # Bindings are configuration, and say nothing about the other subscribers.
    if not topology.publications or all(interest.local for interest in topology.subscriptions or ()):
        return
    if not {"subscriptions", "links", "topics"}.isdisjoint(topology.incomplete):
        return
    entries = {interest.place for interest in topology.publications}
    needs = (need for need in net.published if need.place in entries and not topology.brokers[need.broker].external)
    listeners = _Listeners(outcomes)
    silent = (need for need in needs if not listeners.hear(need) and not _is_reported(outcomes, need, lost))
    for need in islice(silent, _MAX_FINDINGS):
        if outcomes.stopped_at_loops:
            raise TooLarge  # A message may arrive after more rounds.
        broker = net.names[need.broker]
        yield Draft(
            "MOM201",
            need.place,
            phrase("publication-unheard", filter=need.name, broker=broker),
            help="correct the filters of the links on its path, add a subscription, or remove the publication",
            witness=Witness(source=broker),
            label="published here",
            data={"topic": need.name, "broker": broker},
        )


def _is_reported(outcomes: Outcomes, need: Need, lost: Sequence[Lost]) -> bool:
    assert need.pattern is not None
    sets, published = outcomes.classes.sets, whole(need.pattern)
    return any(loss.publishers >> need.broker & 1 and sets.matches(published, loss.topic) for loss in lost)


class _Listeners:
    """Tests whether publications reach a subscription, from the coverage or else from the topic classes.

    A reduced search has a *coverage*. Its ``heard`` maps a published pattern to the bit set of the brokers from which
    it reaches a subscription.
    """

    def __init__(self, outcomes: Outcomes) -> None:
        self._outcomes = outcomes
        self._classes: dict[int, list[AnalysedClass]] = defaultdict(list)
        if outcomes.coverage is None:
            for analysed in outcomes.unreduced.analysed:
                self._classes[analysed.topic_class.origin].append(analysed)

    def hear(self, publication: Need) -> bool:
        """Return whether any message of a publication reaches a subscription, at its own broker or another."""
        assert publication.pattern is not None
        outcomes, topics = self._outcomes, whole(publication.pattern)
        sets, coverage = outcomes.classes.sets, outcomes.coverage
        if coverage is not None and coverage.heard.get(publication.pattern, 0) >> publication.broker & 1:
            return True
        for need in outcomes.classes.subscriptions_along(publication.broker, prefix_of(publication.pattern)):
            if need.pattern is None or sets.example(Constrained((topics, whole(need.pattern)), ())) is not None:
                return True
        for analysed in self._classes[publication.broker]:
            if sets.example(analysed.topic_class.topics.part(topics)) is None:
                continue
            for broker in analysed.class_outcome.topics_at:
                if any(outcomes.arrives(analysed, need) for need in outcomes.net.wanted_at.get(broker, ())):
                    return True
        return False


class UnreadName(NamedTuple):
    """The `name` that a topic has on arrival, and the filter that the subscribers `read` instead."""

    name: str
    read: str
    #: The line that states the filter.
    stated: RelatedDraft
    advice: str


def unread_name(net: BridgedNetwork, loss: Lost, source: int) -> UnreadName | None:
    """Return the name of a lost message from `source`, or None if the loss may have another cause."""
    requirement = loss.requirement
    broker = loss.subscriber.broker
    if not loss.subscriber.is_broker or requirement.subscription is not None:
        return None
    sets = TopicSets(net.language)
    names = names_on_arrival(net, sets, loss.topic, source, broker)
    required = requirement.arriving(net, broker) or exactly(unchanged(net, loss.topic, source, broker))
    if not names or any(sets.matches(whole(required), name) for name in names):
        return None
    topic = requirement.topic
    name = net.language.text(names[0])
    read = topic.arrives_as or topic.filter
    place = topic.arrives_as_place if topic.arrives_as else topic.place.key
    if net.topology.syntax_facts.has_mirrors and name.endswith(net.language.text(loss.topic)):
        advice = mirrored_names_advice(topic)
    else:
        advice = f"let the subscribers also read `{name}`, and give `arrives_as` a filter that matches both names"
    return UnreadName(name, read, RelatedDraft(place, f"the subscribers read only `{read}`"), advice)


def name_after_failover(
    scenario: Scenario, lost: Sequence[Lost], key: str, source: int, subscriber: Subscriber
) -> UnreadName | None:
    """Return the `unread_name` of a route among the `lost` ones, if a failover has moved one of its ends."""
    moved = scenario.moved
    if source not in moved.publishers.values() and subscriber.broker not in moved.subscribers.values():
        return None
    for loss in lost:
        if loss.requirement.topic.name == key and loss.subscriber == subscriber and loss.publishers >> source & 1:
            return unread_name(scenario.working, loss, source)
    return None


def mirrored_names_advice(topic: Topic) -> str:
    """Advise the filter that matches a Kafka topic with and without the prefixes that MirrorMaker adds."""
    expression = expression_in(topic.filter)
    pattern = "*" + topic.filter.lstrip("*") if expression is None else f"/.*({expression})/"
    return f"set `arrives_as: {json.dumps(pattern)}`, and subscribe the consumers to that pattern"

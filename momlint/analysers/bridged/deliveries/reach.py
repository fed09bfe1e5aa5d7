"""Reports subscriptions that published messages do not reach (MOM803), with one finding per cause.

`requirement_findings` and `undelivered` find each `UndeliveredMessage`, with the configuration changes that would
deliver it. This module groups the messages by their first change, and writes the findings.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from typing import NamedTuple

from momlint.analysers.bridged.deliveries.blocked_topics import blocked_topics
from momlint.analysers.bridged.deliveries.contradictions import with_forbidden_subscriber
from momlint.analysers.bridged.deliveries.new_names import name_on_arrival, renaming_help
from momlint.analysers.bridged.deliveries.repairs import DeliveryChange
from momlint.analysers.bridged.deliveries.undelivered import UndeliveredMessage
from momlint.analysers.bridged.model.finding_limits import within_limit
from momlint.analysers.bridged.model.form import BridgedNetwork, Need
from momlint.analysers.bridged.propagation.outcomes import Outcomes
from momlint.base.phrasing import counted, joined, phrase
from momlint.base.spelling import WORD, is_slip
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.findings.routes import RoutePart, RouteSet
from momlint.model.facts.forwarding import takes_key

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


@dataclass
class _Cause:
    """A location to change, with the messages that it blocks. Messages that need the fewest changes come first."""

    kind: str
    place: Place
    missing: list[UndeliveredMessage] = field(default_factory=list)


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

    This needs no trial edit, so it also works where `momlint.lint.corrections` makes none.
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

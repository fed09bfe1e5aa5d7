"""Reports the violations of ``never`` (MOM819), and chooses the link to blame.

    links:
      - {from: control, to: pump, topics: [cmd]}
      - {from: dmz, to: control, topics: [cmd]}

A forged ``cmd`` from ``dmz`` crosses both links. If ``pump`` requires ``cmd`` from ``control``, the first link must
keep the topic. So the finding is at the last link of the path that no required route needs for the forbidden topics.

`without_contradictions` reports the required routes that could only pass through a forbidden broker. For example,
``hr/#`` has ``never: [dmz]``, ``cloud`` subscribes to ``#``, and the only path to ``cloud`` passes ``dmz``. No filter
can meet both requirements, so the finding points to the ``never``.

`stream_leaks` reports a forbidden subject that a deployed JetStream stream shows to a broker under another subject.

A *leak* is a copy that reaches a forbidden broker, and a `Trip` has its path. A *ban* is an entry of ``topics`` that
only forbids, and its *barrier* is the forbidden broker that a required route cannot avoid.
"""

from __future__ import annotations

from collections.abc import Container, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import islice
from typing import TypeAlias

from momlint.base.phrasing import listed, phrase
from momlint.findings import Affected, Draft, Place, RelatedDraft, Witness
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.link_filters import PrefixIndex, prefix_of
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.requirements import Requirement, requirements_of
from momlint.model.bridged.topic_class import Step
from momlint.model.bridged.topic_sets import Constrained, TopicSets, whole
from momlint.model.facts.forwarding import kind_of, takes_key
from momlint.model.topology.bans import only_forbids
from momlint.model.topology.resolved import UNLISTED, Topic
from momlint.prove.bridged.deliveries.never import StreamOpening, leaking_streams
from momlint.prove.bridged.deliveries.violations import DeliveryVerdict, Lost, Trip
from momlint.prove.bridged.graph.arrivals import bit_set, members_of
from momlint.prove.bridged.graph.forwarding import FilterIndex
from momlint.prove.conclusions import Violated
from momlint.rules.bridged.wording import picked_addresses

#: The search for needed links follows this many entries for each leak, and this many publishers of each entry.
_MAX_ENTRIES, _MAX_PUBLISHERS = 4, 3
#: For each broker, the arc by which a message first reaches it. That is None for the publisher's own broker.
_Arrivals: TypeAlias = dict[int, int | None]


class LeakFindings:
    """Builds the findings for the forbidden copies of one verdict."""

    def __init__(self, verdict: DeliveryVerdict) -> None:
        self._verdict = verdict
        #: The needed links by the `id` of each net, because a copy may have a net of its own (`Trip.net`).
        self._needs: dict[int, _NeededLinks] = {}

    def draft(self, trip: Trip) -> Draft:
        """Return the finding for a copy. The last link of its path identifies it, whichever link is blamed."""
        net = trip.net or self._verdict.net
        if trip.source == trip.broker and trip.broker in trip.requirement.topic.never.divided:
            return _in_divided_cluster(net, trip)
        if id(net) not in self._needs:
            self._needs[id(net)] = _NeededLinks(net)
        needed = self._needs[id(net)].for_topics_of(trip)
        position = _blamed_position(net, trip, needed)
        blamed = trip.path[position]
        source = net.names[trip.source]
        broker = net.names[trip.broker]
        text = net.language.text(trip.topic)
        name = net.language.text(trip.name)
        label = trip.requirement.label
        steps = steps_of(net, trip)
        related = [RelatedDraft(trip.requirement.topic.never_place(trip.broker), "forbidden here")]
        help_ = _advice(net, blamed, needed.get(blamed.arc))
        publication = unnamed_publisher(net, trip)
        if publication is not None:
            related.append(publication)
            help_ += f"; {unnamed_publisher_advice(net, trip)}"
        renamed = "" if name == text else phrase("under-name", name=name)
        draft = Draft(
            "MOM819",
            steps[position].place,
            phrase("forbidden-delivery", topic=text, source=source, broker=broker, renamed=renamed, filter=label),
            help=help_,
            witness=witness_of(net, trip),
            affected=Affected((label,), self._verdict.leaked[trip.route].bit_count()),
            related=(*related, *picked_addresses(net, (step.arc for step in trip.path))),
            steps=steps,
            label=f"forwards the topic to `{net.names[net.arcs[blamed.arc].head]}`",
            data={"topic": text, "broker": broker, "source": source, "filter": label},
            anchor=None if position == len(steps) - 1 else steps[-1].place,
        )
        return with_forbidden_subscriber(draft, net, trip.requirement.topic, trip.source, trip.broker)


def witness_of(net: BridgedNetwork, trip: Trip) -> Witness:
    """Return the ends, the topic and the path of a copy."""
    walk = (net.names[trip.source], *(net.names[net.arcs[step.arc].head] for step in trip.path))
    return Witness(source=walk[0], destination=walk[-1], walk=walk, topic=net.language.text(trip.topic))


def steps_of(net: BridgedNetwork, trip: Trip) -> list[RelatedDraft]:
    """Locate the filter that forwards each hop of a copy."""
    hops = ((net.arcs[step.arc], step.entry) for step in trip.path)
    return [
        RelatedDraft(arc.entries[entry].place, f"`{net.names[arc.tail]}` forwards it to `{net.names[arc.head]}`")
        for arc, entry in hops
    ]


def _in_divided_cluster(net: BridgedNetwork, trip: Trip) -> Draft:
    """Return MOM819 for a topic that is published at a cluster with some forbidden members."""
    topic, label = trip.requirement.topic, trip.requirement.label
    cluster, text = net.names[trip.broker], net.language.text(trip.topic)
    members = listed(topic.never.divided[trip.broker])
    return Draft(
        "MOM819",
        topic.never_place(trip.broker),
        phrase("forbidden-member", topic=text, cluster=cluster, members=members, filter=label),
        help=f"move {members} to an allowed site or another cluster, or publish the topic at another cluster",
        witness=Witness(source=cluster, destination=cluster, walk=(cluster,), topic=text),
        affected=Affected((label,), 1),
        label=f"selects {members}",
        data={"topic": text, "broker": cluster, "source": cluster, "filter": label},
    )


def _has_filters(net: BridgedNetwork, step: Step) -> bool:
    link = net.topology.links[net.arcs[step.arc].link]
    return takes_key(link.kind, net.topology.product, "topics")


def _blamed_position(net: BridgedNetwork, trip: Trip, needed: dict[int, str]) -> int:
    """Return the last step that no required route needs, and prefer one with filters. Without any, return the last."""
    spare = [position for position, step in enumerate(trip.path) if step.arc not in needed]
    editable = [position for position in spare if _has_filters(net, trip.path[position])]
    return (editable or spare or [len(trip.path) - 1])[-1]


def _advice(net: BridgedNetwork, step: Step, needed_by: str | None) -> str:
    """Return the help for the blamed step. `needed_by` is an entry that needs its link for the forbidden topics."""
    arc = net.arcs[step.arc]
    link = net.topology.links[arc.link]
    kind = kind_of(link.kind, net.topology.product)
    if kind is not None and not _has_filters(net, step):
        return (
            f"{kind.noun} has no filter; replace it with a `leaf` link that denies the topic, or restrict the topic in "
            "the servers' files, and move `never` to a file that names them with `deployment`"
        )
    if needed_by is not None:
        return (
            f"no filter can stop the topic, because `{needed_by}` needs each link of this path for it; give the "
            "forbidden messages a topic of their own, or give the required ones another path"
        )
    entry = arc.entries[step.entry]
    if entry.given is None:
        return "give this link `topics` that do not match the topic"
    return "narrow the filter of this link so that it does not forward the topic"


def unnamed_publisher(net: BridgedNetwork, trip: Trip) -> RelatedDraft | None:
    """Return the line that makes the source of a copy a publisher, if the forbidding entry does not name it."""
    topic = trip.requirement.topic
    if UNLISTED not in topic.publisher_index:
        return None
    sets = TopicSets(net.language)
    # After a takeover, the source is the standby of one of the entry's publishers.
    for broker in (trip.source, *topic.publishers):
        for need in net.published_index.along(broker, trip.topic):
            if sets.selects(need.pattern, trip.topic):
                return RelatedDraft(need.place, f"`{net.names[broker]}` publishes the topic here")
    return None


def unnamed_publisher_advice(net: BridgedNetwork, trip: Trip) -> str:
    """Return the clause of a help that says why ``never`` applies to a publisher that its entry does not name."""
    return (
        f"`{trip.requirement.label}` does not name `{net.names[trip.source]}`, but `never` also binds the other "
        "publishers of its topics, so narrow its filter if this copy is allowed"
    )


class _NeededLinks:
    """Finds the links on the shortest paths of required routes. It follows one example topic of each entry."""

    def __init__(self, net: BridgedNetwork) -> None:
        self._net = net
        self._sets = TopicSets(net.language)
        self._filters = FilterIndex(net)
        self._arrivals: dict[tuple[int, Tokens], _Arrivals] = {}
        self._arcs: dict[tuple[str, int, Tokens], set[int]] = {}

    def for_topics_of(self, trip: Trip) -> dict[int, str]:
        """Map each arc that carries a required copy of the forbidden topics to an entry that requires it."""
        on_path = [trip.source, *(self._net.arcs[step.arc].head for step in trip.path)]
        needed: dict[int, str] = {}
        for requirement, topic in islice(self._overlapping(trip), _MAX_ENTRIES):
            for publisher in _nearest_publishers(requirement, on_path):
                arcs = self._arcs_of(requirement, publisher, topic)
                for step in trip.path:
                    if step.arc in arcs:
                        needed.setdefault(step.arc, requirement.label)
        return needed

    @cached_property
    def _required(self) -> list[Requirement]:
        return [requirement for requirement in requirements_of(self._net) if requirement.subscribers]

    @cached_property
    def _index(self) -> PrefixIndex:
        return PrefixIndex(prefix_of(each.published(self._net, each.publishers[0])) for each in self._required)

    def _overlapping(self, trip: Trip) -> Iterator[tuple[Requirement, Tokens]]:
        """Yield the entries that require forbidden topics, each with one. Those with the copy's topic come first."""
        net = self._net
        forbidden = trip.requirement.published(net, trip.source)
        numbers = [*self._index.along(trip.topic), *self._index.along(prefix_of(forbidden))]
        for number in dict.fromkeys(numbers):
            requirement = self._required[number]
            published = whole(requirement.published(net, requirement.publishers[0]))
            if self._sets.matches(published, trip.topic):
                yield requirement, trip.topic
                continue
            example = self._sets.example(Constrained((published, whole(forbidden)), ()))
            if example is not None:
                yield requirement, example

    def _arcs_of(self, requirement: Requirement, publisher: int, topic: Tokens) -> set[int]:
        """Return the arcs that take a topic from a publisher to the subscribers of an entry."""
        key = requirement.topic.name, publisher, topic
        if key not in self._arcs:
            arrivals = self._arrivals_of(publisher, topic)
            arcs: set[int] = set()
            for subscriber in requirement.subscribers:
                arc = arrivals.get(subscriber.broker)
                while arc is not None and arc not in arcs:
                    arcs.add(arc)
                    arc = arrivals[self._net.arcs[arc].tail]
            self._arcs[key] = arcs
        return self._arcs[key]

    def _arrivals_of(self, publisher: int, topic: Tokens) -> _Arrivals:
        """Follow one topic breadth first. Each broker is entered once, and hop limits are ignored."""
        if (publisher, topic) in self._arrivals:
            return self._arrivals[publisher, topic]
        net = self._net
        arrivals: _Arrivals = {publisher: None}
        copies = [(publisher, topic)]
        for broker, name in copies:
            for number in self._filters.arcs(broker, name):
                arc = net.arcs[number]
                position = None if arc.head in arrivals else self._filters.first_match(number, name, self._sets)
                if position is None or arc.entries[position].deny:
                    continue
                arrivals[arc.head] = number
                if net.guards[arc.head].passes_on:
                    copies.append((arc.head, arc.entries[position].renamed(name, glued=net.language.glued)))
        self._arrivals[publisher, topic] = arrivals
        return arrivals


def _nearest_publishers(requirement: Requirement, on_path: Sequence[int]) -> list[int]:
    """Return a few publishers of an entry. Those on the path of a leak are the most likely to share its links."""
    near = [broker for broker in on_path if broker in requirement.publishers]
    return [*dict.fromkeys((*near, *requirement.publishers[:_MAX_PUBLISHERS]))][:_MAX_PUBLISHERS]


def without_contradictions(net: BridgedNetwork, lost: Sequence[Lost]) -> tuple[list[Lost], list[Draft]]:
    """Return the losses that a link could repair, and MOM803 for each ``never`` that causes the others."""
    bans = [] if net.has_failure else [*filter(only_forbids, net.topology.topics)]
    if not bans:
        return [*lost], []
    sets, remaining, drafts = TopicSets(net.language), [], dict[Place, Draft]()
    publishers_of = [bit_set(ban.publishers) for ban in bans]
    for loss in lost:
        publishers = loss.publishers  # A bit set. It loses each publisher whose route a ban contradicts.
        for ban, banned in zip(bans, publishers_of, strict=True):
            for source in members_of(publishers & banned):
                if not sets.matches(whole(Requirement(ban, (), (), ()).published(net, source)), loss.topic):
                    break
                barrier = _unavoidable_forbidden(net, ban, source, loss.subscriber.broker)
                if barrier is not None:
                    publishers ^= 1 << source
                    drafts.setdefault(ban.never_place(barrier), _contradiction(net, loss, ban, source, barrier))
        if publishers:
            remaining.append(loss._replace(publishers=publishers))
    return remaining, [*drafts.values()]


def with_forbidden_subscriber(draft: Draft, net: BridgedNetwork, topic: Topic, source: int, broker: int) -> Draft:
    """Return the finding for a route. If its entry both lists and forbids `broker`, advise no edit of a link."""
    if broker not in topic.never or broker in topic.never.divided or source in topic.exempt_publishers(broker):
        return draft
    subscription = dict(topic.subscriber_places()).get(broker)
    if subscription is None:
        return draft
    name = net.names[broker]
    return replace(
        draft,
        help=f"`{name}` is a subscriber, but `never` forbids it; remove it from one of the two lists",
        related=(
            RelatedDraft(subscription, f"`{name}` subscribes here"),
            RelatedDraft(topic.never_place(broker), "forbidden here"),
        ),
    )


def _unavoidable_forbidden(net: BridgedNetwork, ban: Topic, source: int, target: int) -> int | None:
    """Return a forbidden broker between two others, if each chain of links between them passes one."""
    path = [] if target in ban.never else _path(net, source, target, avoided=())
    forbidden = [broker for broker in path if broker in ban.never]
    return forbidden[0] if forbidden and not _path(net, source, target, avoided=ban.never) else None


def _path(net: BridgedNetwork, source: int, target: int, avoided: Container[int]) -> list[int]:
    """Return the brokers that follow `source` on a shortest chain of links to `target`, or none without a chain."""
    senders, waiting = {source: source}, [source]
    for broker in waiting:
        if target in senders:
            break
        for head in (net.arcs[number].head for number in net.outs[broker]):
            if head not in senders and head not in avoided:
                senders[head] = broker
                waiting.append(head)
    path, broker = [], target
    while broker in senders and broker != source:
        path.append(broker)
        broker = senders[broker]
    return path[::-1]


def _contradiction(net: BridgedNetwork, loss: Lost, ban: Topic, source: int, barrier: int) -> Draft:
    sender, broker, text = net.names[source], net.names[loss.subscriber.broker], net.language.text(loss.topic)
    route, entry = {"topic": text, "broker": broker, "source": sender}, loss.requirement.entry
    return Draft(
        "MOM803",
        ban.never_place(barrier),
        phrase("route-through-forbidden", **route, barrier=net.names[barrier]),
        help=f"if `{broker}` must not get the topic either, add it to `never`; otherwise link it past this broker",
        witness=Witness(source=sender, destination=broker, topic=text),
        affected=Affected(() if entry is None else (entry,), 1),
        related=(RelatedDraft(loss.subscriber.place, f"`{broker}` subscribes here"),),
        label="contradicts a subscription",
        data=route,
    )


def stream_leaks(net: BridgedNetwork, requirements: Sequence[Requirement]) -> Iterator[Draft | Violated]:
    """Yield one finding for each setting, with the entries that it violates. Raises `TooLarge`."""
    for found in leaking_streams(net, requirements).values():
        keys = tuple(dict.fromkeys(requirement.topic.name for requirement, _ in found))
        yield Violated("MOM819", keys)
        yield _stream_leak(net, *found[0], keys)


def _stream_leak(net: BridgedNetwork, requirement: Requirement, opening: StreamOpening, keys: tuple[str, ...]) -> Draft:
    topic, broker, delivery = requirement.topic, net.names[opening.broker], opening.exposure.delivery
    message = phrase(
        "stream-deliveries-leak", topic=topic.name, broker=broker, stream=opening.store.name, subject=delivery
    )
    help_ = (
        f"allow only the delivery subjects of the sources at `{broker}`, each with its own `external.deliver` prefix"
    )
    if delivery.startswith("_INBOX"):
        help_ = f"give the clients at `{broker}` their own inbox prefix, and allow only that, as in `_INBOX_{broker}.>`"
    return Draft(
        "MOM819",
        topic.place.at_setting(opening.location),
        message,
        help_,
        affected=Affected(keys),
        related=[RelatedDraft(topic.place.key, "forbidden here")],
        label="admits the deliveries",
        data={"topic": topic.name, "broker": broker},
    )

"""Finds the subscriptions that receive no message at all, and the changes that would deliver one.

If any broker may publish any topic, a subscription requires messages from at least one of them. One topic that a
neighbour forwards is then enough, so `LastHop` usually decides. Declared publications are requirements instead (see
`momlint.prove.bridged.deliveries.requirements`).

A subscription also fails if it gets a message only under some choices at run time. At a fork, a broker gives each copy
to only one of several links. A message is `diverted` if some of those choices lead it to a subscription and others do
not. The order of arrival over ``deduplicated`` links is a choice too.

Start with `missing`. A *need* is a subscription. One that is `required` belongs to an entry of ``topics``, so this
module skips it. `ExternalSources` follows the messages of the external brokers, which may serve a subscription too.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import NamedTuple

from momlint.base.errors import ReplayError, TooLarge
from momlint.findings.routes import DetailedRoutes
from momlint.model.bridged.filters import Tokens, begins
from momlint.model.bridged.link_filters import ArcFilter, PrefixIndex, prefix_after, prefix_of
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import BrokerTopic, NarrowingSet, Rewritten, Step, TopicClass
from momlint.model.bridged.topic_sets import Constrained, TopicSets, whole
from momlint.prove.bridged.choices.certainty import Diversion, Guarantees, may_divert
from momlint.prove.bridged.confirm import ArrivalClaim, CrossCheck
from momlint.prove.bridged.deliveries.obstacles import DeliveryChange, RepairSearch
from momlint.prove.bridged.graph.arrivals import Arrivals
from momlint.prove.bridged.graph.copies import ClassOutcome, compute_outcome
from momlint.prove.bridged.graph.forwarding import FilterIndex
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.loops.shards import AnalysedClass, ClassIndex

#: The number of messages whose cause is searched for. The rest are reported at the subscription.
MAX_CLASSES = 200
#: Up to this `Outcomes.size`, the unreduced search explains a missing delivery, because it compares all publishers.
UNREDUCED_UP_TO = 150_000
#: A message without a path ranks as if it needed this many changes.
_NO_PATH_COST = 99

#: This many neighbours of a subscriber are tried as publishers that a changed link could connect.
_MAX_NEIGHBOURS = 8


@dataclass
class UndeliveredMessage:
    """A message on `topic` from the broker `source` that misses the subscription `need`."""

    #: It is -1 if no broker publishes a matching topic.
    source: int
    topic: Tokens
    need: Need
    #: The changes that would deliver the message, or None if no path was found.
    changes: tuple[DeliveryChange, ...] | None
    #: Whether the publication is declared.
    is_known: bool = True
    #: The bit set of further sources that miss the subscription. Their cause was not searched.
    others: int = 0
    #: If the message arrives under some choices at run time, the choice to blame.
    diversion: Diversion | None = None
    #: With a `diversion`, the queue that needs the message, if any.
    queue: str = ""
    #: Whether links lead to the subscription, but the search for the changes ended at a limit.
    is_unexplained: bool = False
    #: The routes and the class of a required topic, for a baseline.
    details: Sequence[DetailedRoutes] = ()


def missing(outcomes: Outcomes) -> Iterator[UndeliveredMessage]:
    """Yield a message for each subscription that receives none.

    Raises `ReplayError`, or `TooLarge` if a message may arrive after more rounds of a loop than the search followed.
    """
    net = outcomes.net
    if not net.publishes_anything:
        yield from _without_source(outcomes)
        return
    if all(need.required for need in net.wanted) or not outcomes.origins:
        return
    yield from _unserved(outcomes, ExternalSources(outcomes))


def _unserved(outcomes: Outcomes, external: ExternalSources) -> Iterator[UndeliveredMessage]:
    """Yield a message for each subscription that receives none, if any broker may publish any topic."""
    net = outcomes.net
    # `lacking` holds the possible messages of each subscription, and `order` the order in which to explain them.
    needs, analysed = _unproved(outcomes)
    lacking, index = [], ClassIndex(analysed)
    for need in needs:
        absent = [] if need.required else _from_classes(outcomes, need, index.candidates(need))
        if absent and not external.serving(need):
            lacking.append(absent)
    # The message may still arrive after more rounds of a loop, so the loss is not proved.
    if lacking and outcomes.stopped_at_loops:
        raise TooLarge
    # The reduced search has tried only nearby publishers. Compare them all, if that is affordable.
    if lacking and outcomes.reduction is not None and outcomes.size <= UNREDUCED_UP_TO:
        yield from _unserved(outcomes.unreduced, external)
        return
    order = [(analysed_class.topic_class.origin, analysed_class.topic_class.example) for analysed_class in analysed]
    _add_changes(outcomes, lacking, order)
    for messages in lacking:
        # Of the possible publishers, report the one that needs the fewest changes.
        yield min(messages, key=lambda message: _NO_PATH_COST if message.changes is None else len(message.changes))
    for number, source, topic, diversion in diverted(outcomes, outcomes.cross_check):
        if not external.serving(net.wanted[number]):
            yield UndeliveredMessage(source, topic, net.wanted[number], None, is_known=False, diversion=diversion)


def _without_source(outcomes: Outcomes) -> Iterator[UndeliveredMessage]:
    """Yield the subscriptions to which no declared publisher must deliver anything."""
    net = outcomes.net
    if not net.topology.sharing and all(need.required for need in net.wanted):
        return
    listed = outcomes.listed
    without_source = []
    for number, need in enumerate(net.wanted):
        if number not in listed.sources and not need.required:
            without_source.append(need)
    for need in (*without_source, *listed.starved):
        if _is_published_locally(outcomes, need):
            continue
        if outcomes.stopped_at_loops or listed.is_partial:
            raise TooLarge
        yield UndeliveredMessage(-1, (), need, None, is_known=False)


def _add_changes(
    outcomes: Outcomes, lacking: Sequence[list[UndeliveredMessage]], order: Sequence[tuple[int, Tokens]]
) -> None:
    """Set the `changes` of each message. Raise `ReplayError` if one arrives without any change."""
    net = outcomes.net
    by_message: dict[tuple[int, Tokens], list[UndeliveredMessage]] = defaultdict(list)
    for messages in lacking:
        for message in messages:
            if message.source >= 0:
                by_message[message.source, message.topic].append(message)
    if not by_message:
        return
    search = RepairSearch(net, outcomes.classes.sets, skips_leaves=outcomes.reduction is not None)
    for number, (source, topic) in enumerate(key for key in dict.fromkeys(order) if key in by_message):
        is_searched = number < MAX_CLASSES
        changes = (
            search.run(source, topic, [message.need for message in by_message[source, topic]]) if is_searched else {}
        )
        for message in by_message[source, topic]:
            message.changes = changes.get(message.need)
            if message.changes is None and not (is_searched and search.is_exhaustive):
                message.is_unexplained = search.are_linked(source, message.need.broker)
            if message.changes == ():
                subject, broker = f"`{net.language.text(topic)}` from `{net.names[source]}`", message.need.broker
                raise ReplayError(f"{subject} was reported as undelivered, but reaches `{net.names[broker]}` on replay")


def _accepts_local(outcomes: Outcomes, need: Need) -> bool:
    """Return whether publishers at the subscription's own broker satisfy it.

    If any broker may publish any topic, they satisfy a queue binding, but not a declared subscription.
    """
    return need.local or len(outcomes.origins) == 1 or not outcomes.net.publishes_anything


def _is_published_locally(outcomes: Outcomes, need: Need) -> bool:
    net = outcomes.net
    if not net.may_publish(need.broker) or not _accepts_local(outcomes, need):
        return False
    pairs = ((need.pattern, publication.pattern) for publication in net.published_at.get(need.broker, ()))
    both = (Constrained(tuple(whole(pattern) for pattern in pair if pattern is not None), ()) for pair in pairs)
    return any(outcomes.classes.sets.example(topics) is not None for topics in both)


def _unproved(outcomes: Outcomes) -> tuple[Sequence[Need], Sequence[AnalysedClass]]:
    """Return the subscriptions that are not yet known to get a message, and the classes that may serve them."""
    net = outcomes.net
    needs = [need for need in net.wanted if not _is_published_locally(outcomes, need)]
    if outcomes.reduction is None or not needs:
        return needs, outcomes.analysed
    last_hop = LastHop(net, outcomes.classes.sets, outcomes.cross_check)
    unproved = [need for need in needs if not last_hop.delivers(need)]
    outcomes.applied["last hop"] += len(needs) - len(unproved)
    if not unproved:
        return [], []
    return unproved, [*_nearby_classes(outcomes, unproved, last_hop)]


def _nearby_classes(outcomes: Outcomes, needs: Sequence[Need], last_hop: LastHop) -> Iterator[AnalysedClass]:
    """Yield the classes of the subscribers' neighbours, and of the first origin, that could serve the subscriptions.

    If a message arrives from any broker, it also arrives from the last broker on its path that is not external.
    """
    net = outcomes.net
    prefixes: dict[int, PrefixIndex] = defaultdict(PrefixIndex)
    for need in needs:
        for origin, prefix in [*last_hop.sources(need), (outcomes.origins[0], None)]:
            relevant = prefix_of(net.as_called(need, origin).pattern) if prefix is None else prefix
            prefixes[origin].add(relevant, origin)
    classes = Classes(net, _scope(net), outcomes.classes.sets, may_merge=True)
    for origin, index in sorted(prefixes.items()):
        for topic_class in classes.split(origin, [Constrained((), ())], index.along):
            if topic_class.steps:
                outcome = compute_outcome(net, topic_class)
                outcomes.cross_check.outcome(net, topic_class, outcome)
                yield AnalysedClass(topic_class, outcome)


def _scope(net: BridgedNetwork) -> FilterIndex:
    scope = FilterIndex(net)
    scope.skip_dead_ends(() if net.asks else range(len(net.arcs)))
    return scope


def _from_classes(outcomes: Outcomes, need: Need, analysed: Sequence[AnalysedClass]) -> list[UndeliveredMessage]:
    """Return the matching messages of other brokers, unless one of them reaches a subscription.

    If no broker publishes a matching topic, the result is one message with the source -1.
    """
    absent = []
    for analysed_class in analysed:
        topic_class = analysed_class.topic_class
        if topic_class.origin == need.broker:
            continue
        if outcomes.arrives(analysed_class, need):
            return []
        if outcomes.classes.share(topic_class, Rewritten(), outcomes.net.as_called(need, topic_class.origin).pattern):
            absent.append(UndeliveredMessage(topic_class.origin, topic_class.example, need, None, is_known=False))
    return absent or [UndeliveredMessage(-1, (), need, None, is_known=False)]


class Diverted(NamedTuple):
    """A message that may miss the subscription `number` of `net.wanted`. No other one is certain to arrive."""

    number: int
    source: int
    topic: Tokens
    diversion: Diversion


def diverted(outcomes: Outcomes, cross_check: CrossCheck | None = None) -> list[Diverted]:
    """Return the messages that may miss a subscription. Raises `TooLarge`, or `ReplayError` if the engines disagree."""
    net = outcomes.net
    if all(need.local or need.required for need in net.wanted):
        return []
    if not (outcomes.racing_origins or (net.has_choices and net.forks.at)):
        return []
    search = _Search(net, cross_check)
    affected = _leading_to_forks(net) | outcomes.racing_origins
    messages = [message for origin in net.origins if origin in affected for message in search.follow(origin)]
    # Keep the first message of each subscription. It is reported unless another message is certain to arrive.
    unserved = {message.number: message for message in reversed(messages)}
    for origin in net.origins:
        if origin not in affected and not search.served.issuperset(unserved):
            search.follow(origin)
    return [message for number, message in unserved.items() if number not in search.served]


class ExternalSources:
    """Follows the messages of the external brokers on demand. Only the subscriptions need those messages."""

    def __init__(self, outcomes: Outcomes) -> None:
        self._net, self._cross_check = outcomes.net, outcomes.cross_check

    def serving(self, need: Need) -> int:
        """Return the bit set of the external brokers that send a message which is certain to reach a subscription."""
        return self._sources.get(need, 0)

    @cached_property
    def _sources(self) -> dict[Need, int]:
        net, sources = self._net, dict[Need, int]()
        search = _Search(net, self._cross_check, with_local=True)
        for origin in net.published_at:
            if net.may_publish(origin) or not net.outs[origin]:
                continue
            search.served.clear()
            search.follow(origin)
            for need in map(net.wanted.__getitem__, search.served):
                sources[need] = sources.get(need, 0) | 1 << origin
        return sources


def _leading_to_forks(net: BridgedNetwork) -> set[int]:
    """Return the brokers from which a chain of links leads to a fork."""
    senders: dict[int, list[int]] = {}
    for outs in net.outs:
        for number in outs:
            senders.setdefault(net.arcs[number].head, []).append(net.arcs[number].tail)
    reaching = {*net.forks.at}
    waiting = [*reaching]
    while waiting:
        new = {*senders.get(waiting.pop(), ())} - reaching
        reaching |= new
        waiting += new
    return reaching


class _Search:
    """Follows one origin at a time under every choice. A subscription is its position in `net.wanted`.

    With `with_local`, it also covers the subscriptions that a local publisher would satisfy.
    """

    def __init__(self, net: BridgedNetwork, cross_check: CrossCheck | None, *, with_local: bool = False) -> None:
        #: The subscriptions that some message is certain to reach.
        self.served: set[int] = set()
        self._net, self._cross_check, self._classes = net, cross_check, Classes(net)
        self._wanted_at: dict[int, list[int]] = {}
        for number, need in enumerate(net.wanted):
            if not need.required and (with_local or not need.local):
                self._wanted_at.setdefault(need.broker, []).append(number)

    def follow(self, origin: int) -> list[Diverted]:
        """Return the messages of an origin that may miss a subscription, and record those that cannot."""
        return [message for topic_class in self._classes.of(origin) for message in self._of_class(topic_class)]

    def _of_class(self, topic_class: TopicClass) -> Iterator[Diverted]:
        """Yield a message of the class for each subscription that the class reaches only under some choices.

        Add the subscriptions that the class reaches under every choice to `served`.
        """
        net, classes, origin = self._net, self._classes, topic_class.origin
        arrivals = Arrivals(net, topic_class, [origin])
        targets: dict[int, list[BrokerTopic]] = {}
        for broker, name in arrivals.spots:
            if broker == origin:
                continue  # A subscription asks for the messages of another broker.
            for number in self._wanted_at.get(broker, ()):
                if classes.meets(topic_class, name, net.wanted[number]):
                    targets.setdefault(number, []).append((broker, name))
        if not targets or not may_divert(net, topic_class):
            self.served.update(targets)
            return
        guarantees = Guarantees(net, arrivals, targets)
        certain = guarantees.origins().keys()
        self.served.update(certain)
        if self._cross_check is not None:
            claims = [ArrivalClaim((origin,), (spots,), number in certain) for number, spots in targets.items()]
            self._cross_check.requirement(net, topic_class, claims, None, every_choice=True)
        for number in sorted(targets.keys() - certain):
            yield Diverted(number, origin, topic_class.example, guarantees.diversion(origin, number))


class LastHop:
    """The filters that lead into each broker, indexed by the topics that they deliver."""

    def __init__(self, net: BridgedNetwork, sets: TopicSets, cross_check: CrossCheck) -> None:
        self._cross_check = cross_check
        self._confirmed: set[int] = set()
        self._net = net
        self._sets = sets
        self._scope = FilterIndex(net)
        self._ins: dict[int, list[int]] = defaultdict(list)
        self._indexed: dict[int, tuple[list[tuple[int, int]], PrefixIndex]] = {}
        for outs in net.outs:
            for number in outs:
                self._ins[net.arcs[number].head].append(number)

    def delivers(self, need: Need) -> bool:
        """Return True if a concrete topic from a neighbour reaches the subscription. False proves nothing."""
        net = self._net
        for number, position in self._feeding(need):
            arc = net.arcs[number]
            identity = net.identity[arc.head]
            is_blocked = 0 in (arc.max_hops, arc.demand_hops) or (identity and identity == net.identity[arc.tail])
            if is_blocked or net.topology.brokers[arc.tail].external:
                continue
            topic = self._candidate(arc.entries[position], need)
            if topic and self._scope.first_match(number, topic, self._sets) == position:
                name = arc.entries[position].renamed(topic, glued=net.language.glued)
                if need.pattern is None or self._sets.matches(whole(need.pattern), name):
                    self._confirm(number, topic)
                    return True
        return False

    def _confirm(self, number: int, topic: Tokens) -> None:
        """Have the solver confirm that loop prevention lets a new message cross an arc.

        The query has a class with only that step. It does not depend on the topic, so each arc needs it once.
        """
        if number not in self._confirmed:
            self._confirmed.add(number)
            arc, same = self._net.arcs[number], Rewritten()
            steps = {(arc.tail, same): (Step(number, 0, same),), (arc.head, same): ()}
            topic_class = TopicClass(arc.tail, NarrowingSet(()), topic, steps)
            self._cross_check.outcome(self._net, topic_class, ClassOutcome({(arc.head, same): 1}))

    def _candidate(self, entry: ArcFilter, need: Need) -> Tokens | None:
        """Return a topic that matches a link filter and probably matches the subscription after remapping."""
        inside = [] if entry.pattern is None else [whole(entry.pattern)]
        if need.pattern is not None and not entry.whole:
            # Express the subscription for the name before the filter: it has read the added prefix, and skips the
            # stripped one.
            subscribed = whole(need.pattern)._replace(strip=entry.strip)
            for token in entry.add:
                subscribed = subscribed._replace(
                    places=need.pattern.step(subscribed.places, token, self._net.language.separator)
                )
            inside += [subscribed, whole(begins(entry.strip))] if entry.strip else [subscribed]
        return self._sets.example(Constrained(tuple(inside), ()))

    def sources(self, need: Need) -> Iterator[tuple[int, Tokens | None]]:
        """Yield the brokers that decide whether a subscription is served, each with a prefix of the relevant topics.

        A prefix of None stands for the subscription's own.
        """
        arcs, brokers = self._net.arcs, self._net.topology.brokers
        # Messages that pass through these brokers do not count as published there.
        has_external_sender = any(brokers[arcs[incoming].tail].external for incoming in self._ins[need.broker])
        relaying = [need.broker] if has_external_sender else []
        for broker in relaying:
            for tail in (arcs[incoming].tail for incoming in self._ins[broker]):
                if not brokers[tail].external:
                    yield tail, ()
                elif tail not in relaying:
                    relaying.append(tail)
        for number, position in self._feeding(need):
            arc, entry = arcs[number], arcs[number].entries[position]
            # A filter counts if it may match the subscription. A filter that strips or replaces names always counts.
            if not brokers[arc.tail].external and (entry.strip or entry.whole or self._candidate(entry, need)):
                yield arc.tail, prefix_of(entry.pattern)
        near = [arcs[incoming].tail for incoming in self._ins[need.broker][:_MAX_NEIGHBOURS]]
        near += [arcs[outgoing].head for outgoing in self._net.outs[need.broker][:_MAX_NEIGHBOURS]]
        yield from ((neighbour, None) for neighbour in near if not brokers[neighbour].external)

    def _feeding(self, need: Need) -> list[tuple[int, int]]:
        """Return the (arc, filter) pairs whose prefix lets them deliver to a subscription."""
        arcs = self._net.arcs
        if need.broker not in self._indexed:
            ins = self._ins[need.broker]
            filters = [(arc, index) for arc in ins for index, entry in enumerate(arcs[arc].entries) if not entry.deny]
            self._indexed[need.broker] = (
                filters,
                PrefixIndex(prefix_after(arcs[arc].entries[index]) for arc, index in filters),
            )
        filters, trie = self._indexed[need.broker]
        return [filters[position] for position in trie.along(prefix_of(need.pattern))]

"""Finds the subscriptions that receive no message at all, and the changes that would deliver one.

If any broker may publish any topic, a subscription requires messages from at least one of them. Declared publications
are requirements instead (see `delivery`).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import dataclass

from momlint.analysers.bridged.choices.certainty import Diversion
from momlint.analysers.bridged.deliveries.diverted import ExternalSources, diverted
from momlint.analysers.bridged.deliveries.repairs import DeliveryChange, RepairSearch
from momlint.analysers.bridged.matching.patterns import Constrained, Tokens, TooLarge, whole
from momlint.analysers.bridged.model.form import BridgedNetwork, Need
from momlint.analysers.bridged.model.prefixes import PrefixIndex, prefix_of
from momlint.analysers.bridged.propagation.class_index import ClassIndex
from momlint.analysers.bridged.propagation.last_hop import LastHop
from momlint.analysers.bridged.propagation.outcomes import AnalysedClass, Outcomes
from momlint.analysers.bridged.search.classes import Classes, Rewritten
from momlint.analysers.bridged.search.graph import compute_outcome
from momlint.analysers.bridged.search.scope import FilterIndex
from momlint.base.errors import ReplayError
from momlint.findings.routes import DetailedRoutes

#: The number of messages whose cause is searched for. The rest are reported at the subscription.
MAX_CLASSES = 200
#: Up to this `Outcomes.size`, the unreduced search explains a missing delivery, because it compares all publishers.
UNREDUCED_UP_TO = 150_000
#: A message without a path ranks as if it needed this many changes.
_NO_PATH_COST = 99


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
    if lacking and outcomes.stopped_at_loops:
        raise TooLarge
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
    """Return the matching messages of other brokers, unless one of them reaches a subscription."""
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

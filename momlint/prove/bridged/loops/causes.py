"""Finds the loops and duplicates of one topic class, and the connections that cause them.

`momlint.rules.bridged.loops.findings` uses this module to group faults into findings, and to test whether an edit
removes them. A duplicate is caused by the connections that only one of its two paths crosses.

- `anchor_arc` chooses the link that identifies a duplicate finding in baselines, fingerprints and suppressions.
- `suspect_links` finds the links on which an undeclared topic may loop. Most topologies have none.
- `unguarded_classes` repeats the search for loops without a guard, to find the cycles that only this guard ends.

A *connection* is a split-horizon group of links. An *entry* is an entry of ``topics``, and a loop *floods* it if its
subscriber gets endless copies. For example, ``a`` reaches ``d`` over ``a → b → d`` and over ``a → b → c → d``. The
duplicate at ``d`` is caused by ``b → d``, ``b → c`` and ``c → d``, but not by the shared ``a → b``.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence, Set
from dataclasses import replace
from itertools import islice
from typing import NamedTuple, TypeAlias

from momlint.base.errors import TooLarge
from momlint.model.bridged.address_choices import with_every_end
from momlint.model.bridged.families import Channel, broker_channels, cyclic_channels, renames, topic_channels
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.known_faults import Faults
from momlint.model.bridged.network import BridgedNetwork
from momlint.model.bridged.subscriptions import Need
from momlint.model.bridged.topic_class import BrokerTopic, Rewritten, Step, TopicClass
from momlint.prove.bridged.confirm import CrossCheck, Engines, Queries
from momlint.prove.bridged.graph.copies import ClassOutcome, Guards, compute_outcome
from momlint.prove.bridged.graph.duplicates import endless_entries, refused_examples, repeated_example
from momlint.prove.bridged.graph.topic_classes import Classes
from momlint.prove.bridged.loops.search import Outcomes
from momlint.prove.bridged.loops.shards import AnalysedClass
from momlint.prove.bridged.reductions.regions import Reduction

#: A change is tried on at most this many of the affected topic classes.
MAX_CLASSES = 40
#: The maximum number of changes tried for one finding.
_MAX_TRIED = 60
#: Search budgets in message states: for all findings, and for one change to one topic class.
_MAX_STATES, _MAX_AT_ONCE = 60_000, 5_000


#: The paths that show a fault: one cycle, or the paths of two copies.
Paths: TypeAlias = Sequence[Sequence[Step]]


def connections_of(net: BridgedNetwork, steps: Iterable[Step]) -> list[str]:
    """Return the distinct connections of a path, in order."""
    return list(dict.fromkeys(net.arcs[step.arc].connection for step in steps))


def with_substitutes(net: BridgedNetwork, connections: set[str]) -> set[str]:
    """Add the parallel connections that take over if a broker uses only its first matching link (``once``)."""
    if not net.has_once:
        return connections
    hops = {(arc.tail, arc.head) for arc in net.arcs if arc.connection in connections and net.guards[arc.tail].once}
    return connections | {arc.connection for arc in net.arcs if (arc.tail, arc.head) in hops}


def loop_or_duplicate(outcomes: Outcomes, connections: set[str], analysed: AnalysedClass) -> Paths:
    """Return a message loop over any of these connections, or else the paths of a duplicate that they cause."""
    for steps in analysed.class_outcome.cycles:
        if not connections.isdisjoint(connections_of(outcomes.net, steps)):
            return [steps]
    return duplicate_paths(outcomes, connections, set(), analysed)


def duplicate_paths(outcomes: Outcomes, connections: set[str], looping: Set[str], analysed: AnalysedClass) -> Paths:
    """Return the two paths of a duplicate delivery that the given connections cause.

    The paths differ in at least one of `connections` and in none of `looping`.
    """
    for duplicate, _, differing in duplicates_of(outcomes, analysed):
        if not connections.isdisjoint(differing) and looping.isdisjoint(differing):
            return duplicate.ways
    return ()


def duplicates_of(outcomes: Outcomes, analysed: AnalysedClass) -> Iterator[tuple[Duplicate, int, list[str]]]:
    """Yield the duplicate deliveries of a set of topics under one name.

    Each comes with its number of copies and the connections in which its paths differ.
    """
    net, home = outcomes.net, (analysed.topic_class.origin, Rewritten())
    for spot, arriving in analysed.class_outcome.arrivals.items():
        copies = arriving + (spot == home)
        if copies < 2:
            continue
        example = repeated_example(outcomes.classes, analysed.topic_class, *spot)
        if example is not None:
            duplicate = Duplicate(_with_example(analysed, example), spot)
            yield duplicate, copies, differing_connections(net, duplicate.ways)


def new_duplicates(
    outcomes: Outcomes, analysed: AnalysedClass, known: Faults
) -> Iterator[tuple[Duplicate, int, list[str]]]:
    """Like `duplicates_of`, without those that are `known`. One over a reported connection shows its further entry."""
    settled = settled_entries(outcomes, analysed, known)
    for duplicate, copies, differing in duplicates_of(outcomes, analysed):
        if known.looping.isdisjoint(differing) and known.duplicating.isdisjoint(differing):
            yield duplicate, copies, differing
        elif known.refused.isdisjoint(differing):
            further = refused_examples(outcomes.classes, analysed.topic_class, *duplicate.spot, settled)
            for _, example in islice(further, 1):
                yield duplicate._replace(analysed=_with_example(analysed, example)), copies, differing


def _with_example(analysed: AnalysedClass, example: Tokens) -> AnalysedClass:
    if example == analysed.topic_class.example:
        return analysed
    return analysed._replace(topic_class=replace(analysed.topic_class, example=example))


def settled_entries(outcomes: Outcomes, analysed: AnalysedClass, known: Faults) -> frozenset[str]:
    """Return the entries that need no finding about a duplicate of a class: those with one, and those it floods."""
    flooded = endless_entries(outcomes.classes, *analysed)
    return known.duplicated_entries | flooded if flooded else known.duplicated_entries


def differing_connections(net: BridgedNetwork, paths: Paths) -> list[str]:
    """Return the connections that only one of two paths crosses, or all if the paths cross the same ones."""
    first, second = (set(connections_of(net, path)) for path in paths)
    return sorted(first ^ second) or sorted(first)


class Duplicate(NamedTuple):
    """A topic class that reaches a broker more than once, or returns to the broker where it was published."""

    #: The topic class and its outcome.
    analysed: AnalysedClass
    #: Where the duplicate arrives.
    spot: BrokerTopic

    @property
    def returns_to_origin(self) -> bool:
        """Return whether the message returns to its origin under its original topic."""
        return self.spot == (self.analysed.topic_class.origin, Rewritten())

    @property
    def ways(self) -> list[tuple[Step, ...]]:
        """Return the paths of the first two copies. A locally published message has an empty path."""
        paths = [*self.analysed.class_outcome.ways[self.spot]]
        if self.returns_to_origin:
            paths.insert(0, ())
        return paths[:2]


class AnchorTrials:
    """Recomputes outcomes for a modified topology. Methods raise `TooLarge` when the search budget is spent."""

    def __init__(self, outcomes: Outcomes) -> None:
        self.net = outcomes.net
        #: The message states that all further trials may search together.
        self.left = _MAX_STATES

    def without(self, analysed: AnalysedClass, arcs: Collection[int]) -> ClassOutcome:
        """Return the deliveries and loops of a set of topics with the given links removed."""
        steps = {
            spot: tuple(passed for passed in outgoing if passed.arc not in arcs)
            for spot, outgoing in analysed.topic_class.steps.items()
        }
        return self._outcome(self.net, replace(analysed.topic_class, steps=steps))

    def limited(self, analysed: AnalysedClass, arcs: Collection[int], hops: int) -> ClassOutcome:
        """Return the deliveries and loops of a set of topics with a lower hop limit on the given links."""
        changed = tuple(
            arc._replace(max_hops=hops) if number in arcs else arc for number, arc in enumerate(self.net.arcs)
        )
        return self._outcome(replace(self.net, arcs=changed), analysed.topic_class)

    def _outcome(self, net: BridgedNetwork, topic_class: TopicClass) -> ClassOutcome:
        if self.left <= 0:
            raise TooLarge
        try:
            result = compute_outcome(net, topic_class, most_states=min(self.left, _MAX_AT_ONCE), counts_rivals=True)
        except TooLarge:
            self.left -= _MAX_AT_ONCE
            raise
        self.left -= result.states
        return result


def anchor_arc(trials: AnchorTrials, duplicates: Sequence[Duplicate]) -> int | None:
    """Return the directed link that identifies a duplicate delivery finding.

    The anchor is the first link whose removal or lower hop limit leaves one copy of the duplicated topics. It is not
    advice, because it ignores other topics. Stored files depend on this choice, so its order and limits must not
    change.

    Return None if no single change removes the duplicates.
    """
    net = trials.net
    sample = duplicates[:MAX_CLASSES]
    first, second = sample[0].ways
    counter = net.arcs[second[-1].arc].counter
    counting = {number for number, arc in enumerate(net.arcs) if arc.counter == counter and not arc.unguarded}
    # The hop count at which the second copy arrives. A limit of one less blocks it.
    hop = sum(step.arc in counting for step in second)
    unshared = {step.arc for step in first} ^ {step.arc for step in second}
    latest_first = sorted(unshared, key=lambda arc: net.arcs[arc].link, reverse=True)
    last = second[-1].arc
    # Both directions of a connection share one limit in the config file.
    limited = {
        number
        for number, arc in enumerate(net.arcs)
        if arc.connection == net.arcs[last].connection and arc.max_hops == net.arcs[last].max_hops
    }
    try:
        # First, lower the hop limit of the second copy's last connection.
        if (
            hop > 1
            and net.arcs[last].max_hops is not None
            and _leaves_one_copy(sample, lambda analysed: trials.limited(analysed, limited, hop - 1))
        ):
            return last
        # Next, remove a link that only one of the two copies crosses.
        for arc in latest_first[:_MAX_TRIED]:
            if _leaves_one_copy(sample, lambda analysed, arc=arc: trials.without(analysed, {arc})):  # type: ignore[misc]
                return arc
        # Finally, lower the limit of all the links that share the hop counter.
        bounded = {number for number in counting if (net.arcs[number].max_hops or 0) >= hop}
        if (
            hop > 1
            and last in bounded
            and _leaves_one_copy(sample, lambda analysed: trials.limited(analysed, bounded, hop - 1))
        ):
            return last
    except TooLarge:
        return None
    return None


def _leaves_one_copy(duplicates: Sequence[Duplicate], changed: Callable[[AnalysedClass], ClassOutcome]) -> bool:
    """Return whether the change leaves exactly one copy of each message and preserves every delivery."""
    for duplicate in duplicates:
        analysed, spot = duplicate
        after = changed(analysed)
        # The origin has the message whether or not a copy returns to it.
        required = set(analysed.class_outcome.arrivals) - {(analysed.topic_class.origin, Rewritten())}
        if after.arrivals.get(spot, 0) + duplicate.returns_to_origin != 1 or not required <= set(after.arrivals):
            return False
    return True


def suspect_links(declared: BridgedNetwork, cross_check: CrossCheck | None = None) -> set[int]:
    """Return the links on which an undeclared topic may loop, in any failure or pick. Raises `ReplayError`.

    There are none in a file with ``publications``, which says that its list is complete.
    """
    if not declared.omits_topics or declared.topology.publications is not None:
        return set()
    net = with_every_end(declared, with_standbys=True)
    # One port for each broker is cheap to check, and usually leaves nothing.
    net = _cyclic_part(net, broker_channels(net), cross_check)
    if net.arcs:
        net = _cyclic_part(net, topic_channels(net), cross_check)
    channels = broker_channels(net)
    if net.has_deduplication and not (renames(net, channels) or any(arc.forgets for arc in net.arcs)):
        # A copy that keeps its name crosses a deduplicated link only once.
        plain = [channel for channel in channels if not net.arcs[channel.arc].deduplicated]
        net = _cyclic_part(net, plain, cross_check)
    # A broker on a loop could publish the message itself, so the way into the loop does not matter. That is untrue
    # of an external broker, and of one at which another link may displace the link of the loop.
    for arc in net.arcs:
        if net.topology.brokers[arc.tail].external or net.guards[arc.tail].once:
            return set(range(len(net.topology.links)))
    return {arc.link for arc in net.arcs}


def _cyclic_part(net: BridgedNetwork, channels: list[Channel], cross_check: CrossCheck | None) -> BridgedNetwork:
    """Return a topology with only the arcs that may be on a loop over some channels."""
    cyclic = cyclic_channels(net, channels)
    if cross_check is not None and len(cyclic) < len(channels):
        cross_check.cycles(net, channels, cyclic)
    return net.with_arcs([net.arcs[number] for number in sorted({channel.arc for channel in cyclic})])


def with_any_topic(net: BridgedNetwork, links: set[int]) -> BridgedNetwork:
    """Return a topology without declared clients. It keeps some links, and those whose failure stops one of them."""
    wires = set()
    for arc in net.arcs:
        if arc.link in links:
            wires.add(arc.wire)
            wires.update(wire for wire, _ in arc.needs)
    kept = net.with_arcs([arc for arc in net.arcs if arc.wire in wires])
    topology = replace(net.topology, topics=(), subscriptions=None, takeover={})
    senders = sorted({arc.tail for arc in with_every_end(kept, with_standbys=True).arcs})
    return replace(
        kept,
        topology=topology,
        published=tuple(Need(broker, None, "", topology.place) for broker in senders),
        wanted=(),
        declared=False,
        entry_subscribers=(),
        joined_prefixes=(),
    )


def unguarded_classes(outcomes: Outcomes, *, hops: bool, visited: bool) -> Iterator[AnalysedClass]:
    """Yield at least the classes that loop with only the selected guards. Raises `TooLarge`.

    `hops` keeps the hop limits, and `visited` keeps the detection of brokers that a message has already visited.
    """
    guards = Guards(hops, visited)
    net = outcomes.net
    if not hops:
        net = replace(net, arcs=tuple(arc._replace(max_hops=None) for arc in net.arcs), most_hops=0)
    if outcomes.reduction is not None:
        # Trees that a visited set protects stay pruned, because their cycles only retrace their hops.
        reduction = outcomes.reduction
        if not hops:
            reduction = Reduction(net, CrossCheck(Engines(), Queries()), outcomes.applied)
        if not visited:
            net = replace(net, identity=(None,) * len(net.identity))
        regions = reduction.looping_regions(net)
        for _, result in outcomes.search_regions(net, Engines(timeout=outcomes.timeout), regions):
            if result.unfinished is not None:
                raise TooLarge
            yield from result.analysed
    elif hops or not outcomes.net.most_hops:
        # Of the guards, only hop limits affect the topic classes, so the known ones still serve.
        for topic_class, _ in outcomes.analysed:
            yield AnalysedClass(topic_class, compute_outcome(outcomes.net, topic_class, guards))
    else:
        # Without its hop limits a message meets further filters, so the classes must be computed again.
        classes = Classes(net, may_merge=True)
        for origin in net.published_at:
            for topic_class in classes.of(origin):
                yield AnalysedClass(topic_class, compute_outcome(net, topic_class, guards))

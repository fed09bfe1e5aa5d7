"""Judges ``never``: whether a copy of a requirement's messages reaches a forbidden broker or client.

With the links ``a → b → c`` and ``never: [c]``, the search lists the copies at ``b`` and ``c``, each with its
publishers. The copy at ``c`` is a violation. One possible copy suffices, whereas a delivery must be certain.

`ForbiddenCopies` judges the copies that links forward, and `leaking_streams` those that a JetStream stream delivers.

A set of publishers, such as `publishers`, `origins` or `sources`, is an `int` with one bit for each broker. `source` is
the number of one broker. A *reader* is a client in ``never``.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import partial
from itertools import islice
from typing import Final, NamedTuple

from momlint.findings.verdict import Property, Trusted
from momlint.model.bridged.filters import Tokens
from momlint.model.bridged.link_filters import ArcFilter
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.topic_class import Rewritten
from momlint.model.bridged.topic_sets import TopicSets, whole
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Location, Store
from momlint.model.facts.streams import Exposure
from momlint.model.topology.resolved import QueueSubscriber
from momlint.model.topology.resolved_clients import ClientEnd
from momlint.prove.bridged.confirm import ArrivalClaim, CrossCheck
from momlint.prove.bridged.deliveries.routes import MAX_CONFIRMED, SolverShare
from momlint.prove.bridged.deliveries.violations import MAX_EXAMPLES, DeliveryVerdict, Trip, subset_of
from momlint.prove.bridged.graph.arrivals import (
    FewestLinkPaths,
    Followed,
    Follower,
    bit_set,
    members_of,
    origins_at,
    with_demand,
)

#: The largest number of pairs of a broker and a name that one search visits.
_MAX_STATES: Final = 20_000


class ForbiddenCopies:
    """Adds the forbidden copies of one requirement to a verdict.

    Call `judge` for each topic class, and then `saturate` if it `needs_saturation`.
    """

    def __init__(
        self, requirement: Requirement, verdict: DeliveryVerdict, cross_check: CrossCheck | None, share: SolverShare
    ) -> None:
        self._requirement = requirement
        self._verdict = verdict
        self._cross_check = cross_check
        self._share = share
        self._name = requirement.topic.name
        self._never = requirement.never
        #: Whether the topic classes were too many or a name kept growing, so that `saturate` must decide ``never``.
        self.needs_saturation = False

    def judge(self, followed: Followed) -> None:
        """Record the copies of a class that ``never`` forbids."""
        if followed.dead_ends and self._cross_check is not None:
            self._cross_check.relies_on(Trusted.REDUCED_NETWORK, [Property.FORBIDDEN_DELIVERY])
        if self._requirement.readers:
            self._judge_clients(followed)
        if self._never:
            self._judge_brokers(followed)

    def _judge_clients(self, followed: Followed) -> None:
        """Record the copies of a class that a forbidden client may read, also at the publisher's own broker."""
        arrivals = followed.arrivals
        # The search stopped at a topic that keeps growing, so a later name may be readable.
        self.needs_saturation |= bool(arrivals.search.growth)
        claims: list[ArrivalClaim] = []
        for reader, spots in followed.readable.items():
            sources = arrivals.undropped(origins_at(arrivals.spots, spots), spots)
            if sources:
                claims.append(ArrivalClaim((next(members_of(sources)),), (spots,), arrives=True))
                subset = subset_of(self._verdict.net, followed)
                detail = self._verdict.add_detail("MOM819", self._requirement, reader, sources, subset)
                # A failure scenario reports only new publishers, so each of the first ones needs an example.
                for source in islice(members_of(self._expose(reader, sources)), MAX_EXAMPLES):
                    path = arrivals.shortest_path(source, spots)
                    trip = Trip.of_class(self._requirement, followed, source, reader.broker, path)
                    self._verdict.forbidden.append(trip._replace(reader=reader, detail=detail))
            elif not arrivals.search.growth:
                senders = self._share.publishers(followed, bit_set(arrivals.senders), [spots])
                claims.append(ArrivalClaim(senders, (spots,), arrives=False))
        self._share.confirm(self._verdict.net, followed, claims)

    def _expose(self, reader: ClientEnd, publishers: int) -> int:
        """Record the publishers whose messages a forbidden client may read, and return those that are new."""
        before = self._verdict.leaked.get((self._name, reader), 0)
        self._verdict.leaked[self._name, reader] = before | publishers
        return publishers & ~before

    def _exempt(self, forbidden: int) -> int:
        """Return the publishers that may reach a forbidden broker."""
        return bit_set(self._requirement.topic.exempt_publishers(forbidden))

    def _judge_brokers(self, followed: Followed) -> None:
        """Record the copies of a class that enter a forbidden broker, or start in a cluster with forbidden members."""
        verdict = self._verdict
        arrivals = followed.arrivals
        # An internal step, such as an exchange, counts as its broker unless `never` lists the step itself.
        named = partial(verdict.net.named_in, self._never)
        leaking, subset = 0, None
        paths: dict[int, FewestLinkPaths] = {}
        claims: list[ArrivalClaim] = []
        for state, copy in enumerate(arrivals.search.copies):
            broker = named(copy.broker)
            if broker not in self._never:
                continue
            sources = arrivals.undropped(arrivals.origins[state] & ~self._exempt(broker), [copy.spot])
            if not sources:
                continue
            leaking |= sources
            verdict.leaked[self._name, broker] = verdict.leaked.get((self._name, broker), 0) | sources
            subset = subset or subset_of(verdict.net, followed)
            detail = verdict.add_detail("MOM819", self._requirement, broker, sources, subset)
            source = next(members_of(sources))
            if len(claims) < MAX_CONFIRMED:
                claims.append(ArrivalClaim((source,), ([copy.spot],), arrives=True))
            if len(verdict.forbidden) < MAX_EXAMPLES:
                if source not in paths:
                    paths[source] = arrivals.paths_from(source)
                path = (
                    arrivals.shortest_path(source, [copy.spot]) if arrivals.has_race else paths[source].to_state(state)
                )
                # End the example where it first enters the forbidden broker.
                brokers_on_path = [named(verdict.net.arcs[step.arc].head) for step in path]
                length = brokers_on_path.index(broker) + 1 if path else 0
                trip = Trip.of_class(self._requirement, followed, source, broker, path[:length])
                verdict.forbidden.append(trip._replace(detail=detail))
        if arrivals.search.growth and not leaking:
            # The search stopped at a topic that keeps growing, so a later name may leak.
            self.needs_saturation = True
        elif self._cross_check is not None:
            claims += self._contained(followed, bit_set(arrivals.senders) & ~leaking)
            self._share.confirm(verdict.net, followed, claims)

    def _contained(self, followed: Followed, origins: int) -> Iterable[ArrivalClaim]:
        """Yield the claims that some origins reach no forbidden broker other than their own."""
        net = self._verdict.net
        named = partial(net.named_in, self._never)
        steps = followed.topic_class.steps.values()
        entered = dict.fromkeys((net.arcs[step.arc].head, step.topic) for outgoing in steps for step in outgoing)
        spots = [(broker, name) for broker, name in entered if named(broker) in self._never]
        if not spots:
            self._share.confirm_filters(followed)  # The link filters alone keep the class away.
            return
        # The origins that may reach some of those spots get one claim each. All others share a claim.
        inside = 0
        for broker, _ in spots:
            inside |= origins & self._exempt(named(broker))
        if origins != inside:
            yield ArrivalClaim(self._share.publishers(followed, origins ^ inside, [spots]), (spots,), arrives=False)
        for origin in self._share.publishers(followed, inside, [spots]):
            if followed.topic_class.steps[origin, Rewritten()]:
                others = [(broker, name) for broker, name in spots if not self._exempt(named(broker)) >> origin & 1]
                yield ArrivalClaim((origin,), (others,), arrives=False)

    def saturate(self, net: BridgedNetwork) -> None:
        """Record the copies that the topic classes do not show, because they are endless. Raises `TooLarge`."""
        from momlint.prove.bridged.graph.renaming_loops import Saturation

        requirement = self._requirement
        verdict = self._verdict
        saturation = Saturation(net, requirement._replace(subscribers=()))
        for source, topic, reached_goals in saturation.outcomes():
            publisher = 1 << source
            for goal in sorted(goal for goal in reached_goals if goal.kind == "leaks"):
                broker = goal.target
                leaked = verdict.leaked.get((self._name, broker), 0)
                if publisher & ~(leaked | self._exempt(broker)):
                    verdict.leaked[self._name, broker] = leaked | publisher
                    path = saturation.path(source, topic, goal)
                    verdict.forbidden.append(Trip.of_topic(requirement, topic, source, broker, path))
            for goal in sorted(goal for goal in reached_goals if goal.kind == "read"):
                reader = requirement.readers[goal.target]
                if self._expose(reader, publisher):
                    path = saturation.path(source, topic, goal)
                    trip = Trip.of_topic(requirement, topic, source, reader.broker, path)
                    verdict.forbidden.append(trip._replace(reader=reader))


def names_on_arrival(net: BridgedNetwork, sets: TopicSets, topic: Tokens, source: int, target: int) -> list[Tokens]:
    """Return the names under which a topic can get from `source` to `target`.

    Each name follows one path that visits no broker twice, so a loop that adds prefixes ends. Hop limits do not apply.
    The result is empty if the search is too large.
    """
    leaving: dict[int, list[Arc]] = defaultdict(list)
    for arc in net.arcs:
        leaving[arc.tail].append(arc)
    states = [(source, topic, frozenset([source]))]
    seen = {(source, topic)}
    for broker, name, visited in states:
        for arc in leaving[broker]:
            matching = (entry for entry in arc.entries if _matches(sets, entry, name))
            entry = next(matching, None)
            if entry is None or entry.deny or arc.head in visited:
                continue
            renamed = entry.renamed(name, glued=net.language.glued)
            if (arc.head, renamed) not in seen:
                seen.add((arc.head, renamed))
                states.append((arc.head, renamed, visited | {arc.head}))
        if len(states) > _MAX_STATES:
            return []
    return [name for broker, name, _ in states if broker == target]


def _matches(sets: TopicSets, entry: ArcFilter, topic: Tokens) -> bool:
    return entry.pattern is None or sets.matches(whole(entry.pattern), topic)


class StreamOpening(NamedTuple):
    """The setting at `location` that lets the deliveries of a stream reach a `broker`."""

    broker: int
    store: Store
    exposure: Exposure
    location: Location


def leaking_streams(
    net: BridgedNetwork, requirements: Sequence[Requirement]
) -> dict[Location, list[tuple[Requirement, StreamOpening]]]:
    """Return the requirements whose messages a stream delivers to a forbidden broker, by the setting that admits them.

    A stream sends its messages to a consumer on that consumer's inbox or delivery subject. If a leaf node connection
    admits that subject, a subscriber to it gets the messages, although the connection stops their own subject.
    Raises `TooLarge`.
    """
    openings: dict[int, list[StreamOpening]] = defaultdict(list)
    for store in net.streams.values():
        assert store.stream is not None
        for exposure in store.stream.exposures:
            for name, location in exposure.nodes:
                openings[net.numbers[name]].append(StreamOpening(net.numbers[name], store, exposure, location))
    leaks: dict[Location, list[tuple[Requirement, StreamOpening]]] = defaultdict(list)
    for requirement in requirements:
        forbidden = [opening for broker in openings if broker in requirement.never for opening in openings[broker]]
        for opening in _reached_openings(net, requirement, forbidden):
            leaks[opening.location].append((requirement, opening))
    return leaks


def _reached_openings(
    net: BridgedNetwork, requirement: Requirement, openings: Sequence[StreamOpening]
) -> list[StreamOpening]:
    """Return the openings whose consumers get a message of a requirement."""
    if not openings:
        return []
    # Treat each opening as a queue at the stream's node, and ask whether the requirement's messages reach it.
    subscribers = []
    for _, store, exposure, _ in openings:
        node, place = net.numbers[store.node], requirement.topic.place
        inlet = Inlet(store.node, tuple((subject, False) for subject in exposure.subjects), "nats")
        subscribers.append(Subscriber(node, place, QueueSubscriber(place, node, store.name, node, inlet)))
    probe = requirement._replace(subscribers=tuple(subscribers), never=(), readers=())
    positions = set()
    for followed in Follower(with_demand(net, [probe]), [probe]).follow(probe):
        for position, spots in followed.accepted.items():
            if origins_at(followed.arrivals.spots, spots):
                positions.add(position)
    return [openings[position] for position in sorted(positions)]

"""Checks `durable`: a message that is published while one connection is down must still reach each subscriber.

The message survives if another path avoids the connection, or if the connection keeps the message until it is back.
Only the connections on one delivering path can lose it, so the search tries only their outages. The solver confirms the
result for the outage of every connection.

If a broker chooses between links at run time, each alternative needs such a path. It may still choose a link that is
down, because it may not have noticed the outage yet. The same holds for the first link under ``once``. If the broker
uses other links once it has noticed, a second search follows those (see `Rerouting`). A link that picks among several
addresses is checked at each of them.

A step's durability is ``kept``, ``lost`` or ``unknown``. A link that lowers a message to QoS 0 also makes later links
lose it, if they keep only messages with a higher QoS.

With ``max_outage``, a message that has waited for a link also needs room in each queue from there on (see `queues`).

For example, ``shop`` sends ``sales`` to ``hq`` over a link that keeps nothing, and also through ``hub`` over two
durable links. The direct link is a *weak step* of the shortest path. The search takes that connection down, and finds
that the message still arrives through ``hub``. Without that second path, the route is a `Risk`.

`check_link_outages` is the entry point. `find_risks` runs an `OutageCheck` for any `Hazard`, so `restarts` uses it too.
`Isolation` is a shortcut for the search of one outage. `may_need_lossy_link` and `pulled_from_standbys` answer two
separate questions about the routes after a failure.

A *spot* is a broker with the name that a topic has there. A subscriber is known by its `number`, which is its position
in the requirement. A set of publishers or origins is an integer with one bit per broker. A *setting* is the edit that a
risk needs, and each gets one finding. A *claim* is a result for the solver to confirm.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import chain
from typing import NamedTuple, Protocol, TypeAlias

from momlint.base.errors import TooLarge
from momlint.base.phrasing import phrase
from momlint.model.bridged.address_choices import with_every_end
from momlint.model.bridged.clients import EndNodes
from momlint.model.bridged.limits import most_findings
from momlint.model.bridged.network import Arc, BridgedNetwork
from momlint.model.bridged.requirements import Requirement, Subscriber, requirements_of
from momlint.model.bridged.scenarios import Scenario, failover_targets_of, rewired
from momlint.model.bridged.topic_class import BrokerTopic, Path, Rewritten, Step, TopicClass
from momlint.model.facts.backlogs import BacklogFailover, Durability, LinkDurability, of_filter
from momlint.model.topology.takeover import Role, targets_of
from momlint.model.topology.tolerated import Tolerate
from momlint.prove.bridged.choices.addresses import TrafficEnds, Ways
from momlint.prove.bridged.choices.certainty import Certainty, Guarantees, graph_of, meets_fork
from momlint.prove.bridged.confirm import ArrivalClaim, CrossCheck, OutageClaim
from momlint.prove.bridged.durability.backlogs import backlog_of, moving_failover, standbys_of, with_standby
from momlint.prove.bridged.graph.arrival_orders import Orders, meets_race
from momlint.prove.bridged.graph.arrivals import Followed, Follower, members_of, with_demand
from momlint.prove.bridged.graph.copies import MAX_STATES, Copy, Guards, sends
from momlint.prove.bridged.stores.routes import RouteFinder
from momlint.prove.conclusions import EntryState, Unchecked, Violated

#: The check reports at most this many settings that lose messages, and as many that may.
MAX_FINDINGS = 200
#: Examines the routes of one class that survive every outage. It gets a bit set of publishers for each subscriber.
SurvivorCheck: TypeAlias = Callable[["OutageCheck", Requirement, Followed, Mapping[int, int]], None]

#: `Isolation` gives no answer after this many steps, and the forward search decides instead.
MAX_STEPS = 100


def check_link_outages(
    net: BridgedNetwork,
    durable: Sequence[Requirement],
    configured: Mapping[str, LinkDurability],
    cross_check: CrossCheck,
    check_survivors: SurvivorCheck | None = None,
) -> LinkOutages:
    """Return what the outage of each link does to some requirements.

    `configured` holds the links that come from broker configuration. A route that never delivers is left to MOM803.
    Raises `TooLarge`, or `ReplayError` if the engines disagree.
    """
    outages = outages_of(net, configured, followed=moving_backlogs(net, configured))
    ends = EndNodes(net, durable)
    client_arcs = ends.net.arcs[len(net.arcs) :]
    of_clients = ([end.link.durability] * len(arc.entries) for end, arc in zip(ends.nodes, client_arcs, strict=True))
    outages = outages._replace(
        connections=[*outages.connections, *(arc.connection for arc in client_arcs)],
        durability=[*outages.durability, *of_clients],
    )
    lowered = [*map(ends.lowered, durable)]
    risks = find_risks(ends.net, lowered, outages, cross_check, other_picks(net, durable), check_survivors)
    states: list[EntryState] = []
    for (key, state), link in risks.links.items():
        if state == "lost":
            states.append(Violated("MOM820", [key]))
        else:
            states.append(Unchecked(f"it is unknown whether the link `{link}` keeps messages in an outage", [key]))
    routes = sum(requirement.stated_routes for requirement in durable)
    assumed = {stated.assumes for filters in outages.durability for stated in filters if stated.assumes}
    return LinkOutages(routes, ends, risks.examples, states, assumed)


class Risk(NamedTuple):
    """A route that may lose its messages while the link of `step` is down. `cause` is the step to change."""

    requirement: Requirement
    subscriber: Subscriber
    topic: str
    #: The brokers and end nodes on the path.
    nodes: tuple[int, ...]
    step: Step
    cause: Step
    durability: Durability
    #: The publishers of all the routes with this cause, by topic and subscriber. The check adds to them.
    routes: Mapping[tuple[str, Subscriber], int]


class LinkOutages(NamedTuple):
    """The result for some durable requirements."""

    #: The number of routes that must be durable.
    routes: int
    #: The network with a node for each named client, to which the risks refer.
    ends: EndNodes
    #: One risk for each setting.
    risks: list[Risk]
    #: The entries that lose messages, or may lose them.
    states: list[EntryState]
    assumed: set[str]


class Marks(NamedTuple):
    """The state of a copy during an outage."""

    #: Whether it has QoS 0.
    is_lowered: bool = False
    #: Whether it is part of the backlog of the link that was down.
    has_waited: bool = False
    #: Whether that backlog is too large for the subscribers at its broker. The broker's links may still pass it on.
    is_dropped_here: bool = False


_State: TypeAlias = tuple[Copy, Marks]
#: The steps from each state of a message, with the states that they lead to. The first state is the published message.
OutageSteps: TypeAlias = dict[_State, list[tuple[Step, _State]]]


class BacklogRoom(Protocol):
    """Decides where the backlog of an outage fits. `spot` is where it takes a `step`."""

    def fits_link(self, spot: BrokerTopic, step: Step) -> bool:
        """Return whether the queue of the step's link has room."""
        ...

    def fits_subscribers(self, spot: BrokerTopic, step: Step) -> bool:
        """Return whether the subscribers at the step's receiver have room."""
        ...


class Hazard(NamedTuple):
    """A kind of event that loses messages, such as the outage of a connection or the restart of a broker."""

    #: For each arc, the event that affects it.
    connections: Sequence[Hashable]
    #: For each arc and filter, whether its messages survive that event.
    durability: Sequence[Sequence[Durability]]
    #: Whether the event lasts, so that brokers notice it and may use other links.
    is_noticed: bool = False


class _Weakness(NamedTuple):
    """A step of a path whose outage may lose a message. `cause` is the step to change."""

    path: Path
    step: Step
    cause: Step
    durability: Durability
    #: Whether the loss would occur after the brokers have noticed the outage.
    after_notice: bool = False


class Risks(NamedTuple):
    """The result of `find_risks`. `examples` has one risk for each setting."""

    examples: list[Risk]
    #: Maps a requirement's key and a state (``lost`` or ``unknown``) to the first link with such a risk.
    links: dict[tuple[str, str], str]
    #: The events that lose no message only because another path avoids them.
    avoided: set[Hashable]


def other_picks(net: BridgedNetwork, requirements: Sequence[Requirement]) -> Iterator[Mapping[int, Arc | None]]:
    """Yield the arcs that differ under each other pick of addresses that matters. Raises `TooLarge`."""
    if not net.topology.has_address_choices:
        return
    traffic = []
    for requirement in map(Requirement.with_picks, requirements):
        targets = [subscriber.broker for subscriber in requirement.subscribers]
        traffic.append(TrafficEnds(requirement.publishers, targets, merges_topics=requirement.accepts_other_names))
    for way in Ways(net).covering(traffic):
        yield Scenario(net, (), way=way).changed


def moving_backlogs(net: BridgedNetwork, configured: Mapping[str, LinkDurability]) -> dict[int, BacklogFailover]:
    """Return the arcs that keep messages and may send them to a standby broker whose links are known."""
    moving = {}
    for number, arc in enumerate(net.arcs):
        failover = moving_failover(net, arc, backlog_of(net, arc, configured).filters)
        if failover is not None:
            moving[number] = failover
    return moving


def outages_of(net: BridgedNetwork, configured: Mapping[str, LinkDurability], followed: Collection[int] = ()) -> Hazard:
    """Return the outages of the connections. Another check follows the backlog of the `followed` arcs to a standby."""
    connections: list[Hashable] = []
    durability: list[Sequence[Durability]] = []
    for number, arc in enumerate(net.arcs):
        connection, filters = backlog_of(net, arc, configured)
        if number not in followed and (standbys_of(net, arc, arc.tail) or standbys_of(net, arc, arc.head)):
            filters = tuple(with_standby(net.topology.links[arc.link], stated) for stated in filters)
        connections.append(connection)
        durability.append(filters)
    return Hazard(connections, durability, is_noticed=True)


def find_risks(
    net: BridgedNetwork,
    requirements: Sequence[Requirement],
    hazard: Hazard,
    cross_check: CrossCheck,
    picks: Iterable[Mapping[int, Arc | None]] = (),
    check_survivors: SurvivorCheck | None = None,
) -> Risks:
    """Find the routes of some requirements that one event of a hazard loses. Raises `TooLarge` or `ReplayError`.

    The requirements without a certain loss are also checked under the `picks`, which come from `other_picks`.
    """
    risks = Risks(examples=[], links={}, avoided=set())
    examples: dict[Hashable, Risk] = {}
    for picked in chain([net], (rewired(net, changed) for changed in picks)):
        check = _checked(picked, requirements, hazard, cross_check, check_survivors)
        for setting, risk in check.risks.items():
            examples.setdefault(setting, risk)
        for key_and_state, link in check.at_risk.items():
            risks.links.setdefault(key_and_state, link)
        risks.avoided.update(check.avoided)
        failed = {key for key, state in check.at_risk if state == "lost"}
        requirements = [requirement for requirement in requirements if requirement.topic.name not in failed]
        if not requirements:
            break
    return risks._replace(examples=[*examples.values()])


def _checked(
    net: BridgedNetwork,
    requirements: Sequence[Requirement],
    hazard: Hazard,
    cross_check: CrossCheck,
    check_survivors: SurvivorCheck | None,
) -> OutageCheck:
    follower = Follower(with_demand(net, requirements_of(net)), requirements)
    check = OutageCheck(follower.net, hazard, cross_check)
    for requirement in requirements:
        for followed in follower.follow(requirement):
            survivors, claims = check.add(requirement, followed)
            if check_survivors is not None:
                check_survivors(check, requirement, followed, survivors)
            if first := next(claims, None):
                cross_check.outages(follower.net, followed.topic_class, chain([first], claims), check.link_of)
    return check


class OutageCheck:
    """Finds the risks of one hazard. Call `add` for each topic class of each requirement.

    `risks` has an example for each setting, and `at_risk` and `avoided` are `Risks.links` and `Risks.avoided`.
    """

    def __init__(self, net: BridgedNetwork, hazard: Hazard, cross_check: CrossCheck) -> None:
        self.risks: dict[Hashable, Risk] = {}
        self.at_risk: dict[tuple[str, str], str] = {}
        self.avoided: set[Hashable] = set()
        #: The number of `risks` in each state, ``lost`` or ``unknown``.
        self._counts: Counter[str] = Counter()
        self._most = most_findings(net, MAX_FINDINGS)
        #: `Risk.routes` for each setting. A risk shares this mapping, so it also gets the routes that come later.
        self._routes: dict[Hashable, dict[tuple[str, Subscriber], int]] = defaultdict(lambda: defaultdict(int))
        self.net = net
        self._connections = hazard.connections
        self._durability = hazard.durability
        self.cross_check = cross_check
        self.rerouting = Rerouting(net, hazard.connections)
        self._substitutes = self.rerouting.substitutes if hazard.is_noticed else {}

    def durability_of(self, step: Step) -> Durability:
        """Return what the link of a step does with its backlog."""
        return of_filter(self._durability[step.arc], step.entry)

    def add(self, requirement: Requirement, followed: Followed) -> tuple[dict[int, int], Iterator[OutageClaim]]:
        """Record the risks of one class of a requirement's topics.

        Return the bit set of the publishers whose route is safe, by subscriber, and claims for all the routes.
        """
        topic_class, key = followed.topic_class, requirement.topic.name
        claims: list[OutageClaim] = []
        # For each subscriber, the bit set of publishers whose route has a risk.
        exposed: dict[int, int] = defaultdict(int)
        net, arrivals = self.net, followed.arrivals
        guarantees = Guarantees(net, arrivals, followed.accepted) if meets_fork(net, topic_class) else None
        origins = possible_origins(followed) if guarantees is None else guarantees.origins()
        if all(self._is_safe(step) for steps in topic_class.steps.values() for step in steps):
            return origins, safe_routes(followed, origins, exposed)
        # Without this limit, the search from each leaf would visit all the other leaves.
        towards_subscribers = arrivals.moves_towards(set(chain.from_iterable(followed.accepted.values())))
        isolation = Isolation(net, topic_class)
        for source in arrivals.senders:
            nearest = arrivals.paths_from(source, towards_subscribers)
            outages = _Outages(self, isolation, source, has_forks=guarantees is not None)
            for number, spots in followed.accepted.items():
                # The requirement has failed, and no further finding can be reported.
                if self._counts["lost"] >= self._most and (key, "lost") in self.at_risk:
                    return {}, iter(claims)
                # The route fails without an outage, which MOM803 reports.
                if not origins.get(number, 0) >> source & 1:
                    continue
                paths = guarantees.paths(source, number, self._lowers) if guarantees else [nearest.to_nearest(spots)]
                for path, step, cause, stated, after_notice in chain.from_iterable(map(self._weak_steps, paths)):
                    # If the requirement and the setting are both on record, the route counts as exposed without a
                    # search.
                    is_settled = (key, stated.state) in self.at_risk and self._is_settled(cause, stated)
                    if not is_settled and outages.delivers(step, spots, certainly=True, after_notice=after_notice):
                        self.avoided.add(self.connection(step))
                        continue
                    exposed[number] |= 1 << source
                    routes = self._routes[_setting(cause, stated)]
                    routes[requirement.label, requirement.subscribers[number]] |= 1 << source
                    if is_settled:
                        continue
                    # The loss is in doubt if another path of unknown durability may deliver the message.
                    is_doubtful = stated.state == "lost" and outages.delivers(
                        step, spots, certainly=False, after_notice=after_notice
                    )
                    durability = Durability("unknown", phrase("other-path-unknown")) if is_doubtful else stated
                    self._record(key, step, durability)
                    if self._counts["lost"] >= self._most or self._is_settled(cause, durability):
                        continue
                    topic, subscriber = self.net.language.text(topic_class.example), requirement.subscribers[number]
                    nodes = (source, *(net.arcs[passed.arc].head for passed in path))
                    risk = Risk(requirement, subscriber, topic, nodes, step, cause, durability, routes)
                    self.risks[_setting(cause, durability)] = risk
                    self._counts[durability.state] += 1
                    if after_notice:
                        continue  # The solver has confirmed that search already.
                    lost, connection = ArrivalClaim((source,), (spots,), arrives=False), self.connection(step)
                    claims.append(OutageClaim(lost, connection))
                    if stated.state == "lost":
                        claims.append(OutageClaim(lost._replace(arrives=is_doubtful), connection, certainly=False))
            if arrivals.has_race:
                safe = [number for number in origins if (origins[number] & ~exposed[number]) >> source & 1]
                self._require_every_order(followed, source, safe)
        survivors = {number: senders & ~exposed[number] for number, senders in origins.items()}
        return survivors, chain(claims, safe_routes(followed, origins, exposed))

    def _require_every_order(self, followed: Followed, source: int, subscribers: Collection[int]) -> None:
        """Raise `TooLarge` if the order of arrival decides whether some routes survive an outage."""
        topic_class, usual = followed.topic_class, followed.arrivals.orders_from(source)
        targets = [followed.accepted[number] for number in subscribers]
        targets = [spots for spots in targets if usual.missing(spots) is None]
        if not targets:
            return
        steps = (step for outgoing in topic_class.steps.values() for step in outgoing)
        for connection in dict.fromkeys(map(self.connection, steps)):
            states = self.follow(self.net, topic_class, source, connection, certainly=True)
            orders = Orders(self.net, graph_of(states), [copy.spot for copy, _ in states])
            if any(orders.missing(spots) is not None for spots in targets):
                raise TooLarge

    def _is_safe(self, step: Step) -> bool:
        """Return whether a message that would take a step always waits for it in an outage."""
        return self.durability_of(step).state == "kept" and self.connection(step) not in self._substitutes

    def _lowers(self, path: Path) -> bool:
        """Return whether a path may lower a message to QoS 0."""
        return any(
            durability.lowers_qos or durability.state == "unknown" for durability in map(self.durability_of, path)
        )

    def _record(self, key: str, step: Step, durability: Durability) -> None:
        link = self.net.topology.links[self.net.arcs[step.arc].link]
        self.at_risk.setdefault((key, durability.state), link.shown_id)

    def _is_settled(self, cause: Step, durability: Durability) -> bool:
        """Return whether a risk needs no finding, because its setting has one or the limit is reached."""
        return _setting(cause, durability) in self.risks or self._counts[durability.state] >= self._most

    def _weak_steps(self, path: Path) -> Iterator[_Weakness]:
        """Yield each step of a path that may not keep its message, or may pass it to another link."""
        # The latest step that lowers the message to QoS 0, or may.
        lowering: Step | None = None
        for step in path:
            durability = self.durability_of(step)
            if durability.state != "kept":
                yield _Weakness(path, step, step, durability)
            elif lowering is not None and durability.needs_qos:
                earlier = self.durability_of(lowering)
                if earlier.lowers_qos:
                    link = self.net.topology.links[self.net.arcs[lowering.arc].link]
                    earlier = earlier._replace(state="lost", reason=phrase("lowered-qos", link=link.id))
                yield _Weakness(path, step, lowering, earlier)
            for rerouted in self._rerouted_steps(step):
                substitute = self.net.arcs[self._substitutes[self.connection(rerouted)]]
                link = self.net.topology.links[substitute.link]
                advice = f"lead the link `{link.id}` to the subscriber too, or give the subscriber a link of its own"
                taken = Durability("lost", phrase("goes-to-other-link", link=link.id), advice)
                yield _Weakness(path, rerouted, rerouted, taken, after_notice=True)
            if durability.lowers_qos or durability.state == "unknown":
                lowering = step

    def _rerouted_steps(self, step: Step) -> list[Step]:
        """Return the steps whose noticed outage may keep a message from taking `step`.

        Besides the step itself, those are the links whose fallback would take precedence over it under ``once``.
        """
        steps = [step]
        if step.unless:
            leaving = self.net.outs[self.net.arcs[step.arc].tail]
            steps += [Step(arc, 0, step.topic) for arc in leaving if arc != step.arc]
        return [other for other in steps if self.connection(other) in self._substitutes]

    def follow(
        self,
        net: BridgedNetwork,
        topic_class: TopicClass,
        source: int,
        connection: Hashable,
        *,
        certainly: bool,
        room: BacklogRoom | None = None,
    ) -> OutageSteps:
        """Return the steps that a message takes if it is published while `connection` is down.

        With `certainly`, a link of unknown durability loses the message. Otherwise it keeps it. Without `room`, every
        queue has room.
        """
        states = [(Copy.published_at(source), Marks())]
        steps: OutageSteps = {states[0]: []}
        for copy, marks in states:
            for step, after in sends(net, topic_class, copy, Guards()):
                durability, is_down = self.durability_of(step), self.connection(step) == connection
                if after.spot in topic_class.deep or (is_down and not _keeps(durability, marks.is_lowered, certainly)):
                    continue
                marks_after = marks
                if durability.lowers_qos or (certainly and durability.state == "unknown"):
                    marks_after = marks._replace(is_lowered=True)
                if room is not None and (is_down or marks.has_waited) and not net.arcs[step.arc].is_client:
                    if not room.fits_link(copy.spot, step):
                        continue
                    is_dropped_here = not room.fits_subscribers(copy.spot, step)
                    marks_after = marks_after._replace(has_waited=True, is_dropped_here=is_dropped_here)
                state = after, marks_after
                steps[copy, marks].append((step, state))
                if state not in steps:
                    steps[state] = []
                    states.append(state)
            if len(states) > MAX_STATES:
                raise TooLarge
        return steps

    def connection(self, step: Step) -> Hashable:
        """Return what identifies the links that are down together with that of `step`."""
        return self._connections[step.arc]

    def link_of(self, step: Step) -> tuple[Hashable, Durability]:
        """Return the connection and the durability of a step."""
        return self.connection(step), self.durability_of(step)


class _Outages:
    """Finds where the messages of one class and publisher arrive after each outage.

    `_reached` caches the spots by connection and by `certainly`. With forks, reaching a spot is not enough, because the
    message must do so under every choice. That case has no cache.
    """

    def __init__(self, check: OutageCheck, isolation: Isolation, source: int, *, has_forks: bool) -> None:
        self._check = check
        self._isolation = isolation
        self._net = isolation.net
        self._topic_class = isolation.topic_class
        self._source = source
        self._has_forks = has_forks
        self._reached: dict[tuple[Hashable, bool], set[BrokerTopic]] = {}

    def delivers(self, step: Step, spots: Sequence[BrokerTopic], *, certainly: bool, after_notice: bool) -> bool:
        """Return whether a message that is published while the link of `step` is down reaches one of `spots`."""
        connection = self._check.connection(step)
        if after_notice:
            return self._delivers_after_notice(connection, spots, certainly=certainly)

        def loses(passed: Step) -> bool:
            is_down = self._check.connection(passed) == connection
            return is_down and not _keeps(self._check.durability_of(passed), is_lowered=False, certainly=certainly)

        is_searched = (connection, certainly) in self._reached
        if not is_searched and self._isolation.is_cut_off(spots, self._source, loses):
            return False
        if self._has_forks:
            steps = self._check.follow(self._net, self._topic_class, self._source, connection, certainly=certainly)
            return is_certain(self._net, steps, spots)
        if (connection, certainly) not in self._reached:
            steps = self._check.follow(self._net, self._topic_class, self._source, connection, certainly=certainly)
            self._reached[connection, certainly] = {copy.spot for copy, _ in steps}
        return not self._reached[connection, certainly].isdisjoint(spots)

    def _delivers_after_notice(self, connection: Hashable, spots: Sequence[BrokerTopic], *, certainly: bool) -> bool:
        """Search the rerouted topology, and let the solver confirm the answer. Raises `TooLarge` or `ReplayError`."""
        net, topic_class = self._check.rerouting.after_notice(self._topic_class, self._source, connection)
        steps = self._check.follow(net, topic_class, self._source, connection, certainly=certainly)
        arrives = is_certain(net, steps, spots)
        if arrives and meets_race(net, topic_class):
            orders = Orders(net, graph_of(steps), [copy.spot for copy, _ in steps])
            if orders.missing(spots) is not None:
                raise TooLarge
        claim = OutageClaim(ArrivalClaim((self._source,), (spots,), arrives), connection, certainly)
        self._check.cross_check.outages(net, topic_class, [claim], self._check.link_of)
        return arrives


def is_certain(net: BridgedNetwork, steps: OutageSteps, spots: Collection[BrokerTopic]) -> bool:
    """Return whether the first of some states reaches the subscribers at one of `spots` under every choice."""
    goals = [copy.spot in spots and not marks.is_dropped_here for copy, marks in steps]
    if not net.has_choices:
        return any(goals)
    return bool(Certainty(net, graph_of(steps), goals).reached(0))


def possible_origins(followed: Followed) -> dict[int, int]:
    """Return the set of origins whose messages reach each subscriber."""
    origins: dict[int, int] = defaultdict(int)
    for number, spots in followed.accepted.items():
        for spot in spots:
            origins[number] |= followed.arrivals.spots.get(spot, 0)
    return origins


def safe_routes(followed: Followed, origins: Mapping[int, int], exposed: Mapping[int, int]) -> Iterator[OutageClaim]:
    """Claim that the routes from the `origins` of each subscriber survive every outage, except the `exposed` ones."""
    targets: dict[int, list[Sequence[BrokerTopic]]] = defaultdict(list)
    for number, spots in followed.accepted.items():
        if safe := origins.get(number, 0) & ~exposed.get(number, 0):
            targets[safe].append(spots)
    return (OutageClaim(ArrivalClaim([*members_of(safe)], reached, arrives=True)) for safe, reached in targets.items())


def _keeps(durability: Durability, is_lowered: bool, certainly: bool) -> bool:
    if durability.state == "unknown":
        return not certainly
    return durability.state == "kept" and not (is_lowered and durability.needs_qos)


def _setting(cause: Step, durability: Durability) -> Hashable:
    """Identify the edit that a risk needs: the place of its setting, or else its arc."""
    return durability.state, durability.location or cause.arc


def may_need_lossy_link(
    net: BridgedNetwork, durable: Sequence[Requirement], configured: Mapping[str, LinkDurability]
) -> bool:
    """Return False if every link that a durable route may use after a failure keeps its messages.

    After another failure, a route may depend on a link that keeps no messages. That link may lead from a publisher's
    failover target or from a standby, or it may have lost its second path.
    """
    return any(_keys_that_may_cross(net, durable, configured, lambda stated: stated.state != "kept"))


def pulled_from_standbys(
    net: BridgedNetwork, durable: Sequence[Requirement], configured: Mapping[str, LinkDurability]
) -> set[str]:
    """Return the keys of the entries whose messages a link may fetch from a standby of its sender.

    That standby has no session or queue for the link until the link first connects to it, and drops what comes earlier.
    """
    if not any(link.alternatives for link in net.topology.links):
        return set()
    return set(_keys_that_may_cross(net, durable, configured, _stays_at_sender))


def _stays_at_sender(stated: Durability) -> bool:
    return stated.state == "kept" and stated.failover is not None and not stated.failover.moves_backlog


def _keys_that_may_cross(
    net: BridgedNetwork,
    durable: Sequence[Requirement],
    configured: Mapping[str, LinkDurability],
    is_weak: Callable[[Durability], bool],
) -> Iterator[str]:
    """Yield the key of each requirement that may use a weak link after a failure, or that is too large to tell."""
    net = with_every_end(net, with_standbys=True)
    by_arc = [backlog_of(net, arc, configured).filters for arc in net.arcs]
    if not any(is_weak(stated) for filters in by_arc for stated in filters):
        return
    finder = RouteFinder(net)
    requirements = [_with_failover_targets(finder, requirement) for requirement in durable]
    follower = Follower(with_demand(net, [*requirements_of(net), *requirements]), requirements)
    for position, requirement in enumerate(requirements):
        try:
            if any(_has_weak_step(followed, by_arc, is_weak) for followed in follower.follow(requirement)):
                yield requirement.topic.name
        except TooLarge:
            yield from (later.topic.name for later in requirements[position:])
            return


def _with_failover_targets(finder: RouteFinder, requirement: Requirement) -> Requirement:
    """Return a requirement with each client at its own broker, and at each broker that may take it over."""
    tolerate = finder.ends_of(requirement).tolerate
    publishers = set(requirement.publishers)
    for publisher in requirement.publishers:
        publishers.update(_possible_targets(finder, publisher, "publishers", tolerate))
    subscribers: list[Subscriber] = []
    for subscriber in requirement.subscribers:
        home = subscriber.broker if subscriber.queue is None else subscriber.queue.broker
        copies = (subscriber.moved({home: other}) for other in _possible_targets(finder, home, "subscribers", tolerate))
        subscribers += (subscriber, *filter(None, copies))
    return requirement._replace(publishers=tuple(sorted(publishers)), subscribers=tuple(subscribers))


def _possible_targets(finder: RouteFinder, home: int, role: Role, tolerate: Tolerate | None) -> list[int]:
    """Return the failover targets of a broker, without those of ``takeover`` that no declared failure reaches."""
    net = finder.net
    unreached: set[int] = set()
    if tolerate is None or not tolerate.domain_counts:  # A Kubernetes node may take any pods with it.
        unreached.update(targets_of(net.topology.takeover, home, role))
        unreached.difference_update(finder.standbys_of(home, role, tolerate), net.membership.peers.get(home, ()))
    return [target for target in failover_targets_of(net, home, role) if target not in unreached]


def _has_weak_step(
    followed: Followed, by_arc: Sequence[Sequence[Durability]], is_weak: Callable[[Durability], bool]
) -> bool:
    accepted = {spot for spots in followed.accepted.values() for spot in spots}
    for moves in followed.arrivals.moves_towards(accepted).values():
        if any(is_weak(of_filter(by_arc[move.passed.arc], move.passed.entry)) for move in moves):
            return True
    return False


class Isolation:
    """Searches the steps of one topic class backwards. It ignores loop prevention, which only removes paths.

    If ``hq`` sends prices to 2,000 shops over links that keep nothing, each link has its own outage. A search from
    ``hq`` visits all the shops for each of them. The search from one shop ends at its own link.
    """

    def __init__(self, net: BridgedNetwork, topic_class: TopicClass) -> None:
        self.net = net
        self.topic_class = topic_class

    def is_cut_off(self, spots: Iterable[BrokerTopic], source: int, loses: Callable[[Step], bool]) -> bool:
        """Return True if each path from `source` to `spots` has a step that `loses` the message. False is no answer."""
        waiting = list(spots)
        seen = set(waiting)
        steps_left = MAX_STEPS
        for spot in waiting:
            broker, _ = spot
            entering = self._entering.get(spot, ())
            steps_left -= len(entering)
            if broker == source or steps_left < 0:
                return False
            for previous, step in entering:
                if previous not in seen and not loses(step):
                    seen.add(previous)
                    waiting.append(previous)
        return True

    @cached_property
    def _entering(self) -> dict[BrokerTopic, list[tuple[BrokerTopic, Step]]]:
        """Return the steps that lead to each spot, with the spots that they leave."""
        entering: dict[BrokerTopic, list[tuple[BrokerTopic, Step]]] = defaultdict(list)
        for spot, steps in self.topic_class.steps.items():
            for step in steps:
                entering[self.net.arcs[step.arc].head, step.topic].append((spot, step))
        return entering


class Rerouting:
    """The connections whose outage makes a broker use other links. `connections` has the connection of each arc.

    Suppose that ``shop`` has a durable link to ``hq``, and a ``fallback`` link to ``parking``. Until ``shop`` notices
    that the first link is down, its messages wait for that link. Afterwards they go to ``parking``, and the backlog of
    the first link does not help them. A broker with ``once`` likewise turns to its next parallel link.

    An ordinary choice needs no such search. A broker that avoids one alternative picks another that it could always
    pick.
    """

    def __init__(self, net: BridgedNetwork, connections: Sequence[Hashable]) -> None:
        self._net = net
        self._connections = connections
        #: For each such connection, an arc that takes its messages.
        self.substitutes: dict[Hashable, int] = {}
        #: The arcs that get no more messages, because a fallback takes them.
        self._replaced: set[int] = set()
        if net.has_choices:
            self._add_fallbacks()
        if net.has_once:
            self._add_parallel_links()

    def _add_fallbacks(self) -> None:
        """Record each group whose ordinary links are all down together."""
        ordinary: dict[tuple[int, str], list[int]] = defaultdict(list)
        fallbacks: dict[tuple[int, str], int] = {}
        for number in self._working_arcs():
            arc = self._net.arcs[number]
            if arc.choice is None:
                continue
            if not arc.choice.fallback:
                ordinary[arc.tail, arc.choice.group].append(number)
            elif arc.choice.takes_over:
                fallbacks.setdefault((arc.tail, arc.choice.group), number)
        for group, fallback in fallbacks.items():
            connections = {self._connections[number] for number in ordinary[group]}
            if len(connections) == 1:
                self.substitutes.setdefault(connections.pop(), fallback)
                self._replaced.update(ordinary[group])

    def _add_parallel_links(self) -> None:
        """Record each connection that has precedence over another one between the same brokers."""
        earlier: dict[tuple[int, int], set[Hashable]] = defaultdict(set)
        for number in self._working_arcs():
            arc = self._net.arcs[number]
            if self._net.guards[arc.tail].once and not arc.forgets:
                for connection in earlier[arc.tail, arc.head] - {self._connections[number]}:
                    self.substitutes.setdefault(connection, number)
                earlier[arc.tail, arc.head].add(self._connections[number])

    def _working_arcs(self) -> Iterator[int]:
        for leaving in self._net.outs:
            yield from leaving

    def after_notice(
        self, topic_class: TopicClass, source: int, connection: Hashable
    ) -> tuple[BridgedNetwork, TopicClass]:
        """Return the topology and the class that a message from `source` meets once an outage has been noticed.

        Both hold only what the message can reach. The links that are down stay, because they may keep it.
        """
        net = self._net
        steps: dict[BrokerTopic, tuple[Step, ...]] = {}
        waiting: list[BrokerTopic] = [(source, Rewritten())]
        while waiting:
            spot = waiting.pop()
            if spot not in steps and spot in topic_class.steps:
                steps[spot] = self._in_order_of_use(topic_class.steps[spot], connection)
                waiting += [(net.arcs[step.arc].head, step.topic) for step in steps[spot]]
        outs: list[tuple[int, ...]] = [()] * len(net.outs)
        for broker in {broker for broker, _ in steps}:
            outs[broker] = tuple(number for number in net.outs[broker] if self._is_used(number, connection))
        return replace(net, outs=tuple(outs)), replace(topic_class, steps=steps)

    def _is_used(self, arc: int, connection: Hashable) -> bool:
        return arc not in self._replaced or self._connections[arc] != connection

    def _in_order_of_use(self, steps: Sequence[Step], connection: Hashable) -> tuple[Step, ...]:
        """Put the links that are down last, so that ``once`` prefers the others."""
        used = [step for step in steps if self._is_used(step.arc, connection)]
        return tuple(sorted(used, key=lambda step: self._connections[step.arc] == connection))

"""Defines the answer to one question: what happens to a route in a scenario?

The routed and the bridged analyser give the same records. ``trace``, ``why``, ``diff``, ``view`` and the editors select
routes and scenarios, and format the answers. For example::

    answers = RoutedAnswers(topology)
    answer = answers.of(Route(publisher, subscriber, "orders"), answers.scenario(failed=["hub-a"]))

Brokers, links and colours are indices into the lists of the `Topology`.

Counts and worst examples come from the analysers' arrays and bit sets. A walk is computed only if a command shows it.

Counts the failures that ``tolerate`` covers, and those that exempt a route, without listing them.

Such a failure exempts a route only if it stops the broker at one end, and every takeover target of that broker. Each
member of a cluster counts as one broker.

The number of failures that stop some brokers depends only on their `Profile`, so it is computed once per profile with
binomial coefficients. Inclusion and exclusion then combines the two ends of a route, and the cases of ``tolerate``.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Container, Hashable, Iterable, Iterator, Mapping, Sequence
from fractions import Fraction
from functools import cache
from itertools import combinations
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, Literal, NamedTuple, Protocol, TypeAlias

from momlint.base.decimals import decimal_of
from momlint.base.phrasing import joined, phrase
from momlint.findings.change_records import Overrun
from momlint.model.topology.resolved import Tolerate, Topology
from momlint.model.topology.takeover import Role
from momlint.model.topology.tolerated import ToleratedCase, subsets, weighted_overlaps

if TYPE_CHECKING:
    from momlint.findings import Place, Witness
    from momlint.model.facts.stores import Location, Store
    from momlint.model.topology.resolved import QueueSubscriber, Topic
    from momlint.model.topology.resolved_clients import ClientEnd


#: The default time limit of one search for a command, in seconds.
ANSWER_SECONDS = 60.0

#: - ``holds``: each message arrives, within its budgets.
#: - ``late``: each message arrives, but some exceed a budget.
#: - ``lost``: some message does not arrive.
#: - ``in doubt``: the result depends on a tie or a choice that the input does not decide.
#: - ``exempt``: the topology accepts the loss in this scenario. No links join the ends, or the route is unbound.
#: - ``down``: an end has failed, and no broker takes over its clients.
#: - ``blocked``, ``leaks``: no message, or some message, takes a forbidden route.
Status: TypeAlias = Literal["holds", "late", "lost", "in doubt", "exempt", "down", "blocked", "leaks"]
#: The statuses that fail a requirement.
VIOLATIONS: Final = frozenset[Status]({"late", "lost", "leaks"})
End: TypeAlias = Literal["arrived", "stopped", "looped"]

StopReason: TypeAlias = Literal[
    "loop",
    "cut",
    "failed",
    "broker-failed",
    "no-route",
    "no-link",
    "filter",
    "denied",
    "transit",
    "hops",
    "demand",
    "split",
    "visited",
    "once",
    "unwanted",
    "choice",
    "client",
    "store",
]


class Crossable(Protocol):
    """One direction of a link."""

    @property
    def tail(self) -> int:
        """Return the sending broker."""

    @property
    def head(self) -> int:
        """Return the receiving broker."""

    @property
    def link(self) -> int:
        """Return the link."""


class Failure(NamedTuple):
    """The links and brokers that are down."""

    links: frozenset[int] = frozenset()
    brokers: frozenset[int] = frozenset()

    @classmethod
    def of(cls, links: Iterable[int] = (), brokers: Iterable[int] = ()) -> Failure:
        """Return the failure of some links and brokers."""
        return cls(frozenset(links), frozenset(brokers))

    def stops(self, arc: Crossable) -> bool:
        """Return whether one direction of a link is down."""
        return arc.link in self.links or arc.tail in self.brokers or arc.head in self.brokers


NOTHING_FAILED = Failure()


class Move(NamedTuple):
    """The move of some clients from a failed broker to a target. `noun` is ``clients``, or their role."""

    failed: int
    target: int
    noun: str


class Scenario(NamedTuple):
    """A failure, and the `colour` that declares it, if any. Only an analyser creates a scenario."""

    failure: Failure = NOTHING_FAILED
    colour: int | None = None
    #: The names of the failed elements, as findings use them.
    names: tuple[str, ...] = ()
    moves: tuple[Move, ...] = ()
    #: Whether something fails, and ``tolerate`` covers that.
    is_tolerated: bool = False
    #: The caller sets this if the user accepts that the scenario disconnects routes. They are then exempt.
    accepts_cuts: bool = False
    #: The failed members of clusters.
    members: tuple[str, ...] = ()
    #: The bridged analyser's units of failure.
    units: tuple[Hashable, ...] = ()
    #: The keys of the entries whose service level lacks this failure. None stands for ``subscriptions``.
    intolerant: frozenset[str | None] = frozenset()
    #: Whether the user has written a colour for it. That binds every entry.
    is_written: bool = False
    #: Those of `names` that are zones, and those that are sites.
    zones: tuple[str, ...] = ()
    sites: tuple[str, ...] = ()

    @property
    def unbound(self) -> frozenset[str | None]:
        """Return the keys of the entries whose delivery and budgets need not survive the scenario."""
        return frozenset() if self.is_written else self.intolerant

    def may_exempt(self, key: str | None) -> bool:
        """Return whether a cut can exempt the routes of an entry. ``unprotected`` covers only its own failures."""
        return self.accepts_cuts or key not in self.intolerant


class Route(NamedTuple):
    """The home brokers of a publisher and a subscriber. Without a `topic`, it stands for all that need the pair.

    Only a bridged topology has clients, queues and forbidden routes. Its analyser sets `group` to find the route again.
    """

    publisher: int
    subscriber: int
    #: The key of an entry of ``topics``.
    topic: str | None = None
    sender: ClientEnd | None = None
    receiver: ClientEnd | None = None
    queue: QueueSubscriber | None = None
    is_forbidden: bool = False
    group: int = -1


class Hop(NamedTuple):
    """One step of a message. `link` is -1 if there is none. `place` is its routing entry or filter, unless computed."""

    tail: int
    head: int
    link: int
    place: Place | None = None


class Stop(NamedTuple):
    """Why a message for `goal` gets no further than `broker`. `hop` is the step that it cannot take, if any."""

    reason: StopReason
    broker: int
    goal: int
    hop: Hop | None = None
    #: The line to blame. A client or a store has a `location` in its own file instead.
    place: Place | None = None
    location: Location | None = None
    #: A clause that describes the fault of a `client` or a `store`, or a name that the subscriber does not read.
    clause: str = ""
    client: ClientEnd | None = None
    store: Store | None = None


class Uplink(NamedTuple):
    """The link that a broker with several uplinks keeps."""

    broker: int
    link: int


class Walk(NamedTuple):
    """The path of one copy of a message. It arrives unless it has a `stop`. A loop ends at a repeated broker."""

    source: int
    hops: tuple[Hop, ...] = ()
    stop: Stop | None = None
    latency_ms: Fraction = Fraction(0)
    #: Whether anything on the path states a time, and the number of its links that state none.
    is_timed: bool = False
    untimed_links: int = 0
    overruns: tuple[Overrun, ...] = ()
    #: The name of the message at the last broker, in a bridged topology.
    topic: str = ""
    #: The choices that lead to this path. With `is_tie`, a broker breaks a tie differently from momlint.
    uplinks: tuple[Uplink, ...] = ()
    is_tie: bool = False

    @property
    def brokers(self) -> tuple[int, ...]:
        """Return the brokers that the message visits."""
        return (self.source, *(hop.head for hop in self.hops))

    @property
    def arrives(self) -> bool:
        """Return whether the message is delivered."""
        return self.stop is None

    @property
    def end(self) -> End:
        """Return how the path ends."""
        if self.stop is None:
            return "arrived"
        return "looped" if self.stop.reason == "loop" else "stopped"

    @property
    def attempted(self) -> tuple[Hop, ...]:
        """Return the hops, followed by the one that the message cannot take."""
        return self.hops if self.stop is None or self.stop.hop is None else (*self.hops, self.stop.hop)


class RouteAnswer(NamedTuple):
    """What happens to the messages of a route in a scenario.

    `source` and `dest` serve the ends after any takeover. An end that is `down` stays at its failed broker. The first
    of `walks` is the usual path. The others need an uplink or a tie, or carry further copies.
    """

    status: Status
    source: int
    dest: int
    walks: tuple[Walk, ...] = ()
    moves: tuple[Move, ...] = ()
    down: tuple[int, ...] = ()
    #: Whether no chain of working links joins the ends.
    is_cut: bool = False
    #: The budgets that some walk exceeds without a tie.
    overruns: tuple[Overrun, ...] = ()
    #: Whether no entry of the route must survive the scenario. A loss is then ``exempt``, and no budget applies.
    is_unbound: bool = False

    @property
    def arrives(self) -> bool:
        """Return whether the message is delivered, if the brokers break ties as momlint does."""
        return self.status in ("holds", "late", "in doubt")

    @property
    def choices(self) -> list[Walk]:
        """Return the path over each choice of uplinks. A route without a choice has none."""
        return [walk for walk in self.walks if walk.uplinks and not walk.is_tie]

    @property
    def ties(self) -> list[Walk]:
        """Return the equally short paths that lose the message or exceed a budget."""
        return [walk for walk in self.walks if walk.is_tie]

    @property
    def worst(self) -> Walk:
        """Return the path that shows the status best, without a tie. The answer must have a walk."""
        usual, choices = self.walks[0], self.choices
        for walk in (usual, *choices):
            if not walk.arrives:
                return walk
        if not (choices and self.overruns):
            return usual
        if self.overruns[0].key == "max_hops":
            return max(choices, key=lambda walk: len(walk.hops))
        return max(choices, key=lambda walk: walk.latency_ms)

    @property
    def stop(self) -> Stop | None:
        """Return why a message does not arrive, if it was sent."""
        return self.worst.stop if self.walks else None

    @property
    def measures(self) -> tuple[int, Fraction]:
        """Return the hops and the latency of the usual path, or the highest of all choices if the route is late."""
        walks = (self.choices if self.overruns else ()) or self.walks[:1]
        return max(len(walk.hops) for walk in walks), max(walk.latency_ms for walk in walks)


class Length(NamedTuple):
    """The latency or the hops of a longest route. If it `is_least`, a case that was not measured may be longer."""

    value: float
    budget: float
    unit: Literal["ms", "hops"]
    is_least: bool = False

    @property
    def load(self) -> float:
        """Return the share of the budget that the route uses."""
        if not self.budget:
            return math.inf if self.value else 1.0
        return self.value / self.budget


class Tally(NamedTuple):
    """The number of a requirement's routes with each status in one scenario, their longest, and the worst of them."""

    counts: Counter[Status]
    lengths: tuple[Length, ...]
    example: Route

    def doubting(self, *statuses: Status) -> Tally:
        """Count the routes with some statuses as in doubt."""
        counts = self.counts.copy()
        for status in statuses:
            counts["in doubt"] += counts.pop(status, 0)
        return self._replace(counts=+counts)


class WorstFailure(NamedTuple):
    """The tolerated failure that leaves the budgets of a requirement the least room, and the longest path in it."""

    failure: Failure
    lengths: tuple[Length, ...]
    walk: Walk


class StoppedStore(NamedTuple):
    """A store at a broker that refuses writes, unless it `is_out_of_reach` because it is down or cut off.

    If no path leads from a stream to its subscribers, `broker` is theirs.
    """

    broker: int
    name: str
    is_out_of_reach: bool = False


class Damage(NamedTuple):
    """The brokers that the violated routes of a scenario affect (see `momlint.answers.records`)."""

    #: The number of lost routes that have no path, and their ends on the smaller side of the cut.
    cut_routes: int = 0
    cut_off: tuple[int, ...] = ()
    #: Both ends of the other lost routes, and of the late ones.
    losing: tuple[int, ...] = ()
    late: tuple[int, ...] = ()
    #: The brokers that a forbidden message reaches.
    leaked_to: tuple[int, ...] = ()
    #: The failed brokers whose clients have no working failover target, and need one.
    stranded: tuple[int, ...] = ()
    #: The stores that stop a route. One that fails only for that reason loses no message, so its ends are not `losing`.
    stopped_stores: tuple[StoppedStore, ...] = ()
    #: The brokers whose subscribers get nothing because of such a store, or because their publishers are stranded.
    waiting: tuple[int, ...] = ()
    #: The keys of the requirements whose messages they wait for.
    awaited: tuple[str, ...] = ()
    #: The failover targets that lack the earlier messages of their new subscribers. Only a finding has them.
    empty_standbys: tuple[int, ...] = ()


class Answers(Protocol):
    """The answers about one topology."""

    def routes(self) -> Iterator[Route]:
        """Yield the routes that the topology requires or forbids."""
        ...

    def scenario(self, failed: Sequence[str] = (), colour: str | None = None) -> Scenario:
        """Return a declared scenario, or else the one in which some links, brokers and groups are down."""
        ...

    def declared(self) -> list[Scenario]:
        """Return the scenario of each declared colour."""
        ...

    def of(self, route: Route, scenario: Scenario) -> RouteAnswer:
        """Return what happens to a route in a scenario."""
        ...

    def witnessed(self, witness: Witness) -> Scenario | None:
        """Return the colour or the cut of a witness, or else normal operation. Return None if it has no answers."""
        ...

    def damage(self, scenario: Scenario, skipped: Container[str | None] = ()) -> Damage:
        """Sum up the violated routes of a scenario, except those of the entries with the `skipped` keys."""
        ...


def overruns_of(topics: Iterable[Topic], hops: int, latency_ms: Fraction, *, has_failure: bool) -> tuple[Overrun, ...]:
    """Return the budgets of some topics that a delivered message exceeds."""
    overruns = []
    for topic in topics:
        budget = topic.latency_budget(has_failure=has_failure)
        if budget is not None and latency_ms > decimal_of(budget):
            overruns.append(Overrun(topic.name, "max_latency_ms", decimal_of(budget)))
        if topic.max_hops is not None and hops > topic.max_hops:
            overruns.append(Overrun(topic.name, "max_hops", Fraction(topic.max_hops)))
    return tuple(overruns)


def has_budget(topic: Topic) -> bool:
    """Return whether a topic limits its latency or its hops."""
    return topic.has_latency_budget or topic.max_hops is not None


def describe_uplinks(topology: Topology, uplinks: Iterable[Uplink]) -> str:
    """Describe some choices, as in "`mill` uses its uplink `mill--east`"."""
    clauses = []
    for broker, link in uplinks:
        clauses.append(phrase("uses-uplink", broker=topology.brokers[broker].id, link=topology.links[link].id))
    return joined(clauses)


class _Process(NamedTuple):
    """Describes a process without naming it."""

    #: The groups of each of its brokers.
    groups: frozenset[frozenset[int]]
    #: For each weighted case, whether its ``brokers`` may fail the process.
    may_fail: tuple[bool, ...]


#: Describes the processes of some brokers without naming them.
Profile: TypeAlias = tuple[_Process, ...]


class _Member(NamedTuple):
    """A member of a cluster, whose name may also be that of a host."""

    name: str


class FailureCounter:
    """The tolerated failures of a topology with a number of `links` that can fail.

    `hosts` names the process that runs each broker, and `targets` returns the takeover targets of a role at a broker.
    `runners` lists the members of a cluster that replace the host of some brokers, and `spares` those that run none.
    """

    def __init__(
        self,
        topology: Topology,
        links: int,
        hosts: Sequence[Hashable],
        targets: Callable[[int, Role], Iterable[int]],
        runners: Mapping[int, Sequence[str]] = MappingProxyType({}),
        spares: Iterable[str] = (),
    ) -> None:
        self._tolerate = tolerate = topology.tolerate or Tolerate()
        self._hosts, self._targets, self._runners = hosts, targets, runners
        processes = {host for broker, host in enumerate(hosts) if broker not in runners}
        members = {*spares}.union(*set(map(tuple, runners.values())))
        self.host_count, self._group_count = len(processes) + len(members), len(topology.groups)
        self.link_count = links
        self._weights = weighted_overlaps(tolerate.cases)
        #: The processes that each case may fail, unless it may fail all.
        self._among = {
            case: {process for broker in case.brokers.among for process in self._processes(broker)}
            for case in self._weights
            if case.brokers.among is not None
        }
        self._groups: dict[Hashable, set[int]] = defaultdict(set)
        if tolerate.groups:
            for number, group in enumerate(topology.groups):
                for failing in (*group.brokers, *map(_Member, group.members)):
                    self._groups[failing].add(number)
        self._stopping = cache(self._count_stopping)
        self.profile = cache(lambda broker, role: self._profile_of(self._servers(broker, role)))

    @property
    def failures(self) -> int:
        """Return the number of tolerated failures."""
        return self._stopping(()) - 1

    def failures_with(self, others: Sequence[FailureCounter]) -> int:
        """Return the number of tolerated failures in a network that has `others` too. They all have the same groups."""
        parts = (self, *others)
        links, hosts = sum(part.link_count for part in parts), sum(part.host_count for part in parts)
        return (
            sum(weight * case.combinations(links, hosts, self._group_count) for case, weight in self._weights.items())
            - 1
        )

    @property
    def stops_brokers(self) -> bool:
        """Return whether any tolerated failure stops a broker."""
        return bool(self._tolerate.brokers or self._groups)

    def stopping(self, brokers: Iterable[int]) -> int:
        """Count the failures that stop all of some brokers."""
        return self._stopping(self._profile_of(brokers))

    def exempting(self, source: int, dest: int) -> int:
        """Count the failures that exempt the route between two brokers."""
        both = self._profile_of([*self._servers(source, "publishers"), *self._servers(dest, "subscribers")])
        return sum(map(self._stopping, self._profiles(source, dest))) - self._stopping(both)

    def exempting_apart(self, source: Profile, dest: Profile) -> int:
        """Like `exempting`, for two ends that share no process, even after takeover."""
        return self._stopping(source) + self._stopping(dest) - self._stopping(source + dest)

    def exempt_routes(self, sources: Sequence[int], dests: Sequence[int]) -> int:
        """Sum `exempting` over all pairs. The time is linear unless many brokers share a takeover target."""
        dest_profiles = Counter(self.profile(dest, "subscribers") for dest in dests)
        total = sum(
            senders * receivers * self.exempting_apart(source, dest)
            for source, senders in Counter(self.profile(broker, "publishers") for broker in sources).items()
            for dest, receivers in dest_profiles.items()
        )
        # That total assumes that no two ends share a process. Correct it for the pairs that do.
        served_by: dict[Hashable, list[int]] = defaultdict(list)
        for position, dest in enumerate(dests):
            for process in self._serving(dest, "subscribers"):
                served_by[process].append(position)
        for source in sources:
            sharing = {at for process in self._serving(source, "publishers") for at in served_by.get(process, ())}
            for dest in map(dests.__getitem__, sharing):
                total += self.exempting(source, dest) - self.exempting_apart(*self._profiles(source, dest))
        return total

    def _profiles(self, source: int, dest: int) -> tuple[Profile, Profile]:
        return self.profile(source, "publishers"), self.profile(dest, "subscribers")

    def _servers(self, broker: int, role: Role) -> tuple[int, ...]:
        return broker, *self._targets(broker, role)

    def _processes(self, broker: int) -> Sequence[Hashable]:
        """Return the processes that must all fail to stop a broker."""
        return [*map(_Member, self._runners[broker])] if broker in self._runners else (self._hosts[broker],)

    def _serving(self, broker: int, role: Role) -> list[Hashable]:
        return [process for server in self._servers(broker, role) for process in self._processes(server)]

    def _profile_of(self, brokers: Iterable[int]) -> Profile:
        by_host: dict[Hashable, set[frozenset[int]]] = defaultdict(set)
        for broker in brokers:
            groups = frozenset(self._groups.get(broker, ()))
            for process in self._processes(broker):
                by_host[process].add(groups.union(self._groups.get(process, ())) if broker in self._runners else groups)
        profile = []
        for process, group_sets in by_host.items():
            may_fail = tuple(case not in self._among or process in self._among[case] for case in self._weights)
            profile.append(_Process(frozenset(group_sets), may_fail))
        return tuple(profile)

    def _count_stopping(self, profile: Profile) -> int:
        """Count the combinations of failures that stop all brokers of a profile."""
        weights = enumerate(self._weights.items())
        return sum(weight * self._count_in_case(profile, case, number) for number, (case, weight) in weights)

    def _count_in_case(self, profile: Profile, case: ToleratedCase, number: int) -> int:
        """Like `_count_stopping`, for the weighted case with a `number`."""
        own_groups = {group for process in profile for groups in process.groups for group in groups}
        hosts = len(self._among[case]) if case in self._among else self.host_count
        count = 0
        for size in range(min(case.groups.most + case.sites.most, len(own_groups)) + 1):
            for failed in filter(case.covers_groups, combinations(own_groups, size)):
                running = [
                    process for process in profile if any(groups.isdisjoint(failed) for groups in process.groups)
                ]
                if not all(process.may_fail[number] for process in running):
                    continue
                choices = subsets(hosts - len(running), case.brokers.most - len(running))
                for limit in (case.groups, case.sites):
                    other_groups = len(limit.pool(self._group_count)) - sum(map(limit.allows, own_groups))
                    choices *= subsets(other_groups, limit.most - sum(map(limit.allows, failed)))
                count += choices
        return count * subsets(self.link_count, case.links.most)

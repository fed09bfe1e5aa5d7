"""Defines a failure and a scenario, and counts the failures that ``tolerate`` covers without listing them.

Brokers, links and colours are indices into the lists of the `Topology`. For example, ``Failure.of(brokers=[2])`` stops
its third broker.

`FailureCounter` also counts the failures that exempt a route. A tolerated failure does so only if it stops the broker
at one end, and every takeover target of that broker. Each member of a cluster counts as one broker.

The number of failures that stop some brokers depends only on their `Profile`, so it is computed once per profile with
binomial coefficients. Inclusion and exclusion then combines the two ends of a route, and the cases of ``tolerate``.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Hashable, Iterable, Mapping, Sequence
from fractions import Fraction
from functools import cache
from itertools import combinations
from types import MappingProxyType
from typing import TYPE_CHECKING, NamedTuple, Protocol, TypeAlias

from momlint.base.decimals import decimal_of
from momlint.base.phrasing import joined, phrase
from momlint.findings.change_records import Overrun
from momlint.model.topology.resolved import Topology
from momlint.model.topology.takeover import Role
from momlint.model.topology.tolerated import Tolerate, ToleratedCase, subsets, weighted_overlaps

if TYPE_CHECKING:
    from momlint.model.topology.resolved import Topic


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


class Uplink(NamedTuple):
    """The link that a broker with several uplinks keeps."""

    broker: int
    link: int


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

"""Judges the requirements of a bridged topology, in normal operation or in one failure scenario.

Take this topology:

    links:
      - {from: shop, to: hub, topics: ["sales/eu/#"]}
      - {from: hub, to: cloud}
    topics:
      "sales/#": {publishers: [shop], subscribers: [hub], never: [cloud]}

`_Check.run` judges its requirement in three steps:

1. A `Follower` splits ``sales/#`` into topic classes: ``sales/eu/#`` and the rest. A graph search finds where each
   class arrives. The first reaches ``hub`` and ``cloud``, and the second stays at ``shop``.
2. `RequiredRoutes` compares those arrivals with the subscribers and the budgets. The second class misses ``hub``.
3. `ForbiddenCopies` compares them with ``never``. The first class reaches ``cloud``.

Steps 2 and 3 add their violations to a `DeliveryVerdict`, and let the solver confirm their results. Other modules turn
that verdict into findings.

A loop that adds a prefix on each pass creates endless names, so the search stops there. *Saturation* then decides the
rest, as it does if there are too many classes. It treats the levels of a topic as a stack, and computes reachability
and hop counts in that pushdown system.

A `Relay` is a bridged topology as a graph of numbered brokers and arcs. The caller has removed whatever has failed.
`TooLarge` means that a limit left a requirement undecided. `ReplayError` means that two computations of one result
differ, which is a bug in momlint.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from typing import NamedTuple

from momlint.analysers.bridged.deliveries.confirming import SolverShare
from momlint.analysers.bridged.deliveries.forbidden_copies import ForbiddenCopies
from momlint.analysers.bridged.deliveries.required_routes import RequiredRoutes
from momlint.analysers.bridged.deliveries.stopped_clients import (
    stopped_clients,
)
from momlint.analysers.bridged.deliveries.violations import DeliveryVerdict, Lost, Trip
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.end_nodes import EndNodes, EndToEnd
from momlint.analysers.bridged.model.form import Relay
from momlint.analysers.bridged.model.moves import NO_MOVES, Moves
from momlint.analysers.bridged.model.requirements import Requirement, requirements_of
from momlint.analysers.bridged.model.time_limits import RequirementLimits
from momlint.analysers.bridged.propagation.topic_blocks import TopicSpread, in_blocks
from momlint.analysers.bridged.search.following import Follower, with_demand
from momlint.analysers.bridged.solver.cross_check import CrossCheck, Engines, Queries
from momlint.base.errors import ReplayError

__all__ = ["DeliveryVerdict", "Lost", "Trip", "check_requirements"]


def check_requirements(
    relay: Relay,
    cross_check: CrossCheck | None = None,
    *,
    moved: Moves = NO_MOVES,
    connected: Callable[[str, int], int] | None = None,
    requirements: Sequence[Requirement] | None = None,
    undecided: list[str] | None = None,
    follower: Follower | None = None,
    into: DeliveryVerdict | None = None,
    with_filters: bool = True,
    limits: RequirementLimits | None = None,
    spread: TopicSpread | None = None,
) -> DeliveryVerdict:
    """Check delivery, the budgets and ``never``. Raises `TooLarge` or `ReplayError`.

    - `cross_check` runs the solver. Without it, the graph search decides alone.
    - `moved` says where the clients of the failed brokers are.
    - `connected` takes a requirement's key in ``topics`` and a subscriber's broker. It returns the publishers that must
      reach that broker, with one bit for each. The routes of the others are exempt. By default, none is.
    - `requirements` defaults to the entries of ``topics``.
    - `undecided` collects the keys of the requirements that are too large, so that the others are still checked.
    - `follower` is an existing one for the same topology and subscribers, which saves indexing the filters again.
    - `into` is an empty verdict to fill, so that the caller keeps the violations found before a time limit.
    - `with_filters` lets the solver also check the link filters that keep a topic from a forbidden broker.
    - `limits` gives each requirement its own time limit. It records the overdue ones, and later calls skip them.
    - `spread` lets workers find the requirements that hold. This process checks the others again, for the examples.
    """
    chosen = requirements_of(relay) if requirements is None else requirements
    chosen = _after_takeover(chosen, moved)
    demanding = chosen
    if requirements is not None and relay.has_demand_links:
        # Such a link forwards only what some subscriber asks for, and that may be one of another requirement.
        demanding = _after_takeover(requirements_of(relay), moved)
    # A client that may connect to any of several brokers must be served at each of them.
    chosen = [requirement.with_picks() for requirement in chosen]

    verdict = into or DeliveryVerdict(relay)
    verdict.relay = with_demand(relay, demanding)
    limits = limits or RequirementLimits()
    judge = _Judge(relay, verdict.relay, chosen, cross_check, connected, limits, with_filters, follower)
    engines = None if cross_check is None else cross_check.engines
    task = partial(_holding_runs, relay, verdict.relay, chosen, engines, connected, limits, with_filters)
    for positions, runs in in_blocks(relay, task, len(chosen), spread):
        position = positions.start
        while position < positions.stop:
            run = runs and runs.get(position)
            if run:
                verdict.routes += run.routes
                verdict.disconnected += run.disconnected
                if cross_check is not None:
                    cross_check.queries.add(run.queries)
                position += run.length
                continue
            try:
                judge.add(chosen[position], verdict)
            except TooLarge:
                if undecided is None:
                    raise
                undecided.append(chosen[position].topic.name)
            position += 1
    return verdict


@dataclass
class _Judge:
    """Checks one of the `requirements` at a time. `demanded` is the topology with their subscribers as demand."""

    relay: Relay
    demanded: Relay
    requirements: Sequence[Requirement]
    cross_check: CrossCheck | None
    connected: Callable[[str, int], int] | None
    limits: RequirementLimits
    with_filters: bool
    follower: Follower | None = None

    def __post_init__(self) -> None:
        # Of many twins, the solver gets only two as publishers. One of them differs from any given subscriber.
        self._share = SolverShare(self.relay, self.cross_check, with_filters=self.with_filters)
        self._searches = self._searches_with(self.follower or Follower(self.demanded, self.requirements))

    def add(self, requirement: Requirement, verdict: DeliveryVerdict) -> None:
        """Add the results for a requirement to a verdict, unless it is overdue. Raises `TooLarge`."""
        key = requirement.topic.name
        if key not in self.limits.overdue and not self.limits.attempt(partial(self._run, requirement, verdict), key):
            # The timeout may have left their caches half filled.
            self._searches = self._searches_with(Follower(self.demanded, self.requirements))

    def _run(self, requirement: Requirement, verdict: DeliveryVerdict) -> bool:
        check = _Check(requirement, verdict, self.cross_check, self._share, self.connected)
        if requirement.has_clients:
            check.run_with_clients(self._searches)
        else:
            check.run(self._searches.follower, self._searches.never_follower)
        return True

    def _searches_with(self, follower: Follower) -> _Searches:
        never_follower = follower
        if self.relay.topology.partial_topics and follower.relay.asks:
            # Links forward on demand, but the subscriptions are not all known. A client of a forbidden broker may
            # ask for any topic. Without any subscription, the search assumes demand everywhere.
            never_follower = Follower(replace(self.relay, wanted=()), self.requirements)
        client_routes = _ClientRoutes(self.demanded, self.requirements, self.cross_check, self.connected)
        return _Searches(follower, never_follower, client_routes)


@dataclass
class _HoldingRun:
    """The number of some consecutive requirements that hold, with their routes and their queries."""

    length: int = 0
    routes: int = 0
    disconnected: int = 0
    queries: Queries = field(default_factory=Queries)


def _holding_runs(
    relay: Relay,
    demanded: Relay,
    requirements: Sequence[Requirement],
    engines: Engines | None,
    connected: Callable[[str, int], int] | None,
    limits: RequirementLimits,
    with_filters: bool,
    positions: range,
) -> dict[int, _HoldingRun]:
    """Check a block of requirements on a worker. Return the runs of those that hold, by their first positions."""
    cross_check = CrossCheck(engines or Engines(), Queries())
    limits = limits.copy()
    judge = _Judge(relay, demanded, requirements, engines and cross_check, connected, limits, with_filters)
    runs: dict[int, _HoldingRun] = {}
    start = positions.start
    for position in positions:
        requirement = requirements[position]
        verdict = DeliveryVerdict(demanded)
        cross_check.queries = Queries()
        # The solver reads a limited number of filters for ``never``, so its share depends on the earlier blocks.
        holds = not (with_filters and requirement.forbids)
        try:
            if holds:
                judge.add(requirement, verdict)
        except (TooLarge, ReplayError):
            holds = False  # The caller gets the same error, and reports it.
        if not holds or verdict.violated or requirement.topic.name in limits.overdue:
            start = position + 1
            continue
        run = runs.setdefault(start, _HoldingRun())
        run.length += 1
        run.routes += verdict.routes
        run.disconnected += verdict.disconnected
        run.queries.add(cross_check.queries)
    return runs


def _after_takeover(requirements: Sequence[Requirement], moved: Moves) -> Sequence[Requirement]:
    """Return the requirements with the clients of each failed broker at its failover target."""
    if not moved:
        return requirements
    return [requirement.moved(moved) for requirement in requirements]


class _Searches(NamedTuple):
    """The searches that all requirements share. The two followers are usually one object."""

    follower: Follower
    never_follower: Follower
    client_routes: _ClientRoutes


class _Check:
    """Adds the results for one requirement to a verdict."""

    def __init__(
        self,
        requirement: Requirement,
        verdict: DeliveryVerdict,
        cross_check: CrossCheck | None,
        share: SolverShare,
        connected: Callable[[str, int], int] | None,
    ) -> None:
        self._requirement = requirement
        self._name = requirement.topic.name
        self._verdict = verdict
        self._cross_check = cross_check
        self._routes = RequiredRoutes(requirement, verdict, cross_check, share, connected)
        self._forbidden = ForbiddenCopies(requirement, verdict, cross_check, share)
        verdict.disconnected += self._routes.exempt

    def run(self, follower: Follower, never_follower: Follower) -> None:
        """Judge the requirement between its brokers. Raises `TooLarge`, but the verdict keeps what was found."""
        requirement = self._requirement
        routes = self._routes
        shares_search = never_follower is follower and bool(requirement.subscribers)

        if requirement.subscribers:
            self._follow_to_subscribers(follower, judges_never=shares_search)
        if routes.needs_saturation:
            self._saturate(routes, follower.relay)
        self._count_routes()

        if requirement.forbids:
            if not shares_search:
                self._follow_to_forbidden(never_follower)
            if self._forbidden.needs_saturation:
                self._saturate(self._forbidden, never_follower.relay)

        if routes.is_unmeasured:
            raise TooLarge  # The search for the slowest or longest path exceeded its limit.
        if routes.needs_saturation and (follower.relay.has_choices or routes.latency_budget is not None):
            # Saturation shows that a path exists. It does not show how long the path takes, or that a broker with a
            # choice between links takes it.
            raise TooLarge

    def _follow_to_subscribers(self, follower: Follower, *, judges_never: bool) -> None:
        """Judge the routes for each topic class. If the classes are too many, leave the rest to saturation."""
        # Saturation raises `TooLarge` for links that forward on demand. With those, a name that keeps growing counts
        # as lost, and too many classes leave the requirement undecided.
        is_final = follower.relay.asks
        try:
            for followed in follower.follow(self._requirement):
                self._routes.judge(followed, is_final=is_final)
                if judges_never:
                    self._forbidden.judge(followed)
        except TooLarge:
            self._routes.needs_saturation = True
            self._forbidden.needs_saturation = judges_never

    def _follow_to_forbidden(self, follower: Follower) -> None:
        """Judge only ``never`` for each topic class."""
        try:
            for followed in follower.follow(self._requirement):
                self._forbidden.judge(followed)
        except TooLarge:
            self._forbidden.needs_saturation = True

    def _saturate(self, part: RequiredRoutes | ForbiddenCopies, relay: Relay) -> None:
        """Decide the rest of one part by saturation, and record that the solver has not confirmed it."""
        part.saturate(relay)
        if self._cross_check is not None:
            self._cross_check.skip(f"the delivery of `{self._name}` through a loop that remaps it")

    def _count_routes(self) -> None:
        self._verdict.routes += self._requirement.routes - self._routes.exempt

    def run_with_clients(self, searches: _Searches) -> None:
        """Like `run`, for a requirement that names applications and not only brokers.

        The search from client to client decides delivery. After a violation, a second search between their brokers
        separates the faults of the network, which all clients of a broker share, from those of a client's own link.
        That second search also decides ``never``.
        """
        routes, between_clients = searches.client_routes.check(self._requirement)
        if not between_clients.violated and not self._requirement.forbids:
            self._count_routes()
            return
        self.run(searches.follower, searches.never_follower)
        if between_clients.undelivered:
            stopped = list(stopped_clients(routes, searches.follower.relay))
            for client in stopped:
                self._verdict.stopped.setdefault(client.key, client)
            if not stopped and self._name not in self._verdict.violated:
                raise ReplayError(f"`{self._name}` misses a client, but no link loses it on replay")


class _ClientRoutes:
    """Checks delivery from client to client. The arguments are those of `check_requirements`.

    Each client becomes an *end node* of the graph. Its link to its broker passes only what it may send or read.
    """

    def __init__(
        self,
        relay: Relay,
        requirements: Sequence[Requirement],
        cross_check: CrossCheck | None,
        connected: Callable[[str, int], int] | None,
    ) -> None:
        self._ends = EndNodes(relay, requirements)
        self._cross_check = cross_check
        self._connected = connected
        self._share = SolverShare(self._ends.relay, cross_check)

    @cached_property
    def _follower(self) -> Follower:
        return Follower(self._ends.relay, [routes.requirement for routes in self._ends.routes.values()])

    def check(self, requirement: Requirement) -> tuple[EndToEnd, DeliveryVerdict]:
        """Return the end nodes of a requirement, and the verdict between them. Raises `TooLarge`."""
        routes = self._ends.routes[requirement.topic.name]
        verdict = DeliveryVerdict(self._ends.relay)
        connected = None if self._connected is None else routes.connected(self._connected)
        check = _Check(routes.requirement, verdict, self._cross_check, self._share, connected)
        check.run(self._follower, self._follower)
        return routes, verdict

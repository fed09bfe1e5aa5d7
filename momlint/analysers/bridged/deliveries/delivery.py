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

`check_requirements` does this for each requirement in turn. For long lists, `batches` shares them among workers.

A loop that adds a prefix on each pass creates endless names, so the search stops there. *Saturation* then decides the
rest, as it does if there are too many classes. It treats the levels of a topic as a stack, and computes reachability
and hop counts in that pushdown system.

The caller has removed whatever has failed from the network.
`TooLarge` means that a limit left a requirement undecided. `ReplayError` means that two computations of one result
differ, which is a bug in momlint.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import NamedTuple, TypeAlias

from momlint.analysers.bridged.deliveries.confirming import SolverShare
from momlint.analysers.bridged.deliveries.forbidden_copies import ForbiddenCopies
from momlint.analysers.bridged.deliveries.required_routes import RequiredRoutes
from momlint.analysers.bridged.deliveries.stopped_clients import (
    stopped_clients,
)
from momlint.analysers.bridged.deliveries.violations import DeliveryVerdict, Lost, Trip
from momlint.analysers.bridged.matching.patterns import TooLarge
from momlint.analysers.bridged.model.end_nodes import EndNodes, EndToEnd
from momlint.analysers.bridged.model.form import BridgedNetwork
from momlint.analysers.bridged.model.moves import NO_MOVES, Moves
from momlint.analysers.bridged.model.requirements import Requirement, requirements_of
from momlint.analysers.bridged.model.time_limits import TIMED_OUT, RequirementLimits
from momlint.analysers.bridged.search.following import Follower, with_demand
from momlint.analysers.bridged.solver.cross_check import CrossCheck
from momlint.base.errors import ReplayError
from momlint.base.progress import counting_in_step

__all__ = ["DeliveryQuery", "DeliveryVerdict", "Judge", "Lost", "Trip", "check_requirements"]

#: Takes the key of a requirement in ``topics`` and the broker of a subscriber. Returns the publishers that must reach
#: that broker, with one bit for each. The routes of the others are exempt.
Connected: TypeAlias = Callable[[str, int], int]


def check_requirements(
    net: BridgedNetwork,
    cross_check: CrossCheck | None = None,
    *,
    requirements: Sequence[Requirement] | None = None,
    moved: Moves = NO_MOVES,
    undecided: list[str] | None = None,
) -> DeliveryVerdict:
    """Check delivery, the budgets and ``never``. Raises `TooLarge` or `ReplayError`.

    `DeliveryQuery.of` and `Judge` describe the arguments.
    """
    query = DeliveryQuery.of(net, requirements, moved)
    return Judge(query, cross_check, undecided=undecided).check_all()


class DeliveryQuery(NamedTuple):
    """The requirements to check in one topology, with their clients at the brokers that serve them."""

    net: BridgedNetwork
    #: The same topology with the subscribers as subscriptions, because some links forward only on demand.
    demanded: BridgedNetwork
    requirements: Sequence[Requirement]
    #: Without it, no route is exempt.
    connected: Connected | None = None
    #: Whether the solver also checks the link filters that keep a topic from a forbidden broker.
    with_filters: bool = True

    @classmethod
    def of(
        cls, net: BridgedNetwork, requirements: Sequence[Requirement] | None, moved: Moves = NO_MOVES
    ) -> DeliveryQuery:
        """Return the query for some requirements, or for all entries of ``topics``.

        `moved` says where the clients of the failed brokers are.
        """
        are_all = requirements is None
        if requirements is None:
            requirements = requirements_of(net)
        served = _after_takeover(requirements, moved)
        demanding = served
        if net.has_demand_links and not are_all:
            # Such a link forwards only what some subscriber asks for, and that may be one of another requirement.
            demanding = _after_takeover(requirements_of(net), moved)
        # A client that may connect to any of several brokers must be served at each of them.
        at_every_pick = [requirement.with_picks() for requirement in served]
        return cls(net, with_demand(net, demanding), at_every_pick)


def _after_takeover(requirements: Sequence[Requirement], moved: Moves) -> Sequence[Requirement]:
    """Return the requirements with the clients of each failed broker at its failover target."""
    if not moved:
        return requirements
    return [requirement.moved(moved) for requirement in requirements]


class Judge:
    """Checks the requirements of a query one at a time. They share the indexes of the filters."""

    def __init__(
        self,
        query: DeliveryQuery,
        cross_check: CrossCheck | None,
        *,
        undecided: list[str] | None = None,
        limits: RequirementLimits | None = None,
        follower: Follower | None = None,
    ) -> None:
        """Prepare the searches.

        - `cross_check` runs the solver. Without it, the graph search decides alone.
        - `undecided` collects the keys of the requirements that are too large. Without it, they raise `TooLarge`.
        - `limits` gives each requirement its own time limit. It records the overdue ones, and later checks skip them.
        - `follower` is an existing one for the same topology and subscribers, which saves indexing the filters again.
        """
        self.query = query
        self.cross_check = cross_check
        self.limits = limits or RequirementLimits()
        self._undecided = undecided
        # Of many twins, the solver gets only two as publishers. One of them differs from any given subscriber.
        self._share = SolverShare(query.net, cross_check, with_filters=query.with_filters)
        self._searches = self._searches_with(follower or Follower(query.demanded, query.requirements))

    def check_all(self) -> DeliveryVerdict:
        """Return the verdict of all requirements."""
        verdict = DeliveryVerdict(self.query.demanded)
        for requirement in counting_in_step("topic", self.query.requirements):
            self.add(requirement, verdict)
        return verdict

    def add(self, requirement: Requirement, verdict: DeliveryVerdict) -> None:
        """Add the results for one requirement to a verdict, unless it is overdue."""
        key = requirement.topic.name
        if key in self.limits.overdue:
            return
        try:
            result = self.limits.attempt(partial(self._run, requirement, verdict), key)
        except TooLarge:
            if self._undecided is None:
                raise
            self._undecided.append(key)
            return
        if result is TIMED_OUT:
            # The timeout may have left the caches of the searches half filled.
            self._searches = self._searches_with(Follower(self.query.demanded, self.query.requirements))

    def _run(self, requirement: Requirement, verdict: DeliveryVerdict) -> None:
        check = _Check(requirement, verdict, self.cross_check, self._share, self.query.connected)
        if requirement.has_clients:
            check.run_with_clients(self._searches)
        else:
            check.run(self._searches.follower, self._searches.never_follower)

    def _searches_with(self, follower: Follower) -> _Searches:
        query = self.query
        never_follower = follower
        if query.net.topology.partial_topics and follower.net.asks:
            # Links forward on demand, but the subscriptions are not all known. A client of a forbidden broker may
            # ask for any topic. Without any subscription, the search assumes demand everywhere.
            never_follower = Follower(replace(query.net, wanted=()), query.requirements)
        return _Searches(follower, never_follower, _ClientRoutes(query, self.cross_check))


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
        connected: Connected | None,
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
            self._saturate(routes, follower.net)
        self._count_routes()

        if requirement.forbids:
            if not shares_search:
                self._follow_to_forbidden(never_follower)
            if self._forbidden.needs_saturation:
                self._saturate(self._forbidden, never_follower.net)

        if routes.is_unmeasured:
            raise TooLarge  # The search for the slowest or longest path exceeded its limit.
        if routes.needs_saturation and (follower.net.has_choices or routes.latency_budget is not None):
            # Saturation shows that a path exists. It does not show how long the path takes, or that a broker with a
            # choice between links takes it.
            raise TooLarge

    def _follow_to_subscribers(self, follower: Follower, *, judges_never: bool) -> None:
        """Judge the routes for each topic class. If the classes are too many, leave the rest to saturation."""
        # Saturation raises `TooLarge` for links that forward on demand. With those, a name that keeps growing counts
        # as lost, and too many classes leave the requirement undecided.
        is_final = follower.net.asks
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

    def _saturate(self, part: RequiredRoutes | ForbiddenCopies, net: BridgedNetwork) -> None:
        """Decide the rest of one part by saturation, and record that the solver has not confirmed it."""
        part.saturate(net)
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
            stopped = list(stopped_clients(routes, searches.follower.net))
            for client in stopped:
                self._verdict.stopped.setdefault(client.key, client)
            if not stopped and self._name not in self._verdict.violated:
                raise ReplayError(f"`{self._name}` misses a client, but no link loses it on replay")


class _ClientRoutes:
    """Checks delivery from client to client.

    Each client becomes an *end node* of the graph. Its link to its broker passes only what it may send or read.
    """

    def __init__(self, query: DeliveryQuery, cross_check: CrossCheck | None) -> None:
        self._ends = EndNodes(query.demanded, query.requirements)
        self._cross_check = cross_check
        self._connected = query.connected
        self._share = SolverShare(self._ends.net, cross_check)

    @cached_property
    def _follower(self) -> Follower:
        return Follower(self._ends.net, [routes.requirement for routes in self._ends.routes.values()])

    def check(self, requirement: Requirement) -> tuple[EndToEnd, DeliveryVerdict]:
        """Return the end nodes of a requirement, and the verdict between them. Raises `TooLarge`."""
        routes = self._ends.routes[requirement.topic.name]
        verdict = DeliveryVerdict(self._ends.net)
        connected = None if self._connected is None else routes.connected(self._connected)
        check = _Check(routes.requirement, verdict, self._cross_check, self._share, connected)
        check.run(self._follower, self._follower)
        return routes, verdict

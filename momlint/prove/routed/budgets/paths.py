"""Collect the longest paths of all budgets, and the witness of their lengths, here or on workers.

A *subscription* is a budget with one broker that may serve its subscribers. `search` takes any run of subscriptions,
and the results of consecutive runs add up to that of the whole.

Find the required routes that deliver on momlint's own next hops, but not on other equally short ones.

A message that follows only shortest working paths always arrives. A tie can therefore lose it only by leading it to a
static route, or into a failure while the routes stay fixed.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, field
from functools import cached_property
from graphlib import CycleError
from typing import TYPE_CHECKING, Literal, NamedTuple, Protocol

import numpy as np

from momlint.base.clock import limited
from momlint.base.phrasing import phrase
from momlint.model.routed.budgets import MEASURES, Budget, BudgetModel, Measure, Server
from momlint.prove.routed.budgets.longest import LongPath, PathSearch, RouteCase, Towards, failed_in, first_colour
from momlint.prove.routed.budgets.trees import BoundRow
from momlint.prove.routed.next_hops.routing import walk

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.budgets import Route
    from momlint.model.routed.form import Overlay
    from momlint.model.routed.questions import Cases


class LengthClaim(NamedTuple):
    """No path that routers may take exceeds the limits of a route, in `normal` operation or after a `failure`."""

    route: Route
    normal: Mapping[Measure, int]
    failure: Mapping[Measure, int]
    cases: Cases


@dataclass(slots=True)
class LengthWitness:
    """The budgets that the bounds on the paths exceed, and the `rows` that a solver has yet to check.

    Workers check their own rows. `refusal` says why the solver refused some, and `undecided` why some stay unchecked.
    """

    exceeded: set[Budget] = field(default_factory=set)
    rows: set[BoundRow] = field(default_factory=set)
    refusal: str | None = None
    undecided: str | None = None
    #: The proofs by cases that the solver has yet to check, and the model that they concern.
    claims: list[LengthClaim] = field(default_factory=list)
    model: BudgetModel | None = None

    def add(self, other: LengthWitness) -> None:
        """Include the witness of other subscriptions."""
        self.exceeded |= other.exceeded
        self.rows |= other.rows
        self.claims += other.claims
        self.model = self.model or other.model
        self.refusal = self.refusal or other.refusal
        self.undecided = self.undecided or other.undecided


class LengthChecker(Protocol):
    """A solver that checks a witness."""

    def check_lengths(self, witness: LengthWitness) -> None:
        """Check the rows of a witness, and replace them with the outcome."""
        ...


@dataclass(slots=True)
class FoundPaths:
    """The path with the least room for each budget that ties can affect, and the highest latency of their paths.

    `unfinished` holds the reason for each topic that was not searched in full, by its index.
    """

    worst: dict[Budget, LongPath] = field(default_factory=dict)
    slowest: int = 0
    witness: LengthWitness = field(default_factory=LengthWitness)
    unfinished: dict[int, str] = field(default_factory=dict)

    def keep(self, budget: Budget, path: LongPath) -> None:
        """Keep a path if it leaves less room than the earlier ones, or the same room in an earlier colour."""
        known = self.worst.get(budget)
        if known is None or (path.limit - path.length, path.colour) < (known.limit - known.length, known.colour):
            self.worst[budget] = path

    def add(self, later: FoundPaths) -> None:
        """Include the result of the following subscriptions."""
        for budget, path in later.worst.items():
            self.keep(budget, path)
        self.slowest = max(self.slowest, later.slowest)
        self.witness.add(later.witness)
        self.unfinished = later.unfinished | self.unfinished


class PathQuery(NamedTuple):
    """A search in some `colours` that may take `seconds`.

    It finds the longest paths of the `tied` measures. With a `solver` to check it, it also builds the witness.
    """

    subscriptions: Sequence[tuple[Budget, Server]]
    colours: NDArray[np.int32]
    tied: Collection[Measure]
    solver: LengthChecker | None
    seconds: float


def search(model: BudgetModel, overlay: Overlay, query: PathQuery) -> FoundPaths:
    """Search the subscriptions of a query in order, until its time is over."""
    found = FoundPaths()
    finished = 0

    def search_all() -> Literal[True]:
        nonlocal finished
        paths = PathSearch(model, overlay, query.colours)
        proportional = [measure for measure in MEASURES if not model.may_tie(measure)]
        bypasses = {measure: paths.bypasses(measure, found.witness.rows) for measure in proportional}
        for budget, subscriber in query.subscriptions:
            needs_only_bound = query.solver is not None and budget.measure not in query.tied
            may_bypass = needs_only_bound and not model.leaves_shortest_paths(subscriber.broker)
            for case in paths.cases(budget, subscriber, bypasses.get(budget.measure) if may_bypass else None):
                start = model.start(budget.measure, case.source)
                if budget.measure in query.tied:
                    _add_longest(found, budget, case, start)
                if query.solver is not None and found.witness.undecided is None:
                    _add_bound(found.witness, budget, case, start)
            finished += 1
        return True

    limited(query.seconds, search_all)
    for budget, _ in query.subscriptions[finished:]:
        found.unfinished[budget.topic] = phrase("time-limit", seconds=query.seconds)
    return found


def _add_longest(found: FoundPaths, budget: Budget, case: RouteCase, start: int) -> None:
    longest = case.branches.longest(budget.measure)
    if longest is None:
        return
    length, colour, arcs = longest
    if budget.measure == "latency":
        found.slowest = max(found.slowest, start + length)
    found.keep(budget, LongPath(start + length, case.limit, colour, case.home, case.source, arcs))


def _add_bound(witness: LengthWitness, budget: Budget, case: RouteCase, start: int) -> None:
    try:
        bound = case.branches.add_bound(budget.measure, witness.rows)
    except CycleError:
        witness.undecided = phrase("search-too-large")
        return
    if bound is None:
        return
    if start + bound > case.limit:
        witness.exceeded.add(budget)
    else:
        witness.rows.add((case.limit, start, bound))


class LongestPaths(Protocol):
    """The longest paths of the budgets of a `model`, if brokers may break ties in any way."""

    model: BudgetModel
    #: Whether the witness covers each route and scenario with a proof by cases.
    is_proved_by_cases: bool

    @property
    def found(self) -> FoundPaths:
        """Return the longest paths. They include one for each budget that only a tie exceeds."""
        ...

    def witness(self, solver: LengthChecker) -> LengthWitness:
        """Return the witness of all budgets."""
        ...


@dataclass
class OverlayPaths:
    """The searches of the budgets over the given `colours` of an overlay.

    Each search may take `seconds`. `solver` is the engine that may ask for the witness later. `on_workers` runs a
    search in parts, or returns None if it is too small.
    """

    model: BudgetModel
    overlay: Overlay
    colours: NDArray[np.int32]
    seconds: float
    solver: LengthChecker | None = None
    on_workers: Callable[[BudgetModel, Overlay, PathQuery], FoundPaths | None] | None = None
    is_proved_by_cases: bool = False

    @cached_property
    def _tied(self) -> list[Measure]:
        measures = {budget.measure for budget in self.model.budgets}
        return [measure for measure in MEASURES if measure in measures and self.model.may_tie(measure)]

    @cached_property
    def _tied_topics(self) -> set[int]:
        return {budget.topic for budget in self.model.budgets if budget.measure in self._tied}

    @cached_property
    def found(self) -> FoundPaths:
        """Return the longest paths. The same pass builds the witness of their topics, which needs the same branches."""
        budgets = {budget for budget in self.model.budgets if budget.topic in self._tied_topics}
        return self._search(budgets, self._tied, self.solver)

    def witness(self, solver: LengthChecker) -> LengthWitness:
        """Return the witness of all budgets."""
        covered = set() if self.solver is None else self._tied_topics
        rest = self._search({budget for budget in self.model.budgets if budget.topic not in covered}, (), solver)
        parts = [rest, self.found] if covered else [rest]
        witness = LengthWitness()
        for part in parts:
            witness.add(part.witness)
            witness.undecided = witness.undecided or next(iter(part.unfinished.values()), None)
        return witness

    def _search(self, budgets: Set[Budget], tied: Collection[Measure], solver: LengthChecker | None) -> FoundPaths:
        subscriptions: list[tuple[Budget, Server]] = []
        for served in self.model.by_destination.values():
            subscriptions += (subscription for subscription in served if subscription[0] in budgets)
        if not subscriptions:
            return FoundPaths()
        query = PathQuery(subscriptions, self.colours, tied, solver, self.seconds)
        found = None if self.on_workers is None else self.on_workers(self.model, self.overlay, query)
        return found or search(self.model, self.overlay, query)


class LosingTie(NamedTuple):
    """A `lost` path of a route in one colour, and momlint's `own` path. `home` holds its ends before failover.

    If the message loops, the last broker of `lost` occurs twice. `detours` lists the brokers on that path whose static
    route leaves the shortest paths. The own path reaches `dest`, unless only loops count.
    """

    colour: int
    home: tuple[int, int]
    dest: int
    lost: tuple[int, ...]
    own: tuple[int, ...]
    detours: tuple[int, ...]

    @property
    def loops(self) -> bool:
        """Return whether the message returns to a broker."""
        return self.lost[-1] in self.lost[:-1]


class TieSearch:
    """The search over the given `colours` of an overlay. With `only_loops`, a dropped message is no loss."""

    def __init__(
        self, model: BudgetModel, overlay: Overlay, colours: NDArray[np.int32], *, only_loops: bool = False
    ) -> None:
        self._model = model
        self._only_loops = only_loops
        self._overlay = overlay
        self._paths = PathSearch(model, overlay, colours)
        #: The brokers whose fixed next hop may fail. One with a single neighbour has no choice and relays nothing.
        self._exposed: set[int] = set()
        if not model.topology.heals and not only_loops:
            may_fail = np.asarray(overlay.failed_link.any(axis=0))[overlay.arc_link]
            may_fail |= np.asarray(overlay.failed_broker.any(axis=0))[overlay.arc_head]
            for broker in overlay.arc_tail[may_fail].tolist():
                if len(model.hops[broker]) > 1 or not model.is_stub[broker]:
                    self._exposed.add(broker)

    def losing_ties(self, sources: NDArray[np.int32], dests: NDArray[np.int32]) -> Iterator[LosingTie]:
        """Yield one example for each pair of brokers that serves one of the given routes and depends on a tie."""
        subscribers_at: dict[int, list[Server]] = defaultdict(list)
        for subscriber in self._model.servers_of(sorted(set(dests.tolist())), "subscribers"):
            subscribers_at[subscriber.broker].append(subscriber)
        for dest, subscribers in subscribers_at.items():
            suspects = self._suspects(dest)
            if not suspects:
                continue
            towards = Towards(self._model, dest)
            for subscriber in subscribers:
                homes = sources[dests == subscriber.home].tolist()
                colours = self._paths.serving(subscriber)
                if len(suspects) <= len(homes):
                    colours = self._losing_colours(towards, suspects, colours)
                if colours:
                    yield from self._ties_towards(towards, homes, subscriber, colours)

    def _suspects(self, dest: int) -> set[int]:
        """Return the brokers that may lose a message after a tie. Each such message passes one of them."""
        model, suspects = self._model, set(self._exposed)
        if dest in model.hub_routed and model.is_edge[dest]:
            hubs = {hub for hub, _ in model.uplinks(dest, "subscribers")}
            for hub in hubs:
                suspects.update(broker for broker in model.static_routes.get(hub, ()) if not model.is_stub[broker])
            return suspects.union(model.edge_rows.get(dest, ()))
        static = model.static_routes.get(dest, {})
        for broker in static:
            senders = {arc.tail for arc in model.arcs_into[broker]} - {dest}
            may_be_chosen = model.withdraws_routes or not senders <= static.keys()
            if may_be_chosen and not model.is_stub[broker]:
                suspects.add(broker)
        return suspects

    def _losing_colours(self, towards: Towards, brokers: Iterable[int], colours: int) -> int:
        """Return those `colours` in which a message from one of some brokers may be lost."""
        losing = 0
        for broker in brokers:
            for part, choices in self._paths.divided(towards, broker, colours & self._paths.working(broker) & ~losing):
                if choices.lost_path(only_loops=self._only_loops) is not None:
                    losing |= part
        return losing

    def _ties_towards(
        self, towards: Towards, homes: Iterable[int], subscriber: Server, colours: int
    ) -> Iterator[LosingTie]:
        for publisher in self._model.servers_of(homes, "publishers"):
            if towards.dest in self._model.hub_routed and self._model.has_uplink_choice(publisher.broker, towards.dest):
                continue  # MOM308 follows the ties behind each uplink.
            for part, choices in self._paths.divided(
                towards, publisher.broker, colours & self._paths.serving(publisher)
            ):
                may_arrive = any(arc.head == towards.dest for arcs in choices.steps.values() for arc in arcs)
                lost = choices.lost_path(only_loops=self._only_loops) if may_arrive or self._only_loops else None
                if lost is None:
                    continue
                colour = first_colour(part)
                own = walk(self._overlay, colour, publisher.broker, towards.dest)
                # Other rules report the path that momlint itself chooses.
                if own.end == "arrived" or (self._only_loops and own.end != "looped"):
                    detours = towards.detours(lost, failed_in(self._overlay, colour))
                    home = publisher.home, subscriber.home
                    yield LosingTie(colour, home, towards.dest, lost, tuple(own.brokers), detours)
                    break

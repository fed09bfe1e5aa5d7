"""Find the longest path of each budget, over all colours and all ways to break ties.

Suppose that a → b → d and a → c → d are the shortest paths of a route. A colour that fails none of their links and
brokers leaves the route with the same two paths, so one search covers all such colours. The other colours are divided
by the first of those elements that they fail, and each part is searched in the same way with that element down.

    Choices      all paths that one message may take, as the arcs out of each broker
    Towards      finds those choices for one destination, while some elements are down
    PathSearch   divides the colours into parts that have the same choices
    Branches     holds the choices of those parts, and their longest path

A *colour* is a failure scenario. An integer named ``colours``, ``part`` or ``mask`` is a set of them, with bit c for
colour c. An integer named ``colour`` is a single one.

The *own* path breaks each tie as the overlay does. An *edge* is a broker without transit, and its *hubs* are its
transit neighbours. A *row* of a table is a static route. A row (a, b, c) of a *witness* claims to the solver that
a ≥ b + c.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cached_property
from graphlib import CycleError
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.model.failures import NOTHING_FAILED, Failure
from momlint.model.routed import blocks
from momlint.model.routed.budgets import Arc, BoundRow, Budget, BudgetModel, Measure, PathTree, Server
from momlint.model.routed.overlay import NO_ROW
from momlint.prove.routed.budgets.reductions import Bypasses

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.overlay import Overlay
    from momlint.model.topology.takeover import Role


class LongPath(NamedTuple):
    """A path of a budgeted route in one colour. `home` holds the route's brokers before failover."""

    length: int
    limit: int
    colour: int
    home: tuple[int, int]
    source: int
    arcs: tuple[Arc, ...]


@dataclass(slots=True)
class Choices:
    """The arcs that a message from one source may take, and the links and brokers on which those depend."""

    source: int
    dest: int
    #: The arcs out of each broker that the message may reach. A broker without any keeps or drops it.
    steps: dict[int, list[Arc]] = field(default_factory=dict)
    links: set[int] = field(default_factory=set)
    brokers: set[int] = field(default_factory=set)
    #: The only path, if the message has no choice and arrives.
    path: tuple[Arc, ...] | None = None
    #: The first next hop of each broker that is down or does not accept the message.
    dropping: dict[int, int] = field(default_factory=dict)

    @classmethod
    def of_arcs(cls, source: int, dest: int, arcs: Collection[Arc]) -> Choices:
        """Return the choices of a message, given the arcs of all its shortest paths."""
        steps: dict[int, list[Arc]] = {source: [], dest: []}
        for arc in arcs:
            steps.setdefault(arc.tail, []).append(arc)
        choices = cls(source, dest, steps, {arc.link for arc in arcs}, {arc.head for arc in arcs})
        if len(arcs) == len(steps) - 1:  # Each broker but the destination has one arc.
            choices.path = choices.own_path()
        return choices

    def own_path(self) -> tuple[Arc, ...]:
        """Follow the first next hop and link at each tie, until the message arrives, stops or returns to a broker."""
        if self.path is not None:
            return self.path
        taken: dict[int, Arc] = {}
        broker = self.source
        while broker not in taken and (arcs := self.steps[broker]):
            arc = min(arcs)
            # The first next hop is one that drops the message.
            if self.dropping.get(broker, arc.head) < arc.head:
                break
            taken[broker], broker = arc, arc.head
        return tuple(taken.values())

    def next_hops(self, broker: int) -> list[int]:
        """Return the brokers that may have the message after one of them. That includes itself if it may keep it."""
        hops = sorted({arc.head for arc in self.steps[broker]})
        return [*hops, broker] if not hops or broker in self.dropping else hops

    def lost_path(self, *, only_loops: bool = False) -> tuple[int, ...] | None:
        """Return the brokers of a path that loops or, unless `only_loops`, ends early. Return None without one."""
        safe = {self.dest}
        path = [] if self.source in safe else [self.source]
        while path:
            broker = path[-1]
            if not only_loops and (broker in self.dropping or not self.steps[broker]):
                return tuple(path)
            onward = next((arc.head for arc in self.steps[broker] if arc.head not in safe), None)
            if onward is None:
                safe.add(path.pop())
            elif onward in path:
                return (*path, onward)
            else:
                path.append(onward)
        return None

    def with_uplinks(self, first: Sequence[Arc], last: Sequence[Arc]) -> Choices:
        """Extend the choices between two hubs by the parallel uplinks at each end. A transit broker has none."""
        source, dest = first[0].tail if first else self.source, last[0].head if last else self.dest
        steps = {**self.steps, dest: []}
        if first:
            steps[source] = list(first)
        if last and self.dest != dest:
            steps[self.dest] = list(last)
        links = self.links.union(arc.link for arc in (*first, *last))
        return Choices(source, dest, steps, links, {*self.brokers, self.source, dest}, dropping=self.dropping)

    def add_bound(self, measure: Measure, rows: set[BoundRow]) -> int | None:
        """Add the steps of the paths to the `rows` of a witness. Return their bound, or None if none arrives.

        Raises `CycleError` if a loop leaves a path without any bound.
        """
        bound = self.remaining(measure)
        for broker, arcs in self.steps.items():
            # A broker without a bound counts as 0, so the solver refuses it if it leads to a broker with one.
            own = bound.get(broker, 0)
            for arc in arcs:
                if arc.head in bound:
                    rows.add((own, arc.length(measure), bound[arc.head]))
        return bound.get(self.source)

    def remaining(self, measure: Measure) -> dict[int, int]:
        """Return the longest way to the destination from each broker that has one.

        Raises `CycleError` if a message can choose between a loop and the destination.
        """
        if self.path is not None:
            longest = {self.dest: 0}
            for arc in reversed(self.path):
                longest[arc.tail] = arc.length(measure) + longest[arc.head]
            return longest
        entering = self._entering()
        # Count each broker's steps from which the destination can be reached.
        open_arcs, waiting = {self.dest: 0}, [self.dest]
        while waiting:
            for arc in entering[waiting.pop()]:
                if arc.tail not in open_arcs:
                    waiting.append(arc.tail)
                open_arcs[arc.tail] = open_arcs.get(arc.tail, 0) + 1
        # Close each broker once all those steps lead to closed brokers.
        longest, closed = {self.dest: 0}, [self.dest]
        while closed:
            for arc in entering[closed.pop()]:
                longest[arc.tail] = max(longest.get(arc.tail, 0), arc.length(measure) + longest[arc.head])
                open_arcs[arc.tail] -= 1
                if not open_arcs[arc.tail]:
                    closed.append(arc.tail)
        if any(open_arcs.values()):
            raise CycleError
        return longest

    def _entering(self) -> dict[int, list[Arc]]:
        """Return the steps into each broker."""
        entering: dict[int, list[Arc]] = {broker: [] for broker in self.steps}
        for arcs in self.steps.values():
            for arc in arcs:
                entering[arc.head].append(arc)
        return entering

    def longest_path(self, measure: Measure) -> tuple[Arc, ...] | None:
        """Return the longest path that arrives, or None if none does."""
        if self.path is not None:
            return self.path
        try:
            longest = self.remaining(measure)
        except CycleError:
            return max(self._simple_paths(), key=lambda path: sum(arc.length(measure) for arc in path), default=None)
        if self.source not in longest:
            return None
        path, broker = [], self.source
        while broker != self.dest:
            arriving = [arc for arc in self.steps[broker] if arc.head in longest]
            path.append(max(arriving, key=lambda arc: arc.length(measure) + longest[arc.head]))
            broker = path[-1].head
        return tuple(path)

    def _simple_paths(self) -> Iterator[tuple[Arc, ...]]:
        """Yield each path that arrives. A static route can lead back, and a message that returns loops for ever."""
        waiting: list[tuple[Arc, ...]] = [(arc,) for arc in self.steps[self.source]]
        while waiting:
            path = waiting.pop()
            if path[-1].head == self.dest:
                yield path
            elif all(arc.tail != path[-1].head for arc in path):
                waiting += ((*path, arc) for arc in self.steps[path[-1].head])


class Branches:
    """The choices of a message in some colours. `parts` pairs each distinct one with the first colour that has it."""

    def __init__(self, parts: list[tuple[int, Choices]]) -> None:
        self.parts = sorted(parts, key=lambda part: part[0])
        self._longest: dict[Measure, tuple[int, int, tuple[Arc, ...]] | None] = {}
        self._bounds: dict[Measure, int | None] = {}

    def longest(self, measure: Measure) -> tuple[int, int, tuple[Arc, ...]] | None:
        """Return the length, the first colour and the arcs of the longest path, or None if no path arrives."""
        if measure not in self._longest:
            paths = []
            for colour, choices in self.parts:
                if (arcs := choices.longest_path(measure)) is not None:
                    paths.append((sum(arc.length(measure) for arc in arcs), colour, arcs))
            self._longest[measure] = max(paths, key=lambda path: path[0], default=None)
        return self._longest[measure]

    def add_bound(self, measure: Measure, rows: set[BoundRow]) -> int | None:
        """Call `Choices.add_bound` for each part, and return the highest bound. Only the first call adds to `rows`."""
        if measure not in self._bounds:
            bounds = [choices.add_bound(measure, rows) for _, choices in self.parts]
            self._bounds[measure] = max((bound for bound in bounds if bound is not None), default=None)
        return self._bounds[measure]


class RouteCase(NamedTuple):
    """A budgeted route from the broker `source`, in the colours that give it one `limit`."""

    limit: int
    home: tuple[int, int]
    source: int
    branches: Branches


class PathSearch:
    """The search over the given `colours` of an overlay."""

    def __init__(self, model: BudgetModel, overlay: Overlay, colours: NDArray[np.int32]) -> None:
        self.model = model
        is_asked = np.zeros(overlay.colours, np.bool_)
        is_asked[colours] = True
        self.colours = _mask(is_asked)
        self._with_failure = _mask(np.logical_or(overlay.failed_link.any(axis=1), overlay.failed_broker.any(axis=1)))
        #: The colours in which each link and each broker fails. One that never fails has no entry.
        self._failing_link = _masks(overlay.failed_link)
        self._failing_broker = _masks(overlay.failed_broker)
        self._towards: Towards | None = None
        #: The branches towards that destination, by source and colours. Topics share routes.
        self._known: dict[tuple[int, int], Branches] = {}

    def bypasses(self, measure: Measure, rows: set[BoundRow]) -> Bypasses:
        """Return the bypasses of a measure that is proportional to the cost. They add their witness to `rows`."""
        return Bypasses(self.model, measure, self._failing_link, self._failing_broker, rows)

    def cases(self, budget: Budget, subscriber: Server, bypasses: Bypasses | None = None) -> Iterator[RouteCase]:
        """Yield cases that cover a budget's routes to a subscriber in every colour. Ask in the order of the brokers.

        The cases omit the colours in which `bypasses` witness the budget.
        """
        if self._towards is None or self._towards.dest != subscriber.broker:
            self._known, self._towards = {}, Towards(self.model, subscriber.broker)
        for publisher in self.model.servers(budget, "publishers"):
            yield from self._cases_of_route(self._towards, budget, publisher, subscriber, bypasses)

    def _cases_of_route(
        self, towards: Towards, budget: Budget, publisher: Server, subscriber: Server, bypasses: Bypasses | None
    ) -> Iterator[RouteCase]:
        colours = self.serving(publisher) & self.serving(subscriber)
        source = publisher.broker
        path = () if bypasses is None else towards.shortest_choices(source, NOTHING_FAILED).own_path()
        for has_failure, limit in ((False, budget.normal), (True, budget.failure)):
            part = colours & (self._with_failure if has_failure else ~self._with_failure)
            if limit is not None and bypasses is not None:
                part = bypasses.unproved(path, limit, part)
            if limit is not None and part:
                key = source, part
                if key not in self._known:
                    parts = self._branches(towards, source, part, has_failure=has_failure)
                    self._known[key] = Branches([(first_colour(alike), choices) for alike, choices in parts])
                yield RouteCase(limit, (publisher.home, subscriber.home), source, self._known[key])

    def working(self, broker: int) -> int:
        """Return the colours in which a broker is up."""
        return self.colours & ~self._failing_broker.get(broker, 0)

    def using(self, arc: Arc) -> int:
        """Return the colours in which an arc works."""
        return self.working(arc.tail) & self.working(arc.head) & ~self._failing_link.get(arc.link, 0)

    def serving(self, server: Server) -> int:
        """Return the colours in which a broker serves the clients of its `home`."""
        colours = self.working(server.broker)
        for preferred in server.after:
            colours &= self._failing_broker.get(preferred, 0)
        return colours

    def divided(self, towards: Towards, source: int, colours: int) -> Iterator[tuple[int, Choices]]:
        """Divide some colours into parts in which a message has the same choices. Normal operation comes first."""
        for has_failure, part in ((False, colours & ~self._with_failure), (True, colours & self._with_failure)):
            if part:
                yield from self._branches(towards, source, part, has_failure=has_failure)

    def _branches(
        self, towards: Towards, source: int, colours: int, *, has_failure: bool
    ) -> Iterator[tuple[int, Choices]]:
        """Like `divided`, for colours that all have a failure or all have none."""
        if self.model.has_recovery:
            while colours:
                colour = first_colour(colours)
                choices = towards.by_recovery_tables(source, colour)
                deciding = [self._failing_link.get(link, 0) for link in choices.links]
                for broker in choices.brokers:
                    deciding += (self._failing_broker.get(broker, 0), *towards.changed_hops(broker).values())
                # Keep the colours that agree with this one about every failure and next hop on the way.
                alike = colours
                for mask in deciding:
                    alike &= mask if mask >> colour & 1 else ~mask
                yield alike, choices
                colours &= ~alike
            return
        # Each item holds some colours, and elements that have failed in all of them. The colours that fail a further
        # element on the way get an item of their own. The rest share these choices.
        waiting = [(NOTHING_FAILED, colours)]
        while waiting:
            failed, colours = waiting.pop()
            choices = towards.choices(source, failed, has_failure=has_failure)
            for link in choices.links - failed.links:
                if part := colours & self._failing_link.get(link, 0):
                    waiting.append((failed._replace(links=failed.links | {link}), part))
                    colours &= ~part
            for broker in choices.brokers - failed.brokers:
                if part := colours & self._failing_broker.get(broker, 0):
                    waiting.append((failed._replace(brokers=failed.brokers | {broker}), part))
                    colours &= ~part
            if colours:
                yield colours, choices


class Towards:
    """The choices of the messages for one destination. With `edge`, they are for that client of the hub `dest`."""

    def __init__(self, model: BudgetModel, dest: int, edge: int | None = None) -> None:
        self._model = model
        self.dest = dest
        self._edge = edge
        self._takes_shortest_paths = not model.leaves_shortest_paths(dest) and edge is None
        self._over_hub: dict[int, Towards] = {}
        self._first_arcs: dict[tuple[int, Failure], list[Arc]] = {}
        self._changed_hops: dict[int, dict[int, int]] = {}

    @cached_property
    def _tree(self) -> PathTree:
        return PathTree(self._model, self.dest, is_outward=False)

    def choices(self, source: int, failed: Failure, *, has_failure: bool) -> Choices:
        """Follow every choice of a message while `failed` is down. With `has_failure`, other elements may be too."""
        if self._takes_shortest_paths:
            return self.shortest_choices(source, failed)
        model = self._model
        if model.follows_hubs(source, self.dest):
            return self._over_cheapest_uplinks(source, failed, has_failure=has_failure)
        # With `replaces_tables`, configured routes apply only while nothing has failed, and computed ones after that.
        # Brokers that do not heal compute their paths as if nothing had failed.
        uses_tables = not (model.replaces_tables and has_failure)
        computes = model.computes_routes and (has_failure or not model.replaces_tables)
        known_failed = failed if model.topology.heals else NOTHING_FAILED
        choices = Choices(source, self.dest, {self.dest: []})

        def static_hop(broker: int) -> int | None:
            row, tried_hops = self._static_route(broker, failed)
            for next_hop in tried_hops:
                # A route depends on its next hop, even if no link leads there.
                choices.brokers.add(next_hop)
                choices.links.update(arc.link for arc in model.hops[broker].get(next_hop, ()))
            return None if row == NO_ROW else tried_hops[-1]

        if self._edge is not None and uses_tables and static_hop(self.dest) is not None:
            # The hub passes the message on instead of delivering it, so it never arrives.
            choices.dest, choices.steps = self._edge, {self._edge: []}
        computing, waiting = [], [source]
        while waiting:
            broker = waiting.pop()
            if broker in choices.steps:
                continue
            static = static_hop(broker) if uses_tables else None
            next_hops = [] if static is None else [static]
            if computes and not next_hops:
                next_hops = list(dict.fromkeys(arc.head for arc in self._shortest_arcs(broker, known_failed)))
                computing.append(broker)
            choices.steps[broker] = self._taken(broker, next_hops, failed)
            if refused := set(next_hops).difference(arc.head for arc in choices.steps[broker]):
                choices.dropping[broker] = min(refused)
            waiting += (arc.head for arc in choices.steps[broker])
        supporting = [arc for arcs in choices.steps.values() for arc in arcs]
        if self._edge is not None or self.dest in model.static_routes:
            # The shortest paths decide a next hop, even where a static route then leaves them.
            supporting += self._all_shortest_arcs(computing, known_failed)
        choices.links.update(arc.link for arc in supporting)
        choices.brokers.update(arc.head for arc in supporting)
        return choices

    def static_row(self, broker: int, failed: Failure) -> int:
        """Return the static route that is in force at a broker, or `NO_ROW`."""
        return self._static_route(broker, failed)[0]

    def _static_route(self, broker: int, failed: Failure) -> tuple[int, list[int]]:
        """Return `static_row`, and the next hops of the routes that the broker tries up to that one."""
        model = self._model
        tried_hops: list[int] = []
        if model.replaces_tables and any(failed):
            return NO_ROW, tried_hops
        own_rows = () if self._edge is None else model.edge_rows[self._edge].get(broker, ())
        for row in (*own_rows, *model.static_rows(broker, self.dest)):
            next_hop = model.topology.table_rows[row].via
            parallel = model.hops[broker].get(next_hop, ())
            if next_hop == self._edge and broker == self.dest:
                break  # The hub delivers the message anyway.
            tried_hops.append(next_hop)
            # An uplink that the edge does not use is down.
            has_lost_links = bool(parallel) and all(arc.link in failed.links for arc in parallel)
            is_unused_uplink = bool(parallel) and next_hop == self._edge and row in own_rows
            if not (model.withdraws_routes and (has_lost_links or is_unused_uplink or next_hop in failed.brokers)):
                return row, tried_hops
        return NO_ROW, tried_hops

    def followed_row(self, broker: int, failed: Failure) -> int:
        """Like `static_row`, but a message for an edge follows the routes for the hub of its cheapest uplink."""
        if not self._model.follows_hubs(broker, self.dest):
            return self.static_row(broker, failed)
        hub, _ = self._attachment(self.dest, "subscribers", failed)
        if hub is None or self._model.is_edge[broker]:
            return NO_ROW
        return self._towards_hub(hub).static_row(broker, failed)

    def _static_hop(self, broker: int, failed: Failure) -> int | None:
        row = self.static_row(broker, failed)
        return None if row == NO_ROW else self._model.topology.table_rows[row].via

    def _over_cheapest_uplinks(self, source: int, failed: Failure, *, has_failure: bool) -> Choices:
        """Follow a message if each edge uses the hub of its cheapest working uplink, as in the overlay."""
        model, dest = self._model, self.dest
        direct = model.hops[source].get(dest, []) if model.is_edge[source] and model.is_edge[dest] else []
        start, first = self._attachment(source, "publishers", failed)
        end, last = self._attachment(dest, "subscribers", failed)
        if arcs := _cheapest(direct, failed):
            return Choices.of_arcs(source, dest, arcs)
        if start is None or end is None:
            return Choices(source, dest, {source: [], dest: []})
        return self._towards_hub(end).choices(start, failed, has_failure=has_failure).with_uplinks(first, last)

    def _attachment(self, broker: int, role: Role, failed: Failure) -> tuple[int | None, list[Arc]]:
        """Return the transit broker at one end of a route, if any, and the uplinks that join it to the end."""
        if not self._model.is_edge[broker]:
            return broker, []
        working = [(hub, arc) for hub, arc in self._model.uplinks(broker, role) if not failed.stops(arc)]
        if not working:
            return None, []
        used = working[0][0]
        return used, _cheapest([arc for hub, arc in working if hub == used], failed)

    def _towards_hub(self, hub: int) -> Towards:
        if hub == self.dest:
            return self
        if hub not in self._over_hub:
            self._over_hub[hub] = Towards(self._model, hub, self.dest if self.dest in self._model.edge_rows else None)
        return self._over_hub[hub]

    def shortest_choices(self, source: int, failed: Failure) -> Choices:
        """Like `choices`, but faster, if the message always takes a shortest working path."""
        steps: dict[int, list[Arc]] = {self.dest: []}
        arcs: list[Arc] = []
        waiting = [source]
        while waiting:
            broker = waiting.pop()
            if broker not in steps:
                steps[broker] = self._shortest_arcs(broker, failed)
                for arc in steps[broker]:
                    arcs.append(arc)
                    waiting.append(arc.head)
        path = tuple(arcs) if len(arcs) == len(steps) - 1 else None
        return Choices(source, self.dest, steps, {arc.link for arc in arcs}, {arc.head for arc in arcs}, path)

    @property
    def column(self) -> int:
        """Return the broker whose entries in the overlay the messages follow."""
        return self.dest if self._edge is None else self._edge

    def by_recovery_tables(self, source: int, colour: int, failed: Failure | None = None) -> Choices:
        """Follow a message through the recovery tables of a colour. `failed` replaces the failures of that colour."""
        overlay = self._model.overlay
        failed = failed_in(overlay, colour) if failed is None else failed
        choices = Choices(source, self.dest, {self.dest: []})
        broker = source
        while broker not in choices.steps:
            changes = (hop for hop, colours in self.changed_hops(broker).items() if colours >> colour & 1)
            next_hop = next(changes, int(overlay.base[self.column, broker]))
            parallel = self._model.hops[broker].get(next_hop, ())
            choices.links.update(arc.link for arc in parallel)
            choices.brokers.update((broker, *(arc.head for arc in parallel)))
            choices.steps[broker] = self._taken(broker, [next_hop], failed)
            if choices.steps[broker]:
                broker = next_hop
        return choices

    @cached_property
    def changing_colours(self) -> frozenset[int]:
        """Return the colours in which the recovery table of a transit broker overrides the base."""
        colours, locations, _ = self._deltas
        return frozenset(colours[~np.array(self._model.is_edge)[locations]].tolist())

    def changed_hops(self, broker: int) -> dict[int, int]:
        """Return the colours in which the recovery table of a broker overrides the base, by their next hop."""
        if broker not in self._changed_hops:
            colours, locations, hops = self._deltas
            is_own = locations == broker
            changes = self._changed_hops[broker] = {}
            for colour, hop in zip(colours[is_own].tolist(), hops[is_own].tolist(), strict=True):
                changes[hop] = changes.get(hop, 0) | 1 << colour
        return self._changed_hops[broker]

    @cached_property
    def _deltas(self) -> tuple[NDArray[np.int64], NDArray[np.int64], NDArray[np.int32]]:
        """Return the colour, the broker and the next hop of each delta for the destination."""
        part = blocks.towards(self._model.overlay, blocks.DestinationBlock(self.column, self.column + 1))
        return part.keys.colour_of(part.delta_key), part.keys.loc_of(part.delta_key), part.delta_next

    def detours(self, path: Sequence[int], failed: Failure) -> tuple[int, ...]:
        """Return the brokers of a path whose static route applies and starts no shortest path."""
        model = self._model
        if self.dest in model.hub_routed and model.is_edge[self.dest]:
            hub, _ = self._attachment(self.dest, "subscribers", failed)
            return () if hub is None else self._towards_hub(hub).detours(path, failed)
        known_failed = failed if model.topology.heals else NOTHING_FAILED
        brokers = []
        for broker in path:
            static = None if model.follows_hubs(broker, self.dest) else self._static_hop(broker, failed)
            if static is not None and all(arc.head != static for arc in self._shortest_arcs(broker, known_failed)):
                brokers.append(broker)
        return tuple(brokers)

    def _taken(self, broker: int, next_hops: Sequence[int], failed: Failure) -> list[Arc]:
        """Return the cheapest working arcs to each next hop that accepts the message."""
        taken: list[Arc] = []
        for next_hop in next_hops:
            if next_hop == self.dest or not self._model.is_stub[next_hop]:
                taken += _cheapest(self._model.hops[broker].get(next_hop, ()), failed)
        return taken

    def _shortest_arcs(self, broker: int, failed: Failure) -> list[Arc]:
        """Return the first arc of each shortest path from a broker."""
        arcs = self._first_arcs.get((broker, failed))
        if arcs is None:
            arcs = self._first_arcs[broker, failed] = self._find_shortest_arcs(broker, failed)
        return arcs

    def _find_shortest_arcs(self, broker: int, failed: Failure) -> list[Arc]:
        hops = self._model.hops[broker]
        if broker == self.dest or not self._model.is_stub[broker]:
            reach = self._tree.reach(broker, failed)
            # The order of the neighbours in the file decides which of two equally long paths a finding shows.
            return [] if reach is None else sorted(reach[1], key=lambda arc: (hops[arc.head][0].link, arc.link))
        # The tree holds no stub, so compare the paths through each neighbour.
        costs: dict[Arc, int] = {}
        for next_hop, parallel in hops.items():
            if (reach := self._tree.reach(next_hop, failed)) is not None:
                costs.update((arc, arc.cost + reach[0]) for arc in parallel if not failed.stops(arc))
        least = min(costs.values(), default=0)
        return [arc for arc, cost in costs.items() if cost == least]

    def _all_shortest_arcs(self, sources: Sequence[int], failed: Failure) -> list[Arc]:
        arcs: list[Arc] = []
        visited, waiting = {self.dest}, list(sources)
        while waiting:
            broker = waiting.pop()
            if broker not in visited:
                visited.add(broker)
                onward = self._shortest_arcs(broker, failed)
                arcs += onward
                waiting += (arc.head for arc in onward)
        return arcs


def _cheapest(parallel: Sequence[Arc], failed: Failure) -> list[Arc]:
    """Return the cheapest of some parallel arcs that work."""
    working = [arc for arc in parallel if not failed.stops(arc)]
    least = min((arc.cost for arc in working), default=0)
    return [arc for arc in working if arc.cost == least]


def failed_in(overlay: Overlay, colour: int) -> Failure:
    """Return the links and brokers that are down in a colour."""
    links, brokers = np.flatnonzero(overlay.failed_link[colour]), np.flatnonzero(overlay.failed_broker[colour])
    return Failure(frozenset(links.tolist()), frozenset(brokers.tolist()))


def _mask(is_member: NDArray[np.bool_]) -> int:
    return int.from_bytes(np.packbits(is_member, bitorder="little").tobytes(), "little")


def _masks(failed: NDArray[np.bool_]) -> dict[int, int]:
    """Return the colours in which each element fails, given bool[colour, element]."""
    return {element: _mask(failed[:, element]) for element in np.flatnonzero(failed.any(axis=0)).tolist()}


def first_colour(colours: int) -> int:
    """Return the lowest member of a set of colours."""
    return (colours & -colours).bit_length() - 1


def members_of(colours: int) -> list[int]:
    """Return the members of a set of colours, ascending."""
    return [colour for colour, bit in enumerate(reversed(f"{colours:b}")) if bit == "1"]

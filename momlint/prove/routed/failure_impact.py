"""Determines what a failure does to the required routes: which it disconnects, exempts, or breaks after failover.

In the line a – b – c, the failure of b disconnects the route a → c, and exempts the route a → b.

`FailureImpact` finds the disconnected pairs, and verifies them before they are reported. MOM501, MOM502 and the
``survives`` rule use it as ``context.cutting``. A failure is a sequence of elements. A bool[P] mask has one value for
each required pair. Only `lacking_path` and `beyond_uplinks` include pairs with an end in ``failures.unprotected``.

`RoutedExemptions` counts and names the exempt routes. A route is *exempt* if one of its ends has failed without a live
failover target, or if no path joins its ends. `undelivered_after_failover` finds the routes that lose delivery once
their clients have moved.

An *element* is a link, a broker or a group, as `Elements` numbers them. A *colour* is a failure scenario. A *home* is
the broker that clients use in normal operation. A *service level* is the topics that have the same ``tolerate``.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property, partial
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from momlint.base.errors import ReplayError
from momlint.base.phrasing import joined, phrase
from momlint.base.search import reachable
from momlint.findings import Affected, Place, Witness
from momlint.findings.verdict import ExemptionReason, ExemptRoute
from momlint.model.failures import FailureCounter, Profile
from momlint.model.routed.arcs import Elements, connected_pairs, cut_alone, cut_pairs
from momlint.model.routed.arrays import among, distinct
from momlint.model.routed.queries import Cut, CutClaim, RoutingQuery, Survey
from momlint.model.routed.required_routes import UnprotectedEnds, pairs_at, placed_ends, unprotected_cuts
from momlint.model.routed.tables import NEVER
from momlint.model.topology.takeover import ROLES, Role, server_of, targets_of
from momlint.model.topology.tolerated import FailureLimit, Tolerate, ToleratedCase
from momlint.prove.routed.graph.cuts import AdjacencyLists, pairs_by_only_link, with_dead_ends_as_leaves
from momlint.prove.routed.graph.latency import failed_ends
from momlint.prove.routed.next_hops.routing import measure

if TYPE_CHECKING:
    from numpy.typing import NDArray

    from momlint.model.routed.overlay import Overlay
    from momlint.prove.routed.deliveries import EngineResults


#: With partial next hops, only this many lost messages are replayed, because each destination needs a search.
_MAX_REPLAYED = 64

#: A batch caches one mask over the required pairs for each element. It has at least so many elements and values.
_TOGETHER, _CACHED_PAIRS = 64, 1 << 24
#: From this many transit brokers, and so many for each route, a proof by cases is faster than the test of each element.
CASES_FROM, _BROKERS_PER_ROUTE = 1_000, 4


class FailureImpact:
    """Computes and caches the pairs that each failed link, broker or group disconnects.

    For a service level, `whole` may be the impact on the pairs of all levels, with the same unprotected brokers.
    """

    def __init__(self, context: EngineResults, whole: FailureImpact | None = None) -> None:
        self.context = context
        self._whole = whole
        self.elements = Elements.of(context.topology)
        self._alone: dict[int, NDArray[np.bool_]] = {}

    @property
    def input_complete(self) -> bool:
        """Return whether links, brokers and topics are known. An unreadable link might provide a redundant path."""
        context = self.context
        return context.is_whole("brokers", "links") and (bool(context.topology.topics) or context.is_whole("topics"))

    @cached_property
    def survey(self) -> Survey:
        """Return the single points of failure; empty if the query is undecided."""
        asked: Sequence[int] = range(len(self.elements))
        # Only a single point of failure of all levels together can be one of this level.
        if self._whole is not None:
            asked = self._whole.cutting_any(self.context.needs.pairs)
            if not asked:
                return ()
        overlay = with_dead_ends_as_leaves(self.context.overlay)
        if not self.protected.all():
            sources, dests = overlay.pair_source[self.protected], overlay.pair_dest[self.protected]
            overlay = replace(overlay, pair_source=sources, pair_dest=dests)
        subject = phrase("which-failures-disconnect")
        if self._survives_each_element(overlay, subject):
            return ()
        return self.context.ask.survey(overlay, self.elements, asked, subject)

    def _survives_each_element(self, overlay: Overlay, subject: str) -> bool:
        """Return whether a proof by cases shows that a large network with few routes has no single point of failure."""
        ask, routes = self.context.ask, overlay.pair_source.size
        relays = overlay.n if overlay.transit is None else int(np.count_nonzero(overlay.transit))
        if ask.engine == "smt" or not routes or relays < CASES_FROM or relays < _BROKERS_PER_ROUTE * routes:
            return False
        from momlint.prove.routed.cases import CutQuery

        limits = ({f"{kind}s": FailureLimit(kind, 1)} for kind in ("link", "broker", "group"))
        any_one = Tolerate(1, 1, 1, alternatives=tuple(ToleratedCase(**limit) for limit in limits))
        finder = ask.cut_finder(CutQuery(overlay, self.elements, any_one, takeover={}))
        if finder.has_cut(np.ones(routes, np.bool_)):
            return False
        topology = replace(self.context.topology, tolerate=any_one)
        ask.confirm_cases(CutClaim(topology, "nobody", overlay.pair_source, overlay.pair_dest, finder.proof), subject)
        return True

    @cached_property
    def cutting(self) -> dict[int, Cut]:
        """Return the single points of failure, keyed by element."""
        return {cut.element: cut for cut in self.survey}

    def cutting_any(self, pairs: NDArray[np.int64]) -> list[int]:
        """Return the single points of failure of some required pairs, given as sorted keys."""
        overlay = self.context.overlay
        positions = np.flatnonzero(among(overlay.keys.pair(overlay.pair_source, overlay.pair_dest), pairs))
        return [element for element in self.cutting if self.pairs((element,))[positions].any()]

    # -- names and source locations ----------------------------------------------------------------------------------

    def name(self, element: int) -> str:
        """Return the link's, broker's or group's id."""
        topology, index = self.context.topology, self.elements.index(element)
        match self.elements.kind(element):
            case "link":
                return topology.links[index].id
            case "broker":
                return topology.brokers[index].id
            case "group":
                return topology.groups[index].name

    def noun(self, element: int) -> str:
        """Return what messages call an element: link, broker, group or site."""
        kind = self.elements.kind(element)
        return self.context.topology.groups[self.elements.index(element)].noun if kind == "group" else kind

    def words(self, elements: Sequence[int]) -> str:
        """Describe links, brokers and groups for a message, such as ``link `1--2` and broker `4```."""
        parts = [f"{self.noun(element)} `{self.name(element)}`" for element in elements]
        return joined(parts)

    def place(self, element: int) -> Place:
        """Return the source location of a link, broker or group."""
        topology, index = self.context.topology, self.elements.index(element)
        match self.elements.kind(element):
            case "link":
                return topology.links[index].place
            case "broker":
                return self.context.broker_place(index)
            case "group":
                return topology.groups[index].place.key

    # -- pairs --------------------------------------------------------------------------------------------------

    @cached_property
    def connected(self) -> NDArray[np.bool_]:
        """Return a mask (bool[P]) of the required broker pairs that are connected in normal operation."""
        return connected_pairs(self.context.overlay)

    @cached_property
    def protected(self) -> NDArray[np.bool_]:
        """Return a mask (bool[P]) of the required broker pairs that have no unprotected end."""
        return ~pairs_at(self.context.overlay, self.context.topology.unprotected)

    def lacking_path(self, failed: Sequence[int]) -> NDArray[np.bool_]:
        """Mark the required broker pairs that a failure disconnects, including the exempt ones (bool[P])."""
        return cut_pairs(self.context.overlay, self.elements, failed, self.connected)

    def beyond_uplinks(self, failed: Sequence[int]) -> NDArray[np.bool_]:
        """Mark the pairs with an unprotected end that a failure disconnects, and that are not exempt (bool[P])."""
        overlay = self.context.overlay
        ends = UnprotectedEnds.of(overlay, self.context.topology.unprotected)
        return self.lacking_path(failed) & ~self.protected & ~ends.exempt_pairs(overlay, self.elements, failed)

    def exempts_every_route(self) -> bool:
        """Return whether each tolerated failure stops an end of every route, or cuts an unprotected end off.

        Further failures restore no route, so the single ones decide.
        """
        topology, overlay = self.context.topology, self.context.overlay
        if topology.tolerate is None or not self.connected.all():
            return False
        ends = UnprotectedEnds.of(overlay, topology.unprotected)
        has_failures = False
        for element in range(len(self.elements)):
            links, brokers = self.elements.kills([element])
            if not (links or brokers) or not self.elements.promises(topology.tolerate, links, brokers):
                continue
            # The clients of this broker may move, so its failure may leave a route in force.
            if not brokers.isdisjoint(topology.takeover):
                return False
            is_cut_off = self.lacking_path([element]) & ends.exempt_pairs(overlay, self.elements, [element])
            if not (is_cut_off | pairs_at(overlay, brokers)).all():
                return False
            has_failures = True
        return has_failures

    def isolated_ends(self, failed: Sequence[int], witness: Witness) -> list[str]:
        """Name the ends of a disconnected pair that a failure leaves without a link in the needed direction."""
        links, brokers = self.elements.kills(failed)
        isolated = []
        for name, arcs in ((witness.source, self._graph.out), (witness.destination, self._graph.into)):
            if name and all(link in links or other in brokers for other, link in arcs[self._numbers[name]]):
                isolated.append(name)
        return isolated

    @cached_property
    def _numbers(self) -> dict[str, int]:
        return {self.context.name(broker): broker for broker in range(self.context.overlay.n)}

    def pairs(self, failed: Sequence[int]) -> NDArray[np.bool_]:
        """Mark the required broker pairs that a failure disconnects (bool[P]), without using the engines."""
        # Only the single points of failure have shortcuts: the only link of a broker, and a cached batch.
        if len(failed) != 1 or failed[0] not in self.cutting:
            return self.lacking_path(failed) & self.protected
        if failed[0] in self._by_only_link:
            is_cut = np.zeros_like(self.connected)
            is_cut[self._by_only_link[failed[0]]] = True
            return is_cut
        if failed[0] not in self._alone:
            # Checks request elements in ascending order, and a batch costs little more than one search, so prefetch.
            overlay = self.context.overlay
            size = max(_TOGETHER, _CACHED_PAIRS // len(overlay.pair_source))
            batch = [element for element in self.cutting if element >= failed[0] and element not in self._by_only_link]
            del batch[size:]
            cuts = cut_alone(overlay, self.elements, batch, self.connected & self.protected)
            self._alone = dict(zip(batch, cuts, strict=True))
        return self._alone[failed[0]]

    @cached_property
    def _by_only_link(self) -> dict[int, NDArray[np.intp]]:
        return pairs_by_only_link(self.context.overlay, self.connected & self.protected)

    def beyond_members(self, group: int, members_count: Iterable[int]) -> NDArray[np.bool_]:
        """Mark the broker pairs that a shared-risk group disconnects but no single member does.

        `members_count` selects the members to compare with.
        """
        links, brokers = self.elements.groups[self.elements.index(group)]
        members = {*links, *(self.elements.links + broker for broker in brokers)}
        cut = self.pairs((group,))
        for member in sorted(members.intersection(members_count)):
            if member in self.cutting:
                cut = cut & ~self.pairs((member,))  # not in place: `pairs` caches the array
        return cut

    def shown(self, failed: Sequence[int], cut: NDArray[np.bool_]) -> tuple[Witness, Affected]:
        """Return an example of the disconnected pairs and the affected topics. Raise `ReplayError` if none exists."""
        return self._shown(failed, np.flatnonzero(cut))

    def _shown(self, failed: Sequence[int], positions: NDArray[np.intp]) -> tuple[Witness, Affected]:
        if not positions.size:
            raise ReplayError(phrase("failure-not-replayed", failed=self.words(failed)))
        overlay, context = self.context.overlay, self.context
        pairs = overlay.keys.pair(overlay.pair_source[positions], overlay.pair_dest[positions])
        source, dest = overlay.keys.split_pair(int(pairs[0]))
        return self._witness(failed, source, dest), context.of_pairs(pairs)

    def shown_alone(self, cut: Cut) -> tuple[Witness, Affected]:
        """Return an example and the affected topics for a single point of failure.

        Raise `ReplayError` if an independent search contradicts the engine's result.
        """
        failed = (cut.element,)
        if self.context.topology.topics:
            positions = self._by_only_link.get(cut.element)
            if positions is None:
                positions = np.flatnonzero(self.pairs(failed))
            witness, affected = self._shown(failed, positions)
            if affected.pairs != cut.pairs or witness != self._witness(failed, cut.source, cut.dest):
                raise ReplayError(f"{self.words(failed)} cuts {affected.pairs} pairs, and not {cut.pairs}")
            return witness, affected
        # Without topics, all pairs are required. There may be a million, so verify only the witness.
        if self._is_joined(cut):
            raise ReplayError(phrase("path-remains", failed=self.words(failed)))
        return self._witness(failed, cut.source, cut.dest), Affected((), cut.pairs)

    def _witness(self, failed: Sequence[int], source: int, dest: int) -> Witness:
        name = self.context.name
        return Witness(source=name(source), destination=name(dest), cut=tuple(self.name(element) for element in failed))

    @cached_property
    def _graph(self) -> AdjacencyLists:
        return AdjacencyLists(self.context.overlay)

    def _is_joined(self, cut: Cut) -> bool:
        """Return whether the two brokers that an engine reported as disconnected still have a path."""
        links, brokers = self.elements.kills((cut.element,))
        transit = self.context.overlay.transit

        def successors(at: int) -> list[int]:
            forwards = at == cut.source or (at not in brokers and (transit is None or transit[at]))
            return [to for to, link in self._graph.out[at] if forwards and link not in links]

        return cut.dest in brokers or cut.dest in reachable([cut.source], successors)


class RoutedExemptions:
    """The exempt routes of a topology.

    Here a *route* is a required broker pair, or a single broker if a topic has all its clients there.
    """

    def __init__(self, context: EngineResults) -> None:
        self._context = context
        topology, overlay, needs = context.topology, context.overlay, context.needs
        self.tolerance = FailureCounter(
            topology, len(topology.links), range(overlay.n), partial(targets_of, topology.takeover)
        )
        # A topic is local if it has one publisher and one subscriber but needs no pair: both use the same broker.
        single = (needs.publishers == 1) & (needs.subscribers == 1)
        single[needs.topic] = False
        self._local_topics = np.flatnonzero(single)
        brokers = np.array([topology.topics[index].publishers[0] for index in self._local_topics.tolist()], np.int32)
        local, self._local_of_topic = np.unique(brokers, return_inverse=True)
        #: The ends of each route. The overlay's pairs come first, and then one route for each broker of a local topic.
        self._source = np.concatenate((overlay.pair_source, local))
        self._dest = np.concatenate((overlay.pair_dest, local))

    @property
    def routes(self) -> int:
        """Return the number of routes."""
        return len(self._source)

    def has_clients(self, broker: int, role: Role) -> bool:
        """Return whether a route has an end of one role at a broker."""
        return broker in (self._source if role == "publishers" else self._dest)

    @cached_property
    def colours(self) -> NDArray[np.int32]:
        """Return the declared colours in which something fails, except those that ``tolerate`` covers."""
        context, topology = self._context, self._context.topology
        colours = context.declared_colours[~context.without_failure[context.declared_colours]]
        if topology.tolerate is None:
            return colours
        elements = Elements.of(topology)
        covered = []
        for index in colours.tolist():
            colour = topology.colours[index]
            covered.append(elements.promises(topology.tolerate, colour.failed_links, colour.failed_brokers))
        return colours[~np.array(covered, np.bool_)]

    @cached_property
    def _in_colours(self) -> tuple[NDArray[np.int64], NDArray[np.int64]]:
        """Return each exemption in `colours`, as its colour and the position of its route."""
        context, overlay = self._context, self._context.overlay
        if not len(self.colours):
            return np.empty(0, np.int64), np.empty(0, np.int64)
        # A route is exempt if one end has no live broker (`placed_ends` gives -1), or if its ends are disconnected.
        colour, route = failed_ends(context.declared_overlay, self._source, self._dest)
        ends = placed_ends(overlay, colour, self._source[route], self._dest[route], context.topology.takeover)
        stranded = np.minimum(*ends) < 0
        cut_route = self._positions(overlay.keys.pair_of(context.cut))
        colour = np.concatenate((colour[stranded], overlay.keys.colour_of(context.cut)))
        route = np.concatenate((route[stranded], cut_route))
        counted = np.isin(colour, self.colours)
        return colour[counted], route[counted]

    @property
    def empty_colours(self) -> list[int]:
        """Return the members of `colours` in which every route is exempt."""
        return np.flatnonzero(np.bincount(self._in_colours[0]) == self.routes).tolist()

    @cached_property
    def tolerated(self) -> NDArray[np.object_]:
        """Return the number of tolerated failures that exempt each route. It may exceed 64 bits."""
        tolerance, topology = self.tolerance, self._context.topology
        if not (tolerance.stops_brokers and self.routes):
            return np.zeros(self.routes, np.object_)
        # Brokers with the same profile give the same count, so compute it once for each pair of profiles.
        numbers: dict[Profile, int] = {}
        source_kind, dest_kind = np.zeros((2, len(topology.brokers)), np.intp)
        for role, ends, kinds in zip(ROLES, (self._source, self._dest), (source_kind, dest_kind), strict=True):
            for broker in np.flatnonzero(np.bincount(ends)).tolist():
                kinds[broker] = numbers.setdefault(tolerance.profile(broker, role), len(numbers))
        shape = len(numbers), len(numbers)
        numbered = np.ravel_multi_index((source_kind[self._source], dest_kind[self._dest]), shape)
        pairs, pair_of = np.unique(numbered, return_inverse=True)
        profiles = [*numbers]
        kind_pairs = zip(*np.unravel_index(pairs, shape), strict=True)
        apart = [tolerance.exempting_apart(profiles[source], profiles[dest]) for source, dest in kind_pairs]
        counts: NDArray[np.object_] = np.array(apart, np.object_)[pair_of]
        # Profiles assume that the two ends use different brokers. Count the other routes one by one.
        for route in self._sharing_a_server().tolist():
            counts[route] = tolerance.exempting(int(self._source[route]), int(self._dest[route]))
        return counts

    def _sharing_a_server(self) -> NDArray[np.intp]:
        """Return the routes whose two ends may be served by the same broker, normally or after failover."""
        topology = self._context.topology
        # Map each failover target to the homes that it may serve, including itself.
        served = {broker: [broker] for targets in topology.takeover.values() for broker in targets.brokers}
        for failed, targets in topology.takeover.items():
            for target in targets.brokers:
                served[target].append(failed)
        shares = self._source == self._dest
        for brokers in served.values():
            is_served = np.zeros(len(topology.brokers), np.bool_)
            is_served[brokers] = True
            shares |= is_served[self._source] & is_served[self._dest]
        return np.flatnonzero(shares)

    @cached_property
    def by_route(self) -> NDArray[np.object_]:
        """Return the number of scenarios that exempt each route."""
        in_colours = np.bincount(self._in_colours[1], minlength=self.routes).astype(np.object_)
        return self.tolerated + in_colours if len(self.colours) else self.tolerated

    def by_topic(self) -> list[int]:
        """Return the number of exempt routes of each topic. A route counts once for each scenario that exempts it."""
        needs = self._context.needs
        counts = np.zeros(len(needs.publishers), np.object_)
        np.add.at(counts, needs.topic, self.by_route[self._positions(needs.pair)])
        counts[self._local_topics] = self.by_route[len(self._context.overlay.pair_source) + self._local_of_topic]
        return list(counts)

    def named(self) -> Iterator[ExemptRoute]:
        """Yield the exempt routes of each topic, first in `colours`, and then once for all tolerated failures."""
        context = self._context
        colours, routes = self._in_colours
        for position in np.lexsort((routes, colours)):
            colour, route = int(colours[position]), int(routes[position])
            yield from self._of_topics(route, context.colour_name(colour), self._reason(colour, route))
        if self.tolerance.stops_brokers:
            for route in np.flatnonzero(self.tolerated).tolist():
                yield from self._of_topics(route, None, "tolerated-failure")

    def _reason(self, colour: int, route: int) -> ExemptionReason:
        takeover, is_down = self._context.topology.takeover, self._context.overlay.failed_broker[colour].item
        if server_of(takeover, int(self._source[route]), "publishers", is_down) is None:
            return "publisher-down"
        if server_of(takeover, int(self._dest[route]), "subscribers", is_down) is None:
            return "subscriber-down"
        return "no-path"

    def _of_topics(self, route: int, colour: str | None, reason: ExemptionReason) -> Iterator[ExemptRoute]:
        context, topics = self._context, self._context.topology.topics
        source, dest = int(self._source[route]), int(self._dest[route])
        ends = context.name(source), context.name(dest)
        if not topics:
            yield ExemptRoute(None, *ends, colour, reason)
            return
        if source == dest:
            numbers = self._local_topics[self._local_of_topic == route - len(context.overlay.pair_source)]
        else:
            numbers = context.needs.topics_of_pair(context.overlay.keys.pair(source, dest))
        for number in numbers.tolist():
            yield ExemptRoute(topics[number].name, *ends, colour, reason)

    def _positions(self, pairs: NDArray[np.int64]) -> NDArray[np.int64]:
        """Return the index of each packed pair among the overlay's required pairs."""
        overlay = self._context.overlay
        required = overlay.keys.pair(overlay.pair_source, overlay.pair_dest)
        order = np.argsort(required, kind="stable")
        return order[np.searchsorted(required, pairs, sorter=order)]


class Undelivered(NamedTuple):
    """The moved pairs that lose delivery (int64[5, K]): the colour, the home brokers and the current brokers.

    MOM409 reports the `lost` ones, and MOM510 those cut `beyond_uplinks`. ``failures.unprotected`` exempts the others.
    """

    lost: NDArray[np.int64]
    beyond_uplinks: NDArray[np.int64]


def undelivered_after_failover(context: EngineResults) -> Undelivered:
    """Return the moved pairs that lose delivery.

    Raise `ReplayError` if the engine refutes a delivery that arrives.
    """
    overlay, keys = context.overlay, context.overlay.keys
    home_source, home_dest = context.failover_pairs
    colour, pair = failed_ends(overlay, home_source, home_dest)
    source, dest = placed_ends(overlay, colour, home_source[pair], home_dest[pair], context.topology.takeover)
    # An end without a working broker has -1, and is exempt. Two ends at one broker need no route.
    needs_route = (source >= 0) & (dest >= 0) & (source != dest) & np.isin(colour, context.all_colours)
    moved = np.array((colour, home_source[pair], home_dest[pair], source, dest), np.int64)[:, needs_route]
    colours, _, _, sources, dests = moved
    lost = np.isin(keys.pack(colours, dests, sources), _not_arriving(context, colours, keys.pair(sources, dests)))
    replayed = np.flatnonzero(lost)[: None if overlay.routed is None else _MAX_REPLAYED]
    if (measure(overlay, colours[replayed], sources[replayed], dests[replayed]) != NEVER).any():
        raise ReplayError("a message that is lost after failover arrives when it is replayed")
    return _judged(context, moved[:, lost])


def _judged(context: EngineResults, undelivered: NDArray[np.int64]) -> Undelivered:
    """Apply ``failures.unprotected`` to the pairs that lose delivery. It excuses no loop."""
    if not context.topology.unprotected or context.checks_only_loops:
        return Undelivered(undelivered, undelivered[:, :0])
    colours, home_sources, home_dests, _, _ = undelivered
    routes = context.overlay.keys.pair(home_sources, home_dests)
    is_exempt, is_beyond = np.zeros((2, len(routes)), np.bool_)
    for colour in distinct(colours).tolist():
        in_colour = colours == colour
        cuts = unprotected_cuts(context.topology, context.overlay, colour, routes[in_colour])
        is_exempt[in_colour], is_beyond[in_colour] = cuts
    return Undelivered(undelivered[:, ~is_exempt & ~is_beyond], undelivered[:, is_beyond])


def _not_arriving(context: EngineResults, colours: NDArray[np.int64], pairs: NDArray[np.int64]) -> NDArray[np.int64]:
    """Return failed deliveries that include those of `pairs` in `colours`. Only the new pairs need another query."""
    overlay = context.overlay
    is_new = ~np.isin(pairs, overlay.keys.pair(overlay.pair_source, overlay.pair_dest))
    sources, dests = (ends.astype(np.int32) for ends in overlay.keys.split_pair(distinct(pairs[is_new])))
    query = RoutingQuery("arrive", sources, dests, distinct(colours[is_new]).astype(np.int32))
    moved = context.refuted(query, phrase("whether-failover-delivers"))
    return np.concatenate((context.not_arriving, context.without_uplink_losses(moved)))

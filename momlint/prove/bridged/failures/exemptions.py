"""Decides which publishers must reach each subscriber in a failure scenario.

A colour exempts the routes that it disconnects (see `exemptions`). A tolerated failure exempts only those with an
unprotected end that it cuts off from the core, and those that `lost_streams` accepts.

Decides which required routes of a bridged topology need not deliver in a failure scenario.

A route is exempt if one of its ends has failed and has no failover target, or if no chain of working links joins its
ends. ``takeover`` moves the clients of a failed broker to a failover target. Such a route is exempt only if it would
have no chain of working links even with its original ends working, or if ``failures.unprotected`` lets it be cut.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from functools import cache, cached_property
from itertools import chain
from typing import NamedTuple

from momlint.base.components import strong_components
from momlint.findings import Draft, RelatedDraft
from momlint.findings.verdict import ExemptionReason, ExemptRoute
from momlint.model.bridged.form import BridgedNetwork, ids_on_path
from momlint.model.bridged.picks import Way
from momlint.model.bridged.requirements import Requirement, Subscriber
from momlint.model.bridged.scenarios import Scenario, is_tolerated
from momlint.model.failures import FailureCounter
from momlint.prove.bridged.deliveries.paths import LostStreams
from momlint.prove.bridged.graph.arrivals import bit_set, members_of
from momlint.prove.exemptions import core_of
from momlint.rules.failures import CutRoutes


class RequiredPublishers:
    """Says which publishers must reach a broker. Brokers are those that serve the clients after a takeover.

    Without a takeover, the key None stands for any requirement between brokers.
    """

    def __init__(self, scenario: Scenario, requirements: Sequence[Requirement]) -> None:
        self.scenario, self._requirements = scenario, requirements
        self._unprotected = scenario.normal.topology.unprotected
        self._moved_by_key: dict[str, dict[int, int]] = {}
        self._protected_by_key: dict[str, tuple[int, int]] = {}

    @classmethod
    def of(cls, scenario: Scenario, requirements: Sequence[Requirement]) -> RequiredPublishers | None:
        """Return the rule of a colour or a tolerated failure, or None if it requires every route with served ends."""
        has_exemptions = scenario.colour is not None or scenario.normal.topology.unprotected
        return cls(scenario, requirements) if scenario.failed and has_exemptions else None

    def __call__(self, key: str | None, broker: int) -> int:
        """Return the set of brokers whose publishers of a requirement must reach a broker."""
        linked = self.exemptions.sources[broker]
        if self.scenario.colour is not None:
            return linked | self._moved(key).get(broker, 0)
        publishers, subscribers = self._protected_ends(key)
        is_cut_off = not (subscribers >> broker & 1 or self.exemptions.reached_from_core >> broker & 1)
        if is_cut_off:
            return linked
        required = linked | publishers | self.exemptions.reaching_core
        return required & ~self.exemptions.lost_streams.publishers_of(broker)

    def beyond_uplinks(self, key: str | None, broker: int) -> int:
        """Return the publishers whose lost messages get MOM510: no links are left, and an end is unprotected."""
        if self.scenario.colour is not None:
            return 0
        publishers, subscribers = self._protected_ends(key)
        return ~(self.exemptions.sources[broker] | (publishers if subscribers >> broker & 1 else 0))

    def under(self, way: Way) -> RequiredPublishers:
        """Return the rule under other picks of addresses. A colour exempts only what it disconnects under the first."""
        if self.scenario.colour is not None:
            return self
        return RequiredPublishers(replace(self.scenario, way=way), self._requirements)

    @cached_property
    def exemptions(self) -> ScenarioExemptions:
        """Return the exemptions of the scenario."""
        return ScenarioExemptions(self.scenario)

    @cached_property
    def _by_key(self) -> dict[str, Requirement]:
        return {requirement.topic.name: requirement for requirement in self._requirements}

    @cached_property
    def _protected(self) -> int:
        return ~bit_set(self._unprotected)

    def _moved(self, key: str | None) -> dict[int, int]:
        """Return the publishers that must reach each broker after a takeover, although no links lead there."""
        moves = self.scenario.moved
        if key is None or not moves:
            return {}
        if key not in self._moved_by_key:
            requirement = self._by_key[key]
            publishers, required = bit_set(set(requirement.publishers)), defaultdict[int, int](int)
            for subscriber in requirement.subscribers:
                is_linked = not publishers & ~self.exemptions.sources[subscriber.broker]
                if is_linked and subscriber.broker not in moves.subscribers:
                    continue
                if (successor := subscriber.moved(moves.subscribers)) is not None:
                    required[successor.broker] |= self.exemptions.split(publishers, subscriber)[1]
            self._moved_by_key[key] = required
        return self._moved_by_key[key]

    def _protected_ends(self, key: str | None) -> tuple[int, int]:
        """Return the brokers that count as protected for the publishers and for the subscribers of a requirement."""
        moves = self.scenario.moved
        if key is None or not (moves.has_takeover or self._by_key[key].topic.clients):
            return self._protected, self._protected
        if key not in self._protected_by_key:
            moved = self._by_key[key].without(self._unprotected).moved(moves).with_picks()
            subscribers = bit_set({subscriber.broker for subscriber in moved.subscribers})
            self._protected_by_key[key] = self._protected | bit_set(moved.publishers), self._protected | subscribers
        return self._protected_by_key[key]


class RouteGroup(NamedTuple):
    """The routes from a set of publishers to some subscribers.

    `owner` is the key of an entry of ``topics``, or the number of a subscription in `BridgedNetwork.wanted`.
    """

    owner: str | int
    publishers: int
    subscribers: tuple[Subscriber, ...]
    #: Whether the publisher is a client, which also has a route to its own broker.
    from_client: bool = False

    @property
    def key(self) -> str | None:
        """Return the key under which a `momlint.prove.conclusions.Ledger` counts the routes."""
        return self.owner if isinstance(self.owner, str) else None

    @property
    def size(self) -> int:
        """Count the routes, as `momlint.model.topology.resolved.Topic.routes` does."""
        return self.publishers.bit_count() * len(self.subscribers) - sum(map(self.omits_local, self.subscribers))

    def omits_local(self, subscriber: Subscriber) -> bool:
        """Return whether a subscriber's broker is also a publisher, and this pair does not count as a route."""
        if self.from_client or not subscriber.is_broker or not self.publishers >> subscriber.broker & 1:
            return False
        return len(self.subscribers) > 1 or self.publishers != 1 << subscriber.broker


@dataclass
class Exempt:
    """The exempt routes of one failure scenario."""

    #: The number of exempt routes, by `RouteGroup.key`.
    routes: Counter[str | None] = field(default_factory=Counter)
    #: The number of those routes with a failed end that has no failover target.
    stranded: int = 0
    #: The publishers that must reach a broker although no links lead there, by `RouteGroup.owner` and broker.
    moved: dict[tuple[str | int, int], int] = field(default_factory=dict)
    #: The exempt routes whose two ends are served: their `RouteGroup.owner`, publishers and subscriber.
    cut: list[tuple[str | int, int, Subscriber]] = field(default_factory=list)
    #: All exempt routes, in the same form.
    listed: list[tuple[str | int, int, Subscriber]] = field(default_factory=list)


class ScenarioExemptions:
    """The exemptions of one scenario. `sources` holds the set of brokers from which links lead to each broker."""

    def __init__(self, scenario: Scenario, sources: Mapping[int, int] | None = None) -> None:
        self.sources = _sources(scenario.net) if sources is None else sources
        self.lost_streams = LostStreams(scenario, self.sources)
        self._scenario = scenario
        self._down = bit_set(scenario.down)
        self._stranded_publishers = _without_target(scenario.moved.publishers)
        self._unprotected = bit_set(scenario.normal.topology.unprotected)
        self._may_cut_off = bool(self._unprotected and scenario.failed) and is_tolerated(scenario)
        # A worker may receive this object, and pickle cannot store a cached function.
        self._repaired_sources: dict[tuple[int, ...], Sequence[int]] = {}

    @cached_property
    def reaching_core(self) -> int:
        """Return the set of brokers from which a path leads to a working broker of the core."""
        net = self._scenario.net
        senders: dict[int, list[int]] = defaultdict(list)
        for broker, outs in enumerate(net.outs):
            for arc in outs:
                senders[net.arcs[arc].head].append(broker)
        return self._spread_from_core(senders.__getitem__)

    @cached_property
    def reached_from_core(self) -> int:
        """Return the set of brokers to which a path leads from a working broker of the core."""
        net = self._scenario.net
        return self._spread_from_core(lambda broker: (net.arcs[arc].head for arc in net.outs[broker]))

    def _spread_from_core(self, neighbours_of: Callable[[int], Iterable[int]]) -> int:
        """Return the core and the brokers that paths join to it. A path passes only brokers that relay."""
        topology = self._scenario.normal.topology
        joined = set(core_of(topology) - self._scenario.down)
        pending = [*joined]
        while pending:
            for neighbour in neighbours_of(pending.pop()):
                if neighbour not in joined and topology.brokers[neighbour].transit:
                    pending.append(neighbour)
                joined.add(neighbour)
        return bit_set(joined)

    def _sources_with(self, brokers: tuple[int, ...]) -> Sequence[int]:
        """Return `sources` as it would be if these brokers had not failed."""
        if brokers not in self._repaired_sources:
            self._repaired_sources[brokers] = _sources(self._scenario.repaired(brokers).net)
        return self._repaired_sources[brokers]

    def count(self, all_routes: Iterable[RouteGroup]) -> Exempt:
        """Count the exempt routes."""
        return self.count_among((routes, subscriber) for routes in all_routes for subscriber in routes.subscribers)

    def may_exempt(self, routes: RouteGroup, subscriber: Subscriber) -> bool:
        """Return whether a subscriber's broker has failed, or lacks a chain of links from one of its publishers."""
        linked = routes.publishers & self.sources[subscriber.broker]
        return linked != routes.publishers or subscriber.broker in self._scenario.down

    def count_among(self, selected: Iterable[tuple[RouteGroup, Subscriber]]) -> Exempt:
        """Like `count`, for the routes to some of their subscribers."""
        exempt, moved = Exempt(), self._scenario.moved
        for routes, subscriber in selected:
            if not self.may_exempt(routes, subscriber):
                continue
            lost, required = self.split(routes.publishers, subscriber)
            # A pair within one broker is not counted, but it is required once a split failover separates it.
            if routes.omits_local(subscriber):
                lost &= ~(1 << subscriber.broker)
            successor = subscriber.moved(moved.subscribers)
            if lost:
                exempt.routes[routes.key] += lost.bit_count()
                exempt.listed.append((routes.owner, lost, subscriber))
                exempt.stranded += (lost if successor is None else lost & self._stranded_publishers).bit_count()
            if successor is not None and (served := lost & ~self._stranded_publishers):
                exempt.cut.append((routes.owner, served, subscriber))
            if required and successor is not None:
                end = routes.owner, successor.broker
                exempt.moved[end] = exempt.moved.get(end, 0) | required
        return exempt

    def stranded_ends(self, all_routes: Iterable[RouteGroup]) -> list[str]:
        """Name the failed brokers that have an end of a route, and whose clients nothing takes over."""
        ends, stranded_subscribers = 0, _without_target(self._scenario.moved.subscribers)
        for routes in all_routes:
            ends |= routes.publishers & self._stranded_publishers
            ends |= bit_set(subscriber.broker for subscriber in routes.subscribers) & stranded_subscribers
        stranded = {*members_of(ends)}
        return [element.name for element in self._scenario.failed if not stranded.isdisjoint(element.brokers)]

    def cut_off(self, publishers: int, home: int) -> int:
        """Return the publishers whose route to the subscribers of `home` has an unprotected end and no chain of links.

        An end is unprotected if ``failures.unprotected`` lists both its home broker and the broker that serves it.
        """
        moved, unprotected = self._scenario.moved, self._unprotected
        server = moved.subscribers.get(home, home)
        if server is None:
            return 0
        is_unprotected = unprotected >> home & unprotected >> server & 1
        if not is_unprotected:
            publishers &= unprotected
        exempt = publishers & ~self._down & ~self.sources[server]
        for publisher in members_of(publishers & self._down):
            target = moved.publishers[publisher]
            if target is None or self.sources[server] >> target & 1:
                continue
            if is_unprotected or unprotected >> target & 1:
                exempt |= 1 << publisher
        return exempt

    def without_stream(self, successor: Subscriber) -> int:
        """Return the home brokers of the publishers whose route to a moved subscriber needs one of `lost_streams`."""
        serving = self.lost_streams.publishers_of(successor.broker)
        if not serving:
            return 0
        moves = self._scenario.moved.publishers.items()
        return serving | bit_set(home for home, target in moves if target is not None and serving >> target & 1)

    def split(self, publishers: int, subscriber: Subscriber) -> tuple[int, int]:
        """Return two sets of publishers whose route to a subscriber has no chain of working links.

        The routes of the first set are exempt. Those of the second are still required, and a publisher that has moved
        appears there as its failover target. A route that needs one of the `lost_streams` is in neither set.
        """
        moved = self._scenario.moved
        successor = subscriber.moved(moved.subscribers)
        if successor is None:
            return publishers, 0
        publishers &= ~self.without_stream(successor)
        reaching, home = self.sources[successor.broker], subscriber.broker
        failed_ends = (home,) if home in moved.subscribers else ()
        accepted = self.cut_off(publishers, home) if self._may_cut_off else 0
        publishers &= ~accepted
        cut_off = publishers & ~self._down & ~reaching
        required = cut_off & self._sources_with(failed_ends)[home] if cut_off and failed_ends else 0
        exempt = accepted | (cut_off ^ required) | (publishers & self._stranded_publishers)
        for publisher in members_of(publishers & self._down & ~self._stranded_publishers):
            target = moved.publishers[publisher]
            assert target is not None
            if reaching >> target & 1:
                continue
            if self._sources_with((publisher, *failed_ends))[home] >> publisher & 1:
                required |= 1 << target
            else:
                exempt |= 1 << publisher
        return exempt, required


def _without_target(moves: Mapping[int, int | None]) -> int:
    return bit_set(broker for broker, target in moves.items() if target is None)


def cut_routes(scenario: Scenario, exempt: Exempt, normal: ScenarioExemptions) -> list[CutRoutes]:
    """Name the routes between working ends that a scenario cuts, and that have links in `normal` operation."""
    net, moved = scenario.normal, scenario.moved

    def serving(broker: int, targets: Mapping[int, int | None]) -> str:
        target = targets.get(broker)
        return net.names[net.owners[broker if target is None else target]]

    @cache
    def publisher_names(publishers: int) -> tuple[str, ...]:
        return tuple(dict.fromkeys(serving(broker, moved.publishers) for broker in members_of(publishers)))

    cuts = []
    for owner, publishers, subscriber in exempt.cut:
        if connected := publishers & normal.sources[subscriber.broker]:
            ends = publisher_names(connected), serving(subscriber.broker, moved.subscribers)
            if isinstance(owner, str):
                cuts.append(CutRoutes(owner, *ends))
            else:
                need = net.wanted[owner]
                cuts.append(CutRoutes(need.name, *ends, entries=() if need.entry is None else (need.entry,)))
    return cuts


def named_in_colour(scenario: Scenario, exempt: Exempt) -> Iterator[ExemptRoute]:
    """Yield the exempt routes of a declared scenario."""
    colour = None if scenario.colour is None else scenario.colour.name
    stranded_publishers = _without_target(scenario.moved.publishers)
    for owner, publishers, subscriber in exempt.listed:
        for publisher in members_of(publishers):
            reason: ExemptionReason = "no-path"
            if stranded_publishers >> publisher & 1:
                reason = "publisher-down"
            elif subscriber.moved(scenario.moved.subscribers) is None:
                reason = "subscriber-down"
            yield ExemptRoute(*_names(scenario.normal, owner, publisher, subscriber), colour, reason)


def named_when_tolerated(
    net: BridgedNetwork, all_routes: Iterable[RouteGroup], tolerance: FailureCounter
) -> Iterator[ExemptRoute]:
    """Yield each route that some tolerated failure exempts."""
    for routes in all_routes:
        for subscriber in routes.subscribers:
            for publisher in members_of(routes.publishers):
                is_route = publisher != subscriber.broker or not routes.omits_local(subscriber)
                if is_route and tolerance.exempting(publisher, subscriber.broker):
                    yield ExemptRoute(*_names(net, routes.owner, publisher, subscriber), None, "tolerated-failure")


def _names(net: BridgedNetwork, owner: str | int, publisher: int, subscriber: Subscriber) -> tuple[str, str, str]:
    """Return the names of a route's topic, of its publisher's broker and of its subscriber's broker."""
    topic = owner if isinstance(owner, str) else net.wanted[owner].name
    return topic, net.names[net.owners[publisher]], net.names[net.owners[subscriber.broker]]


def explain_takeover(draft: Draft, scenario: Scenario, exempt: Exempt) -> Draft:
    """Point to ``takeover`` if a finding is about a moved route that has no chain of working links."""
    net = scenario.normal
    source, destination = ends = draft.data.get("source"), draft.data.get("broker")
    if draft.code != "MOM803":
        return draft
    is_moved_route = any(
        net.names[broker] == destination and source in ids_on_path(net, [*members_of(publishers)])
        for (_, broker), publishers in exempt.moved.items()
    )
    if not is_moved_route:
        return draft
    related = [
        RelatedDraft(place, f"the {noun} of `{net.names[failed]}` move to `{net.names[target]}`")
        for failed, place in net.topology.takeover_places.items()
        for noun, target in scenario.moved.takeovers(failed)
        if net.names[target] in ends
    ]
    help_ = f"add a standby address or a link that leads from `{source}` to `{destination}`, or change `takeover`"
    return replace(draft, help=help_, related=(*draft.related, *related))


def exempt_when_tolerated(all_routes: Iterable[RouteGroup], tolerance: FailureCounter) -> Counter[str | None]:
    """Count the exempt routes by ledger key, once for each tolerated failure."""

    @cache
    def between(publishers: int, brokers: Sequence[int]) -> int:
        return tolerance.exempt_routes([*members_of(publishers)], brokers)

    exempt: Counter[str | None] = Counter()
    for routes in all_routes:
        brokers = tuple(subscriber.broker for subscriber in routes.subscribers)
        local = (subscriber.broker for subscriber in routes.subscribers if routes.omits_local(subscriber))
        exempt[routes.key] += between(routes.publishers, brokers)
        exempt[routes.key] -= sum(tolerance.exempting(broker, broker) for broker in local)
    return exempt


def _sources(net: BridgedNetwork) -> list[int]:
    """Return, for each broker, the set of brokers from which a chain of working links leads to it."""
    head_of = [arc.head for arc in net.arcs].__getitem__
    heads = {broker: [*map(head_of, outs)] for broker, outs in enumerate(net.outs)}
    sources = [0] * len(heads)
    for component in reversed(strong_components(heads, range(len(heads)))):
        reaching = 0
        for broker in component:
            reaching |= sources[broker] | 1 << broker
        for head in set(chain.from_iterable(map(heads.__getitem__, component))).difference(component):
            sources[head] |= reaching
        for broker in component:
            sources[broker] = reaching
    return sources

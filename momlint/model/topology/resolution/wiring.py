"""Applies the `Wiring` of links, once the requirements and the failures of a bridged topology are known.

- `HubClusters` decides whether a link picks a hub cluster or one of its servers. It also keeps the cluster from
  returning messages.
- `with_staying_links` finds the links that may stay at a standby address after a failure is repaired.
- `with_refusals` blocks the topics of a required subscription at a link that does not pass that subscription on.

`PossibleFailures` lists the brokers and wires that a colour or ``tolerate`` lets fail.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import groupby, product
from typing import NamedTuple

from momlint.base.decimals import decimal_of
from momlint.base.phrasing import joined, listed, phrase
from momlint.model.facts.choices import AddressChoice, ChoiceCause
from momlint.model.facts.forwarding import FORWARDING
from momlint.model.facts.links import Dialling, HubCluster, LinkSelector, Variant, WireNeed
from momlint.model.topology.covering import common_filters, overlap
from momlint.model.topology.membership import ClusterMembership
from momlint.model.topology.resolved import Colour, Group, Link, LinkFilter, Topology
from momlint.model.topology.takeover import Role, targets_of
from momlint.model.topology.tolerated import Tolerate


def complete_links(topology: Topology, membership: ClusterMembership, written: int) -> None:
    """Add to the links where they may be, and what they then do. See `with_staying_links` for `written`."""
    links = topology.links
    if not any(link.wiring.noun for link in links):
        topology.links, assumed = with_staying_links(topology, links, membership, written)
        topology.assumed_returns |= assumed
        return
    links = _through_entries(topology, with_refusals(topology))
    failures = PossibleFailures(topology, membership)
    intact = PossibleFailures(replace(topology, tolerate=None, colours=()), membership)
    links = HubClusters(topology, links, intact, may_pool=True).with_fault_pools()

    def placed(*, may_pool: bool) -> tuple[list[Link], set[str]]:
        at_hubs = HubClusters(topology, links, failures, may_pool=may_pool).links()
        return with_staying_links(topology, at_hubs, membership, written)

    has_budget = any(topic.has_latency_budget or topic.max_hops is not None for topic in topology.topics)
    topology.links, assumed = placed(may_pool=not (has_budget or topology.specs))
    topology.assumed_returns |= assumed
    if any(link.wiring.pools for link in topology.links):
        topology.links_without_pools, assumed = placed(may_pool=False)
        topology.assumed_returns |= assumed


def _through_entries(topology: Topology, links: Sequence[Link]) -> list[Link]:
    """Give each link with `Wiring.entries` the wires and the latency of the worst path that it stands for."""
    numbers = {broker.id: number for number, broker in enumerate(topology.brokers)}
    direct = {(link.tail, link.head): link for link in reversed(links) if link.wiring.noun and not link.wiring.needs}
    result = []
    for link in links:
        paths = []
        for name in link.wiring.entries:
            entry = numbers.get(name, -1)
            first, second = direct.get((link.tail, entry)), direct.get((entry, link.head))
            if first is not None and second is not None:
                paths.append((first, second))
        result.append(_with_paths(topology, link, paths) if paths else link)
    return result


def _with_paths(topology: Topology, link: Link, paths: Sequence[tuple[Link, Link]]) -> Link:
    """Return a link that may also take some paths of two links."""
    needs, gap, delays = [*link.wiring.needs], link.wiring.latency_gap, set()
    for first, second in paths:
        entry = topology.brokers[first.head]
        needs.append(WireNeed(second.wire or second.id, via=entry.id))
        delays.add((first.latency_ms, entry.processing_ms, second.latency_ms))
        for part in (first, second):
            if not (part.has_latency or part.latency_ms or gap == "discovered"):
                gap = "discovered" if part.wiring.is_discovered else "unstated"
    latency = max(float(sum(map(decimal_of, parts))) for parts in delays)
    wiring = link.wiring._replace(needs=tuple(needs), latency_gap=gap)
    return replace(link, wiring=wiring, latency_ms=max(link.latency_ms, latency))


class _Uplink(NamedTuple):
    """The end of a `link` that is in a hub cluster. `order` has the servers that it tries, with their clusters."""

    link: Link
    at_head: bool
    dialling: Dialling
    order: dict[int, HubCluster]

    @property
    def leaf_node(self) -> int:
        return self.link.tail if self.at_head else self.link.head

    @property
    def is_direct(self) -> bool:
        """Return whether the link is the leaf node's own, and no short cut for a path through it."""
        return not self.link.wiring.needs

    @property
    def choices(self) -> list[AddressChoice]:
        return [choice for choice in self.link.address_choices if choice.at_head == self.at_head]

    def servers_in(self, cluster: HubCluster) -> list[int]:
        return [server for server, own in self.order.items() if own == cluster]


class HubClusters:
    """The hub clusters of some `links`. Unless it `may_pool`, no servers count as interchangeable.

    An *origin* is a leaf cluster, or a single leaf node. The servers of a hub cluster are *interchangeable* for it if
    no result depends on the one that a link uses. All links of the origin then try them in the same order, so they need
    no address choice among them. They also meet at one server, whose split horizon stops a returning message.

    Otherwise each link keeps its own servers. The links of the origin then share a hop counter for that hub cluster,
    and a message can cross only one of them.
    """

    def __init__(
        self, topology: Topology, links: Sequence[Link], failures: PossibleFailures, *, may_pool: bool
    ) -> None:
        self._brokers, self._links = topology.brokers, links
        self._failures, self._may_pool = failures, may_pool
        #: The ends in each hub cluster, by their origin and that cluster.
        self._ends: dict[tuple[str, HubCluster], list[_Uplink]] = defaultdict(list)
        #: The ends of the links that each server dials, by its name.
        self._dialled_by: dict[str, list[_Uplink]] = defaultdict(list)
        #: The origins with a link that can reach several clusters.
        self._roaming: set[str] = set()
        #: The pairs of brokers whose link may fail.
        self._breakable: set[tuple[str, str]] = set()
        self._uniform: dict[HubCluster, bool] = {}
        self._pools: dict[tuple[str, HubCluster], list[int] | None] = {}
        for link in links:
            if link.wiring.noun and failures.stop_link(link):
                self._breakable.add((self._brokers[link.tail].id, self._brokers[link.head].id))
            for uplink in self._uplinks(link):
                clusters = dict.fromkeys(uplink.order.values())
                for cluster in clusters:
                    self._ends[uplink.dialling.origin, cluster].append(uplink)
                if len(clusters) > 1:
                    self._roaming.add(uplink.dialling.origin)
                if uplink.is_direct:
                    self._dialled_by[self._brokers[uplink.leaf_node].id].append(uplink)

    def links(self) -> list[Link]:
        """Return the links with their pools and counters."""
        split = {origin for origin, cluster in self._ends if self._may_split(origin, cluster)}
        links = []
        for declared in self._links:
            link = declared
            for uplink in self._uplinks(declared):
                link = self._pooled(link, uplink)
                if uplink.dialling.origin in split:
                    link = self._counted(link, uplink)
            links.append(link)
        return _forgetting_at(links, self._streams()) if split else links

    def with_fault_pools(self) -> list[Link]:
        """Return the links where they are, with their interchangeable servers as `Wiring.fault_pools`."""
        links = []
        for link in self._links:
            pools = []
            for uplink in self._uplinks(link):
                clusters = dict.fromkeys(uplink.order.values())
                pools += [own.servers for own in clusters if self._pool(uplink.dialling.origin, own)]
            links.append(replace(link, wiring=link.wiring._replace(fault_pools=tuple(pools))) if pools else link)
        return links

    def _uplinks(self, link: Link) -> Iterator[_Uplink]:
        for at_head, end in ((True, link.head), (False, link.tail)):
            if (dialling := link.wiring.dialling(at_head=at_head)) is None:
                continue
            cluster_of = {name: cluster for cluster in dialling.clusters for name in cluster.servers}
            order = {}
            for server in (end, *dict(link.alternatives).get(end, ())):
                name = self._brokers[server].id
                order[server] = cluster_of.get(name) or HubCluster((name,), is_uniform=True)
            yield _Uplink(link, at_head, dialling, order)

    def _pool(self, origin: str, cluster: HubCluster) -> list[int] | None:
        """Return the order in which all links of an origin try interchangeable servers, or else None."""
        if (origin, cluster) not in self._pools:
            ends = self._ends[origin, cluster]
            is_pool = self._may_pool and self._is_uniform(cluster) and self._use_alike(ends, cluster)
            self._pools[origin, cluster] = ends[0].servers_in(cluster) if is_pool else None
        return self._pools[origin, cluster]

    def _is_uniform(self, cluster: HubCluster) -> bool:
        """Return whether each server of a cluster reaches the same brokers after any failure that spares it."""
        if cluster not in self._uniform:
            self._uniform[cluster] = False  # A cycle of hubs has a finding of its own.
            servers = cluster.servers
            may_part = any((first, second) in self._breakable for first in servers for second in servers)
            outlooks = {self._outlook(server) for server in servers} if len(servers) > 1 else set()
            self._uniform[cluster] = cluster.is_uniform and not may_part and len(outlooks) <= 1
        return self._uniform[cluster]

    def _outlook(self, server: str) -> Hashable:
        """Return a value that is equal for two servers only if their own hubs treat them alike."""
        outlook = set()
        for uplink in self._dialled_by.get(server, ()):
            link, clusters = uplink.link, set(uplink.order.values())
            if len(clusters) > 1 or self._failures.stop_link(link):
                return server
            pool = self._pool(uplink.dialling.origin, clusters.pop())
            picks = () if pool else tuple(choice.brokers for choice in uplink.choices)
            filters = tuple((entry.filter, entry.strip, entry.add, entry.deny) for entry in link.filters or ())
            outlook.add((uplink.at_head, tuple(pool or uplink.order), picks, filters, link.wiring.variants))
        return frozenset(outlook)

    def _use_alike(self, ends: Sequence[_Uplink], cluster: HubCluster) -> bool:
        """Return whether the links of an origin may all use the servers of the first one."""
        servers = {frozenset(uplink.servers_in(cluster)) for uplink in ends}
        if len(servers) > 1 and any(not self._failures.brokers.isdisjoint(own) for own in servers):
            return False
        for uplink in ends:
            wiring, names = uplink.link.wiring, [self._brokers[server].id for own in servers for server in own]
            variants = (wiring.variant_at(name) or Variant(name) for name in names)
            if len({variant.filters for variant in variants}) > 1 or not self._tries_together(uplink, cluster):
                return False
        return True

    def _tries_together(self, uplink: _Uplink, cluster: HubCluster) -> bool:
        """Return whether a link tries the servers of a cluster one after the other, or may do so."""
        runs = [own for own, _ in groupby(uplink.order.values())]
        if runs.count(cluster) == 1:
            return True
        picked = {name for choice in uplink.choices for name in choice.brokers}
        return all(not picked.isdisjoint(own.servers) for own in runs)

    def _may_split(self, origin: str, cluster: HubCluster) -> bool:
        """Return whether two leaf nodes of an origin may be at different servers of a cluster."""
        ends = self._ends[origin, cluster]
        leaf_nodes = {uplink.leaf_node for uplink in ends if uplink.is_direct}
        servers = {server for uplink in ends for server in uplink.servers_in(cluster)}
        return len(leaf_nodes) > 1 and len(servers) > 1 and self._pool(origin, cluster) is None

    def _pooled(self, link: Link, uplink: _Uplink) -> Link:
        """Return a link whose end tries each pool in its common order, and picks only the first server of one."""
        order: dict[int, None] = {}
        pools, first_of = [], {}
        for server, cluster in uplink.order.items():
            pool = self._pool(uplink.dialling.origin, cluster) if len(cluster.servers) > 1 else None
            order.update(dict.fromkeys(pool or (server,)))
            if pool and cluster.servers[0] not in first_of:
                pools.append(tuple(self._brokers[member].id for member in pool))
                first_of.update(dict.fromkeys(cluster.servers, pools[-1][0]))
        if not pools:
            return link
        choices = [choice for choice in link.address_choices if choice.at_head != uplink.at_head]
        for choice in uplink.choices:
            brokers = tuple(dict.fromkeys(first_of.get(name, name) for name in choice.brokers))
            if len(brokers) > 1:
                choices.append(choice._replace(brokers=brokers))
        first, *standbys = order
        old_end = link.head if uplink.at_head else link.tail
        alternatives = [(end, others) for end, others in link.alternatives if end != old_end]
        if standbys:
            alternatives.append((first, tuple(standbys)))
        return replace(
            link,
            tail=link.tail if uplink.at_head else first,
            head=first if uplink.at_head else link.head,
            alternatives=tuple(alternatives),
            address_choices=tuple(choices),
            wiring=link.wiring._replace(pools=(*link.wiring.pools, *pools)),
        )

    def _counted(self, link: Link, uplink: _Uplink) -> Link:
        """Return a link with the counter of its origin. A gateway drops the origin, so each cluster needs its own."""
        origin, wiring = uplink.dialling.origin, link.wiring
        if origin not in self._roaming:
            return replace(link, counter=origin, max_hops=1)
        counters = {name: f"{origin} at {own.servers[0]}" for own in uplink.order.values() for name in own.servers}
        for name, counter in counters.items():
            wiring = wiring.with_variant((wiring.variant_at(name) or Variant(name))._replace(counter=counter))
        own_end = self._brokers[link.head if uplink.at_head else link.tail].id
        return replace(link, counter=counters[own_end], max_hops=1, wiring=wiring)

    def _streams(self) -> set[int]:
        """Return the internal steps of the servers, such as their streams."""
        servers = {end for link in self._links if link.wiring.noun for end in (link.tail, link.head)}
        return {number for number, broker in enumerate(self._brokers) if broker.part_of in servers}


def _forgetting_at(links: Sequence[Link], streams: set[int]) -> list[Link]:
    """Reset the counters of a message that enters a stream. The stream sends it on as a new message."""
    return [replace(link, forgets=True, unguarded=True) if link.head in streams else link for link in links]


def with_staying_links(
    topology: Topology, links: Sequence[Link], membership: ClusterMembership, written: int
) -> tuple[list[Link], set[str]]:
    """Return some links with an address choice for each that does not return, and what the proof then assumes.

    The documents from number `written` on come from configuration files, so ``routing.product`` does not apply to them.

    For example, a NATS leaf node lists ``north`` and then ``south``. It moves to ``south`` while ``north`` is down, and
    is still there when ``north`` is back. Its end therefore becomes an address choice between the two, and every
    requirement must hold for each. A RabbitMQ link has that choice from the start, because it picks among its addresses
    at random.
    """
    moves = _Moves(topology, membership)
    choices = _Choices(topology)
    product = None if topology.product is None else FORWARDING[topology.product]
    result, assumed = [], set()
    for stated in links:
        link = stated
        returns, can_return = link.returns, link.wiring.can_return
        if product is not None and link.place.document < written:
            returns = product.returns if returns is None else returns
            can_return = product.returns is not False
            if product.picks_addresses and link.alternatives:
                if returns:
                    assumed.add("links-are-returned")
                else:
                    link = replace(link, address_choices=tuple(choices.at_random(link)))
        added = []
        for addresses in moves.addresses_after(link):
            if returns is None:
                assumed.add("links-return")
            elif not returns:
                added.append(choices.staying(link, addresses, can_return=can_return))
            else:
                added += choices.among_learnt(link, addresses)
                if not can_return:
                    assumed.add("links-are-returned")
        result.append(replace(link, address_choices=(*link.address_choices, *added)) if added else link)
    return result, assumed


class _Moves:
    """The standbys to which the checked failures can take a link."""

    def __init__(self, topology: Topology, membership: ClusterMembership) -> None:
        self._brokers = topology.brokers
        self._membership = membership
        self._failures = PossibleFailures(topology, membership)

    def addresses_after(self, link: Link) -> Iterator[list[int]]:
        """Yield each end of a link that failures can move, followed by the standbys at which they can leave it."""
        for end, standbys in link.alternatives:
            picked = self._picked_with(link, end)
            order = [*dict.fromkeys((end, *standbys))]
            # A connection that is down tries all its addresses in turn, so any may be the first to answer.
            reached = order if self._failures.stop_link(link) else self._reached(link, order, picked)
            represented = {name for pool in link.wiring.pools for name in pool[1:]}
            addresses = [end]
            for standby in reached:
                is_known = standby in picked or self._brokers[standby].id in represented
                if not (is_known or self._membership.are_paired(end, standby)):
                    addresses.append(standby)
            if len(addresses) > 1:
                yield addresses

    def _reached(self, link: Link, order: Sequence[int], picked: set[int]) -> list[int]:
        """Return the brokers that one end reaches through the failures of brokers. It tries them in some `order`."""
        failing, dialling = self._failures.brokers, link.wiring.dialling(at_head=order[0] == link.head)
        reached = [order[0]]
        for standby in order[1:]:
            if reached[-1] not in failing or (dialling and not self._may_go_on(dialling, reached, standby)):
                break
            reached.append(standby)
        if dialling is None:
            return reached
        numbers = {self._brokers[broker].id: broker for broker in order}
        for cluster in dialling.clusters:
            servers = [numbers[name] for name in cluster.servers if name in numbers]
            if any(server in failing and (server in reached or server in picked) for server in servers):
                learnt = (server for server in servers if self._brokers[server].id in dialling.learnt)
                reached += [server for server in learnt if server not in reached]
        return reached

    def _may_go_on(self, dialling: Dialling, reached: Sequence[int], standby: int) -> bool:
        """Return whether a link goes on to a standby once the last of the `reached` brokers fails."""
        current = self._brokers[reached[-1]].id
        servers = next((cluster.servers for cluster in dialling.clusters if current in cluster.servers), ())
        if not dialling.keeps_cluster or self._brokers[standby].id in servers:
            return True
        return self._failures.stop_together([broker for broker in reached if self._brokers[broker].id in servers])

    def _picked_with(self, link: Link, end: int) -> set[int]:
        """Return an end and the standbys that it may pick without any failure."""
        brokers, picked = self._brokers, {end}
        for choice in link.address_choices:
            if choice.at_head == (end == link.head) and brokers[end].id in choice.brokers:
                standbys = dict(link.alternatives)[end]
                picked.update(standby for standby in standbys if brokers[standby].id in choice.brokers)
        return picked


class _Choices:
    """The new address choices. The links of one connection and one dialling process move together, and share one."""

    def __init__(self, topology: Topology) -> None:
        self._brokers = topology.brokers
        self._known: dict[object, AddressChoice] = {}

    def staying(self, link: Link, addresses: Sequence[int], *, can_return: bool) -> AddressChoice:
        """Return the choice among an end of a link and some of its standbys."""
        key = self._key(link, addresses[0], addresses)
        if key not in self._known:
            first, *standbys = names = tuple(self._brokers[number].id for number in addresses)
            any_standby = joined([f"`{name}`" for name in standbys], "or")
            advice = f"let the topic also arrive while the link is at {any_standby}"
            cause = ChoiceCause(
                reason=phrase("link-stays", first=first, standbys=any_standby),
                advice=f"{advice}, or configure its broker to return to `{first}`" if can_return else advice,
                place=link.place.below("alternatives" if link.returns is None else "returns"),
            )
            name = f"{link.id} stays {len(self._known)}"
            self._known[key] = AddressChoice(name, at_head=False, brokers=names, cause=cause, follows_failure=True)
        return self._known[key]._replace(at_head=addresses[0] == link.head)

    def at_random(self, link: Link) -> Iterator[AddressChoice]:
        """Yield the choice among all addresses, for each end of a link that has several."""
        for end, standbys in link.alternatives:
            others = (standby for standby in standbys if standby not in (link.tail, link.head))
            addresses = [*dict.fromkeys((end, *others))]
            if len(addresses) < 2:
                continue
            key = self._key(link, end, addresses)
            if key not in self._known:
                names = tuple(self._brokers[number].id for number in addresses)
                cause = ChoiceCause(
                    reason=phrase("shuffled-uris", brokers=listed(names)),
                    advice="let the topic arrive through each of these brokers, or remove `alternatives`",
                    place=link.place.below("alternatives"),
                )
                name = f"{link.id} picks {len(self._known)}"
                self._known[key] = AddressChoice(name, at_head=False, brokers=names, cause=cause)
            yield self._known[key]._replace(at_head=end == link.head)

    def among_learnt(self, link: Link, addresses: Sequence[int]) -> Iterator[AddressChoice]:
        """Yield the choices of a link that returns. It still tries the learnt servers of a cluster in any order."""
        end = addresses[0]
        if (dialling := link.wiring.dialling(at_head=end == link.head)) is None:
            return
        learnt = [number for number in addresses if self._brokers[number].id in dialling.learnt]
        for cluster in dialling.clusters:
            servers = [number for number in learnt if self._brokers[number].id in cluster.servers]
            if len(servers) < 2:
                continue
            key = self._key(link, end, servers)
            if key not in self._known:
                names = tuple(self._brokers[number].id for number in servers)
                any_server = joined([f"`{name}`" for name in names], "or")
                advice = f"let the topic also arrive while the link is at {any_server}"
                cause = ChoiceCause(phrase("any-learnt-server", servers=any_server), advice, place=link.place)
                name = f"{link.id} learns {len(self._known)}"
                self._known[key] = AddressChoice(name, at_head=False, brokers=names, cause=cause)
            yield self._known[key]._replace(at_head=end == link.head)

    def _key(self, link: Link, end: int, addresses: Sequence[int]) -> object:
        dialler = self._brokers[link.tail if end == link.head else link.head]
        if dialler.part_of is not None:
            dialler = self._brokers[dialler.part_of]
        # A connection may have the name of another link.
        connection = link.connection or link.id, link.connection is None
        return connection, dialler.host or dialler.id, end, frozenset(addresses)


class _Demand(NamedTuple):
    """The `subscribers` with the filter `subscribed` need some `topics`. Without `publishers`, any message does."""

    subscribed: str
    topics: str
    publishers: Collection[int] | None
    subscribers: Collection[int]


def with_refusals(topology: Topology) -> Sequence[Link]:
    """Return the links, each with a filter that denies the required topics which it would not get.

    For example, a NATS leaf node may receive ``cmd.pump.*``. It never tells its hub of a subscription to
    ``cmd.*.stop``, so that subscriber misses ``cmd.pump.stop``. A link gets such a filter only if a required route
    crosses it. The filter therefore changes no result of a topology whose requirements hold.
    """
    refusals = _Refusals(topology)
    return [refusals.applied_to(link) if _refused_by(link) else link for link in topology.links]


def _refused_by(link: Link) -> frozenset[str]:
    return link.wiring.refuses.union(*(variant.refuses for variant in link.wiring.variants))


class _Refusals:
    def __init__(self, topology: Topology) -> None:
        self._topology = topology

    def applied_to(self, link: Link) -> Link:
        """Return a link whose filters, and those of its variants, start with the topics that it does not get."""
        unmet = [*self._unmet(link)]
        if not (unmet and link.filters):
            return link

        def denied(refuses: frozenset[str]) -> list[str]:
            return [*dict.fromkeys(demand.topics for demand in unmet if demand.subscribed in refuses)]

        own = (LinkFilter(link.filters[0].place, topics, deny=True) for topics in denied(link.wiring.refuses))
        variants = []
        for variant in link.wiring.variants:
            added = [(topics, True) for topics in denied(variant.refuses)]
            variants.append(variant._replace(filters=(*added, *variant.filters)) if variant.filters else variant)
        subscriptions = listed([*dict.fromkeys(demand.subscribed for demand in unmet)])
        selector = LinkSelector(
            reason=phrase("subscription-not-passed-on", subscriptions=subscriptions),
            advice=f"subscribe to a subject that the link allows in full, or let it allow all of {subscriptions}",
            location=None,
            denied=frozenset(demand.topics for demand in unmet),
        )
        wiring = link.wiring._replace(variants=tuple(variants))
        return replace(link, filters=(*own, *link.filters), wiring=wiring, selector=selector)

    def _unmet(self, link: Link) -> Iterator[_Demand]:
        """Yield the demands that need a link, and whose subscription it may refuse."""
        refused = _refused_by(link)
        after = self._beyond(link, is_forward=True)
        waiting = [demand for demand in self._demands if self._meets(demand.subscribers, "subscribers", after)]
        before: set[int] | None = None
        for demand in waiting:
            if demand.subscribed not in refused:
                continue
            if demand.publishers is None:
                # Nothing says which topics exist, so a subscription that passes may need those that the two share.
                passing = (other.subscribed for other in waiting if other.subscribed not in refused)
                if not any(overlap(demand.subscribed, other, self._topology.syntax) for other in passing):
                    yield demand
                continue
            before = self._beyond(link, is_forward=False) if before is None else before
            if self._meets(demand.publishers, "publishers", before):
                yield demand

    def _meets(self, homes: Collection[int], role: Role, brokers: set[int]) -> bool:
        """Return whether the clients of some `homes` may be at one of the `brokers`, also after a takeover."""
        takeover = self._topology.takeover
        return any(not brokers.isdisjoint((home, *targets_of(takeover, home, role))) for home in homes)

    def _beyond(self, link: Link, *, is_forward: bool) -> set[int]:
        """Return the brokers that a message reaches after a link, or else those from which it reaches the link."""
        links_at = self._links_at[is_forward]
        states = [(end, link.connection) for end in _ends(link, at_head=is_forward)]
        seen = set(states)
        for broker, barred in states:
            for other in links_at.get(broker, ()):
                if other.connection in (barred, link.connection):
                    continue
                new = {(end, other.connection) for end in _ends(other, at_head=is_forward)} - seen
                seen |= new
                states += new
        return {broker for broker, _ in states}

    @cached_property
    def _links_at(self) -> dict[bool, dict[int, list[Link]]]:
        """Index the links that keep a subscription as it is: under True by their tails, under False by their heads."""
        index: dict[bool, dict[int, list[Link]]] = {True: defaultdict(list), False: defaultdict(list)}
        for link in self._topology.links:
            renames = any(entry.strip or entry.add for entry in link.filters or ())
            if link.wiring.noun and link.choice is None and not renames:
                for is_forward in index:
                    for end in _ends(link, at_head=not is_forward):
                        index[is_forward][end].append(link)
        return index

    @cached_property
    def _demands(self) -> list[_Demand]:
        topology, demands = self._topology, []
        published = [(topic.filter, topic.publishers) for topic in topology.topics if topic.publishers]
        published += [(interest.filter, (interest.broker,)) for interest in topology.publications or ()]
        subscriptions: list[tuple[str, Collection[int]]] = []
        subscriptions += [(interest.filter, (interest.broker,)) for interest in topology.subscriptions or ()]
        for topic in topology.topics:
            sharing = topology.sharing.get(topic.name)
            if not topic.publishers:
                subscriptions.append((topic.filter, topic.subscribers))
            elif topic.arrives_as:
                demands.append(_Demand(topic.arrives_as, topic.arrives_as, topic.publishers, topic.subscribers))
            else:
                subscribed = topic.filter if sharing is None else sharing.subscribed
                demands.append(_Demand(subscribed, topic.filter, topic.publishers, topic.subscribers))
        if not published:
            return [*demands, *(_Demand(subscribed, subscribed, None, at) for subscribed, at in subscriptions)]
        wildcards = {subscribed for link in topology.links for subscribed in _refused_by(link)}
        for (subscribed, subscribers), (key, publishers) in product(subscriptions, published):
            if subscribed in wildcards and overlap(subscribed, key, topology.syntax):
                common = common_filters(subscribed, key, topology.syntax) or [subscribed]
                demands += (_Demand(subscribed, topics, publishers, subscribers) for topics in common)
        return demands


def _ends(link: Link, *, at_head: bool) -> tuple[int, ...]:
    end = link.head if at_head else link.tail
    return end, *dict(link.alternatives).get(end, ())


class PossibleFailures:
    """The failures that the checks of one bridged topology cover."""

    def __init__(self, topology: Topology, membership: ClusterMembership) -> None:
        self._topology = topology
        self._membership = membership
        self._tolerate = topology.tolerate or Tolerate()

    def stop_link(self, link: Link) -> bool:
        """Return whether the wire of a link may fail."""
        return bool(self._tolerate.links) or _wire_of(link) in self._wires

    def stop_together(self, brokers: Collection[int]) -> bool:
        """Return False if no checked failure stops all of some brokers at once."""
        if not self.brokers.issuperset(brokers):
            return False
        if self._tolerate.domain_counts or any(down.issuperset(brokers) for down in self._down_in_colours):
            return True
        remaining = set(brokers)
        largest = sorted((len(remaining & down) for down in self._down_in_groups), reverse=True)
        for case in self._tolerate.cases:
            if len(remaining) <= case.brokers.most + sum(largest[: case.groups.most + case.sites.most]):
                return True
        return len(remaining) == 1  # It may restart.

    @cached_property
    def brokers(self) -> set[int]:
        """Return the brokers that may fail or restart."""
        topology, membership, tolerate = self._topology, self._membership, self._tolerate
        failing: set[int] = set()
        cases, may_restart = tolerate.cases, tolerate.restarts or tolerate.domain_counts
        for number, broker in enumerate(topology.brokers):
            members = max(1, len(membership.runners.get(number, ())))
            is_tolerated = any(case.brokers.allows(number) and members <= case.brokers.most for case in cases)
            if is_tolerated or (may_restart and not broker.external):
                failing.add(number)
        for colour in self._colours:
            failing.update(membership.failing(colour.failed_brokers, colour.failed_members)[0])
        for group in self._groups:
            failing.update(membership.failing(group.brokers, group.members)[0])
        return set(topology.with_hosted(failing))

    @cached_property
    def _down_in_colours(self) -> list[set[int]]:
        return [self._down(colour.failed_brokers, colour.failed_members) for colour in self._colours]

    @cached_property
    def _down_in_groups(self) -> list[set[int]]:
        return [self._down(group.brokers, group.members) for group in self._groups]

    def _down(self, brokers: Collection[int], members: Collection[str]) -> set[int]:
        return set(self._topology.with_hosted(self._membership.failing(brokers, members)[0]))

    @cached_property
    def _groups(self) -> list[Group]:
        """Return the groups and sites that may fail."""
        cases, groups = self._tolerate.cases, []
        for number, group in enumerate(self._topology.groups):
            if any(case.groups.allows(number) or case.sites.allows(number) for case in cases):
                groups.append(group)
        return groups

    @cached_property
    def _colours(self) -> list[Colour]:
        return [colour for colour in self._topology.colours if not colour.incomplete]

    @cached_property
    def _wires(self) -> set[tuple[str, bool]]:
        numbers = [number for colour in self._colours for number in colour.failed_links]
        numbers += [number for group in self._groups for number in group.links]
        return {_wire_of(self._topology.links[number]) for number in numbers}


def _wire_of(link: Link) -> tuple[str, bool]:
    """Identify the wire of a link. A wire may have the name of another link."""
    return link.wire or link.id, link.wire is None

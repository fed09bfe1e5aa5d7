"""Describes each RabbitMQ cluster with its members and stores, for the cluster checks that all products share.

A `Store` is something that only some members hold, and whose loss stops messages: a queue, the address through which a
link connects, or a static shovel.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.model.facts.stores import Cluster, Location, Store, StoreSetting
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import link_id, location_of, node_names
from momlint.model.network.network import Network
from momlint.model.network.topics import EVERYTHING
from momlint.readers.products.rabbitmq.clustering.membership import RabbitMembership
from momlint.readers.products.rabbitmq.clustering.replication import Replicator
from momlint.readers.products.rabbitmq.model import DependentLink, QueueUse, rabbit
from momlint.readers.products.rabbitmq.objects.declarations import RabbitQueue, Vhost
from momlint.readers.products.rabbitmq.reading.definitions import with_policies
from momlint.readers.products.rabbitmq.reading.durability import queue_durability, redelivery_durability

#: Before this release, one chosen node takes over the links of a failed one, and tries only once. If that node fails
#: too, or the metadata store is electing a leader, the links stay down.
_RECLAIMS_LINKS_FROM: Final = 4, 3, 3


def clusters(brokers: Sequence[Broker], network: Network) -> Iterator[Cluster]:
    """Yield one cluster for the nodes that linking has merged, and one for each other broker."""
    nodes_by_leader: dict[str, list[Broker]] = defaultdict(list)
    leaders_first = sorted(brokers, key=lambda broker: rabbit(broker).leader != broker.id)
    for broker in leaders_first:
        nodes_by_leader[rabbit(broker).leader].append(broker)
    taken: set[str] = set()
    for nodes in nodes_by_leader.values():
        yield _ClusterFacts(RabbitMembership(nodes, network.peers, taken), nodes_by_leader, network).cluster()


class _ClusterFacts:
    """Builds the `Cluster` of one set of nodes."""

    def __init__(
        self, membership: RabbitMembership, nodes_by_leader: dict[str, list[Broker]], network: Network
    ) -> None:
        self._membership = membership
        self._nodes_by_leader = nodes_by_leader
        self._network = network
        self._leader = membership.nodes[0]
        self._server = rabbit(self._leader)
        self._replicator = Replicator(membership)

    def cluster(self) -> Cluster:
        membership, location = self._membership, self._membership.members[0].location
        stores = [*self._queues()]
        if len(membership.members) > 1:
            stores += (*self._addresses(), *self._static_shovels())
        return Cluster(
            self._network.peers.name_of(self._leader),
            location,
            node_names(self._network, self._leader),
            membership.members,
            tuple(stores),
            quorum=membership.quorum(),
            server_noun="node",
            subscriber_store=self._replicator.subscriber_store(location),
            is_size_known=membership.is_size_known,
            has_shared_address=any(facts.has_shared_address and facts.replicas for facts in membership.facts),
            assumes=("persistent-messages", *sorted(self._replicator.assumes)),
            moving_links_assume=("links-move",) if self._may_orphan_links() else (),
        )

    def _may_orphan_links(self) -> bool:
        """Return whether it runs a link that moves between its nodes, on a release that is old or unknown."""
        version = self._server.definitions.version
        if version.numbers and version.at_least(*_RECLAIMS_LINKS_FROM):
            return False
        for server in map(rabbit, self._membership.nodes):
            if server.federations or any(not shovel.static_name for shovel in server.shovels):
                return True
        return False

    def _queues(self) -> Iterator[Store]:
        """Yield the declared queues, and those that only links name."""
        uses: dict[str, dict[str, list[QueueUse]]] = defaultdict(lambda: defaultdict(list))
        for use in self._server.queue_uses:
            uses[use.vhost][use.queue.name].append(use)
        for vhost in self._server.definitions.vhosts.values():
            node, used = self._network.peers.name(self._leader.id, self._server.keys[vhost.name]), uses[vhost.name]
            for name in {**vhost.queues, **used}:
                queue, owner = self._declaration(vhost, name, used.get(name, ()))
                store = self._replicator.store(vhost, queue, owner, node)
                if name in vhost.queues:
                    backlog = queue_durability(vhost, name)
                    store = store._replace(limits=backlog.limits and backlog.limits._replace(max_age=backlog.expiry))
                    store = store._replace(acknowledged=redelivery_durability(owner, with_policies(vhost, queue)))
                if name in used:
                    links = (id_ for use in used[name] for id_ in self._link_ids(use.link))
                    store = store._replace(links=tuple(dict.fromkeys(links)))
                if name in vhost.queues and self._network.peers.manifest.reads_bound_queues:
                    store = store._replace(subscribed=self._subscribed(vhost, name, is_linked=name in used))
                yield store

    def _subscribed(self, vhost: Vhost, queue: str, *, is_linked: bool) -> tuple[str, ...]:
        """Return the filters of the topics that enter a queue. The bindings of a link's queue serve only that link."""
        routes = self._server.routes
        if routes is None:
            return ()
        own = routes.label("queue", queue)
        filters = () if is_linked else routes.topics(vhost.name, [("queue", queue, [EVERYTHING])])
        if any(denies for _, denies in filters):
            return (own,)
        return (own, *(pattern for pattern, _ in filters if not pattern.startswith(f"{own}.")))

    def _declaration(self, vhost: Vhost, name: str, uses: Sequence[QueueUse]) -> tuple[RabbitQueue, Broker]:
        """Return the declaration that creates a queue, and the broker whose config files hold it.

        `uses` lists the links that use the queue. One of them declares it if the definitions do not.
        """
        declared = vhost.queues.get(name)
        if declared is not None and (declared.replication is not None or not uses):
            return declared, self._leader
        use = next((use for use in uses if use.queue.replication is not None), uses[0])
        queue, definitions = use.queue, self._server.definitions
        is_typed = queue.replication is not None and queue.replication.type is not None
        if not is_typed and (definitions.open or definitions.partial):
            queue = queue._replace(replication=None)  # An application may declare it first, with any type.
        return queue, self._network.brokers[use.link.broker]

    def _addresses(self) -> Iterator[Store]:
        """Yield a store for each link whose addresses reach only some members."""
        for link, addresses in self._server.entrances:
            owner = self._network.brokers[link.broker]
            owners = self._nodes_by_leader.get(owner.id, [owner])
            reached = [self._membership.reached(owners, address) for address in addresses]
            if None not in reached:
                holders = tuple(dict.fromkeys(name for names in reached for name in names or ()))
                hosts = ", ".join(dict.fromkeys(address.host for address in addresses))
                advice = "give the link the address of every node, or one address that leads to all of them"
                yield from self._stopping(
                    name=hosts,
                    noun="address",
                    location=location_of(owner, addresses[0].at),
                    holders=holders,
                    link=link,
                    advice=advice,
                )

    def _static_shovels(self) -> Iterator[Store]:
        """Yield a store for each static shovel that only some members run."""
        for name, location, nodes, link in self._server.static_shovel_nodes:
            advice = "declare it as a dynamic shovel, which moves to a working node"
            yield from self._stopping(
                name,
                noun="static shovel",
                location=location,
                holders=self._membership.of_nodes(nodes),
                link=link,
                advice=advice,
            )

    def _stopping(
        self, name: str, noun: str, location: Location, holders: tuple[str, ...], link: DependentLink, advice: str
    ) -> Iterator[Store]:
        """Yield the store that stops a link when all of `holders` fail, unless they are the whole cluster."""
        links = tuple(self._link_ids(link))
        if links and 0 < len(holders) < len(self._membership.members):
            setting = StoreSetting(location, advice)
            store = Store(
                name,
                noun,
                location,
                node="",
                copies=len(holders),
                needs=1,
                holders=holders,
                copies_setting=setting,
                links=links,
            )
            yield store._replace(holds_nothing=True)

    def _link_ids(self, link: DependentLink) -> Iterator[str]:
        owner = self._network.brokers[link.broker]
        if link.at is None:
            name = self._network.peers.name_of(owner)
            return (f"{name}.{route}" for route in link.routes)
        return (link_id(self._network, owner, route) for route in owner.routes if route.at == link.at)

"""Describes each RabbitMQ cluster with its members and stores, for the cluster checks that all products share.

A `Store` is something that only some members hold, and whose loss stops messages: a queue, the address through which a
link connects, or a static shovel.

`RabbitMembership` lists the members, and finds those that an address or a node name stands for.

`Replicator` works out how many copies each queue has, and which settings decide that. A classic queue has one copy,
unless a policy mirrors it before RabbitMQ 4.0. A quorum queue or a stream has the number that its arguments, its
policies or the node's defaults request, up to the size of the cluster. `Replicator.store` describes each queue as a
`Store` for the cluster checks.

The model omits one risk: a node that is killed just after it has declared a quorum queue can lose the only replica.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.model.facts.stores import Cluster, ClusterMember, Location, Racks, Store, StoreSetting, majority
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import link_id, location_of, node_names
from momlint.model.network.network import Network
from momlint.model.network.peers import Peers
from momlint.model.network.topics import EVERYTHING
from momlint.readers.products.rabbitmq.model import DependentLink, QueueUse, rabbit
from momlint.readers.products.rabbitmq.nodes.node_facts import NodeFacts, first_label
from momlint.readers.products.rabbitmq.objects.declarations import (
    EXPORT,
    QueueReplication,
    RabbitPolicy,
    RabbitQueue,
    Vhost,
)
from momlint.readers.products.rabbitmq.reading.definitions import with_policies
from momlint.readers.products.rabbitmq.reading.durability import queue_durability, redelivery_durability
from momlint.source.origin import Sourced

#: Before this release, one chosen node takes over the links of a failed one, and tries only once. If that node fails
#: too, or the metadata store is electing a leader, the links stay down.
_RECLAIMS_LINKS_FROM: Final = 4, 3, 3

_TYPES: Final = {
    **dict.fromkeys(("classic", "rabbit_classic_queue"), "classic"),
    **dict.fromkeys(("quorum", "rabbit_quorum_queue"), "quorum"),
    **dict.fromkeys(("stream", "rabbit_stream_queue"), "stream"),
}
_DEFAULT_GROUP_SIZE: Final = 3
#: Earlier releases ignore a member placement tag.
_PLACES_BY_TAG_FROM: Final = (4, 4)
_NEW_QUEUE: Final = "declare a new queue, bind it, and delete the old one after its consumers have drained it"
_NEW_TYPE: Final = f"a queue's type cannot change in place, so {_NEW_QUEUE}"
_NEW_UPSTREAM_QUEUE: Final = (
    "a queue's type cannot change in place, so stop the publishers, let the link drain its queue at the upstream, "
    "and delete that queue"
)
_GROWING: Final = {
    "quorum": "the group size applies only to a new queue, and a declaration with another size fails; "
    "grow an existing queue with `rabbitmq-queues add_member` on each further node",
    "stream": "the size applies only to a new stream, and a declaration with another size may fail; "
    "grow an existing stream with `rabbitmq-streams add_replica` on each further node",
}
_NOUNS: Final = {"classic": "classic queue", "quorum": "quorum queue", "stream": "stream"}

#: Every node votes, so the checks put "add members" before this advice.
_ADD_NODES: Final = "keep the number of nodes odd"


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


class _Size(NamedTuple):
    """A requested number of copies (None if it is unknown), the location of its setting, and advice to change it."""

    copies: int | None
    location: Location
    advice: str
    #: Whether the user wrote the number.
    is_stated: bool = False


class Replicator:
    """Describes the queues of one cluster as stores. `assumes` collects the conditions that their copies need."""

    def __init__(self, membership: RabbitMembership) -> None:
        self._membership = membership
        self._leader = leader = membership.nodes[0]
        self._size = len(membership.members)
        self._version = rabbit(leader).definitions.version
        self.assumes: set[str] = set()
        facts = membership.facts
        self._has_known_defaults = bool(facts) and all(node.has_known_defaults for node in facts)
        self._queue_type = next((node.queue_type for node in facts if node.queue_type), None)
        self._group_size = next((node.group_size for node in facts if node.group_size), None)
        self._placement_tag = next((node.placement_tag for node in facts if node.placement_tag), None)
        self._has_default_mirroring = any(node.has_default_mirroring for node in facts)
        self._may_mirror = self._has_default_mirroring or has_mirroring(leader)
        self._lone_import = next(self._lone_imports(), None)

    def store(self, vhost: Vhost, queue: RabbitQueue, owner: Broker, node: str) -> Store:
        """Describe a queue of the topology's broker `node`. Its locations are in the texts of `owner`."""
        replication, location = queue.replication, location_of(owner, queue.at)
        if replication is None:
            return self._of_unknown_type(queue, location, node)
        if replication.type:
            kind = _TYPES.get(replication.type.text)
        elif replication.transient:
            kind = "classic"
        else:
            kind = self._default_type(vhost)
        if kind is None:
            return self._of_unknown_type(queue, location, node)
        if kind == "classic":
            return self._classic(vhost, queue, replication, owner, Store(queue.name, _NOUNS[kind], location, node))
        size = self._quorum_size(vhost, queue, owner) if kind == "quorum" else self._stream_size(vhost, queue, owner)
        # A queue keeps the size that it has at its declaration, unless the nodes grow it to a target size.
        if self._size > 1 and size.copies != 1 and not (kind == "quorum" and self._target(vhost, queue)):
            size = self._size_at_declaration(size, location)
        copies = self._capped(size.copies)
        # RabbitMQ caps the size silently, and development stacks run the same definitions on one node.
        is_excessive = size.is_stated and self._size > 1 and copies is not None and copies != size.copies
        return Store(
            queue.name,
            noun=_NOUNS[kind],
            location=location,
            node=node,
            copies=copies,
            needs=None if copies is None else majority(copies),
            copies_setting=StoreSetting(size.location, size.advice, "" if is_excessive else _GROWING[kind]),
            is_majority=True,
            requested_copies=size.copies if is_excessive else None,
            medium="disk",
            grows_to=self._target(vhost, queue) if kind == "quorum" else 0,
            racks=self._racks(vhost, queue, owner) if kind == "quorum" and 1 < (copies or 0) < self._size else None,
        )

    def _racks(self, vhost: Vhost, queue: RabbitQueue, owner: Broker) -> Racks | None:
        """Return unknown racks for a quorum queue that may spread its members by a node tag, and otherwise None."""
        assert queue.replication is not None
        policies = vhost.candidate_policies(queue.name, "quorum_queues")
        has_policy = any("member-placement-tag" in policy.settings for policy in policies)
        has_tag = queue.replication.placement_tag or has_policy or self._placement_tag
        if not has_tag or not self._version.at_least(*_PLACES_BY_TAG_FROM):
            return None
        advice = "give the nodes that fail together one value of the member placement tag"
        return Racks(StoreSetting(location_of(owner, queue.at), advice), is_known=False)

    def subscriber_store(self, location: Location) -> Store:
        """Describe the durable queue that a subscriber declares itself, and whose type it chooses."""
        return Store(
            name="",
            noun="queue",
            location=location,
            node="",
            copies=self._lone_copy(),
            needs=self._lone_copy(),
            medium="disk",
        )

    def _lone_copy(self) -> int | None:
        """Return the copies of a queue of any type, which are known only on a single node."""
        return 1 if self._size == 1 and self._membership.is_size_known else None

    def _of_unknown_type(self, queue: RabbitQueue, location: Location, node: str) -> Store:
        is_durable = queue.replication is None or queue.replication.is_durability_known
        copies = self._lone_copy()
        return Store(
            queue.name,
            noun="queue",
            location=location,
            node=node,
            copies=copies,
            needs=copies,
            medium="disk" if is_durable else None,
        )

    def _default_type(self, vhost: Vhost) -> str | None:
        if vhost.queue_type and vhost.queue_type != "undefined":
            return _TYPES.get(vhost.queue_type)
        if self._queue_type is not None:
            return _TYPES.get(self._queue_type.value)
        # An export states the type of each queue that is not classic, and no node has a default before 3.13.
        is_classic = not self._membership.facts or not self._version.at_least(3, 13)
        return "classic" if self._has_known_defaults or is_classic else None

    def _capped(self, count: int | None) -> int | None:
        """Limit a number of copies to the size of the cluster. Return None if the result is unknown."""
        if count is None or (count > self._size and not self._membership.is_size_known):
            return None
        return min(count, self._size)

    def _classic(
        self, vhost: Vhost, queue: RabbitQueue, replication: QueueReplication, owner: Broker, store: Store
    ) -> Store:
        """Complete the store of a classic queue with its medium, its mirrors and the advice to replicate it."""
        location = location_of(owner, replication.type.at) if replication.type else store.location
        if replication.is_internal:
            advice = "set the upstream's `queue-type` to `quorum`, which needs RabbitMQ 3.13.1 at the downstream"
            setting = StoreSetting(location, advice, _NEW_UPSTREAM_QUEUE)
        else:
            advice = "make it a durable quorum queue with {count} replicas: set the argument `x-queue-type` to `quorum`"
            setting = StoreSetting(location, advice, _NEW_TYPE)
        store = store._replace(
            copies_setting=setting, is_majority=True, medium="disk" if replication.is_durability_known else None
        )
        if replication.transient:
            migration = f"a queue's flags cannot change in place, so {_NEW_QUEUE}"
            setting = StoreSetting(
                location_of(owner, replication.transient.at), "declare the queue as durable", migration
            )
            store = store._replace(medium="memory", medium_setting=setting)
        return self._mirrored(vhost, queue, store) if self._may_mirror and self._lone_copy() is None else store

    def _mirrored(self, vhost: Vhost, queue: RabbitQueue, store: Store) -> Store:
        """Apply the mirroring policies, which RabbitMQ 4.0 removed. A newer broker can import an old export."""
        version = self._version
        if version.numbers and version.at_least(4):
            return store
        policies = [
            policy
            for policy in vhost.candidate_policies(queue.name, "classic_queues")
            if "ha-mode" in policy.definition
        ]
        if not policies and not self._has_default_mirroring:
            return store
        ties = vhost.best_policies(queue.name, "classic_queues")
        is_uncertain = any(policy.pattern is None for policy in policies) or (
            len({policy.settings.get("ha-mode") for policy in ties}) > 1
        )
        # The number of copies is unknown unless both the running version and the mirroring policy are certain.
        if not version.numbers or version.source == EXPORT or is_uncertain or not policies:
            return store._replace(copies=None)
        policy = max(policies, key=_mirroring_rank)
        mode, holders, count = policy.settings["ha-mode"], None, None
        if mode == "all":
            count = self._size if self._membership.is_size_known else None
        elif mode == "exactly":
            count = _count(policy.settings.get("ha-params", ""))
        elif mode == "nodes":
            holders = self._membership.named(name.text for name in policy.definition.texts("ha-params"))
            count = len(holders) if holders else None
        self.assumes.add("mirrors-synchronised")
        advice = (
            "list more nodes in `ha-params`" if holders else "set `ha-mode` to `exactly` and `ha-params` to {count}"
        )
        setting = StoreSetting(
            location_of(self._leader, policy.at), advice, "new mirrors must synchronise before they count"
        )
        return store._replace(
            noun="mirrored queue",
            copies=self._capped(count),
            holders=holders,
            copies_setting=setting,
            is_majority=False,
        )

    def _quorum_size(self, vhost: Vhost, queue: RabbitQueue, owner: Broker) -> _Size:
        assert queue.replication is not None
        advice = "set the argument `x-quorum-initial-group-size` to {count}"
        if queue.replication.is_internal:
            advice = "set `quorum_queue.initial_cluster_size` to {count} at the upstream"
        if stated := queue.replication.group_size:
            size = _Size(_count(stated.text), location_of(owner, stated.at), advice, is_stated=True)
        elif default := self._group_size:
            advice = "set `quorum_queue.initial_cluster_size` to {count}"
            size = _Size(_count(default.value), (default.file, default.span), advice)
        else:
            size = _Size(_DEFAULT_GROUP_SIZE, location_of(owner, queue.at), advice)
        target = self._target(vhost, queue)
        return size._replace(copies=target, is_stated=False) if size.copies and target > size.copies else size

    def _target(self, vhost: Vhost, queue: RabbitQueue) -> int:
        """Return the size to which the nodes grow a quorum queue, or 0 if they do not."""
        reconciling = [facts for facts in self._membership.facts if facts.reconciles]
        if not reconciling or queue.replication is None:
            return 0
        policies = vhost.candidate_policies(queue.name, "quorum_queues")
        targets = [policy.settings.get("target-group-size", "") for policy in policies if policy.pattern]
        targets += (facts.target_group_size.value for facts in reconciling if facts.target_group_size)
        return max(_count(target) or 0 for target in (*targets, queue.replication.target_size))

    def _stream_size(self, vhost: Vhost, queue: RabbitQueue, owner: Broker) -> _Size:
        assert queue.replication is not None
        policy = vhost.policy(queue.name, "streams")
        if policy and (stated := policy.definition.unchecked("initial-cluster-size")):
            advice = "set `initial-cluster-size` to {count}"
            return _Size(_count(stated.text), location_of(self._leader, stated.at), advice, is_stated=True)
        advice = "set the argument `x-initial-cluster-size` to {count}"
        if stated := queue.replication.stream_size:
            return _Size(_count(stated.text), location_of(owner, stated.at), advice, is_stated=True)
        return _Size(self._size if self._membership.is_size_known else None, location_of(owner, queue.at), advice)

    def _size_at_declaration(self, size: _Size, declaration: Location) -> _Size:
        """Limit a size to the nodes that have joined when the queue is declared. It does not grow afterwards."""
        requested = min(size.copies or self._size, self._size)
        importers = [node for node in self._membership.nodes if _imports(node, declaration)]
        hints = [_hint(facts.size_hint) for facts in map(facts_of, importers) if facts]
        if self._lone_import is not None and self._lone_import[0] in importers:
            advice = (
                "set `cluster_formation.target_cluster_size_hint` to {count} and load the definitions on every node, "
                "because this node declares the queue before the others join"
            )
            return _Size(1, self._lone_import[1], advice)
        for facts in filter(None, map(facts_of, importers)):
            if (stated := facts.size_hint) and (count := _count(stated.value)) and count < requested:
                advice = (
                    "set `cluster_formation.target_cluster_size_hint` to {count}, "
                    "because this node may otherwise declare the queue before the others join"
                )
                return _Size(count, (stated.file, stated.span), advice)
        is_operated = all(facts.replicas and _hint(facts.size_hint) >= requested for facts in self._membership.facts)
        if not is_operated and min(hints, default=1) < requested:
            self.assumes.add("nodes-joined")
        return size

    def _lone_imports(self) -> Iterator[tuple[Broker, Location]]:
        """Yield each node that imports its definitions alone, because the others can join it only after its boot."""
        for node in self._membership.nodes:
            facts, settings = facts_of(node), rabbit(node).node
            # This node imports at boot and looks for no peers. It forms a cluster only if another node lists members.
            if facts and facts.boot_import and settings and not (settings.members or facts.discovers_peers):
                is_joined = any(
                    other.members for other in (rabbit(peer).node for peer in self._membership.nodes) if other
                )
                if is_joined and facts.has_known_defaults and facts.size_hint is None:
                    yield node, facts.boot_import


def _imports(node: Broker, declaration: Location) -> bool:
    """Return whether a node imports a declaration at boot."""
    facts, settings = facts_of(node), rabbit(node).node
    return bool(facts and facts.boot_import and settings and declaration[0] in settings.files)


def _hint(setting: Sourced | None) -> int:
    return (_count(setting.value) if setting else None) or 1


def _count(text: str) -> int | None:
    """Return a positive number, or None for any other text."""
    return int(text) if re.fullmatch(r"[1-9][0-9]{0,8}", text) else None


def _mirroring_rank(policy: RabbitPolicy) -> tuple[bool, bool, int]:
    """Order a policy and an operator policy as RabbitMQ merges them: the one with more mirrors wins."""
    mode = policy.settings["ha-mode"]
    count = _count(policy.settings.get("ha-params", "")) or len(policy.definition.texts("ha-params"))
    return mode == "all", mode == "exactly", count


class RabbitMembership:
    """The members of the cluster that `nodes` form. The first node represents it.

    `taken` holds the names of the members of other clusters, and gains those of this one.
    """

    def __init__(self, nodes: Sequence[Broker], peers: Peers, taken: set[str]) -> None:
        self.nodes = nodes
        self._peers = peers
        self._by_node = {node.id: tuple(_members_of(node, peers.server_name(node), taken)) for node in nodes}
        self.members = tuple(member for members in self._by_node.values() for member in members)
        self.facts = [facts for facts in map(facts_of, nodes) if facts is not None]
        self._by_host: dict[str, list[str]] = {}
        for member in self.members:
            for host in member.hosts:
                self._by_host.setdefault(host, []).append(member.name)
        self.is_size_known = self._is_size_known()

    def of_nodes(self, ids: Iterable[str]) -> tuple[str, ...]:
        """Return the names of the members that these brokers run."""
        return tuple(member.name for id_ in ids for member in self._by_node[id_])

    def named(self, node_names: Iterable[str]) -> tuple[str, ...] | None:
        """Return the members with these node names, or None if one of them is not a known member."""
        candidates = [self._by_host.get(first_label(name), []) for name in node_names]
        if not candidates or any(len(members) != 1 for members in candidates):
            return None
        return tuple(dict.fromkeys(members[0] for members in candidates))

    def reached(self, owners: Sequence[Broker], address: Address) -> tuple[str, ...] | None:
        """Return the members that an address of one of `owners` reaches, or None if it may reach any."""
        if members := self.named([address.host]):
            return members
        for owner in owners:
            resolution = self._peers.resolution(owner, address)
            if resolution.kind in ("found", "foreign", "closed"):
                ids = [id_ for id_ in resolution.replicas or resolution.targets if id_ in self._by_node]
                return self.of_nodes(ids) or None
        return None

    def quorum(self) -> Store | None:
        """Return the number of members that must work for the cluster to work, as a `Store`, or None if any one
        suffices.

        The Khepri metadata store needs a majority. With Mnesia, ``cluster_partition_handling`` decides.
        """
        size = len(self.members)
        if size < 2 or not self.facts:
            return None
        copies = size if self.is_size_known else None
        needs = majority(size) if self.is_size_known else None
        location = self.facts[0].location
        handling = next((facts for facts in self.facts if facts.partition_handling), None)
        if self._uses_khepri():
            setting = StoreSetting(location, _ADD_NODES)
            return Store(
                name="",
                noun="metadata store",
                location=location,
                node="",
                copies=copies,
                needs=needs,
                copies_setting=setting,
                is_majority=True,
            )
        if handling is None or handling.partition_handling is None:
            return None
        mode = handling.partition_handling
        vote = Store(mode.value, "partition handling", (mode.file, mode.span), copies=None, needs=None)
        if mode.value == "pause_minority":
            setting = StoreSetting(vote.location, _ADD_NODES)
            return vote._replace(copies=copies, needs=needs, copies_setting=setting, is_majority=True)
        if mode.value == "pause_if_all_down" and (listed := self.named(handling.preferred_nodes)):
            setting = StoreSetting(vote.location, "list more of the cluster's nodes under `pause_if_all_down.nodes`")
            return vote._replace(copies=len(listed), needs=1, holders=listed, copies_setting=setting)
        return None if mode.value in ("ignore", "autoheal") else vote

    def _uses_khepri(self) -> bool:
        """Return whether a new cluster keeps its metadata in Khepri, which ignores the partition handling."""
        definitions, flags = rabbit(self.nodes[0]).definitions, self.facts[0].feature_flags
        if not definitions.version.numbers and has_mirroring(self.nodes[0]):
            return False  # No version with mirrored queues has it by default.
        if "khepri_db" in flags:
            return re.search(r"-\s*khepri_db", flags) is None
        return definitions.version.at_least(4, 2)

    def _is_size_known(self) -> bool:
        """Return whether the input shows every member of the cluster."""
        if not self.facts:
            # A definitions file stands for one broker, unless it is evidently meant for a cluster.
            return not any(map(_asks_for_copies, self.nodes))
        if len(self.facts) < len(self.nodes) or not all(facts.is_size_known for facts in self.facts):
            return False
        for node in self.nodes:
            settings = rabbit(node).node
            if settings is None:
                continue
            if settings.has_unknown_member:
                return False
            for address in settings.members:
                if self._peers.target(node, address) is None and first_label(address.host) not in self._by_host:
                    return False
            # A registry or a DNS name may list nodes that run elsewhere.
            has_registry = any(".k8s." not in key for key, _ in settings.discovery)
            if has_registry and len(self.members) == 1:
                return False
        return True


def facts_of(node: Broker) -> NodeFacts | None:
    """Return the facts about a node, or None if the input has only its definitions."""
    settings = rabbit(node).node
    return settings.facts if settings else None


def has_mirroring(broker: Broker) -> bool:
    """Return whether a policy of a cluster mirrors classic queues."""
    vhosts = rabbit(broker).definitions.vhosts.values()
    policies = (policy for vhost in vhosts for policy in (*vhost.policies, *vhost.operator_policies))
    return any("ha-mode" in policy.definition for policy in policies)


def _asks_for_copies(broker: Broker) -> bool:
    """Return whether the definitions mirror a queue, or give one a size other than 1."""
    queues = (queue for vhost in rabbit(broker).definitions.vhosts.values() for queue in vhost.queues.values())
    stated = (queue.replication for queue in queues if queue.replication)
    sizes = (size for replication in stated for size in (replication.group_size, replication.stream_size) if size)
    return has_mirroring(broker) or any(size.text != "1" for size in sizes)


def _members_of(node: Broker, name: str, taken: set[str]) -> Iterable[ClusterMember]:
    facts = facts_of(node)
    if facts is None:
        return [ClusterMember(name, location_of(node, node.nodes[0].at), workload=node.id, runner=node.id)]
    pods = facts.replicas if taken.isdisjoint(facts.replicas) else [f"{name}/{pod}" for pod in facts.replicas]
    taken.update(pods)
    member = ClusterMember(name, facts.location, "", facts.data, facts.changing_name, workload=node.id, runner=node.id)
    replicas = zip(pods, facts.replicas, strict=True)
    members = [member._replace(name=pod, hosts=(first_label(replica),)) for pod, replica in replicas]
    return members or [member._replace(hosts=tuple(facts.hosts))]

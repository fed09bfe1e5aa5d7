"""Works out how many copies each RabbitMQ queue has, and which settings decide that.

A classic queue has one copy, unless a policy mirrors it before RabbitMQ 4.0. A quorum queue or a stream has the number
that its arguments, its policies or the node's defaults request, up to the size of the cluster. `Replicator.store`
describes each queue as a `Store` for the cluster checks.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.model.facts.stores import Location, Racks, Store, StoreSetting, majority
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.readers.products.rabbitmq.clustering.membership import RabbitMembership, facts_of, has_mirroring
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.objects.declarations import (
    EXPORT,
    QueueReplication,
    RabbitPolicy,
    RabbitQueue,
    Vhost,
)
from momlint.source.origin import Sourced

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

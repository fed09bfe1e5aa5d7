"""Relates the members of clusters to the brokers of a topology that they run.

A member can be a broker by itself, as a NATS server is. Several members can also run the same broker, as the nodes of
RabbitMQ do. That broker stops only when all of them have failed.

A *floating* node is a stream that one member declares and the whole cluster holds. It also stops only when all members
have failed. The *namesakes* of a broker are the same account at the other members.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from functools import cached_property
from typing import NamedTuple

from momlint.model.facts.stores import Cluster, ClusterMember
from momlint.model.topology.resolved import Broker, Topology

#: Marks the name of a single member, which may also be the name of its cluster.
MEMBER_PREFIX = "member:"


def declared_members(topology: Topology) -> dict[int, tuple[ClusterMember, ...]]:
    """Return the members of each broker that the topology file declares as a cluster."""
    members = {cluster.name: cluster.members for cluster in topology.clusters if cluster.is_designed}
    if not members:
        return {}
    return {number: members[broker.id] for number, broker in enumerate(topology.brokers) if broker.id in members}


def has_members_or_zones(topology: Topology) -> bool:
    """Return whether the topology file declares a cluster, or tolerates the loss of a ``zone`` or of a cluster."""
    has_members = any(cluster.is_designed for cluster in topology.clusters)
    has_members = has_members or any(broker.member_sites for broker in topology.brokers)
    return has_members or any(group.noun in ("zone", "cluster") for group in topology.groups)


class MemberSet(NamedTuple):
    """The names of the members that run the same `brokers`. `name` is that of their process in the topology."""

    name: str
    members: tuple[str, ...]
    brokers: tuple[int, ...]
    #: Whether `members` is complete.
    is_size_known: bool = True


class Floating(NamedTuple):
    """A node that any of `members` can run. It is normally part of the broker `anchor`.

    `homes` are the brokers that can take the anchor's place: the same account at the members, in order of preference.
    """

    anchor: int
    homes: tuple[int, ...]
    members: tuple[str, ...]


class ClusterMembership:
    """The members of one topology's clusters. Brokers are indices into `brokers`."""

    def __init__(self, brokers: Sequence[Broker], clusters: Sequence[Cluster]) -> None:
        self._brokers = brokers
        self.clusters = clusters
        self._several = [cluster for cluster in clusters if len(cluster.members) > 1]

    @cached_property
    def merged(self) -> list[MemberSet]:
        """Return the sets of several members."""
        return [
            member_set
            for cluster in self._several
            for member_set in self._sets_of(cluster)
            if len(member_set.members) > 1
        ]

    @cached_property
    def floating(self) -> dict[int, Floating]:
        """Return the floating nodes."""
        parts = {broker.id: number for number, broker in enumerate(self._brokers) if broker.part_of is not None}
        floating: dict[int, Floating] = {}
        if not parts:
            return floating
        for cluster in self.clusters:
            servers = [member for member in cluster.members if member.broker]
            if not servers:
                continue
            for store in cluster.stores:
                if store.node in parts and (anchor := self._brokers[parts[store.node]].part_of) is not None:
                    preferred = [member for member in cluster.holders_of(store) if member.broker]
                    homes = self._namesakes(anchor, [*preferred, *servers])
                    if homes != (anchor,) or len(cluster.members) > 1:
                        members = tuple(member.name for member in cluster.members)
                        floating[parts[store.node]] = Floating(anchor, homes, members)
        return floating

    @cached_property
    def peers(self) -> dict[int, tuple[int, ...]]:
        """Return the brokers to which a shared address moves the clients of each broker: its namesakes."""
        return self._namesakes_in(cluster for cluster in self._several if cluster.has_shared_address)

    @cached_property
    def namesakes(self) -> dict[int, tuple[int, ...]]:
        """Return the namesakes of each broker that has any."""
        return self._namesakes_in(self._several)

    def peers_of(self, broker: int, protocol: str) -> tuple[int, ...]:
        """Return the namesakes that a client can move to without listing them, as it learns or shares their address."""
        name = self._brokers[broker].id
        if any(cluster.advertises_to == protocol and name in cluster.nodes for cluster in self._several):
            return self.namesakes.get(broker, ())
        return self.peers.get(broker, ())

    def _namesakes_in(self, clusters: Iterable[Cluster]) -> dict[int, tuple[int, ...]]:
        peers = {}
        for cluster in clusters:
            servers = [member for member in cluster.members if member.broker]
            for broker in (node for member in servers for node in self._nodes.get(self._process(member.broker), ())):
                others = tuple(other for other in self._namesakes(broker, servers) if other != broker)
                if others and self._brokers[broker].part_of is None:
                    peers[broker] = others
        return peers

    @cached_property
    def moving(self) -> set[int]:
        """Return the brokers whose failure moves clients or a floating node to another member."""
        return {*self.peers, *(node.anchor for node in self.floating.values())}

    @cached_property
    def active(self) -> dict[int, int]:
        """Return the active node for which each idle node of a backup stands in."""
        pairs = (pair for cluster in self._several for pair in cluster.standbys)
        numbers = ((self._numbers.get(idle), self._numbers.get(active)) for idle, active in pairs)
        return {idle: active for idle, active in numbers if idle is not None and active is not None}

    @cached_property
    def paired(self) -> set[str]:
        """Return the members of the clusters that have a backup. Their names refer to them, not to their brokers."""
        return {member.name for cluster in self._several if cluster.standbys for member in cluster.members}

    @cached_property
    def runners(self) -> dict[int, tuple[str, ...]]:
        """Return the members that keep each broker working, if it is a floating node or depends on several members.

        The result also covers the brokers of the members that can run a floating node.
        """
        servers = dict.fromkeys(self.set_of[name] for node in self.floating.values() for name in node.members)
        runners = {
            broker: member_set.members for member_set in (*self.merged, *servers) for broker in member_set.brokers
        }
        return runners | {number: node.members for number, node in self.floating.items()}

    @cached_property
    def spares(self) -> list[str]:
        """Return the members that run no broker, such as controllers, in the clusters that have several members."""
        sets = (member_set for cluster in self._several for member_set in self._sets_of(cluster))
        return [name for member_set in sets if not member_set.brokers for name in member_set.members]

    @cached_property
    def set_of(self) -> dict[str, MemberSet]:
        """Return the set of each member, by the member's name."""
        sets = (members for cluster in self.clusters for members in self._sets_of(cluster))
        return {name: members for members in sets for name in members.members}

    def named(self, name: str) -> tuple[str, ...]:
        """Return the members that the name of a member or cluster stands for, or none if the name is unknown."""
        if name.startswith(MEMBER_PREFIX) and name.removeprefix(MEMBER_PREFIX) in self.set_of:
            return (name.removeprefix(MEMBER_PREFIX),)
        if name in self.paired:
            return (name,)
        if members := self._cluster_members.get(name):
            return members
        return (name,) if name in self.set_of else ()

    def spelling(self, member: str) -> str:
        """Return the name that stands for one member alone."""
        is_taken = len(self.set_of[member].members) > 1 and (member in self._cluster_members or member in self._nodes)
        return MEMBER_PREFIX + member if is_taken and member not in self.paired else member

    def are_paired(self, broker: int, other: int) -> bool:
        """Return whether two brokers are the same node of a primary and its backups."""
        return self.active.get(broker, broker) == self.active.get(other, other)

    def names(self) -> Iterator[str]:
        """Yield each name that `named` accepts and that differs from a broker's."""
        for cluster in self._several:
            yield cluster.name
            yield from (self.spelling(member.name) for member in cluster.members)

    def failing(self, brokers: Iterable[int], members: Iterable[str]) -> tuple[tuple[int, ...], tuple[str, ...]]:
        """Return all brokers and members that are down when these `brokers` and `members` fail, in ascending order."""
        down, failed = set(brokers), set(members)
        for member_set in {member_set for broker in down for member_set in self._sets_at.get(broker, ())}:
            if down.issuperset(member_set.brokers):
                failed.update(member_set.members)
        for member_set in {self.set_of[member] for member in failed}:
            if failed.issuperset(member_set.members):
                down.update(member_set.brokers)
        if failed:
            for runners, nodes in self._floating_by_members.items():
                if failed.issuperset(runners):
                    down.update(nodes)
        return tuple(sorted(down)), tuple(sorted(failed))

    def uncertain(self, brokers: Collection[int], members: Collection[str]) -> list[MemberSet]:
        """Return the sets whose known members are all in `members`, but which may have more that run their brokers."""
        sets = dict.fromkeys(self.set_of[member] for member in sorted(members))
        open_sets = (
            member_set
            for member_set in sets
            if not member_set.is_size_known and not {*member_set.brokers}.issubset(brokers)
        )
        return [member_set for member_set in open_sets if {*member_set.members}.issubset(members)]

    @cached_property
    def _cluster_members(self) -> dict[str, tuple[str, ...]]:
        return {cluster.name: tuple(member.name for member in cluster.members) for cluster in self.clusters}

    @cached_property
    def _floating_by_members(self) -> dict[tuple[str, ...], list[int]]:
        nodes: dict[tuple[str, ...], list[int]] = defaultdict(list)
        for number, node in self.floating.items():
            nodes[node.members].append(number)
        return nodes

    @cached_property
    def _sets_at(self) -> dict[int, list[MemberSet]]:
        sets_at: dict[int, list[MemberSet]] = defaultdict(list)
        for members in dict.fromkeys(self.set_of.values()):
            for broker in members.brokers:
                sets_at[broker].append(members)
        return sets_at

    @cached_property
    def _numbers(self) -> dict[str, int]:
        return {broker.id: number for number, broker in enumerate(self._brokers)}

    @cached_property
    def _nodes(self) -> dict[str, list[int]]:
        """Return the brokers that each process runs."""
        nodes: dict[str, list[int]] = defaultdict(list)
        for number, broker in enumerate(self._brokers):
            nodes[broker.host or broker.id].append(number)
        return nodes

    def _process(self, node: str) -> str:
        """Return the name of the process that runs a broker."""
        return (self._brokers[self._numbers[node]].host or node) if node in self._numbers else node

    def _namesakes(self, broker: int, members: Iterable[ClusterMember]) -> tuple[int, ...]:
        """Return the same account at each member that has it. The broker itself comes first if it is among them."""
        name = self._brokers[broker].id
        account = name.removeprefix(self._process(name))
        names = dict.fromkeys(self._process(member.broker) + account for member in members)
        namesakes = (self._numbers[other] for other in names if other in self._numbers)
        return tuple(sorted(namesakes, key=lambda number: number != broker))

    def _run_by(self, processes: Iterable[str]) -> tuple[int, ...]:
        nodes = (node for process in processes for node in self._nodes.get(process, ()))
        return tuple(sorted(node for node in nodes if node not in self.floating))

    def _sets_of(self, cluster: Cluster) -> Iterator[MemberSet]:
        """Group the members of a cluster by the brokers that they run.

        The members that have no broker of their own together run all remaining brokers of the cluster.
        """
        by_process: dict[str, list[str]] = defaultdict(list)
        for member in cluster.members:
            by_process[self._process(member.broker)].append(member.name)
        shared = by_process.pop("", None)
        for process, members in by_process.items():
            yield MemberSet(process, tuple(members), self._run_by([process]))
        if shared:
            processes = [name for name in dict.fromkeys(map(self._process, cluster.nodes)) if name not in by_process]
            name = processes[0] if len(processes) == 1 else cluster.name
            yield MemberSet(name, tuple(shared), self._run_by(processes), cluster.is_size_known)

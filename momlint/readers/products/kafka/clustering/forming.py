"""Decides whether the servers of a Kafka cluster find and accept each other.

`member_addresses` tells the resolver what the servers dial. `check_cluster` then checks their ids,
their connections to the controllers or to ZooKeeper, and those between the brokers. It reports only the first kind of
fault, and nothing if a server already refuses its own settings.

Addresses are checked only in Docker and Kubernetes, and only for the first pod of a StatefulSet.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import TypeAlias

from momlint.base.faults import FaultTrait, fault_of
from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrase, reason_of
from momlint.model.facts.choices import Isolation
from momlint.model.facts.stores import majority
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import MemberAddresses, NetworkPath, Prerequisite
from momlint.model.network.peers import Peers
from momlint.readers.checks.hops.advertising import default_doubt, for_any_caller, listener_named, on_machine, path_to
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.model.servers import (
    CONTROLLER_MECHANISM,
    CONTROLLERS,
    INTER_BROKER_MECHANISM,
    VOTERS,
    ZOOKEEPER,
    KafkaServer,
    ServerSetting,
    StartFault,
    setting_at,
)
from momlint.readers.products.kafka.nodes.listeners import ListenerPlan
from momlint.readers.products.kafka.nodes.starting import unmet

#: Each fault comes with the server that has the wrong setting.
_Faults: TypeAlias = Iterator[tuple[Broker, StartFault]]


def member_addresses(broker: Broker) -> MemberAddresses:
    """Return the addresses that a server binds or dials, and the one that it advertises to other brokers."""
    server = broker.settings_as(KafkaServer)
    if server.is_declared:
        return MemberAddresses()
    plan, coordinators = ListenerPlan(server), tuple(server.coordinators())
    bound = tuple(entry.address for entry in plan.bound.entries if not is_loopback(entry.address.host))
    advertised = tuple(entry.address for entry in plan.advertised.entries if entry.name == plan.inter_broker_name)
    ports = {entry.address.port for entry in plan.bound.entries}
    own = (*bound, *(entry.address for entry in plan.advertised.entries))
    own += tuple(on_machine(address) for _, address in plan.advertised.entries if address.port not in ports)
    if server.uses_zookeeper:
        return MemberAddresses(own, advertised, coordinators)
    return MemberAddresses((*own, *coordinators), advertised)


def isolation(broker: BrokerBuilder, _container: Container) -> Isolation | None:
    """Describe replicas that each are their own controller, or have their own ZooKeeper."""
    server = broker.settings_as(KafkaServer)
    hosts = [address.host for address in server.coordinators()]
    if server.is_declared or not hosts or not all(map(is_loopback, hosts)):
        return None
    return Isolation("give each its own id and address, and all the same controllers")


def check_cluster(servers: Sequence[Broker], builders: Mapping[str, BrokerBuilder], peers: Peers) -> None:
    """Give the builder of each server the prerequisite that it joins its cluster."""
    for broker in servers:
        server = broker.settings_as(KafkaServer)
        is_refused = any(need.is_met is False and not need.doubt for need in broker.prerequisites)
        if server.is_declared or not (server.is_validated and server.processes and broker.is_fully_read) or is_refused:
            return
    cluster = _Cluster(servers, peers)
    faults = cluster.first_faults()
    if any(broker.separate_replicas for broker in servers):
        if faults:
            _add_to_separate_replicas(*faults[0], [builders[broker.id] for broker in servers])
        return
    # All servers that share a wrong line get the same finding.
    first_at: dict[object, StartFault] = {}
    for broker, fault in faults:
        if first_at.setdefault(fault.setting.location, fault) is not fault:
            continue
        message, (file, _) = phrase("cluster-does-not-form", why=fault.why), fault.setting.location
        # The fault stops the whole cluster, but a server can only refer to its own files.
        for stopped in servers:
            if stopped.doubt == broker.doubt and file in dict(stopped.texts):
                prerequisite = unmet(stopped, fault, message)._replace(is_contradiction=False)
                builders[stopped.id].prerequisites.append(prerequisite)
    if faults:
        return
    for broker, own_fault in cluster.weaknesses:
        fault = first_at.setdefault(own_fault.setting.location, own_fault)
        doubt = "the other controllers always keep their quorum"
        builders[broker.id].report("MOM808", setting_at(broker, fault.setting), fault.why, fault.advice, doubt=doubt)
    for broker in servers:
        if broker.prerequisites and not cluster.is_shown:
            builders[broker.id].prerequisites.append(
                Prerequisite(broker.nodes[0].at, "the servers form a cluster", None)
            )


def _add_to_separate_replicas(broker: Broker, fault: StartFault, builders: Sequence[BrokerBuilder]) -> None:
    """Leave a fault to the finding about the replicas of `broker`. It stops none of them, because each runs alone."""
    if replicas := broker.separate_replicas:
        for builder in builders:
            if builder.separate_replicas == replicas:
                builder.separate_replicas = replicas._replace(fault=(fault.setting.location, fault.why))


class _Cluster:
    def __init__(self, servers: Sequence[Broker], peers: Peers) -> None:
        self._peers = peers
        self._servers = {broker: broker.settings_as(KafkaServer) for broker in servers}
        self._plans = {broker: ListenerPlan(server) for broker, server in self._servers.items()}
        self._brokers = [broker for broker, server in self._servers.items() if server.processes[0].is_broker]
        self._controllers = [broker for broker, server in self._servers.items() if server.processes[0].is_controller]
        self._size = sum(len(server.processes) for server in self._servers.values())
        #: Whether the input shows that every connection works.
        self.is_shown = True
        #: The faults that leave a majority of the controllers within reach.
        self.weaknesses: list[tuple[Broker, StartFault]] = []

    def first_faults(self) -> list[tuple[Broker, StartFault]]:
        """Return the faults of the first check that finds any."""
        checks = (
            self._bindings,
            self._node_ids,
            self._cluster_ids,
            self._zookeeper,
            self._quorum,
            self._replication,
            self._logins,
        )
        for check in checks:
            if faults := [*check()]:
                return faults
        return []

    def _path(self, caller: Broker, address: Address, member: Broker | None, listener: str) -> NetworkPath:
        path = path_to(self._peers, caller, address, member, listener)
        self.is_shown &= path.is_open is not None
        return path

    def _bindings(self) -> _Faults:
        """Yield the listeners of a container that bind a name of another container, or of none."""
        for broker, plan in self._plans.items():
            for name, address in plan.bound.entries:
                if not address.host or is_loopback(address.host):
                    continue
                path = self._path(broker, address, broker, name)
                if self._peers.resolution(broker, address).kind == "service":
                    path = NetworkPath(is_open=False, reason=phrase("host-is-no-server", host=address.host))
                if FaultTrait.FOREIGN_HOST in fault_of(path.reason).traits and not plan.server.is_workload:
                    why = phrase("listener-cannot-bind", listener=name, why=path.reason)
                    advice = "bind a name of this container, or omit the host to bind all its interfaces"
                    yield broker, StartFault(plan.bound.setting, why, advice, doubt=path.doubt)

    def _node_ids(self) -> _Faults:
        seen: set[int] = set()
        # The server that the voters know under an id has the better claim to it.
        for broker in sorted(self._servers, key=lambda broker: not self._is_own_voter(broker)):
            server = self._servers[broker]
            if server.node_id is None:
                continue
            is_copied = len(server.processes) > 1 and _is_literal(broker, server.id_setting)
            are_alike = not (broker.doubt or server.is_prepared)
            if server.node_id in seen or is_copied:
                why = phrase("node-id-repeated", id=server.node_id)
                yield broker, StartFault(server.id_setting, why, "give each server its own id")
            elif broker in self._controllers and 0 < len(server.voters) < len(server.processes) and are_alike:
                why = phrase("more-controllers-than-voters", count=len(server.processes))
                yield (
                    broker,
                    StartFault(server.get(VOTERS), why, "run one replica for each voter, and further brokers apart"),
                )
            seen.add(server.node_id)

    def _is_own_voter(self, broker: Broker) -> bool:
        server = self._servers[broker]
        address = None if server.node_id is None else server.voters.get(server.node_id)
        return address is not None and self._peers.target(broker, address) is broker

    def _cluster_ids(self) -> _Faults:
        if self._size == 1:
            return
        ids = {
            broker: server.cluster_id for broker, server in self._servers.items() if server.roles and server.cluster_id
        }
        counts = Counter(setting.text for setting in ids.values() if setting.text)
        for broker, setting in ids.items():
            self.is_shown &= setting.text is not None
            advice = f"give all servers the same `{setting.name}`; a server with data keeps the id that it has"
            if setting.text == "":
                yield broker, StartFault(setting, phrase("cluster-id-generated", name=setting.name), advice)
            elif setting.text and setting.text != counts.most_common(1)[0][0]:
                yield broker, StartFault(setting, phrase("cluster-ids-differ"), advice)

    def _zookeeper(self) -> _Faults:
        for broker, server in self._servers.items():
            if not server.uses_zookeeper:
                continue
            self.is_shown = False  # ZooKeeper's own settings are not checked.
            addresses, faults = [*server.coordinators()], []
            for address in addresses:
                if (path := self._peers.resolution(broker, address).path) and path.is_open is False:
                    why = phrase("zookeeper-unreachable", why=for_any_caller(path, address).reason)
                    advice = "use the name and the client port of ZooKeeper, on a network that both containers join"
                    faults.append(StartFault(server.get(ZOOKEEPER), why, advice, doubt=path.doubt))
            if faults and len(faults) == len(addresses):
                yield broker, faults[0]

    def _quorum(self) -> _Faults:
        """Yield the faults of the servers that cannot reach a majority of the voters."""
        for broker, server in self._servers.items():
            plan, voters = self._plans[broker], server.voters
            if server.uses_zookeeper or not plan.controller_names:
                continue
            if not voters:
                yield from self._bootstrap(broker)
                continue
            faults = [fault for id_, address in voters.items() for fault in self._voter(broker, id_, address)]
            omitted = [other for other in self._controllers if self._is_omitted(other, voters)]
            if omitted:
                why = phrase("voter-omitted", broker=self._peers.name_of(omitted[0]))
                faults.append((broker, StartFault(server.get(VOTERS), why, "list all controllers on every server")))
            if len(voters) - len(faults) + bool(omitted) < majority(len(voters) + len(omitted)):
                yield from faults
            else:
                self.weaknesses += faults

    def _is_omitted(self, controller: Broker, voters: Mapping[int, Address]) -> bool:
        server = self._servers[controller]
        return server.node_id in server.voters and server.node_id not in voters

    def _bootstrap(self, broker: Broker) -> _Faults:
        """Yield the fault of a broker that reaches none of the controllers of a dynamic quorum."""
        server, name = self._servers[broker], self._plans[broker].controller_names[0]
        paths = [self._path(broker, address, None, name) for address in server.coordinators()]
        self.is_shown = False  # The voters are in the formatted storage.
        if paths and all(path.is_open is False for path in paths) and broker not in self._controllers:
            why = phrase("controllers-unreachable", why=paths[0].reason)
            advice = "use the host and the port of a controller's listener"
            yield broker, StartFault(server.get(CONTROLLERS), why, advice, doubt=paths[0].doubt)

    def _voter(self, broker: Broker, id_: int, address: Address) -> _Faults:
        """Yield the fault of a server's connection to one voter. A controller does not dial itself."""
        server, name = self._servers[broker], self._plans[broker].controller_names[0]
        single = (other for other in self._controllers if len(self._servers[other].processes) == 1)
        member = next((other for other in single if self._servers[other].node_id == id_), None)
        if member is broker and broker not in self._brokers:
            return
        path = self._path(broker, address, member, name)
        if member is None and self._lacks_controller(broker, id_) and path.is_open:
            path = NetworkPath(is_open=False, reason=phrase("voter-id-unused"))
        if path.is_open is not False:
            return
        doubt = path.doubt
        if not self._controllers and server.is_workload:
            doubt = doubt or "another repository deploys the controllers"
        why = phrase("voter-unreachable", id=id_, why=path.reason)
        advice = path.advice or "make the voter's host and port lead to the controller listener of that server"
        if member is not None and self._is_bound_wrongly(member, name, address, path):
            yield member, StartFault(self._plans[member].bound.setting, why, advice, doubt=doubt)
        else:
            yield broker, StartFault(server.get(VOTERS), why, advice, doubt=doubt)

    def _lacks_controller(self, broker: Broker, id_: int) -> bool:
        """Return whether the input has too few controllers for a server's voters, or none with this id."""
        processes = [process for other in self._controllers for process in self._servers[other].processes]
        if all(process.node_id is not None for process in processes):
            return bool(processes)
        is_counted = all(self._servers[other].has_all_replicas for other in self._controllers)
        return is_counted and id_ in sorted(self._servers[broker].voters)[len(processes) :]

    def _is_bound_wrongly(self, member: Broker, name: str, address: Address, path: NetworkPath) -> bool:
        """Return whether a listener is to blame, and not its address: it is local, or several lines have that port."""
        if reason_of(path.reason) != "no-listener":
            return FaultTrait.WRONG_INTERFACE in fault_of(path.reason).traits
        listeners = filter(None, (listener_named(other, name) for other in self._servers if other is not member))
        lists = {server.get(VOTERS).location for server in self._servers.values() if address in server.voters.values()}
        return len(lists) > 1 or any(listener.port == address.port for listener in listeners)

    def _pairs(self) -> Iterator[tuple[Broker, Broker]]:
        """Yield each broker with those that it connects to. With ZooKeeper, one is the controller and dials itself."""
        for member in self._brokers:
            for caller in self._brokers:
                server = self._servers[caller]
                if caller is not member or server.uses_zookeeper or len(server.processes) > 1:
                    yield caller, member

    def _replication(self) -> _Faults:
        for caller, member in self._pairs():
            name, plan = self._plans[caller].inter_broker_name, self._plans[member]
            if name and plan.advertised.lacks(name):
                why = phrase("member-lacks-listener", broker=self._peers.name_of(member), listener=name)
                yield (
                    caller,
                    StartFault(self._plans[caller].inter_broker_setting, why, "use one listener name on all brokers"),
                )
            listener = listener_named(member, name)
            if listener is None or (address := listener.advertised) is None or not address.text:
                self.is_shown = False
                continue
            path = self._path(caller, address, member, name)
            if len(plan.server.processes) > 1 and address.host and _is_literal(member, plan.advertised.setting):
                path = NetworkPath(is_open=False, reason=phrase("address-of-all-replicas"))
            if path.is_open is False:
                why = phrase("broker-unreachable", address=address.text, listener=name, why=path.reason)
                advice = (
                    path.advice
                    or "advertise a host and a port that lead from every broker's container to this listener"
                )
                listeners = plan.bound if self._is_bound_wrongly(member, name, address, path) else plan.advertised
                yield (
                    member,
                    StartFault(listeners.setting, why, advice, doubt=path.doubt or default_doubt(member, address)),
                )

    def _logins(self) -> _Faults:
        plans = self._plans
        protocols = {
            plan.protocol(name) for plan in plans.values() for name in (plan.inter_broker_name, *plan.controller_names)
        }
        if protocols <= {"", "PLAINTEXT"} and all(
            plan.server.authoriser.kind in ("none", None) for plan in plans.values()
        ):
            return
        from momlint.readers.products.kafka.access.logins import MemberLogins

        logins = MemberLogins(plans, self._peers)
        for member in self._controllers:
            for caller, plan in plans.items():
                if plan.controller_names and (caller is not member or caller in self._brokers):
                    yield from logins.faults(caller, member, plan.controller_names[0], CONTROLLER_MECHANISM)
        for caller, member in self._pairs():
            yield from logins.faults(caller, member, plans[caller].inter_broker_name, INTER_BROKER_MECHANISM)
        self.is_shown &= logins.is_shown


def _is_literal(broker: Broker, setting: ServerSetting) -> bool:
    """Return whether all replicas get a value as it is written. Otherwise it is that of the first replica."""
    if broker.settings_as(KafkaServer).is_prepared:
        return False
    at = setting_at(broker, setting)
    written = broker.texts[at.text][1].line(at.line)
    return not broker.doubt and bool(setting.text) and str(setting.text) in written and "$" not in written

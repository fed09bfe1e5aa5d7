"""Lists the addresses that the clients, links and servers of a deployment dial, and what could replace a wrong one."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final, Literal, NamedTuple

from momlint.base.faults import FaultTrait, declared_fault
from momlint.base.hosts import is_loopback
from momlint.base.phrasing import phrases_in, reason_of
from momlint.base.spelling import is_misspelling
from momlint.findings import Severity
from momlint.findings.verdict import Condition, Standing
from momlint.model.facts.stores import Location
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection
from momlint.model.network.model import Listener
from momlint.model.network.network import Network
from momlint.model.network.outcomes import ConditionOutcome
from momlint.model.opened import Opened, real_location
from momlint.readers.checks.certainty import doubt_about
from momlint.readers.checks.hops.advertising import path_to, with_advertised
from momlint.readers.checks.hops.clients import judge_client
from momlint.readers.checks.hops.connecting import offered_listeners
from momlint.readers.checks.hops.remote import Remote, Remotes
from momlint.readers.inputs.opened import OpenedDeployment
from momlint.source.patching import Unpatchable

#: The registered ports of AMQP and MQTT over TLS.
_TLS_PORTS: Final = (5671, 8883)


class HostPort(NamedTuple):
    """The parts of an address that a fix may change."""

    host: str
    port: int | None

    def __str__(self) -> str:
        return self.host if self.port is None else f"{self.host}:{self.port}"


class DialledAddress(NamedTuple):
    """One address of a caller, and the outcome of connecting there. A server dials the address that it advertises."""

    role: Literal["client", "link", "server"]
    caller: str
    address: HostPort
    location: Location
    connection: Connection
    remote: Remote
    connects: bool
    #: The reasons in the message of its fault. The set is empty if nothing refuses the connection.
    faults: frozenset[str]
    fault_location: Location
    is_certain: bool

    @property
    def key(self) -> tuple[str, str, HostPort]:
        """Return what identifies the address before and after an edit elsewhere."""
        return self.role, self.caller, self.address


def dialled_addresses(opened: Opened) -> Iterator[DialledAddress]:
    """Yield the addresses of a deployment."""
    for part in opened.joined.values():
        yield from _of_clients(opened, part.network)
        remotes = Remotes(part.network.peers)
        for broker in part.network.brokers.values():
            yield from _of_links(opened, part.network, broker, remotes)
            yield from _of_server(opened, broker, remotes)


def _of_clients(opened: Opened, network: Network) -> Iterator[DialledAddress]:
    """Yield every address of each client. Its hop keeps only the best one."""
    applications, resolutions = network.attached
    peers, names = network.peers, {application.owner.id: application.name for application in applications}
    remotes = Remotes(replace(peers, resolutions={**peers.resolutions, **resolutions}, names={**names, **peers.names}))
    doubted = {
        real_location(opened, problem.file or "", problem.span)
        for problem in network.problems
        if problem.severity is Severity.WARNING and reason_of(problem.message) == "client-refused"
    }
    for application in applications:
        owner = application.owner
        for session in application.sessions:
            for connection in (connection for connection in session.connections if connection.address):
                remote = remotes.of(owner, connection.address)._replace(party="client")
                first = judge_client(owner, session.protocol, connection, remote)
                outcomes = with_advertised(first, owner, connection, remote, remotes)
                dialled = _judged(opened, owner, connection, remote, outcomes)
                is_certain = dialled.is_certain and not session.doubt and dialled.fault_location not in doubted
                yield dialled._replace(is_certain=is_certain)


def _of_links(opened: Opened, network: Network, broker: Broker, remotes: Remotes) -> Iterator[DialledAddress]:
    connections = {address: Connection(address.at, address, "") for address in broker.addresses()}
    connections |= {connection.address: connection for connection in broker.connections if connection.address}
    for address, connection in connections.items():
        if outcomes := network.outcomes.get((broker.id, address)):
            yield _judged(opened, broker, connection, remotes.of(broker, address), outcomes)


def _of_server(opened: Opened, broker: Broker, remotes: Remotes) -> Iterator[DialledAddress]:
    """Yield the advertised addresses. One on loopback may serve clients that the files do not show."""
    for listener in broker.listeners:
        address = listener.advertised
        if address is not None and address.host and not is_loopback(address.host):
            path = path_to(remotes.peers, broker, address, broker, listener.name)
            remote = remotes.of(broker, address)._replace(broker=broker)
            yield _judged(opened, broker, Connection(address.at, address, ""), remote, ())._replace(
                role="server",
                connects=path.is_open is True,
                faults=frozenset([reason_of(path.reason)] if path.is_open is False else []),
                is_certain=not path.doubt and not doubt_about([broker]),
            )


def _judged(
    opened: Opened, caller: Broker, connection: Connection, remote: Remote, outcomes: Sequence[ConditionOutcome]
) -> DialledAddress:
    address: Address | None = connection.address
    assert address is not None
    location = real_location(opened, caller.file_of(address.at), address.at.span)
    connecting = (outcome for outcome in outcomes if outcome.condition is Condition.CONNECT)
    broken = [outcome for outcome in connecting if outcome.standing is Standing.BROKEN]
    problem = next((outcome.problem for outcome in broken if outcome.problem), None)
    own_spans = address.at.span, connection.at.span
    if problem is not None and (problem.span not in own_spans or problem.file != caller.file_of(address.at)):
        problem = None  # The fault lies in a setting of the broker.
    return DialledAddress(
        role=remote.party,
        caller=remote.peers.name_of(caller),
        address=HostPort(address.host, address.port),
        location=location,
        connection=connection,
        remote=remote,
        connects=remote.broker is not None and not broken,
        faults=frozenset(map(reason_of, phrases_in(problem.message)) if problem else ()),
        fault_location=real_location(opened, problem.file or "", problem.span) if problem else location,
        is_certain=problem is not None and problem.severity is Severity.ERROR,
    )


def replacements(opened: Opened, dialled: DialledAddress) -> list[list[HostPort]]:
    """Return the addresses to try, in groups. A group counts only if none before it has an address that connects.

    Raise `Unpatchable` if the address may be right.
    """
    (host, port), remote = dialled.address, dialled.remote
    if not dialled.is_certain:
        raise Unpatchable("the fault is in doubt, so the address may be right")
    traits = {trait for reason in dialled.faults for trait in declared_fault(reason).traits}
    if FaultTrait.WRONG_HOST in traits:
        hosts = _hosts(opened, dialled)
        with_ports = [HostPort(name, other) for name, broker in hosts.items() for other in _ports(broker, dialled)]
        return [[HostPort(name, port) for name in hosts], with_ports if port is not None else []]
    is_other_service = remote.listener is not None and not _may_serve(remote.listener, dialled)
    if remote.broker is None or port is None or not (is_other_service or FaultTrait.WRONG_PORT in traits):
        raise Unpatchable("a setting other than the host or the port may be wrong")
    forwarded = dict(remote.resolution.forwarded)
    if port in forwarded and remote.listener is None:
        raise Unpatchable(f"port {port} is forwarded to a closed port, so the address may be right")
    ports = _ports(remote.broker, dialled)
    if forwarded:
        ports = [outer for outer, inner in forwarded.items() if inner is None or inner in ports]
    return [[HostPort(host, other) for other in ports if other != port]]


def _ports(broker: Broker, dialled: DialledAddress) -> list[int]:
    """Return the ports that may serve a caller. A caller that may expect TLS gets no port without it."""
    listeners = [listener for listener in offered_listeners(broker) if _may_serve(listener, dialled)]
    if dialled.address.port in _TLS_PORTS and dialled.connection.uses_tls is not False:
        listeners = [listener for listener in listeners if listener.uses_tls]
    return sorted({listener.port for listener in listeners})


def _may_serve(listener: Listener, dialled: DialledAddress) -> bool:
    """Return whether a listener may speak the caller's protocol. A client's ``amqp`` covers ``amqp091``."""
    offered = listener.services or listener.protocols
    return not offered or any(name.startswith(dialled.connection.service) for name in offered)


def _hosts(opened: Opened, dialled: DialledAddress) -> dict[str, Broker]:
    """Return the names that are one typing error from the host. For loopback, return those of all brokers."""
    host = dialled.address.host
    _, dot, domain = ("" if is_loopback(host) else host).partition(".")
    near: dict[str, Broker] = {}
    usual: dict[str, Broker] = {}
    workloads = opened.workloads if isinstance(opened, OpenedDeployment) else {}
    for broker in (broker for part in opened.joined.values() for broker in part.network.brokers.values()):
        service = workloads.get(broker.id)
        may_serve = not broker.ports_known or any(_may_serve(listener, dialled) for listener in broker.listeners)
        if service is None or not may_serve:
            continue
        names = sorted({name for aliases in service.networks.values() for name in aliases if "/" not in name})
        if host in names:
            raise Unpatchable(f"a broker has the name `{host}`, but on another network or in another namespace")
        labels = [name for name in names if "." not in name]
        qualified = [f"{label}{dot}{domain}" for label in labels]
        near |= {name: broker for name in (*names, *qualified) if is_misspelling(host, name)}
        # The aliases of a service lead to the same broker, so they are no further choice.
        own = service.replica_of or service.name
        usual |= dict.fromkeys([f"{own}{dot}{domain}"] if own in labels else qualified, broker)
    if is_loopback(host):
        return usual
    if not near:
        raise Unpatchable(f"`{host}` is no misspelling of a broker's name, so it may mean another broker")
    return near

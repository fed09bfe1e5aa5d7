"""Checks a connection to an address that must lead to one listener of one member of a cluster.

A Kafka client uses its own address only to learn those that the members advertise. It sends its messages to them. The
members reach each other in the same way.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Final

from momlint.base.faults import FaultTrait, fault_of
from momlint.base.hosts import is_internal, is_loopback
from momlint.base.phrasing import phrase, reason_of
from momlint.findings import Problem, Severity
from momlint.findings.verdict import Condition, Standing, Unshown
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import OWN_HOST_NAME, Connection, NetworkPath, RefusalWording
from momlint.model.network.model import Listener
from momlint.model.network.network import Network
from momlint.model.network.outcomes import ConditionOutcome
from momlint.model.network.peers import Peers, Resolution
from momlint.readers.checks.address_problems import address_fault
from momlint.readers.checks.certainty import doubt_about, graded
from momlint.readers.checks.hops.clients import judge_client
from momlint.readers.checks.hops.remote import Remote, Remotes, refusal

_OPEN: Final = NetworkPath(is_open=True, reason="")
_UNKNOWN: Final = NetworkPath(is_open=None, reason="")


def path_to(peers: Peers, caller: Broker, address: Address, member: Broker | None, name: str) -> NetworkPath:
    """Return whether an address leads to the listener `name` of `member`, or of any member if that is None."""
    if address.unknown or not caller.has_own_network or (member and not member.has_own_network):
        return _UNKNOWN
    if not address.host:
        return _by_host_name(peers, caller, address, member, name) if member else _UNKNOWN
    resolution = peers.resolution(caller, address)
    target, path = peers.target(caller, address), resolution.path
    is_closed = path is not None and path.is_open is False
    is_member = caller.id in peers.brokers
    if is_loopback(address.host) and is_member and (target in (None, caller) or is_closed):
        if member not in (None, caller):
            return _closed(phrase("host-is-caller", host=address.host))
        return _at_port(peers, address, caller, address.port, name, is_local=True)
    if path is not None and is_closed:
        return for_any_caller(path, address)
    if target is None and is_loopback(address.host):
        return _closed(phrase("host-is-caller", host=address.host), "a proxy beside the client forwards that port")
    if target is None:
        # Any other service may be a proxy.
        is_client = any(known == address.host and id_ not in peers.brokers for id_, known in peers.names.items())
        return _closed(phrase("host-is-no-server", host=address.host)) if is_client else _UNKNOWN
    # A public name or an IP address may belong to a machine or a proxy, which can lead anywhere.
    if address.host.count(".") > 1 and not is_internal(address.host) and not resolution.forwarded:
        return _UNKNOWN
    if member not in (None, target):
        return _closed(phrase("host-is-other-member", host=address.host, broker=peers.name_of(target)))
    if resolution.forwarded and address.port not in dict(resolution.forwarded):
        return _closed(phrase("port-not-forwarded", host=address.host, port=address.port))
    arrival = _at_port(peers, address, target, peers.port_at(caller, address), name, is_local=is_loopback(address.host))
    return _UNKNOWN if arrival.is_open and path is not None else arrival


def for_any_caller(path: NetworkPath, address: Address) -> NetworkPath:
    """Return a closed path without the name of its caller, if the address is wrong for all of them."""
    if reason_of(path.reason) == "no-such-host":
        return _closed(phrase("host-unresolved", host=address.host), path.doubt)
    if reason_of(path.reason) == "own-container":
        return _closed(phrase("host-is-caller", host=address.host), path.doubt)
    return path


def _closed(reason: str, doubt: str = "") -> NetworkPath:
    return NetworkPath(is_open=False, reason=reason, doubt=doubt)


def _by_host_name(peers: Peers, caller: Broker, address: Address, member: Broker, name: str) -> NetworkPath:
    """Return the path to an address without a host, which stands for the member's own host name."""
    feature = member.features.get(OWN_HOST_NAME)
    resolves = caller is member or (None if feature is None else feature.is_offered)
    if resolves is False:
        return _closed(phrase("pod-name-unresolved"), "a headless Service gives the pod a DNS record")
    return _at_port(peers, address, member, address.port, name, is_local=False) if resolves else _UNKNOWN


def _at_port(
    peers: Peers, address: Address, member: Broker, port: int | None, name: str, *, is_local: bool
) -> NetworkPath:
    """Return whether the listener `name` accepts a connection that arrives at a port of its container."""
    if port is None or not member.ports_known:
        return _UNKNOWN
    broker = peers.name_of(member)
    listener = next((listener for listener in member.listeners if listener.port == port), None)
    if listener is None:
        return _closed(phrase("no-listener", broker=broker, port=port))
    if listener.loopback is not None and not is_local:
        return _closed(phrase("local-listener", broker=broker, port=port))
    if is_local and listener.bind and listener.loopback is None:
        return _closed(phrase("listener-not-on-loopback", bound=listener.bind, port=port, host=address.host))
    if listener.name == name:
        return _OPEN
    meant = listener_named(member, name)
    if meant is None or _handshake(meant) == _handshake(listener):
        return _UNKNOWN
    return _closed(phrase("port-of-other-listener", port=port, listener=listener.name))


def _handshake(listener: Listener) -> object:
    return listener.services, listener.uses_tls, bool(listener.mechanisms)


def listener_named(broker: Broker, name: str) -> Listener | None:
    """Return the listener of a broker that has a name."""
    return next((listener for listener in broker.listeners if listener.name == name), None)


def default_doubt(broker: Broker, address: Address) -> str:
    """Return the doubt about an address whose host is only the default of a variable, or an empty string."""
    at = address.at
    written = "\n".join(broker.texts[at.text][1].lines[at.line : at.end_line + 1])
    match = re.search(rf"(?i)\$\{{(\w+):?-[^{{}}]*{re.escape(address.host)}", written) if address.host else None
    return f"`{match[1]}` is set to another address" if match else ""


def on_machine(address: Address) -> Address:
    """Return the address under which a container reaches the same port of its machine."""
    return address._replace(host="host.docker.internal")


def dead_end_problems(network: Network) -> Iterator[Problem]:
    """Yield a problem for each broker without a known client that sends every client to a closed port."""
    peers, used = network.peers, {hop.node for hop in network.client_hops}
    for broker in network.brokers.values():
        listeners = [listener for listener in broker.listeners if listener.advertised and listener.advertised.text]
        if not listeners or peers.name(broker.id) in used or any(need.is_met is False for need in broker.prerequisites):
            continue
        protocols = broker.family.client_protocols
        problems = [
            _dead_end(peers, broker, listener) for listener in listeners if listener.services.intersection(protocols)
        ]
        if problems and all(problems):
            yield from filter(None, problems[:1])


def _dead_end(peers: Peers, broker: Broker, listener: Listener) -> Problem | None:
    """Return the problem of an advertised port that is closed in the broker's network, and is not published."""
    address = listener.advertised
    assert address is not None
    path = path_to(peers, broker, address, broker, listener.name)
    published = peers.resolution(broker, on_machine(address))
    if FaultTrait.CLOSED_PORT not in fault_of(path.reason).traits:
        return None
    if published.kind == "found" and published.path is None:
        return None
    fault = phrase("advertises-unreachable", address=address.text, port=listener.port, why=path.reason)
    message = phrase("peer-refuses", broker=peers.name_of(broker), fault=fault)
    problem = address_fault(
        broker, address, message, "advertise a port that leads to this listener", "connection fails"
    )
    return graded(
        problem, doubt_about([broker]) or ("something forwards that port" if is_loopback(address.host) else "")
    )


def with_advertised(
    first: Sequence[ConditionOutcome], owner: Broker, connection: Connection, remote: Remote, remotes: Remotes
) -> list[ConditionOutcome]:
    """Return the outcomes of connecting and logging in at every member, given those at the client's own address."""
    if remote.broker is None or all(listener.advertised is None for listener in remote.broker.listeners):
        return [*first]
    members = remotes.running(remote.peers.name(remote.broker.id))
    if any(map(_has_start_fault, members)):
        # The setting that stops the member is reported, and it may be what refuses the client too.
        reason = "a server of the cluster does not start"
        return [ConditionOutcome(outcome.condition, Standing.ASSUMED, reason) for outcome in first]
    if any(outcome.standing is Standing.BROKEN for outcome in first):
        return [*first]
    connect, *others = first
    is_shown = remote.listener is not None
    for member in members:
        if member.ports_known and all(connection.service not in listener.services for listener in member.listeners):
            continue
        second = _at_member(owner, connection, remote, member)
        if second and any(outcome.standing is Standing.BROKEN for outcome in second):
            return [*second, *first[len(second) :]]
        is_shown &= bool(second)
    if is_shown:
        return [*first]
    if connect.standing is Standing.MET:
        connect = connect._replace(
            reason=f"the input does not show where the addresses that `{remote.name}` advertises lead"
        )
    return [connect._replace(standing=Standing.ASSUMED, unshown=(*connect.unshown, Unshown.ADVERTISED)), *others]


def _has_start_fault(member: Broker) -> bool:
    """Return whether a member certainly does not start, or already has a finding about what it advertises."""
    advertised = {listener.advertised.at for listener in member.listeners if listener.advertised}
    return any(need.is_met is False and (not need.doubt or need.at in advertised) for need in member.prerequisites)


def _at_member(owner: Broker, connection: Connection, first: Remote, member: Broker) -> list[ConditionOutcome]:
    """Return the outcomes of a client's connection to one member, or none if its address may lead anywhere."""
    if first.listener is None or connection.address is None:
        return []
    name = first.listener.name
    listener = listener_named(member, name)
    address = None if listener is None else listener.advertised
    remote = first._replace(broker=member, listener=listener, resolution=Resolution("found"))
    if not member.ports_known or not remote.is_read or (address is not None and address.unknown):
        return []
    if listener is None or address is None or not address.text:
        wording = RefusalWording(
            phrase("listener-not-advertised", listener=name), "bind and advertise that listener on every broker"
        )
        cause = member.listeners[0].at if address is None else address.at
        return [
            _at_cause(
                refusal(owner, connection.at, remote, Condition.CONNECT, wording=wording, cause=cause),
                owner,
                connection,
            )
        ]
    is_same = (address.host, address.port) == (connection.address.host, connection.address.port)
    path = _OPEN if is_same and member is first.broker else path_to(remote.peers, owner, address, member, name)
    if path.is_open is False:
        return [_unreachable(owner, connection, remote, address, path)]
    # Only the containers on its own networks resolve the host name of a member.
    if path.is_open is None or not (address.host or first.is_direct):
        return []
    return judge_client(owner, connection.service, connection, remote._replace(port=listener.port))


def _unreachable(
    owner: Broker, connection: Connection, remote: Remote, address: Address, path: NetworkPath
) -> ConditionOutcome:
    """Return the fault of an advertised address. It lies at the client if another listener is meant for it."""
    member, listener = remote.broker, remote.listener
    assert member is not None
    assert listener is not None
    advice = path.advice or "advertise a host and a port that lead from the client's container to this listener"
    fault = phrase("advertises-unreachable", address=address.text, port=listener.port, why=path.reason)
    usable = []
    if reason_of(path.reason) == "host-is-caller":
        fault = phrase("advertises-loopback", address=address.text, port=listener.port)
        usable = [other.advertised for other in member.listeners if other.services == listener.services]
        usable = [other for other in usable if other and other.host and not is_loopback(other.host)]
        advice = "advertise the broker's name on the client's network, and use a second listener for the host"
    if usable and usable[0] and is_internal(usable[0].host):
        advice = f"connect to `{usable[0].text}`, which the broker advertises to other containers"
    outcome = refusal(
        owner, connection.at, remote, Condition.CONNECT, wording=RefusalWording(fault, advice), cause=address.at
    )
    assert outcome.problem is not None
    if outcome.problem.severity is Severity.ERROR:
        outcome = outcome._replace(problem=graded(outcome.problem, path.doubt or default_doubt(member, address)))
    return outcome if usable else _at_cause(outcome, owner, connection)


def _at_cause(outcome: ConditionOutcome, owner: Broker, connection: Connection) -> ConditionOutcome:
    """Move the problem of a refused client to the broker's setting."""
    assert outcome.problem is not None
    assert outcome.location is not None
    file, span = outcome.location
    related = (owner.related(connection.at, "the client starts at this address"),)
    return outcome._replace(problem=replace(outcome.problem, file=file, span=span, related=related))

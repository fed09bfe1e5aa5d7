"""Checks `Condition.CONNECT`: the network path, the port, the listener's interface, the protocol and TLS.

`feature_outcomes` checks what else the connection needs from its broker, such as a plugin or a protocol version.
"""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace
from typing import Final

from momlint.base.hosts import is_internal, is_loopback
from momlint.base.phrasing import listed, phrase
from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing, Unshown
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection, Mismatch
from momlint.model.network.model import Listener
from momlint.model.network.outcomes import ConditionOutcome
from momlint.readers.checks.address_problems import address_fault, manifest_advice
from momlint.readers.checks.certainty import doubt_about, graded
from momlint.readers.checks.hops.remote import Remote, mismatch_outcome, refusal

_NOT_IN_INPUT: Final = [
    ConditionOutcome(condition, Standing.ASSUMED, "the input does not show the broker at this address")
    for condition in (Condition.START, Condition.CONNECT, Condition.LOGIN, Condition.PERMISSION, Condition.ACCEPT)
]


def unreachable_outcomes(broker: Broker, connection: Connection, remote: Remote) -> list[ConditionOutcome]:
    """Return the outcomes of an address that leads to no known broker. The packaging may still close it."""
    assert connection.address is not None
    if problem := _closed_by_packaging(broker, connection.address, remote):
        return [_broken(problem), *_NOT_IN_INPUT]
    return _NOT_IN_INPUT


def connect_outcome(broker: Broker, connection: Connection, remote: Remote) -> ConditionOutcome:
    """Check whether a connection reaches a listener of the known broker `remote`."""
    address, listener = connection.address, remote.listener
    if connection.peer and address is None:
        return _assumed(_learnt(remote))
    if address is None:
        return ConditionOutcome(Condition.CONNECT, Standing.MET, "the connection stays inside the broker")
    problem = _closed_by_packaging(broker, address, remote) or _closed_port(broker, connection, address, remote)
    if problem is not None:
        return _broken(problem)
    if local := _bound_to_loopback(broker, connection, address, remote):
        return local
    if disabled := _service_disabled(broker, connection, remote):
        return disabled
    if listener is None:
        reason = f"the input does not show which listener of `{remote.name}` has this port"
        return _assumed(reason, _parts(broker, connection, address, remote))
    mismatch = _handshake_mismatch(connection, address, listener)
    if not remote.is_direct and not (connection.is_end_to_end and mismatch is Mismatch.OTHER_SERVICE):
        return _assumed("the host may be a proxy", () if mismatch else _parts(broker, connection, address, remote))
    if mismatch:
        return mismatch_outcome(
            broker, connection, remote, condition=Condition.CONNECT, mismatch=mismatch, cause=listener.at
        )
    if unshown := next(_unshown(broker, connection, address, remote), None):
        _, reason = unshown
        assumed = _assumed(reason, _parts(broker, connection, address, remote))
        return assumed._replace(broker=remote.broker, at=listener.at)
    reason = f"`{remote.name}` listens on port {remote.port}"
    return ConditionOutcome(Condition.CONNECT, Standing.MET, reason, remote.broker, listener.at)


def _broken(problem: Problem) -> ConditionOutcome:
    return ConditionOutcome(Condition.CONNECT, Standing.BROKEN, problem.message, problem=problem)


def _assumed(reason: str, unshown: tuple[Unshown, ...] = ()) -> ConditionOutcome:
    return ConditionOutcome(Condition.CONNECT, Standing.ASSUMED, reason, unshown=unshown)


def _learnt(remote: Remote) -> str:
    return f"the link learns the address of `{remote.name}` at run time"


def _closed_by_packaging(broker: Broker, address: Address, remote: Remote) -> Problem | None:
    """Return the problem of a port that is not forwarded, or of a network path that is closed."""
    forwarded, path = remote.resolution.forwarded, remote.resolution.path
    if remote.resolution.kind == "closed" and forwarded and address.port not in dict(forwarded):
        message = phrase("port-not-forwarded", host=address.host, port=address.port)
        label = f"it forwards {listed([str(port) for port, _ in forwarded], plain=True)}"
        problem = address_fault(broker, address, message, "correct the port, or add it to the Service", label)
        return graded(problem, _doubt_about_caller(broker, remote))
    if path is not None and path.is_open is False:
        problem = address_fault(broker, address, path.reason, path.advice, "connection fails")
        return graded(replace(problem, related=path.settings), path.doubt, _doubt_about_caller(broker, remote))
    return None


def _doubt_about_caller(broker: Broker, remote: Remote) -> str:
    return doubt_about([broker]) if remote.party == "link" else ""


def _closed_port(broker: Broker, connection: Connection, address: Address, remote: Remote) -> Problem | None:
    target = remote.broker
    if remote.resolution.kind != "closed" or target is None:
        return None
    message = phrase("no-listener", broker=remote.name, port=remote.port)
    help_ = "correct the port, or add a listener for it"
    listeners = [listener for listener in offered_listeners(target) if _may_accept(connection, address, listener)]
    usable = {listener.port for listener in listeners}
    if len(usable) == 1 and not remote.resolution.forwarded and remote.port == address.port:
        help_ = f"correct the port to {min(usable)}, or add a listener for port {remote.port}"
    if remote.party == "link":
        help_ = f"correct the port; if a proxy forwards it, {manifest_advice(remote.peers, broker, target, address)}"
    label = f"the broker listens on {listed([*map(str, sorted(usable or target.ports))], plain=True) or 'no port'}"
    problem = address_fault(broker, address, message, help_, label)
    # Either end may be wrong, so show the listener that the caller could use.
    if len(listeners) == 1 and (at := target.stated_port(listeners[0])) is not None:
        problem = replace(problem, related=(target.related(at, "the broker listens on this port"),))
    return graded(problem, *remote.doubts(broker))


def offered_listeners(broker: Broker) -> list[Listener]:
    """Return the listeners that advice may name.

    An operator may add one for its own certificates. No setting states it, so its location is the broker's name.
    """
    names = {node.at for node in broker.nodes}
    return [listener for listener in broker.listeners if not (listener.requires_certificate and listener.at in names)]


def _may_accept(connection: Connection, address: Address, listener: Listener) -> bool:
    """Return whether a listener may serve a connection from another container."""
    is_local = listener.loopback is not None or bool(listener.advertised and is_loopback(listener.advertised.host))
    offered = listener.services or listener.protocols
    if is_local or (offered and connection.service not in offered):
        return False
    return _handshake_mismatch(connection, address, listener) is None


def _bound_to_loopback(
    broker: Broker, connection: Connection, address: Address, remote: Remote
) -> ConditionOutcome | None:
    """Check a connection from another machine to a port whose listeners are all bound to loopback."""
    target = remote.broker
    assert target is not None
    listeners = [listener for listener in target.listeners if listener.port == remote.port]
    if not listeners or any(listener.loopback is None for listener in listeners):
        return None
    if target is broker or is_loopback(address.host):
        return None
    are_containers = broker.has_own_network and target.has_own_network
    if not (are_containers or remote.is_direct) or not target.is_fully_read:
        return _assumed(f"`{remote.name}` listens on loopback, so the {remote.party} needs a proxy")
    bound = listeners[0].loopback
    assert bound is not None
    if listeners[0].bind is None:
        return mismatch_outcome(
            broker, connection, remote, condition=Condition.CONNECT, mismatch=Mismatch.DEFAULT_LOOPBACK, cause=None
        )
    if Mismatch.DEFAULT_LOOPBACK in connection.wording:  # The product has one wording for both causes.
        return mismatch_outcome(
            broker, connection, remote, condition=Condition.CONNECT, mismatch=Mismatch.DEFAULT_LOOPBACK, cause=bound
        )
    message = phrase("local-listener", broker=remote.name, port=remote.port)
    source = "this broker" if remote.party == "link" else "the client"
    help_ = f"bind the listener to an address that {source} can reach, and require a login there"
    problem = graded(address_fault(broker, address, message, help_, "connection fails"), *remote.doubts(broker))
    problem = replace(problem, related=(target.related(bound, "bound to loopback"),))
    return ConditionOutcome(
        condition=Condition.CONNECT, standing=Standing.BROKEN, reason=message, broker=target, at=bound, problem=problem
    )


def _service_disabled(broker: Broker, connection: Connection, remote: Remote) -> ConditionOutcome | None:
    """Return a refusal if the remote broker has switched off the connection's service, such as a plugin."""
    assert remote.broker is not None
    feature = remote.broker.features.get(connection.service)
    if feature is None or feature.is_offered is not False or not remote.is_direct:
        return None
    if feature.wording is not None:
        return refusal(broker, connection.at, remote, Condition.CONNECT, wording=feature.wording, cause=feature.at)
    return mismatch_outcome(
        broker, connection, remote, condition=Condition.CONNECT, mismatch=Mismatch.SERVICE_DISABLED, cause=feature.at
    )


def _handshake_mismatch(connection: Connection, address: Address, listener: Listener) -> Mismatch | None:
    """Return the first conflict in the service, TLS or client certificate, or None if the input shows no conflict."""
    if connection.service and listener.services and connection.service not in listener.services:
        return Mismatch.OTHER_SERVICE
    if listener.uses_tls and connection.uses_tls is False and not connection.follows_tls:
        return Mismatch.TLS_EXPECTED
    # A load balancer may end TLS for a host outside the machine or cluster.
    if connection.uses_tls and listener.uses_tls is False and is_internal(address.host):
        return Mismatch.TLS_UNEXPECTED
    if listener.requires_certificate and connection.has_certificate is False:
        return Mismatch.CERTIFICATE_REQUIRED
    return None


def _parts(broker: Broker, connection: Connection, address: Address, remote: Remote) -> tuple[Unshown, ...]:
    """Return the assumed parts of a client's connection. The verdict counts the connection of a link as a whole."""
    if remote.party == "link":
        return ()
    return tuple(dict.fromkeys(part for part, _ in _unshown(broker, connection, address, remote)))


def _unshown(broker: Broker, connection: Connection, address: Address, remote: Remote) -> Iterator[tuple[Unshown, str]]:
    """Yield what the input does not show about a connection that nothing refuses, each with a reason."""
    assert remote.broker is not None
    listener, path = remote.listener, remote.resolution.path
    if connection.peer:
        yield Unshown.NETWORK, _learnt(remote)
    if path is not None and path.is_open is None:
        yield Unshown.NETWORK, path.reason
    if not remote.is_read:
        yield Unshown.PORT, remote.unread_reason
    unknown_ends = "the input does not show the protocol or the TLS settings of both ends"
    if listener is None or connection.service not in listener.services:
        yield Unshown.PORT, unknown_ends
    elif connection.uses_tls is None or listener.uses_tls is None:
        yield Unshown.TLS, unknown_ends
    if connection.uses_tls or (listener is not None and listener.uses_tls):
        yield Unshown.TLS, "momlint does not check certificates"
    if connection.omits_sasl and listener is not None and listener.mechanisms:
        yield Unshown.SASL, "the listener needs SASL, and the input does not show the client's security protocol"
    are_containers = broker.has_own_network and remote.broker.has_own_network
    if not (are_containers and is_internal(address.host)):
        ends = "the two brokers" if remote.party == "link" else "the client and the broker"
        yield Unshown.NETWORK, f"the input does not show the network between {ends}"


def feature_outcomes(broker: Broker, connection: Connection, remote: Remote) -> Iterator[ConditionOutcome]:
    """Yield an outcome for each need that the known broker `remote` may not meet."""
    assert remote.broker is not None
    for need in connection.needs:
        feature = remote.listener.features.get(need.name) if remote.listener else None
        feature = feature or remote.broker.features.get(need.name)
        if feature is None or feature.is_offered is None:
            reason = f"the input does not show whether `{remote.name}` offers {need.name}"
            yield ConditionOutcome(need.condition, Standing.ASSUMED, reason)
        elif not feature.is_offered:
            yield refusal(
                broker,
                at=need.at or connection.at,
                remote=remote,
                condition=need.condition,
                wording=need.wording,
                cause=feature.at,
            )

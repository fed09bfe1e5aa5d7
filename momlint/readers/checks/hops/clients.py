"""Checks the connection of an application. Unlike a link, it has code that may supply what its settings omit."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import lru_cache
from typing import Final

from momlint.base.faults import FaultTrait, traits_in
from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection, Mismatch, RefusalWording
from momlint.model.network.model import Listener
from momlint.model.network.outcomes import ConditionOutcome
from momlint.model.network.users import UNKNOWN_CREDENTIALS, Credentials
from momlint.readers.checks.certainty import doubted
from momlint.readers.checks.hops.access import login_outcome
from momlint.readers.checks.hops.connecting import connect_outcome, unreachable_outcomes
from momlint.readers.checks.hops.remote import Remote

_CONDITIONS: Final = (Condition.CONNECT, Condition.LOGIN)
_WORDING: Final = {
    Mismatch.OTHER_SERVICE: RefusalWording(
        phrase("other-service"), "use the port of a listener for the client's protocol"
    ),
    Mismatch.SERVICE_DISABLED: RefusalWording(
        phrase("service-disabled"), "enable the plugin for the client's protocol on that broker"
    ),
    Mismatch.CERTIFICATE_REQUIRED: RefusalWording(
        phrase("client-certificate-required"), "give the client a certificate and its key"
    ),
    Mismatch.NO_USERS: RefusalWording(
        phrase("listener-without-users"), "give the listener a password file, and log in as one of its users"
    ),
    Mismatch.UNKNOWN_USER: RefusalWording(
        phrase("client-user-unlisted"), "correct the client's user name or token, or add that user to the broker"
    ),
    Mismatch.WRONG_PASSWORD: RefusalWording(
        phrase("client-password-refused"), "use the password that the broker has for this user"
    ),
    Mismatch.USER_OF_OTHER_SERVICE: RefusalWording(
        phrase("client-user-of-other-service"), "log in as a user who may open this kind of connection"
    ),
    Mismatch.LOCAL_USER: RefusalWording(
        phrase("client-user-only-local"), "create a user for the client, and log in as that user"
    ),
}
#: The services that a URL's scheme may stand for, and those that a host without a scheme may also use.
_VERSIONS: Final = {"amqp": ("amqp091", "amqp10"), "jms": ("openwire", "core", "stomp", "mqtt", "amqp10")}
_TRANSPORTS: Final = {"mqtt": ("mqtt-websockets", "mqtt-websocket"), "nats": ("nats-websocket",)}
#: The usual ports for management, metrics, MQTT, STOMP and streams. The host of an AMQP broker may be meant for them.
_BESIDE_AMQP: Final = frozenset((1883, 5551, 5552, 8883, 15671, 15672, 15674, 15675, 15676, 15692, 61613, 61614))
_OTHER_INTERFACES: Final = {"amqp": _BESIDE_AMQP, "jms": frozenset((1099, 8161, 8162, 9404, 61614))}
_MANAGEMENT: Final = frozenset((8161, 8162, 15671, 15672))


def judge_client(
    owner: Broker, protocol: str, connection: Connection, remote: Remote, *, needs_messages: bool = False
) -> list[ConditionOutcome]:
    """Check whether an application connects and logs in. The outcomes are in that order, with at most one problem.

    Unless it `needs_messages` from this address, a host without a scheme may be meant for the management API.
    """
    address = connection.address
    has_scheme = address is not None and "://" in address.text
    other_ports = _OTHER_INTERFACES.get(protocol, frozenset()) - (_MANAGEMENT if needs_messages else frozenset())
    is_other_interface = address is not None and not has_scheme and address.port in other_ports
    path = remote.resolution.path
    is_cut_off = path is not None and path.is_open is False and not connection.service
    if (remote.broker is None or is_cut_off) and not is_other_interface:
        return unreachable_outcomes(owner, connection, remote)
    if remote.broker is None or is_other_interface or not connection.service:
        return [_assumed(condition, "the address is for another interface of the broker") for condition in _CONDITIONS]
    versions = _VERSIONS.get(protocol, (protocol,))
    services = versions + (() if has_scheme else _TRANSPORTS.get(protocol, ()))
    sole = _sole_listener(remote.broker, services) if remote.port is None else remote.listener
    connection = connection._replace(
        service=next((service for service in services if sole and service in sole.services), services[0]),
        logins=tuple(login for stated in connection.logins for login in _possible_logins(stated)),
        wording={**_wording(None if address is None else address.port), **connection.wording},
    )
    # Only the client's code can select another transport, so such a connection stays assumed.
    is_plain = connection.omits_tls and connection.service not in _TRANSPORTS.get(protocol, ())
    if is_plain and connection.uses_tls is None and sole is not None and sole.uses_tls is False:
        connection = connection._replace(uses_tls=False)
    has_port = address is None or address.port is not None
    connect = connect_outcome(owner, connection, remote if has_port else _at_refusing_port(remote, services))
    if connect.problem is not None and _refuses_only_this_version(remote.broker, connection.service, versions):
        connect = connect._replace(problem=doubted(connect.problem, "the client uses another version of the protocol"))
    if protocol not in remote.broker.family.client_protocols:
        return [connect, _assumed(Condition.LOGIN, f"momlint does not check the clients of `{remote.name}`")]
    login = login_outcome(owner, connection, remote._replace(listener=sole))
    return [connect, login._replace(problem=None) if connect.standing is Standing.BROKEN else login]


def _refuses_only_this_version(broker: Broker, service: str, services: tuple[str, ...]) -> bool:
    """Return whether a broker has switched off `service`, but may offer another that the client's URL can stand for."""
    refused = {name for name in services if name in broker.features and broker.features[name].is_offered is False}
    return service in refused and len(refused) < len(services)


def blaming_port(outcome: ConditionOutcome, owner: Broker, connection: Connection) -> ConditionOutcome:
    """Point the fault of a wrong port at the port's own setting, if the client has one."""
    problem, at = outcome.problem, connection.port_at
    if problem is None or at is None or problem.span != connection.at.span:
        return outcome
    if FaultTrait.WRONG_PORT not in traits_in(problem.message):
        return outcome
    return outcome._replace(problem=replace(problem, blame=(owner.file_of(at), at.span)))


@lru_cache(maxsize=64)
def _wording(port: int | None) -> Mapping[Mismatch, RefusalWording]:
    """Return the wording of each refusal. TLS is checked only at a known port."""
    if port is None:
        return _WORDING
    enable = "enable TLS in the client's settings, or use the port of a listener without TLS"
    return {
        **_WORDING,
        Mismatch.TLS_EXPECTED: RefusalWording(phrase("client-tls-expected", port=port), enable),
        Mismatch.TLS_UNEXPECTED: RefusalWording(
            phrase("client-tls-unexpected", port=port), "use the port of a TLS listener"
        ),
    }


def _assumed(condition: Condition, reason: str) -> ConditionOutcome:
    return ConditionOutcome(condition, Standing.ASSUMED, reason)


def _at_refusing_port(remote: Remote, services: tuple[str, ...]) -> Remote:
    """Choose a port for an address without one, if the connection fails whichever port the client's code supplies."""
    broker = remote.broker
    if broker is None or not broker.ports_known:
        return remote
    usable = [listener for listener in broker.listeners if _may_serve(listener, services)]
    targets = [target for _, target in remote.resolution.forwarded]
    unanswered = [target for target in targets if target not in broker.ports and target not in _BESIDE_AMQP]
    if unanswered and None not in targets and all(listener.port not in targets for listener in usable):
        return remote._replace(port=unanswered[0], resolution=remote.resolution._replace(kind="closed", forwarded=()))
    if usable and all(listener.loopback is not None for listener in usable):
        return remote._replace(port=usable[0].port)
    return remote


def _sole_listener(broker: Broker, services: tuple[str, ...]) -> Listener | None:
    """Return a listener for a client whose port is unknown, if all that it may use have the same users."""
    usable = [listener for listener in broker.listeners if _may_serve(listener, services)]
    if not usable or not broker.ports_known:
        return None
    return usable[0] if all(other.users == usable[0].users for other in usable[1:]) else None


def _may_serve(listener: Listener, services: tuple[str, ...]) -> bool:
    offered = listener.services or listener.protocols
    return not offered or not offered.isdisjoint(services)


def _possible_logins(stated: Credentials) -> tuple[Credentials, ...]:
    """Return a login, and the one that results if the application's code supplies the missing part."""
    if stated.user == "":
        return stated, UNKNOWN_CREDENTIALS
    return (stated, Credentials(stated.user)) if stated.password == "" else (stated,)

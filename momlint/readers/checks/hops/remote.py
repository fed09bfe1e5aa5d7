"""Finds the broker and the listener that a connection reaches, and builds the finding for a refused connection."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence
from functools import cached_property
from typing import Final, Literal, NamedTuple

from momlint.base.hosts import MULTI_CLUSTER, is_internal, is_loopback
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing
from momlint.model.network.addresses import Address
from momlint.model.network.broker import Broker
from momlint.model.network.hop_facts import Connection, Mismatch, RefusalWording
from momlint.model.network.locations import At
from momlint.model.network.model import Listener
from momlint.model.network.outcomes import ConditionOutcome
from momlint.model.network.peers import Peers, Resolution
from momlint.readers.checks.certainty import PROXY, doubt_about, graded
from momlint.source.gaps import Effect, Gap

_WORDING: Final = {
    Mismatch.DEFAULT_LOOPBACK: RefusalWording(
        phrase("loopback-only"), "give that broker a listener on a reachable interface, and require a login there"
    ),
    Mismatch.OTHER_SERVICE: RefusalWording(
        phrase("other-service"), "use the port of a listener for this kind of connection"
    ),
    Mismatch.SERVICE_DISABLED: RefusalWording(
        phrase("service-disabled"), "enable the plugin for the link's protocol on that broker"
    ),
    Mismatch.TLS_EXPECTED: RefusalWording(phrase("tls-expected"), "enable TLS on the link"),
    Mismatch.TLS_UNEXPECTED: RefusalWording(phrase("tls-unexpected"), "use the port of a TLS listener"),
    Mismatch.CERTIFICATE_REQUIRED: RefusalWording(
        phrase("client-certificate-required"), "give the link a client certificate and its key"
    ),
    Mismatch.ANONYMOUS: RefusalWording(
        phrase("credentials-required"), "give the link a user name and a password that the broker accepts"
    ),
    Mismatch.UNKNOWN_USER: RefusalWording(
        phrase("user-unlisted"), "correct the link's user name, or add that user to the broker"
    ),
    Mismatch.WRONG_PASSWORD: RefusalWording(
        phrase("credentials-refused"), "use the password that the broker has for this user"
    ),
    Mismatch.USER_OF_OTHER_SERVICE: RefusalWording(
        phrase("user-of-other-service"), "log in as a user who may open this kind of connection"
    ),
    Mismatch.LOCAL_USER: RefusalWording(
        phrase("user-only-local"), "create a user for the link, and log in as that user"
    ),
}
_OWN_BROKER: Final = Resolution("found")


class Remote(NamedTuple):
    """The other end of a connection. `broker` is None if the input lacks it, and `listener` if that is not certain."""

    peers: Peers
    resolution: Resolution
    broker: Broker | None = None
    port: int | None = None
    listener: Listener | None = None
    #: Whether no unread input can change either end.
    is_read: bool = False
    #: Whether the host does not look like a proxy, which could end TLS or lead to another port.
    is_direct: bool = False
    #: What reasons and advice call the end that connects.
    party: Literal["link", "client"] = "link"

    def doubts(self, caller: Broker) -> list[str]:
        """Return what may let a connection work although the files refuse it."""
        ends = [self.broker, caller] if self.party == "link" else [self.broker]
        doubts = [doubt_about([end]) for end in ends]
        return doubts if self.is_direct else [*doubts, PROXY]

    @property
    def name(self) -> str:
        """Return the name of the broker in reports."""
        assert self.broker is not None
        return self.peers.name_of(self.broker)

    @property
    def unread_reason(self) -> str:
        """Return why a condition is only assumed unless `is_read`."""
        return f"unread input may change {'one end of the link' if self.party == 'link' else 'the broker'}"


class Remotes:
    """Finds the `Remote` of each address."""

    def __init__(self, peers: Peers) -> None:
        self.peers = peers
        self._unread = {broker.id for broker in peers.brokers.values() if broker.problems and _is_unread(broker)}

    def running(self, node: str) -> Sequence[Broker]:
        """Return the brokers that run a node of the topology, such as the servers of a cluster."""
        return self._by_node.get(node, ())

    @cached_property
    def _by_node(self) -> Mapping[str, list[Broker]]:
        by_node = defaultdict(list)
        for broker in self.peers.brokers.values():
            if not broker.shares_nodes:
                for name in {self.peers.name(broker.id, key) for key in ("", *(node.key for node in broker.nodes))}:
                    by_node[name].append(broker)
        return by_node

    def of(self, broker: Broker, address: Address | None) -> Remote:
        """Return what an address of a broker leads to. Without an address, that is the broker itself."""
        peers = self.peers
        if address is None:
            return Remote(peers, _OWN_BROKER, broker, is_read=broker.id not in self._unread, is_direct=True)
        resolution = peers.resolution(broker, address)
        target = peers.target(broker, address) or peers.foreign(broker, address)
        if target is None:
            return Remote(peers, resolution)
        port = peers.port_at(broker, address)
        listeners = [listener for listener in target.listeners if listener.port == port]
        return Remote(
            peers,
            resolution,
            target,
            port,
            _common_listener(listeners) if target.ports_known else None,
            is_read=broker.id not in self._unread and target.id not in self._unread,
            is_direct=self._is_direct(broker, address, target, port),
        )

    def learnt(self, broker: Broker, connection: Connection) -> Remote:
        """Return the `Connection.peer` whose address `broker` learns at run time. An address selects its listener."""
        target = self.peers.brokers[connection.peer]
        port = None if connection.address is None else connection.address.port
        listeners = [listener for listener in target.listeners if listener.port == port and target.ports_known]
        is_read = broker.id not in self._unread and target.id not in self._unread
        return Remote(
            self.peers,
            resolution=Resolution("found", path=connection.path),
            broker=target,
            port=port,
            listener=_common_listener(listeners),
            is_read=is_read,
            is_direct=True,
        )

    def _is_direct(self, broker: Broker, address: Address, target: Broker, port: int | None) -> bool:
        host = address.host
        if is_internal(host) or host.endswith(MULTI_CLUSTER):
            if is_loopback(host) or (broker.has_own_network and target.has_own_network):
                return True
        elif port != address.port:
            return False
        is_own_name = host.partition(".")[0] == self.peers.name_of(target).lower()
        return is_own_name or any(host in node.hosts for node in target.nodes)


def _is_unread(broker: Broker) -> bool:
    """Return whether unread input may change a broker's connections. A client's gaps about its messages cannot."""
    if not broker.family.is_client:
        return not broker.is_fully_read
    return any(not isinstance(problem, Gap) or Effect.ROUTE in problem.effect for problem in broker.problems)


def _common_listener(listeners: list[Listener]) -> Listener | None:
    """Return the listener on a port. Several listeners, one for each interface, count only if they behave alike."""
    if len(listeners) <= 1:
        return listeners[0] if listeners else None
    reachable = [listener for listener in listeners if listener.loopback is None] or listeners
    first = reachable[0]
    are_alike = all(
        other._replace(at=first.at, bind=first.bind, loopback=first.loopback) == first for other in listeners
    )
    return first if are_alike else None


def mismatch_outcome(
    broker: Broker, connection: Connection, remote: Remote, condition: Condition, mismatch: Mismatch, cause: At | None
) -> ConditionOutcome:
    """Return the outcome of a connection that the setting at `cause`, in the remote broker, refuses."""
    wording = connection.wording.get(mismatch) or _WORDING[mismatch]
    at = connection.login_at if condition is Condition.LOGIN else None
    return refusal(broker, at=at or connection.at, remote=remote, condition=condition, wording=wording, cause=cause)


def refusal(
    broker: Broker, at: At, remote: Remote, condition: Condition, wording: RefusalWording, cause: At | None
) -> ConditionOutcome:
    """Return a broken condition with a problem at `at`, or an assumption if unread input may change either end."""
    assert remote.broker is not None
    if not remote.is_read:
        return ConditionOutcome(condition, Standing.ASSUMED, remote.unread_reason)
    message = wording.fault if wording.is_message else phrase("peer-refuses", broker=remote.name, fault=wording.fault)
    problem = Problem(
        "MOM808",
        at.span,
        message,
        wording.advice,
        related=() if cause is None else (remote.broker.related(cause, "refused here"),),
        file=broker.file_of(at),
        label="connection fails",
        data={"broker": wording.about} if wording.about else {},
    )
    problem = graded(problem, *remote.doubts(broker))
    if cause is None:
        return ConditionOutcome(
            condition, standing=Standing.BROKEN, reason=message, broker=broker, at=at, problem=problem
        )
    return ConditionOutcome(
        condition, standing=Standing.BROKEN, reason=message, broker=remote.broker, at=cause, problem=problem
    )

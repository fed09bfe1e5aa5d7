"""Describes a client's hop to its broker: the conditions, names and grants, with the result of checking them.

The checks of requirements and the commands read these records. Nothing here compares topics.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.findings import Problem
from momlint.findings.verdict import Condition, Standing, Unshown
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.settings import ClientOption
from momlint.model.facts.stores import Location

VERBS = {"reads": "read", "writes": "write"}
#: The wildcards and placeholders in the grants of all products.
_NOT_LITERAL = re.compile(r"[*#+>?%]")

NameKind: TypeAlias = Literal["topic", "group", "queue", "exchange", "routing key", "transactional id"]
ClientProtocol: TypeAlias = Literal["kafka", "amqp", "mqtt", "nats", "jms"]
Direction: TypeAlias = Literal["reads", "writes", ""]
#: Pairs of a filter and whether it denies. The first match applies, and a topic without a match is denied.
Filters: TypeAlias = tuple[tuple[str, bool], ...]


def first_broken(conditions: Iterable[ClientCondition]) -> ClientCondition | None:
    """Return the first of some conditions that is broken, if any is."""
    return next((condition for condition in conditions if condition.standing is Standing.BROKEN), None)


def obstacles(hop: ClientHop, direction: Direction) -> list[ClientCondition]:
    """Return what stops a client whatever the topic. A reader that names groups needs one of them."""
    broken = [condition for condition in hop.conditions if condition.standing is Standing.BROKEN]
    groups = [name for name in hop.names if name.kind == "group"]
    if direction == "reads" and groups and all(group.standing is Standing.BROKEN for group in groups):
        reason = f"its user may not join the group `{groups[0].name}`"
        broken.append(ClientCondition(Condition.PERMISSION, Standing.BROKEN, reason, groups[0].location))
    if direction == "writes" and (name := hop.transactional_id) and name.standing is Standing.BROKEN:
        reason = f"its user may not use the transactional id `{name.name}`"
        broken.append(ClientCondition(Condition.PERMISSION, Standing.BROKEN, reason, name.location))
    return broken


def right_of(name: ClientName, direction: Direction) -> bool | None:
    """Return whether the user of a client may read or write one of its names."""
    return name.may_read if direction == "reads" else name.may_write


def user_phrase(hop: ClientHop) -> str:
    """Describe the user of a client. The phrase includes the user name if the hop has one."""
    return f"its user `{hop.user}`" if hop.user else "its user"


def best_grant(grants: Sequence[ClientGrant], name: str) -> ClientGrant | None:
    """Return the grant that most likely applies to a name. This only selects a line to show, and decides no right."""
    return max(grants, key=lambda grant: grant_fit(grant, name), default=None)


def grant_fit(grant: ClientGrant, name: str) -> int:
    """Score the literal start of a grant against a name. Zero means that the grant cannot cover the name."""
    if grant.kind in ("queue", "exchange"):
        return 1  # A user has one regular expression for each direction.
    literal, *wildcards = _NOT_LITERAL.split(grant.pattern, maxsplit=1)
    if not wildcards:
        return len(name) + 2 if literal == name else 0
    return len(literal) + 1 if f"{name}/".startswith(literal) else 0


def only_queues(hop: ClientHop) -> list[ClientName]:
    """Return the queues that a client reads, if their bindings are known and it names nothing else to read."""
    names = [name for name in hop.names if name.direction != "writes"]
    return names if all(name.inlet is not None for name in names) else []


class ProtocolFacts(NamedTuple):
    """How the clients of one protocol name what they read and write."""

    #: The `Connection.service` of its listeners.
    service: str
    #: Whether a publisher names an exchange and a subscriber names a queue. Rights apply to those, and not to topics.
    has_exchanges: bool = False
    #: Whether a connection selects a virtual host.
    has_virtual_hosts: bool = False
    #: Whether a client names whole topics, each of which is a store. No broker changes such a name.
    names_stores: bool = False
    #: Whether a subscriber needs the right to use its consumer group.
    authorises_groups: bool = False
    #: The prefix of the filters whose subscribers compete for each message, if the protocol shares by filter.
    share_prefix: str = ""
    #: Whether only a subscriber can use a name with a wildcard.
    wildcards_only_read: bool = False
    #: The syntaxes of the brokers that rename its topics.
    renamed_in: tuple[str, ...] = ()


CLIENT_PROTOCOLS: Final[dict[ClientProtocol, ProtocolFacts]] = {
    "kafka": ProtocolFacts("kafka", names_stores=True, authorises_groups=True),
    "amqp": ProtocolFacts("amqp091", has_exchanges=True, has_virtual_hosts=True),
    "mqtt": ProtocolFacts("mqtt", share_prefix="$share/", wildcards_only_read=True, renamed_in=("amqp", "jms")),
    "nats": ProtocolFacts("nats", wildcards_only_read=True),
    "jms": ProtocolFacts("openwire"),
}


class NearbyBroker(NamedTuple):
    """What identifies a broker in the value of a setting. The first of its `protocols` is its own."""

    hosts: tuple[str, ...]
    protocols: tuple[ClientProtocol, ...]
    ports: tuple[tuple[int, ClientProtocol], ...]
    #: The ports that may serve something else, such as metrics.
    other_ports: tuple[int, ...] = ()
    #: Whether no other program has its host names.
    is_alone: bool = True
    #: The Kubernetes Services with a cluster IP that lead to it.
    services: tuple[str, ...] = ()


class Surroundings(NamedTuple):
    """The brokers near a project, and the build files of the repository's modules, such as ``orders/pom.xml``."""

    brokers: tuple[NearbyBroker, ...] = ()
    build_files: tuple[str, ...] = ()


class ClientCondition(NamedTuple):
    """Whether one condition for a client's connection is met. `reason` is a clause that explains it."""

    condition: Condition
    standing: Standing
    reason: str
    location: Location | None = None
    #: The fault behind a broken condition, at the line to change.
    fault: Problem | None = None
    #: What the input does not show of an assumed connection. It is empty if nothing of the connection was checked.
    unshown: tuple[Unshown, ...] = ()


class ClientGrant(NamedTuple):
    """One right of a user, with the line that declares it. `pattern` is in the product's own syntax."""

    kind: NameKind
    direction: Direction
    pattern: str
    location: Location
    denies: bool = False


class ClientName(NamedTuple):
    """A topic, group, queue or exchange that a client uses. `name`, `may_read` and `may_write` are None if unknown."""

    kind: NameKind
    name: str | None
    location: Location
    direction: Direction = ""
    may_read: bool | None = None
    may_write: bool | None = None
    #: Whether the name certainly does not exist.
    is_missing: bool = False
    declared_at: Location | None = None
    #: The topics that enter it, if it is a queue and they are known.
    inlet: Inlet | None = None
    #: The name that it probably misspells, if nothing declares this one and no other client uses it.
    near_miss: str = ""

    @property
    def likely_direction(self) -> Direction:
        """Return the direction that its key shows, or else the only one that its user's rights allow."""
        if self.direction or self.may_read is None or self.may_write is None or self.may_read == self.may_write:
            return self.direction
        return "reads" if self.may_read else "writes"

    @property
    def standing(self) -> Standing:
        """Return whether the client may use the name. Either right is enough if the direction is unknown."""
        rights = {"reads": [self.may_read], "writes": [self.may_write], "": [self.may_read, self.may_write]}
        needed = rights[self.direction]
        if self.is_missing or all(right is False for right in needed):
            return Standing.BROKEN
        return Standing.MET if True in needed else Standing.ASSUMED


class ClientHop(NamedTuple):
    """The connection of the application `client` to the broker `node` of a topology.

    `node` is empty if its address leads to no checked broker. An application has one hop for each broker that it uses.
    """

    client: str
    location: Location
    node: str = ""
    #: The user as output may name it, or an empty string.
    user: str = ""
    #: The conditions ``connect`` and ``login``. The condition ``permission`` follows from `names`.
    conditions: tuple[ClientCondition, ...] = ()
    names: tuple[ClientName, ...] = ()
    #: The topics of `node` that its user may read and write, or None if they are unknown.
    readable: Filters | None = None
    writable: Filters | None = None
    grants_at: Location | None = None
    #: Whether it only watches its names, as a scaler does.
    is_observer: bool = False
    #: The rights of its user, so that ``diff`` can name the line that changed.
    grants: tuple[ClientGrant, ...] = ()
    #: The setting that selects its user.
    user_at: Location | None = None
    #: The protocol, which is also the syntax of the topics among `names`.
    protocol: ClientProtocol = "kafka"
    #: The other brokers that its addresses lead to.
    other_nodes: tuple[str, ...] = ()
    #: Its rights on the queues that requirements name for it.
    required_queues: tuple[ClientName, ...] = ()
    #: The same connection at each of `other_nodes` that accepts it.
    standbys: tuple[ClientHop, ...] = ()
    #: Whether its addresses can lead only to `node` and `standbys`.
    has_fixed_addresses: bool = False
    #: The members of the cluster that its addresses lead to, unless they may lead to all.
    members: tuple[str, ...] = ()
    options: tuple[ClientOption, ...] = ()
    #: The id that only one connection to an MQTT broker can have, if it is known.
    client_id: str = ""
    client_id_at: Location | None = None
    #: The prefix that its listener adds to the topics among `names`.
    mount: str = ""
    #: Whether the brokers that run `node` start.
    start: ClientCondition | None = None
    #: The keys with which it may publish to its only exchange, if that routes by key. An unbound key `is_missing`.
    routing_keys: tuple[ClientName, ...] = ()
    transactional_id: ClientName | None = None
    #: Whether its address leads to a broker that was read. `node` is still empty if its virtual host is unknown.
    has_broker: bool = False

    @property
    def protocol_facts(self) -> ProtocolFacts:
        """Return the facts of its `protocol`."""
        return CLIENT_PROTOCOLS[self.protocol]

    @property
    def is_reached(self) -> bool:
        """Return whether its address leads to a broker that was read, and nothing refuses the connection."""
        if any(entry.standing is Standing.BROKEN for entry in self.conditions):
            return False
        connections = (entry for entry in self.conditions if entry.condition is Condition.CONNECT)
        return bool(self.node) and any(entry.standing is Standing.MET or entry.unshown for entry in connections)

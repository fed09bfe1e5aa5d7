"""Describes the account of each application at a RabbitMQ cluster: its virtual host, permissions and objects.

The application checks call the function that `accounts` returns. `_Cluster` finds the virtual host of a client session,
and `_VirtualHost` builds the `Account` of its user. An account with an empty node name has an unknown virtual host.

`tests/brokers/rabbitmq_clients.py` compares these rules with a real broker.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import cache, cached_property, partial
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.clients import ClientGrant, Direction, Filters, NameKind
from momlint.model.facts.inlets import Inlet
from momlint.model.facts.stores import Location
from momlint.model.facts.syntaxes import Syntax
from momlint.model.network.applications import Account, ApplicationUse, ClientSession, SessionRefusal
from momlint.model.network.broker import Broker
from momlint.model.network.clusters import location_of
from momlint.model.network.network import Network
from momlint.model.network.protocols import translated
from momlint.model.network.rights import Grant, Login, RequiredRight
from momlint.model.network.topics import has_wildcard, matches
from momlint.readers.products.rabbitmq.access.grants import UNKNOWN, VhostRights, key_needs, need_of, rights_of
from momlint.readers.products.rabbitmq.access.user_topics import DEFAULT_EXCHANGE, UserTopics
from momlint.readers.products.rabbitmq.exchanges.missing_objects import MissingObjects
from momlint.readers.products.rabbitmq.exchanges.undeclared import declared_objects, similar_name
from momlint.readers.products.rabbitmq.model import What, has_unread_packaging, rabbit
from momlint.readers.products.rabbitmq.objects.declarations import Vhost
from momlint.readers.products.rabbitmq.objects.users import ACCESS, ACTIONS
from momlint.source.placeholders import unknown_names

_KINDS: Final[tuple[What, ...]] = ("exchange", "queue")
_MQTT_EXCHANGE: Final = "amq.topic"
_MQTT_QUEUE: Final = "mqtt-subscription-"
_ALL_RIGHTS: Final = tuple(Grant(action, ".*") for action in (*ACTIONS, ACCESS))
#: The search for a misspelt name is skipped in a cluster with more virtual hosts than this.
_MAX_COMPARED: Final = 100


def accounts(network: Network) -> Callable[[Broker, ClientSession], Account | None]:
    """Return the function that describes a session at any RabbitMQ node of a network."""
    sessions = _Sessions(network)
    cluster_of = cache(lambda leader: _Cluster(network, network.brokers[leader], sessions))

    def account(broker: Broker, session: ClientSession) -> Account:
        return cluster_of(rabbit(broker).leader).account(session)

    return account


def _written_in(syntax: Syntax, filters: Filters | None) -> Filters | None:
    """Translate AMQP filters to the topology's syntax."""
    if filters is None or syntax == "amqp":
        return filters
    return tuple((translated(pattern, "amqp", syntax), denies) for pattern, denies in filters)


class _Sessions:
    """The exchanges, queues and users of all AMQP applications, and the exchanges and queues that requirements name."""

    def __init__(self, network: Network) -> None:
        #: The exchanges and queues that applications use, by virtual host. The key None is an unknown virtual host.
        self.named: dict[str | None, dict[What, set[str]]] = defaultdict(lambda: {what: set() for what in _KINDS})
        #: The users of the applications that can declare objects. An unknown one is None.
        self.users: set[str | None] = set()
        for application in network.attached.applications:
            for session in application.sessions:
                if session.protocol != "amqp":
                    continue
                if not application.is_observer:
                    self.users.add(session.user or None)
                for what, names in self.named[session.virtual_host or None].items():
                    names.update(use.name for use in session.uses if use.kind == what and use.name)
        #: The names that the topology's topics may refer to. The topic `a.b` can belong to the exchange `a` or `a.b`.
        self.required: dict[What, set[str]] = {what: set() for what in _KINDS}
        for topic in network.peers.manifest.topics:
            key = translated(topic, network.peers.syntax, "amqp")
            words = key.removeprefix(f"{DEFAULT_EXCHANGE}.").split(".")
            starts = (".".join(words[:end]) for end in range(1, len(words) + 1))
            kind: What = "queue" if key.startswith(f"{DEFAULT_EXCHANGE}.") else "exchange"
            self.required[kind].update(start for start in starts if not has_wildcard(start))

    def names_in(self, vhost: str, what: What) -> set[str]:
        """Return the exchanges or queues that applications may use in a virtual host."""
        return self.named[vhost][what] | self.named[None][what]


class _Cluster:
    """Finds the account of a session at one cluster. `leader` is the node that represents the cluster."""

    def __init__(self, network: Network, leader: Broker, sessions: _Sessions) -> None:
        self.network = network
        self.leader = leader
        self.sessions = sessions
        self.server = server = rabbit(leader)
        self.name = network.peers.name_of(leader)
        #: Whether every file and command that can declare objects was evaluated.
        self.is_read = not server.definitions.partial and not has_unread_packaging(leader)
        self.default_vhost = server.inputs.vhost.value if server.inputs.vhost else "/"
        self.linked_queues = server.linked_queues()
        #: The virtual hosts in which each user has permissions.
        self._vhosts_of: dict[str, list[str]] = defaultdict(list)
        for vhost, user in server.definitions.users.patterns:
            self._vhosts_of[user].append(vhost)
        self._hosts = {name: _VirtualHost(self, vhost) for name, vhost in server.definitions.vhosts.items()}

    def account(self, session: ClientSession) -> Account:
        """Return the account of a client session. Its node name is empty if the virtual host is unknown.

        An MQTT client can name its virtual host in the user name, as in ``vhost:user``.
        """
        user, vhost, node = session.user or None, session.virtual_host or None, self.server.node
        if session.protocol == "mqtt":
            if node is not None and node.mqtt_override:
                return Account("")
            prefix, _, name = (user or "").rpartition(":")
            # A parameter can map each port to another virtual host.
            default_vhost = "/" if self._hosts.keys() == {"/"} else None
            vhost, user = prefix or default_vhost, name or None
        # Only a known virtual host can refuse a login. The HTTP API, which an autoscaler may use, has its own rules.
        may_refuse = vhost is not None and any(connection.service for connection in session.connections)
        default = session.default_virtual_host
        is_replaced = vhost is None and len(self._hosts) == 1 and default not in self._hosts
        if default and is_replaced and (refusal := self._missing_vhost(default)):
            doubt = "the settings in its image name another virtual host"
            return Account(next(iter(self._hosts.values())).node, refusal=refusal._replace(doubt=doubt))
        vhost = vhost or self._implied_vhost(user)
        if vhost is None or unknown_names(vhost):
            return Account("", is_missing=self._is_missing_everywhere)
        if vhost not in self._hosts:
            refusal = self._missing_vhost(vhost) if may_refuse else None
            return Account(next(iter(self._hosts.values())).node if refusal else "", refusal=refusal)
        account = self._hosts[vhost].account(user, session.protocol)
        if account.refusal is not None and not may_refuse:
            return account._replace(refusal=None, readable=None, writable=None)
        return account

    def _implied_vhost(self, user: str | None) -> str | None:
        """Guess the virtual host of a session that names none. Return None if there are several candidates."""
        if len(self._hosts) == 1:
            return next(iter(self._hosts))
        permitted = self._vhosts_of.get(user or "", [])
        return permitted[0] if len(permitted) == 1 else self._only_used_vhost

    @cached_property
    def _only_used_vhost(self) -> str | None:
        used = [name for name, host in self._hosts.items() if any(host.declared.values())]
        return used[0] if len(used) == 1 and not self._vhosts_of else None

    def _is_missing_everywhere(self, use: ApplicationUse, is_observer: bool) -> bool:
        hosts = [host for host in self._hosts.values() if any(host.declared.values())]
        return bool(hosts) and all(host.missing.is_missing(use, is_observer) for host in hosts)

    def _missing_vhost(self, name: str) -> SessionRefusal | None:
        """Return the refusal of an undeclared virtual host, unless the node or an application may create it."""
        node = self.server.node
        # Unread input may declare the virtual host, and a new node usually creates the default one itself.
        may_be_default = name == self.default_vhost or bool(unknown_names(self.default_vhost))
        if not self.is_read or (may_be_default and not (node and node.skips_defaults)):
            return None
        is_listed = node is not None and bool(node.files) and not self.server.definitions.open
        is_certain = is_listed or (len(self._hosts) <= _MAX_COMPARED and similar_name(name, self._hosts))
        # Whatever adds users at run time may add virtual hosts too.
        users = self.leader.users
        if not is_certain and (users is None or users.is_extensible or not users.is_complete):
            return None
        doubt = "" if is_certain else "something outside these files creates the virtual host"
        reason = phrase("vhost-not-declared", broker=self.name, vhost=name)
        return SessionRefusal(reason, "correct the client's virtual host, or declare it", doubt)


class _VirtualHost:
    """Describes the accounts in one virtual host: the declared objects and the rights of each user."""

    def __init__(self, cluster: _Cluster, vhost: Vhost) -> None:
        self._cluster = cluster
        self._vhost = vhost
        self._leader = cluster.leader
        self._users = cluster.server.definitions.users
        assert cluster.server.routes is not None
        self._routes = cluster.server.routes
        self.node = cluster.network.peers.name(cluster.leader.id, cluster.server.keys[vhost.name])
        self.account = cache(self._account)
        self._inlet = cache(self._inlet_of)
        #: Users with equal permissions share their topics.
        self._topics_of = cache(self._translate)

    @cached_property
    def declared(self) -> dict[NameKind, dict[str, Location]]:
        return {
            what: {name: location_of(self._leader, at) for name, at in declared_objects(self._vhost, what).items()}
            for what in _KINDS
        }

    @cached_property
    def missing(self) -> MissingObjects:
        cluster, name = self._cluster, self._vhost.name
        named = {what: cluster.sessions.names_in(name, what) for what in _KINDS}
        linked = cluster.linked_queues.get(name, ())
        return MissingObjects(self._leader, self._vhost, linked, named, cluster.sessions.users, is_read=cluster.is_read)

    @cached_property
    def _topics(self) -> UserTopics:
        sessions = self._cluster.sessions
        named = {what: sessions.names_in(self._vhost.name, what) | sessions.required[what] for what in _KINDS}
        named["exchange"] = {name for name in named["exchange"] if not self._overlaps_exchange(name)}
        return UserTopics(self._vhost, self._routes, named)

    def _overlaps_exchange(self, name: str) -> bool:
        """Return whether the topics of an undeclared exchange would be mistaken for those of a known one."""
        words = name.split(".")
        return words[0] == "amq" or any(".".join(words[:end]) in self._vhost.exchanges for end in range(1, len(words)))

    def _account(self, user: str | None, protocol: str) -> Account:
        """Return a user's account in this virtual host. `user` is None if the session names no user.

        The account has a refusal, or readable and writable topics, only if the input shows all the user's rights.
        """
        account = Account(
            self.node,
            declared=self.declared,
            is_missing=self.missing.is_missing,
            inlet=self._inlet,
            has_all_declarers=self.missing.has_all_declarers,
            is_routed=self._is_routed,
        )
        if user is None or unknown_names(user):
            return account
        rights, name = self._rights(user), self._vhost.name
        declared = self._users.patterns.get((name, user), {})
        if user in self._users.names or user in self._users.passwords or rights.grants:
            account = account._replace(user=user)
        if not any(grant.action == ACCESS for grant in rights.grants):
            if not rights.is_complete:
                return account
            reason = phrase("user-without-vhost", broker=self._cluster.name, vhost=name)
            refusal = SessionRefusal(
                reason, f"give the user a permission entry for `{name}`, or correct the virtual host"
            )
            return account._replace(refusal=refusal, readable=(), writable=())
        entry = declared.get(ACCESS)
        account = account._replace(
            right=partial(self._login, rights, protocol),
            grants_at=None if entry is None else location_of(self._leader, entry.at),
            grants=tuple(self._grants(user)),
        )
        if not rights.is_complete:
            return account
        readable, writable = self._topics_of(rights.grants, _MQTT_EXCHANGE if protocol == "mqtt" else None)
        return account._replace(readable=readable, writable=writable)

    def _rights(self, user: str) -> VhostRights:
        """Return the rights of a user. A node's default user has all rights in the default virtual host."""
        cluster, node = self._cluster, self._cluster.server.node
        rights = rights_of(self._leader, self._vhost.name, user)
        is_administrator = node is not None and user == node.administrator and self._vhost.name == cluster.default_vhost
        if is_administrator and rights.is_exact and not any(grant.action == ACCESS for grant in rights.grants):
            rights = rights._replace(grants=(*rights.grants, *_ALL_RIGHTS), is_complete=True)
        return rights._replace(is_complete=rights.is_complete and cluster.is_read)

    def _grants(self, user: str) -> Iterator[ClientGrant]:
        for action, pattern in self._users.patterns.get((self._vhost.name, user), {}).items():
            if pattern is None:
                continue
            if action == "read":
                yield ClientGrant("queue", "reads", pattern.text, location_of(self._leader, pattern.at))
            elif action == "write":
                yield ClientGrant("exchange", "writes", pattern.text, location_of(self._leader, pattern.at))
            elif " " in action:  # A topic permission, such as `read amq.topic`.
                direction: Direction = "reads" if action.startswith("read ") else "writes"
                yield ClientGrant("topic", direction, pattern.text, location_of(self._leader, pattern.at))

    def _translate(self, grants: tuple[Grant, ...], only: str | None) -> tuple[Filters | None, Filters | None]:
        """Return the topics that the grants let a user read and write, in the topology's syntax.

        `only` restricts the result to one exchange, which is all that an MQTT client can use.
        """
        patterns, syntax = {grant.action: grant.pattern for grant in grants}, self._cluster.network.peers.syntax
        readable, writable = self._topics.readable(patterns, only), self._topics.writable(patterns, only)
        return _written_in(syntax, readable), _written_in(syntax, writable)

    def _is_routed(self, name: str, key: str) -> bool | None:
        exchange = self._vhost.exchanges.get(name)
        if exchange is None or exchange.kind not in ("direct", "topic") or exchange.assumed or exchange.alternate:
            return None
        bound = [binding.key.text for binding in self._vhost.bindings if binding.source.text == name]
        if not bound or not self._cluster.is_read or any(map(unknown_names, bound)):
            return None
        if exchange.kind == "direct":
            return key in bound
        return any(matches(tuple(pattern.split(".")), tuple(key.split("."))) for pattern in bound)

    def _inlet_of(self, queue: str) -> Inlet | None:
        """Return the topics that enter a declared queue. An application binds any other queue itself."""
        is_known = queue in self._vhost.queues and self._cluster.is_read
        return self._routes.inlet(self._vhost.name, queue) if is_known else None

    def _login(self, rights: VhostRights, protocol: str, use: ApplicationUse, direction: Direction) -> Login | None:
        """Return the permissions that one use of an exchange, queue or MQTT topic needs, or None for any other use."""
        assert use.name is not None
        action = "read" if direction == "reads" else "write"
        if use.kind == "exchange":
            name = use.name or DEFAULT_EXCHANGE
            needs = [need_of(action, "exchange", name), *key_needs(self._vhost, action, name, None)]
        elif use.kind == "queue" and direction == "reads":
            needs = [need_of("read", "queue", use.name)]
        elif use.kind == "queue":
            need = need_of("write", "exchange", DEFAULT_EXCHANGE)
            needs = [need._replace(is_certain=not self._may_feed(rights, use, use.name))]
        elif use.kind == "topic" and protocol == "mqtt":
            needs = [*self._mqtt_needs(action, use.name)]
        else:
            return None
        return rights.login(use.at, self.node, needs)

    def _may_feed(self, rights: VhostRights, use: ApplicationUse, queue: str) -> bool:
        """Return whether a client can get messages into a queue without the default exchange.

        It can if it may bind the queue, or if it is a publisher that may write to an exchange that routes to the queue.
        """
        sources = self._routes.sources(self._vhost.name, queue) if use.direction == "writes" else ()
        needs = [need_of("write", "queue", queue), *(need_of("write", "exchange", name) for name in sources)]
        return len(rights.login(use.at, self.node, needs).missing) < len(needs)

    def _mqtt_needs(self, action: str, topic: str) -> Iterator[RequiredRight]:
        """Yield the needs of an MQTT client. A subscriber gets a queue that is named after its client id."""
        yield need_of(action, "exchange", _MQTT_EXCHANGE)
        key = topic.replace("/", ".").replace("+", "*")
        yield from key_needs(self._vhost, action, _MQTT_EXCHANGE, None if "." in topic else key)
        if action != "read":
            return
        for on_queue in ACTIONS:
            yield need_of(on_queue, "queue", f"{_MQTT_QUEUE}{UNKNOWN}", _MQTT_QUEUE)._replace(is_certain=False)

"""Works out which topics and groups a Kafka cluster lets each application read and write."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Iterator
from functools import cache, cached_property, partial
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.model.facts.clients import ClientGrant, Direction, Filters, NameKind
from momlint.model.facts.syntaxes import Syntax
from momlint.model.network.applications import Account, ApplicationUse, ClientSession
from momlint.model.network.broker import Broker
from momlint.model.network.network import Network
from momlint.model.network.protocols import translated
from momlint.model.network.rights import Grant, Login, RequiredRight
from momlint.readers.products.kafka.access.users import KafkaPrincipal, KafkaPrincipals
from momlint.readers.products.kafka.membership import is_server
from momlint.readers.products.kafka.model.acls import (
    ALL,
    ILLEGAL_IN_TOPICS,
    READ,
    WRITE,
    Acl,
    grants_of,
    is_unknown,
    need_of,
)
from momlint.readers.products.kafka.model.servers import ANONYMOUS, KafkaServer

if TYPE_CHECKING:
    from momlint.readers.products.kafka.access.logins import CertificateUsers

_EVERY_TOPIC: Final[Filters] = (("*", False),)
_ACLS_ELSEWHERE: Final = "something outside these files creates the ACLs"
_RESOURCES: Final = {"topic": "topic", "group": "group", "transactional id": "transactionalId"}
_RIGHTS: Final[tuple[tuple[NameKind, Direction, str], ...]] = (
    ("topic", "reads", READ),
    ("topic", "writes", WRITE),
    ("group", "reads", READ),
)


def accounts(network: Network) -> Callable[[Broker, ClientSession], Account | None]:
    """Return the function that describes the account of a session. A cluster that only a mirror names has none."""
    servers: dict[str, list[KafkaServer]] = defaultdict(list)
    for broker in filter(is_server, network.brokers.values()):
        servers[network.peers.name(broker.id)].append(broker.settings_as(KafkaServer))
    topics = {cluster.name: {store.name for store in cluster.stores} for cluster in network.clusters}
    clusters = {name: ClusterAccounts(name, group, topics.get(name, set())) for name, group in servers.items()}

    def account(broker: Broker, session: ClientSession) -> Account | None:
        if not is_server(broker):
            return None
        own, syntax = clusters[network.peers.name(broker.id)].account(session), network.peers.syntax
        return own._replace(readable=_written_in(syntax, own.readable), writable=_written_in(syntax, own.writable))

    return account


def _written_in(syntax: Syntax, filters: Filters | None) -> Filters | None:
    """Translate rights to the topology's syntax. Return None if they have a prefix, which levels cannot express."""
    if filters is None or syntax == "kafka":
        return filters
    if any("*" in pattern and pattern != "*" for pattern, _ in filters):
        return None
    everything = translated("#", "amqp", syntax)
    return tuple((everything if pattern == "*" else pattern, denies) for pattern, denies in filters)


class SessionGrants(NamedTuple):
    """The grants of a session's user, and why it may have further ones."""

    grants: tuple[Grant, ...]
    doubt: str
    #: Whether only the name of a certificate's file shows the user.
    is_name_assumed: bool
    acls: tuple[Acl, ...]


class ClusterAccounts:
    """The users of the cluster that consists of `servers` and declares the `topics`."""

    def __init__(self, name: str, servers: list[KafkaServer], topics: set[str]) -> None:
        self._name = name
        self._topics = topics
        self._servers = servers
        self._users = KafkaPrincipals(servers)
        self._logins: dict[int | None, str | None] = {
            port: login for server in servers for port, login in server.logins.items()
        }
        location = servers[0].get("authorizer.class.name").location
        self._anonymous = self._users.by_principal.get(ANONYMOUS) or KafkaPrincipal(ANONYMOUS, location)
        has_acls = servers[0].is_declared or any(self._users.all_acls())
        #: Why a user may have a right that the ACLs refuse.
        self.doubt = "" if has_acls else _ACLS_ELSEWHERE
        self._account_of = cache(self._account)

    def account(self, session: ClientSession) -> Account:
        """Return the account of a session. A super user has every right, as has any user if there is no authoriser.

        The account has no `right` if the user is unknown, or if the known ACLs may not decide on the user's requests.
        """
        user, authoriser = self._principal(session), self._users.authoriser
        is_super = user is not None and user.principal in authoriser.super_users
        if authoriser.is_exact and (authoriser.kind == "none" or is_super):
            name = user.name if user else ""
            return Account(self._name, name, self._any_right, readable=_EVERY_TOPIC, writable=_EVERY_TOPIC)
        if user is None:
            return self._of_unlisted_user(session)
        if authoriser.kind in ("none", "other") or authoriser.may_exempt(user.principal) or not user.is_exact:
            return Account(self._name, user.name)
        return self._account_of(user)._replace(
            right=partial(self._right, user),
            lacks_creator=partial(self._lacks_creator, user),
            doubt=self.doubt,
            first_right=self._first_right(user.principal),
        )

    def _of_unlisted_user(self, session: ClientSession) -> Account:
        """Return the account of a user whom no declared ACL names. Another repository may have its ``KafkaUser``."""
        has_password = any((each.mechanism or "").startswith(("PLAIN", "SCRAM")) for each in session.connections)
        if not (has_password and session.user) or is_unknown(session.user) or self._servers[0].is_declared:
            return Account(self._name)
        return Account(self._name, doubt=_ACLS_ELSEWHERE, first_right=self._first_right(session.user))

    def _first_right(self, principal: str) -> str:
        """Return `Account.first_right`. The ACLs that scripts create count too, because one of them is enough."""
        if not self._denies_unlisted() or self._users.authoriser.may_exempt(principal):
            return ""
        users = self._certificates.principals
        user = users.by_principal.get(principal)
        if users.uncertain or any(acl.allows for acl in (*(user.acls if user else ()), *users.shared)):
            return ""
        return "give the user ACLs for its topics and groups; the authoriser denies all that no ACL allows"

    def all_grants(self, session: ClientSession) -> SessionGrants | None:
        """Return the rights of a session to read and write, as globs. Return None unless the ACLs alone decide."""
        users, user, doubt = self._users, self._principal(session), self.doubt
        by_certificate = bool(session.subject) and any(session.port in each.certificate_ports for each in self._servers)
        if by_certificate and not any(server.requests for server in self._servers):
            return None  # Whatever creates the cluster's topics may create its ACLs too.
        if by_certificate:
            users = self._certificates.principals
            user = self._certificates.user(session.subject, is_assumed=session.is_subject_assumed)
            doubt = "" if any(users.all_acls()) else doubt
        if (
            user is None
            or not user.is_exact
            or users.authoriser.may_exempt(user.principal)
            or not self._denies_unlisted()
        ):
            return None
        acls = (*user.acls, *users.shared)
        grants = tuple(grant for kind, _, operation in _RIGHTS for grant in grants_of(acls, kind, operation))
        return SessionGrants(grants, doubt, is_name_assumed=by_certificate and session.is_subject_assumed, acls=acls)

    @cached_property
    def _certificates(self) -> CertificateUsers:
        from momlint.readers.products.kafka.access.logins import CertificateUsers

        return CertificateUsers(self._servers)

    def _denies_unlisted(self) -> bool:
        authoriser = self._users.authoriser
        return authoriser.kind == "acls" and authoriser.is_exact and authoriser.allows_unlisted is False

    def _principal(self, session: ClientSession) -> KafkaPrincipal | None:
        is_anonymous = self._logins.get(session.port) == "" and self._users.authoriser.kind == "acls"
        return self._anonymous if is_anonymous else self._user(session)

    def _lacks_creator(self, user: KafkaPrincipal, use: ApplicationUse) -> bool:
        """Return whether a user may write to a topic that no file declares and that nobody may create."""
        authoriser, name = self._users.authoriser, use.name or ""
        if (use.kind, use.direction) != ("topic", "writes") or name in self._topics:
            return False
        if authoriser.kind != "acls" or authoriser.allows_unlisted is not False or authoriser.super_users:
            return False
        right, index = self._right(user, use, "writes"), self._users.whole_index
        if right is None or not right.is_granted or not authoriser.is_exact or any(map(is_unknown, self._topics)):
            return False
        acls = (*index.matching("topic", name), *index.matching("cluster", "kafka-cluster"))
        return not any(acl.allows and acl.includes("Create") for acl in acls)

    def _user(self, session: ClientSession) -> KafkaPrincipal | None:
        """Return the user of a session, unless its listener gives it another principal, such as ``ANONYMOUS``."""
        users = self._users
        user = users.named(session.user) if session.user else users.with_secrets(session.secrets, session.namespace)
        if user is None:
            return None
        # A hidden address may lead to any listener.
        logins = [self._logins[session.port]] if session.port in self._logins else [*self._logins.values()]
        user_login = user.login.removesuffix("-external")
        if not logins or None in logins:
            return user
        is_accepted = any(login and user_login in ("", login) for login in logins)
        return user if is_accepted else None

    def _account(self, user: KafkaPrincipal) -> Account:
        grants = tuple(self._grants(user))
        account = Account(self._name, user.name, grants_at=user.location, grants=grants)
        if self._denies_unlisted():
            return account._replace(readable=self._filters(user, READ), writable=self._filters(user, WRITE))
        return account

    def _grants(self, user: KafkaPrincipal) -> Iterator[ClientGrant]:
        """Yield the read and write rights in the ACLs that apply to a user. Skip unknown and impossible names."""
        for acl in (*user.acls, *self._users.shared):
            for kind, direction, operation in _RIGHTS:
                if acl.kind == kind and acl.glob and acl.includes(operation) and not acl.is_impossible:
                    yield ClientGrant(kind, direction, acl.glob, acl.location, not acl.allows)

    def _filters(self, user: KafkaPrincipal, operation: str) -> Filters | None:
        acls = (*user.acls, *self._users.shared)
        # A denial of `Describe` stops ordinary clients, but does not prove that the user can never read a topic.
        if any(
            acl.kind == "topic" and acl.includes(operation) and not acl.operations & {operation, ALL} for acl in acls
        ):
            return None
        grants = grants_of(acls, "topic", operation)
        filters = tuple((grant.pattern, not grant.allows) for grant in grants if grant.pattern is not None)
        return filters if len(filters) == len(grants) else None

    def _any_right(self, use: ApplicationUse, direction: Direction) -> Login | None:
        need = _need(use, _operation(use, direction))
        return need and Login(use.at, self._name, (need,), (Grant(need.actions[0], need.name),))

    def _right(self, user: KafkaPrincipal, use: ApplicationUse, direction: Direction) -> Login | None:
        operation = _operation(use, direction)
        need = _need(use, operation)
        if need is None:
            return None
        kind = _RESOURCES[use.kind]
        matching = grants_of(self._users.matching(user, kind, need.name), kind, operation)
        if any(not grant.allows and grant.pattern is not None for grant in matching):
            advice = f"narrow the ACL that denies access to the {kind} `{need.name}`"
            is_allowed = any(grant.allows for grant in matching)
            need = need._replace(advice=advice if is_allowed else f"{advice} and allow `{operation}`")
        # Each of these ACLs matches the name, so the comparison of patterns is already done.
        grants = [grant if grant.pattern is None else grant._replace(pattern=need.name) for grant in matching]
        unlisted = self._allows_unlisted(user, kind, need.name)
        if unlisted is not False:
            grants.append(Grant(need.actions[0], need.name if unlisted else None))
        authoriser = self._users.authoriser
        # If the cluster runs elsewhere, only the existence of a user's ACLs shows that it has an authoriser.
        is_complete = authoriser.is_exact and (authoriser.kind == "acls" or bool(user.acls))
        return Login(use.at, self._name, (need,), tuple(grants), is_complete=is_complete)

    def _allows_unlisted(self, user: KafkaPrincipal, kind: str, name: str) -> bool | None:
        """Return whether a resource is open to everyone because it has no ACL. Some hosted clusters default to that."""
        setting = self._users.authoriser.allows_unlisted
        # If the repository shows a `KafkaUser` but no authoriser, assume Kafka's default, which denies access.
        if setting is False or (setting is None and user.is_managed and self._users.authoriser.kind is None):
            return False
        is_listed = any(acl.name is not None for acl in self._users.whole_index.matching(kind, name))
        return False if is_listed else None


def _operation(use: ApplicationUse, direction: Direction) -> str:
    """Return the operation that a use needs. A group needs ``Read`` in any case."""
    return WRITE if direction == "writes" and use.kind != "group" else READ


def _need(use: ApplicationUse, operation: str) -> RequiredRight | None:
    """Return the permission that a use requires, or None unless it names one resource."""
    if not use.name or use.kind not in _RESOURCES or is_unknown(use.name):
        return None
    if use.kind == "topic" and ILLEGAL_IN_TOPICS.search(use.name):
        return None
    return need_of(operation, _RESOURCES[use.kind], use.name)

"""Lists what any client may do at a Kafka cluster whose files have its ACLs.

They do if all clients log in with certificates, or if Strimzi's ``KafkaUser`` resources hold the ACLs. Another
repository may always add such a resource.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence
from functools import cache, partial
from itertools import islice
from typing import Final

from momlint.base.compound_names import misspells
from momlint.model.facts.clients import Direction
from momlint.model.facts.stores import Location
from momlint.model.network.applications import ClientSession, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.network import Network
from momlint.model.network.rights import ClientRights, Grant
from momlint.readers.products.kafka.access.users import KafkaPrincipals
from momlint.readers.products.kafka.membership import is_server
from momlint.readers.products.kafka.mirrors.flows import acl_overlap, glob_covers, glob_of
from momlint.readers.products.kafka.model.acls import (
    ILLEGAL_IN_TOPICS,
    READ,
    WILDCARD,
    WRITE,
    Acl,
    common_name,
    grants_of,
)
from momlint.readers.products.kafka.model.declared import USERS
from momlint.readers.products.kafka.model.servers import KafkaServer, setting_at

_USER_ELSEWHERE: Final = "a `KafkaUser` outside these files has that right"
#: The search for a misspelt grant compares this many ACLs.
_MAX_COMPARED: Final = 200


class _Globs:
    """Compares the name or the prefix of an ACL with a filter."""

    @staticmethod
    def covers(acl: str, filter_: str) -> bool:
        return glob_covers(acl, filter_)

    @staticmethod
    def intersection(acl: str, filter_: str) -> str | None:
        return acl_overlap(acl, glob_of(filter_))


def client_rights(network: Network) -> Callable[[Broker, str], ClientRights | None]:
    """Return the function that describes a cluster. Its result is None unless the known ACLs alone decide."""
    clusters: dict[str, list[Broker]] = defaultdict(list)
    sessions: list[ClientSession] = []
    for broker in network.brokers.values():
        if is_server(broker):
            clusters[network.peers.name(broker.id)].append(broker)
        else:
            sessions += (own.session for own in link_sessions(broker))

    @cache
    def rights(name: str) -> ClientRights | None:
        servers = [broker.settings_as(KafkaServer) for broker in clusters[name]]
        if not servers:
            return None
        has_operator = all(server.has_user_resources for server in servers)
        if not has_operator and not all(server.certificate_ports == server.logins.keys() for server in servers):
            return None
        users = KafkaPrincipals(servers, with_commands=True)
        authoriser, first = users.authoriser, clusters[name][0]
        is_decided = authoriser.kind == "acls" and authoriser.is_exact and authoriser.allows_unlisted is False
        is_read = all(broker.is_fully_read for broker in clusters[name])
        if not is_decided or not (has_operator or (is_read and any(users.all_acls()))):
            return None
        of_servers = {server.certificate.common_name for server in servers if server.certificate}
        logins = dict.fromkeys([*sorted(authoriser.super_users), *users.by_principal, WILDCARD])
        acls = _TopicAcls(users)
        at = setting_at(first, servers[0].get("authorizer.class.name"))
        return ClientRights(
            at,
            logins,
            partial(_grants, users),
            _Globs(),
            of_links=logins_of(sessions, users) | of_servers,
            file=first.file_of(at),
            without_groups={login for login in logins if not _may_join_a_group(users, login)},
            doubt=_USER_ELSEWHERE if has_operator else "",
            has_unread_logins=has_operator and not (is_read and has_all_users(users, servers)),
            meant_grant=acls.meant_grant if has_operator else None,
            matching_grants=acls.matching_grants,
        )

    return lambda broker, key: rights(network.peers.name(broker.id, key))


def logins_of(sessions: Iterable[ClientSession], users: KafkaPrincipals) -> set[str]:
    """Return the principals of some sessions. The Secret of a user may have been copied to any namespace."""
    logins = set()
    for session in sessions:
        user = users.named(session.user) if session.user else users.with_secrets(session.secrets, "")
        logins.add(user.principal if user else common_name(session.subject))
    return logins


def has_all_users(users: KafkaPrincipals, servers: Sequence[KafkaServer]) -> bool:
    """Return whether each ``KafkaUser`` of the repository that may belong to a cluster was read."""
    possible = (name for server in servers for kind, name in server.possible if kind == USERS)
    are_exact = not users.uncertain and all(user.is_exact for user in users.by_principal.values())
    return are_exact and all(users.named(name) is not None for name in possible)


class _TopicAcls:
    """Finds the users' ACLs for a topic. For a name, the time does not depend on the number of other ACLs."""

    def __init__(self, users: KafkaPrincipals) -> None:
        self._users = users
        self._owners = {id(acl): user.principal for user, acl in users.all_acls() if user}

    def matching_grants(self, direction: Direction, filter_: str) -> dict[str, tuple[Grant, ...]] | None:
        """Return `ClientRights.matching_grants`."""
        if ILLEGAL_IN_TOPICS.search(filter_) or self._users.shared or self._users.authoriser.super_users:
            return None
        by_login: dict[str, list[Acl]] = defaultdict(list)
        for acl in self._users.whole_index.matching("topic", filter_):
            by_login[self._owners[id(acl)]].append(acl)
        operation = WRITE if direction == "writes" else READ
        return {login: grants_of(acls, "topic", operation) for login, acls in by_login.items()}

    def meant_grant(self, logins: Collection[str], filter_: str) -> Location | None:
        """Return an ACL that names or misspells the topics of a filter, or else the only user. Prefer a denial."""
        users = self._users
        own = [users.by_principal[login] for login in islice(logins, _MAX_COMPARED) if login in users.by_principal]
        compared = [*islice((acl for user in own for acl in user.acls if acl.kind == "topic"), _MAX_COMPARED)]
        indexed = (acl for acl in users.whole_index.matching("topic", filter_) if self._owners.get(id(acl)) in logins)
        matching = [acl for acl in (*indexed, *compared) if acl.glob and _Globs.intersection(acl.glob, filter_)]
        misspelt = (acl for acl in compared if misspells(acl.name or "", filter_))
        if meant := min(matching, key=lambda acl: acl.allows, default=None) or next(misspelt, None):
            return meant.location
        return own[0].location if len(own) == 1 else None


def _grants(users: KafkaPrincipals, login: str, direction: Direction) -> tuple[Grant, ...]:
    return _grants_on(users, login, "topic", WRITE if direction == "writes" else READ)


def _may_join_a_group(users: KafkaPrincipals, login: str) -> bool:
    return any(grant.allows for grant in _grants_on(users, login, "group", READ))


def _grants_on(users: KafkaPrincipals, login: str, kind: str, operation: str) -> tuple[Grant, ...]:
    if login in users.authoriser.super_users:
        return (Grant(operation, WILDCARD),)
    own = users.by_principal[login].acls if login in users.by_principal else ()
    return grants_of((*own, *users.shared), kind, operation)

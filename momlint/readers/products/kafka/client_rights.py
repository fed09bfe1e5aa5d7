"""Lists what any client may do at a Kafka cluster whose clients all log in with certificates."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from functools import cache, partial

from momlint.model.facts.clients import Direction
from momlint.model.network.applications import link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.network import Network
from momlint.model.network.rights import ClientRights, Grant
from momlint.readers.products.kafka.access.users import KafkaPrincipals
from momlint.readers.products.kafka.membership import is_server
from momlint.readers.products.kafka.mirrors.flows import acl_overlap, glob_covers, glob_of
from momlint.readers.products.kafka.model.acls import READ, WILDCARD, WRITE, common_name, grants_of
from momlint.readers.products.kafka.model.servers import KafkaServer, setting_at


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
    of_links: set[str] = set()
    for broker in network.brokers.values():
        if is_server(broker):
            clusters[network.peers.name(broker.id)].append(broker)
        else:
            of_links.update(common_name(own.session.subject) for own in link_sessions(broker))

    @cache
    def rights(name: str) -> ClientRights | None:
        servers = [broker.settings_as(KafkaServer) for broker in clusters[name]]
        if not servers or not all(server.certificate_ports == server.logins.keys() for server in servers):
            return None
        users = KafkaPrincipals(servers, with_commands=True)
        authoriser, first = users.authoriser, clusters[name][0]
        is_decided = authoriser.kind == "acls" and authoriser.is_exact and authoriser.allows_unlisted is False
        if not (is_decided and any(users.all_acls()) and all(broker.is_fully_read for broker in clusters[name])):
            return None
        of_servers = {server.certificate.common_name for server in servers if server.certificate}
        logins = dict.fromkeys([*sorted(authoriser.super_users), *users.by_principal, WILDCARD])
        at = setting_at(first, servers[0].get("authorizer.class.name"))
        return ClientRights(
            at,
            logins,
            partial(_grants, users),
            _Globs(),
            of_links=of_links | of_servers,
            file=first.file_of(at),
            without_groups={login for login in logins if not _may_join_a_group(users, login)},
        )

    return lambda broker, key: rights(network.peers.name(broker.id, key))


def _grants(users: KafkaPrincipals, login: str, direction: Direction) -> tuple[Grant, ...]:
    return _grants_on(users, login, "topic", WRITE if direction == "writes" else READ)


def _may_join_a_group(users: KafkaPrincipals, login: str) -> bool:
    return any(grant.allows for grant in _grants_on(users, login, "group", READ))


def _grants_on(users: KafkaPrincipals, login: str, kind: str, operation: str) -> tuple[Grant, ...]:
    if login in users.authoriser.super_users:
        return (Grant(operation, WILDCARD),)
    own = users.by_principal[login].acls if login in users.by_principal else ()
    return grants_of((*own, *users.shared), kind, operation)

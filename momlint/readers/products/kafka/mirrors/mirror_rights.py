"""Compares the topics and groups that a mirror uses with the ACLs of its users."""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Callable, Sequence
from functools import cache
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.regex import expression_in
from momlint.base.regex.automata import share_a_name
from momlint.model.facts.clients import Direction
from momlint.model.network.applications import LinkSession, as_client, link_sessions
from momlint.model.network.broker import Broker
from momlint.model.network.model import Filter, Route
from momlint.model.network.peers import Peers
from momlint.model.network.rights import Grant, Login
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.kafka.access.accounts import ClusterAccounts, SessionGrants
from momlint.readers.products.kafka.mirrors.globs import acl_overlap, covers, glob_of
from momlint.readers.products.kafka.model.acls import READ, WRITE, need_of
from momlint.readers.products.kafka.model.servers import KafkaServer
from momlint.readers.products.linker import Linker
from momlint.source.gaps import Effect

#: A prefix that is the whole name of a worker's topic. Only the further versions of that topic continue it.
_WORKER_TOPICS: Final = re.compile(r"mm2-configs\..+\.internal\*")


def apply_acls(linker: Linker, mirrors: Sequence[Broker], clusters: Sequence[Sequence[Broker]]) -> None:
    """Record the logins of the mirrors at the `clusters`, and deny the topics for which they lack a right."""
    if not clusters:
        return
    cluster_of = {server.id: number for number, servers in enumerate(clusters) for server in servers}

    @cache
    def accounts_of(number: int) -> ClusterAccounts:
        return ClusterAccounts("", [server.settings_as(KafkaServer) for server in clusters[number]], set())

    for mirror in mirrors:
        builder, client = linker.by_id[mirror.id], as_client(mirror)
        logins: dict[str | None, list[tuple[Login, Direction]]] = defaultdict(list)
        for own in link_sessions(mirror):
            if found := _login(client, own, linker.peers, lambda server: accounts_of(cluster_of[server.id])):
                logins[own.route].append((found[0], own.direction))
                if found[1].is_name_assumed:
                    builder.assumed.add("certificate-names")
        permitted = [_permitted(builder, route, logins[route.id]) for route in builder.routes]
        builder.routes[:] = filter(None, permitted)
        builder.logins += (login._replace(ends_process=True) for login, _ in logins[None] if login.missing)


def _login(
    client: Broker, own: LinkSession, peers: Peers, accounts_at: Callable[[Broker], ClusterAccounts]
) -> tuple[Login, SessionGrants] | None:
    """Return the grants of a session and the names that it needs, or None unless the ACLs of its cluster decide."""
    session = own.session
    for connection in session.connections:
        address = connection.address
        if address is None or (server := peers.target(client, address)) is None:
            continue
        resolution, accounts = peers.resolution(client, address), accounts_at(server)
        is_reached = resolution.kind == "found" and (resolution.path is None or resolution.path.is_open is not False)
        grants = accounts.all_grants(session._replace(port=peers.port_at(client, address))) if is_reached else None
        if grants is not None:
            login = Login(
                connection.login_at or session.at,
                own.node,
                needs=tuple(need_of(_operation(use.direction), use.kind, use.name or "") for use in session.uses),
                grants=grants.grants,
                covers=covers,
                meet=acl_overlap,
                doubt=grants.doubt or session.doubt,
                purpose=own.purpose,
            )
            return login, grants
    return None


def _permitted(broker: BrokerBuilder, route: Route, logins: Sequence[tuple[Login, Direction]]) -> Route | None:
    """Record the logins of a route, and return it under their ACLs. Return None if it certainly carries nothing."""
    filters, is_refused, may_block = route.filters, False, False
    # Heartbeats are no reason to run a flow, so they may lack their rights.
    listed = [entry for entry in route.filters if not entry.denied and not entry.is_built_in]
    for stated, direction in logins:
        login = stated
        if direction:
            needs = {entry: need_of(_operation(direction), "topic", _names(entry, direction)) for entry in listed}
            grants = [grant for grant in stated.grants if grant.allows or _may_block(grant, route, direction)]
            login = stated._replace(needs=(*needs.values(),), grants=tuple(grants))
            missing = login.missing
            login = login._replace(is_fatal=len(missing) == len(needs))
            if not login.doubt:
                filters = tuple(_denied(entry) if needs.get(entry) in missing else entry for entry in filters)
        if login.needs:
            broker.logins.append(login)
        is_refused |= bool(login.missing) and login.is_fatal and not login.doubt
        # A partial right may block some of a filter's topics.
        if (login.missing and login.doubt) or any(login.extent(need) == "some" for need in login.needs):
            help_ = "list in the mirror's topics only those that the ACLs allow"
            broker.incomplete(login.at, phrase("acl-may-block"), help_, effect=Effect.BLOCK)
            may_block = True
    if is_refused or all(entry.denied for entry in filters):
        return None
    route = route._replace(filters=filters)
    return route.may_block() if may_block else route


def _may_block(denial: Grant, route: Route, direction: Direction) -> bool:
    """Return whether a denial may concern a topic that a route carries."""
    if denial.pattern is None:
        return True
    prefix = next((entry.add for entry in route.filters if not entry.denied), "") if direction == "writes" else ""
    if not denial.pattern.startswith(prefix):
        return True
    names = denial.pattern.removeprefix(prefix)
    if _WORKER_TOPICS.fullmatch(names):
        names = names.removesuffix("*")
    for entry in route.filters:
        if entry.denied and (covers(entry.pattern, names) or ("*" not in names and _meets(entry.pattern, names))):
            return False
        if not entry.denied and _meets(entry.pattern, names):
            return True
    return False


def _meets(pattern: str, names: str) -> bool:
    """Return whether the pattern of a filter matches a name of a literal or prefixed ACL."""
    expression = expression_in(pattern)
    if expression is None:
        return acl_overlap(names, pattern) is not None
    return share_a_name(expression, names.replace(".", "[.]").replace("*", ".*"))


def _operation(direction: Direction) -> str:
    return WRITE if direction == "writes" else READ


def _denied(entry: Filter) -> Filter:
    return Filter(entry.pattern, "", "", entry.at, denied=True)


def _names(entry: Filter, direction: Direction) -> str:
    """Return a glob for the topics of a filter, as the mirror reads or writes them."""
    glob = glob_of(entry.pattern)
    return entry.add + glob if direction == "writes" else glob

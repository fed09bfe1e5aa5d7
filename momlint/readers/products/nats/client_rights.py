"""Lists what any client may do in an account of a NATS server, whichever user it is."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache

from momlint.model.facts.clients import Direction
from momlint.model.network.broker import Broker
from momlint.model.network.network import Network
from momlint.model.network.rights import ClientRights, Grant
from momlint.readers.products.nats.applications import may_fetch, may_have_streams
from momlint.readers.products.nats.permissions import SubjectRule, read_permissions
from momlint.readers.products.nats.server import LEAF, LEAF_OVER_WEBSOCKET, server_of
from momlint.readers.products.nats.stated_values import StatedValues
from momlint.readers.products.nats.subjects import SYNTAX
from momlint.readers.products.nats.user_lists import UserLists


def client_rights(network: Network) -> Callable[[Broker, str], ClientRights | None]:
    """Return the function that describes an account. Its result is None unless the files show all its users."""
    has_streams = may_have_streams(network)
    return lambda broker, key: _rights(broker, key, has_streams=has_streams)


def _rights(broker: Broker, account: str, *, has_streams: bool) -> ClientRights | None:
    server, values = server_of(broker), StatedValues(broker)
    # A mapping renames a subject before the server checks the permission.
    if not values.is_whole or account in server.mappings or server.ports.keys() & {"mqtt", "websocket"}:
        return None
    lists = UserLists(server, values)
    users = lists.of_certificates() if server.maps_client_certificates else lists.of_clients(server.settings)
    if users is None or users.at is None or users.admits_any_user or users.has_unread_users or not users.is_complete:
        return None
    if not users.users.keys() <= server.client_users.keys() or (users.admits_anonymous and not server.client_default):
        return None
    logins = [
        name
        for name, user in users.users.items()
        if server.client_users[name].account in (account, account or "$G")
        and not (user.services and user.services <= {LEAF, LEAF_OVER_WEBSOCKET})
    ]
    if not logins:
        return None  # The account may only pass messages on.

    @cache
    def grants(name: str, direction: Direction) -> tuple[Grant, ...]:
        permissions = read_permissions(server.permission_entries.get(name), of_client=True)
        writing = permissions.publish.grants("publish")
        if direction == "writes":
            return writing
        # A consumer delivers any stored subject to an inbox, and a queue group only narrows a permission.
        if (has_streams and may_fetch(writing)) or any(" " in text for text, _ in permissions.subscribe.deny):
            return SubjectRule().grants("subscribe")
        reading = permissions.subscribe.grants("subscribe")
        return tuple(grant._replace(pattern=(grant.pattern or "").partition(" ")[0]) for grant in reading)

    return ClientRights(users.at, logins, grants, SYNTAX)


def maps_client_certificates(broker: Broker) -> bool:
    """Return whether a server takes the user of each client from its certificate."""
    return broker.kind == "nats" and server_of(broker).maps_client_certificates

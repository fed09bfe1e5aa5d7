"""Lists what any client may do at a Mosquitto broker, whichever login and listener it uses."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from momlint.model.facts.clients import Direction
from momlint.model.network.broker import Broker
from momlint.model.network.network import Network
from momlint.model.network.rights import ClientRights, Grant
from momlint.readers.products.mqtt.acl import permissions
from momlint.readers.products.mqtt.filters import SYNTAX
from momlint.readers.products.mqtt.server import ListenerAccess, server_of


def client_rights(network: Network) -> Callable[[Broker, str], ClientRights | None]:
    """Return the function that describes a broker. Its result is None unless one known ACL rules all listeners."""
    servers = (server_of(broker) for broker in network.brokers.values() if broker.kind == "mosquitto")
    of_links = {name.common_name for server in servers for name in server.certificates.values()}

    def rights(broker: Broker, _key: str) -> ClientRights | None:
        server = server_of(broker)
        if broker.kind != "mosquitto" or server.mounts or not (server.has_final_listeners and broker.ports_known):
            return None
        accesses = [access for port, access in server.access.items() if port is not None]
        if not accesses or not broker.is_fully_read or any(access.at != accesses[0].at for access in accesses):
            return None
        access = accesses[0]
        if any(need.is_met is False and not need.links for need in broker.prerequisites):
            return None  # The broker does not start, which has its own finding.
        if access.at is None or any(other.rules is None for other in accesses):
            return None
        users = dict.fromkeys([*(user for user in access.rules_by_user if user), ""])
        return ClientRights(access.at, users, partial(_grants, access), SYNTAX, of_links)

    return rights


def _grants(access: ListenerAccess, user: str, direction: Direction) -> list[Grant]:
    """Return the most that a user may do. The empty name also stands for the users that have only patterns."""
    # A client chooses its name as freely as its id, and an unknown id matches anything.
    rules = [rule._replace(filter=rule.filter.replace("%u", "%c")) for rule in access.rules_of(user)]
    grants = permissions(rules, user, None, "write" if direction == "writes" else "read", widen=True)
    # The broker itself publishes the topics below `$SYS`.
    return [Grant("write", "$SYS/#"), *grants] if direction == "writes" else grants

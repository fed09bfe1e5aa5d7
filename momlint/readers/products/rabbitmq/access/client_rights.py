"""Lists what any client may do in a virtual host of a RabbitMQ node that takes logins by certificate."""

from __future__ import annotations

from collections.abc import Callable
from functools import cache, partial

from momlint.model.facts.clients import Direction
from momlint.model.network.applications import Account, ClientSession
from momlint.model.network.broker import Broker
from momlint.model.network.network import Network
from momlint.model.network.rights import ClientRights, Grant
from momlint.model.network.topics import covered, may_meet, words_of
from momlint.readers.products.rabbitmq.access.accounts import accounts
from momlint.readers.products.rabbitmq.access.certificate_logins import takes_certificates
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.objects.users import ACCESS


class _BindingKeys:
    """Compares two filters in which ``#`` may stand anywhere."""

    @staticmethod
    def covers(wide: str, narrow: str) -> bool:
        return covered(words_of(narrow), [words_of(wide)])

    @staticmethod
    def intersection(granted: str, wanted: str) -> str | None:
        return wanted if may_meet([words_of(granted)], [words_of(wanted)]) else None


def client_rights(network: Network) -> Callable[[Broker, str], ClientRights | None]:
    """Return the function that describes a virtual host. Its result is None unless the input shows all users."""
    all_accounts = cache(partial(accounts, network))
    logins = (login for broker in network.brokers.values() for each in broker.connections for login in each.logins)
    of_links = {login.user for login in logins if login.user}

    def rights(broker: Broker, key: str) -> ClientRights | None:
        leader = network.brokers[rabbit(broker).leader]
        if not takes_certificates(leader):
            return None
        server, users = rabbit(leader), leader.users
        vhost = next((name for name, own in server.keys.items() if own == key), "")
        entries = [
            own[ACCESS]
            for (name, _), own in server.definitions.users.patterns.items()
            if name == vhost and ACCESS in own
        ]
        is_listed = users is not None and users.is_complete and not users.is_extensible
        if users is None or not is_listed or network.peers.syntax != "amqp" or not entries or entries[0] is None:
            return None
        at = entries[0].at

        @cache
        def account(user: str) -> Account | None:
            return all_accounts()(leader, ClientSession("amqp", at, user=user, virtual_host=vhost))

        def grants(user: str, direction: Direction) -> list[Grant]:
            if (vhost, user) not in server.definitions.users.patterns:
                return []
            own = account(user)
            filters = own and (own.writable if direction == "writes" else own.readable)
            if filters is None:
                return [Grant(direction, None)]
            return [Grant(direction, pattern, not denies) for pattern, denies in filters]

        return ClientRights(at, [*users.users], grants, _BindingKeys(), of_links, leader.file_of(at))

    return rights

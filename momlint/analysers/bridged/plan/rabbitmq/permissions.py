"""Plans the users of a RabbitMQ broker, and their permissions.

A permission is a regular expression for the names of exchanges and queues alike. A link gets a list of the names that
it needs. Applications get every name except a list, so that they can have their own queues and exchanges:

| Permission    | Allows                                   | Applications lack it for                      |
|---------------|------------------------------------------|-----------------------------------------------|
| ``configure`` | Declaring and deleting                   | Everything that the plan has                  |
| ``write``     | Publishing, and binding to a destination | The objects of links, and the planned queues  |
| ``read``      | Consuming, and binding from a source     | The objects of links                          |
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable
from typing import Final, NamedTuple

from momlint.analysers.bridged.plan.logins import OPERATOR, Login, application_login
from momlint.analysers.bridged.plan.rabbitmq.objects import Definitions, escaped

_EVERY_NAME: Final = ".*"
_NO_NAME: Final = "^$"
#: The start of the names that federation links declare at their upstream.
_FEDERATION_PREFIX: Final = "federation: "


class Permissions(NamedTuple):
    """The three patterns of a user in the virtual host."""

    configure: str
    write: str
    read: str


def permissions_of(definitions: Definitions) -> dict[Login, Permissions]:
    """Return the permissions of each user of a broker."""
    # An application could otherwise bind a topic to the queue of a removed link, and that link may return.
    of_links = link_objects(definitions) | definitions.earlier_link_objects
    # Publishers need `write` on an exchange, and so also have it on a queue of the same name.
    only_queues = definitions.queues.keys() - definitions.exchanges.keys()
    users = {
        application_login(definitions.name): Permissions(
            configure=_all_except({*definitions.exchanges, *definitions.queues}),
            write=_all_except(of_links | only_queues),
            read=_all_except(of_links),
        ),
        OPERATOR: Permissions(_EVERY_NAME, _EVERY_NAME, _EVERY_NAME),
    }
    for login, rights in definitions.link_rights.items():
        users[login] = Permissions(_only(rights.configure), _only(rights.write), _only(rights.read))
    return users


def link_objects(definitions: Definitions) -> set[str]:
    """Return the names of the queues and the internal exchanges that the plan adds for links."""
    internal = {name for name, exchange in definitions.exchanges.items() if exchange.is_internal}
    return definitions.shovel_queues | internal


def _only(names: set[str]) -> str:
    return f"^({_alternatives(names)})$" if names else _NO_NAME


def _all_except(names: set[str]) -> str:
    listed = f"|({_alternatives(names)})$" if names else ""
    return f"^(?!{_FEDERATION_PREFIX}{listed})"


def _alternatives(names: Iterable[str]) -> str:
    """Return alternatives that match exactly some names. ``shop-1`` and ``shop-2`` share one: ``shop-[12]``."""
    endings: dict[str, str] = defaultdict(str)
    alternatives = []
    for name in sorted(names):
        if name[-1].isascii() and name[-1].isalnum():
            endings[name[:-1]] += name[-1]
        else:
            alternatives.append(escaped(name))
    alternatives += (escaped(stem) + (f"[{last}]" if last[1:] else last) for stem, last in endings.items())
    return "|".join(sorted(alternatives))

"""Plans the users of a RabbitMQ broker, and their permissions.

A permission is a regular expression for the names of exchanges and queues alike. A link gets a list of the names that
it needs. Applications get every name except a list, so that they can have their own queues and exchanges:

| Permission    | Allows                                   | Applications lack it for                      |
|---------------|------------------------------------------|-----------------------------------------------|
| ``configure`` | Declaring and deleting                   | Everything that the plan has                  |
| ``write``     | Publishing, and binding to a destination | The objects of links, and the planned queues  |
| ``read``      | Consuming, and binding from a source     | The objects of links                          |

If such a list is too long for the broker's release, applications lose every name that ends like an internal exchange.
A link's list is always exact.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final, NamedTuple

from momlint.analysers.bridged.plan.logins import OPERATOR, Login, application_login
from momlint.analysers.bridged.plan.rabbitmq.name_patterns import FEDERATION_PREFIX, any_of, link_ending
from momlint.analysers.bridged.plan.rabbitmq.objects import Definitions
from momlint.model.facts.rabbitmq_releases import pattern_bytes

_EVERY_NAME: Final = ".*"
_NO_NAME: Final = "^$"


class Permissions(NamedTuple):
    """The three patterns of a user in the virtual host."""

    configure: str
    write: str
    read: str


def permissions_of(definitions: Definitions) -> dict[Login, Permissions]:
    """Return the permissions of each user of a broker."""
    users = {
        application_login(definitions.name): _of_applications(definitions, reserved_endings(definitions)),
        OPERATOR: Permissions(_EVERY_NAME, _EVERY_NAME, _EVERY_NAME),
    }
    for login, rights in definitions.link_rights.items():
        users[login] = Permissions(_only(rights.configure), _only(rights.write), _only(rights.read))
    return users


def link_objects(definitions: Definitions) -> set[str]:
    """Return the names of the queues and the internal exchanges that the plan adds for links."""
    internal = {name for name, exchange in definitions.exchanges.items() if exchange.is_internal}
    return definitions.shovel_queues | internal


def reserved_endings(definitions: Definitions) -> set[str]:
    """Return the endings, such as ``-to-hub``, that no name of an application may have.

    There are none if each permission can list the internal exchanges. An ending of a topic is never reserved.
    """
    if all(pattern_bytes(pattern) <= definitions.longest_permission for pattern in _of_applications(definitions, ())):
        return set()
    of_links = link_objects(definitions) | definitions.earlier_link_objects
    of_topics = {*definitions.exchanges, *definitions.queues} - of_links
    return {*map(link_ending, of_links)} - {"", *map(link_ending, of_topics)}


def _of_applications(definitions: Definitions, endings: Collection[str]) -> Permissions:
    # An application could otherwise bind a topic to the queue of a removed link, and that link may return.
    of_links = link_objects(definitions) | definitions.earlier_link_objects
    # Publishers need `write` on an exchange, and so also have it on a queue of the same name.
    only_queues = definitions.queues.keys() - definitions.exchanges.keys()
    return Permissions(
        configure=_all_except({*definitions.exchanges, *definitions.queues}, endings),
        write=_all_except(of_links | only_queues, endings),
        read=_all_except(of_links, endings),
    )


def _only(names: set[str]) -> str:
    return f"^({any_of(names)})$" if names else _NO_NAME


def _all_except(names: set[str], endings: Collection[str]) -> str:
    denied = [FEDERATION_PREFIX]
    if listed := {name for name in names if link_ending(name) not in endings}:
        denied.append(f"({any_of(listed)})$")
    if endings:
        denied.append(f".*({any_of(endings)})$")
    return f"^(?!{'|'.join(denied)})"

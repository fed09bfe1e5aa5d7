"""Decides whether an exchange or queue that an application names can never exist."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from functools import cached_property

from momlint.model.network.applications import ApplicationUse
from momlint.model.network.broker import Broker
from momlint.readers.products.rabbitmq.exchanges.undeclared import declares_its_objects, is_reserved
from momlint.readers.products.rabbitmq.model import What, rabbit
from momlint.readers.products.rabbitmq.objects.declarations import Vhost
from momlint.readers.products.rabbitmq.syntax.name_index import PermissionNameIndex
from momlint.readers.products.rabbitmq.syntax.patterns import safe_pattern
from momlint.source.placeholders import unknown_names


class MissingObjects:
    """Checks the exchange and queue names in one virtual host.

    Links declare the `linked_queues`. Applications use the objects in `named`, and log in as `users`, where None is an
    unknown user. `is_read` means that no unread input can declare more.
    """

    def __init__(
        self,
        broker: Broker,
        vhost: Vhost,
        linked_queues: Collection[str],
        named: Mapping[What, Collection[str]],
        users: Collection[str | None],
        *,
        is_read: bool,
    ) -> None:
        self._server = rabbit(broker)
        self._vhost = vhost
        self._linked_queues = linked_queues
        self._named = named
        self._users = users
        self._is_read = is_read

    def is_missing(self, use: ApplicationUse, is_observer: bool) -> bool:
        """Return whether nothing can declare the object that an application uses.

        An observer, such as an autoscaler, never declares it. Any other application needs the `configure` permission.
        """
        name = use.name
        if not self._is_read or name is None or is_reserved(name):
            return False
        if use.kind == "queue":
            is_undeclared = name not in self._vhost.queues and name not in self._linked_queues
        else:
            exchange = self._vhost.exchanges.get(name)
            is_undeclared = use.kind == "exchange" and (exchange is None or not exchange.declared)
        if not is_undeclared:
            return False
        if is_observer:
            return self._declares_its_objects
        return self._creatable is not None and name not in self._creatable

    @property
    def has_all_declarers(self) -> bool:
        """Return whether the node has only the users of its definitions."""
        node = self._server.node
        return node is not None and node.skips_defaults and not self._server.definitions.open

    @cached_property
    def _declares_its_objects(self) -> bool:
        return declares_its_objects(self._vhost, self._linked_queues)

    @cached_property
    def _creatable(self) -> set[str] | None:
        """Return the names of applications that some user may configure, or None if any user may exist."""
        definitions = self._server.definitions
        if not definitions.has_routing or not self._lists_all_users():
            return None
        patterns = set()
        for (vhost, _), actions in definitions.users.patterns.items():
            if "configure" in actions and (vhost == self._vhost.name or unknown_names(vhost)):
                pattern = actions["configure"]
                if pattern is None or unknown_names(pattern.text) or safe_pattern(pattern.text) is None:
                    return None
                patterns.add(pattern.text)
        index = PermissionNameIndex(name for names in self._named.values() for name in names)
        return {name for pattern in patterns for name in index.matching(pattern)}

    def _lists_all_users(self) -> bool:
        """Return whether the input shows the permissions of every user that an application may log in as.

        A default user, or the one who applies the declarations, has all rights without an entry. It counts unless
        every application has a user with an entry.
        """
        server, users = self._server, self._server.definitions.users
        if server.inputs.has_other_rights or not users.has_permissions:
            return False
        if self.has_all_declarers:
            return True
        return all(user is not None and self._has_entry(user) for user in self._users)

    def _has_entry(self, user: str) -> bool:
        users, node = self._server.definitions.users, self._server.node
        if (self._vhost.name, user) in users.patterns:
            return True
        is_default = user in (node.default_users if node else ("guest",))
        return user in users.names and not is_default and users.creators.get(self._vhost.name) != user

"""Decides whether an undeclared exchange or queue is a fault (MOM808), or is assumed to come from an application.

`MissingObjects` decides whether an exchange or queue that an application names can never exist.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Mapping
from functools import cached_property
from typing import Final

from momlint.base.compound_names import misspells
from momlint.base.phrasing import phrase
from momlint.base.spelling import closest, most_alike
from momlint.findings import ProvedStatement, Related, Severity
from momlint.model.network.applications import ApplicationUse
from momlint.model.network.broker import Broker
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.model import What, rabbit
from momlint.readers.products.rabbitmq.objects.declarations import DeclaredBinding, Vhost
from momlint.readers.products.rabbitmq.syntax.patterns import PermissionNameIndex, safe_pattern
from momlint.readers.products.refused_links import report_missing
from momlint.source.placeholders import unknown_names

#: The largest number of name pairs that the search for misspellings compares.
_MAX_COMPARISONS: Final = 10_000
#: Fewer bindings do not show how a repository declares its objects.
_FEWEST_BINDINGS: Final = 2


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


def check_binding_ends(broker: BrokerBuilder, vhost: Vhost, linked_queues: Collection[str]) -> None:
    """Report or assume each undeclared end of a binding, and count the bindings that need no assumption.

    Links declare the `linked_queues`.
    """
    undeclared = [ends for binding in vhost.bindings if (ends := [*_undeclared_ends(vhost, binding, linked_queues)])]
    if rabbit(broker).definitions.partial:
        _warn_of_slips(broker, vhost, [end for ends in undeclared for end in ends])
        return
    other_bindings = len(vhost.bindings) - 1
    is_unusual = _is_majority(len(vhost.bindings) - len(undeclared), other_bindings)
    assumed: set[Token] = set()
    if undeclared:
        for what in ("exchange", "queue"):
            names = [name for ends in undeclared for kind, name in ends if kind == what]
            for name in _unreported(broker, vhost, what, names, is_unusual=is_unusual):
                assumed.add(name)
                broker.assumed_objects.append(f"the {what} `{name.text}`")
    unproved = sum(any(name in assumed for _, name in ends) for ends in undeclared)
    broker.add_checked({ProvedStatement("binding", "bindings"): len(vhost.bindings) - unproved})


def declares_its_objects(vhost: Vhost, linked_queues: Collection[str]) -> bool:
    """Return whether a virtual host has several bindings, and most have both ends declared."""
    complete = sum(not any(_undeclared_ends(vhost, binding, linked_queues)) for binding in vhost.bindings)
    return _is_majority(complete, len(vhost.bindings))


def declared_objects(vhost: Vhost, what: What) -> dict[str, At]:
    """Return the locations of the exchanges or queues that the input declares."""
    if what == "queue":
        return {name: queue.at for name, queue in vhost.queues.items()}
    return {name: exchange.at for name, exchange in vhost.exchanges.items() if exchange.declared}


def is_reserved(name: str) -> bool:
    """Return whether only the broker itself can create an object of this name."""
    return not name or name.startswith("amq.")


def _is_majority(complete: int, bindings: int) -> bool:
    return bindings >= _FEWEST_BINDINGS and 2 * complete > bindings


def _ends(binding: DeclaredBinding) -> tuple[tuple[What, Token], ...]:
    return ("exchange", binding.source), ("exchange" if binding.to_exchange else "queue", binding.destination)


def _undeclared_ends(
    vhost: Vhost, binding: DeclaredBinding, linked_queues: Collection[str]
) -> Iterator[tuple[What, Token]]:
    for what, name in _ends(binding):
        if what == "queue":
            is_declared = name.text in vhost.queues or name.text in linked_queues
        else:
            is_declared = name.text in vhost.exchanges and vhost.exchanges[name.text].declared
        if not is_declared and not is_reserved(name.text):
            yield what, name


def _unreported(
    broker: BrokerBuilder, vhost: Vhost, what: What, names: list[Token], *, is_unusual: bool
) -> list[Token]:
    """Report the undeclared ends that no application is likely to declare, and return the others."""
    declared, unbound = declared_objects(vhost, what), _unbound(vhost, what)
    is_listed, is_open = _lists(broker, what), rabbit(broker).definitions.open
    seeks_misspellings = is_listed and len(names) * len(unbound) <= _MAX_COMPARISONS
    unreported = []
    for name in names:
        message = phrase("undeclared-binding-end", what=what, name=name.text)
        if unknown_names(name.text):
            unreported.append(name)
        elif is_listed and not is_open:
            report_undeclared(broker, name, message, what)
        elif seeks_misspellings and (similar := similar_name(name.text, unbound)):
            message = phrase("similar-unbound", message=message, similar=similar)
            _warn(broker, name, message, what, {similar: declared[similar]})
        elif is_unusual:
            _warn(broker, name, phrase("others-declared", message=message), what, declared)
        else:
            unreported.append(name)
    return unreported


def _warn_of_slips(broker: BrokerBuilder, vhost: Vhost, ends: list[tuple[What, Token]]) -> None:
    """Report the undeclared ends that misspell an unbound object. Unread input probably declares the others."""
    for what in ("exchange", "queue"):
        names = [name for kind, name in ends if kind == what and not unknown_names(name.text)]
        declared, unbound = declared_objects(vhost, what), sorted(_unbound(vhost, what))
        if len(names) * len(unbound) > _MAX_COMPARISONS:
            continue
        for name in names:
            if similar := next((other for other in unbound if misspells(name.text, other)), None):
                undeclared = phrase("undeclared-binding-end", what=what, name=name.text)
                message = phrase("similar-unbound", message=undeclared, similar=similar)
                _warn(broker, name, message, what, {similar: declared[similar]})


def _unbound(vhost: Vhost, what: What) -> set[str]:
    bound = (name.text for binding in vhost.bindings for kind, name in _ends(binding) if kind == what)
    return set(declared_objects(vhost, what)).difference(bound)


def _lists(broker: BrokerBuilder, what: What) -> bool:
    """Return whether the input manages the exchanges or the queues."""
    definitions, node = rabbit(broker).definitions, rabbit(broker).node
    # No application can declare a queue before the import at boot.
    is_imported_at_boot = node is not None and bool(node.files) and not definitions.open
    return what == "exchange" or definitions.has_queues or is_imported_at_boot


def _warn(broker: BrokerBuilder, name: Token, message: str, what: What, declared: dict[str, At]) -> None:
    related: tuple[Related, ...] = ()
    if (nearest := closest(name.text, declared)) is not None:
        related = (broker.related(declared[nearest], f"the {what} `{nearest}` is declared here"),)
    declarer = "input that was not read" if rabbit(broker).definitions.partial else "an application"
    broker.report(
        "MOM808",
        name.at,
        message,
        f"correct the name, or declare the {what}",
        label="not declared",
        related=related,
        about={"broker": name.text},
        doubt=f"{declarer} declares it",
    )


def report_undeclared(
    broker: BrokerBuilder, token: Token, message: str, what: str, severity: Severity | None = None
) -> bool:
    """Report a reference to an undeclared object, unless unknown input could declare it. Return whether it did."""
    if rabbit(broker).definitions.partial or unknown_names(token.text):
        return False
    report_missing(
        broker,
        name=token,
        message=message,
        help_=f"correct the name, or declare the {what}",
        label="not declared",
        severity=severity,
    )
    return True


def similar_name(name: str, declared: Collection[str]) -> str | None:
    """Return the declared name that `name` probably misspells. Numbers and one-letter suffixes mark other objects."""

    def marks(text: str) -> list[str]:
        return re.findall(r"[0-9]+|[\W_][A-Za-z]{1,2}$", text)

    candidates = [other[:255] for other in declared if abs(len(other) - len(name)) <= 1 and marks(other) == marks(name)]
    return most_alike(name[:255], candidates, alike=0.83)

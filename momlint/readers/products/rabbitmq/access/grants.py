"""Compares the permissions of a RabbitMQ user with what a link or a client needs.

A `Grant` is an action with a regular expression for names. A `RequiredRight` is an action on one name. Part of a name
can be generated at run time, such as the end of ``amq.gen-…``. Patterns are then tried with sample values.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from functools import partial
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.model.network.broker import BrokerView
from momlint.model.network.locations import At
from momlint.model.network.rights import Grant, Login, RequiredRight
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.rabbitmq.objects.declarations import Vhost
from momlint.readers.products.rabbitmq.objects.users import ACCESS, ACTIONS
from momlint.readers.products.rabbitmq.syntax.patterns import safe_pattern
from momlint.source.placeholders import unknown_names

#: Stands for the part of a name that is known only at run time.
UNKNOWN: Final = "…"
#: A sample of the random text in a generated name.
_GENERATED: Final = "Jx7_qWv0-ZkR3uYh9sLpTg"
_VARIABLE: Final = re.compile(r"\{[a-z]\w*\}")


class VhostRights(NamedTuple):
    """What a user may do in a virtual host.

    `restrictions` has one source location for each permission entry that may apply and does not allow everything.
    """

    grants: tuple[Grant, ...]
    restrictions: list[At]
    #: Whether no entry with a placeholder may also apply.
    is_exact: bool
    #: Whether the user certainly has no other grants.
    is_complete: bool

    def login(self, at: At, peer: str, needs: Iterable[RequiredRight], *samples: str) -> Login:
        """Return the login of a connection with these needs. `samples` are likely values of `UNKNOWN`."""
        # Routing keys are unrestricted until the user has a topic permission for the exchange.
        checked = {ACCESS, *ACTIONS, *(grant.action for grant in self.grants)}
        values = (*samples, _GENERATED)
        return Login(
            at,
            peer,
            needs=tuple(need for need in needs if need.actions[0] in checked),
            grants=self.grants,
            covers=partial(_covers, values),
            meet=partial(_meet, values),
            is_complete=self.is_complete,
        )


def rights_of(broker: BrokerView, vhost: str, user: str) -> VhostRights:
    """Return the declared rights of a user in a virtual host."""
    users = rabbit(broker).definitions.users
    grants, candidates = users.grants(vhost, user), [*users.candidates(vhost, user)]
    is_exact = candidates in ([], [(vhost, user)])
    has_entry = any(grant.action == ACCESS for grant in grants)
    restrictions = []
    for key in candidates:
        narrow = [pattern.at for pattern in users.patterns[key].values() if pattern and not is_all(pattern.text)]
        restrictions += narrow[:1]
    is_complete = is_exact and _is_complete(broker, vhost, user, has_entry=has_entry)
    return VhostRights(tuple(map(_checked, grants)), restrictions, is_exact, is_complete)


def _is_complete(broker: BrokerView, vhost: str, user: str, *, has_entry: bool) -> bool:
    """Return whether the input shows all the permissions that a user has in a virtual host."""
    server = rabbit(broker)
    node, users = server.node, server.definitions.users
    if server.definitions.partial or server.inputs.has_other_rights:
        return False
    if has_entry:
        return True
    # A missing entry counts only for a declared user, and only if the input shows the node or other permissions.
    if user not in users.names or unknown_names(user) or not (node or users.has_permissions):
        return False
    if vhost == (server.inputs.vhost.value if server.inputs.vhost else "/"):
        # A new node gives its default user all rights in the default virtual host.
        defaults = node.default_users if node else ("guest",)
        if user in defaults or unknown_names(" ".join(defaults)):
            return False
        if node:
            return True
    creator = users.creators.get(vhost)
    return creator is not None and creator != user and not unknown_names(creator)


def need_of(action: str, kind: str, name: str, prefix: str | None = None) -> RequiredRight:
    """Return the need for one permission. The advice covers `prefix` if the name is generated."""
    pattern = f"^{_escaped(name)}$" if prefix is None else f"^{_escaped(prefix)}.*"
    description = phrase("right-on", action="write to" if action == "write" else action, kind=kind, name=name)
    advice = f"add `{pattern}` to the user's `{action}` pattern"
    if name == UNKNOWN:
        advice = "add the exchanges that the messages come from to the user's `write` pattern"
    return RequiredRight((action,), name, description, advice)


def key_needs(vhost: Vhost | None, action: str, exchange: str, key: str | None) -> Iterator[RequiredRight]:
    """Yield the topic permission that a routing key needs. Other types of exchange have none."""
    known = vhost.exchanges.get(exchange) if vhost else None
    is_topic = known is not None and known.kind == "topic" and not known.assumed
    if is_topic or known is None or known.assumed:
        name = UNKNOWN if key is None else key
        description = phrase("right-routing-key", key=name, name=exchange)
        advice = f"add `^{_escaped(name)}$` to the user's `{action}` topic permission for that exchange"
        yield RequiredRight((f"{action} {exchange}",), name, description, advice, is_topic and key is not None)


def _escaped(text: str) -> str:
    return re.sub(r"[][\\.^$*+?{}|()]", r"\\\g<0>", text)


def _checked(grant: Grant) -> Grant:
    """Return a grant whose pattern is unknown if it is unsupported, or has a variable such as ``{username}``."""
    is_known = grant.pattern is not None and safe_pattern(grant.pattern) and not _VARIABLE.search(grant.pattern)
    return grant if is_known else grant._replace(pattern=None)


def is_all(pattern: str) -> bool:
    """Return whether a pattern matches every name."""
    return pattern.strip("^$") in (".*", ".+")


def _matches(samples: tuple[str, ...], pattern: str, name: str) -> list[bool]:
    """Match a name with each sample for its unknown part. An empty pattern matches only the empty name."""
    compiled = safe_pattern(pattern or "^$")
    assert compiled is not None
    return [compiled.search(name.replace(UNKNOWN, sample)[:255]) is not None for sample in samples]


def _covers(samples: tuple[str, ...], pattern: str, name: str) -> bool:
    """Return whether a pattern matches a name for every sample of its unknown part."""
    if name == UNKNOWN or unknown_names(name):
        return is_all(pattern)
    return all(_matches(samples, pattern, name))


def _meet(samples: tuple[str, ...], pattern: str, name: str) -> str | None:
    """Return the name if the pattern may match it for some value of its unknown part, and None otherwise."""
    if name == UNKNOWN or unknown_names(name):
        return None if pattern in ("", "^$") else name
    # Such a pattern may spell out the unknown name of the downstream cluster.
    may_name_cluster = f"-> {UNKNOWN}" in name and re.search("@|federation(?!: [^|]* -> \\.\\*)", pattern)
    return name if may_name_cluster or any(_matches(samples, pattern, name)) else None

"""Reads the literal user names and passwords of listeners and URLs. No finding may quote them."""

from __future__ import annotations

import re
from dataclasses import dataclass
from typing import Final
from urllib.parse import unquote

from momlint.network.locations import Token
from momlint.products.builder import BrokerBuilder
from momlint.products.config_tree import Map
from momlint.products.nats.values import block_of, list_of, text_of
from momlint.products.refused_links import is_literal

#: Text that a person or a script probably replaces before the server starts.
_STAND_IN: Final = re.compile(r"[<>{}*]|\.\.\.|^[A-Z_%@-]+$|(?i:xxx|redacted|change.?me|replace|placeholder|^your)")


@dataclass(frozen=True, slots=True, repr=False)
class Login:
    """A user name and a password. Both are empty if there is no login."""

    user: str = ""
    password: str = ""


def url_login(broker: BrokerBuilder, url: Token) -> Login | None:
    """Return the login in a URL, or None if it is not literal."""
    user, _, password = url.text.partition("://")[2].rpartition("@")[0].partition(":")
    if not is_literal(broker, url.at, url.text) or any(map(_STAND_IN.search, (user, password))):
        return None
    return Login(unquote(user), unquote(password))


def listener_login(broker: BrokerBuilder, listener: Map) -> Login | None:
    """Return the login of a ``cluster`` or ``gateway`` block, or None if it is not literal."""
    entry = listener.get("authorization")
    if entry is None:
        return Login()
    return _login(broker, entry.value) if isinstance(entry.value, Map) and is_literal(broker, entry.key_at) else None


def leaf_login(hub: BrokerBuilder, root: Map, user: str) -> Login | None:
    """Return the login that a hub requires of a leaf node's user, if it declares exactly one that is literal."""
    leaves = block_of(block_of(root, "leafnodes", "leaf"), "authorization")
    accounts = [one.value for one in block_of(root, "accounts").entries if isinstance(one.value, Map)]
    has_own = leaves.get("user", "username", "users", "nkey")
    blocks = [leaves] if has_own else [block_of(root, "authorization"), *accounts]
    # The single `user` of the top-level `authorization` is omitted, because 2.9 does not apply it to leaf nodes.
    users = [leaves, *(one for block in blocks for one in list_of(block.get("users")) if isinstance(one, Map))]
    found = [one for one in users if (name := text_of(one.get("user", "username"))) and name.text == user]
    return _login(hub, found[0]) if len(found) == 1 else None


def _login(broker: BrokerBuilder, block: Map) -> Login | None:
    """Return the user and password of a block. A bcrypt hash contains ``$``, so it is not literal."""
    parts = []
    for entry in (block.get("user", "username"), block.get("pass", "password")):
        value = text_of(entry)
        if not (entry and value and is_literal(broker, entry.key_at, value.text)) or _STAND_IN.search(value.text):
            return None
        parts.append(value.text)
    return Login(*parts)

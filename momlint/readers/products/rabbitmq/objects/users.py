"""Reads the passwords and permissions of internal users, and decides whether anything else may grant more.

A password comes from definitions or from an API call.
"""

from __future__ import annotations

import base64
import re
from collections.abc import Collection, Iterator
from dataclasses import dataclass, field
from typing import Final

from momlint.model.network.locations import At, Token
from momlint.model.network.rights import Grant
from momlint.model.network.users import Password, PlainPassword, SaltedHash
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import is_stand_in
from momlint.readers.products.rabbitmq.nodes.node_config import is_written
from momlint.readers.products.rabbitmq.objects.store import DefinitionStore
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.source.placeholders import unknown_names
from momlint.source.values import Table, walk

#: Matches a configuration that takes permissions from another back end, or grants them to each new virtual host.
OTHER_RIGHTS: Final = re.compile(
    r"(?m)^[^#%\n]*(?:default_users\b|auth_backends(?![\w.]*[ \t]*=[ \t]*(?:rabbit_auth_backend_)?internal\s*$))"
)
#: The action of connecting to a virtual host. Any permission entry allows it.
ACCESS: Final = "access"
ACTIONS: Final = ("read", "write", "configure")

#: A hash is the salt, followed by the digest of the salt and the password.
_SALT_BYTES: Final = 4
_ALGORITHMS: Final = {16: "md5", 32: "sha256", 64: "sha512"}
#: Matches Base64 with correct padding, such as ``c2FsdA==``.
_BASE64: Final = re.compile(r"(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?")
_PROVISIONAL: Final = re.compile(r"(?i)[\w-]*change[-_]?(?:me|this)[\w!-]*")


def read_users(store: DefinitionStore) -> RabbitUsers:
    """Return the users and permissions that the imports and API calls leave."""
    users = RabbitUsers(creators=store.creators, has_permissions=store.lists("permissions"), secrets=store.secrets)
    for vhost, entry in store.objects("permissions"):
        patterns = {action: entry.unchecked(action) for action in ACTIONS}
        users.patterns[vhost, entry.string("user")] = {**patterns, ACCESS: Token(".*", entry.at)}
    for vhost, entry in store.objects("topic_permissions"):
        patterns = {f"{action} {entry.string('exchange')}": entry.unchecked(action) for action in ACTIONS[:2]}
        users.patterns.setdefault((vhost, entry.string("user")), {}).update(patterns)
    users.with_placeholders = [key for key in users.patterns if unknown_names(" ".join(key))]
    users.names = {user for _, user in users.patterns}
    for root, _ in store.imports:
        users.names.update(root.names_in("users"))
        for user in root.unchecked_children("users"):
            if any("administrator" in tag.value for _, tag in walk([user.table.get("tags")])):
                users.administrators.add(user.string("name"))
    for root in store.boot_imports:
        users.imported_vhosts.update(root.names_in("vhosts"))
        for entry in (*root.unchecked_children("permissions"), *root.unchecked_children("topic_permissions")):
            if (vhost_name := entry.unchecked("vhost")) is not None:
                users.imported_permissions.append(vhost_name)
    _read_passwords(store, users)
    return users


@dataclass(slots=True)
class RabbitUsers:
    """The users of one cluster. Names and patterns may have placeholders."""

    #: The pattern of each action by virtual host and user. The action of a topic permission ends with its exchange.
    patterns: dict[tuple[str, str], dict[str, Token | None]] = field(default_factory=dict)
    #: The keys of `patterns` that have a placeholder.
    with_placeholders: list[tuple[str, str]] = field(default_factory=list)
    #: The users that the input declares or gives a permission.
    names: set[str] = field(default_factory=set)
    #: The imported users with the tag ``administrator``.
    administrators: set[str] = field(default_factory=set)
    #: See `DefinitionStore.creators`. The HTTP API gives the creator of a virtual host all rights in it.
    creators: dict[str, str | None] = field(default_factory=dict)
    has_permissions: bool = False
    #: The virtual hosts that the imports at boot declare, and the one that each of their permissions names.
    imported_vhosts: set[str] = field(default_factory=set)
    imported_permissions: list[Token] = field(default_factory=list)
    #: The password of each user that the input creates. It is None if it is unknown, or depends on the order of calls.
    passwords: dict[str, Password | None] = field(default_factory=dict)
    #: The services that remain to each user with a limit of 0 connections or channels.
    limited: dict[str, frozenset[str]] = field(default_factory=dict)
    #: The location of each imported user whose password hash is not Base64.
    invalid_hashes: list[At] = field(default_factory=list)
    #: The users that API calls create or change, and those that they delete.
    called: set[str] = field(default_factory=set)
    deleted: set[str] = field(default_factory=set)
    #: See `DefinitionStore.secrets`.
    secrets: set[str] = field(default_factory=set, repr=False)

    def grants(self, vhost: str, user: str) -> tuple[Grant, ...]:
        """Return the declared rights of a user in a virtual host."""
        return tuple(
            Grant(action, None if pattern is None or unknown_names(pattern.text) else pattern.text)
            for action, pattern in self.patterns.get((vhost, user), {}).items()
        )

    def candidates(self, vhost: str, user: str) -> Iterator[tuple[str, str]]:
        """Yield the keys of `patterns` that apply to a user, or that may do so through a placeholder."""
        is_known = not unknown_names(f"{vhost} {user}")
        if is_known and (vhost, user) in self.patterns:
            yield vhost, user
        keys = self.with_placeholders if is_known else self.patterns
        for key in keys:
            if all(
                declared == name or unknown_names(f"{declared} {name}")
                for declared, name in zip(key, (vhost, user), strict=True)
            ):
                yield key


def _read_passwords(store: DefinitionStore, users: RabbitUsers) -> None:
    """Record the passwords, connection limits and deletions of the users that imports and API calls declare.

    A password is None if it is unknown, if declarations disagree, or if a call that affects the user is uncertain.
    """
    imported = [(user, True) for root, _ in store.imports for user in root.unchecked_children("users")]
    for user, is_certain in (*imported, *store.called_users):
        name, password = user.string("name"), password_of(user, store.secrets) if is_certain else None
        users.passwords[name] = password if users.passwords.get(name, password) == password else None
    for user, _ in imported:
        limits = user.child("limits") if isinstance(user.table.get("limits"), Table) else None
        if limits and limits.string("max-connections") == "0":
            users.limited[user.string("name")] = frozenset()
        elif limits and limits.string("max-channels") == "0":
            users.limited[user.string("name")] = frozenset({"amqp10", "mqtt"})
    users.invalid_hashes = [user.at for user, _ in imported if has_invalid_hash(user)]
    users.called = {user.string("name") for user, _ in store.called_users}
    for name, is_certain in store.deleted_users:
        if is_certain and name not in users.called:
            users.passwords.pop(name, None)
            users.deleted.add(name)
        elif not is_certain:
            users.passwords[name] = None


def is_deployed(broker: BrokerBuilder, secret: Token, *, is_in_secret: bool) -> bool:
    """Return whether a user name or a password is deployed as the repository has it, at its location or in a Secret."""
    if is_in_secret:
        return not is_stand_in(secret.text) or is_provisional(secret.text)
    lines = range(secret.at.line, secret.at.end_line + 1)
    return is_written(secret.text, broker.texts[secret.at.text][1], lines) and not is_stand_in(secret.text)


def is_provisional(password: str) -> bool:
    """Return whether a password works as it is written, but asks to be replaced."""
    return _PROVISIONAL.fullmatch(password) is not None


def has_invalid_hash(user: JsonObject) -> bool:
    """Return whether a user has a password hash that is not Base64, and that does not look like a stand-in."""
    encoded = user.string("password_hash")
    is_replaced = is_stand_in(encoded) or bool(unknown_names(encoded)) or encoded == "null"
    return not is_replaced and _BASE64.fullmatch("".join(encoded.split())) is None


def password_of(user: JsonObject, secrets: Collection[str]) -> Password | None:
    """Return a user's password, or None if the repository does not show it. See `ApiRequest.secrets`."""
    plain = user.unchecked("password")
    if plain is not None:
        is_known = is_deployed(user.document.broker, plain, is_in_secret=plain.text in secrets)
        return PlainPassword(plain.text) if is_known and plain.text and "password_hash" not in user else None
    encoded = user.string("password_hash")
    data = base64.b64decode(encoded) if _BASE64.fullmatch(encoded) else b""
    salt, digest = data[:_SALT_BYTES], data[_SALT_BYTES:]
    if len(digest) not in _ALGORITHMS:
        return None
    algorithm = user.string("hashing_algorithm").removeprefix("rabbit_password_hashing_")
    # Without an algorithm, a setting or the version of the export can replace the default.
    if not algorithm and _ALGORITHMS[len(digest)] == "sha256":
        algorithm = "sha256"
    return SaltedHash(algorithm, digest, prefix=salt) if algorithm in _ALGORITHMS.values() else None

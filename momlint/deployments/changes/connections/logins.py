"""Describes the passwords that a server demands."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from momlint.deployments.changes.connections.addresses import WrittenAddress
from momlint.deployments.changes.connections.edits import EditableSpan
from momlint.deployments.changes.connections.sites import Client, Server
from momlint.model.network.passwords import Password, PlainPassword
from momlint.readers.products.applications.keys import read_key
from momlint.source.placeholders import unknown_names

_LOGIN_WORDS: Final = frozenset(("token", "creds", "credentials", "nkey", "jwt", "jaas"))


class Login(NamedTuple):
    """A password of a server. Only a reader knows its `user`."""

    user: str | None
    password: Password
    place: EditableSpan

    @property
    def text(self) -> str:
        """Return the password, unless it is hashed."""
        return self.password.text if isinstance(self.password, PlainPassword) else ""

    @property
    def token(self) -> str:
        """Return the user name if it needs no password, as a NATS token does."""
        is_token = isinstance(self.password, PlainPassword) and not self.password.text
        return self.user if self.user and is_token else ""

    @property
    def secret(self) -> str:
        """Return the text that no output may show."""
        return self.text or self.token

    def admits(self, address: WrittenAddress) -> bool:
        """Return whether an address has this login."""
        if self.token and address.password is None:
            return address.user == self.token
        if address.password is None or len({self.user, address.user} - {None}) > 1:
            return False
        return bool(self.password.matches(address.password.value))


def logins_of(server: Server) -> dict[str, Login]:
    """Return the logins by user. If no reader shows any, return the passwords in the server's settings by key."""
    return dict(_users(server)) or dict(_settings(server))


def may_have_login(client: Client, host: str) -> bool:
    """Return whether a container's variables or flags hold a login for a broker, even one with an unknown value."""
    for setting in client.site.settings_of(client.container):
        key = read_key(setting.key)
        is_login = key.role in ("user", "password") or not _LOGIN_WORDS.isdisjoint(key.words)
        if (is_login and key.protocol is not None) or f"@{host}" in setting.value.lower():
            return True
    return False


def admits_anybody(server: Server) -> bool:
    """Return whether a server certainly checks no password."""
    lists = [*map(server.users_at, server.client_listeners)]
    return bool(lists) and all(users and users.admits_any_user for users in lists)


def knows_all_users(server: Server) -> bool:
    """Return whether a server's files show everybody who may log in."""
    lists = [*map(server.users_at, server.client_listeners)]
    return bool(lists) and all(
        users and users.is_complete and not (users.has_unread_users or users.admits_any_user) for users in lists
    )


def _users(server: Server) -> Iterator[tuple[str, Login]]:
    if server.broker is None:
        return
    for users in filter(None, (server.broker.users, *(listener.users for listener in server.client_listeners))):
        for name, user in users.users.items():
            if user.password is not None and (at := user.at or users.at):
                yield name, Login(name, user.password, server.place_of(at))


def _settings(server: Server) -> Iterator[tuple[str, Login]]:
    for setting in server.settings:
        if read_key(setting.key).role == "password" and setting.value and not unknown_names(setting.value):
            yield setting.key, Login(None, PlainPassword(setting.value), setting.place)

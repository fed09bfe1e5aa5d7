"""Who may log in to a broker, and what a connection logs in with."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass
from typing import TYPE_CHECKING, Final, NamedTuple

from momlint.model.network.locations import At

if TYPE_CHECKING:
    from momlint.model.network.passwords import Password


@dataclass(frozen=True, slots=True, repr=False)
class Credentials:
    """A user name and a password. Each is empty if none is sent, and None if the repository does not show it.

    No output may quote either, because a user name can be a token.
    """

    user: str | None = None
    password: str | None = None
    #: Whether the client library refuses the setting that holds them.
    is_malformed: bool = False
    #: Whether `user` is the name in a client certificate, which needs no password.
    is_certificate: bool = False
    #: Whether `password` works as it is written, but asks to be replaced, as ``change-me`` does.
    is_provisional: bool = False


UNKNOWN_CREDENTIALS: Final = Credentials()
ANONYMOUS: Final = Credentials("", "")


class User(NamedTuple):
    """An entry of a `UserList`. `password` is None if the repository does not show it."""

    password: Password | None = None
    at: At | None = None
    #: The services that the user may use, as in `Connection.service`. None stands for all.
    services: frozenset[str] | None = None
    #: Whether the user may log in only from the broker's own machine.
    is_local_only: bool = False
    #: See `Credentials.is_provisional`.
    is_provisional: bool = False


class UserList(NamedTuple):
    """The users that a broker or a listener admits. `at` locates the setting that decides this, if there is one."""

    at: At | None = None
    users: Mapping[str, User] = {}
    #: Whether it admits a connection without a user name, or None if that is unknown.
    admits_anonymous: bool | None = False
    #: Whether it checks no user name and no password of a connection that has a user name.
    admits_any_user: bool = False
    #: Whether no plugin, back end, command or unread file can admit a login that the list refuses.
    is_complete: bool = True
    #: Whether `users` may lack some users or have outdated passwords. `admits_anonymous` still holds.
    has_unread_users: bool = False
    #: Whether operators may add users at run time. The listed users are still as stated.
    is_extensible: bool = False
    #: Whether it is a broker's list that applies on every port, so that the listener need not be known.
    covers_all_ports: bool = False
    #: Whether the lines at its locations may show a user name, so that no finding may quote them.
    shows_names: bool = False
    #: Why a user that the list lacks may still exist, as a clause that follows "unless".
    doubt: str = ""
    #: Whether it requires a login, but has no source of users.
    admits_nobody: bool = False

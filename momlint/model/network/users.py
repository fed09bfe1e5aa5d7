"""Describes who may log in to a broker, how the broker stores their passwords, and what a connection logs in with.

No record of a password shows its secret when it is printed.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Final, NamedTuple, TypeAlias

from momlint.model.network.locations import At

#: A hash that costs more than this is not compared, because one comparison could take minutes.
_MAX_PBKDF2_ITERATIONS: Final = 250_000
_MAX_BCRYPT_COST: Final = 12
#: bcrypt reads only this many bytes of a password, and its implementations treat longer ones differently.
_MAX_BCRYPT_BYTES: Final = 72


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


@dataclass(frozen=True, slots=True, repr=False)
class PlainPassword:
    """A password in clear text."""

    text: str

    def matches(self, password: str) -> bool | None:
        """Return whether `password` is this one."""
        return password == self.text


@dataclass(frozen=True, slots=True, repr=False)
class SaltedHash:
    """The hash of `prefix`, the password and `suffix`. `algorithm` is a name from `hashlib`."""

    algorithm: str
    digest: bytes
    prefix: bytes = b""
    suffix: bytes = b""

    def matches(self, password: str) -> bool | None:
        """Return whether `password` has this hash."""
        salted = self.prefix + _encoded(password) + self.suffix
        return hashlib.new(self.algorithm, salted, usedforsecurity=False).digest() == self.digest


@dataclass(frozen=True, slots=True, repr=False)
class Pbkdf2Hash:
    """A key that PBKDF2 derives with the HMAC of `algorithm`."""

    algorithm: str
    digest: bytes
    salt: bytes
    iterations: int

    def matches(self, password: str) -> bool | None:
        """Return whether `password` has this hash, or None if the hash is invalid or too costly."""
        if not self.digest or not 0 < self.iterations <= _MAX_PBKDF2_ITERATIONS:
            return None
        return _matches_pbkdf2(self, password)


@dataclass(frozen=True, slots=True, repr=False)
class BcryptHash:
    """A hash such as ``$2a$11$...``, whose third part is its cost."""

    text: str

    def matches(self, password: str) -> bool | None:
        """Return whether `password` has this hash, or None if the hash is invalid or too costly."""
        cost = self.text[4:6]
        if not cost.isdecimal() or int(cost) > _MAX_BCRYPT_COST or len(_encoded(password)) > _MAX_BCRYPT_BYTES:
            return None
        return _matches_bcrypt(self, password)


Password: TypeAlias = PlainPassword | SaltedHash | Pbkdf2Hash | BcryptHash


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


def _encoded(password: str) -> bytes:
    return password.encode("utf-8", "surrogatepass")


# The brokers of a fleet often share a login, and each hypothesis about incomplete input compares it again.
@lru_cache(maxsize=4096)
def _matches_pbkdf2(stored: Pbkdf2Hash, password: str) -> bool:
    key = hashlib.pbkdf2_hmac(stored.algorithm, _encoded(password), stored.salt, stored.iterations, len(stored.digest))
    return key == stored.digest


@lru_cache(maxsize=4096)
def _matches_bcrypt(stored: BcryptHash, password: str) -> bool | None:
    import bcrypt  # imported late to keep start-up fast

    try:
        return bcrypt.checkpw(_encoded(password), _encoded(stored.text))
    except ValueError:
        return None  # The text is not a hash, and the login stays an assumption.

"""The forms in which brokers store passwords. No record shows its secret when it is printed."""

from __future__ import annotations

import hashlib
from dataclasses import dataclass
from functools import lru_cache
from typing import Final, TypeAlias

#: A hash that costs more than this is not compared, because one comparison could take minutes.
_MAX_PBKDF2_ITERATIONS: Final = 250_000
_MAX_BCRYPT_COST: Final = 12
#: bcrypt reads only this many bytes of a password, and its implementations treat longer ones differently.
_MAX_BCRYPT_BYTES: Final = 72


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

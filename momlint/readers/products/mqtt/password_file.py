"""Reads the password files of Mosquitto and VerneMQ, which have one ``user:hash`` on each line."""

from __future__ import annotations

import base64
import re
from collections.abc import Mapping
from dataclasses import dataclass
from functools import lru_cache
from typing import Final

from momlint.model.network.users import Password, Pbkdf2Hash, PlainPassword, SaltedHash, User
from momlint.readers.products.container_files import is_stand_in
from momlint.source.placeholders import unknown_names

#: The salt has 12 bytes, or 64 from Mosquitto 2.1. The digest has 64.
_HASH: Final = re.compile(
    r"\$(?:6|7\$(?P<iterations>[0-9]{1,9}))\$(?P<salt>[A-Za-z0-9+/]{16}|[A-Za-z0-9+/]{86}==)"
    r"\$(?P<digest>[A-Za-z0-9+/]{86}==)"
)
_BLANKS: Final = " \t\r\v\f"


@dataclass(frozen=True, slots=True, repr=False)
class _UnhashedPassword(PlainPassword):
    """A password in clear text. The broker accepts it only after a tool such as ``mosquitto_passwd -U`` hashes it."""

    def matches(self, password: str) -> bool | None:
        return None if password == self.text else False


@lru_cache(maxsize=64)  # The brokers of a fleet often share the file.
def read_users(data: bytes, *, has_pbkdf2: bool = True) -> Mapping[str, User] | None:
    """Return the users of a password file, or None if it is empty, encrypted or a template.

    `has_pbkdf2` is true if the broker knows ``$7$`` hashes. No user has a location, so no report quotes the file.
    """
    try:
        text = data.decode()
    except UnicodeDecodeError:
        return None
    users: dict[str, User] = {}
    for line in text.split("\n"):
        if line.startswith("#") or not line.strip(_BLANKS):
            continue
        name, _, stored = (part.strip(_BLANKS) for part in line.partition(":"))
        # One line that is not a plain `user:hash`, or whose name is a placeholder, makes all the users unknown.
        if not (name and stored and name.isprintable()) or unknown_names(name) or is_stand_in(name):
            return None
        if stored.startswith("ENC["):
            return None
        # Releases differ in which of two entries they use.
        users[name] = User() if name in users else User(_password(stored, has_pbkdf2=has_pbkdf2))
    return users or None


def _password(stored: str, *, has_pbkdf2: bool) -> Password | None:
    match = _HASH.fullmatch(stored)
    if match is None:
        is_plain = not re.search("[$:]", stored) and not is_stand_in(stored)
        return _UnhashedPassword(stored) if is_plain else None
    salt, digest = base64.b64decode(match["salt"]), base64.b64decode(match["digest"])
    if match["iterations"] is None:
        return SaltedHash("sha512", digest, suffix=salt)
    return Pbkdf2Hash("sha512", digest, salt, int(match["iterations"])) if has_pbkdf2 else None

"""Reads the password of a RabbitMQ user from definitions or from an API call."""

from __future__ import annotations

import base64
import re
from collections.abc import Collection
from typing import Final

from momlint.model.network.locations import Token
from momlint.model.network.passwords import Password, PlainPassword, SaltedHash
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import is_stand_in
from momlint.readers.products.rabbitmq.nodes.node_config import is_written
from momlint.readers.products.rabbitmq.syntax.json_objects import JsonObject
from momlint.source.placeholders import unknown_names

#: A hash is the salt, followed by the digest of the salt and the password.
_SALT_BYTES: Final = 4
_ALGORITHMS: Final = {16: "md5", 32: "sha256", 64: "sha512"}
#: Matches Base64 with correct padding, such as ``c2FsdA==``.
_BASE64: Final = re.compile(r"(?:[A-Za-z0-9+/]{4})*(?:[A-Za-z0-9+/]{2}==|[A-Za-z0-9+/]{3}=)?")
_PROVISIONAL: Final = re.compile(r"(?i)[\w-]*change[-_]?(?:me|this)[\w!-]*")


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

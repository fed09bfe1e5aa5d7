"""Translates the JWTs of operator mode into the equivalent settings. Signatures and expiry are not checked.

A credentials file also holds a private key. Only the account and permissions from its JWT are kept.
"""

from __future__ import annotations

import base64
import json
import posixpath
import re
from contextlib import suppress
from typing import Final

from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.nats.permissions import UNKNOWN, Permissions, read_permissions
from momlint.readers.products.nats.server import AccountClaims, NatsUser, UserClaims, allows_leaf
from momlint.readers.products.nats.values import block_of, list_of, text_of, tokens_of

#: The start of a JWT, such as ``eyJ0eXAi.eyJqdGki.``. The group holds the second part, which encodes the claims.
_JWT: Final = re.compile(r"(?<![\w-])eyJ[\w-]++\.([\w-]++)\.", re.ASCII)


def possible_paths(path: str) -> list[str]:
    """Return what a path may mean. It starts at the server's working directory, which may be above the file."""
    return list(dict.fromkeys(posixpath.join(start, path) for start in ("", "..", "../..")))


def read_claims(broker: BrokerBuilder, source: Token, context: ReaderContext) -> Map | None:
    """Return the claims of a JWT, given as text or as a path. Return None if they are not available."""
    try:
        match = _JWT.match(source.text) or _JWT.search(_file_text(broker, source.text, context))
        claims = _tree(json.loads(base64.urlsafe_b64decode(match[1] + "==")), source.at) if match else None
    except (OSError, ValueError, RecursionError):
        return None  # Callers report the missing claims where they affect routing.
    if not isinstance(claims, Map):
        return None
    # Version 1 has no `version`, and states its `type` at the top level.
    return claims if block_of(claims, "nats").get("version") or claims.get("type") else None


def _file_text(broker: BrokerBuilder, path: str, context: ReaderContext) -> str:
    for candidate in possible_paths(path):
        with suppress(FileNotFoundError):
            return context.files.read(broker.file, candidate).data.decode()
    return ""


def account_settings(claims: Map) -> Map:
    """Return the entry of ``accounts`` that has the routing of an account JWT."""
    at, nats = claims.at, block_of(claims, "nats")
    exports = [{claim(export, "type"): claim(export, "subject")} for export in _maps(nats.get("exports"))]
    imports = [_import(import_) for import_ in _maps(nats.get("imports"))]
    mappings = {
        entry.key: [
            {
                "dest": claim(destination, "subject"),
                "weight": claim(destination, "weight") or 100,
                "cluster": claim(destination, "cluster"),
            }
            for destination in _maps(entry)
        ]
        for entry in block_of(nats, "mappings").entries
    }
    settings = {"exports": exports, "imports": imports, "mappings": mappings}
    return Map(at, [ConfigEntry(key, at, _tree(value, at)) for key, value in settings.items()])


def user_of(claims: Map) -> UserClaims:
    """Return the account and permissions in a user JWT."""
    issuer = claim(claims, "iss")
    account = claim(block_of(claims, "nats"), "issuer_account") or claim(claims, "issuer_account") or issuer
    return UserClaims(_user(account, claims, "nats"), issuer)


def account_of(claims: Map) -> AccountClaims:
    """Return the default permissions and the signing keys in an account JWT."""
    nats = block_of(claims, "nats")
    keys = nats.get("signing_keys")
    signers: dict[str, NatsUser | None] = {key.text: None for key in tokens_of(keys)}
    signers.update({claim(scope, "key"): _user("", scope, "template") for scope in _maps(keys)})
    return AccountClaims(issued_at(claims), _permissions(nats, "default_permissions"), signers)


def issued_at(claims: Map) -> int:
    """Return the time at which a JWT was issued, in seconds since 1970."""
    text = claim(claims, "iat")
    return int(text) if re.fullmatch("[0-9]{1,19}", text) else 0


def _user(account: str, parent: Map, key: str) -> NatsUser:
    types = tokens_of(block_of(parent, key).get("allowed_connection_types"))
    return NatsUser(account, _permissions(parent, key), allows_leaf(types))


def _permissions(parent: Map, key: str) -> Permissions:
    permissions = read_permissions(parent.get(key))
    subjects = (
        token.text
        for rule in (permissions.publish, permissions.subscribe)
        for token in (*(rule.allow or ()), *rule.deny)
    )
    # The subjects of a scope may be templates, such as `{{name()}}`.
    return UNKNOWN if block_of(parent, key).get("resp") or any("{{" in subject for subject in subjects) else permissions


def _import(block: Map) -> dict[str, object]:
    kind, subject, local, to = (claim(block, key) for key in ("type", "subject", "local_subject", "to"))
    # The deprecated `to` is the exporter's subject for a service, and a prefix for a stream.
    if to and kind == "service":
        subject, local, to = to, subject, ""
    return {kind: {"account": claim(block, "account"), "subject": subject}, "to": local, "prefix": to}


def claim(block: Map, key: str) -> str:
    """Return the text of a claim, or an empty string."""
    token = text_of(block.get(key))
    return token.text if token else ""


def _maps(entry: ConfigEntry | None) -> list[Map]:
    return [value for value in list_of(entry) if isinstance(value, Map)]


def _tree(value: object, at: At) -> Value:
    if isinstance(value, dict):
        return Map(
            at, [ConfigEntry(key, at, _tree(child, at)) for key, child in value.items() if child not in (None, "")]
        )
    if isinstance(value, list):
        return Items(at, [_tree(child, at) for child in value])
    return ConfigScalar(str(value).encode(errors="replace").decode(), quoted=True, at=at)

"""Reads the accounts of a server that trusts an operator, from their JWTs.

`JwtFiles` finds the JWTs that a repository holds in a resolver's directory and in the operator's nsc store. A store has
the layout ``OPERATOR/OPERATOR.jwt``, ``OPERATOR/accounts/NAME/NAME.jwt`` and ``OPERATOR/accounts/NAME/users/USER.jwt``.

Each JWT is translated into the equivalent settings. Signatures and expiry are not checked. A credentials file also
holds a private key. Only the account and permissions from its JWT are kept.
"""

from __future__ import annotations

import base64
import json
import posixpath
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from itertools import islice
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, ConfigScalar, Items, Map, Value
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.nats.accounts import Accounts
from momlint.readers.products.nats.permissions import UNKNOWN, Permissions, read_permissions
from momlint.readers.products.nats.server import AccountClaims, NatsUser, UserClaims, allows_leaf, server_of
from momlint.readers.products.nats.syntax import block_of, known_text, list_of, text_of, tokens_of

OPERATOR: Final = (
    "operator",
    "operators",
    "roots",
    "root",
    "root_operator",
    "root_operators",
    "trusted",
    "trusted_keys",
)
RESOLVER: Final = ("resolver", "account_resolver", "accounts_resolver")
_SUPPLY: Final = "supply the account JWTs in the resolver's `dir`, or the operator's nsc store without its keys"

#: The largest number of accounts, and of users, that are read from one directory or store.
MAX_JWTS: Final = 1_000
_MAX_SEARCHED: Final = 100
#: The folders in which projects keep their stores, such as ``.nsc/nats`` and ``nats/nsc/stores``.
_STORE_FOLDER: Final = re.compile(r"\.?(?:nsc[\w-]*|stores?|nats|vault|auth|jwts?|data|local|share)")

#: The start of a JWT, such as ``eyJ0eXAi.eyJqdGki.``. The group holds the second part, which encodes the claims.
_JWT: Final = re.compile(r"(?<![\w-])eyJ[\w-]++\.([\w-]++)\.", re.ASCII)


def read_operator(accounts: Accounts, root: Map, setting: ConfigEntry, context: ReaderContext) -> None:
    """Read the accounts from every source of JWTs. Report at `setting` if there may be more."""
    broker, server, at = accounts.broker, accounts.server, setting.key_at
    server.open_accounts = True
    resolver, files = block_of(root, *RESOLVER), JwtFiles(broker, at, context)
    type_ = text_of(resolver.get("type") or root.get(*RESOLVER))
    kind = type_.text.lower() if type_ else ""
    in_memory = kind in ("mem", "memory")
    stored = _read_stores(accounts, root, files, context)
    # A cache holds only the accounts that were used recently.
    if kind == "full" and (directory := known_text(resolver.get("dir"))):
        stored += files.directory(directory.text)
    jwts = [] if in_memory else [(claim(claims, "sub") if claims else "", claims) for claims in stored]
    has_stored = any(key not in accounts.system for key, _ in jwts)
    for entry in block_of(root, "resolver_preload").entries:
        jwt = known_text(entry)
        jwts.append((entry.key, read_claims(broker, jwt._replace(at=entry.key_at), context) if jwt else None))
    newest = _newest(jwts)
    server.account_claims = {key: account_of(claims) for key, claims in newest.items()}
    entries = [ConfigEntry(key, claims.at, account_settings(claims)) for key, claims in newest.items()]
    accounts.read(ConfigEntry("accounts", at, Map(at, entries)))
    if not jwts or not all(key and claims for key, claims in jwts):
        help_ = "supply a valid JWT for each account in `resolver_preload`" if in_memory else _SUPPLY
        broker.incomplete(at, phrase("operator-jwts"), help_)
    elif not (in_memory or has_stored):
        message = phrase("run-time-resolver")
        broker.incomplete(at, message, _SUPPLY)
    else:
        server.has_all_jwts = True
        server.resolver_at = None if in_memory else at


def check_resolvers(files: Sequence[BrokerBuilder]) -> None:
    """Report each resolver that lacks the newest JWT of an account. Resolvers of one operator exchange their JWTs."""
    servers = []
    for broker in files:
        server = server_of(broker)
        if server.resolver_at:
            servers.append((broker, server, server.resolver_at))
    newest: dict[str, dict[str, int]] = {server.operator: {} for _, server, _ in servers}
    for _, server, _ in servers:
        times = newest[server.operator]
        times.update({key: max(claims.issued_at, times.get(key, 0)) for key, claims in server.account_claims.items()})
    for broker, server, at in servers:
        if {key: claims.issued_at for key, claims in server.account_claims.items()} != newest[server.operator]:
            message = phrase("newer-jwts")
            broker.incomplete(at, message, "supply the same account JWTs for every server")


def _read_stores(accounts: Accounts, root: Map, files: JwtFiles, context: ReaderContext) -> list[Map | None]:
    """Read the operators and the users in their stores. Return the accounts in the stores."""
    server, stored_accounts = accounts.server, []
    for source in tokens_of(root.get(*OPERATOR)):
        claims = read_claims(accounts.broker, source, context) or Map(source.at)
        server.operator = claim(claims, "sub") or source.text
        accounts.system.update(name.text for name in tokens_of(block_of(claims, "nats").get("system_account")))
        if (name := claim(claims, "name")) and (store := files.find_store(source.text, claims)):
            stored_accounts += files.store_accounts(store)
            if block_of(root, "leafnodes", "leaf").get("port", "listen"):
                server.user_claims |= {
                    f"{name}/{user}.creds": user_of(user_claims) for user, user_claims in files.store_users(store)
                }
    return stored_accounts


def _newest(jwts: Iterable[tuple[str, Map | None]]) -> dict[str, Map]:
    """Return the JWT that was issued last for each account, which is the one that a resolver keeps."""
    newest: dict[str, Map] = {}
    for key, claims in jwts:
        if key and claims and (key not in newest or issued_at(claims) >= issued_at(newest[key])):
            newest[key] = claims
    return newest


class JwtFiles:
    """Reads the JWT files of one server. Their claims are located at `at`. An unreadable JWT is None."""

    def __init__(self, broker: BrokerBuilder, at: At, context: ReaderContext) -> None:
        self._native, self._at, self._context = broker, at, context

    def directory(self, path: str) -> list[Map | None]:
        """Return the accounts in a resolver's directory."""
        folder = next(filter(self._entries, possible_paths(path)), path)
        # The directory also stores activation tokens, under their hashes.
        return self._accounts(
            [f"{folder}/{name}" for name in self._entries(folder) if re.fullmatch(r"A\w*\.jwt", name)]
        )

    def find_store(self, source: str, operator: Map) -> str | None:
        """Return the store that has the operator's key. `source` is the ``operator`` setting."""
        name, key = claim(operator, "name"), claim(operator, "sub")
        beside = possible_paths(posixpath.dirname(source) or ".") if source.endswith(".jwt") else []
        for folder in (*beside, *self._folders_named(name)):
            if "accounts" in self._entries(folder):
                stored = self._read(f"{folder}/{name}.jwt")
                if stored and claim(stored, "sub") == key:
                    return folder
        return None

    def store_accounts(self, store: str) -> list[Map | None]:
        """Return the accounts in a store."""
        return self._accounts([f"{store}/accounts/{name}/{name}.jwt" for name in self._account_names(store)])

    def store_users(self, store: str) -> Iterator[tuple[str, Map]]:
        """Yield ``ACCOUNT/USER`` and the claims of each readable user in a store."""
        files = (
            (account, name)
            for account in self._account_names(store)
            for name in self._entries(f"{store}/accounts/{account}/users")
            if name.endswith(".jwt")
        )
        for account, name in islice(files, MAX_JWTS):
            if claims := self._read(f"{store}/accounts/{account}/users/{name}"):
                yield f"{account}/{name.removesuffix('.jwt')}", claims

    def _account_names(self, store: str) -> list[str]:
        return [name for name in self._entries(f"{store}/accounts") if self._entries(f"{store}/accounts/{name}")]

    def _folders_named(self, name: str) -> Iterator[str]:
        folders = possible_paths(".")
        for folder in islice(folders, _MAX_SEARCHED):
            entries = self._entries(folder)
            folders += [f"{folder}/{entry}" for entry in entries if _STORE_FOLDER.fullmatch(entry)]
            if name in entries:
                yield f"{folder}/{name}"

    def _accounts(self, paths: list[str]) -> list[Map | None]:
        return [self._read(path) for path in paths] if len(paths) <= MAX_JWTS else [None]

    def _read(self, path: str) -> Map | None:
        return read_claims(self._native, Token(path, self._at), self._context)

    def _entries(self, folder: str) -> list[str]:
        try:
            return self._context.files.entries(self._native.file, folder)
        except (OSError, ValueError):
            return []  # The caller reports the accounts that are missing.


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

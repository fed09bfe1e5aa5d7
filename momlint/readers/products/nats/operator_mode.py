"""Reads the accounts of a server that trusts an operator."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, Map
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.nats.accounts import Accounts
from momlint.readers.products.nats.claims import account_of, account_settings, claim, issued_at, read_claims, user_of
from momlint.readers.products.nats.resolvers import JwtFiles
from momlint.readers.products.nats.server import server_of
from momlint.readers.products.nats.values import block_of, known_text, text_of, tokens_of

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

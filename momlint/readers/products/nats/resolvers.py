"""Finds the JWTs that a repository holds in a resolver's directory and in the operator's nsc store.

A store has the layout ``OPERATOR/OPERATOR.jwt``, ``OPERATOR/accounts/NAME/NAME.jwt`` and
``OPERATOR/accounts/NAME/users/USER.jwt``.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator
from itertools import islice
from typing import Final

from momlint.model.network.locations import At, Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import Map
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.nats.claims import claim, possible_paths, read_claims

#: The largest number of accounts, and of users, that are read from one directory or store.
MAX_JWTS: Final = 1_000
_MAX_SEARCHED: Final = 100
#: The folders in which projects keep their stores, such as ``.nsc/nats`` and ``nats/nsc/stores``.
_STORE_FOLDER: Final = re.compile(r"\.?(?:nsc[\w-]*|stores?|nats|vault|auth|jwts?|data|local|share)")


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

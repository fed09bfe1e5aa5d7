"""Keeps the output of a renderer in the cache, so that an edit of another input does not start the program again.

The output may hold secrets, and the cache must not. An entry is therefore encrypted with a key that is derived from
the program's whole input, and that is stored nowhere. Only a user with the input files can open an entry.
"""

from __future__ import annotations

import secrets
import zlib
from collections.abc import Mapping, Sequence
from hashlib import sha256, shake_256
from typing import Final

from momlint.base.tracing import current_store

#: The limit for one compressed output.
_MAX_BYTES: Final = 1_000_000
#: A chart can print random passwords, so one key may encrypt several outputs. Each entry starts with its own nonce.
_NONCE_BYTES: Final = 16


class StoredOutput:
    """The cache's entry for one command. `identity` changes with the version of the program."""

    def __init__(self, identity: str, command: Sequence[str], files: Mapping[str, bytes]) -> None:
        self._store = current_store()
        digests = [(path, sha256(data).hexdigest()) for path, data in files.items()] if self._store else []
        self._key = sha256(ascii((identity, command, digests)).encode()).digest()
        self._name = sha256(b"name" + self._key).hexdigest()[:32]

    def get(self) -> tuple[int, bytes] | None:
        """Return the exit code, and the output or the error text. Return None if the entry is absent or damaged."""
        stored = self._store.get(self._name) if self._store else None
        if not stored:
            return None
        try:
            entry = bytes.fromhex(stored[0])
            data = zlib.decompress(self._with_keystream(entry[:_NONCE_BYTES], entry[_NONCE_BYTES:]))
        except (ValueError, TypeError, zlib.error):
            return None
        return (data[0], data[1:]) if data else None

    def put(self, exit_code: int, printed: bytes) -> None:
        """Store the result of a run."""
        if self._store and len(data := zlib.compress(bytes([exit_code]) + printed, 1)) <= _MAX_BYTES:
            nonce = secrets.token_bytes(_NONCE_BYTES)
            self._store.put(self._name, (nonce + self._with_keystream(nonce, data)).hex(), ())

    def _with_keystream(self, nonce: bytes, data: bytes) -> bytes:
        """Encrypt or decrypt some data, with SHAKE-256 as a stream cipher."""
        stream = shake_256(b"stream" + self._key + nonce).digest(len(data))
        return (int.from_bytes(data) ^ int.from_bytes(stream)).to_bytes(len(data))

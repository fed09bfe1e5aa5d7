"""Remove credentials and queries from the addresses in a baseline key.

Earlier releases named an unknown broker by its whole URL. Today's findings omit the user information and the query.
Normalising both the stored key and the new key lets them match.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Mapping
from typing import Any

_WORD = re.compile(r"[^\s`]+")
#: A value in a configuration file, without the quotes, brackets and separators around it.
_VALUE = re.compile(r"""(?:\[[0-9a-fA-F:]+\]|[^\s"'<>,()\[\]{}])+""")
#: The start of a query that directly follows the host or path. Both a query and a password may contain ``@``.
_QUERY = re.compile(r"[\w.-]*(?::[0-9]+)?(?:/[^@?]*)?[?;][\w.-]+=")


def normalise_addresses(about: str | Mapping[str, Any]) -> Any:
    """Return a finding's message or data with each address reduced to its scheme, host, port and path."""
    if isinstance(about, str):
        return _normalise_text(about)
    return {
        key: [_normalise_text(item) for item in value] if isinstance(value, list | tuple) else _normalise_text(value)
        for key, value in about.items()
    }


def credentials_in(lines: Iterable[str]) -> list[tuple[str, str]]:
    """Return each address in a file that has credentials or a query, without them and as written."""
    values = (value.replace("&amp;", "&") for line in lines for value in _VALUE.findall(line))
    addresses = dict.fromkeys(re.sub(r"^[\w.-]+=", "", value) for value in values)
    return [(plain, address) for address in addresses if (plain := _normalise_word(address)) != address]


def _normalise_text(value: object) -> object:
    return _WORD.sub(lambda word: _normalise_word(word[0]), value) if isinstance(value, str) else value


def _normalise_word(word: str) -> str:
    scheme, separator, rest = word.partition("://")
    if not separator:
        user, _, host = word.rpartition("@")
        return host if ":" in user else word  # an Erlang node name such as node@host is not a credential
    parts = rest.split("@")
    host = next((part for part in parts if _QUERY.match(part)), parts[-1])
    return f"{scheme}://{re.split('[?;]', host)[0]}"

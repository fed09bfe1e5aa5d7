"""Parses broker addresses: ``host``, ``host:1883``, ``[::1]:1883`` and ``amqp://user@host:5672/vhost``."""

from __future__ import annotations

import re
from functools import lru_cache
from typing import NamedTuple
from urllib.parse import unquote

from momlint.model.network.locations import At
from momlint.source.placeholders import PLACEHOLDER

#: Replaces the characters of a placeholder, so that its punctuation does not split the address.
_MASK = "\0"
#: Kafka's prefixes, such as ``SASL_SSL://``, have an underscore.
_SCHEME = re.compile(r"[A-Za-z\0][A-Za-z0-9_+.\0-]*://")
#: An IPv6 host such as ``[::1]:1883``. The groups hold the host and the port.
_BRACKETS = re.compile(r"\[([^\]]*)\](?::(.*))?")
#: A host up to the first key of its query, such as ``hub:5672/vhost?user=``. A later ``@`` belongs to the query.
_BEFORE_QUERY = re.compile(r"(?:\[[^\]@]*\]|[\w.\0-]*)(?::[0-9\0]+)?(?:/[^@?]*)?[?;][\w.-]+=")
#: The host with its port, and the path: ``hub:5672/vhost?a=b`` gives ``hub:5672`` and ``vhost``.
_PARTS = re.compile(r"([^/?;]*)(?:/([^?]*))?")
#: No host contains ``=``. In ``hubcode=sesame:1883``, a lost space has joined a variable, which may be a password.
_JOINED_VALUE = re.compile(r"(?<==)(?!\*\*\*(?::|$))[^:]+")


class Address(NamedTuple):
    """The address of a remote broker. `host` is lower-case, and `path` may name a virtual host."""

    text: str
    host: str
    port: int | None
    at: At
    path: str = ""
    #: The host or port contains a placeholder. Such an address never resolves.
    unknown: bool = False


@lru_cache(maxsize=256)  # The brokers of a fleet name the same few hubs.
def read_address(written: str, at: At) -> Address:
    """Split an address into its parts, and drop its user information and query. An invalid port becomes None."""
    written = written.strip()
    masked = PLACEHOLDER.sub(_mask, written)
    scheme = _SCHEME.match(masked)
    prefix = written[: scheme.end()] if scheme else ""
    parts = _PARTS.match(masked, _host_start(masked, len(prefix)))
    assert parts is not None
    start, authority = parts.start(), parts[1]
    if joined := _JOINED_VALUE.search(masked, start, parts.end(1)):
        return read_address(written[: joined.start()] + "***" + written[joined.end() :], at)
    brackets = _BRACKETS.fullmatch(authority)
    if brackets:
        host, port = brackets[1], brackets[2] or ""
        start += 1
    elif authority.count(":") > 1:
        host, port = authority, ""
    else:
        host, _, port = authority.partition(":")
    host = written[start : start + len(host)] if _MASK in host else host.lower().rstrip(".")
    path = unquote(written[parts.start(2) : parts.end(2)])
    return Address(
        text=prefix + written[parts.start() : parts.end()],
        host=host,
        port=read_port(port),
        at=at,
        path=path,
        unknown=_MASK in authority,
    )


def read_port(text: str) -> int | None:
    """Return the number in `text` if it has one to five digits, else None."""
    return int(text) if text.isascii() and text.isdigit() and len(text) <= 5 else None


def _mask(match: re.Match[str]) -> str:
    # In ``user:p@SSWORD@host``, the text between the at signs is part of the password.
    if match[0].endswith("@") and match.string[match.end() : match.end() + 1] not in ("", ":", "/", "@", "."):
        return match[0]
    return _MASK * len(match[0])


def _host_start(text: str, start: int) -> int:
    """Return the index after the user information. Both a password and a query may contain an unescaped ``@``."""
    if text.startswith(("nats", "tls://")):
        return max(start, text.rfind("@") + 1)  # A NATS URL has no query.
    while not _BEFORE_QUERY.match(text, start) and (sign := text.find("@", start)) >= 0:
        start = sign + 1
    return start

"""Parses ActiveMQ's URIs, and keeps their locations.

`split_uri` splits a composite URI, such as ``static:(tcp://a:61616,tcp://b:61616)``. `group_of` identifies the
multicast group in a discovery URI.
"""

from __future__ import annotations

import re
from typing import Final

from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import At, Token
from momlint.model.network.protocols import Protocol
from momlint.source.placeholders import unknown_names

_DEFAULT_HOST, _DEFAULT_PORT = "239.255.2.3", 6155

#: The start of a URI after a comma: a scheme such as ``tcp://`` or ``failover:(``, or a placeholder such as
#: ``${peer}``.
_NEXT_URI: Final = re.compile(r"\s*(?:(?:[A-Za-z][\w+.-]*:)+(?://|\()|\$\{|\$[A-Z_]+\s*[,)]|\{\{)")
_USER_INFO: Final = re.compile(r"(?:(?!://)[^@]){0,500}@")
_SCHEME: Final = re.compile(r"[A-Za-z][A-Za-z0-9+.-]*:(?://)?")
#: The protocols of the transports. ``auto.protocols`` calls OpenWire ``default``.
_PROTOCOLS: Final[dict[str, Protocol]] = {
    "amqp": "amqp10",
    "mqtt": "mqtt",
    **dict.fromkeys(("tcp", "nio", "ssl", "stomp", "default"), "other"),
}


def split_uri(uri: Token, *schemes: str) -> list[Token]:
    """Return the parts of ``scheme:(a,b)?options`` if its scheme is one of `schemes`, else the URI itself."""
    text = uri.text
    start = len(text) - len(text.lstrip())
    match = _SCHEME.match(text, start)
    if match is None or scheme_of(text[start:]) not in schemes:
        return [uri]
    index = match.end()
    end = len(text.rstrip())
    if text[index : index + 1] == "(":
        end = _closing(text, index)
        index += 1
    elif (query := text.find("?", index)) >= 0 and "(" not in text[index:query]:
        # In `static:failover:(a,b)?options`, the options belong to the inner list.
        end = min(end, query)
    parts, depth, first = [], 0, index
    for position in range(index, end + 1):
        letter = text[position] if position < end else ","
        # A part ends with the list, or at a comma that lies outside nested brackets and passwords.
        if letter == "," and (position == end or (depth == 0 and _ends_uri(text, first, position))):
            part = text[first:position]
            bare = part.strip()
            if bare:
                at = first + len(part) - len(part.lstrip())
                parts.append(Token(bare, _within(uri, at, at + len(bare))))
            first = position + 1
        depth += (letter == "(") - (letter == ")")
    return parts


def group_of(uri: Token) -> Address | None:
    """Return an address whose host identifies the group. Return None for another scheme or an unknown group."""
    if scheme_of(uri.text.strip()) != "multicast" or unknown_names(uri.text):
        return None
    address = read_address(uri.text, uri.at)
    name = re.search(r"[?&]group=([^&\s]*)", uri.text)
    host = _DEFAULT_HOST if address.host == "default" else address.host
    return address._replace(host=f"{host}:{address.port or _DEFAULT_PORT}/{name[1] if name else 'default'}")


def scheme_of(text: str) -> str:
    """Return the scheme of a URI in lower case, or an empty string."""
    match = _SCHEME.match(text)
    return match[0].rstrip(":/").lower() if match else ""


def protocols_of(uri: str) -> frozenset[Protocol]:
    """Return the protocols that a listener accepts, or none if it may accept any."""
    transport = scheme_of(uri).partition("+")[0]
    listed = re.search(r"[?&]auto\.protocols=([^&]*)", uri) if transport == "auto" else None
    names = listed[1].split(",") if listed else [transport]
    if not _PROTOCOLS.keys() >= {*names}:
        return frozenset()
    return frozenset(_PROTOCOLS[name] for name in names)


def _ends_uri(text: str, start: int, comma: int) -> bool:
    """Return whether a comma ends the URI at `start`. In a query or user information, it may be part of a password."""
    if _NEXT_URI.match(text, comma + 1):
        return True
    return text.find("?", start, comma) < 0 and not _USER_INFO.match(text, comma)


def _closing(text: str, opening: int) -> int:
    depth = 0
    for position in range(opening, len(text)):
        depth += (text[position] == "(") - (text[position] == ")")
        if depth == 0:
            return position
    return len(text)


def _within(whole: Token, start: int, end: int) -> At:
    """Return the location of a slice of a token, or of the whole token if it contains escapes or placeholders."""
    at = whole.at
    if at.line != at.end_line or at.end_column - at.column != len(whole.text):
        return at
    return At(at.line, at.column + start, at.line, at.column + end, at.text)

"""Parses the URIs of Artemis connectors, acceptors and broker connections."""

from __future__ import annotations

import re
from typing import Final
from urllib.parse import unquote

from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import Token
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names

#: URI schemes that do not name a host.
_NO_HOST: Final = ("vm:", "invm:", "udp:", "jgroups:")


def parameters(element: XmlElement) -> dict[str, Token]:
    """Return the ``param`` children of a connector or acceptor, which old files and broker properties have."""
    pairs = (child.attributes for child in element.all("param"))
    return {pair["key"].text: pair["value"] for pair in pairs if {"key", "value"} <= pair.keys()}


def options(element: XmlElement) -> dict[str, str]:
    """Return the options of an acceptor, from its URI and its ``param`` children."""
    query = element.text.text.partition("?")[2] if element.text else ""
    pairs = (option.strip().partition("=") for option in re.split("[;&]", query))
    written = {key: unquote(value) for key, _, value in pairs}
    return written | {key: value.text for key, value in parameters(element).items()}


def transport_uri(element: XmlElement) -> Token:
    """Return the URI of a connector or acceptor, with its ``host`` and ``port`` parameters applied."""
    params = parameters(element)
    host, port = params.get("host"), params.get("port")
    changed = host or port
    if changed is None:
        return element.text or Token("vm://0", element.at)
    addresses = parse_uri(element.text) if element.text else []
    base = addresses[0] if addresses else read_address("localhost", element.at)
    return Token(f"{host.text if host else base.host}:{port.text if port else base.port or 61616}", changed.at)


def parse_uri(uri: Token) -> list[Address]:
    """Return the addresses in a URI such as ``tcp://a:1?x=y#b:2,c:3`` or ``(tcp://a:1,tcp://b:2)``, in order."""
    first, _, others = uri.text.strip().partition("#")
    first = first[1:].rpartition(")")[0] if first.startswith("(") else first.partition("?")[0]
    # A password in the query may contain `#` or a comma, so a further address needs a scheme, port or placeholder.
    head, *rest = [*first.split(","), *others.split(",")]
    parts = [head, *(part for part in rest if re.search(r"://|:\d", part) or unknown_names(part))]
    return [read_address(part, uri.at) for part in parts if not part.strip().startswith(_NO_HOST)]

"""Parses the AMQP URIs of upstreams and shovels."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final
from urllib.parse import unquote

from momlint.base.phrasing import phrase
from momlint.base.shell_words import shell_word
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import Token
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.rabbitmq.model import rabbit
from momlint.readers.products.refused_links import report_refused
from momlint.source.placeholders import unknown_names

_PORTS: Final = {"amqp": 5672, "amqps": 5671}
#: AMQP 1.0 names the virtual host in the query.
_VHOST_QUERY: Final = re.compile(r"[?&]hostname=vhost(?::|%3[Aa])([^&]+)")


def register_uris(broker: BrokerBuilder, uris: Sequence[Token]) -> Address | None:
    """Add the addresses of alternative URIs to `broker.peers`, and return the first.

    That is None if it is invalid or has an unknown path. An address without a host means the local broker.
    """
    addresses = [_address(broker, uri) for uri in uris]
    remote = [address for address in addresses if address is not None and address.host]
    if addresses[0] is not None:
        broker.peers += remote
        pairs = zip(uris, addresses, strict=True)
        rabbit(broker).remote_uris.update({uri: address for uri, address in pairs if address and address.host})
        if len(remote) > 1:
            rabbit(broker).alternatives.append(remote)
    return addresses[0]


def user_of(uris: Sequence[Token]) -> Token | None:
    """Return the user of alternative URIs, located at the first. It is a placeholder if the URIs do not decide it.

    Return None for a connection inside the node without a user, which has all rights.
    """
    names: set[str | None] = set()
    for uri in uris:
        login = re.search(r"://([^:@/]*)[^@]*@", uri.text)
        is_direct = re.search(r"://(?:$|[/?])", uri.text)
        if login:
            names.add(unquote(login[1]))
        else:
            names.add(None if is_direct else "guest")
    if len(names) > 1 or any("auth_mechanism=external" in uri.text.lower() for uri in uris):
        return Token("${user}", uris[0].at)
    name = names.pop()
    return Token(name, uris[0].at) if name else None


def query_of(uri: Token) -> dict[str, str]:
    """Return the decoded parameters of a URI."""
    pairs = (parameter.partition("=") for parameter in uri.text.partition("?")[2].split("&"))
    return {name: unquote(value) for name, _, value in pairs}


def check_vhost_path(broker: BrokerBuilder, address: Address) -> None:
    """Report an AMQP 0-9-1 URI with a stray slash. A path of one slash names the empty virtual host, not ``/``."""
    if address.host and not address.path and address.text.endswith("/"):
        message = phrase("empty-virtual-host", address=address.text)
        report_refused(broker, address.at, message, "add the virtual host after the slash; write `%2f` for `/`")
    elif address.text.count("/") > 3 and not address.unknown:
        message = phrase("unescaped-slash")
        broker.report("MOM813", address.at, message, "write each slash in its name as `%2f`")


def _address(broker: BrokerBuilder, uri: Token) -> Address | None:
    """Return the address in an AMQP URI, with the scheme's port as the default.

    Return None if the URI is invalid, or if its unknown part leaves no usable address.
    """
    address = read_address(uri.text, uri.at)
    query = _VHOST_QUERY.search(uri.text)
    if query is not None:
        address = address._replace(path=unquote(query[1]))
    scheme, separator, _ = uri.text.partition("://")
    # The path is checked in its decoded form, because percent escapes can look like a placeholder.
    origin = "/".join(address.text.split("/")[:3]) if separator else uri.text
    if _report_cause(broker, uri) or broker.is_unknown(f"{origin} {address.path}", uri.at, "URI"):
        return address if address.unknown and address.host else None
    port = _PORTS.get(scheme.lower())
    if not separator or port is None:
        if uri.text.strip() or not rabbit(broker).definitions.partial:
            message = phrase("not-amqp-uri")
            broker.report("MOM813", uri.at, message, 'write `"uri": "amqp://<host>:5672"`')
        return None
    return address._replace(port=(address.port or port) if address.host else None)


def _report_cause(broker: BrokerBuilder, uri: Token) -> bool:
    """Report why a URI is unknown, if the packaging gives a reason. Return whether it does."""
    if cause := rabbit(broker).causes.get(uri.text):
        help_ = f"pass the URI with `--var {shell_word(unknown_names(uri.text)[0])}=VALUE`"
        broker.incomplete(uri.at, phrase("uri-unknown", cause=cause), help_)
    return bool(cause)


def certificate_path(uri: Token) -> str | None:
    """Return the file of the certificate with which a URI logs in, or None if it logs in otherwise."""
    mechanisms = re.findall(r"[?&]auth_mechanism=([^&]*)", uri.text.lower())
    return query_of(uri).get("certfile") if mechanisms == ["external"] else None

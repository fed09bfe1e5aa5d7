"""Identifies the multicast group in a discovery URI."""

from __future__ import annotations

import re

from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import Token
from momlint.readers.products.activemq.uris import scheme_of
from momlint.source.template_variables import unknown_names

_DEFAULT_HOST, _DEFAULT_PORT = "239.255.2.3", 6155


def group_of(uri: Token) -> Address | None:
    """Return an address whose host identifies the group. Return None for another scheme or an unknown group."""
    if scheme_of(uri.text.strip()) != "multicast" or unknown_names(uri.text):
        return None
    address = read_address(uri.text, uri.at)
    name = re.search(r"[?&]group=([^&\s]*)", uri.text)
    host = _DEFAULT_HOST if address.host == "default" else address.host
    return address._replace(host=f"{host}:{address.port or _DEFAULT_PORT}/{name[1] if name else 'default'}")

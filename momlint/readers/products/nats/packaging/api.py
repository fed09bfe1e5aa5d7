"""Describes the calls that create, change and remove JetStream streams.

JetStream has no HTTP API, so a request gets a made-up path: the client's login, the domain that it selects, and the
stream's name. The body is the stream's JSON configuration. A login is a user name, or a text for other credentials.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from urllib.parse import unquote

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import TOP
from momlint.readers.formats.allow_lists import AllowList, not_read, resource_lists
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.kubernetes.model.mappings import build
from momlint.readers.formats.setups import Api, Setup
from momlint.source.values import Invalid, Scalar, Table, Value


class _StreamApi(Api):
    product = "nats"
    port = 4222
    has_shared_replicas = True
    describes_broker = False

    def routes(self, request: ApiRequest) -> bool:
        return isinstance(request.body, Table) and any(map(request.body.get, ("mirror", "sources", "republish")))

    may_link = defines_links = is_remote_end = routes


API = _StreamApi()


def split_urls(urls: str) -> list[str]:
    """Split a list of URLs at the commas that are no part of a password."""
    return [url.strip() for url in re.split(r",(?![^,/@]*@)", urls)]


def address_of(url: str) -> Address:
    """Return the address in a URL, which may lack its scheme."""
    return read_address(url if "://" in url else f"nats://{url}", TOP)


def setup_for(at: Scalar, urls: str, login: str) -> tuple[Setup, Scalar]:
    """Return an empty set-up for the first of the comma-separated `urls`, and the login. A URL may hold the login."""
    url = split_urls(urls)[0]
    address = address_of(url)
    user = unquote(url.rpartition("://")[2].rpartition("@")[0].partition(":")[0])
    return Setup(API, at, host=address.host, port=address.port), at.with_value(user or login)


def body_of(at: Scalar, **entries: Value) -> Table:
    """Build a JSON object from the entries that have a value."""
    present = {key: value for key, value in entries.items() if (value.value if isinstance(value, Scalar) else value)}
    return build(at, **present)


def tables_of(table: Table, key: str) -> list[Table]:
    """Return the objects in a list. Raise `Invalid` for any other item, such as an unknown value."""
    items = table.entries(key)
    if not all(isinstance(item, Table) for item in items):
        raise Invalid(table.at[key], phrase("must-be-mapping", key=key))
    return [item for item in items if isinstance(item, Table)]


def allowed(section: str) -> AllowList:
    """Return the keys that momlint understands in one kind of resource, from ``resources.toml``."""
    return resource_lists(__package__)[section]


def unlisted(table: Table, section: str) -> Iterator[Problem]:
    """Report the keys that a section does not accept, unless they are empty or false."""
    for key in allowed(section).gaps(table):
        value = table[key]
        if value and not (isinstance(value, Scalar) and value.value in ("", "false")):
            yield not_read(table.at[key], key)

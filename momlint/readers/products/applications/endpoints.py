"""Recognises the settings that hold the address of a broker."""

from __future__ import annotations

import re
from typing import Final, NamedTuple
from urllib.parse import unquote

from momlint.base.hosts import ANY_HOST
from momlint.model.facts.clients import ClientProtocol
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import TOP
from momlint.readers.products.applications.settings import ClientSetting
from momlint.readers.products.applications.table import Scheme, key_table
from momlint.source.template_variables import PLACEHOLDER

_URL: Final = re.compile(r"(?s)([A-Za-z][\w+]*)://(.*)")
#: A password may contain a comma, so only one before a scheme separates URLs.
_NEXT_URL: Final = re.compile(r"""["']?[,; ] ?["']?(?=[A-Za-z][\w+]*://)""")
#: A host with an optional port, such as ``rabbit``, ``rabbit:5672`` or ``[::1]:5672``.
_HOST_AND_PORT: Final = re.compile(r"(?:[A-Za-z_0-9][\w.-]*|\[[0-9A-Fa-f:]+\])(?::[0-9]{1,5})?")
#: Kafka's clients ignore the scheme of a bootstrap server.
_ANY_SCHEME: Final = re.compile(r"\b\w+://(?=[^,/]+:[0-9]+(?:,|$))")
#: ActiveMQ's ``failover:(tcp://a,tcp://b)?options``, or the same list of Artemis without the prefix.
_FAILOVER: Final = re.compile(r"(?:failover:(?://)?)?\((.*)\)(?:\?.*)?|failover:(?://)?(.*)")
_NO_HOST: Final = re.compile(r"true|false|yes|no|on|off|none|null|[0-9]+")


class ServerAddress(NamedTuple):
    """One address of an `AddressSetting`.

    Its location is not set. `user` and `password` are None if the URL has none.
    """

    address: Address
    scheme: Scheme
    is_url: bool = False
    user: str | None = None
    password: str | None = None
    #: Whether a query may change the login or TLS.
    has_options: bool = False


class AddressSetting(NamedTuple):
    """A setting with the alternative addresses of one broker. `servers` is empty if its value is unknown."""

    setting: ClientSetting
    protocol: ClientProtocol
    servers: tuple[ServerAddress, ...]


def endpoint_of(setting: ClientSetting) -> AddressSetting | None:
    """Return the addresses in a setting, or None if it is not an address."""
    table, key, text = key_table(), setting.key, setting.text
    is_other_service = key.protocol is not None and not table.words["other_services"].isdisjoint(key.details)
    if key.role != "bootstrap" and (is_other_service or not table.words["links"].isdisjoint(key.details)):
        return None
    protocol = key.protocol if key.role in ("bootstrap", "host", "address") else None
    if protocol is None and "://" not in text:
        if not text.partition(":")[0].partition(".")[0].endswith(table.kafka_services):
            return None
        protocol = "kafka"
    servers = read_servers(text, protocol)
    if servers is None and key.role == "bootstrap":
        servers = read_servers(_ANY_SCHEME.sub("", text), protocol)
    if servers is None:
        return None
    if key.role not in ("bootstrap", "host") and not all(server.is_url or server.address.port for server in servers):
        return None
    if servers:
        return AddressSetting(setting, servers[0].scheme.protocol, servers)
    scheme = table.schemes.get(text.partition("://")[0].lower())
    protocol = scheme.protocol if scheme else protocol
    return None if protocol is None else AddressSetting(setting, protocol, ())


def read_servers(text: str, protocol: ClientProtocol | None) -> tuple[ServerAddress, ...] | None:
    """Parse a list of addresses. Return None if it is something else, and no servers if a host or port is unknown.

    Without a `protocol`, each address must be a URL whose scheme shows one.
    """
    table = key_table()
    if text.startswith("[") and text.endswith("]") and not text.startswith(("[[", "[:")):
        text = text[1:-1].strip("\"' ")
    if protocol == "jms" and (failover := _FAILOVER.fullmatch(text)):
        text = failover[1] or failover[2] or ""
    servers: list[ServerAddress] = []
    for item in _NEXT_URL.split(text):
        url = _URL.fullmatch(item)
        if url is None:
            parsed = None if protocol is None else _servers(item, Scheme(protocol), "")
        else:
            name = url[1].lower()
            # A prefix may select a driver, as in `monolith+nats://`.
            scheme = table.schemes.get(name.rpartition("+")[2])
            if scheme is None and protocol:
                scheme = table.transports.get((protocol, name))
            parsed = None if scheme is None else _servers(url[2], scheme, url[1])
        if not parsed:
            return parsed
        servers += parsed
    return tuple(servers) if len({server.scheme.protocol for server in servers}) == 1 else None


def logins_in(text: str) -> list[str]:
    """Return the user information of each URL in a list, as it is written."""
    urls = filter(None, map(_URL.search, _NEXT_URL.split(text))) if "@" in text else ()
    return [url[2].rpartition("@")[0] for url in urls]


def _servers(text: str, scheme: Scheme, scheme_name: str) -> tuple[ServerAddress, ...] | None:
    """Parse ``user:password@host:port,host:port/path?query``. Only the hosts are required."""
    login, _, rest = text.rpartition("@")
    hosts, slash, path = rest.partition("?")[0].partition("/")
    if PLACEHOLDER.search(hosts):
        return ()
    user, has_password, password = login.partition(":")
    prefix = f"{scheme_name}://" if scheme_name else ""
    servers = []
    for written in filter(None, (host.strip("\"' ") for host in hosts.split(","))):
        if not _HOST_AND_PORT.fullmatch(written):
            return None
        address = read_address(prefix + written + slash + path, TOP)
        if address.host in ANY_HOST or _NO_HOST.fullmatch(address.host):
            return None
        server = ServerAddress(address, scheme, bool(scheme_name), has_options="?" in rest)
        if login:
            server = server._replace(user=unquote(user), password=unquote(password) if has_password else None)
        servers.append(server)
    return tuple(servers) or None

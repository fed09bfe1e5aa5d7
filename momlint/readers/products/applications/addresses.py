"""Recognises the settings that hold the address of a broker, and finds the addresses that a client cannot parse.

A client with such a faulty address stays in the deployment, with an unknown address.
"""

from __future__ import annotations

import re
from functools import lru_cache
from typing import Final, NamedTuple
from urllib.parse import unquote

from momlint.base.hosts import ANY_HOST
from momlint.base.phrasing import phrase
from momlint.model.facts.clients import ClientProtocol
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import TOP
from momlint.readers.products.applications.keys import BoundKey, Scheme, key_table
from momlint.readers.products.applications.settings import (
    UNKNOWN,
    Binding,
    ClientSetting,
    ContainerSettings,
    RefusedSetting,
)
from momlint.source.placeholders import PLACEHOLDER

_SCHEME: Final = re.compile(r"((?:amqp|mqtt)s?|nats)(?::/|//)")
_DAMAGED_SCHEME: Final = re.compile(r"(?:(?:amqp|mqtt)s?|nats)(?::/[^/]|//)")
#: Slips that no usual notation has: a comment, a doubled colon, a letter in a port, a reference without its ``$``,
#: and a port of more than five digits.
_DAMAGED: Final = re.compile(
    r"\s(?:#|//)|^[^\[]*[g-z]\w*::\d+(?:/|$)|^[^\[?]*:\d+[A-Za-z]\w*(?:/|$)|^\{\w+:|^[^\[?]*\w:\d{6,}(?:[,/]|$)"
)
#: Something else replaces or evaluates such a value first.
_UNFINISHED: Final = re.compile(r"\$\w|\$[({].*[)}]|[%<@]|[{#]\{|\{\w+\}|^[A-Z_]+$|__|^ENC\(|^vault:")
_CLEANS_VALUE: Final = "the application cleans the value first"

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


def with_checked_values(collected: ContainerSettings) -> ContainerSettings:
    """Mark the keys that a framework binds, and refuse each malformed value."""
    settings, refused = [], [*collected.refused]
    for stated in collected.settings:
        bound, binding = bound_key(stated.key.flat) if stated.key.protocol else (None, Binding.UNKNOWN)
        if bound is not None and stated.text in bound.yielding_values:
            bound, binding = None, Binding.UNKNOWN
        is_in_effect = bound is not None and stated.binding in (Binding.UNKNOWN, Binding.DECLARED)
        setting = stated._replace(binding=binding) if is_in_effect else stated
        if refusal := _refusal(setting, bound if is_in_effect else None):
            if binding is Binding.BOUND and (specific := _specific_name(collected, setting)):
                refusal = refusal._replace(doubt=refusal.doubt or f"it needs only `{specific}`")
            elif binding is Binding.SPECIFIC:
                refusal = refusal._replace(doubt=refusal.doubt or "it has no such client")
            refused.append(refusal)
            setting = _as_unknown(setting)
        elif setting.key.role == "bootstrap" and ":" in setting.text and not endpoint_of(setting):
            setting = _as_unknown(setting)  # The application may have a notation of its own.
        settings.append(setting)
    return ContainerSettings(settings, collected.files, refused)


@lru_cache(maxsize=1024)
def bound_key(flat: str) -> tuple[BoundKey | None, Binding]:
    """Return the entry of a key without separators, if a framework binds it."""
    for bound in key_table().bound_keys:
        if match := re.fullmatch(bound.keys, flat):
            return bound, Binding.SPECIFIC if match.groupdict().get("specific") else Binding.BOUND
    return None, Binding.UNKNOWN


def _specific_name(collected: ContainerSettings, general: ClientSetting) -> str:
    related = (setting for setting in collected.settings if setting.key.protocol == general.key.protocol)
    return next((setting.name for setting in related if bound_key(setting.key.flat)[1] is Binding.SPECIFIC), "")


def _refusal(setting: ClientSetting, bound: BoundKey | None) -> RefusedSetting | None:
    text, protocol = setting.text, setting.key.protocol
    if bound is not None:
        is_malformed, expected, doubt = not re.fullmatch(bound.pattern, text), bound.expected, setting.doubt
    else:
        protocol = _protocol_of_damaged(setting)
        is_malformed, expected, doubt = protocol is not None, "an address", _CLEANS_VALUE
    if not is_malformed or setting.known is None or _UNFINISHED.search(text.rpartition("@")[2] or text):
        return None
    why = phrase("client-value-malformed", name=setting.name, expected=expected)
    return RefusedSetting(setting.value, why, f"write {expected}, and nothing else", doubt, protocol)


def _protocol_of_damaged(setting: ClientSetting) -> ClientProtocol | None:
    """Return the protocol of a value that is meant as an address, but has a slip."""
    if not (setting.key.protocol or _SCHEME.match(setting.text)) or endpoint_of(setting):
        return None
    if not (_DAMAGED.search(setting.text.rpartition("@")[2]) or _DAMAGED_SCHEME.match(setting.text)):
        return None
    endpoint = endpoint_of(_as_unknown(setting))
    return endpoint.protocol if endpoint else None


def _as_unknown(setting: ClientSetting) -> ClientSetting:
    """Keep only the scheme of a value, which may be all that shows its protocol."""
    scheme = _SCHEME.match(setting.text)
    return setting._replace(value=setting.value._replace(value=f"{scheme[1]}://{UNKNOWN}" if scheme else UNKNOWN))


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

"""Recognises an address by its value, if neither its key nor its scheme names a protocol.

``JOBS_HOST=postbox`` with ``JOBS_PORT=5672`` is an address if a broker has that name and listener. A wrong edit changes
only the host or the port, so either is enough, unless the other one belongs to another service.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator, Sequence
from typing import Final, NamedTuple

from momlint.base.hosts import is_internal, is_loopback, server_name
from momlint.base.spelling import closest
from momlint.model.facts.clients import ClientProtocol, NearbyBroker
from momlint.readers.products.applications.addresses import AddressSetting, read_servers
from momlint.readers.products.applications.companions import Companions
from momlint.readers.products.applications.keys import key_table, words_of
from momlint.readers.products.applications.settings import COMMAND, ClientSetting

_PORT: Final = re.compile(r":[0-9]{2,5}\b")
#: These end the key of a host. ``BROKER=rabbitmq`` may instead select a driver.
_HOST_ENDINGS: Final = (
    "host",
    "hosts",
    "hostname",
    "hostnames",
    "server",
    "servers",
    "address",
    "addr",
    "busconnection",
)
_OTHER_SERVICE: Final = "this address is not meant for the broker"


class _Candidate(NamedTuple):
    """The first host and port of a setting. `is_host_key` is true for a key such as ``JOBS_HOST``."""

    host: str
    port: int | None
    is_host_key: bool


def unmarked_endpoints(
    settings: Sequence[ClientSetting], protocol: ClientProtocol, brokers: Sequence[NearbyBroker], hosts: Collection[str]
) -> Iterator[AddressSetting]:
    """Yield the addresses that are meant for one of the brokers. `hosts` are the names of the project's services."""
    candidates = [setting for setting in settings if _may_be_address(setting, protocol)]
    if not candidates:
        return
    companions = Companions(settings)
    for setting in candidates:
        servers = read_servers(setting.text, protocol)
        if not servers or servers[0].scheme.protocol != protocol:
            continue
        endpoint = AddressSetting(_scoped(setting), protocol, servers)
        is_host_key = setting.key.flat.endswith(_HOST_ENDINGS)
        addresses = [target.address for target in companions.dialling(endpoint).targets]
        found = [_Candidate(address.host, address.port, is_host_key) for address in addresses]
        doubts = [_doubt(candidate, protocol, brokers, hosts) for candidate in found]
        # A list that also has other services, such as `db:5432,bus:9092`, is no list of brokers.
        if None not in doubts:
            doubt = setting.doubt or min(doubt or "" for doubt in doubts)
            yield endpoint._replace(setting=endpoint.setting._replace(doubt=doubt))


def _may_be_address(setting: ClientSetting, protocol: ClientProtocol) -> bool:
    key, words = setting.key, key_table().words
    if key.role not in ("", "host", "address") or key.protocol not in (None, protocol):
        return False
    if not (key.role or key.flat.endswith(_HOST_ENDINGS) or _PORT.search(setting.text)):
        return False
    if key.flat == "hostname" and not setting.document:
        return False  # It is the container's own name.
    others = words["other_services"] if key.protocol else words["other_services"] - words["client_names"]
    unrelated = (others, words["links"], words["no_clients"], words["own_addresses"])
    return all(listed.isdisjoint(key.words) for listed in unrelated)


def _scoped(setting: ClientSetting) -> ClientSetting:
    """Keep ``APP_BROKER`` apart from ``APP_PORT`` and ``APP_USER``. In a file, a section holds such keys together."""
    key = setting.key
    if key.flat.endswith(("broker", "brokers")) and setting.document in ("", COMMAND):
        return setting._replace(key=key._replace(scope=key.words))
    return setting


def _doubt(
    candidate: _Candidate, protocol: ClientProtocol, brokers: Sequence[NearbyBroker], hosts: Collection[str]
) -> str | None:
    """Return None if an address is not meant for a broker, and otherwise the doubt about that, which may be empty."""
    name = server_name(candidate.host)
    if named := [broker for broker in brokers if name in broker.hosts]:
        return "" if any(_is_for_clients(candidate, protocol, broker) for broker in named) else None
    if name in hosts or not is_internal(candidate.host):
        return None
    table, words = key_table(), words_of(name)
    if not table.words["other_services"].isdisjoint(words):
        return None
    serving = [broker for broker in brokers if protocol in broker.protocols]
    names_product = any(table.markers.get(word) == protocol for word in words)
    is_similar = closest(name, [host for broker in serving for host in broker.hosts]) is not None
    if candidate.port is None:
        if not (candidate.is_host_key and (names_product or is_similar)):
            return None
        return "" if names_product else _doubt_without_port(name, serving)
    if not any((candidate.port, protocol) in broker.ports for broker in serving):
        return None
    if names_product or is_similar or table.ports.get(candidate.port) == protocol:
        # A program may itself listen on a port such as 9092.
        return _OTHER_SERVICE if is_loopback(candidate.host) and protocol == "kafka" else ""
    return _OTHER_SERVICE


def _doubt_without_port(name: str, brokers: Sequence[NearbyBroker]) -> str | None:
    """Accept a name that extends or shortens that of a broker. A common prefix, as in ``shop-db``, is not enough."""
    is_renamed = any(host.startswith(name) or name.startswith(host) for broker in brokers for host in broker.hosts)
    return _OTHER_SERVICE if is_renamed else None


def _is_for_clients(candidate: _Candidate, protocol: ClientProtocol, broker: NearbyBroker) -> bool:
    """Return whether an address with a broker's host is meant for its listener of a protocol."""
    port, table = candidate.port, key_table()
    if port is None:
        return candidate.is_host_key and broker.is_alone and protocol == broker.protocols[0]
    if served := dict(broker.ports).get(port) or table.ports.get(port):
        return served == protocol
    is_other_port = port in broker.other_ports or port in table.other_ports
    return broker.is_alone and not is_other_port and protocol == broker.protocols[0]

"""Reads a ``networkConnector`` element, and checks how it reconnects.

A connector whose ``failover:`` list reconnects by itself is reported (MOM811). The connector does not notice the new
connection, so it never builds its bridge again. That also happens after a restart of the only remote broker.
``masterslave:`` always leaves the reconnection to the connector. Confirmed on ActiveMQ 5.17.2.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings import Severity
from momlint.model.network.addresses import Address, read_address
from momlint.model.network.locations import At, Token
from momlint.readers.products.activemq.config import ActiveMqConfig, attribute
from momlint.readers.products.activemq.destination_lists import read_lists
from momlint.readers.products.activemq.model import NetworkConnector
from momlint.readers.products.activemq.security import read_credentials
from momlint.readers.products.activemq.settings import check_connector
from momlint.readers.products.activemq.uris import group_of, scheme_of, split_uri
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names

DECLARE_PEERS: Final = "list the brokers in a `static:(…)` URI, or declare their `links` in a topology file"
#: URI schemes that discover brokers at run time.
_DISCOVERIES: Final = ("multicast", "zeroconf", "discovery", "rendezvous", "http", "https", "ldap", "peer", "fanout")
_TTLS: Final = ("messageTTL", "consumerTTL")

_UNLIMITED: Final = "-1"


def read_connector(config: ActiveMqConfig, element: XmlElement, node: str) -> NetworkConnector | None:
    """Return the connector of the broker with this key, or None if it cannot forward anything."""
    if "discoveryAgent" in element.attributes or element.child("discoveryAgent"):
        config.incomplete(element.at, phrase("discovery-agent"), DECLARE_PEERS)
        return None
    check_connector(config, element)
    uri = config.uri_of(element, "network connector", "static:(tcp://host:61616)")
    if uri is None:
        return None
    group = group_of(uri)
    parts = [] if group else split_uri(uri, "static", "simple") or [uri]
    candidates = (_remote(config, part, uri) for part in parts)
    remotes = [addresses for addresses in candidates if addresses]
    duplex = config.flag(element, "duplex", default=False)
    message_ttl, consumer_ttl = _ttls(config, element)
    static_only = config.flag(element, "staticBridge", default=False, unknown=True) or consumer_ttl == 0
    if not config.flag(element, "autoStart", default=True, unknown=False):
        return None
    lists = read_lists(config, element, static_only=static_only)
    attributes = element.attributes
    if message_ttl == 0:
        config.broker.report(
            "MOM805",
            (attributes.get("networkTTL") or attributes["messageTTL"]).at,
            phrase("zero-ttl"),
            "set the TTL to 1, the default, to forward messages that are published at this broker",
            label="nothing passes",
        )
        return None
    name = attributes.get("name", Token("", element.at))
    conduit = config.flag(element, "conduitSubscriptions", default=True)
    has_virtual_demand = config.flag(element, "useVirtualDestSubs", default=False)
    login = read_credentials(config, element, "userName", "password")
    remote_login = login
    if "remoteUserName" in attributes or element.child("remoteUserName") is not None:
        remote_login = read_credentials(config, element, "remoteUserName", "remotePassword")
    return NetworkConnector(
        node,
        element.at,
        name=Token(name.text or "NC", name.at),
        remotes=remotes,
        lists=lists,
        duplex=duplex,
        message_ttl=message_ttl,
        consumer_ttl=consumer_ttl,
        defaults=frozenset(key for key in _TTLS if attributes.keys().isdisjoint((key, "networkTTL"))),
        suppresses_duplicates=config.flag(element, "suppressDuplicateTopicSubscriptions", default=True),
        no_conduit=None if conduit else attributes["conduitSubscriptions"].at,
        group=group,
        shuffled=frozenset(at for part in parts for at in _shuffled(part)),
        returns=tuple(pair for part in parts for pair in _returns(part)),
        reconnects=frozenset(filter(None, (reconnects_of(part, uri) for part in parts))),
        user=attribute(element, "userName"),
        remote_user=attribute(element, "remoteUserName", attribute(element, "userName")),
        login=login,
        remote_login=remote_login,
        virtual_demand=attributes["useVirtualDestSubs"].at if has_virtual_demand else None,
    )


def _ttls(config: ActiveMqConfig, element: XmlElement) -> list[int | None]:
    """Return the message and consumer TTLs. Spring applies attributes alphabetically, so `networkTTL` wins."""
    written = element.attributes.get("networkTTL")
    both = config.whole("networkTTL", written, 1)
    ttls = {key: config.whole(key, element.attributes.get(key), both) for key in _TTLS}
    for key, ttl in ttls.items():
        if written is not None and ttl != both and not unknown_names(written.text + element.attributes[key].text):
            config.broker.report(
                "MOM805",
                element.attributes[key].at,
                phrase("ttl-overridden", key=key, ttl=both),
                "set either `networkTTL`, or `messageTTL` and `consumerTTL`",
                label="overridden",
            )
    effective = [*ttls.values()] if written is None else [both, both]
    return [None if ttl < 0 else ttl for ttl in effective]


def _shuffled(part: Token) -> Iterator[At]:
    """Yield the locations of the addresses in a ``failover:`` list, unless an option may fix their order."""
    options = part.text.rpartition(")")[2]
    is_ordered = re.search("randomize=(?!true)|priorityBackup=(?!false)", options) or unknown_names(options)
    if scheme_of(part.text) == "failover" and not is_ordered:
        yield from (address.at for address in split_uri(part, "failover"))


def _returns(part: Token) -> Iterator[tuple[At, bool]]:
    """Yield the first address of a list, and whether a connection goes back to it. That needs ``priorityBackup``."""
    options = part.text.rpartition(")")[2]
    if unknown_names(options) or "priorityURIs=" in options:
        return
    for address in split_uri(part, "masterslave", "failover")[:1]:
        yield address.at, "priorityBackup=true" in options


def _remote(config: ActiveMqConfig, part: Token, uri: Token) -> list[Address]:
    """Return the failover addresses of one remote broker in `uri`. The list is empty if they are unknown."""
    scheme = scheme_of(part.text)
    # Inside a list, `http:` is a transport.
    discoveries = [scheme_name for scheme_name in _DISCOVERIES if not scheme_name.startswith("http")]
    if scheme in (_DISCOVERIES if part == uri else discoveries):
        config.incomplete(part.at, phrase("discovery-scheme", scheme=scheme), DECLARE_PEERS)
        return []
    addresses = [
        read_address(inner.text, inner.at)
        for member in split_uri(part, "masterslave", "failover")
        for inner in split_uri(member, "failover", "static")
    ]
    unknown = [address for address in addresses if address.unknown]
    for address in unknown:
        config.broker.is_unknown(address.text, address.at, "network connector address")
    if unknown and addresses[0].unknown:
        return []
    hidden = [address for address in addresses if scheme_of(address.text) in ("vm", *discoveries)]
    for address in hidden:
        config.incomplete(address.at, phrase("unresolved-scheme", scheme=scheme_of(address.text)))
    addresses = [address for address in addresses if address.host and address not in unknown and address not in hidden]
    if not (addresses or hidden or config.partial):
        config.broker.report(
            "MOM813",
            part.at,
            phrase("connector-without-host", address=read_address(part.text, part.at).text[:80]),
            'write `uri="static:(tcp://host:61616)"`',
            label="no address",
        )
    return addresses


def reconnects_of(part: Token, uri: Token) -> str | None:
    """Return the ``maxReconnectAttempts`` of a ``failover:`` list in `uri`, unless it is 0 or unknown."""
    if scheme_of(part.text) != "failover":
        return None
    # The outer URI passes on only the options that start with `discovered.`.
    for prefix, written in (("discovered.", uri), ("", part)):
        for option in written.text.rpartition(")")[2].rpartition("?")[2].split("&"):
            key, _, value = option.strip().partition("=")
            if unknown_names(key):
                return None
            if key == f"{prefix}maxReconnectAttempts":
                return None if value == "0" or unknown_names(value) else value
    return _UNLIMITED


def check_reconnects(broker: BrokerBuilder, connector: NetworkConnector, *, has_failures: bool) -> None:
    """Report the connector. `has_failures` is true if a topology file declares failures.

    A limited number of attempts is only a warning, because the connector recovers from an outage that outlasts them.
    """
    if connector.reconnects:
        broker.report(
            "MOM811",
            connector.at,
            phrase("bridge-not-rebuilt"),
            "write `failover:(…)?maxReconnectAttempts=0`, so that the connector itself reconnects",
            label="stops after a lost connection",
            severity=Severity.ERROR if has_failures and _UNLIMITED in connector.reconnects else None,
        )

"""Reads the protocols and TLS settings of acceptors, and the connections that links open through connectors."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import Final

from momlint.base.hosts import ANY_HOST, is_loopback
from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.model.network.addresses import Address
from momlint.model.network.hop_facts import Connection, Feature, FeatureNeed, Mismatch, Prerequisite, RefusalWording
from momlint.model.network.locations import At, Token
from momlint.model.network.model import Listener
from momlint.model.network.users import UNKNOWN_CREDENTIALS, Credentials
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.image import IMAGE, is_stock
from momlint.readers.products.artemis.uris import options, parameters, parse_uri, transport_uri
from momlint.readers.products.container_files import file_prerequisite, has_path
from momlint.readers.products.java_security import is_fixed, may_set_property
from momlint.readers.products.xml_syntax import XmlElement

_SERVICES: Final = {
    "AMQP": "amqp10",
    "CORE": "core",
    "HORNETQ": "hornetq",
    "MQTT": "mqtt",
    "OPENWIRE": "openwire",
    "STOMP": "stomp",
}
_STORES: Final = ("keyStorePath", "trustStorePath")
#: The options with which a connector reaches its broker indirectly, or an acceptor gets TLS from elsewhere.
_INDIRECT: Final = ("socksEnabled", "httpEnabled", "httpUpgradeEnabled", "useServlet", "sslContext")
_HAS_STORES: Final = FeatureNeed(
    "its key stores",
    Condition.CONNECT,
    RefusalWording(
        phrase("acceptor-store-missing"), "mount the acceptor's key store and trust store, or correct their paths"
    ),
)
_WORDING: Final = {
    Mismatch.TLS_EXPECTED: RefusalWording(phrase("tls-expected"), "add `sslEnabled=true` to the connector's URI"),
    Mismatch.CERTIFICATE_REQUIRED: RefusalWording(
        phrase("client-certificate-required"), "add a `keyStorePath` to the connector's URI"
    ),
}


def with_transport(config: ArtemisConfig, acceptor: XmlElement, listener: Listener) -> Listener:
    """Add the interface, the protocols and the TLS settings of an acceptor to its listener."""
    if not config.shows_transports:
        return listener
    url_options, host = options(acceptor), listener.bind or ""
    if host not in ANY_HOST and is_loopback(host):
        if not is_fixed(config.broker, transport_uri(acceptor)):
            return listener
        listener = listener._replace(loopback=listener.at)
    elif host not in ANY_HOST and config.container and host != config.container.service.value.lower():
        # The broker does not start if it cannot bind an acceptor.
        config.broker.prerequisites.append(
            Prerequisite(acceptor.at, "the acceptor's host is the container's own", None)
        )
    if not _has_plain_options(config, acceptor):
        return listener
    names = (
        [name.strip() for name in url_options["protocols"].split(",")] if "protocols" in url_options else [*_SERVICES]
    )
    if config.is_loaded_as_written:  # The broker skips a protocol that it does not have.
        names = [name for name in names if name in _SERVICES] or names
    is_known = _SERVICES.keys() >= {*names} and "protocol" not in url_options
    uses_tls = _is_on(url_options, "sslEnabled")
    container = config.container
    is_missing = False
    if container and is_stock(container):
        is_missing = any(has_path(container, path, IMAGE) is False for path in _stores(url_options).values())
    return listener._replace(
        services=frozenset(_SERVICES[name] for name in names if is_known),
        uses_tls=uses_tls,
        requires_certificate=uses_tls and _is_on(url_options, "needClientAuth"),
        features={_HAS_STORES.name: Feature(is_offered=False, at=listener.at)} if is_missing else {},
    )


def add_core_connections(
    config: ArtemisConfig, element: XmlElement, login: Credentials = UNKNOWN_CREDENTIALS, links: Iterable[At] = ()
) -> None:
    """Record a connection for each static connector of a bridge, an upstream, a downstream or a cluster connection.

    `links` locates the element's routes. They need a connector's files only if they have no other connector.
    """
    static = element.child("static-connectors")
    names = [ref.text for ref in static.all("connector-ref") if ref.text] if static else []
    for name in names:
        if (connector := config.connector_elements.get(name.text)) is not None:
            addresses = [address._replace(at=name.at) for address in parse_uri(transport_uri(connector))]
            _add(config, connector, addresses, service="core", login=login, links=links if len(names) == 1 else ())


def add_amqp_connections(config: ArtemisConfig, uri: Token, login: Credentials, links: Iterable[At]) -> None:
    """Record the connections of an ``amqp-connection`` whose routes are at `links`."""
    connector = XmlElement("connector", uri.at, {}, text=uri)
    if "keyStorePath" in options(connector):
        login = UNKNOWN_CREDENTIALS  # The connection prefers SASL EXTERNAL if the peer offers it.
    _add(config, connector, addresses=parse_uri(uri), service="amqp10", login=login, links=links)


def _add(
    config: ArtemisConfig,
    connector: XmlElement,
    addresses: Sequence[Address],
    service: str,
    login: Credentials,
    links: Iterable[At],
) -> None:
    """Record a connection to each address of a connector, and the key stores that its `links` need."""
    url_options = options(connector)
    # Each address of a list may have options of its own.
    is_known = config.shows_transports and len(addresses) == 1 and _has_plain_options(config, connector)
    uses_tls = _is_on(url_options, "sslEnabled") if is_known else None
    for address in addresses:
        if address.host and not address.unknown:
            connection = Connection(
                address.at,
                address,
                service if is_known else "",
                uses_tls,
                has_certificate=_has_certificate(config, url_options),
                logins=(login,),
                needs=(_HAS_STORES,) if uses_tls else (),
                wording=_WORDING,
            )
            config.broker.connections.append(connection)
    if uses_tls:
        config.broker.prerequisites += _store_prerequisites(config, url_options, transport_uri(connector).at, links)


def _has_plain_options(config: ArtemisConfig, element: XmlElement) -> bool:
    """Return whether the options that select a transport are known. The host or a password may be unknown."""
    if element.child("factory-class") or not options(element).keys().isdisjoint(_INDIRECT):
        return False
    values = [*filter(None, [element.text]), *parameters(element).values()]
    return all(is_fixed(config.broker, value) or _hides_no_option(config, value) for value in values)


def _hides_no_option(config: ArtemisConfig, value: Token) -> bool:
    """Return whether the placeholders of a one-line URI stand only for its host, its port or a password."""
    at = value.at
    written = config.broker.texts[at.text][1].line(at.line)[at.column : at.end_column]
    query = written.partition("?")[2].split(";")
    is_uri = at.line == at.end_line and written.startswith("tcp://") and ":" in written[6:].partition("?")[0]
    return is_uri and all("Password=" in option or not {"$", "{"} & {*option} for option in query)


def _is_on(url_options: Mapping[str, str], option: str) -> bool:
    return url_options.get(option, "").strip().lower() == "true"


def _stores(url_options: Mapping[str, str]) -> dict[str, str]:
    """Return the absolute paths of the stores that a TLS transport opens. Other names may be on the class path."""
    opened = _STORES if _is_on(url_options, "sslEnabled") else ()
    return {key: url_options[key].strip() for key in opened if url_options.get(key, "").startswith("/")}


def _may_set_stores(config: ArtemisConfig) -> bool:
    """Return whether system properties, which replace the stores of every connector, may be set."""
    container = config.container
    return container is None or not is_stock(container) or may_set_property(container, r"ssl\.(?:key|trust)Store")


def _has_certificate(config: ArtemisConfig, url_options: Mapping[str, str]) -> bool | None:
    if "keyStorePath" in url_options:
        return True
    return None if _may_set_stores(config) or any(key.startswith("keyStore") for key in url_options) else False


def _store_prerequisites(
    config: ArtemisConfig, url_options: Mapping[str, str], at: At, links: Iterable[At]
) -> Iterator[Prerequisite]:
    if config.container is not None and not _may_set_stores(config) and (needing := tuple(links)):
        for key, path in _stores(url_options).items():
            yield file_prerequisite(config.container, path, IMAGE, setting=key, at=at, links=needing)

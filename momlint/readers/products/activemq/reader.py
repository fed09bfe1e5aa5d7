"""Reads the brokers, listeners and network connectors of ActiveMQ Classic's ``activemq.xml``.

The file is a Spring context, so `load_context` first loads its imports and property files, and finds the beans that
momlint does not model.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.hosts import ANY_HOST
from momlint.base.phrasing import phrase
from momlint.model.network.addresses import read_address
from momlint.model.network.locations import TOP, Token
from momlint.model.network.model import ClientId, End, Node
from momlint.model.network.users import UserList
from momlint.readers.formats.containers import Container
from momlint.readers.products.activemq.config import ActiveMqConfig, attribute
from momlint.readers.products.activemq.connectors import DECLARE_PEERS, read_connector
from momlint.readers.products.activemq.forwards import read_forwards
from momlint.readers.products.activemq.image import has_own_store, has_remote_store, store_prerequisites
from momlint.readers.products.activemq.model import NetworkConnector
from momlint.readers.products.activemq.persistence import declared_queues, read_journal
from momlint.readers.products.activemq.security import read_authorisation, read_users
from momlint.readers.products.activemq.settings import check_names, unmodelled
from momlint.readers.products.activemq.topic_links import read_audits, topic_links
from momlint.readers.products.activemq.transports import has_certificate, read_listener
from momlint.readers.products.activemq.uris import group_of, scheme_of
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.properties_syntax import property_values
from momlint.readers.products.xml_syntax import XmlConfig, XmlElement
from momlint.source.files import File
from momlint.source.placeholders import unknown_names

#: The default `brokerName`.
UNNAMED: Final = "localhost"

#: The stock imports that set up the web console.
_CONSOLE: Final = re.compile(r"(?:^|[/:])(?:jetty|webconsole)[\w-]*\.xml$")
_SECTIONS: Final = frozenset(
    (
        *("beans", "broker", "networkConnectors", "networkConnector", "transportConnectors", "destinationInterceptors"),
        *("excludedDestinations", "staticallyIncludedDestinations", "dynamicallyIncludedDestinations"),
    )
)
#: Elements that connect to other systems.
_UNMODELLED: Final = {
    "camelContext": "Camel routes",
    "camelRoutesBrokerPlugin": "Camel routes",
    "jmsQueueConnector": "JMS bridges",
    "jmsTopicConnector": "JMS bridges",
    "proxyConnector": "proxy connectors",
}
_FORWARDING_CLASS: Final = re.compile(r"org\.apache\.activemq\.network\.|CamelContext|CamelRoutesBrokerPlugin")


def read(file: File, context: ReaderContext, container: Container | None = None) -> BrokerBuilder:
    """Read an ``activemq.xml`` and its imports. Bad content becomes a problem, never an exception."""
    broker = BrokerBuilder("activemq", [], id=context.id)
    config = ActiveMqConfig(broker, context, container)
    root = load_context(config, file)
    broker_elements = [child for child in root.all("broker") if child.closed or child.children]
    broker.fragment = not broker_elements and not config.partial
    for stray in root.all("broker", "networkConnector"):
        if stray.name != "broker":
            help_ = "move it into the broker's `networkConnectors`, or check the file that includes this one"
            config.incomplete(stray.at, phrase("connector-outside-broker"), help_)
    names = [attribute(element, "brokerName") or UNNAMED for element in broker_elements]
    for number, (element, name) in enumerate(zip(broker_elements, names, strict=True)):
        is_named = not unknown_names(name) and name != UNNAMED and bool(name.strip())
        key = name if is_named and names.count(name) == 1 else f"{number + 1}"
        if len(broker_elements) == 1:
            key, broker.called = "", name if is_named else None
        _read_broker(config, element, key, name)
        config.settings.journals[key] = read_journal(config, root, element)
        config.settings.queues[key] = [*declared_queues(element)]
    config.settings.is_independent = not config.partial and has_own_store(container, root)
    config.settings.has_shared_settings = has_remote_store(root)
    if not broker.nodes:
        broker.nodes.append(Node("", TOP))
        broker.ports_known = False
    return broker


def _read_broker(config: ActiveMqConfig, element: XmlElement, key: str, name: str) -> None:
    """Read the users, listeners, settings and network connectors of one ``broker`` element.

    `key` identifies the broker within its file, and is empty for a file's only broker. `name` is its ``brokerName``.
    """
    settings = config.settings
    users = read_users(config, element)
    hosts = _read_listeners(config, element, key, users)
    if not key:
        config.broker.users = users
    settings.certificates[key] = has_certificate(config, element)
    if config.container is not None:
        config.broker.prerequisites += store_prerequisites(config.container, element)
    config.broker.nodes.append(Node(key, element.attributes.get("brokerName", element).at, hosts))
    if not config.flag(element, "advisorySupport", default=True):
        settings.no_advisories[key] = element.attributes["advisorySupport"].at
    if authorisation := read_authorisation(element):
        settings.authorisation[key] = authorisation
    settings.audits[key] = list(read_audits(config, element))
    settings.unmodelled[key] = list(unmodelled(element))
    settings.forwards += read_forwards(config, element, key)
    uris = element.attributes.get("networkConnectorURIs") or element.child("networkConnectorURIs")
    if uris is not None:
        config.incomplete(uris.at, phrase("connector-uris"), "use `networkConnectors`")
    if name == UNNAMED and _is_named_at_start(element):
        name = f"broker-in-{config.broker.id}"
    elements = list(_connectors(config, element))
    for child in elements:
        if connector := read_connector(config, child, key):
            _add_connector(config, connector, name)
    check_names(config, element, elements)


def _is_named_at_start(element: XmlElement) -> bool:
    """Return whether a broker takes its name from its host or from Amazon MQ, whose listeners have no URI."""
    has_listener = any("uri" in child.attributes for child in element.all("transportConnector"))
    is_managed = not has_listener and "brokerName" not in element.attributes
    return attribute(element, "useLocalHostBrokerName") == "true" or is_managed


def _read_listeners(config: ActiveMqConfig, element: XmlElement, key: str, users: UserList | None) -> frozenset[str]:
    """Record the listeners of the broker with this key, and return their host names."""
    hosts, has_port = set(), False
    for listener in element.all("transportConnector"):
        if announced := listener.attributes.get("discoveryUri"):
            _announce(config, announced, key)
        value = listener.attributes.get("uri")
        if value is None:
            continue
        address = read_address(value.text.partition("?")[0], value.at)
        if address.port:
            has_port = True
            config.broker.listeners.append(read_listener(config, value, address)._replace(users=users))
            config.settings.nodes.setdefault(address.port, key)
            config.settings.listeners.setdefault(address.port, []).append(address)
        elif scheme_of(value.text) != "vm":
            config.broker.ports_known = False
        if address.host not in ANY_HOST and not unknown_names(address.host):
            hosts.add(address.host)
    has_others = "transportConnectorURIs" in element.attributes or element.child("transportConnectorURIs")
    if config.partial or has_others or not has_port:
        config.broker.ports_known = False
    return frozenset(hosts)


def _announce(config: ActiveMqConfig, uri: Token, key: str) -> None:
    if (group := group_of(uri)) and not key:
        config.settings.broadcasts.add(group.host)
        # Brokers with the same name are copies or alternatives.
        if config.broker.called:
            config.settings.advertised.add((config.broker.called, None))
    elif group or unknown_names(uri.text):
        config.incomplete(uri.at, phrase("discoverable-listener"), DECLARE_PEERS)


def _connectors(config: ActiveMqConfig, broker: XmlElement) -> Iterator[XmlElement]:
    """Yield the well-formed network connectors of a broker, and report the other kinds of connector."""
    for parent in broker.all("networkConnectors", "networkConnector"):
        elements = [parent] if parent.name == "networkConnector" else parent.children
        for element in elements:
            if element.name != "networkConnector":
                config.incomplete(element.at, phrase("brokers-behind", element=element.name), DECLARE_PEERS)
            elif element.closed:
                yield element


def _add_connector(config: ActiveMqConfig, connector: NetworkConnector, broker_name: str) -> None:
    broker, name = config.broker, connector.name
    config.settings.connectors.append(connector)
    if connector.group:
        config.settings.discovers.add(connector.group.host)
    for remote in connector.remotes:
        broker.peers += remote
        broker.routes += topic_links(connector, config.unique_id(name.text), End(addresses=tuple(remote)))
        if not unknown_names(name.text + broker_name) and name.text.strip() and broker_name.strip():
            advice = "give each network connector a unique `name`, and each broker a unique `brokerName`"
            client_id = f"{name.text}_{broker_name}_outbound"
            broker.client_ids.append(
                ClientId(
                    name=client_id,
                    explicit=True,
                    address=remote[0],
                    at=name.at,
                    effect=phrase("second-refused"),
                    advice=advice,
                )
            )


def load_context(config: XmlConfig, file: File) -> XmlElement:
    """Return the elements of a file and its imports, with placeholders filled."""
    root = config.load(file)
    properties: dict[str, str] = {}
    for element in root.walk():
        path = element.attributes.get({"import": "resource", "include": "href"}.get(element.name, ""))
        if path is not None and not _CONSOLE.search(path.text):
            config.include(element, path)
        bean = element.attribute("class").text
        if element.name in _UNMODELLED:
            config.incomplete(element.at, phrase("feature-not-checked", what=_UNMODELLED[element.name]))
        elif _FORWARDING_CLASS.search(bean):
            config.incomplete(element.at, phrase("spring-beans"))
        elif element.name == "property-placeholder" or bean.endswith("PlaceholderConfigurer"):
            properties.update(_properties(config, element))
    config.fill(root, {**properties, **config.context.variables}, _SECTIONS)
    return root


def _properties(config: XmlConfig, configurer: XmlElement) -> Iterator[tuple[str, str]]:
    """Yield a placeholder configurer's values. A missing file matters only where a placeholder stays unfilled."""
    for prop in configurer.all("prop"):
        if "key" in prop.attributes:
            yield prop.attributes["key"].text, "" if prop.text is None else prop.text.text
    locations = [configurer.attributes.get("location")]
    for child in configurer.children:
        if child.attribute("name").text in ("location", "locations"):
            locations += [child.attributes.get("value"), *(value.text for value in child.all("value"))]
    for location in filter(None, locations):
        for path in location.text.split(","):
            file = config.resource(Token(path, location.at))
            if file is not None:
                yield from property_values(file).items()

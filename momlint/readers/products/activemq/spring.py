"""Loads the Spring context of an ActiveMQ broker: imports, property files and beans that momlint does not model."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import Token
from momlint.readers.products.properties_syntax import property_values
from momlint.readers.products.xml_syntax import XmlElement
from momlint.readers.products.xml_values import XmlConfig
from momlint.source.files import File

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

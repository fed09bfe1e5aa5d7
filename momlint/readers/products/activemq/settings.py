"""Reports the settings that momlint does not model, and those that stop a broker from starting."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.base.versions import Version
from momlint.findings import Fix
from momlint.model.network.locations import At
from momlint.readers.products.activemq import ACTIVEMQ
from momlint.readers.products.activemq.config import ActiveMqConfig, attribute
from momlint.readers.products.activemq.destination_lists import LISTS
from momlint.readers.products.support import support_of
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names

_XML_ATTRIBUTES: Final = ("lang", "base", "schemaLocation", "space")
#: The first release of each major version that has a connector attribute.
_SINCE: Final = {
    "messageTTL": [(5, 9)],
    "consumerTTL": [(5, 9)],
    "useVirtualDestSubs": [(5, 13)],
    "syncDurableSubs": [(5, 14)],
    "autoStart": [(5, 19), (6, 2)],
}
#: The sections whose children are beans, so that an unknown child is the user's own code.
_BEAN_LISTS: Final = (
    "plugins",
    "destinationInterceptors",
    "virtualDestinations",
    "dispatchPolicy",
    "networkBridgeFilterFactory",
)
#: Matches ``org.apache.activemq.plugin.StatisticsBrokerPlugin``. The groups are the first letter of the class name and
#: the rest of it.
_SHIPPED_CLASS: Final = re.compile(
    r"org\.apache\.activemq\.(?:plugin|security|broker\.(?:util|view|region\.policy))\.(\w)(\w+)"
)
#: Settings that are reported elsewhere, with more specific messages.
_REPORTED: Final = (
    "authorizationPlugin",
    "jmsBridgeConnectors",
    "proxyConnectors",
    "networkConnectorURIs",
    "camelRoutesBrokerPlugin",
)
_FEATURES: Final = {
    "mirroredQueue": "mirrored queues",
    "destinationPathSeparatorPlugin": "custom path separators",
    "priorityNetworkDispatchPolicy": "network dispatch priorities",
}


def check_connector(config: ActiveMqConfig, element: XmlElement) -> None:
    """Report the settings of a connector that are unknown, not modelled, or missing from the broker's version."""
    support, version = support_of("activemq"), config.context.version
    for key, value in element.attributes.items():
        setting = support.find("networkConnector", key)
        if setting is None:
            if key not in _XML_ATTRIBUTES:
                config.unknown_setting(key, value.at, "a network connector")
        elif needed := _needed_release(key, version):
            assumption = version.assumed(ACTIVEMQ.title, support.current)
            message = phrase("attribute-needs-version", key=key, needed=needed, assumption=assumption)
            config.broker.report("MOM813", value.at, message, "upgrade the broker, or remove the attribute")
        elif key in LISTS or (setting.status == "not_modelled" and value.text not in ("false", ">")):
            config.incomplete(value.at, phrase("attribute-not-evaluated", key=key))
    for child in element.children:
        setting = support.find("networkConnector", child.name)
        if setting is None:
            config.unknown_setting(child.name, child.at, "a connector")
        elif setting.status != "irrelevant" and child.name not in LISTS:
            config.incomplete(child.at, phrase("element-not-evaluated", name=child.name))


def _needed_release(key: str, version: Version) -> str:
    """Return the release that a broker must upgrade to for an attribute, or an empty string."""
    for major, minor in _SINCE.get(key, ()):
        if version.at_least(major) and not version.at_least(major, minor):
            return f"{major}.{minor}"
    return ""


def unmodelled(broker: XmlElement) -> Iterator[tuple[At, str]]:
    """Yield the location and message of each setting that could change how a broker behaves in a network."""
    support = support_of("activemq")
    for element in broker.walk():
        if element.name not in support.sections or element.name == "networkConnector":
            continue
        used = [(key, token.at) for key, token in element.attributes.items() if token.text != "false"]
        for name, at in [*used, *((_element_name(child), child.at) for child in element.children)]:
            setting = support.find(element.name, name)
            if name in _FEATURES:
                yield at, phrase("feature-not-checked", what=_FEATURES[name])
            elif setting is None:
                if element.name in _BEAN_LISTS and name != "include":
                    yield at, phrase("unknown-plugin", element=element.name)
            elif setting.status == "not_modelled" and name not in _REPORTED:
                yield at, phrase("unmodelled-setting", name=name, effect=setting.effect)


def _element_name(element: XmlElement) -> str:
    """Return the name of an element, or the short form of a bean that ships with ActiveMQ and leaves routing alone."""
    if shipped := _SHIPPED_CLASS.fullmatch(attribute(element, "class")):
        name = shipped[1].lower() + shipped[2]
        settings = (support_of("activemq").find(section, name) for section in _BEAN_LISTS)
        if any(setting and setting.status == "irrelevant" for setting in settings):
            return name
    return element.name


def check_names(config: ActiveMqConfig, broker: XmlElement, connectors: Sequence[XmlElement]) -> None:
    """Report connectors with the same name. Spring rejects a repeated `name`, and JMX a repeated default name."""
    has_jmx = attribute(broker, "useJmx", "true").lower() in config.true
    seen = {name: listener for listener in broker.all("transportConnector") if (name := attribute(listener, "name"))}
    peers = {
        connector.at: {(remote[0].host, remote[0].port) for remote in connector.remotes}
        for connector in config.settings.connectors
    }
    for element in connectors:
        name = attribute(element, "name") or "NC"
        first = seen.setdefault(name, element)
        is_explicit = "name" in element.attributes and "name" in first.attributes
        # A clash is certain only in a fully read file. It needs JMX, unless both elements state the name.
        if first is element or unknown_names(name) or not (is_explicit or has_jmx) or config.partial:
            continue
        # Connectors to the same broker are reported as a clash of client ids.
        if not peers.get(element.at, set()) & peers.get(first.at, set()):
            config.broker.report(
                "MOM813",
                element.attribute("name").at,
                phrase("duplicate-connector-name", name=name[:80]),
                "give each connector a unique `name`",
                label="already in use",
                related=(config.broker.related(first.at, "the same name"),),
                fix=Fix("make_unique", (name,)),
            )

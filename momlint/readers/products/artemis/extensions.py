"""Recognises the plugins and transformers that ship with Artemis and cannot change where a message goes."""

from __future__ import annotations

import re
from typing import Final

from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.template_variables import unknown_names

_PACKAGE: Final = "org.apache.activemq.artemis.core.server"
#: The fourth plugin that Artemis ships, `BrokerMessageAuthorizationPlugin`, withholds messages from consumers.
_OBSERVERS: Final = frozenset(
    f"{_PACKAGE}.plugin.impl.{name}Plugin"
    for name in ("LoggingActiveMQServer", "NotificationActiveMQServer", "ConnectionPeriodicExpiry")
)
#: The broker's own message properties, which include hop counts, routing types and duplicate ids.
_RESERVED: Final = re.compile(r"(?i)_*(?:AMQ|HQ)|x-opt-|JMS_AMQP")


def is_observer(plugin: XmlElement) -> bool:
    """Return whether a plugin leaves messages alone. Broker properties add ``.class`` to its name."""
    name = plugin.attributes.get("class-name")
    return name is not None and name.text.strip().removesuffix(".class") in _OBSERVERS


def only_adds_headers(transformer: XmlElement) -> bool:
    """Return whether a transformer only sets application properties."""
    name = transformer.value("class-name") or transformer.text
    settings = [child.attributes.get("key") for child in transformer.children if child.name != "class-name"]
    return (
        name is not None
        and name.text == f"{_PACKAGE}.transformer.AddHeadersTransformer"
        and all(key and not _RESERVED.match(key.text) and not unknown_names(key.text) for key in settings)
    )

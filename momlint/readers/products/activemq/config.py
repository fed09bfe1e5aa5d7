"""The XML of one ActiveMQ broker while it is read."""

from __future__ import annotations

from momlint.readers.formats.containers import Container
from momlint.readers.products.activemq.model import ActiveMqSettings
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_change_files
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.xml_syntax import XmlConfig, XmlElement


class ActiveMqConfig(XmlConfig):
    """Converts attributes as Spring does, and collects the file's `settings`."""

    true = frozenset(("true", "on", "yes", "1"))
    false = frozenset(("false", "off", "no", "0"))

    def __init__(self, broker: BrokerBuilder, context: ReaderContext, container: Container | None = None) -> None:
        super().__init__(broker, context)
        self.settings = broker.settings = ActiveMqSettings(is_scripted=container is not None and container.is_scripted)
        self.settings.replicas = container.member_names if container else ()
        self.container = container
        #: Whether no build step or script can change the files before the broker reads them.
        self.is_final = container is None or not may_change_files(container)

    def flag(self, element: XmlElement, key: str, *, default: bool, unknown: bool | None = None) -> bool:
        """Convert a boolean attribute."""
        return self.truth(key, element.attributes.get(key), default=default, unknown=unknown)


def attribute(element: XmlElement, key: str, default: str = "") -> str:
    """Return the text of an attribute."""
    return element.attribute(key, default).text

"""Finds the configuration of an ActiveMQ Classic container."""

from __future__ import annotations

import re
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.choices import Isolation
from momlint.model.network.clusters import location_of
from momlint.readers.formats.containers import Container
from momlint.readers.products.activemq import ACTIVEMQ
from momlint.readers.products.activemq.image import has_own_store, is_stock, loading_prerequisites
from momlint.readers.products.activemq.model import ActiveMqSettings
from momlint.readers.products.activemq.persistence import stock_journal
from momlint.readers.products.activemq.reader import read
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import may_share_volume
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.journals import Journal
from momlint.readers.products.script_launch import LaunchSignature, ScriptLaunch

_SIGNATURE: Final = LaunchSignature(
    image=r"^(?!.*artemis).*active-?mq",
    server=r"""\bactivemq(?:\.jar)?["']?\s+(?:console|start)\b|\bxbean:""",
    client=r"\bactivemq\s+(?:producer|consumer|browse|query|[bd]stat|purge)\b",
    config=r"activemq\.xml",
    folder=r"(?:/(?:opt|usr|var|home)(?:/[^/\s]+)*)?/(?:apache-)?activemq[\d.-]*/conf(?:\.tmp)?|/etc/activemq",
)
#: The ports that Apache's image may open for messages. The latest releases open only the first.
_STOCK_PORTS: Final = (61616, 5672, 61613, 1883, 61614)


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the broker that a container runs, or return None if it does not run ActiveMQ Classic."""
    startup = ScriptLaunch(ACTIVEMQ, _SIGNATURE, container, context)
    if not startup.runs_product():
        return None
    named = startup.search(r"""\bxbean:(?:file:(?://)?)?([^\s"';?]+)""")
    folder = startup.properties.get("activemq.conf") or startup.variable("ACTIVEMQ_CONF")
    if named is None and folder is not None and not re.fullmatch(_SIGNATURE.folder, folder.value):
        named = folder._replace(value=f"{folder.value}/activemq.xml")
    uri = startup.search(r"\bbroker:\(.*\bnetwork:")
    if uri is not None:
        startup.gap(uri, phrase("broker-uri-connectors"))
    _check_unknown_folder(startup)
    file = startup.config(named, startup.standard_paths())
    if file is not None:
        broker = read(file, startup.context, container)
        broker.prerequisites[:0] = loading_prerequisites(container, broker.nodes[0].at, named and named.value)
        return startup.finish(broker, has_config=True)
    for name, value in container.environment.items():
        if re.search("NETWORK_?(?:CONNECTOR|OF_BROKERS)|MESH_", name) or re.search(r"static:/*\(", value.value):
            startup.gap(value, phrase("generated-connectors", name=name))
    broker = startup.stock()
    settings = ActiveMqSettings(
        is_built_in=True, is_independent=has_own_store(container), replicas=container.member_names
    )
    broker.settings = settings
    startup.finish(broker, has_config=False)
    location = location_of(broker, broker.nodes[0].at)
    has_own_file = broker.is_fully_read and not startup.search(r"\bbroker:")  # A broker URI replaces the file.
    settings.journals[""] = stock_journal(location, container) if has_own_file else Journal(location)
    if has_own_file and is_stock(container):
        broker.listen_only_on(_STOCK_PORTS)
    return broker


def isolation(broker: BrokerBuilder, container: Container) -> Isolation | None:
    """Describe replicas that have no network connector, and do not wait for the lock of one store."""
    settings = broker.settings_as(ActiveMqSettings)
    if settings.connectors or settings.has_shared_settings or may_share_volume(container):
        return None
    return Isolation("give them a shared store or network connectors")


def _check_unknown_folder(startup: ScriptLaunch) -> None:
    """Report a config below a variable of the image if another file or mount may have the same path."""
    container = startup.container
    path = next(
        (candidate for candidate in container.paths if re.fullmatch(r"/\$\{ACTIVEMQ_.*/activemq\.xml", candidate)), None
    )
    is_mounted = any(re.fullmatch(_SIGNATURE.folder, mount.value.rstrip("/")) for mount in container.opaque)
    if path and (is_mounted or startup.standard_paths()):
        message = phrase("file-may-be-replaced", path=path[1:])
        startup.gap(container.service, message, "write the path without a variable")

"""Reads an ActiveMQ Artemis broker from ``broker.xml``, from broker properties, or from both.

Artemis does not deploy a bridge, divert or cluster connection whose name is taken, so `remove_name_clashes` removes it.
Queues and diverts share one namespace, and the broker deploys the queues first.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.locations import TOP, Token
from momlint.model.network.model import Node
from momlint.readers.formats.containers import Container
from momlint.readers.products.artemis import OUTLINE, is_properties
from momlint.readers.products.artemis.amqp import read_amqp
from momlint.readers.products.artemis.bridges import read_bridge
from momlint.readers.products.artemis.clusters import expand_uris, read_cluster
from momlint.readers.products.artemis.config import ArtemisConfig
from momlint.readers.products.artemis.declarations import read_declarations
from momlint.readers.products.artemis.diverts import read_diverts
from momlint.readers.products.artemis.federation import read_federation
from momlint.readers.products.artemis.image import has_own_store, is_operated
from momlint.readers.products.artemis.persistence import read_journal
from momlint.readers.products.artemis.properties import Properties
from momlint.readers.products.artemis.security import read_logins, read_permissions
from momlint.readers.products.artemis.validation import add_problems, check_settings, remove_misplaced, schema_problems
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.files import File
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

#: The default names from `artemis create`, which do not identify a broker.
_DEFAULT_NAMES: Final = frozenset(("0.0.0.0", "localhost", "127.0.0.1", ""))
#: The settings with which brokers share a store or their messages.
_SHARING: Final = ("ha-policy", "database-store", "cluster-connection")
_SECTIONS: Final = frozenset(
    (
        *("configuration", "core", "connectors", "acceptors", "static-connectors", "diverts", "bridges", "bridge"),
        *("cluster-connections", "cluster-connection", "federations", "federation", "upstream", "downstream"),
        *("broker-connections", "amqp-connection", "address-policy", "local-address-policy", "remote-address-policy"),
    )
)


def read(file: File, context: ReaderContext) -> BrokerBuilder:
    """Read a ``broker.xml`` or a file of broker properties. Bad content becomes a problem, never an exception."""
    if file.name.lower().endswith((".properties", ".json")) or is_properties(file.data):
        return read_layers(None, [file], {}, context)
    return read_layers(file, None, {}, context)


def read_layers(
    xml: File | None,
    files: Sequence[File] | None,
    system: Mapping[str, Sourced],
    context: ReaderContext,
    container: Container | None = None,
) -> BrokerBuilder:
    """Read `xml`, then apply the property `files` and the `system` properties. There must be at least one of them.

    If `files` is None, the ``broker.properties`` next to `xml` applies.
    """
    broker = BrokerBuilder("artemis", [], nodes=[Node("", TOP)], id=context.id, ports_known=False)
    config = ArtemisConfig(broker, context, container)
    config.lacks_xml = xml is None
    config.is_outline = xml is not None and OUTLINE.encode() in xml.data
    core = XmlElement("core", TOP, {}) if xml is None else _load_core(config, xml)
    if core is None:
        return broker
    remove_misplaced(config, core)
    refusals = schema_problems(config, core)
    expand_uris(config, core)
    properties = Properties(config, core)
    if files is None:
        beside = config.resource(Token("broker.properties", TOP))
        files = [] if beside is None else [beside]
    for file in files:
        properties.load(file)
    properties.update(system)
    config.has_properties = bool(files or system)
    _read_core(config, core)
    add_problems(config, refusals)
    # The operator's properties stand for its whole `broker.xml`.
    is_complete = not config.partial and (xml is not None or (container is not None and is_operated(container)))
    config.server.lists_all_queues = xml is not None and not config.partial
    config.server.journal = read_journal(broker, core, container, is_complete=is_complete)
    config.server.has_shared_settings = any(core.all(*_SHARING))
    config.server.is_independent = has_own_store(container) and not (
        config.partial or config.server.has_shared_settings
    )
    return broker


def _load_core(config: ArtemisConfig, file: File) -> XmlElement | None:
    root = config.load(file)
    for element in root.walk():
        if element.name == "include" and "href" in element.attributes:
            config.include(element, element.attributes["href"])
    config.fill(root, config.context.variables, _SECTIONS)
    core = next(root.all("core"), None)
    if core is None and not config.partial:
        config.broker.fragment = True
        message = phrase("no-core-element")
        config.incomplete(root.children[0].at, message, "check it together with the `broker.xml` that includes it")
    return core


def _read_core(config: ArtemisConfig, core: XmlElement) -> None:
    nodes, name = config.broker.nodes, core.value("name")
    nodes[0] = nodes[0]._replace(at=core.at if name is None else name.at)
    if name is not None and name.text not in _DEFAULT_NAMES and not unknown_names(name.text):
        config.broker.called = name.text
    remove_name_clashes(config, core)
    read_declarations(config, core)
    read_logins(config, core)
    read_permissions(config, core)
    check_settings(config, core)
    for section in core.children:
        for element in section.children:
            if element.closed:
                _read_link(config, section.name, element)
    read_diverts(config, core)


def _read_link(config: ArtemisConfig, section: str, element: XmlElement) -> None:
    match section, element.name:
        case "cluster-connections", "cluster-connection":
            read_cluster(config, element)
        case "federations", "federation" if config.requires(element, "federation", 2, 7):
            read_federation(config, element)
        case "bridges", "bridge":
            read_bridge(config, element)
        case "broker-connections" | "broker-connects", "amqp-connection":
            read_amqp(config, element)
        case "broker-connections" | "broker-connects", _:
            config.incomplete(element.at, phrase("unknown-connection", element=element.name[:80]))


def remove_name_clashes(config: ArtemisConfig, core: XmlElement) -> None:
    """Report each element whose name is taken, and remove it from `core`."""
    declaring = (section for section in core.children if section.name in ("addresses", "queues"))
    queues = (queue.attributes.get("name") for section in declaring for queue in section.all("queue"))
    # The names in use, by section and element.
    taken: dict[tuple[str, str], dict[str, Token]] = {
        ("diverts", "divert"): {name.text: name for name in queues if name},
        ("bridges", "bridge"): {},
        ("cluster-connections", "cluster-connection"): {},
    }
    for section in core.children:
        for element in [*section.children]:
            names, name = taken.get((section.name, element.name)), element.attributes.get("name")
            # A clash is certain only for a known name in a configuration that is fully read.
            if names is None or name is None or config.partial or unknown_names(name.text):
                continue
            first = names.setdefault(name.text, name)
            if first is not name:
                section.children[:] = [child for child in section.children if child is not element]
                message = phrase("name-taken", element=element.name, name=name.text[:80])
                related = (config.broker.related(first.at, "the same name"),)
                config.broker.report("MOM805", name.at, message, "rename it", label="never used", related=related)

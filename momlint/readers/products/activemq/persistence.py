"""Reads where and how an ActiveMQ broker stores its messages."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.model.facts.stores import DataFolder, Location, StoreSetting
from momlint.model.network.clusters import location_of
from momlint.model.network.locations import At, Token
from momlint.readers.formats.containers import Container
from momlint.readers.products.activemq.config import ActiveMqConfig, attribute
from momlint.readers.products.activemq.image import folder_variables, layout_of
from momlint.readers.products.data_folders import changing_host_name, data_folder
from momlint.readers.products.java_placeholders import fill
from momlint.readers.products.journals import Journal, common_folder, in_database, in_folder
from momlint.readers.products.xml_syntax import XmlElement
from momlint.source.placeholders import unknown_names

#: The default `dataDirectory`, below the working directory.
_DATA: Final = "activemq-data"
_HAS_STORE: Final = "the broker then needs a lasting data folder"
_COPY_FIRST: Final = "copy the present data there first"


def stock_journal(location: Location, container: Container) -> Journal:
    """Return the journal of the ``activemq.xml`` that ships with ActiveMQ."""
    folder = _folder(container, "${activemq.data}/kahadb", location)
    return in_folder(location, folder, container)._replace(may_be_mounted=False)


def read_journal(config: ActiveMqConfig, root: XmlElement, broker: XmlElement) -> Journal:
    """Return the journal of a ``broker`` element of the Spring context `root`."""
    location = location_of(config.broker, broker.at)
    is_persistent = _flag(broker, "persistent", default=True)
    if is_persistent is False:
        return _in_memory(config, broker.attributes["persistent"].at, 'set `persistent="true"`')
    for plugin in broker.all("forcePersistencyModeBrokerPlugin"):
        is_forced = _flag(plugin, "persistenceFlag", default=False)
        if is_forced is False:
            return _in_memory(config, plugin.at, 'remove this plugin, or set `persistenceFlag="true"`')
        is_persistent = is_persistent and is_forced
    journal = _adapter_journal(config, root, broker)
    if not any(attribute(element, "directory").startswith("/") for element in root.walk()):
        journal = journal._replace(may_be_mounted=False)  # Each installation has its own default folders.
    is_erased = _flag(broker, "deleteAllMessagesOnStartup", default=False)
    if is_erased:
        at = location_of(config.broker, broker.attributes["deleteAllMessagesOnStartup"].at)
        return journal._replace(medium="erased", medium_setting=StoreSetting(at, "remove `deleteAllMessagesOnStartup`"))
    if journal.medium == "disk" and (is_persistent is None or is_erased is None):
        return Journal(location)
    return journal


def declared_queues(broker: XmlElement) -> Iterator[Token]:
    """Yield the names of the queues that a broker creates when it starts."""
    section = broker.child("destinations")
    if section is None:
        return
    for queue in section.all("queue"):
        names = queue.attribute("physicalName")
        yield from (Token(name.strip(), names.at) for name in names.text.split(",") if name.strip())


def _flag(element: XmlElement, key: str, *, default: bool) -> bool | None:
    """Convert a boolean attribute without a finding. Return None for a placeholder or any other text."""
    text = attribute(element, key, str(default)).strip().lower()
    if text in ActiveMqConfig.true:
        return True
    return False if text in ActiveMqConfig.false else None


def _in_memory(config: ActiveMqConfig, at: At, advice: str) -> Journal:
    location = location_of(config.broker, at)
    return Journal(location, "memory", StoreSetting(location, advice, _HAS_STORE))


def _adapter_journal(config: ActiveMqConfig, root: XmlElement, broker: XmlElement) -> Journal:
    location = location_of(config.broker, broker.at)
    adapter = _bean(root, broker, "persistenceAdapter")
    if adapter is None:
        keys = {*broker.attributes, *(child.name for child in broker.children)}
        has_other = not keys.isdisjoint(("persistenceAdapter", "persistenceFactory", "dataDirectoryFile"))
        return Journal(location) if has_other or config.partial else _default_journal(config, broker)
    location = location_of(config.broker, adapter.at)
    match adapter.name:
        case "memoryPersistenceAdapter":
            return _in_memory(config, adapter.at, "use the `kahaDB` persistence adapter")
        case "kahaDB":
            return _kahadb(config, adapter, [_directory(config, adapter, "directory", "KahaDB")], [adapter])
        case "mKahaDB":
            parts = [*adapter.all("kahaDB")]
            folders = [_directory(config, adapter, "directory", f"{_DATA}/mKahaDB")]
            folders += (_directory(config, part, "directory", "") for part in parts if "directory" in part.attributes)
            return _kahadb(config, adapter, folders, parts)
        case "jdbcPersistenceAdapter":
            return _jdbc(config, root, adapter)
    return Journal(location)


def _bean(root: XmlElement, owner: XmlElement, name: str) -> XmlElement | None:
    """Return the value of a property, which is a nested element or a reference such as ``#store``."""
    if (holder := owner.child(name)) is not None:
        return next(iter(holder.children), None)
    id_ = attribute(owner, name).removeprefix("#")
    return next((element for element in root.walk() if id_ and attribute(element, "id") == id_), None)


def _default_journal(config: ActiveMqConfig, broker: XmlElement) -> Journal:
    """Return the KahaDB that a broker creates in a folder that is named after it."""
    data, container = broker.attribute("dataDirectory", _DATA), config.container
    name = attribute(broker, "brokerName", "localhost")
    uses_host = name == "localhost" and _flag(broker, "useLocalHostBrokerName", default=False)
    path = data.text if uses_host or unknown_names(name) else f"{data.text}/{name}/KahaDB"
    location = location_of(config.broker, data.at)
    journal = in_folder(location, _folder(container, path, location), container)
    if path == data.text:
        journal = journal._replace(identity="")
    if uses_host and changing_host_name(container):
        at = location_of(config.broker, broker.attributes["useLocalHostBrokerName"].at)
        advice = "give the broker a `kahaDB` persistence adapter with a fixed `directory`"
        return journal._replace(changing_name=StoreSetting(at, advice, _COPY_FIRST))
    return journal


def _kahadb(config: ActiveMqConfig, adapter: XmlElement, folders: list[DataFolder], parts: list[XmlElement]) -> Journal:
    folder = common_folder(folders)
    assert folder is not None
    journal = in_folder(location_of(config.broker, adapter.at), folder, config.container)
    interval = next(filter(None, (_save_interval(config, part) for part in parts)), None)
    if not _locks(adapter):
        journal = journal._replace(identity="", may_be_mounted=False)
    return journal._replace(save_interval=interval)


def _save_interval(config: ActiveMqConfig, kahadb: XmlElement) -> StoreSetting | None:
    strategy = kahadb.attribute("journalDiskSyncStrategy")
    if strategy.text.strip().lower() in ("periodic", "never"):
        return StoreSetting(location_of(config.broker, strategy.at), 'set `journalDiskSyncStrategy="always"`')
    if not strategy.text and _flag(kahadb, "enableJournalDiskSyncs", default=True) is False:
        at = kahadb.attributes["enableJournalDiskSyncs"].at
        return StoreSetting(location_of(config.broker, at), "remove `enableJournalDiskSyncs`")
    return None


def _jdbc(config: ActiveMqConfig, root: XmlElement, adapter: XmlElement) -> Journal:
    """Return the journal of a JDBC adapter. A journal without a lock has no identity, so it forms no failover pair."""
    location = location_of(config.broker, adapter.at)
    if "dataSource" not in adapter.attributes and adapter.child("dataSource") is None:  # It uses an embedded Derby.
        return in_folder(location, _directory(config, adapter, "dataDirectory", _DATA), config.container)
    source = _bean(root, adapter, "dataSource")
    if source is None:
        return Journal(location, "disk")
    values = [value for part in source.walk() for value in (*part.attributes.values(), part.text) if value]
    prefix = "".join(attribute(statements, "tablePrefix") for statements in adapter.walk())
    journal = in_database(location, [value.text for value in values], prefix)
    return journal if _locks(adapter) else journal._replace(identity="")


def _locks(adapter: XmlElement) -> bool:
    """Return whether a second broker waits for the store, instead of using it at the same time."""
    return all(_flag(adapter, key, default=True) for key in ("useLock", "useDatabaseLock"))


def _directory(config: ActiveMqConfig, element: XmlElement, key: str, default: str) -> DataFolder:
    path = element.attribute(key, default)
    return _folder(config.container, path.text, location_of(config.broker, path.at))


def _folder(container: Container | None, path: str, location: Location) -> DataFolder:
    path = fill(re.sub("^file:(?://)?", "", path.strip()), folder_variables(container))
    return data_folder(container, path, StoreSetting(location), layout_of(container))

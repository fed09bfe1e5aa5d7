"""Reads where and how an Artemis broker stores its messages."""

from __future__ import annotations

import posixpath
import re
from typing import Final

from momlint.model.facts.stores import DataFolder, StoreSetting
from momlint.model.network.broker import BrokerView
from momlint.model.network.clusters import location_of
from momlint.model.network.locations import At, Token
from momlint.readers.formats.containers import Container
from momlint.readers.products.artemis.create_command import CreateOptions, storage_settings
from momlint.readers.products.artemis.image import POD_HOME, image_layout, instance_folder, is_operated
from momlint.readers.products.data_folders import data_folder
from momlint.readers.products.java_placeholders import fill
from momlint.readers.products.journals import Journal, in_database, in_folder
from momlint.readers.products.xml_syntax import XmlElement

#: The folders that hold messages or their queues, with their defaults below the instance.
_FOLDERS: Final = {
    "journal-directory": "data/journal",
    "bindings-directory": "data/bindings",
    "paging-directory": "data/paging",
    "large-messages-directory": "data/largemessages",
}
_SYNCS: Final = ("journal-sync-non-transactional", "journal-sync-transactional", "journal-datasync")


def read_journal(broker: BrokerView, core: XmlElement, container: Container | None, *, is_complete: bool) -> Journal:
    """Return the journal of a ``core`` element. An absent setting has its default only if the element `is_complete`."""
    location = location_of(broker, broker.nodes[0].at)
    enabled = core.value("persistence-enabled")
    if enabled is not None and _is_off(enabled):
        at = location_of(broker, enabled.at)
        advice = "enable persistence, which is the default"
        return Journal(at, "memory", StoreSetting(at, advice, "the broker then needs a lasting data folder"))
    if not is_complete or (enabled is not None and enabled.text.lower() not in ("true", "1")):
        return Journal(location)
    if (database := _database(core)) is not None:
        settings = [element.text.text for element in database.walk() if element.text]
        settings += (value.text for element in database.walk() for value in element.attributes.values())
        table = database.value("message-table-name")
        return in_database(location_of(broker, database.at), settings, table.text if table else "")
    folders = _folders(broker, core, container)
    journal = in_folder(folders[0].setting.location, folders[0], container)
    return journal._replace(folder=_worst(folders), save_interval=_save_interval(broker, core))


def created_journal(broker: BrokerView, options: CreateOptions, container: Container, at: At) -> Journal:
    """Return the journal of the instance that an image creates with the options at `at`."""
    if options.is_unsupported or "jdbc" in options.values:
        return Journal(location_of(broker, at))
    settings = [XmlElement(name, at, {}, text=Token(value, at)) for name, value, _ in storage_settings(options)]
    return read_journal(broker, XmlElement("core", at, {}, settings), container, is_complete=True)


def _is_off(value: Token) -> bool:
    """Return whether a switch is certainly off."""
    return value.text.lower() in ("false", "0")


def _database(core: XmlElement) -> XmlElement | None:
    store = core.child("store")
    if store is not None and store.text is not None:  # A broker property selects the type.
        return store if store.text.text == "DATABASE" else None
    return store and store.child("database-store")


def _folders(broker: BrokerView, core: XmlElement, container: Container | None) -> list[DataFolder]:
    """Return the data folder for each setting in `_FOLDERS`. A relative path lies below the instance folder."""
    instance = instance_folder(container) or "${artemis.instance}"
    stated = [core.value(name) or Token(default, broker.nodes[0].at) for name, default in _FOLDERS.items()]
    paths = [fill(value.text, {"artemis.instance": instance}) for value in stated]
    # A path that starts with `/`, a placeholder or a drive letter counts as absolute.
    paths = [path if re.match(r"[/$]|\{\{|[A-Za-z]:", path) else f"{instance}/{path}" for path in paths]
    others = [f"{instance}/{name}" for name in ("etc", "etc-override", "log", "lib", "tmp", "lock")]
    advice = "set `deploymentPlan.persistenceEnabled: true`" if container and is_operated(container) else ""
    folders = []
    for value, path in zip(stated, paths, strict=True):
        layout = image_layout(container)._replace(other_paths=[*others, *(other for other in paths if other != path)])
        folder = data_folder(container, path, StoreSetting(location_of(broker, value.at)), layout)
        folders.append(folder._replace(mount_advice=advice if path.startswith(POD_HOME) else ""))
    return folders


def _worst(folders: list[DataFolder]) -> DataFolder:
    """Return the least persistent folder, because losing any of the folders loses messages."""
    worst = min(folders, key=lambda folder: (False, None, True).index(folder.is_lasting))
    parents = {posixpath.dirname(folder.path) for folder in folders}
    if all(folder.is_lasting is False for folder in folders) and len(parents) == 1 and parents != {"/"}:
        return worst._replace(path=parents.pop())  # One volume there keeps all of them.
    return worst


def _save_interval(broker: BrokerView, core: XmlElement) -> StoreSetting | None:
    for name in _SYNCS:
        if (value := core.value(name)) is not None and _is_off(value):
            return StoreSetting(location_of(broker, value.at), f"set `{name}` to `true`")
    return None

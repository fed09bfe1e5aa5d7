"""Reads whether and where Mosquitto saves its sessions, which also hold the backlogs of its bridges."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from momlint.model.facts.stores import DataFolder, StoreSetting
from momlint.model.network.clusters import location_of
from momlint.readers.formats.containers import Container
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.data_folders import FolderLayout, data_folder
from momlint.readers.products.executable_launch import Startup
from momlint.readers.products.mqtt.bridges import BridgeSettings
from momlint.readers.products.mqtt.mosquitto_listeners import Listeners
from momlint.readers.products.mqtt.mosquitto_syntax import MosquittoLine, flag_of
from momlint.readers.products.mqtt.server import MessageStorage, Storage

_LAYOUT: Final = FolderLayout(("/mosquitto/config", "/mosquitto/log", "/etc/mosquitto"), has_subfolders=False)
_STOCK_LAYOUT: Final = _LAYOUT._replace(image_volumes=("/mosquitto/data", "/mosquitto/log"), working_dir="/")
_ENABLE: Final = "set `persistence true`, and set `persistence_location` to a folder on a lasting volume"
_LOCATE: Final = "set `persistence_location` to a folder on a lasting volume"
_SAVE_OFTEN: Final = "set `autosave_on_changes true` and `autosave_interval 1`; each save rewrites the whole file"
_LET_SAVE: Final = "remove this setting, so that Mosquitto saves its messages when it stops"
_DRAIN: Final = "the bridge then starts a new session, so let its backlog drain first"


def storage_of(
    startup: Startup, context: ReaderContext, listeners: Listeners, bridges: Sequence[BridgeSettings], *, is_final: bool
) -> Storage:
    """Describe the stores of a broker that has been read. `is_final` means that no template or script changes it."""
    broker, lines, container = startup.broker, listeners.general, context.container
    key = "retained_persistence" if "persistence" not in lines and "retained_persistence" in lines else "persistence"
    if key in lines:
        setting = StoreSetting(location_of(broker, lines[key].at), _ENABLE, value=lines[key].value)
    else:
        setting = StoreSetting(location_of(broker, startup.at), _ENABLE)
    is_complete = _is_complete(startup, context, listeners)
    is_on = flag_of(lines, key, default=False) if is_final and (is_complete or key in lines) else None
    if not is_on:
        has_plugin = any("persist" in line.value for line in listeners.plugins)
        storage = MessageStorage(None if is_on is None or has_plugin else "memory", setting)
        return Storage(storage, storage)
    storage = MessageStorage("disk", setting, _save_interval(startup, lines, setting))
    if storage.save_interval and container and (kill := container.killed_by):
        storage = storage._replace(killed_unsaved=StoreSetting((kill.file, kill.span), _LET_SAVE))
    unsaved = {} if context.version.at_least(2, 0, 15) else dict(_unsaved_backlogs(startup, bridges))
    folder = _folder(startup, context, lines, setting, is_complete=is_complete)
    return Storage(storage, storage, folder, unsaved, dict(_changing_ids(startup, container, bridges)))


def _is_complete(startup: Startup, context: ReaderContext, listeners: Listeners) -> bool:
    """Return whether the settings that were read are all that the broker has."""
    broker, container = startup.broker, context.container
    if startup.uncertain or listeners.has_gap or not broker.is_fully_read:
        return False
    if container is not None and container.has_packaged_config:
        return False
    if container is not None and container.volumes is not None:
        return startup.has_config or startup.is_official
    return not context.siblings and (bool(listeners.declared) or broker.file.endswith("mosquitto.conf"))


def _folder(
    startup: Startup,
    context: ReaderContext,
    lines: Mapping[str, MosquittoLine],
    switch: StoreSetting,
    *,
    is_complete: bool,
) -> DataFolder:
    """Return the folder of the database file. Without a location, that is the working directory."""
    container, line = context.container, lines.get("persistence_location")
    location = line.value if line else ""
    setting = StoreSetting(location_of(startup.broker, line.at) if line else switch.location, _LOCATE)
    variable = container.environment.get("MOSQUITTO_PERSISTENCE_LOCATION") if container else None
    if variable is not None and context.version.at_least(2, 1):
        location = variable.value
        setting = StoreSetting((variable.file, variable.span), "name a folder on a lasting volume")
    elif line is None and not is_complete:
        return DataFolder("", setting)
    file = lines["persistence_file"].value if "persistence_file" in lines else "mosquitto.db"
    # Releases before 2.0 put no slash between the two.
    separator = "/" if location and context.version.at_least(2) else ""
    path = posixpath.dirname(location + separator + file) or "."
    return data_folder(container, path, setting, _STOCK_LAYOUT if startup.is_official else _LAYOUT, startup.broker)


def _save_interval(startup: Startup, lines: Mapping[str, MosquittoLine], switch: StoreSetting) -> StoreSetting | None:
    interval = lines.get("autosave_interval")
    if interval is None:
        return StoreSetting(switch.location, _SAVE_OFTEN)
    counts_changes = flag_of(lines, "autosave_on_changes", default=False)
    if interval.value == "1" and counts_changes:
        return None
    seconds = interval.value if counts_changes is False else ""
    return StoreSetting(location_of(startup.broker, interval.at), _SAVE_OFTEN, value=seconds)


def _unsaved_backlogs(startup: Startup, bridges: Sequence[BridgeSettings]) -> Iterator[tuple[str, MessageStorage]]:
    """Yield the bridges that releases before 2.0.15 do not save, even with ``local_cleansession false``."""
    for bridge in bridges:
        clean = bridge.values.get("cleansession")
        if clean is not None and clean.text in ("true", "1"):
            advice = "set `cleansession false`, or upgrade to Mosquitto 2.0.15"
            yield bridge.name, MessageStorage("memory", StoreSetting(location_of(startup.broker, clean.at), advice))


def _changing_ids(
    startup: Startup, container: Container | None, bridges: Sequence[BridgeSettings]
) -> Iterator[tuple[tuple[str, bool], StoreSetting]]:
    """Yield the sessions that have the default client id ``HOSTNAME.CONNECTION``, if the host name changes."""
    if container is None or container.has_stable_host_name is not False:
        return
    for bridge in bridges:
        if bridge.client_id is None:
            setting = StoreSetting(location_of(startup.broker, bridge.at), "set a unique `remote_clientid`", _DRAIN)
            yield (bridge.name, False), setting
            if "local_clientid" not in bridge.values:
                yield (bridge.name, True), setting

"""Reads which sessions and bridge backlogs EMQX and NanoMQ write to disk."""

from __future__ import annotations

import re
from typing import Final

from momlint.model.facts.queue_limits import ConfiguredLimit
from momlint.model.facts.stores import Store, StoreSetting, majority
from momlint.model.network.clusters import location_of
from momlint.model.network.locations import Token
from momlint.readers.formats.containers import Container
from momlint.readers.products.config_tree import Map
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.data_folders import FolderLayout, data_folder
from momlint.readers.products.executable_launch import Startup
from momlint.readers.products.mqtt.hocon_syntax import entry_at, is_off, last_entries, map_of, text_of
from momlint.readers.products.mqtt.server import MessageStorage, Storage
from momlint.source.placeholders import unknown_names

_IMAGE: Final = FolderLayout(
    ("/opt/emqx/etc", "/opt/emqx/log", "/opt/emqx/plugins"),
    image_volumes=("/opt/emqx/data", "/opt/emqx/log"),
    working_dir="/opt/emqx",
)
_DURABLE_SESSIONS: Final = "set `durable_sessions.enable = true`, which needs EMQX 5.7"
_VOLATILE_BUFFER: Final = (
    "let a broker that saves its bridges' backlogs send these topics; EMQX cannot save this buffer"
)
#: The experimental stores for sessions of EMQX 5.0 to 5.6.
_EARLIER_STORES: Final = ("persistent_session_store", "session_persistence")
_NODE_NAMES: Final = ("EMQX_NODE_NAME", "EMQX_NODE__NAME", "EMQX_HOST")


def storage_of(startup: Startup, root: Map, context: ReaderContext, *, flat: bool) -> Storage:
    """Describe the stores of a broker whose settings are `root`. `flat` is true if they have the older format."""
    broker, container = startup.broker, context.container
    is_complete = not root.partial and broker.is_fully_read
    if container is None:
        is_complete &= broker.file.endswith(f"{broker.kind}.conf")
    else:
        is_complete &= container.is_environment_known and not (container.is_scripted or container.has_packaged_config)
    if broker.kind == "nanomq":
        return _of_nanomq(startup, root, is_complete=is_complete)
    if flat or not context.version.at_least(5):
        return _of_emqx_4(startup, root, context)
    location = location_of(broker, startup.at)
    buffer = MessageStorage("memory", StoreSetting(location, _VOLATILE_BUFFER))
    switch = _setting(startup, root, container, "durable_sessions", "enable")
    setting = StoreSetting(location_of(broker, switch.at) if switch else location, _DURABLE_SESSIONS)
    if switch is None or switch.text != "true":
        is_disabled = switch.text == "false" if switch else is_complete
        has_earlier = any(
            _setting(startup, root, container, key, "enabled") or root.get(key) for key in _EARLIER_STORES
        )
        if not is_disabled or has_earlier:
            return Storage(MessageStorage(None, setting), buffer)
        return Storage(MessageStorage("memory", setting), buffer, session_capacity=_capacity(startup, root, container))
    replicas = _session_replicas(startup, root, container)
    # The data folder is described only for a container of the official image whose settings are all known.
    if container is None or container.platform == "host" or not startup.is_official or not is_complete:
        return Storage(MessageStorage("disk", setting), buffer, replicates_sessions=True, session_replicas=replicas)
    folder = _setting(startup, root, container, "node", "data_dir")
    folder_setting = StoreSetting(
        location_of(broker, folder.at) if folder else setting.location, "keep `node.data_dir` on a volume"
    )
    if root.get("durable_storage") or any(name.startswith("EMQX_DURABLE_STORAGE") for name in container.environment):
        return Storage(MessageStorage(None, setting), buffer, replicates_sessions=True, session_replicas=replicas)
    data = data_folder(container, folder.text if folder else "data", folder_setting, _IMAGE)
    if broker.seeds:
        # The number of copies depends on the nodes that ran when the cluster first started.
        return Storage(MessageStorage(None, StoreSetting(setting.location)), buffer, data, replicates_sessions=True)
    if data.is_lasting and not _has_fixed_name(container):
        # The image names the node after its IP address, which a new container may not get again.
        advice = StoreSetting(
            location, "set `EMQX_NODE_NAME` to a fixed name", "the node then ignores its present data"
        )
        return Storage(MessageStorage(None, advice), buffer, data)
    return Storage(MessageStorage("disk", setting), buffer, data)


def _setting(startup: Startup, root: Map, container: Container | None, *path: str) -> Token | None:
    """Return a setting of EMQX 5. A variable overrides the configuration."""
    variable = container.environment.get(f"EMQX_{'__'.join(path).upper()}") if container else None
    return Token(variable.value, startup.broker.at(variable)) if variable else text_of(entry_at(root, *path))


def _capacity(startup: Startup, root: Map, container: Container | None) -> ConfiguredLimit | None:
    """Return the stated length of a session's queue in memory, unless a zone may override it. 0 is no limit."""
    length = _setting(startup, root, container, "mqtt", "max_mqueue_len")
    has_zones = root.get("zones") or (
        container and any(name.startswith("EMQX_ZONES") for name in container.environment)
    )
    if length is None or has_zones or not re.fullmatch("[1-9][0-9]{0,8}", length.text):
        return None
    return ConfiguredLimit(int(length.text), "mqtt.max_mqueue_len", location_of(startup.broker, length.at))


def _session_replicas(startup: Startup, root: Map, container: Container | None) -> Store | None:
    """Describe the Raft group of each shard of the durable sessions' messages, if the files state its size."""
    factor = _setting(startup, root, container, "durable_storage", "messages", "replication_factor")
    if factor is None or not re.fullmatch("[1-9][0-9]{0,8}", factor.text):
        return None
    setting = StoreSetting(
        location_of(startup.broker, factor.at),
        "set the replication factor to {count}, and run at least as many nodes",
        "EMQX reads it only when it first creates the durable storage",
    )
    copies = int(factor.text)
    return Store("", "session store", setting.location, copies=copies, needs=majority(copies), copies_setting=setting)


def _has_fixed_name(container: Container) -> bool:
    name = next((container.environment[key] for key in _NODE_NAMES if key in container.environment), None)
    return name is not None and not unknown_names(name.value)


def _of_emqx_4(startup: Startup, root: Map, context: ReaderContext) -> Storage:
    """Describe EMQX 4. Its sessions stay unknown, because the plugins of the enterprise edition can save them."""
    broker = startup.broker
    unknown = MessageStorage(None, StoreSetting(location_of(broker, startup.at)))
    bridges = {}
    for bridge in last_entries(map_of(entry_at(root, "bridge", "mqtt"))):
        folder = text_of(entry_at(map_of(bridge), "queue", "replayq_dir"))
        advice = "set the bridge's `queue.replayq_dir` to a folder on a lasting volume"
        setting = StoreSetting(location_of(broker, folder.at if folder else bridge.key_at), advice)
        if folder is not None and folder.text:
            data = data_folder(
                context.container, folder.text, setting, _IMAGE if startup.is_official else FolderLayout()
            )
            bridges[bridge.key] = MessageStorage("disk", setting, folder=data._replace(unused_volume=None))
        elif not root.partial:
            bridges[bridge.key] = MessageStorage("memory", setting)
    return Storage(unknown, unknown, bridges=bridges)


def _of_nanomq(startup: Startup, root: Map, *, is_complete: bool) -> Storage:
    """Describe NanoMQ. A cache stays unknown, because only some builds have SQLite."""

    def keeping(*paths: tuple[str, ...]) -> MessageStorage:
        entries = [entry for path in paths if (entry := entry_at(root, *path))]
        has_cache = any(not is_off(entry_at(map_of(entry), "enable")) for entry in entries)
        advice = f"add `{'.'.join(paths[0])}` with `mounted_file_path` on a lasting volume, in a build with SQLite"
        setting = StoreSetting(location_of(startup.broker, entries[0].key_at if entries else startup.at), advice)
        return MessageStorage("memory" if is_complete and not has_cache else None, setting)

    backlog = keeping(("bridges", "mqtt", "cache"), ("bridges", "sqlite"), ("bridge", "sqlite"))
    return Storage(keeping(("sqlite",)), backlog)

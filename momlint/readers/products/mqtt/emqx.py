"""Reads an EMQX or NanoMQ broker: its configuration layers, its listeners and its broker-wide settings.

`read_settings` reports the settings that are not modelled. `storage_of` reads which sessions and bridge backlogs the
broker writes to disk.

From EMQX 5, no bridge's buffer survives a restart. ``volatile_offload`` uses the disk, but discards its files at the
start.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.facts.backlogs import ConfiguredLimit
from momlint.model.facts.stores import Store, StoreSetting, majority
from momlint.model.network.clusters import location_of
from momlint.model.network.locations import At, Token
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_tree import ConfigEntry, Items, Map
from momlint.readers.products.container_files import is_predictable
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.data_folders import FolderLayout, data_folder
from momlint.readers.products.executable_launch import Program, Startup, options, report_environment, start
from momlint.readers.products.mqtt import EMQX, NANOMQ
from momlint.readers.products.mqtt.clusters import read_seeds
from momlint.readers.products.mqtt.emqx_bridges import read_bridges
from momlint.readers.products.mqtt.emqx_environment import (
    SUPPORTED,
    add_bridge_variables,
    add_environment,
    bridge_variables,
    with_upper_case_names,
)
from momlint.readers.products.mqtt.emqx_listeners import read_admission, read_listeners
from momlint.readers.products.mqtt.hocon_syntax import (
    entry_at,
    is_flat,
    is_off,
    is_set,
    last_entries,
    map_of,
    read_hocon,
    text_of,
    value_of,
)
from momlint.readers.products.mqtt.server import Echo, ListenerAccess, MessageStorage, Storage, add_server, server_of
from momlint.readers.products.settings import (
    MAX_UNKNOWN,
    NOT_MODELLED,
    add_text,
    open_config,
    report_unknown_setting,
    report_unread,
)
from momlint.readers.products.support import support_of
from momlint.source.files import File
from momlint.source.placeholders import unknown_names

_EMQX: Final = Program(
    EMQX,
    ("emqx",),
    "^emqx|library/emqx|emqx/emqx(?:-enterprise|-ee|-edge)?",
    ("/opt/emqx/etc/emqx.conf", "/etc/emqx/emqx.conf"),
    tool_arguments=("ctl", "ping", "eval", "check_config"),
)
_NANOMQ: Final = Program(
    NANOMQ,
    ("nanomq",),
    "(?:emqx|nanomq)/nanomq",
    ("/etc/nanomq.conf", "/etc/nanomq/nanomq.conf"),
    ("conf", "old_conf"),
    tool_arguments=("pub", "sub", "conn", "bench"),
)
#: The other files that EMQX loads, relative to ``emqx.conf``. Later files win, and ``emqx.conf`` wins over all.
_LAYERS: Final = ("base.hocon", "../data/configs/cluster.hocon", "plugins/emqx_bridge_mqtt.conf")
#: The variables that may change who may log in, or what the listeners accept.
_ADMISSION_VARIABLE: Final = re.compile(
    r"EMQX_(?:AUTH(?!ORIZATION)|LISTENER|ZONE|MQTT|ALLOW|LOADED|SECURITY)|NANOMQ_(?!CONF)"
)
_DATA_FOLDER: Final = "/opt/emqx/data"
_EMQX_ROUTING: Final = (
    r"EMQX_(?:(?:BRIDGES?|CONNECTORS|ACTIONS|SOURCES)(?:__MQTT|$)|RULE_ENGINE|(?:MODULE__)?REWRITE|.*MOUNTPOINT|"
    r"CLUSTER__(?:LINKS|ETCD|MCAST))"
)

#: The values at which an unmodelled setting has no effect. `report_clusters` checks static discovery.
_DEFAULTS: Final = {
    "cluster.discovery": ("manual", "k8s", "static"),
    "cluster.discovery_strategy": ("manual", "singleton", "k8s", "static"),
    "mqtt.wildcard_subscription": ("true",),
    "mqtt.max_subscriptions": ("0", "infinity"),
    "mqtt.max_topic_levels": ("0", "128", "65535"),
}
#: The ACL settings of EMQX, which `_read_authorisation` evaluates together, and those of NanoMQ.
_EMQX_ACL: Final = ("authorization", "acl_file", "acl_nomatch")
_NANOMQ_ACL: Final = ("auth.acl", "auth.http_auth.acl_req", "acl_enable")
#: The path of EMQX's stock ACL file, such as ``etc/acl.conf`` or ``${EMQX_ETC_DIR}/acl.conf``, or an empty path.
_STOCK_PATH: Final = re.compile(r"(?:.*(?:etc|etc/emqx|(?i:etc_dir) ?\}+)/acl\.conf)?")
#: The denial in the stock ACL file, without white space: ``{deny,all,subscribe,["$SYS/#",{eq,"#"}]}``.
_STOCK_DENIAL: Final = re.compile(r'\{deny,all,subscribe,\["\$SYS/#",\{eq,"#"\}(?:,\{eq,"\+/#"\})?\]\}')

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


def read(file: File, context: ReaderContext) -> BrokerBuilder:
    """Read an EMQX configuration. For ``emqx.conf`` or ``base.hocon``, also read the other layers next to it."""
    layers = {"emqx.conf": _LAYERS, _LAYERS[0]: _LAYERS[1:]}.get(file.name.rpartition("/")[2], ())
    return _read(Startup(*open_config("emqx", file, context)), context, file.name, layers)


def read_nanomq(file: File, context: ReaderContext) -> BrokerBuilder:
    """Read a NanoMQ configuration."""
    return _read(Startup(*open_config("nanomq", file, context)), context)


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the EMQX broker that a container runs, if it runs one."""
    startup = start(_EMQX, container, context)
    if startup is None:
        return None
    if context.version.at_least(5):
        container = with_upper_case_names(container)
        context = context._replace(container=context.container and with_upper_case_names(context.container))
    layers = [path for layer in _LAYERS for path in container.paths if path.endswith("/" + layer.removeprefix("../"))]
    broker = _read(startup, context, "", layers, container)
    supported = [SUPPORTED, *(f"{name}$" for name in bridge_variables(container, context))]
    report_environment(broker, container, f"(?!{'|'.join(supported)}){_EMQX_ROUTING}")
    for name, value in container.environment.items():
        if name.startswith("EMQX_LISTENER"):
            broker.ports_known = False
        elif name == "EMQX_CLUSTER__DNS__NAME" and ".svc" not in value.value:
            # The replicas behind a Kubernetes Service count as one broker. Other names may join different brokers.
            report_environment(broker, container, name)
        elif name.endswith("__IGNORE_LOOP_DELIVER"):
            server_of(broker).echo = echo_of(value.value)
        elif re.match("EMQX_(?:AUTHORIZATION__(?:SOURCES|NO_MATCH)|ACL_(?:FILE|NOMATCH))", name):
            if value.value not in ("allow", "[]"):
                server_of(broker).access[None] = ListenerAccess(broker.at(value))
            server_of(broker).stock_acl &= "MATCH" in name
    return broker


def launch_nanomq(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the NanoMQ broker that a container runs, if it runs one."""
    path = container.environment.get("NANOMQ_CONF_PATH")
    provided = path is not None and path.value in container.paths
    startup = start(_NANOMQ._replace(paths=(path.value,)) if path and provided else _NANOMQ, container, context)
    if startup is None:
        return None
    flags = dict(options(startup.arguments))
    if "bridge" in flags:
        at = startup.broker.at(flags["bridge"])
        startup.broker.incomplete(
            at, phrase("bridge-file-not-read"), "check a copy of `nanomq.conf` that holds these bridges"
        )
    broker = _read(startup, context, container=container)
    report_environment(broker, container, "NANOMQ_BRIDGE" if provided else "NANOMQ_(?:BRIDGE|CONF_PATH)")
    moves_ports = "url" in flags or any(re.match("NANOMQ_.*URL", name) for name in container.environment)
    if startup.built_in and broker.is_fully_read and not moves_ports:
        has_tls = "NANOMQ_TLS_ENABLE" in container.environment
        broker.listen_only_on((1883, 8083, 8883, 8084) if has_tls else (1883, 8083))
    elif moves_ports or not startup.has_config:
        broker.ports_known = False
    return broker


def _read(
    startup: Startup,
    context: ReaderContext,
    parent: str = "",
    layers: Sequence[str] = (),
    container: Container | None = None,
) -> BrokerBuilder:
    """Merge the layers of a configuration, and read the listeners, settings, bridges and storage from the result.

    `layers` are the paths of the other config files, relative to the file `parent`.
    """
    broker = startup.broker
    environment = container.environment if container and broker.kind == "emqx" else {}
    variables = add_environment(broker, environment)
    add_server(broker, startup.at)
    numbers = []  # The index of each layer in `broker.texts`, from the lowest precedence to the highest.
    for path in layers:
        try:
            number = add_text(broker, context.files.read(parent, path))
        except FileNotFoundError:
            continue  # Every layer is optional.
        except (OSError, ValueError) as error:
            if not path.startswith(".."):  # The data folder may be outside the checked folder.
                report_unread(broker, startup.at, path, error)
            continue
        if number is not None:
            numbers.append(number)
    if startup.has_config:
        numbers.insert(0 if broker.file.endswith(_LAYERS[0]) else len(numbers), 0)
    if variables is not None:
        numbers.append(variables)
    plugin_layer = None
    if container and environment:
        plugin_layer = add_bridge_variables(broker, container, bridge_variables(container, context))
    if plugin_layer is not None:
        numbers.append(plugin_layer)
    flat = plugin_layer is not None or any(is_flat(broker.texts[number][1].text) for number in numbers)
    root = read_hocon(broker, context, numbers, flat_layer=plugin_layer)
    root.partial |= startup.uncertain
    is_final = container is None or not container.is_scripted
    read_listeners(broker, root, flat=flat, is_final=is_final)
    # Logins are read only for NanoMQ and for EMQX 5 or later, from HOCON that no script changes.
    if is_final and not flat and (broker.kind == "nanomq" or context.version.at_least(5)):
        _read_logins(startup, root, container)
    server_of(broker).has_final_bridges = is_final and not root.partial
    read_settings(broker, root, context, flat=flat)
    read_bridges(broker, root, context, flat=flat)
    broker.seeds = read_seeds(broker, root, environment)
    server = server_of(broker)
    server.storage, server.container = storage_of(startup, root, context, flat=flat), context.container
    # Without a container, only the seeds show the size of the cluster. EMQX 5 starts a bridge on all its nodes.
    broker.replicas = 1 if flat else len(broker.seeds) or 1
    return broker


def _read_logins(startup: Startup, root: Map, container: Container | None) -> None:
    """Record who may log in, and whether a bridge without a login is really anonymous."""
    if container is None:
        read_admission(startup.broker, root, is_complete=False)
        return
    # EMQX keeps the changes from its dashboard in the data folder.
    has_data = any(f"{mount.target}/".startswith(f"{_DATA_FOLDER}/") for mount in container.mounts or ())
    is_complete = startup.is_official and is_predictable(container) and not has_data
    if not any(map(_ADMISSION_VARIABLE.match, container.environment)):
        read_admission(startup.broker, root, is_complete=is_complete)
    has_password = any(re.match(f"{SUPPORTED}(?<=PASSWORD)", name) for name in container.environment)
    server_of(startup.broker).has_all_logins = is_complete and not has_password


def read_settings(broker: BrokerBuilder, root: Map, context: ReaderContext, *, flat: bool) -> None:
    """Record how the broker treats incoming bridges. `flat` is true if the file has the older format."""
    _report_unmodelled(broker, root)
    _report_unknown(broker, root)
    server = server_of(broker)
    if broker.kind == "nanomq":
        server.echo = Echo.SENT
        return
    server.echo, server.duplicates = _echo(broker, root, flat=flat), True
    if (at := _read_authorisation(broker, root, context)) is not None:
        server.access[None] = ListenerAccess(at)
    _check_version(broker, root, context)


def _in_effect(root: Map, path: str) -> ConfigEntry | None:
    """Return the setting at a dotted path, unless it is absent, turned off or at a harmless value."""
    entry = entry_at(root, *path.split("."))
    # The older NanoMQ format has separate switches.
    if path == "rule.repub" and value_of(entry_at(root, "rule_option", "repub")) != "enable":
        return None
    if path == "aws.bridge":
        bridges = last_entries(map_of(entry_at(map_of(entry), "mqtt")))
        return entry if any(value_of(entry_at(map_of(bridge), "bridge_mode")) == "true" for bridge in bridges) else None
    if entry is None:
        return None
    has_effect = value_of(entry) not in _DEFAULTS[path] if path in _DEFAULTS else is_set(entry)
    return entry if has_effect else None


def _report_unmodelled(broker: BrokerBuilder, root: Map) -> None:
    """Report the settings in effect that are not modelled.

    A setting that affects only incoming bridges is recorded instead, because it matters only if a bridge connects.
    """
    sections = support_of(broker.kind).sections
    for path, setting in sections["root"].items():
        if setting.status == "not_modelled" and (entry := _in_effect(root, path)):
            if path.startswith("cluster.discovery"):
                broker.incomplete(entry.value.at, phrase("emqx-cluster"), NOT_MODELLED)
            else:
                broker.incomplete(entry.key_at, phrase("routing-setting", key=path), NOT_MODELLED)
    for path in sections["incoming"]:
        if path not in _EMQX_ACL and (entry := _in_effect(root, path)):
            if path in _NANOMQ_ACL:
                server_of(broker).access[None] = ListenerAccess(entry.key_at)
            else:
                server_of(broker).incoming.append(("incoming", path, entry.key_at))


def _report_unknown(broker: BrokerBuilder, root: Map) -> None:
    """Report unknown blocks, except those that substitutions refer to."""
    support = support_of(broker.kind)
    known = {path.partition(".")[0] for section in ("root", "incoming") for path in support.sections[section]}
    known.update(name.lower() for _, text in broker.texts for name in re.findall(r"\$\{\??([\w-]+)", text.text))
    blocks = (block for block in last_entries(root) if map_of(block) and block.key.lower() not in known)
    for entry in [block for block in blocks if not support.find("root", block.key.lower())][:MAX_UNKNOWN]:
        report_unknown_setting(broker, entry.key_at, entry.key)


def echo_of(ignore_loop_deliver: str) -> Echo:
    """Return the effect of a value of ``ignore_loop_deliver``."""
    return {"true": Echo.SUPPRESSED, "false": Echo.SENT}.get(ignore_loop_deliver, Echo.UNKNOWN)


def _echo(broker: BrokerBuilder, root: Map, *, flat: bool) -> Echo:
    """Return whether MQTT 3 clients get their own messages. That is unknown if it depends on the zone."""
    # EMQX 4 defaults to true, but the `emqx.conf` that comes with it says false.
    default = "true" if flat and broker.file.endswith("emqx.conf") else "false"
    general = value_of(entry_at(root, "mqtt", "ignore_loop_deliver")) or ("" if root.partial else default)
    values = {general}
    for zone in map(map_of, last_entries(map_of(root.get("zones", "zone")))):
        zone_setting = entry_at(zone, "mqtt", "ignore_loop_deliver") or entry_at(zone, "ignore_loop_deliver")
        values.add(value_of(zone_setting) or general)
    return echo_of(general) if len(values) == 1 else Echo.UNKNOWN


def _read_authorisation(broker: BrokerBuilder, root: Map, context: ReaderContext) -> At | None:
    """Return the location of an authorisation setting that may block more than the stock ACL file does."""
    sources = entry_at(root, "authorization", "sources")
    no_match = entry_at(root, "authorization", "no_match") or root.get("acl_nomatch")
    paths = [root.get("acl_file")]
    if sources is not None:
        items = sources.value.values if isinstance(sources.value, Items) else [sources.value]
        blocks = [source if isinstance(source, Map) else None for source in items]
        enabled = [source for source in blocks if not is_off(entry_at(source, "enable"))]
        if any(value_of(entry_at(source, "type")) != "file" for source in enabled):
            return sources.key_at
        paths = [entry_at(source, "path") for source in enabled]
    for path in paths:
        rules = _acl_text(broker, value_of(path), context)
        if rules is None and _STOCK_PATH.fullmatch(value_of(path)):
            server_of(broker).stock_acl = True
            return None
        rules, allow_all, _ = ("{deny" if rules is None else rules).partition("{allow,all}")
        rules, denials = _STOCK_DENIAL.subn("", rules)
        server_of(broker).stock_acl |= denials > 0
        if "{deny" in rules:
            return path.at if path else broker.nodes[0].at
        if allow_all:
            return None
    return no_match.at if no_match and value_of(no_match) != "allow" else None


def _acl_text(broker: BrokerBuilder, path: str, context: ReaderContext) -> str | None:
    """Return an ACL file without comments and white space, or None if it is not available."""
    names = ("acl.conf", "/opt/emqx/etc/acl.conf") if _STOCK_PATH.fullmatch(path) else (path,)
    for name in names:
        try:
            data = context.files.read(broker.file, name).data
        except (OSError, ValueError):
            continue  # The caller reports a missing file, unless the image provides it.
        return re.sub(r"%.*|\s+", "", data.decode("utf-8", "replace"))
    return None


def _check_version(broker: BrokerBuilder, root: Map, context: ReaderContext) -> None:
    """Report bridges in the format of another release. Without a version, the format identifies the release."""
    version = context.version
    if not version.numbers:
        return
    loaded = {
        "bridge": not version.at_least(5),
        "bridges": version.at_least(5) and not version.at_least(6),
        "actions": version.at_least(5),
        "sources": version.at_least(5),
    }
    for key, is_loaded in loaded.items():
        if not is_loaded and (entry := _in_effect(root, f"{key}.mqtt")):
            message = phrase(
                "unsupported-bridge-section", key=key, assumption=version.assumed("EMQX", support_of("emqx").current)
            )
            help_ = "use connectors, actions and sources" if version.at_least(5) else "use `bridge.mqtt` settings"
            broker.report("MOM813", entry.key_at, message, help_)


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

"""Reads an EMQX or NanoMQ broker: its configuration layers and its listeners."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.config_loading import is_predictable
from momlint.readers.products.config_tree import Map
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.executable_launch import Program, Startup, options, report_environment, start
from momlint.readers.products.mqtt import EMQX, NANOMQ
from momlint.readers.products.mqtt.emqx_bridges import read_bridges
from momlint.readers.products.mqtt.emqx_clusters import read_seeds
from momlint.readers.products.mqtt.emqx_environment import SUPPORTED, add_environment, with_upper_case_names
from momlint.readers.products.mqtt.emqx_listeners import read_admission, read_listeners
from momlint.readers.products.mqtt.emqx_plugin_environment import add_bridge_variables, bridge_variables
from momlint.readers.products.mqtt.emqx_settings import echo_of, read_settings
from momlint.readers.products.mqtt.emqx_storage import storage_of
from momlint.readers.products.mqtt.hocon_syntax import is_flat, read_hocon
from momlint.readers.products.mqtt.server import ListenerAccess, add_server, server_of
from momlint.readers.products.settings import add_text, open_config, report_unread
from momlint.source.files import File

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

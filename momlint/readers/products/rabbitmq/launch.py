"""Reads a RabbitMQ node that runs in a container of the official or the Bitnami image.

`launch` finds the config files and the definitions that they load. It then adds the node's cluster settings, plugins,
users and listeners. A gap is a finding that says which part of the input could not be analysed.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping
from typing import Final

from momlint.base.phrasing import phrase
from momlint.model.network.addresses import read_address
from momlint.model.network.hop_facts import SizeLimit
from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.rabbitmq import RABBITMQ
from momlint.readers.products.rabbitmq.access.listeners import (
    add_listeners,
    frame_features,
    handshake_assumptions,
    with_mechanisms,
)
from momlint.readers.products.rabbitmq.access.logins import (
    certificate_features,
    default_administrator,
    mqtt_user_list,
    name_source,
    user_list,
)
from momlint.readers.products.rabbitmq.clustering.clusters import report_ordered_restart
from momlint.readers.products.rabbitmq.model import AMQP, NodeSettings, RabbitInputs, rabbit
from momlint.readers.products.rabbitmq.nodes.enabled_plugins import read_plugins
from momlint.readers.products.rabbitmq.nodes.node_config import EXPORT, Loading, NodeConfig, find_definitions
from momlint.readers.products.rabbitmq.nodes.node_facts import read_facts, read_identity
from momlint.readers.products.rabbitmq.nodes.starting import refused_settings, start_faults
from momlint.readers.products.rabbitmq.objects.settings import PERMIT, FeatureSettings
from momlint.readers.products.rabbitmq.objects.users import OTHER_RIGHTS
from momlint.readers.products.rabbitmq.reader import load_inputs
from momlint.readers.products.rabbitmq.reading.prerequisites import (
    plugin_features,
    start_prerequisites,
    unloaded_definitions,
)
from momlint.readers.products.rabbitmq.syntax.conf_syntax import ConfSetting, read_conf
from momlint.readers.products.script_launch import LaunchSignature, ScriptLaunch
from momlint.readers.products.support import support_of
from momlint.readers.products.text import read_text
from momlint.source.files import File
from momlint.source.gaps import Aspect, gap, limited_to
from momlint.source.origin import Sourced
from momlint.source.placeholders import depends_on, unknown_lines, unknown_names

_SIGNATURE: Final = LaunchSignature(
    image=r"rabbitmq",
    server=r"\brabbitmq-server\b(?![./-])|/scripts/rabbitmq/run\.sh",
    client=r"\b(?:rabbitmq(?:ctl|admin|-diagnostics|-plugins)|curl)\b",
    config=r"rabbitmq\.conf(?:ig)?|custom\.conf|advanced\.config|[\w.-]*definitions?\.json",
    folder=r"(?:/opt/bitnami/rabbitmq)?/etc/rabbitmq(?:/conf\.d)?|/bitnami/rabbitmq/conf",
)
#: Variables that name a node to join, in the Bitnami image and in common start-up scripts.
_JOIN_VARIABLES: Final = ("RABBITMQ_CLUSTER_NODE_NAME", "CLUSTER_WITH", "JOIN_CLUSTER_HOST")
_COOKIE_VARIABLES: Final = ("RABBITMQ_ERLANG_COOKIE", "RABBITMQ_ERL_COOKIE", "ERLANG_COOKIE")


def launch(container: Container, context: ReaderContext) -> BrokerBuilder | None:
    """Read the broker that a container runs, or return None if it does not run RabbitMQ."""
    if any(path.startswith("/bitnami/rabbitmq/conf/") for path in container.paths):
        # The Bitnami image fills its own configuration folder from that one.
        opaque = [
            mount for mount in container.opaque if mount.value.rstrip("/") != "/opt/bitnami/rabbitmq/etc/rabbitmq"
        ]
        container = container._replace(opaque=opaque)
    startup = ScriptLaunch(RABBITMQ._replace(suffixes=(".json",)), _SIGNATURE, container, context)
    if not startup.runs_product():
        return None

    # Read the config files.
    configs = _config_files(startup)
    for path, file in configs:
        for name in unknown_lines(file.data.decode("latin-1"))[:1]:
            startup.gap(container.service, depends_on(f"the content of `{path}`", name))
    conf_files = [read_conf(path, file, context.variables) for path, file in configs if path.endswith(".conf")]
    settings = {setting.key.value: _intended(setting) for conf in conf_files for setting in conf.settings}
    erlang = [_erlang_text(file) for path, file in configs if path.endswith(".config")]
    erlang += [value for name, value in container.environment.items() if re.fullmatch("RABBITMQ_SERVER_.*ARGS", name)]
    config = NodeConfig(startup, settings, erlang, conf_files)

    # Load the definitions, static shovels and API calls.
    loading = find_definitions(config)
    files = loading.files
    broker = BrokerBuilder("rabbitmq", [], id=context.id)
    if not files:
        broker.at(container.service)  # The first text is the broker's main file.
    queue_type = settings["default_queue_type"].value if "default_queue_type" in settings else ""
    default_vhost = startup.variable("RABBITMQ_DEFAULT_VHOST", "RABBITMQ_VHOST") or settings.get("default_vhost")
    vhost = container.service._replace(value=default_vhost.value if default_vhost else "/")
    erlang_files = [file for path, file in configs if path.endswith(".config")]
    inputs = RabbitInputs(
        context,
        definitions=files,
        erlang=erlang_files,
        requests=container.requests,
        queue_type=queue_type,
        vhost=vhost,
        cluster=settings.get("cluster_name"),
        kept=[context.kept] if context.kept else (),
    )
    inputs = inputs._replace(
        has_other_rights=_has_other_rights(startup, settings, erlang),
        has_client_defaults=not config.is_exhaustive or config.erlang_sets("amqp(?:10)?_client"),
        features=_feature_settings(config),
    )
    load_inputs(broker, inputs)
    definitions = rabbit(broker).definitions

    # Report the settings that are not modelled, and describe the node.
    for key, value in settings.items():
        if key != "definitions.https.url" and (key, value.value) != ("shovel.operating_mode", "standard"):
            support_of("rabbitmq").check(broker, "rabbitmq.conf", key, broker.at(value))
    for value in erlang:
        broker.at(value)  # Lists the configuration files among the broker's inputs.
    rabbit(broker).node = node = _read_node(broker, config, tuple(file.name for file in files))
    user = startup.variable("RABBITMQ_DEFAULT_USER", "RABBITMQ_USERNAME") or settings.get("default_user")
    node.default_users = (user.value,) if user else ("guest", "user")  # The Bitnami image has `user`.
    node.facts = read_facts(config, loading, joins_nodes=bool(node.members))
    _add_node_facts(broker, config, loading, node)
    report_ordered_restart(broker, config, node.facts)

    # Report links that may be declared where momlint cannot read them.
    is_configured = bool(files or definitions.static_shovels) or definitions.has_routing
    if command := startup.search(r"(?:set_parameter|declare parameter|api/parameters)[^\n;]*(?:shovel|federation)"):
        startup.gap(command, phrase("command-declares-links"), EXPORT)
    elif not is_configured and (plugin := _link_plugin(startup)):
        message = phrase("plugin-without-definitions")
        node.plugin_gap = gap(broker.at(plugin).span, message, EXPORT, file=plugin.file)
        broker.problems.append(node.plugin_gap)
    return startup.finish(broker, has_config=is_configured, has_gap=node.plugin_gap is not None)


def _add_node_facts(broker: BrokerBuilder, config: NodeConfig, loading: Loading, node: NodeSettings) -> None:
    """State the node's plugins, users, listeners, size limit and prerequisites."""
    node.plugins = read_plugins(config)
    broker.features = plugin_features(broker, config, node.plugins)
    broker.users = user_list(broker, config, loading)
    node.administrator, node.skips_defaults = default_administrator(config, loading), loading.replaces_defaults
    add_listeners(broker, config, mqtt_user_list(broker, config, broker.users))
    handshakes = frame_features(broker, config) | certificate_features(broker, config, node.plugins)
    broker.features, node.certificate_name_source = {**broker.features, **handshakes}, name_source(config)
    broker.listeners[:] = [
        with_mechanisms(broker, config, listener) if listener.protocols == AMQP else listener
        for listener in broker.listeners
    ]
    broker.prerequisites += handshake_assumptions(broker, config)
    broker.prerequisites += start_prerequisites(broker, config, loading, node.plugins)
    broker.prerequisites += start_faults(broker, config, node.plugins)
    if config.files:
        for line in (line for file in config.files for line in file.invalid_lines[:1]):
            broker.at(line)  # Lists a file that has no valid setting among the broker's inputs.
        broker.problems += refused_settings(config, node.plugins)
    node.unloaded = unloaded_definitions(broker, config, loading)
    setting = config.settings.get("max_message_size")
    if setting and re.fullmatch("[0-9]{1,12}", setting.value) and not config.erlang_sets("max_message_size"):
        limit = SizeLimit(int(setting.value), broker.at(setting), "max_message_size")
        rabbit(broker).inputs = rabbit(broker).inputs._replace(size_limit=limit)
        broker.nodes = [vhost._replace(size_limit=limit) for vhost in broker.nodes]


def _feature_settings(config: NodeConfig) -> FeatureSettings:
    values = {key: setting.value for key, setting in config.settings.items() if key.startswith(PERMIT)}
    has_other_settings = config.has_unread_line or config.erlang_sets("permit_deprecated_features")
    return FeatureSettings(values, is_exhaustive=config.is_exhaustive and not has_other_settings)


def _has_other_rights(startup: ScriptLaunch, settings: Mapping[str, Sourced], erlang: list[Sourced]) -> bool:
    """Return whether another back end, or a configuration that is not in the repository, may grant permissions."""
    container = startup.container
    lines = [*(f"{key} = {value.value}" for key, value in settings.items()), *(text.value for text in erlang)]
    has_unread = any(re.search(r"/etc/rabbitmq\b(?!/(?:ssl|tls|cert))", path.value) for path in container.opaque)
    has_ldap = any("LDAP" in name and value.value != "no" for name, value in container.environment.items())
    is_edited = bool(container.edited) and not container.is_prepared
    return has_unread or has_ldap or is_edited or any(map(OTHER_RIGHTS.search, lines))


def _config_files(startup: ScriptLaunch) -> list[tuple[str, File]]:
    """Return the ``.conf`` and ``.config`` files with their container paths, in the order that the node reads them."""
    container = startup.container
    available = [path for path in container.paths if path.endswith((".conf", ".config"))]
    main = [path for path in startup.standard_paths() if path in available and "/conf.d/" not in path]
    extra = [path for path in available if re.fullmatch(r".*/etc/rabbitmq/conf\.d/[^/]+\.conf", path)]
    for name in ("RABBITMQ_CONFIG_FILE", "RABBITMQ_ADVANCED_CONFIG_FILE", "RABBITMQ_CONFIG_FILES"):
        variable = startup.variable(name)
        if variable is None:
            continue
        stem = variable.value.removesuffix("/*.conf").rstrip("/")
        matching = [path for path in available if stem in (path, posixpath.splitext(path)[0], posixpath.dirname(path))]
        if not matching:
            startup.required(variable)
        if name == "RABBITMQ_CONFIG_FILES":
            extra = matching
        else:
            # The variable replaces either `advanced.config` or the other main files.
            main = [path for path in main if path.endswith("advanced.config") != ("ADVANCED" in name)] + matching
    paths = [*sorted(main, key=lambda path: path.endswith("custom.conf")), *extra]
    return [(path, file) for path in paths if (file := startup.required(container.service._replace(value=path)))]


def _intended(setting: ConfSetting) -> Sourced:
    """Return the value that the author meant. RabbitMQ keeps double quotes, which only a login may really have."""
    if setting.key.value in ("default_user", "default_pass"):
        return setting.value
    return setting.value._replace(value=setting.value.value.strip('"'))


def _erlang_text(file: File) -> Sourced:
    """Return a configuration in Erlang syntax without its comments."""
    text = read_text(file.data, file.name, latin1=True)[0]
    value = re.sub(r'("[^"\n]*")|%.*', lambda match: match[1] or "", text.text)
    return Sourced(value, file.name, text, text.span(0, 0))


def _read_node(broker: BrokerBuilder, config: NodeConfig, files: tuple[str, ...]) -> NodeSettings:
    """Read the settings that decide which cluster the node joins and where its MQTT clients publish.

    Add the members to `broker.peers`, and report those with an unknown name.
    """
    startup, settings, erlang = config.startup, config.settings, config.erlang
    node = NodeSettings(files, has_start_command=bool(startup.commands))
    formation = {key: value for key, value in settings.items() if key.startswith("cluster_formation.")}
    names = [value for key, value in formation.items() if ".classic_config.nodes." in key]
    joins = startup.variable(*_JOIN_VARIABLES) or startup.search(r"""join_cluster\s+(?:--\w+\s+)*["']?([^\s"';&]+)""")
    for request in startup.container.requests:
        # The API cannot join a cluster. This request stands for `rabbitmqctl join_cluster`.
        if request.method == "PUT" and len(request.path) == 2 and request.path[0].value == "nodes":
            joins = request.path[1].sourced()
    for text in erlang:
        listed = re.search(r"cluster_nodes[^\[\]]*\[([^\]]*)", text.value)
        names += [text._replace(value=name) for name in re.findall(r"@([\w.-]+)", listed[1] if listed else "")]
    for name in filter(None, (*names, joins)):
        # A script that all nodes share leaves its variable unset on the first node.
        if name is joins and unknown_names(name.value):
            continue
        if broker.is_unknown(name.value, broker.at(name), "cluster node name"):
            broker.problems[-1] = limited_to(broker.problems[-1], Aspect.CLUSTER_MEMBER)
            node.has_unknown_member = True
        else:
            node.members.append(read_address(name.value.rpartition("@")[2], broker.at(name)))
    broker.peers += node.members
    node.identity = read_identity(config, [name for name in (*names, joins) if name and not unknown_names(name.value)])
    discovery = [
        key for key in formation if re.search(r"\.(?:dns\.hostname|host|svc|endpoints\.\d+|cluster_name)$", key)
    ]
    node.discovery = tuple(sorted((key, formation[key].value) for key in discovery))
    has_cookie_file = any(path.endswith("/.erlang.cookie") for path in startup.container.paths)
    node.has_cookie = has_cookie_file or startup.variable(*_COOKIE_VARIABLES) is not None
    for key, default in (("mqtt.exchange", "amq.topic"), ("mqtt.vhost", "/")):
        if key in settings and settings[key].value != default:
            node.mqtt_override = broker.at(settings[key])
    return node


def _link_plugin(startup: ScriptLaunch) -> Sourced | None:
    """Return the file, variable or command that enables the shovel or federation plugin."""
    file, variable = startup.optional("/etc/rabbitmq/enabled_plugins"), startup.variable("RABBITMQ_PLUGINS")
    # The arguments of `rabbitmq-plugins enable` are not in `commands`, but in the request at the same location.
    locations = {(command.file, command.span) for command in startup.commands}
    calls = (call for call in startup.container.requests if call.method == "PUT" and call.path[0].value == "plugins")
    enabled = (call.path[-1].sourced() for call in calls if (call.at.source.file, call.at.span) in locations)
    for source in (_erlang_text(file) if file else None, variable, *startup.commands, *enabled):
        if source and re.search("rabbitmq_(?:shovel|federation)", source.value):
            return source
    return None

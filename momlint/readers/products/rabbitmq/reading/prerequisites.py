"""Lists what a RabbitMQ node needs in order to start, and the plugins and files that its links need.

Each need is a `Prerequisite`. Its third field, `is_met`, is True if the input proves it and False if the input breaks
it. None makes it an assumption, which the report lists.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.base.phrasing import phrase
from momlint.findings.verdict import Condition
from momlint.model.network.hop_facts import Feature, Prerequisite
from momlint.model.network.locations import At
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.container_files import file_prerequisite
from momlint.readers.products.linker import Linker
from momlint.readers.products.rabbitmq.model import Federation, has_unread_packaging, rabbit
from momlint.readers.products.rabbitmq.nodes.enabled_plugins import (
    AMQP10_PLUGIN,
    EXCHANGE_FEDERATION,
    MANAGEMENT,
    MQTT_PLUGIN,
    QUEUE_FEDERATION,
    SHOVEL,
    Plugins,
)
from momlint.readers.products.rabbitmq.nodes.node_config import DEFINITIONS_KEYS, MANAGEMENT_KEY, Loading, NodeConfig
from momlint.readers.products.rabbitmq.nodes.starting import (
    file_settings,
    setting_without_backend,
    unchecked_plugins,
    unchecked_settings,
)
from momlint.readers.products.rabbitmq.objects.declarations import RabbitDefinitions
from momlint.readers.products.rabbitmq.reading.connections import UPSTREAM_PLUGIN, query_of
from momlint.source.placeholders import unknown_names

#: One assumption is enough for the verdict, so only the first few values in definitions are listed.
_MAX_UNCHECKED_VALUES: Final = 5
_TLS_FILES: Final = ("cacertfile", "certfile", "keyfile")
#: The flags that turn on TLS between nodes. They change no setting of RabbitMQ.
_INTER_NODE_TLS: Final = re.compile(r"-proto_dist inet_tls|-ssl_dist_optfile \S+")


def plugin_features(broker: BrokerBuilder, config: NodeConfig, plugins: Plugins) -> dict[str, Feature]:
    """Return what a node's plugins offer to the connections of other brokers."""
    is_current = config.startup.context.version.at_least(4)
    offers = {
        "mqtt": plugins.offers(MQTT_PLUGIN),
        "amqp10": True if is_current else plugins.offers(AMQP10_PLUGIN),
        # With an older upstream, a link falls back to a fanout exchange.
        UPSTREAM_PLUGIN: plugins.offers(EXCHANGE_FEDERATION) if is_current else True,
    }
    at = broker.at(plugins.source) if plugins.source and plugins.is_complete else None
    return {name: Feature(is_offered, at) for name, is_offered in offers.items()}


def start_prerequisites(
    broker: BrokerBuilder, config: NodeConfig, loading: Loading, plugins: Plugins
) -> Iterator[Prerequisite]:
    """Yield the needs of the whole node, and the files that its links name."""
    container = config.container
    if config.distribution == "host":
        return
    at = broker.at(loading.setting or container.service)
    if loading.files and loading.is_loaded is not False:
        subject = "the node loads its definitions"
        yield Prerequisite(at, subject, True if loading.is_loaded and config.is_shown else None)
    elif not loading.files:
        yield Prerequisite(at, "the node starts with its configuration", True if config.is_shown else None)
    paths = {key: config.settings[key] for key in DEFINITIONS_KEYS if key in config.settings}
    for key, setting in (paths | dict(file_settings(config))).items():
        yield file_prerequisite(container, setting.value, config.stock, setting=key, at=broker.at(setting))
    if loading.key == MANAGEMENT_KEY:
        is_enabled = plugins.offers(MANAGEMENT)
        if is_enabled is False and plugins.source is None and unknown_names(container.image):
            is_enabled = None
        subject, fault = "the management plugin is enabled", phrase("definitions-need-management")
        yield Prerequisite(at, subject, is_enabled, fault, "rename the setting to `load_definitions`")
    yield from _failed_import(broker, config, loading)
    yield from _link_files(broker, config)
    yield from _settings(broker, config, plugins)
    yield from _imported_values(broker, at)
    if loading.files and loading.is_loaded is not False:
        yield from _imported_components(broker, at, plugins)


def unloaded_definitions(broker: BrokerBuilder, config: NodeConfig, loading: Loading) -> Prerequisite | None:
    """Return the broken prerequisite of definitions that the container has and that no setting loads."""
    if loading.is_loaded is not False:
        return None
    container, name = config.container, loading.files[0].name
    files = ((path, config.startup.optional(path)) for path in container.paths if ".json" in path)
    path = next((path for path, file in files if file is not None and file.name == name), name)
    mount = next((mount for mount in container.mounts or () if mount.target == path), None)
    return Prerequisite(
        broker.at(mount.at.sourced() if mount else container.service),
        "the node loads its definitions",
        is_met=False,
        fault=phrase("definitions-not-loaded", path=path, service=container.service.value),
        advice=f"add `load_definitions = {path}` to `rabbitmq.conf`; the node then creates no default user",
        doubt="the applications declare these objects themselves",
    )


def add_link_prerequisites(broker: BrokerBuilder, linker: Linker, cluster: Sequence[BrokerBuilder]) -> None:
    """Add the needs that depend on all of a node's input. `cluster` lists all the nodes."""
    server, name = rabbit(broker), linker.peers.name_of(broker)
    node = server.node
    if node is not None and node.failed_import is not None:
        is_met = False if _fails_on_every_node(cluster, linker) else None
        broker.prerequisites.append(node.failed_import._replace(is_met=is_met))
    if node is not None and node.unloaded is not None:
        broker.prerequisites.append(node.unloaded._replace(is_met=None if has_unread_packaging(broker) else False))
    for vhost, at in server.definitions.closed_vhosts:
        # The links of the other virtual hosts still work, and a prerequisite cannot distinguish them.
        is_met = False if len(server.definitions.vhosts) == 1 else None
        subject = f"the link does not use the virtual host `{vhost}`, which accepts no connections"
        fault, advice = phrase("no-connections-allowed", vhost=vhost), "raise the limit, or remove it"
        broker.prerequisites.append(Prerequisite(at, subject, is_met, fault, advice, condition=Condition.CONNECT))
    needs = [("shovel", SHOVEL, shovel.route.at) for shovel in server.shovels]
    for federation in server.federations:
        pattern = EXCHANGE_FEDERATION if federation.what == "exchange" else QUEUE_FEDERATION
        needs.append(("federation", pattern, federation.route.at))
        upstream = federation.upstream
        if federation.what == "exchange" and (upstream.has_negative_expiry or upstream.has_zero_expiry):
            broker.prerequisites.append(_invalid_expiry(federation))
    broker.prerequisites += _empty_local_vhosts(broker)
    states = {pattern: _is_enabled(broker, pattern, cluster) for pattern in {pattern for _, pattern, _ in needs}}
    groups: dict[tuple[str, bool | None], dict[At, None]] = {}
    for plugin, pattern, at in needs:
        groups.setdefault((plugin, states[pattern]), {})[at] = None
    for (plugin, is_enabled), links in groups.items():
        fault = phrase("plugin-disabled", broker=name, plugin=plugin)
        advice = _plugins(broker).advice.format(plugin=f"rabbitmq_{plugin}")
        subject = f"`{name}` enables the {plugin} plugin"
        broker.prerequisites.append(
            Prerequisite(
                at=next(iter(links)), subject=subject, is_met=is_enabled, fault=fault, advice=advice, links=tuple(links)
            )
        )


def _settings(broker: BrokerBuilder, config: NodeConfig, plugins: Plugins) -> Iterator[Prerequisite]:
    """Yield a fault or an assumption for the settings and plugins that may stop the node or its links."""
    if faulty := setting_without_backend(config):
        fault, advice = phrase("no-import-backend"), "add `definitions.import_backend = local_filesystem`"
        yield Prerequisite(
            broker.at(faulty), "the node has an import back end", is_met=False, fault=fault, advice=advice
        )
    # The rest of a key can be the name of a user.
    groups = {key.partition(".")[0]: setting for key, setting in unchecked_settings(config) if setting is not faulty}
    for group, setting in groups.items():
        yield Prerequisite(broker.at(setting), f"the node runs its links with this `{group[:80]}` setting", None)
    service = config.container.service
    if config.has_unread_line:
        yield Prerequisite(broker.at(service), "the node accepts each line of its `.conf` files", None)
    if any(not re.fullmatch(r"[\s\[\].]*", _INTER_NODE_TLS.sub("", text.value)) for text in config.erlang):
        yield Prerequisite(broker.at(service), "the node accepts its Erlang configuration", None)
    for name in unchecked_plugins(plugins.names, config.startup.context.version):
        yield Prerequisite(broker.at(plugins.source or service), f"the node starts with the plugin `{name[:80]}`", None)


def _imported_values(broker: BrokerBuilder, at: At) -> Iterator[Prerequisite]:
    """Yield an assumption for the unchecked values. It is located at `at`, because an excerpt could show a login."""
    for key in rabbit(broker).definitions.unchecked[:_MAX_UNCHECKED_VALUES]:
        position = f"line {key.at.line + 1} of `{posixpath.basename(broker.file_of(key.at))}`"
        yield Prerequisite(at, f"the node runs its links with `{key.text[:80]}` on {position}", None)


def _imported_components(broker: BrokerBuilder, at: At, plugins: Plugins) -> Iterator[Prerequisite]:
    """Yield an assumption for each plugin that the import needs and may lack. The links report a missing one."""
    vhosts = rabbit(broker).definitions.vhosts.values()
    has_policy = any(policy.federates for vhost in vhosts for policy in vhost.policies)
    has_federation = has_policy or any(vhost.upstreams or vhost.sets for vhost in vhosts)
    for plugin, pattern, is_needed in (
        ("shovel", SHOVEL, any(vhost.shovels for vhost in vhosts)),
        ("federation", f"{EXCHANGE_FEDERATION}|{QUEUE_FEDERATION}", has_federation),
    ):
        if is_needed and not plugins.offers(pattern):
            yield Prerequisite(at, f"the node boots, which its definitions allow only with the {plugin} plugin", None)


def _empty_local_vhosts(broker: BrokerBuilder) -> Iterator[Prerequisite]:
    """Yield a fault for each shovel with the URI ``amqp:///``, which names the empty virtual host and not ``/``."""
    for shovel in rabbit(broker).shovels:
        for end in (shovel.source, shovel.target):
            if end.protocol != "amqp10" and [uri.text.partition("?")[0] for uri in end.uris] == ["amqp:///"]:
                subject, fault = "the URI names a virtual host", phrase("empty-virtual-host", address="amqp:///")
                advice = "add the virtual host after the slash; write `%2f` for `/`"
                yield Prerequisite(
                    end.uris[0].at,
                    subject,
                    is_met=False,
                    fault=fault,
                    advice=advice,
                    links=(shovel.route.at,),
                    condition=Condition.CONNECT,
                )


def _invalid_expiry(federation: Federation) -> Prerequisite:
    at, name = federation.route.at, federation.upstream.name
    is_zero = federation.upstream.has_zero_expiry
    fault = phrase("upstream-expires-at-once", upstream=name) if is_zero else phrase("negative-expires", upstream=name)
    return Prerequisite(
        at,
        subject="the link can declare its queue",
        is_met=False,
        fault=fault,
        advice="remove `expires` to keep the queue",
        links=(at,),
    )


def _plugins(broker: BrokerBuilder) -> Plugins:
    node = rabbit(broker).node
    return node.plugins if node else Plugins()


def _is_enabled(broker: BrokerBuilder, pattern: str, cluster: Sequence[BrokerBuilder]) -> bool | None:
    """Return whether a node enables a plugin that matches `pattern`.

    Return None if that is unknown, or if another node of the cluster or an unread script may supply the plugin.
    """
    node, plugins = rabbit(broker).node, _plugins(broker)
    is_enabled = plugins.offers(pattern)
    if is_enabled is not False or node is None:
        return is_enabled
    # A link that a call creates runs on any node that has the plugin.
    if not node.files and any(_plugins(other).offers(pattern) is not False for other in cluster):
        return None
    may_be_enabled_later = has_unread_packaging(broker) and (plugins.source is None or not node.files)
    return None if may_be_enabled_later else False


def _failed_import(broker: BrokerBuilder, config: NodeConfig, loading: Loading) -> Iterator[Prerequisite]:
    """Yield a fault if a new node cannot import its definitions, or an assumption if it may not be able to.

    The fault is located at the setting that loads them, because an excerpt of the entry could show a login.
    """
    server = rabbit(broker)
    node = server.node
    is_known = config.is_exhaustive and config.has_plain_entrypoint and config.distribution == "official"
    if not loading.files or loading.is_loaded is False or server.definitions.partial:
        return
    if any(problem.code == "MOM813" for problem in broker.problems):
        return  # That finding already explains why the import fails.
    setting = broker.at(loading.setting or config.container.service)
    # An import precedes the calls of any script, and another back end for logins does not change it.
    faults = [*_permissions_without_vhost(server.definitions, config, loading)]
    # The other faults are certain only if the node creates no default user or virtual host.
    has_later_changes = config.container.requests or server.inputs.has_other_rights
    if loading.replaces_defaults and is_known and not has_later_changes:
        faults = [*_import_faults(server.definitions), *faults]
    for at, description, advice in faults[:1]:
        file, line = posixpath.basename(broker.file_of(at)), at.line + 1
        fault = phrase("import-fails", file=file, line=line, what=description)
        subject = f"the node imports its definitions, although the entry on line {line} of `{file}` {description}"
        failed = Prerequisite(setting, subject, is_met=None, fault=fault, advice=advice)
        if node is not None and is_known and loading.setting is not None:
            node.failed_import = failed
        else:
            yield failed


def _fails_on_every_node(cluster: Sequence[BrokerBuilder], linker: Linker) -> bool:
    """Return whether the input shows all nodes of a cluster, and none can import its definitions."""
    for broker in cluster:
        node = rabbit(broker).node
        if node is None or node.failed_import is None or node.has_unknown_member or node.discovery:
            return False
        if any(linker.broker_at(broker, address) is None for address in node.members):
            return False
    return True


def _permissions_without_vhost(
    definitions: RabbitDefinitions, config: NodeConfig, loading: Loading
) -> Iterator[tuple[At, str, str]]:
    """Yield the location, the description and the advice of each imported permission in an undeclared virtual host."""
    users = definitions.users
    existing = set(users.imported_vhosts)
    if not loading.replaces_defaults:
        default = config.startup.variable("RABBITMQ_DEFAULT_VHOST", "RABBITMQ_VHOST")
        existing |= {"/", config.value("default_vhost"), default.value if default else ""}
    if unknown_names(" ".join(existing)):
        return
    for vhost in users.imported_permissions:
        if vhost.text not in existing and not unknown_names(vhost.text):
            advice = "add the virtual host to `vhosts`, or remove the permission"
            yield vhost.at, phrase("entry-without-vhost", vhost=vhost.text[:80]), advice


def _import_faults(definitions: RabbitDefinitions) -> Iterator[tuple[At, str, str]]:
    """Yield the location, the description and the advice of each entry that fails the import."""
    users = definitions.users
    if unknown_names(" ".join((*users.names, *users.creators, *definitions.vhosts))):
        return
    for key in definitions.refused:
        advice = "use a documented value; write numbers and booleans without quotes, and names with quotes"
        yield key.at, phrase("invalid-value-of-key", key=key.text), advice
    for at in users.invalid_hashes:
        yield at, phrase("hash-not-base64"), "generate the hash with `rabbitmqctl hash_password`"
    for (_, name), patterns in users.patterns.items():
        pattern = next(filter(None, patterns.values()), None)
        if name not in users.passwords and pattern is not None:
            yield pattern.at, phrase("permission-without-user"), "add the user to `users`, or remove the permission"
    for name, vhost in definitions.vhosts.items():
        has_exchange = any(exchange.declared for exchange in vhost.exchanges.values())
        has_objects = has_exchange or vhost.queues or vhost.policies or vhost.shovels or vhost.upstreams
        if has_objects and name not in users.creators:
            advice = "add it to `vhosts`; a node that loads definitions creates no default virtual host"
            yield vhost.at, phrase("entry-without-vhost", vhost=name), advice


def _link_files(broker: BrokerBuilder, config: NodeConfig) -> Iterator[Prerequisite]:
    """Yield the need for each TLS file in a link's URI. A link with several URIs may use another one."""
    server = rabbit(broker)
    links = [(federation.upstream.uris, federation.route.at) for federation in server.federations]
    links += ((end.uris, shovel.route.at) for shovel in server.shovels for end in (shovel.source, shovel.target))
    for uris, at in dict.fromkeys(links):
        if len(uris) == 1 and uris[0].text.lower().startswith("amqps://"):
            query = query_of(uris[0])
            for key in _TLS_FILES:
                if key in query:
                    yield file_prerequisite(config.container, query[key], config.stock, setting=key, at=at, links=(at,))

"""Finds the plugins that a RabbitMQ node enables."""

from __future__ import annotations

import re
from typing import Final, NamedTuple

from momlint.readers.products.rabbitmq.nodes.node_config import PLUGINS_FILE, NodeConfig
from momlint.readers.products.text import read_text
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

#: Match the plugins that supply a function, or that depend on one that does. Each name follows ``rabbitmq_``.
SHOVEL: Final = "shovel(?:_management|_prometheus)?"
EXCHANGE_FEDERATION: Final = "exchange_federation|federation(?:_management|_prometheus)?"
QUEUE_FEDERATION: Final = "queue_federation|federation(?:_management|_prometheus)?"
MQTT_PLUGIN: Final = "mqtt|web_mqtt(?:_examples)?"
AMQP10_PLUGIN: Final = "amqp1_0"
MANAGEMENT: Final = "(?:federation_|shovel_|stream_)?management|top|tracing"

_BITNAMI_FILES: Final = ("/opt/bitnami/rabbitmq/etc/rabbitmq/enabled_plugins", "/bitnami/rabbitmq/conf/enabled_plugins")
#: Matches an Erlang list of plugin names with its final full stop, such as ``[rabbitmq_shovel, rabbitmq_mqtt].``.
#: An empty file enables no plugin.
_LIST: Final = re.compile(r"\s*(?:\[[\w\s,']*\]\s*\.\s*)?")


class Plugins(NamedTuple):
    """The plugins of a node. `source` is the list in the repository, or None if the image supplies it."""

    names: frozenset[str] = frozenset()
    #: Whether the node has no other plugins.
    is_complete: bool = False
    source: Sourced | None = None
    advice: str = "add `{plugin}` to `enabled_plugins`"

    def offers(self, pattern: str) -> bool | None:
        """Return whether a plugin with a matching name is enabled, or None if that is unknown."""
        if any(re.fullmatch(f"rabbitmq_(?:{pattern})", name) for name in self.names):
            return True
        return False if self.is_complete else None


def read_plugins(config: NodeConfig) -> Plugins:
    """Return the plugins that the node starts with, and those that `rabbitmq-plugins` commands enable."""
    plugins = _initial(config)
    names, is_complete = set(plugins.names), plugins.is_complete and config.is_shown
    if config.erlang_sets("plugins"):
        names, is_complete = set(), False
    for request in config.container.requests:
        if len(request.path) != 2 or request.path[0].value != "plugins":
            continue
        name = request.path[1].value
        is_known = request.is_certain and not unknown_names(name)
        if request.method == "PUT" and is_known:
            names.add(name)
            continue
        is_complete = False
        if request.method == "DELETE":
            names = set() if unknown_names(name) else {other for other in names if not other.startswith(name)}
    return plugins._replace(names=frozenset(names), is_complete=is_complete)


def _initial(config: NodeConfig) -> Plugins:
    """Return the list that the node reads at boot."""
    startup, distribution = config.startup, config.distribution
    if variable := startup.variable("RABBITMQ_ENABLED_PLUGINS"):
        setting_name = (
            "`spec.rabbitmq.additionalPlugins`" if distribution == "operator" else "`RABBITMQ_ENABLED_PLUGINS`"
        )
        return _from_variable(variable, setting_name)
    if path := startup.variable("RABBITMQ_ENABLED_PLUGINS_FILE"):
        return _from_file(config, path.value) or Plugins()
    paths = _BITNAMI_FILES if distribution == "bitnami" else (PLUGINS_FILE,)
    for candidate in paths:
        if plugins := _from_file(config, candidate):
            return plugins
    if distribution == "bitnami":
        return _of_bitnami(config)
    if distribution == "official" and config.has(PLUGINS_FILE):
        return _of_official(config)
    return Plugins()


def _from_variable(variable: Sourced, setting_name: str) -> Plugins:
    names = re.findall(r"(?<![\w{$])\w+", variable.value)
    is_complete = not unknown_names(variable.value) and variable.value != "ALL"
    return Plugins(frozenset(names), is_complete, variable, f"add `{{plugin}}` to {setting_name}")


def _from_file(config: NodeConfig, path: str) -> Plugins | None:
    file = config.startup.optional(path)
    if file is None:
        return None
    text = read_text(file.data, file.name, latin1=True)[0]
    code = re.sub("%.*", "", text.text)
    if not _LIST.fullmatch(code) or path in config.container.edited:
        return Plugins()
    source = Sourced(code, file.name, text, text.span(0, len(text.text.rstrip())))
    return Plugins(frozenset(re.findall(r"\w+", code)), config.distribution != "host", source)


def _of_official(config: NodeConfig) -> Plugins:
    """Return the plugins of the official image. Only its tag decides whether it has the management plugin."""
    image = config.container.image
    has_management = "management" in image
    names = {"rabbitmq_prometheus", "rabbitmq_management"} if has_management else {"rabbitmq_prometheus"}
    advice = f"mount a file at `{PLUGINS_FILE}` that lists `{{plugin}}` and the other plugins that you use"
    return Plugins(frozenset(names), config.is_exhaustive, advice=advice)


def _of_bitnami(config: NodeConfig) -> Plugins:
    """Return the list that the Bitnami image writes if it finds none."""
    variable = config.startup.variable("RABBITMQ_PLUGINS")
    if variable is None:
        advice = "set `RABBITMQ_PLUGINS` to `{plugin}` and the other plugins that you use"
        plugins = Plugins(frozenset({"rabbitmq_management"}), is_complete=True, advice=advice)
    else:
        plugins = _from_variable(variable, "`RABBITMQ_PLUGINS`")
    mounts = config.container.mounts or ()
    may_have_file = any(path.startswith(mount.target) and mount.name for mount in mounts for path in _BITNAMI_FILES)
    return plugins._replace(is_complete=plugins.is_complete and config.is_exhaustive and not may_have_file)

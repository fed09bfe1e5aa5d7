"""Converts the ``EMQX_*`` variables of a container to the highest layer of EMQX's configuration.

In EMQX 4, the ``EMQX_BRIDGE__MQTT__*`` variables become settings of the bridge plugin.

The settings of two bridges whose names differ only in case are merged, although EMQX keeps them apart.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from momlint.readers.formats.containers import Container
from momlint.readers.products.builder import BrokerBuilder
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.settings import add_text
from momlint.source.generated_text import TextBuilder
from momlint.source.origin import Sourced
from momlint.source.values import Scalar

#: The variables that define links. A number in the name selects a list item, which is not supported.
SUPPORTED = r"EMQX_(?!.*__[0-9]+(?:__|$))(?:BRIDGES|CONNECTORS|ACTIONS|SOURCES|RULE_ENGINE)(?:__[\w-]+)?$"

#: Matches ``EMQX_BRIDGE__MQTT__AWS__START_TYPE``. The groups hold the bridge (``AWS``) and the key (``START_TYPE``).
_VARIABLE: Final = re.compile(r"EMQX_BRIDGE__MQTT__([A-Za-z0-9]+(?:[_-][A-Za-z0-9]+)*)__(\w+)")
_PLUGIN_FILE: Final = "/plugins/emqx_bridge_mqtt.conf"
_STOCK_NAME: Final = "aws"
#: The bridge in the image's own plugin file.
_STOCK_BRIDGE: Final = {
    "address": "127.0.0.1:1883",
    "proto_ver": "mqttv4",
    "start_type": "manual",
    "clientid": "bridge_aws",
    "clean_start": "true",
    "username": "user",
    "forwards": "topic1/#,topic2/#",
    "forward_mountpoint": "bridge/aws/${node}/",
    "ssl": "off",
}


def add_environment(broker: BrokerBuilder, environment: Mapping[str, Sourced]) -> int | None:
    """Add the supported variables to `broker` as HOCON. Return the text's number, or None if there are none."""
    names = (name for name in sorted(environment) if re.match(SUPPORTED, name) and not name.endswith("PASSWORD"))
    values = {name: Scalar.of(environment[name]) for name in names if environment[name].value}
    if not values:
        return None
    builder = TextBuilder(next(iter(values.values())))
    for name, value in values.items():
        builder.add(name.removeprefix("EMQX_").lower().replace("__", ".") + " = ", value)
        if value.value.lstrip().startswith(("[", "{", '"')):
            builder.add(value.value)
        else:
            builder.add_json(value._replace(plain=True))
        builder.add("\n")
    name = f"{broker.id}/environment.hocon"
    file, broker.origins[name] = builder.build(name)
    return add_text(broker, file)


def add_bridge_variables(broker: BrokerBuilder, container: Container, variables: Mapping[str, Scalar]) -> int | None:
    """Add the `variables` to `broker` in the flat format. Return the text's number, or None if there are none."""
    bridges: dict[str, dict[str, Scalar]] = {}
    for name, value in variables.items():
        _, _, bridge, *path = name.lower().split("__")
        if path != ["password"]:
            bridges.setdefault(bridge, {})[".".join(path)] = value
    if not bridges:
        return None
    builder = TextBuilder(next(iter(variables.values())))
    for bridge, settings in bridges.items():
        first = next(iter(settings.values()))
        for key, default in _defaults(bridge, broker, container).items():
            if key not in settings:
                builder.add(f"bridge.mqtt.{bridge}.{key} = {default}\n", first)
        for key, value in settings.items():
            builder.add(f"bridge.mqtt.{bridge}.{key} = ", value)
            builder.copy(value)
            builder.add("\n")
    name = f"{broker.id}/environment.conf"
    file, broker.origins[name] = builder.build(name)
    return add_text(broker, file)


def with_upper_case_names(container: Container) -> Container:
    """Return a container of EMQX 5 or later with one spelling for the variables of its settings.

    The prefix ``EMQX_`` must be in upper case. EMQX converts the rest to lower case, and applies the variables in the
    order of their names. A name without ``__`` stays as it is, because a start script may read it.
    """
    environment = dict(container.environment)
    for name in sorted(container.environment):
        if name.startswith("EMQX_") and "__" in name and not name.isupper():
            environment[name.upper()] = environment.pop(name)
    return container._replace(environment=environment)


def bridge_variables(container: Container, context: ReaderContext) -> dict[str, Scalar]:
    """Return the variables that certainly configure a bridge. EMQX 5 ignores them, and EMQX 4 needs the plugin."""
    version, plugins = context.version, container.environment.get("EMQX_LOADED_PLUGINS")
    if not version.numbers or version.at_least(5) or "CUTTLEFISH_ENV_OVERRIDE_PREFIX" in container.environment:
        return {}
    if plugins is None or "emqx_bridge_mqtt" not in re.findall(r"\w+", plugins.value):
        return {}
    variables = {}
    for name, value in container.environment.items():
        match = _VARIABLE.fullmatch(name)
        # Before 4.3, the entrypoint only replaces the settings that the plugin's file lists.
        if match and "\n" not in value.value and (version.at_least(4, 3) or match[1].lower() == _STOCK_NAME):
            variables[name] = Scalar.of(value)
    return variables


def _defaults(bridge: str, broker: BrokerBuilder, container: Container) -> Mapping[str, str]:
    """Return the settings that a bridge has without its variables, unless a file of the repository states them."""
    if any(re.search(rf"(?m)^[ \t]*bridge\.mqtt\.{re.escape(bridge)}\.", text.text) for _, text in broker.texts):
        return {}
    if bridge == _STOCK_NAME and not any(path.endswith(_PLUGIN_FILE) for path in container.paths):
        return _STOCK_BRIDGE
    return {"start_type": "manual"}

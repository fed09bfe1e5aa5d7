"""Reads the name and the Erlang cookie with which a RabbitMQ node joins its cluster."""

from __future__ import annotations

import re
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import Final

from momlint.readers.formats.filesystem import below
from momlint.readers.products.container_files import is_stand_in
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

_COOKIE_FILE: Final = "/var/lib/rabbitmq/.erlang.cookie"


@dataclass(frozen=True)
class NodeIdentity:
    """`name` and `cookie` are empty if each new container gets a random one, and None if they are unknown."""

    service: Sourced
    name: str | None
    cookie: str | None = field(repr=False)
    #: The node names that it lists or joins.
    peers: Sequence[Sourced]
    #: The volume that keeps a generated cookie, if any.
    cookie_volume: str | None


def read_identity(config: NodeConfig, peers: Sequence[Sourced]) -> NodeIdentity | None:
    """Return the identity of a stock node whose settings are all shown."""
    if not config.is_exhaustive or config.distribution not in ("official", "bitnami"):
        return None
    volumes = (volume for volume in config.container.volumes or () if below(_COOKIE_FILE, volume.target) is not None)
    volume = next((volume.source for volume in volumes), None)
    return NodeIdentity(config.container.service, _name(config), _cookie(config), peers, volume)


def _name(config: NodeConfig) -> str | None:
    if config.container.platform != "docker" or config.erlang_sets("-s?name"):
        return None
    if config.distribution == "bitnami":
        stated = config.startup.variable("RABBITMQ_NODE_NAME", "RABBITMQ_NODENAME")
        return stated.value if stated and "@" in stated.value and not unknown_names(stated.value) else None
    stated, host = config.startup.variable("RABBITMQ_NODENAME"), config.startup.variable("HOSTNAME")
    name = stated.value if stated else "rabbit"
    if "@" not in name:
        if host is None:
            return "" if config.container.has_stable_host_name is False else None
        name = f"{name}@{host.value}"
    return None if unknown_names(name) or "$" in name else name


def _cookie(config: NodeConfig) -> str | None:
    """Return the cookie. The variable overrides a flag of the runtime, which overrides the file."""
    startup, container = config.startup, config.container
    if config.distribution == "bitnami":
        variable = startup.variable("RABBITMQ_ERLANG_COOKIE", "RABBITMQ_ERL_COOKIE")
        return _literal(variable.value) if variable else None
    if variable := startup.variable("RABBITMQ_ERLANG_COOKIE"):
        return _literal(variable.value)
    arguments = [value.value for name, value in container.environment.items() if re.search("SERVER.*ARGS|^ERL_", name)]
    arguments += (word.value for word in (*container.entrypoint, *container.command))
    if flag := re.search(r"-setcookie\s+(\S+)", " ".join(arguments)):
        return _literal(flag[1].strip("\"'"))
    if any(map(unknown_names, arguments)) or startup.variable("HOME", "RABBITMQ_ERLANG_COOKIE_FILE"):
        return None
    if file := startup.optional(_COOKIE_FILE):
        return _literal(file.data.decode("latin-1").strip())
    is_mounted = any("cookie" in mount.target or unknown_names(mount.target) for mount in container.mounts or ())
    return None if is_mounted or container.volumes is None or container.has_optional_variables else ""


def _literal(cookie: str) -> str | None:
    is_placeholder = bool(unknown_names(cookie)) or (is_stand_in(cookie) and not cookie.isalpha())
    return cookie if cookie and not is_placeholder else None

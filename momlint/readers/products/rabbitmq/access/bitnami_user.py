"""Finds the password that Bitnami's image gives the default user of a mounted configuration, as its chart uses it."""

from __future__ import annotations

from typing import Final

from momlint.readers.formats.filesystem import below
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig
from momlint.source.origin import Sourced

_MOUNTED_CONFIG: Final = "/bitnami/rabbitmq/conf/rabbitmq.conf"
_INIT_SCRIPTS: Final = "/docker-entrypoint-initdb.d"


def bitnami_password(config: NodeConfig) -> Sourced | None:
    """Return the password that the first start sets, or None if the image may create other users or virtual hosts."""
    container, variable = config.container, config.startup.variable
    if config.distribution != "bitnami" or not config.is_exhaustive or _MOUNTED_CONFIG not in container.paths:
        return None
    mounts = container.mounts or ()
    if variable("RABBITMQ_VHOSTS") or any(below(mount.target, _INIT_SCRIPTS) is not None for mount in mounts):
        return None
    user = variable("RABBITMQ_USERNAME")
    if user is None or user.value != config.value("default_user"):
        return None
    if not _is_yes(variable("RABBITMQ_SECURE_PASSWORD")) or _is_yes(variable("RABBITMQ_LOAD_DEFINITIONS")):
        return None
    path = variable("RABBITMQ_PASSWORD_FILE")
    if path is None:
        return variable("RABBITMQ_PASSWORD")
    content = next((mount.content for mount in mounts if mount.target == path.value), None)
    if content is None:
        return path._replace(value="${password}")
    return content.sourced()._replace(value=content.value.rstrip("\n"))


def _is_yes(switch: Sourced | None) -> bool:
    return switch is not None and switch.value.lower() in ("1", "yes", "true")

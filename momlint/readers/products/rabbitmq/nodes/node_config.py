"""The configuration of one RabbitMQ node, and how much of it the repository shows."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, Literal, TypeAlias

from momlint.readers.formats.containers import Container
from momlint.readers.products.container_files import StockImage, has_path, may_change_files
from momlint.readers.products.rabbitmq.syntax.conf_syntax import ConfFile
from momlint.readers.products.script_launch import ScriptLaunch
from momlint.source.decoding import Text
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

#: A ``host`` is a machine that a playbook or a script configures.
Distribution: TypeAlias = Literal["official", "bitnami", "operator", "host", "custom"]

PLUGINS_FILE: Final = "/etc/rabbitmq/enabled_plugins"
#: The file in which the official image lets `guest` log in from other machines.
IMAGE_DEFAULTS: Final = "/etc/rabbitmq/conf.d/10-defaults.conf"
#: The value of ``RABBITMQ_ENABLED_PLUGINS_FILE`` in the pods of the Cluster Operator.
OPERATOR_PLUGINS_FILE: Final = "/operator/enabled_plugins"

_OFFICIAL_IMAGE: Final = StockImage(
    (PLUGINS_FILE, IMAGE_DEFAULTS), ("/opt/rabbitmq", "/var/lib/rabbitmq", "/plugins"), working_dir="/"
)
_OFFICIAL: Final = re.compile(r"(?:docker\.io/)?(?:library/)?rabbitmq")
_BITNAMI: Final = re.compile(r"(?:.*/)?bitnami(?:legacy)?/rabbitmq")
#: Matches a mount path that may hold settings, such as ``/etc/rabbitmq/conf.d``, ``/x/my.conf`` or ``${TARGET}``.
_CONFIG_MOUNT: Final = re.compile(
    r"/etc|(?:/opt/bitnami/rabbitmq)?/etc/rabbitmq(?:/conf\.d)?|/bitnami(?:/rabbitmq(?:/conf)?)?|.*\.conf(?:ig)?|.*\$.*"
)


def is_written(value: str, text: Text, lines: range) -> bool:
    """Return whether one of these lines has a value literally. A variable or its default can change at deployment."""
    source = "\n".join(text.lines[lines.start : lines.stop])
    is_default = re.search(rf"\$\{{\w+:?[-=][^}}]*{re.escape(value)}", source) is not None
    return value in source and not is_default and not unknown_names(value)


def written_value(setting: Sourced) -> str | None:
    """Return the value of a setting, or None if it comes from a variable."""
    lines = range(setting.span.start.line - 1, setting.span.end.line)
    return setting.value if is_written(setting.value, setting.text, lines) else None


@dataclass(frozen=True)
class NodeConfig:
    """`settings` come from the ``.conf`` files. `erlang` holds the Erlang files and arguments, without comments."""

    startup: ScriptLaunch
    settings: Mapping[str, Sourced]
    erlang: Sequence[Sourced]
    files: Sequence[ConfFile] = ()

    @property
    def has_unread_line(self) -> bool:
        """Return whether a ``.conf`` file has a line that is neither a setting nor a comment."""
        return any(file.invalid_lines or file.has_include for file in self.files)

    @property
    def container(self) -> Container:
        """Return the node's container."""
        return self.startup.container

    @cached_property
    def distribution(self) -> Distribution:
        """Return what supplies the node's defaults."""
        container, plugins_file = self.container, self.startup.variable("RABBITMQ_ENABLED_PLUGINS_FILE")
        if container.mounts is None:
            return "operator" if plugins_file and plugins_file.value == OPERATOR_PLUGINS_FILE else "host"
        if unknown_names(container.image.rpartition(":")[0] or container.image):
            return "custom"
        if _OFFICIAL.fullmatch(container.repository):
            return "official"
        return "bitnami" if _BITNAMI.fullmatch(container.repository) else "custom"

    @cached_property
    def is_shown(self) -> bool:
        """Return whether no custom image, script, unknown mount or environment file can override the settings."""
        container = self.container
        has_unknown_mount = any(_CONFIG_MOUNT.fullmatch(mount.value.rstrip("/")) for mount in container.opaque)
        has_environment_file = "RABBITMQ_CONF_ENV_FILE" in container.environment or any(
            path.endswith("rabbitmq-env.conf") for path in container.paths
        )
        is_overridden = has_unknown_mount or has_environment_file or may_change_files(container)
        return self.distribution != "custom" and not is_overridden

    @cached_property
    def is_exhaustive(self) -> bool:
        """Return whether the input shows every setting, so that an absent one has its default."""
        container = self.container
        if not self.is_shown or not container.is_environment_known or "*" in container.environment:
            return False
        if self.distribution == "official":
            # A mounted folder may get a configuration that is not in the repository.
            return self.has("/etc/rabbitmq/rabbitmq.conf") is not None and self.has(IMAGE_DEFAULTS) is not None
        return self.distribution != "host"

    @property
    def stock(self) -> StockImage | None:
        """Return the files of the image, if they are known."""
        return _OFFICIAL_IMAGE if self.distribution == "official" else None

    @property
    def has_plain_entrypoint(self) -> bool:
        """Return whether the official image is 3.9 or later. The entrypoint of earlier ones writes settings."""
        version, image = self.startup.context.version, self.container.image
        is_hidden = not version.numbers and ("@" in image or bool(unknown_names(image)))
        return version.at_least(3, 9) and not is_hidden

    def has(self, path: str) -> bool | None:
        """Return whether the container has a file, or None if that is unknown."""
        return has_path(self.container, path, self.stock)

    def value(self, key: str, default: str = "") -> str:
        """Return the value of a setting in the ``.conf`` files."""
        return self.settings[key].value if key in self.settings else default

    def erlang_sets(self, pattern: str) -> bool:
        """Return whether the Erlang configuration mentions a setting."""
        return any(re.search(pattern, text.value) for text in self.erlang)

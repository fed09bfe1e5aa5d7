"""The configuration of one RabbitMQ node, and how much of it the repository shows.

`find_definitions` finds the definitions that the node imports at boot, and decides whether it really does so.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from typing import Final, Literal, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import Container
from momlint.readers.products.container_files import StockImage, has_path, may_change_files
from momlint.readers.products.rabbitmq.syntax.conf_syntax import ConfFile
from momlint.readers.products.script_launch import ScriptLaunch
from momlint.source.decoding import Text
from momlint.source.files import File
from momlint.source.origin import Sourced
from momlint.source.placeholders import unknown_names

EXPORT: Final = "export the broker's definitions to the repository, and load them with `load_definitions`"
MANAGEMENT_KEY: Final = "management.load_definitions"
DEFINITIONS_KEYS: Final = ("definitions.local.path", "load_definitions", MANAGEMENT_KEY)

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


class Loading(NamedTuple):
    """The definitions of a node. `setting` names their path, and `key` is its name in ``rabbitmq.conf``, if any."""

    files: tuple[File, ...] = ()
    setting: Sourced | None = None
    key: str = ""
    #: Whether the node imports `files`, or None if that is unknown.
    is_loaded: bool | None = True

    @property
    def replaces_defaults(self) -> bool:
        """Return whether the node certainly skips its default user and virtual host."""
        return self.key not in ("", MANAGEMENT_KEY)


def find_definitions(config: NodeConfig) -> Loading:
    """Return the definitions from one file or from every file in a folder. Files that nothing loads count too."""
    startup, settings = config.startup, config.settings
    if "definitions.https.url" in settings:
        startup.gap(settings["definitions.https.url"], phrase("remote-definitions"), EXPORT)
        return Loading(is_loaded=None)
    key = next((key for key in DEFINITIONS_KEYS if key in settings), "")
    setting = settings.get(key)
    for text in config.erlang:
        match = re.search(r"""load_definitions[\s,"'\\]+([^\s"'\\]+)""", text.value)
        if match is not None:
            setting, key = text._replace(value=match[1]), ""
    named = setting or _named_by_variable(config)
    files = _files(config, named)
    if setting is not None or not files:
        return Loading(files, setting, key)
    if config.distribution == "bitnami":
        # The image writes the setting only into a configuration that it generates.
        return Loading(files, is_loaded=True if _is_switched_on(config) and not settings else None)
    is_certain = config.distribution == "official" and config.is_exhaustive and config.has_plain_entrypoint
    may_import = config.erlang_sets("definitions") or _has_import_call(config)
    return Loading(files, is_loaded=False if is_certain and not may_import else None)


def _has_import_call(config: NodeConfig) -> bool:
    return any(request.path and request.path[0].value == "definitions" for request in config.container.requests)


def _is_switched_on(config: NodeConfig) -> bool:
    switch = config.startup.variable("RABBITMQ_LOAD_DEFINITIONS")
    return switch is not None and switch.value.lower() in ("yes", "true")


def _named_by_variable(config: NodeConfig) -> Sourced | None:
    """Return the path that the variables of the Bitnami image name."""
    startup = config.startup
    switch = startup.variable("RABBITMQ_LOAD_DEFINITIONS")
    if switch is not None and switch.value.lower() in ("no", "false"):
        return None
    named = startup.variable("RABBITMQ_DEFINITIONS_FILE")
    # The Bitnami image uses a default path if loading is switched on and no variable names the file.
    if named is None and switch and _is_switched_on(config) and "bitnami" in config.container.image:
        return switch._replace(value="/app/load_definition.json")
    return named


def _files(config: NodeConfig, named: Sourced | None) -> tuple[File, ...]:
    """Return the definitions files at the path `named`, which is one file or a folder of JSON files.

    If `named` is None, look for ``definitions.json`` at the standard paths, unless a script imports definitions.
    """
    startup, container = config.startup, config.container
    if named is not None:
        inside = [path for path in container.paths if posixpath.dirname(path) == named.value.rstrip("/")]
        paths = [named._replace(value=path) for path in inside if path.endswith(".json")]
        if paths:
            return tuple(file for path in paths if (file := startup.required(path)))
    elif _has_import_call(config):
        return ()  # A script imports the file that the container holds.
    file = startup.config(named, [path for path in startup.standard_paths() if path.endswith("/definitions.json")])
    return () if file is None else (file,)


def is_written(value: str, text: Text, lines: range) -> bool:
    """Return whether one of these lines has a value literally. A variable or its default can change at deployment."""
    source = "\n".join(text.lines[lines.start : lines.stop])
    is_default = re.search(rf"\$\{{\w+:?[-=][^}}]*{re.escape(value)}", source) is not None
    return value in source and not is_default and not unknown_names(value)


def written_value(setting: Sourced) -> str | None:
    """Return the value of a setting, or None if it comes from a variable."""
    lines = range(setting.span.start.line - 1, setting.span.end.line)
    return setting.value if is_written(setting.value, setting.text, lines) else None

"""Finds the definitions that a RabbitMQ node imports at boot, and decides whether it really does so."""

from __future__ import annotations

import posixpath
import re
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.products.rabbitmq.nodes.node_config import NodeConfig
from momlint.source.files import File
from momlint.source.origin import Sourced

EXPORT: Final = "export the broker's definitions to the repository, and load them with `load_definitions`"
MANAGEMENT_KEY: Final = "management.load_definitions"
DEFINITIONS_KEYS: Final = ("definitions.local.path", "load_definitions", MANAGEMENT_KEY)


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

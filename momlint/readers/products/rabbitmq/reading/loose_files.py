"""Finds the neighbouring files that configure the same RabbitMQ broker, if no container groups them."""

from __future__ import annotations

import json
import posixpath
import re
from typing import Final

from momlint.readers.products.rabbitmq import has_static_shovels
from momlint.readers.products.rabbitmq.objects.users import OTHER_RIGHTS
from momlint.readers.products.text import optional_file
from momlint.source.decoding import decode
from momlint.source.files import File, Files

_ERLANG_NAMES: Final = ("advanced.config", "rabbitmq.config")
#: Matches ``load_definitions = /etc/defs.json`` or ``{load_definitions, "/etc/defs.json"}`` outside a comment. Group 1
#: holds the path.
_LOAD: Final = re.compile(rb"""(?m)^[^#%\n]*?(?:load_definitions|definitions\.local\.path)[\s=,"']+([^\s"']+)""")


def broker_files(file: File, files: Files) -> tuple[list[File], list[File]]:
    """Return the definitions files and the files with static shovels of the broker that `file` configures."""
    is_erlang = _has_shovels(file)
    name = posixpath.basename(file.name)
    # `north.advanced.config` goes with `north.definitions.json`.
    match = re.fullmatch(r"(.*?)(?:advanced|rabbitmq|definitions)(.*)\.(?:config|json)", name)
    prefix, suffix = match.groups() if match else ("", "")

    def beside(other: str) -> list[File]:
        stem, extension = posixpath.splitext(other)
        return _optional(files, file, f"{prefix}{stem}{suffix}{extension}")

    erlang = [file] if is_erlang else [neighbour for other in _ERLANG_NAMES for neighbour in beside(other)]
    main = _loaded_name([*beside("rabbitmq.conf"), *erlang])
    if is_erlang:
        loaded = _optional(files, file, main) if main.endswith(".json") else []
        if not loaded and match:
            loaded = beside("definitions.json")
        return loaded, erlang
    if match or name == main:
        return [file], [config for config in erlang if _has_shovels(config)]
    bases = [base for base in beside("definitions.json") if _extends(file, base)]
    return [*bases, file], []


def _loaded_name(configs: list[File]) -> str:
    """Return the name of the first definitions file that these config files load, or an empty string."""
    for config in configs:
        if setting := _LOAD.search(config.data):
            return posixpath.basename(setting[1].decode("utf-8", "replace"))
    return ""


def has_other_rights(file: File, files: Files) -> bool:
    """Return whether a configuration next to `file` takes permissions from another back end."""
    configs = (config for name in ("rabbitmq.conf", *_ERLANG_NAMES) for config in _optional(files, file, name))
    return any(OTHER_RIGHTS.search(config.data.decode("latin-1")) for config in configs)


def _has_shovels(file: File) -> bool:
    return not file.name.endswith(".json") and has_static_shovels(decode(file.data)[0].text.encode())


def _optional(files: Files, parent: File, name: str) -> list[File]:
    # Discovery reports a file that exists and cannot be read.
    file = optional_file(files, parent.name, name)
    return [file] if file else []


def _extends(file: File, base: File) -> bool:
    """Return whether `file` can be imported only after `base`, which declares its virtual hosts."""
    used = set(re.findall(r'"vhost"\s*:\s*"([^"]+)"', file.data.decode("utf-8", "replace"))) - {"/"}
    return bool(used) and not _vhosts(file) and used <= _vhosts(base)


def _vhosts(file: File) -> set[str]:
    try:
        return {vhost["name"] for vhost in json.loads(file.data)["vhosts"]}
    except (ValueError, LookupError, TypeError, RecursionError):
        return set()  # The reader reports a malformed file.

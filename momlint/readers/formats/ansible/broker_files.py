"""Decides which files on an Ansible-managed host belong to a broker.

A file belongs to a broker if its path or text identifies a product, or if another such file includes or names it.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable, Mapping
from functools import lru_cache
from pathlib import PurePosixPath
from typing import NamedTuple

from momlint.readers.formats.ansible.model import Installed, ManagedHost
from momlint.readers.formats.known_products import Products

CONFIG = re.compile(r"(?:\.(?:conf|config|cfg|hocon|json|xml|properties)|acl\w*|enabled_plugins)$")
#: The path of a file that may hold the settings of a client.
SETTINGS = re.compile(r"\.(?:ya?ml|properties|jsonc?|toml|ini|env|conf|cfg)$")
OTHER_PROGRAM = re.compile(r"/(?:systemd|init|supervisor|nginx|haproxy|telegraf|grafana|security|\w*sys\w+\.d)/")
#: An include outside a comment, such as ``include_dir /etc/mosquitto/conf.d``. Group 1 is the path.
_INCLUDE = re.compile(r"""(?m)^[^#\n]*?\b(?:include(?:_dir)? +|import resource=)["']?([^\s"';]+)""")


@lru_cache(maxsize=1024)
def product_of(path: str, text: str, products: Products) -> str | None:
    """Return the product that a file on a host configures."""
    name = posixpath.basename(products.without_template_suffix(path))
    for kind in filter(products.ansible.installations.__contains__, products.kinds):
        names, paths = products.ansible.installations[kind].names, products.ansible.installations[kind].paths
        # A product claims a file by its name or its path. Skip an empty pattern, which would match every path.
        if (names and re.fullmatch(names, name)) or (paths and re.search(paths, path)):
            return kind
    return products.kind_of(re.sub(r"\.cfg$", ".conf", name), text.encode("utf-8", "replace"))


def looks_like_config(path: str, template: str, products: Products) -> bool:
    """Return whether a template may give a broker's config. `path` need not have its suffix yet."""
    text = re.sub(r"\{\{.{0,200}?\}\}", "1", template)
    if CONFIG.search(path):
        paths = [path]
    elif text.lstrip().startswith("<"):
        paths = ["any.xml"]
    else:
        paths = ["any.conf", "any.properties"]
    return any(product_of(candidate, text, products) for candidate in paths)


def included_paths(files: Iterable[Installed]) -> list[str]:
    """Return the files and folders that config files include, as written."""
    return [name.rstrip("/") for file in files for name in _includes(file.text)]


@lru_cache(maxsize=256)
def _includes(text: str) -> list[str]:
    return _INCLUDE.findall(text)


def has_broker(host: ManagedHost, products: Products) -> bool:
    """Return whether tasks configure a broker on a host."""
    return any(host.requests.values()) or any(
        product_of(path, file.text, products) for path, file in host.files.items()
    )


class PathPatterns(NamedTuple):
    """`parts` matches any part of a broker file's path. `ends` matches the end of a parent folder's path."""

    parts: re.Pattern[str]
    ends: re.Pattern[str]


def path_pattern(files: Mapping[str, Installed], products: Products) -> PathPatterns:
    """Return the patterns that a task's destination must match to affect one of a broker's `files`.

    They are applied to unrendered templates, so they match single names and folder suffixes, not whole paths.
    """
    paths = [PurePosixPath(path) for path in (*files, *included_paths(files.values()))]
    names = {name for path in paths for name in (path.stem, path.parent.name) if name not in ("", "etc")}
    folders = {folder.parts for path in paths for folder in path.parents[:-1]}
    # The start of a path may be computed.
    ends = {"/+".join(map(re.escape, parts[start:])) for parts in folders for start in range(len(parts))}
    words = [rf"(?<![a-z]){re.escape(name)}(?![a-z])" for name in sorted(names)]
    parts = re.compile("|".join([products.ansible.words, *words, r"^\*$"]), re.IGNORECASE)
    return PathPatterns(parts, re.compile(rf"^/*(?:{'|'.join(sorted(ends)) or '(?!)'})/*$"))


def is_read(path: str, host: ManagedHost) -> bool:
    """Return whether a broker on a host reads a file or folder, or its config names it."""
    files = host.expected | host.files
    folder, name = posixpath.split(path)
    is_config = CONFIG.search(path) is not None and not OTHER_PROGRAM.search(path)
    if path in files or (is_config and any(name in file.text for file in files.values())):
        return True
    for owner, file in files.items():
        for included in included_paths([file]):
            # In a container, the folder of the config file has another path.
            beside = posixpath.join(posixpath.dirname(owner), posixpath.basename(included))
            places = (posixpath.normpath(posixpath.join(posixpath.dirname(owner), included)), beside)
            if path in places or (folder in places and CONFIG.search(path)):
                return True
    return False

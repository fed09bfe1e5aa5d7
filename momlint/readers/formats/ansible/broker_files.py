"""Decides which files on an Ansible-managed host belong to a broker.

A file belongs to a broker if its path or text identifies a product, or if another such file includes or names it. A
systemd unit or its override may also start a broker with the file.

`apply_other_module` finds the broker files that a module may change in a way that momlint does not evaluate.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterable, Iterator, Mapping
from functools import lru_cache
from pathlib import PurePosixPath
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.allow_lists import allow_lists
from momlint.readers.formats.ansible.repository import AnsibleRepository
from momlint.readers.formats.ansible.tasks import COMMANDS, FREE_FORM, Installed, ManagedHost, Task, path_arguments
from momlint.readers.formats.filesystem import below, container_path
from momlint.readers.formats.known_products import Products
from momlint.source.jinja.filters import flatten

#: A line such as ``ExecStart=-/usr/sbin/mosquitto``. Group 1 is the command with its continuation lines, and without
#: systemd's prefixes.
_START = re.compile(r"(?m)^[ \t]*ExecStart *= *[-@+!:]*((?:.*\\\r?\n)*+.*)")
#: An option such as ``-c /etc/a.conf`` or ``--config-file=/etc/a.conf``. Group 1 is the path.
_CONFIG = re.compile(r"""\s(?:-c|--?conf(?:ig(?:-file)?)?)[\s\\=]+["']?([^\s"']+)""")

_DESTINATIONS = ("dest", "path", "destination", "destfile", "file")

CONFIG = re.compile(r"(?:\.(?:conf|config|cfg|hocon|json|xml|properties)|acl\w*|enabled_plugins)$")
#: The path of a file that may hold the settings of a client.
SETTINGS = re.compile(r"\.(?:ya?ml|properties|jsonc?|toml|ini|env|conf|cfg)$")
OTHER_PROGRAM = re.compile(r"/(?:systemd|init|supervisor|nginx|haproxy|telegraf|grafana|security|\w*sys\w+\.d)/")
#: An include outside a comment, such as ``include_dir /etc/mosquitto/conf.d``. Group 1 is the path.
_INCLUDE = re.compile(r"""(?m)^[^#\n]*?\b(?:include(?:_dir)? +|import resource=)["']?([^\s"';]+)""")


def start_commands(unit: str, repository: AnsibleRepository) -> list[str]:
    """Return the commands in a unit's template that may start a broker with a config file."""
    commands = filter(_CONFIG.search, _START.findall(unit))
    return [command for command in commands if repository.broker_word.search(re.split(r"\s-", command)[0])]


def record_start(command: str, task: Task, host: ManagedHost) -> None:
    """Record the config file of a command that a task writes to a unit."""
    line = task.variables.text(task.at.with_value(command))
    if task.repository.products.starts_broker(line.split()):
        for path in _CONFIG.findall(line):
            message = phrase("config-not-read", path=path, why=phrase("not-in-repository"))
            host.started[host_path(path)] = task.at.problem(message, "write it with `template`, as a `.conf` file")


def apply_other_module(task: Task, host: ManagedHost) -> bool:
    """Record what an unlisted module or a command may change. Return whether that concerns a broker."""
    if task.repository.broker_word.search(task.module):
        task.repository.report(not_evaluated(task))
        return True
    if destination := task.argument(*_DESTINATIONS).value:
        source = posixpath.basename(task.argument("url", "src").value)
        return write_unknown(task, host, destination, posixpath.join(destination, source), is_tree=True)
    if task.module in COMMANDS:
        command = task.argument("cmd", FREE_FORM).value or " ".join(_texts(task, "argv"))
    else:
        command = "\n".join(f"- {text}" for name in path_arguments(task.arguments) for text in _texts(task, name))
    chdir = re.search(r"\bchdir=(\S+)", command)
    folder = chdir[1] if chdir else task.argument("chdir").value
    paths = [posixpath.join(folder, word) for word in _operands(task, command)]
    return write_unknown(task, host, *(path for path in paths if path.startswith(("/", "${"))))


def not_evaluated(task: Task) -> Problem:
    """Return the gap of a task that changes a broker in an unknown way."""
    return task.at.problem(phrase("task-not-evaluated", module=task.module), "write the whole file with `template`")


def write_unknown(task: Task, host: ManagedHost, *paths: str, is_tree: bool = False) -> bool:
    """Record that files or folders get unknown content. With `is_tree`, that includes all folders below them."""
    products, changed = task.repository.products, set()
    for path in (host_path(path) for path in paths):
        host.ignored.add(path)
        if product_of(path, "", products) or is_read(path, host):
            changed.add(path)
        elif host.is_configured or host.expected:
            fragments = [path]
            if task.repository.broker_word.fullmatch(posixpath.basename(path)):
                fragments.append(f"{path}/conf.d")
            changed.update(folder for folder in fragments if product_of(f"{folder}/any.conf", "", products))
            for known in (*host.files, *included_paths((host.expected | host.files).values())):
                if (rest := below(known, path)) and (is_tree or "/" not in rest):
                    changed.add(known)
    host.unknown.update(dict.fromkeys(sorted(changed), not_evaluated(task)))
    return bool(changed)


def host_path(path: str) -> str:
    """Return the normalised path on a host. An unknown part becomes an ordinary name."""
    return container_path("/", re.sub(r"[${}]", "_", path))


def _texts(task: Task, name: str) -> list[str]:
    return [item for item in flatten([task.variables.evaluate(task.arguments.get(name))]) if isinstance(item, str)]


def _operands(task: Task, script: str) -> Iterator[str]:
    """Yield the words of a shell script that may name a file which it changes."""
    script = re.sub(r"\b(?:creates|removes|chdir)=\S+|\\\n", " ", script)
    for command in re.split(r"[;|&\n(`]", script):
        words = [word for word in re.findall(r"""[^\s"'=<>),]+""", command) if word != "sudo"]
        program = posixpath.basename(words[0]) if words else ""
        is_harmless = allow_lists("ansible")["program"].find(program) or task.repository.broker_word.search(program)
        if is_harmless:  # Only its output redirections write files.
            yield from re.findall(r""">\s*["']?([^\s"']+)""", command)
        else:
            yield from words[1:]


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

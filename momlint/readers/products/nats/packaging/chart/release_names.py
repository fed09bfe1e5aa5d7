"""Finds the release name and namespace of a values file, which the file itself does not state."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator
from glob import escape
from typing import NamedTuple

from momlint.base.access import Access
from momlint.base.labels import VARIANT_WORDS
from momlint.readers.formats.filesystem import open_source
from momlint.source.values import Scalar, folder_of, join

_GENERIC = frozenset(("values", "nats", "helm", "chart", "charts", "k8s", "kubernetes", "deploy", "config", ""))
_COMMAND = re.compile(r"\bhelm +(?:install|upgrade)\b(.{1,2000})")
#: An option of ``helm`` with its value, such as ``-f values.yaml``, or a switch, such as ``--wait``.
_OPTION = re.compile(r" (?:-[fn]|--(?:values|namespace|set\S*|version|kube\S*|timeout|repo))[ =]+\S+| -\S+")


class ChartInstallation(NamedTuple):
    """A release's name and namespace. `earlier` lists the values files that its command passes first.

    `commands` are all commands that install the file. `charts` are the folders that may hold a local chart.
    """

    name: str
    namespace: str = "default"
    is_stated: bool = False
    earlier: tuple[str, ...] = ()
    commands: tuple[Scalar, ...] = ()
    charts: tuple[str, ...] = ()


def split_environment(file: str) -> tuple[str, str]:
    """Split ``a/values-prod.yaml`` into ``a/values.yaml`` and ``prod``. Other files have an empty environment."""
    stem, suffix = os.path.splitext(os.path.basename(file))
    for word in re.split("[._-]", stem):
        if word in VARIANT_WORDS:
            rest = re.sub(rf"[._-]{word}(?![^._-])|^{word}(?:[._-]|$)", "", stem)
            return join(folder_of(file), (rest or "values") + suffix), word
    return file, ""


def installation_of(file: str, access: Access) -> ChartInstallation:
    """Return how a nearby ``helm`` command installs a file. Without one, derive a name from the file's path."""
    path = os.path.abspath(file).replace(os.sep, "/")
    installations = []
    for located in _commands(file, access):
        command = re.sub("[\"']", "", located.value)
        files = re.findall(r" (?:-f|--values)[ =]+(\S+)", command)
        # Find `file` among the command's values files. Their paths may start with a variable or with `../`.
        tails = [re.sub(r"^.*\$[^/]*/|^(?:\.+/)+", "", values_file) for values_file in files]
        index = next((index for index, tail in enumerate(tails) if path.endswith(f"/{tail}")), None)
        # The operands are the release name and the chart, which is captured if it is a local folder.
        name = re.match(r" *([a-z0-9-]+) +(\.\S+)?", _OPTION.sub("", command))
        if index is not None:
            namespace = re.search(r" (?:-n|--namespace)[ =]+([a-z0-9-]+)", command)
            earlier = (
                join(folder_of(file), os.path.relpath(values_file, folder_of(files[index])))
                for values_file in files[:index]
            )
            folders = (located.source.folder, join(located.source.folder, ".."))
            charts = tuple(join(folder, name[2]) for folder in folders) if name and name[2] else ()
            stated = name[1] if name else _name_from_path(file, access), namespace[1] if namespace else "default"
            installations.append(ChartInstallation(*stated, bool(name), tuple(earlier), (located,), charts))
    if not installations:
        return ChartInstallation(_name_from_path(file, access))
    installations.sort(key=lambda installation: not installation.is_stated)
    return installations[0]._replace(commands=tuple(installation.commands[0] for installation in installations))


def _name_from_path(file: str, access: Access) -> str:
    parts = os.path.splitext(os.path.relpath(split_environment(file)[0], access.root_for(file)))[0].split(os.sep)
    names = (
        "-".join(word for word in re.split("[^a-z0-9]", part.lower()) if word not in _GENERIC) for part in parts[::-1]
    )
    return next(filter(None, names), "nats")


def _commands(file: str, access: Access) -> Iterator[Scalar]:
    """Yield the arguments of each ``helm install`` or ``helm upgrade`` in the shell scripts and Makefiles near a file.

    The search covers the file's folder, the two folders above it, and the ``scripts`` folder in each of them.
    """
    folders = [join(folder_of(file), "../" * depth + sub) for depth in range(3) for sub in ("", "scripts")]
    for folder in filter(access.has, folders):
        for name in access.anew().find(f"{escape(folder)}/*"):
            if name.endswith((".sh", "Makefile")) and access.has(name) and b"helm " in access.read(name):
                source = open_source(join("", name), access)
                # Replace comment lines, line continuations and tabs with as many spaces, which keeps the offsets.
                text = re.sub(r"(?m)^[ \t]*#.*|\\\r?\n|\t", lambda match: " " * len(match[0]), source.text.text)
                yield from (Scalar(match[1], source, *match.span(1)) for match in _COMMAND.finditer(text))

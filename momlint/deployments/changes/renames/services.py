"""Decides which service a mention belongs to."""

from __future__ import annotations

import posixpath
import re
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator, Sequence
from typing import NamedTuple

from momlint.deployments.changes.renames.files import word_lists
from momlint.deployments.changes.renames.scanning import Literal


class Service(NamedTuple):
    """A workload, a folder, or a workload with the folder that it builds.

    The settings that workloads may share, such as a ConfigMap, have a `platform` and no `workloads`.
    """

    workloads: frozenset[str] = frozenset()
    folder: str = ""
    platform: str = ""
    images: frozenset[str] = frozenset()

    def is_same(self, other: Service) -> bool:
        """Return whether both are one service. A folder belongs to the workload or image that has its name."""
        if self.workloads and other.workloads:
            return not self.workloads.isdisjoint(other.workloads)
        if self.folder and self.folder == other.folder:
            return True
        if not (self.workloads or other.workloads):
            return self == other
        return not self.labels().isdisjoint(other.labels())

    @property
    def keys(self) -> set[str]:
        """Return names of which a service shares at least one with any workload that `is_same`."""
        return {*self.workloads, *self.labels(), self.folder} - {""}

    def labels(self) -> set[str]:
        """Return its names, without separators and without the words that many services have."""
        names = {*self.workloads, *self.images} or {posixpath.basename(self.folder)}
        return {re.sub(r"[\W_]|service|deployment", "", name.lower()) for name in names} - {""}


def service_folders(files: Iterable[str]) -> set[str]:
    """Return the folders that have a build file or a Dockerfile, and those of Go's commands."""
    from momlint.readers.formats.compose.dockerfile import (
        is_dockerfile,  # Most changes replace no name, and do not need it.
    )

    folders, build_files = set(), tuple(word_lists()["build_files"])
    for file in files:
        if file.endswith(build_files) or is_dockerfile(file) or re.search(r"(?:^|/)cmd/[^/]+/[^/]+\.go$", file):
            folders.add(posixpath.dirname(file))
    return folders


def nearest_folder(file: str, folders: Collection[str]) -> str:
    """Return the innermost of some folders that contains a file, or else the current folder."""
    folder = posixpath.dirname(file)
    while folder.strip("/") and folder not in folders:
        folder = posixpath.dirname(folder)
    return folder or "."


def built_folder(context: str, dockerfile: str) -> str:
    """Return the folder of the service that a build makes. If the context is the top, its Dockerfile shows that."""
    context = posixpath.normpath(context)
    return posixpath.normpath(posixpath.dirname(dockerfile)) if context == "." else context


def with_workloads(
    file: str, literals: Sequence[Literal], other_kinds: Collection[str] = ()
) -> Iterator[tuple[Literal, Service]]:
    """Yield the values of a settings file with their workloads. Omit the declarations at a broker.

    Kubernetes objects of `other_kinds` count as plain settings.
    """
    is_compose = any(literal.keys[:3:2] in (("services", "image"), ("services", "build")) for literal in literals)
    is_compose |= "compose." in posixpath.basename(file)
    parts: dict[tuple[int, str], list[Literal]] = defaultdict(list)
    for literal in literals:
        if is_compose and literal.keys[0] == "services" and len(literal.keys) > 2:
            parts[literal.document, literal.keys[1]].append(literal._replace(keys=literal.keys[2:]))
        else:
            parts[literal.document, ""].append(literal)
    for (_, name), part in parts.items():
        values = {".".join(literal.keys): literal.value for literal in part}
        text = " ".join((*values, *(literal.value for literal in part)))
        service = _compose_service(file, name, values) if is_compose else _kubernetes_service(file, values)
        if values.get("kind") in other_kinds:
            service = Service()
        if service is not None and not any(sign in text for sign in word_lists()["declarations"]):
            images = (value for key, value in values.items() if key.endswith("image") and service.workloads)
            service = service._replace(images=frozenset(posixpath.basename(image).split(":")[0] for image in images))
            yield from ((literal, service) for literal in part)


def _compose_service(file: str, name: str, values: dict[str, str]) -> Service:
    folder = values.get("build") or values.get("build.context", "")
    if folder:
        context = posixpath.join(posixpath.dirname(file), folder)
        folder = built_folder(context, posixpath.join(context, values.get("build.dockerfile", "")))
    return Service(frozenset([name] if name else []), folder, "compose")


def _kubernetes_service(file: str, values: dict[str, str]) -> Service | None:
    if "apiVersion" not in values:
        return Service()
    if values.get("kind") in word_lists()["workloads"]:
        name = values.get("metadata.name", "")
        return Service(frozenset([name if re.fullmatch(r"[\w.-]+", name) else file]), platform="kubernetes")
    return Service(platform="kubernetes") if values.get("kind") == "ConfigMap" else None

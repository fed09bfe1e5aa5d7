"""Prints a design as the files of a Compose project.

Each service gets a label with a digest of the files that it mounts. Compose recreates a service only if its definition
changes, and the label is a part of that definition. A changed file therefore restarts exactly the services that read
it.

A volume that an image declares and that holds no data is a tmpfs, so ``down`` leaves no anonymous volume. A failed link
does not make a broker unhealthy.
"""

from __future__ import annotations

import hashlib
import importlib
import json
import os
import posixpath
import re
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import chain, count
from types import ModuleType
from typing import Final

import yaml

from momlint.base.access import work_tree_of
from momlint.model.facts.images import BUSYBOX
from momlint.model.topology.named_files import digest_of_design
from momlint.model.written_files import COMPOSE_FILE, LIST_FILE
from momlint.plan.design import Design, Login, Refusal, all_servers
from momlint.readers.formats.compose.selection import OVERRIDE_NAMES
from momlint.tools.compose.project import (
    MOUNTED_SECRETS,
    OVERRIDE_FILE,
    OWNER_FOLDER,
    SECRETS_FOLDER,
    SECRETS_MARK,
    Certificate,
    Condition,
    Project,
    Service,
)
from momlint.tools.compose.text import literal, rendered
from momlint.tools.folders.target import Numbers, Refused, require_writable_names
from momlint.tools.folders.text import yaml_text

#: A file with the usual name gives its topology this one, which tells no two designs apart.
_USUAL_NAME: Final = "topology"


def printed(design: Design, numbers: Numbers) -> Project:
    """Return the services of a design, and its files except ``compose.yaml``. Raises `Refused` and `TooLarge`."""
    require_writable_names(design)
    project: Project = product_module(design).project(design, numbers)
    if refusals := _name_clashes(design, project) or [*_login_clashes(design, project)]:
        raise Refused(refusals)
    if project.services:
        project.services.append(_waiting_service(project.services))
    return project


def completed(project: Project, name: str, folder_files: Mapping[str, bytes]) -> Project:
    """Return a project with ``compose.yaml`` and its labels. `folder_files` has the other files as they will be."""
    services = labelled(project.services, folder_files)
    text = rendered(
        "compose.yaml.j2",
        name=name,
        services=services,
        owner_files=dict.fromkeys([OVERRIDE_FILE, project.settings_file]),
        mounted_secrets=MOUNTED_SECRETS,
        text=yaml_text,
        literal=literal,
    )
    return replace(project, services=services, files=project.files | {COMPOSE_FILE: text})


def product_module(design: Design) -> ModuleType:
    """Return the module that prints the product of a design."""
    return importlib.import_module(f"momlint.tools.compose.{design.topology.product}")


def _waiting_service(services: Sequence[Service]) -> Service:
    """Return a lasting service that starts once the promises begin.

    ``docker compose up --wait`` waits for the end of a job only if a service depends on it.
    """
    awaited: dict[str, Condition] = {}
    for service in services:
        if service.runs_once or service.health_check:
            awaited[service.name] = "service_completed_successfully" if service.runs_once else "service_healthy"
    taken = {name.lower() for service in services for name in (service.name, *service.aliases)}
    names = chain(["ready"], (f"ready-{number}" for number in count(2)))
    return Service(
        next(name for name in names if name not in taken),
        BUSYBOX.reference(),
        comment="Starts once the promises begin. `up --wait` waits for it, and your own services can depend on it.",
        # The first process of a container ignores SIGTERM unless it has a handler.
        command=["sh", "-c", "trap exit TERM; sleep 2147483647 & wait"],
        env_files=[SECRETS_MARK],
        depends_on=awaited,
        only_waits=True,
    )


def project_name(design: Design, folder: str) -> str:
    """Return a name for a new project, which no other folder has. Compose names each volume after it."""
    topology = design.topology
    name = re.sub(r"[^a-z0-9_-]+", "-", topology.name.lower()).strip("-_")
    paths = [os.path.realpath(path) for path in (design.loaded.source.file, folder)]
    # Every clone of a repository gives the same name.
    if (top := work_tree_of(os.path.dirname(paths[0]))) is not None:
        paths = [os.path.relpath(path, top).replace(os.sep, "/") for path in paths]
    suffix = hashlib.sha256(json.dumps([digest_of_design(design.loaded), *paths]).encode()).hexdigest()[:8]
    return f"{topology.product if name in ('', _USUAL_NAME) else name}-{suffix}"


def _name_clashes(design: Design, project: Project) -> list[Refusal]:
    """Return a refusal for each name that two services have, or that a folder shares with a file."""
    taken: set[str] = set()
    clashes = []
    for service in project.services:
        if service.name.lower() in taken:
            clashes.append(service.name)
        taken.add(service.name.lower())
    top_files = {path for path in (*project.files, COMPOSE_FILE, LIST_FILE) if "/" not in path}
    reserved = {*top_files, OVERRIDE_FILE, SECRETS_FOLDER, OWNER_FOLDER}
    folders = {path.partition("/")[0] for path in project.files if "/" in path}
    clashes += sorted(folder for folder in folders if folder.lower() in reserved)
    if not clashes:
        return []
    places = {server.host.lower(): server.place.key for server in all_servers(design)}
    reason = "the files need the name `{}` twice"
    return [
        Refusal(places.get(name.lower(), design.topology.place), reason.format(name), "rename a broker or a link")
        for name in clashes
    ]


def _login_clashes(design: Design, project: Project) -> Iterator[Refusal]:
    """Yield a refusal for each name that two logins have. Some file systems ignore the case of their files."""
    secrets = [secret for service in project.services for secret in service.secrets]
    secrets += (client.certificate for client in project.clients)
    owners: dict[str, Login] = {}
    for login in dict.fromkeys(secret.login for secret in secrets if isinstance(secret, Certificate)):
        if owners.setdefault(login.name.lower(), login) != login:
            reason = f"the files need the login `{login.name}` twice"
            yield Refusal(design.topology.place, reason, "rename a broker or a link")


def labelled(services: Sequence[Service], files: Mapping[str, bytes]) -> list[Service]:
    """Return the services with their `files_digest`. `files` has the folder as it will be, with the owner's files."""
    digests = _digests(files)
    overrides = _overrides(files)
    result = []
    for service in services:
        of_owner = overrides.get(service.name, [])
        paths = [*(mount.path for mount in service.mounts), *service.env_files]
        paths += (posixpath.normpath(word.partition(":")[0]) for word in of_owner)
        parts = [*(digests[path] for path in paths if path in digests), *of_owner]
        digest = hashlib.sha256("\n".join(parts).encode()).hexdigest()[:16]
        result.append(replace(service, files_digest=digest) if parts else service)
    return result


def _digests(files: Mapping[str, bytes]) -> dict[str, str]:
    """Return a digest of each file and folder. A checkout may have changed the line ends."""
    entries: dict[str, list[bytes]] = defaultdict(list)
    for path in sorted(files):
        entry = hashlib.sha256(path.encode(errors="replace") + b"\0" + files[path].replace(b"\r\n", b"\n")).digest()
        parts = path.split("/")
        for depth in range(1, len(parts) + 1):
            entries["/".join(parts[:depth])].append(entry)
    return {path: hashlib.sha256(b"".join(of_path)).hexdigest() for path, of_path in entries.items()}


def _overrides(files: Mapping[str, bytes]) -> dict[str, list[str]]:
    """Return the keys and values that the owner's override gives each service. Any of them may name a file."""
    words: dict[str, list[str]] = defaultdict(list)
    for name in OVERRIDE_NAMES:
        for document in yaml.compose_all(files.get(name, b"")):
            for service, definition in _entries(_entries(document).get("services")).items():
                words[service] += _scalars(definition)
    return words


def _entries(node: yaml.Node | None) -> dict[str, yaml.Node]:
    return {str(key.value): value for key, value in node.value} if isinstance(node, yaml.MappingNode) else {}


def _scalars(top: yaml.Node) -> Iterator[str]:
    """Yield the text of each key and value below a node. A node with several aliases comes once."""
    seen: set[yaml.Node] = set()
    waiting = [top]
    while waiting:
        node = waiting.pop()
        if isinstance(node, yaml.ScalarNode):
            yield node.value
        elif node not in seen:
            seen.add(node)
            is_mapping = isinstance(node, yaml.MappingNode)
            waiting += [part for pair in node.value for part in pair] if is_mapping else node.value

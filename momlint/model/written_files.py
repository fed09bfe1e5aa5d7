"""Defines the list that ``render`` keeps in the folder of a design's files.

The list names the written files, and records the *items* of the running brokers. An item is one thing that outlasts a
run of ``render``, such as a volume, a stream or a login:

    {"stream": {"hub/ORDERS": {"replicas": 3}, "hub/AUDIT": {"replicas": 1, "retired": true}}}

An owner may render five times and deploy once, so the brokers may have the items of any earlier run. An item that the
design has lost therefore stays in the record with its last values, and is marked as retired.
"""

from __future__ import annotations

import hashlib
import json
import posixpath
from collections.abc import Mapping
from dataclasses import dataclass, field, fields
from typing import Any, Final, NamedTuple, TypeAlias

#: The values of ``--to`` that write a folder.
COMPOSE: Final = "compose"
STRIMZI: Final = "strimzi"
TARGETS: Final = (COMPOSE, STRIMZI)
#: A Strimzi folder has `KUSTOMIZATION` in ``base/SITE`` and in ``overlays/SITE``.
KUSTOMIZATION: Final = "kustomization.yaml"
BASES: Final = "base"
OVERLAYS: Final = "overlays"
COMPOSE_FILE: Final = "compose.yaml"
LIST_FILE: Final = "momlint-files.json"
#: The script of the job that waits for the links of Mosquitto and NATS.
WAITING_SCRIPT: Final = "wait-for-links.sh"
#: No client can publish below this local prefix. An ``out`` line with it only makes a Mosquitto bridge unsubscribe.
UNSUBSCRIBING_PREFIX: Final = "$SYS/unsubscribe/"
#: The program of the job that applies the plan of a Kafka cluster.
KAFKA_JOB: Final = "apply-plan.sh"
LIST_VERSION: Final = 2

#: The fields of an item. Each value is one of JSON, so write a list and not a tuple.
Values: TypeAlias = Mapping[str, Any]
#: The items by their kind and name.
RecordedPlan: TypeAlias = Mapping[str, Mapping[str, Values]]
RETIRED: Final = "retired"


class InvalidList(Exception):
    """A list cannot be used. The argument is a clause that says why."""


@dataclass(slots=True)
class FileList:
    """What the last run wrote. A digest is the SHA-256 of a file, and all paths are relative to the folder."""

    #: One of `TARGETS`. The list of a Compose project omits it.
    target: str = COMPOSE
    #: The path of the topology file.
    design: str = ""
    #: The name of the topology in that file, and that of the Compose project.
    topology: str = ""
    project: str = ""
    #: See `momlint.model.topology.named_files`. A list of 0.11 has none.
    design_digest: str = ""
    #: The node ids and ports, by their series and server.
    numbers: dict[str, dict[str, int]] = field(default_factory=dict)
    #: The items of the running brokers, as in the example at the top of this module.
    plan: dict[str, dict[str, dict[str, Any]]] = field(default_factory=dict)
    files: dict[str, str] = field(default_factory=dict)
    #: Only while a run writes: the digests of the files that it replaces or removes.
    earlier_files: dict[str, str] = field(default_factory=dict)

    @property
    def is_format_1(self) -> bool:
        """Return whether release 0.11 wrote it. Such a list has no `plan`, and its brokers have no certificates."""
        return bool(self.files) and not self.plan

    def encoded(self) -> bytes:
        """Return the content of the list's file."""
        # `asdict` would copy the whole plan.
        content = {"version": LIST_VERSION, **{key.name: getattr(self, key.name) for key in fields(self)}}
        if not self.earlier_files:
            del content["earlier_files"]
        if self.target == COMPOSE:
            del content["target"]
        return json.dumps(content, indent=2).encode() + b"\n"

    def is_unedited(self, path: str, content: bytes) -> bool:
        """Return whether momlint wrote a content. A checkout may have changed its line ends."""
        known = self.files.get(path), self.earlier_files.get(path)
        return digest(content) in known or digest(content.replace(b"\r\n", b"\n")) in known

    def continues(self, earlier: FileList) -> bool:
        """Return whether ``render`` has compared its plan with that of an `earlier` list. A plan loses no item."""
        has_items = all(items.keys() <= self.plan.get(kind, {}).keys() for kind, items in earlier.plan.items())
        return bool(self.plan) and self.project == earlier.project and has_items


class WrittenFolder(NamedTuple):
    """A folder with a list. `design` is empty if that file is missing, and `fault` says why the list cannot be used."""

    folder: str
    design: str = ""
    listed: FileList = FileList()
    fault: str = ""

    @property
    def list_file(self) -> str:
        """Return the path of its list."""
        return posixpath.normpath(posixpath.join(self.folder, LIST_FILE))


def folder_started_by(file: str) -> str | None:
    """Return the folder that would have the list, if a file has the path of a Compose file, a base or an overlay."""
    *parents, name = file.split("/")
    if name == KUSTOMIZATION and parents[-2:-1] in ([BASES], [OVERLAYS]):
        return "/".join(parents[:-2]) or "."
    if name == COMPOSE_FILE:
        return posixpath.dirname(file) or "."
    return None


def digest(content: bytes) -> str:
    """Return the digest that the list has for a file."""
    return hashlib.sha256(content).hexdigest()


def read_list(data: bytes) -> FileList:
    """Parse a list. Raises `InvalidList`."""
    from pydantic import TypeAdapter, ValidationError

    try:
        content = json.loads(data)
    except (ValueError, RecursionError) as error:
        raise InvalidList(f"it is not valid JSON: {error}") from error
    version = content.get("version") if isinstance(content, dict) else None
    if version not in (1, LIST_VERSION):
        is_later = isinstance(version, int) and version > LIST_VERSION
        raise InvalidList("a later release of momlint wrote it" if is_later else "it has no valid `version`")
    try:
        listed = TypeAdapter(FileList).validate_python(content)
    except ValidationError as error:
        raise InvalidList(f"its `{error.errors()[0]['loc'][0]}` is not valid") from error
    if listed.target not in TARGETS:
        raise InvalidList("its `target` is not valid")
    if version == LIST_VERSION and not listed.plan:
        raise InvalidList("it has no `plan`")
    for path in (*listed.files, *listed.earlier_files):
        if not is_inside(path):
            raise InvalidList(f"it names `{path}`, which is not a file in its folder")
    return listed


def is_inside(path: str) -> bool:
    """Return whether a path with ``/`` separators stays in its folder on every system."""
    parts = path.split("/")
    return all(part not in ("", ".", "..") for part in parts) and not any(sign in path for sign in "\\:\0")


def is_retired(values: Values) -> bool:
    """Return whether the last run's design no longer had an item."""
    return bool(values.get(RETIRED))


def default_outer_host(cluster: str, site: str) -> str:
    """Return the name under which other sites dial a Strimzi cluster without ``hosts``."""
    return f"{cluster}.{site}.internal"

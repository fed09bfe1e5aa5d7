"""Read the part of the Compose format that the working deployments and their edits use, without momlint."""

from __future__ import annotations

import posixpath
import re
import shlex
from collections.abc import Mapping
from dataclasses import dataclass, field
from typing import Any

from ruamel.yaml import YAML, YAMLError

FILE = "compose.yaml"
_TYPES: dict[str, type | tuple[type, ...]] = {
    "image": str,
    "command": (str, list),
    "container_name": str,
    "hostname": str,
    "environment": dict,
    "networks": list,
    "network_mode": str,
    "ports": list,
    "expose": list,
    "volumes": list,
    "restart": str,
    "init": bool,
    "working_dir": str,
}
_PUBLISHED_PORT = re.compile(r"(?:127\.0\.0\.1:)?(\d+):(\d+)")


class InvalidComposeError(Exception):
    """Docker Compose refuses the file."""


@dataclass(frozen=True)
class Service:
    """A container. `mounts` maps a path in it to a path in the repository, or to None for a named volume."""

    name: str
    image: str
    command: tuple[str, ...]
    environment: Mapping[str, str]
    mounts: Mapping[str, str | None]
    host_names: frozenset[str]
    networks: frozenset[str]
    working_dir: str
    hostname: str = ""
    #: The name of the volume at a path. A volume without one belongs to its service.
    volumes: Mapping[str, str] = field(default_factory=dict)


def services_of(files: Mapping[str, str]) -> list[Service]:
    """Return the services of a deployment in file order. Raise `InvalidComposeError` if Compose would refuse them."""
    try:
        project = YAML(typ="safe").load(files[FILE])
    except YAMLError as error:
        raise InvalidComposeError(str(error)) from error
    for section in ("networks", "volumes"):
        declared = project.get(section, {})
        _require(isinstance(declared, dict) and not any(declared.values()), f"invalid {section}")
    return [_service(name, fields, project) for name, fields in project["services"].items()]


def _require(condition: object, fault: str) -> None:
    if not condition:
        raise InvalidComposeError(fault)


def _service(name: str, fields: dict[str, Any], project: dict[str, Any]) -> Service:
    for key, value in fields.items():
        _require(isinstance(value, _TYPES.get(key, ())), f"invalid {key}")
        if isinstance(value, list):
            _require(all(isinstance(entry, str) for entry in value), f"invalid entry of {key}")
            _require(key == "command" or len(set(value)) == len(value), f"repeated entry of {key}")
        _require("$" not in str(value), "a variable has no value")
    _require(re.fullmatch(r"[\w/-]+:[\w.-]+", fields.get("image", "")), "invalid image")
    for published in fields.get("ports", ()):
        ports = _PUBLISHED_PORT.fullmatch(published)
        _require(ports and all(0 < int(port) < 65536 for port in ports.groups()), "invalid port")
    networks = fields.get("networks", ())
    _require(set(networks) <= set(project.get("networks", {})), "undefined network")
    _require(not (networks and "network_mode" in fields), "both networks and network_mode")
    host_names = {name, fields.get("hostname", name), fields.get("container_name", name)}
    _require(all(re.fullmatch(r"[\w.-]+", host) for host in host_names), "invalid host name")
    command = fields.get("command", ())
    mounts = [_mount(volume, project) for volume in fields.get("volumes", ())]
    _require(len(dict(mounts)) == len(mounts), "repeated mount point")
    return Service(
        name=name,
        image=fields["image"],
        command=tuple(shlex.split(command) if isinstance(command, str) else command),
        environment={key: _text(value) for key, value in fields.get("environment", {}).items()},
        mounts=dict(mounts),
        host_names=frozenset(host.lower() for host in host_names),
        # The modes `none` and `bridge` both give a container that no name resolves to.
        networks=frozenset(() if "network_mode" in fields else networks or ["default"]),
        working_dir=fields.get("working_dir", "/"),
        hostname=fields.get("hostname", ""),
    )


def _text(value: object) -> str:
    return str(value).lower() if isinstance(value, bool) else str(value)


def _mount(volume: str, project: dict[str, Any]) -> tuple[str, str | None]:
    parts = re.fullmatch(r"([^:]+):(/[^:]+)(?::r[ow])?", volume)
    if parts is None:
        raise InvalidComposeError("invalid volume")
    source, target = parts[1], posixpath.normpath(parts[2])
    if source.startswith("./"):
        return target, posixpath.normpath(source)
    _require(source in project.get("volumes", {}), "undefined volume, or a path outside the repository")
    return target, None

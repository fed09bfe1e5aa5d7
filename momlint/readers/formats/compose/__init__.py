"""Reads Docker Compose projects, and the Dockerfiles of the images that a repository builds.

This module recognises Compose files. Start with `projects`: it groups the files with `selection`, merges them with
`loading`, and converts the result with `services`.
"""

from __future__ import annotations

import os
import re

from momlint.readers.formats.known_products import Products

#: The names that Compose looks for, in its order of preference.
MAIN_NAMES = ("compose.yaml", "compose.yml", "docker-compose.yml", "docker-compose.yaml")
_NAME = r"(?:^|[._-])compose(?:[._-].*)?\.ya?ml$"
_FIG = r"fig(?:[._-].*)?\.ya?ml"
_SECTIONS = frozenset(b"version name include services networks volumes configs secrets models".split())
#: Top-level keys of topologies, CI workflows and Kubernetes objects, which may also have "compose" in their names.
_FOREIGN = frozenset(b"momlint jobs steps stages blocks pipelines apiVersion".split())
_SERVICE_KEY = rb"""[ {,]["']?(?:image|build|extends|volumes|environment|env_file|command|configs|ports)["']? *:"""


def detect(name: str, data: bytes, _products: Products) -> bool:
    """Return whether a file is a Compose file, based on its name or its content."""
    name = os.path.basename(name).lower()
    if name.endswith(".json"):
        return b'"services"' in data and _is_json_project(data)
    if not name.endswith((".yml", ".yaml")):
        return False
    data = data.lstrip(b"\xef\xbb\xbf\xff\xfe").replace(b"\0", b"").replace(b"\r", b"\n")
    named = re.search(_NAME, name) is not None
    if not named and b"services" not in data:
        return _is_version_1(name, data)
    keys = set(re.findall(rb"""(?m)^["']?(\w[\w.-]*)["']? *:""", data))
    if named:
        is_list = not keys and re.search(rb"(?m)^- ", data) is not None
        return not is_list and keys.isdisjoint(_FOREIGN)
    return (
        b"services" in keys
        and all(key in _SECTIONS or key.startswith(b"x-") for key in keys)
        and re.search(rb"(?m)^services:\s*[-\[]", data) is None
        and re.search(_SERVICE_KEY, data) is not None
    )


def _is_json_project(data: bytes) -> bool:
    """Return whether a file is like the output of ``docker compose config --format json``."""
    import json

    try:
        root = json.loads(data)
    except (ValueError, RecursionError):
        return False
    services = root.get("services") if isinstance(root, dict) else None
    return (
        isinstance(services, dict)
        and bool(services)
        and all(key.startswith("x-") or (key.isascii() and key.encode() in _SECTIONS) for key in root)
        and all(
            isinstance(entry, dict) and entry.keys() & {"image", "build", "provider"} for entry in services.values()
        )
    )


def _is_version_1(name: str, data: bytes) -> bool:
    """Return whether every top-level key is a service. Helm values look similar, but have no `links`."""
    if not re.fullmatch(_FIG, name) and b" links:" not in data:
        return False
    blocks = re.split(rb"(?m)^\w[\w.-]*:", data)[1:]
    is_service = rb"(?m)^ {1,4}(?:(?:image|build): +\S|extends:)"
    return bool(blocks) and all(re.search(is_service, block) for block in blocks)

"""Gives each service a digest of the files that it mounts.

Compose recreates a service only if its definition changes. A label with that digest is a part of the definition, so a
changed file restarts exactly the services that read it.
"""

from __future__ import annotations

import hashlib
import posixpath
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

import yaml

from momlint.readers.formats.compose.selection import OVERRIDE_NAMES
from momlint.tools.compose.project import Service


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

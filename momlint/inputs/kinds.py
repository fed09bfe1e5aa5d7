"""Classifies a file as a topology, a broker's configuration, a packaging file or unread packaging."""

from __future__ import annotations

import os
import re
from typing import Final, NamedTuple

from momlint.base.loading import load
from momlint.formats import documents
from momlint.products.registry import kind_of, may_be_native
from momlint.source.utf8 import as_utf8

TOPOLOGY: Final = "topology"
#: The kind of a file that could define links and has no reader.
UNREAD: Final = "unread"
#: The format of instructions for people. They count only if no other file links their brokers.
DOCUMENT: Final = "document"


class Format(NamedTuple):
    """A packaging format. Functions are named as ``module:function``, so that they load only when needed.

    `detect` is ``(name, data) -> bool``. `read` is ``(files, access, variables) -> list[Project]``. If the
    format `renders`, `read` also takes the keyword arguments ``render`` and ``values``. If it `joins_roots`,
    files from several paths on the command line can form one project. If it `reads_together`, reading each file
    alone would lose links.
    """

    suffixes: tuple[str, ...]
    detect: str
    read: str
    renders: bool = False
    joins_roots: bool = False
    reads_together: bool = False


_YAML: Final = (".yaml", ".yml")
FORMATS: Final = {
    "cloudformation": Format(
        (*_YAML, ".json", ".template"),
        "momlint.formats.cloudformation:detect",
        "momlint.formats.cloudformation.projects:read",
    ),
    "ansible": Format(
        _YAML,
        "momlint.formats.ansible:detect",
        "momlint.formats.ansible.projects:read",
        reads_together=True,
    ),
    "compose": Format(_YAML, "momlint.formats.compose:detect", "momlint.formats.compose.projects:read"),
    "ecs": Format((".json",), "momlint.formats.ecs:detect", "momlint.formats.ecs.projects:read"),
    "helm": Format(_YAML, "momlint.formats.helm:detect", "momlint.formats.helm.releases:read", renders=True),
    "kubernetes": Format(
        (*_YAML, ".json", "kustomization"),
        "momlint.formats.kubernetes:detect",
        "momlint.formats.kubernetes.projects:read",
        joins_roots=True,
        reads_together=True,
        renders=True,
    ),
    "terraform": Format(
        (".tf", ".tofu", ".tfvars", ".tfvars.json"),
        "momlint.formats.terraform:detect",
        "momlint.formats.terraform.reading:read",
        joins_roots=True,
        reads_together=True,
    ),
    "helm-values": Format(
        _YAML,
        "momlint.formats.kubernetes.operators.nats_chart:detect",
        "momlint.formats.kubernetes.operators.nats_chart.projects:read",
    ),
    DOCUMENT: Format(documents.SUFFIXES, "momlint.formats.documents:detect", "momlint.formats.documents.projects:read"),
    # A script may have no suffix.
    "script": Format(("",), "momlint.formats.scripts:detect", "momlint.formats.scripts.projects:read"),
}

_MAY_BE_UNREAD, _FIND_UNREAD = "momlint.formats.unread:may_matter", "momlint.formats.unread:find"
_TOPOLOGY_NAMES = ("topology.yaml", "topology.yml")
TOPOLOGY_SUFFIXES = (".mom.yaml", ".mom.yml")
# The first line with content. It sets the indentation of the top level.
_FIRST = re.compile(rb"^([ ]*)(?!---(?:\s|$)|%|#)[^\s#]", re.MULTILINE)
_KEY = rb"(?:momlint|'momlint'|\"momlint\")[ \t]*:(?:\s|$)"
_SECTION = rb"['\"]?(?:momlint|brokers|links|topics|routing|failures|groups|specs|include)['\"]?[ \t]*:(?:\s|$)"
#: Comments and then a setting. A script or document that only quotes a server's configuration starts differently.
_STARTS_LIKE_NATS = rb"(?!#!)(?:\s|#.*)*+(?:server_name|listen|port|host|cluster|leafnodes|gateway) *[:={]"


def may_be_input(path: str) -> bool:
    """Return whether a file with this name is worth opening."""
    return path.lower().endswith(_YAML + documents.SUFFIXES) or may_be_native(path) or load(_MAY_BE_UNREAD)(path)


def has_topology_name(path: str) -> bool:
    """Return whether the file's name marks it as a topology."""
    path = path.lower()
    return path.endswith(_YAML) and (path.endswith(TOPOLOGY_SUFFIXES) or os.path.basename(path) in _TOPOLOGY_NAMES)


def classify(path: str, data: bytes) -> str | None:
    """Return `TOPOLOGY`, a product's kind, a key of `FORMATS` or `UNREAD`. Return None for an unrelated file."""
    name, data = path.lower(), as_utf8(data)
    if name.endswith(_YAML) and _is_topology(path, data):
        return TOPOLOGY
    if may_be_native(name) and (kind := kind_of(path, data)) is not None:
        return kind
    if "." not in os.path.basename(name) and re.match(_STARTS_LIKE_NATS, data) and kind_of(path, data) == "nats":
        return "nats"
    for kind, format_ in FORMATS.items():
        if name.endswith(format_.suffixes) and load(format_.detect)(path, data):
            return kind
    return UNREAD if load(_FIND_UNREAD)(path, data) else None


def _is_topology(path: str, data: bytes) -> bool:
    if b"momlint" not in data and not has_topology_name(path):
        return False
    first = _FIRST.search(data)

    def has_top_level(key: bytes) -> bool:
        return re.search(rb"^(?:--- )?[ ]{%d}" % len(first[1] if first else b"") + key, data, re.MULTILINE) is not None

    if os.path.basename(path).lower() in _TOPOLOGY_NAMES:
        # Other tools use this name too. Their files have top-level keys, but none of momlint's.
        is_block = first is not None and first[0][-1:] not in b"{[!&*|>"
        return not is_block or has_top_level(_SECTION) or not has_top_level(rb"[^\s#:]+:(?:\s|$)")
    if has_topology_name(path):
        return True
    is_flow = rb"^(?:---)?[ \t]*\{\s*" + _KEY
    return has_top_level(_KEY) or re.search(is_flow, data, re.MULTILINE) is not None

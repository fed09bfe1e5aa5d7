"""Classifies a file by its name and content.

A file is a topology, a broker's configuration, a packaging file such as a Compose file, or a file that may define links
but has no reader. The detectors are named as ``module:function``, so that they are imported only on demand.
"""

from __future__ import annotations

import os
import re
from typing import Final

from momlint.base.loading import load
from momlint.readers.formats.registry import DOCUMENT_SUFFIXES, FORMATS
from momlint.readers.formats.searched_folders import LOCK_FILES
from momlint.readers.inputs.packagings import known_products
from momlint.source.decoding import as_utf8

TOPOLOGY: Final = "topology"
#: The kind of a file that could define links and has no reader.
UNREAD: Final = "unread"
#: The kind of a file that only starts a broker or a client, in a packaging that has no reader.
LAUNCHER: Final = "launcher"
#: The kind of a configuration or topology file that is not checked, because Git ignores it or `is_closed_link`.
IGNORED: Final = "ignored"


_YAML: Final = (".yaml", ".yml")

_MAY_BE_UNREAD, _FIND_UNREAD = "momlint.readers.formats.unread:may_matter", "momlint.readers.formats.unread:find"
_FIND_WORKLOADS = "momlint.readers.formats.unread_workloads:find"
_MAY_BE_NATIVE = "momlint.readers.products.registry:may_be_native"
_IS_IGNORED = "momlint.readers.formats.unread:is_ignored"
_IS_REQUIREMENTS_FILE = "momlint.readers.inputs.unmarked_topologies:is_requirements_file"
_REQUIREMENT_KEYS: Final = (b"publishers", b"deployment", b"topics")
_IS_NETWORK_FILE = "momlint.readers.inputs.unmarked_topologies:is_network_file"
_IS_FOREIGN = "momlint.readers.inputs.unmarked_topologies:is_foreign"
_IS_NAMED_AFTER_MOMLINT = "momlint.readers.inputs.unmarked_topologies:is_named_after_momlint"
_NETWORK_KEYS: Final = (b"publishers", b"brokers", b"links", b"topics")
_FORMAT_SUFFIXES: Final = tuple({suffix for format_ in FORMATS.values() for suffix in format_.suffixes} - {""})
_TOPOLOGY_NAMES = ("topology.yaml", "topology.yml")
TOPOLOGY_SUFFIXES = (".mom.yaml", ".mom.yml")
# The first line with content. It sets the indentation of the top level.
_FIRST = re.compile(rb"^([ ]*)(?!---(?:\s|$)|%|#)[^\s#]", re.MULTILINE)
_SARIF = re.compile(rb'\s*\{\s*"\$schema": *"[^"]*sarif')
_KEY = rb"(?:momlint|'momlint'|\"momlint\")[ \t]*:(?:\s|$)"
_VERSION = re.compile(rb"(?m)^" + _KEY + rb"[ \t]*\d+[ \t\r]*(?:#|$)")


def may_be_input(path: str) -> bool:
    """Return whether a file with this name is worth opening."""
    name = path.lower()
    if name.endswith(LOCK_FILES) and os.path.basename(name) in LOCK_FILES:
        return False
    if name.endswith(_YAML + DOCUMENT_SUFFIXES) or load(_MAY_BE_NATIVE)(path) or load(_MAY_BE_UNREAD)(path):
        return True
    return name.endswith(_FORMAT_SUFFIXES) and not load(_IS_IGNORED)(path)


def is_yaml(path: str) -> bool:
    """Return whether a file has the suffix of a YAML file."""
    return path.lower().endswith(_YAML)


def has_topology_name(path: str) -> bool:
    """Return whether the file's name marks it as a topology."""
    path = path.lower()
    return path.endswith(_YAML) and (path.endswith(TOPOLOGY_SUFFIXES) or os.path.basename(path) in _TOPOLOGY_NAMES)


def is_closed_link(file: str) -> bool:
    """Return whether an `IGNORED` file is a symbolic link whose target is missing or outside the root."""
    return os.path.islink(file) and not has_topology_name(file)


def classify(path: str, data: bytes) -> str | None:
    """Return `TOPOLOGY`, a product's kind, a key of `FORMATS`, `UNREAD`, `LAUNCHER`, or None for another file."""
    name, data = path.lower(), as_utf8(data)
    if name.endswith(_YAML) and (_is_topology(path, data) or _is_unmarked_topology(path, data)):
        return TOPOLOGY
    if _SARIF.match(data):  # A report describes the rules, and so names many products.
        return None
    from momlint.readers.products.registry import PRODUCTS, kind_of, may_be_native  # A topology file needs no product.

    if (may_be_native(name) or name.endswith(_YAML)) and (kind := kind_of(path, data)) is not None:
        return kind
    if "." not in os.path.basename(name):
        for product in PRODUCTS.values():
            if product.start and re.match(product.start, data) and kind_of(path, data) == product.kind:
                return product.kind
    products = known_products()
    for kind, format_ in FORMATS.items():
        if name.endswith(format_.suffixes) and load(format_.detect)(path, data, products):
            return kind
    if load(_FIND_UNREAD)(path, data, products):
        return UNREAD
    return LAUNCHER if load(_FIND_WORKLOADS)(path, data, products) else None


def kind_of_named(path: str, data: bytes) -> str:
    """Classify a file that is opened on its own. A file that is no other input counts as a topology."""
    kind = classify(path, data)
    if kind == TOPOLOGY:
        return kind
    from momlint.readers.products.registry import kind_of

    return kind_of(path, data) or kind or TOPOLOGY


def packaging_kind(path: str, data: bytes) -> str | None:
    """Return the format of a packaging file, or None for any other file."""
    kind = classify(path, data)
    return kind if kind in FORMATS else None


def _is_unmarked_topology(path: str, data: bytes) -> bool:
    if all(key in data for key in _NETWORK_KEYS) and load(_IS_NETWORK_FILE)(path, data):
        return True
    return all(key in data for key in _REQUIREMENT_KEYS) and load(_IS_REQUIREMENTS_FILE)(path, data)


def _is_topology(path: str, data: bytes) -> bool:
    """Return whether a file has the top-level key ``momlint`` or a topology's name, and no other tool's content."""
    if path.lower().endswith(TOPOLOGY_SUFFIXES):
        return True
    if b"momlint" in data and _has_key(data):
        # The usual first line decides without a parser.
        return bool(has_topology_name(path) or _VERSION.search(data) or not load(_IS_NAMED_AFTER_MOMLINT)(path, data))
    return has_topology_name(path) and not load(_IS_FOREIGN)(data)


def _has_key(data: bytes) -> bool:
    first = _FIRST.search(data)
    in_block = rb"^(?:--- )?[ ]{%d}" % (len(first[1]) if first else 0) + _KEY
    in_flow = rb"^(?:---)?[ \t]*\{\s*" + _KEY
    return any(re.search(pattern, data, re.MULTILINE) for pattern in (in_block, in_flow))

"""Loads broker configuration from memory as one topology, even if no link connects the brokers."""

from __future__ import annotations

import os
from collections.abc import Mapping

from momlint.base.access import Access
from momlint.inputs.brokers import read_loose
from momlint.inputs.model import Workspace
from momlint.products.form import NativeFile
from momlint.products.joining import join
from momlint.products.registry import kind_of
from momlint.topology.load import LoadedTopology, load_configuration


def read_files(files: Mapping[str, bytes], kind: str | None = None) -> list[NativeFile]:
    """Read files as `kind`, or detect their products."""
    workspace = Workspace(contents={os.path.realpath(file): data for file, data in files.items()})
    return [read_loose(file, kind or kind_of(file, files[file]) or "", workspace) for file in sorted(files)]


def load_files(files: Mapping[str, bytes], kind: str | None = None) -> LoadedTopology:
    """Join files into one topology."""
    return load_configuration(join(read_files(files, kind)), Access.of(min(files)), "brokers")

"""Loads broker configuration from memory as one topology, even if no link connects the brokers."""

from __future__ import annotations

import os
from collections.abc import Mapping

from momlint.base.access import Access
from momlint.model.network.broker import Broker
from momlint.model.network.lowering import Lowered
from momlint.model.topology.load import LoadedTopology, load_configuration
from momlint.readers.inputs.addresses.endpoints import endpoint_of
from momlint.readers.inputs.addresses.resolving import resolve_among
from momlint.readers.inputs.joining import join
from momlint.readers.inputs.reading.brokers import read_loose
from momlint.readers.products.registry import kind_of
from momlint.source.workspace import Workspace


def read_files(files: Mapping[str, bytes], kind: str | None = None) -> list[Broker]:
    """Read files as `kind`, or detect their products."""
    workspace = Workspace(contents={os.path.realpath(file): data for file, data in files.items()})
    return [read_loose(file, kind or kind_of(file, files[file]) or "", workspace) for file in sorted(files)]


def join_brokers(brokers: list[Broker]) -> Lowered:
    """Resolve the brokers' addresses among themselves, and link them."""
    return join(brokers, resolve_among([endpoint_of(broker) for broker in brokers]), {})


def load_files(files: Mapping[str, bytes], kind: str | None = None) -> LoadedTopology:
    """Join files into one topology."""
    return load_configuration(join_brokers(read_files(files, kind)), Access.of(min(files)), "brokers")

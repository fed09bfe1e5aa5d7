"""Selects the writer that turns a fix into text patches. Start with `writer_for`.

This package has the writers for topology files and CSV tables. Each product has its own in `momlint.readers.products`.
"""

from __future__ import annotations

from momlint.base.loading import load
from momlint.model.topology.rewriting import Rewriting
from momlint.readers.products.registry import PRODUCTS
from momlint.source.patching import Unpatchable
from momlint.source.writer import Writer
from momlint.tools.fixing.writers.topology import TopologyWriter


def writer_for(rewriting: Rewriting, file: str) -> Writer:
    """Return the writer for a file, or raise `Unpatchable` if its format has none."""
    kind = kind_in(rewriting, file)
    if kind is None:
        return TopologyWriter(rewriting.patches(file), rewriting)
    reference = PRODUCTS[kind].writer if kind in PRODUCTS else None  # An embedded text has the kind of its packaging.
    if kind in ("compose", "kubernetes"):
        raise Unpatchable(f"momlint cannot edit {kind} files, except to correct a host, a port or a name")
    if reference is None:
        raise Unpatchable(f"momlint cannot edit {kind} files")
    writer: Writer = load(reference)(rewriting.patches(file))
    return writer


def kind_in(rewriting: Rewriting, file: str) -> str | None:
    """Return the broker product of a file or its includer, or None for a topology file."""
    return rewriting.loaded.kinds.get(file)


__all__ = ["Writer", "kind_in", "writer_for"]

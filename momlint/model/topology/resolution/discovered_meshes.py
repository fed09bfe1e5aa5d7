"""Limits the links that NATS servers discover. A chain of routes and gateways becomes a full mesh."""

from __future__ import annotations

from collections.abc import Sequence
from math import isqrt
from typing import Final

from momlint.base.components import connected
from momlint.base.phrasing import phrase
from momlint.findings import Draft
from momlint.model.topology.resolved import Link
from momlint.model.topology.short_forms.expansion import MAX_ENTRIES

#: The most servers that routes and gateways may join, if the file does not link each pair of them. A larger mesh
#: has more one-way links than a file may expand to.
MAX_SERVERS: Final = isqrt(MAX_ENTRIES)
_MESH_KINDS: Final = ("route", "gateway")


def oversized_mesh(links: Sequence[Link]) -> Draft | None:
    """Return the finding for a mesh with too many servers, at the link of its last server, or None."""
    meshed = [link for link in links if link.kind in _MESH_KINDS]
    pairs = {(min(link.tail, link.head), max(link.tail, link.head)) for link in meshed}
    servers = dict.fromkeys(end for link in meshed for end in (link.tail, link.head))
    for mesh in map(set, connected(servers, sorted(pairs))):
        all_pairs = len(mesh) * (len(mesh) - 1) // 2
        if len(mesh) > MAX_SERVERS and sum(first in mesh for first, _ in pairs) < all_pairs:
            last = max(mesh)
            place = next(link.place for link in meshed if last in (link.tail, link.head))
            message = phrase("mesh-too-large", servers=f"{len(mesh):,}", links=f"{all_pairs:,}", limit=MAX_SERVERS)
            return Draft("MOM102", place, message, "write `kind: leaf` for the link between a leaf node and its hub")
    return None

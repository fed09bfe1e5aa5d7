"""Reports the parts of a folder from ``render --to strimzi`` that its overlays do not deploy.

Other deployments may leave a cluster to another repository, so a mirror's name for it is enough. A written folder has
every cluster that is not ``external``.
"""

from __future__ import annotations

import os
import posixpath
from collections.abc import Iterator

from momlint.base.phrasing import phrase
from momlint.deployments.designs.context import DIFFERS, UNCONFIRMED, Difference, Sides
from momlint.findings import Draft, Position, Span
from momlint.model.written_files import BASES, KUSTOMIZATION, OVERLAYS


def undeployed_parts(sides: Sides) -> Iterator[Difference]:
    """Yield the written files that no overlay reaches, or else the clusters whose servers the overlays do not show."""
    if sides.written_folder is not None and os.path.isdir(posixpath.join(sides.written_folder, BASES)):
        yield from [*_unlisted_files(sides, sides.written_folder)] or _unshown_clusters(sides)


def _unlisted_files(sides: Sides, folder: str) -> Iterator[Difference]:
    """Yield each file of a base that was read by itself. An owner who has removed the overlay may apply the base."""
    start = Span(Position(1, 1), Position(1, 1))
    for file in sides.main_files:
        top, *below = os.path.relpath(file, folder).split(os.sep)
        if top != BASES or len(below) < 2:
            continue
        site, path = below[0], "/".join(below[1:])
        if path == KUSTOMIZATION:
            listing, path = posixpath.join(OVERLAYS, site, KUSTOMIZATION), f"../../{BASES}/{site}"
        else:
            listing = posixpath.join(BASES, site, KUSTOMIZATION)
        if os.path.isfile(posixpath.join(folder, listing)):
            message = phrase("design-file-unlisted", listing=listing)
            place = sides.topology.place.at_setting((file, start))
            draft = Draft(DIFFERS, place, message, f"add `{path}` to its `resources`", data={"broker": site})
            yield Difference(draft, keys=(("file", file),))


def _unshown_clusters(sides: Sides) -> Iterator[Difference]:
    cluster_at = {node: cluster for cluster in sides.topology.clusters for node in cluster.nodes}
    for broker, written in sides.design.brokers.items():
        cluster = cluster_at.get(sides.topology.brokers[broker].id)
        is_shown = cluster is not None and cluster.is_size_known and not cluster.has_stand_ins
        if not (is_shown or sides.design.is_external(broker)) and sides.is_complete:
            message = phrase("design-servers-unshown", name=written.name)
            help_ = "check that `kustomize build` of its overlay prints its `Kafka`, and pools with its label"
            draft = Draft(UNCONFIRMED, written.place.key, message, help_, data={"broker": written.name})
            yield Difference(draft, keys=(("cluster", written.name),))

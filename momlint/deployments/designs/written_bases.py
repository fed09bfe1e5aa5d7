"""Reports the parts of a folder from ``render --to strimzi`` that its overlays do not deploy, or that cannot start.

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
from momlint.model.facts.settings import MIRROR_STORAGE
from momlint.model.network.clusters import location_of
from momlint.model.written_files import BASES, KUSTOMIZATION, OVERLAYS
from momlint.readers.products.kafka.mirrors.flows import flow_of


def undeployed_parts(sides: Sides) -> Iterator[Difference]:
    """Yield the written files that no overlay reaches, or else the clusters whose servers the overlays do not show."""
    if sides.written_folder is not None and os.path.isdir(posixpath.join(sides.written_folder, BASES)):
        yield from [*_unlisted_files(sides, sides.written_folder)] or _unshown_clusters(sides)
        yield from _workers_without_room(sides)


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


def _workers_without_room(sides: Sides) -> Iterator[Difference]:
    """Yield each mirror that leaves the replicas of its workers' topics at a default which its target cannot hold."""
    cluster_at = {node: cluster for cluster in sides.topology.clusters for node in cluster.nodes}
    for link in sides.routes.values():
        flow, cluster = flow_of(link.owner, link.route.id), cluster_at.get(link.head)
        location = location_of(link.owner, link.route.at)
        if flow is None or link.route.is_shortcut or cluster is None or not cluster.is_size_known:
            continue
        brokers = sum(not member.holds_nothing for member in cluster.members)
        for setting in (topic.replicas for topic in MIRROR_STORAGE):
            if setting.name not in flow.settings and brokers < int(setting.default or 0) and sides.is_written(location):
                message = phrase(
                    "design-default-replicas", name=setting.name, default=setting.default, cluster=cluster.name
                )
                help_ = f"set it to {brokers} in the `config` of the mirror's `target`: {setting.reason}"
                place = sides.topology.place.at_setting(location)
                draft = Draft(DIFFERS, place, message, help_, data={"broker": cluster.name, "key": setting.name})
                yield Difference(draft, keys=(("setting", setting.name, location),))

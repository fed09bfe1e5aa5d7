"""Recognises mirrors that have the same name because each runs at another site."""

from __future__ import annotations

import contextlib
from collections import defaultdict
from collections.abc import Iterable

from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables
from momlint.source.values import Invalid, folder_of


def mirror_sites(resources: Iterable[KubernetesObject]) -> dict[KubernetesObject, str]:
    """Return the target of each mirror that feeds another mirror with the same name in the same folder.

    Such mirrors run at different sites, so they are not alternative versions of one object.
    """
    mirrors = [resource for resource in resources if resource.kind in ("KafkaMirrorMaker", "KafkaMirrorMaker2")]
    consumers: dict[object, set[KubernetesObject]] = defaultdict(set)
    for mirror in mirrors:
        for name in _names(mirror, "source", "consumer"):
            consumers[folder_of(mirror.file), mirror.key, name].add(mirror)
    targets = {mirror: _names(mirror, "target", "producer") for mirror in mirrors}
    sites = {}
    for mirror, names in targets.items():
        downstream = (other for name in names for other in consumers[folder_of(mirror.file), mirror.key, name])
        if any(targets[other] != names for other in downstream):
            sites[mirror] = " ".join(sorted(names))
    return sites


def _names(resource: KubernetesObject, end: str, client: str) -> set[str]:
    """Return the aliases and servers of one end of a resource's mirrors."""
    with contextlib.suppress(Invalid):  # Reading the resource reports the error.
        spec, mirrors = resource.spec, tables(resource.spec, "mirrors")
        aliases = {mirror.string(f"{end}Cluster") for mirror in mirrors}
        clusters = [cluster for cluster in tables(spec, "clusters") if cluster.string("alias") in aliases]
        clusters += [spec.table(client), spec.table(end), *(mirror.table(end) for mirror in mirrors)]
        return {cluster.string(key) for cluster in clusters for key in ("alias", "bootstrapServers")} - {""}
    return set()

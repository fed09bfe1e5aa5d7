"""Recognises mirrors that have the same name because each runs at another site."""

from __future__ import annotations

import contextlib
from collections import defaultdict
from collections.abc import Iterable

from momlint.formats.kubernetes.objects import KubernetesObject, tables
from momlint.source.values import Invalid, folder_of


def mirror_sites(resources: Iterable[KubernetesObject]) -> dict[KubernetesObject, str]:
    """Return the target of each mirror that feeds a namesake in its folder. They are not versions of one object."""
    mirrors = [one for one in resources if one.kind in ("KafkaMirrorMaker", "KafkaMirrorMaker2")]
    consumers: dict[object, set[KubernetesObject]] = defaultdict(set)
    for one in mirrors:
        for name in _names(one, "source", "consumer"):
            consumers[folder_of(one.file), one.key, name].add(one)
    targets = {one: _names(one, "target", "producer") for one in mirrors}
    return {
        one: " ".join(sorted(names))
        for one, names in targets.items()
        if any(targets[other] != names for name in names for other in consumers[folder_of(one.file), one.key, name])
    }


def _names(resource: KubernetesObject, end: str, client: str) -> set[str]:
    """Return the aliases and servers of one end of a resource's mirrors."""
    with contextlib.suppress(Invalid):  # Reading the resource reports the error.
        spec, mirrors = resource.spec, tables(resource.spec, "mirrors")
        aliases = {one.string(f"{end}Cluster") for one in mirrors}
        clusters = [one for one in tables(spec, "clusters") if one.string("alias") in aliases]
        clusters += [spec.table(client), spec.table(end), *(one.table(end) for one in mirrors)]
        return {one.string(key) for one in clusters for key in ("alias", "bootstrapServers")} - {""}
    return set()

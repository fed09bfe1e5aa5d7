"""Finds the broker cluster that a custom resource probably means, if its reference names none."""

from __future__ import annotations

from momlint.base.compound_names import misspells
from momlint.readers.formats.kubernetes.discovery.inventory import listed_elsewhere
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.source.placeholders import unknown_names
from momlint.source.values import Scalar


def meant_cluster(cluster: KubernetesCluster, kind: str, group: str, written: str) -> Scalar | None:
    """Return the name of the object of a `kind`, anywhere in the repository, that `written` misspells.

    Return None if any object has that name or an unknown one. A quite different name gives None too, because that
    cluster may be deployed from elsewhere.
    """
    names = [resource.name for resource in cluster.of_kind(kind, group=group)]
    if not written or unknown_names(written) or any(name.value == written for name in names):
        return None
    names += [listed.name for listed in listed_elsewhere(cluster, kind, group)]
    if any(name.value == written or unknown_names(name.value) for name in names):
        return None
    return next((name for name in names if misspells(written, name.value)), None)

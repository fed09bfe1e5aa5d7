"""Recognises an earlier draft of a mirror that lies in the same folder as the two-way pair that replaces it."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from glob import escape
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.formats.filesystem import open_source
from momlint.formats.kubernetes import KUSTOMIZATIONS
from momlint.formats.kubernetes.cluster import Cluster, Pod
from momlint.formats.kubernetes.objects import KubernetesObject
from momlint.products.kafka.hosts import canonical
from momlint.source.values import Table, folder_of, join, walk


class _Mirror(NamedTuple):
    """A flow. `servers` and `aliases` list the source first."""

    servers: tuple[frozenset[str], ...]
    aliases: tuple[str, ...]
    topics: str


def draft_problems(pods: Sequence[Pod], cluster: Cluster) -> Iterator[tuple[Pod, Problem]]:
    """Report each one-way mirror that has several versions and repeats half of a two-way pair under other aliases.

    Such a mirror loops with the pair, but its folder cannot be applied as a whole.
    """
    if os.path.basename(cluster.project.file) in (*KUSTOMIZATIONS, "Chart.yaml"):
        return  # These list what is applied.
    mirrors = {pod: [*_mirrors(pod)] for pod in pods}
    reverse = {(one.servers[::-1], one.aliases[::-1]) for own in mirrors.values() for one in own}
    paired = {(one.servers, one.topics): pod for pod, own in mirrors.items() for one in own if one[:2] in reverse}
    for pod, own in mirrors.items():
        twin = paired.get((own[0].servers, own[0].topics)) if len(own) == 1 and own[0][:2] not in reverse else None
        if twin is not None and twin.owner.file != pod.owner.file and _has_other_version(pod.owner, cluster):
            message = phrase("draft-mirror", twin=twin.name)
            help_ = "exclude the files that are not deployed; if both mirrors run, their aliases can cause a loop"
            yield pod, pod.owner.name.problem(message, help_)


def _mirrors(pod: Pod) -> Iterator[_Mirror]:
    for config in (one.body for one in pod.requests if isinstance(one.body, Table)):
        values = {keys[0]: one.value for keys, one in walk(config)}
        servers, aliases = (
            tuple(values.get(f"{end}.cluster.{key}", "") for end in ("source", "target"))
            for key in ("bootstrap.servers", "alias")
        )
        if all(servers):
            yield _Mirror(tuple(_hosts(one, pod) for one in servers), aliases, values.get("topics", ".*"))


def _hosts(servers: str, pod: Pod) -> frozenset[str]:
    return frozenset(canonical(one.strip(), pod.owner.namespace) for one in servers.split(","))


def _has_other_version(resource: KubernetesObject, cluster: Cluster) -> bool:
    """Return whether a file beside a resource defines it again, and is therefore not part of this set."""
    access = cluster.access.anew()
    header = rf"(?m)^kind: {resource.kind}\s+metadata:[\s{{]+name: {re.escape(resource.name.value)}(?![\w.-])"
    files = (join("", one) for one in access.find(f"{escape(folder_of(resource.file))}/*.y*ml") if access.has(one))
    return any(
        re.search(header, open_source(one, access).text.text) for one in files if one not in cluster.project.texts
    )

"""Works out what a container keeps when its pod is recreated."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from momlint.readers.formats.containers import Container, replica_names
from momlint.readers.formats.filesystem import Volume, container_path, is_host_path_lasting
from momlint.readers.formats.kubernetes import WORKLOADS
from momlint.readers.formats.kubernetes.model.cluster import Pod
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.readers.formats.kubernetes.model.workloads import replica_count
from momlint.source.values import YAML_BOOLEANS, Invalid, Scalar, Table, text_at

_CLAIM: Final = "persistentVolumeClaim"
_READ_ONLY: Final = frozenset(("configMap", "secret", "projected", "downwardAPI", "image"))
_TEMPORARY: Final = frozenset(("emptyDir", "ephemeral", "gitRepo"))
_LASTING: Final = frozenset((
    _CLAIM, "nfs", "iscsi", "fc", "cephfs", "rbd", "glusterfs", "cinder", "awsElasticBlockStore", "azureDisk",
    "azureFile", "gcePersistentDisk", "portworxVolume", "vsphereVolume",
))  # fmt: skip


def with_storage(container: Container, pod: Pod) -> Container:
    """Add the volumes and the names of a pod to its container."""
    is_workload = pod.owner.kind in WORKLOADS
    container = container._replace(
        platform="kubernetes",
        replica_names=pod.replica_names or _names(pod),
        has_stable_host_name=_keeps_host_name(pod),
        has_shared_address=bool(pod.services),
    )
    if not is_workload and pod.volumes is None:
        return container
    try:
        storage = _Storage(pod)
        volumes = [*storage.mounted(pod.container), *(pod.volumes or ())]
        return container._replace(volumes=volumes, unmounted_volumes=[*storage.unmounted()] if is_workload else ())
    except Invalid:
        # A placeholder may stand for a list of claims. The volumes are then unknown, and the links can still be read.
        return container


def _is_true(table: Table, key: str) -> bool:
    return YAML_BOOLEANS.get(text_at(table, key).lower(), False)


def _names(pod: Pod) -> tuple[str, ...]:
    """Return names for the replicas of a pod that is not in a StatefulSet. Their real suffixes are random."""
    # An autoscaler raises `pod.replicas`, but only the stated replicas always run.
    is_scalable = pod.owner.kind in WORKLOADS and pod.replicas != 1
    return replica_names(pod.name, replica_count(pod.owner.spec) if is_scalable else pod.replicas, first=0)


def _keeps_host_name(pod: Pod) -> bool | None:
    """Return whether a recreated pod has the same host name, or None if that is unknown for its owner's kind."""
    # A stated host name, a StatefulSet and a bare Pod all fix the name. `hostNetwork` gives the name of the node.
    if pod.hostname or pod.replica_names or pod.owner.kind == "Pod" or _is_true(pod.spec, "hostNetwork"):
        return True
    return False if pod.owner.kind in WORKLOADS else None


class _Storage:
    """The volumes and claim templates of a pod."""

    def __init__(self, pod: Pod) -> None:
        self._pod = pod
        self._volumes = {volume.string("name"): volume for volume in tables(pod.spec, "volumes")}
        templates = tables(pod.owner.spec, "volumeClaimTemplates") if pod.owner.kind == "StatefulSet" else []
        names = (template.table("metadata").scalar("name") for template in templates)
        self._templates = {name.value: name for name in names if name}

    def mounted(self, container: Table) -> Iterator[Volume]:
        """Yield the volumes that a container mounts."""
        for mount in tables(container, "volumeMounts"):
            if path := mount.scalar("mountPath"):
                volume = self._volume(container_path("/", path.value), mount.scalar("name") or path)
                if _is_true(mount, "readOnly"):
                    volume = volume._replace(is_lasting=False, is_read_only=True)
                elif volume.is_lasting and mount.get("subPathExpr") and not _keeps_host_name(self._pod):
                    volume = volume._replace(is_lasting=None)  # The folder may be named after the pod.
                if volume.source:
                    is_per_pod = bool(mount.get("subPathExpr"))
                    volume = volume._replace(source="" if is_per_pod else f"{volume.source}/{mount.string('subPath')}")
                yield volume

    def unmounted(self) -> Iterator[Volume]:
        """Yield the claims that the container does not mount, at each path of another container or without a path."""
        pod = self._pod
        mounted_names = {mount.string("name") for mount in tables(pod.container, "volumeMounts")}
        containers = [*tables(pod.spec, "containers"), *tables(pod.spec, "initContainers")]
        devices = {device.string("name") for container in containers for device in tables(container, "volumeDevices")}
        elsewhere = [volume for container in containers for volume in self.mounted(container)]
        named = ((volume.scalar("name"), volume) for volume in self._volumes.values())
        claims = {name.value: name for name, volume in named if name and _CLAIM in volume}
        for name, at in (claims | self._templates).items():
            if name not in mounted_names and name not in devices:
                claim = self._volume("", at)
                targets = [volume.target for volume in elsewhere if volume.name == name] or [""]
                yield from (claim._replace(target=target) for target in targets)

    def _volume(self, target: str, name: Scalar) -> Volume:
        """Return the mount of the volume `name` at the path `target`, with whether its content outlives the pod.

        A volume without a type is an ``emptyDir``. For an undefined volume or an unknown type, `is_lasting` is None.
        """
        # A claim template replaces a volume of the same name.
        if name.value in self._templates:
            return Volume(target, self._templates[name.value], is_lasting=True, name=name.value)
        volume = self._volumes.get(name.value)
        if volume is None:
            return Volume(target, name, is_lasting=None)
        at = volume.scalar("name") or name
        kind = next((key for key in volume if key != "name" and volume[key] is not None), "emptyDir")
        if kind in _READ_ONLY or (kind in _LASTING and _is_true(volume.table(kind), "readOnly")):
            return Volume(target, at, is_lasting=False, is_read_only=True)
        if kind in _LASTING:
            own_name = name.value if kind == _CLAIM else ""
            return Volume(target, at, is_lasting=True, name=own_name, source=self._source(kind, volume.table(kind)))
        if kind == "hostPath" and self._stays_on_node():
            return Volume(target, at, is_host_path_lasting(volume.table(kind).string("path")))
        return Volume(target, at, False if kind in _TEMPORARY else None)

    def _source(self, kind: str, settings: Table) -> str:
        if kind == _CLAIM:
            return f"claim {self._pod.owner.namespace} {settings.string('claimName')}"
        return f"nfs {settings.string('server')} {settings.string('path')}" if kind == "nfs" else ""

    def _stays_on_node(self) -> bool:
        spec = self._pod.spec
        is_pinned = bool(spec.get("nodeName")) or "kubernetes.io/hostname" in spec.table("nodeSelector")
        return is_pinned or self._pod.owner.kind == "DaemonSet"

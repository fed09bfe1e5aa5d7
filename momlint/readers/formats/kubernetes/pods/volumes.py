"""Converts a container's volumes to mounts."""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterator
from urllib.parse import quote

from momlint.base.phrasing import phrase
from momlint.readers.formats.filesystem import Mount, below, container_path
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables
from momlint.source.decoding import Text
from momlint.source.generated_text import TextBuilder, embedded
from momlint.source.values import PackagingFile, Scalar, Table, walk


class Volumes:
    """The mounts of one container, highest precedence first.

    `writable` maps the mount path of each volume that an init container can fill to ``VOLUME[/SUBPATH]``. `sources`
    maps file names to the ConfigMap and Secret values behind them.
    """

    def __init__(
        self, cluster: KubernetesCluster, pod: Pod, container: Table, expand: Callable[[Scalar], Scalar]
    ) -> None:
        self._cluster, self._pod = cluster, pod
        self.writable: dict[str, str] = {}
        self.sources: dict[str, Scalar] = {}
        volumes = {volume.string("name"): volume for volume in tables(pod.spec, "volumes")}
        self.mounts = [self._generated(path, content) for path, content in pod.files.items()]
        for entry in sorted(tables(container, "volumeMounts"), key=lambda mount: -len(mount.string("mountPath"))):
            if at := entry.scalar("mountPath"):
                expression, name = entry.scalar("subPathExpr"), entry.string("name")
                part = expand(expression).value if expression else entry.string("subPath")
                self.mounts += self._mounts(at, name, volumes.get(name, Table()), container_path("/", part))

    def _mounts(self, at: Scalar, name: str, volume: Table, part: str) -> Iterator[Mount]:
        """Yield the files below the sub-path `part` of a volume, and then the folder that holds them."""
        target = container_path("/", at.value)
        sources = (volume, *reversed(tables(volume.table("projected"), "sources")))
        fields = [item for source in sources for item in tables(source.table("downwardAPI"), "items")]
        config_references = [
            (kind, source.table(key))
            for source in sources
            for kind, key in (("ConfigMap", "configMap"), ("Secret", "secret"))
            if key in source
        ]
        why, is_empty = "", True
        if not config_references and not fields:
            self.writable[target] = (name + part).rstrip("/")
            why = phrase("volume-missing", name=name)
        for item in fields:
            if (rest := below(container_path("/", item.string("path")), part)) is not None:
                is_empty = False
                yield self._field(container_path(target, rest), at, item.table("fieldRef").scalar("fieldPath"))
        for kind, reference in config_references:
            object_name = reference.string("secretName") or reference.string("name")
            config_object = self._cluster.find(kind, object_name, self._pod.owner.namespace)
            missing = phrase("store-missing", kind=kind, name=object_name)
            items = [(entry.string("key"), entry.string("path")) for entry in tables(reference, "items")]
            is_partial = config_object is None or config_object.has_other_keys
            if is_partial and not items:
                why = missing
            if config_object and not items:
                items = [(key, key) for key in config_object.data]
            for key, path in items:
                if (rest := below(container_path("/", path), part)) is None:
                    continue
                file, is_empty = container_path(target, rest), False
                if config_object and key in config_object.data:
                    yield self._file(file, at, config_object, key, config_object.data[key])
                elif is_partial:
                    yield Mount(file, at, unknown=missing)
                elif reference.string("optional") != "true":
                    yield Mount(file, at, unknown=phrase("store-without-key", kind=kind, name=object_name, key=key))
        if is_empty and part != "/":
            why = why or f"the volume `{name}` has no `{part[1:]}`"
        yield Mount(target, at, unknown=why)

    def _field(self, target: str, at: Scalar, path: Scalar | None) -> Mount:
        """Return a file of the downward API."""
        value = self._pod.downward(path.value) if path else None
        if path is None or value is None:
            return Mount(target, at, unknown=phrase("field-unknown"))
        written = (text for keys, text in walk(self._pod.owner.body) if "metadata" in keys and text.value == value)
        return self._file(target, at, self._pod.owner, self._pod.name + target, next(written, path.with_value(value)))

    def _file(self, target: str, at: Scalar, owner: KubernetesObject, key: str, content: Scalar) -> Mount:
        origins = self._cluster.project.origins
        source = content.source
        if content.value == f"${{{content.unset}}}" or content.value.startswith("ENC["):
            return Mount(target, at, unknown=phrase("value-encrypted", key=key))
        if content.value == source.text.text and source.file not in origins:
            self.sources[source.file] = content
            return Mount(target, at, source.file)  # Kustomize generates the value from this file.
        name = self._name(owner, key)
        self.sources[name] = content
        if name not in origins:
            origins[name] = embedded(name, content)[1]
        return Mount(target, at, name, content)

    def _generated(self, path: str, content: Scalar | TextBuilder) -> Mount:
        owner, key = self._pod.owner, self._pod.name + path
        if isinstance(content, Scalar):
            return self._file(path, content, owner, key, content)
        name = self._name(owner, key)
        file, self._cluster.project.origins[name] = content.build(name)
        text = file.data.decode()
        return Mount(path, owner.name, name, PackagingFile(name, Text(text), ".").whole())

    def _name(self, owner: KubernetesObject, key: str) -> str:
        """Return a name for an embedded text that no other project uses."""
        path = container_path("/", "/".join((*owner.key, key)))
        return posixpath.normpath(f"{self._cluster.project.file}#{quote(path[1:], errors='replace')}")

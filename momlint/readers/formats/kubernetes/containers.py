"""Converts a pod's container to a `Service`, with its variables and volumes.

`ContainerEnvironment` evaluates ``env``, ``envFrom`` and the ``$(NAME)`` references to them. `Volumes` converts the
volumes to mounts, and `with_storage` works out what the container keeps when its pod is recreated.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Callable, Iterator
from typing import Final, NamedTuple
from urllib.parse import quote

from momlint.base.phrasing import phrase
from momlint.readers.formats.compose.images import add_image
from momlint.readers.formats.containers import Container, replica_names
from momlint.readers.formats.filesystem import (
    ContainerFiles,
    ContainerPaths,
    Mount,
    Volume,
    below,
    container_path,
    is_host_path_lasting,
)
from momlint.readers.formats.kubernetes import CONFIG_KINDS, WORKLOADS
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod, dns_names, variable_name
from momlint.readers.formats.kubernetes.model.objects import (
    ExpansionBudget,
    KubernetesObject,
    substituted,
    tables,
    unknown,
)
from momlint.readers.formats.kubernetes.model.workloads import is_sidecar, replica_count
from momlint.readers.formats.kubernetes.parsing.fields import pod_gaps
from momlint.readers.formats.kubernetes.parsing.relevance import references
from momlint.readers.formats.kubernetes.policies.selectors import identity_of
from momlint.readers.formats.model import Service, ServiceDefinition
from momlint.source.decoding import Text
from momlint.source.generated_text import TextBuilder, embedded
from momlint.source.origin import Sourced
from momlint.source.values import YAML_BOOLEANS, Invalid, PackagingFile, Scalar, Table, text_at, walk

_SECRET_NAME = re.compile(r"secretName|secret(?:Key)?Ref/name|secret/name")

#: Marks an environment that may have more variables, because an ``envFrom`` source is not in the repository.
_MORE = "*"
#: Each pod gets the variables of each Service, so with more Services it gets only those that it mentions.
#: An application never needs the others.
MAX_LINKED_SERVICES = 50
_LINK = re.compile(r"\b([A-Z0-9_]{1,63}?)_(?:SERVICE_(?:HOST|PORT)|PORT_[0-9]+_TCP)")

_CLAIM: Final = "persistentVolumeClaim"
_READ_ONLY: Final = frozenset(("configMap", "secret", "projected", "downwardAPI", "image"))
_TEMPORARY: Final = frozenset(("emptyDir", "ephemeral", "gitRepo"))
_LASTING: Final = frozenset((
    _CLAIM, "nfs", "iscsi", "fc", "cephfs", "rbd", "glusterfs", "cinder", "awsElasticBlockStore", "azureDisk",
    "azureFile", "gcePersistentDisk", "portworxVolume", "vsphereVolume",
))  # fmt: skip


class Started(NamedTuple):
    """A service, and the ConfigMap and Secret values that it or its init containers get as files or variables."""

    service: Service
    files: dict[str, Scalar]
    variables: list[Scalar]


def start(cluster: KubernetesCluster, pod: Pod) -> Started:
    """Build the service of a container, without its network. May raise `Invalid`."""
    started = _container(cluster, pod, pod.container)
    service = started.service
    service.container = with_storage(service.container, pod)._replace(
        command=[word.sourced() for word in pod.command] or service.container.command,
        product=pod.product,
        config=pod.config,
        declared=pod.declared,
        requests=pod.requests,
        ordering_probe=_ordering_probe(pod),
    )
    service.problems += [*pod.problems, *pod_gaps(cluster, pod)]
    service.unmanaged, service.is_application = pod.unmanaged, pod.is_application
    service.pod, service.secrets = identity_of(pod), _secrets(pod)
    service.definition = _definition(pod.owner.release or pod.owner)
    service.fixed_values = pod.fixed_values
    service.started_by = pod.owner.kind, pod.owner.name.value
    for name, ports in pod.service_ports.items():
        service.ports = {**service.ports, **dict.fromkeys([name, *sorted(dns_names(name, pod.owner.namespace))], ports)}
    hook = pod.container.table("lifecycle").table("postStart").table("exec")
    service.post_start = [word.sourced() for word in hook.scalars("command")]
    before = [
        _container(cluster, pod, definition)
        for definition in tables(pod.spec, "initContainers")
        if not is_sidecar(definition)
    ]
    service.init = [init.service for init in before]
    service.empty_volumes = _empty_volumes(pod) if before else frozenset()
    for init in before:
        started.files.update(init.files)
        started.variables.extend(init.variables)
    return started


def _ordering_probe(pod: Pod) -> list[Sourced]:
    """Return the command of the readiness probe of a StatefulSet that starts its pods one after another."""
    definition = _definition(pod.owner)
    if definition is None or definition.kind != "StatefulSet" or not definition.is_exact:
        return []
    if pod.owner.spec.string("podManagementPolicy") not in ("", "OrderedReady"):
        return []
    return [word.sourced() for word in pod.container.table("readinessProbe").table("exec").scalars("command")]


def _definition(owner: KubernetesObject) -> ServiceDefinition | None:
    """Return the object as it is applied. One that momlint derives from Helm values has only some of its fields."""
    if owner.generated_from:
        return None
    return ServiceDefinition(
        kind=owner.kind,
        name=owner.name,
        body=owner.body,
        namespace=owner.namespace if owner.has_namespace else "",
        is_exact=owner.is_exact and not (owner.has_unapplied_patch or owner.has_unread_change),
        common_labels=owner.common_labels,
    )


def _container(cluster: KubernetesCluster, pod: Pod, definition: Table) -> Started:
    """Convert one container of a pod to a service, and list the ConfigMap and Secret values that the container gets.

    Only the pod's main container gets the files of its image, and only if the pod has no `product`.
    """
    environment = ContainerEnvironment(cluster, pod, definition)
    volumes = Volumes(cluster, pod, definition, environment.expand)
    files = ContainerFiles(volumes.mounts, definition.string("workingDir") or "/", cluster.access)
    hostname = {"HOSTNAME": pod.owner.name.with_value(pod.hostname)} if pod.hostname else {}
    image = (pod.image if definition is pod.container else "") or definition.string("image")
    container = Container(
        service=pod.owner.name.with_value(pod.name).sourced(),
        image=image,
        replicas=pod.replicas,
        entrypoint=[environment.expand(word).sourced() for word in definition.scalars("command")],
        command=[environment.expand(word).sourced() for word in definition.scalars("args")],
        environment={name: value.sourced() for name, value in (hostname | environment.values).items()},
        paths=ContainerPaths(files, pod.problems),
        opaque=files.opaque(volumes.mounts),
        working_dir=definition.string("workingDir"),
    )
    service = Service(pod.name, container, files, volumes=volumes.writable, replica_of=pod.replica_of)
    service.size_setting = pod.size_setting and pod.size_setting.location
    service.link_switch = pod.link_switch and pod.link_switch.location
    service.worker_zones, service.worker_count = pod.worker_zones, pod.worker_count
    service.trusted_secrets = pod.trusted_secrets
    service.paused_at = pod.paused_at and pod.paused_at.location
    service.injected = sorted(environment.injected)
    service.has_service_links = pod.spec.string("enableServiceLinks") != "false"
    if definition is pod.container and not pod.product:
        add_image(cluster.project, service, files, pod.owner.name.with_value(image), cluster.products)
        # A script in the image may use the variable of any Service.
        has_all_links = pod.is_application or len(cluster.services) <= MAX_LINKED_SERVICES
        service.environment_known = has_all_links or not service.container.is_built
    return Started(service, volumes.sources, environment.sources)


def _empty_volumes(pod: Pod) -> frozenset[str]:
    sidecars = filter(is_sidecar, tables(pod.spec, "initContainers"))
    filled = {mount.string("name") for sidecar in sidecars for mount in tables(sidecar, "volumeMounts")}
    return frozenset(volume.string("name") for volume in tables(pod.spec, "volumes") if "emptyDir" in volume) - filled


def _secrets(pod: Pod) -> tuple[str, ...]:
    """Return the names of the Secrets that a container or its init containers read."""
    containers = [pod.container, *tables(pod.spec, "initContainers")]
    mounted = {mount.string("name") for container in containers for mount in tables(container, "volumeMounts")}
    volumes = [volume for volume in tables(pod.spec, "volumes") if volume.string("name") in mounted]
    names = (name for path, name in walk([*containers, *volumes]) if _SECRET_NAME.search("/".join(path[-2:])))
    return tuple(dict.fromkeys(name.value for name in names))


class ContainerEnvironment:
    """The variables of one container. `sources` lists the ConfigMap and Secret values that it uses."""

    def __init__(self, cluster: KubernetesCluster, pod: Pod, container: Table) -> None:
        self._cluster, self._pod = cluster, pod
        self._budget = ExpansionBudget()
        self.values: dict[str, Scalar] = dict(_service_links(cluster, pod))
        #: The variables of Services that the container does not override.
        self.injected = set(self.values)
        self.sources: list[Scalar] = []
        #: The variables of the ``envFrom`` sources so far.
        self._listed: list[str] = []
        for source in tables(container, "envFrom"):
            self._add_all("ConfigMap", source.table("configMapRef"), source.string("prefix"))
            self._add_all("Secret", source.table("secretRef"), source.string("prefix"))
        for entry in tables(container, "env"):
            if (name := entry.scalar("name")) and (value := self._value(name, entry)):
                self._set(name.value, value)
        self.values |= pod.environment

    def expand(self, text: Scalar) -> Scalar:
        """Replace ``$(NAME)`` and ``$$``. Like Kubernetes, keep a reference to an undefined variable."""

        def value_of(match: re.Match[str]) -> str:
            if match[1] is None:
                return "$"
            return self.values[match[1]].value if match[1] in self.values else match[0]

        return self._budget.spend(substituted(text, r"\$\$|\$\(([\w.-]+)\)", value_of))

    def _set(self, name: str, value: Scalar) -> None:
        self.injected.discard(name)
        override = self._cluster.variables.get(name)
        self.values[name] = value if override is None else value.with_value(override)

    def _add_all(self, kind: str, reference: Table, prefix: str) -> None:
        """Add the variables of one ``envFrom`` source. `kind` is ``ConfigMap`` or ``Secret``.

        A source with unknown keys may override the variables of earlier sources, so those with its prefix become
        unknown.
        """
        name = reference.scalar("name")
        if name is None:
            return
        config_object = self._cluster.find(kind, name.value, self._pod.owner.namespace)
        if config_object is None or config_object.has_other_keys:
            self.values[_MORE] = name
            # The last source of a variable wins.
            for key in [key for key in self._listed if key.startswith(prefix)]:
                self._set(key, unknown(self.values[key], key))
        if config_object is None:
            return
        self._listed += (prefix + key for key in config_object.data)
        self.sources += config_object.data.values()
        for key, value in config_object.data.items():
            self._set(prefix + key, value)

    def _value(self, name: Scalar, entry: Table) -> Scalar | None:
        """Return the value of an ``env`` entry, which may be a placeholder for an unknown value.

        Return None if the entry refers to an optional key that certainly does not exist.
        """
        source = entry.table("valueFrom")
        if not source:
            return self.expand(entry.scalar("value") or name.with_value(""))
        for kind, key in (("ConfigMap", "configMapKeyRef"), ("Secret", "secretKeyRef")):
            reference = source.table(key)
            config_object = self._cluster.find(kind, reference.string("name"), self._pod.owner.namespace)
            if config_object and (value := config_object.data.get(reference.string("key"))):
                self.sources.append(value)
                return value
            if config_object and not config_object.has_other_keys and reference.string("optional") == "true":
                return None
        field = self._pod.downward(source.table("fieldRef").string("fieldPath"))
        return unknown(name, name.value) if field is None else name.with_value(field)


def _service_links(cluster: KubernetesCluster, pod: Pod) -> Iterator[tuple[str, Scalar]]:
    """Yield the variables that Kubernetes sets for the Services of a namespace. A Service's name stands for its IP."""
    if pod.spec.string("enableServiceLinks") == "false":
        return
    services = cluster.services
    if len(services) > (0 if pod.is_application else MAX_LINKED_SERVICES):
        services = [service for prefix in _mentioned(cluster, pod) for service in cluster.linked.get(prefix, ())]
    for service in (service for service in services if service.may_be_in(pod.owner.namespace)):
        with cluster.reading(service):
            ports = [(port.string("name"), port.scalar("port")) for port in tables(service.spec, "ports")]
            if ports and service.spec.string("clusterIP") != "None" and "externalName" not in service.spec:
                values = {"SERVICE_HOST": service.name, "SERVICE_PORT": ports[0][1]}
                for name, port in ports:
                    if name:
                        values[f"SERVICE_PORT_{name}"] = port
                    link = f"PORT_{port.value if port else ''}_TCP"
                    values |= {f"{link}_ADDR": service.name, f"{link}_PORT": port}
                yield from ((variable_name(f"{service.name.value}_{key}"), at) for key, at in values.items() if at)


def _mentioned(cluster: KubernetesCluster, pod: Pod) -> list[str]:
    """Return the prefixes of the Service variables in a pod's definition, ConfigMaps and Secrets."""
    config_objects = (
        cluster.find(kind, name, pod.owner.namespace) for kind, name in references(pod.owner) if kind in CONFIG_KINDS
    )
    texts = [scalar for _, scalar in walk(pod.owner.body)]
    texts += (value for config_object in config_objects if config_object for value in config_object.data.values())
    return sorted({prefix for text in texts for prefix in _LINK.findall(text.value)})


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

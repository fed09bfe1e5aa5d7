"""Expands a Flux or Argo CD release of the generic bjw-s ``app-template`` chart to the objects that it renders."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from momlint.base.phrasing import phrase
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes.model.mappings import build, is_on, merged, pick, section
from momlint.readers.formats.kubernetes.model.objects import ExpansionBudget, KubernetesObject, substituted, tables
from momlint.readers.formats.kubernetes.parsing.relevance import RELEASES, mentions_broker
from momlint.source.values import Invalid, Scalar, Table, Value, rewritten, walk

MAX_ITEMS = 50
_KINDS = {"statefulset": "StatefulSet", "daemonset": "DaemonSet", "job": "Job", "cronjob": "Job"}
_POD = ("affinity", "dnsConfig", "hostAliases", "hostNetwork", "hostname", "nodeSelector")
#: These supply further values, change the rendered objects or add others.
_UNREAD = ("valuesFrom", "postRenderers", "valueFiles", "parameters", "rawResources", "defaultContainerOptions")


def expand(release: KubernetesObject, products: Products, *, needs_broker: bool = True) -> list[KubernetesObject]:
    """Return the objects of a release of this chart. With `needs_broker`, it must run a broker."""
    spec = release.spec
    if release.kind == "HelmRelease":
        chart = section(spec, "chart.spec").scalar("chart") or spec.table("chartRef").scalar("name")
        options, values, namespace = spec, spec.table("values"), spec.string("targetNamespace")
        default = "-".join(filter(None, [namespace, release.name.value]))
    else:
        chart, options = spec.table("source").scalar("chart"), section(spec, "source.helm")
        values, namespace = options.table("valuesObject"), spec.table("destination").string("namespace")
        default = release.name.value
    images = (scalar for path, scalar in walk(values.get("controllers")) if path[1::3] == ("containers", "repository"))
    is_wanted = any(not needs_broker or mentions_broker(f"image: {image.value}", products) for image in images)
    # A `chartRef` names a source and not the chart, so only the layout of the values identifies the chart.
    if not (is_wanted and chart and (chart.value == "app-template" or "chartRef" in spec)):
        return []
    _reject_unread(options, values, *_enabled(values, "controllers").values())
    name, budget = options.string("releaseName") or default, ExpansionBudget()
    values = rewritten(
        values, lambda _, scalar: budget.spend(substituted(scalar, r"\{\{ *\.Release\.Name *\}\}", lambda _: name))
    )
    place, has_namespace = namespace or release.namespace, bool(namespace) or release.has_namespace
    return [
        KubernetesObject(
            kind=body.string("kind"),
            api_version="v1",
            name=object_name,
            namespace=place,
            body=body,
            has_namespace=has_namespace,
            generated_from=(release.name, chart),
            release=release,
            is_patched=release.is_patched,
            has_unapplied_patch=release.has_unapplied_patch,
            has_unread_change=release.has_unread_change,
        )
        for object_name, body in _Chart(release.name.with_value(name), values).objects()
    ]


def as_written(resources: Iterable[KubernetesObject]) -> list[KubernetesObject]:
    """Replace the objects of each release with the release itself, which is what Kustomize sees."""
    return [*dict.fromkeys(resource.release or resource for resource in resources)]


def expanded(resources: Iterable[KubernetesObject], products: Products) -> Iterator[KubernetesObject]:
    """Replace each release of this chart that runs a broker with its objects."""
    for resource in resources:
        objects = expand(resource, products) if resource.kind in RELEASES else []
        yield from objects or [resource]


def _reject_unread(*places: Table) -> None:
    for table in places:
        for key in pick(table, *_UNREAD):
            if key != "defaultContainerOptions" or table.table(key).keys() - {"securityContext", "resources"}:
                raise Invalid(table.at[key], phrase("app-template-key", key=key))


def _enabled(table: Table, key: str) -> dict[str, Table]:
    items = {name: table.table(key).table(name) for name in table.table(key)}
    if len(items) > MAX_ITEMS:
        raise Invalid(table.at[key], phrase("too-many-entries", key=key, limit=MAX_ITEMS))
    return {name: entry for name, entry in items.items() if "enabled" not in entry or is_on(entry)}


class _Chart:
    def __init__(self, release: Scalar, values: Table) -> None:
        self._at, self._values = release, values
        names = values.table("global")
        short = names.string("nameOverride")
        default_name = release.value if short in release.value else f"{release.value}-{short}"
        self._name = names.string("fullnameOverride") or default_name

    def objects(self) -> Iterator[tuple[Scalar, Table]]:
        """Yield the name and body of each object."""
        at, controllers = self._at, _enabled(self._values, "controllers")
        for key, controller in controllers.items():
            yield at.with_value(self._names("controllers", key)[-1]), self._workload(key, controller)
        for field, kind in (("configMaps", "ConfigMap"), ("secrets", "Secret")):
            for key, store in _enabled(self._values, field).items():
                body = merged(build(at, kind=kind), pick(store, "data", "stringData", "binaryData"))
                yield at.with_value(self._names(field, key)[0]), body
        for key, service in _enabled(self._values, "service").items():
            ports: list[Value] = [
                pick(port, "port", "targetPort", "nodePort") for port in _enabled(service, "ports").values()
            ]
            selector = self._labels(service.string("controller") or next(iter(controllers), ""))
            spec = merged(
                pick(service, "type", "clusterIP", "loadBalancerIP", "externalIPs", "externalName"),
                build(at, ports=ports, selector=selector),
            )
            body = build(at, kind="Service", metadata=pick(service, "annotations"), spec=spec)
            yield from ((at.with_value(name), body) for name in self._names("service", key))

    def _names(self, field: str, key: str) -> list[str]:
        """Return an object's possible names. The chart's versions differ in when they append the key."""
        items = _enabled(self._values, field)
        item = items[key]
        if forced := item.string("forceRename"):
            return [forced]
        long = self._name if key == self._name else f"{self._name}-{item.string('nameOverride') or key}"
        names = [long, self._name] if len(items) == 1 or is_on(item, "primary") else [long]
        return [
            "-".join(filter(None, (item.string("prefix"), name, item.string("suffix"))))
            for name in dict.fromkeys(names)
        ]

    def _labels(self, controller: str) -> Table:
        values = {"name": self._at.value, "instance": self._at.value, "controller": controller, "component": controller}
        return build(self._at, **{f"app.kubernetes.io/{key}": value for key, value in values.items()})

    def _workload(self, key: str, controller: Table) -> Table:
        at, volumes = self._at, _enabled(self._values, "persistence")
        # The chart gives a pod only the volumes that are mounted in it.
        volumes = {name: volume for name, volume in volumes.items() if _is_mounted_in(key, volume)}
        for claim in tables(controller.table("statefulset"), "volumeClaimTemplates")[:MAX_ITEMS]:
            mounts = build(at, **{key: claim.get("advancedMounts")})
            volumes[claim.string("name")] = build(at, globalMounts=claim.get("globalMounts"), advancedMounts=mounts)
        pod = pick(merged(self._values.table("defaultPodOptions"), controller.table("pod")), *_POD)
        pod.put(at.with_value("volumes"), [self._volume(name, volume) for name, volume in volumes.items()])
        for field in ("containers", "initContainers"):
            containers = sorted(_enabled(controller, field).items())
            pod.put(
                at.with_value(field), [self._container(key, name, container, volumes) for name, container in containers]
            )
        template = build(at, metadata=build(at, labels=self._labels(key)), spec=pod)
        spec = build(at, replicas=controller.get("replicas"), serviceName=self._name, template=template)
        return build(at, kind=_KINDS.get(controller.string("type"), "Deployment"), spec=spec)

    def _store(self, field: str, reference: Table) -> str:
        """Return the name of the ConfigMap or Secret that a `name` or an `identifier` refers to."""
        name = reference.string("name")
        for key in _enabled(self._values, field):
            if name in self._names(field, key) or (not name and key == reference.string("identifier")):
                return self._names(field, key)[0]
        return name

    def _volume(self, name: str, volume: Table) -> Table:
        at, kind = self._at, volume.string("type")
        if kind in ("", "persistentVolumeClaim", "pvc"):
            claim = build(at, claimName=volume.get("existingClaim") or f"{self._name}-{name}")
            return build(at, name=name, persistentVolumeClaim=claim)
        if kind in ("emptyDir", "hostPath", "image", "nfs"):
            source = build(at, server=volume.get("server"), path=volume.get("hostPath") or volume.get("path"))
            return build(at, name=name, **{kind: source})
        if kind not in ("configMap", "secret"):
            # Any other type is as opaque as the volume of a storage driver.
            return merged(volume.table("volumeSpec") or build(at, csi=Table()), build(at, name=name))
        key = "secretName" if kind == "secret" else "name"
        source = build(at, **{key: self._store(f"{kind}s", volume)}, items=volume.get("items"))
        return build(at, name=name, **{kind: source})

    def _container(self, controller: str, name: str, container: Table, volumes: dict[str, Table]) -> Table:
        at, image = self._at, container.table("image")
        mounts: list[Value] = []
        for key, volume in volumes.items():
            listed = [*tables(volume, "globalMounts"), *tables(volume.table("advancedMounts").table(controller), name)]
            if not pick(volume, "globalMounts", "advancedMounts"):
                listed = [Table()]  # The chart mounts the volume at its default path.
            for mount in listed:
                path = mount.get("path") or volume.get("hostPath") or f"/{key}"
                mounts.append(
                    merged(pick(mount, "subPath", "subPathExpr", "readOnly"), build(at, name=key, mountPath=path))
                )
        repository = image.scalar("repository") or at
        generated = build(
            at,
            name=name,
            image=repository.with_value(f"{repository.value}:{image.string('tag')}"),
            volumeMounts=mounts,
            env=[*_variables(container)],
            envFrom=[*self._sources(container)],
        )
        return merged(
            pick(container, "command", "args", "workingDir", "ports", "lifecycle", "restartPolicy"), generated
        )

    def _sources(self, container: Table) -> Iterator[Table]:
        at = self._at
        for source in tables(container, "envFrom"):
            kind = "secret" if pick(source, "secret", "secretRef") else "configMap"
            short = source.string(kind)
            name = self._store(f"{kind}s", source.table(f"{kind}Ref") or build(at, identifier=short)) or short
            yield build(at, prefix=source.get("prefix"), **{f"{kind}Ref": build(at, name=name)})


def _is_mounted_in(controller: str, volume: Table) -> bool:
    advanced = volume.table("advancedMounts")
    return not advanced or controller in advanced or bool(volume.get("globalMounts"))


def _variables(container: Table) -> Iterator[Table]:
    """Convert ``env``, which is a mapping or a list, to Kubernetes' own entries."""
    for entry in tables(container, "env"):
        if "name" in entry and isinstance(container["env"], list):
            yield entry
            continue
        for key, value in entry.items():
            at = entry.at[key]
            if isinstance(value, Table):
                source = pick(value, "value", "valueFrom") or build(at, valueFrom=value)
            else:
                source = build(at, value=value)
            yield merged(build(at, name=at), source)

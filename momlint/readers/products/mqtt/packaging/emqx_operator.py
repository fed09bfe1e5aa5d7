"""Translates the ``EMQX`` resources of the EMQX Operator to pods."""

from __future__ import annotations

from collections.abc import Mapping

from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import replica_names
from momlint.readers.formats.kubernetes.addresses.claims import addresses_in
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, Pod
from momlint.readers.formats.kubernetes.model.mappings import build, pick, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, labels
from momlint.readers.formats.kubernetes.model.workloads import replica_count
from momlint.source.values import Invalid, Table, walk

#: The fields of a node template that can change the configuration.
_CONTAINER = ("env", "envFrom", "command", "args", "lifecycle")
_MOUNTS = ("extraVolumeMounts", "extraVolumes", "initContainers")


def read(cluster: KubernetesCluster) -> None:
    """Add one pod for each resource. Its core and replicant nodes form one cluster."""
    for resource in cluster.of_kind("EMQX", group="apps.emqx.io"):
        with cluster.reading(resource):
            cluster.pods.append(_pod(resource))


def _pod(resource: KubernetesObject) -> Pod:
    at, name, spec = resource.name, resource.name.value, resource.spec
    core, replicant = (section(spec, f"{role}Template.spec") for role in ("core", "replicant"))
    if _settings(replicant) not in ([], _settings(core)):
        raise Invalid(spec.at["replicantTemplate"], phrase("replicants-differ"))
    container = pick(core, *_CONTAINER, "ports")
    container.put(at.with_value("volumeMounts"), core.get("extraVolumeMounts"))
    config = spec.table("config").scalar("data") or spec.scalar("bootstrapConfig")
    tag = spec.string("image").rpartition("/")[2].partition(":")[2]
    listeners, counts = spec.table("listenersServiceTemplate"), _counts(resource)
    return Pod(
        resource,
        name,
        product="emqx",
        image=f"emqx/emqx:{tag or 'latest'}",
        files={"/opt/emqx/etc/emqx.conf": config} if config else {},
        labels=labels(section(spec, "coreTemplate.metadata.labels"))
        | {"apps.emqx.io/instance": name, "apps.emqx.io/managed-by": "emqx-operator", "apps.emqx.io/db-role": "core"},
        services=[listeners.table("metadata").string("name") or f"{name}-listeners", f"{name}-headless"],
        addresses=sorted(addresses_in(listeners)),
        environment={"EMQX_CLUSTER__DISCOVERY_STRATEGY": at.with_value("dns")},
        replicas=None if None in counts.values() else sum(filter(None, counts.values())),
        replica_names=_member_names(name, counts),
        container=container,
        spec=build(at, volumes=core.get("extraVolumes"), initContainers=core.get("initContainers")),
    )


def _counts(resource: KubernetesObject) -> dict[str, int | None]:
    """Count the nodes by role. Each template has a default number, and without any there is one node."""
    default = 3 if resource.body.string("apiVersion").endswith("alpha1") else 2
    core, replicant = (section(resource.spec, f"{role}Template.spec") for role in ("core", "replicant"))
    return {
        "core": replica_count(core, default if core else 1),
        "replicant": replica_count(replicant, default if replicant else 0),
    }


def _member_names(name: str, counts: Mapping[str, int | None]) -> tuple[str, ...]:
    """Name the nodes of the smaller role. The cluster needs a node of each, so that role limits its tolerance."""
    count, role = min(((count or 1, role) for role, count in counts.items() if count != 0), default=(1, "core"))
    return replica_names(f"{name}-{role}", count, first=0)


def _settings(template: Table) -> list[tuple[tuple[str, ...], str]]:
    return [(path, scalar.value) for path, scalar in walk(pick(template, *_CONTAINER, *_MOUNTS))]

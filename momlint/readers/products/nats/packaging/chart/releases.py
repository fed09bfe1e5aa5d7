"""Reads the NATS chart's values from a Flux HelmRelease or an Argo CD Application."""

from __future__ import annotations

from dataclasses import replace

from momlint.readers.formats.kubernetes.charts.releases import ChartSource, release_of, sources_of
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster, doubt_about
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.products.nats.packaging.chart.pods import NatsRelease, read_pods
from momlint.source.values import walk


def read(cluster: KubernetesCluster) -> None:
    """Add the pods of each release of the official chart."""
    for resource in cluster.of_kind("HelmRelease", "Application"):
        with cluster.reading(resource):
            for source, options in sources_of(resource):
                if _is_official(source, resource):
                    name, namespace, values, gaps = release_of(cluster, resource, options)
                    cluster.project.problems += gaps
                    is_changed = resource.has_unread_change or bool(gaps or resource.spec.get("postRenderers"))
                    owner = replace(resource, has_unread_change=is_changed, release=resource)
                    release = NatsRelease(
                        name,
                        namespace or resource.namespace,
                        values,
                        version=source.version,
                        has_all_values=bool(source.version) and _has_all_values(cluster, owner),
                    )
                    cluster.pods += read_pods(release, owner, cluster.project.problems)


def _has_all_values(cluster: KubernetesCluster, release: KubernetesObject) -> bool:
    """Return whether nothing may add values. The section of a parent chart may get them from the parent's release."""
    if doubt_about(release):
        return False
    if release.operator:
        return True
    repository = ManifestRepository(cluster.project.file, cluster.access, cluster.variables, cluster.products)
    return not any(map(repository.containing, ("HelmRelease", "argoproj.io/", "releases:", "helm_release", "--set")))


def _is_official(source: ChartSource, resource: KubernetesObject) -> bool:
    """Return whether a source is the chart or its Git folder, and not Bitnami's chart or a folder of the user."""
    if "nats-io/k8s" in source.origin:
        return source.name == "nats" or source.chart.value == source.origin
    is_folder = any(path[-1] == "path" and value is source.chart for path, value in walk(resource.spec))
    return source.chart.value == "nats" and not is_folder and "bitnami" not in source.origin

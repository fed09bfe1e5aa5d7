"""Reads the NATS chart's values from a Flux HelmRelease or an Argo CD Application."""

from __future__ import annotations

import re
from collections.abc import Iterator
from pathlib import PurePath

from momlint.base.phrasing import phrase
from momlint.formats.filesystem import exists, open_source
from momlint.formats.kubernetes.cluster import KubernetesCluster
from momlint.formats.kubernetes.mappings import is_on, merged, section
from momlint.formats.kubernetes.objects import KubernetesObject, tables, unknown
from momlint.products.nats.packaging.chart.patches import with_setting
from momlint.products.nats.packaging.chart.pods import NatsRelease, pods_of
from momlint.source.decoding import Text
from momlint.source.generated import embedded
from momlint.source.value_parsing import parse
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, join


def read(cluster: KubernetesCluster) -> None:
    """Add the pods of each release of the official chart."""
    for resource in cluster.of_kind("HelmRelease", "Application"):
        with cluster.reading(resource):
            read_releases = _flux if resource.kind == "HelmRelease" else _argo
            for release in read_releases(cluster, resource):
                cluster.pods += pods_of(release, resource, cluster.project.problems)


def _flux(cluster: KubernetesCluster, resource: KubernetesObject) -> Iterator[NatsRelease]:
    """Yield the release of a HelmRelease that installs the NATS chart, unless the chart is Bitnami's.

    ``values`` overrides the documents in ``valuesFrom``. The entries with a ``targetPath`` override both.
    """
    spec = resource.spec
    chart = section(spec, "chart.spec")
    name = chart.string("chart") or spec.table("chartRef").string("name")
    if name != "nats" or "bitnami" in chart.table("sourceRef").string("name"):
        return
    values, settings = Table(), []
    for entry in tables(spec, "valuesFrom"):
        key = entry.string("valuesKey") or "values.yaml"
        content = cluster.value(entry.string("kind"), entry.string("name"), resource.namespace, key)
        if target := entry.scalar("targetPath"):
            settings.append((target, content or unknown(target, key)))
        elif content:
            values = merged(values, _inline(cluster, content))
        else:
            at = entry.scalar("name") or resource.name
            cluster.project.problems.append(at.problem(phrase("values-source-missing"), "add its manifest"))
    values = merged(values, spec.table("values"))
    for target, value in settings:
        values = with_setting(values, target, value)
    namespace = spec.string("targetNamespace")
    release = spec.string("releaseName") or "-".join(filter(None, [namespace, resource.name.value]))
    yield NatsRelease(release, namespace or resource.namespace, values, version=chart.string("version"))


def _argo(cluster: KubernetesCluster, resource: KubernetesObject) -> Iterator[NatsRelease]:
    """Yield a release for each source of an Application that installs the NATS chart, unless the chart is Bitnami's.

    Inline values override the values files, and ``parameters`` override both. ``fileParameters`` set unknown values.
    """
    spec = resource.spec
    for source in tables(spec, "sources") or tables(spec, "source"):
        is_nats = source.string("chart") == "nats" or "nats-io/k8s" in source.string("repoURL")
        if (
            not is_nats
            or "bitnami" in source.string("repoURL")
            or not f"/{source.string('path') or 'nats'}".endswith("/nats")
        ):
            continue
        helm = source.table("helm")
        files = [_values_file(cluster, path, helm) for path in helm.scalars("valueFiles")]
        inline = helm.table("valuesObject") or _inline(cluster, helm.scalar("values"))
        values = merged(*files, inline)
        for parameter in tables(helm, "parameters"):
            if (path := parameter.scalar("name")) and (value := parameter.scalar("value")):
                values = with_setting(values, path, value._replace(plain=True))
        for parameter in tables(helm, "fileParameters"):
            if path := parameter.scalar("name"):
                values = with_setting(values, path, unknown(path, "fileParameters"))
        name = helm.string("releaseName") or resource.name.value
        namespace = spec.table("destination").string("namespace") or resource.namespace
        yield NatsRelease(name, namespace, values, version=source.string("targetRevision"))


def _inline(cluster: KubernetesCluster, content: Scalar | None) -> Table:
    if content is None:
        return Table()
    name = f"{content.source.file}#values-{content.start}"
    cluster.project.origins[name] = embedded(name, content)[1]
    try:
        return merged(*parse(PackagingFile(name, Text(content.value), content.source.folder), unique_keys=False))
    except Invalid as error:
        raise Invalid(content._replace(end=content.start), str(error)) from error


def _values_file(cluster: KubernetesCluster, path: Scalar, helm: Table) -> Table:
    """Read an entry of ``valueFiles``. Only ``$REF/PATH`` names a file of the repository, starting at its root.

    Any other entry is a URL, or a path inside the chart, whose ``values.yaml`` has the defaults.
    """
    if join(".", path.value) == "values.yaml":
        return Table()
    folders = PurePath(path.source.file).parents if path.value.startswith("$") else ()
    for folder in folders:
        file = join(str(folder), re.sub(r"^[^/]*/+", "", path.value))
        if file.isprintable() and exists(cluster.access, file):
            source = open_source(file, cluster.access)
            cluster.project.texts[file] = source.text
            cluster.project.covers.add(file)
            return merged(*parse(source, unique_keys=False))
    if "://" in path.value or not is_on(helm, "ignoreMissingValueFiles"):
        raise Invalid(path, phrase("values-file-missing"))
    return Table()

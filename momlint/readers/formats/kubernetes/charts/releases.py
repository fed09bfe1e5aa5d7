"""Collects the name, namespace and values of a Flux HelmRelease or an Argo CD Application."""

from __future__ import annotations

import re
from collections.abc import Sequence
from pathlib import PurePath
from typing import NamedTuple

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.filesystem import exists, open_source
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.mappings import is_on, merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables, unknown
from momlint.readers.formats.kubernetes.model.value_patches import with_setting
from momlint.source.decoding import Text
from momlint.source.generated_text import embedded
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, join
from momlint.source.yaml_values import parse


class ReleaseValues(NamedTuple):
    """One release. An empty `namespace` is that of its object. `gaps` are the sources of values that are missing."""

    name: str
    namespace: str
    values: Table
    gaps: Sequence[Problem] = ()


def release_of(cluster: KubernetesCluster, resource: KubernetesObject, options: Table) -> ReleaseValues:
    """Return the release with the `options` that `sources_of` has found. May raise `Invalid`."""
    return _flux(cluster, resource) if resource.kind == "HelmRelease" else _argo(cluster, resource, options)


def _flux(cluster: KubernetesCluster, resource: KubernetesObject) -> ReleaseValues:
    """Apply the documents in ``valuesFrom``, then ``values``, and then the entries with a ``targetPath``."""
    spec = resource.spec
    values, settings, gaps = Table(), [], []
    for entry in tables(spec, "valuesFrom"):
        key = entry.string("valuesKey") or "values.yaml"
        content = cluster.value(entry.string("kind"), entry.string("name"), resource.namespace, key)
        if target := entry.scalar("targetPath"):
            settings.append((target, content or unknown(target, key)))
        elif content:
            values = merged(values, _inline(cluster, content))
        else:
            at = entry.scalar("name") or resource.name
            gaps.append(at.problem(phrase("values-source-missing"), "add its manifest"))
    values = merged(values, spec.table("values"))
    for target, value in settings:
        values = with_setting(values, target, value)
    namespace = spec.string("targetNamespace")
    release = spec.string("releaseName") or "-".join(filter(None, [namespace, resource.name.value]))
    return ReleaseValues(release, namespace, values, gaps)


def _argo(cluster: KubernetesCluster, resource: KubernetesObject, helm: Table) -> ReleaseValues:
    """Apply the values files, then inline values, and then ``parameters``. ``fileParameters`` set unknown values."""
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
    return ReleaseValues(name, resource.spec.table("destination").string("namespace"), values)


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

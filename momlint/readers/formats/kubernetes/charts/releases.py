"""Reads the chart, name, namespace and values of a Flux HelmRelease or an Argo CD Application."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from pathlib import PurePath
from typing import Final, NamedTuple

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.filesystem import exists, open_source
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import operator_of
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.mappings import build, is_on, merged, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, tables, unknown
from momlint.readers.formats.kubernetes.model.patches import with_setting
from momlint.readers.formats.packaging import DerivedChart
from momlint.source.decoding import Text
from momlint.source.generated_text import embedded
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, join
from momlint.source.yaml_values import parse

_FLUX: Final = "helm.toolkit.fluxcd.io/v2"
#: A version, or a constraint that stays within one major version, such as ``~26.4`` or ``26.x.x``.
_ONE_MAJOR: Final = re.compile(r"(?:~>|[~^=])? *v?([0-9]{1,4})(?:\.(?:[0-9]+|[xX*])){0,2}")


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


class ChartSource(NamedTuple):
    """A chart's name, with the name or URL of its repository and its version or constraint."""

    chart: Scalar
    origin: str
    version: str

    @property
    def name(self) -> str:
        """Return the name without a repository."""
        return self.chart.value.rstrip("/").rpartition("/")[2]

    @property
    def major(self) -> int | None:
        """Return the major version, unless several are possible."""
        match = _ONE_MAJOR.fullmatch(self.version.strip())
        return int(match[1]) if match else None

    @property
    def numbers(self) -> tuple[int, ...]:
        """Return the leading numbers that every possible version has."""
        version = self.version.strip()
        numbers = tuple(map(int, re.findall("[0-9]{1,9}", re.split("[xX*]", version)[0])))
        return numbers[: {"^": 1, "~": 2}.get(version[:1], 3)]

    def adapter(self, products: Products) -> DerivedChart | None:
        """Return the adapter that derives the workloads of this version, if there is one."""
        for chart in products.kubernetes.derived_charts:
            is_published = chart.publisher in f"{self.origin}/{self.chart.value}".lower()
            if chart.name == self.name and is_published and self.major in chart.versions:
                return chart
        return None

    def has_values_reader(self, products: Products) -> bool:
        """Return whether this is a `ValuesChart`, and not Bitnami's chart of the same name."""
        is_named = any(chart.name == self.name for chart in products.kubernetes.values_charts)
        return is_named and "bitnami" not in f"{self.origin}/{self.chart.value}"


def sources_of(resource: KubernetesObject) -> Iterator[tuple[ChartSource, Table]]:
    """Yield each chart of an object, with the mapping that has its options. May raise `Invalid`."""
    if resource.kind == "HelmRelease":
        template = section(resource.spec, "chart.spec")
        if chart := template.scalar("chart") or resource.spec.table("chartRef").scalar("name"):
            yield (
                ChartSource(chart, template.table("sourceRef").string("name"), template.string("version")),
                resource.spec,
            )
    elif resource.kind == "Application":
        for source in tables(resource.spec, "sources") or tables(resource.spec, "source"):
            url = source.string("repoURL")
            path = None if url.startswith("oci://") else source.scalar("path")
            if chart := source.scalar("chart") or path or source.scalar("repoURL"):
                yield ChartSource(chart, url, source.string("targetRevision")), source.table("helm")


def may_be_derived(resource: KubernetesObject, products: Products) -> bool:
    """Return whether an object names a chart that has an adapter. Other objects may give its origin and version."""
    try:
        sources = [*sources_of(resource)]
    except Invalid:
        return False  # `RemoteCharts` names the broker of a malformed release.
    for source, options in sources:
        for chart in products.kubernetes.derived_charts:
            if source.name.endswith(chart.name) and ("chartRef" in options or source.major in chart.versions):
                return True
    return False


def release_object(source: ChartSource, name: str, values: Table, products: Products) -> KubernetesObject:
    """Describe a release of another tool as a HelmRelease, so that one reader handles all releases."""
    at = source.chart
    template = build(at, chart=at, version=source.version, sourceRef=build(at, name=source.origin))
    spec = build(at, chart=build(at, spec=template), releaseName=name, values=values)
    alias = values.string("nameOverride")
    return KubernetesObject(
        kind="HelmRelease",
        api_version=_FLUX,
        name=at.with_value(f"{name}-{alias}" if alias else name),
        namespace=DEFAULT_NAMESPACE,
        body=build(at, kind="HelmRelease", spec=spec),
        has_namespace=False,
        operator=operator_of("HelmRelease", _FLUX, products),
    )

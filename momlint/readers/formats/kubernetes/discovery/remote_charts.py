"""Names the brokers and clients that Kubernetes objects install from charts outside the repository.

It also names the custom resources of brokers whose operator has no reader.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Sequence
from functools import cached_property
from typing import Final

from momlint.readers.formats.distributions import Distribution
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.kubernetes import KUSTOMIZATIONS, operator_of
from momlint.readers.formats.kubernetes.discovery.gitops import argo_sources, flux_objects, known
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, text_of
from momlint.readers.formats.kubernetes.discovery.unread_workloads import Cause, holds_address, invalid
from momlint.readers.formats.kubernetes.model.mappings import section
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.readers.formats.model import EXCLUDE, Project, UnreadWorkload
from momlint.readers.formats.unread import leftovers
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, walk

NOT_AVAILABLE: Final = Cause(
    "its chart is not in the repository",
    "check the output of `helm template` instead, and exclude this file",
)
_NO_READER: Final = Cause("momlint has no reader for its operator", EXCLUDE)
_SIGNS: Final = (b"HelmRelease", b"HelmChart", b"helmCharts", b"argoproj.io/")


class RemoteCharts:
    """Finds the releases of charts that the repository does not contain."""

    def __init__(self, repository: ManifestRepository) -> None:
        self._repository, self._products = repository, repository.products
        resources = (name.partition("/") for entry in self._products.distributions for name in entry.resources)
        groups = (group for group, _, kind in resources if not operator_of(kind, f"{group}/", self._products))
        self._signs = (*_SIGNS, *map(str.encode, groups))

    def in_file(self, file: str, data: bytes) -> Iterator[UnreadWorkload]:
        """Yield the workloads of the releases in a manifest or a kustomization."""
        products = self._products
        if not any(map(data.__contains__, self._signs)):
            return
        if all(map(_is_definition, data.strip().removeprefix(b"---").split(b"\n---"))):
            return
        if not (products.distributions.is_mentioned(data.decode("latin-1")) or products.may_hold_address(data)):
            return
        try:
            for body in self._repository.documents(file, is_template=b"{{" in data):
                yield from self._in_object(body, file)
        except Invalid as error:
            self._repository.errors.setdefault(file, error)
        if file in self._repository.errors:
            yield from self.in_malformed(file)

    def in_malformed(self, file: str) -> Iterator[UnreadWorkload]:
        """Yield the charts of brokers that a file with a malformed document names."""
        source = self._repository.source(file)
        for match in re.finditer(r"""(?m)^[^#\n]*?\bchart: *["']?([\w./:-]+)""", source.text.text):
            if distribution := self._products.distributions.of_chart(match[1]):
                at = Scalar("", source, *match.span(1))
                yield invalid(self._repository.errors[file]).of(match[1], at, distribution)

    def of_release(self, name: str, chart: Scalar, values: str) -> Iterator[UnreadWorkload]:
        """Yield the broker or the client that a release installs. `values` has one key and value on each line."""
        short = chart.value.rstrip("/").rpartition("/")[2]
        distribution = self._products.distributions.of_chart(chart.value) or self._broker_in(values)
        if (distribution or holds_address(values, self._products)) and short not in self._local_names:
            yield NOT_AVAILABLE.of(known(name) or short, chart, distribution)

    def _broker_in(self, values: str) -> Distribution | None:
        """Return the broker that the values give a general-purpose chart as its main image."""
        image = re.search(r"""(?m)^image(?:\.repository|:\n +repository)?: *["']?([^\s"']+)""", values)
        return self._products.distributions.of_image(image[1]) if image else None

    def _in_object(self, body: Table, file: str) -> Iterator[UnreadWorkload]:
        kind, version, name = (text_of(body, path) for path in ("kind", "apiVersion", "metadata.name"))
        distribution = self._products.distributions.of_resource(version.partition("/")[0], kind)
        if distribution and not operator_of(kind, version, self._products):
            yield _NO_READER.of(name, body.at["kind"], distribution)
        elif os.path.basename(file) in KUSTOMIZATIONS:
            for entry in tables(body, "helmCharts"):
                if chart := entry.scalar("name"):
                    yield from self.of_release(entry.string("releaseName"), chart, _values(entry))
        elif kind == "HelmRelease":
            yield from self._flux(name, body.table("spec"))
        elif kind == "HelmChart" and version.startswith("helm.cattle.io/"):
            if chart := body.table("spec").scalar("chart"):
                yield from self.of_release(name, chart, _values(body.table("spec")))
        elif version.startswith("argoproj.io/"):
            for application in argo_sources(body, frozenset(), is_template=False):
                yield from self._argo(text_of(application.body, "metadata.name"), application.source, kind)

    def _flux(self, name: str, spec: Table) -> Iterator[UnreadWorkload]:
        template = section(spec, "chart.spec")
        origin = text_of(template, "sourceRef.name")
        if reference := spec.table("chartRef").scalar("name"):
            if not self._has_reader(reference.value, "") and "controllers" not in spec.table("values"):
                chart = reference.with_value(self._chart_urls.get(reference.value, reference.value))
                yield from self.of_release(name, chart, _values(spec))
        # An object without a source only patches a release.
        elif origin and (named := template.scalar("chart")) and not self._has_reader(named.value, origin):
            is_path = text_of(template, "sourceRef.kind") in ("GitRepository", "Bucket")
            if not (is_path and self._repository.from_top(named)):
                yield from self.of_release(name, named, _values(spec))

    def _argo(self, name: str, source: Table, kind: str) -> Iterator[UnreadWorkload]:
        chart, path, url = map(source.scalar, ("chart", "path", "repoURL"))
        if chart is None and url and url.value.startswith("oci://"):
            chart = url
        elif chart is None and path and "helm" in source and not (path.unset or self._repository.from_top(path)):
            chart = path
        if chart and not (kind == "Application" and self._has_reader(chart.value, source.string("repoURL"))):
            yield from self.of_release(name, chart, _values(source.table("helm")))

    def _has_reader(self, chart: str, origin: str) -> bool:
        """Return whether momlint reads the values of a chart without its templates."""
        names = ("app-template", *(entry.name for entry in self._products.kubernetes.values_charts))
        return chart.rpartition("/")[2] in names and "bitnami" not in origin and "://" not in chart

    @cached_property
    def _chart_urls(self) -> dict[str, str]:
        sources = flux_objects(self._repository, "OCIRepository", "source.toolkit.fluxcd.io")
        return {text_of(body, "metadata.name"): text_of(body, "spec.url") for body in sources}

    @cached_property
    def _local_names(self) -> set[str]:
        """Return the names of the repository's own charts. The Helm reader accounts for their releases."""
        charts = (file for file in self._repository.files if os.path.basename(file) == "Chart.yaml")
        return {text_of(body, "name") for file in charts for body in self._repository.documents(file)}


def _is_definition(document: bytes) -> bool:
    """Return whether a document is a CustomResourceDefinition. It is long, and installs nothing."""
    return re.findall(rb"\nkind: *(\w*)", document) == [b"CustomResourceDefinition"]


def unaccounted(workloads: Sequence[UnreadWorkload], project: Project) -> list[UnreadWorkload]:
    """Return the releases that a project has neither derived from their values nor named."""
    places = {(service.container.service.file, service.container.service.span) for service in project.services}
    places.update((workload.file, workload.span) for workload in project.unread)
    return [workload for workload in workloads if (workload.file, workload.span) not in places]


def naming_project(source: PackagingFile, workloads: Sequence[UnreadWorkload], products: Products) -> Project:
    """Return a project that only names unread workloads. It covers their file, unless that has other signs of links."""
    file, text = source.file, source.text
    lines = {workload.span.start.line for workload in workloads if workload.distribution and workload.file == file}
    starts = [*text.starts, len(text.text)]
    is_covered = lines and not leftovers(file, text, [(starts[line - 1], starts[line]) for line in lines], products)
    covers = {file} if is_covered else set()
    return Project(file, texts={file: text}, unread=[*workloads], has_links=False, covers=covers)


def _values(release: Table) -> str:
    """Return the inline values of a release, each with its dotted path."""
    layers = map(release.get, ("values", "valuesObject", "valuesInline", "valuesContent"))
    values = (entry for layer in layers for entry in walk(layer))
    return "\n".join(f"{'.'.join(path)}: {value.value}" if path else value.value for path, value in values)

"""Finds the releases that Argo CD Applications and ApplicationSets declare."""

from __future__ import annotations

import re
from collections.abc import Iterator

from momlint.readers.formats.helm.releases import HelmChartRelease, ValuesPath
from momlint.readers.formats.kubernetes.discovery.gitops import ArgoApplication, applications, unlisted
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, text_of
from momlint.readers.formats.kubernetes.model.mappings import is_on
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.source.values import Invalid, Scalar, join


def find(repository: ManifestRepository) -> Iterator[HelmChartRelease]:
    """Yield a release for each source. One whose path is no chart matches none."""
    for application in applications(repository):
        source = application.source
        chart = source.get("chart") or source.get("path")
        if isinstance(chart, Scalar):
            is_packaged = bool(source.get("chart"))
            release = HelmChartRelease(
                chart, gaps=[*application.gaps], words=application.words, is_packaged=is_packaged, is_declared=True
            )
            try:
                _read(release, application, repository)
            except Invalid as error:
                release.gaps.append(error.problem)
            yield release


def _read(release: HelmChartRelease, application: ArgoApplication, repository: ManifestRepository) -> None:
    """Fill a release with the name, namespace, values and parameters from the ``helm`` section of an application."""
    helm = application.source.table("helm")
    release.gaps += unlisted(helm, "argo", "helm", "helm template")
    release.name = helm.string("releaseName") or text_of(application.body, "metadata.name")
    release.namespace = helm.string("namespace") or text_of(application.body, "spec.destination.namespace")
    tops = repository.folders_above(release.file)[::-1]
    folders = [join(top, release.chart.value) for top in tops]
    if not release.chart.unset:
        folders = [*filter(None, [repository.from_top(release.chart)])]

    def located(path: Scalar) -> ValuesPath:
        # `$REF/PATH` and `/PATH` start at the top of a Git repository.
        prefix = re.match(r"\$\w+/|/", path.value)
        relative = path.with_value(path.value[prefix.end() :]) if prefix else path
        return ValuesPath(relative, tops if prefix else folders, is_on(helm, "ignoreMissingValueFiles"))

    release.values += map(located, helm.scalars("valueFiles"))
    if inline := helm.table("valuesObject") or helm.scalar("values"):
        release.values.append(inline)
    for parameter in tables(helm, "parameters"):
        if name := parameter.scalar("name"):
            release.set("set-string" if is_on(parameter, "forceString") else "set", name, parameter.scalar("value"))
    for parameter in tables(helm, "fileParameters"):
        if (name := parameter.scalar("name")) and (path := parameter.scalar("path")):
            release.set_file(name, located(path), repository)

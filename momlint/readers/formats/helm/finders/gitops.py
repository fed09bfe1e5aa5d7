"""Finds the releases that Flux HelmRelease objects, Argo CD Applications and ApplicationSets declare.

A *sync* is the object that deploys a folder, such as a Flux Kustomization. It may substitute variables.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from dataclasses import replace
from itertools import islice, product

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.helm.releases import PASS_VALUES, HelmChartRelease, ValuesPath
from momlint.readers.formats.kubernetes.discovery.gitops import ArgoApplication, applications, flux_objects, unlisted
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, text_of
from momlint.readers.formats.kubernetes.kustomize.syncs import MAX_ALTERNATIVES, Sync, Syncs, overlays_of, stores
from momlint.readers.formats.kubernetes.model.mappings import is_on, merged, section
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.source.values import Invalid, Scalar, Table, folder_of, join, rewritten, walk

_GROUP = "helm.toolkit.fluxcd.io"


def flux_releases(repository: ManifestRepository) -> Iterator[HelmChartRelease]:
    """Yield each HelmRelease, after the patches of overlays and the substitutions of Flux."""
    objects = [*flux_objects(repository, "HelmRelease", _GROUP)]
    whole = [body for body in objects if _chart_of(body)]
    patches = [body for body in objects if not _chart_of(body)]
    syncs = Syncs(repository)
    for base in whole:
        name, file = text_of(base, "metadata.name"), base.at["kind"].source.file
        own_patches = [patch for patch in patches if text_of(patch, "metadata.name") == name]
        patched = [patch.at["kind"].source.file for patch in own_patches]
        overlays = overlays_of(repository, file) if own_patches else []
        # The base is deployed as it is, unless every overlay patches it.
        is_deployed = not overlays or not all(
            any(patch_file.startswith(f"{folder}/") for patch_file in patched) for folder in overlays
        )
        gaps = [*_inline_patches(repository, name)]
        versions = [(base, file)] if is_deployed else []
        versions += zip((merged(base, patch) for patch in own_patches), patched, strict=True)
        for body, place in versions:
            for sync in _syncs(syncs, place):
                try:
                    for release in _releases(body, place, sync, repository):
                        yield replace(release, gaps=[*release.gaps, *gaps])
                except Invalid as error:
                    yield HelmChartRelease(
                        base.at["kind"].with_value(_chart_of(base)), gaps=[error.problem], is_declared=True
                    )


def argo_releases(repository: ManifestRepository) -> Iterator[HelmChartRelease]:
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


def _chart_of(body: Table) -> str:
    """Return the chart of a HelmRelease. The result is empty for an object that only patches another."""
    is_whole = text_of(body, "spec.chart.spec.sourceRef.name")
    return text_of(body, "spec.chart.spec.chart") if is_whole else text_of(body, "spec.chartRef.name")


def _syncs(syncs: Syncs, file: str) -> list[Sync | None]:
    """Return the syncs of a file's folder and of its overlays. Without any, a variable's default is not certain."""
    folders = (folder_of(file), *overlays_of(syncs.repository, file)) if syncs.all else ()
    applying = [sync for folder in folders for sync in syncs.of(f"{folder}/kustomization.yaml")]
    substituting = [
        replace(sync, variables={}, is_open=True, body=Table()) for sync in syncs.all if sync.variables is not None
    ]
    if applying:
        return [*applying]
    return [substituting[0]] if substituting else [None]


def _inline_patches(repository: ManifestRepository, name: str) -> Iterator[Problem]:
    """Report the patches in kustomizations and syncs that may change the values of a release."""
    for file in repository.having(b"HelmRelease", b"patch"):
        for body in repository.documents(file):
            for holder in (body, body.get("spec")):
                if not isinstance(holder, Table):
                    continue
                entries = holder.get("patches") or holder.get("patchesJson6902")
                if not isinstance(entries, list):
                    continue
                for entry in entries:
                    if isinstance(entry, Table) and (at := _changes_values(entry, name, repository)):
                        yield at.problem(phrase("release-patched"), PASS_VALUES)


def _changes_values(entry: Table, name: str, repository: ManifestRepository) -> Scalar | None:
    """Return the location of a patch entry, if it may change what the release `name` renders."""
    target, text = text_of(entry, "target.name"), text_of(entry, "patch")
    path = entry.get("path")
    if isinstance(path, Scalar) and (file := path.path()) in repository.files:
        text = repository.source(file or "").text.text
        if re.search(rf"(?m)^  name: {re.escape(name)}$", text):
            return None  # `flux_releases` applies it.
    is_target = "HelmRelease" in f"{text_of(entry, 'target.kind')} {text}" and (
        target == name or not re.fullmatch(r"[\w-]+", target)
    )
    is_change = re.search(r"\b(?:values\w*|postRenderers|releaseName|targetNamespace)\b", text)
    return next(iter(entry.at.values())) if is_target and is_change else None


def _releases(body: Table, file: str, sync: Sync | None, repository: ManifestRepository) -> Iterator[HelmChartRelease]:
    """Yield a release for each combination of the ConfigMaps and Secrets that ``valuesFrom`` may name."""
    if sync:
        body = rewritten(body, lambda _, text: sync.substitute(text, repository.variables))
    spec = body.table("spec")
    chart, target = section(spec, "chart.spec"), spec.string("targetNamespace")
    overridden = sync.body.string("namespace") if sync else ""
    base = HelmChartRelease(
        body.at["kind"].with_value(_chart_of(body)),
        spec.string("releaseName") or "-".join(filter(None, [target, text_of(body, "metadata.name")])),
        target or overridden or _namespace(repository, file) or text_of(body, "metadata.namespace"),
        gaps=unlisted(spec, "flux", "release", "helm template") + unlisted(chart, "flux", "chart", "helm template"),
        words=repository.words(file) | (sync.words if sync and any(sync.effect) else frozenset()),
        is_packaged=text_of(chart, "sourceRef.kind") not in ("GitRepository", "Bucket"),
        is_declared=True,
    )
    folders = repository.folders_above(file)[::-1]
    if base.is_packaged:
        folders = [
            folder_of(name) for name in repository.files if f"/{name}".endswith(f"/{base.chart.value}/Chart.yaml")
        ]
    is_optional = is_on(chart, "ignoreMissingValuesFiles")
    base.values += [ValuesPath(path, folders, is_optional) for path in chart.scalars("valuesFiles")]
    references = tables(spec, "valuesFrom")
    contents = [_contents(reference, file, repository) for reference in references]
    for choice in islice(product(*contents), MAX_ALTERNATIVES):
        release = replace(base, values=[*base.values], settings=[], gaps=[*base.gaps])
        for reference, content in zip(references, choice, strict=True):
            release.gaps += unlisted(reference, "flux", "valuesFrom", "helm template")
            if path := reference.scalar("targetPath"):
                value = content or path.with_value("${" + re.sub(r"\W", "_", reference.string("name")) + "}")
                release.set("set-literal" if is_on(reference, "literal") else "set", path, value)
            elif content:
                release.values.append(sync.substitute(content, repository.variables) if sync else content)
                release.words |= repository.words(content.source.file)
            else:
                release.hide(next((value for _, value in walk(reference)), base.chart), phrase("values-source-missing"))
        release.values.append(spec.table("values"))
        yield release


def _contents(reference: Table, file: str, repository: ManifestRepository) -> list[Scalar | None]:
    """Return the possible texts of a ``valuesFrom`` entry, or ``[None]`` if the repository has none."""
    key = reference.string("valuesKey") or "values.yaml"
    return [data[key] for data in stores(repository, reference, file) if key in data] or [None]


def _namespace(repository: ManifestRepository, file: str) -> str:
    """Return the namespace that the kustomization beside a file gives its objects."""
    kustomization = f"{folder_of(file)}/kustomization.yaml".removeprefix("./")
    documents = repository.documents(kustomization) if kustomization in repository.files else []
    return text_of(documents[0], "namespace") if documents else ""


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

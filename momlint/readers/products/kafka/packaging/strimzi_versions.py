"""Finds the release of Strimzi that a repository installs, and refuses a Kafka version which it does not run.

A resource does not name its operator. So the release counts as known only if every file that may install the operator
names an exact release, and one of these files is no nearer to another cluster. A repository of demonstrations often
installs another operator for each.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.base.drives import nearness
from momlint.base.phrasing import listed, phrase
from momlint.model.facts.strimzi_releases import FIRST_WITH_V1, KAFKA_VERSIONS
from momlint.readers.formats.kubernetes.admission.refusals import Refusal
from momlint.readers.formats.kubernetes.discovery.custom_resources import inventory_of
from momlint.readers.formats.kubernetes.discovery.repository import YAML, ManifestRepository
from momlint.readers.formats.kubernetes.model.cluster import KubernetesCluster
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.products.kafka.packaging.strimzi_fields import GROUP, stated
from momlint.source.values import Table, Value, text_at

_CHART: Final = "strimzi-kafka-operator"
_EXACT: Final = re.compile(r"[0-9]+\.[0-9]+\.[0-9]+")
#: Matches a file that may install the operator, or change its release.
_INSTALLER: Final = (
    rb"strimzi-kafka-operator|strimzi\.io/install|strimzi/(?:cluster-)?operator\b|amq-?streams|cluster_operator_run"
    rb"|kind: *(?:HelmRelease|OCIRepository|Subscription)\b(?s:.{0,500}?)strimzi"
)
_COMMENT: Final = re.compile(r"(?m)(?:^|\s)#.*")
#: Each group holds the release: in a download, in a ``helm`` command, and in the image of the Cluster Operator.
_RELEASE: Final = re.compile(
    rf"{_CHART}/releases/(?:download/)?([^/\s]+)|strimzi\.io/install/(\w+)"
    rf"""|{_CHART}\b(?:\\\n|.)*?--version[ =]["']?([^\s"']+)"""
    r"|strimzi/(?:cluster-)?operator:([\w.${}-]+)(?=(?s:.{0,2000}?)cluster_operator_run)"
)


def version_refusals(cluster: KubernetesCluster, resource: KubernetesObject, spec: Table) -> Iterator[Refusal]:
    """Yield the fault of the ``version`` in `spec`. A resource of workers needs none if it has its own ``image``."""
    version = stated(spec, "version")
    if version is None or not _EXACT.fullmatch(version.value) or (resource.kind != "Kafka" and spec.get("image")):
        return
    installed = _installed_releases(cluster, resource)
    releases = sorted({release for own in installed.values() for release in own})
    supported = {each for release in releases for each in KAFKA_VERSIONS[release]}
    if releases and version.value not in supported:
        why = phrase("version-not-run", release=" or ".join(releases), version=version.value)
        advice = (
            f"install a release of Strimzi that runs it, or use one of {listed(sorted(supported), len(supported))}; "
            "upgrade a running cluster with an operator that runs both its old and its new version"
        )
        is_declared = any(file.endswith(YAML) for file in installed)
        yield Refusal(version, why, advice, "" if is_declared else "the operator differs from that of the script")
    elif resource.api_version.endswith("/v1") and version.value.startswith(("2.", "3.")) and not releases:
        why = phrase("version-before-api", release=FIRST_WITH_V1, version=version.value)
        yield Refusal(version, why, "keep the API version `v1beta2` until you have upgraded to Kafka 4")


def _installed_releases(cluster: KubernetesCluster, resource: KubernetesObject) -> dict[str, set[str]]:
    """Return the releases that may run a resource, by the file that installs them. It is empty if one is unknown."""
    inventory = inventory_of(cluster)
    installed = {}
    for file in inventory.repository.matching(_INSTALLER):
        text = _COMMENT.sub("", inventory.repository.source(file).text.text)
        if not re.search(_INSTALLER, text.encode(errors="replace")):
            continue
        installed[file] = {*_releases_in(file, text, inventory.repository)}
        if not installed[file] or not installed[file] <= KAFKA_VERSIONS.keys():
            return {}
    clusters = inventory.files("Kafka", GROUP)
    for file in installed:
        if all(nearness(file, other) <= nearness(file, resource.file) for other in clusters):
            return installed
    return {}


def _releases_in(file: str, text: str, repository: ManifestRepository) -> Iterator[str]:
    for match in _RELEASE.finditer(text):
        yield next(filter(None, match.groups()))
    if _CHART in text and file.endswith(YAML):
        yield from _chart_versions([*repository.documents(file)])


def _chart_versions(value: Value) -> Iterator[str]:
    """Yield the version of each mapping that names the chart, as Flux, Argo CD, Helm, Helmfile and Kustomize do."""
    if isinstance(value, list):
        for item in value:
            yield from _chart_versions(item)
    elif isinstance(value, Table):
        is_listed = any(key in value for key in ("repo", "repository"))
        chart = text_at(value, "chart") or (text_at(value, "name") if is_listed else "")
        if chart.endswith(_CHART):
            yield text_at(value, "version") or text_at(value, "targetRevision")
        yield from _chart_versions([*value.values()])

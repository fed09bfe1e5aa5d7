"""Names a release, and derives the brokers among its dependencies from their values."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Final

from momlint.readers.formats.guesses import GuessKind
from momlint.readers.formats.helm.charts import Chart, Dependency
from momlint.readers.formats.helm.releases import HelmChartRelease, values_of
from momlint.readers.formats.kubernetes.charts.releases import release_object
from momlint.readers.formats.kubernetes.discovery.gitops import known
from momlint.readers.formats.kubernetes.discovery.repository import text_of
from momlint.readers.formats.kubernetes.model.mappings import build, merged
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.values import YAML_BOOLEANS, Invalid, Table

_MAX_RELEASE_NAME: Final = 53


def stated_identity(release: HelmChartRelease, variables: Mapping[str, str]) -> tuple[str, str]:
    """Return the name and the namespace of a release. Each is empty if nothing states it."""
    return variables.get("HELM_RELEASE", known(release.name)), variables.get("HELM_NAMESPACE", known(release.namespace))


def identity_of(chart: Chart, release: HelmChartRelease, variables: Mapping[str, str]) -> tuple[str, str]:
    """Return the name and the namespace of a release. The name may be a guess, and the namespace may be empty."""
    name, namespace = stated_identity(release, variables)
    fallback = re.sub(r"[^a-z0-9]+", "-", chart.name.value.lower())[:_MAX_RELEASE_NAME].strip("-") or "release"
    name = name or GuessKind.RELEASE_NAME.trial(variables) or _name_in_hosts(chart) or fallback
    return name, namespace or GuessKind.NAMESPACE.trial(variables) or ""


def _name_in_hosts(chart: Chart) -> str:
    """Return the release name that the chart's own addresses expect, such as ``shop`` for ``shop-kafka:9092``."""
    keys = "|".join(re.escape(dependency.key) for dependency in chart.required if dependency.is_derived)
    if not keys:
        return ""
    host = (
        rf"""(?:@|//|(?i:host\w{{0,4}}|servers?|brokers?|value): *["']?)([a-z][a-z0-9-]{{0,52}})-(?:{keys})(?![\w-])"""
    )
    names = {name for text in chart.texts.values() for name in re.findall(host, text)}
    return names.pop() if len(names) == 1 else ""


def dependency_release(chart: Chart, dependency: Dependency, values: Table, name: str) -> KubernetesObject:
    """Describe a dependency as a release of its own. `values` and `name` are those of its parent."""
    own = values.get(dependency.key)
    own = merged(own) if isinstance(own, Table) else Table()
    if not text_of(own, "nameOverride"):
        own = merged(own, build(dependency.name, nameOverride=dependency.key))
    return release_object(dependency.source, name, own, chart.products)


def derived_dependencies(
    chart: Chart, dependencies: Iterable[Dependency], release: HelmChartRelease, name: str
) -> Iterator[KubernetesObject]:
    """Yield a release for each enabled dependency that has an adapter."""
    for dependency in dependencies:
        if not dependency.is_derived:
            continue
        try:
            values, is_changed = values_of(release, chart.defaults), bool(release.gaps) or release.has_hidden_values
        except Invalid:
            values, is_changed = Table(), True
        if _is_enabled(dependency, values):
            yield replace(dependency_release(chart, dependency, values, name), has_unread_change=is_changed)


def _is_enabled(dependency: Dependency, values: Table) -> bool:
    """Apply the first condition that has a value. Without one, only tags that are all false disable it."""
    is_enabled = True
    for path in dependency.switches:
        switch = YAML_BOOLEANS.get(text_of(values, path).lower())
        if switch or (switch is False and not path.startswith("tags.")):
            return bool(switch)
        is_enabled = is_enabled and switch is None
    return is_enabled

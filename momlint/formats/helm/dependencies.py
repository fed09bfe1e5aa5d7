"""Replaces the dependencies that Helm would have to download, so that the rest of a chart can be checked."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from typing import Any, Final

from momlint.base.loading import load
from momlint.formats.helm.charts import Chart, Dependency
from momlint.formats.helm.release_values import values_of
from momlint.formats.helm.releases import HelmChartRelease
from momlint.formats.kubernetes.charts.sources import release_object
from momlint.formats.kubernetes.discovery.gitops import known
from momlint.formats.kubernetes.discovery.repository import text_of
from momlint.formats.kubernetes.model.mappings import build, merged
from momlint.formats.kubernetes.model.objects import KubernetesObject
from momlint.source.values import YAML_BOOLEANS, Invalid, Table

_MAX_RELEASE_NAME: Final = 53
#: The call of a helper that prints one word, such as ``include "postgresql.primary.fullname"``.
_WORD_HELPER: Final = re.compile(r'\b(?:include|template) +"([\w.-]+(?i:name|host|port|key|database))"')


def identity_of(chart: Chart, release: HelmChartRelease, variables: Mapping[str, str]) -> tuple[str, str]:
    """Return the name and the namespace of a release. The namespace is empty if it is unknown."""
    fallback = re.sub(r"[^a-z0-9]+", "-", chart.name.value.lower())[:_MAX_RELEASE_NAME].strip("-") or "release"
    name = variables.get("HELM_RELEASE", known(release.name) or _name_in_hosts(chart) or fallback)
    return name, variables.get("HELM_NAMESPACE", known(release.namespace))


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


def stand_ins(chart: Chart) -> Iterator[tuple[str, str]]:
    """Yield the path and text of the files that replace the absent dependencies. They render no object."""
    for absent in chart.absent:
        # Helm applies an alias only if the version fits the constraint.
        stated = re.search(r"[0-9]+(?:\.[0-9]+){0,2}", absent.source.version)
        version = ".".join(f"{stated[0] if stated else 0}.0.0".split(".")[:3])
        yield f"{absent.place}/Chart.yaml", f"apiVersion: v2\nname: {absent.name.value}\nversion: {version}\n"
        yield f"{absent.place}/values.yaml", json.dumps(_defaults(chart, absent))
    if chart.absent:
        yield f"{chart.absent[0].place}/templates/_helpers.tpl", "".join(map(_unknown_helper, _missing_helpers(chart)))


def _missing_helpers(chart: Chart) -> list[str]:
    """Return the helpers that print one word, and that only an absent dependency can define."""
    code = "\n".join(chart.texts.values())
    missing = set(_WORD_HELPER.findall(code)) - set(re.findall(r'\bdefine\s+"([^"]+)"', code))
    has_archives = any(path.endswith(".tgz") for path in chart.files)
    prefixes = tuple(f"{absent.name.value}." for absent in chart.absent)
    return sorted(name for name in missing if not has_archives or name.startswith(prefixes))


def _unknown_helper(name: str) -> str:
    placeholder = "${" + re.sub(r"\W", "_", name) + "}"
    return '{{ define "' + name + '" }}' + placeholder + "{{ end }}"


def _defaults(chart: Chart, absent: Dependency) -> dict[str, Any]:
    """Return the known defaults of a dependency, and an empty mapping for each that its parent's templates enter."""
    root: dict[str, Any] = {}

    def mapping_at(keys: Iterable[str]) -> dict[str, Any]:
        table = root
        for key in keys:
            table = table.setdefault(key, {})
        return table

    reference = re.compile(rf"\.Values\.{re.escape(absent.key)}\.(\w+(?:\.\w+){{1,9}})")
    for path in (path for text in chart.texts.values() for path in reference.findall(text)):
        mapping_at(path.split(".")[:-1])
    if adapter := absent.source.adapter(chart.products):
        for path, text in load(adapter.defaults).items():
            *parents, name = path.split(".")
            mapping_at(parents)[name] = int(text) if text.isdigit() else YAML_BOOLEANS.get(text, text)
    return root

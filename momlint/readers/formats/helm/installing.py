"""Renders the releases of a chart, and guesses values if none of them can be read and rendered.

If Helm fails, it runs again with a Kubernetes version that the chart accepts. A missing ``required`` value, or a
default of an absent dependency, becomes unknown, and a finding that depends on it is a gap. A ``fail`` always counts.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from typing import Final, NamedTuple

from momlint.readers.formats.guesses import Guess, GuessKind
from momlint.readers.formats.helm.charts import Chart
from momlint.readers.formats.helm.releases import HelmChartRelease
from momlint.readers.formats.helm.rendering import ChartRenderer, RenderedRelease
from momlint.readers.formats.helm.unrendered import absent_brokers, unrendered_workloads
from momlint.readers.formats.kubernetes.building.installations import InstalledObjects
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, words_of
from momlint.readers.formats.kubernetes.discovery.unread_workloads import failed
from momlint.source.values import Scalar, folder_of, join

MAX_RELEASES: Final = 64


class _Candidate(NamedTuple):
    """A release with guessed values. `values` describes them, as in "its defaults"."""

    release: HelmChartRelease
    values: str


def installations_of(
    renderer: ChartRenderer,
    releases: Sequence[HelmChartRelease],
    repository: ManifestRepository,
    can_link: Callable[[], bool],
) -> list[InstalledObjects]:
    """Render each release, and name the workloads of those that fail. If the chart `can_link`, a gap reports them."""
    chart = renderer.chart
    rendered = {release: renderer.render(release) for release in releases[:MAX_RELEASES]}
    # The defaults count as a release only beside one that was read, or if the repository has no other.
    stated = {release: result for release, result in rendered.items() if not release.is_defaults} or rendered
    is_read = any(result.is_read or release.is_given for release, result in stated.items())
    if not is_read and (guessed := _first_that_renders(renderer, [*stated], repository)):
        rendered = {
            release: renderer.unread(release, result) if result.installation.manifests else result
            for release, result in stated.items()
        } | guessed
    installations = []
    for release, (installation, _) in rendered.items():
        installation.unread += absent_brokers(chart, release, has_gap=bool(installation.problems) and can_link())
        if installation.problems and not installation.manifests:
            cause = failed(installation.problems[-1], has_gap=can_link())
            installation.unread += unrendered_workloads(chart, release, cause)
        installations.append(installation)
    return installations


def _first_that_renders(
    renderer: ChartRenderer, stated: Sequence[HelmChartRelease], repository: ManifestRepository
) -> dict[HelmChartRelease, RenderedRelease]:
    """Return the releases of the first step that renders any."""
    chart = renderer.chart
    for step in (_readable_values(stated), _defaults(chart, stated), _test_values(chart, repository)):
        guessed = {}
        for release, values in [*step][:MAX_RELEASES]:
            result = renderer.render(release, is_guess=True)
            if result.is_read:
                result.installation.guesses.append(_guess(chart, values))
                guessed[release] = result
        if guessed:
            return guessed
    return {}


def _readable_values(stated: Sequence[HelmChartRelease]) -> Iterator[_Candidate]:
    for release in stated:
        settings = [setting for setting in release.settings if not setting.assignment.unset]
        if release.values or settings:
            readable = replace(release, settings=settings, gaps=[], has_hidden_values=False)
            readable.words, readable.environment = frozenset(("readable", *release.environment)), frozenset()
            yield _Candidate(readable, f"the readable values of `{release.file}`")


def _defaults(chart: Chart, stated: Sequence[HelmChartRelease]) -> Iterator[_Candidate]:
    release = HelmChartRelease(chart.name, words=frozenset(["defaults"]))
    # The name and the namespace hold, even if the values cannot be read.
    if len({(other.name, other.namespace) for other in stated}) == 1:
        release.name, release.namespace = stated[0].name, stated[0].namespace
    yield _Candidate(release, "its defaults")


def _test_values(chart: Chart, repository: ManifestRepository) -> Iterator[_Candidate]:
    """Yield the values files with which chart-testing installs a chart."""
    folder = join(folder_of(chart.file), "ci")
    for file in repository.files:
        if file.endswith("-values.yaml") and join("", folder_of(file)) == folder:
            source = repository.source(file)
            words = words_of(os.path.basename(file).removesuffix("-values.yaml")) | {"ci"}
            release = HelmChartRelease(Scalar(folder_of(chart.file), source), values=[source.whole()], words=words)
            yield _Candidate(release, f"the test values in `{file}`")


def _guess(chart: Chart, values: str) -> Guess:
    return Guess(
        GuessKind.VALUES,
        f"`{chart.name.value}` is installed with {values}",
        f"the chart gets other values than {values}",
        "pass its values with `--values FILE`",
        decides_all=True,
    )

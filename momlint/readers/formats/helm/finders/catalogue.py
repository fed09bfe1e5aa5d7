"""Runs the finders, and assigns their releases to the charts of a repository.

A finder yields the releases that one kind of file states: a Flux or Argo CD object, a helmfile or a command. A values
file that no stated release names is a release too.
"""

from __future__ import annotations

import os
import re
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import cached_property

from momlint.readers.formats.helm.charts import Chart
from momlint.readers.formats.helm.finders import argo, commands, flux, helmfile, values_files
from momlint.readers.formats.helm.releases import HelmChartRelease, with_files, without_repeated_files
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, environment_of
from momlint.source.values import folder_of, join

#: `unread_installers` comes last, because it reports the files that the others could not read.
_FINDERS = (flux.find, argo.find, helmfile.find, commands.find, commands.unread_actions, commands.unread_installers)


class ReleaseCatalogue:
    """The releases of a repository."""

    def __init__(self, repository: ManifestRepository) -> None:
        self.repository = repository

    @cached_property
    def stated(self) -> list[HelmChartRelease]:
        """Return the releases that an object, a helmfile or a command defines."""
        found = (release for find in _FINDERS for release in find(self.repository))
        releases: list[HelmChartRelease] = []
        used_files: dict[tuple[str, int, str], set[str]] = {}
        for unread in found:
            used = used_files.setdefault((unread.file, unread.chart.start, unread.chart.value), set())
            kept = without_repeated_files([*with_files(unread, self.repository)], used)
            used.update(file for release in kept for file in release.texts)
            releases += kept
        return [
            replace(release, environment=release.environment or environment_of(release.words)) for release in releases
        ]

    @cached_property
    def _unnamed_files(self) -> dict[str, list[str]]:
        return values_files.by_chart(self.repository, {file for release in self.stated for file in release.texts})

    def stated_for(self, chart: Chart) -> list[HelmChartRelease]:
        """Return the stated releases that may install a chart."""
        return [release for release in self.stated if self._installs(release, chart) or self._may_mean(release, chart)]

    def of(self, chart: Chart) -> list[HelmChartRelease]:
        """Return all releases of a chart. Its defaults come first, if they are a release."""
        folder = join("", folder_of(chart.file))
        stated, files = self.stated_for(chart), self._unnamed_files.get(folder, [])
        if stated:
            # Many charts have similar keys, so a file elsewhere needs a further sign.
            near = (
                f"{folder}/".removeprefix("./"),
                *(f"{folder_of(file)}/" for release in stated for file in release.texts),
            )
            files = [file for file in files if file.startswith(near) or chart.name.value in file]
        if any(release.omits_combinations for release in stated):
            # One release may stand for all that render alike, so each carries the assumption.
            stated = [replace(release, omits_combinations=True) for release in stated]
        has_real = any(
            not release.chart.unset and (release.values or release.settings or not release.gaps)
            for release in stated
            if self._installs(release, chart)
        )
        defaults: list[HelmChartRelease] = []
        if not has_real and not values_files.replace_defaults(self.repository, folder, files):
            defaults = [HelmChartRelease(chart.name)]
        return [*defaults, *stated, *values_files.releases(self.repository, folder, files)]

    def _may_mean(self, release: HelmChartRelease, chart: Chart) -> bool:
        """Return whether a command may install this chart, although its path names no chart in the repository."""
        # Consider only a command that gives its chart as a path, and that has values, settings or gaps.
        if release.is_declared or release.is_packaged or not (release.values or release.settings or release.gaps):
            return False
        folders = (release.chart.path(), self.repository.from_top(release.chart))
        if any(folder and os.path.isfile(join(folder, "Chart.yaml")) for folder in folders):
            return False
        name = release.chart.value.rstrip("/").rpartition("/")[2]
        if name in (".", "", ".."):  # The command runs in another folder, which its file must name.
            folder = re.escape(os.path.basename(chart.folder))
            return re.search(rf"(?<![\w-]){folder}(?![\w-])", release.chart.source.text.text) is not None
        return name == chart.name.value and name not in chart.dependencies

    def _installs(self, release: HelmChartRelease, chart: Chart) -> bool:
        """Return whether a release names this chart: by its name, its path, or a path with unset variables."""
        path, folder = release.chart.value.rstrip("/") or ".", chart.folder
        if release.is_packaged:
            # A wrapper may have the name of the public chart that it depends on.
            return path.rpartition("/")[2] == chart.name.value and chart.name.value not in chart.dependencies
        if release.chart.unset:
            pattern = re.sub(r"(?:\$\{\w+\})+", "*", re.sub(r"^(?:\.+/)+", "", path))
            return bool(release.values or release.settings) and fnmatchcase(folder, f"*/{pattern}")
        name = os.path.basename(path)
        if name not in (".", "..", os.path.basename(folder)):
            return False
        beside = release.chart.path()
        named = (
            beside if beside and os.path.isfile(join(beside, "Chart.yaml")) else self.repository.from_top(release.chart)
        )
        if named is None:  # A script may have changed its folder.
            return folder.endswith("/" + re.sub(r"^(?:\.+/)+", "", path))
        return os.path.abspath(named).replace(os.sep, "/") == folder

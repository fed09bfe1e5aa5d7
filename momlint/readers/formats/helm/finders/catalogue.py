"""Runs the finders, and assigns their releases to the charts of a repository.

A finder yields the releases that one kind of file states: a Flux or Argo CD object, a helmfile or a command. A values
file that no stated release names, such as ``values-prod.yaml``, is a release too.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from fnmatch import fnmatchcase
from functools import cached_property

from momlint.base.screening import NameTest
from momlint.readers.formats.helm import CHART, is_helmfile
from momlint.readers.formats.helm.charts import Chart
from momlint.readers.formats.helm.finders import commands, gitops, helmfile
from momlint.readers.formats.helm.releases import HelmChartRelease, with_files, without_repeated_files
from momlint.readers.formats.kubernetes.discovery.repository import YAML, ManifestRepository, environment_of, words_of
from momlint.source.decoding import as_utf8
from momlint.source.values import Scalar, folder_of, join, walk

#: `unread_installers` comes last, because it reports the files that the others could not read.
_FINDERS = (
    gitops.flux_releases,
    gitops.argo_releases,
    helmfile.find,
    commands.find,
    commands.unread_actions,
    commands.unread_installers,
)

_HINTS = frozenset(("values", "env", "envs", "environments", "overrides"))
_NOT_VALUES = re.compile(r"(?:^|/)(?:templates|crds|files|ci|tests?)/")
#: A YAML key at the start of a line, such as ``replicas: 3``. The groups hold its indentation and its name.
_KEY = re.compile(rb"""(?m)^( *)["']?([\w.-]+)["']? *:(?!\S)""")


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
        return by_chart(self.repository, {file for release in self.stated for file in release.texts})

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
        if not has_real and not replace_defaults(self.repository, folder, files):
            defaults = [HelmChartRelease(chart.name)]
        return [*defaults, *stated, *values_file_releases(self.repository, folder, files)]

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


def by_chart(repository: ManifestRepository, used: Collection[str]) -> dict[str, list[str]]:
    """Return the values files for the folder of each chart, except the `used` ones.

    A file belongs to the chart that contains it. Any other file belongs to the charts that know most of its keys.
    """
    charts = {folder_of(file) for file in repository.files if os.path.basename(file) == CHART}
    with_releases = repository.matching(b"releases:")
    skipped = {folder_of(file) for file, data in with_releases.items() if is_helmfile(file, data)} - charts
    # Collect the key paths that each chart knows, and the files that may hold values.
    known: dict[str, set[tuple[bytes, ...]]] = defaultdict(set)
    candidates = []
    for file in repository.files:
        owner = next((folder for folder in repository.folders_above(file) if folder in charts), None)
        inner = os.path.relpath(file, owner or repository.root).replace(os.sep, "/")
        if owner and inner.startswith("templates/"):
            known[owner].update((key,) for key in re.findall(rb"\.Values\.(\w+)", repository.files[file]))
        elif owner and inner == CHART:
            dependencies = re.findall(rb"(?:- name|  name|alias): *([\w-]+)", repository.files[file])
            known[owner].update((key,) for key in (b"global", *dependencies))
        elif owner and inner == "values.yaml":
            known[owner] |= _keys(repository.files[file])
        elif file.endswith(YAML) and file not in used and folder_of(file) not in skipped:
            words = words_of(inner)
            is_named = not _HINTS.isdisjoint(words) or bool(environment_of(words))
            # A candidate has a path that suggests values or an environment, or lies directly in a chart's folder.
            if (is_named or (owner and "/" not in inner)) and not _NOT_VALUES.search(inner) and "compose" not in words:
                candidates.append((file, owner, "values" in words))
    for file in repository.other_files(_is_json_values):
        if folder_of(file) in charts and file not in used:
            candidates.append((file, folder_of(file), True))
    # Of the charts whose top-level keys fit a candidate, choose those that share the most key paths with it.
    files_by_chart = defaultdict(list)
    for file, owner, is_named in candidates:
        keys = _keys_in(file, repository, is_parsed=bool(owner and is_named))
        top = {key for key in keys if len(key) == 1}
        if not top or {(b"apiVersion",), (b"kind",)} <= top:
            continue
        fitting = (
            [owner]
            if owner and (top <= known[owner] or (is_named and (top & known[owner] or folder_of(file) == owner)))
            else []
        )
        fitting = fitting or [chart for chart in sorted(charts) if top <= known[chart]]
        best = max((len(keys & known[chart]) for chart in fitting), default=0)
        for chart in fitting:
            # A chart that does not contain the file must also know one of its nested keys, if the file has any.
            if len(keys & known[chart]) == best and (chart == owner or best > len(top) or keys == top):
                files_by_chart[chart].append(file)
    return files_by_chart


@NameTest
def _is_json_values(name: str) -> bool:
    return name.startswith("values") and name.endswith(".json") and "schema" not in name


def _keys_in(file: str, repository: ManifestRepository, *, is_parsed: bool) -> set[tuple[bytes, ...]]:
    """Return the keys of a candidate. If it `is_parsed`, it may also be indented, or be written as JSON."""
    keys = _keys(repository.files[file]) if file in repository.files else set()
    if is_parsed and not any(len(key) == 1 for key in keys):
        return {(key.encode(errors="replace"),) for body in repository.documents(file) for key in body}
    return keys


def _keys(data: bytes) -> set[tuple[bytes, ...]]:
    """Return the paths of the first two levels. Parsing every YAML file of a repository would take too long."""
    keys: set[tuple[bytes, ...]] = set()
    top, indent = b"", b""
    for spaces, key in _KEY.findall(as_utf8(data)):
        if not spaces:
            top, indent = key, b""
            keys.add((top,))
        elif spaces == (indent := indent or spaces):
            keys.add((top, key))
    return keys


def values_file_releases(
    repository: ManifestRepository, folder: str, files: Sequence[str]
) -> Iterator[HelmChartRelease]:
    """Yield a release for each values file of the chart in `folder`.

    If one file's name is a label of an address in another, the files name their releases or namespaces.
    """
    words = {file: words_of(os.path.relpath(os.path.splitext(file)[0], folder)) for file in files}
    roles = {file: _role(file) for file in files}
    texts = {file: re.sub(r"(?m)(?:^|\s)#.*", "", repository.source(file).text.text) for file in files}

    def is_addressed(pattern: str) -> bool:
        return any(
            re.search(pattern % re.escape(role), texts[other])
            for role in set(roles.values()) - {""}
            for other in files
            if roles[other] != role
        )

    are_names = is_addressed(r"""(?m)(?:: |- |["'/@\[]|address )(?:\w+-)?%s(?:-[\w-]+)?(?:["'.:,\]}]|$)(?! )""")
    are_namespaces = is_addressed(r"""(?m)\w\.%s(?:\.svc|["':]|$)""")
    for file in files:
        source = repository.source(file)
        name = roles[file] if are_names else ""
        namespace = roles[file] if are_namespaces else ""
        file_words = words[file] - _HINTS
        yield HelmChartRelease(
            Scalar(folder, source),
            name,
            namespace,
            [source.whole()],
            words=file_words,
            environment=environment_of(file_words),
        )


def _role(file: str) -> str:
    """Return the words of a file's name, or else of its folder's name, that do not name an environment."""
    for name in (os.path.splitext(os.path.basename(file))[0], os.path.basename(folder_of(file))):
        words = re.findall(r"[a-z0-9]+", name.lower())
        if role := "-".join(word for word in words if word not in _HINTS and not environment_of(frozenset([word]))):
            return role
        if environment_of(frozenset(words)):
            break
    return ""


def replace_defaults(repository: ManifestRepository, folder: str, files: Sequence[str]) -> bool:
    """Return whether the defaults are placeholders: every file overrides the same value, which is not a switch."""
    defaults = join(folder, "values.yaml")
    if not files or defaults not in repository.files:
        return bool(files)

    def values(file: str) -> dict[tuple[str, ...], str]:
        return {path: value.value for body in repository.documents(file) for path, value in walk(body)}

    others = [*map(values, files)]
    texts = ((path, text) for path, text in values(defaults).items() if text not in ("true", "false"))
    return any(all(other.get(path, text) != text for other in others) for path, text in texts)

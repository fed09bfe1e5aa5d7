"""Describes a Helm release, which is a chart with its values, and merges those values as Helm does.

The modules in `momlint.readers.formats.helm.finders` create the records.

The path of a values file may contain variables. `covering_combinations` chooses their values so that each file is used
at least once. With ``size/${SIZE}.yaml`` and ``region/${REGION}.yaml``, three sizes and three regions give three
combinations, not nine. A *match* holds the values with which one path names an existing file.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Final, NamedTuple, TypeAlias

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.filesystem import exists
from momlint.readers.formats.helm import is_chart
from momlint.readers.formats.kubernetes.charts.adapters import embedded_documents
from momlint.readers.formats.kubernetes.discovery.go_templates import filled, filled_text
from momlint.readers.formats.kubernetes.discovery.repository import YAML, ManifestRepository, words_of
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.readers.formats.kubernetes.model.patches import with_setting
from momlint.source.decoding import Text
from momlint.source.json_values import parse_json
from momlint.source.values import Scalar, Table, Value, join, walk
from momlint.source.yaml_values import parse

#: One of the comma-separated assignments of ``--set``, such as ``a=1``, ``b={x,y}`` or ``c=x\,y``.
_ASSIGNMENT: Final = re.compile(r"(?:\\,|\{[^{}]*\}|[^,])+")

PASS_VALUES = "pass the release's values with `--values FILE`, or check the output of `helm template`"
_TOOL_FILE = re.compile(r"(?:Chart|requirements|kustomization|helmfile|skaffold|(?:docker-)?compose)?\..*")

Match: TypeAlias = Mapping[str, str]


def values_of(release: HelmChartRelease, defaults: Table) -> Table:
    """Return the values after all files and options. Raise `Invalid` if they are malformed."""
    values = merged(defaults, *value_layers(release))
    for option, argument in release.settings:
        is_single = option in ("set-json", "set-literal")
        assignments = [argument.value] if is_single else _ASSIGNMENT.findall(argument.value)
        for assignment in assignments:
            path, _, text = assignment.partition("=")
            values = with_setting(values, argument.with_value(path), _assigned(option, argument.with_value(text)))
    return values


def _assigned(option: str, text: Scalar) -> Value:
    if option == "set-json":
        return parse_json(text)
    if option == "set-literal":
        return text
    if text.value.startswith("{"):
        return [text.with_value(item) for item in text.value[1:-1].split(",") if item]
    if option == "set" and text.value == "null":
        return None
    return text._replace(value=text.value.replace("\\,", ","), plain=option == "set")


def value_layers(release: HelmChartRelease) -> Iterator[Table]:
    """Yield the values of a release in rising precedence. Raise `Invalid` if they are malformed."""
    for layer in release.values:
        if isinstance(layer, Table):
            yield layer
        elif isinstance(layer, Scalar):
            is_file = layer.value == layer.source.text.text
            yield from parse(layer.source, unique_keys=False) if is_file else embedded_documents(layer)


class SetOption(NamedTuple):
    """The argument of one of Helm's options ``--set``, ``--set-string``, ``--set-json`` or ``--set-literal``."""

    option: str
    assignment: Scalar


class ValuesPath(NamedTuple):
    """The path of a values file, from the first of `folders` that has it. An unknown part matches any text."""

    path: Scalar
    folders: Sequence[str]
    is_optional: bool = False


@dataclass(eq=False)
class HelmChartRelease:
    """One installation of the chart that `chart` names. An unknown part of any string is ``${NAME}``.

    `values` are YAML texts and mappings in rising precedence, and `settings` override them. `gaps` are the parts that
    momlint could not apply. An empty `name` or `namespace` is unknown. `words` are the words of its paths and
    names that distinguish it from its alternatives.
    """

    chart: Scalar
    name: str = ""
    namespace: str = ""
    values: list[Scalar | Table | ValuesPath] = field(default_factory=list)
    settings: list[SetOption] = field(default_factory=list)
    gaps: list[Problem] = field(default_factory=list)
    words: frozenset[str] = frozenset()
    environment: frozenset[str] = frozenset()
    #: The URL of the chart's repository, and its version, if a helmfile or a command states them.
    origin: str = ""
    version: str = ""
    #: Whether `chart` is a name in a chart repository, as opposed to a path.
    is_packaged: bool = False
    #: Whether a GitOps object or a helmfile declares the release, as opposed to a command or a values file alone.
    is_declared: bool = False
    #: Whether a gap is a source of values whose text is not in the repository.
    has_hidden_values: bool = False
    #: Whether ``--values`` describes it.
    is_given: bool = False
    #: Whether variables choose its values files, and only some of their combinations are releases.
    omits_combinations: bool = False
    #: The Kubernetes version and the comma-separated APIs that a command states.
    kube_version: str = ""
    api_versions: str = ""

    @property
    def is_defaults(self) -> bool:
        """Return whether it is only the chart itself, which no file installs."""
        return is_chart(self.file) and not self.values

    @property
    def file(self) -> str:
        """Return the file that defines the release."""
        return self.chart.source.file

    def strings(self) -> Iterator[tuple[str, Scalar]]:
        """Yield each YAML text, and each value and assignment with its dotted path."""
        for layer in self.values:
            if isinstance(layer, Scalar):
                yield "", layer
            elif isinstance(layer, Table):
                yield from ((".".join(path), value) for path, value in walk(layer))
        for _, assignment in self.settings:
            yield assignment.value.partition("=")[0], assignment

    @property
    def texts(self) -> dict[str, Text]:
        """Return the files of the release, in falling precedence."""
        places = reversed([self.chart, *(value for _, value in self.strings())])
        return {place.source.file: place.source.text for place in places}

    def hide(self, at: Scalar, message: str) -> None:
        """Record a source of values that momlint cannot read."""
        self.gaps.append(at.problem(message, PASS_VALUES))
        self.has_hidden_values = True

    def set(self, option: str, name: Scalar, value: Scalar | None) -> None:
        """Add a setting whose value is one string, although it may have commas."""
        text = value.value if value else ""
        is_list = text.startswith("{") and text.endswith("}")
        escaped = text if is_list or option == "set-literal" else re.sub(r"(?<!\\),", r"\\,", text)
        self.settings.append(SetOption(option, (value or name).with_value(f"{name.value}={escaped}")))

    def set_file(self, name: Scalar, path: ValuesPath, repository: ManifestRepository) -> None:
        """Add a setting whose value is the content of a file."""
        if file := _file_of(path, repository):
            self.set("set-literal", name, repository.source(file).whole())
        else:
            self.hide(path.path, phrase("release-file-missing"))


def with_files(release: HelmChartRelease, repository: ManifestRepository) -> Iterator[HelmChartRelease]:
    """Read the values files. Paths with unknown parts give enough releases to use each file that they match."""
    open_paths = (layer for layer in release.values if isinstance(layer, ValuesPath) and layer.path.unset)
    matches = [*filter(None, (_matches(path, repository) for path in open_paths))]
    combinations = covering_combinations(matches)
    if not combinations:
        yield _with_texts(release, repository)
    elif has_independent_choices(matches):
        release = replace(release, omits_combinations=True)
    for variables in combinations:
        # A path with many variables may match only once some of them have values.
        yield from with_files(_filled(release, variables), repository)


def without_repeated_files(releases: Sequence[HelmChartRelease], used: Collection[str]) -> list[HelmChartRelease]:
    """Return the results of `with_files` that have a new name, or a file that is not yet `used`.

    The environments of a helmfile, or the elements of an ApplicationSet, share `used`. The first of them keeps all
    its releases.
    """
    is_first, seen, kept = not used, set(used), []
    names: set[tuple[str, str, str]] = set()
    for release in releases:
        name = release.chart.value, release.name, release.namespace
        if is_first or name not in names or not seen.issuperset(release.texts):
            names.add(name)
            seen.update(release.texts)
            kept.append(release)
    return kept if len(kept) == len(releases) else [replace(release, omits_combinations=True) for release in kept]


def _with_texts(release: HelmChartRelease, repository: ManifestRepository) -> HelmChartRelease:
    result = replace(release, values=[], gaps=[*release.gaps])
    for layer in release.values:
        if not isinstance(layer, ValuesPath):
            result.values.append(layer)
        elif file := _file_of(layer, repository):
            result.values.append(repository.source(file).whole())
            result.words |= words_of(os.path.splitext(layer.path.value)[0])
        elif not layer.is_optional or layer.path.path() is None:
            result.hide(layer.path, phrase("release-file-missing"))
    return result


def _file_of(values: ValuesPath, repository: ManifestRepository) -> str | None:
    files = (values.path.path(folder) for folder in values.folders)
    return next((file for file in files if file and exists(repository.access, file)), None)


def _matches(values: ValuesPath, repository: ManifestRepository) -> list[dict[str, str]]:
    """Return the values of the variables with which a path names a file. Its name must have a literal part."""
    if not re.search(r"[^\W_]|/", re.sub(r"\$\{\w+\}|\.ya?ml$", "", values.path.value)):
        return []
    for folder in values.folders:
        parts = re.split(r"\$\{(\w+)\}", join(folder, values.path.value))
        pattern = re.compile("([^/$]+)".join(map(re.escape, parts[::2]))) if len(parts) < 8 else None
        found = filter(None, map(pattern.fullmatch, repository.files)) if pattern else ()
        matches = []
        for match in found:
            variables = dict(zip(parts[1::2], match.groups(), strict=True))
            is_consistent = tuple(variables[name] for name in parts[1::2]) == match.groups()
            has_fitting_suffix = "." in parts[-1] or match[0].removesuffix(".gotmpl").endswith(YAML)
            if is_consistent and has_fitting_suffix and _may_hold_values(match[0], repository):
                matches.append(variables)
        if matches:
            return matches
    return []


def _may_hold_values(file: str, repository: ManifestRepository) -> bool:
    """Return whether a file is neither a manifest nor the configuration of a tool."""
    if _TOOL_FILE.fullmatch(os.path.basename(file)):
        return False
    top_keys = set(re.findall(rb"(?m)^(\w+):", repository.files[file]))
    return not {b"apiVersion", b"kind", b"metadata"} <= top_keys


def _filled(release: HelmChartRelease, variables: Mapping[str, str]) -> HelmChartRelease:
    def layer_of(layer: Scalar | Table | ValuesPath) -> Scalar | Table | ValuesPath:
        if isinstance(layer, ValuesPath):
            return layer._replace(path=filled_text(layer.path, variables))
        return filled(layer, variables) if isinstance(layer, Table) else layer

    return replace(
        release,
        chart=filled_text(release.chart, variables),
        name=filled_text(release.chart.with_value(release.name), variables).value,
        namespace=filled_text(release.chart.with_value(release.namespace), variables).value,
        values=[*map(layer_of, release.values)],
        settings=[SetOption(option, filled_text(text, variables)) for option, text in release.settings],
    )


def covering_combinations(paths: Sequence[Sequence[Match]]) -> list[Match]:
    """Return at most one combination for each match. `paths` has the matches of each path, and none is empty."""
    combinations: list[Match] = []
    used: set[tuple[int, int]] = set()
    for path, matches in enumerate(paths):
        for number, match in enumerate(matches):
            if (path, number) in used:
                continue
            combination, chosen = _completed(match, paths, used)
            if combination not in combinations and _follows_first_paths(combination, paths):
                combinations.append(combination)
                # A release that lacks a file is not fully checked, so its other files need another release.
                if len(chosen) == len(paths):
                    used.update(chosen)
    return combinations


def has_independent_choices(paths: Sequence[Sequence[Match]]) -> bool:
    """Return whether no single path has all the variables with several values, so that combinations are omitted."""
    varying: set[str] = set()
    for matches in paths:
        varying.update(name for name in matches[0] if len({match[name] for match in matches}) > 1)
    return not any(varying <= matches[0].keys() for matches in paths)


def _completed(
    start: Match, paths: Sequence[Sequence[Match]], used: set[tuple[int, int]]
) -> tuple[Match, list[tuple[int, int]]]:
    """Add a match of each path that has a fitting one. Return the values, and the path and number of each match.

    Prefer a match that leaves the fewest files missing, and then one that is not yet `used`.
    """
    combination, chosen = dict(start), []
    for path, matches in enumerate(paths):
        dependent = [later for later in paths[path + 1 :] if later[0].keys() & matches[0].keys()]
        ranked = []
        for number, match in enumerate(matches):
            if _agree(match, combination):
                missing = sum(not _has_file(later, {**combination, **match}) for later in dependent)
                ranked.append((missing, (path, number) in used, number))
        if ranked:
            *_, best = min(ranked)
            combination.update(matches[best])
            chosen.append((path, best))
    return combination, chosen


def _follows_first_paths(combination: Match, paths: Sequence[Sequence[Match]]) -> bool:
    """Return whether each value names a file in the first path with its variable. A later path may match by chance."""
    unconfirmed = set(combination)
    for matches in paths:
        if not unconfirmed.isdisjoint(matches[0]) and not _has_file(matches, combination):
            return False
        unconfirmed.difference_update(matches[0])
    return True


def _has_file(matches: Sequence[Match], combination: Match) -> bool:
    return any(_agree(match, combination) for match in matches)


def _agree(match: Match, combination: Match) -> bool:
    return all(combination.get(name, value) == value for name, value in match.items())

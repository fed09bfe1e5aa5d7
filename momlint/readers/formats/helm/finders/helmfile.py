"""Finds the releases of helmfiles. It fills in plain references to names and values, and evaluates nothing else."""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping, Sequence

from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.helm import is_helmfile
from momlint.readers.formats.helm.releases import HelmChartRelease, ValuesPath
from momlint.readers.formats.kubernetes.discovery.gitops import save_output, unlisted
from momlint.readers.formats.kubernetes.discovery.go_templates import directive_in, filled, filled_text
from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository, words_of
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.source.values import Invalid, Scalar, Table, folder_of, join, text_at, walk

_COMMAND = "helmfile template"
_PREFIXES = ("Values", "StateValues", "Environment_Values")


def find(repository: ManifestRepository) -> Iterator[HelmChartRelease]:
    """Yield each release in each environment."""
    for file in [file for file, data in repository.matching(b"releases:").items() if is_helmfile(file, data)]:
        try:
            yield from _Helmfile(file, repository).releases()
        except Invalid as error:
            repository.errors.setdefault(file, error)


class _Helmfile:
    def __init__(self, file: str, repository: ManifestRepository) -> None:
        self._repository, self._folder = repository, folder_of(file)
        self._words = repository.words(file)
        self._gaps: list[Problem] = []
        self._documents = []
        for body in repository.documents(file, is_template=True):
            for path in body.scalars("bases"):
                if (base := path.path()) in repository.files:
                    self._documents += repository.documents(base or "", is_template=True)
                else:
                    self._gaps.append(path.problem(phrase("release-file-missing"), save_output(_COMMAND)))
            self._documents.append(body)
        self._state = merged(*self._documents)
        repositories = self._state.entries("repositories")
        self._urls = {text_at(entry, "name"): text_at(entry, "url") for entry in repositories}
        self._gaps += unlisted(self._state, "helm", "helmfile", _COMMAND)
        self._gaps += unlisted(self._state.table("helmDefaults"), "helm", "helmfile-release", _COMMAND)

    def releases(self) -> Iterator[HelmChartRelease]:
        """Yield the releases that may be installed."""
        declared = (name for body in self._documents for name in body.table("environments"))
        for name in dict.fromkeys(declared) or ["default"]:
            variables = self._variables(name)
            for entry in (entry for body in self._documents for entry in tables(body, "releases")):
                whole = filled(self._inherited(entry), variables)
                release_variables = {
                    **variables,
                    "Release_Name": whole.string("name"),
                    "Release_Namespace": whole.string("namespace"),
                }
                yield from self._release(filled(whole, release_variables), name, release_variables)

    def _inherited(self, entry: Table) -> Table:
        templates = self._state.table("templates")
        parents = []
        for parent in tables(entry, "inherit"):
            parents.append(merged(templates.table(parent.string("template"))))
            for excepted in parent.scalars("except"):
                parents[-1].pop(excepted.value, None)
        result = merged(*parents, entry)
        if not parents:
            return result
        # Unlike other keys, the lists of a template and a release are joined.
        for key in ("values", "valuesTemplate", "set", "setTemplate"):
            if key in result:
                result[key] = [item for table in (*parents, entry) for item in table.entries(key)]
        return result

    def _variables(self, name: str) -> dict[str, str]:
        variables = {"Environment_Name": name}
        environment = self._state.table("environments").table(name)
        for entry in (*self._state.entries("values"), *environment.entries("values")):
            file = None if isinstance(entry, Table) else filled_text(entry, variables).path(self._folder)
            documents = (
                self._repository.documents(file or "", is_template=True) if file in self._repository.files else []
            )
            for path, value in walk(entry if isinstance(entry, Table) else merged(*documents)):
                variables |= dict.fromkeys(("_".join((prefix, *path)) for prefix in _PREFIXES), value.value)
        return variables

    def _release(self, entry: Table, environment: str, variables: Mapping[str, str]) -> Iterator[HelmChartRelease]:
        """Yield the release of a ``releases`` entry in one environment, unless it has no chart or is disabled."""
        chart = entry.scalar("chart")
        condition = variables.get(f"Values_{entry.string('condition').replace('.', '_')}")
        if chart is None or "false" in (entry.string("installed"), condition):
            return
        is_path = chart.value.startswith(".") or os.path.isdir(join(self._folder, chart.value))
        environment_words = words_of(environment) - {"default"}
        release = HelmChartRelease(
            chart,
            entry.string("name"),
            entry.string("namespace") or self._state.string("namespace"),
            gaps=[*self._gaps, *unlisted(entry, "helm", "helmfile-release", _COMMAND)],
            words=self._words | environment_words,
            environment=frozenset([environment] if "environments" in self._state else ()),
            origin=self._urls.get(chart.value.partition("/")[0], ""),
            version=text_at(entry, "version"),
            is_packaged=not is_path,
            is_declared=True,
            has_hidden_values=bool(entry.get("secrets")),
        )
        self._check_directives(release, [entry])
        handler = entry.string("missingFileHandler") or self._state.string("missingFileHandler")
        is_optional = handler not in ("", "Error")
        for layer in (*entry.entries("valuesTemplate"), *entry.entries("values")):
            file = layer.path(self._folder) if isinstance(layer, Scalar) and layer.value.endswith(".gotmpl") else None
            if file in self._repository.files:
                self._add_template(release, file or "", variables)
            else:
                release.values.append(
                    layer if isinstance(layer, Table) else ValuesPath(layer, [self._folder], is_optional)
                )
        for key, option in (("setTemplate", "set"), ("set", "set"), ("setString", "set-string")):
            for setting in tables(entry, key):
                self._add_setting(release, option, setting)
        yield release

    def _add_template(self, release: HelmChartRelease, file: str, variables: Mapping[str, str]) -> None:
        documents = self._repository.documents(file, is_template=True)
        release.values += [filled(body, variables) for body in documents]
        source = self._repository.source(file)
        if file in self._repository.errors or (not documents and "{{" in source.text.text):
            release.hide(Scalar("", source), phrase("template-directive"))
        self._check_directives(release, documents)

    def _check_directives(self, release: HelmChartRelease, bodies: Sequence[Table]) -> None:
        for directive in filter(None, map(directive_in, bodies)):
            release.gaps.append(directive.problem(phrase("template-directive"), save_output(_COMMAND)))

    def _add_setting(self, release: HelmChartRelease, option: str, setting: Table) -> None:
        if (name := setting.scalar("name")) is None:
            return
        if path := setting.scalar("file"):
            release.set_file(name, ValuesPath(path, [self._folder]), self._repository)
        elif items := setting.scalars("values"):
            release.set(option, name, items[0].with_value("{" + ",".join(item.value for item in items) + "}"))
        else:
            release.set(option, name, setting.scalar("value"))

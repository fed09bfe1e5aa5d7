"""Runs ``helm template`` on a private copy of a chart, and repairs the copy if Helm fails."""

from __future__ import annotations

import json
import re
from collections.abc import Mapping, Sequence
from typing import Any, Final

from momlint.readers.formats.guesses import GuessKind
from momlint.readers.formats.helm.charts import TEMPLATE, Chart
from momlint.readers.formats.helm.cluster_facts import (
    OLDER_VERSIONS,
    allowed_versions,
    with_api_answer,
    with_lookups_answered,
)
from momlint.readers.formats.helm.generated_passwords import without_generated_passwords
from momlint.readers.formats.helm.releases import HelmChartRelease
from momlint.readers.formats.helm.required_values import RequiredCall, failed_calls
from momlint.readers.formats.helm.stand_ins import StandIns
from momlint.readers.formats.kubernetes.rendering.programs import Renderer, RenderError
from momlint.source.generated_text import TextBuilder
from momlint.source.values import YAML_BOOLEANS, Scalar, Table, rewritten

MAX_REPAIRS: Final = 40
#: In a trial, this name stands for every unknown value.
EVERY_VALUE: Final = "*"
_REFUSED_VERSION: Final = re.compile(r"Error: chart requires kubeVersion: (.*) which is incompatible")
_MISSING_HELPER: Final = re.compile(r'no template "([\w./-]+)" associated|template "([\w./-]+)" not defined')


class PrivateCopy:
    """The input of Helm for one release. `variables` may state facts of the cluster, or start a trial of a guess."""

    def __init__(
        self,
        chart: Chart,
        release: HelmChartRelease,
        contents: Mapping[str, bytes],
        stand_ins: StandIns,
        variables: Mapping[str, str],
    ) -> None:
        self._chart, self._release, self._stand_ins, self._variables = chart, release, stand_ins, variables
        self._contents = dict(contents)
        self._helpers: list[str] = []
        self.stated_version = variables.get("HELM_KUBE_VERSION", release.kube_version)
        #: The version to pass to Helm, or an empty string for its own default.
        self.kube_version = self.stated_version or GuessKind.KUBE_VERSION.trial(variables) or ""
        self._other_versions: list[str] | None = [] if self.kube_version else None
        self.api_versions = variables.get("HELM_API_VERSIONS", release.api_versions)
        #: The keys of the required values that were missing, and the names of all unknown values.
        self.missing: list[tuple[str, ...]] = []
        self.unknown: set[str] = set()
        if (answer := GuessKind.API_VERSIONS.trial(variables)) and not self.api_versions:
            for path, text in self._templates().items():
                self._write(path, with_api_answer(text, has_all=answer == "all"))
        if GuessKind.LOOKUP.trial(variables):
            # Bitnami's library refuses a Secret that lacks a key, and looks up only passwords.
            for path, text in self._templates().items():
                self._write(path, text if "charts/common/" in path else with_lookups_answered(text))

    def output(self, helm: Renderer, name: str, namespace: str, known_version: str = "") -> bytes:
        """Return the rendered objects, or raise `RenderError`. `known_version` has suited another release."""
        self.kube_version = self.kube_version or known_version
        for _ in range(MAX_REPAIRS):
            try:
                return self._run(helm, name, namespace)
            except RenderError as error:
                if not self._repair(error.printed):
                    raise
        return self._run(helm, name, namespace)

    def _run(self, helm: Renderer, name: str, namespace: str) -> bytes:
        release = self._release
        layers = (layer for layer in release.values if isinstance(layer, Scalar | Table))
        files = {f"values-{number}.yaml": _encoded(layer, release.chart) for number, layer in enumerate(layers, 1)}
        if self.missing:
            files["values-unknown.yaml"] = json.dumps(self._missing_values()).encode()
        arguments = [
            *("template", "--skip-tests"),
            "--skip-schema-validation",  # A schema can refer to URLs and to any file.
            f"--namespace={namespace}",
            *([f"--kube-version={self.kube_version}"] if self.kube_version else ()),
            *([f"--api-versions={self.api_versions}"] if self.api_versions else ()),
            *(f"--values={file}" for file in files),
            *(f"--{option}={assignment.value}" for option, assignment in release.settings),
            *("--", name, "./chart"),
        ]
        words = [re.sub("[\0\ud800-\udfff]", "\ufffd", word) for word in arguments]
        files |= {f"chart/{path}": text.encode() for path, text in self._stand_ins.files(self._unknown, self._helpers)}
        files |= {f"chart/{path}": data for path, data in self._contents.items()}
        return without_generated_passwords(helm.run(words, files), [*files.values(), *map(str.encode, words)])

    def _repair(self, printed: str) -> bool:
        """Remove the cause of an error, and return whether that was possible."""
        if refusal := _REFUSED_VERSION.match(printed):
            return self._change_version(allowed_versions(refusal[1]))
        if self._chart.absent and (helper := _MISSING_HELPER.search(printed)):
            is_new = (helper[1] or helper[2]) not in self._helpers
            self._helpers.append(helper[1] or helper[2])
            return is_new
        templates = self._templates()
        if calls := failed_calls(printed, templates):
            self._make_unknown(calls, templates)
            return True
        location = re.search(r"execution error at \([^/()]+/([^():]+):(\d+)", printed)
        if location and _tests_version(templates.get(location[1], ""), int(location[2]), templates):
            return self._change_version(OLDER_VERSIONS)
        return False

    def _change_version(self, candidates: Sequence[str]) -> bool:
        if self._other_versions is None:
            self._other_versions = [version for version in candidates if version != self.kube_version]
        if not self._other_versions:
            return False
        self.kube_version = self._other_versions.pop(0)
        return True

    def _make_unknown(self, calls: Sequence[RequiredCall], templates: Mapping[str, str]) -> None:
        """Set a missing value, because other templates may print it too. Without its keys, replace the calls."""
        keys = next((call.keys for call in calls if call.keys and call.keys not in self.missing), None)
        if keys and len({call.keys for call in calls}) == 1:
            self.missing.append(keys)
            return
        texts = dict(templates)
        for path, start, end, keys in sorted(calls, reverse=True):
            fallback = json.dumps(self._unknown(".".join(keys) or "required_value"))
            texts[path] = f"{texts[path][:start]}default {fallback}{texts[path][end:]}"
            self._write(path, texts[path])

    def _missing_values(self) -> dict[str, Any]:
        values: dict[str, Any] = {}
        for keys in sorted(self.missing, key=len):
            table = values
            for key in keys[:-1]:
                if not isinstance(table.get(key), dict):
                    table[key] = {}
                table = table[key]
            table[keys[-1]] = self._unknown(".".join(keys))
        return values

    def _unknown(self, name: str) -> str:
        """Return the placeholder for an unknown value, or the text that a trial gives it."""
        self.unknown.add(name)
        tried, _, text = (GuessKind.UNKNOWN_VALUES.trial(self._variables) or "").partition("=")
        return text if tried in (name, EVERY_VALUE) else "${" + re.sub(r"\W", "_", name) + "}"

    def _templates(self) -> dict[str, str]:
        paths = (path for path in self._contents if re.search(TEMPLATE, path))
        return {path: self._contents[path].decode(errors="surrogateescape") for path in paths}

    def _write(self, path: str, text: str) -> None:
        self._contents[path] = text.encode(errors="surrogateescape")


def _tests_version(template: str, line: int, templates: Mapping[str, str]) -> bool:
    """Return whether the lines up to a failing one, or a file with a helper that it calls, read the version."""
    lines = template.split("\n")[:line]
    helpers = re.findall(r'(?:include|template)\s+("[^"]+")', "".join(lines[-1:]))
    defining = [text for text in templates.values() if any(f"define {helper}" in text for helper in helpers)]
    return any("kubeversion" in text.lower() for text in (*lines[-20:], *defining))


def _encoded(layer: Scalar | Table, at: Scalar) -> bytes:
    if isinstance(layer, Scalar):
        return layer.value.encode(errors="replace")

    def typed(_key: str, value: Scalar) -> Scalar:
        truth = YAML_BOOLEANS.get(value.value.lower()) if value.plain else None
        return value if truth is None else value._replace(value=str(truth).lower())

    builder = TextBuilder(at)
    builder.add_json(rewritten(layer, typed))
    return builder.build("")[0].data

"""Runs ``helm template`` on a private copy of a chart, and repairs the copy if Helm fails.

- ``helm template`` cannot ask a cluster, so momlint chooses the cluster's facts, such as its version and its APIs.
- Each run of Helm generates other passwords. The deployed ones are therefore unknown, and the copy replaces them.
- `failed_calls` finds the calls of ``required`` that have stopped Helm. A call of ``fail`` is never touched.
"""

from __future__ import annotations

import base64
import json
import re
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import suppress
from typing import Any, Final, NamedTuple

from momlint.readers.formats.guesses import GuessKind
from momlint.readers.formats.helm.absent_dependencies import StandIns
from momlint.readers.formats.helm.charts import TEMPLATE, Chart
from momlint.readers.formats.helm.releases import HelmChartRelease
from momlint.readers.formats.helm.template_actions import ACTION, actions_in, value_paths
from momlint.readers.formats.kubernetes.rendering.programs import Renderer, RenderError
from momlint.source.generated_text import TextBuilder
from momlint.source.values import YAML_BOOLEANS, Scalar, Table, rewritten

MAX_REPAIRS: Final = 40
#: In a trial, this name stands for every unknown value.
EVERY_VALUE: Final = "*"
_REFUSED_VERSION: Final = re.compile(r"Error: chart requires kubeVersion: (.*) which is incompatible")
_MISSING_HELPER: Final = re.compile(r'no template "([\w./-]+)" associated|template "([\w./-]+)" not defined')

#: An entry in the ``data`` of a Secret. Group 2 is valid Base64.
_ENTRY: Final = re.compile(
    rb'(?im)^( +[\w.-]{0,100}passwords?: *"?)((?:[a-z0-9+/]{4})+(?:[a-z0-9+/]{2}==|[a-z0-9+/]{3}=)?)(?="?$)'
)
_RANDOM: Final = re.compile(rb"[A-Za-z0-9]{10,}")
#: The products treat this as an unknown password. Unlike ``${NAME}``, it lets a script that copies it be evaluated.
_STAND_IN: Final = b"generated-placeholder"

_STRING: Final = r'"(?:[^"\\]|\\.)*+"|`[^`]*+`'
_GROUP: Final = rf"\((?:{_STRING}|\((?:{_STRING}|[^()\"`])*+\)|[^()\"`])*+\)"
#: Group 1 is the message, and group 2 is the value unless that is piped in.
_CALL: Final = re.compile(
    rf"(?<![\w.$\"-])required\s+({_STRING}|{_GROUP}|[$.][\w.]*+)(?=\s*+({_STRING}|{_GROUP}|[$\w.]++)?)"
)
_ERROR: Final = re.compile(r"(?s).*execution error at \(([^()]+?):(\d+)(?::\d+)?\): (.*?)(?:\s*Use --debug flag.*)?\s*")

#: Tried in this order if a template refuses the version that Helm assumes.
OLDER_VERSIONS: Final = ("1.33.0", "1.30.0", "1.27.0", "1.24.0")
LOOKUP: Final = re.compile(r"(?<![\w.$\"-])lookup(?=\s+[\"$(.])")
API_QUESTION: Final = re.compile(r"[$\w.]*\.Capabilities\.APIVersions\.Has\b")
#: One comparison of a constraint, such as ``<1.31.0-0``. The groups hold its operator and its second and third number.
_BOUND: Final = re.compile(r"([<>=~^]*)\s*v?1\.(\d{1,3})(?:\.(\d{1,3}))?")
_MAX_KEYS: Final = 200
_FOUND: Final = "${lookup}"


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


def without_generated_passwords(output: bytes, inputs: Collection[bytes]) -> bytes:
    """Return Helm's output with a stand-in for each random-looking password that none of its `inputs` has."""

    def is_stated(text: bytes) -> bool:
        return any(text in data for data in inputs)

    def replaced(entry: re.Match[bytes]) -> bytes:
        passwords = base64.b64decode(entry[2]).split(b",")
        if not all(map(_RANDOM.fullmatch, passwords)) or any(map(is_stated, (entry[2], *passwords))):
            return entry[0]
        return entry[1] + base64.b64encode(b",".join([_STAND_IN] * len(passwords)))

    return _ENTRY.sub(replaced, output)


class RequiredCall(NamedTuple):
    """The word ``required`` and its message, from `start` to `end` of a template.

    `keys` lead to the value from the top chart's values. They are empty if the template computes the value.
    """

    path: str
    start: int
    end: int
    keys: tuple[str, ...]


def failed_calls(printed: str, templates: Mapping[str, str]) -> list[RequiredCall]:
    """Return the calls that can have given Helm's error. Prefer those on the line that it names."""
    error = _ERROR.fullmatch(printed)
    if error is None:
        return []
    # Helm names the outermost template, below the aliases of its subcharts.
    location, line, message = error[1].partition("/")[2], int(error[2]), error[3]
    scope = tuple(re.findall(r"(?<![^/])charts/([^/]+)", location.partition("templates/")[0]))
    on_line: list[RequiredCall] = []
    elsewhere: list[RequiredCall] = []
    for path, text in templates.items():
        for action, call in _calls_in(text):
            start = action.start(1) + call.start()
            is_on_line = path == location and text.count("\n", 0, start) + 1 == line
            # A chart may require a value that is always empty, in place of `fail`.
            if call[2] in ("nil", '""') or not _may_print(call[1], message, is_on_line=is_on_line):
                continue
            operand = call[2] or action[1][: call.start()].rstrip("| \t\n").rpartition(":=")[2]
            keys = _keys_of(operand.strip(), scope)
            (on_line if is_on_line else elsewhere).append(RequiredCall(path, start, action.start(1) + call.end(), keys))
    return on_line or elsewhere


def _calls_in(text: str) -> Iterator[tuple[re.Match[str], re.Match[str]]]:
    if "required" not in text:
        return
    for action in actions_in(text):
        yield from ((action, call) for call in _CALL.finditer(action[1]))


def _may_print(argument: str, message: str, *, is_on_line: bool) -> bool:
    """Return whether the first argument of a call can give a message."""
    literals = [*map(_unquoted, re.findall(_STRING, argument))]
    if argument.startswith(('"', "`")):
        return literals[0].split() == message.split()
    parts = [part.strip() for literal in literals[:1] for part in re.split(r"%\w", literal)]
    return is_on_line or (any(parts) and all(part in message for part in parts))


def _unquoted(literal: str) -> str:
    if literal.startswith('"'):
        with suppress(ValueError):  # Go has a few more escapes than JSON.
            return str(json.loads(literal))
    return literal[1:-1]


def _keys_of(operand: str, scope: tuple[str, ...]) -> tuple[str, ...]:
    if not re.fullmatch(r'[$\w.]+|\(index [$\w.]+(?: "[\w-]+")+\)', operand):
        return ()
    keys = next(value_paths(operand), ())
    return keys if not keys or keys[0] == "global" else (*scope, *keys)


def allowed_versions(constraint: str) -> list[str]:
    """Return the versions at the bounds of a ``kubeVersion``, newest first. Helm decides which of them fit."""
    versions = set()
    for operator, minor_text, patch_text in _BOUND.findall(constraint):
        minor, patch = int(minor_text), int(patch_text or 0)
        if operator == "<":
            versions.add((minor, patch - 1) if patch else (minor - 1, 0))
        else:
            versions.add((minor + 1, 0) if operator == ">" else (minor, patch))
    return [f"1.{minor}.{patch}" for minor, patch in sorted(versions, reverse=True) if minor >= 0]


def deciding_versions(code: str) -> tuple[str, ...]:
    """Return a version on each side of the newest one that the templates compare with, and one below the oldest."""
    literals = re.findall(r'semverCompare\s+"([^"]*)"', code)
    minors = {int(minor) for literal in literals for _, minor, _ in _BOUND.findall(literal)}
    minors.update(map(int, re.findall(r"KubeVersion\.Minor[^{}\d]{0,40}(\d\d)\b", code)))
    if not minors:
        return ()
    return tuple(f"1.{minor}.0" for minor in sorted({max(minors) + 1, max(minors) - 1, min(minors) - 1}) if minor >= 0)


def with_api_answer(template: str, *, has_all: bool) -> str:
    """Return a template for a cluster that has every API, or none. The API becomes the operand of a comparison."""
    return API_QUESTION.sub('ne ""' if has_all else 'eq ""', template)


def with_lookups_answered(template: str) -> str:
    """Return a template in which ``lookup`` finds an object with unknown data.

    ``coalesce`` returns its first argument, and so ignores those of ``lookup``. The object has every key that the
    template may ask for.
    """
    words = re.findall(r'"([\w.-]+)"|\.(\w+)', " ".join(ACTION.findall(template)))
    keys = [*dict.fromkeys(quoted or field for quoted, field in words)][:_MAX_KEYS]

    def answered(call: re.Match[str]) -> str:
        is_secret = '"Secret"' in call.string[call.end() : call.end() + 40]
        fields = dict.fromkeys(keys, _FOUND)
        data = dict.fromkeys(keys, base64.b64encode(_FOUND.encode()).decode()) if is_secret else fields
        metadata = {"name": _FOUND, "namespace": _FOUND, "labels": fields, "annotations": fields}
        ports = [{"name": _FOUND, "port": _FOUND, "nodePort": _FOUND}]
        found = {"data": data, "metadata": metadata, "spec": fields | {"ports": ports}, "status": fields}
        return f"coalesce (fromJson `{json.dumps(found | {'items': [found]})}`)"

    return ACTION.sub(lambda action: LOOKUP.sub(answered, action[0]), template)

"""Writes the files that replace the absent dependencies of a chart, so that Helm can render the rest.

A helper of such a dependency has an unknown output. If it prints a word, its stand-in prints a placeholder. If it
prints a block of YAML, its stand-in prints a comment. `mark_unknown_blocks` finds that comment in the output and marks
its object, unless no check reads that part.

Bitnami's ``common`` chart gets its usual helpers. An object that needs another absent helper is unread, unless that
helper gives only labels, annotations, resources, probes or a client's placement.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Collection, Iterable, Iterator
from functools import cache, cached_property
from importlib.resources import files
from typing import Any, Final

from momlint.base.loading import load
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.readers.formats.helm.charts import Chart, Dependency
from momlint.readers.formats.helm.template_actions import DEFINITION, HELPER_CALL, actions_in, is_test, value_paths
from momlint.readers.formats.kubernetes import WORKLOADS, document_ranges
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject
from momlint.readers.formats.kubernetes.model.workloads import pod_labels, selector
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.source.gaps import Effect, with_effect
from momlint.source.values import YAML_BOOLEANS, Scalar

DOWNLOAD: Final = "run `helm dependency build` first"
_KEY: Final = re.compile(r"( *(?:- +)?)([\w./-]+):")
_NEVER_READ: Final = re.compile(r"annotations|resources|imagePullSecrets|securityContext|\w+Probe")
#: These matter only for a broker.
_PLACEMENT: Final = frozenset(("affinity", "nodeSelector", "tolerations", "topologySpreadConstraints"))

BLOCK_MARKER: Final = "# momlint-unknown-helper: "
#: Helm loads the deepest templates first, so any real definition replaces these, also one in a packed chart. The file
#: belongs to the top chart, because a dependency may be switched off.
_HELPERS_FILE: Final = "templates/" + "momlint/" * 12 + "_stand_ins.tpl"
_MAX_KEYS: Final = 10

#: Returns the text that stands for the unknown value with a name.
Unknown = Callable[[str], str]
_MARKER: Final = re.compile(rf"{BLOCK_MARKER}([\w./-]+)")


class StandIns:
    """The stand-ins of one chart."""

    def __init__(self, chart: Chart) -> None:
        self._chart = chart

    def files(self, unknown: Unknown, more_helpers: Collection[str]) -> Iterator[tuple[str, str]]:
        """Yield the path and text of each file. `more_helpers` have names that the templates compute."""
        for absent in self._chart.absent:
            # Helm applies an alias only if the version fits the constraint.
            stated = re.search(r"[0-9]+(?:\.[0-9]+){0,2}", absent.source.version)
            version = ".".join(f"{stated[0] if stated else 0}.0.0".split(".")[:3])
            yield f"{absent.place}/Chart.yaml", f"apiVersion: v2\nname: {absent.name.value}\nversion: {version}\n"
            yield f"{absent.place}/values.yaml", json.dumps(self._defaults(absent, unknown))
        if self._chart.absent:
            definitions = [self._library]
            for name, is_block in (dict.fromkeys(more_helpers, False) | self._missing_helpers).items():
                output = BLOCK_MARKER + name if is_block else unknown(name)
                definitions.append('{{ define "' + name + '" }}{{ ' + json.dumps(output) + " }}{{ end }}")
            yield _HELPERS_FILE, "\n".join(definitions)

    @cached_property
    def tested_helpers(self) -> list[str]:
        """Return the absent helpers whose output decides a condition."""
        conditions = (code for code, _ in self._actions if re.match(r"(?:else\s+)?(?:if|with)\b", code))
        return sorted(
            {name for code in conditions for name in HELPER_CALL.findall(code)} & self._missing_helpers.keys()
        )

    @cached_property
    def _actions(self) -> list[tuple[str, bool]]:
        """Return the code of each action, and whether it prints a block of YAML."""
        if not self._chart.absent:
            return []
        actions = []
        for text in self._chart.texts.values():
            for action in actions_in(text):
                # The body of a helper may be a single call that prints a word.
                before = text[max(0, action.start() - 200) : action.start()]
                follows_document = re.search(r"(?:\A|^---)\s*\Z", before, re.MULTILINE) and "define" not in before
                is_block = re.search(r"\bn?indent\b|\bfromYaml", action[1]) or (
                    follows_document and not is_test(action[1])
                )
                actions.append((action[1], bool(is_block)))
        return actions

    @cached_property
    def _library(self) -> str:
        """Return the helpers of Bitnami's ``common``, which each of that publisher's charts brings along."""
        has_common = any("bitnami" in absent.source.origin for absent in self._chart.absent)
        return _common_helpers() if has_common else ""

    @cached_property
    def _missing_helpers(self) -> dict[str, bool]:
        """Return the helpers that the chart calls and does not define, and whether each prints a block."""
        defined = {name for text in (*self._chart.texts.values(), self._library) for name in DEFINITION.findall(text)}
        missing: dict[str, bool] = {}
        for code, is_block in self._actions:
            # A further call in the same action is an argument of the first.
            for position, name in enumerate(HELPER_CALL.findall(code)):
                if name not in defined:
                    missing[name] = missing.get(name, False) or (is_block and position == 0)
        return missing

    def _defaults(self, absent: Dependency, unknown: Unknown) -> dict[str, Any]:
        """Return the known defaults of a dependency, and the unknown ones that its parent's templates print."""
        root: dict[str, Any] = {}

        def mapping_at(keys: Iterable[str]) -> dict[str, Any]:
            table = root
            for key in keys:
                if not isinstance(table.get(key), dict):
                    table[key] = {}
                table = table[key]
            return table

        # A value that the templates also test, such as `existingSecret`, is usually empty by default.
        is_tested: dict[tuple[str, ...], bool] = {}
        for code, _ in self._actions:
            for key, *path in value_paths(code):
                if key == absent.key and 0 < len(path) <= _MAX_KEYS:
                    is_tested[*path,] = is_tested.get((*path,), False) or is_test(code)
        for (*parents, name), has_test in is_tested.items():
            table = mapping_at(parents)
            if not has_test:
                table.setdefault(name, unknown(".".join((absent.key, *parents, name))))
        if adapter := absent.source.adapter(self._chart.products):
            for dotted, text in load(adapter.defaults).items():
                *parents, name = dotted.split(".")
                mapping_at(parents)[name] = int(text) if text.isdigit() else YAML_BOOLEANS.get(text, text)
        return root


def mark_unknown_blocks(manifest: Manifest) -> Iterator[Problem]:
    """Set `has_unread_change` on each object with an unknown block that matters, and yield a gap for the block."""
    text = manifest.source.text.text
    if BLOCK_MARKER not in text:
        return
    unknown_labels: Scalar | None = None
    for start, end in document_ranges(text):
        resource = next((resource for resource in manifest.resources if start <= resource.name.start < end), None)
        for marker in _MARKER.finditer(text, start, end):
            keys = _keys_above(text[start : marker.start()])
            at = Scalar(marker[1], manifest.source, *marker.span())
            if resource is None:
                if not re.search(r"(?m)^kind:", text[start:end]):  # The helper prints whole objects.
                    yield _gap(at)
            elif resource.kind in WORKLOADS and keys[-3:] == ["template", "metadata", "labels"]:
                unknown_labels = at
            elif _matters(keys, resource, manifest):
                yield _marked(resource, at, manifest)
    if unknown_labels is not None:
        for service in _without_pods(manifest):
            yield _marked(service, unknown_labels, manifest)


def _keys_above(before: str) -> list[str]:
    """Return the keys that lead to the end of a text, from the outermost."""
    *lines, last = before.split("\n")
    keys = []
    indent = len(last) - len(last.lstrip())
    if key := _KEY.match(last):
        keys, indent = [key[2]], len(key[1])
    for line in reversed(lines):
        key = _KEY.match(line)
        if key and len(key[1]) < indent:
            keys.append(key[2])
            indent = len(key[1])
    return keys[::-1]


def _matters(keys: list[str], resource: KubernetesObject, manifest: Manifest) -> bool:
    if keys[:2] == ["metadata", "labels"] and resource.kind in (*WORKLOADS, "Service", "ConfigMap", "Secret"):
        return resource.kind == "Pod"
    if resource.kind not in WORKLOADS:
        return "annotations" not in keys
    if keys[:2] == ["spec", "selector"] or any(map(_NEVER_READ.fullmatch, keys)):
        return False
    return resource in manifest.relevant or _PLACEMENT.isdisjoint(keys)


def _without_pods(manifest: Manifest) -> Iterator[KubernetesObject]:
    """Yield the Services whose selector matches none of the known labels."""
    labels = [pod_labels(resource) for resource in manifest.resources if resource.kind in WORKLOADS]
    for resource in manifest.resources:
        if resource.kind == "Service" and not any(selector(resource).items() <= own.items() for own in labels):
            yield resource


def _marked(resource: KubernetesObject, at: Scalar, manifest: Manifest) -> Problem:
    resource.has_unread_change = True
    is_client = resource.kind in WORKLOADS and resource not in manifest.relevant
    return with_effect(_gap(at), Effect.CLIENTS) if is_client else _gap(at)


def _gap(at: Scalar) -> Problem:
    return at.problem(phrase("helper-unknown", name=at.value), DOWNLOAD)


@cache
def _common_helpers() -> str:
    return files(__package__).joinpath("common.tpl").read_text("utf-8")

"""Merges the values of a release, as Helm does."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from momlint.readers.formats.helm.releases import HelmChartRelease
from momlint.readers.formats.kubernetes.charts.values import embedded_documents
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.readers.formats.kubernetes.model.value_patches import with_setting
from momlint.source.json_values import parse_json
from momlint.source.values import Scalar, Table, Value
from momlint.source.yaml_values import parse

#: One of the comma-separated assignments of ``--set``, such as ``a=1``, ``b={x,y}`` or ``c=x\,y``.
_ASSIGNMENT: Final = re.compile(r"(?:\\,|\{[^{}]*\}|[^,])+")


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

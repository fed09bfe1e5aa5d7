"""Defines what a chart's adapter receives and returns.

`ChartValues` looks up the values of a release by their dotted path, such as ``service.ports.client``. The adapter
returns a `ChartOutput` with the workloads and Services that the chart creates from them.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Final, NamedTuple

from momlint.base.phrasing import phrase
from momlint.readers.formats.containers import ApiRequest
from momlint.readers.formats.filesystem import FixedValues
from momlint.readers.formats.kubernetes.model.cluster import UNKNOWN_VALUE, PodSet
from momlint.readers.formats.kubernetes.model.mappings import build, is_on, merged, section
from momlint.readers.formats.kubernetes.model.objects import KubernetesObject, number, substituted
from momlint.source.decoding import Text
from momlint.source.generated_text import TextBuilder
from momlint.source.values import Invalid, PackagingFile, Scalar, Table, Value, rewritten
from momlint.source.yaml_values import parse

#: The labels that charts give a pod besides those that select it.
CHART_LABELS: Final = {
    "helm.sh/chart": UNKNOWN_VALUE,
    "app.kubernetes.io/version": UNKNOWN_VALUE,
    "app.kubernetes.io/managed-by": "Helm",
}


class ChartWorkload(NamedTuple):
    """A StatefulSet with one container, and the headless Service `subdomain`. The last fields are those of `Pod`."""

    name: str
    subdomain: str
    replicas: int
    labels: Mapping[str, str]
    image: str
    #: The container's ports by name.
    ports: Mapping[str, int]
    #: The mount path of its data volume, located at the value that decides whether the volume lasts.
    data_folder: Scalar
    is_persistent: bool
    #: Describes the placement of the derived StatefulSet.
    pod_sets: Callable[[KubernetesObject], Sequence[PodSet]]
    #: Further fields of the container, and the volumes that they mount, in Kubernetes' own schema.
    container: Table | None = None
    volumes: Sequence[Table] = ()
    files: Mapping[str, Scalar | TextBuilder] = {}
    declared: object = None
    requests: Sequence[ApiRequest] = ()
    fixed_values: FixedValues | None = None


class ChartService(NamedTuple):
    """A Service. `options` are values that have the names of its fields, such as ``type`` and ``annotations``."""

    name: str
    selector: Mapping[str, str]
    ports: Sequence[Table]
    options: Table


class ChartOutput(NamedTuple):
    """What one release starts. An empty `namespace` is that of the release."""

    namespace: str
    workloads: Sequence[ChartWorkload]
    services: Sequence[ChartService]
    secrets: Mapping[str, Mapping[str, Scalar]] = {}
    #: The spec of each NetworkPolicy by its name.
    policies: Mapping[str, Table] = {}


class RefusedValues(Invalid):
    """The chart's own validation refuses the values, so Helm installs nothing."""


@dataclass(frozen=True)
class ChartValues:
    """The `stated` values above the chart's `defaults`. A method raises `Invalid` if it cannot give an exact result.

    `chart` is the chart's name, and locates each default. `secrets` has the values of the Secrets in the namespace.
    """

    chart: Scalar
    #: As in `ChartSource.numbers`.
    version: tuple[int, ...]
    broker_version: str
    release: str
    namespace: str
    stated: Table
    defaults: Mapping[str, str]
    secrets: Mapping[str, Mapping[str, Scalar]]

    @property
    def major(self) -> int:
        """Return the chart's major version."""
        return self.version[0]

    def is_at_least(self, first: tuple[int, ...]) -> bool | None:
        """Return whether the chart has this version or a later one, or None if its constraint allows both."""
        if len(self.version) < len(first) and first[: len(self.version)] == self.version:
            return None
        return self.version >= first

    def get(self, path: str) -> Value:
        """Return a stated value of any type."""
        parent, key = self._parent(path)
        return parent.get(key)

    def table(self, path: str) -> Table:
        """Return a stated mapping."""
        return section(self.stated, path)

    def document(self, path: str) -> Table:
        """Return a mapping that may be stated as YAML text. Helm's ``fromYaml`` gives no entry for any other text."""
        stated = self.get(path)
        if not isinstance(stated, Scalar):
            return self.table(path)
        text = self.filled(stated).value
        if re.search(r"(?m)^\s*\$\{", text):
            raise self.unread(path)  # An action may print or remove whole entries.
        try:
            return merged(*embedded_documents(stated.with_value(text)))
        except Invalid:
            return Table()

    def scalar(self, path: str) -> Scalar:
        """Return a string, which may be empty or have unknown parts."""
        parent, key = self._parent(path)
        return parent.scalar(key) or self.chart.with_value(self.defaults.get(path, ""))._replace(plain=True)

    def text(self, path: str) -> str:
        """Return a string without unknown parts."""
        value = self.filled(self.scalar(path))
        if value.unset:
            raise Invalid(value, phrase("chart-value-unknown", key=path))
        return value.value

    def number(self, path: str) -> int:
        """Return a port or a count."""
        value = number(self.text(path))
        if value is None:
            raise Invalid(self.scalar(path), phrase("chart-value-unknown", key=path))
        return value

    def is_on(self, path: str) -> bool:
        """Return whether a template treats a value as true."""
        value = self.get(path)
        if isinstance(value, Table | list):
            return bool(value)
        return is_on(build(self.chart, **{path: self.scalar(path)}), path)

    def may_be_on(self, path: str) -> bool:
        """Return whether a value is true or unknown."""
        value = self.get(path)
        return (isinstance(value, Scalar) and bool(value.unset)) or self.is_on(path)

    def reject(self, *paths: str) -> None:
        """Raise `Invalid` if one of these values is set."""
        for path in filter(self.is_on, paths):
            raise self.unread(path)

    def unread(self, path: str) -> Invalid:
        """Return the error for a value whose effect only the templates show."""
        return Invalid(self.chart, phrase("chart-value-unread", key=path))

    def refusal(self, combination: str) -> Invalid:
        """Return the error for a combination of values that the chart's own validation refuses."""
        return RefusedValues(self.chart, phrase("chart-values-refused", combination=combination))

    def filled(self, template: Scalar) -> Scalar:
        """Fill in the plain references of a value that the chart treats as a template. Other actions are unknown."""

        def output(action: re.Match[str]) -> str:
            reference = action[1].strip("- $")
            if re.fullmatch(r"\.Values(?:\.\w+)+", reference):
                return self.scalar(reference.removeprefix(".Values.")).value or "${value}"
            return {".Release.Name": self.release, ".Release.Namespace": self.namespace}.get(reference, "${value}")

        return substituted(template, r"\{\{([^{}]{0,1000})\}\}", output)

    def secret(self, name_path: str, key: str) -> Scalar:
        """Return one value of the Secret that a value names. It is unknown if the repository lacks it."""
        name = self.filled(self.scalar(name_path))
        return self.secrets.get(name.value, {}).get(key) or name.with_value("${secret}")

    def _parent(self, path: str) -> tuple[Table, str]:
        parents, _, key = path.rpartition(".")
        return self.table(parents) if parents else self.stated, key


def embedded_documents(text: Scalar) -> list[Table]:
    """Parse the YAML in a string. Raise `Invalid` at that string if it is malformed."""
    try:
        documents = parse(PackagingFile(text.source.file, Text(text.value), text.source.folder), unique_keys=False)
    except Invalid as error:
        raise Invalid(text, str(error)) from None
    return [_located(body, text) for body in documents]


def _located(body: Table, at: Scalar) -> Table:
    """Locate all keys and values of an embedded document at the string that holds it."""
    result = Table()
    for key, value in rewritten(body, lambda _, text: at.with_value(text.value)._replace(plain=text.plain)).items():
        result.put(at.with_value(key), _located(value, at) if isinstance(value, Table) else value)
    return result

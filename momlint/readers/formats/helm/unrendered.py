"""Names the brokers and clients of a chart that is not rendered.

A *sketch* approximates the output of a template. It omits each block whose condition is a false value, such as
``{{ if .Values.kafka.enabled }}``, and replaces each action with the values that it refers to. No check reads a sketch.
"""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from typing import Final

from momlint.readers.formats.distributions import Distribution
from momlint.readers.formats.filesystem import open_source
from momlint.readers.formats.helm.charts import TEMPLATE, Chart, Dependency
from momlint.readers.formats.helm.releases import HelmChartRelease, values_of
from momlint.readers.formats.helm.template_actions import ACTION
from momlint.readers.formats.helm.values import detect as has_values_reader
from momlint.readers.formats.kubernetes import WORKLOADS, document_ranges
from momlint.readers.formats.kubernetes.discovery.unread_workloads import (
    Cause,
    UnparsedDocument,
    document_at,
    holds_address,
    name_in,
    unread_documents,
)
from momlint.readers.formats.kubernetes.model.mappings import merged
from momlint.readers.formats.model import UnreadWorkload
from momlint.source.values import Invalid, Scalar, Table, Value, nested_value, walk

NOT_RENDERED: Final = Cause("its chart was not rendered", "pass `--render` to run `helm template`")
_ABSENT: Final = Cause("its chart is not in the repository", "run `helm dependency build` first")
_REFERENCE: Final = re.compile(r"\.Values\.([\w.]+)")
#: A condition that needs each of its values: ``if .Values.a``, or ``if and .Values.a .Values.b``.
_CONDITION: Final = re.compile(r"if\s+(?:and\s+)?(?:\$?\.Values\.[\w.]+\s*)+")
#: An action that prints the name of the release or the chart. A sketch uses the chart's name for both.
_OWN_NAME: Final = re.compile(r'\$?\.(?:Release|Chart)\.Name|(?:include|template) "[\w-]+\.(?:full)?name"')
_UNKNOWN: Final = "${value}"
_KNOWN_IMAGE: Final = re.compile(r"""image["']?: *["']?\w""")
#: A sketch takes at most this many characters from one value.
_MAX_VALUE: Final = 10_000


def absent_brokers(chart: Chart, release: HelmChartRelease, *, has_gap: bool) -> list[UnreadWorkload]:
    """Return the enabled dependencies that are brokers, and that Helm would have to download."""
    return [
        _ABSENT._replace(has_gap=has_gap).of(dependency.key, dependency.name, distribution)
        for dependency, distribution in _dependencies(chart, _values(chart, release))
        if dependency in chart.absent and not (dependency.has_reader or dependency.is_derived)
    ]


def unrendered_workloads(chart: Chart, release: HelmChartRelease, cause: Cause) -> list[UnreadWorkload]:
    """Return the brokers and clients that a release would start, apart from the `absent_brokers`."""
    products, values, name = chart.products, _values(chart, release), chart.name.value
    documents = [*_sketches(chart, values)]
    workloads = unread_documents(documents, cause, products, name)
    pods = [document for document in documents if document.kind in WORKLOADS]
    # Helpers and library charts hide what a template prints, so the chart's name and values decide.
    uses_library = not pods and any("include" in text for text in chart.texts.values()) and bool(chart.dependencies)
    hides_image = uses_library or not all(_KNOWN_IMAGE.search(pod.text) for pod in pods)
    if (pods or uses_library) and not any(workload.distribution for workload in workloads):
        images = map(products.distributions.of_image, _images(chart, values) if hides_image else ())
        own = None if name in chart.dependencies else products.distributions.of_chart(name)
        if distribution := own or next(filter(None, images), None) or _configured(chart, documents):
            workloads = [workload for workload in workloads if not own or workload.name != name]
            workloads.append(cause.of(name, chart.name, distribution))
    if (pods or uses_library) and not workloads and holds_address(_printed(values), products):
        workloads.append(cause.of(name, chart.name, None))
    are_read = _are_defaults_read(chart)
    for dependency, distribution in _dependencies(chart, values):
        is_unread = not are_read if dependency.has_reader else dependency not in chart.absent
        if is_unread and not dependency.is_derived:
            workloads.append(cause.of(dependency.key, dependency.name, distribution))
    return workloads


def _are_defaults_read(chart: Chart) -> bool:
    """Return whether a product reads the chart's ``values.yaml``. It knows only the releases that set some values."""
    defaults = chart.texts.get("values.yaml", "").encode(errors="replace")
    return chart.has_read_values and has_values_reader(chart.files.get("values.yaml", ""), defaults, chart.products)


def _configured(chart: Chart, documents: Sequence[UnparsedDocument]) -> Distribution | None:
    """Return the broker whose configuration file, variables or data the documents have, whatever its image is."""
    text = "\n".join(document.text for document in documents)
    for distribution in chart.products.distributions:
        signs = (f" {distribution.reader}.conf: ", *distribution.variables)
        if distribution.ports and any(sign in text for sign in signs):
            return distribution
        if distribution.data_folder and any(_keeps_data(distribution, document.text) for document in documents):
            return distribution
    return None


def _keeps_data(distribution: Distribution, text: str) -> bool:
    """Return whether a workload has a port of a broker, and mounts its data folder."""
    ports = re.findall(r"""containerPort["']?: *(\d+)""", text)
    return distribution.is_shown_by(ports, re.findall(r"""mountPath["']?: *["']?([\w./-]+)""", text))


def _dependencies(chart: Chart, values: Table) -> Iterator[tuple[Dependency, Distribution]]:
    """Yield the enabled dependencies that are brokers."""
    for dependency in chart.required:
        distribution = chart.products.distributions.of_chart(dependency.name.value)
        if distribution and _scope(chart, values, f"{dependency.place}/") is not None:
            yield dependency, distribution


def _values(chart: Chart, release: HelmChartRelease) -> Table:
    """Return the values of a release. Malformed ones count as absent, because rendering reports them."""
    try:
        return values_of(release, chart.defaults)
    except Invalid:
        return Table()


def _scope(chart: Chart, values: Table, path: str) -> Table | None:
    """Return the values of the chart or subchart that has a file, or None if a condition switches it off."""
    for match in re.finditer(r"(?<![^/])charts/([^/]+)(?=/)", path):
        place = path[: match.end()]
        declared = [dependency for dependency in chart.required if dependency.place == place]
        enabled = [dependency for dependency in declared if not _is_false(values, dependency.condition)]
        if declared and not enabled:
            return None
        own = values.get(enabled[0].key if enabled else match[1])
        values = merged(chart.defaults_in(place), own if isinstance(own, Table) else Table())
    return values


def _sketches(chart: Chart, values: Table) -> Iterator[UnparsedDocument]:
    """Yield the documents of all templates, except those of a dependency that is named as a whole."""
    of_chart = chart.products.distributions.of_chart
    named = tuple(f"{dependency.place}/" for dependency in chart.required if of_chart(dependency.name.value))
    for path in chart.texts:
        scope = _scope(chart, values, path) if re.search(TEMPLATE, path) and not path.startswith(named) else None
        if scope is None:
            continue
        source = open_source(chart.files[path], chart.access)
        code = _without_disabled(source.text.text, scope)
        subchart = path.rpartition("/templates/")[0].rpartition("/")[2]
        for start, end in document_ranges(code):
            document = document_at(source, start, code[start:end])
            text = _filled(document.text, scope, subchart or chart.name.value)
            yield document._replace(text=text, name=name_in(text) or (subchart if document.kind in WORKLOADS else ""))


def _without_disabled(code: str, values: Table) -> str:
    """Replace the blocks whose condition is false with spaces, so that all offsets stay."""
    parts: list[str] = []
    copied = 0
    # The start of each open block that is disabled, and None for the others.
    blocks: list[int | None] = []
    for action in ACTION.finditer(code):
        word = re.split(r"\W", action[1], maxsplit=1)[0]
        if word in ("if", "with", "range", "define", "block"):
            paths = _REFERENCE.findall(action[1]) if _CONDITION.fullmatch(action[1]) else []
            is_disabled = not any(blocks) and any(_is_false(values, path) for path in paths)
            blocks.append(action.end() if is_disabled else None)
        elif word in ("else", "end") and blocks:
            if start := blocks.pop():
                parts += code[copied:start], re.sub(r"[^\r\n]", " ", code[start : action.start()])
                copied = action.start()
            if word == "else":
                blocks.append(None)
    return "".join([*parts, code[copied:]])


def _filled(code: str, values: Table, name: str) -> str:
    def output(action: re.Match[str]) -> str:
        if re.match(r"(?:if|else|end)\b|/\*", action[1]):
            return ""
        printed = (_printed(nested_value(values, *path.split("."))) for path in _REFERENCE.findall(action[1]))
        default = name if _OWN_NAME.match(action[1]) else _UNKNOWN
        return next(filter(None, printed), default)[:_MAX_VALUE]

    return ACTION.sub(output, code)


def _printed(value: Value | None) -> str:
    if value is None or isinstance(value, Scalar):
        return value.value if value else ""
    return _UNKNOWN + "".join(f"\n{'.'.join(path)}: {scalar.value}" for path, scalar in walk(value))


def _images(chart: Chart, values: Table) -> Iterator[str]:
    """Yield the images in the chart's own values, except those below ``enabled: false``."""
    subcharts = {dependency.key for dependency in chart.required}
    for path, value in walk(values):
        if re.search(r"(?i)image(?:\.?repository|\.?name)?$", ".".join(path)) and path[0] not in subcharts:
            switches = (".".join((*path[:depth], "enabled")) for depth in range(len(path)))
            if not any(_is_false(values, switch) for switch in switches):
                yield value.value


def _is_false(values: Table, path: str) -> bool:
    value = nested_value(values, *path.split("."))
    return isinstance(value, Scalar) and value.value.lower() == "false"

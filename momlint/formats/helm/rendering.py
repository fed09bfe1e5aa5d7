"""Runs ``helm template`` for one release."""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace

from momlint.base.hosts import DEFAULT_NAMESPACE
from momlint.base.phrasing import phrase
from momlint.findings import Problem
from momlint.formats.filesystem import open_source
from momlint.formats.helm.charts import TEMPLATE, Chart
from momlint.formats.helm.dependencies import dependency_release, derived_dependencies, identity_of, stand_ins
from momlint.formats.helm.generated_passwords import without_generated_passwords
from momlint.formats.helm.links import has_links, starts_broker, values_text
from momlint.formats.helm.release_values import value_layers
from momlint.formats.helm.releases import PASS_VALUES, HelmChartRelease
from momlint.formats.kubernetes.building.installations import InstalledObjects
from momlint.formats.kubernetes.discovery.repository import text_of
from momlint.formats.kubernetes.model.mappings import merged
from momlint.formats.kubernetes.model.objects import KubernetesObject
from momlint.formats.kubernetes.rendering.output import add_rendered
from momlint.formats.kubernetes.rendering.programs import RenderError, run
from momlint.source.decoding import decode
from momlint.source.generated import TextBuilder
from momlint.source.values import YAML_BOOLEANS, Invalid, Scalar, Table, rewritten


def render(chart: Chart, release: HelmChartRelease, number: int, variables: Mapping[str, str]) -> InstalledObjects:
    """Return the objects of a release, or else the reason why it has none. `number` counts the chart's releases."""
    result = InstalledObjects(
        release.file, release.words, release.environment, texts=release.texts, problems=[*release.gaps]
    )
    name, namespace = identity_of(chart, release, variables)
    if release.gaps and not (release.values or release.settings):
        result.resources += derived_dependencies(chart, chart.required, release, name)
        return result  # Rendering would show the defaults, which are not what is deployed.
    wrapped: list[KubernetesObject] = []
    missing: list[Problem] = []
    try:
        if chart.error:
            raise chart.error
        wrapped, missing = _absent(chart, release, name)
        contents = chart.contents()
        output = _template(chart, release, contents, name, namespace or DEFAULT_NAMESPACE)
    except Invalid as error:
        result.problems.append(replace(error.problem, message=phrase("chart-failed", why=error)))
    except RenderError as error:
        result.problems.append(_place_of(str(error), chart).problem(phrase("chart-failed", why=error), error.help))
    else:
        used = {chart.files[path]: decode(contents[path])[0] for path in _used(contents, release)}
        result.texts = {file: text for file, text in result.texts.items() if file not in used} | used
        templates = {path: file for path, file in chart.files.items() if re.search(TEMPLATE, path)}
        add_rendered(
            installation=result,
            file=chart.file,
            number=number,
            output=output,
            templates=templates,
            variables=variables,
            products=chart.products,
        )
        result.problems += _unknown_switches(chart, release, output)
        if result.problems:
            result.resources = [replace(resource, has_unread_change=True) for resource in result.resources]
    wrapped += derived_dependencies(chart, chart.absent if result.manifests else chart.required, release, name)
    result.resources = [resource.placed(namespace) for resource in (*result.resources, *wrapped)]
    result.problems[:0] = missing
    return result


def _template(
    chart: Chart, release: HelmChartRelease, contents: Mapping[str, bytes], name: str, namespace: str
) -> bytes:
    layers = (layer for layer in release.values if isinstance(layer, Scalar | Table))
    files = {f"values-{number}.yaml": _encoded(layer, release.chart) for number, layer in enumerate(layers, 1)}
    command = [
        *("helm", "template", "--skip-tests"),
        "--skip-schema-validation",  # A schema can refer to URLs and to any file.
        f"--namespace={namespace}",
        *(f"--values={file}" for file in files),
        *(f"--{option}={assignment.value}" for option, assignment in release.settings),
        *("--", name, "./chart"),
    ]
    files |= {f"chart/{path}": text.encode() for path, text in stand_ins(chart)}
    words = [re.sub("[\0\ud800-\udfff]", "\ufffd", word) for word in command]
    files |= {f"chart/{path}": data for path, data in contents.items()}
    return without_generated_passwords(run(words, files), [*files.values(), *map(str.encode, words)])


def _encoded(layer: Scalar | Table, at: Scalar) -> bytes:
    if isinstance(layer, Scalar):
        return layer.value.encode(errors="replace")

    def typed(_key: str, value: Scalar) -> Scalar:
        truth = YAML_BOOLEANS.get(value.value.lower()) if value.plain else None
        return value if truth is None else value._replace(value=str(truth).lower())

    builder = TextBuilder(at)
    builder.add_json(rewritten(layer, typed))
    return builder.build("")[0].data


def _absent(chart: Chart, release: HelmChartRelease, name: str) -> tuple[list[KubernetesObject], list[Problem]]:
    """Return the absent dependencies whose values a product reads, and a gap for any other that may be a broker."""
    objects, gaps = [], []
    values = merged(chart.defaults, *value_layers(release)) if chart.absent else Table()
    keys = [key for _, assignment in release.settings for key in re.findall(r"(?:^|,)([\w.-]+)", assignment.value)]
    for dependency in chart.absent:
        if dependency.is_derived:
            continue
        is_top = dependency.place.count("/") == 1
        if is_top and text_of(values, dependency.condition) == "false" and dependency.condition not in keys:
            continue
        subchart_values = values.get(dependency.key) if is_top else None
        settings = [setting for setting in release.settings if f"{dependency.key}." in setting.assignment.value]
        text = values_text(
            HelmChartRelease(
                release.chart, values=[subchart_values] if isinstance(subchart_values, Table) else [], settings=settings
            )
        )
        if dependency.has_reader and is_top and not settings:
            objects.append(dependency_release(chart, dependency, values, name))
        elif dependency.is_broker or (starts_broker(text, chart.products) and has_links([text], chart.products)):
            message = phrase("chart-dependency-missing", name=dependency.name.value)
            gaps.append(dependency.name.problem(message, "run `helm dependency build` first"))
    return objects, gaps


def _unknown_switches(chart: Chart, release: HelmChartRelease, output: bytes) -> Iterator[Problem]:
    """Report the unknown values that decide what a template prints. The products report those that it prints."""
    for key, value in release.strings():
        if not value.unset:
            continue
        code = "\n".join([chart.name.source.text.text, *chart.texts.values()])
        for path, variable in _variables(key, value.value):
            *parents, name = map(re.escape, path.split("."))
            # Inside `with` or `range`, a template refers to a value by its last key.
            start = rf"{parents[-1]}|Values|\$\w+|(?<= )" if parents else ""
            reference = rf"(?:{start})\.{name}\b"
            tests = re.findall(rf"(?:\b(?:if|with|range)\b|condition:)[^}}\n]*?{reference}[^}}\n]*", code)
            is_compared = any(re.search(r"\b(?:eq|ne|not|has\w*|contains)\b", test) for test in tests)
            is_structure = re.search(rf"(?:toYaml|toJson) \S*?{reference}|{reference}(?:\.|.*ternary)", code)
            # A comparison is always reported. Other uses are reported only if the output lacks the placeholder.
            if is_compared or ((tests or is_structure) and f"${{{variable}}}".encode() not in output):
                message = phrase("depends-on-variable", what=phrase("release-output"), name=variable)
                yield value.problem(message, PASS_VALUES)


def _variables(key: str, text: str) -> list[tuple[str, str]]:
    """Return the key and variable of each unknown value in a YAML text, an assignment or the value of `key`."""
    if not key:
        return re.findall(r"""(?m)^[ -]*([\w-]+): *["']?\$\{(\w+)\}""", text)
    assigned = re.findall(r"(?:^|,)([\w.-]+)=[^,]*?\$\{(\w+)", text) if text.startswith(f"{key}=") else []
    return assigned or [(key, name) for name in re.findall(r"\$\{(\w+)", text)[:1]]


def _used(contents: Mapping[str, bytes], release: HelmChartRelease) -> Sequence[str]:
    """Return the chart's own files, and the other files that its templates or values name or whose folder they name."""
    chart_paths = {path for path in contents if re.search(rf"{TEMPLATE}|^charts/|^values\.yaml$|^Chart\.yaml$", path)}
    code = b"".join([*(contents[path] for path in sorted(chart_paths)), values_text(release).encode(errors="replace")])
    named = {path for path in contents if os.fsencode("".join(path.partition("/")[:2])) in code}
    return sorted(
        (path for path in chart_paths | named if not path.endswith(".md")), key=lambda path: (path.count("/"), path)
    )


def _place_of(message: str, chart: Chart) -> Scalar:
    """Return the template line that an error message of Helm names, or else the chart's name."""
    match = re.search(r"/((?:charts/[\w.-]+/)*templates/[\w./-]+)(?::(\d{1,9}))?", message)
    if match is None or match[1] not in chart.files:
        return chart.name
    source = open_source(chart.files[match[1]], chart.access)
    start = source.text.starts[min(int(match[2] or 1), len(source.text.starts)) - 1]
    return Scalar("", source, start, start)

"""Builds a project for each chart that concerns brokers, with ``helm template`` if that is allowed."""

from __future__ import annotations

import os
import re
from collections.abc import Mapping, Sequence
from dataclasses import replace
from pathlib import Path

from momlint.base.access import Access
from momlint.base.phrasing import phrase
from momlint.formats.filesystem import exists, open_source
from momlint.formats.helm import CHART
from momlint.formats.helm.charts import Chart
from momlint.formats.known_products import Products
from momlint.formats.kubernetes.objects import DEFAULT_NAMESPACE
from momlint.formats.kubernetes.rendering.output import add_rendered
from momlint.formats.kubernetes.rendering.programs import RenderError, run
from momlint.formats.model import Project
from momlint.source.decoding import decode
from momlint.source.values import Invalid, Scalar, join

_TEMPLATE = r"(?:^|/)templates/"
_MAX_RELEASE_NAME = 53


def read(
    files: Sequence[str],
    access: Access,
    variables: Mapping[str, str],
    products: Products,
    *,
    render: bool = False,
    values: Sequence[str] = (),
) -> list[Project]:
    """Return a project for each chart that is not a dependency of another one."""
    projects = []
    dependencies: set[str] = set()
    for chart in sorted((Chart(file, access, products) for file in files), key=lambda one: (-len(one.files), one.file)):
        if chart.file in dependencies or chart.is_library:
            continue
        dependencies.update(file for path, file in chart.files.items() if path.startswith("charts/"))
        own = [_spelt_like(chart.file, file) for file in values if _applies(file, chart)]
        project = _project(chart)
        if render and (own or chart.may_define_broker()):
            is_rendered = _render(project, chart, own, variables)
            if is_rendered or chart.defines_broker() or (chart.names_product() and not chart.absent):
                projects.append(project)
        elif chart.defines_broker():
            help_ = "pass `--render` to run `helm template`, and `--values FILE` to select values"
            project.problems.append(chart.name.problem(phrase("chart-not-rendered"), help_))
            projects.append(project)
        elif chart.has_values_reader:
            project.covers.update(file for path, file in chart.files.items() if path.startswith("files/"))
            projects.append(project)
    return projects


def _applies(values: str, chart: Chart) -> bool:
    """Return whether a values file is for this chart. A file outside every chart is for all charts."""
    owner = next((one for one in Path(values).resolve().parents if (one / CHART).is_file()), None)
    return owner is None or owner == Path(chart.file).resolve().parent


def _spelt_like(chart: str, file: str) -> str:
    return join("", os.path.abspath(file) if os.path.isabs(chart) else os.path.relpath(file))


def _project(chart: Chart) -> Project:
    """Return a project without brokers that accounts for the chart's templates."""
    files = [file for path, file in chart.files.items() if re.search(_TEMPLATE, path) or path.endswith(CHART)]
    texts = {file: open_source(file, chart.access).text for file in files if exists(chart.access, file)}
    return Project(chart.file, texts=texts, covers=set(files))


def _render(project: Project, chart: Chart, values: Sequence[str], variables: Mapping[str, str]) -> bool:
    """Add the rendered objects or the reason for a failure to the project. Return whether Helm succeeded."""
    for name in chart.absent:
        message = phrase("chart-dependency-missing", name=name.value)
        project.problems.append(name.problem(message, "run `helm dependency build` first"))
    if chart.absent:
        return False
    # The user names these files on the command line, so they may be outside the root.
    anywhere = Access(None, chart.access.most).instead(chart.access.contents)
    given = {file: anywhere.read(file) for file in values}
    try:
        if chart.error:
            raise chart.error
        contents = chart.contents()
        output = _template(chart, contents, [given[file] for file in values], variables)
    except Invalid as error:
        project.problems.append(replace(error.problem, message=phrase("chart-failed", why=error)))
        return False
    except RenderError as error:
        at = _place_of(str(error), chart)
        project.problems.append(at.problem(phrase("chart-failed", why=error), error.help))
        return False
    sources = dict(reversed(given.items())) | {chart.files[path]: contents[path] for path in _used(contents, given)}
    project.texts = {chart.file: chart.name.source.text} | {file: decode(data)[0] for file, data in sources.items()}
    project.covers.update(project.texts)
    templates = {path: file for path, file in chart.files.items() if re.search(_TEMPLATE, path)}
    add_rendered(
        project, output, templates, chart.access, variables, chart.products, variables.get("HELM_NAMESPACE", "")
    )
    return True


def _template(
    chart: Chart, contents: Mapping[str, bytes], values: Sequence[bytes], variables: Mapping[str, str]
) -> bytes:
    name = re.sub(r"[^a-z0-9]+", "-", chart.name.value.lower())[:_MAX_RELEASE_NAME].strip("-") or "release"
    files = {f"values-{number}.yaml": data for number, data in enumerate(values, 1)}
    command = [
        *("helm", "template", "--skip-tests"),
        "--skip-schema-validation",  # A schema can refer to URLs and to any file.
        f"--namespace={variables.get('HELM_NAMESPACE', DEFAULT_NAMESPACE)}",
        *(f"--values={file}" for file in files),
        *("--", variables.get("HELM_RELEASE", name), "./chart"),
    ]
    return run(command, files | {f"chart/{path}": data for path, data in contents.items()})


def _used(contents: Mapping[str, bytes], values: Mapping[str, bytes]) -> list[str]:
    """Return the chart's own files, and the other files that its templates or values name or whose folder they name."""
    own = {path for path in contents if re.search(rf"{_TEMPLATE}|^charts/|^values\.yaml$|^Chart\.yaml$", path)}
    code = b"".join([*(contents[path] for path in sorted(own)), *values.values()])
    named = {path for path in contents if os.fsencode("".join(path.partition("/")[:2])) in code}
    return sorted((path for path in own | named if not path.endswith(".md")), key=lambda path: (path.count("/"), path))


def _place_of(message: str, chart: Chart) -> Scalar:
    """Return the template line that an error message of Helm names, or else the chart's name."""
    match = re.search(r"/((?:charts/[\w.-]+/)*templates/[\w./-]+)(?::(\d{1,9}))?", message)
    if match is None or match[1] not in chart.files:
        return chart.name
    source = open_source(chart.files[match[1]], chart.access)
    start = source.text.starts[min(int(match[2] or 1), len(source.text.starts)) - 1]
    return Scalar("", source, start, start)

"""Finds the brokers and clients that an invalid Compose file may change, such as ``compose.prod.yaml``.

An override seldom repeats an image, so only the names of its services show which workloads it concerns.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterator, Mapping
from typing import Final

from momlint.findings import Position, Span
from momlint.model.units import Package
from momlint.readers.formats.model import Project, UnreadWorkload
from momlint.readers.inputs.clients.reading import applications_of
from momlint.readers.inputs.reading.launchers import with_syntax_error
from momlint.readers.products.identification import broker_distribution
from momlint.source.workspace import Workspace

_KEY: Final = re.compile(r"""([ \t]+)["']?([\w.-]+)["']?[ \t]*:""")


def overridden_workloads(
    invalid: Project, projects: Mapping[Package, Project], workspace: Workspace
) -> Iterator[UnreadWorkload]:
    """Yield the workloads of the Compose projects in its own or its parent folder that an `invalid` file names."""
    spans = dict(_service_keys(invalid))
    folder = os.path.dirname(invalid.file)
    for package, project in projects.items():
        if package.format != "compose" or os.path.dirname(project.file) not in (folder, os.path.dirname(folder)):
            continue
        for service in project.services:
            name = service.replica_of or service.name
            if name not in spans:
                continue
            distribution = broker_distribution(service)
            if distribution or applications_of(package._replace(services=(service.name,)), project, workspace):
                workload = UnreadWorkload(name, invalid.file, spans.pop(name), distribution, reason="")
                yield with_syntax_error(workload, [invalid])


def _service_keys(project: Project) -> Iterator[tuple[str, Span]]:
    """Yield the keys below ``services`` that have the indentation of the first one."""
    text = project.texts.get(project.file)
    if text is None:
        return
    is_inside, indentation = False, ""
    for number, line in enumerate(text.lines, 1):
        if line[:1].isalpha():
            is_inside = line.startswith("services")
        elif is_inside and (key := _KEY.match(line)):
            indentation = indentation or key[1]
            if key[1] == indentation:
                yield key[2], Span(Position(number, key.start(2) + 1), Position(number, key.end(2) + 1))

"""Finds the configuration files that a broker's container holds, but that no broker loads."""

from __future__ import annotations

import contextlib
from collections.abc import Iterator
from typing import NamedTuple

from momlint.base.phrasing import phrase, reason_of
from momlint.findings import Problem
from momlint.model.network.broker import Broker
from momlint.readers.formats.model import Project, Service
from momlint.readers.products.context import ReaderContext
from momlint.readers.products.reading import read_config
from momlint.readers.products.registry import PRODUCTS, kind_of, may_be_native
from momlint.source.files import File


class Mounted(NamedTuple):
    """A configuration file at `path` in the container of `broker`, which `service` of `project` runs."""

    file: File
    path: str
    broker: Broker
    service: Service
    project: Project

    @property
    def is_understood(self) -> bool:
        """Return whether momlint knows every file that the container loads, and the file is of the same product."""
        # The note about links that no reader covers may be about this very file.
        has_gaps = any(reason_of(problem.message) != "links-not-read" for problem in self.project.link_problems)
        is_known = self.broker.is_fully_read and not has_gaps and not self.service.unmanaged
        return is_known and kind_of(self.file.name, self.file.data) == self.broker.kind


def mounted_configs(broker: Broker, service: Service, project: Project) -> Iterator[Mounted]:
    """Yield the files in a broker's container that may be configuration files, whether or not it loads them."""
    for path in filter(may_be_native, service.container.paths):
        # An unreadable file cannot be a broker, and the reader reports it if the broker needs it.
        with contextlib.suppress(OSError, ValueError):
            yield Mounted(service.files.read("", path), path, broker, service, project)


def unloaded_links(mounted: Mounted) -> Problem | None:
    """Return a warning if a file that no broker loads is a fragment with links. A complete file may be a spare."""
    broker, project, name = mounted.broker, mounted.project, mounted.file.name
    if not (advice := PRODUCTS[broker.kind].include_advice):
        return None
    fragment = read_config(broker.kind, mounted.file, ReaderContext(name, mounted.service.files, project.variables))
    # The first link in the file itself, not in one of its includes.
    route = next((route for route in fragment.routes if route.at.text == 0), None)
    if route is None or fragment.ports_known:
        return None
    at = route.extent or route.at
    _, text = fragment.texts[0]
    first_line = at._replace(end_line=at.line, end_column=len(text.lines[at.line].rstrip()))
    file, span = name, first_line.span
    while file in project.origins:
        file, span = project.origins[file].locate(span)
    message = phrase("fragment-not-loaded", path=mounted.path, service=mounted.service.name)
    help_ = f"{advice}; otherwise remove it"
    return Problem("MOM805", span, message, help_, file=file, label="never loaded")

"""Tracks what the init containers of one service leave in its volumes, and what momlint cannot see of that."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Mapping

from momlint.readers.formats.filesystem import below
from momlint.readers.formats.known_products import Products
from momlint.readers.formats.model import Service
from momlint.readers.formats.scripts.overlay import moved
from momlint.readers.formats.scripts.runs import ScriptRun
from momlint.readers.formats.scripts.shell.programs import changed_paths
from momlint.readers.formats.scripts.shell.strings import MARKER, Str


class SharedVolumes:
    """The volumes of a service and its init containers. A *volume path* has the form ``/VOLUME/PATH``."""

    def __init__(self, service: Service) -> None:
        self._service = service
        self._files: dict[str, Str | None] = {}
        #: The volume paths of the files and folders that may have changed in an unknown way.
        self._unread: set[str] = set()

    def add(self, init: Service, run: ScriptRun, written: Mapping[str, Str | None]) -> None:
        """Record the effects of one init container."""
        unread = [*_unread_paths(init, run, written)]
        for path, volume in init.volumes.items():
            self._files |= moved(written, path, f"/{volume}")
            self._unread.update(_seen_at(unread, path, f"/{volume}"))

    def files_of(self, member: Service) -> dict[str, Str | None]:
        """Return the written files by their path in one container."""
        parts = (moved(self._files, f"/{volume}", path) for path, volume in member.volumes.items())
        return {path: content for part in parts for path, content in part.items()}

    def listed_folders(self, init: Service) -> list[str]:
        """Return the mount paths at which an init container finds only the written files."""
        return [
            path
            for path, volume in init.volumes.items()
            if volume.partition("/")[0] in self._service.empty_volumes
            and not any(_seen_at(self._unread, f"/{volume}", path))
        ]

    def show_all_settings(self, products: Products) -> bool:
        """Return whether the unknown changes lie only in folders from which the service's image reads no setting."""
        service = self._service
        unread = [seen for path, name in service.volumes.items() for seen in _seen_at(self._unread, f"/{name}", path)]
        for image, folders in products.images.inert_folders.items():
            if re.search(image, service.container.repository):
                return all(re.match(f"(?:{folders})(?:/|$)", path) for path in unread)
        return False


def _seen_at(paths: Iterable[str], source: str, target: str) -> Iterator[str]:
    """Yield the part of each file or folder that appears where `source` is mounted at `target`."""
    for path in paths:
        if below(source, path) is not None:
            yield target
        elif rest := below(path, source):
            yield f"{target}/{rest}"


def _unread_paths(init: Service, run: ScriptRun, written: Mapping[str, Str | None]) -> Iterator[str]:
    """Yield the paths that an init container may change in an unknown way."""
    has_unknown_target = any(MARKER.search(path) or "*" in path for path in written)
    # Without a `command`, the image's own entrypoint runs.
    if run.problem or run.status is False or has_unknown_target or not init.container.entrypoint:
        yield "/"
    yield from run.shell.conditional_files
    yield from (path for path, content in written.items() if content and content.doubt)
    for call in run.shell.calls:
        yield from changed_paths(call)

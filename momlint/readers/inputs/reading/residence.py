"""Limits the memory that the projects of a run use.

A parsed Terraform root module needs hundreds of times the size of its files. The first projects stay in memory as
objects, so that a small repository is read once and never packed. Each later one is compressed (see `packed`) as soon
as it has been read. A *join* merges projects that use each other's resources (see `stacks`), and needs them as objects.
"""

from __future__ import annotations

import gc
from collections.abc import Callable, Iterable
from functools import lru_cache

from momlint.base.read_cache import once_per_run
from momlint.readers.formats.model import Project
from momlint.readers.inputs.reading.packed import unpack

#: The total weight of the projects that stay after their first reading. One unit stands for about 100 bytes of memory.
MAX_FIRST_WEIGHT = 150_000
#: The total weight if joins need further projects. Each one that does not fit may have to be read once more.
MAX_WEIGHT = 2_000_000
#: The weight of a project without the characters of its files.
_PROJECT_WEIGHT = 3_000


class Residents:
    """The projects of a run that are in memory as objects, and are not packed."""

    def __init__(self) -> None:
        self._weight = 0
        self._releases: list[Callable[[], None]] = []
        #: A check asks for a project and then for its broker, which are packed together.
        self.unpacked = lru_cache(maxsize=1)(unpack)

    def admit(self, projects: Iterable[Project], release: Callable[[], None], *, is_needed: bool) -> bool:
        """Return whether the projects may stay until `release` is called. Those that a join needs always may."""
        weight = sum(map(_weight_of, projects))
        if not is_needed and self._weight + weight > MAX_FIRST_WEIGHT:
            return False
        if self._releases and self._weight + weight > MAX_WEIGHT:
            self._release_all()
        self._weight += weight
        self._releases.append(release)
        return True

    def _release_all(self) -> None:
        while self._releases:
            self._releases.pop()()
        self._weight = 0
        gc.collect()  # The objects are old and form cycles.


@once_per_run
def residents() -> Residents:
    """Return the record of the current run."""
    return Residents()


def _weight_of(project: Project) -> int:
    return _PROJECT_WEIGHT + sum(len(text.text) for text in project.texts.values())

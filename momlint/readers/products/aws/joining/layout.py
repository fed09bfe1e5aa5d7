"""Estimates from their paths whether two root modules or templates are deployed together.

A *collection* is a folder of many unrelated deployments, such as a repository of samples. The *home* of a project is
the item of a collection that contains it, or else the top folder of the run.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterable, Sequence
from functools import cache
from typing import Literal, TypeAlias

from momlint.readers.formats.model import Project
from momlint.readers.products.aws.joining.names import words_in

#: A folder with this many deployments in different subfolders may be a collection of unrelated samples.
COLLECTION_SIZE = 20
Distance: TypeAlias = Literal["together", "apart", "collection"]

_SPELLINGS = {
    "production": "prod prd production",
    "preproduction": "preprod preproduction",
    "staging": "stage staging stg",
    "development": "dev develop development",
    "test": "test testing",
    "integration": "integration",
    "qa": "qa",
    "uat": "uat",
    "sandbox": "sandbox sbx",
}
_ENVIRONMENTS = {word: name for name, words in _SPELLINGS.items() for word in words.split()}
_PREPRODUCTION = re.compile(r"(?i)\b(?:pre|non)[-_]?prod")


def environments_in(text: str) -> frozenset[str]:
    """Return the environments that a path or a name mentions."""
    words = words_in(_PREPRODUCTION.sub("preprod", re.sub(r"\$\{[^{}]*\}", " ", text)))
    return frozenset(_ENVIRONMENTS[word] for word in words if word in _ENVIRONMENTS)


def are_different(first: frozenset[str], second: frozenset[str]) -> bool:
    """Return whether two deployments are known to be in different environments."""
    return bool(first) and bool(second) and first.isdisjoint(second)


class RepositoryLayout:
    """The folders and environments of a run's projects, which are identified by their index."""

    def __init__(self, projects: Sequence[Project]) -> None:
        self.projects = projects
        self._folders = [_folder_of(project) for project in projects]
        self._top = _common(self._folders)
        self._subfolders: dict[tuple[str, ...], set[str]] = defaultdict(set)
        for folder in self._folders:
            for depth in range(len(self._top), len(folder)):
                self._subfolders[folder[:depth]].add(folder[depth])
        self.environments = cache(self._environments)
        self.home = cache(self._home)

    def distance(self, first: int, second: int) -> Distance:
        """Return whether two projects share a `home`, and if not, whether they are in a collection."""
        if self.home(first) == self.home(second):
            return "together"
        common = _common([self._folders[first], self._folders[second]])
        return "collection" if self._is_collection(common) else "apart"

    def _environments(self, index: int) -> frozenset[str]:
        """Return the environments in a project's path or variant. Folders that all projects share are ignored."""
        project = self.projects[index]
        name = os.path.basename(project.file)
        return environments_in("/".join((*self._folders[index][len(self._top) :], name, project.variant)))

    def _home(self, index: int) -> tuple[str, ...]:
        """Return the nearest folder around a project that is an item of a collection, or else the top folder."""
        folder = self._folders[index]
        while len(folder) > len(self._top) and not self._is_collection(folder[:-1]):
            folder = folder[:-1]
        return folder

    def _is_collection(self, folder: tuple[str, ...]) -> bool:
        return len(self._subfolders.get(folder, ())) >= COLLECTION_SIZE


def _folder_of(project: Project) -> tuple[str, ...]:
    """Return the folder from which a project is deployed, which is that of its Terragrunt unit if it has one."""
    folder = os.path.dirname(project.file)
    if project.variant.endswith("terragrunt.hcl"):
        folder = os.path.join(folder, os.path.dirname(project.variant))
    return tuple(os.path.abspath(folder).split(os.sep))


def _common(folders: Iterable[tuple[str, ...]]) -> tuple[str, ...]:
    return tuple(os.path.commonprefix([*folders]))  # noqa: RUF071 - the paths are split

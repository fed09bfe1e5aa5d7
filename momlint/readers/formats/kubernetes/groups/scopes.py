"""Finds the path by which a user can limit ``--var`` to one project of plain manifests.

Advice needs that path only if other projects may use the same variable. momlint assumes so if other files define
objects of the same kind as the project's broker.
"""

from __future__ import annotations

import os
from bisect import bisect_left

from momlint.readers.formats.kubernetes.discovery.repository import ManifestRepository
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest
from momlint.readers.formats.model import Project
from momlint.source.values import folder_of


def plain_scope(project: Project, main: Manifest, repository: ManifestRepository) -> str:
    """Return the scope of plain manifests, or an empty string if no other file has their main kind of object."""
    project_files = {os.path.abspath(file) for file in project.texts}
    resource = next((resource for resource in main.resources if resource in main.relevant), None)
    namesakes = repository.defining(resource.kind) if resource else []
    if all(file in project_files for file in namesakes):
        return ""
    folder = folder_of(project.file)
    prefix = os.path.join(os.path.abspath(folder), "")
    for position in range(bisect_left(namesakes, prefix), len(namesakes)):
        if not namesakes[position].startswith(prefix):
            break
        if namesakes[position] not in project_files:
            return project.file
    return folder

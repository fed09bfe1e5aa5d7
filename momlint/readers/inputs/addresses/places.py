"""Describes where a project is in the repository, and matches a client to the brokers of its environment.

The words in a path name the environment. For example, a client in ``apps/prod`` uses the broker in ``brokers/prod``,
not the one in ``brokers/dev``.
"""

from __future__ import annotations

import os
from collections.abc import Sequence
from typing import NamedTuple

from momlint.base.environments import environments_in
from momlint.base.read_cache import once_per_run
from momlint.base.spelling import WORD
from momlint.readers.products.naming import stem_of
from momlint.source.workspace import enclosing_folders


class ProjectLocation(NamedTuple):
    """One variant of a project. `folders` enclose its main file, nearest first. `words` are in its path and variant."""

    file: str
    variant: str
    folders: tuple[str, ...]
    words: frozenset[str]
    environments: frozenset[str]

    def is_nested_with(self, other: ProjectLocation) -> bool:
        """Return whether the folder of one project contains the other project."""
        return self.folders[0] in other.folders or other.folders[0] in self.folders

    def shared_depth(self, file: str) -> int:
        """Count the folders that enclose both the project and a file."""
        return len({*self.folders}.intersection(enclosing_folders(file)))


@once_per_run
def place_of(file: str, variant: str, root: str) -> ProjectLocation:
    """Return the place of a project. Only the part of its path below `root` names an environment."""
    words = frozenset(WORD.findall(f"{os.path.splitext(os.path.relpath(file, root))[0]} {variant}".lower()))
    # The usual name of a Compose file does not name an environment.
    if "compose" in words:
        words -= {"docker"}
    return ProjectLocation(file, variant, enclosing_folders(file), words, environments_in(words))


def own_folder(file: str) -> str | None:
    """Return the absolute path of the folder that a broker is named after, or None if its file names it."""
    name = stem_of(file)
    return next((folder for folder in enclosing_folders(file) if os.path.basename(folder) == name), None)


def site_parent(file: str) -> str:
    """Return the absolute path of the folder that holds a standalone broker's file, or its `own_folder`."""
    return os.path.dirname(own_folder(file) or os.path.abspath(file))


def fitting(client: ProjectLocation, rivals: Sequence[ProjectLocation]) -> list[ProjectLocation]:
    """Choose among the projects that have the same address. The result is empty if the choice would be a guess."""
    if len(rivals) == 1:
        return [*rivals]
    common = frozenset.intersection(*(rival.words for rival in rivals))
    distinctive = {rival: rival.words - common for rival in rivals}
    environments = {rival: environments_in(words) for rival, words in distinctive.items()}
    # A rival matches if the client's path has its distinctive words, or names its environments.
    scores = {}
    for rival, words in distinctive.items():
        shares_environment = bool(environments[rival]) and environments[rival] <= client.environments
        if words and (words <= client.words or shares_environment):
            scores[rival] = len(words & client.words) + len(environments[rival])
    if scores:
        best = max(scores.values())
        chosen = [rival for rival, score in scores.items() if score == best]
        return chosen if len({rival.file for rival in chosen}) == 1 else []
    # No rival is meant for the client's environment, so only a generic one fits.
    if client.environments - environments_in(common):
        return [rival for rival, words in distinctive.items() if not words][:1]
    # A client without variants runs in each environment.
    are_variants = len({rival.file for rival in rivals}) == 1
    are_environments = len({*environments.values()} - {frozenset()}) == len(rivals)
    return [*rivals] if not client.variant and (are_variants or are_environments) else []

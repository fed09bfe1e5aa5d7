"""Groups plain manifests into the sets that are applied together.

The manifests of a folder belong together, and references join folders. Files or folders *clash* if they define the same
object. They are then alternatives, so each of them gets a set of its own. For example, ``base/``, ``dev/`` and
``prod/`` give two sets if ``dev/`` and ``prod/`` both define the broker that ``base/`` refers to.
"""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from momlint.base.labels import VARIANT_WORDS, reserve
from momlint.readers.formats.kubernetes import CONFIG_KINDS, ROUTES
from momlint.readers.formats.kubernetes.groups.joins import Definitions, Joins, Path, clash
from momlint.readers.formats.kubernetes.parsing.manifests import Manifest


class _Choice(NamedTuple):
    """Manifests without a clash. `words` are those of their paths below the current folder."""

    manifests: list[Manifest]
    definitions: Definitions
    words: frozenset[str]


def groups(manifests: Sequence[Manifest]) -> dict[str, dict[str, list[Manifest]]]:
    """Return the sets by main file and variant.

    A project is read again from its own files only. Each result is therefore computed from exactly those files.
    """
    projects: dict[str, dict[str, list[Manifest]]] = {}
    pending, seen = [frozenset(manifests)], set()
    for files in pending:
        for main, sets in _partition(sorted(files, key=lambda manifest: manifest.file)).items():
            used = frozenset(manifest for members in sets for manifest in members)
            if used == files:
                projects.setdefault(main, _variants(sets))
            elif used not in seen:
                seen.add(used)
                pending.append(used)
    return projects


def _partition(manifests: Sequence[Manifest]) -> dict[str, list[list[Manifest]]]:
    """Return the sets of manifests without a clash, by the file that names their project."""
    joins = Joins(manifests)
    sets = defaultdict(list)
    for component in _components(manifests, joins):
        for choice in _choices(component, 0, joins):
            if mains := [manifest for manifest in choice.manifests if manifest.relevant or manifest.is_broken]:
                main = min(mains, key=_main_file_rank)
                sets[main.file].append(sorted(choice.manifests, key=lambda manifest: manifest.file))
    return sets


def _main_file_rank(manifest: Manifest) -> tuple[bool, str]:
    """Rank a file that has only ConfigMaps and Secrets for brokers after the other files."""
    return all(resource.kind in CONFIG_KINDS for resource in manifest.relevant), manifest.file


def _components(manifests: Sequence[Manifest], joins: Joins) -> Iterator[list[Manifest]]:
    """Yield the manifests of each group of folders that references connect."""
    folders: dict[Path, list[Manifest]] = defaultdict(list)
    for manifest in manifests:
        if manifest.problems or any(
            resource in joins.members or resource.kind in ("Service", *ROUTES) for resource in manifest.resources
        ):
            folders[joins.paths[manifest.file][:-1]].append(manifest)
    neighbours = defaultdict(list)
    for first, second in joins.edges:
        neighbours[first].append(second)
        neighbours[second].append(first)
    while folders:
        component: list[Manifest] = []
        pending = [next(iter(folders))]
        for folder in pending:
            component += folders.pop(folder, ())
            pending += neighbours.pop(folder, ())
        yield sorted(component, key=lambda manifest: manifest.file)


def _choices(manifests: list[Manifest], depth: int, joins: Joins) -> list[_Choice]:
    """Return sets without a clash that together contain every manifest. The paths share their first `depth` parts."""
    if len(manifests) == 1:
        words = _words("/".join(joins.paths[manifests[0].file][depth:]))
        return [_Choice(manifests, joins.definitions(manifests[0]), words)]
    children = defaultdict(list)
    for manifest in manifests:
        children[joins.paths[manifest.file][depth]].append(manifest)
    parts = [
        choice._replace(words=choice.words | _words(name))
        for name, members in children.items()
        for choice in _choices(members, depth + 1, joins)
    ]
    return [*_combine(parts)]


def _combine(parts: Sequence[_Choice]) -> Iterator[_Choice]:
    """Build a set around each part that is in no set yet. Parts with similar names are preferred.

    For example, ``a-prod`` is combined with ``b-prod``.
    """
    definers = defaultdict(set)
    for part in parts:
        for key, value in part.definitions.items():
            definers[key].add(value)
    # The rivals are the parts that clash with another one.
    rivals = [index for index, part in enumerate(parts) if any(len(definers[key]) > 1 for key in part.definitions)]
    environments = VARIANT_WORDS & {word for index in rivals for word in parts[index].words}
    used: set[int] = set()
    for first in (*rivals, *range(len(parts))):
        if first in used:
            continue
        first_words = parts[first].words
        chosen: list[_Choice] = []
        definitions: Definitions = {}
        # Try the first part itself, then those that share the most words with it, then those with the fewest words.
        ranks = [
            (index != first, -len(first_words & other.words), len(other.words), index)
            for index, other in enumerate(parts)
        ]
        for *_, index in sorted(ranks):
            part = parts[index]
            is_foreign = (
                first_words & environments and part.words & environments and not first_words & part.words & environments
            )
            if not is_foreign and not clash(definitions, part.definitions):
                chosen.append(part)
                definitions |= part.definitions
                used.add(index)
        manifests = [*dict.fromkeys(manifest for part in chosen for manifest in part.manifests)]
        yield _Choice(manifests, definitions, first_words if rivals else frozenset())


def _words(path: str) -> frozenset[str]:
    return frozenset(re.findall(r"[^\W_]+", os.path.splitext(path)[0].lower()))


def _variants(sets: Sequence[list[Manifest]]) -> dict[str, list[Manifest]]:
    """Name each set after the words that distinguish its files from those of the other sets."""
    shared = set(sets[0]).intersection(*sets)
    words = [
        {word for manifest in members if manifest not in shared for word in _words(manifest.file)} for members in sets
    ]
    common = words[0].intersection(*words)
    taken: set[str] = set()
    return {
        reserve("-".join(sorted(set_words - common)[:3]), taken): members
        for set_words, members in zip(words, sets, strict=True)
    }

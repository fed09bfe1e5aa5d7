"""Evaluates the generators of an Argo CD ApplicationSet, as far as the repository decides them.

A parameter has the name that `go_templates` gives its action: ``{{ .path.basename }}`` is ``path_basename``.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator
from fnmatch import fnmatchcase
from itertools import product
from typing import TypeAlias

from momlint.base.drives import relative_path
from momlint.readers.formats.kubernetes.discovery.repository import YAML, ManifestRepository
from momlint.readers.formats.kubernetes.model.objects import tables
from momlint.source.values import Scalar, Table, walk

Parameters: TypeAlias = dict[str, str]


def parameters_of(generator: Table, repository: ManifestRepository | None) -> Iterator[Parameters]:
    """Yield the known parameters of each Application. A generator that asks a server gives one empty set."""
    if children := tables(generator.table("matrix"), "generators"):
        for first, second, *_ in product(*(_plain(child, repository) for child in children[:2]), [{}]):
            yield first | second
    elif children := tables(generator.table("merge"), "generators"):
        keys = [_name(key.value) for key in generator.table("merge").scalars("mergeKeys")]
        yield from _merged([_plain(child, repository) for child in children], keys)
    else:
        yield from _plain(generator, repository)


def _plain(generator: Table, repository: ManifestRepository | None) -> list[Parameters]:
    elements = tables(generator.table("list"), "elements")
    sets = [{_name("_".join(path)): value.value for path, value in walk(element)} for element in elements]
    if repository is not None:
        sets += map(_of_folder, _folders(tables(generator.table("git"), "directories"), repository))
    return sets or [{}]


def _merged(generated: list[list[Parameters]], keys: list[str]) -> list[Parameters]:
    """Override the first generator's sets with those that have the same `keys`.

    If the first one asks a server, the next one shows which Applications are meant.
    """
    base, *overrides = [sets for sets in generated if sets != [{}]] or [[{}]]
    for sets in overrides:
        by_key = {tuple(map(parameters.get, keys)): parameters for parameters in sets}
        base = [parameters | by_key.get(tuple(map(parameters.get, keys)), {}) for parameters in base]
    return base


def _folders(entries: list[Table], repository: ManifestRepository) -> list[str]:
    """Return the folders that the ``directories`` of a Git generator select, from the top of the repository."""
    selected: set[str] = set()
    excluded: set[str] = set()
    for entry in entries:
        if (pattern := entry.scalar("path")) is not None:
            (excluded if entry.string("exclude") == "true" else selected).update(_matching(pattern, repository))
    return sorted(selected - excluded)


def _matching(pattern: Scalar, repository: ManifestRepository) -> Iterator[str]:
    """Yield the folders with YAML files that match a pattern. A wildcard stays within one level."""
    levels = posixpath.normpath(pattern.value).split("/")
    fixed = next((number for number, level in enumerate(levels) if re.search(r"[*?\[]", level)), len(levels))
    start = repository.from_top(pattern.with_value("/".join(levels[:fixed]) or "."))
    if start is None:
        return
    for file in repository.files:
        below = relative_path(file, start).split("/")[:-1]
        wanted = levels[fixed:]
        is_inside = file.endswith(YAML) and below[:1] != [".."] and len(below) >= len(wanted)
        if is_inside and all(map(fnmatchcase, below, wanted)):
            yield "/".join([*levels[:fixed], *below[: len(wanted)]])


def _of_folder(path: str) -> Parameters:
    name = posixpath.basename(path)
    normalised = re.sub(r"[^a-z0-9.-]", "-", name.lower())
    return {"path": path, "path_path": path, "path_basename": name, "path_basenameNormalized": normalised}


def _name(key: str) -> str:
    return re.sub(r"\W", "_", key)

"""Finds the successors of objects that may have moved to another file, overlay or name."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping
from typing import TypeVar

from momlint.readers.formats.kubernetes import KUSTOMIZATIONS
from momlint.readers.formats.model import Project
from momlint.source.placeholders import unknown_names

T = TypeVar("T")


def scope_in(project: Project, file: str) -> str:
    """Return the overlay, release or Compose project that applies a file. A plain manifest is applied by itself."""
    if project.rendered or project.compose_files or project.file.rpartition("/")[2] in (*KUSTOMIZATIONS, "Chart.yaml"):
        return f"{project.file}#{project.variant}".removesuffix("#")
    return file


def may_be_equal(first: str, second: str) -> bool:
    """Return whether two names or namespaces may be one. An omitted value or a placeholder may stand for any."""
    return first == second or not (first and second) or bool(unknown_names(first + second))


def matched_groups(
    old: Iterable[T], new: Iterable[T], identities: Iterable[Callable[[T], Hashable]]
) -> Iterator[tuple[list[T], list[T]]]:
    """Yield the old and new entries that share an identity, trying each in turn. The identity None matches nothing.

    Each remaining old entry follows, without new ones.
    """
    before, after = dict(enumerate(old)), dict(enumerate(new))
    for identity in identities:
        successors = _grouped(after, identity)
        for shared, keys in _grouped(before, identity).items():
            if shared is not None and shared in successors:
                yield [before.pop(key) for key in keys], [after.pop(key) for key in successors[shared]]
    yield from (([entry], []) for entry in before.values())


def _grouped(entries: Mapping[int, T], identity: Callable[[T], Hashable]) -> dict[Hashable, list[int]]:
    groups = defaultdict(list)
    for key, entry in entries.items():
        groups[identity(entry)].append(key)
    return groups

"""Finds the checks that a change drops: a topology file that is no longer read, or its ``deployment`` or ``design``.

The topology may promise the same routes afterwards, but nothing checks them against what runs.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Collection, Iterator, Sequence
from itertools import product
from typing import Final

from momlint.base.errors import UsageError
from momlint.base.old_files import old_name
from momlint.base.phrasing import phrase
from momlint.base.read_cache import real_path
from momlint.comparison.promises.records import EntrySpan, Weakening
from momlint.findings import Position, Span
from momlint.findings.locations import FILE_START
from momlint.model.written_files import COMPOSE_FILE, LIST_FILE
from momlint.readers.inputs.discovery.discover import kind_on_disk
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.revisions.affected import is_within, names_in
from momlint.revisions.base_copy import BaseCopy
from momlint.revisions.changed_texts import ChangedTexts
from momlint.source import Source
from momlint.source.nodes import ScalarNode
from momlint.source.readers import read_any
from momlint.source.workspace import Workspace, attempt

_OFF: Final = ("", "~", "null", "false")
#: A file without these keys promises nothing. It may only accept a change, and is then meant to be deleted.
_PROMISING_KEYS: Final = ("brokers", "topics", "subscriptions", "specs", "include", "design")


class DroppedChecks:
    """Compares the topology files of the base with the `used` files of the work tree."""

    def __init__(self, base: BaseCopy, texts: ChangedTexts, used: Collection[str], workspace: Workspace) -> None:
        self._base, self._texts = base, texts
        self._workspace = workspace
        self._used = used
        self._former_files = [file for file, kind in base.kinds.items() if kind == TOPOLOGY]

    def of_edits(self, edited: Collection[str], is_compared: Callable[[str], bool]) -> Iterator[Weakening]:
        """Yield what some `edited` files drop. A lost file `is_compared` if other notes say what became of it."""
        successors = {self._texts.former_name(file): file for file in self._used}
        for file in self._former_files:
            if file in edited and file in successors:
                yield from self._dropped_keys(file, successors[file])
            elif file in edited and not is_compared(file) and self._has_own_promises(file, self._former_files):
                yield _weakening(phrase("topology-dropped", file=file), EntrySpan(file, FILE_START, is_old=True))

    def of_deleted_lists(self, edited: Collection[str]) -> Iterator[Weakening]:
        """Yield each written folder that stays, but loses the list which makes `check` compare it with its design."""
        for file in sorted(self._texts.edited.deleted.intersection(edited)):
            folder, name = posixpath.split(file)
            if name == LIST_FILE and posixpath.join(folder, COMPOSE_FILE) in self._used:
                yield _weakening(phrase("list-dropped", folder=folder or "."), EntrySpan(file, FILE_START, is_old=True))

    def of_settings(self, settings_files: Sequence[str], paths: Sequence[str]) -> Iterator[Weakening]:
        """Yield the topology files at some `paths` that the edited `settings_files` newly exclude."""
        try:
            former = self._base.with_own_settings()
        except UsageError:
            return  # The base checked nothing.
        searched = {*map(real_path, paths)}
        unread = [file for file in self._texts.edited.old_files if file not in self._used and is_within(file, searched)]
        excluded = [*filter(self._workspace.excludes, unread)]
        with self._base.entered():
            files = [file for file in excluded if not former.excludes(file) and _is_topology(file, former)]
        for file in sorted(files):
            if self._has_own_promises(file, [*files, *self._former_files]):
                yield _weakening(phrase("topology-excluded", file=file), self._excluding_line(file, settings_files))

    def _dropped_keys(self, former_file: str, file: str) -> Iterator[Weakening]:
        old = self._source(old_name(former_file))
        if not (_entries(old, "deployment") or _entries(old, "design")):
            return
        new = self._source(file)
        if new.unreadable:
            return  # The check reports that.
        for key, message in (("deployment", phrase("deployment-dropped")), ("design", phrase("design-dropped"))):
            before, after = _entries(old, key), _entries(new, key)
            if len(after) < len(before):
                document = min(before.keys() - after.keys())
                yield _weakening(message, EntrySpan(former_file, before[document], is_old=True))
                return

    def _has_own_promises(self, file: str, topology_files: Sequence[str]) -> bool:
        """Return whether a file of the base promises something, and no other one includes it."""
        source = self._source(old_name(file))
        if not any(_entries(source, key) for key in _PROMISING_KEYS):
            return False
        with self._base.entered():
            return not any(file in names_in(other, self._base.workspace) for other in topology_files if other != file)

    def _excluding_line(self, file: str, settings_files: Sequence[str]) -> EntrySpan:
        """Return the edited pattern that excludes a file, or else the start of that file."""
        workspace = self._workspace
        patterns = [entry[0] for entry in workspace.exclude if workspace._replace(exclude=(entry,)).excludes(file)]
        for settings in settings_files:
            numbers = [number for hunk in self._texts.hunks(settings) for number in hunk.lines]
            for number, pattern in product(numbers, patterns):
                column = self._texts.lines(settings)[number].find(pattern) + 1
                if column:
                    span = Span(Position(number + 1, column), Position(number + 1, column + len(pattern)))
                    return EntrySpan(settings, span)
        return EntrySpan(file, FILE_START)

    def _source(self, file: str) -> Source:
        return read_any("\n".join(self._texts.lines(file)).encode(errors="replace"), file)


def _is_topology(file: str, workspace: Workspace) -> bool:
    return attempt(lambda: kind_on_disk(file, workspace.max_bytes)) == TOPOLOGY


def _entries(source: Source, key: str) -> dict[int, Span]:
    """Return the location of a key in each document that sets it, by the number of the document."""
    spans = {}
    for document in source.documents:
        node = document.find([key])
        is_off = node is None or (isinstance(node, ScalarNode) and node.text.lower() in _OFF)
        if not is_off:
            spans[document.index] = document.locate([key]).span
    return spans


def _weakening(message: str, location: EntrySpan) -> Weakening:
    return Weakening("dropped-requirement", message, location)

"""Settles the changes in a folder that ``render --to compose`` has written.

``render`` has compared the plans, and its jobs and labels apply each change that it has accepted. So nothing in its
unedited files is ignored, left behind or unchecked, and a broker that it retires keeps its volume. A lower limit keeps
its finding, unless the comparison of the design has one.
"""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Collection, Iterable, Iterator
from dataclasses import replace
from typing import Final

from momlint.base.drives import is_within
from momlint.checking.base_revision import BaseCopy
from momlint.deployments.changes.effects.findings import locate
from momlint.deployments.changes.effects.records import Change, ChangeEffect
from momlint.model.units import Deployment, Unit
from momlint.model.written_files import COMPOSE_FILE, LIST_FILE, FileList, InvalidList, read_list
from momlint.source.workspace import Workspace, attempt

_APPLIED_BY_THE_START: Final = (
    ChangeEffect.IGNORED,
    ChangeEffect.LEFT_BEHIND,
    ChangeEffect.UNCHECKED,
    ChangeEffect.REMOVED,
)


def rendered_files(units: Iterable[Unit], base: BaseCopy, workspace: Workspace) -> set[str]:
    """Return the files whose changes since the base are all those of ``render``. They include the removed ones."""
    files: set[str] = set()
    for folder in {unit.written_folder for unit in units if isinstance(unit, Deployment) and unit.written_folder}:
        with base.entered():
            old = _list_in(folder, base.workspace)
        new = _list_in(folder, workspace)
        if old is None or new is None or not new.continues(old):
            continue
        edited = {path for path in new.files if not new.is_unedited(path, _content(folder, path, workspace) or b"")}
        if COMPOSE_FILE not in edited:
            files.update(os.path.normpath(os.path.join(folder, path)) for path in {*old.files, *new.files} - edited)
    return files


def settled(changes: Iterable[Change], rendered: Collection[str]) -> Iterator[Change]:
    """Yield the changes, with those as harmless that the next start applies from the `rendered` files."""
    for change in changes:
        if not rendered or change.effect not in _APPLIED_BY_THE_START:
            yield change
            continue
        parts = [replace(change, edits=(edit,)) for edit in change.edits] or [change]
        others = []
        for part in parts:
            if os.path.normpath(locate(part).file) in rendered:
                yield replace(part, effect=ChangeEffect.HARMLESS)
            else:
                others.append(part)
        if others:
            yield replace(change, edits=tuple(edit for part in others for edit in part.edits))


def without_repeats(changes: Iterable[Change], of_designs: Iterable[Change], units: Iterable[Unit]) -> list[Change]:
    """Omit each lower limit in a written folder that the comparison of its design has found too."""
    folders: dict[str, list[str]] = defaultdict(list)
    for unit in units:
        if isinstance(unit, Deployment) and unit.written_folder and unit.described_by:
            folders[unit.described_by.file].append(unit.written_folder)
    stores: dict[str, set[str | None]] = defaultdict(set)
    for change in of_designs:
        if change.new and change.effect is ChangeEffect.TRIMMED:
            for folder in folders[change.new.deployed_by]:
                stores[folder].add(_topic_of(change))

    def is_repeat(change: Change) -> bool:
        source, topic = change.old.deployed_by, _topic_of(change)
        return any(topic in topics and is_within(source, folder) for folder, topics in stores.items())

    return [change for change in changes if not (change.effect is ChangeEffect.TRIMMED and is_repeat(change))]


def _topic_of(change: Change) -> str | None:
    """Return the name of a Kafka topic. For any other store, a design and a folder may name different objects."""
    return change.old.name if change.old.kind == "store.topic" else None


def _list_in(folder: str, workspace: Workspace) -> FileList | None:
    """Return the list of a folder. The check of that revision reports one that cannot be used."""
    content = _content(folder, LIST_FILE, workspace)
    try:
        return None if content is None else read_list(content)
    except InvalidList:
        return None


def _content(folder: str, path: str, workspace: Workspace) -> bytes | None:
    file = os.path.join(folder, path)
    return attempt(lambda: workspace.access(file).read(file))

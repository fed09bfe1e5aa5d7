"""Finds the folders that ``render`` has written, by their lists.

A run finds each folder whose Compose file or kustomization is among its inputs. A design does not name its folders, so
the run also searches around it: `deploy`, `deploy/prod` and `../deploy` all belong to `designs/shop.yaml` if their
lists say so.
"""

from __future__ import annotations

import os
from collections.abc import Iterator, Mapping
from typing import Final

from momlint.base.access import Access, reason, work_tree_of
from momlint.base.read_cache import once_per_run, real_path
from momlint.model.written_files import LIST_FILE, InvalidList, WrittenFolder, folder_started_by, read_list
from momlint.readers.inputs.discovery.walking import FolderWalk, slashed
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.source.decoding import as_utf8
from momlint.source.workspace import Workspace, attempt

#: A search around a design opens no further folder after this many entries. It takes the nearest folders first.
MAX_ENTRIES: Final = 20_000


def written_folders(kinds: Mapping[str, str], workspace: Workspace) -> list[WrittenFolder]:
    """Return the written folders among some inputs, and those of the designs among them."""
    started = {slashed(folder) for file in kinds if (folder := folder_started_by(file.replace(os.sep, "/")))}
    designs = {real_path(file): file for file, kind in kinds.items() if kind == TOPOLOGY}
    candidates = {real_path(folder): folder for folder in sorted(started)}
    tops = {top for file in designs.values() if _names_product(file, workspace) for top in _tops(file, workspace)}
    for top in sorted(tops):
        for folder in _listed_below(top, workspace.exclude, workspace.gitignore):
            candidates.setdefault(real_path(folder), folder)
    folders = []
    for folder in candidates.values():
        list_file = slashed(os.path.join(folder, LIST_FILE))
        if not os.path.lexists(list_file):
            continue
        written = _read(folder, list_file, workspace)
        if written.design and real_path(written.design) in designs:
            folders.append(written._replace(design=designs[real_path(written.design)]))
        elif folder in started or (written.fault and _folder_of(folder) in tops):
            folders.append(written)
    return sorted(folders, key=lambda written: written.folder)


def _folder_of(file: str) -> str:
    return slashed(os.path.dirname(file) or os.curdir)


def _names_product(file: str, workspace: Workspace) -> bool:
    """Return whether a topology file may be a design. The check of an unreadable file reports the error."""
    data = as_utf8(attempt(lambda: workspace.topology_access(file).read(file)) or b"")
    return b"product" in data or b"include" in data


def _tops(design: str, workspace: Workspace) -> Iterator[str]:
    """Yield the folder of a design, and the highest folder that belongs with it."""
    folder = _folder_of(design)
    yield folder
    top = workspace.root or work_tree_of(folder) or os.curdir
    if Access(top).has(folder):
        yield slashed(os.path.abspath(top) if os.path.isabs(design) else os.path.relpath(top))


@once_per_run
def _listed_below(top: str, exclude: tuple[tuple[str, str], ...], gitignore: bool) -> list[str]:
    walk = FolderWalk(Workspace(exclude=exclude).excludes, gitignore=gitignore)
    return [slashed(folder) for folder in walk.folders_with(LIST_FILE, top, MAX_ENTRIES)]


def _read(folder: str, list_file: str, workspace: Workspace) -> WrittenFolder:
    """Read a list. It may name a design only in the root or in its own Git work tree, if it has either."""
    try:
        listed = read_list(workspace.access(list_file).read(list_file))
    except OSError as error:
        return WrittenFolder(folder, fault=f"it cannot be read: {reason(error)}")
    except InvalidList as error:
        return WrittenFolder(folder, fault=str(error))
    design = slashed(os.path.join(folder, listed.design))
    top = workspace.root or work_tree_of(folder)
    is_present = "\0" not in design and Access(top).has(design) and os.path.isfile(design)
    return WrittenFolder(folder, design if is_present else "", listed)

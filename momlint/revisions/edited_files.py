"""Lists the files that differ between a Git revision and the work tree.

``git diff`` would refresh the index and run the repository's filters, so this module compares the hashes itself.
"""

from __future__ import annotations

import hashlib
import os
from dataclasses import dataclass, field
from functools import cache

from momlint.base.access import read_regular
from momlint.base.drives import relative_path
from momlint.revisions.git import SUBMODULE, SYMLINK, GitRepository, TreeEntry

#: No reader takes a value from these files, and they make up most of a large repository.
_NEVER_READ = (
    ".png", ".jpg", ".jpeg", ".gif", ".svg", ".ico", ".webp", ".pdf", ".mp4", ".woff", ".woff2", ".ttf", ".css",
    ".scss", ".tsx", ".jsx", ".vue", ".java", ".class", ".kt", ".scala", ".cs", ".rs", ".c", ".cc", ".cpp", ".h",
)  # fmt: skip
_SHA1_DIGITS = 40


@dataclass
class EditedFiles:
    """The differences, by path from the current folder. They omit the files from which no reader takes a value."""

    #: The revision's files, by path from its top.
    entries: dict[str, TreeEntry] = field(default_factory=dict)
    added: set[str] = field(default_factory=set)
    modified: set[str] = field(default_factory=set)
    deleted: set[str] = field(default_factory=set)
    #: The omitted files that both versions have.
    unhashed: set[str] = field(default_factory=set)
    #: All files of the revision, and all of the work tree.
    old_files: dict[str, TreeEntry] = field(default_factory=dict)
    present: set[str] = field(default_factory=set)

    @property
    def paths(self) -> set[str]:
        """Return every file that differs."""
        return self.added | self.modified | self.deleted


def edited_files(repository: GitRepository, ref: str, max_bytes: int) -> EditedFiles:
    """Compare a revision with the work tree. A file that a sparse checkout omits is in neither version."""
    entries, present = repository.entries(ref), repository.present_files()
    edited, folder_name = EditedFiles(), cache(relative_name)
    for name in sorted(entries.keys() | present.keys()):
        path, entry = os.path.join(repository.work_tree, name), entries.get(name)
        exists = os.path.lexists(path)
        if name.endswith("/") or (present.get(name) and not exists):
            continue
        file = f"{folder_name(os.path.dirname(path))}/{os.path.basename(path)}".removeprefix("./")
        if exists:
            edited.present.add(file)
        if entry is not None:
            edited.old_files[file] = entry
        if name.endswith(_NEVER_READ):
            if exists and entry is not None:
                edited.unhashed.add(file)
        elif entry is not None:
            edited.entries[name] = entry
            if not exists:
                edited.deleted.add(file)
            elif not has_content(path, entry, max_bytes):
                edited.modified.add(file)
        elif exists:
            edited.added.add(file)
    return edited


def relative_name(path: str | os.PathLike[str]) -> str:
    """Return a path from the current folder, with ``/`` as the separator."""
    return relative_path(path)


def has_content(path: str, entry: TreeEntry, max_bytes: int) -> bool:
    """Return whether a file of the work tree equals an entry of a revision."""
    if entry.mode == SUBMODULE:
        return True
    try:
        data = os.fsencode(os.readlink(path)) if entry.mode == SYMLINK else read_regular(path, max_bytes)
    except OSError:
        return False  # A reader that needs the file reports the error.
    algorithm = "sha1" if len(entry.object_id) == _SHA1_DIGITS else "sha256"
    # Git may convert the line endings in a checkout.
    blobs = (b"blob %d\0%b" % (len(content), content) for content in (data, data.replace(b"\r\n", b"\n")))
    return any(hashlib.new(algorithm, blob, usedforsecurity=False).hexdigest() == entry.object_id for blob in blobs)

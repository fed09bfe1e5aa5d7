"""Presents mounts and copied files as the file system of a container.

A `Volume` describes whether a folder keeps its content when the container is recreated.
"""

from __future__ import annotations

import errno
import os
import posixpath
import re
import sys
from collections import deque
from collections.abc import Callable, Iterable, Iterator, Sequence
from fnmatch import fnmatchcase
from functools import cached_property, lru_cache
from itertools import filterfalse
from typing import Final, NamedTuple, overload

from momlint.base.access import Access, Refused
from momlint.base.phrasing import phrase
from momlint.base.progress import announce
from momlint.base.read_cache import once_per_run
from momlint.base.recording import note_search, note_spare_names
from momlint.base.screening import ContentTest, NameTest, read_if
from momlint.findings import Problem
from momlint.readers.formats.searched_folders import is_searched
from momlint.source.decoding import decode
from momlint.source.files import MAX_INCLUDED, File
from momlint.source.origin import Sourced
from momlint.source.values import PackagingFile, Scalar, folder_of, join

#: The number of names that `ContainerPaths` examines below one mount. Files beyond this limit can still be read.
MAX_LISTED = 2_000
_UNLISTED = frozenset((".git", ".venv", "node_modules", "__pycache__"))
#: The first line of a config fragment that exists only under an undecidable condition.
OPTIONAL = "# (momlint: optional fragment)\n"

#: The folders of a host that a reboot or a service manager empties.
TEMPORARY_FOLDERS: Final = ("/tmp", "/run", "/var/run", "/dev/shm")


class Ignored(NamedTuple):
    """The patterns of the ``.dockerignore`` file of a build context."""

    context: str = ""
    patterns: tuple[str, ...] = ()

    def excludes(self, file: str) -> bool:
        """Return whether the build cannot see a repository file. The last matching pattern decides."""
        return bool(self.patterns) and _is_ignored(self.patterns, self.context, file)


@once_per_run
def _is_ignored(patterns: tuple[str, ...], context: str, file: str) -> bool:
    """Apply the patterns of a build context. The services and variants of a project often share them."""
    parts = os.path.relpath(file, context).split(os.sep)
    for pattern in reversed(patterns):
        # The numbers of path parts that the pattern's words so far can match.
        positions = {0}
        for word in _words_of(pattern):
            if word == "**":
                positions = set(range(min(positions), len(parts) + 1))
            else:
                positions = {at + 1 for at in positions if at < len(parts) and fnmatchcase(parts[at], word)}
            if not positions:
                break
        if positions:
            return not pattern.startswith("!")
    return False


@lru_cache(maxsize=1024)
def _words_of(pattern: str) -> list[str]:
    return posixpath.normpath(pattern.lstrip("!/")).split("/")


class Mount(NamedTuple):
    """A file or folder at the container path `target`, declared at `at`.

    `name` is its repository path, or the name of the embedded `content`. Without a name, the mount is empty or
    `unknown` explains why its content is unknown. `hides` is true if it hides the image's files below `target`.
    `listed` is false for an unlikely target, which can be read but is not offered to product readers.
    """

    target: str
    at: Scalar
    name: str = ""
    content: Scalar | None = None
    unknown: str = ""
    hides: bool = True
    listed: bool = True
    ignored: Ignored = Ignored()


def below(path: str, folder: str) -> str | None:
    """Return `path` relative to `folder`: empty if they are equal, None if the path is outside."""
    if path == folder:
        return ""
    prefix = folder.rstrip("/") + "/"
    return path[len(prefix) :] if path.startswith(prefix) else None


def host_mount(target: str, source: Scalar, access: Access, folder: str | None = None) -> Mount:
    """Return the mount of the host path `source`, which is relative to `folder` if given."""
    name = source.path(folder)
    if source.unset:
        why = phrase("source-depends-on", name=source.unset)
    elif name is None or not access.has(name):
        why = phrase("source-outside-folder", source=source.value)
    elif exists(access, name) or os.path.isdir(name):
        return Mount(target, source, name)
    else:
        why = phrase("source-missing", source=source.value)
    return Mount(target, source, unknown=why)


class ContainerFiles:
    """Reads files as a container sees them. `mounts` are ordered by precedence, highest first.

    A relative path starts at the container folder of its parent file, or at the working directory without a parent.
    """

    def __init__(self, mounts: Sequence[Mount], working_dir: str, access: Access) -> None:
        self.mounts = mounts
        self.working_dir = working_dir
        self.access = access
        self._read_at: dict[str, str] = {}

    def read(self, parent: str, path: str) -> File:
        """Read the file at `path`."""
        path = self._absolute(parent, path)
        found = self.find(path)
        if found is None:
            raise self._missing(path)
        mount, name = found
        self._read_at[name] = path
        return File(name, mount.content.value.encode("utf-8", "replace") if mount.content else self.access.read(name))

    def folder(self, parent: str, path: str, suffix: str) -> list[File]:
        """Read the files in the folder `path` whose names end with `suffix`, sorted by name."""
        path = self._absolute(parent, path)
        names = self.entries("", path)
        paths = [posixpath.join(path, name) for name in names if name.endswith(suffix) and name[0] != "."]
        if len(paths) > MAX_INCLUDED:
            raise Refused(phrase("too-many-files", limit=MAX_INCLUDED))
        unknown = {mount.target for mount in self.mounts if mount.unknown}
        parent_path = self._read_at.get(parent)
        return [self.read("", file) for file in paths if file != parent_path and (file in unknown or self.find(file))]

    def entries(self, parent: str, path: str) -> list[str]:
        """Return the sorted names of the files and folders in the folder `path`."""
        path = self._absolute(parent, path)
        mounted = {rest for mount in self.mounts if (rest := below(mount.target, path))}
        names = {name.partition("/")[0] for name in mounted}
        is_known = bool(mounted)
        for mount, name in self._covering(path):
            if mount.unknown and mount.hides:
                raise self._missing(path)
            if name and os.path.isdir(name):
                self.access.check(name)
                names.update(os.listdir(name))
                is_known = True
        if not is_known:
            raise self._missing(path)
        return sorted(names)

    def find(self, path: str) -> tuple[Mount, str] | None:
        """Return the mount that provides the file at an absolute path, and the file's name."""
        for mount, name in self._covering(path):
            if mount.content:
                if path == mount.target:
                    return mount, name
            elif name and not mount.ignored.excludes(name):
                # Links that are broken or leave the root count as files, so that reading them reports the reason.
                is_file = os.path.lexists(name) and not os.path.isdir(name)
                if is_file or self.access.content_instead(name) is not None:
                    return mount, name
        return None

    def ruled_out(self, path: str, test: ContentTest, argument: str) -> str | None:
        """Return the name of the file at an absolute path, if it is in a mounted folder and fails a test."""
        found = self.find(path)
        if found is None or found[0].target == path:
            return None
        try:
            return found[1] if read_if(test, argument, found[1], self.access) is None else None
        except (OSError, ValueError):
            return None  # `read` raises the same error.

    def hides(self, path: str) -> bool:
        """Return whether the mounts replace or hide the file that a lower layer has at an absolute path."""
        return self.find(path) is not None or any(mount.hides for mount, _ in self._covering(path))

    def opaque(self, mounts: Iterable[Mount]) -> list[Sourced]:
        """Return the targets of those `mounts` whose content is unknown."""
        unknown = (mount for mount in mounts if mount.unknown and not self.find(mount.target))
        return [mount.at.with_value(mount.target).sourced() for mount in unknown]

    def _covering(self, path: str) -> Iterator[tuple[Mount, str]]:
        """Yield each mount that contains a path, with the path's repository name, until one hides the rest."""
        for mount in self.mounts:
            if (rest := below(path, mount.target)) is not None:
                # The name of embedded text is a key of the origins, and must not be normalised like a path.
                if not mount.name or (mount.content and not rest):
                    yield mount, mount.name
                else:
                    yield mount, join(mount.name, rest)
                if mount.hides:
                    return

    def _missing(self, path: str) -> OSError:
        reasons = (mount.unknown for mount, _ in self._covering(path) if mount.unknown)
        return FileNotFoundError(errno.ENOENT, next(reasons, phrase("not-provided")))

    def _absolute(self, parent: str, path: str) -> str:
        folder = posixpath.dirname(self._read_at[parent]) if parent in self._read_at else self.working_dir
        return container_path(folder, path)

    def fingerprinted(self) -> tuple[object, ...]:
        """Return what counts for the cache."""
        return self.mounts, self.working_dir, self.access


class ContainerPaths(Sequence[str]):
    """Lists a container's files on first use, and adds to `problems` if a mounted folder is too large to list."""

    def __init__(self, files: ContainerFiles, problems: list[Problem]) -> None:
        self._files = files
        self._problems = problems

    def __contains__(self, path: object) -> bool:
        found = self._files.find(path) if isinstance(path, str) else None
        return found is not None and found[0].listed

    def __iter__(self) -> Iterator[str]:
        return iter(self._paths)

    def __len__(self) -> int:
        return len(self._paths)

    @overload
    def __getitem__(self, index: int) -> str: ...
    @overload
    def __getitem__(self, index: slice) -> Sequence[str]: ...
    def __getitem__(self, index: int | slice) -> str | Sequence[str]:
        return self._paths[index]

    @cached_property
    def _paths(self) -> list[str]:
        return [path for path in self.candidates if path in self]

    @cached_property
    def candidates(self) -> tuple[str, ...]:
        """Return the paths of all mounted files, also the hidden and ignored ones. Testing each of them is slow."""
        return tuple(sorted({path for mount in self._files.mounts if mount.name for path in self._walk(mount)}))

    def _walk(self, mount: Mount) -> Iterator[str]:
        if not os.path.isdir(mount.name):
            yield mount.target
            return
        folders = deque([(mount.name, mount.target)])
        remaining = MAX_LISTED
        while folders:
            folder, target = folders.popleft()
            try:
                with os.scandir(folder) as scan:
                    entries = sorted((entry.name, entry.is_dir(follow_symlinks=False)) for entry in scan)
            except OSError:
                # Data folders often belong to the container's user. Reading a config file in one reports the error.
                continue
            for name, is_folder in entries[:remaining]:
                if not is_folder:
                    yield posixpath.join(target, name)
                elif name not in _UNLISTED:
                    folders.append((join(folder, name), posixpath.join(target, name)))
            remaining -= len(entries)
            if remaining < 0:
                message = phrase("mount-search-limit", limit=MAX_LISTED, target=mount.target)
                problem = mount.at.problem(message, "check a clean checkout, or mount a smaller folder")
                if problem not in self._problems:  # Copies share the list.
                    self._problems.append(problem)
                return


@lru_cache(maxsize=4096)
def container_path(folder: str, path: str) -> str:
    """Return the normalised absolute path in a container."""
    return posixpath.normpath("/" + posixpath.join(folder, path).lstrip("/"))


def exists(access: Access, file: str) -> bool:
    """Return whether a file exists below the root, on disk or as unsaved editor text."""
    return (os.path.isfile(file) or access.content_instead(file) is not None) and access.has(file)


def open_source(file: str, access: Access) -> PackagingFile:
    """Read a text file. Raise `OSError` on failure."""
    announce("reading", file)
    return PackagingFile(file, decode(access.read(file))[0], folder_of(file))


def root_of(file: str, access: Access) -> str:
    """Return the root folder of a file. It is relative if the file's name is."""
    return join("", access.root_for(file) if os.path.isabs(file) else os.path.relpath(access.root_for(file)))


@once_per_run
def listing(folder: str) -> tuple[list[str], list[str]]:
    """Return the names of a folder's folders and files, in shared lists. An unreadable folder has none."""
    return next(os.walk(folder), (folder, [], []))[1:]


@once_per_run
def _searched_listing(folder: str) -> tuple[list[str], list[str]]:
    """Like `listing`, but the run does not depend on the names of the files."""
    entries = next(os.walk(folder), (folder, [], []))[1:]
    note_search(folder or os.curdir)
    return entries


def names_in(folder: str, wanted: NameTest) -> list[str]:
    """Return the sorted names of the wanted files in a folder."""
    wanted.note()
    return sorted(filter(wanted.accepts, _searched_listing(folder)[1]))


def files_below(
    top: str, wanted: NameTest, skips: Callable[[str], bool], max_names: int = sys.maxsize, *, matching: str = ""
) -> Iterator[str]:
    """Yield the wanted files, nearest first. The search enters no link and no path that it `skips`.

    It opens no further folder after `max_names` names. With `matching`, the caller states that it ignores each file
    whose path and content do not match that pattern. Adding such a file then keeps a cached result.
    """
    wanted.note(matching)
    pending = deque([top])
    while pending and max_names > 0:
        folder = pending.popleft()
        folders, names = _searched_listing(folder)
        max_names -= len(folders) + len(names)
        note_spare_names(max_names)
        paths = (join(folder, name) for name in sorted(folders) if is_searched(name))
        pending.extend(path for path in paths if not os.path.islink(path) and not skips(path))
        yield from filterfalse(skips, (join(folder, name) for name in sorted(names) if wanted.accepts(name)))


class Volume(NamedTuple):
    """A mount at the container path `target`, declared at `at`. `is_lasting` is None if the files do not show it."""

    target: str
    at: Scalar
    is_lasting: bool | None
    #: The name of a named volume or a claim that exists for this workload alone. It is empty for any other mount.
    name: str = ""
    #: Whether the broker cannot write to it, as to a ConfigMap.
    is_read_only: bool = False
    #: Is equal for the mounts of the same storage in a project. It is empty if no other container is known to get it.
    source: str = ""
    #: Whether a Compose project defines volumes, and lacks this one. Another file may still add it.
    is_undefined: bool = False


class FixedValues(NamedTuple):
    """The values that a chart writes to the fields of a StatefulSet which cannot be updated. None is unknown."""

    claim_size: Scalar | None = None
    #: It is empty for the cluster's default storage class.
    claim_class: Scalar | None = None
    pod_policy: Scalar | None = None


def host_volumes(at: Scalar) -> tuple[Volume, ...]:
    """Return the folders of a process that runs directly on a host."""
    return Volume("/", at, is_lasting=True), *(Volume(folder, at, is_lasting=False) for folder in TEMPORARY_FOLDERS)


def is_host_path_lasting(path: str) -> bool | None:
    """Return whether a bind mount of a host path lasts. A temporary folder outlives the container, but not a reboot."""
    return None if re.match(f"(?:{'|'.join(TEMPORARY_FOLDERS)})(?:/|$)", path) else True


def is_host_name_stable(host_name: str) -> bool | None:
    """Return whether a Docker container with this ``hostname`` keeps it. By default, it is the container's id."""
    if not host_name or re.search(r"(?i)\{\{ *\.Task\.(?:ID|Name)", host_name):
        return False
    return None if re.search(r"(?i)\{\{ *\.Node\.", host_name) else True

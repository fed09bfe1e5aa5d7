"""Reads a Git revision for ``--base``: lists the files that differ from the work tree, and copies the revision.

No command of `GitRepository` writes, fetches, or runs a hook or filter. ``git diff`` would refresh the index and run
the repository's filters, so `edited_files` compares the hashes itself. ``git checkout`` and ``git archive`` would run
its hooks or filters, so `copy_of` writes the raw objects to a temporary folder.
"""

from __future__ import annotations

import hashlib
import os
import re
import subprocess
from collections.abc import Callable, Iterator, Mapping
from contextlib import AbstractContextManager, ExitStack, contextmanager
from dataclasses import dataclass, field
from functools import cache
from pathlib import Path
from typing import NamedTuple

from momlint.base.access import read_regular, work_tree_of
from momlint.base.drives import relative_path
from momlint.base.errors import UsageError
from momlint.base.shell_words import shell_command, shell_word
from momlint.base.signals import raising_on_termination
from momlint.base.table_limit import MAX_TABLE_BYTES

#: No reader takes a value from these files, and they make up most of a large repository.
_NEVER_READ = (
    ".png", ".jpg", ".jpeg", ".gif", ".svg", ".ico", ".webp", ".pdf", ".mp4", ".woff", ".woff2", ".ttf", ".css",
    ".scss", ".tsx", ".jsx", ".vue", ".java", ".class", ".kt", ".scala", ".cs", ".rs", ".c", ".cc", ".cpp", ".h",
)  # fmt: skip
_SHA1_DIGITS = 40

#: A check by class may read such a file beyond the usual limit.
_TABLE_SUFFIXES = ".csv", ".tsv", ".parquet"
#: The end of a copy that was cut. The file then exceeds the limit, and is binary for a reader with a wider one.
_CUT = b"\0\xff"

_GIT = ("git", "-c", "core.fsmonitor=false", "-c", f"core.hooksPath={os.devnull}")
#: A partial clone would fetch missing objects, which runs the configured transport.
_OFFLINE = {"GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": ""}
SYMLINK, SUBMODULE = "120000", "160000"


class GitRepository(NamedTuple):
    """The repository of a work tree. File names are relative to its top. The methods raise `UsageError`."""

    work_tree: Path

    @classmethod
    def containing(cls, path: str) -> GitRepository:
        """Return the repository of a path, which need not exist."""
        start = Path(os.path.abspath(path))
        start = next(folder for folder in (start, *start.parents) if os.path.isdir(folder))
        # A hook may have GIT_DIR, and Git then takes any current folder for the top.
        nearest = cls(Path(work_tree_of(os.path.realpath(start)) or start))
        top = nearest._output(f"{path} is not in a readable Git work tree", "rev-parse", "--show-toplevel")
        return cls(Path(top.removesuffix("\n")))

    def entries(self, ref: str) -> dict[str, TreeEntry]:
        """Return the files of a revision. ``main...HEAD`` stands for the merge base."""
        tree = self._required(self._merge_base(ref) if "..." in ref else ref, "tree")
        entries = {}
        for line in self._output(not_fetched(ref), "ls-tree", "-rz", tree).split("\0")[:-1]:
            header, _, name = line.partition("\t")
            mode, _, object_id = header.split()
            if (path := Path(name)).anchor or os.pardir in path.parts:
                raise UsageError(f"--base: `{ref}` cannot be read: the path {name} is outside the repository")
            entries[name] = TreeEntry(mode, object_id)
        return entries

    def precedes_history(self, ref: str) -> bool:
        """Return whether `ref` stands for the state before the first commit. CI services write that as zeros."""
        if re.fullmatch("0{40}|0{64}", ref):
            return True
        if ref not in ("HEAD", "HEAD^", "HEAD~", "HEAD~1"):
            return False
        return self._resolved(ref) is None and not self._is_shallow()

    def is_ahead(self, ref: str) -> bool:
        """Return whether a revision is known to have commits that ``HEAD`` lacks."""
        is_outside = self._run("merge-base", "--is-ancestor", "--end-of-options", ref, "HEAD").returncode == 1
        return is_outside and not self._is_shallow() and self._resolved("MERGE_HEAD") is None

    def present_files(self) -> dict[str, bool]:
        """Return the files that Git does not ignore, each with whether Git skips it, as in a sparse checkout."""
        listing = self._output("Git cannot list the files", "ls-files", "-tz", "-co", "--exclude-standard")
        return {line[2:]: line.startswith("S") for line in listing.split("\0")[:-1]}

    def ignored_paths(self) -> list[str]:
        """Return the untracked paths that Git ignores. A folder ends with a slash, and stands for its files."""
        options = "-z", "--others", "--ignored", "--exclude-standard", "--directory"
        return self._output("Git cannot list the files", "ls-files", *options).split("\0")[:-1]

    def submodules(self) -> dict[str, str]:
        """Return the commit of each submodule: the one that is checked out, or else the one in the index."""
        commits = {}
        for line in self._output("Git cannot list the files", "ls-files", "--stage", "-z").split("\0"):
            if line.startswith(SUBMODULE):
                header, _, name = line.partition("\t")
                ran = self._run(f"--git-dir={name}/.git", "rev-parse", "--verify", "--quiet", "HEAD")
                commits[name] = ran.stdout.decode().strip() or header.split()[1]
        return commits

    def object_reader(self) -> subprocess.Popen[bytes]:
        """Start ``git cat-file --batch``."""
        command, pipe = [*_GIT, "cat-file", "--batch"], subprocess.PIPE
        return subprocess.Popen(
            command, cwd=self.work_tree, env=os.environ | _OFFLINE, stdin=pipe, stdout=pipe, stderr=subprocess.DEVNULL
        )

    def _merge_base(self, ref: str) -> str:
        """Return the last common commit of ``A...B``. As in Git, an omitted side is ``HEAD``."""
        first, second = (side or "HEAD" for side in ref.split("...", 1))
        commits = self._required(first, "commit"), self._required(second, "commit")
        if self.is_ahead(second):
            raise UsageError(f"--base: momlint checks the work tree, so check out `{second}` first")
        failure = f"`{first}` and `{second}` have no common commit"
        if self._is_shallow():
            failure += "; this clone is shallow, so run `git fetch --unshallow`"
        return self._output(failure, "merge-base", *commits).strip()

    def _required(self, ref: str, kind: str) -> str:
        object_id = self._resolved(f"{ref}^{{{kind}}}")
        if object_id is None:
            raise UsageError(f"--base: there is no revision `{ref}`; {self._how_to_get(ref)}")
        return object_id

    def _how_to_get(self, ref: str) -> str:
        """Return the advice for a revision that the repository lacks."""
        name = re.split(r"[~^]", ref)[0]
        if not re.fullmatch(r"[\w@][\w./@+#-]*", name) or ".." in name:
            return "name one branch, tag or commit, as in `--base origin/main`, or a merge base, as in `main...HEAD`"
        is_shallow = self._is_shallow()
        if self._resolved(f"{name}^{{commit}}") is not None:
            if not is_shallow:
                return f"`git log --oneline {shell_word(name)}` lists the commits"
            steps = sum(int(count or 1) for count in re.findall(r"~(\d{0,9})", ref)) + ref.count("^")
            return f"this clone is shallow, so run `git fetch --deepen={steps}`"
        remotes = self._output("Git cannot list the remotes", "remote").split()
        if not remotes:
            return "`git branch --all` lists the branches, and `git fetch URL BRANCH:BRANCH` fetches another one"
        default = "origin" if "origin" in remotes else remotes[0]
        remote = next((remote for remote in remotes if name.startswith(f"{remote}/")), default)
        if self._resolved(f"{remote}/{name}") is not None:
            return f"use `--base {shell_word(f'{remote}/{ref}')}`"
        if name.startswith(f"{remote}/"):
            wanted = f"{name.removeprefix(f'{remote}/')}:refs/remotes/{name}"
        else:
            wanted = name if re.fullmatch("[0-9a-f]{40}|[0-9a-f]{64}", name) else f"{name}:{name}"
        if re.fullmatch("[0-9a-f]{7,39}", name):  # A server accepts only a whole hash.
            words = ["--unshallow", remote] if is_shallow else [remote]
        else:
            words = ["--depth=1", remote, wanted] if is_shallow and name == ref else [remote, wanted]
        advice = f"run `git fetch {shell_command(words)}`"
        return f"this clone is shallow, so {advice}" if is_shallow else advice

    def _is_shallow(self) -> bool:
        return self._run("rev-parse", "--is-shallow-repository").stdout.strip() == b"true"

    def _resolved(self, name: str) -> str | None:
        ran = self._run("rev-parse", "--verify", "--quiet", "--end-of-options", name)
        return None if ran.returncode else ran.stdout.decode().strip()

    def _output(self, failure: str, *arguments: str) -> str:
        ran = self._run(*arguments)
        if ran.returncode:
            raise UsageError(f"--base: {failure}", *os.fsdecode(ran.stderr).splitlines()[:1])
        return os.fsdecode(ran.stdout)

    def _run(self, *arguments: str) -> subprocess.CompletedProcess[bytes]:
        try:
            return subprocess.run(
                [*_GIT, *arguments], cwd=self.work_tree, env=os.environ | _OFFLINE, capture_output=True, check=False
            )
        except (OSError, ValueError) as error:
            raise UsageError(f"--base: git cannot be started: {error}") from error


class TreeEntry(NamedTuple):
    """A file, symbolic link or submodule of a revision."""

    mode: str
    object_id: str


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


class Revision(NamedTuple):
    """A copy of a revision in `folder`. `submodules` are paths in the `work_tree` whose content the copy lacks."""

    work_tree: Path
    folder: Path
    submodules: list[Path]

    def path_of(self, path: str) -> Path | None:
        """Return the location of a work tree path in the copy, or None if it is outside the repository."""
        for candidate in (Path(os.path.abspath(path)), Path(os.path.realpath(path))):
            if candidate.is_relative_to(self.work_tree):
                return self.folder / candidate.relative_to(self.work_tree)
        return None

    def mirror_of(self, path: str) -> Path:
        """Return the path that is to the copy what `path` is to the work tree. It may be outside the repository."""
        return Path(os.path.normpath(self.folder / relative_path(os.path.realpath(path), self.work_tree)))


def copy_of(ref: str, path: str, max_bytes: int) -> AbstractContextManager[Revision]:
    """Copy revision `ref` of the repository that contains `path`. Raise `UsageError` if it cannot be read."""
    repository = GitRepository.containing(path)
    return copy_of_entries(repository, ref, repository.entries(ref), max_bytes)


@contextmanager
def copy_of_entries(
    repository: GitRepository, ref: str, entries: Mapping[str, TreeEntry], max_bytes: int
) -> Iterator[Revision]:
    """Copy some files of revision `ref`. Raise `UsageError` if they cannot be read."""
    work_tree = repository.work_tree
    import tempfile  # It is slow to import, and most runs of the hook need no copy.

    with raising_on_termination(), tempfile.TemporaryDirectory(prefix="momlint-") as temporary:
        _require_readable(Path(temporary))
        # The copy repeats the work tree's whole path, so that deployments and relative paths keep their names.
        revision = Revision(work_tree, Path(temporary, *work_tree.parts[1:]).resolve(), [])
        try:
            _extract(repository, revision, entries, max_bytes)
            # The default root of the copy must be its top, as in the work tree.
            (revision.folder / ".git").mkdir(parents=True, exist_ok=True)
        except _MissingObject as error:
            raise UsageError(f"--base: {not_fetched(ref)}") from error
        except (OSError, ValueError) as error:
            raise UsageError(f"--base: `{ref}` cannot be read: {error}") from error
        yield revision


@contextmanager
def blob_reader(repository: GitRepository, ref: str, max_bytes: int) -> Iterator[Callable[[TreeEntry], bytes]]:
    """Yield a function that reads a file of revision `ref` without a copy. It may raise `UsageError`."""

    def read(entry: TreeEntry) -> bytes:
        try:
            return _blob(git(), entry.object_id, max_bytes)
        except (_MissingObject, OSError) as error:
            raise UsageError(f"--base: {not_fetched(ref)}") from error

    with ExitStack() as stack:
        git = cache(lambda: stack.enter_context(repository.object_reader()))
        yield read


def _require_readable(folder: Path) -> None:
    """Raise `UsageError` if the readers refuse the files in a folder, as in ``/dev/shm``. The base would seem empty."""
    probe = folder / ".probe"
    try:
        probe.touch()
        read_regular(str(probe))
    except OSError as error:
        raise UsageError(f"--base: {folder.parent} cannot hold the revision; set TMPDIR to another folder") from error


class _MissingObject(Exception):
    """A partial clone lacks the content of a file."""


def _extract(repository: GitRepository, revision: Revision, entries: Mapping[str, TreeEntry], max_bytes: int) -> None:
    """Write the files. Create symbolic links last, so that no write follows one."""
    links: dict[Path, str] = {}
    for folder in {*map(os.path.dirname, entries)}:
        (revision.folder / folder).mkdir(parents=True, exist_ok=True)
    with repository.object_reader() as git:
        for name, (mode, object_id) in entries.items():
            target = revision.folder / name
            if target.name == ".gitignore":
                continue  # Every file of a revision is tracked, so none is ignored.
            if mode == SUBMODULE:
                revision.submodules.append(revision.work_tree / name)
            elif mode == SYMLINK:
                links[target] = os.fsdecode(_blob(git, object_id, max_bytes))
            else:
                most = max(max_bytes, MAX_TABLE_BYTES) if name.lower().endswith(_TABLE_SUFFIXES) else max_bytes
                data = _blob(git, object_id, most + 1)
                target.write_bytes(data if len(data) <= most else data[:most] + _CUT)
    for link, destination in links.items():
        # An absolute link into the work tree must lead into the copy instead.
        in_copy = revision.path_of(destination) if os.path.isabs(destination) else None
        link.symlink_to(in_copy or destination)


def _blob(git: subprocess.Popen[bytes], object_id: str, max_bytes: int) -> bytes:
    """Return the first `max_bytes` bytes of an object from ``git cat-file --batch``."""
    assert git.stdin is not None
    assert git.stdout is not None
    git.stdin.write(f"{object_id}\n".encode())
    git.stdin.flush()
    last_word = git.stdout.readline().rpartition(b" ")[2].strip()
    if not last_word.isdigit():
        raise _MissingObject
    size = int(last_word)
    data = git.stdout.read(min(size, max_bytes))
    remaining = size - len(data) + 1  # A newline follows the content.
    while remaining:
        skipped = git.stdout.read(min(remaining, max_bytes))
        if not skipped:
            raise OSError("git stopped unexpectedly")
        remaining -= len(skipped)
    return data


def not_fetched(ref: str) -> str:
    """Return the message for a revision whose objects a partial clone lacks."""
    revision = shell_command(side or "HEAD" for side in ref.split("...", 1))
    if "..." in ref:
        revision = f"$(git merge-base {revision})"
    return f"the files of `{ref}` are not all available; run `git archive {revision} >/dev/null` to fetch them"

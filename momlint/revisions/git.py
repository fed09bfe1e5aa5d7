"""Runs the Git commands that ``--base`` needs. None of them writes, fetches, or runs a hook or filter."""

from __future__ import annotations

import os
import re
import subprocess
from pathlib import Path
from typing import NamedTuple

from momlint.base.access import work_tree_of
from momlint.base.errors import UsageError
from momlint.base.shell_words import shell_command, shell_word

_GIT = ("git", "-c", "core.fsmonitor=false", "-c", f"core.hooksPath={os.devnull}")
#: A partial clone would fetch missing objects, which runs the configured transport.
_OFFLINE = {"GIT_NO_LAZY_FETCH": "1", "GIT_ALLOW_PROTOCOL": ""}
SYMLINK, SUBMODULE = "120000", "160000"


class TreeEntry(NamedTuple):
    """A file, symbolic link or submodule of a revision."""

    mode: str
    object_id: str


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


def not_fetched(ref: str) -> str:
    """Return the message for a revision whose objects a partial clone lacks."""
    revision = shell_command(side or "HEAD" for side in ref.split("...", 1))
    if "..." in ref:
        revision = f"$(git merge-base {revision})"
    return f"the files of `{ref}` are not all available; run `git archive {revision} >/dev/null` to fetch them"

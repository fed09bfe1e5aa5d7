"""Replay histories through MOM850 alone, and print its findings.

    python -m bench.accuracy.renames.replay REPOSITORY... [--commits 300] [--last HEAD]

Each commit of the first-parent history is compared with its parent. The rule needs a replaced mention, so only the
commits that have one are checked out, in a temporary clone. No requirement is read.

histories.tsv lists the replays of bench/accuracy/README.md, which use ``--commits 400``.
"""

from __future__ import annotations

import argparse
import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path
from subprocess import CalledProcessError

from bench.accuracy.replay_changes import git, in_temporary_clone
from momlint.base.access import MAX_MEGABYTES, MEGABYTE
from momlint.base.errors import UsageError
from momlint.base.old_files import is_old, old_name, plain_name
from momlint.checking.base_revision import text_of
from momlint.deployments.changes.renames.check import RenameCheck
from momlint.deployments.changes.renames.files import is_scanned
from momlint.deployments.changes.renames.mentions import replacements_in
from momlint.findings import Finding
from momlint.run.checking import Run
from momlint.run.options import Arguments, comparison_arguments_of
from momlint.source.decoding import Text, decode
from momlint.source.revisions.git import SUBMODULE, GitRepository, TreeEntry, blob_reader, edited_files
from momlint.source.revisions.hunks import moved_files

MAX_BYTES = MAX_MEGABYTES * MEGABYTE
ReadBlob = Callable[[TreeEntry], bytes]


def replaces_mention(commit: str, read_blob: ReadBlob) -> bool:
    """Return whether a commit replaces a mention. This needs no checkout."""
    fields = git("diff-tree", "-r", "-z", f"{commit}^", commit).split("\0")[:-1]
    entries, by_status = {}, {status: list[str]() for status in "ADMT"}
    for header, file in zip(fields[::2], fields[1::2], strict=True):
        old_mode, mode, old_id, new_id, status = header[1:].split()
        if SUBMODULE not in (old_mode, mode) and (status == "D" or is_scanned(file)):
            entries[old_name(file)], entries[file] = TreeEntry(old_mode, old_id), TreeEntry(mode, new_id)
            by_status[status].append(file)

    def read(file: str) -> Text:
        return decode(read_blob(entries[file]))[0]

    origins = moved_files(by_status["A"], by_status["D"], read) | {file: file for file in by_status["M"]}
    return any(any(replacements_in(file, read(old_name(old)).lines, read(file).lines)) for file, old in origins.items())


def check_out(commit: str) -> None:
    """Check a commit out. If a partial copy of the repository lacks some files, say so and go on without them."""
    try:
        git("checkout", "--quiet", "--force", "--detach", commit)
    except CalledProcessError:
        if not git("rev-parse", "HEAD").startswith(commit):
            raise
        missing = git("ls-files", "--deleted", "-z").split("\0")[:-1]
        git("update-index", "--skip-worktree", "--", *missing)
        print(f"{commit[:8]}: {len(missing)} files are missing", file=sys.stderr)


def findings_of(commit: str, read_blob: ReadBlob) -> list[Finding]:
    """Check a commit out, and return the findings of the rule."""
    check_out(commit)
    run = Run(Arguments([os.curdir], allow_empty=True))
    edited, workspace = edited_files(GitRepository(Path.cwd()), "HEAD^", MAX_BYTES), run.options.workspace()

    def read(file: str) -> Text | None:
        return decode(read_blob(edited.old_files[plain_name(file)]))[0] if is_old(file) else text_of(file, workspace)

    with run.inputs.reading():
        arguments = comparison_arguments_of(run.arguments)
        return RenameCheck(edited, arguments, set(), read, run.options).check(run.inputs.units(), []).findings


def replay(source: Path, last: str, count: int) -> Iterator[str]:
    """Yield a line for each finding and each unreadable commit, and then the totals."""
    with in_temporary_clone(source):
        commits = git("rev-list", "--first-parent", "--min-parents=1", f"--max-count={count}", last).split()
        replacing = 0
        with blob_reader(GitRepository(Path.cwd()), last, MAX_BYTES) as read_blob:
            for commit in commits:
                try:
                    if replaces_mention(commit, read_blob):
                        replacing += 1
                        yield from (_described(commit, finding) for finding in findings_of(commit, read_blob))
                except (UsageError, CalledProcessError) as error:  # A partial copy of a repository lacks some files.
                    yield f"{commit[:8]}\tunreadable\t{error}"
    yield f"{source}\t{''.join(commits[:1])[:8]}\t{len(commits)} commits\t{replacing} replace a mention"


def _described(commit: str, finding: Finding) -> str:
    other = finding.related[0]
    places = f"{finding.file}:{finding.span.start.line}\t{other.file}:{other.span.start.line}"
    return f"{commit[:8]}\t{finding.severity}\t{finding.message}\t{places}"


def main() -> None:
    """Replay each repository from its newest commit."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("repositories", nargs="+", type=Path)
    parser.add_argument("--commits", type=int, default=300)
    parser.add_argument("--last", default="HEAD", help="the newest commit")
    options = parser.parse_args()
    for repository in options.repositories:
        for line in replay(repository.resolve(), options.last, options.commits):
            print(line, flush=True)


if __name__ == "__main__":
    main()

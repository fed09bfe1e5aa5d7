"""Replay the history of a repository, and print the errors and warnings that ``check --base`` adds to each commit.

    python -m bench.accuracy.replay_changes REPOSITORY [--commits 300] [--last HEAD] [--below FOLDER]

Each commit of the first-parent history is checked against its parent, in a temporary clone. A check covers the folders
of the commit's configuration files. The output has one tab-separated line for each finding.

To repeat the study, replay the 300 commits up to each of these:

- utilitywarehouse/kafka-cluster-config, 4d28f108
- DiSSCo/dissco-core-deployment, 744a105e
- operate-first/apps, bb1d307c
"""

from __future__ import annotations

import argparse
import contextlib
import os
import subprocess
import sys
import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path, PurePosixPath

from momlint.base.old_files import is_old
from momlint.checking.base_revision import is_terraform, may_supply_values
from momlint.checking.suppressions import CHANGE_RULES
from momlint.findings import Finding, Severity
from momlint.findings.baseline import NEVER
from momlint.run.checking import Run
from momlint.run.options import Arguments


def git(*arguments: str) -> str:
    """Run Git in the current folder, without hooks, and return its output."""
    command = ["git", "-c", f"core.hooksPath={os.devnull}", *arguments]
    return subprocess.run(command, check=True, capture_output=True).stdout.decode(errors="surrogateescape")


@contextlib.contextmanager
def in_temporary_clone(source: Path) -> Iterator[None]:
    """Enter a temporary clone of a repository. Nothing is checked out yet."""
    source = source.resolve()
    with tempfile.TemporaryDirectory() as temporary, contextlib.chdir(temporary):
        git("clone", "--quiet", "--shared", "--no-checkout", str(source), ".")
        yield


def touched_folders(commit: str, below: str) -> list[str]:
    """Return the outermost folders in which a commit edits configuration. At the top, only Terraform counts."""
    files = git("diff", "--name-only", "--no-renames", "-z", f"{commit}^", commit, "--", below).split("\0")
    paths = [PurePosixPath(file) for file in files if may_supply_values(file)]
    folders = {path.parent for path in paths if path.parent.parts or is_terraform(path.name)}
    return sorted(str(folder) for folder in folders if folders.isdisjoint(folder.parents))


def added_findings(folders: list[str]) -> list[Finding]:
    """Return the findings of the checked-out commit that a check without a base lacks."""
    report = Run(Arguments(folders, engine="graph", allow_empty=True, base="HEAD^")).check()
    for failure in report.failures:
        print(failure, file=sys.stderr)
    return [finding for finding in report.findings if is_about_change(finding)]


def is_about_change(finding: Finding) -> bool:
    """Return whether a finding is an effect, follows from an object of the base, or says that a check has failed."""
    files = (finding.stable_location[0], *(place.file for place in (*finding.related, *finding.steps)))
    return finding.code in CHANGE_RULES or finding.code in NEVER or any(map(is_old, files))


def main() -> None:
    """Replay the commits from the oldest to the newest."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("repository", type=Path)
    parser.add_argument("--commits", type=int, default=300)
    parser.add_argument("--last", default="HEAD", help="the newest commit")
    parser.add_argument("--below", default=".", help="replay only the commits and files in this folder")
    options = parser.parse_args()
    counts = Counter[Severity]()
    with in_temporary_clone(options.repository):
        selection = "--first-parent", "--min-parents=1", f"--max-count={options.commits}", "--reverse"
        commits = git("rev-list", *selection, options.last, "--", options.below).split()
        for commit in commits:
            if folders := touched_folders(commit, options.below):
                git("checkout", "--quiet", "--force", "--detach", commit)
                for finding in added_findings(folders):
                    counts[finding.severity] += 1
                    if finding.severity is not Severity.NOTE:
                        place = f"{finding.file}:{finding.span.start.line}"
                        print(commit[:8], finding.severity, finding.code, place, finding.message, sep="\t", flush=True)
    totals = ", ".join(f"{counts[severity]} {severity}s" for severity in Severity)
    print(f"{len(commits)} commits: {totals}; {sum(os.times()[:4]):.0f} CPU s", file=sys.stderr)


if __name__ == "__main__":
    main()

"""Rename a name on one line and then in every file, and print what ``check --base`` reports.

    python -m bench.accuracy.renames.edits TABLE FOLDER

Each row of the table has a repository, a commit, a file, a line, and the old and new name. FOLDER has a clone of each
repository, as ``OWNER+NAME``. The edits are made in a temporary clone. `seconds` is the CPU time that the rule takes
for the edit of one line, without the start of Python and the imports.

For unseen.tsv, a text search found one or two names that several services of a repository share. The edits are the
first two lines, in a random order, on which such a name takes effect. Repositories without such a name are omitted.
"""

from __future__ import annotations

import argparse
import csv
import re
import statistics
import time
from collections import Counter
from collections.abc import Mapping
from pathlib import Path
from typing import Any
from unittest.mock import patch

from bench.accuracy.renames.replay import check_out
from bench.accuracy.replay_changes import git, in_temporary_clone
from momlint.checking import FileResult
from momlint.deployments.changes.renames.check import RenameCheck
from momlint.findings import OWN_FAULT
from momlint.run.checking import Run
from momlint.run.options import Arguments


def checked() -> tuple[str, float]:
    """Return the worst severity of the rule in the work tree, and its CPU seconds."""
    seconds, check = [], RenameCheck.check

    def timed(*arguments: Any) -> FileResult:
        start = time.process_time()
        result = check(*arguments)
        seconds.append(time.process_time() - start)
        return result

    with patch.object(RenameCheck, "check", timed):
        report = Run(Arguments(["."], engine="graph", allow_empty=True, base="HEAD")).check()
    if faults := [finding.message for finding in report.findings if finding.code == OWN_FAULT]:
        raise RuntimeError(faults[0])
    return min((str(finding.severity) for finding in report.findings if finding.code == "MOM850"), default="none"), sum(
        seconds
    )


def results_of(row: Mapping[str, str]) -> tuple[str, str, float]:
    """Return the result of a row's rename on one side, that on every side, and the seconds of the first."""
    old = re.compile(rb"(?:(?<![\w./-])|(?<=:-))%b(?![\w./-])" % re.escape(row["old"].encode()))
    new, path, index = row["new"].encode(), Path(row["file"]), int(row["line"]) - 1
    lines = path.read_bytes().split(b"\n")
    lines[index], count = old.subn(new, lines[index], count=1)
    if not count:
        raise ValueError(f"{path}:{row['line']} lacks `{row['old']}`")
    path.write_bytes(b"\n".join(lines))
    one_side, seconds = checked()
    for file in map(Path, git("ls-files", "-z").split("\0")[:-1]):
        if file.is_file() and not file.is_symlink():
            file.write_bytes(old.sub(new, file.read_bytes()))
    return one_side, checked()[0], seconds


def main() -> None:
    """Print a line for each row, and the totals."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("table", type=Path)
    parser.add_argument("folder", type=Path)
    options = parser.parse_args()
    results = []
    for row in csv.DictReader(options.table.read_text(encoding="utf-8").splitlines(), delimiter="\t"):
        with in_temporary_clone(options.folder / row["repository"]):
            check_out(row["commit"])
            results.append(results_of(row))
        print(
            row["repository"],
            f"{row['file']}:{row['line']}",
            *results[-1][:2],
            f"{results[-1][2]:.2f}",
            sep="\t",
            flush=True,
        )
    one_side, every_side, seconds = zip(*results, strict=True)
    print(f"one side: {dict(Counter(one_side))}; every side: {dict(Counter(every_side))}")
    print(f"seconds: median {statistics.median(seconds):.2f}, most {max(seconds):.2f}")


if __name__ == "__main__":
    main()

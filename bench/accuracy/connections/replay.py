"""Replay listed commits, and write the errors and warnings that ``check . --base PARENT`` adds to ``check .``.

    python -m bench.accuracy.connections.replay COMMITS FOLDER RESULTS [--jobs 1] [--timeout 60]

COMMITS is a table from `commits`. FOLDER has a clone of each repository, as ``OWNER+NAME``. The commits are checked out
in a temporary clone. Both checks use the graph engine, because the solver only confirms its results. The plain check
runs only if the other one has an error or a warning.

RESULTS gets these kinds of row after each commit. A second run skips the commits that have a ``done`` row.

=========================== ====================================================================================
``error``, ``warning``      A finding that the plain check lacks, or has with a lower severity.
``MOM9xx``                  A finding which says that a check is incomplete or has failed.
``exit 2``                  The check with a base wrote a report, but exited with 2.
``timeout``, ``no report``  One of the checks took too long, or crashed. The commit has no other result.
``no checkout``             Git could not check the commit out.
``done``                    The last row of each commit. Its message has the CPU seconds.
=========================== ====================================================================================
"""

from __future__ import annotations

import argparse
import csv
import multiprocessing
import os
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path
from subprocess import CalledProcessError
from typing import NamedTuple

from bench.accuracy.forked import Finding, added_findings, check_in_fork, place_of
from bench.accuracy.replay_changes import git, in_temporary_clone

_KINDS = ("done", "error", "warning", "MOM9xx", "exit 2", "timeout", "no report", "no checkout")
_USAGE_ERROR = 2


class Row(NamedTuple):
    """The columns of the results that follow the repository and the commit."""

    kind: str
    code: str = ""
    file: str = ""
    line: str = ""
    message: str = ""


def _row(kind: str, finding: Finding) -> Row:
    code, file, line = place_of(finding)
    return Row(kind, code, file, str(line), finding["message"])


def rows_for(commit: str, cache: str, seconds: float) -> Iterator[Row]:
    """Check a commit out in the current folder, and yield its results."""
    try:
        check_out(commit)
    except CalledProcessError as error:
        yield Row("no checkout", message=error.stderr.decode(errors="replace"))
        return
    options = ["--allow-empty", "--engine", "graph", "--cache-dir", cache, "-j", "1"]
    compared = check_in_fork(Path.cwd(), [*options, "--base", "HEAD^"], seconds)
    if compared.findings is None:
        yield Row(compared.problem, message=f"with --base: {compared.stderr}")
        return
    if compared.exit_code == _USAGE_ERROR:
        yield Row("exit 2", message=compared.stderr)
    findings = []
    for finding in compared.findings:
        if finding["code"].startswith("MOM9"):
            yield _row("MOM9xx", finding)
        if finding["severity"] != "note":
            findings.append(finding)
    if not findings:
        return
    plain = check_in_fork(Path.cwd(), options, seconds)
    if plain.findings is None:
        yield Row(plain.problem, message=f"without --base: {plain.stderr}")
        return
    for finding in added_findings(plain.findings, findings):
        yield _row(finding["severity"], finding)


def replay(clone: Path, commits: list[str], results: Path, seconds: float) -> None:
    """Append the rows of each commit in one write, so that several processes can share the file."""
    with in_temporary_clone(clone), tempfile.TemporaryDirectory() as cache, results.open("ab", buffering=0) as output:
        for commit in commits:
            start = sum(os.times()[:4])
            rows = list(rows_for(commit, cache, seconds))
            rows.append(Row("done", message=f"{sum(os.times()[:4]) - start:.2f}"))
            text = "".join(_line(clone.name, commit, *row) for row in rows)
            output.write(text.encode(errors="replace"))


def _line(*fields: str) -> str:
    return "\t".join(" ".join(field.split()) for field in fields) + "\n"


def print_totals(results: Path) -> None:
    """Print the number of rows and of commits of each kind."""
    rows = rows_of(results)
    counts = Counter(row["kind"] for row in rows)
    print("kind", "rows", "commits", "repositories", sep="\t")
    for kind in _KINDS:
        commits = {(row["repository"], row["commit"]) for row in rows if row["kind"] == kind}
        print(kind, counts[kind], len(commits), len({repository for repository, _ in commits}), sep="\t")
    print(f"{sum(float(row['message']) for row in rows if row['kind'] == 'done'):.0f} CPU s")


def rows_of(table: Path) -> list[dict[str, str]]:
    """Return the rows of a tab-separated table in which quotes are ordinary text."""
    with table.open(encoding="utf-8", newline="") as lines:
        return list(csv.DictReader(lines, delimiter="\t", quoting=csv.QUOTE_NONE, restval=""))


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


def main(arguments: Sequence[str] | None = None) -> None:
    """Replay the commits that have no result yet, and print the totals."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("commits", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("results", type=Path)
    parser.add_argument("--jobs", type=int, default=1, help="the number of repositories to replay at once")
    parser.add_argument("--timeout", type=float, default=60, metavar="SECONDS", help="the limit for each check")
    options = parser.parse_args(arguments)
    results = options.results.resolve()
    if not results.exists():
        results.write_text(_line("repository", "commit", *Row._fields), encoding="utf-8")
    done = {(row["repository"], row["commit"]) for row in rows_of(results) if row["kind"] == "done"}
    pending = defaultdict(list)
    for row in rows_of(options.commits):
        if (row["repository"], row["commit"]) not in done:
            pending[options.folder.resolve() / row["repository"]].append(row["commit"])
    with ProcessPoolExecutor(options.jobs, multiprocessing.get_context("fork")) as pool:
        replays = [pool.submit(replay, clone, commits, results, options.timeout) for clone, commits in pending.items()]
        for future in replays:
            future.result()
    print_totals(results)


if __name__ == "__main__":
    main()

"""Make recorded edits one at a time, and count those to which ``check . --base HEAD`` adds an error or a warning.

    python -m bench.accuracy.connections.edits TABLES FOLDER [--only TEXT]

TABLES is a folder with the tables that `recorded` describes. FOLDER has a clone of each repository, as ``OWNER+NAME``.
The edits are made in a temporary clone. Each result is compared with the same command on the unedited commit.
"""

from __future__ import annotations

import argparse
from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from itertools import groupby
from pathlib import Path

from bench.accuracy.connections.recorded import LineNumbers, RecordedEdit, apply, read_edits
from bench.accuracy.forked import Check, Finding, added_findings, check_in_fork, place_of
from bench.accuracy.ordinary.checking import OUTCOMES
from bench.accuracy.renames.replay import check_out
from bench.accuracy.replay_changes import in_temporary_clone

_OPTIONS = ("--base", "HEAD", "--allow-empty", "--no-cache", "-j", "1")


def moved(findings: list[Finding], numbers: LineNumbers) -> list[Finding]:
    """Return the findings at the lines that they have after an edit. Those on removed lines are dropped."""
    remaining = []
    for finding in findings:
        _, file, line = place_of(finding)
        if file not in numbers or not line:
            remaining.append(finding)
        elif line in numbers[file]:
            remaining.append(finding | {"span": {"start": {"line": numbers[file][line]}}})
    return remaining


def outcome_of(edit: RecordedEdit, before: Check) -> str:
    """Make an edit in a clean checkout, print its result, and return one of `OUTCOMES`."""
    check_out(edit.commit)
    numbers = apply(edit)
    after = check_in_fork(Path.cwd(), _OPTIONS)
    added = []
    if before.findings is None or after.findings is None:
        outcome = "no report"
    elif added := added_findings(moved(before.findings, numbers), after.findings):
        outcome = "fails" if added[0]["severity"] == "error" else "warns"
    else:
        outcome = "passes"
    codes = ",".join(dict.fromkeys(finding["code"] for finding in added)) or "-"
    exit_codes = f"exit {before.exit_code} -> {after.exit_code}"
    print(edit.repository, edit.name, edit.label, edit.side, edit.kind, outcome, codes, exit_codes, sep="\t")
    for finding in added:
        code, file, line = place_of(finding)
        print(f"  {finding['severity']} {code} {file}:{line}: {finding['message']}")
    for check in (before, after):
        if check.problem:
            print(f"  {check.problem}: {check.stderr}")
    return outcome


def outcomes_of(edits: list[RecordedEdit], folder: Path) -> Iterator[tuple[RecordedEdit, str]]:
    """Yield each edit with its outcome."""
    for (repository, commit), group in groupby(edits, lambda edit: (edit.repository, edit.commit)):
        with in_temporary_clone(folder / repository):
            check_out(commit)
            before = check_in_fork(Path.cwd(), _OPTIONS)
            for edit in group:
                yield edit, outcome_of(edit, before)


def main(arguments: Sequence[str] | None = None) -> None:
    """Print the result of each edit, and the totals."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("tables", type=Path)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--only", default="", metavar="TEXT", help="only the repositories with this in their name")
    options = parser.parse_args(arguments)
    edits = [edit for edit in read_edits(options.tables) if options.only in edit.repository]
    totals: dict[str, Counter[str]] = defaultdict(Counter)
    for edit, outcome in outcomes_of(edits, options.folder):
        totals[edit.label][outcome] += 1
        totals[f"{edit.label}, {edit.side}"][outcome] += 1
    print("\nedits", *OUTCOMES, sep="\t")
    for name, counts in sorted(totals.items()):
        print(name, *(counts[outcome] for outcome in OUTCOMES), sep="\t")


if __name__ == "__main__":
    main()

"""Checks a copy of a checkout after each edit. Every check is a fork of this process, which saves the imports."""

from __future__ import annotations

import gc
import shutil
import tempfile
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple

from bench.accuracy.forked import Finding, check_in_fork, place_of
from bench.accuracy.ordinary.edits import Edit
from bench.accuracy.ordinary.lines import read_text, write_text
from momlint.cli import main

OUTCOMES = ("fails", "warns", "passes", "no report")


class Result(NamedTuple):
    """One of `OUTCOMES`, and the new finding that decides it."""

    outcome: str
    finding: str = ""


def results_of(checkout: Path, edits: Iterable[Edit], base: str | None = None) -> Iterator[tuple[Edit, Result]]:
    """Yield the result of each edit, also compared with the Git revision `base`. The checkout itself is only read."""
    with tempfile.TemporaryDirectory() as folder:
        options = ["--no-cache", "--allow-empty", "--quiet", "-j", "1"]
        options += ["--engine", "graph"]  # z3 only confirms results, and its threads do not survive a fork.
        if any(checkout.rglob("Chart.yaml")):
            options.append("--render")
        copy = shutil.copytree(checkout, Path(folder, "copy", checkout.resolve().name), symlinks=True)
        # Load the code that this checkout needs.
        main(["check", str(checkout.resolve()), *options, "--format", "json", "--output", f"{folder}/report.json"])
        gc.freeze()
        before = check_in_fork(copy, options).findings
        if base:
            options += ["--base", base]
        for edit in edits:
            with applied(edit, copy):
                after = check_in_fork(copy, options).findings
            yield edit, compare(before, after)


@contextmanager
def applied(edit: Edit, folder: Path) -> Iterator[None]:
    """Make an edit in a folder, and undo it afterwards."""
    originals = {line.file: read_text(folder / line.file) for line in edit.changes}
    edited = {file: text.split("\n") for file, text in originals.items()}
    for line, text in edit.changes.items():
        edited[line.file][line.number - 1] = text
    try:
        for file, lines in edited.items():
            write_text(folder / file, "\n".join(lines))
        yield
    finally:
        for file, text in originals.items():
            write_text(folder / file, text)


def compare(before: list[Finding] | None, after: list[Finding] | None) -> Result:
    """Return the worst new finding. A rename rewords old findings, so only severities, codes and lines count."""
    if before is None or after is None:
        return Result("no report")
    known = set(map(_identity, before))
    for severity, outcome in (("error", "fails"), ("warning", "warns")):
        for finding in after:
            if finding["severity"] == severity and _identity(finding) not in known:
                return Result(outcome, f"{finding['code']} {finding['message']}; {finding.get('help', '')}")
    return Result("passes")


def _identity(finding: Finding) -> tuple[str, str, str, int]:
    return finding["severity"], *place_of(finding)

"""Runs ``momlint check`` in a fork of this process, which saves the imports, and compares the findings of two runs."""

from __future__ import annotations

import contextlib
import gc
import json
import multiprocessing
import os
import signal
import sys
import tempfile
from collections.abc import Sequence
from importlib import import_module
from pathlib import Path
from typing import Any, NamedTuple

from momlint.cli import main

MAX_SECONDS = 600
_RANKS = {"note": 0, "warning": 1, "error": 2}
_STDERR = 2

Finding = dict[str, Any]


class Check(NamedTuple):
    """The result of one run."""

    #: None if the run wrote no report.
    findings: list[Finding] | None
    #: None if the run took too long.
    exit_code: int | None
    #: The end of the standard error, on one line.
    stderr: str

    @property
    def problem(self) -> str:
        """Return "timeout", "no report", or nothing."""
        if self.exit_code is None:
            return "timeout"
        return "no report" if self.findings is None else ""


def check_in_fork(folder: Path, options: Sequence[str], seconds: float = MAX_SECONDS) -> Check:
    """Check a folder. This process then imports the modules that the check needed, so the next fork has them."""
    with tempfile.TemporaryDirectory() as temporary:
        output = Path(temporary)
        (output / "stderr").touch()
        process = multiprocessing.get_context("fork").Process(target=_check, args=(folder, options, output))
        process.start()
        assert process.pid is not None
        try:
            process.join(seconds)
            exit_code = process.exitcode
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(process.pid, signal.SIGKILL)  # The group includes Helm and Kustomize.
            process.kill()
            process.join()
        findings = None
        if exit_code is not None and (output / "modules").exists():
            _import((output / "modules").read_text(encoding="utf-8").split())
            if (output / "report.json").exists():
                findings = json.loads((output / "report.json").read_text(encoding="utf-8"))["findings"]
        stderr = (output / "stderr").read_text(encoding="utf-8", errors="replace")
    return Check(findings, exit_code, " ".join(stderr.split())[-500:])


def _check(folder: Path, options: Sequence[str], output: Path) -> None:
    os.setpgrp()
    os.chdir(folder)
    sys.stderr = (output / "stderr").open("w", encoding="utf-8")
    os.dup2(sys.stderr.fileno(), _STDERR)
    gc.disable()
    exit_code = main(["check", ".", *options, "--format", "json", "--output", str(output / "report.json")])
    modules = [name for name in sys.modules if name.startswith("momlint.")]
    (output / "modules").write_text(" ".join(modules), encoding="utf-8")
    sys.exit(exit_code)


def _import(modules: list[str]) -> None:
    if missing := [name for name in modules if name not in sys.modules]:
        for name in missing:
            import_module(name)
        gc.freeze()


def place_of(finding: Finding) -> tuple[str, str, int]:
    """Return the code, file and line of a finding."""
    line = finding["span"]["start"]["line"] if finding.get("span") else 0
    return finding["code"], finding["file"], line


def added_findings(before: list[Finding], after: list[Finding]) -> list[Finding]:
    """Return the errors and warnings of `after` that are new or more severe, errors first.

    An old finding accounts for one finding with its code and line. A rename rewords old findings, so the message
    only decides between several findings on one line.
    """
    added = [finding for finding in after if _RANKS[finding["severity"]]]
    added.sort(key=lambda finding: -_RANKS[finding["severity"]])
    unused = list(before)
    for needs_same_message in (True, False):
        for finding in list(added):
            for old in unused:
                if _accounts_for(old, finding) and (not needs_same_message or old["message"] == finding["message"]):
                    unused.remove(old)
                    added.remove(finding)
                    break
    return added


def _accounts_for(old: Finding, new: Finding) -> bool:
    return place_of(old) == place_of(new) and _RANKS[old["severity"]] >= _RANKS[new["severity"]]

"""Runs `momlint check` in a fork of this process, so that a check does not pay for the imports again.

This process never runs a check itself. So a fork inherits modules, but no results. The cache on disk is off.
"""

from __future__ import annotations

import gc
import importlib
import json
import os
import sys
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import NoReturn

from momlint.cli import main

_CRASHED = 70


@dataclass(frozen=True)
class Run:
    """The exit code and the reports of one check. The CPU time includes its child processes, such as Git and Helm."""

    exit_code: int
    text: str
    github: str
    is_proved: bool
    cpu_seconds: float


def check(folder: Path, *options: str, is_forked: bool = True) -> Run:
    """Check a folder. Without `is_forked`, start a new Python process, as a user does."""
    with tempfile.TemporaryDirectory() as name:
        outputs = Path(name)
        arguments = ["check", ".", "--render", "--no-cache", "--jobs", "1", *options]
        arguments += ["--also", f"github={outputs / 'github'}", "--also", f"json={outputs / 'json'}"]
        sys.stdout.flush()
        child = os.fork()
        if child == 0:
            _run_child(folder, arguments, outputs, is_forked)
        _, status, usage = os.wait4(child, 0)
        written = {path.name: path.read_text(encoding="utf-8") for path in outputs.iterdir()}
    if os.waitstatus_to_exitcode(status) == _CRASHED:
        raise RuntimeError(f"The check of {folder} crashed:\n{written.get('text', '')}")
    _import(written.get("modules", "").split())
    verdict = json.loads(written.get("json", "{}")).get("verdict") or {}
    return Run(
        exit_code=os.waitstatus_to_exitcode(status),
        text=written["text"],
        github=written.get("github", ""),
        is_proved=verdict.get("status") == "proved",
        cpu_seconds=usage.ru_utime + usage.ru_stime,
    )


def _run_child(folder: Path, arguments: Sequence[str], outputs: Path, is_forked: bool) -> NoReturn:
    code = _CRASHED
    try:
        os.chdir(folder)
        with (outputs / "text").open("w", encoding="utf-8") as text:
            sys.stdout = sys.stderr = text
            os.dup2(text.fileno(), 1)
            os.dup2(text.fileno(), 2)
            if not is_forked:
                os.execv(sys.executable, [sys.executable, "-m", "momlint", *arguments])
            inherited = set(sys.modules)
            code = main(arguments)
        (outputs / "modules").write_text(" ".join(_modules_beyond(inherited)), encoding="utf-8")
    finally:
        os._exit(code)


def _modules_beyond(inherited: set[str]) -> list[str]:
    """Name the further modules that this process has imported from files."""
    names = []
    for name, module in list(sys.modules.items()):
        spec = getattr(module, "__spec__", None)
        if name not in inherited and spec is not None and spec.name == name and spec.has_location:
            names.append(name)
    return names


def _import(modules: Sequence[str]) -> None:
    """Import what a fork needed, so that the next fork inherits it."""
    for name in modules:
        importlib.import_module(name)
    # Otherwise the collector of each fork visits, and so copies, all inherited objects.
    gc.freeze()

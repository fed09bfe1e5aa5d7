"""Tests every command with closed, full or broken standard streams, and in a deleted folder."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Iterator
from itertools import product
from pathlib import Path
from typing import Any, NamedTuple

import pytest
import typer.main

from momlint.cli.app import app
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

GOOD = str(CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml")
SITES = str(CHECKOUT / "examples" / "protocols" / "sites" / "report" / "three-sites-1.yaml")
SCRIPT = str(CHECKOUT / "examples" / "protocols" / "sites" / "report" / "one-publisher.txt")
SIX = str(CHECKOUT / "examples" / "topologies" / "simulation" / "six-brokers.yaml")
FAULTS = str(CHECKOUT / "examples" / "topologies" / "simulation" / "short-outage.txt")
GRAPH = {"nodes": [{"id": "a"}, {"id": "b"}], "links": [{"source": "a", "target": "b"}]}


class Case(NamedTuple):
    """A command line, its expected exit code and the streams that it uses."""

    arguments: str
    code: int = 0
    #: A report on standard output.
    prints: bool = True
    #: Standard input.
    reads: bool = False


#: The cases for each command.
CASES = {
    "check": [
        Case(f"check {GOOD}"),
        Case("check nothere.yaml", 2),
        Case(f"check {GOOD} -o report.txt", prints=False),
        Case("check - --max-file-mb 1", 2, reads=True),
    ],
    "inspect": [Case(f"inspect {GOOD}"), Case("inspect - --max-file-mb 1", 2, reads=True)],
    "verify": [Case(f"verify {GOOD}", 1)],
    "plan": [
        Case(f"plan {GOOD}"),
        Case(f"plan {GOOD} -o planned.yaml", prints=False),
        Case("plan", 2, prints=False),
        Case("plan - --max-file-mb 1", 2, reads=True),
    ],
    "trace": [
        Case(f"trace {GOOD} --from 1 --to 2"),
        Case("trace - --from 1 --to 2 --max-file-mb 1", 2, reads=True),
    ],
    "why": [
        Case(f"why {GOOD} --from 1 --to 2"),
        Case("why - --from 1 --to 2 --max-file-mb 1", 2, reads=True),
    ],
    "render": [Case(f"render {GOOD} --to smt2"), Case("render - --to smv --max-file-mb 1", 2, reads=True)],
    "simulate": [
        Case(f"simulate {SITES} --script {SCRIPT}"),
        Case(f"simulate {SITES} --script {SCRIPT} --all -f csv -o deliveries.csv", prints=False),
        Case(f"simulate {SIX} --failures {FAULTS} --until 40"),
        Case(f"simulate - --script {SCRIPT} --max-file-mb 1", 2, reads=True),
    ],
    "import": [Case("import graph.json"), Case("import -", 2, reads=True)],
    "diff": [Case(f"diff {GOOD} {GOOD}"), Case(f"diff {GOOD} - --max-file-mb 1", 2, reads=True)],
    # tests/tools/lsp covers the language server's streams.
    "lsp": [],
    "fix": [
        Case(f"fix {GOOD}"),
        Case("fix nothere.yaml", 2),
        Case("fix - --max-file-mb 1", 2, reads=True),
    ],
    "view": [
        Case(f"view {GOOD}"),
        Case(f"view {GOOD} --svg -o drawing.svg", prints=False),
        Case("view nothere.yaml", 2),
        Case("view - --max-file-mb 1", 2, reads=True),
    ],
    # With a valid path, the studio would keep running.
    "studio": [Case("studio nothere/new.yaml", 2, prints=False)],
    "config show": [Case("config show")],
    "explain": [Case("explain MOM302")],
    "rules": [Case("rules")],
    "schema": [Case("schema")],
    "clean": [Case("clean --cache-dir cache")],
    "init": [Case("init new.yaml", prints=False)],
    "baseline write": [Case(f"baseline write {GOOD} -o known.json", prints=False)],
    # With a file it would start Spark.
    "fleet inventory": [Case("fleet inventory nothere.yaml -o tables", 2, prints=False)],
}
#: Losing this output need not be an error.
HELP = [Case("--version"), Case("baseline write --help")]
READING = [case for cases in CASES.values() for case in cases if case.reads]
WRITING = [case for cases in CASES.values() for case in cases if not case.reads] + HELP
#: Each case starts a process. So every case meets one broken stream, and only these meet the others.
MAIN = [Case(f"check {GOOD}"), Case("baseline write --help")]
MAIN_READING = [case for case in CASES["check"] if case.reads]


def named(value: object) -> str:
    return value.arguments.replace(GOOD, "GOOD") if isinstance(value, Case) else str(value)


def commands(group: Any, before: str = "") -> Iterator[str]:
    """Yield the full name of each command."""
    for name, command in group.commands.items():
        if hasattr(command, "commands"):
            yield from commands(command, f"{before}{name} ")
        else:
            yield f"{before}{name}"


def momlint(case: Case, folder: Path, shell: str, before: str = "") -> subprocess.CompletedProcess[str]:
    """Run a case in `folder` through the shell, between the command `before` and the redirections `shell`."""
    (folder / "graph.json").write_text(json.dumps(GRAPH))
    ran = subprocess.run(
        ["/bin/sh", "-c", f'{before} "$0" -P -m momlint "$@" {shell}', sys.executable, *case.arguments.split()],
        capture_output=True,
        text=True,
        cwd=folder,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
        timeout=HANG_SECONDS,
        check=False,
    )
    for bad in ("Traceback", "internal error:", "Exception ignored"):
        assert bad not in ran.stdout + ran.stderr
    return ran


def test_no_command_is_forgotten() -> None:
    assert set(commands(typer.main.get_command(app))) == set(CASES)
    for name, cases in CASES.items():
        assert all(case.arguments.startswith(name) for case in cases)


@pytest.mark.slow
@pytest.mark.parametrize("case", MAIN, ids=named)
@pytest.mark.parametrize("shell", ["2>/dev/full", "<&- 2>&-"])
@pytest.mark.sample(2)
def test_unwritable_standard_error(case: Case, shell: str, tmp_path: Path) -> None:
    ran = momlint(case, tmp_path, shell)
    assert ran.returncode == case.code
    if case.code == 0:
        assert bool(ran.stdout) == case.prints


@pytest.mark.slow
@pytest.mark.parametrize(
    ("case", "shell"), [*product(WRITING, [">/dev/full"]), *product(MAIN, [">&- 2>&- <&-"])], ids=named
)
@pytest.mark.sample(3)
def test_unwritable_standard_output(case: Case, shell: str, tmp_path: Path) -> None:
    """The exit code changes to 2 only if a report is lost."""
    ran = momlint(case, tmp_path, shell)
    if case in HELP:
        assert ran.returncode in (0, 2)
        return
    assert ran.returncode == (2 if case.prints else case.code)
    if "2>&-" not in shell:
        assert ran.stderr or ran.returncode != 2
        if case.prints and case.code != 2:
            assert ran.stderr.splitlines()[-1].startswith("momlint: error: the report cannot be written: ")


@pytest.mark.slow
@pytest.mark.parametrize("case", MAIN, ids=named)
def test_a_closed_pipe(case: Case, tmp_path: Path) -> None:
    ran = momlint(case, tmp_path, "; echo $? >&3; } 3>&2 | true", before="{")
    assert ran.stderr.splitlines()[-1] == str(case.code)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("case", "shell"),
    [*product(READING, ["<&-"]), *product(MAIN_READING, ["</dev/full", ">/dev/null <&- 2>&-"])],
    ids=named,
)
@pytest.mark.sample(3)
def test_unreadable_standard_input(case: Case, shell: str, tmp_path: Path) -> None:
    """Standard input is closed or endless."""
    ran = momlint(case, tmp_path, shell)
    assert ran.returncode == 2
    if "2>&-" not in shell:
        assert ran.stderr.startswith("momlint: error: ")


@pytest.mark.slow
@pytest.mark.parametrize("case", [case for case in CASES["check"] if not case.reads], ids=named)
def test_a_deleted_working_folder(case: Case, tmp_path: Path) -> None:
    """A command either works without the current folder or reports an error."""
    folder = tmp_path / "gone"
    folder.mkdir()
    ran = momlint(case, folder, "</dev/null", before='rm -r "$PWD" && exec')
    assert ran.returncode in {case.code, 2}
    if ran.returncode == 2:
        assert "momlint: error: " in ran.stderr
    else:
        assert bool(ran.stdout) == case.prints

"""Compares the shell reader with Bash on generated programs: whenever momlint calls a value certain, Bash agrees."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections import Counter
from pathlib import Path

import pytest

from momlint.readers.formats.allow_lists import allow_lists
from tests.readers.formats.scripts.shell_evaluation import evaluate
from tests.readers.formats.scripts.shell_programs import Generator
from tests.support.budget import seeds
from tests.support.timing import HANG_SECONDS

BATCH = 10
#: Bash imports these functions. momlint sees two unknown programs.
ENVIRONMENT = {
    "PATH": os.defpath,
    "LC_ALL": "C",
    "BASH_FUNC_record%%": r"""() { printf '%s\0' "$@" $'\1' >> .log; }""",
    "BASH_FUNC_probe%%": """() { echo "$@"; [ $# != 0 ] || [ "$ANSWER" = 1 ]; }""",
}

pytestmark = pytest.mark.skipif(not shutil.which("bash") and "CI" not in os.environ, reason="bash is not installed")


def bash(*arguments: str, answer: int = 0) -> subprocess.CompletedProcess[str]:
    environment = {**ENVIRONMENT, "ANSWER": str(answer)}
    command = [shutil.which("bash"), *arguments]
    return subprocess.run(
        command, env=environment, input="", capture_output=True, text=True, check=False, timeout=HANG_SECONDS
    )


def compare(seed: int) -> int:
    """Check one program in the current folder, which must be empty. Return the number of certain calls."""
    program = Generator(seed).program()
    run = evaluate(program)
    assert run.problem is None, program
    calls = [call for call in run.shell.calls if call.program == "record"]
    known = [call for call in calls if all(word.known for word in call.words) and not call.state.unmodelled]
    certain = Counter(tuple(word.value for word in call.words[1:]) for call in known if not call.guards)
    Path(".log").touch()
    done = bash("case.sh", answer=seed % 2)
    made = Counter(tuple(entry.split("\0")[:-1]) for entry in Path(".log").read_text().split("\1\0")[:-1])
    # momlint assumes that an unknown command does not end the script with an error.
    if not done.returncode or "set -e" not in program:
        assert not certain - made, f"seed {seed}: {certain - made} is not in {made}\n{done.stderr}\n{program}"
    possible = {tuple(word.value for word in call.words[1:]) for call in known}
    others = [call for call in (*calls, *run.shell.unlikely) if all(call is not other for other in known)]
    open_sites = {call.words[1].value for call in others if call.program == "record"}
    missed = [words for words in made if words not in possible and words[0] not in open_sites]
    assert not missed, f"seed {seed}: momlint missed {missed}\n{program}"
    return certain.total()


@pytest.mark.parametrize("batch", seeds(7))
def test_bash_agrees_with_every_certain_call(batch, tmp_path, monkeypatch):
    counts = []
    for seed in range(batch * BATCH, (batch + 1) * BATCH):
        (tmp_path / str(seed)).mkdir()
        monkeypatch.chdir(tmp_path / str(seed))
        counts.append(compare(seed))
    assert any(counts)


@pytest.mark.parametrize(
    ("section", "listing"),
    [
        ("builtins", "compgen -b"),
        ("keywords", "compgen -k"),
        ("set-options", "compgen -A setopt"),
        ("shopt-options", "compgen -A shopt"),
    ],
)
def test_the_allow_lists_classify_every_name_of_bash(section, listing):
    names, listed = bash("-c", listing).stdout.split(), allow_lists("shell")[section]
    assert names
    assert [name for name in names if listed.find(name) is None] == []
    assert {name for name in listed.names("modelled", "harmless") if name[1:]} <= {*names}

"""Test documented commands that show no output. Run the bash blocks, and parse the other command lines."""

from __future__ import annotations

import os
import re
import shlex
import shutil
import subprocess
import sys
from functools import cache
from pathlib import Path
from typing import Any

import pytest
import typer

from momlint.cli.app import app
from tests.docs.pages import WRITTEN, blocks, name
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

#: Blocks that use these programs need containers or a network, so this module does not run them.
_ELSEWHERE = re.compile(r"\b(docker|pip|pipx|venv|git|ssh)\b")
_FENCED = re.compile(r"^```(bash|sh|yaml)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
_INDENTED = re.compile(r"(?:^    \S.*\n)+", re.MULTILINE)
_LINE = re.compile(r"(?:^|run: |- |&& |pipx run |\$\()\s*(?:\w+=\S+\s+)*(?:\S*/)?momlint ([a-z-].*)")
_INLINE = re.compile(r"`momlint ([^`\n]+)`")
_SHELL = re.compile(r"\s+(#|\||<|>|2>|&&|\\$).*")


def words(text: str) -> list[str]:
    return shlex.split(_SHELL.sub("", text.rstrip(")")), comments=True)


@cache
def program() -> Any:
    return typer.main.get_command(app)


def parsed(given: list[str]) -> None:
    """Parse a command line, and raise an error if its command or an option does not exist."""
    command = program()
    while hasattr(command, "commands"):
        assert given, "which command?"
        if given[0].startswith("-"):
            options = ["--help", *(option for parameter in command.params for option in parameter.opts)]
            assert given[0] in options, f"there is no {given[0]}"
            return
        assert given[0] in command.commands, f"there is no command {given[0]}"
        command, given = command.commands[given[0]], given[1:]
    with command.make_context(command.name, list(given)):
        pass


RUN = [block for block in blocks("bash") if not _ELSEWHERE.search(str(block.values[0]))]


@pytest.mark.parametrize("block", RUN)
@pytest.mark.slow
def test_a_bash_block_runs(block: str, tmp_path: Path) -> None:
    program = tmp_path / "bin" / "momlint"
    program.parent.mkdir()
    program.write_text(f'#!/bin/sh\nexec "{sys.executable}" -m momlint "$@"\n')
    program.chmod(0o755)
    folder = tmp_path / "work"
    for place in ("estates", "overlays", "deploy"):
        shutil.copytree(CHECKOUT / "examples" / "topologies" / "triangle", folder / place)
    done = subprocess.run(
        ["bash", "-euo", "pipefail", "-c", block],
        cwd=folder,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT), "PATH": f"{program.parent}:{os.environ['PATH']}"},
        capture_output=True,
        text=True,
        check=False,
        timeout=HANG_SECONDS,
    )
    assert done.returncode == 0, done.stdout + done.stderr


def command_lines() -> list[Any]:
    found = []
    for path in WRITTEN:
        text = path.read_text(encoding="utf-8")
        parts = [(match.start(2), match[2]) for match in _FENCED.finditer(text)]
        bare = re.sub(r"^```.*?^```$", lambda match: re.sub(r"[^\n]", " ", match[0]), text, flags=re.M | re.S)
        parts += [(match.start(), match[0]) for match in _INDENTED.finditer(bare)]
        for start, part in parts:
            for line in part.replace("\\\n", "  ").splitlines():
                if match := _LINE.search(line):
                    where = f"{name(path)}:{text.count(chr(10), 0, start) + 1}"
                    found.append(pytest.param(match[1], id=f"{where} {match[1]}"))
    return found


@pytest.mark.parametrize("line", command_lines())
def test_a_command_line_parses(line: str) -> None:
    parsed(words(line))


@pytest.mark.parametrize("path", WRITTEN, ids=name)
def test_commands_in_sentences_exist(path: Path) -> None:
    """Allow inline commands to omit arguments, but not to use unknown options."""
    for match in _INLINE.finditer(path.read_text(encoding="utf-8")):
        given = [word for word in words(match[1].replace("…", "").replace("\\|", "/")) if word]
        try:
            parsed(given)
        except Exception as error:
            if type(error).__name__ == "NoSuchOption" or isinstance(error, AssertionError):
                raise AssertionError(f"{match[0]}: {error}") from error


def commands_and_options(group: Any, prefix: str = "") -> set[str]:
    """Return the names of the visible commands and options below a command."""
    names = set()
    for parameter in group.params:
        if not parameter.hidden:
            names.update(option for option in (*parameter.opts, *parameter.secondary_opts) if option.startswith("--"))
    for word, command in getattr(group, "commands", {}).items():
        if not command.hidden:
            names |= {prefix + word, *commands_and_options(command, f"{prefix}{word} ")}
    return names


def test_the_command_pages_name_every_command_and_option() -> None:
    folder = CHECKOUT / "docs" / "reference"
    page = "".join((folder / file).read_text(encoding="utf-8") for file in ("commands.md", "options.md"))
    names = commands_and_options(program())
    assert {name for name in names if not re.search(rf"(`|`[\w ]+ ){name}[` ]", page)} == set()
    assert set(re.findall(r"`(--[a-z-]+)", page)) - names == {"--help"}

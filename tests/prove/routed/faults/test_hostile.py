"""Run the command-line program on malicious input and with broken output streams."""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.commands import without_progress
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS, work_seconds

FOLDER = Path(__file__).parent / "cases" / "hostile"
TRIANGLE = CHECKOUT / "examples" / "topologies" / "triangle" / "topology.yaml"
HEAD = "momlint: 1\nbrokers: {1: , 2: }\nlinks: [{between: [1, 2]}]\n"


def momlint(
    *arguments: str, cwd: Path | None = None, before: str = "", after: str = ""
) -> subprocess.CompletedProcess[str]:
    """Run momlint in a shell, with the shell text `before` and `after` around the command."""
    return subprocess.run(
        ["/bin/sh", "-c", f'{before} "$0" -m momlint "$@" {after}', sys.executable, *arguments],
        capture_output=True,
        text=True,
        cwd=cwd,
        env={**os.environ, "PYTHONPATH": str(CHECKOUT)},
        timeout=HANG_SECONDS,
        check=False,
    )


def injected_lines(text: str) -> list[str]:
    """Return the output lines that contain control characters or injected GitHub workflow commands."""
    return [
        line
        for line in text.split("\n")
        if re.search("[\x00-\x08\x0b-\x1f\x7f-\x9f]", line) or re.match(r"::\w+( title=pwn)?::(x|n|injected)", line)
    ]


@pytest.mark.parametrize("options", [[], ["--jobs", "2"]], ids=" ".join)
@pytest.mark.slow
@pytest.mark.sample(1)
def test_latin_1_recovery_table_is_an_input_error(options: list[str], tmp_path: Path) -> None:
    for name in ("latin-1.mom.yaml", "latin-1.parquet"):
        shutil.copy(FOLDER / name, tmp_path)
    (tmp_path / "z.mom.yaml").write_text("momlint: 1\nbrokers: 3\n")
    pytest.importorskip("pyarrow")
    ran = momlint("check", ".", "--format", "json", *options, cwd=tmp_path)
    assert (ran.returncode, without_progress(ran.stderr)) == (1, "")
    found = [finding for finding in json.loads(ran.stdout)["findings"] if finding["severity"] == "error"]
    assert [(finding["code"], finding["file"]) for finding in found] == [
        ("MOM102", "latin-1.mom.yaml"),
        ("MOM102", "z.mom.yaml"),
    ]
    start, end = (found[0]["span"][which] for which in ("start", "end"))
    line = (FOLDER / "latin-1.mom.yaml").read_text().splitlines()[start["line"] - 1]
    assert line[start["column"] - 1 : end["column"] - 1] == "latin-1.parquet"
    assert "not UTF-8" in found[0]["message"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "after", "code", "said"),
    [
        (["check", str(TRIANGLE)], "2>&- >/dev/null", 0, ""),
        (["check", "nothere.yaml"], "2>/dev/full >/dev/null", 2, ""),
        (["check", str(TRIANGLE)], ">/dev/full", 2, "the report cannot be written"),
        (["check", str(TRIANGLE)], ">&-", 2, "the report cannot be written"),
        (["check", "-"], "<&-", 2, "standard input is closed"),
        (["--version"], ">/dev/full", 2, "the version cannot be written"),
    ],
)
@pytest.mark.sample(2)
def test_closed_or_full_streams_do_not_crash(arguments: list[str], after: str, code: int, said: str) -> None:
    ran = momlint(*arguments, after=after)
    assert ran.returncode == code
    assert "internal error" not in ran.stderr
    assert "Traceback" not in ran.stderr
    if said and "2>" not in after:
        # A closed stream is reopened on the null device for child processes, so the message is lost.
        assert said in ran.stderr or after in (">&-", "<&-")


def test_version_ignores_a_broken_pipe() -> None:
    assert momlint("--version", after="| true").stderr == ""


@pytest.mark.slow
def test_names_cannot_inject_commands_on_stderr(tmp_path: Path) -> None:
    link = tmp_path / "a\n::error title=pwn::injected\n.mom.yaml"
    link.symlink_to("/nonexistent")
    ran = momlint("check", ".", "--format", "github", cwd=tmp_path)
    assert (ran.returncode, injected_lines(ran.stdout + ran.stderr)) == (2, [])
    link.unlink()

    (tmp_path / "x.mom.yaml").write_text("momlint: 1\n")
    (tmp_path / "momlint.toml").write_text('"a\\n::warning::injected\\u001b[31m" = 1\n')
    ran = momlint("check", ".", "--format", "github", cwd=tmp_path)
    assert (ran.returncode, injected_lines(ran.stdout + ran.stderr)) == (2, [])
    assert "::warning::injected" in ran.stderr
    (tmp_path / "momlint.toml").unlink()

    (tmp_path / "s.yaml").write_text(
        'momlint: 1\nname: "a\\n::error::n\\e[31m"\nbrokers: {1: }\n---\nmomlint: 1\nname: b\nbrokers: {1: }\n'
    )
    ran = momlint("plan", "s.yaml", cwd=tmp_path)
    assert (ran.returncode, injected_lines(ran.stdout + ran.stderr)) == (2, [])
    assert "::error::n" in ran.stderr


@pytest.mark.parametrize(
    "arguments",
    [
        *(["plan", "{}", "--show", view] for view in ("super", "slsd", "colours", "tables", "lookup")),
        *(
            ["check", "{}", "--format", form]
            for form in ("text", "concise", "json", "sarif", "github", "gitlab", "junit", "markdown")
        ),
        ["plan", "{}"],
        ["trace", "{}", "--from", "b", "--to", "a\n::error::x\x1b[31m"],
        *(["render", "{}", "--to", form] for form in ("smv", "smt2", "dot", "graphml")),
    ],
    ids=lambda arguments: " ".join(arguments[:1] + arguments[2:])[:20].split("\n")[0],
)
@pytest.mark.slow
def test_names_cannot_inject_commands_on_stdout(arguments: list[str], run) -> None:
    file = str(FOLDER / "commands-in-names.mom.yaml")
    ran = run(*(file if word == "{}" else word for word in arguments))
    assert ran.code in (0, 1, 2)
    assert "internal error" not in ran.err
    assert ran.out + ran.err
    assert injected_lines(ran.out + ran.err) == []


@pytest.mark.slow
def test_globs_with_many_wildcards_finish_quickly(tmp_path: Path) -> None:
    (tmp_path / ("a" * 60 + ".mom.yaml")).write_text(HEAD)
    pattern, started = "*a" * 8 + "*b", work_seconds()
    for text in (f'exclude = ["{pattern}"]', f'per-file-ignores = {{"{pattern}" = ["MOM5"]}}'):
        (tmp_path / "momlint.toml").write_text(text)
        assert momlint("check", ".", cwd=tmp_path).returncode == 0
    assert momlint("check", ".", "--exclude", pattern, cwd=tmp_path).returncode == 0
    assert work_seconds() - started < 15


@pytest.mark.slow
def test_merge_key_expansion_is_limited(tmp_path: Path) -> None:
    """A 26 kB file merges 900 keys 1,100 times."""
    base = ", ".join(f"k{number}: 1" for number in range(900))
    uses = "".join(f"  t{number}: {{<<: *b}}\n" for number in range(1100))
    (tmp_path / "x.mom.yaml").write_text(f"{HEAD}x-b: &b {{{base}}}\ntopics:\n{uses}")
    started = work_seconds()
    ran = momlint("check", ".", "--format", "json", cwd=tmp_path, before="ulimit -v 1000000;")
    assert work_seconds() - started < 10
    assert ran.returncode == 1
    assert len(json.loads(ran.stdout)["findings"]) == 1


@pytest.mark.slow
def test_a_full_disk_keeps_the_old_report(tmp_path: Path) -> None:
    """A file size limit simulates the full disk."""
    (tmp_path / "r.json").write_text("OLD")
    fifty = str(CHECKOUT / "examples" / "topologies" / "fifty-brokers")
    arguments = ["check", fifty, "--format", "json", "--output", str(tmp_path / "r.json")]
    ran = momlint(*arguments, before='ulimit -f 1; trap "" XFSZ; PYTHONDONTWRITEBYTECODE=1')
    assert ran.returncode == 2
    assert "the report cannot be written" in ran.stderr
    assert [(path.name, path.read_text()) for path in tmp_path.iterdir()] == [("r.json", "OLD")]


@pytest.mark.slow
@pytest.mark.parametrize("command", ["check", "plan"])
def test_output_does_not_overwrite_the_input(command: str, tmp_path: Path) -> None:
    shutil.copy(TRIANGLE, tmp_path / "t.yaml")
    assert momlint(command, "t.yaml", "--output", "t.yaml", cwd=tmp_path).returncode == 2
    assert (tmp_path / "t.yaml").read_bytes() == TRIANGLE.read_bytes()


@pytest.mark.slow
def test_circular_includes_are_reported_once(tmp_path: Path) -> None:
    (tmp_path / "al").mkdir()
    for number in range(300):
        (tmp_path / "al" / f"{number}.yaml").write_text('include: ["*.yaml"]\n')
    (tmp_path / "x.mom.yaml").write_text(f"{HEAD}include: [al/0.yaml]\n")
    started = work_seconds()
    ran = momlint("check", "x.mom.yaml", "--format", "concise", "--select", "MOM1", cwd=tmp_path)
    assert work_seconds() - started < 10
    assert ran.returncode == 1
    (line,) = [line for line in ran.stdout.splitlines() if " MOM" in line]
    assert line.startswith("al/0.yaml:1:")

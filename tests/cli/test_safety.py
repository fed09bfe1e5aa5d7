"""Tests that commands keep an edit that is saved while they run, and print commands that a shell accepts."""

from __future__ import annotations

import os
import pkgutil
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from momlint.base import writing
from momlint.base.shell_words import shell_path
from momlint.report.worded_verdict import folded
from tests.cli.topologies import GOOD
from tests.support.commands import Run
from tests.support.paths import CHECKOUT
from tests.support.repositories import write

RING = "momlint: 1\nbrokers: [a, b, c]\nlinks: [[a, b], [b, c], [c, a]]\nfailures:\n  tolerate: {links: 1}\n"
NAMES = ["my shop $(date)", "it's", "-v", "a`id`b", "a\nb\x1b", "##[error]", "*", "~", "é \\n"]


@pytest.fixture(autouse=True)
def _in_temporary_folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("command", "step"),
    [
        ("fix", "momlint.tools.fixing.fixer.Fixer.fix_units"),
        ("check --fix", "momlint.tools.fixing.fixer.Fixer.fix_units"),
        ("plan --in-place ring.yaml", "momlint.cli.plan._section"),
        ("plan --in-place ring.yaml --output routes.csv", "momlint.cli.plan._make_plan"),
        ("init --force ring.yaml", "momlint.cli.drafting.requirements.from_brokers"),
        ("baseline write --output known.txt", "momlint.cli.checking.baseline.all_findings"),
    ],
)
def test_a_file_that_is_saved_meanwhile_is_kept(
    run: Run, monkeypatch: pytest.MonkeyPatch, command: str, step: str
) -> None:
    write({"ring.yaml": RING, "known.txt": ""})
    for name in ("north.conf", "south.conf"):
        shutil.copy(CHECKOUT / "examples" / "products" / "bridges" / name, name)
    saved = {name: Path(name).read_text() + "# saved\n" for name in os.listdir()}
    real_step = pkgutil.resolve_name(step)

    def step_then_save(*arguments: object, **options: object) -> object:
        result = real_step(*arguments, **options)
        write(saved)
        return result

    monkeypatch.setattr(step, step_then_save)
    ran = run(*command.split())
    assert (ran.code, "it changed while momlint ran" in ran.err) == (2, True), ran.err
    assert {path.name: path.read_text() for path in Path().iterdir() if path.is_file()} == saved


@pytest.mark.parametrize("now", ["edited", None])
def test_one_changed_file_stops_all_rewrites(now: str | None) -> None:
    files = {"a": "old", "c": "old"} | ({"b": now} if now else {})
    write(files)
    with pytest.raises(writing.FileChanged) as refusal:
        writing.rewrite_files([writing.Rewrite(name, b"old", b"new") for name in "abc"])
    assert refusal.value.filename == "b"
    assert {path.name: path.read_text() for path in Path().iterdir()} == files


def words_in_bash(command: str) -> list[str]:
    ran = subprocess.run(["bash", "-c", f"printf '%s\\0' {command}"], capture_output=True, check=True)
    return os.fsdecode(ran.stdout).split("\0")[:-1]


@pytest.mark.slow
@pytest.mark.skipif(shutil.which("bash") is None, reason="needs bash")
@pytest.mark.parametrize("folder", NAMES)
def test_a_printed_command_names_the_same_file(run: Run, folder: str) -> None:
    write({f"{folder}/bad.yaml": RING.replace("[c, a]", "[c, z]")})
    for command, name in (("init", "topology.yaml"), ("plan", "bad.yaml")):
        (printed,) = re.findall("`(momlint check [^`]+)`", run(command, "--", f"{folder}/{name}").err)
        _, _, path = words_in_bash(printed)
        assert Path(path).samefile(f"{folder}/{name}")
        assert not path.startswith("-")


@pytest.mark.skipif(shutil.which("bash") is None, reason="needs bash")
def test_a_name_that_is_not_utf8_is_quoted_by_its_bytes() -> None:
    name = os.fsdecode(b"caf\xe9 'a'")
    assert words_in_bash(shell_path(name)) == [name]


def test_wrapping_keeps_a_command_on_one_line() -> None:
    line = "you can run `momlint check 'my shop'` to see all the errors"
    assert folded(line, 20, 0).splitlines() == ["you can run", "`momlint check 'my shop'`", "to see all the", "errors"]


@pytest.mark.parametrize(("name", "header"), [("momlint.toml", ""), ("pyproject.toml", "[tool.momlint]\n")])
def test_settings_may_start_with_a_byte_order_mark(run: Run, name: str, header: str) -> None:
    write({name: f"\ufeff{header}format = 'json'\n", "topology.yaml": GOOD})
    ran = run("check")
    assert (ran.code, ran.out[:1]) == (0, "{")


@pytest.mark.slow
@pytest.mark.parametrize("journey", ["shop", "fleet", "platform", "aws-orders", "ansible-fleet"])
@pytest.mark.sample(3)
def test_a_folder_that_looks_like_a_ci_command(run: Run, journey: str) -> None:
    shutil.copytree(CHECKOUT / "tests" / "journeys" / journey, "some-folder")
    expected = run("check", "--engine=graph").out
    os.rename("some-folder", "::notice::")
    assert run("check", "--engine=graph").out.split() == expected.replace("some-folder", "./::notice::").split()

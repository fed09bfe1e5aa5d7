"""Follow each walkthrough page: write its files, run its commands and compare the output."""

from __future__ import annotations

import re
import shlex
import subprocess
import sys
from pathlib import Path

import pytest

import momlint
from tests.docs.pages import commands, name
from tests.docs.walking import Step, Walk, steps
from tests.support.commands import Run
from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

#: A walkthrough has code blocks whose titles are file names.
WALKTHROUGHS = [
    path
    for path in [CHECKOUT / "README.md", *sorted((CHECKOUT / "docs").rglob("*.md"))]
    if re.search(r'^```\w+ title="', path.read_text(), re.MULTILINE)
]


def test_the_readme_opens_with_the_commands_a_finding_the_written_files_and_a_failing_change() -> None:
    set_up, _, finding, _, written, _, changed, *_ = steps(CHECKOUT / "README.md")
    assert "momlint check examples/designs/kafka-zones.yaml" in set_up.body.splitlines()[0]
    assert set_up.line <= 10
    assert len(re.findall(r"^error\[MOM[0-9]+\]", finding.body, re.MULTILINE)) == 1
    assert "\nProved: " in written.body
    assert "\nWrote " in written.body
    assert "--base main" in changed.body
    assert "MOM855" in changed.body


@pytest.mark.slow
@pytest.mark.parametrize("title", ["topology.yaml", "estate.yaml"])
def test_each_drawn_topology_of_the_readme_is_proved(title: str, tmp_path: Path) -> None:
    (step,) = [step for step in steps(CHECKOUT / "README.md") if step.title == title]
    (tmp_path / title).write_text(step.body, encoding="utf-8")
    assert momlint.check(tmp_path / title).verdict.status.value == "proved"


@pytest.mark.slow
@pytest.mark.parametrize("path", WALKTHROUGHS, ids=name)
def test_a_walkthrough_prints_the_documented_output(
    path: Path, here: Run, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    walk, blocks = Walk(tmp_path, path.read_text(encoding="utf-8")), steps(path)
    done = 0
    for step, after in zip(blocks, [*blocks[1:], Step("", "", "", 0)], strict=True):
        if step.title:
            walk.save(step.language, step.title, step.body)
        elif step.language == "console":
            for command, shown in commands(step.body):
                if walk.prepare(command):
                    continue
                program, *arguments = shlex.split(command)
                assert program == "momlint"
                monkeypatch.chdir(walk.folder)
                ran = here(*arguments)
                assert ran.code in {0, 1, 3}, ran.err
                assert shown.rstrip() == ran.out.rstrip(), f"{name(path)}:{step.line}: {command}"
                done += 1
            if "$ momlint init\n" in step.body and after.language == "yaml" and not after.title:
                assert after.body in (walk.folder / "topology.yaml").read_text(encoding="utf-8"), "the draft differs"
        elif step.language == "python":
            program = subprocess.run(
                [sys.executable, "-"],
                input=step.body,
                cwd=walk.folder,
                env={"PYTHONPATH": str(CHECKOUT), "MOMLINT_NO_CACHE": "1"},
                capture_output=True,
                text=True,
                check=False,
                timeout=HANG_SECONDS,
            )
            assert program.returncode == 0, program.stderr
            if after.language == "text":
                assert after.body.rstrip() == program.stdout.rstrip(), f"{name(path)}:{step.line}"
            done += 1
    assert done, "a page with files runs something on them"


@pytest.mark.parametrize("page", ["README.md", "docs/tutorial.md", "docs/guides/build-an-estate.md"])
def test_each_picture_comes_from_a_command_on_its_page(page: str) -> None:
    text = (CHECKOUT / page).read_text(encoding="utf-8")
    for picture in re.findall(r"!\[.*\]\(.*/(.+)\)", text):
        assert f"--output {picture}\n" in text

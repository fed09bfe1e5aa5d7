"""Compares the shell evaluator with Bash, and tests its limits."""

from __future__ import annotations

import shutil
import subprocess
from pathlib import Path

import pytest

from tests.readers.formats.scripts.shell_evaluation import CASES, PRELUDE, evaluate


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize("case", CASES, ids=range(len(CASES)))
def test_the_output_equals_that_of_bash(case):
    if not shutil.which("bash") or ("envsubst" in case and not shutil.which("envsubst")):
        pytest.skip("bash or envsubst is not installed")
    run = evaluate(PRELUDE + case)
    assert run.problem is None
    assert [path.name for path in Path().iterdir()] == ["case.sh"]
    expected = subprocess.run(["bash", "case.sh"], capture_output=True, text=True, check=True)
    assert "".join(output.text for output in run.shell.stdout) == expected.stdout
    assert not any(output.doubt for output in run.shell.stdout)


@pytest.mark.parametrize(
    ("script", "reason"),
    [
        ("f() { f; }; f", "nested"),
        (". ./case.sh", "nested"),
        ("echo " + "$(" * 5_000, "nested"),
        ("{ " * 500 + ":" + "; }" * 500, "nested"),
        ("a=x; while :; do a=$a$a; done", "characters"),
        ("echo {1..999999999}", "steps"),
        ("seq 999999999999", "steps"),
        ("echo 'a", "not closed"),
        ("if a; then b", "not valid shell syntax"),
        pytest.param("i=0; while :; do i=$((i + 1)); done", "steps", marks=pytest.mark.slow),
    ],
    ids=lambda value: value[:20],
)
@pytest.mark.slow
@pytest.mark.sample(4)
def test_malformed_and_endless_scripts_are_refused(script, reason):
    assert reason in evaluate(script).problem.message


@pytest.mark.parametrize("pattern", [".*.*.*.*b", "(a+)+b"])
def test_a_slow_regular_expression_gives_unknown_output(pattern):
    assert evaluate(f"echo {'a' * 300} | sed -E 's/{pattern}//'").shell.stdout[0].doubt


def test_files_outside_the_root_are_unknown(tmp_path, monkeypatch):
    Path("secret").write_text("hidden")
    Path("root").mkdir()
    monkeypatch.chdir("root")
    Path("link").symlink_to(tmp_path)
    run = evaluate(f"cat ../secret link/secret {tmp_path}/secret; echo link/* ../s*")
    assert "".join(output.text for output in run.shell.stdout) == "link/* ${COMMAND_OUTPUT}\n"

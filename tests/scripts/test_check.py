"""Test the stages of ``scripts/check``, and the collection of the suite on a machine without the test programs."""

import os
import re
import shutil
import subprocess
import sys

import pytest

from tests.support.paths import CHECKOUT
from tests.support.timing import HANG_SECONDS

#: Stands in for each program that the script runs. It prints its command line, and fails if that contains $FAILING.
PROGRAM = '#!/bin/sh\necho "${0##*/} $*"\ncase "${0##*/} $*" in *"$FAILING"*) exit 1 ;; esac\n'
COLLECT_WITHOUT_EXTRAS = """
import sys
import pytest
sys.modules.update(pyspark=None, py4j=None, zenoh=None)
sys.exit(pytest.main(["--collect-only", "-q", "-m", "", "-p", "no:cacheprovider"]))
"""


@pytest.fixture
def check(tmp_path):
    """Return a function that runs a copy of the script, with `PROGRAM` in place of each tool."""
    if shutil.which("bash") is None:
        pytest.skip("needs bash")
    tools = [f"bin/{name}" for name in ("python", "pytest", "ruff", "mypy", "lint-imports")]
    for name in ("scripts/setup", *tools):
        program = tmp_path / name
        program.parent.mkdir(exist_ok=True)
        program.write_text(PROGRAM)
        program.chmod(0o755)
    script = shutil.copy(CHECKOUT / "scripts/check", tmp_path / "scripts")

    def call(*arguments, failing="no command"):
        variables = os.environ | {"VENV": ".", "FAILING": failing, "MOMLINT_TEST_WITHOUT_SPARK": "1"}
        return subprocess.run(
            [script, *arguments], env=variables, capture_output=True, text=True, timeout=HANG_SECONDS, check=False
        )

    return call


def results_of(ran):
    return dict(re.findall(r"stage: +\d+ s  (\w+) (\w+)", ran.stdout.partition("Summary:")[2]))


@pytest.mark.parametrize(
    ("arguments", "stages"),
    [
        ([], ["static", "fast", "spark"]),
        (["static"], ["static"]),
        (["--slow"], ["static", "fast", "slow", "brokers"]),
        (["--all"], ["static", "fast", "slow", "brokers", "release"]),
    ],
)
def test_an_option_selects_its_stages(check, arguments, stages):
    ran = check(*arguments)
    assert (ran.returncode, results_of(ran)) == (0, dict.fromkeys(stages, "passed"))


@pytest.mark.parametrize(
    ("failing", "stage"),
    [("ruff check", "static"), ("cache/fast", "fast"), ("cache/slow", "slow"), ("cache/brokers", "brokers")],
)
def test_a_failed_stage_fails_the_run_but_stops_no_other(check, failing, stage):
    ran = check("--slow", failing=failing)
    assert ran.returncode == 1
    assert results_of(ran) == dict.fromkeys(["static", "fast", "slow", "brokers"], "passed") | {stage: "FAILED"}


@pytest.mark.parametrize("stage", ["fast", "slow", "brokers", "release"])
def test_a_stage_runs_alone_and_passes_its_arguments_to_pytest(check, stage):
    ran = check(stage, "--lf", "tests/checking")
    (command,) = re.findall(r"(?m)^pytest .*", ran.stdout)
    assert command.endswith(" --lf tests/checking")
    assert results_of(ran) == {stage: "passed"}


@pytest.mark.parametrize("arguments", [["quick"], ["--slow", "--lf"]])
def test_a_wrong_argument_runs_nothing(check, arguments):
    ran = check(*arguments)
    assert (ran.returncode, ran.stdout) == (2, "")
    assert ran.stderr.startswith("usage: ")


@pytest.mark.slow
def test_the_suite_is_collected_without_nusmv_java_or_a_broker(tmp_path):
    """A missing program must skip its tests. An error during the collection would stop all of them."""
    ran = subprocess.run(
        [sys.executable, "-c", COLLECT_WITHOUT_EXTRAS],
        cwd=CHECKOUT,
        env={"PATH": str(tmp_path), "HOME": str(tmp_path)},
        capture_output=True,
        text=True,
        timeout=HANG_SECONDS,
        check=False,
    )
    assert ran.returncode == 0, ran.stdout + ran.stderr

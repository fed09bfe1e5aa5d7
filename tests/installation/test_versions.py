"""Run the README's examples from the wheel, with the lowest declared dependencies and on the newest Python."""

import os
import shlex
import sys
import tomllib

import pytest

from tests.docs.pages import commands
from tests.docs.walking import Walk, steps
from tests.installation.installing import done, run
from tests.support.paths import CHECKOUT

pytestmark = pytest.mark.slow


def install(python, folder, *requirements):
    """Create an environment, and return its `momlint` program."""
    done(python, "-m", "venv", "--without-pip", folder, cwd=folder.parent)
    done(sys.executable, "-m", "pip", "--python", folder, "install", "--quiet", *requirements, cwd=folder)
    return folder / ("Scripts" if os.name == "nt" else "bin") / "momlint"


def follow_the_readme(momlint, folder):
    readme = CHECKOUT / "README.md"
    walk = Walk(folder, readme.read_text(encoding="utf-8"))
    for step in steps(readme):
        if step.title:
            walk.save(step.language, step.title, step.body)
        for command, shown in commands(step.body):
            if walk.prepare(command):
                continue
            ran = run(momlint, *shlex.split(command)[1:], cwd=folder)
            assert (ran.returncode, ran.stdout.rstrip()) == (int("error" in shown), shown.rstrip()), ran.stderr
    assert "</svg>" in (folder / "first.svg").read_text(encoding="utf-8")
    assert "inspect" in done(momlint, "--help", cwd=folder)
    assert "--base" in done(momlint, "check", "--help", cwd=folder)
    misspelt = run(momlint, "check", "--bsae", cwd=folder)
    assert (misspelt.returncode, "--base" in misspelt.stderr) == (2, True)
    incomplete = run(momlint, "render", cwd=folder)
    assert (incomplete.returncode, "--to" in incomplete.stderr, "internal error" in incomplete.stderr) == (
        2,
        True,
        False,
    )


@pytest.mark.release
@pytest.mark.skipif(sys.version_info >= (3, 13), reason="the lowest dependencies have no wheels for this Python")
def test_the_lowest_dependencies(wheel, tmp_path):
    project = tomllib.loads((CHECKOUT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    lowest = [requirement.replace(">=", "==") for requirement in project["dependencies"]]
    assert all("==" in requirement for requirement in lowest)
    follow_the_readme(install(sys.executable, tmp_path / "venv", wheel, *lowest), tmp_path / "work")


@pytest.mark.release
def test_the_newest_python(wheel, tmp_path):
    python = os.environ.get("MOMLINT_TEST_NEWEST_PYTHON")
    if not python:
        pytest.skip("set MOMLINT_TEST_NEWEST_PYTHON to the path of an interpreter")
    follow_the_readme(install(python, tmp_path / "venv", wheel), tmp_path / "work")

"""Follow the documented install, tutorial and hook instructions outside the checkout."""

from __future__ import annotations

import shlex
import shutil
from pathlib import Path

import pytest

from momlint.version import __version__
from tests.docs.pages import commands
from tests.docs.walking import Walk, steps
from tests.installation import hook_projects as git_hooks
from tests.installation import installing as packaging
from tests.support.paths import CHECKOUT

pytestmark = [pytest.mark.slow, pytest.mark.skipif(shutil.which("git") is None, reason="git is not installed")]


@pytest.mark.parametrize("kind", ["wheel", pytest.param("git", marks=pytest.mark.release)])
def test_the_tutorial_works_in_a_new_environment(kind: str, request: pytest.FixtureRequest, tmp_path: Path) -> None:
    if kind == "wheel":
        source = str(request.getfixturevalue("wheel"))
    else:
        source = f"git+{request.getfixturevalue('hooks')[0].as_uri()}"
    install, *tutorial = steps(CHECKOUT / "docs" / "tutorial.md")
    script = f"MOMLINT_SOURCE={shlex.quote(source)}\n{install.body}command -v momlint"
    *_, version, program = packaging.done("bash", "-ec", script, cwd=tmp_path).splitlines()
    assert version == f"momlint {__version__}"
    assert Path(program).is_relative_to(tmp_path)

    walk = Walk(tmp_path, page="")  # A reader who has only the wheel has no examples.
    exit_codes = []
    for step in tutorial:
        if step.title:
            walk.save(step.language, step.title, step.body)
        for command, shown in commands(step.body):
            if walk.prepare(command):
                continue
            result = packaging.run(program, *shlex.split(command)[1:], cwd=walk.folder)
            assert result.stdout == shown, result.stderr
            exit_codes.append(result.returncode)
    assert exit_codes == [0, 1, 0, 0, 0, 1, 0]


@pytest.mark.parametrize("page", ["README.md", "docs/guides/run-in-ci.md"])
@pytest.mark.sample(1)
def test_the_documented_hook_catches_a_loop_when_one_file_changes(page: str, hooks: tuple[Path, str]) -> None:
    source, revision = hooks
    (config,) = [step.body for step in steps(CHECKOUT / page) if "repos:" in step.body]
    config = config.replace("COMMIT", revision).replace("GIT_URL", source.as_uri())
    # Projects in the same folder share pre-commit's cache, so momlint is installed only once.
    project = git_hooks.repository(source.parent / Path(page).stem)
    (project / ".pre-commit-config.yaml").write_text(config, encoding="utf-8")
    shutil.copy(CHECKOUT / "examples" / "products" / "bridges" / "north.conf", project)
    (project / "south.conf").write_text("listener 1883\n", encoding="utf-8")
    git_hooks.run("git", "add", "--all", cwd=project)
    assert git_hooks.results(git_hooks.pre_commit(project).stdout) == [("momlint", "Passed")]
    git_hooks.commit(project)

    shutil.copy(CHECKOUT / "examples" / "products" / "bridges" / "south.conf", project)
    git_hooks.run("git", "add", "south.conf", cwd=project)
    result = git_hooks.pre_commit(project, ok=False)
    assert result.returncode == 1
    assert "error[MOM801]" in result.stdout

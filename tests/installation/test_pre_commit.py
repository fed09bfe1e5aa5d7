"""Tests the hooks with the real pre-commit tool in temporary repositories."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

from tests.cli.topologies import BLACK_HOLE, GOOD
from tests.comparison.estates import MIRRORS, SECOND_PATH
from tests.installation.hook_projects import commit, pre_commit, repository, results, run
from tests.run.changed_files import CHANGES, FILES, FLEET, write_files

pytestmark = [
    pytest.mark.slow,
    pytest.mark.skipif(shutil.which("git") is None, reason="pre-commit needs git"),
]


def configured(folder: str, hooks: tuple[Path, str], *names: str) -> Path:
    """Create a repository that uses the named hooks. Projects in one folder share pre-commit's installation."""
    project = repository(hooks[0].parent / folder)
    ids = "".join(f"      - id: {name}\n" for name in names)
    (project / ".pre-commit-config.yaml").write_text(
        f"repos:\n  - repo: {hooks[0].as_uri()}\n    rev: {hooks[1]}\n    hooks:\n{ids}"
    )
    return project


@pytest.mark.release
def test_try_repo(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    """Run both hooks with `pre-commit try-repo` on paths that contain spaces."""
    project = repository(tmp_path / "project")
    (project / "sites of london").mkdir()
    (project / "sites of london" / "the good one.mom.yaml").write_text(GOOD)
    (project / "docker-compose.yaml").write_text("services: {}\n")
    run("git", "add", "--all", cwd=project)
    tried = pre_commit(project, "try-repo", str(hooks[0]), "--ref", hooks[1], "--all-files")
    assert results(tried.stdout) == [("momlint", "Passed"), ("momlint (whole repository)", "Passed")]

    (project / "sites of london" / "six of them.yaml").write_text(BLACK_HOLE)
    run("git", "add", "--all", cwd=project)
    tried = pre_commit(project, "try-repo", str(hooks[0]), "--ref", hooks[1], "--all-files", ok=False)
    assert tried.returncode == 1
    assert results(tried.stdout) == [("momlint", "Failed"), ("momlint (whole repository)", "Failed")]
    assert tried.stdout.count("error[MOM303]") == 2
    assert tried.stdout.count("sites of london/six of them.yaml:21:") == 2
    assert "docker-compose" not in tried.stdout


def test_files_of_a_commit(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    """The `momlint` hook checks only the topologies of staged files."""
    project = configured(tmp_path.name, hooks, "momlint")
    (project / "good.mom.yaml").write_text(GOOD)
    (project / "notes.txt").write_text("a note\n")
    run("git", "add", "--all", cwd=project)
    assert results(pre_commit(project).stdout) == [("momlint", "Passed")]
    commit(project)

    # Unrelated files and other tools' YAML pass.
    (project / "notes.txt").write_text("another note\n")
    run("git", "add", "--all", cwd=project)
    assert results(pre_commit(project).stdout) == [("momlint", "Passed")]
    (project / "values.yaml").write_text("replicas: {{ .Values.replicas }}\n")
    run("git", "add", "--all", cwd=project)
    assert results(pre_commit(project).stdout) == [("momlint", "Passed")]
    commit(project)

    # Errors in an untracked topology or an unstaged change do not fail the hook.
    (project / "new.mom.yaml").write_text(BLACK_HOLE)
    (project / "values.yaml").write_text("replicas: 3\n")
    run("git", "add", "values.yaml", cwd=project)
    assert results(pre_commit(project).stdout) == [("momlint", "Passed")]
    (project / "good.mom.yaml").write_text(GOOD + "# staged\n")
    run("git", "add", "good.mom.yaml", cwd=project)
    (project / "good.mom.yaml").write_text(BLACK_HOLE)
    ran = pre_commit(project)
    assert "Unstaged files detected" in ran.stdout + ran.stderr
    assert results(ran.stdout) == [("momlint", "Passed")]
    assert (project / "good.mom.yaml").read_text() == BLACK_HOLE

    # A staged error fails, even if the working tree is fixed.
    run("git", "add", "good.mom.yaml", cwd=project)
    (project / "good.mom.yaml").write_text(GOOD)
    ran = pre_commit(project, ok=False)
    assert (ran.returncode, results(ran.stdout)) == (1, [("momlint", "Failed")])
    assert "good.mom.yaml:21:" in ran.stdout
    assert "new.mom.yaml" not in ran.stdout

    # Excluded files stay excluded when pre-commit names them.
    (project / "momlint.toml").write_text('exclude = ["good.mom.yaml"]\n')
    assert results(pre_commit(project).stdout) == [("momlint", "Passed")]


def test_the_whole_repository(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    """The `momlint-all` hook finds errors caused by a changed fragment or broker configuration file."""
    project = configured(tmp_path.name, hooks, "momlint-all")
    (project / "good.mom.yaml").write_text(
        GOOD.partition("topics:")[0] + "include: [topics.yaml]\nrouting:\n  protocol: shortest-path\n"
    )
    (project / "topics.yaml").write_text("topics:\n  weather: {publishers: [1], subscribers: [2, 3]}\n")
    name = "momlint (whole repository)"

    # The topology is valid, and its topics are in a fragment.
    run("git", "add", "--all", cwd=project)
    assert results(pre_commit(project).stdout) == [(name, "Passed")]
    commit(project)

    # An unrelated file passes.
    (project / "notes.txt").write_text("a note\n")
    run("git", "add", "--all", cwd=project)
    assert results(pre_commit(project).stdout) == [(name, "Passed")]

    # The error is only in the fragment.
    (project / "topics.yaml").write_text("topics:\n  weather: {publishers: [1], subscribers: [2, 33]}\n")
    run("git", "add", "--all", cwd=project)
    failed = pre_commit(project, ok=False)
    assert failed.returncode == 1
    assert "error[MOM104]" in failed.stdout
    assert "topics.yaml:2:" in failed.stdout
    (project / "topics.yaml").write_text("topics:\n  weather: {publishers: [1], subscribers: [2, 3]}\n")
    run("git", "add", "--all", cwd=project)

    # Two brokers that bridge to each other, both ways; only the second file is part of the commit.
    for site, other in (("north", "south"), ("south", "north")):
        commit(project)
        (project / site).mkdir()
        (project / site / "mosquitto.conf").write_text(
            f"listener 1883\nconnection to-{other}\naddress {other}:1883\ntopic # both 0\n"
        )
    run("git", "add", "--all", cwd=project)
    failed = pre_commit(project, ok=False)
    assert failed.returncode == 1
    assert "error[MOM801]" in failed.stdout
    # The sound file has no finding, and keeps its own line in the verdict.
    assert "good.mom.yaml:" not in failed.stdout
    assert re.search(r"good\.mom\.yaml +1 topic is delivered", failed.stdout)


def test_a_changed_file_checks_its_whole_deployment(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    project = configured(tmp_path.name, hooks, "momlint")
    write_files(project, FILES)
    for file, code in CHANGES.items():
        commit(project)
        (project / file).write_text(FILES[file] + "\n")
        run("git", "add", "--all", cwd=project)
        ran = pre_commit(project, ok=False)
        assert ran.returncode == 1, file
        assert set(re.findall(r"error\[(MOM\d+)", ran.stdout)) == {code}, ran.stdout
        assert "\nChecked " in ran.stdout
        assert not re.search(r"Also checked|\d+ (deployments|topologies)", ran.stdout), ran.stdout

    # Unrelated files pass without output, although every deployment in the repository has an error.
    commit(project)
    write_files(project, {"README.md": "text\n", "pom.xml": "<project/>\n", "mqtt/values.yaml": "a: 1\n"})
    run("git", "add", "--all", cwd=project)
    ran = pre_commit(project, "run", "--verbose")
    assert results(ran.stdout) == [("momlint", "Passed")]
    assert [line for line in ran.stdout.splitlines()[1:] if line and not line.startswith("- ")] == []

    # These names exceed pre-commit's 128 KiB command line, so one batch has fragments without their topology.
    commit(project)
    topic = "momlint: 1\ntopics: {{t{}: {{publishers: [1], subscribers: [2]}}}}\n"
    write_files(project, {f"big/{'d' * 200}/{'t' * 200}{n}.yaml": topic.format(n) for n in range(400)})
    write_files(project, {"big/topology.yaml": GOOD + "include: ['*/*.yaml']\n"})
    run("git", "add", "--all", cwd=project)
    ran = pre_commit(project, "run", "--verbose")
    assert ran.stdout.count("401 topics are delivered") >= 2, ran.stdout
    assert "MOM104" not in ran.stdout


@pytest.mark.parametrize("hook", ["momlint", "momlint-all"])
def test_a_commit_that_only_deletes_a_file(tmp_path: Path, hooks: tuple[Path, str], hook: str) -> None:
    project = configured(tmp_path.name, hooks, hook)
    write_files(project, FLEET)
    commit(project)
    run("git", "rm", "--quiet", "edge/mosquitto.conf", cwd=project)
    assert pre_commit(project, ok=False).returncode == 1


def test_a_hook_that_passes_shows_its_warnings(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    project = configured(tmp_path.name, hooks, "momlint")
    bridge = "connection {}\naddress iot.example:1883\ntopic t/# out\n"
    write_files(project, {"edge.conf": bridge.format("first") + bridge.format("second")})
    run("git", "add", "--all", cwd=project)
    ran = pre_commit(project)
    assert (results(ran.stdout), "warning[MOM804]" in ran.stdout) == ([("momlint", "Passed")], True)


def staged_run(project: Path, *options: str) -> tuple[list[str], str]:
    """Stage everything, and return the status of each hook that ran, and the output."""
    run("git", "add", "--all", cwd=project)
    ran = pre_commit(project, *options, ok=False)
    return [status for _, status in results(ran.stdout)], ran.stdout


def test_any_file_name(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    project = configured(tmp_path.name, hooks, "momlint")
    with (project / ".pre-commit-config.yaml").open("a") as config:
        config.write("        args: [--base, HEAD]\n")
    commit(project)
    names = ["-notes.txt", "-", "--", "--fix", "--base", "--output=report", "[a]*.txt", "$(a) b\n.txt", "@c"]
    write_files(project, dict.fromkeys(names, "a note\n"))
    statuses, printed = staged_run(project)
    assert statuses == ["Passed"], printed
    assert not (project / "report").exists()
    write_files(project, {"-sites/-six.mom.yaml": BLACK_HOLE})
    statuses, printed = staged_run(project)
    assert (statuses, "-sites/-six.mom.yaml:21:" in printed) == (["Failed"], True), printed


def test_deleting_the_last_deployment(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    project = configured(tmp_path.name, hooks, "momlint", "momlint-all")
    write_files(project, {"good.mom.yaml": GOOD})
    commit(project)
    (project / "good.mom.yaml").unlink()
    statuses, printed = staged_run(project)
    assert statuses == ["Passed", "Passed"], printed


@pytest.mark.parametrize(
    ("mount", "target"), [("current", "{}/topics.txt"), ("current/topics.txt", "{}")], ids=["file", "folder"]
)
@pytest.mark.sample(1)
def test_a_retargeted_link(tmp_path: Path, hooks: tuple[Path, str], mount: str, target: str) -> None:
    project = configured(tmp_path.name, hooks, "momlint")
    service = f"image: eclipse-mosquitto:2, volumes: ['./{mount}:/mosquitto/config/mosquitto.conf']"
    settings = {"good/topics.txt": "listener 1883\n", "bad/topics.txt": "listener none\n"}
    write_files(project, {"compose.yaml": f"services:\n  hub: {{{service}}}\n", **settings})
    commit(project)
    for folder, status in (("good", "Passed"), ("bad", "Failed")):
        (project / "current").unlink(missing_ok=True)
        (project / "current").symlink_to(target.format(folder))
        statuses, printed = staged_run(project)
        assert (statuses, "error[MOM813]" in printed) == ([status], status == "Failed"), printed
        commit(project)


def test_only_the_commit_stage_unless_the_user_chooses(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    project = configured(tmp_path.name, hooks, "momlint", "momlint-all")
    write_files(project, {"six.mom.yaml": BLACK_HOLE})
    for stage in ("post-checkout", "pre-push"):
        assert staged_run(project, "run", "--all-files", "--hook-stage", stage)[0] == []
    with (project / ".pre-commit-config.yaml").open("a") as config:
        config.write("        stages: [pre-push]\n")
    assert staged_run(project, "run", "--all-files", "--hook-stage", "pre-push")[0] == ["Failed"]


def test_the_verdict_names_untracked_files(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    project = configured(tmp_path.name, hooks, "momlint", "momlint-all")
    files = {
        ".gitignore": "compose.override.yaml\n.env\n",
        ".env": "TAG=2.10\n",
        "compose.yaml": "services:\n  bus: {image: 'nats:${TAG}'}\n",
        "compose.override.yaml": "services:\n  bus: {command: [-js]}\n",
    }
    write_files(project, files)
    statuses, printed = staged_run(project)
    assert statuses == ["Passed", "Passed"], printed
    assert printed.count("Read, but not tracked by Git: `.env` and `compose.override.yaml`.") == 2, printed
    (project / ".gitignore").unlink()
    assert "not tracked" not in staged_run(project)[1]


def test_a_lost_proof_stops_the_commit_until_it_is_accepted(tmp_path: Path, hooks: tuple[Path, str]) -> None:
    project = configured(tmp_path.name, hooks, "momlint")
    with (project / ".pre-commit-config.yaml").open("a") as config:
        config.write("        args: [--base, HEAD]\n")
    write_files(project, MIRRORS)
    commit(project)
    pre_commit(project, "install")
    git_commit = ("git", "-c", "user.name=a", "-c", "user.email=a@example.org", "commit", "--all", "--message", "Add")
    for comment, code in (("", 1), ("  # momlint: ignore[MOM804]", 0)):
        link = SECOND_PATH.replace("\n", f"{comment}\n")
        write_files(project, {"topology.yaml": MIRRORS["topology.yaml"].replace("topics:\n", f"{link}topics:\n")})
        ran = run(*git_commit, cwd=project, ok=False)
        assert ran.returncode == code, ran.stderr
        assert ("error[MOM804]" in ran.stderr and "--> topology.yaml:8:" in ran.stderr) == bool(code)

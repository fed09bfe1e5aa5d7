"""The script that replays a Git history."""

import subprocess
import sys

import pytest

from tests.deployments.changes.effects.histories import topic
from tests.support.paths import CHECKOUT
from tests.support.repositories import mosquitto

SCRIPT = CHECKOUT / "scripts" / "replay_history.py"


def git(repository, *arguments):
    settings = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
    return subprocess.check_output(["git", "-C", repository, *settings, *arguments], text=True).strip()


def commit(repository, files):
    """Write each file, or remove it if its text is None. Return the commit's short hash."""
    for name, text in files.items():
        if text is None:
            git(repository, "rm", "--quiet", name)
        else:
            (repository / name).parent.mkdir(parents=True, exist_ok=True)
            (repository / name).write_text(text)
    git(repository, "add", "--all")
    git(repository, "commit", "--quiet", "--message", "Change the brokers")
    return git(repository, "rev-parse", "HEAD")[:9]


def replay(*arguments):
    return subprocess.run([sys.executable, SCRIPT, *arguments], capture_output=True, text=True, check=False)


@pytest.mark.release
def test_each_episode_of_a_finding_gets_one_row(tmp_path):
    git(tmp_path, "init", "--quiet")
    outside = {"other/a.conf": mosquitto("b"), "other/b.conf": mosquitto("a")}
    commit(tmp_path, {"site/notes/first.txt": "no brokers yet", **outside})
    looped = commit(tmp_path, {"site/edge.conf": mosquitto("hub"), "site/hub.conf": mosquitto("edge")})
    commit(tmp_path, {"site/edge.conf": "# The lines move.\n" + mosquitto("hub")})
    commit(tmp_path, {"README.md": "This commit is not checked."})
    repaired = commit(tmp_path, {"site/hub.conf": None, "site/notes/first.txt": None, "site/notes": "now a file"})
    returned = commit(tmp_path, {"site/hub.conf": mosquitto("edge")})
    result = replay(tmp_path, "HEAD", "site")
    rows = [line.split("\t") for line in result.stdout.splitlines()[1:]]
    assert [row[:4] for row in rows] == [[looped, repaired, "2", "MOM801"], [returned, "", "1", "MOM801"]]
    assert "commits checked: 5\n" in result.stderr
    assert "distinct findings: 1\n" in result.stderr
    assert result.returncode == 0


@pytest.mark.slow
@pytest.mark.parametrize(("arguments", "message"), [(["absent"], "absent"), (["HEAD", "site"], "no commit in HEAD")])
def test_a_range_without_commits_is_refused(tmp_path, arguments, message):
    git(tmp_path, "init", "--quiet")
    commit(tmp_path, {"README.md": "Nothing else."})
    result = replay(tmp_path, *arguments)
    assert result.returncode == 2
    assert message in result.stderr.splitlines()[-1]


@pytest.mark.release
def test_base_compares_each_commit_with_the_one_before(tmp_path):
    git(tmp_path, "init", "--quiet")
    _, shrunk, grown = (commit(tmp_path, {"main.tf": topic(partitions=count)}) for count in (6, 3, 4))
    rows = [line.split("\t")[:4] for line in replay("--base", tmp_path, "HEAD").stdout.splitlines()[1:]]
    assert rows == [[shrunk, grown, "1", "MOM841"]]

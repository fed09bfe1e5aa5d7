"""Tests that folder searches skip what Git ignores, and never skip broker configuration silently."""

import os
import random
import subprocess
from pathlib import Path

import pytest

from momlint.base.git_index import tracked_files
from momlint.readers.inputs.discovery.discover import discover
from tests.support.budget import SCALE
from tests.support.repositories import check, codes, mosquitto, run, write

pytestmark = pytest.mark.usefixtures("repository")

LOOP = {"edge.conf": mosquitto("hub"), "hub.conf": mosquitto("edge")}
FOLDERS = ["", "a/", "b/", "a/a/", "a/b/", "b/a/", "a/b/c d/"]
NAMES = ["x.conf", "xy.conf", "y#.conf"]
SEGMENTS = ["a", "b", "a", "*", "**", "?", "x.conf", "*.conf", "x*", "[!a]", "x[x-z].conf", r"y\#*", r"c\ d"]


def git(*arguments):
    environment = {"PATH": os.environ["PATH"], "GIT_CONFIG_NOSYSTEM": "1"}
    command = ["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", *arguments]
    return subprocess.run(command, env=environment, check=True, capture_output=True).stdout


def random_rule(rng):
    path = "/".join(rng.choices(SEGMENTS, k=rng.choice([1, 1, 2, 3])))
    return rng.choice(["", "", "!", "/", "!/", "#"]) + path + rng.choice(["", "", "/", " ", "\r"]) + "\n"


@pytest.mark.slow
def test_random_rules_agree_with_git():
    rng = random.Random(0)
    write({folder + name: mosquitto() for folder in FOLDERS for name in NAMES})
    git("init")
    git("add", "a/b/x.conf")
    for _ in range(20 * SCALE):
        rules = {f"{folder}.gitignore": "".join(random_rule(rng) for _ in range(4)) for folder in FOLDERS[:3]}
        write(rules)
        listed = git("ls-files", "-zco", "--exclude-standard", "*.conf").decode().split("\0")[:-1]
        assert discover(["."]).files == sorted(listed), rules
        assert {*discover(["a"]).files} >= {path for path in listed if path.startswith("a/")}, rules


@pytest.mark.parametrize(("version", "hashes"), [(2, "sha1"), (3, "sha1"), (4, "sha1"), (2, "sha256"), (4, "sha256")])
def test_the_index_lists_the_same_files_as_git(version, hashes):
    write(dict.fromkeys(["a" * 200 + "/b", "c/d", "c/de", *("f" * length for length in range(1, 9))], ""))
    git("init", f"--object-format={hashes}")
    git("add", *(["--intent-to-add"] if version == 3 else []), ".")
    git("update-index", f"--index-version={version}")
    git("write-tree")
    assert tracked_files(".") == git("ls-files").splitlines()


def test_nothing_is_ignored_if_the_index_cannot_be_read():
    write({**LOOP, ".gitignore": "hub.conf\n"})
    git("init")
    git("add", "--force", ".")
    git("update-index", "--split-index")
    assert discover(["."]).files == [*LOOP]
    write({".git/index": Path(".git/index").read_bytes()[:30]})
    assert discover(["."]).files == [*LOOP]


def test_parent_rules_apply_up_to_the_repository_root():
    write({".gitignore": "edge.conf\n", "inner/.gitignore": "/mqtt/hub.conf\n", "inner/.git/info/exclude": "*\n"})
    write(LOOP, "inner/mqtt")
    assert discover(["inner/mqtt"]).files == discover(["."]).files == ["inner/mqtt/edge.conf"]


def test_an_ignored_peer_makes_the_deployment_incomplete():
    write({"edge.conf": LOOP["edge.conf"], "out/hub.conf": LOOP["hub.conf"], ".gitignore": "out/\n"})
    report = check()
    assert (codes(report), report.summary.complete) == (["MOM815 note"], False)
    assert "`out/hub.conf`" in report.findings[0].message


def test_an_ignored_copy_gives_only_a_note(capsys):
    write({"edge.conf": mosquitto("hub"), "hub.conf": mosquitto(), ".gitignore": "out\n", "out/web.conf": "events {}"})
    write(LOOP, "out")
    assert run("check", "--strict", "--engine=graph")[0] == 0
    assert "skipped `out/edge.conf` and `out/hub.conf`, which Git ignores" in capsys.readouterr().err


@pytest.mark.parametrize("rule", ["out/", "out/*"])
@pytest.mark.parametrize(
    "arguments", ["out", "out/edge.conf out/hub.conf", "--no-respect-gitignore", "--config=all.toml"]
)
def test_ignored_files_can_be_checked(rule, arguments, capsys):
    write({".gitignore": rule, ".git/HEAD": "", "all.toml": "respect-gitignore = false\n"})
    write(LOOP, "out")
    assert run("check")[0] == 2
    assert "Git ignores every input" in capsys.readouterr().err
    assert "MOM801" in run("check", "--engine=graph", *arguments.split())[1]


def test_mounted_files_are_read(capsys):
    service = "  {0}: {{image: eclipse-mosquitto, volumes: ['./{0}.conf:/mosquitto/config/mosquitto.conf']}}\n"
    compose = "services:\n" + service.format("edge") + service.format("hub")
    write({**LOOP, ".gitignore": "*.conf\n", "compose.yaml": compose})
    assert "MOM801" in run("check", "--engine=graph")[1]
    assert "Git ignores" not in capsys.readouterr().err


def test_diff_sees_the_tracked_files_of_a_revision():
    write({**LOOP, ".gitignore": "hub.conf\n"})
    git("init")
    git("add", "--force", ".")
    git("commit", "-m", "Add brokers")
    assert run("diff", "--base", "HEAD", "--strict")[0] == 0


@pytest.mark.parametrize("rules", ["*u*b*c*\n", "hub*\n![[:alpha:]]*\n", "hub*\n" + "#" * 200_000], ids=len)
def test_rules_beyond_the_limits_skip_nothing(rules):
    write({**LOOP, ".gitignore": rules})
    assert discover(["."]).files == [*LOOP]

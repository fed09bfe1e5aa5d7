"""What the rendering program may do, and when it starts. A script stands in for Helm in most of these tests."""

import os
import shutil
import socket
import subprocess
import sys
import time
from pathlib import Path

import pytest

from tests.deployments.changes.effects.histories import commit, edit
from tests.readers.formats.helm.charts import (
    BROKER,
    CLIENT,
    ERROR,
    RIGHT,
    chart,
    checked,
    dependencies,
    faults,
    with_helm,
)
from tests.support.repositories import check, run, write
from tests.support.timing import HANG_SECONDS

pytestmark = [pytest.mark.usefixtures("repository"), pytest.mark.skipif(sys.platform != "linux", reason="needs /proc")]


def install(folder, body, monkeypatch):
    """Put a `helm` on PATH that logs its start, and return the log."""
    folder = Path(folder).resolve()
    folder.mkdir(exist_ok=True)
    (folder / "helm").write_text(f"#!/usr/bin/env sh\necho $$ >> {folder}.log\n{body}\n")
    (folder / "helm").chmod(0o755)
    monkeypatch.setenv("PATH", f"{folder}:/usr/bin:/bin")
    return Path(f"{folder}.log")


def printing(port):
    objects = BROKER.replace("BROKER", "mq") + "---\n" + CLIENT.replace("ADDRESS", f"nats://mq:{port}")
    return f"cat <<END\n{objects}END"


def wait_for(condition):
    deadline = time.monotonic() + HANG_SECONDS
    while not condition():
        assert time.monotonic() < deadline
        time.sleep(0.02)


def has_ended(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] == "Z"
    except OSError:
        return True


@pytest.mark.skipif(shutil.which("helm", path="/usr/bin:/bin") is not None, reason="another Helm would be started")
@pytest.mark.parametrize("is_linked", [False, True])
def test_a_program_in_the_repository_needs_the_flag(is_linked, monkeypatch):
    log = install("tools", printing(4300), monkeypatch)
    if is_linked:
        Path("../linked").mkdir()
        Path("../linked/helm").symlink_to(Path("tools/helm").resolve())
        monkeypatch.setenv("PATH", f"{Path('../linked').resolve()}:/usr/bin:/bin")
    report = checked(chart() | {"momlint.toml": "render = true\n"})
    assert not log.exists()
    assert "inside the checked repository" in report.findings[0].message
    assert faults(check(render=True)) == ERROR


def test_the_program_gets_no_variables(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBECONFIG", "visible")
    install(tmp_path / "bin", f"env > {tmp_path}/variables\n{printing(4222)}", monkeypatch)
    assert checked(chart()).verdict.status == "proved"
    assert "KUBECONFIG" not in (tmp_path / "variables").read_text()


def test_an_old_helm_is_named(tmp_path, monkeypatch):
    install(tmp_path / "bin", "echo 'Error: unknown flag: --skip-schema-validation' >&2; exit 1", monkeypatch)
    assert "Helm 3.16 or later" in checked(chart()).findings[0].help


@pytest.mark.slow
def test_the_timeout_covers_all_releases_of_a_chart(tmp_path, monkeypatch):
    log = install(tmp_path / "bin", "while :; do :; done", monkeypatch)
    releases = {f"post/values-{number}.yaml": RIGHT for number in range(5)}
    report = checked(chart() | releases, timeout=0.3)
    assert "longer than 0.3 s" in report.findings[0].message
    (pid,) = log.read_text().split()
    assert has_ended(pid)


@pytest.mark.slow
def test_the_program_and_its_children_end_if_momlint_is_killed(tmp_path, monkeypatch):
    log = install(tmp_path / "bin", f"sleep 600 & echo $! >> {tmp_path}/bin.log; wait", monkeypatch)
    write(chart())
    with subprocess.Popen([sys.executable, "-m", "momlint", "check"], stdout=subprocess.DEVNULL) as process:
        wait_for(lambda: log.exists() and len(log.read_text().split()) == 2)
        process.kill()
    wait_for(lambda: all(map(has_ended, log.read_text().split())))


@pytest.mark.slow
def test_the_cache_depends_on_the_program_and_saves_its_start(tmp_path, monkeypatch):
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    write(chart() | {"main.go": "package main\n", "post/README.md": "# post\n"})
    time.sleep(0.05)  # The cache stores nothing about a file that has only just changed.
    cached = ("--cache-dir", str(tmp_path / "cache"))
    monkeypatch.setenv("PATH", str(tmp_path / "bin"))
    assert "install Helm" in run("check", *cached)[1]
    log = install(tmp_path / "bin", printing(4300), monkeypatch)
    assert run("check", *cached)[0] == 1
    starts = log.read_text()
    write({"main.go": "package other\n"})
    assert (run("check", "--changed", "main.go", *cached)[0], run("check", *cached)[0]) == (0, 1)
    assert log.read_text() == starts
    assert not any(
        b"example/courier" in file.read_bytes() for file in (tmp_path / "cache").rglob("*") if file.is_file()
    )
    install(tmp_path / "bin", printing(4222) + "\n", monkeypatch)
    assert run("check", *cached)[0] == 0


@with_helm
def test_a_hostile_chart_makes_no_request_and_reads_no_outside_file(tmp_path, monkeypatch):
    (tmp_path / "outside.txt").write_text("private-words")
    os.utime(tmp_path / "outside.txt", (0, 0))
    with socket.create_server(("127.0.0.1", 0)) as server:
        server.setblocking(False)
        url = f"http://127.0.0.1:{server.getsockname()[1]}"
        cluster = f"clusters: [{{name: a, cluster: {{server: '{url}'}}}}]\ncurrent-context: a\n"
        (tmp_path / "kubeconfig").write_text(cluster + "contexts: [{name: a, context: {cluster: a}}]\n")
        monkeypatch.setenv("KUBECONFIG", str(tmp_path / "kubeconfig"))
        reads = '{{ .Files.Get "../../outside.txt" }}{{ .Files.Get "' + str(tmp_path / "outside.txt") + '" }}'
        asks = '{{ len (lookup "v1" "Secret" "" "") }}{{ getHostByName "127.0.0.1" }}'
        files = chart(address=f"nats://mq:430{asks}{reads}", metadata=dependencies("db", origin=url))
        files["post/values.schema.json"] = (
            f'{{"allOf": [{{"$ref": "{url}"}}, {{"$ref": "file://{tmp_path}/outside.txt"}}]}}'
        )
        options = f"-f {url}/v.yaml -f ../outside.txt --set-file a=../outside.txt --post-renderer ./run.sh --enable-dns"
        files |= {"up.sh": f"helm install a ./post --set b=1 --dependency-update {options}\n"}
        write(files | {"run.sh": f"#!/bin/sh\ntouch {tmp_path}/ran\n"})
        Path("run.sh").chmod(0o755)
        assert "does not forward port 4300" in run("check")[1]
        with pytest.raises(BlockingIOError):
            server.accept()
    assert not (tmp_path / "ran").exists()
    assert (tmp_path / "outside.txt").stat().st_atime == 0


@pytest.mark.slow
@pytest.mark.parametrize("error", ["no version is set", "Error: parse error at (post/templates/mq.yaml:1)"])
def test_a_failed_rendering_is_tried_again(tmp_path, monkeypatch, error):
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    write(chart() | {"main.go": "package main\n", "other/compose.yaml": "services: {bus: {image: 'nats:2.10'}}\n"})
    failure = f"[ -e {tmp_path}/ready ] || {{ echo '{error}' >&2; exit 1; }}\n"
    log = install(tmp_path / "bin", failure + printing(4300), monkeypatch)
    time.sleep(0.05)
    cached = ("--cache-dir", str(tmp_path / "cache"))
    assert run("check", *cached)[0] == 0
    starts = log.read_text()
    run("check", "--changed", "main.go", *cached)
    # The files of a chart are known even if Helm rejects it, so the hook can still skip an unrelated edit.
    assert (log.read_text() == starts) == error.startswith("Error")
    (tmp_path / "ready").touch()
    assert run("check", *cached)[0] == 1


@pytest.mark.slow
def test_the_hook_for_all_files_starts_no_program_until_git_tracks_other_inputs(tmp_path, monkeypatch):
    monkeypatch.delenv("MOMLINT_NO_CACHE")
    monkeypatch.setenv("PRE_COMMIT", "1")
    edit({"main.go": "package main\n"})
    commit()
    write(chart())
    log = install(tmp_path / "bin", printing(4222), monkeypatch)
    time.sleep(0.05)
    command = ("check", "--cache-dir", str(tmp_path / "cache"))
    first, starts = run(*command), log.read_text()
    write({"main.go": "package other\n"})
    assert (run(*command), log.read_text()) == (first, starts)
    commit()
    assert run(*command) == run("check", "--no-cache") != first

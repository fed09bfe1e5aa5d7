"""Starts a Docker engine of the tests' own, or uses the one that ``MOMLINT_TEST_DOCKER_HOST`` names.

The own engine has its own network, mount and process namespaces, and no route out. It sees the machine's control groups
read-only, and runs its containers without any.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from tests.brokers.processes import program
from tests.support.timing import HANG_SECONDS

#: Runs in the new namespaces. Its arguments are those of ``dockerd``.
_START = """
# crun refuses to see both versions of control groups.
if mountpoint -q /sys/fs/cgroup/unified; then umount /sys/fs/cgroup/unified; fi
for group in $(awk '$3 ~ /^cgroup/ {print $2}' /proc/mounts); do mount -o remount,bind,ro "$group"; done
mount --bind -o ro /proc/sys/kernel /proc/sys/kernel
mount -t tmpfs none /run
# containerd creates a folder there.
mount -t tmpfs none /opt
ip link set lo up
ip address add "$NAME_SERVER" dev lo
"$PYTHON" -I "$NAME_SERVER_SCRIPT" "$NAME_SERVER" &
exec tini -- dockerd "$@"
"""
#: The engine's host has this address, which is reserved for documentation.
_NAME_SERVER = "192.0.2.53"
_RUNTIME = '#!/bin/sh\nexec crun --cgroup-manager=disabled "$@"\n'


@dataclass(frozen=True)
class Engine:
    """A running engine. `process_id` is the first process of the own engine, and None for another."""

    client: str
    environment: dict[str, str]
    process_id: int | None = None

    def docker(self, *arguments: str, **options: Any) -> str:
        """Run a ``docker`` command that must succeed, and return its output."""
        result = self.attempt(*arguments, **options)
        assert result.returncode == 0, f"docker {' '.join(arguments)}: {result.stderr}"
        return result.stdout

    def attempt(self, *arguments: str, **options: Any) -> subprocess.CompletedProcess[str]:
        """Run a ``docker`` command that may fail."""
        options = {"stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "timeout": HANG_SECONDS, **options}
        return subprocess.run([self.client, *arguments], env=self.environment, text=True, check=False, **options)

    def on_host(self, command: Sequence[str]) -> list[str]:
        """Return a command that runs in the network of the engine's host."""
        if self.process_id is None:
            return list(command)
        return [program("nsenter"), "--target", str(self.process_id), "--net", *command]

    def path(self, on_host: str) -> str:
        """Return the path by which the test reaches a file of the engine's host."""
        return on_host if self.process_id is None else f"/proc/{self.process_id}/root{on_host}"


def require_engine() -> None:
    """Skip the test if no engine can run, or fail with ``MOMLINT_TEST_BROKERS=1``."""
    if not (os.environ.get("MOMLINT_TEST_DOCKER") or os.environ.get("MOMLINT_TEST_DOCKER_HOST")):
        reason = "run `scripts/unpack-docker FOLDER` and set MOMLINT_TEST_DOCKER to that folder"
    elif os.geteuid():
        reason = "the trials under Docker need root"
    else:
        return
    if os.environ.get("MOMLINT_TEST_BROKERS") == "1":
        pytest.fail(reason)
    pytest.skip(reason)


@contextmanager
def running_engine() -> Iterator[Engine]:
    """Yield an engine. The own one ends afterwards, with all its containers, images and volumes."""
    require_engine()
    if host := os.environ.get("MOMLINT_TEST_DOCKER_HOST"):
        yield Engine(program("docker"), {**os.environ, "DOCKER_HOST": host})
        return
    unpacked = Path(os.environ["MOMLINT_TEST_DOCKER"]).resolve()
    with ExitStack() as stack:
        # The path of a socket has at most 108 bytes, so a test's own folder may be too deep.
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="engine-")))
        environment = {"DOCKER_HOST": f"unix://{folder}/engine.sock", "DOCKER_CONFIG": f"{folder}/client"}
        outer = stack.enter_context(_start(unpacked, folder, environment["DOCKER_HOST"]))
        stack.callback(_end, outer)
        engine = Engine(str(unpacked / "usr/bin/docker"), environment)
        deadline = time.monotonic() + HANG_SECONDS
        while engine.attempt("version").returncode:
            assert outer.poll() is None, (folder / "engine.log").read_text()[-3000:]
            assert time.monotonic() < deadline, (folder / "engine.log").read_text()[-3000:]
            time.sleep(0.2)
        yield Engine(engine.client, environment, *_children(outer))


def _start(unpacked: Path, folder: Path, host: str) -> subprocess.Popen[bytes]:
    (folder / "runtime").write_text(_RUNTIME)
    (folder / "runtime").chmod(0o755)
    settings = {
        "hosts": [host],
        "data-root": f"{folder}/data",
        "dns": [_NAME_SERVER],
        "exec-root": "/run/docker",
        "deprecated-key-path": f"{folder}/key.json",
        "runtimes": {"plain": {"path": f"{folder}/runtime"}},
        "default-runtime": "plain",
    }
    (folder / "daemon.json").write_text(json.dumps(settings))
    (libraries,) = unpacked.glob("usr/lib/*-linux-gnu")
    environment = {
        "PATH": f"{unpacked}/usr/bin:{unpacked}/usr/sbin:/usr/sbin:/usr/bin:/sbin:/bin",
        "LD_LIBRARY_PATH": str(libraries),
        "XTABLES_LIBDIR": f"{libraries}/xtables",
        # Otherwise the engine would load an AppArmor profile into the machine's kernel.
        "container": "test",
        "PYTHON": sys.executable,
        "NAME_SERVER": _NAME_SERVER,
        "NAME_SERVER_SCRIPT": str(Path(__file__).with_name("name_server.py")),
    }
    unshare = [program("unshare"), "--net", "--mount", "--pid", "--fork", "--mount-proc", "--kill-child"]
    command = [program("setpriv"), "--pdeathsig", "KILL", *unshare, "sh", "-ec", _START, "sh"]
    command += ["--config-file", f"{folder}/daemon.json", "--oom-score-adjust", "0"]
    with (folder / "engine.log").open("w") as log:
        return subprocess.Popen(command, env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log)


def _children(outer: subprocess.Popen[bytes]) -> list[int]:
    return [int(child) for child in Path(f"/proc/{outer.pid}/task/{outer.pid}/children").read_text().split()]


def _end(outer: subprocess.Popen[bytes]) -> None:
    """Kill the first process of the engine's namespace. It ends only after the kernel has ended all the others."""
    if outer.poll() is None:
        for child in _children(outer):
            os.kill(child, signal.SIGKILL)
    outer.wait(HANG_SECONDS)

"""Start real brokers on loopback for the duration of a `with` block."""

from __future__ import annotations

import os
import shutil
import socket
import subprocess
import time
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager
from pathlib import Path

import pytest

from tests.support.timing import stretched

#: The maximum number of brokers in one test.
MOST = 8
#: Debian installs Mosquitto in a folder that is only on root's PATH.
_FOLDERS = "/usr/local/sbin:/usr/sbin:/sbin:/usr/local/bin:/usr/bin:/bin"


def program(name: str) -> str:
    """Return the path of a broker program. If it is missing, skip the test, or fail with ``MOMLINT_TEST_BROKERS=1``."""
    found = shutil.which(name) or shutil.which(name, path=_FOLDERS)
    if found is None:
        if os.environ.get("MOMLINT_TEST_BROKERS") == "1":
            pytest.fail(f"{name} is not installed")
        pytest.skip(f"{name} is not installed")
    return found


@contextmanager
def running(
    command: list[str], files: Mapping[str, str], ports: Mapping[str, int], folder: Path, seconds: float = 10.0
) -> Iterator[dict[str, Path]]:
    """Start `command` once per config file, wait until every broker listens, and yield the log paths by name."""
    assert len(files) <= MOST
    logs = {}
    with ExitStack() as stack:
        for name, text in files.items():
            path = folder / f"{name}.conf"
            path.write_text(text)
            logs[name] = folder / f"{name}.log"
            log = stack.enter_context(logs[name].open("wb"))
            process = subprocess.Popen([*command, str(path)], stdout=log, stderr=log, stdin=subprocess.DEVNULL)
            stack.callback(_end, process)
        until = time.monotonic() + stretched(seconds)
        for name, port in ports.items():
            while not _listens(port):
                if time.monotonic() > until:
                    raise AssertionError(f"{name} does not start: {logs[name].read_text()[-2000:]}")
                time.sleep(0.01)
        yield logs


def _listens(port: int) -> bool:
    with socket.socket() as probe:
        probe.settimeout(0.2)
        return probe.connect_ex(("127.0.0.1", port)) == 0


def _end(process: subprocess.Popen[bytes]) -> None:
    process.kill()
    process.wait()


def refusal(command: list[str], text: str, folder: Path, seconds: float = 0.5) -> str | None:
    """Return the output of a broker that rejects the config `text`, or None if it still runs after `seconds`."""
    path = folder / "broker.conf"
    path.write_text(text)
    process = subprocess.Popen([*command, str(path)], stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    try:
        out, _ = process.communicate(timeout=stretched(seconds))
    except subprocess.TimeoutExpired:
        return None
    finally:
        process.kill()
        process.wait()
    return out.decode("utf-8", "replace")

"""Defines what a trial needs of a running Compose project. `DockerProject` and the sandbox's `Project` provide it."""

from __future__ import annotations

import json
import os
import shutil
import signal
import socket
import subprocess
import time
from abc import ABC, abstractmethod
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any, ClassVar, NamedTuple

from momlint.plan.design import OPERATOR, Login
from momlint.tools.compose.project import Certificate
from momlint.tools.compose.secret_files import Authority, new_authority
from tests.brokers.edits.namespaces import Network
from tests.brokers.edits.unloaded_clock import UnloadedClock
from tests.brokers.processes import program
from tests.brokers.trials.capacity import reserved
from tests.brokers.trials.credentials import Credentials
from tests.support.timing import HANG_SECONDS

#: The name of the Docker host, on which the test's clients run.
CLIENTS = "trial-clients"
_POLL_SECONDS = 0.2


class Applied(NamedTuple):
    """What a start does to the services. `killed` are those that did not end within their grace period."""

    added: list[str]
    recreated: list[str]
    removed: list[str]
    killed: list[str]


def resolved_services(folder: Path) -> dict[str, dict[str, Any]]:
    """Return the services of a project in their long form, with the full names of volumes. No variable is set."""
    command = [program("docker-compose"), "config", "--format", "json"]
    result = subprocess.run(
        command, cwd=folder, env={}, capture_output=True, text=True, timeout=HANG_SECONDS, check=False
    )
    assert result.returncode == 0, result.stderr
    # Compose doubles each dollar sign, so that its output is a Compose file again.
    project = json.loads(result.stdout.replace("$$", "$"))
    for keys in project["services"].values():
        keys.setdefault("labels", {})["com.docker.compose.project"] = project["name"]
        for volume in keys.get("volumes", ()):
            if volume["type"] == "volume":
                volume["source"] = project["volumes"][volume["source"]]["name"]
    return project["services"]


def with_descendants(process_id: int) -> Iterator[int]:
    """Yield a process and those that it has started. A job's shell only sleeps while its tools wait for a processor."""
    yield process_id
    try:
        lists = [path.read_text() for path in Path(f"/proc/{process_id}/task").glob("*/children")]
    except (FileNotFoundError, ProcessLookupError):
        # The process has ended.
        return
    for child in " ".join(lists).split():
        yield from with_descendants(int(child))


class RunningProject(ABC):
    """The containers of the project in the folder `written`. They run on a copy in `folder`, beside their logs."""

    network: Network
    services: Collection[str]
    #: How often each service has started.
    launches: Counter[str]
    #: The slots of the machine that a server fills, by its image.
    _SLOTS: ClassVar[Mapping[str, int]] = {"apache/kafka": 1, "rabbitmq": 2}

    def __init__(self, written: Path, folder: Path, stack: ExitStack) -> None:
        self._folder = folder.resolve()
        self._files = self._folder / "project"
        self._copied: set[Path] = set()
        self._copy(written)
        self._keys = resolved_services(self._files)
        images = (self._keys[name]["image"].partition(":")[0] for name in self._keys.keys() - {*self.jobs()})
        stack.enter_context(reserved(sum(self._SLOTS.get(image, 0) for image in images)))
        self._clock = UnloadedClock()
        #: How often `up` has killed each job.
        self.interruptions: Counter[str] = Counter()

    @abstractmethod
    def apply(self, written: Path) -> Applied:
        """Begin ``docker compose up --remove-orphans`` in a changed folder. `up` then starts whatever does not run."""

    @abstractmethod
    def up(self, seconds: float, *, awaits_jobs: bool = False, interrupts: bool = False) -> bool:
        """Return whether ``docker compose up --wait`` succeeds.

        `awaits_jobs` is for a project in which no service depends on the jobs. `interrupts` kills each job several
        times before it ends, and runs it again.
        """

    @abstractmethod
    def is_running(self, name: str) -> bool:
        """Return whether a service has started and not exited."""

    @abstractmethod
    def kill(self, names: Iterable[str], signal_number: int = signal.SIGKILL) -> None:
        """Stop some services at once. They stay down until `start`."""

    @abstractmethod
    def start(self, names: Iterable[str]) -> None:
        """Start some stopped services."""

    @abstractmethod
    def run(self, name: str, command: Sequence[str], **streams: Any) -> subprocess.Popen[str]:
        """Start a command in the container of a service, with its user and its variables."""

    @abstractmethod
    def start_on_host(self, command: Sequence[str], **options: Any) -> subprocess.Popen[str]:
        """Start a command in the written folder on the clients' host. `options` are those of `subprocess.Popen`."""

    @abstractmethod
    def on_host(self, path: Path) -> str:
        """Return the path that a file of the written folder has on the clients' host."""

    @abstractmethod
    def last_lines(self) -> dict[str, list[str]]:
        """Return the end of the log of each service that has started and exited."""

    @abstractmethod
    def _client_folders(self) -> list[str]:
        """Return the folders with the usual clients of the product, and with the host's other programs."""

    @abstractmethod
    def _process_ids(self) -> Iterator[int]:
        """Yield the processes of the services and their clients."""

    @abstractmethod
    def _supervise(self) -> None:
        """Start, check and restart the services, unless an engine does that."""

    @abstractmethod
    def _adapted(self, name: str, text: str) -> str:
        """Return the text with which a written file runs."""

    def run_on_host(self, line: str) -> subprocess.CompletedProcess[str]:
        """Run a line of a shell in the written folder, on a host with the usual clients. `stdout` has all output."""
        environment = {"PATH": ":".join(self._client_folders()), "HOME": "/tmp", "USER": "root", "LANG": "C.UTF-8"}
        log = self.log_path("host")
        with log.open("w") as output:
            streams = {"stdin": subprocess.DEVNULL, "stdout": output, "stderr": output}
            process = self.start_on_host(["/bin/sh", "-c", line], env=environment, **streams)
        self.wait(lambda: process.poll() is not None, HANG_SECONDS)
        return subprocess.CompletedProcess(line, process.wait(0), log.read_text(errors="replace"))

    @property
    def has_logins(self) -> bool:
        """Return whether the folder has certificates. One of release 0.11 has none."""
        return (self._files / "secrets").is_dir()

    def wait(self, is_done: Callable[[], object], seconds: float, poll_seconds: float = _POLL_SECONDS) -> bool:
        """Run the project until a condition holds. Return False after `seconds` on the `UnloadedClock`."""
        hung_at, deadline = time.monotonic() + 2 * HANG_SECONDS, self.now() + seconds
        while True:
            self._supervise()
            if is_done():
                return True
            if self.now() > deadline:
                return False
            assert time.monotonic() < hung_at, f"the project hangs: {self.last_lines()}"
            time.sleep(poll_seconds)

    def pause(self, seconds: float, is_done: Callable[[], object] = lambda: False) -> None:
        """Run the project for some elapsed seconds, or until a condition holds. No fault may depend on its end."""
        until = time.monotonic() + seconds
        self.wait(lambda: is_done() or time.monotonic() > until, HANG_SECONDS)

    def now(self) -> float:
        """Return the seconds for which the project has run, without its or its clients' waits for a processor."""
        return self._clock.read(self._process_ids())

    def jobs(self) -> list[str]:
        """Return the services that are meant to exit, such as those that create topics."""
        return [name for name, keys in self._keys.items() if keys.get("restart", "").startswith("on-failure")]

    def published_ports(self) -> dict[int, tuple[str, int]]:
        """Return the service and its port behind each port of the host."""
        ports = ((name, port) for name, keys in self._keys.items() for port in keys.get("ports", ()))
        return {int(port["published"]): (name, port["target"]) for name, port in ports}

    def credentials(self, login: str) -> Credentials:
        """Return the written files of the login of a client, a link or a server."""
        certificates = sorted(self._files.glob(f"secrets/*/*/{login}.pem"))
        certificates += self._files.glob(f"earlier/*/{login}.pem")
        assert certificates, f"the project has no login {login}"
        return Credentials(certificates[0], certificates[0].with_name("ca.crt"), certificates[0].parent)

    def stranger(self, login: str) -> Credentials:
        """Return a certificate with the name of a login, from the authority of another project."""
        own, folder = self.credentials(login), self._files / "strangers" / login
        if not folder.exists():
            shutil.copytree(own.folder, folder)
            pem = Authority(new_authority()).issue(Certificate(Login(login, "application")))
            (folder / f"{login}.pem").write_bytes(pem)
        return Credentials(folder / f"{login}.pem", own.authority, folder)

    def link_logins(self, names: Iterable[str]) -> dict[str, Credentials]:
        """Return the logins of the links that some services dial. Their files stay after the services have gone."""
        logins = {}
        for path in (path for name in names for path in self.mounted_files(name) if path.suffix == ".pem"):
            if path.stem != OPERATOR.name and not path.stem.startswith("server-"):
                folder = shutil.copytree(path.parent, self._files / "earlier" / path.stem, dirs_exist_ok=True)
                logins[path.stem] = Credentials(folder / path.name, folder / "ca.crt", folder)
        return logins

    def anonymous(self) -> Credentials:
        """Return the files of a client that trusts the brokers, and has no certificate."""
        authority = min(self._files.glob("secrets/*/*/ca.crt"))
        return Credentials(None, authority, authority.parent)

    def connect(self, name: str, port: int, seconds: float) -> socket.socket:
        """Connect the clients' host to a service, or raise `OSError`."""
        return self.network.connect(CLIENTS, name, port, seconds)

    def mounted_files(self, name: str) -> list[Path]:
        """Return the project's files that a service can read."""
        sources = [Path(mount["source"]) for mount in self._keys[name].get("volumes", ()) if mount["type"] == "bind"]
        return [path for source in sources for path in (source, *sorted(source.rglob("*"))) if path.is_file()]

    def log_path(self, name: str) -> Path:
        """Return the file with all output of a service."""
        return self._folder / f"{name}.log"

    def _copy(self, written: Path) -> None:
        """Bring the copy up to date. Like ``render``, replace a changed file, and do not write into it."""
        paths = {path.relative_to(written) for path in (written, *written.rglob("*"))}
        for path in sorted(self._copied - paths, reverse=True):
            (shutil.rmtree if (self._files / path).is_dir() else os.remove)(self._files / path)
        for path in sorted(paths):
            source, copy = written / path, self._files / path
            if source.is_dir():
                copy.mkdir(parents=True, exist_ok=True)
            else:
                content = source.read_bytes()
                if path.parts[0] != "secrets":
                    content = self._adapted(path.name, content.decode()).encode()
                if not copy.exists() or copy.read_bytes() != content:
                    (self._folder / "next").write_bytes(content)
                    (self._folder / "next").replace(copy)
            shutil.copymode(source, copy)
        self._copied = paths

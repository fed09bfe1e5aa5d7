"""Stand in for Docker: give each service a root folder and its own ports on loopback.

No broker ever receives a host name or a port from a deployment, so an edit cannot make it reach anything else.
"""

from __future__ import annotations

import os
import posixpath
import socket
import subprocess
import time
from collections.abc import Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path

from tests.brokers.edits.compose import Service
from tests.support.timing import HANG_SECONDS, scaled

#: The address of a listener that other containers can reach.
PUBLIC = "127.0.0.1"
#: The address of a listener on its container's loopback interface. Only the test's clients connect to it.
PRIVATE = "127.0.0.2"
#: Stands for an address that the container does not have. Its ports are taken, so a broker cannot bind to it.
FOREIGN = "127.0.0.3"
_LOCAL_HOSTS = frozenset({"localhost", "127.0.0.1"})
#: A broker that computes for longer never starts. Mosquitto 2.0.11 spins if its password file is a folder.
_STARTUP_CPU_SECONDS = 1.0
#: How much of a log is read. A message that loops fills the log without end.
_LOG_CHARACTERS = 500_000


class MountError(Exception):
    """Docker cannot start the container, because a mount would put a folder on a file or a file on a folder."""


class UntranslatableError(Exception):
    """The deployment has no equivalent on loopback, or its behaviour is random."""


class Network:
    """Maps each port of each container to a port on loopback.

    A bound socket that does not listen reserves each port until `stack` closes. A broker can still listen there. Until
    it does, connections are refused.
    """

    def __init__(self, services: Sequence[Service], stack: ExitStack) -> None:
        self._services = services
        self._stack = stack
        self._ports: dict[tuple[str, int], int] = {}
        #: The address, as the user wrote it, of each port that a link connects to.
        self.dialled: dict[int, str] = {}

    def port(self, owner: str, number: int) -> int:
        """Return the loopback port for port `number` of the container `owner`."""
        if (owner, number) not in self._ports:
            self._ports[owner, number] = self._reserve()
        return self._ports[owner, number]

    def ports_of(self, owner: str) -> dict[int, int]:
        """Return the loopback port for each port of a container that the deployment mentions."""
        return {number: port for (name, number), port in self._ports.items() if name == owner}

    def bind_address(self, service: Service, host: str) -> str:
        """Return the address for a listener that binds to `host`."""
        if host in {"", "0.0.0.0"} or host.lower() in service.host_names:
            return PUBLIC
        return PRIVATE if host.lower() in _LOCAL_HOSTS else FOREIGN

    def resolve(self, service: Service, host: str, number: int) -> int:
        """Return the port on `PUBLIC` that `service` reaches at an address. It is closed if the host is unknown."""
        if host.lower() in {*_LOCAL_HOSTS, "0.0.0.0"}:
            return self.port(service.name, number)
        for other in self._services:
            if host.lower() in other.host_names and (other is service or other.networks & service.networks):
                return self.port(other.name, number)
        return self.port("unknown host", number)

    def dial(self, service: Service, host: str, number: int) -> int:
        """Resolve the address of a link, and record it."""
        port = self.resolve(service, host, number)
        self.dialled[port] = f"{host}:{number}"
        return port

    def unreachable(self) -> list[str]:
        """Return the addresses of links at which nothing listens."""
        return [address for port, address in self.dialled.items() if not listens(PUBLIC, port)]

    def _reserve(self) -> int:
        while True:
            public, private, foreign = (self._stack.enter_context(socket.socket()) for _ in range(3))
            public.bind((PUBLIC, 0))
            port: int = public.getsockname()[1]
            try:
                private.bind((PRIVATE, port))
                foreign.bind((FOREIGN, port))
            except OSError:
                continue
            foreign.listen()
            for reserved in (public, private):
                reserved.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            return port


def listens(address: str, port: int) -> bool:
    """Return whether a broker accepts connections at a reserved port."""
    with socket.socket() as probe:
        return probe.connect_ex((address, port)) == 0


def _start_of(log: Path) -> str:
    with log.open(errors="replace") as file:
        return file.read(_LOG_CHARACTERS)


def _cpu_seconds(pid: int) -> float:
    """Return the user and system time of a child process."""
    user, system = Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[11:13]
    return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")


class Container:
    """The file system and the process of one service. `logs` lists the files that its broker may write to."""

    def __init__(self, service: Service, network: Network, folder: Path) -> None:
        self.service = service
        self.network = network
        self.root = folder / service.name
        self.logs = [folder / f"{service.name}.log"]
        self._process: subprocess.Popen[bytes] | None = None

    def path(self, inside: str) -> Path:
        """Return where a path of the container is. It cannot leave the root folder."""
        absolute = posixpath.normpath(posixpath.join(self.service.working_dir, inside))
        return self.root / absolute.lstrip("/")

    def create(self, image: Mapping[str, str | None], repository: Mapping[str, str]) -> None:
        """Write the files of the image, in which None is a folder, and then the mounts. Raise `MountError`."""
        tree = dict(image)
        for target, source in sorted(self.service.mounts.items()):
            is_file = source in repository
            below = [path for path in tree if path.startswith(f"{target}/")]
            if target in tree or below:
                was_file = tree.get(target) is not None
                if is_file != was_file:
                    raise MountError(f"cannot mount {source} at {target}")
            if any(text is not None and target.startswith(f"{path}/") for path, text in tree.items()):
                raise MountError(f"cannot mount {source} below a file")
            if source is None:
                tree[target] = None
                continue
            for path in below:
                del tree[path]
            # Docker creates an empty folder for a source that does not exist.
            tree[target] = repository.get(source)
            for name, text in repository.items():
                if name.startswith(f"{source}/"):
                    tree[target + name.removeprefix(source)] = text
        self._write({self.service.working_dir: None, **tree})

    def _write(self, tree: Mapping[str, str | None]) -> None:
        for inside, text in tree.items():
            path = self.path(inside)
            (path if text is None else path.parent).mkdir(parents=True, exist_ok=True)
            if text is not None:
                path.write_text(text)
        # Mosquitto changes to its own user if root starts it.
        for path in (self.root, *self.root.rglob("*")):
            path.chmod(0o777 if path.is_dir() else 0o644)

    @contextmanager
    def running(self, command: Sequence[str], ready: str) -> Iterator[None]:
        """Run the broker for the duration of the block. Wait until it exits or its log has the text `ready`."""
        environment = {**self.service.environment, "TMPDIR": str(self.path("/tmp"))}
        with self.logs[0].open("wb") as log:
            self._process = subprocess.Popen(
                command, cwd=self.path("."), env=environment, stdin=subprocess.DEVNULL, stdout=log, stderr=log
            )
        try:
            until = time.monotonic() + HANG_SECONDS
            while self.is_running and ready not in self.log():
                assert time.monotonic() < until, f"{self.service.name} neither starts nor exits: {self.log()}"
                if _cpu_seconds(self._process.pid) > scaled(_STARTUP_CPU_SECONDS):
                    self._process.kill()
                    self._process.wait()
                    self.refuse("the broker spins and never starts")
                time.sleep(0.03)
            yield
        finally:
            self._process.kill()
            self._process.wait()

    def refuse(self, reason: str) -> None:
        """Record why the container does not start."""
        self.logs[0].write_text(f"Error: {reason}\n")

    @property
    def is_running(self) -> bool:
        """Return whether the broker has started and not exited."""
        return self._process is not None and self._process.poll() is None

    def log(self) -> str:
        """Return the broker's log, with the paths of the container."""
        text = "".join(_start_of(path) for path in self.logs if path.is_file())
        return text.replace(str(self.root), "")

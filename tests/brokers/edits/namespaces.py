"""Stand in for Docker with Linux namespaces: each service has its own network stack, hosts file and root folder.

The bridges between the services lie in an outer namespace that has no other interface. No address or path in a
deployment can therefore lead out of it. Unlike in Docker, a process owns all the files of its container.
"""

from __future__ import annotations

import hashlib
import os
import shlex
import socket
import subprocess
import sys
from abc import ABC, abstractmethod
from collections.abc import Collection, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any

import pytest

from tests.brokers.edits.compose import Service
from tests.brokers.processes import program
from tests.support.timing import HANG_SECONDS

_SYSTEM_FOLDERS = ("/usr", "/bin", "/lib", "/lib64")
_DEVICES = ("/dev/null", "/dev/random", "/dev/urandom")
#: The state of a connection in ``/proc/net/tcp``.
_ESTABLISHED = "01"
#: A socket stays in the network namespace that created it. This program hands a new one to the test for each request.
_SOCKET_SERVER = """
import socket
test = socket.socket(fileno=0)
while test.recv(1):
    with socket.socket() as created:
        socket.send_fds(test, [b"s"], [created.fileno()])
"""
#: Passes the connections to some ports of 127.0.0.1 on. Each argument has the form ``PORT=ADDRESS:PORT``.
_FORWARDER = """
import contextlib, select, socket, sys, threading

def relay(client, target):
    with contextlib.suppress(OSError), client, socket.create_connection(target) as server:
        peers = {client: server, server: client}
        for side in peers:
            side.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            for side in select.select(peers, [], [])[0]:
                if not (data := side.recv(65536)):
                    return
                peers[side].sendall(data)

targets = {}
for argument in sys.argv[1:]:
    port, _, target = argument.partition("=")
    targets[socket.create_server(("127.0.0.1", int(port)))] = tuple(target.split(":"))
print("ready", flush=True)
while True:
    for listener in select.select(targets, [], [])[0]:
        threading.Thread(target=relay, args=(listener.accept()[0], targets[listener]), daemon=True).start()
"""


class Network(ABC):
    """Connects to containers, lists their connections and separates them. Its processes end when `stack` closes."""

    def __init__(self, stack: ExitStack) -> None:
        self._stack = stack
        self._socket_servers: dict[str, socket.socket] = {}

    def connect(self, client: str, server: str, port: int, seconds: float) -> socket.socket:
        """Return a TCP connection from one container to another, with a timeout. Raise `OSError` if it fails."""
        if client not in self._socket_servers:
            self._socket_servers[client], theirs = socket.socketpair()
            self._stack.enter_context(self._socket_servers[client])
            with theirs:
                command = [*self._enter(client), sys.executable, "-IS", "-c", _SOCKET_SERVER]
                self._spawn(command, stdin=theirs)
        self._socket_servers[client].send(b"?")
        _, (descriptor,), _, _ = socket.recv_fds(self._socket_servers[client], 1, 1)
        connection = socket.socket(fileno=descriptor)
        try:
            connection.settimeout(seconds)
            connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            connection.connect((self._addresses([server])[0], port))
        except OSError:
            connection.close()
            raise
        return connection

    def peers(self, service: str, port: int | None = None) -> list[str]:
        """Return the service at the other end of each established connection of a container, or of those to a port."""
        names = {address: name for name, addresses in self._addresses_by_name().items() for address in addresses}
        peers = []
        for table in self._tcp_tables(service):
            for line in table.splitlines()[1:]:
                _, _, remote, state, *_ = line.split()
                # The table of IPv6 has the IPv4 address in its last eight digits.
                address, remote_port = (int(part[-8:], 16) for part in remote.split(":"))
                if state == _ESTABLISHED and port in (None, remote_port):
                    peers.append(names.get(socket.inet_ntoa(address.to_bytes(4, sys.byteorder)), service))
        return peers

    def cut(self, first: Collection[str], second: Collection[str]) -> None:
        """Separate two sets of containers. Their open connections break at once, and not after a timeout."""
        self._route("replace", first, second)
        for services, others in ((first, second), (second, first)):
            for service in services:
                for address in self._addresses(others):
                    command = [*self._enter(service), program("ss"), "--kill", "--tcp", "dst", address]
                    subprocess.run(command, stdout=subprocess.DEVNULL, check=True, timeout=HANG_SECONDS)

    def join(self, first: Collection[str], second: Collection[str]) -> None:
        """Repair a `cut`."""
        self._route("delete", first, second)

    def _route(self, verb: str, first: Collection[str], second: Collection[str]) -> None:
        for services, others in ((first, second), (second, first)):
            for service in services:
                routes = [f"route {verb} unreachable {address}" for address in self._addresses(others)]
                configure(self._enter(service), routes)

    def _spawn(self, command: Sequence[str], **options: Any) -> subprocess.Popen[str]:
        process = self._stack.enter_context(subprocess.Popen(command, text=True, **options))
        self._stack.callback(process.kill)
        return process

    def _addresses(self, names: Collection[str]) -> list[str]:
        return [address for name, own in self._addresses_by_name().items() if name in names for address in own]

    @abstractmethod
    def _addresses_by_name(self) -> dict[str, list[str]]:
        """Return the addresses of each container."""

    @abstractmethod
    def _enter(self, service: str) -> list[str]:
        """Return the command that runs a program of the host in the network namespace of a container."""

    @abstractmethod
    def _tcp_tables(self, service: str) -> list[str]:
        """Return the texts of a container's ``/proc/net/tcp`` and ``/proc/net/tcp6``."""


class Sandbox(Network):
    """The containers of one Compose project. They and their processes end when `stack` closes.

    Each container sees the host's programs and the folders `shared`, and can change none of them.
    """

    def __init__(self, services: Sequence[Service], shared: Sequence[Path], folder: Path, stack: ExitStack) -> None:
        super().__init__(stack)
        self._services = list(services)
        self._networks = sorted({network for service in services for network in service.networks})
        self._root = folder / "root"
        self._root.mkdir()
        self._shared = list(shared)
        self._volumes = folder / "volumes"
        self._volumes.mkdir()
        self._nameless: frozenset[str] = frozenset()
        self._forwarder: subprocess.Popen[str] | None = None
        volumes = ["mount", "-t", "tmpfs", "tmpfs", str(self._volumes)]
        self._outer = self._hold([*outer_namespace(), "--mount"], [volumes])
        bridges = range(len(self._networks))
        configure(enter_namespace(self._outer), [f"link add name bridge{number} up type bridge" for number in bridges])
        self._holders: dict[str, int] = {}
        for service in services:
            self._create(service)

    def define(self, services: Sequence[Service], shared: Sequence[Path]) -> None:
        """Add services, or replace those of the same name. Each keeps its address, and changes at its `recreate`."""
        self._shared = list(shared)
        by_name = {service.name: service for service in (*self._services, *services)}
        self._services = list(by_name.values())
        for service in services:
            if service.name not in self._holders:
                self._create(service)

    def path(self, service: str, inside: str) -> Path:
        """Return the path by which the test reaches a file of a container."""
        return Path(f"/proc/{self._holders[service]}/root{self._root}", os.path.normpath(f"/{inside}").lstrip("/"))

    def write(self, service: str, files: Mapping[str, str | None]) -> None:
        """Create files in a container. None stands for a folder."""
        for inside, text in files.items():
            path = self.path(service, inside)
            (path if text is None else path.parent).mkdir(parents=True, exist_ok=True)
            if text is not None:
                path.write_text(text)

    def start(self, service: str, command: Sequence[str], **options: Any) -> subprocess.Popen[str]:
        """Start a process in a container. `options` are those of `subprocess.Popen`."""
        enter = [*enter_namespace(self._holders[service]), "--mount", "--uts", program("chroot"), str(self._root)]
        return self._spawn([*enter, program("setpriv"), "--pdeathsig", "KILL", *command], **options)

    def start_as(
        self, service: str, user: int, folder: str, command: Sequence[str], **options: Any
    ) -> subprocess.Popen[str]:
        """Start a command with a user id and a working folder. Killing the result also kills all its descendants."""
        enter = [*enter_namespace(self._holders[service]), "--mount", "--uts"]
        unshare = [program("unshare"), f"--map-user={user}", f"--map-group={user}", "--pid", "--kill-child"]
        unshare += ["--mount-proc", f"--root={self._root}", f"--wd={folder}"]
        return self._spawn([*enter, program("setpriv"), "--pdeathsig", "KILL", *unshare, *command], **options)

    def recreate(self, service: Service, files: Mapping[str, str | None], project: Path) -> None:
        """Give a container a new root folder with `files`. Mount its volumes, and its paths of the folder `project`."""
        self._run(service.name, [["hostname", _host_name(service)], *self._mounts()])
        self.write(service.name, {**self._system_files(service), **files})
        self._mount(service, project)

    def remount(self, service: Service, project: Path) -> None:
        """Mount the paths of a stopped container again. Until then, it sees a replaced file as it was."""
        targets = sorted(service.mounts, reverse=True)
        self._run(service.name, [["umount", "--lazy", f"{self._root}{target}"] for target in targets])
        self._mount(service, project)

    def _mount(self, service: Service, project: Path) -> None:
        commands = []
        for target, source in sorted(service.mounts.items()):
            volume = service.volumes.get(target, service.name + target.replace("/", "-"))
            mounted = self._volumes / volume if source is None else project / source
            if not mounted.is_file():
                commands.append(["mkdir", "-p", str(mounted)])
            self.write(service.name, {target: "" if mounted.is_file() else None})
            access = "rw" if source is None else "ro"
            commands.append(["mount", "--bind", "-o", access, str(mounted), f"{self._root}{target}"])
        self._run(service.name, commands)

    def replace_shell(self, service: str, shell: str) -> None:
        """Let a program of the host be a container's ``sh``, until the next `recreate`."""
        name = Path("/bin/sh").resolve().name
        folders = ("/bin", "/usr/bin")
        self._run(service, [["mount", "--bind", shell, f"{self._root}{folder}/{name}"] for folder in folders])

    def resolve_only(self, services: Collection[str]) -> None:
        """Let other containers resolve the names of exactly these. Docker resolves only those that run."""
        nameless = frozenset(self._holders).difference(services)
        if self._nameless != nameless:
            self._nameless = nameless
            for service in self._services:
                self.write(service.name, {"/etc/hosts.new": self._hosts(service)})
                self.path(service.name, "/etc/hosts.new").replace(self.path(service.name, "/etc/hosts"))

    def publish(self, host: str, ports: Mapping[int, tuple[str, int]]) -> None:
        """Lead exactly these ports of 127.0.0.1 in the container `host` to a port of a service each."""
        if self._forwarder is not None:
            self._forwarder.kill()
            self._forwarder.wait(HANG_SECONDS)
        routes = [f"{port}={self._addresses([name])[0]}:{target}" for port, (name, target) in ports.items()]
        command = [*enter_namespace(self._holders[host]), program("setpriv"), "--pdeathsig", "KILL"]
        forwarder = self._spawn([*command, sys.executable, "-IS", "-c", _FORWARDER, *routes], stdout=subprocess.PIPE)
        assert forwarder.stdout.readline() == "ready\n"
        self._forwarder = forwarder

    def _enter(self, service: str) -> list[str]:
        return enter_namespace(self._holders[service])

    def _tcp_tables(self, service: str) -> list[str]:
        return [table.read_text() for table in Path(f"/proc/{self._holders[service]}/net").glob("tcp*")]

    def _addresses_by_name(self) -> dict[str, list[str]]:
        return {own.name: [self._address(own, network) for network in sorted(own.networks)] for own in self._services}

    def _run(self, service: str, commands: Sequence[Sequence[str]]) -> None:
        """Run the host's programs in the namespaces of a container."""
        script = "\n".join(map(shlex.join, commands))
        command = [*enter_namespace(self._holders[service]), "--mount", "--uts", "sh", "-ec", script]
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True, timeout=HANG_SECONDS)

    def _create(self, service: Service) -> None:
        unshare = [*enter_namespace(self._outer), "--mount", program("unshare"), "--net", "--mount", "--uts"]
        holder = self._hold(unshare, [["hostname", _host_name(service)], *self._mounts()])
        self._holders[service.name] = holder
        outside, inside = [], ["link set lo up"]
        for network in sorted(service.networks):
            number = self._networks.index(network)
            peer = f"peer name eth{number} netns {holder}"
            outside.append(f"link add name v{holder}n{number} up master bridge{number} type veth {peer}")
            inside.append(f"address add {self._address(service, network)}/24 dev eth{number}")
            inside.append(f"link set eth{number} up")
        configure(enter_namespace(self._outer), outside)
        configure(enter_namespace(holder), inside)
        self.write(service.name, self._system_files(service))

    def _system_files(self, service: Service) -> dict[str, str | None]:
        return {"/etc/hosts": self._hosts(service), "/etc/nsswitch.conf": "hosts: files\n", "/tmp": None}

    def _mounts(self) -> list[list[str]]:
        """Return the commands that build a container's root folder in memory."""
        root = str(self._root)
        folders = [str(folder) for folder in (*_SYSTEM_FOLDERS, *self._shared) if Path(folder).is_dir()]
        return [
            ["mount", "-t", "tmpfs", "tmpfs", root],
            ["mkdir", "-p", *(root + folder for folder in (*folders, "/proc", "/dev"))],
            ["touch", *(root + device for device in _DEVICES)],
            *(["mount", "--rbind", "-o", "ro", folder, root + folder] for folder in folders),
            *(["mount", "--rbind", path, root + path] for path in ("/proc", *_DEVICES)),
        ]

    def _address(self, service: Service, network: str) -> str:
        number = [other.name for other in self._services].index(service.name)
        return f"172.18.{self._networks.index(network)}.{number + 2}"

    def _hosts(self, service: Service) -> str:
        """Return a hosts file with the names that Docker resolves for a container."""
        lines = ["127.0.0.1 localhost"]
        for other in sorted(self._services, key=lambda candidate: candidate.name != service.name):
            if other.name in self._nameless and other.name != service.name:
                continue
            names = " ".join([_host_name(other), *sorted(other.host_names)])
            common_networks = sorted(service.networks & other.networks)
            lines += [f"{self._address(other, network)} {names}" for network in common_networks]
        return "\n".join(lines) + "\n"

    def _hold(self, unshare: Sequence[str], commands: Sequence[Sequence[str]]) -> int:
        """Run commands in new namespaces, and return the id of a process that keeps the namespaces alive."""
        script = "\n".join([*map(shlex.join, commands), "echo ready", "exec cat"])
        holder = self._spawn(
            [*unshare, "sh", "-ec", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT
        )
        answer = holder.stdout.readline()
        assert answer == "ready\n", answer
        return holder.pid


def configure(enter: Sequence[str], ip_commands: Sequence[str]) -> None:
    """Run commands of ``ip`` in the network namespace that the command `enter` enters."""
    batch = "".join(f"{command}\n" for command in ip_commands)
    subprocess.run([*enter, program("ip"), "-batch", "-"], input=batch, text=True, check=True, timeout=HANG_SECONDS)


def outer_namespace() -> list[str]:
    """Return the command that creates the outer namespace. Skip the test if the system forbids that, except in CI."""
    command = [program("unshare"), "--user", "--map-root-user", "--net"]
    trial = subprocess.run([*command, "true"], capture_output=True, text=True, timeout=HANG_SECONDS, check=False)
    if trial.returncode:
        if os.environ.get("MOMLINT_TEST_BROKERS") == "1":
            pytest.fail(trial.stderr)
        pytest.skip(trial.stderr)
    return command


def enter_namespace(holder: int) -> list[str]:
    """Return the command that runs a program in the user and network namespaces of the process `holder`."""
    return [program("nsenter"), "--target", str(holder), "--user", "--preserve-credentials", "--net"]


def _host_name(service: Service) -> str:
    """Return a container's own host name. Docker's default is the container's id."""
    return service.hostname or "c" + hashlib.sha256(service.name.encode()).hexdigest()[:11]

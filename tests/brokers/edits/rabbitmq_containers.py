"""Run a RabbitMQ node on loopback as the image ``rabbitmq:4.2-management`` would run it in a container.

Each container has two loopback addresses. One stands for its address in the Compose network, and the other for its own
``localhost``. A node resolves only the names that the test gives it, and never asks a name server.
"""

from __future__ import annotations

import json
import os
import random
import re
import select
import signal
import socket
import subprocess
import time
from collections.abc import Mapping
from pathlib import Path, PurePosixPath
from typing import Any

import yaml

from tests.brokers.processes import program
from tests.brokers.rabbitmq import programs
from tests.support.ports import free_ports
from tests.support.timing import HANG_SECONDS

#: The text of each file in a container by its absolute path. None stands for an empty folder.
Files = Mapping[str, str | None]

_IMAGE: Files = {
    "/etc/rabbitmq/conf.d/10-defaults.conf": "loopback_users.guest = false\nlog.console = true\n",
    "/etc/rabbitmq/enabled_plugins": "[rabbitmq_management,rabbitmq_prometheus].\n",
}
_PATH_SETTING = re.compile(r"^((?:management\.)?load_definitions|definitions\.local\.path|ssl_options\.\w+file) = /")
_LISTENER = re.compile(r"(listeners\.(?:tcp|ssl)\.\w+) = (?:(.+):)?(\d+)")
_LOG_PREFIX = re.compile(r"^.*\[\w+\] <[\d.]+>", re.MULTILINE)
_PLUGIN_PORTS = {"mqtt": 1883, "stomp": 61613, "stream": 5552}
_ONE_SCHEDULER = "+S 1:1 +SDcpu 1:1 +SDio 2 +stbt u +sbwt none +sbwtdcpu none +sbwtdio none +P 32768 +Q 4096"


class StartError(Exception):
    """The container or its node does not start."""


def container_files(repository: Mapping[str, str], service: str) -> Files:
    """Return the image's configuration files after the mounts of a Compose service, or raise `StartError`."""
    files = dict(_IMAGE)
    for volume in yaml.safe_load(repository["compose.yaml"])["services"][service]["volumes"]:
        source, target, _ = volume.split(":")
        # Docker creates a folder in place of a missing source.
        text = repository.get(str(PurePosixPath(source)))
        if text is None and target in _IMAGE:
            raise StartError(f"Docker cannot mount the folder {source} on the file {target}")
        files[target] = text
    return files


def unused_address() -> str:
    """Return a random loopback address, so that concurrent tests can use the same ports."""
    generator = random.SystemRandom()
    return f"127.{generator.randrange(16, 255)}.{generator.randrange(256)}.{generator.randrange(1, 255)}"


def compile_driver(folder: Path) -> None:
    """Compile the Erlang module that controls a node into `folder`. Skip the test if RabbitMQ is not installed."""
    program("rabbitmq-server")
    source = Path(__file__).with_name("rabbitmq_driver.erl")
    environment = {**os.environ, "ERL_LIBS": str(_programs().parent / "plugins"), "ERL_FLAGS": _ONE_SCHEDULER}
    subprocess.run([program("erlc"), "-o", folder, source], env=environment, check=True, timeout=HANG_SECONDS)


def _programs() -> Path:
    folder = programs()
    assert folder is not None
    return folder


class Container:
    """A node that starts with `files` below the empty folder `root`. `driver` is the folder of the compiled driver."""

    def __init__(self, service: str, files: Files, root: Path, driver: Path) -> None:
        self.address = unused_address()
        self._localhost = unused_address()
        self._root = root
        self._log = root / "output"
        self._log_offset = 0
        for path, text in files.items():
            self.write(path, text)
        self._confine_default_listeners(files)
        self._server = socket.create_server(("127.0.0.1", 0))
        self._connection: socket.socket | None = None
        environment = self._environment(service, driver)
        self._epmd = subprocess.Popen([program("epmd")], env=environment)
        with self._log.open("wb") as output:
            self._process = subprocess.Popen(
                [_programs() / "rabbitmq-server"],
                cwd=root,
                env=environment,
                stdin=subprocess.DEVNULL,
                stdout=output,
                stderr=output,
                start_new_session=True,
            )

    def write(self, path: str, text: str | None) -> None:
        """Write a file of the container, or create a folder."""
        local = self._root / path.lstrip("/")
        assert ".." not in local.parts
        local.parent.mkdir(parents=True, exist_ok=True)
        if text is None:
            local.mkdir()
        elif path.endswith(".conf"):
            local.write_text("".join(f"{self._confined(line)}\n" for line in text.splitlines()))
        else:
            local.write_text(text)

    def _confined(self, line: str) -> str:
        """Move the path of a setting below the root, and the address of a listener to those of the container."""
        listener = _LISTENER.fullmatch(line)
        if listener is None:
            return _PATH_SETTING.sub(rf"\1 = {self._root}/", line)
        key, host, port = listener.groups()
        if host in {"127.0.0.1", "localhost"}:
            return f"{key} = {self._localhost}:{port}"
        assert host in {None, "0.0.0.0"}, line
        return f"{key} = {self.address}:{port}\n{key}_localhost = {self._localhost}:{port}"

    def _confine_default_listeners(self, files: Files) -> None:
        lines = [f"{plugin}.tcp.ip = {self.address}" for plugin in ("management", "prometheus")]
        lines += [f"{plugin}.listeners.tcp.1 = {self.address}:{port}" for plugin, port in _PLUGIN_PORTS.items()]
        loaded = [
            text or ""
            for path, text in files.items()
            if re.fullmatch(r"/etc/rabbitmq/(rabbitmq|conf\.d/[^/]+)\.conf", path)
        ]
        if not any(re.search(r"^listeners\.tcp\b", text, re.MULTILINE) for text in loaded):
            lines.append("listeners.tcp.default = 5672")
        self.write("/etc/rabbitmq/conf.d/99-loopback.conf", "\n".join(lines))

    def _environment(self, service: str, driver: Path) -> dict[str, str]:
        address, localhost = (f"{{{text.replace('.', ',')}}}" for text in (self.address, self._localhost))
        resolver = self._root / "inetrc"
        resolver.write_text(
            '{resolv_conf, ""}.\n{hosts_file, ""}.\n{lookup, [file]}.\n'
            f'{{host, {address}, ["{service}", "{socket.gethostname()}"]}}.\n{{host, {localhost}, ["localhost"]}}.\n'
        )
        epmd_port, distribution_port = free_ports(2)
        configuration = self._root / "etc/rabbitmq"
        return {
            "PATH": os.environ["PATH"],
            "LANG": "C.UTF-8",
            "HOME": str(self._root),
            "ERL_CRASH_DUMP_SECONDS": "0",
            "ERL_EPMD_ADDRESS": self.address,
            "ERL_EPMD_PORT": str(epmd_port),
            "ERL_INETRC": str(resolver),
            "RABBITMQ_ADVANCED_CONFIG_FILE": str(configuration / "advanced.config"),
            "RABBITMQ_CONF_ENV_FILE": str(configuration / "rabbitmq-env.conf"),
            "RABBITMQ_CONFIG_FILE": str(configuration / "rabbitmq"),
            "RABBITMQ_CONFIG_FILES": str(configuration / "conf.d"),
            "RABBITMQ_DIST_PORT": str(distribution_port),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(configuration / "enabled_plugins"),
            "RABBITMQ_LOG_BASE": str(self._root / "log"),
            "RABBITMQ_LOGS": "-",
            "RABBITMQ_MNESIA_BASE": str(self._root / "data"),
            # The default cluster name has the machine's host name, so only this prefix tells the nodes apart.
            "RABBITMQ_NODENAME": f"{service}@{service}",
            "RABBITMQ_SERVER_ERL_ARGS": f"+pc unicode {_ONE_SCHEDULER} -kernel inet_dist_use_interface {address}",
            "RABBITMQ_SERVER_START_ARGS": f"-pa {driver} -run rabbitmq_driver start {self._server.getsockname()[1]}",
        }

    def await_boot(self) -> None:
        """Wait until the node has booted, or raise `StartError` with the reason that it logged."""
        deadline = time.monotonic() + HANG_SECONDS
        while not select.select([self._server], [], [], 0.1)[0]:
            if self._process.poll() is not None:
                log = self.new_log()
                reason = _LOG_PREFIX.sub("", log[max(log.find("BOOT FAILED"), 0) :])
                raise StartError(" ".join(reason.split())[:600])
            assert time.monotonic() < deadline, self.new_log()
        self._connection, _ = self._server.accept()
        self._connection.settimeout(HANG_SECONDS)

    def ask(self, *request: object) -> Any:
        """Send a request to the driver and return its result."""
        assert self._connection is not None
        self._connection.sendall(json.dumps(request).encode() + b"\n")
        with self._connection.makefile() as replies:
            reply = json.loads(replies.readline())
        assert "error" not in reply, (request, reply)
        return reply["result"]

    def new_log(self) -> str:
        """Return what the node has logged since the last call, with the paths of the container."""
        with self._log.open("rb") as log:
            log.seek(self._log_offset)
            text = log.read().decode(errors="replace")
            self._log_offset = log.tell()
        return re.sub(r"\x1b\[[\d;]*m", "", text).replace(str(self._root), "")

    def stop(self) -> None:
        """Kill the node and its port mapper."""
        if self._process.poll() is None:
            os.killpg(self._process.pid, signal.SIGKILL)
        self._process.wait()
        self._epmd.kill()
        self._epmd.wait()
        self._server.close()
        if self._connection is not None:
            self._connection.close()

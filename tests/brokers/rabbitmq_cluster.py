"""Runs RabbitMQ nodes on loopback that share a cookie, and that a test can kill and start again."""

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.brokers.processes import program
from tests.brokers.rabbitmq import ERLANG_FLAGS, Rabbit, programs
from tests.support.ports import free_ports
from tests.support.timing import HANG_SECONDS


def wait_until(is_reached: Callable[[], object], what: str) -> None:
    """Poll a condition. An `OSError` means that it does not hold yet."""
    deadline, last_error = time.monotonic() + HANG_SECONDS, None
    while time.monotonic() < deadline:
        try:
            if is_reached():
                return
        except OSError as error:
            last_error = error
        time.sleep(0.3)
    raise AssertionError(f"timed out waiting for {what}") from last_error


class Nodes:
    """The nodes in one folder. Like containers with one volume, they all have the same ``RABBITMQ_MNESIA_BASE``."""

    def __init__(self, folder: Path, epmd_port: int, plugins: str) -> None:
        self.data = folder / "data"
        self._folder = folder
        self._epmd_port = epmd_port
        self._running: dict[str, tuple[subprocess.Popen[bytes], Rabbit]] = {}
        (folder / "plugins").write_text(f"[{plugins}].")
        (folder / ".erlang.cookie").write_text("momlint")
        (folder / ".erlang.cookie").chmod(0o400)

    def start(self, name: str, settings: str = "", amqp_port: int = 0) -> None:
        """Start the node ``NAME@localhost`` without waiting for it. `settings` extends ``rabbitmq.conf``."""
        installed = programs()
        assert installed is not None
        http, distribution = free_ports(2)
        listeners = f"listeners.tcp.1 = 127.0.0.1:{amqp_port}" if amqp_port else "listeners.tcp = none"
        config = self._folder / f"{name}.conf"
        config.write_text(
            f"{listeners}\nmanagement.tcp.port = {http}\nmanagement.tcp.ip = 127.0.0.1\n"
            f"distribution.listener.interface = 127.0.0.1\ncollect_statistics_interval = 1000\n{settings}"
        )
        environment = {
            **os.environ,
            "PATH": f"{installed}{os.pathsep}{os.environ['PATH']}",
            "HOME": str(self._folder),
            "ERL_EPMD_PORT": str(self._epmd_port),
            "ERL_EPMD_ADDRESS": "127.0.0.1",
            "RABBITMQ_NODENAME": f"{name}@localhost",
            "RABBITMQ_MNESIA_BASE": str(self.data),
            "RABBITMQ_LOG_BASE": str(self._folder / "log"),
            "RABBITMQ_DIST_PORT": str(distribution),
            "RABBITMQ_ENABLED_PLUGINS_FILE": str(self._folder / "plugins"),
            "RABBITMQ_CONFIG_FILE": str(config),
            "RABBITMQ_CTL_ERL_ARGS": ERLANG_FLAGS,
            "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": ERLANG_FLAGS,
        }
        with (self._folder / f"{name}.out").open("wb") as out:
            process = subprocess.Popen(
                [installed / "rabbitmq-server"], env=environment, stdout=out, stderr=out, start_new_session=True
            )
        self._running[name] = process, Rabbit(http, amqp_port, 0, environment)

    def ready(self, name: str) -> Rabbit:
        """Wait until a node has booted, and return a client for it."""
        process, client = self._running[name]

        def has_booted() -> object:
            assert process.poll() is None, (self._folder / f"{name}.out").read_text()[-2000:]
            return "completed with" in (self._folder / f"{name}.out").read_text() and client.ask("GET", "whoami")

        wait_until(has_booted, f"the node {name}")
        return client

    def pause(self, name: str) -> None:
        """Freeze a node, so that its connections stay open but get no answer."""
        os.killpg(self._running[name][0].pid, signal.SIGSTOP)

    def kill(self, *names: str) -> None:
        """Kill these nodes, or else all that run."""
        for name in names or [*self._running]:
            process, _ = self._running.pop(name)
            if process.poll() is None:
                os.killpg(process.pid, signal.SIGKILL)
            process.wait()


@contextmanager
def nodes_in(folder: Path, plugins: str = "rabbitmq_management") -> Iterator[Nodes]:
    """Run a port mapper for the duration of a `with` block, and kill the nodes at its end."""
    program("rabbitmq-server")
    (port,) = free_ports(1)
    mapper = subprocess.Popen([program("epmd"), "-port", str(port), "-address", "127.0.0.1"])
    nodes = Nodes(folder, port, plugins)
    try:
        yield nodes
    finally:
        nodes.kill()
        mapper.kill()
        mapper.wait()

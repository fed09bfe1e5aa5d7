"""Start the Kafka and the RabbitMQ that all edited clients share."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path

from tests.brokers.edits.client_container import SERVICE
from tests.brokers.edits.client_edits import BROKERS
from tests.brokers.edits.compose import services_of
from tests.brokers.edits.kafka_images import launch_of
from tests.brokers.edits.namespaces import Sandbox
from tests.brokers.java import java
from tests.brokers.processes import program
from tests.brokers.rabbitmq import ERLANG_FLAGS, programs
from tests.support.jars import jar_folder
from tests.support.timing import HANG_SECONDS

_RABBITMQ_VARIABLES = {
    "HOME": "/tmp",
    "RABBITMQ_CONFIG_FILE": "/etc/rabbitmq/rabbitmq.conf",
    "RABBITMQ_ENABLED_PLUGINS_FILE": "/tmp/plugins",
    "RABBITMQ_LOGS": "-",
    "RABBITMQ_LOG_BASE": "/tmp/log",
    "RABBITMQ_MNESIA_BASE": "/tmp/data",
    "RABBITMQ_NODENAME": "rabbit@localhost",
    "RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS": ERLANG_FLAGS,
    # The start script then replaces itself with the server, which therefore ends with the sandbox.
    "RUNNING_UNDER_SYSTEMD": "true",
}


class Brokers:
    """A sandbox with both brokers running, and an empty container for the client."""

    def __init__(self, folder: Path, stack: ExitStack) -> None:
        services = {service.name: service for service in services_of(BROKERS)}
        prefix = Path(program("rabbitmq-server")).parents[1]
        shared = [prefix, jar_folder("kafka-4").parent, java().parents[1], *Path("/etc").glob("java*")]
        self.sandbox = Sandbox([SERVICE, *services.values()], shared, folder, stack)
        self._folder = folder
        self._processes: dict[str, subprocess.Popen[str]] = {}

        # Erlang would start epmd as a daemon, which outlives the sandbox.
        self.sandbox.start("rabbitmq", [program("epmd")], env={})
        mounts = services["rabbitmq"].mounts
        self.sandbox.write("rabbitmq", {target: BROKERS[source] for target, source in mounts.items()})
        variables = {**_RABBITMQ_VARIABLES, "PATH": f"{programs()}:{prefix}/bin:/usr/bin:/bin"}
        self._start("rabbitmq", ["rabbitmq-server"], variables)

        kafka = launch_of(services["kafka"])
        self.sandbox.write("kafka", kafka.files)
        self._start("kafka", [*kafka.program.command(), *kafka.arguments], kafka.environment)
        self._wait("rabbitmq", "Server startup complete")
        self._wait("kafka", "Kafka Server started")

    def assert_running(self) -> None:
        """Fail if a broker has exited."""
        for name, process in self._processes.items():
            assert process.poll() is None, self._log(name)[-4000:]

    def _start(self, name: str, command: Sequence[str], variables: Mapping[str, str]) -> None:
        with (self._folder / f"{name}.log").open("w") as log:
            streams = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log}
            self._processes[name] = self.sandbox.start(name, command, env=variables, **streams)

    def _wait(self, name: str, text: str) -> None:
        hung_at = time.monotonic() + HANG_SECONDS
        while text not in self._log(name):
            self.assert_running()
            assert time.monotonic() < hung_at, self._log(name)[-4000:]
            time.sleep(0.2)

    def _log(self, name: str) -> str:
        return (self._folder / f"{name}.log").read_text(errors="replace")

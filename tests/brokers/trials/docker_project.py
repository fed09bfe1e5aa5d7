"""Runs a Compose project with Docker and Compose. Its files run as they were written."""

from __future__ import annotations

import json
import os
import shlex
import shutil
import signal
import socket
import subprocess
import sys
from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import Any, ClassVar

from tests.brokers.edits.namespaces import Network, configure
from tests.brokers.processes import program
from tests.brokers.trials.docker_engine import Engine, running_engine
from tests.brokers.trials.docker_images import provide_image
from tests.brokers.trials.images import MOSQUITTO_SERVER, kafka_program
from tests.brokers.trials.running_project import CLIENTS, Applied, RunningProject, resolved_services, with_descendants
from tests.support.timing import HANG_SECONDS

#: The command that ``render`` prints.
_UP = ("up", "--detach", "--wait", "--remove-orphans")
_PROJECT_LABEL, _SERVICE_LABEL = "com.docker.compose.project", "com.docker.compose.service"
_KILLED = str(128 + signal.SIGKILL)


class DockerProject(RunningProject):
    """A project on an engine. Its containers and its volumes go when `stack` closes."""

    # Kafka runs with its own timeouts here, and each call of a tool starts a JVM.
    _SLOTS: ClassVar[Mapping[str, int]] = {"apache/kafka": 3, "rabbitmq": 2}

    def __init__(self, written: Path, folder: Path, stack: ExitStack) -> None:
        super().__init__(written, folder, stack)
        self._stack = stack
        self._engine = stack.enter_context(running_engine())
        self._image_stack = stack.enter_context(ExitStack())
        self._provide_images()
        self._filter = f"--filter=label={_PROJECT_LABEL}={next(iter(self._keys.values()))['labels'][_PROJECT_LABEL]}"
        existing = [*self.containers(), *self._engine.docker("volume", "ls", "--quiet", self._filter).split()]
        assert not existing, "the engine has a project of this name, which the trial would delete"
        self.network = _DockerNetwork(self._engine, self, stack)
        #: The output of each container that each service has had.
        self._logs: dict[str, dict[str, str]] = {}
        #: The volumes that those containers have mounted. An anonymous one has no label of the project.
        self._volumes: set[str] = set()
        #: The last result of `running`, by the size of the log of events.
        self._running: dict[int, dict[str, dict[str, Any]]] = {}
        with self.log_path("events").open("w") as events:
            command = ["events", "--format={{json .}}", "--filter=event=start", "--filter=event=die"]
            self._spawn([self._engine.client, *command, self._filter], env=self._engine.environment, stdout=events)
        stack.callback(self._remove)

    @property
    def services(self) -> Collection[str]:
        """Return the names of the services."""
        return self._keys.keys()

    @property
    def launches(self) -> Counter[str]:
        """Return how often each service has started."""
        return Counter(event["Attributes"][_SERVICE_LABEL] for event in self._events("start"))

    def containers(self) -> dict[str, dict[str, Any]]:
        """Return what ``docker inspect`` says about the container of each service."""
        ids = self._engine.docker("ps", "--all", "--quiet", self._filter).split()
        inspected = json.loads(self._engine.docker("inspect", *ids)) if ids else []
        return {container["Config"]["Labels"][_SERVICE_LABEL]: container for container in inspected}

    def running(self) -> dict[str, dict[str, Any]]:
        """Return the network settings of each service that runs. Clients ask often, so ask only after an event."""
        size = self.log_path("events").stat().st_size
        if size not in self._running:
            containers = self.containers().items()
            running = {name: own["NetworkSettings"] for name, own in containers if own["State"]["Status"] == "running"}
            self._running = {size: running}
        return self._running[size]

    def is_running(self, name: str) -> bool:
        return name in self.running()

    def compose(self, *arguments: str, seconds: float = HANG_SECONDS) -> bool:
        """Run ``docker compose`` in the folder, and return whether it succeeds in time."""
        self.logs()
        with self.log_path("compose").open("a") as log:
            print("$ docker compose", *arguments, file=log, flush=True)
            command = [program("docker-compose"), *arguments]
            process = self._spawn(command, cwd=self._files, env=self._engine.environment, stdout=log, stderr=log)
        self.wait(lambda: process.poll() is not None, seconds)
        self._running = {}
        return process.poll() == 0

    def logs(self) -> dict[str, str]:
        """Return all the output of each service so far, and save it in the service's `log_path`."""
        for name, container in self.containers().items():
            self._volumes.update(mount["Name"] for mount in container["Mounts"] if mount["Type"] == "volume")
            output = self._engine.docker("logs", container["Id"], stderr=subprocess.STDOUT, errors="replace")
            self._logs.setdefault(name, {})[container["Id"]] = output
        logs = {name: "".join(outputs.values()) for name, outputs in self._logs.items()}
        for name, text in logs.items():
            self.log_path(name).write_text(text)
        return logs

    def apply(self, written: Path) -> Applied:
        """Run ``docker compose create``, which is the first half of ``up``."""
        old = {name: container["Id"] for name, container in self.containers().items()}
        earlier_ends = len(self._events("die"))
        self._copy(written)
        self._keys = resolved_services(self._files)
        self._provide_images()
        assert self.compose("create", "--remove-orphans"), self.last_lines()
        new = {name: container["Id"] for name, container in self.containers().items()}
        ends = [event["Attributes"] for event in self._events("die")[earlier_ends:]]
        return Applied(
            added=sorted(new.keys() - old.keys()),
            recreated=sorted(name for name in old.keys() & new.keys() if old[name] != new[name]),
            removed=sorted(old.keys() - new.keys()),
            killed=[end[_SERVICE_LABEL] for end in ends if end["exitCode"] == _KILLED],
        )

    def up(self, seconds: float, *, awaits_jobs: bool = False, interrupts: bool = False) -> bool:
        assert not interrupts, "only the sandbox interrupts jobs"
        if not awaits_jobs:
            return self.compose(*_UP, seconds=seconds)

        def have_completed() -> bool:
            states = [container["State"] for name, container in self.containers().items() if name in self.jobs()]
            return all(state["Status"] == "exited" and state["ExitCode"] == 0 for state in states)

        return self.compose("up", "--detach", seconds=seconds) and self.wait(have_completed, seconds, poll_seconds=2)

    def kill(self, names: Iterable[str], signal_number: int = signal.SIGKILL) -> None:
        if ids := self._ids(names):
            self._engine.docker("kill", f"--signal={signal_number:d}", *ids)
            self._engine.docker("wait", *ids)
            self._running = {}

    def start(self, names: Iterable[str]) -> None:
        if ids := self._ids(names):
            self._engine.docker("start", *ids)
            self._running = {}

    def run(self, name: str, command: Sequence[str], **streams: Any) -> subprocess.Popen[str]:
        words = [self._engine.client, "exec", *self._ids([name]), *command]
        return self._spawn(words, env=self._engine.environment, **streams)

    def start_on_host(self, command: Sequence[str], **options: Any) -> subprocess.Popen[str]:
        return self._spawn(self._engine.on_host(command), cwd=self._files, **options)

    def on_host(self, path: Path) -> str:
        return str(path)

    def last_lines(self) -> dict[str, list[str]]:
        logs = self.logs()
        exited = {name: logs[name] for name, own in self.containers().items() if own["State"]["Status"] != "running"}
        exited["compose"] = self.log_path("compose").read_text()
        return {name: text.splitlines()[-4:] for name, text in exited.items() if text}

    def _client_folders(self) -> list[str]:
        folders = [str(Path(sys.executable).parent), *os.get_exec_path()]
        if any(keys["image"].startswith("apache/kafka:") for keys in self._keys.values()):
            producer = self._folder / "bin" / "kafka-console-producer.sh"
            producer.parent.mkdir(exist_ok=True)
            command = shlex.join(kafka_program().command())
            producer.write_text(f'#!/bin/sh\nexec {command} org.apache.kafka.tools.ConsoleProducer "$@"\n')
            producer.chmod(0o755)
            folders.append(str(producer.parent))
        if server := shutil.which(MOSQUITTO_SERVER):
            folders.append(str(Path(server).resolve().parents[1] / "bin"))
        return folders

    def _process_ids(self) -> Iterator[int]:
        yield from with_descendants(os.getpid())

    def _supervise(self) -> None:
        """Leave that to the engine."""

    def _adapted(self, name: str, text: str) -> str:
        return text

    def _provide_images(self) -> None:
        for reference in sorted({keys["image"] for keys in self._keys.values()}):
            provide_image(self._engine, reference, self._image_stack)

    def _ids(self, names: Iterable[str]) -> list[str]:
        containers = self.containers()
        return [containers[name]["Id"] for name in names]

    def _events(self, action: str) -> list[dict[str, Any]]:
        # The last line may be unfinished.
        events = map(json.loads, self.log_path("events").read_text().split("\n")[:-1])
        return [event["Actor"] for event in events if event["Action"] == action]

    def _spawn(self, command: Sequence[str], **options: Any) -> subprocess.Popen[str]:
        process = subprocess.Popen(command, text=True, **{"stdin": subprocess.DEVNULL, **options})
        self._stack.enter_context(process)
        self._stack.callback(process.kill)
        return process

    def _remove(self) -> None:
        self.logs()
        if self._engine.process_id is not None:
            return
        if ids := self._ids(self.containers()):
            self._engine.docker("rm", "--force", "--volumes", *ids)
        for name in self._volumes:
            self._engine.docker("volume", "rm", "--force", name)
        for name in self._engine.docker("network", "ls", "--quiet", self._filter).split():
            self._engine.docker("network", "rm", name)


class _DockerNetwork(Network):
    """The network of a project. A container has an address and routes only while it runs."""

    def __init__(self, engine: Engine, project: DockerProject, stack: ExitStack) -> None:
        super().__init__(stack)
        self._engine, self._project = engine, project

    def connect(self, client: str, server: str, port: int, seconds: float) -> socket.socket:
        if not self._addresses([server]):
            raise ConnectionRefusedError(f"{server} does not run")
        return super().connect(client, server, port, seconds)

    def cut(self, first: Collection[str], second: Collection[str]) -> None:
        running = self._project.running().keys()
        super().cut(running & first, running & second)

    def join(self, first: Collection[str], second: Collection[str]) -> None:
        """Repair every cut of these containers. The other side may have lost its address since."""
        for service in self._project.running().keys() & {*first, *second}:
            configure(self._enter(service), ["route flush type unreachable"])

    def _addresses_by_name(self) -> dict[str, list[str]]:
        return {
            name: [network["IPAddress"] for network in settings["Networks"].values()]
            for name, settings in self._project.running().items()
        }

    def _enter(self, service: str) -> list[str]:
        if service == CLIENTS:
            return self._engine.on_host([])
        return [program("nsenter"), f"--net={self._engine.path(self._project.running()[service]['SandboxKey'])}"]

    def _tcp_tables(self, service: str) -> list[str]:
        if service not in self._project.running():
            return []
        commands = ([*self._enter(service), "cat", table] for table in Path("/proc/net").glob("tcp*"))
        return [subprocess.check_output(command, text=True, timeout=HANG_SECONDS) for command in commands]

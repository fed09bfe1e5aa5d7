"""Run the services of a Compose project with real Kafka servers and clients, without momlint."""

from __future__ import annotations

import re
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack, contextmanager
from pathlib import Path
from typing import Any

from tests.brokers.edits.compose import Service, services_of
from tests.brokers.edits.kafka_images import ImageRefusalError, Launch, is_kafka, is_zookeeper, launch_of
from tests.brokers.edits.namespaces import Sandbox
from tests.brokers.edits.unloaded_clock import UnloadedClock
from tests.brokers.java import java
from tests.support.jars import jar_folder
from tests.support.timing import HANG_SECONDS

#: A deployment is stuck after this long without progress, on the `UnloadedClock`. Kafka retries about once a second.
STUCK_SECONDS = 10.0
_STARTED = re.compile(r"Kafka Server started|\[KafkaServer id=\d+\] started|ContainerManager - Using checkIntervalMs")
_START_LOGGERS = (
    "kafka.server.KafkaRaftServer",
    "kafka.server.KafkaServer",
    "org.apache.zookeeper.server.ContainerManager",
)
_CLASS_LOG = "/tmp/loaded.txt"
#: The log of about 40 classes. A periodic task loads fewer when it first runs.
_CLASS_LOG_STEP_BYTES = 4000
_LOG_OPTIONS = (
    f"-Xlog:class+load:file={_CLASS_LOG}:none:filecount=0",
    "-Dorg.slf4j.simpleLogger.defaultLogLevel=warn",
    "-Dorg.slf4j.simpleLogger.showThreadName=false",
    "-Dorg.slf4j.simpleLogger.showShortLogName=true",
    "-XX:MaxJavaStackTraceDepth=4",
    *(f"-Dorg.slf4j.simpleLogger.log.{logger}=info" for logger in _START_LOGGERS),
)
_CLASS_LIST = "/tmp/classes.txt"
_POLL_SECONDS = 0.5


class Project:
    """The containers of a deployment. None runs until the test starts it."""

    def __init__(self, files: Mapping[str, str], folder: Path, stack: ExitStack) -> None:
        self.services = {service.name: service for service in services_of(files)}
        self.servers = [name for name, service in self.services.items() if is_kafka(service)]
        self.processes: dict[str, subprocess.Popen[str]] = {}
        self._files = files
        self._folder = folder
        self._clock = UnloadedClock()
        # Debian keeps the JVM's configuration in /etc.
        shared = [jar_folder("kafka-4").parent, java().parents[1], *Path("/etc").glob("java*")]
        self._sandbox = Sandbox(list(self.services.values()), shared, folder, stack)

    def start_servers(self, seconds: float) -> bool:
        """Start ZooKeeper and then Kafka. Wait until each server serves or exits, and return whether all serve."""
        self._start_group([name for name, service in self.services.items() if is_zookeeper(service)], seconds)
        self._start_group(self.servers, seconds)
        return all(map(self.is_serving, self.servers))

    def _start_group(self, names: Sequence[str], seconds: float) -> None:
        for name in names:
            self.start(name)
        self.wait(lambda: all(self.is_serving(name) or not self.is_running(name) for name in names), seconds)

    def start(self, name: str) -> None:
        """Start the program of a service's image."""
        try:
            self.run(name, launch_of(self.services[name]))
        except ImageRefusalError as refusal:
            self._log_path(name).write_text(f"ERROR the image refuses to start: {refusal}\n")

    def run(self, name: str, launch: Launch, **streams: Any) -> subprocess.Popen[str]:
        """Start a JVM in a container. Its output goes to the log, unless `streams` redirects it."""
        self._sandbox.write(name, {_CLASS_LOG: "", **launch.files, **_mounted(self.services[name], self._files)})
        command = [*launch.program.command(*_LOG_OPTIONS, *launch.options, class_list=_CLASS_LIST), *launch.arguments]
        with self._log_path(name).open("w") as log:
            options = {"stdin": subprocess.DEVNULL, "stdout": log, "stderr": log, **streams}
            self.processes[name] = self._sandbox.start(name, command, env=launch.environment, **options)
        return self.processes[name]

    def wait(self, is_done: Callable[[], bool], seconds: float) -> bool:
        """Wait for a condition. Return False if no process makes progress for `seconds` on the `UnloadedClock`."""
        hung_at = time.monotonic() + HANG_SECONDS
        progress, progressed_at = None, 0.0
        while not is_done():
            assert time.monotonic() < hung_at, f"the deployment hangs: {self.complaints()}"
            now = self._clock.read(process.pid for process in self.processes.values() if process.poll() is None)
            if (current := self._progress()) != progress:
                progress, progressed_at = current, now
            if now - progressed_at > seconds:
                return False
            time.sleep(_POLL_SECONDS)
        return True

    def _progress(self) -> list[tuple[bool, int, int]]:
        """Return the state of each process. A JVM that only waits or retries loads no further classes."""
        return [
            (
                self.is_serving(name),
                self.log(name).count("progress: "),
                self._sandbox.path(name, _CLASS_LOG).stat().st_size // _CLASS_LOG_STEP_BYTES,
            )
            for name in self.processes
        ]

    def is_running(self, name: str) -> bool:
        """Return whether a service's process has started and not exited."""
        return name in self.processes and self.processes[name].poll() is None

    def is_serving(self, name: str) -> bool:
        """Return whether a server has finished its start and still runs."""
        return self.is_running(name) and bool(_STARTED.search(self.log(name)))

    def log(self, name: str) -> str:
        """Return the output of a service."""
        path = self._log_path(name)
        return path.read_text(errors="replace") if path.exists() else ""

    def complaints(self, most: int = 6) -> list[str]:
        """Return the last warnings and errors of each service. Lines that differ only in numbers appear once."""
        complaints = []
        for name in self.services:
            lines: dict[str, str] = {}
            for line in self.log(name).splitlines():
                if line and not line.startswith(("\t", "INFO", "progress: ", "Formatting ", "Bootstrap metadata")):
                    shape = re.sub(r"\d+", "", line[:300])
                    lines.pop(shape, None)
                    lines[shape] = f"{name}: {line[:400]}"
            complaints += list(lines.values())[-most:]
        return complaints

    def archive_classes(self, name: str) -> None:
        """Make later starts of a service's program cheaper. Call it after the service has done its usual work."""
        launch_of(self.services[name]).program.archive_classes(self._sandbox.path(name, _CLASS_LIST))

    def _log_path(self, name: str) -> Path:
        return self._folder / f"{name}.log"


@contextmanager
def created(files: Mapping[str, str]) -> Iterator[Project]:
    """Create the containers of ``compose.yaml`` for the duration of the block."""
    with tempfile.TemporaryDirectory() as folder, ExitStack() as stack:
        yield Project(files, Path(folder).resolve(), stack)


def _mounted(service: Service, repository: Mapping[str, str]) -> dict[str, str | None]:
    """Return the files that a service mounts. Docker creates an empty folder for a source that does not exist."""
    files: dict[str, str | None] = {}
    for target, source in service.mounts.items():
        files[target] = repository.get(source or "")
        for name, text in repository.items():
            if source and name.startswith(f"{source}/"):
                files[target + name.removeprefix(source)] = text
    return files

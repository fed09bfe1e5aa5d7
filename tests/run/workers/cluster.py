"""Run a standalone Spark master and its workers on loopback."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
import time
from contextlib import suppress
from pathlib import Path
from types import TracebackType
from typing import Self

import pyspark

from tests.run.workers.processes import children, descendants
from tests.support.timing import HANG_SECONDS

_HOME = os.path.dirname(pyspark.__file__)
SUBMIT = os.path.join(_HOME, "bin", "spark-submit")
#: The options and variables for `SUBMIT`. The executors inherit the variables.
SUBMIT_OPTIONS = ("--conf", "spark.ui.enabled=false", "--conf", "spark.driver.host=127.0.0.1")
ENVIRONMENT = {
    "SPARK_HOME": _HOME,
    "SPARK_LOCAL_IP": "127.0.0.1",
    "PYSPARK_PYTHON": sys.executable,
    "JAVA_TOOL_OPTIONS": "-XX:+UseSerialGC -XX:TieredStopAtLevel=1",
}


class Cluster:
    """A context manager for a Spark cluster. `master` is its URL, and `folder` holds its logs and work folders."""

    def __init__(self, folder: Path, workers: int = 2) -> None:
        self.folder = folder
        self.master = ""
        self._count = workers
        self._processes: list[subprocess.Popen[bytes]] = []

    def __enter__(self) -> Self:
        try:
            self._run("master", "master.Master", "127.0.0.1", "--port", "0")
            self.master = self._wait("master", r"Starting Spark master at (spark://\S+)")
            for number in range(self._count):
                name = f"worker-{number}"
                options = ("--cores", "1", "--memory", "1g", "--work-dir", str(self.folder / name))
                # Spark runs a speculative task only on another host.
                self._run(name, "worker.Worker", f"127.0.0.{1 + number}", *options, self.master)
            for number in range(self._count):
                self._wait(f"worker-{number}", r"(Successfully registered)")
        except BaseException:
            self.__exit__(None, None, None)
            raise
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        for process in reversed(self._processes):
            process.terminate()
        for process in self._processes:
            try:
                process.wait(20)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()

    def executors(self) -> list[int]:
        """Return the process ids of this cluster's executors."""
        workers = {process.pid for process in self._processes[1:]}
        return [pid for pid, parent in children().items() if parent in workers]

    def kill_executors(self, count: int) -> int:
        """Kill some executors with their Python processes, and return their number. Their workers start new ones."""
        executors = self.executors()[:count]
        for executor in executors:
            for pid in [executor, *descendants(executor)]:
                with suppress(ProcessLookupError):  # a child may exit with its parent
                    os.kill(pid, signal.SIGKILL)
        return len(executors)

    def kill_a_worker(self, number: int = 0) -> None:
        """Kill a worker with its executors and their Python processes, as if its machine had failed."""
        worker = self._processes[1 + number]
        for pid in [worker.pid, *descendants(worker.pid)]:
            with suppress(ProcessLookupError):  # a child may exit with its parent
                os.kill(pid, signal.SIGKILL)
        worker.wait()

    def _run(self, name: str, kind: str, host: str, *options: str) -> None:
        environment = {**os.environ, **ENVIRONMENT}
        with open(self.folder / f"{name}.log", "wb") as log:
            command = [os.path.join(_HOME, "bin", "spark-class"), f"org.apache.spark.deploy.{kind}"]
            self._processes.append(
                subprocess.Popen(
                    [*command, "--host", host, "--webui-port", "0", *options],
                    stdout=log,
                    stderr=log,
                    env=environment,
                )
            )

    def _wait(self, name: str, sign: str) -> str:
        until = time.monotonic() + HANG_SECONDS
        while time.monotonic() < until:
            text = (self.folder / f"{name}.log").read_text(errors="replace")
            found = re.search(sign, text)
            if found is not None:
                return found[1]
            time.sleep(0.2)
        raise RuntimeError(f"{name} does not start:\n{text}")

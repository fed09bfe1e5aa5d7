"""Runs a Compose project as processes in a `Sandbox`.

``docker-compose config`` reads the file, so variables and short forms mean what they mean to Compose. Nothing runs in
the background: `Project.wait` starts, checks and restarts the services while it waits.
"""

from __future__ import annotations

import os
import re
import signal
import stat
import subprocess
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path
from typing import Any

import networkx as nx

from tests.brokers.edits.compose import Service
from tests.brokers.edits.namespaces import Sandbox
from tests.brokers.processes import program
from tests.brokers.trials.images import busybox_tools, image_of, with_test_timeouts
from tests.brokers.trials.running_project import CLIENTS, Applied, RunningProject, resolved_services, with_descendants
from tests.support.timing import HANG_SECONDS

#: The container `CLIENTS` stands for the Docker host, and has the written folder here.
FOLDER = "/project"
_HONOURED_KEYS = {"image", "command", "entrypoint", "environment", "hostname", "networks", "volumes", "working_dir"}
_HONOURED_KEYS |= {"depends_on", "healthcheck", "restart", "ports", "user", "labels", "stop_grace_period", "logging"}
#: The pause before a health check or a restart.
_PAUSE_SECONDS = 1.0
_UNIT_SECONDS = {"h": 3600, "m": 60, "s": 1, "ms": 0.001}
#: An interrupted job gets this time for its first run, and each later run is longer by this factor.
_FIRST_RUN_SECONDS, _RUN_GROWTH = 0.3, 1.7
#: The most runs of an interrupted job that end because it has printed something new.
_MOST_INTERRUPTIONS_BY_OUTPUT = 4


def _definition(keys: dict[str, Any]) -> dict[str, Any]:
    """Return the keys whose change makes Compose recreate a container."""
    return {key: value for key, value in keys.items() if key != "depends_on"}


def _grace_seconds(keys: dict[str, Any]) -> float:
    parts = re.findall(r"([\d.]+)([a-z]+)", keys.get("stop_grace_period", "10s"))
    return sum(float(amount) * _UNIT_SECONDS[unit] for amount, unit in parts)


def _service(name: str, keys: dict[str, Any], folder: Path) -> Service:
    unknown = keys.keys() - _HONOURED_KEYS
    unknown.update("depends_on.restart" for needs in keys.get("depends_on", {}).values() if needs.get("restart"))
    assert not unknown, f"the sandbox cannot honour {sorted(unknown)} of {name}"
    image = image_of(keys["image"])
    if keys.get("entrypoint") is None:
        command = (*image.entrypoint, *(keys.get("command") or image.command))
    else:
        command = (*keys["entrypoint"], *(keys.get("command") or ()))
    mounts, volumes = {}, {}
    # A container's own files are in memory already.
    for volume in (volume for volume in keys.get("volumes", ()) if volume["type"] != "tmpfs"):
        mounts[volume["target"]] = os.path.relpath(volume["source"], folder) if volume["type"] == "bind" else None
        if volume["type"] == "volume":
            volumes[volume["target"]] = volume["source"]
    aliases = [alias for network in keys["networks"].values() for alias in (network or {}).get("aliases", ())]
    return Service(
        name=name,
        image=keys["image"],
        command=command,
        environment={"PATH": image.path, **image.environment, **keys.get("environment", {})},
        mounts=mounts,
        host_names=frozenset([name, *aliases]),
        networks=frozenset(keys["networks"]),
        working_dir=keys.get("working_dir", image.working_dir),
        hostname=keys.get("hostname", ""),
        volumes=volumes,
    )


class Project(RunningProject):
    """A project in the sandbox, with the memory and the timeouts of a test."""

    def __init__(self, written: Path, folder: Path, stack: ExitStack) -> None:
        super().__init__(written, folder, stack)
        self._define(self._keys)
        networks = frozenset().union(*(service.networks for service in self.services.values()))
        clients = Service(CLIENTS, "", (), {}, {FOLDER: "."}, frozenset([CLIENTS]), networks, FOLDER)
        self.sandbox = Sandbox([*self.services.values(), clients], self._shared(), self._folder, stack)
        self.network = self.sandbox
        self._create(clients, {path: text for image in self._images for path, text in image.files.items()})
        if ports := self.published_ports():
            self.sandbox.publish(CLIENTS, ports)
        self._restarts: Counter[str] = Counter()
        self._processes: dict[str, subprocess.Popen[str]] = {}
        self._health_checks: dict[str, subprocess.Popen[str]] = {}
        self._healthy: set[str] = set()
        self._stopped: set[str] = set()
        #: The containers that have ended, and that start again as they are.
        self._ended: set[str] = set()
        self._supervised_at = 0.0
        self.launches = Counter()

    def apply(self, written: Path) -> Applied:
        """Begin ``docker compose up --remove-orphans`` in a changed folder. `up` then starts whatever does not run.

        Compose stops the orphans, and then each changed service before those that depend on it. It starts nothing
        until all have stopped.
        """
        self._copy(written)
        old, new = self._keys, resolved_services(self._files)
        removed = sorted(old.keys() - new.keys())
        changed = sorted(name for name in old.keys() & new.keys() if _definition(old[name]) != _definition(new[name]))
        order = nx.DiGraph({name: list(keys.get("depends_on", ())) for name, keys in new.items()}).reverse()
        killed = self._stop(removed)
        for names in nx.topological_generations(order):
            killed += self._stop([name for name in names if name in changed])
        for name in [name for name in self._processes if not self.is_running(name)]:
            del self._processes[name]
            self._ended.add(name)
        self._ended.difference_update(removed, changed)
        self._stopped.clear()
        self._restarts.clear()
        self._define(new)
        self.sandbox.define(list(self.services.values()), self._shared())
        self.sandbox.publish(CLIENTS, self.published_ports())
        self._update_names()
        return Applied(sorted(new.keys() - old.keys()), changed, removed, killed)

    def up(self, seconds: float, *, awaits_jobs: bool = False, interrupts: bool = False) -> bool:
        """Run the project until ``docker compose up --wait`` would return, and return whether that succeeds.

        Compose waits for the end of a service only if another depends on that. All others must run, and be healthy.
        """
        awaited = {
            other
            for keys in self._keys.values()
            for other, needs in keys.get("depends_on", {}).items()
            if needs["condition"] == "service_completed_successfully"
        }
        awaited.update(self.jobs() if awaits_jobs else ())

        def is_ready(name: str) -> bool:
            if name in awaited:
                return self.has_completed(name)
            return self.is_running(name) and ("healthcheck" not in self._keys[name] or self._is_healthy(name))

        def has_failed(name: str) -> bool:
            return self._has_ended_for_good(name) and not (name in awaited and self.has_completed(name))

        def is_up() -> bool:
            return self.has_started() and not [name for name in self.services if not is_ready(name)]

        def has_returned() -> bool:
            return is_up() or any(map(has_failed, self.services))

        if interrupts:
            self._interrupt_jobs(has_returned, 3 * seconds)
        return self.wait(has_returned, seconds) and is_up()

    def has_started(self) -> bool:
        """Return whether each service has started."""
        return self._processes.keys() == self.services.keys()

    def has_completed(self, name: str) -> bool:
        """Return whether a service has exited successfully."""
        return name in self._processes and self._processes[name].poll() == 0

    def is_running(self, name: str) -> bool:
        return name in self._processes and self._processes[name].poll() is None

    def kill(self, names: Iterable[str], signal_number: int = signal.SIGKILL) -> None:
        names = list(names)
        self._stopped.update(names)
        self._signal(names, signal_number)
        for name in names:
            self._processes[name].wait(HANG_SECONDS)
        self._update_names()

    def start(self, names: Iterable[str]) -> None:
        """Start some services in new containers. They keep only their volumes."""
        for name in names:
            service = self.services[name]
            image = image_of(service.image)
            self._create(service, image.files)
            if image.shell == "busybox":
                self._add_busybox(name)
            if self._user(name):
                self._deny_closed_files(name)
            self._stopped.discard(name)
            self._launch(name)

    def run(self, name: str, command: Sequence[str], **streams: Any) -> subprocess.Popen[str]:
        service = self.services[name]
        image = image_of(service.image)
        assert image.shell or command[0] in image.files, f"{service.image} has no program {command[0]}"
        options = {"stdin": subprocess.DEVNULL, "env": service.environment, **streams}
        return self.sandbox.start_as(name, self._user(name), service.working_dir, command, **options)

    def start_on_host(self, command: Sequence[str], **options: Any) -> subprocess.Popen[str]:
        return self.sandbox.start(CLIENTS, ["/usr/bin/env", "-C", FOLDER, *command], **options)

    def on_host(self, path: Path) -> str:
        return f"{FOLDER}/{path.relative_to(self._files)}"

    def last_lines(self) -> dict[str, list[str]]:
        exited = [name for name in self._processes if not self.is_running(name)]
        return {name: self.log_path(name).read_text(errors="replace").splitlines()[-4:] for name in exited}

    def _client_folders(self) -> list[str]:
        folders = [image.client_path for image in self._images if image.client_path]
        return [*folders, *(image.path for image in self._images)]

    def _adapted(self, name: str, text: str) -> str:
        return with_test_timeouts(name, text)

    def _define(self, services: dict[str, dict[str, Any]]) -> None:
        self._keys = services
        self.services = {name: _service(name, keys, self._files) for name, keys in services.items()}
        self._images = [image_of(name) for name in sorted({service.image for service in self.services.values()})]

    def _shared(self) -> list[Path]:
        shared = {path for image in self._images for path in image.shared}
        shared.update(filter(Path.is_dir, (Path(image.client_path) for image in self._images if image.client_path)))
        return sorted(shared)

    def _stop(self, names: Sequence[str]) -> list[str]:
        """Stop some services as Docker does. Return those that had to be killed after their grace period."""
        self._stopped.update(names)
        running, began_at, killed = list(filter(self.is_running, names)), self.now(), []
        self._signal(running, signal.SIGTERM)
        for name in sorted(running, key=lambda own: _grace_seconds(self._keys[own])):
            remaining = began_at + _grace_seconds(self._keys[name]) - self.now()
            if not self.wait(lambda own=name: not self.is_running(own), remaining):
                self.kill([name])
                killed.append(name)
        return killed

    def _signal(self, names: Iterable[str], signal_number: int) -> None:
        for name in names:
            for main in self._main_process(name):
                # The process may have just ended.
                with suppress(ProcessLookupError):
                    os.kill(main, signal_number)

    def _interrupt_jobs(self, is_done: Callable[[], object], seconds: float) -> None:
        """Kill each job when it prints something new, or when its time is up. Each run gets more time."""
        began_at: dict[str, float] = {}
        allowed = dict.fromkeys(self.jobs(), _FIRST_RUN_SECONDS)
        by_output: Counter[str] = Counter()
        sizes = {name: self.log_path(name).stat().st_size if self.log_path(name).exists() else 0 for name in allowed}
        seen: dict[str, set[bytes]] = {name: set() for name in allowed}

        def interrupt() -> object:
            for name in filter(self.is_running, allowed):
                lines = set(self.log_path(name).read_bytes()[sizes[name] :].split(b"\n")[:-1])
                if lines - seen[name] and by_output[name] < _MOST_INTERRUPTIONS_BY_OUTPUT:
                    by_output[name] += 1
                elif time.monotonic() > began_at.setdefault(name, time.monotonic()) + allowed[name]:
                    allowed[name] *= _RUN_GROWTH
                else:
                    continue
                self._processes[name].kill()
                self._processes[name].wait(HANG_SECONDS)
                self.interruptions[name] += 1
                seen[name], began_at[name] = lines, time.monotonic()
                self._launch(name)
            return is_done()

        self.wait(interrupt, seconds, poll_seconds=0.05)

    def _create(self, service: Service, files: Mapping[str, str | None]) -> None:
        self.sandbox.recreate(service, {**files, service.working_dir: None}, self._files)
        for path, text in files.items():
            if text and text.startswith("#!"):
                self.sandbox.path(service.name, path).chmod(0o755)

    def _add_busybox(self, name: str) -> None:
        self.sandbox.replace_shell(name, program("busybox"))
        for tool in (self.sandbox.path(name, path) for path in busybox_tools()):
            tool.parent.mkdir(parents=True, exist_ok=True)
            if not os.path.lexists(tool):
                tool.symlink_to(program("busybox"))

    def _user(self, name: str) -> int:
        """Return the user of a service. A name other than ``root`` can only be the image's own user."""
        stated = self._keys[name].get("user", "").partition(":")[0]
        if stated.isdigit():
            return int(stated)
        return 0 if stated == "root" else image_of(self.services[name].image).user

    def _deny_closed_files(self, name: str) -> None:
        """Let a service read only what every user may. In the sandbox it owns its mounts, and in Docker it does not."""
        for source in (self._files / source for source in self.services[name].mounts.values() if source):
            for path in (*source.rglob("*"), source):
                if path.exists() and not path.stat().st_mode & stat.S_IROTH:
                    path.chmod(0)

    def _update_names(self, starting: str = "") -> None:
        self.sandbox.resolve_only([CLIENTS, starting, *filter(self.is_running, self._processes)])

    def _has_ended_for_good(self, name: str) -> bool:
        """Return whether a service has exited, and its policy does not restart it."""
        if name not in self._processes or self.is_running(name):
            return False
        policy, _, most = self._keys[name].get("restart", "no").partition(":")
        if policy == "on-failure":
            return self.has_completed(name) or (bool(most) and self._restarts[name] >= int(most))
        return policy == "no"

    def _process_ids(self) -> Iterator[int]:
        yield os.getpid()
        for name in self._processes:
            for main in self._main_process(name):
                yield from with_descendants(main)

    def _main_process(self, name: str) -> list[int]:
        """Return the id of the process that runs the command of a service, if there is one."""
        if not self.is_running(name):
            return []
        parent = self._processes[name].pid
        return [int(child) for child in Path(f"/proc/{parent}/task/{parent}/children").read_text().split()]

    def _launch(self, name: str) -> None:
        self.launches[name] += 1
        self._healthy.discard(name)
        if name in self._health_checks:
            self._health_checks.pop(name).kill()
        self._update_names(starting=name)
        with self.log_path(name).open("a") as log:
            self._processes[name] = self.run(name, self.services[name].command, stdout=log, stderr=log)

    def _supervise(self) -> None:
        if time.monotonic() < self._supervised_at + _PAUSE_SECONDS:
            return
        for name, keys in self._keys.items():
            if name not in self._processes:
                if all(self._meets(other, needs["condition"]) for other, needs in keys.get("depends_on", {}).items()):
                    self._start_first(name)
            elif not (name in self._stopped or self.is_running(name) or self._has_ended_for_good(name)):
                self._restarts[name] += 1
                self._launch(name)
        self._update_names()
        self._supervised_at = time.monotonic()

    def _start_first(self, name: str) -> None:
        """Start a service for the first time in this ``up``. An unchanged container keeps its own files."""
        if name in self._ended:
            self._ended.remove(name)
            self.sandbox.remount(self.services[name], self._files)
            self._launch(name)
        else:
            self.start([name])

    def _meets(self, name: str, condition: str) -> bool:
        if condition == "service_completed_successfully":
            return self.has_completed(name)
        if condition == "service_healthy":
            return self.is_running(name) and self._is_healthy(name)
        return name in self._processes

    def _is_healthy(self, name: str) -> bool:
        """Start a health check, or take the result of the last one. It has no timeout, and no limit of retries."""
        has_ended = name in self._health_checks and self._health_checks[name].poll() is not None
        if has_ended and self._health_checks.pop(name).returncode == 0:
            self._healthy.add(name)
        if name not in self._healthy and name not in self._health_checks:
            form, *words = self._keys[name]["healthcheck"]["test"]
            command = ["/bin/sh", "-c", *words] if form == "CMD-SHELL" else words
            self._health_checks[name] = self.run(name, command, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        return name in self._healthy

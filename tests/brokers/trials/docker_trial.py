"""Runs a series under Docker, and then does to its containers what a host and an operator do.

    outcome = run_on_docker(history)

README.md lists the stages.
"""

from __future__ import annotations

import logging
import random
import re
from collections.abc import Iterator, Mapping
from contextlib import ExitStack
from functools import partial

from tests.brokers.trials.change_history import History
from tests.brokers.trials.change_trial import ChangeTrial, Outcome
from tests.brokers.trials.docker_project import DockerProject
from tests.brokers.trials.trial import PRODUCTS, BrokenPromiseError, Fault

#: How each product, a shell's tool and a JVM mark an error, or the use of something deprecated.
_COMPLAINT = re.compile(
    r"\bERROR\b|\bFATAL\b|\[(?:ERR|FTL|error|critical)\]|\bError\b|^chown: |^Exception|(?i:warn.* is deprecated)"
)
#: Brokers start side by side, so one may dial before its peer listens, or before Kafka has elected a controller.
#: It then tries again. Whether it logs that depends on the machine's load.
_EARLY_DIAL = re.compile(
    r"Error (?:trying to connect|connecting to explicit gateway|creating bridge|resolving bridge address)"
    r"|RegistrationResponseHandler: channel manager timed out"
)
#: A shovel's early dial ends its Erlang process, and its supervisor then reports that in many lines.
_REFUSED_SHOVEL = re.compile(r"(<[\d.]+>) Shovel .* failed to connect .*\(ECONNREFUSED\)")
_SHOVEL_SUPERVISOR = re.compile(r"(<[\d.]+>) +supervisor: .*rabbit_shovel_dyn_worker_sup")
_log = logging.getLogger(__name__)


def run_on_docker(history: History, *, most: int | None = 0, is_brief: bool = False) -> Outcome:
    """Start each deployment of a history in turn, and interrupt the last.

    `most` is as in `run_series`. A brief trial omits the interruptions.
    """
    first, *later = history.deployments
    starts, first_logs = [], {}
    with ExitStack() as stack:
        project = DockerProject(first.folder, history.folder, stack)
        clients = PRODUCTS[first.designs[-1].product](first.designs[-1], project)
        stack.callback(clients.close)
        trial = ChangeTrial(first.designs[-1], clients)
        try:
            trial.start_first(after_up=lambda: first_logs.update(project.logs()))
            # Compose passes the anonymous volumes of an earlier release on to the new containers.
            inherited = set(_anonymous_volumes(project)) if history.is_upgrade else set()
            for deployment in later:
                starts.append(trial.try_change(deployment, interrupts=False))
                _log.info("%s", starts[-1])
                trial.try_faults(random.Random(0), most)
            brokers = [clients.services_of(broker) for broker in clients.promises.brokers]
            faults = list(_untidy_containers(project, {name for services in brokers for name in services}))
            faults += (fault for volume, fault in _anonymous_volumes(project).items() if volume not in inherited)
            if faults:
                raise BrokenPromiseError("untidy", "; ".join(faults))
            if not is_brief:
                for services in brokers:
                    trial.try_interruption(f"killed {services[0]}", partial(_kill_and_start, project, services[0]))
                trial.try_interruption("restart", partial(_compose, project, "restart"))
                trial.try_interruption("down and up", partial(_down_and_up, project, 2 * clients.patience_seconds))
        except BrokenPromiseError as broken:
            return Outcome(trial.fault_of(broken), starts)
    if not history.is_upgrade and (lines := list(_complaints(first_logs))):
        return Outcome(Fault("start", "logged an error", f"{len(lines)} lines, such as {lines[:5]}"), starts)
    return Outcome(None, starts)


def _complaints(logs: Mapping[str, str]) -> Iterator[str]:
    for name, text in logs.items():
        processes = _REFUSED_SHOVEL.findall(text)
        if processes:
            processes += _SHOVEL_SUPERVISOR.findall(text)
        for line in text.splitlines():
            is_early = _EARLY_DIAL.search(line) or any(f"] {process} " in line for process in processes)
            if _COMPLAINT.search(line) and not is_early:
                yield f"{name}: {line}"


def _anonymous_volumes(project: DockerProject) -> dict[str, str]:
    """Return a description of each anonymous volume, by its name."""
    volumes = {}
    for name, container in project.containers().items():
        for mount in container["Mounts"]:
            if re.fullmatch("[0-9a-f]{64}", mount.get("Name", "")):
                volumes[mount["Name"]] = f"{name} has an anonymous volume at {mount['Destination']}"
    return volumes


def _untidy_containers(project: DockerProject, brokers: set[str]) -> Iterator[str]:
    """Yield each limit or check that a container lacks, as the engine reports it."""
    for name, container in project.containers().items():
        if "max-size" not in container["HostConfig"]["LogConfig"]["Config"]:
            yield f"the log of {name} has no limit"
        if name in brokers and "Health" not in container["State"]:
            yield f"{name} has no health check"
        if name in brokers and "StopTimeout" not in container["Config"]:
            yield f"{name} has only the default time to stop"


def _kill_and_start(project: DockerProject, name: str) -> None:
    project.kill([name])
    project.start([name])


def _compose(project: DockerProject, command: str) -> None:
    if not project.compose(command):
        raise BrokenPromiseError("no start", str(project.last_lines()))


def _down_and_up(project: DockerProject, seconds: float) -> None:
    _compose(project, "down")
    if not project.up(seconds):
        raise BrokenPromiseError("no start", str(project.last_lines()))

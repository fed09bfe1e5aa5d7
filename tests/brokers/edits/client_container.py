"""Run the built service ``till`` with the command and the variables that Docker would give it.

Docker Compose reads the Compose file. This module reads the ``ENV``, ``ENTRYPOINT`` and ``CMD`` of the Dockerfile.
"""

from __future__ import annotations

import json
import shlex
import subprocess
from collections.abc import Mapping
from dataclasses import dataclass, field

from tests.brokers.edits.compose import FILE, Service
from tests.brokers.edits.namespaces import Sandbox
from tests.brokers.processes import program
from tests.support.timing import HANG_SECONDS

CLIENT = "till"
SERVICE = Service(CLIENT, "", (), {}, {}, frozenset({CLIENT}), frozenset({"default"}), "/app")


class DockerRefusalError(Exception):
    """Docker refuses the Compose file or the Dockerfile, or its reading is uncertain."""


@dataclass
class Start:
    """What a container runs."""

    entrypoint: list[str] = field(default_factory=list)
    command: list[str] = field(default_factory=list)
    environment: dict[str, str] = field(default_factory=dict)


def start_of(files: Mapping[str, str]) -> Start:
    """Return what the client's container runs, or raise `DockerRefusalError`."""
    start = _image(files[f"{CLIENT}/Dockerfile"])
    command = [program("docker-compose"), "--project-name", "shop", "--file", "-", "config", "--format", "json"]
    result = subprocess.run(
        command, input=files[FILE], env={}, cwd="/", capture_output=True, text=True, timeout=HANG_SECONDS, check=False
    )
    if result.returncode:
        raise DockerRefusalError(result.stderr)
    service = json.loads(result.stdout.replace("$$", "$"))["services"][CLIENT]
    if service["build"]["context"] != f"/{CLIENT}":
        raise DockerRefusalError("the build context does not exist")
    variables = {**start.environment, **service.get("environment", {})}
    environment = {name: value for name, value in variables.items() if value is not None}
    if not all(name and "=" not in name for name in environment):
        raise DockerRefusalError("a variable has an invalid name")
    return Start(start.entrypoint, service.get("command") or start.command, environment)


def run_client(sandbox: Sandbox, files: Mapping[str, str], base_variables: Mapping[str, str]) -> list[str]:
    """Run the client until it exits, and return its output. `base_variables` are those of the base image."""
    start = start_of(files)
    if not start.entrypoint and not start.command:
        return ["the image has no command"]
    command = ["/usr/bin/env", "--chdir", SERVICE.working_dir, "--", *start.entrypoint, *start.command]
    streams = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    process = sandbox.start(CLIENT, command, env={**base_variables, **start.environment}, **streams)
    output, _ = process.communicate(timeout=HANG_SECONDS)
    return [line[:400] for line in output.splitlines() if line.strip() and not line.lstrip().startswith("at ")]


def _image(dockerfile: str) -> Start:
    if not dockerfile.startswith("FROM"):
        raise DockerRefusalError("the Dockerfile does not begin with FROM")
    start = Start()
    for line in dockerfile.splitlines():
        instruction, _, text = line.strip().partition(" ")
        match instruction.upper():
            case "FROM":
                start = Start()
            case "ENV":
                start.environment.update(_variables(text))
            case "ENTRYPOINT":
                start.entrypoint = _arguments(text)
            case "CMD":
                start.command = _arguments(text)
            case unknown if unknown not in {"COPY", "RUN", "WORKDIR", "#"}:
                raise DockerRefusalError(f"unknown instruction {unknown}")
    return start


def _variables(text: str) -> dict[str, str]:
    """Read ``NAME=value ...`` or the older form ``NAME value``."""
    try:
        first, *others = shlex.split(text)
        if others and "=" not in first:
            return {first: " ".join(others)}
        return dict(word.split("=", 1) for word in (first, *others))
    except ValueError as error:
        raise DockerRefusalError(f"invalid ENV {text}") from error


def _arguments(text: str) -> list[str]:
    """Read a JSON array. Docker passes any other text to a shell."""
    if text.partition("]")[2].strip():
        raise DockerRefusalError("text after the array may be read differently by each builder")
    try:
        arguments = json.loads(text)
    except json.JSONDecodeError:
        arguments = None
    return arguments if isinstance(arguments, list) else ["/bin/sh", "-c", text]

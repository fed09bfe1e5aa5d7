"""Writes and commits Mosquitto sites, for the commands that follow messages."""

from __future__ import annotations

import json
import subprocess
from pathlib import Path
from typing import Any

import jsonschema

from momlint.cli.information.schema import schema_of
from tests.run.changed_files import write_files
from tests.support.commands import Run

PLAIN = "listener 1883\nallow_anonymous true\n"


def bridge(topic: str = "alarm/# out 1", to: str = "hub", name: str = "up") -> str:
    return f"connection {name}\naddress {to}:1883\ntopic {topic}\n"


def site(name: str, **brokers: str) -> None:
    """Write a folder with a hub and the given brokers."""
    write_files(Path(name), {f"{broker}.conf": PLAIN + text for broker, text in {"hub": "", **brokers}.items()})


def as_json(run: Run, command: str, code: int) -> Any:
    ran = run(*command.split(), "--format", "json")
    assert ran.code == code, ran
    document = json.loads(ran.out)
    jsonschema.Draft202012Validator(schema_of(command.split(maxsplit=1)[0])).validate(document)
    return document


def git(folder: Path, *arguments: str) -> None:
    settings = ["-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "commit.gpgsign=false"]
    subprocess.run(["git", *settings, *arguments], cwd=folder, check=True, capture_output=True)


def commit(folder: Path) -> None:
    for command in ("init", "add .", "commit -m base"):
        git(folder, *command.split())

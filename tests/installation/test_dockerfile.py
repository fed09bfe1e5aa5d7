"""Tests the Dockerfile by running its steps without a container engine.

The base image and the downloads of Helm and Kustomize are not tested. The steps use the current interpreter, and image
paths map to a temporary folder.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import sys
import tomllib
from pathlib import Path
from typing import NamedTuple

import pytest

from tests.support.paths import CHECKOUT

PLACES = ("/source", "/wheels", "/opt/momlint", "/work")
#: The number of the last stage.
SHIPPED = 2


class Step(NamedTuple):
    stage: int
    word: str
    rest: str


def steps() -> list[Step]:
    text = (CHECKOUT / "Dockerfile").read_text(encoding="utf-8")
    found: list[Step] = []
    stage = -1
    for line in text.splitlines():
        if not line.strip() or line.startswith("#"):
            continue
        word, _, rest = line.partition(" ")
        stage += word == "FROM"
        found.append(Step(stage, word, rest.strip()))
    return found


def of(word: str, stage: int) -> list[str]:
    return [step.rest for step in steps() if step.word == word and step.stage == stage]


def test_the_base_image_has_a_supported_python() -> None:
    (argument,) = of("ARG", -1)
    version = tuple(map(int, argument.removeprefix("PYTHON=").split(".")))
    wanted = tomllib.loads((CHECKOUT / "pyproject.toml").read_text())["project"]["requires-python"]
    assert version >= tuple(map(int, wanted.removeprefix(">=").split(".")))
    assert of("FROM", 0) == ["python:${PYTHON}-slim AS build"]
    assert of("FROM", SHIPPED) == ["python:${PYTHON}-slim"]


def test_copied_files_exist_in_the_build_context() -> None:
    kept = [line[1:] for line in (CHECKOUT / ".dockerignore").read_text().splitlines() if line.startswith("!")]
    sources = [word for rest in of("COPY", 0) for word in rest.split()[:-1]]
    assert sorted(sources) == sorted(kept)
    assert all((CHECKOUT / source).exists() for source in sources)


def test_the_image_starts_momlint_unprivileged() -> None:
    assert of("USER", SHIPPED) == ["65534:65534"]
    assert json.loads(of("ENTRYPOINT", SHIPPED)[0]) == ["/opt/momlint/bin/momlint"]
    assert of("COPY", SHIPPED) == [
        "--from=build /opt/momlint /opt/momlint",
        "--from=renderers /downloads/helm /downloads/kustomize /usr/local/bin/",
    ]
    # Nothing is fetched or run in the image that is shipped.
    assert of("RUN", SHIPPED) == []


@pytest.mark.release
def test_the_steps_build_a_working_program(tmp_path: Path) -> None:
    def here(text: str) -> str:
        return re.sub(
            "|".join(f"(?<![\\w.]){place}\\b" for place in PLACES), lambda match: f"{tmp_path}{match[0]}", text
        )

    source = tmp_path / "source"
    ignored = shutil.ignore_patterns("__pycache__")
    for rest in of("COPY", 0):
        *names, target = rest.split()
        for name in names:
            if (CHECKOUT / name).is_dir():
                shutil.copytree(CHECKOUT / name, source / target, ignore=ignored)
            else:
                (source / target).mkdir(parents=True, exist_ok=True)
                shutil.copy(CHECKOUT / name, source / target)
    (tmp_path / "opt").mkdir()
    ours = ("PYTHONPATH", "PYTHONHOME", "VIRTUAL_ENV")
    environment = {name: value for name, value in os.environ.items() if name not in ours}
    environment["PATH"] = f"{Path(sys.executable).parent}:{environment['PATH']}"
    for command in of("RUN", 0):
        done = subprocess.run(
            ["sh", "-c", here(command)], cwd=source, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == 0, f"{command}\n{done.stdout}{done.stderr}"
    # Keep only the files that the last stage copies.
    shutil.rmtree(source)
    shutil.rmtree(tmp_path / "wheels")
    work = tmp_path / "work"
    shutil.copytree(CHECKOUT / "examples" / "topologies" / "six-brokers", work)
    program = json.loads(here(of("ENTRYPOINT", SHIPPED)[0]))
    for arguments, code, said in (
        (json.loads(of("CMD", SHIPPED)[0]), 0, "Usage: momlint"),
        (["check", "topology.yaml"], 0, "Proved: 4 topics are delivered"),
        (["check", "misrouted.yaml"], 1, "error[MOM303] black-hole"),
    ):
        done = subprocess.run(
            [*program, *arguments], cwd=work, env=environment, capture_output=True, text=True, check=False
        )
        assert done.returncode == code, done.stderr
        assert said in done.stdout

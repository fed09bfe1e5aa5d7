"""Writes small repositories into the current folder and reads their Compose projects."""

from __future__ import annotations

from pathlib import Path

from momlint.base.access import Access
from momlint.readers.formats.compose import detect
from momlint.readers.formats.compose.projects import read
from momlint.readers.formats.model import Project, Service
from momlint.readers.inputs.packagings import known_products


def write(files: dict[str, str]) -> None:
    for name, content in files.items():
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_bytes(content.encode())


def projects(files: dict[str, str], **variables: str) -> list[Project]:
    """Write and read the files. Also check that each project's own Compose files give the same project."""
    write(files)
    detected = [name for name, content in files.items() if detect(name, content.encode(), known_products())]
    found = read(detected, Access("."), variables, known_products())
    for project in found:
        again = read([name for name in detected if name in project.texts], Access("."), variables, known_products())
        assert _outline(project) in map(_outline, again)
    return found


def service(definition: str, files: dict[str, str] | None = None, rest: str = "", **variables: str) -> Service:
    """Return the service `hub` of the project `app`. `rest` follows its definition in the Compose file."""
    text = f"name: app\nservices:\n  hub: {{image: broker, {definition}}}\n{rest}"
    (project,) = projects({"compose.yaml": text, **(files or {})}, **variables)
    assert project.problems == []
    return project.services[0]


def environment(service: Service) -> dict[str, str]:
    return {name: value.value for name, value in service.container.environment.items()}


def _outline(project: Project) -> object:
    return (
        project.file,
        project.variant,
        [(service.name, service.networks, environment(service)) for service in project.services],
    )

"""Reads the applications of a Compose project in a temporary folder."""

import json
from pathlib import Path

from momlint.base.access import Access
from momlint.base.loading import load
from momlint.model.facts.clients import Surroundings
from momlint.readers.formats.compose.builds import module_files
from momlint.readers.formats.registry import FORMATS
from momlint.readers.inputs.packagings import known_products
from momlint.readers.products.applications.reading import read_applications


def project_of(folder: Path, services: dict, files: dict | None = None):
    for name, content in {"compose.yaml": json.dumps({"services": services}, indent=1), **(files or {})}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_bytes(content if isinstance(content, bytes) else content.encode())
    read = load(FORMATS["compose"].read)
    return read([str(folder / "compose.yaml")], Access(str(folder)), {}, known_products())[0]


def sessions_of(folder: Path, environment: dict | None = None, files: dict | None = None, **definition):
    """Return the sessions of one container, which mounts `files` in ``/config``."""
    service = {"image": "example/app", "environment": environment or {}, **definition}
    if files:
        service.setdefault("volumes", ["./config:/config"])
    project = project_of(folder, {"app": service}, {f"config/{name}": text for name, text in (files or {}).items()})
    return [session for application in read_applications(project, {}) for session in application.sessions]


def built_sessions(folder: Path, files: dict, **definition):
    """Return the sessions of one container, in a repository whose modules are known."""
    project = project_of(folder, {"app": definition}, files)
    applications = read_applications(project, {}, Surroundings(build_files=module_files(str(folder))))
    return [session for application in applications for session in application.sessions]


def variables(text: str) -> dict[str, str]:
    """Parse ``A=1 B=2``."""
    return dict(word.split("=", 1) for word in text.split())


def addresses(session) -> list[tuple]:
    return [(connection.address.host, connection.address.port) for connection in session.connections]


def names(session) -> list[tuple]:
    return [(use.kind, use.name, use.direction) for use in session.uses]

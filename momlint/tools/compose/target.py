"""Writes a Compose project with its secrets, and tells the user how to start it."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import Final

from momlint.base.phrasing import joined
from momlint.model.facts.forwarding import PLANNED_PRODUCTS
from momlint.model.written_files import COMPOSE
from momlint.plan.design import Design
from momlint.tools.compose.project import OWNER_FOLDER, SECRETS_FOLDER, Project
from momlint.tools.compose.rendering import OWNER_LAYOUT, next_start, rendering_of
from momlint.tools.compose.secret_files import secrets_update, write_secrets
from momlint.tools.folders.folder import Folder
from momlint.tools.folders.owner import paths_below
from momlint.tools.folders.target import Account, Rendering, Target

_START_COMMAND: Final = "docker compose up --detach --wait --remove-orphans"
#: What each key of ``tolerate`` lets fail, if no single machine can survive it.
_LARGER_THAN_MACHINE: Final = {"zones": "a zone", "sites": "a site", "machines": "a machine"}
_NEEDS_CERTIFICATES: Final = (
    "The brokers now require TLS and a certificate. After their next start, no client connects without one."
)


def _write(design: Design, folder: Folder, rendering: Rendering[Project]) -> Account:
    """Write the secrets before the files that refer to them."""
    project = rendering.printout
    secrets = secrets_update(folder, project)
    # With CRLF, a shell refuses a script, and some brokers read the CR as a part of a value.
    folder.add_line(".gitattributes", "* text=auto eol=lf")
    write_secrets(folder, secrets)
    rendering.write_to(folder)
    mounted = {mount.path for service in project.services for mount in service.mounts}
    folder.open_to_containers([*rendering.contents, *_mounted_owner_files(folder, mounted)], SECRETS_FOLDER)

    sentences: list[str] = []
    if folder.list.plan and secrets.has_new_authority:
        sentences += (
            "Made a new certificate authority, because this copy of the folder had none.",
            f"Running brokers and their clients need the new files, unless you restore `{SECRETS_FOLDER}` instead.",
        )
    sentences += (*secrets.notes, *project.notes, *_next_steps(design, folder, rendering))
    warnings = [_NEEDS_CERTIFICATES] if folder.list.is_format_1 else []
    return Account(len(project.files), warnings, sentences, project.publish_command if project.services else "")


def _mounted_owner_files(folder: Folder, mounted: Collection[str]) -> Iterator[str]:
    """Yield the files in `OWNER_FOLDER` that lie at or below one of the `mounted` paths."""
    prefixes = tuple(f"{path}/" for path in mounted if path.partition("/")[0] == OWNER_FOLDER)
    paths = paths_below(folder, OWNER_LAYOUT, folder.located(OWNER_FOLDER))
    return (path for path in paths if f"{path}/".startswith(prefixes))


def _next_steps(design: Design, folder: Folder, rendering: Rendering[Project]) -> Iterator[str]:
    project, path = rendering.printout, folder.path
    if folder.list.files:
        yield from next_start(rendering.changes, rendering.new_list.plan)
        yield f"Apply it with `{_START_COMMAND}` in `{path}`."
    elif project.services:
        yield f"This is a new project, so its brokers start empty. Start them with `{_START_COMMAND}` in `{path}`."
    if not project.services:
        return
    tolerate = design.topology.tolerate
    if losses := [noun for key, noun in _LARGER_THAN_MACHINE.items() if tolerate and key in tolerate.key_places]:
        lost = joined(losses, "or")
        yield f"Compose runs all brokers on one machine, so they cannot survive the loss of {lost}."
    sentence = f"Clients log in with the certificates in `{path.rstrip('/')}/{SECRETS_FOLDER}`, which Git ignores."
    yield f"{sentence} To try one, run this in `{path}`:" if project.publish_command else sentence


TARGET: Final = Target(COMPOSE, PLANNED_PRODUCTS, rendering_of, _write)

"""Decides whether the files show that a client and a broker run together."""

from __future__ import annotations

import os

from momlint.readers.formats.compose import MAIN_NAMES
from momlint.readers.inputs.addresses.endpoints import ClientEnd, NetworkEnd
from momlint.source.workspace import Workspace


def pairing_doubt(client: ClientEnd, broker: NetworkEnd, workspace: Workspace) -> str:
    """Return the doubt about two Compose files that only share a folder, or an empty string for any other pair."""
    if broker.home is None or {client.home.package.format, broker.home.package.format} != {"compose"}:
        return ""
    own, other = client.home.project, broker.home.project
    # An alternative to the default file belongs to that file's project, but does not load it.
    if own.compose_files == other.compose_files:
        return ""
    if own.file in other.compose_files or other.file in own.compose_files or client.folders != broker.folders:
        return ""
    # A network with a name of its own, or an external one, is shared on purpose.
    membership = client.placement.membership if client.placement else None
    shared = {*client.networks} & {*broker.networks}
    if any("/" not in network for network in shared) or (membership and membership.external):
        return ""
    # The last file that gives the client a setting may override several projects.
    settings = dict(client.application.owner.texts)
    file = next((file for file in reversed(own.compose_files) if file in settings), own.file)
    if _scripts_starting(file, workspace) & _scripts_starting(other.file, workspace):
        return ""
    return f"`{os.path.basename(file)}` never runs with `{os.path.basename(other.file)}`"


def _scripts_starting(file: str, workspace: Workspace) -> set[str]:
    from momlint.readers.formats.compose.starts import commands_for

    access = workspace.access(file)
    access.excludes = workspace.excludes
    scripts = set()
    for command in commands_for(file, access):
        started = command.files
        if started == ():
            started = tuple(os.path.join(command.folder, name) for name in MAIN_NAMES)
        if os.path.normpath(file) in map(os.path.normpath, started or ()):
            # The targets of a Makefile and the jobs of a pipeline may be alternatives.
            is_script = command.name.endswith((".sh", ".bash"))
            scripts.add(command.name if is_script else f"{command.name} {started}")
    return scripts

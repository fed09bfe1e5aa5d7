"""Groups the input files into *units*, and lists the files that each unit depends on.

A unit is what one check covers: a topology file, or a deployment. For example, a Compose file and the two
``mosquitto.conf`` files that it mounts are one unit. Every command calls `units_of`, so all see the same units.
``--changed`` checks a unit only if one of its `files_of` has changed.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Mapping, Sequence
from functools import partial

from momlint.base.read_cache import real_path
from momlint.base.table_limit import LARGE_ROWS, LargeTables, stopping_at
from momlint.model.units import Deployment, Unit
from momlint.readers import interface
from momlint.readers.inputs.discovery.discover import STDIN, fallback_kind, kind_on_disk
from momlint.readers.inputs.kinds import IGNORED, TOPOLOGY, classify, is_closed_link
from momlint.source.decoding import as_utf8
from momlint.source.workspace import ReadTimeout, Workspace, attempt

#: The ending of a file or folder that ``for_each`` can read.
_TABLE_NAME = re.compile(rb"\.(?:csv|tsv|txt|parquet)|for_each\W+[^\n,{}]*/", re.IGNORECASE)


def units_of(
    files: Sequence[str], workspace: Workspace, known: Mapping[str, str] | None = None, *, supplements: bool = False
) -> list[Unit]:
    """Return the topology files among `files`, then the deployments. `known` has kinds from discovery.

    A file with ``deployment`` becomes the deployments that it names. `supplements` also adds the second checks of
    their brokers (see `momlint.model.units.Deployment.is_supplement`).

    If time runs out, no file is checked apart from the brokers that it may be linked to: one unit stands for all.
    """

    def grouped() -> list[Unit]:
        kinds = {file: (known or {}).get(file) or _kind(file, workspace) for file in files}
        return interface.group(kinds, workspace, partial(files_of, workspace=workspace), supplements=supplements)

    try:
        return workspace.in_time(grouped, len(files))
    except ReadTimeout as error:
        # The timeout is reported at the first file, and the largest one is the most likely cause.
        by_size = sorted(files, key=lambda file: -os.path.getsize(file) if os.path.isfile(file) else 0)
        return [Deployment(by_size[0], tuple(by_size), timed_out=str(error))]


def affected_by(changed: Collection[str], units: Sequence[Unit], workspace: Workspace) -> list[Unit]:
    """Return the deployments and topologies that depend on any of the `changed` files."""
    paths = changed_paths(changed)
    return [unit for unit in units if not paths.isdisjoint(files_of(unit, workspace))]


def changed_paths(files: Collection[str]) -> set[str]:
    """Return the real paths that change with some files. Recovery tables may be a folder of Parquet files."""
    paths = set(map(real_path, files))
    return paths | set(map(os.path.dirname, paths))


def files_of(unit: Unit, workspace: Workspace) -> set[str]:
    """Return the real paths of the files that a deployment or topology depends on."""
    if not isinstance(unit, str):
        return set(map(real_path, unit.files))
    return set(
        map(real_path, attempt(lambda: workspace.in_time(lambda: _files_of_topology(unit, workspace))) or [unit])
    )


def _files_of_topology(topology: str, workspace: Workspace) -> list[str]:
    """Return a topology file with its includes, rows, broker configuration files and recovery tables."""
    files = [topology]
    data = b"" if topology == STDIN else as_utf8(workspace.topology_access(topology).read(topology))
    # Only a file with one of these words can name another, so the rest need no parsing.
    if any(key in data for key in (b"include", b"config", b"recovery")) or _TABLE_NAME.search(data):
        from momlint.checking.reading import preview_topology  # The hook loads no parser if no changed file matters.

        try:
            with stopping_at(LARGE_ROWS):
                opened = preview_topology(topology, workspace)
        except LargeTables:
            from momlint.model.topology.named_files import includes_and_tables
            from momlint.source.reader import read_any

            access = workspace.topology_access(topology)
            if (named := includes_and_tables(read_any(access.read(topology), topology), access)) is not None:
                return named
            opened = preview_topology(topology, workspace)
        files += [
            file
            for lowered in opened.joined.values()
            for broker in lowered.network.brokers.values()
            for file in broker.consulted
        ]
        for loaded in opened.topologies:
            files += [source.file for source in loaded.sources]
            if loaded.topology is not None and loaded.topology.recovery_file is not None:
                files.append(loaded.topology.recovery_file)
    return files


def _kind(file: str, workspace: Workspace) -> str:
    """Classify a named file. An unknown or unreadable file counts as a topology, whose check reports the error."""
    if file in workspace.ignored and is_closed_link(file):
        return IGNORED
    try:
        data = workspace.contents.get(real_path(file))
        kind = kind_on_disk(file, workspace.max_bytes) if data is None else classify(file, data)
        return kind or fallback_kind(file, workspace.max_bytes)
    except (OSError, ValueError):
        return TOPOLOGY

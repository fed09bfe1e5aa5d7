"""Removes the keys that name the brokers' files from a design, so that it can be checked alone.

Opens an input again after a trial edit, which applies a fix in memory to test it.

Lists the units among some input files, and the files that each unit depends on.

Opens a topology file, a manifest or a deployment. Every command reads its input through this module.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from functools import partial
from typing import Final, TypeAlias

from momlint.base.access import Access
from momlint.base.errors import UsageError
from momlint.base.fingerprints import traced
from momlint.base.read_cache import Parsed, real_path
from momlint.base.table_limit import LARGE_ROWS, LargeTables, stopping_at
from momlint.base.tracing import Query, note_queries
from momlint.model.opened import Opened
from momlint.model.topology.load import LoadedTopology, load_source, read_without_tables
from momlint.model.units import Deployment, Unit
from momlint.readers import interface
from momlint.readers.inputs.discovery.discover import STDIN, fallback_kind, kind_on_disk
from momlint.readers.inputs.kinds import IGNORED, TOPOLOGY, classify, is_closed_link
from momlint.source import Document, Source
from momlint.source.nodes import MappingEntry, MappingNode
from momlint.source.patching import Patches
from momlint.source.readers import Reader, read_any
from momlint.source.utf8 import as_utf8
from momlint.source.workspace import ReadTimeout, Workspace, attempt

_COMMA: Final = re.compile(r"\s*,")

#: The ending of a file or folder that ``for_each`` can read.
_TABLE_NAME = re.compile(rb"\.(?:csv|tsv|txt|parquet)|for_each\W+[^\n,{}]*/", re.IGNORECASE)

#: Loads a topology's recovery tables. It returns a URL that must be fetched first, or None.
Complete: TypeAlias = Callable[[LoadedTopology], str | None]

_MANIFESTS: Parsed[Opened] = Parsed()


def contents_alone(file: str, access: Access) -> dict[str, bytes]:
    """Return the contents of a topology file and its includes without ``deployment``, ``design`` and ``config``.

    Only the files that have such a key are returned. Every line and column stays the same. Raises `OSError`.
    """
    contents: dict[str, bytes] = {}
    for loader in read_without_tables(read_any(access.read(file), file), access):
        for source, _ in loader.loaded.documents:
            if (text := _without_deployment(source)) is not None:
                contents[source.file] = text
    return contents


def _without_deployment(source: Source) -> bytes | None:
    """Return the content of a file with spaces in place of those keys, or None if it has none."""
    entries = [entry for document in source.documents for entry in _deployment_entries(document)]
    if not entries:
        return None
    patches = Patches(source.text.encode())
    for entry in entries:
        start, end = patches.range(entry.span)
        # In a flow mapping, the comma goes too. A comma may stay before the closing brace.
        if comma := _COMMA.match(source.text, end):
            end = comma.end()
        patches.put(start, end, re.sub(r"[^\r\n]", " ", source.text[start:end]))
    return patches.made()


def _deployment_entries(document: Document) -> Iterator[MappingEntry]:
    root = document.root
    if not isinstance(root, MappingNode):
        return
    yield from filter(None, (root.get("deployment"), root.get("design")))
    brokers = document.find(("brokers",))
    if not isinstance(brokers, MappingNode):
        return
    for _, broker in brokers.pairs():
        if isinstance(broker, MappingNode) and (config := broker.get("config")):
            yield config


def open_edited(
    unit: Unit, workspace: Workspace, complete: Complete | None = None, reader: Reader = read_any
) -> Opened:
    """Open a unit with the contents of `workspace`. Raise `OSError` if a main file cannot be read.

    A deployment stores what its addresses lead to. If the edit starts a link to another address, it is found again.
    """
    opened = open_unit(unit, workspace, complete, reader)
    if isinstance(unit, str):
        return opened
    brokers = (broker for part in opened.joined.values() for broker in part.network.brokers.values())
    resolved = dict(unit.peers)
    if all(
        (broker.id, address.host, address.port) in resolved
        for broker in brokers
        for address in broker.addresses()
        if address.host
    ):
        return opened
    files = [unit.described_by.file] if unit.described_by is not None else unit.files
    regrouped = [
        other for other in units_of(files, workspace) if not isinstance(other, str) and other.files == unit.files
    ]
    return open_unit(regrouped[0], workspace, complete) if len(regrouped) == 1 else opened


def open_regrouped(
    unit: Unit, workspace: Workspace, complete: Complete | None = None, *, kinds: Mapping[str, str]
) -> Opened:
    """Like `open_edited`, for an edit that may join or divide deployments. `kinds` has the inputs around the unit.

    Raise `UsageError` if no deployment has the files of the unit any more.
    """
    if isinstance(unit, str):
        # The edit may let a topology file find its deployment.
        named = units_of([unit], workspace, {unit: TOPOLOGY})
        return open_unit(named[0] if len(named) == 1 else unit, workspace, complete)
    if unit.described_by is not None and not unit.is_supplement:
        units = units_of([unit.described_by.file], workspace, {unit.described_by.file: TOPOLOGY})
    else:
        unedited = {file: kind for file, kind in kinds.items() if real_path(file) not in workspace.contents}
        units = units_of([*kinds], workspace, unedited, supplements=True)

    def likeness(other: Deployment) -> tuple[bool, bool, int]:
        shared_files = len(set(other.main_files).intersection(unit.main_files))
        return other.described_by == unit.described_by, other.name == unit.name, shared_files

    deployments = [other for other in units if isinstance(other, Deployment) and {*other.files} & {*unit.files}]
    if not deployments:
        raise UsageError(f"the edit leaves no deployment of {unit.files[0]}")
    return open_unit(max(deployments, key=likeness), workspace, complete)


def units_of(
    files: Sequence[str], workspace: Workspace, known: Mapping[str, str] | None = None, *, supplements: bool = False
) -> list[Unit]:
    """Return the topology files among `files`, then the deployments. `known` has kinds from discovery.

    A file with ``deployment`` becomes the deployments that it names. `supplements` also adds the remainders.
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
    return set(map(real_path, attempt(lambda: workspace.in_time(lambda: _parts(unit, workspace))) or [unit]))


def _parts(topology: str, workspace: Workspace) -> list[str]:
    """Return a topology file with its includes, rows, broker configuration files and recovery tables."""
    files = [topology]
    data = b"" if topology == STDIN else as_utf8(workspace.topology_access(topology).read(topology))
    if any(key in data for key in (b"include", b"config", b"recovery")) or _TABLE_NAME.search(data):
        try:
            with stopping_at(LARGE_ROWS):
                opened = preview_topology(topology, workspace)
        except LargeTables:
            from momlint.model.topology.named_files import includes_and_tables
            from momlint.source.readers import read_any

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


def open_unit(unit: Unit, workspace: Workspace, complete: Complete | None = None, reader: Reader = read_any) -> Opened:
    """Open a deployment or topology.

    Raise `OSError` if a main file cannot be read; mistakes in the content become problems.
    """
    if isinstance(unit, str):
        access = workspace.topology_access(unit)
        return open_bytes(
            data=access.read(unit), file=unit, access=access, complete=complete, reader=reader, settings=workspace
        )
    return interface.open_deployment(unit, workspace)


def preview_topology(file: str, workspace: Workspace) -> Opened:
    """Open a topology file to list its files. If it is a manifest, the check of the same run reuses the result."""
    queries: set[Query] = set()
    with traced(queries):
        opened = open_unit(file, workspace)
    note_queries(queries)
    if opened.joined:
        access = workspace.topology_access(file)
        settings = access.read(file), read_any, _workspace(file, access, workspace.variables)
        _MANIFESTS.put(file, settings, opened, queries)
    return opened


def _workspace(file: str, access: Access, variables: Mapping[str, str]) -> Workspace:
    return Workspace(
        root=access.root_for(file),
        folders=(),
        max_bytes=access.most,
        variables=variables,
        timeout=None,
        contents=access.contents,
    )


def open_file(path: str, access: Access) -> Opened:
    """Open a single file. Raise `OSError` if it cannot be read."""
    return open_bytes(access.read(path), path, access)


def open_bytes(
    data: bytes,
    file: str,
    access: Access,
    complete: Complete | None = None,
    reader: Reader = read_any,
    settings: Workspace | None = None,
) -> Opened:
    """Open the content of a topology file, a manifest or a single broker's configuration file.

    Paths in the content are relative to `file` and limited by `access`. `reader` parses topology files. `settings`
    holds the run's variables and the options for finding a ``deployment``.
    """
    settings = settings or Workspace()
    workspace = _workspace(file, access, settings.variables)
    contents = {**access.contents, access.identity(file): data}
    searching = settings._replace(root=settings.root or workspace.root, max_bytes=access.most, contents=contents)
    if found := interface.deployments_in(file, data, workspace, searching):
        deployments, their_workspace = found
        if len(deployments) != 1:
            raise UsageError(f"{file}: it defines {len(deployments)} deployments; check its folder instead")
        return interface.open_deployment(deployments[0], their_workspace)
    # `preview_topology` may already have opened the same content.
    opened = _MANIFESTS.take(file, (data, reader, workspace))
    opened = opened or _open_topology(reader(data, file), access, reader, interface.Manifest(workspace, searching))
    if complete is not None:
        opened.wanted = [url for loaded in opened.topologies if (url := complete(loaded)) is not None]
    opened.find_misplaced_secrets()
    return opened


def _open_topology(source: Source, access: Access, reader: Reader, manifest: interface.Manifest) -> Opened:
    load = partial(_load, source, access, reader)
    topologies = load(manifest)
    return manifest.opened(source, topologies, load) if manifest.joined else Opened(source, topologies)


def _load(source: Source, access: Access, reader: Reader, manifest: interface.Manifest) -> list[LoadedTopology]:
    return load_source(
        source,
        read=lambda name: reader(access.read(name), name),
        find=None,
        access=access,
        configure=manifest.configure,
        kinds=manifest.kinds,
        link_design=interface.link_design,
    )

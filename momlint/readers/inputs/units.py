"""Turns input files into units of checking. Every command uses this module, so all see the same deployments.

A *unit* is a topology file or a deployment. A deployment is *described* if a topology file names it. A *supplement*
checks brokers a second time, with files that their topology file does not cover.
"""

from __future__ import annotations

import os
import re
from collections.abc import Collection, Mapping, Sequence

from momlint.base.read_cache import real_path
from momlint.readers.inputs.discovery.discover import STDIN, fallback_kind, kind_on_disk
from momlint.readers.inputs.discovery.ignored import IGNORED, is_closed_link
from momlint.readers.inputs.kinds import TOPOLOGY, classify, has_topology_name
from momlint.readers.inputs.model import Deployment, ReadTimeout, Unit, Workspace, attempt
from momlint.source.utf8 import as_utf8

#: Marks a Kubernetes object, a Kafka connector or a Terraform file.
_PACKAGING = rb'(?m)^apiVersion:|"connector\.class"|^output "'

#: The ending of a file that ``for_each`` can read.
_TABLE_NAME = re.compile(rb"\.(?:csv|tsv|txt)", re.IGNORECASE)


def units_of(
    files: Sequence[str], workspace: Workspace, known: Mapping[str, str] | None = None, *, supplements: bool = False
) -> list[Unit]:
    """Return the topology files among `files`, then the deployments. `known` has kinds from discovery.

    A file with ``deployment`` becomes the deployments that it names. `supplements` also adds the remainders.
    If time runs out, no file is checked apart from the brokers that it may be linked to: one unit stands for all.
    """
    try:
        return workspace.in_time(lambda: _units(files, workspace, known or {}, supplements=supplements), len(files))
    except ReadTimeout as error:
        # The timeout is reported at the first file, and the largest one is the most likely cause.
        by_size = sorted(files, key=lambda file: -os.path.getsize(file) if os.path.isfile(file) else 0)
        return [Deployment(by_size[0], tuple(by_size), timed_out=str(error))]


def _units(files: Sequence[str], workspace: Workspace, known: Mapping[str, str], *, supplements: bool) -> list[Unit]:
    """Return the units in order: topology files, described deployments, other deployments, packaged manifests."""
    kinds = {file: known.get(file) or _kind(file, workspace) for file in files}
    topologies = [file for file in files if kinds[file] == TOPOLOGY]
    described = [deployment for file in topologies for deployment in _named_by(file, workspace)]
    if described:
        describing = {real_path(file) for deployment in described for file in deployment.files}
        topologies = [file for file in topologies if real_path(file) not in describing]
    extra = _packaged_manifests(topologies, kinds, workspace) if supplements else []
    if {*kinds.values()} <= {TOPOLOGY, IGNORED}:
        return [*topologies, *described, *extra]
    from momlint.readers.inputs.grouping import deployments_of

    # A stray is a named file that is no known input. The files that real topologies use are not grouped again.
    strays = {file: data for file in topologies if (data := _unrecognised(file, workspace)) is not None}
    claimed = {part for file in topologies if file not in strays for part in files_of(file, workspace)}
    kinds = dict.fromkeys(workspace.ignored, IGNORED) | kinds
    deployments = deployments_of(dict(sorted(kinds.items())), claimed, workspace, remainders=supplements)
    if strays and deployments:
        # A pattern such as `k8s/*` also names files that only accompany a deployment.
        read = {real_path(file) for deployment in deployments for file in deployment.files}
        companions = {file for file, data in strays.items() if real_path(file) in read or re.search(_PACKAGING, data)}
        topologies = [file for file in topologies if file not in companions]
    if described:
        from momlint.readers.inputs.topology_files.overlaps import widened, without_described

        described = widened(described, deployments)
        deployments = [
            deployment
            for deployment in without_described(deployments, described)
            if supplements or not deployment.is_supplement
        ]
    return [*topologies, *described, *deployments, *extra]


def _mentions(file: str, key: bytes, workspace: Workspace) -> bool:
    """Return whether a topology file may have a key. The check of an unreadable file reports the error."""
    data = None if file == STDIN else attempt(lambda: workspace.topology_access(file).read(file))
    return data is not None and key in as_utf8(data)


def _named_by(file: str, workspace: Workspace) -> list[Deployment]:
    if not _mentions(file, b"deployment", workspace):
        return []
    from momlint.readers.inputs.lookup import named_by

    return attempt(lambda: named_by(file, workspace)) or []


def _packaged_manifests(topologies: Sequence[str], kinds: Mapping[str, str], workspace: Workspace) -> list[Deployment]:
    """Return a supplement for each project that runs the configuration files of a manifest."""
    manifests = [file for file in topologies if _mentions(file, b"config", workspace)]
    if not manifests:
        return []
    from momlint.readers.inputs.topology_files.overlaps import manifest_supplements

    return manifest_supplements(manifests, kinds, workspace)


def _unrecognised(file: str, workspace: Workspace) -> bytes | None:
    """Return the content of a named file that counts as a topology only because it is no other input."""
    if file == STDIN or has_topology_name(file):
        return None
    data = attempt(lambda: workspace.topology_access(file).read(file))
    return None if data is None or classify(file, data) else data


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
    from momlint.readers.inputs.opening import preview_topology

    files = [topology]
    data = b"" if topology == STDIN else as_utf8(workspace.topology_access(topology).read(topology))
    if any(key in data for key in (b"include", b"config", b"recovery")) or _TABLE_NAME.search(data):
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

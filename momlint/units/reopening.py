"""Opens an input again after a trial edit, which applies a fix in memory to test it."""

from __future__ import annotations

from collections.abc import Mapping

from momlint.base.errors import UsageError
from momlint.base.read_cache import real_path
from momlint.model.opened import Opened
from momlint.model.units import Deployment, Unit
from momlint.readers.inputs.kinds import TOPOLOGY
from momlint.source.readers import Reader, read_any
from momlint.source.workspace import Workspace
from momlint.units.listing import units_of
from momlint.units.opening import Complete, open_unit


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
